//! Requests to the leaders of the partitions that groups read: where their logs begin and end, and what is unread.

use std::collections::{BTreeMap, BTreeSet};

use chronik_cluster::calls::{Responses, Timeouts};
use chronik_coordinator::GroupReport;
use chronik_metadata::MetadataImage;
use chronik_raft::GroupId;

use super::ConsumerGroups;
use super::lags::Unread;
use super::offsets::{Bounds, unread};
use super::requests::{self, Request};

/// The leaders' reports of the partitions that groups read. A partition without one gets no lag.
pub(super) struct PartitionStates {
    pub(super) bounds: BTreeMap<GroupId, Bounds>,
    /// By partition and committed offset; only where there is something to read.
    pub(super) unread: BTreeMap<(GroupId, i64), Unread>,
}

impl ConsumerGroups {
    /// What there is to read in all partitions in which these groups have committed offsets. Most groups have read everything;
    /// the leaders search their logs only for the others.
    pub(super) async fn partition_states(
        &self,
        image: &MetadataImage,
        groups: impl IntoIterator<Item = &GroupReport>,
    ) -> PartitionStates {
        let offsets = groups.into_iter().flat_map(|g| &g.offsets);
        let at: BTreeSet<(GroupId, i64)> =
            offsets.filter_map(|(topic, p, offset)| Some((image.group_of(topic, *p)?, *offset))).collect();
        let read: Vec<GroupId> = at.iter().map(|(group, _)| *group).collect();
        let (bounds, _unknown) = self.gather_bounds(&read, requests::Bounds, Timeouts::ONCE).await.split();
        let is_behind = |(group, offset): &(GroupId, i64)| {
            bounds.get(group).is_some_and(|known| unread(*offset, known.log_start, known.high_watermark) > 0)
        };
        let behind = at.into_iter().filter(is_behind).map(|at| (at, at.0)).collect();
        let by_position =
            |_, all: Vec<Unread>| all.into_iter().map(|one| ((one.group, one.offset), one)).collect();
        let responses = self.query_leaders(&behind, Timeouts::ONCE, requests::Unread, by_position);
        let (unread, _unknown) = responses.await.split();
        PartitionStates { bounds, unread }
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
