//! The volumes of a WAL. The segments may be on another one than the WAL files, so that replays and sorting do not
//! delay flushes. Each volume has its own state and its own level of free space.
//!
//! The flushes probe the WAL's volume, and an error there ends the process. A node outlives its segment volume, which
//! has a [`probe`] and is used only through a [`guard`].
//!
//! Must never: add up the space of two volumes, or wait for the segment volume to report on it.

mod directory;
mod guard;
mod operations;
pub mod probe;
mod readers;
mod segment_volume;

use std::fmt;
use std::io;
use std::path::PathBuf;

pub use directory::{SegmentDir, claim};
pub use guard::GuardedDisk;
pub use segment_volume::SegmentVolume;

use super::disk::{Access, DiskSpace, is_unreadable};
use super::file::file_name;
use super::segment::is_segment;
use super::{DiskSpaceLevel, FileKind, GroupLog, Shared, Wal};

/// The content of a volume.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, strum::IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub enum VolumeKind {
    /// The WAL files, and the segments unless they have a volume of their own.
    Wal,
    /// The segments.
    Segments,
}

impl VolumeKind {
    /// Its label in metrics.
    pub fn name(self) -> &'static str {
        self.into()
    }
}

/// Whether a volume works.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, strum::IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub enum VolumeState {
    /// It can be read and, if it has space, written.
    #[default]
    Healthy,
    /// It can be read, but writes fail or do not complete.
    ReadOnly,
    /// Requests do not complete.
    Stalled,
    /// Reads fail.
    Failed,
    /// Its directory is missing, or has other content.
    Unmounted,
}

impl VolumeState {
    /// Whether its entries can be served.
    pub fn is_readable(self) -> bool {
        matches!(self, Self::Healthy | Self::ReadOnly)
    }

    /// Its label in metrics.
    pub fn name(self) -> &'static str {
        self.into()
    }
}

/// Continues a sentence whose subject is the volume.
impl fmt::Display for VolumeState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Healthy => "works",
            Self::ReadOnly => "cannot be written",
            Self::Stalled => "is stalled",
            Self::Failed => "has failed",
            Self::Unmounted => "is not mounted",
        })
    }
}

/// The part of a volume's status that other nodes act on.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct VolumeHealth {
    /// Whether it works.
    pub state: VolumeState,
    /// The level of its free space, when that was last known.
    pub level: DiskSpaceLevel,
}

impl VolumeHealth {
    /// Whether it works and has ample space.
    pub fn accepts_data(self) -> bool {
        self == Self::default()
    }
}

/// The status of a volume.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Volume {
    /// Its content.
    pub kind: VolumeKind,
    /// The WAL's directory on it.
    pub path: PathBuf,
    /// A stall of the WAL's volume does not show here, but in [`Wal::take_flush_progress`].
    pub health: VolumeHealth,
    /// Its size and free space, if they are known.
    pub space: Option<DiskSpace>,
    /// How many bytes must be freed for [`DiskSpaceLevel::Ample`].
    pub shortfall: u64,
}

/// A fault of the WAL's own volume, which ends the process.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WalFault {
    /// The kind of the fault.
    pub state: VolumeState,
    /// The WAL's directory.
    pub path: String,
}

impl Shared {
    /// See [`Wal::disk_space`].
    pub(super) fn disk_space(&self) -> io::Result<DiskSpace> {
        let wal = self.options.disk.space(&self.dir)?;
        let is_fuller = |other: &DiskSpace| {
            u128::from(other.free) * u128::from(wal.total) < u128::from(wal.free) * u128::from(other.total)
        };
        let segments = self.segment_volume.as_ref().and_then(|volume| volume.status().space);
        Ok(segments.filter(is_fuller).unwrap_or(wal))
    }

    /// The free bytes on the volume of the segments; 0 if that is unknown, or if the volume cannot be written.
    pub(super) fn free_for_segments(&self) -> u64 {
        let dir = match &self.segment_volume {
            None => &self.dir,
            Some(volume) if volume.health().state == VolumeState::Healthy => &self.segment_dir,
            Some(_) => return 0,
        };
        self.options.disk.space(dir).map_or(0, |space| space.free)
    }

