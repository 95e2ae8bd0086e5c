//! What nodes say to each other when one passes a produced batch on to the partition's leader.

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use crate::data::transaction_registrar::Writer;
use chronik_cluster::calls::{Call, CodecError, Json, Message, Method, read_json, write_json};
use chronik_raft::GroupId;

/// A batch that is passed on to the partition's leader.
#[derive(Debug, Serialize, Deserialize)]
pub struct ForwardedBatch {
    pub(super) group: GroupId,
    pub(super) acks: i16,
    pub(super) timeout_ms: u64,
    /// See [`chronik_partition::NewBatch`].
    #[serde(default)]
    pub(super) insists: bool,
    /// The producer, if the batch is transactional.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) writer: Option<Writer>,
    /// Whether a broker has built the batch from dead letters.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(super) has_letters: bool,
    #[serde(skip)]
    pub(super) records: Bytes,
}

/// The result of a batch that was passed on.
#[derive(Debug, Serialize, Deserialize)]
pub enum ForwardedOutcome {
    /// The leader has accepted the batch.
    Appended {
        /// The offset of the batch's first record.
        base_offset: i64,
        /// The first offset in the leader's log.
        log_start_offset: i64,
        /// See [`chronik_kafka::backend::Appended`]. Nodes that do not say so have no such topics.
        #[serde(default = "no_time")]
        log_append_time: i64,
    },
    /// The leader reports an error, which the producer receives.
    Failed {
        /// An error code of the Kafka protocol.
        code: i16,
        /// The explanation for the producer, if there is one.
        message: Option<String>,
        /// See [`chronik_kafka::backend::Failure`].
        #[serde(default)]
        records: Vec<i32>,
    },
}

fn no_time() -> i64 {
    -1
}

impl Call for ForwardedBatch {
    const METHOD: Method = Method::Produce;
    type Reply = ForwardedOutcome;
    type ReplyCodec = Json;

    fn encode(self) -> Result<Message, CodecError> {
        Ok(Message { header: write_json(&self)?, body: vec![self.records] })
    }

    fn decode(message: Message) -> Result<Self, CodecError> {
        let records = message.body.into_iter().next().unwrap_or_default();
        Ok(Self { records, ..read_json(&message.header)? })
    }
}
