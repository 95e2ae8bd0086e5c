//! Shows the replicas and groups with the highest lag, and when they will have caught up.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::{Look, Want};
use crate::draw::rule::rule;
use crate::draw::table::Table;
use crate::draw::text::write;
use crate::draw::theme::DIM;
use crate::views::Panel;

pub(crate) fn want(look: Look<'_>) -> Want {
    let rows = look.listed(Panel::Behind).len() as u16;
    (2 + rows.min(1), 2 + rows.min(16))
}

pub(crate) fn draw(look: Look<'_>, buffer: &mut Buffer, area: Rect) {
    let (listed, selected) = (look.listed(Panel::Behind), look.selected(Panel::Behind));
    let rows = usize::from(area.height).saturating_sub(2);
    let note = if rows < listed.len() { format!("{rows} of {}", listed.len()) } else { String::new() };
    rule(buffer, area, "highest lag", &note, selected.is_some());
    let inner = Rect { y: area.y + 1, height: area.height - 1, ..area };
    if listed.is_empty() {
        let is_complete =
            look.data.nodes().iter().all(|node| node.out_of_sync == 0 && (node.alive || node.replicas == 0));
        let is_measured = look.data.model.partitions().iter().all(|view| view.max_lag_bytes.is_some());
        let text = match () {
            () if selected.is_some() && !look.state.choice.filter.is_empty() => "no name matches",
            () if !is_complete => "some replicas are down or out of sync",
            () if look.state.past().is_some() && !is_measured => "the lag at that time is unknown",
            () => "all replicas and groups have caught up",
        };
        write(buffer, inner.x + 1, inner.y, inner.width, text, DIM);
        return;
    }
    let table =
        Table { rows: Panel::Behind.rows(), data: look.data, listed: &listed, selected, sorted: None };
    table.draw(buffer, inner);
}
