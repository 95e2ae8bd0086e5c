//! Diagnoses Kafka Streams applications whose topology does not fit their group or their topics.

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
            None if activity.joins > 0 => grown_source(group, state?, evidence),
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

/// With the classic protocol, only the client knows the topology. Streams sizes its internal topics for its sources, so
/// this finds a source that has grown since the last commit, and an internal topic that has the former size.
fn grown_source(group: &str, state: &GroupState, evidence: &Evidence<'_>) -> Option<Diagnosis> {
    let image = &evidence.snapshot.image;
    let is_own = |name: &str| streams_application_ids(name).any(|id| id == group);
    let (source, former) =
        state.topics.iter().filter(|(name, _)| !is_own(name)).find_map(|(name, last)| {
            let (topic, former) = (image.topic(name)?, usize::try_from(*last).ok()? + 1);
            (topic.partitions.len() > former).then_some((topic, former))
        })?;
    let internal = image.topics().find(|topic| is_own(&topic.name) && topic.partitions.len() == former)?;
    let cause = format!(
        "The Streams application {group} has no tasks. Its source {} has grown to {} partitions, and its internal topic {} still has {former}.",
        source.name,
        source.partitions.len(),
        internal.name,
    );
    [source, internal]
        .iter()
        .all(|topic| (evidence.sees_topic)(&topic.name))
        .then(|| changed_topology(cause, group))
}
