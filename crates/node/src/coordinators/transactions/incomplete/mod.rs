//! Reports the committed transactions that a recovery or a rollback may have split.
//!
//! Recovered logs can end at different times, so one may have commits whose records another has lost. The metadata
//! leader collects each partition's last markers from the [`leaders`], has the coordinators make a [`comparison`],
//! looks up the [`rewinds`] that produce the lost output again, and stores the result for health. The transactional ids
//! in it are held until an operator's [`acknowledgement`].
//!
//! Must never: change a log or an offset, or store a result without all coordinators and recovered partitions.

mod acknowledgement;
mod comparison;
mod leaders;
mod rewinds;
mod topics;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use anyhow::{anyhow, bail};
use chronik_cluster::calls::{LeaderCall, Timeouts};
use chronik_cluster::now_ms;
use chronik_coordinator::transactions::Partitions;
use chronik_metadata::{
    CONSUMER_OFFSETS, Command, MetadataImage, Rewind, SAFEGUARD_LEVEL, TRANSACTION_STATE, TopicSelection,
    TransactionCheck,
};
use chronik_raft::GroupId;
use chronik_status::views::rewind_command;
use chronik_util::screen::visible;
use tracing::warn;

use super::{Transactions, producer_name};
use crate::base::errors::{TIMEOUT, listed};
use crate::base::tasks::Task;
use comparison::{Discrepancies, Evidence, LastMarkers, Serials, Suspect};
use leaders::{ComparisonRequest, MarkersRequest, PartitionMarkers, RewindsRequest};

const RETRY_INTERVAL: Duration = Duration::from_secs(2);
const TIMEOUTS: Timeouts = Timeouts::once(Duration::from_mins(1));
/// How many partitions are compared at a time.
const AT_ONCE: usize = 128;
/// How many producers and offsets the metadata keeps: as many as a health finding lists.
const MAX_STORED: usize = 20;
/// How many bytes of transactional ids one check holds at most, so that its result fits into the metadata log.
const MAX_HELD_BYTES: usize = 256 << 10;

