//! Since when the cluster has been in its state: when each finding and the verdict began.
//!
//! Every few seconds, a node evaluates the cluster's health from its local state. Once a minute, and on every
//! health request, it polls all nodes: only such a check detects full disks or wrong clocks. A finding
//! therefore ends only with a check that could have detected it.
//!
//! Must never: take a problem for solved because it could not be observed.

use std::cmp::Reverse;
use std::collections::{BTreeMap, VecDeque};

use chronik_admin_types::v1::{Finding, FindingCode, FindingSource, HealthReport, Object, Severity};

use super::ClusterSnapshot;
use super::measurements::HealthState;
use super::views::verdict;

/// The most changes that wait to be recorded.
const MOST: usize = 1000;
/// Concurrent looks may end in another order than they began. A look that is older than the last one by more than
/// this, in milliseconds, comes from a clock that was set back.
const OVERTAKEN_MS: i64 = 10_000;

/// The findings and the verdict that a node remembers.
#[derive(Debug, Default)]
pub struct Since {
    /// By code, when the finding began.
    began_ms: BTreeMap<FindingCode, i64>,
    /// The same findings, as they were last reported. A code can have several.
    details: Vec<Finding>,
    /// The last change.
    state: Option<HealthState>,
    /// The changes that have not been taken, oldest first.
    changes: VecDeque<HealthState>,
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
        self.details.retain(|earlier| {
            !was_read(earlier.code.source(), snapshot)
                && !report.findings.iter().any(|new| replaces(new, earlier, snapshot))
        });
        self.details.extend_from_slice(&report.findings);
        let began = |code: &FindingCode| (code.clone(), self.began_ms.get(code).copied().unwrap_or(now_ms));
        self.began_ms = self.details.iter().map(|finding| began(&finding.code)).collect();
        let verdict = verdict(self.details.iter().map(|finding| finding.severity).max());
        // If the clock was set back, the last change is in the future.
        let last = self.state.as_ref().filter(|last| last.at_ms <= now_ms);
        let since_ms = last.filter(|last| last.verdict == verdict).map_or(now_ms, |last| last.since_ms);
        let mut findings = self.details.clone();
        findings.sort_by_key(|it| (Reverse(it.severity), it.code != FindingCode::NodeDown, it.code.clone()));
        for finding in &mut findings {
            finding.since_ms = self.began_ms.get(&finding.code).copied();
        }
        let state = HealthState { at_ms: now_ms, verdict, since_ms, findings };
        if last.is_none_or(|last| !last.is_like(&state)) {
            self.changes.drain(..(self.changes.len() + 1).saturating_sub(MOST));
            self.changes.push_back(state.clone());
            self.state = Some(state);
        }
    }

    /// Takes over the beginnings that a peer knows from before this node started, if the same state still holds here.
    pub fn backdate(&mut self, peer: &HealthState, started_ms: i64) {
        for finding in &peer.findings {
            if let Some((began_ms, since_ms)) = self.began_ms.get_mut(&finding.code).zip(finding.since_ms) {
                *began_ms = if since_ms < started_ms { since_ms.min(*began_ms) } else { *began_ms };
            }
        }
        if let Some(state) =
            self.state.as_mut().filter(|it| it.verdict == peer.verdict && peer.since_ms < started_ms)
        {
            state.since_ms = state.since_ms.min(peer.since_ms);
        }
    }

    /// Adds the known times to a report.
    pub fn date(&self, mut report: HealthReport) -> HealthReport {
        for finding in &mut report.findings {
            finding.since_ms = self.began_ms.get(&finding.code).copied();
        }
        let last = self.state.as_ref().filter(|last| last.verdict == report.verdict);
        report.since_ms = last.map(|last| last.since_ms);
        report
    }

    /// Returns the code and the worst severity of each current finding.
    pub fn findings(&self) -> BTreeMap<&str, Severity> {
        let mut worst = BTreeMap::new();
        for Finding { code, severity, .. } in &self.details {
            let known = worst.entry(code.as_str()).or_insert(*severity);
            *known = (*known).max(*severity);
        }
        worst
    }

    /// Returns the current findings, as they were last reported.
    pub fn details(&self) -> &[Finding] {
        &self.details
    }

    /// Whether a node's report was missing or preliminary, so that the nodes should be polled again soon.
    pub fn awaits_reports(&self) -> bool {
        [FindingCode::NodeNotReporting, FindingCode::NodeStarting]
            .iter()
            .any(|code| self.began_ms.contains_key(code))
    }

    /// Whether a finding can end only if the next poll includes the Raft groups.
    pub fn awaits_raft_reports(&self) -> bool {
        self.began_ms.keys().any(|code| code.source() == FindingSource::RaftReports)
    }

    /// Returns the changes since the last call, oldest first.
    pub fn take_changes(&mut self) -> Vec<HealthState> {
        self.changes.drain(..).collect()
    }
}

/// Whether the snapshot has this evidence from every node that is alive.
fn was_read(source: FindingSource, snapshot: &ClusterSnapshot) -> bool {
    let all_reported = !snapshot.missing.iter().any(|node| snapshot.alive.contains(node));
    let mut reports = snapshot.reports.values();
    match source {
        FindingSource::Local | FindingSource::CanStop => true,
        FindingSource::NodeReports => all_reported,
        FindingSource::GroupLags => all_reported && reports.all(|report| !report.node.lacks_lags),
        FindingSource::RaftReports => all_reported && reports.all(|report| report.has_groups()),
    }
}

