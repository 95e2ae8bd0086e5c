//! The offsets of the groups of one partition: committing, fetching and deleting them. Also deletes groups, together
//! with their offsets.

use std::collections::{BTreeMap, BTreeSet};

use kafka_protocol::ResponseError;
use kafka_protocol::protocol::StrBytes;

use super::queue::{OffsetChange, OnStored};
use super::{Entry, Responder, Shard};
use crate::StateRecord;
use crate::consumer::{CONSUMER, Committer, Fetcher};
use crate::group::{Group, State};
use crate::offsets::{Offsets, TopicPartition, Topics};
use crate::records::{CommittedOffset, Key, RecordError, subscribed_topics};

/// An `OffsetCommit`, without the partitions that were rejected already.
pub struct Commit {
    /// The member; empty for a simple consumer.
    pub member_id: StrBytes,
    /// Its instance id, if it is static.
    pub instance_id: Option<StrBytes>,
    /// Its generation or member epoch; negative for a simple consumer.
    pub generation: i32,
    /// The client knows `GROUP_ID_NOT_FOUND` and member epochs (`OffsetCommit` 9, `TxnOffsetCommit` 6).
    pub knows_group_id_not_found: bool,
    /// The offsets to commit. Their commit timestamps are set when the commit is handled.
    pub offsets: Vec<(TopicPartition, CommittedOffset)>,
    /// How long the offsets are kept, in milliseconds; negative: the broker's default.
    pub retention_ms: i64,
    /// Whether the limits on the size of offsets apply. An operator's reset or restore is exempt.
    pub is_limited: bool,
}

impl Commit {
    /// Creates the commit of a client that is not a member, with the default retention.
    pub fn without_member(offsets: Vec<(TopicPartition, CommittedOffset)>) -> Self {
        Self {
            member_id: StrBytes::new(),
            instance_id: None,
            generation: -1,
            knows_group_id_not_found: true,
            offsets,
            retention_ms: -1,
            is_limited: true,
        }
    }
}

/// Every record of an offset has the group's id. Ids up to this length count as ordinary.
const ORDINARY_ID_BYTES: usize = 255;
/// The most bytes that the rest of a longer id may take in all records of its group. A commit, a deletion or a
/// rewrite of the group holds that much in memory.
const MAX_REPEATED_ID_BYTES: usize = 2 << 20;

/// The partitions of a commit that were rejected because an operator has set their offsets, each with its error.
pub type FencedOffsets = BTreeMap<TopicPartition, ResponseError>;
/// The partitions that an `OffsetFetch` requests; `None`: all that have an offset.
pub type Selection = Option<Vec<(StrBytes, Vec<i32>)>>;
/// A topic's partitions with their offsets; `None`: nothing is committed.
pub type FetchedTopic = (StrBytes, Vec<(i32, Result<Option<CommittedOffset>, ResponseError>)>);

impl Entry {
    /// Returns the topics that the members of a consumer group or a Streams group read; `None` for other groups.
    pub(super) fn subscribed_topics(&self) -> Option<BTreeSet<StrBytes>> {
        let of_streams = || self.streams.as_ref().map(|streams| streams.subscribed_topics());
        self.consumer.as_ref().map(|consumer| consumer.subscribed_topics()).or_else(of_streams)
    }
}

impl Shard {
    /// Handles `OffsetCommit`. Returns the fenced offsets at once, and responds once the others are stored.
    pub fn commit(&mut self, group: &StrBytes, commit: Commit, responder: Responder<()>) -> FencedOffsets {
        let fenced = match self.prepare_commit(group, commit, false) {
            Err(error) => {
                let _ = responder.send(Err(error));
                FencedOffsets::new()
            }
            Ok((changes, fenced)) => {
                self.change_offsets(group, changes, responder);
                fenced
            }
        };
        self.reschedule(group);
        fenced
    }

