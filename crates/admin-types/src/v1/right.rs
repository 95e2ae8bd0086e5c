//! The rights that an API key can have in addition to its role.

use std::collections::BTreeSet;
use std::fmt;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::{KeyView, NewKey, Role};

/// A right that the roles `read` and `operator` do not include. The role `admin` includes all of them.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub enum Right {
    /// Read and search the records of all topics except the internal ones.
    #[serde(rename = "records:read")]
    ReadRecords,
    /// Write records to all topics except the internal ones.
    #[serde(rename = "records:write")]
    WriteRecords,
}

impl Right {
    /// Returns the rights of a key with this role, to which these rights were granted.
    pub fn in_effect(role: Role, granted: &BTreeSet<Self>) -> BTreeSet<Self> {
        if role == Role::Admin { [Self::ReadRecords, Self::WriteRecords].into() } else { granted.clone() }
    }
}

impl fmt::Display for Right {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::ReadRecords => "records:read",
            Self::WriteRecords => "records:write",
        })
    }
}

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
