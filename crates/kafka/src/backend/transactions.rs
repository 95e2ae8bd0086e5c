//! Requests about transactions.

use std::{collections::BTreeSet, sync::Arc};

use kafka_protocol::error::ResponseError;

use super::{Identity, ProducerIdentity};

/// The transaction that a request is a part of.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct InTransaction {
    /// The transactional id. Every batch of a Produce request shares it.
    pub id: Arc<str>,
    /// Whether the request speaks `transaction.version` 2: then writing adds a partition to the transaction, and its end gives the
    /// producer a new epoch (KIP-890).
    pub is_version_2: bool,
}

/// What a producer adds to its transaction.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Addition {
    /// Partitions that exist, by topic and index.
    Partitions(BTreeSet<(String, i32)>),
    /// The offsets of this group.
    Offsets(String),
}

/// A transactional id as its coordinator knows it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TransactionInfo {
    /// The transactional id.
    pub id: String,
    /// Its state, by Kafka's name.
    pub state: String,
    /// Its producer.
    pub producer: ProducerIdentity,
    /// `transaction.timeout.ms`.
    pub timeout_ms: i32,
    /// When its latest transaction began, in milliseconds since the Unix epoch; -1 if there was none.
    pub started_ms: i64,
    /// The partitions of the transaction, until it has ended in all of them.
    pub partitions: BTreeSet<(String, i32)>,
}

/// A producer as a partition knows it (KIP-664). What there is none of is -1.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ProducerInfo {
    /// Its id and epoch.
    pub producer: ProducerIdentity,
    /// The sequence number of its last record.
    pub last_sequence: i32,
    /// The timestamp of its last batch, in milliseconds since the Unix epoch.
    pub last_timestamp: i64,
    /// The coordinator epoch of its last marker.
    pub coordinator_epoch: i32,
    /// The first offset of its open transaction.
    pub open_since: i64,
}

/// The node as the handlers of transactions see it. A producer that another one has replaced gets `PRODUCER_FENCED`.
pub trait TransactionApi {
    /// Ends the earlier transactions of the id, and returns the one producer that may use it from now on. A
    /// producer that recovers from an error passes its `known` identity (KIP-360).
    fn init_transactions(
        &self,
        id: String,
        known: Option<ProducerIdentity>,
        timeout_ms: i32,
    ) -> impl Future<Output = Result<ProducerIdentity, ResponseError>> + Send + 'static;

    /// Adds to the producer's open transaction, or begins one.
    fn add_to_transaction(
        &self,
        id: String,
        producer: ProducerIdentity,
        addition: Addition,
    ) -> impl Future<Output = Result<(), ResponseError>> + Send + 'static;

    /// Commits or aborts. Resolves once the decision is certain, with what the producer is from now on.
    fn end_transaction(
        &self,
        transaction: InTransaction,
        producer: ProducerIdentity,
        commits: bool,
    ) -> impl Future<Output = Result<ProducerIdentity, ResponseError>> + Send + 'static;

    /// Describes a transactional id that this node coordinates.
    fn describe_transaction(
        &self,
        id: String,
    ) -> impl Future<Output = Result<TransactionInfo, ResponseError>> + Send;

    /// Lists all transactional ids that this node coordinates.
    fn list_transactions(&self) -> impl Future<Output = Result<Vec<TransactionInfo>, ResponseError>> + Send;

    /// The producers that this node's replica of a partition knows.
    fn describe_producers(&self, topic: &str, partition: i32) -> Result<Vec<ProducerInfo>, ResponseError>;

    /// Aborts the transaction that the producer has open in a partition which this node leads, and in all its other partitions too.
    fn abort_transaction(
        &self,
        by: Identity,
        partition: (String, i32),
        producer: ProducerIdentity,
    ) -> impl Future<Output = Result<(), ResponseError>> + Send;
}
