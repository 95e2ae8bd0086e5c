//! Moves: changes of the set of replicas that a partition has.
//!
//! A Raft node id must never stand for two different logs of one partition. A replica that stays therefore keeps its
//! id, and an added replica gets an id that was never used before. If a broker has two replicas of a partition, only
//! the newer one counts: the broker gave up the log of the older one when it learned of the newer.
//!
//! A request that was planned from an older state of the partition is rejected. If several moves are
//! requested, the newest one holds.

use std::collections::{BTreeMap, BTreeSet};

use super::Applied;
use super::brokers::incarnations_exhausted;
use crate::broker::BrokerId;
use crate::command::{MoveRequest, Outcome};
use crate::error::MetadataError;
use crate::image::{MetadataImage, Topic};
use crate::partition::{GroupId, Partition, Replica};
use crate::read_replicas::ReadReplicaRequest;

impl MetadataImage {
    pub(super) fn move_replicas(&mut self, moves: &[MoveRequest]) -> Applied {
        let mut next_incarnation = self.next_incarnation;
        let mut seen = BTreeSet::new();
        let mut changed = Vec::new();
        for request in moves {
            let Some((_, _, partition)) = self.partition(request.group) else { continue };
            self.check_move(request, partition)?;
            if !seen.insert(request.group) {
                return Err(self.bad_move(request.group, "is named twice"));
            }
            let target = self.targeted(request, partition, &mut next_incarnation)?;
            let is_stale = request.from.as_ref().is_some_and(|from| partition.target() != from);
            // A repeated proposal finds the target that it has set itself; it is not stale.
            if is_stale && partition.target() != target {
                return Err(self.stale_move(request.group));
            }
            changed.extend(assigned(partition, target, request.by_operator));
        }
        self.next_incarnation = next_incarnation;
        self.put_partitions(changed);
        Ok(Outcome::MovesStarted { groups: self.moving_among(seen) })
    }

    pub(super) fn set_read_replicas(&mut self, requests: &[ReadReplicaRequest]) -> Applied {
        let mut next_incarnation = self.next_incarnation;
        let mut changed = BTreeMap::new();
        for ReadReplicaRequest { group, from, brokers } in requests {
            let Some((_, _, partition)) = self.partition(*group) else { continue };
            if partition.moving.is_some() || partition.read_replicas != *from {
                continue;
            }
            let mut replicas: Vec<Replica> = Vec::new();
            for &broker in brokers {
                let is_taken = partition.replicas.iter().chain(&replicas).any(|r| r.broker == broker);
                if !is_taken && self.broker(broker).is_some_and(|b| !b.draining) {
                    let kept = from.iter().copied().find(|r| r.broker == broker && !self.is_lost(r));
                    replicas.push(kept.map_or_else(|| new_replica(broker, &mut next_incarnation), Ok)?);
                }
            }
            if replicas != *from {
                changed.entry(*group).or_insert_with(|| partition.clone()).replace_read_replicas(replicas);
            }
        }
        self.next_incarnation = next_incarnation;
        let groups = changed.keys().copied().collect();
        self.put_partitions(changed.into_values());
        Ok(Outcome::MovesStarted { groups })
    }

    pub(super) fn finish_move(
        &mut self,
        group: GroupId,
        target: &[Replica],
        read_replicas: &[Replica],
    ) -> Applied {
        let (_, _, partition) = self.partition(group).ok_or_else(|| self.stale_move(group))?;
        if partition.moving.as_ref().is_some_and(|m| m.target == target)
            && partition.read_replicas == read_replicas
        {
            let mut finished = Partition { replicas: target.to_vec(), moving: None, ..partition.clone() };
            if let Some(recovery) = &mut finished.recovery {
                recovery.is_over = true;
            }
            self.put_partitions([finished]);
        } else if partition.replicas != target {
            return Err(self.stale_move(group));
        }
        Ok(Outcome::MoveFinished)
    }

    pub(super) fn cancel_moves(&mut self, groups: &[GroupId], by_operator: bool) -> Outcome {
        let mut groups = self.moving_among(groups.iter().copied().collect());
        let is_pinned = |group: &GroupId| self.partition(*group).is_some_and(|(_, _, p)| p.pinned);
        groups.retain(|group| by_operator || !is_pinned(group));
        // A partition in recovery has a single replica. Without its move, the other surviving logs would be given up.
        groups.retain(|group| self.partition(*group).is_none_or(|(_, _, p)| !p.is_recovering()));
        let changed: Vec<_> = groups
            .iter()
            .filter_map(|group| self.partition(*group))
            .filter_map(|(_, _, partition)| {
                // The partition returns to its earlier brokers, but not to logs that those brokers have given up.
                let newest = |r: &Replica| partition.replica_on(r.broker).unwrap_or(*r);
                assigned(partition, partition.replicas.iter().map(newest).collect(), by_operator)
            })
            .collect();
        self.put_partitions(changed);
        Outcome::MovesCancelled { groups }
    }

