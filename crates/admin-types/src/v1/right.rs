//! The rights that an API key can have in addition to its role.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::{KeyView, NewKey, Right, Role};

/// `GET /admin/v1/keys`. The secrets are not in it: the cluster has only their hashes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct KeysWithRights {
    /// Sorted by id.
    pub keys: Vec<KeyWithRights>,
}

/// An API key and its rights, without its secret.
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

/// The response to a [`CreateKeyWithRightsRequest`]: the only time that the secret is shown.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct NewKeyWithRights {
    /// The key and its secret.
    #[serde(flatten)]
    pub new: NewKey,
    /// Its rights, including those of its role.
    #[serde(default)]
    pub allow: BTreeSet<Right>,
}
