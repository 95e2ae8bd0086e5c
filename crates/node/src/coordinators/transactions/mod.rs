//! Transactions: this node's coordinator, and what coordinators and the leaders of partitions say to each other. What is on whose disk at
//! each step stands in [`chronik_coordinator::transactions`].
//!
//! - [`crate::data::transaction_registrar`]: a leader asks the coordinator before it takes the first batch of a
//!   transaction;
//! - [`markers`]: the coordinator sends the outcome to the leaders;
//! - [`unfinished`]: which transactions the coordinators know; [`abandoned`]: leaders end those that none knows;
//! - [`recovered`]: leaders end those whose markers a recovery may have lost;
//! - [`incomplete`]: the metadata leader reports those that a recovery may have split, and holds their ids;
//! - [`admin`]: the requests of the admin API. Those of Kafka clients are in the broker's `api/transactions`.

mod abandoned;
pub mod admin;
mod incomplete;
mod markers;
mod recovered;
pub mod unfinished;

use std::sync::Arc;

use crate::base::context::Context;
use crate::coordinators::groups::ConsumerGroups;
use crate::coordinators::state_topic::StateTopic;
use chronik_cluster::calls::PeerError;
use chronik_config::settings;
use chronik_coordinator::transactions::{Partitions, TransactionCoordinator};
use chronik_metadata::TRANSACTION_STATE;
use chronik_raft::GroupId;
use markers::Markers;

use crate::data::transaction_registrar::{Register, Registrar, Writer};
pub use abandoned::start_tasks;

/// The service for transactions.
pub struct Transactions {
    /// The node on which the service runs.
    pub context: Arc<Context>,
    /// Coordinates the transactional ids whose partition of `__transaction_state` this node leads.
    pub coordinator: TransactionCoordinator<StateTopic, Markers>,
    markers: Arc<Markers>,
    /// Registers the partitions that this node leads with the coordinators of transactions.
    pub registrar: Arc<Registrar>,
    seen: abandoned::FirstSeenTimes,
}

impl Transactions {
    /// Creates the service, with a coordinator that keeps its state in `__transaction_state`.
    pub fn new(groups: Arc<ConsumerGroups>, registrar: Arc<Registrar>) -> Arc<Self> {
        let (context, topics) = (groups.context.clone(), groups.topics.clone());
        let log = Arc::new(StateTopic::new(&context, TRANSACTION_STATE));
        let markers = Arc::new(Markers { context: context.clone(), topics, groups });
        let coordinator = TransactionCoordinator::new(
            log,
            markers.clone(),
            context.config.get(&settings::TRANSACTION_MAX_TIMEOUT_MS),
            context.config.get(&settings::TRANSACTIONAL_ID_EXPIRATION),
            context.resources.transactions(),
        );
        Arc::new(Self {
            context,
            coordinator,
            markers,
            registrar,
            seen: abandoned::FirstSeenTimes::default(),
        })
    }

    /// Answers the leader of partitions.
    pub async fn register_here(self: Arc<Self>, call: Register) -> Result<Result<i64, i16>, PeerError> {
        let image = self.context.metadata.image();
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

/// Names a producer for an operator, by its transactional id if that is known.
pub fn producer_name(producer_id: i64, transactional_id: Option<&str>) -> String {
    match transactional_id.filter(|id| !id.is_empty()) {
        Some(id) => format!("'{}'", chronik_link::shown(id)),
        None => format!("producer {producer_id}"),
    }
}
