//! Maintenance: a node's background work. It deletes old records, moves replicas, balances leadership,
//! finishes upgrades, scrubs replicas and retains deleted topics for a while.
//!
//! The keys may be set at the top of the file or in `[cluster]`, but not in both, and have environment
//! variables.

use std::time::Duration;

use super::declaration::{Declaration, DeclaredValues, Values};

const DAY_MS: i64 = 24 * 60 * 60 * 1000;

/// The settings of a node's background maintenance.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Upkeep {
    /// The age, in milliseconds, at which records are deleted in topics without an override; `None`: never.
    pub log_retention_ms: Option<u64>,
    /// The size, in bytes, beyond which a partition's oldest records are deleted in topics without an
    /// override; `None`: no limit.
    pub log_retention_bytes: Option<u64>,
    /// How often a leader looks for records to delete.
    pub retention_check_interval: Duration,
    /// How many bytes a second this node may send to replicas that are catching up; `None`: no limit.
    pub replica_move_rate: Option<u64>,
    /// Whether replicas and leaders are spread again after a node has joined.
    pub auto_rebalance: bool,
    /// Whether a preferred leader gets its partitions back after it was away.
    pub auto_leader_rebalance: bool,
    /// How long a preferred leader must have been alive and in sync before it gets them back.
    pub leader_rebalance_after: Duration,
    /// How often leaders are spread by load; `None`: only a rebalance does that.
    pub leader_load_check_interval: Option<Duration>,
    /// How long all nodes must have known a newer feature level before the cluster goes up to it.
    pub feature_level_after: Duration,
    /// How often the replicas of a partition are read through and compared; `None`: never.
    pub scrub_interval: Option<Duration>,
    /// How long a deleted topic can be restored; `None`: it is permanently deleted at once.
    pub undelete_within: Option<Duration>,
}

