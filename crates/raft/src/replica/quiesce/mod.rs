//! Quiescence: an idle group stops its [`Instance`] of openraft, with all tasks and queues. It keeps its vote
//! and log in the WAL, its state, its members and, on a leader, the followers' progress. New entries take it
//! to the [steady state](super::steady). Anything else that needs Raft *wakes* it, which starts an instance.
//!
//! Each replica decides on its own and does not notify its peers. To them, a quiesced replica is just
//! slightly slow to respond: it forgets no vote or entry, and a leader keeps its term. Consumers read from a
//! quiesced replica without waking it, and quiesced replicas exchange [`heartbeats`] without waking.
//!
//! Must never: quiesce while a caller waits for the instance, while an entry is not applied or not durable,
//! or while a reachable follower lacks one; or run an instance beside another one or beside the steady state.

mod heartbeats;

use std::io;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use futures::FutureExt;
use futures::future::BoxFuture;

use super::group::Group;
use super::instance::{Instance, Use};
use super::steady::Steady;
use crate::codec::id_from_wal;
use crate::core::Replication;
use crate::replica::node::Node;
use crate::storage::log::durable;
use crate::timing::Timing;
use crate::types::{METADATA_GROUP, StoredMembership};

/// Whether a group is awake, and what it remembers of earlier instances.
pub(crate) struct QuiesceState {
    pub(crate) phase: Phase,
    /// The members when the group was started or its last instance ended.
    pub(crate) membership: Arc<StoredMembership>,
    /// The term in which this replica led when its last instance or steady state ended, and its followers' progress.
    pub(crate) led: Option<(u64, Replication)>,
}

pub(crate) enum Phase {
    Awake(Arc<Instance>),
    Steady(Arc<Steady>),
    /// An instance is starting or ending, and the WAL may not have written all that it was given.
    Changing,
    Quiesced,
}

impl QuiesceState {
    /// A group that is quiesced, with these members.
    pub(crate) fn new(membership: StoredMembership) -> Self {
        Self { phase: Phase::Quiesced, membership: Arc::new(membership), led: None }
    }

    fn instance(&self) -> Option<Arc<Instance>> {
        match &self.phase {
            Phase::Awake(instance) => Some(instance.clone()),
            _ => None,
        }
    }

    pub(crate) fn steady(&self) -> Option<Arc<Steady>> {
        match &self.phase {
            Phase::Steady(steady) => Some(steady.clone()),
            _ => None,
        }
    }

    /// Ends the steady state, if the group is in it, and lets no other begin. Returns whether it was.
    pub(crate) fn begin_change(&mut self) -> bool {
        let Phase::Steady(steady) = std::mem::replace(&mut self.phase, Phase::Changing) else { return false };
        self.led = steady.end();
        true
    }
}

impl Group {
    /// Whether the group is quiesced. It then has no tasks and no queues, until the next proposal or message.
    pub fn is_quiesced(&self) -> bool {
        matches!(self.quiesce_state.lock().phase, Phase::Quiesced)
    }

    /// If an instance is starting or ending, waits until it has done so.
    pub(crate) async fn finish_changing(&self) {
        let is_changing = matches!(self.quiesce_state.lock().phase, Phase::Changing);
        if is_changing {
            drop(self.transition.lock().await);
        }
    }

    /// The instance, if the group is awake. Looking at it does not count as a use.
    pub(crate) fn instance(&self) -> Option<Arc<Instance>> {
        self.quiesce_state.lock().instance()
    }

    /// Returns the instance, for which the group is woken if it has none. The call does not suspend if the
    /// group is awake.
    ///
    /// # Errors
    /// Why the group has ended. One that cannot be woken ends.
    pub(crate) async fn awake(self: &Arc<Self>) -> Result<Arc<Instance>, String> {
        self.awake_for(Use::Control).await
    }

    /// Like [`Group::awake`], which stands for [`Use::Control`].
    pub(crate) async fn awake_for(self: &Arc<Self>, purpose: Use) -> Result<Arc<Instance>, String> {
        let instance = match self.instance() {
            Some(instance) => instance,
            // In a task, because openraft must start on the group's runtime, and must not be left half started.
            None => self.runtime.spawn(self.clone().wake()).await.map_err(|e| e.to_string())??,
        };
        instance.note_use(purpose);
        Ok(instance)
    }

