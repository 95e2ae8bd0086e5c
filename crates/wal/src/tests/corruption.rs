//! A flipped bit is reported, unless it hit unused bytes. Corrupt bytes are never served.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::OpenOptions;
use std::os::unix::fs::FileExt;
use std::path::Path;

use proptest::prelude::*;
use tempfile::TempDir;

use super::model::{Model, Op, change};
use super::relocation::churn;
use super::support::*;
use crate::file::{PAGE, file_name, parse_name};
use crate::forge::{Forged, forge};
use crate::frame::{FrameType, frame_len};
use crate::segment;
use crate::{Entry, GroupId, GroupLog, Vote, Wal, WalError};

/// With `moved`, the first entries of group 2 are in a segment.
fn build(dir: &Path, ops: &[Op], moved: bool) -> BTreeMap<GroupId, Content> {
    let wal = resting(dir);
    let mut model = Model::default();
    if moved {
        let op = Op::Append { group: 2, entries: 3, count: 1, size: 300, new_term: false };
        let entries = model.entries(&op);
        for entry in &entries {
            model.append(2, entry);
        }
        append(&wal.group(2), entries);
        wal.group(2).save_committed(id(0, 2)).unwrap();
        churn(&wal.group(9), 2);
        wal.reclaim().unwrap();
        assert!(segment::is_segment(wal.group(2).file_of(0).unwrap()));
    }
    for op in ops {
        match *op {
            Op::Append { group, .. } => {
                let entries = model.entries(op);
                for entry in &entries {
                    model.append(group, entry);
                }
                append(&wal.group(group), entries);
            }
            Op::Truncate { group, keep } => {
                let last_kept = model.last_kept(group, keep);
                model.truncate(group, last_kept);
                durably(|done| wal.group(group).truncate_after(last_kept, done));
            }
            _ => {}
        }
    }
    while !has_space_for_mark(dir) {
        let vote = Vote { term: 1, leader: 1, committed: false };
        durably(|done| wal.group(0).save_vote(vote, done));
    }
    let content = everything(&wal);
    wait_for_mark(dir);
    content
}

pub fn flip(path: &Path, offset: u64, bit: u8) {
    let raw = OpenOptions::new().read(true).write(true).open(path).unwrap();
    let mut byte = [0];
    raw.read_exact_at(&mut byte, offset).unwrap();
    raw.write_all_at(&[byte[0] ^ 1 << bit], offset).unwrap();
}

/// Every entry, or the error that its read gives.
fn read_each(log: &GroupLog) -> Vec<Result<Entry, WalError>> {
    let state = log.state();
    let indexes = state.first_index()..state.next_index();
    indexes.map(|index| log.read(index..index + 1, 0).map(|mut found| found.remove(0))).collect()
}

fn check(ops: &[Op], moved: bool, clean: bool, place: u64, bit: u8) {
    let dir = scratch();
    let expected = build(dir.path(), ops, moved);
    let copy = copy_of(dir.path());
    if clean {
        drop(open_sound(copy.path()));
    }
    let all = [segments(copy.path()), files(copy.path())].concat();
    let path = &all[place as usize % all.len()];
    let offset = (place / 7) % std::fs::metadata(path).unwrap().len();
    flip(path, offset, bit);

    let (wal, recovered) = open(copy.path());
    let mut noticed = recovered.torn_tail.is_some() || !recovered.corruptions.is_empty();
    for (group, (state, entries)) in &expected {
        let log = wal.group(*group);
        if log.is_quarantined() {
            assert!(recovered.corruptions.iter().any(|corruption| corruption.groups.contains(group)));
            assert!(matches!(log.read(0..1, 1), Err(WalError::Quarantined { .. })));
            continue;
        }
        assert_eq!(log.state(), *state);
        let found = read_each(&log);
        assert_eq!(found.len(), entries.len());
        for (found, expected) in found.into_iter().zip(entries) {
            match found {
                Ok(found) => assert_eq!(found, *expected),
                Err(error) => {
                    assert!(matches!(error, WalError::Corrupt { .. }), "{error}");
                    noticed = true;
                }
            }
        }
    }
    let needed = noticed || !holds_live_bytes(&dir, path, offset, clean);
    assert!(needed, "a flip at {offset} of {} went unnoticed", path.display());
}

