//! `schema list`, `show`, `diff` and `usage`.

use std::path::PathBuf;

use chronik_admin_types::v1::{
    SchemaFormat, SchemaList, SchemaReference, SchemaVersion, SubjectList, SubjectSummary, TOPIC_SCHEMAS,
};
use chronik_common::admin::command::{CommandError, Report};
use chronik_common::admin::{AdminClient, AdminError};
use chronik_formats::wire::SchemaId;
use chronik_formats::{Format, Schema, Source, Validation};
use chronik_registry::limits::REFERENCE_DEPTH;
use chronik_util::screen::visible_lines;
use chronik_util::worker::Worker;
use clap::{Args, ValueHint, value_parser};
use serde::Serialize;
use similar::TextDiff;

use super::shared::{ScanArgs, nested};
use crate::support::call::{Call, help_end};
use crate::support::pattern::MatchArgs;
use crate::support::table::{Column, facts, number, prose, render, text, wrapped};
use crate::support::{INCOMPLETE, completion, schemas};

/// The exit code of a comparison that finds a difference.
const DIFFERS: u8 = 10;

/// The arguments of `schema list`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&["schema list", "schema list orders-value --deleted"]))]
#[command(mut_arg("patterns", |arg| arg.help("Only subjects that match; * stands for any text; may be repeated").conflicts_with("subject")))]
pub struct ListArgs {
    /// List the versions of this subject
    #[arg(add = completion::subjects())]
    pub subject: Option<String>,

    /// The patterns of subjects.
    #[command(flatten)]
    pub matching: MatchArgs,

    /// Include soft-deleted subjects and versions
    #[arg(long)]
    pub deleted: bool,
}

/// The arguments of `schema show`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&["schema show orders-value", "schema show --id 7", "schema show orders-value --raw > order.avsc"]))]
pub struct ShowArgs {
    /// Name of the subject
    #[arg(required_unless_present = "id", add = completion::subjects())]
    pub subject: Option<String>,

    /// Version of the subject [default: the latest]
    #[arg(long, value_name = "N", conflicts_with = "id", value_parser = value_parser!(i32).range(1..))]
    pub version: Option<i32>,

    /// Id or GUID of the schema, as a record has it
    #[arg(long, value_name = "ID")]
    pub id: Option<SchemaId>,

    /// Print only the schema
    #[arg(long, conflicts_with = "output")]
    pub raw: bool,
}

/// The arguments of `schema diff`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&["schema diff orders-value", "schema diff orders-value --from 1 --to 3", "schema diff orders-value -f order.avsc"]))]
pub struct DiffArgs {
    /// Name of the subject
    #[arg(add = completion::subjects())]
    pub subject: String,

    /// The earlier version [default: the one before the later; with --file, the latest]
    #[arg(long, value_name = "N", value_parser = value_parser!(i32).range(1..))]
    pub from: Option<i32>,

    /// The later version [default: the latest]
    #[arg(long, value_name = "N", value_parser = value_parser!(i32).range(1..))]
    pub to: Option<i32>,

    /// File with the later schema; - for standard input
    #[arg(short, long, value_name = "FILE", value_hint = ValueHint::FilePath, conflicts_with = "to")]
    pub file: Option<PathBuf>,
}

/// The arguments of `schema usage`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&["schema usage orders"]))]
pub struct UsageArgs {
    /// Name of the topic
    #[arg(add = completion::topics())]
    pub topic: String,

    /// The limit of the scan.
    #[command(flatten)]
    pub scan: ScanArgs,
}

const SUBJECTS: [Column; 7] = [
    text("SUBJECT", 0),
    text("FORMAT", 1),
    number("LATEST", 0),
    number("ID", 2),
    number("VERSIONS", 3),
    text("COMPATIBILITY", 0),
    text("STATE", 1),
];
const VERSIONS: [Column; 5] =
    [number("VERSION", 0), number("ID", 0), text("FORMAT", 0), text("STATE", 0), prose("REFERENCES", 1)];

