//! The part of the driver that probes this node's disk, threads and streams, and applies the rule for progress in
//! [`conditions`](crate::core::liveness::conditions) to its groups.
//!
//! Must never: wait for a probe, or need the disk to step down.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use arc_swap::ArcSwap;
use parking_lot::Mutex;
use tokio::runtime::Handle;
use tokio::time::Instant;
use tracing::{info, warn};

use super::Liveness;
use crate::core::Replication;
use crate::core::liveness::conditions::{Condition, Conditions, Impairment, NodeState, Quorum};
use crate::core::liveness::monitor::{Monitor, PeerSample, Sample};
use crate::core::liveness::stuck::StuckGroups;
use crate::replica::group::Group;
use crate::runtimes::Runtimes;
use crate::timing::Timing;
use crate::transport::{Class, Peers, wire};
use crate::types::{METADATA_GROUP, RaftNodeId};
use chronik_wal::{DiskSpaceLevel, VolumeHealth, WalFault};

/// A longer wait for a disk extends no timeout further.
const MAX_FLUSH_LATENCY: Duration = Duration::from_secs(5);

/// The driver's knowledge of which nodes can commit.
pub(super) struct ProgressState {
    monitor: Mutex<Monitor>,
    /// The runtimes of the clients, the bulk streams and the groups.
    runtimes: Vec<Handle>,
    /// Each probe of a runtime holds a clone until it has run.
    thread_probe: Arc<()>,
    /// The last report of each peer, reachable or not.
    reports: Mutex<BTreeMap<i32, Condition>>,
    /// Replaced at every heartbeat.
    conditions: ArcSwap<Conditions>,
    /// When each node was last unfit to lead.
    unfit_at: Mutex<BTreeMap<i32, Instant>>,
    stuck: Mutex<StuckGroups>,
    performance: Mutex<wire::Performance>,
}

impl ProgressState {
    pub(super) fn new(timing: Timing, runtimes: &Runtimes) -> Self {
        Self {
            monitor: Mutex::new(Monitor::new(timing.progress_timeout())),
            runtimes: runtimes
                .groups()
                .iter()
                .chain([runtimes.serving(), runtimes.following()])
                .cloned()
                .collect(),
            thread_probe: Arc::default(),
            reports: Mutex::default(),
            conditions: ArcSwap::default(),
            unfit_at: Mutex::default(),
            stuck: Mutex::new(StuckGroups::new(timing.progress_timeout())),
            performance: Mutex::default(),
        }
    }

    /// Records the peer's report; `None` if it makes none, or has left the cluster.
    pub(super) fn note_report(&self, peer: i32, report: Option<wire::Condition>) {
        let mut reports = self.reports.lock();
        match report {
            Some(report) => reports.insert(peer, report.into()),
            None => reports.remove(&peer),
        };
    }

    /// See [`Monitor::loses_responses`].
    pub(super) fn loses_responses(&self, peer: i32) -> bool {
        self.monitor.lock().loses_responses(peer)
    }

    /// The node's condition, for a gossip.
    pub(super) fn report_of(&self, node: i32) -> Option<wire::Condition> {
        self.conditions.load().of(node).map(Into::into)
    }

    /// See [`Conditions::has_faults`].
    pub(super) fn has_faults(&self) -> bool {
        self.conditions.load().has_faults()
    }
}

impl Liveness {
    /// The conditions of this node and of the reachable peers that report one.
    pub fn conditions(&self) -> BTreeMap<i32, Condition> {
        let conditions = self.inner.progress.conditions.load();
        conditions.0.iter().map(|(id, node)| (*id, node.condition.clone())).collect()
    }

    /// The peers whose last gossip has announced an exit because of the WAL's volume.
    pub fn wal_faults(&self) -> BTreeMap<i32, WalFault> {
        let reports = self.inner.progress.reports.lock();
        reports.iter().filter_map(|(id, report)| Some((*id, report.wal_fault.clone()?))).collect()
    }

    /// The fault that this node, or a reachable one, has found in itself.
    pub fn impairment(&self, broker: i32) -> Option<Impairment> {
        self.inner.progress.conditions.load().of(broker)?.impairment
    }

    /// The segment volume of this node or a reachable one, if it has one.
    pub fn segment_volume(&self, broker: i32) -> Option<VolumeHealth> {
        self.inner.progress.conditions.load().of(broker)?.segment_volume
    }

