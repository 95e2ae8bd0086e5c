//! Entries that outlive the others in their file move to segments. Nothing is lost on the way, whenever the process
//! dies, and the disk has little more than the live entries.

use std::collections::HashMap;
use std::fs;
use std::path::Path;
use std::sync::{Arc, Mutex, mpsc};

use bytes::Bytes;

use super::corruption::flip;
use super::support::*;
use crate::file::file_name;
use crate::read::{Reading, fetch};
use crate::reclaim::Step;
use crate::segment::is_segment;
use crate::{CheckpointSource, DiskSpeed, FileKind, GroupId, GroupLog, Options, Threads, Wal, WalError};

/// Appends one entry of `size` bytes and commits it.
pub fn write(log: &GroupLog, size: usize) {
    let index = log.state().next_index();
    append(log, vec![entry(1, index, 1, &vec![index as u8; size])]);
    log.save_committed(id(1, index)).unwrap();
}

/// Forgets all but the last `kept` entries.
pub fn purge_all_but(log: &GroupLog, kept: u64) {
    let state = log.state();
    if let Some(last) = state.next_index().checked_sub(kept + 1).filter(|last| *last >= state.first_index()) {
        durably(|done| log.purge(id(1, last), state.end - kept, done));
    }
}

/// Writes about `files` files full of entries of `log`, and purges most of that.
pub fn churn(log: &GroupLog, files: usize) {
    for _ in 0..files * 11 {
        write(log, 6000);
    }
    purge_all_but(log, 2);
}

#[test]
fn a_quiet_group_does_not_hold_back_the_files_of_busy_ones() {
    let dir = scratch();
    let wal = manual_steps(dir.path());
    let quiet = wal.group(1);
    (0..3).for_each(|_| write(&quiet, 300));
    let before = contents(&quiet);
    for round in 0..40 {
        churn(&wal.group(2 + round % 5), 3);
        wal.reclaim().unwrap();
        let stats = wal.stats();
        assert!(stats.files <= 4 && stats.segments <= 12, "{stats:?}");
    }
    assert_eq!(contents(&quiet), before);
    assert!(is_segment(quiet.file_of(0).unwrap()));
    assert!(wal.stats().relocated_bytes < wal.stats().bytes / 4, "{:?}", wal.stats());
    let all = everything(&wal);
    drop((quiet, wal));
    // By hand again: the file that was the last one can be emptied now, while the files are counted.
    let wal = manual_steps(dir.path());
    for _ in 0..2 {
        assert_eq!(everything(&wal), all);
        assert_eq!(wal.stats().segments, files_in(&dir.path().join("segments")).len() as u64);
        wal.reclaim().unwrap();
    }
}

#[test]
fn a_filling_disk_frees_a_minority_of_dead_bytes_before_it_is_low() {
    let disk = crate::disk::MemoryDisk::default();
    let options = Options {
        disk: Arc::new(disk.clone()),
        file_size: 1 << 20,
        threads: Threads::Writer,
        ..Options::default()
    };
    let (wal, _) = Wal::open(Path::new("/wal"), options).unwrap();
    (0..120).for_each(|n| write(&wal.group(1 + n % 3), 50_000));
    purge_all_but(&wal.group(1), 0);
    let size = |percent, free| {
        disk.set_free_space(free);
        wal.reclaim_eagerly_above(percent);
        wal.reclaim().unwrap();
        wal.space().disk_bytes
    };
    let before = size(100, Some(1 << 30));
    assert_eq!(size(80, None), before);
    assert!(size(80, Some(1 << 30)) < before - (1 << 20));
}

/// The names of the files in `dir`.
pub fn files_in(dir: &Path) -> Vec<String> {
    let Ok(files) = fs::read_dir(dir) else { return vec![] };
    let mut names: Vec<_> = files.map(|file| file.unwrap().file_name().into_string().unwrap()).collect();
    names.sort();
    names
}

#[test]
fn a_group_that_writes_a_little_to_every_file_has_few_segments() {
    let dir = scratch();
    let wal = manual_steps(dir.path());
    let (slow, busy) = (wal.group(1), wal.group(2));
    for _ in 0..60 {
        write(&slow, 700);
        churn(&busy, 1);
        wal.reclaim().unwrap();
    }
    let of_slow = wal.space().files.iter().filter(|file| file.group == Some(1)).count();
    // An eighth of a file is the limit up to which they are merged.
    assert!((1..=16).contains(&of_slow), "{of_slow}");
    assert_eq!(contents(&slow).len(), 60);
    assert!(wal.stats().relocated_bytes < wal.stats().bytes / 4, "{:?}", wal.stats());
}

