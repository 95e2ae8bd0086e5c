//! Keeps values that are costly to create, such as large buffers and decompression contexts, for their next use.
//!
//! Must never: hold more than its limit, or pass a value from one simulation to another.

use std::collections::VecDeque;
use std::sync::{Mutex, MutexGuard, PoisonError};

use super::clock;

/// Idle values, bounded in bytes. The oldest give way to new ones.
#[derive(Debug)]
pub struct Pool<T> {
    max_bytes: usize,
    idle: Mutex<Idle<T>>,
}

#[derive(Debug)]
struct Idle<T> {
    /// Each value with its size, oldest first.
    values: VecDeque<(T, usize)>,
    bytes: usize,
}

impl<T> Pool<T> {
    /// Creates an empty pool.
    pub const fn new(max_bytes: usize) -> Self {
        Self { max_bytes, idle: Mutex::new(Idle { values: VecDeque::new(), bytes: 0 }) }
    }

    /// Takes the newest value that fits, since that is the most likely to be in the CPU's caches.
    pub fn take(&self, fits: impl Fn(&T) -> bool) -> Option<T> {
        let mut idle = self.lock()?;
        let at = idle.values.iter().rposition(|(value, _)| fits(value))?;
        let (value, bytes) = idle.values.remove(at)?;
        idle.bytes -= bytes;
        Some(value)
    }

    /// Adds a value that occupies this many bytes, or drops it if it exceeds the whole limit.
    pub fn put(&self, value: T, bytes: usize) {
        let Some(mut idle) = self.lock().filter(|_| bytes <= self.max_bytes) else { return };
        idle.values.push_back((value, bytes));
        idle.bytes += bytes;
        while idle.bytes > self.max_bytes
            && let Some((_, freed)) = idle.values.pop_front()
        {
            idle.bytes -= freed;
        }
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
}
