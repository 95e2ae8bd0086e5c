//! The requests of a scan: offsets, pages, and where the last N records begin.

use std::ops::Range;

use chronik_admin_types::v1::{
    IsolationLevel, ReadRecordsRequest, RecordOffsets, RecordOffsetsRequest, RecordPage, SearchFilter,
};
use chronik_common::admin::{AdminClient, AdminError};

use crate::support::records::cause;

/// For more partitions than this, all are requested, because a request has a limited size.
const MAX_NAMED: usize = 2_000;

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

/// One topic of a cluster.
pub(super) struct Source {
    pub client: AdminClient,
    pub topic: String,
    /// Known after the first response. It keeps a scan from continuing in a topic that was created again.
    pub topic_id: Option<String>,
    pub isolation: IsolationLevel,
}

impl Source {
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
            topic_id: self.topic_id.clone(),
        };
        let page = self.client.read_records(&self.topic, &request).await?;
        if page.next_offset <= offsets.start {
            return Err(Failure::Partition(format!(
                "its leader has no records from offset {} on",
                offsets.start
            )));
        }
        Ok(page)
    }

    /// Returns the offset at which the last `wanted` records of `offsets` begin. Transactions and compaction leave
    /// offsets without records, so the records are counted, in ranges that grow towards the start.
    pub(super) async fn start_of_last(
        &self,
        partition: i32,
        offsets: Range<i64>,
        wanted: u32,
    ) -> Result<i64, Failure> {
        let (mut missing, mut start, mut step) = (u64::from(wanted), offsets.end, i64::from(wanted));
        while missing > 0 && start > offsets.start {
            let earlier = start.saturating_sub(step).max(offsets.start);
            if earlier == offsets.start && (start - earlier) as u64 <= missing {
                return Ok(earlier);
            }
            let (found, _) = self.count(partition, earlier..start, u64::MAX).await?;
            if found > missing {
                return Ok(self.count(partition, earlier..start, found - missing).await?.1);
            }
            (missing, start, step) = (missing - found, earlier, step.saturating_mul(2));
        }
        Ok(start)
    }

    /// Counts up to `limit` records. Also returns the offset at which counting stopped.
    async fn count(
        &self,
        partition: i32,
        mut offsets: Range<i64>,
        limit: u64,
    ) -> Result<(u64, i64), Failure> {
        let mut found = 0;
        while !offsets.is_empty() && found < limit {
            let page = self.page(partition, offsets.clone(), Some(limit - found), None).await?;
            found += page.records.len() as u64;
            offsets.start = page.next_offset;
        }
        Ok((found, offsets.start))
    }
}