#[test]
fn a_backlog_of_files_costs_one_segment_for_each_slow_group_and_survives_a_crash_at_every_step() {
    let dir = scratch();
    let crashes = Arc::new(Mutex::new(Vec::new()));
    let watch = {
        let (crashes, path) = (crashes.clone(), dir.path().to_owned());
        move |step| crashes.lock().unwrap().push((step, copy_of(&path)))
    };
    let options = Options { threads: Threads::Writer, watch_reclaim: Some(Arc::new(watch)), ..tiny() };
    let wal = Wal::open(dir.path(), options).unwrap().0;
    for round in 0..12 {
        write(&wal.group(1 + round % 3), 100);
        churn(&wal.group(9), 1);
    }
    churn(&wal.group(9), 1);
    purge_all_but(&wal.group(9), 0);
    let expected = everything(&wal);
    wal.reclaim().unwrap();
    assert_eq!(wal.stats().files, 1);
    let crashes = std::mem::take(&mut *crashes.lock().unwrap());
    let count = |wanted| crashes.iter().filter(|(step, _)| *step == wanted).count();
    assert_eq!((count(Step::Copied), count(Step::Installed)), (3, 1));
    for (step, dir) in crashes {
        for _ in 0..2 {
            let wal = manual_steps(dir.path());
            assert_eq!(everything(&wal), expected, "after {step:?}");
            wal.reclaim().unwrap();
        }
    }
}

#[test]
fn several_threads_move_a_backlog_of_many_groups() {
    let dir = scratch();
    let wal = manual_steps(dir.path());
    for _ in 0..3 {
        (1..=40).for_each(|slow| write(&wal.group(slow), 100));
    }
    churn(&wal.group(99), 12);
    let expected = everything(&wal);
    drop(wal);
    for _ in 0..2 {
        let wal = open_sound(dir.path());
        wal.reclaim().unwrap();
        assert!((1..=40).all(|slow| is_segment(wal.group(slow).file_of(0).unwrap())));
        assert_eq!(everything(&wal), expected);
    }
}

#[test]
fn what_is_not_committed_moves_once_it_holds_back_other_files() {
    let dir = scratch();
    let wal = manual_steps(dir.path());
    let (uncommitted, busy) = (wal.group(1), wal.group(2));
    fill(&uncommitted, 1, 2);
    uncommitted.save_committed(id(1, 0)).unwrap();
    let before = contents(&uncommitted);
    churn(&busy, 1);
    wal.reclaim().unwrap();
    assert_eq!(wal.stats().segments, 0, "{:?}", wal.stats());
    assert_eq!(wal.space().files[0].pinned_by[0].0, 1);
    churn(&busy, 4);
    wal.reclaim().unwrap();
    assert!(wal.stats().files <= 2 && wal.stats().segments >= 1, "{:?}", wal.stats());
    assert_eq!(contents(&uncommitted), before);

    // Another leader had something else in its place.
    durably(|done| uncommitted.truncate_after(Some(0), done));
    append(&uncommitted, vec![entry(2, 1, 1, b"another")]);
    let after = contents(&uncommitted);
    drop((uncommitted, busy, wal));
    assert_eq!(contents(&open_sound(dir.path()).group(1)), after);
}

#[test]
fn a_quarantined_group_holds_nothing_back_and_loses_nothing() {
    for corrupt in [0, 1] {
        let dir = scratch();
        let wal = resting(dir.path());
        (0..3).for_each(|_| write(&wal.group(1), 100));
        (0..3).for_each(|_| write(&wal.group(2), 100));
        let sound = contents(&wal.group(2));
        let corrupt = place(&wal, 1, corrupt);
        wait_for_mark(dir.path());
        drop(wal);
        // The footer is corrupt as well, or the next start would not read the entries.
        let first = dir.path().join(file_name(1));
        flip(&first, corrupt + 70, 3);
        flip(&first, fs::metadata(&first).unwrap().len() - 70, 0);

        let wal = Wal::open(dir.path(), Options { threads: Threads::Writer, ..tiny() }).unwrap().0;
        assert!(wal.group(1).is_quarantined() && !wal.group(2).is_quarantined());
        churn(&wal.group(3), 4);
        wal.reclaim().unwrap();
        assert!(wal.stats().files <= 2, "{:?}", wal.space());
        assert_eq!(contents(&wal.group(2)), sound);
        assert_eq!(files_in(&dir.path().join("aside")), [file_name(1)]);
        drop(wal);

        let wal = Wal::open(dir.path(), Options { threads: Threads::Writer, ..tiny() }).unwrap().0;
        assert!(wal.group(1).is_quarantined(), "it stays so, wherever its entries are");
        assert_eq!(contents(&wal.group(2)), sound);
        durably(|done| wal.group(1).remove(done));
        wal.reclaim().unwrap();
        assert!(!dir.path().join("aside").exists());
    }
}

