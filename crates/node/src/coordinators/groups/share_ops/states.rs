//! The delivery state of whole share groups, and the views, metrics and findings that follow from it.
//!
//! Must never: report a sum that lacks a partition whose leader did not respond.

use std::collections::{BTreeMap, HashMap};

use crate::base::metrics::ShareMetrics;
use chronik_admin_types::v1::{GroupPartition, ShareDetail, SharePartition};
use chronik_cluster::calls::Timeouts;
use chronik_coordinator::GroupReport;
use chronik_kafka::backend::ShareSettings;
use chronik_status::{ShareGroupReport, StuckGroupReport};
use chronik_util::units::count;

use super::leader::{Action, ShareReply, ShareStatus};
use crate::base::errors::{ServiceError, leaderless};
use crate::coordinators::groups::offsets::stuck_on;
use crate::coordinators::groups::{ConsumerGroups, GroupRange, RecordCount};

/// The most ranges in flight in the description of a group. Its partitions get equal parts, and at least one.
pub(crate) const MAX_IN_FLIGHT: usize = 4_000;
/// How long health mentions a discarded record, in milliseconds.
const DISCARD_REPORTED_MS: i64 = 24 * 60 * 60 * 1000;

pub(crate) type SharesByGroup = HashMap<String, GroupShares>;

/// The status of a share group by topic and partition; `None` where the leader did not respond.
#[derive(Debug, Default)]
pub(crate) struct GroupShares(BTreeMap<(String, i32), Option<ShareStatus>>);

impl ConsumerGroups {
    /// Returns the state of the share groups among `reports`, and adds their start offsets and pauses to the reports.
    pub(crate) async fn gather_shares(
        &self,
        mut reports: Vec<&mut GroupReport>,
        max_in_flight: usize,
        timeouts: Timeouts,
    ) -> SharesByGroup {
        let image = self.context.metadata.image();
        reports.retain(|report| report.is_share_group);
        let mut actions = Vec::new();
        for report in &mut reports {
            for partitions in [&mut report.share_partitions, &mut report.added_partitions] {
                partitions.retain(|(topic, partition)| image.group_of(topic, *partition).is_some());
            }
            let ranges = (max_in_flight / report.share_partitions.len().max(1)).max(1);
            for (topic, partition) in report.share_partitions.iter().chain(&report.added_partitions) {
                actions.push((report.group.as_str(), topic.as_str(), *partition, Action::Status(ranges)));
            }
        }
        let mut replies = self.at_leaders(actions, timeouts).await.into_iter();
        let mut status = |at: &(String, i32)| {
            let ShareReply::Status(mut status) = replies.next()?? else { return None };
            (status.partition.topic, status.partition.partition) = at.clone();
            Some(*status)
        };
        let each = reports.into_iter().map(|report| {
            let partitions = report.share_partitions.iter().chain(&report.added_partitions);
            let mut shares = GroupShares(partitions.map(|at| (at.clone(), status(at))).collect());
            shares.start_at_zero(&report.added_partitions);
            shares.complete(report);
            (report.group.clone(), shares)
        });
        each.collect()
    }

    pub(crate) async fn shares_of(
        &self,
        report: &mut GroupReport,
        max_in_flight: usize,
    ) -> Option<GroupShares> {
        self.gather_shares(vec![report], max_in_flight, Timeouts::DEFAULT).await.into_values().next()
    }

