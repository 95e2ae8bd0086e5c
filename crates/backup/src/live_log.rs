//! The calls to a partition's leader with which the archive is verified and [compared](chronik_archive::compare).

use std::future::{Ready, ready};
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use serde::{Deserialize, Serialize};

use super::Archive;
use chronik_archive::compare::{Checksums, LiveLog};
use chronik_cluster::calls::{CALL_TIMEOUT, LeaderCall, Method, PeerError, Timeouts, json_call};
use chronik_cluster::now_ms;
use chronik_node::base::context::Context;
use chronik_partition::LivePartition;
use chronik_raft::GroupId;

/// A record of this age, in milliseconds, counts as missing if it is not in the archive.
const LATE_MS: i64 = 60_000;
/// How many bytes of the log one call reads.
const READ_BYTES: usize = 4 << 20;
const TIMEOUTS: Timeouts = Timeouts { response: Duration::from_secs(20), retry: CALL_TIMEOUT };

/// The log of a partition, on whichever node leads it.
pub(super) struct LeaderLog<'c> {
    pub(super) context: &'c Context,
    pub(super) group: GroupId,
}

/// See [`LiveLog::checksums`].
#[derive(Clone, Serialize, Deserialize)]
pub struct ChecksumsRequest {
    group: GroupId,
    offsets: Range<i64>,
}

json_call!(Method::BatchChecksums, ChecksumsRequest => Checksums);

impl LeaderCall for ChecksumsRequest {
    fn is_idempotent(&self) -> bool {
        true
    }
}

/// The offsets of a partition that the archive must have.
#[derive(Clone, Copy, Default, Serialize, Deserialize)]
pub struct ArchivedOffsets {
    /// The log start offset.
    pub(super) start: i64,
    /// The records below this offset must be in segments, because they may leave the disks.
    pub(super) settled: i64,
    /// The records below this offset must be in segments or tails.
    pub(super) end: i64,
}

/// See [`LeaderLog::archived_offsets`].
#[derive(Clone, Serialize, Deserialize)]
pub struct ArchivedOffsetsRequest(GroupId);

json_call!(Method::ArchivedOffsets, ArchivedOffsetsRequest => ArchivedOffsets);

impl LeaderCall for ArchivedOffsetsRequest {
    fn is_idempotent(&self) -> bool {
        true
    }
}

/// See [`LeaderLog::relist`].
#[derive(Clone, Serialize, Deserialize)]
pub struct RelistRequest(GroupId);

json_call!(Method::RelistArchive, RelistRequest => ());
impl LeaderCall for RelistRequest {}

impl LeaderLog<'_> {
    /// The offsets that the leader relies on the archive to have. The error is the cause.
    pub(super) async fn archived_offsets(&self) -> anyhow::Result<ArchivedOffsets> {
        self.call(ArchivedOffsetsRequest(self.group)).await
    }

    /// Makes the leader list the partition's objects, so that it uploads missing records or reports them as lost.
    pub(super) async fn relist(&self) {
        let timeouts = Timeouts::once(CALL_TIMEOUT);
        // If the call fails, the daily listing or that of the next leader has the same effect.
        drop(self.context.caller.call_leader(self.group, RelistRequest(self.group), timeouts).await);
    }

    async fn call<C: LeaderCall>(&self, request: C) -> anyhow::Result<C::Reply> {
        Ok(self.context.caller.call_leader(self.group, request, TIMEOUTS).await?)
    }
}

impl LiveLog for LeaderLog<'_> {
    fn checksums(&self, offsets: Range<i64>) -> BoxFuture<'_, anyhow::Result<Checksums>> {
        Box::pin(self.call(ChecksumsRequest { group: self.group, offsets }))
    }
}

impl Archive {
    /// Responds to a [`ArchivedOffsetsRequest`].
    pub fn report_archived_offsets(
        self: Arc<Self>,
        ArchivedOffsetsRequest(group): ArchivedOffsetsRequest,
    ) -> Ready<Result<ArchivedOffsets, PeerError>> {
        ready(self.led_partition(group).map(|(partition, _)| self.archived_offsets(&partition)))
    }

    /// The offsets that the archive must have, as far as this replica knows. Only a leader knows its uploads.
    pub(super) fn archived_offsets(&self, partition: &LivePartition) -> ArchivedOffsets {
        let (group, term) = (partition.id(), partition.ready_term());
        let progress =
            self.uploads.lock().get(&group).copied().filter(|progress| Some(progress.term) == term);
        let (settled, safe) = progress.map_or((0, 0), |progress| (progress.settled, progress.safe));
        // The replica also knows of records that never reached the store.
        let late = self.moments.lock().get(&group).and_then(|moments| moments.end_at(now_ms() - LATE_MS));
        let settled = settled.max(partition.local_log_start_offset());
        // The log start is read last, so that the records of a deletion in between are not expected.
        ArchivedOffsets {
            start: partition.bounds().0,
            settled,
            end: settled.max(safe).max(late.unwrap_or(0)),
        }
    }

    /// Responds to a [`RelistRequest`].
    pub fn relist(self: Arc<Self>, RelistRequest(group): RelistRequest) -> Ready<Result<(), PeerError>> {
        ready(self.led_partition(group).map(|(partition, term)| {
            // The listing shows only segments. Tails may be lost too, so the later records are uploaded again.
            self.update(&partition, term, |progress| {
                (progress.needs_listing, progress.safe) = (true, progress.settled);
            });
        }))
    }

    /// A partition that this node leads, and the term.
    fn led_partition(&self, group: GroupId) -> Result<(Arc<LivePartition>, u64), PeerError> {
        let partition = self.context.partitions.get(group).ok_or(PeerError::NotLeader)?;
        let term = partition.ready_term().ok_or(PeerError::NotLeader)?;
        Ok((partition, term))
    }

    /// Responds to a [`ChecksumsRequest`].
    pub async fn report_checksums(
        self: Arc<Self>,
        ChecksumsRequest { group, offsets }: ChecksumsRequest,
    ) -> Result<Checksums, PeerError> {
        let partition = self.context.partitions.get(group).ok_or(PeerError::NotLeader)?;
        if offsets.end > partition.bounds().1 {
            partition.confirm_leadership().await.ok_or(PeerError::NotLeader)?;
        }
        let (log_end, last_epoch) = (partition.bounds().1, partition.epoch_of(offsets.end.saturating_sub(1)));
        let first_unchanged = || {
            let cleaned = partition.cleaning().map_or(0, |order| order.below);
            offsets.start.max(partition.local_log_start_offset()).max(cleaned)
        };
        loop {
            let (start, end) = (first_unchanged(), offsets.end.min(log_end));
            if start >= end {
                return Ok(Checksums { log_end, last_epoch, ..Checksums::default() });
            }
            let read = partition.read_kept(start..end, READ_BYTES).await;
            if first_unchanged() == start {
                let slice = read.map_err(PeerError::other)?;
                let read = Checksums::of(&slice.pieces.concat(), start..slice.offsets.end.min(end), log_end);
                return Ok(Checksums { last_epoch, ..read });
            }
        }
    }
}
