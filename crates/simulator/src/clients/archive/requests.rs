//! The requests of the workload. Each is sent until its outcome is known.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use bytes::{Bytes, BytesMut};
use chronik_admin_types::v1::{AlterTopicRequest, BackupStatus, DeleteTopicRequest};
use chronik_broker::Node;
use chronik_kafka::Backend;
use chronik_kafka::backend::{
    Coordinated, InTransaction, OffsetQuery, OffsetSpec, ProduceOptions, ProducerIdentity, ReadRequest,
    TopicInfo,
};
use chronik_log::{BatchBuilder, Marker, Outcome, ProducerEpoch, RecordSet, batches};
use chronik_status::views;
use kafka_protocol::error::ResponseError;
use tokio::time::Instant;
use uuid::Uuid;

use super::super::consumer::read_request;
use super::super::offsets::coordinator_of;
use super::super::session::{Connection, Session, produce_batch};
use super::model::{Record, Records};
use crate::commands::{Commands, Queries};
use crate::network::MachineId;

/// How long anything may take, although faults continue.
pub const PATIENCE: Duration = Duration::from_mins(15);
pub const TRANSACTIONAL_ID: &str = "archive";
/// The size of a value in bytes. Retention and compaction go by parts of a log of 64 KiB.
const VALUE_BYTES: usize = 1_500;

/// Evaluates `attempt` until it is `Some`. Returns an error from the enclosing function if that takes too long.
macro_rules! until {
    ($what:expr, $attempt:expr) => {{
        let began = tokio::time::Instant::now();
        loop {
            if let Some(result) = async { $attempt }.await {
                break result;
            }
            if began.elapsed() > $crate::clients::archive::requests::PATIENCE {
                return Err(format!("This did not happen: {}.", $what));
            }
            tokio::time::sleep(std::time::Duration::from_millis(500)).await;
        }
    }};
}
pub(super) use until;

impl Session {
    /// Calls any node.
    pub async fn call_any<T: Send + 'static, F: Future<Output = T> + Send + 'static>(
        &mut self,
        question: impl FnOnce(Node) -> F + Send + 'static,
    ) -> Option<T> {
        let (_, endpoint, _) = self.connect(None)?;
        self.call(&endpoint, question).await
    }

    /// Calls the leader of a topic, if it has this id or none is given.
    pub(super) async fn call_leader<T: Send + 'static, F: Future<Output = T> + Send + 'static>(
        &mut self,
        name: &str,
        id: Option<Uuid>,
        question: impl FnOnce(Node, Connection, Arc<TopicInfo>) -> F + Send + 'static,
    ) -> Option<T> {
        self.call_leader_of(name, 0, id, question).await
    }

    async fn call_leader_of<T: Send + 'static, F: Future<Output = T> + Send + 'static>(
        &mut self,
        name: &str,
        index: i32,
        id: Option<Uuid>,
        question: impl FnOnce(Node, Connection, Arc<TopicInfo>) -> F + Send + 'static,
    ) -> Option<T> {
        let topic = self.topic(name).await.filter(|topic| id.is_none_or(|id| topic.id == id))?;
        let (_, endpoint, connection) = self.connect(Some(topic.partition(index)?.leader?))?;
        self.call(&endpoint, move |node| question(node, connection, topic)).await
    }

    /// Calls the coordinator of the transactions. `None`: the request must be sent again.
    pub(super) async fn call_coordinator<
        T: Send + 'static,
        F: Future<Output = Result<T, ResponseError>> + Send + 'static,
    >(
        &mut self,
        question: impl FnOnce(Node) -> F + Send + 'static,
    ) -> Option<Result<T, ResponseError>> {
        self.call_coordinator_of(TRANSACTIONAL_ID, question).await
    }

    /// The same for any transactional id.
    pub(super) async fn call_coordinator_of<
        T: Send + 'static,
        F: Future<Output = Result<T, ResponseError>> + Send + 'static,
    >(
        &mut self,
        id: &str,
        question: impl FnOnce(Node) -> F + Send + 'static,
    ) -> Option<Result<T, ResponseError>> {
        let coordinator = coordinator_of(self, Coordinated::Transaction, id).await?;
        let (_, endpoint, _) = self.connect(Some(coordinator))?;
        self.call(&endpoint, question).await.filter(is_final)
    }

