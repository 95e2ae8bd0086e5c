//! Deletes the records before an offset or a time for operators, by the same rules as `DeleteRecords`.
//!
//! Must never: delete anything before all selected partitions have been checked.

use std::collections::{BTreeMap, BTreeSet};

use chronik_admin_types::ErrorCode::{
    InternalTopic, InvalidRequest, Leaderless, OffsetOutOfRange, PolicyViolation, Restoring, TimedOut,
};
use chronik_admin_types::v1::{TrimTopicAnswer, TrimTopicRequest, TrimmedPartition};
use chronik_cluster::now_ms;
use chronik_kafka::backend::{Failure, OffsetQuery, OffsetSpec, TopicInfo};
use chronik_metadata::{SAFEGUARD_LEVEL, Topic};
use futures::{StreamExt, TryStreamExt, stream};
use kafka_protocol::error::ResponseError;

use super::TopicChanges;
use crate::changes::topic_query::{Loss, Removal};
use chronik_node::base::caller::Caller;
use chronik_node::base::errors::{
    ErrorKind, ServiceError, TIMEOUT, conflict, invalid, leaderless, partition_named, topic_named,
    unavailable,
};
use chronik_node::data::records::Pipeline;

/// How many partitions are searched or trimmed at the same time.
const CONCURRENCY: usize = 256;
/// How far the caller's clock may be ahead of this node's, in milliseconds.
const MAX_CLOCK_SKEW_MS: i64 = 60_000;
const TRY_AGAIN: &str = "see chronikctl health, and try again";

/// The first record to keep.
#[derive(Clone, Copy)]
enum Before {
    Offset(i64),
    Timestamp(i64),
}

impl Before {
    fn of(request: &TrimTopicRequest) -> Result<Self, ServiceError> {
        let (detail, hint) = match (request.before_offset, request.before_timestamp_ms) {
            (Some(offset @ 0..), None) => return Ok(Self::Offset(offset)),
            (None, Some(ms)) if ms > now_ms() + MAX_CLOCK_SKEW_MS => (
                "the time is in the future",
                "check the time and its zone; the present time deletes all records",
            ),
            (None, Some(ms @ 0..)) => return Ok(Self::Timestamp(ms)),
            (Some(_), None) => ("the offset is negative", "specify the first offset to keep"),
            (None, Some(_)) => ("the time is before 1970", "specify the time of the first record to keep"),
            _ => ("exactly one limit is required", "specify either before_offset or before_timestamp_ms"),
        };
        Err(invalid(InvalidRequest, detail, hint))
    }
}

impl TopicChanges {
    /// Deletes the records before an offset or a time, in the selected partitions or in all.
    pub async fn trim_topic(
        &self,
        name: String,
        request: TrimTopicRequest,
        caller: &Caller,
    ) -> Result<TrimTopicAnswer, ServiceError> {
        let before = Before::of(&request)?;
        let image = self.context.metadata.image();
        let topic = topic_named(&image, &name, caller)?;
        let selected: BTreeSet<i32> = match request.partitions {
            Some(partitions) => partitions.into_iter().collect(),
            None => (0..).take(topic.partitions.len()).collect(),
        };
        let mut can_undelete = true;
        for partition in &selected {
            let group = partition_named(&image, &name, *partition, caller)?.group;
            self.records.check_deletion(&image, topic, group).map_err(forbidden)?;
            can_undelete &= self.context.keeps_deleted_records(group);
        }
        let mut partitions = self.plan_trim(topic, &selected, before).await?;
        let mut effect = None;
        if request.dry_run {
            let limits = partitions.iter().map(|one| (one.partition, one.to)).collect();
            let mut expected = self.effect(topic, Some(Removal::Before(limits)), caller).await;
            expected.unknown_partitions.retain(|partition| selected.contains(partition));
            effect = Some(expected);
        } else {
            self.trim(topic, &mut partitions).await?;
        }
        let trimmed = partitions.iter().filter(|one| one.error.is_none());
        let records = trimmed.fold(0, |sum: i64, one| sum.saturating_add(one.to - one.from));
        let dry_run = request.dry_run;
        Ok(TrimTopicAnswer { topic: name, dry_run, records, partitions, can_undelete, effect })
    }

