//! The partitions on this node: replicas are started and stopped as the metadata says, and started again after a failure.

pub mod worklist;

use std::collections::{BTreeSet, HashMap, HashSet};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use futures::StreamExt;
use futures::stream::FuturesUnordered;
use parking_lot::RwLock;
use tokio::sync::Notify;
use tokio::time::Instant;
use tokio_util::task::TaskTracker;
use tracing::{debug, error, info};
use uuid::Uuid;

use crate::base::failures::Failures;
use crate::base::lost_logs::{LostLogs, lost_owner};
use chronik_cluster::view::raft_id;
use chronik_metadata::{
    BrokerId, CONSUMER_OFFSETS, KeptGroups, MetadataImage, Partition, Replica, TRANSACTION_STATE, Topic,
    brokers_of,
};
use chronik_partition::{LivePartition, NodeWide, PartitionMachine};
use chronik_raft::{Group, GroupId, GroupSpec, Groups, RaftNodeId};
use worklist::{Worklist, Worklists};

/// How many replicas are started or removed at the same time. Each waits for the disk. A topic may have thousands of partitions, which then
/// share their flushes.
const AT_ONCE: usize = 256;

/// Up to this many partitions, background work looks at all of them at its usual pace. One look takes some ten milliseconds then.
const AT_USUAL_PACE: usize = 16_384;

/// A partition in the metadata, with its topic and number.
type Assigned<'a> = (&'a Topic, i32, &'a Partition);

/// All partitions on this node. Cheap to clone.
#[derive(Clone)]
pub struct Partitions {
    me: BrokerId,
    groups: Groups,
    running: Arc<RwLock<HashMap<GroupId, Arc<LivePartition>>>>,
    failures: Arc<RwLock<Failures>>,
    lost_logs: Arc<RwLock<LostLogs>>,
    /// Notified when one of them is released.
    released: Arc<Notify>,
    /// Groups whose topic was deleted and can be brought back: their logs are kept, and block nothing if they
    /// are corrupt.
    kept: Arc<RwLock<KeptGroups>>,
    /// The removals of logs that are not durable yet.
    removals: TaskTracker,
    /// The state and the counters that all partitions share.
    pub shared: Arc<NodeWide>,
    worklists: Worklists,
}

impl Partitions {
    /// Starts with no partitions: [`Partitions::reconcile`] adds them.
    pub fn new(me: BrokerId, groups: Groups) -> Self {
        let (running, failures, lost_logs, released, kept, removals, shared, worklists) = Default::default();
        Self { me, groups, running, failures, lost_logs, released, kept, removals, shared, worklists }
    }

    /// The partition of that group, if it runs on this node.
    pub fn get(&self, group: GroupId) -> Option<Arc<LivePartition>> {
        self.running.read().get(&group).cloned()
    }

    /// The partition of that group, if this node leads it and has caught up with its own term.
    pub fn ready_leader(&self, group: GroupId) -> Option<Arc<LivePartition>> {
        self.get(group).filter(|partition| partition.ready_term().is_some())
    }

    /// All partitions that run on this node.
    pub fn all(&self) -> Vec<Arc<LivePartition>> {
        self.running.read().values().cloned().collect()
    }

    /// Creates the list of the partitions that a periodic task must visit.
    pub fn worklist(&self) -> Worklist {
        self.worklists.create(self)
    }

    /// Takes the partitions that have started or changed since the last call.
    fn take_changed(&self) -> BTreeSet<GroupId> {
        let changed = self.shared.changes.take_now();
        changed.iter().filter_map(|id| self.get(*id)).for_each(|partition| partition.acknowledge_change());
        changed
    }

    /// Takes the bytes that producers and consumers have moved since the last call, by partition.
    pub fn take_traffic(&self) -> Vec<(GroupId, u64)> {
        let busy = self.shared.with_traffic.take_now().into_iter();
        busy.filter_map(|id| Some((id, self.get(id)?.take_traffic()))).collect()
    }

    /// The pause between two looks at all partitions: `usual`, or longer if they are so many that looking would be most of an idle node's work.
    pub fn pace(&self, usual: Duration) -> Duration {
        pace(usual, self.running.read().len())
    }

