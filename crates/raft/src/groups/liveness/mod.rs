//! Detects dead nodes and lost leaders: one driver per node instead of timers in every group.
//!
//! Every heartbeat interval, a node sends its peers a [`Gossip`], which shows that it is alive and carries
//! the changes in the groups that it leads. So the driver knows the leader, term and ISR of every group in
//! the cluster, and a failover needs no write to the metadata log. It starts elections in this node's groups
//! whose leader is gone. An idle group has no timer and sends no heartbeats, so it costs nothing.
//!
//! The live voters of a group become candidates one after the other, in the order of the group. Pre-vote keeps a
//! mistaken candidate from disturbing a leader that a quorum still hears.
//!
//! This file and the driver's task in [`driver`] and [`candidacies`] deal with the clock, the locks, and the events from streams and
//! groups. The decisions are in [`crate::core::liveness`].
//!
//! Must never: decide who leads. It only proposes candidates; Raft's votes decide.

mod candidacies;
mod cluster;
mod disk_pressure;
mod driver;
mod progress;
mod restarts;

use std::collections::{HashMap, HashSet};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use parking_lot::{Mutex, RwLock};
use rand::SeedableRng;
use rand::rngs::SmallRng;
use tokio::sync::{Notify, watch};
use tokio::time::Instant;
use tracing::debug;

use self::disk_pressure::DiskPressures;
use self::progress::ProgressState;
use super::{Groups, WeakGroups};
use crate::core::liveness::claims::Claims;
pub use crate::core::liveness::claims::Leadership;
pub use crate::core::liveness::conditions::{Condition, Impairment};
use crate::core::liveness::contacts::{Contacts, PeerContacts};
use crate::core::liveness::elections::Elections;
use crate::core::liveness::isr::IsrRecords;
use crate::core::liveness::sweeps::Sweeps;
use crate::replica::group::Group;
use crate::runtimes::Runtimes;
use crate::timing::Timing;
use crate::transport::link::LinkState;
use crate::transport::{Class, PeerEvents};
use crate::types::{GroupId, RaftNodeId};
pub use crate::wire::Performance;
use crate::wire::{self, Gossip, Hearsay};
pub use chronik_wal::{DiskSpaceLevel, VolumeHealth, VolumeState, WalFault};

/// How many claims are copied while the gossip has to wait for their lock.
const COPIED_AT_A_TIME: usize = 1024;

/// The liveness driver of a node. Cheap to clone.
#[derive(Clone)]
pub struct Liveness {
    inner: Arc<Inner>,
}

/// A period in which this node's process or machine did not run.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Pause {
    /// How long it was.
    pub length: Duration,
    /// When it ended.
    pub end: Instant,
}

struct Inner {
    me: i32,
    timing: Timing,
    groups: OnceLock<WeakGroups>,
    contacts: Mutex<Contacts>,
    claims: RwLock<Claims>,
    sweeps: Mutex<Sweeps>,
    elections: Mutex<Elections>,
    isrs: Mutex<IsrRecords>,
    disk_pressure: DiskPressures,
    progress: ProgressState,
    /// Varies the time between elections, so that two candidates do not collide again and again.
    random: Mutex<SmallRng>,
    /// Groups whose voters have changed since the last heartbeat.
    changed_voters: Mutex<HashSet<GroupId>>,
    /// The moment that [`Gossip::sent_at`] counts from.
    began: Instant,
    /// Wakes the driver before its next tick.
    wake: Notify,
    /// Wakes the callers of [`Liveness::changed`].
    changed: Notify,
    /// Counts the changes that [`Liveness::changed`] reports.
    generation: AtomicU64,
    elections_won: AtomicU64,
    /// The longest pause of this node since the last call of [`Liveness::take_longest_pause`].
    longest_pause: Mutex<Option<Pause>>,
    /// Whether this node's gossip announces a stop.
    is_stopping: AtomicBool,
    /// Whether this node closes its connections to the peers.
    is_closing: AtomicBool,
    /// The last peer that has rejected this node because its data directory is retired, and the reason.
    retired: watch::Sender<Option<(i32, String)>>,
}

