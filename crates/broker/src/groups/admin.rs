//! Consumer groups of the whole cluster, for operators. Their coordinators describe and change them; the leaders of the
//! partitions that they read say how far they are behind.
//!
//! One call between nodes serves all of this ([`GroupQuery`]). It is encoded as JSON, because people ask, and not for each
//! record.
//!
//! Must never: invent a lag. What a leader did not say is absent.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;
use std::time::Duration;

use chronik_common::admin::v1::{
    GroupAnswer, GroupDetail, GroupMember, GroupPartition, GroupSummary, Groups, OffsetChange, OffsetsAnswer,
    ResetOffsetsRequest, ResetTo,
};
use chronik_common::nearest;
use futures::future::join_all;
use kafka_protocol::error::ResponseError;
use serde::{Deserialize, Serialize};
use tokio::time::Instant;
use tracing::warn;

use super::ConsumerGroups;
use super::lags::Unread;
use super::offsets::{Bounds, Destination, destination, lags, stuck_on, unread};
use super::revisions::{OffsetsCall, OffsetsReply};
use super::steering::{self, SteeringCall};
use crate::context::LEADERSHIP_POLL;
use crate::errors::{
    ServiceError, conflict, invalid, partition_named, shortened, topic_named, unavailable, unknown,
};
use crate::records::Pipeline;
use chronik_cluster::calls::{CallError, JsonCall, Method};
use chronik_cluster::now_ms;
use chronik_coordinator::{GroupReport, MemberReport, SteeringError};
use chronik_kafka::backend::{OffsetQuery, OffsetSpec};
use chronik_metadata::{BrokerId, CONSUMER_OFFSETS, MetadataImage};
use chronik_raft::GroupId;
use chronik_raft::transport::LinkError;

/// How long to wait for a node's answer.
const WITHIN: Duration = Duration::from_secs(2);
/// How long a coordinator may take to be ready.
pub(super) const TIMEOUT: Duration = Duration::from_secs(10);

/// What one node asks of another about consumer groups.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum GroupQuery {
    /// All groups that the node coordinates.
    List,
    /// One group that the node coordinates.
    Describe(String),
    /// Set offsets of a group: topic, partition, offset.
    SetOffsets(String, Vec<(String, i32, i64)>),
    /// Like `SetOffsets`, with a metadata string for each offset. Nodes below feature level 11 do not
    /// understand this request.
    RestoreOffsets(String, Vec<(String, i32, i64, String)>),
    /// Read or change the offsets of a group. Nodes below feature level 12 do not understand this request.
    Offsets(String, OffsetsCall),
    /// Change a group that uses the consumer protocol, which only nodes of feature level 12 can have.
    Steer(String, SteeringCall),
    /// Store the offsets that a link has read, and whether it has read them for a promotion. Nodes below feature level 13
    /// do not understand this request.
    CopyOffsets(String, Vec<(String, i32, i64, String)>, bool),
    /// Delete a group.
    Delete(String),
    /// The log start offset and the high watermark of these partitions, as far as the node leads them.
    Bounds(Vec<GroupId>),
    /// Like `Bounds`, as far as the node can confirm that it leads. Older versions do not understand this request.
    ConfirmedBounds(Vec<GroupId>),
    /// What there is to read from these offsets on, in these partitions, as far as the node leads them. Older
    /// versions do not understand this request.
    Unread(Vec<(GroupId, i64)>),
}

/// The answer to a [`GroupQuery`].
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum GroupReply {
    Groups(Vec<GroupReport>),
    Changed,
    Steered(Result<(), SteeringError>),
    Offsets(OffsetsReply),
    Bounds(Vec<(GroupId, i64, i64)>),
    Unread(Vec<Unread>),
    /// An error code of the Kafka protocol.
    Refused(i16),
}

impl JsonCall for GroupQuery {
    const METHOD: Method = Method::Groups;
    type Reply = GroupReply;
}

