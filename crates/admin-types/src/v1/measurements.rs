//! The nodes' measurements of the last week: series over time, the state at a moment, and the use of the cluster.
//!
//! Times are in milliseconds since 1970. Bytes are those of record batches.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::endpoint::{LIMIT, Parameter};
use super::{Access, AclRule, Endpoint, HealthReport, Resource, Scope};

const SINCE: Parameter = ("since_ms", "the start of the period; default: an hour before its end");
const UNTIL: Parameter = ("until_ms", "its end; default: now");
const RESOURCES: &[Resource] = &[
    Resource::Cluster,
    Resource::Client(Scope::Any),
    Resource::Topic(Scope::Any),
    Resource::Group(Scope::Any),
];

/// Returns the measurements of a topic, group, principal or node over time. The query is a [`MeasurementFilter`].
pub const MEASUREMENTS: Endpoint<(), Measurements, 0> =
    Endpoint::read("/admin/v1/measurements", Access::Read, RESOURCES)
        .acl(AclRule::Handler)
        .describe(
            "cluster",
            "Show the rates, size, lag or load of an object during a period of the last week.",
        )
        .query(&[
            SINCE,
            UNTIL,
            ("topic", "the rates and the size of this topic; narrows a group or a principal to it"),
            ("group", "the lag of this group"),
            ("principal", "the rates of this principal, such as User:alice"),
            ("node", "the load of this node"),
        ]);
/// Returns the health, the topics and the groups at a moment.
pub const PAST_STATE: Endpoint<(), PastState, 0> =
    Endpoint::read("/admin/v1/measurements/state", Access::Read, RESOURCES)
        .acl(AclRule::Handler)
        .describe("cluster", "Show the health, the topics and the groups at a moment of the last week.")
        .query(&[("at_ms", "the moment; default: now")]);
/// Returns the bytes written, read and stored. The query is a [`TrafficUsageFilter`].
pub const TRAFFIC_USAGE: Endpoint<(), TrafficUsage, 0> =
    Endpoint::read("/admin/v1/traffic/usage", Access::Read, RESOURCES)
        .acl(AclRule::Handler)
        .describe("cluster", "Show the bytes written, read and stored during a period of the last week.")
        .query(&[
            SINCE,
            UNTIL,
            ("by", "topic (the default), principal, or prefix: a topic's name up to its first . - or _"),
            ("prefixes", "with by=prefix: these beginnings of topics' names instead, separated by commas"),
            ("topic", "only this topic"),
            ("principal", "only this principal, such as User:alice"),
            LIMIT,
        ]);

/// The name of the sum of all further topics or principals.
pub const OTHER_NAME: &str = "(other)";
/// The principal of the records that the nodes write themselves: those of internal topics, links and restores.
pub const CLUSTER_PRINCIPAL: &str = "(cluster)";
/// The principal of stored bytes whose producer is not in the history.
pub const UNKNOWN_PRINCIPAL: &str = "(unknown)";

/// A value for each step of time, oldest first; `null` if it is unknown.
pub type Samples = Vec<Option<u64>>;

/// Selects [`Measurements`]. Without an object, they have the rates of the whole cluster.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct MeasurementFilter {
    /// The start of the period.
    pub since_ms: Option<i64>,
    /// Its end.
    pub until_ms: Option<i64>,
    /// A topic.
    pub topic: Option<String>,
    /// A group.
    pub group: Option<String>,
    /// A principal.
    pub principal: Option<String>,
    /// A node.
    pub node: Option<i32>,
}

/// `GET /admin/v1/measurements`. The lists that do not apply to the object are absent, and the others are equally long.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct Measurements {
    /// The start of the first step, in milliseconds since 1970.
    pub since_ms: i64,
    /// The length of a step, in milliseconds.
    pub step_ms: i64,
    /// The rate of produced bytes: its average in each step or, for a node, its peak.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[schema(value_type = Vec<Option<u64>>)]
    pub bytes_in_per_second: Samples,
    /// The same for consumed bytes.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[schema(value_type = Vec<Option<u64>>)]
    pub bytes_out_per_second: Samples,
    /// The size of one replica of a topic at the end of each step, without tiered records.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[schema(value_type = Vec<Option<u64>>)]
    pub stored_bytes: Samples,
    /// The highest lag of a group in each step, in records.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[schema(value_type = Vec<Option<u64>>)]
    pub lag: Samples,
    /// The highest CPU usage of a node in each step, in percent of one core.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[schema(value_type = Vec<Option<u64>>)]
    pub cpu_percent: Samples,
    /// The least free disk space of a node in each step.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[schema(value_type = Vec<Option<u64>>)]
    pub disk_free_bytes: Samples,
    /// The highest 99th percentile of a node's produce latency in each step, in microseconds.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[schema(value_type = Vec<Option<u64>>)]
    pub produce_p99_us: Samples,
}

