//! Finds the record that a consumer receives next from an offset.
//!
//! The index keeps each result for which the disk or the object store was read, so a repeated search reads nothing.
//!
//! Must never: read the object store for a log without gaps.

use chronik_log::gaps::ScannedBatch;
use tokio::time::{Instant, timeout_at};

use super::Scan;
use crate::LivePartition;

/// How many bytes are read at a time once the first entry has had no record.
const GAP_READ_BYTES: usize = 64 << 10;

/// The first record at or after an offset.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct FirstRecord {
    /// Its offset.
    pub offset: i64,
    /// The greatest timestamp of its batch in ms since the epoch, if that is usable.
    pub written_ms: Option<i64>,
}

/// A search for the first records of several offsets. In ascending order, the offsets of one entry share a read.
pub struct FirstRecords<'a> {
    partition: &'a LivePartition,
    end: i64,
    deadline: Instant,
    last_read: Scan,
}

impl LivePartition {
    /// Begins a search among the offsets before `end`, which reads nothing after the deadline.
    pub fn first_records(&self, end: i64, deadline: Instant) -> FirstRecords<'_> {
        FirstRecords { partition: self, end, deadline, last_read: Scan::default() }
    }
}

impl FirstRecords<'_> {
    /// Returns the first record at or after `start`; `None` if there is none, or if the log could not be read in time.
    /// [`LivePartition::record_counter`] then counts no record only in the first case. With `read_committed`, the record
    /// may be at or after the last stable offset. An offset in the object store counts as a record until it has been read.
    pub async fn find(&mut self, start: i64, read_committed: bool) -> Option<FirstRecord> {
        let (partition, mut from) = (self.partition, start);
        loop {
            let (next, known) = partition.update_gaps(|entry| {
                entry.index.keep_from(start);
                let next = entry.index.gaps(read_committed).first_record(from);
                (next, entry.index.record(next))
            });
            if next >= self.end {
                return None;
            }
            if let Some((offset, written_ms)) = known {
                return Some(FirstRecord { offset, written_ms });
            }
            if self.batch(next).is_none() {
                let is_remote = next < partition.local_log_start_offset();
                let is_needed = !is_remote || next < partition.gaps_end();
                let max_bytes = if from == start { 1 } else { GAP_READ_BYTES };
                if !is_needed || self.read(next, max_bytes).await.is_none() {
                    // A slow object store must not hide that records are old. The time index has their age.
                    is_remote.then_some(())?;
                    let written_ms = partition.written_ms(next).await.ok()?;
                    return Some(FirstRecord { offset: next, written_ms });
                }
            }
            let batch = self.batch(next)?;
            let found = batch.first_record(next, read_committed);
            // Groups that keep up have new offsets in every search, and their entries are in memory.
            let worth_keeping =
                found.filter(|offset| partition.recent_bytes(*offset..offset + 1, 1).is_none());
            partition.note_scan(&self.last_read, |index| {
                if batch.is_aborted || !batch.gaps.is_empty() {
                    index.note(batch);
                }
                if let Some(offset) = worth_keeping {
                    index.note_record(offset, batch.written_ms);
                }
            });
            if let Some(offset) = found {
                return (offset < self.end).then_some(FirstRecord { offset, written_ms: batch.written_ms });
            }
            from = batch.offsets.end;
        }
    }

    /// Reads from this offset on; `None` if that fails or the deadline passes.
    async fn read(&mut self, offset: i64, max_bytes: usize) -> Option<()> {
        (Instant::now() < self.deadline).then_some(())?;
        let read = self.partition.read_for_gaps(offset..self.end, max_bytes);
        self.last_read = timeout_at(self.deadline, read).await.ok()??;
        Some(())
    }

    /// The batch of the last read that has this offset.
    fn batch(&self, offset: i64) -> Option<&ScannedBatch> {
        let batches = &self.last_read.batches;
        let batch = batches.get(batches.partition_point(|batch| batch.offsets.end <= offset))?;
        batch.offsets.contains(&offset).then_some(batch)
    }
}
