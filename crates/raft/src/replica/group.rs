//! One Raft group on this node, awake, in the steady state or quiesced.
//!
//! openraft ends a group's task, its *core*, permanently at the first error of its storage: when an entry
//! that the state machine needs cannot be read or applied, when an append is rejected, or when the process
//! may open no more files. Such a group neither leads nor votes. [`Groups`](crate::Groups) then removes it
//! from the running groups, informs the peers that this node no longer leads it, and notifies the layer that
//! started it, which may start it again.
//!
//! Must never: lead without having applied everything committed before its term (a proposal is only accepted for
//! the term that its proposer believes in, and callers wait for [`Group::leads`] and the term's first entry).

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock, Weak};
use std::time::Duration;

use arc_swap::ArcSwap;
use bytes::Bytes;
use openraft::raft::{TransferLeaderRequest, VoteRequest};
use parking_lot::Mutex;
use tokio::runtime::Handle;
use tokio::sync::watch;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use super::confirmation::Confirmations;
use super::executor::{Attachment, Continuation, Event, Executor};
use super::instance::Raft;
use super::node::Node;
use super::phases::Status;
use super::replication::SharedMoment;
use crate::codec::vote_of;
use crate::core::View;
use crate::core::membership::Members;
use crate::storage::bootstrap::skip_limit;
use crate::storage::flushes::Flushes;
use crate::storage::machine::Machine;
use crate::transport::{Class, Link};
use crate::types::{GroupId, RaftNodeId, StoredMembership, Vote, log_id};
use chronik_wal::{GroupLog, Vote as DurableVote};

/// The vote that this node last made durable while running.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Voted {
    pub(crate) term: u64,
    pub(crate) node: RaftNodeId,
    /// Whether that replica is known to lead, because a majority has voted for it.
    pub(crate) leads: bool,
    pub(crate) at: Instant,
}

impl Voted {
    pub(crate) fn now(vote: &Vote) -> Self {
        let node = RaftNodeId::from_raw(vote.leader_id.voted_for);
        Self { term: vote.leader_id.term, node, leads: vote.committed, at: Instant::now() }
    }
}

/// The term in which this node was elected but has stepped down, if there is one.
pub(crate) type SteppedDown = watch::Sender<Option<u64>>;

/// Counts this node as having stepped down in a term that others have ended, unless it has done so in a later
/// one.
pub(crate) fn deposed(stepped_down: &SteppedDown, term: u64) {
    stepped_down.send_if_modified(|stepped_down| {
        let is_news = stepped_down.is_none_or(|known| known < term);
        if is_news {
            *stepped_down = Some(term);
        }
        is_news
    });
}

/// One Raft group on this node.
pub struct Group {
    id: GroupId,
    me: RaftNodeId,
    /// The brokers that should lead, the most preferred first.
    preference: ArcSwap<Vec<i32>>,
    /// The learners that stay learners and serve reads.
    read_replicas: Mutex<Vec<RaftNodeId>>,
    pub(crate) node: Weak<dyn Node>,
    pub(super) executor: Mutex<Executor>,
    pub(super) status: Mutex<Status>,
    /// Held while an instance is started or stopped.
    pub(crate) transition: tokio::sync::Mutex<()>,
    /// Keeps the leader's messages in their order while they wait for the group to wake. Proposals wait here too while
    /// the group enters the steady state.
    pub(crate) appends_in_order: tokio::sync::Mutex<()>,
    pub(crate) machine: Machine,
    log: GroupLog,
    pub(crate) flushes: Arc<Flushes>,
    /// Those of the runtime on which the entries of a leader arrive.
    pub(crate) follower_flushes: Arc<Flushes>,
    pub(crate) voted: Arc<Mutex<Option<Voted>>>,
    pub(crate) stepped_down: SteppedDown,
    pub(crate) confirmations: Confirmations,
    /// Each waiting proposer holds a clone.
    pub(crate) proposers: Arc<()>,
    /// The newest term in which a leadership transfer to every other voter failed; 0 if there is none.
    abandoned_term: AtomicU64,
    /// Cancelled when the group ends. Quiescing does not end it.
    end: CancellationToken,
    pub(crate) why_ended: OnceLock<String>,
    /// The replicas that have reported their log as damaged.
    damaged: Mutex<BTreeSet<RaftNodeId>>,
    pub(crate) runtime: Handle,
    /// The election timeout. A voter that has not taken over the leadership within this time counts as having declined.
    pub(crate) election_timeout: Duration,
    pub(crate) started: SharedMoment,
}

