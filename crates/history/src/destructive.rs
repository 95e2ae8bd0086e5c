//! The definition of a destructive change: one that can remove records or committed offsets, now or later, or that
//! lowers their [redundancy](crate::redundancy).
//!
//! Every change, by the admin API or by Kafka's, has a [`Note`](crate::Note), which takes its hazards from here. Most
//! follow from the [action](of_action). Those of [settings](of_settings) depend on the values in force, so the code
//! that changes settings adds them to the change's [`Consequences`](crate::Consequences).
//!
//! Must never: depend on the records that exist now. They change between a dry run and the change.

use std::collections::BTreeMap;

use chronik_admin_types::v1::{Hazard, Hazards, audit_action};
use chronik_log::Retention;
use chronik_metadata::{
    Command, MetadataImage, Subject, Topic, TopicDefaults, compaction, retention_bytes, retention_ms,
};
use uuid::Uuid;

/// The hazard that every change with this audit action has. A restore has none: it skips the topics that exist, and
/// the offsets that a group has.
pub fn of_action(action: &str) -> Option<Hazard> {
    audit_action(action)?.hazard
}

/// The topics that a command puts at risk by changing their settings or defaults. A command that the metadata rejects
/// has none.
pub fn of_settings(
    before: &MetadataImage,
    command: &Command,
    defaults: &TopicDefaults,
) -> BTreeMap<Uuid, Hazards> {
    let changed = settings_after(before, command);
    changed.map_or_default(|(after, subject)| between(before, &after, &subject, defaults))
}

/// The image after a change of settings, and the change's subject. `None` for other commands and rejected ones.
pub(crate) fn settings_after(before: &MetadataImage, command: &Command) -> Option<(MetadataImage, Subject)> {
    let subject = match command {
        Command::AlterTopicConfig { topic, .. } | Command::AlterTopic { topic, .. } => {
            Subject::Topic { id: *topic }
        }
        Command::AlterBrokerConfig { broker, .. } => Subject::Brokers { broker: *broker },
        Command::Revert { revision } => revision.subject.clone(),
        _ => return None,
    };
    let mut after = before.clone();
    after.apply(command.clone()).ok().map(|_| (after, subject))
}

/// The topics that keep less in `after` than in `before`, where the two differ in the values of `subject`.
pub fn between(
    before: &MetadataImage,
    after: &MetadataImage,
    subject: &Subject,
    defaults: &TopicDefaults,
) -> BTreeMap<Uuid, Hazards> {
    compare_topics(before, after, subject, defaults, of_topic)
}

/// A topic with the defaults that apply to it.
pub(crate) type TopicSettings<'a> = (&'a Topic, &'a TopicDefaults);

/// Applies `classify` to the old and new settings of each topic that `subject` affects.
pub(crate) fn compare_topics(
    before: &MetadataImage,
    after: &MetadataImage,
    subject: &Subject,
    defaults: &TopicDefaults,
    classify: fn(TopicSettings<'_>, TopicSettings<'_>) -> Hazards,
) -> BTreeMap<Uuid, Hazards> {
    let topics: Vec<_> = match subject {
        Subject::Topic { id } => before.topic_by_id(id).into_iter().collect(),
        Subject::Brokers { .. } => before.topics().collect(),
        _ => Vec::new(),
    };
    // A leader applies its own defaults, and any broker may become the leader.
    let with_own_defaults =
        before.brokers().keys().copied().map(Some).filter(|broker| {
            [before, after].iter().any(|image| !image.broker_settings().of(*broker).is_empty())
        });
    let mut at_risk: BTreeMap<Uuid, Hazards> = BTreeMap::new();
    for broker in with_own_defaults.chain([None]) {
        let (old_defaults, new_defaults) = (defaults.at(before, broker), defaults.at(after, broker));
        for (old, new) in topics.iter().filter_map(|old| Some((old, after.topic_by_id(&old.id)?))) {
            for hazard in classify((old, &old_defaults), (new, &new_defaults)) {
                at_risk.entry(old.id).or_default().insert(hazard);
            }
        }
    }
    at_risk
}

fn of_topic(old: TopicSettings<'_>, new: TopicSettings<'_>) -> Hazards {
    let retention = |(topic, defaults)| Retention {
        ms: retention_ms(topic, defaults),
        bytes: retention_bytes(topic, defaults),
    };
    let by_retention = retention(new).is_shorter_than(&retention(old)).then_some(Hazard::ShorterRetention);
    // The other settings of compaction decide when it runs, and guarantee no reader a record.
    let by_compaction = match (compaction(old.0, old.1), compaction(new.0, new.1)) {
        (None, Some(_)) => Some(Hazard::Compaction),
        (Some(old), Some(new))
            if new.min_lag_ms < old.min_lag_ms || new.tombstones_ms < old.tombstones_ms =>
        {
            Some(Hazard::EarlierCompaction)
        }
        _ => None,
    };
    by_retention.into_iter().chain(by_compaction).collect()
}
