//! The parts of a [combined run](crate::combined): which exist, which they require, and which cannot be combined.

use std::collections::BTreeSet;
use std::fmt;

use clap::ValueEnum;
use rand::rngs::StdRng;
use rand::seq::SliceRandom;
use rand::{RngExt, SeedableRng};

#[allow(clippy::enum_glob_use, reason = "the tables below name every part")]
use Part::*;

/// A workload, a feature, a kind of command, a kind of fault or a setting.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, ValueEnum)]
pub enum Part {
    /// Plain and idempotent producers, consumers and committed offsets, judged by the checker
    Records,
    /// A classic group, and one whose members switch protocols, on the topics of `records`
    ClassicGroups,
    /// A compacted topic with tombstones
    Table,
    /// Transactional producers of both protocols, and a reader
    Transactions,
    /// Groups of the consumer protocol, which an operator resets and pauses
    ConsumerGroups,
    /// A Streams group with internal topics
    Streams,
    /// An exactly-once application on tiered topics
    Pipeline,
    /// A trickle of records that must expire neither early nor late
    Expiry,
    /// Schemas are registered, looked up and deleted, and no id may get a second meaning
    Registry,
    /// One client that writes plain, compacted and transactional records, and knows each of them
    Topics,
    /// Two share groups on the topics of `topics`
    Shares,
    /// A job queue with dead letters and an operator on these topics
    Jobs,
    /// Each replica of these topics is read while they are written
    ReplicaReads,

    /// An object store
    Archive,
    /// These topics are restored and used further, and lose objects
    Restores,
    /// A standby follows the cluster, and is promoted
    Standby,
    /// Another cluster copies all topics and groups over a link, and is promoted
    Link,
    /// The link's copies are tiered, restored, and replaced by their restores
    CopyRestores,
    /// The cluster is rolled back to snapshots of different times, between which it compacts and purges
    Rollbacks,
    /// An unmarked clone starts, and deletes and purges its topics
    Clones,
    /// A standby is promoted in the middle of the cluster's work, or beside it
    Takeovers,
    /// A node with the only replica of a topic starts on an empty mount point
    EmptyMounts,

    /// These topics change between deletion, compaction and tiering
    Policies,
    /// Records and topics are deleted and undeleted
    Deletions,
    /// The replicas of any topic are moved
    Moves,
    /// The leaderships of any topic are transferred
    Transfers,
    /// Nodes are drained
    Drains,
    /// The cluster is rebalanced
    Rebalances,
    /// Nodes are removed
    Removals,
    /// Any topic gets and loses read replicas
    ReadReplicas,

    /// Processes are killed
    Crashes,
    /// Machines lose their power
    PowerCuts,
    /// Nodes are stopped and started
    Restarts,
    /// Processes stand still
    Pauses,
    /// Machines, ports and directions are cut off
    NetworkCuts,
    /// The network is slow and loses packets
    SlowNetwork,
    /// Bits flip between the nodes
    CorruptMessages,
    /// Any dates jump by up to an hour
    DateJumps,
    /// Clocks run up to 2% fast or slow
    ClockDrift,
    /// One date is wrong by a minute to ten years
    WrongClocks,
    /// Days pass without a write, and deleted topics, offsets and producers must expire on time
    IdleDays,
    /// Disks reject writes
    FailingDisks,
    /// Disks are slow or stall
    SlowDisks,
    /// Disks fill up
    FullDisks,
    /// One disk rots, loses files or is restored from a snapshot
    DamagedDisks,
    /// One disk is replaced by an empty one
    LostDisks,
    /// Deleted files return
    LeftoverFiles,
    /// Nodes join
    Joins,
    /// Uninvited nodes start, and empty nodes with the id of a member that is down
    StrayNodes,
    /// Removed nodes and old copies of a member's disk start
    OutdatedNodes,
    /// A member restarts, or a node joins, with other or missing cluster-wide settings
    DifferentSettings,
    /// Machines change and swap their addresses
    AddressChanges,
    /// Name lookups fail or are outdated
    DnsFaults,
    /// The nodes begin at an older feature level, and are upgraded one by one
    Upgrade,
    /// The object store is slow or loses requests
    StoreFaults,
    /// The network between the clusters of a link is cut
    LinkCuts,