    /// Boxed, because the task that this starts may wake the group again.
    fn wake(self: Arc<Self>) -> BoxFuture<'static, Result<Arc<Instance>, String>> {
        async move {
            let _transition = self.transition.lock().await;
            match (self.instance(), self.why_ended.get()) {
                (Some(instance), _) => Ok(instance),
                (None, Some(why)) => Err(why.clone()),
                (None, None) => {
                    let started = self.start_instance().await.map_err(|e| e.to_string());
                    started.inspect_err(|why| self.finish(format!("it could not be woken: {why}")))
                }
            }
        }
        .boxed()
    }

    /// Starts an instance on the current runtime, which must be the group's. No other task may be starting or
    /// ending one.
    pub(crate) async fn start_instance(self: &Arc<Self>) -> io::Result<Arc<Instance>> {
        let was_steady = self.quiesce_state.lock().begin_change();
        if was_steady {
            // openraft counts the whole log as being on this node's disk.
            durable(|done| self.log().settle(done)).await?;
        }
        let groups = self.groups.upgrade().ok_or_else(|| io::Error::other("the node has stopped"))?;
        let instance = Arc::new(Instance::start(self, groups.common()).await?);
        self.quiesce_state.lock().phase = Phase::Awake(instance.clone());
        groups.note_awake(self.id());
        self.runtime.spawn(self.clone().stop_when_unneeded(
            instance.clone(),
            groups.common().timing,
            self.log().state().end,
        ));
        Ok(instance)
    }

    /// Replaces the instance by the steady state when it only replicates, and quiesces the group when it is idle.
    /// `records` is the number of records that the log had when the instance started.
    async fn stop_when_unneeded(self: Arc<Self>, instance: Arc<Instance>, timing: Timing, records: u64) {
        let (mut idle, look) = (Duration::ZERO, timing.election.min(timing.sleep_after));
        loop {
            let earlier = self.log().state().last;
            tokio::select! {
                biased;
                () = instance.end.cancelled() => return self.finish(instance.why_ended()),
                // Every node answers its clients from the metadata, which costs little and must follow at once.
                () = tokio::time::sleep(look), if self.id() != METADATA_GROUP => {}
            }
            let used = instance.take_use();
            let earlier =
                earlier.filter(|_| used == Some(Use::Replication) && self.log().state().last != earlier);
            if let Some(earlier) = earlier
                && self.hand_back(&instance, earlier.index).await
            {
                return;
            }
            idle = if used.is_some() { Duration::ZERO } else { idle + look };
            // More records may follow. A group that woke for an election or a move quiesces again soon, so
            // that few are awake at a time when thousands have such work.
            let enough = if self.log().state().end == records { timing.election } else { timing.sleep_after };
            if idle >= enough && self.quiesce(&instance).await {
                return;
            }
        }
    }

    /// Ends the instance if it has nothing to do, and returns whether it did.
    async fn quiesce(self: &Arc<Self>, instance: &Arc<Instance>) -> bool {
        let Some(groups) = self.groups.upgrade() else { return false };
        let may_stop =
            |led: Option<&_>| self.has_applied_all() && self.followers_are_caught_up(led, &*groups);
        let quiesce = async {
            self.quiesce_state.lock().phase = Phase::Quiesced;
            // The last commit notification may have been dropped with the instance.
            self.runtime.spawn(self.clone().heartbeat_while_quiesced(groups.clone()));
            Some(())
        };
        self.stop_instance(instance, may_stop, quiesce).await
    }

    /// Ends the instance unless it has work or `may_stop` objects, and returns whether it did. `may_stop` gets the term
    /// that this replica leads, with its followers' progress. `enter_next_phase` runs when the whole log is on this node's disk
    /// and nothing is being applied. If it returns `None`, another instance starts.
    pub(crate) async fn stop_instance(
        self: &Arc<Self>,
        instance: &Arc<Instance>,
        may_stop: impl FnOnce(Option<&(u64, Replication)>) -> bool,
        enter_next_phase: impl Future<Output = Option<()>>,
    ) -> bool {
        let transition = self.transition.lock().await;
        let before = self.log().state();
        let led = self.elected().zip(self.replication());
        let has_purged = before.first_index() >= instance.purges_before.load(Ordering::Relaxed);
        if !has_purged || !may_stop(led.as_ref()) {
            return false;
        }
        let membership = Arc::new(self.machine.membership());
        {
            let mut quiesce_state = self.quiesce_state.lock();
            if instance.is_held() || instance.end.is_cancelled() {
                return false;
            }
            *quiesce_state = QuiesceState { phase: Phase::Changing, membership, led };
        }
        drop(instance.raft.shutdown().await);
        instance.applied_last.cancelled().await;
        if let Err(e) = durable(|done| self.log().settle(done)).await {
            self.finish(e.to_string());
            return true;
        }
        // A response may have come at the last moment, for example the vote that has won an election.
        let after = self.log().state();
        if (after.vote, after.last) != (before.vote, before.last) || enter_next_phase.await.is_none() {
            drop(transition);
            drop(self.clone().wake().await);
        }
        true
    }

    /// Whether every entry of the log is applied, and so committed.
    pub(crate) fn has_applied_all(&self) -> bool {
        let last = self.log().state().last;
        last.is_some() && self.machine.applied_id() == last.map(id_from_wal)
    }

    /// Whether this replica does not lead, or every follower within reach has its whole log. The others get a
    /// heartbeat when they are back.
    pub(crate) fn followers_are_caught_up(
        &self,
        led: Option<&(u64, Replication)>,
        groups: &dyn Node,
    ) -> bool {
        let Some((_, replication)) = led else { return self.elected().is_none() };
        let liveness = &groups.common().liveness;
        let last = self.machine.applied();
        (replication.last, replication.applied) == (last, last)
            && replication
                .followers
                .iter()
                .all(|f| f.matched == last || !liveness.is_reachable(f.node.broker()))
    }
}
