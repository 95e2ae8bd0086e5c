//! The settings of groups.

use std::collections::BTreeMap;

use chronik_acl::Operation;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::endpoint::{NAME, STALE, change_requests};
use super::{Access, AclRule, AuditAction, ChangedValue, Endpoint, HttpMethod, Resource, Scope};

/// Lists the settings that groups have set.
pub const GROUP_CONFIGS: Endpoint<(), GroupConfigs, 0> = Endpoint::read(
    "/admin/v1/group-configs",
    Access::Read,
    &[Resource::Group(Scope::Any), Resource::Topic(Scope::Any)],
)
.acl(AclRule::Handler)
.describe("consumer groups", "List the settings that groups have set.")
.query(&[STALE]);
/// Changes the settings of a group, which need not exist.
pub const ALTER_GROUP: Endpoint<AlterGroupRequest, AlteredGroup> = Endpoint::change(
    HttpMethod::Patch,
    "/admin/v1/groups/{group}",
    Access::Operator,
    &[Resource::Group(Scope::Path("group")), Resource::Topic(Scope::Any)],
    AuditAction::new("group.alter").phrase("updated").undo_alternative("use chronikctl group alter"),
    r#"{"config": {"share.retry.backoff.ms": "10000"}, "dry_run": true}"#,
)
.slow()
.acl(AclRule::Group(Operation::AlterConfigs))
.describe("consumer groups", "Change the settings of a group, which need not exist.")
.query(&[NAME]);

pub(super) const ACTIONS: &[AuditAction] = &[ALTER_GROUP.action()];

change_requests!(AlterGroupRequest);

/// `GET /admin/v1/group-configs`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct GroupConfigs {
    /// The values by group and by the name of the setting. Defaults are absent.
    pub groups: BTreeMap<String, BTreeMap<String, String>>,
}

/// `PATCH /admin/v1/groups/{group}`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct AlterGroupRequest {
    /// Settings to set; `null` resets one to its default.
    pub config: BTreeMap<String, Option<String>>,
    /// Only report what would be done.
    pub dry_run: bool,
    /// Reason to record in the audit log.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
}

/// The response to an [`AlterGroupRequest`].
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct AlteredGroup {
    /// The group.
    pub group: String,
    /// The values that have changed, or would.
    pub changes: Vec<ChangedValue>,
    /// Why the group's dead-letter topic could not take or keep every letter.
    pub warnings: Vec<String>,
}
