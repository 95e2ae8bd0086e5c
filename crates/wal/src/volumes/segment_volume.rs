//! The state of a volume that holds only segments, and the rules for each operation on it.
//!
//! Must never: pass a fault of the whole volume on as a missing or unreadable file. The replica would count as corrupt
//! and be given up, although mounting the volume restores it.

use std::cell::Cell;
use std::fmt;
use std::io::{self, ErrorKind, IoSlice};
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use parking_lot::Mutex;
use rustix::io::Errno;

use super::directory::{ID_FILE, random_id};
use super::operations::{Direction, Operations};
use super::readers::Readers;
use super::{Volume, VolumeHealth, VolumeKind, VolumeState};
use crate::disk::{Access, Disk, DiskSpace, ThreadReads};
use crate::disk_pressure::{Limits, file_size, is_out_of_space};
use crate::{Clock, DiskSpaceLevel, Options, Threads};

/// The file that the probe writes.
const PROBE_FILE: &str = "PROBE";
/// The file with a random content that each start writes to a volume without an [`ID_FILE`].
const MOUNT_FILE: &str = "MOUNT_ID";
const POLL_INTERVAL: Duration = Duration::from_millis(5);

thread_local! {
    /// What other threads have read on behalf of this one.
    static DELEGATED: Cell<ThreadReads> = Cell::default();
}

/// How the volume is recognised.
enum Identity {
    /// By the name and the content of a file.
    File(&'static str, Vec<u8>),
    /// By its device number, if no such file could be written. The number may change with each mount.
    Device(u64),
}

struct Observations {
    operations: Operations,
    /// The result of the last verification.
    verified: VolumeState,
    /// Why the last probe could not write.
    write_error: Option<io::Error>,
    space: Option<DiskSpace>,
    level: DiskSpaceLevel,
}

/// A volume that holds only segments.
pub struct SegmentVolume {
    /// The directory of the segments.
    pub(super) dir: PathBuf,
    /// The disk without the guard.
    pub(super) disk: Arc<dyn Disk>,
    clock: Arc<dyn Clock>,
    limits: Limits,
    /// Unset during start-up, which waits for the volume and reports its errors as they are.
    identity: OnceLock<Identity>,
    observations: Mutex<Observations>,
    /// `None` in a WAL without threads.
    readers: Option<Readers>,
}

impl fmt::Debug for SegmentVolume {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SegmentVolume").field("dir", &self.dir).finish_non_exhaustive()
    }
}

impl SegmentVolume {
    /// Returns the volume of `dir`, which counts as healthy until it is [identified](Self::identify).
    pub fn new(options: &Options, dir: &Path) -> Self {
        Self {
            dir: dir.to_path_buf(),
            disk: options.disk.clone(),
            clock: options.clock.clone(),
            limits: Limits::for_files_of(file_size(&*options.disk, dir, options.clamped_file_size())),
            identity: OnceLock::new(),
            observations: Mutex::new(Observations {
                operations: Operations::new(options.stall_timeout),
                verified: VolumeState::Healthy,
                write_error: None,
                space: options.disk.space(dir).ok(),
                level: DiskSpaceLevel::Ample,
            }),
            readers: (options.threads != Threads::None).then(Readers::default),
        }
    }

    /// Records how to recognise the volume, which belongs to the WAL in `wal_dir`.
    pub(super) fn identify(&self, wal_dir: &Path, salt: &dyn Fn() -> [u8; 16]) -> io::Result<()> {
        let identity = match self.disk.read_file(&wal_dir.join(ID_FILE))? {
            Some(id) => Identity::File(ID_FILE, id),
            None => self.mark(random_id(salt).into_bytes())?,
        };
        self.identity.get_or_init(|| identity);
        Ok(())
    }

