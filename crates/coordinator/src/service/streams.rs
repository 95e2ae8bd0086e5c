//! `StreamsGroupHeartbeat` 0–1 and `StreamsGroupDescribe` 0–1.

use std::sync::Arc;

use kafka_protocol::ResponseError;
use kafka_protocol::messages::streams_group_describe_response::DescribedGroup;
use kafka_protocol::messages::{
    StreamsGroupDescribeRequest, StreamsGroupDescribeResponse, StreamsGroupHeartbeatRequest,
    StreamsGroupHeartbeatResponse,
};
use kafka_protocol::protocol::StrBytes;

use super::confirmation::is_final;
use super::membership::within;
use super::{Client, Coordinator, GroupRequest, detached};
use crate::consumer::{LEAVE_TEMPORARILY, Rejection};
use crate::shard::{Entry, Shard, StreamsOutcome};
use crate::streams::{STREAMS, StreamsHeartbeat, StreamsReply, Topology};
use crate::{Catalog, OffsetStore};

/// The status of a topology description that the coordinator does not have. It never requests one.
const NOT_STORED: i8 = 1;

impl<S: OffsetStore> Coordinator<S> {
    /// Handles `StreamsGroupHeartbeat`. The caller creates the missing topics, with the client's rights.
    pub async fn streams_heartbeat(
        &self,
        client: Client<'_>,
        request: StreamsGroupHeartbeatRequest,
    ) -> StreamsReply {
        self.try_streams_heartbeat(client, request).await.unwrap_or_else(|Rejection { error, message }| {
            let response = StreamsGroupHeartbeatResponse::default().with_error_code(error.code());
            let response = response.with_error_message(message.map(StrBytes::from_string));
            StreamsReply { response, missing_topics: Vec::new() }
        })
    }

    async fn try_streams_heartbeat(
        &self,
        client: Client<'_>,
        request: StreamsGroupHeartbeatRequest,
    ) -> Result<StreamsReply, Rejection> {
        let mut heartbeat = validated(client, request)?;
        let group = detached(&heartbeat.request.group_id);
        let partition = self.partition_of(&group)?;
        loop {
            let group = group.clone();
            let call =
                move |shard: &mut Shard, responder| shard.streams_heartbeat(&group, heartbeat, responder);
            let is_rejection = |outcome: &_| matches!(outcome, StreamsOutcome::Reply(Err(rejection)) if is_final(rejection.error));
            match self.call_and_confirm(partition, is_rejection, call).await? {
                StreamsOutcome::Reply(reply) => return Ok(*reply?),
                StreamsOutcome::ConfirmTopics(returned) if self.store.confirm_topics().await => {
                    heartbeat = StreamsHeartbeat { has_current_topics: true, ..*returned };
                }
                StreamsOutcome::ConfirmTopics(_) => return Err(ResponseError::CoordinatorNotAvailable.into()),
            }
        }
    }
}

/// Checks what Kafka checks before it looks at the group.
fn validated(
    client: Client<'_>,
    mut request: StreamsGroupHeartbeatRequest,
) -> Result<StreamsHeartbeat, Rejection> {
    let is_blank = |text: &StrBytes| text.trim().is_empty();
    let (epoch, joins) = (request.member_epoch, request.member_epoch == 0);
    let tasks = [&request.active_tasks, &request.standby_tasks, &request.warmup_tasks];
    let faults = [
        (is_blank(&request.member_id), "MemberId must not be empty."),
        (is_blank(&request.group_id), "GroupId must not be empty."),
        (request.instance_id.as_ref().is_some_and(is_blank), "InstanceId must not be empty."),
        (request.rack_id.as_ref().is_some_and(is_blank), "RackId must not be empty."),
        (joins && request.rebalance_timeout_ms == -1, "A joining member must send RebalanceTimeoutMs."),
        (
            joins && tasks.iter().any(|tasks| tasks.as_ref().is_none_or(|owned| !owned.is_empty())),
            "A joining member must send empty lists of tasks.",
        ),
        (
            joins != request.topology.is_some(),
            "A member must send its Topology when it joins, and only then.",
        ),
        (
            epoch == LEAVE_TEMPORARILY && request.instance_id.is_none(),
            "Only a member with an InstanceId can leave temporarily.",
        ),
        (epoch < LEAVE_TEMPORARILY, "MemberEpoch is invalid."),
        (
            tasks.iter().any(|other| other.is_some() != tasks[0].is_some()),
            "A member must send all three lists of tasks, or none.",
        ),
    ];
    if let Some((_, message)) = faults.into_iter().find(|(is_fault, _)| *is_fault) {
        return Err(Rejection::new(ResponseError::InvalidRequest, message));
    }
    Ok(StreamsHeartbeat {
        topology: request.topology.take().map(Topology::new).transpose()?.map(Arc::new),
        request,
        client_id: StrBytes::from_string(within(client.id, i16::MAX as usize).to_owned()),
        client_host: StrBytes::from_string(client.host.to_owned()),
        api_version: client.api_version,
        has_current_topics: false,
    })
}

impl<S: OffsetStore> GroupRequest<S> for StreamsGroupDescribeRequest {
    /// The groups' `authorized_operations` are left unset.
    async fn handled_by(self, coordinator: &Coordinator<S>, _: Client<'_>) -> StreamsGroupDescribeResponse {
        let status = if self.include_topology_description { NOT_STORED } else { 0 };
        let read = move |entry: &Entry, _: &dyn Catalog| {
            Some(entry.streams.as_ref()?.describe().with_topology_description_status(status))
        };
        let results = coordinator.describe_groups(self.group_ids, STREAMS, read).await;
        let groups =
            results.into_iter().map(|(id, result)| result.unwrap_or_else(undescribed).with_group_id(id));
        StreamsGroupDescribeResponse::default().with_groups(groups.collect())
    }
}

fn undescribed(Rejection { error, message }: Rejection) -> DescribedGroup {
    DescribedGroup::default()
        .with_error_code(error.code())
        .with_error_message(message.map(StrBytes::from_string))
}
