//! `CreatePartitions` (KIP-195): adds partitions to topics.

use chronik_acl::Operation;
use futures::FutureExt;
use kafka_protocol::{
    error::ResponseError,
    messages::{
        CreatePartitionsRequest, CreatePartitionsResponse, create_partitions_request::CreatePartitionsTopic,
        create_partitions_response::CreatePartitionsTopicResult,
    },
};

use super::{
    super::backend::{Backend, Failure, MorePartitions},
    Call, Pending, each_once, failed, invalid,
    mutations::Mutations,
    next_result, repeated, write_timeout,
};

pub(super) fn start<B: Backend>(call: &Call<B>, request: CreatePartitionsRequest) -> Pending {
    let mutations = Mutations::of(call, 3);
    let mut allowed = Vec::with_capacity(request.topics.len());
    let mut judged = Vec::with_capacity(request.topics.len());
    let twice = repeated(request.topics.iter().map(|topic| topic.name.clone()));
    for topic in each_once(request.topics, |topic| topic.name.clone()) {
        let name = topic.name.clone();
        let more = if request.validate_only { 0 } else { more(call.node(), &topic) };
        let result = if twice.contains(&name) {
            Err(invalid("each topic must appear at most once"))
        } else if call.rights.may_topic(Operation::Alter, &name) {
            mutations.take(more).map(|()| {
                allowed.push(more_partitions(topic));
                more
            })
        } else {
            Err(Failure::from(ResponseError::TopicAuthorizationFailed))
        };
        judged.push((name, result));
    }
    let timeout = write_timeout(request.timeout_ms);
    let created = call.node().create_partitions(call.identity(), allowed, request.validate_only, timeout);
    call.respond_confirmed(created.map(move |created| {
        let mut created = created.into_iter();
        let results = judged.into_iter().map(|(name, judged)| {
            let result =
                judged.and_then(|more| next_result(&mut created).inspect_err(|_| mutations.give_back(more)));
            let (code, message) = result.map_or_else(failed, |()| (0, None));
            CreatePartitionsTopicResult::default()
                .with_name(name)
                .with_error_code(code)
                .with_error_message(message)
        });
        let results = results.collect();
        CreatePartitionsResponse::default()
            .with_throttle_time_ms(mutations.throttle_time_ms())
            .with_results(results)
    }))
}

/// Returns how many partitions the request adds to the topic.
fn more<B: Backend>(node: &B, topic: &CreatePartitionsTopic) -> usize {
    let has = node.topic(&topic.name).map_or(0, |known| known.partitions.len());
    usize::try_from(topic.count).unwrap_or(0).saturating_sub(has)
}

fn more_partitions(topic: CreatePartitionsTopic) -> MorePartitions {
    MorePartitions {
        topic: topic.name.to_string(),
        count: topic.count,
        assignments: topic.assignments.map(|partitions| {
            let brokers = partitions.into_iter().map(|partition| partition.broker_ids);
            brokers.map(|ids| ids.into_iter().map(|id| id.0).collect()).collect()
        }),
    }
}
