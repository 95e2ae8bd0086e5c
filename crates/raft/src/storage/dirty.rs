//! The set of dirty groups: those that have changed since the set was last taken. A report on thousands of groups only
//! has to look at these.
//!
//! A group marks itself dirty when its log, its vote or its state changes. The progress of followers alone does not
//! mark the leader's group, so code that waits for it has to poll.
//!
//! Must never: lose a change (one that happens while the set is taken is in that set or the next), or grow
//! without bound.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use parking_lot::Mutex;

use crate::types::GroupId;

/// The most groups that the set can name, including stopped ones. Beyond this number, any group may have changed.
const MAX_TRACKED: usize = 100_000;

/// The dirty groups, each once.
#[derive(Debug, Default)]
pub(crate) struct DirtySet {
    flags: Mutex<Flags>,
}

#[derive(Debug, Default)]
struct Flags {
    raised: Vec<Arc<DirtyFlag>>,
    there_were_more: bool,
}

/// Says whether one group is dirty.
#[derive(Debug)]
pub(crate) struct DirtyFlag {
    group: GroupId,
    is_raised: AtomicBool,
    set: Arc<DirtySet>,
}

impl DirtySet {
    /// Creates the flag of a group, which is clean at first.
    pub(crate) fn flag(self: &Arc<Self>, group: GroupId) -> Arc<DirtyFlag> {
        Arc::new(DirtyFlag { group, is_raised: AtomicBool::new(false), set: self.clone() })
    }

    /// Takes all groups out of the set; `None` if there are too many to name. A caller that reads the groups afterwards
    /// sees the changes that made them dirty.
    pub(crate) fn take(&self) -> Option<Vec<GroupId>> {
        let Flags { raised, there_were_more } = std::mem::take(&mut *self.flags.lock());
        let groups = raised.iter().map(|flag| flag.lower()).collect();
        (!there_were_more).then_some(groups)
    }

    fn add(&self, flag: Arc<DirtyFlag>) {
        let mut flags = self.flags.lock();
        if flags.raised.len() >= MAX_TRACKED {
            flags.there_were_more = true;
            for flag in flags.raised.drain(..) {
                flag.lower();
            }
        }
        flags.raised.push(flag);
    }
}

impl DirtyFlag {
    /// Marks the group dirty. The change itself must be visible to other threads before this call.
    pub(crate) fn raise(self: &Arc<Self>) {
        // The flag is written even if it is raised already, so that the thread that lowers it sees every change made
        // before this call.
        if !self.is_raised.swap(true, Ordering::AcqRel) {
            self.set.add(self.clone());
        }
    }

    /// Lowers the flag. This happens before anyone reads the group, so that any later change raises the flag again.
    fn lower(&self) -> GroupId {
        self.is_raised.swap(false, Ordering::AcqRel);
        self.group
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::AtomicU64;

    use super::*;

    #[test]
    fn each_group_is_reported_once_however_much_happens_in_it() {
        let dirty = Arc::new(DirtySet::default());
        let (one, other) = (dirty.flag(1), dirty.flag(2));
        let _clean = dirty.flag(3);
        for _ in 0..5 {
            one.raise();
            other.raise();
        }
        assert_eq!(dirty.take(), Some(vec![1, 2]));
        assert_eq!(dirty.take(), Some(vec![]));
        other.raise();
        assert_eq!(dirty.take(), Some(vec![2]));
    }

    #[test]
    fn more_than_can_be_named_is_said_and_takes_no_more_memory() {
        let dirty = Arc::new(DirtySet::default());
        for group in 0..MAX_TRACKED as GroupId * 3 {
            dirty.flag(group).raise();
        }
        assert!(dirty.flags.lock().raised.len() <= MAX_TRACKED);
        assert_eq!(dirty.take(), None);
        dirty.flag(7).raise();
        assert_eq!(dirty.take(), Some(vec![7]));
    }

    #[test]
    fn what_happens_while_the_set_is_taken_is_not_lost() {
        const LAST: u64 = 200_000;
        let dirty = Arc::new(DirtySet::default());
        let (flag, state) = (dirty.flag(1), Arc::new(AtomicU64::new(0)));
        let changing = {
            let state = state.clone();
            std::thread::spawn(move || {
                for value in 1..=LAST {
                    state.store(value, Ordering::Relaxed);
                    flag.raise();
                }
            })
        };
        let mut seen = 0;
        while !changing.is_finished() || seen < LAST {
            let ended = changing.is_finished();
            let is_reported = dirty.take() == Some(vec![1]);
            if is_reported {
                seen = state.load(Ordering::Relaxed);
            }
            assert!(!ended || is_reported || seen == LAST, "the last change was not told: {seen}");
        }
        changing.join().unwrap();
    }
}
