//! Entries get smaller bodies in place. They keep their place in the log, and no old body comes back, whenever the process dies.

use std::cell::Cell;
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::sync::{Arc, Mutex};

use bytes::Bytes;

use super::relocation::{churn, write};
use super::support::*;
use crate::reclaim::Step;
use crate::relocate::Selection;
use crate::relocate::source::{Checked, Source};
use crate::segment::is_segment;
use crate::slots::SlotReader;
use crate::{Entry, EntryHeader, GroupLog, Options, Threads, Wal, WalError};

/// What is left of the entries with an odd index.
const SMALL: &[u8] = b"small";

fn shrink(entry: &EntryHeader, body: &Bytes) -> Option<Bytes> {
    assert_eq!(entry.body_len as usize, body.len());
    if entry.id.index % 2 == 1 { Some(Bytes::from_static(SMALL)) } else { None }
}

/// Rewrites all entries below `end` that are in sealed files, and returns how far that went.
fn shrink_all(wal: &Wal, log: &GroupLog, end: u64) -> u64 {
    let mut next = 0;
    while let Some(reached) = wal.rewrite(log.id(), next..end, &mut shrink).unwrap() {
        assert!(reached > next);
        next = reached;
    }
    next
}

fn shrunk(mut entries: Vec<Entry>, below: u64) -> Vec<Entry> {
    for entry in entries.iter_mut().filter(|entry| entry.id.index % 2 == 1 && entry.id.index < below) {
        entry.body = Bytes::from_static(SMALL).into();
    }
    entries
}

/// A log over several files, each of which another group needs as well.
fn mixed(wal: &Wal) -> GroupLog {
    let (log, other) = (wal.group(1), wal.group(2));
    for _ in 0..60 {
        write(&log, 3_000);
        write(&other, 3_000);
    }
    log
}

#[test]
fn entries_shrink_where_they_are_and_stay_small_after_a_restart() {
    let dir = scratch();
    let wal = manual_steps(dir.path());
    let log = mixed(&wal);
    let (before, other) = (contents(&log), contents(&wal.group(2)));
    let below = shrink_all(&wal, &log, 60);
    assert!((40..60).contains(&below), "the newest file is not touched: {below}");
    let after = shrunk(before, below);
    assert_eq!(contents(&log), after);
    assert_eq!(log.locate(13).unwrap(), Some(13), "offsets are where they were");
    assert!(is_segment(log.file_of(1).unwrap()) && !is_segment(wal.group(2).file_of(1).unwrap()));
    drop((log, wal));
    let wal = manual_steps(dir.path());
    assert_eq!(contents(&wal.group(1)), after, "the files still have the old bodies, too");
    assert_eq!(contents(&wal.group(2)), other);
    // Again, with all of it in sealed files now, and once more for what is in segments.
    for _ in 0..2 {
        assert_eq!(shrink_all(&wal, &wal.group(1), 60), 60);
        assert_eq!(contents(&wal.group(1)), shrunk(after.clone(), 60));
        wal.reclaim().unwrap();
    }
    let space = wal.space();
    let of_log = space.files.iter().filter(|file| file.group == Some(1)).map(|file| file.live_bytes);
    assert!(of_log.sum::<u64>() < 30 * 3_100 + 30 * 100, "{space:?}");
}

#[test]
fn what_is_beyond_the_range_stays_as_it_is_or_is_seen() {
    let dir = scratch();
    let wal = manual_steps(dir.path());
    let log = mixed(&wal);
    let seen = Cell::new(0);
    let mut see = |entry: &EntryHeader, _: &Bytes| {
        seen.set(entry.id.index);
        None
    };
    let reached = wal.rewrite(1, 0..5, &mut see).unwrap().unwrap();
    assert_eq!(reached, seen.get() + 1);
    assert!(wal.rewrite(1, 59..60, &mut see).unwrap().is_none(), "it is in the newest file");
    assert!(wal.rewrite(77, 0..60, &mut see).unwrap().is_none(), "there is no such group");
    wal.end_file(wal.tail_file());
    write(&wal.group(2), 10);
    while wal.rewrite(1, 59..60, &mut see).unwrap().is_none() {
        std::thread::yield_now();
    }
    assert_eq!((contents(&log).len(), seen.get()), (60, 59));
}

