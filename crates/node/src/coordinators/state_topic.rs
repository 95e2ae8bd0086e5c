//! `__consumer_offsets` and `__transaction_state` on this node, as the logs in which coordinators keep their state.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::future::join_all;
use kafka_protocol::error::ResponseError;
use kafka_protocol::protocol::StrBytes;
use tracing::{error, warn};
use uuid::Uuid;

use crate::base::context::Context;
use crate::base::partitions::Partitions;
use crate::data::group_config;
use chronik_cluster::live_config::LiveConfig;
use chronik_cluster::read_index::ReadIndex;
use chronik_cluster::{MetadataLog, now_ms};
use chronik_coordinator::{
    Catalog, GroupSettings, KnownTopic, LogRecovery, Logged, OffsetStore, StateLog, StateRecord,
    TransactionStep,
};
use chronik_log::{BatchBuilder, BatchHeader, BatchSummary, Marker, RecordSet, batches};
use chronik_metadata::Recovery;
use chronik_partition::{AppendError, Appending, DeleteError, LivePartition, NewBatch};

/// One of the two topics.
#[derive(Clone)]
pub struct StateTopic {
    name: &'static str,
    metadata: MetadataLog,
    read_index: Arc<ReadIndex>,
    partitions: Partitions,
    config: Arc<LiveConfig>,
}

/// How many bytes are read at a time when a partition is loaded.
const REPLAY_BYTES: usize = 1024 * 1024;
/// How long the coordinator waits for the newest metadata.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(10);
/// How long superseded records stay if there is an archive. A restore needs every recent decision, and the offsets
/// from before the transactions that it aborts.
const SUPERSEDED_MAX_AGE: Duration =
    Duration::from_millis(chronik_archive::transactions::MAX_LAG_MS.unsigned_abs());

impl StateTopic {
    /// Gives a coordinator access to the internal topic `name`, which need not exist yet.
    pub fn new(context: &Context, name: &'static str) -> Self {
        Self {
            name,
            metadata: context.metadata.clone(),
            read_index: context.read_index.clone(),
            partitions: context.partitions.clone(),
            config: context.live_config.clone(),
        }
    }

    fn partition(&self, index: u32) -> Option<Arc<LivePartition>> {
        let group = self.metadata.group_of(self.name, i32::try_from(index).ok()?)?;
        self.partitions.get(group)
    }

    fn restored_partition(&self, index: u32) -> Option<Arc<LivePartition>> {
        let (partition, image) = (self.partition(index)?, self.metadata.image());
        // After a recovery the end of the log may still be coming from the archive, with decisions and offsets in it.
        let (_, _, assigned) = image.partition(partition.id())?;
        assigned.restoring.is_none().then_some(partition)
    }
}

fn not_coordinator() -> i16 {
    ResponseError::NotCoordinator.code()
}

fn code(error: AppendError) -> i16 {
    match error {
        AppendError::NotLeader => not_coordinator(),
        AppendError::Fenced { .. } => ResponseError::InvalidProducerEpoch.code(),
        _ => ResponseError::CoordinatorNotAvailable.code(),
    }
}

/// Makes a batch of records, of which there is at least one, to be appended in this term.
fn new_batch(mut batch: BatchBuilder, records: &[StateRecord], term: u64) -> Result<NewBatch, i16> {
    let now = now_ms();
    for (key, value) in records {
        batch.push(now, Some(key), value.as_deref());
    }
    let bytes = batch.finish().unwrap_or_default();
    let summary = BatchHeader::parse(&bytes).and_then(|header| BatchSummary::of(&header)).map_err(|e| {
        error!("a coordinator's batch is not valid: {e}");
        ResponseError::UnknownServerError.code()
    })?;
    Ok(NewBatch { bytes, summary, only_in_term: Some(term), insists: false })
}

async fn stored(appending: Appending) -> Result<i64, AppendError> {
    Ok(appending.await.unwrap_or(Err(AppendError::NotLeader))?.base_offset)
}

impl Catalog for StateTopic {
    fn topic(&self, name: &str) -> Option<KnownTopic> {
        let image = self.metadata.image();
        let topic = image.topic(name)?;
        Some(KnownTopic { id: topic.id, partitions: topic.partitions.len() as i32 })
    }

    fn topic_name(&self, id: Uuid) -> Option<StrBytes> {
        self.metadata.image().topic_by_id(&id).map(|topic| StrBytes::from_string(topic.name.clone()))
    }

    fn recoveries(&self, topic: &str, partition: i32) -> Vec<LogRecovery> {
        let image = self.metadata.image();
        let last = image
            .topic(topic)
            .and_then(|it| it.partitions.get(usize::try_from(partition).ok()?)?.recovery.as_ref());
        last.into_iter()
            .flat_map(Recovery::reuses)
            .map(|(reused_from, at_ms)| LogRecovery { reused_from, at_ms })
            .collect()
    }

    fn topic_names(&self) -> Vec<StrBytes> {
        self.metadata.image().topics().map(|topic| StrBytes::from_string(topic.name.clone())).collect()
    }

    fn version(&self) -> u64 {
        self.metadata.generation()
    }

    fn group_settings(&self, group: &str) -> GroupSettings {
        group_config::consumer_timing(self.config.at_start(), &self.metadata.image(), group)
    }

    fn share_group_settings(&self, group: &str) -> GroupSettings {
        group_config::share_timing(self.config.at_start(), &self.metadata.image(), group)
    }

