//! Pauses a share group, skips its records and sets its start offsets while it runs. Each partition commits its own
//! change, so an error names the partitions that did not confirm.

use std::collections::BTreeSet;

use chronik_admin_types::ErrorCode::{NotSubscribed, NothingToSkip, TimedOut, TopicReadOnly};
use chronik_admin_types::v1::{
    GroupPause, OffsetChange, OffsetsReport, PauseGroupRequest, ResetOffsetsRequest, ResetTo,
};
use chronik_cluster::calls::Timeouts;
use chronik_coordinator::GroupReport;
use chronik_log::share::ShareState;
use chronik_metadata::{Topic, compaction};
use kafka_protocol::error::ResponseError;

use super::leader::{Action, ShareReply};
use super::states::GroupShares;
use crate::base::caller::Caller;
use crate::base::errors::{
    ErrorKind, ServiceError, conflict, leaderless, partition_named, shortened, topic_named,
};
use crate::coordinators::groups::ConsumerGroups;
use crate::coordinators::groups::reset::selection;
use crate::coordinators::share_partitions::SharePartitions;

/// The most partitions that an error names.
const MAX_NAMED: usize = 10;

impl ConsumerGroups {
    /// Returns the selected partitions of a share group, sorted; all of them by default.
    pub(super) fn own_partitions(
        &self,
        report: &GroupReport,
        topics: Option<&[String]>,
        partitions: Option<&[i32]>,
        caller: &Caller,
    ) -> Result<Vec<(String, i32)>, ServiceError> {
        let own: Vec<_> =
            report.share_partitions.iter().map(|(topic, index)| (topic.clone(), *index, 0)).collect();
        let mut selected =
            selection(&self.context.metadata.image(), &own, topics, partitions, ResetTo::Latest, caller)?;
        let own_topics: BTreeSet<_> = own.iter().map(|(topic, ..)| topic).collect();
        let mut foreign = selected.iter().filter(|it| it.committed.is_none());
        if let Some(it) = foreign.find(|it| partitions.is_some() || !own_topics.contains(&it.topic)) {
            let detail = format!(
                "share group '{}' does not read {}-{}",
                shortened(&report.group),
                it.topic,
                it.partition
            );
            return Err(conflict(NotSubscribed, detail, "see chronikctl group describe"));
        }
        selected.retain(|it| it.committed.is_some());
        Ok(selected.into_iter().map(|it| (it.topic, it.partition)).collect())
    }

    /// A restore or a standby would overwrite the change with the state from the backup.
    pub(super) fn check_not_restoring(
        &self,
        partitions: &[(String, i32)],
        caller: &Caller,
    ) -> Result<(), ServiceError> {
        let image = self.context.metadata.image();
        for (topic, index) in partitions {
            if partition_named(&image, topic, *index, caller)?.restoring.is_some() {
                let detail = format!("{topic}-{index} is read-only until it is restored or promoted");
                return Err(conflict(TopicReadOnly, detail, "see chronikctl backup status"));
            }
        }
        Ok(())
    }

    pub(super) async fn at_each_leader(
        &self,
        group: &str,
        partitions: &[(String, i32)],
        action: Action,
    ) -> Vec<Option<ShareReply>> {
        let actions =
            partitions.iter().map(|(topic, index)| (group, topic.as_str(), *index, action.clone())).collect();
        self.at_leaders(actions, Timeouts::DEFAULT).await
    }

    pub(crate) async fn share_pause(&self, mut report: GroupReport) -> Result<GroupPause, ServiceError> {
        let shares = self.shares_of(&mut report, 0).await.unwrap_or_default();
        shares.require_all()?;
        Ok(pause_of(&report, &shares, &report.paused.iter().collect()))
    }

