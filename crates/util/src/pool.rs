//! Keeps values that are costly to create, such as large buffers and decompression contexts, for their next use.
//!
//! Must never: hold more than its limit, or pass a value from one simulation to another.

use std::collections::VecDeque;
use std::sync::{Mutex, MutexGuard, PoisonError};

use super::clock;

/// Idle values, bounded in bytes. The oldest give way to new ones.
#[derive(Debug)]
pub struct Pool<T> {
    idle: Mutex<Idle<T>>,
}

#[derive(Debug)]
struct Idle<T> {
    /// Each value with its size, oldest first.
    values: VecDeque<(T, usize)>,
    bytes: usize,
    max_bytes: usize,
    /// How many of the oldest values have been idle since [`Pool::free_unused`] was last called.
    unused: usize,
}

impl<T> Idle<T> {
    fn remove(&mut self, at: usize) -> Option<T> {
        let (value, bytes) = self.values.remove(at)?;
        self.bytes -= bytes;
        self.unused -= usize::from(at < self.unused);
        Some(value)
    }

    fn keep_to_limit(&mut self) {
        while self.bytes > self.max_bytes && self.remove(0).is_some() {}
    }
}

impl<T> Pool<T> {
    /// Creates an empty pool.
    pub const fn new(max_bytes: usize) -> Self {
        Self { idle: Mutex::new(Idle { values: VecDeque::new(), bytes: 0, max_bytes, unused: 0 }) }
    }

    /// Replaces the limit.
    pub fn set_limit(&self, max_bytes: usize) {
        let Some(mut idle) = self.lock() else { return };
        idle.max_bytes = max_bytes;
        idle.keep_to_limit();
    }

    /// Takes the newest value that fits, since that is the most likely to be in the CPU's caches.
    pub fn take(&self, fits: impl Fn(&T) -> bool) -> Option<T> {
        let mut idle = self.lock()?;
        let at = idle.values.iter().rposition(|(value, _)| fits(value))?;
        idle.remove(at)
    }

    /// Adds a value that occupies this many bytes, or drops it if it exceeds the whole limit.
    pub fn put(&self, value: T, bytes: usize) {
        let Some(mut idle) = self.lock().filter(|idle| bytes <= idle.max_bytes) else { return };
        idle.values.push_back((value, bytes));
        idle.bytes += bytes;
        idle.keep_to_limit();
    }

    /// Drops the values that have been idle since the last call.
    pub fn free_unused(&self) {
        let Some(mut idle) = self.lock() else { return };
        while idle.unused > 0 && idle.remove(0).is_some() {}
        idle.unused = idle.values.len();
    }

    /// Returns `None` in a simulation.
    fn lock(&self) -> Option<MutexGuard<'_, Idle<T>>> {
        (!clock::is_simulated()).then(|| self.idle.lock().unwrap_or_else(PoisonError::into_inner))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_newest_values_stay_within_the_limit() {
        let pool = Pool::new(100);
        for (value, bytes) in [('a', 40), ('b', 40), ('c', 30), ('d', 30), ('e', 101)] {
            pool.put(value, bytes);
        }
        assert_eq!(pool.take(|value| *value == 'c'), Some('c'));
        pool.put('f', 30);
        assert_eq!(std::iter::from_fn(|| pool.take(|_| true)).collect::<String>(), "fdb");
    }

    #[test]
    fn a_value_is_freed_after_a_whole_period_without_use() {
        let pool = Pool::new(100);
        "abc".chars().for_each(|value| pool.put(value, 10));
        pool.free_unused();
        pool.put(pool.take(|value| *value == 'b').unwrap(), 10);
        pool.put('d', 10);
        pool.free_unused();
        assert_eq!(std::iter::from_fn(|| pool.take(|_| true)).collect::<String>(), "db");
    }
}
