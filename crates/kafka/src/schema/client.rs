//! Schemas of the responses that a node reads as the client of another cluster. The decoder trusts the lengths in a
//! response as it does those in a request.
//!
//! They follow Kafka's message definitions, up to [`newest_sent_version`](crate::newest_sent_version).

use bytes::Bytes;
use kafka_protocol::messages::ApiKey;

use super::{
    BOOL, BYTES, FLOAT64, INT8, INT16, INT32, INT64, Kind, Malformed, NEVER_FLEXIBLE, STRING, Schema, UUID, array, between,
    field, schema, since, structs, tagged,
};

/// Checks every length in the body of a response, and returns the body for the decoder. Responses of APIs that no node
/// sends requests to are returned unchecked.
///
/// # Errors
/// The body is not a response of this API and version.
pub fn check_response(api_key: i16, version: i16, body: Bytes) -> Result<Bytes, Malformed> {
    let schema = match ApiKey::try_from(api_key) {
        Ok(ApiKey::ApiVersions) => &API_VERSIONS,
        Ok(ApiKey::SaslHandshake) => &SASL_HANDSHAKE,
        Ok(ApiKey::SaslAuthenticate) => &SASL_AUTHENTICATE,
        Ok(ApiKey::Metadata) => &METADATA,
        Ok(ApiKey::Fetch) => &FETCH,
        Ok(ApiKey::ListOffsets) => &LIST_OFFSETS,
        Ok(ApiKey::DescribeConfigs) => &DESCRIBE_CONFIGS,
        Ok(ApiKey::ListGroups) => &LIST_GROUPS,
        Ok(ApiKey::OffsetFetch) => &OFFSET_FETCH,
        Ok(ApiKey::DescribeAcls) => &DESCRIBE_ACLS,
        Ok(ApiKey::DescribeClientQuotas) => &DESCRIBE_CLIENT_QUOTAS,
        Ok(ApiKey::DescribeUserScramCredentials) => &DESCRIBE_USERS,
        Ok(ApiKey::DescribeShareGroupOffsets) => &SHARE_GROUP_OFFSETS,
        _ => return Ok(body),
    };
    schema.check(version, body).map(|checked| checked.body)
}

const FEATURES: Kind = structs(&[field("name", STRING), field("versions", INT32)]);

const API_VERSIONS: Schema = schema(3, &[
    field("error_code", INT16),
    field("api_keys", structs(&[field("api_key", INT16), field("min_version", INT16), field("max_version", INT16)])),
    since(1, "throttle_time_ms", INT32),
    tagged(0, 3, "supported_features", FEATURES),
    tagged(1, 3, "finalized_features_epoch", INT64),
    tagged(2, 3, "finalized_features", FEATURES),
    tagged(3, 3, "zk_migration_ready", BOOL),
]);

const SASL_HANDSHAKE: Schema = schema(NEVER_FLEXIBLE, &[field("error_code", INT16), field("mechanisms", array(&STRING))]);

const SASL_AUTHENTICATE: Schema = schema(2, &[
    field("error_code", INT16),
    field("error_message", STRING),
    field("auth_bytes", BYTES),
    since(1, "session_lifetime_ms", INT64),
]);

const METADATA: Schema = schema(9, &[
    since(3, "throttle_time_ms", INT32),
    field("brokers", structs(&[
        field("node_id", INT32),
        field("host", STRING),
        field("port", INT32),
        since(1, "rack", STRING),
    ])),
    since(2, "cluster_id", STRING),
    since(1, "controller_id", INT32),
    field("topics", structs(&[
        field("error_code", INT16),
        field("name", STRING),
        since(10, "topic_id", UUID),
        since(1, "is_internal", BOOL),
        field("partitions", structs(&[
            field("error_code", INT16),
            field("partition_index", INT32),
            field("leader_id", INT32),
            since(7, "leader_epoch", INT32),
            field("replica_nodes", array(&INT32)),
            field("isr_nodes", array(&INT32)),
            since(5, "offline_replicas", array(&INT32)),
        ])),
        since(8, "topic_authorized_operations", INT32),
    ])),
    between(8, 10, "cluster_authorized_operations", INT32),
    since(13, "error_code", INT16),
]);

