//! The views: which rows each of them has, how bad each row is, and what its cells say. Each view has a file of
//! its own.

pub(crate) mod behind;
pub(crate) mod clients;
pub mod events;
pub(crate) mod findings;
pub mod groups;
pub mod nodes;
pub mod operations;
pub mod pace;
pub mod partitions;
pub(crate) mod progress;
pub(crate) mod raft;
mod topics;
pub(crate) mod traffic;
pub(crate) mod users;

use std::borrow::Cow;
use std::cmp::Ordering;

use chronik_admin_types::v1::PartitionState;
use chronik_util::screen::visible;
use ratatui::style::Style;
use ratatui::text::{Line, Span};
use serde::{Deserialize, Serialize};
use strum::IntoEnumIterator;

use crate::draw::theme::{BAD_CHIP, DIM, INK, WARNING};
use crate::draw::unit::Unit;
use crate::state::Data;
use crate::state::listing::Within;

/// The views, in the order of their keys.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Default, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[derive(strum::VariantArray, strum::EnumIter, strum::IntoStaticStr)]
#[expect(missing_docs, reason = "they are called as they are on the screen")]
#[strum(serialize_all = "snake_case")]
pub enum View {
    #[default]
    Overview,
    Nodes,
    Partitions,
    Topics,
    Groups,
    Raft,
    Events,
    Operations,
    Clients,
    Users,
    Traffic,
}

impl View {
    /// Returns the key that shows the view.
    pub fn key(self) -> char {
        match self {
            Self::Users => 'u',
            Self::Traffic => 'T',
            numbered => char::from(b'1' + numbered as u8),
        }
    }

    /// Returns the view that a key shows.
    pub fn of_key(key: char) -> Option<Self> {
        Self::iter().find(|view| view.key() == key)
    }

    /// Returns the name of the view, as it is on the screen and in `--view`.
    pub fn name(self) -> &'static str {
        self.into()
    }

    /// Returns the view whose name starts with this text, if there is only one.
    pub fn named(text: &str) -> Option<Self> {
        let mut found = Self::iter().filter(|view| !text.is_empty() && view.name().starts_with(text));
        found.next().filter(|_| found.next().is_none())
    }

    /// Returns the rows of the view.
    pub fn rows(self) -> &'static dyn Rows {
        match self {
            Self::Overview => &findings::Findings,
            Self::Nodes => &nodes::Nodes,
            Self::Partitions => &partitions::Partitions,
            Self::Topics => &topics::Topics,
            Self::Groups => &groups::Groups,
            Self::Raft => &raft::Raft,
            Self::Events => &events::Events,
            Self::Operations => &operations::Operations,
            Self::Clients => &clients::Clients,
            Self::Users => &users::Users,
            Self::Traffic => &traffic::BY_PRINCIPAL,
        }
    }
}

/// The panels of the overview in which keys can move the cursor, in the order in which the key `w` goes through them.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Default, strum::EnumIter)]
pub enum Panel {
    /// What is wrong, and which commands help.
    #[default]
    ToDo,
    /// All partitions.
    Map,
    /// The highest lags.
    Behind,
    /// What happened.
    Changed,
}

impl Panel {
    /// Returns the rows of the panel.
    pub fn rows(self) -> &'static dyn Rows {
        match self {
            Self::ToDo => &findings::Findings,
            Self::Map => &partitions::Partitions,
            Self::Behind => &behind::Behind,
            Self::Changed => &events::Events,
        }
    }
}

/// A column. The first of a view is the name and is never hidden.
#[derive(Debug, Clone, Copy)]
#[expect(clippy::struct_excessive_bools, reason = "the properties are independent")]
pub struct Column {
    /// Its title.
    pub title: &'static str,
    /// Its width in characters.
    pub width: u16,
    /// Columns with higher numbers are hidden first.
    pub rank: u8,
    /// Whether the column takes the width that is left over.
    pub grows: bool,
    /// Whether the column has numbers, which are aligned on the right.
    pub is_number: bool,
    /// Whether the column holds graphics, which plain text output omits.
    pub is_graphic: bool,
    /// Whether the column holds names, which are shortened where they agree.
    pub has_names: bool,
}

/// A column of words.
const fn column(title: &'static str, width: u16, rank: u8) -> Column {
    Column { title, width, rank, grows: false, is_number: false, is_graphic: false, has_names: false }
}

/// A column of curves or cells.
const fn graphic(title: &'static str, width: u16, rank: u8) -> Column {
    Column { is_graphic: true, ..column(title, width, rank) }
}

/// A column of numbers.
const fn number(title: &'static str, width: u16, rank: u8) -> Column {
    Column { is_number: true, ..column(title, width, rank) }
}

/// A column of words that takes what is left over.
const fn wide(title: &'static str, width: u16, rank: u8) -> Column {
    Column { grows: true, ..column(title, width, rank) }
}

/// A column of names that takes what is left over.
const fn names(title: &'static str, width: u16, rank: u8) -> Column {
    Column { has_names: true, ..wide(title, width, rank) }
}