impl ListArgs {
    pub(super) async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        let client = call.client()?;
        if let Some(subject) = self.subject {
            let query = [("subject", subject), ("deleted", self.deleted.to_string())];
            let list = SchemaList { schemas: schemas::versions(&client, &query).await?, next_cursor: None };
            let row = |it: &SchemaVersion| {
                let (version, id, format) =
                    (it.version.to_string(), it.id.to_string(), it.format.to_string());
                vec![
                    version,
                    id,
                    format,
                    state(it).to_owned(),
                    references(&it.references).unwrap_or_else(|| "-".into()),
                ]
            };
            let names = || list.schemas.iter().map(|it| it.version.to_string()).collect();
            return call.report(
                "Schemas",
                &list,
                |width| render(&VERSIONS, list.schemas.iter().map(row), width),
                names,
            );
        }
        let mut list = schemas::subjects(&client, self.deleted).await?;
        list.subjects.retain(|it| self.matching.matches(&it.subject));
        let table = |width| {
            let table = match &*list.subjects {
                [] if self.matching.is_given() => self.matching.no_match("subject"),
                [] => call
                    .next("There are no schemas. To register one", "schema register TOPIC-value --file FILE"),
                _ => subject_table(&list, width),
            };
            let read_only =
                list.read_only_reason.as_ref().map(|why| format!("The registry is read-only: {why}."));
            table + &read_only.map_or_default(|text| "\n".to_owned() + &wrapped(&text, width))
        };
        call.report("Subjects", &list, table, || list.subjects.iter().map(|it| it.subject.clone()).collect())
    }
}

fn subject_table(list: &SubjectList, width: Option<u16>) -> String {
    let row = |it: &SubjectSummary| {
        let state = match &*it.mode {
            _ if it.deleted => "soft-deleted".to_owned(),
            "READWRITE" => "active".to_owned(),
            mode => mode.to_lowercase(),
        };
        let (version, id, versions) = (it.version.to_string(), it.id.to_string(), it.versions.to_string());
        vec![
            it.subject.clone(),
            it.format.to_string(),
            version,
            id,
            versions,
            it.compatibility.clone(),
            state,
        ]
    };
    render(&SUBJECTS, list.subjects.iter().map(row), width)
}

fn state(version: &SchemaVersion) -> &'static str {
    if version.deleted { "soft-deleted" } else { "active" }
}

/// Writes references as `--reference` takes them.
fn references(all: &[SchemaReference]) -> Option<String> {
    let each = all
        .iter()
        .map(|it| format!("{}={}{}", it.name, it.subject, it.version.map_or_default(|n| format!(":{n}"))));
    Some(each.collect::<Vec<_>>().join(", ")).filter(|text| !text.is_empty())
}

/// Reads one version. Only a numbered one may be soft-deleted.
async fn version_of(
    client: &AdminClient,
    subject: &str,
    number: Option<i32>,
) -> Result<SchemaVersion, AdminError> {
    let version = number.map_or("latest".to_owned(), |number| number.to_string());
    let query =
        [("subject", subject.to_owned()), ("version", version), ("deleted", number.is_some().to_string())];
    Ok(schemas::versions(client, &query).await?.pop().unwrap_or_default())
}

impl ShowArgs {
    pub(super) async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        let client = call.client()?;
        let mut all = if let Some(id) = self.id {
            let query: Vec<_> =
                [("id", id.to_string())].into_iter().chain(self.subject.map(|it| ("subject", it))).collect();
            schemas::versions(&client, &query).await?
        } else {
            vec![version_of(&client, &self.subject.unwrap_or_default(), self.version).await?]
        };
        let places: Vec<_> = all.iter().map(|it| format!("{} v{}", it.subject, it.version)).collect();
        all.truncate(1);
        let shown = all.pop().unwrap_or_default();
        let schema = schemas::readable(shown.format, &shown.schema);
        if self.raw {
            return Ok(Report::new(visible_lines(&schema).into_owned()));
        }
        let table = |_| {
            let mut lines = vec![
                ("Subject", shown.subject.clone()),
                (
                    "Version",
                    format!("{}{}", shown.version, if shown.deleted { " (soft-deleted)" } else { "" }),
                ),
                ("Id", shown.id.to_string()),
                ("GUID", shown.guid.clone()),
                ("Format", shown.format.to_string()),
            ];
            lines.extend(references(&shown.references).map(|text| ("References", text)));
            lines.extend(shown.metadata.as_ref().map(|it| ("Metadata", schemas::metadata_text(it))));
            lines.extend((places.len() > 1).then(|| ("Also", places[1..].join(", "))));
            format!("{}\n{}", facts(&lines), visible_lines(&schema))
        };
        call.report("Schema", &nested("schema", &shown), table, || vec![shown.id.to_string()])
    }
}

#[derive(Serialize)]
struct Comparison {
    subject: String,
    from: i32,
    /// `None` for a file.
    to: Option<i32>,
    /// In the unified format; empty if the schemas are the same.
    diff: String,
}

