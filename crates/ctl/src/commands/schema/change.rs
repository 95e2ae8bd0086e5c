//! `schema check`, `register`, `alter` and `delete`.

use chronik_admin_types::ErrorCode::ScanIncomplete;
use chronik_admin_types::v1::{
    ALTER_SUBJECT, AlterSubjectRequest, CHECK_SCHEMAS, ChangedValue, CheckSchemasRequest, DELETE_SCHEMA,
    DeleteSchemaRequest, REGISTER_SCHEMA, RegisterSchemaRequest, SchemaChange, SchemaProposal, SchemaStatus,
    SchemaVerdict, SchemaVerdicts,
};
use chronik_common::admin::command::{CommandError, Report};
use chronik_common::admin::{AdminClient, AdminError};
use chronik_util::screen::{hanging, line, width};
use clap::builder::PossibleValuesParser;
use clap::{ArgGroup, Args, value_parser};

use super::shared::{ScanArgs, SourceArgs, nested};
use crate::support::call::{Call, help_end};
use crate::support::confirm::{ChangeArgs, Risk};
use crate::support::preview::DRY_RUN;
use crate::support::{completion, schemas, undo};

/// The exit code of a check that the schema does not pass.
const FAILS: u8 = 10;
const LEVELS: [&str; 8] = [
    "BACKWARD",
    "BACKWARD_TRANSITIVE",
    "FORWARD",
    "FORWARD_TRANSITIVE",
    "FULL",
    "FULL_TRANSITIVE",
    "NONE",
    "DEFAULT",
];
const MODES: [&str; 5] = ["READWRITE", "READONLY", "READONLY_OVERRIDE", "IMPORT", "DEFAULT"];

/// The arguments of `schema check`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&["schema check orders-value -f order.avsc", "schema check orders-value -f order.proto --compatibility FULL"]))]
pub struct CheckArgs {
    /// Name of the subject, such as orders-value for the values of topic orders
    #[arg(add = completion::subjects())]
    pub subject: String,

    /// The schema.
    #[command(flatten)]
    pub source: SourceArgs,

    /// Check as if the subject had this level
    #[arg(long, value_name = "LEVEL", ignore_case = true, value_parser = PossibleValuesParser::new(LEVELS))]
    pub compatibility: Option<String>,

    /// The limit of the scan.
    #[command(flatten)]
    pub scan: ScanArgs,
}

/// The arguments of `schema register`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&[
    "schema register orders-value -f order.avsc",
    "schema register orders-value -f order.proto --reference shop/money.proto=money:1",
]))]
pub struct RegisterArgs {
    /// Name of the subject, such as orders-value for the values of topic orders
    #[arg(add = completion::subjects())]
    pub subject: String,

    /// The schema.
    #[command(flatten)]
    pub source: SourceArgs,

    /// Check only the subject's level, and not the retained records
    #[arg(long)]
    pub force: bool,

    /// The limit of the scan.
    #[command(flatten)]
    pub scan: ScanArgs,

    /// Dry-run and confirmation options.
    #[command(flatten)]
    pub change: ChangeArgs,
}

/// The arguments of `schema alter`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&["schema alter orders-value --compatibility FULL", "schema alter --registry --mode READONLY"]))]
#[command(group(ArgGroup::new("scope").required(true).args(["subject", "registry"])))]
#[command(group(ArgGroup::new("settings").required(true).multiple(true).args(["compatibility", "mode"])))]
pub struct AlterArgs {
    /// Name of the subject
    #[arg(add = completion::subjects())]
    pub subject: Option<String>,

    /// Change the settings of all subjects that have none of their own
    #[arg(long)]
    pub registry: bool,

    /// Which versions a new one must be compatible with; DEFAULT removes the setting
    #[arg(long, value_name = "LEVEL", ignore_case = true, value_parser = PossibleValuesParser::new(LEVELS))]
    pub compatibility: Option<String>,

    /// Which changes are accepted; DEFAULT removes the setting
    #[arg(long, value_name = "MODE", ignore_case = true, value_parser = PossibleValuesParser::new(MODES))]
    pub mode: Option<String>,

    /// Dry-run and confirmation options.
    #[command(flatten)]
    pub change: ChangeArgs,
}

