//! Renders the progress of an operation in one line.

use chronik_admin_types::{OperationState, OperationView};
use chronik_util::units::{bytes, duration};

/// `Operation 7: moving 42%, 5/12 partitions, 1.2 GiB/3.0 GiB, 2 min left`.
///
/// What is not known yet is left out: "0 of 0" would look finished.
pub fn progress_line(view: &OperationView) -> String {
    let mut parts = vec![format!("{}: {}", name(view), state(view))];
    if view.partitions_total > 0 && is_known(view) {
        parts.push(format!("{}/{} partitions", view.partitions_done, view.partitions_total));
    }
    if view.bytes_total > 0 {
        parts.push(format!("{}/{}", bytes(view.bytes_done), bytes(view.bytes_total)));
    }
    if let Some(left) = view.eta_seconds.filter(|_| !view.state.is_finished()) {
        parts.push(format!("{} left", duration(left)));
    }
    parts.join(", ")
}

/// Returns ` at 42%`, or nothing if the progress is not known: a node that never looked while the operation ran reports
/// neither partitions nor bytes.
fn at_the_end(view: &OperationView) -> String {
    if is_known(view) { format!(" at {}%", view.percent) } else { String::new() }
}

/// Whether it is known how far the operation has come.
pub(super) fn is_known(view: &OperationView) -> bool {
    let ended_early = matches!(view.state, OperationState::Failed | OperationState::Cancelled);
    !ended_early || view.partitions_done > 0 || view.bytes_total > 0
}

/// `Operation 7`.
pub(super) fn name(view: &OperationView) -> String {
    view.operation_id.map_or_else(|| "Operation".to_owned(), |id| format!("Operation {id}"))
}

/// Returns `moving 42%`, or the name of any other state.
pub(super) fn state(view: &OperationView) -> String {
    match view.state {
        OperationState::Planning => "planning".into(),
        OperationState::Moving => format!("moving {}%", view.percent),
        OperationState::Removing => "removing the node".into(),
        OperationState::Done => "done".into(),
        OperationState::Failed => format!("failed{}", at_the_end(view)),
        OperationState::Cancelled => format!("cancelled{}", at_the_end(view)),
    }
}
