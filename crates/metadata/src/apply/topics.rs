//! Topics: creating, growing, configuring and deleting them.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use uuid::Uuid;

use super::Applied;
use crate::broker::{BrokerId, FIRST_INCARNATION};
use crate::command::{Assignment, Outcome};
use crate::error::MetadataError;
use crate::image::{MetadataImage, Topic};
use crate::level::{PLACEMENT_LEVEL, SUCCESSOR_LEVEL};
use crate::partition::{GroupId, Partition, Replica, Restoring};
use crate::placement::{Candidate, Load, place, vary_successors};
use crate::topic_config::{BrokerSettings, read_racks, readable, validate_config};
use crate::topic_name::{CLUSTER_HISTORY, is_internal};

/// Most partitions of one topic.
pub const MAX_PARTITIONS_PER_TOPIC: usize = 10_000;
/// Most partitions of the cluster: each is a Raft group on several brokers.
pub(crate) const MAX_PARTITIONS: usize = 200_000;

impl MetadataImage {
    /// Whether only an internal topic can have this name. Earlier commands keep their effect when they are replayed.
    pub(super) fn is_reserved(&self, name: &str) -> bool {
        is_internal(name)
            && (name != crate::SHARE_GROUP_STATE || self.level() >= crate::level::SHARE_GROUPS_LEVEL)
    }

    pub(super) fn create_topic(
        &mut self,
        name: String,
        id: Uuid,
        assignment: Assignment,
        config: BTreeMap<String, String>,
        unavailable: &BTreeSet<BrokerId>,
    ) -> Applied {
        if let Some(same) = self.topic_by_id(&id) {
            return if same.name == name {
                Ok(Outcome::TopicCreated(Topic::clone(same)))
            } else {
                Err(MetadataError::TopicIdTaken { id, owner: same.name.clone() })
            };
        }
        if self.deleted.contains_key(&id) || self.erased_topics().contains(&id) {
            // The proposal is repeated, and the topic was deleted meanwhile.
            return Err(MetadataError::TopicIdTaken { id, owner: name });
        }
        self.check_new_name(&name)?;
        validate_config(&config)?;
        self.broker_settings.check_topic(&name, &config)?;
        // The nodes assign their history themselves.
        let is_assigned = matches!(assignment, Assignment::Explicit(_)) && name != CLUSTER_HISTORY;
        let replicas = match assignment {
            Assignment::Automatic { partitions, replication_factor } => {
                let count = positive(partitions)?;
                self.check_partition_count(0, count)?;
                self.place_new(&[], count, replication_factor, &config, unavailable)?
            }
            Assignment::Explicit(replicas) => {
                self.check_partition_count(0, positive(replicas.len() as i32)?)?;
                let replication_factor = replicas.first().map_or(0, Vec::len);
                self.check_explicit(&replicas, replication_factor)?;
                replicas
            }
        };
        let internal = self.is_reserved(&name);
        let partitions = self.open_partitions(replicas, is_assigned);
        let topic = Topic { name, id, internal, partitions, config };
        self.put_topic(topic.clone());
        Ok(Outcome::TopicCreated(topic))
    }

    pub(super) fn delete_topic(&mut self, id: Uuid) -> Applied {
        let topic = self.remove_topic(&id).ok_or(MetadataError::UnknownTopic { id })?;
        self.add_tombstone(id, topic.name.clone(), None);
        Ok(Outcome::TopicDeleted(Arc::unwrap_or_clone(topic)))
    }

    pub(super) fn set_topic_aside(&mut self, id: Uuid, at_ms: i64) -> Applied {
        if let Some(before) = self.deleted.get(&id) {
            return Ok(Outcome::TopicDeleted(before.topic.clone()));
        }
        let topic = self.remove_topic(&id).ok_or(MetadataError::UnknownTopic { id })?;
        let topic = Arc::unwrap_or_clone(topic);
        self.keep_deleted(topic.clone(), at_ms);
        Ok(Outcome::TopicDeleted(topic))
    }

