//! The effect of a change of a topic: which records are deleted, and which groups and clients are concerned.

use chronik_acl::Operation;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::{Access, AclRule, Endpoint, Resource, Scope};
use crate::decimal;

/// Returns the clients that wrote to a topic or read it in the last minutes.
pub const TOPIC_CLIENTS: Endpoint<(), TopicClients> = Endpoint::read(
    "/admin/v1/topics/{topic}/clients",
    Access::Read,
    &[Resource::Topic(Scope::Path("topic")), Resource::Group(Scope::Any), Resource::Client(Scope::Any)],
)
.acl(AclRule::Topic(Operation::Describe))
.describe(
    "topics",
    "Clients that produced to or consumed from a topic in the last five minutes, on any node.",
);

/// What a change of a topic would do now.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Effect {
    /// Records that are permanently deleted: all records of a deleted topic, or those that the next retention
    /// pass deletes under the new settings. This counts their offsets, with any transaction markers and compacted offsets.
    #[serde(deserialize_with = "decimal::deserialize")]
    pub records: i64,
    /// The bytes of their batches.
    #[serde(deserialize_with = "decimal::deserialize")]
    pub bytes: u64,
    /// Partitions whose leader did not respond; they are excluded from all totals.
    #[serde(default)]
    pub unknown_partitions: Vec<i32>,
    /// Consumer groups that have not read all of these records, the greatest loss first.
    pub groups: Vec<GroupLoss>,
    /// The most aborted records that `groups` omits for one group, because its isolation level is unknown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub aborted: Option<i64>,
    /// Clients that produced to or consumed from the topic in the last five minutes.
    pub clients: Vec<TopicClient>,
    /// Nodes that did not respond in time: groups that they coordinate and clients that they serve may be
    /// missing.
    #[serde(default)]
    pub missing_nodes: Vec<i32>,
}

/// Records that a consumer group has not read, and cannot read any more.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct GroupLoss {
    /// The group.
    pub group: String,
    /// How many of them it would receive from its committed offsets on.
    #[serde(deserialize_with = "decimal::deserialize")]
    pub records: i64,
    /// Whether `records` includes offsets that may have no record, because a leader has not read them.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_upper_bound: bool,
}

/// `GET /admin/v1/topics/{topic}/clients`: clients that produced to or consumed from a topic in the last five
/// minutes, on any node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct TopicClients {
    /// The topic.
    pub topic: String,
    /// By client id, user and address.
    pub clients: Vec<TopicClient>,
    /// Nodes that did not respond in time, or served more clients than they track; some clients may be
    /// missing.
    #[serde(default)]
    pub missing_nodes: Vec<i32>,
}

/// The `client_id` of the callers that read or write records through the admin API.
pub const ADMIN_API_CLIENT: &str = "admin API";

/// A client that used a topic recently. Connections with the same client id, user and address count as one
/// client.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct TopicClient {
    /// `client.id`.
    pub client_id: String,
    /// Its principal, such as `User:alice`.
    pub principal: String,
    /// The address that it connects from.
    pub host: String,
    /// Consumer groups in which a client of that name and address reads the topic.
    #[serde(default)]
    pub groups: Vec<String>,
    /// How long ago it last produced to the topic, in milliseconds, to within ten seconds; absent if it did not.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub write_age_ms: Option<u64>,
    /// The same for fetching from it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub read_age_ms: Option<u64>,
    /// For a row that stands for a group and not for a client, that group. It is not sent.
    #[serde(skip)]
    pub stands_for_group: Option<String>,
}
