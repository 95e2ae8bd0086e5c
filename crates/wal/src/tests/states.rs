//! Checkpoints that refer to application states in earlier files.

use std::collections::{HashMap, HashSet};
use std::fs;
use std::path::Path;
use std::sync::Arc;

use bytes::Bytes;
use parking_lot::Mutex;

use super::relocation::{churn, write};
use super::support::*;
use crate::disk::MemoryDisk;
use crate::file::{SHORT_HEADERS_VERSION, file_name};
use crate::head::oldest_referenced;
use crate::states::StateRef;
use crate::{CheckpointSource, DiskSpaceLevel, GroupId, Options, Threads, Wal};

const GROUPS: u64 = 4;
const ESSENTIAL: GroupId = 50;
/// A group without a state.
const BULK: GroupId = 99;
/// The files in which each of the states has its turn.
const CYCLE_FILES: u64 = 10;

#[derive(Default)]
struct Source(Mutex<HashMap<GroupId, Bytes>>);

impl Source {
    fn set_all(&self, version: u8) -> HashMap<GroupId, Bytes> {
        self.0.lock().extend((0..GROUPS).map(|group| (group, [group as u8, version].repeat(2000).into())));
        self.0.lock().clone()
    }
}

impl CheckpointSource for Source {
    fn app_state(&self, group: GroupId) -> Option<Bytes> {
        self.0.lock().get(&group).cloned()
    }

    fn is_essential(&self, group: GroupId) -> bool {
        group == ESSENTIAL
    }
}

/// Gives the WAL groups without entries, whose states lie in several older files.
fn age(wal: &Wal) -> Arc<Source> {
    let source = Arc::new(Source::default());
    wal.set_checkpoint_source(source.clone());
    wal.use_state_references();
    for (group, state) in source.set_all(0) {
        durably(|done| wal.group(group).save_app_state(state, done));
    }
    write_files(wal, CYCLE_FILES + 2);
    source
}

fn write_files(wal: &Wal, count: u64) {
    let end = wal.tail_file() + count;
    while wal.tail_file() < end {
        churn(&wal.group(BULK), 1);
    }
    durably(|done| wal.group(BULK).remove(done));
}

fn oldest_state(wal: &Wal) -> (StateRef, GroupId) {
    (0..GROUPS).map(|id| (wal.group(id).group.lock().durable.app_ref.unwrap(), id)).min().unwrap()
}

fn states_after_kill(dir: &Path) -> HashMap<GroupId, Bytes> {
    app_states(&open_sound(copy_of(dir).path()))
}

#[test]
fn states_take_a_small_share_of_the_bytes_and_each_has_its_turn() {
    let dir = scratch();
    let wal = manual_steps(dir.path());
    let states = age(&wal).set_all(1);
    let before = wal.stats().bytes;
    (0..100).for_each(|_| write(&wal.group(BULK), 16_000));
    let written = wal.stats().bytes - before;
    assert!(written <= 100 * 17_600, "{written}");
    assert_eq!(states_after_kill(dir.path()), states);
}

#[test]
fn dead_files_stay_for_one_cycle_so_that_the_oldest_live_file_has_its_states() {
    let dir = scratch();
    let wal = manual_steps(dir.path());
    let source = age(&wal);
    write_files(&wal, CYCLE_FILES);
    wal.reclaim().unwrap();
    assert!((3..=CYCLE_FILES + 2).contains(&wal.stats().files), "{:?}", wal.stats());
    let old = source.set_all(0);
    assert_eq!(states_after_kill(dir.path()), old);

    write(&wal.group(0), 100);
    source.set_all(1);
    write_files(&wal, 2 * CYCLE_FILES);
    wal.reclaim().unwrap();
    assert!(wal.group(0).is_sorted(0));
    let segment = wal.group(0).file_of(0).unwrap();
    assert_eq!(wal.checkpointed_states(segment, &[0].into()).unwrap()[&0], old[&0]);
}

#[test]
fn only_files_that_older_releases_refuse_have_references() {
    let dir = scratch();
    let wal = manual_steps(dir.path());
    let is_refused = |path| u32::from(fs::read(path).unwrap()[8]) > SHORT_HEADERS_VERSION;
    durably(|done| wal.group(0).save_app_state(vec![0; 4000].into(), done));
    write_files(&wal, 3);
    assert!(!files(dir.path()).into_iter().any(is_refused));
    wal.use_state_references();
    for _ in 0..3 {
        seal(&wal);
        let refers = wal.group(0).group.lock().durable.app_ref.unwrap().file < wal.tail_file();
        assert_eq!(refers, is_refused(files(dir.path()).pop().unwrap()));
    }
    drop(wal);
    let wal = manual_steps(dir.path());
    assert!(is_refused(files(dir.path()).pop().unwrap()));
    assert_eq!(oldest_referenced(&wal.inner.shared.file(wal.tail_file()).unwrap()), None);
}

#[test]
fn a_checkpoint_contains_the_states_of_essential_and_busy_groups() {
    let dir = scratch();
    let wal = manual_steps(dir.path());
    let source = age(&wal);
    durably(|done| wal.group(ESSENTIAL).save_app_state(vec![0; 4000].into(), done));
    durably(|done| wal.group(7).save_app_state(vec![0; 100].into(), done));
    seal(&wal);
    write(&wal.group(7), 10_000);
    let states = HashMap::from([(ESSENTIAL, Bytes::from(vec![1; 4000])), (7, vec![1; 100].into())]);
    source.0.lock().extend(states.clone());
    seal(&wal);
    assert_eq!(wal.checkpointed_states(wal.tail_file(), &[ESSENTIAL, 7].into()).unwrap(), states);
}

