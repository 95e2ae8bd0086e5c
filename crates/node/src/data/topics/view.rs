//! Topics and brokers as clients see them: the metadata, combined with which nodes are alive and which lead now.

use std::collections::BTreeSet;
use std::sync::{Arc, Weak};

use uuid::Uuid;

use super::Topics;
use chronik_kafka::backend::{BrokerInfo, ClusterInfo, PartitionInfo, Reassignment, TopicInfo};
use chronik_log::epochs::leader_epoch;
use chronik_metadata::{Broker, Partition, Topic, brokers_of};

/// A topic as clients see it, and what it was made from.
pub(crate) struct Cached {
    /// Keeps the topic's address from being reused.
    topic: Weak<Topic>,
    is_standby: bool,
    leadership: u64,
    info: Arc<TopicInfo>,
}

impl Topics {
    /// The cluster as clients of this listener see it.
    pub fn cluster_info(&self, listener: &str) -> ClusterInfo {
        let image = self.context.metadata.image();
        // A node that is cut off cannot tell which brokers are alive. Its clients may still reach the others, so it lists all of
        // them.
        let is_cut_off = !self.context.metadata.hears_a_majority();
        let (alive, down): (Vec<_>, Vec<_>) =
            image.brokers().values().partition(|b| is_cut_off || self.context.liveness.is_alive(b.id));
        let stopped = if down.is_empty() { BTreeSet::new() } else { self.context.liveness.stopped_peers() };
        let stopped = down.into_iter().map(|broker| broker.id).filter(|id| stopped.contains(id)).collect();
        let brokers: Vec<_> = alive.into_iter().filter_map(|broker| broker_info(broker, listener)).collect();
        // librdkafka waits for a missing controller without requesting metadata again. Every node forwards changes, so this
        // one stands in during an election.
        let candidates = [self.context.metadata.leader(), (!is_cut_off).then(|| self.context.id())];
        let controller = candidates.into_iter().flatten().find(|id| brokers.iter().any(|it| it.id == *id));
        ClusterInfo {
            cluster_id: image.cluster_id().unwrap_or_default().to_owned(),
            controller,
            brokers,
            stopped,
        }
    }

    /// Returns the brokers with their addresses for `listener`, whether or not they are alive.
    pub fn registered_brokers(&self, listener: &str) -> Vec<BrokerInfo> {
        self.context
            .metadata
            .image()
            .brokers()
            .values()
            .filter_map(|broker| broker_info(broker, listener))
            .collect()
    }

    /// The topic as clients see it. This is cached until the topic or a leadership changes, so that the cost of a produce
    /// request does not grow with the number of partitions.
    pub fn topic_info(&self, topic: &Topic) -> Arc<TopicInfo> {
        let (image, leadership) = (self.context.metadata.image(), self.context.liveness.generation());
        let is_standby = image.following().is_some();
        if let Some(cached) = self.infos.read().get(&topic.id)
            && std::ptr::eq(cached.topic.as_ptr(), topic)
            && (cached.is_standby, cached.leadership) == (is_standby, leadership)
        {
            return cached.info.clone();
        }
        let info = self.make_topic_info(topic);
        if let Some(current) = image.topic_by_id(&topic.id).filter(|it| std::ptr::eq(Arc::as_ptr(it), topic))
        {
            let cached =
                Cached { topic: Arc::downgrade(current), is_standby, leadership, info: info.clone() };
            self.infos.write().insert(topic.id, cached);
        }
        info
    }

    /// Drops the cached entries of deleted topics, which are among the `changed` ones if those are known.
    pub fn forget_deleted(&self, changed: Option<&BTreeSet<Uuid>>) {
        let (image, mut infos) = (self.context.metadata.image(), self.infos.write());
        match changed {
            Some(changed) => changed.iter().for_each(|id| drop(infos.remove(id))),
            None => infos.retain(|id, _| image.topic_by_id(id).is_some()),
        }
    }

    fn make_topic_info(&self, topic: &Topic) -> Arc<TopicInfo> {
        let partitions = (0..).zip(&topic.partitions).map(|(i, p)| self.partition_info(i, p)).collect();
        Arc::new(TopicInfo { name: topic.name.clone(), id: topic.id, internal: topic.internal, partitions })
    }

    fn partition_info(&self, index: i32, partition: &Partition) -> PartitionInfo {
        let mut replicas = if partition.is_reassigning() {
            reassignment(String::new(), index, partition).replicas
        } else {
            brokers_of(&partition.replicas)
        };
        // Java consumers read only from a broker that is listed as a replica.
        for replica in &partition.read_replicas {
            if !replicas.contains(&replica.broker) {
                replicas.push(replica.broker);
            }
        }
        let offline = replicas.iter().copied().filter(|b| !self.context.liveness.is_alive(*b)).collect();
        let is_served = self.context.metadata.image().is_readable(partition);
        match self.context.liveness.advertised_leadership(partition.group).filter(|_| is_served) {
            Some(l) => {
                // In the order of assignment, as Kafka shows it.
                let isr = replicas
                    .iter()
                    .copied()
                    .filter(|b| l.isr.contains(b) || l.read_isr.contains(b))
                    .collect();
                let leader_epoch = leader_epoch(l.term);
                PartitionInfo { index, leader: Some(l.leader), leader_epoch, replicas, isr, offline }
            }
            None => {
                PartitionInfo { index, leader: None, leader_epoch: -1, replicas, isr: Vec::new(), offline }
            }
        }
    }
}

/// Where clients of this listener reach the broker; `None`: it has no such listener.
pub(crate) fn broker_info(broker: &Broker, listener: &str) -> Option<BrokerInfo> {
    let address = broker.kafka(listener)?;
    let (host, port) = (address.host.clone(), address.port);
    Some(BrokerInfo { id: broker.id, host, port, rack: broker.rack.clone() })
}

/// A partition that moves, as KIP-455 shows it.
pub fn reassignment(topic: String, index: i32, partition: &Partition) -> Reassignment {
    let leaving = partition.moving.as_ref().map_or_default(|m| brokers_of(&m.leaving));
    Reassignment::new(
        topic,
        index,
        &brokers_of(&partition.replicas),
        &brokers_of(partition.target()),
        &leaving,
    )
}
