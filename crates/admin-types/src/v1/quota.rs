//! Quotas: how much clients may use.

use std::collections::BTreeMap;

use chronik_acl::Operation;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::endpoint::change_requests;
use super::{Access, AclRule, AuditAction, Endpoint, HttpMethod, Resource, Scope};

/// Lists client quotas, which apply per node.
pub const LIST_QUOTAS: Endpoint<(), Quotas, 0> =
    Endpoint::read("/admin/v1/quotas", Access::Read, &[Resource::Quota(Scope::Any)])
        .acl(AclRule::Cluster(Operation::DescribeConfigs))
        .describe("quotas", "List client quotas, which apply per node.");
/// Sets or removes quotas.
pub const ALTER_QUOTA: Endpoint<AlterQuotaRequest, QuotaView, 0> = Endpoint::change(
    HttpMethod::Patch,
    "/admin/v1/quotas",
    Access::Operator,
    &[Resource::Quota(Scope::Body("entity"))],
    AuditAction::new("quota.set").phrase("updated").undoable(),
    r#"{"entity": {"user": "orders-service"}, "limits": {"producer_byte_rate": 10485760}}"#,
)
.acl(AclRule::Cluster(Operation::AlterConfigs))
.describe("quotas", "Set or remove quotas of a user, a client id, both together, or an address.")
.without_plan();
/// Removes all quotas of a user, a client id, both together, or an address.
pub const DELETE_QUOTA: Endpoint<DeleteQuotaRequest, QuotaView, 0> = Endpoint::change(
    HttpMethod::Delete,
    "/admin/v1/quotas",
    Access::Operator,
    &[Resource::Quota(Scope::Body("entity"))],
    AuditAction::new("quota.delete").phrase("deleted").undoable(),
    r#"{"entity": {"user": "orders-service"}}"#,
)
.acl(AclRule::Cluster(Operation::AlterConfigs))
.describe("quotas", "Remove all quotas of a user, a client id, both together, or an address.")
.without_plan();

pub(super) const ACTIONS: &[AuditAction] = &[ALTER_QUOTA.action(), DELETE_QUOTA.action()];

change_requests!(AlterQuotaRequest, DeleteQuotaRequest);

/// A quota entity, as in Kafka: a name for `user`, for `client-id`, for both, or for `ip`. `null` instead of
/// a name selects the default for those without a quota of their own.
pub type QuotaEntity = BTreeMap<String, Option<String>>;

/// `GET /admin/v1/quotas`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct Quotas {
    /// Sorted by entity.
    pub quotas: Vec<QuotaView>,
}

/// The per-node limits of an entity.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct QuotaView {
    /// The quota entity.
    #[schema(value_type = BTreeMap<String, Option<String>>)]
    pub entity: QuotaEntity,
    /// Per-second limits under Kafka's names, such as `producer_byte_rate`.
    pub limits: BTreeMap<String, f64>,
}

/// `PATCH /admin/v1/quotas`. What is absent stays as it is.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct AlterQuotaRequest {
    /// The quota entity.
    #[schema(value_type = BTreeMap<String, Option<String>>)]
    pub entity: QuotaEntity,
    /// Limits to set; `null` removes one.
    pub limits: BTreeMap<String, Option<f64>>,
    /// Validate the request without applying it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub dry_run: bool,
    /// Reason to record in the audit log.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
}

/// `DELETE /admin/v1/quotas`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct DeleteQuotaRequest {
    /// The quota entity.
    #[schema(value_type = BTreeMap<String, Option<String>>)]
    pub entity: QuotaEntity,
    /// Validate the request without applying it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub dry_run: bool,
    /// Reason to record in the audit log.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
}

/// Renders a quota entity: `user alice, default client-id`.
pub fn quota_entity_text(entity: &QuotaEntity) -> String {
    // Kafka's tools begin with the user.
    let parts = entity.iter().rev().map(|(kind, name)| match name {
        Some(name) => format!("{kind} {name}"),
        None => format!("default {kind}"),
    });
    parts.collect::<Vec<_>>().join(", ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_user_comes_before_his_clients() {
        let entity = serde_json::from_str(r#"{"client-id": null, "user": "alice"}"#).unwrap();
        assert_eq!(quota_entity_text(&entity), "user alice, default client-id");
    }
}
