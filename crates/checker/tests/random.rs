//! Random histories of a cluster that keeps its promises are clean, and each broken promise is found in them.

mod model;

use chronik_checker::check;
use model::faults::FAULTS;
use proptest::prelude::*;
use proptest::sample::select;

proptest! {
    #[test]
    fn a_cluster_that_keeps_its_promises_is_not_accused(steps in model::steps(1..100)) {
        let history = model::run(&steps);
        let report = check(&history);
        prop_assert!(report.is_clean(), "{}", report.display(&history));
    }

    #[test]
    fn a_broken_promise_is_found(steps in model::steps(100..150), fault in select(&FAULTS), pick in any::<usize>()) {
        let mut history = model::run(&steps);
        let (kind, breaks) = fault;
        prop_assume!(breaks(&mut history, pick).is_some());
        let report = check(&history);
        prop_assert!(report.found.contains_key(&kind), "{kind:?} is not found. {}", report.display(&history));
    }
}