/// Bounds of partitions, by their Raft group.
type BoundsByGroup = HashMap<GroupId, Bounds>;

/// What the leaders say of the partitions that groups read.
struct PartitionStates {
    bounds: BoundsByGroup,
    /// By partition and committed offset; only where there is something to read.
    unread: HashMap<(GroupId, i64), Unread>,
}

impl ConsumerGroups {
    /// The groups of all coordinators that answer, with their lags.
    pub(crate) async fn list_groups(&self) -> Groups {
        let image = self.context.metadata.image();
        let (found, missing_nodes) = self.group_reports().await;
        let states = self.partition_states(&image, found.iter().map(|(_, report)| report)).await;
        let summary = |(node, report): &(BrokerId, GroupReport)| {
            summary(report, *node, &partitions(&image, report, &states))
        };
        let mut groups: Vec<GroupSummary> = found.iter().map(summary).collect();
        groups.sort_by(|a, b| a.group.cmp(&b.group));
        Groups { groups, missing_nodes }
    }

    /// What the coordinators know of their groups, and the nodes that do not answer.
    pub(crate) async fn group_reports(&self) -> (Vec<(BrokerId, GroupReport)>, Vec<BrokerId>) {
        let image = self.context.metadata.image();
        let asked = image.brokers().keys().copied().map(|node| async move {
            let alive = self.context.liveness.is_alive(node);
            (node, if alive { self.ask_about_groups(node, GroupQuery::List).await } else { None })
        });
        let (mut found, mut missing_nodes) = (Vec::new(), Vec::new());
        for (node, reply) in join_all(asked).await {
            match reply {
                Some(GroupReply::Groups(reports)) => {
                    found.extend(reports.into_iter().map(|report| (node, report)));
                }
                _ => missing_nodes.push(node),
            }
        }
        (found, missing_nodes)
    }

    pub(crate) async fn describe_group(&self, group: &str) -> Result<GroupDetail, ServiceError> {
        let image = self.context.metadata.image();
        let (coordinator, report) = self.group_report(group).await?;
        let states = self.partition_states(&image, [&report]).await;
        let partitions = partitions(&image, &report, &states);
        Ok(GroupDetail {
            summary: summary(&report, coordinator, &partitions),
            protocol: if report.is_consumer_group {
                format!("consumer:{}", report.protocol)
            } else {
                report.protocol
            },
            members_detail: report.members.into_iter().map(member).collect(),
            partitions,
        })
    }

    /// The partitions in which the groups that this node coordinates have committed offsets, by group. `None` while they are not
    /// known: a group's partition may be loading.
    pub(crate) async fn coordinated_partitions(&self) -> Option<Vec<(GroupReport, Vec<GroupPartition>)>> {
        let image = self.context.metadata.image();
        let reports = self.coordinator.report().await.ok()?;
        let states = self.partition_states(&image, &reports).await;
        let each: Vec<_> = reports.iter().map(|report| partitions(&image, report, &states)).collect();
        Some(reports.into_iter().zip(each).collect())
    }

    pub(crate) async fn reset_offsets(
        &self,
        group: String,
        request: ResetOffsetsRequest,
    ) -> Result<OffsetsAnswer, ServiceError> {
        let existing = self.offsets_to_replace(&group, request.topics.is_some()).await?;
        let changes = self.plan_reset(&group, existing.as_deref().unwrap_or_default(), &request).await?;
        if !request.dry_run && !changes.is_empty() {
            let offsets =
                changes.iter().map(|c| (c.topic.clone(), c.partition, c.to, String::new())).collect();
            self.store_offsets(&group, offsets).await?;
        }
        Ok(OffsetsAnswer { creates_group: existing.is_none() && !changes.is_empty(), group, changes })
    }

