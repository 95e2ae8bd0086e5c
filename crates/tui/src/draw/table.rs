//! The table that all views share. Columns are hidden by rank, numbers are aligned on the right, and only visible rows
//! are drawn.

use chronik_common::admin::names::shorten;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::style::{Color, Modifier};
use ratatui::text::{Line, Span};

use super::text::{put, write};
use super::theme::{ACCENT, DIM};
use crate::state::Data;
use crate::views::{Column, Rows};

/// Free columns between two columns of the table.
const BETWEEN: u16 = 2;
/// A word of a sentence that is longer than this is a name.
const LONGEST_WORD: usize = 30;
/// With how many rows of the whole view the visible names are compared, so that they differ from other pages too.
const SAMPLED_ROWS: usize = 64;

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

/// Returns the columns that fit, and their widths. Columns of the highest rank are hidden first; the first column and
/// the sorted one are never hidden. Long names get a third of the width before other columns get any.
fn fit(columns: &[Column], max_width: u16, longest_name: u16, sorted: Option<usize>) -> Vec<(usize, u16)> {
    let mut kept: Vec<(usize, u16)> = columns.iter().map(|column| column.width).enumerate().collect();
    kept[0].1 = kept[0].1.max(longest_name.min(max_width / 3));
    if let Some((index, width)) = sorted.and_then(|index| kept.get_mut(index)) {
        // The arrow takes a column.
        *width = (*width).max(columns[*index].title.len() as u16 + 1);
    }
    let needed = |kept: &[(usize, u16)]| kept.iter().map(|(_, width)| width + BETWEEN).sum::<u16>() - BETWEEN;
    while needed(&kept) > max_width {
        let optional = kept.iter().skip(1).map(|(index, _)| *index).filter(|index| Some(*index) != sorted);
        let Some(last) = optional.max_by_key(|index| columns[*index].rank) else { break };
        kept.retain(|(index, _)| *index != last);
    }
    for _ in max_width..needed(&kept) {
        if let Some((_, widest)) = kept.iter_mut().max_by_key(|(_, width)| *width) {
            *widest = widest.saturating_sub(1);
        }
    }
    let spare = max_width.saturating_sub(needed(&kept));
    let growing = kept.iter().filter(|(index, _)| columns[*index].grows).count().max(1) as u16;
    let missing = longest_name.saturating_sub(kept[0].1);
    let for_names = if missing > spare / growing { missing.min(spare) } else { 0 };
    kept[0].1 += for_names;
    for (_, width) in kept.iter_mut().filter(|(index, _)| columns[*index].grows) {
        *width += (spare - for_names) / growing;
    }
    kept
}

/// Shortens the cells of a column where they agree. A mark before a text keeps its style.
pub fn shorten_cells(cells: &mut [Line<'_>], width: u16) {
    let texts: Vec<String> = cells.iter().map(ToString::to_string).collect();
    for (cell, label) in cells.iter_mut().zip(shorten(&texts, width.into())) {
        if cell.width() <= width.into() {
            continue;
        }
        let style = cell.spans.pop().map_or_default(|text| text.style);
        let text = label.strip_prefix(&cell.to_string()).unwrap_or_else(|| {
            cell.spans.clear();
            &label
        });
        cell.push_span(Span::styled(text.to_owned(), style));
    }
}

fn mentions_long_name(cell: &Line<'_>) -> bool {
    cell.iter().flat_map(|span| span.content.split(' ')).any(|word| word.chars().count() > LONGEST_WORD)
}

/// Returns the first row that is shown. Rows are shown a page at a time, so that the screen is still while the cursor
/// moves.
pub fn page(selected: usize, height: usize) -> usize {
    selected.checked_div(height).map_or(0, |page| page * height)
}

impl Table<'_> {
    /// Returns the number of the first visible row, and the indexes of all visible rows.
    fn page(&self, area: Rect) -> (usize, impl Iterator<Item = usize> + Clone) {
        let height = usize::from(area.height).saturating_sub(1);
        let first = page(self.selected.unwrap_or(0), height);
        (first, self.listed.iter().copied().skip(first).take(height))
    }

    fn columns(self, area: Rect) -> Vec<(usize, u16)> {
        let (columns, max_width) = (self.rows.columns(), area.width.saturating_sub(1));
        let named = self.page(area).1.filter(|_| columns[0].has_names);
        let longest = named.map(|row| self.rows.cell(self.data, row, 0).width()).max().unwrap_or(0);
        fit(columns, max_width, longest.min(max_width.into()) as u16, self.sorted.map(|(column, _)| column))
    }

    /// Returns where the first of the columns from `first` on is drawn, if any of them fits.
    pub fn left_of(self, first: usize, area: Rect) -> Option<u16> {
        let columns = self.columns(area);
        let before = columns.iter().position(|(index, _)| *index >= first)?;
        Some(area.x + 1 + columns[..before].iter().map(|(_, width)| width + BETWEEN).sum::<u16>())
    }

    /// Draws the titles and as many rows as there is room for. The first column of the area is the cursor's.
    pub fn draw(self, buffer: &mut Buffer, area: Rect) {
        if area.height == 0 || area.width < 2 {
            return;
        }
        let columns = self.columns(area);
        let (first, rows) = self.page(area);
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
            let mut cells: Vec<_> = rows.clone().map(|row| self.rows.cell(self.data, row, index)).collect();
            if column.has_names || cells.iter().any(mentions_long_name) {
                let (visible, all) = (cells.len(), self.rows.len(self.data));
                if index == 0 && cells.iter().any(|cell| cell.width() > width.into()) {
                    let sample = (0..all).step_by(all.div_ceil(SAMPLED_ROWS).max(1));
                    cells.extend(sample.map(|row| self.rows.cell(self.data, row, 0)));
                }
                shorten_cells(&mut cells, width);
                cells.truncate(visible);
            }
            for (y, line) in (area.y + 1..).zip(&cells) {
                cell(buffer, (x, y), width, column.is_number, line);
            }
            x += width + BETWEEN;
        }
        if let Some(line) = self.selected.map(|selected| selected - first).filter(|line| *line < rows.count())
        {
            select(buffer, Rect { y: area.y + 1 + line as u16, height: 1, ..area });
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
