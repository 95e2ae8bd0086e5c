//! What a node reports about itself and the Raft groups that it leads, as it is sent to other nodes.
//!
//! A report covers thousands of partitions, so it is binary and contains no names: the asking node has the metadata.
//! After a first complete report, only changes are sent.
//!
//! Must never: contain an age. An age grows although nothing happens, so it would be a constant change; points in
//! time are sent instead.

use prost::Message;

/// Which report the asking node has already.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct NodeReportRequest {
    /// The life of the asked node's process that made it; 0: none.
    #[prost(uint64, tag = "1")]
    pub life: u64,
    /// Its version.
    #[prost(uint64, tag = "2")]
    pub version: u64,
    /// Whether the request is only for the node's own data. Older nodes report their groups nevertheless.
    #[prost(bool, tag = "3")]
    pub without_groups: bool,
}

/// The [usage](chronik_limits::Usage) of a limit.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct LimitReport {
    /// The limit's name.
    #[prost(string, tag = "1")]
    pub name: String,
    /// The amount in use.
    #[prost(uint64, tag = "2")]
    pub used: u64,
    /// The limit's value.
    #[prost(uint64, tag = "3")]
    pub max: u64,
    /// Whether the limit has its effect.
    #[prost(bool, tag = "4")]
    pub is_reached: bool,
}

/// One of a node's volumes.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct VolumeReport {
    /// Whether it holds the WAL files, rather than the segments.
    #[prost(bool, tag = "1")]
    pub has_wal: bool,
    /// The node's directory on it.
    #[prost(string, tag = "2")]
    pub path: String,
    /// Its free bytes.
    #[prost(uint64, optional, tag = "3")]
    pub free: Option<u64>,
    /// Its size in bytes.
    #[prost(uint64, optional, tag = "4")]
    pub total: Option<u64>,
}

/// How the volume of a node fills that will be full first.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct ForecastReport {
    /// The growth of its used space, in bytes per second.
    #[prost(sint64, tag = "1")]
    pub growth: i64,
    /// The seconds until it is full; absent if it never will be.
    #[prost(uint64, optional, tag = "2")]
    pub full_in_seconds: Option<u64>,
    /// The largest contributions until then, the largest first.
    #[prost(message, repeated, tag = "3")]
    pub causes: Vec<GrowthReport>,
}

/// Data that grows.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct GrowthReport {
    /// The topic; absent for files that are not the node's.
    #[prost(string, optional, tag = "1")]
    pub topic: Option<String>,
    /// Its growth, in bytes per second.
    #[prost(uint64, tag = "2")]
    pub rate: u64,
}