const FETCH: Schema = schema(12, &[
    field("throttle_time_ms", INT32),
    since(7, "error_code", INT16),
    since(7, "session_id", INT32),
    field("responses", structs(&[
        between(0, 12, "topic", STRING),
        since(13, "topic_id", UUID),
        field("partitions", structs(&[
            field("partition_index", INT32),
            field("error_code", INT16),
            field("high_watermark", INT64),
            field("last_stable_offset", INT64),
            since(5, "log_start_offset", INT64),
            field("aborted_transactions", structs(&[field("producer_id", INT64), field("first_offset", INT64)])),
            since(11, "preferred_read_replica", INT32),
            field("records", BYTES),
            tagged(0, 12, "diverging_epoch", Kind::Struct(&[field("epoch", INT32), field("end_offset", INT64)])),
            tagged(1, 12, "current_leader", Kind::Struct(&[field("leader_id", INT32), field("leader_epoch", INT32)])),
            tagged(2, 12, "snapshot_id", Kind::Struct(&[field("end_offset", INT64), field("epoch", INT32)])),
        ])),
    ])),
    tagged(0, 16, "node_endpoints", structs(&[
        field("node_id", INT32),
        field("host", STRING),
        field("port", INT32),
        field("rack", STRING),
    ])),
]);

const LIST_OFFSETS: Schema = schema(6, &[
    since(2, "throttle_time_ms", INT32),
    field("topics", structs(&[
        field("name", STRING),
        field("partitions", structs(&[
            field("partition_index", INT32),
            field("error_code", INT16),
            field("timestamp", INT64),
            field("offset", INT64),
            since(4, "leader_epoch", INT32),
        ])),
    ])),
]);

const DESCRIBE_CONFIGS: Schema = schema(4, &[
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
            field("config_source", INT8),
            field("is_sensitive", BOOL),
            field("synonyms", structs(&[field("name", STRING), field("value", STRING), field("source", INT8)])),
            since(3, "config_type", INT8),
            since(3, "documentation", STRING),
        ])),
    ])),
]);

const LIST_GROUPS: Schema = schema(3, &[
    since(1, "throttle_time_ms", INT32),
    field("error_code", INT16),
    field("groups", structs(&[
        field("group_id", STRING),
        field("protocol_type", STRING),
        since(4, "group_state", STRING),
        since(5, "group_type", STRING),
    ])),
]);

const COMMITTED_OFFSETS: Kind = structs(&[
    between(0, 9, "name", STRING),
    since(10, "topic_id", UUID),
    field("partitions", structs(&[
        field("partition_index", INT32),
        field("committed_offset", INT64),
        since(5, "committed_leader_epoch", INT32),
        field("metadata", STRING),
        field("error_code", INT16),
    ])),
]);

const OFFSET_FETCH: Schema = schema(6, &[
    since(3, "throttle_time_ms", INT32),
    between(0, 7, "topics", COMMITTED_OFFSETS),
    between(2, 7, "error_code", INT16),
    since(8, "groups", structs(&[
        field("group_id", STRING),
        field("topics", COMMITTED_OFFSETS),
        field("error_code", INT16),
    ])),
]);

const DESCRIBE_ACLS: Schema = schema(2, &[
    field("throttle_time_ms", INT32),
    field("error_code", INT16),
    field("error_message", STRING),
    field("resources", structs(&[
        field("resource_type", INT8),
        field("resource_name", STRING),
        field("pattern_type", INT8),
        field("acls", structs(&[
            field("principal", STRING),
            field("host", STRING),
            field("operation", INT8),
            field("permission_type", INT8),
        ])),
    ])),
]);

const DESCRIBE_CLIENT_QUOTAS: Schema = schema(1, &[
    field("throttle_time_ms", INT32),
    field("error_code", INT16),
    field("error_message", STRING),
    field("entries", structs(&[
        field("entity", structs(&[field("entity_type", STRING), field("entity_name", STRING)])),
        field("values", structs(&[field("key", STRING), field("value", FLOAT64)])),
    ])),
]);

const DESCRIBE_USERS: Schema = schema(0, &[
    field("throttle_time_ms", INT32),
    field("error_code", INT16),
    field("error_message", STRING),
    field("results", structs(&[
        field("user", STRING),
        field("error_code", INT16),
        field("error_message", STRING),
        field("credential_infos", structs(&[field("mechanism", INT8), field("iterations", INT32)])),
    ])),
]);

const SHARE_GROUP_OFFSETS: Schema = schema(0, &[
    field("throttle_time_ms", INT32),
    field("groups", structs(&[
        field("group_id", STRING),
        field("topics", structs(&[
            field("topic_name", STRING),
            field("topic_id", UUID),
            field("partitions", structs(&[
                field("partition_index", INT32),
                field("start_offset", INT64),
                field("leader_epoch", INT32),
                since(1, "lag", INT64),
                field("error_code", INT16),
                field("error_message", STRING),
            ])),
        ])),
        field("error_code", INT16),
        field("error_message", STRING),
    ])),
]);
