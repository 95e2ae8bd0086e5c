//! Operations as text, one with everything or many as a table, and the response of `add-node`.

use chronik_admin_types::{AddNodeAnswer, OperationKind, OperationView, Operations};
use chronik_util::screen::{line, paragraph};
use chronik_util::units::{bytes, duration, seconds_between};

use super::blockers;
use super::plan::moves;
use super::progress::{is_known, name, state};
use super::table::{Column, number, prose, render, text};

/// Renders the response to `add-node`.
pub fn render_added(response: &AddNodeAnswer) -> String {
    let mut out = String::new();
    line(&mut out, format_args!("{}", response.message));
    if !response.next.is_empty() {
        line(&mut out, format_args!("Next: {}", response.next));
    }
    out
}

/// Renders one operation, for a terminal of `width` columns.
pub fn render_operation(view: &OperationView, width: Option<u16>) -> String {
    let mut out = String::new();
    line(&mut out, format_args!("{}: {}", name(view), title(view)));
    line(&mut out, format_args!("State: {}", state(view)));
    if view.partitions_total > 0 && is_known(view) {
        let (done, total) = (view.partitions_done, view.partitions_total);
        line(&mut out, format_args!("Partitions: {done} of {total} done"));
    }
    if view.bytes_total > 0 {
        let (done, total) = (bytes(view.bytes_done), bytes(view.bytes_total));
        line(&mut out, format_args!("Data: {done} of {total} copied"));
    }
    match (view.finished_at_ms, view.eta_seconds) {
        (Some(finished), _) => {
            let took = duration(seconds_between(view.started_at_ms, finished));
            line(&mut out, format_args!("Took: {took}"));
        }
        (None, Some(left)) if !view.state.is_finished() => {
            line(&mut out, format_args!("Time left: about {}", duration(left)));
        }
        (None, _) => {}
    }
    if !view.message.is_empty() {
        line(&mut out, format_args!("{}", view.message));
    }
    blockers(&mut out, "Waiting for", &view.blocked_on);
    if !view.plan.is_empty() {
        paragraph(&mut out, format_args!("In progress:"));
        out += &moves(&view.plan, width);
    }
    out
}

const LIST: [Column; 6] = [
    number("ID", 0),
    text("OPERATION", 0),
    text("STATE", 0),
    number("PARTITIONS", 1),
    number("STARTED", 2),
    prose("MESSAGE", 0),
];

/// Renders the list of operations. `now_ms` is the time, in milliseconds since 1970.
pub fn render_operations(list: &Operations, now_ms: i64, width: Option<u16>) -> String {
    let row = |view: &OperationView| {
        vec![
            view.operation_id.map_or_default(|id| id.to_string()),
            title(view),
            state(view),
            if is_known(view) {
                format!("{}/{}", view.partitions_done, view.partitions_total)
            } else {
                format!("?/{}", view.partitions_total)
            },
            format!("{} ago", duration(seconds_between(view.started_at_ms, now_ms))),
            view.message.clone(),
        ]
    };
    render(&LIST, list.operations.iter().map(row), width)
}

/// Returns the title of an operation, such as `remove node 4`.
pub(super) fn title(view: &OperationView) -> String {
    match (view.kind, view.node_id) {
        (OperationKind::Rebalance, _) => "rebalance".into(),
        (OperationKind::MoveReplicas, _) => "move replicas".into(),
        (OperationKind::RemoveNode, node) => {
            let node = node.map_or_default(|id| format!(" {id}"));
            let how = if view.force == Some(true) { " by force" } else { "" };
            format!("remove node{node}{how}")
        }
    }
}
