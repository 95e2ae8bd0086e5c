//! Tables for people: no borders, two blanks between columns, headings in capitals.
//!
//! Each column declares what it holds. That decides how its cells are aligned, and what gives way on a narrow
//! terminal: the least important columns are left out, prose is wrapped, and long names are shortened where
//! they agree. Must never: cut another cell, or any cell without a width.

use chronik_util::screen::{broken, visible};
use chronik_util::units::grouped;
use comfy_table::{Cell, CellAlignment, Table, TableStyle};
use unicode_width::UnicodeWidthStr;

use super::names::shorten;

/// Blanks between two columns.
const GAP: usize = 2;
/// The width to which prose can be wrapped before other columns are left out for it.
const READABLE: usize = 48;
/// Names are never shortened to fewer columns.
const MIN_NAME_WIDTH: usize = 26;
/// In every table, the columns with these headings hold names that applications choose.
const NAME_HEADINGS: [&str; 11] = [
    "CLIENT",
    "CLIENT ID",
    "GROUP",
    "ID",
    "INSTANCE",
    "MEMBER",
    "PARTITION",
    "PRINCIPAL",
    "SOFTWARE",
    "STUCK ON",
    "TOPIC",
];

/// A column of a table.
#[derive(Debug, Clone, Copy)]
pub struct Column {
    heading: &'static str,
    /// The columns of the highest rank are left out first; 0 stays always.
    rank: u8,
    holds: Holds,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Holds {
    Text,
    Prose,
    Number,
    Quantity,
}

/// A column of names, states and other words that are read or copied as a whole.
pub const fn text(heading: &'static str, rank: u8) -> Column {
    Column { heading, rank, holds: Holds::Text }
}

/// A column of sentences and lists, which may be broken at blanks.
pub const fn prose(heading: &'static str, rank: u8) -> Column {
    Column { heading, rank, holds: Holds::Prose }
}

/// A column of numbers that have a unit, or that name something: ids, offsets, terms.
pub const fn number(heading: &'static str, rank: u8) -> Column {
    Column { heading, rank, holds: Holds::Number }
}

/// A column of quantities: 1204511 is shown as `1,204,511`.
pub const fn quantity(heading: &'static str, rank: u8) -> Column {
    Column { heading, rank, holds: Holds::Quantity }
}

impl Column {
    fn has_names(self) -> bool {
        matches!(self.holds, Holds::Text | Holds::Prose) && NAME_HEADINGS.contains(&self.heading)
    }

    fn shows(self, cell: &str) -> String {
        match cell.parse() {
            Ok(number) if self.holds == Holds::Quantity => grouped(number),
            _ => visible(cell).into_owned(),
        }
    }
}

/// Renders a table below its headings. Every row has one cell per column. Without `width` the table is as wide as its
/// contents.
pub fn render(columns: &[Column], rows: impl IntoIterator<Item = Vec<String>>, width: Option<u16>) -> String {
    let headings = columns.iter().map(|column| column.heading.to_owned()).collect();
    let cells = rows
        .into_iter()
        .map(|row| columns.iter().zip(&row).map(|(column, cell)| column.shows(cell)).collect());
    let mut lines: Vec<Vec<String>> = std::iter::once(headings).chain(cells).collect();
    let mut shown: Vec<_> =
        columns.iter().enumerate().map(|(index, column)| Shown::new(*column, index, &lines)).collect();
    if let Some(width) = width {
        fit(&mut shown, width.into());
        for column in shown.iter().filter(|shown| shown.column.has_names()) {
            let names: Vec<&str> = lines[1..].iter().map(|cells| &*cells[column.index]).collect();
            for (label, cells) in shorten(&names, column.width).into_iter().zip(&mut lines[1..]) {
                cells[column.index] = label;
            }
        }
    }
    let mut table = Table::new();
    table.load_style(TableStyle::new());
    for cells in &lines {
        table.add_row(shown.iter().map(|column| column.cell(&cells[column.index])));
    }
    let last = shown.len().saturating_sub(1);
    for (place, column) in table.column_iter_mut().enumerate() {
        column.set_padding((0, if place == last { 0 } else { GAP as u16 }));
    }
    table.trim_fmt() + "\n"
}

/// A column that is not left out.
struct Shown {
    column: Column,
    /// The position of the column's cells in a row.
    index: usize,
    /// The column's width; at first that of its longest cell.
    width: usize,
    /// The least width that cuts no word of prose, and no other cell at all.
    least: usize,
}

impl Shown {
    fn new(column: Column, index: usize, lines: &[Vec<String>]) -> Self {
        let cells = || lines.iter().map(|cells| &*cells[index]);
        let width = cells().map(UnicodeWidthStr::width).max().unwrap_or(0);
        let longest_word = cells().flat_map(|cell| cell.split(' ')).map(UnicodeWidthStr::width).max();
        let least = if column.holds == Holds::Prose && !column.has_names() {
            longest_word.unwrap_or(0)
        } else {
            width
        };
        Self { column, index, width, least }
    }

    /// The width for which less important columns are left out. One very long name must not displace them all.
    fn preferred(&self, table_width: usize) -> usize {
        let is_long_name = self.column.has_names() && self.least > READABLE;
        self.width.min(if is_long_name {
            MIN_NAME_WIDTH.max(table_width / 3)
        } else {
            self.least.max(READABLE)
        })
    }

