//! The benchmark of a node's disk and network.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::endpoint::change_requests;
use super::{Access, AuditAction, Endpoint, HttpMethod, Resource, Scope};

/// Loads the disk and the network of a node for some seconds, and returns their speed.
pub const BENCHMARK_NODE: Endpoint<BenchmarkRequest, NodeBenchmark> = Endpoint::change(
    HttpMethod::Post,
    "/admin/v1/nodes/{id}/benchmark",
    Access::Operator,
    &[Resource::Node(Scope::Path("id"))],
    AuditAction::new("node.benchmark").phrase("benchmarked"),
    r#"{"dry_run": true, "reason": "a new disk"}"#,
)
.slow()
.without_plan()
.describe(
    "nodes",
    "Measure a node's flush latency, disk throughput and network. This delays its clients for up to 15 s.",
);

/// The most bytes that a benchmark writes to the disk, and sends to each peer.
pub const BENCHMARK_BYTES: u64 = 256 << 20;
/// The longest time of a benchmark on a disk that responds, in seconds.
pub const BENCHMARK_SECONDS: u64 = 15;

pub(super) const ACTIONS: &[AuditAction] = &[BENCHMARK_NODE.action()];

change_requests!(BenchmarkRequest);

/// `POST /admin/v1/nodes/{id}/benchmark`. The body may be empty.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct BenchmarkRequest {
    /// Only check the request.
    #[serde(default)]
    pub dry_run: bool,
    /// Reason to record in the audit log.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
}

/// The speed of a node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct NodeBenchmark {
    /// The node.
    pub node_id: i32,
    /// The volume of its WAL; absent if it was not measured.
    pub disk: Option<DiskSpeed>,
    /// Its connections to up to eight other nodes, as far as they were measured.
    pub peers: Vec<PeerSpeed>,
    /// Why a part was not measured.
    pub problems: Vec<String>,
}

/// The speed of a disk.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct DiskSpeed {
    /// The median time to write and flush 4 KiB, in microseconds.
    pub flush_p50_us: u64,
    /// The 99th percentile of that time.
    pub flush_p99_us: u64,
    /// The rate of sequential writes, with a flush after every 4 MiB.
    pub bytes_per_second: u64,
}

/// The speed of the connection that carries records to another node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct PeerSpeed {
    /// The other node.
    pub node_id: i32,
    /// The median round trip, in microseconds.
    pub round_trip_us: u64,
    /// The highest rate that was sent to it.
    pub bytes_per_second: u64,
}
