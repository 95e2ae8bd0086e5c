//! The differences between the placement and its goal, as tasks. Needs no partition sizes.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use chronik_metadata::{Broker, BrokerId, Partition, RepairPhase};

use super::facts::Facts;
use super::guards::{Guard, can_replace};
use super::presence::Contact;

/// A node that has been gone for less than this is probably restarting, and is not mentioned.
const RESTART: Duration = Duration::from_secs(5);

/// A node lacks its share if another has this many percent more replicas, and at least two more.
const IMBALANCE_PERCENT: u64 = 20;

/// The kinds of repair, the most urgent first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Kind {
    Rebuild,
    Relieve,
    /// Partitions share racks more than they must. There is one such task, and its node is one of the destinations.
    Spread,
    Refill,
    Balance,
}

impl Kind {
    /// The node's phase while the repair runs, if it has one.
    pub(super) fn phase(self) -> Option<RepairPhase> {
        match self {
            Self::Rebuild => Some(RepairPhase::Rebuilding),
            Self::Relieve => Some(RepairPhase::Relieving),
            Self::Spread => None,
            Self::Refill => Some(RepairPhase::Refilling),
            Self::Balance => Some(RepairPhase::Balancing),
        }
    }

    /// The node's phase afterwards.
    pub(super) fn next_phase(self) -> Option<RepairPhase> {
        match self {
            Self::Rebuild => Some(RepairPhase::Rebuilt),
            Self::Relieve => Some(RepairPhase::Relieved),
            Self::Spread | Self::Refill | Self::Balance => None,
        }
    }

    /// Whether replicas move to the node, rather than away from it.
    pub(super) fn is_inbound(self) -> bool {
        self >= Self::Spread
    }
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
    /// Whether the node runs, but its segment volume does not work.
    pub(super) has_faulty_volume: bool,
}

impl Task {
    pub(crate) fn needs_sizes(&self) -> bool {
        self.guard.is_none()
    }
}

/// Returns the tasks without their guards, the most urgent first. `spreading` is the node of a running [`Kind::Spread`].
pub(super) fn tasks(facts: &Facts, spreading: Option<BrokerId>) -> Vec<Task> {
    let mut readers = BTreeMap::new();
    for replica in facts.read_partitions().flat_map(|partition| &partition.read_replicas) {
        *readers.entry(replica.broker).or_default() += 1;
    }
    let members = facts.image.brokers().values().filter(|broker| !broker.draining);
    let of_node = |broker: &Broker| {
        let kind = kind(broker, &readers, facts)?;
        Some(task(broker.id, kind, facts.image.repair_phase(broker.id) == kind.phase(), facts))
    };
    let spread = spreading.or_else(|| node_in_underused_rack(facts));
    let spread = spread.map(|node| task(node, Kind::Spread, spreading.is_some(), facts));
    let mut tasks: Vec<Task> = members.filter_map(of_node).chain(spread).collect();
    tasks.sort_by_key(|task| (task.kind, !task.is_running, task.delay));
    tasks
}

/// The most stable node that could spread a partition more evenly over the racks.
fn node_in_underused_rack(facts: &Facts) -> Option<BrokerId> {
    let layout = facts.image.rack_layout();
    // While racks are being introduced, the first node with one would get a replica of every partition.
    let lacks_racks = facts.image.brokers().values().any(|broker| broker.rack.is_none());
    if layout.rack_count() < 2 || lacks_racks || !facts.policy.is_enabled || !facts.policy.rebalances {
        return None;
    }
    let mut racks = BTreeSet::new();
    for topic in facts.image.topics() {
        let layout = layout.for_topic(topic);
        for partition in topic.partitions.iter().filter(|p| !facts.may_be_assigned(p)) {
            racks.extend(layout.underused(&facts.racks_of(partition.target())));
        }
    }
    let nodes = facts.image.brokers().values().filter(|b| !b.draining && racks.contains(&b.rack.as_deref()));
    nodes.map(|broker| broker.id).max_by_key(|id| facts.presences.usable_for(*id))
}

fn lacks_voters(node: BrokerId, Facts { image, presences, policy, .. }: &Facts) -> bool {
    let limit = 1 + image.load(node).replicas * (100 + IMBALANCE_PERCENT) / 100;
    presences.usable_for(node) >= Some(policy.after)
        && image.brokers().keys().any(|id| image.load(*id).replicas > limit)
}

fn kind(broker: &Broker, readers: &BTreeMap<BrokerId, u64>, facts: &Facts) -> Option<Kind> {
    let Facts { image, policy, .. } = facts;
    let (presence, disk) = (facts.presences.of(broker.id), facts.disks.get(&broker.id));
    let count = |id| readers.get(&id).copied().unwrap_or(0);
    let lacks_readers = |rack| image.brokers_in(rack).any(|peer| count(peer.id) > count(broker.id) + 1);
    match image.repair_phase(broker.id) {
        Some(RepairPhase::Rebuilding) => Some(Kind::Rebuild),
        _ if matches!(presence.contact, Contact::Missing | Contact::Indirect | Contact::FaultyVolume) => {
            let has_lasted = presence.unchanged >= RESTART.min(policy.notice());
            (has_lasted && image.replicas_on(broker.id).next().is_some()).then_some(Kind::Rebuild)
        }
        Some(RepairPhase::Relieving) => Some(Kind::Relieve),
        _ if disk.is_some_and(|disk| policy.is_too_full(disk)) => Some(Kind::Relieve),
        Some(RepairPhase::Refilling) => Some(Kind::Refill),
        Some(RepairPhase::Balancing) => Some(Kind::Balance),
        _ if !policy.rebalances => None,
        Some(RepairPhase::Rebuilt) => Some(Kind::Refill),
        Some(RepairPhase::Relieved) => {
            disk.is_some_and(|disk| disk.percent() < policy.vacant_percent()).then_some(Kind::Refill)
        }
        None => (broker.rack.as_deref().is_some_and(lacks_readers) || lacks_voters(broker.id, facts))
            .then_some(Kind::Balance),
    }
}

fn task(node: BrokerId, kind: Kind, is_running: bool, facts: &Facts) -> Task {
    let (policy, presence) = (&facts.policy, facts.presences.of(node));
    let delay = match kind {
        Kind::Rebuild if presence.contact == Contact::Indirect => {
            policy.after.saturating_sub(presence.unchanged)
        }
        Kind::Rebuild => policy.after.saturating_sub(presence.downtime),
        Kind::Relieve => Duration::ZERO,
        Kind::Spread | Kind::Refill | Kind::Balance => policy.after.saturating_sub(presence.unchanged),
    };
    let has_spare_node =
        |p: &Partition| can_replace(p, node) && p.replicas.len() < facts.image.brokers().len();
    let is_expected = match kind {
        Kind::Rebuild => delay.is_zero() || (policy.is_enabled && facts.partitions().any(has_spare_node)),
        Kind::Relieve => facts.disks.get(&node).is_some_and(|disk| disk.percent() > policy.warning_percent),
        Kind::Spread | Kind::Refill => policy.is_enabled,
        Kind::Balance => false,
    };
    let has_faulty_volume = presence.contact == Contact::FaultyVolume;
    Task {
        node,
        kind,
        is_running,
        delay,
        has_faulty_volume,
        guard: None,
        explains_waiting: is_expected || is_running,
    }
}
