//! Plans the moves of automatic repair: away from one broker, or back to it.
//!
//! No operator has reviewed these moves, so the rules are stricter than those of [`plan`](super::plan). Each
//! move replaces one replica, and a partition waits if it has no safe place.
//!
//! Must never: spread a partition less evenly over the racks, fill a disk beyond its limit, or move a live
//! replica while another one is out of sync.

use std::cmp::Reverse;
use std::collections::BTreeMap;

/// A relief leaves partitions alone that are this many times smaller than the broker's average.
const NEGLIGIBLE: u64 = 10;

/// A broker with its disk.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Host {
    /// The failure domain. All brokers without a rack count as one.
    pub rack: Option<String>,
    /// Whether it may get replicas.
    pub is_eligible: bool,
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
    /// The broker has about as many read replicas as the others in its rack.
    BalanceReads,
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
    /// See [`Placement::is_busy`]; or the partition's size is unknown.
    Busy,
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
    let mut counts = BTreeMap::new();
    for key in partitions.iter().flat_map(Placement::replicas) {
        *counts.entry(key).or_default() += 1;
    }
    let mut planner = Planner { hosts, counts, aim, result: Relocations::default() };
    let held = partitions.iter().filter(|partition| partition.is_on(broker)).collect();
    match aim {
        Aim::Rebuild => planner.rebuild(held, broker),
        Aim::Relieve(excess) => planner.relieve(held, broker, excess),
        Aim::Refill | Aim::BalanceReads => planner.refill(partitions, broker),
    }
    planner.result
}

impl Placement {
    /// The broker of each replica, and whether the replica votes.
    fn replicas(&self) -> impl Iterator<Item = (i32, bool)> {
        self.voters.iter().map(|id| (*id, true)).chain(self.readers.iter().map(|id| (*id, false)))
    }

    fn is_on(&self, broker: i32) -> bool {
        self.replicas().any(|(id, _)| id == broker)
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

struct Planner {
    hosts: BTreeMap<i32, Host>,
    /// The number of voters (`true`) and of read replicas on each broker.
    counts: BTreeMap<(i32, bool), u64>,
    aim: Aim,
    result: Relocations,
}

impl Planner {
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
            let moves_voters = self.aim == Aim::Refill && !p.is_pinned && p.voters.len() > 2;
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
                    let fitting = self.fits(partition, to).then_some(to).ok_or(Obstacle::DiskSpace);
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
        let is_safe = if self.aim == Aim::Rebuild {
            partition.tolerance_without(from).is_some()
        } else {
            in_sync.len() > voters.len() / 2 && voters.iter().all(|id| *id == from || in_sync.contains(id))
        };
        match () {
            () if partition.is_busy => Err(Obstacle::Busy),
            () if !is_safe => Err(Obstacle::OutOfSync),
            () if partition.bytes.is_none() => Err(Obstacle::Busy),
            () if partition.is_pinned && self.aim != Aim::Rebuild && voters.contains(&from) => {
                Err(Obstacle::Pinned)
            }
            () => Ok(()),
        }
    }

    fn destination(&self, partition: &Placement, from: i32) -> Result<i32, Obstacle> {
        let eligible = self.hosts.iter().filter(|(id, host)| host.is_eligible && !partition.is_on(**id));
        let mut hosts: Vec<(i32, u64)> = eligible.map(|(id, host)| (*id, host.used)).collect();
        hosts.first().ok_or(Obstacle::NoBroker)?;
        hosts.retain(|(to, _)| self.keeps_racks(partition, from, *to));
        hosts.first().ok_or(Obstacle::Racks)?;
        hosts.retain(|(to, _)| self.fits(partition, *to));
        let is_voter = partition.voters.contains(&from);
        let cost =
            |&(to, used): &(i32, u64)| (self.rack_use(partition, from, to), self.count((to, is_voter)), used);
        hosts.into_iter().min_by_key(cost).map(|(to, _)| to).ok_or(Obstacle::DiskSpace)
    }

    fn keeps_racks(&self, partition: &Placement, from: i32, to: i32) -> bool {
        if partition.readers.contains(&from) {
            return self.rack(from) == self.rack(to);
        }
        let is_avoided = |id| partition.avoided.contains(&id);
        let is_as_spread = self.rack_use(partition, from, to) <= self.rack_use(partition, from, from);
        is_as_spread && (is_avoided(from) || !is_avoided(to))
    }

    /// How many voters, other than that on `from`, are in the rack of `broker`.
    fn rack_use(&self, partition: &Placement, from: i32, broker: i32) -> usize {
        partition.voters.iter().filter(|id| **id != from && self.rack(**id) == self.rack(broker)).count()
    }

    fn rack(&self, broker: i32) -> Option<&str> {
        self.hosts.get(&broker)?.rack.as_deref()
    }

    fn fits(&self, partition: &Placement, to: i32) -> bool {
        self.hosts.get(&to).is_some_and(|host| host.used.saturating_add(partition.size()) <= host.limit)
    }

    fn count(&self, key: (i32, bool)) -> u64 {
        self.counts.get(&key).copied().unwrap_or(0)
    }

    fn book(&mut self, partition: &Placement, from: i32, to: Result<i32, Obstacle>) {
        let (bytes, is_voter) = (partition.size(), partition.voters.contains(&from));
        match to {
            Ok(to) => {
                self.hosts.entry(to).and_modify(|host| host.used = host.used.saturating_add(bytes));
                self.counts.entry((from, is_voter)).and_modify(|count| *count -= 1);
                *self.counts.entry((to, is_voter)).or_default() += 1;
                self.result.moves.push(Relocation { group: partition.group, from, to, bytes, is_voter });
            }
            Err(obstacle) => *self.result.blocked.entry(obstacle).or_default() += 1,
        }
    }
}
