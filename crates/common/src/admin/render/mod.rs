//! Renders responses as text for people. These are pure functions of the response: they use no clock and no
//! terminal, and decide nothing about the cluster.

mod group;
mod lag;
pub mod names;
mod operation;
mod plan;
mod progress;
mod share;
mod status;
pub mod table;

use chronik_admin_types::BlockedOn;
use chronik_util::screen::{line, paragraph};

pub use group::{explain_stuck, lag_notes, stuck_partition};
pub use operation::{render_added, render_operation, render_operations};
pub use plan::{render_plan, render_preview};
pub use progress::progress_line;
pub use share::{explain_share, holder, in_flight};
pub use status::{is_behind, problems, render_status};

/// Renders node ids as `1,2,3`.
pub fn ids(ids: &[i32]) -> String {
    if ids.is_empty() {
        return "-".to_owned();
    }
    ids.iter().map(ToString::to_string).collect::<Vec<_>>().join(",")
}

/// Adds what blocks an operation, below a heading. Adds nothing if nothing does.
pub fn blockers(out: &mut String, heading: &str, blocked_on: &[BlockedOn]) {
    /// The most blockers that a node lists.
    const MAX_BLOCKERS: usize = 50;
    if !blocked_on.is_empty() {
        paragraph(out, format_args!("{heading}:"));
    }
    for BlockedOn { object, reason } in blocked_on {
        line(out, format_args!("  {object}: {reason}"));
    }
    if blocked_on.len() >= MAX_BLOCKERS {
        out.push_str("  and possibly more\n");
    }
}
