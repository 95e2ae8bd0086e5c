//! What a replica needs from its node.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use chronik_wal::DiskSpaceLevel;
use openraft::Config;
use tokio::sync::Semaphore;

use super::group::Group;
use super::network::throttle::Throttle;
use super::sent_bytes::SentBytes;
use super::starts::Starts;
use super::steady::Notifications;
use crate::timing::Timing;
use crate::transport::Peers;
use crate::types::GroupId;

/// The owner of a node's replicas.
pub(crate) trait Node: Send + Sync {
    fn common(&self) -> &Common;
    /// Notes that the group is no longer quiesced.
    fn note_awake(&self, id: GroupId);
    /// Takes a group out of the running ones if it has ended by itself. It neither leads nor votes any more, and
    /// this node must no longer claim to lead it.
    fn take_out_if_ended(&self, group: &Group);
}

/// What a replica learns from the liveness driver, and reports to it.
pub(crate) trait Cluster: Send + Sync {
    /// Whether a partition's entries can get from one broker onto the disk of the other.
    fn can_replicate(&self, from: i32, to: i32) -> bool;
    /// Whether the group could continue with the broker as its leader.
    fn can_take_over(&self, group: &Group, broker: i32) -> bool;
    /// Whether this node and the broker hear each other.
    fn is_reachable(&self, broker: i32) -> bool;
    /// The recent time for a round trip to the broker and a flush. Zero while both are quick.
    fn latency(&self, broker: i32) -> Duration;
    /// The free space on the broker's disk.
    fn room(&self, broker: i32) -> DiskSpaceLevel;
    /// Whether the broker has a read replica of the group that is in sync.
    fn is_read_replica_in_sync(&self, group: GroupId, broker: i32) -> bool;
    /// Reports that this node was elected in the group.
    fn leads(&self, group: GroupId, term: u64);
    /// Reports that this node no longer leads the group.
    fn renounces(&self, group: GroupId, term: u64);
    /// Reports that the voters or read replicas of the group have changed.
    fn voters_changed(&self, group: GroupId);
}

/// How many quiesced groups may wait at a time for a heartbeat response from a returned node. Each may have
/// to wake.
const MAX_QUIESCED_HEARTBEATS: usize = 128;

/// What all replicas of a node share.
pub(crate) struct Common {
    pub(crate) peers: Peers,
    pub(crate) liveness: Arc<dyn Cluster>,
    pub(crate) timing: Timing,
    /// One permit per in-flight heartbeat of a quiesced group.
    pub(crate) heartbeats: Arc<Semaphore>,
    pub(crate) starts: Arc<Starts>,
    pub(crate) throttle: Arc<Throttle>,
    pub(crate) sent_bytes: Arc<SentBytes>,
    pub(crate) notifications: Arc<Notifications>,
    /// For a replica that does not lead.
    pub(super) following: Arc<Config>,
    /// For a replica that quiesced as the leader and resumes its term.
    pub(super) resuming: Arc<Config>,
}

impl Common {
    pub(crate) fn new(peers: Peers, liveness: Arc<dyn Cluster>, timing: Timing) -> io::Result<Self> {
        let following =
            timing.openraft_config().validate().map_err(|e| io::Error::other(format!("Raft timing: {e}")))?;
        let resuming = Arc::new(Config { enable_leader_restore: Some(true), ..following.clone() });
        let throttle = Arc::new(Throttle::new(timing.catch_up_rate));
        let heartbeats = Arc::new(Semaphore::new(MAX_QUIESCED_HEARTBEATS));
        let (notifications, following) = (Arc::default(), Arc::new(following));
        let starts = Arc::new(Starts::new(timing.heartbeat));
        Ok(Self {
            peers,
            liveness,
            timing,
            heartbeats,
            starts,
            throttle,
            sent_bytes: Arc::default(),
            notifications,
            following,
            resuming,
        })
    }
}
