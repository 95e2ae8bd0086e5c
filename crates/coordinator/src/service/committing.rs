//! `OffsetCommit`, `OffsetFetch` and `OffsetDelete`. Where a request names topics by id, the caller adds their names.

use std::collections::{BTreeMap, HashMap, HashSet};

use kafka_protocol::ResponseError;
use kafka_protocol::messages::offset_commit_request::OffsetCommitRequestTopic;
use kafka_protocol::messages::offset_commit_response::{
    OffsetCommitResponsePartition, OffsetCommitResponseTopic,
};
use kafka_protocol::messages::offset_delete_response::{
    OffsetDeleteResponsePartition, OffsetDeleteResponseTopic,
};
use kafka_protocol::messages::offset_fetch_response::{
    OffsetFetchResponseGroup, OffsetFetchResponsePartition, OffsetFetchResponsePartitions,
    OffsetFetchResponseTopic, OffsetFetchResponseTopics,
};
use kafka_protocol::messages::{
    OffsetCommitRequest, OffsetCommitResponse, OffsetDeleteRequest, OffsetDeleteResponse, OffsetFetchRequest,
    OffsetFetchResponse, TopicName,
};
use kafka_protocol::protocol::StrBytes;
use tokio::sync::oneshot;

use super::{Client, Coordinator, GroupRequest, code, detached, detached_option};
use crate::consumer::Fetcher;
use crate::offsets::TopicPartition;
use crate::records::CommittedOffset;
use crate::shard::{Commit, FencedOffsets, FetchedTopic, Shard, visible_epoch};
use crate::{KnownTopic, OffsetStore};

/// The first version of `OffsetFetch` that requests several groups.
const FETCHES_GROUPS: i16 = 8;

impl<S: OffsetStore> GroupRequest<S> for OffsetCommitRequest {
    /// Responds when the offsets are stored. Clients name the topic, which resolves to the topic that has
    /// that name now. Partitions that do not exist fail with `UNKNOWN_TOPIC_OR_PARTITION`.
    async fn handled_by(self, coordinator: &Coordinator<S>, client: Client<'_>) -> OffsetCommitResponse {
        let (results, offsets) = coordinator.check_offsets(&self.topics);
        let result = if are_all_unknown(&results) {
            Ok(FencedOffsets::new())
        } else {
            coordinator.commit_offsets(client.api_version, &self, offsets).await
        };
        commit_response(results, result)
    }
}

impl<S: OffsetStore> GroupRequest<S> for OffsetFetchRequest {
    /// If `topics` is null, the client requests every offset that the group has.
    async fn handled_by(self, coordinator: &Coordinator<S>, client: Client<'_>) -> OffsetFetchResponse {
        // The offsets of a deleted topic would make a consumer skip records of a new one with the same name.
        let has_current_topics = coordinator.store.confirm_topics().await;
        let current = has_current_topics.then_some(()).ok_or(ResponseError::CoordinatorNotAvailable);
        let client_id = StrBytes::from_string(client.id.to_owned());
        if client.api_version >= FETCHES_GROUPS {
            return coordinator.fetch_groups(self, client_id, current).await;
        }
        let selection =
            self.topics.map(|topics| distinct(topics.into_iter().map(|t| (t.name, t.partition_indexes))));
        let (requested, topics) = (selection.clone(), coordinator.topics());
        let (stored, is_stored) = oneshot::channel();
        let fetch = move |shard: &mut Shard, group: &StrBytes| {
            current?;
            shard.note_fetch(group, &Fetcher { member_id: None, client_id }, &selection, stored);
            Ok(shard.fetch(group, selection, self.require_stable, &topics))
        };
        let result =
            once_stored(coordinator.in_confirmed_group(&self.group_id, fetch).await, is_stored).await;
        match result {
            Ok(topics) => OffsetFetchResponse::default().with_topics(fetched_topics(topics)),
            // Version 1 only has the error codes of the partitions.
            Err(error) if client.api_version < 2 => {
                let none = |(topic, partitions): (StrBytes, Vec<i32>)| {
                    (topic, partitions.into_iter().map(|p| (p, Err(error))).collect())
                };
                let topics = requested.unwrap_or_default().into_iter().map(none).collect();
                OffsetFetchResponse::default().with_topics(fetched_topics(topics))
            }
            Err(error) => OffsetFetchResponse::default().with_error_code(error.code()),
        }
    }
}

