//! Authorization of callers that are bound to a Kafka principal.
//!
//! Such a caller needs its role, and also the ACLs that the equivalent Kafka request needs. The [`guard`] applies the
//! rule that the endpoint declares, and runs the handler with the caller's [`AclView`]. The functions of this module
//! use that view, and allow everything to an unbound caller.
//!
//! Must never: let a response or a denial depend on whether a hidden resource exists.

mod denial;
pub(crate) mod groups;
pub(crate) mod guard;
pub(crate) mod history;
pub(crate) mod previews;
pub(crate) mod topics;

use std::net::IpAddr;
use std::sync::{Arc, Weak};

use axum::http::Extensions;
use chronik_acl::{Authorizer, CLUSTER_NAME, Operation, ResourceType, Who, host_text};
pub use chronik_admin_types::v1::HIDDEN_NAME;
use chronik_admin_types::v1::partition_named;

use crate::AdminBackend;
use crate::api_error::ApiError;
use crate::auth::PeerAddress;
use crate::caller::Principal;

/// The address of the client of a forwarded request. It is one of the request's extensions.
#[derive(Clone, Copy)]
pub(crate) struct ClientAddress(pub IpAddr);

/// A bound caller, and the ACLs that were in force when its request began. Cheap to clone.
#[derive(Debug, Clone)]
pub struct AclView {
    authorizer: Arc<Authorizer>,
    principal: Arc<str>,
    key_id: Arc<str>,
    address: IpAddr,
    /// The address in the form that ACLs have.
    host: Arc<str>,
}

/// Compares equal for views of the same principal, address and ACLs. It does not keep the ACLs in memory.
#[derive(Clone)]
pub(crate) struct ViewId(Weak<Authorizer>, Arc<str>, IpAddr);

impl PartialEq for ViewId {
    fn eq(&self, other: &Self) -> bool {
        self.0.ptr_eq(&other.0) && (&self.1, self.2) == (&other.1, other.2)
    }
}

tokio::task_local! {
    static VIEW: AclView;
}

impl AclView {
    /// The view of the running handler's caller. `None` if the caller is unbound, and outside of a handler, so a
    /// spawned task must be given the view.
    pub fn current() -> Option<Self> {
        VIEW.try_with(Clone::clone).ok()
    }

    /// The view of an authenticated request; `None` if its caller is unbound.
    pub(crate) fn of(backend: &dyn AdminBackend, request: &Extensions) -> Result<Option<Self>, ApiError> {
        let Some(Principal { key_id, kafka_principal: Some(principal), .. }) = request.get() else {
            return Ok(None);
        };
        let forwarded = request.get::<ClientAddress>().map(|client| client.0);
        let address = forwarded.or_else(|| request.get::<PeerAddress>().map(|peer| peer.0));
        match (backend.acl_authorizer(), address) {
            (Some(authorizer), Some(address)) => Ok(Some(Self::new(authorizer, principal, key_id, address))),
            _ => Err(denial::without_acls(principal)),
        }
    }

    pub(crate) fn new(authorizer: Arc<Authorizer>, principal: &str, key_id: &str, address: IpAddr) -> Self {
        let host = host_text(address).into();
        Self { authorizer, principal: principal.into(), key_id: key_id.into(), address, host }
    }

    /// Takes over the node's current ACLs, and returns whether they have changed.
    pub(crate) fn renew(&mut self, backend: &dyn AdminBackend) -> bool {
        // If ACLs are no longer enforced, the last ones apply until `auth::renew` ends the stream.
        let newer = backend.acl_authorizer().filter(|newest| !Arc::ptr_eq(newest, &self.authorizer));
        newer.map(|newer| self.authorizer = newer).is_some()
    }

    pub(crate) fn id(&self) -> ViewId {
        ViewId(Arc::downgrade(&self.authorizer), self.principal.clone(), self.address)
    }

