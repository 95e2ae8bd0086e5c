//! The requests of a scan: offsets, pages, and where the last N records begin.

use std::ops::Range;

use chronik_admin_types::v1::{
    IsolationLevel, ReadRecordsRequest, RecordOffsets, RecordOffsetsRequest, RecordPage, SearchFilter,
};
use chronik_common::admin::{AdminClient, AdminError};

use crate::support::records::cause;
use crate::support::records::range::RangeArgs;

/// For more partitions than this, all are requested, because a request has a limited size.
const MAX_NAMED: usize = 2_000;
/// How many more records than needed are counted in a range, before a shorter range is tried.
const MAX_EXCESS: u64 = 1_000;

/// Why a request failed.
pub(super) enum Failure {
    /// The partition may become available; the text is the cause.
    Partition(String),
    /// No node responds, which may pass too.
    Cluster(String),
    /// A retry cannot help.
    Fatal(AdminError),
}

impl From<AdminError> for Failure {
    fn from(error: AdminError) -> Self {
        match error {
            AdminError::Unreachable(_) => Self::Cluster(cause(&error)),
            error if error.is_starting() => Self::Cluster(cause(&error)),
            error if error.is_passing() => Self::Partition(cause(&error)),
            error => Self::Fatal(error),
        }
    }
}

/// The records of one topic in the requested period.
#[derive(Clone)]
pub(super) struct Source {
    pub client: AdminClient,
    pub topic: String,
    /// Known after the first response. It keeps a scan from continuing in a topic that was created again.
    pub topic_id: Option<String>,
    pub isolation: IsolationLevel,
    pub since_ms: Option<i64>,
    pub until_ms: Option<i64>,
    /// Whether the leaders can apply the period. During an upgrade from 2.6 they cannot.
    pub has_extended_reads: bool,
}

/// The records of a range, up to a limit.
struct Count {
    records: u64,
    /// The offset at which counting stopped.
    next_offset: i64,
    /// The offset after the last one that has a record, or could not be read.
    end: Option<i64>,
}

impl Source {
    pub(super) fn new(client: AdminClient, topic: &str, range: &RangeArgs) -> Self {
        Self {
            client,
            topic: topic.to_owned(),
            topic_id: None,
            isolation: range.isolation.into(),
            // Without an end, `--since` only selects the start, so that a copy or a follower misses no late record.
            since_ms: range.since().filter(|_| range.until().is_some()),
            until_ms: range.until(),
            has_extended_reads: false,
        }
    }

    /// Returns the offsets of at least these partitions; of all if none is named.
    pub(super) async fn offsets(
        &self,
        partitions: &[i32],
        at_ms: Option<i64>,
    ) -> Result<RecordOffsets, AdminError> {
        let partitions = if partitions.len() > MAX_NAMED { Vec::new() } else { partitions.to_vec() };
        let request = RecordOffsetsRequest {
            partitions,
            at_ms,
            isolation: self.isolation,
            topic_id: self.topic_id.clone(),
        };
        self.client.record_offsets(&self.topic, &request).await
    }

    /// Reads a page from the start of `offsets`. It ends at a later offset.
    pub(super) async fn page(
        &self,
        partition: i32,
        offsets: Range<i64>,
        limit: Option<u64>,
        filter: Option<&SearchFilter>,
    ) -> Result<RecordPage, Failure> {
        let request = ReadRecordsRequest {
            partition,
            offset: offsets.start,
            end_offset: Some(offsets.end),
            max_records: limit.map(|limit| u32::try_from(limit).unwrap_or(u32::MAX)),
            isolation: self.isolation,
            filter: filter.cloned(),
            include_uncompared: filter.is_some_and(|filter| !filter.fields.is_empty()),
            since_ms: self.since_ms,
            until_ms: self.until_ms,
            topic_id: self.topic_id.clone(),
        };
        let page = if self.has_extended_reads || self.since_ms.or(self.until_ms).is_none() {
            self.client.read_records(&self.topic, &request).await?
        } else {
            let all =
                ReadRecordsRequest { since_ms: None, until_ms: None, max_records: None, ..request.clone() };
            narrowed(self.client.read_records(&self.topic, &all).await?, &request)
        };
        if page.next_offset <= offsets.start {
            return Err(Failure::Partition(format!(
                "its leader has no records from offset {} on",
                offsets.start
            )));
        }
        Ok(page)
    }

