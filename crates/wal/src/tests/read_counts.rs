//! The requests, bytes and buffers of a read from the disk.

use std::path::Path;
use std::sync::Arc;

use chronik_util::buffers;

use super::support::{append, entry};
use crate::disk::MemoryDisk;
use crate::{Activity, Entry, GroupLog, Options, Wal};

const BODY: usize = 16_000;
const ENTRIES: u64 = 64;

/// Opens a WAL in which so many groups have written in turn, and returns the log of the first. No entry is in memory.
/// The entries of the other groups have `others` bytes.
fn interleaved(groups: u64, others: usize) -> (Wal, GroupLog) {
    let options = Options { disk: Arc::new(MemoryDisk::default()), ..Options::with_file_size(8 << 20) };
    let open = || Wal::open(Path::new("/wal"), options.clone()).unwrap().0;
    let wal = open();
    for index in 0..ENTRIES {
        for group in 1..=groups {
            append(
                &wal.group(group),
                vec![entry(
                    1,
                    index,
                    1,
                    &vec![(index + group) as u8; if group == 1 { BODY } else { others }],
                )],
            );
        }
    }
    wal.close().unwrap();
    drop(wal);
    let wal = open();
    let log = wal.group(1);
    (wal, log)
}

fn read_all(log: &GroupLog) -> Vec<Entry> {
    let entries = log.read(0..ENTRIES, usize::MAX).unwrap();
    let bodies = entries.iter().map(|entry| entry.body.to_bytes());
    assert!(bodies.eq((1..=ENTRIES).map(|byte| vec![byte as u8; BODY])));
    entries
}

#[test]
fn a_read_takes_only_the_bytes_of_its_group_and_neighbours_with_few_requests() {
    // A request is counted for every 256 KiB.
    for (groups, requests) in [(1, 4), (3, ENTRIES)] {
        let (_wal, log) = interleaved(groups, BODY);
        // This loads the positions.
        read_all(&log);
        let traffic = log.metered(Activity::Replay, read_all).1.traffic;
        assert_eq!(traffic.requests, requests);
        assert!(traffic.bytes <= ENTRIES * (BODY as u64 + 100), "{traffic:?}");
    }
}

#[test]
fn scattered_entries_share_one_buffer_without_the_bytes_between_them() {
    // One read includes the small entries of another group, but not its large ones.
    for (others, most_requests) in [(7_000, ENTRIES / 8), (BODY, ENTRIES)] {
        let (_wal, log) = interleaved(2, others);
        let entries = read_all(&log);
        let addresses: Vec<_> = entries.iter().map(|entry| entry.body.to_bytes().as_ptr().addr()).collect();
        assert!(addresses.windows(2).all(|pair| (BODY..BODY + 100).contains(&(pair[1] - pair[0]))));
        assert!(log.metered(Activity::Replay, read_all).1.traffic.requests <= most_requests);
    }
}

#[test]
fn a_large_read_fills_a_pooled_buffer_of_about_its_size() {
    let (wal, _) = interleaved(2, 200_000);
    let body = wal.group(2).read(0..5, usize::MAX).unwrap()[0].body.to_bytes();
    assert!(matches!(buffers::around(&body).map(|buffer| buffer.capacity), Some(1_000_000..1_150_000)));
}
