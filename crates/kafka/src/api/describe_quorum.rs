//! `DescribeQuorum` (KIP-595, KIP-836): the Raft group of the metadata, under the name that it has in Kafka.

use futures::FutureExt;
use kafka_protocol::{
    error::ResponseError,
    messages::{
        BrokerId, DescribeQuorumRequest, DescribeQuorumResponse,
        describe_quorum_response::{Listener, Node, PartitionData, ReplicaState, TopicData},
    },
};

use super::{
    super::backend::{Backend, Quorum, QuorumMember},
    Call, Pending, text,
};

const METADATA_TOPIC: &str = "__cluster_metadata";
/// Responses have directory ids, error messages and the voters' addresses from this version on (KIP-853).
const ENDPOINTS: i16 = 2;

pub(super) fn start<B: Backend>(call: &Call<B>, request: DescribeQuorumRequest) -> Pending {
    let version = call.version();
    let is_metadata = matches!(&*request.topics, [topic] if &**topic.topic_name == METADATA_TOPIC
        && matches!(&*topic.partitions, [partition] if partition.partition_index == 0));
    if !is_metadata {
        return call.respond(&failed(request, ResponseError::UnknownTopicOrPartition));
    }
    let respond = move |quorum| match quorum {
        Some(quorum) => respond(version, &quorum),
        None => failed(request, ResponseError::NotLeaderOrFollower),
    };
    call.respond_later(call.node().describe_quorum().map(respond))
}

fn failed(request: DescribeQuorumRequest, error: ResponseError) -> DescribeQuorumResponse {
    let topics = request.topics.into_iter().map(|topic| {
        let partitions = topic.partitions.iter().map(|partition| {
            PartitionData::default()
                .with_partition_index(partition.partition_index)
                .with_error_code(error.code())
        });
        TopicData::default().with_partitions(partitions.collect()).with_topic_name(topic.topic_name)
    });
    DescribeQuorumResponse::default().with_topics(topics.collect())
}

fn respond(version: i16, quorum: &Quorum) -> DescribeQuorumResponse {
    let state = |member: &QuorumMember| {
        let mut state = ReplicaState::default()
            .with_replica_id(BrokerId(member.id))
            .with_log_end_offset(member.log_end_offset);
        if version >= 1 {
            state.last_fetch_timestamp = member.last_contact_ms.unwrap_or(-1);
            state.last_caught_up_timestamp = member.last_caught_up_ms.unwrap_or(-1);
        }
        if version >= ENDPOINTS {
            state.replica_directory_id = member.directory_id;
        }
        state
    };
    let node = |member: &QuorumMember| {
        let listener = Listener::default()
            .with_name(text("CONTROLLER"))
            .with_host(text(&*member.host))
            .with_port(member.port);
        Node::default().with_node_id(BrokerId(member.id)).with_listeners(vec![listener])
    };
    let members = |votes| quorum.members.iter().filter(move |member| member.votes == votes);
    let partition = PartitionData::default()
        .with_leader_id(BrokerId(quorum.leader))
        .with_leader_epoch(quorum.epoch)
        .with_high_watermark(quorum.high_watermark)
        .with_current_voters(members(true).map(state).collect())
        .with_observers(members(false).map(state).collect());
    let topic =
        TopicData::default().with_topic_name(text(METADATA_TOPIC).into()).with_partitions(vec![partition]);
    let nodes = members(true).filter(|_| version >= ENDPOINTS).map(node);
    DescribeQuorumResponse::default().with_topics(vec![topic]).with_nodes(nodes.collect())
}
