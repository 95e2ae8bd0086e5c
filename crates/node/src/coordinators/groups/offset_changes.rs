//! Sets, copies and restores the offsets of a group for operators, through the group's coordinator. A group that does
//! not exist is created by its first offsets.

use std::collections::{BTreeMap, BTreeSet};

use chronik_admin_types::ErrorCode::{ChangedSince, InvalidRequest, NothingCommitted};
use chronik_admin_types::v1::{
    ChangedValue, CopyOffsetsRequest, GroupAnswer, OffsetChange, OffsetsReport, UndoResult,
};
use chronik_cluster::calls::Timeouts;
use chronik_coordinator::GroupReport;
use chronik_history::exact::{Committed, OffsetsRevision};
use chronik_history::{Consequences, ExactChange};
use chronik_metadata::{CONSUMER_OFFSETS, MetadataImage};
use chronik_util::units::count;

use super::offsets::Bounds;
use super::queries::{UNTIL_READY, require_empty};
use super::requests::{Delete, FetchOffsets, Offsets, RevertOffsets, SetStartOffsets};
use super::revisions::{ChangedOffset, Offset, OffsetsCall, OffsetsReply};
use super::{ConsumerGroups, GroupRange, RecordCount, visible};
use crate::base::caller::Caller;
use crate::base::errors::{
    ServiceError, already_undone, conflict, invalid, leaderless, shortened, topic_named, topic_replaced,
};

impl ConsumerGroups {
    /// Deletes a group without members, with its committed offsets or its delivery state.
    pub async fn delete_group(
        &self,
        group: String,
        dry_run: bool,
        caller: &Caller,
        consequences: &Consequences,
    ) -> Result<GroupAnswer, ServiceError> {
        let report = self.whole_group_report(&group, caller).await?;
        require_empty(&report)?;
        let offsets = if report.is_share_group {
            format!("delivery state in {}", count(report.share_partitions.len() as u64, "partition"))
        } else {
            count(report.offsets.len() as u64, "committed offset")
        };
        let caveat = match visible::hidden_partitions(&report, caller) {
            0 => String::new(),
            hidden => format!(
                "; this includes {} of hidden topics, so the caller cannot undo it",
                count(hidden, "partition")
            ),
        };
        if dry_run {
            let message = format!("group '{group}' and its {offsets} would be deleted{caveat}");
            return Ok(GroupAnswer { group, message });
        }
        if report.is_share_group {
            self.change_group(&group, Delete(group.clone()), caller).await?;
        } else {
            self.revise(&group, OffsetsCall::Delete, caller, consequences).await?;
        }
        Ok(GroupAnswer { message: format!("group '{group}' and its {offsets} were deleted{caveat}"), group })
    }

    /// The report of a group that is about to get new offsets in these topics; `None` if it does not exist and may be
    /// created.
    pub(super) async fn offsets_to_replace(
        &self,
        group: &str,
        may_create: bool,
        topics: Option<&[String]>,
        caller: &Caller,
    ) -> Result<Option<GroupReport>, ServiceError> {
        match self.find_group(group, Timeouts::DEFAULT).await? {
            Some(report) => {
                let mut report = visible::for_caller(report, caller);
                require_empty(&report)?;
                self.add_start_offsets(&mut report, topics).await?;
                Ok(Some(report))
            }
            None if may_create && !group.is_empty() => Ok(None),
            None => {
                let error = self.unknown_group(group, caller).await;
                let remedy = format!("{}; to create the group, name its topics with --topic", error.remedy);
                Err(ServiceError { remedy, ..error })
            }
        }
    }

    /// Commits offsets for a group without members.
    pub(super) async fn store_offsets(
        &self,
        group: &str,
        offsets: Vec<Offset>,
        is_share_group: bool,
        caller: &Caller,
        consequences: &Consequences,
    ) -> Result<(), ServiceError> {
        self.topics.ensure_state_topic(CONSUMER_OFFSETS).await?;
        // The coordinator may have just been elected.
        self.find_group(group, UNTIL_READY).await?;
        if !is_share_group {
            return self.revise(group, OffsetsCall::Set(offsets), caller, consequences).await;
        }
        let offsets = offsets.into_iter().map(|(topic, partition, offset, _)| (topic, partition, offset));
        self.change_group(group, SetStartOffsets(group.to_owned(), offsets.collect()), caller).await
    }

