//! What a member has sent about itself.

use std::collections::BTreeMap;

use kafka_protocol::messages::streams_group_heartbeat_request::{KeyValue, TaskOffset};
use kafka_protocol::protocol::StrBytes;

use super::tasks::TaskId;
use super::{STRING_BYTES, StreamsGroup, StreamsHeartbeat};
use crate::wire::detached;

/// The approximate size of a member without its strings and tasks, in bytes.
const MEMBER_BYTES: usize = 1_200;

/// The stored part.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct StreamsProfile {
    /// `group.instance.id` of a static member.
    pub instance_id: Option<StrBytes>,
    /// `client.rack`.
    pub rack_id: Option<StrBytes>,
    /// `client.id`.
    pub client_id: StrBytes,
    /// The client's address, as Kafka prints it.
    pub client_host: StrBytes,
    /// How long the member may take to give up tasks, in milliseconds.
    pub rebalance_timeout_ms: u64,
    /// The epoch of its topology.
    pub topology_epoch: i32,
    /// The instance of the application in which the member is a thread.
    pub process_id: StrBytes,
    /// `application.server`: the host and port for interactive queries.
    pub endpoint: Option<(StrBytes, u16)>,
    /// The settings `client.tag.*`.
    pub tags: BTreeMap<StrBytes, StrBytes>,
}

impl StreamsProfile {
    pub(super) fn bytes(&self) -> usize {
        let optional = [&self.instance_id, &self.rack_id].into_iter().flatten();
        let strings = optional
            .chain([&self.client_id, &self.client_host, &self.process_id])
            .chain(self.endpoint.iter().map(|(host, _)| host))
            .chain(self.tags.keys().chain(self.tags.values()));
        MEMBER_BYTES + strings.map(|text| STRING_BYTES + 2 * text.len()).sum::<usize>()
    }

    pub(super) fn tag(&self, name: &str) -> Option<&str> {
        self.tags.get(&StrBytes::from_string(name.to_owned())).map(StrBytes::as_str)
    }

    /// Returns the profile with the fields that the heartbeat has.
    pub(super) fn updated(self, heartbeat: &StreamsHeartbeat) -> Self {
        let request = &heartbeat.request;
        let endpoint = request.user_endpoint.as_ref().map(|it| (detached(&it.host), it.port));
        let tags = |tags: &Vec<KeyValue>| {
            tags.iter().map(|tag| (detached(&tag.key), detached(&tag.value))).collect()
        };
        Self {
            instance_id: request.instance_id.as_ref().map(detached).or(self.instance_id),
            rack_id: request.rack_id.as_ref().map(detached).or(self.rack_id),
            client_id: heartbeat.client_id.clone(),
            client_host: heartbeat.client_host.clone(),
            rebalance_timeout_ms: match request.rebalance_timeout_ms {
                -1 => self.rebalance_timeout_ms,
                timeout => u64::try_from(timeout).unwrap_or(0),
            },
            topology_epoch: heartbeat.topology.as_ref().map_or(self.topology_epoch, |it| it.epoch()),
            process_id: request.process_id.as_ref().map_or(self.process_id, detached),
            endpoint: if request.member_epoch == 0 { endpoint } else { endpoint.or(self.endpoint) },
            tags: request.client_tags.as_ref().map_or(self.tags, tags),
        }
    }

    /// Whether the change from `old` needs a new group epoch. A static member restarts without one.
    pub(super) fn needs_epoch(&self, old: &Self) -> bool {
        self.instance_id.is_none()
            || (self.topology_epoch, &self.rack_id, &self.process_id, &self.tags)
                != (old.topology_epoch, &old.rack_id, &old.process_id, &old.tags)
    }
}

/// How far a member's local state of each task has come, and where the task's changelogs end.
#[derive(Debug, Default)]
pub(super) struct TaskOffsets {
    pub offsets: Vec<(TaskId, i64)>,
    pub end_offsets: Vec<(TaskId, i64)>,
}

impl TaskOffsets {
    fn bytes(&self) -> usize {
        size_of_val(&*self.offsets) + size_of_val(&*self.end_offsets)
    }
}

impl StreamsGroup {
    /// Notes the offsets that a member reports. They are only hints, and are dropped if they exceed a limit.
    pub(super) fn note_task_offsets(
        &mut self,
        id: &StrBytes,
        heartbeat: &StreamsHeartbeat,
        admits: &dyn Fn(usize) -> bool,
    ) {
        let (offsets, end_offsets) = (&heartbeat.request.task_offsets, &heartbeat.request.task_end_offsets);
        if offsets.is_none() && end_offsets.is_none() {
            return;
        }
        let old = self.forget_task_offsets(id);
        let read = |all: &Vec<TaskOffset>| {
            let one = |it: &TaskOffset| {
                Some(((self.topology.position(&it.subtopology_id)?, it.partition), it.offset))
            };
            all.iter().filter_map(one).collect()
        };
        let old_bytes = old.bytes();
        let new = TaskOffsets {
            offsets: offsets.as_ref().map_or(old.offsets, read),
            end_offsets: end_offsets.as_ref().map_or(old.end_offsets, read),
        };
        // Half of the limit stays free for further members.
        if self.member_bytes + new.bytes() <= self.limits.max_bytes / 2
            && admits(new.bytes().saturating_sub(old_bytes))
        {
            self.member_bytes += new.bytes();
            self.task_offsets.insert(id.clone(), new);
        }
    }

    pub(super) fn forget_task_offsets(&mut self, id: &StrBytes) -> TaskOffsets {
        let old = self.task_offsets.remove(id).unwrap_or_default();
        self.member_bytes -= old.bytes();
        old
    }
}
