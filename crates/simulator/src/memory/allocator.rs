//! The program's allocator: mimalloc, and a count of the live bytes of each thread by size.
//!
//! A simulation runs on one thread, so counting takes one addition and no atomic operation. The `cap` crate
//! would take four of those for each block, in every mode, and does not count by size.
//!
//! Must never: allocate or panic while it counts.

#![allow(unsafe_code, reason = "`GlobalAlloc` is an unsafe trait; every call is passed on unchanged")]

use std::alloc::{GlobalAlloc, Layout};
use std::cell::Cell;
use std::ops::Sub;

use mimalloc::MiMalloc;

/// Sizes are rounded up to a multiple of this, up to [`MAX_SMALL`]. Larger ones are rounded up to a power of two.
const GRANULE: usize = 8;
const MAX_SMALL: usize = 2048;
const SMALL_CLASSES: usize = MAX_SMALL / GRANULE + 1;
const CLASSES: usize = SMALL_CLASSES + usize::BITS as usize;

thread_local! {
    static LIVE: [Cell<i64>; CLASSES] = const { [const { Cell::new(0) }; CLASSES] };
}

/// The allocator.
pub struct CountingAllocator;

fn class_of(size: usize) -> usize {
    if size <= MAX_SMALL { size.div_ceil(GRANULE) } else { SMALL_CLASSES + (size - 1).ilog2() as usize }
}

fn largest_size(class: usize) -> usize {
    if class < SMALL_CLASSES { class * GRANULE } else { 2 << (class - SMALL_CLASSES) }
}

fn count(size: usize, blocks: i64) {
    LIVE.with(|live| live[class_of(size)].update(|bytes| bytes.wrapping_add(blocks * size as i64)));
}

// SAFETY: mimalloc gets the caller's arguments, and the caller gets its results.
unsafe impl GlobalAlloc for CountingAllocator {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        count(layout.size(), 1);
        unsafe { MiMalloc.alloc(layout) }
    }

    unsafe fn alloc_zeroed(&self, layout: Layout) -> *mut u8 {
        count(layout.size(), 1);
        unsafe { MiMalloc.alloc_zeroed(layout) }
    }

    unsafe fn realloc(&self, block: *mut u8, layout: Layout, size: usize) -> *mut u8 {
        count(layout.size(), -1);
        count(size, 1);
        unsafe { MiMalloc.realloc(block, layout, size) }
    }

    unsafe fn dealloc(&self, block: *mut u8, layout: Layout) {
        count(layout.size(), -1);
        unsafe { MiMalloc.dealloc(block, layout) }
    }
}

/// Requested bytes, by the size of their blocks.
#[derive(Clone)]
pub struct Heap([i64; CLASSES]);

impl Heap {
    /// The bytes that this thread has allocated and not freed.
    pub fn live() -> Self {
        Self(LIVE.with(|live| live.each_ref().map(Cell::get)))
    }

    pub fn bytes(&self) -> i64 {
        self.0.iter().sum()
    }

    /// The largest block size and the bytes of each class that has any, in descending order of bytes.
    pub fn by_size(&self) -> Vec<(usize, i64)> {
        let classes = self.0.iter().enumerate().filter(|(_, bytes)| **bytes > 0);
        let mut sizes: Vec<_> = classes.map(|(class, bytes)| (largest_size(class), *bytes)).collect();
        sizes.sort_by_key(|(_, bytes)| -bytes);
        sizes
    }
}

impl Sub<&Heap> for Heap {
    type Output = Self;

    fn sub(self, other: &Self) -> Self {
        Self(std::array::from_fn(|class| self.0[class] - other.0[class]))
    }
}

#[cfg(test)]
mod tests {
    use std::hint::black_box;

    use super::*;

    #[test]
    fn blocks_count_until_they_are_freed() {
        let before = Heap::live();
        let (small, mut large) = black_box((vec![0_u8; 20], vec![1_u8; 100]));
        large.reserve_exact(2900);
        assert_eq!((Heap::live() - &before).by_size(), [(4096, 3000), (24, 20)]);
        drop(black_box((small, large)));
        assert_eq!((Heap::live() - &before).bytes(), 0);
    }
}
