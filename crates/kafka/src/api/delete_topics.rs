//! `DeleteTopics`, by name or, from version 6 on, by id.
//!
//! A client that may not describe a topic learns neither whether a topic of that name exists, nor the name
//! that belongs to an id.

use chronik_acl::{Operation, ResourceType};
use futures::FutureExt;
use kafka_protocol::{
    error::ResponseError,
    messages::{
        DeleteTopicsRequest, DeleteTopicsResponse, TopicName, delete_topics_request::DeleteTopicState,
        delete_topics_response::DeletableTopicResult,
    },
};

use super::{
    super::{
        backend::{Backend, DeletedTopic, Failure, TopicRef},
        rights::{Rights, rejection},
    },
    Call, Pending, each_once, failed, invalid,
    mutations::Mutations,
    next_result, repeated, text, write_timeout,
};

pub(super) fn start<B: Backend>(call: &Call<B>, request: DeleteTopicsRequest) -> Pending {
    let mutations = Mutations::of(call, 5);
    let version = call.version();
    let by_name =
        request.topic_names.into_iter().map(|name| DeleteTopicState::default().with_name(Some(name)));
    let requested: Vec<DeleteTopicState> = by_name.chain(request.topics).collect();
    let key = |topic: &DeleteTopicState| (topic.name.clone(), topic.topic_id);
    let twice = repeated(requested.iter().map(key));
    let mut requested = each_once(requested, key);
    let may_delete_all = call.rights.could_cluster(Operation::Delete);
    let refs: Vec<Result<(TopicRef, usize), Failure>> = requested
        .iter_mut()
        .map(|requested| {
            let topic = topic_ref(requested)?;
            if twice.contains(&key(requested)) {
                return Err(invalid("each topic must appear at most once"));
            }
            if !may_delete_all {
                judge(call.node(), &call.rights, requested)?;
            }
            let partitions = partitions(call.node(), &topic);
            mutations.take(partitions)?;
            Ok((topic, partitions))
        })
        .collect();
    let sound = refs.iter().flatten().map(|(topic, _)| topic.clone()).collect();
    let deleted = call.node().delete_topics(call.identity(), sound, write_timeout(request.timeout_ms));
    call.respond_confirmed(deleted.map(move |deleted| {
        let mut deleted = deleted.into_iter();
        let results = requested.into_iter().zip(refs).map(|(requested, topic)| {
            let result = topic.and_then(|(_, partitions)| {
                next_result(&mut deleted).inspect_err(|_| mutations.give_back(partitions))
            });
            respond(version, requested, result)
        });
        let results = results.collect();
        DeleteTopicsResponse::default()
            .with_throttle_time_ms(mutations.throttle_time_ms())
            .with_responses(results)
    }))
}

fn partitions<B: Backend>(node: &B, topic: &TopicRef) -> usize {
    let known = match topic {
        TopicRef::Name(name) => node.topic(name),
        TopicRef::Id(id) => node.topic_by_id(*id),
    };
    known.map_or(0, |topic| topic.partitions.len())
}

fn topic_ref(requested: &DeleteTopicState) -> Result<TopicRef, Failure> {
    match (&requested.name, requested.topic_id.is_nil()) {
        (Some(name), true) => Ok(TopicRef::Name(name.to_string())),
        (None, false) => Ok(TopicRef::Id(requested.topic_id)),
        _ => Err(invalid("name each topic either by name or by id")),
    }
}

/// Checks whether the client may delete the topic. If it may not, but may see the topic, the response has the
/// topic's name.
///
/// For a client that may only see the topic, a missing topic is reported here. The node could find a topic of
/// that name that has just been created, and delete it.
fn judge<B: Backend>(node: &B, rights: &Rights, requested: &mut DeleteTopicState) -> Result<(), Failure> {
    let may = |operation, name: &str| rights.may_topic(operation, name);
    let Some(name) = &requested.name else {
        let topic = node.topic_by_id(requested.topic_id).ok_or(ResponseError::UnknownTopicId)?;
        if may(Operation::Delete, &topic.name) {
            return Ok(());
        }
        requested.name =
            rights.could_topic(Operation::Describe, &topic.name).then(|| TopicName(text(&*topic.name)));
        return Err(rejection(ResourceType::Topic));
    };
    if !may(Operation::Describe, name) {
        return Err(rejection(ResourceType::Topic));
    }
    if may(Operation::Delete, name) {
        return Ok(());
    }
    Err(match node.topic(name) {
        Some(_) => rejection(ResourceType::Topic),
        None => Failure::new(ResponseError::UnknownTopicOrPartition, "there is no such topic"),
    })
}

fn respond(
    version: i16,
    requested: DeleteTopicState,
    result: Result<DeletedTopic, Failure>,
) -> DeletableTopicResult {
    /// Errors have a message from this version on.
    const ERROR_MESSAGES: i16 = 5;
    /// The name of a topic may be null from this version on.
    const NULL_NAMES: i16 = 6;
    match result {
        Ok(deleted) => DeletableTopicResult::default()
            .with_name(Some(TopicName(text(deleted.name))))
            .with_topic_id(deleted.id),
        Err(failure) => {
            let (code, message) = failed(failure);
            let name =
                if version < NULL_NAMES { Some(requested.name.unwrap_or_default()) } else { requested.name };
            DeletableTopicResult::default()
                .with_name(name)
                .with_topic_id(requested.topic_id)
                .with_error_code(code)
                .with_error_message(message.filter(|_| version >= ERROR_MESSAGES))
        }
    }
}
