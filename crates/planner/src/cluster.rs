//! The cluster while a plan is being made: what each broker carries, and where the replicas of each partition are so
//! far.
//!
//! Brokers are [`Node`]s, addressed by their position in ascending order of id. All changes go through
//! [`Cluster::place`], which keeps the sums of each node up to date. Other modules decide which changes to make.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use super::destination::{Destination, RackCost, Shortage, choose};
use super::{Blocker, Broker, Move, Partition, Plan, Reason, View, Why};

/// A broker of the view, or one that is not registered although partitions have replicas on it.
#[allow(clippy::struct_excessive_bools, reason = "any of them can hold beside any other")]
pub(super) struct Node {
    pub id: i32,
    /// The number of the broker's failure domain.
    pub rack: usize,
    pub alive: bool,
    /// Whether the broker is registered and not being removed. If such a broker is down, it is expected back.
    pub staying: bool,
    /// Whether leaderships are kept away from the broker.
    pub drained: bool,
    /// Whether the disk is low on space.
    pub full: bool,
    /// The most bytes that it may hold.
    capacity: u128,
    /// The number of replicas that the broker holds.
    pub replicas: u64,
    /// The bytes of these replicas.
    pub bytes: u128,
    /// The number of partitions of which the broker is the preferred leader.
    pub leaders: u64,
    /// The load of these partitions, in bytes per second.
    pub led: u128,
}

impl Node {
    /// Whether replicas are spread over this broker: it is up and not being removed.
    pub fn open(&self) -> bool {
        self.alive && self.staying
    }

    /// Whether preferred leaderships are spread over this broker.
    pub fn may_lead(&self) -> bool {
        self.may_get_replicas() && !self.drained
    }

    /// Whether the broker may get new replicas.
    pub fn may_get_replicas(&self) -> bool {
        self.open() && !self.full
    }

    /// Returns a key that orders nodes by their replicas, then by their bytes.
    pub fn load(&self) -> (u64, u128, i32) {
        (self.replicas, self.bytes, self.id)
    }
}

/// A partition, and where the plan has placed its replicas so far.
pub(super) struct Placed<'a> {
    pub given: &'a Partition,
    /// The nodes of the replicas, the preferred leader first.
    pub replicas: Vec<usize>,
    /// The nodes whose given replica is lost.
    pub lost: Vec<usize>,
    /// The number of the first change to this partition, and the reason for it.
    changed: Option<(usize, Why)>,
}

/// The brokers and partitions, with the changes that have been planned so far.
pub(super) struct Cluster<'a> {
    pub nodes: Vec<Node>,
    /// In ascending order of group.
    pub partitions: Vec<Placed<'a>>,
    /// The number of changes so far.
    changes: usize,
    blockers: Vec<Blocker>,
}

