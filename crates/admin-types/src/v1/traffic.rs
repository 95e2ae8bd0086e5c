//! The traffic within and between racks.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::endpoint::LIMIT;
use super::{Access, AclRule, Endpoint, Resource, Scope};

/// Shows the traffic between racks, and the settings that would reduce it.
pub const RACK_TRAFFIC: Endpoint<(), RackTraffic, 0> = Endpoint::read(
    "/admin/v1/traffic",
    Access::Read,
    &[Resource::Cluster, Resource::Client(Scope::Any), Resource::Topic(Scope::Any)],
)
.acl(AclRule::Handler)
.describe("nodes", "Show the traffic between racks, and the settings that would reduce it.")
.query(&[
    ("node", "only the traffic of this node with its clients, and what it sends to other nodes"),
    ("topic", "only this topic"),
    ("client_id", "a substring of the client id"),
    LIMIT,
]);

/// `GET /admin/v1/traffic`. Each list has the highest rate first. Rates are averages with a half-life of one minute.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct RackTraffic {
    /// The racks of the nodes. A node without a rack counts nothing.
    pub racks: Vec<String>,
    /// The sums by kind and pair of racks, including the traffic within a rack and that of unknown racks.
    pub pairs: Vec<TrafficFlow>,
    /// The traffic between different racks, by topic and client.
    pub flows: Vec<TrafficFlow>,
    /// How many flows match, including those beyond the limit.
    pub total: u64,
    /// The traffic that a setting would avoid. Empty if the request selects a node or a client.
    pub savings: Vec<TrafficSaving>,
    /// Nodes that did not respond, or whose version counts no traffic.
    pub missing_nodes: Vec<i32>,
}

/// Why records travel.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, ToSchema, strum::IntoStaticStr,
)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum TrafficKind {
    /// From a producer to a node.
    Produce,
    /// From that node to the partition's leader.
    Forward,
    /// From a leader to another replica.
    Replication,
    /// From a node to a consumer.
    Fetch,
    /// From a leader to a share consumer.
    ShareFetch,
}

impl TrafficKind {
    /// The name in JSON and in metrics.
    pub fn name(self) -> &'static str {
        self.into()
    }
}

/// What identifies a flow.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, ToSchema)]
pub struct TrafficPath {
    /// Why the records travel.
    pub kind: TrafficKind,
    /// The sender's rack; null if it is unknown.
    pub from_rack: Option<String>,
    /// The receiver's rack; null if it is unknown.
    pub to_rack: Option<String>,
    /// Absent in sums, for the metadata, and for flows beyond a node's limit.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub topic: Option<String>,
    /// Absent in sums, between nodes, and for flows beyond a node's limit.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub client_id: Option<String>,
    /// Whether the receiver is a consumer whose `client.rack` is its rack.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_client_rack: bool,
}

impl TrafficPath {
    /// Whether the racks differ; `None` if one of them is unknown.
    pub fn crosses_racks(&self) -> Option<bool> {
        Some(self.from_rack.as_ref()? != self.to_rack.as_ref()?)
    }

    /// The same kind and racks, without a topic or a client.
    #[must_use]
    pub fn pair(&self) -> Self {
        let (from_rack, to_rack) = (self.from_rack.clone(), self.to_rack.clone());
        Self { kind: self.kind, from_rack, to_rack, topic: None, client_id: None, has_client_rack: false }
    }
}

/// The record batches that took one path.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct TrafficFlow {
    /// The path.
    #[serde(flatten)]
    pub path: TrafficPath,
    /// The bytes since the nodes started. A node forgets a flow that has been idle for an hour.
    pub bytes: u64,
    /// The recent rate.
    pub bytes_per_second: u64,
}

/// Traffic between racks that a setting would avoid.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct TrafficSaving {
    /// The topic.
    pub topic: String,
    /// An estimate, which assumes that the topic's partitions are equally busy.
    pub bytes_per_second: u64,
    /// What causes the traffic.
    pub cause: String,
    /// The setting of the topic or of the clients, as `name=value`.
    pub setting: String,
    /// Where to set it.
    pub remedy: String,
}

/// The parameters of `GET /admin/v1/traffic`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct TrafficFilter {
    /// Only what this node counts: the traffic with its clients, and what it sends to other nodes.
    pub node: Option<i32>,
    /// Only this topic.
    pub topic: Option<String>,
    /// Only client ids that contain this text.
    pub client_id: Option<String>,
    /// The most flows, and the most savings.
    pub limit: Option<usize>,
}
