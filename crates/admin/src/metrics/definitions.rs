//! The table of metric families. The Prometheus text, docs/reference/metrics.md and the tests of dashboard and alerts are made
//! from it.

use prometheus_client::metrics::MetricType;

/// One metric family.
#[derive(Debug)]
pub struct Family {
    /// Its name in queries for a gauge or counter. Queries for a histogram append `_bucket`, `_sum` or `_count`.
    pub name: &'static str,
    /// Its Prometheus type.
    pub kind: Kind,
    /// The names of its labels.
    pub labels: &'static [&'static str],
    /// The metric families, with their descriptions and units.
    pub help: &'static str,
}

/// The Prometheus type of a family.
#[derive(Debug, Clone, Copy, PartialEq, Eq, strum::Display)]
#[strum(serialize_all = "snake_case")]
pub enum Kind {
    /// Grows until the node restarts. Its name ends in `_total`.
    Counter,
    /// Goes up and down.
    Gauge,
    /// Counts by buckets.
    Histogram,
    /// A counter whose name does not end in `_total`.
    Untyped,
}

impl Family {
    /// The name for the encoder, which appends `_total` to the names of counters itself.
    pub(super) fn stem(&self) -> &'static str {
        match self.kind {
            Kind::Counter => self.name.strip_suffix("_total").unwrap_or(self.name),
            _ => self.name,
        }
    }

    /// The names that queries use.
    pub fn series(&self) -> Vec<String> {
        match self.kind {
            Kind::Histogram => ["bucket", "sum", "count"].map(|part| format!("{}_{part}", self.name)).into(),
            _ => vec![self.name.to_owned()],
        }
    }
}

impl From<Kind> for MetricType {
    fn from(kind: Kind) -> Self {
        match kind {
            Kind::Counter => Self::Counter,
            Kind::Gauge => Self::Gauge,
            Kind::Histogram => Self::Histogram,
            Kind::Untyped => Self::Unknown,
        }
    }
}

/// Defines a constant for each family and puts all of them into the table.
macro_rules! families {
    ($($id:ident: $kind:ident $name:literal $labels:expr, $help:literal;)*) => {
        $(pub(super) const $id: Family =
            Family { name: $name, kind: Kind::$kind, labels: &$labels, help: $help };)*

        /// Every family that a node may show, in the order of the text.
        pub const FAMILIES: &[Family] = &[$($id),*];
    };
}