    /// Returns where a reset takes the offsets of a group that has committed these.
    pub(super) async fn plan_reset(
        &self,
        group: &str,
        committed: &[(String, i32, i64)],
        request: &ResetOffsetsRequest,
    ) -> Result<Vec<OffsetChange>, ServiceError> {
        let (image, to) = (self.context.metadata.image(), request.to);
        let selected =
            selection(&image, committed, request.topics.as_deref(), request.partitions.as_deref(), to)?;
        let raft_groups: Vec<GroupId> = selected.iter().map(|s| s.group).collect();
        let bounds = self.confirmed_bounds(&raft_groups).await;
        let mut changes = Vec::with_capacity(selected.len());
        for one in selected {
            let name = format!("{}-{}", one.topic, one.partition);
            let Some(known) = bounds.get(&one.group).copied() else {
                let detail =
                    format!("the leader of {name} is not responding, so its log end offset is unknown");
                return Err(unavailable("leaderless", detail, "see chronikctl health, and try again"));
            };
            let found = match to {
                ResetTo::TimestampMs(time) => self.offset_at(&image, &one, time).await?,
                _ => None,
            };
            let Some(Destination { offset, out_of_range }) = destination(to, one.committed, known, found)
            else {
                let detail = format!("group '{group}' has no committed offset for {name} to shift");
                return Err(conflict(
                    "nothing_committed",
                    detail,
                    "reset it to earliest, latest or an offset",
                ));
            };
            changes.push(OffsetChange {
                topic: one.topic,
                partition: one.partition,
                from: one.committed,
                to: offset,
                skipped: one.committed.map_or(0, |committed| unread(committed, known.log_start, offset)),
                out_of_range,
            });
        }
        Ok(changes)
    }

    /// Sets offsets of a group, which need not exist: topic, partition, offset, metadata. Those that it has committed already stay, unless they are
    /// to be replaced. Returns whether it has all of them: one with members takes none.
    pub(crate) async fn put_offsets(
        &self,
        group: &str,
        mut offsets: Vec<(String, i32, i64, String)>,
        replaces: bool,
    ) -> bool {
        if let Err(error) = self.topics.ensure_state_topic(CONSUMER_OFFSETS).await {
            warn!(group, "cannot set its offsets: {error}");
            return false;
        }
        let deadline = Instant::now() + TIMEOUT;
        while Instant::now() < deadline {
            if let Some(coordinator) = self.coordinator_of(&self.context.metadata.image(), group) {
                match self.ask_about_groups(coordinator, GroupQuery::Describe(group.to_owned())).await {
                    Some(GroupReply::Groups(known)) => {
                        let committed = known.iter().flat_map(|report| &report.offsets);
                        let has: HashMap<_, _> =
                            committed.map(|(topic, partition, at)| ((topic, *partition), *at)).collect();
                        let is_new = |(topic, partition, offset, _): &(String, i32, i64, String)| {
                            has.get(&(topic, *partition)).is_none_or(|known| replaces && known != offset)
                        };
                        offsets.retain(is_new);
                        if offsets.is_empty() {
                            return true;
                        }
                        let call = if self.context.metadata.image().level()
                            >= chronik_metadata::OFFSET_RECORD_LEVEL
                        {
                            GroupQuery::RestoreOffsets(group.to_owned(), offsets.clone())
                        } else {
                            let plain = offsets
                                .iter()
                                .map(|(topic, partition, offset, _)| (topic.clone(), *partition, *offset));
                            GroupQuery::SetOffsets(group.to_owned(), plain.collect())
                        };
                        match self.ask_about_groups(coordinator, call).await {
                            Some(GroupReply::Changed) => return true,
                            Some(GroupReply::Refused(code)) if !is_retriable(code) => return false,
                            _ => {}
                        }
                    }
                    Some(GroupReply::Refused(code)) if !is_retriable(code) => return false,
                    // Its partition may have just got a leader.
                    _ => {}
                }
            }
            tokio::time::sleep(LEADERSHIP_POLL).await;
        }
        false
    }

