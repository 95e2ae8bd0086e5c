//! The settings that the copy of a topic gets.
//!
//! Must never: let the copy keep records for a shorter time than the source does, because the defaults differ.

use std::collections::BTreeMap;

use chronik_metadata::{
    LEADER_RACKS, READ_REPLICA_RACKS, REMOTE_STORAGE_ENABLE, Topic, TopicDefaults, built_in, compaction,
    describe, is_tiered, tidy, validate_config,
};

use crate::not_copied;
use crate::omission::Omission;
use crate::source::Setting;

/// The settings that decide which records are kept or accepted. They are copied even if the source has them from a default.
const INHERITED: [&str; 10] = [
    "cleanup.policy",
    "compression.type",
    "delete.retention.ms",
    "max.compaction.lag.ms",
    "max.message.bytes",
    "message.timestamp.after.max.ms",
    "message.timestamp.type",
    "min.compaction.lag.ms",
    "retention.bytes",
    "retention.ms",
];

const LOCAL_RETENTION_BYTES: &str = "local.retention.bytes";

/// How a topic is compacted.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Cleanup {
    /// Whether it is compacted now.
    pub is_compacted: bool,
    /// `delete.retention.ms`. It also matters for a topic that was compacted while the link was behind, and no longer is.
    pub tombstones_ms: i64,
}

impl Cleanup {
    /// Reads the settings in force.
    pub fn of(topic: &Topic, defaults: &TopicDefaults) -> Self {
        const NAME: &str = "delete.retention.ms";
        if let Some(compaction) = compaction(topic, defaults) {
            return Self { is_compacted: true, tombstones_ms: compaction.tombstones_ms };
        }
        let value = topic.config.get(NAME).map(String::as_str).or(built_in(NAME));
        Self { is_compacted: false, tombstones_ms: value.and_then(|value| value.parse().ok()).unwrap_or(0) }
    }
}

/// The settings of a topic whose source does not report any: it loses no record.
pub fn when_unknown() -> BTreeMap<String, String> {
    ["retention.ms", "retention.bytes"].map(|name| (name.to_owned(), "-1".to_owned())).into()
}

/// The values that a topic without overrides has here.
pub fn local_defaults(defaults: &TopicDefaults) -> BTreeMap<&'static str, String> {
    let (name, id, internal, partitions, config) = Default::default();
    let plain = Topic { name, id, internal, partitions, config };
    describe(&plain, defaults).into_iter().map(|entry| (entry.name, entry.value)).collect()
}

/// Returns the overrides of the copy, and the source's overrides that it does not get.
pub fn copied(
    topic: &str,
    source: Vec<Setting>,
    defaults: &BTreeMap<&'static str, String>,
) -> (BTreeMap<String, String>, Vec<Omission>) {
    let (mut settings, mut left_out) = (BTreeMap::new(), Vec::new());
    for Setting { name, mut value, is_override } in source {
        tidy(&name, &mut value);
        let is_default_here = defaults.get(name.as_str()) == Some(&value);
        let is_wanted = is_override || (INHERITED.contains(&name.as_str()) && !is_default_here);
        if !is_wanted || name.ends_with(".throttled.replicas") {
            continue;
        }
        let object = format!("setting {name} of topic {topic}");
        let is_tiering = name.starts_with("remote.") || name.starts_with("local.retention.");
        let one = BTreeMap::from([(name, value)]);
        match validate_config(&one) {
            Err(error) => left_out.push(not_copied(object, error)),
            Ok(()) if is_tiering && is_default_here => {}
            Ok(()) if is_tiering => {
                left_out.push(not_copied(object, "tiering here follows the link's --local-retention"));
            }
            Ok(()) if one.contains_key(READ_REPLICA_RACKS) || one.contains_key(LEADER_RACKS) => {
                left_out.push(not_copied(object, "it names racks of the source; set it here"));
            }
            Ok(()) => settings.extend(one),
        }
    }
    (settings, left_out)
}

/// Adds the settings of tiered storage to those that the copy gets from the source. `local_bytes` is the link's
/// local retention, and `own` is the copy if it exists.
pub fn with_tiering(
    mut settings: BTreeMap<String, String>,
    local_bytes: Option<u64>,
    own: Option<&Topic>,
    defaults: &TopicDefaults,
) -> BTreeMap<String, String> {
    // The settings of a topic that the source does not describe are an earlier result of this function.
    settings.retain(|name, _| name != REMOTE_STORAGE_ENABLE && name != LOCAL_RETENTION_BYTES);
    let (name, id, internal, partitions) = Default::default();
    let copy = Topic { name, id, internal, partitions, config: settings.clone() };
    if compaction(&copy, defaults).is_some() {
        // A compacted topic cannot be tiered, so the metadata would reject the source's cleanup policy.
        if own.is_some_and(is_tiered) {
            settings.insert(REMOTE_STORAGE_ENABLE.to_owned(), "false".to_owned());
        }
    } else if let Some(bytes) = local_bytes {
        settings.insert(REMOTE_STORAGE_ENABLE.to_owned(), "true".to_owned());
        settings.insert(LOCAL_RETENTION_BYTES.to_owned(), bytes.to_string());
    }
    settings
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn overrides_and_differing_retention_are_copied_and_the_rest_is_listed() {
        let source = [
            ("retention.ms", "-1", false),
            ("cleanup.policy", "delete", false),
            ("segment.ms", "5", false),
            ("segment.bytes", "1048576", true),
            ("leader.replication.throttled.replicas", "0:1", true),
            ("unclean.leader.election.enable", "true", true),
            ("remote.storage.enable", "true", true),
            ("read.replica.racks", "west", true),
        ];
        let source = source.map(|(name, value, is_override)| Setting {
            name: name.into(),
            value: value.into(),
            is_override,
        });
        let defaults = [("retention.ms", "604800000".into()), ("cleanup.policy", "delete".into())].into();
        let (settings, left_out) = copied("t", source.into(), &defaults);
        assert_eq!(settings.keys().collect::<Vec<_>>(), ["retention.ms", "segment.bytes"]);
        assert_eq!(
            left_out.iter().map(|it| &it.object).collect::<Vec<_>>(),
            [
                "setting unclean.leader.election.enable of topic t",
                "setting remote.storage.enable of topic t",
                "setting read.replica.racks of topic t"
            ]
        );
    }

    #[test]
    fn a_copy_is_tiered_unless_its_source_is_compacted() {
        let (min_insync_replicas, max_message_bytes, retention_ms, retention_bytes) = Default::default();
        let at_run_time = chronik_metadata::DynamicDefaults::NOTHING;
        let defaults = TopicDefaults {
            min_insync_replicas,
            max_message_bytes,
            retention_ms,
            retention_bytes,
            at_run_time,
        };
        let config = with_tiering(BTreeMap::new(), Some(5), None, &defaults);
        assert_eq!((&*config[REMOTE_STORAGE_ENABLE], &*config[LOCAL_RETENTION_BYTES]), ("true", "5"));
        assert_eq!(with_tiering(config.clone(), None, None, &defaults), BTreeMap::new());

        let compacted = BTreeMap::from([("cleanup.policy".to_owned(), "compact".to_owned())]);
        assert_eq!(with_tiering(compacted.clone(), Some(5), None, &defaults), compacted);
        let (name, id, internal, partitions) = Default::default();
        let tiered = Topic { name, id, internal, partitions, config };
        assert_eq!(with_tiering(compacted, None, Some(&tiered), &defaults)[REMOTE_STORAGE_ENABLE], "false");
    }
}