impl<S: OffsetStore> Coordinator<S> {
    /// Returns which partitions are rejected individually, and the offsets of the others. Of a partition that
    /// is named several times, the last offset counts.
    pub(super) fn check_offsets(
        &self,
        topics: &[OffsetCommitRequestTopic],
    ) -> (CommitResults, Vec<(TopicPartition, CommittedOffset)>) {
        let mut results = Vec::with_capacity(topics.len());
        let mut offsets = BTreeMap::new();
        for topic in topics {
            let name = detached(&topic.name);
            let found =
                self.store.topic(&name).filter(|found| topic.topic_id.is_nil() || found.id == topic.topic_id);
            let mut partitions = Vec::with_capacity(topic.partitions.len());
            for partition in &topic.partitions {
                let index = partition.partition_index;
                let metadata = partition.committed_metadata.clone().unwrap_or_default();
                let has_it = |topic: &KnownTopic| (0..topic.partitions).contains(&index);
                let Some(KnownTopic { id: topic_id, .. }) = found.filter(has_it) else {
                    partitions.push((index, Some(ResponseError::UnknownTopicOrPartition)));
                    continue;
                };
                let rejection = if metadata.len() > self.config.offset_metadata_max_bytes {
                    Some(ResponseError::OffsetMetadataTooLarge)
                } else {
                    let offset =
                        CommittedOffset::new(topic_id, partition.committed_offset, detached(&metadata));
                    let leader_epoch = partition.committed_leader_epoch;
                    offsets.insert((name.clone(), index), CommittedOffset { leader_epoch, ..offset });
                    None
                };
                partitions.push((index, rejection));
            }
            results.push((topic.name.clone(), partitions));
        }
        (results, offsets.into_iter().collect())
    }

    async fn commit_offsets(
        &self,
        api_version: i16,
        request: &OffsetCommitRequest,
        offsets: Vec<((StrBytes, i32), CommittedOffset)>,
    ) -> Result<FencedOffsets, ResponseError> {
        let partition = self.partition_of(&request.group_id)?;
        let group = detached(&request.group_id);
        let commit = Commit {
            member_id: detached(&request.member_id),
            instance_id: detached_option(request.group_instance_id.as_ref()),
            generation: request.generation_id_or_member_epoch,
            knows_group_id_not_found: api_version >= 9,
            offsets,
            retention_ms: request.retention_time_ms,
            is_limited: true,
        };
        let (sender, fenced) = oneshot::channel();
        self.call_shard(partition, move |shard, responder| {
            drop(sender.send(shard.commit(&group, commit, responder)));
        })
        .await?;
        fenced.await.map_err(|_| ResponseError::NotCoordinator)
    }

    /// Sets offsets (topic, partition, offset) of a group without members, for an operator. Returns when they are
    /// stored.
    ///
    /// # Errors
    /// `UNKNOWN_MEMBER_ID` if the group has members, or why the offsets cannot be stored now.
    pub async fn set_offsets(
        &self,
        group: String,
        offsets: Vec<(String, i32, i64, String)>,
    ) -> Result<(), ResponseError> {
        let group = StrBytes::from_string(group);
        let offsets = offsets.into_iter().map(|(topic, partition, offset, metadata)| {
            let committed = self.operators_offset(&topic, offset, metadata);
            ((StrBytes::from_string(topic), partition), committed)
        });
        let commit = Commit { is_limited: false, ..Commit::without_member(offsets.collect()) };
        let partition = self.partition_of(&group)?;
        self.call_shard(partition, move |shard, responder| drop(shard.commit(&group, commit, responder)))
            .await
    }

    /// Commits offsets with their metadata for an operator, and deletes those that are `None`. The group may have members
    /// if none of them is subscribed to one of the topics. The errors are those of `OffsetDelete`.
    pub async fn change_unsubscribed(
        &self,
        group: &str,
        changes: &BTreeMap<(String, i32), Option<(i64, String)>>,
        dry_run: bool,
    ) -> Result<(), ResponseError> {
        let changes = changes.iter().map(|((topic, partition), new)| {
            let new = new.clone().map(|(offset, metadata)| self.operators_offset(topic, offset, metadata));
            ((StrBytes::from_string(topic.clone()), *partition), new)
        });
        let (changes, (stored, is_stored)) = (changes.collect(), oneshot::channel());
        let group = StrBytes::from_string(group.to_owned());
        let result = self
            .in_confirmed_group(&group, move |shard, group| {
                shard.change_unsubscribed(group, changes, dry_run, stored)
            })
            .await;
        once_stored(result, is_stored).await
    }

