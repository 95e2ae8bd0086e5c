//! Replaces the corrupt replicas of this node.
//!
//! Start-up quarantines a replica whose log may lack something: it serves nothing and does not vote.
//! Corruption that a read finds while the node runs is smaller, a single entry, and the replica continues.
//! Producers notice nothing, and only a reader of that entry gets an error (a consumer) or waits (a follower
//! that catches up). Neither kind can be repaired in place. So the following steps are taken, each as soon as
//! it is safe:
//!
//! 1. A corrupt replica that leads hands over to one in sync that has the corrupt entry
//!    ([`verification`](super::verification)). So does a leader that cannot apply an entry, because a newer
//!    version wrote it.
//! 2. The new leader reads its own log from the first entry to the last, and has a majority confirm that it leads.
//! 3. If that log is whole, this node asks for a new replica in place of the corrupt one, on the same disk
//!    and under a new Raft id. The new replica begins empty and learns everything from the leader, like the
//!    replica of a node that was just added. The old log is gone at once, and its vote too, so the other
//!    replicas must be a majority without it, and in sync.
//!
//! Where a step is not safe, nothing is given up: not if the partition has no other replica, and not if two
//! replicas are corrupt at different places. If a partition has two replicas, the corrupt one is kept as a
//! follower; an operator may move it. The metadata log is not replaced: [`purge`](super::purge) removes its
//! corrupt entries.
//!
//! After a renewal, the controller replaces all replicas of this node. Their [logs](chronik_node::base::lost_logs) are given up under
//! the conditions of steps 2 and 3.
//!
//! Must never: give up a corrupt log while no leader is known, or while the leader's log is not known to be
//! whole. The corrupt log may hold the only copy that is left.

use std::sync::Arc;
use std::time::Duration;

use anyhow::anyhow;
use futures::{StreamExt, stream};
use tracing::info;

use super::Maintenance;
use super::verification::VerifyRequest;
use chronik_cluster::leaders::transfer_targets;
use chronik_cluster::view::raft_id;
use chronik_metadata::{
    BrokerId, Command, MetadataImage, MoveRequest, Partition, ReadReplicaRequest, Replica, brokers_of,
};
use chronik_node::base::tasks::Period;
use chronik_raft::{Group, GroupId};

/// How often the node checks whether it leads groups that it cannot serve.
const LOOK_AT_LED: Duration = Duration::from_millis(250);
/// How often the node looks for corrupt replicas that can be replaced.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// How many lost logs are verified at their leaders at the same time.
const AT_ONCE: usize = 16;
const TIMEOUT: Duration = Duration::from_secs(10);

pub(super) fn start_tasks(maintenance: &Arc<Maintenance>) {
    let tasks = &maintenance.context.tasks;
    tasks.every("corrupt leader transfer", LOOK_AT_LED, maintenance, Maintenance::hand_over_corrupt);
    tasks.every(
        "corrupt replica repair",
        Period::with_long_passes(CHECK_INTERVAL),
        maintenance,
        Maintenance::renew_corrupt,
    );
    tasks.every("lost log release", CHECK_INTERVAL, maintenance, Maintenance::release_lost_logs);
}

impl Maintenance {
    /// Hands over the groups that this node leads with a corrupt replica.
    async fn hand_over_corrupt(self: Arc<Self>) {
        for group in self.context.partitions.badly_led() {
            self.relieve(&group).await;
        }
    }

    async fn relieve(&self, group: &Arc<Group>) {
        let entries = group.log().damaged_entry().map_or(0..0, |entry| entry..entry + 1);
        let question = VerifyRequest::to_transferee(group.id(), group.me(), entries);
        for target in transfer_targets(group, &self.context.metadata.image(), &self.context.liveness) {
            let confirms = tokio::time::timeout(TIMEOUT, self.confirms(target.broker(), &question)).await;
            if confirms == Ok(true) {
                info!(group = group.id(), to = %target, "transferring leadership: the replica on this node is corrupt");
                group.hand_over(&[target]).await;
                return;
            }
        }
    }

    /// Replaces this node's corrupt replicas, one after the other.
    async fn renew_corrupt(self: Arc<Self>) -> anyhow::Result<()> {
        self.history.record_corruption();
        let mut result = Ok(());
        for group in self.context.partitions.damaged() {
            if let Some((leader, question)) = self.renewal(&self.context.metadata.image(), group)
                && self.confirms(leader, &question).await
            {
                result = result.and(self.renew(leader, group).await);
            }
        }
        result
    }

