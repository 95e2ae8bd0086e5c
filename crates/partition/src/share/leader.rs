//! The share partitions of one term's leader, and the task that commits their changes and expires their locks.
//!
//! The task works in *rounds*, one at a time. A round commits all changes since the last one in one entry or,
//! if there are none, confirms the leadership. Either proves that no later leader had committed anything when
//! the round began. Without changes and locks the task has no timer, and the Raft group can quiesce.
//!
//! A leader that has stepped down can resume its term. It then still has its locks, and proposes again the
//! entry whose outcome it has not learnt.
//!
//! Must never: report a change as committed before its entry and all earlier ones are.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use chronik_log::share::{Now, ShareLeader, SharePolicy};
use chronik_raft::Group;
use chronik_util::now_ms;
use chronik_util::retry::Backoff;
use chronik_wal::DiskSpaceLevel;
use parking_lot::Mutex;
use tokio::sync::{Notify, oneshot};
use tokio::time::{Instant, sleep_until};

use super::ShareError;
use super::transfer::Suspensions;
use super::turns::Turns;
use crate::LivePartition;
use crate::linger::Urgency;
use crate::proposer::next_permit;

/// The pause after a round that failed although this node still leads, as during a handover.
const RETRY_PAUSE: Duration = Duration::from_millis(20);

pub(super) fn now() -> Now {
    Now { instant: Instant::now().into_std(), wall_ms: now_ms() }
}

/// The outcome of a round.
pub(super) struct Outcome(oneshot::Receiver<()>);

impl Outcome {
    fn among(responders: &mut Vec<oneshot::Sender<()>>) -> Self {
        let (responder, outcome) = oneshot::channel();
        responders.push(responder);
        Self(outcome)
    }

    pub(super) async fn wait(self) -> Result<(), ShareError> {
        self.0.await.map_err(|_| ShareError::NotLeader)
    }
}

/// The share partitions of a leader in one term.
pub(crate) struct Leader {
    pub(super) term: u64,
    /// Locked before the partition's state.
    pub(super) inner: Mutex<Inner>,
    round_due: Notify,
    timer_changed: Notify,
}

pub(super) struct Inner {
    pub(super) core: ShareLeader,
    pub(super) suspensions: Option<Suspensions>,
    /// The groups that have a fetch in progress.
    turns: BTreeMap<Arc<str>, Turns>,
    /// The entry that was proposed and is not known to be committed.
    entry: Option<Bytes>,
    /// When the round in flight began, and the requests that wait for it.
    this_round: Option<(Instant, Vec<oneshot::Sender<()>>)>,
    next_round: Vec<oneshot::Sender<()>>,
    /// When the last successful round began.
    confirmed: Option<Instant>,
    /// When the task wakes next.
    timer: Option<Instant>,
    is_running: bool,
}

impl Inner {
    pub(super) fn turns(&mut self, group: &Arc<str>) -> &mut Turns {
        self.turns.entry(group.clone()).or_default()
    }

    /// The round that commits all changes so far.
    pub(super) fn commit(&mut self) -> Outcome {
        Outcome::among(&mut self.next_round)
    }

    /// The first round that began after `since`; `None` if one has succeeded. The clock only orders events here.
    pub(super) fn confirm(&mut self, since: Instant) -> Option<Outcome> {
        match &mut self.this_round {
            _ if self.confirmed > Some(since) => None,
            Some((began, responders)) if *began > since => Some(Outcome::among(responders)),
            _ => Some(self.commit()),
        }
    }

    pub(super) fn needs_round(&self) -> bool {
        self.entry.is_some() || !self.next_round.is_empty() || self.core.has_changes()
    }

    /// Returns the entry to propose. A repeated entry lacks the changes that requests wait for.
    fn begin_round(&mut self) -> Option<Bytes> {
        if self.entry.is_none() {
            self.entry = self.core.take_entry();
            self.this_round = Some((Instant::now(), std::mem::take(&mut self.next_round)));
        }
        self.entry.clone()
    }

    fn end_round(&mut self) {
        self.entry = None;
        if let Some((began, responders)) = self.this_round.take() {
            self.confirmed = Some(began);
            for responder in responders {
                let _ = responder.send(());
            }
        }
    }

    fn fail_rounds(&mut self) {
        self.this_round = None;
        self.next_round.clear();
    }

    /// Wakes the fetches whose turn it is. Returns when the next offer or lock ends.
    fn offer_turns(&mut self, partition: &LivePartition) -> Option<Instant> {
        let (now, mut next) = (Instant::now(), self.core.next_expiry().map(Instant::from_std));
        self.turns.retain(|group, turns| {
            let has_records = || {
                let is_suspended = self.suspensions.as_ref().is_some_and(|all| all.covers(group));
                let share = self.core.group(group).ok().filter(|_| !is_suspended);
                share
                    .is_some_and(|share| share.next_read(partition.readable_with(&share.policy), 1).is_some())
            };
            next = next.into_iter().chain(turns.offer(now, has_records)).min();
            !turns.is_idle()
        });
        next
    }
}

