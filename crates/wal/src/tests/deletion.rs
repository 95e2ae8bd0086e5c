//! Freeing space leaves the disk to the writer, and destroys no byte that can still be read.

use std::fs;
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::Mutex;

use super::relocation::{churn, write};
use super::support::*;
use crate::disk::{Access, Disk, MemoryDisk};
use crate::file::WalFile;
use crate::reclaim::Step;
use crate::{Clock, DiskSpaceLevel, GroupLog, Options, Threads, Wal};

/// A clock that advances with each reading, and calls a function instead of sleeping.
struct Pauses {
    now: Mutex<Instant>,
    observer: Mutex<Option<Box<dyn FnMut() + Send>>>,
}

impl Clock for Pauses {
    fn now(&self) -> Instant {
        let mut now = self.now.lock();
        *now += Duration::from_micros(1);
        *now
    }

    fn sleep(&self, _: Duration) {
        if let Some(observe) = &mut *self.observer.lock() {
            observe();
        }
    }
}

/// Opens a WAL in memory, with a clock that reports the reclaimer's pauses.
fn observed_wal() -> (Wal, MemoryDisk, Arc<Pauses>) {
    let disk = MemoryDisk::default();
    let pauses = Arc::new(Pauses { now: Mutex::new(Instant::now()), observer: Mutex::default() });
    let options =
        Options { disk: Arc::new(disk.clone()), clock: pauses.clone(), threads: Threads::Writer, ..tiny() };
    (Wal::open(Path::new("/wal"), options).unwrap().0, disk, pauses)
}

fn remove(log: &GroupLog) {
    durably(|done| log.remove(done));
}

/// Returns a WAL file or a segment that the next run deletes, in two steps.
fn dead_file(wal: &Wal, is_segment: bool) -> Arc<WalFile> {
    let log = wal.group(1);
    write(&log, 45_000);
    churn(&wal.group(2), 4);
    if is_segment {
        wal.reclaim().unwrap();
    }
    let file = wal.inner.shared.file(log.file_of(0).unwrap()).unwrap();
    assert_eq!(crate::segment::is_segment(file.seq), is_segment);
    remove(&log);
    file
}

#[test]
fn a_file_shrinks_in_steps_with_pauses_once_its_deletion_is_durable() {
    for is_segment in [false, true] {
        let (wal, disk, pauses) = observed_wal();
        let path = dead_file(&wal, is_segment).path.clone();
        let file = disk.open(&path, Access::Read).unwrap();
        let (size, (sender, sizes)) = (file.size().unwrap(), std::sync::mpsc::channel());
        *pauses.observer.lock() = Some(Box::new(move || {
            assert!(!disk.crash(|| false).exists(&path).unwrap());
            sender.send(file.size().unwrap()).unwrap();
        }));
        wal.reclaim().unwrap();
        let step = tiny().file_size / 2;
        assert_eq!(
            sizes.try_iter().take(2).collect::<Vec<_>>(),
            [size - step, size.saturating_sub(2 * step)]
        );
    }
}

#[test]
fn a_step_frees_four_times_what_was_appended_during_the_previous_one() {
    const SIZE: u64 = 1 << 20;
    const APPENDED: u64 = 20_000;
    let (wal, disk, pauses) = observed_wal();
    let log = wal.group(1);
    write(&log, SIZE as usize);
    let path = wal.inner.shared.file(log.file_of(0).unwrap()).unwrap().path.clone();
    churn(&wal.group(2), 4);
    remove(&log);
    let file = disk.open(&path, Access::Read).unwrap();
    let (size, (sender, sizes)) = (file.size().unwrap(), std::sync::mpsc::channel());
    let mut producer = Some(wal.group(3));
    *pauses.observer.lock() = Some(Box::new(move || {
        if file.size().unwrap() < size {
            sender.send(file.size().unwrap()).unwrap();
            if let Some(log) = producer.take() {
                write(&log, APPENDED as usize);
            }
        }
    }));
    wal.reclaim().unwrap();
    let sizes: Vec<_> = sizes.try_iter().collect();
    assert!(sizes[0] - sizes[1] >= 4 * APPENDED, "{sizes:?}");
    assert_eq!(sizes[2] - sizes[3], tiny().file_size / 2, "the steps are small again without load");
}

#[test]
fn a_file_is_freed_at_once_when_disk_space_is_low() {
    for is_segment in [false, true] {
        let (wal, disk, pauses) = observed_wal();
        let path = dead_file(&wal, is_segment).path.clone();
        let file = disk.open(&path, Access::Read).unwrap();
        let size = file.size().unwrap();
        disk.set_free_space(Some(1 << 20));
        wal.inner.shared.gauge.look(&disk, Path::new("/wal"), 0, false);
        assert_eq!(wal.inner.shared.gauge.room(), DiskSpaceLevel::Low);
        *pauses.observer.lock() = Some(Box::new(|| panic!("the reclaimer paused")));
        wal.reclaim().unwrap();
        assert!(!disk.exists(&path).unwrap());
        assert_eq!(file.size().unwrap(), size, "the file is closed without being shortened");
    }
}

#[test]
fn a_file_with_a_reader_stays_whole() {
    for is_segment in [false, true] {
        let dir = scratch();
        let wal = manual_steps(dir.path());
        let file = dead_file(&wal, is_segment);
        let descriptor = fs::File::open(&file.path).unwrap();
        wal.reclaim().unwrap();
        assert!(!file.path.exists());
        assert_eq!(descriptor.metadata().unwrap().len(), file.len());
    }
}

#[test]
fn a_file_with_a_hard_link_stays_whole() {
    for is_segment in [false, true] {
        let (dir, backup) = (scratch(), scratch());
        let wal = manual_steps(dir.path());
        let (path, link) = (dead_file(&wal, is_segment).path.clone(), backup.path().join("link"));
        fs::hard_link(&path, &link).unwrap();
        let content = fs::read(&path).unwrap();
        wal.reclaim().unwrap();
        assert!(!path.exists() && fs::read(link).unwrap() == content);
    }
}

#[test]
fn a_file_that_is_set_aside_stays_whole() {
    for is_segment in [false, true] {
        let dir = scratch();
        let wal = manual_steps(dir.path());
        let file = dead_file(&wal, is_segment);
        file.cannot_be_read_before(1);
        let aside = dir.path().join("unreadable").join(file.path.file_name().unwrap());
        let content = fs::read(&file.path).unwrap();
        drop(file);
        wal.reclaim().unwrap();
        assert!(fs::read(aside).unwrap() == content);
    }
}

#[test]
fn a_relocation_skips_the_groups_that_are_removed_meanwhile() {
    let (dir, logs) = (scratch(), Arc::new(Mutex::new(Vec::new())));
    let to_remove = logs.clone();
    let watch = move |step| {
        if step == Step::Copied {
            to_remove.lock().drain(..).for_each(|log| remove(&log));
        }
    };
    let options = Options { threads: Threads::Writer, watch_reclaim: Some(Arc::new(watch)), ..tiny() };
    let (wal, _) = Wal::open(dir.path(), options).unwrap();
    (1..=6).for_each(|group| write(&wal.group(group), 300));
    logs.lock().extend((1..=5).map(|group| wal.group(group)));
    churn(&wal.group(7), 4);
    remove(&wal.group(7));
    let before = contents(&wal.group(6));
    wal.reclaim().unwrap();
    assert!(logs.lock().is_empty() && wal.stats().segments <= 2, "{:?}", wal.stats());
    while wal.step() {}
    assert_eq!((wal.stats().files, wal.stats().segments), (1, 1));
    assert_eq!(contents(&wal.group(6)), before);
}
