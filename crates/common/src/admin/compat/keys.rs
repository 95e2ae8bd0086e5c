//! Superseded types for API keys.

use std::collections::BTreeSet;

use chronik_admin_types::v1::{KeyView, Right, Role};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// `GET /admin/v1/keys`. The secrets are not in it: the cluster has only their hashes.
///
/// Superseded by `KeyList`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct KeysWithExpiry {
    /// Sorted by id.
    pub keys: Vec<KeyWithExpiry>,
}

/// `GET /admin/v1/keys`. The secrets are not in it: the cluster has only their hashes.
///
/// Superseded by `KeyList`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Keys {
    /// Sorted by id.
    pub keys: Vec<KeyView>,
}

/// `GET /admin/v1/keys`. The secrets are not in it: the cluster has only their hashes.
///
/// Superseded by `KeyList`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct KeysWithRights {
    /// Sorted by id.
    pub keys: Vec<KeyWithRights>,
}

/// An API key with its rights and expiry, without its secret.
///
/// Superseded by `KeyInfo`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct KeyWithExpiry {
    /// The key and its rights.
    #[serde(flatten)]
    pub listed: KeyWithRights,
    /// When it expires, in milliseconds since 1970; absent if it never does.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub expires_at_ms: Option<i64>,
}

/// An API key and its rights, without its secret.
///
/// Superseded by `KeyInfo`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct KeyWithRights {
    /// The key.
    #[serde(flatten)]
    pub key: KeyView,
    /// Its rights, including those of its role.
    #[serde(default)]
    pub allow: BTreeSet<Right>,
}

/// `POST /admin/v1/keys`.
///
/// Superseded by `NewKeyRequest`.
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

/// `POST /admin/v1/keys`.
///
/// Superseded by `NewKeyRequest`.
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

/// `POST /admin/v1/keys`.
///
/// Superseded by `NewKeyRequest`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct CreateKeyWithRightsRequest {
    /// A name that describes the key's purpose.
    pub name: String,
    /// The role to grant.
    pub role: Role,
    /// The rights to grant in addition. They require feature level 12.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub allow: BTreeSet<Right>,
    /// Reason to record in the audit log.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
}

/// A new API key: the only time that its secret is shown.
///
/// Superseded by `CreatedKey`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct NewKeyWithExpiry {
    /// The key, its secret and its rights.
    #[serde(flatten)]
    pub created: NewKeyWithRights,
    /// When it expires, in milliseconds since 1970; absent if it never does.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub expires_at_ms: Option<i64>,
}

/// The response to a [`CreateKeyRequest`]: the only time that the secret is shown.
///
/// Superseded by `CreatedKey`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct NewKey {
    /// The key, as it is listed from now on.
    #[serde(flatten)]
    pub key: KeyView,
    /// `id.secret`, to be sent in `X-API-Key`.
    pub secret: String,
}

/// The response to a [`CreateKeyWithRightsRequest`]: the only time that the secret is shown.
///
/// Superseded by `CreatedKey`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct NewKeyWithRights {
    /// The key and its secret.
    #[serde(flatten)]
    pub new: NewKey,
    /// Its rights, including those of its role.
    #[serde(default)]
    pub allow: BTreeSet<Right>,
}