#[test]
fn a_close_stores_the_states_of_groups_with_later_entries() {
    let dir = scratch();
    let wal = manual_steps(dir.path());
    let source = age(&wal);
    (0..GROUPS).for_each(|group| fill(&wal.group(group), 1, 1));
    let states = source.set_all(1);
    seal(&wal);
    let outdated = (0..GROUPS).filter(|id| wal.group(*id).group.lock().durable.bytes_after_app > 0);
    let outdated: Vec<_> = outdated.collect();
    drop(wal);
    let found = open(dir.path()).1.app_states;
    assert!(outdated.len() > 1 && outdated.iter().all(|group| found[group] == states[group]));
}

#[test]
fn an_erasure_evicts_the_states_of_an_idle_node() {
    let dir = scratch();
    let wal = manual_steps(dir.path());
    let states = age(&wal).set_all(1);
    erase(&wal);
    assert_eq!((wal.stats().files, states_after_kill(dir.path())), (1, states));
}

#[test]
fn an_erasure_deletes_no_file_before_its_states_are_durable_elsewhere() {
    let dir = scratch();
    let wal = manual_steps(dir.path());
    let source = age(&wal);
    // The writer waits for this lock.
    let states = source.0.lock();
    let erasure = wal.erasure(wal.tail_file() - 1);
    wal.erase(erasure);
    wal.reclaim().unwrap();
    assert!(!wal.erase(erasure));
    assert_eq!(states_after_kill(dir.path()), *states);
}

#[test]
fn a_low_disk_evicts_the_states() {
    let (disk, dir) = (MemoryDisk::default(), Path::new("/wal"));
    let options = |disk| Options { disk: Arc::new(disk), threads: Threads::Writer, ..tiny() };
    let (wal, _) = Wal::open(dir, options(disk.clone())).unwrap();
    let states = age(&wal).set_all(0);
    disk.set_free_space(Some(1 << 20));
    while wal.room() == DiskSpaceLevel::Ample || wal.stats().files > 2 {
        wal.reclaim().unwrap();
    }
    assert_eq!(Wal::read(dir, options(disk.crash(|| false))).unwrap().1.app_states, states);
}

#[test]
fn a_damaged_or_missing_state_quarantines_its_group_until_the_file_is_back() {
    let dir = scratch();
    let wal = manual_steps(dir.path());
    let states = age(&wal).set_all(0);
    wal.reclaim().unwrap();
    let (at, group) = oldest_state(&wal);
    let content = fs::read(dir.path().join(file_name(at.file))).unwrap();
    let offset = at.offset as usize;
    let flipped = |at: usize| [&content[..at], &[content[at] ^ 1], &content[at + 1..]].concat();
    for damaged in [
        None,
        Some(flipped(offset + 24)),
        Some(flipped(offset + 999)),
        Some(content[..offset + 999].to_vec()),
    ] {
        let copy = copy_of(dir.path());
        let path = copy.path().join(file_name(at.file));
        damaged.map_or_else(|| fs::remove_file(&path), |bytes| fs::write(&path, bytes)).unwrap();
        for _ in 0..2 {
            let (wal, recovered) = open(copy.path());
            let named: HashSet<_> = recovered.corruptions.iter().flat_map(|it| it.groups.clone()).collect();
            assert_eq!((named, recovered.has_lost_writes), ([group].into(), false));
            assert!(wal.group(group).is_quarantined() && !recovered.app_states.contains_key(&group));
            write_files(&wal, 2);
            wal.reclaim().unwrap();
        }
        fs::write(&path, &content).unwrap();
        let (wal, recovered) = open(copy.path());
        assert!(!wal.group(group).is_quarantined() && recovered.app_states == states);
    }
}

#[test]
fn the_states_in_a_file_that_is_shortened_at_run_time_are_stored_again() {
    let dir = scratch();
    let wal = manual_steps(dir.path());
    let states = age(&wal).set_all(0);
    let file = oldest_state(&wal).0.file;
    fs::write(dir.path().join(file_name(file)), []).unwrap();
    wal.inner.shared.faulty_files.lock().insert(file);
    wal.reclaim().unwrap();
    drop(wal);
    assert_eq!(open(dir.path()).1.app_states, states);
}

#[test]
fn a_small_purge_waits_for_a_cycle_and_a_large_one_does_not() {
    let dir = scratch();
    let wal = manual_steps(dir.path());
    age(&wal);
    let log = wal.group(0);
    let purge = || {
        write(&log, 100);
        assert!(log.is_worth_purging(wal.tail_file()));
        durably(|done| log.purge(log.state().last.unwrap(), log.state().end, done));
        write(&log, 100);
        seal(&wal);
        assert!(!log.is_worth_purging(wal.tail_file()));
    };
    purge();
    write_files(&wal, CYCLE_FILES + 2);
    purge();
    durably(|done| log.save_app_state(vec![0; 100].into(), done));
    write(&log, 20_000);
    assert!(log.is_worth_purging(wal.tail_file() + 1));
}

#[test]
fn a_second_lookup_in_a_large_checkpoint_reads_only_the_frame_of_its_group() {
    let dir = scratch();
    let wal = manual_steps(dir.path());
    (0..40).for_each(|group| durably(|done| wal.group(group).save_app_state("state".into(), done)));
    seal(&wal);
    let state_of = |group| wal.checkpointed_states(wal.tail_file(), &[group].into());
    state_of(1).unwrap();
    let (at, damaged) = oldest_state(&wal);
    let file = wal.inner.shared.file(at.file).unwrap();
    file.write_all(&mut [std::io::IoSlice::new(b"damage")], at.offset + 70).unwrap();
    assert!(state_of(damaged).is_err() && state_of(9).unwrap()[&9] == "state");
}
