//! The call that reads or changes share state at the leader of some partitions.
//!
//! Must never: write share state below its feature level, or let a group begin in a partition that is being
//! restored, whose state is yet to be imported.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use futures::future::join_all;
use kafka_protocol::error::ResponseError;
use serde::{Deserialize, Serialize};

use super::SharePartitions;
use chronik_admin_types::v1::RecordBytes;
use chronik_cluster::calls::{LeaderCall, Method, PeerError, json_call};
use chronik_log::epochs::leader_epoch;
use chronik_log::share::{Refusal, ShareState};
use chronik_partition::{LivePartition, ShareError};
use chronik_raft::GroupId;

/// How long a leader may take for an operation.
const LEADER_TIMEOUT: Duration = Duration::from_secs(2);
/// The most bytes of states in one reply. Further partitions report only their offsets.
const MAX_EXPORTED_BYTES: usize = 16 << 20;

/// Operations on the state of one share group.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct ShareStateCall {
    pub(super) group: String,
    pub(super) operations: Vec<(GroupId, Operation)>,
}

// The reply has, for each operation, its outcome or a Kafka error code.
json_call!(Method::ShareState, ShareStateCall => Vec<Result<Outcome, i16>>);
impl LeaderCall for ShareStateCall {}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) enum Operation {
    Describe,
    Initialize,
    /// Like `Describe`, with the whole state.
    Export,
    Import {
        start_offset: i64,
    },
    /// Imports an encoded state, in which the offsets from `end` on count as new.
    ImportState {
        state: RecordBytes,
        end: i64,
    },
    Reset {
        start_offset: i64,
        revision: u64,
    },
    Delete {
        revision: u64,
    },
}

/// The progress of a share group in a partition.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct ShareOffsets {
    /// The offset of the oldest unfinished record, or -1.
    pub start_offset: i64,
    /// The epoch of the leader that reports the offsets.
    pub leader_epoch: i32,
    /// The number of unfinished offsets, or -1.
    pub lag: i64,
    /// Whether the group has a start offset that is not an unused copy from another cluster.
    pub has_begun: bool,
}

/// The committed state after an operation.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Outcome {
    pub(super) offsets: ShareOffsets,
    /// 0 if the group has no state.
    pub(super) revision: u64,
    /// False after an import for a group that has begun here.
    pub(super) is_applied: bool,
    /// The encoded state, after an export.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) state: Option<RecordBytes>,
}

impl Outcome {
    /// Includes the state if `exported`, the bytes of the states in the reply so far, is given and within its limit.
    fn read(
        partition: &LivePartition,
        group: &str,
        is_applied: bool,
        exported: Option<&AtomicUsize>,
    ) -> Self {
        let (state, (log_start, end)) =
            (partition.share_state(group).unwrap_or_default(), partition.bounds());
        // Kafka reports no start offset before the first acknowledgement. Here a backlog is reported too.
        let lag = state.lag(log_start..end).filter(|lag| *lag > 0 || !state.is_at_auto_offset());
        let offsets = ShareOffsets {
            start_offset: lag.and(state.start_offset()).unwrap_or(-1),
            leader_epoch: leader_epoch(partition.applied_term()),
            lag: lag.unwrap_or(-1),
            has_begun: state.start_offset().is_some() && !state.is_imported(),
        };
        let encoded = exported.and_then(|exported| {
            let encoded = state.to_bytes();
            let earlier = exported.fetch_add(encoded.len(), Ordering::Relaxed);
            (earlier < MAX_EXPORTED_BYTES).then(|| RecordBytes(encoded.into()))
        });
        Self { offsets, revision: state.revision(), is_applied, state: encoded }
    }
}

/// The Kafka error for a failed operation on a share partition.
pub fn error_code(error: &ShareError) -> ResponseError {
    match error {
        ShareError::NotLeader => ResponseError::NotLeaderOrFollower,
        ShareError::Unavailable | ShareError::DiskFull | ShareError::Read(_) => {
            ResponseError::KafkaStorageError
        }
        ShareError::Refused(Refusal::UnknownGroup) => ResponseError::GroupIdNotFound,
        ShareError::Refused(Refusal::TooManyGroups) => ResponseError::PolicyViolation,
        ShareError::Refused(Refusal::StaleRevision) => ResponseError::FencedStateEpoch,
        ShareError::Refused(Refusal::NotHeld) => ResponseError::InvalidRecordState,
        ShareError::Refused(Refusal::NeverAcquired) => ResponseError::InvalidRequest,
    }
}

/// Stores the copy of another cluster's state. A pause belongs to this cluster.
async fn import(
    partition: &Arc<LivePartition>,
    group: &str,
    mut state: ShareState,
) -> Result<bool, ShareError> {
    state.set_paused(partition.share_state(group).is_some_and(|present| present.is_paused()));
    partition.import_share(group, Some(state)).await
}

impl SharePartitions {
    /// Runs the operations in partitions that this node leads.
    pub async fn respond(self, call: ShareStateCall) -> Result<Vec<Result<Outcome, i16>>, PeerError> {
        let ShareStateCall { group, operations } = call;
        let exported = AtomicUsize::new(0);
        let replies = operations.into_iter().map(async |(id, operation)| {
            match tokio::time::timeout(LEADER_TIMEOUT, self.run_here(&group, id, operation, &exported)).await
            {
                Err(_) | Ok(Err(ShareError::NotLeader)) => Err(ResponseError::LeaderNotAvailable.code()),
                Ok(result) => result.map_err(|error| error_code(&error).code()),
            }
        });
        Ok(join_all(replies).await)
    }

    async fn run_here(
        &self,
        group: &str,
        id: GroupId,
        operation: Operation,
        exported: &AtomicUsize,
    ) -> Result<Outcome, ShareError> {
        let image = self.context.metadata.image();
        let partition = self.context.partitions.get(id).ok_or(ShareError::NotLeader)?;
        let is_restoring = image.partition(id).is_none_or(|(_, _, assigned)| assigned.restoring.is_some());
        let (mut is_applied, exported) = (true, matches!(operation, Operation::Export).then_some(exported));
        match operation {
            Operation::Describe | Operation::Export => {
                _ = partition.confirm_leadership().await.ok_or(ShareError::NotLeader)?;
            }
            Operation::Initialize | Operation::Reset { .. } if is_restoring => {
                return Err(ShareError::NotLeader);
            }
            Operation::Initialize => partition.initialize_share(group).await?,
            Operation::Import { start_offset } => {
                is_applied = import(&partition, group, ShareState::from_batches(start_offset, &[])).await?;
            }
            Operation::ImportState { state, end } => {
                let mut state = ShareState::from_bytes(&state).map_err(|_| ShareError::Unavailable)?;
                state.truncate(end);
                is_applied = import(&partition, group, state).await?;
            }
            Operation::Reset { start_offset, revision } => {
                partition.reset_share(group, start_offset, Some(revision)).await?;
            }
            Operation::Delete { revision } => partition.delete_share(group, Some(revision)).await?,
        }
        Ok(Outcome::read(&partition, group, is_applied, exported))
    }
}
