//! The cursor. Once the user has moved it, it stays with the object that it was put on, wherever that goes.
//!
//! Rows are sorted worst first and change every second, so the number of a row means nothing a moment later.
//! A cursor that the user has not moved is different: it stays at the top, where the worst row is, and does
//! not follow an object that recovers.

use super::Data;
use crate::views::Rows;

/// Where the cursor is.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Cursor {
    row: usize,
    /// The key of the object that the cursor was put on; absent until the user moves the cursor.
    on: Option<String>,
}

/// The rows in which the cursor moves.
#[derive(Clone, Copy)]
pub(super) struct Listed<'a> {
    pub(super) rows: &'a dyn Rows,
    pub(super) data: Data<'a>,
    pub(super) indexes: &'a [usize],
}

impl Listed<'_> {
    fn key(&self, row: usize) -> Option<String> {
        self.indexes.get(row).map(|&index| self.rows.key(self.data, index).into_owned())
    }

    fn is(&self, row: usize, key: &str) -> bool {
        self.indexes.get(row).is_some_and(|&index| self.rows.key(self.data, index) == key)
    }
}

impl Cursor {
    /// Creates a cursor on the object with this key, whichever row that is in.
    pub(super) fn on(key: String) -> Self {
        Self { row: 0, on: Some(key) }
    }

    /// Whether the user has moved the cursor.
    pub fn is_put(&self) -> bool {
        self.on.is_some()
    }

    /// Returns the row of the cursor.
    pub fn row(&self) -> usize {
        self.row
    }

    /// Puts the cursor on a row, or on the last one if there are fewer, and binds it to the object there. Does nothing
    /// if there are no rows.
    pub(super) fn put(&mut self, row: usize, listed: Listed<'_>) {
        if listed.indexes.is_empty() {
            return;
        }
        self.row = row.min(listed.indexes.len() - 1);
        self.on = listed.key(self.row);
    }

    /// Moves the cursor so many rows down, or up if negative.
    pub(super) fn go(&mut self, rows: i32, listed: Listed<'_>) {
        self.put(self.row.saturating_add_signed(rows as isize), listed);
    }

    /// Whether the object that the cursor was put on is still in the cursor's row.
    pub(super) fn is_there(&self, listed: Listed<'_>) -> bool {
        self.on.as_ref().is_none_or(|on| listed.is(self.row, on))
    }

    /// Moves the cursor to the row to which its object went. If the object is gone, the cursor stays in its row and is
    /// bound to what is there now. If all rows are gone, the cursor does not change, because they may come back.
    pub(super) fn follow(&mut self, listed: Listed<'_>) {
        let Some(on) = &self.on else {
            self.row = 0;
            return;
        };
        // Most changes leave the object in its row.
        if listed.indexes.is_empty() || listed.is(self.row, on) {
            return;
        }
        match (0..listed.indexes.len()).find(|&row| listed.is(row, on)) {
            Some(row) => self.row = row,
            None => self.put(self.row, listed),
        }
    }
}
