//! The file `TAIL`: one record with the end of the last flush.
//!
//! The writer overwrites it after each fsync, before it acknowledges the flush, and leaves it to the page cache.
//! So the record is exact after the process has died. After a power failure it is as old as the kernel's last
//! writeback. It is synced only when a file is begun and when the WAL is closed.

use std::io::{self, IoSlice};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::{Position, Record, read};
use crate::WalError;
use crate::disk::{Access, Disk, DiskFile};

/// The name of the file.
pub const FILE: &str = "TAIL";

/// Creates the file, empty, unless it exists. [`TailFile::store`] repeats a failed attempt, and logs its error.
pub fn create(disk: &dyn Disk, dir: &Path) {
    drop(disk.open(&dir.join(FILE), Access::Create));
}

/// What the file says.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Recorded {
    /// There is no file, or nothing in it has reached the disk.
    Nothing,
    /// The record is corrupt.
    Corrupt,
    /// The WAL was durable up to `end`.
    Durable {
        /// The end of a flush.
        end: Position,
        /// Whether the WAL was closed after it.
        is_closed: bool,
    },
}

impl Recorded {
    /// Reads the file in `dir`.
    pub fn read(disk: &dyn Disk, dir: &Path) -> Result<Self, WalError> {
        let bytes = read(disk, &dir.join(FILE))?.unwrap_or_default();
        Ok(match bytes.first_chunk().and_then(Record::decode) {
            Some(Record::Tail { end, is_closed }) => Self::Durable { end, is_closed },
            _ if bytes.iter().all(|byte| *byte == 0) => Self::Nothing,
            _ => Self::Corrupt,
        })
    }
}

/// Writes the file. A failure is logged, and suspends the writing until the next [`store`](Self::store).
pub struct TailFile {
    disk: Arc<dyn Disk>,
    dir: PathBuf,
    file: Option<Box<dyn DiskFile>>,
}

impl TailFile {
    /// Opens nothing yet.
    pub fn new(disk: Arc<dyn Disk>, dir: &Path) -> Self {
        Self { disk, dir: dir.to_path_buf(), file: None }
    }

    /// Records the end of a flush, without waiting for the disk.
    pub fn advance(&mut self, end: Position) {
        let Some(file) = self.file.take() else { return };
        self.keep(write(&*file, end, false).map(|()| file));
    }

    /// Records the end of a flush durably. The file is opened again, in case it was deleted or replaced.
    pub fn store(&mut self, end: Position, is_closed: bool) {
        let store = || {
            let path = self.dir.join(FILE);
            let is_new = !self.disk.exists(&path)?;
            let file = self.disk.open(&path, Access::Create)?;
            write(&*file, end, is_closed)?;
            file.sync_data()?;
            if is_new {
                self.disk.sync_dir(&self.dir)?;
            }
            Ok(file)
        };
        self.keep(store());
    }

    fn keep(&mut self, file: io::Result<Box<dyn DiskFile>>) {
        let warn = |error: &io::Error| {
            let path = self.dir.join(FILE);
            tracing::warn!(%error, "WAL: cannot write {}; only other nodes can detect a loss of the newest writes", path.display());
        };
        self.file = file.inspect_err(warn).ok();
    }
}

fn write(file: &dyn DiskFile, end: Position, is_closed: bool) -> io::Result<()> {
    file.write_all_at(&mut [IoSlice::new(&Record::Tail { end, is_closed }.encode())], 0).map(drop)
}
