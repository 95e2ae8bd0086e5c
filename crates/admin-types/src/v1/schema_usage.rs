//! The schemas in retained records, and the groups that have yet to read them.

use chronik_acl::Operation;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::endpoint::NAME;
use super::{Access, AclRule, Endpoint, Resource, Scope};

/// Reports the schemas in a topic's records.
pub const TOPIC_SCHEMAS: Endpoint<(), TopicSchemas> = Endpoint::read(
    "/admin/v1/topics/{topic}/schemas",
    Access::Read,
    &[Resource::Topic(Scope::Path("topic")), Resource::Subject(Scope::Any), Resource::Group(Scope::Any)],
)
.acl(AclRule::Topic(Operation::Describe))
.query(&[("scan", "always: also scan a topic that has no subject")])
.describe(
    "schemas",
    "Report the schema versions in a topic's retained records. The leaders scan for about a second, and the next \
     request continues the scan: see unscanned_records.",
);
/// Reports changes of the schema at a group's offsets.
pub const GROUP_SCHEMA_STOPS: Endpoint<(), SchemaStops> = Endpoint::read(
    "/admin/v1/groups/{group}/schema-stops",
    Access::Read,
    &[Resource::Group(Scope::Path("group")), Resource::Topic(Scope::Any), Resource::Subject(Scope::Any)],
)
.acl(AclRule::Group(Operation::Describe))
.query(&[NAME])
.describe(
    "schemas",
    "Report the partitions in which the 500 records after the group's offset have a new or unknown schema id, or none.",
);

/// `GET /admin/v1/topics/{topic}/schemas`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct TopicSchemas {
    /// The topic.
    pub topic: String,
    /// Those of `TOPIC-key` and `TOPIC-value` that exist.
    pub subjects: Vec<String>,
    /// Whether the records were scanned. Without a subject, that happens only on request.
    pub is_scanned: bool,
    /// The schemas in the scanned records.
    pub schemas: Vec<SchemaUse>,
    /// The offsets that the leaders have yet to scan.
    pub unscanned_records: u64,
    /// The partitions whose leader did not respond, or could not read all records.
    pub unknown_partitions: Vec<i32>,
    /// The nodes whose groups may be missing.
    pub missing_nodes: Vec<i32>,
}

impl TopicSchemas {
    /// Whether all retained records were scanned.
    pub fn is_complete(&self) -> bool {
        self.is_scanned && self.unscanned_records == 0 && self.unknown_partitions.is_empty()
    }
}

/// The schema that keys or values name.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, ToSchema)]
pub struct RecordSchema {
    /// `key` or `value`.
    pub field: String,
    /// Whether the registry has it.
    pub status: RecordSchemaStatus,
    /// The subject of a registered schema: the topic's own, if that has it.
    pub subject: Option<String>,
    /// Its version there.
    pub version: Option<i32>,
    /// Its id or GUID. An unknown one is a part of the record, and is shown only to callers that may read that.
    pub id: Option<String>,
}

/// Whether the registry has the schema of a key or value.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum RecordSchemaStatus {
    /// It has.
    Registered,
    /// It has, and the version is soft-deleted.
    SoftDeleted,
    /// The bytes do not begin with an id, and no header has one.
    NoId,
    /// The registry lacks the id, or the caller may not see its subject.
    #[default]
    #[serde(other)]
    Unknown,
}

/// The retained records with one schema.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct SchemaUse {
    /// The schema.
    #[serde(flatten)]
    pub schema: RecordSchema,
    /// The partitions that have such records.
    pub partitions: Vec<i32>,
    /// The latest timestamp of such a record, in milliseconds since 1970.
    pub newest_ms: i64,
    /// The groups that have yet to read some of them.
    pub unread_by: Vec<String>,
}

/// `GET /admin/v1/groups/{group}/schema-stops`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct SchemaStops {
    /// The first change of the schema in each partition that has one.
    pub stops: Vec<SchemaStop>,
    /// The number of partitions whose records could not be examined.
    pub unknown_partitions: usize,
}

/// A record that a group has yet to read, and whose schema differs from those of the records before it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct SchemaStop {
    /// The topic.
    pub topic: String,
    /// The partition.
    pub partition: i32,
    /// The group's offset.
    pub committed_offset: i64,
    /// The offset of the record.
    pub offset: i64,
    /// Its schema.
    pub schema: RecordSchema,
}
