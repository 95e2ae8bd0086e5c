//! An object with records: runs of whole batches, as consumers receive them, followed by a footer that
//! describes them. The batches of a run thus form a Kafka log file.
//!
//! The footer is JSON. It is followed by its length and its CRC32C (4 bytes each, little-endian) and by
//! `CHRONIK1`.
//!
//! Must never: return records whose checksum is wrong.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use bytes::{BufMut, Bytes, BytesMut};
use serde::{Deserialize, Serialize};
use thiserror::Error;
use uuid::Uuid;

use crate::history::{History, PartitionKey};
use crate::moments::Moment;
use crate::transactions::Commits;

const MAGIC: &[u8; 8] = b"CHRONIK1";
const TRAILER: usize = 4 + 4 + MAGIC.len();

/// How large a segment or a tail becomes, in bytes; one batch more at most.
pub const MAX_OBJECT_BYTES: usize = 32 << 20;

/// Successive batches of one partition.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Run {
    /// The id of the topic.
    pub topic: Uuid,
    /// The partition.
    pub partition: i32,
    /// The term in which the leader wrote them here.
    pub term: u64,
    /// The first offset.
    pub first: i64,
    /// The offset after the last record.
    pub end: i64,
    /// Where the log began then: records below that had been deleted.
    pub log_start: i64,
    /// When the records were written; see [`Moments::of`](crate::Moments::of).
    pub moments: Vec<Moment>,
    /// Where the batches begin in the object. Set by [`ObjectBuilder::push`], as is the rest.
    #[serde(default)]
    pub at: u64,
    /// Their size in bytes.
    #[serde(default)]
    pub bytes: u64,
    /// Their CRC32C.
    #[serde(default)]
    pub crc: u32,
}

impl Run {
    /// The partition.
    pub fn key(&self) -> PartitionKey {
        (self.topic, self.partition)
    }

    /// The note that says that this run has become a segment. It keeps the first and the last moment.
    #[must_use]
    pub fn note(&self) -> Self {
        let mut moments: Vec<Moment> =
            self.moments.first().into_iter().chain(self.moments.last()).copied().collect();
        moments.dedup();
        Self { moments, at: 0, bytes: 0, crc: 0, ..*self }
    }

    /// The bytes of the object that are its batches.
    pub fn range(&self) -> Range<u64> {
        self.at..self.at.saturating_add(self.bytes)
    }

    /// Where the log ended at `at_ms`, as far as this run knows; `None` if its records were written later.
    pub fn end_at(&self, at_ms: i64) -> Option<i64> {
        self.moments.iter().filter(|moment| moment.0 <= at_ms).map(|moment| moment.1).max()
    }

    /// Whether this run has no records, and only says that they have become a segment.
    pub fn is_note(&self) -> bool {
        self.bytes == 0
    }

    /// Whether these are the bytes that were archived.
    pub fn is_intact(&self, records: &[u8]) -> bool {
        records.len() as u64 == self.bytes && crc32c::crc32c(records) == self.crc
    }
}

/// The description of an object's contents.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Footer {
    /// Its records.
    pub runs: Vec<Run>,
    /// Where partitions began and ended. Only shared objects and indexes have these.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub histories: Vec<History>,
    /// The commit markers of the runs that have any, by [`Run::at`]; `None` in objects of versions up to 2.5.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub commits: Option<BTreeMap<u64, Vec<Commits>>>,
}

impl Footer {
    /// The commit markers of one of its runs; `None` if only the records show them.
    pub fn commits_of(&self, run: &Run) -> Option<Vec<Commits>> {
        Some(self.commits.as_ref()?.get(&run.at).cloned().unwrap_or_default())
    }

    /// The footer with its trailer.
    fn encode(&self) -> Bytes {
        let footer = serde_json::to_vec(self).unwrap_or_default();
        let mut end = BytesMut::with_capacity(footer.len() + TRAILER);
        end.put_slice(&footer);
        end.put_u32_le(footer.len() as u32);
        end.put_u32_le(crc32c::crc32c(&footer));
        end.put_slice(MAGIC);
        end.freeze()
    }
}

/// Returns an object with zeros in place of the runs of these topics. Its size and the positions of the other runs stay
/// the same, because readers remember them.
pub(crate) fn without_topics(mut object: Vec<u8>, topics: &BTreeSet<Uuid>) -> Result<Bytes, FooterError> {
    let size = object.len();
    let mut footer = read_footer(&object, size as u64)?;
    for run in footer.runs.extract_if(.., |run| topics.contains(&run.topic)) {
        object.get_mut(run.at as usize..run.range().end as usize).ok_or(FooterError::Corrupt)?.fill(0);
    }
    object.truncate(footer.runs.iter().map(|run| run.range().end as usize).max().unwrap_or(0));
    let end = footer.encode();
    object.resize(size.saturating_sub(end.len()).max(object.len()), 0);
    object.extend_from_slice(&end);
    Ok(object.into())
}

/// Builds an object.
#[derive(Debug, Default)]
pub struct ObjectBuilder {
    pieces: Vec<Bytes>,
    bytes: u64,
    footer: Footer,
}