/// The report of one node.
#[derive(Clone, PartialEq, Message)]
#[expect(clippy::struct_excessive_bools, reason = "they are independent facts")]
pub struct NodeReport {
    /// The node.
    #[prost(int32, tag = "1")]
    pub node: i32,
    /// Its clock, in milliseconds since 1970.
    #[prost(int64, tag = "2")]
    pub now_ms: i64,
    /// Milliseconds since its process started.
    #[prost(uint64, tag = "3")]
    pub uptime_ms: u64,
    /// Resident memory, in bytes.
    #[prost(uint64, optional, tag = "4")]
    pub memory: Option<u64>,
    /// CPU time used since its process started, in microseconds.
    #[prost(uint64, optional, tag = "5")]
    pub cpu_us: Option<u64>,
    /// Size of the WAL's files, in bytes.
    #[prost(uint64, tag = "6")]
    pub wal_bytes: u64,
    /// The bytes that wait to be sorted by partition.
    #[prost(uint64, tag = "130")]
    pub unsorted_bytes: u64,
    /// For how many milliseconds sorting has been due without catching up.
    #[prost(uint64, tag = "131")]
    pub sorting_overdue_ms: u64,
    /// How the disk fills; absent in the node's first ten minutes. Tag 150 was another field.
    #[prost(message, optional, tag = "154")]
    pub forecast: Option<ForecastReport>,
    /// The average rates of the partitions that this node leads and that are written repeatedly.
    #[prost(message, repeated, tag = "151")]
    pub flows: Vec<FlowReport>,
    /// Free bytes of the fullest file system of the WAL and its segments.
    #[prost(uint64, optional, tag = "7")]
    pub disk_free: Option<u64>,
    /// Size of that file system, in bytes.
    #[prost(uint64, optional, tag = "8")]
    pub disk_total: Option<u64>,
    /// The volumes, if there are several.
    #[prost(message, repeated, tag = "170")]
    pub volumes: Vec<VolumeReport>,
    /// Bytes of record batches sent to consumers since its process started.
    #[prost(uint64, optional, tag = "22")]
    pub bytes_out: Option<u64>,
    /// Median time from the arrival of a produce request until its response is ready, in microseconds, over
    /// the last minute; absent if there was no request. The same holds for the next three.
    #[prost(uint64, optional, tag = "23")]
    pub produce_p50_us: Option<u64>,
    /// The 99th percentile of that time.
    #[prost(uint64, optional, tag = "24")]
    pub produce_p99_us: Option<u64>,
    /// 99th percentile of the time from proposal to commit, in groups that the node leads.
    #[prost(uint64, optional, tag = "25")]
    pub commit_p99_us: Option<u64>,
    /// 99th percentile of the duration of a flush to disk. Older nodes report it since their start, under tag 9.
    #[prost(uint64, optional, tag = "26")]
    pub fsync_p99_us: Option<u64>,
    /// Cores that its process may use.
    #[prost(uint32, optional, tag = "27")]
    pub cores: Option<u32>,
    /// Memory of the machine, or the limit of the process's control group if that is lower, in bytes.
    #[prost(uint64, optional, tag = "28")]
    pub memory_total: Option<u64>,
    /// Replicas on the node that are corrupt, or have stopped after an error.
    #[prost(uint64, tag = "10")]
    pub damaged: u64,
    /// Bytes of record batches in all logs on the node, whether it leads them or not.
    #[prost(uint64, tag = "11")]
    pub log_bytes: u64,
    /// When the first certificate of the node's ports expires, in milliseconds since 1970; absent without TLS.
    #[prost(int64, optional, tag = "13")]
    pub certificate_expires_ms: Option<i64>,
    /// Whether the node takes no records because its disk is nearly full.
    #[prost(bool, tag = "18")]
    pub refuses_records: bool,
    /// How far the node archives what it leads; absent if no object store is configured. Tag 19 was another field.
    #[prost(message, optional, tag = "31")]
    pub archive: Option<ArchiveReport>,
    /// Descriptions of the node's ports that are open to other hosts without TLS or authentication, unless
    /// that is intended.
    #[prost(string, repeated, tag = "20")]
    pub open_ports: Vec<String>,
    /// Whether it was started with `--dev`.
    #[prost(bool, tag = "250")]
    pub is_development: bool,
    /// Whether the node's program was compiled with optimisation; absent up to 2.5.
    #[prost(bool, optional, tag = "152")]
    pub is_optimised: Option<bool>,
    /// The variables and settings that the node ignores, each in words.
    #[prost(string, repeated, tag = "180")]
    pub configuration_warnings: Vec<String>,
    /// Whether the node does not serve Kafka clients yet.
    #[prost(bool, tag = "21")]
    pub is_starting: bool,
    /// The consumer groups that the node coordinates and that will soon lose unread records.
    #[prost(message, repeated, tag = "30")]
    pub expiring: Vec<ExpiringReport>,
    /// The Raft groups of the partitions that the node leads in which one transaction has been open for more than
    /// [`LONG_TRANSACTION`](crate::views::LONG_TRANSACTION).
    #[prost(uint64, repeated, tag = "32")]
    pub held_back: Vec<u64>,
    /// The requests of unsupported APIs and versions that clients sent within
    /// [`UNSUPPORTED_REPORTED`](crate::views::UNSUPPORTED_REPORTED); each in words.
    #[prost(string, repeated, tag = "33")]
    pub unsupported_requests: Vec<String>,
    /// Whether the node has rejected an offset commit for lack of memory within that time.
    #[prost(bool, tag = "34")]
    pub rejects_offsets: bool,
    /// Whether the lags of the node's groups were not known in time, so that the findings about groups are missing.
    #[prost(bool, tag = "242")]
    pub lacks_lags: bool,
    /// The limits that are nearly or fully used. Only the metadata leader reports those of the cluster.
    #[prost(message, repeated, tag = "120")]
    pub limits: Vec<LimitReport>,
    /// Produced batches that have waited at the node for more than [`OVERDUE`](crate::views::OVERDUE).
    #[prost(uint64, tag = "41")]
    pub overdue_batches: u64,
    /// The stuck consumer groups that the node coordinates.
    #[prost(message, repeated, tag = "50")]
    pub stuck_groups: Vec<StuckGroupReport>,
    /// The share groups that the node coordinates and that need attention.
    #[prost(message, repeated, tag = "70")]
    pub share_groups: Vec<ShareGroupReport>,
    /// Present if the node's last attempt to read the keys for tokens failed.
    #[prost(message, optional, tag = "51")]
    pub token_keys: Option<TokenKeysReport>,
    /// What is wrong with the certificates of the node's ports, other than their expiry; each in words.
    #[prost(string, repeated, tag = "52")]
    pub certificate_problems: Vec<String>,
    /// The background tasks that keep failing, each as its name and its last error.
    #[prost(string, repeated, tag = "53")]
    pub failing_tasks: Vec<String>,
    /// The background tasks that hang, each as its name and the duration.
    #[prost(string, repeated, tag = "214")]
    pub hung_tasks: Vec<String>,
    /// The place in the source code at which the node has panicked, if that was within the last hour.
    #[prost(string, optional, tag = "54")]
    pub recent_panic: Option<String>,
    /// The places in the source code of the invariants that the node has violated within the last hour.
    #[prost(string, repeated, tag = "153")]
    pub violated_invariants: Vec<String>,
    /// Present while most clocks, including this node's, are far behind the lower bound of time.
    #[prost(message, optional, tag = "141")]
    pub clocks_behind: Option<ClocksBehindReport>,
    /// The nodes whose join requests this one has rejected lately.
    #[prost(message, repeated, tag = "240")]
    pub rejected_nodes: Vec<RejectedNodeReport>,
    /// If the node has bootstrapped its cluster alone: the members of other clusters that call it as theirs, in words.
    #[prost(string, repeated, tag = "241")]
    pub foreign_callers: Vec<String>,
    /// The automatic actions that the node has scheduled, runs or holds back.
    #[prost(message, repeated, tag = "60")]
    pub notices: Vec<NoticeReport>,
    /// The cluster links, as far as the node leads their partitions.
    #[prost(message, repeated, tag = "40")]
    pub links: Vec<LinkReport>,
    /// The Raft groups that the node leads: all of them, or those that changed after version `since`.
    #[prost(message, repeated, tag = "12")]
    pub groups: Vec<RaftGroupReport>,
    /// Distinguishes this life of the node's process from others.
    #[prost(uint64, tag = "14")]
    pub life: u64,
    /// Grows with every change in the report on the groups.
    #[prost(uint64, tag = "15")]
    pub version: u64,
    /// The report contains the changes after this version; 0: it is complete.
    #[prost(uint64, tag = "16")]
    pub since: u64,
    /// The groups that the node ceased to lead after version `since`.
    #[prost(uint64, repeated, tag = "17")]
    pub gone: Vec<u64>,
}

