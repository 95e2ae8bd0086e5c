//! Schemas of the requests of Streams groups.

use super::{BOOL, Field, INT16, INT32, INT64, Kind, PARTITION, STRING, Schema, array, field, nullable_struct, schema, since, structs};

const KEY_VALUES: Kind = structs(&[field("key", STRING), field("value", STRING)]);
const TASKS: Kind = structs(&[field("subtopology_id", STRING), field("partitions", array(&PARTITION))]);
const TASK_OFFSETS: Kind = structs(&[field("subtopology_id", STRING), field("partition", INT32), field("offset", INT64)]);

const INTERNAL_TOPICS: Kind = structs(&[
    field("name", STRING),
    field("partitions", INT32),
    field("replication_factor", INT16),
    field("topic_configs", KEY_VALUES),
]);

/// The position of a topic in its subtopology.
const TOPIC_INDEX: Kind = Kind::Counted(2);

const SUBTOPOLOGIES: Field = field("subtopologies", structs(&[
    field("subtopology_id", STRING),
    field("source_topics", array(&STRING)),
    field("source_topic_regex", array(&STRING)),
    field("state_changelog_topics", INTERNAL_TOPICS),
    field("repartition_sink_topics", array(&STRING)),
    field("repartition_source_topics", INTERNAL_TOPICS),
    field("copartition_groups", structs(&[
        field("source_topics", array(&TOPIC_INDEX)),
        field("source_topic_regex", array(&TOPIC_INDEX)),
        field("repartition_source_topics", array(&TOPIC_INDEX)),
    ])),
]));

/// `StreamsGroupHeartbeatRequest.json`, versions 0 and 1.
pub(crate) const HEARTBEAT: Schema = schema(0, &[
    field("group_id", STRING),
    field("member_id", STRING),
    field("member_epoch", INT32),
    field("endpoint_information_epoch", INT32),
    field("instance_id", STRING),
    field("rack_id", STRING),
    field("rebalance_timeout_ms", INT32),
    field("topology", nullable_struct(&[field("epoch", INT32), SUBTOPOLOGIES])),
    field("active_tasks", TASKS),
    field("standby_tasks", TASKS),
    field("warmup_tasks", TASKS),
    field("process_id", STRING),
    field("user_endpoint", nullable_struct(&[field("host", STRING), field("port", INT16)])),
    field("client_tags", KEY_VALUES),
    field("task_offsets", TASK_OFFSETS),
    field("task_end_offsets", TASK_OFFSETS),
    field("shutdown_application", BOOL),
]);

/// `StreamsGroupDescribeRequest.json`, versions 0 and 1.
pub(crate) const DESCRIBE: Schema = schema(0, &[
    field("group_ids", array(&STRING)),
    field("include_authorized_operations", BOOL),
    since(1, "include_topology_description", BOOL),
]);
