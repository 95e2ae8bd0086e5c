//! Which entries stay in memory.

use std::path::Path;
use std::sync::{Arc, Mutex};
use std::time::Instant;

use bytes::Bytes;

use super::manual_steps::Stopped;
use super::support::*;
use crate::cache::{ENTRY_OVERHEAD, MAX_LAG};
use crate::disk::MemoryDisk;
use crate::{Entry, GroupId, Options, Threads, Wal};

/// A WAL whose window holds 4 entries of [`write`], and whose lag cache holds 16, or 8 for leaders.
fn open() -> Wal {
    let (disk, clock) = (Arc::new(MemoryDisk::default()), Arc::new(Stopped(Mutex::new(Instant::now()))));
    Wal::open(Path::new("/wal"), Options { disk, clock, threads: Threads::None, ..tiny() }).unwrap().0
}

/// Appends `count` entries to each of the groups. Returns the buffer of which their bodies are a part.
fn write(wal: &Wal, groups: &[GroupId], count: usize) -> Bytes {
    let buffer = Bytes::from(vec![7; 10_000]);
    for log in groups.repeat(count).into_iter().map(|group| wal.group(group)) {
        let body = buffer.slice(..2048 - ENTRY_OVERHEAD as usize).into();
        log.append(vec![Entry { body, ..entry(1, log.state().next_index(), 1, b"") }], Box::new(drop))
            .unwrap();
        while wal.step() {}
    }
    buffer
}

fn consume(wal: &Wal, group: GroupId, lag: u64) -> Bytes {
    let log = wal.group(group);
    log.consume(log.state().next_index() - lag..u64::MAX, 1).unwrap()[0].body.to_bytes()
}

/// The number of entries that groups 1 and 2 have in memory.
fn cached(wal: &Wal) -> [usize; 2] {
    [1, 2]
        .map(|id| wal.group(id))
        .map(|log| (0..log.state().next_index()).filter(|at| log.is_hot(*at)).count())
}

#[test]
fn a_consumer_at_the_end_gets_the_producers_bytes_and_needs_no_lag_cache() {
    let wal = open();
    let buffer = write(&wal, &[1, 2], 10);
    assert_eq!(consume(&wal, 1, 2).as_ptr(), buffer.as_ptr());
    write(&wal, &[1, 2], 10);
    assert_eq!(cached(&wal), [2, 2]);
}

#[test]
fn a_lagging_consumer_gets_the_lag_cache_and_a_replay_takes_none_of_it() {
    let wal = open();
    write(&wal, &[1, 2], 50);
    consume(&wal, 1, 5);
    consume(&wal, 2, 50);
    write(&wal, &[1, 2], 30);
    assert_eq!(contents(&wal.group(2)).len(), 80);
    assert_eq!(cached(&wal), [18, 2]);
    assert_eq!(consume(&wal, 1, 18).as_ptr(), consume(&wal, 1, 18).as_ptr());
}

#[test]
fn the_lag_cache_holds_no_buffer_of_a_producer_and_empties_when_the_consumer_has_gone() {
    let wal = open();
    write(&wal, &[1], 5);
    let body = consume(&wal, 1, 5);
    let buffer = write(&wal, &[1], 5);
    write(&wal, &[2], 4);
    assert_eq!((cached(&wal), consume(&wal, 1, 1)), ([9, 4], body));
    assert!(buffer.is_unique());
    wal.inner.shared.options.clock.sleep(MAX_LAG);
    wal.probe();
    while wal.step() {}
    assert_eq!(cached(&wal), [0, 4]);
    write(&wal, &[1], 10);
    assert_eq!(cached(&wal), [4, 0]);
}

#[test]
fn a_leader_keeps_entries_for_new_consumers_until_lagging_ones_need_the_space() {
    let wal = open();
    wal.group(1).note_leadership();
    write(&wal, &[1, 2], 20);
    assert_eq!(cached(&wal), [10, 2]);
    consume(&wal, 2, 5);
    write(&wal, &[1, 2], 20);
    assert_eq!(cached(&wal), [2, 18]);
}

#[test]
fn a_pinned_log_stays_in_memory_at_any_age_up_to_its_limit() {
    let clock = std::sync::Arc::new(super::manual_steps::Stopped(std::time::Instant::now().into()));
    let dir = scratch();
    let wal = crate::Wal::open(dir.path(), crate::Options { clock: clock.clone(), ..tiny() }).unwrap().0;
    let [pinned, other, busy] = [1, 2, 3].map(|group| wal.group(group));
    pinned.pin();
    let write = |rounds| {
        for _ in 0..rounds {
            fill(&pinned, 1, 1);
            fill(&other, 1, 1);
            super::relocation::write(&busy, 6000);
            crate::Clock::sleep(&*clock, std::time::Duration::from_hours(1));
        }
    };
    write(20);
    assert!(pinned.is_hot(0) && !other.is_hot(10));
    write(40);
    assert!(!pinned.is_hot(0) && pinned.is_hot(40));
}

#[test]
fn the_lag_cache_copies_a_large_entry_only_if_its_buffer_is_much_larger() {
    const SIZE: usize = 140_000;
    let options = Options { lag_cache_bytes: 1 << 20, leader_cache_bytes: 1 << 20, ..tiny() };
    let options = Options { disk: Arc::new(MemoryDisk::default()), threads: Threads::None, ..options };
    let wal = Wal::open(Path::new("/wal"), Options { file_size: 1 << 20, ..options }).unwrap().0;
    let log = wal.group(1);
    log.note_leadership();
    for (index, (capacity, is_copied)) in (0..).zip([(SIZE + 100, false), (2 * SIZE, true)]) {
        let body = chronik_util::buffers::share(vec![7; capacity]).slice(50..50 + SIZE);
        log.append(vec![Entry { body: body.clone().into(), ..entry(1, index, 1, b"") }], Box::new(drop))
            .unwrap();
        while wal.step() {}
        let cached = consume(&wal, 1, 1);
        assert!(log.is_hot(index) && cached == body);
        assert_eq!(cached.as_ptr() != body.as_ptr(), is_copied);
    }
}
