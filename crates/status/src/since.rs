//! Since when the cluster has been in its state: when each finding began, and the verdicts of the last day.
//!
//! Every few seconds, a node evaluates the cluster's health from its local state. Once a minute, and on every
//! health request, it polls all nodes: only such a check detects full disks or wrong clocks. A finding
//! therefore ends only with a check that could have detected it.
//!
//! Must never: take a problem for solved because it could not be observed.

use std::collections::{BTreeMap, VecDeque};

use chronik_admin_types::v1::{Finding, HealthReport, Severity, VerdictFrom};

use super::ClusterSnapshot;
use super::views::{is_reported_by_nodes, verdict};

/// For how long verdicts are remembered, in milliseconds.
const REMEMBERED_MS: i64 = 24 * 60 * 60 * 1000;
/// The most verdicts that are remembered, even if they change all the time.
const MOST: usize = 1000;
/// Concurrent looks may end in another order than they began. A look that is older than the last one by more than
/// this, in milliseconds, comes from a clock that was set back.
const OVERTAKEN_MS: i64 = 10_000;

/// The findings and verdicts that a node remembers.
#[derive(Debug, Default)]
pub struct Since {
    /// By code, when the finding began and its severity.
    findings: BTreeMap<String, (i64, Severity)>,
    /// The same findings, as they were last reported. A code can have several.
    details: Vec<Finding>,
    /// Oldest first; the last one is the present verdict.
    verdicts: VecDeque<VerdictFrom>,
    looked_at_ms: i64,
}

impl Since {
    /// Takes the findings of a snapshot.
    pub fn note(&mut self, report: &HealthReport, snapshot: &ClusterSnapshot) {
        let now_ms = snapshot.taken_at_ms;
        if (1..=OVERTAKEN_MS).contains(&(self.looked_at_ms - now_ms)) {
            return;
        }
        self.looked_at_ms = now_ms;
        let is_found = |code: &str| report.findings.iter().any(|finding| finding.code == code);
        let all_reported = !snapshot.missing.iter().any(|node| snapshot.alive.contains(node));
        self.findings.retain(|code, _| is_found(code) || (is_reported_by_nodes(code) && !all_reported));
        for finding in &report.findings {
            let known = self.findings.entry(finding.code.clone()).or_insert((now_ms, finding.severity));
            known.1 = finding.severity;
        }
        self.details.retain(|it| !is_found(&it.code) && self.findings.contains_key(&it.code));
        self.details.extend_from_slice(&report.findings);
        let verdict = verdict(self.findings.values().map(|(_, severity)| *severity).max());
        // If the clock was set back, verdicts from the future are dropped.
        self.verdicts.retain(|from| from.at_ms <= now_ms);
        if self.verdicts.back().is_none_or(|last| last.verdict != verdict) {
            self.verdicts.push_back(VerdictFrom { at_ms: now_ms, verdict });
        }
        // The first verdict that is kept is the one that held a day ago.
        let is_over = |next: &VerdictFrom| next.at_ms < now_ms - REMEMBERED_MS;
        while self.verdicts.len() > MOST || self.verdicts.get(1).is_some_and(is_over) {
            self.verdicts.pop_front();
        }
    }

    /// Adds the known times to a report.
    pub fn date(&self, mut report: HealthReport) -> HealthReport {
        for finding in &mut report.findings {
            finding.since_ms = self.findings.get(&finding.code).map(|(since_ms, _)| *since_ms);
        }
        let last = self.verdicts.back().filter(|last| last.verdict == report.verdict);
        report.since_ms = last.map(|last| last.at_ms);
        report
    }

    /// Returns the code and severity of each current finding.
    pub fn findings(&self) -> Vec<(String, Severity)> {
        self.findings.iter().map(|(code, (_, severity))| (code.clone(), *severity)).collect()
    }

    /// Returns the current findings, as they were last reported.
    pub fn details(&self) -> &[Finding] {
        &self.details
    }

    /// Whether a node's report was missing or preliminary, so that the nodes should be polled again soon.
    pub fn awaits_reports(&self) -> bool {
        ["node_not_reporting", "node_starting"].iter().any(|code| self.findings.contains_key(*code))
    }

    /// Returns the verdicts of the last day, oldest first.
    pub fn verdicts(&self) -> Vec<VerdictFrom> {
        self.verdicts.iter().copied().collect()
    }
}

#[cfg(test)]
mod tests {
    use chronik_admin_types::v1::Verdict;

    use super::*;
    use crate::samples::{change_known, cluster_snapshot, without_node_3};
    use crate::views;
    use crate::{ArchiveReport, StuckGroupReport, TokenKeysReport};

    fn health(snapshot: &ClusterSnapshot) -> HealthReport {
        views::health(snapshot, &views::nodes(snapshot), &views::partitions(snapshot), None)
    }

    /// Checks the cluster at that time, and returns when its state began.
    fn look(since: &mut Since, at_ms: i64, mut snapshot: ClusterSnapshot) -> HealthReport {
        snapshot.taken_at_ms = at_ms;
        let report = health(&snapshot);
        since.note(&report, &snapshot);
        since.date(report)
    }

    /// What a node knows without polling others.
    fn local_only(mut snapshot: ClusterSnapshot) -> ClusterSnapshot {
        snapshot.reports.clear();
        snapshot.missing = snapshot.image.brokers().keys().copied().collect();
        snapshot
    }

    fn with_a_full_disk() -> ClusterSnapshot {
        let mut snapshot = cluster_snapshot();
        change_known(&mut snapshot, 2, |known| known.node.disk_free = Some(10 << 30));
        snapshot
    }