    pub(super) fn prepare_commit(
        &mut self,
        group: &StrBytes,
        mut commit: Commit,
        in_transaction: bool,
    ) -> Result<(Vec<OffsetChange>, FencedOffsets), ResponseError> {
        if self.share_group(group).is_some() {
            return Err(ResponseError::GroupIdNotFound);
        }
        if !self.groups.contains_key(group) && commit.generation >= 0 {
            return Err(if commit.knows_group_id_not_found {
                ResponseError::GroupIdNotFound
            } else {
                ResponseError::IllegalGeneration
            });
        }
        let now = self.now();
        if self.is_congested() {
            return Err(ResponseError::CoordinatorNotAvailable);
        }
        if commit.is_limited {
            self.check_size(group, &commit.offsets, in_transaction)?;
        }
        let entry = self.entry(group);
        let fenced = if entry.consumer.is_some() && entry.group.state() != State::Dead {
            self.validate_consumer_commit(group, &mut commit, in_transaction)?
        } else if let Some(streams) = entry.streams.as_ref().filter(|_| entry.group.state() != State::Dead) {
            let by = Committer {
                member_id: &commit.member_id,
                epoch: commit.generation,
                in_transaction,
                knows_epochs: commit.knows_group_id_not_found,
            };
            streams.validate_commit(by, commit.offsets.iter().map(|(partition, _)| partition))?;
            FencedOffsets::new()
        } else {
            let validate =
                if in_transaction { Group::validate_pending_commit } else { Group::validate_commit };
            validate(&entry.group, &commit.member_id, commit.instance_id.as_ref(), commit.generation)?;
            entry.group.committed(&commit.member_id, now);
            FencedOffsets::new()
        };
        let expire_timestamp_ms =
            (commit.retention_ms >= 0).then(|| now.unix_ms.saturating_add(commit.retention_ms));
        let stamped =
            |offset| CommittedOffset { commit_timestamp_ms: now.unix_ms, expire_timestamp_ms, ..offset };
        let changes =
            commit.offsets.into_iter().map(|(partition, offset)| (partition, Some(stamped(offset))));
        Ok((changes.collect(), fenced))
    }

    /// Validates a commit to a consumer group, and takes the fenced offsets out of it. A transaction's commit fails as a
    /// whole, so that its output is aborted.
    fn validate_consumer_commit(
        &mut self,
        group: &StrBytes,
        commit: &mut Commit,
        in_transaction: bool,
    ) -> Result<FencedOffsets, ResponseError> {
        let Some(consumer) = self.groups.get_mut(group).and_then(|entry| entry.consumer.as_mut()) else {
            return Ok(FencedOffsets::new());
        };
        let by = Committer {
            member_id: &commit.member_id,
            epoch: commit.generation,
            in_transaction,
            knows_epochs: commit.knows_group_id_not_found,
        };
        let with_id =
            |((_, partition), offset): &(TopicPartition, CommittedOffset)| (offset.topic_id, *partition);
        consumer.validate_commit(by, commit.offsets.iter().map(with_id))?;
        let fenced = commit.offsets.extract_if(.., |offset| consumer.is_fenced(by, &with_id(offset)));
        let fenced: FencedOffsets =
            fenced.map(|(partition, _)| (partition, consumer.fence_error(by))).collect();
        if !fenced.is_empty() && (in_transaction || commit.offsets.is_empty()) {
            return Err(consumer.fence_error(by));
        }
        consumer.note_commit(by);
        Ok(fenced)
    }

    /// Rejects a commit that makes the group, or the offsets of all groups, too large. A commit that only moves
    /// existing offsets is always accepted. Groups with members may use the reserve.
    fn check_size(
        &self,
        group: &StrBytes,
        commits: &[(TopicPartition, CommittedOffset)],
        in_transaction: bool,
    ) -> Result<(), ResponseError> {
        let (entry, none) = (self.groups.get(group), Offsets::default());
        let offsets = entry.map_or(&none, |entry| &entry.offsets);
        let (new, mut bytes) = offsets.growth(group, commits);
        let long_part = group.len().saturating_sub(ORDINARY_ID_BYTES);
        if new > 0 && long_part * (offsets.len() + new) > MAX_REPEATED_ID_BYTES {
            return Err(ResponseError::InvalidCommitOffsetSize);
        }
        let has_members = entry.is_some_and(Entry::has_members);
        let may_use_reserve = has_members || bytes == 0;
        if in_transaction {
            // Pending offsets exist beside those that they replace.
            bytes = none.growth(group, commits).1;
        }
        if !self.memory.offsets.fits(bytes, may_use_reserve) {
            *self.memory.last_rejection.lock() = Some(tokio::time::Instant::now());
            return Err(ResponseError::InvalidCommitOffsetSize);
        }
        Ok(())
    }

    pub(super) fn change_offsets(
        &mut self,
        group: &StrBytes,
        changes: Vec<OffsetChange>,
        responder: Responder<()>,
    ) {
        if changes.is_empty() {
            let _ = responder.send(Ok(()));
            return;
        }
        match records_of(group, &changes) {
            Ok(records) => {
                self.queue
                    .push(records, OnStored::Offsets { group: group.clone(), changes, reply: responder });
            }
            Err(error) => {
                let _ = responder.send(Err(error));
            }
        }
    }

