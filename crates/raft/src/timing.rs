//! Raft's timeouts and rates on a node, and the openraft configuration that follows from them.

use std::time::Duration;

use openraft::{Config, SnapshotPolicy};

/// Raft's timeouts and rates on this node.
#[derive(Debug, Clone, Copy)]
pub struct Timing {
    /// The interval at which nodes send their gossip to each other.
    pub heartbeat: Duration,
    /// The election timeout: a peer that has been silent for this long counts as dead.
    pub election: Duration,
    /// How long a group that has received records may be idle before it quiesces.
    pub sleep_after: Duration,
    /// A follower that has not caught up with the leader's log for this long leaves the ISR (`replica.lag.time.max.ms`).
    pub replica_lag_max: Duration,
    /// Bytes per second that this node sends to learners that catch up; 0 means no limit.
    pub catch_up_rate: u64,
}

/// The length of a leader's lease in openraft, in election timeouts. A leader whose lease has expired must
/// hear from a quorum before it can propose, which costs another round trip. A lease of several timeouts
/// spares this round trip to partitions that are written to every second or two. The lease does not delay a
/// failover: when a majority of the voters no longer hears the leader, a candidate takes over without waiting
/// for the lease to expire.
const LEASE: u64 = 4;

/// How many flushes and round trips an election takes: the candidate and a voter each wake and store a vote, and the
/// winner stores its result. A flush may first wait for the previous one.
pub(crate) const LATENCIES_PER_ELECTION: u32 = 6;

impl Timing {
    /// How long a disk, a stream or a group may complete nothing before that counts as a fault. Healthy disks pause
    /// too, so a short election timeout does not shorten it.
    pub fn progress_timeout(self) -> Duration {
        (self.election * 4).max(Duration::from_secs(2))
    }

    /// How long a node whose WAL volume has failed keeps running, so that its gossip reports the fault.
    pub fn fault_report_delay(self) -> Duration {
        self.heartbeat * 3
    }

    /// Returns openraft's configuration. openraft's own clock is switched off: the liveness driver starts the elections
    /// and sends the heartbeats.
    pub(super) fn openraft_config(self) -> Config {
        let election = self.election.as_millis() as u64;
        Config {
            cluster_name: "chronik".into(),
            election_timeout_min: election,
            // This only sets the length of the lease.
            election_timeout_max: election * LEASE,
            heartbeat_interval: election.saturating_sub(1).max(1),
            enable_tick: false,
            // The log reader limits the size of messages. A probe may span the whole log (`placeholders`).
            max_payload_entries: 1 << 40,
            snapshot_policy: SnapshotPolicy::Never,
            max_in_snapshot_log_to_keep: u64::MAX,
            enable_pre_vote: Some(true),
            allow_log_reversion: Some(false),
            enable_leader_restore: Some(false),
            backoff: "20ms 50ms ...500ms".into(),
            // Statistics that are not compiled in.
            log_stage_capacity: Some(1),
            ..Config::default()
        }
    }
}