/// A node whose join request was rejected.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct RejectedNodeReport {
    /// The id that it has stated.
    #[prost(int32, tag = "1")]
    pub id: i32,
    /// Its address and the reason.
    #[prost(string, tag = "2")]
    pub description: String,
}

/// Most clocks are far behind a time that the cluster has reached.
#[derive(Clone, Copy, PartialEq, Eq, Message)]
pub struct ClocksBehindReport {
    /// The distance.
    #[prost(uint64, tag = "1")]
    pub by_ms: u64,
    /// The `clock_epoch` in which the cluster reached that time.
    #[prost(uint32, tag = "2")]
    pub epoch: u32,
}

/// A consumer group that has unread records and whose committed offset is not advancing.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct StuckGroupReport {
    /// The consumer group.
    #[prost(string, tag = "1")]
    pub group: String,
    /// The partition, such as `orders-3`.
    #[prost(string, tag = "2")]
    pub partition: String,
    /// Whether a member of the group should be reading the partition.
    #[prost(bool, tag = "3")]
    pub has_consumer: bool,
}

/// What needs attention in a share group, in words.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct ShareGroupReport {
    /// The share group.
    #[prost(string, tag = "1")]
    pub group: String,
    /// The record that holds up a full window, such as `jobs-3 at offset 17`.
    #[prost(string, optional, tag = "2")]
    pub blocking_record: Option<String>,
    /// Why its dead letters cannot be written.
    #[prost(string, optional, tag = "3")]
    pub dead_letter_error: Option<String>,
    /// How many discarded records it lists, if it has discarded one within the last day.
    #[prost(string, optional, tag = "4")]
    pub discarded: Option<String>,
    /// Why no principal's rights cover its dead letters.
    #[prost(string, optional, tag = "5")]
    pub uncovered_dead_letters: Option<String>,
    /// Why its dead-letter topic cannot take every letter.
    #[prost(string, optional, tag = "6")]
    pub unusable_dead_letter_topic: Option<String>,
}

