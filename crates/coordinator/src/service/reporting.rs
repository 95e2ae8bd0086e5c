//! Groups as operators see them: members, what they were assigned, and what is committed.

use std::collections::BTreeSet;
use std::sync::Arc;

use bytes::Bytes;
use kafka_protocol::ResponseError;
use kafka_protocol::protocol::StrBytes;
use serde::{Deserialize, Serialize};

use super::Coordinator;
use crate::consumer::{self, ConsumerGroup, Partition, Paused, SteeringObstacle};
use crate::group::{Group, Member};
use crate::offsets::Topics;
use crate::records::assigned_partitions;
use crate::shard::Entry;
use crate::share::{ASSIGNOR, ShareGroup, ShareMember};
use crate::streams::{self, Role, StreamsGroup, StreamsMember};
use crate::{Catalog, OffsetStore};

/// A group as its coordinator knows it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct GroupReport {
    /// The group id.
    pub group: String,
    /// Kafka's name of its state.
    pub state: String,
    /// The assignment protocol; empty if the members have not agreed on one.
    pub protocol: String,
    /// Its members.
    pub members: Vec<MemberReport>,
    /// Committed offsets: topic, partition, offset; ordered.
    pub offsets: Vec<(String, i32, i64)>,
    /// Since when the group has been at each of these offsets, in ms since the epoch.
    pub since_ms: Vec<i64>,
    /// Whether the group uses the consumer protocol. `protocol` is then its assignor.
    pub is_consumer_group: bool,
    /// Whether the whole group is paused.
    pub is_paused: bool,
    /// The partitions that are paused individually: topic and partition.
    pub paused: Vec<(String, i32)>,
    /// The partitions that members must give up and have not released yet.
    pub revoking: Vec<(String, i32)>,
    /// Why offsets must not be set while the present members run.
    pub steering_obstacle: Option<SteeringObstacle>,
    /// Whether it is a share group, which has no committed offsets.
    pub is_share_group: bool,
    /// The partitions in which a share group has state: topic and partition; ordered.
    pub share_partitions: Vec<(String, i32)>,
    /// The other partitions of those topics that it will read from their start; ordered.
    pub added_partitions: Vec<(String, i32)>,
    /// The topology and the tasks of a Streams group.
    pub streams: Option<StreamsReport>,
}

/// What only a Streams group has.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct StreamsReport {
    /// Why no task can be assigned.
    pub problem: Option<String>,
    /// The subtopologies.
    pub subtopologies: Vec<SubtopologyReport>,
    /// The tasks of each member, in the order of [`GroupReport::members`].
    pub members: Vec<TasksReport>,
}

/// A part of a topology.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SubtopologyReport {
    /// Its id.
    pub id: String,
    /// The number of its tasks; 0 while the group has a problem.
    pub tasks: i32,
    /// The topics that it reads.
    pub inputs: Vec<String>,
    /// The changelog topics of its state stores.
    pub changelogs: Vec<String>,
}

/// The tasks of a member, as subtopology id and partition.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct TasksReport {
    /// The instance of the application in which the member is a thread.
    pub process_id: String,
    /// The active tasks.
    pub active: Vec<(String, i32)>,
    /// The standby tasks.
    pub standby: Vec<(String, i32)>,
}

/// A member of a group.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct MemberReport {
    /// The member id, drawn by the coordinator.
    pub member_id: String,
    /// `group.instance.id`, if it is static.
    pub instance_id: Option<String>,
    /// `client.id`.
    pub client_id: String,
    /// The address that it connects from.
    pub host: String,
    /// The assigned partitions, as topic and partition, as far as the assignment can be read.
    pub assignment: Vec<(String, i32)>,
}

impl GroupReport {
    /// The topics of the group's offsets, assignments and topology, with repetitions.
    fn topics(&self) -> impl Iterator<Item = &String> {
        let assigned = self.members.iter().flat_map(|member| &member.assignment);
        let partitions = assigned.chain(&self.share_partitions).chain(&self.added_partitions);
        let subtopologies = self.streams.iter().flat_map(|streams| &streams.subtopologies);
        (self.offsets.iter().map(|(topic, ..)| topic))
            .chain(partitions.map(|(topic, _)| topic))
            .chain(subtopologies.flat_map(|it| it.inputs.iter().chain(&it.changelogs)))
    }
}

/// Selects the groups that use a topic, and further groups by their ids.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct GroupSelection {
    /// The topic.
    pub topic: Option<String>,
    /// The ids of the further groups.
    pub groups: BTreeSet<String>,
}