    /// Whether the broker can serve its older entries, as far as this node knows.
    pub fn can_read_segments(&self, broker: i32) -> bool {
        self.segment_volume(broker).is_none_or(|volume| volume.state.is_readable())
    }

    /// Whether each volume of the broker can take further replicas.
    pub fn accepts_replicas(&self, broker: i32) -> bool {
        self.room(broker) == DiskSpaceLevel::Ample
            && self.segment_volume(broker).is_none_or(VolumeHealth::accepts_data)
    }

    /// Whether this node, or a reachable one, is stalled or so slow that no client should wait for it.
    pub fn is_unresponsive(&self, broker: i32) -> bool {
        self.inner.progress.conditions.load().of(broker).is_some_and(Condition::is_unresponsive)
    }

    /// Whether a partition's entries can get from one broker onto the disk of the other, as far as this node knows.
    /// Free disk space is not considered.
    pub fn can_replicate(&self, from: i32, to: i32) -> bool {
        self.is_reachable(from)
            && self.is_reachable(to)
            && !self.inner.progress.conditions.load().is_obstructed(from, to, true)
    }

    /// The recent time for a round trip to the broker and a flush on the slower of the two nodes. Both are sampled
    /// at heartbeats, so this is zero while they take less than one.
    pub fn latency(&self, broker: i32) -> Duration {
        let conditions = self.inner.progress.conditions.load();
        let wait = |node| conditions.of(node).map_or(Duration::ZERO, |it| it.flush_wait);
        let flush = wait(broker).max(wait(self.me())).saturating_sub(self.inner.timing.heartbeat);
        flush.min(MAX_FLUSH_LATENCY) + self.inner.contacts.lock().delay(broker)
    }

    /// Whether the broker should be given leaderships: it is not impaired, and its `wal` port is not cut off.
    pub fn is_fit(&self, broker: i32) -> bool {
        self.inner.progress.conditions.load().is_fit(broker)
    }

    /// Whether the broker's `wal` port works in each direction, for most of its peers.
    pub fn is_connected(&self, broker: i32) -> bool {
        self.inner.progress.conditions.load().is_connected(broker)
    }

    /// Whether leaderships are kept away from the broker because it is, or recently was, slow.
    pub fn is_demoted(&self, broker: i32) -> bool {
        self.inner.progress.conditions.load().of(broker).is_some_and(|it| it.performance.is_demoted)
    }

    /// Sets the performance in this node's condition, from the next heartbeat on.
    pub fn set_performance(&self, performance: wire::Performance) {
        *self.inner.progress.performance.lock() = performance;
    }

    /// How long the broker has been reachable and [fit](Self::is_fit); `None` if it is not reachable.
    pub fn fit_for(&self, broker: i32) -> Option<Duration> {
        let unfit_at = self.inner.progress.unfit_at.lock().get(&broker).copied();
        Some(self.alive_for(broker)?.min(unfit_at.map_or(Duration::MAX, |at| at.elapsed())))
    }

    /// Whether the broker is known not to get the group's entries from this node.
    pub(crate) fn is_obstructed(&self, group: &Group, broker: i32) -> bool {
        self.inner.progress.conditions.load().is_obstructed(self.me(), broker, group.id() != METADATA_GROUP)
    }

    /// Whether a transfer of the group's leadership from this node to the broker would let the group continue.
    pub fn can_take_over(&self, group: &Group, broker: i32) -> bool {
        !self.is_stopping(broker)
            && !self.is_obstructed(group, broker)
            && !self.must_yield(group, broker)
            && (group.id() == METADATA_GROUP || self.can_read_segments(broker))
    }

    /// Whether the broker must not lead the group, because it cannot commit and the other voters can.
    pub(super) fn must_yield(&self, group: &Group, broker: i32) -> bool {
        let (progress, conditions) = (&self.inner.progress, self.inner.progress.conditions.load());
        if broker == self.me() && progress.stuck.lock().contains(group.id()) {
            return conditions.has_successor(broker, &quorum_of(group));
        }
        conditions.has_faults() && conditions.must_yield(broker, &quorum_of(group))
    }

