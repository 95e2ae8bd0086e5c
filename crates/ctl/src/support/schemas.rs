//! Reads the cluster's schema registry and schema files, and renders schemas, verdicts and their use in records.

use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

use chronik_admin_types::v1::{
    LIST_SCHEMAS, LIST_SUBJECTS, SchemaFormat, SchemaMetadata, SchemaUse, SchemaVersion, SchemaViolation,
    SubjectList, TopicSchemas,
};
use chronik_common::admin::{AdminClient, AdminError};
use chronik_common::record_text::indented_json;
use chronik_registry::limits::SCHEMA_BYTES;
use chronik_tui::texts::{missing_schemas, record_schema};
use chronik_util::{text_file, units};

use super::table::{Column, prose, quantity, render, text, wrapped};
use super::time;

/// The annotations of a version, in one line.
pub fn metadata_text(metadata: &SchemaMetadata) -> String {
    serde_json::to_string(metadata).unwrap_or_default()
}

/// Reads all pages of the subjects.
pub(crate) async fn subjects(client: &AdminClient, deleted: bool) -> Result<SubjectList, AdminError> {
    let query = [("deleted", deleted.to_string()), ("limit", "10000".to_owned())];
    let mut all = client.fetch_current(&LIST_SUBJECTS, [], &query).await?;
    while let Some(cursor) = all.next_cursor.take() {
        let page =
            client.fetch_current(&LIST_SUBJECTS, [], &[&query[..], &[("cursor", cursor)]].concat()).await?;
        all.subjects.extend(page.subjects);
        all.next_cursor = page.next_cursor;
    }
    Ok(all)
}

/// Reads all pages of the versions that a query selects.
pub(crate) async fn versions(
    client: &AdminClient,
    query: &[(&str, String)],
) -> Result<Vec<SchemaVersion>, AdminError> {
    let query = [query, &[("limit", "10000".to_owned())]].concat();
    let mut all = client.fetch_current(&LIST_SCHEMAS, [], &query).await?;
    while let Some(cursor) = all.next_cursor.take() {
        let page =
            client.fetch_current(&LIST_SCHEMAS, [], &[&query[..], &[("cursor", cursor)]].concat()).await?;
        all.schemas.extend(page.schemas);
        all.next_cursor = page.next_cursor;
    }
    Ok(all.schemas)
}

/// Reads a schema file, or standard input for `-`. The error has the cause and the remedy.
pub(crate) fn read_file(path: &Path) -> Result<String, String> {
    let read = || -> io::Result<String> {
        let input: Box<dyn Read> =
            if path == "-" { Box::new(io::stdin()) } else { Box::new(File::open(path)?) };
        let mut bytes = Vec::new();
        if input.take(SCHEMA_BYTES as u64 + 1).read_to_end(&mut bytes)? > SCHEMA_BYTES {
            let limit = units::bytes(SCHEMA_BYTES as u64);
            let cause = format!("it is larger than {limit}; split the schema, and use references");
            return Err(io::Error::new(io::ErrorKind::InvalidData, cause));
        }
        Ok(text_file::decode(&bytes).well_formed()?.into_owned())
    };
    read().map_err(|error| format!("{} cannot be read: {}", path.display(), text_file::explain(&error)))
}

/// Lays a stored schema out for people. Only white space changes, and the result ends with a line break.
pub(crate) fn readable(format: SchemaFormat, schema: &str) -> String {
    // Avro's parser accepts comments, which imported schemas keep.
    if format == SchemaFormat::Protobuf || serde_json::from_str::<serde::de::IgnoredAny>(schema).is_err() {
        return format!("{}\n", schema.trim_end());
    }
    indented_json(schema, usize::MAX).into_iter().map(|(name, rest)| name + &rest + "\n").collect()
}

/// States who cannot read whom, and where.
pub(crate) fn violation(violation: &SchemaViolation) -> String {
    let SchemaViolation { version, field, cause, .. } = violation;
    let conflict = match (violation.is_in_records, violation.is_backward) {
        (true, _) => format!("It cannot read version {version}, which retained records have"),
        (false, true) => format!("It cannot read version {version}"),
        (false, false) => format!("Version {version} cannot read it"),
    };
    if field.is_empty() {
        format!("{conflict}: {cause}.")
    } else {
        format!("{conflict}. At {field}: {cause}.")
    }
}

const USES: [Column; 6] = [
    text("FIELD", 0),
    text("SCHEMA", 0),
    text("ID", 2),
    quantity("PARTITIONS", 3),
    text("NEWEST (UTC)", 1),
    prose("UNREAD BY", 0),
];

/// Renders the schemas in a topic's records.
pub(crate) fn uses(report: &TopicSchemas, width: Option<u16>) -> String {
    let row = |it: &SchemaUse| {
        let id = it.schema.id.clone().filter(|_| it.schema.subject.is_some());
        vec![
            it.schema.field.clone(),
            record_schema(&it.schema),
            id.unwrap_or_else(|| "-".to_owned()),
            it.partitions.len().to_string(),
            if it.newest_ms > 0 { time::moment(it.newest_ms) } else { "-".to_owned() },
            if it.unread_by.is_empty() { "-".to_owned() } else { it.unread_by.join(", ") },
        ]
    };
    let table = match &*report.schemas {
        [] if report.is_complete() => "No retained record has a schema.\n".to_owned(),
        [] => "No scanned record has a schema.\n".to_owned(),
        all => render(&USES, all.iter().map(row), width),
    };
    table + &missing_schemas(report).map_or_default(|missing| wrapped(&missing, width))
}