    fn streams_group_settings(&self, group: &str) -> chronik_coordinator::StreamsSettings {
        group_config::streams_settings(self.config.at_start(), &self.metadata.image(), group)
    }
}

impl OffsetStore for StateTopic {
    /// Without a metadata leader no topic changes, and consumers can still start.
    async fn confirm_topics(&self) -> bool {
        self.read_index.clone().confirm().await || self.metadata.leader().is_none()
    }

    fn can_return(&self, topic: Uuid) -> bool {
        self.metadata.image().deleted_topics().contains_key(&topic)
    }

    fn elected_term(&self, partition: u32) -> Option<u64> {
        self.restored_partition(partition)?.group()?.leads()
    }

    fn offsets_retention(&self) -> Option<Duration> {
        Some(self.config.get().offsets_retention)
    }

    async fn append_steps(
        &self,
        partition: u32,
        term: u64,
        steps: Vec<TransactionStep>,
    ) -> Vec<Result<Option<i64>, i16>> {
        let partition = self.partition(partition);
        let queue = |step| {
            let partition = partition.as_ref().ok_or_else(not_coordinator)?;
            Ok(match step {
                TransactionStep::Offsets { producer, registered, records } => {
                    let batch = new_batch(BatchBuilder::transactional(producer, -1), &records, term)?;
                    partition.append_registered(batch, Some(registered))
                }
                TransactionStep::Marker(marker) => partition.append_marker(marker, Some(term)),
            })
        };
        let queued: Vec<Result<Appending, i16>> = steps.into_iter().map(queue).collect();
        let end = async |queued: Result<Appending, i16>| match stored(queued?).await {
            Err(AppendError::Ended) => Ok(None),
            other => other.map(Some).map_err(code),
        };
        join_all(queued.into_iter().map(end)).await
    }
}

impl StateLog for StateTopic {
    fn partitions(&self) -> u32 {
        self.metadata.image().topic(self.name).map_or(0, |t| t.partitions.len() as u32)
    }

    async fn append(&self, partition: u32, term: u64, records: Vec<StateRecord>) -> Result<i64, i16> {
        let partition = self.partition(partition).ok_or_else(not_coordinator)?;
        let batch = new_batch(BatchBuilder::new(), &records, term)?;
        stored(partition.append(batch)).await.map_err(code)
    }

    async fn let_begin(&self, partition: u32, offset: i64) -> Result<(), i16> {
        let partition = self.partition(partition).ok_or_else(not_coordinator)?;
        if self.config.at_start().object_store.is_some() {
            let partition = Arc::downgrade(&partition);
            tokio::spawn(async move {
                tokio::time::sleep(SUPERSEDED_MAX_AGE).await;
                // After a failure the log stays longer, until it is rewritten again.
                partition.upgrade()?.propose_log_start(offset).await.ok()
            });
            return Ok(());
        }
        let moved = partition.propose_log_start(offset).await;
        moved.map(drop).map_err(|e| match e {
            DeleteError::NotLeader => not_coordinator(),
            DeleteError::Unavailable => ResponseError::KafkaStorageError.code(),
            DeleteError::OutOfRange { .. } => ResponseError::OffsetOutOfRange.code(),
        })
    }

    async fn replay(&self, partition: u32, visit: &mut (dyn FnMut(Logged) + Send)) -> Result<(), i16> {
        let partition = self.partition(partition).ok_or_else(not_coordinator)?;
        let (mut at, end) = partition.bounds();
        while at < end {
            let slice = partition.read(at, REPLAY_BYTES, true).await.map_err(|e| {
                error!(group = partition.id(), "cannot load a coordinator's state: {e}");
                ResponseError::KafkaStorageError.code()
            })?;
            let before = at;
            at += visit_batch(&slice.pieces.concat(), visit);
            if at == before {
                error!(
                    group = partition.id(),
                    offset = at,
                    "cannot load a coordinator's state: an unreadable batch"
                );
                return Err(ResponseError::KafkaStorageError.code());
            }
        }
        Ok(())
    }

    async fn know_all_topics(&self) -> Result<(), i16> {
        self.metadata.catch_up(CATCH_UP_TIMEOUT).await.map_err(|e| {
            warn!("cannot determine which topics have been deleted: {e}");
            ResponseError::CoordinatorNotAvailable.code()
        })
    }

    async fn confirm_leadership(&self, partition: u32) -> Option<u64> {
        let term = self.partition(partition)?.confirm_leadership().await?;
        self.leads(partition).filter(|led| *led == term)
    }

    fn leads(&self, partition: u32) -> Option<u64> {
        self.restored_partition(partition)?.ready_term()
    }
}

/// Passes the batch's records to `visit`. Returns how many offsets the batch covers.
pub fn visit_batch(batch: &[u8], visit: &mut (dyn FnMut(Logged) + Send)) -> i64 {
    let mut offsets = 0;
    for (header, range) in batches(batch).flatten() {
        offsets += header.offsets().map_or(0, i64::from);
        if header.is_control() {
            Marker::decode(&batch[range])
                .inspect(|marker| visit(Logged::Marker(header.producer_id, marker.outcome)));
            continue;
        }
        let Ok(records) = RecordSet::open(&batch[range], usize::MAX) else { continue };
        for record in records.iter().flatten() {
            let key = Bytes::copy_from_slice(record.key.unwrap_or_default());
            let record = (key, record.value.map(Bytes::copy_from_slice));
            visit(if header.is_transactional() {
                Logged::Pending(header.producer_id, record)
            } else {
                Logged::Record(record)
            });
        }
    }
    offsets
}