    /// Lowers the counts of share groups by the records in their ranges that they have finished. A group that has not fetched
    /// a partition yet has no state there, so its count stays.
    pub(crate) async fn omit_finished_records(&self, ranges: &[GroupRange<'_>], counts: &mut [RecordCount]) {
        let (mut actions, mut affected) = (Vec::new(), Vec::new());
        for (range, count) in ranges.iter().zip(counts) {
            if range.report.is_share_group && count.records > 0 {
                let action = Action::Skip { offsets: range.offsets.clone(), only: None, dry_run: true };
                actions.push((range.report.group.as_str(), range.topic, range.partition, action));
                affected.push(count);
            }
        }
        for (count, reply) in affected.into_iter().zip(self.at_leaders(actions, Timeouts::ONCE).await) {
            if let Some(ShareReply::Skipped(unfinished)) = reply {
                count.records = count.records.min(unfinished as i64);
            }
        }
    }

    /// Adds a share group's start offsets to its report, or fails if one in these topics is unknown. Returns the number of
    /// finished records after them.
    pub(crate) async fn add_start_offsets(
        &self,
        report: &mut GroupReport,
        topics: Option<&[String]>,
    ) -> Result<u64, ServiceError> {
        let shares = self.with_start_offsets(report, topics).await?;
        Ok(shares.0.values().flatten().map(|status| status.finished).sum())
    }

    /// Like [`Self::add_start_offsets`], but returns the whole state.
    pub(super) async fn with_start_offsets(
        &self,
        report: &mut GroupReport,
        topics: Option<&[String]>,
    ) -> Result<GroupShares, ServiceError> {
        for partitions in [&mut report.share_partitions, &mut report.added_partitions] {
            partitions.retain(|(topic, _)| topics.is_none_or(|topics| topics.contains(topic)));
        }
        let Some(shares) = self.shares_of(report, 0).await else { return Ok(GroupShares::default()) };
        report.offsets = shares.offsets(|status| status.start_offset);
        shares.require_all().map(|()| shares)
    }
}

impl GroupShares {
    fn partitions(&self) -> impl Iterator<Item = &SharePartition> {
        self.0.values().flatten().map(|status| &status.partition)
    }

    fn status(&self, partition: &GroupPartition) -> Option<&ShareStatus> {
        self.0.get(&(partition.topic.clone(), partition.partition))?.as_ref()
    }

    /// The partitions whose leader did not respond.
    pub(crate) fn silent(&self) -> impl Iterator<Item = &(String, i32)> {
        self.0.iter().filter(|(_, status)| status.is_none()).map(|(partition, _)| partition)
    }

    fn unavailable(&self) -> impl Iterator<Item = String> {
        self.silent().map(|(topic, index)| format!("{topic}-{index}"))
    }

    pub(super) fn require_all(&self) -> Result<(), ServiceError> {
        self.unavailable().next().map_or(Ok(()), |name| Err(leaderless(&name)))
    }

    /// An added partition gets its state at a member's next heartbeat. Its whole log is the backlog until then.
    fn start_at_zero(&mut self, added: &[(String, i32)]) {
        for at in added {
            if let Some(Some(status)) = self.0.get_mut(at)
                && status.start_offset.is_none()
            {
                (status.start_offset, status.lag) =
                    (Some(0), status.lag.filter(|_| status.auto_offset == Some(0)));
            }
        }
    }

    /// An unknown start offset becomes -1, so that the preview of a deletion counts all records as unread.
    fn offsets(&self, offset: fn(&ShareStatus) -> Option<i64>) -> Vec<(String, i32, i64)> {
        let offsets = self.0.iter().filter_map(|((topic, index), status)| {
            Some((topic.clone(), *index, status.as_ref().map_or(Some(-1), offset)?))
        });
        offsets.collect()
    }

    fn complete(&self, report: &mut GroupReport) {
        report.offsets = self.offsets(|status| status.start_offset.or(status.auto_offset));
        report.paused =
            self.partitions().filter(|p| p.paused).map(|p| (p.topic.clone(), p.partition)).collect();
        report.is_paused = !self.0.is_empty() && report.paused.len() == self.0.len();
    }