impl Liveness {
    /// Creates a driver that has not heard of any peer yet.
    pub fn new(me: i32, timing: Timing, runtimes: &Runtimes) -> Self {
        let inner = Inner {
            me,
            timing,
            groups: OnceLock::new(),
            contacts: Mutex::new(Contacts::new(timing.election, timing.heartbeat)),
            claims: RwLock::new(Claims::new(me)),
            sweeps: Mutex::default(),
            elections: Mutex::new(Elections::new(timing)),
            isrs: Mutex::new(IsrRecords::new(me, timing.replica_lag_max, timing.election)),
            disk_pressure: DiskPressures::default(),
            progress: ProgressState::new(timing, runtimes),
            random: Mutex::new(SmallRng::seed_from_u64(runtimes.seed())),
            changed_voters: Mutex::default(),
            began: Instant::now(),
            wake: Notify::new(),
            changed: Notify::new(),
            generation: AtomicU64::new(0),
            elections_won: AtomicU64::new(0),
            longest_pause: Mutex::default(),
            is_stopping: AtomicBool::new(false),
            is_closing: AtomicBool::new(false),
            retired: watch::Sender::new(None),
        };
        Self { inner: Arc::new(inner) }
    }

    pub(crate) fn attach(&self, groups: WeakGroups) {
        drop(self.inner.groups.set(groups));
    }

    /// The groups of this node, from when they are attached until the node stops.
    fn groups(&self) -> Option<Groups> {
        self.inner.groups.get()?.upgrade()
    }

    /// This node's broker id.
    pub fn me(&self) -> i32 {
        self.inner.me
    }

    /// The leader of the group, as far as this node knows; `None` while no live node claims to lead it.
    pub fn leadership(&self, group: GroupId) -> Option<Leadership> {
        let found = self.inner.claims.read().leadership(group).cloned();
        found.filter(|l| self.is_alive(l.leader))
    }

    /// The leadership to name to clients: the [present one](Self::leadership) or, until a successor claims the group, the
    /// former one. Kafka goes from one leader to the next in a single step, and some clients fail their writes to a
    /// partition without a leader. The former leader responds with an error that every client retries.
    pub fn advertised_leadership(&self, group: GroupId) -> Option<Leadership> {
        let (present, former) = {
            let claims = self.inner.claims.read();
            (claims.leadership(group).cloned(), claims.former_leadership(group).cloned())
        };
        let can_have_successor = |former: &Leadership| {
            let alive = former.isr.iter().filter(|broker| self.is_alive(**broker)).count();
            alive > 1 && alive >= chronik_util::majority(former.isr.len())
        };
        present.or_else(|| former.filter(can_have_successor)).filter(|l| self.is_alive(l.leader))
    }

    /// The size of the ISR in the group's [leadership](Self::leadership), or 0 without one.
    pub fn isr_size(&self, group: GroupId) -> usize {
        let found = self.inner.claims.read().leadership(group).map(|l| (l.leader, l.isr.len()));
        found.filter(|(leader, _)| self.is_alive(*leader)).map_or(0, |(_, size)| size)
    }

    /// Whether the broker has a read replica of the group that is in sync.
    pub(crate) fn is_read_replica_in_sync(&self, group: GroupId, broker: i32) -> bool {
        self.inner.claims.read().leadership(group).is_some_and(|l| l.read_isr.contains(&broker))
    }

    /// The leadership of every group that has a live leader. With very many groups, these are not all of the same moment.
    pub fn leaderships(&self) -> HashMap<GroupId, Leadership> {
        let (alive, groups) = (self.alive(), self.inner.claims.read().groups());
        let mut led = HashMap::with_capacity(groups.len());
        for some in groups.chunks(COPIED_AT_A_TIME) {
            let claims = self.inner.claims.read();
            let standing = some.iter().filter_map(|group| Some((*group, claims.leadership(*group)?)));
            led.extend(standing.filter(|(_, l)| alive.contains(&l.leader)).map(|(g, l)| (g, l.clone())));
        }
        led
    }