impl DiffArgs {
    pub(super) async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        let (client, subject) = (call.client()?, self.subject);
        let file = self.file.as_deref().map(schemas::read_file).transpose().map_err(CommandError::Usage)?;
        let (old, new, to) = if let Some(schema) = file {
            let old = version_of(&client, &subject, self.from).await?;
            let new = SchemaVersion { schema, ..old.clone() };
            (old, new, None)
        } else {
            let new = version_of(&client, &subject, self.to).await?;
            let old = if self.from.is_some() {
                version_of(&client, &subject, self.from).await?
            } else {
                let all =
                    schemas::versions(&client, &[("subject", subject.clone()), ("deleted", "true".into())])
                        .await?;
                all.into_iter().rfind(|it| it.version < new.version).ok_or_else(|| {
                    CommandError::Usage(format!(
                        "version {} is the subject's first; pass --file or --from",
                        new.version
                    ))
                })?
            };
            let to = Some(new.version);
            (old, new, to)
        };
        let later = to.map_or_else(
            || self.file.unwrap_or_default().display().to_string(),
            |n| format!("{subject} v{n}"),
        );
        let (before, after) = (compared_text(&client, &old).await?, compared_text(&client, &new).await?);
        let lines =
            TextDiff::configure().timeout(std::time::Duration::from_secs(5)).diff_lines(&before, &after);
        let diff = lines.unified_diff().header(&format!("{subject} v{}", old.version), &later).to_string();
        let comparison = Comparison { subject, from: old.version, to, diff };
        let is_same = comparison.diff.is_empty();
        let table = |_| {
            if is_same {
                "The schemas are the same.\n".into()
            } else {
                visible_lines(&comparison.diff).into_owned()
            }
        };
        let report = call.report("SchemaDiff", &comparison, table, Vec::new)?;
        Ok(report.with_exit_code(if is_same { 0 } else { DIFFERS }))
    }
}

/// A schema in the registry's layout, so that only real differences show. An invalid one stays as it is.
async fn compared_text(client: &AdminClient, version: &SchemaVersion) -> Result<String, AdminError> {
    let format = match version.format {
        SchemaFormat::Avro => Format::Avro,
        SchemaFormat::Protobuf => Format::Protobuf,
        SchemaFormat::Json => Format::Json,
    };
    let mut sources = Vec::new();
    add_source(client, version, String::new(), &mut sources, REFERENCE_DEPTH).await?;
    let canonical = move || Some(Schema::parse(format, &sources, Validation::Lenient).ok()?.canonical());
    let text = Worker::default().run(canonical).await.flatten().unwrap_or_else(|| version.schema.clone());
    let heading = references(&version.references).map_or_default(|text| format!("References: {text}\n"));
    let metadata =
        version.metadata.as_ref().map_or_default(|it| format!("Metadata: {}\n", schemas::metadata_text(it)));
    Ok(heading + &metadata + &schemas::readable(version.format, &text))
}

/// Adds a schema after those that it refers to, each once. Returns its index.
async fn add_source(
    client: &AdminClient,
    version: &SchemaVersion,
    name: String,
    sources: &mut Vec<Source>,
    depth: usize,
) -> Result<usize, AdminError> {
    let mut references = Vec::new();
    // Another registry may have stored a cycle.
    for reference in version.references.iter().filter(|_| depth > 0) {
        let known = sources.iter().position(|source| source.name == reference.name);
        references.push(if let Some(index) = known {
            index
        } else {
            let target = version_of(client, &reference.subject, reference.version).await?;
            Box::pin(add_source(client, &target, reference.name.clone(), sources, depth - 1)).await?
        });
    }
    sources.push(Source { origin: name.clone(), name, text: version.schema.clone(), references });
    Ok(sources.len() - 1)
}

impl UsageArgs {
    pub(super) async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        let (client, query) = (call.client()?, [("scan", "always".to_owned())]);
        let request = async || client.fetch_current(&TOPIC_SCHEMAS, [&self.topic], &query).await;
        let report =
            self.scan.repeat(request, |it| it.as_ref().is_ok_and(|it| it.unscanned_records > 0)).await?;
        if !report.is_scanned {
            return Err(CommandError::usage("an internal topic has no schemas; name another topic"));
        }
        let names = || report.schemas.iter().filter_map(|it| it.schema.id.clone()).collect();
        let exit_code = if report.is_complete() && report.missing_nodes.is_empty() { 0 } else { INCOMPLETE };
        Ok(call
            .report("TopicSchemas", &report, |width| schemas::uses(&report, width), names)?
            .with_exit_code(exit_code))
    }
}
