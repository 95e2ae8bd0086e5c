//! The calls to a partition's leader with which the archive is verified and [compared](chronik_archive::compare).

use std::future::{Ready, ready};
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use serde::{Deserialize, Serialize};

use super::Archive;
use crate::base::context::Context;
use chronik_archive::compare::{Checksums, LiveLog};
use chronik_cluster::calls::{CALL_TIMEOUT, CallError, JsonCall, LeaderCall, Method, PeerError, Timeouts};
use chronik_partition::LivePartition;
use chronik_raft::GroupId;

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
pub(crate) struct ChecksumsRequest {
    group: GroupId,
    offsets: Range<i64>,
}

impl JsonCall for ChecksumsRequest {
    const METHOD: Method = Method::BatchChecksums;
    type Reply = Checksums;
}

impl LeaderCall for ChecksumsRequest {
    fn is_idempotent(&self) -> bool {
        true
    }
}

/// See [`LeaderLog::tiered_offsets`].
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct TieredOffsetsRequest(GroupId);

impl JsonCall for TieredOffsetsRequest {
    const METHOD: Method = Method::TieredOffsets;
    type Reply = Range<i64>;
}

impl LeaderCall for TieredOffsetsRequest {
    fn is_idempotent(&self) -> bool {
        true
    }
}

/// See [`LeaderLog::relist`].
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct RelistRequest(GroupId);

impl JsonCall for RelistRequest {
    const METHOD: Method = Method::RelistArchive;
    type Reply = ();
}

impl LeaderCall for RelistRequest {}

impl LeaderLog<'_> {
    /// The offsets from the log start to the first one on the leader's disk. The error is the cause.
    pub(super) async fn tiered_offsets(&self) -> Result<Range<i64>, String> {
        self.call(TieredOffsetsRequest(self.group)).await
    }

    /// Makes the leader list the partition's objects, so that it uploads missing records or reports them as lost.
    pub(super) async fn relist(&self) {
        let timeouts = Timeouts::once(CALL_TIMEOUT);
        // If the call fails, the daily listing or that of the next leader has the same effect.
        drop(self.context.caller.call_leader(self.group, RelistRequest(self.group), timeouts).await);
    }

    async fn call<C: LeaderCall + Clone>(&self, request: C) -> Result<C::Reply, String> {
        let call = |timeouts| self.context.caller.call_leader(self.group, request.clone(), timeouts);
        // Retries at a leader of an earlier version would delay the verification by seconds for each object.
        match call(Timeouts::once(TIMEOUTS.response)).await {
            Err(CallError::Peer(node, PeerError::NoHandler(_))) => {
                Err(format!("node {node} is starting, or runs version 2.5 or earlier"))
            }
            Err(_) => call(TIMEOUTS).await.map_err(|e| e.to_string()),
            Ok(reply) => Ok(reply),
        }
    }
}

impl LiveLog for LeaderLog<'_> {
    fn checksums(&self, offsets: Range<i64>) -> BoxFuture<'_, Result<Checksums, String>> {
        Box::pin(self.call(ChecksumsRequest { group: self.group, offsets }))
    }
}

/// The offsets of a replica that have left its disk.
pub(super) fn tiered_offsets(partition: &LivePartition) -> Range<i64> {
    // The log start is read last, so that a deletion in between cannot appear as tiered records.
    let end = partition.local_log_start_offset();
    partition.bounds().0..end
}

impl Archive {
    /// Responds to a [`TieredOffsetsRequest`].
    pub(crate) fn report_tiered_offsets(
        self: Arc<Self>,
        TieredOffsetsRequest(group): TieredOffsetsRequest,
    ) -> Ready<Result<Range<i64>, String>> {
        ready(self.led_partition(group).map(|(partition, _)| tiered_offsets(&partition)))
    }

    /// Responds to a [`RelistRequest`].
    pub(crate) fn relist(self: Arc<Self>, RelistRequest(group): RelistRequest) -> Ready<Result<(), String>> {
        ready(self.led_partition(group).map(|(partition, term)| {
            self.update(&partition, term, |progress| progress.needs_listing = true);
        }))
    }

    /// A partition that this node leads, and the term.
    fn led_partition(&self, group: GroupId) -> Result<(Arc<LivePartition>, u64), String> {
        let partition = self.context.partitions.get(group).ok_or(PeerError::NotLeader)?;
        let term = partition.ready_term().ok_or(PeerError::NotLeader)?;
        Ok((partition, term))
    }

    /// Responds to a [`ChecksumsRequest`].
    pub(crate) async fn report_checksums(
        self: Arc<Self>,
        ChecksumsRequest { group, offsets }: ChecksumsRequest,
    ) -> Result<Checksums, String> {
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
                let slice = read.map_err(|error| error.to_string())?;
                let read = Checksums::of(&slice.pieces.concat(), start..slice.offsets.end.min(end), log_end);
                return Ok(Checksums { last_epoch, ..read });
            }
        }
    }
}