    pub(crate) async fn delete_group(
        &self,
        group: String,
        dry_run: bool,
    ) -> Result<GroupAnswer, ServiceError> {
        let (coordinator, report) = self.group_report(&group).await?;
        require_empty(&report)?;
        let offsets = chronik_common::admin::units::count(report.offsets.len() as u64, "committed offset");
        if dry_run {
            let message = format!("group '{group}' and its {offsets} would be deleted");
            return Ok(GroupAnswer { group, message });
        }
        self.remove_group(coordinator, &group).await?;
        Ok(GroupAnswer { message: format!("group '{group}' and its {offsets} were deleted"), group })
    }

    /// Returns the group's coordinator, and what it knows of the group.
    pub(super) async fn group_report(&self, group: &str) -> Result<(BrokerId, GroupReport), ServiceError> {
        let image = self.context.metadata.image();
        if image.topic(CONSUMER_OFFSETS).is_none() {
            return Err(self.unknown_group(group).await);
        }
        let coordinator = self.coordinator_of(&image, group).ok_or_else(no_coordinator)?;
        match self.ask_about_groups(coordinator, GroupQuery::Describe(group.to_owned())).await {
            Some(GroupReply::Groups(reports)) => match reports.into_iter().next() {
                Some(report) => Ok((coordinator, report)),
                None => Err(self.unknown_group(group).await),
            },
            _ => Err(no_coordinator()),
        }
    }

    pub(super) fn coordinator_of(&self, image: &MetadataImage, group: &str) -> Option<BrokerId> {
        let index = self.coordinator.partition_for(group)?;
        let partition = image.topic(CONSUMER_OFFSETS)?.partitions.get(index as usize)?;
        self.context.leadership(partition.group).map(|l| l.leader)
    }

    pub(super) async fn unknown_group(&self, group: &str) -> ServiceError {
        let known = self.list_groups().await;
        let names: Vec<&str> = known.groups.iter().map(|g| g.group.as_str()).collect();
        let detail = format!("group '{}' does not exist", shortened(group));
        unknown("unknown_group", detail, nearest(group, &names), "chronikctl group list")
    }

    pub(super) async fn change_group(
        &self,
        coordinator: BrokerId,
        group: &str,
        call: GroupQuery,
    ) -> Result<(), ServiceError> {
        match self.ask_about_groups(coordinator, call).await {
            Some(GroupReply::Changed) => Ok(()),
            Some(GroupReply::Refused(code)) => match ResponseError::try_from_code(code) {
                Some(ResponseError::NonEmptyGroup | ResponseError::UnknownMemberId) => Err(not_empty(group)),
                Some(ResponseError::GroupIdNotFound) => Err(self.unknown_group(group).await),
                _ => Err(no_coordinator()),
            },
            _ => Err(no_coordinator()),
        }
    }

    /// What there is to read in all partitions in which these groups have committed offsets. Most groups have read everything;
    /// the leaders search their logs only for the others.
    async fn partition_states(
        &self,
        image: &MetadataImage,
        groups: impl IntoIterator<Item = &GroupReport>,
    ) -> PartitionStates {
        let offsets = groups.into_iter().flat_map(|g| &g.offsets);
        let at: BTreeSet<(GroupId, i64)> =
            offsets.filter_map(|(topic, p, offset)| Some((raft_group(image, topic, *p)?, *offset))).collect();
        let read: BTreeSet<GroupId> = at.iter().map(|(group, _)| *group).collect();
        let bounds = self.gather_bounds(&read.into_iter().collect::<Vec<_>>(), GroupQuery::Bounds).await;
        let is_behind = |(group, offset): &(GroupId, i64)| {
            bounds.get(group).is_some_and(|known| unread(*offset, known.log_start, known.high_watermark) > 0)
        };
        let behind = at.into_iter().filter(is_behind);
        let mut unread = HashMap::new();
        for reply in self.ask_leaders(behind, |(group, _)| *group, GroupQuery::Unread).await {
            if let GroupReply::Unread(reported) = reply {
                unread.extend(reported.into_iter().map(|one| ((one.group, one.offset), one)));
            }
        }
        PartitionStates { bounds, unread }
    }

