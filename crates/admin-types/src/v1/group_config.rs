//! The settings of groups.

use std::collections::BTreeMap;

use chronik_acl::Operation;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::{Access, AclRule, ChangedValue, Endpoint, HttpMethod, Resource, Scope};

/// Lists the settings that groups have set.
pub const GROUP_CONFIGS: Endpoint<(), GroupConfigs, 0> = Endpoint::new(
    HttpMethod::Get,
    "/admin/v1/group-configs",
    Access::Read,
    &[Resource::Group(Scope::Any), Resource::Topic(Scope::Any)],
)
.acl(AclRule::Handler);
/// Changes the settings of a group, which need not exist.
pub const ALTER_GROUP: Endpoint<AlterGroupRequest, AlteredGroup> = Endpoint::new(
    HttpMethod::Patch,
    "/admin/v1/groups/{group}",
    Access::Operator,
    &[Resource::Group(Scope::Path("group")), Resource::Topic(Scope::Any)],
)
.slow()
.acl(AclRule::Group(Operation::AlterConfigs));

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
