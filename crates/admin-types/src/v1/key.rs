//! API keys.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::endpoint::change_requests;
use super::{Access, AuditAction, Endpoint, EventKind, HttpMethod, Resource, Right, Role, Scope};

/// Lists the API keys, including expired ones.
pub const LIST_KEYS: Endpoint<(), KeyList, 0> =
    Endpoint::read("/admin/v1/keys", Access::Admin, &[Resource::Key(Scope::Any)])
        .describe("keys", "List API keys, without their secrets.");
/// Creates an API key.
pub const CREATE_KEY: Endpoint<NewKeyRequest, CreatedKey, 0> = Endpoint::change(
    HttpMethod::Post,
    "/admin/v1/keys",
    Access::Admin,
    &[Resource::Key(Scope::Body("name"))],
    AuditAction::new("key.create")
        .phrase("created")
        .event(EventKind::KeyCreated)
        .undo_alternative("use chronikctl key revoke"),
    r#"{"name": "the dashboard", "role": "read"}"#,
)
.describe("keys", "Create an API key; its secret is shown only once.")
.statuses(&[201])
.without_plan();
/// Revokes an API key.
pub const REVOKE_KEY: Endpoint<RevokeKeyRequest, KeyView> = Endpoint::change(
    HttpMethod::Delete,
    "/admin/v1/keys/{id}",
    Access::Admin,
    &[Resource::Key(Scope::Path("id"))],
    AuditAction::new("key.revoke")
        .phrase("revoked")
        .event(EventKind::KeyRevoked)
        .undo_alternative("use chronikctl key create"),
    r#"{"reason": "its owner left"}"#,
)
.describe("keys", "Revoke an API key.")
.without_plan();

pub(super) const ACTIONS: &[AuditAction] = &[CREATE_KEY.action(), REVOKE_KEY.action()];

change_requests!(NewKeyRequest, RevokeKeyRequest);

/// `GET /admin/v1/keys`. The secrets are not in it: the cluster has only their hashes.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct KeyList {
    /// Sorted by id.
    pub keys: Vec<KeyInfo>,
}

/// An API key with its rights and expiry, without its secret.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct KeyInfo {
    /// The part of the key before the dot; `bootstrap` for the key that is configured or was generated at the
    /// first start.
    pub id: String,
    /// The name that its creator gave it.
    #[serde(default)]
    pub name: String,
    /// Its role.
    pub role: Role,
    /// When it was created, in milliseconds since 1970; absent for `bootstrap`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub created_at_ms: Option<i64>,
    /// The id of the key that created it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub created_by: Option<String>,
    /// Its rights, including those of its role.
    #[serde(default)]
    pub allow: BTreeSet<Right>,
    /// When it expires, in milliseconds since 1970; absent if it never does.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub expires_at_ms: Option<i64>,
    /// The Kafka principal whose ACLs limit it, such as `User:team-a`; absent if it is not bound.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub principal: Option<String>,
}

impl KeyInfo {
    /// Describes an unbound key with the rights in effect.
    pub fn new(key: KeyView, allow: BTreeSet<Right>, expires_at_ms: Option<i64>) -> Self {
        let KeyView { id, name, role, created_at_ms, created_by } = key;
        Self { id, name, role, created_at_ms, created_by, allow, expires_at_ms, principal: None }
    }
}

/// `POST /admin/v1/keys`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewKeyRequest {
    /// A name that describes the key's purpose.
    pub name: String,
    /// The role to grant.
    pub role: Role,
    /// The rights to grant in addition. They require feature level 12.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub allow: BTreeSet<Right>,
    /// The key's lifetime in milliseconds, from a second to 3,650 days. It requires feature level 18.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub expires_in_ms: Option<u64>,
    /// The Kafka principal whose ACLs limit the key, such as `User:team-a`. It requires ACLs and feature level 19.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub principal: Option<String>,
    /// Validate the request without applying it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub dry_run: bool,
    /// Reason to record in the audit log.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
}

/// A new API key: the only time that its secret is shown.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct CreatedKey {
    /// The part of the key before the dot; `bootstrap` for the key that is configured or was generated at the
    /// first start.
    pub id: String,
    /// The name that its creator gave it.
    #[serde(default)]
    pub name: String,
    /// Its role.
    pub role: Role,
    /// When it was created, in milliseconds since 1970; absent for `bootstrap`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub created_at_ms: Option<i64>,
    /// The id of the key that created it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub created_by: Option<String>,
    /// `id.secret`, to be sent in `X-API-Key`.
    pub secret: String,
    /// Its rights, including those of its role.
    #[serde(default)]
    pub allow: BTreeSet<Right>,
    /// When it expires, in milliseconds since 1970; absent if it never does.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub expires_at_ms: Option<i64>,
    /// The Kafka principal whose ACLs limit it, such as `User:team-a`; absent if it is not bound.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub principal: Option<String>,
}

impl CreatedKey {
    /// Adds the secret to a key.
    pub fn new(key: KeyInfo, secret: String) -> Self {
        let KeyInfo { id, name, role, created_at_ms, created_by, allow, expires_at_ms, principal } = key;
        Self { id, name, role, created_at_ms, created_by, secret, allow, expires_at_ms, principal }
    }
}

/// `DELETE /admin/v1/keys/{id}`. The body may be empty.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct RevokeKeyRequest {
    /// Validate the request without applying it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub dry_run: bool,
    /// Reason to record in the audit log.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
}

/// The identity and role of an API key. A revocation returns it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct KeyView {
    /// The part of the key before the dot; `bootstrap` for the key that is configured or was generated at the
    /// first start.
    pub id: String,
    /// The name that its creator gave it.
    #[serde(default)]
    pub name: String,
    /// Its role.
    pub role: Role,
    /// When it was created, in milliseconds since 1970; absent for `bootstrap`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub created_at_ms: Option<i64>,
    /// The id of the key that created it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub created_by: Option<String>,
}
