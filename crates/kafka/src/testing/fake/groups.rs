//! The groups "group" and "other", as their coordinator describes them. Both have committed offset 42 in all
//! partitions of all topics.

use futures::future::ready;
use kafka_protocol::{
    error::ResponseError,
    messages::{
        ConsumerGroupDescribeRequest, ConsumerGroupDescribeResponse, ConsumerGroupHeartbeatRequest,
        ConsumerGroupHeartbeatResponse, DeleteGroupsRequest, DeleteGroupsResponse, DescribeGroupsRequest,
        DescribeGroupsResponse, GroupId, HeartbeatRequest, HeartbeatResponse, JoinGroupRequest,
        JoinGroupResponse, LeaveGroupRequest, LeaveGroupResponse, ListGroupsRequest, ListGroupsResponse,
        OffsetCommitRequest, OffsetCommitResponse, OffsetDeleteRequest, OffsetDeleteResponse,
        OffsetFetchRequest, OffsetFetchResponse, ShareGroupDescribeRequest, ShareGroupDescribeResponse,
        ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse, StreamsGroupDescribeRequest,
        StreamsGroupDescribeResponse, StreamsGroupHeartbeatRequest, StreamsGroupHeartbeatResponse,
        SyncGroupRequest, SyncGroupResponse, TopicName, TxnOffsetCommitRequest, TxnOffsetCommitResponse,
        consumer_group_describe_response as consumer,
        create_topics_request::CreatableTopic,
        delete_groups_response::DeletableGroupResult,
        describe_groups_response::DescribedGroup,
        list_groups_response::ListedGroup,
        offset_commit_response::{OffsetCommitResponsePartition, OffsetCommitResponseTopic},
        offset_delete_response::{OffsetDeleteResponsePartition, OffsetDeleteResponseTopic},
        offset_fetch_response::{
            OffsetFetchResponseGroup, OffsetFetchResponsePartition, OffsetFetchResponsePartitions,
            OffsetFetchResponseTopic, OffsetFetchResponseTopics,
        },
        share_group_describe_response as share, streams_group_describe_response as streams,
        txn_offset_commit_response::TxnOffsetCommitResponseTopic,
    },
    protocol::Request,
};

use super::Node;
use crate::{
    backend::{Client, GroupApi, StreamsGroupApi},
    testing::samples::{s, topic_name},
};

const OFFSET: i64 = 42;

/// A request that the fake has a response to.
trait FakeRequest: Request<Response: Send + 'static> {
    /// The API, as [`Fake::groups`](super::Fake::groups) reports it.
    const NAME: &str;

    fn respond(self, version: i16) -> Self::Response;
}

impl<R: FakeRequest> GroupApi<R> for Node {
    fn call_coordinator(
        &self,
        client: Client,
        request: R,
    ) -> impl Future<Output = R::Response> + Send + 'static {
        let version = client.api_version;
        self.0.note(client, version, R::NAME);
        ready(request.respond(version))
    }
}

impl FakeRequest for JoinGroupRequest {
    const NAME: &str = "join";

    fn respond(self, _: i16) -> JoinGroupResponse {
        let protocol = self.protocols.first().map_or_default(|protocol| protocol.name.clone());
        JoinGroupResponse::default()
            .with_generation_id(1)
            .with_protocol_name(Some(protocol))
            .with_member_id(self.member_id)
    }
}

impl FakeRequest for SyncGroupRequest {
    const NAME: &str = "sync";

    fn respond(self, _: i16) -> SyncGroupResponse {
        let assignment = self.assignments.first().map(|first| first.assignment.clone());
        SyncGroupResponse::default().with_assignment(assignment.unwrap_or_default())
    }
}

impl FakeRequest for HeartbeatRequest {
    const NAME: &str = "heartbeat";

    fn respond(self, _: i16) -> HeartbeatResponse {
        HeartbeatResponse::default().with_error_code(ResponseError::RebalanceInProgress.code())
    }
}

