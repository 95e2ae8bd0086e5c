//! Diagnoses Kafka Streams applications whose topology does not fit their group or their topics.

use std::collections::BTreeSet;

use chronik_admin_types::v1::{Diagnosis, streams_application_ids};
use chronik_vitals::StreamsStatus;

use super::{Client, Evidence, GroupState};
use crate::advice::{APPLICATION_ID, Suggestion, diagnosis};

pub(super) fn diagnose(application: &Client, evidence: &Evidence<'_>) -> Option<Diagnosis> {
    application.activity.groups.iter().find_map(|(group, activity)| {
        let state = evidence.groups.get(group);
        if state.is_some_and(|state| state.members.iter().any(|member| !member.assignment.is_empty())) {
            return None;
        }
        match &activity.streams_status {
            Some(StreamsStatus { lacks_source: true, detail }) => {
                let cause = format!("The Streams group {group} gets no tasks. {detail}");
                let remedy = format!("Create these topics. Or correct their names, and use another {APPLICATION_ID}, because a group keeps its topology.");
                Some(diagnosis("unknown_topic", cause, remedy, Some(Suggestion::DescribeGroup(group))))
            }
            Some(StreamsStatus { detail, .. }) => {
                Some(changed_topology(format!("The Streams group {group} gets no tasks. {detail}"), group))
            }
            None if activity.joins > 0 => mismatched_changelog(group, state?, evidence),
            None => None,
        }
    })
}

fn changed_topology(cause: String, group: &str) -> Diagnosis {
    let remedy = format!(
        "Use another {APPLICATION_ID}, which starts without state. Or stop all instances, and reset the application with kafka-streams-application-reset, which deletes its state."
    );
    diagnosis("streams_topology", cause, remedy, Some(Suggestion::DescribeGroup(group)))
}

/// With the classic protocol, only the client knows the topology. Each changelog has as many partitions as some input.
fn mismatched_changelog(group: &str, state: &GroupState, evidence: &Evidence<'_>) -> Option<Diagnosis> {
    let image = &evidence.snapshot.image;
    let own = || image.topics().filter(|topic| streams_application_ids(&topic.name).any(|id| id == group));
    let is_changelog = |name: &str| name.ends_with("-changelog");
    let sources: Vec<_> = state.topics.iter().filter_map(|name| image.topic(name)).collect();
    let source = sources.first()?;
    let sizes: BTreeSet<_> = sources.iter().map(|topic| topic.partitions.len()).collect();
    let sizes = &sizes | &own().filter(|it| !is_changelog(&it.name)).map(|it| it.partitions.len()).collect();
    let changelog =
        own().find(|topic| is_changelog(&topic.name) && !sizes.contains(&topic.partitions.len()))?;
    if ![source, changelog].iter().all(|topic| (evidence.sees_topic)(&topic.name)) {
        return None;
    }
    let cause = format!(
        "The Streams application {group} has no tasks. The number of partitions of its changelog {} is {}, but none of its inputs has that number; {} has {}.",
        changelog.name,
        changelog.partitions.len(),
        source.name,
        source.partitions.len()
    );
    Some(changed_topology(cause, group))
}
