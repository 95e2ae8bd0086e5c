//! The parts, sizes and settings of a combined run.

use std::time::Duration;

use chronik_metadata::{LEVELS, MIN_SERVING_LEVEL};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};

use super::deviation;
use crate::clients::Load;
use crate::clocks::OFFSETS_RETENTION;
use crate::damage::SECOND_VOLUME;
use crate::nemesis::Fault;
use crate::network::MachineId;
#[allow(clippy::enum_glob_use, reason = "the presets name most parts")]
use crate::parts::Part::*;
use crate::parts::{Part, Parts};
use crate::run::Plan;
use crate::settings::{REGISTRY, RETENTION_CHECK, Settings};

/// The longest round with faults. Within a round, only one disk loses data. After a round of this
/// length, that disk is replaced even if it is sound.
pub const LONGEST_ROUND: Duration = Duration::from_mins(8);
/// The `erase_within_ms` with which nodes delete files between the two passes of most copies.
const SHORT_ERASE_WITHIN: Duration = Duration::from_secs(5);

/// A fixed selection of parts. Several can be combined.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Preset {
    Basic,
    Archive,
    Link,
    LinkRestores,
    Shares,
    Jobs,
    Groups,
    Expiry,
    Clocks,
}

impl Preset {
    fn parts(self) -> &'static [Part] {
        match self {
            Self::Basic => &[
                ClassicGroups,
                Table,
                Transactions,
                Deletions,
                Moves,
                Transfers,
                Drains,
                Rebalances,
                Removals,
                ReadReplicas,
            ],
            Self::Archive => &[Restores, Standby, Policies, Deletions, Moves, StoreFaults],
            Self::Link => &[Link, LinkCuts, Policies, Deletions, Moves, StoreFaults],
            Self::LinkRestores => &[CopyRestores],
            Self::Shares => &[Shares, Policies, Deletions, Moves, Transfers, StoreFaults],
            Self::Jobs => &[Jobs, Moves, Transfers],
            Self::Groups => &[ConsumerGroups, Streams],
            Self::Expiry => &[Expiry, Erasure],
            Self::Clocks => &[IdleDays],
        }
    }
}

/// A period of a run.
#[derive(Clone, Copy, Debug)]
pub struct Round {
    pub has_faults: bool,
    pub length: Duration,
}

/// What a combined run does. The same scenario gives the same run.
#[derive(Clone, Debug)]
pub struct Scenario {
    pub plan: Plan,
    pub parts: Parts,
    /// Whether presets have selected the parts. Such a run fails unless it completes each kind of operation.
    pub is_preset: bool,
    pub settings: Settings,
    /// The rounds that repeat until the time is over.
    pub rounds: Vec<Round>,
    pub load: Load,
    /// The average time between two commands of the operator.
    pub commands_every: Duration,
    /// The time between the upgrades of two nodes.
    pub upgrades_every: Duration,
    /// The largest number of nodes in a cluster.
    pub most_nodes: usize,
    /// `retention.ms` and `max.compaction.lag.ms` of [`Expiry`].
    pub expiry_limit: Duration,
    /// The fault that replaces three of four random ones.
    pub favoured: Option<Fault>,
    /// The number of rounds of the [liveness check](crate::liveness).
    pub liveness_rounds: usize,
    /// The number of rounds of the [health check](crate::health).
    pub health_rounds: usize,
    /// Whether two disks are lost at once in the end, which is more than the cluster promises to survive.
    /// Then it need not heal, and it must still never return a false response.
    pub beyond: bool,
    /// Whether the run begins with an [ambush](crate::ambush) at each step of a transaction.
    pub ambush: bool,
}

/// The parts of these presets and the `added` ones, with the faults that suit them.
pub fn parts_of(presets: &[Preset], added: impl Iterator<Item = Part>, seed: u64) -> Parts {
    let parts =
        Parts::of(presets.iter().flat_map(|preset| preset.parts()).copied()).with(added).with([Sorting]);
    let is_third = seed.is_multiple_of(3);
    let suits = |part: &Part| match part {
        StrayNodes | OutdatedNodes | DifferentSettings | WrongClocks | IdleDays | StoreFaults | LinkCuts => {
            false
        }
        Upgrade => is_third && parts.has_any(&[Records, Shares]),
        // A restore to a time goes by the clocks of the nodes.
        DateJumps => is_third || !parts.has(Topics),
        // The search for erased bytes would find the files that are set aside.
        DamagedDisks | FailingDisks | Joins => !parts.has(Expiry),
        other => other.is_fault(),
    };
    parts.clone().with_compatible(Part::all().filter(suits))
}

