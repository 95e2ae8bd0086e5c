//! Node settings that are changed at run time.

use std::collections::BTreeMap;

use chronik_acl::Operation;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::endpoint::change_requests;
use super::{Access, AclRule, AuditAction, ChangedValue, Effect, Endpoint, HttpMethod, Resource, Scope};

/// Lists the node settings and topic defaults that are set at run time.
pub const LIST_SETTINGS: Endpoint<(), LiveSettings, 0> =
    Endpoint::read("/admin/v1/settings", Access::Read, &[Resource::Cluster])
        .acl(AclRule::Cluster(Operation::DescribeConfigs))
        .describe("nodes", "List the node settings and topic defaults that are set at run time.");
/// Sets or removes run-time values of settings.
pub const ALTER_SETTINGS: Endpoint<AlterSettingsRequest, SettingsReport, 0> = Endpoint::change(
    HttpMethod::Patch,
    "/admin/v1/settings",
    Access::Operator,
    &[
        Resource::Cluster,
        Resource::Topic(Scope::Any),
        Resource::Group(Scope::Any),
        Resource::Client(Scope::Any),
    ],
    AuditAction::new("config.set").phrase("updated").undoable(),
    r#"{"node_id": 2, "settings": {"replica_move_rate": "100MiB", "log_level": null}}"#,
)
.describe("nodes", "Set or remove run-time values of node settings or topic defaults, for one node or all.");

/// The action of an [`ALTER_SETTINGS`] that only removes values.
pub const UNSET_SETTINGS: AuditAction = AuditAction::new("config.unset").phrase("reset").undoable();
/// The action of a Kafka client that changes the settings of brokers.
pub const ALTER_BROKER: AuditAction = AuditAction::new("node.alter").phrase("updated").undoable();

pub(super) const ACTIONS: &[AuditAction] = &[ALTER_SETTINGS.action(), UNSET_SETTINGS, ALTER_BROKER];

change_requests!(AlterSettingsRequest);

/// `GET /admin/v1/settings`: the node settings that are set at run time.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct LiveSettings {
    /// The values, sorted by name and node.
    pub settings: Vec<LiveSetting>,
    /// The names of all settings that can be set at run time.
    pub changeable: Vec<String>,
}

/// A value that overrides the configuration that nodes were started with.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, ToSchema)]
pub struct LiveSetting {
    /// The setting's name in the configuration file, or Kafka's name of a topic default.
    pub name: String,
    /// The node; absent for all nodes. A node's own value takes precedence.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub node_id: Option<i32>,
    /// The value, without a unit.
    pub value: String,
}

/// `PATCH /admin/v1/settings`. If one value is rejected, none is changed.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct AlterSettingsRequest {
    /// The node; absent for all nodes, including those that join later.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub node_id: Option<i32>,
    /// Values by name, with or without a unit; `null` removes a value. They are either node settings, or topic
    /// defaults such as `log.retention.ms`, which take no unit.
    pub settings: BTreeMap<String, Option<String>>,
    /// Only validate the change.
    #[serde(default)]
    pub dry_run: bool,
    /// The reason, for the audit log.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
}

/// The response to [`AlterSettingsRequest`].
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct SettingsReport {
    /// The node; absent for all nodes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub node_id: Option<i32>,
    /// Whether it was a dry run.
    pub dry_run: bool,
    /// The values that differ. `old` and `new` are run-time values of this scope, and absent if there is none.
    pub changes: Vec<ChangedValue>,
    /// After a change for all nodes: the nodes' own values of the same settings, which take precedence.
    pub overridden_by: Vec<LiveSetting>,
    /// For a dry run that changes the default retention: the records that it deletes in all topics.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub effect: Option<Effect>,
}

/// Names the scope of a setting as the audit log does: `node 2` or `all nodes`.
pub fn settings_scope(node_id: Option<i32>) -> String {
    node_id.map_or_else(|| "all nodes".to_owned(), |id| format!("node {id}"))
}
