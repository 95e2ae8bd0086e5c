//! The permissions of a request's client.
//!
//! The rights are determined when a request begins, and hold until it completes. A permission that is revoked
//! meanwhile is missing from the next request on.
//!
//! Must never: be kept for another request.

use std::sync::Arc;

use chronik_acl::{Authorizer, CLUSTER_NAME, Operation, ResourceType, Who, operation_bits, operations_on};
use chronik_vitals::Denial;
use kafka_protocol::{error::ResponseError, messages::ApiKey};

use super::{
    KeyRights,
    audit_counter::{AuditCounter, AuditEvent},
    backend::{Backend, Failure, Identity},
    connection_stats::ConnectionStats,
    session::Session,
};

/// What the client of one request may do: whatever both the ACLs and its API key allow, as far as there are any.
#[derive(Debug, Clone)]
pub(crate) struct Rights(Option<Restrictions>);

#[derive(Debug, Clone)]
struct Restrictions {
    authorizer: Option<Arc<Authorizer>>,
    key: Option<KeyRights>,
    api: ApiKey,
    is_internal_topic: fn(&str) -> bool,
    identity: Identity,
    audit_counter: Arc<AuditCounter>,
    stats: Arc<ConnectionStats>,
}

impl Restrictions {
    /// Counts a denial for the audit log and the client's vital signs.
    fn reject(&self, operation: Operation, kind: ResourceType, name: &str, is_named: bool) {
        let host = self.stats.peer().ip();
        self.stats.activity().count_denial(Denial { operation, kind, name: name.to_owned(), host, is_named });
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

    fn key_allows(&self, operation: Operation, kind: ResourceType, name: &str) -> bool {
        self.key.is_none_or(|key| {
            let is_internal = kind == ResourceType::Topic && (self.is_internal_topic)(name);
            key.allows(self.api, operation, kind, is_internal)
        })
    }

    fn allow(&self, operation: Operation, kind: ResourceType, name: &str) -> bool {
        self.key_allows(operation, kind, name)
            && self.authorizer.as_ref().is_none_or(|acls| acls.may(&self.who(), operation, kind, name))
    }
}

impl Rights {
    /// Returns the rights that the client of this connection has now, for a request of `api`.
    pub(crate) fn of<B: Backend>(session: &Session<B>, api: ApiKey) -> Self {
        let (authorizer, key) = (session.node.authorizer(), session.key);
        Self((authorizer.is_some() || key.is_some()).then(|| Restrictions {
            authorizer,
            key,
            api,
            is_internal_topic: B::is_internal_topic,
            identity: session.identity.clone(),
            audit_counter: Arc::clone(session.node.audit_counter()),
            stats: Arc::clone(&session.stats),
        }))
    }

    fn authorizer(&self) -> Option<&Authorizer> {
        self.0.as_ref()?.authorizer.as_deref()
    }

    /// Whether access control lists are applied at all.
    pub(crate) fn are_limited(&self) -> bool {
        self.authorizer().is_some()
    }

    /// Whether the client may direct the records of a share group to a dead-letter topic, apart from its ACLs.
    /// With ACLs, a key needs both rights to records, since it could otherwise copy records out of a topic.
    pub(crate) fn key_may_direct_records(&self) -> bool {
        !self.are_limited() || self.0.as_ref().and_then(|it| it.key).is_none_or(KeyRights::has_record_rights)
    }

    /// Whether the client may do this with the resource. A denial is counted for the audit log.
    pub(crate) fn may(&self, operation: Operation, kind: ResourceType, name: &str) -> bool {
        // Most requests can refer to a topic by its id, and some settings refer to one.
        self.check(operation, kind, name, kind != ResourceType::Topic)
    }

    /// Like `may_topic`, for a name that the request contains. A team's diagnoses may then show it.
    pub(crate) fn may_named_topic(&self, operation: Operation, topic: &str) -> bool {
        self.check(operation, ResourceType::Topic, topic, true)
    }

    fn check(&self, operation: Operation, kind: ResourceType, name: &str, is_named: bool) -> bool {
        let may = self.could(operation, kind, name);
        if let (false, Some(judged)) = (may, &self.0) {
            judged.reject(operation, kind, name, is_named);
        }
        may
    }

    /// Like `may`, but without counting a denial: the client may have another right that suffices, or the
    /// response merely leaves something out.
    pub(crate) fn could(&self, operation: Operation, kind: ResourceType, name: &str) -> bool {
        self.0.as_ref().is_none_or(|judged| judged.allow(operation, kind, name))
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
        self.authorizer().is_some_and(|acls| acls.is_guarded(topic))
    }

    /// Whether the client may do this with at least one topic, which need not exist.
    pub(crate) fn may_any_topic(&self, operation: Operation) -> bool {
        self.0.as_ref().is_none_or(|judged| {
            let may = |acls: &Authorizer| acls.may_on_any(&judged.who(), operation, ResourceType::Topic);
            judged.key_allows(operation, ResourceType::Topic, "") && self.authorizer().is_none_or(may)
        })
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
        if self.0.is_none() {
            return (things, Vec::new());
        }
        things.into_iter().partition(|thing| self.may(operation, kind, name(thing)))
    }

    /// Returns a bit field of all operations that the client may do on the resource (KIP-430).
    pub(crate) fn operations(&self, kind: ResourceType, name: &str) -> i32 {
        let all = operations_on(kind);
        let Some(judged) = &self.0 else { return operation_bits(all) };
        let of_key = operation_bits(all.iter().filter(|it| judged.key_allows(**it, kind, name)));
        self.authorizer()
            .map_or(of_key, |acls| of_key & acls.authorized_operations(&judged.who(), kind, name))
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
