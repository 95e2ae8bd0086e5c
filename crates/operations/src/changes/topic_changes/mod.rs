//! Creates, alters and deletes topics for operators, by the same rules as for Kafka clients.
//!
//! The answer describes the result in one line, with old and new values. A dry run also says what is lost and
//! which clients are affected ([`effect`]).

mod default_retention;
mod effect;
mod trim;

use std::cmp::Reverse;
use std::sync::Arc;

use chronik_admin_types::ErrorCode::{InvalidRequest, NotUndeleted, NothingDeleted, UnknownTopic};
use chronik_admin_types::v1::{
    AlterTopicRequest, ChangedValue, CreateTopicRequest, DeleteTopicRequest, DeletedTopicView, DeletedTopics,
    DependantList, Effect, Hazard, TopicAnswer, UndeleteTopicRequest,
};
use chronik_util::units::{bytes, count};
use chronik_util::{CommandLine, nearest};
use futures::future::OptionFuture;
use futures::{StreamExt, stream};

use crate::changes::dependants::{Dependants, TopicChange};
pub(crate) use crate::changes::topic_query::Removal;
use chronik_cluster::ProposalError;
use chronik_history::{Consequences, values_of_topic};
use chronik_metadata::{
    Command, MetadataError, Topic, TopicDefaults, compaction, retention_bytes, retention_ms,
};
use chronik_node::base::caller::Caller;
use chronik_node::base::context::Context;
use chronik_node::base::errors::{
    ServiceError, TIMEOUT, conflict, invalid, shortened, topic_named, unknown, unknown_topic,
};
use chronik_node::coordinators::groups::ConsumerGroups;
use chronik_node::data::records::{Records, Undeletion};
use chronik_node::data::topics::internal::check_deletion;
use chronik_node::data::topics::{NewTopic, Topics};

/// How many partitions get their records back at the same time.
const UNDELETED_AT_ONCE: usize = 16;
/// The warning in the preview of adding partitions to a compacted topic.
const MOVED_KEYS: &str =
    "; keys move to other partitions, where a new value or a tombstone does not remove their old values";

/// The service that changes topics for operators.
pub struct TopicChanges {
    pub(crate) context: Arc<Context>,
    pub(crate) topics: Arc<Topics>,
    pub(crate) consumer_groups: Arc<ConsumerGroups>,
    pub(crate) records: Arc<Records>,
    pub(crate) dependants: Arc<Dependants>,
}

impl TopicChanges {
    /// Creates a topic for an operator. The response warns that two replicas survive no failure.
    pub async fn create_topic(
        &self,
        request: CreateTopicRequest,
        caller: &Caller,
    ) -> Result<TopicAnswer, ServiceError> {
        let CreateTopicRequest { topic, partitions, replication_factor, config, dry_run, .. } = request;
        let name = topic.clone();
        let new = NewTopic { name, partitions, replication_factor, config, ..NewTopic::default() };
        let created = self
            .topics
            .create(new, dry_run, TIMEOUT)
            .await
            .map_err(|e| self.topic_error(&topic, e, caller))?;
        let partitions = created.partitions.len() as u64;
        let replicas = u64::try_from(created.replication_factor()).unwrap_or(0);
        let caveat = if replicas == 2 { ", so it survives no failure" } else { "" };
        let (what, replicas) = (done("created", dry_run), count(replicas, "replica"));
        let message =
            format!("topic {topic} {what}: {} with {replicas} each{caveat}", count(partitions, "partition"));
        Ok(TopicAnswer { topic, partitions, message, changes: Vec::new(), effect: None })
    }

    /// Alters a topic. A single command carries all changes, so that they are made together or not at all.
    pub async fn alter_topic(
        &self,
        topic: String,
        request: AlterTopicRequest,
        caller: &Caller,
        consequences: &Consequences,
    ) -> Result<TopicAnswer, ServiceError> {
        Ok(self.alter_with_dependants(topic, request, caller, consequences).await?.0)
    }