impl ObjectBuilder {
    /// Adds a run, whose batches are in these pieces. They are not copied.
    pub fn push(&mut self, mut run: Run, pieces: Vec<Bytes>) {
        run.at = self.bytes;
        run.crc = pieces.iter().fold(0, |crc, piece| crc32c::crc32c_append(crc, piece));
        run.bytes = pieces.iter().map(|piece| piece.len() as u64).sum();
        self.bytes += run.bytes;
        let commits = Some(Commits::of_run(&pieces)).filter(|commits| !commits.is_empty());
        self.footer.commits.get_or_insert_default().extend(commits.map(|commits| (run.at, commits)));
        self.pieces.extend(pieces);
        self.footer.runs.push(run);
    }

    /// Adds facts about a partition.
    pub fn push_history(&mut self, history: History) {
        self.footer.histories.push(history);
    }

    /// The size of all batches in bytes.
    pub fn bytes(&self) -> u64 {
        self.bytes
    }

    /// Whether nothing was added.
    pub fn is_empty(&self) -> bool {
        self.footer == Footer::default()
    }

    /// Returns the object in pieces, and its runs.
    pub fn finish(mut self) -> (Vec<Bytes>, Vec<Run>) {
        self.pieces.push(self.footer.encode());
        (self.pieces, self.footer.runs)
    }
}

/// Why a footer cannot be read.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum FooterError {
    /// More bytes from the end of the object are needed.
    #[error("the footer has {0} bytes")]
    Longer(u64),
    /// This is not an archive object, or it is corrupt.
    #[error("its footer is damaged")]
    Corrupt,
}

/// Reads the footer of an object of `size` bytes, of which `tail` are the last.
///
/// # Errors
/// [`FooterError::Longer`] if `tail` is too short.
pub fn read_footer(tail: &[u8], size: u64) -> Result<Footer, FooterError> {
    let (before, trailer) = tail.split_last_chunk::<TRAILER>().ok_or(FooterError::Corrupt)?;
    let number = |at: usize| trailer.get(at..at + 4).and_then(|n| n.try_into().ok()).map(u32::from_le_bytes);
    let (Some(length), Some(crc)) = (number(0), number(4)) else { return Err(FooterError::Corrupt) };
    let needed = u64::from(length) + TRAILER as u64;
    if !trailer.ends_with(MAGIC) || needed > size {
        return Err(FooterError::Corrupt);
    }
    let start = before.len().checked_sub(length as usize).ok_or(FooterError::Longer(needed))?;
    let footer =
        before.get(start..).filter(|footer| crc32c::crc32c(footer) == crc).ok_or(FooterError::Corrupt)?;
    let footer: Footer = serde_json::from_slice(footer).map_err(|_| FooterError::Corrupt)?;
    let is_sound = |run: &Run| (0..run.end).contains(&run.first) && run.range().end <= size - needed;
    if footer.runs.iter().all(is_sound) { Ok(footer) } else { Err(FooterError::Corrupt) }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn runs_of(tail: &[u8], size: u64) -> Result<Vec<Run>, FooterError> {
        read_footer(tail, size).map(|footer| footer.runs)
    }

    fn run(first: i64, end: i64) -> Run {
        let (topic, moments) = (Uuid::from_u128(7), vec![Moment(1000, end)]);
        Run { topic, partition: 1, term: 3, first, end, log_start: 0, moments, at: 0, bytes: 0, crc: 0 }
    }

    fn object() -> Vec<u8> {
        let mut builder = ObjectBuilder::default();
        builder.push(run(0, 5), vec![Bytes::from_static(b"first"), Bytes::from_static(b" run")]);
        builder.push(run(5, 9), vec![Bytes::from_static(b"second")]);
        assert_eq!((builder.bytes(), builder.footer.runs.len()), (15, 2));
        builder.finish().0.concat()
    }

    #[test]
    fn the_footer_says_where_each_run_is() {
        let object = object();
        let size = object.len() as u64;
        let runs = runs_of(&object, size).unwrap();
        let records: Vec<&[u8]> =
            runs.iter().map(|run| &object[run.at as usize..run.range().end as usize]).collect();
        assert_eq!(records, [&b"first run"[..], b"second"]);
        assert!(
            runs[0].is_intact(records[0])
                && !runs[0].is_intact(b"first ruin")
                && !runs[1].is_intact(records[0])
        );
        let Err(FooterError::Longer(needed)) = runs_of(&object[object.len() - 20..], size) else { panic!() };
        assert_eq!(runs_of(&object[object.len() - needed as usize..], size), Ok(runs));
    }

    proptest! {
        #[test]
        fn corruption_is_found_and_never_a_panic(at in any::<prop::sample::Index>(), bit in 0u8..8, cut in 0usize..40) {
            let mut object = object();
            let (intact, size) = (runs_of(&object, object.len() as u64), object.len());
            let at = at.index(size);
            object[at] ^= 1 << bit;
            let read = runs_of(&object, size as u64);
            prop_assert_eq!(read == intact, at < 15, "only the records are not covered by the footer's checksum");
            object.truncate(size - cut);
            drop(runs_of(&object, object.len() as u64));
        }
    }
}
