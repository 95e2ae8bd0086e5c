//! The destructive changes that remove no record, but leave records on fewer nodes.
//!
//! Must never: count read replicas, which no write waits for; depend on which nodes are up.

use chronik_admin_types::v1::{Hazard, Hazards};
use chronik_metadata::{
    Command, MetadataImage, OperationKind, Partition, Topic, TopicDefaults, min_insync_among,
};

use crate::destructive::{TopicSettings, compare_topics, settings_after};

/// How many topics a description names.
const MAX_NAMED_TOPICS: usize = 5;

/// The hazard of a change of settings that lets a topic accept writes with fewer replicas in sync.
pub fn of_settings(before: &MetadataImage, command: &Command, defaults: &TopicDefaults) -> Hazards {
    let Some((after, subject)) = settings_after(before, command) else { return Hazards::new() };
    compare_topics(before, &after, &subject, defaults, of_topic).into_values().flatten().collect()
}

fn of_topic(old: TopicSettings<'_>, new: TopicSettings<'_>) -> Hazards {
    // Every write needs a majority, whatever the setting.
    let required = |(topic, defaults): TopicSettings<'_>| {
        let replicas = most_replicas(&topic.partitions);
        (min_insync_among(topic, replicas, defaults) as usize).max(replicas / 2 + 1)
    };
    (required(new) < required(old)).then_some(Hazard::LowerMinIsr).into_iter().collect()
}

fn most_replicas<'a>(partitions: impl IntoIterator<Item = &'a Partition>) -> usize {
    partitions.into_iter().map(|partition| partition.replicas.len()).max().unwrap_or(0)
}

/// The hazard of giving a partition this number of replicas.
pub fn of_move(partition: &Partition, replicas: usize) -> Option<Hazard> {
    (replicas < partition.replicas.len()).then_some(Hazard::FewerReplicas)
}

/// The partitions that an operation leaves with fewer replicas.
#[derive(Debug, PartialEq, Eq)]
pub struct Reduction {
    partitions: usize,
    /// The number of replicas that each of them keeps.
    replicas: usize,
    /// The topics for which that is less than `min.insync.replicas`, with its value, sorted by name.
    below_min_isr: Vec<(String, usize)>,
}

impl Reduction {
    /// Returns `None` if no partition loses a replica. The removal of a node moves its replicas to other nodes.
    pub fn of(image: &MetadataImage, kind: &OperationKind, defaults: &TopicDefaults) -> Option<Self> {
        let (replicas, topics, group): (_, Vec<&Topic>, _) = match kind {
            OperationKind::RemoveNode { .. } => return None,
            OperationKind::MoveReplicas { group, replicas, .. } => {
                (replicas.len(), vec![image.partition(*group)?.0], Some(*group))
            }
            OperationKind::Rebalance { topics, replication_factor, .. } => {
                let selected = |name: &String| topics.as_ref().is_none_or(|names| names.contains(name));
                let topics = image.topics().filter(|topic| selected(&topic.name)).map(|topic| &**topic);
                (usize::try_from((*replication_factor)?).ok()?, topics.collect(), None)
            }
        };
        let is_moved = |partition: &Partition| group.is_none_or(|group| group == partition.group);
        let defaults = defaults.at(image, None);
        let mut reduction = Self { partitions: 0, replicas, below_min_isr: Vec::new() };
        for topic in topics {
            let reduced = topic.partitions.iter().filter(|p| is_moved(p) && of_move(p, replicas).is_some());
            let min_isr = min_insync_among(topic, most_replicas(reduced.clone()), &defaults) as usize;
            let reduced = reduced.count();
            reduction.partitions += reduced;
            if reduced > 0 && replicas < min_isr {
                reduction.below_min_isr.push((topic.name.clone(), min_isr));
            }
        }
        // The topics of users come before the internal ones.
        reduction.below_min_isr.sort_by_key(|(name, _)| (name.starts_with("__"), name.clone()));
        (reduction.partitions > 0).then_some(reduction)
    }

