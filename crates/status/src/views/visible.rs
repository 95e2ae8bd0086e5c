//! The health of the cluster for a caller that sees only some topics and groups.
//!
//! The verdict is that of the whole cluster. Findings about partitions and groups are made again from the visible
//! ones. Of any other warning only the code and the severity remain, so that they still explain the verdict.
//!
//! Must never: copy the text of a finding whose code is not declared [`FindingVisibility::Whole`].

use std::borrow::Borrow;
use std::collections::{BTreeMap, BTreeSet, HashSet};
use std::sync::Arc;

use chronik_admin_types::v1::{
    Finding, FindingCode, FindingVisibility, HealthReport, PartitionState, PartitionView, Severity,
    partition_named,
};
use chronik_metadata::GroupId;

use super::backup::about_the_archive;
use super::differences::about_differences;
use super::groups::about_groups;
use super::health::{Findings, about_losses, about_partitions};
use super::leader_racks::about_leader_racks;
use super::progress::about_progress;
use super::read_replicas::about_read_replicas;
use super::tolerance::about_tolerance;
use super::transactions::{about_transactions, about_visible_checks};
use crate::{ClusterSnapshot, MergedReport, NodeReport, ShareGroupReport};

/// Tests whether the caller may see a name.
type Sees<'a> = &'a dyn Fn(&str) -> bool;

type Make = fn(&mut Findings, &ClusterSnapshot);

/// The findings that omit hidden topics themselves. Each function runs only if the whole report has one of its codes.
const FROM_WHOLE_SNAPSHOT: [(&[FindingCode], Make); 5] = [
    (&[FindingCode::NoFaultTolerance], about_tolerance),
    (&[FindingCode::BlockedPartitions], about_progress),
    (&[FindingCode::ReadReplicasBehind, FindingCode::ReadRackEmpty], about_read_replicas),
    (&[FindingCode::LeaderRacksUnmet], about_leader_racks),
    (
        &[
            FindingCode::ArchiveIncomplete,
            FindingCode::Restoring,
            FindingCode::RestoreStopped,
            FindingCode::Standby,
        ],
        about_the_archive,
    ),
];

/// Restricts the report that was made from this snapshot and these partitions, which are sorted by topic.
pub fn visible_health<P: Borrow<PartitionView>>(
    report: &HealthReport,
    snapshot: &ClusterSnapshot,
    partitions: &[P],
    sees_topic: Sees<'_>,
    sees_group: Sees<'_>,
    sees_transaction: Sees<'_>,
) -> HealthReport {
    let has = |visibility| report.findings.iter().any(|finding| finding.code.visibility() == visibility);
    let mut own = Findings::default();
    if has(FindingVisibility::OwnPartitions) || has(FindingVisibility::OwnGroups) {
        let topics = snapshot.image.topics().filter(|topic| sees_topic(&topic.name));
        own = Findings::restricted_to(topics.map(|topic| topic.name.clone()).collect());
        for (codes, make) in FROM_WHOLE_SNAPSHOT {
            if report.findings.iter().any(|finding| codes.contains(&finding.code)) {
                make(&mut own, snapshot);
            }
        }
        about_visible_checks(&mut own, snapshot, sees_group, sees_transaction);
        let snapshot = visible_snapshot(snapshot, sees_topic, sees_group);
        if has(FindingVisibility::OwnPartitions) {
            let partitions = affected_partitions(partitions, sees_topic);
            about_partitions(&mut own, &snapshot, &partitions);
            about_differences(&mut own, &snapshot, &partitions);
            about_losses(&mut own, &snapshot, &partitions);
            about_transactions(&mut own, &snapshot);
        }
        about_groups(&mut own, &snapshot);
        own.0.retain(|finding| finding.code.visibility() != FindingVisibility::CodeOnly);
    }
    let mut listed = HashSet::new();
    let visible = |finding: &Finding| {
        if finding.code.visibility() == FindingVisibility::Whole {
            return Some(finding.clone());
        }
        if !listed.insert(finding.code.clone()) {
            return None;
        }
        match own.0.iter().find(|own| own.code == finding.code) {
            Some(own) => Some(Finding { since_ms: finding.since_ms, ..own.clone() }),
            None => past_finding(finding),
        }
    };
    HealthReport { findings: report.findings.iter().filter_map(visible).collect(), ..*report }
}