/// What is needed to make a [`Group`].
pub(crate) struct Parts {
    pub(crate) id: GroupId,
    pub(crate) me: RaftNodeId,
    pub(crate) preference: Vec<i32>,
    pub(crate) node: Weak<dyn Node>,
    pub(crate) machine: Machine,
    pub(crate) log: GroupLog,
    /// Of the runtime that the group is to run on.
    pub(crate) flushes: Arc<Flushes>,
    /// Those of the runtime on which the entries of a leader arrive.
    pub(crate) follower_flushes: Arc<Flushes>,
    pub(crate) election_timeout: Duration,
}

impl Group {
    /// Creates a quiesced group.
    pub(crate) fn new(parts: Parts) -> Self {
        let Parts { id, me, preference, node, machine, log, flushes, follower_flushes, election_timeout } =
            parts;
        Self {
            id,
            me,
            preference: ArcSwap::from_pointee(preference),
            read_replicas: Mutex::default(),
            node,
            executor: Mutex::new(Executor::new(me)),
            status: Mutex::new(Status::new(machine.membership())),
            transition: tokio::sync::Mutex::default(),
            appends_in_order: tokio::sync::Mutex::default(),
            machine,
            log,
            runtime: flushes.runtime().clone(),
            flushes,
            follower_flushes,
            voted: Arc::default(),
            stepped_down: SteppedDown::new(None),
            confirmations: Confirmations::default(),
            proposers: Arc::default(),
            abandoned_term: AtomicU64::new(0),
            end: CancellationToken::new(),
            why_ended: OnceLock::new(),
            damaged: Mutex::default(),
            election_timeout,
            started: SharedMoment::now(),
        }
    }

    /// The runtime that the group runs on. Proposing from it wakes no other thread.
    pub fn runtime(&self) -> &Handle {
        &self.runtime
    }

    /// The group's id.
    pub fn id(&self) -> GroupId {
        self.id
    }

    /// The Raft id of this node's replica.
    pub fn me(&self) -> RaftNodeId {
        self.me
    }

    /// The voters by the newest membership entry in this node's log, the preferred leader first.
    pub fn voters(&self) -> Vec<RaftNodeId> {
        let preference = self.preference.load();
        let rank = |v: &RaftNodeId| preference.iter().position(|b| *b == v.broker()).unwrap_or(usize::MAX);
        let mut voters: Vec<RaftNodeId> = self.members().voters().into_iter().collect();
        voters.sort_by_key(rank);
        voters
    }

    /// Sets which brokers should lead, the most preferred first.
    pub fn prefer(&self, brokers: Vec<i32>) {
        if **self.preference.load() != brokers {
            self.preference.store(Arc::new(brokers));
        }
    }

    /// Sets which learners are read replicas. The leader reports whether they are in sync.
    pub fn set_read_replicas(&self, replicas: Vec<RaftNodeId>) {
        let has_changed = {
            let mut known = self.read_replicas.lock();
            std::mem::replace(&mut *known, replicas) != *known
        };
        if has_changed && let Some(node) = self.node.upgrade() {
            node.common().liveness.voters_changed(self.id());
        }
    }

    pub(crate) fn read_replicas(&self) -> Vec<RaftNodeId> {
        self.read_replicas.lock().clone()
    }

    /// The members by the newest membership entry in this node's log.
    pub fn members(&self) -> Members {
        let (stored, committed) = self.membership();
        let membership = stored.membership();
        let id = |id: &u64| RaftNodeId::from_raw(*id);
        Members {
            voter_sets: membership
                .get_joint_config()
                .iter()
                .map(|set| set.iter().map(id).collect())
                .collect(),
            learners: membership.learner_ids().map(RaftNodeId::from_raw).collect(),
            committed,
        }
    }

