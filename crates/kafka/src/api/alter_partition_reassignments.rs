//! `AlterPartitionReassignments` (KIP-455): starts moving partitions to other brokers, or cancels that.

use futures::FutureExt;
use kafka_protocol::messages::{
    AlterPartitionReassignmentsRequest, AlterPartitionReassignmentsResponse,
    alter_partition_reassignments_response::{ReassignablePartitionResponse, ReassignableTopicResponse},
};

use super::{
    super::backend::{Backend, Failure, Reassign},
    Call, Pending, failed, next_result, unknown_partition, write_timeout,
};

pub(super) fn start<B: Backend>(call: &Call<B>, request: AlterPartitionReassignmentsRequest) -> Pending {
    // Version 0 does not have this field, which is then decoded as `true`.
    let may_change_factor = request.allow_replication_factor_change;
    let mut changes = Vec::new();
    let mut checked = Vec::with_capacity(request.topics.len());
    for topic in request.topics {
        let found = call.node().topic(&topic.name);
        let mut partitions = Vec::with_capacity(topic.partitions.len());
        for requested in topic.partitions {
            let partition = requested.partition_index;
            let known = found.clone().filter(|topic| topic.partition(partition).is_some());
            let result = known.ok_or_else(unknown_partition).map(|topic| {
                let replicas = requested.replicas.map(|ids| ids.into_iter().map(|id| id.0).collect());
                changes.push(Reassign { topic, partition, replicas });
            });
            partitions.push((partition, result));
        }
        checked.push((topic.name, partitions));
    }
    let timeout = write_timeout(request.timeout_ms);
    let altered = call.node().alter_reassignments(call.identity(), changes, may_change_factor, timeout);
    call.respond_confirmed(altered.map(move |altered| {
        let mut altered = altered.into_iter();
        let responses = checked.into_iter().map(|(name, partitions)| {
            let partitions = partitions.into_iter().map(|(partition, result)| {
                respond(partition, result.and_then(|()| next_result(&mut altered)))
            });
            let partitions = partitions.collect();
            ReassignableTopicResponse::default().with_name(name).with_partitions(partitions)
        });
        AlterPartitionReassignmentsResponse::default()
            .with_allow_replication_factor_change(may_change_factor)
            .with_responses(responses.collect())
    }))
}

fn respond(partition: i32, result: Result<(), Failure>) -> ReassignablePartitionResponse {
    let (code, message) = result.map_or_else(failed, |()| (0, None));
    ReassignablePartitionResponse::default()
        .with_partition_index(partition)
        .with_error_code(code)
        .with_error_message(message)
}
