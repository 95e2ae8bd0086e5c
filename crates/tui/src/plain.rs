//! Renders the cluster as text, once: for pipes, logs and `--once`.

use std::fmt::Write;

use chronik_admin_types::v1::Verdict;
use chronik_util::screen::paragraph;

use crate::draw::text::width;
use crate::panels::head;
use crate::state::listing::{Choice, list};
use crate::state::{Data, State};
use crate::views::{Panel, Rows, View};

/// The most rows of a table.
const ROWS: usize = 50;

/// Whether the cluster is healthy. If that is not known, it does not count as healthy.
pub fn healthy(data: Data<'_>) -> bool {
    data.model.cluster.as_ref().is_some_and(|cluster| cluster.health.verdict == Verdict::Healthy)
}

/// Renders the verdict, and the rows of the view as a table, worst first. The overview consists of the
/// findings, the nodes, and the highest lags.
pub fn render(state: &State) -> String {
    let data = state.data();
    let leader = data.model.cluster.as_ref().and_then(|cluster| cluster.leader_id);
    let leader = leader.map_or("no metadata leader".into(), |id| format!("metadata led by node {id}"));
    let mut out = format!("{}  {leader}\n", head::title(data));
    if state.view != View::Overview {
        table(&mut out, state.view.rows(), data, &state.listed);
        for gap in state.gaps() {
            paragraph(&mut out, format_args!("{gap}"));
        }
        return out;
    }
    let _ = writeln!(out, "{}", head::counted(data));
    for rows in [Panel::ToDo.rows(), View::Nodes.rows(), Panel::Behind.rows()] {
        table(&mut out, rows, data, &list(rows, data, &Choice::default()));
    }
    out
}

/// Adds an empty line and a table. Its columns are as wide as their longest cell, and have headings like the lists of
/// `chronikctl`. No name is cut.
fn table(out: &mut String, rows: &dyn Rows, data: Data<'_>, listed: &[usize]) {
    if listed.is_empty() {
        return;
    }
    let all = rows.columns();
    let shown: Vec<usize> = (0..all.len()).filter(|&index| !all[index].is_graphic).collect();
    let mut lines = vec![shown.iter().map(|&index| all[index].title.to_uppercase()).collect::<Vec<_>>()];
    lines.extend(
        listed
            .iter()
            .take(ROWS)
            .map(|&index| shown.iter().map(|&column| rows.cell(data, index, column).to_string()).collect()),
    );
    let longest = |column: usize| lines.iter().map(|line| width(&line[column])).max().unwrap_or(0);
    let widths: Vec<usize> = (0..shown.len()).map(longest).collect();
    out.push('\n');
    for line in &lines {
        let cells = line.iter().zip(&widths).zip(&shown).map(|((text, column_width), column)| {
            let space = " ".repeat(column_width - width(text));
            if all[*column].is_number { format!("{space}{text}") } else { format!("{text}{space}") }
        });
        let _ = writeln!(out, "{}", cells.collect::<Vec<_>>().join("  ").trim_end());
    }
    if listed.len() > ROWS {
        let _ = writeln!(out, "and {} more", listed.len() - ROWS);
    }
}
