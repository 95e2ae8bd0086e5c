//! Shows the table of nodes. They are sorted by id, so that each of them keeps its place.

use chronik_admin_types::NodeState;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::{Look, Want, charts, map};
use crate::draw::rule::rule;
use crate::draw::table::Table;
use crate::draw::text::write;
use crate::draw::theme::INK;
use crate::views::View;
use crate::views::nodes::FIRST_MEASURED;

/// Returns how many rows the panel can use, of a screen with this many.
pub(crate) fn want(look: Look<'_>, rows: u16) -> Option<Want> {
    let nodes = look.data.nodes().len() as u16;
    (nodes > 0).then_some((2 + nodes.min(3), 2 + nodes.min((rows / 4).max(3))))
}

pub(crate) fn draw(look: Look<'_>, buffer: &mut Buffer, area: Rect) {
    let (data, nodes) = (look.data, look.data.nodes());
    let rows = usize::from(area.height).saturating_sub(2);
    // If not all nodes fit, those that are down or lagging are shown.
    let mut shown: Vec<usize> = (0..nodes.len()).collect();
    if rows < nodes.len() {
        shown.sort_by_key(|index| (nodes[*index].alive, std::cmp::Reverse(nodes[*index].out_of_sync)));
        shown.truncate(rows);
        shown.sort_unstable();
    }
    let note = if rows < nodes.len() { format!("{rows} of {}", nodes.len()) } else { charts::summary(data) };
    rule(buffer, area, "nodes", &note, false);
    let inner = Rect { y: area.y + 1, height: area.height - 1, ..area };
    let table = Table { rows: View::Nodes.rows(), data, listed: &shown, selected: None, sorted: None };
    table.draw(buffer, inner);
    let Some(x) = table.left_of(FIRST_MEASURED, inner) else { return };
    for (y, node) in (inner.y + 1..).zip(shown.iter().map(|index| &nodes[*index])) {
        if !node.alive && node.state != NodeState::Invited {
            let width = area.right() - x;
            let text = format!("{:<1$}", map::lost(data, node.node_id), usize::from(width));
            write(buffer, x, y, width, &text, INK);
        }
    }
}
