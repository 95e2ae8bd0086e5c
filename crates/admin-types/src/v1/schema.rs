//! The subjects and versions of the schema registry. A subject can contain any character, so it is never in a path.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::endpoint::{CURSOR, LIMIT, change_requests};
use super::{Access, AclRule, AuditAction, ChangedValue, Endpoint, HttpMethod, Parameter, Resource, Scope};

/// The largest body of a request with schemas, in bytes.
pub const MAX_SCHEMAS_BODY: usize = 4 << 20;

const DELETED: Parameter = ("deleted", "true: include soft-deleted versions");
const NAMED: &[Resource] = &[Resource::Subject(Scope::Body("subject")), Resource::Topic(Scope::Any)];

/// Reports whether the cluster has a registry.
pub const REGISTRY_STATUS: Endpoint<(), RegistryStatus, 0> =
    Endpoint::read("/admin/v1/schemas/status", Access::Read, &[Resource::Cluster])
        .acl(AclRule::Nodes)
        .describe("schemas", "Report whether the schema registry is enabled. Needs no quorum.");
/// Lists the subjects.
pub const LIST_SUBJECTS: Endpoint<(), SubjectList, 0> =
    Endpoint::read("/admin/v1/schemas/subjects", Access::Read, &[Resource::Subject(Scope::Any)])
        .acl(AclRule::Handler)
        .query(&[("prefix", "only subjects that begin with this"), DELETED, LIMIT, CURSOR])
        .describe(
            "schemas",
            "List the subjects of the schema registry. Without a registry: registry_disabled (404).",
        );
/// Lists versions with their schemas.
pub const LIST_SCHEMAS: Endpoint<(), SchemaList, 0> =
    Endpoint::read("/admin/v1/schemas", Access::Read, &[Resource::Subject(Scope::Any)])
        .acl(AclRule::Handler)
        .query(&[
            ("subject", "only this subject; an unknown one is an error"),
            ("version", "with subject: a number, or latest"),
            ("id", "only the versions with this id or GUID, even if they are soft-deleted"),
            DELETED,
            LIMIT,
            CURSOR,
        ])
        .describe("schemas", "List versions with their schemas. A page ends early at 4 MiB.");
/// Checks schemas without registering them.
pub const CHECK_SCHEMAS: Endpoint<CheckSchemasRequest, SchemaVerdicts, 0> = Endpoint::read_with_body(
    "/admin/v1/schemas/check",
    Access::Read,
    &[Resource::Subject(Scope::Body("schemas")), Resource::Topic(Scope::Any)],
    r#"{"schemas": [{"subject": "orders-value", "format": "avro", "schema": "\"string\""}]}"#,
)
.slow()
.acl(AclRule::Handler)
.max_body(MAX_SCHEMAS_BODY)
.describe(
    "schemas",
    "Check schemas as if they were registered in this order: against their subjects' compatibility levels, and \
     against the versions in the retained records.",
);
/// Registers a schema.
pub const REGISTER_SCHEMA: Endpoint<RegisterSchemaRequest, SchemaChange, 0> = Endpoint::change(
    HttpMethod::Post,
    "/admin/v1/schemas/register",
    Access::Operator,
    NAMED,
    AuditAction::new("schema.register").phrase("version registered").undoable(),
    r#"{"subject": "orders-value", "format": "avro", "schema": "\"string\"", "dry_run": true}"#,
)
.slow()
.acl(AclRule::Handler)
.max_body(MAX_SCHEMAS_BODY)
.describe("schemas", "Register a schema, unless the subject has it. It must pass the check.");
/// Deletes a subject or a version.
pub const DELETE_SCHEMA: Endpoint<DeleteSchemaRequest, SchemaChange, 0> = Endpoint::change(
    HttpMethod::Post,
    "/admin/v1/schemas/delete",
    Access::Operator,
    NAMED,
    AuditAction::new("schema.delete").phrase("deleted").undoable(),
    r#"{"subject": "orders-value", "version": 1, "dry_run": true}"#,
)
.slow()
.acl(AclRule::Handler)
.describe(
    "schemas",
    "Delete a subject or a version. A permanent deletion fails if retained records need the schema \
     (schema_in_use), or may need it (scan_incomplete).",
);
/// Changes the settings of a subject or of the registry.
pub const ALTER_SUBJECT: Endpoint<AlterSubjectRequest, SchemaChange, 0> = Endpoint::change(
    HttpMethod::Post,
    "/admin/v1/schemas/alter",
    Access::Operator,
    &[Resource::Subject(Scope::Body("subject"))],
    AuditAction::new("schema.alter").phrase("settings changed").undoable(),
    r#"{"subject": "orders-value", "compatibility": "FULL"}"#,
)
.acl(AclRule::Handler)
.describe("schemas", "Change the compatibility level or the mode of a subject, or of the registry.");