/// The state of a group is the index of its last entry.
#[derive(Default)]
struct LastIndexes(Mutex<HashMap<GroupId, u64>>);

impl CheckpointSource for LastIndexes {
    fn app_state(&self, group: GroupId) -> Option<Bytes> {
        self.0.lock().unwrap().get(&group).map(|last| last.to_le_bytes().to_vec().into())
    }
}

#[test]
fn a_log_with_long_retention_beside_busy_ones_is_purged_segment_by_segment() {
    const RETAINED: u64 = 40;
    let dir = scratch();
    let wal = manual_steps(dir.path());
    let applied = Arc::new(LastIndexes::default());
    wal.set_checkpoint_source(applied.clone());
    let (slow, busy) = (wal.group(1), wal.group(2));
    for round in 0..200 {
        (0..2).for_each(|_| write(&slow, 700));
        applied.0.lock().unwrap().insert(1, slow.state().next_index() - 1);
        churn(&busy, 1);
        wal.reclaim().unwrap();
        // As retention does: up to the state at the head of the file in which what is retained begins.
        let Some(first) = slow.state().next_index().checked_sub(RETAINED) else { continue };
        let states = wal.checkpointed_states(slow.file_of(first).unwrap(), &[1].into()).unwrap();
        if let Some(state) = states.get(&1) {
            let upto = u64::from_le_bytes(state[..].try_into().unwrap());
            assert!(upto < first, "{upto} {first}");
            durably(|done| slow.purge(id(1, upto), upto + 1, done));
        }
        let kept = slow.state().next_index() - slow.state().first_index();
        assert!(kept <= RETAINED + 20, "{kept} entries are kept in round {round}");
        assert!(wal.stats().segments <= 16, "{:?}", wal.stats());
    }
    let before = contents(&slow);
    drop((slow, busy, wal));
    assert_eq!(contents(&open_sound(dir.path()).group(1)), before);
}

#[test]
fn segments_go_when_their_entries_are_purged_voided_or_removed() {
    let dir = scratch();
    let wal = manual_steps(dir.path());
    let [purged, voided, removed] = [1, 2, 3].map(|group| wal.group(group));
    for log in [&purged, &voided, &removed] {
        (0..3).for_each(|_| write(log, 100));
    }
    churn(&wal.group(9), 2);
    wal.reclaim().unwrap();
    assert_eq!(wal.stats().segments, 3, "{:?}", wal.space());
    durably(|done| purged.purge(id(1, 1), 2, done));
    wal.reclaim().unwrap();
    assert_eq!(wal.stats().segments, 3, "one entry is alive");
    durably(|done| purged.purge(id(1, 2), 3, done));
    durably(|done| voided.truncate_after(None, done));
    durably(|done| removed.remove(done));
    wal.reclaim().unwrap();
    assert_eq!(wal.stats().segments, 0);
    assert_eq!(files_in(&dir.path().join("segments")), [""; 0]);
}

#[test]
fn a_moved_entry_that_is_replaced_all_the_same_is_replaced_after_a_restart_too() {
    let dir = scratch();
    let wal = manual_steps(dir.path());
    let (log, busy) = (wal.group(1), wal.group(2));
    (0..6).for_each(|_| write(&log, 200));
    churn(&busy, 2);
    wal.reclaim().unwrap();
    assert!(is_segment(log.file_of(5).unwrap()));
    durably(|done| log.truncate_after(Some(1), done));
    append(&log, vec![entry(2, 2, 1, b"two"), entry(2, 3, 1, b"three")]);
    log.save_committed(id(2, 3)).unwrap();
    let expected = contents(&log);
    assert_eq!(contents(&open_sound(copy_of(dir.path()).path()).group(1)), expected);
    // Now the replacements move as well, beside what is left of the segment, or with it.
    churn(&busy, 2);
    wal.reclaim().unwrap();
    assert!(is_segment(log.file_of(3).unwrap()));
    assert_eq!(contents(&log), expected);
    assert_eq!(contents(&open_sound(copy_of(dir.path()).path()).group(1)), expected);
}