    /// Sends each leader one request about all the partitions that it leads.
    async fn ask_leaders<T>(
        &self,
        asked: impl IntoIterator<Item = T>,
        group: impl Fn(&T) -> GroupId,
        call: fn(Vec<T>) -> GroupQuery,
    ) -> Vec<GroupReply> {
        let mut led: BTreeMap<BrokerId, Vec<T>> = BTreeMap::new();
        for one in asked {
            if let Some(leadership) = self.context.leadership(group(&one)) {
                led.entry(leadership.leader).or_default().push(one);
            }
        }
        let asked = led.into_iter().map(|(leader, all)| self.ask_about_groups(leader, call(all)));
        join_all(asked).await.into_iter().flatten().collect()
    }

    /// The bounds that offsets are moved into. Those of a deposed leader would move a group back.
    pub(super) async fn confirmed_bounds(&self, groups: &[GroupId]) -> BoundsByGroup {
        self.gather_bounds(groups, GroupQuery::ConfirmedBounds).await
    }

    async fn gather_bounds(
        &self,
        groups: &[GroupId],
        query: fn(Vec<GroupId>) -> GroupQuery,
    ) -> BoundsByGroup {
        let mut known = BoundsByGroup::new();
        for reply in self.ask_leaders(groups.iter().copied(), |group| *group, query).await {
            if let GroupReply::Bounds(bounds) = reply {
                let each = bounds.into_iter();
                known.extend(
                    each.map(|(group, log_start, high_watermark)| {
                        (group, Bounds { log_start, high_watermark })
                    }),
                );
            }
        }
        known
    }

    /// The offset of the first record at or after a time; nothing if there is none.
    async fn offset_at(
        &self,
        image: &MetadataImage,
        one: &Selected,
        time: i64,
    ) -> Result<Option<i64>, ServiceError> {
        let info = self.topics.topic_info(topic_named(image, &one.topic)?);
        let query = OffsetQuery {
            partition: one.partition,
            spec: OffsetSpec::Timestamp(time),
            current_leader_epoch: None,
            read_committed: false,
        };
        match self.records.list_offset(&Pipeline::default(), &info, query).await {
            Ok(found) => Ok((found.offset >= 0).then_some(found.offset)),
            Err(e) => {
                let detail = format!("the offset in {}-{} was not found: {e}", one.topic, one.partition);
                Err(unavailable("leaderless", detail, "see chronikctl health, and try again"))
            }
        }
    }

    /// Asks a node, which may be this one. Nothing if it does not answer in time.
    pub(super) async fn ask_about_groups(&self, node: BrokerId, call: GroupQuery) -> Option<GroupReply> {
        if node == self.context.id() {
            return tokio::time::timeout(WITHIN, self.query_locally(call)).await.ok();
        }
        let for_older_version = match &call {
            GroupQuery::ConfirmedBounds(groups) => Some(GroupQuery::Bounds(groups.clone())),
            _ => None,
        };
        match tokio::time::timeout(WITHIN, self.context.caller.call(node, call)).await.ok()? {
            Err(CallError::Link(LinkError::Refused(_, why))) if why.contains("unknown variant") => {
                self.context.caller.call_within(WITHIN, node, for_older_version?).await
            }
            reply => reply.ok(),
        }
    }

    /// Answers another node.
    pub(crate) async fn handle_group_query(self: Arc<Self>, call: GroupQuery) -> Result<GroupReply, String> {
        Ok(self.query_locally(call).await)
    }

