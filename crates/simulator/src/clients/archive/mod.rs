//! One client that uses many features on the same few topics, in an order that follows from the seed.
//!
//! It waits for the outcome of each request, so it knows exactly what each topic has ([`model`]). From time to time it pauses until the
//! cluster reports that everything is archived. What the topics have at such a *checkpoint* is what a restore to that time, the standby,
//! and a promoted cluster must have ([`checks`]).

mod checks;
mod damaged;
pub mod deletions;
pub mod histories;
mod job_audit;
mod job_commands;
mod jobs;
mod link;
mod linked_archive;
mod model;
pub mod pipeline;
mod queues;
mod requests;
pub mod schemas;
mod sweep;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::time::Duration;

use chronik_admin_types::v1::UndeleteTopicRequest;
use chronik_archive::Store;
use chronik_broker::Node;
use chronik_kafka::Backend;
use chronik_kafka::backend::{InTransaction, ProducerIdentity, TransactionApi};
use rand::rngs::StdRng;
use rand::seq::{IndexedRandom, IteratorRandom};
use rand::{RngExt, SeedableRng};
use uuid::Uuid;

use super::session::Session;
use super::shares::SharedNotes;
use super::{operator, table};
use crate::activity;
use crate::commands::Commands;
use crate::dns::Dns;
use crate::judge::PERMANENT_KEY;
use crate::parts::{Part, Parts};
use checks::Checkpoint;
use jobs::JobCounts;
use link::Clusters;
use model::Topic;
pub use model::{Record, Records};
use requests::{TRANSACTIONAL_ID, batch, until};
pub use sweep::SweepData;

/// The topic that is always compacted, and never deleted.
const TABLE: &str = "table";
/// The topics that are created again when they have been deleted.
const TOPICS: [&str; 3] = [TABLE, "one", "two"];
const KEYS: u8 = 6;
/// With these, a compacted topic is cleaned soon, and a tiered one leaves the disks soon.
const SETTINGS: [(&str, &str); 5] = [
    ("segment.ms", "10000"),
    ("min.cleanable.dirty.ratio", "0.1"),
    ("delete.retention.ms", "20000"),
    ("local.retention.ms", "10000"),
    ("retention.ms", "-1"),
];
/// The values of `cleanup.policy`, `remote.storage.enable` and `retention.ms` that topics change between.
const POLICIES: [(&str, &str, &str); 6] = [
    ("delete", "false", "-1"),
    ("delete", "false", "90000"),
    ("compact", "false", "-1"),
    ("compact,delete", "false", "240000"),
    ("delete", "true", "-1"),
    ("delete", "true", "240000"),
];

/// A producer, and its next sequence number in each topic.
#[derive(Clone)]
struct Producer {
    identity: ProducerIdentity,
    sequences: BTreeMap<Uuid, i32>,
}

/// What the run reports to the workload.
#[derive(Default)]
pub struct Signals {
    /// Whether no other workload writes to the cluster. Only then may the cluster be given up.
    pub is_alone: AtomicBool,
    /// Whether a disk of the standby has been full, so that it may have given up records that can be undeleted.
    pub standby_was_full: AtomicBool,
}

/// The workload, which outlives clusters.
pub struct Workload {
    random: StdRng,
    store: Store,
    parts: Parts,
    pub signals: Arc<Signals>,
    /// When the run ends, in microseconds since its start.
    ends_at: u64,
    /// The id of the cluster that takes records.
    cluster: String,
    topics: BTreeMap<&'static str, Topic>,
    checkpoints: Vec<Checkpoint>,
    restored_ids: BTreeSet<Uuid>,
    last_value: u64,
    producers: Vec<Producer>,
    transactional: Option<ProducerIdentity>,
    counts: Counts,
    /// The notes of the share consumers, if the run has any.
    shares: Option<SharedNotes>,
}

/// How much the workload has checked.
#[derive(Default)]
struct Counts {
    restores: u64,
    promotions: u64,
    comparisons: u64,
    resumed_copies: u64,
    jobs: JobCounts,
}