    /// Returns the offsets of the last `wanted` records of `offsets`. Transactions, compaction and the period leave
    /// offsets without records, so the records are counted, in ranges that grow towards the start.
    pub(super) async fn last(
        &self,
        partition: i32,
        offsets: Range<i64>,
        wanted: u32,
    ) -> Result<Range<i64>, Failure> {
        let (mut missing, mut start, mut end) = (u64::from(wanted), offsets.end, None);
        let (mut step, mut growth) = (i64::from(wanted), 2);
        while missing > 0 && start > offsets.start {
            let earlier = start.saturating_sub(step).max(offsets.start);
            if earlier == offsets.start && (start - earlier) as u64 <= missing {
                return Ok(earlier..end.unwrap_or(start));
            }
            let found = self.count(partition, earlier..start, missing + MAX_EXCESS).await?;
            if found.next_offset < start {
                (step, growth) = ((start - earlier) / 2, 1);
                continue;
            }
            end = end.or(found.end);
            if found.records > missing {
                let excess = self.count(partition, earlier..start, found.records - missing).await?;
                return Ok(excess.next_offset..end.unwrap_or(start));
            }
            (missing, start, step) = (missing - found.records, earlier, step.saturating_mul(growth));
        }
        Ok(start..end.unwrap_or(start))
    }

    async fn count(&self, partition: i32, offsets: Range<i64>, limit: u64) -> Result<Count, Failure> {
        let mut count = Count { records: 0, next_offset: offsets.start, end: None };
        while count.next_offset < offsets.end && count.records < limit {
            let page = self
                .page(partition, count.next_offset..offsets.end, Some(limit - count.records), None)
                .await?;
            let last_record = page.records.last().map(|record| record.offset + 1);
            count = Count {
                records: count.records + page.records.len() as u64,
                next_offset: page.next_offset,
                end: count.end.max(last_record).max(page.skipped.last().map(|skipped| skipped.end_offset)),
            };
        }
        Ok(count)
    }
}

/// Applies the period and the limit of a request to a page that was read without them.
fn narrowed(mut page: RecordPage, request: &ReadRecordsRequest) -> RecordPage {
    page.records.retain(|record| request.is_in_period(record.timestamp_ms));
    let limit = request.max_records.map_or(usize::MAX, |limit| limit as usize);
    if let Some(first_dropped) = page.records.get(limit).map(|record| record.offset) {
        page.next_offset = first_dropped;
        page.records.truncate(limit);
        page.skipped.retain(|skipped| skipped.offset < first_dropped);
    }
    page
}

#[cfg(test)]
mod tests {
    use chronik_admin_types::v1::RecordView;

    use super::*;

    #[test]
    fn a_period_and_a_limit_are_applied_for_leaders_that_cannot() {
        let record = |(offset, timestamp_ms)| RecordView { offset, timestamp_ms, ..RecordView::default() };
        let records = (0..).zip([15, 99, 3, 10, 20, 19]).map(record).collect();
        let page = RecordPage { records, next_offset: 7, ..RecordPage::default() };
        for (max_records, offsets, next_offset) in [(None, vec![0, 3, 5], 7), (Some(2), vec![0, 3], 5)] {
            let request = ReadRecordsRequest {
                since_ms: Some(10),
                until_ms: Some(20),
                max_records,
                ..Default::default()
            };
            let page = narrowed(page.clone(), &request);
            let found: Vec<_> = page.records.iter().map(|record| record.offset).collect();
            assert_eq!((found, page.next_offset), (offsets, next_offset));
        }
    }
}