    /// Releases each lost log that its partition can do without.
    async fn release_lost_logs(self: Arc<Self>) {
        let logs = self.context.partitions.lost_logs();
        if !logs.is_empty() {
            self.history.record_corruption();
        }
        stream::iter(logs).for_each_concurrent(AT_ONCE, |(group, owner)| self.release(group, owner)).await;
    }

    async fn release(&self, group: GroupId, owner: Replica) {
        let (image, me) = (self.context.metadata.image(), self.context.id());
        let (Some((_, _, partition)), Some(leadership)) =
            (image.partition(group), self.context.leadership(group))
        else {
            return;
        };
        let Some(log) = self.context.groups.wal().existing_group(group) else { return };
        if can_do_without(me, &brokers_of(&partition.replicas), &leadership.isr)
            && self.confirms(leadership.leader, &VerifyRequest::to_leader(raft_id(owner), &log)).await
        {
            self.context.partitions.release(group);
        }
    }

    /// The leader of the group, and the request that it must confirm before this node's corrupt replica can
    /// be replaced. `None` while the group cannot do without the corrupt replica.
    fn renewal(&self, image: &MetadataImage, group: GroupId) -> Option<(BrokerId, VerifyRequest)> {
        let (_, _, partition) = image.partition(group)?;
        let mut replicas = partition.target().iter().chain(&partition.read_replicas);
        let corrupt = replicas.find(|replica| replica.broker == self.context.id())?;
        let leadership = self.context.leadership(group).filter(|l| l.leader != self.context.id())?;
        let replicas: Vec<BrokerId> = brokers_of(partition.target());
        let can_go =
            partition.moving.is_none() && can_do_without(self.context.id(), &replicas, &leadership.isr);
        let log = self.context.groups.wal().group(group);
        can_go.then(|| (leadership.leader, VerifyRequest::to_leader(raft_id(*corrupt), &log)))
    }

    /// Asks the metadata for a new replica in place of the corrupt one, unless the group has another leader
    /// than `leader` by now.
    async fn renew(&self, leader: BrokerId, group: GroupId) -> anyhow::Result<()> {
        let image = self.context.metadata.image();
        let still = self.renewal(&image, group).is_some_and(|(now, _)| now == leader);
        let Some((_, _, partition)) = image.partition(group).filter(|_| still) else { return Ok(()) };
        let result = self.context.metadata.propose(replacement(partition, self.context.id()), TIMEOUT).await;
        result.map_err(|e| anyhow!("cannot replace the corrupt replica of Raft group {group}: {e}"))?;
        info!(group, "a new replica takes the place of the damaged one on this node");
        Ok(())
    }
}

/// Returns the command that gives up the broker's replica. A read replica is only removed; the controller adds another.
fn replacement(partition: &Partition, broker: BrokerId) -> Command {
    let voters = brokers_of(partition.target());
    if voters.contains(&broker) {
        let request = MoveRequest { renew: vec![broker], ..MoveRequest::planned(partition, voters) };
        return Command::MoveReplicas { moves: vec![request] };
    }
    let from = partition.read_replicas.clone();
    let brokers = from.iter().map(|replica| replica.broker).filter(|id| *id != broker).collect();
    Command::SetReadReplicas { changes: vec![ReadReplicaRequest { group: partition.group, from, brokers }] }
}

/// Whether the replicas in sync are a majority without that of `broker`.
fn can_do_without(broker: BrokerId, replicas: &[BrokerId], isr: &[BrokerId]) -> bool {
    let others = replicas.iter().filter(|id| **id != broker && isr.contains(id)).count();
    2 * others > replicas.len()
}

#[cfg(test)]
mod tests {
    use super::can_do_without;

    #[test]
    fn a_replica_is_given_up_only_if_the_others_are_a_majority_in_sync() {
        assert!(can_do_without(1, &[1, 2, 3], &[1, 2, 3]));
        assert!(can_do_without(1, &[1, 2, 3], &[2, 3]));
        assert!(!can_do_without(1, &[1, 2, 3], &[1, 2]), "one of three cannot go on alone");
        assert!(!can_do_without(1, &[1, 2], &[1, 2]), "nor one of two");
        assert!(!can_do_without(1, &[1], &[1]));
        assert!(!can_do_without(1, &[1, 2, 3], &[2, 3, 4][1..]), "who is no replica does not count");
    }
}
