//! Transactions: this node's coordinator, and what coordinators and the leaders of partitions say to each other. What is on whose disk at
//! each step stands in [`chronik_coordinator::transactions`].
//!
//! - [`registering`]: a leader asks the coordinator before it takes the first batch of a transaction;
//! - [`markers`]: the coordinator tells the leaders how it has ended;
//! - [`unfinished`]: which transactions the coordinators know; [`abandoned`]: leaders end those that none knows;
//! - [`for_kafka`]: the requests of Kafka's clients; [`for_operators`]: those of the admin API.

mod abandoned;
mod for_kafka;
mod for_operators;
mod markers;
mod registering;
#[cfg(test)]
mod tests;
mod unfinished;

use std::sync::Arc;

use kafka_protocol::error::ResponseError;

use super::consumer_groups::ConsumerGroups;
use super::core::Core;
use super::state_topic::StateTopic;
use super::topics::Topics;
use chronik_coordinator::partition_for;
use chronik_coordinator::transactions::TransactionCoordinator;
use chronik_metadata::{BrokerId, TRANSACTION_STATE};
use markers::Markers;

pub(crate) use abandoned::watch;
pub(crate) use registering::{Registrar, Writer};

/// The service for transactions.
pub(crate) struct Transactions {
    core: Arc<Core>,
    /// Coordinates the transactional ids whose partition of `__transaction_state` this node leads.
    pub(crate) coordinator: TransactionCoordinator<StateTopic, Markers>,
    markers: Arc<Markers>,
    registrar: Arc<Registrar>,
    seen: abandoned::Seen,
}

impl Transactions {
    pub(crate) fn new(
        core: Arc<Core>,
        topics: Arc<Topics>,
        groups: Arc<ConsumerGroups>,
        registrar: Arc<Registrar>,
    ) -> Arc<Self> {
        let log = Arc::new(StateTopic::new(&core, TRANSACTION_STATE));
        let markers = Arc::new(Markers { core: core.clone(), topics, groups });
        let coordinator = TransactionCoordinator::new(
            log,
            markers.clone(),
            core.config.transaction_max_timeout_ms,
            core.resources.transactions(),
        );
        let service =
            Arc::new(Self { core, coordinator, markers, registrar, seen: abandoned::Seen::default() });
        service.registrar.ask_here(&service);
        service
    }
}

/// The node that coordinates a transactional id, as far as this one knows.
fn coordinator_of(core: &Core, id: &str) -> Option<BrokerId> {
    let image = core.metadata.image();
    let partitions = &image.topic(TRANSACTION_STATE)?.partitions;
    let index = partition_for(id, partitions.len() as u32)?;
    Some(core.leadership(partitions.get(index as usize)?.group)?.leader)
}

/// Reads what a coordinator has answered to a call; `None`: it has not.
fn answered<T>(reply: Option<Result<T, i16>>) -> Result<T, ResponseError> {
    let error = |code| ResponseError::try_from_code(code).unwrap_or(ResponseError::UnknownServerError);
    reply.ok_or(ResponseError::CoordinatorNotAvailable)?.map_err(error)
}
