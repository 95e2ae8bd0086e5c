//! Authorization of callers that are bound to a Kafka principal.
//!
//! Such a caller needs its role, and also the ACLs that the equivalent Kafka request needs. The [`guard`] applies the
//! rule that the endpoint declares, and gives the handler a [`Caller`] with its [`AclView`]. The other modules check
//! what depends on the content of a request, and filter responses.
//!
//! Must never: let a response or a denial depend on whether a hidden resource exists.

pub(crate) mod earlier_objects;
pub(crate) mod groups;
pub(crate) mod guard;
pub(crate) mod history;
pub(crate) mod quotas;
pub(crate) mod topics;
pub(crate) mod users;

use std::net::IpAddr;

use axum::http::Extensions;
use chronik_acl::{Operation, ResourceType};
use chronik_node::base::acl_view::AclView;
use chronik_node::base::caller::Caller;
use chronik_node::base::denial;

use crate::api_error::ApiError;
use crate::auth::PeerAddress;
use crate::call::Server;
use crate::principal::Principal;
pub(crate) use chronik_admin_types::v1::HIDDEN_NAME;

/// The address of the client of a forwarded request. It is one of the request's extensions.
#[derive(Clone, Copy)]
pub(crate) struct ClientAddress(pub IpAddr);

/// The view of an authenticated request; `None` if its caller is unbound.
pub(crate) fn view_of(
    server: &Server,
    key: &Principal,
    request: &Extensions,
) -> Result<Option<AclView>, ApiError> {
    let Principal { key_id, kafka_principal: Some(principal), .. } = key else { return Ok(None) };
    let forwarded = request.get::<ClientAddress>().map(|client| client.0);
    let address = forwarded.or_else(|| request.get::<PeerAddress>().map(|peer| peer.0));
    match (server.access.acl_authorizer(), address) {
        (Some(authorizer), Some(address)) => {
            let view = AclView::new(authorizer, principal, key_id, address);
            Ok(Some(view.with_team_keys(&server.context.metadata.image())))
        }
        _ => Err(denial::without_acls(principal).into()),
    }
}

/// Rejects a filter for a topic that the caller may not describe.
pub(crate) fn require_visible(caller: &Caller, topic: Option<&str>) -> Result<(), ApiError> {
    Ok(topic.map_or(Ok(()), |topic| caller.require(Operation::Describe, ResourceType::Topic, topic))?)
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
