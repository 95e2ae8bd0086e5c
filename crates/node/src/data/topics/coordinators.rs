//! The topics whose leaders are coordinators: `__consumer_offsets` and `__transaction_state`. Each is created when it is first needed.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use kafka_protocol::error::ResponseError;

use super::view::broker_info;
use super::{METADATA_TIMEOUT, NewTopic, Topics};
use chronik_cluster::ProposalError;
use chronik_coordinator::partition_for;
use chronik_kafka::backend::{BrokerInfo, Coordinated, Failure};
use chronik_metadata::{
    BrokerId, CONSUMER_OFFSETS, MetadataError, Partition, TRANSACTION_STATE, Topic, brokers_of,
};

impl Topics {
    /// Returns an internal topic, and creates it if need be.
    pub async fn ensure_state_topic(&self, name: &str) -> Result<Arc<Topic>, ProposalError> {
        if let Some(topic) = self.context.metadata.image().topic(name) {
            return Ok(topic.clone());
        }
        let new = NewTopic { name: name.to_owned(), ..NewTopic::default() };
        match self.create(new, false, METADATA_TIMEOUT).await {
            Ok(_) | Err(ProposalError::Refused(MetadataError::TopicExists { .. })) => {}
            Err(error) => return Err(error),
        }
        self.context.wait_until_applied(METADATA_TIMEOUT, |image| image.topic(name).is_some()).await;
        self.context.metadata.image().topic(name).cloned().ok_or(ProposalError::TimedOut(METADATA_TIMEOUT))
    }

    /// The coordinator of each group or transactional id, as clients of this listener reach it.
    pub async fn find_coordinators(
        &self,
        listener: &str,
        kind: Coordinated,
        keys: &[String],
    ) -> Vec<Result<BrokerInfo, Failure>> {
        let unavailable = |why: &str| Err(Failure::new(ResponseError::CoordinatorNotAvailable, why));
        let name = match kind {
            Coordinated::Group => CONSUMER_OFFSETS,
            Coordinated::Transaction => TRANSACTION_STATE,
        };
        let topic = match self.ensure_state_topic(name).await {
            Ok(topic) => topic,
            Err(e) => return vec![unavailable(&e.to_string()); keys.len()],
        };
        let image = self.context.metadata.image();
        let turn = self.coordinator_lookups.fetch_add(1, Ordering::Relaxed);
        let coordinator = |key: &String| {
            let index = partition_for(key, topic.partitions.len() as u32)?;
            let leader = self.likely_leader(topic.partitions.get(index as usize)?, turn)?;
            broker_info(image.broker(leader)?, listener)
        };
        let why =
            format!("the coordinator's partition of {name} has no leader reachable through this listener");
        keys.iter().map(|key| coordinator(key).map_or_else(|| unavailable(&why), Ok)).collect()
    }

    /// The leader of a coordinator's partition. An isolated node does not learn it, and librdkafka may keep asking that
    /// node. So it names the other replicas in turn; one that does not lead responds with `NOT_COORDINATOR`.
    fn likely_leader(&self, partition: &Partition, turn: usize) -> Option<BrokerId> {
        let known = self.context.liveness.advertised_leadership(partition.group).map(|led| led.leader);
        if known.is_some() || self.context.metadata.hears_a_majority() {
            return known;
        }
        let mut unheard = brokers_of(&partition.replicas);
        unheard.retain(|broker| !self.context.liveness.is_reachable(*broker));
        Some(unheard[turn.checked_rem(unheard.len())?])
    }
}
