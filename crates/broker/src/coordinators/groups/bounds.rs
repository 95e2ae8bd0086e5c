//! Requests to the leaders of the partitions that groups read: where their logs begin and end, and what is unread.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use chronik_coordinator::GroupReport;
use chronik_metadata::{BrokerId, MetadataImage};
use chronik_raft::GroupId;
use futures::future::join_all;

use super::ConsumerGroups;
use super::lags::Unread;
use super::offsets::{Bounds, unread};
use super::queries::{GroupQuery, GroupReply};

/// Bounds of partitions, by their Raft group.
type BoundsByGroup = HashMap<GroupId, Bounds>;

/// What the leaders say of the partitions that groups read.
pub(super) struct PartitionStates {
    pub(super) bounds: BoundsByGroup,
    /// By partition and committed offset; only where there is something to read.
    pub(super) unread: HashMap<(GroupId, i64), Unread>,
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
            offsets.filter_map(|(topic, p, offset)| Some((raft_group(image, topic, *p)?, *offset))).collect();
        let read: BTreeSet<GroupId> = at.iter().map(|(group, _)| *group).collect();
        let bounds = self.gather_bounds(&read.into_iter().collect::<Vec<_>>(), GroupQuery::Bounds).await;
        let is_behind = |(group, offset): &(GroupId, i64)| {
            bounds.get(group).is_some_and(|known| unread(*offset, known.log_start, known.high_watermark) > 0)
        };
        let behind = at.into_iter().filter(is_behind);
        let mut unread = HashMap::new();
        for reply in self.query_leaders(behind, |(group, _)| *group, GroupQuery::Unread).await {
            if let GroupReply::Unread(reported) = reply {
                unread.extend(reported.into_iter().map(|one| ((one.group, one.offset), one)));
            }
        }
        PartitionStates { bounds, unread }
    }

    /// Sends each leader one request about all the partitions that it leads.
    pub(super) async fn query_leaders<T>(
        &self,
        queries: impl IntoIterator<Item = T>,
        group: impl Fn(&T) -> GroupId,
        call: fn(Vec<T>) -> GroupQuery,
    ) -> Vec<GroupReply> {
        let mut led: BTreeMap<BrokerId, Vec<T>> = BTreeMap::new();
        for one in queries {
            if let Some(leadership) = self.context.leadership(group(&one)) {
                led.entry(leadership.leader).or_default().push(one);
            }
        }
        let queries = led.into_iter().map(|(leader, all)| self.query_groups(leader, call(all)));
        join_all(queries).await.into_iter().flatten().collect()
    }

    /// The bounds that offsets are moved into. Those of a deposed leader would move a group back.
    pub(crate) async fn confirmed_bounds(&self, groups: &[GroupId]) -> BoundsByGroup {
        self.gather_bounds(groups, GroupQuery::ConfirmedBounds).await
    }

    async fn gather_bounds(
        &self,
        groups: &[GroupId],
        query: fn(Vec<GroupId>) -> GroupQuery,
    ) -> BoundsByGroup {
        let mut known = BoundsByGroup::new();
        for reply in self.query_leaders(groups.iter().copied(), |group| *group, query).await {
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

    pub(super) fn bounds_here(&self, groups: &[GroupId]) -> Vec<(GroupId, i64, i64)> {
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

pub(super) fn raft_group(image: &MetadataImage, topic: &str, partition: i32) -> Option<GroupId> {
    Some(image.topic(topic)?.partitions.get(usize::try_from(partition).ok()?)?.group)
}
