//! Executes the core's changes of phase: starts and stops the replica's [`Instance`] of openraft, and reports when
//! the instance seems unneeded.
//!
//! Must never: run two changes at a time, or stop an instance while a caller waits for it.

use std::io;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use anyhow::anyhow;
use chronik_util::retry::Backoff;
use futures::FutureExt;
use futures::future::BoxFuture;
use openraft::RaftLogReader;
use tokio::time::Instant;

use super::executor::{Attachment, Continuation, Event};
use super::group::Group;
use super::instance::{Instance, Use};
use crate::core::{Change, Phase, Successor, View, is_settled};
use crate::storage::log::durable;
use crate::storage::reader::LogReader;
use crate::timing::Timing;
use crate::types::{EntryPayload, METADATA_GROUP, StoredMembership};

const DRAIN_CHECK_INTERVAL: Duration = Duration::from_millis(1);

/// What any thread may read of a replica without waiting for a step, which may be applying entries. No other lock
/// of the replica is taken under this one.
pub(super) struct Status {
    /// A copy of the core's.
    pub(super) phase: Phase,
    instance: Option<Arc<Instance>>,
    /// The members when the group was started or its last instance ended.
    pub(super) membership: Arc<StoredMembership>,
}

impl Status {
    /// A group that is quiesced, with these members.
    pub(super) fn new(membership: StoredMembership) -> Self {
        Self { phase: Phase::Quiesced, instance: None, membership: Arc::new(membership) }
    }
}

impl Group {
    pub(crate) fn phase(&self) -> Phase {
        self.status.lock().phase
    }

    /// Whether the group is quiesced. It then has no tasks and no queues, until the next proposal or message.
    pub fn is_quiesced(&self) -> bool {
        self.phase() == Phase::Quiesced
    }

    /// Whether the replica appends and commits without openraft.
    pub fn is_steady(&self) -> bool {
        self.phase() == Phase::Steady
    }

    /// If an instance is starting or ending, waits until it has done so.
    pub(super) async fn finish_changing(&self) {
        if self.phase() == Phase::Changing {
            drop(self.transition.lock().await);
        }
    }

    /// The instance, if the group is awake. Looking at it does not count as a use.
    pub(super) fn instance(&self) -> Option<Arc<Instance>> {
        self.status.lock().instance.clone()
    }

    /// Returns the instance, for which the group is woken if it has none. The call does not suspend if the
    /// group is awake.
    ///
    /// # Errors
    /// Why the group has ended. One that cannot be woken ends.
    pub(crate) async fn awake(self: &Arc<Self>) -> anyhow::Result<Arc<Instance>> {
        self.awake_for(Use::Control).await
    }

    /// Like [`Group::awake`], which stands for [`Use::Control`].
    pub(crate) async fn awake_for(self: &Arc<Self>, purpose: Use) -> anyhow::Result<Arc<Instance>> {
        let instance = match self.instance() {
            Some(instance) => instance,
            // In a task, because openraft must start on the group's runtime, and must not be left half started.
            None => self.runtime.spawn(self.clone().wake()).await??,
        };
        instance.note_use(purpose);
        Ok(instance)
    }

    async fn wake(self: Arc<Self>) -> anyhow::Result<Arc<Instance>> {
        let _transition = self.transition.lock().await;
        if let Err(why) = self.run_change(Event::Wake).await {
            self.finish(format!("it could not be woken: {why}"));
        }
        self.instance().ok_or_else(|| anyhow!(self.why_ended.get().cloned().unwrap_or_default()))
    }

    /// Wakes a new replica, unless it can begin quiesced. The current runtime must be the group's.
    pub(crate) async fn begin(self: &Arc<Self>) -> io::Result<()> {
        if self.id() == METADATA_GROUP || !self.has_applied_all() {
            self.run_change(Event::Wake).await?;
        }
        Ok(())
    }

    /// Executes the change of phase that the event begins, if any. It must run on the group's runtime, and no other
    /// change may be in flight.
    ///
    /// Boxed, because an instance that it starts has a task that calls it again.
    fn run_change<'a>(self: &'a Arc<Self>, event: Event<'a>) -> BoxFuture<'a, io::Result<()>> {
        async move {
            let mut next = self.step(event, Attachment::None);
            while let Continuation::Change(change) = next {
                let (event, attachment) = match change {
                    Change::FlushLog => {
                        durable(|done| self.log().settle(done)).await?;
                        (Event::LogFlushed, Attachment::None)
                    }
                    Change::StartInstance => (self.start_instance().await?, Attachment::None),
                    Change::StopInstance => (self.stop_instance().await, Attachment::None),
                    Change::LoadUnapplied => self.load_unapplied().await,
                };
                next = self.step(event, attachment);
            }
            Ok(())
        }
        .boxed()
    }

