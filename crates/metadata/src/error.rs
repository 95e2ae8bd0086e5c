//! The reasons why a command is rejected. They are part of a command's result, so they are data: the same on
//! every broker, and sent from the leader to the proposer.

use chronik_error_code::ErrorCode;
use chronik_util::{HostPort, VersionRange};
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::broker::BrokerId;
use super::level::Level;
use super::topic_config::ConfigError;

/// Why a command was rejected. A rejected command leaves the image unchanged.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum MetadataError {
    /// A topic of that name exists.
    #[error("topic '{name}' already exists")]
    TopicExists {
        /// The name.
        name: String,
    },
    /// Another topic has the id that the proposer generated.
    #[error("topic id {id} already belongs to topic '{owner}'; propose again with a new id")]
    TopicIdTaken {
        /// The id.
        id: Uuid,
        /// Its topic.
        owner: String,
    },
    /// The name breaks Kafka's rules.
    #[error("topic name '{name}' is invalid: {reason}")]
    InvalidTopicName {
        /// The name, cut to a readable length.
        name: String,
        /// Which rule.
        reason: String,
    },
    /// The topic does not exist (any more).
    #[error("no topic has the id {id}; it may have been deleted")]
    UnknownTopic {
        /// The id.
        id: Uuid,
    },
    /// The number of partitions is not possible.
    #[error("{reason}")]
    InvalidPartitions {
        /// Why.
        reason: String,
    },
    /// The replication factor is not possible.
    #[error("{reason}")]
    InvalidReplicationFactor {
        /// Why.
        reason: String,
    },
    /// The explicit assignment is inconsistent.
    #[error("{reason}")]
    InvalidReplicaAssignment {
        /// Why.
        reason: String,
    },
    /// A topic setting was rejected.
    #[error(transparent)]
    InvalidConfig(#[from] ConfigError),
    /// Another API key has the id that the proposer generated.
    #[error("another API key has the id {id}; create it again")]
    KeyExists {
        /// The id.
        id: String,
    },
    /// A limit that protects the cluster would be exceeded.
    #[error("{reason}")]
    LimitReached {
        /// Which limit, and what to do.
        reason: String,
    },
    /// The broker id belongs to another data directory.
    #[error(
        "broker id {id} is registered by another data directory (it is {registered}, this one is {offered}); \
         start this node with an unused node_id, or with its original data directory"
    )]
    BrokerIdTaken {
        /// The broker id.
        id: BrokerId,
        /// The directory that has it.
        registered: Uuid,
        /// The directory that asked.
        offered: Uuid,
    },
    /// The broker is neither a member nor invited.
    #[error(
        "node {id} is not a member of this cluster (the members are {}) and has not been invited; \
         invite it first: chronikctl add-node {id}",
        listed(members)
    )]
    NotInvited {
        /// The broker id.
        id: BrokerId,
        /// The ids of the members.
        members: Vec<BrokerId>,
    },
    /// The data directory is that of a removed or replaced broker.
    #[error(
        "data directory {directory} belonged to node {owner}, which has since been removed from the cluster or \
         replaced; it cannot be reused: set it aside until all partitions are available, and start node {id} \
         with an empty data directory"
    )]
    DirectoryRetired {
        /// The broker id that asked.
        id: BrokerId,
        /// The directory that it asked with.
        directory: Uuid,
        /// Whose directory it was.
        owner: BrokerId,
    },
    /// Another data directory would replace one that a partition needs.
    #[error(
        "partition {partition} has no majority without the previous data directory of node {id}: mount its volume"
    )]
    DirectoryNeeded {
        /// The broker id.
        id: BrokerId,
        /// One such partition.
        partition: String,
    },
    /// A renewal does not name the broker's present metadata replica.
    #[error("the metadata replica of node {id} has the incarnation {incarnation} by now")]
    StaleRenewal {
        /// The broker id.
        id: BrokerId,
        /// The present incarnation.
        incarnation: u32,
    },
    /// No broker of that id is registered.
    #[error("no node has the id {id}; the nodes are {}", listed(known))]
    UnknownBroker {
        /// The broker id.
        id: BrokerId,
        /// Those that are registered.
        known: Vec<BrokerId>,
    },
    /// The broker id is in use under other addresses.
    #[error(
        "node {id} {} with other addresses (Raft at {raft}); use an unused node id, or remove that node first",
        if *.invited { "has been invited" } else { "is a member of the cluster" }
    )]
    BrokerExists {
        /// The broker id.
        id: BrokerId,
        /// Whether it is only invited.
        invited: bool,
        /// Where other nodes reach it with control traffic.
        raft: HostPort,
    },
    /// An address belongs to another broker.
    #[error(
        "node {id} cannot have the address {address}: node {owner} uses it; give every node its own addresses"
    )]
    AddressTaken {
        /// The broker id that asked.
        id: BrokerId,
        /// The address.
        address: HostPort,
        /// The broker, or invited broker, that has it.
        owner: BrokerId,
    },
    /// The broker cannot be removed while it holds replicas.
    #[error(
        "node {id} still holds replicas of {partitions} partition(s), {example} among them; \
         it can be removed once they have moved"
    )]
    BrokerInUse {
        /// The broker id.
        id: BrokerId,
        /// How many partitions name it.
        partitions: u64,
        /// One of them.
        example: String,
    },
    /// The broker is not being decommissioned, so it cannot be removed.
    #[error("node {id} is not being removed; start its removal first: chronikctl remove-node {id}")]
    BrokerNotDraining {
        /// The broker id.
        id: BrokerId,
    },
    /// The last broker of a cluster cannot be removed.
    #[error("node {id} is the last one and cannot be removed; add another node first")]
    LastBroker {
        /// The broker id.
        id: BrokerId,
    },
    /// A topic would have more replicas than there are brokers.
    #[error(
        "without node {id}, {remaining} node(s) would remain, but topic '{topic}' has replication factor \
         {replication_factor}; add a node first, or lower the topic's replication factor"
    )]
    TooFewBrokers {
        /// The broker that was to be removed.
        id: BrokerId,
        /// How many would remain.
        remaining: u64,
        /// The topic with the highest replication factor.
        topic: String,
        /// That factor.
        replication_factor: u64,
    },
    /// Another operation is being carried out.
    #[error(
        "operation {operation} ({what}) is running, and only one can run at a time; wait for it or cancel it"
    )]
    OperationRunning {
        /// Its number.
        operation: u64,
        /// What it does.
        what: String,
    },
    /// The operation is not known (any more).
    #[error("no operation has the number {id}; only recent operations are kept")]
    UnknownOperation {
        /// The number.
        id: u64,
    },
    /// The partition has another target than the command says (any more).
    #[error(
        "partition {partition} has been reassigned or deleted in the meantime; retry with the latest metadata"
    )]
    StaleMove {
        /// The partition's group.
        group: u64,
        /// The partition as shown to operators.
        partition: String,
    },
    /// The new credential keeps an earlier password that is not the user's current one (any more).
    #[error("the password of user {user} was changed concurrently; repeat the request to overwrite it")]
    StalePassword {
        /// The user's name.
        user: String,
    },
    /// A value that is to be reverted is not the one that the change had set.
    #[error("{name} has changed since: expected {expected}, found {found}")]
    ChangedSince {
        /// The value's name.
        name: String,
        /// The value that the change had set.
        expected: String,
        /// The present value.
        found: String,
    },
    /// A majority of the partition's replicas is left, so it needs no recovery.
    #[error(
        "a majority of the replicas of partition {partition} is not lost: start their nodes and they will elect a leader"
    )]
    MajorityLeft {
        /// The partition as shown to operators.
        partition: String,
    },
    /// A topic of that name does not exist.
    #[error("topic '{name}' does not exist")]
    UnknownTopicName {
        /// The name, cut to a readable length.
        name: String,
    },
    /// The command needs a newer feature level than the one in force, because not every broker could read it.
    #[error(
        "this needs feature level {needed}, and the cluster is at level {level}; {}",
        upgrade_hint(behind)
    )]
    LevelTooLow {
        /// The level that introduced it.
        needed: Level,
        /// The level in force.
        level: Level,
        /// The brokers that do not know the needed one.
        behind: Vec<BrokerId>,
    },
    /// Some brokers do not know the feature level that was asked for.
    #[error("the cluster cannot be upgraded to feature level {level}; {}", upgrade_hint(behind))]
    LevelUnknown {
        /// The level.
        level: Level,
        /// Those that do not know it.
        behind: Vec<BrokerId>,
    },
    /// The broker does not know the feature level in force: it could not read the metadata.
    #[error(
        "node {id} runs version {version}, which supports feature level {known}, and the cluster is at feature level {level}; \
         start it with {}",
        if known.newest < *level { "the version that the other nodes run" } else { "an older version, and upgrade in steps" }
    )]
    BrokerLacksLevel {
        /// The broker id.
        id: BrokerId,
        /// The version of its software.
        version: String,
        /// The levels that it knows.
        known: VersionRange,
        /// The level in force.
        level: Level,
    },
    /// Clients cannot create, grow or delete a topic that belongs to the brokers.
    #[error("{reason}")]
    InternalTopic {
        /// What cannot be done with it.
        reason: String,
    },
    /// The setting would ruin a topic that belongs to the brokers.
    #[error("{reason}")]
    InternalTopicSetting {
        /// Which, and what can be set.
        reason: String,
    },
    /// Only the schema registry changes its topic.
    #[error("{} is the topic of the schema registry: it cannot be {operation}", crate::SCHEMAS)]
    RegistryTopic {
        /// What cannot be done with it.
        operation: String,
    },
    /// A value that no correct proposer sends.
    #[error("{reason}")]
    InvalidRequest {
        /// What is wrong with it.
        reason: String,
    },
}

