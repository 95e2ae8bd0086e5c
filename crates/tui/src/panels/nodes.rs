//! Shows the nodes in a few columns. They are sorted by id, so that each of them keeps its place.

use chronik_common::admin::NodeState;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::style::Style;
use ratatui::text::Line;

use super::{Look, Want, map};
use crate::draw::rule::rule;
use crate::draw::table::cell;
use crate::draw::text::write;
use crate::draw::theme::{BOLD, DIM, INK};
use crate::views::{known, nodes};

/// The title and the width of each column, and whether it has numbers. The last columns are left out first.
const COLUMNS: [(&str, u16, bool); 6] = [
    ("", 3, true),
    ("", 8, false),
    ("cpu", 11, false),
    ("disk", 11, false),
    ("flush p99", 9, true),
    ("memory", 9, true),
];

pub(crate) fn want(look: Look<'_>) -> Option<Want> {
    let nodes = look.data.nodes().len() as u16;
    (nodes > 0).then_some((2 + nodes.min(3), 2 + nodes))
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
    let note = if rows < nodes.len() { format!("{rows} of {}", nodes.len()) } else { String::new() };
    rule(buffer, area, "nodes", &note, false);
    let mut x = area.x;
    for (index, (title, width, is_number)) in COLUMNS.into_iter().enumerate() {
        if x + width > area.right() {
            break;
        }
        cell(buffer, (x, area.y + 1), width, is_number, &Line::styled(title, DIM));
        for (y, node) in (area.y + 2..area.bottom()).zip(shown.iter().map(|index| &nodes[*index])) {
            let is_down = !node.alive && node.state != NodeState::Invited;
            let line = match index {
                0 => styled(node.node_id.to_string(), BOLD),
                1 => nodes::state(node),
                2 if is_down => {
                    write(buffer, x, y, area.right() - x, &map::lost(data, node.node_id), INK);
                    continue;
                }
                _ if is_down => continue,
                2 => nodes::cpu_line(data, node, 5),
                3 => nodes::disk_line(node, 5),
                4 => nodes::ms(node.fsync_p99_us),
                _ => known(node.memory_bytes.map(chronik_common::admin::human_bytes)),
            };
            cell(buffer, (x, y), width, is_number, &line);
        }
        x += width + 1 + u16::from(index > 1);
    }
}

fn styled(text: String, style: Style) -> Line<'static> {
    Line::styled(text, style)
}