/// Whether the byte belongs to an entry that is live.
fn holds_live_bytes(dir: &TempDir, path: &Path, offset: u64, clean: bool) -> bool {
    let copy = copy_of(dir.path());
    if clean {
        drop(open_sound(copy.path()));
    }
    let image = crate::recover::recover(&local(), copy.path(), &copy.path().join("segments")).unwrap();
    let name = path.file_name().and_then(|name| name.to_str()).unwrap();
    let number = segment::Name::parse(name).map(|name| name.number).or(parse_name(name)).unwrap();
    image.groups.iter().any(|(id, group)| {
        (group.state.first_index()..group.state.next_index()).any(|index| {
            let located = place_of(*id, &group.index, index, |number| image.file(number).cloned());
            let end = located.offset + crate::frame::frame_len(located.header.body_len as usize);
            located.file == number && (located.offset..end).contains(&offset)
        })
    })
}

proptest! {
    #![proptest_config(cases(64))]

    #[test]
    fn a_flipped_bit_is_noticed_or_irrelevant_and_never_served(
        ops in prop::collection::vec(change(), 1..25), moved: bool, clean: bool, place: u64, bit in 0..8u8,
    ) {
        check(&ops, moved, clean, place, bit);
    }
}

/// One group with three entries, acknowledged one by one, the process then killed.
fn three_entries() -> TempDir {
    let dir = scratch();
    let wal = resting(dir.path());
    fill(&wal.group(8), 1, 1);
    for _ in 0..3 {
        fill(&wal.group(1), 1, 1);
    }
    wait_for_mark(dir.path());
    copy_of(dir.path())
}

fn frame_of(dir: &Path, group: GroupId, index: u64) -> (std::path::PathBuf, u64) {
    let image = crate::recover::recover(&local(), dir, &dir.join("segments")).unwrap();
    let located = place_of(group, &image.groups[&group].index, index, |number| image.file(number).cloned());
    (dir.join(file_name(located.file)), located.offset)
}

#[test]
fn corruption_before_acknowledged_frames_names_file_offset_and_group_and_spares_the_others() {
    for at in [3, 30, 70] {
        let dir = three_entries();
        let (path, offset) = frame_of(dir.path(), 1, 1);
        flip(&path, offset + at, 2);
        let (wal, recovered) = open(dir.path());
        let [corruption] = recovered.corruptions.as_slice() else { panic!("{recovered:?}") };
        assert_eq!((&corruption.file, corruption.offset), (&path, offset));
        assert_eq!(corruption.groups, [1]);
        assert!(wal.group(1).is_quarantined());
        assert_eq!(contents(&wal.group(8)).len(), 1);
        fill(&wal.group(8), 1, 1);
    }
}

#[test]
fn corruption_in_the_last_acknowledged_frame_is_no_torn_tail() {
    let dir = three_entries();
    let (path, offset) = frame_of(dir.path(), 1, 2);
    flip(&path, offset + 66, 0);
    let (_wal, recovered) = open(dir.path());
    assert_eq!(recovered.corruptions[0].groups, [1]);
    assert_eq!(recovered.torn_tail, None);
}

/// Destroys the header of an entry of group 1. Returns the groups that are reported to have lost something.
fn affected_by_a_lost_header(dir: &Path) -> Vec<GroupId> {
    let (path, offset) = frame_of(dir, 1, 1);
    for at in [5, 25, 41] {
        flip(&path, offset + at, 1);
    }
    let (wal, recovered) = open(dir);
    let corruption = &recovered.corruptions[0];
    assert_eq!((&corruption.file, corruption.offset), (&path, offset));
    for group in wal.groups() {
        assert_eq!(wal.group(group).is_quarantined(), corruption.groups.contains(&group));
    }
    corruption.groups.clone()
}