impl MetadataError {
    /// Returns the stable name of this kind of error.
    pub fn code(&self) -> ErrorCode {
        match self {
            Self::TopicExists { .. } => ErrorCode::TopicExists,
            Self::TopicIdTaken { .. } => ErrorCode::TopicIdTaken,
            Self::InvalidTopicName { .. } => ErrorCode::InvalidTopicName,
            Self::UnknownTopic { .. } | Self::UnknownTopicName { .. } => ErrorCode::UnknownTopic,
            Self::InvalidPartitions { .. } => ErrorCode::InvalidPartitions,
            Self::InvalidReplicationFactor { .. } => ErrorCode::InvalidReplicationFactor,
            Self::InvalidReplicaAssignment { .. } => ErrorCode::InvalidReplicaAssignment,
            Self::InvalidConfig(_) => ErrorCode::InvalidConfig,
            Self::KeyExists { .. } => ErrorCode::KeyExists,
            Self::LimitReached { .. } => ErrorCode::LimitReached,
            Self::BrokerIdTaken { .. } => ErrorCode::NodeIdTaken,
            Self::NotInvited { .. } => ErrorCode::NotInvited,
            Self::DirectoryRetired { .. } => ErrorCode::DirectoryRetired,
            Self::DirectoryNeeded { .. } => ErrorCode::DirectoryNeeded,
            Self::StaleRenewal { .. } => ErrorCode::StaleRenewal,
            Self::UnknownBroker { .. } => ErrorCode::UnknownNode,
            Self::BrokerExists { .. } => ErrorCode::NodeExists,
            Self::AddressTaken { .. } => ErrorCode::AddressTaken,
            Self::BrokerInUse { .. } => ErrorCode::BrokerInUse,
            Self::BrokerNotDraining { .. } => ErrorCode::NodeNotBeingRemoved,
            Self::LastBroker { .. } | Self::TooFewBrokers { .. } => ErrorCode::TooFewNodes,
            Self::OperationRunning { .. } => ErrorCode::OperationRunning,
            Self::UnknownOperation { .. } => ErrorCode::UnknownOperation,
            Self::StaleMove { .. } => ErrorCode::StaleMove,
            Self::StalePassword { .. } => ErrorCode::StalePassword,
            Self::ChangedSince { .. } => ErrorCode::ChangedSince,
            Self::MajorityLeft { .. } => ErrorCode::MajorityLeft,
            Self::LevelTooLow { .. } => ErrorCode::FeatureLevelTooLow,
            Self::LevelUnknown { .. } | Self::BrokerLacksLevel { .. } => ErrorCode::FeatureLevelUnknown,
            Self::InternalTopic { .. } | Self::InternalTopicSetting { .. } | Self::RegistryTopic { .. } => {
                ErrorCode::InternalTopic
            }
            Self::InvalidRequest { .. } => ErrorCode::InvalidRequest,
        }
    }
}

fn upgrade_hint(behind: &[BrokerId]) -> String {
    if behind.is_empty() {
        return "all nodes support that level, and the cluster will upgrade to it automatically".into();
    }
    format!("these nodes do not support it and must be upgraded first: {}", listed(behind))
}

/// Formats broker ids for messages: `1, 2, 3`.
pub fn listed(ids: &[BrokerId]) -> String {
    ids.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ")
}

/// Names nodes in messages: `node 1`, `nodes 1, 2`.
pub fn named_nodes(ids: &[BrokerId]) -> String {
    format!("node{} {}", if ids.len() == 1 { "" } else { "s" }, listed(ids))
}
