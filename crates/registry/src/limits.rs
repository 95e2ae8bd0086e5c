//! The limits of one request and one subject. The creator of a [`Draft`](crate::Draft) limits the total.

/// The bytes of a request's body. Escaping can make a schema much longer.
pub const BODY_BYTES: usize = 4 << 20;
/// The bytes of a schema's text, as it is submitted and as it is stored.
pub const SCHEMA_BYTES: usize = 1 << 20;
/// The bytes of a schema and all that it refers to.
pub const RESOLVED_BYTES: usize = 4 << 20;
/// The schemas that one schema refers to, directly or not.
pub const REFERENCES: usize = 256;
/// The length of a chain of references.
pub const REFERENCE_DEPTH: usize = 32;
/// The bytes of a subject, or of the name of a reference.
pub const NAME_BYTES: usize = 1024;
/// The bytes of a schema's metadata or a subject's configuration, as JSON.
pub const METADATA_BYTES: usize = 64 << 10;
/// The versions of a subject, including soft-deleted ones. One batch must be able to delete them all.
pub const VERSIONS: usize = 10_000;
/// The bytes that one compatibility check compares: for each version, those of both schemas with their references.
pub const CHECKED_BYTES: usize = 128 << 20;
/// The bytes of stored schemas that are parsed to find one that is only spelled differently.
pub const SEARCHED_BYTES: usize = 8 << 20;
/// The violations that a compatibility check reports.
pub const VIOLATIONS: usize = 100;
