//! Derives the tasks of a topology, and the sizes of its internal topics, from the topics that exist.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use kafka_protocol::messages::create_topics_request::{CreatableTopic, CreatableTopicConfig};
use kafka_protocol::messages::streams_group_heartbeat_request::{Subtopology, TopicInfo};
use kafka_protocol::messages::streams_group_heartbeat_response::Status;
use kafka_protocol::protocol::StrBytes;

use super::response::{Code, listed, status};
use super::topology::{Topology, inputs};
use crate::consumer::topics_hash;
use crate::{Catalog, KnownTopic};

/// The tasks and topics of a topology. The default has no tasks.
#[derive(Debug, Default)]
pub struct Layout {
    /// The topics that exist, of those that the application reads.
    topics: BTreeMap<StrBytes, KnownTopic>,
    hash: i64,
    /// The number of tasks of each subtopology; empty if there is a problem.
    tasks: Vec<i32>,
    problem: Option<Status>,
    missing: Vec<CreatableTopic>,
}

impl Layout {
    /// Looks up the topics again. More than `max_tasks` are a problem.
    pub(super) fn update(&mut self, topology: &Topology, catalog: &dyn Catalog, max_tasks: usize) {
        let names = topology
            .subtopologies()
            .iter()
            .flat_map(|it| inputs(it).chain(it.state_changelog_topics.iter().map(|topic| &topic.name.0)));
        let topics = names.filter_map(|name| Some((name.clone(), catalog.topic(name)?))).collect();
        let hash = topics_hash(&topics);
        if hash != self.hash {
            *self = Self { topics, hash, ..Self::default() };
            match self.count_tasks(topology, max_tasks) {
                Ok(tasks) => self.tasks = tasks,
                Err(problem) => self.problem = Some(problem),
            }
        }
    }

    pub(super) fn hash(&self) -> i64 {
        self.hash
    }

    /// Why no task can be assigned.
    pub fn problem(&self) -> Option<&Status> {
        self.problem.as_ref()
    }

    /// The internal topics that must be created.
    pub(super) fn missing(&self) -> &[CreatableTopic] {
        &self.missing
    }

    /// The number of tasks of the subtopology at this position; 0 if there is a problem.
    pub fn tasks(&self, subtopology: usize) -> i32 {
        self.tasks.get(subtopology).copied().unwrap_or(0)
    }

    pub(super) fn total_tasks(&self) -> usize {
        total(&self.tasks)
    }

    /// The partitions of a topic, if it exists.
    pub(super) fn partitions(&self, topic: &StrBytes) -> Option<i32> {
        self.topics.get(topic).map(|topic| topic.partitions)
    }

    /// Also notes the missing internal topics.
    fn count_tasks(&mut self, topology: &Topology, max_tasks: usize) -> Result<Vec<i32>, Status> {
        let all = topology.subtopologies();
        let sources = all.iter().flat_map(|it| &it.source_topics).map(|name| &name.0);
        let absent: BTreeSet<_> = sources.filter(|name| !self.topics.contains_key(*name)).collect();
        if !absent.is_empty() {
            let detail = format!("Source topics {} are missing.", listed(absent.into_iter()));
            return Err(status(Code::MissingSourceTopics, detail));
        }
        let mut planned = topology.repartition_sizes(&|name| self.partitions(name));
        all.iter().try_for_each(|it| self.copartition(it, &mut planned))?;
        let tasks: Vec<i32> = all
            .iter()
            .map(|it| inputs(it).map(|name| self.size(name, &planned)).max().unwrap_or(0))
            .collect();
        if total(&tasks) > max_tasks {
            let detail = format!(
                "The topology has more than {max_tasks} tasks; use fewer partitions or subtopologies."
            );
            return Err(status(Code::IncorrectlyPartitionedTopics, detail));
        }
        let mut missing = BTreeMap::new();
        for (it, tasks) in all.iter().zip(&tasks) {
            let repartitioned = it.repartition_source_topics.iter().map(|topic| match topic.partitions {
                0 => (topic, planned.get(&topic.name.0).copied().unwrap_or(0)),
                fixed => (topic, fixed),
            });
            for (topic, expected) in
                repartitioned.chain(it.state_changelog_topics.iter().map(|it| (it, *tasks)))
            {
                match self.partitions(&topic.name) {
                    None => drop(missing.insert(&topic.name.0, creatable(topic, expected))),
                    Some(found) if found != expected => {
                        let detail = format!(
                            "Existing topic {} has {found} partitions, but the topology needs {expected}; reset the application with kafka-streams-application-reset.",
                            topic.name.0
                        );
                        return Err(status(Code::IncorrectlyPartitionedTopics, detail));
                    }
                    Some(_) => {}
                }
            }
        }
        if missing.is_empty() {
            return Ok(tasks);
        }
        let detail = format!("Internal topics are missing: {}", listed(missing.keys()));
        self.missing = missing.into_values().collect();
        Err(status(Code::MissingInternalTopics, detail))
    }

