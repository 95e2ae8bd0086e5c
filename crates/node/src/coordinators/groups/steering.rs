//! Pauses running groups and sets their offsets for operators, through the group's coordinator.

use std::collections::BTreeSet;

use chronik_admin_types::ErrorCode::{
    ClassicGroup, GroupChanged, GroupPaused, InvalidRequest, NotAShareGroup, NotStuck, NothingCommitted,
    NothingToSkip, OffsetMoved, StreamsGroup, UnstableOffsets, UnsteerableClient,
};
use chronik_admin_types::v1::{
    GroupPause, OffsetChange, OffsetsReport, PARTLY_PAUSED, PAUSED, PauseGroupRequest, ResetOffsetsRequest,
    ResetTo, SkipRecordsRequest,
};
use chronik_cluster::calls::Timeouts;
use chronik_coordinator::consumer::SteeringObstacle;
use chronik_coordinator::{GroupReport, LiveOffset, SteeringError};
use chronik_history::Consequences;
use serde::{Deserialize, Serialize};

use super::offsets::stuck_on;
use super::queries::{UNTIL_READY, no_coordinator};
use super::requests::Steer;
use super::reset::selection;
use super::{ConsumerGroups, visible};
use crate::base::caller::Caller;
use crate::base::errors::{
    ServiceError, conflict, invalid, leaderless, listed, partition_named, shortened, unavailable,
};
use crate::data::record_access::RecordAccess;

/// A change that the coordinator of a running group makes.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub enum SteeringCall {
    /// Pause or resume these partitions, or the whole group.
    Pause { partitions: Option<Vec<(String, i32)>>, pauses: bool },
    /// Set these offsets.
    SetOffsets(Vec<LiveOffset>),
}

/// Returns the state of a group as operators see it.
pub(super) fn state(report: &GroupReport) -> String {
    match (report.is_paused, report.paused.is_empty()) {
        (true, _) => PAUSED.to_owned(),
        (false, false) => PARTLY_PAUSED.to_owned(),
        (false, true) => report.state.clone(),
    }
}

/// Whether a partition of the group is paused.
pub(super) fn is_paused(report: &GroupReport, topic: &str, partition: i32) -> bool {
    report.is_paused
        || report
            .paused
            .binary_search_by(|(name, index)| (name.as_str(), *index).cmp(&(topic, partition)))
            .is_ok()
}

fn pause_of(report: &GroupReport) -> GroupPause {
    let name = |(topic, partition): &(String, i32)| format!("{topic}-{partition}");
    let held: BTreeSet<_> =
        report.members.iter().flat_map(|member| &member.assignment).chain(&report.revoking).collect();
    GroupPause {
        group: report.group.clone(),
        all: report.is_paused,
        partitions: report.paused.iter().map(name).collect(),
        still_held: held
            .into_iter()
            .filter(|(topic, partition)| is_paused(report, topic, *partition))
            .map(name)
            .collect(),
    }
}

impl ConsumerGroups {
    /// Reports which partitions are paused for a group.
    pub async fn paused(&self, group: &str, caller: &Caller) -> Result<GroupPause, ServiceError> {
        let report = self.group_report(group, caller).await?;
        if report.is_share_group { self.share_pause(report).await } else { Ok(pause_of(&report)) }
    }

    /// Pauses the selected partitions for a group, or resumes them if `pauses` is false.
    pub async fn pause(
        &self,
        group: &str,
        request: PauseGroupRequest,
        pauses: bool,
        caller: &Caller,
    ) -> Result<GroupPause, ServiceError> {
        let mut report = self.group_report(group, caller).await?;
        if report.is_share_group {
            return self.pause_shares(report, request, pauses, caller).await;
        }
        if !report.is_consumer_group {
            return Err(unsteerable(&report));
        }
        let partitions = match (request.topics.as_deref(), request.partitions.as_deref()) {
            (None, None) => None,
            (topics, partitions) => {
                let selected = selection(
                    &self.context.metadata.image(),
                    &[],
                    topics,
                    partitions,
                    ResetTo::Latest,
                    caller,
                )?;
                Some(selected.into_iter().map(|one| (one.topic, one.partition)).collect::<Vec<_>>())
            }
        };
        let mut paused: BTreeSet<_> = report.paused.drain(..).collect();
        match &partitions {
            None => (report.is_paused, paused) = (pauses, BTreeSet::new()),
            Some(_) if report.is_paused && !pauses => return Err(rejection(group, SteeringError::AllPaused)),
            Some(_) if report.is_paused => {}
            Some(selected) if pauses => paused.extend(selected.iter().cloned()),
            Some(selected) => paused = &paused - &selected.iter().cloned().collect(),
        }
        report.paused = paused.into_iter().collect();
        if !request.dry_run {
            self.steer(group, SteeringCall::Pause { partitions, pauses }).await?;
        }
        Ok(pause_of(&report))
    }

