//! The loss of acknowledged writes that cannot be attributed to groups.
//!
//! The logs are then those of an earlier moment. Any of them may lack entries or a vote, and whole groups may be
//! missing. They stay readable, because they may be the only copies, but a Raft group must not continue with them.
//!
//! Start-up continues such a WAL with a new file, after which the files no longer show the loss. So it is first
//! recorded as the name of an empty file, which needs no space and has no bit that could flip.

use std::io;
use std::path::Path;

use super::Position;
use crate::disk::{Access, Disk};
use crate::{Wal, WalError};

/// The name of the file.
pub const FILE: &str = "LOST_WRITES";

/// Records a loss durably.
pub fn record(disk: &dyn Disk, dir: &Path) -> Result<(), WalError> {
    let path = dir.join(FILE);
    let created = disk.open(&path, Access::Create).and_then(|file| file.sync_all());
    created.and_then(|()| disk.sync_dir(dir)).map_err(WalError::io("create", &path))
}

/// Whether a loss is recorded.
pub fn is_recorded(disk: &dyn Disk, dir: &Path) -> Result<bool, WalError> {
    let path = dir.join(FILE);
    disk.exists(&path).map_err(WalError::io("look for", &path))
}

impl Wal {
    /// The end of the last flush. Everything that was acknowledged lies before it.
    pub fn position(&self) -> Position {
        *self.inner.shared.position.lock()
    }

    /// Whether this WAL lacks writes that it had when it reported `earlier` as its [position](Self::position). False
    /// also if it cannot tell, because that file was deleted long ago.
    pub fn lacks(&self, earlier: Position) -> bool {
        let position = self.position();
        let end = match earlier.file.cmp(&position.file) {
            std::cmp::Ordering::Greater => return true,
            std::cmp::Ordering::Equal => Some(position),
            std::cmp::Ordering::Less => self.inner.shared.sealed.lock().get(&earlier.file).copied(),
        };
        end.is_some_and(|end| !end.includes(earlier))
    }

    /// Makes every later start report [`Recovered::has_lost_writes`](crate::Recovered::has_lost_writes). Waits for the
    /// disk.
    pub fn record_lost_writes(&self) -> Result<(), WalError> {
        record(&*self.inner.shared.options.disk, &self.inner.shared.dir)
    }

    /// Ends that report, once no group will continue with a log from before the loss. Waits for the disk.
    pub fn clear_lost_writes(&self) -> Result<(), WalError> {
        let (disk, dir) = (&self.inner.shared.options.disk, &self.inner.shared.dir);
        let path = dir.join(FILE);
        match disk.remove_file(&path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
            removed => removed.and_then(|()| disk.sync_dir(dir)).map_err(WalError::io("delete", &path)),
        }
    }
}