    pub(crate) fn address(&self) -> IpAddr {
        self.address
    }

    /// The ACLs.
    pub fn authorizer(&self) -> &Authorizer {
        &self.authorizer
    }

    /// The caller's principal and host.
    pub fn who(&self) -> Who<'_> {
        Who { principal: &self.principal, host: &self.host }
    }

    /// Whether the ACLs allow the operation.
    pub fn may(&self, operation: Operation, kind: ResourceType, name: &str) -> bool {
        self.authorizer.may(&self.who(), operation, kind, name)
    }

    pub(crate) fn may_on_cluster(&self, operation: Operation) -> bool {
        self.may(operation, ResourceType::Cluster, CLUSTER_NAME)
    }

    /// Whether the caller may describe the topic.
    pub fn sees_topic(&self, name: &str) -> bool {
        self.may(Operation::Describe, ResourceType::Topic, name)
    }

    /// Whether the caller may describe the topic of a partition such as `orders-3`.
    pub fn sees_partition(&self, name: &str) -> bool {
        partition_named(name).is_some_and(|(topic, _)| self.sees_topic(topic))
    }

    /// Whether the caller may describe the group.
    pub fn sees_group(&self, name: &str) -> bool {
        self.may(Operation::Describe, ResourceType::Group, name)
    }

    /// Whether the caller may describe the transactional id.
    pub fn sees_transaction(&self, id: &str) -> bool {
        self.may(Operation::Describe, ResourceType::TransactionalId, id)
    }

    /// Whether a Kafka client with this principal is one of the caller's own.
    pub fn is_own_client(&self, principal: Option<&str>) -> bool {
        principal == Some(&*self.principal)
    }

    /// Whether a preview may name this dependant. A client is the `User` of its principal, and a link or a restore
    /// is the `Cluster`, which is always hidden.
    pub fn sees(&self, kind: ResourceType, name: &str) -> bool {
        match kind {
            ResourceType::User => name == &*self.principal || name.strip_prefix("Key:") == Some(&self.key_id),
            ResourceType::Cluster => false,
            _ => self.may(Operation::Describe, kind, name),
        }
    }

    /// How an administrator can allow an operation that the ACLs deny.
    pub fn remedy(&self, operation: Operation, kind: ResourceType, name: &str) -> String {
        denial::explain(self, operation, kind, name).1
    }

    /// Rejects an operation that the ACLs do not allow.
    pub(crate) fn require(
        &self,
        operation: Operation,
        kind: ResourceType,
        name: &str,
    ) -> Result<(), ApiError> {
        if self.may(operation, kind, name) {
            Ok(())
        } else {
            Err(denial::by_acls(self, operation, kind, name))
        }
    }

    pub(crate) fn require_on_cluster(&self, operation: Operation) -> Result<(), ApiError> {
        self.require(operation, ResourceType::Cluster, CLUSTER_NAME)
    }
}

/// Whether the running handler's caller is unbound, or its view passes the test.
pub fn is_allowed(test: impl FnOnce(&AclView) -> bool) -> bool {
    VIEW.try_with(test).unwrap_or(true)
}

pub(crate) fn sees_topic(name: &str) -> bool {
    is_allowed(|view| view.sees_topic(name))
}

/// Rejects an operation that the running handler's caller may not do.
pub(crate) fn require(operation: Operation, kind: ResourceType, name: &str) -> Result<(), ApiError> {
    VIEW.try_with(|view| view.require(operation, kind, name)).unwrap_or(Ok(()))
}

/// Rejects a filter for a topic that the caller may not describe.
pub(crate) fn require_visible(topic: Option<&str>) -> Result<(), ApiError> {
    topic.map_or(Ok(()), |topic| require(Operation::Describe, ResourceType::Topic, topic))
}

#[cfg(test)]
pub(crate) mod testing {
    use chronik_acl::{Binding, Pattern, PatternType, Permission, Settings};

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
