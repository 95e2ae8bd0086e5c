//! Authorization of callers that are bound to a Kafka principal.
//!
//! Such a caller needs its role, and also the ACLs that the equivalent Kafka request needs. The [`guard`] applies the
//! rule that the endpoint declares, and runs the handler with the caller's [`AclView`]. The functions of this module
//! use that view, and allow everything to an unbound caller.
//!
//! Must never: let a response or a denial depend on whether a hidden resource exists.

pub(crate) mod groups;
pub(crate) mod guard;
pub(crate) mod history;
pub(crate) mod topics;

use std::net::IpAddr;

pub(crate) use crate::ambient::is_allowed;
use axum::http::Extensions;
use chronik_acl::{Operation, ResourceType};
pub(crate) use chronik_admin_types::v1::HIDDEN_NAME;
pub(crate) use chronik_node::base::acl_view::{AclView, ViewId};
use chronik_node::base::denial;

use crate::AdminBackend;
use crate::api_error::ApiError;
use crate::auth::PeerAddress;
use crate::caller::Principal;

/// The address of the client of a forwarded request. It is one of the request's extensions.
#[derive(Clone, Copy)]
pub(crate) struct ClientAddress(pub IpAddr);

/// The view of an authenticated request; `None` if its caller is unbound.
pub(crate) fn view_of(backend: &dyn AdminBackend, request: &Extensions) -> Result<Option<AclView>, ApiError> {
    let Some(Principal { key_id, kafka_principal: Some(principal), .. }) = request.get() else {
        return Ok(None);
    };
    let forwarded = request.get::<ClientAddress>().map(|client| client.0);
    let address = forwarded.or_else(|| request.get::<PeerAddress>().map(|peer| peer.0));
    match (backend.acl_authorizer(), address) {
        (Some(authorizer), Some(address)) => Ok(Some(AclView::new(authorizer, principal, key_id, address))),
        _ => Err(denial::without_acls(principal).into()),
    }
}

pub(crate) fn sees_topic(name: &str) -> bool {
    is_allowed(|view| view.sees_topic(name))
}

/// Rejects an operation that the running handler's caller may not do.
pub(crate) fn require(operation: Operation, kind: ResourceType, name: &str) -> Result<(), ApiError> {
    Ok(crate::ambient::view().map_or(Ok(()), |view| view.require(operation, kind, name))?)
}

/// Rejects a filter for a topic that the caller may not describe.
pub(crate) fn require_visible(topic: Option<&str>) -> Result<(), ApiError> {
    topic.map_or(Ok(()), |topic| require(Operation::Describe, ResourceType::Topic, topic))
}

#[cfg(test)]
pub(crate) mod testing {
    use std::sync::Arc;

    use chronik_acl::{Authorizer, Binding, Pattern, PatternType, Permission, Settings};

    use super::*;

    /// Allows `User:a` everything on the topics and groups that begin with `a.`.
    pub(crate) fn authorizer() -> Arc<Authorizer> {
        let bindings = [ResourceType::Topic, ResourceType::Group].map(|kind| Binding {
            resource: Pattern { kind, name: "a.".into(), pattern: PatternType::Prefixed },
            principal: "User:a".into(),
            host: "*".into(),
            operation: Operation::All,
            permission: Permission::Allow,
        });
        Arc::new(Authorizer::new(Settings::default(), &bindings))
    }

    pub(crate) fn view() -> AclView {
        AclView::new(authorizer(), "User:a", "k1", [10, 0, 0, 1].into())
    }
}