    /// The id of a topic and its offsets, once no transaction is open in it.
    pub(super) async fn offsets(&mut self, name: &str, id: Option<Uuid>) -> Option<(Uuid, Range<i64>)> {
        let call = async |node: Node, connection: Connection, topic: Arc<TopicInfo>| {
            let offset = |spec, read_committed| {
                let query = OffsetQuery { partition: 0, spec, current_leader_epoch: None, read_committed };
                node.list_offset(&connection, topic.clone(), query)
            };
            let start = offset(OffsetSpec::Earliest, false).await.ok()?.offset;
            let stable = offset(OffsetSpec::Latest, true).await.ok()?.offset;
            (offset(OffsetSpec::Latest, false).await.ok()?.offset == stable)
                .then_some((topic.id, start..stable))
        };
        self.call_leader(name, id, call).await?
    }

    /// Sends a batch. `None`: it must be sent again.
    pub(super) async fn append(
        &mut self,
        name: &str,
        id: Uuid,
        batch: Bytes,
        transaction: Option<InTransaction>,
    ) -> Option<Result<i64, ResponseError>> {
        self.append_to(name, (id, 0), batch, transaction).await
    }

    /// The same, to any partition.
    pub(super) async fn append_to(
        &mut self,
        name: &str,
        (id, index): (Uuid, i32),
        batch: Bytes,
        transaction: Option<InTransaction>,
    ) -> Option<Result<i64, ResponseError>> {
        let options = ProduceOptions {
            acks: -1,
            timeout: Duration::from_secs(10),
            transaction: transaction.map(Arc::new),
        };
        let produce = async move |node: Node, connection: Connection, topic| {
            produce_batch(&node, &connection, topic, index, batch, options).await
        };
        let outcome = self.call_leader_of(name, index, Some(id), produce).await?;
        Some(outcome.result.map(|appended| appended.base_offset).map_err(|failure| failure.error))
            .filter(is_final)
    }

    /// Reads a topic with `read_committed`. Returns the offsets that were read, which may begin later than when it was asked.
    pub(super) async fn read_all(&mut self, name: &str, id: Uuid) -> Option<(Range<i64>, Records)> {
        self.read_replica(None, name, id).await
    }

    /// The same from the replica on one node; `None` is the leader.
    pub(super) async fn read_replica(
        &mut self,
        replica: Option<MachineId>,
        name: &str,
        id: Uuid,
    ) -> Option<(Range<i64>, Records)> {
        let (_, offsets) = self.offsets(name, Some(id)).await?;
        Some((offsets.clone(), self.read_range(replica, (name, id), offsets).await?))
    }

    /// Reads the committed records at these offsets.
    pub(super) async fn read_range(
        &mut self,
        replica: Option<MachineId>,
        (name, id): (&str, Uuid),
        offsets: Range<i64>,
    ) -> Option<Records> {
        let (mut next, mut found) = (offsets.start, Records::new());
        while next < offsets.end {
            let read = async move |node: Node, _, topic| {
                let older_until = Instant::now() + Duration::from_secs(20);
                node.read(
                    topic,
                    ReadRequest { read_committed: true, older_until, ..read_request(0, next, 256 << 10) },
                )
                .await
            };
            let read = match replica {
                None => self.call_leader(name, Some(id), read).await,
                Some(replica) => {
                    let topic = self.topic(name).await?;
                    let (_, endpoint, connection) =
                        self.connect(Some(replica)).filter(|(to, ..)| *to == replica)?;
                    self.call(&endpoint, async move |node| read(node, connection, topic).await).await
                }
            };
            let read = read.filter(|read| read.error.is_none())?;
            let (bytes, from, mut aborting) = (read.records.concat(), next, BTreeSet::new());
            let mut aborted: BTreeMap<i64, i64> =
                read.aborted.iter().map(|(producer, first)| (*first, *producer)).collect();
            for (header, range) in batches(&bytes).flatten() {
                next = header.base_offset + i64::from(header.last_offset_delta) + 1;
                aborting.extend(aborted.extract_if(..next, |_, _| true).map(|(_, producer)| producer));
                if Marker::decode(&bytes[range.clone()])
                    .is_some_and(|marker| marker.outcome == Outcome::Abort)
                {
                    aborting.remove(&header.producer_id);
                }
                if header.is_control()
                    || (header.is_transactional() && aborting.contains(&header.producer_id))
                {
                    continue;
                }
                for record in RecordSet::open(&bytes[range], usize::MAX).ok()?.iter().flatten() {
                    let offset = header.base_offset + i64::from(record.offset_delta);
                    found.extend(
                        (offset >= from).then_some((offset, Record::parse(record.key, record.value)?)),
                    );
                }
            }
            if next <= from {
                return None;
            }
        }
        found.retain(|offset, _| *offset < offsets.end);
        Some(found)
    }

