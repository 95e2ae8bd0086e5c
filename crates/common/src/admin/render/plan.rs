//! Planned moves as a table, and a dry run around it.

use chronik_admin_types::{OperationView, PlannedMove};
use chronik_util::screen::{hanging, line, paragraph};
use chronik_util::units::{bytes, count};

use super::operation::title;
use super::table::{Column, number, prose, render, text};
use super::{blockers, ids};

/// Renders the response to a dry run, for a terminal of `width` columns.
pub fn render_plan(view: &OperationView, width: Option<u16>) -> String {
    let mut out = format!("Dry run, nothing is changed: {}\n\n", title(view));
    if view.plan.is_empty() {
        line(&mut out, format_args!("No partition has to change."));
    } else {
        out += &moves(&view.plan, width);
        let (partitions, size) = (count(view.plan.len() as u64, "partition"), bytes(view.bytes_total));
        let change = if view.plan.len() == 1 { "changes" } else { "change" };
        paragraph(&mut out, format_args!("{partitions} {change}, {size} to copy."));
    }
    if !view.message.is_empty() {
        hanging(&mut out, "", &view.message, width);
    }
    blockers(&mut out, "Blockers", &view.blocked_on);
    out
}

/// How many moves a preview shows, so that it fits on a screen with its question.
const PREVIEW_MOVES: usize = 10;

/// Renders the response to a dry run briefly, for a question or a warning.
pub fn render_preview(view: &OperationView, width: Option<u16>) -> String {
    let shown = view.plan.get(..PREVIEW_MOVES).unwrap_or(&view.plan);
    let mut out = if shown.is_empty() { String::new() } else { moves(shown, width) };
    if let others @ 1.. = view.partitions_total.saturating_sub(shown.len() as u64) {
        line(&mut out, format_args!("and {}", count(others, "other partition")));
    }
    out.push('\n');
    hanging(&mut out, "", &view.message, width);
    blockers(&mut out, "Blockers", &view.blocked_on);
    out
}

const MOVES: [Column; 5] =
    [text("PARTITION", 0), text("FROM", 0), text("TO", 0), number("BYTES", 1), prose("REASON", 0)];

/// Renders a table with one row for each move.
pub(super) fn moves(plan: &[PlannedMove], width: Option<u16>) -> String {
    let row = |planned: &PlannedMove| {
        vec![
            format!("{}-{}", planned.topic, planned.partition),
            ids(&planned.from),
            ids(&planned.to),
            bytes(planned.bytes),
            planned.reason.clone(),
        ]
    };
    render(&MOVES, plan.iter().map(row), width)
}