    /// Marks the volume of the default directory, which has no [`ID_FILE`]. A full one must not prevent the start.
    fn mark(&self, id: Vec<u8>) -> io::Result<Identity> {
        let (path, device) = (self.dir.join(MOUNT_FILE), self.disk.space(&self.dir)?.volume);
        match self.disk.replace_file(&path, &id) {
            Ok(()) if self.disk.space(&self.dir)?.volume == device => {
                return Ok(Identity::File(MOUNT_FILE, id));
            }
            // The file may be in the directory under the mount point.
            Ok(()) => {}
            Err(error) => tracing::warn!(
                path = %path.display(), %error,
                "WAL: cannot mark the segment volume; restart the node if you mount that volume again"
            ),
        }
        Ok(Identity::Device(device))
    }

    /// Does no I/O.
    pub fn health(&self) -> VolumeHealth {
        let (seen, now) = (self.observations.lock(), self.clock.now());
        let rejects_writes = seen.write_error.as_ref().is_some_and(|error| !is_out_of_space(error));
        let state = match () {
            () if seen.verified != VolumeState::Healthy => seen.verified,
            () if seen.operations.is_stalled(Direction::Read, now) => VolumeState::Stalled,
            () if rejects_writes || seen.operations.is_stalled(Direction::Write, now) => {
                VolumeState::ReadOnly
            }
            () => VolumeState::Healthy,
        };
        VolumeHealth { state, level: seen.level }
    }

    /// Waits until `is_done`, and returns false if an operation stalls before that.
    pub fn wait_unless_stalled(&self, is_done: impl Fn() -> bool) -> bool {
        let is_stalled =
            |direction| self.observations.lock().operations.is_stalled(direction, self.clock.now());
        while !(is_done() || is_stalled(Direction::Read) || is_stalled(Direction::Write)) {
            std::thread::sleep(POLL_INTERVAL);
        }
        is_done()
    }

    /// The space is that of the last probe.
    pub(super) fn status(&self) -> Volume {
        let health = self.health();
        let space = self.observations.lock().space.filter(|_| health.state.is_readable());
        let shortfall = space.map_or(0, |space| self.limits.shortfall(health.level, space.free));
        Volume { kind: VolumeKind::Segments, path: self.dir.clone(), health, space, shortfall }
    }

    /// See [`Wal::disk_usage`](crate::Wal::disk_usage).
    pub(super) fn usage(&self) -> io::Result<(u64, u64)> {
        let Volume { space, health, .. } = self.status();
        space.map(|space| self.limits.usage(space)).ok_or_else(|| fault(health.state))
    }

    /// See [`Disk::thread_reads`].
    pub(super) fn thread_reads(&self) -> ThreadReads {
        self.disk.thread_reads().plus(ThreadReads::default(), DELEGATED.get())
    }