/// An automatic action. It is running if it has neither a start time nor a reason to wait.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct NoticeReport {
    /// The node that it concerns.
    #[prost(int32, tag = "1")]
    pub node: i32,
    /// The action in words.
    #[prost(string, tag = "2")]
    pub action: String,
    /// The uptime of the reporting node, in milliseconds, at which it starts.
    #[prost(uint64, optional, tag = "3")]
    pub starts_at_ms: Option<u64>,
    /// Why it waits.
    #[prost(string, tag = "4")]
    pub reason: String,
    /// The command that helps while it waits.
    #[prost(string, tag = "5")]
    pub next: String,
    /// Whether it has waited for so long that an operator should act.
    #[prost(bool, tag = "6")]
    pub is_overdue: bool,
}

/// A failure to read the keys that verify OAUTHBEARER tokens.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct TokenKeysReport {
    /// The cause.
    #[prost(string, tag = "1")]
    pub error: String,
    /// Whether the node has keys from an earlier attempt.
    #[prost(bool, tag = "2")]
    pub has_keys: bool,
}

/// A cluster link as a node sees it.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct LinkReport {
    /// The link's name.
    #[prost(string, tag = "1")]
    pub name: String,
    /// How many of its partitions the node leads.
    #[prost(uint64, tag = "2")]
    pub partitions: u64,
    /// The sum of their lags in records, if all are known.
    #[prost(int64, optional, tag = "3")]
    pub lag_records: Option<i64>,
    /// The greatest of their time lags, if all are known.
    #[prost(int64, optional, tag = "4")]
    pub lag_ms: Option<i64>,
    /// The groups of those that have had an error for some seconds.
    #[prost(uint64, repeated, tag = "5")]
    pub failing: Vec<u64>,
    /// One of these errors or, from the metadata leader, one of the link itself; empty if there is none.
    #[prost(string, tag = "6")]
    pub error: String,
    /// From the metadata leader: the names of the promoted partitions that have grown at the source.
    #[prost(string, repeated, tag = "7")]
    pub written: Vec<String>,
    /// From the metadata leader: whether the link can be promoted.
    #[prost(message, optional, tag = "8")]
    pub readiness: Option<LinkReadiness>,
}

/// The result of the periodic check for the promotion of a whole link.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct LinkReadiness {
    /// How many blockers it found.
    #[prost(uint64, tag = "1")]
    pub blockers: u64,
    /// The first of them.
    #[prost(string, tag = "2")]
    pub first_blocker: String,
    /// How long ago it ended.
    #[prost(uint64, tag = "3")]
    pub age_ms: u64,
}