    /// Describes the consequences, for the message of a dry run.
    pub fn describe(&self) -> String {
        let Self { partitions, replicas, below_min_isr } = self;
        let count = |n: usize, noun: &str| format!("{n} {noun}{}", if n == 1 { "" } else { "s" });
        let (partitions, replicas) = (count(*partitions, "partition"), count(*replicas, "replica"));
        let text = format!("{partitions} would keep only {replicas}");
        if below_min_isr.is_empty() {
            return text;
        }
        let named = below_min_isr.iter().take(MAX_NAMED_TOPICS);
        let mut topics = named.map(|(name, min)| format!("{name} ({min})")).collect::<Vec<_>>().join(", ");
        if below_min_isr.len() > MAX_NAMED_TOPICS {
            topics = format!("{topics} and {}", count(below_min_isr.len() - MAX_NAMED_TOPICS, "other topic"));
        }
        format!(
            "{text}, which is below min.insync.replicas of {topics}: writes with acks=all would be acknowledged by {replicas}"
        )
    }
}

#[cfg(test)]
mod tests {
    use std::collections::{BTreeMap, BTreeSet};

    use chronik_metadata::{Assignment, DynamicDefaults, Endpoints, LEVELS, Standing};
    use chronik_util::HostPort;
    use uuid::Uuid;

    use super::*;

    const DEFAULTS: &TopicDefaults = &TopicDefaults {
        min_insync_replicas: 1,
        max_message_bytes: 1 << 20,
        retention_ms: None,
        retention_bytes: None,
        at_run_time: DynamicDefaults::NOTHING,
    };

    /// Three brokers, and the topic `orders` with two partitions on all of them.
    fn image(min_isr: &str) -> MetadataImage {
        let mut image = MetadataImage::new();
        for id in 1..=3 {
            let at = |port| HostPort::new(format!("host{id}"), port);
            let register = Command::RegisterBroker {
                id,
                directory_id: Uuid::from_u128(id as u128),
                endpoints: Endpoints { kafka: at(1), wal: at(2), raft: at(3), admin: at(4) },
                rack: None,
                version: "3".into(),
                levels: LEVELS,
                standing: Standing::InitialVoter,
            };
            image.apply(register).unwrap();
        }
        let create = Command::CreateTopic {
            name: "orders".into(),
            id: Uuid::from_u128(9),
            assignment: Assignment::Automatic { partitions: 2, replication_factor: 3 },
            config: BTreeMap::from([("min.insync.replicas".into(), min_isr.into())]),
            unavailable: BTreeSet::new(),
        };
        image.apply(create).unwrap();
        image
    }

    fn describe(image: &MetadataImage, kind: &OperationKind) -> Option<String> {
        Reduction::of(image, kind, DEFAULTS).as_ref().map(Reduction::describe)
    }

    #[test]
    fn a_move_to_fewer_nodes_is_described_with_its_effect_on_writes() {
        let image = image("2");
        let moved = |index: usize, replicas: &[i32]| {
            let group = image.topics().next().unwrap().partitions[index].group;
            let (partition, replicas) = (String::new(), replicas.to_vec());
            describe(&image, &OperationKind::MoveReplicas { group, partition, replicas })
        };
        assert_eq!(moved(0, &[3, 2, 1]), None);
        assert_eq!(moved(0, &[3, 2]).unwrap(), "1 partition would keep only 2 replicas");
        let below = "1 partition would keep only 1 replica, which is below min.insync.replicas of orders (2): \
                     writes with acks=all would be";
        assert_eq!(moved(0, &[3]).unwrap(), format!("{below} acknowledged by 1 replica"));
        assert_eq!(moved(1, &[3]).unwrap(), format!("{below} acknowledged by 1 replica"));
    }

    #[test]
    fn a_rebalance_reduces_only_the_selected_topics_that_have_more_replicas() {
        let rebalanced = |topic: Option<&str>, replication_factor| {
            let (topics, reason) = (topic.map(|name| vec![name.to_owned()]), String::new());
            let kind = OperationKind::Rebalance { topics, replication_factor, leaders_only: false, reason };
            describe(&image("1"), &kind)
        };
        assert_eq!(rebalanced(None, None), None);
        assert_eq!(rebalanced(None, Some(3)), None);
        assert_eq!(rebalanced(Some("other"), Some(1)), None);
        assert_eq!(rebalanced(Some("orders"), Some(1)).unwrap(), "2 partitions would keep only 1 replica");
    }

    #[test]
    fn min_insync_replicas_counts_only_above_the_majority() {
        for (old, new, is_lower) in [("3", "2", true), ("2", "1", false), ("2", "3", false)] {
            let (old, new) = (image(old), image(new));
            let settings = |image| (&**MetadataImage::topics(image).next().unwrap(), DEFAULTS);
            assert_eq!(of_topic(settings(&old), settings(&new)).contains(&Hazard::LowerMinIsr), is_lower);
        }
    }
}
