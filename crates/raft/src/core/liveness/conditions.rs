//! The condition of each reachable node, and the rule for progress: a node gives up a group in which it cannot
//! commit, if the other voters can commit without it.
//!
//! The other voters must be a majority on their own, because the old leader may have the longest log, and then votes
//! for none of them. A fault that all nodes share, such as overload, therefore changes no leader.
//!
//! Must never: do I/O or read a clock, or count on a node that has not reported its condition.

use std::collections::BTreeMap;
use std::time::Duration;

use chronik_wal::{VolumeHealth, WalFault};

use crate::wire::Performance;

/// A stalled disk is a fault of its own node if other nodes wait less than one part in this many for theirs.
const STALL_FACTOR: u32 = 3;

/// A fault of a node that is alive.
#[derive(Debug, Clone, Copy, PartialEq, Eq, strum::Display)]
pub enum Impairment {
    /// A flush has taken longer than the progress timeout, and no quicker one has followed.
    #[strum(to_string = "the disk is stalled")]
    DiskStalled,
    /// All recent flushes took many times as long as those of the other nodes.
    #[strum(to_string = "the disk is much slower than those of the other nodes")]
    DiskSlow,
    /// A thread that serves clients or groups runs no tasks.
    #[strum(to_string = "a thread is blocked")]
    ThreadBlocked,
    /// The segment volume cannot be read. The node still stores new entries.
    #[strum(to_string = "the segment volume cannot be read")]
    SegmentsUnreadable,
}

impl Impairment {
    /// Whether the node cannot store entries at all.
    pub fn is_stall(self) -> bool {
        matches!(self, Self::DiskStalled | Self::ThreadBlocked)
    }
}

/// What a node has measured of its own disk, threads and streams.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Condition {
    /// Its fault, if it has one.
    pub impairment: Option<Impairment>,
    /// The longest time for which the WAL had requests and completed no flush, within the progress timeout.
    pub flush_wait: Duration,
    /// The median latency of recent flushes.
    pub flush_latency: Duration,
    /// Whether the other nodes should probe their disks, for comparison.
    pub suspects_disk: bool,
    /// Whether its threads or its disk were late within the progress timeout.
    pub is_busy: bool,
    /// Whether it has lately given up a group that stopped committing for no known cause.
    pub has_stuck_groups: bool,
    /// The reachable peers that do not respond on the bulk stream from this node.
    pub bulk_cuts: Vec<i32>,
    /// The same, including those whose response is merely late so far.
    pub bulk_suspects: Vec<i32>,
    /// The peers that are running, but with which this node exchanges no gossip.
    pub control_cuts: Vec<i32>,
    /// What a higher layer reports about the node as a leader.
    pub performance: Performance,
    /// The volume of its segments, if they have their own.
    pub segment_volume: Option<VolumeHealth>,
    /// The fault because of which it is about to exit.
    pub wal_fault: Option<WalFault>,
}

impl Condition {
    /// Adds the segment volume, whose fault outranks a slow disk.
    pub(crate) fn with_segment_volume(mut self, volume: Option<VolumeHealth>) -> Self {
        self.segment_volume = volume;
        if !self.segments().state.is_readable() && !self.is_stalled() {
            self.impairment = Some(Impairment::SegmentsUnreadable);
        }
        self
    }

    /// The health of the segment volume; without a fault if the node has none.
    pub fn segments(&self) -> VolumeHealth {
        self.segment_volume.unwrap_or_default()
    }

    /// Whether the node cannot store entries at all.
    pub fn is_stalled(&self) -> bool {
        self.impairment.is_some_and(Impairment::is_stall)
    }

    /// Whether its disk is so slow that clients would notice the flushes of a leadership transfer.
    fn is_too_slow_to_lead(&self) -> bool {
        self.impairment == Some(Impairment::DiskSlow) && self.is_busy
    }

    /// Whether the node is stalled, or so slow that no client should wait for it.
    pub fn is_unresponsive(&self) -> bool {
        self.is_stalled() || self.is_too_slow_to_lead()
    }

    /// Whether the node is stalled, or cannot send entries to a reachable peer.
    pub fn obstructs_replication(&self) -> bool {
        self.is_stalled() || !self.bulk_cuts.is_empty()
    }
}

/// A node as its last gossip describes it.
#[derive(Debug, Clone, Default)]
pub(crate) struct NodeState {
    pub(crate) condition: Condition,
    /// The peers that it reaches.
    pub(crate) hears: Vec<i32>,
    pub(crate) has_disk_space: bool,
}

/// The brokers that vote in a group.
#[derive(Debug, Clone)]
pub(crate) struct Quorum {
    /// One set, or two during a joint change.
    pub(crate) voter_sets: Vec<Vec<i32>>,
    /// Whether the group's entries take the bulk streams. Those of the metadata do not.
    pub(crate) uses_bulk: bool,
}

