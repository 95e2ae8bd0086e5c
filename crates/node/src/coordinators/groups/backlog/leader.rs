//! The part of a partition's leader: it finds the first record after each offset, and counts the records up to the end of
//! the log, at both isolation levels.
//!
//! Must never: read for longer than its timeouts. The partition keeps the results, so the next request gets further.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use chronik_admin_types::v1::ExpiringRecords;
use chronik_cluster::now_ms;
use chronik_log::gaps::RecordCounter;
use chronik_partition::{FirstRecord, LivePartition};
use chronik_raft::GroupId;
use tokio::task::coop::consume_budget;
use tokio::time::Instant;

use super::{Backlog, Unread};
use crate::coordinators::groups::ConsumerGroups;

/// How long one request searches for first records, and then for the gaps after them.
const SEARCH_TIMEOUT: Duration = Duration::from_millis(500);
const SCAN_TIMEOUT: Duration = Duration::from_millis(200);
/// How far ahead a leader looks for records that expire, at most, in milliseconds.
const AHEAD_MS: u64 = 24 * 60 * 60 * 1000;

/// The requested offsets of one partition.
struct Log {
    partition: Arc<LivePartition>,
    /// The log start offset and the high watermark when the request arrived.
    offsets: Range<i64>,
    last_stable_offset: i64,
    /// In ascending order.
    positions: Vec<Position>,
}

struct Position {
    requested: i64,
    /// The nearest offset in the log.
    from: i64,
    /// With `read_uncommitted`, and with `read_committed`.
    first: [Option<FirstRecord>; 2],
}

impl Log {
    fn new(partition: Arc<LivePartition>, requested: BTreeSet<i64>) -> Self {
        let bounds = partition.empty_slice();
        let offsets = bounds.log_start_offset..bounds.high_watermark;
        let position = |requested: i64| Position {
            requested,
            from: requested.max(offsets.start).min(offsets.end),
            first: [None; 2],
        };
        let positions = requested.into_iter().map(position).collect();
        Self { partition, offsets, last_stable_offset: bounds.last_stable_offset, positions }
    }

    fn first_needed(&self) -> i64 {
        self.positions.first().map_or(self.offsets.end, |position| position.from)
    }

    async fn find_first_records(&mut self, deadline: Instant) {
        let mut search = self.partition.first_records(self.offsets.end, deadline);
        for Position { from, first, .. } in &mut self.positions {
            // There may be thousands of offsets: let other tasks use this thread in between.
            consume_budget().await;
            *first = [search.find(*from, false).await, search.find(*from, true).await];
        }
    }

    /// The offsets from each position to the next, and from the last to the end.
    fn sections(&self) -> impl Iterator<Item = (&LivePartition, Range<i64>)> {
        let starts = || self.positions.iter().map(|position| position.from);
        let ends = starts().skip(1).chain([self.offsets.end]);
        starts().zip(ends).map(|(start, end)| (&*self.partition, start..end))
    }
}

impl ConsumerGroups {
    /// Reports the records from these offsets on, in the partitions that this node leads. The reports of one partition
    /// count up to the same offset, so the difference of two is the number of records between them.
    pub async fn unread_here(&self, offsets: &[(GroupId, i64)]) -> Vec<Unread> {
        let mut requested = BTreeMap::<_, BTreeSet<_>>::new();
        for &(group, offset) in offsets {
            requested.entry(group).or_default().insert(offset);
        }
        let led = |(group, offsets)| Some(Log::new(self.context.partitions.ready_leader(group)?, offsets));
        let mut logs: Vec<_> = requested.into_iter().filter_map(led).collect();
        // A slow object store must not use up the time of the other partitions.
        logs.sort_by_cached_key(|log| log.first_needed() < log.partition.local_log_start_offset());
        let deadline = Instant::now() + SEARCH_TIMEOUT;
        for log in &mut logs {
            log.find_first_records(deadline).await;
        }
        // The shortest sections come first, because a gap matters most to a small count.
        let mut sections: Vec<_> = logs.iter().flat_map(Log::sections).collect();
        sections.sort_by_key(|(_, offsets)| offsets.end - offsets.start);
        let deadline = Instant::now() + SCAN_TIMEOUT;
        for (partition, offsets) in sections {
            consume_budget().await;
            partition.scan_for_lags(offsets, deadline).await;
        }
        let mut reports = Vec::with_capacity(offsets.len());
        for log in &logs {
            consume_budget().await;
            let counter = log.partition.record_counter(log.first_needed()..log.offsets.end);
            reports.extend(log.positions.iter().map(|position| self.report_unread(log, position, &counter)));
        }
        reports
    }

    fn report_unread(&self, log: &Log, position: &Position, counter: &RecordCounter) -> Unread {
        let (from, end) = (position.from, log.offsets.end);
        let local_start = log.partition.local_log_start_offset();
        let [uncommitted, committed] = [false, true].map(|read_committed| {
            let first = position.first[usize::from(read_committed)];
            let records = counter.records(from..end, read_committed);
            let readable_end = if read_committed { log.last_stable_offset } else { end };
            let readable = first.filter(|first| first.offset < readable_end);
            // Retention also deletes the records that an open transaction holds back.
            let expiring = first.and_then(|first| {
                let found = self.expiring(&log.partition, first)?;
                let offsets = first.offset..first.offset.saturating_add(found.records).min(end);
                Some(ExpiringRecords { records: counter.records(offsets, read_committed), ..found })
            });
            Backlog {
                markers: first.map_or(if records == 0 { end - from } else { 0 }, |first| first.offset - from),
                written_ms: readable.and_then(|first| first.written_ms),
                expiring,
                // In the object store, the search may have taken an offset for a record without reading it.
                first: first.map(|first| first.offset).filter(|offset| *offset >= local_start),
                records: Some(records),
                held: counter.records(from.max(readable_end)..end, read_committed),
            }
        });
        Unread {
            group: log.partition.id(),
            offset: position.requested,
            unscanned: counter.unscanned(from..end),
            committed: Some(committed).filter(|committed| *committed != uncommitted),
            uncommitted,
        }
    }

    /// The offsets from this record on that retention deletes soon. "Soon" is at most a quarter of the retention time, so that
    /// groups that read in time never cause a warning.
    fn expiring(&self, partition: &LivePartition, first: FirstRecord) -> Option<ExpiringRecords> {
        let image = self.context.metadata.image();
        let retention = self.context.retention(image.topic_by_id(&partition.topic())?);
        let ahead = i64::try_from((retention.ms? / 4).min(AHEAD_MS)).ok()?;
        let until_ms = now_ms().saturating_add(ahead);
        let found = partition.expiring_since(first.offset, first.written_ms, retention, until_ms)?;
        Some(ExpiringRecords { records: found.records, at_ms: found.at_ms })
    }
}