    /// Runs an operation that changes nothing. It fails as soon as the volume is not readable, even if it has begun.
    pub(super) fn read<T: Send + 'static>(
        self: &Arc<Self>,
        read: impl FnOnce(&dyn Disk) -> io::Result<T> + Send + 'static,
    ) -> io::Result<T> {
        let Some(readers) = self.readers.as_ref().filter(|_| self.identity.get().is_some()) else {
            return self.run(Direction::Read, read);
        };
        let volume = self.clone();
        let counted = move || {
            let before = volume.disk.thread_reads();
            (volume.run(Direction::Read, read), before, volume.disk.thread_reads())
        };
        let (result, before, after) = readers.run(counted, || self.admit(Direction::Read))?;
        DELEGATED.set(DELEGATED.get().plus(before, after));
        result
    }

    /// Runs an operation on the calling thread, unless the volume is known to be unable to do it.
    pub(super) fn run<T>(
        &self,
        direction: Direction,
        operation: impl FnOnce(&dyn Disk) -> io::Result<T>,
    ) -> io::Result<T> {
        if self.identity.get().is_none() {
            return operation(&*self.disk);
        }
        self.admit(direction)?;
        self.track(direction, || operation(&*self.disk)).or_else(|error| self.verify(true).and(Err(error)))
    }

    /// Runs an operation that changes names. It must not reach the directory that an unmounted volume uncovers.
    pub(super) fn change<T>(&self, change: impl FnOnce(&dyn Disk) -> io::Result<T>) -> io::Result<T> {
        self.run(Direction::Write, |disk| {
            self.verify(false)?;
            let done = change(disk)?;
            self.verify(false).map(|()| done)
        })
    }

    fn admit(&self, direction: Direction) -> io::Result<()> {
        match (self.health().state, direction) {
            (VolumeState::Healthy, _) | (VolumeState::ReadOnly, Direction::Read) => Ok(()),
            (state, _) => Err(fault(state)),
        }
    }

    fn track<T>(&self, direction: Direction, operation: impl FnOnce() -> T) -> T {
        let ticket = self.observations.lock().operations.begin(direction, self.clock.now());
        let result = operation();
        self.observations.lock().operations.end(ticket, self.clock.now());
        result
    }

    /// Checks that the volume is mounted and, with `reads_device`, that its device can be read.
    fn verify(&self, reads_device: bool) -> io::Result<()> {
        let is_mounted = || match self.identity.get() {
            None => Ok(true),
            Some(Identity::File(name, id)) => Ok(self.read_start(name, id.len(), reads_device)? == *id),
            Some(Identity::Device(device)) => match self.read_start(PROBE_FILE, 1, reads_device) {
                Err(error) if !is_absent(&error) => Err(error),
                _ => Ok(self.disk.space(&self.dir)?.volume == *device),
            },
        };
        let state = match self.track(Direction::Read, is_mounted) {
            Ok(true) if !reads_device => return Ok(()),
            Ok(true) => VolumeState::Healthy,
            Err(error) if is_process_limit(&error) => return Err(error),
            Err(error) if error.kind() == ErrorKind::TimedOut => VolumeState::Stalled,
            Err(error) if !is_absent(&error) => VolumeState::Failed,
            Ok(false) | Err(_) => VolumeState::Unmounted,
        };
        self.observations.lock().verified = state;
        if state == VolumeState::Healthy { Ok(()) } else { Err(fault(state)) }
    }

    fn read_start(&self, name: &str, len: usize, reads_device: bool) -> io::Result<Vec<u8>> {
        let file = self.disk.open(&self.dir.join(name), Access::Read)?;
        if reads_device {
            file.drop_cache()?;
        }
        file.read_vec_at(len, 0)
    }

    /// Reads from the device, and measures the free space. Waits for the volume.
    pub(super) fn probe_reads(&self) {
        let measure = |()| self.run(Direction::Read, |disk| disk.space(&self.dir));
        let Ok(space) = self.verify(true).and_then(measure) else { return };
        let mut seen = self.observations.lock();
        // A quota or the inodes may be used up.
        let free = if seen.write_error.as_ref().is_some_and(is_out_of_space) { 0 } else { space.free };
        (seen.space, seen.level) = (Some(space), self.limits.judge(seen.level, free));
    }

    /// Writes to the device. Waits for the volume.
    pub(super) fn probe_writes(&self) {
        if !self.health().state.is_readable() || self.verify(false).is_err() {
            return;
        }
        let write = || {
            let file = self.disk.open(&self.dir.join(PROBE_FILE), Access::Create)?;
            file.write_all_at(&mut [IoSlice::new(b"\n")], 0)?;
            file.sync_data()
        };
        match self.track(Direction::Write, write) {
            Err(error) if is_process_limit(&error) || self.verify(true).is_err() => {}
            result => self.observations.lock().write_error = result.err(),
        }
    }
}

fn fault(state: VolumeState) -> io::Error {
    io::Error::other(format!("the segment volume {state}"))
}

fn is_absent(error: &io::Error) -> bool {
    matches!(error.kind(), ErrorKind::NotFound | ErrorKind::UnexpectedEof)
}

