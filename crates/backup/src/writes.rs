//! Tracks the tasks that write records to the store, so that an erasure can wait for those that began before it.

use std::collections::BTreeSet;

use parking_lot::Mutex;

/// The writes that are in flight, numbered in the order in which they began.
#[derive(Default)]
pub(super) struct Writes(Mutex<State>);

#[derive(Default)]
struct State {
    next: u64,
    in_flight: BTreeSet<u64>,
}

/// Ends a write when it is dropped.
pub(super) struct WriteGuard<'w>(&'w Writes, u64);

impl Writes {
    /// Must be called before the task reads the metadata or any records.
    pub(super) fn begin(&self) -> WriteGuard<'_> {
        let mut state = self.0.lock();
        let number = state.next;
        state.next += 1;
        state.in_flight.insert(number);
        WriteGuard(self, number)
    }

    /// Returns a check of whether all writes have ended that are in flight now. It delays no later write.
    pub(super) fn barrier(&self) -> impl Fn() -> bool {
        let next = self.0.lock().next;
        move || self.0.lock().in_flight.first().is_none_or(|oldest| *oldest >= next)
    }
}

impl Drop for WriteGuard<'_> {
    fn drop(&mut self) {
        self.0.0.lock().in_flight.remove(&self.1);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_barrier_waits_only_for_earlier_writes() {
        let writes = Writes::default();
        let (earlier, has_passed, _later) = (writes.begin(), writes.barrier(), writes.begin());
        assert!(!has_passed());
        drop(earlier);
        assert!(has_passed());
    }
}
