//! A member of each type of group. It gets an assignment and records its progress, and then leaves or disappears.

use chronik_kafka::share_messages::{ShareAcknowledge, ShareFetch};
use kafka_protocol::error::ResponseError;
use kafka_protocol::messages::join_group_request::JoinGroupRequestProtocol;
use kafka_protocol::messages::share_acknowledge_request::{
    AcknowledgePartition, AcknowledgeTopic, AcknowledgementBatch,
};
use kafka_protocol::messages::share_fetch_request::{FetchPartition, FetchTopic};
use kafka_protocol::messages::streams_group_heartbeat_request::{Subtopology, Topology};
use kafka_protocol::messages::{
    ConsumerGroupHeartbeatRequest, DeleteGroupsRequest, DeleteGroupsResponse, GroupId, JoinGroupRequest,
    JoinGroupResponse, LeaveGroupRequest, ShareAcknowledgeRequest, ShareFetchRequest,
    ShareGroupHeartbeatRequest, StreamsGroupHeartbeatRequest, SyncGroupRequest, TopicName,
};
use kafka_protocol::protocol::StrBytes;
use tokio::time::sleep;

use super::client::Recipient::{GroupCoordinator, Leader};
use super::client::{ATTEMPTS, BACKOFF, Client};
use super::records;
use crate::clients::offsets::{commit_request, text};

const LEAVE_EPOCH: i32 = -1;
const ACCEPT: i8 = 1;
const SHARE_FETCHES: usize = 4;

/// A member.
pub struct Member<'a> {
    pub client: Client,
    pub group: String,
    pub topic: &'a str,
    /// Otherwise its session expires.
    pub leaves: bool,
}