    /// Like [`Self::alter_topic`]. A dry run also returns the dependants that the change affects.
    pub(crate) async fn alter_with_dependants(
        &self,
        topic: String,
        request: AlterTopicRequest,
        caller: &Caller,
        consequences: &Consequences,
    ) -> Result<(TopicAnswer, DependantList), ServiceError> {
        let AlterTopicRequest { partitions, config: changes, dry_run, .. } = request;
        let image = self.context.metadata.image();
        let before = topic_named(&image, &topic, caller)?;
        if partitions.is_none() && changes.is_empty() {
            let hint = "specify a partition count or settings";
            return Err(invalid(InvalidRequest, "no change was requested", hint));
        }
        let command = match partitions {
            Some(total) => Command::AlterTopic {
                topic: before.id,
                total,
                changes,
                unavailable: self.context.unavailable(),
            },
            None => Command::AlterTopicConfig { topic: before.id, changes },
        };
        let hazards = self.context.classify(&command, consequences).remove(&before.id).unwrap_or_default();
        let altered = self
            .topics
            .change(command, dry_run, TIMEOUT, consequences)
            .await
            .map_err(|e| self.topic_error(&topic, e, caller))?;
        let defaults = &self.context.topic_defaults();
        let changes = changed_values(before, &altered, defaults);
        let mut message = altered_text(&topic, &changes, dry_run);
        if dry_run
            && altered.partitions.len() > before.partitions.len()
            && compaction(&altered, defaults).is_some()
        {
            message += MOVED_KEYS;
        }
        let change = TopicChange::alteration(before, &altered);
        let (effect, lookup) = if dry_run {
            let kept = |topic| (retention_ms(topic, defaults), retention_bytes(topic, defaults));
            let keeps_other = kept(before) != kept(&altered);
            let expired = keeps_other.then(|| self.losses(before, Removal::Expired(altered.config.clone())));
            let compactable =
                hazards.contains(&Hazard::Compaction).then(|| self.losses(before, Removal::All));
            let (expired, compactable, lookup) = tokio::join!(
                OptionFuture::from(expired),
                OptionFuture::from(compactable),
                self.dependants_of(change, caller)
            );
            let expired = expired.unwrap_or_default();
            let (expected, forfeited) =
                (self.effect_of(&expired, before, &lookup, caller).await, expired.forfeited());
            if let Some(all) = compactable {
                message += &compactable_text(&self.effect_of(&all, before, &lookup, caller).await);
            }
            if keeps_other {
                message += &expired_text(&expected);
            }
            if forfeited > 0 && hazards.contains(&Hazard::ShorterRetention) {
                message =
                    format!("{message}; the earlier deletion of {} becomes permanent", records(forfeited));
            }
            (Some(expected), lookup)
        } else {
            (None, self.dependants.find_in_metadata(change, caller))
        };
        message += &lookup.warning();
        let partitions = altered.partitions.len() as u64;
        Ok((TopicAnswer { topic, partitions, message, changes, effect }, lookup.affected()))
    }

    /// Deletes a topic for an operator. A dry run reports the records and the dependants that this affects.
    pub async fn delete_topic(
        &self,
        topic: String,
        request: DeleteTopicRequest,
        caller: &Caller,
    ) -> Result<TopicAnswer, ServiceError> {
        let DeleteTopicRequest { dry_run, for_good, .. } = request;
        let image = self.context.metadata.image();
        let found = topic_named(&image, &topic, caller).map_err(|mut error| {
            if for_good && image.deleted_topic(&topic).is_some() {
                let purge = CommandLine::new("topic purge").operand(&topic);
                error.remedy = format!("it is already deleted; to erase it: chronikctl {purge}");
            }
            error
        })?;
        check_deletion(&image, found)?;
        let partitions = found.partitions.len() as u64;
        let mut changes = Vec::new();
        let (effect, extent) = if dry_run {
            let (losses, lookup) = tokio::join!(
                self.losses(found, Removal::All),
                self.dependants_of(TopicChange::deletion(found), caller)
            );
            let effect = self.effect_of(&losses, found, &lookup, caller).await;
            let records = format!("{} ({})", records(effect.records), bytes(effect.bytes));
            let extent = extent_text(&records, partitions, effect.unknown_partitions.len());
            (Some(effect), extent + &lookup.warning())
        } else {
            let losses = self.losses(found, Removal::All).await;
            let bound = if losses.unknown.is_empty() { "" } else { "at least " };
            let (name, old) = ("records".to_owned(), Some(format!("{bound}{}", losses.records())));
            changes.push(ChangedValue { name, old, new: None });
            self.topics
                .delete(found, for_good, TIMEOUT)
                .await
                .map_err(|e| self.topic_error(&topic, e, caller))?;
            (None, extent_text(&records(losses.records()), partitions, losses.unknown.len()))
        };
        let message = format!("topic {topic} {}: {extent}", done("deleted", dry_run));
        Ok(TopicAnswer { topic, partitions, message, changes, effect })
    }

    /// The deleted topics that the caller sees, the last one first.
    pub fn deleted_topics(&self, caller: &Caller) -> DeletedTopics {
        let image = self.context.metadata.image();
        let within = self.context.config.upkeep.undelete_within.unwrap_or_default().as_millis() as i64;
        let mut topics: Vec<_> = image
            .deleted_topics()
            .values()
            .filter(|deleted| caller.view.as_ref().is_none_or(|view| view.sees_deleted(&image, deleted)))
            .map(|deleted| DeletedTopicView {
                topic: deleted.topic.name.clone(),
                topic_id: deleted.topic.id.to_string(),
                partitions: deleted.topic.partitions.len() as u64,
                deleted_at_ms: deleted.at_ms,
                kept_until_ms: deleted.at_ms.saturating_add(within),
            })
            .collect();
        topics.sort_by_key(|topic| Reverse(topic.deleted_at_ms));
        DeletedTopics { topics }
    }