/// Renders a text in the terminal's own colour. Control characters are escaped, because the text may come from others.
pub(crate) fn ink(text: impl AsRef<str>) -> Line<'static> {
    styled(text, INK)
}

/// Renders such a text in a style.
pub(crate) fn styled(text: impl AsRef<str>, style: Style) -> Line<'static> {
    Span::styled(visible(text.as_ref()).into_owned(), style).into()
}

/// Renders a mark and the text that it is about. Only the mark is coloured.
pub(crate) fn marked(mark: &'static str, style: Style, text: impl AsRef<str>) -> Line<'static> {
    vec![Span::styled(mark, style), Span::raw(format!(" {}", visible(text.as_ref())))].into()
}

/// Renders a value, or `-` if it is not known.
pub(crate) fn known<T: ToString>(value: Option<T>) -> Line<'static> {
    value.map_or_else(|| styled("-", DIM), |value| ink(value.to_string()))
}

/// The value by which a row is sorted.
#[derive(Debug, Clone, PartialEq)]
pub enum Order {
    /// A number.
    Number(f64),
    /// A text.
    Text(String),
}

impl Order {
    fn known(value: Option<impl Into<f64>>) -> Self {
        Self::Number(value.map_or(f64::NEG_INFINITY, Into::into))
    }

    fn count(value: Option<u64>) -> Self {
        Self::known(value.map(|value| value as f64))
    }
}

impl Eq for Order {}

impl PartialOrd for Order {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for Order {
    fn cmp(&self, other: &Self) -> Ordering {
        match (self, other) {
            (Self::Number(a), Self::Number(b)) => a.total_cmp(b),
            (Self::Text(a), Self::Text(b)) => a.cmp(b),
            (Self::Number(_), Self::Text(_)) => Ordering::Less,
            (Self::Text(_), Self::Number(_)) => Ordering::Greater,
        }
    }
}

/// The rows of a view, by index. Cells are only made for rows that are drawn.
pub trait Rows: Sync {
    /// The columns, the name first.
    fn columns(&self) -> &'static [Column];
    /// The column with the write rate, if there is one.
    fn rate_column(&self) -> Option<usize> {
        None
    }
    /// How many rows there are.
    fn len(&self, data: Data<'_>) -> usize;
    /// Returns the name of the row's object. Filters search it.
    fn name<'a>(&self, data: Data<'a>, index: usize) -> Cow<'a, str>;
    /// Returns the key by which the row is found again: the name, unless that can change.
    fn key<'a>(&self, data: Data<'a>, index: usize) -> Cow<'a, str> {
        self.name(data, index)
    }
    /// Whether the row belongs to what the user has gone into.
    fn is_within(&self, _data: Data<'_>, _index: usize, _within: &Within) -> bool {
        false
    }
    /// Whether the row is listed at all.
    fn is_shown(&self, _data: Data<'_>, _index: usize) -> bool {
        true
    }
    /// Returns how bad the row is. The worst rows come first, and a row above 0 has a fault.
    fn badness(&self, data: Data<'_>, index: usize) -> f64;
    /// Whether the row has a fault.
    fn faulty(&self, data: Data<'_>, index: usize) -> bool {
        self.badness(data, index) > 0.0
    }
    /// Returns the value by which the row is sorted in this column.
    fn order(&self, data: Data<'_>, index: usize, column: usize) -> Order;
    /// Returns the contents of the cell in this column.
    fn cell(&self, data: Data<'_>, index: usize, column: usize) -> Line<'static>;
    /// Returns the command that describes the row's object.
    fn command(&self, data: Data<'_>, index: usize) -> Option<String>;
}

/// Renders the state of a partition.
pub(crate) fn state_line(state: PartitionState) -> Line<'static> {
    match state {
        PartitionState::Healthy | PartitionState::Moving => ink(state.in_words()),
        PartitionState::UnderReplicated => marked("!", WARNING, state.in_words()),
        PartitionState::UnderMinIsr | PartitionState::Leaderless => marked("!", BAD_CHIP, state.in_words()),
    }
}

fn state_badness(state: PartitionState) -> f64 {
    match state {
        PartitionState::Healthy | PartitionState::Moving => 0.0,
        PartitionState::UnderReplicated => 1.0,
        PartitionState::UnderMinIsr => 2.0,
        PartitionState::Leaderless => 3.0,
    }
}

pub(crate) fn bytes(value: Option<u64>) -> Line<'static> {
    known(value.map(chronik_util::units::bytes))
}

pub(crate) fn rate(value: Option<f64>) -> Line<'static> {
    known(value.map(|value| format!("{}/s", chronik_util::units::bytes(value.max(0.0) as u64))))
}

/// Renders a rate in at most nine columns, such as `45 KiB/s`.
pub(crate) fn short_rate(value: Option<f64>) -> Line<'static> {
    known(value.map(|value| Unit::BytesPerSecond.render(value)))
}

pub(crate) fn count(value: Option<u64>) -> Line<'static> {
    known(value.map(chronik_util::units::grouped))
}