/// The part of a recorded finding that a bound caller sees. It cannot be made again from the visible objects.
pub(crate) fn past_finding(finding: &Finding) -> Option<Finding> {
    if finding.code.visibility() == FindingVisibility::Whole {
        return Some(finding.clone());
    }
    (finding.severity > Severity::Info).then(|| withheld(finding))
}

fn withheld(finding: &Finding) -> Finding {
    Finding {
        code: finding.code.clone(),
        severity: finding.severity,
        message: "the details of this finding are visible only to keys without a principal".into(),
        objects: Vec::new(),
        count: finding.count,
        since_ms: finding.since_ms,
        next: None,
    }
}

/// The partitions of the visible topics that have a finding.
fn affected_partitions<'a, P: Borrow<PartitionView>>(
    all: &'a [P],
    sees_topic: Sees<'_>,
) -> Vec<&'a PartitionView> {
    let is_affected = |it: &&PartitionView| {
        it.state != PartitionState::Healthy || it.recovered.is_some() || it.difference.is_some()
    };
    let affected: Vec<&PartitionView> = all.iter().map(Borrow::borrow).filter(is_affected).collect();
    let topics = affected.chunk_by(|a, b| a.topic == b.topic);
    topics.filter(|partitions| sees_topic(&partitions[0].topic)).flatten().copied().collect()
}

/// A snapshot with only what the findings about the visible partitions and groups need.
fn visible_snapshot(all: &ClusterSnapshot, sees_topic: Sees<'_>, sees_group: Sees<'_>) -> ClusterSnapshot {
    let sees_raft_group =
        |group: &GroupId| all.image.partition(*group).is_some_and(|(topic, ..)| sees_topic(&topic.name));
    let sees_partition = |name: &str| partition_named(name).is_some_and(|(topic, _)| sees_topic(topic));
    let report = |all: &NodeReport| NodeReport {
        stuck_groups: cloned_if(&all.stuck_groups, |it| {
            sees_group(&it.group) && sees_partition(&it.partition)
        }),
        expiring: cloned_if(&all.expiring, |it| sees_group(&it.group) && sees_topic(&it.topic)),
        held_back: cloned_if(&all.held_back, sees_raft_group),
        share_groups: all
            .share_groups
            .iter()
            .filter(|it| sees_group(&it.group))
            .map(without_details)
            .collect(),
        ..NodeReport::default()
    };
    let reports = all.reports.iter().map(|(node, known)| {
        (*node, Arc::new(MergedReport { node: report(&known.node), ..MergedReport::default() }))
    });
    let electing: HashSet<GroupId> = all.electing.iter().copied().filter(sees_raft_group).collect();
    let leaderships = electing.iter().filter_map(|group| Some((*group, all.leaderships.get(group)?.clone())));
    ClusterSnapshot {
        metadata_voters: BTreeSet::new(),
        image: all.image.clone(),
        defaults: all.defaults.clone(),
        alive: BTreeSet::new(),
        stopped: BTreeSet::new(),
        full_disks: BTreeSet::new(),
        conditions: BTreeMap::new(),
        wal_faults: BTreeMap::new(),
        wrong_responses: BTreeMap::new(),
        leaderships: leaderships.collect(),
        electing,
        reports: reports.collect(),
        missing: Vec::new(),
        rates: all.rates.clone(),
        ..*all
    }
}

fn cloned_if<T: Clone>(all: &[T], is_visible: impl Fn(&T) -> bool) -> Vec<T> {
    all.iter().filter(|it| is_visible(it)).cloned().collect()
}