    /// Brings back the last topic that had this name, or the one with this id.
    pub async fn undelete_topic(
        &self,
        topic: String,
        request: UndeleteTopicRequest,
        caller: &Caller,
    ) -> Result<TopicAnswer, ServiceError> {
        let UndeleteTopicRequest { new_name, records, dry_run, .. } = request;
        if records {
            return self.undelete_records(topic, dry_run, caller).await;
        }
        let image = self.context.metadata.image();
        let by_id = || image.deleted_topics().get(&topic.parse().ok()?).map(AsRef::as_ref);
        let Some(deleted) = image.deleted_topic(&topic).or_else(by_id) else {
            let mut known: Vec<_> = image.deleted_topics().values().map(|it| &*it.topic.name).collect();
            known.retain(|name| caller.sees_topic(name));
            let detail = format!("there is no deleted topic '{}' to undelete", shortened(&topic));
            let similar = nearest(&topic, &known);
            return Err(unknown(UnknownTopic, detail, similar, "chronikctl topic list --deleted"));
        };
        if let Some(view) = &caller.view {
            view.require_earlier_owner(&image, deleted)?;
        }
        let topic = &deleted.topic.name;
        let name = new_name.unwrap_or_else(|| topic.clone());
        let back = self
            .topics
            .undelete(deleted.topic.id, name.clone(), dry_run, TIMEOUT)
            .await
            .map_err(undelete_error)?;
        let partitions = back.partitions.len() as u64;
        let renamed = if name == *topic { String::new() } else { format!(" as {name}") };
        let (what, extent) = (done("undeleted", dry_run), count(partitions, "partition"));
        let message = format!("topic {topic} {what}{renamed}: {extent}");
        Ok(TopicAnswer { topic: name, partitions, message, changes: Vec::new(), effect: None })
    }

    /// Brings back the records that were deleted last from a topic.
    async fn undelete_records(
        &self,
        topic: String,
        dry_run: bool,
        caller: &Caller,
    ) -> Result<TopicAnswer, ServiceError> {
        let image = self.context.metadata.image();
        let partitions = &topic_named(&image, &topic, caller)?.partitions;
        let groups: Vec<_> = partitions.iter().map(|partition| partition.group).collect();
        let undelete = |group| self.records.undelete_records(Undeletion { group, dry_run });
        let back: Vec<_> = stream::iter(groups).map(undelete).buffered(UNDELETED_AT_ONCE).collect().await;
        let number = back.iter().flatten().sum();
        if let Some(Err(why)) = back.iter().find(|back| back.is_err()) {
            let done = if dry_run || number == 0 {
                String::new()
            } else {
                format!("; {} were undeleted", records(number))
            };
            let hint = "then try again: records already undeleted are kept";
            return Err(conflict(NotUndeleted, format!("{why}{done}"), hint));
        }
        if number == 0 {
            let detail = format!("topic {topic} has no deleted records that can be undeleted");
            let hint = "with an object store, chronikctl restore may have them";
            return Err(conflict(NothingDeleted, detail, hint));
        }
        let message = format!("topic {topic}: {} {}", records(number), done("undeleted", dry_run));
        Ok(TopicAnswer { topic, partitions: back.len() as u64, message, changes: Vec::new(), effect: None })
    }

    /// The error to report. For an unknown topic, it suggests the known name that is nearest.
    fn topic_error(&self, topic: &str, error: ProposalError, caller: &Caller) -> ServiceError {
        match error {
            ProposalError::Refused(
                MetadataError::UnknownTopic { .. } | MetadataError::UnknownTopicName { .. },
            ) => unknown_topic(&self.context.metadata.image(), topic, caller),
            error => error.into(),
        }
    }
}

/// The error to report. If the name is taken, the deleted topic can have another one.
fn undelete_error(error: ProposalError) -> ServiceError {
    if matches!(error, ProposalError::Refused(MetadataError::TopicExists { .. })) {
        let remedy = "give it another name with --as; the offsets of consumer groups stay with the old one";
        return ServiceError { remedy: remedy.into(), ..error.into() };
    }
    error.into()
}

fn done(what: &str, dry_run: bool) -> String {
    if dry_run { format!("would be {what}") } else { what.to_owned() }
}

fn records(number: i64) -> String {
    count(u64::try_from(number).unwrap_or(0), "record")
}

/// How much a topic holds: `606,005 records in 12 partitions`.
fn extent_text(records: &str, partitions: u64, unknown: usize) -> String {
    let known = count(partitions.saturating_sub(unknown as u64), "partition");
    format!("{records} in {known}{}", unreported_text(unknown))
}

