//! The caller of a request: its key, and what the key allows.
//!
//! While a handler runs, [`current`] returns its caller, so that forwarding and the audit log need no parameter for
//! it.
//!
//! Must never: be set by anything but authentication ([`super::auth`]).

use std::collections::BTreeSet;
use std::sync::Arc;

use axum::response::Response;
use chronik_admin_types::v1::{Right, Role};
use chronik_history::Recorder;
use serde::{Deserialize, Serialize};

/// The id of the key that is configured, or was drawn at the first start.
pub(super) const BOOTSTRAP: &str = "bootstrap";

/// An authenticated key, or the holder of a token. It is one of the request's extensions.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Principal {
    /// The id of the key, or `oidc:` and the subject of the token. No two callers share one.
    pub key_id: String,
    /// The name of the key or of the person.
    #[serde(default)]
    pub key_name: String,
    /// What it allows.
    pub role: Role,
    /// The rights that were granted in addition. A node of an earlier version forwards none.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub allow: BTreeSet<Right>,
    /// The Kafka principal whose ACLs limit the caller, such as `User:team-a`. Authentication admits such a caller
    /// only while this node applies ACLs and every node knows this field.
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
            key_id: BOOTSTRAP.into(),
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

impl From<Principal> for crate::Caller {
    fn from(Principal { key_id, key_name, role, allow, .. }: Principal) -> Self {
        let host = current().map(|caller| caller.host).unwrap_or_default();
        Self {
            key_id,
            key_name,
            role,
            rights: Right::in_effect(role, &allow),
            host,
            view: crate::ambient::view(),
        }
    }
}

/// The caller of the request that is being handled.
#[derive(Clone)]
pub(super) struct Caller {
    /// The key that authenticated the caller.
    pub principal: Principal,
    /// The address that the request came from; empty if another node passed it on.
    pub host: String,
    /// Whether another node forwarded the request. Such a request is not forwarded again.
    pub forwarded: bool,
    /// Records the caller's changes.
    pub recorder: Arc<Recorder>,
}

tokio::task_local! {
    static CALLER: Caller;
}

/// Runs a handler on behalf of a caller.
pub(super) async fn on_behalf(caller: Caller, handler: impl Future<Output = Response>) -> Response {
    CALLER.scope(caller, handler).await
}

/// The caller of the running handler; `None` outside of one.
pub(super) fn current() -> Option<Caller> {
    CALLER.try_with(Clone::clone).ok()
}