    pub(super) fn undelete_topic(&mut self, id: Uuid, name: String) -> Applied {
        if let Some(same) = self.topic_by_id(&id).filter(|topic| topic.name == name) {
            return Ok(Outcome::TopicUndeleted(Topic::clone(same)));
        }
        let deleted = self.deleted.get(&id).ok_or(MetadataError::UnknownTopic { id })?;
        self.check_new_name(&name)?;
        if self.is_reserved(&name) {
            return Err(reserved_name(name));
        }
        self.broker_settings.check_topic(&name, &deleted.topic.config)?;
        self.check_partition_count(0, deleted.topic.partitions.len())?;
        let is_lost = |partition: &&Partition| {
            let has_snapshot = self.awaits_snapshot_recovery(partition)
                && partition.replicas.iter().any(|replica| self.registered(replica.broker));
            !has_snapshot && !self.has_majority(partition, &[])
        };
        if let Some(lost) = deleted.topic.partitions.iter().position(|partition| is_lost(&partition)) {
            let reason = format!(
                "a majority of the brokers that held partition {lost} of the deleted topic '{}' have left the cluster",
                deleted.topic.name
            );
            return Err(MetadataError::InvalidRequest { reason });
        }
        let deleted = self.take_deleted(&id).ok_or(MetadataError::UnknownTopic { id })?;
        let topic = Topic { name, ..deleted.topic.clone() };
        self.put_topic(topic.clone());
        Ok(Outcome::TopicUndeleted(topic))
    }

    pub(super) fn restore_topic(
        &mut self,
        name: String,
        id: Uuid,
        replication_factor: i16,
        config: BTreeMap<String, String>,
        partitions: Vec<Restoring>,
        unavailable: &BTreeSet<BrokerId>,
    ) -> Applied {
        if self.is_reserved(&name) {
            return Err(reserved_name(name));
        }
        if let Some(wrong) = partitions.iter().find(|from| !(0..=from.end).contains(&from.start)) {
            let reason = format!("records from {} to {} cannot be restored", wrong.start, wrong.end);
            return Err(MetadataError::InvalidRequest { reason });
        }
        let is_repeated = self.topic_by_id(&id).is_some();
        let assignment = Assignment::Automatic { partitions: partitions.len() as i32, replication_factor };
        let created = self.create_topic(name, id, assignment, config, unavailable)?;
        let Outcome::TopicCreated(mut topic) = created else { return Ok(created) };
        if !is_repeated {
            for (partition, from) in topic.partitions.iter_mut().zip(partitions) {
                partition.restoring = Some(from);
            }
            self.put_topic(topic.clone());
        }
        Ok(Outcome::TopicCreated(topic))
    }

    pub(super) fn promote_standby(
        &mut self,
        aborted: Vec<(GroupId, Vec<crate::AbortedAfter>)>,
        max_ends: Vec<(GroupId, i64)>,
    ) -> Outcome {
        if self.following.take().is_some() {
            self.suspended_until_ms = None;
            self.change_restores(aborted, |from, aborted| from.aborted = aborted);
            self.change_restores(max_ends, |from, end| from.max_end = Some(end));
        }
        Outcome::FollowingChanged
    }

    pub(super) fn accept_gaps(&mut self, partitions: Vec<(GroupId, i64)>) -> Outcome {
        self.change_restores(partitions, |from, below| from.accepted_below = from.accepted_below.max(below));
        Outcome::PartitionRestored
    }

    pub(super) fn mark_exposed(&mut self, partitions: Vec<(GroupId, bool)>) -> Outcome {
        if self.following().is_some() {
            self.change_restores(partitions, |from, is_exposed| from.is_exposed = is_exposed);
        }
        Outcome::FollowingChanged
    }