impl FakeRequest for LeaveGroupRequest {
    const NAME: &str = "leave";

    fn respond(self, _: i16) -> LeaveGroupResponse {
        LeaveGroupResponse::default().with_error_code(ResponseError::UnknownMemberId.code())
    }
}

impl FakeRequest for OffsetCommitRequest {
    const NAME: &str = "commit";

    fn respond(self, _: i16) -> OffsetCommitResponse {
        let topics = self.topics.into_iter().map(|topic| {
            let partition = |index| OffsetCommitResponsePartition::default().with_partition_index(index);
            let partitions = topic.partitions.iter().map(|requested| partition(requested.partition_index));
            OffsetCommitResponseTopic::default().with_name(topic.name).with_partitions(partitions.collect())
        });
        OffsetCommitResponse::default().with_topics(topics.collect())
    }
}

/// What is asked for; without a list of topics, the first partitions of "topic" and "secret".
fn fetched(topics: Option<Vec<(TopicName, Vec<i32>)>>) -> Vec<(TopicName, Vec<i32>)> {
    topics.unwrap_or_else(|| vec![(topic_name("secret"), vec![0]), (topic_name("topic"), vec![0])])
}

impl FakeRequest for OffsetFetchRequest {
    const NAME: &str = "fetch";

    fn respond(self, version: i16) -> OffsetFetchResponse {
        if version < 8 {
            let requested =
                self.topics.map(|t| t.into_iter().map(|t| (t.name, t.partition_indexes)).collect());
            let partition = |index| {
                OffsetFetchResponsePartition::default()
                    .with_partition_index(index)
                    .with_committed_offset(OFFSET)
            };
            let topics = fetched(requested).into_iter().map(|(name, partitions)| {
                let partitions = partitions.into_iter().map(partition).collect();
                OffsetFetchResponseTopic::default().with_name(name).with_partitions(partitions)
            });
            return OffsetFetchResponse::default().with_topics(topics.collect());
        }
        let partition = |index| {
            OffsetFetchResponsePartitions::default().with_partition_index(index).with_committed_offset(OFFSET)
        };
        let groups = self.groups.into_iter().map(|group| {
            let requested =
                group.topics.map(|t| t.into_iter().map(|t| (t.name, t.partition_indexes)).collect());
            let topics = fetched(requested).into_iter().map(|(name, partitions)| {
                let partitions = partitions.into_iter().map(partition).collect();
                OffsetFetchResponseTopics::default().with_name(name).with_partitions(partitions)
            });
            OffsetFetchResponseGroup::default().with_group_id(group.group_id).with_topics(topics.collect())
        });
        OffsetFetchResponse::default().with_groups(groups.collect())
    }
}

impl FakeRequest for OffsetDeleteRequest {
    const NAME: &str = "delete offsets";

    fn respond(self, _: i16) -> OffsetDeleteResponse {
        let topics = self.topics.into_iter().map(|topic| {
            let partition = |index| OffsetDeleteResponsePartition::default().with_partition_index(index);
            let partitions = topic.partitions.iter().map(|requested| partition(requested.partition_index));
            OffsetDeleteResponseTopic::default().with_name(topic.name).with_partitions(partitions.collect())
        });
        OffsetDeleteResponse::default().with_topics(topics.collect())
    }
}

impl FakeRequest for DescribeGroupsRequest {
    const NAME: &str = "describe";

    fn respond(self, _: i16) -> DescribeGroupsResponse {
        let described = |group| DescribedGroup::default().with_group_id(group).with_group_state(s("Stable"));
        DescribeGroupsResponse::default().with_groups(self.groups.into_iter().map(described).collect())
    }
}

impl FakeRequest for ConsumerGroupHeartbeatRequest {
    const NAME: &str = "consumer heartbeat";

    fn respond(self, _: i16) -> ConsumerGroupHeartbeatResponse {
        ConsumerGroupHeartbeatResponse::default()
            .with_member_id(Some(self.member_id))
            .with_member_epoch(self.member_epoch)
    }
}

