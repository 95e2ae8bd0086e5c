//! A fault of a whole volume is reported as such, and damages no log.

use std::path::Path;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Arc, mpsc};
use std::time::{Duration, Instant};

use parking_lot::Mutex;

use super::support::{contents, entry, id, tiny};
use crate::disk::{Disk, MemoryDisk, VolumeFault};
use crate::{Clock, DiskSpaceLevel, Options, Threads, VolumeKind, VolumeState, Wal, WalError, WalFault};

const WAL: &str = "/wal";
const SEGMENTS: &str = "/segments";

struct ManualClock(Mutex<Instant>);

impl Clock for ManualClock {
    fn now(&self) -> Instant {
        *self.0.lock()
    }

    fn sleep(&self, time: Duration) {
        *self.0.lock() += time;
    }
}

/// A WAL on two volumes. Group 1 has its entries in segments.
struct Node {
    wal: Wal,
    disk: MemoryDisk,
    fatal: Arc<Mutex<String>>,
}

impl Node {
    fn new() -> Self {
        let (disk, fatal) = (MemoryDisk::default(), Arc::<Mutex<String>>::default());
        for dir in [WAL, SEGMENTS] {
            disk.set_volume(Path::new(dir), None);
        }
        let message = fatal.clone();
        let options = Options {
            disk: Arc::new(disk.clone()),
            segment_dir: Some(SEGMENTS.into()),
            threads: Threads::None,
            clock: Arc::new(ManualClock(Mutex::new(Instant::now()))),
            on_fatal: Arc::new(move |why| message.lock().push_str(why)),
            fault_report_delay: Duration::from_secs(5),
            ..tiny()
        };
        let node = Self { wal: Wal::open(Path::new(WAL), options).unwrap().0, disk, fatal };
        node.append(1, 1000);
        node.churn();
        assert!(node.wal.group(1).is_sorted(0));
        node
    }

    fn append(&self, group: u64, bytes: usize) -> u64 {
        let log = self.wal.group(group);
        let index = log.state().next_index();
        log.append(vec![entry(1, index, 1, &vec![7; bytes])], Box::new(drop)).unwrap();
        log.save_committed(id(1, index)).unwrap();
        self.pass(1);
        assert!(log.is_durable(index));
        index
    }

    /// Fills some WAL files with dead entries.
    fn churn(&self) {
        for _ in 0..20 {
            let index = self.append(9, 20_000);
            self.wal.group(9).purge(id(1, index), index + 1, Box::new(drop)).unwrap();
        }
        self.pass(5);
    }

    fn pass(&self, seconds: u32) {
        for _ in 0..seconds {
            self.wal.inner.shared.options.clock.sleep(Duration::from_secs(1));
            while self.wal.step() {}
        }
    }
}

#[test]
fn the_probes_find_each_fault_of_the_segment_volume_and_its_end() {
    for (fault, state) in [
        (VolumeFault::Dead, VolumeState::Failed),
        (VolumeFault::Hung, VolumeState::Stalled),
        (VolumeFault::Full, VolumeState::Healthy),
        (VolumeFault::ReadOnly, VolumeState::ReadOnly),
        (VolumeFault::Unmounted, VolumeState::Unmounted),
    ] {
        let node = Node::new();
        let (wal, log) = (&node.wal, node.wal.group(1));
        node.disk.set_volume(Path::new(SEGMENTS), Some(fault));
        node.pass(3);
        let health = wal.segment_volume().unwrap();
        assert_eq!((health.state, health.accepts_data()), (state, false), "{fault:?}");
        assert_eq!((wal.inner.shared.free_for_segments(), wal.room()), (0, DiskSpaceLevel::Ample));
        assert_eq!(log.examine(0..1, 1).is_ok(), state.is_readable(), "{fault:?}");
        node.append(1, 1000);
        node.churn();

        node.disk.set_volume(Path::new(SEGMENTS), None);
        node.pass(10);
        assert!(wal.segment_volume().unwrap().accepts_data() && log.is_sorted(1), "{fault:?}");
        assert_eq!((contents(&log).len(), wal.damaged()), (2, vec![]), "{fault:?}");
    }
}

#[test]
fn a_read_that_meets_the_fault_before_the_probe_finds_no_corruption() {
    for fault in [VolumeFault::Dead, VolumeFault::Unmounted] {
        let Node { wal, disk, .. } = Node::new();
        disk.set_volume(Path::new(SEGMENTS), Some(fault));
        assert!(matches!(wal.group(1).examine(0..1, 1), Err(WalError::Io { .. })), "{fault:?}");
        assert!(wal.damaged().is_empty() && !wal.segment_volume().unwrap().state.is_readable());
    }
}

