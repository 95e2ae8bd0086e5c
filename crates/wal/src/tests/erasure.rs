//! An erasure removes dead bytes from all files, and keeps all live entries.

use std::path::Path;
use std::time::{Duration, Instant};

use super::support::*;
use crate::Wal;

fn is_on_disk(dir: &Path, text: &[u8]) -> bool {
    let mut contents = files(dir).into_iter().chain(segments(dir)).map(|path| std::fs::read(path).unwrap());
    contents.any(|bytes| bytes.windows(text.len()).any(|window| window == text))
}

fn erase(wal: &Wal) {
    let (erasure, began) = (wal.erasure(wal.tail_file()), Instant::now());
    while !wal.erase(erasure) {
        assert!(began.elapsed() < Duration::from_mins(1), "the erasure does not end");
        wal.step();
        std::thread::sleep(Duration::from_millis(1));
    }
}

#[test]
fn a_few_dead_bytes_leave_old_files_the_newest_file_and_segments() {
    let dir = scratch();
    let wal = manual_steps(dir.path());
    let (kept, removed) = (wal.group(1), wal.group(2));
    append(&kept, vec![entry(1, 0, 1, b"purged later")]);
    for index in 0..40 {
        append(&kept, vec![entry(1, index + 1, 1, &[7; 5_000])]);
        append(&removed, vec![entry(1, index, 1, b"of a removed group")]);
    }
    durably(|done| removed.remove(done));
    wal.reclaim().unwrap();
    assert!(is_on_disk(dir.path(), b"of a removed group"));
    let entries = contents(&kept);
    erase(&wal);
    assert!(!is_on_disk(dir.path(), b"of a removed group"));

    durably(|done| kept.purge(id(1, 0), 1, done));
    wal.reclaim().unwrap();
    assert!(is_on_disk(dir.path(), b"purged later"));
    erase(&wal);
    assert!(!is_on_disk(dir.path(), b"purged later") && !wal.has_files_set_aside());

    let copied = wal.stats().relocated_bytes;
    erase(&wal);
    assert_eq!(wal.stats().relocated_bytes, copied, "segments without dead bytes are not copied again");
    drop((kept, removed, wal));
    assert_eq!(contents(&open_sound(dir.path()).group(1)), entries[1..]);
}
