//! Requests of Streams groups.

use kafka_protocol::messages::streams_group_heartbeat_request::{
    CopartitionGroup, Endpoint, KeyValue, Subtopology, TaskIds, TaskOffset, TopicInfo, Topology,
};
use kafka_protocol::messages::{StreamsGroupDescribeRequest, StreamsGroupHeartbeatRequest};

use super::{group, s, topic_name};

/// Joins with a topology that has only the topic "topic", in every role.
pub(crate) fn streams_group_heartbeat(_: i16) -> StreamsGroupHeartbeatRequest {
    let pairs = vec![KeyValue::default().with_key(s("key")).with_value(s("value"))];
    let internal =
        vec![TopicInfo::default().with_name(topic_name("topic")).with_topic_configs(pairs.clone())];
    let subtopology = Subtopology::default()
        .with_subtopology_id(s("0"))
        .with_source_topics(vec![topic_name("topic")])
        .with_state_changelog_topics(internal.clone())
        .with_repartition_sink_topics(vec![topic_name("topic")])
        .with_repartition_source_topics(internal)
        .with_copartition_groups(vec![CopartitionGroup::default().with_source_topics(vec![0])]);
    let tasks = Some(vec![TaskIds::default().with_subtopology_id(s("0")).with_partitions(vec![0])]);
    let offsets = Some(vec![TaskOffset::default().with_subtopology_id(s("0"))]);
    StreamsGroupHeartbeatRequest::default()
        .with_group_id(group())
        .with_member_id(s("member"))
        .with_instance_id(Some(s("instance")))
        .with_rack_id(Some(s("rack")))
        .with_topology(Some(Topology::default().with_subtopologies(vec![subtopology])))
        .with_active_tasks(tasks.clone())
        .with_standby_tasks(tasks.clone())
        .with_warmup_tasks(tasks)
        .with_process_id(Some(s("process")))
        .with_user_endpoint(Some(Endpoint::default().with_host(s("host"))))
        .with_client_tags(Some(pairs))
        .with_task_offsets(offsets.clone())
        .with_task_end_offsets(offsets)
}

pub(crate) fn streams_group_describe(version: i16) -> StreamsGroupDescribeRequest {
    StreamsGroupDescribeRequest::default()
        .with_group_ids(vec![group()])
        .with_include_authorized_operations(true)
        .with_include_topology_description(version >= 1)
}
