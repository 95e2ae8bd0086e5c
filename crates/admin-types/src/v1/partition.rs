//! Partitions and their Raft groups.

use chronik_acl::Operation;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::endpoint::{CURSOR, LIMIT, MATCH, STALE, change_requests};
use super::scrub::Difference;
use super::{Access, AclRule, AuditAction, Endpoint, HttpMethod, Resource, Scope};
use crate::change::OperationView;
use crate::decimal;

/// Gives a partition another leader.
pub const TRANSFER_LEADER: Endpoint<TransferLeaderRequest, TransferLeaderAnswer, 2> = Endpoint::change(
    HttpMethod::Post,
    "/admin/v1/partitions/{topic}/{partition}/leader",
    Access::Operator,
    &[Resource::Topic(Scope::Path("topic")), Resource::Cluster],
    AuditAction::new("leader.transfer")
        .phrase("leader changed")
        .undo_alternative("use chronikctl partition transfer-leader"),
    r#"{"to": 2, "dry_run": true}"#,
)
.acl(AclRule::Cluster(Operation::Alter))
.describe("partitions", "Transfer a partition's leadership; returns once the new leader has taken over.");
/// Starts a move of a partition's replicas, or only plans it.
pub const MOVE_REPLICAS: Endpoint<MoveReplicasRequest, OperationView, 2> = Endpoint::change(
    HttpMethod::Post,
    "/admin/v1/partitions/{topic}/{partition}/replicas",
    Access::Operator,
    &[Resource::Topic(Scope::Path("topic")), Resource::Cluster],
    AuditAction::new("replicas.move").phrase("reassigned").undo_alternative("use chronikctl partition move"),
    r#"{"replicas": [2, 3, 4], "dry_run": true}"#,
)
.acl(AclRule::Cluster(Operation::Alter))
.describe("partitions", "Reassign a partition's replicas. 200 for a dry run.")
.headers(&[("If-Match", "the leader epoch in quotes: 412 if it does not match")])
.statuses(&[200, 202]);
/// Lists partitions, with filtering, sorting and paging.
pub const LIST_PARTITIONS: Endpoint<(), Partitions, 0> =
    Endpoint::read("/admin/v1/partitions", Access::Read, &[Resource::Topic(Scope::Any)])
        .acl(AclRule::Handler)
        .describe("partitions", "List partitions, with filtering, sorting and paging.")
        .query(&[
            STALE,
            ("topic", "filter by topic"),
            MATCH,
            ("node", "only partitions with a replica on this node"),
            ("leader", "only partitions led by this node"),
            ("state", "filter by state; comma-separated"),
            ("sort", "name, lag, bytes or rate; a leading - reverses the order"),
            LIMIT,
            CURSOR,
        ])
        .headers(&[("If-None-Match", "the ETag of an earlier response: 304 if nothing changed")]);
/// Describes a partition.
pub const DESCRIBE_PARTITION: Endpoint<(), PartitionView, 2> = Endpoint::read(
    "/admin/v1/partitions/{topic}/{partition}",
    Access::Read,
    &[Resource::Topic(Scope::Path("topic"))],
)
.acl(AclRule::Topic(Operation::Describe))
.describe("partitions", "Describe a partition.")
.query(&[STALE]);
/// Lists Raft groups with their followers.
pub const LIST_RAFT_GROUPS: Endpoint<(), RaftGroups, 0> =
    Endpoint::read("/admin/v1/raft", Access::Read, &[Resource::Cluster, Resource::Topic(Scope::Any)])
        .acl(AclRule::Handler)
        .describe("partitions", "List Raft groups with their followers.")
        .query(&[STALE, ("topic", "filter by topic"), MATCH, ("sort", "name, lag or term"), LIMIT, CURSOR]);
/// Describes a Raft group.
pub const DESCRIBE_RAFT_GROUP: Endpoint<(), RaftView> =
    Endpoint::read("/admin/v1/raft/{name}", Access::Read, &[Resource::Cluster, Resource::Topic(Scope::Any)])
        .acl(AclRule::Handler)
        .describe("partitions", "Describe a Raft group.")
        .query(&[STALE]);

pub(super) const ACTIONS: &[AuditAction] = &[TRANSFER_LEADER.action(), MOVE_REPLICAS.action()];

change_requests!(TransferLeaderRequest, MoveReplicasRequest);

