//! The calls to the leader of `_schemas`: reading it, and appending a batch at a given offset.
//!
//! Must never: append a batch after records that its planner has not seen, or serve one log under the name of another.

use std::sync::Arc;
use std::time::Duration;

use bytes::{Buf, BufMut, Bytes, BytesMut};
use chronik_cluster::calls::{
    Call, CodecError, Json, LeaderCall, Message, Method, PeerError, ReplyCodec, json_call, read_json,
    write_json,
};
use chronik_log::{BatchHeader, BatchSummary};
use chronik_metadata::{MetadataImage, SCHEMAS, deletes_records};
use chronik_partition::{AppendError, LivePartition, NewBatch, Waiter, Waiting};
use chronik_raft::GroupId;
use serde::{Deserialize, Serialize};
use tokio::time::timeout;

use crate::{Failure, Registry};

/// How many bytes are read at a time.
const READ_BYTES: usize = 2 << 20;
/// How long the leader lets a node wait for new records.
pub(crate) const MAX_WAIT: Duration = Duration::from_secs(20);

/// Identifies a log. Another one may have other records at the same offsets.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct LogId {
    /// Groups are never reused, so this also identifies the topic.
    pub group: GroupId,
    pub recovered_ms: Option<i64>,
}

impl LogId {
    pub(crate) fn of(image: &MetadataImage, group: GroupId) -> Option<Self> {
        let (_, _, partition) = image.partition(group)?;
        Some(Self { group, recovered_ms: partition.recovery.as_ref().map(|recovery| recovery.at_ms) })
    }

    pub(crate) fn of_registry(image: &MetadataImage) -> Option<Self> {
        Self::of(image, image.group_of(SCHEMAS, 0)?)
    }
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct ReadRequest {
    pub log: LogId,
    pub from: i64,
    /// Return no records, and wait until the log ends elsewhere than at `from`.
    pub waits: bool,
}

/// Batches of the topic, and its offsets.
pub(crate) struct Part {
    pub start: i64,
    pub end: i64,
    /// Compaction may have removed the tombstones before this offset.
    pub horizon: i64,
    /// The offset after the batches.
    pub next: i64,
    pub batches: Bytes,
}

json_call!(Method::ReadSchemas, ReadRequest => Part, Part);
impl LeaderCall for ReadRequest {}

impl ReplyCodec<Self> for Part {
    fn encode(part: Self) -> Result<Bytes, CodecError> {
        let mut bytes = BytesMut::with_capacity(32 + part.batches.len());
        for offset in [part.start, part.end, part.horizon, part.next] {
            bytes.put_i64(offset);
        }
        bytes.put(part.batches);
        Ok(bytes.freeze())
    }

    fn decode(mut reply: Bytes) -> Result<Self, CodecError> {
        let (start, end) = (reply.try_get_i64()?, reply.try_get_i64()?);
        Ok(Self { start, end, horizon: reply.try_get_i64()?, next: reply.try_get_i64()?, batches: reply })
    }
}

/// A batch that may only be appended at this offset. Repeating the request is therefore safe.
#[derive(Debug, Clone)]
pub(crate) struct AppendRequest {
    pub log: LogId,
    pub offset: i64,
    pub batch: Bytes,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum AppendResponse {
    /// The batch is on the disks of a quorum.
    Committed,
    /// Another batch has the offset, so this one never will.
    Conflict,
    /// The leader has appended nothing, for this reason.
    Rejected(String),
}

impl Call for AppendRequest {
    const METHOD: Method = Method::AppendSchemas;
    type Reply = AppendResponse;
    type ReplyCodec = Json;

    fn encode(self) -> Result<Message, CodecError> {
        Ok(Message { header: write_json(&(self.log, self.offset))?, body: vec![self.batch] })
    }

    fn decode(message: Message) -> Result<Self, CodecError> {
        let (log, offset) = read_json(&message.header)?;
        Ok(Self { log, offset, batch: message.body.concat().into() })
    }
}

impl LeaderCall for AppendRequest {}

impl Registry {
    /// Fails unless changes can be appended to the topic, or it can be created.
    pub(crate) fn check_writable(&self) -> Result<(), Failure> {
        let image = self.context.metadata.image();
        let read_only = |cause: &str, remedy| Err(Failure::ReadOnly { cause: cause.to_owned(), remedy });
        if image.following().is_some() {
            return read_only(
                "this cluster is a standby",
                "change the cluster that it follows, or promote this one",
            );
        }
        if self.context.is_fenced() {
            return read_only("this cluster's standby was promoted", "change the schemas in that cluster");
        }
        let Some(topic) = image.topic(SCHEMAS) else { return Ok(()) };
        if image.linked(&topic.id).is_some() {
            let remedy = "change the source's registry, or promote the topic with chronikctl link promote";
            read_only("its topic _schemas is a linked copy", remedy)
        } else if topic.partitions.iter().any(|partition| partition.restoring.is_some()) {
            read_only("its topic _schemas is being restored", "see chronikctl backup status")
        } else if topic.partitions.len() != 1 {
            let remedy = "disable the registry, delete that topic, and enable the registry again";
            read_only("the topic _schemas has several partitions", remedy)
        } else if deletes_records(topic, &self.context.topic_defaults()) {
            let remedy = "run chronikctl topic alter _schemas --set cleanup.policy=compact";
            read_only("retention can delete the records of its topic _schemas", remedy)
        } else {
            Ok(())
        }
    }

