//! Selects the partitions of a scan, and finds the offsets at which it starts and ends in each.
//!
//! Timestamps need not rise with the offsets. No record of a period precedes the first one at or after `--since`, so
//! that is the start. But `--until` gives no end offset: each record is tested instead. Only `--quick`
//! ends at the first record at or after `--until`.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use chronik_admin_types::ErrorCode::AclDenied;
use chronik_admin_types::v1::{PartitionOffsets, RecordOffsets};
use chronik_common::admin::AdminError;
use futures::future::join_all;

use super::cursor::Cursor;
use super::source::Failure;
use super::{Scan, Stop};
use crate::support::records::PARALLEL_REQUESTS;
use crate::support::records::summary::{self, NotRead};

impl Scan<'_> {
    /// Offsets need only the ACL `describe`. If that is denied, the denial of a read names the ACL that suffices.
    pub(super) async fn first_offsets(&self) -> Result<RecordOffsets, AdminError> {
        let offsets = self.source.offsets(&self.range.partition, None).await;
        if matches!(&offsets, Err(AdminError::Unauthorized { problem, .. }) if problem.code == AclDenied)
            && let Err(Failure::Fatal(denial @ AdminError::Unauthorized { .. })) =
                self.source.page(0, 0..1, Some(1), None).await
        {
            return Err(denial);
        }
        offsets
    }

    /// Creates a cursor for each selected partition, and reports the others in a search.
    pub(super) fn select(&mut self) {
        self.summary.partitions = self.selected();
        self.cursors =
            self.summary.partitions.iter().map(|partition| (*partition, Cursor::default())).collect();
        if self.filter.is_none() {
            return;
        }
        let (code, reason) = if self.range.partition.is_empty() {
            (summary::UNLIKELY, "the usual partitioners put this key elsewhere; omit --quick to read them")
        } else {
            (summary::OTHER_PARTITION, "not selected by --partition")
        };
        for partition in (0..self.partition_count).filter(|partition| !self.cursors.contains_key(partition)) {
            self.summary.add(NotRead::new(partition, None, code, reason));
        }
    }

    fn selected(&self) -> BTreeSet<i32> {
        match &self.range.partition[..] {
            [] if self.range.quick && !self.likely.is_empty() => self.likely.clone(),
            [] => (0..self.partition_count).collect(),
            named => named.iter().copied().collect(),
        }
    }

    /// Finds the start and end offsets of the partitions that lack them.
    pub(super) async fn resolve(&mut self, known: Option<RecordOffsets>) -> Result<(), Stop> {
        let unresolved = self.cursors.iter().filter(|(_, cursor)| !cursor.is_resolved);
        let wanted: Vec<i32> = unresolved.map(|(partition, _)| *partition).collect();
        if wanted.is_empty() {
            return Ok(());
        }
        let mut offsets = match known {
            Some(known) => known,
            None => match self.source.offsets(&wanted, self.range.since()).await {
                Ok(offsets) => offsets,
                Err(error) => return self.fail(wanted, error.into()),
            },
        };
        let likely_ends = match self.likely_ends(&wanted).await {
            Ok(ends) => ends,
            Err(error) => return self.fail(wanted, error.into()),
        };
        let likely_end =
            |found: &PartitionOffsets| likely_ends.get(&found.partition).copied().unwrap_or(i64::MAX);
        for missing in offsets.unavailable {
            if wanted.binary_search(&missing.partition).is_ok() {
                self.fail([missing.partition], Failure::Partition(missing.reason))?;
            }
        }
        offsets.partitions.retain(|found| wanted.binary_search(&found.partition).is_ok());
        for group in offsets.partitions.chunks(PARALLEL_REQUESTS) {
            let ranges = join_all(group.iter().map(|found| self.readable(found, likely_end(found)))).await;
            for (found, range) in group.iter().zip(ranges) {
                match range {
                    Ok(range) => self.begin(found, range, likely_end(found)),
                    Err(failure) => self.fail([found.partition], failure)?,
                }
            }
        }
        Ok(())
    }

    /// With `--quick`, returns the offset of each partition's first record at or after `--until`, if it is known.
    async fn likely_ends(&self, partitions: &[i32]) -> Result<BTreeMap<i32, i64>, AdminError> {
        let Some(until_ms) = self.range.until().filter(|_| self.range.quick) else {
            return Ok(BTreeMap::new());
        };
        let offsets = self.source.offsets(partitions, Some(until_ms)).await?;
        Ok(offsets.partitions.iter().filter_map(|found| Some((found.partition, found.offset_at?))).collect())
    }

    /// Returns the offset before which the scan would end if no transaction were open.
    fn requested_end(&self, found: &PartitionOffsets) -> i64 {
        self.range.until_offset.map_or(found.high_watermark, |until| until.min(found.high_watermark))
    }

    /// Returns the requested offsets of a partition, as far as the isolation level allows.
    async fn readable(&self, found: &PartitionOffsets, likely_end: i64) -> Result<Range<i64>, Failure> {
        let end = self.requested_end(found).min(found.end_offset).min(likely_end);
        Ok(match (self.range.offset, self.range.since(), self.range.last) {
            (Some(offset), ..) => offset..end,
            (_, Some(_), _) => found.offset_at.unwrap_or(found.high_watermark)..end,
            (.., Some(last)) => self.source.last(found.partition, found.log_start_offset..end, last).await?,
            _ => found.log_start_offset..end,
        })
    }

    /// Sets the cursor of a partition, and notes the requested offsets that `--quick` or an open transaction leave out.
    fn begin(&mut self, found: &PartitionOffsets, Range { start, end }: Range<i64>, likely_end: i64) {
        let log_start = found.log_start_offset;
        let cursor = Cursor { is_resolved: true, log_start, start, next: start, end, outage: None };
        self.cursors.insert(found.partition, cursor);
        let (from, to) = (start.max(likely_end), self.requested_end(found).min(found.end_offset));
        if from < to {
            let reason = "they begin at a record after the period; omit --quick to read them";
            self.skip(NotRead::new(found.partition, Some((from, to)), summary::UNLIKELY, reason));
        }
        let (from, to) = (start.max(found.end_offset), self.requested_end(found));
        if from < to && !self.range.follow {
            let reason = "a transaction is open; --isolation read_uncommitted reads on";
            self.skip(NotRead::new(found.partition, Some((from, to)), summary::OPEN_TRANSACTION, reason));
        }
    }

    /// Moves the ends of the cursors to the ends of the partitions, and adds new partitions.
    pub(super) async fn poll(&mut self) -> Result<(), Stop> {
        let offsets = match self.source.offsets(&self.range.partition, None).await {
            Ok(offsets) => offsets,
            Err(error) => return self.fail(self.summary.partitions.clone(), error.into()),
        };
        if offsets.partition_count > self.partition_count {
            self.partition_count = offsets.partition_count;
            self.printer.partition_count = Some(offsets.partition_count);
            self.summary.partitions = self.selected();
            for partition in &self.summary.partitions {
                // All records of a new partition are new.
                self.cursors.entry(*partition).or_insert(Cursor { is_resolved: true, ..Cursor::default() });
            }
        }
        for found in offsets.partitions {
            if let Some(cursor) = self.cursors.get_mut(&found.partition).filter(|cursor| cursor.is_resolved) {
                cursor.end = found.end_offset;
                if !cursor.is_pending() {
                    self.recover(found.partition);
                }
            }
        }
        for missing in offsets.unavailable {
            self.fail([missing.partition], Failure::Partition(missing.reason))?;
        }
        Ok(())
    }
}
