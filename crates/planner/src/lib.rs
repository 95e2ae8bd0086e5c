//! Plans which replicas of which partitions move to which brokers.
//!
//! [`plan`] is a pure function from a [`View`] of the cluster and a [`Goal`] to a [`Plan`]: the new replica list of
//! each partition that moves, and a [`Blocker`] for each partition for which the goal cannot be reached now. It
//! carries nothing out, and reads neither a clock nor any other state of the broker. Every plan is made from scratch.
//! Once all moves of a plan are carried out, the same goal gives an empty plan. Equal views give equal plans,
//! whatever the order of their brokers and partitions.
//!
//! - [`destination`] is the rule by which every plan chooses the broker of a replica;
//! - `repair` replaces replicas that are lost ([`Goal::Repair`]) or on a broker that is being removed
//!   ([`Goal::RemoveNode`]);
//! - `factor`, `spread`, `bytes`, `leaders` and `load` are the steps of [`Goal::Rebalance`]; `load` alone is
//!   [`Goal::EvenLoad`], and `factor` alone [`Goal::ReplicationFactor`];
//! - [`relocation`] plans automatic repairs;
//! - `leader_racks` is [`Goal::LeaderRacks`], and also a step of a rebalance;
//! - [`metadata_voters`] chooses the voters of the metadata group, [`leadership_moves`] the leaderships that go back
//!   to preferred leaders.

mod bytes;
mod cluster;
pub mod destination;
mod factor;
mod leader_racks;
mod leaders;
mod leadership;
mod load;
pub mod relocation;
mod repair;
mod spread;
#[cfg(test)]
mod tests;
mod tolerance;
mod voters;

use std::fmt;

use cluster::Cluster;
use destination::Shortage;
pub use leadership::{Handover, Leadership, leadership_moves};
pub use load::{Led, led};
use spread::Spread;
pub use tolerance::Tolerance;
pub use voters::{MAX_METADATA_VOTERS, metadata_voters};

/// The cluster as the planner sees it.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct View {
    /// The registered brokers.
    pub brokers: Vec<Broker>,
    /// All partitions. Those that must not move are listed too: their replicas count when brokers are compared.
    pub partitions: Vec<Partition>,
}

/// A registered broker.
#[derive(Debug, Clone, PartialEq, Eq)]
#[allow(clippy::struct_excessive_bools, reason = "any of them can hold beside any other")]
pub struct Broker {
    /// The broker id.
    pub id: i32,
    /// The failure domain. All brokers without a rack count as one failure domain.
    pub rack: Option<String>,
    /// Whether the broker is believed to be up. A broker that is down gets no new replicas.
    pub alive: bool,
    /// Whether the broker is being removed. It then gets no new replicas, and is left out when load is spread.
    pub draining: bool,
    /// Whether leaderships are kept away from the broker. It then neither gains nor loses preferred leaderships.
    pub drained: bool,
    /// Whether the disk is low on space. The broker then gets no new replicas and sheds what it can.
    pub full: bool,
    /// The most bytes of replicas that a plan may leave on it; `None` if that is unknown.
    pub capacity: Option<u64>,
}

impl Broker {
    /// A broker that is up and can take any replica.
    pub fn new(id: i32, rack: Option<String>) -> Self {
        Self { id, rack, alive: true, draining: false, drained: false, full: false, capacity: None }
    }
}