impl Workload {
    pub fn new(seed: u64, store: Store, parts: Parts, time: Duration) -> Self {
        Self {
            random: StdRng::seed_from_u64(seed),
            store,
            signals: Arc::default(),
            ends_at: time.as_micros() as u64,
            cluster: String::new(),
            topics: BTreeMap::new(),
            checkpoints: Vec::new(),
            restored_ids: BTreeSet::new(),
            last_value: 0,
            producers: Vec::new(),
            transactional: None,
            counts: Counts::default(),
            shares: parts.has_any(&[Part::Shares, Part::Jobs]).then(SharedNotes::default),
            parts,
        }
    }

    /// Works until the cluster is to be given up or the run is over. With a standby it ends at a checkpoint, and with a link
    /// after the promotion of the copies. `dns` has the host names of the `primary` cluster.
    pub async fn run(
        &mut self,
        primary: &mut Session,
        secondary: Option<Session>,
        dns: &Dns,
    ) -> Result<(), String> {
        self.add_producer(primary).await?;
        self.create_topics(primary).await?;
        if let Some(notes) = self.shares.clone().filter(|_| self.has(Part::Jobs)) {
            return self.run_jobs(primary, secondary, dns, &notes).await;
        }
        let (mut target, mut standby) =
            if self.has(Part::Link) { (secondary, None) } else { (None, secondary) };
        let has_checkpoints = self.parts.has_any(&[Part::Restores, Part::Standby]);
        if has_checkpoints {
            self.find_cluster(primary).await?;
        }
        if let Some(standby) = &mut standby {
            self.follow(standby).await?;
        }
        if let Some(target) = &mut target {
            Clusters { source: primary, target, dns }.create_link().await?;
        }
        let mut needs_restore = self.has(Part::Restores);
        loop {
            match &mut target {
                Some(target) => self.round_with_link(&mut Clusters { source: primary, target, dns }).await?,
                None => self.round(primary).await?,
            }
            if has_checkpoints {
                self.checkpoint(primary).await?;
            }
            if let Some(standby) = &mut standby {
                self.check_standby(primary, standby).await?;
            }
            if !needs_restore && (primary.now() >= self.ends_at || self.gives_up_cluster()) {
                break;
            }
            if self.has(Part::Restores) {
                self.check_archive(primary, std::mem::take(&mut needs_restore)).await?;
            }
        }
        until!("the other workloads end", self.is_alone().then_some(()));
        match &mut target {
            Some(target) => self.promote_copies(&mut Clusters { source: primary, target, dns }).await,
            None if standby.is_some() => self.checkpoint(primary).await,
            None => self.drain_queues(primary).await,
        }
    }

    /// How much the workload has done, in a few words.
    pub fn summary(&self) -> String {
        let Counts { restores, promotions, comparisons, resumed_copies, jobs } = &self.counts;
        let shares = self.shares.as_ref().map(|notes| notes.lock().counts.to_string());
        let of_parts = [
            (&[Part::Jobs][..], jobs.to_string()),
            (&[Part::Link], format!("{comparisons} comparisons")),
            (&[Part::CopyRestores], format!("{resumed_copies} resumed copies")),
            (&[Part::Restores, Part::CopyRestores], format!("{restores} restores")),
            (&[Part::Standby, Part::Link], format!("{promotions} promotions")),
        ];
        let of_parts =
            of_parts.into_iter().filter(|(parts, _)| self.parts.has_any(parts)).map(|(_, text)| text);
        let all = [format!("{} known records", self.last_value)].into_iter().chain(shares).chain(of_parts);
        all.collect::<Vec<_>>().join(", ")
    }

    /// A finding, if the run has left a rule unused.
    pub fn missing_check(&self) -> Option<String> {
        if self.parts.has_any(&[Part::Restores, Part::CopyRestores]) && self.counts.restores == 0 {
            return Some("The run has completed no restore.".into());
        }
        // The operator of the job queue may skip all jobs that would reach the delivery limit.
        self.shares.as_ref().filter(|_| self.has(Part::Shares))?.lock().counts.missing()
    }

    fn has(&self, part: Part) -> bool {
        self.parts.has(part)
    }