    /// Notes that a client fetches offsets, which lets a member commit for fenced partitions. `stored` gets the result
    /// of storing that.
    pub fn note_fetch(
        &mut self,
        group: &StrBytes,
        by: &Fetcher,
        selection: &Selection,
        stored: Responder<()>,
    ) {
        self.remember_fetch(group, by, selection);
        // Consumers name their partitions. A request for all of them comes from a tool.
        let must_wait = selection.as_ref().and_then(|selected| {
            self.with_consumer(group, |consumer, env, _| {
                let known = selected
                    .iter()
                    .filter_map(|(name, indexes)| Some((env.catalog.topic(name)?.id, indexes)));
                consumer.note_fetch(
                    by,
                    known.flat_map(|(id, indexes)| indexes.iter().map(move |index| (id, *index))),
                )
            })
        });
        if must_wait == Some(true) {
            self.respond_when_stored(group, 0, stored, ());
        } else {
            let _ = stored.send(Ok(()));
        }
    }

    /// Handles `OffsetFetch`. A group that does not exist has committed nothing. If the offsets must be
    /// `stable`, those that an open transaction may still change are `UNSTABLE_OFFSET_COMMIT`, and the client
    /// retries (KIP-447).
    pub fn fetch(
        &self,
        group: &StrBytes,
        selection: Selection,
        stable: bool,
        topics: Topics<'_>,
    ) -> Vec<FetchedTopic> {
        let unstable = if stable { self.unstable(group) } else { BTreeSet::new() };
        let describe = |topic: &StrBytes, p: i32, offset: Option<&CommittedOffset>| {
            let is_unstable = unstable.contains(&(topic.clone(), p));
            let offset = offset.cloned().map(|committed| {
                match crate::LogRecovery::rewind(&self.catalog.recoveries(topic, p), &committed) {
                    Some(offset) => CommittedOffset { offset, leader_epoch: -1, ..committed },
                    None => committed,
                }
            });
            (p, if is_unstable { Err(ResponseError::UnstableOffsetCommit) } else { Ok(offset) })
        };
        let offsets = self.groups.get(group).map(|entry| &entry.offsets);
        if let Some(selected) = selection {
            let fetched = selected.into_iter().map(|(topic, partitions)| {
                let id = topics(&topic);
                let committed =
                    |p| id.and_then(|id| offsets?.get(&topic, p).filter(|offset| offset.is_of(id)));
                let at = |p: i32| describe(&topic, p, committed(p));
                let partitions = partitions.into_iter().map(at).collect();
                (topic, partitions)
            });
            return fetched.collect();
        }
        let all = offsets.into_iter().flat_map(Offsets::topics).map(|topic| {
            let committed = offsets.into_iter().flat_map(|offsets| offsets.of_topic(topic, topics));
            let each = committed.map(|(p, offset)| describe(topic, p, Some(offset)));
            (topic.clone(), each.collect::<Vec<_>>())
        });
        all.filter(|(_, partitions)| !partitions.is_empty()).collect()
    }

    /// Handles `DeleteGroups` for one group: the group and its offsets are gone once the tombstones are stored.
    pub fn delete_group(&mut self, group: &StrBytes, responder: Responder<()>) {
        let Some(entry) = self.groups.get_mut(group) else {
            let _ = responder.send(Err(ResponseError::GroupIdNotFound));
            return;
        };
        let begun = if entry.has_members() {
            Err(ResponseError::NonEmptyGroup)
        } else if entry.has_share_state() {
            // It has got state since the caller deleted that.
            Err(ResponseError::CoordinatorNotAvailable)
        } else {
            entry.group.begin_delete()
        };
        if let Err(error) = begun {
            let _ = responder.send(Err(error));
            return;
        }
        let mut partitions: BTreeSet<TopicPartition> = entry.offsets.partitions().collect();
        partitions.extend(self.queue.partitions_of(group));
        partitions.extend(self.unstable(group));
        self.store_deletion(group, partitions, responder);
    }

    /// Stores the tombstones of a group whose deletion has begun, and of its offsets for these partitions.
    pub(super) fn store_deletion(
        &mut self,
        group: &StrBytes,
        partitions: impl IntoIterator<Item = TopicPartition>,
        responder: Responder<()>,
    ) {
        let keys = partitions
            .into_iter()
            .map(|(topic, partition)| Key::Offset { group: group.clone(), topic, partition })
            .chain([Key::Group { group: group.clone() }]);
        match keys.map(|key| Ok((key.encode()?, None))).collect::<Result<Vec<_>, RecordError>>() {
            Ok(records) => {
                self.queue.push(records, OnStored::DeleteGroup { group: group.clone(), reply: responder });
            }
            Err(error) => {
                tracing::error!(%group, %error, "the group cannot be deleted");
                if let Some(entry) = self.groups.get_mut(group) {
                    entry.group.abort_delete();
                }
                let _ = responder.send(Err(ResponseError::UnknownServerError));
            }
        }
    }

