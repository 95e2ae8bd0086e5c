//! Whether a principal may do an operation, and by which rule.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::{Access, AclEntry, AclRule, Endpoint, Resource, Scope};

/// Decides about one operation as the Kafka port of the responding node does.
pub const CHECK_ACLS: Endpoint<(), AclDecision, 0> = Endpoint::read(
    "/admin/v1/acls/check",
    Access::AdminOrBound,
    &[Resource::Acl(Scope::Any)],
)
.acl(AclRule::Handler)
.describe(
    "acls",
    "Decide whether a principal may do an operation, and name the deciding rule. A bound caller of any \
     role can check its own principal.",
)
.query(&[
    ("principal", "such as User:alice; a bound caller can omit it to check itself at its own address"),
    ("host", "the client's IP address; by default, one that no entry names"),
    ("operation", "required; such as read, but not all"),
    ("resource_type", "required; topic, group, cluster, transactional_id, delegation_token or user"),
    ("name", "required; the name of one resource, or kafka-cluster"),
]);

/// `GET /admin/v1/acls/check`. Each list has at most 100 items.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct AclDecision {
    /// Whether the operation is allowed.
    pub allowed: bool,
    /// The rule that decides.
    pub reason: AclReason,
    /// The entries that allow the operation, even if another rule decides.
    #[serde(default)]
    pub allowing: Vec<AclEntry>,
    /// The entries that deny the operation, even if another rule decides.
    #[serde(default)]
    pub denying: Vec<AclEntry>,
    /// The addresses that entries name, and for which the decision is the opposite.
    #[serde(default)]
    pub other_hosts: Vec<String>,
    /// The responding node's setting `acl.allow_everyone_if_no_acl_found`.
    #[serde(default)]
    pub allow_everyone_if_no_acl_found: bool,
}

/// Why an operation is allowed or denied.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum AclReason {
    /// Allowed, because the node does not enforce ACLs.
    NotApplied,
    /// Allowed, because the principal is a super user.
    SuperUser,
    /// Allowed by default, because no entry of any principal covers the resource.
    NoAclFound,
    /// An entry allows it, and none denies it.
    AllowAcl,
    /// An entry denies it.
    DenyAcl,
    /// Denied, because no entry allows it.
    NoAllowAcl,
    /// Denied, because only entries with its literal name give access to the topic, and none allows it.
    GuardedTopic,
    /// Denied, because the principal is an API key whose role and rights do not include it.
    KeyRole,
    /// A reason that only a newer version knows.
    #[default]
    #[serde(other)]
    Other,
}
