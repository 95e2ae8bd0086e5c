//! Reads a range of entries from this node's disk, and sums them up in one checksum.
//!
//! The checksum covers what is the same on all replicas: an entry's index and term, its kind, its records'
//! offsets, and its body. It does not cover where the entry lies, nor the leader of its term, which not every
//! replica knows.
//!
//! Must never: hold more than a piece of the log in memory, however long the range is.

use std::hash::Hasher;
use std::ops::Range;

use twox_hash::XxHash3_64;

use super::PIECE;
use super::verdict::ChecksumResponse;
use chronik_log::{Chunk, visit_cleaned};
use chronik_partition::CleanRange;
use chronik_wal::{Entry, EntryHeader, GroupLog, LogId, WalError};

/// The term of the last of these entries; `None` if the log lacks it.
pub(super) fn last_term(log: &GroupLog, entries: &Range<u64>) -> Option<u64> {
    Some(log.id_at(entries.end.checked_sub(1)?).ok()??.term)
}

/// Whether this replica's entries are the committed ones: it has applied them, or the last has the leader's term. A replica that
/// returns to its group can have uncommitted entries at the same indexes, until the leader replaces them.
pub(super) fn is_committed(
    log: &GroupLog,
    entries: &Range<u64>,
    leaders_term: Option<u64>,
    applied: Option<u64>,
) -> bool {
    applied.is_some_and(|applied| applied + 1 >= entries.end)
        || leaders_term.is_some() && last_term(log, entries) == leaders_term
}

/// Reads these entries, and returns this replica's response about them, and how many bytes of bodies it has read.
/// Those before the offset `cleaned_below` must be intact, and their bytes do not count. Their records in the `clean`
/// range are summed up separately.
pub(super) fn read(
    log: &GroupLog,
    entries: Range<u64>,
    cleaned_below: u64,
    clean: Option<&CleanRange>,
) -> (ChecksumResponse, u64) {
    let (mut sum, mut records, mut count, mut next, mut bytes) =
        (XxHash3_64::new(), XxHash3_64::new(), 0, entries.start, 0);
    while next < entries.end {
        match log.examine(next..entries.end, PIECE) {
            Ok(piece) if piece.is_empty() => return (ChecksumResponse::Missing, bytes),
            Ok(piece) => {
                for entry in &piece {
                    if entry.base >= cleaned_below && !(cleaned_below > 0 && is_chunk(entry)) {
                        add(&mut sum, entry);
                    } else if let Some(clean) = clean {
                        count += add_records(&mut records, entry, clean);
                    }
                    bytes += entry.body.len() as u64;
                }
                next += piece.len() as u64;
            }
            Err(WalError::Purged { first, .. }) => return (ChecksumResponse::Purged(first), bytes),
            Err(WalError::Corrupt { .. }) => return (ChecksumResponse::Damaged, bytes),
            Err(_) => return (ChecksumResponse::Missing, bytes),
        }
    }
    let (sum, records) = (sum.finish(), records.finish());
    (clean.map_or(ChecksumResponse::Sum(sum), |_| ChecksumResponse::Cleaned { sum, records, count }), bytes)
}

/// Adds the records that consumers read from a cleaned entry or a chunk, and returns their number.
fn add_records(sum: &mut XxHash3_64, entry: &Entry, clean: &CleanRange) -> u64 {
    let body = entry.body.to_bytes();
    let (batches, base, offsets) = if entry.count > 0 {
        (&body[..], entry.base as i64, clean.first.max(clean.prefix_end)..i64::MAX)
    } else if let Some(chunk) = Chunk::decode(&body).filter(|_| clean.chunks.contains(&entry.id.index)) {
        (&body[Chunk::HEADER_LEN..], chunk.first, clean.first..chunk.end)
    } else {
        return 0;
    };
    let mut count = 0;
    visit_cleaned(batches, base, clean.tombstones, |offset, timestamp, bytes| {
        if offsets.contains(&offset) {
            sum.write([offset, timestamp].map(i64::to_le_bytes).as_flattened());
            sum.write(bytes);
            count += 1;
        }
    });
    count
}

/// Whether the entry has a part of a compacted prefix, which each replica cleans in its own time.
fn is_chunk(entry: &Entry) -> bool {
    entry.count == 0 && Chunk::decode(&entry.body.to_bytes()).is_some()
}

fn add(sum: &mut XxHash3_64, entry: &Entry) {
    let EntryHeader { id: LogId { term, leader: _, index }, kind, base, count, body_len } = entry.header();
    for number in [term, index, kind.into(), base, count.into(), body_len.into()] {
        sum.write(&u64::to_le_bytes(number));
    }
    entry.body.chunks().iter().for_each(|chunk| sum.write(chunk));
}

#[cfg(test)]
mod tests {
    use std::path::Path;
    use std::sync::mpsc;

    use bytes::Bytes;
    use chronik_wal::{Body, Options, Wal};

    use super::*;

    const GROUP: u64 = 7;

    /// A WAL in `dir` with the log of a replica. `change` may change the entries before they are written.
    fn log(dir: &Path, change: impl Fn(&mut Entry)) -> (Wal, GroupLog) {
        let (wal, _) = Wal::open(dir, Options::with_file_size(1 << 20)).unwrap();
        let log = wal.group(GROUP);
        let (done, written) = mpsc::channel();
        for index in 0..9 {
            let body = Body::One(Bytes::from(format!("entry {index}").repeat(100)));
            let mut entry =
                Entry { id: LogId { term: 3, leader: 1, index }, kind: 1, count: 2, base: 0, body };
            change(&mut entry);
            let done = done.clone();
            log.append(vec![entry], Box::new(move |result| drop(done.send(result)))).unwrap();
            written.recv().unwrap().unwrap();
        }
        (wal, log)
    }