    /// The newest membership entry, and whether it is committed.
    fn membership(&self) -> (Arc<StoredMembership>, bool) {
        let reported = self.instance().map(|instance| {
            instance
                .metrics(|m| (m.membership_config.clone(), *m.membership_config.log_id() <= m.last_applied))
        });
        // An instance that has just started has not reported any members yet.
        reported
            .filter(|(stored, _)| stored.log_id().is_some())
            .unwrap_or_else(|| (self.status.lock().membership.clone(), true))
    }

    /// Whether the voters for which `heard` returns true are a majority. During a joint change they must be a majority
    /// of both voter sets.
    pub fn is_majority(&self, heard: impl Fn(RaftNodeId) -> bool) -> bool {
        let (stored, _) = self.membership();
        let sets = stored.membership().get_joint_config();
        let of = |set: &BTreeSet<u64>| set.iter().filter(|id| heard(RaftNodeId::from_raw(**id))).count();
        sets.iter().all(|set| 2 * of(set) > set.len())
    }

    /// The size in bytes of the snapshot that followers receive if they lack purged entries; `None` while nothing has
    /// been purged.
    pub fn snapshot_bytes(&self) -> Option<u64> {
        self.machine.base_bytes()
    }

    /// When the state in that snapshot was taken, in milliseconds since 1970.
    pub fn snapshot_at_ms(&self) -> Option<i64> {
        self.machine.base_taken_at_ms()
    }

    /// The term and index of the last entry that is applied here.
    pub fn applied(&self) -> Option<(u64, u64)> {
        self.machine.applied_id().map(|id| (id.leader_id.term, id.index))
    }

    /// The group's log in the WAL.
    pub fn log(&self) -> &GroupLog {
        &self.log
    }

    /// The newest term that this node has voted in since it started, and the leader of that term; `None` while that
    /// leader is not known.
    pub fn leader(&self) -> Option<(u64, RaftNodeId)> {
        self.voted.lock().filter(|v| v.leads).map(|v| (v.term, v.node))
    }

    /// The other replica that this one last voted for or accepted as leader since it started, and when it did so.
    pub(crate) fn voted_for(&self) -> Option<(RaftNodeId, Instant)> {
        self.voted.lock().filter(|v| v.node != self.me).map(|v| (v.node, v.at))
    }

    /// The other replica that this one last followed. It is read from the durable vote, so it is known even after a
    /// restart of this node. The leader's claims in its gossip would not do, because a leader that has restarted claims
    /// nothing. `None` once this replica has voted for another candidate.
    pub(crate) fn last_leader(&self) -> Option<RaftNodeId> {
        self.vote_followed().map(|vote| RaftNodeId::from_raw(vote.leader))
    }

    /// The durable vote, if this replica follows another one by it.
    pub(crate) fn vote_followed(&self) -> Option<DurableVote> {
        self.log.state().vote.filter(|v| v.committed && v.leader != self.me.raw())
    }

    /// The term that this node leads, if it does: it was elected in that term, knows of no later one, and hears a
    /// majority of the voters.
    pub fn leads(&self) -> Option<u64> {
        self.elected().filter(|term| *self.stepped_down.borrow() != Some(*term))
    }

    /// The newest term known here, if this node was elected in it. Unlike [`Group::leads`], this includes a leader that
    /// is cut off from the other voters.
    pub(crate) fn elected(&self) -> Option<u64> {
        self.leader().filter(|(_, node)| *node == self.me).map(|(term, _)| term)
    }

    /// Abandons the leadership of that term: openraft accepts no more proposals in it, or another node has
    /// taken over. If none has, the other voters must elect a leader.
    pub(crate) fn abandon_term(&self, term: u64) {
        self.abandoned_term.store(term, Ordering::Release);
    }

    /// Whether the leadership of that term was abandoned.
    pub(crate) fn is_abandoned(&self, term: u64) -> bool {
        self.abandoned_term.load(Ordering::Acquire) == term
    }

    /// How long ago this replica last voted or accepted a leader; zero if it has not done so since it started.
    pub(crate) fn led_for(&self) -> Duration {
        self.voted.lock().map_or(Duration::ZERO, |v| v.at.elapsed())
    }

