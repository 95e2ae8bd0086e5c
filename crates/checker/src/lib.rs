//! Judges a Kafka cluster by the history of what its clients did and saw: which promise was broken, and which operations show it.
//!
//! It knows nothing but the history, and never reads a clock, a file or a network. So a test of real processes, a simulator and
//! a user's own cluster are judged alike. It reports only what no correct cluster could have answered: an operation whose
//! outcome is unknown may have happened at any time since it began, or never.
//!
//! [`history`] says what a history is made of, [`Kind`] what is promised. [`transactions`] have histories and rules of their own.

mod groups;
pub mod history;
mod log;
mod marks;
mod register;
mod registers;
mod report;
mod told;
pub mod transactions;

use std::collections::BTreeMap;

use history::{Action, Operation};
pub use report::{Figures, Kind, Report, Violation};

/// Finds all that contradicts what a cluster promises.
pub fn check(history: &[Operation]) -> Report {
    let mut report = Report::new(history);
    log::judge_all(history, &mut report);
    registers::judge_all(history, &mut report);
    groups::judge_all(history, &mut report);
    report
}

/// Sorts operations by what they are about. Those for which `subject` is `None` are left out.
fn by_subject<'a, S: Ord>(
    history: &'a [Operation],
    subject: impl Fn(&'a Action) -> Option<S>,
) -> BTreeMap<S, Vec<usize>> {
    let mut sorted = BTreeMap::<S, Vec<usize>>::new();
    for (index, operation) in history.iter().enumerate() {
        if let Some(subject) = subject(&operation.action) {
            sorted.entry(subject).or_default().push(index);
        }
    }
    sorted
}
