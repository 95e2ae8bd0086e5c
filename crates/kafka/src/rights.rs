//! The permissions of a request's client.
//!
//! The rights are determined when a request begins, and hold until it completes. A permission that is revoked
//! meanwhile is missing from the next request on.
//!
//! Must never: be kept for another request.

use std::sync::Arc;

use chronik_acl::{Authorizer, CLUSTER_NAME, Operation, ResourceType, Who, operation_bits, operations_on};
use kafka_protocol::error::ResponseError;

use super::{
    audit_counter::{AuditCounter, AuditEvent},
    backend::{Backend, Failure, Identity},
    connection_stats::ConnectionStats,
    session::Session,
};

/// What the client of one request may do: everything, while access control lists are not applied.
#[derive(Debug, Clone)]
pub(crate) struct Rights(Option<AclContext>);

#[derive(Debug, Clone)]
struct AclContext {
    authorizer: Arc<Authorizer>,
    identity: Identity,
    audit_counter: Arc<AuditCounter>,
    stats: Arc<ConnectionStats>,
}

impl AclContext {
    /// Counts a denial for the audit log and the client's vital signs.
    fn reject(&self, operation: Operation, kind: ResourceType, name: &str) {
        self.stats.activity().count_denial(operation, kind, name, self.stats.peer().ip());
        let action = operation.name().to_lowercase();
        let object = format!("{} {name}", kind.name().to_lowercase());
        self.audit_counter.note(AuditEvent {
            by: self.identity.clone(),
            action,
            object,
            result: "denied".to_owned(),
        });
    }

    fn who(&self) -> Who<'_> {
        Who { principal: &self.identity.principal, host: &self.identity.host }
    }
}

impl Rights {
    /// Returns the rights that the client of this connection has now.
    pub(crate) fn of<B: Backend>(session: &Session<B>) -> Self {
        let judged = |authorizer| {
            let audit_counter = Arc::clone(session.node.audit_counter());
            AclContext {
                authorizer,
                identity: session.identity.clone(),
                audit_counter,
                stats: Arc::clone(&session.stats),
            }
        };
        Self(session.node.authorizer().map(judged))
    }

    /// Whether access control lists are applied at all.
    pub(crate) fn are_limited(&self) -> bool {
        self.0.is_some()
    }

    /// Whether the client may do this with the resource. A denial is counted for the audit log.
    pub(crate) fn may(&self, operation: Operation, kind: ResourceType, name: &str) -> bool {
        let may = self.could(operation, kind, name);
        if let (false, Some(judged)) = (may, &self.0) {
            judged.reject(operation, kind, name);
        }
        may
    }

    /// Like `may`, but without counting a denial: the client may have another right that suffices, or the
    /// response merely leaves something out.
    pub(crate) fn could(&self, operation: Operation, kind: ResourceType, name: &str) -> bool {
        self.0.as_ref().is_none_or(|judged| judged.authorizer.may(&judged.who(), operation, kind, name))
    }

    pub(crate) fn could_cluster(&self, operation: Operation) -> bool {
        self.could(operation, ResourceType::Cluster, CLUSTER_NAME)
    }

    pub(crate) fn could_topic(&self, operation: Operation, topic: &str) -> bool {
        self.could(operation, ResourceType::Topic, topic)
    }

    pub(crate) fn may_cluster(&self, operation: Operation) -> bool {
        self.may(operation, ResourceType::Cluster, CLUSTER_NAME)
    }

    pub(crate) fn may_group(&self, operation: Operation, group: &str) -> bool {
        self.may(operation, ResourceType::Group, group)
    }

    pub(crate) fn may_topic(&self, operation: Operation, topic: &str) -> bool {
        self.may(operation, ResourceType::Topic, topic)
    }

    /// Whether only permissions that name this topic give access to it.
    pub(crate) fn is_guarded(&self, topic: &str) -> bool {
        self.0.as_ref().is_some_and(|judged| judged.authorizer.is_guarded(topic))
    }

    /// Whether the client may do this with at least one topic, which need not exist.
    pub(crate) fn may_any_topic(&self, operation: Operation) -> bool {
        let may =
            |judged: &AclContext| judged.authorizer.may_on_any(&judged.who(), operation, ResourceType::Topic);
        self.0.as_ref().is_none_or(may)
    }

    /// Splits `things` into those whose resource the client may use in this way, and the others. Both keep
    /// their order.
    pub(crate) fn divide<T>(
        &self,
        operation: Operation,
        kind: ResourceType,
        things: Vec<T>,
        name: impl Fn(&T) -> &str,
    ) -> (Vec<T>, Vec<T>) {
        if !self.are_limited() {
            return (things, Vec::new());
        }
        things.into_iter().partition(|thing| self.may(operation, kind, name(thing)))
    }

    /// Returns a bit field of all operations that the client may do on the resource (KIP-430).
    pub(crate) fn operations(&self, kind: ResourceType, name: &str) -> i32 {
        match &self.0 {
            None => operation_bits(operations_on(kind)),
            Some(judged) => judged.authorizer.authorized_operations(&judged.who(), kind, name),
        }
    }
}

/// Returns the error for a client that may not do something with a resource of this type.
pub(crate) fn rejection(kind: ResourceType) -> Failure {
    let (error, message) = match kind {
        ResourceType::Topic => (ResponseError::TopicAuthorizationFailed, "Topic authorization failed."),
        ResourceType::Group => (ResponseError::GroupAuthorizationFailed, "Group authorization failed."),
        ResourceType::TransactionalId => {
            (ResponseError::TransactionalIdAuthorizationFailed, "Transactional Id authorization failed.")
        }
        ResourceType::Cluster | ResourceType::DelegationToken | ResourceType::User => {
            (ResponseError::ClusterAuthorizationFailed, "Cluster authorization failed.")
        }
    };
    Failure::new(error, message)
}