    /// Sets the term in which this node has stepped down, although it was elected. [`Group::leads`] is `None`
    /// for that term until another value is set. Returns whether the value has changed.
    pub(crate) fn step_down(&self, term: Option<u64>) -> bool {
        self.stepped_down.send_if_modified(|stepped_down| std::mem::replace(stepped_down, term) != term)
    }

    /// Waits until this node, elected in that term, has stepped down, or until others have ended that term an
    /// election timeout ago: a node that hears of a later term may hear nothing else of it. Outstanding
    /// proposals may still be committed.
    pub async fn steps_down(&self, term: u64) {
        let mut stepped_down = self.stepped_down.subscribe();
        if stepped_down.wait_for(|stepped_down| *stepped_down == Some(term)).await.is_err() {
            std::future::pending::<()>().await;
        }
    }

    /// Makes this replica a candidate, unless a quorum still hears a leader (pre-vote).
    pub(crate) fn elect(self: &Arc<Self>) {
        self.spawn_command(|raft| async move { drop(raft.trigger().elect(true).await) });
    }

    /// Makes this replica a candidate even if the lease of the lost leader has not expired yet. openraft gets
    /// the request by which that leader would have handed over its leadership. This is safe: the lease only
    /// spares the group needless elections, and votes and logs decide as always.
    pub(crate) fn take_over(self: &Arc<Self>) {
        let Some(vote) = self.vote_followed() else { return self.elect() };
        let from = vote_of(vote.term, vote.leader, true);
        let request = TransferLeaderRequest::new(from, self.me.raw(), None);
        self.spawn_command(|raft| async move { drop(raft.handle_transfer_leader(request).await) });
    }

    /// The greatest term that this leader can [skip to](Self::skip_to_term), so that a recovery from any
    /// member's log still begins in a later one. `None` if it does not lead, or a member lags by too many terms.
    pub fn skippable_term(&self) -> Option<u64> {
        let led = self.leads().filter(|_| self.voters().contains(&self.me))?;
        let term_at = |index: Option<u64>| Some(self.log().id_at(index?).ok()??.term);
        let terms = self.replication()?.followers.into_iter().map(|it| term_at(it.matched).unwrap_or(0));
        Some(skip_limit(terms.fold(led, u64::min))).filter(|limit| *limit > led)
    }

    /// Makes this leader stand for election in the term after `term`, or after [`Self::skippable_term`] if that
    /// is less. Returns the skipped term; `None` if there is no election.
    ///
    /// openraft counts terms one by one, so the replica first votes in `term` for a candidate that does not
    /// exist, and then takes over from it. This is safe: Raft allows terms without a leader, and the election
    /// is an ordinary one.
    pub fn skip_to_term(self: &Arc<Self>, term: u64) -> Option<u64> {
        let term = term.min(self.skippable_term()?);
        self.leads().filter(|led| *led < term)?;
        // Incarnations are counted from 1.
        let vote = vote_of(term, RaftNodeId::new(self.me.broker(), 0).raw(), false);
        let mut request = VoteRequest::new(vote, Some(log_id(term, 0)));
        request.leadership_transfer = true;
        let transfer = TransferLeaderRequest::new(vote, self.me.raw(), None);
        self.spawn_command(|raft| async move {
            if raft.vote(request).await.is_ok_and(|response| response.vote_granted) {
                drop(raft.handle_transfer_leader(transfer).await);
            }
        });
        Some(term)
    }

    /// Resumes replication to a broker that can be reached again, without waiting for the end of openraft's backoff.
    pub(crate) fn reachable(self: &Arc<Self>, broker: i32) {
        if self.heartbeat_in_steady_state(|to| to.broker() == broker) {
            return;
        }
        let Some(instance) = self.instance() else { return };
        let members = self.members();
        let all = members.voters().into_iter().chain(members.learners);
        let targets: Vec<u64> = all.filter(|v| v.broker() == broker).map(RaftNodeId::raw).collect();
        self.runtime.spawn(async move { drop(instance.raft.trigger().reset_backoff(targets).await) });
    }

    /// Sends one heartbeat to the followers, which tells them that this node leads, and what is committed.
    pub(crate) fn heartbeat(self: &Arc<Self>) {
        if !self.heartbeat_in_steady_state(|to| self.is_available(to)) {
            self.spawn_command(|raft| async move { drop(raft.trigger().heartbeat().await) });
        }
    }

