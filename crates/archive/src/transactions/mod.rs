//! Transactions in the archive.
//!
//! Each node uploads on its own timer, so the archive has a recent transaction in some partitions and not in
//! others. Footers summarise the commit markers of their runs, and a [`Cut`] selects the transactions that stay
//! committed.

mod cut;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use bytes::Bytes;
use chronik_log::batch::PREFIX_LEN;
use chronik_log::{BatchHeader, Marker, Outcome, batches};
use serde::{Deserialize, Serialize};

pub use cut::{Cut, Decision, Dependencies, Evidence, MAX_LAG_MS, PartitionEvidence, Producer, Surroundings};

/// Successive commit markers of one producer in one partition.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Commits {
    /// The producer id.
    pub producer: i64,
    /// The serial of the last marker.
    pub serial: i64,
    /// The timestamp of the first marker.
    pub first_ms: i64,
    /// The timestamp of the last marker.
    pub last_ms: i64,
}

impl Commits {
    /// Reads a batch; `None` unless it is a commit marker with a serial. Kafka's markers have none.
    pub fn of_batch(header: &BatchHeader, batch: &[u8]) -> Option<Self> {
        let Marker { producer, outcome, serial, .. } =
            header.is_control().then(|| Marker::decode(batch))??;
        let (first_ms, last_ms) = (header.max_timestamp, header.max_timestamp);
        (outcome == Outcome::Commit && serial > 0).then_some(Self {
            producer: producer.id,
            serial,
            first_ms,
            last_ms,
        })
    }

    /// Summarises a run, with one item per producer. A piece has whole batches, or the prefix or the rest of one.
    pub(crate) fn of_run(pieces: &[Bytes]) -> Vec<Self> {
        let mut all: BTreeMap<i64, Self> = BTreeMap::new();
        let mut add = |bytes: &[u8]| {
            for new in batches(bytes).flatten().filter_map(|(header, at)| Self::of_batch(&header, &bytes[at]))
            {
                let known = all.entry(new.producer).or_insert(new);
                (known.serial, known.last_ms) = (new.serial, new.last_ms);
            }
        };
        let mut pieces = pieces.iter();
        while let Some(piece) = pieces.next() {
            if piece.len() != PREFIX_LEN {
                add(piece);
            } else if let Some(rest) = pieces.next()
                && BatchHeader::parse_split(piece, rest).is_ok_and(|header| header.is_control())
            {
                add(&[&piece[..], rest].concat());
            }
        }
        all.into_values().collect()
    }
}