    /// Handles `OffsetDelete`: forgets the offsets of these partitions, except those of topics to which a member of
    /// the group is subscribed. Returns these topics at once; `stored` gets the result of the deletion.
    ///
    /// # Errors
    /// `GROUP_ID_NOT_FOUND`, or `NON_EMPTY_GROUP` for a group whose protocol is not `consumer`.
    pub fn delete_offsets(
        &mut self,
        group: &StrBytes,
        partitions: Vec<TopicPartition>,
        stored: Responder<()>,
    ) -> Result<BTreeSet<StrBytes>, ResponseError> {
        let (entry, subscribed) = self.with_subscriptions(group, partitions.iter())?;
        let queued: BTreeSet<TopicPartition> = self.queue.partitions_of(group).into_iter().collect();
        let deleted: BTreeSet<TopicPartition> = partitions
            .into_iter()
            .filter(|p| entry.offsets.get(&p.0, p.1).is_some() || queued.contains(p))
            .filter(|p| !subscribed.contains(&p.0))
            .collect();
        let changes = deleted.into_iter().map(|partition| (partition, None)).collect();
        self.change_offsets(group, changes, stored);
        Ok(subscribed)
    }

    /// Commits and deletes offsets for an operator, all or none. The group may have members, under the rules of
    /// [`Self::delete_offsets`].
    ///
    /// # Errors
    /// Those of [`Self::delete_offsets`], and `GROUP_SUBSCRIBED_TO_TOPIC`.
    pub fn change_unsubscribed(
        &mut self,
        group: &StrBytes,
        mut changes: Vec<(TopicPartition, Option<CommittedOffset>)>,
        dry_run: bool,
        stored: Responder<()>,
    ) -> Result<(), ResponseError> {
        let (_, subscribed) =
            self.with_subscriptions(group, changes.iter().map(|(partition, _)| partition))?;
        if changes.iter().any(|((topic, _), _)| subscribed.contains(topic)) {
            return Err(ResponseError::GroupSubscribedToTopic);
        }
        let now_ms = self.now().unix_ms;
        for offset in changes.iter_mut().filter_map(|(_, offset)| offset.as_mut()) {
            offset.commit_timestamp_ms = now_ms;
        }
        self.change_offsets(group, if dry_run { Vec::new() } else { changes }, stored);
        Ok(())
    }

    /// Returns a group whose offsets in these partitions are to change, and the topics to which it is subscribed.
    fn with_subscriptions<'p>(
        &self,
        group: &StrBytes,
        partitions: impl Iterator<Item = &'p TopicPartition>,
    ) -> Result<(&Entry, BTreeSet<StrBytes>), ResponseError> {
        let entry = self
            .groups
            .get(group)
            .filter(|entry| entry.share_group.is_none())
            .ok_or(ResponseError::GroupIdNotFound)?;
        let subscribed: BTreeSet<StrBytes> = match entry.group.state() {
            State::Dead => return Err(ResponseError::GroupIdNotFound),
            State::Empty => entry.subscribed_topics().unwrap_or_default(),
            _ if !is_of_consumers(&entry.group) => return Err(ResponseError::NonEmptyGroup),
            // If a subscription cannot be read, the members may be subscribed to anything.
            _ => subscriptions(&entry.group)
                .unwrap_or_else(|| partitions.map(|(topic, _)| topic.clone()).collect()),
        };
        Ok((entry, subscribed))
    }
}

/// Returns the records that store these changes.
pub(super) fn records_of(
    group: &StrBytes,
    changes: &[OffsetChange],
) -> Result<Vec<StateRecord>, ResponseError> {
    let record = |((topic, partition), offset): &OffsetChange| {
        let key = Key::Offset { group: group.clone(), topic: topic.clone(), partition: *partition };
        Ok((key.encode()?, offset.as_ref().map(CommittedOffset::encode).transpose()?))
    };
    changes.iter().map(record).collect::<Result<_, RecordError>>().map_err(|error| {
        tracing::warn!(%group, %error, "offsets cannot be stored");
        ResponseError::InvalidCommitOffsetSize
    })
}

fn is_of_consumers(group: &Group) -> bool {
    group.protocol_type().is_some_and(|protocol| protocol == CONSUMER)
}

/// Returns the topics to which the members are subscribed; `None` if a subscription cannot be read.
pub(super) fn subscriptions(group: &Group) -> Option<BTreeSet<StrBytes>> {
    if !is_of_consumers(group) {
        return None;
    }
    let each = group.members().iter().map(|member| subscribed_topics(&member.protocols.first()?.metadata));
    Some(each.collect::<Option<Vec<_>>>()?.into_iter().flatten().collect())
}
