//! Segments in a directory of their own are never mistaken for lost ones, or for those of another WAL.

use std::fs;
use std::path::Path;

use super::relocation::{churn, files_in, write};
use super::support::*;
use crate::{Options, Recovered, Threads, Wal, WalError};

fn open_with(dir: &Path, segment_dir: Option<&Path>) -> Result<(Wal, Recovered), WalError> {
    Wal::open(
        dir,
        Options { segment_dir: segment_dir.map(Path::to_owned), threads: Threads::Writer, ..tiny() },
    )
}

fn rejection(dir: &Path, segment_dir: Option<&Path>) -> String {
    open_with(dir, segment_dir).unwrap_err().to_string()
}

fn move_files(from: &Path, to: &Path) {
    for name in files_in(from) {
        fs::rename(from.join(&name), to.join(&name)).unwrap();
    }
}

#[test]
fn segments_move_to_another_directory_and_back_and_a_wrong_directory_changes_nothing() {
    let [wal_dir, volume, empty, other_wal] = [(); 4].map(|()| scratch());
    let (dir, volume, default) = (wal_dir.path(), volume.path(), wal_dir.path().join("segments"));
    let add_segment = |wal: &Wal| {
        write(&wal.group(1), 100);
        churn(&wal.group(9), 2);
        wal.reclaim().unwrap();
        contents(&wal.group(1))
    };
    add_segment(&manual_steps(dir));
    assert!(rejection(dir, Some(volume)).contains("still has segments"));
    assert!(rejection(dir, Some(dir)).contains("the WAL's own directory"));

    move_files(&default, volume);
    let (wal, recovered) = open_with(dir, Some(volume)).unwrap();
    let entries = add_segment(&wal);
    assert_eq!((recovered.corruptions, entries.len(), files_in(&default).len()), (vec![], 2, 0));
    assert!(rejection(other_wal.path(), Some(volume)).contains("in use by another process"));
    drop(wal);
    let advice = rejection(other_wal.path(), Some(volume));
    assert!(advice.contains("Mount the WAL's volume") && !advice.contains("empty"), "{advice}");
    for wrong in [None, Some(empty.path()), Some(&empty.path().join("unmounted"))] {
        assert!(rejection(dir, wrong).contains("Mount its volume"));
    }
    assert_eq!(files_in(empty.path()), [""; 0]);

    let lost = copy_of(dir);
    fs::remove_file(lost.path().join("WAL_ID")).unwrap();
    assert!(open_with(lost.path(), Some(empty.path())).unwrap().0.group(1).is_quarantined());

    move_files(volume, &default);
    assert_eq!(contents(&open_sound(dir).group(1)), entries);
}

#[test]
fn another_path_to_the_default_directory_is_the_default_directory() {
    let (wal_dir, links) = (scratch(), scratch());
    let (dir, link) = (wal_dir.path(), links.path().join("wal"));
    std::os::unix::fs::symlink(dir, &link).unwrap();
    assert!(rejection(dir, Some(&link)).contains("the WAL's own directory"));

    let (wal, _) = open_with(dir, Some(&link.join("segments"))).unwrap();
    write(&wal.group(1), 100);
    churn(&wal.group(9), 2);
    wal.reclaim().unwrap();
    let entries = contents(&wal.group(1));
    drop(wal);
    assert_eq!(contents(&open_with(dir, Some(&link.join("segments"))).unwrap().0.group(1)), entries);
}
