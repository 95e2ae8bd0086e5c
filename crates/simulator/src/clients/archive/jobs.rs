//! The workload of a job queue: one share group with dead letters and a retry delay, and an operator who skips and
//! redelivers jobs, changes settings and quotas, adds partitions and transfers leaderships.
//!
//! Each round ends without members, with an [audit](super::job_audit) and a redelivery whose result must match it.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use chronik_admin::{QuotaStore, Requester, Steering, TopicAdmin};
use chronik_admin_types::build;
use chronik_admin_types::v1::{
    AlterGroupRequest, AlterTopicRequest, DiscardCause, DiscardFilter, RedeliverOffsetsRequest,
    RedeliverRequest, SkipRecordsRequest,
};
use rand::RngExt;
use rand::seq::{IndexedRandom, IteratorRandom};

use super::super::session::Session;
use super::super::shares::{DELIVERY_LIMIT, LOCK_MS, RETRY_BACKOFF_MS, SharedNotes, admin};
use super::super::{operator, table};
use super::job_audit::{Audit, GROUP, Jobs, LETTERS, Place};
use super::queues::Consumers;
use super::requests::{batch, until};
use super::{TABLE, Workload};
use crate::parts::Part;

/// The topic that gets further partitions, and their greatest number.
const GROWING: &str = "two";
const MAX_PARTITIONS: i32 = 3;

/// How much a run has checked.
#[derive(Debug, Clone, Copy, Default)]
pub struct JobCounts {
    audits: u64,
    letters: usize,
    skipped: usize,
    redelivered: u64,
}

impl fmt::Display for JobCounts {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { audits, letters, skipped, redelivered } = self;
        write!(
            f,
            "{audits} audits, {letters} dead letters, {skipped} skipped and {redelivered} redelivered jobs"
        )
    }
}

impl Workload {
    /// Works until the run is over, and then lets the group finish every job.
    pub(super) async fn run_jobs(
        &mut self,
        session: &mut Session,
        notes: &SharedNotes,
    ) -> Result<(), String> {
        self.set_up_jobs(session).await?;
        let mut jobs = Jobs::default();
        loop {
            let is_last = session.now() >= self.ends_at;
            let consumers = Consumers::start_in(&[GROUP], session, notes);
            for _ in 0..if is_last { 0 } else { self.random.random_range(30..90) } {
                self.job_step(session, &mut jobs).await?;
                session.rest().await;
            }
            jobs.wait_for_group(session, &self.topics, notes, is_last).await?;
            consumers.stop().await?;
            let audit = jobs.audit(session, &self.topics, notes).await?;
            let counts = &mut self.counts.jobs;
            counts.audits += 1;
            counts.letters = audit.letters.values().map(BTreeMap::len).sum();
            let causes = audit.listed.values().flat_map(BTreeMap::values);
            counts.skipped = counts.skipped.max(causes.filter(|it| **it == DiscardCause::Skipped).count());
            if is_last && audit.backlog == 0 {
                return Ok(());
            } else if !is_last {
                let redelivered = self.redeliver_jobs(session, &mut jobs, &audit, notes).await?;
                self.counts.jobs.redelivered += redelivered;
            }
        }
    }

    async fn set_up_jobs(&mut self, session: &mut Session) -> Result<(), String> {
        until!("the dead-letter topic is created", {
            table::create(
                session,
                LETTERS,
                1,
                &[("errors.deadletterqueue.group.enable", "true"), ("retention.ms", "-1")],
            )
            .await;
            session.agreed_id(LETTERS).await?
        });
        let letters = vec![("errors.deadletterqueue.topic.name", LETTERS.to_owned())];
        until!(
            "the group gets its dead-letter topic",
            admin::set(session, GROUP.id(), letters.clone()).await
        );
        until!("all nodes have the group's settings", Self::set_up_groups(session).await);
        Ok(())
    }

    async fn job_step(&mut self, session: &mut Session, jobs: &mut Jobs) -> Result<(), String> {
        let any = self.topics.keys().copied().choose(&mut self.random).unwrap_or(TABLE);
        match self.random.random_range(0..40) {
            0..3 => {
                for _ in 0..20 {
                    self.write(session, TABLE, 1).await?;
                }
            }
            3..11 => self.transact(session).await?,
            11..14 if self.has(Part::Transfers) => operator::transfer_leader(session, any).await,
            14 if self.has(Part::Moves) => operator::move_replicas(session, any).await,
            15..18 => self.change_job_setting(session).await,
            18 => {
                let rate =
                    [None, Some(20_000.0), Some(200_000.0)].choose(&mut self.random).copied().flatten();
                session.trace(format_args!("limits the consumers to {rate:?}"));
                let (entity, limits) =
                    ([("client-id".to_owned(), None)], [("consumer_byte_rate".to_owned(), rate)]);
                session
                    .call_any(async move |node| node.alter_quota(entity.into(), limits.into()).await)
                    .await;
            }
            19..22 => self.skip_jobs(session, jobs, any).await,
            22..26 => self.write_to_added(session, jobs).await?,
            26..30 if self.has(Part::ReplicaReads) => self.check_replica(session, any).await?,
            _ => {
                let count = self.random.random_range(1..12);
                self.write(session, any, count).await?;
            }
        }
        Ok(())
    }

