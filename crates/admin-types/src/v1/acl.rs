//! Access control lists: what Kafka clients may do. The words are Kafka's own.

use std::fmt;

use chronik_acl::{
    Binding, Filter, Operation, Pattern, PatternFilter, PatternType, Permission, ResourceType,
};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::endpoint::{CURSOR, change_requests};
use super::{Access, AclRule, AuditAction, Endpoint, HttpMethod, Resource, Scope};

/// Lists ACLs, and whether they are enforced.
pub const LIST_ACLS: Endpoint<(), Acls, 0> =
    Endpoint::read("/admin/v1/acls", Access::Admin, &[Resource::Acl(Scope::Any)])
        .acl(AclRule::Cluster(Operation::Describe))
        .describe("acls", "List ACLs, and whether they are enforced.")
        .query(&[
            ("principal", "filter by principal, such as User:alice"),
            ("host", "filter by host"),
            ("permission", "allow or deny"),
            ("operation", "filter by operation, such as read"),
            ("resource_type", "topic, group, cluster, transactional_id, delegation_token or user"),
            ("name", "a resource name, matched according to pattern_type"),
            ("pattern_type", "any, literal, prefixed, or match (all entries that apply to the resource)"),
            CURSOR,
        ]);
/// Creates ACL entries.
pub const CREATE_ACLS: Endpoint<CreateAclsRequest, ChangedAcls, 0> =
    Endpoint::change(HttpMethod::Post, "/admin/v1/acls", Access::Admin, &[Resource::Acl(Scope::Body("acls"))], AuditAction::new("acl.create").phrase("created").undoable(), r#"{"acls": [{"principal": "User:alice", "host": "*", "permission": "allow", "operation": "read", "resource_type": "topic", "name": "orders", "pattern_type": "literal"}]}"#)
.acl(AclRule::Cluster(Operation::Alter))
.describe("acls", "Create ACL entries.")
.statuses(&[201])
.without_plan();
/// Deletes ACL entries.
pub const DELETE_ACLS: Endpoint<DeleteAclsRequest, ChangedAcls, 0> = Endpoint::change(
    HttpMethod::Delete,
    "/admin/v1/acls",
    Access::Admin,
    &[Resource::Acl(Scope::Any)],
    AuditAction::new("acl.delete").phrase("deleted").undoable(),
    r#"{"filters": [{"principal": "User:alice"}], "reason": "she has left"}"#,
)
.acl(AclRule::Cluster(Operation::Alter))
.describe("acls", "Delete ACL entries, or list those that would be deleted.");

pub(super) const ACTIONS: &[AuditAction] = &[CREATE_ACLS.action(), DELETE_ACLS.action()];

change_requests!(CreateAclsRequest, DeleteAclsRequest);

/// `GET /admin/v1/acls`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Acls {
    /// Whether ACLs are enforced: `acl.enabled` of the responding node. If not, all operations are allowed.
    pub applied: bool,
    /// Whether a resource without entries is open to all: the responding node's `acl.allow_everyone_if_no_acl_found`.
    #[serde(default)]
    pub allow_everyone_if_no_acl_found: bool,
    /// Principals that bypass ACLs.
    #[serde(default)]
    pub super_users: Vec<String>,
    /// The entries, at most 10,000.
    pub acls: Vec<AclEntry>,
    /// How many there are altogether.
    pub count: u64,
    /// The value of `cursor` for the next entries; absent at the end. Version 2.6 never sends it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next_cursor: Option<String>,
}

/// An ACL entry, which allows or denies an operation to a principal.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct AclEntry {
    /// The principal, such as `User:alice`; `User:*` matches all users.
    pub principal: String,
    /// The client address, or `*`.
    pub host: String,
    /// `allow` or `deny`; `deny` takes precedence.
    #[schema(value_type = String, example = "allow")]
    pub permission: Permission,
    /// Such as `read`, `write` or `all`.
    #[schema(value_type = String, example = "read")]
    pub operation: Operation,
    /// `topic`, `group`, `cluster`, `transactional_id`, `delegation_token` or `user`.
    #[schema(value_type = String, example = "topic")]
    pub resource_type: ResourceType,
    /// The resource name or prefix; `*` matches every name.
    pub name: String,
    /// `literal`, or `prefixed` to match all resources whose names begin with `name`.
    #[schema(value_type = String, example = "literal")]
    pub pattern_type: PatternType,
}