    pub(crate) async fn pause_shares(
        &self,
        mut report: GroupReport,
        request: PauseGroupRequest,
        pauses: bool,
        caller: &Caller,
    ) -> Result<GroupPause, ServiceError> {
        let selected =
            self.own_partitions(&report, request.topics.as_deref(), request.partitions.as_deref(), caller)?;
        self.check_not_copied(&report.group, &selected, caller).await?;
        if pauses && selected.is_empty() {
            let detail = format!("share group '{}' has no partitions to pause", shortened(&report.group));
            return Err(conflict(NotSubscribed, detail, "see chronikctl group describe"));
        }
        if !request.dry_run {
            confirm(&selected, &self.at_each_leader(&report.group, &selected, Action::Pause(pauses)).await)?;
        }
        let shares = self.shares_of(&mut report, 0).await.unwrap_or_default();
        match shares.require_all() {
            Err(error) if !request.dry_run => {
                let detail = format!("the change is made, but the result is incomplete: {}", error.message);
                return Err(ServiceError::new(ErrorKind::TimedOut, TimedOut, detail, error.remedy));
            }
            known => known?,
        }
        let (paused, selected) = (BTreeSet::from_iter(&report.paused), BTreeSet::from_iter(&selected));
        Ok(pause_of(&report, &shares, &if pauses { &paused | &selected } else { &paused - &selected }))
    }

    /// Narrows a share group's report to one partition, with its start offset. Returns the first record of the window, if
    /// that has passed waiting records.
    pub(crate) async fn prepare_skip(
        &self,
        report: &mut GroupReport,
        topic: &str,
        partition: i32,
        caller: &Caller,
    ) -> Result<Option<i64>, ServiceError> {
        report.share_partitions =
            self.own_partitions(report, Some(&[topic.to_owned()]), Some(&[partition]), caller)?;
        report.added_partitions.clear();
        self.check_not_copied(&report.group, &report.share_partitions, caller).await?;
        let shares = self.with_start_offsets(report, None).await?;
        if report.offsets.is_empty() {
            let detail = format!(
                "share group '{}' has not fetched from {topic}-{partition} yet",
                shortened(&report.group)
            );
            return Err(conflict(NothingToSkip, detail, "use chronikctl group reset-offsets"));
        }
        Ok(shares.window_starts().into_values().next())
    }

    /// Returns the last offset of a skip of one record, if the log has no record at the offset `gap`. `next` is the first
    /// record after it.
    pub(crate) async fn resolve_gap(
        &self,
        group: &str,
        partition: (String, i32),
        gap: i64,
        next: Option<i64>,
        caller: &Caller,
    ) -> Result<Option<i64>, ServiceError> {
        let reply = self
            .at_each_leader(group, std::slice::from_ref(&partition), Action::Status(usize::MAX))
            .await
            .pop();
        let Some(ShareReply::Status(status)) = reply.flatten() else {
            return Err(leaderless(&name(&partition)));
        };
        // A record that was delivered before compaction removed it still holds up the window.
        if status.partition.in_flight.iter().any(|it| (it.first_offset..=it.last_offset).contains(&gap)) {
            return Ok(Some(gap));
        }
        let image = self.context.metadata.image();
        let is_compacted =
            compaction(topic_named(&image, &partition.0, caller)?, &self.context.topic_defaults()).is_some();
        // In other topics, the gap is a transaction marker, which nobody means to skip.
        let Some(next) = next.filter(|_| is_compacted) else { return Ok(next) };
        let detail =
            format!("{} has no record at offset {gap}, so the group passes it by itself", name(&partition));
        Err(conflict(NothingToSkip, detail, format!("to skip the next record, add --offsets {next}")))
    }

    /// Returns the committed state of a share group in a partition.
    pub(super) async fn exported_state(
        &self,
        group: &str,
        topic: &Topic,
        partition: i32,
    ) -> Result<ShareState, ServiceError> {
        let leaders = SharePartitions::new(self.context.clone());
        let exported = leaders.export(group, &[(topic.id, partition)]).await.pop();
        let state = exported.and_then(|result| ShareState::from_bytes(&result.ok()?.1?).ok());
        state.ok_or_else(|| leaderless(&format!("{}-{partition}", topic.name)))
    }

    /// Returns the first and the last offset of each range of unfinished records within these offsets.
    pub(crate) async fn unfinished_ranges(
        &self,
        group: &str,
        topic: &str,
        partition: i32,
        [first, last]: [i64; 2],
        caller: &Caller,
    ) -> Result<Vec<[i64; 2]>, ServiceError> {
        let image = self.context.metadata.image();
        let state = self.exported_state(group, topic_named(&image, topic, caller)?, partition).await?;
        let parts: Vec<_> = state.unfinished(first..last.saturating_add(1)).collect();
        let runs = parts.chunk_by(|one, next| one.end == next.start);
        Ok(runs.map(|run| [run[0].start, run[run.len() - 1].end - 1]).collect())
    }

