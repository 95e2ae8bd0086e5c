//! `OffsetCommit`, `OffsetFetch` and `OffsetDelete`. The coordinator gets only those topics of a request that
//! the client may use. The others come last in the response, with an error.

use std::sync::Arc;

use chronik_acl::{Operation, ResourceType};
use futures::FutureExt;
use kafka_protocol::{
    error::ResponseError,
    messages::{
        OffsetCommitRequest, OffsetCommitResponse, OffsetDeleteRequest, OffsetDeleteResponse,
        OffsetFetchRequest, OffsetFetchResponse,
        offset_commit_request::OffsetCommitRequestTopic,
        offset_commit_response::{OffsetCommitResponsePartition, OffsetCommitResponseTopic},
        offset_delete_request::OffsetDeleteRequestTopic,
        offset_delete_response::{OffsetDeleteResponsePartition, OffsetDeleteResponseTopic},
        offset_fetch_request::{OffsetFetchRequestGroup, OffsetFetchRequestTopic, OffsetFetchRequestTopics},
        offset_fetch_response::{
            OffsetFetchResponseGroup, OffsetFetchResponsePartition, OffsetFetchResponsePartitions,
            OffsetFetchResponseTopic, OffsetFetchResponseTopics,
        },
    },
};

use super::{
    super::{backend::Backend, rights::Rights, schema::topic_id},
    Call, Pending, each_once,
    topic_ids::TopicIds,
};

const GROUP_DENIED: i16 = ResponseError::GroupAuthorizationFailed.code();
const TOPIC_DENIED: i16 = ResponseError::TopicAuthorizationFailed.code();
const UNKNOWN: i16 = ResponseError::UnknownTopicOrPartition.code();
const UNKNOWN_ID: i16 = ResponseError::UnknownTopicId.code();
/// `OffsetCommit` and `OffsetFetch` name topics by id from this version on (KIP-848).
const TOPIC_IDS: i16 = 10;
/// `OffsetFetch` requests several groups from this version on (KIP-709).
const GROUPS: i16 = 8;
/// `OffsetFetch` has an error for the group itself from this version on.
const GROUP_ERRORS: i16 = 2;

pub(super) fn commit<B: Backend>(call: &Call<B>, mut request: OffsetCommitRequest) -> Pending {
    if !call.rights.may_group(Operation::Read, &request.group_id) {
        let topics = request.topics.into_iter().map(|topic| not_committed(topic, GROUP_DENIED)).collect();
        return call.respond(&OffsetCommitResponse::default().with_topics(topics));
    }
    call.session.stats.activity().count_commit(&request.group_id);
    let (node, mut ids) = (Arc::clone(&call.session.node), TopicIds::new(call.version() >= TOPIC_IDS));
    let unknown = request.topics.extract_if(.., |topic| !ids.resolve(&*node, &mut topic.name));
    let unknown: Vec<_> = unknown.map(|topic| not_committed(topic, UNKNOWN_ID)).collect();
    for topic in &mut request.topics {
        topic.topic_id = ids.get(&topic.name).unwrap_or_default();
    }
    let (topics, rejected) =
        call.rights.divide(Operation::Read, ResourceType::Topic, request.topics, |topic| &topic.name);
    request.topics = topics;
    let rejected: Vec<_> = rejected.into_iter().map(|topic| not_committed(topic, TOPIC_DENIED)).collect();
    let committed = call.forward(request);
    call.respond_confirmed(committed.map(move |mut response| {
        response.topics.extend(rejected);
        for topic in &mut response.topics {
            if !ids.restore(&*node, &mut topic.name) {
                for partition in &mut topic.partitions {
                    partition.error_code = UNKNOWN_ID;
                }
            }
        }
        response.topics.extend(unknown);
        response
    }))
}

fn not_committed(topic: OffsetCommitRequestTopic, code: i16) -> OffsetCommitResponseTopic {
    let partition =
        |index| OffsetCommitResponsePartition::default().with_partition_index(index).with_error_code(code);
    let partitions = topic.partitions.iter().map(|requested| partition(requested.partition_index)).collect();
    OffsetCommitResponseTopic::default().with_name(topic.name).with_partitions(partitions)
}

