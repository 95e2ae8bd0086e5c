//! The stream for dashboards: first a snapshot of the whole cluster, then what has changed.

use std::sync::Arc;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::consumer::GroupSummary;
use super::endpoint::STALE;
use super::health::HealthReport;
use super::node::NodeView;
use super::partition::{PartitionView, RaftView};
use super::{Access, AclRule, Endpoint, EventStream, Resource};
use crate::change::OperationView;

/// Streams the state of the cluster, and then its changes.
pub const WATCH: Endpoint<(), EventStream<Snapshot>, 0> = Endpoint::read(
    "/admin/v1/watch",
    Access::Read,
    &[Resource::Everything],
)
.acl(AclRule::Handler)
.describe(
    "cluster",
    "Stream the full state once (event snapshot), then changes every second or, with many partitions, at \
     least every five seconds (event delta, a Delta). The preceding hour is sent once (event past, a \
     Past). So are, in steps of five minutes, the preceding day (event day) and the rest of the week (event week).",
)
.query(&[STALE]);

/// `GET /admin/v1/watch` sends it first, as the server-sent event `snapshot`, and again whenever a client was
/// too slow for the deltas. Its partitions omit the fields that grow with time alone: `max_lag_ms`,
/// `acked_ms` and `snapshot_age_ms`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct Snapshot {
    /// When it was taken, in milliseconds since 1970.
    pub taken_at_ms: i64,
    /// The responding node.
    pub node_id: i32,
    /// The cluster's id, once it has one.
    pub cluster_id: Option<String>,
    /// The leader of the metadata group, if there is one.
    pub leader_id: Option<i32>,
    /// The cluster's health.
    pub health: HealthReport,
    /// Sorted by id.
    pub nodes: Vec<NodeView>,
    /// Sorted by topic and number.
    #[schema(value_type = Vec<PartitionView>)]
    pub partitions: Vec<Arc<PartitionView>>,
    /// The metadata Raft group, if its leader responds. The partitions' groups are in `partitions`.
    pub metadata_raft: Option<RaftView>,
    /// Sorted by name.
    pub groups: Vec<GroupSummary>,
    /// The running one, then the newest finished ones.
    pub operations: Vec<OperationView>,
    /// Nodes that did not respond in time.
    #[serde(default)]
    pub missing_nodes: Vec<i32>,
}

/// What changed since the snapshot or delta before it: the server-sent event `delta`, at most one a second
/// and at least one every five. Sent even if nothing changed, as a heartbeat.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct Delta {
    /// When the new state was taken, in milliseconds since 1970.
    pub taken_at_ms: i64,
    /// The leader of the metadata group, if there is one.
    pub leader_id: Option<i32>,
    /// Present if it changed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub health: Option<HealthReport>,
    /// The full list, present if any item changed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub nodes: Option<Vec<NodeView>>,
    /// Those that are new or changed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schema(value_type = Vec<PartitionView>)]
    pub partitions: Vec<Arc<PartitionView>>,
    /// Deleted partitions: topic and number.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub gone_partitions: Vec<(String, i32)>,
    /// Present if it changed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub metadata_raft: Option<RaftView>,
    /// The full list, present if any item changed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub groups: Option<Vec<GroupSummary>>,
    /// The full list, present if any item changed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub operations: Option<Vec<OperationView>>,
    /// Nodes that did not respond in time.
    #[serde(default)]
    pub missing_nodes: Vec<i32>,
}
