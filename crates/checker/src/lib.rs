//! Checks a Kafka cluster against the history of its clients' operations. It reports each violated guarantee
//! with the operations that show it.
//!
//! It uses only the history, and never reads a clock, a file or a network, so tests of real processes, the
//! simulator and a user's own cluster are checked alike. It reports only responses that no correct cluster
//! could have given: an operation with an unknown outcome may have happened at any time since it began, or
//! never.
//!
//! [`history`] defines the input format and [`Kind`] lists the guarantees. [`transactions`] have their own
//! histories and rules.

mod display;
mod groups;
pub mod history;
mod log;
mod marks;
mod register;
mod registers;
mod report;
pub mod transactions;

use std::collections::BTreeMap;

use history::{Action, Operation};
pub use report::{Figures, Kind, Report, Violation};

/// Finds all violations of the cluster's guarantees.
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