impl Member<'_> {
    pub async fn run_classic(mut self) -> Result<(), String> {
        let (coordinator, group) = (GroupCoordinator(&self.group), GroupId(text(&self.group)));
        let request = JoinGroupRequest::default()
            .with_group_id(group.clone())
            .with_session_timeout_ms(45_000)
            .with_rebalance_timeout_ms(45_000)
            .with_protocol_type(text("consumer"))
            .with_protocols(vec![JoinGroupRequestProtocol::default().with_name(text("range"))]);
        // The first response is MEMBER_ID_REQUIRED.
        let lacks_id = |it: &JoinGroupResponse| {
            if it.member_id.is_empty() { it.error_code } else { 0 }
        };
        let id = self.client.call(coordinator, 5, &request, lacks_id).await?.member_id;
        let request = request.with_member_id(id.clone());
        let generation = self.client.call(coordinator, 5, &request, |it| it.error_code).await?.generation_id;
        let request = SyncGroupRequest::default()
            .with_group_id(group.clone())
            .with_generation_id(generation)
            .with_member_id(id.clone());
        self.client.call(coordinator, 3, &request, |it| it.error_code).await?;
        self.commit(id.clone(), generation).await?;
        if self.leaves {
            let request = LeaveGroupRequest::default().with_group_id(group).with_member_id(id);
            self.client.call(GroupCoordinator(&self.group), 2, &request, |it| it.error_code).await?;
        }
        Ok(())
    }

    pub async fn run_consumer(mut self) -> Result<(), String> {
        let mut request = ConsumerGroupHeartbeatRequest::default()
            .with_group_id(GroupId(text(&self.group)))
            .with_member_id(text(&self.client.id))
            .with_rebalance_timeout_ms(45_000)
            .with_subscribed_topic_names(Some(vec![TopicName(text(self.topic))]))
            .with_topic_partitions(Some(Vec::new()));
        for attempt in 0.. {
            let response =
                self.client.call(GroupCoordinator(&self.group), 1, &request, |it| it.error_code).await?;
            request.member_epoch = response.member_epoch;
            if response.assignment.is_some_and(|it| !it.topic_partitions.is_empty()) {
                break;
            }
            self.wait_for_assignment(attempt).await?;
        }
        self.commit(request.member_id.clone(), request.member_epoch).await?;
        if self.leaves {
            request.member_epoch = LEAVE_EPOCH;
            self.client.call(GroupCoordinator(&self.group), 1, &request, |it| it.error_code).await?;
        }
        Ok(())
    }

    pub async fn run_streams(mut self) -> Result<(), String> {
        let subtopology = Subtopology::default()
            .with_subtopology_id(text("0"))
            .with_source_topics(vec![TopicName(text(self.topic))]);
        let heartbeat = StreamsGroupHeartbeatRequest::default()
            .with_group_id(GroupId(text(&self.group)))
            .with_member_id(text(&self.client.id));
        let mut request = heartbeat
            .clone()
            .with_topology(Some(Topology::default().with_subtopologies(vec![subtopology])))
            .with_rebalance_timeout_ms(45_000)
            .with_process_id(Some(text(&self.client.id)))
            .with_active_tasks(Some(Vec::new()))
            .with_standby_tasks(Some(Vec::new()))
            .with_warmup_tasks(Some(Vec::new()));
        for attempt in 0.. {
            let response =
                self.client.call(GroupCoordinator(&self.group), 1, &request, |it| it.error_code).await?;
            request = heartbeat.clone().with_member_epoch(response.member_epoch);
            if response.active_tasks.is_some_and(|tasks| !tasks.is_empty()) {
                break;
            }
            self.wait_for_assignment(attempt).await?;
        }
        self.commit(request.member_id.clone(), request.member_epoch).await?;
        if self.leaves {
            request.member_epoch = LEAVE_EPOCH;
            self.client.call(GroupCoordinator(&self.group), 1, &request, |it| it.error_code).await?;
        }
        Ok(())
    }

    /// A member that does not leave keeps its records locked.
    pub async fn run_share(mut self) -> Result<(), String> {
        let (group, id) = (GroupId(text(&self.group)), text(&self.client.id));
        let mut request = ShareGroupHeartbeatRequest::default()
            .with_group_id(group.clone())
            .with_member_id(id.clone())
            .with_subscribed_topic_names(Some(vec![TopicName(text(self.topic))]));
        let mut attempt = 0;
        let topic = loop {
            let response =
                self.client.call(GroupCoordinator(&self.group), 1, &request, |it| it.error_code).await?;
            request.member_epoch = response.member_epoch;
            if let Some(assigned) = response.assignment.and_then(|mut it| it.topic_partitions.pop()) {
                break assigned.topic_id;
            }
            attempt += 1;
            self.wait_for_assignment(attempt).await?;
        };
        let wanted =
            FetchTopic::default().with_topic_id(topic).with_partitions(vec![FetchPartition::default()]);
        let base = ShareFetchRequest::default()
            .with_group_id(Some(group.clone()))
            .with_member_id(Some(id.clone()))
            .with_max_wait_ms(2_000)
            .with_min_bytes(1)
            .with_max_bytes(1 << 20)
            .with_max_records(500)
            .with_batch_size(500)
            .with_topics(vec![wanted]);
        let fetch = ShareFetch { base, ..ShareFetch::default() };
        // The group begins at the log end, which its first fetch may determine.
        let mut batches = Vec::new();
        for round in 0..SHARE_FETCHES {
            records::produce(self.client.fork(&format!("jobs-{round}")), self.topic).await?;
            let fetched =
                self.client.call(Leader(self.topic), 1, &fetch, |it| it.base.error_code).await?.base;
            let partitions = fetched.responses.iter().flat_map(|topic| &topic.partitions);
            batches.extend(partitions.flat_map(|partition| &partition.acquired_records).map(|range| {
                AcknowledgementBatch::default()
                    .with_first_offset(range.first_offset)
                    .with_last_offset(range.last_offset)
                    .with_acknowledge_types(vec![ACCEPT])
            }));
            if !batches.is_empty() {
                break;
            }
        }
        if batches.is_empty() {
            return Err(format!("{} has acquired no record", self.client.id));
        }
        if self.leaves {
            let partition = AcknowledgePartition::default().with_acknowledgement_batches(batches);
            let base = ShareAcknowledgeRequest::default()
                .with_group_id(Some(group))
                .with_member_id(Some(id))
                .with_share_session_epoch(LEAVE_EPOCH)
                .with_topics(vec![
                    AcknowledgeTopic::default().with_topic_id(topic).with_partitions(vec![partition]),
                ]);
            let acknowledgement = ShareAcknowledge { base, is_renew_ack: false };
            self.client.call(Leader(self.topic), 1, &acknowledgement, |it| it.base.error_code).await?;
            request.member_epoch = LEAVE_EPOCH;
            self.client.call(GroupCoordinator(&self.group), 1, &request, |it| it.error_code).await?;
        }
        Ok(())
    }

    async fn wait_for_assignment(&self, attempt: usize) -> Result<(), String> {
        sleep(BACKOFF).await;
        if attempt < ATTEMPTS { Ok(()) } else { Err(format!("{} got no assignment", self.client.id)) }
    }

    async fn commit(&mut self, id: StrBytes, epoch: i32) -> Result<(), String> {
        let request = commit_request(&self.group, self.topic, 0, 1)
            .with_member_id(id)
            .with_generation_id_or_member_epoch(epoch);
        let coordinator = GroupCoordinator(&self.group);
        self.client.call(coordinator, 9, &request, |it| it.topics[0].partitions[0].error_code).await.map(drop)
    }
}

/// Deletes a group, if it still exists.
pub async fn delete(client: &mut Client, group: &str) -> Result<(), String> {
    let request = DeleteGroupsRequest::default().with_groups_names(vec![GroupId(text(group))]);
    let error_code = |it: &DeleteGroupsResponse| match it.results[0].error_code {
        code if code == ResponseError::GroupIdNotFound.code() => 0,
        code => code,
    };
    client.call(GroupCoordinator(group), 2, &request, error_code).await.map(drop)
}
