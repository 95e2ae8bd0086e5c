//! Compares archived records with the live log, by the offsets, checksums and leader epochs of their batches.
//!
//! Must never: report a difference that compaction, retention or tiering has caused.

use std::ops::Range;

use chronik_log::{BatchHeader, batches};
use futures::future::BoxFuture;
use serde::{Deserialize, Serialize};

use crate::search::ArchivedRange;

/// The log of a partition at its leader.
pub trait LiveLog: Sync {
    /// The checksums of the first of these offsets that the disk has as they were written. The error is the cause.
    fn checksums(&self, offsets: Range<i64>) -> BoxFuture<'_, anyhow::Result<Checksums>>;
}

/// The checksums of a part of a log.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Checksums {
    /// The offsets that were read; empty if none can be compared.
    pub offsets: Range<i64>,
    /// The base offset and the CRC of each batch that begins there.
    pub batches: Vec<(i64, u32)>,
    /// The end of the log.
    pub log_end: i64,
    /// The leader epoch of the last requested offset. The log knows it for tiered records too.
    pub last_epoch: Option<i32>,
}

impl Checksums {
    /// The checksums of the batches in `records` that begin at these offsets.
    pub fn of(records: &[u8], offsets: Range<i64>, log_end: i64) -> Self {
        // Empty batches fill gaps, and their extent depends on the read.
        let counts = |header: &BatchHeader| header.count > 0 && offsets.contains(&header.base_offset);
        let headers = batches(records).map_while(Result::ok).map(|(header, _)| header).filter(counts);
        let batches = headers.map(|header| (header.base_offset, header.crc)).collect();
        Self { offsets, batches, log_end, last_epoch: None }
    }
}

/// The result of a comparison.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Comparison {
    /// The last so many offsets are equal. The earlier ones cannot be compared.
    Equal(i64),
    /// The archive has records that the log never had.
    Different,
}

/// Compares intact records from the archive with the log.
pub async fn compare(archived: &ArchivedRange, log: &dyn LiveLog) -> anyhow::Result<Comparison> {
    let (Range { start: mut at, end }, mut equal) = (archived.offsets.clone(), 0);
    while at < end {
        let live = log.checksums(at..end).await?;
        let is_of_later_epoch = |header: BatchHeader| {
            header.count > 0
                && header.base_offset < end
                && live.last_epoch.is_some_and(|last| header.leader_epoch > last)
        };
        if end > live.log_end
            || Checksums::of(&archived.records, live.offsets.clone(), end).batches != live.batches
            || batches(&archived.records).map_while(Result::ok).any(|(header, _)| is_of_later_epoch(header))
        {
            return Ok(Comparison::Different);
        }
        if live.offsets.is_empty() {
            return Ok(Comparison::Equal(0));
        }
        (at, equal) = (live.offsets.end, equal + live.offsets.end - live.offsets.start);
    }
    Ok(Comparison::Equal(equal))
}
