//! Only the newest WAL files stay open.

use std::fs;
use std::path::Path;

use super::relocation::write;
use super::support::*;
use crate::file::OPEN_FILES;
use crate::{Wal, WalError};

/// A WAL in which group 1 fills many files. Group 2 has an entry in the first one, and group 3 in the last.
fn many_files(dir: &Path) -> Wal {
    let wal = manual_steps(dir);
    fill(&wal.group(2), 1, 1);
    (0..2 * OPEN_FILES).for_each(|_| write(&wal.group(1), 50_000));
    fill(&wal.group(3), 1, 1);
    wal
}

#[test]
#[cfg(target_os = "linux")]
fn descriptors_do_not_grow_with_the_number_of_files() {
    let dir = scratch();
    let assert_few = || {
        let targets =
            fs::read_dir("/proc/self/fd").unwrap().flatten().flat_map(|it| fs::read_link(it.path()));
        let open = targets.filter(|target| target.starts_with(dir.path())).count();
        assert!(open <= OPEN_FILES + 8, "{open} descriptors");
    };
    let wal = many_files(dir.path());
    let before = everything(&wal);
    assert_few();
    drop(wal);
    let (wal, _) = Wal::read(dir.path(), tiny()).unwrap();
    assert_eq!(everything(&wal), before);
    assert_few();
}

#[test]
fn a_planned_read_survives_the_deletion_of_a_closed_file() {
    let dir = scratch();
    let wal = many_files(dir.path());
    let file = wal.inner.shared.file(1).unwrap();
    let content = fs::read(&file.path).unwrap();
    assert!(!file.is_open());
    durably(|done| wal.group(1).remove(done));
    durably(|done| wal.group(2).remove(done));
    wal.reclaim().unwrap();
    assert!(!file.path.exists() && file.read_vec(content.len(), 0).unwrap() == content);
}

#[test]
fn a_missing_closed_file_makes_only_its_groups_corrupt() {
    let dir = scratch();
    let wal = many_files(dir.path());
    fs::remove_file(&files(dir.path())[0]).unwrap();
    assert!(matches!(wal.group(1).read(0..1, 1), Err(WalError::Corrupt { index: 0, .. })));
    wal.inner.shared.faulty_files.lock().insert(1);
    wal.reclaim().unwrap();
    let mut damaged = wal.damaged();
    damaged.sort_unstable();
    assert_eq!(damaged, [1, 2]);
}
