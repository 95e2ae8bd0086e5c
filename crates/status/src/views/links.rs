//! The findings about cluster links: their lag, their faults, and producers that still write to a source.

use chronik_admin_types::units::{count, duration};
use chronik_admin_types::v1::{Affected, FindingCode, Object};
use chronik_metadata::link::{FaultKind, Link};
use chronik_util::CommandLine;

use super::health::Findings;
use crate::{ClusterSnapshot, LinkReadiness, LinkReport};

pub(super) fn about_links(findings: &mut Findings, snapshot: &ClusterSnapshot) {
    let image = &snapshot.image;
    for link in image.links() {
        let all = snapshot.reports.values().flat_map(|known| &known.node.links);
        let reports: Vec<_> = all.filter(|report| report.name == link.name).collect();
        let describe = CommandLine::new("link describe").operand(&link.name).to_string();
        about_faults(findings, snapshot, link, &describe);
        let failing =
            reports.iter().flat_map(|report| &report.failing).filter_map(|group| image.partition(*group));
        let mut failing: Vec<_> =
            failing.map(|(topic, index, _)| Affected::partition(&topic.name, index)).collect();
        if let Some(error) = reports.iter().map(|report| &report.error).find(|error| !error.is_empty()) {
            if failing.is_empty() {
                failing.push(Object::Link(link.name.clone()).into());
            }
            let message =
                |_: &str| format!("link {} cannot copy everything, and keeps trying: {error}", link.name);
            findings.add(FindingCode::LinkFailing, failing, message, &describe);
        }
        findings.add(
            FindingCode::LinkSourceWritten,
            reports.iter().flat_map(|report| &report.written).map(Affected::other).collect(),
            |n| format!("the source of link {} has records of {n} that were not copied before the promotion: a producer may still write there", link.name),
            &describe,
        );
        let summary = |_: &str| summary(snapshot, link, &reports);
        findings.add(FindingCode::Link, vec![Object::Link(link.name.clone()).into()], summary, &describe);
    }
    let unlinked = image.linked_topics().filter(|(_, linked)| image.link(&linked.link).is_none());
    let unlinked: Vec<_> = unlinked.map(|(topic, _)| Object::Topic(topic.name.clone()).into()).collect();
    let topics = count(unlinked.len() as u64, "topic");
    let message = |_: &str| format!("{topics} of a deleted link will be read-only until promoted or deleted");
    findings.add(FindingCode::LinkDeleted, unlinked, message, "link list");
}

fn about_faults(findings: &mut Findings, snapshot: &ClusterSnapshot, link: &Link, describe: &str) {
    let with = |wanted: fn(FaultKind) -> bool| -> Vec<Affected> {
        let of_topics = snapshot.image.copied_by(link.id).flat_map(|(topic, linked)| {
            linked
                .faults
                .iter()
                .filter(move |fault| wanted(fault.kind))
                .map(|fault| Affected::partition(&topic.name, fault.partition))
        });
        of_topics.collect()
    };
    let exposed = snapshot.image.copied_by(link.id).filter(|(_, linked)| linked.is_exposed);
    let exposed = exposed.flat_map(|(topic, _)| {
        (0..).zip(&topic.partitions).map(|(index, _)| Affected::partition(&topic.name, index))
    });
    let link = &link.name;
    findings.add(
        FindingCode::LinkStopped,
        exposed.collect(),
        |n| {
            format!(
                "link {link} has stopped copying {n}, which the source protects and this cluster leaves open; secure this \
                 cluster, or run link alter --accept-exposure"
            )
        },
        describe,
    );
    findings.add(
        FindingCode::LinkStopped,
        with(|kind| kind.stops() && kind != FaultKind::Undecided),
        |n| {
            format!(
                "link {link} has stopped copying {n}, because the source's log no longer continues the copy"
            )
        },
        describe,
    );
    findings.add(
        FindingCode::LinkStopped,
        with(|kind| kind == FaultKind::Undecided),
        |n| {
            format!(
                "link {link} does not continue {n}, because the backup may have lost the abort markers of open \
                 transactions; delete the topic here to copy it again"
            )
        },
        describe,
    );
    findings.add(
        FindingCode::LinkRestored,
        with(|kind| kind == FaultKind::Restored),
        |n| format!("link {link} continues {n} from a backup, which may lack records"),
        &CommandLine::new("link verify").operand(link).to_string(),
    );
    findings.add(
        FindingCode::LinkOvertaken,
        with(|kind| kind == FaultKind::Overtaken),
        |n| format!("the source deleted records of {n} before link {link} had copied them; link resume clears this finding"),
        describe,
    );
    findings.add(
        FindingCode::LinkUnverified,
        with(|kind| kind == FaultKind::Unverified),
        |n| {
            format!(
                "link {link} may have missed tombstones or markers of {n}, which the source has compacted"
            )
        },
        &CommandLine::new("link verify").operand(link).to_string(),
    );
}

fn summary(snapshot: &ClusterSnapshot, link: &Link, reports: &[&LinkReport]) -> String {
    let sizes: Vec<_> =
        snapshot.image.copied_by(link.id).map(|(topic, _)| topic.partitions.len() as u64).collect();
    let state = if link.is_paused { "is paused with" } else { "copies" };
    let head = format!("link {} {state} {}", link.name, count(sizes.len() as u64, "topic"));
    if sizes.is_empty() {
        return head;
    }
    let is_complete = reports.iter().map(|report| report.partitions).sum::<u64>() >= sizes.iter().sum();
    let records = reports.iter().try_fold(0_i64, |sum, report| Some(sum.saturating_add(report.lag_records?)));
    let ms = reports.iter().try_fold(0, |greatest, report| Some(report.lag_ms?.max(greatest)));
    let readiness = reports.iter().filter_map(|report| report.readiness.as_ref()).min_by_key(|it| it.age_ms);
    let promotion = readiness.map_or_default(promotion);
    match records.filter(|_| is_complete) {
        Some(records) => {
            let time = ms.map_or_default(|ms| format!(", {}", duration(ms.unsigned_abs() / 1000)));
            format!("{head}; lag {}{time}{promotion}", count(records.unsigned_abs(), "record"))
        }
        None => format!("{head}; lag unknown{promotion}"),
    }
}

fn promotion(LinkReadiness { blockers, first_blocker, age_ms }: &LinkReadiness) -> String {
    let age = duration(age_ms / 1000);
    match blockers {
        0 => format!("; ready to promote {age} ago"),
        1 => format!("; promotion blocked {age} ago: {first_blocker}"),
        _ => format!("; promotion blocked {age} ago: {first_blocker} (and {} more)", blockers - 1),
    }
}
