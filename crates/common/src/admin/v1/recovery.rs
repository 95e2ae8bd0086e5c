//! Partitions that have lost a majority of their replicas for good, and what is left of them.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::admin::decimal;

/// `POST /admin/v1/recovery`: partitions without a majority go on with what is left of them. What the lost nodes alone had is
/// given up.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct RecoveryRequest {
    /// Nodes whose disks are lost for good. They are taken out of the cluster, and their data directories never serve again.
    #[serde(default)]
    pub lost: Vec<i32>,
    /// Give up logs that are quarantined as well, where another one is left.
    #[serde(default)]
    pub give_up_damaged: bool,
    /// Only tell what is left, and what would be done.
    #[serde(default)]
    pub dry_run: bool,
    /// Why, for the audit log.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
}

/// What came of a [`RecoveryRequest`].
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct RecoveryAnswer {
    /// The partitions that have no majority, by topic and number.
    pub partitions: Vec<PartitionRecovery>,
    /// Nodes that are down and were not named as lost.
    #[serde(default)]
    pub down: Vec<i32>,
    /// Why the archive, which may have more, could not be read.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub archive_trouble: Option<String>,
}

/// A partition that has lost a majority of its replicas.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct PartitionRecovery {
    /// Its topic.
    pub topic: String,
    /// Its number.
    pub partition: i32,
    /// The nodes that held it.
    pub replicas: Vec<i32>,
    /// What is left of it.
    pub logs: Vec<ReplicaLog>,
    /// The node whose log it goes on with; absent if it cannot go on.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub from: Option<i32>,
    /// Where its records end in the archive, if that is behind the log that it goes on with. It gets them from there first.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub archived_end: Option<i64>,
    /// The nodes that hold it afterwards.
    #[serde(default)]
    pub to: Vec<i32>,
    /// Why it cannot go on, and what to do.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub obstacle: Option<String>,
}

/// The log of one replica.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ReplicaLog {
    /// Its node.
    pub node_id: i32,
    /// How it is.
    pub condition: LogCondition,
    /// Its first offset.
    #[serde(deserialize_with = "decimal::deserialize")]
    pub log_start_offset: i64,
    /// Up to here its node knows all records to be acknowledged.
    #[serde(deserialize_with = "decimal::deserialize")]
    pub high_watermark: i64,
    /// Where it ends. Records behind it, if there were any, are lost with the other replicas.
    #[serde(deserialize_with = "decimal::deserialize")]
    pub end_offset: i64,
}

/// How the log of a replica is.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum LogCondition {
    /// No damage is known.
    Whole,
    /// Some records cannot be read.
    Damaged,
    /// It was found damaged when its node started: it may lack anything, and its replica does not run.
    Quarantined,
    /// Its replica does not run yet, or has failed: its node's log says why.
    Stopped,
}