    /// Returns this node's replica, if that is the log which the caller means.
    fn replica_of(&self, log: LogId) -> Result<Arc<LivePartition>, PeerError> {
        let image = self.context.metadata.image();
        if LogId::of_registry(&image) != Some(log) {
            return Err("the topic _schemas has just changed".into());
        }
        if image.partition(log.group).is_some_and(|(.., partition)| !image.is_readable(partition)) {
            return Err("the topic _schemas is being restored".into());
        }
        self.context.partitions.get(log.group).ok_or(PeerError::NotLeader)
    }

    pub(crate) async fn read_here(self: Arc<Self>, request: ReadRequest) -> Result<Part, PeerError> {
        let ReadRequest { log, from, waits } = request;
        let partition = self.replica_of(log)?;
        // A wait needs no confirmation, so an idle group stays quiesced.
        let term = if waits { partition.ready_term() } else { partition.confirm_leadership().await };
        term.ok_or(PeerError::NotLeader)?;
        if waits && partition.bounds().1 == from {
            let waiter = Arc::new(Waiter::default());
            let _waiting = Waiting::new(partition.clone(), &waiter, 0, from);
            drop(timeout(MAX_WAIT, waiter.hits()).await);
        }
        let (start, end) = partition.bounds();
        let (mut next, mut batches) = (from, Bytes::new());
        if !waits && from < end {
            let slice = partition.read(from.max(start), READ_BYTES, true).await.map_err(PeerError::other)?;
            (next, batches) = (slice.offsets.end, slice.pieces.concat().into());
        }
        let horizon = partition.cleaning().map_or(0, |cleaning| cleaning.tombstones);
        Ok(Part { start, end, horizon, next, batches })
    }

    pub(crate) async fn append_here(
        self: Arc<Self>,
        request: AppendRequest,
    ) -> Result<AppendResponse, PeerError> {
        // The lock must be held until the batch is applied, even if the caller stops waiting.
        tokio::spawn(self.append_exclusively(request)).await.map_err(PeerError::other)?
    }

    async fn append_exclusively(
        self: Arc<Self>,
        request: AppendRequest,
    ) -> Result<AppendResponse, PeerError> {
        let AppendRequest { log, offset, batch: bytes } = request;
        let _exclusive = self.appending.lock().await;
        let partition = self.replica_of(log)?;
        if let Err(failure) = self.check_writable() {
            return Ok(AppendResponse::Rejected(failure.to_string()));
        }
        // In this term the leader has applied all earlier batches, including those whose outcome it did not learn.
        let term = partition.ready_term().ok_or(PeerError::NotLeader)?;
        let header = BatchHeader::parse(&bytes).map_err(PeerError::other)?;
        let end = partition.bounds().1;
        if end < offset {
            return Err(PeerError::NotLeader);
        }
        if end > offset {
            let slice = partition.read(offset, 0, true).await.map_err(PeerError::other)?;
            let first = slice.batches().next().and_then(Result::ok).map(|batch| batch.header);
            let is_repeated = first.is_some_and(|it| (it.base_offset, it.crc) == (offset, header.crc));
            return Ok(if is_repeated { AppendResponse::Committed } else { AppendResponse::Conflict });
        }
        let summary = BatchSummary::of(&header).map_err(PeerError::other)?;
        let appending =
            partition.append(NewBatch { bytes, summary, only_in_term: Some(term), insists: false });
        match appending.await.unwrap_or(Err(AppendError::NotLeader)) {
            Ok(at) if at.base_offset == offset => Ok(AppendResponse::Committed),
            Ok(_) => Err("a client has written to _schemas at the same time".into()),
            Err(error @ (AppendError::DiskFull | AppendError::Overloaded)) => {
                Ok(AppendResponse::Rejected(error.to_string()))
            }
            Err(error) => Err(PeerError::other(error)),
        }
    }
}
