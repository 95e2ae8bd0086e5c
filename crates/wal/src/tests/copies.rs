//! Copies of a directory: extra files are harmless, and an incomplete copy can be completed after a start.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use bytes::Bytes;
use proptest::prelude::*;
use tempfile::TempDir;

use super::relocation::{churn, purge_all_but, write};
use super::support::*;
use crate::segment::Name;
use crate::{GroupId, Options, Threads, Wal, WalError, manifest};

/// The content of the files, by their relative paths.
type Files = BTreeMap<PathBuf, Vec<u8>>;

fn read_all(dir: &Path) -> Files {
    let mut files = Files::new();
    for entry in fs::read_dir(dir).unwrap().map(Result::unwrap) {
        let name = PathBuf::from(entry.file_name());
        if entry.path().is_dir() {
            files.extend(read_all(&entry.path()).into_iter().map(|(path, bytes)| (name.join(path), bytes)));
        } else if name != Path::new("LOCK") {
            files.extend(fs::read(entry.path()).map(|bytes| (name, bytes)));
        }
    }
    files
}

fn write_all<'a>(dir: &Path, files: impl IntoIterator<Item = (&'a PathBuf, &'a Vec<u8>)>) {
    for (path, bytes) in files {
        fs::create_dir_all(dir.join(path).parent().unwrap()).unwrap();
        fs::write(dir.join(path), bytes).unwrap();
    }
}

fn has_entries(path: &Path) -> bool {
    path.extension().is_some_and(|it| it == "wal" || it == "seg")
}

fn compact(wal: &Wal, group: GroupId, body: u8) {
    wal.rewrite(group, 0..u64::MAX, &mut |_, _| Some(Bytes::from(vec![body]))).unwrap();
}

/// A closed WAL with segments and several WAL files. Group 2 is compacted, and its old bodies are still there.
fn original() -> (Files, BTreeMap<GroupId, Content>) {
    let dir = scratch();
    let wal = manual_steps(dir.path());
    write(&wal.group(1), 100);
    churn(&wal.group(9), 3);
    durably(|done| wal.group(9).remove(done));
    wal.reclaim().unwrap();
    for _ in 0..4 {
        (1..=3).for_each(|group| write(&wal.group(group), 100));
        seal(&wal);
    }
    compact(&wal, 2, 0);
    write(&wal.group(3), 100);
    let content = everything(&wal);
    drop(wal);
    (read_all(dir.path()), content)
}

fn copy_without(files: &Files, missing: &Path) -> TempDir {
    let dir = scratch();
    write_all(dir.path(), files.iter().filter(|(path, _)| *path != missing));
    dir
}

fn newest(files: &Files) -> &PathBuf {
    files.keys().rfind(|path| path.extension().is_some_and(|it| it == "wal")).unwrap()
}

proptest! {
    #![proptest_config(cases(32))]

    #[test]
    fn files_of_earlier_passes_change_nothing_and_are_deleted(
        steps in prop::collection::vec((0..7_u8, 1..4_u64, any::<bool>()), 4..12), is_separate: bool,
    ) {
        let (dir, copy) = (scratch(), scratch());
        let open = |root: &Path| {
            let segment_dir = is_separate.then(|| root.join("volume"));
            Wal::open(&root.join("wal"), Options { segment_dir, threads: Threads::Writer, ..tiny() }).unwrap()
        };
        let mut wal = open(dir.path()).0;
        for (number, (step, group, is_copied)) in (0..).zip(steps) {
            (1..4).for_each(|group| write(&wal.group(group), 100));
            if is_copied {
                write_all(copy.path(), &read_all(dir.path()));
            }
            match step {
                0 => compact(&wal, group, number),
                1 => durably(|done| wal.group(group).remove(done)),
                2 => purge_all_but(&wal.group(group), 1),
                3 => {
                    drop(wal);
                    wal = open(dir.path()).0;
                }
                _ => churn(&wal.group(9), 3),
            }
            wal.reclaim().unwrap();
        }
        let content = everything(&wal);
        drop(wal);
        let (mut extra, last) = (read_all(copy.path()), read_all(dir.path()));
        extra.retain(|path, _| !last.contains_key(path));
        write_all(copy.path(), &last);
        for _ in 0..2 {
            let (wal, recovered) = open(copy.path());
            prop_assert_eq!((recovered.corruptions, recovered.has_lost_writes), (vec![], false));
            prop_assert!(everything(&wal) == content);
            wal.reclaim().unwrap();
            prop_assert_eq!(extra.keys().find(|path| copy.path().join(path).exists()), None);
        }
    }
}

#[test]
fn a_deleted_file_is_harmless_without_a_manifest() {
    let (dir, copy) = (scratch(), scratch());
    let wal = manual_steps(dir.path());
    write(&wal.group(1), 100);
    write_all(copy.path(), &read_all(dir.path()));
    for _ in 0..3 {
        write(&wal.group(1), 100);
        churn(&wal.group(9), 3);
        wal.reclaim().unwrap();
    }
    let content = everything(&wal);
    drop(wal);
    write_all(copy.path(), &read_all(dir.path()));
    fs::remove_file(copy.path().join(manifest::FILE)).unwrap();
    assert_eq!(everything(&open(copy.path()).0), content);
    assert_eq!(everything(&open_sound(copy.path())), content);
}

