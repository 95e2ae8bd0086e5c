//! The entries of the cluster's history that a bound caller sees, and the changes that it may undo.
//!
//! Entries are restricted before they are matched or counted, so that no filter can probe for a hidden name.
//!
//! Must never: show an entry whose kind or detail is not listed here.

use std::borrow::Cow;
use std::collections::BTreeMap;

use chronik_acl::Operation::{Alter, AlterConfigs, Delete, Describe, DescribeConfigs, Read};
use chronik_acl::ResourceType::{Group, Topic};
use chronik_admin_types::units::count;
use chronik_admin_types::v1::{
    ALTER_GROUP, ALTER_TOPIC, ActionSubject, AuditEntry, CREATE_TOPIC, ChangedValue, DELETE_TOPIC,
    DRAIN_NODE, Event, EventDetail, EventKind, FindingEvent, FindingVisibility, GroupEventKind, Object,
    PartitionChange, UNDRAIN_NODE, partition_named,
};
use chronik_history::{Change, Entry, ExactChange, Subject};
use chronik_node::base::caller::Caller;
use chronik_registry::topic_of;

use super::{AclView, denial, groups};
use chronik_node::base::errors::ServiceError;

/// How much earlier than their entry merged requests can be, in milliseconds. They are merged for a minute.
const MAX_MERGED_MS: i64 = 2 * 60 * 1000;

/// Returns the part of an entry that a caller with this view may see. An unbound caller has no view.
pub(crate) fn visible<'a>(view: Option<&AclView>, entry: &'a Entry) -> Option<Cow<'a, Entry>> {
    let Some(view) = view else { return Some(Cow::Borrowed(entry)) };
    let view = &match entry {
        Entry::Change(change) if view.is_own_key(&change.key_id) => view.clone(),
        // Repeated requests share an entry, which has the time at which it is recorded.
        Entry::Change(change) if change.times.is_some() => view.at(change.at_ms - MAX_MERGED_MS),
        _ => view.at(entry.at_ms()),
    };
    Some(Cow::Owned(match entry {
        Entry::Event(original) => Entry::Event(Event { by: None, ..event(view, original)? }),
        Entry::Change(original) => Entry::Change(change(view, original)?),
    }))
}

/// Like [`visible`], for an entry that is not needed afterwards.
pub(crate) fn into_visible(view: Option<&AclView>, entry: Entry) -> Option<Entry> {
    if view.is_none() { Some(entry) } else { visible(view, &entry).map(Cow::into_owned) }
}

fn event(view: &AclView, event: &Event) -> Option<Event> {
    use EventKind as Kind;
    match event.kind {
        Kind::NodeUp | Kind::NodeDown | Kind::NodeAdded | Kind::NodeRemoved | Kind::ControllerChanged => {
            Some(event.clone())
        }
        Kind::RecordsDeleted => of_retention(view, event),
        _ => match event.detail.as_ref()? {
            EventDetail::Partitions(change) => of_partitions(view, event, change),
            EventDetail::Finding(finding) => of_finding(view, event, finding),
            EventDetail::Group(kind) => of_group(view, event, *kind),
            EventDetail::Pause => Some(event.clone()),
            EventDetail::CleanStop => None,
        },
    }
}

fn of_visible_topics<T: Clone>(view: &AclView, topics: &BTreeMap<String, T>) -> BTreeMap<String, T> {
    let visible = topics.iter().filter(|(topic, _)| view.sees_topic(topic));
    visible.map(|(topic, value)| (topic.clone(), value.clone())).collect()
}

/// The event's id, time, kind, detail and cause.
fn head(event: &Event) -> Event {
    let Event { id, at_ms, kind, cause, detail, .. } = event;
    Event {
        id: id.clone(),
        at_ms: *at_ms,
        kind: *kind,
        cause: cause.clone(),
        detail: detail.clone(),
        ..Event::default()
    }
}