#[test]
fn the_next_mark_identifies_the_group_of_a_lost_frame() {
    assert_eq!(affected_by_a_lost_header(three_entries().path()), [1]);
}

#[test]
fn if_the_group_of_a_lost_frame_is_unknown_every_group_is_quarantined() {
    let dir = scratch();
    // There is no mark yet: this WAL is never considered quiet, and too little is written for a mark on the way.
    let wal = open_sound(dir.path());
    for group in [8, 1, 1, 1] {
        fill(&wal.group(group), 1, 1);
    }
    let killed = copy_of(dir.path());
    assert_eq!(affected_by_a_lost_header(killed.path()), [1, 8]);
    assert!(open(killed.path()).1.has_lost_writes, "the frame may have been the first of another group");
    // Closing the WAL writes a mark.
    drop(wal);
    assert_eq!(affected_by_a_lost_header(dir.path()), [1]);
}

#[test]
fn corruption_beyond_the_end_of_a_frame_may_have_hit_others() {
    let dir = scratch();
    let wal = open_sound(dir.path());
    for group in [8, 1, 8, 1, 1] {
        fill(&wal.group(group), 1, 1);
    }
    let dir = copy_of(dir.path());
    // The body of the first entry, and the header of the next one, which is another group's.
    let (path, offset) = frame_of(dir.path(), 1, 0);
    OpenOptions::new().write(true).open(path).unwrap().write_all_at(&[7; 40], offset + 66).unwrap();
    let (wal, recovered) = open(dir.path());
    assert_eq!(recovered.corruptions[0].groups, [1]);
    assert!(wal.group(8).is_quarantined(), "{recovered:?}");
}

#[test]
fn a_lost_tombstone_counts_as_lost_writes_because_it_hides_the_log_after_it() {
    for flipped in [&[5][..], &[5, 25, 41]] {
        let dir = scratch();
        let wal = open_sound(dir.path());
        fill(&wal.group(1), 1, 1);
        let (seq, tombstone) = end_of(dir.path());
        durably(|done| wal.group(1).remove(done));
        fill(&wal.group(1), 2, 1);
        drop(wal);
        for at in flipped {
            flip(&dir.path().join(file_name(seq)), tombstone + at, 1);
        }
        assert!(open(dir.path()).1.has_lost_writes);
    }
}

#[test]
fn quarantine_lasts_until_the_group_is_removed() {
    let dir = three_entries();
    let (path, offset) = frame_of(dir.path(), 1, 1);
    flip(&path, offset + 64, 1);
    for _ in 0..2 {
        let (wal, recovered) = open(dir.path());
        assert_eq!(recovered.corruptions.len(), 1);
        let rejected = wal.group(1).append(vec![entry(1, 3, 1, b"")], Box::new(|_| {}));
        assert!(matches!(rejected, Err(WalError::Quarantined { group: 1 })));
    }
    let (wal, _) = open(dir.path());
    durably(|done| wal.group(1).remove(done));
    fill(&wal.group(1), 7, 2);
    drop(wal);
    assert_eq!(open_sound(dir.path()).group(1).state().last, Some(id(7, 1)));
}

/// Writes three entries of group 1 to a sealed file and corrupts the second. Returns the offset of that one
/// as well.
fn corrupt_in_a_sealed_file() -> (TempDir, Wal, u64) {
    let dir = three_entries();
    drop(open_sound(dir.path()));
    let (path, offset) = frame_of(dir.path(), 1, 1);
    flip(&path, offset + 64, 0);
    let wal = open_sound(dir.path());
    (dir, wal, offset)
}

#[test]
fn corruption_found_by_a_read_is_not_served_and_all_else_is() {
    let (_dir, wal, offset) = corrupt_in_a_sealed_file();
    let log = wal.group(1);
    assert!(wal.damaged().is_empty(), "nobody has read it");
    assert_eq!(log.read(0..3, usize::MAX).unwrap().len(), 1, "what lies before it");
    assert_eq!((wal.damaged(), log.damaged_entry()), (vec![1], Some(1)));
    let error = log.read(1..3, usize::MAX).unwrap_err();
    assert!(matches!(error, WalError::Corrupt { group: 1, index: 1, offset: at, .. } if at == offset));
    assert_eq!(log.read(2..3, 100).unwrap().len(), 1);
    fill(&log, 1, 1);
    assert_eq!(log.state().next_index(), 4, "the group stays in use");
}