/// `GET /admin/v1/measurements/state`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct PastState {
    /// The moment, in milliseconds since 1970.
    pub at_ms: i64,
    /// The length of the step that the figures are from, in milliseconds.
    pub step_ms: i64,
    /// Absent if no node has recorded that moment.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub health: Option<HealthReport>,
    /// The topics of which something is known, by name.
    pub topics: Vec<PastTopic>,
    /// The groups whose lag is known, by name.
    pub groups: Vec<PastGroup>,
}

/// A topic at a past moment. Unknown figures are `null`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct PastTopic {
    /// Its name.
    pub topic: String,
    /// The rate of produced bytes.
    pub bytes_in_per_second: Option<u64>,
    /// The rate of consumed bytes.
    pub bytes_out_per_second: Option<u64>,
    /// The size of one replica, without tiered records.
    pub stored_bytes: Option<u64>,
}

/// A group at a past moment.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct PastGroup {
    /// Its name.
    pub group: String,
    /// Its lag, in records.
    pub lag: u64,
}

/// The names by which usage is summed.
#[derive(
    Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema, strum::IntoStaticStr,
)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum UsageGrouping {
    /// The names of topics.
    #[default]
    Topic,
    /// The principals of clients.
    Principal,
    /// The beginnings of topics' names.
    Prefix,
}

impl UsageGrouping {
    /// Its name in queries and JSON.
    pub fn name(self) -> &'static str {
        self.into()
    }
}

/// Selects a [`TrafficUsage`].
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct TrafficUsageFilter {
    /// The start of the period.
    pub since_ms: Option<i64>,
    /// Its end.
    pub until_ms: Option<i64>,
    /// The names of the rows.
    #[serde(default)]
    pub by: UsageGrouping,
    /// The prefixes, separated by commas. A topic counts for the longest one that fits.
    pub prefixes: Option<String>,
    /// Only this topic.
    pub topic: Option<String>,
    /// Only this principal.
    pub principal: Option<String>,
    /// The most rows.
    pub limit: Option<usize>,
}

/// `GET /admin/v1/traffic/usage`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct TrafficUsage {
    /// The start of the period, rounded down to a step, and no earlier than its first measurement.
    pub since_ms: i64,
    /// Its end, rounded up to a step, and no later than the present.
    pub until_ms: i64,
    /// For how long in the period at least one node has measured, in milliseconds. If 0, the usage is unknown.
    pub recorded_ms: u64,
    /// The names of the rows.
    pub by: UsageGrouping,
    /// Those with the most traffic first, and then the largest.
    pub rows: Vec<UsageRow>,
    /// The number of rows, including those beyond the limit.
    pub total: u64,
    /// The nodes that may have served clients in the period, and whose measurements are missing in part.
    pub missing_nodes: Vec<i32>,
}

/// The usage of a topic, a principal or a prefix.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct UsageRow {
    /// The topic, principal or prefix.
    pub name: String,
    /// The bytes that were accepted from producers.
    pub bytes_in: u64,
    /// The bytes that were sent to consumers.
    pub bytes_out: u64,
    /// The bytes of one replica at the end of the period, without tiered records; `null` if unknown. For a principal it
    /// is an estimate from its share of each topic's latest writes.
    pub stored_bytes: Option<u64>,
}

impl TrafficUsage {
    /// Returns the average rate of these bytes during the period, per second.
    pub fn rate(&self, bytes: u64) -> u64 {
        let period_ms = self.until_ms.saturating_sub(self.since_ms).max(1000).unsigned_abs();
        (u128::from(bytes) * 1000 / u128::from(period_ms)) as u64
    }
}

fn present(pairs: impl IntoIterator<Item = (&'static str, Option<String>)>) -> Vec<(&'static str, String)> {
    pairs.into_iter().filter_map(|(name, value)| Some((name, value?))).collect()
}

impl MeasurementFilter {
    /// Returns the parameters of the request.
    pub fn query(&self) -> Vec<(&'static str, String)> {
        present([
            ("since_ms", self.since_ms.map(|ms| ms.to_string())),
            ("until_ms", self.until_ms.map(|ms| ms.to_string())),
            ("topic", self.topic.clone()),
            ("group", self.group.clone()),
            ("principal", self.principal.clone()),
            ("node", self.node.map(|id| id.to_string())),
        ])
    }
}

impl TrafficUsageFilter {
    /// Returns the parameters of the request.
    pub fn query(&self) -> Vec<(&'static str, String)> {
        present([
            ("since_ms", self.since_ms.map(|ms| ms.to_string())),
            ("until_ms", self.until_ms.map(|ms| ms.to_string())),
            ("by", Some(self.by.name().to_owned())),
            ("prefixes", self.prefixes.clone()),
            ("topic", self.topic.clone()),
            ("principal", self.principal.clone()),
            ("limit", self.limit.map(|limit| limit.to_string())),
        ])
    }
}