/// The archive as a node sees it.
#[derive(Clone, PartialEq, Eq, Message)]
#[allow(clippy::struct_excessive_bools, reason = "they are independent fields of a message")]
pub struct ArchiveReport {
    /// The object store, such as `s3 backups`.
    #[prost(string, tag = "1")]
    pub store: String,
    /// When the oldest record was written that the node leads and has not archived yet, in milliseconds since 1970.
    #[prost(int64, optional, tag = "2")]
    pub behind_since_ms: Option<i64>,
    /// What went wrong last; empty if nothing did.
    #[prost(string, tag = "3")]
    pub trouble: String,
    /// Of a standby: all that the followed cluster had archived by then is here, as far as the node leads; in milliseconds since 1970.
    #[prost(int64, optional, tag = "4")]
    pub followed_ms: Option<i64>,
    /// Of a standby: what keeps it from following; empty if nothing does.
    #[prost(string, tag = "5")]
    pub follow_trouble: String,
    /// The names of the objects that identify the store. Nodes with the same store have one in common.
    #[prost(string, repeated, tag = "6")]
    pub store_ids: Vec<String>,
    /// The groups of the partitions that the node leads and of which records are neither in the store nor on the disks.
    #[prost(uint64, repeated, tag = "7")]
    pub incomplete: Vec<u64>,
    /// Whether the store lacks the marker of the cluster's archive.
    #[prost(bool, tag = "8")]
    pub is_foreign: bool,
    /// Whether the bucket keeps deleted objects as noncurrent versions.
    #[prost(bool, tag = "9")]
    pub is_versioned: bool,
    /// Whether the node waits for a new timeline or for the operator. `trouble` then has the cause.
    #[prost(bool, tag = "10")]
    pub is_paused: bool,
    /// Whether the node lacks evidence that its cluster is the one that has written the archive.
    #[prost(bool, tag = "20")]
    pub is_location_unconfirmed: bool,
    /// The promoted standbys whose fences make the node reject records.
    #[prost(string, repeated, tag = "21")]
    pub fenced_by: Vec<String>,
    /// The partitions that the node leads and whose restore waits at a gap.
    #[prost(message, repeated, tag = "22")]
    pub gaps: Vec<GapReport>,
    /// How many partitions `behind_since_ms` omits, because the node has not listed their objects since it became the leader.
    #[prost(uint64, tag = "23")]
    pub unlisted: u64,
    /// Of a standby: whether `follow_trouble` names topics that are more open here than at their source.
    #[prost(bool, tag = "24")]
    pub has_exposure: bool,
}

/// A gap in the archive at which the restore of a partition has stopped.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct GapReport {
    /// The partition's group.
    #[prost(uint64, tag = "1")]
    pub group: u64,
    /// Where its log ends.
    #[prost(int64, tag = "2")]
    pub end: i64,
    /// The offset below which gaps were accepted at that time. A later acceptance outdates the report.
    #[prost(int64, tag = "3")]
    pub accepted_below: i64,
    /// The records that are missing or corrupt.
    #[prost(string, tag = "4")]
    pub cause: String,
    /// Their number.
    #[prost(int64, tag = "5")]
    pub lost: i64,
}

/// Records of a topic that a consumer group has not read and that retention will delete soon, reported by the group's
/// coordinator.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct ExpiringReport {
    /// The consumer group.
    #[prost(string, tag = "1")]
    pub group: String,
    /// The topic.
    #[prost(string, tag = "2")]
    pub topic: String,
    /// The partitions that contain these records.
    #[prost(int32, repeated, tag = "3")]
    pub partitions: Vec<i32>,
    /// The number of these records.
    #[prost(int64, tag = "4")]
    pub records: i64,
    /// When the first of them will be deleted, in milliseconds since 1970.
    #[prost(int64, tag = "5")]
    pub at_ms: i64,
}