    /// Like [`Self::reset_offsets`], but also while the group has members.
    pub async fn reset_live_offsets(
        &self,
        group: String,
        request: ResetOffsetsRequest,
        caller: &Caller,
        consequences: &Consequences,
    ) -> Result<OffsetsReport, ServiceError> {
        let found = self.find_group(&group, Timeouts::DEFAULT).await?;
        let report = match found.map(|report| visible::for_caller(report, caller)) {
            Some(report) if !report.is_share_group => report,
            Some(report) if !report.members.is_empty() => {
                return self.reset_running_shares(report, request, caller).await;
            }
            _ => return self.reset_offsets(group, request, caller, consequences).await,
        };
        check_offsets_can_change(&report)?;
        let changes = self.plan_reset(&report, &request, caller).await?;
        if !request.dry_run {
            self.apply(&report, &changes, matches!(request.to, ResetTo::ShiftBy(_)), caller, consequences)
                .await?;
        }
        Ok(OffsetsReport { group, changes, creates_group: false, ..OffsetsReport::default() })
    }

    /// Moves a group past records of one partition: by default, of the partition in which it is stuck.
    pub async fn skip(
        &self,
        records: &RecordAccess,
        group: String,
        request: SkipRecordsRequest,
        caller: &Caller,
        consequences: &Consequences,
    ) -> Result<OffsetsReport, ServiceError> {
        let mut report = self.group_report(&group, caller).await?;
        check_offsets_can_change(&report)?;
        let (topic, partition) = match (request.topic, request.partition) {
            (Some(topic), Some(partition)) => (topic, partition),
            (None, None) => self.stuck_partition(&report, caller).await?,
            _ => {
                return Err(invalid(
                    InvalidRequest,
                    "topic and partition belong together",
                    "give both, or neither",
                ));
            }
        };
        let mut first = request.from;
        if report.is_share_group {
            let window_start = self.prepare_skip(&mut report, &topic, partition, caller).await?;
            first = first.or(window_start.filter(|_| request.through.is_none()));
        } else if first.is_some() {
            let detail = format!(
                "group '{}' has one offset in each partition, so it cannot keep earlier records",
                shortened(&group)
            );
            return Err(conflict(NotAShareGroup, detail, "name the last record to skip with --through"));
        }
        if first.zip(request.through).is_some_and(|(first, through)| first > through) {
            return Err(invalid(InvalidRequest, "from is greater than through", "give an ascending range"));
        }
        let committed = report.offsets.iter().find(|(name, index, _)| (name, *index) == (&topic, partition));
        let committed = committed.map_or(-1, |(_, _, offset)| *offset);
        let from = first.map_or(committed, |first| first.max(committed));
        if request.through.is_none() {
            self.check_position_is_known(&group, &topic, partition, from, caller).await?;
        }
        let from = from.max(0);
        let nothing = |why: String| {
            conflict(NothingToSkip, format!("{topic}-{partition} {why}"), "see chronikctl group describe")
        };
        let through = match request.through {
            Some(through) if through < from => {
                return Err(nothing(format!("is committed at offset {from}, which is past {through}")));
            }
            Some(through) => through,
            None => {
                let mut next = self.next_record(records, &report, (&topic, partition), from, caller).await?;
                if report.is_share_group && next != Some(from) {
                    next = self.resolve_gap(&group, (topic.clone(), partition), from, next, caller).await?;
                }
                next.ok_or_else(|| nothing("has no unread record that the group can receive now".into()))?
            }
        };
        let (topics, partitions, to) =
            (Some(vec![topic.clone()]), Some(vec![partition]), ResetTo::Offset(through.saturating_add(1)));
        let reset = ResetOffsetsRequest { topics, partitions, to, dry_run: request.dry_run, reason: None };
        let mut changes = self.plan_reset(&report, &reset, caller).await?;
        if changes.iter().any(|change| change.out_of_range.is_some()) {
            return Err(nothing(format!("has no offset {through}")));
        }
        let mut previewed = request.ranges;
        let ranges = if let (true, [change]) = (report.is_share_group, &mut *changes) {
            if request.dry_run && previewed.is_none() {
                previewed =
                    Some(self.unfinished_ranges(&group, &topic, partition, [from, through], caller).await?);
            }
            change.from = Some(from);
            self.skip_shares(&group, change, previewed.as_deref(), request.dry_run).await?;
            previewed
        } else if previewed.is_some_and(|ranges| ranges.iter().all(|[first, _]| from < *first)) {
            return Err(rejection(&group, SteeringError::OffsetMoved(topic, partition)));
        } else {
            if !request.dry_run {
                self.apply(&report, &changes, true, caller, consequences).await?;
            }
            Some(vec![[from, through]])
        };
        let (keeps_earlier, ranges) = (from > committed.max(0), ranges.filter(|_| request.dry_run));
        Ok(OffsetsReport { group, changes, keeps_earlier, ranges, ..OffsetsReport::default() })
    }

