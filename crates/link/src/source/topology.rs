//! The brokers, topics and partition leaders of a source.

use std::collections::BTreeMap;
use std::sync::Arc;

use chronik_util::HostPort;
use kafka_protocol::messages::MetadataRequest;
use kafka_protocol::messages::metadata_request::MetadataRequestTopic;
use kafka_protocol::messages::metadata_response::MetadataResponseTopic;
use uuid::Uuid;

use super::{Source, SourceError, SourceFuture, topic_name};
use crate::shown;

/// The first version that has topic ids. Only brokers that know it are trusted not to create the topics of a request.
const WITH_TOPIC_IDS: i16 = 10;

/// The source as one of its brokers describes it.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Topology {
    /// The cluster's id.
    pub cluster: Option<String>,
    /// The brokers that are up.
    pub brokers: Vec<i32>,
    /// The topics that the link's user may describe.
    pub topics: BTreeMap<String, SourceTopic>,
}

/// A topic of the source.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct SourceTopic {
    /// Nil if the source has no topic ids.
    pub id: Uuid,
    /// Whether it belongs to the brokers themselves.
    pub is_internal: bool,
    /// The leader of each partition.
    pub leaders: Vec<Option<Leader>>,
}

/// The leader of a partition.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Leader {
    /// Its broker id.
    pub broker: i32,
    /// Its epoch; −1 if the source has none.
    pub epoch: i32,
}

/// A partition of the source, and where it is read.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Place {
    /// The topic's name.
    pub topic: Arc<str>,
    /// The topic's id, or nil.
    pub id: Uuid,
    /// The partition's number.
    pub partition: i32,
    /// Its leader.
    pub leader: Leader,
}

/// Why a partition cannot be read.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum Unplaced {
    /// There is no such partition.
    #[error("the source has deleted the topic, or hides it from the link's user")]
    Missing,
    /// The topic has another id.
    #[error("the source's topic was deleted and created again")]
    Recreated,
    /// The partition is offline.
    #[error("the partition has no leader at the source")]
    NoLeader,
}

impl SourceTopic {
    /// Whether this is the topic that had the id `id`, as far as ids tell.
    pub fn is(&self, id: Uuid) -> bool {
        self.id == id || self.id.is_nil() || id.is_nil()
    }
}

impl Topology {
    /// Finds a partition of the topic that had the id `id`.
    pub fn place(&self, name: &str, id: Uuid, partition: i32) -> Result<Place, Unplaced> {
        let topic = self.topics.get(name).ok_or(Unplaced::Missing)?;
        if !topic.is(id) {
            return Err(Unplaced::Recreated);
        }
        let leader =
            topic.leaders.get(partition as usize).ok_or(Unplaced::Missing)?.ok_or(Unplaced::NoLeader)?;
        Ok(Place { topic: name.into(), id: topic.id, partition, leader })
    }
}

impl Source {
    /// Describes at least these topics; `None`: all.
    pub fn topology<'a>(&'a self, topics: Option<&'a [&'a str]>) -> SourceFuture<'a, Topology> {
        Box::pin(async move {
            let named = |name: &&str| MetadataRequestTopic::default().with_name(Some(topic_name(name)));
            let request = |version| {
                let topics = topics
                    .filter(|_| version >= WITH_TOPIC_IDS)
                    .map(|names| names.iter().map(named).collect());
                // Versions before 4 have no such flag, and the encoder insists on its default.
                (
                    version,
                    MetadataRequest::default()
                        .with_topics(topics)
                        .with_allow_auto_topic_creation(version < 4),
                )
            };
            let response = self.call_any(request).await?;
            // A broker that is cut off from its cluster still responds, so the next request goes to another.
            let mut partitions = response.topics.iter().flat_map(|topic| &topic.partitions);
            if response.controller_id.0 < 0 || partitions.any(|partition| partition.leader_id.0 < 0) {
                self.rotate();
            }
            SourceError::check(response.error_code)?;
            let cluster = response.cluster_id.as_deref().map(shown);
            if let Some(expected) =
                self.cluster.as_ref().filter(|expected| cluster.as_ref() != Some(expected))
            {
                let found = cluster.unwrap_or_default();
                let error =
                    SourceError::new(format_args!("the address leads to cluster {found}, not to {expected}"));
                return Err(SourceError { remedy: "a link keeps its source; create another link", ..error });
            }
            let address =
                |host: &str, port| HostPort::new(host, u16::try_from(port).unwrap_or_default()).to_string();
            let brokers: BTreeMap<_, _> =
                response.brokers.iter().map(|it| (it.node_id.0, address(&it.host, it.port))).collect();
            let topics = response.topics.iter().filter_map(topic).collect();
            let topology = Topology { cluster, brokers: brokers.keys().copied().collect(), topics };
            let mut state = self.state.lock();
            state.idle.retain(|address, _| {
                self.bootstrap.contains(address) || brokers.values().any(|it| it == address)
            });
            state.fetch_sizes.retain(|broker, _| brokers.contains_key(broker));
            state.brokers = brokers;
            Ok(topology)
        })
    }
}

fn topic(topic: &MetadataResponseTopic) -> Option<(String, SourceTopic)> {
    let name = topic.name.as_ref().filter(|_| !topic.partitions.is_empty())?;
    let mut leaders = vec![None; topic.partitions.len()];
    for partition in topic.partitions.iter().filter(|partition| partition.leader_id.0 >= 0) {
        if let Some(leader) = leaders.get_mut(partition.partition_index as usize) {
            *leader = Some(Leader { broker: partition.leader_id.0, epoch: partition.leader_epoch });
        }
    }
    Some((
        name.as_str().to_owned(),
        SourceTopic { id: topic.topic_id, is_internal: topic.is_internal, leaders },
    ))
}
