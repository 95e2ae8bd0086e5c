//! `ListPartitionReassignments` (KIP-455): which partitions are being moved, from where and to where.

use kafka_protocol::messages::{
    ListPartitionReassignmentsRequest, ListPartitionReassignmentsResponse, TopicName,
    list_partition_reassignments_response::{OngoingPartitionReassignment, OngoingTopicReassignment},
};

use super::{
    super::backend::{Backend, Reassignment},
    Call, Pending,
    metadata::brokers,
    partitions_by_topic, text,
};

pub(super) fn handle<B: Backend>(call: &Call<B>, request: ListPartitionReassignmentsRequest) -> Pending {
    let mut listed = call.node().list_reassignments();
    // Clients would take a reassignment that neither adds nor removes a replica for one that cannot be
    // cancelled.
    listed.retain(Reassignment::is_in_progress);
    // Null requests all.
    if let Some(topics) = &request.topics {
        let requested =
            partitions_by_topic(topics.iter().map(|topic| (&**topic.name, &*topic.partition_indexes)));
        listed.retain(|one| {
            requested.get(&*one.topic).is_some_and(|requested| requested.contains(&one.partition))
        });
    }
    let topics = listed.chunk_by(|one, next| one.topic == next.topic).map(respond_topic);
    call.respond(&ListPartitionReassignmentsResponse::default().with_topics(topics.collect()))
}

fn respond_topic(reassignments: &[Reassignment]) -> OngoingTopicReassignment {
    let name = reassignments.first().map_or_default(|first| TopicName(text(&*first.topic)));
    OngoingTopicReassignment::default()
        .with_name(name)
        .with_partitions(reassignments.iter().map(respond_partition).collect())
}

fn respond_partition(reassignment: &Reassignment) -> OngoingPartitionReassignment {
    OngoingPartitionReassignment::default()
        .with_partition_index(reassignment.partition)
        .with_replicas(brokers(&reassignment.replicas))
        .with_adding_replicas(brokers(&reassignment.adding))
        .with_removing_replicas(brokers(&reassignment.removing))
}
