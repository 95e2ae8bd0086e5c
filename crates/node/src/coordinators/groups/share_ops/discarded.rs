//! Lists and redelivers the records that a share group has discarded.

use std::cmp::Reverse;

use chronik_admin_types::ErrorCode::{InvalidRequest, NotAShareGroup, TopicReadOnly};
use chronik_admin_types::v1::{
    DiscardFilter, DiscardedRange, DiscardedRecords, OffsetsRedelivered, PartitionRedelivery,
    RedeliverOffsetsRequest, RedeliverRequest, RedeliveryResult,
};
use chronik_log::share::{OffsetOutcomes, OffsetRedelivery};

use super::changes::confirm;
use super::leader::{Action, ShareReply};
use super::ranges::{discard_cause, render};
use crate::base::caller::Caller;
use crate::base::errors::{ServiceError, conflict, invalid, leaderless, shortened};
use crate::coordinators::groups::ConsumerGroups;
use crate::coordinators::share_partitions::SharePartitions;

/// How many partitions send their lists at a time. This bounds the memory of a request.
const PARTITIONS_AT_ONCE: usize = 32;

impl ConsumerGroups {
    /// Lists the ranges that a share group has discarded, and the partitions whose leader did not respond.
    pub async fn discarded_records(
        &self,
        group: String,
        filter: DiscardFilter,
        limit: usize,
        caller: &Caller,
    ) -> Result<DiscardedRecords, ServiceError> {
        let mut list = DiscardedRecords::default();
        let mut selected = self.filtered_partitions(&group, &filter, caller).await?;
        // Most partitions have discarded nothing, and a silent leader must delay the request only once.
        let mut statuses = self.at_each_leader(&group, &selected, Action::Status(0)).await.into_iter();
        selected.retain(|(topic, partition)| {
            let Some(ShareReply::Status(status)) = statuses.next().flatten() else {
                list.unavailable.push(format!("{topic}-{partition}"));
                return false;
            };
            status.partition.discarded_total.values().any(|total| *total > 0)
        });
        for partitions in selected.chunks(PARTITIONS_AT_ONCE) {
            let replies = self.at_each_leader(&group, partitions, Action::Discarded(filter.clone())).await;
            for ((topic, partition), reply) in partitions.iter().zip(replies) {
                let Some(ShareReply::Discarded { ranges, log_start, unlisted }) = reply else {
                    list.unavailable.push(format!("{topic}-{partition}"));
                    continue;
                };
                list.total += ranges.len() as u64;
                list.unlisted += unlisted;
                list.ranges.extend(ranges.into_iter().rev().map(|range| DiscardedRange {
                    topic: topic.clone(),
                    partition: *partition,
                    first_offset: range.offsets.start,
                    last_offset: range.offsets.end - 1,
                    cause: discard_cause(range.cause),
                    delivery_count: range.delivery_count,
                    at_ms: range.at_ms,
                    deleted: range.offsets.start < log_start,
                }));
            }
            list.ranges.sort_by_key(|range| Reverse(range.at_ms));
            list.ranges.truncate(limit);
        }
        Ok(DiscardedRecords { group, ..list })
    }

    /// Makes the discarded records that the filter selects available to the share group again.
    pub async fn redeliver(
        &self,
        group: String,
        RedeliverRequest { filter, dry_run, .. }: RedeliverRequest,
        caller: &Caller,
    ) -> Result<RedeliveryResult, ServiceError> {
        let partitions = self.filtered_partitions(&group, &filter, caller).await?;
        self.check_not_copied(&group, &partitions, caller).await?;
        let replies = self.at_each_leader(&group, &partitions, Action::Redeliver { filter, dry_run }).await;
        let unlisted = |reply: &ShareReply| {
            if let ShareReply::Redelivered { unlisted, .. } = reply { *unlisted } else { 0 }
        };
        let unlisted = replies.iter().flatten().map(unlisted).sum();
        let mut redelivery = RedeliveryResult { group, unlisted, ..RedeliveryResult::default() };
        for ((topic, partition), reply) in partitions.into_iter().zip(replies) {
            match reply {
                Some(ShareReply::Redelivered { records: 0, deleted: 0, deferred: 0, .. }) => {}
                Some(ShareReply::Redelivered { records, offsets, deleted, deferred, .. }) => {
                    redelivery.partitions.push(PartitionRedelivery {
                        topic,
                        partition,
                        records,
                        offsets,
                        deleted,
                        deferred,
                    });
                }
                _ => redelivery.unconfirmed.push(format!("{topic}-{partition}")),
            }
        }
        Ok(redelivery)
    }