    fn responses(change: impl Fn(&mut Entry)) -> [ChecksumResponse; 2] {
        let dir = tempfile::tempdir().unwrap();
        let (_wal, log) = log(dir.path(), change);
        [0..9, 5..9].map(|entries| read(&log, entries, 0, None).0)
    }

    #[test]
    fn replicas_with_the_same_entries_have_the_same_checksum() {
        let [all, some] = responses(|_| {});
        assert!(matches!((all, some), (ChecksumResponse::Sum(a), ChecksumResponse::Sum(b)) if a != b));
        let elsewhere = |entry: &mut Entry| {
            entry.id.leader = 0;
            let bytes = entry.body.to_bytes();
            entry.body = vec![bytes.slice(..5), bytes.slice(5..)].into();
        };
        assert_eq!(responses(elsewhere), [all, some], "who led and how the bytes came does not matter");
    }

    #[test]
    fn an_entry_that_is_intact_and_another_one_changes_the_checksum() {
        let sound = responses(|_| {});
        let of_entry_3 = |change: fn(&mut Entry)| {
            responses(move |entry| {
                if entry.id.index == 3 {
                    change(entry);
                }
            })
        };
        let swapped = |entry: &mut Entry| {
            let mut bytes = entry.body.to_bytes().to_vec();
            bytes.swap(0, 1);
            entry.body = Body::One(bytes.into());
        };
        assert_ne!(of_entry_3(swapped)[0], sound[0]);
        assert_eq!(of_entry_3(swapped)[1], sound[1], "what lies behind it is the same");
        assert_ne!(of_entry_3(|entry| entry.kind = 2)[0], sound[0]);
        assert_ne!(of_entry_3(|entry| entry.count = 3), sound, "all offsets behind it are others");
    }

    fn batch(values: &[Option<&str>]) -> Bytes {
        let mut batch = chronik_log::BatchBuilder::new();
        for value in values {
            batch.push(0, Some(b"key"), value.map(str::as_bytes));
        }
        batch.finish().unwrap()
    }

    #[test]
    fn a_cleaned_range_is_compared_by_its_records() {
        let response = |values: &[Option<&str>], clean: Option<&CleanRange>| {
            let (dir, body) = (tempfile::tempdir().unwrap(), batch(values));
            let (_wal, log) = log(dir.path(), |entry| entry.body = Body::One(body.clone()));
            read(&log, 0..9, 18, clean).0
        };
        let range = CleanRange { first: 0, prefix_end: 0, chunks: Vec::new(), below: 18, tombstones: 18 };
        let (a, b, clean) = (Some("a"), Some("b"), Some(&range));
        assert_ne!(response(&[a], clean), response(&[b], clean), "the values differ");
        assert_ne!(response(&[a], clean), response(&[a, a], clean), "a removed record is back");
        assert_eq!(
            response(&[a], clean),
            response(&[a, None], clean),
            "an expired tombstone deletes nothing"
        );
        assert_eq!(response(&[a], None), response(&[a, a], None), "one replica is still cleaning");
    }

    #[test]
    fn the_chunks_of_the_prefix_are_compared_by_their_records() {
        let response = |value, chunks| {
            let header = chronik_log::Control::Chunk(Chunk { first: 0, end: 2, below: 2 }).encode();
            let (dir, body) =
                (tempfile::tempdir().unwrap(), Bytes::from([header, batch(&[Some(value)])].concat()));
            let (_wal, log) = log(dir.path(), |entry| {
                if entry.id.index == 8 {
                    (entry.count, entry.body) = (0, Body::One(body.clone()));
                }
            });
            read(
                &log,
                8..9,
                2,
                Some(&CleanRange { first: 0, prefix_end: 2, chunks, below: 2, tombstones: 0 }),
            )
            .0
        };
        assert_ne!(response("a", vec![8]), response("b", vec![8]));
        assert_eq!(response("a", vec![9]), response("b", vec![9]), "a later prefix has replaced it");
    }

    #[test]
    fn uncommitted_entries_of_an_earlier_term_are_not_compared() {
        let dir = tempfile::tempdir().unwrap();
        let (_wal, log) = log(dir.path(), |_| {});
        assert!(!is_committed(&log, &(0..9), Some(4), Some(7)), "the leader has replaced entry 8");
        assert!(is_committed(&log, &(0..9), Some(4), Some(8)), "an applied entry must not differ");
        assert!(is_committed(&log, &(0..9), Some(3), None));
        assert!(!is_committed(&log, &(0..9), None, Some(7)), "an older leader names no term");
        assert!(!is_committed(&log, &(0..10), None, Some(8)));
    }

    #[test]
    fn missing_entries_are_reported() {
        let dir = tempfile::tempdir().unwrap();
        let (_wal, log) = log(dir.path(), |_| {});
        assert_eq!(read(&log, 5..10, 0, None).0, ChecksumResponse::Missing);
        let (done, purged) = mpsc::channel();
        let upto = LogId { term: 3, leader: 1, index: 4 };
        log.purge(upto, 10, Box::new(move |result| drop(done.send(result)))).unwrap();
        purged.recv().unwrap().unwrap();
        assert_eq!(read(&log, 0..9, 0, None).0, ChecksumResponse::Purged(5));
        assert_eq!(read(&log, 9..9, 0, None), (ChecksumResponse::Sum(XxHash3_64::new().finish()), 0));
    }
}