    /// Skips the partitions that are not being restored.
    fn change_restores<T>(&mut self, values: Vec<(GroupId, T)>, change: impl Fn(&mut Restoring, T)) {
        let changed = |(group, value): (GroupId, T)| {
            let mut partition = self.partition(group)?.2.clone();
            change(partition.restoring.as_mut()?, value);
            Some(partition)
        };
        let changed: Vec<_> = values.into_iter().filter_map(changed).collect();
        self.put_partitions(changed);
    }

    pub(super) fn finish_restores(&mut self, groups: &[GroupId]) -> Outcome {
        let partitions = groups.iter().filter_map(|group| Some(self.partition(*group)?.2));
        let restored = partitions.filter(|partition| partition.restoring.is_some());
        let finished: Vec<_> = restored.map(|it| Partition { restoring: None, ..it.clone() }).collect();
        self.put_partitions(finished);
        Outcome::PartitionRestored
    }

    pub(super) fn create_partitions(
        &mut self,
        id: Uuid,
        total: i32,
        replicas: Option<Vec<Vec<BrokerId>>>,
        unavailable: &BTreeSet<BrokerId>,
    ) -> Applied {
        let mut topic = self.existing(id)?;
        let is_assigned = replicas.is_some();
        let replicas = self.place_more(&topic, total, replicas, unavailable)?;
        self.grow(&mut topic, replicas, is_assigned);
        self.put_topic(topic.clone());
        Ok(Outcome::PartitionsCreated(topic))
    }

    pub(super) fn alter_topic_config(
        &mut self,
        id: Uuid,
        changes: BTreeMap<String, Option<String>>,
    ) -> Applied {
        let mut topic = self.existing(id)?;
        change_settings(&mut topic, changes, &self.broker_settings)?;
        self.put_topic(topic.clone());
        Ok(Outcome::TopicConfigAltered(topic))
    }

    pub(super) fn alter_topic(
        &mut self,
        id: Uuid,
        total: i32,
        changes: BTreeMap<String, Option<String>>,
        unavailable: &BTreeSet<BrokerId>,
    ) -> Applied {
        let mut topic = self.existing(id)?;
        change_settings(&mut topic, changes, &self.broker_settings)?;
        // A repeated proposal finds the topic with that many partitions already.
        if usize::try_from(total) != Ok(topic.partitions.len()) {
            let replicas = self.place_more(&topic, total, None, unavailable)?;
            self.grow(&mut topic, replicas, false);
        }
        self.put_topic(topic.clone());
        Ok(Outcome::TopicAltered(topic))
    }

    /// Returns the replicas of each partition that the topic lacks to have `total`.
    fn place_more(
        &self,
        topic: &Topic,
        total: i32,
        replicas: Option<Vec<Vec<BrokerId>>>,
        unavailable: &BTreeSet<BrokerId>,
    ) -> Result<Vec<Vec<BrokerId>>, MetadataError> {
        let have = topic.partitions.len();
        let total = positive(total)?;
        if total <= have {
            return Err(MetadataError::InvalidPartitions {
                reason: format!(
                    "topic '{}' has {have} partitions already and cannot be set to {total}; partitions can \
                     only be added",
                    topic.name
                ),
            });
        }
        let wanted = total - have;
        self.check_partition_count(have, wanted)?;
        match replicas {
            None => self.place_new(
                &topic.partitions,
                wanted,
                topic.replication_factor(),
                &topic.config,
                unavailable,
            ),
            Some(replicas) if replicas.len() == wanted => {
                self.check_explicit(&replicas, topic.replication_factor() as usize)?;
                Ok(replicas)
            }
            Some(replicas) => Err(MetadataError::InvalidReplicaAssignment {
                reason: format!("{wanted} new partitions but {} assignments", replicas.len()),
            }),
        }
    }

    fn existing(&self, id: Uuid) -> Result<Topic, MetadataError> {
        self.topic_by_id(&id).map(|t| Topic::clone(t)).ok_or(MetadataError::UnknownTopic { id })
    }

