//! The guards that postpone a repair.
//!
//! Must never: hold a repair back for ever, unless an operator can end the wait with a command.

use chronik_metadata::{Broker, BrokerId, Partition};

use super::facts::Facts;
use super::tasks::{Kind, Task};

/// Why no move of a task may start.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Guard {
    /// The setting of this name is off.
    SwitchedOff(&'static str),
    /// The node is back while its replicas are being rebuilt.
    Returned,
    Drained,
    Upgrade,
    /// The controller does not reach the node, but others do.
    CutOff,
    /// All nodes of this rack are missing.
    RackOutage(String),
    /// These nodes are missing.
    Missing(Vec<BrokerId>),
    Operation(u64),
    /// The node has not been usable for long enough to get replicas.
    Unstable,
}

/// The state of the cluster that all tasks are checked against.
pub(super) struct Guards<'a> {
    facts: &'a Facts<'a>,
    /// The nodes that have been missing for the notice period. A drained node is missing on purpose, and one whose
    /// replicas are rebuilt endangers nothing.
    outages: Vec<BrokerId>,
    has_mixed_versions: bool,
}

impl<'a> Guards<'a> {
    pub(super) fn new(facts: &'a Facts<'a>) -> Self {
        let Facts { image, presences, policy, .. } = facts;
        let (missing, live): (Vec<&Broker>, Vec<&Broker>) =
            image.brokers().values().partition(|b| presences.is_missing(b.id));
        let is_outage = |b: &&Broker| {
            let has_lasted = presences.of(b.id).unchanged >= policy.notice();
            has_lasted && !b.drained && !b.draining && facts.partitions().any(|p| can_replace(p, b.id))
        };
        let outages = missing.into_iter().filter(is_outage).map(|b| b.id).collect();
        let has_mixed_versions =
            live.iter().any(|b| (&b.version, b.levels) != (&live[0].version, live[0].levels));
        Self { facts, outages, has_mixed_versions }
    }

    /// Returns the task's guard. `has_timed_out`: it has been due for the [guard timeout](super::Policy::guard_timeout).
    pub(super) fn check(&self, task: &Task, has_timed_out: bool) -> Option<Guard> {
        let Facts { image, presences, policy, .. } = self.facts;
        let Task { node, kind, is_running, .. } = *task;
        let is_unstable = presences.usable_for(node).is_none() || (is_running && !task.delay.is_zero());
        let operation =
            image.running_operation().filter(|_| kind.is_inbound()).map(|it| Guard::Operation(it.id));
        match () {
            // Only its end remains to be recorded.
            () if is_running && kind == Kind::Rebuild && image.replicas_on(node).next().is_none() => None,
            () if !policy.is_enabled => Some(Guard::SwitchedOff("auto_repair")),
            () if kind.is_inbound() && !policy.rebalances => Some(Guard::SwitchedOff("auto_rebalance")),
            // Its plan uses only stable nodes.
            () if is_running && kind == Kind::Spread => operation,
            () if kind == Kind::Rebuild && !presences.is_missing(node) => {
                Some(if is_running { Guard::Returned } else { Guard::CutOff })
            }
            () if image.broker(node).is_some_and(|broker| broker.drained) => Some(Guard::Drained),
            () if self.has_mixed_versions && !has_timed_out => Some(Guard::Upgrade),
            () => self
                .rack_outage(node)
                .or_else(|| self.outage(kind).filter(|_| !has_timed_out))
                .or(operation)
                .or((kind.is_inbound() && is_unstable).then_some(Guard::Unstable)),
        }
    }

    /// A rack usually returns with its data, and its replicas could fill the others.
    fn rack_outage(&self, node: BrokerId) -> Option<Guard> {
        let rack = missing_rack(node, self.facts)?;
        let nodes =
            self.facts.image.brokers_in(&rack).filter(|broker| self.outages.contains(&broker.id)).count();
        (nodes > 1).then_some(Guard::RackOutage(rack))
    }

    /// Balance waits for any outage. Safety waits only if over a third of the nodes fail, which suggests a common cause.
    fn outage(&self, kind: Kind) -> Option<Guard> {
        let tolerated = match kind {
            Kind::Refill | Kind::Balance => 0,
            Kind::Rebuild | Kind::Relieve | Kind::Spread => (self.facts.image.brokers().len() / 3).max(1),
        };
        (self.outages.len() > tolerated).then(|| Guard::Missing(self.outages.clone()))
    }
}

/// Whether the partition has a voter on the broker, and a majority without it.
pub(super) fn can_replace(partition: &Partition, broker: BrokerId) -> bool {
    partition.replicas.len() > 2 && partition.replicas.iter().any(|replica| replica.broker == broker)
}

/// The node's rack, if all of its nodes are missing.
pub(super) fn missing_rack(node: BrokerId, facts: &Facts) -> Option<String> {
    let rack = facts.image.rack_of(node)?;
    facts.image.brokers_in(rack).all(|broker| facts.presences.is_missing(broker.id)).then(|| rack.to_owned())
}