    /// Corrects a position that was derived from the start offset alone, at which `markers` offsets without records follow.
    pub(crate) fn refine(&self, position: GroupPartition, markers: i64) -> GroupPartition {
        let status = self.status(&position);
        // Only the first of those offsets is known to be unfinished, and the leader may have omitted it.
        let unfinished =
            |status: &ShareStatus| status.lag.map(|lag| (lag - (markers.min(1) - status.gaps).max(0)).max(0));
        let lag = status.and_then(|status| unfinished(status).into_iter().chain(position.lag).min());
        GroupPartition {
            lag,
            is_upper_bound: position.is_upper_bound && lag > Some(0),
            first_unread_ms: position.first_unread_ms.filter(|_| lag > Some(0)),
            expiring: position.expiring.filter(|_| lag > Some(0)).map(|mut expiring| {
                expiring.records = expiring.records.min(lag.unwrap_or(0));
                expiring
            }),
            committed_since_ms: status.and_then(|status| status.since_ms),
            member_id: status.and_then(|status| status.partition.in_flight.first()?.member_id.clone()),
            ..position
        }
    }

    /// The first record of each window that has passed waiting records, if it has been delivered.
    pub(crate) fn window_starts(&self) -> BTreeMap<String, i64> {
        let starts = self.0.iter().filter_map(|((topic, index), status)| {
            let status = status.as_ref()?;
            let start = status.window_start.filter(|start| Some(*start) > status.start_offset)?;
            let mut ranges = status.partition.in_flight.iter();
            // A leader of version 2.5 reports only the oldest ranges.
            (status.partition.window_full
                || ranges.any(|it| (it.first_offset..=it.last_offset).contains(&start)))
            .then(|| (format!("{topic}-{index}"), start))
        });
        starts.collect()
    }

    /// The partitions in which members hold records.
    pub(super) fn with_locks(&self) -> impl Iterator<Item = &(String, i32)> {
        self.0
            .iter()
            .filter(|(_, status)| status.as_ref().is_some_and(|it| it.partition.acquired > 0))
            .map(|(at, _)| at)
    }

    /// The partition that the group is stuck on. A slow record does not count while the others are still delivered.
    pub(crate) fn stuck_on(&self, positions: &[GroupPartition], now_ms: i64) -> Option<String> {
        let stuck_if = |condition: fn(&ShareStatus) -> bool| {
            let applies =
                |p: &&GroupPartition| self.status(p).is_some_and(|it| !it.partition.paused && condition(it));
            stuck_on(positions.iter().filter(applies), now_ms)
        };
        let is_idle = |it: &ShareStatus| {
            it.partition.acquired == 0
                && it.lag.is_none_or(|lag| lag.unsigned_abs() > it.delayed + it.partition.archiving)
        };
        stuck_if(|it| it.partition.window_full).or_else(|| stuck_if(is_idle))
    }

    /// What health reports about the group.
    pub(crate) fn findings(
        &self,
        report: &GroupReport,
        positions: &[GroupPartition],
        now_ms: i64,
    ) -> (Option<StuckGroupReport>, Option<ShareGroupReport>) {
        let (mut stuck, mut share) = (None, ShareGroupReport::default());
        if let Some(name) = self.stuck_on(positions, now_ms)
            && let Some(position) = positions.iter().find(|p| name == format!("{}-{}", p.topic, p.partition))
        {
            let at = (position.topic.clone(), position.partition);
            let has_consumer = report.members.iter().any(|member| member.assignment.contains(&at));
            if let Some(status) = self.status(position).filter(|it| has_consumer && it.partition.window_full)
            {
                share.blocking_record =
                    Some(format!("{name} at offset {}", status.window_start.unwrap_or(position.committed)));
            } else {
                stuck = Some(StuckGroupReport { group: report.group.clone(), partition: name, has_consumer });
            }
        }
        share.dead_letter_error = self.partitions().find_map(|p| p.dead_letter_error.clone());
        if self.partitions().any(|p| p.last_discarded_ms > Some(now_ms - DISCARD_REPORTED_MS)) {
            let bound = if self.unavailable().next().is_some() { "at least " } else { "" };
            share.discarded =
                Some(format!("{bound}{}", count(self.partitions().map(|p| p.discarded).sum(), "record")));
        }
        let is_notable = share != ShareGroupReport::default();
        (stuck, is_notable.then(|| ShareGroupReport { group: report.group.clone(), ..share }))
    }

