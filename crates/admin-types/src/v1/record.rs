//! Reading, searching and writing records: the routes under `/admin/v1/topics/{topic}/records`.

use chronik_acl::Operation;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::{
    Access, AclRule, AuditAction, Endpoint, HttpMethod, Partitioning, RecordBytes, RecordHeader, Resource,
    Scope, SearchFilter,
};
use crate::Problem;

/// Looks up the start and end offsets of partitions, and the offsets at a time.
pub const RECORD_OFFSETS: Endpoint<RecordOffsetsRequest, RecordOffsets> = Endpoint::read_with_body(
    "/admin/v1/topics/{topic}/records/offsets",
    Access::ReadRecords,
    &[Resource::Topic(Scope::Path("topic"))],
    r#"{"partitions": [0, 1], "at_ms": 1798261200000}"#,
)
.acl(AclRule::Topic(Operation::Describe))
.describe("records", "Look up the start and end offsets of partitions, and the offsets at a time.");
/// Reads or searches one page of a partition's records.
pub const READ_RECORDS: Endpoint<ReadRecordsRequest, RecordPage> = Endpoint::read_with_body(
    "/admin/v1/topics/{topic}/records/read",
    Access::ReadRecords,
    &[Resource::Topic(Scope::Path("topic"))],
    r#"{"partition": 0, "offset": 0, "max_records": 10, "filter": {"key": "order-17"}}"#,
)
.acl(AclRule::Topic(Operation::Read))
.describe("records", "Read one page of a partition's records, or search it with a filter.");
/// Allocates a producer id, with which writes are safe to repeat.
pub const NEW_PRODUCER: Endpoint<ProducerRequest, ProducerInfo> = Endpoint::change(
    HttpMethod::Post,
    "/admin/v1/topics/{topic}/records/producer",
    Access::WriteRecords,
    &[Resource::Topic(Scope::Path("topic"))],
    WRITE_RECORDS.action(),
    r#"{"dry_run": true}"#,
)
.acl(AclRule::Topic(Operation::Write))
.describe("records", "Allocate a producer id, with which writes are safe to repeat.");
/// Recognises the partitioner of a topic's producers.
pub const RECOGNISE_PARTITIONER: Endpoint<PartitioningRequest, Partitioning> = Endpoint::read_with_body(
    "/admin/v1/topics/{topic}/records/partitioning",
    Access::WriteRecords,
    &[Resource::Topic(Scope::Path("topic"))],
    "{}",
)
.acl(AclRule::Topic(Operation::Write))
.describe("records", "Recognise the partitioner of a topic's producers from a sample of its keys.");
/// Appends records to a partition as one batch.
pub const WRITE_RECORDS: Endpoint<WriteRecordsRequest, WrittenRecords> = Endpoint::change(
    HttpMethod::Post,
    "/admin/v1/topics/{topic}/records/write",
    Access::WriteRecords,
    &[Resource::Topic(Scope::Path("topic"))],
    AuditAction::new("records.write"),
    r#"{"partition": 0, "records": [{"key": "order-17", "value": {"base64": "AAE="}}]}"#,
)
.acl(AclRule::Topic(Operation::Write))
.describe("records", "Append records to a partition as one batch.")
.max_body(MAX_WRITE_BODY);
/// Appends a batch to each of several partitions.
pub const WRITE_BATCHES: Endpoint<WriteBatchesRequest, WrittenBatches> = Endpoint::change(
    HttpMethod::Post,
    "/admin/v1/topics/{topic}/records/batches",
    Access::WriteRecords,
    &[Resource::Topic(Scope::Path("topic"))],
    WRITE_RECORDS.action(),
    r#"{"batches": [{"partition": 0, "records": [{"key": "order-17", "value": "paid"}]}]}"#,
)
.acl(AclRule::Topic(Operation::Write))
.describe("records", "Append a batch to each of several partitions. Each batch succeeds or fails on its own.")
.max_body(MAX_WRITE_BODY);

pub(super) const ACTIONS: &[AuditAction] = &[WRITE_RECORDS.action()];

/// The most bytes of a request that writes records: the largest batch (64 MiB) in base64, and its JSON.
pub const MAX_WRITE_BODY: usize = 96 << 20;
/// The most batches of a [`WriteBatchesRequest`].
pub const MAX_WRITE_BATCHES: usize = 128;

