//! API keys with their expiry. These types extend the released ones of the same routes.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::{Endpoint, HttpMethod, KeyWithRights, NewKeyWithRights, Right, Role};

/// Lists the API keys, including expired ones.
pub const LIST_KEYS: Endpoint<(), KeysWithExpiry, 0> = Endpoint::new(HttpMethod::Get, "/admin/v1/keys");
/// Creates an API key.
pub const CREATE_KEY: Endpoint<CreateKeyWithExpiryRequest, NewKeyWithExpiry, 0> =
    Endpoint::new(HttpMethod::Post, "/admin/v1/keys");

/// `GET /admin/v1/keys`. The secrets are not in it: the cluster has only their hashes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct KeysWithExpiry {
    /// Sorted by id.
    pub keys: Vec<KeyWithExpiry>,
}

/// An API key with its rights and expiry, without its secret.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct KeyWithExpiry {
    /// The key and its rights.
    #[serde(flatten)]
    pub listed: KeyWithRights,
    /// When it expires, in milliseconds since 1970; absent if it never does.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub expires_at_ms: Option<i64>,
}

/// `POST /admin/v1/keys`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct CreateKeyWithExpiryRequest {
    /// A name that describes the key's purpose.
    pub name: String,
    /// The role to grant.
    pub role: Role,
    /// The rights to grant in addition. They require feature level 12.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub allow: BTreeSet<Right>,
    /// The key's lifetime in milliseconds, from a second to 3,650 days. It requires feature level 18.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub expires_in_ms: Option<u64>,
    /// Reason to record in the audit log.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
}

/// A new API key: the only time that its secret is shown.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct NewKeyWithExpiry {
    /// The key, its secret and its rights.
    #[serde(flatten)]
    pub created: NewKeyWithRights,
    /// When it expires, in milliseconds since 1970; absent if it never does.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub expires_at_ms: Option<i64>,
}
