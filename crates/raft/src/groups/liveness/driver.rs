//! The driver's task. Every half heartbeat interval, and whenever it is woken, the driver checks which nodes
//! have died, campaigns in groups that have lost their leader, and gossips this node's leaderships.
//!
//! A leader that cannot reach a majority of its voters cannot commit, and the other voters elect a new
//! leader. The old leader steps down so that its clients move to other nodes. When it reaches a majority
//! again, it sends a heartbeat and resumes leading if they still follow it. Gossip is not enough for that
//! check: a later leader that has died or stepped down claims nothing. A leader that cannot commit for another
//! reason ([`progress`](super::progress)) steps down and resumes in the same way.
//!
//! The peers' gossip is processed on the same thread. While thousands of groups lack a leader a check takes
//! milliseconds, and each newly elected leader triggers one. The driver therefore rests after each check, so that the
//! thread is free most of the time.
//!
//! Must never: wait for a peer or for a group. The driver starts what has to be done, and continues.

use std::time::Duration;

use tokio::time::Instant;
use tracing::{info, warn};

use super::disk_pressure::room_to_wire;
use super::{Liveness, Pause};
use crate::core::liveness::contacts::Contact;
use crate::core::liveness::heartbeats::HeartbeatQueue;
use crate::core::liveness::isr_schedule::{Due, IsrSchedule};
use crate::core::liveness::quiesced::QuiescedGroups;
use crate::core::{Progress, Replication};
use crate::groups::Groups;
use crate::replica::group::Group;
use crate::transport::link::Link;
use crate::transport::{Class, Peers};
use crate::types::{GroupId, METADATA_GROUP, RaftNodeId};
use crate::wire::Gossip;
use crate::wire::envelope::Body;

/// How long the driver rests after a check, as a multiple of the time that the check took.
const REST: u32 = 3;

/// Detects pauses of this thread or the whole machine. No gossip can be received during a pause, so it must
/// not count as the peers' silence.
struct PauseDetector {
    checked: Instant,
    /// The longest time between two checks that is not taken for a pause.
    timeout: Duration,
}

impl PauseDetector {
    /// How long the pause was, if there was one since the last check.
    fn check(&mut self, now: Instant) -> Option<Duration> {
        let pause = now.duration_since(std::mem::replace(&mut self.checked, now));
        (pause > self.timeout).then_some(pause)
    }
}

/// The result of checking a group's ISR.
#[derive(Default)]
struct IsrCheck {
    /// This node has stepped down just now.
    has_stepped_down: bool,
    /// A returned follower has not responded yet, a follower lags behind a quiesced leader or is paused by a steady one,
    /// or this node must confirm that it may lead again.
    needs_heartbeat: bool,
    /// The next check may give another result, even if the group is quiesced and no peer's reachability
    /// changes.
    may_change: bool,
}

impl Liveness {
    /// Runs the driver until `stop` resolves.
    pub async fn run(self, peers: Peers, stop: impl Future<Output = ()>) {
        let work = async {
            let mut schedule = IsrSchedule::new(self.inner.timing.election * 2);
            let mut heartbeats = HeartbeatQueue::new(self.inner.timing.heartbeat * 2);
            let mut quiesced = QuiescedGroups::default();
            let mut tick = tokio::time::interval(self.inner.timing.heartbeat / 2);
            tick.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
            let mut rested = Instant::now();
            let mut beat: u64 = 0;
            let timeout = self.inner.timing.election / 2;
            let mut pauses = PauseDetector { checked: Instant::now(), timeout };
            loop {
                let called = async {
                    // A timer may take a millisecond even if its moment has passed.
                    if rested > Instant::now() {
                        tokio::time::sleep_until(rested).await;
                    }
                    self.inner.wake.notified().await;
                };
                let beats = tokio::select! { _ = tick.tick() => true, () = called => false };
                if let Some(pause) = pauses.check(Instant::now()) {
                    info!(?pause, "this node was paused and could not receive heartbeats");
                    self.inner.contacts.lock().discount_pause(pause);
                    let mut longest = self.inner.longest_pause.lock();
                    *longest = longest.max(Some(Pause { length: pause, end: Instant::now() }));
                }
                self.notice_changes_of_contact(&peers);
                let began = Instant::now();
                if began >= rested {
                    if !beats {
                        // The gossip goes out before the elections, because other nodes may need it before they take
                        // over from a lost leader.
                        self.gossip_to_all(&peers, false);
                    }
                    self.hold_elections();
                    rested = Instant::now() + began.elapsed() * REST;
                }
                beat += u64::from(beats);
                if beats && beat.is_multiple_of(2) {
                    if self.check_progress() {
                        quiesced.forget_contacts();
                        self.route_calls(&peers, peers.ids());
                    }
                    let has_expired = self.inner.claims.write().expire_former(self.inner.timing.heartbeat);
                    if has_expired {
                        self.notify_changed();
                    }
                    let due = schedule.next(self.reachable(&peers));
                    let due = if self.inner.progress.has_faults() { Due::All } else { due };
                    let changed = std::mem::take(&mut *self.inner.changed_voters.lock());
                    for group in &changed {
                        quiesced.add(*group);
                    }
                    self.update_isrs(
                        |group| due.includes(group) || changed.contains(&group),
                        &mut quiesced,
                        &mut heartbeats,
                    );
                    self.gossip_to_all(&peers, true);
                }
            }
        };
        tokio::select! { () = work => {}, () = stop => {} }
    }