/// `GET /admin/v1/partitions`. Query: `topic`, `node` (holds a replica), `leader`, `state` (repeatable by
/// commas), `sort` (`name`, `lag`, `bytes`, `rate`; `-` in front reverses the order; `lag` is worst first),
/// `limit` (1–10,000; 1,000 by default), `cursor`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct Partitions {
    /// The requested page.
    pub partitions: Vec<PartitionView>,
    /// The total count, regardless of the limit.
    pub total: u64,
    /// The cursor for the next page; absent on the last page.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next_cursor: Option<String>,
    /// Nodes that did not respond in time; only cluster metadata is reported for the partitions that they
    /// lead.
    #[serde(default)]
    pub missing_nodes: Vec<i32>,
}

/// The state of a partition; the worst that applies.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum PartitionState {
    /// All replicas are in sync.
    Healthy,
    /// Replicas are being moved, and all that will remain are in sync.
    Moving,
    /// Some replica is not in sync.
    UnderReplicated,
    /// Fewer replicas are in sync than `min.insync.replicas`: `acks=all` is rejected.
    UnderMinIsr,
    /// It has no leader: nothing is served.
    Leaderless,
}

impl PartitionState {
    /// Returns the words that all screens and documents use for this state.
    pub fn in_words(self) -> &'static str {
        match self {
            Self::Healthy => "in sync",
            Self::Moving => "moving",
            Self::UnderReplicated => "under-replicated",
            Self::UnderMinIsr => "under min ISR",
            Self::Leaderless => "leaderless",
        }
    }
}

/// A partition: its cluster metadata and its leader's statistics.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct PartitionView {
    /// The topic name.
    pub topic: String,
    /// The partition number.
    pub partition: i32,
    /// Its state.
    pub state: PartitionState,
    /// The broker that leads it, if one does.
    pub leader: Option<i32>,
    /// The leader's epoch, which is its Raft term.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub leader_epoch: Option<i32>,
    /// The brokers that hold it, the preferred leader first.
    pub replicas: Vec<i32>,
    /// The replicas in sync, in the order of `replicas`.
    pub isr: Vec<i32>,
    /// The brokers that are to hold it and do not yet; empty unless it moves.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub adding: Vec<i32>,
    /// The brokers that will no longer hold it once the move is done.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub removing: Vec<i32>,
    /// `min.insync.replicas` of its topic.
    pub min_isr: i32,
    /// The high watermark. This and the following fields are absent while the leader does not respond.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "decimal::deserialize")]
    pub high_watermark: Option<i64>,
    /// The log start offset.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "decimal::deserialize")]
    pub log_start_offset: Option<i64>,
    /// Bytes of its record batches.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "decimal::deserialize")]
    pub bytes: Option<u64>,
    /// Records appended per second.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub records_per_second: Option<f64>,
    /// Bytes appended per second.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub bytes_per_second: Option<f64>,
    /// The largest follower lag, in bytes; absent until a new leader has heard from every follower.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "decimal::deserialize")]
    pub max_lag_bytes: Option<u64>,
    /// Milliseconds since the slowest follower was last caught up; 0 if it is caught up now.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub max_lag_ms: Option<u64>,
    /// Present if the partition was recovered after permanently losing a majority of its replicas.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub recovered: Option<Recovered>,
    /// When a scrub last found all replicas identical, in milliseconds since 1970; absent if the leader knows
    /// of no such scrub.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub scrubbed_at_ms: Option<i64>,
    /// How its replicas differ, if they do.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub difference: Option<Difference>,
    /// Bytes of record batches that have never been compacted (the dirty part of the log). Absent if the
    /// topic is not compacted.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "decimal::deserialize")]
    pub uncompacted_bytes: Option<u64>,
    /// Its Raft group, as its leader sees it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub raft: Option<RaftView>,
}

/// The recovery of a partition from a surviving replica.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Recovered {
    /// When, in milliseconds since 1970.
    pub at_ms: i64,
    /// The node whose log was used.
    pub from: i32,
    /// The end offset of that log. Records acknowledged after it are lost.
    #[serde(deserialize_with = "decimal::deserialize")]
    pub end_offset: i64,
}

/// `GET /admin/v1/raft`: `__metadata` first, then those of the partitions, by topic and number. Query: `topic`, `limit`,
/// `cursor`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct RaftGroups {
    /// The requested page.
    pub groups: Vec<RaftView>,
    /// The total count, regardless of the limit.
    pub total: u64,
    /// The cursor for the next page; absent on the last page.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next_cursor: Option<String>,
    /// Nodes that did not respond in time: the groups that they lead are missing.
    #[serde(default)]
    pub missing_nodes: Vec<i32>,
    /// Groups that no leader has reported, up to `limit`; they are neither listed nor counted in `total`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unknown_groups: Vec<String>,
}

