//! Reuses the large buffers in which records arrive and are cached, and finds the buffer that a slice keeps alive.
//!
//! The allocator returns such a buffer to the kernel soon after it is freed, so each page of the next one
//! costs a fault and is cleared.
//!
//! Must never: reuse a buffer while a slice of it exists.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::sync::{Mutex, MutexGuard, PoisonError};

use bytes::Bytes;

use super::clock;
use super::pool::Pool;

/// The allocator reuses smaller buffers by itself, and larger ones are rare.
const POOLED_BYTES: RangeInclusive<usize> = 128 << 10..=8 << 20;
/// [`around`] does not find smaller buffers, which saves their registration.
const MIN_REGISTERED_BYTES: usize = 4 << 10;

static IDLE: Pool<Vec<u8>> = Pool::new(16 << 20);
/// The capacity of each [`SharedBuffer`], by its address.
static CAPACITIES: Mutex<BTreeMap<usize, usize>> = Mutex::new(BTreeMap::new());

struct SharedBuffer(Vec<u8>);

/// The memory of a buffer. Two buffers that exist at the same time have different ones.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Allocation {
    address: usize,
    /// Its size in bytes.
    pub capacity: usize,
}

impl Allocation {
    /// Whether the slice begins in this memory.
    pub fn contains(self, slice: &[u8]) -> bool {
        !slice.is_empty() && (self.address..self.address + self.capacity).contains(&slice.as_ptr().addr())
    }
}

/// Returns an empty buffer with a capacity of `size` bytes, or up to an eighth more.
pub fn with_capacity(size: usize) -> Vec<u8> {
    let mut buffer = take(size);
    buffer.clear();
    buffer
}

/// Returns a buffer of `len` bytes without clearing it. It may contain other clients' records, so the caller must
/// overwrite every byte that it passes on.
pub fn for_overwriting(len: usize) -> Vec<u8> {
    let mut buffer = take(len);
    buffer.resize(len, 0);
    buffer
}

fn take(size: usize) -> Vec<u8> {
    if !POOLED_BYTES.contains(&size) || clock::is_simulated() {
        return Vec::with_capacity(size);
    }
    // Rounded up, so that the buffer also fits a slightly larger successor.
    let create = || Vec::with_capacity(size.next_multiple_of(size.next_power_of_two() / 64));
    IDLE.take(|buffer| (size..=size + size / 8).contains(&buffer.capacity())).unwrap_or_else(create)
}

/// Makes a buffer immutable. It is reused when its last slice is dropped.
pub fn share(buffer: Vec<u8>) -> Bytes {
    if buffer.capacity() < MIN_REGISTERED_BYTES {
        return buffer.into();
    }
    capacities().insert(buffer.as_ptr().addr(), buffer.capacity());
    Bytes::from_owner(SharedBuffer(buffer))
}

/// Returns a copy of the chunks in one buffer, and the capacity of that buffer.
pub fn gather(chunks: &[Bytes]) -> (Bytes, usize) {
    let mut copy = with_capacity(chunks.iter().map(Bytes::len).sum());
    for chunk in chunks {
        copy.extend_from_slice(chunk);
    }
    let capacity = copy.capacity();
    (if POOLED_BYTES.contains(&capacity) { share(copy) } else { copy.into() }, capacity)
}

/// The memory that a slice keeps alive, if its buffer came from [`share`] and is not small.
pub fn around(slice: &[u8]) -> Option<Allocation> {
    let (&address, &capacity) = capacities().range(..=slice.as_ptr().addr()).next_back()?;
    Some(Allocation { address, capacity }).filter(|buffer| buffer.contains(slice))
}

/// Sets the most bytes of idle buffers in this process.
pub fn limit_idle(max_bytes: usize) {
    IDLE.set_limit(max_bytes);
}

/// Frees the buffers that have been idle since the last call.
pub fn free_unused() {
    IDLE.free_unused();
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
        let buffer = std::mem::take(&mut self.0);
        let capacity = buffer.capacity();
        capacities().remove(&buffer.as_ptr().addr());
        if POOLED_BYTES.contains(&capacity) {
            IDLE.put(buffer, capacity);
        }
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
        let other = with_capacity(SIZE);
        assert_ne!(other.as_ptr(), address);
        drop(slice);
        let smaller = with_capacity(SIZE / 2);
        assert_ne!(smaller.as_ptr(), address);
        let reused = with_capacity(SIZE - 1000);
        assert_eq!((reused.as_ptr(), reused.len()), (address, 0));
    }

    #[test]
    fn a_buffer_for_overwriting_is_not_cleared_again() {
        const SIZE: usize = 3 << 20;
        let mut buffer = for_overwriting(SIZE - 10);
        buffer.fill(7);
        drop(share(buffer));
        let reused = for_overwriting(SIZE);
        assert_eq!((reused.len(), reused[0], reused[SIZE - 1]), (SIZE, 7, 0));
    }

    #[test]
    fn every_slice_of_a_large_shared_buffer_leads_to_it() {
        const SIZE: usize = 50_000;
        let shared = share(vec![7; SIZE]);
        let (first, last) = (around(&shared[..1]), around(&shared[SIZE - 1..]));
        assert_eq!((first.map(|it| it.capacity), last), (Some(SIZE), first));
        for other in [&vec![7; SIZE][..], &share(vec![7; 1000]), &shared[..0]] {
            assert_eq!(around(other), None);
        }
    }
}