    /// Discards the unfinished records that a change passes, and corrects its count of them. Records outside the
    /// `previewed` ranges stay.
    pub(crate) async fn skip_shares(
        &self,
        group: &str,
        change: &mut OffsetChange,
        previewed: Option<&[[i64; 2]]>,
        dry_run: bool,
    ) -> Result<(), ServiceError> {
        let partitions = [(change.topic.clone(), change.partition)];
        let only = previewed
            .map(|ranges| ranges.iter().map(|[first, last]| *first..last.saturating_add(1)).collect());
        let action = Action::Skip { offsets: change.from.unwrap_or(0)..change.to, only, dry_run };
        let replies = self.at_each_leader(group, &partitions, action).await;
        if let [Some(ShareReply::Skipped(records))] = *replies {
            change.skipped = records as i64;
        }
        confirm(&partitions, &replies)
    }

    /// Sets start offsets of a share group without members that this node coordinates, and creates it if necessary.
    pub(crate) async fn set_start_offsets_here(
        &self,
        group: &str,
        offsets: Vec<(String, i32, i64)>,
    ) -> Result<(), ResponseError> {
        let image = self.context.metadata.image();
        let by_id: Option<Vec<_>> = offsets
            .iter()
            .map(|(topic, index, offset)| Some(((image.topic(topic)?.id, *index), *offset)))
            .collect();
        self.coordinator.set_share_offsets(group, by_id.ok_or(ResponseError::UnknownTopicOrPartition)?).await
    }

    pub(crate) async fn reset_running_shares(
        &self,
        mut report: GroupReport,
        request: ResetOffsetsRequest,
        caller: &Caller,
    ) -> Result<OffsetsReport, ServiceError> {
        report.share_partitions =
            self.own_partitions(&report, request.topics.as_deref(), request.partitions.as_deref(), caller)?;
        report.added_partitions.clear();
        self.check_not_restoring(&report.share_partitions, caller)?;
        self.add_start_offsets(&mut report, None).await?;
        let mut changes = self.plan_reset(&report, &request, caller).await?;
        changes.retain(|it| report.share_partitions.binary_search(&(it.topic.clone(), it.partition)).is_ok());
        if !request.dry_run {
            let (mut partitions, mut actions) = (Vec::new(), Vec::new());
            for OffsetChange { topic, partition, to, .. } in &changes {
                partitions.push((topic.clone(), *partition));
                actions.push((report.group.as_str(), topic.as_str(), *partition, Action::Reset(*to)));
            }
            confirm(&partitions, &self.at_leaders(actions, Timeouts::DEFAULT).await)?;
        }
        Ok(OffsetsReport { group: report.group, changes, creates_group: false, ..OffsetsReport::default() })
    }
}

fn name((topic, partition): &(String, i32)) -> String {
    format!("{topic}-{partition}")
}

fn pause_of(report: &GroupReport, shares: &GroupShares, paused: &BTreeSet<&(String, i32)>) -> GroupPause {
    let all = !paused.is_empty() && paused.len() == report.share_partitions.len();
    GroupPause {
        group: report.group.clone(),
        all,
        partitions: if all { Vec::new() } else { paused.iter().copied().map(name).collect() },
        still_held: shares.with_locks().filter(|at| paused.contains(at)).map(name).collect(),
    }
}

pub(super) fn confirm(
    partitions: &[(String, i32)],
    replies: &[Option<ShareReply>],
) -> Result<(), ServiceError> {
    let mut silent =
        partitions.iter().zip(replies).filter(|(_, reply)| reply.is_none()).map(|(at, _)| name(at));
    let mut names: Vec<_> = silent.by_ref().take(MAX_NAMED).collect();
    names.extend(silent.next().map(|_| "…".to_owned()));
    if names.is_empty() {
        return Ok(());
    }
    let detail =
        format!("the leader of {} did not confirm the request; any other partitions did", names.join(", "));
    let remedy = "the change may have been made: see chronikctl group describe before you try again";
    Err(ServiceError::new(ErrorKind::TimedOut, TimedOut, detail, remedy))
}
