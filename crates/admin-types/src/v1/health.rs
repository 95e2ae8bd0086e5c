//! The health of the cluster: the verdict, the reasons for it, and what to do.

use std::fmt;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::endpoint::STALE;
use super::scrub::Scrubbed;
use super::{Access, AclRule, Endpoint, FindingCode, Object, Resource};

/// Reports the cluster's health, with findings and remedies.
pub const HEALTH_REPORT: Endpoint<(), HealthReport, 0> =
    Endpoint::read("/admin/v1/health", Access::Read, &[Resource::Everything])
        .acl(AclRule::Handler)
        .describe("cluster", "Cluster health, with findings and remedies.")
        .query(&[STALE]);

/// `GET /admin/v1/health`: the whole cluster, as the responding node sees it. Needs no more than the role
/// `read`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct HealthReport {
    /// The overall status, from the worst finding.
    pub verdict: Verdict,
    /// When this status began, in milliseconds since 1970, as far back as the responding node's history goes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub since_ms: Option<i64>,
    /// The responding node.
    pub node_id: i32,
    /// Worst first.
    pub findings: Vec<Finding>,
    /// Scrub progress. Absent in `GET /admin/v1/watch`, which reports it per partition.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub scrubbed: Option<Scrubbed>,
}

/// The overall health of the cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum Verdict {
    /// Nothing to do.
    Healthy,
    /// The cluster is serving, with reduced redundancy or capacity.
    Degraded,
    /// Something is unavailable, or is about to be lost.
    Critical,
}

/// The severity of a finding.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, ToSchema, strum::IntoStaticStr,
)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum Severity {
    /// Informational; does not change the verdict.
    Info,
    /// Makes the cluster `degraded`.
    Warning,
    /// Makes it `critical`.
    Critical,
}

impl Severity {
    /// Returns the name that JSON, metrics and events use.
    pub fn name(self) -> &'static str {
        self.into()
    }
}

/// A health finding.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Finding {
    /// A stable code: `no_metadata_leader`, `recovered_metadata`, `recovered_partitions`, `leaderless_partitions`,
    /// `under_min_isr_partitions`, `under_replicated_partitions`, `damaged_replicas`, `node_down`, `node_drained`, `disk_full`,
    /// `disk_low`, `clock_skew`, `certificate_expired`, `certificate_expiring`, `version_mismatch`, `operation_blocked`,
    /// `wrong_answer`, `records_refused`, `archive_behind`, `restoring`, `standby`, `open_ports`, `development_node`, `unread_records_expire`,
    /// `replicas_differ`, `long_transactions`, `unsupported_requests`, `archive_incomplete`, `archive_split`, `archive_versioned`,
    /// `archive_paused`, `archive_forked`, `fenced`, `transactions_unchecked`, `incomplete_transactions`, `offsets_ahead_of_output`,
    /// `transactions_unverified`, `restore_stopped`,
    /// `offset_memory_full`, `limit_near`, `limit_reached`, `leader_racks_unmet`, `commits_slow`,
    /// `read_replicas_behind`, `read_rack_empty`, `link`, `link_failing`, `link_stopped`,
    /// `link_overtaken`, `link_unverified`, `link_restored`, `link_source_written`, `link_deleted`, `node_overloaded`,
    /// `repair_scheduled`, `repair_running`, `repair_waiting`,
    /// `volume_failed`, `volume_unmounted`, `volume_stalled`, `volume_read_only`, `wal_volume_failed`,
    /// `disk_stalled`, `disk_slow`, `thread_blocked`, `wal_port_unreachable`, `raft_port_unreachable`,
    /// `policy_differs`, `policy_unconfirmed`, `policy_unmet`,
    /// `commits_stuck`, `blocked_partitions`, `listener_missing`, `token_keys_missing`, `token_keys_stale`,
    /// `share_window_blocked`, `dead_letters_failing`, `dead_letters_uncovered`, `share_records_discarded`,
    /// `dead_letter_topic_unusable`, `clocks_behind`, `node_not_serving`, `join_rejected`, `second_cluster`,
    /// `certificate_unusable`, `stuck_groups`, `inactive_groups`, `node_starting`, `node_not_reporting`,
    /// `task_failing`, `task_hung`, `node_panicked`, `rack_tolerance_reduced`, `no_fault_tolerance`, `too_few_racks`,
    /// `voter_unregistered`, `sorting_lags`, `invariant_violated`, `disk_filling`.
    #[schema(value_type = String)]
    pub code: FindingCode,
    /// The severity.
    pub severity: Severity,
    /// A human-readable message.
    pub message: String,
    /// What is affected, such as `orders-3` or `node 2`; at most 20.
    #[serde(default)]
    #[schema(value_type = Vec<String>)]
    pub objects: Vec<Affected>,
    /// How many are affected altogether.
    pub count: u64,
    /// When findings of this kind began, in milliseconds since 1970, as far back as the responding node's
    /// history goes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub since_ms: Option<i64>,
    /// The command to run next, without the name of the program in front: `partition list --state leaderless`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next: Option<String>,
}

impl Finding {
    /// Returns the affected objects in words.
    pub fn object_texts(&self) -> Vec<String> {
        self.objects.iter().map(ToString::to_string).collect()
    }
}

/// An object of a finding. Its text is `node 2`, or with a detail `node 2: 3 replicas`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "String", into = "String")]
pub struct Affected {
    /// The object.
    pub object: Object,
    /// Its state, in words.
    pub detail: Option<String>,
}

impl Affected {
    /// A node.
    pub fn node(id: i32) -> Self {
        Object::Node(id).into()
    }

    /// A group.
    pub fn group(name: &str) -> Self {
        Object::Group(name.to_owned()).into()
    }

    /// A partition, which findings name without its kind.
    pub fn partition(topic: &str, index: i32) -> Self {
        Self::other(format!("{topic}-{index}"))
    }

    /// Anything else.
    pub fn other(text: impl Into<String>) -> Self {
        Object::Other(text.into()).into()
    }

    /// Adds the detail.
    #[must_use]
    pub fn with(self, detail: impl Into<String>) -> Self {
        Self { detail: Some(detail.into()), ..self }
    }
}

impl fmt::Display for Affected {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.object.fmt(f)?;
        self.detail.iter().try_for_each(|detail| write!(f, ": {detail}"))
    }
}

impl From<Object> for Affected {
    fn from(object: Object) -> Self {
        Self { object, detail: None }
    }
}

/// Reads the text of a response. It does not show where a name with `: ` in it ends, so nodes never decide by the result.
impl From<&str> for Affected {
    fn from(text: &str) -> Self {
        match text.split_once(": ") {
            Some((object, detail)) => Self::from(Object::from(object)).with(detail),
            None => Object::from(text).into(),
        }
    }
}

impl From<String> for Affected {
    fn from(text: String) -> Self {
        text.as_str().into()
    }
}

impl From<Affected> for String {
    fn from(affected: Affected) -> Self {
        affected.to_string()
    }
}

impl PartialEq<&str> for Affected {
    fn eq(&self, text: &&str) -> bool {
        self.to_string().as_str() == *text
    }
}
