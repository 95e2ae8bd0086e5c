//! Disk pressure: classifies the free space on the WAL's disk, and so decides what may still be written.
//!
//! A node must survive a full disk, so it rejects records in stages. First the node accepts no more records
//! from producers, but still follows leaders on other nodes, which have not learned of the shortage yet. Then
//! it accepts no records at all. What is left is the *reserve*: for votes, for the metadata, and for new log
//! start offsets and removals of logs, which free space again.
//!
//! No other process can take most of the reserve: it is the rest of the file that is being written, and the
//! whole next file, both of them allocated. The remainder is for copies of the live entries in a mostly dead
//! file, so that the file can be deleted.
//!
//! Must never: reject anything itself. The WAL writes what it is given; callers check the level before they
//! append records.

use std::io;
use std::path::Path;
use std::sync::atomic::{AtomicU8, Ordering::Relaxed};

use parking_lot::Mutex;

use super::disk::{Disk, DiskSpace};

/// The size of the reserve, in WAL files.
const RESERVED_FILES: u64 = 3;
/// The number of bytes that leaders may still send before they learn that this node accepts no more.
const IN_FLIGHT_BYTES: u64 = 32 << 20;
/// A WAL file takes at most one part in this many of the disk, so that the reserve is small on a small disk.
const FILES_ON_DISK: u64 = 32;

/// The level of free disk space.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum DiskSpaceLevel {
    /// There is enough space for all writes.
    #[default]
    Ample,
    /// There is space for records that leaders on other nodes have accepted, but not for records from
    /// producers.
    Low,
    /// There is no space for records: only the reserve is left.
    Full,
}

/// The numbers of free bytes below which the level is [`DiskSpaceLevel::Low`] and [`DiskSpaceLevel::Full`].
#[derive(Clone, Copy, Debug)]
pub struct Limits {
    low: u64,
    full: u64,
}

impl Limits {
    /// Returns the limits for files of `size` bytes.
    pub fn for_files_of(size: u64) -> Self {
        let full = RESERVED_FILES * size;
        Self { low: full + IN_FLIGHT_BYTES.max(size / 2), full }
    }

    /// Returns the level for `free` bytes. The level improves only when `free` exceeds the limit by a margin,
    /// so that it does not flap.
    pub fn judge(self, before: DiskSpaceLevel, free: u64) -> DiskSpaceLevel {
        let within = |limit, level| free < limit + if before >= level { self.margin() } else { 0 };
        match () {
            () if within(self.full, DiskSpaceLevel::Full) => DiskSpaceLevel::Full,
            () if within(self.low, DiskSpaceLevel::Low) => DiskSpaceLevel::Low,
            () => DiskSpaceLevel::Ample,
        }
    }

    fn margin(self) -> u64 {
        (self.low - self.full) / 2
    }

    /// Returns how many more bytes must be free for the level to be ample.
    pub fn shortfall(self, level: DiskSpaceLevel, free: u64) -> u64 {
        if level == DiskSpaceLevel::Ample { 0 } else { (self.low + self.margin()).saturating_sub(free) }
    }

    /// Returns the bytes in use, and those at which the level is about to be low.
    pub fn usage(self, space: DiskSpace) -> (u64, u64) {
        (space.total.saturating_sub(space.free), space.total.saturating_sub(self.low))
    }
}

/// The numbers of bytes that can still be written.
#[derive(Debug, Default)]
struct Free {
    /// On the file system, at the last check; `None` before the first.
    disk: Option<u64>,
    /// In the next file.
    next: u64,
    /// In the file that is being written.
    tail: u64,
}

impl Free {
    fn total(&self) -> Option<u64> {
        Some(self.disk?.saturating_add(self.next).saturating_add(self.tail))
    }
}

/// The current level. The writer and the preallocator update it, and any thread may read it.
#[derive(Debug)]
pub struct Gauge {
    limits: Limits,
    free: Mutex<Free>,
    level: AtomicU8,
    /// See [`Wal::reclaim_eagerly_above`](super::Wal::reclaim_eagerly_above).
    eager_percent: AtomicU8,
}

impl Gauge {
    /// Returns the gauge of a WAL with files of `size` bytes.
    pub fn new(size: u64) -> Self {
        Self {
            limits: Limits::for_files_of(size),
            free: Mutex::default(),
            level: AtomicU8::new(0),
            eager_percent: AtomicU8::new(100),
        }
    }

    /// The current level.
    pub fn room(&self) -> DiskSpaceLevel {
        match self.level.load(Relaxed) {
            0 => DiskSpaceLevel::Ample,
            1 => DiskSpaceLevel::Low,
            _ => DiskSpaceLevel::Full,
        }
    }

    /// Returns the bytes in use, and those at which the level is about to be low.
    pub fn usage(&self, space: DiskSpace) -> (u64, u64) {
        self.limits.usage(space)
    }

    /// See [`Limits::shortfall`].
    pub fn shortfall(&self) -> u64 {
        self.free.lock().total().map_or(0, |free| self.limits.shortfall(self.room(), free))
    }

    /// Sets the usage above which the disk [is filling](Self::is_filling).
    pub fn set_eager_percent(&self, percent: u64) {
        self.eager_percent.store(percent.min(100) as u8, Relaxed);
    }

    /// Whether space is worth more copying than usual, although the level may not be low yet.
    pub fn is_filling(&self, space: DiskSpace) -> bool {
        let (percent, (used, capacity)) = (u64::from(self.eager_percent.load(Relaxed)), self.usage(space));
        percent < 100 && used > capacity / 100 * percent
    }