/// The arguments of `schema delete`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&["schema delete orders-value --version 1", "schema delete orders-value --permanent --dry-run"]))]
pub struct DeleteArgs {
    /// Name of the subject
    #[arg(add = completion::subjects())]
    pub subject: String,

    /// Only this version
    #[arg(long, value_name = "N", value_parser = value_parser!(i32).range(1..))]
    pub version: Option<i32>,

    /// Also remove the ids; fails if retained records need them
    #[arg(long)]
    pub permanent: bool,

    /// Remove the ids even if that makes records unreadable
    #[arg(long, requires = "permanent")]
    pub force: bool,

    /// The limit of the scan.
    #[command(flatten)]
    pub scan: ScanArgs,

    /// Dry-run and confirmation options.
    #[command(flatten)]
    pub change: ChangeArgs,
}

impl CheckArgs {
    pub(super) async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        let (client, (format, schema)) = (call.client()?, self.source.read()?);
        let Self { subject, compatibility, source: SourceArgs { references, .. }, scan } = self;
        let proposal = SchemaProposal {
            subject,
            version: None,
            compatibility,
            format,
            schema,
            references,
            metadata: None,
        };
        let request = CheckSchemasRequest { schemas: vec![proposal], check_rights: false };
        let is_scanning = |it: &SchemaVerdicts| it.verdicts.iter().any(|it| it.is_scan_incomplete);
        let send = async || client.send(&CHECK_SCHEMAS, [], &request).await;
        let verdict = scan
            .repeat(send, |it| it.as_ref().is_ok_and(is_scanning))
            .await?
            .verdicts
            .pop()
            .unwrap_or_default();
        let passes = matches!(verdict.status, SchemaStatus::Registered | SchemaStatus::Compatible);
        let names = || vec![verdict.status.to_string()];
        let report = call.report(
            "SchemaVerdict",
            &nested("verdict", &verdict),
            |width| render_verdict(&verdict, width),
            names,
        )?;
        Ok(report.with_exit_code(if passes { 0 } else { FAILS }))
    }
}

fn render_verdict(verdict: &SchemaVerdict, width: Option<u16>) -> String {
    let SchemaVerdict { subject, compatibility, .. } = verdict;
    let (version, error) =
        (verdict.version.unwrap_or_default(), verdict.error.as_deref().unwrap_or_default());
    let summary = match verdict.status {
        SchemaStatus::Registered => format!("The schema is version {version} of subject {subject}."),
        SchemaStatus::Compatible => {
            format!(
                "The schema is compatible ({compatibility}), and would be version {version} of subject {subject}."
            )
        }
        SchemaStatus::Incompatible => {
            format!("The schema is incompatible with subject {subject} ({compatibility}).")
        }
        SchemaStatus::Rejected => format!("The schema would be rejected. {error}"),
        SchemaStatus::Unknown => format!("It is unknown whether the schema is compatible: {error}."),
    };
    let mut out = String::new();
    hanging(&mut out, "", &summary, width);
    if verdict.status == SchemaStatus::Compatible
        && !["BACKWARD", "FULL"].iter().any(|it| compatibility.starts_with(it))
    {
        let note = "This level does not require that it can read the retained records. To check that, add --compatibility BACKWARD.";
        hanging(&mut out, "", note, width);
    }
    for violation in &verdict.violations {
        out.push('\n');
        hanging(&mut out, "", &schemas::violation(violation), width);
        hanging(&mut out, "  Remedy: ", &format!("{}.", violation.remedy), width);
    }
    out
}

fn is_scanning(response: &Result<SchemaChange, AdminError>) -> bool {
    matches!(response, Err(AdminError::Refused { problem, .. }) if problem.code == ScanIncomplete)
}