    fn is_alone(&self) -> bool {
        self.signals.is_alone.load(Relaxed)
    }

    /// A restore to a time goes by the clocks of the nodes. So runs with wrong dates restore only the latest state.
    fn has_true_clocks(&self) -> bool {
        !self.parts.has_any(&[Part::DateJumps, Part::WrongClocks])
    }

    /// A link does not follow an undeletion, and a standby whose date is ahead has forgotten the records already.
    fn undeletes(&self) -> bool {
        !self.has(Part::Link)
            && (self.has_true_clocks() || !self.parts.has_any(&[Part::Standby, Part::Restores]))
    }

    /// Decides after a round whether the second cluster takes over. Rounds with share consumers or a link are longer.
    fn gives_up_cluster(&mut self) -> bool {
        let rounds = match (self.has(Part::Link), self.has(Part::Shares)) {
            (true, _) => 6,
            (false, true) => 3,
            (false, false) => 25,
        };
        self.parts.has_any(&[Part::Standby, Part::Link])
            && self.is_alone()
            && self.random.random_ratio(1, rounds)
    }

    async fn round(&mut self, session: &mut Session) -> Result<(), String> {
        match self.shares.clone() {
            Some(notes) => self.round_with_consumers(session, &notes).await,
            None => self.steps(session, 5..60).await,
        }
    }

    /// Takes a random number of steps, and the fewest once the run is over.
    async fn steps(&mut self, session: &mut Session, count: Range<i32>) -> Result<(), String> {
        for taken in 0..self.random.random_range(count.clone()) {
            if taken >= count.start && session.now() >= self.ends_at {
                break;
            }
            self.step(session).await?;
            session.rest().await;
        }
        Ok(())
    }

    async fn step(&mut self, session: &mut Session) -> Result<(), String> {
        let any = self.topics.keys().copied().choose(&mut self.random).unwrap_or(TABLE);
        match (self.random.random_range(0..40), any) {
            (0..3, _) => {
                for _ in 0..20 {
                    self.write(session, TABLE, 1).await?;
                }
            }
            (3..11, _) => self.transact(session).await?,
            (11, _) if self.has(Part::Moves) => operator::move_replicas(session, any).await,
            (12..15, name) if name != TABLE && self.has(Part::Policies) => {
                self.change_policy(session, name).await?;
            }
            (15..18, name) if name != TABLE && self.has(Part::Deletions) => {
                self.delete_records(session, name).await;
            }
            (18, name) if name != TABLE && self.has(Part::Deletions) && self.random.random_ratio(1, 3) => {
                self.delete_topic(session, name).await?;
            }
            (19..25, name) if self.has(Part::ReplicaReads) => self.check_replica(session, name).await?,
            (_, name) => {
                let count = self.random.random_range(1..12);
                self.write(session, name, count).await?;
            }
        }
        Ok(())
    }

    /// Reads a topic from any replica. One that lags, or has a fault, is not asked again.
    async fn check_replica(&mut self, session: &mut Session, name: &'static str) -> Result<(), String> {
        let Some(known) = session.topic(name).await else { return Ok(()) };
        let (topic, node) =
            (&self.topics[name], known.partitions[0].replicas.choose(&mut self.random).copied());
        let Some((offsets, found)) = session.read_replica(node, name, topic.id).await else { return Ok(()) };
        activity::note(Part::ReplicaReads);
        topic.check(offsets, &found).map_err(|wrong| format!("In {name} on node {node:?}, {wrong}."))
    }

    async fn create_topics(&mut self, session: &mut Session) -> Result<(), String> {
        for name in TOPICS {
            if self.topics.contains_key(name) {
                continue;
            }
            let policy = [("cleanup.policy", if name == TABLE { "compact" } else { "delete" })];
            let id = until!(format!("{name} is created"), {
                table::create(session, name, 1, &[&SETTINGS[..], &policy].concat()).await;
                session.agreed_id(name).await?
            });
            self.topics.insert(name, Topic { id, was_compacted: name == TABLE, ..Topic::default() });
            if name == TABLE {
                self.send(session, name, vec![Record { key: PERMANENT_KEY, value: Some(0) }]).await?;
            }
        }
        Ok(())
    }

