//! The time, in the unit in which all times are shown and sent. A simulation sets it.
//!
//! A node does not trust its machine's clock. Its [`NodeClock`] has the bounds that a majority of the cluster
//! supports, and [`now_ms`] and [`expiry_ms`] return them. In every other program, both are [`system_ms`].
//!
//! Must never: let [`expiry_ms`] follow a clock that no majority has confirmed.

use std::cell::{Cell, RefCell};
use std::sync::atomic::{AtomicI64, Ordering};
use std::sync::{Arc, LazyLock, OnceLock};
use std::time::{Instant, SystemTime, UNIX_EPOCH};

/// A node uses its machine's clock while that is this close to the agreed time, because it has no error of
/// measurement.
pub const TOLERANCE_MS: i64 = 1_000;

/// The clock of the node that this process runs.
static NODE: OnceLock<NodeClock> = OnceLock::new();

thread_local! {
    /// What the clock shows on this thread, in milliseconds since 1970, if the thread runs a simulation.
    static SIMULATED: Cell<Option<i64>> = const { Cell::new(None) };
    /// The clock of the node that this thread's simulation is running.
    static SIMULATED_NODE: RefCell<Option<Arc<NodeClock>>> = const { RefCell::new(None) };
}

/// The limits of a time, in milliseconds.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Bounds {
    /// The time is not before this.
    pub earliest: i64,
    /// The time is not after this.
    pub latest: i64,
}

/// The time that a node has agreed with its cluster, as offsets from [`monotonic_ms`].
#[derive(Debug)]
pub struct NodeClock {
    earliest: AtomicI64,
    latest: AtomicI64,
}

impl Default for NodeClock {
    fn default() -> Self {
        Self { earliest: Self::UNKNOWN.into(), latest: Self::UNKNOWN.into() }
    }
}

impl NodeClock {
    /// The offset of a time on which the node has not agreed yet.
    pub const UNKNOWN: i64 = i64::MIN;

    /// Returns `None` before the first agreement.
    fn read(offset: &AtomicI64, system_ms: i64) -> Option<i64> {
        let offset = Some(offset.load(Ordering::Relaxed)).filter(|offset| *offset != Self::UNKNOWN)?;
        let agreed_ms = monotonic_ms().saturating_add(offset);
        Some(if system_ms.abs_diff(agreed_ms) <= TOLERANCE_MS.unsigned_abs() { system_ms } else { agreed_ms })
    }
}

fn with_node<T>(access: impl Fn(&NodeClock) -> T) -> Option<T> {
    NODE.get().map(&access).or_else(|| SIMULATED_NODE.with_borrow(|node| node.as_deref().map(&access)))
}

/// Returns the milliseconds since 1970, to show or to store. Unless a node's clock is wrong, this is
/// [`system_ms`]. In doubt it is the later time, so that no age that counts from it is too high.
pub fn now_ms() -> i64 {
    let system_ms = system_ms();
    with_node(|node| NodeClock::read(&node.latest, system_ms)).flatten().unwrap_or(system_ms)
}

/// Like [`now_ms`], to decide that something has expired. In doubt it is the earlier time, and 0 until the node
/// has agreed on one. Never store it.
pub fn expiry_ms() -> i64 {
    let system_ms = system_ms();
    with_node(|node| NodeClock::read(&node.earliest, system_ms).unwrap_or(0)).unwrap_or(system_ms)
}

/// Returns the milliseconds since 1970 by this machine's clock; 0 for any time before that.
pub fn system_ms() -> i64 {
    SIMULATED.get().unwrap_or_else(|| {
        let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
        i64::try_from(since.as_millis()).unwrap_or(i64::MAX)
    })
}

/// Returns the milliseconds since the first call, by a clock that cannot be set.
pub fn monotonic_ms() -> i64 {
    static ORIGIN: LazyLock<Instant> = LazyLock::new(Instant::now);
    i64::try_from(ORIGIN.elapsed().as_millis()).unwrap_or(i64::MAX)
}

/// Declares that this process runs one node. Nothing expires in it until [`set_agreed`] is called.
pub fn become_node() {
    NODE.get_or_init(NodeClock::default);
}

/// Sets the agreed time, as offsets from [`monotonic_ms`]. It has no effect without [`become_node`] or
/// [`simulate_node`], so that the nodes of tests can share a process.
pub fn set_agreed(offsets: Bounds) {
    with_node(|node| {
        node.earliest.store(offsets.earliest, Ordering::Relaxed);
        node.latest.store(offsets.latest, Ordering::Relaxed);
    });
}

/// Sets the clock for this thread, which runs a simulation from then on. The clock stands until it is set again.
pub fn simulate(now_ms: i64) {
    SIMULATED.set(Some(now_ms));
}

/// Selects the node that this thread's simulation runs next.
pub fn simulate_node(node: Arc<NodeClock>) {
    SIMULATED_NODE.set(Some(node));
}

/// Whether this thread runs a simulation. Then it must do all work itself, in an order that can be repeated.
pub fn is_simulated() -> bool {
    SIMULATED.get().is_some()
}

#[cfg(test)]
mod tests {
    use super::*;

    const DATE_MS: i64 = 1_800_000_000_000;
    const HOUR_MS: i64 = 3_600_000;

    /// The whole hours from [`DATE_MS`] to the expiry time and to the current time.
    fn hours() -> [i64; 2] {
        [expiry_ms(), now_ms()].map(|ms| (ms - DATE_MS).div_euclid(HOUR_MS))
    }

    fn agree(earliest_ms: i64, latest_ms: i64) {
        let now = monotonic_ms();
        set_agreed(Bounds { earliest: earliest_ms - now, latest: latest_ms - now });
    }

    #[test]
    fn a_program_that_is_no_node_uses_its_own_clock() {
        simulate(DATE_MS);
        agree(0, 0);
        assert_eq!([expiry_ms(), now_ms()], [DATE_MS; 2]);
    }

    #[test]
    fn nothing_expires_before_the_first_agreement() {
        simulate(DATE_MS);
        simulate_node(Arc::default());
        assert_eq!([expiry_ms(), now_ms()], [0, DATE_MS]);
    }

    #[test]
    fn a_jump_of_the_machines_clock_changes_neither_time() {
        simulate_node(Arc::default());
        agree(DATE_MS, DATE_MS);
        for jump in [-90_000, 90_000] {
            simulate(DATE_MS + jump * HOUR_MS);
            assert_eq!(hours(), [0, 0]);
        }
        agree(DATE_MS, DATE_MS + 5 * HOUR_MS);
        assert_eq!(hours(), [0, 5]);
    }
}