/// Which records of transactions are read (`isolation.level`).
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum IsolationLevel {
    /// Up to the last stable offset, without the records of aborted transactions.
    #[default]
    ReadCommitted,
    /// All records up to the high watermark.
    ReadUncommitted,
}

/// A record of a partition.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct RecordView {
    /// Its partition.
    pub partition: i32,
    /// Its offset.
    pub offset: i64,
    /// Its timestamp, in milliseconds since 1970; -1 if it has none.
    pub timestamp_ms: i64,
    /// Its key, which may be null.
    pub key: Option<RecordBytes>,
    /// Its value; null for a tombstone.
    pub value: Option<RecordBytes>,
    /// Its headers in order. A key may occur more than once.
    pub headers: Vec<RecordHeader>,
}

/// `POST /admin/v1/topics/{topic}/records/offsets`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct RecordOffsetsRequest {
    /// The partitions; all if empty.
    pub partitions: Vec<i32>,
    /// Also find the first record at or after this time, in milliseconds since 1970.
    pub at_ms: Option<i64>,
    /// Determines the end offsets.
    pub isolation: IsolationLevel,
    /// The request fails with `topic_replaced` unless the topic has this id.
    pub topic_id: Option<String>,
}

/// The response to a [`RecordOffsetsRequest`].
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct RecordOffsets {
    /// The id of the topic.
    pub topic_id: String,
    /// The number of partitions that the topic has.
    pub partition_count: i32,
    /// The requested partitions whose leader responded, by number.
    pub partitions: Vec<PartitionOffsets>,
    /// The other requested partitions, by number.
    pub unavailable: Vec<UnavailablePartition>,
    /// Whether a read may have `since_ms`, `until_ms`, `include_uncompared`, and a field's `operator` and `is_literal`,
    /// which need feature level 20.
    #[serde(default)]
    pub has_extended_reads: bool,
}

/// The offsets that can be read from a partition.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct PartitionOffsets {
    /// Its number.
    pub partition: i32,
    /// The log start offset.
    pub log_start_offset: i64,
    /// The last stable offset for `read_committed`, otherwise the high watermark.
    pub end_offset: i64,
    /// The high watermark.
    pub high_watermark: i64,
    /// The offset of the first record at or after `at_ms`; absent if there is none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub offset_at: Option<i64>,
}

/// A partition that cannot be read now.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct UnavailablePartition {
    /// Its number.
    pub partition: i32,
    /// The cause.
    pub reason: String,
}

/// `POST /admin/v1/topics/{topic}/records/read`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct ReadRecordsRequest {
    /// The partition.
    pub partition: i32,
    /// The first offset to read.
    pub offset: i64,
    /// Stop before this offset.
    #[serde(default)]
    pub end_offset: Option<i64>,
    /// The most records to return.
    #[serde(default)]
    pub max_records: Option<u32>,
    /// The isolation level.
    #[serde(default)]
    pub isolation: IsolationLevel,
    /// Return only the records that match.
    #[serde(default)]
    pub filter: Option<SearchFilter>,
    /// Also return the records whose values cannot be compared with the filter's `fields`, because they are no JSON
    /// objects or arrays, or a field has another type. They must still meet the other conditions.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub include_uncompared: bool,
    /// Return only the records with a timestamp at or after this time, in milliseconds since 1970.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub since_ms: Option<i64>,
    /// Return only the records with a timestamp before this time, in milliseconds since 1970.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub until_ms: Option<i64>,
    /// The request fails with `topic_replaced` unless the topic has this id.
    #[serde(default)]
    pub topic_id: Option<String>,
}

impl ReadRecordsRequest {
    /// Whether a timestamp is in the requested period.
    pub fn is_in_period(&self, timestamp_ms: i64) -> bool {
        self.since_ms.is_none_or(|since| since <= timestamp_ms)
            && self.until_ms.is_none_or(|until| timestamp_ms < until)
    }
}

/// The response to a [`ReadRecordsRequest`]. A node limits the bytes and the time of one request, so a page may be
/// empty although records follow: continue at `next_offset`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct RecordPage {
    /// The records, by offset. Transaction markers are left out.
    pub records: Vec<RecordView>,
    /// The offset to continue at.
    pub next_offset: i64,
    /// The log start offset.
    pub log_start_offset: i64,
    /// The last stable offset for `read_committed`, otherwise the high watermark.
    pub end_offset: i64,
    /// The number of records that were examined.
    pub scanned_records: u64,
    /// The bytes of the batches that were examined, as stored.
    pub scanned_bytes: u64,
    /// The offsets before `next_offset` that could not be read.
    pub skipped: Vec<SkippedOffsets>,
}

