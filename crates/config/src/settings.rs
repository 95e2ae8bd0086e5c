//! The settings that stand alone: each is declared here once, and read with
//! [`NodeConfig::get`](super::NodeConfig::get). Settings that are valid only together, such as those of TLS, have
//! modules of their own.
//!
//! A declaration has the description, the type, the key in the file, the environment variable and the accepted values.
//! One that ends with `live` can be [changed at run time](super::live): the code that uses it must read the
//! node's current configuration each time.

use std::marker::PhantomData;
use std::time::Duration;

use chronik_util::HostPort;

use super::declaration::{Declaration, Key, Values};
use super::{ClientRacks, LogLevels, MAX_MESSAGE_BYTES_LIMIT, Secret};

const DAY_MS: i64 = 24 * 60 * 60 * 1000;
/// The largest value of an integer setting in Kafka.
const INT_MAX: i64 = i32::MAX as i64;

const fn integer(min: i64, max: i64, default: i64) -> Values {
    Values::Integer { min, max, default }
}

macro_rules! declare {
    (@is_live) => { false };
    (@is_live live) => { true };
    ($($(#[doc = $doc:literal])+ $key:ident: $type:ty = ($name:literal, $variable:literal, $values:expr $(, $live:ident)?);)*) => {
        $(
            $(#[doc = $doc])+
            pub const $key: Key<$type> = Key(
                Declaration {
                    name: $name,
                    variable: $variable,
                    values: $values,
                    is_live: declare!(@is_live $($live)?),
                    description: concat!($($doc),+),
                },
                PhantomData,
            );
        )*
        pub(super) const ALL: &[Declaration] = &[$($key.0),*];
    };
}

declare! {
    /// A DNS name whose records are the nodes, instead of `peers`: `name:port` for A and AAAA records and the
    /// Raft port, or `name` for SRV records. See deployment.md.
    DISCOVERY_DNS: Option<String> = ("discovery.dns", "CHRONIK_DISCOVERY_DNS", Values::Text);

    /// The nodes with the ids from 1 to this number bootstrap a cluster if the name leads to none; 0: this node
    /// only joins.
    INITIAL_VOTERS: i32 = ("discovery.initial_voters", "CHRONIK_DISCOVERY_INITIAL_VOTERS", integer(0, 255, 0));

    /// With `discovery.dns`, the host in all advertised addresses that are not set; if unset, the machine's
    /// host name.
    ADVERTISE_HOST: Option<String> = ("advertise.host", "CHRONIK_ADVERTISE_HOST", Values::Host);

    /// The host in all listen addresses that are not set; `*` for all interfaces, IPv4 and IPv6.
    BIND_HOST: Option<String> = ("bind.host", "CHRONIK_BIND_HOST", Values::Host);

    /// The port of the admin API on all nodes; 0 for 10000 + `node_id`.
    ADMIN_PORT: u16 = ("admin_port", "CHRONIK_ADMIN_API_PORT", integer(0, 65_535, 0));

    /// A plain HTTP port that serves `/admin/live` and `/admin/ready`, on the
    /// host of `bind.admin`; 0 for none.
    PROBE_PORT: u16 = ("probe_port", "CHRONIK_PROBE_PORT", integer(0, 65_535, 0));

    /// Serve the schema registry. A node opens its port only if its own configuration sets this. See schema-registry.md.
    SCHEMA_REGISTRY_ENABLED: bool = ("schema_registry.enabled", "CHRONIK_SCHEMA_REGISTRY_ENABLED", Values::Boolean(false));

    /// The Kafka listener whose TLS and logins the schema registry uses; `default` if unset.
    SCHEMA_REGISTRY_LISTENER: Option<String> = ("schema_registry.listener", "CHRONIK_SCHEMA_REGISTRY_LISTENER", Values::Text);

    /// Where the schema registry listens; if unset, on port 8081 of its Kafka listener's host.
    SCHEMA_REGISTRY_BIND: Option<HostPort> = ("bind.schema_registry", "CHRONIK_SCHEMA_REGISTRY_BIND", Values::Address);

    /// Require an API key or a token for `/metrics`, which names topics, groups and clients. See security.md.
    METRICS_REQUIRE_KEY: bool = ("metrics_require_key", "CHRONIK_METRICS_REQUIRE_KEY", Values::Boolean(false));

    /// Admit new nodes without `chronikctl add-node`. A cluster formed from `seed_nodes` does so unless this is
    /// `false` or it has logins or ACLs.
    AUTO_JOIN: bool = ("auto_join", "CHRONIK_AUTO_JOIN", Values::Boolean(false));

    /// If the data directory is that of a removed node, exit with code 1. The next start moves its contents
    /// into its folder `removed-N` and joins as a new node.
    REJOIN_AFTER_REMOVAL: bool = ("rejoin_after_removal", "CHRONIK_REJOIN_AFTER_REMOVAL", Values::Boolean(false));

    /// Let the cluster rebuild this node if it has both lost acknowledged writes and changed its address. Otherwise
    /// it waits, because it may be an outdated copy of a node that is only stopped. See disasters.md.
    REBUILD_AT_NEW_ADDRESS: bool = ("rebuild_at_new_address", "CHRONIK_REBUILD_AT_NEW_ADDRESS", Values::Boolean(false));

    /// Raise this to let the cluster follow clocks that were set back by more than a day. See retention.md.
    CLOCK_EPOCH: u16 = ("clock_epoch", "CHRONIK_CLOCK_EPOCH", integer(0, 65_535, 0), live);

    /// Identifies the pod or machine. `rejoin_after_removal` does not apply to the instance that was removed.
    INSTANCE_ID: Option<String> = ("instance_id", "CHRONIK_INSTANCE_ID", Values::Text);

    /// The node with this id waits without opening its data, so that `chronik-server recover-metadata` can
    /// run in its container; 0 for none.
    MAINTENANCE_NODE: i32 = ("maintenance_node", "CHRONIK_MAINTENANCE_NODE", integer(0, 255, 0));

    /// A node must know this secret, or have a node certificate, to join or to change its address; 16
    /// characters or more. Cannot be set in the file. See security.md.
    JOIN_SECRET: Option<Secret> = ("join_secret", "CHRONIK_JOIN_SECRET", Values::Secret);

    /// A file with the credentials for the sources of cluster links, which is read for each new connection. See
    /// link-credentials.md.
    LINK_CREDENTIALS_FILE: Option<String> = ("link_credentials_file", "CHRONIK_LINK_CREDENTIALS_FILE", Values::Text);

    /// How many threads serve clients and run the Raft groups; 0 for one per core that the process may use.
    /// With 1 or 2, one thread does both, which costs the least CPU time per record. With more, this many
    /// serve clients, and leaders and followers each get a quarter as many, or at least one.
    THREADS: usize = ("threads", "CHRONIK_THREADS", integer(0, 1024, 0));

    /// Do not warn, in `chronikctl health` or the log, about ports that other hosts can reach without TLS or
    /// authentication. Accept `PLAIN` and `OAUTHBEARER` on them, and logins or ACLs without `[node_tls]`. Does not open
    /// or close any port.
    INSECURE: bool = ("insecure", "CHRONIK_INSECURE", Values::Boolean(false));

    /// What the node logs: `error`, `warn`, `info` or `debug`, and optionally other levels for modules, as in
    /// `info,coordinator=debug`. If unset, `RUST_LOG` applies, or else `info`.
    LOG_LEVEL: Option<LogLevels> = ("log_level", "CHRONIK_LOG_LEVEL", Values::LogLevels, live);

    /// The rack or zone; replicas are spread over racks.
    RACK: Option<String> = ("broker.rack", "CHRONIK_RACK", Values::Text);

    /// The racks of Kafka clients by their addresses, for counting the traffic between racks:
    /// `10.0.0.0/20=zone-a,10.0.16.0/20=zone-b`. See rack-traffic.md.
    CLIENT_RACKS: ClientRacks = ("broker.client_racks", "CHRONIK_CLIENT_RACKS", Values::ClientRacks, live);

    /// Default number of partitions for new topics.
    NUM_PARTITIONS: i32 = ("broker.num_partitions", "CHRONIK_NUM_PARTITIONS", integer(1, 10_000, 1), live);

    /// Create a topic when a client requests one that does not exist, unless it was deleted in the last ten
    /// minutes. The default is `false` if all listeners require a login, unless the cluster was created by version 2.6 or
    /// earlier.
    AUTO_CREATE_TOPICS: bool = ("broker.auto_create_topics_enable", "CHRONIK_AUTO_CREATE_TOPICS_ENABLE", Values::Boolean(true), live);

    /// Create a share group's dead-letter topic if it does not exist, unless it was deleted in the last ten minutes.
    AUTO_CREATE_DEAD_LETTER_TOPICS: bool = ("broker.dead_letter_auto_create_topics", "CHRONIK_DEAD_LETTER_AUTO_CREATE_TOPICS", Values::Boolean(false));

    /// The prefix that the names of dead-letter topics must have; `dlq.` if unset. `""` in the file allows any name.
    DEAD_LETTER_TOPIC_PREFIX: Option<String> = ("broker.dead_letter_topic_prefix", "CHRONIK_DEAD_LETTER_TOPIC_PREFIX", Values::Text);

    /// Maximum record batch size for topics without an override, in bytes.
    MESSAGE_MAX_BYTES: i32 = ("broker.message_max_bytes", "CHRONIK_MESSAGE_MAX_BYTES", integer(1, MAX_MESSAGE_BYTES_LIMIT as i64, (1 << 20) + 12));

    /// A follower that lags for longer than this leaves the ISR, in ms.
    REPLICA_LAG_TIME_MAX: Duration = ("broker.replica_lag_time_max_ms", "CHRONIK_REPLICA_LAG_TIME_MAX_MS", integer(100, DAY_MS, 30_000));

    /// How long committed offsets are retained after their group becomes empty, in minutes. A group is deleted
    /// with its last offset.
    OFFSETS_RETENTION_MINUTES: u64 = ("broker.offsets_retention_minutes", "CHRONIK_OFFSETS_RETENTION_MINUTES", integer(1, INT_MAX, 7 * 24 * 60));

    /// The maximum `transaction.timeout.ms` that a producer may request, in ms. An open transaction can block
    /// `read_committed` consumers for this long.
    TRANSACTION_MAX_TIMEOUT_MS: i32 = ("broker.transaction_max_timeout_ms", "CHRONIK_TRANSACTION_MAX_TIMEOUT_MS", integer(1, INT_MAX, 900_000));

    /// How long a transactional id without an open transaction is kept after its last use, in ms.
    TRANSACTIONAL_ID_EXPIRATION: Duration = ("broker.transactional_id_expiration_ms", "CHRONIK_TRANSACTIONAL_ID_EXPIRATION_MS", integer(1, INT_MAX, 7 * DAY_MS));

    /// How long a partition remembers the sequence numbers of an idle producer, in ms. Keep it above the producers'
    /// `delivery.timeout.ms`: a batch that is sent again after this time is stored twice.
    PRODUCER_ID_EXPIRATION: Duration = ("broker.producer_id_expiration_ms", "CHRONIK_PRODUCER_ID_EXPIRATION_MS", integer(1, DAY_MS, DAY_MS));

    /// Maximum size of the metadata of a committed offset, in bytes.
    OFFSET_METADATA_MAX_BYTES: usize = ("broker.offset_metadata_max_bytes", "CHRONIK_OFFSET_METADATA_MAX_BYTES", integer(0, 32_767, 4_096));

    /// Partitions of `__consumer_offsets` and of `__transaction_state` when they are created.
    OFFSETS_TOPIC_PARTITIONS: i32 = ("broker.offsets_topic_num_partitions", "CHRONIK_OFFSETS_TOPIC_NUM_PARTITIONS", integer(1, 1_000, 50));

    /// How long an empty group waits for more members before its first rebalance, in ms.
    GROUP_INITIAL_REBALANCE_DELAY: Duration = ("broker.group_initial_rebalance_delay_ms", "CHRONIK_GROUP_INITIAL_REBALANCE_DELAY_MS", integer(0, 600_000, 3_000));

    /// The minimum `session.timeout.ms` of a member that uses the classic protocol, in ms.
    GROUP_MIN_SESSION_TIMEOUT: Duration = ("broker.group_min_session_timeout_ms", "CHRONIK_GROUP_MIN_SESSION_TIMEOUT_MS", integer(0, INT_MAX, 6_000));

    /// The maximum `session.timeout.ms` of a member that uses the classic protocol, in ms.
    GROUP_MAX_SESSION_TIMEOUT: Duration = ("broker.group_max_session_timeout_ms", "CHRONIK_GROUP_MAX_SESSION_TIMEOUT_MS", integer(1, INT_MAX, 1_800_000));

    /// Maximum number of members in a group that uses the classic protocol.
    GROUP_MAX_SIZE: usize = ("broker.group_max_size", "CHRONIK_GROUP_MAX_SIZE", integer(1, 10_000, 10_000));

    /// Maximum number of members in a group that uses the consumer protocol, and in a Streams group.
    GROUP_CONSUMER_MAX_SIZE: usize = ("broker.group_consumer_max_size", "CHRONIK_GROUP_CONSUMER_MAX_SIZE", integer(1, 10_000, 10_000));

    /// Minimum time between two assignments of such a group, in ms. A group can override it with
    /// `consumer.assignment.interval.ms`.
    GROUP_CONSUMER_ASSIGNMENT_INTERVAL_MS: u64 = ("broker.group_consumer_assignment_interval_ms", "CHRONIK_GROUP_CONSUMER_ASSIGNMENT_INTERVAL_MS", integer(0, 15_000, 1_000));

    /// How long a member that uses the consumer protocol may be silent before it is removed, in ms. A group can override
    /// it with `consumer.session.timeout.ms`.
    GROUP_CONSUMER_SESSION_TIMEOUT_MS: u64 = ("broker.group_consumer_session_timeout_ms", "CHRONIK_GROUP_CONSUMER_SESSION_TIMEOUT_MS", integer(1_000, 1_800_000, 45_000));

    /// Interval between the heartbeats of such a member, in ms; at most half the session timeout is used. A group can
    /// override it with `consumer.heartbeat.interval.ms`.
    GROUP_CONSUMER_HEARTBEAT_INTERVAL_MS: u64 = ("broker.group_consumer_heartbeat_interval_ms", "CHRONIK_GROUP_CONSUMER_HEARTBEAT_INTERVAL_MS", integer(100, 600_000, 5_000));

    /// Minimum time between two assignments of a share group, in ms. A group can override it with
    /// `share.assignment.interval.ms`.
    GROUP_SHARE_ASSIGNMENT_INTERVAL_MS: u64 = ("broker.group_share_assignment_interval_ms", "CHRONIK_GROUP_SHARE_ASSIGNMENT_INTERVAL_MS", integer(0, 15_000, 1_000));

    /// Maximum number of deliveries of a record to a share group. A group can override it with
    /// `share.delivery.count.limit`.
    GROUP_SHARE_DELIVERY_COUNT_LIMIT: u64 = ("broker.group_share_delivery_count_limit", "CHRONIK_GROUP_SHARE_DELIVERY_COUNT_LIMIT", integer(2, 25, 5));

    /// Interval between the heartbeats of a share group's member, in ms. A group can override it with
    /// `share.heartbeat.interval.ms`.
    GROUP_SHARE_HEARTBEAT_INTERVAL_MS: u64 = ("broker.group_share_heartbeat_interval_ms", "CHRONIK_GROUP_SHARE_HEARTBEAT_INTERVAL_MS", integer(100, 600_000, 5_000));

    /// Maximum number of share consumers that fetch from this node at a time.
    GROUP_SHARE_MAX_SHARE_SESSIONS: usize = ("broker.group_share_max_share_sessions", "CHRONIK_GROUP_SHARE_MAX_SHARE_SESSIONS", integer(1, 1_000_000, 2_000));

    /// Maximum number of members in a share group.
    GROUP_SHARE_MAX_SIZE: usize = ("broker.group_share_max_size", "CHRONIK_GROUP_SHARE_MAX_SIZE", integer(1, 1_000, 200));

    /// Maximum number of records that a share group has in flight in one partition. A group can override it with
    /// `share.partition.max.record.locks`.
    GROUP_SHARE_PARTITION_MAX_RECORD_LOCKS: u64 = ("broker.group_share_partition_max_record_locks", "CHRONIK_GROUP_SHARE_PARTITION_MAX_RECORD_LOCKS", integer(100, 10_000, 2_000));

    /// How long a share consumer may hold a record before it is delivered again, in ms. A group can override it with
    /// `share.record.lock.duration.ms`.
    GROUP_SHARE_RECORD_LOCK_DURATION_MS: u64 = ("broker.group_share_record_lock_duration_ms", "CHRONIK_GROUP_SHARE_RECORD_LOCK_DURATION_MS", integer(1_000, 3_600_000, 30_000));

    /// How long a share group's member may be silent before it is removed, in ms. A group can override it with
    /// `share.session.timeout.ms`.
    GROUP_SHARE_SESSION_TIMEOUT_MS: u64 = ("broker.group_share_session_timeout_ms", "CHRONIK_GROUP_SHARE_SESSION_TIMEOUT_MS", integer(1_000, 1_800_000, 45_000));

    /// Minimum time between two assignments of a Streams group, in ms. A group can override it with
    /// `streams.assignment.interval.ms`.
    GROUP_STREAMS_ASSIGNMENT_INTERVAL_MS: u64 = ("broker.group_streams_assignment_interval_ms", "CHRONIK_GROUP_STREAMS_ASSIGNMENT_INTERVAL_MS", integer(0, 15_000, 1_000));

    /// Interval between the heartbeats of a Streams group's member, in ms. A group can override it with
    /// `streams.heartbeat.interval.ms`.
    GROUP_STREAMS_HEARTBEAT_INTERVAL_MS: u64 = ("broker.group_streams_heartbeat_interval_ms", "CHRONIK_GROUP_STREAMS_HEARTBEAT_INTERVAL_MS", integer(100, 600_000, 5_000));

    /// How long an empty Streams group waits for more members, in ms. A group can override it with
    /// `streams.initial.rebalance.delay.ms`.
    GROUP_STREAMS_INITIAL_REBALANCE_DELAY_MS: u64 = ("broker.group_streams_initial_rebalance_delay_ms", "CHRONIK_GROUP_STREAMS_INITIAL_REBALANCE_DELAY_MS", integer(0, 600_000, 3_000));

    /// Number of standby tasks for each stateful task of a Streams group. A group can override it with
    /// `streams.num.standby.replicas`.
    GROUP_STREAMS_NUM_STANDBY_REPLICAS: u64 = ("broker.group_streams_num_standby_replicas", "CHRONIK_GROUP_STREAMS_NUM_STANDBY_REPLICAS", integer(0, 10, 0));

    /// How long a Streams group's member may be silent before it is removed, in ms. A group can override it with
    /// `streams.session.timeout.ms`.
    GROUP_STREAMS_SESSION_TIMEOUT_MS: u64 = ("broker.group_streams_session_timeout_ms", "CHRONIK_GROUP_STREAMS_SESSION_TIMEOUT_MS", integer(1_000, 1_800_000, 45_000));

    /// How long a Kafka client's session lasts before it must re-authenticate on its connection, in ms; 0: no
    /// limit. See security.md.
    CONNECTIONS_MAX_REAUTH: Option<Duration> = ("broker.connections_max_reauth_ms", "CHRONIK_CONNECTIONS_MAX_REAUTH_MS", integer(0, 365 * DAY_MS, 0));

    /// Maximum number of client connections to this node (`max.connections`). Half of the limit of open files
    /// applies if that is less.
    MAX_CONNECTIONS: usize = ("broker.max_connections", "CHRONIK_MAX_CONNECTIONS", integer(1, 2_147_483_647, 10_000));

    /// Maximum number of client connections from one address (`max.connections.per.ip`); 0 means three quarters
    /// of all.
    MAX_CONNECTIONS_PER_IP: usize = ("broker.max_connections_per_ip", "CHRONIK_MAX_CONNECTIONS_PER_IP", integer(0, 2_147_483_647, 0));

    /// How long a follower waits without hearing from the leader before it starts an election, in ms.
    ELECTION_TIMEOUT_MS: u64 = ("cluster.raft.election_timeout_ms", "CHRONIK_ELECTION_TIMEOUT_MS", integer(50, 60_000, 500));

    /// Interval between leader heartbeats, in ms.
    HEARTBEAT_INTERVAL_MS: u64 = ("cluster.raft.heartbeat_interval_ms", "CHRONIK_HEARTBEAT_INTERVAL_MS", integer(10, 10_000, 100));

    /// How long a partition may be idle before it is quiesced and frees its memory, in ms. It still accepts
    /// records. A partition that has had no record since the node started, or since it was last quiesced, does
    /// not wait this long.
    SLEEP_AFTER: Duration = ("cluster.raft.sleep_after_ms", "CHRONIK_SLEEP_AFTER_MS", integer(10, DAY_MS, 10_000));

    /// Size of a write-ahead log file, in bytes; at least twice `broker.message_max_bytes`, so 2097176 with its
    /// default. At most 1/32 of the disk is used for one file. Space for 3.5 files is kept free.
    WAL_FILE_SIZE: u64 = ("cluster.storage.wal_segment_size", "CHRONIK_WAL_SEGMENT_SIZE", integer(1 << 20, 4 << 30, 256 << 20));

    /// The directory of the records that have left the WAL files, if it is not `segments` in `wal_dir`. See storage.md.
    SEGMENT_DIR: Option<String> = ("cluster.storage.segment_dir", "CHRONIK_SEGMENT_DIR", Values::Text);

    /// How long records wait in a full WAL file before they are sorted by partition, in ms; 0 for never.
    SORT_AFTER: Option<Duration> = ("sort_after_ms", "CHRONIK_SORT_AFTER_MS", integer(0, DAY_MS, 120_000), live);

    /// The bytes per second that the disk sustains. If this or `disk_requests_per_second` is set, sorting and scrubbing
    /// keep to it; otherwise they exceed it on a faster disk. See storage.md.
    DISK_BYTES_PER_SECOND: u64 = ("disk_bytes_per_second", "CHRONIK_DISK_BYTES_PER_SECOND", integer(1 << 20, i64::MAX, 125_000_000), live);

    /// The requests per second that the disk sustains. Half of them are reserved for the WAL's flushes.
    DISK_REQUESTS_PER_SECOND: u64 = ("disk_requests_per_second", "CHRONIK_DISK_REQUESTS_PER_SECOND", integer(50, i64::MAX, 3000), live);

    /// Age at which records are deleted, for topics without an override, in ms.
    LOG_RETENTION_MS: Option<u64> = ("log_retention_ms", "CHRONIK_LOG_RETENTION_MS", Values::RetentionLimit(7 * DAY_MS));

    /// Partition size above which the oldest records are deleted, for topics without an override, in bytes.
    LOG_RETENTION_BYTES: Option<u64> = ("log_retention_bytes", "CHRONIK_LOG_RETENTION_BYTES", Values::RetentionLimit(-1));

    /// How often a leader checks for records to delete, in ms.
    RETENTION_CHECK_INTERVAL: Duration = ("retention_check_interval_ms", "CHRONIK_RETENTION_CHECK_INTERVAL_MS", integer(100, DAY_MS, 300_000));

    /// Bytes per second that this node may send to replicas that are catching up; 0 for no limit.
    // Faster moves delay clients more: `bench/run --only moves` measures 16 and 100 MiB/s.
    REPLICA_MOVE_RATE: Option<u64> = ("replica_move_rate", "CHRONIK_REPLICA_MOVE_RATE", integer(0, i64::MAX, 16 << 20), live);

    /// How many partitions a rebalance or a node removal moves at a time. As many may move at a time to replace
    /// lost replicas, and as many again if writes wait for them.
    MAX_CONCURRENT_MOVES: usize = ("max_concurrent_moves", "CHRONIK_MAX_CONCURRENT_MOVES", integer(1, 1024, 64), live);

    /// Rebalance replicas and leaders after a node joins. With `auto_repair`, also correct an uneven placement
    /// whatever its cause.
    AUTO_REBALANCE: bool = ("auto_rebalance", "CHRONIK_AUTO_REBALANCE", Values::Boolean(true), live);

    /// Repair the cluster automatically; see self-repair.md. In a cluster that was created before version 2.4, the
    /// default is `false`.
    AUTO_REPAIR: bool = ("auto_repair", "CHRONIK_AUTO_REPAIR", Values::Boolean(true), live);

    /// How long a node must be missing before its replicas are rebuilt elsewhere, and back before it gets its
    /// share again, in ms.
    REPAIR_AFTER: Duration = ("repair_after_ms", "CHRONIK_REPAIR_AFTER_MS", integer(1000, 30 * DAY_MS, 900_000), live);

    /// How full a disk may be, in percent, before its node gives replicas away; 100 for never. No repair fills
    /// a disk beyond this.
    REPAIR_DISK_PERCENT: u64 = ("repair_disk_percent", "CHRONIK_REPAIR_DISK_PERCENT", integer(60, 100, 80), live);

    /// Return leadership to the preferred leader automatically.
    AUTO_LEADER_REBALANCE: bool = ("auto_leader_rebalance", "CHRONIK_AUTO_LEADER_REBALANCE", Values::Boolean(true), live);

    /// How long a preferred leader must be alive and in sync before it regains leadership, in ms.
    LEADER_REBALANCE_AFTER: Duration = ("leader_rebalance_after_ms", "CHRONIK_LEADER_REBALANCE_AFTER_MS", integer(0, DAY_MS, 30_000), live);

    /// How often leaders are balanced by load, a few at a time and only with `auto_leader_rebalance`, in ms; 0
    /// for never.
    LEADER_LOAD_CHECK_INTERVAL: Option<Duration> = ("leader_load_check_interval_ms", "CHRONIK_LEADER_LOAD_CHECK_INTERVAL_MS", integer(0, DAY_MS, 60_000), live);

    /// How long all nodes must run a newer version before the cluster raises its feature level, in ms. Until
    /// then a node can be downgraded. See upgrade.md.
    FEATURE_LEVEL_AFTER: Duration = ("feature_level_after_ms", "CHRONIK_FEATURE_LEVEL_AFTER_MS", integer(0, DAY_MS, 600_000));

    /// How often all replicas of a partition are read in full and compared, in ms; 0 for never.
    SCRUB_INTERVAL: Option<Duration> = ("scrub_interval_ms", "CHRONIK_SCRUB_INTERVAL_MS", integer(0, 366 * DAY_MS, 7 * DAY_MS), live);

    /// Bytes per second that a leader scrubs at most. The limit applies to the bytes that each replica
    /// reads from its disk, which are many more than those of unsorted small records.
    SCRUB_RATE: u64 = ("scrub_rate", "CHRONIK_SCRUB_RATE", integer(64 << 10, i64::MAX, 4 << 20), live);

    /// How long `chronikctl topic undelete` can restore a deleted topic, or the most recently deleted records
    /// of an existing topic, in ms; 0: deletion is immediate and permanent. They are purged earlier if a disk
    /// runs low.
    UNDELETE_WITHIN: Option<Duration> = ("undelete_within_ms", "CHRONIK_UNDELETE_WITHIN_MS", integer(0, 366 * DAY_MS, DAY_MS));

    /// The time within which the bytes of permanently deleted records leave this node's files, in ms; 0: only
    /// when that frees much space. Records that are kept for more than 70% of this time are copied once, unless
    /// they are sorted.
    ERASE_WITHIN: Option<Duration> = ("erase_within_ms", "CHRONIK_ERASE_WITHIN_MS", integer(0, 366 * DAY_MS, 12 * DAY_MS));
    /// Memory for the last minute's records of the partitions that this node leads, in bytes; at most an eighth
    /// of its memory is used. New consumers read older records from the disk.
    LEADER_CACHE_BYTES: u64 = ("leader_cache_bytes", "CHRONIK_LEADER_CACHE_BYTES", integer(0, i64::MAX, 256 << 20));
}
