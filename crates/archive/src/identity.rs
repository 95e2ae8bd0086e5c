//! The empty objects that identify a store. Equal settings do not prove that nodes share one, as with a mount
//! point without its mount, and different settings do not disprove it.
//!
//! A *marker* has a random name. Nodes that start together may each write one, and all of them then list the
//! earliest. Each node also *registers* under its id, so that the store shows which nodes reach it.

use uuid::Uuid;

use crate::{Store, StoreError, names};

/// The ids of a cluster's markers in the store.
pub async fn markers(store: &Store, cluster: &str) -> Result<Vec<String>, StoreError> {
    file_names(store, &names::identity_folder(cluster)).await
}

/// Writes a marker, and returns the ids of all markers.
pub async fn mark(store: &Store, cluster: &str, id: Uuid) -> Result<Vec<String>, StoreError> {
    store.write(&names::marker(cluster, &id.to_string()), Vec::new()).await?;
    markers(store, cluster).await
}

/// Registers `node`, and returns all registered nodes.
pub async fn register(store: &Store, cluster: &str, node: i32) -> Result<Vec<i32>, StoreError> {
    let folder = names::nodes_folder(cluster);
    let mut nodes: Vec<i32> =
        file_names(store, &folder).await?.iter().filter_map(|name| name.parse().ok()).collect();
    if !nodes.contains(&node) {
        store.write(&format!("{folder}/{node}"), Vec::new()).await?;
        nodes.push(node);
    }
    Ok(nodes)
}

async fn file_names(store: &Store, folder: &str) -> Result<Vec<String>, StoreError> {
    let found = store.list(folder).await?;
    Ok(found.iter().filter_map(|object| object.name.rsplit('/').next().map(ToOwned::to_owned)).collect())
}
