//! Changes the offsets of a group at its coordinator, and returns the exact offsets that were replaced.
//!
//! Operators' changes on one node run one at a time. Reading and writing are still separate calls to the
//! coordinator, so a client can commit between them. A member that joins in between makes a write fail.

use std::collections::BTreeMap;

use chronik_coordinator::{Client, FetchedTopic, GroupRequest};
use chronik_history::exact::{Committed, OffsetsRevision, TopicOffsets};
use chronik_history::{ExactChange, Note};
use kafka_protocol::error::ResponseError;
use kafka_protocol::messages::offset_delete_request::{
    OffsetDeleteRequestPartition, OffsetDeleteRequestTopic,
};
use kafka_protocol::messages::offset_fetch_request::OffsetFetchRequestTopic;
use kafka_protocol::messages::{
    GroupId, OffsetDeleteRequest, OffsetDeleteResponse, OffsetFetchRequest, TopicName,
};
use kafka_protocol::protocol::StrBytes;
use serde::{Deserialize, Serialize};

use super::ConsumerGroups;

/// The last version of `OffsetFetch` that asks about a single group.
const OFFSET_FETCH_VERSION: i16 = 7;
/// In the protocol, this offset means that nothing is committed.
const NO_OFFSET: i64 = -1;

/// Topic, partition, offset and metadata.
pub(super) type Offset = (String, i32, i64, String);
/// Committed offsets by topic and partition.
pub(super) type Offsets = BTreeMap<(String, i32), Committed>;
/// The offsets that a change sets; `None` deletes one.
type Changes = BTreeMap<(String, i32), Option<Committed>>;

/// A request about the offsets of one group.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub enum OffsetsCall {
    /// Return all committed offsets.
    Fetch,
    /// Commit these offsets.
    Set(Vec<Offset>),
    /// Delete the group.
    Delete,
    /// Delete the offsets of one topic.
    DeleteTopic { topic: String, dry_run: bool },
    /// Restore the earlier offsets, unless one has changed since.
    Revert { revision: OffsetsRevision, dry_run: bool },
}

/// The response to an [`OffsetsCall`].
#[derive(Debug, Serialize, Deserialize)]
pub enum OffsetsReply {
    /// All committed offsets of the group.
    Fetched(Vec<Offset>),
    /// The offsets that changed; for a dry run, those that would.
    Revised(OffsetsRevision),
    /// Nothing was deleted, because a member is subscribed to the topic.
    Subscribed,
    /// Nothing was reverted, because this partition's offset has changed.
    ChangedSince(ChangedOffset),
}

/// An offset that differs from the one that a revision has set.
#[derive(Debug, Serialize, Deserialize)]
pub struct ChangedOffset {
    pub(super) partition: String,
    pub(super) expected: Option<Committed>,
    pub(super) found: Option<Committed>,
}

impl ConsumerGroups {
    /// Executes a call for a group that this node coordinates.
    pub(super) async fn offsets_here(
        &self,
        group: String,
        call: OffsetsCall,
    ) -> Result<OffsetsReply, ResponseError> {
        let _one_at_a_time = self.changing_offsets.lock().await;
        // An open transaction could overwrite a reverted offset at any time.
        let require_stable = matches!(call, OffsetsCall::Revert { .. });
        let request = OffsetFetchRequest::default().with_topics(None).with_require_stable(require_stable);
        let before = self.fetch_here(&group, request).await?;
        let changes = match call {
            OffsetsCall::Fetch => {
                let each =
                    before.into_iter().map(|((topic, p), (offset, metadata))| (topic, p, offset, metadata));
                return Ok(OffsetsReply::Fetched(each.collect()));
            }
            OffsetsCall::Set(offsets) => {
                self.coordinator.set_offsets(group.clone(), offsets.clone()).await?;
                offsets
                    .into_iter()
                    .map(|(topic, p, offset, metadata)| ((topic, p), Some((offset, metadata))))
                    .collect()
            }
            OffsetsCall::Delete => {
                self.coordinator.delete_group_named(group.clone()).await?;
                before.keys().map(|at| (at.clone(), None)).collect()
            }
            OffsetsCall::DeleteTopic { topic, dry_run } => {
                let changes = before.keys().filter(|at| at.0 == topic).map(|at| (at.clone(), None)).collect();
                match self.coordinator.change_unsubscribed(&group, &changes, dry_run).await {
                    Err(ResponseError::GroupSubscribedToTopic) => return Ok(OffsetsReply::Subscribed),
                    result => result?,
                }
                changes
            }
            OffsetsCall::Revert { revision, dry_run } => {
                return self.revert_here(&revision, &before, dry_run).await;
            }
        };
        Ok(OffsetsReply::Revised(self.revision(group, &before, changes)))
    }

    async fn revert_here(
        &self,
        revision: &OffsetsRevision,
        before: &Offsets,
        dry_run: bool,
    ) -> Result<OffsetsReply, ResponseError> {
        let group = &revision.group;
        let mut changes = Changes::new();
        for (topic, partition, old, new) in revision.offsets() {
            let at = (topic.to_owned(), partition);
            match before.get(&at) {
                // An interrupted undo can be repeated.
                found if found == old => {}
                found if found == new => drop(changes.insert(at, old.cloned())),
                found => {
                    let partition = format!("{topic}-{partition}");
                    let changed = ChangedOffset { partition, expected: new.cloned(), found: found.cloned() };
                    return Ok(OffsetsReply::ChangedSince(changed));
                }
            }
        }
        if self.coordinator.report_one(group).await?.is_some_and(|report| !report.members.is_empty()) {
            self.coordinator.change_unsubscribed(group, &changes, dry_run).await?;
        } else if !dry_run {
            self.write_here(group, before, &changes).await?;
        }
        Ok(OffsetsReply::Revised(self.revision(group.clone(), before, changes)))
    }