    /// The brokers that are alive, this one included. A broker that this node cannot reach counts as alive while other
    /// nodes hear it.
    pub fn alive(&self) -> Vec<i32> {
        let mut alive = self.inner.contacts.lock().alive(Instant::now());
        alive.push(self.inner.me);
        alive
    }

    /// When this node, as the group's leader, last saw that the broker had the whole log. If the broker has not caught
    /// up with this leader yet, this is the time at which the previous leader was lost.
    pub fn caught_up(&self, group: GroupId, broker: i32) -> Option<Instant> {
        self.inner.isrs.lock().caught_up(group, broker)
    }

    /// Reports that the voters or read replicas of a group have changed. If this node leads the group, it computes the ISR at the next
    /// heartbeat, ahead of the schedule.
    pub fn voters_changed(&self, group: GroupId) {
        self.inner.changed_voters.lock().insert(group);
    }

    /// Whether the broker is alive. This node may be cut off from it, while other nodes hear it.
    pub fn is_alive(&self, broker: i32) -> bool {
        broker == self.inner.me || self.inner.contacts.lock().is_alive(broker, Instant::now())
    }

    /// Whether this node and the broker hear each other.
    pub fn is_reachable(&self, broker: i32) -> bool {
        broker == self.inner.me || self.inner.contacts.lock().is_reachable(broker, Instant::now())
    }

    /// A reachable peer that reaches the broker, if the broker is alive.
    pub fn relay_to(&self, broker: i32) -> Option<i32> {
        let (contacts, now) = (self.inner.contacts.lock(), Instant::now());
        let reaches = |peer: &i32| contacts.hears(*peer).is_some_and(|heard| heard.contains(&broker));
        contacts.all_reachable(now).into_iter().find(reaches).filter(|_| contacts.is_alive(broker, now))
    }

    /// Whether this node hears a majority of the group's voters, itself among them.
    pub fn hears_a_majority(&self, group: &Group) -> bool {
        group.is_majority(|voter| self.is_reachable(voter.broker()))
    }

    /// The broker's disk pressure, according to its last gossip.
    pub fn room(&self, broker: i32) -> DiskSpaceLevel {
        if broker == self.inner.me {
            self.groups().map_or(DiskSpaceLevel::Ample, |groups| groups.wal().room())
        } else {
            self.inner.disk_pressure.of(broker)
        }
    }

    /// Whether all other brokers have ample disk space.
    pub fn others_have_disk_space(&self) -> bool {
        self.inner.disk_pressure.are_ample()
    }

    /// How long the broker has been reachable without a break; `None` if it is not reachable.
    pub fn alive_for(&self, broker: i32) -> Option<Duration> {
        self.inner.contacts.lock().reachable_for(broker, Instant::now())
    }

    /// How often each peer has become reachable or unreachable since this node started; odd while the peer is
    /// reachable. By comparing two readings, a caller notices even a short outage between them.
    pub fn reachability_changes(&self) -> HashMap<i32, u64> {
        self.inner.contacts.lock().reachability_changes()
    }

    /// Returns the longest pause of this node since the last call.
    pub fn take_longest_pause(&self) -> Option<Pause> {
        self.inner.longest_pause.lock().take()
    }

    /// Elections that this node has won since it started.
    pub fn elections_won(&self) -> u64 {
        self.inner.elections_won.load(Ordering::Relaxed)
    }

    /// A counter that changes whenever a node is found alive or dead, or a group's leadership changes.
    pub fn generation(&self) -> u64 {
        self.inner.generation.load(Ordering::Acquire)
    }

    /// Waits for the next change that [`Liveness::generation`] counts.
    pub async fn changed(&self) {
        self.inner.changed.notified().await;
    }

    /// Receives a value each time that a peer rejects this node because its data directory is retired: the
    /// peer's broker id, and the reason that it gives.
    pub fn retirements(&self) -> watch::Receiver<Option<(i32, String)>> {
        self.inner.retired.subscribe()
    }