pub(super) const ACTIONS: &[AuditAction] =
    &[REGISTER_SCHEMA.action(), DELETE_SCHEMA.action(), ALTER_SUBJECT.action()];

change_requests!(RegisterSchemaRequest, DeleteSchemaRequest, AlterSubjectRequest);

/// The value of a subject's setting that makes it follow the registry's.
pub const INHERITED_SETTING: &str = "DEFAULT";

/// The language of a schema.
#[derive(
    Debug,
    Clone,
    Copy,
    Default,
    PartialEq,
    Eq,
    Serialize,
    Deserialize,
    ToSchema,
    strum::Display,
    strum::EnumString,
)]
#[serde(rename_all = "lowercase")]
#[strum(serialize_all = "lowercase", ascii_case_insensitive)]
pub enum SchemaFormat {
    /// Apache Avro.
    #[default]
    Avro,
    /// Protocol Buffers.
    Protobuf,
    /// JSON Schema.
    Json,
}

impl SchemaFormat {
    /// The format that a file's extension stands for.
    pub fn of_file(path: &std::path::Path) -> Option<Self> {
        match path.extension()?.to_ascii_lowercase().to_str()? {
            "avsc" => Some(Self::Avro),
            "proto" => Some(Self::Protobuf),
            "json" => Some(Self::Json),
            _ => None,
        }
    }
}

/// A schema that another one uses.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct SchemaReference {
    /// The name in the referring text: a type, an imported file or a URL.
    pub name: String,
    /// The subject that holds it.
    pub subject: String,
    /// Its version there. In a request, the default is the latest.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub version: Option<i32>,
}

/// `GET /admin/v1/schemas/status`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct RegistryStatus {
    /// Whether the cluster has a schema registry.
    pub enabled: bool,
}

/// `GET /admin/v1/schemas/subjects`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct SubjectList {
    /// The compatibility level of subjects without their own.
    pub compatibility: String,
    /// The mode of subjects without their own.
    pub mode: String,
    /// Why the registry accepts no changes at present, whatever its mode.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub read_only_reason: Option<String>,
    /// The subjects, by name.
    pub subjects: Vec<SubjectSummary>,
    /// Continues the list.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next_cursor: Option<String>,
}

/// A subject, and its latest version.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct SubjectSummary {
    /// Its name.
    pub subject: String,
    /// The format of the latest version.
    pub format: SchemaFormat,
    /// The number of the latest version.
    pub version: i32,
    /// The id of the latest version.
    pub id: i32,
    /// The number of listed versions.
    pub versions: usize,
    /// Whether all its versions are soft-deleted.
    pub deleted: bool,
    /// The compatibility level in effect.
    pub compatibility: String,
    /// Whether that level is the subject's own.
    pub has_own_compatibility: bool,
    /// The mode in effect.
    pub mode: String,
}

/// `GET /admin/v1/schemas`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct SchemaList {
    /// The versions, by subject and number.
    pub schemas: Vec<SchemaVersion>,
    /// Continues the list.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next_cursor: Option<String>,
}

/// A version of a subject.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct SchemaVersion {
    /// The subject.
    pub subject: String,
    /// Its number in the subject.
    pub version: i32,
    /// The id by which records name it.
    pub id: i32,
    /// The GUID by which headers name it.
    pub guid: String,
    /// Its language.
    pub format: SchemaFormat,
    /// Whether it is soft-deleted.
    pub deleted: bool,
    /// The schemas that it uses.
    pub references: Vec<SchemaReference>,
    /// Its text.
    pub schema: String,
    /// Its annotations. If absent, it has none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub metadata: Option<SchemaMetadata>,
}

/// The annotations that are stored with a version, as Confluent's API has them.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct SchemaMetadata {
    /// The tags of each field's path.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub tags: BTreeMap<String, BTreeSet<String>>,
    /// Arbitrary properties.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub properties: BTreeMap<String, String>,
    /// The properties that clients should not log.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub sensitive: BTreeSet<String>,
}

/// `POST /admin/v1/schemas/check`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct CheckSchemasRequest {
    /// The schemas, each after those that it refers to.
    pub schemas: Vec<SchemaProposal>,
    /// Also check that the caller may make the changes.
    #[serde(default)]
    pub check_rights: bool,
}

