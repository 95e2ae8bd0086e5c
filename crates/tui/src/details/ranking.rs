//! The partitions that have the most of something: a name, a meter and a value each.

use std::sync::Arc;

use chronik_admin_types::v1::PartitionView;
use chronik_common::admin::names::shorten;
use chronik_util::screen::visible;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use crate::draw::meter::meter;
use crate::draw::rule::rule;
use crate::draw::table::cell;
use crate::draw::text::{put, write};
use crate::draw::theme::{ACCENT, DIM, INK};
use crate::views::partitions::title;
use crate::views::{bytes, rate};

/// The most rows, without the rule.
pub(super) const MOST: u16 = 6;
/// The width of a value, in columns.
const VALUE: u16 = 12;

/// What the partitions are compared by.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum By {
    /// Bytes written per second.
    Load,
    /// Bytes on disk.
    Size,
}

impl By {
    fn of(self, view: &PartitionView) -> Option<f64> {
        match self {
            Self::Load => view.bytes_per_second,
            Self::Size => view.bytes.map(|bytes| bytes as f64),
        }
    }
}

/// Draws the partitions that have the most. `role` returns a word about each of them.
pub(super) fn draw<'a>(
    (name, note): (&str, &str),
    by: By,
    partitions: impl Iterator<Item = &'a Arc<PartitionView>>,
    role: impl Fn(&PartitionView) -> &'static str,
    buffer: &mut Buffer,
    area: Rect,
) {
    rule(buffer, area, name, note, false);
    let mut ranked: Vec<(f64, &PartitionView)> =
        partitions.filter_map(|view| Some((by.of(view)?, &**view))).collect();
    let nothing = if ranked.is_empty() { "unknown" } else { "none" };
    ranked.retain(|(value, _)| *value > 0.0);
    ranked.sort_by(|(a, _), (b, _)| b.total_cmp(a));
    let Some((largest, _)) = ranked.first().copied() else {
        write(buffer, area.x + 1, area.y + 1, area.width, nothing, DIM);
        return;
    };
    let name = (area.width / 2).saturating_sub(VALUE / 2);
    ranked.truncate(usize::from(area.height) - 1);
    let titles: Vec<String> = ranked.iter().map(|(_, view)| visible(&title(view)).into_owned()).collect();
    for ((y, (value, view)), label) in (area.y + 1..).zip(ranked).zip(shorten(&titles, name.into())) {
        write(buffer, area.x + 1, y, name, &label, INK);
        let x = write(buffer, area.x + 2 + name, y, 8, &format!("{:<7} ", role(view)), DIM);
        let columns = area.right().saturating_sub(x + VALUE + 1);
        let [full, rest] = meter(value / largest, columns.into(), ACCENT);
        put(buffer, x, y, columns, &vec![full, rest].into());
        let text = match by {
            By::Load => rate(Some(value)),
            By::Size => bytes(view.bytes),
        };
        cell(buffer, (area.right() - VALUE, y), VALUE, true, &text);
    }
}
