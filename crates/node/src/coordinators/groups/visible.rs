//! Restricts the state of a group to the topics that the caller of an admin request may describe. Descriptions,
//! changes and their errors are derived from that state, so they leave the other topics out.

use crate::base::caller::Caller;
use chronik_coordinator::GroupReport;

/// The number of partitions whose offsets or delivery state [`for_caller`] removes.
pub(super) fn hidden_partitions(report: &GroupReport, caller: &Caller) -> u64 {
    let Some(view) = &caller.view else { return 0 };
    let committed = report.offsets.iter().map(|(topic, ..)| topic);
    let topics = committed.chain(report.share_partitions.iter().map(|(topic, _)| topic));
    topics.filter(|topic| !view.sees_topic(topic)).count() as u64
}

/// Returns the report unchanged unless the caller is bound to a Kafka principal.
pub(super) fn for_caller(mut report: GroupReport, caller: &Caller) -> GroupReport {
    let Some(view) = &caller.view else { return report };
    let mut is_visible = report.offsets.iter().map(|(topic, ..)| view.sees_topic(topic));
    report.since_ms.retain(|_| is_visible.next() == Some(true));
    report.offsets.retain(|(topic, ..)| view.sees_topic(topic));
    let GroupReport { members, paused, revoking, share_partitions, added_partitions, .. } = &mut report;
    let assignments = members.iter_mut().map(|member| &mut member.assignment);
    for partitions in assignments.chain([paused, revoking, share_partitions, added_partitions]) {
        partitions.retain(|(topic, _)| view.sees_topic(topic));
    }
    if let Some(streams) = &mut report.streams {
        let mut hidden = 0;
        for topics in streams.subtopologies.iter_mut().flat_map(|it| [&mut it.inputs, &mut it.changelogs]) {
            hidden += topics.extract_if(.., |topic| !view.sees_topic(topic)).count();
        }
        if let Some(problem) = streams.problem.as_mut().filter(|_| hidden > 0) {
            *problem = "The cause may concern a hidden topic. Ask an administrator.".into();
        }
    }
    report
}