impl RegisterArgs {
    pub(super) async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        let (client, (format, schema)) = (call.client()?, self.source.read()?);
        let Self { subject, source: SourceArgs { references, .. }, force, scan, change } = self;
        call.pass(&change, &format!("register a schema for subject {subject}"), Risk::Harmless)?;
        let reason = change.reason.clone();
        let mut request = RegisterSchemaRequest {
            subject,
            format,
            schema,
            references,
            metadata: None,
            version: None,
            force,
            dry_run: true,
            reason,
        };
        let mut result =
            scan.repeat(async || client.send(&REGISTER_SCHEMA, [], &request).await, is_scanning).await?;
        request.dry_run = change.dry_run;
        if !change.dry_run {
            result = client.send(&REGISTER_SCHEMA, [], &request).await?;
        }
        let (subject, version) = (&request.subject, result.version.unwrap_or_default());
        let summary = match (result.id, result.changes.is_empty()) {
            (Some(id), true) => {
                format!("The schema is already version {version} of subject {subject}, with id {id}.")
            }
            (Some(id), false) => format!("Registered version {version} of subject {subject}, with id {id}."),
            (None, _) => format!("The schema would be version {version} of subject {subject}."),
        };
        report(call, &client, "SchemaRegistered", &result, &summary, &[])
    }
}

impl AlterArgs {
    pub(super) async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        let (client, Self { subject, compatibility, mode, change, .. }) = (call.client()?, self);
        let object = subject.as_ref().map_or("the registry".to_owned(), |name| format!("subject {name}"));
        call.pass(&change, &format!("change the settings of {object}"), Risk::Harmless)?;
        let request = AlterSubjectRequest {
            subject,
            compatibility,
            mode,
            dry_run: change.dry_run,
            reason: change.reason,
        };
        let result = client.send(&ALTER_SUBJECT, [], &request).await?;
        let summary = match (result.changes.is_empty(), result.dry_run) {
            (true, _) => format!("The settings of {object} are already as requested."),
            (false, true) => format!("This would change {object}:"),
            (false, false) => format!("Changed {object}:"),
        };
        report(call, &client, "SubjectAltered", &result, &summary, &result.changes)
    }
}

impl DeleteArgs {
    pub(super) async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        let (client, Self { subject, version, permanent, force, scan, change }) = (call.client()?, self);
        let object = format!("{}subject {subject}", version.map_or_default(|n| format!("version {n} of ")));
        let effect =
            if permanent { format!("delete {object} permanently") } else { format!("soft delete {object}") };
        let reason = change.reason.clone();
        let mut request = DeleteSchemaRequest { subject, version, permanent, force, dry_run: true, reason };
        let mut result =
            scan.repeat(async || client.send(&DELETE_SCHEMA, [], &request).await, is_scanning).await?;
        let mut summary = format!("This would {effect}:");
        if !change.dry_run {
            let risk = if force { Risk::Final(&request.subject) } else { Risk::Destructive };
            call.pass_previewed(
                &change,
                &effect,
                risk,
                &render_change("", &result.changes, &result.warnings, width()),
            )?;
            request.dry_run = false;
            result = client.send(&DELETE_SCHEMA, [], &request).await?;
            summary = if permanent {
                format!("Deleted {object} permanently:")
            } else {
                format!("Soft deleted {object}. Its records stay readable:")
            };
        }
        report(call, &client, "SchemaDeleted", &result, &summary, &result.changes)
    }
}

fn report(
    call: &Call<'_>,
    client: &AdminClient,
    kind: &str,
    result: &SchemaChange,
    summary: &str,
    values: &[ChangedValue],
) -> Result<Report, CommandError> {
    let table = |width| {
        render_change(summary, values, &result.warnings, width) + if result.dry_run { DRY_RUN } else { "" }
    };
    let names = || result.id.map(|id| id.to_string()).or(result.subject.clone()).into_iter().collect();
    Ok(undo::with_hint(call.report(kind, &nested("change", result), table, names)?, call, client))
}

fn render_change(summary: &str, values: &[ChangedValue], warnings: &[String], width: Option<u16>) -> String {
    let mut out = String::new();
    if !summary.is_empty() {
        hanging(&mut out, "", summary, width);
    }
    for ChangedValue { name, old, new } in values {
        let absent = if name.starts_with("version") { "removed" } else { "(not set)" };
        line(
            &mut out,
            format_args!(
                "  {name}: {} -> {}",
                old.as_deref().unwrap_or(absent),
                new.as_deref().unwrap_or(absent)
            ),
        );
    }
    for warning in warnings {
        hanging(&mut out, "", warning, width);
    }
    out
}
