//! Resets of offsets: which partitions they concern, and where they take them.

use std::collections::{BTreeMap, BTreeSet};

use chronik_admin_types::ErrorCode::{InvalidRequest, Leaderless, NothingCommitted};
use chronik_admin_types::v1::{OffsetChange, OffsetsReport, ResetOffsetsRequest, ResetTo};
use chronik_cluster::calls::Timeouts;
use chronik_coordinator::GroupReport;
use chronik_history::Consequences;
use chronik_kafka::backend::{OffsetQuery, OffsetSpec};
use chronik_metadata::MetadataImage;
use chronik_raft::GroupId;

use super::offsets::{Destination, destination};
use super::{ConsumerGroups, GroupRange};
use crate::base::caller::Caller;
use crate::base::errors::{
    ServiceError, conflict, invalid, leaderless, partition_named, topic_named, unavailable,
};
use crate::data::records::Pipeline;

impl ConsumerGroups {
    /// Moves the offsets of a group without members. Creates a missing group if the request names topics.
    pub async fn reset_offsets(
        &self,
        group: String,
        request: ResetOffsetsRequest,
        caller: &Caller,
        consequences: &Consequences,
    ) -> Result<OffsetsReport, ServiceError> {
        let existing = self
            .offsets_to_replace(&group, request.topics.is_some(), request.topics.as_deref(), caller)
            .await?;
        let new = GroupReport { group: group.clone(), ..GroupReport::default() };
        let changes = self.plan_reset(existing.as_ref().unwrap_or(&new), &request, caller).await?;
        if !request.dry_run && !changes.is_empty() {
            let offsets =
                changes.iter().map(|c| (c.topic.clone(), c.partition, c.to, String::new())).collect();
            self.store_offsets(
                &group,
                offsets,
                existing.as_ref().is_some_and(|report| report.is_share_group),
                caller,
                consequences,
            )
            .await?;
        }
        Ok(OffsetsReport {
            creates_group: existing.is_none() && !changes.is_empty(),
            group,
            changes,
            ..OffsetsReport::default()
        })
    }

    /// Returns where a reset takes the offsets of a group.
    pub(super) async fn plan_reset(
        &self,
        report: &GroupReport,
        request: &ResetOffsetsRequest,
        caller: &Caller,
    ) -> Result<Vec<OffsetChange>, ServiceError> {
        let (image, to, group) = (self.context.metadata.image(), request.to, &report.group);
        let selected = selection(
            &image,
            &report.offsets,
            request.topics.as_deref(),
            request.partitions.as_deref(),
            to,
            caller,
        )?;
        if selected.is_empty() && matches!(to, ResetTo::ShiftBy(_)) {
            let detail = format!("group '{group}' has no committed offset to shift in these topics");
            let remedy =
                "check the names with chronikctl group list, or reset it to earliest, latest or an offset";
            return Err(conflict(NothingCommitted, detail, remedy));
        }
        let raft_groups: Vec<GroupId> = selected.iter().map(|s| s.group).collect();
        let (bounds, _unknown) = self.confirmed_bounds(&raft_groups, Timeouts::DEFAULT).await.split();
        let (mut changes, mut starts) =
            (Vec::with_capacity(selected.len()), Vec::with_capacity(selected.len()));
        let (image, bounds) = (&image, &bounds);
        let found = chronik_util::concurrently(selected, |one| async move {
            let found = match to {
                ResetTo::TimestampMs(time) if bounds.contains_key(&one.group) => {
                    self.offset_at(image, &one, time, caller).await
                }
                _ => Ok(None),
            };
            (one, found)
        });
        for (one, found) in found.await {
            let name = format!("{}-{}", one.topic, one.partition);
            let known = *bounds.get(&one.group).ok_or_else(|| leaderless(&name))?;
            let Some(Destination { offset, out_of_range }) = destination(to, one.committed, known, found?)
            else {
                let detail = format!("group '{group}' has no committed offset for {name} to shift");
                return Err(conflict(NothingCommitted, detail, "reset it to earliest, latest or an offset"));
            };
            starts.push(one.committed.map_or(offset, |committed| known.after(committed).start));
            changes.push(OffsetChange {
                topic: one.topic,
                partition: one.partition,
                from: one.committed,
                to: offset,
                out_of_range,
                ..OffsetChange::default()
            });
        }
        self.count_skipped(report, &mut changes, starts).await;
        Ok(changes)
    }

    /// Fills in the records that each change skips. `starts` has the first offset of each that is unread and in the log.
    pub(super) async fn count_skipped(
        &self,
        report: &GroupReport,
        changes: &mut [OffsetChange],
        starts: Vec<i64>,
    ) {
        let ranges = changes.iter().zip(starts).map(|(OffsetChange { topic, partition, to, .. }, start)| {
            GroupRange { report, topic, partition: *partition, offsets: start..*to }
        });
        let ranges: Vec<_> = ranges.collect();
        let counts = self.count_unread(&ranges).await;
        for (change, count) in changes.iter_mut().zip(counts) {
            (change.skipped, change.is_upper_bound) = (count.records, count.is_upper_bound);
            change.aborted = count.aborted;
        }
    }

    /// The offset of the first record at or after a time; nothing if there is none.
    async fn offset_at(
        &self,
        image: &MetadataImage,
        one: &Selected,
        time: i64,
        caller: &Caller,
    ) -> Result<Option<i64>, ServiceError> {
        let info = self.topics.topic_info(topic_named(image, &one.topic, caller)?);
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
                Err(unavailable(Leaderless, detail, "see chronikctl health, and try again"))
            }
        }
    }
}

/// A partition whose offset is reset.
pub(super) struct Selected {
    pub(super) topic: String,
    pub(super) partition: i32,
    group: GroupId,
    pub(super) committed: Option<i64>,
}

/// The partitions that a reset is about: those that are named, all of the named topics, or by default those with a committed
/// offset.
pub(super) fn selection(
    image: &MetadataImage,
    offsets: &[(String, i32, i64)],
    topics: Option<&[String]>,
    partitions: Option<&[i32]>,
    to: ResetTo,
    caller: &Caller,
) -> Result<Vec<Selected>, ServiceError> {
    let committed: BTreeMap<(&str, i32), i64> =
        offsets.iter().map(|(topic, p, offset)| ((topic.as_str(), *p), *offset)).collect();
    let requested: Vec<(&str, i32)> = match (topics, partitions) {
        (None, None) => committed.keys().copied().filter(|(t, p)| image.group_of(t, *p).is_some()).collect(),
        (Some([topic]), Some(partitions)) => partitions.iter().map(|p| (topic.as_str(), *p)).collect(),
        (_, Some(_)) => {
            let detail = "partitions can be specified only with exactly one topic";
            return Err(invalid(InvalidRequest, detail, "specify the topic in \"topics\""));
        }
        (Some(topics), None) => {
            let mut all = Vec::new();
            for topic in topics {
                let count = topic_named(image, topic, caller)?.partitions.len();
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
    let each_once: BTreeSet<(&str, i32)> = requested.into_iter().collect();
    let select = |(topic, partition): (&str, i32)| {
        let group = partition_named(image, topic, partition, caller)?.group;
        let committed = committed.get(&(topic, partition)).copied();
        Ok(Selected { topic: topic.to_owned(), partition, group, committed })
    };
    each_once.into_iter().map(select).collect()
}