impl Quorum {
    fn is_met(&self, counts: impl Fn(i32) -> bool) -> bool {
        self.voter_sets.iter().all(|set| 2 * set.iter().filter(|voter| counts(**voter)).count() > set.len())
    }
}

/// This node and the reachable peers that report their condition.
#[derive(Debug, Default)]
pub(crate) struct Conditions(pub(crate) BTreeMap<i32, NodeState>);

impl Conditions {
    pub(crate) fn of(&self, node: i32) -> Option<&Condition> {
        self.0.get(&node).map(|state| &state.condition)
    }

    /// Whether any node is stalled or too slow to lead, or any bulk stream cut.
    pub(crate) fn has_faults(&self) -> bool {
        self.0
            .values()
            .any(|node| node.condition.obstructs_replication() || node.condition.is_too_slow_to_lead())
    }

    /// Whether the same nodes are impaired in both, and the same bulk streams cut.
    pub(crate) fn has_same_faults(&self, other: &Self) -> bool {
        self.faults().eq(other.faults())
    }

    fn faults(&self) -> impl Iterator<Item = (i32, Option<Impairment>, &[i32])> {
        let all = self.0.iter().map(|(id, n)| (*id, n.condition.impairment, &*n.condition.bulk_cuts));
        all.filter(|(_, impairment, cuts)| impairment.is_some() || !cuts.is_empty())
    }

    fn is_cut(&self, from: i32, to: i32) -> bool {
        self.of(from).is_some_and(|condition| condition.bulk_cuts.contains(&to))
    }

    /// Whether entries from one node are known not to get onto the disk of the other.
    pub(crate) fn is_obstructed(&self, from: i32, to: i32, uses_bulk: bool) -> bool {
        self.of(to).is_some_and(Condition::is_stalled) || (uses_bulk && self.is_cut(from, to))
    }

    fn replicates(&self, from: i32, to: i32, quorum: &Quorum) -> bool {
        let is_heard = from == to || self.0.get(&from).is_some_and(|node| node.hears.contains(&to));
        is_heard && !self.is_obstructed(from, to, quorum.uses_bulk)
    }

    /// Whether the node works at a usable speed, and replicates to a majority.
    pub(crate) fn can_commit(&self, node: i32, quorum: &Quorum) -> bool {
        !self.of(node).is_some_and(Condition::is_unresponsive)
            && quorum.is_met(|voter| self.replicates(node, voter, quorum))
    }

    /// Whether the node must not lead the group: it cannot commit, and the others can.
    pub(crate) fn must_yield(&self, node: i32, quorum: &Quorum) -> bool {
        self.0.contains_key(&node) && !self.can_commit(node, quorum) && self.has_successor(node, quorum)
    }

    /// Whether another voter can commit without the node.
    pub(crate) fn has_successor(&self, node: i32, quorum: &Quorum) -> bool {
        let stall = self
            .of(node)
            .filter(|own| own.impairment == Some(Impairment::DiskStalled) || own.is_too_slow_to_lead());
        let works = |voter: i32| {
            self.0.get(&voter).filter(|_| voter != node).is_some_and(|other| {
                (other.has_disk_space || !quorum.uses_bulk)
                    && !other.condition.is_stalled()
                    && stall.is_none_or(|own| other.condition.flush_wait * STALL_FACTOR < own.flush_wait)
            })
        };
        // Nodes notice a cut that they share at slightly different times.
        let is_suspect = |from, to| {
            quorum.uses_bulk && self.of(from).is_some_and(|other| other.bulk_suspects.contains(&to))
        };
        let mut candidates = quorum
            .voter_sets
            .iter()
            .flatten()
            .filter(|voter| works(**voter) && self.can_commit(**voter, quorum));
        candidates.any(|leader| {
            quorum.is_met(|v| works(v) && self.replicates(*leader, v, quorum) && !is_suspect(*leader, v))
        })
    }

    /// Whether the node should be given leaderships: it is not impaired, and it is connected.
    pub(crate) fn is_fit(&self, node: i32) -> bool {
        self.is_connected(node) && self.of(node).is_none_or(|own| own.impairment.is_none())
    }