#[test]
fn a_segment_that_is_missing_from_a_healthy_volume_is_corruption() {
    let node = Node::new();
    let segment = node.wal.space().files.into_iter().find(|file| file.group == Some(1)).unwrap();
    node.disk.remove_file(&segment.path).unwrap();
    node.pass(5);
    assert_eq!(node.wal.damaged(), [1]);
}

#[test]
fn nothing_is_written_to_the_directory_under_the_mount() {
    let (Node { wal, disk, .. }, dir) = (Node::new(), Path::new(SEGMENTS));
    disk.remove_dir(dir).and_then(|()| disk.create_dir(dir)).unwrap();
    assert!(wal.disk().replace_file(&dir.join("segment"), b"records").is_err());
    assert_eq!(disk.list(dir).unwrap(), [""; 0]);
}

#[test]
fn space_is_counted_for_each_volume() {
    for full in [WAL, SEGMENTS] {
        let node = Node::new();
        node.disk.set_volume(Path::new(full), Some(VolumeFault::Full));
        node.pass(1);
        assert_eq!(node.wal.disk_space().unwrap().free, 0);
        assert!(node.wal.volumes().iter().all(|it| (it.shortfall > 0) == (it.path == Path::new(full))));
        let log = node.wal.group(1);
        assert!(log.bytes_on(VolumeKind::Wal) == 0 && log.bytes_on(VolumeKind::Segments) >= 1000);
    }
}

#[test]
fn a_fault_of_the_own_volume_can_be_reported_before_the_wal_fails() {
    for (fault, state, cause) in [
        (VolumeFault::Dead, VolumeState::Failed, "restart the machine"),
        (VolumeFault::ReadOnly, VolumeState::ReadOnly, "cannot write to /wal/"),
        (VolumeFault::Unmounted, VolumeState::Unmounted, "the volume of /wal is not mounted"),
    ] {
        let (node, (sender, response)) = (Node::new(), mpsc::channel());
        node.disk.set_volume(Path::new(WAL), Some(fault));
        node.wal.probe();
        node.pass(3);
        assert_eq!(node.wal.fault(), Some(WalFault { state, path: WAL.into() }));
        let done = Box::new(move |result: std::io::Result<()>| sender.send(result.is_ok()).unwrap());
        node.wal.group(2).append(vec![entry(1, 0, 1, b"late")], done).unwrap();
        node.pass(1);
        assert!(node.fatal.lock().is_empty() && response.try_recv().is_err(), "{fault:?}");
        node.pass(5);
        assert!(node.fatal.lock().contains(cause), "{}", node.fatal.lock());
        assert_eq!(response.try_recv(), Ok(false));
    }
}

#[test]
fn a_read_from_a_dead_wal_volume_finds_no_corruption() {
    let node = Node::new();
    let index = node.append(2, 1000);
    node.disk.set_volume(Path::new(WAL), Some(VolumeFault::Dead));
    assert!(node.wal.group(2).examine(index..index + 1, 1).is_err());
    assert_eq!(node.wal.damaged(), [0; 0]);
}

#[test]
fn dead_wal_files_are_deleted_although_a_dead_segment_cannot_be() {
    let node = Node::new();
    node.disk.set_volume(Path::new(SEGMENTS), Some(VolumeFault::ReadOnly));
    node.wal.group(1).purge(id(1, 0), 1, Box::new(drop)).unwrap();
    node.churn();
    assert!(node.wal.retry_failed_reclaim().is_err());
    assert_eq!(node.wal.stats().files, 1);
}

fn open_on(disk: &MemoryDisk) -> Result<(), String> {
    let options = Options { disk: Arc::new(disk.clone()), threads: Threads::None, ..tiny() };
    Wal::open(Path::new(WAL), options).map(drop).map_err(|error| error.to_string())
}

#[test]
fn a_file_system_without_a_size_is_not_reported_as_full() {
    let disk = MemoryDisk::default();
    disk.reports_no_size.store(true, Relaxed);
    let error = open_on(&disk).unwrap_err();
    assert!(error.contains("cannot use /wal: its file system reports no size"), "{error}");
}

#[test]
fn a_start_that_cannot_bypass_the_page_cache_fails_and_names_the_call() {
    let disk = MemoryDisk::default();
    open_on(&disk).unwrap();
    disk.keeps_cache.store(true, Relaxed);
    let error = open_on(&disk).unwrap_err();
    assert!(error.contains("cannot drop the cached pages (fadvise) of /wal/"), "{error}");
}
