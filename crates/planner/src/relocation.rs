//! Plans the moves of automatic repair: away from one broker, back to it, or into other racks.
//!
//! No operator has reviewed these moves, so each replaces one replica, and a partition waits if it has no safe place.
//!
//! Must never: spread a partition less evenly over the racks, fill a disk beyond its limit, or move a live
//! replica while another one is out of sync.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use super::destination::{Destination, RackCost, Shortage, choose};

/// A relief leaves partitions alone that are this many times smaller than the broker's average.
const NEGLIGIBLE: u64 = 10;

/// A broker with its disk.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Host {
    /// The failure domain. All brokers without a rack count as one.
    pub rack: Option<String>,
    /// Whether it may get replicas.
    pub is_eligible: bool,
    /// Whether an operator has drained it. It then keeps its replicas.
    pub is_drained: bool,
    /// The bytes on its disk, including the replicas that are still being copied to it or away from it.
    pub used: u64,
    /// The most bytes that moves may bring it to.
    pub limit: u64,
}

/// A partition. While it moves, these are the replicas that it moves to.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Placement {
    /// The partition's Raft group.
    pub group: u64,
    /// The size of one replica; `None` if it is unknown.
    pub bytes: Option<u64>,
    /// The brokers of the voters.
    pub voters: Vec<i32>,
    /// The brokers of the read replicas.
    pub readers: Vec<i32>,
    /// The brokers of the voters that are alive and in sync.
    pub in_sync: Vec<i32>,
    /// The brokers in the racks that the topic names for read replicas.
    pub avoided: Vec<i32>,
    /// The brokers in the racks that the topic prefers for its leaders.
    pub leader_candidates: Vec<i32>,
    /// Whether an operator has chosen the voters. Only a rebuild overrides that.
    pub is_pinned: bool,
    /// Whether another change of its replicas must end first.
    pub is_busy: bool,
}

/// What the moves achieve for a broker.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Aim {
    /// The broker is missing, and keeps no replica.
    Rebuild,
    /// The broker gives away this many bytes.
    Relieve(u64),
    /// The broker has about as many voters and read replicas as the others.
    Refill,
}

/// Why a replica stays where it is.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Obstacle {
    /// Every suitable disk would exceed its limit.
    DiskSpace,
    /// Every eligible broker is in the wrong rack.
    Racks,
    /// No eligible broker lacks a replica of the partition.
    NoBroker,
    /// The partition's other replicas are no majority, or are out of sync.
    OutOfSync,
    /// See [`Placement::is_pinned`].
    Pinned,
    /// See [`Host::is_drained`].
    Drained,
    /// See [`Placement::is_busy`]; or the partition's size is unknown.
    Busy,
}

impl From<Shortage> for Obstacle {
    fn from(shortage: Shortage) -> Self {
        match shortage {
            Shortage::Brokers => Self::NoBroker,
            Shortage::Racks => Self::Racks,
            Shortage::DiskSpace => Self::DiskSpace,
        }
    }
}

/// The move of one replica.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Relocation {
    /// The partition's Raft group.
    pub group: u64,
    /// The broker that gives the replica up.
    pub from: i32,
    /// The broker that gets it.
    pub to: i32,
    /// The bytes to copy.
    pub bytes: u64,
    /// False for a read replica.
    pub is_voter: bool,
}

/// The result of [`relocate`].
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Relocations {
    /// The moves, the most urgent first, and at most one for each partition. Each is safe without the others.
    pub moves: Vec<Relocation>,
    /// How many replicas each obstacle holds back.
    pub blocked: BTreeMap<Obstacle, u64>,
}

/// Plans the moves that reach `aim` for `broker`.
pub fn relocate(hosts: BTreeMap<i32, Host>, partitions: &[Placement], broker: i32, aim: Aim) -> Relocations {
    let mut planner = Planner::new(hosts, partitions, aim == Aim::Rebuild);
    let held = partitions.iter().filter(|partition| partition.is_on(broker)).collect();
    match aim {
        Aim::Rebuild => planner.rebuild(held, broker),
        Aim::Relieve(excess) => planner.relieve(held, broker, excess),
        Aim::Refill => planner.refill(partitions, broker),
    }
    planner.result
}

