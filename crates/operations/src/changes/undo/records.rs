//! Restores the records that a change of settings has deleted, at the leaders of the partitions.
//!
//! Must never: restore a record that was deleted before the change, or by `DeleteRecords`, or that the restored
//! retention deletes.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use chronik_admin_types::v1::{Hazard, UndoneRecords};
use chronik_cluster::calls::{LeaderCall, Method, PeerError, Timeouts, json_call};
use chronik_cluster::now_ms;
use chronik_history::exact::{LogMarks, TopicMarks};
use chronik_metadata::{Command, MetadataImage, Revision};
use chronik_raft::GroupId;
use futures::{StreamExt, stream};
use serde::{Deserialize, Serialize};
use tokio::time::{Instant, timeout_at};
use uuid::Uuid;

use super::Undo;
use chronik_node::base::log_marks::marks_of;

/// How long a leader works on its partitions.
const LEADER_TIMEOUT: Duration = Duration::from_secs(8);
const TIMEOUTS: Timeouts = Timeouts { response: Duration::from_secs(10), ..Timeouts::DEFAULT };
/// How many partitions a leader restores at the same time.
const CONCURRENCY: usize = 256;

/// Requests that a leader restores records, and reports on its logs.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct UndoDeletions {
    /// The change that is undone.
    revision: Revision,
    /// Each partition, and the log start offset to return to; `None` restores nothing.
    partitions: Vec<(GroupId, Option<i64>)>,
    dry_run: bool,
}

json_call!(Method::UndoDeletions, UndoDeletions => Vec<(GroupId, LogReport)>);

impl LeaderCall for UndoDeletions {
    fn is_idempotent(&self) -> bool {
        self.dry_run
    }
}

/// A log as the undo found it, and as it leaves it.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub struct LogReport {
    marks: LogMarks,
    /// The first offset that existed or could be undeleted.
    first_kept: i64,
    /// Whether retention deleted the records that could be undeleted.
    by_retention: bool,
    /// The log start offset after the undo.
    start: i64,
}

impl Undo {
    /// Restores what it can. Returns the topics that have lost records since the change, or may have.
    pub(super) async fn restore_records(
        &self,
        revision: &Revision,
        logs: &BTreeMap<Uuid, TopicMarks>,
        dry_run: bool,
    ) -> Vec<UndoneRecords> {
        let image = self.context.metadata.image();
        let topics: Vec<_> =
            logs.iter().filter_map(|(id, marks)| Some((image.topic_by_id(id)?, marks))).collect();
        let mut targets = BTreeMap::new();
        for (topic, marks) in &topics {
            let restores = marks.hazards.contains(&Hazard::ShorterRetention);
            for (index, partition) in (0..).zip(&topic.partitions) {
                targets.insert(partition.group, before(marks, index).filter(|_| restores).map(|it| it.start));
            }
        }
        let groups = targets.keys().map(|group| (*group, *group)).collect();
        let request = |led: Vec<GroupId>| {
            let partitions = led.into_iter().map(|group| (group, targets[&group])).collect();
            UndoDeletions { revision: revision.clone(), partitions, dry_run }
        };
        let responses = self.context.caller.call_leaders(&groups, TIMEOUTS, request, |_, _, reports| reports);
        // `compare` names the partitions without a report.
        let (reports, _unavailable) = responses.await.split();
        let sums = topics.into_iter().filter_map(|(topic, marks)| {
            let sum = compare(marks, topic.partitions.iter().map(|it| reports.get(&it.group).copied()));
            (sum != UndoneRecords::default()).then(|| UndoneRecords { topic: topic.name.clone(), ..sum })
        });
        sums.collect()
    }

    /// Restores records in partitions that this node leads.
    pub async fn restore_here(
        self: Arc<Self>,
        request: UndoDeletions,
    ) -> Result<Vec<(GroupId, LogReport)>, PeerError> {
        let UndoDeletions { revision, partitions, dry_run } = request;
        let deadline = Instant::now() + LEADER_TIMEOUT;
        // Retention on this node would delete the records again if it still had the changed settings.
        self.context.metadata.catch_up(LEADER_TIMEOUT).await.map_err(PeerError::other)?;
        let mut image = (*self.context.metadata.image()).clone();
        if dry_run {
            image.apply(Command::Revert { revision }).map_err(PeerError::other)?;
        }
        let restore =
            |(group, target)| timeout_at(deadline, self.restore_partition(&image, group, target, dry_run));
        let reports: Vec<_> =
            stream::iter(partitions).map(restore).buffer_unordered(CONCURRENCY).collect().await;
        Ok(reports.into_iter().flatten().flatten().collect())
    }

