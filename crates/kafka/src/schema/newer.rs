//! Schemas of the responses that differ between the newest native version and that of Kafka 4.4.
//!
//! Each covers only those two versions.

use super::topic_id::{id_since, name_until};
use super::{BOOL, FALSE, Field, INT16, INT32, INT64, NULL_COMPACT, STRING, Schema, field, schema, since, structs};

const PARTITION_ERRORS: Field = field("partitions", structs(&[
    field("partition_index", INT32),
    field("error_code", INT16),
]));

/// `OffsetCommitResponse.json`, versions 9 and 10.
pub(crate) const OFFSET_COMMIT: Schema = schema(8, &[
    field("throttle_time_ms", INT32),
    field("topics", structs(&[name_until(9), id_since(10), PARTITION_ERRORS])),
]);

/// `TxnOffsetCommitResponse.json`, versions 5 and 6.
pub(crate) const TXN_OFFSET_COMMIT: Schema = schema(3, &[
    field("throttle_time_ms", INT32),
    field("topics", structs(&[name_until(5), id_since(6), PARTITION_ERRORS])),
]);

/// `OffsetFetchResponse.json`, versions 9 and 10.
pub(crate) const OFFSET_FETCH: Schema = schema(6, &[
    field("throttle_time_ms", INT32),
    field("groups", structs(&[
        field("group_id", STRING),
        field("topics", structs(&[
            name_until(9),
            id_since(10),
            field("partitions", structs(&[
                field("partition_index", INT32),
                field("committed_offset", INT64),
                field("committed_leader_epoch", INT32),
                field("metadata", STRING),
                field("error_code", INT16),
            ])),
        ])),
        field("error_code", INT16),
    ])),
]);

/// `DescribeLogDirsResponse.json`, versions 4 and 5. A node has one directory, which cannot be cordoned.
pub(crate) const DESCRIBE_LOG_DIRS: Schema = schema(2, &[
    field("throttle_time_ms", INT32),
    field("error_code", INT16),
    field("results", structs(&[
        field("error_code", INT16),
        field("log_dir", STRING),
        field("topics", structs(&[
            field("name", STRING),
            field("partitions", structs(&[
                field("partition_index", INT32),
                field("partition_size", INT64),
                field("offset_lag", INT64),
                field("is_future_key", BOOL),
            ])),
        ])),
        field("total_bytes", INT64),
        field("usable_bytes", INT64),
        since(5, "is_cordoned", BOOL).or(FALSE),
    ])),
]);

/// `DeleteGroupsResponse.json`, versions 2 and 3. Without a message, clients show that of the error code.
pub(crate) const DELETE_GROUPS: Schema = schema(2, &[
    field("throttle_time_ms", INT32),
    field("results", structs(&[
        field("group_id", STRING),
        field("error_code", INT16),
        since(3, "error_message", STRING).or(NULL_COMPACT),
    ])),
]);
