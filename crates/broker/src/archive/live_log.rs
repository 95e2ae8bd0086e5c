//! Reads the checksums of a partition's batches at its leader, for a [comparison](chronik_archive::compare) with the archive.

use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use serde::{Deserialize, Serialize};

use super::Archive;
use crate::base::context::Context;
use chronik_archive::compare::{Checksums, LiveLog};
use chronik_cluster::calls::{CALL_TIMEOUT, CallError, JsonCall, LeaderCall, Method, PeerError, Timeouts};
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

impl LiveLog for LeaderLog<'_> {
    fn checksums(&self, offsets: Range<i64>) -> BoxFuture<'_, Result<Checksums, String>> {
        let request = ChecksumsRequest { group: self.group, offsets };
        Box::pin(async move {
            let call = |timeouts| self.context.caller.call_leader(self.group, request.clone(), timeouts);
            // Retries at a leader of an earlier version would delay the verification by seconds for each object.
            match call(Timeouts::once(TIMEOUTS.response)).await {
                Err(CallError::Peer(node, PeerError::NoHandler(_))) => {
                    Err(format!("node {node} is starting, or runs version 2.5 or earlier"))
                }
                Err(_) => call(TIMEOUTS).await.map_err(|e| e.to_string()),
                Ok(checksums) => Ok(checksums),
            }
        })
    }
}

impl Archive {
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
