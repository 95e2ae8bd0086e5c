//! Start-up reads the summary of a large footer, and needs only one of the two.

use std::io::IoSlice;
use std::path::Path;
use std::sync::Arc;

use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};

use super::support::*;
use crate::disk::{Access, Disk, MemoryDisk};
use crate::frame::{HEADER_LEN, Header};
use crate::scan::read_trailer;
use crate::{Options, Recovered, Threads, Wal};

fn open(disk: &MemoryDisk) -> (Wal, Recovered) {
    let (disk, on_fatal) = (Arc::new(disk.clone()), Arc::new(|_: &str| {}));
    let options = Options { disk, on_fatal, threads: Threads::None, ..Options::with_file_size(256 << 10) };
    Wal::open(Path::new("/wal"), options).unwrap()
}

/// A WAL whose first file has enough entries for a summary, and is sealed by the next step.
fn about_to_seal() -> (Wal, MemoryDisk) {
    let disk = MemoryDisk::default();
    let wal = open(&disk).0;
    wal.group(1)
        .append((0..1300).map(|index| entry(1, index, 2, b"body")).collect(), Box::new(drop))
        .unwrap();
    while wal.step() {}
    wal.end_file(1);
    (wal, disk)
}

#[test]
fn start_up_needs_the_footer_only_without_an_intact_summary() {
    let (wal, disk) = about_to_seal();
    while wal.step() {}
    let file = wal.inner.shared.file(1).unwrap();
    let trailer = read_trailer(&file).unwrap().unwrap();
    let reports_after = |changes: &[(u64, &[u8])]| {
        let disk = disk.kill();
        for (offset, bytes) in changes {
            disk.open(&file.path, Access::Write).unwrap().write_at(&[IoSlice::new(bytes)], *offset).unwrap();
        }
        let (reopened, recovered) = open(&disk);
        assert_eq!(everything(&reopened), everything(&wal));
        recovered.corruptions.len()
    };
    let [footer, summary] = [trailer.index, trailer.term].map(|offset| (offset + 500, &b"damage"[..]));
    let at = file.len() - HEADER_LEN as u64;
    let no_summary = (at, &Header { term: 0, ..trailer }.encode(file.seed, at)[..]);
    assert_eq!([footer, summary, no_summary].map(|change| reports_after(&[change])), [0; 3]);
    assert_eq!([summary, no_summary].map(|change| reports_after(&[footer, change])), [1; 2]);
}

#[test]
fn a_power_loss_while_a_summary_is_written_loses_nothing() {
    let mut random = StdRng::seed_from_u64(1);
    for changes in 1..4 {
        let (wal, disk) = about_to_seal();
        disk.fail_after(changes);
        wal.step();
        for _ in 0..4 {
            let mut disk = disk.crash(|| random.random_ratio(39, 40));
            // The first start seals the file again, and the second reads the result.
            for _ in 0..2 {
                let (reopened, recovered) = open(&disk);
                assert_eq!((everything(&reopened), recovered.corruptions), (everything(&wal), vec![]));
                disk = disk.crash(|| false);
            }
        }
    }
}