#[test]
fn purged_and_new_entries_are_as_if_nothing_had_happened() {
    let dir = scratch();
    let wal = manual_steps(dir.path());
    let log = mixed(&wal);
    let below = shrink_all(&wal, &log, 60);
    durably(|done| log.purge(id(1, 20), 21, done));
    wal.reclaim().unwrap();
    write(&log, 50);
    let after = contents(&log);
    assert_eq!((after[0].id.index, after.len()), (21, 40));
    assert!(after.iter().all(|one| one.id.index >= below || one.id.index % 2 == 0 || one.body.len() == 5));
    drop((log, wal));
    assert_eq!(contents(&open_sound(dir.path()).group(1)), after);
}

#[test]
fn a_file_that_was_begun_a_moment_ago_does_not_count_as_sealed() {
    let dir = scratch();
    let wal = manual_steps(dir.path());
    let (log, tail) = (wal.group(1), wal.tail_file());
    while wal.tail_file() == tail {
        write(&wal.group(2), 3_000);
    }
    write(&log, 10);
    assert!(Selection::within(&log.group, 0..u64::MAX, tail, u64::MAX).is_none());
}

#[test]
fn a_long_body_that_goes_bad_after_its_check_gets_no_new_checksum() {
    let dir = scratch();
    let wal = manual_steps(dir.path());
    let log = wal.group(1);
    write(&log, 3 << 19);
    let extent = log.group.lock().durable.index.at(0).unwrap().into_owned();
    let file = log.shared.file(extent.file).unwrap();
    let Ok(entry) = SlotReader::new(1, &file, &extent, None).get(0) else { panic!("it has a slot") };
    let mut source = Source::new(&file);
    let Checked::Sound { body_crc } = source.check(1, &entry).unwrap() else { panic!("it is sound") };
    assert_eq!(source.whole(1, &entry, body_crc).unwrap().len(), 3 << 19);
    let rotting = std::fs::File::options().write(true).open(&file.path).unwrap();
    rotting.write_all_at(b"rot", entry.offset + 1_000).unwrap();
    assert!(matches!(source.whole(1, &entry, body_crc), Err(WalError::Corrupt { .. })));
}

/// Opens the directory as a crash would leave it, and returns the log.
fn after_a_crash(dir: &Path) -> Vec<Entry> {
    contents(&open_sound(copy_of(dir).path()).group(1))
}

/// What is in the log after a crash at each step of the reclaimer.
type Crashes = Arc<Mutex<Vec<(Step, Vec<Entry>)>>>;

#[test]
fn whenever_the_process_dies_every_entry_has_one_of_its_bodies_and_shrinks_permanently() {
    let dir = scratch();
    let found = Crashes::default();
    let (watched, path) = (found.clone(), dir.path().to_path_buf());
    let watch = move |step| watched.lock().unwrap().push((step, after_a_crash(&path)));
    let options = Options { threads: Threads::Writer, watch_reclaim: Some(Arc::new(watch)), ..tiny() };
    let (wal, _) = Wal::open(dir.path(), options).unwrap();
    let log = mixed(&wal);
    let before = contents(&log);
    let below = shrink_all(&wal, &log, 60);
    churn(&wal.group(2), 6);
    wal.reclaim().unwrap();
    let after = shrunk(before.clone(), below);
    let mut small = 0;
    let found = found.lock().unwrap();
    assert!(found.iter().any(|(step, _)| *step == Step::FileDeleted));
    for (step, entries) in found.iter() {
        assert!(entries.iter().zip(&before).zip(&after).all(|((now, old), new)| now == old || now == new));
        let now_small = entries.iter().filter(|entry| entry.body.len() == SMALL.len()).count();
        assert!(now_small >= small, "{step:?}: {now_small} are small, and {small} were");
        small = now_small;
    }
    assert_eq!(small, after.iter().filter(|entry| entry.body.len() == SMALL.len()).count());
}