fn of_partitions(view: &AclView, event: &Event, change: &str) -> Option<Event> {
    let visible = Some(of_visible_topics(view, &event.partitions)).filter(|topics| !topics.is_empty())?;
    let Event { object, message, partitions, .. } = Event::of_partitions(visible, change.to_owned());
    let changes = event.changes.iter().filter_map(|change| {
        let partitions = of_visible_topics(view, &change.partitions);
        (!partitions.is_empty()).then(|| PartitionChange { partitions, ..change.clone() })
    });
    Some(Event { object, message, partitions, changes: changes.collect(), ..head(event) })
}

fn of_retention(view: &AclView, event: &Event) -> Option<Event> {
    let records = of_visible_topics(view, &event.records);
    let object = match (records.first_key_value()?, records.len()) {
        ((topic, _), 1) => Object::Topic(topic.clone()),
        (_, several) => Object::Other(format!("{several} topics")),
    };
    let message = format!("{object}: retention deleted {}", count(records.values().sum(), "record"));
    Some(Event {
        object,
        message,
        records,
        partitions: of_visible_topics(view, &event.partitions),
        ..head(event)
    })
}

/// The message of a group's event lists offsets in its topics.
fn of_group(view: &AclView, event: &Event, kind: GroupEventKind) -> Option<Event> {
    if !matches!(&event.object, Object::Group(group) if view.sees_group(group)) {
        return None;
    }
    let partitions = of_visible_topics(view, &event.partitions);
    if partitions.len() == event.partitions.len() {
        return Some(event.clone());
    }
    let message = format!("{}: {}; the details include a hidden topic", kind.name(), event.object);
    (!partitions.is_empty()).then(|| Event {
        object: event.object.clone(),
        message,
        partitions,
        ..head(event)
    })
}

/// The description of a finding can name anything, so only its code, phase and severity remain.
fn of_finding(view: &AclView, event: &Event, finding: &FindingEvent) -> Option<Event> {
    let is_visible = match &event.object {
        Object::Node(_) if finding.code.visibility() == FindingVisibility::Whole => {
            return Some(event.clone());
        }
        Object::Node(_) | Object::Cluster => true,
        Object::Group(group) => !finding.is_group_ambiguous && view.sees_group(group),
        _ => false,
    };
    let message = format!("{finding}: {}", event.object);
    is_visible.then(|| Event { object: event.object.clone(), message, ..head(event) })
}

/// Only the changes of the caller's team show their author, address and reason.
fn change(view: &AclView, change: &Change) -> Option<Change> {
    let values = values(view, change)?;
    let is_own = view.is_own_key(&change.key_id) || view.is_own_client(Some(&change.principal));
    let entry = if is_own {
        AuditEntry { values, ..change.entry.clone() }
    } else {
        AuditEntry {
            id: change.id.clone(),
            at_ms: change.at_ms,
            node_id: change.node_id,
            action: change.action.clone(),
            object: change.object.clone(),
            dry_run: change.dry_run,
            result: change.result.clone(),
            times: change.times,
            values,
            ..AuditEntry::default()
        }
    };
    Some(Change { destructive: change.destructive.clone(), ..entry.into() })
}