    /// Whether a known fault keeps this node from committing in the group.
    pub(super) fn is_blocked(&self, group: &Group) -> bool {
        let conditions = self.inner.progress.conditions.load();
        conditions.has_faults() && !conditions.can_commit(self.me(), &quorum_of(group))
    }

    /// Records how far a group that this node leads has advanced.
    pub(super) fn note_position(&self, group: &Group, term: u64, replication: &Replication) {
        let progress = &self.inner.progress;
        let voters = || replication.followers.iter().filter(|follower| follower.votes);
        let is_unexplained = || {
            let (conditions, quorum) = (progress.conditions.load(), quorum_of(group));
            let is_busy = |node: i32| {
                conditions.of(node).is_some_and(|c| c.is_busy || !progress.monitor.lock().is_prompt(node))
            };
            !quorum.voter_sets.iter().flatten().copied().any(is_busy)
                && conditions.can_commit(self.me(), &quorum)
                && conditions.has_successor(self.me(), &quorum)
        };
        let should_advance =
            (replication.applied < replication.last || group.has_proposals()) && is_unexplained();
        let position = (term, replication.applied, voters().filter_map(|voter| voter.matched).sum());
        progress.stuck.lock().check(group.id(), position, should_advance, Instant::now());
    }

    /// Samples this node after one heartbeat interval, and starts the probes that are due. Returns whether a fault has
    /// begun or ended on any node.
    pub(super) fn check_progress(&self) -> bool {
        let (Some(groups), progress) = (self.groups(), &self.inner.progress) else { return false };
        let peers = groups.peers();
        let sample = Sample {
            elapsed: self.inner.timing.heartbeat,
            disk: groups.wal().take_flush_progress(),
            awaits_thread: Arc::strong_count(&progress.thread_probe) > 1,
            peers: peers.ids().into_iter().filter_map(|peer| self.sample_peer(peers, peer)).collect(),
        };
        let (mut own, probes) = progress.monitor.lock().observe(&sample);
        own.has_stuck_groups = progress.stuck.lock().expire(Instant::now());
        own.performance = *progress.performance.lock();
        own.wal_fault = groups.wal().fault();
        if probes.disk {
            groups.wal().probe();
        }
        if probes.threads_and_streams {
            for runtime in progress.runtimes.iter().filter(|_| !sample.awaits_thread) {
                let probe = progress.thread_probe.clone();
                runtime.spawn(async move { drop(probe) });
            }
            let reporting = sample.peers.iter().filter(|peer| peer.condition.is_some());
            let links = reporting
                .flat_map(|peer| [Class::Bulk, Class::Control].map(|class| peers.link(peer.id, class)));
            links.flatten().for_each(|link| link.ping());
        }
        self.publish(own.with_segment_volume(groups.wal().segment_volume()), sample.peers)
    }

    fn sample_peer(&self, peers: &Peers, id: i32) -> Option<PeerSample> {
        let (link, control) = (peers.link(id, Class::Bulk)?, peers.link(id, Class::Control)?);
        let condition = self.inner.progress.reports.lock().get(&id).cloned();
        let delay = self.inner.contacts.lock().delay(id);
        Some(PeerSample {
            id,
            is_reachable: self.is_reachable(id),
            is_alive: self.is_alive(id),
            awaits_ping: !link.is_up() || (condition.is_some() && link.awaits_ping()),
            has_responded: link.take_has_responded(),
            is_stream_busy: link.take_was_busy(),
            delay,
            awaits_control: !control.take_has_responded() && condition.is_some() && control.awaits_ping(),
            condition,
        })
    }

    fn publish(&self, own: Condition, mut peers: Vec<PeerSample>) -> bool {
        let (progress, me) = (&self.inner.progress, self.me());
        if let Some(before) = progress.conditions.load().of(me) {
            log_changes(before, &own);
        }
        peers.retain(|peer| peer.is_reachable);
        let state = |id, condition, hears| {
            (id, NodeState { condition, hears, has_disk_space: self.room(id) == DiskSpaceLevel::Ample })
        };
        let own = state(me, own, peers.iter().map(|peer| peer.id).collect());
        let others = peers.into_iter().filter_map(|peer| {
            let hears = self.inner.contacts.lock().hears(peer.id)?.to_vec();
            Some(state(peer.id, peer.condition?, hears))
        });
        let conditions = Arc::new(Conditions(others.chain([own]).collect()));
        let unfit =
            conditions.0.iter().filter(|(id, n)| !conditions.is_fit(**id) || n.condition.has_stuck_groups);
        progress.unfit_at.lock().extend(unfit.map(|(id, _)| (*id, Instant::now())));
        !progress.conditions.swap(conditions.clone()).has_same_faults(&conditions)
    }
}

