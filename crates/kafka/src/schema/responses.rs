//! Schemas of the responses that differ between a version that Kafka 4 removed and the oldest version that it kept.
//!
//! Each covers only those versions. They follow Kafka 3.9's message definitions.

use bytes::{BufMut, BytesMut};

use super::{BOOL, INT8, INT16, INT32, INT64, NEVER_FLEXIBLE, STRING, Schema, field, schema, since, structs};

/// `ProduceResponse.json`, versions 0 to 3.
pub(crate) const PRODUCE: Schema = schema(NEVER_FLEXIBLE, &[
    field("responses", structs(&[
        field("name", STRING),
        field("partition_responses", structs(&[
            field("index", INT32),
            field("error_code", INT16),
            field("base_offset", INT64),
            since(2, "log_append_time_ms", INT64),
        ])),
    ])),
    since(1, "throttle_time_ms", INT32),
]);

/// `ListOffsetsResponse.json`, versions 0 and 1.
pub(crate) const LIST_OFFSETS: Schema = schema(NEVER_FLEXIBLE, &[
    field("topics", structs(&[
        field("name", STRING),
        field("partitions", structs(&[
            field("partition_index", INT32),
            field("error_code", INT16),
            since(1, "timestamp", INT64),
            since(1, "offset", INT64).or_converted(old_style_offsets),
        ])),
    ])),
]);

/// Version 0 has an array of offsets, which is empty if none was found.
fn old_style_offsets(offset: &[u8], out: &mut BytesMut) {
    if offset == (-1_i64).to_be_bytes() {
        out.put_i32(0);
    } else {
        out.put_i32(1);
        out.put_slice(offset);
    }
}

/// `OffsetForLeaderEpochResponse.json`, versions 0 to 2.
pub(crate) const OFFSET_FOR_LEADER_EPOCH: Schema = schema(NEVER_FLEXIBLE, &[
    since(2, "throttle_time_ms", INT32),
    field("topics", structs(&[
        field("topic", STRING),
        field("partitions", structs(&[
            field("error_code", INT16),
            field("partition", INT32),
            since(1, "leader_epoch", INT32),
            field("end_offset", INT64),
        ])),
    ])),
]);

/// `CreateTopicsResponse.json`, versions 0 to 2.
pub(crate) const CREATE_TOPICS: Schema = schema(NEVER_FLEXIBLE, &[
    since(2, "throttle_time_ms", INT32),
    field("topics", structs(&[
        field("name", STRING),
        field("error_code", INT16),
        since(1, "error_message", STRING),
    ])),
]);

/// `DeleteTopicsResponse.json`, versions 0 and 1.
pub(crate) const DELETE_TOPICS: Schema = schema(NEVER_FLEXIBLE, &[
    since(1, "throttle_time_ms", INT32),
    field("responses", structs(&[
        field("name", STRING),
        field("error_code", INT16),
    ])),
]);

/// `WriteTxnMarkersResponse.json`, versions 0 and 1.
pub(crate) const WRITE_TXN_MARKERS: Schema = schema(1, &[
    field("markers", structs(&[
        field("producer_id", INT64),
        field("topics", structs(&[
            field("name", STRING),
            field("partitions", structs(&[
                field("partition_index", INT32),
                field("error_code", INT16),
            ])),
        ])),
    ])),
]);

/// `DescribeAclsResponse.json`, versions 0 and 1.
pub(crate) const DESCRIBE_ACLS: Schema = schema(NEVER_FLEXIBLE, &[
    field("throttle_time_ms", INT32),
    field("error_code", INT16),
    field("error_message", STRING),
    field("resources", structs(&[
        field("resource_type", INT8),
        field("resource_name", STRING),
        since(1, "pattern_type", INT8),
        field("acls", structs(&[
            field("principal", STRING),
            field("host", STRING),
            field("operation", INT8),
            field("permission_type", INT8),
        ])),
    ])),
]);

/// `DeleteAclsResponse.json`, versions 0 and 1.
pub(crate) const DELETE_ACLS: Schema = schema(NEVER_FLEXIBLE, &[
    field("throttle_time_ms", INT32),
    field("filter_results", structs(&[
        field("error_code", INT16),
        field("error_message", STRING),
        field("matching_acls", structs(&[
            field("error_code", INT16),
            field("error_message", STRING),
            field("resource_type", INT8),
            field("resource_name", STRING),
            since(1, "pattern_type", INT8),
            field("principal", STRING),
            field("host", STRING),
            field("operation", INT8),
            field("permission_type", INT8),
        ])),
    ])),
]);

/// `DescribeConfigsResponse.json`, versions 0 and 1.
pub(crate) const DESCRIBE_CONFIGS: Schema = schema(NEVER_FLEXIBLE, &[
    field("throttle_time_ms", INT32),
    field("results", structs(&[
        field("error_code", INT16),
        field("error_message", STRING),
        field("resource_type", INT8),
        field("resource_name", STRING),
        field("configs", structs(&[
            field("name", STRING),
            field("value", STRING),
            field("read_only", BOOL),
            since(1, "config_source", INT8).or_converted(is_default),
            field("is_sensitive", BOOL),
            since(1, "synonyms", structs(&[
                field("name", STRING),
                field("value", STRING),
                field("source", INT8),
            ])),
        ])),
    ])),
]);

/// Version 0 says only whether the value is the built-in default.
fn is_default(source: &[u8], out: &mut BytesMut) {
    out.put_u8((source == [crate::backend::ConfigSource::Default as u8]).into());
}
