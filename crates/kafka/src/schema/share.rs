//! Schemas of the requests of share groups.

use super::{BOOL, FALSE, Field, INT8, INT32, INT64, PARTITION, STRING, Schema, UUID, array, field, schema, since, structs};

/// `ShareGroupHeartbeatRequest.json`, version 1.
pub(crate) const HEARTBEAT: Schema = schema(0, &[
    field("group_id", STRING),
    field("member_id", STRING),
    field("member_epoch", INT32),
    field("rack_id", STRING),
    field("subscribed_topic_names", array(&STRING)),
]);

/// `ShareGroupDescribeRequest.json`, version 1.
pub(crate) const DESCRIBE: Schema = schema(0, &[
    field("group_ids", array(&STRING)),
    field("include_authorized_operations", BOOL),
]);

const ACKNOWLEDGED_TOPICS: Field = field("topics", structs(&[
    field("topic_id", UUID),
    field("partitions", structs(&[
        field("partition_index", INT32),
        field("acknowledgement_batches", structs(&[
            field("first_offset", INT64),
            field("last_offset", INT64),
            field("acknowledge_types", array(&INT8)),
        ])),
    ])),
]));

/// `ShareFetchRequest.json`, versions 1 and 2.
pub(crate) const FETCH: Schema = schema(0, &[
    field("group_id", STRING),
    field("member_id", STRING),
    field("share_session_epoch", INT32),
    field("max_wait_ms", INT32),
    field("min_bytes", INT32),
    field("max_bytes", INT32),
    field("max_records", INT32),
    field("batch_size", INT32),
    since(2, "share_acquire_mode", INT8).or(&[0]),
    since(2, "is_renew_ack", BOOL).or(FALSE),
    ACKNOWLEDGED_TOPICS,
    field("forgotten_topics_data", structs(&[
        field("topic_id", UUID),
        field("partitions", array(&PARTITION)),
    ])),
]);

/// `ShareAcknowledgeRequest.json`, versions 1 and 2.
pub(crate) const ACKNOWLEDGE: Schema = schema(0, &[
    field("group_id", STRING),
    field("member_id", STRING),
    field("share_session_epoch", INT32),
    since(2, "is_renew_ack", BOOL).or(FALSE),
    ACKNOWLEDGED_TOPICS,
]);

/// `DescribeShareGroupOffsetsRequest.json`, versions 0 and 1.
pub(crate) const DESCRIBE_OFFSETS: Schema = schema(0, &[
    field("groups", structs(&[
        field("group_id", STRING),
        field("topics", structs(&[
            field("topic_name", STRING),
            field("partitions", array(&PARTITION)),
        ])),
    ])),
]);

/// `AlterShareGroupOffsetsRequest.json`, version 0.
pub(crate) const ALTER_OFFSETS: Schema = schema(0, &[
    field("group_id", STRING),
    field("topics", structs(&[
        field("topic_name", STRING),
        field("partitions", structs(&[
            field("partition_index", INT32),
            field("start_offset", INT64),
        ])),
    ])),
]);

/// `DeleteShareGroupOffsetsRequest.json`, version 0.
pub(crate) const DELETE_OFFSETS: Schema = schema(0, &[
    field("group_id", STRING),
    field("topics", structs(&[field("topic_name", STRING)])),
]);
