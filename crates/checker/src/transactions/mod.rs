//! Judges transactions by what producers were told, and by what consumers read with `read_committed`.
//!
//! It needs no times, and reports only what Kafka promises. So two transactions may be in one order in one partition and in the
//! other order in another, and a commit that was answered need not be visible at once. A transaction of which nobody knows the
//! outcome counts as committed as soon as anything of it was seen.
//!
//! [`Event`] says what a history is made of, [`Kind`] what is promised. But for one sorting of the transactions and one binary
//! search for each read, the time is linear in the length of the history.

mod cycles;
mod history;
mod judge;
mod report;
#[cfg(test)]
mod tests;

pub use history::{Event, Outcome, Transaction};
pub use report::{Figures, Kind, Report};

/// Finds all that contradicts what is promised of transactions.
pub fn check(history: &[Event]) -> Report {
    judge::judge(history)
}
