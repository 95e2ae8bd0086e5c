//! Superseded types for nodes, connections, settings and recovery.

use chronik_admin_types::v1::{
    ChangedValue, ClientMetrics, ClientVitals, Effect, LiveSetting, NodeView, PartitionRecovery,
    RestoredTopic,
};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// [`ClientConnections`] with the metrics that the clients push.
///
/// Superseded by `ConnectionList`.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct ConnectionsWithMetrics {
    /// The first connections in the requested order.
    pub connections: Vec<ConnectionWithMetrics>,
    /// How many connections match, including those beyond the limit.
    pub total: u64,
    /// Nodes that did not respond, or whose version cannot serve the query. Their connections are missing.
    pub missing_nodes: Vec<i32>,
}

/// `GET /admin/v1/connections`.
///
/// Superseded by `ConnectionList`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ClientConnections {
    /// The first connections in the requested order.
    pub connections: Vec<ClientConnection>,
    /// How many connections match, including those beyond the limit.
    pub total: u64,
    /// Nodes that did not respond, or whose version cannot list connections. Their connections are missing.
    pub missing_nodes: Vec<i32>,
}

/// An open connection, and the metrics that the client pushes over it.
///
/// Superseded by `ConnectionInfo`.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct ConnectionWithMetrics {
    /// The connection.
    #[serde(flatten)]
    pub connection: ClientConnection,
    /// A client pushes over one of its connections, and only if a subscription matches it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub metrics: Option<ClientMetrics>,
}

/// An open connection. The client chooses its id and the software's name and version; long ones are cut.
///
/// Superseded by `ConnectionInfo`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ClientConnection {
    /// The node that it is connected to.
    pub node_id: i32,
    /// The name of the listener.
    pub listener: String,
    /// The client's IP address and port.
    pub address: String,
    /// Such as `User:alice`; absent until the client has authenticated.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub principal: Option<String>,
    /// The first `client.id` that it sent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub client_id: Option<String>,
    /// The client library, from `ApiVersions` version 3 or later.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub software_name: Option<String>,
    /// The version of that library.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub software_version: Option<String>,
    /// How long it has been open, in milliseconds.
    pub age_ms: u64,
    /// The time since its last request arrived, in milliseconds.
    pub idle_ms: u64,
    /// Requests since it was opened.
    pub requests: u64,
    /// Bytes from the client since it was opened, including those of TLS.
    pub bytes_in: u64,
    /// Bytes to the client since it was opened, including those of TLS.
    pub bytes_out: u64,
}

impl ClientConnection {
    /// Returns the software's name and version, separated by a blank.
    pub fn software(&self) -> Option<String> {
        Some(format!("{} {}", self.software_name.as_ref()?, self.software_version.as_ref()?))
    }
}

/// `GET /admin/v1/nodes`, with a forecast for each disk.
///
/// Superseded by `NodeList`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct NodesWithForecast {
    /// Sorted by id.
    pub nodes: Vec<NodeWithForecast>,
}

/// `GET /admin/v1/nodes`.
///
/// Superseded by `NodeList`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct Nodes {
    /// Sorted by id.
    pub nodes: Vec<NodeView>,
}

/// A node, and the time until its disk is full.
///
/// Superseded by `NodeInfo`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct NodeWithForecast {
    /// The node.
    #[serde(flatten)]
    pub node: NodeView,
    /// Growth of the used disk space over the last hour; negative if it shrank. Absent until the node has run for ten
    /// minutes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub disk_growth_bytes_per_second: Option<i64>,
    /// Seconds until the disk is full at that rate; absent if the rate is unknown or not positive.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub disk_full_in_seconds: Option<u64>,
}

/// [`AlteredSettings`] with the effect on records.
///
/// Superseded by `SettingsReport`.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct AlteredSettingsWithEffect {
    /// The changed values.
    #[serde(flatten)]
    pub altered: AlteredSettings,
    /// For a dry run that changes the default retention: the records that it deletes in all topics.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub effect: Option<Effect>,
}

/// The response to [`AlterSettingsRequest`].
///
/// Superseded by `SettingsReport`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct AlteredSettings {
    /// The node; absent for all nodes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub node_id: Option<i32>,
    /// Whether it was a dry run.
    pub dry_run: bool,
    /// The values that differ. `old` and `new` are run-time values of this scope, and absent if there is none.
    pub changes: Vec<ChangedValue>,
    /// After a change for all nodes: the nodes' own values of the same settings, which take precedence.
    pub overridden_by: Vec<LiveSetting>,
}

/// What is being restored. Records arrive in the background; clients of a partition wait until it is
/// complete.
///
/// Superseded by `RestoreResult`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct RestoreAnswer {
    /// The id of the cluster that archived it.
    pub cluster: String,
    /// The topics.
    pub topics: Vec<RestoredTopic>,
    /// The number of consumer groups whose committed offsets are restored.
    pub groups: u64,
    /// The number of restored users. This field, `acls` and `quotas` are 0 when a single topic is restored.
    pub users: u64,
    /// The number of restored ACL entries.
    pub acls: u64,
    /// The number of clients whose quotas are restored.
    pub quotas: u64,
}

/// The response to a [`RecoveryRequest`].
///
/// Superseded by `RecoveryReport`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct RecoveryAnswer {
    /// The partitions that have no majority, by topic and number.
    pub partitions: Vec<PartitionRecovery>,
    /// Nodes that are down and were not named as lost.
    #[serde(default)]
    pub down: Vec<i32>,
    /// Why the archive, which may have more, could not be read.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub archive_trouble: Option<String>,
}

/// `GET /admin/v1/backup/verify/{topic}/{partition}/{offset}`: what was read back of a partition, from an offset on.
///
/// Superseded by `LogVerification`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct VerifiedLog {
    /// The number of intact records.
    pub records: i64,
    /// The size of their batches in bytes.
    pub bytes: u64,
    /// How many records are missing, although they had not been deleted.
    pub missing: i64,
    /// The corrupt objects.
    pub damaged: Vec<String>,
    /// The offset to continue from; absent at the end.
    pub next_offset: Option<i64>,
}

/// A [`RestoreAnswer`] with its warnings.
///
/// Superseded by `RestoreResult`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct RestoreReport {
    /// What is restored.
    #[serde(flatten)]
    pub restored: RestoreAnswer,
    /// The groups that do not get their offsets, and the transactions that are aborted or may be incomplete.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<String>,
}

/// `GET /admin/v1/clients`.
///
/// Superseded by `ClientActivity`.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct ClientList {
    /// Those with a diagnosis first, then by traffic.
    pub clients: Vec<ClientVitals>,
    /// How many clients match, including those beyond the limit.
    pub total: u64,
    /// The period that the figures cover, in milliseconds.
    pub window_ms: u64,
    /// Nodes that did not respond, or whose version does not measure clients.
    pub missing_nodes: Vec<i32>,
    /// Nodes that have more clients than they can track or report, so that some are missing.
    pub overflowed_nodes: Vec<i32>,
    /// The checks that could not be made, such as `open transactions`.
    pub unchecked: Vec<String>,
}
