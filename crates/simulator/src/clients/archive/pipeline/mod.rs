//! An exactly-once application. A producer writes the input, and [processors](processor) copy it to two
//! output topics in transactions that also commit their offsets.
//!
//! The application keeps its state in the cluster, so it can continue in any copy of it. Its [`Ledger`]
//! has the records that such a copy must have.

mod ledger;
mod processor;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

use chronik_kafka::Backend;
use futures::future::{try_join, try_join_all};
use parking_lot::Mutex;
use rand::RngExt;

use super::model::{Record, Records};
use super::requests::{batch, until};
use crate::clients::{Session, table};
use crate::network::MachineId;
use ledger::PROCESSORS;
pub use ledger::{Ledger, Progress};
use processor::Processor;

const INPUT: &str = "input";
const OUTPUTS: [&str; 2] = ["tiered-output", "local-output"];
/// All topics. Each has one partition.
pub const TOPICS: [&str; 3] = [INPUT, OUTPUTS[0], OUTPUTS[1]];
/// The topics whose records leave the disks within seconds.
pub const TIERED_TOPICS: [&str; 2] = [INPUT, OUTPUTS[0]];

/// The application in one cluster. Clones are the same one.
#[derive(Clone)]
pub struct Pipeline {
    ledger: Arc<Mutex<Ledger>>,
    /// A value is this number in millions plus its offset, so it identifies the history that wrote it.
    history: u64,
    is_stopping: Arc<AtomicBool>,
}

impl Pipeline {
    pub fn new(history: u64, ledger: Ledger) -> Self {
        Self { ledger: Arc::new(Mutex::new(ledger)), history, is_stopping: Arc::default() }
    }

    /// A copy of the current ledger.
    pub fn ledger(&self) -> Ledger {
        self.ledger.lock().clone()
    }

    /// See [`Ledger::allow_torn_transactions`].
    pub fn allow_torn_transactions(&self) {
        self.ledger.lock().allow_torn_transactions();
    }

    /// Creates the topics in a new cluster.
    pub async fn create_topics(mut session: Session) -> Result<(), String> {
        for name in TOPICS {
            let mut settings = vec![("retention.ms", "-1")];
            if TIERED_TOPICS.contains(&name) {
                settings.extend([
                    ("remote.storage.enable", "true"),
                    ("local.retention.ms", "3000"),
                    ("segment.ms", "6000"),
                ]);
            }
            until!(format!("{name} is created"), {
                table::create(&mut session, name, 1, &settings).await;
                session.topic(name).await
            });
        }
        Ok(())
    }

    /// Finds the end of the input in a copy of the cluster. This precedes any other use of the copy.
    pub async fn attach(self, mut session: Session) -> Result<(), String> {
        let (_, offsets) = until!("the input is served", session.offsets(INPUT, None).await);
        session.trace(format_args!("continues with the inputs {offsets:?}"));
        self.ledger.lock().continue_at(offsets.end as usize)
    }

    /// Works until [`Self::stop`], and then until every input is processed.
    pub async fn run(self, mut session: Session) -> Result<(), String> {
        let processors: Vec<_> =
            (0..PROCESSORS).map(|number| Processor::new(session.fork(), number).run(&self)).collect();
        try_join(self.produce(session), try_join_all(processors)).await?;
        self.is_stopping.store(false, Relaxed);
        Ok(())
    }

    /// Ends the input.
    pub fn stop(&self) {
        self.is_stopping.store(true, Relaxed);
    }

    async fn produce(&self, mut session: Session) -> Result<(), String> {
        let id = until!("the input exists", session.topic(INPUT).await).id;
        let producer = until!(
            "the producer gets an id",
            session.call_any(async |node| node.init_producer_id().await).await?.ok()
        );
        let first = self.ledger.lock().inputs.len();
        let mut next = first;
        while !self.is_stopping.load(Relaxed) {
            let end = next + session.random.random_range(1..4);
            let values: Vec<u64> =
                (next..end).map(|offset| self.history * 1_000_000 + offset as u64).collect();
            self.ledger.lock().inputs.extend(&values);
            let batch = batch(&records(0, &values), producer, (next - first) as i32, false);
            let response =
                until!("the input accepts a batch", session.append(INPUT, id, batch.clone(), None).await);
            if response != Ok(next as i64) {
                return Err(format!("The response to the input for offset {next} is {response:?}."));
            }
            session.trace(format_args!("wrote {values:?}"));
            self.ledger.lock().durable.inputs = end;
            next = end;
            session.rest().await;
        }
        Ok(())
    }

    /// Checks the offsets, and the records on every replica. The application must not be running.
    pub async fn audit(self, mut session: Session) -> Result<(), String> {
        let (ledger, mut offsets) = (self.ledger(), Vec::new());
        for number in 0..PROCESSORS {
            let mut processor = Processor::new(session.fork(), number);
            offsets.push(until!(format!("processor {number} gets its offset"), processor.init().await).1);
        }
        for name in TOPICS {
            let topic = until!(format!("{name} exists"), session.topic(name).await);
            let nodes: Vec<MachineId> =
                topic.partition(0).map_or_default(|partition| partition.replicas.clone());
            for node in nodes {
                let read = until!(format!("node {node} serves {name}"), {
                    let has_moved = !session.topic(name).await?.partition(0)?.replicas.contains(&node);
                    if has_moved {
                        Some(None)
                    } else {
                        session.read_replica(Some(node), name, topic.id).await.map(Some)
                    }
                });
                let Some((_, records)) = read else { continue };
                let result = if name == INPUT {
                    ledger.check_input(0..ledger.inputs.len(), &values(0, &records))
                } else {
                    (0..PROCESSORS).try_for_each(|n| ledger.check_output(n, offsets[n], &values(n, &records)))
                };
                result.map_err(|finding| format!("{name} on node {node}: {finding}"))?;
            }
        }
        session
            .trace(format_args!("has its {} inputs, and the outputs for {offsets:?}", ledger.inputs.len()));
        Ok(())
    }
}

/// The key of a record is the number of its writer.
fn records(writer: usize, values: &[u64]) -> Vec<Record> {
    values.iter().map(|value| Record { key: writer as u8, value: Some(*value) }).collect()
}

fn values(writer: usize, records: &Records) -> Vec<u64> {
    records
        .values()
        .filter(|record| usize::from(record.key) == writer)
        .filter_map(|record| record.value)
        .collect()
}
