//! What has one value at a time: a group's committed offset, a topic's existence, a setting.

use std::fmt;

use crate::history::{Action, Operation, Outcome};
use crate::register::{self, Access, Contradiction, Counterexample};
use crate::{Kind, Report, by_subject};

/// Judges all of them.
pub(crate) fn judge_all(history: &[Operation], report: &mut Report) {
    committed_offsets(history, report);
    topics(history, report);
    settings(history, report);
}

fn committed_offsets(history: &[Operation], report: &mut Report) {
    let offsets = by_subject(history, |action| match action {
        &Action::CommitOffset { ref group, ref topic, partition, .. }
        | &Action::FetchOffset { ref group, ref topic, partition, .. } => Some((group, topic, partition)),
        _ => None,
    });
    for ((group, topic, partition), operations) in offsets {
        let accesses = accesses(history, &operations, |action| match action {
            Action::CommitOffset { offset, .. } => Some((true, Some(*offset))),
            Action::FetchOffset { offset, .. } => Some((false, *offset)),
            _ => None,
        });
        let what = format!("The committed offset of group {group} for {topic}-{partition}");
        add_violations(Kind::CommittedOffset, &what, register::judge(accesses, Some(None)), report);
    }
}

fn topics(history: &[Operation], report: &mut Report) {
    let topics = by_subject(history, |action| match action {
        Action::CreateTopic { topic, .. }
        | Action::DeleteTopic { topic }
        | Action::DescribeTopic { topic, .. } => Some(topic),
        _ => None,
    });
    for (topic, operations) in topics {
        let mut accesses = accesses(history, &operations, |action| match action {
            Action::CreateTopic { id: Some(id), .. } => Some((true, Some(&**id))),
            Action::DeleteTopic { .. } => Some((true, None)),
            Action::DescribeTopic { id, .. } => Some((false, id.as_deref())),
            _ => None,
        });
        accesses.extend(unnamed_creations(history, &operations, &accesses));
        add_violations(
            Kind::Topic,
            &format!("The id of topic {topic}"),
            register::judge(accesses, None),
            report,
        );
    }
}

/// Returns writes for the ids that were seen but that no creation returned. Any creation that returned no id
/// may have produced them.
fn unnamed_creations<'a>(
    history: &[Operation],
    operations: &[usize],
    accesses: &[Access<Option<&'a str>>],
) -> Vec<Access<Option<&'a str>>> {
    let is_unnamed = |index: &&usize| {
        matches!(history[**index].action, Action::CreateTopic { id: None, .. })
            && history[**index].outcome != Outcome::Refused
    };
    let Some(&by) = operations.iter().filter(is_unnamed).min_by_key(|&&index| history[index].began) else {
        return Vec::new();
    };
    let mut seen: Vec<_> = accesses.iter().filter_map(|access| access.value).collect();
    seen.sort_unstable();
    seen.dedup();
    seen.retain(|id| !accesses.iter().any(|access| access.is_write && access.value == Some(id)));
    let write = |id| Access {
        value: Some(id),
        is_write: true,
        began: history[by].began,
        ended: u64::MAX,
        by: Some(by),
    };
    seen.into_iter().map(write).collect()
}

fn settings(history: &[Operation], report: &mut Report) {
    let settings = by_subject(history, |action| match action {
        Action::AlterConfig { resource, name, .. } | Action::DescribeConfig { resource, name, .. } => {
            Some((resource, name))
        }
        _ => None,
    });
    for ((resource, name), operations) in settings {
        let accesses = accesses(history, &operations, |action| match action {
            Action::AlterConfig { value, .. } => Some((true, value.as_deref())),
            Action::DescribeConfig { value, .. } => Some((false, value.as_deref())),
            _ => None,
        });
        let what = format!("Setting {name} of {resource}");
        add_violations(Kind::Setting, &what, register::judge(accesses, None), report);
    }
}

/// Returns the writes that may have happened and the reads that completed. `access` returns whether an
/// operation is a write, and its value.
fn accesses<'a, V>(
    history: &'a [Operation],
    operations: &[usize],
    access: impl Fn(&'a Action) -> Option<(bool, V)>,
) -> Vec<Access<V>> {
    let access = |&index: &usize| {
        let operation = &history[index];
        let (is_write, value) = access(&operation.action)?;
        let counts =
            operation.outcome == Outcome::Done || (is_write && operation.outcome == Outcome::Unknown);
        let (began, ended) = (operation.began, operation.settled());
        counts.then_some(Access { value, is_write, began, ended, by: Some(index) })
    };
    operations.iter().filter_map(access).collect()
}

fn add_violations<V: fmt::Display>(
    kind: Kind,
    what: &str,
    found: Vec<Counterexample<Option<V>>>,
    report: &mut Report,
) {
    let shown = |value: Option<V>| value.map_or("none".to_owned(), |value| value.to_string());
    for (contradiction, operations) in found {
        report.add(kind, operations, || match contradiction {
            Contradiction::Unwritten(value) => {
                format!("{what} was {}, but no client had set it to that.", shown(value))
            }
            Contradiction::Outdated(value, newer) => {
                format!("{what} was still {} after it had become {}.", shown(value), shown(newer))
            }
        });
    }
}