    fn verdicts(since: &Since) -> Vec<(i64, Verdict)> {
        since.verdicts().iter().map(|from| (from.at_ms, from.verdict)).collect()
    }

    #[test]
    fn a_later_request_learns_when_a_finding_began() {
        let mut since = Since::default();
        look(&mut since, 1_000, local_only(cluster_snapshot()));
        look(&mut since, 3_000, local_only(without_node_3()));
        let health_report = look(&mut since, 900_000, without_node_3());
        assert_eq!(health_report.since_ms, Some(3_000));
        assert!(
            health_report.findings.iter().all(|finding| finding.since_ms == Some(3_000)),
            "{health_report:?}"
        );
        assert_eq!(
            look(&mut since, 901_000, without_node_3()),
            health_report,
            "nothing changes because time goes by"
        );
        assert_eq!(verdicts(&since), [(1_000, Verdict::Healthy), (3_000, Verdict::Critical)]);
        let healthy = look(&mut since, 902_000, cluster_snapshot());
        assert_eq!((healthy.since_ms, healthy.findings.len()), (Some(902_000), 0));
        assert_eq!(look(&mut since, 903_000, without_node_3()).findings[0].since_ms, Some(903_000));
    }

    #[test]
    fn what_only_other_nodes_know_does_not_end_because_they_were_not_polled() {
        let mut since = Since::default();
        assert_eq!(look(&mut since, 1_000, with_a_full_disk()).since_ms, Some(1_000));
        look(&mut since, 2_000, local_only(cluster_snapshot()));
        let mut one_silent = cluster_snapshot();
        one_silent.reports.remove(&2);
        one_silent.missing = vec![2];
        look(&mut since, 3_000, one_silent);
        let health_report = look(&mut since, 4_000, with_a_full_disk());
        assert_eq!((health_report.since_ms, health_report.findings[0].since_ms), (Some(1_000), Some(1_000)));
        assert_eq!(verdicts(&since), [(1_000, Verdict::Degraded)]);
        look(&mut since, 5_000, cluster_snapshot());
        assert_eq!(verdicts(&since), [(1_000, Verdict::Degraded), (5_000, Verdict::Healthy)]);
    }

    #[test]
    fn a_node_that_is_cut_off_does_not_call_the_cluster_healthy() {
        let mut alone = local_only(cluster_snapshot());
        alone.leader = None;
        let mut since = Since::default();
        assert_eq!(look(&mut since, 1_000, alone).verdict, Verdict::Critical);
        assert_eq!(verdicts(&since), [(1_000, Verdict::Critical)]);
    }

    #[test]
    fn a_look_that_was_overtaken_changes_nothing_and_a_clock_may_be_set_back() {
        let mut since = Since::default();
        look(&mut since, 50_000, without_node_3());
        assert_eq!(look(&mut since, 49_900, cluster_snapshot()).since_ms, None, "it is not so any more");
        assert_eq!(verdicts(&since), [(50_000, Verdict::Critical)]);
        look(&mut since, 20_000, cluster_snapshot());
        assert_eq!(verdicts(&since), [(20_000, Verdict::Healthy)]);
    }

    #[test]
    fn a_day_is_remembered_and_how_it_was_before() {
        let mut since = Since::default();
        let minute = 60_000;
        look(&mut since, minute, cluster_snapshot());
        look(&mut since, 2 * minute, without_node_3());
        look(&mut since, 3 * minute, cluster_snapshot());
        look(&mut since, 1442 * minute + 1, cluster_snapshot());
        assert_eq!(verdicts(&since), [(2 * minute, Verdict::Critical), (3 * minute, Verdict::Healthy)]);
        for n in 0..3000 {
            look(
                &mut since,
                1443 * minute + n,
                if n % 2 == 0 { without_node_3() } else { cluster_snapshot() },
            );
        }
        assert_eq!(since.verdicts().len(), MOST);
    }

    #[test]
    fn what_is_found_without_polling_others_is_known_by_its_code() {
        let mut all = without_node_3();
        all.leader = None;
        all.wrong_responses.insert(4, "permission denied".into());
        for node in [1, 2] {
            change_known(&mut all, node, |known| {
                let report = &mut known.node;
                (report.damaged, report.refuses_records) = (1, true);
                let trouble = "no such bucket".to_owned();
                report.archive =
                    Some(ArchiveReport { store: "s3 backups".into(), trouble, ..ArchiveReport::default() });
                report.disk_free = Some(if node == 1 { 1 << 30 } else { 10 << 30 });
                report.open_ports = vec!["Kafka at 0.0.0.0:9092".into()];
                report.certificate_expires_ms = Some(if node == 1 { 0 } else { 2_000_000 });
                (report.rejects_offsets, report.is_starting) = (true, true);
                report.token_keys = Some(TokenKeysReport { error: "timed out".into(), has_keys: node == 1 });
                let (group, partition) = (format!("billing-{node}"), "orders-0".into());
                report.stuck_groups = vec![StuckGroupReport { group, partition, has_consumer: node == 1 }];
                report.certificate_problems = vec!["not valid yet".into()];
                known.clock_offset_ms = 5_000;
            });
        }
        let polled = health(&all);
        let found = health(&local_only(all));
        for finding in polled.findings {
            let is_found = found.findings.iter().any(|other| other.code == finding.code);
            assert_eq!(is_found, !is_reported_by_nodes(&finding.code), "{}", finding.code);
        }
    }
}
