//! Operations that are forbidden on internal topics, and on that of the schema registry, through any API.
//!
//! Kafka leaves some of this to access rights: there, a user who may alter the cluster can ruin its consumer groups.

use uuid::Uuid;

use super::NewTopic;
use chronik_metadata::{
    CLUSTER_HISTORY, Command, MetadataError, MetadataImage, SHARE_GROUP_STATE, SHARE_GROUP_STATE_ID, Topic,
    is_internal,
};

/// The number of partitions of a topic whose creator does not name one.
pub(crate) fn usual_partitions(topic: &str, ordinary: i32, internal: i32) -> i32 {
    if is_internal(topic) { internal } else { ordinary }
}

/// The least retention of the cluster's history, in milliseconds and in bytes, so that the audit log cannot
/// be erased.
const SHORTEST_HISTORY: [(&str, i64); 2] =
    [("retention.ms", 7 * 24 * 60 * 60 * 1000), ("retention.bytes", 64 << 20)];

/// The settings of the share groups' topic. Compaction waits until a refresh has followed any late write of a deposed
/// leader. Retention removes the snapshots of deleted topics after 30 days.
const SHARE_STATE_SETTINGS: [(&str, &str); 5] = [
    ("cleanup.policy", "compact,delete"),
    ("min.compaction.lag.ms", "7200000"),
    ("retention.ms", "2592000000"),
    ("retention.bytes", "-1"),
    ("max.message.bytes", "8388608"),
];

/// The settings on which the registry's schemas depend. Without compaction, retention would delete them.
const REGISTRY_SETTINGS: [&str; 2] = ["cleanup.policy", "delete.retention.ms"];

/// Rejects an operation on the topic of an enabled schema registry. `operation` completes "it cannot be".
pub fn check_registry(image: &MetadataImage, name: &str, operation: &str) -> Result<(), MetadataError> {
    if !image.is_registry_topic(name) {
        return Ok(());
    }
    Err(MetadataError::RegistryTopic { operation: operation.to_owned() })
}

/// Gives a topic the settings that its name prescribes, if any, and then returns its prescribed id.
pub(crate) fn prescribe(new: &mut NewTopic) -> Option<Uuid> {
    (new.name == SHARE_GROUP_STATE).then(|| {
        new.config = SHARE_STATE_SETTINGS.map(|(name, value)| (name.to_owned(), value.to_owned())).into();
        SHARE_GROUP_STATE_ID
    })
}

/// Rejects an internal topic with another number of partitions than the brokers are configured for: that
/// number can never be changed.
pub(crate) fn check_creation(new: &NewTopic, usual: i32) -> Result<(), MetadataError> {
    if new.name == CLUSTER_HISTORY {
        let reason = format!("{CLUSTER_HISTORY} is an internal topic: the brokers create it");
        return Err(MetadataError::InternalTopic { reason });
    }
    let assigned = Some(new.assignments.len()).filter(|n| *n > 0).and_then(|n| i32::try_from(n).ok());
    let requested = new.partitions.or(assigned).unwrap_or(usual);
    if !is_internal(&new.name) || requested == usual {
        return Ok(());
    }
    let reason = format!(
        "{} is an internal topic: it has {usual} partitions, as configured, not {requested}",
        new.name
    );
    Err(MetadataError::InvalidPartitions { reason })
}

/// Rejects the deletion of an internal topic: all groups would lose their offsets at once.
pub fn check_deletion(image: &MetadataImage, topic: &Topic) -> Result<(), MetadataError> {
    check_registry(image, &topic.name, "deleted")?;
    if !topic.internal {
        return Ok(());
    }
    let reason = format!("{} is an internal topic and cannot be deleted", topic.name);
    Err(MetadataError::InternalTopic { reason })
}

/// Rejects another number of partitions for an internal topic. Groups find their offsets by that number, so
/// most of them would look in the wrong partition.
pub(crate) fn check_growth(image: &MetadataImage, command: &Command) -> Result<(), MetadataError> {
    let (Command::CreatePartitions { topic, total, .. } | Command::AlterTopic { topic, total, .. }) = command
    else {
        return Ok(());
    };
    let grown =
        image.topic_by_id(topic).filter(|topic| usize::try_from(*total) != Ok(topic.partitions.len()));
    let Some(topic) = grown else { return Ok(()) };
    if !topic.internal {
        return check_registry(image, &topic.name, "given more partitions");
    }
    let reason = format!("{} is an internal topic: its number of partitions cannot be changed", topic.name);
    Err(MetadataError::InternalTopic { reason })
}

/// Rejects settings by which the cluster's history or the share groups' state would be deleted, or not be written any more.
pub(crate) fn check_settings(image: &MetadataImage, command: &Command) -> Result<(), MetadataError> {
    let (Command::AlterTopicConfig { topic, changes } | Command::AlterTopic { topic, changes, .. }) = command
    else {
        return Ok(());
    };
    if let Some(topic) = image.topic_by_id(topic) {
        // Turning compaction on repairs a topic that another registry has left.
        let is_harmful = |name: &&str| {
            changes.get(*name).is_some_and(|new| {
                new.as_ref() != topic.config.get(*name) && new.as_deref() != Some("compact")
            })
        };
        if let Some(name) = REGISTRY_SETTINGS.into_iter().find(is_harmful) {
            check_registry(image, &topic.name, &format!("given another {name}"))?;
        }
    }
    if *topic == SHARE_GROUP_STATE_ID
        && let Some((name, _)) = SHARE_STATE_SETTINGS.iter().find(|(name, _)| changes.contains_key(*name))
    {
        let reason = format!("backups depend on {SHARE_GROUP_STATE}: its {name} cannot be changed");
        return Err(MetadataError::InternalTopicSetting { reason });
    }
    if image.topic_by_id(topic).is_none_or(|topic| topic.name != CLUSTER_HISTORY || !topic.internal) {
        return Ok(());
    }
    let is_harmless = |name: &str, value: Option<&String>| {
        let limit = SHORTEST_HISTORY.into_iter().find(|(known, _)| *known == name);
        let value = value.and_then(|value| value.parse::<i64>().ok());
        limit.zip(value).is_some_and(|((_, shortest), value)| value == -1 || value >= shortest)
    };
    if changes.iter().all(|(name, value)| is_harmless(name, value.as_ref())) {
        return Ok(());
    }
    let [(ms, shortest), (bytes, smallest)] = SHORTEST_HISTORY;
    let reason = format!(
        "{CLUSTER_HISTORY} is the audit log: only {ms} (at least {shortest}) and {bytes} (at least {smallest}) can be set"
    );
    Err(MetadataError::InternalTopicSetting { reason })
}