    /// `None` if this node does not lead the partition, or the quorum did not confirm the undeletion.
    async fn restore_partition(
        &self,
        image: &MetadataImage,
        group: GroupId,
        target: Option<i64>,
        dry_run: bool,
    ) -> Option<(GroupId, LogReport)> {
        let partition = self.context.confirmed_leader(group).await?;
        // A retention check or compaction order that began with the changed settings ends first.
        let _lock = partition.lock_log_start().await;
        let (marks, first_kept) = (marks_of(&partition), partition.first_kept());
        let by_retention = partition.deleted().is_some_and(|deleted| deleted.by_retention);
        let mut report = LogReport { marks, first_kept, by_retention, start: marks.start };
        if let Some(target) = target.filter(|_| by_retention) {
            let (topic, ..) = image.partition(group)?;
            let defaults = self.context.topic_defaults().at(image, Some(self.context.id()));
            let unexpired = self.context.first_unexpired(&partition, topic, &defaults, now_ms()).await;
            report.start = unexpired.max(target).min(marks.start);
        }
        if report.start < marks.start && !dry_run {
            report.start = partition.undelete_from(report.start).await.ok()?;
            // The undelete period may have ended in between.
            report.first_kept = partition.first_kept();
        }
        Some((group, report))
    }
}

/// The marks of a partition before the change, if they are known. A partition that was added since was empty.
fn before(topic: &TopicMarks, partition: i32) -> Option<LogMarks> {
    let added = (!topic.partitions.is_empty()).then(LogMarks::default);
    topic.partitions.get(partition as usize).copied().unwrap_or(added)
}

/// Compares the logs of a topic with their marks. Log start offsets matter only if the change shortened retention.
fn compare(topic: &TopicMarks, logs: impl IntoIterator<Item = Option<LogReport>>) -> UndoneRecords {
    let add = |sum: &mut u64, from: i64, until: i64| *sum = sum.saturating_add((until - from).max(0) as u64);
    let mut sum = UndoneRecords::default();
    for (index, log) in (0..).zip(logs) {
        let Some(log) = log else {
            sum.unavailable_partitions.push(index);
            continue;
        };
        let before = before(topic, index);
        let LogMarks { start, cleaning, is_cleaning } = before.unwrap_or_default();
        // Whatever the change was: compaction also removes records that wait to be undeleted.
        if is_cleaning || cleaning != log.marks.cleaning {
            sum.compacted_partitions.push(index);
        }
        if !topic.hazards.contains(&Hazard::ShorterRetention) {
            continue;
        }
        if before.is_none() && log.start > 0 {
            sum.unrecorded_partitions.push(index);
            continue;
        }
        add(&mut sum.lost, start, log.first_kept);
        let still_deleted = if log.by_retention { &mut sum.expired } else { &mut sum.trimmed };
        add(still_deleted, start.max(log.first_kept), log.start);
        add(&mut sum.restored, log.start, log.marks.start);
    }
    sum
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_partition_without_evidence_is_named_and_not_counted() {
        let at = |start| LogMarks { start, ..LogMarks::default() };
        let log = |first_kept, start, found| {
            Some(LogReport { marks: at(found), first_kept, by_retention: true, start })
        };
        let partitions = vec![Some(at(10)), Some(at(0)), None, None];
        let marks = TopicMarks { hazards: [Hazard::ShorterRetention].into(), partitions };
        let added_later = log(0, 0, 100);
        let expected = UndoneRecords {
            lost: 1,
            expired: 2,
            restored: 104,
            unavailable_partitions: vec![1],
            unrecorded_partitions: vec![2],
            ..UndoneRecords::default()
        };
        assert_eq!(
            compare(&marks, [log(11, 13, 17), None, log(0, 5, 5), log(0, 0, 0), added_later]),
            expected
        );
    }
}