    /// The replicas on this node that are corrupt, or have stopped after an error.
    pub fn unsound(&self) -> HashSet<GroupId> {
        let mut unsound: HashSet<GroupId> = self.groups.wal().damaged().into_iter().collect();
        unsound.extend(self.failures.read().down());
        unsound.extend(self.lost_logs.read().unexpected());
        unsound.extend(self.serving_nothing().iter().map(|p| p.id()));
        let kept = self.kept.read().clone();
        unsound.retain(|group| !kept.contains(group));
        unsound
    }

    /// The partitions whose state machine has failed, or whose Raft core has ended.
    fn serving_nothing(&self) -> Vec<Arc<LivePartition>> {
        if !self.shared.is_any_broken() && !self.groups.has_any_failed() {
            return Vec::new();
        }
        self.running.read().values().filter(|p| p.broken().is_some() || has_ended(p)).cloned().collect()
    }

    /// The groups that this node leads but cannot serve in full, because their log is corrupt or their state
    /// machine has failed.
    pub fn badly_led(&self) -> Vec<Arc<Group>> {
        let mut badly_led: Vec<_> =
            self.groups.wal().damaged().into_iter().filter_map(|id| self.groups.get(id)).collect();
        badly_led.extend(self.serving_nothing().iter().filter_map(|p| p.group()));
        badly_led.retain(|group| group.leads().is_some());
        badly_led
    }

    /// The groups whose log on this node is corrupt, whether or not their replica runs.
    pub fn damaged(&self) -> Vec<GroupId> {
        let wal = self.groups.wal();
        let mut damaged = wal.damaged();
        damaged.extend(self.failures.read().down().filter(|group| wal.group(*group).is_quarantined()));
        let kept = self.kept.read().clone();
        damaged.retain(|group| !kept.contains(group));
        damaged
    }

    /// The [lost logs](crate::base::lost_logs) on this node, with the replicas that owned them.
    pub fn lost_logs(&self) -> Vec<(GroupId, Replica)> {
        let logs = self.lost_logs.read();
        logs.groups().filter_map(|group| Some((group, logs.owner(group)?))).collect()
    }

    /// The replica that owned the group's log, if that is a lost one.
    pub fn lost_log(&self, group: GroupId) -> Option<Replica> {
        self.lost_logs.read().owner(group)
    }

    /// Has a lost log removed, because the partition's leader has all of it.
    pub fn release(&self, group: GroupId) {
        self.lost_logs.write().release(group);
        self.released.notify_one();
    }

    /// Waits until a log is released, or a replica has failed or is due to be started again: then [`Partitions::reconcile`] has work although the
    /// metadata has not changed. Only one task may wait.
    pub async fn failing(&self) {
        let next = self.failures.read().next_start();
        let pause = async {
            match next {
                Some(next) => tokio::time::sleep_until(next).await,
                None => std::future::pending().await,
            }
        };
        tokio::select! { () = self.groups.wait_for_failure() => {}, () = self.released.notified() => {}, () = pause => {} }
    }

    /// Bytes of record batches that were committed, over all partitions while this node led them.
    pub fn appended_bytes(&self) -> u64 {
        self.shared.appended.load(Ordering::Relaxed)
    }

    /// Starts the replicas that the image puts on this node, stops those whose topic was deleted and can be
    /// brought back, and removes those whose topic was permanently deleted or that have moved away. The image
    /// may be behind: replicas that it does not know yet are left alone. Calls must not overlap.
    pub async fn reconcile(&self, image: &MetadataImage) {
        self.take_out_the_fallen();
        let stored = self.groups.wal().groups();
        let assigned = image.topics().flat_map(|topic| numbered(topic)).collect();
        self.reconcile_part(image, assigned, stored).await;
    }

    /// Like [`Self::reconcile`], for the topics that have `changed` since `before` was reconciled.
    pub async fn reconcile_changes(
        &self,
        before: &MetadataImage,
        image: &MetadataImage,
        changed: &BTreeSet<Uuid>,
    ) {
        let (assigned, stored) = self.affected(before, image, changed);
        self.reconcile_part(image, assigned, stored).await;
    }

