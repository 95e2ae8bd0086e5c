//! A transactional producer. It commits most transactions, aborts some, and leaves some to its successor or to their timeout.
//!
//! With `transaction.version` 2 it also plays the network that Jepsen found: in the middle of a transaction, a commit, an abort or a batch
//! of the last one arrives.

use std::sync::Arc;
use std::time::Duration;

use chronik_broker::Node;
use chronik_checker::transactions::{Event, Outcome, Transaction};
use chronik_kafka::Backend;
use chronik_kafka::backend::{
    Addition, Coordinated, GroupApi, InTransaction, ProduceOptions, ProducerIdentity, TransactionApi,
};
use chronik_log::{BatchBuilder, ProducerEpoch};
use kafka_protocol::error::ResponseError;
use kafka_protocol::messages::txn_offset_commit_request::{
    TxnOffsetCommitRequestPartition, TxnOffsetCommitRequestTopic,
};
use kafka_protocol::messages::{GroupId, ProducerId, TopicName, TransactionalId, TxnOffsetCommitRequest};
use rand::RngExt;
use tokio::time::sleep;

use super::super::offsets::{client, coordinator_of, text};
use super::super::session::{Connection, Session, produce_batch};
use super::super::table::create;
use super::{Involved, PARTITIONS, SharedNotes, Step, TOPIC, Trap, id_of, is_version_2, name_of};
use crate::activity;
use crate::network::MachineId;
use crate::parts::Part;
use crate::system::date_ms;

/// `transaction.timeout.ms`.
const TIMEOUT: Duration = Duration::from_secs(15);
/// How often a request is sent, and the pause between two attempts.
const ATTEMPTS: usize = 50;
const BACKOFF: Duration = Duration::from_millis(200);

/// The recipient of a request.
#[derive(Clone, Copy)]
enum Role {
    Coordinator(Coordinated),
    Leader(i32),
}

const COORDINATOR: Role = Role::Coordinator(Coordinated::Transaction);
const GROUP: Role = Role::Coordinator(Coordinated::Group);

struct Producer {
    session: Session,
    notes: SharedNotes,
    number: usize,
    transaction: InTransaction,
    me: ProducerIdentity,
    /// What it was in its last transaction, if that had another epoch.
    before: Option<ProducerIdentity>,
    sequences: [i32; PARTITIONS as usize],
    /// A partition of the latest transaction.
    partition: i32,
}

/// Makes transactions until the run ends.
pub async fn run(mut session: Session, notes: SharedNotes, number: usize) {
    while session.topic(TOPIC).await.is_none() {
        create(&mut session, TOPIC, PARTITIONS, &[("retention.ms", "-1")]).await;
        sleep(BACKOFF).await;
    }
    let transaction = InTransaction { id: id_of(number).into(), is_version_2: is_version_2(number) };
    let (me, sequences) = (ProducerIdentity { id: -1, epoch: -1 }, Default::default());
    let mut producer =
        Producer { session, notes, number, transaction, me, before: None, sequences, partition: 0 };
    loop {
        if producer.init().await.is_some() {
            while producer.transact().await.is_some() {
                if producer.session.random.random_bool(0.5) {
                    producer.session.rest().await;
                }
            }
        }
    }
}

/// A request to commit an offset of a topic's first partition, in the group named like the transactional id.
pub fn offset_request(id: &str, topic: &str, by: ProducerIdentity, offset: i64) -> TxnOffsetCommitRequest {
    let partition = TxnOffsetCommitRequestPartition::default().with_committed_offset(offset);
    let topic = TxnOffsetCommitRequestTopic::default()
        .with_name(TopicName(text(topic)))
        .with_partitions(vec![partition]);
    TxnOffsetCommitRequest::default()
        .with_transactional_id(TransactionalId(text(id)))
        .with_group_id(GroupId(text(id)))
        .with_producer_id(ProducerId(by.id))
        .with_producer_epoch(by.epoch)
        .with_topics(vec![topic])
}

