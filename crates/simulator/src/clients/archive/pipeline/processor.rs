//! A consume-transform-produce loop. After any failure it starts again from its group's offset.

use std::sync::atomic::Ordering::Relaxed;

use chronik_broker::Node;
use chronik_kafka::backend::{Addition, InTransaction, ProducerIdentity, TransactionApi};
use rand::RngExt;
use tokio::time::Instant;

use super::super::requests::{PATIENCE, batch, until};
use super::{INPUT, OUTPUTS, Pipeline, records, values};
use crate::activity;
use crate::clients::Session;
use crate::clients::offsets::call_coordinator;
use crate::clients::transactions::is_version_2;
use crate::clients::transactions::producer::offset_request;
use crate::clients::transactions::reader::offset_of;
use crate::parts::Part;

const TRANSACTION_TIMEOUT_MS: i32 = 20_000;

pub struct Processor {
    session: Session,
    number: usize,
    /// Its id is also the name of the group.
    transaction: InTransaction,
    /// The next sequence number, which is the same in all output topics.
    sequence: i32,
}

impl Processor {
    pub fn new(session: Session, number: usize) -> Self {
        let transaction =
            InTransaction { id: format!("processor-{number}").into(), is_version_2: is_version_2(number) };
        Self { session, number, transaction, sequence: 0 }
    }

    /// Ends the transaction of an earlier instance. Returns the new identity and the group's offset.
    pub async fn init(&mut self) -> Option<(ProducerIdentity, usize)> {
        let id = self.transaction.id.to_string();
        let init = async move |node: Node| node.init_transactions(id, None, TRANSACTION_TIMEOUT_MS).await;
        let identity = self.session.call_coordinator_of(&self.transaction.id, init).await?.ok()?;
        self.sequence = 0;
        let offset = offset_of(&mut self.session, &self.transaction.id, INPUT, true).await?;
        Some((identity, offset.max(0) as usize))
    }

    pub async fn run(mut self, pipeline: &Pipeline) -> Result<(), String> {
        let (number, mut state, mut last_success) = (self.number, None, Instant::now());
        while last_success.elapsed() < PATIENCE {
            let (identity, offset) = if let Some(state) = state {
                state
            } else {
                until!(format!("processor {number} starts"), self.init().await)
            };
            state = Some((identity, offset));
            if pipeline.is_stopping.load(Relaxed) && offset >= pipeline.ledger.lock().inputs.len() {
                return Ok(());
            }
            self.session.rest().await;
            let end = pipeline.ledger.lock().durable.inputs;
            if offset >= end {
                continue;
            }
            let inputs = until!(format!("processor {number} reads {offset}..{end}"), {
                let id = self.session.topic(INPUT).await?.id;
                self.session.read_range(None, (INPUT, id), offset as i64..end as i64).await
            });
            let (inputs, commits) = (values(0, &inputs), self.session.random.random_ratio(4, 5));
            pipeline.ledger.lock().check_input(offset..end, &inputs)?;
            let next = self.transact(identity, &inputs, end, commits).await;
            self.session.trace(format_args!(
                "processor {number} ends {offset}..{end} with commit={commits}: {next:?}"
            ));
            state = next.map(|next| (next, if commits { end } else { offset }));
            if commits && next.is_some() {
                pipeline.ledger.lock().durable.offsets[number] = end;
                last_success = Instant::now();
                activity::note(Part::Pipeline);
            }
        }
        Err(format!("Processor {number} commits no transaction."))
    }

    /// Returns the identity for the next transaction. `None`: the outcome of this one is unknown.
    async fn transact(
        &mut self,
        identity: ProducerIdentity,
        inputs: &[u64],
        offset: usize,
        commits: bool,
    ) -> Option<ProducerIdentity> {
        let (id, transaction) = (self.transaction.id.clone(), self.transaction.clone());
        let batch = batch(&records(self.number, inputs), identity, self.sequence, true);
        for name in OUTPUTS {
            self.add(identity, Addition::Partitions([(name.to_owned(), 0)].into())).await?;
            let topic = self.session.topic(name).await?.id;
            self.session.append(name, topic, batch.clone(), Some(transaction.clone())).await?.ok()?;
            // Snapshots and uploads should often fall inside a transaction.
            if self.session.random.random() {
                self.session.rest().await;
            }
        }
        self.add(identity, Addition::Offsets(id.to_string())).await?;
        let request = offset_request(&id, INPUT, identity, offset as i64);
        let version = if transaction.is_version_2 { 5 } else { 3 };
        let response = call_coordinator(&mut self.session, &id, version, request).await?;
        (response.topics[0].partitions[0].error_code == 0).then_some(())?;
        let end = async move |node: Node| node.end_transaction(transaction, identity, commits).await;
        let next = self.session.call_coordinator_of(&id, end).await?.ok()?;
        self.sequence = if next == identity { self.sequence + inputs.len() as i32 } else { 0 };
        Some(next)
    }

    async fn add(&mut self, identity: ProducerIdentity, addition: Addition) -> Option<()> {
        if self.transaction.is_version_2 {
            return Some(());
        }
        let id = self.transaction.id.to_string();
        let add = async move |node: Node| node.add_to_transaction(id, identity, addition).await;
        self.session.call_coordinator_of(&self.transaction.id, add).await?.ok()
    }
}
