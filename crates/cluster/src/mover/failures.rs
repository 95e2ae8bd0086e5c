//! Remembers the moves whose last step has failed. Steps run beside the ticks, which report these errors.

use std::collections::BTreeMap;

use chronik_raft::GroupId;

/// The error of each move's last step.
#[derive(Debug, Default)]
pub(super) struct StepFailures(BTreeMap<GroupId, String>);

impl StepFailures {
    /// Notes that a step has failed. Returns whether the previous one had another outcome.
    pub(super) fn fail(&mut self, group: GroupId, error: &str) -> bool {
        self.0.insert(group, error.to_owned()).is_none_or(|before| before != error)
    }

    /// Notes that a step has succeeded, or that none is due.
    pub(super) fn clear(&mut self, group: GroupId) {
        self.0.remove(&group);
    }

    /// Forgets the moves that are not `active`, and returns the first error of the others.
    pub(super) fn first_among(&mut self, active: &[GroupId]) -> Option<(GroupId, String)> {
        self.0.retain(|group, _| active.contains(group));
        self.0.first_key_value().map(|(group, error)| (*group, error.clone()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_error_lasts_until_a_step_succeeds_or_the_move_ends() {
        let mut failures = StepFailures::default();
        assert!(
            failures.fail(1, "rejected") && !failures.fail(1, "rejected") && failures.fail(2, "timed out")
        );
        assert_eq!(failures.first_among(&[1, 2]), Some((1, "rejected".into())));
        failures.clear(1);
        assert_eq!(failures.first_among(&[1, 2]), Some((2, "timed out".into())));
        assert_eq!(failures.first_among(&[1]), None);
        assert_eq!(failures.first_among(&[1, 2]), None);
    }
}