/// A Raft group, reported by its leader.
#[derive(Clone, PartialEq, Message)]
pub struct RaftGroupReport {
    /// The group.
    #[prost(uint64, tag = "1")]
    pub group: u64,
    /// The leader's term.
    #[prost(uint64, tag = "2")]
    pub term: u64,
    /// First index that the log still has.
    #[prost(uint64, tag = "3")]
    pub first: u64,
    /// Last index of the log.
    #[prost(uint64, tag = "4")]
    pub last: u64,
    /// Last index known to be committed.
    #[prost(uint64, optional, tag = "5")]
    pub committed: Option<u64>,
    /// Last index applied.
    #[prost(uint64, tag = "6")]
    pub applied: u64,
    /// The high watermark; 0 for the metadata.
    #[prost(int64, tag = "7")]
    pub high_watermark: i64,
    /// The log start offset; 0 for the metadata.
    #[prost(int64, tag = "8")]
    pub log_start: i64,
    /// Bytes of its record batches.
    #[prost(uint64, tag = "9")]
    pub bytes: u64,
    /// When the snapshot was taken that a replica too far behind gets, in milliseconds since 1970; absent while
    /// nothing has been purged.
    #[prost(int64, optional, tag = "12")]
    pub snapshot_at_ms: Option<i64>,
    /// All other members.
    #[prost(message, repeated, tag = "10")]
    pub followers: Vec<FollowerReport>,
    /// When all replicas were last read through and were the same, in milliseconds since 1970.
    #[prost(int64, optional, tag = "13")]
    pub scrubbed_at_ms: Option<i64>,
    /// How the replicas differ; absent if no difference is known.
    #[prost(message, optional, tag = "14")]
    pub difference: Option<DifferenceReport>,
    /// Bytes of the record batches that were never compacted; absent if the topic is not.
    #[prost(uint64, optional, tag = "15")]
    pub uncompacted_bytes: Option<u64>,
    /// Whether some offsets may have no record, because of transactions or an earlier compaction.
    #[prost(bool, tag = "16")]
    pub has_unused_offsets: bool,
}

/// The average rate of appends to a partition.
#[derive(Clone, PartialEq, Message)]
pub struct FlowReport {
    /// The group.
    #[prost(uint64, tag = "1")]
    pub group: u64,
    /// Records per second.
    #[prost(double, tag = "2")]
    pub records: f64,
    /// Bytes of record batches per second.
    #[prost(double, tag = "3")]
    pub bytes: f64,
}

/// Replicas of a group that differ although their checksums are right.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct DifferenceReport {
    /// Where the first entry begins that differs.
    #[prost(int64, tag = "1")]
    pub from_offset: i64,
    /// Where that entry ends.
    #[prost(int64, tag = "2")]
    pub end_offset: i64,
    /// The copies, the most frequent one first.
    #[prost(message, repeated, tag = "3")]
    pub copies: Vec<CopyReport>,
    /// Whether a majority of the replicas has the first copy.
    #[prost(bool, tag = "4")]
    pub is_decided: bool,
}

/// One of the copies, and the nodes that have it.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct CopyReport {
    /// The nodes.
    #[prost(int32, repeated, tag = "1")]
    pub nodes: Vec<i32>,
}

/// A member of a Raft group, reported by the leader.
#[derive(Clone, PartialEq, Message)]
pub struct FollowerReport {
    /// The node.
    #[prost(int32, tag = "1")]
    pub node: i32,
    /// Whether the member is a voter.
    #[prost(bool, tag = "2")]
    pub votes: bool,
    /// The match index: the last index known to be on the member's disk.
    #[prost(uint64, optional, tag = "3")]
    pub matched: Option<u64>,
    /// Bytes of the leader's log after that index.
    #[prost(uint64, tag = "4")]
    pub lacks_bytes: u64,
    /// The leader's uptime, in milliseconds, when it sent the newest message that the member has answered.
    #[prost(uint64, optional, tag = "7")]
    pub acked_at_ms: Option<u64>,
    /// The leader's uptime, in milliseconds, when the member last had the leader's whole log. Absent if the member
    /// has it at present.
    #[prost(uint64, optional, tag = "8")]
    pub caught_up_at_ms: Option<u64>,
}
