//! Reads and changes the state of a share group at the leaders of its partitions, from any node.
//!
//! A reset or deletion first reads the state's revision, and takes effect only if that is unchanged. A call that
//! arrives after its sender has given up therefore undoes no later acknowledgement.
//!
//! - [`call`]: the call between nodes, and what a leader does with it;
//! - [`transfer`]: the calls that let locks outlast a leadership transfer.

mod call;
mod transfer;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use chronik_cluster::calls::Timeouts;
use kafka_protocol::error::ResponseError;
use uuid::Uuid;

use crate::base::context::Context;
use crate::base::errors::from_code;
use call::{Operation, Outcome, ShareStateCall};

pub use call::{ShareOffsets, error_code};
pub use transfer::ForwardedAcknowledgements;

/// A response may take longer than the leader allows an operation.
const TIMEOUTS: Timeouts = Timeouts { response: Duration::from_millis(2_500), retry: Duration::from_secs(3) };
/// How often a reset or deletion is tried while the revision keeps changing.
const MAX_CONFLICTS: usize = 3;

type TopicPartition = (Uuid, i32);

/// The progress of a group in a partition of another cluster.
pub enum Progress<'a> {
    /// Only the offset of the oldest unfinished record is known.
    StartOffset(i64),
    /// An encoded state, and the offset up to which the records are copied.
    State(&'a [u8], i64),
}

/// The service for the state of share partitions. Its results are in the order of the partitions.
#[derive(Clone)]
pub struct SharePartitions {
    context: Arc<Context>,
}

impl SharePartitions {
    /// Creates the service. It has no state of its own: the partitions keep that.
    pub fn new(context: Arc<Context>) -> Self {
        Self { context }
    }

    /// Creates the group's state without a start offset, or adopts the state that exists.
    pub(crate) async fn initialize(
        &self,
        group: &str,
        partitions: &[TopicPartition],
    ) -> Vec<Result<(), ResponseError>> {
        let operations = partitions.iter().map(|partition| (*partition, Operation::Initialize));
        self.run(group, operations.collect()).await.into_iter().map(|result| result.map(drop)).collect()
    }

    /// Creates the group's state with the log start offset, or adopts the state that exists.
    pub async fn initialize_at_start(
        &self,
        group: &str,
        partitions: &[TopicPartition],
    ) -> Vec<Result<(), ResponseError>> {
        // Only a group without state has revision 0.
        let create = Operation::Reset { start_offset: 0, revision: 0 };
        let created =
            self.run(group, partitions.iter().map(|partition| (*partition, create.clone())).collect()).await;
        let exists = Err(ResponseError::FencedStateEpoch);
        let existing = partitions.iter().zip(&created).filter(|(_, result)| **result == exists);
        let existing: Vec<_> = existing.map(|(partition, _)| *partition).collect();
        let mut adopted = self.initialize(group, &existing).await.into_iter();
        let results = created
            .into_iter()
            .map_while(|result| if result == exists { adopted.next() } else { Some(result.map(drop)) });
        results.collect()
    }

    /// Reads the committed start offsets and lags.
    pub async fn describe(
        &self,
        group: &str,
        partitions: &[TopicPartition],
    ) -> Vec<Result<ShareOffsets, ResponseError>> {
        let operations = partitions.iter().map(|partition| (*partition, Operation::Describe));
        self.run(group, operations.collect()).await.into_iter().map(|result| Ok(result?.offsets)).collect()
    }

    /// Like [`Self::describe`], with the encoded states. They are absent where a leader's reply is full.
    pub async fn export(
        &self,
        group: &str,
        partitions: &[TopicPartition],
    ) -> Vec<Result<(ShareOffsets, Option<Bytes>), ResponseError>> {
        let operations = partitions.iter().map(|partition| (*partition, Operation::Export));
        let exported = |outcome: Outcome| (outcome.offsets, outcome.state.map(|state| Bytes::from(state.0)));
        self.run(group, operations.collect()).await.into_iter().map(|result| result.map(exported)).collect()
    }

