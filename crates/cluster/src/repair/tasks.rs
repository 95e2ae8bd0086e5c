//! What each node needs, and what forbids it. Needs no partition sizes.

use std::collections::BTreeMap;
use std::time::Duration;

use chronik_metadata::{Broker, BrokerId, Partition, REPAIR_LEVEL, RepairPhase};

use super::facts::Facts;
use super::presence::Contact;

/// A node that has been gone for less than this is probably restarting, and is not mentioned.
const RESTART: Duration = Duration::from_secs(5);

/// The kinds of repair, the most urgent first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Kind {
    Rebuild,
    Relieve,
    Refill,
    BalanceReads,
}

impl Kind {
    /// The node's phase while the repair runs.
    pub(super) fn phase(self) -> RepairPhase {
        match self {
            Self::Rebuild => RepairPhase::Rebuilding,
            Self::Relieve => RepairPhase::Relieving,
            Self::Refill => RepairPhase::Refilling,
            Self::BalanceReads => RepairPhase::BalancingReads,
        }
    }

    /// The node's phase afterwards.
    pub(super) fn next_phase(self) -> Option<RepairPhase> {
        match self {
            Self::Rebuild => Some(RepairPhase::Rebuilt),
            Self::Relieve => Some(RepairPhase::Relieved),
            Self::Refill | Self::BalanceReads => None,
        }
    }

    /// Whether replicas move to the node, rather than away from it.
    pub(super) fn is_inbound(self) -> bool {
        matches!(self, Self::Refill | Self::BalanceReads)
    }
}

/// Why no move of a task may start.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Guard {
    SwitchedOff,
    /// The node is back while its replicas are being rebuilt.
    Returned,
    Drained,
    Upgrade,
    /// The controller does not reach the node, but others do.
    CutOff,
    /// These nodes are missing, and they are all of this rack, if one is named.
    Missing(Vec<BrokerId>, Option<String>),
    Operation(u64),
    /// The node has not been usable for long enough to get replicas.
    Unstable,
}

/// A repair that a node needs.
#[derive(Debug)]
pub(crate) struct Task {
    pub(super) node: BrokerId,
    pub(super) kind: Kind,
    pub(super) is_running: bool,
    /// How much longer its cause must last before it starts.
    pub(super) delay: Duration,
    pub(super) guard: Option<Guard>,
    /// Whether an operator would expect it, so that health should say why it waits.
    pub(super) explains_waiting: bool,
}

impl Task {
    pub(crate) fn needs_sizes(&self) -> bool {
        self.guard.is_none()
    }
}

/// Returns at most one task for each node, the most urgent first.
pub(crate) fn tasks(facts: &Facts) -> Vec<Task> {
    let mut readers = BTreeMap::new();
    for replica in facts.read_partitions().flat_map(|partition| &partition.read_replicas) {
        *readers.entry(replica.broker).or_default() += 1;
    }
    let members = || facts.image.brokers().values().filter(|broker| !broker.draining);
    // A drained node is missing on purpose, and one whose replicas are rebuilt endangers nothing.
    let is_outage = |b: &&Broker| {
        facts.presences.is_missing(b.id) && !b.drained && facts.partitions().any(|p| can_replace(p, b.id))
    };
    let outages: Vec<BrokerId> = members().filter(is_outage).map(|broker| broker.id).collect();
    let task = |broker| task(broker, kind(broker, &readers, facts)?, &outages, facts);
    let mut tasks: Vec<Task> = members().filter_map(task).collect();
    tasks.sort_by_key(|task| task.kind);
    tasks
}

/// Whether the partition has a voter on the broker, and a majority without it.
fn can_replace(partition: &Partition, broker: BrokerId) -> bool {
    partition.replicas.len() > 2 && partition.replicas.iter().any(|replica| replica.broker == broker)
}