    /// The partitions that a topic has, or will get.
    fn size(&self, topic: &StrBytes, planned: &HashMap<StrBytes, i32>) -> i32 {
        self.partitions(topic).or_else(|| planned.get(topic).copied()).unwrap_or(0)
    }

    /// Gives the repartition topics of each join the size of its other inputs. Applications match these messages of Kafka.
    fn copartition(&self, it: &Subtopology, planned: &mut HashMap<StrBytes, i32>) -> Result<(), Status> {
        let mismatch = |detail| Err(status(Code::IncorrectlyPartitionedTopics, detail));
        for group in &it.copartition_groups {
            let internal: Vec<_> =
                selected(&it.repartition_source_topics, &group.repartition_source_topics).collect();
            let sized = |name: &StrBytes| (name.clone(), self.size(name, planned));
            let fixed: BTreeMap<_, _> = internal
                .iter()
                .filter(|topic| topic.partitions > 0)
                .map(|topic| sized(&topic.name))
                .collect();
            let sources: BTreeMap<_, _> =
                selected(&it.source_topics, &group.source_topics).map(|name| sized(name)).collect();
            let deciding = if sources.is_empty() { &fixed } else { &sources };
            let largest = || internal.iter().map(|topic| self.size(&topic.name, planned)).max();
            let Some(size) = deciding.values().next().copied().or_else(largest) else { continue };
            if deciding.values().any(|other| *other != size) {
                let sizes = listed(deciding.iter().map(|(name, size)| format!("{name}={size}")));
                return mismatch(format!(
                    "Following topics do not have the same number of partitions: [{{{sizes}}}]"
                ));
            }
            if let Some((name, other)) = fixed.iter().find(|(_, other)| **other != size) {
                return mismatch(format!(
                    "Number of partitions [{other}] of repartition topic [{name}] doesn't match number of partitions [{size}] of the source topic."
                ));
            }
            planned.extend(internal.into_iter().map(|topic| (topic.name.0.clone(), size)));
        }
        Ok(())
    }
}

fn total(tasks: &[i32]) -> usize {
    tasks.iter().map(|tasks| tasks.unsigned_abs() as usize).sum()
}

fn selected<'a, T>(all: &'a [T], indexes: &'a [i16]) -> impl Iterator<Item = &'a T> {
    indexes.iter().filter_map(|at| all.get(usize::try_from(*at).ok()?))
}

fn creatable(topic: &TopicInfo, partitions: i32) -> CreatableTopic {
    let configs = topic.topic_configs.iter().map(|config| {
        CreatableTopicConfig::default().with_name(config.key.clone()).with_value(Some(config.value.clone()))
    });
    CreatableTopic::default()
        .with_name(topic.name.clone())
        .with_num_partitions(partitions)
        .with_replication_factor(if topic.replication_factor == 0 { -1 } else { topic.replication_factor })
        .with_configs(configs.collect())
}
