//! The WAL notices that it has less than it once had: at start-up, while it runs, and from a position that others kept.

use std::fs::{self, OpenOptions};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use bytes::Bytes;
use tempfile::TempDir;

use super::corruption::flip;
use super::relocation::{churn, write};
use super::support::*;
use crate::disk::MemoryDisk;
use crate::manifest::{self, tail};
use crate::reclaim::Step;
use crate::{Options, Threads, Wal, WalError};

fn newest(dir: &Path) -> PathBuf {
    files(dir).pop().unwrap()
}

fn raw(path: &Path) -> fs::File {
    OpenOptions::new().write(true).open(path).unwrap()
}

/// A WAL with one entry in an older file and ten in the newest, after a kill or a clean stop. Also returns a copy from
/// before the last five entries.
fn written(is_closed: bool) -> (TempDir, TempDir) {
    let dir = scratch();
    write(&manual_steps(dir.path()).group(1), 100);
    let wal = manual_steps(dir.path());
    (0..5).for_each(|_| write(&wal.group(1), 1000));
    let earlier = copy_of(dir.path());
    (0..5).for_each(|_| write(&wal.group(1), 1000));
    if is_closed {
        wal.close().unwrap();
    }
    (copy_of(dir.path()), earlier)
}

#[test]
fn the_loss_of_the_newest_writes_is_reported_until_it_is_cleared() {
    let damages: [fn(&Path, &Path); 6] = [
        |file, _| fs::remove_file(file).unwrap(),
        |file, _| raw(file).set_len(9000).unwrap(),
        |file, _| raw(file).set_len(0).unwrap(),
        |file, _| raw(file).write_all_at(&vec![0; 50_000], 9000).unwrap(),
        |file, _| raw(file).write_all_at(&vec![0; 50_000], 4096).unwrap(),
        |file, earlier| fs::copy(newest(earlier), file).map(drop).unwrap(),
    ];
    for (number, damage) in damages.iter().enumerate() {
        for is_closed in [false, true] {
            let (dir, earlier) = written(is_closed);
            let file = newest(dir.path());
            damage(&file, earlier.path());
            let (wal, recovered) = open(dir.path());
            assert!(recovered.has_lost_writes, "{number}, {is_closed}: {recovered:?}");
            assert!(recovered.corruptions.iter().any(|report| report.file == file), "{recovered:?}");
            assert_eq!(recovered.torn_tail, None, "it must not pass for an unfinished write");
            assert!((1..11).contains(&contents(&wal.group(1)).len()), "what is left stays readable");
            drop(wal);
            let (wal, recovered) = open(dir.path());
            assert!(recovered.has_lost_writes, "{number}: the files no longer show it");
            wal.clear_lost_writes().unwrap();
            drop(wal);
            assert!(!open(dir.path()).1.has_lost_writes, "{number}");
        }
    }
}

#[test]
fn the_list_of_files_shows_a_missing_newest_file_without_the_tail_record() {
    let (dir, _) = written(true);
    fs::remove_file(newest(dir.path())).unwrap();
    fs::remove_file(dir.path().join(tail::FILE)).unwrap();
    assert!(open(dir.path()).1.has_lost_writes);
}

#[test]
fn a_checkpoint_shows_that_the_manifest_is_missing_with_the_newest_file() {
    let (dir, _) = written(true);
    for path in [newest(dir.path()), dir.path().join(tail::FILE), dir.path().join(manifest::FILE)] {
        fs::remove_file(path).unwrap();
    }
    assert!(open(dir.path()).1.has_lost_writes);
}

#[test]
fn damage_to_the_manifest_itself_loses_nothing() {
    let damages: [fn(&Path, &Path); 4] = [
        |file, _| fs::remove_file(file).unwrap(),
        |file, _| raw(file).set_len(10).unwrap(),
        |file, _| flip(file, 30, 0),
        |file, earlier| fs::copy(earlier.join(file.file_name().unwrap()), file).map(drop).unwrap(),
    ];
    for name in [manifest::FILE, tail::FILE] {
        for (number, damage) in damages.iter().enumerate() {
            let (dir, earlier) = written(true);
            damage(&dir.path().join(name), earlier.path());
            let (wal, recovered) = open(dir.path());
            assert!(!recovered.has_lost_writes && contents(&wal.group(1)).len() == 11, "{name}, {number}");
            assert!(number != 2 || recovered.corruptions[0].file.ends_with(name), "{recovered:?}");
            drop(wal);
            open_sound(dir.path());
        }
    }
}

#[test]
fn a_manifest_that_an_older_release_did_not_maintain_reports_nothing() {
    let (dir, wal) = compacted();
    drop(wal);
    let outdated = copy_of(dir.path());
    let wal = manual_steps(dir.path());
    compact(&wal, b"tiny");
    churn(&wal.group(2), 3);
    wal.reclaim().unwrap();
    let content = everything(&wal);
    drop(wal);
    for name in [manifest::FILE, tail::FILE] {
        fs::copy(outdated.path().join(name), dir.path().join(name)).unwrap();
    }
    let (wal, recovered) = open(dir.path());
    assert_eq!((recovered.corruptions, recovered.has_lost_writes), (vec![], false));
    assert_eq!(everything(&wal), content);
}

#[test]
fn a_copy_lacks_the_later_positions_of_its_original_however_far_it_continues() {
    let dir = scratch();
    let wal = manual_steps(dir.path());
    write(&wal.group(1), 100);
    let (before, copy) = (wal.position(), copy_of(dir.path()));
    write(&wal.group(1), 100);
    let mut later = vec![wal.position()];
    churn(&wal.group(2), 2);
    later.push(wal.position());
    drop(wal);
    for dir in [copy.path(), dir.path()] {
        let is_copy = dir == copy.path();
        for _ in 0..3 {
            let wal = manual_steps(dir);
            assert!(!wal.lacks(before) && !wal.lacks(wal.position()));
            assert!(later.iter().all(|position| wal.lacks(*position) == is_copy));
            churn(&wal.group(2), 3);
            wal.reclaim().unwrap();
        }
    }
}

