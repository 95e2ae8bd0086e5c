//! Finds out whether all nodes use the same store. Equal settings do not prove that, as with a directory that is not shared, and
//! different ones do not disprove it.
//!
//! A node that finds no identifying object in its store writes one. Of two nodes with the same store, at least one then lists the
//! other's object. Health compares the names.

use std::time::Duration;

use tokio::time::Instant;

use super::Archive;
use chronik_archive::{Store, StoreError, names};

/// How often the names are listed again.
const LISTED: Duration = Duration::from_mins(1);

/// The names of the identifying objects, and when they were listed.
pub(super) type Identity = Option<(Vec<String>, Instant)>;

impl Archive {
    /// Lists the identifying objects, if it is time to.
    pub(super) async fn identify_store(&self, store: &Store, cluster: &str) -> Result<(), StoreError> {
        if self.identity.lock().as_ref().is_some_and(|(_, listed)| listed.elapsed() < LISTED) {
            return Ok(());
        }
        let folder = names::identity_folder(cluster);
        let mut found = store.list(&folder).await?;
        if found.is_empty() {
            store.write(&format!("{folder}/{}", (self.context.new_id)()), Vec::new()).await?;
            found = store.list(&folder).await?;
        }
        let names = found.iter().filter_map(|object| object.name.rsplit('/').next().map(ToOwned::to_owned));
        *self.identity.lock() = Some((names.collect(), Instant::now()));
        Ok(())
    }
}
