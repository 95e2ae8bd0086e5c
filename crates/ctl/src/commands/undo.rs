//! `undo`: reverts audited changes.

use chronik_admin_types::v1::{Effect, UNDO, UndoOutcome, UndoRequest, UndoResult};
use chronik_common::admin::AdminClient;
use chronik_common::admin::command::{CommandError, CommonArgs, Report};
use chronik_common::screen::{hanging, width};
use clap::Args;

use crate::support::bulk::{BulkChange, Objects};
use crate::support::call::{Call, help_end, render_response};
use crate::support::confirm::{ChangeArgs, Risk};
use crate::support::preview::{self, Preview, Warning};
use crate::support::table::{Column, facts, known, prose, render, text};
use crate::support::undo::with_hint;
use crate::support::{completion, dependants, effect, time};

/// The arguments of `undo`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&["undo 1-5f3a9c20-17 --dry-run", "undo 1-5f3a9c20-17 --reason \"wrong topic\""]))]
pub struct UndoArgs {
    /// Id of the change, as `audit` shows it; several must concern different objects
    #[arg(value_name = "AUDIT-ID", required = true, value_parser = clap::builder::NonEmptyStringValueParser::new(), add = completion::audit_ids())]
    pub ids: Vec<String>,

    /// Dry-run and confirmation options.
    #[command(flatten)]
    pub change: ChangeArgs,

    /// Connection and output options.
    #[command(flatten)]
    pub common: CommonArgs,
}

impl UndoArgs {
    pub(crate) async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        let client = call.client(&self.common)?;
        let [id] = &*self.ids else { return self.undo_all(call, &client).await };
        let mut request = UndoRequest { dry_run: true, reason: self.change.intent.reason.clone() };
        let what = format!("undo change {id}");
        // Only the node knows what the id stands for, and thus whether the undo needs a confirmation.
        let warning = if self.change.dry_run || self.change.intent.yes {
            call.pass(&self.change, &what, Risk::Harmless).map(|()| Warning::default())?
        } else {
            let (plan, hazards) =
                client.with_hazards(async |client| client.send(&UNDO, [id], &request).await).await?;
            let needs_yes = plan.destructive || effect::starts_compaction(&plan.changes);
            let preview = Preview {
                text: describe(&plan, width()),
                deletes_records: needs_yes && plan.effect.is_some(),
            };
            let affects_any = call.decides(&self.change) && plan.dependants.affects_any();
            let risk = if needs_yes || affects_any { Risk::Destructive } else { Risk::Harmless };
            preview::confirm(call, &self.change, &what, preview, &hazards, risk)?
        };
        request.dry_run = self.change.dry_run;
        let undone = client.send(&UNDO, [id], &request).await?;
        let table = |width| describe(&undone, width) + verdict(&undone);
        let report =
            render_response(&self.common, "ChangeUndone", &undone, table, || vec![undone.object.clone()])?;
        warning.print(call);
        Ok(with_hint(report, call, &client, &self.common))
    }

    async fn undo_all(&self, call: &Call<'_>, client: &AdminClient) -> Result<Report, CommandError> {
        let Self { ids, change, common } = self;
        let send = async |id: &str, dry_run| {
            let request = UndoRequest { dry_run, reason: change.intent.reason.clone() };
            client.send(&UNDO, [id], &request).await.map(|result| summary(&result))
        };
        let bulk =
            BulkChange { objects: Objects::Changes(ids), verb: "undo", is_final: false, change, common };
        bulk.run(call, client, send).await
    }
}

/// Describes an undo in one paragraph.
fn summary(result: &UndoResult) -> String {
    let changes: Vec<_> = result.changes.iter().map(ToString::to_string).collect();
    let mut sentences = vec![format!("{}: {}.", result.object, changes.join(", "))];
    if result.dry_run && effect::starts_compaction(&result.changes) {
        sentences.push(effect::COMPACTION.trim().to_owned());
    }
    sentences.extend(result.warnings.iter().cloned().chain(result.effect.as_ref().and_then(deletion)));
    sentences.extend(dependants::sentences(&result.dependants));
    if !result.dry_run && result.outcome != UndoOutcome::Undone {
        sentences.push(verdict(result).trim().to_owned());
    }
    sentences.join(" ")
}

fn verdict(report: &UndoResult) -> &'static str {
    match report.outcome {
        _ if report.dry_run => preview::DRY_RUN,
        UndoOutcome::Undone => "\nThe change is undone.\n",
        UndoOutcome::Partial => {
            "\nThe values are restored, but not everything is as it was before the change.\n"
        }
        UndoOutcome::Unknown => "\nThe values are restored. Whether records are missing is unknown.\n",
    }
}

const TABLE: [Column; 3] = [text("VALUE", 0), prose("FROM", 0), prose("TO", 0)];

fn describe(response: &UndoResult, width: Option<u16>) -> String {
    let change = format!("{} at {} UTC", response.action, time::moment(response.at_ms));
    let mut out = facts(&[("Change", change), ("Object", response.object.clone())]);
    let cell = |value: &Option<String>| known(value.clone(), |value| value);
    let rows: Vec<_> = response
        .changes
        .iter()
        .map(|value| vec![value.name.clone(), cell(&value.old), cell(&value.new)])
        .collect();
    if !rows.is_empty() {
        out.push('\n');
        out += &render(&TABLE, &rows, width);
    }
    if response.dry_run && effect::starts_compaction(&response.changes) {
        out += effect::COMPACTION;
    }
    for warning in response.warnings.iter().cloned().chain(response.effect.as_ref().and_then(deletion)) {
        out.push('\n');
        hanging(&mut out, "", &warning, width);
    }
    out += &dependants::render(&response.dependants, width);
    let topic = response.object.strip_prefix("topic ");
    out + &response.effect.as_ref().map(|effect| effect::details(topic, effect, width)).unwrap_or_default()
}

/// Says how many records retention deletes; `None` if it deletes none.
fn deletion(effect: &Effect) -> Option<String> {
    (effect.records > 0 || !effect.unknown_partitions.is_empty())
        .then(|| effect::next_retention_check(effect))
}
