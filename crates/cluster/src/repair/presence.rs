//! For how long each node has been missing, or usable.
//!
//! Every node keeps track, so that a change of the controller restarts no countdown.
//!
//! Must never: count time in which the observer itself may have been cut off or paused.

use std::collections::BTreeMap;
use std::time::Duration;

use chronik_metadata::BrokerId;
use tokio::time::Instant;

use super::facts::Policy;

/// The most time that one observation accounts for.
const MAX_GAP: Duration = Duration::from_secs(2);

/// How the observer sees a node.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum Contact {
    /// It can take replicas.
    Usable,
    /// It is reachable, but slow, out of disk space or drained.
    #[default]
    Unfit,
    /// Only other nodes hear it.
    Indirect,
    /// Neither the observer nor the nodes that it reaches hear it.
    Missing,
    /// It is reachable, but its segment volume does not work.
    FaultyVolume,
}

impl Contact {
    /// Whether the node's replicas are rebuilt elsewhere if this lasts.
    fn is_outage(self) -> bool {
        matches!(self, Self::Missing | Self::FaultyVolume)
    }
}

/// The recent past of one node.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Presence {
    pub(super) contact: Contact,
    /// For how long the contact has been the same.
    pub(super) unchanged: Duration,
    /// For how long it has not been missing.
    pub(super) uptime: Duration,
    /// Grows while it is missing, up to the repair time, and shrinks while it is not. A node that crashes
    /// soon after each start is therefore repaired too.
    pub(super) downtime: Duration,
}

/// The presence of all members.
#[derive(Debug, Default)]
pub(crate) struct Presences {
    nodes: BTreeMap<BrokerId, Presence>,
    observed: Option<Instant>,
}

impl Presences {
    /// Notes the contact to each member. To be called regularly while the metadata has a leader.
    pub(crate) fn observe(
        &mut self,
        contacts: impl Iterator<Item = (BrokerId, Contact)>,
        policy: &Policy,
        now: Instant,
    ) {
        let gap = self.observed.replace(now).map_or(Duration::ZERO, |last| (now - last).min(MAX_GAP));
        let next = |(id, contact): (BrokerId, Contact)| {
            let last = self.of(id);
            let (gap, unchanged) =
                if contact == last.contact { (gap, last.unchanged + gap) } else { Default::default() };
            let (uptime, downtime) = if contact.is_outage() {
                (Duration::ZERO, last.downtime + gap)
            } else {
                (last.uptime + gap, last.downtime.saturating_sub(gap))
            };
            (id, Presence { contact, unchanged, uptime, downtime: downtime.min(policy.after) })
        };
        self.nodes = contacts.map(next).collect();
    }

    pub(super) fn of(&self, id: BrokerId) -> Presence {
        self.nodes.get(&id).copied().unwrap_or_default()
    }

    /// Whether the node, or the volume with its segments, is missing.
    pub(super) fn is_missing(&self, id: BrokerId) -> bool {
        self.of(id).contact.is_outage()
    }

    /// Whether automatic repair has stopped waiting for the node.
    pub(crate) fn has_failed(&self, id: BrokerId, policy: &Policy) -> bool {
        policy.is_enabled && self.of(id).contact == Contact::Missing && self.of(id).downtime >= policy.after
    }

    /// For how long the node has been usable without a break.
    pub(super) fn usable_for(&self, id: BrokerId) -> Option<Duration> {
        let presence = self.of(id);
        (presence.contact == Contact::Usable).then_some(presence.unchanged)
    }

    /// Whether the node has been back for more than a moment.
    pub(super) fn is_steady(&self, id: BrokerId, policy: &Policy) -> bool {
        self.of(id).uptime >= policy.notice()
    }

    /// Whether the node may get the replicas of another one.
    pub(super) fn is_reliable(&self, id: BrokerId, policy: &Policy) -> bool {
        let Presence { contact, unchanged, downtime, .. } = self.of(id);
        contact == Contact::Usable && unchanged >= policy.notice() && downtime <= policy.notice()
    }
}