impl FakeRequest for ConsumerGroupDescribeRequest {
    const NAME: &str = "consumer describe";

    fn respond(self, _: i16) -> ConsumerGroupDescribeResponse {
        let topic = consumer::TopicPartitions::default()
            .with_topic_name(topic_name("topic"))
            .with_partitions(vec![0]);
        let member = consumer::Member::default()
            .with_assignment(consumer::Assignment::default().with_topic_partitions(vec![topic]));
        let described = |group| {
            consumer::DescribedGroup::default().with_group_id(group).with_members(vec![member.clone()])
        };
        ConsumerGroupDescribeResponse::default()
            .with_groups(self.group_ids.into_iter().map(described).collect())
    }
}

impl FakeRequest for ShareGroupHeartbeatRequest {
    const NAME: &str = "share heartbeat";

    fn respond(self, _: i16) -> ShareGroupHeartbeatResponse {
        ShareGroupHeartbeatResponse::default().with_member_id(Some(self.member_id))
    }
}

impl FakeRequest for ShareGroupDescribeRequest {
    const NAME: &str = "share describe";

    fn respond(self, _: i16) -> ShareGroupDescribeResponse {
        let topic = share::TopicPartitions::default().with_topic_name(topic_name("topic"));
        let member = share::Member::default()
            .with_assignment(share::Assignment::default().with_topic_partitions(vec![topic]));
        let described =
            |group| share::DescribedGroup::default().with_group_id(group).with_members(vec![member.clone()]);
        ShareGroupDescribeResponse::default().with_groups(self.group_ids.into_iter().map(described).collect())
    }
}

impl StreamsGroupApi for Node {
    fn streams_heartbeat(
        &self,
        client: Client,
        request: StreamsGroupHeartbeatRequest,
    ) -> impl Future<Output = (StreamsGroupHeartbeatResponse, Vec<CreatableTopic>)> + Send + 'static {
        let version = client.api_version;
        self.0.note(client, version, "streams heartbeat");
        ready((StreamsGroupHeartbeatResponse::default().with_member_id(request.member_id), Vec::new()))
    }
}

impl FakeRequest for StreamsGroupDescribeRequest {
    const NAME: &str = "streams describe";

    fn respond(self, _: i16) -> StreamsGroupDescribeResponse {
        let subtopology = streams::Subtopology::default().with_source_topics(vec![topic_name("topic")]);
        let topology = streams::Topology::default().with_subtopologies(Some(vec![subtopology]));
        let described = |group| {
            streams::DescribedGroup::default().with_group_id(group).with_topology(Some(topology.clone()))
        };
        StreamsGroupDescribeResponse::default()
            .with_groups(self.group_ids.into_iter().map(described).collect())
    }
}

impl FakeRequest for ListGroupsRequest {
    const NAME: &str = "list";

    fn respond(self, _: i16) -> ListGroupsResponse {
        let listed = |group: &str| ListedGroup::default().with_group_id(GroupId(s(group)));
        ListGroupsResponse::default().with_groups(["group", "other"].map(listed).to_vec())
    }
}

impl FakeRequest for DeleteGroupsRequest {
    const NAME: &str = "delete";

    fn respond(self, _: i16) -> DeleteGroupsResponse {
        let deleted = |group| DeletableGroupResult::default().with_group_id(group);
        DeleteGroupsResponse::default().with_results(self.groups_names.into_iter().map(deleted).collect())
    }
}

impl FakeRequest for TxnOffsetCommitRequest {
    const NAME: &str = "commit in a transaction";

    fn respond(self, _: i16) -> TxnOffsetCommitResponse {
        let topics = self
            .topics
            .into_iter()
            .map(|topic| TxnOffsetCommitResponseTopic::default().with_name(topic.name));
        TxnOffsetCommitResponse::default().with_topics(topics.collect())
    }
}