impl Producer {
    async fn init(&mut self) -> Option<()> {
        let (id, timeout_ms) = (self.transaction.id.to_string(), TIMEOUT.as_millis() as i32);
        let known = Some(self.me).filter(|me| me.id >= 0 && self.session.random.random());
        let init = move |node: Node, _| async move { node.init_transactions(id, known, timeout_ms).await };
        let next = self.call(Step::Init, COORDINATOR, init).await?;
        self.go_on_as(next);
        Some(())
    }

    /// Makes one transaction. `None`: the producer has to begin again.
    async fn transact(&mut self) -> Option<()> {
        let count = self.session.random.random_range(1..=4);
        let partitions: Vec<i32> =
            (0..count).map(|_| self.session.random.random_range(0..PARTITIONS)).collect();
        let has_offset = self.chooses(Step::Offsets, 0.5);
        let (entry, first) = self.note(&partitions, has_offset);
        self.partition = partitions[0];
        let named = partitions.iter().map(|index| (TOPIC.to_owned(), *index));
        self.add(Addition::Partitions(named.collect())).await?;
        for (value, partition) in (first..).zip(partitions) {
            self.produce(self.me, partition, self.sequences[partition as usize], value).await?;
            self.sequences[partition as usize] += 1;
            self.send_late_request().await;
        }
        if has_offset {
            self.add(Addition::Offsets(id_of(self.number))).await?;
            self.commit_offset(first as i64).await?;
        }
        if self.chooses(Step::Init, 0.03) {
            return None;
        }
        if self.session.random.random_bool(0.003) {
            // The commit and the timeout race.
            sleep(TIMEOUT.mul_f64(self.session.random.random_range(0.95..1.1))).await;
        }
        let commits = !self.chooses(Step::Abort, 0.2);
        if commits {
            self.note_outcome(entry, Outcome::Unknown);
        }
        let trap = self.trap_at(Step::Markers).await;
        let next = self.end(self.me, commits).await?;
        self.go_on_as(next);
        if commits {
            self.note_outcome(entry, Outcome::Committed);
            self.notes.lock().commits[self.number] += 1;
            activity::note(Part::Transactions);
            self.spring(trap);
        }
        Some(())
    }

    async fn send_late_request(&mut self) {
        let Some(before) = self.before.filter(|_| self.session.random.random_bool(0.05)) else { return };
        // No trap is meant for these.
        if self.notes.lock().trap != Trap::None {
            return;
        }
        if self.session.random.random() {
            let commits = self.session.random.random();
            self.end(before, commits).await;
        } else {
            let partition = self.session.random.random_range(0..PARTITIONS);
            let (_, value) = self.note(&[partition], false);
            self.produce(before, partition, 0, value).await;
        }
    }

    fn go_on_as(&mut self, next: ProducerIdentity) {
        if next != self.me {
            (self.before, self.me) = (Some(self.me).filter(|me| me.id >= 0), next);
            self.sequences.fill(0);
        }
    }

    async fn add(&mut self, addition: Addition) -> Option<()> {
        if self.transaction.is_version_2 {
            return Some(());
        }
        let (id, me) = (self.transaction.id.to_string(), self.me);
        self.call(Step::Add, COORDINATOR, move |node, _| async move {
            node.add_to_transaction(id, me, addition).await
        })
        .await
    }

    async fn produce(
        &mut self,
        by: ProducerIdentity,
        partition: i32,
        sequence: i32,
        value: u64,
    ) -> Option<()> {
        let mut batch = BatchBuilder::transactional(ProducerEpoch { id: by.id, epoch: by.epoch }, sequence);
        batch.push(date_ms(), None, Some(&value.to_be_bytes()));
        let batch = batch.finish()?;
        let options = ProduceOptions {
            acks: -1,
            timeout: TIMEOUT / 3,
            transaction: Some(Arc::new(self.transaction.clone())),
        };
        let produce = move |node: Node, connection: Connection| async move {
            let topic = node.topic(TOPIC).ok_or(ResponseError::UnknownTopicOrPartition)?;
            produce_batch(&node, &connection, topic, partition, batch, options)
                .await
                .result
                .map(drop)
                .map_err(|failure| failure.error)
        };
        self.call(Step::Produce, Role::Leader(partition), produce).await
    }

