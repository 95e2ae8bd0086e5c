//! The call between nodes that serves operators' requests about groups ([`GroupQuery`]), and its errors. It is encoded
//! as JSON, because it is rare.

use std::sync::Arc;
use std::time::Duration;

use chronik_admin_types::ErrorCode::{CoordinatorUnavailable, GroupNotEmpty, UnstableOffsets};
use chronik_cluster::calls::{CALL_TIMEOUT, JsonCall, LeaderCall, Method, Timeouts};
use chronik_coordinator::{GroupReport, Position, Reader, SteeringError};
use chronik_metadata::{BrokerId, CONSUMER_OFFSETS};
use chronik_raft::GroupId;
use chronik_status::consumers::Assessment;
use chronik_vitals::{ConsumerConnection, ConsumerSelection};
use kafka_protocol::error::ResponseError;
use serde::{Deserialize, Serialize};

use super::ConsumerGroups;
use super::lags::Unread;
use super::revisions::{OffsetsCall, OffsetsReply};
use super::share_ops::{ShareReply, ShareTask};
use super::steering::SteeringCall;
use crate::base::caller::Caller;
use crate::base::errors::{ServiceError, conflict, from_code, shortened, unavailable};

/// For a coordinator that may have just been created.
pub(super) const UNTIL_READY: Timeouts = Timeouts { response: CALL_TIMEOUT, retry: Duration::from_secs(10) };

/// What one node asks of another about consumer groups.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub enum GroupQuery {
    /// All groups that the node coordinates, and which of these partitions of `__consumer_offsets` the list covers.
    ListIn(Vec<GroupId>),
    /// One group that the node coordinates.
    Describe(String),
    /// Set offsets of a group: topic, partition, offset. Only version 2.6 sends it.
    SetOffsets(String, Vec<(String, i32, i64)>),
    /// Set offsets of a group: topic, partition, offset, metadata.
    RestoreOffsets(String, Vec<(String, i32, i64, String)>),
    /// Read or change the offsets of a group.
    Offsets(String, OffsetsCall),
    /// Change a group that uses the consumer protocol.
    Steer(String, SteeringCall),
    /// Store the offsets that a link has read, and whether it has read them for a promotion.
    CopyOffsets(String, Vec<(String, i32, i64, String)>, bool),
    /// List these partitions as those of a share group.
    RegisterShares(String, Vec<(uuid::Uuid, i32)>),
    /// Delete a group.
    Delete(String),
    /// The log start offset and the high watermark of these partitions, as far as the node leads them.
    Bounds(Vec<GroupId>),
    /// Like `Bounds`, as far as the node can confirm that it leads.
    ConfirmedBounds(Vec<GroupId>),
    /// What there is to read from these offsets on, in these partitions, as far as the node leads them.
    Unread(Vec<(GroupId, i64)>),
    /// The groups that these positions select, and which of these partitions of `__consumer_offsets` the response covers.
    Readers(Vec<GroupId>, Vec<Position>),
    /// Read or change share groups in the partitions that the node leads.
    Share(Vec<ShareTask>),
    /// Set the start offsets of a share group: topic, partition, offset.
    SetStartOffsets(String, Vec<(String, i32, i64)>),
    /// The node's connections of consumers.
    Consumers(ConsumerSelection),
    /// The assessments of one group that the node coordinates, or of all.
    Assessments(Option<String>),
}

/// The answer to a [`GroupQuery`].
#[derive(Debug, Serialize, Deserialize)]
pub enum GroupReply {
    Groups(Vec<GroupReport>),
    GroupsIn(Vec<GroupReport>, Vec<GroupId>),
    Changed,
    Steered(Result<(), SteeringError>),
    Offsets(OffsetsReply),
    Bounds(Vec<(GroupId, i64, i64)>),
    Unread(Vec<Unread>),
    Readers(Vec<Reader>, Vec<GroupId>),
    Share(Vec<(usize, ShareReply)>),
    /// With the node's time.
    Consumers(Vec<ConsumerConnection>, i64),
    Assessments(Vec<Assessment>),
    /// An error code of the Kafka protocol.
    Refused(i16),
}

impl JsonCall for GroupQuery {
    const METHOD: Method = Method::Groups;
    type Reply = GroupReply;
}

impl LeaderCall for GroupQuery {
    fn is_idempotent(&self) -> bool {
        match self {
            Self::ListIn(_)
            | Self::Describe(_)
            | Self::Offsets(_, OffsetsCall::Fetch)
            | Self::Bounds(_)
            | Self::ConfirmedBounds(_)
            | Self::Unread(_)
            | Self::Consumers(_)
            | Self::Assessments(_)
            | Self::Readers(..)
            | Self::CopyOffsets(..)
            | Self::RegisterShares(..) => true,
            Self::Share(tasks) => tasks.iter().all(ShareTask::is_read),
            _ => false,
        }
    }

    fn is_retriable(&self, reply: &GroupReply) -> bool {
        match reply {
            GroupReply::Refused(code) => self.is_idempotent() && from_code(*code).is_retriable(),
            reply => matches!(reply, GroupReply::Steered(Err(SteeringError::OpenTransaction(..)))),
        }
    }
}

impl ConsumerGroups {
    /// The Raft group of the partition of `__consumer_offsets` that stores the group.
    pub(super) fn partition_of(&self, group: &str) -> Option<GroupId> {
        self.context.metadata.group_of(CONSUMER_OFFSETS, self.coordinator.partition_for(group)? as i32)
    }

