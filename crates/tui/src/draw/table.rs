//! The table that all views share. Columns are hidden by rank, numbers are aligned on the right, and only visible rows
//! are drawn.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::style::{Color, Modifier};
use ratatui::text::Line;

use super::text::{put, write};
use super::theme::{ACCENT, DIM};
use crate::state::Data;
use crate::views::{Column, Rows};

/// Free columns between two columns of the table.
const BETWEEN: u16 = 2;

/// Rows to draw.
#[derive(Clone, Copy)]
pub struct Table<'a> {
    /// The view or panel that the rows belong to.
    pub rows: &'a dyn Rows,
    /// The data that the rows show.
    pub data: Data<'a>,
    /// The indexes of the rows that are listed, in order.
    pub listed: &'a [usize],
    /// The row under the cursor, if keys move the cursor here.
    pub selected: Option<usize>,
    /// The column that the rows are sorted by, and whether the order is reversed.
    pub sorted: Option<(usize, bool)>,
}

/// Returns the columns that fit, and their widths. Columns of the highest rank are hidden first; the first column is
/// never hidden.
fn fit(columns: &[Column], max_width: u16) -> Vec<(usize, u16)> {
    let mut kept: Vec<usize> = (0..columns.len()).collect();
    let needed = |kept: &[usize]| kept.iter().map(|&index| columns[index].width + BETWEEN).sum::<u16>();
    while kept.len() > 1 && needed(&kept) > max_width + BETWEEN {
        let last = kept.iter().copied().skip(1).max_by_key(|&index| columns[index].rank);
        let Some(last) = last else { break };
        kept.retain(|&index| index != last);
    }
    let spare = (max_width + BETWEEN).saturating_sub(needed(&kept));
    let growing = kept.iter().filter(|&&index| columns[index].grows).count().max(1) as u16;
    let widths = kept.into_iter().map(|index| {
        let extra = if columns[index].grows { spare / growing } else { 0 };
        (index, (columns[index].width + extra).min(max_width))
    });
    widths.collect()
}

/// Returns the first row that is shown. Rows are shown a page at a time, so that the screen is still while the cursor
/// moves.
pub fn page(selected: usize, height: usize) -> usize {
    selected.checked_div(height).map_or(0, |page| page * height)
}

impl Table<'_> {
    /// Returns where the first of the columns from `first` on is drawn, if any of them fits.
    pub fn left_of(self, first: usize, area: Rect) -> Option<u16> {
        let columns = fit(self.rows.columns(), area.width.saturating_sub(1));
        let before = columns.iter().position(|(index, _)| *index >= first)?;
        Some(area.x + 1 + columns[..before].iter().map(|(_, width)| width + BETWEEN).sum::<u16>())
    }

    /// Draws the titles and as many rows as there is room for. The first column of the area is the cursor's.
    pub fn draw(self, buffer: &mut Buffer, area: Rect) {
        if area.height == 0 || area.width < 2 {
            return;
        }
        let columns = fit(self.rows.columns(), area.width - 1);
        let mut x = area.x + 1;
        for &(index, width) in &columns {
            let column = &self.rows.columns()[index];
            let arrow = match self.sorted.filter(|(column, _)| *column == index) {
                Some((_, true)) => "▼",
                Some((_, false)) => "▲",
                None => "",
            };
            cell(
                buffer,
                (x, area.y),
                width,
                column.is_number,
                &Line::styled(format!("{arrow}{}", column.title), DIM),
            );
            x += width + BETWEEN;
        }
        let height = area.height as usize - 1;
        let first = page(self.selected.unwrap_or(0), height);
        for (line, &row) in self.listed.iter().skip(first).take(height).enumerate() {
            let y = area.y + 1 + line as u16;
            let mut x = area.x + 1;
            for &(column, width) in &columns {
                let is_number = self.rows.columns()[column].is_number;
                cell(buffer, (x, y), width, is_number, &self.rows.cell(self.data, row, column));
                x += width + BETWEEN;
            }
            if self.selected == Some(first + line) {
                select(buffer, Rect { y, height: 1, ..area });
            }
        }
    }
}

/// Returns which row of the table is in row `y` of the screen. The first row of the area has the titles.
pub fn row_at(area: Rect, selected: Option<usize>, rows: usize, y: u16) -> Option<usize> {
    let line = usize::from(y.checked_sub(area.y + 1)?);
    let height = usize::from(area.height).saturating_sub(1);
    Some(page(selected.unwrap_or(0), height) + line).filter(|row| line < height && *row < rows)
}

/// Marks the row under the cursor, and makes it bold.
pub fn select(buffer: &mut Buffer, row: Rect) {
    for x in row.left()..row.right() {
        let cell = &mut buffer[(x, row.y)];
        // Many terminals turn a bold yellow into one that cannot be read on white.
        if cell.fg != Color::Yellow {
            cell.modifier.insert(Modifier::BOLD);
        }
    }
    write(buffer, row.x, row.y, 1, "▌", ACCENT);
}

/// Draws a cell. Numbers are aligned on the right, and a text that is too long ends with `…`.
pub fn cell(buffer: &mut Buffer, (x, y): (u16, u16), max_width: u16, is_number: bool, line: &Line<'_>) {
    let needed = line.width();
    if needed > max_width as usize {
        put(buffer, x, y, max_width.saturating_sub(1), line);
        write(buffer, x + max_width.saturating_sub(1), y, 1, "…", DIM);
        return;
    }
    let x = if is_number { x + max_width - needed as u16 } else { x };
    put(buffer, x, y, max_width, line);
}