    /// Without a committed offset in the log, a group reads where its `auto.offset.reset` has put it, which may be the end.
    async fn check_position_is_known(
        &self,
        group: &str,
        topic: &str,
        partition: i32,
        committed: i64,
        caller: &Caller,
    ) -> Result<(), ServiceError> {
        let raft_group = partition_named(&self.context.metadata.image(), topic, partition, caller)?.group;
        let bounds = self.confirmed_bounds(&[raft_group], Timeouts::DEFAULT).await.complete();
        let bounds = bounds.map_err(|_| leaderless(&format!("{topic}-{partition}")))?[&raft_group];
        if committed >= bounds.log_start {
            return Ok(());
        }
        let cause = if committed < 0 { "no committed offset for" } else { "an offset before the start of" };
        let detail = format!(
            "group '{}' has {cause} {topic}-{partition}, so its next record is unknown",
            shortened(group)
        );
        Err(conflict(NothingCommitted, detail, "name the record's offset with --through"))
    }

    async fn stuck_partition(
        &self,
        report: &GroupReport,
        caller: &Caller,
    ) -> Result<(String, i32), ServiceError> {
        let group = &report.group;
        let detail = self.describe_group(group, caller).await?;
        // The operator may know that a consumer which keeps fetching hangs.
        let waiting = detail
            .partitions
            .iter()
            .filter(|p| detail.share.is_none() && !is_paused(report, &p.topic, p.partition));
        let now_ms = chronik_cluster::now_ms();
        let name = detail.summary.stuck_on.clone().or_else(|| stuck_on(waiting.clone(), now_ms));
        let stuck = detail.partitions.iter().find(|p| name == Some(format!("{}-{}", p.topic, p.partition)));
        let (group, hint) = (shortened(group), "name the partition, such as orders-3");
        let stuck = stuck.ok_or_else(|| {
            conflict(NotStuck, format!("group '{group}' is not stuck on any partition"), hint)
        })?;
        // One bad record stops all partitions of a consumer. It need not be in the one that has waited longest.
        let others =
            waiting.filter(|it| *it != stuck && it.member_id == stuck.member_id && it.lag != Some(0));
        let mut others: Vec<_> = others.map(|it| format!("{}-{}", it.topic, it.partition)).collect();
        if detail.share.is_none() {
            others.extend(self.uncommitted_partitions(report, stuck.member_id.as_deref()).await);
            others
                .extend((detail.hidden_partitions > 0).then(|| "a partition that the ACLs hide".to_owned()));
        }
        if !others.is_empty() {
            let names = [format!("{}-{}", stuck.topic, stuck.partition)].into_iter().chain(others);
            let detail = format!(
                "group '{group}' may be stuck on any of several partitions of one consumer: {}",
                listed(names).unwrap_or_default()
            );
            return Err(invalid(
                InvalidRequest,
                detail,
                "name the partition of the record that the consumer fails on",
            ));
        }
        Ok((stuck.topic.clone(), stuck.partition))
    }

    /// The partitions without a committed offset in which a member, or a group without members, may have met a record.
    async fn uncommitted_partitions(&self, report: &GroupReport, member_id: Option<&str>) -> Vec<String> {
        let image = self.context.metadata.image();
        let committed: BTreeSet<_> = report.offsets.iter().map(|(topic, index, _)| (topic, *index)).collect();
        let read: Vec<_> = if let Some(member) =
            report.members.iter().find(|it| Some(&*it.member_id) == member_id)
        {
            member.assignment.iter().map(|(topic, index)| (topic, *index)).collect()
        } else {
            let topics = BTreeSet::from_iter(committed.iter().map(|(topic, _)| *topic));
            let count = |topic| image.topic(topic).map_or(0, |it| it.partitions.len() as i32);
            topics.into_iter().flat_map(|topic| (0..count(topic)).map(move |index| (topic, index))).collect()
        };
        let with_group = |(topic, index): (&String, i32)| {
            let group = image.topic(topic)?.partitions.get(usize::try_from(index).ok()?)?.group;
            Some((group, format!("{topic}-{index}")))
        };
        let (groups, names): (Vec<_>, Vec<_>) =
            read.into_iter().filter(|it| !committed.contains(it)).filter_map(with_group).unzip();
        let bounds = self.confirmed_bounds(&groups, Timeouts::DEFAULT).await.complete().unwrap_or_default();
        let may_have_records = |group| bounds.get(group).is_none_or(|it| it.high_watermark > it.log_start);
        groups.iter().zip(names).filter(|(group, _)| may_have_records(*group)).map(|(_, name)| name).collect()
    }