    /// WAL files are sorted within seconds
    Sorting,
    /// WAL files have 256 KiB
    SmallFiles,
    /// The caches, the index and the buffers of the WAL hold a few entries
    SmallBuffers,
    /// The disk budget is the smallest possible
    DiskBudget,
    /// The segments have their own volume. Either volume fails in liveness rounds, and with `failing-disks`
    SecondVolume,
    /// Replicas are compared every few seconds
    Scrub,
    /// Deleted records are erased within a minute
    Erasure,
    /// Missing nodes are replaced within seconds, and slow ones are demoted
    SelfRepair,
    /// Moves have two slots and a low rate
    SlowMoves,
    /// Links and disks have a finite speed
    FiniteResources,
}

/// Each part on the left cannot be combined with those on the right.
const CONFLICTS: [(Part, &[Part], &str); 11] = [
    (DifferentSettings, &[Upgrade], "before the newest feature level, each node follows its own settings"),
    (Standby, &[Link], "a run has one second cluster"),
    (Standby, &[Rollbacks, Clones, Takeovers], "these need the first cluster after its workloads have ended"),
    (Link, &[Rollbacks, Clones, Takeovers], "these need the first cluster after its workloads have ended"),
    (Jobs, &[Shares], "both use the same group, with different rules"),
    (Jobs, &[Policies, Deletions], "the audit counts the backlog from the jobs that were written"),
    (Jobs, &[Restores, Standby, CopyRestores], "the audit does not follow topics back in time"),
    (Expiry, &[DateJumps], "the bounds on expiry assume that most clocks are correct"),
    (WrongClocks, &[DateJumps], "the nodes agree on the time only if most clocks are correct"),
    (
        IdleDays,
        &[Records, Table, Transactions, ConsumerGroups, Streams, Pipeline, Topics, Deletions],
        "these clients assume that their records, offsets and producers do not expire",
    ),
    (IdleDays, &[FullDisks], "a disk that runs low ends the time in which a topic can be undeleted"),
];

impl Part {
    pub fn all() -> impl Iterator<Item = Self> + Clone {
        Self::value_variants().iter().copied()
    }

    pub fn is_workload(self) -> bool {
        self <= ReplicaReads
    }

    pub fn is_command(self) -> bool {
        (Deletions..=ReadReplicas).contains(&self)
    }

    pub fn is_fault(self) -> bool {
        (Crashes..=LinkCuts).contains(&self)
    }

    fn requires(self) -> &'static [Self] {
        match self {
            ClassicGroups => &[Records],
            Pipeline | Expiry | StoreFaults => &[Archive],
            Shares | Jobs | ReplicaReads | Link | Policies => &[Topics],
            Restores | Standby => &[Topics, Archive],
            CopyRestores => &[Link, Archive],
            Rollbacks | Clones | Takeovers => &[Pipeline],
            LinkCuts => &[Link],
            IdleDays => &[Expiry, WrongClocks],
            SlowMoves => &[Moves],
            _ => &[],
        }
    }

    /// The probability that a seed selects the part. Those that cost much CPU time are rarer.
    fn probability(self) -> f64 {
        match self {
            IdleDays => 0.03,
            Expiry | CopyRestores | LinkCuts | Rollbacks | Clones | Takeovers => 0.08,
            ConsumerGroups | Streams | Pipeline | Jobs | Standby | Link | EmptyMounts => 0.14,
            ClassicGroups | Shares | Restores | ReplicaReads | StoreFaults | WrongClocks
            | FiniteResources => 0.2,
            Records | Table | Transactions | Registry | Topics | Archive | Policies | DateJumps | Upgrade => {
                0.3
            }
            Sorting => 0.7,
            _ => 0.4,
        }
    }

    /// The reason why no run has both parts.
    pub fn conflict(self, other: Self) -> Option<&'static str> {
        Parts::of([self, other]).conflict().map(|(_, _, reason)| reason)
    }

    pub fn description(self) -> String {
        self.to_possible_value().and_then(|value| Some(value.get_help()?.to_string())).unwrap_or_default()
    }
}

