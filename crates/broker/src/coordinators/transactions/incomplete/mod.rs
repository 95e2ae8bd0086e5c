//! Reports the committed transactions that a recovery or a rollback may have split.
//!
//! Recovered logs can end at different times, so one may have commits whose records another has lost. The metadata
//! leader collects each partition's last markers from the [`leaders`], has the coordinators make a [`comparison`],
//! looks up the [`rewinds`] that produce the lost output again, and stores the result for health.
//!
//! Must never: change a log or an offset, or store a result without all coordinators and recovered partitions.

mod comparison;
mod leaders;
mod rewinds;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use chronik_cluster::calls::{LeaderCall, Timeouts};
use chronik_cluster::now_ms;
use chronik_coordinator::transactions::Partitions;
use chronik_metadata::{
    CONSUMER_OFFSETS, Command, MetadataImage, Rewind, TRANSACTION_STATE, TransactionCheck,
};
use chronik_raft::GroupId;
use chronik_status::views::rewind_command;
use chronik_util::screen::visible;
use tracing::warn;

use super::{Transactions, producer_name};
use crate::base::errors::{TIMEOUT, listed};
use crate::base::tasks::Task;
use comparison::{Discrepancies, Evidence, LastMarkers, Serials, Suspect};
use leaders::{ComparisonRequest, MarkersRequest, RewindsRequest};

const RETRY_INTERVAL: Duration = Duration::from_secs(2);
const TIMEOUTS: Timeouts = Timeouts::once(Duration::from_mins(1));
/// How many partitions are compared at a time.
const AT_ONCE: usize = 128;
/// How many producers and offsets the metadata keeps: as many as a health finding lists.
const MAX_STORED: usize = 20;

pub(super) async fn run(service: Arc<Transactions>, task: Task) {
    let metadata = &service.context.metadata;
    let mut changes = metadata.changes();
    loop {
        changes.mark_unchanged();
        let (image, now_ms) = (metadata.image(), now_ms());
        let partitions = image.topics().flat_map(|topic| &topic.partitions);
        let due = partitions.filter_map(|it| image.unchecked_recovery(it, now_ms)).map(|it| it.at_ms).max();
        match due.filter(|_| metadata.leader() == Some(service.context.id())) {
            Some(recovered_ms) => task.record_reported(service.check(&image, recovered_ms).await),
            None => task.succeed(),
        }
        drop(image);
        tokio::time::sleep(RETRY_INTERVAL).await;
        if due.is_none() && changes.changed().await.is_err() {
            return;
        }
    }
}

impl Transactions {
    /// Checks the recoveries up to `recovered_ms`.
    async fn check(&self, image: &MetadataImage, recovered_ms: i64) -> Result<(), String> {
        let suspects = self.suspects(image, recovered_ms).await?;
        let mut rewinds = self.rewinds(image, &suspects).await?;
        let mut producers: Vec<_> = suspects.iter().map(|(id, suspect)| describe(*id, suspect)).collect();
        producers.sort();
        for producer in &producers {
            warn!("incomplete_transactions: {producer}");
        }
        for rewind in &rewinds {
            warn!("offsets_ahead_of_output: {}", visible(&rewind_command(rewind)));
        }
        let (producer_count, rewind_count) = (producers.len() as u64, rewinds.len() as u64);
        producers.truncate(MAX_STORED);
        rewinds.truncate(MAX_STORED);
        let node = self.context.id();
        let check = TransactionCheck { recovered_ms, node, producer_count, producers, rewind_count, rewinds };
        let stored = self.context.metadata.propose(Command::RecordTransactionCheck { check }, TIMEOUT).await;
        stored.map(drop).map_err(|error| error.to_string())
    }

