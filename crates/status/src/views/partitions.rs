//! Views of partitions, from the metadata and the reports of their leaders.

use chronik_admin_types::v1::{PartitionState, PartitionView, Recovered};

use super::differences::difference;
use super::raft::raft_view;
use crate::ClusterSnapshot;
use crate::messages::{FollowerReport, RaftGroupReport};
use crate::snapshot::LedGroup;
use chronik_log::epochs::leader_epoch;
use chronik_metadata::{BrokerId, GroupId, Partition, Topic, brokers_of, min_insync_replicas};

/// Returns the views of all partitions, by topic and number.
pub fn partitions(snapshot: &ClusterSnapshot) -> Vec<PartitionView> {
    each(snapshot).map(|(topic, index, partition)| view(snapshot, topic, index, partition)).collect()
}

/// Returns the views of the partitions of one topic, by number.
pub fn partitions_of(snapshot: &ClusterSnapshot, topic: &Topic) -> Vec<PartitionView> {
    (0..).zip(&topic.partitions).map(|(index, partition)| view(snapshot, topic, index, partition)).collect()
}

/// Returns the partitions of the metadata with their topics and numbers, in that order.
pub fn each(snapshot: &ClusterSnapshot) -> impl Iterator<Item = (&Topic, i32, &Partition)> {
    let mut topics: Vec<&Topic> = snapshot.image.topics().map(|topic| &**topic).collect();
    topics.sort_by(|a, b| a.name.cmp(&b.name));
    topics.into_iter().flat_map(|topic| {
        (0..).zip(&topic.partitions).map(move |(index, partition)| (topic, index, partition))
    })
}

/// Returns the view of one partition.
pub fn view(snapshot: &ClusterSnapshot, topic: &Topic, index: i32, partition: &Partition) -> PartitionView {
    let led = snapshot.led_group(partition.group);
    let replicas: Vec<BrokerId> = brokers_of(&partition.replicas);
    let target: Vec<BrokerId> = brokers_of(partition.target());
    let leadership = snapshot.leaderships.get(&partition.group);
    let isr: Vec<BrokerId> =
        replicas.iter().copied().filter(|b| leadership.is_some_and(|l| l.isr.contains(b))).collect();
    let min_isr = min_insync_replicas(topic, partition, &snapshot.defaults);
    let adding: Vec<BrokerId> = target.iter().copied().filter(|b| !replicas.contains(b)).collect();
    let removing: Vec<BrokerId> = replicas.iter().copied().filter(|b| !target.contains(b)).collect();
    let flow = led.and_then(|_| snapshot.rates.flows.get(&partition.group));
    let mut view = PartitionView {
        topic: topic.name.clone(),
        partition: index,
        // Clients see no leader while a partition is being restored.
        state: PartitionState::Leaderless,
        leader: leadership.map(|l| l.leader),
        leader_epoch: leadership.map(|l| leader_epoch(l.term)),
        replicas,
        isr,
        adding,
        removing,
        min_isr,
        high_watermark: led.map(|led| led.group.high_watermark),
        log_start_offset: led.map(|led| led.group.log_start),
        bytes: led.map(|led| led.group.bytes),
        records_per_second: flow.map(|f| f.records),
        bytes_per_second: flow.map(|f| f.bytes),
        max_lag_bytes: led.and_then(|led| max_lag_bytes(led.group)),
        max_lag_ms: led.and_then(max_lag_ms),
        recovered: partition.recovery.as_ref().map(|recovery| Recovered {
            at_ms: recovery.at_ms,
            from: recovery.copy.broker,
            end_offset: recovery.end_offset,
        }),
        scrubbed_at_ms: led.and_then(|led| led.group.scrubbed_at_ms),
        difference: led.and_then(|led| led.group.difference.as_ref()).map(difference),
        uncompacted_bytes: led.and_then(|led| led.group.uncompacted_bytes),
        raft: led.map(|led| raft_view(name(&topic.name, index), led)),
    };
    if snapshot.image.is_readable(partition) {
        view.state = match replication_state(&view) {
            PartitionState::Healthy if partition.is_reassigning() => PartitionState::Moving,
            state => state,
        };
    }
    view
}

/// The state of a partition's replicas, regardless of a move or a restore. Findings and metrics count this one, because a restore
/// has its own.
pub fn replication_state(view: &PartitionView) -> PartitionState {
    let is_out_of_sync = |b: &BrokerId| !view.removing.contains(b) && !view.isr.contains(b);
    match view.leader {
        None => PartitionState::Leaderless,
        Some(_) if (view.isr.len() as i32) < view.min_isr => PartitionState::UnderMinIsr,
        Some(_) if view.replicas.iter().any(is_out_of_sync) => PartitionState::UnderReplicated,
        Some(_) => PartitionState::Healthy,
    }
}

/// The largest lag of a voter. Unknown while the leader, which may be new, does not know the match index of every
/// voter.
fn max_lag_bytes(group: &RaftGroupReport) -> Option<u64> {
    let mut voters = group.followers.iter().filter(|f| f.votes);
    voters.try_fold(0, |most, f| Some(most.max(f.matched.map(|_| f.lacks_bytes)?)))
}

/// The longest time for which a voter has not had the whole log. Unknown while there is a voter that never had it.
fn max_lag_ms(LedGroup { by, group }: LedGroup<'_>) -> Option<u64> {
    let voters = group.followers.iter().filter(|f| f.votes);
    let lag = |f: &FollowerReport| {
        if f.matched == Some(group.last) { Some(0) } else { f.caught_up_at_ms.map(|at| by.ago(at)) }
    };
    voters.map(lag).try_fold(0, |most, lag| Some(most.max(lag?)))
}

/// Removes the ages, which grow although nothing happens: the time since a quiescent follower answered or had the
/// whole log, and the age of the snapshot.
pub fn forget_ages(partition: &mut PartitionView) {
    partition.max_lag_ms = None;
    let Some(raft) = &mut partition.raft else { return };
    raft.snapshot_age_ms = None;
    for follower in &mut raft.followers {
        follower.acked_ms = None;
    }
}

/// The name of a partition in lists of objects.
pub(super) fn name(topic: &str, index: i32) -> String {
    format!("{topic}-{index}")
}

/// The name of the partition of a group.
pub(super) fn name_of(snapshot: &ClusterSnapshot, group: GroupId) -> Option<String> {
    snapshot.image.partition(group).map(|(topic, index, _)| name(&topic.name, index))
}
