//! The positions of entries in sealed files are only in the footers: memory does not grow with the log, and lookups
//! give the same answers.

use std::fs;

use super::corruption::flip;
use super::relocation::{churn, purge_all_but, write};
use super::support::*;
use crate::segment::is_segment;
use crate::{Wal, WalError};

/// How many entries have a slot in memory.
fn slots_in_memory(wal: &Wal) -> usize {
    let shared = &wal.inner.shared;
    let of_group = |group: &std::sync::Arc<crate::group::Group>| {
        let log = group.lock();
        log.durable.index.extents().filter_map(|extent| Some(extent.kept()?.len())).sum::<usize>()
    };
    shared.slots.len() + shared.live_groups().iter().map(of_group).sum::<usize>()
}

#[test]
fn memory_has_no_more_slots_however_long_the_logs_are() {
    // As many as there are in one file, and in the cache.
    let limit = (tiny().file_size / 72 + tiny().index_bytes / 16) as usize;
    let dir = scratch();
    let wal = manual_steps(dir.path());
    let check = |wal: &Wal| {
        let slots = slots_in_memory(wal);
        assert!(slots <= limit, "{slots} slots are in memory");
    };
    for _ in 0..50 {
        for group in [1, 2] {
            fill(&wal.group(group), 1, 400);
            check(&wal);
        }
    }
    let all = everything(&wal);
    assert_eq!(all.values().map(|(_, entries)| entries.len()).sum::<usize>(), 40_000);
    check(&wal);
    drop(wal);

    let wal = manual_steps(dir.path());
    check(&wal);
    assert_eq!(everything(&wal), all);
    check(&wal);
    // Most of it moves to a segment.
    for group in [1, 2] {
        let log = wal.group(group);
        log.save_committed(log.state().last.unwrap()).unwrap();
    }
    purge_all_but(&wal.group(2), 0);
    wal.reclaim().unwrap();
    assert!(is_segment(wal.group(1).file_of(0).unwrap()));
    check(&wal);
    assert_eq!(contents(&wal.group(1)), all[&1].1);
    check(&wal);
}

#[test]
fn if_a_footer_in_use_is_corrupt_the_entries_are_found_by_a_scan() {
    let dir = scratch();
    let wal = manual_steps(dir.path());
    for _ in 0..3 {
        fill(&wal.group(2), 1, 300);
        fill(&wal.group(1), 1, 300);
    }
    let expected = everything(&wal);
    let first = files(dir.path())[0].clone();
    // Of the last slots in the footer, those of group 2.
    flip(&first, fs::metadata(&first).unwrap().len() - 64 - 20, 3);
    assert_eq!(everything(&wal), expected);
    assert!(wal.damaged().is_empty());
    assert_eq!(wal.group(2).locate(250).unwrap(), Some(250));
}

#[test]
fn an_entry_that_neither_footer_nor_scan_can_find_is_corrupt_and_the_others_are_not() {
    let dir = scratch();
    let wal = manual_steps(dir.path());
    let log = wal.group(1);
    (0..30).for_each(|_| write(&log, 3000));
    let first = files(dir.path())[0].clone();
    let sealed = (0..30).take_while(|index| log.file_of(*index) == log.file_of(0)).count() as u64;
    let place = {
        let shared = &wal.inner.shared;
        let durable = shared.groups.read()[&1].lock().durable.clone();
        place_of(1, &durable.index, sealed - 1, |number| shared.file(number)).offset
    };
    flip(&first, place + 5, 1);
    flip(&first, fs::metadata(&first).unwrap().len() - 64 - 10, 3);
    let found = log.read(0..30, usize::MAX).unwrap();
    assert_eq!(found.len() as u64, sealed - 1);
    assert_eq!(wal.damaged(), [1]);
    assert!(matches!(log.read(sealed - 1..30, 1), Err(WalError::Corrupt { group: 1, .. })));
    assert_eq!(log.read(sealed..30, usize::MAX).unwrap().len() as u64, 30 - sealed);
}

#[test]
fn a_log_can_be_cut_anywhere_in_a_sealed_file() {
    for from in [1, 2, 3, 7, 100, 899, 901] {
        let dir = scratch();
        let wal = manual_steps(dir.path());
        let log = wal.group(1);
        for _ in 0..4 {
            fill(&log, 1, 500);
        }
        let mut expected = contents(&log);
        expected.truncate(from as usize);
        durably(|done| log.truncate_after(Some(from - 1), done));
        assert_eq!((log.state().last, log.state().end), (Some(id(1, from - 1)), from));
        assert_eq!(contents(&log), expected);
        fill(&log, 2, 3);
        assert_eq!(log.bytes(0..u64::MAX), 8 * (from + 3));
        assert_eq!(log.locate(from - 1).unwrap(), Some(from - 1));
        assert_eq!(log.locate(from).unwrap(), Some(from));
        let all = everything(&wal);
        assert_eq!(everything(&open_sound(copy_of(dir.path()).path())), all);
        churn(&wal.group(2), 3);
        log.save_committed(id(2, from + 2)).unwrap();
        wal.reclaim().unwrap();
        assert_eq!(contents(&log), all[&1].1);
        let live = wal.space().live_bytes - wal.group(2).bytes(0..u64::MAX) - 2 * 64;
        assert_eq!(live, 72 * (from + 3));
    }
}