    /// Stores new offsets. If they are `relative` to the committed ones, those must not have changed.
    async fn apply(
        &self,
        report: &GroupReport,
        changes: &[OffsetChange],
        relative: bool,
        caller: &Caller,
        consequences: &Consequences,
    ) -> Result<(), ServiceError> {
        if changes.is_empty() {
            return Ok(());
        }
        if !report.is_consumer_group {
            let offsets = changes
                .iter()
                .map(|change| (change.topic.clone(), change.partition, change.to, String::new()));
            return self.store_offsets(&report.group, offsets.collect(), false, caller, consequences).await;
        }
        let live = |change: &OffsetChange| LiveOffset {
            topic: change.topic.clone(),
            partition: change.partition,
            offset: change.to,
            expected: relative.then_some(change.from.unwrap_or(-1)),
        };
        self.steer(&report.group, SteeringCall::SetOffsets(changes.iter().map(live).collect())).await
    }

    async fn steer(&self, group: &str, call: SteeringCall) -> Result<(), ServiceError> {
        match self.query_coordinator(group, Steer(group.to_owned(), call), UNTIL_READY).await {
            Ok(Ok(result)) => result.map_err(|error| rejection(group, error)),
            Ok(Err(_)) | Err(_) => Err(unconfirmed()),
        }
    }

    /// Makes a change to a group that this node coordinates.
    pub(super) async fn steer_here(&self, group: String, call: SteeringCall) -> Result<(), SteeringError> {
        match call {
            SteeringCall::Pause { partitions, pauses } => {
                self.coordinator.pause(group, partitions, pauses).await
            }
            SteeringCall::SetOffsets(offsets) => self.coordinator.set_live_offsets(group, offsets).await,
        }
    }
}

fn check_offsets_can_change(report: &GroupReport) -> Result<(), ServiceError> {
    if !report.is_consumer_group && !report.is_share_group && !report.members.is_empty() {
        return Err(unsteerable(report));
    }
    let (cause, remedy) = match &report.steering_obstacle {
        None => return Ok(()),
        Some(SteeringObstacle::OwnPositions(client)) => (
            format!("client '{}' commits offsets but has never fetched one", shortened(client)),
            "stop its consumers first; if the application stores its own positions, change them there",
        ),
        Some(SteeringObstacle::AnonymousTransactions) => (
            "its transactions name no member, so old positions cannot be fenced".to_owned(),
            "stop its consumers first, or pass the consumer's group metadata to sendOffsetsToTransaction",
        ),
    };
    let detail = format!("group '{}' cannot be moved while it runs: {cause}", shortened(&report.group));
    Err(conflict(UnsteerableClient, detail, remedy))
}

/// The error for a classic group or a Streams group.
fn unsteerable(report: &GroupReport) -> ServiceError {
    if report.streams.is_none() {
        return rejection(&report.group, SteeringError::ClassicGroup);
    }
    let group = shortened(&report.group);
    let detail =
        format!("group '{group}' is a Streams group, whose tasks cannot be paused or moved while they run");
    conflict(StreamsGroup, detail, "stop the application instead")
}

fn unconfirmed() -> ServiceError {
    let remedy =
        "the change may have been made: see chronikctl group describe before you try again".to_owned();
    ServiceError { remedy, ..no_coordinator() }
}

fn rejection(group: &str, error: SteeringError) -> ServiceError {
    let group = shortened(group);
    match error {
        SteeringError::ClassicGroup => conflict(
            ClassicGroup,
            format!(
                "group '{group}' uses the classic protocol, in which the coordinator cannot take partitions from members"
            ),
            "stop its consumers instead, or run them with group.protocol=consumer",
        ),
        SteeringError::AllPaused => conflict(
            GroupPaused,
            format!("group '{group}' is paused as a whole, so single partitions cannot be resumed"),
            "resume the whole group, and pause the partitions that shall stay paused",
        ),
        SteeringError::OffsetMoved(topic, partition) => conflict(
            OffsetMoved,
            format!(
                "group '{group}' has committed another offset for {topic}-{partition} meanwhile; nothing was changed"
            ),
            "try again, or pause the group first",
        ),
        SteeringError::OpenTransaction(topic, partition) => unavailable(
            UnstableOffsets,
            format!(
                "an open transaction has an offset of group '{group}' for {topic}-{partition}; nothing was changed"
            ),
            "see chronikctl transaction list, and try again when it has ended",
        ),
        SteeringError::UnknownGroup => conflict(
            GroupChanged,
            format!("group '{group}' was deleted meanwhile"),
            "see chronikctl group list",
        ),
        SteeringError::UnknownPartition(topic, partition) => conflict(
            GroupChanged,
            format!("the group's coordinator does not know {topic}-{partition}"),
            "try again",
        ),
        SteeringError::Unavailable(_) => unconfirmed(),
    }
}
