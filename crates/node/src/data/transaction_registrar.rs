//! Before a partition takes the first batch of a transaction, its leader asks the coordinator to add the
//! partition to the transaction (KIP-890).
//!
//! The partitions of one Produce request are registered with one call.
//!
//! Must never: tell a producer that it is fenced because the coordinator could not be reached.

use std::collections::HashMap;
use std::sync::Arc;

use kafka_protocol::error::ResponseError;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tokio::sync::oneshot;

use super::recovered_producers::RecoveredProducers;
use crate::base::context::Context;
use crate::base::errors::from_code;
use chronik_cluster::calls::{LeaderCall, Method, Timeouts, json_call};
use chronik_coordinator::partition_for;
use chronik_coordinator::transactions::{PATIENCE, Protocol};
use chronik_kafka::backend::InTransaction;
use chronik_log::ProducerEpoch;
use chronik_metadata::{MetadataImage, TRANSACTION_STATE};
use chronik_partition::{LivePartition, OpenTransaction};
use chronik_raft::GroupId;

/// A producer that writes within a transaction.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Writer {
    /// The transactional id.
    pub id: Arc<str>,
    /// The producer's id and epoch.
    pub producer: ProducerEpoch,
    /// The version of the transaction protocol that the producer uses.
    pub protocol: Protocol,
}

impl Writer {
    /// Identifies the producer of a batch that belongs to `transaction`.
    pub fn new(transaction: &InTransaction, producer: ProducerEpoch) -> Self {
        let protocol = if transaction.is_version_2 { Protocol::Version2 } else { Protocol::Older };
        Self { id: transaction.id.clone(), producer, protocol }
    }
}

/// Asks a coordinator for the serial of the transaction that these partitions are a part of.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Register {
    pub(crate) writer: Writer,
    /// Not their names: a coordinator that is behind might take these for an earlier topic.
    pub(crate) groups: Vec<GroupId>,
}

json_call!(Method::Register, Register => Result<i64, i16>);
impl LeaderCall for Register {}

type Waiting = (GroupId, oneshot::Sender<Result<i64, ResponseError>>);

/// Registers the partitions that this node leads.
pub struct Registrar {
    context: Arc<Context>,
    /// The partitions whose call has not left yet.
    gathered: Mutex<HashMap<Writer, Vec<Waiting>>>,
    pub(crate) recovered_producers: RecoveredProducers,
}

impl Registrar {
    /// Creates a registrar without pending registrations.
    pub fn new(context: Arc<Context>) -> Self {
        Self { context, gathered: Mutex::default(), recovered_producers: RecoveredProducers::default() }
    }

    /// Returns the serial of the writer's transaction, once the partition may take its records. After `COORDINATOR_NOT_AVAILABLE` the
    /// producer may try again; other errors are for it to hear.
    pub fn register(
        self: &Arc<Self>,
        writer: Writer,
        group: GroupId,
    ) -> impl Future<Output = Result<i64, ResponseError>> + Send + use<> {
        let (responder, response) = oneshot::channel();
        if !self.is_in_doubt(group, writer.producer.id) {
            self.recovered_producers.record(&self.context, group);
            let mut gathered = self.gathered.lock();
            if !gathered.contains_key(&writer) {
                tokio::spawn(self.clone().register_gathered(writer.clone()));
            }
            gathered.entry(writer).or_default().push((group, responder));
        }
        async move { response.await.unwrap_or(Err(ResponseError::CoordinatorNotAvailable)) }
    }

    /// Whether the producer may have a transaction [in doubt](in_doubt) in a partition on this node.
    pub(crate) fn is_in_doubt(&self, group: GroupId, producer_id: i64) -> bool {
        let image = self.context.metadata.image();
        let partition = recovered_end(&image, group).and_then(|_| self.context.partitions.get(group));
        // Only a ready leader has applied its whole log.
        partition.is_some_and(|partition| {
            partition.ready_term().is_none()
                || in_doubt(&image, &partition).iter().any(|open| open.producer.id == producer_id)
        })
    }

    async fn register_gathered(self: Arc<Self>, writer: Writer) {
        let (groups, responders): (_, Vec<_>) =
            self.gathered.lock().remove(&writer).into_iter().flatten().unzip();
        let id = writer.id.clone();
        let result =
            call_coordinator(&self.context, &id, Register { writer, groups }).await.map_err(|error| {
                match error {
                    // Producers know this one only from their coordinator.
                    ResponseError::ProducerFenced => ResponseError::InvalidProducerEpoch,
                    ResponseError::NotCoordinator => ResponseError::CoordinatorNotAvailable,
                    other => other,
                }
            });
        for responder in responders {
            let _ = responder.send(result);
        }
    }
}

/// The open transactions whose markers a recovery of the partition may have lost.
pub(crate) fn in_doubt(image: &MetadataImage, partition: &LivePartition) -> Vec<OpenTransaction> {
    let Some(end) = recovered_end(image, partition.id()) else { return Vec::new() };
    partition.open_transactions().into_iter().take_while(|open| open.first < end).collect()
}

fn recovered_end(image: &MetadataImage, group: GroupId) -> Option<i64> {
    let end = image.partition(group)?.2.recovery.as_ref()?.reused_from;
    // A link copies the lost markers again.
    end.filter(|_| !image.is_linked(group))
}

/// Calls the coordinator of a transactional id once.
pub(crate) async fn call_coordinator<T>(
    context: &Context,
    id: &str,
    call: impl LeaderCall<Reply = Result<T, i16>>,
) -> Result<T, ResponseError> {
    let group = context.metadata.image().topic(TRANSACTION_STATE).and_then(|topic| {
        let index = partition_for(id, topic.partitions.len() as u32)?;
        Some(topic.partitions.get(index as usize)?.group)
    });
    let group = group.ok_or(ResponseError::CoordinatorNotAvailable)?;
    let reply = context.caller.call_leader(group, call, Timeouts::once(PATIENCE)).await;
    reply.map_err(|_| ResponseError::CoordinatorNotAvailable)?.map_err(from_code)
}