    /// Returns the partitions of the `changed` topics, and the groups that these topics had `before` and whose logs are
    /// stored here. Both leave out the running replicas of unchanged partitions.
    fn affected<'a>(
        &self,
        before: &MetadataImage,
        image: &'a MetadataImage,
        changed: &BTreeSet<Uuid>,
    ) -> (Vec<Assigned<'a>>, Vec<GroupId>) {
        let (mut assigned, mut stored) = (Vec::new(), Vec::new());
        let running = self.running.read();
        let is_settled = |(_, index, partition): &Assigned<'_>, other: Option<&Topic>| {
            other.and_then(|other| other.partitions.get(*index as usize)) == Some(*partition)
                && running.contains_key(&partition.group)
        };
        for id in changed {
            let old: Option<&Topic> = before.topic_by_id(id).map(AsRef::as_ref);
            let new: Option<&Topic> = image.topic_by_id(id).map(AsRef::as_ref);
            assigned.extend(new.into_iter().flat_map(numbered).filter(|it| !is_settled(it, old)));
            let had = old.or_else(|| before.deleted_topics().get(id).map(|deleted| &deleted.topic));
            let unsettled = had.into_iter().flat_map(numbered).filter(|it| !is_settled(it, new));
            stored.extend(unsettled.map(|(.., partition)| partition.group));
        }
        drop(running);
        stored.retain(|group| self.groups.wal().contains(*group));
        (assigned, stored)
    }

    /// Whether a replica has failed and waits to be started again.
    pub fn has_failures(&self) -> bool {
        self.groups.has_any_failed() || self.failures.read().down().next().is_some()
    }

    /// Starts the `assigned` replicas, and stops or removes those among the `stored` groups that no longer belong here.
    async fn reconcile_part(&self, image: &MetadataImage, assigned: Vec<Assigned<'_>>, stored: Vec<GroupId>) {
        let is_released = |group: &GroupId| {
            let owner = lost_owner(&self.groups, image, self.me, *group);
            let is_expected = owner.is_some_and(|owner| {
                image.is_from_snapshot(&owner) && !self.groups.wal().group(*group).is_quarantined()
            });
            self.lost_logs.write().update(*group, owner, is_expected)
        };
        let (released, stored): (Vec<_>, Vec<_>) = stored.into_iter().partition(is_released);
        futures::stream::iter(released)
            .for_each_concurrent(AT_ONCE, |group| self.remove(group, "the leader has all of this lost log"))
            .await;
        let mut keeping = FuturesUnordered::new();
        for (topic, index, partition) in assigned {
            if let Some(replica) = partition.replica_on(self.me).filter(|r| !image.is_lost(r)) {
                keeping.push(self.keep(topic, index, partition, replica));
            }
            if keeping.len() == AT_ONCE {
                keeping.next().await;
            }
        }
        keeping.count().await;
        self.kept.write().clone_from(image.kept_groups());
        let kept: Vec<_> =
            stored.iter().copied().filter(|id| image.is_kept(*id) && self.get(*id).is_some()).collect();
        futures::stream::iter(kept).for_each_concurrent(AT_ONCE, |group| self.stop(group)).await;
        // A node that was declared lost and has come back is not registered. It deletes nothing before it stops.
        let groups = if image.registered(self.me) { stored } else { Vec::new() };
        let gone: Vec<_> =
            groups.into_iter().filter_map(|group| Some((group, self.why_gone(image, group)?))).collect();
        if !gone.is_empty() {
            info!(
                replicas = gone.len(),
                "removing replicas whose topics were deleted, or that moved to other nodes"
            );
        }
        futures::stream::iter(gone)
            .for_each_concurrent(AT_ONCE, |(group, why)| self.remove(group, why))
            .await;
        let mine = |group| image.partition(group)?.2.replica_on(self.me).filter(|r| !image.is_lost(r));
        self.failures.write().retain(|group| mine(group).is_some());
    }

    /// Takes out replicas whose Raft core has ended, so that they can be started again.
    fn take_out_the_fallen(&self) {
        let fallen: Vec<_> = self.running.write().extract_if(|_, partition| has_ended(partition)).collect();
        for (id, partition) in fallen {
            if let Some(group) = partition.group() {
                self.failures.write().note(id, group.me(), Instant::now());
            }
            partition.close();
        }
    }

    /// Why this node's replica of the group can be deleted; `None` if it may still be needed.
    fn why_gone(&self, image: &MetadataImage, group: GroupId) -> Option<&'static str> {
        if image.was_deleted(group) {
            Some("its topic was deleted")
        } else {
            (self.has_left(image, group) && self.lost_log(group).is_none())
                .then_some("it was moved to other nodes")
        }
    }

    /// Whether this node's replica of the group has left the partition permanently. That is so if the image
    /// knows the Raft id that owns the log here, and has no replica of the partition on this node. An older
    /// image may not know the id yet. Raft ids are never reused, so a replica that has left stays out.
    fn has_left(&self, image: &MetadataImage, group: GroupId) -> bool {
        let Some((_, _, partition)) = image.partition(group) else { return false };
        if partition.replica_on(self.me).is_some_and(|r| !image.is_lost(&r)) {
            return false;
        }
        let founder = || partition.founders.iter().find(|r| r.broker == self.me).copied().map(raft_id);
        self.groups
            .owner(group)
            .or_else(founder)
            .is_some_and(|owner| image.has_allocated_incarnation(owner.incarnation()))
    }

    /// Makes sure that this node runs `replica` of the partition, and no earlier one.
    async fn keep(&self, topic: &Topic, index: i32, partition: &Partition, replica: Replica) {
        if self.lost_log(partition.group).is_some() {
            return;
        }
        let (me, predecessor) = (raft_id(replica), partition.predecessor(replica).map(raft_id));
        let preference: Vec<BrokerId> = brokers_of(partition.target());
        let running = self.get(partition.group).and_then(|p| p.group());
        let present =
            running.as_ref().map(|g| g.me()).or_else(|| self.failures.read().replica(partition.group));
        // With older metadata, an earlier replica may have failed to start because the log belongs to `me` already: then the log
        // must stay.
        let is_another = |replica| replica != me && self.groups.owner(partition.group) != Some(me);
        if present.is_some() && present == predecessor {
            self.stop(partition.group).await;
            info!(
                group = partition.group,
                "a majority of the group is lost: bootstrapping it again from the log on this node"
            );
        } else if present.is_some_and(is_another) {
            self.remove(partition.group, "another replica replaces it on this node").await;
        } else if let Some(group) = running {
            group.set_read_replicas(read_replicas(partition));
            return group.prefer(preference);
        }
        if self.failures.read().may_start(partition.group, Instant::now()) {
            self.start(topic, index, partition, replica, preference).await;
        }
    }

    async fn start(
        &self,
        topic: &Topic,
        index: i32,
        assigned: &Partition,
        replica: Replica,
        preference: Vec<BrokerId>,
    ) {
        let (group, me) = (assigned.group, raft_id(replica));
        let predecessor = assigned.predecessor(replica).map(raft_id);
        let founders = assigned.founders.iter().copied().map(raft_id).collect();
        let partition = LivePartition::new(group, topic.id, index, self.shared.clone());
        let app = Arc::new(PartitionMachine(partition.clone()));
        let started = async {
            if let Some(earlier) = assigned.reused_log(self.me) {
                self.groups.reuse_log(group, me, raft_id(earlier)).await?;
            }
            self.groups.start(GroupSpec { id: group, me, founders, predecessor, preference, app }).await
        };
        match started.await {
            Ok(raft) => {
                raft.set_read_replicas(read_replicas(assigned));
                if [CONSUMER_OFFSETS, TRANSACTION_STATE].contains(&&*topic.name) {
                    // A coordinator that takes over reads the whole log.
                    raft.log().pin();
                }
                partition.attach(raft);
                self.failures.write().runs(group);
                self.running.write().insert(group, partition);
                self.shared.changes.mark(group);
            }
            Err(e) => {
                self.failures.write().note(group, me, Instant::now());
                if self.groups.owner(group).is_some_and(|owner| owner.raw() > me.raw()) {
                    info!(topic = %topic.name, partition = index, group, "this replica waits for newer metadata: {e}");
                } else {
                    error!(topic = %topic.name, partition = index, group, "this replica cannot start and serves nothing: {e}");
                }
            }
        }
    }

    /// Stops this node's replica of the group and keeps its log.
    async fn stop(&self, group: GroupId) {
        self.failures.write().forget(group);
        let stopped = self.running.write().remove(&group);
        if let Some(partition) = stopped {
            partition.close();
        }
        self.groups.stop(group).await;
    }

    /// Whether the removal of a log has begun and is not durable yet.
    pub fn is_removing(&self) -> bool {
        !self.removals.is_empty()
    }

    async fn remove(&self, group: GroupId, why: &str) {
        let _removal = self.removals.token();
        self.stop(group).await;
        match self.groups.remove(group).await {
            Ok(()) => debug!(group, "removed a replica: {why}"),
            Err(e) => error!(group, "cannot remove a replica ({why}): {e}"),
        }
    }
}

