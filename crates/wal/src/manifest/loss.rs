//! The loss of acknowledged writes that cannot be attributed to groups.
//!
//! The logs are then those of an earlier moment. Any of them may lack entries or a vote, and whole groups may be
//! missing. They stay readable, because they may be the only copies, but a Raft group must not continue with them.
//!
//! Start-up continues such a WAL with a new file, after which the files no longer show the loss. So it is first
//! recorded as the name of an empty file, which needs no space and has no bit that could flip. The new file is
//! then named in it. If a complete copy later replaces that file, the loss is void.

use std::collections::BTreeMap;
use std::io::{self, IoSlice};
use std::path::Path;

use super::{Position, Record, read};
use crate::disk::{Access, Disk};
use crate::{Wal, WalError};

/// The name of the file.
pub const FILE: &str = "LOST_WRITES";

/// Records a loss durably.
pub fn record(disk: &dyn Disk, dir: &Path) -> Result<(), WalError> {
    let path = dir.join(FILE);
    let created = disk.open(&path, Access::Replace).and_then(|file| file.sync_all());
    created.and_then(|()| disk.sync_dir(dir)).map_err(WalError::io("create", &path))
}

/// Names a WAL file that was begun after the recorded loss. If that fails, the record applies to any files.
pub fn name_file(disk: &dyn Disk, dir: &Path, end: Position) {
    let record = Record::Tail { end, is_closed: false }.encode();
    let _ = disk
        .open(&dir.join(FILE), Access::Write)
        .and_then(|file| file.write_all_at(&mut [IoSlice::new(&record)], 0));
}

/// What the file says.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Loss {
    /// There is no file.
    Unrecorded,
    /// The loss applies to any WAL files.
    Unconditional,
    /// This WAL file was begun after the loss.
    Before(Position),
}

impl Loss {
    /// Reads the file in `dir`.
    pub fn read(disk: &dyn Disk, dir: &Path) -> Result<Self, WalError> {
        let Some(bytes) = read(disk, &dir.join(FILE))? else { return Ok(Self::Unrecorded) };
        Ok(match bytes.first_chunk().and_then(Record::decode) {
            Some(Record::Tail { end, .. }) => Self::Before(end),
            _ => Self::Unconditional,
        })
    }

    /// Whether it applies to a WAL with these ends of files, of which `next_seq` is to come.
    pub fn applies(self, ends: &BTreeMap<u64, Position>, next_seq: u64) -> bool {
        match self {
            Self::Unrecorded => false,
            Self::Unconditional => true,
            Self::Before(it) => {
                it.file < next_seq && ends.get(&it.file).is_none_or(|end| end.seed == it.seed)
            }
        }
    }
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
        let (disk, dir) = (&*self.inner.shared.options.disk, &self.inner.shared.dir);
        record(disk, dir).map(|()| name_file(disk, dir, self.position()))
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