    /// Finds the new log start offset of each partition.
    async fn plan_trim(
        &self,
        topic: &Topic,
        selected: &BTreeSet<i32>,
        before: Before,
    ) -> Result<Vec<TrimmedPartition>, ServiceError> {
        let at_most = match before {
            Before::Timestamp(ms) if self.context.metadata.image().level() >= SAFEGUARD_LEVEL => {
                Removal::ArrivedBefore(ms)
            }
            _ => Removal::All,
        };
        // The limits are read first, so that a record that arrives after the search is not deleted.
        let logs = self.losses(topic, at_most).await.known;
        let logs: BTreeMap<i32, Loss> = logs.into_iter().map(|log| (log.partition, log)).collect();
        let info = self.topics.topic_info(topic);
        let plan =
            |partition: i32| self.plan_partition(&info, partition, logs.get(&partition).copied(), before);
        stream::iter(selected.clone()).map(plan).buffered(CONCURRENCY).try_collect().await
    }

    async fn plan_partition(
        &self,
        topic: &TopicInfo,
        partition: i32,
        log: Option<Loss>,
        before: Before,
    ) -> Result<TrimmedPartition, ServiceError> {
        let name = format!("{}-{partition}", topic.name);
        let Loss { log_start, until, .. } = log.ok_or_else(|| leaderless(&name))?;
        let to = match before {
            Before::Offset(offset) if offset > until => {
                let detail = format!("offset {offset} is beyond the high watermark of {name}, {until}");
                let hint = "each partition has its own offsets: select partitions, or specify a time";
                return Err(invalid(OffsetOutOfRange, detail, hint));
            }
            Before::Offset(offset) => offset,
            Before::Timestamp(ms) => {
                let spec = OffsetSpec::Timestamp(ms);
                let query =
                    OffsetQuery { partition, spec, current_leader_epoch: None, read_committed: false };
                let found = self.records.list_offset(&Pipeline::default(), topic, query).await;
                let failed =
                    |error| unavailable(Leaderless, format!("cannot search {name}: {error}"), TRY_AGAIN);
                Some(found.map_err(failed)?.offset)
                    .filter(|offset| (0..until).contains(offset))
                    .unwrap_or(until)
            }
        };
        Ok(TrimmedPartition { partition, from: log_start, to: to.max(log_start), error: None })
    }

    /// Deletes the records, and notes the errors of single partitions. Fails only if no partition was trimmed.
    async fn trim(&self, topic: &Topic, partitions: &mut [TrimmedPartition]) -> Result<(), ServiceError> {
        let mut planned: Vec<_> = partitions.iter_mut().filter(|one| one.to > one.from).collect();
        let limits: Vec<(i32, i64)> = planned.iter().map(|one| (one.partition, one.to)).collect();
        let delete = |(partition, to)| self.records.delete_records(topic.id, partition, to, TIMEOUT);
        let results: Vec<_> = stream::iter(limits).map(delete).buffered(CONCURRENCY).collect().await;
        let failures: Vec<&Failure> = results.iter().filter_map(|result| result.as_ref().err()).collect();
        if let Some(first) = failures.first().filter(|_| failures.len() == results.len()) {
            return Err(match failures.iter().find(|it| it.error == ResponseError::RequestTimedOut) {
                Some(late) => ServiceError::new(ErrorKind::TimedOut, TimedOut, message(late), TRY_AGAIN),
                None => unavailable(Leaderless, message(first), TRY_AGAIN),
            });
        }
        for (one, result) in planned.iter_mut().zip(&results) {
            one.error = result.as_ref().err().map(message);
        }
        Ok(())
    }
}

fn message(failure: &Failure) -> String {
    failure.message.clone().unwrap_or_else(|| failure.error.to_string())
}

/// The error for a partition whose records cannot be deleted.
fn forbidden(failure: Failure) -> ServiceError {
    let (code, hint) = match failure.error {
        ResponseError::InvalidTopicException => (InternalTopic, "the cluster manages its internal topics"),
        ResponseError::PolicyViolation => (
            PolicyViolation,
            "only topics whose cleanup.policy includes delete can be trimmed, and not on a standby",
        ),
        _ => (Restoring, "see chronikctl backup status, and try again when the restore has finished"),
    };
    conflict(code, message(&failure), hint)
}
