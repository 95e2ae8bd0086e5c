//! Before a partition takes the first batch of a transaction, its leader asks the coordinator to add the
//! partition to the transaction (KIP-890).
//!
//! The partitions of one Produce request are registered with one call.
//!
//! Must never: tell a producer that it is fenced because the coordinator could not be reached.

use std::collections::HashMap;
use std::sync::{Arc, OnceLock, Weak};

use futures::future::BoxFuture;
use kafka_protocol::error::ResponseError;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tokio::sync::oneshot;

use crate::base::context::Context;
use chronik_cluster::calls::{JsonCall, Method};
use chronik_coordinator::partition_for;
use chronik_coordinator::transactions::{PATIENCE, Protocol};
use chronik_kafka::backend::InTransaction;
use chronik_log::ProducerEpoch;
use chronik_metadata::{BrokerId, TRANSACTION_STATE};
use chronik_raft::GroupId;

/// A producer that writes within a transaction.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) struct Writer {
    /// The transactional id.
    pub(crate) id: Arc<str>,
    pub(crate) producer: ProducerEpoch,
    pub(crate) protocol: Protocol,
}

impl Writer {
    pub(crate) fn new(transaction: &InTransaction, producer: ProducerEpoch) -> Self {
        let protocol = if transaction.is_version_2 { Protocol::Version2 } else { Protocol::Older };
        Self { id: transaction.id.clone(), producer, protocol }
    }
}

/// Asks a coordinator for the serial of the transaction that these partitions are a part of.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Register {
    pub(crate) writer: Writer,
    /// Not their names: a coordinator that is behind might take these for an earlier topic.
    pub(crate) groups: Vec<GroupId>,
}

impl JsonCall for Register {
    const METHOD: Method = Method::Register;
    type Reply = Result<i64, i16>;
}

/// The transaction coordinator of this node. A trait, because the coordinator depends on the services that
/// register partitions.
pub(crate) trait LocalCoordinator: Send + Sync {
    fn register_locally(
        self: Arc<Self>,
        call: Register,
    ) -> BoxFuture<'static, Result<Result<i64, i16>, String>>;
}

type Waiting = (GroupId, oneshot::Sender<Result<i64, ResponseError>>);

/// Registers the partitions that this node leads.
pub(crate) struct Registrar {
    context: Arc<Context>,
    /// This node's own coordinator, which is made after the services that register.
    here: OnceLock<Weak<dyn LocalCoordinator>>,
    /// The partitions whose call has not left yet.
    gathered: Mutex<HashMap<Writer, Vec<Waiting>>>,
}

impl Registrar {
    pub(crate) fn new(context: Arc<Context>) -> Self {
        Self { context, here: OnceLock::new(), gathered: Mutex::default() }
    }

    pub(crate) fn set_local_coordinator(&self, coordinator: Weak<dyn LocalCoordinator>) {
        drop(self.here.set(coordinator));
    }

    /// Returns the serial of the writer's transaction, once the partition may take its records. After `COORDINATOR_NOT_AVAILABLE` the
    /// producer may try again; other errors are for it to hear.
    pub(crate) fn register(
        self: &Arc<Self>,
        writer: Writer,
        group: GroupId,
    ) -> impl Future<Output = Result<i64, ResponseError>> + Send + use<> {
        let (responder, response) = oneshot::channel();
        let mut gathered = self.gathered.lock();
        if !gathered.contains_key(&writer) {
            tokio::spawn(self.clone().register_gathered(writer.clone()));
        }
        gathered.entry(writer).or_default().push((group, responder));
        async move { response.await.unwrap_or(Err(ResponseError::CoordinatorNotAvailable)) }
    }

    async fn register_gathered(self: Arc<Self>, writer: Writer) {
        let (groups, responders): (_, Vec<_>) =
            self.gathered.lock().remove(&writer).into_iter().flatten().unzip();
        let result =
            coordinator_result(self.send(Register { writer, groups }).await).map_err(|error| match error {
                // Producers know this one only from their coordinator.
                ResponseError::ProducerFenced => ResponseError::InvalidProducerEpoch,
                ResponseError::NotCoordinator => ResponseError::CoordinatorNotAvailable,
                other => other,
            });
        for responder in responders {
            let _ = responder.send(result);
        }
    }

    async fn send(&self, call: Register) -> Option<Result<i64, i16>> {
        match coordinator_of(&self.context, &call.writer.id)? {
            node if node == self.context.id() => {
                self.here.get()?.upgrade()?.register_locally(call).await.ok()
            }
            node => self.context.caller.call_within(PATIENCE, node, call).await,
        }
    }
}

/// The node that coordinates a transactional id, as far as this one knows.
pub(crate) fn coordinator_of(context: &Context, id: &str) -> Option<BrokerId> {
    let image = context.metadata.image();
    let partitions = &image.topic(TRANSACTION_STATE)?.partitions;
    let index = partition_for(id, partitions.len() as u32)?;
    Some(context.leadership(partitions.get(index as usize)?.group)?.leader)
}

/// Reads a coordinator's response to a call; `None` if there was none.
pub(crate) fn coordinator_result<T>(reply: Option<Result<T, i16>>) -> Result<T, ResponseError> {
    let error = |code| ResponseError::try_from_code(code).unwrap_or(ResponseError::UnknownServerError);
    reply.ok_or(ResponseError::CoordinatorNotAvailable)?.map_err(error)
}