    /// Sends a heartbeat to the selected followers, and returns whether that was possible without openraft.
    fn heartbeat_in_steady_state(self: &Arc<Self>, is_selected: impl Fn(RaftNodeId) -> bool + Sync) -> bool {
        !matches!(self.step(Event::Heartbeat(&is_selected), Attachment::None), Continuation::Delegate)
    }

    /// Whether a selected follower of this steady or quiesced leader is sent nothing until it responds to a heartbeat.
    pub(crate) fn needs_heartbeat(&self, is_selected: impl Fn(RaftNodeId) -> bool) -> bool {
        self.executor.lock().core.needs_heartbeat(is_selected)
    }

    /// See [`Cluster::latency`](super::node::Cluster::latency).
    pub(super) fn latency(&self, to: RaftNodeId) -> Duration {
        self.node.upgrade().map_or(Duration::ZERO, |node| node.common().liveness.latency(to.broker()))
    }

    /// Drops the unsent entries of a leader that has lost its term. The next leader sends them.
    pub(crate) fn discard_unsent(&self) {
        let members = self.members();
        for to in members.voters().into_iter().chain(members.learners) {
            if let Some(link) = self.link(to, Class::Bulk) {
                link.discard(self.id, to.raw());
            }
        }
    }

    pub(super) fn link(&self, to: RaftNodeId, class: Class) -> Option<Link> {
        self.node.upgrade()?.common().peers.link(to.broker(), class)
    }

    /// Wakes the group and gives it a command, without waiting for either.
    fn spawn_command<F: Future<Output = ()> + Send>(
        self: &Arc<Self>,
        command: impl FnOnce(Raft) -> F + Send + 'static,
    ) {
        let group = self.clone();
        self.runtime.spawn(async move {
            if let Ok(instance) = group.awake().await {
                command(instance.raft.clone()).await;
            }
        });
    }

    /// The state machine's state and position, for a WAL checkpoint.
    pub(crate) fn checkpoint(&self) -> Bytes {
        self.machine.checkpoint()
    }

    /// Whether the group has ended: it does nothing any more.
    pub fn has_ended(&self) -> bool {
        self.end.is_cancelled()
    }

    /// Waits until the group has ended, and returns the reason.
    pub async fn ended(&self) -> String {
        self.end.cancelled().await;
        self.why_ended.get().cloned().unwrap_or_default()
    }

    /// Ends a group that has no running instance, permanently.
    pub(crate) fn finish(&self, why: String) {
        drop(self.why_ended.set(why));
        self.end.cancel();
        self.executor.lock().end(self);
        self.machine.fail_responses_after(None);
        if let Some(node) = self.node.upgrade() {
            node.take_out_if_ended(self);
        }
    }

    /// Gives up the leadership after the core has ended. Returns the term that this node led, if it did.
    pub(crate) fn resign(&self) -> Option<u64> {
        self.voted.lock().take().filter(|v| v.leads && v.node == self.me).map(|v| v.term)
    }

    /// Records that a replica has reported its log as damaged. The leadership is not offered to such a replica.
    pub fn note_damaged(&self, replica: RaftNodeId) {
        self.damaged.lock().insert(replica);
    }

    /// Whether the replica has reported its log as damaged.
    pub fn is_damaged(&self, replica: RaftNodeId) -> bool {
        self.damaged.lock().contains(&replica)
    }

    /// Ends the group's tasks.
    pub async fn shutdown(&self) {
        let _transition = self.transition.lock().await;
        let Some(instance) = self.instance() else { return self.finish("it was stopped".into()) };
        drop(instance.raft.shutdown().await);
        self.finish(instance.why_ended());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_term_that_others_have_ended_does_not_hide_that_this_node_stepped_down_in_a_later_one() {
        let stepped_down = SteppedDown::new(None);
        deposed(&stepped_down, 3);
        assert_eq!(*stepped_down.borrow(), Some(3));
        stepped_down.send_replace(Some(7));
        deposed(&stepped_down, 5);
        assert_eq!(*stepped_down.borrow(), Some(7));
    }
}