fn quorum_of(group: &Group) -> Quorum {
    let brokers = |voters: &BTreeSet<RaftNodeId>| voters.iter().map(|voter| voter.broker()).collect();
    let voter_sets = group.members().voter_sets.iter().map(brokers).collect();
    Quorum { voter_sets, uses_bulk: group.id() != METADATA_GROUP }
}

fn log_changes(before: &Condition, now: &Condition) {
    match now.impairment {
        same if same == before.impairment => {}
        Some(impairment) => warn!("this node is impaired: {impairment}"),
        None => info!("this node is no longer impaired"),
    }
    for peer in now.bulk_cuts.iter().filter(|peer| !before.bulk_cuts.contains(peer)) {
        warn!(peer, "a node is alive, but does not respond on its wal port");
    }
    if now.has_stuck_groups && !before.has_stuck_groups {
        warn!("a group has stopped committing, although the disks and streams of its nodes work");
    }
}

impl From<wire::Condition> for Condition {
    fn from(report: wire::Condition) -> Self {
        Self {
            impairment: match report.impairment() {
                wire::Impairment::Unimpaired => None,
                wire::Impairment::DiskStalled => Some(Impairment::DiskStalled),
                wire::Impairment::DiskSlow => Some(Impairment::DiskSlow),
                wire::Impairment::ThreadBlocked => Some(Impairment::ThreadBlocked),
            },
            flush_wait: Duration::from_micros(report.flush_wait_us),
            flush_latency: Duration::from_micros(report.flush_latency_us),
            suspects_disk: report.suspects_disk,
            is_busy: report.is_busy,
            has_stuck_groups: report.has_stuck_groups,
            bulk_cuts: report.bulk_cuts,
            bulk_suspects: report.bulk_suspects,
            control_cuts: report.control_cuts,
            performance: report.performance.unwrap_or_default(),
            segment_volume: None,
            wal_fault: report.wal_fault.map(Into::into),
        }
        .with_segment_volume(report.segment_volume.map(Into::into))
    }
}

impl From<&Condition> for wire::Condition {
    fn from(condition: &Condition) -> Self {
        let impairment = match condition.impairment {
            None => wire::Impairment::Unimpaired,
            Some(Impairment::DiskStalled) => wire::Impairment::DiskStalled,
            // Nodes up to 2.5 then transfer no leadership here, and still replicate to this node.
            Some(Impairment::DiskSlow | Impairment::SegmentsUnreadable) => wire::Impairment::DiskSlow,
            Some(Impairment::ThreadBlocked) => wire::Impairment::ThreadBlocked,
        };
        Self {
            impairment: impairment.into(),
            flush_wait_us: condition.flush_wait.as_micros() as u64,
            flush_latency_us: condition.flush_latency.as_micros() as u64,
            suspects_disk: condition.suspects_disk,
            is_busy: condition.is_busy,
            has_stuck_groups: condition.has_stuck_groups,
            bulk_cuts: condition.bulk_cuts.clone(),
            bulk_suspects: condition.bulk_suspects.clone(),
            control_cuts: condition.control_cuts.clone(),
            segment_volume: condition.segment_volume.map(Into::into),
            wal_fault: condition.wal_fault.clone().map(Into::into),
            performance: Some(condition.performance),
        }
    }
}

#[cfg(test)]
mod tests {
    use chronik_wal::VolumeState;

    use super::*;

    #[test]
    fn a_node_that_knows_no_volumes_takes_an_unreadable_one_for_a_slow_disk() {
        let volume = VolumeHealth { state: VolumeState::Unmounted, level: DiskSpaceLevel::Low };
        let condition = Condition::default().with_segment_volume(Some(volume));
        let report = wire::Condition::from(&condition);
        assert_eq!(Condition::from(report.clone()), condition);
        let older = Condition::from(wire::Condition { segment_volume: None, ..report });
        assert_eq!(older.impairment, Some(Impairment::DiskSlow));
    }
}