fn kind(broker: &Broker, readers: &BTreeMap<BrokerId, u64>, facts: &Facts) -> Option<Kind> {
    let Facts { image, policy, .. } = facts;
    let (presence, disk) = (facts.presences.of(broker.id), facts.disks.get(&broker.id));
    let count = |id| readers.get(&id).copied().unwrap_or(0);
    let lacks_readers = |rack| image.brokers_in(rack).any(|peer| count(peer.id) > count(broker.id) + 1);
    match image.repair_phase(broker.id) {
        Some(RepairPhase::Rebuilding) => Some(Kind::Rebuild),
        _ if matches!(presence.contact, Contact::Missing | Contact::Indirect) => {
            let has_lasted = presence.unchanged >= RESTART.min(policy.notice());
            (has_lasted && image.replicas_on(broker.id).next().is_some()).then_some(Kind::Rebuild)
        }
        Some(RepairPhase::Relieving) => Some(Kind::Relieve),
        _ if disk.is_some_and(|disk| policy.is_too_full(disk)) => Some(Kind::Relieve),
        Some(RepairPhase::Refilling) => Some(Kind::Refill),
        Some(RepairPhase::BalancingReads) => Some(Kind::BalanceReads),
        _ if !policy.rebalances => None,
        Some(RepairPhase::Rebuilt) => Some(Kind::Refill),
        Some(RepairPhase::Relieved) => {
            disk.is_some_and(|disk| disk.percent() < policy.vacant_percent()).then_some(Kind::Refill)
        }
        None => broker.rack.as_deref().is_some_and(lacks_readers).then_some(Kind::BalanceReads),
    }
}

fn task(broker: &Broker, kind: Kind, outages: &[BrokerId], facts: &Facts) -> Option<Task> {
    let (node, policy, presence) = (broker.id, &facts.policy, facts.presences.of(broker.id));
    let is_running = facts.image.repair_phase(node) == Some(kind.phase());
    let delay = match kind {
        Kind::Rebuild => policy.after.saturating_sub(presence.downtime),
        Kind::Relieve => Duration::ZERO,
        Kind::Refill | Kind::BalanceReads => policy.after.saturating_sub(presence.unchanged),
    };
    let has_spare_node =
        |p: &Partition| can_replace(p, node) && p.replicas.len() < facts.image.brokers().len();
    let is_expected = match kind {
        Kind::Rebuild => delay.is_zero() || (policy.is_enabled && facts.partitions().any(has_spare_node)),
        Kind::Relieve => facts.disks.get(&node).is_some_and(|disk| disk.percent() > policy.warning_percent),
        Kind::Refill => policy.is_enabled,
        Kind::BalanceReads => false,
    };
    let is_unstable = presence.contact != Contact::Usable || (is_running && !delay.is_zero());
    let guard = guard(broker, kind, is_running, outages, facts)
        .or((kind.is_inbound() && is_unstable).then_some(Guard::Unstable));
    let explains_waiting = is_expected || is_running;
    (guard.is_none() || explains_waiting).then_some(Task {
        node,
        kind,
        is_running,
        delay,
        guard,
        explains_waiting,
    })
}

fn guard(
    broker: &Broker,
    kind: Kind,
    is_running: bool,
    outages: &[BrokerId],
    facts: &Facts,
) -> Option<Guard> {
    let Facts { image, presences, .. } = facts;
    let is_other_build = |b: &Broker| (&b.version, b.levels) != (&broker.version, broker.levels);
    let is_upgrading = image.level() < REPAIR_LEVEL
        || image.brokers().values().any(|b| !presences.is_missing(b.id) && is_other_build(b));
    // A filling disk cannot wait for one missing node.
    let tolerated = usize::from(kind == Kind::Relieve);
    let is_outage = outages.iter().filter(|id| **id != broker.id).count() > tolerated;
    match () {
        // Only its end remains to be recorded.
        () if is_running && kind == Kind::Rebuild && image.replicas_on(broker.id).next().is_none() => None,
        () if !facts.policy.is_enabled => Some(Guard::SwitchedOff),
        () if kind == Kind::Rebuild && !presences.is_missing(broker.id) => {
            Some(if is_running { Guard::Returned } else { Guard::CutOff })
        }
        () if broker.drained => Some(Guard::Drained),
        () if is_upgrading => Some(Guard::Upgrade),
        () if is_outage => Some(Guard::Missing(outages.to_vec(), missing_rack(broker.id, facts))),
        () => image.running_operation().filter(|_| kind.is_inbound()).map(|it| Guard::Operation(it.id)),
    }
}

/// The node's rack, if all of its nodes are missing.
pub(super) fn missing_rack(node: BrokerId, facts: &Facts) -> Option<String> {
    let rack = facts.image.broker(node)?.rack.as_ref()?;
    facts.image.brokers_in(rack).all(|broker| facts.presences.is_missing(broker.id)).then(|| rack.clone())
}
