//! The workload of a job queue: one share group with dead letters and a retry delay, and an operator who skips and
//! redelivers jobs, changes settings and quotas, adds partitions, creates a topic again and transfers leaderships.
//!
//! Each round ends without members, with an [audit](super::job_audit) and a [redelivery](super::job_commands)
//! whose result must match it. With a link, the group finishes its jobs in the promoted cluster.

use std::collections::BTreeMap;
use std::fmt;

use chronik_admin_types::v1::{AlterGroupRequest, AlterTopicRequest, DiscardCause};
use chronik_node::base::caller::Caller;
use rand::RngExt;
use rand::seq::{IndexedRandom, IteratorRandom};

use super::super::session::Session;
use super::super::shares::{DELIVERY_LIMIT, LOCK_MS, RETRY_BACKOFF_MS, SharedNotes, admin};
use super::super::{operator, table};
use super::job_audit::{Audit, GROUP, Jobs, LETTERS};
use super::link::Clusters;
use super::queues::Consumers;
use super::requests::{batch, until};
use super::{TABLE, Workload};
use crate::commands::Commands;
use crate::dns::Dns;
use crate::parts::Part;

/// The topic that gets further partitions, and their greatest number.
const GROWING: &str = "two";
const MAX_PARTITIONS: i32 = 3;
/// The topic that is deleted and created again.
const REPLACED: &str = "one";

/// How much a run has checked.
#[derive(Debug, Clone, Copy, Default)]
pub struct JobCounts {
    audits: u64,
    letters: usize,
    skipped: usize,
    redelivered: u64,
    replaced_topics: u64,
    migrated_letters: u64,
}

impl fmt::Display for JobCounts {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { audits, letters, skipped, redelivered, replaced_topics, migrated_letters } = self;
        write!(
            f,
            "{audits} audits, {letters} dead letters, {skipped} skipped and {redelivered} redelivered jobs, \
             {replaced_topics} replaced topics, {migrated_letters} letters sent back after a migration"
        )
    }
}

impl Workload {
    /// Works until the run is over, migrates to the `target` if there is one, and then lets the group finish every job.
    pub(super) async fn run_jobs(
        &mut self,
        source: &mut Session,
        mut target: Option<Session>,
        dns: &Dns,
        notes: &SharedNotes,
    ) -> Result<(), String> {
        self.set_up_jobs(source).await?;
        if let Some(target) = &mut target {
            Clusters { source, target, dns }.create_link().await?;
        }
        let mut jobs = Jobs::default();
        while source.now() < self.ends_at {
            let mut audit = self.job_round(source, &mut jobs, notes, false).await?;
            if self.random.random_ratio(1, 3) {
                // The letters of the old topic then meet the jobs of the new one.
                self.replace_topic(source, &mut jobs).await?;
                audit = self.job_round(source, &mut jobs, notes, false).await?;
            }
            self.counts.jobs.redelivered += self.redeliver_jobs(source, &mut jobs, &audit, notes).await?;
        }
        let session = match &mut target {
            Some(target) => {
                self.migrate_jobs(&mut Clusters { source, target, dns }, &mut jobs, notes).await?;
                target
            }
            None => source,
        };
        while self.job_round(session, &mut jobs, notes, true).await?.backlog != 0 {}
        Ok(())
    }

    /// Lets the members work, and makes an audit. Unless the round `is_last`, the producer and the operator work too.
    async fn job_round(
        &mut self,
        session: &mut Session,
        jobs: &mut Jobs,
        notes: &SharedNotes,
        is_last: bool,
    ) -> Result<Audit, String> {
        let consumers = Consumers::start_in(&[GROUP], session, notes);
        for _ in 0..if is_last { 0 } else { self.random.random_range(30..90) } {
            self.job_step(session, jobs).await?;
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
        Ok(audit)
    }

    /// Deletes a topic and creates it again. The group must have no members, and no letter may be due.
    async fn replace_topic(&mut self, session: &mut Session, jobs: &mut Jobs) -> Result<(), String> {
        let id = self.topics[REPLACED].id;
        until!(format!("no transaction is open in {REPLACED}"), session.offsets(REPLACED, Some(id)).await);
        session.trace(format_args!("deletes {REPLACED} and creates it again"));
        session.delete(REPLACED, true).await?;
        self.topics.remove(REPLACED);
        self.create_topics(session).await?;
        let (_, letters) = until!("the letters have offsets", session.offsets(LETTERS, None).await);
        jobs.note_replacement(REPLACED, letters.end);
        self.counts.jobs.replaced_topics += 1;
        Ok(())
    }

    /// Promotes the copies while jobs wait. The ledger continues, so the target must neither repeat nor lose a job, and
    /// must send back the letters of the source.
    async fn migrate_jobs(
        &mut self,
        both: &mut Clusters<'_>,
        jobs: &mut Jobs,
        notes: &SharedNotes,
    ) -> Result<(), String> {
        until!("the other workloads end", self.is_alone().then_some(()));
        let (table, growing) = (self.topics[TABLE].id, self.topics[GROWING].id);
        self.promote_copies(both).await?;
        for index in 1..MAX_PARTITIONS {
            let mut notes = notes.lock();
            let queue = notes.queue_at((growing, index), GROUP).clone();
            *notes.queue_at((self.topics[GROWING].id, index), GROUP) = queue;
        }
        let (_, left) = until!("the source's table is read", both.source.read_all(TABLE, table).await);
        let written = self.topics[TABLE].records.keys().copied();
        jobs.compacted_at_source = written.filter(|offset| !left.contains_key(offset)).collect();
        let audit = jobs.audit(both.target, &self.topics, notes).await?;
        for place in audit.letters.keys() {
            self.counts.jobs.migrated_letters +=
                self.redeliver_letters(both.target, jobs, *place, &audit, notes).await?;
        }
        Ok(())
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
            .call_any(async |node| {
                node.alter_group(
                    GROUP.id().into(),
                    request,
                    Caller::unbound(chronik_admin_types::v1::Role::Operator),
                )
                .await
            })
            .await;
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
}