families! {
    CLUSTER_NODES: Gauge "chronik_cluster_nodes" [], "Registered nodes";
    LEADER_COUNT: Gauge "chronik_raft_leader_count" [], "Raft groups led by this node";
    FOLLOWER_COUNT: Gauge "chronik_raft_follower_count" [], "Raft groups followed by this node";
    COMMITS: Counter "chronik_raft_commits_total" [], "Entries committed by groups led by this node";
    ELECTIONS: Untyped "chronik_raft_election_count" [], "Elections won by this node since it started";
    COMMIT_LATENCY: Histogram "chronik_raft_commit_latency_ms" [], "Milliseconds from proposal to commit";
    SNAPSHOT_SIZE: Gauge "chronik_raft_snapshot_size_bytes" [],
        "Size of the metadata snapshot in bytes; no snapshot exists until the metadata log has been purged";
    LEADERLESS: Gauge "chronik_partitions_leaderless" [],
        "Partitions without a leader, cluster-wide, as seen by this node";
    UNDER_REPLICATED: Gauge "chronik_partitions_under_replicated" [],
        "Partitions with a leader and an out-of-sync replica, cluster-wide, as seen by this node";
    UNDER_MIN_ISR: Gauge "chronik_partitions_under_min_isr" [],
        "Partitions with a leader and fewer in-sync replicas than min.insync.replicas, cluster-wide, \
         as seen by this node";
    REPLICA_MOVES: Gauge "chronik_replica_moves" [], "Partitions being moved, cluster-wide";
    DAMAGED: Gauge "chronik_replicas_damaged" [], "Replicas on this node that are corrupt or have stopped after an error";
    DIFFERING: Gauge "chronik_partitions_differing" [],
        "Partitions led by this node whose replicas differ although their checksums are valid";
    SCRUB_READ: Counter "chronik_scrub_read_bytes_total" [], "Bytes read by this node to compare replicas";
    TOLERATED_NODES: Gauge "chronik_fault_tolerance_nodes" [],
        "Nodes that can fail now without stopping the metadata or a partition; absent without a metadata leader";
    TOLERATED_RACKS: Gauge "chronik_fault_tolerance_racks" [],
        "Racks that can fail now without stopping the metadata or a partition; also absent with fewer than two racks";
    HELD_BACK: Gauge "chronik_partitions_held_back" [],
        "Partitions led by this node whose last stable offset has been held back by one open transaction for more than 5 minutes";
    UNCOMPACTED: Gauge "chronik_uncompacted_bytes" [],
        "Bytes not yet cleaned in compacted partitions led by this node";
    ARCHIVE_LAG: Gauge "chronik_archive_lag_seconds" [],
        "Age of the oldest record not yet in the object store, over the partitions led by this node";
    ARCHIVE_FAILING: Gauge "chronik_archive_failing" [], "1 if this node's last attempt to archive has failed";
    ARCHIVE_LOST: Gauge "chronik_archive_lost_records" [],
        "Records of tiered partitions led by this node that are neither in the object store nor on disk";
    STORE_REQUESTS: Counter "chronik_object_store_requests_total" ["operation"],
        "Requests to the object store, excluding client retries: put, get, list or delete";
    STORE_FAILURES: Counter "chronik_object_store_failed_requests_total" [], "Failed requests to the object store";
    STORE_UPLOADED: Counter "chronik_object_store_uploaded_bytes_total" [], "Bytes uploaded to the object store";
    STANDBY_LAG: Gauge "chronik_standby_lag_seconds" [],
        "On a standby, time since the partitions led by this node were last caught up with the source cluster's archive";
    STANDBY_FAILING: Gauge "chronik_standby_failing" [], "On a standby, 1 if a topic or partition cannot be replicated from the source cluster";
    LINK_LAG: Gauge "chronik_link_lag_records" ["link"],
        "Link lag in records, summed over the partitions led by this node; absent while one of them is unknown";
    LINK_LAG_SECONDS: Gauge "chronik_link_lag_seconds" ["link"],
        "Link time lag: the partitions led by this node have everything that the source had this many seconds ago";
    LINK_FAILING: Gauge "chronik_link_failing_partitions" ["link"],
        "Linked partitions led by this node that are stopped, or have had an error for 5 seconds";
    LINK_WRITTEN: Gauge "chronik_link_source_written_partitions" ["link"],
        "Promoted partitions that have more records at the source than were copied, reported by the metadata leader";
    LINK_FETCHED: Counter "chronik_link_fetched_bytes_total" ["link"], "Bytes of record batches that this node fetched from the source";
    WAL_FLUSHES: Counter "chronik_wal_flushes_total" [], "Flushes of the WAL to disk";
    WAL_FRAMES: Counter "chronik_wal_frames_total" [], "Frames written to the WAL";
    WAL_WRITTEN: Counter "chronik_wal_written_bytes_total" [], "Bytes written to the WAL";
    WAL_DISK: Gauge "chronik_wal_disk_bytes" [], "Size of the WAL's files and segments in bytes, preallocated space included";
    WAL_UNSORTED: Gauge "chronik_wal_unsorted_bytes" [], "Bytes in full WAL files that wait to be sorted by partition";
    WAL_RELOCATED: Counter "chronik_wal_relocated_bytes_total" [], "Bytes written to segments by sorting, reclaiming, compaction and erasure";
    WAL_CACHE: Gauge "chronik_wal_cache_bytes" [], "Bytes that count towards the limits of the cache of recent records";
    WAL_FSYNC: Histogram "chronik_wal_fsync_seconds" [], "Duration of WAL flushes to disk, in seconds";
    DISK_FREE: Gauge "chronik_disk_free_bytes" [], "Bytes available to this node on the fullest file system of the WAL and its segments";
    DISK_BYTES: Counter "chronik_disk_background_bytes_total" ["activity"],
        "Bytes that work other than the WAL's flushes has read from the disk or written to it";
    DISK_REQUESTS: Counter "chronik_disk_background_requests_total" ["activity"],
        "Estimated disk requests of work other than the WAL's flushes";
    DISK_PAUSE: Counter "chronik_disk_background_pause_ms_total" ["activity"],
        "Milliseconds of pauses that the disk budget has demanded of an activity";
    RECORDS_REFUSED: Gauge "chronik_records_refused" [],
        "1 while this node rejects records because its disk is nearly full, otherwise 0";
    DISK_TOTAL: Gauge "chronik_disk_total_bytes" [], "Size of the fullest file system of the WAL and its segments in bytes";
    VOLUME_FREE: Gauge "chronik_volume_free_bytes" ["volume"],
        "Bytes available to this node on the volume wal, and on segments if that is another one";
    VOLUME_TOTAL: Gauge "chronik_volume_total_bytes" ["volume"],
        "Size of a volume in bytes";
    VOLUME_LEVEL: Gauge "chronik_volume_space_level" ["volume"],
        "0 if a volume has ample space, 1 if it is nearly full, 2 if only its reserve is left";
    VOLUME_STATE: Gauge "chronik_volume_state" ["volume", "state"],
        "1 for the state of a volume: healthy, read_only, stalled, failed or unmounted";
    CERTIFICATE_EXPIRES: Gauge "chronik_admin_certificate_expiry_timestamp_seconds" [],
        "Earliest expiry time of this node's TLS certificates, in seconds since the Unix epoch; absent without TLS";
    ADMIN_REFUSED: Counter "chronik_admin_requests_refused_total" ["status"],
        "Requests rejected by the admin API: no valid key (401), insufficient role (403), or too many \
         wrong keys from the same address (429)";
    CPU: Counter "chronik_process_cpu_seconds_total" [], "CPU time used by this process, in seconds";
    RESIDENT: Gauge "chronik_process_resident_bytes" [], "Resident memory of this process, in bytes";
    OPEN_FDS: Gauge "chronik_process_open_fds" [], "Open file descriptors of this process";
    CORES: Gauge "chronik_process_cores" [], "CPU cores available to this process, given its affinity and cgroup quota";
    MEMORY_TOTAL: Gauge "chronik_process_memory_limit_bytes" [],
        "Memory available to this process in bytes: the machine's memory or the cgroup limit, whichever is lower";
    RPC_LATENCY: Histogram "chronik_raft_rpc_latency_ms" ["peer"],
        "Round-trip time of Raft messages to a peer, in milliseconds; the peer responds to log \
         entries once they are on its disk";
    RPC_ERRORS: Counter "chronik_raft_rpc_errors_total" ["peer"],
        "Failed attempts to connect to a peer, and Raft messages that failed because the \
         peer was not connected, rejected them, or disconnected before responding";
    CORRUPT_MESSAGES: Counter "chronik_raft_corrupt_messages_total" ["peer"],
        "Messages from a peer that this node rejected because they were malformed or did not match their checksum";
    TOPIC_IN: Counter "chronik_topic_bytes_in_total" ["topic"],
        "Bytes of a topic that this node has accepted; beyond 2,000 series in and out, the topic is (other)";
    TOPIC_OUT: Counter "chronik_topic_bytes_out_total" ["topic"], "Bytes of a topic that this node has sent to consumers";
    TOPIC_STORED: Gauge "chronik_topic_stored_bytes" ["topic"],
        "Size of the topic's partitions that this node leads; beyond the 2,000 largest, the topic is (other)";
    PRINCIPAL_IN: Counter "chronik_principal_bytes_in_total" ["principal"],
        "Bytes that this node has accepted from a principal; beyond 2,000 series in and out, the principal is (other)";
    PRINCIPAL_OUT: Counter "chronik_principal_bytes_out_total" ["principal"], "Bytes that this node has sent to a principal";
    PRINCIPAL_STORED: Gauge "chronik_principal_stored_bytes" ["principal"],
        "Estimated bytes that a principal stores in the whole cluster, for the 1,000 largest; take the max over nodes";
    RACK_TRAFFIC: Counter "chronik_rack_traffic_bytes_total" ["kind", "from_rack", "to_rack"],
        "Bytes of records that this node exchanged with clients or sent to other nodes; an unknown rack is empty";
    CROSS_RACK_TOPIC: Counter "chronik_topic_cross_rack_bytes_total" ["kind", "topic"],
        "Bytes of a topic that passed between different racks; beyond 500 label sets, the topic is (other)";
    CROSS_RACK_CLIENT: Counter "chronik_client_cross_rack_bytes_total" ["kind", "client_id"],
        "Bytes that this node exchanged with clients in other racks; beyond 500 label sets, the client id is (other)";
    CONNECTIONS: Gauge "chronik_kafka_connections" [], "Open Kafka client connections to this node";
    RECEIVED: Counter "chronik_kafka_received_bytes_total" [], "Bytes of requests received from Kafka clients";
    SENT: Counter "chronik_kafka_sent_bytes_total" [], "Bytes of responses sent to Kafka clients";
    APPENDED: Counter "chronik_records_appended_bytes_total" [],
        "Bytes of record batches that were appended to partitions led by this node";
    CONSUMED: Counter "chronik_records_consumed_bytes_total" [], "Bytes of record batches that this node sent to consumers";
    IMPAIRED: Gauge "chronik_node_impaired" [],
        "1 if this node has a stalled, slow or unreadable disk or a blocked thread, or cannot reach a port of a running node";
    FINDING: Gauge "chronik_health_finding" ["code", "severity"],
        "1 for each current finding of chronikctl health, as this node sees the cluster; other nodes are polled once a minute";
    LIMIT_USED: Gauge "chronik_limit_used" ["limit"], "The amount in use of a limit of this node or of the cluster";
    LIMIT_MAX: Gauge "chronik_limit_max" ["limit"], "The value of that limit";
    TASK_SUCCESS_AGE: Gauge "chronik_task_success_age_seconds" ["task"],
        "Seconds since a background task last completed a pass. Some tasks run only after a change, or once a day";
    TASK_FAILURES: Counter "chronik_task_failures_total" ["task"], "Failed passes and panics of a background task";
    PANICS: Counter "chronik_panics_total" [], "Panics since the node started; each is a bug";
    OVERDUE: Gauge "chronik_produce_overdue_batches" [],
        "Produced batches that have waited at this node for more than 2 seconds for a quorum";
    THROTTLED: Counter "chronik_kafka_throttled_ms_total" [],
        "Throttle time imposed on Kafka clients that exceeded a quota, in milliseconds";
    UNSUPPORTED: Counter "chronik_kafka_unsupported_requests_total" ["api", "version", "client_id"],
        "Requests for an API or version that this node does not support; only the 100 most recent label sets are kept";
    REQUEST_LATENCY: Histogram "chronik_kafka_request_latency_ms" ["api"],
        "Milliseconds from the arrival of a request until its response is ready, including the time \
         that a fetch waits for records or a member waits for its group";
    CLIENT_REQUESTS: Counter "chronik_client_requests_total" ["client_id"],
        "Requests of a client; beyond 500 active client ids, this and the following counters have the id (other)";
    CLIENT_CONNECTIONS: Counter "chronik_client_connections_total" ["client_id"], "Connections that a client has opened";
    CLIENT_PRODUCES: Counter "chronik_client_produce_requests_total" ["client_id"],
        "Produce requests of a client with an accepted batch";
    CLIENT_BATCHES: Counter "chronik_client_produced_batches_total" ["client_id"], "Accepted batches of a client";
    CLIENT_RECORDS: Counter "chronik_client_produced_records_total" ["client_id"], "Accepted records of a client";
    CLIENT_PRODUCED: Counter "chronik_client_produced_bytes_total" ["client_id"], "Bytes of a client's accepted batches";
    CLIENT_FETCHED: Counter "chronik_client_fetched_bytes_total" ["client_id"], "Bytes of batches sent to a client";
    CLIENT_THROTTLED: Counter "chronik_client_throttled_ms_total" ["client_id"],
        "Milliseconds for which quotas have delayed a client's connections";
    CLIENT_FAILED_LOGINS: Counter "chronik_client_failed_logins_total" ["client_id"], "Failed logins of a client";
    CLIENT_DENIED: Counter "chronik_client_denied_operations_total" ["client_id"],
        "Operations of a client that ACLs have denied";
    CLIENT_ERRORS: Counter "chronik_client_errors_total" ["client_id", "error"],
        "Errors that a client has received, by Kafka's name; beyond 10 names for one client id, the error is (other)";
    CLIENT_PRODUCE_WAIT: Counter "chronik_client_produce_wait_ms_total" ["client_id", "stage"],
        "Milliseconds that a client's Produce requests have spent in a stage: queue, flush or follower";
    CLIENTS_OMITTED: Gauge "chronik_client_metrics_omitted" [],
        "Clients of this node that are omitted from the per-client metrics, which cover at most 500 client ids";
    CLIENT_PRODUCE_LATENCY: Gauge "chronik_client_produce_latency_ms" ["client_id"],
        "Average duration of a Produce request in milliseconds, as the slowest client with this id reports it";
    CLIENT_QUEUE_TIME: Gauge "chronik_client_queue_time_ms" ["client_id"],
        "Average milliseconds that records wait in the producer, as the slowest client with this id reports them";
    CLIENT_RECORD_ERROR_RATE: Gauge "chronik_client_record_errors_per_second" ["client_id"],
        "Records that fail per second, as the producers with this id report them";
    CLIENT_RECORD_RETRY_RATE: Gauge "chronik_client_record_retries_per_second" ["client_id"],
        "Records that are retried per second, as the producers with this id report them";
    CLIENT_FETCH_LATENCY: Gauge "chronik_client_fetch_latency_ms" ["client_id"],
        "Average duration of a Fetch request in milliseconds, as the slowest client with this id reports it";
    CLIENT_COMMIT_LATENCY: Gauge "chronik_client_commit_latency_ms" ["client_id"],
        "Average duration of an offset commit in milliseconds, as the slowest client with this id reports it";
    CLIENT_REBALANCE_LATENCY: Gauge "chronik_client_rebalance_latency_ms" ["client_id"],
        "Average duration of a rebalance in milliseconds, as the slowest client with this id reports it";
    CLIENT_POLL_IDLE_RATIO: Gauge "chronik_client_poll_idle_ratio" ["client_id"],
        "Fraction of its time that a consumer waits for records, as the busiest client with this id reports it";
    CLIENT_THROTTLE_TIME: Gauge "chronik_client_throttle_time_ms" ["client_id"],
        "Average delay by quotas in milliseconds, as the slowest client with this id reports it";
    GROUPS_OMITTED: Gauge "chronik_consumer_group_metrics_omitted" [],
        "Consumer groups coordinated by this node that are omitted from the per-group metrics, which \
         cover at most 2000 committed offsets";
    GROUP_MEMBERS: Gauge "chronik_consumer_group_members" ["group"],
        "Members of a consumer group, reported by its coordinator";
    GROUP_OFFSET: Gauge "chronik_consumer_group_committed_offset" ["group", "topic", "partition"],
        "Committed offset of a consumer group, reported by its coordinator; chronik_high_watermark \
         minus this is the lag in offsets, including deleted ones and transaction markers";
    GROUP_LAG: Gauge "chronik_consumer_group_lag_records" ["group", "topic"],
        "Consumer group lag: the records that the group will receive, without transaction markers and \
         compacted offsets, summed over the topic's partitions that have a committed offset; like the \
         next two metrics, it is reported by the coordinator, is at most 5 seconds old, \
         and is absent while a leader does not respond";
    GROUP_LAG_SECONDS: Gauge "chronik_consumer_group_lag_seconds" ["group", "topic"],
        "Consumer group time lag: age in seconds of the oldest unread record, by its timestamp; 0 if \
         the group has caught up";
    GROUP_EXPIRING: Gauge "chronik_consumer_group_expiring_records" ["group", "topic"],
        "Unread records of a consumer group that time-based retention will delete within a quarter of \
         retention.ms or a day, whichever is shorter";
    SHARE_ACQUIRED: Gauge "chronik_share_group_acquired_records" ["group", "topic"],
        "Records that the members of a share group hold; the group's backlog and its age are in the \
         lag metrics of consumer groups";
    SHARE_ARCHIVING: Gauge "chronik_share_group_pending_dead_letters" ["group", "topic"],
        "Records of a share group whose dead letter is not written yet";
    SHARE_FULL_WINDOWS: Gauge "chronik_share_group_full_windows" ["group", "topic"],
        "Partitions in which a share group gets no new records until it finishes its oldest one";
    SHARE_DISCARDED: Counter "chronik_share_group_discarded_records_total" ["group", "topic", "cause"],
        "Records that a share group has discarded; the cause is rejected, delivery_limit, skipped or retention";
    PARTITIONS_OMITTED: Gauge "chronik_partition_metrics_omitted" [],
        "Partitions on this node that are omitted from the per-partition metrics, which cover at most 2000";
    TERM_CHANGES: Gauge "chronik_raft_recent_term_changes" [],
        "The most changes of term that scrapes have found in one partition on this node in the last 15 minutes";
    TERM: Gauge "chronik_raft_current_term" ["topic", "partition"], "Raft term";
    HIGH_WATERMARK: Gauge "chronik_high_watermark" ["topic", "partition"], "High watermark: the end offset visible to consumers";
    LOG_START: Gauge "chronik_log_start_offset" ["topic", "partition"], "Log start offset: the first offset that consumers can read";
    ISR_SIZE: Gauge "chronik_raft_isr_size" ["topic", "partition"], "In-sync replicas, reported by the leader";
    LAG_ENTRIES: Gauge "chronik_raft_follower_lag_entries" ["topic", "partition", "follower"],
        "Follower lag in log entries, reported by the leader";
    LAG_MS: Gauge "chronik_raft_follower_lag_ms" ["topic", "partition", "follower"],
        "Milliseconds since a follower was last caught up, reported by the leader; 0 if it is caught up now";
}
