//! The roles and rights of API keys, which the metadata stores and the admin API checks.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// The role of a key. Each role includes the permissions of the previous ones.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[schema(as = KeyRole)]
#[derive(strum::Display, strum::EnumIter)]
#[strum(serialize_all = "snake_case")]
pub enum Role {
    /// Read-only access.
    Read,
    /// Can also change nodes, topics, partitions, groups and operations.
    Operator,
    /// Full access, including keys.
    Admin,
}

/// A right that the roles `read` and `operator` do not include. The role `admin` includes all of them.
#[derive(
    Debug,
    Clone,
    Copy,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Hash,
    Serialize,
    Deserialize,
    ToSchema,
    strum::Display,
    strum::EnumIter,
)]
pub enum Right {
    /// Read and search the records of all topics except the internal ones.
    #[serde(rename = "records:read")]
    #[strum(serialize = "records:read")]
    ReadRecords,
    /// Write records to all topics except the internal ones.
    #[serde(rename = "records:write")]
    #[strum(serialize = "records:write")]
    WriteRecords,
}

impl Right {
    /// Returns the rights of a key with this role, to which these rights were granted.
    pub fn in_effect(role: Role, granted: &BTreeSet<Self>) -> BTreeSet<Self> {
        if role == Role::Admin { [Self::ReadRecords, Self::WriteRecords].into() } else { granted.clone() }
    }
}
