//! SASL users of the Kafka listeners.

use chronik_acl::Operation;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::endpoint::{NAME, change_requests};
use super::{
    Access, AclEntry, AclRule, AuditAction, Endpoint, HttpMethod, KeyView, QuotaView, Resource, Scope,
};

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
    Access::AdminOrBound,
    &[Resource::User(Scope::Path("user"))],
    AuditAction::new("user.password")
        .phrase("password changed")
        .undo_alternative("use chronikctl user password"),
    r#"{"reason": "its laptop was lost"}"#,
)
.acl(AclRule::Handler)
.describe(
    "users",
    "Change a user's password. Connections end as soon as their password is no longer valid. For its own user, a \
     bound caller needs only the role operator and both rights to records.",
)
.query(&[NAME])
.without_plan();
/// Deletes a user.
pub const DELETE_USER: Endpoint<DeleteUserRequest, DeletedUser> = Endpoint::change(
    HttpMethod::Delete,
    "/admin/v1/users/{user}",
    Access::Admin,
    &[Resource::User(Scope::Path("user")), Resource::Acl(Scope::Any), Resource::Key(Scope::Any)],
    AuditAction::new("user.delete").phrase("deleted").undo_alternative(
        "its password and keys are gone: use chronikctl user create and key create. Its ACL entries have audit entries of \
         their own, which can be undone",
    ),
    r#"{"reason": "the service is gone"}"#,
)
.acl(AclRule::Cluster(Operation::Alter))
.describe("users", "Delete a user with its bound keys and its allowing ACL entries, and end its connections.")
.query(&[NAME])
.slow()
.without_plan();
/// Previews the deletion of a user.
pub const USER_DELETION: Endpoint<(), UserDeletion> = Endpoint::read(
    "/admin/v1/users/{user}/deletion",
    Access::Admin,
    &[Resource::User(Scope::Path("user")), Resource::Acl(Scope::Any), Resource::Key(Scope::Any)],
)
.acl(AclRule::Cluster(Operation::Alter))
.query(&[NAME])
.describe(
    "users",
    "List the keys and ACL entries that a deletion of the user would change. The user need not exist.",
);
/// Describes the principal of a bound caller.
pub const OWN_ACCESS: Endpoint<(), OwnAccess, 0> = Endpoint::read(
    "/admin/v1/own-access",
    Access::Read,
    &[Resource::User(Scope::Any), Resource::Acl(Scope::Any), Resource::Quota(Scope::Any)],
)
.acl(AclRule::Handler)
.describe("users", "Show the user, the ACL entries and the quotas that apply to a bound caller's principal.");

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

/// The further effects of deleting a user.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct UserDeletion {
    /// The keys that are bound to its principal.
    pub revoked_keys: Vec<KeyView>,
    /// The entries that allow its principal something. Its denials stay.
    pub deleted_acls: Vec<AclEntry>,
    /// Denials for its principal. They keep resources closed that `allow_everyone_if_no_acl_found` would open.
    pub created_acls: Vec<AclEntry>,
    /// Whether a rule under `[[oidc.grants]]` in this node's configuration names its principal, or can take it from a
    /// claim. That rule stays.
    pub has_grant: bool,
}

/// A deleted user.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct DeletedUser {
    /// The user. It has no mechanisms if it had only keys or ACL entries.
    #[serde(flatten)]
    pub user: UserView,
    /// What has ended with it.
    #[serde(flatten)]
    pub effects: UserDeletion,
}

/// `GET /admin/v1/own-access`. It is empty for a caller that is not bound.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct OwnAccess {
    /// The caller's principal.
    pub principal: Option<String>,
    /// Its user, if that has a password.
    pub user: Option<UserView>,
    /// The entries for it and for `User:*`. A denial has the name `(hidden)` unless the caller may describe that resource.
    pub acls: Vec<AclEntry>,
    /// The quotas for its user, and the defaults for users and client ids.
    pub quotas: Vec<QuotaView>,
    /// Whether a resource without entries is open to all: the responding node's `acl.allow_everyone_if_no_acl_found`.
    #[serde(default)]
    pub allow_everyone_if_no_acl_found: bool,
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
