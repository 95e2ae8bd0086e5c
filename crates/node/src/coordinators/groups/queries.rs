//! Sends the [`super::requests`] about groups to coordinators and leaders, and responds to them.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use chronik_admin_types::ErrorCode::{CoordinatorUnavailable, GroupNotEmpty, UnstableOffsets};
use chronik_cluster::calls::{CALL_TIMEOUT, PeerError, Responses, Timeouts};
use chronik_coordinator::GroupReport;
use chronik_metadata::{BrokerId, CONSUMER_OFFSETS};
use chronik_raft::GroupId;
use kafka_protocol::error::ResponseError;

use super::ConsumerGroups;
use super::requests::{
    Assessments, Bounds, ConfirmedBounds, Consumers, CopyOffsets, Delete, Describe, GroupQuery, GroupReply,
    ListIn, ListSelected, Offsets, Readers, RegisterShares, Request, RestoreOffsets, SetOffsets,
    SetStartOffsets, Share, Steer, Unread,
};
use crate::base::caller::Caller;
use crate::base::errors::{ServiceError, conflict, shortened, unavailable};

/// For a coordinator that may have just been created.
pub(super) const UNTIL_READY: Timeouts = Timeouts { response: CALL_TIMEOUT, retry: Duration::from_secs(10) };

impl ConsumerGroups {
    /// The Raft group of the partition of `__consumer_offsets` that stores the group.
    pub(super) fn partition_of(&self, group: &str) -> Option<GroupId> {
        self.context.metadata.group_of(CONSUMER_OFFSETS, self.coordinator.partition_for(group)? as i32)
    }

    pub(super) fn coordinator_of(&self, group: &str) -> Option<BrokerId> {
        Some(self.context.leadership(self.partition_of(group)?)?.leader)
    }

    /// Returns the reply of the group's coordinator, or the error with which it has rejected the request.
    pub(super) async fn query_coordinator<R: Request>(
        &self,
        group: &str,
        request: R,
        timeouts: Timeouts,
    ) -> Result<Result<R::Reply, ResponseError>, ServiceError> {
        let partition = self.partition_of(group).ok_or_else(no_coordinator)?;
        let reply = self.context.caller.call_leader(partition, request.into_query(), timeouts).await;
        reply.map(R::outcome).map_err(|_| no_coordinator())
    }

    /// Like `Caller::call_leaders`. The keys of a leader that rejects the request have no response.
    pub(super) async fn query_leaders<K: Ord + Clone, R: Request, T>(
        &self,
        partitions: &BTreeMap<K, GroupId>,
        timeouts: Timeouts,
        request: impl Fn(Vec<K>) -> R,
        outcomes: impl Fn(BrokerId, R::Reply) -> Vec<(K, T)>,
    ) -> Responses<K, T> {
        let outcomes = |node, _, reply| R::outcome(reply).map_or(Vec::new(), |reply| outcomes(node, reply));
        self.context
            .caller
            .call_leaders(partitions, timeouts, |keys| request(keys).into_query(), outcomes)
            .await
    }

    /// Queries the leaders of all partitions of `__consumer_offsets`. Returns the items of the groups that each node
    /// coordinates, and the partitions without a response. `group` returns an item's group.
    pub(super) async fn query_coordinators<T, R: Request<Reply = (Vec<T>, Vec<GroupId>)>>(
        &self,
        timeouts: Timeouts,
        request: impl Fn(Vec<GroupId>) -> R,
        group: fn(&T) -> &str,
    ) -> (Vec<(BrokerId, T)>, Vec<GroupId>) {
        let topic = self.context.metadata.image().topic(CONSUMER_OFFSETS).cloned();
        let partitions =
            topic.iter().flat_map(|topic| &topic.partitions).map(|it| (it.group, it.group)).collect();
        let by_partition = |node, (items, led): (Vec<T>, Vec<GroupId>)| {
            let mut lists: BTreeMap<_, _> = led.into_iter().map(|it| (it, Vec::new())).collect();
            for item in items {
                if let Some(list) = self.partition_of(group(&item)).and_then(|it| lists.get_mut(&it)) {
                    list.push((node, item));
                }
            }
            lists.into_iter().collect()
        };
        let (lists, silent) = self.query_leaders(&partitions, timeouts, request, by_partition).await.split();
        (lists.into_values().flatten().collect(), silent)
    }