    /// Whether the WAL files must give way to segments, because they have a volume of their own that is half full.
    pub(super) fn needs_offloading(&self) -> bool {
        let is_half_full =
            |space: DiskSpace| space.free < space.total / 2 || self.gauge.room() != DiskSpaceLevel::Ample;
        self.segment_volume.is_some() && self.options.disk.space(&self.dir).is_ok_and(is_half_full)
    }

    /// The volume of the file with this number.
    pub(super) fn volume_of(&self, file: u64) -> VolumeKind {
        if self.segment_volume.is_some() && is_segment(file) { VolumeKind::Segments } else { VolumeKind::Wal }
    }

    /// Whether the WAL's whole volume has failed, so that a failed read shows no corruption. The writer finds a dead
    /// volume with its next flush.
    pub(super) fn has_lost_volume(&self) -> bool {
        let tail = self.dir.join(file_name(self.tail_file()));
        let is_dead =
            || self.options.disk.open(&tail, Access::Read).is_err_and(|error| is_unreadable(&error));
        self.fault.get().is_some() || is_dead()
    }

    /// Makes the writer fail if its directory now leads to another volume, where new files would be hidden by the next mount.
    /// Returns whether it does.
    pub(super) fn fail_if_unmounted(&self) -> bool {
        let mut spaces = self.dir.ancestors().map(|dir| self.options.disk.space(dir));
        let nearest = spaces.find(|it| !it.as_ref().is_err_and(|e| e.kind() == io::ErrorKind::NotFound));
        let is_unmounted = matches!((nearest, self.device), (Some(Ok(now)), Some(own)) if now.volume != own);
        if is_unmounted && self.fault.set(VolumeState::Unmounted).is_ok() {
            self.queue.probe();
        }
        is_unmounted
    }
}

impl Wal {
    /// Returns the size and the free space of the volume with the smallest share of free space.
    pub fn disk_space(&self) -> io::Result<DiskSpace> {
        self.inner.shared.disk_space()
    }

    /// Returns the WAL's volume, and then that of the segments if they have their own.
    pub fn volumes(&self) -> Vec<Volume> {
        let shared = &self.inner.shared;
        let wal = Volume {
            kind: VolumeKind::Wal,
            path: shared.dir.clone(),
            health: VolumeHealth { state: VolumeState::Healthy, level: shared.gauge.room() },
            space: shared.options.disk.space(&shared.dir).ok(),
            shortfall: shared.gauge.shortfall(),
        };
        [wal].into_iter().chain(shared.segment_volume.as_ref().map(|volume| volume.status())).collect()
    }

    /// Returns the fault of the WAL's volume, if the writer has stopped because of one. Does no I/O.
    pub fn fault(&self) -> Option<WalFault> {
        let shared = &self.inner.shared;
        Some(WalFault { state: *shared.fault.get()?, path: shared.dir.display().to_string() })
    }

    /// Returns the health of the segments' volume, if they have their own. Does no I/O.
    pub fn segment_volume(&self) -> Option<VolumeHealth> {
        self.inner.shared.segment_volume.as_ref().map(|volume| volume.health())
    }

    /// Returns the bytes in use on the volume that keeps old entries, and its capacity: its size without the space that
    /// must be free for [`DiskSpaceLevel::Ample`].
    pub fn disk_usage(&self) -> io::Result<(u64, u64)> {
        let shared = &self.inner.shared;
        match &shared.segment_volume {
            Some(volume) => volume.usage(),
            None => shared.disk_space().map(|space| shared.gauge.usage(space)),
        }
    }

    /// Returns the bytes of a volume's sealed files that are not live entries. Visits all groups, but does no I/O.
    pub fn dead_bytes(&self, volume: VolumeKind) -> u64 {
        let (tail, mut files) = (self.tail_file(), self.space().files);
        files.retain(|it| it.kind == FileKind::Segment || it.seq < tail);
        files.retain(|it| self.inner.shared.volume_of(it.seq) == volume);
        files.iter().map(|it| it.bytes_on_disk.saturating_sub(it.live_bytes)).sum()
    }
}

impl GroupLog {
    /// Returns the size of the log's live entries on a volume, as it was last counted. Does no I/O.
    pub fn bytes_on(&self, volume: VolumeKind) -> u64 {
        let log = self.group.lock();
        let live = log.durable.state.first_index()..u64::MAX;
        let extents = log.durable.index.extents().filter(|it| self.shared.volume_of(it.file) == volume);
        extents.map(|it| it.live_size(&live).frames).sum()
    }
}