    fn check_new_name(&self, name: &str) -> Result<(), MetadataError> {
        let invalid = |reason| MetadataError::InvalidTopicName { name: readable(name), reason };
        chronik_config::validate_topic_name(name).map_err(invalid)?;
        match self.colliding_topic(name) {
            None => Ok(()),
            Some(same) if same.name == name => Err(MetadataError::TopicExists { name: name.to_owned() }),
            Some(other) => Err(invalid(format!(
                "it collides with topic '{}': '.' and '_' look the same in metric names",
                other.name
            ))),
        }
    }

    fn check_partition_count(&self, have: usize, wanted: usize) -> Result<(), MetadataError> {
        if have.saturating_add(wanted) > MAX_PARTITIONS_PER_TOPIC {
            return Err(MetadataError::InvalidPartitions {
                reason: format!("a topic can have at most {MAX_PARTITIONS_PER_TOPIC} partitions"),
            });
        }
        self.check_partition_capacity(wanted)
    }

    /// Checks that the cluster can have this many more partitions.
    ///
    /// # Errors
    /// [`MetadataError::LimitReached`].
    pub fn check_partition_capacity(&self, wanted: usize) -> Result<(), MetadataError> {
        if self.partition_count().saturating_add(wanted) > MAX_PARTITIONS {
            return Err(MetadataError::LimitReached {
                reason: format!(
                    "the cluster has {} partitions and can have at most {MAX_PARTITIONS}, so it cannot add {wanted}; \
                     request fewer, or delete topics first",
                    self.partition_count()
                ),
            });
        }
        if self.next_group.checked_add(wanted as u64).is_none() {
            return Err(MetadataError::LimitReached { reason: "Raft group ids are exhausted".into() });
        }
        Ok(())
    }

    fn place_new(
        &self,
        existing: &[Partition],
        partitions: usize,
        replication_factor: i16,
        config: &BTreeMap<String, String>,
        unavailable: &BTreeSet<BrokerId>,
    ) -> Result<Vec<Vec<BrokerId>>, MetadataError> {
        let invalid = |reason| MetadataError::InvalidReplicationFactor { reason };
        let wanted = usize::try_from(replication_factor)
            .ok()
            .filter(|rf| *rf > 0)
            .ok_or_else(|| invalid(format!("replication factor {replication_factor} is not at least 1")))?;
        let racks = read_racks(config);
        let is_in_read_rack = |broker: &Candidate| broker.rack.is_some_and(|rack| racks.contains(rack));
        let mut candidates = self.candidates(unavailable);
        if candidates.iter().filter(|broker| !is_in_read_rack(broker)).count() >= wanted {
            candidates.retain(|broker| !is_in_read_rack(broker));
        }
        let preferred = self.leader_candidates(config);
        let mut topic_loads: BTreeMap<BrokerId, Load> = BTreeMap::new();
        for (position, replica) in existing.iter().flat_map(|p| p.target().iter().enumerate()) {
            let load = topic_loads.entry(replica.broker).or_default();
            load.leaders += u64::from(position == 0);
            load.replicas += 1;
        }
        for broker in &mut candidates {
            let topic_load = topic_loads.remove(&broker.id).unwrap_or_default();
            broker.topic_load = (self.level() >= PLACEMENT_LEVEL).then_some(topic_load);
            broker.is_preferred = preferred.contains(&broker.id);
            broker.unavailable |= is_in_read_rack(broker);
        }
        let mut placed = place(candidates.clone(), partitions, wanted);
        if let Some(placed) = placed.as_mut().filter(|_| self.level() >= SUCCESSOR_LEVEL) {
            vary_successors(&candidates, placed);
        }
        placed.ok_or_else(|| {
            let draining = self.brokers().values().filter(|b| b.draining).count();
            let registered = self.brokers().len();
            invalid(if draining == 0 {
                format!(
                    "replication factor {wanted} is larger than the number of registered brokers, {registered}"
                )
            } else {
                format!(
                    "replication factor {wanted} is larger than the number of eligible brokers, {}: \
                     {draining} of the {registered} registered brokers are being removed",
                    registered - draining
                )
            })
        })
    }