pub(super) const SETTINGS: &[Declaration<Upkeep>] = &[
    Declaration {
        name: "log_retention_ms",
        variable: "CHRONIK_LOG_RETENTION_MS",
        values: Values::RetentionLimit,
        default: 7 * DAY_MS,
        set: |config, value| config.log_retention_ms = u64::try_from(value).ok(),
        get: |config| config.log_retention_ms.map_or(-1, u64::cast_signed),
        description: "Age at which records are deleted, for topics without an override, in ms.",
    },
    Declaration {
        name: "log_retention_bytes",
        variable: "CHRONIK_LOG_RETENTION_BYTES",
        values: Values::RetentionLimit,
        default: -1,
        set: |config, value| config.log_retention_bytes = u64::try_from(value).ok(),
        get: |config| config.log_retention_bytes.map_or(-1, u64::cast_signed),
        description: "Partition size above which the oldest records are deleted, for topics without an \
                      override, in bytes.",
    },
    Declaration {
        name: "retention_check_interval_ms",
        variable: "CHRONIK_RETENTION_CHECK_INTERVAL_MS",
        values: Values::Integer(100, DAY_MS),
        default: 300_000,
        set: |config, value| config.retention_check_interval = duration(value),
        get: |config| millis(config.retention_check_interval),
        description: "How often a leader checks for records to delete, in ms.",
    },
    Declaration {
        name: "replica_move_rate",
        variable: "CHRONIK_REPLICA_MOVE_RATE",
        values: Values::Integer(0, i64::MAX),
        // Faster moves delay clients more: `bench/run --only moves` measures 16 and 100 MiB/s.
        default: 16 << 20,
        set: |config, value| config.replica_move_rate = (value > 0).then(|| value.unsigned_abs()),
        get: |config| config.replica_move_rate.map_or(0, u64::cast_signed),
        description: "Bytes per second that this node may send to replicas that are catching up; 0 for no \
                      limit.",
    },
    Declaration {
        name: "auto_rebalance",
        variable: "CHRONIK_AUTO_REBALANCE",
        values: Values::Boolean,
        default: 1,
        set: |config, value| config.auto_rebalance = value != 0,
        get: |config| config.auto_rebalance.into(),
        description: "Rebalance replicas and leaders after a node joins.",
    },
    Declaration {
        name: "auto_leader_rebalance",
        variable: "CHRONIK_AUTO_LEADER_REBALANCE",
        values: Values::Boolean,
        default: 1,
        set: |config, value| config.auto_leader_rebalance = value != 0,
        get: |config| config.auto_leader_rebalance.into(),
        description: "Return leadership to the preferred leader automatically.",
    },
    Declaration {
        name: "leader_rebalance_after_ms",
        variable: "CHRONIK_LEADER_REBALANCE_AFTER_MS",
        values: Values::Integer(0, DAY_MS),
        default: 30_000,
        set: |config, value| config.leader_rebalance_after = duration(value),
        get: |config| millis(config.leader_rebalance_after),
        description: "How long a preferred leader must be alive and in sync before it regains leadership, \
                      in ms.",
    },
    Declaration {
        name: "leader_load_check_interval_ms",
        variable: "CHRONIK_LEADER_LOAD_CHECK_INTERVAL_MS",
        values: Values::Integer(0, DAY_MS),
        default: 60_000,
        set: |config, value| config.leader_load_check_interval = (value > 0).then(|| duration(value)),
        get: |config| config.leader_load_check_interval.map_or(0, millis),
        description: "How often leaders are balanced by load, a few at a time and only with \
                      `auto_leader_rebalance`, in ms; 0 for never.",
    },
    Declaration {
        name: "feature_level_after_ms",
        variable: "CHRONIK_FEATURE_LEVEL_AFTER_MS",
        values: Values::Integer(0, DAY_MS),
        default: 600_000,
        set: |config, value| config.feature_level_after = duration(value),
        get: |config| millis(config.feature_level_after),
        description: "How long all nodes must run a newer version before the cluster raises its feature \
                      level, in ms. Until then a node can be downgraded. See day-2.md.",
    },
    Declaration {
        name: "scrub_interval_ms",
        variable: "CHRONIK_SCRUB_INTERVAL_MS",
        values: Values::Integer(0, 366 * DAY_MS),
        default: 7 * DAY_MS,
        set: |config, value| config.scrub_interval = (value > 0).then(|| duration(value)),
        get: |config| config.scrub_interval.map_or(0, millis),
        description: "How often all replicas of a partition are read in full and compared, in ms; 0 for \
                      never. A leader scrubs at most 4 MiB/s.",
    },
    Declaration {
        name: "undelete_within_ms",
        variable: "CHRONIK_UNDELETE_WITHIN_MS",
        values: Values::Integer(0, 366 * DAY_MS),
        default: DAY_MS,
        set: |config, value| config.undelete_within = (value > 0).then(|| duration(value)),
        get: |config| config.undelete_within.map_or(0, millis),
        description: "How long `chronikctl topic undelete` can restore a deleted topic, or the most \
                      recently deleted records of an existing topic, in ms; 0: deletion is immediate and \
                      permanent. They are purged earlier if a disk runs low.",
    },
];

pub(super) fn resolve(values: &DeclaredValues) -> Upkeep {
    let unset = Upkeep {
        log_retention_ms: None,
        log_retention_bytes: None,
        retention_check_interval: Duration::ZERO,
        replica_move_rate: None,
        auto_rebalance: false,
        auto_leader_rebalance: false,
        leader_rebalance_after: Duration::ZERO,
        leader_load_check_interval: None,
        feature_level_after: Duration::ZERO,
        scrub_interval: None,
        undelete_within: None,
    };
    values.apply(SETTINGS, unset)
}

fn duration(ms: i64) -> Duration {
    Duration::from_millis(ms.unsigned_abs())
}

fn millis(duration: Duration) -> i64 {
    duration.as_millis().try_into().unwrap_or(i64::MAX)
}
