//! The authenticated key or token of a request.
//!
//! Must never: be created by anything but authentication ([`super::auth`]).

use std::collections::BTreeSet;

use chronik_admin_types::v1::{Right, Role};
use chronik_metadata::FIRST_KEY;
use serde::{Deserialize, Serialize};

/// An authenticated key, or the holder of a token. It is one of the request's extensions.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Principal {
    /// The id of the key, or that of the token's subject. No two callers share one.
    pub key_id: String,
    /// The name of the key or of the person.
    #[serde(default)]
    pub key_name: String,
    /// What it allows.
    pub role: Role,
    /// The rights that were granted in addition.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub allow: BTreeSet<Right>,
    /// The Kafka principal whose ACLs limit the caller, such as `User:team-a`. Authentication admits such a caller
    /// only while this node applies ACLs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[expect(clippy::struct_field_names, reason = "Kafka has principals of its own")]
    pub kafka_principal: Option<String>,
    /// When the caller's token expires, in milliseconds since 1970; `None` for a key.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub token_expires_at_ms: Option<i64>,
}

impl Principal {
    /// The cluster's first key, which may do everything.
    pub(super) fn bootstrap() -> Self {
        Self {
            key_id: FIRST_KEY.into(),
            key_name: String::new(),
            role: Role::Admin,
            allow: BTreeSet::new(),
            kafka_principal: None,
            token_expires_at_ms: None,
        }
    }

    /// Whether the caller has shown a token instead of a key.
    pub(super) fn has_token(&self) -> bool {
        self.token_expires_at_ms.is_some()
    }

    /// Names the caller in a sentence.
    pub(super) fn described(&self) -> String {
        if self.has_token() {
            format!("the token of {:?}", self.key_name)
        } else {
            format!("the key {}", self.key_id)
        }
    }
}