    /// Gives `group` the offsets of the request's source group, and reports the records that it thereby skips.
    pub async fn copy_offsets(
        &self,
        group: String,
        CopyOffsetsRequest { source, topics, dry_run, .. }: CopyOffsetsRequest,
        caller: &Caller,
        consequences: &Consequences,
    ) -> Result<OffsetsReport, ServiceError> {
        if source == group || group.is_empty() {
            let detail = "the target group must have a name, and must differ from the source";
            return Err(invalid(InvalidRequest, detail, "name another group to copy the offsets to"));
        }
        let image = self.context.metadata.image();
        let (offsets, finished) = self.offsets_to_copy(&image, &source, topics.clone(), caller).await?;
        let existing = self.offsets_to_replace(&group, true, topics.as_deref(), caller).await?;
        let committed: BTreeMap<(&str, i32), i64> = existing
            .iter()
            .flat_map(|report| &report.offsets)
            .map(|(topic, p, offset)| ((topic.as_str(), *p), *offset))
            .collect();
        let bounds =
            self.bounds_of(&image, offsets.iter().map(|(topic, p, ..)| (topic.as_str(), *p)).collect()).await;
        let (mut changes, mut starts) =
            (Vec::with_capacity(offsets.len()), Vec::with_capacity(offsets.len()));
        for (topic, partition, to, _) in &offsets {
            let at = (topic.as_str(), *partition);
            let from = committed.get(&at).copied();
            let start = match (from.filter(|from| from < to), bounds.get(&at)) {
                (None, _) => *to,
                (Some(from), Some(bounds)) => bounds.after(from).start,
                (Some(_), None) => return Err(leaderless(&format!("{topic}-{partition}"))),
            };
            let (topic, partition, to) = (topic.clone(), *partition, *to);
            changes.push(OffsetChange { topic, partition, from, to, ..OffsetChange::default() });
            starts.push(start);
        }
        if let Some(report) = &existing {
            self.count_skipped(report, &mut changes, starts).await;
        }
        if !dry_run {
            let is_share_group = existing.as_ref().map_or(finished.is_some(), |report| report.is_share_group);
            self.store_offsets(&group, offsets, is_share_group, caller, consequences).await?;
        }
        let repeated = Some(finished.unwrap_or(0));
        Ok(OffsetsReport {
            group,
            changes,
            creates_group: existing.is_none(),
            repeated,
            ..OffsetsReport::default()
        })
    }

    /// If the source is a share group, this also returns the number of finished records after its start offsets.
    async fn offsets_to_copy(
        &self,
        image: &MetadataImage,
        source: &str,
        topics: Option<Vec<String>>,
        caller: &Caller,
    ) -> Result<(Vec<Offset>, Option<u64>), ServiceError> {
        let (mut report, mut finished) = (self.group_report(source, caller).await?, None);
        let mut offsets = if report.is_share_group {
            finished = Some(self.add_start_offsets(&mut report, topics.as_deref()).await?);
            report.offsets.into_iter().map(|(topic, p, offset)| (topic, p, offset, String::new())).collect()
        } else {
            self.change_group(source, FetchOffsets(source.to_owned()), caller).await?
        };
        offsets.retain(|(topic, ..)| caller.sees_topic(topic));
        let nothing = |place: &str| {
            let is_partial = place.is_empty() && caller.view.is_some();
            let place = if is_partial { " in the topics that the caller may describe" } else { place };
            let detail = format!("group '{}' has no committed offsets{place}", shortened(source));
            conflict(NothingCommitted, detail, "see chronikctl group describe")
        };
        if let Some(topics) = topics {
            let wanted: BTreeSet<String> = topics.into_iter().collect();
            offsets.retain(|(topic, ..)| wanted.contains(topic));
            let found: BTreeSet<&String> = offsets.iter().map(|(topic, ..)| topic).collect();
            if let Some(missing) = wanted.iter().find(|topic| !found.contains(topic)) {
                return Err(nothing(&format!(" in topic {}", topic_named(image, missing, caller)?.name)));
            }
        }
        if offsets.is_empty() { Err(nothing("")) } else { Ok((offsets, finished)) }
    }