/// A schema that may become a version of a subject.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct SchemaProposal {
    /// The subject.
    pub subject: String,
    /// The version by which later schemas of the request refer to it. The registry may choose another number.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub version: Option<i32>,
    /// Check it as if the subject had this level.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub compatibility: Option<String>,
    /// Its language.
    pub format: SchemaFormat,
    /// Its text.
    pub schema: String,
    /// The schemas that it uses.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub references: Vec<SchemaReference>,
    /// Its annotations. If absent, it inherits those of the subject's latest version.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub metadata: Option<SchemaMetadata>,
}

/// The response to a [`CheckSchemasRequest`].
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct SchemaVerdicts {
    /// One for each schema, in their order.
    pub verdicts: Vec<SchemaVerdict>,
}

/// The result of checking one schema.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct SchemaVerdict {
    /// The subject.
    pub subject: String,
    /// Whether it can be registered.
    pub status: SchemaStatus,
    /// The level that applies.
    pub compatibility: String,
    /// The version that it has, or would get.
    pub version: Option<i32>,
    /// The reasons why it is incompatible.
    pub violations: Vec<SchemaViolation>,
    /// Whether the status is unknown until the records are scanned further. The next request continues the scan.
    pub is_scan_incomplete: bool,
    /// Why it is rejected, or why its compatibility is unknown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub error: Option<String>,
}

/// Whether a schema can be registered.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema, strum::Display)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum SchemaStatus {
    /// The subject has it already.
    Registered,
    /// It can become a new version.
    Compatible,
    /// It breaks the subject's level, or cannot read retained records.
    Incompatible,
    /// It is invalid, or the registry does not accept it.
    Rejected,
    /// It cannot read an earlier version, and not all records were scanned for that.
    #[default]
    #[serde(other)]
    Unknown,
}

/// A reason why a schema is incompatible with a version.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct SchemaViolation {
    /// The version.
    pub version: i32,
    /// Whether the new schema cannot read that version. Otherwise that version cannot read the new schema.
    pub is_backward: bool,
    /// Whether the level allows it, but retained records have that version.
    pub is_in_records: bool,
    /// The name that Confluent's registry gives this kind, such as `TYPE_MISMATCH`.
    pub kind: String,
    /// The field or type; empty for the schema as a whole.
    pub field: String,
    /// The difference.
    pub cause: String,
    /// The change of the new schema that would remove it.
    pub remedy: String,
}

/// `POST /admin/v1/schemas/register`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct RegisterSchemaRequest {
    /// The subject.
    pub subject: String,
    /// The language of the schema.
    pub format: SchemaFormat,
    /// Its text.
    pub schema: String,
    /// The schemas that it uses.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub references: Vec<SchemaReference>,
    /// Its annotations. If absent, it inherits those of the subject's latest version.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub metadata: Option<SchemaMetadata>,
    /// Fail unless it gets this version.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub version: Option<i32>,
    /// Check only the subject's level, and not the retained records.
    #[serde(default)]
    pub force: bool,
    /// Only report what would be done.
    #[serde(default)]
    pub dry_run: bool,
    /// Reason to record in the audit log.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
}

/// `POST /admin/v1/schemas/delete`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct DeleteSchemaRequest {
    /// The subject.
    pub subject: String,
    /// Only this version.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub version: Option<i32>,
    /// Also make the ids unreadable.
    #[serde(default)]
    pub permanent: bool,
    /// Delete permanently even if records need the schema.
    #[serde(default)]
    pub force: bool,
    /// Only report what would be done.
    #[serde(default)]
    pub dry_run: bool,
    /// Reason to record in the audit log.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
}

/// `POST /admin/v1/schemas/alter`. The value `DEFAULT` removes a setting.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct AlterSubjectRequest {
    /// The subject; absent: the registry.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub subject: Option<String>,
    /// `NONE`, `BACKWARD`, `FORWARD` or `FULL`. The last three can end with `_TRANSITIVE`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub compatibility: Option<String>,
    /// `READWRITE`, `READONLY`, `READONLY_OVERRIDE` or `IMPORT`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub mode: Option<String>,
    /// Only report what would be done.
    #[serde(default)]
    pub dry_run: bool,
    /// Reason to record in the audit log.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
}

/// The effect of a change of the registry.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct SchemaChange {
    /// The subject; absent for the settings of the registry.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub subject: Option<String>,
    /// The version of a registered schema.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub version: Option<i32>,
    /// Its id. A dry run cannot know a new one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub id: Option<i32>,
    /// The changed versions and settings. Empty if the request had no effect.
    pub changes: Vec<ChangedValue>,
    /// Further consequences.
    pub warnings: Vec<String>,
    /// Whether this was a dry run.
    pub dry_run: bool,
}