    async fn start_instance(self: &Arc<Self>) -> io::Result<Event<'_>> {
        let node = self.node.upgrade().ok_or_else(|| io::Error::other("the node has stopped"))?;
        let instance = Arc::new(Instance::start(self, node.common()).await?);
        self.status.lock().instance = Some(instance.clone());
        self.runtime.spawn(self.clone().stop_when_unneeded(
            instance,
            node.common().timing,
            self.log().state().end,
        ));
        Ok(Event::InstanceRuns)
    }

    /// Ends the instance, unless a caller holds it or it has yet to purge the log.
    async fn stop_instance(&self) -> Event<'_> {
        let (membership, first) = (Arc::new(self.machine.membership()), self.log().state().first_index());
        let is_free = |instance: &mut Arc<Instance>| {
            !instance.is_held()
                && !instance.end.is_cancelled()
                && first >= instance.purges_before.load(Ordering::Relaxed)
        };
        let instance = {
            let mut status = self.status.lock();
            let Some(instance) = status.instance.take_if(is_free) else { return Event::InstanceRuns };
            status.membership = membership;
            instance
        };
        drop(instance.raft.shutdown().await);
        instance.applied_last.cancelled().await;
        Event::InstanceStopped
    }

    /// If the entries cannot be read, the core misses them and starts another instance.
    async fn load_unapplied(&self) -> (Event<'_>, Attachment<'_>) {
        let range = self.machine.applied().map_or(0, |index| index + 1)..self.log().state().next_index();
        let mut reader = LogReader::new(self.log().clone(), Arc::default());
        let entries = reader.try_get_log_entries(range).await.unwrap_or_default();
        let has_membership = entries.iter().any(|entry| matches!(entry.payload, EntryPayload::Membership(_)));
        (Event::Loaded { entries: entries.len() as u64, has_membership }, Attachment::Unapplied(entries))
    }

    /// Replaces the instance by the steady state when it only replicates, and quiesces the group when it is idle.
    /// `records` is the number of records that the log had when the instance started.
    async fn stop_when_unneeded(self: Arc<Self>, instance: Arc<Instance>, timing: Timing, records: u64) {
        let _essential = chronik_util::panics::Essential("idleness of a group");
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
            idle =
                if used.is_some() || self.is_in_election(&instance) { Duration::ZERO } else { idle + look };
            // More records may follow. A group that woke for an election or a move quiesces again soon, so
            // that few are awake at a time when thousands have such work.
            let may_stay = self.log().state().end != records
                && self.node.upgrade().is_none_or(|node| node.common().starts.spare_instances() > 0);
            let enough = if may_stay { timing.sleep_after } else { timing.election };
            if idle >= enough && self.try_stop(&instance, Successor::Quiesced).await {
                return;
            }
        }
    }

    /// Whether the replica waits for its own vote to become durable, or for those of others. Only its instance can
    /// count them.
    fn is_in_election(&self, instance: &Instance) -> bool {
        let (written, durable) = (self.log().state().vote, *self.voted.lock());
        let is_flushing = written.is_some_and(|vote| {
            let is_durable = durable.is_some_and(|it| (it.term, it.leads) == (vote.term, vote.committed));
            vote.leader == self.me().raw() && !is_durable && written != instance.first_vote
        });
        is_flushing || (instance.awaits_votes() && self.elected().is_none())
    }

    /// Offers the core to replace the instance by the steady state, and returns whether the instance has ended.
    ///
    /// New proposals and messages wait until those that openraft has taken are done, usually for one commit.
    async fn hand_back(self: &Arc<Self>, instance: &Arc<Instance>, matched: u64) -> bool {
        if !is_settled(self.me(), matched, self.replication().as_ref(), &**self) {
            return false;
        }
        let _in_order = self.appends_in_order.lock().await;
        let deadline = Instant::now() + self.election_timeout * 2;
        let mut backoff = Backoff::fixed(DRAIN_CHECK_INTERVAL);
        while instance.is_held() || (self.elected().is_some() && !self.has_applied_all()) {
            if !backoff.pause_before(deadline).await {
                return false;
            }
        }
        self.try_stop(instance, Successor::Steady { matched }).await
    }

    /// Returns whether the instance has ended.
    async fn try_stop(self: &Arc<Self>, instance: &Arc<Instance>, successor: Successor) -> bool {
        let _transition = self.transition.lock().await;
        if let Err(why) = self.run_change(Event::Stop(successor, self.reported_replication())).await {
            self.finish(why.to_string());
        }
        self.instance().is_none_or(|running| !Arc::ptr_eq(&running, instance))
    }
}
