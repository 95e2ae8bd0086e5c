//! When each [part](crate::parts) of a run had an effect. A part that was selected may have none: a fault may not occur,
//! a command may be rejected, and a limit may not be reached.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};

use crate::parts::{self, Part};
use crate::system;

/// Two parts were active together if their effects were at most this many seconds apart.
const TOGETHER_SECONDS: u64 = 30;

/// The seconds of the run in which each part had an effect.
#[derive(Default)]
pub struct Activity(BTreeMap<Part, BTreeSet<u64>>);

thread_local! {
    static ACTIVITY: RefCell<Activity> = RefCell::default();
}

/// Notes that a part has an effect now.
pub fn note(part: Part) {
    ACTIVITY.with_borrow_mut(|activity| activity.0.entry(part).or_default().insert(system::now().as_secs()));
}

/// Calls [`note`] if `has_effect`.
pub fn note_if(has_effect: bool, part: Part) {
    if has_effect {
        note(part);
    }
}

/// The activity of the run so far.
pub fn take() -> Activity {
    ACTIVITY.take()
}

impl Activity {
    pub fn has(&self, part: Part) -> bool {
        self.0.contains_key(&part)
    }

    /// The pairs of parts that were active together.
    pub fn pairs(&self) -> impl Iterator<Item = (Part, Part)> {
        parts::pairs(self.0.keys().copied()).filter(|(one, other)| {
            let around = |at: &u64| at.saturating_sub(TOGETHER_SECONDS)..=at + TOGETHER_SECONDS;
            self.0[one].iter().any(|at| self.0[other].range(around(at)).next().is_some())
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parts_that_were_active_at_different_times_are_no_pair() {
        let times = [(Part::Records, [1, 2]), (Part::Link, [32, 90]), (Part::Crashes, [33, 100])];
        let activity = Activity(times.map(|(part, seconds)| (part, seconds.into())).into());
        let pairs: Vec<_> = activity.pairs().collect();
        assert_eq!(pairs, [(Part::Records, Part::Link), (Part::Link, Part::Crashes)]);
    }
}