    /// Adds an idempotent producer. Those of lost clusters continue.
    async fn add_producer(&mut self, session: &mut Session) -> Result<(), String> {
        let identity = self.new_producer_id(session).await?;
        self.producers.push(Producer { identity, sequences: BTreeMap::new() });
        Ok(())
    }

    /// Requests a producer id from a cluster in which the workload has no producer yet.
    async fn new_producer_id(&self, session: &mut Session) -> Result<ProducerIdentity, String> {
        let identity = until!(
            "a producer gets an id",
            session.call_any(async |node| node.init_producer_id().await).await?.ok()
        );
        // Each earlier producer is of another cluster, which would soon have given out this id too.
        if self.producers.iter().any(|producer| producer.identity.id.abs_diff(identity.id) < 1_000_000) {
            return Err(format!("The producer id {} is in the range of a lost cluster.", identity.id));
        }
        Ok(identity)
    }

    fn record(&mut self) -> Record {
        self.last_value += 1;
        Record {
            key: self.random.random_range(0..KEYS),
            value: self.random.random_ratio(5, 6).then_some(self.last_value),
        }
    }

    async fn write(&mut self, session: &mut Session, name: &'static str, count: usize) -> Result<(), String> {
        let records = (0..count).map(|_| self.record()).collect();
        self.send(session, name, records).await
    }

    async fn send(
        &mut self,
        session: &mut Session,
        name: &'static str,
        records: Vec<Record>,
    ) -> Result<(), String> {
        let (id, which) = (self.topics[name].id, self.random.random_range(0..self.producers.len()));
        let Producer { identity, sequences } = &mut self.producers[which];
        let sequence = sequences.entry(id).or_default();
        let batch = batch(&records, *identity, *sequence, false);
        let appended =
            until!(format!("{name} takes a batch"), session.append(name, id, batch.clone(), None).await);
        *sequence += records.len() as i32;
        let base = appended.map_err(|error| format!("{name} has rejected a batch: {error}."))?;
        session.trace(format_args!("wrote {records:?} at {name}@{base}"));
        activity::note(Part::Topics);
        (base..).zip(records).try_for_each(|(offset, record)| self.note(name, offset, record))
    }

    fn note(&mut self, name: &str, offset: i64, record: Record) -> Result<(), String> {
        match self.topics.get_mut(name).and_then(|topic| topic.records.insert(offset, record)) {
            Some(other) => {
                Err(format!("{record:?} and {other:?} were both acknowledged at offset {offset} of {name}."))
            }
            None => Ok(()),
        }
    }

    /// Writes to some topics in one transaction, with other records in between, and commits or aborts it.
    async fn transact(&mut self, session: &mut Session) -> Result<(), String> {
        let transaction = InTransaction { id: TRANSACTIONAL_ID.into(), is_version_2: true };
        let known = self.transactional.take();
        let identity = until!("a transactional producer begins", {
            let init =
                async |node: Node| node.init_transactions(TRANSACTIONAL_ID.to_owned(), None, 600_000).await;
            if known.is_some() { known } else { session.call_coordinator(init).await?.ok() }
        });
        // Each transaction has an epoch of its own.
        let mut sequences: BTreeMap<Uuid, i32> = BTreeMap::new();
        let (mut written, mut commits) = (Vec::new(), self.random.random_ratio(3, 5));
        for _ in 0..self.random.random_range(1..4) {
            let name = self.topics.keys().copied().choose(&mut self.random).unwrap_or(TABLE);
            let (id, record) = (self.topics[name].id, self.record());
            let sequence = sequences.entry(id).or_default();
            let batch = batch(&[record], identity, *sequence, true);
            *sequence += 1;
            let appended = until!(
                format!("{name} takes a transactional batch"),
                session.append(name, id, batch.clone(), Some(transaction.clone())).await
            );
            written.extend(appended.ok().map(|offset| (name, offset, record)));
            // An error means that the transaction has timed out, because a clock has jumped.
            commits &= appended.is_ok();
            self.write(session, name, 1).await?;
        }
        let ended = until!("a transaction ends", {
            let transaction = transaction.clone();
            session
                .call_coordinator(async move |node| {
                    node.end_transaction(transaction, identity, commits).await
                })
                .await
        });
        session.trace(format_args!("ends {written:?} with commit={commits}: {ended:?}"));
        self.transactional = ended.ok();
        written.retain(|_| commits && ended.is_ok());
        written.into_iter().try_for_each(|(name, offset, record)| self.note(name, offset, record))
    }