    async fn commit_offset(&mut self, offset: i64) -> Option<()> {
        let request = offset_request(&self.transaction.id, TOPIC, self.me, offset);
        let client = client(&self.session, if self.transaction.is_version_2 { 5 } else { 3 });
        let commit = move |node: Node, _| async move {
            let code = node.call_coordinator(client, request).await.topics[0].partitions[0].error_code;
            ResponseError::try_from_code(code).map_or(Ok(()), Err)
        };
        self.call(Step::Offsets, GROUP, commit).await
    }

    async fn end(&mut self, by: ProducerIdentity, commits: bool) -> Option<ProducerIdentity> {
        let (transaction, step) =
            (self.transaction.clone(), if commits { Step::Commit } else { Step::Abort });
        self.call(step, COORDINATOR, move |node, _| async move {
            node.end_transaction(transaction, by, commits).await
        })
        .await
    }

    /// Sends a request until it succeeds, or fails permanently.
    async fn call<T: Send + 'static, F: Future<Output = Result<T, ResponseError>> + Send + 'static>(
        &mut self,
        step: Step,
        role: Role,
        request: impl FnOnce(Node, Connection) -> F + Clone + Send + 'static,
    ) -> Option<T> {
        for _ in 0..ATTEMPTS {
            if let Some(found) = self.find(role).await
                && let Some((node, endpoint, connection)) = self.session.connect(Some(found))
            {
                let trap = self.trap_at(step).await;
                self.spring(trap);
                let request = request.clone();
                let response = self.session.call(&endpoint, move |node| request(node, connection)).await;
                let error = response.as_ref().map(|response| response.as_ref().err());
                self.session.trace(format_args!("as {:?} asks node {node} for {step:?}: {error:?}", self.me));
                match response {
                    Some(Ok(response)) => return Some(response),
                    Some(Err(error)) if error.is_retriable() => {}
                    Some(Err(_)) => return None,
                    None => self.session.disconnect(node),
                }
            }
            sleep(BACKOFF).await;
        }
        None
    }

    async fn find(&mut self, role: Role) -> Option<MachineId> {
        match role {
            Role::Coordinator(kind) => coordinator_of(&mut self.session, kind, &self.transaction.id).await,
            Role::Leader(partition) => self.session.topic(TOPIC).await?.partition(partition)?.leader,
        }
    }

    /// Whether the producer takes a step that it need not take: by chance, or because a trap waits there.
    fn chooses(&mut self, step: Step, chance: f64) -> bool {
        self.notes.lock().trap == Trap::Set(self.number, step) || self.session.random.random_bool(chance)
    }

    /// The nodes that the transaction depends on, if a trap waits at this step.
    async fn trap_at(&mut self, step: Step) -> Option<Involved> {
        if self.notes.lock().trap != Trap::Set(self.number, step) {
            return None;
        }
        Some([
            self.find(COORDINATOR).await?,
            self.find(Role::Leader(self.partition)).await?,
            self.find(GROUP).await?,
        ])
    }

    fn spring(&self, trap: Option<Involved>) {
        if let Some(involved) = trap {
            self.notes.lock().trap = Trap::Sprung(involved);
        }
    }

    /// Writes down a transaction whose commit is not asked for yet. Returns its place in the history, and its first value, which is also
    /// the offset that it commits.
    fn note(&self, partitions: &[i32], has_offset: bool) -> (usize, u64) {
        let mut notes = self.notes.lock();
        let first = notes.last_value + 1;
        notes.last_value += partitions.len() as u64;
        let transaction = Transaction {
            producer: self.session.name.clone(),
            id: first,
            writes: partitions.iter().copied().map(name_of).zip(first..).collect(),
            offsets: has_offset.then(|| (id_of(self.number).into(), first as i64)).into_iter().collect(),
            reads: notes.last_read.into_iter().collect(),
            outcome: Outcome::Aborted,
        };
        notes.history.push(Event::Transaction(transaction));
        (notes.history.len() - 1, first)
    }

    fn note_outcome(&self, entry: usize, outcome: Outcome) {
        if let Event::Transaction(transaction) = &mut self.notes.lock().history[entry] {
            transaction.outcome = outcome;
        }
    }
}