/// Whether a finding from a part of the evidence replaces an earlier one: it is as severe, and omits no silent node.
fn replaces(new: &Finding, earlier: &Finding, snapshot: &ClusterSnapshot) -> bool {
    let is_silent = |object: &Object| matches!(object, Object::Node(id) if snapshot.missing.contains(id));
    let mut silent = earlier.objects.iter().map(|it| &it.object).filter(|object| is_silent(object));
    new.code == earlier.code
        && new.severity >= earlier.severity
        && silent.all(|node| new.objects.iter().any(|it| it.object == *node))
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use chronik_admin_types::v1::Verdict;
    use chronik_metadata::METADATA_GROUP;

    use super::*;
    use crate::messages::DifferenceReport;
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
        let mut verdicts: Vec<_> =
            since.changes.iter().map(|state| (state.since_ms, state.verdict)).collect();
        verdicts.dedup();
        verdicts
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
    fn a_poll_without_raft_groups_does_not_end_differing_replicas() {
        let (mut since, mut differing, mut polled) =
            (Since::default(), cluster_snapshot(), cluster_snapshot());
        change_known(&mut differing, 1, |known| {
            let group = Arc::make_mut(known.groups.get_mut(&METADATA_GROUP).unwrap());
            group.difference = Some(DifferenceReport::default());
        });
        for node in [1, 2, 3] {
            change_known(&mut polled, node, |known| {
                known.groups.clear();
                known.node.life = 0;
            });
        }
        look(&mut since, 1_000, differing);
        look(&mut since, 61_000, polled);
        assert_eq!(since.findings(), [("replicas_differ", Severity::Critical)].into());
        assert!(since.awaits_raft_reports());
        look(&mut since, 121_000, cluster_snapshot());
        assert_eq!(verdicts(&since), [(1_000, Verdict::Critical), (121_000, Verdict::Healthy)]);
        assert!(!since.awaits_raft_reports());
    }

    #[test]
    fn lagging_sorting_lasts_between_polls() {
        let (mut since, mut lagging) = (Since::default(), cluster_snapshot());
        change_known(&mut lagging, 2, |known| known.node.sorting_overdue_ms = u64::MAX);
        look(&mut since, 1_000, lagging.clone());
        look(&mut since, 3_000, local_only(cluster_snapshot()));
        assert_eq!(since.findings(), [("sorting_lags", Severity::Info)].into());
        assert_eq!(look(&mut since, 61_000, lagging).findings[0].since_ms, Some(1_000));
    }

    #[test]
    fn a_report_without_lags_does_not_end_a_stuck_group() {
        let (mut since, mut stuck, mut slow) = (Since::default(), cluster_snapshot(), cluster_snapshot());
        let group =
            StuckGroupReport { group: "billing".into(), partition: "orders-0".into(), has_consumer: true };
        change_known(&mut stuck, 2, |known| known.node.stuck_groups = vec![group]);
        change_known(&mut slow, 2, |known| known.node.lacks_lags = true);
        for (at_ms, snapshot) in [(1_000, stuck), (2_000, slow), (3_000, cluster_snapshot())] {
            look(&mut since, at_ms, snapshot);
        }
        assert_eq!(verdicts(&since), [(1_000, Verdict::Degraded), (3_000, Verdict::Healthy)]);
    }

    #[test]
    fn a_silent_node_stays_in_a_finding_that_others_still_report() {
        let (mut since, mut both) = (Since::default(), with_a_full_disk());
        change_known(&mut both, 3, |known| known.node.disk_free = Some(10 << 30));
        let mut one_silent = with_a_full_disk();
        one_silent.reports.remove(&3);
        one_silent.missing = vec![3];
        look(&mut since, 1_000, both);
        for at_ms in [2_000, 3_000] {
            look(&mut since, at_ms, one_silent.clone());
        }
        let low = since.details().iter().filter(|it| it.code == FindingCode::DiskLow);
        assert_eq!(
            low.map(|it| it.object_texts().join(", ")).collect::<Vec<_>>(),
            ["node 2, node 3", "node 2"]
        );
    }

    #[test]
    fn a_code_has_its_worst_severity_until_its_source_is_read_again() {
        let (mut since, snapshot) = (Since::default(), with_a_full_disk());
        let mut report = health(&snapshot);
        report.findings.insert(0, Finding { severity: Severity::Critical, ..report.findings[0].clone() });
        since.note(&report, &snapshot);
        assert_eq!(since.findings()["disk_low"], Severity::Critical);
        since.note(&health(&snapshot), &local_only(snapshot.clone()));
        assert_eq!(since.findings()["disk_low"], Severity::Critical);
        since.note(&health(&snapshot), &snapshot);
        assert_eq!(since.findings()["disk_low"], Severity::Warning);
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
        assert_eq!(verdicts(&since), [(50_000, Verdict::Critical), (20_000, Verdict::Healthy)]);
    }

    #[test]
    fn the_changes_that_wait_are_bounded() {
        let mut since = Since::default();
        for n in 0..3000 {
            look(&mut since, n, if n % 2 == 0 { without_node_3() } else { cluster_snapshot() });
        }
        assert_eq!((since.take_changes().len(), since.take_changes().len()), (MOST, 0));
    }

    #[test]
    fn a_restarted_node_learns_from_a_peer_when_a_state_began() {
        let (mut peer, mut since) = (Since::default(), Since::default());
        look(&mut peer, 1_000, with_a_full_disk());
        look(&mut since, 60_000, with_a_full_disk());
        since.backdate(&peer.take_changes()[0], 50_000);
        let report = look(&mut since, 61_000, with_a_full_disk());
        assert_eq!((report.since_ms, report.findings[0].since_ms), (Some(1_000), Some(1_000)));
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
                report.sorting_overdue_ms = u64::MAX;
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
            assert_eq!(is_found, finding.code.source() == FindingSource::Local, "{}", finding.code);
        }
    }
}