/// `POST /admin/v1/acls`. All are created, or none.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct CreateAclsRequest {
    /// The entries; those that exist already may be among them.
    pub acls: Vec<AclEntry>,
    /// Validate the request without applying it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub dry_run: bool,
    /// Reason to record in the audit log.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
}

/// Selects ACL entries. An absent field matches any value.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct AclFilter {
    /// Compared literally: `User:*` is not a wildcard here.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub principal: Option<String>,
    /// Compared literally: `*` is not a wildcard here.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub host: Option<String>,
    /// `allow` or `deny`.
    #[schema(value_type = Option<String>)]
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub permission: Option<Permission>,
    /// Compared literally: `all` is not a wildcard here.
    #[schema(value_type = Option<String>)]
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub operation: Option<Operation>,
    /// `topic`, `group`, `cluster`, `transactional_id`, `delegation_token` or `user`.
    #[schema(value_type = Option<String>)]
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub resource_type: Option<ResourceType>,
    /// The resource name, compared according to `pattern_type`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// How the name is compared.
    #[serde(default)]
    pub pattern_type: AclPattern,
}

/// How a filter compares names.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum AclPattern {
    /// Literal and prefixed entries with exactly this name
    #[default]
    Any,
    /// All entries that apply to the named resource, including prefixed and wildcard entries
    Match,
    /// Entries for exactly this name
    Literal,
    /// Entries for all names that begin with this one
    Prefixed,
}

/// `DELETE /admin/v1/acls`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct DeleteAclsRequest {
    /// Entries that match any of these filters are deleted.
    pub filters: Vec<AclFilter>,
    /// Only report what would be deleted.
    #[serde(default)]
    pub dry_run: bool,
    /// Reason to record in the audit log.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
}

/// What was created or deleted, or would be.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ChangedAcls {
    /// The entries.
    pub acls: Vec<AclEntry>,
}

impl AclEntry {
    /// The cursor that continues a list after this entry, even if the entry is deleted meanwhile. Its texts are not escaped,
    /// so that the longest fit into the head of a request.
    pub fn cursor(&self) -> String {
        let Self { principal, host, permission, operation, resource_type, name, pattern_type } = self;
        let (name_bytes, principal_bytes) = (name.len(), principal.len());
        format!(
            "{resource_type}.{pattern_type}.{operation}.{permission}.{name_bytes}.{principal_bytes}.{name}{principal}{host}"
        )
    }

    /// The entry of a [cursor](Self::cursor); `None` if the text is not one.
    pub fn from_cursor(cursor: &str) -> Option<Self> {
        let parts: [&str; 7] = cursor.splitn(7, '.').collect::<Vec<_>>().try_into().ok()?;
        let [resource_type, pattern_type, operation, permission, name_bytes, principal_bytes, texts] = parts;
        let (name, texts) = texts.split_at_checked(name_bytes.parse().ok()?)?;
        let (principal, host) = texts.split_at_checked(principal_bytes.parse().ok()?)?;
        Some(Self {
            principal: principal.to_owned(),
            host: host.to_owned(),
            permission: permission.parse().ok()?,
            operation: operation.parse().ok()?,
            resource_type: resource_type.parse().ok()?,
            name: name.to_owned(),
            pattern_type: pattern_type.parse().ok()?,
        })
    }
}

/// The line shown in the audit log and in the confirmation prompt.
impl fmt::Display for AclEntry {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        Binding::from(self.clone()).fmt(f)
    }
}

impl From<Binding> for AclEntry {
    fn from(binding: Binding) -> Self {
        let Binding { resource: Pattern { kind, name, pattern }, principal, host, operation, permission } =
            binding;
        Self { principal, host, permission, operation, resource_type: kind, name, pattern_type: pattern }
    }
}

impl From<AclEntry> for Binding {
    fn from(entry: AclEntry) -> Self {
        let AclEntry { principal, host, permission, operation, resource_type, name, pattern_type } = entry;
        let resource = Pattern { kind: resource_type, name, pattern: pattern_type };
        Self { resource, principal, host, operation, permission }
    }
}

impl From<AclFilter> for Filter {
    fn from(filter: AclFilter) -> Self {
        let AclFilter { principal, host, permission, operation, resource_type, name, pattern_type } = filter;
        let pattern = match pattern_type {
            AclPattern::Any => PatternFilter::Any,
            AclPattern::Match => PatternFilter::Match,
            AclPattern::Literal => PatternFilter::Only(PatternType::Literal),
            AclPattern::Prefixed => PatternFilter::Only(PatternType::Prefixed),
        };
        Self { resource_type, name, pattern, principal, host, operation, permission }
    }
}