    /// Makes the records at the given offsets of one partition available to the share group again.
    pub async fn redeliver_offsets(
        &self,
        group: String,
        request: RedeliverOffsetsRequest,
        caller: &Caller,
    ) -> Result<OffsetsRedelivered, ServiceError> {
        let RedeliverOffsetsRequest {
            topic,
            partition,
            offsets,
            include_unlisted,
            forget_deleted,
            dry_run,
            ..
        } = request;
        if offsets.iter().any(|offset| !(0..i64::MAX).contains(offset)) {
            return Err(invalid(
                InvalidRequest,
                "an offset is negative or too large",
                "specify offsets of records",
            ));
        }
        let filter =
            DiscardFilter { topic: Some(topic), partition: Some(partition), ..DiscardFilter::default() };
        let partitions = self.filtered_partitions(&group, &filter, caller).await?;
        self.check_not_copied(&group, &partitions, caller).await?;
        let request = OffsetRedelivery {
            offsets,
            includes_unlisted: include_unlisted,
            forgets_deleted: forget_deleted,
        };
        let mut replies =
            self.at_each_leader(&group, &partitions, Action::RedeliverOffsets { request, dry_run }).await;
        confirm(&partitions, &replies)?;
        let OffsetOutcomes { redelivered, deleted, deferred, unfinished, unlisted } =
            match replies.pop().flatten() {
                Some(ShareReply::OffsetsRedelivered(outcomes)) => outcomes,
                _ => OffsetOutcomes::default(),
            };
        let (records, offsets) =
            (redelivered.len() as u64, render(redelivered.iter().map(|at| *at..at + 1).collect()));
        Ok(OffsetsRedelivered { records, offsets, deleted, deferred, unfinished, unlisted })
    }

    /// A restore, a standby or a link would overwrite a change with its next copy of the state.
    pub(super) async fn check_not_copied(
        &self,
        group: &str,
        partitions: &[(String, i32)],
        caller: &Caller,
    ) -> Result<(), ServiceError> {
        self.check_not_restoring(partitions, caller)?;
        let image = self.context.metadata.image();
        let linked = partitions.iter().filter_map(|(name, index)| {
            let id = image.topic(name)?.id;
            image.linked(&id).map(|_| (format!("{name}-{index}"), (id, *index)))
        });
        let (names, ids): (Vec<_>, Vec<_>) = linked.unzip();
        if ids.is_empty() {
            return Ok(());
        }
        let described = SharePartitions::new(self.context.clone()).describe(group, &ids).await;
        for (name, offsets) in names.iter().zip(described) {
            let offsets = offsets.map_err(|_| leaderless(name))?;
            if offsets.start_offset >= 0 && !offsets.has_begun {
                let detail =
                    format!("a link still copies the state of group '{}' in {name}", shortened(group));
                let remedy = "make this change at the source, or after chronikctl link promote";
                return Err(conflict(TopicReadOnly, detail, remedy));
            }
        }
        Ok(())
    }

    pub(super) async fn filtered_partitions(
        &self,
        group: &str,
        filter: &DiscardFilter,
        caller: &Caller,
    ) -> Result<Vec<(String, i32)>, ServiceError> {
        check(filter).map_err(|(cause, remedy)| invalid(InvalidRequest, cause, remedy))?;
        let report = self.group_report(group, caller).await?;
        if !report.is_share_group {
            let detail =
                format!("group '{}' is not a share group, so it discards no records", shortened(group));
            return Err(conflict(
                NotAShareGroup,
                detail,
                "to read records again, use chronikctl group reset-offsets",
            ));
        }
        let topics = filter.topic.as_ref().map(std::slice::from_ref);
        self.own_partitions(&report, topics, filter.partition.as_ref().map(std::slice::from_ref), caller)
    }
}

pub(super) fn check(filter: &DiscardFilter) -> Result<(), (&'static str, &'static str)> {
    if filter.partition.is_some() && filter.topic.is_none() {
        return Err(("the partition has no topic", "specify topic too"));
    }
    if filter.first_offset.or(filter.last_offset).is_some() && filter.partition.is_none() {
        return Err(("offsets belong to one partition", "specify topic and partition too"));
    }
    if !(0..=filter.last_offset.unwrap_or(i64::MAX)).contains(&filter.first_offset.unwrap_or(0)) {
        return Err((
            "the offsets are negative or descending",
            "specify a first_offset from 0 to last_offset",
        ));
    }
    Ok(())
}