#[test]
fn corruption_is_forgotten_with_the_entry() {
    let purge = |log: &GroupLog| durably(|done| log.purge(id(1, 1), 2, done));
    let remove = |log: &GroupLog| durably(|done| log.remove(done));
    for forget in [purge, remove] as [fn(&GroupLog); 2] {
        let (_dir, wal, _) = corrupt_in_a_sealed_file();
        let log = wal.group(1);
        assert!(log.read(1..2, 1).is_err());
        forget(&log);
        assert!(wal.damaged().is_empty());
    }
}

#[test]
fn an_entry_that_other_replicas_disprove_is_corrupt_as_long_as_it_is_in_the_log() {
    let dir = scratch();
    let wal = open_sound(dir.path());
    let log = wal.group(1);
    fill(&log, 1, 3);
    assert!(log.distrust(1) && !log.distrust(1), "it is news once");
    assert_eq!((wal.damaged(), log.damaged_entry()), (vec![1], Some(1)));
    assert!(!log.distrust(7), "there is no such entry");
    durably(|done| log.purge(id(1, 1), 2, done));
    assert!(wal.damaged().is_empty());
}

#[test]
fn an_examination_reads_the_disk_though_the_entry_is_in_memory() {
    let dir = scratch();
    let wal = open_sound(dir.path());
    let log = wal.group(1);
    fill(&log, 1, 3);
    assert_eq!(log.examine(0..u64::MAX, usize::MAX).unwrap(), log.read(0..3, usize::MAX).unwrap());
    assert!(log.examine(3..u64::MAX, usize::MAX).unwrap().is_empty(), "there is no more");
    let (path, offset) = frame_of(dir.path(), 1, 1);
    flip(&path, offset + 64, 0);
    assert!(log.is_hot(0) && log.read(0..3, usize::MAX).unwrap().len() == 3);
    let error = log.examine(0..u64::MAX, usize::MAX).unwrap_err();
    assert!(matches!(error, WalError::Corrupt { group: 1, index: 1, .. }), "{error}");
}

#[test]
fn what_a_file_that_was_cut_has_lost_is_corruption() {
    let (dir, wal, offset) = corrupt_in_a_sealed_file();
    let log = wal.group(1);
    let (path, _) = frame_of(dir.path(), 1, 0);
    OpenOptions::new().write(true).open(path).unwrap().set_len(offset).unwrap();
    assert_eq!(log.read(0..3, usize::MAX).unwrap().len(), 1);
    assert!(matches!(log.read(2..3, 1), Err(WalError::Corrupt { group: 1, index: 2, .. })));
}

#[test]
fn a_missing_file_quarantines_the_groups_whose_entries_were_in_it() {
    let dir = scratch();
    let wal = open_sound(dir.path());
    for index in 0..20 {
        append(&wal.group(1), vec![entry(1, index, 1, &[0; 9000])]);
    }
    fill(&wal.group(2), 1, 1);
    drop(wal);
    std::fs::remove_file(&files(dir.path())[1]).unwrap();
    let (wal, recovered) = open(dir.path());
    assert_eq!(recovered.corruptions[0].groups, [1]);
    assert_eq!(contents(&wal.group(2)).len(), 1);
}

/// Two groups over several files, closed in order.
fn several_files() -> (TempDir, BTreeMap<GroupId, Content>) {
    let dir = scratch();
    let wal = open_sound(dir.path());
    for index in 0..20 {
        append(&wal.group(1), vec![entry(1, index, 1, &[1; 9000])]);
        fill(&wal.group(2), 1, 1);
    }
    durably(|done| wal.group(1).save_vote(Vote { term: 3, leader: 1, committed: true }, done));
    let content = everything(&wal);
    drop(wal);
    (dir, content)
}

