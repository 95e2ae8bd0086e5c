//! Lists and describes the groups of the whole cluster, from the reports of their coordinators.
//!
//! Must never: invent a lag. What a leader did not report is absent.

use std::collections::{BTreeSet, HashMap};

use chronik_admin_types::ErrorCode::UnknownGroup;
use chronik_admin_types::v1::{
    GroupInfo, GroupList, GroupMember, GroupPartition, GroupSummary, IsolationLevel, MemberTasks,
    StreamsDetail, Subtopology,
};
use chronik_cluster::calls::Timeouts;
use chronik_cluster::now_ms;
use chronik_coordinator::{
    GroupReport, GroupSelection, MemberReport, StreamsReport, SubtopologyReport, TasksReport,
};
use chronik_metadata::{BrokerId, CONSUMER_OFFSETS, MetadataImage, SAFEGUARD_LEVEL};
use chronik_status::consumers::{Assessment, Gravity};
use chronik_util::nearest;

use super::assessments::{find_stuck, unpaused};
use super::backlog::Unread;
use super::bounds::PartitionStates;
use super::offsets::{lags, stuck_on};
use super::queries::no_coordinator;
use super::requests::{ListIn, ListSelected};
use super::share_ops::{GroupShares, MAX_IN_FLIGHT, SharesByGroup};
use super::{ConsumerGroups, steering, visible};
use crate::base::caller::Caller;
use crate::base::errors::{ServiceError, shortened, unknown};
use crate::data::group_config::share_settings;

impl ConsumerGroups {
    /// The groups of all coordinators that answer, with their lags.
    pub async fn list_groups(&self) -> GroupList {
        let image = self.context.metadata.image();
        let (mut found, missing_nodes) = self.coordinator_reports().await;
        let shares =
            self.gather_shares(found.iter_mut().map(|(_, report)| report).collect(), 0, Timeouts::ONCE).await;
        let states = self.partition_states(&image, found.iter().map(|(_, report)| report)).await;
        let summary = |(node, report): &(BrokerId, GroupReport), assessments: Option<&[Assessment]>| {
            let shares = shares.get(&report.group);
            summary(report, *node, &partitions(&image, report, &states, shares), shares, assessments)
        };
        let mut groups: Vec<GroupSummary> = found.iter().map(|group| summary(group, None)).collect();
        let is_doubtful = |it: &GroupSummary| it.stuck_on.is_some() && it.members > 0;
        let coordinators: BTreeSet<_> =
            groups.iter().filter(|it| is_doubtful(it)).map(|it| it.coordinator).collect();
        let (assessments, _unknown) = self.assessments(Vec::from_iter(coordinators), None).await;
        for (listed, group) in groups.iter_mut().zip(&found).filter(|(listed, _)| is_doubtful(listed)) {
            *listed = summary(group, assessments.get(&listed.coordinator).map(Vec::as_slice));
        }
        groups.sort_by(|a, b| a.group.cmp(&b.group));
        let mut share_groups: Vec<_> = shares.into_keys().collect();
        share_groups.sort();
        let streams = found.into_iter().filter(|(_, report)| report.streams.is_some());
        let mut streams_groups: Vec<_> = streams.map(|(_, report)| report.group).collect();
        streams_groups.sort();
        GroupList { groups, missing_nodes, share_groups, streams_groups }
    }

    /// Like [`Self::coordinator_reports`], with the start offsets of share groups as their offsets. The missing
    /// nodes include those of the partitions whose start offset is unknown.
    pub async fn group_reports(&self) -> (Vec<(BrokerId, GroupReport)>, Vec<BrokerId>) {
        self.selected_group_reports(None).await
    }

    /// Like [`Self::group_reports`], with the selected groups. Beside nodes of version 2.6, it returns all groups.
    pub async fn selected_group_reports(
        &self,
        selection: Option<GroupSelection>,
    ) -> (Vec<(BrokerId, GroupReport)>, Vec<BrokerId>) {
        let selection = selection.filter(|_| self.context.metadata.image().level() >= SAFEGUARD_LEVEL);
        let (mut reports, missing_nodes) = self.query_reports(selection).await;
        let all = reports.iter_mut().map(|(_, report)| report).collect();
        let shares = self.gather_shares(all, 0, Timeouts::DEFAULT).await;
        let silent = shares.values().flat_map(GroupShares::silent);
        let silent: Vec<_> =
            silent.filter_map(|(topic, index)| self.context.metadata.group_of(topic, *index)).collect();
        let mut missing = self.context.missing_nodes(&silent);
        missing.extend(missing_nodes);
        (reports, Vec::from_iter(missing))
    }

    /// What the coordinators know of their groups, and the nodes whose groups may be missing.
    pub async fn coordinator_reports(&self) -> (Vec<(BrokerId, GroupReport)>, Vec<BrokerId>) {
        self.query_reports(None).await
    }