    /// Whether most of the node's bulk streams work in each direction.
    pub(crate) fn is_connected(&self, node: i32) -> bool {
        let are_most = |cuts: usize| cuts >= 2 && 2 * cuts >= self.0.len();
        let inbound = self.0.keys().filter(|from| self.is_cut(**from, node)).count();
        !are_most(inbound) && self.of(node).is_none_or(|own| !are_most(own.bulk_cuts.len()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn cluster() -> Conditions {
        let node = |id| {
            let hears = (1..=3).filter(|peer| *peer != id).collect();
            (id, NodeState { hears, has_disk_space: true, ..NodeState::default() })
        };
        Conditions((1..=3).map(node).collect())
    }

    impl Conditions {
        fn with(mut self, node: i32, change: impl FnOnce(&mut NodeState)) -> Self {
            change(self.0.get_mut(&node).unwrap());
            self
        }

        fn waiting(self, node: i32, millis: u64) -> Self {
            self.with(node, |state| {
                state.condition.flush_wait = Duration::from_millis(millis);
                state.condition.impairment = (millis >= 2000).then_some(Impairment::DiskStalled);
            })
        }

        fn cut(self, from: i32, to: &[i32]) -> Self {
            self.with(from, |state| state.condition.bulk_cuts = to.to_vec())
        }

        fn yielding(&self, voter_sets: &[&[i32]], uses_bulk: bool) -> Vec<i32> {
            let quorum =
                Quorum { voter_sets: voter_sets.iter().map(|set| set.to_vec()).collect(), uses_bulk };
            (1..=3).filter(|node| self.must_yield(*node, &quorum)).collect()
        }
    }

    const ALL: &[&[i32]] = &[&[1, 2, 3]];
    const NONE: [i32; 0] = [];

    #[test]
    fn a_stalled_node_yields_only_to_nodes_whose_disks_are_much_quicker() {
        assert_eq!(cluster().yielding(ALL, true), NONE);
        assert_eq!(cluster().waiting(1, 2000).yielding(ALL, true), [1]);
        assert_eq!(cluster().waiting(1, 2000).yielding(ALL, false), [1]);
        assert_eq!(cluster().waiting(1, 2000).waiting(2, 1400).yielding(ALL, true), NONE);
        assert_eq!(cluster().waiting(1, 5000).waiting(2, 1400).yielding(ALL, true), [1]);
        assert_eq!(cluster().waiting(1, 60_000).waiting(2, 2000).yielding(ALL, true), NONE);
    }

    #[test]
    fn a_slow_node_yields_only_if_a_transfer_would_take_long() {
        let slow = |is_busy| {
            cluster().waiting(1, 300).with(1, |node| {
                (node.condition.impairment, node.condition.is_busy) = (Some(Impairment::DiskSlow), is_busy);
            })
        };
        assert_eq!(slow(false).yielding(ALL, true), NONE);
        assert_eq!(slow(true).yielding(ALL, true), [1]);
    }

    #[test]
    fn a_node_yields_when_its_bulk_streams_reach_no_majority() {
        assert_eq!(cluster().cut(1, &[2]).yielding(ALL, true), NONE);
        assert_eq!(cluster().cut(1, &[2, 3]).yielding(ALL, true), [1]);
        assert_eq!(cluster().cut(1, &[2, 3]).cut(2, &[1]).cut(3, &[1]).yielding(ALL, true), [1]);
        assert_eq!(cluster().cut(1, &[2]).with(1, |n| n.hears = vec![2]).yielding(ALL, true), [1]);
        assert_eq!(cluster().cut(1, &[2, 3]).yielding(ALL, false), NONE);
    }

    #[test]
    fn the_first_node_to_notice_a_cut_of_all_bulk_streams_does_not_yield() {
        let suspects = |peer| move |node: &mut NodeState| node.condition.bulk_suspects = vec![1, peer];
        let all_cut = cluster().cut(1, &[2, 3]).with(2, suspects(3)).with(3, suspects(2));
        assert_eq!(all_cut.yielding(ALL, true), NONE);
    }

    #[test]
    fn a_node_keeps_a_group_that_the_others_cannot_continue() {
        let stalled = || cluster().waiting(1, 2000);
        assert_eq!(stalled().yielding(&[&[1, 2]], true), NONE);
        assert_eq!(stalled().yielding(&[&[1, 2], &[1, 2, 3]], true), NONE);
        assert_eq!(stalled().cut(2, &[3]).cut(3, &[2]).yielding(ALL, true), NONE);
        assert_eq!(stalled().with(2, |n| n.has_disk_space = false).yielding(ALL, true), NONE);
        let mut without_report = stalled();
        without_report.0.remove(&3);
        assert_eq!(without_report.yielding(ALL, true), NONE);
    }

    #[test]
    fn a_cut_port_makes_only_its_own_node_unfit() {
        let unfit = |all: Conditions| (1..=3).filter(|node| !all.is_fit(*node)).collect::<Vec<_>>();
        assert_eq!(unfit(cluster().cut(1, &[2]).cut(2, &[1])), NONE);
        assert_eq!(unfit(cluster().cut(1, &[2, 3])), [1]);
        assert_eq!(unfit(cluster().cut(2, &[1]).cut(3, &[1])), [1]);
    }
}
