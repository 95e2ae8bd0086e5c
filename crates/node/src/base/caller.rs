//! The caller of an operation: who it is, and what it may see and do.
//!
//! Every function whose result depends on the caller takes it as a parameter.
//!
//! Must never: have a default, or be replaced by [`Caller::node`] on the path of an admin request.

use std::collections::BTreeSet;

use chronik_acl::{Operation, ResourceType};
use chronik_admin_types::v1::{Right, Role};

use super::acl_view::AclView;
use super::errors::ServiceError;

/// The caller of an operation. For an admin request, authentication creates it.
#[derive(Debug, Clone)]
pub struct Caller {
    /// The id of the key, or `oidc:` and the subject of the token.
    pub key_id: String,
    /// The name of the key or of the person.
    pub key_name: String,
    /// The role of the key.
    pub role: Role,
    /// Its rights to records, including those of its role.
    pub rights: BTreeSet<Right>,
    /// The address that the request came from; empty if another node forwarded it.
    pub host: String,
    /// The ACLs that limit the caller; `None` if it is not bound to a Kafka principal.
    pub view: Option<AclView>,
}

impl Caller {
    /// The caller of work that the node does for itself. It sees every name, and has no key and no rights to records.
    pub fn node() -> Self {
        Self::unbound(Role::Read)
    }

    /// An anonymous caller with this role, whom no ACL limits.
    pub fn unbound(role: Role) -> Self {
        let rights = Right::in_effect(role, &BTreeSet::new());
        Self { key_id: String::new(), key_name: String::new(), role, rights, host: String::new(), view: None }
    }

    /// Whether it has the role `admin`.
    pub fn is_admin(&self) -> bool {
        self.role == Role::Admin
    }

    /// Whether it may read records.
    pub fn may_read_records(&self) -> bool {
        self.rights.contains(&Right::ReadRecords)
    }

    /// Whether it may both read and write records.
    pub fn has_record_rights(&self) -> bool {
        self.may_read_records() && self.rights.contains(&Right::WriteRecords)
    }

    /// Whether the caller is unbound, or its ACLs pass the test.
    pub fn is_allowed(&self, test: impl FnOnce(&AclView) -> bool) -> bool {
        self.view.as_ref().is_none_or(test)
    }

    /// Whether the caller may describe the topic.
    pub fn sees_topic(&self, name: &str) -> bool {
        self.is_allowed(|view| view.sees_topic(name))
    }

    /// Whether the caller may describe the group.
    pub fn sees_group(&self, name: &str) -> bool {
        self.is_allowed(|view| view.sees_group(name))
    }

    /// Rejects an operation that the caller's ACLs do not allow.
    pub fn require(&self, operation: Operation, kind: ResourceType, name: &str) -> Result<(), ServiceError> {
        self.view.as_ref().map_or(Ok(()), |view| view.require(operation, kind, name))
    }
}
