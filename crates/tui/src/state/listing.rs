//! Decides which rows of a view are listed, and in which order.

use chronik_admin_types::v1::PartitionState;

use super::Data;
use crate::views::{Order, Rows};

/// How rows are chosen and ordered.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Choice {
    /// Only rows whose name holds this text.
    pub filter: String,
    /// Only rows with a fault.
    pub faults: bool,
    /// Only rows that belong to this.
    pub within: Option<Within>,
    /// The column to sort by; absent: the worst rows come first, as the view judges them.
    pub column: Option<usize>,
    /// Whether the order is reversed.
    pub turned: bool,
}

/// Something that the user has gone into. The view lists only what belongs to it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Within {
    /// The topic of that name.
    Topic(String),
    /// The node of that id.
    Node(i32),
    /// The consumer group of that name: the partitions of the topics that it reads.
    Group(String),
    /// The partitions in that state.
    State(PartitionState),
}

/// Returns the indexes of the chosen rows, in order. The sort key of each row is computed only once.
pub fn list(rows: &dyn Rows, data: Data<'_>, choice: &Choice) -> Vec<usize> {
    let needle = choice.filter.to_lowercase();
    let mut keyed: Vec<(Order, usize)> = (0..rows.len(data))
        .filter(|&index| rows.is_shown(data, index))
        .filter(|&index| !choice.faults || rows.faulty(data, index))
        .filter(|&index| choice.within.as_ref().is_none_or(|within| rows.is_within(data, index, within)))
        .filter(|&index| needle.is_empty() || rows.name(data, index).to_lowercase().contains(&needle))
        .map(|index| {
            let order = match choice.column {
                Some(column) => rows.order(data, index, column),
                None => Order::Number(-rows.badness(data, index)),
            };
            (order, index)
        })
        .collect();
    // Rows that are equal keep the order of their names.
    keyed.sort_by(|(a, _), (b, _)| if choice.turned { b.cmp(a) } else { a.cmp(b) });
    keyed.into_iter().map(|(_, index)| index).collect()
}