impl GroupSelection {
    /// Returns the report of a selected group. A group that has only offsets in other topics costs no report.
    fn report(&self, entry: &Entry, catalog: &dyn Catalog) -> Option<GroupReport> {
        if self.groups.contains(entry.group.id().as_str()) {
            return Some(reported(entry, catalog));
        }
        let topic = self.topic.as_ref()?;
        let may_use = entry.has_members()
            || entry.streams.is_some()
            || entry.share_group.is_some()
            || entry.offsets.topics().any(|name| name.as_str() == topic);
        may_use.then(|| reported(entry, catalog)).filter(|report| report.topics().any(|name| name == topic))
    }
}

impl<S: OffsetStore> Coordinator<S> {
    /// Returns the groups of every partition that this node leads.
    ///
    /// # Errors
    /// The error of a partition whose groups cannot be loaded: without them the report would not be complete.
    pub async fn report(&self) -> Result<Vec<GroupReport>, ResponseError> {
        self.collect_from_groups(|entry, catalog| Some(reported(entry, catalog))).await
    }

    /// Like [`Self::report`], with only the selected groups.
    ///
    /// # Errors
    /// Those of [`Self::report`].
    pub async fn report_selected(
        &self,
        selection: GroupSelection,
    ) -> Result<Vec<GroupReport>, ResponseError> {
        let selection = Arc::new(selection);
        self.collect_from_groups(move |entry, catalog| selection.report(entry, catalog)).await
    }

    /// Returns the results of `select` for the groups of every partition that this node leads.
    pub(super) async fn collect_from_groups<T: Send + 'static>(
        &self,
        select: impl Fn(&Entry, &dyn Catalog) -> Option<T> + Clone + Send + 'static,
    ) -> Result<Vec<T>, ResponseError> {
        for partition in 0..self.store.partitions() {
            // All shards start here, so that they load at the same time.
            self.leadership_changed(partition);
        }
        let mut groups = Vec::new();
        for partition in self.led_partitions() {
            let (store, select) = (self.store.clone(), select.clone());
            let of_shard = self.call_shard(partition, move |shard, responder| {
                let groups = shard.groups().filter_map(|entry| select(entry, &*store));
                let _ = responder.send(Ok(groups.collect::<Vec<_>>()));
            });
            match of_shard.await {
                Ok(of_shard) => groups.extend(of_shard),
                Err(ResponseError::NotCoordinator) => {}
                Err(error) => return Err(error),
            }
        }
        Ok(groups)
    }

    /// Returns a group of a partition that this node leads; `None` if there is no such group.
    ///
    /// # Errors
    /// `NOT_COORDINATOR`, or why the coordinator cannot know the group now.
    pub async fn report_one(&self, group: &str) -> Result<Option<GroupReport>, ResponseError> {
        let id = StrBytes::from_string(group.to_owned());
        let store = self.store.clone();
        self.in_confirmed_group(&id, move |shard, id| {
            Ok(shard.group(id).map(|entry| reported(entry, &*store)))
        })
        .await
    }
}

pub(super) fn reported(entry: &Entry, catalog: &dyn Catalog) -> GroupReport {
    let Entry { group, consumer, streams, offsets, .. } = entry;
    if let Some(share) = &entry.share_group {
        return GroupReport { group: group.id().to_string(), ..share_group(share, catalog) };
    }
    let topics: Topics<'_> = &|name| catalog.topic(name).map(|topic| topic.id);
    let offsets = offsets.topics().flat_map(|topic| {
        let committed = offsets.of_topic(topic, topics);
        committed.map(move |(partition, at)| {
            let since_ms = offsets.since_ms(topic, partition).unwrap_or(at.commit_timestamp_ms);
            let rewound = crate::LogRecovery::rewind(&catalog.recoveries(topic, partition), at);
            ((topic.to_string(), partition, rewound.unwrap_or(at.offset)), since_ms)
        })
    });
    let (offsets, since_ms) = offsets.unzip();
    let membership = match (consumer, streams) {
        (Some(consumer), _) => consumer_group(consumer, catalog),
        (None, Some(streams)) => streams_group(streams),
        (None, None) => classic_group(group),
    };
    GroupReport { group: group.id().to_string(), offsets, since_ms, ..membership }
}

fn classic_group(group: &Group) -> GroupReport {
    GroupReport {
        state: group.state().name().to_owned(),
        protocol: group.protocol_name().map_or_default(ToString::to_string),
        members: group.members().iter().map(member).collect(),
        ..GroupReport::default()
    }
}

