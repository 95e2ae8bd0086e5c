//! Before a partition takes the first batch of a transaction, its leader has the coordinator promise it a marker (KIP-890).
//!
//! The partitions of one Produce request are registered with one call.
//!
//! Must never: tell a producer that it is fenced because the coordinator could not be reached.

use std::collections::HashMap;
use std::sync::{Arc, OnceLock, Weak};

use kafka_protocol::error::ResponseError;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tokio::sync::oneshot;

use super::{Transactions, answered, coordinator_of};
use crate::node::core::Core;
use chronik_cluster::calls::{JsonCall, Method};
use chronik_coordinator::transactions::{PATIENCE, Partitions, Protocol};
use chronik_kafka::backend::InTransaction;
use chronik_log::ProducerEpoch;
use chronik_raft::GroupId;

/// A producer that writes within a transaction.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) struct Writer {
    /// The transactional id.
    pub(super) id: Arc<str>,
    pub(crate) producer: ProducerEpoch,
    pub(super) protocol: Protocol,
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
    writer: Writer,
    /// Not their names: a coordinator that is behind might take these for an earlier topic.
    groups: Vec<GroupId>,
}

impl JsonCall for Register {
    const METHOD: Method = Method::Register;
    type Reply = Result<i64, i16>;
}

type Waiting = (GroupId, oneshot::Sender<Result<i64, ResponseError>>);

/// Registers the partitions that this node leads.
pub(crate) struct Registrar {
    core: Arc<Core>,
    /// This node's own coordinator, which is made after the services that register.
    here: OnceLock<Weak<Transactions>>,
    /// The partitions whose call has not left yet.
    gathered: Mutex<HashMap<Writer, Vec<Waiting>>>,
}

impl Registrar {
    pub(crate) fn new(core: Arc<Core>) -> Self {
        Self { core, here: OnceLock::new(), gathered: Mutex::default() }
    }

    pub(super) fn ask_here(&self, transactions: &Arc<Transactions>) {
        drop(self.here.set(Arc::downgrade(transactions)));
    }

    /// Returns the serial of the writer's transaction, once the partition may take its records. After `COORDINATOR_NOT_AVAILABLE` the
    /// producer may try again; other errors are for it to hear.
    pub(crate) fn register(
        self: &Arc<Self>,
        writer: Writer,
        group: GroupId,
    ) -> impl Future<Output = Result<i64, ResponseError>> + Send + use<> {
        let (answer, answered) = oneshot::channel();
        let mut gathered = self.gathered.lock();
        if !gathered.contains_key(&writer) {
            tokio::spawn(self.clone().register_gathered(writer.clone()));
        }
        gathered.entry(writer).or_default().push((group, answer));
        async move { answered.await.unwrap_or(Err(ResponseError::CoordinatorNotAvailable)) }
    }

    async fn register_gathered(self: Arc<Self>, writer: Writer) {
        let (groups, answers): (_, Vec<_>) =
            self.gathered.lock().remove(&writer).into_iter().flatten().unzip();
        let result = answered(self.ask(Register { writer, groups }).await).map_err(|error| match error {
            // Producers know this one only from their coordinator.
            ResponseError::ProducerFenced => ResponseError::InvalidProducerEpoch,
            ResponseError::NotCoordinator => ResponseError::CoordinatorNotAvailable,
            other => other,
        });
        for answer in answers {
            let _ = answer.send(result);
        }
    }

    async fn ask(&self, call: Register) -> Option<Result<i64, i16>> {
        match coordinator_of(&self.core, &call.writer.id)? {
            node if node == self.core.id() => self.here.get()?.upgrade()?.register_here(call).await.ok(),
            node => self.core.caller.call_within(PATIENCE, node, call).await,
        }
    }
}

impl Transactions {
    /// Answers the leader of partitions.
    pub(crate) async fn register_here(self: Arc<Self>, call: Register) -> Result<Result<i64, i16>, String> {
        let image = self.core.metadata.image();
        let name =
            |group: &GroupId| image.partition(*group).map(|(topic, index, _)| (topic.name.clone(), index));
        let partitions: Option<Partitions> = call.groups.iter().map(name).collect();
        let partitions = partitions.ok_or("the coordinator does not know the partition")?;
        let Writer { id, producer, protocol } = call.writer;
        Ok(self
            .coordinator
            .register(&id, producer, &partitions, protocol)
            .await
            .map_err(|error| error.code()))
    }
}
