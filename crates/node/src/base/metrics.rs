//! The values that a node measured at one moment.

use std::sync::Arc;
use std::time::Duration;

use chronik_util::Latency;
use chronik_wal::{Activity, Cost};

use chronik_kafka::TrafficReport;
use chronik_kafka::telemetry::FiguresByClient;

/// The values that a node measured at one moment. A value that was not measured is `None`, a list empty.
#[derive(Debug, Clone, Default)]
pub struct MetricsSnapshot {
    /// Registered nodes.
    pub cluster_nodes: Option<u64>,
    /// Raft groups that this node leads.
    pub leader_count: Option<u64>,
    /// Raft groups in which this node follows.
    pub follower_count: Option<u64>,
    /// Entries committed by groups that this node led, since it started.
    pub commits: Option<u64>,
    /// Elections that this node won, since it started.
    pub elections: Option<u64>,
    /// Time from proposal to commit, in groups that this node led.
    pub commit_latency: Option<Latency>,
    /// Size of the metadata snapshot in bytes, once there is one.
    pub snapshot_size_bytes: Option<u64>,
    /// The Raft messages to each other node.
    pub rpc: Vec<PeerRpc>,
    /// The counters of the WAL since this node started, and its present sizes.
    pub wal: Option<chronik_wal::Stats>,
    /// Bytes that wait to be sorted by partition.
    pub wal_unsorted_bytes: Option<u64>,
    /// The disk traffic beside the flushes.
    pub disk_activities: Vec<(Activity, Cost)>,
    /// Partitions that are being moved, in the whole cluster.
    pub replica_moves: Option<u64>,
    /// Partitions in a bad state, in the whole cluster.
    pub partition_counts: Option<PartitionCounts>,
    /// Corrupt replicas on this node.
    pub damaged: Option<u64>,
    /// Groups led by this node whose replicas differ.
    pub differing: Option<u64>,
    /// Bytes that this node has read to compare replicas, since it started.
    pub scrub_read_bytes: Option<u64>,
    /// Bytes in compacted topics that were never cleaned, in the partitions that this node leads.
    pub uncompacted_bytes: Option<u64>,
    /// Partitions that this node leads in which a transaction has been open for long.
    pub held_back: Option<u64>,
    /// How many nodes the cluster can lose.
    pub tolerated_nodes: Option<u64>,
    /// How many racks it can lose.
    pub tolerated_racks: Option<u64>,
    /// The archive, if the node has an object store.
    pub archive: Option<ArchiveMetrics>,
    /// The cluster links.
    pub links: Vec<LinkMetrics>,
    /// Bytes that are free for this node on its fullest volume.
    pub disk_free_bytes: Option<u64>,
    /// Whether this node takes no records because its disk is nearly full.
    pub records_refused: Option<bool>,
    /// Size of the fullest volume, in bytes.
    pub disk_total_bytes: Option<u64>,
    /// Each volume.
    pub volumes: Vec<VolumeMetrics>,
    /// Bytes of record batches that were committed while this node led their partitions, since it started.
    pub appended_bytes: Option<u64>,
    /// Whether this node has found a fault in its disk, its threads or its streams.
    pub is_impaired: Option<bool>,
    /// The code and the severity of each current health finding.
    pub findings: Vec<(String, &'static str)>,
    /// The usage of the limits of the node and of the cluster.
    pub limits: Vec<chronik_limits::Usage>,
    /// The background tasks.
    pub tasks: Vec<TaskMetrics>,
    /// The panics since the node started.
    pub panics: Option<u64>,
    /// Produced batches that have waited too long at this node for a quorum.
    pub overdue_batches: Option<u64>,
    /// The requests and traffic of Kafka clients.
    pub kafka: Option<TrafficReport>,
    /// What it has counted for each client id.
    pub client_totals: chronik_vitals::Totals,
    /// What its Kafka clients have pushed.
    pub client_figures: Option<FiguresByClient>,
    /// The size of the partitions that the node leads, by topic.
    pub topic_stored_bytes: Vec<([String; 1], u64)>,
    /// The estimated bytes that principals store in the whole cluster.
    pub principal_stored_bytes: Vec<([String; 1], u64)>,
    /// The traffic within and between racks, and that of topics and principals.
    pub rack_traffic: chronik_status::traffic::Counters,
    /// The consumer groups that this node coordinates; empty while they are not known.
    pub consumer_groups: Vec<GroupMetrics>,
    /// The lag of these groups in each topic, from the latest answers of the partition leaders.
    pub group_lags: Vec<GroupLag>,
    /// Groups that are left out of `consumer_groups` and `group_lags`.
    pub consumer_groups_omitted: Option<u64>,
    /// When the first certificate of the node's ports expires, in seconds since 1970; `None` without TLS.
    pub certificate_expires: Option<i64>,
    /// Requests that the admin API rejected, by HTTP status. The API fills this in.
    pub admin_refused: Vec<(u16, u64)>,
    /// The resources that this process uses.
    pub process: Option<ProcessMetrics>,
    /// Partitions with a replica on this node that are left out of `partitions`.
    pub partitions_omitted: Option<u64>,
    /// The most recent changes of term of one of `partitions`.
    pub term_changes: Option<u64>,
    /// Partitions with a replica on this node.
    pub partitions: Vec<PartitionMetrics>,
}

/// The number of partitions in each bad state.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct PartitionCounts {
    /// Partitions without a leader.
    pub leaderless: u64,
    /// Partitions with a leader and a replica that is not in sync.
    pub under_replicated: u64,
    /// Partitions among these with fewer replicas in sync than `min.insync.replicas`.
    pub under_min_isr: u64,
}