    async fn change_policy(&mut self, session: &mut Session, name: &'static str) -> Result<(), String> {
        let possible = POLICIES
            .into_iter()
            .filter(|(_, is_tiered, _)| *is_tiered == "false" || self.parts.has(Part::Archive));
        let (policy, is_tiered, retention) = possible.choose(&mut self.random).expect("some need no store");
        activity::note(Part::Policies);
        session.trace(format_args!("sets {name} to {policy}, tiered {is_tiered}, retention {retention}"));
        self.topics.entry(name).and_modify(|topic| topic.was_compacted |= policy != "delete");
        session
            .alter(
                name,
                &[
                    ("cleanup.policy", policy),
                    ("remote.storage.enable", is_tiered),
                    ("retention.ms", retention),
                ],
            )
            .await
    }

    /// Deletes records. Half of the time, it undeletes them a little later. The next checkpoint shows what has come of either.
    async fn delete_records(&mut self, session: &mut Session, name: &'static str) {
        let Some((id, offsets)) = session.offsets(name, Some(self.topics[name].id)).await else { return };
        let (below, by) = (self.random.random_range(offsets.start..=offsets.end), session.identity());
        let delete = async move |node: Node, _, topic| {
            node.delete_records(by, topic, 0, below, Duration::from_secs(20)).await
        };
        let deleted = session.call_leader(name, Some(id), delete).await;
        session.trace(format_args!("deletes the records of {name} below {below}: {deleted:?}"));
        let is_deleted = deleted.is_some_and(|deleted| deleted.is_ok());
        activity::note_if(is_deleted, Part::Deletions);
        if self.undeletes() && is_deleted && self.random.random() {
            tokio::time::sleep(Duration::from_secs(self.random.random_range(0..30))).await;
            // Retention may have deleted further records, which come back too.
            self.topics.entry(name).and_modify(|topic| topic.undeleted_below = offsets.end);
            let request = UndeleteTopicRequest { records: true, ..UndeleteTopicRequest::default() };
            let undeleted =
                session.call_any(async move |node| node.undelete_topic(name.to_owned(), request).await).await;
            session.trace(format_args!("undeletes them: {:?}", undeleted.map(|response| response.is_ok())));
        }
    }

    /// Deletes a topic. Half of the time, it undeletes the topic a little later.
    async fn delete_topic(&mut self, session: &mut Session, name: &'static str) -> Result<(), String> {
        let id = self.topics[name].id;
        // A transaction that has not ended in the topic would stay open there for minutes.
        until!(format!("no transaction is open in {name}"), session.offsets(name, Some(id)).await);
        session.trace(format_args!("deletes {name}"));
        session.delete(name, false).await?;
        let mut is_back = false;
        if self.undeletes() && self.random.random() {
            tokio::time::sleep(Duration::from_secs(self.random.random_range(0..30))).await;
            is_back = until!(format!("{name} is undeleted, or is gone"), {
                let undelete = async move |node: Node| {
                    node.undelete_topic(id.to_string(), UndeleteTopicRequest::default()).await
                };
                session
                    .call_any(undelete)
                    .await?
                    .err()
                    .is_none_or(|problem| problem.status < 500)
                    .then_some(())?;
                tokio::time::sleep(Duration::from_secs(2)).await;
                session.agreed_id(name).await.map(|known| known == Some(id))
            });
            session.trace(format_args!("undeletes {name}: {is_back}"));
        }
        if !is_back {
            self.topics.remove(name);
        }
        self.create_topics(session).await
    }

    /// The ids of the topics.
    fn ids(&self) -> BTreeSet<Uuid> {
        self.topics.values().map(|topic| topic.id).collect()
    }
}
