//! Renders plans and their results for people. Pure.
//!
//! Must never: print a name unescaped.

use chronik_admin_types::v1::ChangedValue;
use chronik_util::screen::{hanging, line, paragraph};
use chronik_util::units::{count, grouped};

use super::change::{Action, Change, Status};
use super::plan::Plan;
use crate::support::dependants;
use crate::support::effect::render_effect;
use crate::support::preview::later_losses;

/// How many unlisted objects are named. A file may manage a small part of a large cluster.
const UNLISTED_SHOWN: usize = 10;

pub(super) fn plan(plan: &Plan, width: Option<u16>) -> String {
    let mut out = String::new();
    for change in &plan.changes {
        describe(&mut out, change);
        if let Some(response) = &change.dry_run
            && (change.action == Action::Delete || change.deletes_records())
        {
            for text in render_effect(response, width.map(|width| width.saturating_sub(4))).lines() {
                if !text.is_empty() {
                    line(&mut out, format_args!("    {text}"));
                }
            }
        } else {
            for text in later_losses(&change.destructive).lines().filter(|text| !text.is_empty()) {
                hanging(&mut out, "    ", text, width);
            }
        }
    }
    let files = if plan.has_several_files { "files" } else { "file" };
    if plan.is_empty() {
        line(&mut out, format_args!("No changes: the cluster has everything in the {files}."));
    } else if !plan.changes.is_empty() {
        let [create, alter, delete] = by_action(plan);
        paragraph(&mut out, format_args!("Plan: {create} to create, {alter} to alter, {delete} to delete."));
    }
    out += &dependants::render(&plan.dependants, width);
    let unlisted = plan.unlisted.iter().map(|change| {
        let names: Vec<_> = change.values.iter().map(|value| value.name.as_str()).collect();
        match change.action {
            Action::Alter => format!("{} of {}", names.join(", "), title(change)),
            _ => title(change),
        }
    });
    kept(&mut out, &format!("Not in the {files}, and kept without --prune"), unlisted);
    kept(
        &mut out,
        "Internal topics of Streams applications, which are kept even with --prune",
        plan.streams_topics.iter().map(|name| format!("topic {name}")),
    );
    kept(
        &mut out,
        &format!("Not in the {files}, but kept even with --prune because of a reference"),
        plan.referenced_schemas.iter().cloned(),
    );
    for warning in &plan.warnings {
        out += "\n";
        hanging(&mut out, "Warning: ", warning, width);
    }
    out += &blockers(plan, width);
    out.trim_start_matches('\n').to_owned()
}

/// Renders a paragraph; empty if nothing blocks the plan.
pub(super) fn blockers(plan: &Plan, width: Option<u16>) -> String {
    let mut out = String::new();
    if !plan.blockers.is_empty() {
        out += "\nNothing can be applied until these are fixed:\n";
    }
    for blocker in &plan.blockers {
        hanging(&mut out, "  - ", blocker, width);
    }
    out
}

/// Renders a list of objects that stay, unless it is empty.
fn kept(out: &mut String, heading: &str, titles: impl ExactSizeIterator<Item = String>) {
    let all = titles.len();
    if all > 0 {
        out.push('\n');
        line(out, format_args!("{heading}:"));
    }
    for title in titles.take(UNLISTED_SHOWN) {
        line(out, format_args!("  {title}"));
    }
    if let others @ 1.. = all.saturating_sub(UNLISTED_SHOWN) {
        line(out, format_args!("  and {}", count(others as u64, "other")));
    }
}

/// Renders a plan that was applied, completely or in part.
pub(super) fn result(plan: &Plan, width: Option<u16>) -> String {
    let with = |status| plan.changes.iter().filter(move |change| change.status == status);
    let (done, all) = (with(Status::Done).count() as u64, plan.changes.len() as u64);
    let mut out = String::new();
    if done == all {
        let [created, altered, deleted] = by_action(plan);
        line(&mut out, format_args!("Applied: {created} created, {altered} altered, {deleted} deleted."));
    } else {
        line(&mut out, format_args!("Stopped after {} of {}.", grouped(done), count(all, "change")));
        for (status, heading) in [(Status::Done, "Done"), (Status::Failed, "Failed")] {
            if with(status).next().is_some() {
                paragraph(&mut out, format_args!("{heading}:"));
            }
            let mut changes = with(status).peekable();
            while let Some(change) = changes.next() {
                line(&mut out, format_args!("{} {}", sign(change), title(change)));
                // The entries of one request share its error.
                if let Some(error) = &change.error
                    && changes.peek().is_none_or(|next| next.error != change.error)
                {
                    hanging(&mut out, "    ", error, width);
                }
            }
        }
        out += "\nRun the command again to apply the rest.\n";
    }
    out
}

/// Names the object of a change, such as `topic orders`.
pub(super) fn title(change: &Change) -> String {
    format!("{} {}", change.object, change.name)
}

fn by_action(plan: &Plan) -> [String; 3] {
    [Action::Create, Action::Alter, Action::Delete]
        .map(|action| grouped(plan.changes.iter().filter(|change| change.action == action).count() as u64))
}

fn sign(change: &Change) -> char {
    match change.action {
        Action::Create => '+',
        Action::Alter => '~',
        Action::Delete => '-',
    }
}

fn describe(out: &mut String, change: &Change) {
    line(out, format_args!("{} {}", sign(change), title(change)));
    for ChangedValue { name, old, new } in &change.values {
        let has_old = old.is_some();
        let (old, new) = (old.as_deref().unwrap_or("(not set)"), new.as_deref().unwrap_or("(not set)"));
        let text = match change.action {
            Action::Alter => format!("{name}: {old} -> {new}"),
            Action::Delete if has_old => format!("{name}: {old}"),
            Action::Create | Action::Delete => format!("{name}: {new}"),
        };
        line(out, format_args!("    {text}"));
    }
}
