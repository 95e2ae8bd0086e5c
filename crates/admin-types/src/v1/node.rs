//! Nodes and their configuration.

use std::collections::BTreeMap;

use chronik_acl::Operation;
use chronik_util::HostPort;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::endpoint::{STALE, change_requests};
use super::partition::LeadershipMove;
use super::{Access, AclRule, AuditAction, ConfigView, Endpoint, EventKind, HttpMethod, Resource, Scope};
use crate::decimal;
use crate::types::{NodeState, Role};

/// Lists the nodes.
pub const LIST_NODES: Endpoint<(), NodeList, 0> =
    Endpoint::read("/admin/v1/nodes", Access::Read, &[Resource::Node(Scope::Any)])
        .acl(AclRule::Handler)
        .describe("nodes", "List nodes.")
        .query(&[STALE]);
/// Moves leaderships away from a node and keeps them away, so that the node can be stopped.
pub const DRAIN_NODE: Endpoint<DrainRequest, DrainAnswer> = Endpoint::change(
    HttpMethod::Post,
    "/admin/v1/nodes/{id}/drain",
    Access::Operator,
    &[Resource::Node(Scope::Path("id")), Resource::Topic(Scope::Any)],
    AuditAction::new("node.drain")
        .phrase("drained")
        .event(EventKind::NodeDrained)
        .undo_alternative("use chronikctl node undrain"),
    r#"{"dry_run": true, "reason": "a new disk"}"#,
)
.describe("nodes", "Drain a node: move its leaderships away and keep them away, so that it can be stopped.");
/// Lets a node lead partitions again.
pub const UNDRAIN_NODE: Endpoint<DrainRequest, DrainAnswer> = Endpoint::change(
    HttpMethod::Post,
    "/admin/v1/nodes/{id}/undrain",
    Access::Operator,
    &[Resource::Node(Scope::Path("id")), Resource::Topic(Scope::Any)],
    AuditAction::new("node.undrain")
        .phrase("undrained")
        .event(EventKind::NodeUndrained)
        .undo_alternative("use chronikctl node drain"),
    r#"{"dry_run": true, "reason": "a new disk"}"#,
)
.describe("nodes", "Let a drained node lead partitions again.");
/// Returns a node's configuration, without secrets.
pub const NODE_CONFIG: Endpoint<(), ConfigView> =
    Endpoint::read("/admin/v1/nodes/{id}/config", Access::Read, &[Resource::Node(Scope::Path("id"))])
        .acl(AclRule::Cluster(Operation::DescribeConfigs))
        .describe("nodes", "A node's configuration in force, without secrets.");
/// Describes a node.
pub const DESCRIBE_NODE: Endpoint<(), NodeView> =
    Endpoint::read("/admin/v1/nodes/{id}", Access::Read, &[Resource::Node(Scope::Path("id"))])
        .acl(AclRule::Nodes)
        .describe("nodes", "Describe a node.")
        .query(&[STALE]);

pub(super) const ACTIONS: &[AuditAction] = &[DRAIN_NODE.action(), UNDRAIN_NODE.action()];

change_requests!(DrainRequest);

/// `GET /admin/v1/nodes`.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct NodeList {
    /// Sorted by id.
    pub nodes: Vec<NodeInfo>,
}

impl NodeList {
    /// The nodes as dashboards get them.
    pub fn into_views(self) -> impl Iterator<Item = NodeView> {
        self.nodes.into_iter().map(|info| info.node)
    }
}

/// A node in the list of nodes.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct NodeInfo {
    /// The node.
    #[serde(flatten)]
    pub node: NodeView,
    /// Growth of the used disk space in the last ten minutes; negative if it shrank. Absent until the node has run that
    /// long.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub disk_growth_bytes_per_second: Option<i64>,
    /// Whether its program was compiled with optimisation; absent if the node does not report it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub optimised: Option<bool>,
    /// The first 50 variables and settings that it ignores, each in words; absent if it reports none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub configuration_warnings: Vec<String>,
    /// The advertised addresses of its further Kafka listeners, by name.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub listeners: BTreeMap<String, String>,
}

impl NodeInfo {
    /// Describes a node without the further fields.
    pub fn new(node: NodeView) -> Self {
        Self {
            node,
            disk_growth_bytes_per_second: None,
            optimised: None,
            configuration_warnings: Vec::new(),
            listeners: BTreeMap::new(),
        }
    }
}

