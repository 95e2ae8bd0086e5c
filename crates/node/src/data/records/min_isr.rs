//! Delays the acknowledgement of a committed batch until `min.insync.replicas` replicas have it on disk.
//!
//! A commit proves that only for a majority. A batch whose topic asks for no more never gets here.
//!
//! Must never: count a replica that does not vote, or one that has not flushed the batch.

use std::sync::Arc;

use chronik_kafka::backend::Failure;
use chronik_metadata::Partition;
use chronik_partition::{AppendError, LivePartition};
use chronik_raft::ReplicationError;
use chronik_raft::liveness::Liveness;
use kafka_protocol::error::ResponseError;

use super::produce::append_failure;

/// A `min.insync.replicas` that a commit does not satisfy.
pub(super) struct MinIsr {
    pub(super) replicas: usize,
    pub(super) partition: Arc<LivePartition>,
    pub(super) liveness: Liveness,
}

/// Whether a commit may involve fewer than this many replicas. During a move, either set of voters may commit.
pub(super) fn exceeds_majority(replicas: usize, partition: &Partition) -> bool {
    replicas > chronik_util::majority(partition.replicas.len().min(partition.target().len()))
}

impl MinIsr {
    /// Waits until enough replicas have flushed every batch that is committed now. The caller needs a timeout.
    pub(super) async fn wait(self) -> Result<(), Failure> {
        let Self { replicas, partition, liveness } = self;
        let group = partition.group().ok_or_else(|| append_failure(AppendError::NotLeader))?;
        let has_enough = || liveness.isr_size(group.id()) >= replicas;
        group.wait_for_replicas(replicas, has_enough).await.map_err(|error| match error {
            ReplicationError::NotLeader => append_failure(AppendError::NotLeader),
            ReplicationError::TooFewReplicas { reached } => Failure::new(
                ResponseError::NotEnoughReplicasAfterAppend,
                format!("the batch is committed, but only {reached} replicas have it; min.insync.replicas is {replicas}"),
            ),
        })
    }
}