/// Returns the values that the caller may see, or `None` if it may not see the change at all.
fn values(view: &AclView, change: &AuditEntry) -> Option<Vec<ChangedValue>> {
    use ActionSubject as Of;
    let values_if = |may_see: bool| if may_see { change.values.clone() } else { Vec::new() };
    match (change.subject(), &change.object) {
        (Of::Acl | Of::User, _) => view.may_on_cluster(Describe).then(|| values_if(true)),
        (Of::Quota, _) => view.may_on_cluster(DescribeConfigs).then(|| values_if(true)),
        (Of::Membership, _) => Some(Vec::new()),
        (Of::Topic, Object::Topic(topic)) => {
            let sees_settings = view.may(DescribeConfigs, Topic, topic);
            let has_settings =
                change.has_action(&[CREATE_TOPIC.action(), ALTER_TOPIC.action(), DELETE_TOPIC.action()]);
            (sees_settings || view.sees_topic(topic)).then(|| values_if(sees_settings && has_settings))
        }
        (Of::Schema, Object::Subject(subject)) => view.sees_topic(topic_of(subject)).then(|| values_if(true)),
        (Of::Records, Object::Topic(topic)) => view.sees_topic(topic).then(|| values_if(true)),
        (Of::Placement | Of::Transaction, Object::Partition(topic, _)) => {
            view.sees_topic(topic).then(Vec::new)
        }
        (Of::Group, Object::Group(group)) if change.has_action(&[ALTER_GROUP.action()]) => {
            let sees_settings = view.may(DescribeConfigs, Group, group);
            let mut values = values_if(sees_settings);
            groups::changed_settings(view, &mut values);
            (sees_settings || view.sees_group(group)).then_some(values)
        }
        (Of::Group, Object::Group(group)) => view
            .sees_group(group)
            .then(|| change.values.iter().filter(|value| is_visible_offset(view, value)).cloned().collect()),
        (Of::Transaction, Object::Transaction(id)) => view.sees_transaction(id).then(Vec::new),
        (_, Object::Node(_)) if change.has_action(&[DRAIN_NODE.action(), UNDRAIN_NODE.action()]) => {
            Some(Vec::new())
        }
        _ => None,
    }
}

fn is_visible_offset(view: &AclView, value: &ChangedValue) -> bool {
    match (&*value.name, value.new.as_deref()) {
        ("undoes", _) | ("paused", Some("all" | "none")) => true,
        ("paused", Some(partitions)) => partitions.split(' ').all(|it| view.sees_partition(it)),
        ("source", Some(group)) => view.sees_group(group),
        (name, _) => view.sees_partition(name),
    }
}

/// Rejects the timeline of a hidden topic, partition or group, which would otherwise appear to have no events.
pub(crate) fn require_object(caller: &Caller, object: &str) -> Result<(), ServiceError> {
    let Some(view) = &caller.view else { return Ok(()) };
    let is_visible = |name| view.sees_topic(name) || view.sees_partition(name) || view.sees_group(name);
    match Object::from(object) {
        Object::Topic(topic) | Object::Partition(topic, _) => view.require(Describe, Topic, &topic),
        Object::Group(group) => view.require(Describe, Group, &group),
        Object::Subject(subject) => view.require(Describe, Topic, topic_of(&subject)),
        Object::Cluster => Ok(()),
        // A name without a kind.
        _ if !object.contains(' ') && !is_visible(object) && object.parse::<i32>().is_err() => {
            view.require(Describe, Topic, partition_named(object).map_or(object, |it| it.0))
        }
        _ => Ok(()),
    }
}

