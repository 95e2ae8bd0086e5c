//! The load of the nodes and the verdicts, for a dashboard that was just opened.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::health::Verdict;

/// The metrics and the health of a period. Soon after the first snapshot, `GET /admin/v1/watch` sends the last hour,
/// the last day and the six days before that, as the server-sent events `past`, `day` and `week`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Past {
    /// The metric history of each node.
    pub nodes: Vec<NodePast>,
    /// The health history, oldest first.
    pub verdicts: Vec<VerdictFrom>,
}

/// The cluster's health from this time until the next entry.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct VerdictFrom {
    /// In milliseconds since 1970.
    pub at_ms: i64,
    /// The health status.
    pub verdict: Verdict,
    /// Present if no node has recorded the health from this time until the next entry.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub until_ms: Option<i64>,
}

/// The metric history of one node. All lists have the same length and are oldest first; `null` means unknown.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct NodePast {
    /// The node.
    pub node_id: i32,
    /// When the last values were taken, in milliseconds since 1970.
    pub until_ms: i64,
    /// Milliseconds from one value to the next.
    pub step_ms: i64,
    /// As in its [`NodeView`](super::NodeView), rounded.
    pub cpu_percent: Vec<Option<u64>>,
    /// Resident memory, in bytes.
    pub memory_bytes: Vec<Option<u64>>,
    /// Free disk space, in bytes.
    pub disk_free_bytes: Vec<Option<u64>>,
    /// Bytes produced per second.
    pub bytes_in_per_second: Vec<Option<u64>>,
    /// Bytes consumed per second.
    pub bytes_out_per_second: Vec<Option<u64>>,
    /// Median produce latency in each step, in microseconds.
    pub produce_p50_us: Vec<Option<u64>>,
    /// 99th percentile of the produce latency in each step.
    pub produce_p99_us: Vec<Option<u64>>,
    /// 99th percentile of the commit latency in each step.
    pub commit_p99_us: Vec<Option<u64>>,
    /// 99th percentile of the fsync latency in each step.
    pub fsync_p99_us: Vec<Option<u64>>,
}