    fn check_explicit(
        &self,
        assignments: &[Vec<BrokerId>],
        replication_factor: usize,
    ) -> Result<(), MetadataError> {
        let fail = |reason| Err(MetadataError::InvalidReplicaAssignment { reason });
        for (index, replicas) in assignments.iter().enumerate() {
            if replicas.is_empty() {
                return fail(format!("assignment {index} names no replica"));
            }
            if replicas.len() != replication_factor {
                return fail(format!(
                    "assignment {index} names {} replicas, the others {replication_factor}; every partition of \
                     a topic has the same number",
                    replicas.len()
                ));
            }
            if let Some(id) = replicas.iter().find(|id| self.broker(**id).is_none()) {
                return fail(format!("assignment {index} names broker {id}, which is not registered"));
            }
            if let Some(id) = replicas.iter().find(|id| self.broker(**id).is_some_and(|b| b.draining)) {
                return fail(format!("assignment {index} names broker {id}, which is being removed"));
            }
            if replicas.iter().collect::<BTreeSet<_>>().len() < replicas.len() {
                return fail(format!("assignment {index} names a broker twice"));
            }
        }
        Ok(())
    }

    /// Adds partitions to a topic. Those of a topic that follows another one do so too.
    fn grow(&mut self, topic: &mut Topic, replicas: Vec<Vec<BrokerId>>, is_assigned: bool) {
        let followed = topic.partitions.first().and_then(|first| first.restoring.clone());
        let followed = followed.filter(|from| from.follows);
        let more = (topic.partitions.len() as i32..).zip(self.open_partitions(replicas, is_assigned));
        topic.partitions.extend(more.map(|(index, mut partition)| {
            partition.restoring = followed.clone().map(|from| Restoring {
                partition: index,
                copy_ms: None,
                aborted: Vec::new(),
                start: 0,
                end: 0,
                missing: 0,
                accepted_below: 0,
                max_end: None,
                ..from
            });
            partition
        }));
    }

    /// Gives each new partition its Raft group. Those that an operator has assigned are pinned.
    fn open_partitions(&mut self, assignments: Vec<Vec<BrokerId>>, is_assigned: bool) -> Vec<Partition> {
        let pinned = is_assigned && self.level() >= PLACEMENT_LEVEL;
        let first = self.next_group;
        self.next_group += assignments.len() as u64;
        let replica = |broker| Replica {
            broker,
            incarnation: self.broker(broker).map_or(FIRST_INCARNATION, |b| b.incarnation),
        };
        (first..)
            .zip(assignments)
            .map(|(group, ids)| Partition {
                pinned,
                pinned_at_creation: pinned,
                ..Partition::new(group, ids.into_iter().map(replica).collect())
            })
            .collect()
    }
}

fn change_settings(
    topic: &mut Topic,
    changes: BTreeMap<String, Option<String>>,
    brokers: &BrokerSettings,
) -> Result<(), MetadataError> {
    for (name, value) in changes {
        match value {
            Some(value) => topic.config.insert(name, value),
            None => topic.config.remove(&name),
        };
    }
    brokers.check_topic(&topic.name, &topic.config)?;
    Ok(validate_config(&topic.config)?)
}

/// Rejects a name that only the brokers' own topics have.
fn reserved_name(name: String) -> MetadataError {
    let reason = "the name is reserved for an internal topic".to_owned();
    MetadataError::InvalidTopicName { name, reason }
}

/// A number of partitions.
fn positive(partitions: i32) -> Result<usize, MetadataError> {
    usize::try_from(partitions).ok().filter(|n| *n > 0).ok_or_else(|| MetadataError::InvalidPartitions {
        reason: format!("the number of partitions is {partitions}; it must be at least 1"),
    })
}
