//! Reads the pages of a scan, and keeps the records that meet its conditions.

use std::collections::VecDeque;
use std::ops::Range;

use chronik_admin_types::v1::{RecordPage, SkippedOffsets};
use futures::future::join_all;

use super::source::Failure;
use super::{Scan, Stop};
use crate::support::records::PARALLEL_REQUESTS;
use crate::support::records::summary::NotRead;

/// Partitions in the order of their turns, with the offsets that remain.
type Queue = VecDeque<(i32, Range<i64>)>;

impl Scan<'_> {
    /// Reads each partition until its end, or until it fails. Returns whether anything was read.
    pub(super) async fn read_to_ends(&mut self) -> Result<bool, Stop> {
        let readable = self.cursors.iter().filter(|(_, cursor)| cursor.is_resolved && cursor.is_pending());
        let (likely, others): (Queue, Queue) = readable
            .map(|(partition, cursor)| (*partition, cursor.next..cursor.end))
            .partition(|(partition, _)| self.likely.contains(partition));
        let has_read = self.read_in_turns(likely).await?;
        Ok(self.read_in_turns(others).await? || has_read)
    }

    async fn read_in_turns(&mut self, mut queue: Queue) -> Result<bool, Stop> {
        let mut has_read = false;
        while !queue.is_empty() {
            // No request is in flight while records are printed, because a pager may block the output for long.
            let group: Vec<_> = queue.drain(..queue.len().min(PARALLEL_REQUESTS)).collect();
            let limit = self.remaining().filter(|_| self.fields.is_empty());
            let pages = group.iter().map(|(partition, offsets)| {
                self.source.page(*partition, offsets.clone(), limit, self.filter.as_ref())
            });
            let pages = join_all(pages).await;
            for ((partition, offsets), page) in group.into_iter().zip(pages) {
                match page {
                    Ok(page) => {
                        let rest = page.next_offset..offsets.end;
                        self.print(partition, page).await?;
                        queue.extend((!rest.is_empty()).then_some((partition, rest)));
                        has_read = true;
                    }
                    Err(failure @ Failure::Cluster(_)) => {
                        self.fail(queue.drain(..).map(|(other, _)| other).chain([partition]), failure)?;
                    }
                    Err(failure) => self.fail([partition], failure)?,
                }
            }
            self.show_progress();
        }
        Ok(has_read)
    }

    fn remaining(&self) -> Option<u64> {
        self.range.limit.map(|limit| limit - self.summary.records)
    }

    async fn print(&mut self, partition: i32, mut page: RecordPage) -> Result<(), Stop> {
        self.keep_matches(&mut page).await;
        self.write_records(partition, &page.records).await?;
        self.summary.scanned_records += page.scanned_records;
        self.summary.scanned_bytes += page.scanned_bytes;
        for skipped in page.skipped.iter().filter(|skipped| skipped.offset < page.next_offset) {
            self.note_skipped(partition, skipped);
        }
        if let Some(cursor) = self.cursors.get_mut(&partition) {
            cursor.next = page.next_offset;
        }
        self.recover(partition);
        if self.remaining() == Some(0) { Err(Stop::Limit) } else { Ok(()) }
    }

    /// Offsets that were deleted before the scan began are not missing from its result. All others are.
    fn note_skipped(&mut self, partition: i32, skipped: &SkippedOffsets) {
        let is_deleted = skipped.code == SkippedOffsets::DELETED;
        let log_start = self.cursors.get(&partition).map_or(0, |cursor| cursor.log_start);
        let is_missing = !is_deleted || skipped.end_offset > log_start;
        let reason = if is_deleted && is_missing {
            "they were deleted while the command ran"
        } else {
            &skipped.reason
        };
        self.is_incomplete |= is_missing;
        self.skip(NotRead::new(partition, Some((skipped.offset, skipped.end_offset)), &skipped.code, reason));
    }

    /// Removes the records that do not meet the conditions on decoded values, and ends the page at `--limit`.
    async fn keep_matches(&mut self, page: &mut RecordPage) {
        let (remaining, known_reasons) = (self.remaining(), self.summary.not_compared.len());
        let uncompared = &mut self.summary.not_compared;
        if let Some(offset) =
            self.fields.keep_matches(&self.source.topic, &mut page.records, remaining, uncompared).await
        {
            page.next_offset = offset;
        }
        // With `--follow`, the summary may never come.
        for new in self.summary.not_compared[known_reasons..].iter().filter(|_| self.range.follow) {
            self.notify(&new.line());
        }
    }
}