/// Offsets that could not be read.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct SkippedOffsets {
    /// The first of them.
    pub offset: i64,
    /// The offset after the last.
    pub end_offset: i64,
    /// `deleted`: they are below the log start offset. `undecodable`: their batch is malformed or too large.
    pub code: String,
    /// The cause in words.
    pub reason: String,
}

impl SkippedOffsets {
    /// The code of offsets below the log start offset.
    pub const DELETED: &str = "deleted";
    /// The code of offsets whose batch is malformed or too large.
    pub const UNDECODABLE: &str = "undecodable";
}

/// `POST /admin/v1/topics/{topic}/records/producer`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct ProducerRequest {
    /// Only check that the topic can be written; no producer id is allocated.
    pub dry_run: bool,
}

/// The response to a [`ProducerRequest`]: what a client needs to write to a topic.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ProducerInfo {
    /// The id of the topic.
    pub topic_id: String,
    /// The number of its partitions.
    pub partition_count: i32,
    /// Its `max.message.bytes`, which limits the records of one request.
    pub max_message_bytes: u64,
    /// Whether it is compacted, so that every record needs a key.
    pub requires_keys: bool,
    /// Whether every node has the route `batches`, and accepts writes in MessagePack and with `dry_run`. These need feature level 20.
    #[serde(default)]
    pub has_extended_writes: bool,
    /// A new producer id; absent for a dry run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub producer_id: Option<i64>,
}

/// `POST /admin/v1/topics/{topic}/records/partitioning`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct PartitioningRequest {
    /// The request fails with `topic_replaced` unless the topic has this id.
    pub topic_id: Option<String>,
    /// Also examine the keys beyond the sample, for up to 15 s. `minority` and `has_strays` then cover the whole topic.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub all_keys: bool,
}

/// `POST /admin/v1/topics/{topic}/records/write`. The records become one batch: all are written, or none.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct WriteRecordsRequest {
    /// The partition.
    pub partition: i32,
    /// At least one record.
    pub records: Vec<NewRecord>,
    /// Makes the request safe to repeat at any node.
    #[serde(default)]
    pub producer: Option<ProducerSequence>,
    /// The request fails with `topic_replaced` unless the topic has this id.
    #[serde(default)]
    pub topic_id: Option<String>,
    /// Only check the records against the topic's limits. Both offsets of the response are then -1.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub dry_run: bool,
    /// Reason to record in the audit log.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
}

/// Identifies a batch of an idempotent producer. A producer sends one request per partition at a time.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct ProducerSequence {
    /// The `producer_id` of a [`ProducerInfo`].
    pub id: i64,
    /// The number of records that the producer has written to this partition before, modulo 2^31.
    pub sequence: i32,
}

/// A record to write.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewRecord {
    /// Its timestamp, in milliseconds since 1970; the node's clock if absent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub timestamp_ms: Option<i64>,
    /// Its key, which may be null.
    pub key: Option<RecordBytes>,
    /// Its value; null for a tombstone.
    pub value: Option<RecordBytes>,
    /// Its headers in order.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub headers: Vec<RecordHeader>,
}

/// The response to a [`WriteRecordsRequest`].
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct WrittenRecords {
    /// The partition.
    pub partition: i32,
    /// The offset of the first record.
    pub offset: i64,
    /// The offset after the last record.
    pub end_offset: i64,
    /// The size of the stored batch, which the node counts as traffic. It is not sent.
    #[serde(skip)]
    pub batch_bytes: u64,
}

/// `POST /admin/v1/topics/{topic}/records/batches`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct WriteBatchesRequest {
    /// 1 to 128 batches, each for another partition.
    pub batches: Vec<WriteRecordsRequest>,
}

/// The response to a [`WriteBatchesRequest`]. Each batch is in one of the lists.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct WrittenBatches {
    /// The batches that are committed.
    pub written: Vec<WrittenRecords>,
    /// The others.
    pub failed: Vec<FailedBatch>,
}

/// A batch that was not confirmed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct FailedBatch {
    /// Its partition.
    pub partition: i32,
    /// The error that the route `write` would return. With the status 504, the batch may have been written.
    pub problem: Problem,
}