#[cfg(test)]
mod tests {
    use std::collections::{BTreeMap, BTreeSet};

    use chronik_admin_types::ErrorCode;
    use chronik_metadata::{Assignment, CONSUMER_OFFSETS, Endpoints, LEVELS, Outcome, Standing};
    use chronik_util::HostPort;
    use uuid::Uuid;

    use super::*;

    fn image(name: &str) -> (MetadataImage, Topic) {
        let mut image = MetadataImage::new();
        let at = |port| HostPort::new("host", port);
        let endpoints = Endpoints { kafka: at(1), wal: at(2), raft: at(3), admin: at(4) };
        let register = Command::RegisterBroker {
            id: 1,
            directory_id: Uuid::from_u128(1),
            endpoints,
            rack: None,
            version: "3".into(),
            levels: LEVELS,
            standing: Standing::InitialVoter,
        };
        image.apply(register).unwrap();
        image.apply(Command::RaiseLevel { level: LEVELS.newest }).unwrap();
        let create = Command::CreateTopic {
            name: name.to_owned(),
            id: Uuid::from_u128(2),
            assignment: Assignment::Automatic { partitions: 2, replication_factor: 1 },
            config: BTreeMap::new(),
            unavailable: BTreeSet::new(),
        };
        let Ok(Outcome::TopicCreated(topic)) = image.apply(create) else { panic!("not created") };
        (image, topic)
    }

    fn error_code(result: Result<(), MetadataError>) -> Option<ErrorCode> {
        result.err().map(|error| error.code())
    }

    #[test]
    fn internal_topics_are_neither_deleted_nor_grown() {
        for (name, expected) in [("orders", None), (CONSUMER_OFFSETS, Some(ErrorCode::InternalTopic))] {
            let (image, topic) = image(name);
            assert_eq!(error_code(check_deletion(&image, &topic)), expected);
            let unavailable = BTreeSet::new();
            let grow = |total| Command::CreatePartitions {
                topic: topic.id,
                total,
                replicas: None,
                unavailable: unavailable.clone(),
            };
            let alter = |total| Command::AlterTopic {
                topic: topic.id,
                total,
                changes: BTreeMap::new(),
                unavailable: unavailable.clone(),
            };
            assert_eq!(error_code(check_growth(&image, &grow(3))), expected);
            assert_eq!(error_code(check_growth(&image, &alter(3))), expected);
            assert_eq!(error_code(check_growth(&image, &alter(2))), None, "it has them");
            let settings = Command::AlterTopicConfig { topic: topic.id, changes: BTreeMap::new() };
            assert_eq!(error_code(check_growth(&image, &settings)), None);
        }
    }

    #[test]
    fn the_clusters_history_can_be_kept_for_longer_but_not_be_wiped_out() {
        let (image, topic) = image(CLUSTER_HISTORY);
        let set = |name: &str, value: Option<&str>| {
            let changes = BTreeMap::from([(name.to_owned(), value.map(str::to_owned))]);
            error_code(check_settings(&image, &Command::AlterTopicConfig { topic: topic.id, changes }))
        };
        for (name, value) in
            [("retention.ms", "604800000"), ("retention.ms", "-1"), ("retention.bytes", "67108864")]
        {
            assert_eq!(set(name, Some(value)), None, "{name}={value}");
        }
        let expected = Some(ErrorCode::InternalTopic);
        for (name, value) in
            [("retention.ms", "604799999"), ("max.message.bytes", "1"), ("cleanup.policy", "compact")]
        {
            assert_eq!(set(name, Some(value)), expected, "{name}={value}");
        }
        assert_eq!(set("retention.ms", None), expected, "the default may be shorter");
    }

    #[test]
    fn the_offsets_topic_always_gets_its_configured_partition_count() {
        assert_eq!(usual_partitions("orders", 3, 50), 3);
        assert_eq!(usual_partitions(CONSUMER_OFFSETS, 3, 50), 50);
        let new = |name: &str, partitions, assigned: i32| NewTopic {
            name: name.to_owned(),
            partitions,
            assignments: (0..assigned).map(|partition| (partition, vec![1])).collect(),
            ..NewTopic::default()
        };
        for (partitions, assigned, expected) in [
            (None, 0, None),
            (Some(50), 0, None),
            (None, 50, None),
            (Some(1), 0, Some(ErrorCode::InvalidPartitions)),
            (None, 1, Some(ErrorCode::InvalidPartitions)),
        ] {
            assert_eq!(
                error_code(check_creation(&new(CONSUMER_OFFSETS, partitions, assigned), 50)),
                expected
            );
            assert_eq!(error_code(check_creation(&new("orders", partitions, assigned), 3)), None);
        }
    }
}
