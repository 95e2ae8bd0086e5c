//! The file that holds the first API key, if the cluster has generated it.

use std::sync::Arc;

use chronik_config::NodeConfig;
use chronik_metadata::AdminKey;
use chronik_node::data::access::keys::{has_generated_form, is_issued};
use chronik_util::blocking;
use chronik_wal::disk::Disk;
use tracing::{info, warn};
use uuid::Uuid;

use super::StartError;
use chronik_node::base::context::Context;
use chronik_node::base::last_lines::SECRET;
use chronik_node::base::tasks::Task;

const ADMIN_KEY_FILE: &str = "admin.key";

/// Returns the key that an earlier start has stored, if it is readable.
pub(super) fn stored_admin_key(disk: &dyn Disk, config: &NodeConfig) -> Option<AdminKey> {
    let content = disk.read_file(&config.data_dir.join(ADMIN_KEY_FILE)).ok()??;
    // A shortened file must not yield a key that is easy to guess.
    let key = Uuid::try_parse_ascii(content.trim_ascii()).ok()?;
    Some(AdminKey::new(key.simple().to_string()))
}

/// Removes the file of a key that is not valid in this cluster, if there is one.
pub(super) fn remove_admin_key(disk: &dyn Disk, config: &NodeConfig) -> Result<(), StartError> {
    let path = config.data_dir.join(ADMIN_KEY_FILE);
    match disk.remove_file(&path) {
        Err(source) if source.kind() != std::io::ErrorKind::NotFound => {
            Err(StartError::DataDir { path, source })
        }
        _ => Ok(()),
    }
}

/// Keeps the admin API key in a file that only its owner may read, and logs the key once, when it first comes to this node. The
/// file of a revoked key is removed, because it would only mislead people.
pub(super) fn keep_admin_key(disk: &dyn Disk, config: &NodeConfig, key: &AdminKey) -> Result<(), StartError> {
    if key.is_revoked() {
        return remove_admin_key(disk, config);
    }
    let path = config.data_dir.join(ADMIN_KEY_FILE);
    let known = disk.read_file(&path).ok().flatten().unwrap_or_default();
    if known.trim_ascii() == key.reveal().as_bytes() {
        return Ok(());
    }
    disk.replace_file(&path, format!("{}\n", key.reveal()).as_bytes())
        .map_err(|source| StartError::DataDir { path: path.clone(), source })?;
    info!("the cluster's first API key is in {}", path.display());
    info!(target: SECRET, "Admin API key: {}", key.reveal());
    Ok(())
}

/// Removes the file once its key is revoked, and logs why a configured key is not the first key.
pub(super) async fn await_revocation((context, disk): (Arc<Context>, Arc<dyn Disk>), task: Task) {
    let configured = context.config.admin_api_key.as_ref();
    if configured.is_some_and(is_issued) {
        warn!(
            "ignoring CHRONIK_ADMIN_API_KEY: a key from chronikctl key create cannot be the cluster's first key"
        );
    }
    task.succeed();
    let mut changes = context.metadata.changes();
    while !context.metadata.image().admin_key().is_some_and(AdminKey::is_revoked) {
        if changes.changed().await.is_err() {
            return;
        }
    }
    if configured.is_some_and(has_generated_form) {
        warn!(
            "ignoring CHRONIK_ADMIN_API_KEY: it has the form of the generated key, which has been revoked; to \
             configure a first key, choose one that is not 32 hexadecimal digits"
        );
    }
    let removed = blocking::run(move || remove_admin_key(&*disk, &context.config)).await;
    if let Some(Err(error)) = removed {
        warn!("cannot remove the file of the revoked first key: {error}");
    }
}