    /// Unpins the partitions of `topics` (`None`: of all topics), so that the cluster may move them by itself again.
    /// A partition that is still moving stays pinned.
    pub(super) fn unpin(&mut self, topics: Option<&[String]>) {
        let is_meant = |topic: &Topic| topics.is_none_or(|names| names.contains(&topic.name));
        let pinned = self.topics().filter(|topic| is_meant(topic)).flat_map(|topic| &topic.partitions);
        let settled = pinned.filter(|p| p.pinned && p.moving.is_none());
        let free: Vec<_> =
            settled.map(|p| Partition { pinned: false, pinned_at_creation: false, ..p.clone() }).collect();
        self.put_partitions(free);
        if topics.is_none() {
            self.release_inherited_placements();
        }
    }

    fn moving_among(&self, groups: BTreeSet<GroupId>) -> Vec<GroupId> {
        let moves = |group: &GroupId| self.partition(*group).is_some_and(|(_, _, p)| p.moving.is_some());
        groups.into_iter().filter(moves).collect()
    }

    pub(super) fn check_move(
        &self,
        request: &MoveRequest,
        partition: &Partition,
    ) -> Result<(), MetadataError> {
        let MoveRequest { group, replicas, renew, .. } = request;
        let fail = |reason: &str| Err(self.bad_move(*group, reason));
        if replicas.is_empty() {
            return fail("would have no replica");
        }
        if replicas.iter().collect::<BTreeSet<_>>().len() < replicas.len() {
            return fail("would have two replicas on one broker");
        }
        if let Some(id) = renew.iter().find(|id| !replicas.contains(id)) {
            return fail(&format!(
                "cannot renew its replica on broker {id}, which is not in the target assignment"
            ));
        }
        let holds = |id| partition.replicas.iter().chain(partition.target()).any(|r| r.broker == id);
        for &id in replicas {
            match self.broker(id) {
                None => return fail(&format!("cannot move to broker {id}, which is not registered")),
                Some(broker) if broker.draining && !holds(id) => {
                    return fail(&format!("cannot move to broker {id}, which is being removed"));
                }
                Some(_) => {}
            }
        }
        Ok(())
    }

    /// Returns the replicas that the request asks for: existing ones where they can be kept, new ones elsewhere.
    fn targeted(
        &self,
        request: &MoveRequest,
        partition: &Partition,
        next_incarnation: &mut u32,
    ) -> Result<Vec<Replica>, MetadataError> {
        let kept = |broker: BrokerId| {
            let replica = partition.replica_on(broker).filter(|r| !self.is_lost(r))?;
            let renewed = partition.target().contains(&replica) && !partition.replicas.contains(&replica);
            (renewed || !request.renew.contains(&broker)).then_some(replica)
        };
        let mut added = |broker| new_replica(broker, next_incarnation);
        request.replicas.iter().map(|&broker| kept(broker).map_or_else(|| added(broker), Ok)).collect()
    }

    fn stale_move(&self, group: GroupId) -> MetadataError {
        MetadataError::StaleMove { group, partition: self.name_of(group) }
    }

    pub(super) fn bad_move(&self, group: GroupId, reason: &str) -> MetadataError {
        let partition = self.name_of(group);
        MetadataError::InvalidReplicaAssignment { reason: format!("partition {partition} {reason}") }
    }
}

fn new_replica(broker: BrokerId, next_incarnation: &mut u32) -> Result<Replica, MetadataError> {
    let incarnation = *next_incarnation;
    *next_incarnation = incarnation.checked_add(1).ok_or_else(incarnations_exhausted)?;
    Ok(Replica { broker, incarnation })
}

/// Returns the partition with `target`, or `None` if nothing changes. A new order of the same replicas needs no move.
/// If the target was set `by_operator`, the partition is pinned; it stays pinned as long as its brokers are the
/// same.
fn assigned(partition: &Partition, target: Vec<Replica>, by_operator: bool) -> Option<Partition> {
    let set = |replicas: &[Replica]| replicas.iter().copied().collect::<BTreeSet<_>>();
    let brokers = |replicas: &[Replica]| replicas.iter().map(|r| r.broker).collect::<BTreeSet<_>>();
    let mut changed = partition.clone();
    changed.pinned = by_operator || partition.pinned && brokers(partition.target()) == brokers(&target);
    changed.pinned_at_creation &= changed.pinned && !by_operator;
    if partition.target() == target {
        return (changed != *partition).then_some(changed);
    }
    if partition.moving.is_none() && set(&partition.replicas) == set(&target) {
        changed.replicas = target;
    } else {
        changed.redirect(target);
    }
    Some(changed)
}