    pub(crate) fn metrics(&self, topic: &str) -> Option<ShareMetrics> {
        let mut sum = ShareMetrics::default();
        for (_, status) in self.0.range((topic.to_owned(), 0)..=(topic.to_owned(), i32::MAX)) {
            let partition = &status.as_ref()?.partition;
            sum.acquired += partition.acquired;
            sum.archiving += partition.archiving;
            sum.full_windows += u64::from(partition.window_full);
            for (cause, records) in &partition.discarded_total {
                *sum.discarded.entry(cause.clone()).or_default() += records;
            }
        }
        Some(sum)
    }

    pub(crate) fn into_detail(self, settings: &ShareSettings) -> ShareDetail {
        let unavailable = self.unavailable().collect();
        ShareDetail {
            delivery_count_limit: settings.delivery_count_limit,
            lock_duration_ms: settings.lock_duration.as_millis() as u64,
            max_record_locks: settings.max_record_locks,
            dead_letter_topic: settings.dead_letter_topic.as_deref().map(str::to_owned),
            partitions: self.0.into_values().flatten().map(|status| status.partition).collect(),
            unavailable,
        }
    }
}

#[cfg(test)]
mod tests {
    use chronik_coordinator::MemberReport;

    use super::*;

    fn shares(partition: SharePartition) -> GroupShares {
        let status = ShareStatus {
            start_offset: Some(17),
            lag: Some(40),
            since_ms: Some(0),
            partition,
            ..ShareStatus::default()
        };
        GroupShares([(("jobs".into(), 0), Some(status))].into())
    }

    fn position(shares: &GroupShares, partition: i32) -> GroupPartition {
        let json = serde_json::json!({ "topic": "jobs", "partition": partition, "committed": 17, "lag": 99, "first_unread_ms": 0 });
        shares.refine(serde_json::from_value(json).unwrap(), 0)
    }

    #[test]
    fn a_slow_record_is_a_finding_only_after_it_has_filled_the_window_for_a_minute() {
        let member = MemberReport {
            member_id: "m".into(),
            instance_id: None,
            client_id: "c".into(),
            host: "h".into(),
            assignment: vec![("jobs".into(), 0)],
        };
        let findings = |partition, members, now_ms| {
            let report = GroupReport { members: vec![member.clone(); members], ..GroupReport::default() };
            let shares = shares(partition);
            let (stuck, share) = shares.findings(&report, &[position(&shares, 0)], now_ms);
            (stuck.map(|stuck| stuck.has_consumer), share.and_then(|share| share.blocking_record))
        };
        let full = || SharePartition { window_full: true, acquired: 1, ..SharePartition::default() };
        assert_eq!(findings(full(), 1, 60_000), (None, Some("jobs-0 at offset 17".into())));
        assert_eq!(findings(full(), 1, 59_000), (None, None));
        assert_eq!(findings(SharePartition { window_full: false, ..full() }, 1, 60_000), (None, None));
        assert_eq!(findings(SharePartition { paused: true, ..full() }, 1, 60_000), (None, None));
        assert_eq!(findings(full(), 0, 60_000), (Some(false), None), "it has no members");
        assert_eq!(
            findings(SharePartition::default(), 1, 60_000),
            (Some(true), None),
            "its member does not fetch"
        );
    }

    #[test]
    fn a_silent_leader_leaves_backlog_metrics_and_pause_unknown() {
        let mut shares = shares(SharePartition { paused: true, acquired: 3, ..SharePartition::default() });
        assert_eq!(shares.metrics("jobs").unwrap().acquired, 3);
        shares.0.insert(("jobs".into(), 1), None);
        let mut report = GroupReport::default();
        shares.complete(&mut report);
        assert_eq!(report.offsets, [("jobs".into(), 0, 17), ("jobs".into(), 1, -1)]);
        assert_eq!((position(&shares, 0).lag, position(&shares, 1).lag), (Some(40), None));
        assert_eq!((shares.metrics("jobs"), report.is_paused), (None, false));
        assert_eq!(shares.require_all().unwrap_err().code.as_str(), "leaderless");
    }
}
