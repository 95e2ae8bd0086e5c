//! The details of an operation: how far it has come, what it waits for, and what it moves.

use chronik_admin_types::OperationView;
use chronik_common::admin::ids;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::Detail;
use crate::draw::layout::{Band, whole};
use crate::draw::lines::clock;
use crate::draw::paragraphs::{Paragraph, height, paragraphs};
use crate::draw::rule::rule;
use crate::draw::theme::{ACCENT, DIM, WARNING};
use crate::panels::Look;
use crate::views::operations::{sentence, title};

/// How many moves are named.
const MOST: usize = 50;

pub(super) fn bands(look: Look<'_>, index: usize, width: u16) -> Vec<Band<Detail>> {
    let rows = look.data.operations().get(index).map(|operation| 1 + height(&description(operation), width));
    rows.map(|rows| whole(Detail::Operation, rows.min(3), rows)).into_iter().collect()
}

pub(super) fn draw(look: Look<'_>, index: usize, buffer: &mut Buffer, area: Rect) {
    let Some(operation) = look.data.operations().get(index) else { return };
    let ended = operation.finished_at_ms.map_or(String::new(), |at| format!(", ended {}", clock(at)));
    rule(
        buffer,
        area,
        &title(operation),
        &format!("started {}{ended}", clock(operation.started_at_ms)),
        false,
    );
    paragraphs(buffer, Rect { y: area.y + 1, height: area.height - 1, ..area }, &description(operation));
}

fn description(operation: &OperationView) -> Vec<Paragraph> {
    let said = |mark, marked, text: String| Paragraph::new(mark, marked, &text);
    let mut all = vec![said(">", ACCENT, sentence(operation))];
    if !operation.message.is_empty() {
        all.push(said("", DIM, operation.message.clone()));
    }
    let blocks = operation.blocked_on.iter();
    all.extend(
        blocks.map(|block| said("!", WARNING, format!("waits for {}: {}", block.object, block.reason))),
    );
    all.extend(operation.plan.iter().take(MOST).map(|one| {
        let name = format!("{}-{}", one.topic, one.partition);
        said("", DIM, format!("{name}: nodes {} to {}", ids(&one.from), ids(&one.to)))
    }));
    all
}
