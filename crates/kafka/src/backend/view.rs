//! The cluster, its topics, its settings and its clients, as protocol handlers see them.

use std::sync::Arc;

use kafka_protocol::error::ResponseError;
use uuid::Uuid;

/// A live broker, as clients reach it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BrokerInfo {
    /// Broker id.
    pub id: i32,
    /// Advertised host.
    pub host: String,
    /// Advertised port.
    pub port: u16,
    /// Rack, if configured.
    pub rack: Option<String>,
}

/// The cluster as this node knows it now, and as clients of one listener reach it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ClusterInfo {
    /// Cluster id.
    pub cluster_id: String,
    /// The broker for admin requests: the metadata leader, or this node during an election.
    pub controller: Option<i32>,
    /// The live brokers that have the listener, by ascending id.
    pub brokers: Vec<BrokerInfo>,
    /// The brokers that have announced a stop, and are no longer alive.
    pub stopped: Vec<i32>,
}

impl ClusterInfo {
    /// The live broker of this id, if it has the listener.
    pub fn broker(&self, id: i32) -> Option<&BrokerInfo> {
        let at = self.brokers.binary_search_by_key(&id, |broker| broker.id).ok()?;
        self.brokers.get(at)
    }

    /// Returns the leader of a partition, or the error for clients of this listener if they cannot reach one.
    pub(crate) fn leader(&self, partition: &PartitionInfo) -> Result<i32, ResponseError> {
        let leader = partition.leader.ok_or(ResponseError::LeaderNotAvailable)?;
        self.broker(leader).map(|broker| broker.id).ok_or(ResponseError::ListenerNotFound)
    }

    /// Returns the ISR of a partition. As in Kafka, a follower that stops leaves it together with the list of brokers,
    /// although the leader reports that a moment later.
    pub(crate) fn isr(&self, partition: &PartitionInfo) -> Vec<i32> {
        let stays = |id: &i32| partition.leader == Some(*id) || !self.stopped.contains(id);
        partition.isr.iter().copied().filter(stays).collect()
    }

    /// Returns the replicas of a partition that clients of this listener cannot reach.
    pub(crate) fn offline(&self, partition: &PartitionInfo) -> Vec<i32> {
        let is_offline = |id: &i32| partition.offline.contains(id) || self.broker(*id).is_none();
        partition.replicas.iter().copied().filter(is_offline).collect()
    }
}

/// One partition as this node knows it now.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PartitionInfo {
    /// Partition index.
    pub index: i32,
    /// The live leader, if there is one.
    pub leader: Option<i32>,
    /// Leader epoch.
    pub leader_epoch: i32,
    /// All replicas, the preferred leader first. During a reassignment these include the replicas being added
    /// and those being removed, as in [`Reassignment::replicas`](super::Reassignment::replicas).
    pub replicas: Vec<i32>,
    /// Replicas in sync.
    pub isr: Vec<i32>,
    /// Replicas whose broker is not alive.
    pub offline: Vec<i32>,
}

/// One topic as this node knows it now.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TopicInfo {
    /// Name.
    pub name: String,
    /// Topic id, never nil.
    pub id: Uuid,
    /// Whether the topic is internal to the broker (`__consumer_offsets`).
    pub internal: bool,
    /// Partitions, by ascending index.
    pub partitions: Vec<PartitionInfo>,
}

impl TopicInfo {
    /// The partition of this index.
    pub fn partition(&self, index: i32) -> Option<&PartitionInfo> {
        let at = self.partitions.binary_search_by_key(&index, |partition| partition.index).ok()?;
        self.partitions.get(at)
    }
}

/// The broker settings that this crate itself acts on.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Settings {
    /// `auto.create.topics.enable`.
    pub auto_create_topics: bool,
    /// `fetch.max.bytes`: the most record bytes in one Fetch response, even if the client requests more.
    pub fetch_max_bytes: usize,
    /// `num.partitions`: the number of partitions of a new topic if the client gives none.
    pub num_partitions: i32,
}

impl Default for Settings {
    fn default() -> Self {
        Self { auto_create_topics: true, fetch_max_bytes: 55 << 20, num_partitions: 1 }
    }
}

/// A client as access control lists and the audit log name it.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct Identity {
    /// The principal, such as `User:alice`.
    pub principal: Arc<str>,
    /// The client's IP address.
    pub host: Arc<str>,
}