    /// Copies the progress of another cluster. The result is false where the group has begun in this one.
    pub async fn import(
        &self,
        group: &str,
        copies: &[(TopicPartition, Progress<'_>)],
    ) -> Vec<Result<bool, ResponseError>> {
        let operations = copies.iter().map(|(partition, progress)| match *progress {
            Progress::StartOffset(start_offset) => (*partition, Operation::Import { start_offset }),
            Progress::State(state, end) => (*partition, Operation::ImportState { state: state.into(), end }),
        });
        self.run(group, operations.collect()).await.into_iter().map(|result| Ok(result?.is_applied)).collect()
    }

    /// Sets start offsets, and forgets the deliveries so far.
    pub(crate) async fn reset(
        &self,
        group: &str,
        offsets: &[(Uuid, i32, i64)],
    ) -> Vec<Result<(), ResponseError>> {
        let partitions: Vec<_> = offsets.iter().map(|&(topic, index, _)| (topic, index)).collect();
        let reset = |at: usize, revision| Operation::Reset { start_offset: offsets[at].2, revision };
        self.compare_and_set(group, &partitions, reset).await
    }

    /// Deletes the group's state. Succeeds for a topic that is deleted.
    pub async fn delete(&self, group: &str, partitions: &[TopicPartition]) -> Vec<Result<(), ResponseError>> {
        let results =
            self.compare_and_set(group, partitions, |_, revision| Operation::Delete { revision }).await;
        let unless_gone =
            |error| if error == ResponseError::UnknownTopicOrPartition { Ok(()) } else { Err(error) };
        results.into_iter().map(|result| result.or_else(unless_gone)).collect()
    }

    /// Runs the operations that `operation` builds from each partition's position in the list and its revision.
    async fn compare_and_set(
        &self,
        group: &str,
        partitions: &[TopicPartition],
        operation: impl Fn(usize, u64) -> Operation,
    ) -> Vec<Result<(), ResponseError>> {
        let conflict = Err(ResponseError::FencedStateEpoch);
        let mut results = vec![conflict; partitions.len()];
        for _ in 0..MAX_CONFLICTS {
            let open: Vec<_> = (0..results.len()).filter(|at| results[*at] == conflict).collect();
            let reads = open.iter().map(|at| (partitions[*at], Operation::Describe)).collect();
            let (mut positions, mut writes) = (Vec::new(), Vec::new());
            for (at, read) in open.into_iter().zip(self.run(group, reads).await) {
                match read {
                    Ok(outcome) => {
                        positions.push(at);
                        writes.push((partitions[at], operation(at, outcome.revision)));
                    }
                    Err(error) => results[at] = Err(error),
                }
            }
            for (at, write) in positions.into_iter().zip(self.run(group, writes).await) {
                results[at] = write.map(drop);
            }
        }
        results
    }

    /// Runs each operation at its partition's leader, with one call per node and attempt.
    async fn run(
        &self,
        group: &str,
        operations: Vec<(TopicPartition, Operation)>,
    ) -> Vec<Result<Outcome, ResponseError>> {
        let group_of = |((topic, index), _): &(TopicPartition, _)| self.context.group_of(topic, *index);
        let is_current =
            operations.iter().any(|it| group_of(it).is_none()) && self.context.current_image().await.is_ok();
        let groups: BTreeMap<_, _> =
            (0..).zip(&operations).filter_map(|(at, it)| Some((at, group_of(it)?))).collect();
        let request = |led: Vec<usize>| ShareStateCall {
            group: group.to_owned(),
            operations: led.into_iter().map(|at| (groups[&at], operations[at].1.clone())).collect(),
        };
        let unavailable = ResponseError::LeaderNotAvailable;
        let outcomes = |_, led: Vec<usize>, replies: Vec<_>| {
            led.into_iter().zip(replies).filter(|(_, reply)| *reply != Err(unavailable.code())).collect()
        };
        let unknown = if is_current { ResponseError::UnknownTopicOrPartition } else { unavailable };
        let mut results = vec![Err(unknown); operations.len()];
        for (at, reply) in self.context.caller.call_leaders(&groups, TIMEOUTS, request, outcomes).await {
            results[at] = reply.map_or(Err(unavailable), |outcome| outcome.map_err(from_code));
        }
        results
    }
}