    async fn query_reports(
        &self,
        selection: Option<GroupSelection>,
    ) -> (Vec<(BrokerId, GroupReport)>, Vec<BrokerId>) {
        let lacks_topic = self.context.metadata.image().topic(CONSUMER_OFFSETS).is_none();
        // The topic may exist although this node does not know it yet.
        if lacks_topic && self.context.current_image().await.is_err() {
            return (
                Vec::new(),
                self.context.members().into_iter().filter(|id| *id != self.context.id()).collect(),
            );
        }
        // The dashboard lists groups all the time, and must not wait for elections that cannot succeed.
        let timeouts =
            if self.context.metadata.hears_a_majority() { Timeouts::DEFAULT } else { Timeouts::ONCE };
        let (reports, silent) = match selection {
            Some(selection) => {
                let request = |led| ListSelected(led, selection.clone());
                self.query_coordinators(timeouts, request, |it: &GroupReport| &it.group).await
            }
            None => self.query_coordinators(timeouts, ListIn, |it: &GroupReport| &it.group).await,
        };
        (reports, Vec::from_iter(self.context.missing_nodes(&silent)))
    }

    /// Reports a group's members, lag and assessments, without the topics that are hidden from the caller.
    pub async fn describe_group(&self, group: &str, caller: &Caller) -> Result<GroupInfo, ServiceError> {
        let image = self.context.metadata.image();
        let whole = self.whole_group_report(group, caller).await?;
        let hidden_partitions = visible::hidden_partitions(&whole, caller);
        let mut report = visible::for_caller(whole, caller);
        let coordinator = self.coordinator_of(group).ok_or_else(no_coordinator)?;
        let shares = self.shares_of(&mut report, MAX_IN_FLIGHT).await;
        let states = self.partition_states(&image, [&report]).await;
        let partitions = partitions(&image, &report, &states, shares.as_ref());
        let streams = report.streams.take().map(|streams| streams_detail(streams, &report.members));
        let is_used = !report.members.is_empty() || lags(&partitions).0 != Some(0);
        let coordinators = Vec::from_iter((is_used && !report.is_share_group).then_some(coordinator));
        let mut assessments = self.assessments(coordinators, Some(group)).await.0.remove(&coordinator);
        if let Some(all) = &mut assessments {
            all.retain(|it| {
                it.partition.is_empty() || caller.is_allowed(|view| view.sees_partition(&it.partition))
            });
        }
        let summary = summary(&report, coordinator, &partitions, shares.as_ref(), assessments.as_deref());
        let described = |is_observation| {
            let all = assessments.iter().flatten().filter(|it| {
                it.gravity != Gravity::Stuck || summary.stuck_on.is_some() || partitions.is_empty()
            });
            let selected = all.filter(|it| (it.gravity == Gravity::Observation) == is_observation);
            selected.map(|it| it.diagnosis.clone()).collect()
        };
        let (diagnoses, observations) = (described(false), described(true));
        let protocol = if report.is_share_group {
            "share".to_owned()
        } else if report.is_consumer_group {
            format!("consumer:{}", report.protocol)
        } else if streams.is_some() {
            format!("streams:{}", report.protocol)
        } else {
            report.protocol
        };
        let members_detail = report.members.into_iter().map(member).collect();
        let window_starts = shares.as_ref().map_or_default(GroupShares::window_starts);
        let share =
            shares.map(|shares| shares.into_detail(&share_settings(&self.context.config, &image, group)));
        Ok(GroupInfo {
            protocol,
            members_detail,
            partitions,
            share,
            streams,
            window_starts,
            diagnoses,
            observations,
            hidden_partitions,
            isolation_level: states.levels.get(group).copied(),
            ..GroupInfo::new(summary)
        })
    }

    /// The partitions in which the groups that this node coordinates have committed offsets, by group. `None` while they are not
    /// known: a group's partition may be loading.
    pub(crate) async fn coordinated_partitions(
        &self,
    ) -> Option<(Vec<(GroupReport, Vec<GroupPartition>)>, SharesByGroup)> {
        let image = self.context.metadata.image();
        let mut reports = self.coordinator.report().await.ok()?;
        let shares = self.gather_shares(reports.iter_mut().collect(), 0, Timeouts::ONCE).await;
        let states = self.partition_states(&image, &reports).await;
        let each: Vec<_> = reports
            .iter()
            .map(|report| partitions(&image, report, &states, shares.get(&report.group)))
            .collect();
        Some((reports.into_iter().zip(each).collect(), shares))
    }

    /// The coordinator's report of a group that must exist.
    pub async fn group_report(&self, group: &str, caller: &Caller) -> Result<GroupReport, ServiceError> {
        self.whole_group_report(group, caller).await.map(|report| visible::for_caller(report, caller))
    }

    /// Like [`Self::group_report`], with the topics that are hidden from the caller.
    pub(super) async fn whole_group_report(
        &self,
        group: &str,
        caller: &Caller,
    ) -> Result<GroupReport, ServiceError> {
        match self.find_group(group, Timeouts::DEFAULT).await? {
            Some(report) => Ok(report),
            None => Err(self.unknown_group(group, caller).await),
        }
    }

