//! The response to an accepted heartbeat.

use std::fmt::Display;

use kafka_protocol::messages::StreamsGroupHeartbeatResponse;
use kafka_protocol::messages::create_topics_request::CreatableTopic;
use kafka_protocol::messages::streams_group_heartbeat_response::{Status, TaskIds};
use kafka_protocol::protocol::{Encodable, StrBytes};

use super::{Role, StreamsGroup, StreamsHeartbeat, StreamsMember};
use crate::consumer::Environment;

/// Kafka's defaults. Members use them only for their reports of task offsets.
const TASK_OFFSET_INTERVAL_MS: i32 = 60_000;
const ACCEPTABLE_RECOVERY_LAG: i64 = 10_000;
/// The most names in a status.
const LISTED: usize = 3;

/// The kind of a status.
#[derive(Clone, Copy)]
pub(super) enum Code {
    StaleTopology = 0,
    MissingSourceTopics = 1,
    IncorrectlyPartitionedTopics = 2,
    MissingInternalTopics = 3,
    ShutdownApplication = 4,
    AssignmentDelayed = 5,
    /// From version 1 on.
    MissingClientTags = 6,
}

pub(super) fn status(code: Code, detail: impl Into<String>) -> Status {
    Status::default().with_status_code(code as i8).with_status_detail(StrBytes::from_string(detail.into()))
}

/// Joins the first names, and counts the others.
pub(super) fn listed(names: impl ExactSizeIterator<Item = impl Display>) -> String {
    let others = names.len().saturating_sub(LISTED);
    let first = names.take(LISTED).map(|name| format!("{name:.300}")).collect::<Vec<_>>().join(", ");
    if others == 0 { first } else { format!("{first} and {others} more") }
}

/// The result of a heartbeat.
#[derive(Debug)]
pub struct StreamsReply {
    /// The response.
    pub response: StreamsGroupHeartbeatResponse,
    /// The internal topics that the group lacks.
    pub missing_topics: Vec<CreatableTopic>,
}

impl StreamsReply {
    /// Whether the response has anything that the group stores, for a member that has sent this epoch.
    pub fn is_update_for(&self, epoch: i32) -> bool {
        let response = &self.response;
        response.member_epoch != epoch
            || response.active_tasks.is_some()
            || response.partitions_by_user_endpoint.is_some()
    }

    /// The approximate size in bytes.
    pub fn bytes(&self) -> usize {
        self.response.compute_size(1).unwrap_or(0) + size_of_val(&*self.missing_topics)
    }
}

impl StreamsGroup {
    pub(super) fn reply(
        &self,
        member: &StreamsMember,
        heartbeat: &StreamsHeartbeat,
        env: &Environment<'_>,
        is_delayed: bool,
        sends_tasks: bool,
    ) -> StreamsReply {
        let tasks = |role| {
            let ids =
                |(id, partitions)| TaskIds::default().with_subtopology_id(id).with_partitions(partitions);
            sends_tasks
                .then(|| self.topology.task_ids(member.assigned.keys(), role).into_iter().map(ids).collect())
        };
        let needs_endpoints = heartbeat.request.endpoint_information_epoch != self.endpoint_epoch;
        let response = StreamsGroupHeartbeatResponse::default()
            .with_member_id(member.id.clone())
            .with_member_epoch(member.epoch)
            .with_heartbeat_interval_ms(i32::try_from(env.settings.heartbeat_interval_ms).unwrap_or(i32::MAX))
            .with_task_offset_interval_ms(TASK_OFFSET_INTERVAL_MS)
            .with_acceptable_recovery_lag(ACCEPTABLE_RECOVERY_LAG)
            .with_status(Some(self.statuses(member, heartbeat.api_version, is_delayed)))
            .with_active_tasks(tasks(Role::Active))
            .with_standby_tasks(tasks(Role::Standby))
            .with_warmup_tasks(sends_tasks.then(Vec::new))
            .with_endpoint_information_epoch(self.endpoint_epoch)
            .with_partitions_by_user_endpoint(needs_endpoints.then(|| self.endpoints().to_vec()));
        StreamsReply { response, missing_topics: self.layout.missing().to_vec() }
    }

    fn statuses(&self, member: &StreamsMember, api_version: i16, is_delayed: bool) -> Vec<Status> {
        let mut all = Vec::new();
        let (own, current) = (member.profile.topology_epoch, self.topology.epoch());
        if own < current {
            let detail = format!("The member has topology epoch {own}, but the group has {current}.");
            all.push(status(Code::StaleTopology, detail));
        }
        if is_delayed {
            let detail = "The assignment waits for streams.initial.rebalance.delay.ms or streams.assignment.interval.ms.";
            all.push(status(Code::AssignmentDelayed, detail));
        }
        all.extend(self.layout.problem().cloned());
        if let Some(by) = &self.shutdown_by {
            let detail = format!(
                "Member {:.300} has failed, and requested the shutdown of the application.",
                by.as_str()
            );
            all.push(status(Code::ShutdownApplication, detail));
        }
        let tags = self.assignor_settings.rack_tags.iter();
        let lacking: Vec<_> = tags.filter(|tag| member.profile.tag(tag).is_none()).collect();
        if api_version >= 1 && !lacking.is_empty() {
            let detail = format!(
                "The group places standby tasks by tags that the member lacks; set client.tag.NAME for {}.",
                listed(lacking.iter())
            );
            all.push(status(Code::MissingClientTags, detail));
        }
        all
    }
}
