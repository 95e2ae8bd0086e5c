//! Schemas of the requests about transactions.
//!
//! Transcribed from Kafka 4.4's message definitions (`common/message/*.json` in kafka-clients).

use super::topic_id::{id_since, name_until};
use super::{BOOL, INT8, INT16, INT32, INT64, Kind, PARTITION, STRING, Schema, array, field, schema, since, structs};

const TOPICS: Kind = structs(&[
    field("name", STRING),
    field("partitions", array(&PARTITION)),
]);

/// `AddPartitionsToTxnRequest.json`, versions 0 to 3. Later ones are what Kafka's brokers send each other.
pub(crate) const ADD_PARTITIONS_TO_TXN: Schema = schema(3, &[
    field("transactional_id", STRING),
    field("producer_id", INT64),
    field("producer_epoch", INT16),
    field("topics", TOPICS),
]);

/// `AddOffsetsToTxnRequest.json`, versions 0 to 4.
pub(crate) const ADD_OFFSETS_TO_TXN: Schema = schema(3, &[
    field("transactional_id", STRING),
    field("producer_id", INT64),
    field("producer_epoch", INT16),
    field("group_id", STRING),
]);

/// `EndTxnRequest.json`, versions 0 to 5.
pub(crate) const END_TXN: Schema = schema(3, &[
    field("transactional_id", STRING),
    field("producer_id", INT64),
    field("producer_epoch", INT16),
    field("committed", BOOL),
]);

/// `WriteTxnMarkersRequest.json`, versions 0 to 2.
pub(crate) const WRITE_TXN_MARKERS: Schema = schema(1, &[
    field("markers", structs(&[
        field("producer_id", INT64),
        field("producer_epoch", INT16),
        field("transaction_result", BOOL),
        field("topics", TOPICS),
        field("coordinator_epoch", INT32),
        since(2, "transaction_version", INT8).or(&[0]),
    ])),
]);

/// `TxnOffsetCommitRequest.json`, versions 0 to 6.
pub(crate) const TXN_OFFSET_COMMIT: Schema = schema(3, &[
    field("transactional_id", STRING),
    field("group_id", STRING),
    field("producer_id", INT64),
    field("producer_epoch", INT16),
    since(3, "generation_id", INT32),
    since(3, "member_id", STRING),
    since(3, "group_instance_id", STRING),
    field("topics", structs(&[
        name_until(5),
        id_since(6),
        field("partitions", structs(&[
            field("partition_index", INT32),
            field("committed_offset", INT64),
            since(2, "committed_leader_epoch", INT32),
            field("committed_metadata", STRING),
        ])),
    ])),
]);

/// `DescribeProducersRequest.json`, version 0.
pub(crate) const DESCRIBE_PRODUCERS: Schema = schema(0, &[
    field("topics", TOPICS),
]);

/// `DescribeTransactionsRequest.json`, version 0.
pub(crate) const DESCRIBE_TRANSACTIONS: Schema = schema(0, &[
    field("transactional_ids", array(&STRING)),
]);

/// `ListTransactionsRequest.json`, versions 0 to 2.
pub(crate) const LIST_TRANSACTIONS: Schema = schema(0, &[
    field("state_filters", array(&STRING)),
    field("producer_id_filters", array(&Kind::Counted(8))),
    since(1, "duration_filter", INT64),
    since(2, "transactional_id_pattern", STRING),
]);