/// Plans one move for each partition that the brokers allow to be spread more evenly over the racks.
pub fn spread_over_racks(hosts: BTreeMap<i32, Host>, partitions: &[Placement]) -> Relocations {
    let mut planner = Planner::new(hosts, partitions, false);
    let mut order: Vec<&Placement> = partitions.iter().collect();
    order.sort_by_key(|p| (p.bytes, p.group));
    for partition in order {
        planner.spread(partition);
    }
    planner.result
}

impl Placement {
    /// The broker of each replica, and whether the replica votes.
    fn replicas(&self) -> impl Iterator<Item = (i32, bool)> {
        self.voters.iter().map(|id| (*id, true)).chain(self.readers.iter().map(|id| (*id, false)))
    }

    fn is_on(&self, broker: i32) -> bool {
        self.voters.contains(&broker) || self.readers.contains(&broker)
    }

    fn lacks_leader_rack_without(&self, broker: i32) -> bool {
        self.voters.iter().all(|id| *id == broker || !self.leader_candidates.contains(id))
    }

    fn size(&self) -> u64 {
        self.bytes.unwrap_or(0)
    }

    /// How many more voters can fail once that of `broker` has; `None` if no majority is left.
    fn tolerance_without(&self, broker: i32) -> Option<usize> {
        let left = self.voters.iter().filter(|id| **id != broker && self.in_sync.contains(id));
        left.count().checked_sub(self.voters.len() / 2 + 1)
    }
}

/// A broker with the moves that have been planned so far.
struct Node {
    id: i32,
    host: Host,
    /// The number of its rack.
    rack: usize,
    /// How many read replicas and how many voters it has.
    counts: [u64; 2],
}

impl Node {
    fn fits(&self, partition: &Placement) -> bool {
        self.host.used.saturating_add(partition.size()) <= self.host.limit
    }
}

struct Planner {
    /// In ascending order of id.
    nodes: Vec<Node>,
    is_rebuild: bool,
    result: Relocations,
}

impl Planner {
    fn new(hosts: BTreeMap<i32, Host>, partitions: &[Placement], is_rebuild: bool) -> Self {
        let mut nodes: Vec<Node> = Vec::new();
        for (id, host) in hosts {
            let rack = nodes.iter().position(|other| other.host.rack == host.rack).unwrap_or(nodes.len());
            nodes.push(Node { id, host, rack, counts: [0; 2] });
        }
        let mut planner = Self { nodes, is_rebuild, result: Relocations::default() };
        for (id, is_voter) in partitions.iter().flat_map(Placement::replicas) {
            planner.add(id, is_voter, 1, 0);
        }
        planner
    }

    /// Moves a voter out of the rack that the partition uses most, from the broker that has most.
    fn spread(&mut self, partition: &Placement) {
        let cost = |id: &i32| {
            let node = self.node(*id)?;
            let neighbours = partition.voters.iter().filter(|other| self.rack(**other) == Some(node.rack));
            Some((neighbours.count() - 1, !node.host.is_drained, node.counts[1], *id))
        };
        let Some((neighbours @ 1.., _, _, from)) = partition.voters.iter().filter_map(cost).max() else {
            return;
        };
        let is_better = |rack: RackCost| !rack.is_avoided && rack.voters < neighbours;
        if self.candidates(partition, from).any(|candidate| is_better(candidate.rack)) {
            let to =
                self.check_movable(partition, from).and_then(|()| self.choose(partition, from, is_better));
            self.book(partition, from, to);
        }
    }

