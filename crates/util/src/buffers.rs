//! Reuses the large buffers in which records arrive and are cached.
//!
//! The allocator returns such a buffer to the kernel soon after it is freed, so each page of the next one
//! costs a fault and is cleared.
//!
//! Must never: reuse a buffer while a slice of it exists, or expose its earlier content.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::sync::{Mutex, MutexGuard, PoisonError};

use bytes::Bytes;

use super::clock;
use super::pool::Pool;

/// The allocator reuses smaller buffers by itself, and larger ones are rare.
const POOLED_BYTES: RangeInclusive<usize> = 128 << 10..=4 << 20;

static IDLE: Pool<Vec<u8>> = Pool::new(16 << 20);
/// The capacity of each [`SharedBuffer`], by its address.
static CAPACITIES: Mutex<BTreeMap<usize, usize>> = Mutex::new(BTreeMap::new());

struct SharedBuffer(Vec<u8>);

/// Returns an empty buffer with a capacity of `size` bytes, or up to an eighth more.
pub fn with_capacity(size: usize) -> Vec<u8> {
    if !is_pooled(size) {
        return Vec::with_capacity(size);
    }
    // Rounded up, so that the buffer also fits a slightly larger successor.
    let create = || Vec::with_capacity(size.next_multiple_of(size.next_power_of_two() / 64));
    IDLE.take(|buffer| (size..=size + size / 8).contains(&buffer.capacity())).unwrap_or_else(create)
}

/// Makes a buffer immutable. It is reused when its last slice is dropped.
pub fn share(buffer: Vec<u8>) -> Bytes {
    if !is_pooled(buffer.capacity()) {
        return buffer.into();
    }
    capacities().insert(buffer.as_ptr().addr(), buffer.capacity());
    Bytes::from_owner(SharedBuffer(buffer))
}

/// The memory that a slice keeps alive, if the slice is large and its buffer came from [`share`].
pub fn capacity_around(slice: &[u8]) -> Option<usize> {
    let address = is_pooled(slice.len()).then(|| slice.as_ptr().addr())?;
    let (&start, &capacity) = capacities().range(..=address).next_back()?;
    (address < start + capacity).then_some(capacity)
}

fn is_pooled(size: usize) -> bool {
    POOLED_BYTES.contains(&size) && !clock::is_simulated()
}

fn capacities() -> MutexGuard<'static, BTreeMap<usize, usize>> {
    CAPACITIES.lock().unwrap_or_else(PoisonError::into_inner)
}

impl AsRef<[u8]> for SharedBuffer {
    fn as_ref(&self) -> &[u8] {
        &self.0
    }
}

impl Drop for SharedBuffer {
    fn drop(&mut self) {
        let mut buffer = std::mem::take(&mut self.0);
        let capacity = buffer.capacity();
        capacities().remove(&buffer.as_ptr().addr());
        buffer.clear();
        IDLE.put(buffer, capacity);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_buffer_is_reused_empty_after_its_last_slice_and_only_for_a_similar_size() {
        const SIZE: usize = 1 << 20;
        let mut buffer = with_capacity(SIZE);
        buffer.resize(SIZE, 7);
        let address = buffer.as_ptr();
        let slice = share(buffer).slice(SIZE / 2..);
        assert_eq!((capacity_around(&slice), capacity_around(&vec![7; SIZE])), (Some(SIZE), None));
        let other = with_capacity(SIZE);
        assert_ne!(other.as_ptr(), address);
        drop(slice);
        let smaller = with_capacity(SIZE / 2);
        assert_ne!(smaller.as_ptr(), address);
        let reused = with_capacity(SIZE - 1000);
        assert_eq!((reused.as_ptr(), reused.len()), (address, 0));
    }
}