    /// What `chronikctl backup status` shows, unless health reports missing leaders, nodes or objects.
    pub(super) async fn backup(&mut self) -> Option<BackupStatus> {
        let snapshot = self.call_any(async |node| node.cluster_snapshot().await).await?.ok()?;
        let health = views::health(&snapshot, &views::nodes(&snapshot), &views::partitions(&snapshot), None);
        let is_unsure = |code: &str| {
            [
                "no_metadata_leader",
                "leaderless_partitions",
                "node_down",
                "archive_incomplete",
                "archive_split",
            ]
            .contains(&code)
        };
        (!health.findings.iter().any(|finding| is_unsure(finding.code.as_str())))
            .then(|| views::backup(&snapshot))
    }

    /// Sets settings of a topic.
    pub(super) async fn alter(
        &mut self,
        name: &'static str,
        settings: &[(&str, &str)],
    ) -> Result<(), String> {
        let config =
            settings.iter().map(|(key, value)| ((*key).to_owned(), Some((*value).to_owned()))).collect();
        let request = AlterTopicRequest { config, ..AlterTopicRequest::default() };
        until!(format!("{name} gets {settings:?}"), {
            let request = request.clone();
            self.call_any(async move |node| node.alter_topic(name.to_owned(), request).await).await?.ok()
        });
        Ok(())
    }

    /// Deletes a topic, and waits until no node that serves knows it.
    pub(super) async fn delete(&mut self, name: &'static str, for_good: bool) -> Result<(), String> {
        let request = DeleteTopicRequest { for_good, ..DeleteTopicRequest::default() };
        until!(format!("{name} is deleted"), {
            let request = request.clone();
            let deleted =
                self.call_any(async move |node| node.delete_topic(name.to_owned(), request).await).await?;
            deleted.err().is_none_or(|problem| problem.status == 404).then_some(())?;
            self.agreed_id(name).await?.is_none().then_some(())
        });
        Ok(())
    }

    /// The id that a topic has on all nodes, if all serve and agree.
    pub(super) async fn agreed_id(&mut self, name: &'static str) -> Option<Option<Uuid>> {
        let endpoints: Vec<_> = self.endpoints.lock().values().cloned().collect();
        let mut ids = BTreeSet::new();
        for endpoint in &endpoints {
            ids.insert(self.call(endpoint, async move |node| node.topic(name).map(|topic| topic.id)).await?);
        }
        ids.pop_first().filter(|_| ids.is_empty() && endpoints.len() >= 3)
    }
}

fn is_final<T>(result: &Result<T, ResponseError>) -> bool {
    !result
        .as_ref()
        .is_err_and(|error| error.is_retriable() || *error == ResponseError::ConcurrentTransactions)
}

/// A batch of a producer.
pub fn batch(records: &[Record], producer: ProducerIdentity, sequence: i32, is_transactional: bool) -> Bytes {
    let mut builder =
        BatchBuilder::transactional(ProducerEpoch { id: producer.id, epoch: producer.epoch }, sequence);
    for Record { key, value } in records {
        let value = value.map(|value| [&value.to_be_bytes()[..], &[b'x'; VALUE_BYTES]].concat());
        builder.push(crate::system::date_ms(), Some(&[*key]), value.as_deref());
    }
    let mut batch = BytesMut::from(builder.finish().unwrap_or_default());
    if !is_transactional {
        batch[22] &= !0x10;
        let crc = crc32c::crc32c(&batch[21..]);
        batch[17..21].copy_from_slice(&crc.to_be_bytes());
    }
    batch.freeze()
}
