//! The partitions that each `application.server` serves for interactive queries.
//!
//! Every member gets the whole list after each change, so it is built once, with one entry for all members of a process.

use std::collections::BTreeMap;

use kafka_protocol::messages::TopicName;
use kafka_protocol::messages::streams_group_heartbeat_response::{
    Endpoint, EndpointToPartitions, TopicPartition,
};

use super::{Role, StreamsGroup, StreamsMember, inputs};

impl StreamsGroup {
    pub(super) fn endpoints_changed(&mut self) {
        self.endpoint_epoch = self.endpoint_epoch.checked_add(1).unwrap_or(1);
        self.endpoints.take();
    }

    pub(super) fn endpoints(&self) -> &[EndpointToPartitions] {
        self.endpoints.get_or_init(|| {
            let mut by_endpoint: BTreeMap<_, Vec<_>> = BTreeMap::new();
            for member in self.members() {
                if let Some(endpoint) = &member.profile.endpoint {
                    by_endpoint.entry(endpoint).or_default().push(member);
                }
            }
            let entries = by_endpoint.into_iter().map(|((host, port), members)| {
                EndpointToPartitions::default()
                    .with_user_endpoint(Endpoint::default().with_host(host.clone()).with_port(*port))
                    .with_active_partitions(self.input_partitions(&members, Role::Active))
                    .with_standby_partitions(self.input_partitions(&members, Role::Standby))
            });
            entries.collect()
        })
    }

    /// Returns the input partitions of the members' tasks in one role.
    pub fn input_partitions(&self, members: &[&StreamsMember], role: Role) -> Vec<TopicPartition> {
        let tasks = members.iter().flat_map(|member| member.assigned.keys());
        let mut ids: Vec<_> = tasks.filter(|task| task.role == role).map(|task| task.id).collect();
        ids.sort_unstable();
        ids.dedup();
        let mut all = Vec::new();
        for ids in ids.chunk_by(|a, b| a.0 == b.0) {
            for topic in self.topology.subtopologies().get(ids[0].0).into_iter().flat_map(inputs) {
                let size = self.layout.partitions(topic).unwrap_or(0);
                let partitions =
                    ids.iter().map(|(_, partition)| *partition).take_while(|it| *it < size).collect();
                all.push(
                    TopicPartition::default()
                        .with_topic(TopicName(topic.clone()))
                        .with_partitions(partitions),
                );
            }
        }
        all
    }
}
