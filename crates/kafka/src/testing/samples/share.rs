//! Requests of share groups.

use kafka_protocol::messages::{
    AlterShareGroupOffsetsRequest, DeleteShareGroupOffsetsRequest, DescribeShareGroupOffsetsRequest,
    ShareAcknowledgeRequest, ShareFetchRequest, ShareGroupDescribeRequest, ShareGroupHeartbeatRequest,
    alter_share_group_offsets_request as alter, delete_share_group_offsets_request as delete,
    describe_share_group_offsets_request as describe, share_acknowledge_request as acknowledge,
    share_fetch_request as fetch,
};

use super::{TOPIC_ID, group, s, topic_name};

pub(crate) fn share_group_heartbeat(_: i16) -> ShareGroupHeartbeatRequest {
    ShareGroupHeartbeatRequest::default()
        .with_group_id(group())
        .with_member_id(s("member"))
        .with_rack_id(Some(s("rack")))
        .with_subscribed_topic_names(Some(vec![topic_name("topic")]))
}

pub(crate) fn share_group_describe(_: i16) -> ShareGroupDescribeRequest {
    ShareGroupDescribeRequest::default()
        .with_group_ids(vec![group()])
        .with_include_authorized_operations(true)
}

/// Opens a session for partition 0.
pub(crate) fn share_fetch(_: i16) -> ShareFetchRequest {
    let topic = fetch::FetchTopic::default()
        .with_topic_id(TOPIC_ID)
        .with_partitions(vec![fetch::FetchPartition::default()]);
    let forgotten = fetch::ForgottenTopic::default().with_topic_id(TOPIC_ID).with_partitions(vec![9]);
    ShareFetchRequest::default()
        .with_group_id(Some(group()))
        .with_member_id(Some(s("member")))
        .with_min_bytes(1)
        .with_max_records(500)
        .with_batch_size(500)
        .with_topics(vec![topic])
        .with_forgotten_topics_data(vec![forgotten])
}

/// Accepts offset 0, after [`share_fetch`].
pub(crate) fn share_acknowledge(_: i16) -> ShareAcknowledgeRequest {
    let batch = acknowledge::AcknowledgementBatch::default().with_acknowledge_types(vec![1]);
    let partition = acknowledge::AcknowledgePartition::default().with_acknowledgement_batches(vec![batch]);
    let topic =
        acknowledge::AcknowledgeTopic::default().with_topic_id(TOPIC_ID).with_partitions(vec![partition]);
    ShareAcknowledgeRequest::default()
        .with_group_id(Some(group()))
        .with_member_id(Some(s("member")))
        .with_share_session_epoch(1)
        .with_topics(vec![topic])
}

pub(crate) fn describe_share_group_offsets(_: i16) -> DescribeShareGroupOffsetsRequest {
    let topic = describe::DescribeShareGroupOffsetsRequestTopic::default()
        .with_topic_name(topic_name("topic"))
        .with_partitions(vec![0]);
    let group = describe::DescribeShareGroupOffsetsRequestGroup::default()
        .with_group_id(group())
        .with_topics(Some(vec![topic]));
    DescribeShareGroupOffsetsRequest::default().with_groups(vec![group])
}

pub(crate) fn alter_share_group_offsets(_: i16) -> AlterShareGroupOffsetsRequest {
    let partition = alter::AlterShareGroupOffsetsRequestPartition::default().with_start_offset(42);
    let topic = alter::AlterShareGroupOffsetsRequestTopic::default()
        .with_topic_name(topic_name("topic"))
        .with_partitions(vec![partition]);
    AlterShareGroupOffsetsRequest::default().with_group_id(group()).with_topics(vec![topic])
}

pub(crate) fn delete_share_group_offsets(_: i16) -> DeleteShareGroupOffsetsRequest {
    let topic = delete::DeleteShareGroupOffsetsRequestTopic::default().with_topic_name(topic_name("topic"));
    DeleteShareGroupOffsetsRequest::default().with_group_id(group()).with_topics(vec![topic])
}
