//! The vital signs of Kafka clients, as the nodes measure them, and their diagnoses.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::endpoint::LIMIT;
use super::{Access, AclRule, Endpoint, Resource, Scope};

/// The recent clients of all nodes. The query is a [`ClientFilter`].
pub const LIST_CLIENTS: Endpoint<(), ClientActivity, 0> = Endpoint::read(
    "/admin/v1/clients",
    Access::Read,
    &[Resource::Client(Scope::Any), Resource::Topic(Scope::Any), Resource::Group(Scope::Any)],
)
.acl(AclRule::Handler)
.describe("nodes", "List the recent Kafka clients with their rates, errors, latency and diagnoses.")
.query(&[
    ("name", "a whole client id, application name, principal, user name, group or IP address"),
    ("client_id", "a substring of the client id"),
    ("principal", "a substring of the principal"),
    ("software", "a substring of the software's name and version, separated by a blank"),
    ("node", "only what this node has measured"),
    ("topic", "only the clients of this topic, with their byte rates in it"),
    ("partition", "narrows the topic to one partition"),
    ("window_secs", "the period to cover: 60 by default; nodes keep at most 1800"),
    LIMIT,
]);

/// Selects clients.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ClientFilter {
    /// A whole client id, application name, principal, user name, group or IP address.
    pub name: Option<String>,
    /// A substring of the client id.
    pub client_id: Option<String>,
    /// A substring of the principal.
    pub principal: Option<String>,
    /// A substring of the software's name and version.
    pub software: Option<String>,
    /// Only what this node has measured.
    pub node: Option<i32>,
    /// Only the clients that use this topic, or fail to. The byte rates are then those of the topic.
    pub topic: Option<String>,
    /// Narrows `topic` to one partition.
    pub partition: Option<i32>,
    /// The period to cover, in seconds.
    pub window_secs: Option<u64>,
    /// The most clients to return.
    pub limit: Option<usize>,
}

/// `GET /admin/v1/clients`.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct ClientActivity {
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
    /// The same clients by application, in the same order and with the same limit. Empty if an older node responded.
    pub applications: Vec<Application>,
    /// How many applications match, including those beyond the limit.
    pub application_total: u64,
}

impl ClientActivity {
    /// Replaces the clients by the sums of their applications, which then have the indexes of `applications`.
    #[must_use]
    pub fn by_application(mut self) -> Self {
        if !self.applications.is_empty() {
            self.clients = self.applications.iter().map(|it| it.vitals.clone()).collect();
            self.total = self.application_total;
        }
        self
    }
}

/// The clients with the same principal and groups whose ids differ only in generated parts, such as a final number.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct Application {
    /// Their sums and diagnoses. With several clients, `client_id` is the common part of their ids.
    pub vitals: ClientVitals,
    /// Some of their ids.
    pub client_ids: Vec<String>,
    /// The number of their ids.
    pub client_count: u64,
    /// Behaviour that is normal for some applications and a fault in others. Each entry states both.
    pub observations: Vec<Diagnosis>,
}

/// The connections that share a client id and a principal, during the period.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct ClientVitals {
    /// Its `client.id`; empty if it has sent none. Long ones are cut.
    pub client_id: String,
    /// Such as `User:alice`; absent if it has not authenticated.
    pub principal: Option<String>,
    /// Some of its IP addresses.
    pub hosts: Vec<String>,
    /// The name and version of its library.
    pub software: Option<String>,
    /// The nodes that it has contacted.
    pub nodes: Vec<i32>,
    /// The groups that it is a member of, or commits offsets for.
    pub groups: Vec<String>,
    /// How many connections it has opened.
    pub new_connections: u64,
    /// Requests per second.
    pub requests_per_sec: f64,
    /// Bytes of accepted record batches per second.
    pub produced_bytes_per_sec: f64,
    /// Accepted records per second.
    pub produced_records_per_sec: f64,
    /// Bytes of fetched record batches per second.
    pub fetched_bytes_per_sec: f64,
    /// The mean size of its accepted batches, in bytes.
    pub batch_bytes: Option<u64>,
    /// How many errors it has received. The codes of an ordinary rebalance are no errors.
    pub error_count: u64,
    /// Its errors, the most frequent first.
    pub errors: Vec<ClientError>,
    /// How long quotas have delayed its connections, in milliseconds.
    pub throttled_ms: u64,
    /// Its failed attempts to authenticate.
    pub failed_logins: u64,
    /// Its operations that ACLs have denied.
    pub denied_operations: u64,
    /// Absent if it has not produced.
    pub latency: Option<ProduceLatency>,
    /// Its problems, the gravest first.
    pub diagnoses: Vec<Diagnosis>,
}

impl ClientVitals {
    /// Returns the client id, or else an address: a name that `why client` accepts.
    pub fn name(&self) -> &str {
        self.hosts.first().filter(|_| self.client_id.is_empty()).unwrap_or(&self.client_id)
    }
}

/// The errors of one API with one code.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct ClientError {
    /// Such as `Produce`; `Connection` if the node closed the connection.
    pub api: String,
    /// Kafka's error code.
    pub code: i16,
    /// Its name, such as `MESSAGE_TOO_LARGE`.
    pub name: String,
    /// The topic, group, transactional id or user; empty if the error has none.
    pub resource: String,
    /// How often it occurred.
    pub count: u64,
    /// The time since the last one, in milliseconds.
    pub age_ms: u64,
    /// The message of the last one; may be empty.
    pub message: String,
}

/// The mean duration of a Produce request on the nodes and its parts, in milliseconds.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct ProduceLatency {
    /// The sum of the parts.
    pub total_ms: f64,
    /// Delay by quotas.
    pub quota_ms: f64,
    /// Validation, forwarding, and the waits for the batching tick and for a thread.
    pub queue_ms: f64,
    /// The wait for the leader's own flush.
    pub flush_ms: f64,
    /// The further wait for the follower that completed the quorum.
    pub follower_ms: f64,
    /// The follower with the largest share of that wait.
    pub follower: Option<i32>,
}

/// The code of the [`Diagnosis`] of a group that falls behind in a partition with most of its topic's records.
pub const HOT_PARTITION: &str = "hot_partition";
/// The code of the [`Diagnosis`] of a producer whose timestamps are not in milliseconds.
pub const WRONG_TIMESTAMP_UNIT: &str = "wrong_timestamp_unit";
/// The code of the observation of an application that has a new group id at each start.
pub const CHANGING_GROUP_ID: &str = "changing_group_id";

/// A problem of a client, and its remedy.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct Diagnosis {
    /// A stable name, such as `record_too_large`.
    pub code: String,
    /// Whether the nodes are the cause, and not an application or a setting.
    pub is_cluster_fault: bool,
    /// The cause and its evidence.
    pub cause: String,
    /// What to do.
    pub remedy: String,
    /// The arguments of a `chronikctl` command that applies the remedy or shows more, quoted for a shell.
    pub command: Option<String>,
}