#[test]
fn a_long_entry_is_moved_without_being_held_in_memory() {
    let dir = scratch();
    let wal = manual_steps(dir.path());
    let (log, busy) = (wal.group(1), wal.group(2));
    for size in [100, 3 << 20, (1 << 20) - 64, 5, 0] {
        write(&log, size);
    }
    let before = contents(&log);
    churn(&busy, 110);
    wal.reclaim().unwrap();
    assert!(is_segment(log.file_of(1).unwrap()), "{:#?}", wal.space());
    assert_eq!(contents(&log), before);
}

#[test]
fn readers_are_not_disturbed() {
    let dir = scratch();
    let wal = open_sound(dir.path());
    let (log, busy) = (wal.group(1), wal.group(2));
    (0..40).for_each(|_| write(&log, 500));
    let expected = contents(&log);
    let stop = std::sync::atomic::AtomicBool::new(false);
    std::thread::scope(|scope| {
        for _ in 0..2 {
            scope.spawn(|| {
                while !stop.load(std::sync::atomic::Ordering::Relaxed) {
                    assert_eq!(log.read(0..40, usize::MAX).unwrap()[..], expected[..]);
                }
            });
        }
        for _ in 0..10 {
            churn(&busy, 2);
            (0..20).for_each(|_| write(&log, 500));
            wal.reclaim().unwrap();
        }
        stop.store(true, std::sync::atomic::Ordering::Relaxed);
    });
    assert!(is_segment(log.file_of(60).unwrap()));
}

#[test]
fn a_read_that_was_planned_before_the_entries_moved_is_served_or_planned_again() {
    let dir = scratch();
    let wal = manual_steps(dir.path());
    let (log, busy) = (wal.group(1), wal.group(2));
    let plan_and_move = || {
        loop {
            write(&log, 100);
            churn(&busy, 2);
            let plan = log.plan(0..1, 1000).unwrap();
            let file = log.file_of(0);
            wal.reclaim().unwrap();
            if log.file_of(0) != file {
                return plan;
            }
        }
    };
    let expected = entry(1, 0, 1, &[0; 100]);
    assert_eq!(
        fetch(1, plan_and_move(), Reading::Cached(&log.shared.read_ahead, None)).unwrap(),
        std::slice::from_ref(&expected),
        "the WAL file was open"
    );
    let failed = fetch(1, plan_and_move(), Reading::Cached(&log.shared.read_ahead, None)).unwrap_err();
    assert!(log.is_outdated(&failed), "the segment was not");
    assert_eq!(log.read(0..1, 1000).unwrap(), [expected]);
    fs::remove_file(&segments(dir.path())[0]).unwrap();
    assert!(matches!(log.read(0..1, 1000), Err(WalError::Corrupt { .. })), "this one is simply not there");
}

#[test]
fn the_space_report_adds_up_and_names_the_groups_that_pin_files() {
    let dir = scratch();
    let wal = manual_steps(dir.path());
    for group in 1..=7 {
        (0..group).for_each(|_| write(&wal.group(group), 100));
    }
    let space = wal.space();
    assert_eq!(space.files.len(), 1);
    assert_eq!(space.files[0].pinned_by, [7, 6, 5, 4, 3].map(|group| (group, 168 * group)));
    assert_eq!(space.files[0].live_bytes, 28 * 168);
    churn(&wal.group(8), 3);
    wal.reclaim().unwrap();
    let space = wal.space();
    let of_kind = |kind| space.files.iter().filter(move |file| file.kind == kind);
    assert_eq!(of_kind(FileKind::Segment).count(), 7, "{space:#?}");
    assert_eq!(space.disk_bytes, space.files.iter().map(|file| file.bytes_on_disk).sum::<u64>());
    assert_eq!(space.live_bytes, space.files.iter().map(|file| file.live_bytes).sum::<u64>());
    let stats = wal.stats();
    assert_eq!((stats.segments, stats.files), (7, of_kind(FileKind::Wal).count() as u64));
    assert_eq!(stats.disk_bytes + stats.segment_bytes, space.disk_bytes);
    let of_3 = of_kind(FileKind::Segment).find(|file| file.group == Some(3)).unwrap();
    assert_eq!((of_3.live_bytes, of_3.pinned_by.as_slice()), (3 * 168, &[(3, 3 * 168)][..]));
    assert_eq!(of_3.bytes_on_disk, fs::metadata(&of_3.path).unwrap().len());
}

