//! `StreamsGroupHeartbeat` and `StreamsGroupDescribe` (KIP-1071). Both also need the right to describe the topology's topics.
//!
//! A heartbeat creates the missing internal topics, with the member's rights and quota.

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use chronik_acl::{Operation, ResourceType};
use chronik_config::validate_topic_name;
use chronik_vitals::{GroupActivity, MAX_TEXT, StreamsStatus, prefix};
use futures::FutureExt;
use kafka_protocol::{
    error::ResponseError,
    messages::{
        StreamsGroupDescribeRequest, StreamsGroupHeartbeatRequest, StreamsGroupHeartbeatResponse,
        create_topics_request::CreatableTopic, streams_group_describe_response::DescribedGroup,
    },
};

use super::{
    super::{
        backend::{Backend, Failure, NewTopic},
        rights::Rights,
        session::Session,
        vitals::membership::MemberRequest,
    },
    Call, MAX_CHANGES, Pending,
    budgeted::before_encoding,
    create_topics, each_once, failed,
    mutations::Mutations,
    operations::on_group,
    text,
};

/// How long a heartbeat waits for its topics. It is far below the request timeout and the session timeout.
const CREATION_TIMEOUT: Duration = Duration::from_secs(3);
/// The status that reports missing internal topics.
const MISSING_INTERNAL_TOPICS: i8 = 3;
const MISSING_SOURCE_TOPICS: i8 = 1;
/// A stale topology, missing source topics, and incorrectly partitioned topics.
const BLOCKING_STATUSES: [i8; 3] = [0, MISSING_SOURCE_TOPICS, 2];

pub(super) fn heartbeat<B: Backend>(call: &Call<B>, heartbeat: StreamsGroupHeartbeatRequest) -> Pending {
    let rights = call.rights.clone();
    if let Err(failure) = check(call.node(), &rights, &heartbeat) {
        let (code, message) = failed(failure);
        let response =
            StreamsGroupHeartbeatResponse::default().with_error_code(code).with_error_message(message);
        return call.respond(&response);
    }
    let count = MemberRequest::of_epoch(
        heartbeat.member_epoch,
        heartbeat.instance_id.is_some(),
        heartbeat.rebalance_timeout_ms,
    )
    .counter(&call.session.stats, &heartbeat.group_id);
    let (creator, mutations) = (Arc::clone(&call.session), Mutations::of(call, 0));
    let group = heartbeat.group_id.clone();
    let reply = call.node().streams_heartbeat(call.client(), heartbeat);
    let response = async move {
        let (mut response, missing) = reply.await;
        count(response.error_code);
        if let Some(streams_status) = blocking_status(&response) {
            let change = GroupActivity { streams_status: Some(streams_status), ..GroupActivity::default() };
            creator.stats.activity().count_group(&group, &change);
        }
        let status =
            response.status.iter_mut().flatten().find(|it| it.status_code == MISSING_INTERNAL_TOPICS);
        if let Some(status) = status
            && let Some((topic, failure)) = create(&creator, &rights, &mutations, missing).await
        {
            let (error, detail) = (failure.error, &status.status_detail);
            let cause = failed(failure).1.unwrap_or_else(|| text(error.to_string()));
            status.status_detail = text(format!("{detail}; Creation failed: {topic} ({cause})"));
        }
        response
    };
    before_encoding(call, response)
}

fn blocking_status(response: &StreamsGroupHeartbeatResponse) -> Option<StreamsStatus> {
    let status = response.status.iter().flatten().find(|it| BLOCKING_STATUSES.contains(&it.status_code))?;
    let detail = prefix(&status.status_detail, MAX_TEXT).to_owned();
    Some(StreamsStatus { lacks_source: status.status_code == MISSING_SOURCE_TOPICS, detail })
}

fn check(
    node: &impl Backend,
    rights: &Rights,
    request: &StreamsGroupHeartbeatRequest,
) -> Result<(), Failure> {
    if !rights.may_group(Operation::Read, &request.group_id) {
        return Err(ResponseError::GroupAuthorizationFailed.into());
    }
    let topics = request.topology.iter().flat_map(|topology| &topology.subtopologies).flat_map(|it| {
        let internal =
            it.repartition_source_topics.iter().chain(&it.state_changelog_topics).map(|it| &it.name);
        it.source_topics.iter().chain(&it.repartition_sink_topics).chain(internal).map(|name| name.as_str())
    });
    let topics: BTreeSet<_> = topics.collect();
    for topic in &topics {
        let invalid = |cause| {
            Failure::new(
                ResponseError::StreamsInvalidTopology,
                format!("Topic {topic:.300} cannot be used: {cause}"),
            )
        };
        validate_topic_name(topic).map_err(invalid)?;
        if node.topic(topic).is_some_and(|topic| topic.internal) {
            return Err(invalid("it is internal to the brokers".to_owned()));
        }
    }
    if topics.iter().any(|topic| !rights.may_topic(Operation::Describe, topic)) {
        return Err(ResponseError::TopicAuthorizationFailed.into());
    }
    Ok(())
}