fn consumer_group(group: &ConsumerGroup, catalog: &dyn Catalog) -> GroupReport {
    let member = |member: &consumer::Member| MemberReport {
        member_id: member.id.to_string(),
        instance_id: member.profile.instance_id.as_ref().map(ToString::to_string),
        client_id: member.profile.client_id.to_string(),
        host: member.profile.client_host.to_string(),
        assignment: named(member.assigned.keys(), catalog),
    };
    GroupReport {
        state: group.state().name().to_owned(),
        protocol: group.assignor().name().to_owned(),
        members: group.members().map(member).collect(),
        is_consumer_group: true,
        is_paused: *group.paused() == Paused::All,
        paused: match group.paused() {
            Paused::All => Vec::new(),
            Paused::Partitions(partitions) => named(partitions.iter(), catalog),
        },
        steering_obstacle: group.steering_obstacle(),
        revoking: named(group.members().flat_map(|member| member.revoking.keys()), catalog),
        ..GroupReport::default()
    }
}

fn streams_group(group: &StreamsGroup) -> GroupReport {
    let topology = group.topology();
    let member = |member: &StreamsMember| MemberReport {
        member_id: member.id.to_string(),
        instance_id: member.profile.instance_id.as_ref().map(ToString::to_string),
        client_id: member.profile.client_id.to_string(),
        host: member.profile.client_host.to_string(),
        assignment: group
            .input_partitions(&[member], Role::Active)
            .into_iter()
            .flat_map(|it| it.partitions.into_iter().map(move |partition| (it.topic.to_string(), partition)))
            .collect(),
    };
    let named = |member: &StreamsMember, role| {
        let tasks = topology.task_ids(member.assigned.keys(), role).into_iter();
        tasks
            .flat_map(|(id, all)| all.into_iter().map(move |partition| (id.to_string(), partition)))
            .collect()
    };
    let tasks = |member: &StreamsMember| TasksReport {
        process_id: member.profile.process_id.to_string(),
        active: named(member, Role::Active),
        standby: named(member, Role::Standby),
    };
    let subtopologies = topology.subtopologies().iter().enumerate().map(|(index, it)| SubtopologyReport {
        id: it.subtopology_id.to_string(),
        tasks: group.layout().tasks(index),
        inputs: streams::inputs(it).map(ToString::to_string).collect(),
        changelogs: it.state_changelog_topics.iter().map(|topic| topic.name.to_string()).collect(),
    });
    GroupReport {
        state: group.state().to_owned(),
        protocol: streams::ASSIGNOR.to_owned(),
        members: group.members().map(member).collect(),
        streams: Some(StreamsReport {
            problem: group.layout().problem().map(|status| status.status_detail.to_string()),
            subtopologies: subtopologies.collect(),
            members: group.members().map(tasks).collect(),
        }),
        ..GroupReport::default()
    }
}

fn share_group(group: &ShareGroup, catalog: &dyn Catalog) -> GroupReport {
    let member = |(id, member): (&StrBytes, &ShareMember)| MemberReport {
        member_id: id.to_string(),
        instance_id: None,
        client_id: member.profile.client_id.to_string(),
        host: member.profile.client_host.to_string(),
        assignment: named(member.assigned.iter(), catalog),
    };
    GroupReport {
        state: group.state().to_owned(),
        protocol: ASSIGNOR.to_owned(),
        members: group.members().iter().map(member).collect(),
        is_share_group: true,
        share_partitions: named(group.initialized().iter(), catalog),
        added_partitions: named(group.added(catalog).iter(), catalog),
        ..GroupReport::default()
    }
}

/// Returns the partitions of existing topics by name, ordered.
fn named<'a>(partitions: impl Iterator<Item = &'a Partition>, catalog: &dyn Catalog) -> Vec<(String, i32)> {
    let named = |(topic, partition): &Partition| Some((catalog.topic_name(*topic)?.to_string(), *partition));
    let mut all: Vec<_> = partitions.filter_map(named).collect();
    all.sort_unstable();
    all
}

fn member(member: &Member) -> MemberReport {
    MemberReport {
        member_id: member.id.to_string(),
        instance_id: member.instance_id.as_ref().map(ToString::to_string),
        client_id: member.client_id.to_string(),
        host: member.client_host.to_string(),
        assignment: assignment(&member.assignment),
    }
}

/// Returns the assigned partitions. Protocols other than `consumer` have their own formats, which are not shown.
fn assignment(bytes: &Bytes) -> Vec<(String, i32)> {
    let topics = assigned_partitions(bytes).unwrap_or_default();
    topics.into_iter().map(|(topic, partition)| (topic.to_string(), partition)).collect()
}