impl Scenario {
    pub fn new(mut plan: Plan, parts: Parts, is_preset: bool) -> Self {
        let mut random = StdRng::seed_from_u64(!plan.seed);
        let needs_spare_node =
            if is_preset { parts.has(Expiry) } else { parts.has_any(&[Removals, ReadReplicas, SelfRepair]) };
        plan.nodes = plan.nodes.max(3 + MachineId::from(needs_spare_node));
        let expiry_limit = Duration::from_secs(if is_preset || parts.has(IdleDays) { 120 } else { 42 });
        let has_liveness_rounds = match (is_preset, parts.has(FiniteResources)) {
            (_, true) => false,
            (true, _) => parts.has_any(&[Records, Standby, Link]),
            (false, _) => random.random_ratio(1, 8),
        };
        let (clients, liveness_rounds, commands_every) = if is_preset { (4, 4, 15) } else { (2, 2, 3) };
        Self {
            settings: settings(&parts, is_preset, &mut random),
            rounds: rounds(&parts, is_preset, expiry_limit),
            load: Load { topics: 3, clients, transactional: 2, rest: Duration::from_millis(500) },
            commands_every: Duration::from_secs(commands_every),
            // The other workloads wait for the newest feature level.
            upgrades_every: if is_preset && parts.has(Records) {
                plan.time / (plan.nodes as u32 + 1)
            } else {
                Duration::from_secs(6)
            },
            // More machines would make the other runs slower.
            most_nodes: if is_preset && parts.has(Records) { 6 } else { plan.nodes as usize + 1 },
            expiry_limit,
            favoured: None,
            liveness_rounds: if has_liveness_rounds && plan.faults_every.is_some() {
                liveness_rounds
            } else {
                0
            },
            health_rounds: 0,
            beyond: false,
            ambush: false,
            plan,
            parts,
            is_preset,
        }
    }

    pub fn favour(&mut self, fault: Fault) {
        self.favoured = Some(fault);
        self.parts = std::mem::take(&mut self.parts).with([fault.part()]);
        if fault == Fault::LeftoverFiles {
            self.settings.erase_within = SHORT_ERASE_WITHIN;
        }
    }
}

fn rounds(parts: &Parts, is_preset: bool, expiry_limit: Duration) -> Vec<Round> {
    let calm = |length| Round { has_faults: false, length };
    let faulty = |length| Round { has_faults: true, length };
    let seconds = Duration::from_secs;
    if parts.has(Expiry) {
        // Shorter than the retention time, so that an age that restarts with the node is found.
        vec![calm(expiry_limit * 5 / 6), faulty(seconds(40))]
    } else if parts.has_any(&[ConsumerGroups, Streams]) {
        [vec![calm(seconds(30)); 1 + usize::from(is_preset)], vec![faulty(seconds(60))]].concat()
    } else {
        vec![faulty(LONGEST_ROUND)]
    }
}

fn settings(parts: &Parts, is_preset: bool, random: &mut StdRng) -> Settings {
    let mut settings = Settings { has_small_buffers: parts.has(SmallBuffers), ..Settings::default() };
    let mut set = |name, value: &dyn ToString| settings.variables.push((name, value.to_string()));
    set("CHRONIK_RETENTION_CHECK_INTERVAL_MS", &RETENTION_CHECK.as_millis());
    let sort_after_ms = if is_preset { 5_000 } else { random.random_range(1..5_000) };
    set("CHRONIK_SORT_AFTER_MS", &if parts.has(Sorting) { sort_after_ms } else { 0 });
    for part in parts.iter() {
        match part {
            Registry => set(REGISTRY, &true),
            DiskBudget => {
                set("CHRONIK_DISK_BYTES_PER_SECOND", &(1 << 20));
                set("CHRONIK_DISK_REQUESTS_PER_SECOND", &random.random_range(50..200));
            }
            SecondVolume => set("CHRONIK_SEGMENT_DIR", &SECOND_VOLUME),
            Scrub => set("CHRONIK_SCRUB_INTERVAL_MS", &random.random_range(5_000..30_000)),
            SelfRepair => {
                set("CHRONIK_AUTO_REPAIR", &true);
                set("CHRONIK_REPAIR_AFTER_MS", &random.random_range(3_000..15_000));
            }
            SlowMoves => {
                set("CHRONIK_MAX_CONCURRENT_MOVES", &2);
                set("CHRONIK_REPLICA_MOVE_RATE", &random.random_range(100_000..400_000));
            }
            DifferentSettings => set(deviation::RETENTION_VARIABLE, &deviation::RETENTION_MS),
            IdleDays => set("CHRONIK_OFFSETS_RETENTION_MINUTES", &(OFFSETS_RETENTION.as_secs() / 60)),
            _ => {}
        }
    }
    // With a join secret, the other rules of the admission never see a stray node.
    settings.admits_new_nodes = !parts.has(StrayNodes) || parts.has_any(&[Joins, AddressChanges]);
    if parts.has(SmallFiles) {
        settings.wal_file_size = 256 << 10;
    }
    if parts.has(Erasure) {
        settings.erase_within = Duration::from_mins(1);
    }
    if parts.has(Upgrade) {
        settings.old_level = Some(random.random_range(MIN_SERVING_LEVEL..LEVELS.newest));
    }
    settings
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_preset_gets_the_faults_that_do_not_conflict_with_it() {
        let parts = parts_of(&[Preset::Expiry, Preset::Clocks], std::iter::empty(), 1);
        assert!(parts.conflict().is_none() && parts.has(PowerCuts) && !parts.has(FullDisks));
        assert!(parts_of(&[Preset::Archive, Preset::Link], std::iter::empty(), 1).conflict().is_some());
    }
}
