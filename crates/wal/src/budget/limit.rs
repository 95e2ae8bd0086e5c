//! Finds the load that a disk takes without delaying the flushes, as congestion control does for a network. Pure.
//!
//! The limit falls when the flushes are delayed, regains its level slowly, and rises fast beyond that. Other programs
//! delay flushes too. A delay at a load that was harmless shows that, and then only lasting delays lower the limit.

/// The share of the load that remains after a delay.
const DECREASE: f64 = 0.7;
/// The limit rises by this fraction per second once it has regained its level.
const FAST_GROWTH: f64 = 0.25;
/// A delay is lasting after this many windows.
const LASTING_WINDOWS: u32 = 3;
/// The disk's queue empties within this many seconds after a decrease.
const DRAIN_SECONDS: f64 = 1.0;
/// For how many seconds a delay by another program is remembered.
const NOISE_SECONDS: f64 = 300.0;

/// What a window has shown.
#[derive(Clone, Copy, Debug)]
pub struct Observation {
    /// Its length.
    pub seconds: f64,
    /// The load of the limited work.
    pub load: f64,
    /// The load that the configured speed allows in any case.
    pub floor: f64,
    /// Whether the flushes were delayed.
    pub is_delayed: bool,
}

/// The limit of some work's load.
#[derive(Debug)]
pub struct Limit {
    /// Its present value.
    pub load: f64,
    /// How many seconds of work it takes to regain the level from before a decrease, and how many have passed.
    recovery: f64,
    recovered: f64,
    /// The value after the last decrease.
    harmless: f64,
    /// The seconds since the load was above that, and since another program delayed the flushes.
    harmless_for: f64,
    quiet_for: f64,
    delayed_windows: u32,
}

impl Limit {
    /// A limit that begins at `load`, and needs `recovery` seconds to undo a decrease.
    pub fn new(load: f64, recovery: f64) -> Self {
        Self {
            load,
            recovery,
            recovered: f64::INFINITY,
            harmless: 0.0,
            harmless_for: 0.0,
            quiet_for: f64::INFINITY,
            delayed_windows: 0,
        }
    }

    /// Adapts the limit at the end of a window.
    pub fn observe(&mut self, Observation { seconds, load, floor, is_delayed }: Observation) {
        self.delayed_windows = if is_delayed { self.delayed_windows + 1 } else { 0 };
        let is_harmless = load <= 1.15 * floor.max(self.harmless);
        self.harmless_for = if is_harmless { self.harmless_for + seconds } else { 0.0 };
        let is_noise = self.delayed_windows == 1 && self.harmless_for > DRAIN_SECONDS;
        self.quiet_for = if is_noise { 0.0 } else { self.quiet_for + seconds };
        let needed = if self.quiet_for < NOISE_SECONDS { LASTING_WINDOWS } else { 1 };
        let limit = self.load.max(floor);
        if self.delayed_windows >= needed && load > 1.1 * floor {
            self.load = DECREASE * limit.min(load);
            (self.harmless, self.harmless_for, self.recovered) = (self.load, 0.0, 0.0);
        } else if !is_delayed && load > limit / 2.0 {
            self.recovered += seconds;
            let growth = if self.recovered > 1.25 * self.recovery {
                FAST_GROWTH
            } else {
                -DECREASE.ln() / self.recovery
            };
            self.load = limit * (1.0 + growth * seconds);
        }
    }
}