    pub(super) fn coordinator_of(&self, group: &str) -> Option<BrokerId> {
        Some(self.context.leadership(self.partition_of(group)?)?.leader)
    }

    pub(super) async fn query_coordinator(
        &self,
        group: &str,
        query: GroupQuery,
        timeouts: Timeouts,
    ) -> Result<GroupReply, ServiceError> {
        let partition = self.partition_of(group).ok_or_else(no_coordinator)?;
        self.context.caller.call_leader(partition, query, timeouts).await.map_err(|_| no_coordinator())
    }

    /// The coordinator's report of a group; `None` if there is no such group.
    pub(super) async fn find_group(
        &self,
        group: &str,
        timeouts: Timeouts,
    ) -> Result<Option<GroupReport>, ServiceError> {
        if self.context.metadata.image().topic(CONSUMER_OFFSETS).is_none() {
            return Ok(None);
        }
        match self.query_coordinator(group, GroupQuery::Describe(group.to_owned()), timeouts).await? {
            GroupReply::Groups(mut reports) => Ok(reports.pop()),
            GroupReply::Refused(code) if code == ResponseError::InvalidGroupId.code() => Ok(None),
            _ => Err(no_coordinator()),
        }
    }

    /// Sends an operator's request to the group's coordinator, and turns a rejection into its error.
    pub(super) async fn change_group(
        &self,
        group: &str,
        query: GroupQuery,
        caller: &Caller,
    ) -> Result<GroupReply, ServiceError> {
        use ResponseError::{
            GroupIdNotFound, GroupSubscribedToTopic, NonEmptyGroup, UnknownMemberId, UnstableOffsetCommit,
        };
        let error = match self.query_coordinator(group, query, Timeouts::DEFAULT).await? {
            GroupReply::Refused(code) => from_code(code),
            reply => return Ok(reply),
        };
        Err(match error {
            NonEmptyGroup | UnknownMemberId | GroupSubscribedToTopic => not_empty(group),
            GroupIdNotFound => self.unknown_group(group, caller).await,
            UnstableOffsetCommit => {
                let detail = format!("an open transaction has offsets of group '{}'", shortened(group));
                let remedy = "see chronikctl transaction list, and try again when it has ended";
                unavailable(UnstableOffsets, detail, remedy)
            }
            _ => no_coordinator(),
        })
    }

    /// Responds as a coordinator, or as the leader of partitions.
    pub async fn handle_group_query(self: Arc<Self>, call: GroupQuery) -> Result<GroupReply, String> {
        let coordinator = &self.coordinator;
        let response = match call {
            GroupQuery::ListIn(partitions) => {
                let (reports, led) = self.context.while_leading(partitions, coordinator.report()).await;
                reports.map(|reports| GroupReply::GroupsIn(reports, led))
            }
            GroupQuery::Readers(partitions, positions) => {
                let (readers, led) =
                    self.context.while_leading(partitions, coordinator.readers(positions)).await;
                readers.map(|readers| GroupReply::Readers(readers, led))
            }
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
            GroupQuery::RegisterShares(group, partitions) => {
                coordinator.adopt_share_partitions(&group, partitions).await.map(|()| GroupReply::Changed)
            }
            GroupQuery::Delete(group) => {
                coordinator.delete_group_named(group).await.map(|()| GroupReply::Changed)
            }
            GroupQuery::Bounds(groups) => Ok(GroupReply::Bounds(self.bounds_here(&groups))),
            GroupQuery::ConfirmedBounds(groups) => {
                let confirmed = Vec::from_iter(self.context.confirm_leaderships(groups).await);
                Ok(GroupReply::Bounds(self.bounds_here(&confirmed)))
            }
            GroupQuery::Share(tasks) => Ok(GroupReply::Share(self.share_tasks_here(tasks).await)),
            GroupQuery::SetStartOffsets(group, offsets) => {
                self.set_start_offsets_here(&group, offsets).await.map(|()| GroupReply::Changed)
            }
            GroupQuery::Unread(offsets) => Ok(GroupReply::Unread(self.unread_here(&offsets).await)),
            GroupQuery::Consumers(selection) => {
                Ok(GroupReply::Consumers(self.traffic.consumers(&selection), chronik_cluster::now_ms()))
            }
            GroupQuery::Assessments(group) => self.assessments_here(group).await.map(GroupReply::Assessments),
        };
        Ok(response.unwrap_or_else(|error| GroupReply::Refused(error.code())))
    }
}

pub(super) fn require_empty(report: &GroupReport) -> Result<(), ServiceError> {
    if report.members.is_empty() { Ok(()) } else { Err(not_empty(&report.group)) }
}

fn not_empty(group: &str) -> ServiceError {
    let detail = format!("group '{group}' has members");
    conflict(
        GroupNotEmpty,
        detail,
        "stop its consumers and wait until their sessions have expired; with group.protocol=consumer or in a share group, reset-offsets --live works while they run",
    )
}

pub(super) fn no_coordinator() -> ServiceError {
    let detail = "the group coordinator is not responding";
    let hint = "see chronikctl health for partitions of __consumer_offsets without a leader, and try again";
    unavailable(CoordinatorUnavailable, detail, hint)
}