    /// Restores the offsets that a change replaced, unless one of them has changed since.
    pub async fn revert_offsets(
        &self,
        revision: &OffsetsRevision,
        dry_run: bool,
        caller: &Caller,
        consequences: &Consequences,
    ) -> Result<UndoResult, ServiceError> {
        let (image, group) = (self.context.metadata.image(), &revision.group);
        if let Some(gone) =
            revision.topics.iter().find(|it| image.topic(&it.topic).is_none_or(|t| t.id != it.id))
        {
            return Err(topic_replaced(&image, &gone.topic));
        }
        let report = self.find_group(group, UNTIL_READY).await?.unwrap_or_default();
        let request = RevertOffsets { revision: revision.clone(), dry_run };
        let reverted = match self.change_group(group, request, caller).await? {
            Ok(reverted) if reverted.topics.is_empty() => {
                return Err(already_undone(&format!("group {}", shortened(group))));
            }
            Ok(reverted) => reverted,
            Err(ChangedOffset { partition, expected, found }) => {
                let (expected, found) = (offset_text(expected.as_ref()), offset_text(found.as_ref()));
                let detail = if expected == found {
                    format!("the metadata of the offset of {partition} has changed since")
                } else {
                    format!("the offset of {partition} has changed since: expected {expected}, found {found}")
                };
                return Err(conflict(ChangedSince, detail, "use chronikctl group reset-offsets"));
            }
        };
        let changes = reverted.offsets().map(|(topic, partition, old, new)| ChangedValue {
            name: format!("{topic}-{partition}"),
            old: Some(offset_text(old)),
            new: Some(offset_text(new)),
        });
        let (changes, warnings) = (changes.collect(), self.warnings(&image, &report, &reverted).await);
        if !dry_run {
            consequences.add_exact(ExactChange::Offsets(reverted));
        }
        Ok(UndoResult { changes, warnings, destructive: true, ..UndoResult::default() })
    }

    /// What the group will not read after a change of its offsets.
    async fn warnings(
        &self,
        image: &MetadataImage,
        report: &GroupReport,
        revision: &OffsetsRevision,
    ) -> Vec<String> {
        let bounds =
            self.bounds_of(image, revision.offsets().map(|(topic, p, ..)| (topic, p)).collect()).await;
        let (mut ranges, mut deleted, mut unknown) = (Vec::new(), 0, 0);
        for (topic, partition, old, new) in revision.offsets() {
            let Some((to, _)) = new else { continue };
            unknown += u64::from(!bounds.contains_key(&(topic, partition)));
            let log_start = bounds.get(&(topic, partition)).map_or(0, |bounds| bounds.log_start);
            ranges.extend(old.map(|(from, _)| GroupRange {
                report,
                topic,
                partition,
                offsets: log_start.max(*from)..*to,
            }));
            deleted += u64::from(*to < log_start);
        }
        let (mut warnings, mut skipped) = (Vec::new(), RecordCount::default());
        for of_partition in self.count_unread(&ranges).await {
            skipped += of_partition;
        }
        if skipped.records > 0 {
            let (bound, records) =
                (if skipped.is_upper_bound { "up to " } else { "" }, skipped.records.unsigned_abs());
            warnings
                .push(format!("The group skips {bound}{} that it has not read.", count(records, "record")));
        }
        if deleted > 0 {
            let partitions = count(deleted, "partition");
            warnings.push(format!(
                "In {partitions}, the offset is below the log start: auto.offset.reset applies."
            ));
        }
        if unknown > 0 {
            let partitions = count(unknown, "partition");
            warnings.push(format!("In {partitions}, no leader confirms that the records still exist."));
        }
        warnings
    }

    /// The bounds of these partitions, as far as their leaders respond.
    pub(super) async fn bounds_of<'t>(
        &self,
        image: &MetadataImage,
        partitions: Vec<(&'t str, i32)>,
    ) -> BTreeMap<(&'t str, i32), Bounds> {
        let groups: Vec<_> = partitions.iter().filter_map(|(topic, p)| image.group_of(topic, *p)).collect();
        let (bounds, _unknown) = self.confirmed_bounds(&groups, Timeouts::DEFAULT).await.split();
        partitions
            .into_iter()
            .filter_map(|at| Some((at, *bounds.get(&image.group_of(at.0, at.1)?)?)))
            .collect()
    }

    /// Changes offsets, and reports the replaced ones to the audit log.
    async fn revise(
        &self,
        group: &str,
        call: OffsetsCall,
        caller: &Caller,
        consequences: &Consequences,
    ) -> Result<(), ServiceError> {
        if let OffsetsReply::Revised(revision) =
            self.change_group(group, Offsets(group.to_owned(), call), caller).await?
        {
            consequences.add_exact(ExactChange::Offsets(revision));
        }
        Ok(())
    }
}

fn offset_text(committed: Option<&Committed>) -> String {
    committed.map_or_else(|| "none".to_owned(), |(offset, _)| offset.to_string())
}
