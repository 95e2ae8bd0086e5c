//! The admin API's responses about the cluster and its nodes.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::decimal;
use chronik_util::{HostPort, VersionRange};

/// `GET /admin/health`: whether this node is ready to serve.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Health {
    /// Whether the node is ready. The HTTP status is 200 or 503 accordingly.
    pub healthy: bool,
    /// The responding node.
    pub node_id: i32,
    /// Why not; empty if healthy.
    #[serde(default)]
    pub reasons: Vec<Reason>,
}

/// One reason for not being healthy.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Reason {
    /// A stable code, such as `no_metadata_leader`.
    pub code: String,
    /// A human-readable message that names the affected object.
    pub message: String,
}

/// `GET /admin/status`: the whole cluster, from any node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Status {
    /// The responding node.
    pub node_id: i32,
    /// The leader of the metadata group, if there is one.
    pub leader_id: Option<i32>,
    /// Whether the responding node is that leader.
    pub is_leader: bool,
    /// The cluster's id, once it has one.
    #[serde(default)]
    pub cluster_id: Option<String>,
    /// The cluster's feature level. Features of a higher level are rejected. It is raised automatically some
    /// time after the last node is upgraded.
    #[serde(default)]
    pub feature_level: u32,
    /// All nodes, registered or invited, by id.
    pub nodes: Vec<NodeStatus>,
    /// All partitions, by topic and number.
    pub partitions: Vec<PartitionStatus>,
}

/// A node in [`Status`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct NodeStatus {
    /// Its id.
    pub node_id: i32,
    /// The address for Kafka clients.
    pub kafka: HostPort,
    /// The address for replication traffic.
    pub wal: HostPort,
    /// The address for Raft control traffic.
    pub raft: HostPort,
    /// The address of the admin API.
    #[serde(default)]
    pub admin: Option<HostPort>,
    /// Whether the responding node is in contact with it.
    pub alive: bool,
    /// The rack (failure domain).
    #[serde(default)]
    pub rack: Option<String>,
    /// The software version.
    #[serde(default)]
    pub version: String,
    /// The feature levels that it supports; absent if it has not joined.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub feature_levels: Option<VersionRange>,
    /// The membership state.
    #[serde(default)]
    pub state: NodeState,
}

/// Where a node is between being invited and being removed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum NodeState {
    /// A full member, whether up or down.
    #[default]
    Active,
    /// The node is being removed (decommissioned): its replicas move away, and no new ones are placed on it.
    /// Unrelated to `drained`, which only moves leaderships.
    Draining,
    /// Invited by `add-node`, but not started yet.
    Invited,
}

/// A partition in [`Status`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct PartitionStatus {
    /// The topic name.
    pub topic: String,
    /// The partition number.
    pub partition: i32,
    /// The broker that leads it, if one does.
    pub leader: Option<i32>,
    /// The brokers that hold it, the preferred leader first.
    pub replicas: Vec<i32>,
    /// The replicas in sync, in the order of `replicas`.
    pub isr: Vec<i32>,
    /// The leader's epoch, which is its Raft term.
    #[serde(default)]
    pub leader_epoch: Option<i32>,
    /// The high watermark. Absent where the responding node does not know it.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "decimal::deserialize")]
    pub high_watermark: Option<i64>,
    /// The log start offset; absent as `high_watermark` is.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "decimal::deserialize")]
    pub log_start_offset: Option<i64>,
    /// The brokers that are to hold it and are not all caught up yet; empty
    /// unless the partition is being moved.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub adding: Vec<i32>,
    /// The brokers that will no longer hold it once the move is done.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub removing: Vec<i32>,
}

/// `GET /admin/cluster/members`: the members of the metadata group.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Members {
    /// The cluster's id, once it has one.
    pub cluster_id: Option<String>,
    /// The leader of the metadata group, if there is one.
    pub leader_id: Option<i32>,
    /// All members, by id.
    pub members: Vec<Member>,
}

/// One of the [`Members`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Member {
    /// Its id.
    pub node_id: i32,
    /// Its role in the metadata group.
    pub role: Role,
    /// The address for Kafka clients.
    pub kafka: HostPort,
    /// The address for replication traffic.
    pub wal: HostPort,
    /// The address for Raft control traffic.
    pub raft: HostPort,
    /// The address of the admin API.
    #[serde(default)]
    pub admin: Option<HostPort>,
    /// Whether the responding node is in contact with it.
    pub alive: bool,
}

/// A member's role in a Raft group.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[schema(as = RaftRole)]
pub enum Role {
    /// It decides the order of the log.
    Leader,
    /// It votes.
    Follower,
    /// It receives the log but does not vote.
    Learner,
}

/// The JSON that commands print: a response with its kind and version.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Envelope<T> {
    /// The type of the payload.
    pub kind: String,
    /// Incremented when a field changes its meaning.
    pub version: u32,
    /// The response.
    #[serde(flatten)]
    pub body: T,
}
