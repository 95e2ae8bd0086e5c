//! When topics, users and API keys were last used.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::{Access, AclRule, Endpoint, Resource, Scope};

/// Returns the last write and the last read of topics.
pub const TOPIC_USAGE: Endpoint<(), UsageList, 0> =
    Endpoint::read("/admin/v1/usage/topics", Access::Read, &[Resource::Topic(Scope::Any)])
        .acl(AclRule::Handler)
        .describe("topics", "Show the last write and the last read of topics.")
        .query(&[("name", "only this topic")]);
/// Returns the last use of users.
pub const USER_USAGE: Endpoint<(), UsageList, 0> = Endpoint::read(
    "/admin/v1/usage/users",
    Access::AdminOrBound,
    &[Resource::User(Scope::Any), Resource::Client(Scope::Any)],
)
.acl(AclRule::Handler)
.describe(
    "users",
    "Show the last use of users, and of their old passwords. A bound caller must name its own user.",
)
.query(&[("name", "only this user, with its clients")]);
/// Returns the last use of API keys.
pub const KEY_USAGE: Endpoint<(), UsageList, 0> = Endpoint::read(
    "/admin/v1/usage/keys",
    Access::Admin,
    &[Resource::Key(Scope::Any), Resource::Client(Scope::Any)],
)
.describe("keys", "Show the last use of API keys.")
.query(&[("name", "only the key of this id, with its clients")]);

/// The last uses of topics, users or API keys on all nodes.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct UsageList {
    /// The cluster's time, in milliseconds since 1970.
    pub now_ms: i64,
    /// By topic name, user name or key id. Internal topics are omitted.
    pub objects: BTreeMap<String, ObjectUsage>,
    /// Nodes that did not respond, or whose version records no use.
    #[serde(default)]
    pub missing_nodes: Vec<i32>,
    /// When a node last restarted after a crash. Uses from just before that crash, or an earlier one, may be missing.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unclean_restart_ms: Option<i64>,
    /// If the request names one user: those of its clients whose password is rejected at new logins.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub rejected_clients: Vec<SecretClient>,
}

/// The last recorded uses of one object. Times are in milliseconds since 1970.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ObjectUsage {
    /// The time from which the records are complete. If absent, the object may be in use at any time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub recorded_since_ms: Option<i64>,
    /// A topic's last write that was not rejected.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last_write_ms: Option<i64>,
    /// A topic's last fetch, even if it returned no records.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last_read_ms: Option<i64>,
    /// The last use of any kind. A user or key is in use while it has a connection.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last_use_ms: Option<i64>,
    /// A user's last use of a password that has since been replaced.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last_old_password_use_ms: Option<i64>,
    /// The latest clients of each secret, if the request names one user or key.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub clients: Vec<SecretClient>,
    /// Whether a secret had more clients than are recorded.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_more_clients: bool,
}

/// A client that has authenticated with a password or an API key.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct SecretClient {
    /// Its `client.id`, or `admin API`; empty if unknown.
    pub client_id: String,
    /// Its address; empty if unknown.
    pub host: String,
    /// When it was last connected, in milliseconds since 1970.
    pub last_use_ms: i64,
    /// Whether its password has since been replaced.
    pub old_password: bool,
}