    /// The values stay within the bounds that the ledger's rules assume.
    async fn change_job_setting(&mut self, session: &mut Session) {
        let is_other: bool = self.random.random();
        let factor = 1 + u64::from(is_other);
        let settings = [
            ("share.record.lock.duration.ms", (LOCK_MS + 1_000 * u64::from(is_other)).to_string()),
            ("share.retry.backoff.ms", (RETRY_BACKOFF_MS * factor).to_string()),
            ("share.partition.max.record.locks", (100 * factor).to_string()),
            ("share.delivery.count.limit", (DELIVERY_LIMIT - i16::from(is_other)).to_string()),
            ("share.transfer.timeout.ms", (2_000 * u64::from(is_other)).to_string()),
            ("errors.deadletterqueue.copy.record.enable", is_other.to_string()),
        ];
        let config =
            settings.choose(&mut self.random).map(|(name, value)| ((*name).to_owned(), Some(value.clone())));
        session.trace(format_args!("sets {config:?}"));
        let request =
            AlterGroupRequest { config: config.into_iter().collect(), ..AlterGroupRequest::default() };
        session
            .call_any(async |node| node.alter_group(GROUP.id().into(), request, Requester::default()).await)
            .await;
    }

    /// Skips up to one of the newest jobs. The request may take effect at any later time, or never.
    async fn skip_jobs(&mut self, session: &mut Session, jobs: &mut Jobs, name: &'static str) {
        let newest = self.topics[name].records.keys().rev().take(20).copied();
        let Some(through) = newest.choose(&mut self.random) else { return };
        jobs.allow_skip((name, 0), through);
        let request = build!(SkipRecordsRequest {
            topic: Some(name.into()),
            partition: Some(0),
            through: Some(through)
        });
        let response =
            session.call_any(async |node| node.skip_records(GROUP.id().into(), request).await).await;
        session.trace(format_args!("skips {name} through {through}: {response:?}"));
    }

    /// Writes to a further partition, which it adds if necessary.
    async fn write_to_added(&mut self, session: &mut Session, jobs: &mut Jobs) -> Result<(), String> {
        let index = self.random.random_range(1..MAX_PARTITIONS);
        until!(format!("{GROWING} has partition {index}"), {
            let request = AlterTopicRequest { partitions: Some(index + 1), ..AlterTopicRequest::default() };
            if session.topic(GROWING).await?.partition(index).is_none() {
                session.call_any(async |node| node.alter_topic(GROWING.into(), request).await).await?.ok()?;
            }
            Some(())
        });
        let records: Vec<_> = (0..self.random.random_range(1..6)).map(|_| self.record()).collect();
        let (at, written) =
            ((self.topics[GROWING].id, index), jobs.added.entry((GROWING, index)).or_default());
        let batch = batch(&records, self.producers[0].identity, written.len() as i32, false);
        let appended = until!(
            "an added partition takes a batch",
            session.append_to(GROWING, at, batch.clone(), None).await
        );
        let base = appended.map_err(|error| format!("{GROWING}-{index} has rejected a batch: {error}."))?;
        written.extend((base..).zip(records));
        Ok(())
    }

    /// Redelivers the jobs of one partition, by cause or by their dead letters. Returns their number.
    async fn redeliver_jobs(
        &mut self,
        session: &mut Session,
        jobs: &mut Jobs,
        audit: &Audit,
        notes: &SharedNotes,
    ) -> Result<u64, String> {
        let Some((&place, listed)) = audit.listed.iter().choose(&mut self.random) else { return Ok(0) };
        let cause = listed.values().copied().choose(&mut self.random).filter(|_| self.random.random());
        let letters = audit.letters.get(&place).filter(|_| self.random.random());
        let is_selected = |offset: &i64, listed_cause: DiscardCause| match letters {
            Some(letters) => letters.contains_key(offset),
            None => cause.is_none_or(|cause| cause == listed_cause),
        };
        let selected = listed.iter().filter(|(offset, cause)| is_selected(offset, **cause));
        let selected: BTreeSet<_> = selected.map(|(offset, _)| *offset).collect();
        let (offsets, mut attempts) = (letters.map(|letters| letters.keys().copied().collect::<Vec<_>>()), 0);
        let (records, deleted) = until!(format!("jobs of {place:?} are redelivered"), {
            attempts += 1;
            request_redelivery(session, place, cause, offsets.clone()).await
        });
        session.trace(format_args!(
            "redelivers {selected:?} of {place:?}: {records} records, {deleted:?} deleted"
        ));
        let selected = &selected - &deleted.iter().copied().collect();
        // An earlier attempt may have had the effect. Compaction may have removed records that the audit has seen.
        let least = if attempts > 1 || place.0 == TABLE { 0 } else { selected.len() };
        if !(least..=selected.len()).contains(&(records as usize)) {
            return Err(format!("The redelivery of {selected:?} in {place:?} reports {records} records."));
        }
        jobs.note_redelivery(place, &selected, &self.topics, notes);
        Ok(records)
    }
}

/// Returns the number of redelivered records and, for single offsets, those that stay listed because they are deleted.
async fn request_redelivery(
    session: &mut Session,
    (topic, partition): Place,
    cause: Option<DiscardCause>,
    offsets: Option<Vec<i64>>,
) -> Option<(u64, Vec<i64>)> {
    let (group, topic) = (GROUP.id().to_owned(), topic.to_owned());
    if let Some(offsets) = offsets {
        let request =
            RedeliverOffsetsRequest { topic, partition, offsets, ..RedeliverOffsetsRequest::default() };
        let response =
            session.call_any(async |node| node.redeliver_offsets(group, request).await).await?.ok()?;
        return Some((response.records, response.deleted));
    }
    let filter =
        DiscardFilter { topic: Some(topic), partition: Some(partition), cause, ..DiscardFilter::default() };
    let request = RedeliverRequest { filter, ..RedeliverRequest::default() };
    let response = session.call_any(async |node| node.redeliver(group, request).await).await?.ok()?;
    response
        .unconfirmed
        .is_empty()
        .then(|| (response.partitions.iter().map(|it| it.records).sum(), Vec::new()))
}