    /// Among equally protected partitions the smallest go first, so that most are safe soonest.
    fn rebuild(&mut self, mut held: Vec<&Placement>, broker: i32) {
        held.sort_by_key(|p| (p.readers.contains(&broker), p.tolerance_without(broker), p.bytes, p.group));
        for partition in held {
            self.give_away(partition, broker);
        }
    }

    /// Takes the smallest partition that is enough, or else the largest.
    fn relieve(&mut self, mut held: Vec<&Placement>, broker: i32, mut excess: u64) {
        let average = held.iter().map(|p| p.size()).sum::<u64>() / held.len().max(1) as u64;
        held.retain(|p| p.size() >= average / NEGLIGIBLE);
        held.sort_by_key(|p| (p.size(), p.group));
        while excess > 0 && !held.is_empty() {
            let partition = held.remove(held.partition_point(|p| p.size() < excess).min(held.len() - 1));
            excess = excess.saturating_sub(self.give_away(partition, broker));
        }
    }

    /// Takes replicas from the brokers that have most. Partitions that cannot lose a voter stay away.
    fn refill(&mut self, partitions: &[Placement], to: i32) {
        let mut candidates: Vec<&Placement> = partitions.iter().filter(|p| !p.is_on(to)).collect();
        // The groups of a topic are consecutive. This order takes some of each topic.
        candidates.sort_by_key(|p| p.group.reverse_bits());
        let mut offers: BTreeMap<(i32, bool), Vec<usize>> = BTreeMap::new();
        for (index, p) in candidates.iter().enumerate() {
            let moves_voters = !p.is_pinned && p.voters.len() > 2;
            for key @ (from, is_voter) in p.replicas() {
                if (moves_voters || !is_voter) && self.keeps_racks(p, from, to) {
                    offers.entry(key).or_default().push(index);
                }
            }
        }
        let mut is_taken = vec![false; candidates.len()];
        while let Some(key @ (from, is_voter)) =
            offers.keys().copied().min_by_key(|key| Reverse(self.count(*key)))
        {
            let has_more = self.count(key) > self.count((to, is_voter)) + 1;
            match offers.get_mut(&key).and_then(Vec::pop).filter(|_| has_more) {
                None => drop(offers.remove(&key)),
                Some(index) if std::mem::replace(&mut is_taken[index], true) => {}
                Some(index) => {
                    let partition = candidates[index];
                    let fits = self.node(to).is_some_and(|node| node.fits(partition));
                    let fitting = fits.then_some(to).ok_or(Obstacle::DiskSpace);
                    self.book(partition, from, self.check_movable(partition, from).and(fitting));
                }
            }
        }
    }

    /// Returns the bytes that the broker gives away.
    fn give_away(&mut self, partition: &Placement, from: i32) -> u64 {
        let to = self.check_movable(partition, from).and_then(|()| self.destination(partition, from));
        self.book(partition, from, to);
        to.map_or(0, |_| partition.size())
    }

    fn check_movable(&self, partition: &Placement, from: i32) -> Result<(), Obstacle> {
        let Placement { voters, in_sync, .. } = partition;
        let is_safe = if self.is_rebuild {
            partition.tolerance_without(from).is_some()
        } else {
            in_sync.len() > voters.len() / 2 && voters.iter().all(|id| *id == from || in_sync.contains(id))
        };
        match () {
            () if partition.is_busy => Err(Obstacle::Busy),
            () if self.node(from).is_some_and(|node| node.host.is_drained) => Err(Obstacle::Drained),
            () if !is_safe => Err(Obstacle::OutOfSync),
            () if partition.bytes.is_none() => Err(Obstacle::Busy),
            () if partition.is_pinned && !self.is_rebuild && voters.contains(&from) => Err(Obstacle::Pinned),
            () => Ok(()),
        }
    }

    fn destination(&self, partition: &Placement, from: i32) -> Result<i32, Obstacle> {
        let before = self.node(from).map_or_default(self.rack_costs(partition, from));
        self.choose(partition, from, |rack| rack.is_no_worse_than(before))
    }

