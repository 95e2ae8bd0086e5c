//! The last row of the map: what its signs mean, or what is known about the partition under the cursor.

use chronik_admin_types::v1::PartitionView;
use chronik_common::admin::names::shorten_one;
use chronik_util::units;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::style::Style;
use ratatui::text::{Line, Span};

use super::Look;
use crate::draw::text::{put, width, write};
use crate::draw::theme::{ACCENT, BAD_CHIP, BOLD, DIM, GOOD, WARNING};
use crate::state::Data;
use crate::views::partitions;

pub(super) type Signs = &'static [(&'static str, Style, &'static str)];

pub(super) const LANES: Signs = &[
    ("░", GOOD, "idle"),
    ("▒", GOOD, "average load"),
    ("▓", GOOD, "above average"),
    ("█", GOOD, "busiest"),
    ("▃", WARNING, "follower lag"),
    ("▞", WARNING, "under-replicated"),
    ("!", BAD_CHIP, "under min ISR"),
    ("X", BAD_CHIP, "no leader"),
    (">", ACCENT, "moving"),
];
/// The same signs in fewer columns.
pub(super) const SHORT: Signs = &[
    ("░▒▓█", GOOD, "load"),
    ("▃", WARNING, "lag"),
    ("▞", WARNING, "under-replicated"),
    ("!", BAD_CHIP, "under min ISR"),
    ("X", BAD_CHIP, "no leader"),
    (">", ACCENT, "moving"),
];
pub(super) const GRID: Signs = &[
    ("░▒▓█", GOOD, "leader, by load"),
    ("·", DIM, "follower"),
    ("▃", WARNING, "lagging"),
    ("x", WARNING, "offline"),
    ("X", BAD_CHIP, "no leader"),
    (">", ACCENT, "moving"),
    ("r", DIM, "read replica"),
];

/// Draws what the signs mean or, while the cursor is in the map, what is known about the partition under it.
pub(super) fn about(look: Look<'_>, partition: Option<usize>, signs: Signs, buffer: &mut Buffer, row: Rect) {
    if let Some(view) = partition.and_then(|index| look.data.model.partitions().get(index)) {
        put(
            buffer,
            row.x + 1,
            row.y,
            row.width - 1,
            &description(look.data, view, usize::from(row.width) - 1),
        );
        return;
    }
    let mut x = row.x + 1;
    for (sign, style, text) in signs {
        if x as usize + width(sign) + 1 + text.len() > row.right() as usize {
            break;
        }
        x = write(buffer, x, row.y, row.right() - x, sign, *style) + 1;
        x = write(buffer, x, row.y, row.right() - x, text, DIM) + 3;
    }
}

fn description(data: Data<'_>, view: &PartitionView, columns: usize) -> Line<'static> {
    let leader = view.leader.map_or("no leader".into(), |leader| format!("leader {leader}"));
    let list = |ids: Vec<i32>| ids.iter().map(ToString::to_string).collect::<Vec<_>>().join(" ");
    let missing: Vec<i32> = view.replicas.iter().copied().filter(|id| !view.isr.contains(id)).collect();
    let not = if missing.is_empty() { String::new() } else { format!(", out of sync {}", list(missing)) };
    let name = chronik_util::screen::visible(&partitions::title(view)).into_owned();
    let mut line =
        Line::from(vec![Span::raw(format!("  {leader}  in sync {}{not}", list(view.isr.clone())))]);
    if let Some(lag) = view.max_lag_bytes.filter(|lag| *lag > 0) {
        line.push_span(format!("  lag {}, ", units::bytes(lag)));
        line.extend(partitions::pace(data, view).status());
    }
    let max_width = columns.saturating_sub(line.width()).max(columns / 3);
    line.spans.insert(0, Span::styled(shorten_one(&name, max_width), BOLD));
    line
}