    /// Returns the replies of these nodes, and the nodes that have returned none.
    pub(super) async fn query_nodes<R: Request>(
        &self,
        mut nodes: Vec<BrokerId>,
        request: R,
    ) -> (BTreeMap<BrokerId, R::Reply>, Vec<BrokerId>) {
        let replies = self.context.caller.call_nodes(nodes.clone(), request.into_query(), CALL_TIMEOUT).await;
        let replies: BTreeMap<_, _> = replies
            .into_iter()
            .filter_map(|(node, reply)| Some((node, R::outcome(reply.ok()?).ok()?)))
            .collect();
        nodes.retain(|node| !replies.contains_key(node));
        (replies, nodes)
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
        match self.query_coordinator(group, Describe(group.to_owned()), timeouts).await? {
            Ok(mut reports) => Ok(reports.pop()),
            Err(ResponseError::InvalidGroupId) => Ok(None),
            Err(_) => Err(no_coordinator()),
        }
    }

    /// Sends an operator's request to the group's coordinator, and turns a rejection into its error.
    pub(super) async fn change_group<R: Request>(
        &self,
        group: &str,
        request: R,
        caller: &Caller,
    ) -> Result<R::Reply, ServiceError> {
        use ResponseError::{
            GroupIdNotFound, GroupSubscribedToTopic, NonEmptyGroup, UnknownMemberId, UnstableOffsetCommit,
        };
        let error = match self.query_coordinator(group, request, Timeouts::DEFAULT).await? {
            Ok(reply) => return Ok(reply),
            Err(error) => error,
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
    pub async fn handle_group_query(self: Arc<Self>, call: GroupQuery) -> Result<GroupReply, PeerError> {
        let coordinator = &self.coordinator;
        let response = match call {
            GroupQuery::ListIn(ListIn(partitions)) => {
                let (reports, led) = self.context.while_leading(partitions, coordinator.report()).await;
                reports.map(|reports| ListIn::reply((reports, led)))
            }
            GroupQuery::ListSelected(ListSelected(partitions, selection)) => {
                let (reports, led) =
                    self.context.while_leading(partitions, coordinator.report_selected(selection)).await;
                reports.map(|reports| ListSelected::reply((reports, led)))
            }
            GroupQuery::Readers(Readers(partitions, positions)) => {
                let (readers, led) =
                    self.context.while_leading(partitions, coordinator.readers(positions)).await;
                readers.map(|readers| Readers::reply((readers, led)))
            }
            GroupQuery::Describe(Describe(group)) => {
                coordinator.report_one(&group).await.map(Vec::from_iter).map(Describe::reply)
            }
            GroupQuery::SetOffsets(SetOffsets(group, offsets)) => {
                let offsets = offsets
                    .into_iter()
                    .map(|(topic, partition, offset)| (topic, partition, offset, String::new()));
                coordinator.set_offsets(group, offsets.collect()).await.map(SetOffsets::reply)
            }
            GroupQuery::RestoreOffsets(RestoreOffsets(group, offsets)) => {
                coordinator.set_offsets(group, offsets).await.map(RestoreOffsets::reply)
            }
            GroupQuery::CopyOffsets(CopyOffsets(group, offsets, is_last)) => {
                coordinator.copy_offsets(group, offsets, is_last).await.map(CopyOffsets::reply)
            }
            GroupQuery::Offsets(Offsets(group, call)) => {
                self.offsets_here(group, call).await.map(Offsets::reply)
            }
            GroupQuery::Steer(Steer(group, call)) => Ok(Steer::reply(self.steer_here(group, call).await)),
            GroupQuery::RegisterShares(RegisterShares(group, partitions)) => {
                coordinator.adopt_share_partitions(&group, partitions).await.map(RegisterShares::reply)
            }
            GroupQuery::Delete(Delete(group)) => {
                coordinator.delete_group_named(group).await.map(Delete::reply)
            }
            GroupQuery::Bounds(Bounds(groups)) => Ok(Bounds::reply(self.bounds_here(&groups))),
            GroupQuery::ConfirmedBounds(ConfirmedBounds(groups)) => {
                let confirmed = Vec::from_iter(self.context.confirm_leaderships(groups).await);
                Ok(ConfirmedBounds::reply(self.bounds_here(&confirmed)))
            }
            GroupQuery::Share(Share(tasks)) => Ok(Share::reply(self.share_tasks_here(tasks).await)),
            GroupQuery::SetStartOffsets(SetStartOffsets(group, offsets)) => {
                self.set_start_offsets_here(&group, offsets).await.map(SetStartOffsets::reply)
            }
            GroupQuery::Unread(Unread(offsets)) => Ok(Unread::reply(self.unread_here(&offsets).await)),
            GroupQuery::Consumers(Consumers(selection)) => {
                Ok(Consumers::reply((self.traffic.consumers(&selection), chronik_cluster::now_ms())))
            }
            GroupQuery::Assessments(Assessments(group)) => {
                self.assessments_here(group).await.map(Assessments::reply)
            }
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