impl Leader {
    /// Changes the share partitions, and wakes the task and the fetches that this concerns.
    pub(super) fn update<T>(
        self: &Arc<Self>,
        partition: &Arc<LivePartition>,
        change: impl FnOnce(&mut Inner) -> T,
    ) -> T {
        let mut inner = self.inner.lock();
        let result = change(&mut inner);
        if let Some(next) = inner.offer_turns(partition)
            && inner.timer.is_none_or(|timer| next < timer)
        {
            inner.timer = Some(next);
            self.timer_changed.notify_one();
        }
        if inner.needs_round() {
            self.round_due.notify_one();
        }
        if !std::mem::replace(&mut inner.is_running, true) {
            drop(inner);
            match partition.group() {
                Some(group) => {
                    drop(group.runtime().spawn(self.clone().run(partition.clone(), group.clone())));
                }
                None => self.stop(),
            }
        }
        result
    }

    async fn run(self: Arc<Self>, partition: Arc<LivePartition>, group: Arc<Group>) {
        let _essential = chronik_util::panics::Essential("share groups of a partition");
        tokio::select! {
            biased;
            () = group.steps_down(self.term) => {}
            () = self.run_rounds(&partition) => {}
            () = self.run_timer(&partition) => {}
        }
        self.stop();
    }

    fn stop(&self) {
        let mut inner = self.inner.lock();
        inner.is_running = false;
        inner.fail_rounds();
        inner.turns.values_mut().for_each(Turns::dismiss_all);
    }

    async fn run_rounds(&self, partition: &LivePartition) {
        let mut backoff = Backoff::fixed(RETRY_PAUSE);
        loop {
            while !self.inner.lock().needs_round() {
                self.round_due.notified().await;
            }
            // Boxed to keep the task of an idle partition small.
            if Box::pin(self.round(partition)).await {
                self.inner.lock().end_round();
            } else if partition.ready_term() == Some(self.term) {
                self.inner.lock().fail_rounds();
                backoff.pause().await;
            } else {
                return;
            }
        }
    }

    async fn round(&self, partition: &LivePartition) -> bool {
        let has_changes = self.inner.lock().core.has_changes();
        let _permit = if has_changes {
            partition.node.tick.note_arrival(0, Urgency::Urgent);
            Some(next_permit(partition).await)
        } else {
            None
        };
        let entry = self.inner.lock().begin_round();
        match entry {
            Some(entry) => partition.propose_body(self.term, entry.into()).await.is_ok(),
            None => partition.confirm_leadership().await == Some(self.term),
        }
    }

    /// Expires locks, and offers turns when that or a commit has made records available.
    async fn run_timer(self: &Arc<Self>, partition: &Arc<LivePartition>) {
        loop {
            let applied = partition.applied.notified();
            if partition.ready_term() != Some(self.term) {
                return;
            }
            let timer = self.update(partition, |inner| {
                inner.core.expire(now(), |group| partition.share_policy(group));
                inner.timer.take_if(|timer| *timer <= Instant::now());
                inner.timer
            });
            tokio::select! {
                biased;
                () = applied => {}
                () = self.timer_changed.notified() => {}
                () = sleep_until(timer.unwrap_or_else(Instant::now)), if timer.is_some() => {}
            }
        }
    }
}

impl LivePartition {
    /// The share partitions of the term that this node leads, if it can store their changes.
    pub(super) fn lead_shares(&self) -> Result<Arc<Leader>, ShareError> {
        if self.broken().is_some() {
            return Err(ShareError::Unavailable);
        }
        let term = self.ready_term().ok_or(ShareError::NotLeader)?;
        if self.group().is_some_and(|group| group.log().room() == DiskSpaceLevel::Full) {
            return Err(ShareError::DiskFull);
        }
        let mut leader = self.share_leader.lock();
        leader.take_if(|leader| leader.term < term);
        let leader = leader.get_or_insert_with(|| {
            let mut core = ShareLeader::new(self.state.lock().shares());
            self.adopt_locks(term, &mut core);
            let inner = Mutex::new(Inner {
                core,
                suspensions: None,
                turns: BTreeMap::new(),
                entry: None,
                this_round: None,
                next_round: Vec::new(),
                confirmed: None,
                timer: None,
                is_running: false,
            });
            Arc::new(Leader { term, inner, round_due: Notify::new(), timer_changed: Notify::new() })
        });
        Ok(leader.clone())
    }

    /// The share partitions of the term that this node leads, if they can have locks.
    pub(super) fn share_leader_in_use(self: &Arc<Self>) -> Option<Arc<Leader>> {
        let leader = self.share_leader.lock().clone().filter(|leader| self.ready_term() == Some(leader.term));
        let has_inherited = self.inherited_locks.lock().is_some();
        leader.or_else(|| {
            let leader = has_inherited.then(|| self.lead_shares().ok())??;
            // This starts the task that expires the inherited locks, even if no member sends a request.
            leader.update(self, |_| ());
            Some(leader)
        })
    }

    /// Like [`Self::lead_shares`], and waits for a new leader to become ready.
    pub(super) async fn lead_shares_when_ready(&self) -> Result<Arc<Leader>, ShareError> {
        match self.lead_shares() {
            Err(ShareError::NotLeader) if Box::pin(self.ready()).await.is_ok() => self.lead_shares(),
            result => result,
        }
    }

    pub(super) fn share_policy(&self, group: &str) -> Option<SharePolicy> {
        self.node.share_policies.get()?(group)
    }

    /// The offset up to which a share group may read.
    pub(super) fn readable_with(&self, policy: &SharePolicy) -> i64 {
        if policy.read_committed { self.last_stable_offset() } else { self.bounds().1 }
    }
}