    /// Renders a cell of this column, in as many lines as it takes.
    fn cell(&self, text: &str) -> Cell {
        let alignment = match self.column.holds {
            Holds::Text | Holds::Prose => CellAlignment::Left,
            Holds::Number | Holds::Quantity => CellAlignment::Right,
        };
        Cell::new(broken(text, self.width).join("\n")).set_alignment(alignment)
    }
}

/// Leaves out columns until the others fit, and wraps prose and shortens names where that is not enough.
fn fit(shown: &mut Vec<Shown>, width: usize) {
    let excess = |shown: &[Shown], of: &dyn Fn(&Shown) -> usize| {
        let total: usize = shown.iter().map(|column| of(column) + GAP).sum();
        total.saturating_sub(GAP + width)
    };
    while excess(shown, &|column| column.preferred(width)) > 0 {
        let last = shown.iter().enumerate().max_by_key(|(_, shown)| shown.column.rank);
        match last {
            Some((place, last)) if last.column.rank > 0 => shown.remove(place),
            _ => break,
        };
    }
    let mut narrow_to = |floor: &dyn Fn(&Shown) -> usize| {
        for _ in 0..excess(shown, &|column| column.width) {
            let flexible = shown.iter_mut().filter(|column| column.width > floor(column));
            let Some(widest) = flexible.max_by_key(|column| column.width) else { break };
            widest.width -= 1;
        }
    };
    narrow_to(&|shown| shown.preferred(width));
    narrow_to(&|shown| shown.least);
    narrow_to(&|shown| if shown.column.has_names() { MIN_NAME_WIDTH } else { shown.least });
}

#[cfg(test)]
mod tests {
    use super::*;

    const COLUMNS: [Column; 5] =
        [text("TOPIC", 0), quantity("RECORDS", 1), number("SIZE", 2), text("STATE", 0), prose("REASON", 3)];

    fn rows() -> Vec<Vec<String>> {
        let reason = "node 4 leaves, and takes with it what only it has";
        [
            ["orders", "1204511", "1.5 GiB", "under min ISR", reason],
            ["payments-é", "12", "512 B", "in sync", ""],
            ["請求", "-", "-", "leaderless", "-"],
        ]
        .map(|row| row.map(str::to_owned).to_vec())
        .to_vec()
    }

    #[test]
    fn numbers_stand_to_the_right_and_words_to_the_left() {
        insta::assert_snapshot!(render(&COLUMNS, rows(), None), @"
        TOPIC         RECORDS     SIZE  STATE          REASON
        orders      1,204,511  1.5 GiB  under min ISR  node 4 leaves, and takes with it what only it has
        payments-é         12    512 B  in sync
        請求                -        -  leaderless     -
        ");
    }

    #[test]
    fn prose_goes_on_in_the_next_line_before_a_column_is_left_out_for_it() {
        insta::assert_snapshot!(render(&COLUMNS, rows(), Some(95)), @"
        TOPIC         RECORDS     SIZE  STATE          REASON
        orders      1,204,511  1.5 GiB  under min ISR  node 4 leaves, and takes with it what only it
                                                       has
        payments-é         12    512 B  in sync
        請求                -        -  leaderless     -
        ");
    }

    #[test]
    fn the_least_important_columns_are_left_out_first_and_names_stay() {
        insta::assert_snapshot!(render(&COLUMNS, rows(), Some(40)), @"
        TOPIC         RECORDS  STATE
        orders      1,204,511  under min ISR
        payments-é         12  in sync
        請求                -  leaderless
        ");
        assert_eq!(render(&COLUMNS, rows(), Some(5)).lines().next(), Some("TOPIC       STATE"));
    }

    #[test]
    fn prose_that_stays_always_takes_what_is_left() {
        let columns = [text("TIME", 0), prose("MESSAGE", 0)];
        let row = ["08:00:01", "topic a-long-name-of-a-topic created: partitions 2"].map(str::to_owned);
        insta::assert_snapshot!(render(&columns, [row.to_vec()], Some(30)), @"
        TIME      MESSAGE
        08:00:01  topic
                  a-long-name-of-a-topic
                  created: partitions 2
        ");
    }

    #[test]
    fn a_name_breaks_no_line_and_no_column() {
        let row = ["evil\norders", "1", "\x1b[2J", "in sync", ""].map(str::to_owned).to_vec();
        let table = render(&COLUMNS, [row], None);
        assert_eq!(table.lines().nth(1), Some(r"evil\norders        1  \u001b[2J  in sync"));
    }

    #[test]
    fn long_names_are_shortened_only_for_a_terminal_that_is_too_narrow() {
        let name = |store| format!("fraud-detection-KSTREAM-AGGREGATE-STATE-STORE-{store:010}-changelog");
        let rows = [3, 4].map(|store| vec![name(store), "12".into()]);
        insta::assert_snapshot!(render(&COLUMNS[..2], rows.clone(), Some(44)), @"
        TOPIC                                RECORDS
        fraud-detection-KSTREAM…3-changelog       12
        fraud-detection-KSTREAM…4-changelog       12
        ");
        for width in [None, Some(80)] {
            assert!(render(&COLUMNS[..2], rows.clone(), width).contains(&name(3)));
        }
    }
}
