//! The call between nodes that serves operators' requests about groups ([`GroupQuery`]), and its errors. It is encoded
//! as JSON, because it is rare.

use std::sync::Arc;
use std::time::Duration;

use chronik_cluster::calls::{CallError, JsonCall, Method};
use chronik_coordinator::{GroupReport, SteeringError};
use chronik_metadata::{BrokerId, CONSUMER_OFFSETS, MetadataImage};
use chronik_raft::GroupId;
use chronik_raft::transport::LinkError;
use kafka_protocol::error::ResponseError;
use serde::{Deserialize, Serialize};

use super::ConsumerGroups;
use super::lags::Unread;
use super::revisions::{OffsetsCall, OffsetsReply};
use super::share_ops::{ShareReply, ShareTask};
use super::steering::SteeringCall;
use crate::base::errors::{ServiceError, conflict, unavailable};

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
    /// List these partitions as those of a share group. Nodes below feature level 15 do not understand this request.
    RegisterShares(String, Vec<(uuid::Uuid, i32)>),
    /// Delete a group.
    Delete(String),
    /// The log start offset and the high watermark of these partitions, as far as the node leads them.
    Bounds(Vec<GroupId>),
    /// Like `Bounds`, as far as the node can confirm that it leads. Older versions do not understand this request.
    ConfirmedBounds(Vec<GroupId>),
    /// What there is to read from these offsets on, in these partitions, as far as the node leads them. Older
    /// versions do not understand this request.
    Unread(Vec<(GroupId, i64)>),
    /// Read or change share groups in the partitions that the node leads. Only nodes of feature level 15 have any.
    Share(Vec<ShareTask>),
    /// Like `SetOffsets`, for the start offsets of a share group.
    SetStartOffsets(String, Vec<(String, i32, i64)>),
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
    Share(Vec<(usize, ShareReply)>),
    /// An error code of the Kafka protocol.
    Refused(i16),
}

impl JsonCall for GroupQuery {
    const METHOD: Method = Method::Groups;
    type Reply = GroupReply;
}

impl ConsumerGroups {
    pub(super) fn coordinator_of(&self, image: &MetadataImage, group: &str) -> Option<BrokerId> {
        let index = self.coordinator.partition_for(group)?;
        let partition = image.topic(CONSUMER_OFFSETS)?.partitions.get(index as usize)?;
        self.context.leadership(partition.group).map(|l| l.leader)
    }

    pub(super) async fn change_group(
        &self,
        coordinator: BrokerId,
        group: &str,
        call: GroupQuery,
    ) -> Result<(), ServiceError> {
        match self.query_groups(coordinator, call).await {
            Some(GroupReply::Changed) => Ok(()),
            Some(GroupReply::Refused(code)) => match ResponseError::try_from_code(code) {
                Some(ResponseError::NonEmptyGroup | ResponseError::UnknownMemberId) => Err(not_empty(group)),
                Some(ResponseError::GroupIdNotFound) => Err(self.unknown_group(group).await),
                _ => Err(no_coordinator()),
            },
            _ => Err(no_coordinator()),
        }
    }

    /// Queries a node, which may be this one. `None` if it does not respond in time.
    pub(super) async fn query_groups(&self, node: BrokerId, call: GroupQuery) -> Option<GroupReply> {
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
        let response = match call {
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
        };
        response.unwrap_or_else(|error| GroupReply::Refused(error.code()))
    }
}

/// Whether a coordinator may soon accept what it has rejected.
pub(super) fn is_retriable(code: i16) -> bool {
    ResponseError::try_from_code(code).is_some_and(|error| error.is_retriable())
}

pub(super) fn require_empty(report: &GroupReport) -> Result<(), ServiceError> {
    if report.members.is_empty() { Ok(()) } else { Err(not_empty(&report.group)) }
}

pub(super) fn not_empty(group: &str) -> ServiceError {
    let detail = format!("group '{group}' has members");
    conflict(
        "group_not_empty",
        detail,
        "stop its consumers and wait until their sessions have expired; with group.protocol=consumer or in a share group, reset-offsets --live works while they run",
    )
}

pub(super) fn no_coordinator() -> ServiceError {
    let detail = "the group coordinator is not responding";
    let hint = "see chronikctl health for partitions of __consumer_offsets without a leader, and try again";
    unavailable("coordinator_unavailable", detail, hint)
}