    /// Called when this node was elected leader of the group.
    pub(crate) fn leads(&self, group: GroupId, term: u64) {
        let now = Instant::now();
        let led_before = self.inner.elections.lock().leaderless_since(group).unwrap_or(now);
        self.inner.isrs.lock().begin(group, term, led_before, now);
        let members = self.groups().and_then(|groups| groups.get(group));
        let (mut voters, read_replicas) =
            members.as_ref().map_or_default(|g| (g.voters(), g.read_replicas()));
        voters.retain(|voter| !members.as_ref().is_some_and(|g| self.is_obstructed(g, voter.broker())));
        let mut isr = self.reachable_since(&voters, led_before, now);
        isr.insert(isr.partition_point(|broker| *broker < self.inner.me), self.inner.me);
        self.claim(group, term, isr, self.reachable_since(&read_replicas, led_before, now));
        self.check_leader(group);
        self.inner.elections_won.fetch_add(1, Ordering::Relaxed);
        debug!(group, term, "leads");
    }

    /// Called when this node no longer leads the group.
    pub(crate) fn renounces(&self, group: GroupId, term: u64) {
        self.inner.isrs.lock().forget(group);
        self.withdraw_claim(group, term);
    }

    fn withdraw_claim(&self, group: GroupId, term: u64) {
        self.inner.claims.write().renounce(group, term);
        // The driver must look even if this node had not claimed the group yet: as far as this node knows, the group
        // has no leader.
        self.check_leader(group);
        self.wake();
    }

    /// Has the driver check whether the group has a leader: it has started or stopped here, or its claim has changed.
    pub(crate) fn check_leader(&self, group: GroupId) {
        self.inner.sweeps.lock().note([group]);
    }

    /// Takes in the claims of a peer. If they are `complete`, they replace all its earlier ones.
    fn merge(&self, peer: i32, complete: bool, leaderships: Vec<wire::Leadership>) {
        let groups: Vec<GroupId> = leaderships.iter().map(|claim| claim.group).collect();
        let lost = self.inner.claims.write().merge(peer, complete, leaderships);
        if complete {
            self.inner.sweeps.lock().note_all();
        } else {
            self.inner.sweeps.lock().note(groups);
        }
        self.lose(lost);
    }

    /// Ends this node's leaderships of groups that other nodes lead in later terms. Raft reports this only to
    /// members: a node that was paused while its replica was moved away would never learn of it, and would
    /// give clients a stale log end offset.
    fn lose(&self, lost: Vec<(GroupId, u64)>) {
        let Some(groups) = self.groups().filter(|_| !lost.is_empty()) else { return };
        for (id, term) in lost {
            let Some(group) = groups.get(id).filter(|group| group.elected() == Some(term)) else { continue };
            group.abandon_term(term);
            self.step_down(&group, term);
        }
    }

    /// Stops leading the group in that term, and returns whether this node led it until now.
    fn step_down(&self, group: &Group, term: u64) -> bool {
        let is_news = group.step_down(Some(term));
        if is_news {
            self.renounces(group.id(), term);
        }
        is_news
    }

    /// Called when the group has left this node.
    pub(crate) fn forget(&self, group: GroupId) {
        self.inner.isrs.lock().forget(group);
        self.inner.claims.write().forget(group);
    }

    fn claim(&self, group: GroupId, term: u64, isr: Vec<i32>, read_isr: Vec<i32>) {
        let is_news = self.inner.claims.write().claim(group, term, isr, read_isr);
        if is_news {
            self.check_leader(group);
            self.wake();
        }
    }

    fn wake(&self) {
        self.inner.wake.notify_one();
        self.notify_changed();
    }

    fn notify_changed(&self) {
        self.inner.generation.fetch_add(1, Ordering::Release);
        self.inner.changed.notify_waiters();
    }