impl fmt::Display for Part {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.to_possible_value().expect("no part is hidden").get_name())
    }
}

/// A set of parts, which includes those that they require.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Parts(BTreeSet<Part>);

impl Parts {
    pub fn of(parts: impl IntoIterator<Item = Part>) -> Self {
        Self::default().with(parts)
    }

    /// The parts that a seed selects. Consecutive seeds begin with each part in turn, so that rare ones occur too.
    pub fn draw(seed: u64) -> Self {
        let mut random = StdRng::seed_from_u64(seed);
        let mut all: Vec<Part> = Part::all().collect();
        let mut parts = Self::of([all[(seed % all.len() as u64) as usize]]);
        while !(parts.iter().any(Part::is_workload) && parts.iter().any(Part::is_fault)) || parts.0.len() < 8
        {
            all.shuffle(&mut random);
            parts =
                parts.with_compatible(all.iter().copied().filter(|it| random.random_bool(it.probability())));
        }
        parts
    }

    #[must_use]
    pub fn with(mut self, parts: impl IntoIterator<Item = Part>) -> Self {
        let mut missing: Vec<Part> = parts.into_iter().collect();
        while let Some(part) = missing.pop() {
            self.0.insert(part);
            missing.extend(part.requires());
        }
        self
    }

    /// Adds the parts in turn, except those that would cause a conflict.
    #[must_use]
    pub fn with_compatible(self, parts: impl IntoIterator<Item = Part>) -> Self {
        parts.into_iter().fold(self, |before, part| {
            Some(before.clone().with([part])).filter(|after| after.conflict().is_none()).unwrap_or(before)
        })
    }

    /// Removes these parts, and those that require them.
    #[must_use]
    pub fn without(mut self, parts: &[Part]) -> Self {
        self.0.retain(|part| !Self::of([*part]).has_any(parts));
        self
    }

    pub fn has(&self, part: Part) -> bool {
        self.0.contains(&part)
    }

    pub fn has_any(&self, parts: &[Part]) -> bool {
        parts.iter().any(|part| self.has(*part))
    }

    pub fn iter(&self) -> impl Iterator<Item = Part> + Clone {
        self.0.iter().copied()
    }

    /// Two parts that cannot be combined, and the reason.
    pub fn conflict(&self) -> Option<(Part, Part, &'static str)> {
        let mut possible = CONFLICTS.iter().filter(|(part, ..)| self.has(*part));
        possible.find_map(|(part, others, reason)| {
            Some((*part, *others.iter().find(|it| self.has(**it))?, *reason))
        })
    }
}

/// The names of these parts, as `--with` and `--without` take them.
pub fn names(parts: impl Iterator<Item = Part>) -> String {
    parts.map(|part| part.to_string()).collect::<Vec<_>>().join(",")
}

/// Each pair of these parts, in their order.
pub fn pairs(parts: impl Iterator<Item = Part> + Clone) -> impl Iterator<Item = (Part, Part)> {
    parts
        .clone()
        .flat_map(move |one| parts.clone().filter(move |other| one < *other).map(move |other| (one, other)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_conflict_extends_to_the_parts_that_require_either_side() {
        assert_eq!(LinkCuts.conflict(Standby), Some("a run has one second cluster"));
        assert_eq!(Shares.conflict(LinkCuts), None);
        assert_eq!(
            Parts::of([CopyRestores, Sorting]).without(&[Link]),
            Parts::of([Topics, Archive, Sorting])
        );
    }

    #[test]
    fn the_seeds_draw_no_conflict_and_every_other_pair() {
        let mut missing: BTreeSet<_> = pairs(Part::all()).filter(|(a, b)| a.conflict(*b).is_none()).collect();
        for parts in (0..1000).map(Parts::draw) {
            assert_eq!(parts.conflict(), None);
            missing.retain(|(one, other)| !(parts.has(*one) && parts.has(*other)));
        }
        assert_eq!(missing, BTreeSet::new());
    }
}
