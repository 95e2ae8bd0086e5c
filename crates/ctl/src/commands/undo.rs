//! `undo`: reverts audited changes.

use std::cell::Cell;

use chronik_admin_types::v1::{Effect, Object, UNDO, UndoOutcome, UndoRequest, UndoResult};
use chronik_common::admin::AdminClient;
use chronik_common::admin::command::{CommandError, Report};
use chronik_util::screen::{hanging, width};
use clap::Args;

use crate::support::INCOMPLETE;
use crate::support::bulk::{BulkChange, Objects};
use crate::support::call::{Call, help_end};
use crate::support::confirm::ChangeArgs;
use crate::support::preview::{self, Preview};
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
}

impl UndoArgs {
    pub(crate) async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        let client = call.client()?;
        let [id] = &*self.ids else { return self.undo_all(call, &client).await };
        let mut request = UndoRequest { dry_run: true, reason: self.change.reason.clone() };
        let what = format!("undo change {id}");
        // Only the node knows what the id stands for, and thus whether the undo needs a confirmation.
        let dry_run = async |client: &AdminClient| {
            let plan = client.send(&UNDO, [id], &request).await?;
            let is_destructive = plan.destructive || effect::starts_compaction(&plan.changes);
            Ok(Preview {
                text: describe(&plan, width()),
                deletes_records: is_destructive && plan.effect.is_some(),
                needs_consent: is_destructive || plan.dependants.affects_any(),
            })
        };
        preview::review(call, &client, &self.change, &what, dry_run).await?;
        request.dry_run = self.change.dry_run;
        let undone = client.send(&UNDO, [id], &request).await?;
        let table = |width| describe(&undone, width) + verdict(&undone);
        let report = call.report("ChangeUndone", &undone, table, || vec![undone.object.to_string()])?;
        let exit_code = if is_incomplete(&undone) { INCOMPLETE } else { 0 };
        Ok(with_hint(report.with_exit_code(exit_code), call, &client))
    }

    async fn undo_all(&self, call: &Call<'_>, client: &AdminClient) -> Result<Report, CommandError> {
        let Self { ids, change } = self;
        let has_incomplete = Cell::new(false);
        let send = async |id: &str, dry_run| {
            let request = UndoRequest { dry_run, reason: change.reason.clone() };
            let result = client.send(&UNDO, [id], &request).await?;
            has_incomplete.set(has_incomplete.get() || is_incomplete(&result));
            Ok(summary(&result))
        };
        let bulk = BulkChange { objects: Objects::Changes(ids), verb: "undo", is_final: false, change };
        let mut report = bulk.run(call, client, send).await?;
        if report.exit_code == 0 && has_incomplete.get() {
            report.exit_code = INCOMPLETE;
        }
        Ok(report)
    }
}

fn is_incomplete(result: &UndoResult) -> bool {
    !result.dry_run && result.outcome != UndoOutcome::Undone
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
    if is_incomplete(result) {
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
    let mut out = facts(&[("Change", change), ("Object", response.object.to_string())]);
    let cell = |value: &Option<String>| known(value.clone(), |value| value);
    let rows =
        response.changes.iter().map(|value| vec![value.name.clone(), cell(&value.old), cell(&value.new)]);
    if !response.changes.is_empty() {
        out.push('\n');
        out += &render(&TABLE, rows, width);
    }
    if response.dry_run && effect::starts_compaction(&response.changes) {
        out += effect::COMPACTION;
    }
    for warning in response.warnings.iter().cloned().chain(response.effect.as_ref().and_then(deletion)) {
        out.push('\n');
        hanging(&mut out, "", &warning, width);
    }
    out += &dependants::render(&response.dependants, width);
    let topic = if let Object::Topic(name) = &response.object { Some(name.as_str()) } else { None };
    out + &response.effect.as_ref().map_or_default(|effect| effect::details(topic, effect, width))
}

/// Says how many records retention deletes; `None` if it deletes none.
fn deletion(effect: &Effect) -> Option<String> {
    (effect.records > 0 || !effect.unknown_partitions.is_empty())
        .then(|| effect::next_retention_check(effect))
}
