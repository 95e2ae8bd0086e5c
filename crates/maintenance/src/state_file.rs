//! Notes on the groups or the WAL files of this node, in a file of its data directory.
//!
//! Must never: be needed, or return a note that was not written. What is not known is found out again.

use std::collections::HashMap;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use chronik_cluster::checksummed;
use chronik_raft::GroupId;
use chronik_wal::disk::Disk;
use parking_lot::RwLock;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use tracing::{error, warn};

/// A note on each group.
pub(super) struct StateFile<T> {
    disk: Arc<dyn Disk>,
    path: PathBuf,
    by_group: RwLock<HashMap<GroupId, T>>,
    /// Whether the file lacks something.
    is_changed: AtomicBool,
}

/// The content of the file.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Stored<T> {
    notes: T,
}

impl<T: Clone + Serialize + DeserializeOwned> StateFile<T> {
    /// Reads the file of this name in the data directory, if there is one.
    pub(super) fn open(disk: &Arc<dyn Disk>, data_dir: &Path, file: &str) -> Self {
        let (disk, path) = (disk.clone(), data_dir.join(file));
        let json = disk.read_file(&path).ok().flatten();
        let by_group = json.and_then(|json| {
            let stored = checksummed::decode(&json).map(|Stored { notes }| notes);
            // Version 2.4 wrote only the notes.
            let notes = stored.or_else(|reason| serde_json::from_slice(&json).map_err(|_| reason));
            notes.inspect_err(|reason| error!("{file} is damaged, and is replaced: {reason}")).ok()
        });
        Self {
            disk,
            path,
            by_group: RwLock::new(by_group.unwrap_or_default()),
            is_changed: AtomicBool::new(false),
        }
    }

    pub(super) fn of(&self, group: GroupId) -> Option<T> {
        self.by_group.read().get(&group).cloned()
    }

    pub(super) fn note(&self, group: GroupId, note: T) {
        self.by_group.write().insert(group, note);
        self.is_changed.store(true, Ordering::Release);
    }

    /// Forgets the groups that are not on this node any more.
    pub(super) fn retain(&self, is_here: impl Fn(GroupId) -> bool) {
        self.by_group.write().retain(|group, _| is_here(*group));
    }

    /// What is known of all groups.
    pub(super) fn all(&self) -> parking_lot::RwLockReadGuard<'_, HashMap<GroupId, T>> {
        self.by_group.read()
    }

    /// Writes the file if it lacks something. Blocks.
    pub(super) fn save(&self) {
        if self.is_changed.swap(false, Ordering::AcqRel)
            && let Err(error) = self.write()
        {
            warn!(path = %self.path.display(), "cannot write the state file; its state will be lost when this node stops: {error}");
        }
    }

    fn write(&self) -> io::Result<()> {
        let json = checksummed::encode(&Stored { notes: &*self.by_group.read() })?;
        self.disk.replace_file(&self.path, &json)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_flipped_bit_changes_a_note_and_the_notes_of_older_versions_are_read() {
        let (disk, dir): (Arc<dyn Disk>, _) =
            (Arc::new(chronik_wal::disk::MemoryDisk::default()), Path::new("/"));
        let (path, open) = (dir.join("notes"), || StateFile::<i64>::open(&disk, dir, "notes"));
        disk.replace_file(&path, br#"{"7":1200}"#).unwrap();
        let notes = open();
        notes.note(8, 5);
        notes.save();
        let (expected, written) =
            (HashMap::from([(7, 1200), (8, 5)]), disk.read_file(&path).unwrap().unwrap());
        assert_eq!(*open().all(), expected);
        for bit in 0..written.len() * 8 {
            let mut damaged = written.clone();
            damaged[bit / 8] ^= 1 << (bit % 8);
            disk.replace_file(&path, &damaged).unwrap();
            assert!(open().all().is_empty(), "bit {bit}");
        }
    }
}