fn numbered(topic: &Topic) -> impl Iterator<Item = Assigned<'_>> {
    (0..).zip(&topic.partitions).map(move |(index, partition)| (topic, index, partition))
}

fn read_replicas(partition: &Partition) -> Vec<RaftNodeId> {
    partition.read_replicas.iter().copied().map(raft_id).collect()
}

fn pace(usual: Duration, partitions: usize) -> Duration {
    usual * partitions.div_ceil(AT_USUAL_PACE).max(1) as u32
}

fn has_ended(partition: &Arc<LivePartition>) -> bool {
    partition.group().is_some_and(|group| group.has_ended())
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use uuid::Uuid;

    use super::*;
    use chronik_metadata::{Command, MIN_SERVING_LEVEL, MoveRequest};
    use chronik_raft::liveness::Liveness;
    use chronik_raft::transport::{Dialer, Peers};
    use chronik_raft::{Runtimes, Timing};
    use chronik_status::samples::image;
    use chronik_wal::{Options, Vote, Wal};

    fn groups(dir: &Path) -> Groups {
        let (wal, recovered) = Wal::open(dir, Options::with_file_size(1 << 20)).unwrap();
        let (heartbeat, election) = (Duration::from_millis(100), Duration::from_secs(1));
        let timing = Timing {
            heartbeat,
            election,
            sleep_after: election,
            replica_lag_max: election,
            catch_up_rate: 0,
        };
        let runtimes = Runtimes::current(1);
        let liveness = Liveness::new(1, timing, &runtimes);
        let events = Arc::new(liveness.clone());
        let peers = Peers::new(1, "test".into(), Uuid::nil(), Dialer::default(), events, &runtimes);
        Groups::new(wal, peers, liveness, timing, &runtimes, recovered.app_states).unwrap()
    }

    #[test]
    fn background_work_slows_down_with_very_many_partitions_and_only_then() {
        let seconds =
            [0, 1, 16_384, 16_385, 100_000].map(|count| pace(Duration::from_secs(5), count).as_secs());
        assert_eq!(seconds, [5, 5, 5, 10, 35]);
    }

    #[tokio::test]
    async fn a_replica_whose_core_has_ended_is_reported_and_started_again() {
        let dir = tempfile::tempdir().unwrap();
        let groups = groups(dir.path());
        let (partitions, image) = (Partitions::new(1, groups), image());
        partitions.reconcile(&image).await;
        let all = partitions.all();
        assert_eq!((all.len(), partitions.unsound().len()), (3, 0));

        let id = all[0].id();
        all[0].group().unwrap().shutdown().await;
        assert_eq!(partitions.unsound().len(), 1);
        let again = async {
            loop {
                partitions.failing().await;
                partitions.reconcile(&image).await;
                if let Some(partition) = partitions.get(id) {
                    return partition;
                }
            }
        };
        let again = tokio::time::timeout(Duration::from_secs(20), again).await.unwrap();
        assert!(!Arc::ptr_eq(&again, &all[0]) && !has_ended(&again));
        assert_eq!((partitions.all().len(), partitions.unsound().len()), (3, 0));
    }

    #[tokio::test]
    async fn the_replicas_of_a_deleted_topic_stop_and_go_on_with_their_logs_when_it_comes_back() {
        let dir = tempfile::tempdir().unwrap();
        let (partitions, mut image) = (Partitions::new(1, groups(dir.path())), image());
        image.apply(Command::RaiseLevel { level: MIN_SERVING_LEVEL }).unwrap();
        partitions.reconcile(&image).await;
        let orders = image.topic("orders").unwrap().clone();
        let held =
            partitions.all().into_iter().find(|partition| partition.topic() == orders.id).unwrap().id();
        let log = partitions.groups.wal().group(held);
        let before = log.state().last;
        assert!(before.is_some());

        image.apply(Command::SetTopicAside { id: orders.id, now_ms: 1 }).unwrap();
        partitions.reconcile(&image).await;
        assert!(partitions.get(held).is_none() && partitions.groups.get(held).is_none());
        assert_eq!(log.state().last, before);

        image.apply(Command::UndeleteTopic { id: orders.id, name: "invoices".into() }).unwrap();
        partitions.reconcile(&image).await;
        assert!(partitions.get(held).unwrap().group().unwrap().log().state().last >= before);

        image.apply(Command::DeleteTopic { id: orders.id }).unwrap();
        partitions.reconcile(&image).await;
        assert!(!partitions.groups.wal().groups().contains(&held), "now it is gone for good");
    }

    #[tokio::test]
    async fn a_change_of_a_topic_leaves_out_its_unchanged_replicas() {
        let dir = tempfile::tempdir().unwrap();
        let (partitions, before) = (Partitions::new(1, groups(dir.path())), image());
        partitions.reconcile(&before).await;
        let orders = before.topic("orders").unwrap();
        let (group, changed) = (orders.partitions[0].group, BTreeSet::from([orders.id]));
        let visited = |image: &MetadataImage| {
            let (assigned, stored) = partitions.affected(&before, image, &changed);
            let own = assigned.iter().filter(|(.., partition)| partition.involves(1));
            (own.map(|(.., partition)| partition.group).collect::<Vec<_>>(), stored)
        };
        let mut after = before.clone();
        let changes = [("retention.ms".to_owned(), Some("1".to_owned()))].into();
        after.apply(Command::AlterTopicConfig { topic: orders.id, changes }).unwrap();
        assert_eq!(visited(&after), (vec![], vec![]));

        let renewal = MoveRequest { renew: vec![1], ..MoveRequest::by_operator(group, vec![1, 2, 3]) };
        after.apply(Command::MoveReplicas { moves: vec![renewal] }).unwrap();
        assert_eq!(visited(&after), (vec![group], vec![group]));
        partitions.reconcile_changes(&before, &after, &changed).await;
        let renewed = raft_id(after.partition(group).unwrap().2.replica_on(1).unwrap());
        assert_eq!(partitions.get(group).unwrap().group().unwrap().me(), renewed);
    }

    #[tokio::test]
    async fn metadata_that_is_behind_costs_a_later_replica_nothing() {
        let dir = tempfile::tempdir().unwrap();
        let groups = groups(dir.path());
        let (before, mut after) = (image(), image());
        let id = before.topic("orders").unwrap().partitions[0].group;
        let renewal = MoveRequest { renew: vec![1], ..MoveRequest::by_operator(id, vec![1, 2, 3]) };
        after.apply(Command::MoveReplicas { moves: vec![renewal] }).unwrap();
        let newer = raft_id(after.partition(id).unwrap().2.replica_on(1).unwrap());
        Partitions::new(1, groups.clone()).reconcile(&after).await;
        groups.stop(id).await;
        let vote = Vote { term: 7, leader: 2, committed: false };
        let (done, saved) = tokio::sync::oneshot::channel();
        groups.wal().group(id).save_vote(vote, Box::new(|result| drop(done.send(result)))).unwrap();
        saved.await.unwrap().unwrap();

        // The node starts again, and receives older metadata before the newest.
        let partitions = Partitions::new(1, groups.clone());
        partitions.reconcile(&before).await;
        assert!(partitions.get(id).is_none());
        assert_eq!(groups.owner(id), Some(newer));
        let again = async {
            while partitions.get(id).is_none() {
                partitions.failing().await;
                partitions.reconcile(&after).await;
            }
        };
        tokio::time::timeout(Duration::from_secs(20), again).await.unwrap();
        assert_eq!(partitions.get(id).unwrap().group().unwrap().me(), newer);
        assert_eq!(groups.wal().group(id).state().vote, Some(vote));
    }
}