/// A partition with its replicas.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Partition {
    /// The partition's Raft group, unique in the view.
    pub group: u64,
    /// The size of one replica in bytes.
    pub bytes: u64,
    /// The bytes per second that the leader receives and sends.
    pub load: u64,
    /// The replicas, the preferred leader first. While the partition is being moved, these are the replicas that it
    /// moves to.
    pub replicas: Vec<Replica>,
    /// The brokers in the racks of the partition's read replicas. They get its replicas only if no other broker can.
    pub avoided: Vec<i32>,
    /// The brokers in the racks that the topic prefers for its leaders, none of them avoided. Empty if it prefers none.
    pub leader_candidates: Vec<i32>,
    /// Whether the partition stays as it is and is only counted: it is being moved already, or the operator did not
    /// ask to rebalance it.
    pub fixed: bool,
    /// The replication factor that [`Goal::Rebalance`] and [`Goal::ReplicationFactor`] give the partition.
    /// `None` keeps the present one.
    pub wanted: Option<usize>,
    /// Whether the partition may end up with fewer replicas if too few brokers are left for all of them.
    pub allow_shrink: bool,
    /// Whether the partition lost a majority of its replicas and continues with those that are left.
    /// Replacing its replicas then requires neither a majority nor the original number of replicas.
    pub is_recovered: bool,
}

/// A replica of a partition.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Replica {
    /// The broker that holds the replica. If the broker is not registered, the replica counts as lost.
    pub broker: i32,
    /// Whether the data of the replica is gone, because the broker came back with another disk.
    pub lost: bool,
}

/// What a plan has to achieve.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Goal {
    /// Every lost replica is replaced.
    Repair,
    /// The broker holds no replicas. Lost replicas of the partitions that it held are replaced as well.
    RemoveNode(i32),
    /// Replicas, bytes, preferred leaders and the load that they lead are spread evenly over the brokers; every
    /// partition has the wanted replication factor, and its replicas are spread over the racks.
    Rebalance {
        /// Whether only the order of the replicas may change, so that nothing is copied.
        leaders_only: bool,
    },
    /// Every partition has the wanted replication factor. Nothing else moves.
    ReplicationFactor,
    /// The replicas on [`Partition::leader_candidates`] come first. Only the order of replicas changes.
    LeaderRacks,
    /// No broker leads much more load than the others. Only the order of replicas changes.
    EvenLoad {
        /// The most exchanges of preferred leaders that the plan may contain.
        exchanges: usize,
    },
}

/// The moves that reach a goal, and the partitions for which it cannot be reached.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Plan {
    /// The moves, in the order in which they should be started: each of them improves the cluster. Carry out all of
    /// them before you plan again, unless brokers or topics have changed: half-way through a rebalance of bytes or
    /// load, a new plan may undo what has been done.
    pub moves: Vec<Move>,
    /// The partitions for which the goal cannot be reached now, in ascending order of group.
    pub blockers: Vec<Blocker>,
}

/// New replicas for one partition.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Move {
    /// The partition's Raft group.
    pub group: u64,
    /// The brokers that hold the replicas now.
    pub from: Vec<i32>,
    /// The brokers that will hold the replicas, the preferred leader first.
    pub to: Vec<i32>,
    /// Brokers in both lists whose replica is lost and has to be copied again.
    pub renew: Vec<i32>,
    /// The bytes to copy, for all new replicas together.
    pub bytes: u64,
    /// The reason for the move; the first one if there are several.
    pub why: Why,
}

/// Why a partition moves.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Why {
    /// A replica is lost.
    Repair,
    /// A replica is on a broker that is being removed.
    Drain,
    /// Another replication factor is wanted.
    ReplicationFactor,
    /// The replicas can be spread more evenly over the racks.
    Racks,
    /// The topic prefers other racks for its leaders.
    LeaderRacks,
    /// Some brokers held more replicas than others.
    Replicas,
    /// Some brokers held more bytes than others.
    Bytes,
    /// An operator requested it.
    Requested,
    /// Some brokers were the preferred leaders of more partitions than others. Nothing is copied.
    Leaders,
    /// Some brokers were the preferred leaders of more load than others. Nothing is copied.
    Load,
}

/// A partition for which the goal cannot be reached now.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Blocker {
    /// The partition's Raft group.
    pub group: u64,
    /// What is in the way.
    pub reason: Reason,
}