fn compact(wal: &Wal, body: &'static [u8]) {
    wal.rewrite(1, 0..u64::MAX, &mut |_, _| Some(Bytes::from_static(body))).unwrap().unwrap();
}

/// Group 1 has smaller bodies in a segment. The old ones are in a file that group 2 needs.
fn compacted() -> (TempDir, Wal) {
    let dir = scratch();
    let wal = manual_steps(dir.path());
    (0..3).for_each(|_| write(&wal.group(1), 100));
    (0..12).for_each(|_| write(&wal.group(2), 6000));
    compact(&wal, b"small");
    (dir, wal)
}

#[test]
fn no_damage_to_a_segment_brings_back_the_bodies_that_it_replaced() {
    let (dir, wal) = compacted();
    let expected = contents(&wal.group(1));
    drop(wal);
    let len = fs::metadata(&segments(dir.path())[0]).unwrap().len();
    let check = |has_summaries: bool, has_manifest: bool, damage: &dyn Fn(&Path)| {
        let dir = copy_of(dir.path());
        damage(&segments(dir.path())[0]);
        if !has_manifest {
            fs::remove_file(dir.path().join(manifest::FILE)).unwrap();
        }
        if !has_summaries {
            fs::remove_file(dir.path().join(manifest::summaries::FILE)).unwrap();
        }
        let (wal, _) = open(dir.path());
        assert!(!wal.group(2).is_quarantined());
        for (index, expected) in (0..).zip(&expected) {
            assert!(wal.group(1).read(index..index + 1, 0).ok().is_none_or(|found| found[0] == *expected));
        }
        wal.group(1).is_quarantined()
    };
    for (has_summaries, has_manifest) in [(true, true), (false, true), (true, false)] {
        for offset in (4096..len).step_by(40) {
            check(has_summaries, has_manifest, &|file| flip(file, offset, 0));
            check(has_summaries, has_manifest, &|file| raw(file).set_len(offset).unwrap());
        }
        let is_lost =
            check(has_summaries, has_manifest, &|file| raw(file).write_all_at(&[0; 4096], 0).unwrap());
        assert_eq!(
            is_lost,
            !(has_summaries && has_manifest),
            "together they have all that the header page had"
        );
    }
    assert!(
        !check(false, true, &|file| flip(file, len - 20, 0)),
        "the manifest has all that the trailer had"
    );
    assert!(check(true, true, &|file| fs::remove_file(file).unwrap()));
}

/// Does the WAL's work until the condition holds.
fn work_until(wal: &Wal, condition: impl Fn() -> bool) {
    let deadline = Instant::now() + Duration::from_mins(1);
    while !condition() {
        assert!(Instant::now() < deadline);
        wal.step();
        std::thread::sleep(Duration::from_millis(10));
    }
}

#[test]
fn a_segment_that_disappears_is_found_without_a_read_and_stops_no_reclaiming() {
    let (dir, wal) = compacted();
    fs::remove_file(&segments(dir.path())[0]).unwrap();
    work_until(&wal, || wal.damaged() == [1]);
    assert!(matches!(wal.group(1).read(0..1, 0), Err(WalError::Corrupt { group: 1, index: 0, .. })));
    for _ in 0..12 {
        write(&wal.group(1), 100);
        churn(&wal.group(2), 2);
        wal.reclaim().unwrap();
    }
    assert!(files(dir.path()).len() <= 3, "{:?}", files(dir.path()));
}

#[test]
fn wal_files_that_are_deleted_while_they_are_open_are_written_again() {
    let (dir, wal) = compacted();
    for file in files(dir.path()) {
        fs::remove_file(file).unwrap();
    }
    write(&wal.group(1), 100);
    work_until(&wal, || wal.space().files.iter().all(|file| file.path.exists()));
    let content = everything(&wal);
    drop(wal);
    let (wal, recovered) = open(dir.path());
    assert_eq!((recovered.corruptions, recovered.has_lost_writes), (vec![], false));
    assert_eq!(everything(&wal), content);
}

#[test]
fn a_file_that_is_shortened_while_it_is_open_is_found_without_a_read() {
    for position in [0, 1] {
        let (dir, wal) = compacted();
        raw(&files(dir.path())[position]).set_len(9000).unwrap();
        work_until(&wal, || wal.damaged() == [2]);
    }
}

#[test]
fn a_power_cut_after_a_kill_loses_no_listed_segment() {
    let open_on = |disk: &MemoryDisk, watch_reclaim| {
        let options =
            Options { disk: Arc::new(disk.clone()), threads: Threads::Writer, watch_reclaim, ..tiny() };
        Wal::open(Path::new("/wal"), options).unwrap()
    };
    let (disk, killed) = (MemoryDisk::default(), Arc::new(OnceLock::new()));
    let (running, snapshot) = (disk.clone(), killed.clone());
    let kill = move |step| {
        if step == Step::Named {
            snapshot.get_or_init(|| running.kill());
        }
    };
    let (wal, _) = open_on(&disk, Some(Arc::new(kill)));
    write(&wal.group(1), 100);
    seal(&wal);
    wal.rewrite(1, 0..u64::MAX, &mut |_, _| None).unwrap();

    let restarted = killed.get().unwrap();
    let _running = open_on(restarted, None);
    let (wal, recovered) = open_on(&restarted.crash(|| false), None);
    assert_eq!(recovered.corruptions, []);
    assert_eq!(contents(&wal.group(1)).len(), 1);
}