impl<'a> Cluster<'a> {
    /// Returns the cluster as the view describes it, with `leaving` treated as being removed already.
    pub fn new(view: &'a View, leaving: Option<i32>) -> Self {
        let brokers: BTreeMap<i32, &Broker> = view.brokers.iter().map(|b| (b.id, b)).collect();
        let mut racks: Vec<_> = brokers.values().map(|b| b.rack.as_deref()).collect();
        racks.sort_unstable();
        racks.dedup();
        let mut ids: Vec<i32> = brokers.keys().copied().collect();
        ids.extend(
            view.partitions
                .iter()
                .flat_map(|p| &p.replicas)
                .map(|r| r.broker)
                .filter(|id| !brokers.contains_key(id)),
        );
        ids.sort_unstable();
        ids.dedup();

        let node = |&id: &i32| {
            let broker = brokers.get(&id);
            Node {
                id,
                rack: broker.map_or(racks.len(), |b| racks.partition_point(|r| *r < b.rack.as_deref())),
                alive: broker.is_some_and(|b| b.alive),
                staying: broker.is_some_and(|b| !b.draining) && leaving != Some(id),
                drained: broker.is_some_and(|b| b.drained),
                full: broker.is_some_and(|b| b.full),
                capacity: broker.and_then(|b| b.capacity).map_or(u128::MAX, u128::from),
                replicas: 0,
                bytes: 0,
                leaders: 0,
                led: 0,
            }
        };
        let place = |given: &'a Partition| {
            let lost = |r: &&super::Replica| r.lost || !brokers.contains_key(&r.broker);
            let index = |r: &super::Replica| ids.partition_point(|id| *id < r.broker);
            Placed {
                given,
                replicas: distinct(given.replicas.iter().map(index)),
                lost: distinct(given.replicas.iter().filter(lost).map(index)),
                changed: None,
            }
        };
        let mut cluster = Self {
            nodes: ids.iter().map(node).collect(),
            partitions: view.partitions.iter().map(place).collect(),
            changes: 0,
            blockers: Vec::new(),
        };
        cluster.partitions.sort_by_key(|p| p.given.group);
        for p in 0..cluster.partitions.len() {
            cluster.book(p);
        }
        cluster
    }

    /// Replaces the replica list of a partition, and updates what the brokers carry.
    pub fn place(&mut self, p: usize, replicas: Vec<usize>, why: Why) {
        self.unbook(p);
        self.partitions[p].replicas = replicas;
        self.partitions[p].changed.get_or_insert((self.changes, why));
        self.changes += 1;
        self.book(p);
    }

    /// Makes one of a partition's replicas its preferred leader, unless it is that already.
    pub fn prefer(&mut self, p: usize, leader: usize, why: Why) {
        let mut replicas = self.partitions[p].replicas.clone();
        if let Some(position @ 1..) = replicas.iter().position(|n| *n == leader) {
            replicas.swap(0, position);
            self.place(p, replicas, why);
        }
    }

    /// Records that the goal cannot be reached for a partition.
    pub fn block(&mut self, p: usize, reason: Reason) {
        self.blockers.push(Blocker { group: self.partitions[p].given.group, reason });
    }

    /// Checks that Raft can change the members of the partition's group: a majority of the replicas is up and has its
    /// data.
    pub fn check_quorum(&self, p: usize) -> Result<(), Reason> {
        let Placed { replicas, lost, .. } = &self.partitions[p];
        let sound = replicas.iter().filter(|r| self.nodes[**r].alive && !lost.contains(r)).count();
        if lost.len() == replicas.len() {
            Err(Reason::AllLost)
        } else if sound * 2 <= replicas.len() {
            Err(Reason::NoQuorum { sound, of: replicas.len() })
        } else {
            Ok(())
        }
    }

    /// Whether a rebalance may move the partition without changing its number of replicas: the partition is not
    /// fixed, has lost no replica, and has a majority.
    pub fn is_settled(&self, p: usize) -> bool {
        let Placed { given, lost, .. } = &self.partitions[p];
        !given.fixed && lost.is_empty() && self.check_quorum(p).is_ok()
    }

    /// The cost of the rack of `node` beside the other `replicas`.
    pub fn rack_cost(&self, p: usize, replicas: &[usize], node: usize) -> RackCost {
        let Node { id, rack, .. } = self.nodes[node];
        RackCost {
            is_avoided: self.partitions[p].given.avoided.contains(&id),
            voters: replicas.iter().filter(|r| **r != node && self.nodes[**r].rack == rack).count(),
        }
    }

    /// Whether one more replica of the partition fits on the node's disk.
    pub fn has_space(&self, p: usize, node: usize) -> bool {
        let Node { full, bytes, capacity, .. } = self.nodes[node];
        !full && bytes + u128::from(self.partitions[p].given.bytes) <= capacity
    }

    /// Whether `node` is in a rack that the partition prefers for its leader.
    pub fn is_leader_candidate(&self, p: usize, node: usize) -> bool {
        self.partitions[p].given.leader_candidates.contains(&self.nodes[node].id)
    }

    /// Whether `node` is in such a rack, and no other of `replicas` is.
    pub fn is_only_leader_candidate(&self, p: usize, replicas: &[usize], node: usize) -> bool {
        self.is_leader_candidate(p, node)
            && replicas.iter().all(|n| *n == node || !self.is_leader_candidate(p, *n))
    }

    /// Whether the partition's preferred racks allow its replica on `node` to become the preferred leader.
    pub fn accepts_leader(&self, p: usize, node: usize) -> bool {
        self.is_leader_candidate(p, node)
            || !self.partitions[p].replicas.iter().any(|n| self.is_leader_candidate(p, *n))
    }

    /// Returns the best broker for one more replica beside `others`, in a rack that costs at most `limit`.
    pub fn best_beside(
        &self,
        p: usize,
        others: &[usize],
        limit: Option<RackCost>,
    ) -> Result<usize, Shortage> {
        let open = (0..self.nodes.len()).filter(|n| self.nodes[*n].open() && !others.contains(n));
        let candidates = open.map(|n| Destination {
            broker: n,
            rack: self.rack_cost(p, others, n),
            has_space: self.has_space(p, n),
            adds_leader_rack: self.is_only_leader_candidate(p, others, n),
            load: self.nodes[n].load(),
        });
        choose(candidates, |rack| limit.is_none_or(|limit| rack <= limit))
    }

    /// Returns the replica that a partition can best do without: one that is lost or whose broker is down or leaving,
    /// then one that shares its rack with many others, then one on a broker that carries much.
    pub fn worst_of(&self, p: usize, replicas: &[usize]) -> Option<usize> {
        let lost = &self.partitions[p].lost;
        replicas.iter().copied().min_by_key(|n| {
            let Node { alive, staying, .. } = self.nodes[*n];
            (
                !lost.contains(n),
                alive,
                staying,
                self.is_only_leader_candidate(p, replicas, *n),
                Reverse((self.rack_cost(p, replicas, *n), self.nodes[*n].load())),
            )
        })
    }

    /// Returns the moves that lead from the given cluster to this one, and the blockers.
    pub fn into_plan(self) -> Plan {
        let mut changed: Vec<_> = self.partitions.iter().filter_map(|p| Some((p.changed?, p))).collect();
        changed.sort_unstable_by_key(|((change, _), _)| *change);
        let moves = changed.into_iter().filter_map(|((_, why), p)| self.movement(p, why)).collect();
        Plan { moves, blockers: self.blockers }
    }

    fn movement(&self, p: &Placed, why: Why) -> Option<Move> {
        let from: Vec<i32> = p.given.replicas.iter().map(|r| r.broker).collect();
        let to: Vec<i32> = p.replicas.iter().map(|n| self.nodes[*n].id).collect();
        let renewed = p.given.replicas.iter().filter(|r| r.lost && to.contains(&r.broker));
        let renew: Vec<i32> = renewed.map(|r| r.broker).collect();
        if from == to && renew.is_empty() {
            return None;
        }
        let copies = renew.len() + to.iter().filter(|id| !from.contains(id)).count();
        let reordered = copies == 0 && from.len() == to.len();
        Some(Move {
            group: p.given.group,
            from,
            to,
            renew,
            bytes: p.given.bytes.saturating_mul(copies as u64),
            why: if reordered && !matches!(why, Why::Load | Why::LeaderRacks) { Why::Leaders } else { why },
        })
    }

    fn book(&mut self, p: usize) {
        let Placed { given, replicas, .. } = &self.partitions[p];
        for (position, n) in replicas.iter().enumerate() {
            let node = &mut self.nodes[*n];
            node.replicas += 1;
            node.bytes += u128::from(given.bytes);
            if position == 0 {
                node.leaders += 1;
                node.led += u128::from(given.load);
            }
        }
    }

    fn unbook(&mut self, p: usize) {
        let Placed { given, replicas, .. } = &self.partitions[p];
        for (position, n) in replicas.iter().enumerate() {
            let node = &mut self.nodes[*n];
            node.replicas -= 1;
            node.bytes -= u128::from(given.bytes);
            if position == 0 {
                node.leaders -= 1;
                node.led -= u128::from(given.load);
            }
        }
    }
}

/// Removes duplicates: a broker holds at most one replica of a partition, whatever the view says.
fn distinct(nodes: impl Iterator<Item = usize>) -> Vec<usize> {
    let mut distinct = Vec::new();
    for n in nodes {
        if !distinct.contains(&n) {
            distinct.push(n);
        }
    }
    distinct
}
