//! Finds files that are deleted, replaced or shortened while the WAL is open.
//!
//! No read need notice that for a long time: old entries are seldom read, and a WAL file stays readable through its
//! descriptor until the process ends. So the background work compares a few files at a time with their names and
//! lengths, and the reclaimer deals with those that differ ([`reclaim`](super::reclaim)).

use std::io;
use std::sync::Arc;
use std::time::{Duration, Instant};

use super::disk::Disk;
use super::file::{FIRST_SEGMENT, WalFile};
use super::{Shared, VolumeKind};

const INTERVAL: Duration = Duration::from_secs(2);
/// How many files are checked per interval, beside the one that is being written.
const FILES_AT_ONCE: usize = 512;

/// How a file differs from what the WAL has written.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fault {
    /// Its name leads to no file, or to another one.
    Unnamed,
    /// It is too short.
    Shortened,
}

/// Returns what is wrong with a file, without reading it.
pub fn fault_of(disk: &dyn Disk, file: &WalFile) -> Option<Fault> {
    // The writer may be changing the length.
    let len = file.len();
    match disk.metadata(&file.path) {
        Err(error) => (error.kind() == io::ErrorKind::NotFound).then_some(Fault::Unnamed),
        Ok(_) if file.is_unlinked() => Some(Fault::Unnamed),
        Ok(found) => (found.size < len.min(file.len())).then_some(Fault::Shortened),
    }
}

/// Goes through all files of a volume, again and again.
#[derive(Debug)]
pub struct Audit {
    volume: VolumeKind,
    checked_at: Option<Instant>,
    /// The number of the file with which the next check begins.
    next: u64,
}

impl Audit {
    /// Begins with the volume's oldest file.
    pub fn new(volume: VolumeKind) -> Self {
        Self { volume, checked_at: None, next: 0 }
    }

    /// Checks the next files if that is due, and passes those with a fault to the reclaimer.
    pub fn step(&mut self, shared: &Shared) {
        let now = shared.options.clock.now();
        if now.duration_since(*self.checked_at.get_or_insert(now)) < INTERVAL {
            return;
        }
        self.checked_at = Some(now);
        let has_wal_files = self.volume == VolumeKind::Wal;
        let mut due: Vec<Arc<WalFile>> = shared
            .files
            .read()
            .range(self.next..)
            .map(|(_, file)| file.clone())
            .take(if has_wal_files { FILES_AT_ONCE } else { 0 })
            .collect();
        let left = if shared.volume_of(FIRST_SEGMENT) == self.volume { FILES_AT_ONCE - due.len() } else { 0 };
        due.extend(shared.segments.read().range(self.next..).map(|(_, it)| it.file.clone()).take(left));
        self.next = due.get(FILES_AT_ONCE - 1).map_or(0, |last| last.seq + 1);
        due.extend(
            shared.files.read().last_key_value().filter(|_| has_wal_files).map(|(_, tail)| tail.clone()),
        );
        for file in due.iter().filter(|file| fault_of(&*shared.options.disk, file).is_some()) {
            if has_wal_files && shared.fail_if_unmounted() {
                return;
            }
            shared.faulty_files.lock().insert(file.seq);
            shared.reclaim.want();
        }
    }
}