#[test]
fn temporary_files_and_segments_with_a_reused_number_are_harmless() {
    let (mut files, content) = original();
    let listed = files.keys().find_map(|path| Name::of(path)).unwrap();
    let [lower, higher] = [0, 77].map(|group| format!("segments/{}", Name { group, ..listed }.file_name()));
    let own =
        [&lower, &higher, &format!("{lower}.new"), "0000000000000001.wal.new", "MANIFEST.new", "COPY.new"];
    for name in own.into_iter().chain([".0000000000000009.wal.Xa81bQ", "segments/notes"]) {
        files.insert(name.into(), vec![7; 60_000]);
    }
    let dir = scratch();
    write_all(dir.path(), &files);
    let wal = manual_steps(dir.path());
    assert_eq!(everything(&wal), content);
    assert!(own.iter().all(|name| !dir.path().join(name).exists()));
    assert_eq!(open(copy_of(dir.path()).path()).1.torn_tail, None, "the new file was blank");
}

#[test]
fn reading_an_incomplete_copy_changes_nothing() {
    let (files, _) = original();
    for (path, bytes) in &files {
        let dir = copy_without(&files, path);
        for _ in ["missing", "shortened"] {
            let before = read_all(dir.path());
            Wal::read(dir.path(), tiny()).unwrap();
            assert!(read_all(dir.path()) == before, "{}", path.display());
            write_all(dir.path(), [(path, &bytes[..bytes.len().min(4100)].to_vec())]);
        }
    }
}

#[test]
fn a_quarantine_ends_when_the_file_returns_however_far_the_other_groups_have_continued() {
    let (files, content) = original();
    for (path, bytes) in files.iter().filter(|(path, _)| has_entries(path) && *path != newest(&files)) {
        for (later_files, is_shortened) in [(0, false), (4, false), (4, true)] {
            let dir = copy_without(&files, path);
            write_all(dir.path(), is_shortened.then_some((path, &bytes[..4100].to_vec())));
            let mut quarantined = None;
            for _ in 0..3 {
                let (wal, _) = open(dir.path());
                let now = [1, 2, 3].map(|group| wal.group(group).is_quarantined());
                for (group, (_, entries)) in
                    content.iter().filter(|(id, _)| !wal.group(**id).is_quarantined())
                {
                    assert_eq!(contents(&wal.group(*group)), *entries, "{}", path.display());
                }
                assert_eq!(now[0], *quarantined.get_or_insert(now[0]), "{}", path.display());
                write(&wal.group(4), 100);
                churn(&wal.group(9), later_files);
                wal.reclaim().unwrap();
            }
            write_all(dir.path(), [(path, bytes)]);
            for start in 0..3 {
                let wal = manual_steps(dir.path());
                let mut found = everything(&wal);
                assert_eq!(found.split_off(&4)[&4].1.len(), 3);
                assert_eq!(found, content, "{}", path.display());
                if start > 0 {
                    churn(&wal.group(9), 4);
                    wal.reclaim().unwrap();
                }
            }
        }
    }
}

#[test]
fn a_recorded_loss_ends_when_the_complete_copy_replaces_the_files_after_it() {
    let (files, content) = original();
    let dir = copy_without(&files, newest(&files));
    assert!(open(dir.path()).1.has_lost_writes);
    write_all(dir.path(), &files);
    let (wal, recovered) = open(dir.path());
    assert!(!recovered.has_lost_writes && !dir.path().join(manifest::loss::FILE).exists());
    assert_eq!(everything(&wal), content);
}

#[test]
fn segments_show_that_a_copy_without_a_manifest_lacks_its_newest_file() {
    let (files, _) = original();
    let dir = scratch();
    write_all(dir.path(), files.iter().filter(|(path, _)| has_entries(path) && *path != newest(&files)));
    // Otherwise the absence of this file would show the loss.
    fs::write(dir.path().join(manifest::tail::FILE), b"").unwrap();
    assert!(Wal::read(dir.path(), tiny()).unwrap().1.has_lost_writes);
}

#[test]
fn a_start_between_two_passes_hides_no_write_of_the_second() {
    let dir = scratch();
    let wal = manual_steps(dir.path());
    write(&wal.group(1), 100);
    let copy = copy_of(dir.path());
    drop(manual_steps(copy.path()));
    write(&wal.group(1), 100);
    drop(wal);
    write_all(copy.path(), &read_all(dir.path()));
    assert!(matches!(Wal::open(copy.path(), tiny()), Err(WalError::MixedCopies { .. })));

    let other_choice = copy_of(copy.path());
    fs::remove_file(other_choice.path().join(manifest::tail::FILE)).unwrap();
    assert_eq!(contents(&open_sound(other_choice.path()).group(1)).len(), 1);
    fs::remove_file(files(copy.path()).pop().unwrap()).unwrap();
    assert_eq!(contents(&open_sound(copy.path()).group(1)).len(), 2);
}
