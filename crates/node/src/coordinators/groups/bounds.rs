//! Requests to the leaders of the partitions that groups read: where their logs begin and end, and what is unread.

use std::collections::{BTreeMap, BTreeSet};

use chronik_cluster::calls::{Responses, Timeouts};
use chronik_coordinator::GroupReport;
use chronik_metadata::MetadataImage;
use chronik_raft::GroupId;

use super::ConsumerGroups;
use super::backlog::{IsolationLevels, Unread, UnreadReports};
use super::offsets::Bounds;
use super::requests::{self, Request};

/// The leaders' reports of the partitions that groups read. A partition without one gets no lag.
pub(super) struct PartitionStates {
    pub(super) bounds: BTreeMap<GroupId, Bounds>,
    /// By partition and committed offset; only where there is something to read.
    pub(super) unread: UnreadReports,
    /// Only of the groups to whose backlog it makes a difference.
    pub(super) levels: IsolationLevels,
}

impl ConsumerGroups {
    /// What there is to read in all partitions in which these groups have committed offsets. Most groups have read everything;
    /// the leaders search their logs only for the others.
    pub(super) async fn partition_states(
        &self,
        image: &MetadataImage,
        groups: impl IntoIterator<Item = &GroupReport>,
    ) -> PartitionStates {
        let mut groups: Vec<_> = groups.into_iter().collect();
        let offsets = groups.iter().flat_map(|g| &g.offsets);
        let at: BTreeSet<(GroupId, i64)> =
            offsets.filter_map(|(topic, p, offset)| Some((image.group_of(topic, *p)?, *offset))).collect();
        let read: Vec<GroupId> = at.iter().map(|(group, _)| *group).collect();
        let (bounds, _unknown) = self.gather_bounds(&read, requests::Bounds, Timeouts::ONCE).await.split();
        let is_behind = |(group, offset): &(GroupId, i64)| {
            bounds.get(group).is_some_and(|known| !known.after(*offset).is_empty())
        };
        let unread = self.request_unread(&at.into_iter().filter(is_behind).collect(), Timeouts::ONCE).await;
        groups.retain(|report| {
            let offsets = report.offsets.iter();
            offsets
                .filter_map(|(topic, p, offset)| unread.get(&(image.group_of(topic, *p)?, *offset)))
                .any(Unread::depends_on_level)
        });
        PartitionStates { bounds, unread, levels: self.recent_isolation_levels(groups).await }
    }

    /// The bounds that offsets are moved into. Those of a deposed leader would move a group back.
    pub async fn confirmed_bounds(
        &self,
        groups: &[GroupId],
        timeouts: Timeouts,
    ) -> Responses<GroupId, Bounds> {
        self.gather_bounds(groups, requests::ConfirmedBounds, timeouts).await
    }

    async fn gather_bounds<R: Request<Reply = Vec<(GroupId, i64, i64)>>>(
        &self,
        groups: &[GroupId],
        request: fn(Vec<GroupId>) -> R,
        timeouts: Timeouts,
    ) -> Responses<GroupId, Bounds> {
        let groups = groups.iter().map(|group| (*group, *group)).collect();
        let decode = |(group, log_start, high_watermark)| (group, Bounds { log_start, high_watermark });
        self.query_leaders(&groups, timeouts, request, |_, all| all.into_iter().map(decode).collect()).await
    }

    pub(super) fn bounds_here(&self, groups: &[GroupId]) -> Vec<(GroupId, i64, i64)> {
        let here = groups.iter().filter_map(|group| {
            // A leader that has not caught up with its own term does not know the high watermark yet.
            let (log_start, high_watermark) = self.context.partitions.ready_leader(*group)?.bounds();
            Some((*group, log_start, high_watermark))
        });
        here.collect()
    }
}
