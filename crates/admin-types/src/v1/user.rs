//! SASL users of the Kafka listeners.

use chronik_acl::Operation;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::endpoint::{NAME, change_requests};
use super::{Access, AclRule, AuditAction, Endpoint, HttpMethod, Resource, Scope};

/// Lists the users that can authenticate on the Kafka port.
pub const LIST_USERS: Endpoint<(), Users, 0> =
    Endpoint::read("/admin/v1/users", Access::Admin, &[Resource::User(Scope::Any)])
        .acl(AclRule::Cluster(Operation::Describe))
        .describe("users", "List the users that can authenticate on the Kafka port.");
/// Creates a user.
pub const CREATE_USER: Endpoint<CreateUserRequest, NewPassword, 0> = Endpoint::change(
    HttpMethod::Post,
    "/admin/v1/users",
    Access::Admin,
    &[Resource::User(Scope::Body("name"))],
    AuditAction::new("user.create").phrase("created").undo_alternative("use chronikctl user delete"),
    r#"{"name": "orders-service"}"#,
)
.acl(AclRule::Cluster(Operation::Alter))
.describe("users", "Create a user; a generated password is shown only once.")
.statuses(&[201])
.without_plan();
/// Changes a user's password.
pub const SET_PASSWORD: Endpoint<SetPasswordRequest, NewPassword> = Endpoint::change(
    HttpMethod::Put,
    "/admin/v1/users/{user}/password",
    Access::Admin,
    &[Resource::User(Scope::Path("user"))],
    AuditAction::new("user.password")
        .phrase("password changed")
        .undo_alternative("use chronikctl user password"),
    r#"{"reason": "its laptop was lost"}"#,
)
.acl(AclRule::Cluster(Operation::Alter))
.describe("users", "Change a user's password. Connections end as soon as their password is no longer valid.")
.query(&[NAME])
.without_plan();
/// Deletes a user.
pub const DELETE_USER: Endpoint<DeleteUserRequest, UserView> = Endpoint::change(
    HttpMethod::Delete,
    "/admin/v1/users/{user}",
    Access::Admin,
    &[Resource::User(Scope::Path("user"))],
    AuditAction::new("user.delete").phrase("deleted").undo_alternative("use chronikctl user create"),
    r#"{"reason": "the service is gone"}"#,
)
.acl(AclRule::Cluster(Operation::Alter))
.describe("users", "Delete a user, and end its connections.")
.query(&[NAME])
.without_plan();

pub(super) const ACTIONS: &[AuditAction] =
    &[CREATE_USER.action(), SET_PASSWORD.action(), DELETE_USER.action()];

change_requests!(CreateUserRequest, SetPasswordRequest, DeleteUserRequest);

/// `GET /admin/v1/users`. The passwords are not in it: the cluster does not know them.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Users {
    /// Sorted by name.
    pub users: Vec<UserView>,
}

/// A user, without credentials.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct UserView {
    /// The user name.
    pub name: String,
    /// The user's SASL mechanisms, such as `SCRAM-SHA-256`. `PLAIN` works for every user.
    pub mechanisms: Vec<String>,
    /// When the previous password expires, in milliseconds since 1970; absent if none is valid.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub old_password_until_ms: Option<i64>,
}

/// `POST /admin/v1/users`.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct CreateUserRequest {
    /// The user name.
    pub name: String,
    /// The password; if absent, the cluster generates one and returns it once.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub password: Option<String>,
    /// Validate the request without applying it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub dry_run: bool,
    /// Reason to record in the audit log.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
}

/// `PUT /admin/v1/users/{user}/password`. The body may be empty.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct SetPasswordRequest {
    /// The new password; if absent, the cluster generates one and returns it once.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub password: Option<String>,
    /// How long the replaced password remains valid, in milliseconds; if absent, it expires immediately. Any
    /// older password expires immediately. The new password supports the same mechanisms as the old one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub keep_old_ms: Option<u64>,
    /// Validate the request without applying it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub dry_run: bool,
    /// Reason to record in the audit log.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
}

/// A user whose password was set.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct NewPassword {
    /// The user name.
    pub name: String,
    /// The password, if the cluster generated it. It is returned only once.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub password: Option<String>,
    /// When the previous password expires, in milliseconds since 1970; absent if none is valid.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub old_password_until_ms: Option<i64>,
}

/// `DELETE /admin/v1/users/{user}`. The body may be empty.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct DeleteUserRequest {
    /// Validate the request without applying it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub dry_run: bool,
    /// Reason to record in the audit log.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
}