#[test]
fn when_segments_cannot_be_written_all_else_goes_on() {
    let dir = scratch();
    let wal = manual_steps(dir.path());
    fs::write(dir.path().join("segments"), b"in the way").unwrap();
    write(&wal.group(1), 100);
    churn(&wal.group(2), 3);
    let files = wal.stats().files;
    wal.reclaim().unwrap();
    assert_eq!(wal.stats().files, files);
    assert_eq!(contents(&wal.group(1)).len(), 1);
    fs::remove_file(dir.path().join("segments")).unwrap();
    wal.reclaim().unwrap();
    assert!(wal.stats().files < files && wal.stats().segments > 0);
}

#[test]
fn a_slow_relocation_does_not_hold_up_the_end() {
    let dir = scratch();
    let (sender, receiver) = mpsc::channel();
    let watch = move |step| sender.send(step).unwrap();
    let watch_reclaim: Option<Arc<dyn Fn(Step) + Send + Sync>> = Some(Arc::new(watch));
    let (wal, _) = Wal::open(dir.path(), Options { watch_reclaim, ..tiny() }).unwrap();
    for group in 1..=15 {
        (0..8).for_each(|_| write(&wal.group(group), 100));
    }
    seal(&wal);
    // Each segment takes the longest pause.
    wal.set_disk_speed(DiskSpeed { bytes: u64::MAX, requests: 1, is_explicit: true });
    request_sorting(&wal);
    assert_eq!(receiver.recv().unwrap(), Step::Copied);
    let before = everything(&wal);
    drop(wal);
    assert_eq!(files_in(&dir.path().join("segments")), [""; 0]);
    assert_eq!(everything(&open_sound(dir.path())), before);
}

#[test]
fn an_entry_that_is_corrupt_moves_as_such_and_holds_nothing_back() {
    for at in [10, 70] {
        let dir = scratch();
        let wal = manual_steps(dir.path());
        let log = wal.group(1);
        (0..3).for_each(|_| write(&log, 100));
        // The next flush would repair the last page.
        write(&wal.group(2), 6000);
        flip(&dir.path().join(file_name(1)), place(&wal, 1, 1) + at, 3);
        churn(&wal.group(2), 3);
        wal.reclaim().unwrap();
        assert!(wal.stats().files <= 2 && wal.stats().segments >= 1, "{:?}", wal.stats());
        assert_eq!(wal.damaged(), [1]);
        drop((log, wal));

        let log = open_sound(dir.path()).group(1);
        assert!(is_segment(log.file_of(1).unwrap()));
        let read = |index| log.read(index..index + 1, 1);
        assert!(matches!(read(1), Err(WalError::Corrupt { group: 1, index: 1, .. })));
        assert_eq!([0, 2].map(|index| read(index).unwrap()[0].body.len()), [100, 100]);
    }
}

#[test]
fn a_file_that_the_disk_could_not_read_whole_is_kept() {
    let dir = scratch();
    let wal = manual_steps(dir.path());
    (0..3).for_each(|_| write(&wal.group(1), 100));
    write(&wal.group(2), 6000);
    let at = place(&wal, 1, 1);
    flip(&dir.path().join(file_name(1)), at + 70, 3);
    wal.inner.shared.file(1).unwrap().cannot_be_read_before(at + 4096);
    churn(&wal.group(2), 3);
    wal.reclaim().unwrap();
    assert!(wal.stats().files <= 2, "{:?}", wal.stats());
    assert_eq!(files_in(&dir.path().join("unreadable")), [file_name(1)]);
}

/// Where the entry lies in its file.
fn place(wal: &Wal, group: GroupId, index: u64) -> u64 {
    let shared = &wal.inner.shared;
    let log = shared.groups.read()[&group].clone();
    let durable = log.lock().durable.clone();
    place_of(group, &durable.index, index, |number| shared.file(number)).offset
}
