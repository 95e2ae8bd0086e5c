//! Groups as a bound caller sees and changes them.
//!
//! The node removes the hidden topics from the state of a group before it describes or changes that group. The
//! list of all groups is shared by all dashboards, so it is filtered here.

use std::collections::{BTreeMap, BTreeSet};

use chronik_acl::{Operation, ResourceType};
use chronik_admin_types::ErrorCode::UnknownGroup;
use chronik_admin_types::v1::{
    ChangedValue, GroupInfo, GroupSummary, RedeliverLettersRequest, partition_named,
};
use chronik_node::base::caller::Caller;

use super::{AclView, HIDDEN_NAME, denial};
use crate::api_error::ApiError;
use crate::call::Call;

/// The setting of a group whose value is a topic.
const DEAD_LETTER_TOPIC: &str = "errors.deadletterqueue.topic.name";
/// The prefix of the values that name the author of a group's dead-letter settings.
const DEAD_LETTER_OWNER: &str = "errors.deadletterqueue.owner.";
/// How the history records a setting that has no value.
const UNSET: &str = "unset";

fn is_hidden_topic(view: &AclView, setting: &str, value: &str) -> bool {
    setting == DEAD_LETTER_TOPIC && !value.is_empty() && !view.sees_topic(value)
}

/// Keeps the groups whose settings the caller may see. A hidden dead-letter topic is omitted and not replaced, so
/// that an export can be applied.
pub(crate) fn settings(view: &AclView, groups: &mut BTreeMap<String, BTreeMap<String, String>>) {
    groups.retain(|group, settings| {
        settings.retain(|name, value| !is_hidden_topic(view, name, value));
        !settings.is_empty() && view.may(Operation::DescribeConfigs, ResourceType::Group, group)
    });
}

/// Removes hidden names from a change of a group's settings.
pub(crate) fn changed_settings(view: &AclView, changes: &mut Vec<ChangedValue>) {
    changes.retain(|change| !change.name.starts_with(DEAD_LETTER_OWNER));
    for ChangedValue { name, old, new } in changes {
        let values = [old, new].into_iter().flatten().filter(|value| *value != UNSET);
        for value in values.filter(|value| is_hidden_topic(view, name, value)) {
            HIDDEN_NAME.clone_into(value);
        }
    }
}

/// The groups that `ListGroups` would return. The lag is unknown if it includes a hidden topic.
pub(crate) fn summaries(view: &AclView, groups: &[GroupSummary]) -> Vec<GroupSummary> {
    let lists_all = view.may_on_cluster(Operation::Describe);
    let summary = |group: &GroupSummary| {
        let is_visible = view.sees_group(&group.group);
        if !is_visible && !lists_all {
            return None;
        }
        let mut shown = group.clone();
        shown.topics.retain(|topic| is_visible && view.sees_topic(topic));
        shown.stuck_on = shown.stuck_on.filter(|partition| is_visible && view.sees_partition(partition));
        if shown.topics.len() < group.topics.len() {
            (shown.lag, shown.max_lag, shown.first_unread_ms) = (None, None, None);
        }
        Some(shown)
    };
    groups.iter().filter_map(summary).collect()
}

/// Hides a dead-letter topic that the caller may not describe, and the errors that name it.
pub(crate) fn detail(caller: &Caller, mut group: GroupInfo) -> GroupInfo {
    let (Some(view), Some(share)) = (&caller.view, &mut group.share) else { return group };
    if share.dead_letter_topic.as_ref().is_some_and(|topic| view.sees_topic(topic)) {
        return group;
    }
    share.dead_letter_topic = share.dead_letter_topic.as_ref().map(|_| HIDDEN_NAME.to_owned());
    for error in share.partitions.iter_mut().filter_map(|it| it.dead_letter_error.as_mut()) {
        *error = "the cause concerns a hidden topic; ask an administrator".into();
    }
    group
}

/// A change of offsets needs `read` on its topics, as `OffsetCommit` does. Without `topics`, these are the group's
/// visible topics.
pub(crate) async fn require_topics(
    call: &Call,
    group: &str,
    topics: Option<&[String]>,
) -> Result<(), ApiError> {
    let require_read = |topic: &str| Ok(call.caller.require(Operation::Read, ResourceType::Topic, topic)?);
    if let Some(topics) = topics {
        return topics.iter().try_for_each(|topic| require_read(topic));
    }
    if call.caller.view.is_none() {
        return Ok(());
    }
    let group = match call.consumer_groups.describe_group(group, &call.caller).await {
        // The change reports this with its own remedy.
        Err(error) if error.code == UnknownGroup => return Ok(()),
        described => described?,
    };
    let assigned = group.members_detail.iter().flat_map(|member| &member.assignment);
    let partitions = assigned.chain(group.share.iter().flat_map(|share| &share.unavailable));
    let mut topics: BTreeSet<&str> = partitions.filter_map(|it| Some(partition_named(it)?.0)).collect();
    topics.extend(group.summary.topics.iter().map(String::as_str));
    topics.into_iter().try_for_each(require_read)
}

/// Sending dead letters back needs `read` on them and on their records' topics, and `write` on those to republish.
pub(crate) async fn require_letters(
    call: &Call,
    group: &str,
    request: &RedeliverLettersRequest,
) -> Result<(), ApiError> {
    let Some(view) = &call.caller.view else { return Ok(()) };
    let selected = request.filter.topic.as_ref().map(std::slice::from_ref);
    require_topics(call, group, selected).await?;
    let group = call.consumer_groups.describe_group(group, &call.caller).await?;
    let Some(share) = group.share else { return Ok(()) };
    match &share.dead_letter_topic {
        Some(topic) if !view.sees_topic(topic) => return Err(denial::hidden_topic(view).into()),
        Some(topic) => view.require(Operation::Read, ResourceType::Topic, topic)?,
        None => {}
    }
    let unavailable = share.unavailable.iter().filter_map(|it| Some(partition_named(it)?.0));
    let own = group.summary.topics.iter().map(String::as_str).chain(unavailable);
    let mut written = own.filter(|topic| request.republish && selected.is_none_or(|only| only[0] == *topic));
    Ok(written.try_for_each(|topic| view.require(Operation::Write, ResourceType::Topic, topic))?)
}