    fn notice_changes_of_contact(&self, peers: &Peers) {
        let changes = self.inner.contacts.lock().changes(Instant::now());
        for change in &changes {
            match (change.reachable, change.contact) {
                (true, _) => info!(peer = change.peer, "in contact with a node"),
                (false, _) if self.is_stopping(change.peer) => {
                    info!(peer = change.peer, "a node has stopped");
                }
                (false, Contact::Good) => {
                    warn!(peer = change.peer, "Raft election timeout: lost contact with a node");
                }
                (false, contact) => warn!(peer = change.peer, ?contact, "lost contact with a node"),
            }
            if let Some(link) = peers.link(change.peer, Class::Control) {
                link.set_responsive(change.reachable);
            }
        }
        if !changes.is_empty() {
            self.route_calls(peers, changes.iter().map(|change| change.peer));
        }
    }

    /// Keeps calls off those bulk streams to these peers on which no response is expected.
    fn route_calls(&self, peers: &Peers, changed: impl IntoIterator<Item = i32>) {
        for peer in changed {
            if let Some(link) = peers.link(peer, Class::Bulk) {
                link.set_responsive(self.can_replicate(self.me(), peer));
            }
        }
        self.notify_changed();
    }

    fn gossip_to_all(&self, peers: &Peers, even_if_nothing_new: bool) {
        let version = self.inner.claims.read().version();
        let (heard, is_news) = self.inner.contacts.lock().say(Instant::now());
        for peer in peers.ids() {
            let Some(link) = peers.link(peer, Class::Control).filter(Link::is_up) else { continue };
            // Gossip needs no responses, but votes and calls do. Without gossip, both nodes see the cut.
            if self.inner.progress.loses_responses(peer) {
                continue;
            }
            let sent_version = self.inner.contacts.lock().note_sent(peer, version, Instant::now());
            if sent_version < version || is_news || even_if_nothing_new {
                link.notify(METADATA_GROUP, Body::Gossip(self.gossip_to(peer, sent_version, &heard)));
            }
        }
    }

    fn gossip_to(&self, peer: i32, sent_version: u64, heard: &[i32]) -> Gossip {
        let claims = self.inner.claims.read();
        let mut contacts = self.inner.contacts.lock();
        let unheard = contacts.unheard_by(peer, heard, |of| claims.version_of(of));
        Gossip {
            leaderships: claims.news_since(sent_version),
            hears: heard.iter().map(|peer| *peer as u32).collect(),
            // Never 0, which stands for an older build.
            sent_at: self.inner.began.elapsed().as_millis() as u64 + 1,
            acked_sent_at: contacts.last_sent_at(peer),
            hearsay: unheard.into_iter().map(|of| claims.hearsay(of)).collect(),
            room: room_to_wire(self.room(self.inner.me)).into(),
            condition: self.inner.progress.report_of(self.inner.me),
            is_stopping: self.is_stopping(self.inner.me),
        }
    }

    /// How long each peer has been reachable; `None` for those that are not.
    fn reachable(&self, peers: &Peers) -> Vec<Option<Duration>> {
        let (contacts, now) = (self.inner.contacts.lock(), Instant::now());
        peers.ids().into_iter().map(|peer| contacts.reachable_for(peer, now)).collect()
    }

    /// Computes the ISRs of the groups that this node leads: the awake ones that are due, and the next batch
    /// of quiesced ones. Steps down in groups where a majority is unreachable.
    fn update_isrs(
        &self,
        is_due: impl Fn(GroupId) -> bool,
        quiesced: &mut QuiescedGroups,
        heartbeats: &mut HeartbeatQueue,
    ) {
        let Some(groups) = self.groups() else { return };
        self.note_contacts(&groups, quiesced);
        let (mut unacknowledged, mut left) = (Vec::new(), 0);
        for group in groups.awake(is_due) {
            if groups.note_if_quiesced(&group) {
                quiesced.add(group.id());
                continue;
            }
            let look = self.update_isr(&group);
            left += usize::from(look.has_stepped_down);
            unacknowledged.extend(look.needs_heartbeat.then(|| group.id()));
        }
        left += self.update_quiesced_isrs(&groups, quiesced);
        if left > 0 {
            warn!(
                groups = left,
                "this node leads these groups and hears no majority of their replicas, cannot commit, or could not transfer leadership: stepping down"
            );
        }
        for group in heartbeats.next(&unacknowledged, Instant::now()) {
            if let Some(group) = groups.get(group) {
                group.heartbeat();
            }
        }
    }

