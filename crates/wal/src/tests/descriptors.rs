//! Only the newest WAL files stay open, and a bounded number of segments that are being written.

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

#[cfg(target_os = "linux")]
fn descriptors_in(dir: &Path) -> usize {
    let targets = fs::read_dir("/proc/self/fd").unwrap().flatten().flat_map(|it| fs::read_link(it.path()));
    targets.filter(|target| target.starts_with(dir)).count()
}

#[test]
#[cfg(target_os = "linux")]
fn a_pass_that_exceeds_the_usual_buffers_keeps_to_its_open_segments() {
    use std::sync::Arc;
    use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

    const GROUPS: u64 = 36;
    // The entries of one group are below the size of one write, and then above it.
    for entry_bytes in [15_500, 17_000] {
        let (dir, most) = (scratch(), Arc::new(AtomicUsize::new(0)));
        let (segment_dir, counted) = (dir.path().join("segments"), most.clone());
        let options = crate::Options {
            file_size: 16 << 20,
            queue_bytes: 64 << 20,
            relocation_bytes: 64 << 20,
            open_segments: 4,
            threads: crate::Threads::Writer,
            watch_reclaim: Some(Arc::new(move |_| {
                counted.fetch_max(descriptors_in(&segment_dir), Relaxed);
            })),
            ..tiny()
        };
        let (wal, body) = (Wal::open(dir.path(), options).unwrap().0, vec![7; entry_bytes]);
        for (index, group) in (0..64).flat_map(|index| (0..GROUPS).map(move |group| (index, group))) {
            wal.group(group).append(vec![entry(1, index, 1, &body)], Box::new(drop)).unwrap();
            wal.group(group).save_committed(id(1, index)).unwrap();
        }
        durably(|done| wal.group(0).settle(done));
        seal(&wal);
        request_sorting(&wal);
        wal.reclaim().unwrap();
        assert!(wal.stats().segments >= GROUPS);
        assert!(most.load(Relaxed) <= 4, "{most:?} segments were open, with entries of {entry_bytes} bytes");
    }
}

#[test]
#[cfg(target_os = "linux")]
fn descriptors_do_not_grow_with_the_number_of_files() {
    let dir = scratch();
    let assert_few = || {
        let open = descriptors_in(dir.path());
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