/// An undo needs the operations of the change that it makes.
pub(crate) fn require_undo(
    caller: &Caller,
    object: &Object,
    change: &ExactChange,
) -> Result<(), ServiceError> {
    let Some(view) = &caller.view else { return Ok(()) };
    match change {
        ExactChange::Metadata(revision) | ExactChange::Destructive { revision, .. } => {
            match (&revision.subject, object) {
                (Subject::Topic { .. }, Object::Topic(topic)) => view.require(AlterConfigs, Topic, topic),
                (Subject::Quota { .. }, _) => view.require_on_cluster(AlterConfigs),
                (Subject::Acl { .. }, _) => view.require_on_cluster(Alter),
                _ => Err(denial::unbound_only(view)),
            }
        }
        ExactChange::Offsets(revision) => {
            view.require(Read, Group, &revision.group)?;
            if revision.topics.iter().any(|it| !view.sees_topic(&it.topic)) {
                return Err(denial::hidden_topic(view));
            }
            revision.topics.iter().try_for_each(|it| view.require(Read, Topic, &it.topic))?;
            let deletes_offsets = revision.offsets().any(|(_, _, before, _)| before.is_none());
            if deletes_offsets { view.require(Delete, Group, &revision.group) } else { Ok(()) }
        }
        // The registry authorizes each step.
        ExactChange::Schemas(_) => Ok(()),
        ExactChange::TooLarge | ExactChange::Unknown => Err(denial::unbound_only(view)),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::bound::testing::view;

    fn shown(entry: &Value) -> Option<Event> {
        let mut whole =
            json!({ "type": "event", "id": "1", "at_ms": 1, "node_id": 1, "key_id": "k2", "result": "ok" });
        whole.as_object_mut().unwrap().extend(entry.as_object().unwrap().clone());
        let shown = into_visible(Some(&view()), serde_json::from_value(whole).unwrap())?;
        assert!(!json!(shown).to_string().contains("secret"), "{shown:?}");
        shown.into_event()
    }

    #[test]
    fn an_entry_about_several_teams_keeps_only_the_visible_part() {
        let partitions = json!({ "a.x": "3", "secret": "0-1" });
        let offsets = json!([{ "name": "a.x-0", "new": "5" }, { "name": "secret-0", "new": "6" }]);
        for (entry, message) in [
            (
                json!({ "kind": "isr_shrank", "object": "3 partitions", "message": "3 partitions: node 2 out of sync",
                    "partitions": partitions, "changes": [{ "partitions": partitions, "isr_before": [], "isr": [] }] }),
                "a.x-3: node 2 out of sync",
            ),
            (
                json!({ "kind": "records_deleted", "object": "2 topics", "message": "", "partitions": partitions,
                    "records": { "a.x": 2, "secret": 7 } }),
                "topic a.x: retention deleted 2 records",
            ),
            (
                json!({ "kind": "other", "object": "group a.g: eu",
                    "detail": { "finding": { "code": "stuck_groups", "phase": "began", "severity": "warning" } },
                    "message": "finding stuck_groups began (warning): stuck (group a.g: eu: secret-0)" }),
                "finding stuck_groups began (warning): group a.g: eu",
            ),
            (
                json!({ "kind": "other", "object": "node 2", "message": "finding a_later_code began (critical): secret" }),
                "finding a_later_code began (critical): node 2",
            ),
            (
                json!({ "kind": "other", "object": "group a.g", "partitions": partitions,
                    "message": "records_skipped: group a.g skipped secret-0 from 1" }),
                "records_skipped: group a.g; the details include a hidden topic",
            ),
            (
                json!({ "type": "change", "action": "group.reset_offsets", "object": "group a.g", "values": offsets,
                    "key_name": "secret", "reason": "secret" }),
                "group a.g offsets changed: a.x-0 5",
            ),
        ] {
            assert_eq!(shown(&entry).unwrap().message, message);
        }
    }

    #[test]
    fn entries_of_hidden_objects_and_of_unlisted_kinds_are_not_shown() {
        for entry in [
            json!({ "kind": "leader_lost", "object": "secret-0", "message": "secret-0: x", "partitions": { "secret": "0" } }),
            json!({ "kind": "operation_started", "object": "operation 1", "message": "secret" }),
            json!({ "kind": "a_later_kind", "object": "topic a.x", "message": "secret" }),
            json!({ "kind": "other", "object": "group secret", "message": "finding stuck_groups ended: x",
                "detail": { "finding": { "code": "stuck_groups", "phase": "ended" } } }),
            // Without the detail, this may be about a group whose name begins with `a.g: `.
            json!({ "kind": "other", "object": "group a.g", "message": "finding stuck_groups ended: x" }),
            json!({ "type": "change", "action": "topic.delete", "object": "topic a.x, topic secret" }),
            json!({ "type": "change", "action": "topic.create", "object": "topic secret" }),
            json!({ "type": "change", "action": "link.create", "object": "topic a.x", "reason": "secret" }),
            json!({ "type": "change", "action": "quota.set", "object": "user secret" }),
        ] {
            assert_eq!(shown(&entry), None, "{entry}");
        }
    }

    #[test]
    fn the_timeline_of_a_hidden_name_is_denied_even_if_it_is_a_word_of_quotas() {
        let caller = Caller { view: Some(view()), ..Caller::node() };
        let is_allowed = |object| require_object(&caller, object).is_ok();
        assert_eq!(["a.x", "cluster", "2", "secret", "ip"].map(is_allowed), [true, true, true, false, false]);
    }
}