/// The resources that this process uses.
#[derive(Debug, Clone, Copy)]
pub struct ProcessMetrics {
    /// CPU time since it started.
    pub cpu: Duration,
    /// Memory in RAM, in bytes.
    pub resident_bytes: u64,
    /// Open file descriptors.
    pub open_fds: Option<u64>,
    /// Cores that this process may use.
    pub cores: Option<u32>,
    /// Memory that this process may use, in bytes.
    pub memory_total_bytes: Option<u64>,
}

/// The Raft messages to one other node.
#[derive(Debug, Clone)]
pub struct PeerRpc {
    /// The other node.
    pub peer: i32,
    /// Time from a message to its response.
    pub latency: Option<Latency>,
    /// Messages that failed, since this node started.
    pub errors: Option<u64>,
    /// Messages from the other node that were rejected as corrupt, since this node started.
    pub corrupt_messages: u64,
}

/// A consumer group that this node coordinates.
#[derive(Debug, Clone)]
pub struct GroupMetrics {
    /// Its name.
    pub group: String,
    /// How many members it has.
    pub members: u64,
    /// Committed offsets by topic and partition.
    pub committed: Vec<(String, i32, i64)>,
}

/// The lag of a consumer group in a topic.
#[derive(Debug, Clone)]
pub struct GroupLag {
    /// The group.
    pub group: String,
    /// The topic.
    pub topic: String,
    /// Records that the group has not read.
    pub records: Option<u64>,
    /// The age of the oldest unread record.
    pub age: Option<Duration>,
    /// Unread records that retention will delete soon.
    pub expiring: Option<u64>,
    /// Present for a share group, if the leaders of all its partitions in the topic responded.
    pub share: Option<ShareMetrics>,
}

/// The delivery state of a share group in a topic.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ShareMetrics {
    /// Records that members hold.
    pub acquired: u64,
    /// Records whose dead letter is not written yet.
    pub archiving: u64,
    /// Partitions whose window is full.
    pub full_windows: u64,
    /// Records that were ever discarded, by cause.
    pub discarded: std::collections::BTreeMap<String, u64>,
}

/// One replica on this node.
#[derive(Debug, Clone)]
pub struct PartitionMetrics {
    /// The topic.
    pub topic: Arc<str>,
    /// The partition's number.
    pub partition: i32,
    /// The Raft term.
    pub term: Option<u64>,
    /// The high watermark.
    pub high_watermark: Option<i64>,
    /// The log start offset.
    pub log_start_offset: Option<i64>,
    /// Replicas in sync; known to the leader only.
    pub isr_size: Option<u64>,
    /// The lag of the followers; known to the leader only.
    pub followers: Vec<FollowerLag>,
}

/// The lag of a follower.
#[derive(Debug, Clone, Copy)]
pub struct FollowerLag {
    /// The follower.
    pub node_id: i32,
    /// Log entries that the follower does not have yet.
    pub entries: Option<u64>,
    /// Milliseconds since the follower last had the leader's whole log.
    pub ms: Option<u64>,
}

/// What a node has archived, and how far a standby has followed.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ArchiveMetrics {
    /// The age of the oldest record that the node leads and has not archived.
    pub lag_seconds: u64,
    /// Whether the last attempt to archive has failed.
    pub is_failing: bool,
    /// Records that are neither in the store nor on the disks.
    pub lost_records: u64,
    /// Requests to the store, by operation.
    pub requests: [(&'static str, u64); 4],
    /// Those that have failed.
    pub failed_requests: u64,
    /// Bytes that were uploaded.
    pub uploaded_bytes: u64,
    /// Of a standby: the time since it last had all that the other cluster had archived.
    pub standby_lag_seconds: Option<u64>,
    /// Of a standby: whether something keeps it from following.
    pub is_standby_failing: Option<bool>,
}

/// A cluster link, as far as this node leads its partitions.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct LinkMetrics {
    /// The link's name.
    pub link: String,
    /// Offsets that the source has and the copies lack.
    pub lag_records: Option<u64>,
    /// The greatest time lag.
    pub lag_seconds: Option<u64>,
    /// Partitions that are stopped, or have had an error for some seconds.
    pub failing_partitions: u64,
    /// Promoted partitions that have grown at the source; known to the metadata leader.
    pub written_partitions: u64,
    /// Bytes of batches that were fetched.
    pub fetched_bytes: u64,
}

/// The outcomes of a background task.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TaskMetrics {
    /// The task's name.
    pub name: String,
    /// The time since it last completed a pass.
    pub success_age: Option<Duration>,
    /// Its failed passes and panics.
    pub failures: u64,
}

/// One volume of a node.
#[derive(Debug, Clone, Copy)]
pub struct VolumeMetrics {
    /// Its label.
    pub name: &'static str,
    /// The label of its state.
    pub state: &'static str,
    /// From 0 for ample space to 2 for none but the reserve.
    pub space_level: u64,
    /// The bytes that are free for this node.
    pub free_bytes: Option<u64>,
    /// Its size in bytes.
    pub total_bytes: Option<u64>,
}
