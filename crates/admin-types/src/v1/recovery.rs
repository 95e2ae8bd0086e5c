//! Recovery of partitions that have permanently lost a majority of their replicas.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::endpoint::change_requests;
use super::{Access, AuditAction, Endpoint, Hazard, HttpMethod, Resource, Scope};
use crate::decimal;

/// Recovers partitions that have lost a majority of their replicas; a dry run only reports what survives.
pub const RECOVER_PARTITIONS: Endpoint<RecoveryRequest, RecoveryReport, 0> = Endpoint::change(
    HttpMethod::Post,
    "/admin/v1/recovery",
    Access::Operator,
    &[Resource::Node(Scope::Body("lost")), Resource::Topic(Scope::Any), Resource::Transaction(Scope::Any)],
    AuditAction::new("partitions.recover").phrase("recovered").hazard(Hazard::UncleanRecovery),
    r#"{"lost": [2, 3], "dry_run": true}"#,
)
.slow()
.describe(
    "partitions",
    "Recover partitions that have permanently lost a majority of their replicas, from the surviving ones.",
);

pub(super) const ACTIONS: &[AuditAction] = &[RECOVER_PARTITIONS.action()];

change_requests!(RecoveryRequest);

/// `POST /admin/v1/recovery`: recovers partitions without a majority from their surviving replicas. Records
/// that only the lost nodes had are discarded.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct RecoveryRequest {
    /// Nodes whose disks are permanently lost. They are removed from the cluster, and their data directories
    /// can never be used again.
    #[serde(default)]
    pub lost: Vec<i32>,
    /// Also discard quarantined logs if another replica survives.
    #[serde(default)]
    pub give_up_damaged: bool,
    /// Recover even if the archive cannot be read, and lose the records that only it has.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub without_archive: bool,
    /// Only report what survives and what would be done.
    #[serde(default)]
    pub dry_run: bool,
    /// Reason to record in the audit log.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
}

/// The response to a [`RecoveryRequest`].
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct RecoveryReport {
    /// The partitions that have no majority, by topic and number.
    pub partitions: Vec<PartitionRecovery>,
    /// Nodes that are down and were not named as lost.
    #[serde(default)]
    pub down: Vec<i32>,
    /// Why the archive, which may have more, could not be read.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub archive_trouble: Option<String>,
    /// The gaps in the archive, and the transactions that are aborted, may be incomplete, or have an unknown outcome.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<String>,
}

/// A partition that has lost a majority of its replicas.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct PartitionRecovery {
    /// The topic name.
    pub topic: String,
    /// The partition number.
    pub partition: i32,
    /// The nodes that held it.
    pub replicas: Vec<i32>,
    /// The surviving replicas.
    pub logs: Vec<ReplicaLog>,
    /// The node whose log is used; absent if the partition cannot be recovered.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub from: Option<i32>,
    /// The end offset in the archive, if it is beyond the end of that log. The missing records are restored
    /// from the archive first.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub archived_end: Option<i64>,
    /// The nodes that hold it afterwards.
    #[serde(default)]
    pub to: Vec<i32>,
    /// Why it cannot be recovered, and what to do.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub obstacle: Option<String>,
}

/// The log of one replica.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ReplicaLog {
    /// Its node.
    pub node_id: i32,
    /// Its condition.
    pub condition: LogCondition,
    /// Its first offset.
    #[serde(deserialize_with = "decimal::deserialize")]
    pub log_start_offset: i64,
    /// The offset up to which its node knows that all records were acknowledged.
    #[serde(deserialize_with = "decimal::deserialize")]
    pub high_watermark: i64,
    /// The log end offset. Any later records are lost with the other replicas.
    #[serde(deserialize_with = "decimal::deserialize")]
    pub end_offset: i64,
}

/// The condition of a replica's log.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum LogCondition {
    /// No corruption is known.
    Whole,
    /// Some records cannot be read.
    Damaged,
    /// The log was found corrupt at startup: any part may be missing, and the replica is not running.
    Quarantined,
    /// The replica has not started yet, or has failed; see the node's log.
    Stopped,
}