    fn note_contacts(&self, groups: &Groups, quiesced: &mut QuiescedGroups) {
        let since = |peer| self.inner.contacts.lock().reachable_since(peer, Instant::now());
        quiesced.note_contacts(groups.peers().ids().into_iter().map(since).collect(), || groups.ids());
    }

    /// Returns in how many of them this node has stepped down.
    fn update_quiesced_isrs(&self, groups: &Groups, quiesced: &mut QuiescedGroups) -> usize {
        let (mut left, mut kept_waiting) = (0, None);
        let in_turn = quiesced.take().into_iter().filter_map(|id| groups.get(id));
        for group in in_turn.filter(|group| group.is_quiesced()) {
            let look = self.update_isr(&group);
            left += usize::from(look.has_stepped_down);
            if look.needs_heartbeat && !group.try_heartbeat_while_quiesced() {
                kept_waiting.get_or_insert(group.id());
            }
            if look.needs_heartbeat || look.may_change {
                quiesced.add(group.id());
            }
        }
        if let Some(first) = kept_waiting {
            quiesced.resume_at(first);
        }
        // A peer may have fallen silent during these checks, and be heard again before the next.
        self.note_contacts(groups, quiesced);
        left
    }

    fn update_isr(&self, group: &Group) -> IsrCheck {
        let Some(term) = group.elected() else { return IsrCheck::default() };
        let replication = group.replication();
        if let Some(replication) = replication.as_ref().filter(|_| !group.is_abandoned(term)) {
            self.note_position(group, term, replication);
        }
        if self.must_yield(group, self.me()) {
            let has_stepped_down = self.step_down(group, term);
            return IsrCheck {
                has_stepped_down,
                needs_heartbeat: false,
                may_change: !group.is_abandoned(term),
            };
        }
        let Some(replication) = replication else { return IsrCheck::default() };
        let now = Instant::now();
        // A follower that gets no entries counts as unreachable, unless the group cannot commit without it.
        let is_blocked = self.is_blocked(group);
        let reachable_since = |broker| {
            let since = self.inner.contacts.lock().reachable_since(broker, now);
            since.filter(|_| is_blocked || !self.is_obstructed(group, broker))
        };
        let is_in_reach = |node: RaftNodeId| reachable_since(node.broker()).is_some();
        let is_heard = self.hears_a_majority(group);
        // A new leader gives the other voters an election timeout to be heard.
        let is_cut_off =
            group.is_abandoned(term) || (!is_heard && group.led_for() > self.inner.timing.election);
        let must_probe =
            !is_cut_off && group.leads().is_none() && !self.is_followed_again(group, &replication, now);
        let in_reach = || replication.followers.iter().filter(|f| is_in_reach(f.node));
        let has_returned = |f: &Progress| f.acked < reachable_since(f.node.broker());
        let needs_heartbeat = must_probe
            || replication.followers.iter().any(has_returned)
            || group.needs_heartbeat(is_in_reach);
        if must_probe {
            return IsrCheck { has_stepped_down: false, needs_heartbeat, may_change: true };
        }
        if is_cut_off {
            return IsrCheck {
                has_stepped_down: self.step_down(group, term),
                needs_heartbeat,
                may_change: false,
            };
        }
        group.step_down(None);
        let (id, read_replicas, mut isrs) = (group.id(), group.read_replicas(), self.inner.isrs.lock());
        let read_isr =
            isrs.look_at_read_replicas((id, term), &read_replicas, &replication, now, reachable_since);
        let isr = isrs.look(id, term, &replication, now, reachable_since);
        drop(isrs);
        let may_catch_up = |f: &Progress| {
            let listed = if f.votes { &isr } else { &read_isr };
            (f.votes || read_replicas.contains(&f.node)) && !listed.contains(&f.node.broker())
        };
        let may_change = !is_heard || is_blocked || in_reach().any(may_catch_up);
        self.claim(id, term, isr, read_isr);
        if group.elected() != Some(term) {
            // This node has lost the group in the meantime, and renounced it before the claim above.
            self.withdraw_claim(group.id(), term);
        }
        IsrCheck { has_stepped_down: false, needs_heartbeat, may_change }
    }

    /// Whether a majority of the voters has responded to a message of this leader that was sent after the
    /// last of them came back.
    fn is_followed_again(&self, group: &Group, replication: &Replication, now: Instant) -> bool {
        let voters = || replication.followers.iter().filter(|follower| follower.votes);
        let back =
            |follower: &Progress| self.inner.contacts.lock().reachable_since(follower.node.broker(), now);
        let last_back = voters().filter_map(back).max();
        let has_responded = |follower: &Progress| last_back.is_some() && follower.acked >= last_back;
        group
            .is_majority(|voter| voter == group.me() || voters().any(|f| f.node == voter && has_responded(f)))
    }
}
