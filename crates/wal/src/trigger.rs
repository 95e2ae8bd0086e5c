//! A trigger for background work.

use std::time::Duration;

use parking_lot::{Condvar, Mutex};

/// Triggers runs. All requests made before the next run begins are coalesced into one run.
#[derive(Debug, Default)]
pub struct Trigger {
    state: Mutex<State>,
    changed: Condvar,
}

#[derive(Debug, Default)]
struct State {
    wanted: bool,
    over: bool,
}

impl Trigger {
    /// Requests a run. Does not wait.
    pub fn want(&self) {
        self.state.lock().wanted = true;
        self.changed.notify_all();
    }

    /// Returns whether a run is wanted, and takes the request: the caller must do the run.
    pub fn take(&self) -> bool {
        let mut state = self.state.lock();
        std::mem::take(&mut state.wanted) && !state.over
    }

    /// Waits until a run is wanted, and takes the request. Returns false if there are no more runs.
    pub fn next(&self) -> bool {
        let mut state = self.state.lock();
        while !state.wanted && !state.over {
            self.changed.wait(&mut state);
        }
        state.wanted = false;
        !state.over
    }

    /// Waits for so long, or until there are no more runs. Requests are kept.
    pub fn rest(&self, pause: Duration) {
        self.changed.wait_while_for(&mut self.state.lock(), |state| !state.over, pause);
    }

    /// Ends the runs: later requests have no effect.
    pub fn end(&self) {
        self.state.lock().over = true;
        self.changed.notify_all();
    }

    /// Whether there are no more runs.
    pub fn is_over(&self) -> bool {
        self.state.lock().over
    }
}