    fn operators_offset(&self, topic: &str, offset: i64, metadata: String) -> CommittedOffset {
        let topic_id = self.store.topic(topic).map_or_default(|topic| topic.id);
        CommittedOffset::new(topic_id, offset, StrBytes::from_string(metadata))
    }

    async fn fetch_groups(
        &self,
        request: OffsetFetchRequest,
        client_id: StrBytes,
        current: Result<(), ResponseError>,
    ) -> OffsetFetchResponse {
        let partitions = self.partitions_of(request.groups.iter().map(|group| &group.group_id));
        let confirmed = self.confirm_partitions(partitions).await;
        let mut groups = Vec::with_capacity(request.groups.len());
        for group in request.groups {
            let selection = group
                .topics
                .map(|topics| distinct(topics.into_iter().map(|t| (t.name, t.partition_indexes))));
            let (topics, (stored, is_stored)) = (self.topics(), oneshot::channel());
            let by = Fetcher { member_id: group.member_id, client_id: client_id.clone() };
            let fetch = move |shard: &mut Shard, id: &StrBytes| {
                if let Some(consumer) = shard.group(id).and_then(|entry| entry.consumer.as_ref()) {
                    consumer.validate_fetch(by.member_id.as_ref(), group.member_epoch)?;
                }
                if let Some(streams) = shard.group(id).and_then(|entry| entry.streams.as_ref()) {
                    streams.validate_fetch(by.member_id.as_ref(), group.member_epoch)?;
                }
                current?;
                shard.note_fetch(id, &by, &selection, stored);
                Ok(shard.fetch(id, selection, request.require_stable, &topics))
            };
            let result =
                once_stored(self.read_group(&confirmed, &group.group_id, fetch).await, is_stored).await;
            let response = OffsetFetchResponseGroup::default().with_group_id(group.group_id);
            groups.push(match result {
                Ok(topics) => response.with_topics(topics.into_iter().map(fetched_topic_of_group).collect()),
                Err(error) => response.with_error_code(error.code()),
            });
        }
        OffsetFetchResponse::default().with_groups(groups)
    }

    /// Handles `OffsetDelete`, and responds when the tombstones are stored.
    pub async fn offset_delete(&self, request: OffsetDeleteRequest) -> OffsetDeleteResponse {
        if request.group_id.is_empty() {
            return OffsetDeleteResponse::default().with_error_code(ResponseError::InvalidGroupId.code());
        }
        let mut topics: BTreeMap<StrBytes, Vec<i32>> = BTreeMap::new();
        for topic in &request.topics {
            let partitions = topic.partitions.iter().map(|p| p.partition_index);
            topics.entry(detached(&topic.name)).or_default().extend(partitions);
        }
        let partitions =
            topics.iter().flat_map(|(topic, ps)| ps.iter().map(move |p| (topic.clone(), *p))).collect();
        let (stored, is_stored) = oneshot::channel();
        let delete =
            move |shard: &mut Shard, group: &StrBytes| shard.delete_offsets(group, partitions, stored);
        let result = self.in_confirmed_group(&request.group_id, delete).await;
        let subscribed = match once_stored(result, is_stored).await {
            Ok(subscribed) => subscribed,
            Err(error) => return OffsetDeleteResponse::default().with_error_code(error.code()),
        };
        let results = topics.into_iter().map(|(topic, partitions)| {
            let rejection = subscribed.contains(&topic).then_some(ResponseError::GroupSubscribedToTopic);
            let response = |p| {
                OffsetDeleteResponsePartition::default()
                    .with_partition_index(p)
                    .with_error_code(code(rejection.map_or(Ok(()), Err)))
            };
            OffsetDeleteResponseTopic::default()
                .with_partitions(partitions.into_iter().map(response).collect())
                .with_name(TopicName(topic))
        });
        OffsetDeleteResponse::default().with_topics(results.collect())
    }
}