/// Creates the topics that the client may create. Returns the first failure.
async fn create<B: Backend>(
    session: &Session<B>,
    rights: &Rights,
    mutations: &Mutations,
    missing: Vec<CreatableTopic>,
) -> Option<(String, Failure)> {
    let (may_create_all, mut first_failure) = (rights.could_cluster(Operation::Create), None);
    let mut fail = |topic: &str, failure: Failure| {
        // Other members create the same topics.
        if first_failure.is_none() && failure.error != ResponseError::TopicAlreadyExists {
            first_failure = Some((topic.to_owned(), failure));
        }
    };
    let mut topics = Vec::new();
    for topic in missing.into_iter().take(MAX_CHANGES) {
        let name = topic.name.clone();
        let checked = if may_create_all || rights.may_named_topic(Operation::Create, &name) {
            create_topics::check(topic, false, true)
        } else {
            Err(Failure::new(
                ResponseError::TopicAuthorizationFailed,
                "the client lacks the right to CREATE it",
            ))
        };
        topics.extend(checked.map_err(|failure| fail(&name, failure)));
    }
    let call = |topics: &[NewTopic], validate_only| {
        session.node.create_topics(session.identity.clone(), topics.to_vec(), validate_only, CREATION_TIMEOUT)
    };
    // Every heartbeat repeats a creation that is bound to fail. A validation keeps those out of the audit log.
    let (validated, mut valid) = (call(&topics, true).await, Vec::new());
    for (topic, result) in topics.into_iter().zip(validated) {
        match result.and_then(|_| mutations.take(create_topics::partitions(&topic, 1))) {
            Ok(()) => valid.push(topic),
            Err(failure) => fail(&topic.name, failure),
        }
    }
    let created = call(&valid, false).await;
    for (topic, result) in valid.iter().zip(created) {
        if let Err(failure) = result {
            mutations.give_back(create_topics::partitions(topic, 1));
            fail(&topic.name, failure);
        }
    }
    first_failure
}

/// Groups that the client may not see come first in the response, with an error.
pub(super) fn describe<B: Backend>(call: &Call<B>, mut request: StreamsGroupDescribeRequest) -> Pending {
    let rights = call.rights.clone();
    let rejected = |group, failure| {
        let (code, message) = failed(failure);
        DescribedGroup::default().with_group_id(group).with_error_code(code).with_error_message(message)
    };
    let groups = each_once(request.group_ids, Clone::clone);
    let wants_operations = request.include_authorized_operations;
    let (groups, denied) =
        rights.divide(Operation::Describe, ResourceType::Group, groups, |group| group.as_str());
    request.group_ids = groups;
    let described = call.forward(request).map(move |mut response| {
        for group in response.groups.iter_mut().filter(|group| group.error_code == 0) {
            if has_hidden_topic(&rights, group) {
                let message = "The group uses topics that the client may not describe.";
                *group = rejected(
                    group.group_id.clone(),
                    Failure::new(ResponseError::TopicAuthorizationFailed, message),
                );
            } else {
                group.authorized_operations = on_group(&rights, wants_operations, &group.group_id);
            }
        }
        let denied =
            denied.into_iter().map(|group| rejected(group, ResponseError::GroupAuthorizationFailed.into()));
        response.groups.splice(..0, denied);
        response
    });
    call.respond_later(described)
}

fn has_hidden_topic(rights: &Rights, group: &DescribedGroup) -> bool {
    let subtopologies = group.topology.iter().flat_map(|topology| topology.subtopologies.iter().flatten());
    let mut topics = subtopologies.flat_map(|it| {
        let internal =
            it.repartition_source_topics.iter().chain(&it.state_changelog_topics).map(|it| &it.name);
        it.source_topics.iter().chain(&it.repartition_sink_topics).chain(internal)
    });
    rights.are_limited() && topics.any(|topic| !rights.may_topic(Operation::Describe, topic))
}
