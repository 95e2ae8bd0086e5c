//! Starts on a disk that has little or no free space.

use std::collections::HashMap;
use std::path::Path;
use std::sync::Arc;

use bytes::Bytes;

use super::relocation::{churn, write};
use super::support::*;
use crate::disk::{Disk, MemoryDisk, VolumeFault};
use crate::disk_pressure::is_out_of_space;
use crate::{GroupId, Options, Recovered, Threads, Wal, WalError};

const WAL: &str = "/wal";
const SEGMENTS: &str = "/segments";
const LIVE: GroupId = 98;
const DEAD: GroupId = 99;
/// Four of these states are larger than a WAL file.
const STATE_BYTES: usize = 30_000;

fn start(disk: &MemoryDisk) -> Result<(Wal, Recovered), WalError> {
    let (disk, segment_dir) = (Arc::new(disk.clone()), Some(SEGMENTS.into()));
    Wal::open(Path::new(WAL), Options { disk, segment_dir, threads: Threads::Writer, ..tiny() })
}

fn new_disk() -> MemoryDisk {
    let disk = MemoryDisk::default();
    for dir in [WAL, SEGMENTS] {
        disk.set_volume(Path::new(dir), None);
    }
    disk
}

fn save_states(wal: &Wal) -> HashMap<GroupId, Bytes> {
    let states: HashMap<_, Bytes> =
        (0..4).map(|group| (group, vec![group as u8; STATE_BYTES].into())).collect();
    for (group, state) in &states {
        durably(|done| wal.group(*group).save_app_state(state.clone(), done));
    }
    states
}

#[test]
fn restarts_on_a_low_disk_do_not_copy_the_states() {
    let disk = new_disk();
    let (wal, _) = start(&disk).unwrap();
    wal.use_state_references();
    write(&wal.group(LIVE), 100);
    let states = save_states(&wal);
    seal(&wal);
    seal(&wal);
    drop(wal);
    disk.set_free_space(Some(1 << 20));
    for _ in 0..20 {
        let before = disk.free_space().unwrap();
        let (wal, recovered) = start(&disk).unwrap();
        assert_eq!((recovered.corruptions, recovered.app_states), (vec![], states.clone()));
        write(&wal.group(LIVE), 100);
        write(&wal.group(LIVE), 100);
        drop(wal);
        let used = before.saturating_sub(disk.free_space().unwrap());
        assert!(used < STATE_BYTES as u64, "a restart took {used} bytes");
    }
}

#[test]
fn a_start_without_space_for_its_checkpoint_deletes_dead_files_first() {
    let disk = new_disk();
    let (wal, _) = start(&disk).unwrap();
    churn(&wal.group(DEAD), 8);
    write(&wal.group(LIVE), 100);
    let (states, entries) = (save_states(&wal), contents(&wal.group(LIVE)));
    durably(|done| wal.group(DEAD).remove(done));
    drop(wal);
    disk.set_free_space(Some(0));
    for _ in 0..2 {
        let (wal, recovered) = start(&disk).unwrap();
        assert_eq!((recovered.corruptions, recovered.has_lost_writes), (vec![], false));
        assert_eq!((recovered.app_states, contents(&wal.group(LIVE))), (states.clone(), entries.clone()));
    }
}

#[test]
fn a_start_that_cannot_free_space_fails_and_a_later_one_has_lost_nothing() {
    let disk = new_disk();
    let (wal, _) = start(&disk).unwrap();
    (0..50).for_each(|_| write(&wal.group(LIVE), 6000));
    let (states, entries) = (save_states(&wal), contents(&wal.group(LIVE)));
    drop(wal);
    disk.set_free_space(Some(0));
    disk.set_volume(Path::new(SEGMENTS), Some(VolumeFault::Full));
    // The space of the prepared file lets the failed starts replace the manifest.
    for name in disk.list(Path::new(WAL)).unwrap().iter().filter(|name| name.contains(".new")) {
        disk.remove_file(&Path::new(WAL).join(name)).unwrap();
    }
    for _ in 0..3 {
        assert!(matches!(start(&disk), Err(WalError::Io { source, .. }) if is_out_of_space(&source)));
    }
    disk.set_free_space(None);
    let (wal, recovered) = start(&disk).unwrap();
    assert_eq!((recovered.corruptions, recovered.has_lost_writes), (vec![], false));
    assert_eq!((recovered.app_states, contents(&wal.group(LIVE))), (states, entries));
}
