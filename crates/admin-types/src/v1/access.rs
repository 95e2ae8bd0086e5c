//! API keys with their roles, and the audit log.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::{AuditAction, ChangedValue, Role};

pub(super) const ACTIONS: &[AuditAction] = &[
    AuditAction::new("key.create").undo_alternative("use chronikctl key revoke"),
    AuditAction::new("key.revoke").undo_alternative("use chronikctl key create"),
];

/// `GET /admin/v1/keys`. The secrets are not in it: the cluster has only their hashes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Keys {
    /// Sorted by id.
    pub keys: Vec<KeyView>,
}

/// An API key, without its secret.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct KeyView {
    /// The part of the key before the dot; `bootstrap` for the key that is configured or was generated at the
    /// first start.
    pub id: String,
    /// The name that its creator gave it.
    #[serde(default)]
    pub name: String,
    /// Its role.
    pub role: Role,
    /// When it was created, in milliseconds since 1970; absent for `bootstrap`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub created_at_ms: Option<i64>,
    /// The id of the key that created it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub created_by: Option<String>,
}

/// `POST /admin/v1/keys`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct CreateKeyRequest {
    /// A name that describes the key's purpose.
    pub name: String,
    /// The role to grant.
    pub role: Role,
    /// Reason to record in the audit log.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
}

/// The response to a [`CreateKeyRequest`]: the only time that the secret is shown.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct NewKey {
    /// The key, as it is listed from now on.
    #[serde(flatten)]
    pub key: KeyView,
    /// `id.secret`, to be sent in `X-API-Key`.
    pub secret: String,
}

/// `DELETE /admin/v1/keys/{id}`. The body may be empty.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct RevokeKeyRequest {
    /// Reason to record in the audit log.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
}

/// `GET /admin/v1/audit`: change requests and denied requests from the whole cluster, newest first.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct AuditLog {
    /// Newest first.
    pub entries: Vec<AuditEntry>,
    /// Nodes that did not respond while the cluster's history is unavailable; the requests that they received
    /// are missing.
    #[serde(default)]
    pub missing_nodes: Vec<i32>,
}

/// A change request, or a denied request of a Kafka client.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct AuditEntry {
    /// A permanent id, the same on every node.
    #[serde(default)]
    pub id: String,
    /// When, in milliseconds since 1970.
    pub at_ms: i64,
    /// The node that received the request.
    pub node_id: i32,
    /// The id of the API key that was used; empty for a Kafka client.
    pub key_id: String,
    /// The name of that key.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub key_name: String,
    /// The principal of the Kafka client, such as `User:alice`; empty for the admin API.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub principal: String,
    /// The address that the client came from.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub host: String,
    /// The requested action, such as `topic.delete`.
    pub action: String,
    /// The target object, such as `topic orders`.
    pub object: String,
    /// Whether it was a dry run.
    #[serde(default)]
    pub dry_run: bool,
    /// The reason that the caller gave.
    #[serde(default)]
    pub reason: String,
    /// `ok`, the problem code, or `abandoned` if the caller disconnected first.
    pub result: String,
    /// The number of occurrences, when identical requests within a minute are merged into one entry.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub times: Option<u64>,
    /// The operation that it started.
    #[serde(
        default,
        skip_serializing_if = "Option::is_none",
        deserialize_with = "crate::decimal::option::deserialize"
    )]
    pub operation_id: Option<u64>,
    /// The changed values, old and new. Secrets are omitted.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub values: Vec<ChangedValue>,
}

impl AuditEntry {
    /// Returns who asked: the principal of a Kafka client, or the name of an API key; `None` if it was the cluster
    /// itself.
    pub fn by(&self) -> Option<&str> {
        [&self.principal, &self.key_name, &self.key_id]
            .into_iter()
            .find(|name| !name.is_empty())
            .map(String::as_str)
    }

    /// Returns the changed values, separated by commas.
    pub fn values_text(&self) -> String {
        self.values.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ")
    }
}