    pub(super) async fn unknown_group(&self, group: &str, caller: &Caller) -> ServiceError {
        let (known, _missing_nodes) = self.coordinator_reports().await;
        let mut names: Vec<&str> = known.iter().map(|(_, report)| report.group.as_str()).collect();
        names.sort_unstable();
        names.retain(|name| caller.sees_group(name));
        let detail = format!("group '{}' does not exist", shortened(group));
        unknown(UnknownGroup, detail, nearest(group, &names), "chronikctl group list")
    }
}

fn partitions(
    image: &MetadataImage,
    report: &GroupReport,
    states: &PartitionStates,
    shares: Option<&GroupShares>,
) -> Vec<GroupPartition> {
    let assigned = report.members.iter().flat_map(|m| m.assignment.iter().map(|at| (at, &m.member_id)));
    let readers: HashMap<(&str, i32), &String> =
        assigned.map(|((topic, partition), member)| ((topic.as_str(), *partition), member)).collect();
    let level = states.levels.get(&report.group).copied();
    // The backlog of a share group includes all records that wait, for whatever reason.
    let omits_held = level == Some(IsolationLevel::ReadCommitted) && shares.is_none();
    let shown = report.offsets.iter().enumerate().map(|(index, (topic, partition, committed))| {
        let group = image.group_of(topic, *partition);
        let bounds = group.and_then(|group| states.bounds.get(&group));
        let high_watermark = bounds.map(|b| b.high_watermark);
        // A group without members that has already lost records will not read the next ones either: no warning is needed.
        let is_abandoned = report.members.is_empty() && bounds.is_some_and(|b| *committed < b.log_start);
        let found = group.and_then(|group| states.unread.get(&(group, *committed)));
        let backlog = found.map_or_default(|found| found.backlog(level));
        let lag = bounds.map(|bounds| {
            let offsets = bounds.high_watermark - bounds.after(*committed).start;
            let held = if omits_held { backlog.held } else { 0 };
            // The log may have grown between the two requests.
            (backlog.records(offsets) - held).min(offsets)
        });
        let omits_aborted = level != Some(IsolationLevel::ReadUncommitted);
        let position = GroupPartition {
            topic: topic.clone(),
            partition: *partition,
            committed: *committed,
            high_watermark,
            lag,
            is_upper_bound: lag > Some(0) && !found.is_some_and(Unread::is_exact),
            aborted: found.map(Unread::aborted).filter(|aborted| omits_aborted && *aborted > 0),
            held: Some(backlog.held).filter(|held| *held > 0),
            first_unread_ms: backlog.written_ms,
            committed_since_ms: report.since_ms.get(index).copied(),
            expiring: backlog.expiring.filter(|_| !is_abandoned),
            member_id: readers.get(&(topic.as_str(), *partition)).map(ToString::to_string),
        };
        match shares {
            Some(shares) => shares.refine(position, backlog.markers),
            None => position,
        }
    });
    shown.collect()
}

fn summary(
    report: &GroupReport,
    coordinator: BrokerId,
    partitions: &[GroupPartition],
    shares: Option<&GroupShares>,
    assessments: Option<&[Assessment]>,
) -> GroupSummary {
    let (lag, max_lag) = lags(partitions);
    let topics: BTreeSet<&String> = partitions.iter().map(|p| &p.topic).collect();
    GroupSummary {
        group: report.group.clone(),
        state: steering::state(report),
        coordinator,
        members: report.members.len() as u64,
        topics: topics.into_iter().cloned().collect(),
        lag,
        max_lag,
        first_unread_ms: partitions.iter().filter_map(|p| p.first_unread_ms).min(),
        stuck_on: match (shares, assessments) {
            (Some(shares), _) => shares.stuck_on(partitions, now_ms()),
            (None, Some(all)) => find_stuck(report, partitions, all, now_ms()).map(|stuck| stuck.partition),
            (None, None) => stuck_on(unpaused(report, partitions), now_ms()),
        },
    }
}

fn streams_detail(report: StreamsReport, members: &[MemberReport]) -> StreamsDetail {
    let named =
        |tasks: Vec<(String, i32)>| tasks.iter().map(|(id, partition)| format!("{id}_{partition}")).collect();
    let member = |(tasks, member): (TasksReport, &MemberReport)| MemberTasks {
        member_id: member.member_id.clone(),
        process_id: tasks.process_id,
        active: named(tasks.active),
        standby: named(tasks.standby),
    };
    let subtopology =
        |SubtopologyReport { id, tasks, inputs, changelogs }| Subtopology { id, tasks, inputs, changelogs };
    StreamsDetail {
        problem: report.problem,
        subtopologies: report.subtopologies.into_iter().map(subtopology).collect(),
        members: report.members.into_iter().zip(members).map(member).collect(),
    }
}

fn member(member: MemberReport) -> GroupMember {
    let MemberReport { member_id, instance_id, client_id, host, assignment } = member;
    let assignment =
        assignment.into_iter().map(|(topic, partition)| format!("{topic}-{partition}")).collect();
    GroupMember { member_id, instance_id, client_id, host, assignment }
}