/// What follows from new settings: `; the next retention check deletes 600,000 records (1.1 GiB)`.
fn expired_text(effect: &Effect) -> String {
    let known = match effect.records {
        0 => "no records".to_owned(),
        number => format!("{} ({})", records(number), bytes(effect.bytes)),
    };
    let unreported = unreported_text(effect.unknown_partitions.len());
    format!("; the next retention check deletes {known}{unreported}")
}

/// The upper bound of what compaction deletes. The exact number would take reading every key.
fn compactable_text(all: &Effect) -> String {
    let unread = match &*all.groups {
        [] => String::new(),
        [first] => format!("; group {} has not read them all", shortened(&first.group)),
        [first, others @ ..] => format!(
            "; group {} and {} have not read them all",
            shortened(&first.group),
            count(others.len() as u64, "other")
        ),
    };
    let unreported = unreported_text(all.unknown_partitions.len());
    format!("; compaction applies to {} ({}){unreported}{unread}", records(all.records), bytes(all.bytes))
}

fn unreported_text(partitions: usize) -> String {
    match partitions {
        0 => String::new(),
        unknown => format!(", not counting {} that did not respond", count(unknown as u64, "partition")),
    }
}

/// `topic orders updated: partitions 12 → 24, retention.ms 604800000 (default) → 3600000`.
fn altered_text(topic: &str, changes: &[ChangedValue], dry_run: bool) -> String {
    if changes.is_empty() {
        return format!("topic {topic} already has the requested configuration");
    }
    let changes: Vec<String> = changes.iter().map(ToString::to_string).collect();
    format!("topic {topic} {}: {}", done("updated", dry_run), changes.join(", "))
}

/// The values of the topic that have changed.
fn changed_values(before: &Topic, after: &Topic, defaults: &TopicDefaults) -> Vec<ChangedValue> {
    let values = |topic: &Topic| values_of_topic(topic.clone().into(), defaults);
    values(before).changed_to(&values(after))
}

#[cfg(test)]
mod tests {
    use std::collections::{BTreeMap, BTreeSet};

    use super::*;
    use crate::placement::samples::cluster;

    const DEFAULTS: &TopicDefaults = &TopicDefaults {
        min_insync_replicas: 1,
        max_message_bytes: 1_048_588,
        retention_ms: Some(604_800_000),
        retention_bytes: None,
        at_run_time: chronik_metadata::DynamicDefaults::NOTHING,
    };

    #[test]
    fn a_change_is_described_with_old_and_new_values() {
        let mut image = cluster(&[&[1], &[2]]);
        let before = image.topic("orders").unwrap().clone();
        let mut alter = |total, changes: &[(&str, Option<&str>)]| {
            let changes = changes.iter().map(|(name, value)| ((*name).into(), value.map(Into::into)));
            let unavailable = BTreeSet::new();
            let command =
                Command::AlterTopic { topic: before.id, total, changes: changes.collect(), unavailable };
            image.apply(command).unwrap();
            image.topic("orders").unwrap().clone()
        };
        let describe = |before: &Topic, after: &Topic, dry_run| {
            altered_text("orders", &changed_values(before, after, DEFAULTS), dry_run)
        };
        let after = alter(4, &[("retention.ms", Some("3600000")), ("segment.bytes", Some("1048576"))]);
        assert_eq!(
            describe(&before, &after, false),
            "topic orders updated: partitions 2 → 4, retention.ms 604800000 (default) → 3600000, segment.bytes 1073741824 (default) → 1048576"
        );
        let reset = alter(4, &[("retention.ms", None), ("segment.bytes", None)]);
        assert_eq!(
            describe(&after, &reset, true),
            "topic orders would be updated: retention.ms 3600000 → 604800000 (default), segment.bytes 1048576 → 1073741824 (default)"
        );
        assert_eq!(describe(&reset, &reset, true), "topic orders already has the requested configuration");
        assert_eq!(before.config, BTreeMap::new());
    }

    #[test]
    fn partitions_without_a_response_are_reported_and_not_counted() {
        assert_eq!(extent_text(&records(606_005), 12, 0), "606,005 records in 12 partitions");
        assert_eq!(
            extent_text(&records(1), 12, 11),
            "1 record in 1 partition, not counting 11 partitions that did not respond"
        );
        let effect = Effect { records: 600_000, bytes: 3 << 29, ..Effect::default() };
        assert_eq!(expired_text(&effect), "; the next retention check deletes 600,000 records (1.5 GiB)");
        let unknown = Effect { unknown_partitions: vec![3], ..Effect::default() };
        assert_eq!(
            expired_text(&unknown),
            "; the next retention check deletes no records, not counting 1 partition that did not respond"
        );
    }
}