pub(super) fn delete<B: Backend>(call: &Call<B>, mut request: OffsetDeleteRequest) -> Pending {
    if !call.rights.may_group(Operation::Delete, &request.group_id) {
        let response = OffsetDeleteResponse::default().with_error_code(GROUP_DENIED);
        return call.respond(&response);
    }
    let (topics, rejected) =
        call.rights.divide(Operation::Read, ResourceType::Topic, request.topics, |topic| &topic.name);
    let (topics, unknown) = known(call.node(), topics);
    request.topics = topics;
    let others = rejected.into_iter().map(|topic| not_deleted(topic, TOPIC_DENIED));
    let others: Vec<_> = others.chain(unknown.into_iter().map(|topic| not_deleted(topic, UNKNOWN))).collect();
    let deleted = call.forward(request);
    call.respond_confirmed(deleted.map(move |mut response| {
        // If the group itself has an error, the response has no topics.
        if response.error_code == 0 {
            response.topics.extend(others);
        }
        response
    }))
}

/// Splits the topics into partitions that exist and partitions that do not.
fn known<B: Backend>(
    node: &B,
    topics: Vec<OffsetDeleteRequestTopic>,
) -> (Vec<OffsetDeleteRequestTopic>, Vec<OffsetDeleteRequestTopic>) {
    let (mut known, mut unknown) = (Vec::new(), Vec::new());
    for topic in topics {
        let found = node.topic(&topic.name);
        let is_there = |index| found.as_ref().is_some_and(|found| found.partition(index).is_some());
        let (there, gone): (Vec<_>, Vec<_>) =
            topic.partitions.into_iter().partition(|requested| is_there(requested.partition_index));
        let of = |partitions| {
            OffsetDeleteRequestTopic::default().with_name(topic.name.clone()).with_partitions(partitions)
        };
        if !gone.is_empty() {
            unknown.push(of(gone));
        }
        if !there.is_empty() {
            known.push(of(there));
        }
    }
    (known, unknown)
}

fn not_deleted(topic: OffsetDeleteRequestTopic, code: i16) -> OffsetDeleteResponseTopic {
    let partition =
        |index| OffsetDeleteResponsePartition::default().with_partition_index(index).with_error_code(code);
    let partitions = topic.partitions.iter().map(|requested| partition(requested.partition_index)).collect();
    OffsetDeleteResponseTopic::default().with_name(topic.name).with_partitions(partitions)
}

pub(super) fn fetch<B: Backend>(call: &Call<B>, request: OffsetFetchRequest) -> Pending {
    if call.version() >= GROUPS { fetch_groups(call, request) } else { fetch_group(call, request) }
}

fn fetch_group<B: Backend>(call: &Call<B>, mut request: OffsetFetchRequest) -> Pending {
    let rights = call.rights.clone();
    if !rights.may_group(Operation::Describe, &request.group_id) {
        let response = OffsetFetchResponse::default();
        let response = if call.version() >= GROUP_ERRORS {
            response.with_error_code(GROUP_DENIED)
        } else {
            let topics = request.topics.unwrap_or_default().into_iter();
            response.with_topics(topics.map(|topic| not_fetched(topic, GROUP_DENIED)).collect())
        };
        return call.respond(&response);
    }
    let mut rejected = Vec::new();
    request.topics = request.topics.map(|topics| {
        let (topics, others) =
            rights.divide(Operation::Describe, ResourceType::Topic, topics, |topic| &topic.name);
        rejected = others.into_iter().map(|topic| not_fetched(topic, TOPIC_DENIED)).collect();
        topics
    });
    let (stats, group) = (Arc::clone(&call.session.stats), request.group_id.clone());
    let fetched = call.forward(request);
    call.respond_later(fetched.map(move |mut response| {
        // A client that requests all topics gets only those that it may see. Topics that it named have
        // been checked before.
        response.topics.retain(|topic| rights.could_topic(Operation::Describe, &topic.name));
        if response.error_code == 0 {
            for topic in &response.topics {
                let known = topic.partitions.iter().filter(|it| it.error_code == 0);
                stats.consumption().note_offsets(
                    &group,
                    &topic.name,
                    known.map(|it| (it.partition_index, it.committed_offset)),
                );
            }
            response.topics.extend(rejected);
        }
        response
    }))
}

fn not_fetched(topic: OffsetFetchRequestTopic, code: i16) -> OffsetFetchResponseTopic {
    let partition = |index| {
        OffsetFetchResponsePartition::default()
            .with_partition_index(index)
            .with_committed_offset(-1)
            .with_error_code(code)
    };
    let partitions = topic.partition_indexes.into_iter().map(partition).collect();
    OffsetFetchResponseTopic::default().with_name(topic.name).with_partitions(partitions)
}

/// The source of the response for one group of the request.
enum GroupOutcome {
    /// The coordinator.
    Forwarded(Withheld),
    Rejected(OffsetFetchResponseGroup),
}

