//! Decides when this node searches all of its groups for those without a live leader.
//!
//! A search through thousands of groups takes milliseconds, and nearly always finds none. A group can only lose its
//! leader when a claim, the liveness of a peer or the set of groups changes, and each of these changes is counted. The
//! node therefore searches when a count has changed, and as long as some group has no leader, because the candidates
//! take turns. As a safeguard it also searches from time to time without a reason.
//!
//! Must never: let a change pass without a search.

/// The node searches at least once in this many calls, whatever the counts say.
const OCCASIONS: u32 = 200;

/// What was known at the last search.
#[derive(Debug, Default)]
pub(super) struct Sweeps {
    /// The counts just before the last search.
    seen: Option<(u64, u64)>,
    passed: u32,
}

impl Sweeps {
    /// Whether the node searches now. `counts` change with everything that can leave a group without a leader, and
    /// `some_lack_a_leader` says whether the last search has found such a group.
    pub(super) fn is_due(&mut self, counts: (u64, u64), some_lack_a_leader: bool) -> bool {
        self.passed += 1;
        let due = some_lack_a_leader || self.seen != Some(counts) || self.passed >= OCCASIONS;
        if due {
            *self = Self { seen: Some(counts), passed: 0 };
        }
        due
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_occasion_is_taken() {
        assert!(Sweeps::default().is_due((0, 0), false));
    }

    #[test]
    fn it_is_looked_once_for_each_change_of_either_count() {
        let mut sweeps = Sweeps::default();
        assert!(sweeps.is_due((1, 1), false));
        assert!(!sweeps.is_due((1, 1), false));
        assert!(sweeps.is_due((2, 1), false));
        assert!(!sweeps.is_due((2, 1), false));
        assert!(sweeps.is_due((2, 2), false));
        assert!(!sweeps.is_due((2, 2), false));
    }

    #[test]
    fn it_is_looked_every_time_while_a_group_lacks_a_leader() {
        let mut sweeps = Sweeps::default();
        assert!((0..5).all(|_| sweeps.is_due((1, 1), true)));
        assert!(!sweeps.is_due((1, 1), false));
    }

    #[test]
    fn it_is_looked_now_and_then_although_nothing_changes() {
        let mut sweeps = Sweeps::default();
        let looks = (0..OCCASIONS * 3).filter(|_| sweeps.is_due((1, 1), false)).count();
        assert_eq!(looks, 3);
    }
}