pub(super) async fn run(service: Arc<Transactions>, task: Task) {
    let metadata = &service.context.metadata;
    let (mut changes, mut recovered) = (metadata.changes(), TopicSelection::default());
    loop {
        changes.mark_unchanged();
        service.registrar.recovered_producers.forget_checked(&service.context);
        let (image, now_ms) = (metadata.image(), now_ms());
        let topics =
            recovered.update(&image, |topic| topic.partitions.iter().any(|it| it.recovery.is_some()));
        let partitions = topics.into_iter().flat_map(|topic| &topic.partitions);
        let due = partitions.filter_map(|it| image.unchecked_recovery(it, now_ms)).map(|it| it.at_ms).max();
        match due.filter(|_| service.context.leads_metadata()) {
            Some(recovered_ms) => {
                task.record_reported(task.long_pass(service.check(&image, recovered_ms)).await);
            }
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
    async fn check(&self, image: &MetadataImage, recovered_ms: i64) -> anyhow::Result<()> {
        let Discrepancies { suspects, mut unverified, .. } = self.discrepancies(image, recovered_ms).await?;
        let mut rewinds = self.rewinds(image, &suspects).await?;
        // The leaders have stored their unknown outcomes before they responded.
        let image = self.context.current_image().await?;
        let mut unknown = unknown_outcomes(&image);
        unknown.retain(|producer, _| !suspects.contains_key(producer));
        unverified.retain(|producer, _| !suspects.contains_key(producer) && !unknown.contains_key(producer));
        let mut producers = describe(&suspects, "markers lost");
        producers.extend(describe(&unknown, "outcome unknown, aborted"));
        let unverified_topics = topics_of(unverified.values());
        let mut unverified = describe(&unverified, "markers deleted");
        for producer in &producers {
            warn!("incomplete_transactions: {producer}");
        }
        for rewind in &rewinds {
            warn!("offsets_ahead_of_output: {}", visible(&rewind_command(rewind)));
        }
        for producer in &unverified {
            warn!("transactions_unverified: {producer}");
        }
        let can_hold = image.level() >= SAFEGUARD_LEVEL;
        if !can_hold {
            producers.append(&mut unverified);
        }
        let (producer_count, rewind_count) = (producers.len() as u64, rewinds.len() as u64);
        producers.truncate(MAX_STORED);
        rewinds.truncate(MAX_STORED);
        unverified.truncate(MAX_STORED);
        let mut check = TransactionCheck {
            recovered_ms,
            node: self.context.id(),
            producer_count,
            producers,
            rewind_count,
            rewinds,
            needs_acknowledgement: can_hold && (producer_count > 0 || !unverified.is_empty()),
            unverified,
            ..TransactionCheck::default()
        };
        if can_hold {
            let incomplete = || suspects.values().chain(unknown.values());
            (check.held, check.topics) = (held_ids(incomplete()), topics_of(incomplete()));
            check.unverified_topics = unverified_topics;
        }
        self.context.metadata.propose(Command::RecordTransactionCheck { check }, TIMEOUT).await?;
        Ok(())
    }

    async fn discrepancies(&self, image: &MetadataImage, until_ms: i64) -> anyhow::Result<Discrepancies> {
        let now_ms = now_ms();
        let recovery = |group: GroupId| image.unchecked_recovery(image.partition(group)?.2, now_ms);
        // Any partition may have markers whose decisions a coordinator has lost.
        let needs_all = groups_of(image, TRANSACTION_STATE).into_iter().any(|it| recovery(it).is_some());
        let is_needed =
            |group: &GroupId| recovery(*group).is_some() || needs_all && image.is_written_here(*group);
        let groups: Vec<_> = image.partitions().map(|it| it.group).filter(is_needed).collect();
        if groups.iter().any(|group| self.context.leadership(*group).is_none()) {
            bail!("a partition has no leader");
        }
        let aborted = groups.iter().filter_map(|group| recovery(*group)).flat_map(|it| &it.aborted);
        let aborted_after: Serials = aborted.map(|it| (it.producer_id, it.serial)).collect();
        let is_one_disk = groups.iter().all(|it| recovery(*it).is_some_and(|it| image.is_from_only_disk(it)));
        let mut result = Discrepancies::default();
        for groups in groups.chunks(AT_ONCE) {
            let serials = self.call_all(groups, TIMEOUTS, |led| MarkersRequest(led, until_ms)).await?;
            let markers = |(group, PartitionMarkers(serials, expired, uncertain))| {
                let (topic, index, _) = image.partition(group)?;
                let recovered_ms = recovery(group).map(|it| it.at_ms);
                let partition = (topic.name.clone(), index);
                Some(LastMarkers { partition, recovered_ms, serials, expired, uncertain })
            };
            let partitions = serials.into_iter().filter_map(markers).collect();
            let evidence = Evidence { partitions, aborted_after: aborted_after.clone(), is_one_disk };
            self.compare(&evidence, TIMEOUTS, &mut result).await?;
            if needs_all {
                evidence.add_unknown(&mut result);
            }
        }
        Ok(result)
    }

    async fn compare(
        &self,
        evidence: &Evidence,
        timeouts: Timeouts,
        result: &mut Discrepancies,
    ) -> anyhow::Result<()> {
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
    ) -> anyhow::Result<Vec<Rewind>> {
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
    ) -> anyhow::Result<Vec<String>> {
        let empty =
            |partition| LastMarkers { partition, recovered_ms: Some(i64::MAX), ..LastMarkers::default() };
        let partitions = partitions.iter().cloned().map(empty).collect();
        let mut result = Discrepancies::default();
        self.compare(&Evidence { partitions, ..Evidence::default() }, timeouts, &mut result).await?;
        Ok(result.suspects.iter().map(|(id, suspect)| producer_name(*id, Some(&suspect.id))).collect())
    }

    /// Calls the leaders of these partitions, and fails unless all respond.
    async fn call_all<T, C: LeaderCall<Reply = BTreeMap<GroupId, T>>>(
        &self,
        groups: &[GroupId],
        timeouts: Timeouts,
        request: impl Fn(Vec<GroupId>) -> C,
    ) -> anyhow::Result<BTreeMap<GroupId, T>> {
        let groups = groups.iter().map(|group| (*group, *group)).collect();
        let each = |_, _, reply: BTreeMap<GroupId, T>| Vec::from_iter(reply);
        let (replies, silent) =
            self.context.caller.call_leaders(&groups, timeouts, request, each).await.split();
        if silent.is_empty() {
            Ok(replies)
        } else {
            Err(anyhow!("{} partitions have not responded", silent.len()))
        }
    }
}

fn groups_of(image: &MetadataImage, topic: &str) -> Vec<GroupId> {
    image.topic(topic).into_iter().flat_map(|topic| &topic.partitions).map(|it| it.group).collect()
}

/// The transactions that recovered partitions have aborted without knowing their outcome, by producer id.
fn unknown_outcomes(image: &MetadataImage) -> BTreeMap<i64, Suspect> {
    let (mut all, now_ms) = (BTreeMap::<_, Suspect>::new(), now_ms());
    for topic in image.topics() {
        for (index, partition) in (0..).zip(&topic.partitions) {
            for outcome in image.unchecked_outcomes(partition, now_ms) {
                let suspect = all.entry(outcome.producer_id).or_default();
                suspect.id.clone_from(&outcome.transactional_id);
                suspect.partitions.insert((topic.name.clone(), index));
            }
        }
    }
    all
}

fn held_ids<'s>(suspects: impl Iterator<Item = &'s Suspect>) -> BTreeSet<String> {
    first_names(suspects.map(|it| &it.id).filter(|id| !id.is_empty()))
}

fn topics_of<'s>(suspects: impl Iterator<Item = &'s Suspect>) -> BTreeSet<String> {
    let topics: BTreeSet<_> = suspects.flat_map(|it| &it.partitions).map(|(topic, _)| topic).collect();
    first_names(topics.into_iter())
}

fn first_names<'n>(names: impl Iterator<Item = &'n String>) -> BTreeSet<String> {
    let mut bytes = 0;
    let fits = |name: &&String| {
        bytes += name.len();
        bytes <= MAX_HELD_BYTES
    };
    names.take_while(fits).cloned().collect()
}

/// Describes each producer, in order. `damage` is the state of its partitions.
fn describe(suspects: &BTreeMap<i64, Suspect>, damage: &str) -> Vec<String> {
    let time =
        |ms: i64| jiff::Timestamp::from_millisecond(ms).map_or_else(|_| ms.to_string(), |it| it.to_string());
    let one = |(producer, Suspect { id, first, last, partitions }): (&i64, &Suspect)| {
        let from = if *first > 1 { format!("from {} ", time(*first)) } else { String::new() };
        let period = if *last > 0 { format!("begun {from}until {}; ", time(*last)) } else { String::new() };
        let loss = match listed(partitions.iter().map(|(topic, index)| format!("{topic}-{index}"))) {
            Some(names) => format!("{damage} in {names}"),
            None => "decisions lost".to_owned(),
        };
        format!("{} ({period}{loss})", producer_name(*producer, Some(id)))
    };
    let mut all: Vec<_> = suspects.iter().map(one).collect();
    all.sort();
    all
}
