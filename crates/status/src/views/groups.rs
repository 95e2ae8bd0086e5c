//! Findings about consumer groups and share groups.

use chronik_admin_types::units::{duration, seconds_between};
use chronik_admin_types::v1::{Affected, FindingCode};
use chronik_util::CommandLine;

use super::health::Findings;
use super::partitions::name;
use crate::{ClusterSnapshot, ExpiringReport, ShareGroupReport, StuckGroupReport};

pub(super) fn about_groups(findings: &mut Findings, snapshot: &ClusterSnapshot) {
    about_stuck(findings, snapshot);
    about_expiring(findings, snapshot);
    about_share_groups(findings, snapshot);
}

/// Discarded records do not change the verdict: rejecting a record is a normal decision of an application.
fn about_share_groups(findings: &mut Findings, snapshot: &ClusterSnapshot) {
    let mut all: Vec<_> = snapshot.reports.values().flat_map(|report| &report.node.share_groups).collect();
    all.sort_by_key(|report| &report.group);
    all.dedup_by(|a, b| a.group == b.group);
    let mut add =
        |code: FindingCode, state: &str, command, detail: fn(&ShareGroupReport) -> Option<&String>| {
            let affected: Vec<_> =
                all.iter().filter_map(|report| Some((&report.group, detail(report)?))).collect();
            let subject = match &*affected {
                [] => return,
                [(group, _)] => format!("share group {group}"),
                several => format!("{} share groups", several.len()),
            };
            let objects =
                affected.iter().map(|(group, detail)| Affected::group(group).with(*detail)).collect();
            let next = CommandLine::new(command).operand(affected[0].0).to_string();
            findings.add(code, objects, |_| format!("{subject} {state}"), &next);
        };
    let blocked = "stuck: one unfinished record holds up a full window";
    add(FindingCode::ShareWindowBlocked, blocked, "group describe", |it| it.blocking_record.as_ref());
    let failing = "cannot write dead letters";
    add(FindingCode::DeadLettersFailing, failing, "group describe", |it| it.dead_letter_error.as_ref());
    let unusable = "would write dead letters to a topic that cannot take them";
    add(FindingCode::DeadLetterTopicUnusable, unusable, "group describe", |it| {
        it.unusable_dead_letter_topic.as_ref().filter(|_| it.dead_letter_error.is_none())
    });
    let uncovered = "would write dead letters that no principal's rights cover";
    add(FindingCode::DeadLettersUncovered, uncovered, "group describe", |it| {
        it.uncovered_dead_letters.as_ref()
    });
    let discarded = "discarded records within the last day";
    add(FindingCode::ShareRecordsDiscarded, discarded, "group discarded", |it| it.discarded.as_ref());
}

/// A group without a consumer does not change the verdict: every finished batch job leaves one behind.
fn about_stuck(findings: &mut Findings, snapshot: &ClusterSnapshot) {
    let mut all: Vec<&StuckGroupReport> =
        snapshot.reports.values().flat_map(|known| &known.node.stuck_groups).collect();
    // Two nodes report a group while its coordinator moves.
    all.sort_by_key(|stuck| &stuck.group);
    all.dedup_by(|a, b| a.group == b.group);
    let (stuck, inactive): (Vec<_>, Vec<_>) = all.into_iter().partition(|stuck| stuck.has_consumer);
    let mut add = |code: FindingCode, groups: Vec<&StuckGroupReport>, state: &str| {
        let (subject, next) = match &*groups {
            [one] => (
                format!("group {}", one.group),
                CommandLine::new("group describe").operand(&one.group).to_string(),
            ),
            _ => (format!("{} groups", groups.len()), "group list".to_owned()),
        };
        let objects = groups.iter().map(|one| Affected::group(&one.group).with(&one.partition)).collect();
        findings.add(code, objects, |_| format!("{subject} {state}"), &next);
    };
    add(FindingCode::StuckGroups, stuck, "stuck: the committed offset is not advancing");
    add(FindingCode::InactiveGroups, inactive, "with unread records and no member to read them");
}

/// Finds consumer groups that will soon lose unread records to retention.
fn about_expiring(findings: &mut Findings, snapshot: &ClusterSnapshot) {
    let reported = snapshot.reports.values().flat_map(|known| &known.node.expiring);
    let mut expiring: Vec<&ExpiringReport> = reported.collect();
    expiring.sort_by_key(|one| one.at_ms);
    let Some(first) = expiring.first() else { return };
    let soon = |at_ms: i64| match seconds_between(snapshot.taken_at_ms, at_ms) / 60 {
        0 => "now".to_owned(),
        minutes => format!("in {}", duration(minutes * 60)),
    };
    let object = |one: &&ExpiringReport| {
        let ExpiringReport { group, topic, partitions, records, at_ms } = one;
        let partitions: Vec<String> = partitions.iter().map(|p| name(topic, *p)).collect();
        Affected::group(group).with(format!(
            "{records} records of {} ({})",
            partitions.join(" and "),
            soon(*at_ms)
        ))
    };
    let records: i64 = expiring.iter().map(|one| one.records).sum();
    findings.add(
        FindingCode::UnreadRecordsExpire,
        expiring.iter().map(object).collect(),
        |_| {
            let by = if let [one] = &*expiring {
                format!("group {} has", one.group)
            } else {
                "groups have".into()
            };
            format!(
                "retention will delete {records} records that {by} not read, the first {}",
                soon(first.at_ms)
            )
        },
        &CommandLine::new("group describe").operand(&first.group).to_string(),
    );
}
