//! A group as `StreamsGroupDescribe` returns it.

use kafka_protocol::messages::TopicName;
use kafka_protocol::messages::streams_group_describe_response::{
    Assignment, DescribedGroup, Endpoint, KeyValue, Member, Subtopology, TaskIds, TaskOffset, TopicInfo,
    Topology,
};
use kafka_protocol::messages::streams_group_heartbeat_request as request;
use kafka_protocol::protocol::StrBytes;

use super::tasks::TaskId;
use super::{ASSIGNOR, Role, StreamsGroup, StreamsMember, Task};

fn key_value(key: &StrBytes, value: &StrBytes) -> KeyValue {
    KeyValue::default().with_key(key.clone()).with_value(value.clone())
}

fn sorted(names: &[TopicName]) -> Vec<TopicName> {
    let mut names = names.to_vec();
    names.sort();
    names
}

impl StreamsGroup {
    /// Describes the group, without its id.
    pub fn describe(&self) -> DescribedGroup {
        let mut subtopologies: Vec<_> =
            self.topology.subtopologies().iter().map(|it| self.subtopology(it)).collect();
        subtopologies.sort_by(|a, b| a.subtopology_id.cmp(&b.subtopology_id));
        let topology =
            Topology::default().with_epoch(self.topology.epoch()).with_subtopologies(Some(subtopologies));
        DescribedGroup::default()
            .with_group_state(StrBytes::from_static_str(self.state()))
            .with_group_epoch(self.epoch)
            .with_assignment_epoch(self.assignment_epoch)
            .with_topology(Some(topology))
            .with_members(self.members().map(|member| self.member(member)).collect())
            .with_assignor_name(Some(StrBytes::from_static_str(ASSIGNOR)))
    }

    fn subtopology(&self, it: &request::Subtopology) -> Subtopology {
        let topic = |topic: &request::TopicInfo| {
            let actual = self.layout.partitions(&topic.name).filter(|_| self.layout.problem().is_none());
            TopicInfo::default()
                .with_name(topic.name.clone())
                .with_partitions(actual.unwrap_or(topic.partitions))
                .with_replication_factor(topic.replication_factor)
                .with_topic_configs(
                    topic.topic_configs.iter().map(|it| key_value(&it.key, &it.value)).collect(),
                )
        };
        let topics = |topics: &[request::TopicInfo]| {
            let mut topics: Vec<_> = topics.iter().map(topic).collect();
            topics.sort_by(|a, b| a.name.cmp(&b.name));
            topics
        };
        Subtopology::default()
            .with_subtopology_id(it.subtopology_id.clone())
            .with_source_topics(sorted(&it.source_topics))
            .with_repartition_sink_topics(sorted(&it.repartition_sink_topics))
            .with_state_changelog_topics(topics(&it.state_changelog_topics))
            .with_repartition_source_topics(topics(&it.repartition_source_topics))
    }

    fn member(&self, member: &StreamsMember) -> Member {
        let (profile, reported) = (&member.profile, self.task_offsets.get(&member.id));
        let endpoint =
            profile.endpoint.clone().map(|(host, port)| Endpoint::default().with_host(host).with_port(port));
        Member::default()
            .with_member_id(member.id.clone())
            .with_member_epoch(member.epoch)
            .with_instance_id(profile.instance_id.clone())
            .with_rack_id(profile.rack_id.clone())
            .with_client_id(profile.client_id.clone())
            .with_client_host(profile.client_host.clone())
            .with_topology_epoch(profile.topology_epoch)
            .with_process_id(profile.process_id.clone())
            .with_user_endpoint(endpoint)
            .with_client_tags(profile.tags.iter().map(|(key, value)| key_value(key, value)).collect())
            .with_task_offsets(reported.map_or_default(|it| self.offsets(&it.offsets)))
            .with_task_end_offsets(reported.map_or_default(|it| self.offsets(&it.end_offsets)))
            .with_assignment(self.assignment(&member.assigned.keys()))
            .with_target_assignment(self.assignment(&member.target.iter()))
    }

    fn offsets(&self, offsets: &[(TaskId, i64)]) -> Vec<TaskOffset> {
        let named = |((at, partition), offset): &(TaskId, i64)| {
            let id = self.topology.subtopologies().get(*at)?.subtopology_id.clone();
            Some(
                TaskOffset::default().with_subtopology_id(id).with_partition(*partition).with_offset(*offset),
            )
        };
        offsets.iter().filter_map(named).collect()
    }

    fn assignment<'a>(&self, tasks: &(impl Iterator<Item = &'a Task> + Clone)) -> Assignment {
        let ids = |(id, partitions)| TaskIds::default().with_subtopology_id(id).with_partitions(partitions);
        let of = |role| self.topology.task_ids(tasks.clone(), role).into_iter().map(ids).collect();
        Assignment::default().with_active_tasks(of(Role::Active)).with_standby_tasks(of(Role::Standby))
    }
}