    /// The other brokers with these replicas that have been reachable since `since` without a break, in ascending order.
    fn reachable_since(&self, replicas: &[RaftNodeId], since: Instant, now: Instant) -> Vec<i32> {
        let contacts = self.inner.contacts.lock();
        let stayed = |broker: &i32| contacts.reachable_since(*broker, now).is_some_and(|back| back <= since);
        let others = replicas.iter().map(|v| v.broker()).filter(|b| *b != self.inner.me);
        let mut brokers: Vec<i32> = others.filter(stayed).collect();
        brokers.sort_unstable();
        brokers
    }
}

impl PeerEvents for Liveness {
    fn link_changed(&self, peer: i32, class: Class, state: LinkState) {
        if let Some(groups) = self.groups().filter(|_| state == LinkState::Up) {
            // This includes groups in which this node has stepped down: it leads them again once the other
            // voters answer.
            groups.awake(|_| true).iter().filter(|g| g.elected().is_some()).for_each(|g| g.reachable(peer));
        }
        if class == Class::Control && !self.inner.is_closing.load(Ordering::SeqCst) {
            self.inner.contacts.lock().link_changed(peer, state, Instant::now());
            self.inner.wake.notify_one();
        }
    }

    fn session_started(&self, peer: i32) {
        self.inner.contacts.lock().session_started(peer, Instant::now());
    }

    fn session_ended(&self, peer: i32) {
        if self.inner.is_closing.load(Ordering::SeqCst) {
            return;
        }
        self.inner.contacts.lock().session_ended(peer, Instant::now());
        self.inner.wake.notify_one();
    }

    fn gossip(&self, peer: i32, gossip: Gossip) {
        let new_room = self.inner.disk_pressure.note(peer, gossip.room());
        let Gossip { leaderships, hears, sent_at, acked_sent_at, hearsay, room: _, condition, is_stopping } =
            gossip;
        self.inner.progress.note_report(peer, condition);
        let hears: Vec<i32> = hears.into_iter().map(|broker| broker as i32).collect();
        let now = Instant::now();
        let acked_sent_at = match (sent_at, acked_sent_at) {
            // An older build does not say which gossip has reached it.
            (0, _) => Some(now),
            (_, 0) => None,
            (_, at) => Some(now.min(self.inner.began + Duration::from_millis(at))),
        };
        let (first_of_session, hears_others) = {
            let mut contacts = self.inner.contacts.lock();
            let me = &self.inner.me;
            if hears.contains(me) && contacts.hears(peer).is_some_and(|before| !before.contains(me)) {
                // When a cut heals, stale relayed claims may arrive after this node's own and replace them.
                contacts.resend_all_claims(peer, now);
            }
            let hears_others = contacts.hears(peer) != Some(&*hears);
            let said = PeerContacts { hears, acked_sent_at, sent_at, is_stopping };
            (contacts.heard(peer, said, now), hears_others)
        };
        let is_news = first_of_session || !leaderships.is_empty();
        if is_news {
            self.merge(peer, first_of_session, leaderships);
        }
        for Hearsay { broker, leaderships } in hearsay {
            let of = broker as i32;
            if of != self.inner.me && !self.is_reachable(of) {
                self.merge(of, true, leaderships);
                self.notify_changed();
            }
        }
        if hears_others {
            // If the peer no longer hears a leader, a majority may have lost that leader.
            self.wake();
        } else if is_news || new_room {
            self.notify_changed();
        }
    }

    fn leader_heard(&self, group: GroupId) -> Option<i32> {
        let claimed = self.inner.claims.read().leadership(group).map(|l| l.leader);
        claimed.filter(|leader| self.is_reachable(*leader))
    }

    fn retired(&self, peer: i32, reason: &str) {
        self.inner.retired.send_replace(Some((peer, reason.to_owned())));
    }

    fn disconnected(&self, peer: i32) {
        self.inner.contacts.lock().forget(peer, Instant::now());
        self.inner.disk_pressure.forget(peer);
        self.inner.progress.note_report(peer, None);
        self.wake();
    }
}

#[cfg(test)]
mod tests;