/// Whether the error is no evidence about the volume.
fn is_process_limit(error: &io::Error) -> bool {
    matches!(Errno::from_io_error(error), Some(Errno::MFILE | Errno::NFILE | Errno::NOMEM))
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc;

    use super::*;
    use crate::disk::{MemoryDisk, VolumeFault};

    fn volume(stall_timeout: Duration) -> Arc<SegmentVolume> {
        let options = Options { disk: Arc::new(MemoryDisk::default()), stall_timeout, ..Options::default() };
        let volume = Arc::new(SegmentVolume::new(&options, Path::new("/")));
        volume.identify(Path::new("/wal"), &*options.salt).unwrap();
        volume
    }

    const DEFAULT_DIR: &str = "/wal/segments";

    /// Starts with a volume at the default directory.
    fn mounted(disk: &MemoryDisk, fault: Option<VolumeFault>) -> SegmentVolume {
        let (options, dir) =
            (Options { disk: Arc::new(disk.clone()), ..Options::default() }, Path::new(DEFAULT_DIR));
        disk.create_dir(dir).unwrap();
        disk.set_volume(dir, fault);
        let volume = SegmentVolume::new(&options, dir);
        volume.identify(Path::new("/wal"), &*options.salt).unwrap();
        volume
    }

    fn probed(volume: &SegmentVolume) -> VolumeState {
        volume.probe_reads();
        volume.probe_writes();
        volume.health().state
    }

    #[test]
    fn a_volume_at_the_default_directory_may_return_with_another_device_number() {
        let (disk, dir) = (MemoryDisk::default(), Path::new(DEFAULT_DIR));
        let (volume, device) = (mounted(&disk, None), disk.space(dir).unwrap().volume);
        disk.set_volume(dir, Some(VolumeFault::Unmounted));
        assert_eq!(probed(&volume), VolumeState::Unmounted);
        disk.set_volume(Path::new("/other"), None);
        disk.set_volume(dir, None);
        assert_ne!(disk.space(dir).unwrap().volume, device);
        assert_eq!(probed(&volume), VolumeState::Healthy);
    }

    #[test]
    fn an_empty_or_foreign_volume_with_the_same_device_number_is_rejected() {
        let (disk, dir) = (MemoryDisk::default(), Path::new(DEFAULT_DIR));
        let volume = mounted(&disk, None);
        disk.remove_dir(dir).and_then(|()| disk.create_dir(dir)).unwrap();
        assert_eq!(probed(&volume), VolumeState::Unmounted);
        assert_eq!(disk.list(dir).unwrap(), [""; 0]);
        let other = mounted(&disk, None);
        assert_eq!((probed(&volume), probed(&other)), (VolumeState::Unmounted, VolumeState::Healthy));
    }

    #[test]
    fn a_volume_that_cannot_be_marked_is_recognised_by_its_device_number() {
        let disk = MemoryDisk::default();
        let volume = mounted(&disk, Some(VolumeFault::ReadOnly));
        assert_eq!(probed(&volume), VolumeState::ReadOnly);
        disk.set_volume(Path::new("/other"), None);
        assert_eq!(probed(&volume), VolumeState::Unmounted);
    }

    #[test]
    fn a_read_that_hangs_releases_its_caller_and_no_other_begins_until_it_returns() {
        let (volume, (resume, hang)) = (volume(Duration::from_millis(10)), mpsc::channel::<()>());
        let error = volume.read(move |_| Ok(hang.recv())).unwrap_err();
        assert_eq!(error.to_string(), "the segment volume is stalled");
        assert!(volume.read(|_| Ok(())).is_err() && volume.change(|_| Ok(())).is_err());
        assert!(!volume.wait_unless_stalled(|| false));
        drop(resume);
        while volume.read(|_| Ok(())).is_err() {
            std::thread::yield_now();
        }
    }

    #[test]
    fn a_read_counts_for_the_thread_that_has_requested_it() {
        let volume = volume(Duration::from_mins(1));
        volume.probe_writes();
        let before = volume.thread_reads();
        volume.read(|disk| disk.read_file(&Path::new("/").join(PROBE_FILE))).unwrap();
        assert!(volume.thread_reads().since(before).bytes > 0);
    }
}