    async fn query_locally(&self, call: GroupQuery) -> GroupReply {
        let coordinator = &self.coordinator;
        let answered = match call {
            GroupQuery::List => coordinator.report().await.map(GroupReply::Groups),
            GroupQuery::Describe(group) => coordinator
                .report_one(&group)
                .await
                .map(|found| GroupReply::Groups(found.into_iter().collect())),
            GroupQuery::SetOffsets(group, offsets) => {
                let offsets = offsets
                    .into_iter()
                    .map(|(topic, partition, offset)| (topic, partition, offset, String::new()));
                coordinator.set_offsets(group, offsets.collect()).await.map(|()| GroupReply::Changed)
            }
            GroupQuery::RestoreOffsets(group, offsets) => {
                coordinator.set_offsets(group, offsets).await.map(|()| GroupReply::Changed)
            }
            GroupQuery::CopyOffsets(group, offsets, is_last) => {
                coordinator.copy_offsets(group, offsets, is_last).await.map(|()| GroupReply::Changed)
            }
            GroupQuery::Offsets(group, call) => self.offsets_here(group, call).await.map(GroupReply::Offsets),
            GroupQuery::Steer(group, call) => Ok(GroupReply::Steered(self.steer_here(group, call).await)),
            GroupQuery::Delete(group) => {
                coordinator.delete_group_named(group).await.map(|()| GroupReply::Changed)
            }
            GroupQuery::Bounds(groups) => Ok(GroupReply::Bounds(self.bounds_here(&groups))),
            GroupQuery::ConfirmedBounds(groups) => {
                let confirmed = Vec::from_iter(self.context.confirm_leaderships(groups).await);
                Ok(GroupReply::Bounds(self.bounds_here(&confirmed)))
            }
            GroupQuery::Unread(offsets) => Ok(GroupReply::Unread(self.unread_here(&offsets).await)),
        };
        answered.unwrap_or_else(|error| GroupReply::Refused(error.code()))
    }

    fn bounds_here(&self, groups: &[GroupId]) -> Vec<(GroupId, i64, i64)> {
        let here = groups.iter().filter_map(|group| {
            let partition = self.context.partitions.get(*group)?;
            // A leader that has not caught up with its own term does not know the high watermark yet.
            partition.ready_term()?;
            let (log_start, high_watermark) = partition.bounds();
            Some((*group, log_start, high_watermark))
        });
        here.collect()
    }
}

/// Whether a coordinator may soon accept what it has rejected.
pub(super) fn is_retriable(code: i16) -> bool {
    ResponseError::try_from_code(code).is_some_and(|error| error.is_retriable())
}

/// A partition whose offset is reset.
pub(super) struct Selected {
    pub(super) topic: String,
    pub(super) partition: i32,
    group: GroupId,
    committed: Option<i64>,
}

/// The partitions that a reset is about: those that are named, all of the named topics, or by default those with a committed
/// offset.
pub(super) fn selection(
    image: &MetadataImage,
    offsets: &[(String, i32, i64)],
    topics: Option<&[String]>,
    partitions: Option<&[i32]>,
    to: ResetTo,
) -> Result<Vec<Selected>, ServiceError> {
    let committed: BTreeMap<(&str, i32), i64> =
        offsets.iter().map(|(topic, p, offset)| ((topic.as_str(), *p), *offset)).collect();
    let asked: Vec<(&str, i32)> = match (topics, partitions) {
        (None, None) => {
            committed.keys().copied().filter(|(t, p)| raft_group(image, t, *p).is_some()).collect()
        }
        (Some([topic]), Some(partitions)) => partitions.iter().map(|p| (topic.as_str(), *p)).collect(),
        (_, Some(_)) => {
            let detail = "partitions can be specified only with exactly one topic";
            return Err(invalid("invalid_request", detail, "specify the topic in \"topics\""));
        }
        (Some(topics), None) => {
            let mut all = Vec::new();
            for topic in topics {
                let count = topic_named(image, topic)?.partitions.len();
                let each = (0i32..).take(count).map(|partition| (topic.as_str(), partition));
                // An offset that was never committed cannot be shifted. The partition was not named, so it is left out without an
                // error.
                let wanted =
                    |at: &(&str, i32)| !matches!(to, ResetTo::ShiftBy(_)) || committed.contains_key(at);
                all.extend(each.filter(wanted));
            }
            all
        }
    };
    let each_once: BTreeSet<(&str, i32)> = asked.into_iter().collect();
    let select = |(topic, partition): (&str, i32)| {
        let group = partition_named(image, topic, partition)?.group;
        let committed = committed.get(&(topic, partition)).copied();
        Ok(Selected { topic: topic.to_owned(), partition, group, committed })
    };
    each_once.into_iter().map(select).collect()
}

