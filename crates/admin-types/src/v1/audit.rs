//! The entries of the audit log.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::{ChangedValue, Hazard, Object};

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
    /// The id of the API key that was used, or `oidc:SUBJECT` or `oidc@ISSUER:SUBJECT` for a token; empty for a Kafka client.
    pub key_id: String,
    /// The name of that key, or of the person who holds the token.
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
    #[schema(value_type = String)]
    pub object: Object,
    /// Whether it was a dry run.
    #[serde(default)]
    pub dry_run: bool,
    /// The reason that the caller gave.
    #[serde(default)]
    pub reason: String,
    /// `ok`, the problem code, `unchanged` for a redelivery of no record, or `abandoned` if the caller disconnected first.
    pub result: String,
    /// The number of occurrences, when identical requests within a minute are merged into one entry.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub times: Option<u64>,
    /// The operation that it started.
    #[serde(
        default,
        skip_serializing_if = "Option::is_none",
        deserialize_with = "crate::decimal::deserialize"
    )]
    pub operation_id: Option<u64>,
    /// The changed values, old and new. Secrets are omitted.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub values: Vec<ChangedValue>,
}

/// Returns the key id of a token's subject: `oidc:SUBJECT`, or `oidc@ISSUER:SUBJECT` if its issuer has a name. Neither
/// such a name nor the id of an API key has a colon, so different callers have different ids.
pub fn subject_id(issuer: Option<&str>, subject: &str) -> String {
    issuer.map_or_else(|| format!("oidc:{subject}"), |issuer| format!("oidc@{issuer}:{subject}"))
}

impl AuditEntry {
    /// Returns the name of the person who made the request with a token; `None` for any other caller.
    pub fn person(&self) -> Option<&str> {
        ["oidc:", "oidc@"].iter().any(|prefix| self.key_id.starts_with(prefix)).then_some(&self.key_name)
    }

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

/// An entry of the audit log, and whether its change was destructive.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct AuditRecord {
    /// The entry.
    #[serde(flatten)]
    pub entry: AuditEntry,
    /// How the change can remove records or committed offsets; absent if it cannot, or if an older version recorded it.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub destructive: BTreeSet<Hazard>,
}