/// A node's metadata and self-reported statistics. The statistics are absent while the node does not respond.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct NodeView {
    /// Its id.
    pub node_id: i32,
    /// The membership state.
    pub state: NodeState,
    /// Whether the node is drained: leaderships are kept away from it so that it can be stopped. Unrelated to
    /// the state `draining`, which means that it is being removed.
    #[serde(default)]
    pub drained: bool,
    /// Whether the responding node is in contact with it.
    pub alive: bool,
    /// Its role in the metadata group; absent if it has not joined.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub role: Option<Role>,
    /// The address for Kafka clients.
    pub kafka: HostPort,
    /// The address for replication traffic.
    pub wal: HostPort,
    /// The address for Raft control traffic.
    pub raft: HostPort,
    /// The address of the admin API.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub admin: Option<HostPort>,
    /// The rack (failure domain).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rack: Option<String>,
    /// The software version.
    #[serde(default)]
    pub version: String,
    /// Partitions that it leads.
    pub leaders: u64,
    /// Partitions that it holds.
    pub replicas: u64,
    /// Of these, partitions of which it is the preferred leader.
    pub preferred: u64,
    /// Partitions that it holds without being in sync.
    pub out_of_sync: u64,
    /// Bytes of record batches in the logs on it.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "decimal::deserialize")]
    pub log_bytes: Option<u64>,
    /// Size of the WAL's files, in bytes, preallocated space included.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "decimal::deserialize")]
    pub wal_bytes: Option<u64>,
    /// Free bytes of the fullest file system of the WAL and its segments.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "decimal::deserialize")]
    pub disk_free_bytes: Option<u64>,
    /// Size of that file system, in bytes.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "decimal::deserialize")]
    pub disk_total_bytes: Option<u64>,
    /// Resident memory of the process, in bytes.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "decimal::deserialize")]
    pub memory_bytes: Option<u64>,
    /// CPU time that the process uses, in percent of one core.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cpu_percent: Option<f64>,
    /// Cores that the process may use.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cores: Option<u32>,
    /// Memory of the machine, or the limit of the process's control group if that is lower, in bytes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub memory_total_bytes: Option<u64>,
    /// Seconds since its process started.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub uptime_seconds: Option<u64>,
    /// Its clock minus the responding node's, in milliseconds, accurate to half the round-trip time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub clock_offset_ms: Option<i64>,
    /// Bytes of record batches that producers append to partitions led by it, per second.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub bytes_in_per_second: Option<f64>,
    /// Records that producers append to partitions led by it, per second.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub records_in_per_second: Option<f64>,
    /// Bytes of record batches that it sends to consumers, per second.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub bytes_out_per_second: Option<f64>,
    /// Median produce latency, from request arrival until the response is ready, in microseconds, over the
    /// last minute. This and the other latencies are absent without samples.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub produce_p50_us: Option<u64>,
    /// 99th percentile of the produce latency.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub produce_p99_us: Option<u64>,
    /// 99th percentile of the time from proposal to commit in the Raft groups that it leads.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub commit_p99_us: Option<u64>,
    /// 99th percentile of the fsync latency.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fsync_p99_us: Option<u64>,
    /// Seconds until a disk is full, allowing for retention; absent if that is unknown, or if none will be.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub disk_full_in_seconds: Option<u64>,
    /// The earliest expiry of its admin API and inter-node certificates, in milliseconds since 1970; absent
    /// without TLS.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub certificate_expires_ms: Option<i64>,
}

/// `POST /admin/v1/nodes/{id}/drain` and `…/undrain`. The body may be empty.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct DrainRequest {
    /// Only report what would be done.
    #[serde(default)]
    pub dry_run: bool,
    /// Reason to record in the audit log.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
}

/// The response to a [`DrainRequest`]. The leaderships move in the background; they are done when the node
/// leads nothing.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct DrainAnswer {
    /// The node.
    pub node_id: i32,
    /// Whether it is drained now; for a dry run, whether it would be.
    pub drained: bool,
    /// The planned transfers (at most 1,000 are listed). If one fails, an election can choose another leader.
    pub moves: Vec<LeadershipMove>,
    /// How many move altogether.
    pub moves_total: u64,
    /// Partitions that it will still lead because they have no other in-sync replica, with the reason.
    #[serde(default)]
    pub blocked_on: Vec<crate::change::BlockedOn>,
}