/// What is in the way of a move.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Reason {
    /// No broker can take a replica: each one already holds one, is down or is being removed.
    NoBroker,
    /// The brokers that would keep the partition spread over the racks are down.
    RackDown,
    /// The replica fits on no suitable broker's disk.
    DiskSpace,
    /// Every replica has lost its data.
    AllLost,
    /// Raft commits a membership change by majority, and there would be no majority before or after the move.
    NoQuorum {
        /// The replicas that have their data and are on brokers that are up.
        sound: usize,
        /// All replicas; more than half of them are needed.
        of: usize,
    },
    /// Its replication factor cannot be changed while it has a lost replica.
    Unrepaired,
}

/// Plans how to reach `goal`. Never fails: what cannot be done is in [`Plan::blockers`].
pub fn plan(view: &View, goal: Goal) -> Plan {
    let leaving = if let Goal::RemoveNode(broker) = goal { Some(broker) } else { None };
    let mut cluster = Cluster::new(view, leaving);
    match goal {
        Goal::Repair => repair::repair(&mut cluster),
        Goal::RemoveNode(broker) => repair::remove_node(&mut cluster, broker),
        Goal::Rebalance { leaders_only: true } => spread_leaders(&mut cluster),
        Goal::Rebalance { leaders_only: false } => rebalance(&mut cluster),
        Goal::ReplicationFactor => factor::reach_wanted(&mut cluster),
        Goal::LeaderRacks => leader_racks::order(&mut cluster),
        Goal::EvenLoad { exchanges } => load::even_out(&mut cluster, exchanges),
    }
    cluster.into_plan()
}

/// Repeats the steps until none of them changes anything: each step keeps what the earlier ones have reached, but may
/// open new possibilities for them. The loop ends, because every change makes the use of racks more even, or keeps it
/// and evens out the replica counts, or keeps both and evens out the bytes.
fn rebalance(cluster: &mut Cluster) {
    factor::reach_wanted(cluster);
    let mut spread = Spread::new(cluster);
    while spread.racks() | spread.replicas() | bytes::even_out(&mut spread) {}
    spread_leaders(cluster);
}

/// Evens out the number of preferred leaders per broker, then the load that they lead, within the racks that the
/// topics prefer. The last step keeps the numbers as even as they are.
fn spread_leaders(cluster: &mut Cluster) {
    leader_racks::order(cluster);
    leaders::spread(cluster);
    load::even_out(cluster, usize::MAX);
}

impl Plan {
    /// Returns the bytes that all moves together copy.
    pub fn bytes(&self) -> u64 {
        self.moves.iter().fold(0, |sum, m| sum.saturating_add(m.bytes))
    }
}

impl fmt::Display for Why {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Repair => "replaces a lost replica",
            Self::Drain => "its broker is being removed",
            Self::ReplicationFactor => "changes the replication factor",
            Self::Racks => "spreads the replicas over more racks",
            Self::LeaderRacks => "its topic prefers other racks for its leaders",
            Self::Replicas => "balances the number of replicas per broker",
            Self::Bytes => "balances the bytes per broker",
            Self::Requested => "requested by an operator",
            Self::Leaders => "balances the preferred leaders per broker",
            Self::Load => "balances the leader load per broker",
        })
    }
}

impl From<Shortage> for Reason {
    fn from(shortage: Shortage) -> Self {
        match shortage {
            Shortage::Brokers => Self::NoBroker,
            Shortage::Racks => Self::RackDown,
            Shortage::DiskSpace => Self::DiskSpace,
        }
    }
}

impl fmt::Display for Reason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NoBroker => f.write_str("no eligible node for the replica"),
            Self::RackDown => f.write_str(
                "the nodes that would keep it spread over the racks are down; start them, or cancel and remove them",
            ),
            Self::DiskSpace => {
                f.write_str("no eligible node has enough disk space for the replica; add a node, or free space")
            }
            Self::AllLost => f.write_str("all replicas are lost"),
            Self::NoQuorum { sound, of } => {
                write!(f, "no quorum: {sound} of {of} replicas are up and have their data")
            }
            Self::Unrepaired => f.write_str("a lost replica has to be replaced first"),
        }
    }
}