impl PartitionView {
    /// The read replicas, as the leader sees them; none while it does not respond.
    pub fn read_replicas(&self) -> impl Iterator<Item = &Follower> {
        let votes_soon = |id: &i32| self.replicas.contains(id) || self.adding.contains(id);
        let followers = self.raft.iter().flat_map(|group| &group.followers);
        followers.filter(move |follower| !follower.votes && !votes_soon(&follower.node_id))
    }
}

/// A Raft group as its leader sees it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct RaftView {
    /// `__metadata`, or `topic-partition`.
    pub name: String,
    /// Its number on the wire and in the WAL.
    #[serde(deserialize_with = "decimal::deserialize")]
    pub group: u64,
    /// Its leader.
    pub leader: i32,
    /// The leader's term.
    #[serde(deserialize_with = "decimal::deserialize")]
    pub term: u64,
    /// First index that the leader's log still has.
    #[serde(deserialize_with = "decimal::deserialize")]
    pub first_index: u64,
    /// Last index of the leader's log.
    #[serde(deserialize_with = "decimal::deserialize")]
    pub last_index: u64,
    /// Last index known to be committed.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "decimal::deserialize")]
    pub committed_index: Option<u64>,
    /// Last index applied by the leader.
    #[serde(deserialize_with = "decimal::deserialize")]
    pub applied_index: u64,
    /// Age of the leader's snapshot, in milliseconds. The snapshot is sent to replicas that need purged
    /// entries. Absent while nothing has been purged.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub snapshot_age_ms: Option<u64>,
    /// When it was taken, by the leader's clock, in milliseconds since 1970.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub snapshot_at_ms: Option<i64>,
    /// All other members.
    pub followers: Vec<Follower>,
}

/// A follower or learner as its leader sees it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Follower {
    /// The node.
    pub node_id: i32,
    /// Whether it votes; a learner does not.
    pub votes: bool,
    /// Last index known to be on its disk.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "decimal::deserialize")]
    pub match_index: Option<u64>,
    /// Follower lag in log entries.
    #[serde(deserialize_with = "decimal::deserialize")]
    pub trails_by: u64,
    /// Follower lag in bytes.
    #[serde(deserialize_with = "decimal::deserialize")]
    pub trails_by_bytes: u64,
    /// Milliseconds since the newest message that it acknowledged was sent; absent if it has acknowledged
    /// none. Grows while the group is quiesced.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub acked_ms: Option<u64>,
}

impl Follower {
    /// Whether the leader knows how far this member trails. A new leader has not yet heard how much of the log a voter
    /// has, and counts from the start of the log; a learner does start with nothing.
    pub fn is_known(&self) -> bool {
        !self.votes || self.match_index.is_some()
    }
}

/// `POST /admin/v1/partitions/{topic}/{partition}/leader`. The body may be empty.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct TransferLeaderRequest {
    /// The new leader; defaults to the preferred leader.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub to: Option<i32>,
    /// Only report what would be done.
    #[serde(default)]
    pub dry_run: bool,
    /// Reason to record in the audit log.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
}

/// The response to a [`TransferLeaderRequest`], sent once the new leader has taken over.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct TransferLeaderAnswer {
    /// What changed; for a dry run, what would.
    #[serde(flatten)]
    pub change: LeadershipMove,
    /// A human-readable message, such as that the node was already the leader.
    #[serde(default)]
    pub message: String,
}

/// A leadership that changes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct LeadershipMove {
    /// The topic.
    pub topic: String,
    /// The partition's number.
    pub partition: i32,
    /// The previous leader.
    pub from: Option<i32>,
    /// The new leader.
    pub to: i32,
}

/// `POST /admin/v1/partitions/{topic}/{partition}/replicas`: returns an [`OperationView`] once the move has
/// started. With `If-Match`, the request is rejected (412) if the partition's leader epoch differs.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct MoveReplicasRequest {
    /// The new replicas, the preferred leader first.
    pub replicas: Vec<i32>,
    /// Only report what would be done.
    #[serde(default)]
    pub dry_run: bool,
    /// Reason to record in the audit log.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
}
