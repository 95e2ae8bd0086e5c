//! The client of the [sweep](crate::sweep): it writes plain, compacted, transactional and share data, and verifies them.

use std::time::Duration;

use chronik_archive::Store;
use tokio::time::sleep;

use super::super::session::Session;
use super::super::shares::{Notes, Queues, SharedNotes};
use super::requests::until;
use super::{KEYS, Record, TABLE, Workload};
use crate::commands::Queries;
use crate::parts::{Part, Parts};

const PLAIN: &str = "one";
/// The number of batches of 20 records that fill a WAL file.
const BATCHES_PER_FILE: usize = 36;
/// How long it takes until written records are compacted.
const COMPACTION_TIME: Duration = Duration::from_secs(45);

/// What the client knows at the beginning of every case.
pub struct SweepData {
    workload: Workload,
    queues: Queues,
    pub plain_group: u64,
    pub compacted_group: u64,
}

impl From<Workload> for SweepData {
    fn from(workload: Workload) -> Self {
        let queues = workload.shares.as_ref().map_or_default(|notes| notes.lock().queues.clone());
        let [plain_group, compacted_group] = [PLAIN, TABLE].map(|name| workload.topics[name].group);
        Self { workload, queues, plain_group, compacted_group }
    }
}

impl SweepData {
    pub fn workload(&self) -> Workload {
        let notes = Notes { queues: self.queues.clone(), ..Notes::default() };
        let base = &self.workload;
        Workload {
            cluster: base.cluster.clone(),
            topics: base.topics.clone(),
            last_value: base.last_value,
            producers: base.producers.clone(),
            transactional: base.transactional,
            shares: Some(SharedNotes::new(notes.into())),
            ..Workload::for_sweep(base.last_value)
        }
    }
}

impl Workload {
    pub fn for_sweep(seed: u64) -> Self {
        Self::new(seed, Store::in_memory(), Parts::of([Part::Shares]), Duration::ZERO)
    }

    /// Leaves each node with segments of plain and of compacted records, and with WAL files that still have the records
    /// which compaction has removed. One key of the table is deleted, and its tombstone is gone.
    pub async fn fill(mut self, mut session: Session) -> Result<Self, String> {
        let session = &mut session;
        self.add_producer(session).await?;
        self.create_topics(session).await?;
        let snapshot = until!("a node describes the cluster", {
            session.call_any(async |node| node.cluster_snapshot().await).await?.ok()
        });
        for (name, topic) in &mut self.topics {
            topic.group = snapshot.image.topic(name).map_or(0, |topic| topic.partitions[0].group);
        }
        until!("the share groups have their settings", Self::set_up_groups(session).await);
        for _ in 0..BATCHES_PER_FILE {
            self.write(session, TABLE, 20).await?;
        }
        for _ in 0..BATCHES_PER_FILE * 2 / 3 {
            self.write(session, PLAIN, 20).await?;
        }
        for _ in 0..4 {
            self.transact(session).await?;
        }
        self.drain_queues(session).await?;
        sleep(COMPACTION_TIME).await;
        for value in [Some(u64::MAX), None] {
            self.send(session, TABLE, vec![Record { key: KEYS, value }]).await?;
            self.write_unrelated_key(session).await?;
            sleep(COMPACTION_TIME).await;
        }
        self.write_unrelated_key(session).await?;
        self.drain_queues(session).await?;
        sleep(COMPACTION_TIME).await;
        Ok(self)
    }

    /// Makes a cleaning of the table due that changes none of its older records.
    async fn write_unrelated_key(&mut self, session: &mut Session) -> Result<(), String> {
        let records = (0..10).map(|_| Record { key: KEYS + 1, ..self.record() }).collect();
        self.send(session, TABLE, records).await
    }

    pub async fn write_plain(mut self, mut session: Session) -> Result<Self, String> {
        self.write(&mut session, PLAIN, 3).await.map(|()| self)
    }

    pub async fn write_each_kind(mut self, mut session: Session) -> Result<Self, String> {
        self.write(&mut session, TABLE, 3).await?;
        self.transact(&mut session).await?;
        self.write_plain(session).await
    }

    /// Reads every topic from every node, and lets the share groups finish it.
    pub async fn verify_every_replica(mut self, mut session: Session) -> Result<Self, String> {
        let session = &mut session;
        for name in super::TOPICS {
            self.write(session, name, 1).await?;
            let topic = &self.topics[name];
            for node in 1..=3 {
                let (offsets, found) = until!(
                    format!("node {node} serves {name}"),
                    session.read_replica(Some(node), name, topic.id).await
                );
                let wrong = |wrong| format!("In {name} on node {node}, {wrong}.");
                topic.check(0..offsets.end, &found).map_err(wrong)?;
                if let Some((offset, _)) = topic.records.range(offsets.end..).next() {
                    return Err(wrong(format!("the log ends before the acknowledged offset {offset}")));
                }
            }
        }
        self.drain_queues(session).await.map(|()| self)
    }
}