    fn choose(
        &self,
        partition: &Placement,
        from: i32,
        is_acceptable: impl Fn(RackCost) -> bool,
    ) -> Result<i32, Obstacle> {
        let eligible = self.candidates(partition, from).filter(|it| it.broker.host.is_eligible);
        Ok(choose(eligible, is_acceptable)?.id)
    }

    /// The brokers that could replace `from`, eligible or not.
    fn candidates<'s>(
        &'s self,
        partition: &'s Placement,
        from: i32,
    ) -> impl Iterator<Item = Destination<&'s Node, (u64, u64)>> {
        let (cost, is_voter) = (self.rack_costs(partition, from), partition.voters.contains(&from));
        let lacks_leader_rack = partition.lacks_leader_rack_without(from);
        self.nodes.iter().filter(|node| !partition.is_on(node.id)).map(move |node| Destination {
            broker: node,
            rack: cost(node),
            has_space: node.fits(partition),
            adds_leader_rack: lacks_leader_rack && partition.leader_candidates.contains(&node.id),
            load: (node.counts[usize::from(is_voter)], node.host.used),
        })
    }

    /// Whether the move keeps the partition as well spread, and in a rack that it prefers for its leader.
    fn keeps_racks(&self, partition: &Placement, from: i32, to: i32) -> bool {
        let (cost, preferred) = (self.rack_costs(partition, from), &partition.leader_candidates);
        let loses_leader_rack = preferred.contains(&from)
            && !preferred.contains(&to)
            && partition.lacks_leader_rack_without(from);
        let nodes = self.node(from).zip(self.node(to));
        !loses_leader_rack && nodes.is_some_and(|(from, to)| cost(to).is_no_worse_than(cost(from)))
    }

    /// Returns what each broker's rack costs the replica on `from`. A read replica avoids all racks but its own.
    fn rack_costs<'p>(&self, partition: &'p Placement, from: i32) -> impl Fn(&Node) -> RackCost + use<'p> {
        let read_rack = self.rack(from).filter(|_| partition.readers.contains(&from));
        let others = partition.voters.iter().filter(|id| **id != from);
        let racks: Vec<usize> = others.filter_map(|id| self.rack(*id)).collect();
        move |node| RackCost {
            is_avoided: read_rack
                .map_or_else(|| partition.avoided.contains(&node.id), |own| own != node.rack),
            voters: racks.iter().filter(|rack| **rack == node.rack).count(),
        }
    }

    fn node(&self, broker: i32) -> Option<&Node> {
        self.nodes.get(self.nodes.binary_search_by_key(&broker, |node| node.id).ok()?)
    }

    fn rack(&self, broker: i32) -> Option<usize> {
        Some(self.node(broker)?.rack)
    }

    fn count(&self, (broker, is_voter): (i32, bool)) -> u64 {
        self.node(broker).map_or(0, |node| node.counts[usize::from(is_voter)])
    }

    fn add(&mut self, broker: i32, is_voter: bool, replicas: i64, bytes: u64) {
        if let Ok(index) = self.nodes.binary_search_by_key(&broker, |node| node.id) {
            let Node { host, counts, .. } = &mut self.nodes[index];
            host.used = host.used.saturating_add(bytes);
            counts[usize::from(is_voter)] = counts[usize::from(is_voter)].saturating_add_signed(replicas);
        }
    }

    fn book(&mut self, partition: &Placement, from: i32, to: Result<i32, Obstacle>) {
        let (bytes, is_voter) = (partition.size(), partition.voters.contains(&from));
        match to {
            Ok(to) => {
                self.add(from, is_voter, -1, 0);
                self.add(to, is_voter, 1, bytes);
                self.result.moves.push(Relocation { group: partition.group, from, to, bytes, is_voter });
            }
            Err(obstacle) => *self.result.blocked.entry(obstacle).or_default() += 1,
        }
    }
}
