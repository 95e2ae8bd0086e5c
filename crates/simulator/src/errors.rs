//! The errors that nodes log. One that no fault of the node's disk explains fails the run, as a panic does.

use std::cell::RefCell;
use std::fmt::{Debug, Write as _};
use std::time::Duration;

use tracing::field::Field;
use tracing::{Event, Subscriber};
use tracing_subscriber::Layer;
use tracing_subscriber::filter::{LevelFilter, Targets};
use tracing_subscriber::layer::Context;
use tracing_subscriber::registry::LookupSpan;

use crate::network::MachineId;

/// Parts of the errors that a node may log once its disk has been damaged, full or outdated, or has rejected writes.
const DISK_ERRORS: [&str; 12] = [
    "WAL",
    "is damaged",
    "the file is replaced",
    "has lost acknowledged writes",
    "this replica cannot start",
    "this replica has stopped",
    "cannot remove a replica",
    "cannot load a coordinator's state",
    "cannot write pending history entries",
    "cannot apply further metadata",
    "cannot coordinate a partition",
    "a frame does not continue its log",
];
/// How many unexpected errors a run reports.
const MAX_REPORTED: usize = 10;

thread_local! {
    /// The errors since the current machine began its step.
    static LOGGED: RefCell<Vec<String>> = const { RefCell::new(Vec::new()) };
    static UNEXPECTED: RefCell<Vec<String>> = const { RefCell::new(Vec::new()) };
}

struct Collector;

impl<S: Subscriber> Layer<S> for Collector {
    fn on_event(&self, event: &Event<'_>, _: Context<'_, S>) {
        let mut line = String::new();
        event.record(&mut |field: &Field, value: &dyn Debug| {
            let _ = write!(line, " {field}={value:?}");
        });
        LOGGED.with_borrow_mut(|logged| logged.push(line));
    }
}

/// The layer that collects the errors of Chronik's crates. A server does not log those of openraft either.
pub fn layer<S: Subscriber + for<'s> LookupSpan<'s>>() -> impl Layer<S> {
    Collector.with_filter(Targets::new().with_target("chronik", LevelFilter::ERROR))
}

/// Runs a step of a machine, and notes the unexpected errors that its node logs.
pub fn watch(machine: MachineId, now: Duration, has_faulty_disk: bool, step: impl FnOnce()) {
    // The simulator itself reads damaged disks between the steps.
    LOGGED.with_borrow_mut(Vec::clear);
    step();
    for line in LOGGED.take() {
        if !(has_faulty_disk && DISK_ERRORS.iter().any(|part| line.contains(part))) {
            report(format!(
                "At {:.3} s, node {machine} logged an unexpected error:{line}",
                now.as_secs_f64()
            ));
        }
    }
}

/// Notes an error that no fault explains.
pub fn report(error: String) {
    UNEXPECTED.with_borrow_mut(|all| all.extend((all.len() < MAX_REPORTED).then_some(error)));
}

/// The first unexpected errors of the run.
pub fn unexpected() -> Vec<String> {
    UNEXPECTED.take()
}

#[cfg(test)]
mod tests {
    use tracing::{error, warn};
    use tracing_subscriber::layer::SubscriberExt;

    use super::*;

    #[test]
    fn only_the_errors_of_a_faulty_disk_are_expected() {
        let _subscriber = tracing::subscriber::set_default(tracing_subscriber::registry().with(layer()));
        let count = |has_faulty_disk, step: fn()| {
            watch(1, Duration::ZERO, has_faulty_disk, step);
            unexpected().len()
        };
        assert_eq!(count(false, || warn!("a follower lags")), 0);
        assert_eq!(count(false, || error!("WAL: the disk is full")), 1);
        assert_eq!(count(true, || error!("WAL: the disk is full")), 0);
        assert_eq!(count(true, || error!("the group cannot be stored")), 1);
    }
}
