//! Makes one change to several objects, such as those that `--match` selects, after a dry run of each and one confirmation.
//!
//! Must never: change a name that the preview did not list, or begin if any dry run fails.

use std::collections::BTreeSet;

use chronik_admin_types::ErrorCode::NoMatch;
use chronik_admin_types::v1::{LIST_GROUPS, LIST_TOPICS};
use chronik_common::admin::command::{CommandError, Report};
use chronik_common::admin::{AdminClient, AdminError};
use chronik_common::process::signals;
use chronik_util::screen::{hanging, line, width};
use chronik_util::units::count;
use futures::{StreamExt, TryStreamExt, stream};
use serde::Serialize;

use super::call::Call;
use super::confirm::{ChangeArgs, Risk};
use super::pattern::MatchArgs;
use super::preview::DRY_RUN;
use super::table::missing;

/// The most dry runs at a time.
const CONCURRENT_DRY_RUNS: usize = 8;

/// The objects of a change.
#[derive(Clone, Copy)]
pub(crate) enum Objects<'a> {
    /// The topics that match, except the internal ones.
    Topics(&'a MatchArgs),
    /// The consumer groups and share groups that match.
    Groups(&'a MatchArgs),
    /// The audited changes with these ids.
    Changes(&'a [String]),
}

/// A change to all objects that match.
pub(crate) struct BulkChange<'a> {
    pub objects: Objects<'a>,
    /// The words before the objects, such as `delete`.
    pub verb: &'a str,
    /// Whether the user confirms by typing the number of objects.
    pub is_final: bool,
    pub change: &'a ChangeArgs,
}

#[derive(Serialize)]
struct Outcome {
    dry_run: bool,
    objects: Vec<ObjectOutcome>,
    missing_nodes: Vec<i32>,
}

#[derive(Default, Serialize)]
struct ObjectOutcome {
    name: String,
    /// The effect that the dry run has found.
    plan: String,
    changed: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    error: Option<String>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    undo_ids: Vec<String>,
}

impl BulkChange<'_> {
    /// `send` changes one object or, if its flag is set, makes a dry run and describes the effect.
    pub(crate) async fn run(
        self,
        call: &Call<'_>,
        client: &AdminClient,
        send: impl AsyncFn(&str, bool) -> Result<String, AdminError>,
    ) -> Result<Report, CommandError> {
        let (names, missing_nodes) = self.select(client).await?;
        let number = names.len().to_string();
        let what = format!("{} {}", self.verb, count(names.len() as u64, self.noun()));
        let risk = if self.is_final { Risk::Final(&number) } else { Risk::Destructive };
        if !call.decides(self.change) {
            call.pass(self.change, &what, risk)?;
        }
        let dry_run = async |name: String| match send(&name, true).await {
            Ok(plan) => Ok(ObjectOutcome { name, plan, ..ObjectOutcome::default() }),
            Err(AdminError::Refused { problem, .. }) if problem.status < 500 => {
                let mut error = format!("{}; {}", problem.detail, problem.hint);
                call.address(&mut error);
                Ok(ObjectOutcome { name, error: Some(error), ..ObjectOutcome::default() })
            }
            Err(error) => Err(error),
        };
        let objects = stream::iter(names).map(&dry_run).buffered(CONCURRENT_DRY_RUNS).try_collect().await?;
        let mut outcome = Outcome { dry_run: true, objects, missing_nodes };
        if outcome.has_failed() {
            let other =
                if let Objects::Changes(_) = self.objects { "omit their ids" } else { "narrow the pattern" };
            let end = format!("\nNothing was changed. Correct these errors, or {other}.\n");
            return self.report(call, &outcome, &end);
        }
        if self.change.dry_run {
            return self.report(call, &outcome, &format!("\nThis would {what}.{DRY_RUN}"));
        }
        if call.decides(self.change) {
            call.note(&render(call, &outcome, width()));
            call.pass(self.change, &what, risk)?;
        }
        outcome.dry_run = false;
        for object in &mut outcome.objects {
            let earlier_ids = client.undoable();
            match send(&object.name, false).await {
                // An undo knows only afterwards whether it has restored everything.
                Ok(result) if matches!(self.objects, Objects::Changes(_)) => object.plan = result,
                Ok(_) => {}
                Err(AdminError::Interrupted) => break,
                Err(error) => {
                    object.error = Some(error.to_string());
                    break;
                }
            }
            object.changed = true;
            object.undo_ids = Some(client.undoable()).filter(|ids| *ids != earlier_ids).unwrap_or_default();
        }
        let done = outcome.objects.iter().filter(|object| object.changed).count();
        let all = count(outcome.objects.len() as u64, self.noun());
        let mut end = format!("\nDone for {done} of {all}.\n");
        let ids: Vec<_> =
            outcome.objects.iter().flat_map(|object| &object.undo_ids).map(String::as_str).collect();
        if ids.len() > 1 {
            end += &call.next("To undo all of them", &format!("undo {}", ids.join(" ")));
        }
        self.report(call, &outcome, &end)
    }

    fn noun(&self) -> &'static str {
        match self.objects {
            Objects::Topics(_) => "topic",
            Objects::Groups(_) => "group",
            Objects::Changes(_) => "change",
        }
    }

    /// Returns the names that match, and the nodes that may have more.
    async fn select(&self, client: &AdminClient) -> Result<(BTreeSet<String>, Vec<i32>), CommandError> {
        let (matching, mut names, missing_nodes): (_, BTreeSet<_>, _) = match self.objects {
            Objects::Changes(ids) => return Ok((ids.iter().cloned().collect(), Vec::new())),
            Objects::Topics(matching) => {
                let all = client.fetch(&LIST_TOPICS, [], &[]).await?;
                (matching, all.topics.into_iter().map(|it| it.topic).collect(), Vec::new())
            }
            Objects::Groups(matching) => {
                let all = client.fetch(&LIST_GROUPS, [], &[]).await?;
                (matching, all.groups.into_iter().map(|it| it.group).collect(), all.missing_nodes)
            }
        };
        names.retain(|name| matching.is_given() && matching.matches(name));
        if names.is_empty() {
            let text = matching.no_match(self.noun()) + missing_groups(&missing_nodes, None).trim();
            return Err(CommandError::Foreign {
                text: text.trim().replace('\n', " "),
                code: NoMatch,
                exit_code: 1,
            });
        }
        Ok((names, missing_nodes))
    }

    fn report(&self, call: &Call<'_>, outcome: &Outcome, end: &str) -> Result<Report, CommandError> {
        let names = || {
            if outcome.has_failed() || signals::received().is_some() {
                call.note(&(render(call, outcome, width()) + end));
            }
            let listed = outcome.objects.iter().filter(|object| object.changed || self.change.dry_run);
            listed.map(|object| object.name.clone()).collect()
        };
        let table = |width| render(call, outcome, width) + end;
        let report = call.report("BulkChange", outcome, table, names)?;
        Ok(report.with_exit_code(outcome.has_failed().into()))
    }
}

/// Gives each name a line of its own, because a table could shorten it.
fn render(call: &Call<'_>, outcome: &Outcome, width: Option<u16>) -> String {
    let mut out = String::new();
    for object in &outcome.objects {
        let state = match &object.error {
            Some(error) => format!("error: {error}"),
            None if outcome.dry_run => object.plan.clone(),
            None if object.changed => format!("done: {}", object.plan),
            None => "not attempted".to_owned(),
        };
        line(&mut out, format_args!("{}", object.name));
        hanging(&mut out, "  ", &state, width);
        for id in &object.undo_ids {
            let undo = call.command(&format!("undo {id}"));
            line(&mut out, format_args!("  to undo: {undo}"));
        }
    }
    out + &missing_groups(&outcome.missing_nodes, width)
}

impl Outcome {
    fn has_failed(&self) -> bool {
        self.objects.iter().any(|object| object.error.is_some())
    }
}

fn missing_groups(nodes: &[i32], width: Option<u16>) -> String {
    missing(nodes, "the groups that they coordinate are not included", width)
}
