//! Checks transactions against the responses to producers and the records read with `read_committed`.
//!
//! It needs no timestamps and checks only Kafka's guarantees. Two transactions may therefore be ordered
//! differently in two partitions, and an acknowledged commit need not be visible at once. A transaction with
//! an unknown outcome counts as committed as soon as any part of it is seen.
//!
//! [`Event`] defines the input format and [`Kind`] lists the guarantees. Apart from one sort of the
//! transactions and one binary search per read, the time is linear in the length of the history.

mod cycles;
mod history;
mod judge;
mod report;
#[cfg(test)]
mod tests;

pub use history::{Event, Outcome, Transaction};
pub use report::{Figures, Kind, Report};

/// Finds all violations of the transactional guarantees.
pub fn check(history: &[Event]) -> Report {
    judge::judge(history)
}