/// The texts of a share group's report can name its topics and the owner of its dead letters.
fn without_details(report: &ShareGroupReport) -> ShareGroupReport {
    let replaced = |text: &Option<String>| text.as_ref().map(|_| "see group describe".to_owned());
    // `group describe` does not show these causes.
    let withheld =
        |text: &Option<String>| text.as_ref().map(|_| "ask an administrator for the cause".to_owned());
    ShareGroupReport {
        group: report.group.clone(),
        blocking_record: replaced(&report.blocking_record),
        dead_letter_error: replaced(&report.dead_letter_error),
        unusable_dead_letter_topic: withheld(&report.unusable_dead_letter_topic),
        uncovered_dead_letters: withheld(&report.uncovered_dead_letters),
        discarded: report.discarded.clone(),
    }
}

#[cfg(test)]
mod tests {
    use chronik_admin_types::v1::Verdict;

    use super::*;
    use crate::samples::{NODES, change_known, cluster_snapshot};
    use crate::{NoticeReport, StuckGroupReport, views};

    #[test]
    fn findings_name_only_visible_objects_and_hidden_ones_still_explain_the_verdict() {
        let mut snapshot = cluster_snapshot();
        let stuck = |group: String, partition: &str| StuckGroupReport {
            group,
            partition: partition.into(),
            has_consumer: true,
        };
        // The full finding names only the first twenty groups.
        let mut groups: Vec<_> = (0..30).map(|n| stuck(format!("hidden{n}"), "own-0")).collect();
        groups.extend([stuck("own".into(), "own-0"), stuck("own2".into(), "hidden-0")]);
        change_known(&mut snapshot, NODES[0], |known| known.node.stuck_groups = groups);
        let sample = views::partitions(&snapshot).remove(0);
        let partition = |topic: &str, state| PartitionView {
            topic: topic.into(),
            state,
            leader: sample.leader.filter(|_| state != PartitionState::Leaderless),
            isr: NODES[..2].to_vec(),
            min_isr: 2,
            ..sample.clone()
        };
        let partitions = [
            partition("hidden", PartitionState::UnderReplicated),
            partition("hidden2", PartitionState::Leaderless),
            partition("own", PartitionState::UnderReplicated),
        ];
        let all = views::health(&snapshot, &views::nodes(&snapshot), &partitions, None);
        let is_own = |name: &str| name.starts_with("own");
        let visible = visible_health(&all, &snapshot, &partitions, &is_own, &is_own, &is_own);

        assert!(!format!("{visible:?}").contains("hidden"), "{visible:?}");
        assert_eq!(visible.verdict, Verdict::Critical);
        let objects = |code: &str| &visible.findings.iter().find(|it| it.code == code).unwrap().objects;
        assert_eq!(*objects("stuck_groups"), ["group own: own-0"]);
        assert_eq!(*objects("under_replicated_partitions"), ["own-0"]);
        assert!(objects("leaderless_partitions").is_empty());
        assert!(visible.findings.iter().all(|it| !it.message.contains(it.code.as_str())), "{visible:?}");
    }

    #[test]
    fn a_waiting_repair_is_shown_because_it_names_only_nodes() {
        let mut snapshot = cluster_snapshot();
        let notice = NoticeReport {
            node: NODES[1],
            action: "rebuilding".into(),
            reason: "there is no healthy spare node".into(),
            is_overdue: true,
            ..NoticeReport::default()
        };
        change_known(&mut snapshot, NODES[0], |known| known.node.notices = vec![notice]);
        let partitions = views::partitions(&snapshot);
        let all = views::health(&snapshot, &views::nodes(&snapshot), &partitions, None);
        let visible = visible_health(&all, &snapshot, &partitions, &|_| false, &|_| false, &|_| false);
        let waiting = visible.findings.iter().find(|it| it.code == "repair_waiting").unwrap();
        assert_eq!(waiting.message, "rebuilding waits: there is no healthy spare node");
    }
}
