//! The clock of this machine, in the unit in which all times are shown and sent. A simulation sets it.

use std::cell::Cell;
use std::time::{SystemTime, UNIX_EPOCH};

thread_local! {
    /// What the clock shows on this thread, in milliseconds since 1970, if the thread runs a simulation.
    static SIMULATED: Cell<Option<i64>> = const { Cell::new(None) };
}

/// Returns the milliseconds since 1970; 0 for any time before that.
pub fn now_ms() -> i64 {
    SIMULATED.get().unwrap_or_else(|| {
        let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
        i64::try_from(since.as_millis()).unwrap_or(i64::MAX)
    })
}

/// Sets the clock for this thread, which runs a simulation from then on. The clock stands until it is set again.
pub fn simulate(now_ms: i64) {
    SIMULATED.set(Some(now_ms));
}

/// Whether this thread runs a simulation. Then it must do all work itself, in an order that can be repeated.
pub fn is_simulated() -> bool {
    SIMULATED.get().is_some()
}