    async fn suspects(&self, image: &MetadataImage, until_ms: i64) -> Result<BTreeMap<i64, Suspect>, String> {
        let now_ms = now_ms();
        let recovery = |group: GroupId| image.unchecked_recovery(image.partition(group)?.2, now_ms);
        // Any partition may have markers whose decisions a coordinator has lost.
        let needs_all = groups_of(image, TRANSACTION_STATE).into_iter().any(|it| recovery(it).is_some());
        let mut groups = Vec::new();
        for partition in image.topics().flat_map(|topic| &topic.partitions) {
            let is_own = partition.restoring.is_none() && !image.is_linked(partition.group);
            if recovery(partition.group).is_some() || needs_all && is_own {
                groups.push(partition.group);
            }
        }
        if groups.iter().any(|group| self.context.leadership(*group).is_none()) {
            return Err("a partition has no leader".to_owned());
        }
        let aborted = groups.iter().filter_map(|group| recovery(*group)).flat_map(|it| &it.aborted);
        let aborted_after: Serials = aborted.map(|it| (it.producer_id, it.serial)).collect();
        let mut result = Discrepancies::default();
        for groups in groups.chunks(AT_ONCE) {
            let serials = self.call_all(groups, TIMEOUTS, |led| MarkersRequest(led, until_ms)).await?;
            let markers = |(group, (serials, expired))| {
                let (topic, index, _) = image.partition(group)?;
                let recovered_ms = recovery(group).map(|it| it.at_ms);
                Some(LastMarkers { partition: (topic.name.clone(), index), recovered_ms, serials, expired })
            };
            let partitions = serials.into_iter().filter_map(markers).collect();
            let evidence = Evidence { partitions, aborted_after: aborted_after.clone() };
            self.compare(&evidence, TIMEOUTS, &mut result).await?;
            if needs_all {
                evidence.add_unknown(&mut result);
            }
        }
        Ok(result.suspects)
    }

    async fn compare(
        &self,
        evidence: &Evidence,
        timeouts: Timeouts,
        result: &mut Discrepancies,
    ) -> Result<(), String> {
        let coordinators = groups_of(&self.context.metadata.image(), TRANSACTION_STATE);
        let request = |led| ComparisonRequest(led, evidence.clone());
        for one in self.call_all(&coordinators, timeouts, request).await?.into_values() {
            result.merge(one);
        }
        Ok(())
    }

    async fn rewinds(
        &self,
        image: &MetadataImage,
        suspects: &BTreeMap<i64, Suspect>,
    ) -> Result<Vec<Rewind>, String> {
        if suspects.is_empty() {
            return Ok(Vec::new());
        }
        let request =
            |led| RewindsRequest(led, suspects.iter().map(|(id, it)| (*id, it.first..=it.last)).collect());
        let replies = self.call_all(&groups_of(image, CONSUMER_OFFSETS), TIMEOUTS, request).await?;
        Ok(replies.into_values().flatten().collect())
    }

    /// Names the producers whose commits in these partitions the coordinators' logs have.
    pub(super) async fn committers(
        &self,
        partitions: &Partitions,
        timeouts: Timeouts,
    ) -> Result<Vec<String>, String> {
        let empty = |partition| LastMarkers {
            partition,
            recovered_ms: Some(i64::MAX),
            serials: Serials::new(),
            expired: BTreeSet::new(),
        };
        let partitions = partitions.iter().cloned().map(empty).collect();
        let mut result = Discrepancies::default();
        self.compare(&Evidence { partitions, aborted_after: Serials::new() }, timeouts, &mut result).await?;
        Ok(result.suspects.iter().map(|(id, suspect)| producer_name(*id, Some(&suspect.id))).collect())
    }

    /// Calls the leaders of these partitions, and fails unless all respond.
    async fn call_all<T, C: LeaderCall<Reply = BTreeMap<GroupId, T>>>(
        &self,
        groups: &[GroupId],
        timeouts: Timeouts,
        request: impl Fn(Vec<GroupId>) -> C,
    ) -> Result<BTreeMap<GroupId, T>, String> {
        let groups = groups.iter().map(|group| (*group, *group)).collect();
        let each = |_, _, reply: BTreeMap<GroupId, T>| Vec::from_iter(reply);
        let (replies, silent) =
            self.context.caller.call_leaders(&groups, timeouts, request, each).await.split();
        if silent.is_empty() {
            Ok(replies)
        } else {
            Err(format!("{} partitions have not responded", silent.len()))
        }
    }
}

fn groups_of(image: &MetadataImage, topic: &str) -> Vec<GroupId> {
    image.topic(topic).into_iter().flat_map(|topic| &topic.partitions).map(|it| it.group).collect()
}

fn describe(producer: i64, Suspect { id, first, last, partitions }: &Suspect) -> String {
    let time =
        |ms: i64| jiff::Timestamp::from_millisecond(ms).map_or_else(|_| ms.to_string(), |it| it.to_string());
    let from = if *first > 1 { format!("from {} ", time(*first)) } else { String::new() };
    let loss = match listed(partitions.iter().map(|(topic, index)| format!("{topic}-{index}"))) {
        Some(names) => format!("markers lost in {names}"),
        None => "decisions lost".to_owned(),
    };
    format!("{} (begun {from}until {}; {loss})", producer_name(producer, Some(id)), time(*last))
}
