//! The ACLs that limit a caller who is bound to a Kafka principal.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::{Arc, Weak};

use chronik_acl::{Authorizer, CLUSTER_NAME, Operation, ResourceType, Who, host_text};
use chronik_admin_types::v1::partition_named;
use chronik_metadata::{DeletedTopic, MetadataImage};

use super::denial;
use super::errors::ServiceError;

/// A bound caller, and the ACLs that were in force when its request began. Cheap to clone.
#[derive(Debug, Clone)]
pub struct AclView {
    authorizer: Arc<Authorizer>,
    principal: Arc<str>,
    /// The id of the caller's key.
    pub key_id: Arc<str>,
    /// The ids of all keys that are bound to the principal.
    team_keys: Arc<[String]>,
    address: IpAddr,
    /// The address in the form that ACLs have.
    host: Arc<str>,
    earlier_objects: Arc<EarlierObjects>,
    /// The time of the entry that is examined; `None` for the present.
    at_ms: Option<i64>,
}

/// The names that belonged to a topic or group which the caller could not see, each with the last time for which they stand for it.
/// The operation is `DescribeConfigs` for the object's settings, and `Describe` for everything else.
pub type EarlierObjects = BTreeMap<(ResourceType, Operation), BTreeMap<String, i64>>;

/// Compares equal for views of the same principal, address and ACLs. It does not keep the ACLs in memory.
#[derive(Clone)]
pub struct ViewId(Weak<Authorizer>, Arc<str>, IpAddr);

impl PartialEq for ViewId {
    fn eq(&self, other: &Self) -> bool {
        self.0.ptr_eq(&other.0) && (&self.1, self.2) == (&other.1, other.2)
    }
}

impl AclView {
    /// Creates the view of a key that is bound to `principal` and used from `address`.
    pub fn new(authorizer: Arc<Authorizer>, principal: &str, key_id: &str, address: IpAddr) -> Self {
        let host = host_text(address).into();
        Self {
            authorizer,
            principal: principal.into(),
            key_id: key_id.into(),
            team_keys: Arc::default(),
            address,
            host,
            earlier_objects: Arc::default(),
            at_ms: None,
        }
    }

    /// Lets [`Self::at`] hide these objects.
    #[must_use]
    pub fn with_earlier_objects(self, objects: EarlierObjects) -> Self {
        Self { earlier_objects: Arc::new(objects), ..self }
    }

    /// The view for an entry of the history, in which a name stands for the object that had it at that time.
    #[must_use]
    pub fn at(&self, at_ms: i64) -> Self {
        Self { at_ms: Some(at_ms), ..self.clone() }
    }

    /// Lets the view recognise the other keys of its principal.
    #[must_use]
    pub fn with_team_keys(self, image: &MetadataImage) -> Self {
        let keys = image.keys().values().filter(|key| key.principal.as_deref() == Some(&*self.principal));
        Self { team_keys: keys.map(|key| key.id.clone()).collect(), ..self }
    }

    /// Whether this is the caller's key, or another one of its principal.
    pub fn is_own_key(&self, id: &str) -> bool {
        id == &*self.key_id || self.team_keys.iter().any(|other| other == id)
    }

    /// Takes over the node's current ACLs, and returns whether they have changed.
    pub fn renew(&mut self, newest: Option<Arc<Authorizer>>) -> bool {
        // If ACLs are no longer enforced, the last ones apply until the admin API ends the stream.
        let newer = newest.filter(|newest| !Arc::ptr_eq(newest, &self.authorizer));
        newer.map(|newer| self.authorizer = newer).is_some()
    }

    /// Identifies the principal, the address and the ACLs.
    pub fn id(&self) -> ViewId {
        ViewId(Arc::downgrade(&self.authorizer), self.principal.clone(), self.address)
    }

    /// The address of the caller.
    pub fn address(&self) -> IpAddr {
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
        let reading = if operation == Operation::DescribeConfigs { operation } else { Operation::Describe };
        let deleted_ms = || self.earlier_objects.get(&(kind, reading))?.get(name).copied();
        let is_earlier = self.at_ms.is_some_and(|at_ms| deleted_ms().is_some_and(|it| at_ms <= it));
        !is_earlier && self.authorizer.may(&self.who(), operation, kind, name)
    }

    /// Whether the ACLs allow the operation on the cluster.
    pub fn may_on_cluster(&self, operation: Operation) -> bool {
        self.may(operation, ResourceType::Cluster, CLUSTER_NAME)
    }

    /// Whether the principal may do anything on the cluster that needs the role `admin` or an unbound key, from any host.
    pub fn administers_cluster(&self) -> bool {
        [Operation::Alter, Operation::AlterConfigs, Operation::ClusterAction, Operation::Describe]
            .into_iter()
            .any(|operation| {
                let (who, kind) = (self.who(), ResourceType::Cluster);
                self.may_on_cluster(operation)
                    || self.authorizer.allowed_host(&who, operation, kind, CLUSTER_NAME).is_some()
            })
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

    /// The name of the caller's user.
    pub fn user(&self) -> &str {
        self.principal.strip_prefix("User:").unwrap_or(&self.principal)
    }

    /// Whether a Kafka client with this principal is one of the caller's own.
    pub fn is_own_client(&self, principal: Option<&str>) -> bool {
        principal == Some(&*self.principal)
    }

    /// Whether a preview may name this dependant. A client is the `User` of its principal, and a link or a restore
    /// is the `Cluster`, which is always hidden.
    pub fn sees(&self, kind: ResourceType, name: &str) -> bool {
        match kind {
            ResourceType::User => {
                name == &*self.principal || name.strip_prefix("Key:").is_some_and(|id| self.is_own_key(id))
            }
            ResourceType::Cluster => false,
            _ => self.may(Operation::Describe, kind, name),
        }
    }

    /// How an administrator can allow an operation that the ACLs deny.
    pub fn remedy(&self, operation: Operation, kind: ResourceType, name: &str) -> String {
        denial::explain(self, operation, kind, name).1
    }

    /// Rejects an operation that the ACLs do not allow.
    pub fn require(&self, operation: Operation, kind: ResourceType, name: &str) -> Result<(), ServiceError> {
        if self.may(operation, kind, name) {
            Ok(())
        } else {
            Err(denial::by_acls(self, operation, kind, name))
        }
    }

    /// Whether the caller has been able to describe a topic ever since its deletion.
    pub fn sees_deleted(&self, image: &MetadataImage, deleted: &DeletedTopic) -> bool {
        let name = &deleted.topic.name;
        self.sees_topic(name) && {
            let acls = image.acls_since_deletion(deleted, &self.authorizer);
            acls.may(&self.who(), Operation::Describe, ResourceType::Topic, name)
        }
    }

    /// Rejects a caller that could not have deleted the topic, because it got that right only afterwards.
    pub fn require_earlier_owner(
        &self,
        image: &MetadataImage,
        deleted: &DeletedTopic,
    ) -> Result<(), ServiceError> {
        let (acls, name) = (image.acls_since_deletion(deleted, &self.authorizer), &deleted.topic.name);
        let may_delete = |kind, name| acls.may(&self.who(), Operation::Delete, kind, name);
        if may_delete(ResourceType::Topic, name) || may_delete(ResourceType::Cluster, CLUSTER_NAME) {
            return Ok(());
        }
        Err(denial::later_owner(self, name))
    }

    /// Rejects an operation on the cluster that the ACLs do not allow.
    pub fn require_on_cluster(&self, operation: Operation) -> Result<(), ServiceError> {
        self.require(operation, ResourceType::Cluster, CLUSTER_NAME)
    }
}