fn fetch_groups<B: Backend>(call: &Call<B>, mut request: OffsetFetchRequest) -> Pending {
    let rights = call.rights.clone();
    let mut allowed = Vec::new();
    let mut outcomes = Vec::with_capacity(request.groups.len());
    for mut group in each_once(request.groups, |group| group.group_id.clone()) {
        if !rights.may_group(Operation::Describe, &group.group_id) {
            let rejection = OffsetFetchResponseGroup::default().with_group_id(group.group_id);
            outcomes.push(GroupOutcome::Rejected(rejection.with_error_code(GROUP_DENIED)));
            continue;
        }
        let withheld = Withheld::take(call.node(), &rights, call.version(), &mut group);
        outcomes.push(GroupOutcome::Forwarded(withheld));
        allowed.push(group);
    }
    request.groups = allowed;
    let (node, stats) = (Arc::clone(&call.session.node), Arc::clone(&call.session.stats));
    let fetched = call.forward(request);
    call.respond_later(fetched.map(move |response| {
        for group in response.groups.iter().filter(|group| group.error_code == 0) {
            for topic in &group.topics {
                let known = topic.partitions.iter().filter(|it| it.error_code == 0);
                stats.consumption().note_offsets(
                    &group.group_id,
                    &topic.name,
                    known.map(|it| (it.partition_index, it.committed_offset)),
                );
            }
        }
        let mut fetched = response.groups.into_iter();
        let groups = outcomes.into_iter().filter_map(|outcome| match outcome {
            GroupOutcome::Rejected(rejection) => Some(rejection),
            GroupOutcome::Forwarded(withheld) => Some(withheld.complete(&*node, &rights, fetched.next()?)),
        });
        let groups = groups.collect();
        OffsetFetchResponse::default().with_groups(groups)
    }))
}

/// What the coordinator does not get of one group in an `OffsetFetch`.
struct Withheld {
    ids: TopicIds,
    /// The topics that the client may not see.
    denied: Vec<OffsetFetchRequestTopics>,
    /// The ids that no topic has.
    unknown: Vec<OffsetFetchRequestTopics>,
}

impl Withheld {
    fn take(node: &impl Backend, rights: &Rights, version: i16, group: &mut OffsetFetchRequestGroup) -> Self {
        let mut ids = TopicIds::new(version >= TOPIC_IDS);
        let Some(mut topics) = group.topics.take() else {
            return Self { ids, denied: Vec::new(), unknown: Vec::new() };
        };
        let unknown = topics.extract_if(.., |topic| !ids.resolve(node, &mut topic.name)).collect();
        let (topics, denied) =
            rights.divide(Operation::Describe, ResourceType::Topic, topics, |topic| &topic.name);
        group.topics = Some(topics);
        Self { ids, denied, unknown }
    }

    /// Completes the coordinator's response. The coordinator has brought the metadata up to date; if that has changed
    /// what an id stands for, the client must retry.
    fn complete(
        self,
        node: &impl Backend,
        rights: &Rights,
        mut group: OffsetFetchResponseGroup,
    ) -> OffsetFetchResponseGroup {
        group.topics.retain(|topic| rights.could_topic(Operation::Describe, &topic.name));
        if group.error_code != 0 {
            return group;
        }
        group.topics.extend(self.denied.into_iter().map(|topic| not_fetched_of_group(topic, TOPIC_DENIED)));
        let mut unknown_ids =
            self.unknown.iter().filter_map(|topic| topic_id::from_name(topic.name.as_bytes()));
        let mut has_changed = unknown_ids.any(|id| node.topic_by_id(id).is_some());
        group.topics.retain_mut(|topic| {
            let is_requested = self.ids.get(&topic.name).is_some();
            let exists = self.ids.restore(node, &mut topic.name);
            has_changed |= is_requested && !exists;
            exists
        });
        if has_changed {
            return group
                .with_topics(Vec::new())
                .with_error_code(ResponseError::CoordinatorLoadInProgress.code());
        }
        group.topics.extend(self.unknown.into_iter().map(|topic| not_fetched_of_group(topic, UNKNOWN_ID)));
        group
    }
}

fn not_fetched_of_group(topic: OffsetFetchRequestTopics, code: i16) -> OffsetFetchResponseTopics {
    let partition = |index| {
        OffsetFetchResponsePartitions::default()
            .with_partition_index(index)
            .with_committed_offset(-1)
            .with_error_code(code)
    };
    let partitions = topic.partition_indexes.into_iter().map(partition).collect();
    OffsetFetchResponseTopics::default().with_name(topic.name).with_partitions(partitions)
}