pub(super) fn raft_group(image: &MetadataImage, topic: &str, partition: i32) -> Option<GroupId> {
    Some(image.topic(topic)?.partitions.get(usize::try_from(partition).ok()?)?.group)
}

fn partitions(image: &MetadataImage, report: &GroupReport, states: &PartitionStates) -> Vec<GroupPartition> {
    let assigned = report.members.iter().flat_map(|m| m.assignment.iter().map(|at| (at, &m.member_id)));
    let readers: HashMap<(&str, i32), &String> =
        assigned.map(|((topic, partition), member)| ((topic.as_str(), *partition), member)).collect();
    let shown = report.offsets.iter().enumerate().map(|(index, (topic, partition, committed))| {
        let group = raft_group(image, topic, *partition);
        let bounds = group.and_then(|group| states.bounds.get(&group));
        let high_watermark = bounds.map(|b| b.high_watermark);
        // A group without members that has already lost records will not read the next ones either: no warning is needed.
        let is_abandoned = report.members.is_empty() && bounds.is_some_and(|b| *committed < b.log_start);
        let found = group.and_then(|group| states.unread.get(&(group, *committed)));
        let markers = found.map_or(0, |found| found.markers);
        GroupPartition {
            topic: topic.clone(),
            partition: *partition,
            committed: *committed,
            high_watermark,
            lag: bounds.map(|b| unread(*committed, b.log_start, b.high_watermark - markers)),
            first_unread_ms: found.and_then(|found| found.written_ms),
            committed_since_ms: report.since_ms.get(index).copied(),
            expiring: found.and_then(|found| found.expiring).filter(|_| !is_abandoned),
            member_id: readers.get(&(topic.as_str(), *partition)).map(ToString::to_string),
        }
    });
    shown.collect()
}

fn summary(report: &GroupReport, coordinator: BrokerId, partitions: &[GroupPartition]) -> GroupSummary {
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
        stuck_on: stuck_on(
            partitions.iter().filter(|p| !steering::is_paused(report, &p.topic, p.partition)),
            now_ms(),
        ),
    }
}

fn member(member: MemberReport) -> GroupMember {
    let MemberReport { member_id, instance_id, client_id, host, assignment } = member;
    let assignment =
        assignment.into_iter().map(|(topic, partition)| format!("{topic}-{partition}")).collect();
    GroupMember { member_id, instance_id, client_id, host, assignment }
}

pub(super) fn require_empty(report: &GroupReport) -> Result<(), ServiceError> {
    if report.members.is_empty() { Ok(()) } else { Err(not_empty(&report.group)) }
}

pub(super) fn not_empty(group: &str) -> ServiceError {
    let detail = format!("group '{group}' has members");
    conflict(
        "group_not_empty",
        detail,
        "stop its consumers and wait until their sessions have expired; with group.protocol=consumer, reset-offsets --live works while they run",
    )
}

pub(super) fn no_coordinator() -> ServiceError {
    let detail = "the group coordinator is not responding";
    let hint = "see chronikctl health for partitions of __consumer_offsets without a leader, and try again";
    unavailable("coordinator_unavailable", detail, hint)
}