    /// The free bytes below which the level is low.
    pub fn reserve(&self) -> u64 {
        self.limits.low
    }

    /// Half of the space between the levels low and full.
    pub fn margin(&self) -> u64 {
        self.limits.margin()
    }

    /// Whether the next file is allocated.
    pub fn has_next_file(&self) -> bool {
        self.free.lock().next > 0
    }

    /// Sets the number of bytes that are left in the file that is being written.
    pub fn tail(&self, left: u64) {
        self.update(|free| free.tail = left);
    }

    /// Must be called when the next file, with `left` free bytes, has become the one that is being written.
    pub fn next_taken(&self, left: u64) {
        self.update(|free| (free.next, free.tail) = (0, left));
    }

    /// Queries the file system of `dir` for its free space; `next` bytes are allocated for the next file.
    /// With `allocation_failed` the free space counts as 0: the file system had no space for a file, whatever
    /// it reports, because a quota or its inodes are used up.
    pub fn look(&self, disk: &dyn Disk, dir: &Path, next: u64, allocation_failed: bool) {
        if let Ok(left) = if allocation_failed { Ok(0) } else { free(disk, dir) } {
            self.update(|free| (free.disk, free.next) = (Some(left), next));
        }
    }

    fn update(&self, change: impl FnOnce(&mut Free)) {
        let mut free = self.free.lock();
        change(&mut free);
        let Some(left) = free.total() else { return };
        let before = self.room();
        let level = self.limits.judge(before, left);
        self.level.store(level as u8, Relaxed);
        drop(free);
        match level {
            _ if level == before => {}
            DiskSpaceLevel::Ample => tracing::info!(left, "WAL: the disk has room again: accepting records"),
            DiskSpaceLevel::Low => tracing::warn!(
                left,
                "WAL: the disk is nearly full: rejecting produce requests until space is freed"
            ),
            DiskSpaceLevel::Full => {
                tracing::warn!(left, "WAL: the disk is full but for the reserve: rejecting all records");
            }
        }
    }
}

/// Bytes that are free on the disk of `dir`.
pub fn free(disk: &dyn Disk, dir: &Path) -> io::Result<u64> {
    disk.space(dir).map(|space| space.free)
}

/// Rejects a file system that reports no size. It would always count as full.
pub fn require_size(disk: &dyn Disk, dir: &Path) -> io::Result<()> {
    if disk.space(dir).is_ok_and(|space| space.total == 0 && space.free == 0) {
        let cause = "its file system reports no size, as ramfs does, so the node cannot keep a reserve. Use another one";
        return Err(io::Error::new(io::ErrorKind::Unsupported, cause));
    }
    Ok(())
}

/// Returns the size of WAL files in `dir` if `wanted` bytes are configured: less on a small disk.
pub fn file_size(disk: &dyn Disk, dir: &Path, wanted: u64) -> u64 {
    disk.space(dir).map_or(wanted, |space| wanted.min(space.total / FILES_ON_DISK))
}

/// Whether an operation failed because the disk, or the share of it that this user may take, is full.
pub fn is_out_of_space(error: &io::Error) -> bool {
    matches!(error.kind(), io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded)
}

#[cfg(test)]
mod tests {
    use super::*;

    const MIB: u64 = 1 << 20;

    /// The successive levels for these amounts of free MiB, with files of 4 MiB.
    fn judged<const N: usize>(free: [u64; N]) -> [DiskSpaceLevel; N] {
        let limits = Limits::for_files_of(4 * MIB);
        let mut level = DiskSpaceLevel::Ample;
        free.map(|free| {
            level = limits.judge(level, free * MIB);
            level
        })
    }

    #[test]
    fn producers_are_rejected_before_leaders_are_and_both_before_the_reserve_is_touched() {
        assert_eq!(judged([100, 44, 43, 12, 11, 0]), {
            use DiskSpaceLevel::{Ample, Full, Low};
            [Ample, Ample, Low, Low, Full, Full]
        });
    }

    #[test]
    fn there_is_space_again_only_when_it_is_clearly_more() {
        use DiskSpaceLevel::{Ample, Full, Low};
        assert_eq!(judged([43, 44, 59, 60, 44]), [Low, Low, Low, Ample, Ample]);
        assert_eq!(judged([11, 12, 27, 28, 60]), [Full, Full, Full, Low, Ample]);
        assert_eq!(judged([11, 60]), [Full, Ample]);
    }

    #[test]
    fn larger_files_keep_more_in_reserve() {
        let limits = Limits::for_files_of(256 * MIB);
        assert_eq!((limits.low, limits.full), (896 * MIB, 768 * MIB));
    }

    #[test]
    fn what_is_allocated_counts_as_free_and_moves_from_file_to_file() {
        let gauge = Gauge::new(MIB);
        gauge.tail(0);
        assert_eq!(gauge.room(), DiskSpaceLevel::Ample, "nothing is known yet");
        gauge.update(|free| free.disk = Some(0));
        assert_eq!(gauge.room(), DiskSpaceLevel::Full);
        gauge.update(|free| free.next = 100 * MIB);
        assert_eq!(gauge.room(), DiskSpaceLevel::Ample);
        gauge.next_taken(100 * MIB);
        assert_eq!(gauge.room(), DiskSpaceLevel::Ample);
        gauge.tail(MIB);
        assert_eq!(gauge.room(), DiskSpaceLevel::Full);
    }
}
