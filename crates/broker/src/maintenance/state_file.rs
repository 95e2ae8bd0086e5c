//! Notes on the groups or the WAL files of this node, in a file of its data directory.
//!
//! Must never: be relied on. What is not known is found out again.

use std::collections::HashMap;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};

use chronik_raft::GroupId;
use parking_lot::RwLock;
use serde::Serialize;
use serde::de::DeserializeOwned;
use tracing::warn;

/// A note on each group.
pub(super) struct StateFile<T> {
    /// The file; `None`: the notes are forgotten with the process.
    path: Option<PathBuf>,
    by_group: RwLock<HashMap<GroupId, T>>,
    /// Whether the file lacks something.
    is_changed: AtomicBool,
}

impl<T: Clone + Serialize + DeserializeOwned> StateFile<T> {
    /// Reads the file of this name in the data directory, if there is one. Without a directory nothing is kept.
    pub(super) fn open(data_dir: Option<&Path>, file: &str) -> Self {
        let path = data_dir.map(|dir| dir.join(file));
        let json = path.as_ref().and_then(|path| std::fs::read(path).ok());
        let by_group = json.and_then(|json| serde_json::from_slice(&json).ok());
        Self { path, by_group: RwLock::new(by_group.unwrap_or_default()), is_changed: AtomicBool::new(false) }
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
        if let Some(path) = &self.path
            && self.is_changed.swap(false, Ordering::AcqRel)
            && let Err(error) = self.write(path)
        {
            warn!(path = %path.display(), "cannot write the state file; its state will be lost when this node stops: {error}");
        }
    }

    fn write(&self, path: &Path) -> io::Result<()> {
        let json = serde_json::to_vec(&*self.by_group.read())?;
        let new = path.with_extension("new");
        std::fs::write(&new, json)?;
        std::fs::rename(&new, path)
    }
}