/// Returns a successful result once the change that it depends on is stored.
async fn once_stored<T>(
    result: Result<T, ResponseError>,
    is_stored: oneshot::Receiver<Result<(), ResponseError>>,
) -> Result<T, ResponseError> {
    let value = result?;
    is_stored.await.unwrap_or(Err(ResponseError::NotCoordinator)).map(|()| value)
}

/// Keeps the first mention of each partition: its offset may have 4 KiB of metadata.
fn distinct(topics: impl Iterator<Item = (TopicName, Vec<i32>)>) -> Vec<(StrBytes, Vec<i32>)> {
    let mut seen: HashMap<TopicName, HashSet<i32>> = HashMap::new();
    let distinct = topics.map(|(name, mut partitions)| {
        let seen = seen.entry(name.clone()).or_default();
        partitions.retain(|partition| seen.insert(*partition));
        (name.0, partitions)
    });
    distinct.collect()
}

pub(super) type CommitResults = Vec<(TopicName, Vec<(i32, Option<ResponseError>)>)>;

/// Whether none of the partitions exists, so that the group need not be consulted.
pub(super) fn are_all_unknown(results: &CommitResults) -> bool {
    let mut all = results.iter().flat_map(|(_, partitions)| partitions);
    all.all(|(_, rejection)| *rejection == Some(ResponseError::UnknownTopicOrPartition))
}

/// Builds the response. An error of the group is the error of every partition that exists.
pub(super) fn commit_response(
    results: CommitResults,
    result: Result<FencedOffsets, ResponseError>,
) -> OffsetCommitResponse {
    let (failure, fenced) = (result.as_ref().err().copied(), result.unwrap_or_default());
    let topics = results.into_iter().map(|(name, partitions)| {
        let response = |(index, rejection): (i32, Option<ResponseError>)| {
            let outcome = match rejection {
                Some(ResponseError::UnknownTopicOrPartition) => rejection,
                _ => failure.or(rejection).or_else(|| fenced.get(&(name.0.clone(), index)).copied()),
            };
            OffsetCommitResponsePartition::default()
                .with_partition_index(index)
                .with_error_code(code(outcome.map_or(Ok(()), Err)))
        };
        OffsetCommitResponseTopic::default()
            .with_partitions(partitions.into_iter().map(response).collect())
            .with_name(name)
    });
    OffsetCommitResponse::default().with_topics(topics.collect())
}

/// Returns offset, leader epoch, metadata and error code for the response. An offset of −1 means that nothing
/// is committed.
fn offset_or_none(offset: Result<Option<CommittedOffset>, ResponseError>) -> (i64, i32, StrBytes, i16) {
    match offset {
        Ok(Some(o)) => (o.offset, visible_epoch(&o), o.metadata, 0),
        none => (-1, -1, StrBytes::new(), code(none.map(drop))),
    }
}

fn fetched_topics(topics: Vec<FetchedTopic>) -> Vec<OffsetFetchResponseTopic> {
    let topic = |(name, partitions): FetchedTopic| {
        let partition = |(index, offset)| {
            let (offset, epoch, metadata, error_code) = offset_or_none(offset);
            OffsetFetchResponsePartition::default()
                .with_partition_index(index)
                .with_committed_offset(offset)
                .with_committed_leader_epoch(epoch)
                .with_metadata(Some(metadata))
                .with_error_code(error_code)
        };
        OffsetFetchResponseTopic::default()
            .with_name(TopicName(name))
            .with_partitions(partitions.into_iter().map(partition).collect())
    };
    topics.into_iter().map(topic).collect()
}

fn fetched_topic_of_group((name, partitions): FetchedTopic) -> OffsetFetchResponseTopics {
    let partition = |(index, offset)| {
        let (offset, epoch, metadata, error_code) = offset_or_none(offset);
        OffsetFetchResponsePartitions::default()
            .with_partition_index(index)
            .with_committed_offset(offset)
            .with_committed_leader_epoch(epoch)
            .with_metadata(Some(metadata))
            .with_error_code(error_code)
    };
    OffsetFetchResponseTopics::default()
        .with_name(TopicName(name))
        .with_partitions(partitions.into_iter().map(partition).collect())
}