#[test]
fn a_corrupt_footer_is_reported_and_replaced_by_a_scan() {
    let (dir, content) = several_files();
    let path = &files(dir.path())[1];
    flip(path, std::fs::metadata(path).unwrap().len() - 70, 0);
    let (wal, recovered) = open(dir.path());
    assert_eq!(recovered.corruptions.len(), 1);
    assert_eq!(recovered.corruptions[0].groups, Vec::<GroupId>::new());
    assert_eq!(everything(&wal), content);
}

#[test]
fn a_file_whose_checkpoint_was_never_finished_is_as_if_it_had_not_been_begun() {
    let (dir, content) = several_files();
    let next = end_of(dir.path()).0 + 1;
    // Begun, with its header page and the first frame of a checkpoint.
    forge(&local(), dir.path(), next, vec![checkpoint_head(&[1, 2])], &[0; 500]).unwrap();
    let next = dir.path().join(file_name(next));
    let (wal, recovered) = open(dir.path());
    assert_eq!((recovered.corruptions, recovered.torn_tail.unwrap().file), (vec![], next));
    assert_eq!(everything(&wal), content);
}

fn checkpoint_head(groups: &[u64]) -> Forged {
    let body = groups.iter().flat_map(|group| group.to_le_bytes()).collect();
    let nothing = Forged { frame: FrameType::CheckpointHead as u8, ..Forged::default() };
    Forged { body, ..nothing }
}

#[test]
fn a_group_lost_from_the_newest_checkpoint_is_quarantined_and_no_other() {
    let (dir, content) = several_files();
    drop(open_sound(dir.path()));
    // Only the newest file has the state of the vote; its second frame is the checkpoint of group 1.
    let newest = files(dir.path()).pop().unwrap();
    let group_1 = PAGE + frame_len(2 * 8);
    flip(&newest, group_1 + 70, 3);
    let (wal, recovered) = open(dir.path());
    let affected: BTreeSet<_> =
        recovered.corruptions.iter().flat_map(|report| report.groups.clone()).collect();
    assert_eq!(affected, BTreeSet::from([1]));
    assert!(wal.group(1).is_quarantined());
    assert_eq!(contents(&wal.group(2)), content[&2].1);
}

#[test]
fn an_unreadable_newest_file_makes_every_group_suspect() {
    let (dir, _) = several_files();
    let newest = files(dir.path()).pop().unwrap();
    flip(&newest, 20, 0);
    flip(&newest, 2048 + 20, 0);
    let (wal, recovered) = open(dir.path());
    assert!(recovered.has_lost_writes);
    assert!(!contents(&wal.group(1)).is_empty(), "the older files may have the only copy");
}

#[test]
fn a_file_with_an_unreadable_header_is_kept_and_reported_once() {
    let count = files(several_files().0.path()).len();
    for position in [0, 1, count - 1] {
        let (dir, _) = several_files();
        let file = files(dir.path()).remove(position);
        flip(&file, 20, 0);
        flip(&file, 2048 + 20, 0);
        let corrupt = std::fs::read(&file).unwrap();
        let quarantined = |wal: &Wal| [1, 2].map(|group| wal.group(group).is_quarantined());
        let is_about_file = |report: &crate::Corruption| report.file == file;

        let (wal, recovered) = open(dir.path());
        assert!(recovered.corruptions.iter().any(is_about_file), "{position}");
        let at_first = quarantined(&wal);
        assert!(at_first.contains(&true) || recovered.has_lost_writes, "{position}");
        drop(wal);
        let kept = dir.path().join("unreadable").join(file.file_name().unwrap());
        assert!(!file.exists() && std::fs::read(kept).unwrap() == corrupt, "{position}");

        let (wal, recovered) = open(dir.path());
        assert!(!recovered.corruptions.iter().any(is_about_file), "{position}: {recovered:?}");
        assert_eq!(quarantined(&wal), at_first, "{position}");
    }
}