    /// Commits and deletes offsets. Deletes the group if none remain.
    async fn write_here(
        &self,
        group: &str,
        before: &Offsets,
        changes: &Changes,
    ) -> Result<(), ResponseError> {
        let (mut commits, mut deletions) = (Vec::new(), Vec::new());
        for ((topic, partition), change) in changes {
            match change {
                Some((offset, metadata)) => {
                    commits.push((topic.clone(), *partition, *offset, metadata.clone()));
                }
                None => deletions.push(
                    OffsetDeleteRequestTopic::default()
                        .with_name(TopicName(StrBytes::from_string(topic.clone())))
                        .with_partitions(vec![
                            OffsetDeleteRequestPartition::default().with_partition_index(*partition),
                        ]),
                ),
            }
        }
        if !commits.is_empty() {
            self.coordinator.set_offsets(group.to_owned(), commits).await?;
        } else if !deletions.is_empty() && deletions.len() == before.len() {
            return self.coordinator.delete_group_named(group.to_owned()).await;
        }
        if deletions.is_empty() {
            return Ok(());
        }
        let request = OffsetDeleteRequest::default().with_group_id(group_id(group)).with_topics(deletions);
        let response = self.coordinator.offset_delete(request).await;
        let mut codes = response.topics.iter().flat_map(|topic| &topic.partitions).map(|p| p.error_code);
        result(codes.find(|code| *code != 0).unwrap_or(response.error_code))
    }

    async fn fetch_here(&self, group: &str, request: OffsetFetchRequest) -> Result<Offsets, ResponseError> {
        let client = Client { id: "", host: "", api_version: OFFSET_FETCH_VERSION };
        let response = request.with_group_id(group_id(group)).handled_by(&self.coordinator, client).await;
        result(response.error_code)?;
        let mut offsets = Offsets::new();
        for topic in response.topics {
            for one in topic.partitions {
                result(one.error_code)?;
                if one.committed_offset != NO_OFFSET {
                    let metadata = one.metadata.unwrap_or_default().to_string();
                    offsets.insert(
                        (topic.name.to_string(), one.partition_index),
                        (one.committed_offset, metadata),
                    );
                }
            }
        }
        Ok(offsets)
    }

    /// Describes the changes that differ from the offsets before them.
    fn revision(&self, group: String, before: &Offsets, changes: Changes) -> OffsetsRevision {
        let image = self.context.metadata.image();
        let mut topics: Vec<TopicOffsets> = Vec::new();
        for (at, new) in changes.into_iter().filter(|(at, new)| before.get(at) != new.as_ref()) {
            let change = (at.1, before.get(&at).cloned(), new);
            match topics.last_mut() {
                Some(last) if last.topic == at.0 => last.partitions.push(change),
                _ => {
                    let id = image.topic(&at.0).map_or_default(|topic| topic.id);
                    topics.push(TopicOffsets { topic: at.0, id, partitions: vec![change] });
                }
            }
        }
        OffsetsRevision { group, topics }
    }

    /// Describes the deletion of a group that had these offsets.
    pub(super) fn group_deletion(&self, group: &str, offsets: Vec<FetchedTopic>) -> ExactChange {
        let image = self.context.metadata.image();
        let topic = |(name, partitions): FetchedTopic| {
            let changes = partitions.into_iter().filter_map(|(index, committed)| {
                let at = committed.ok().flatten().filter(|at| at.offset != NO_OFFSET)?;
                Some((index, Some((at.offset, at.metadata.as_str().to_owned())), None))
            });
            let id = image.topic(&name).map_or_default(|topic| topic.id);
            TopicOffsets { topic: name.as_str().to_owned(), id, partitions: changes.collect() }
        };
        let topics = offsets.into_iter().map(topic).filter(|topic| !topic.partitions.is_empty());
        ExactChange::Offsets(OffsetsRevision { group: group.to_owned(), topics: topics.collect() })
    }

    /// The offsets that `OffsetDelete` is about to delete; `None` if they cannot be read.
    pub(super) async fn before_deletion(
        &self,
        group: &str,
        selection: &[OffsetDeleteRequestTopic],
    ) -> Option<Offsets> {
        let topic = |topic: &OffsetDeleteRequestTopic| {
            let partitions = topic.partitions.iter().map(|one| one.partition_index).collect();
            OffsetFetchRequestTopic::default()
                .with_name(topic.name.clone())
                .with_partition_indexes(partitions)
        };
        let topics = Some(selection.iter().map(topic).collect());
        self.fetch_here(group, OffsetFetchRequest::default().with_topics(topics)).await.ok()
    }

    /// Adds the deleted offsets to the audit entry. Those that the response rejects stay.
    pub(super) fn note_deletion(
        &self,
        note: &mut Note,
        group: &str,
        before: Option<Offsets>,
        response: &OffsetDeleteResponse,
    ) {
        let Some(before) = before else { return };
        let mut changes: Changes = before.keys().map(|at| (at.clone(), None)).collect();
        for topic in &response.topics {
            for rejected in topic.partitions.iter().filter(|one| one.error_code != 0) {
                changes.remove(&(topic.name.to_string(), rejected.partition_index));
            }
        }
        note.set_exact(Some(ExactChange::Offsets(self.revision(group.to_owned(), &before, changes))));
    }
}

fn group_id(group: &str) -> GroupId {
    GroupId(StrBytes::from_string(group.to_owned()))
}

fn result(code: i16) -> Result<(), ResponseError> {
    ResponseError::try_from_code(code).map_or(Ok(()), Err)
}
