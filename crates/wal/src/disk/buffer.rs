//! The memory into which consumers' entries are read: a bounded pool of huge pages, and the heap beyond it.
//!
//! The kernel pins a huge page for a direct read in one step, and passes it to the disk as one piece. A buffer of any
//! size fits the pool, so a response causes no page faults whatever the sizes of its partitions are.
//!
//! Must never: lend a byte to two buffers at the same time, or map more than its limit.

use std::collections::BTreeMap;
use std::ops::{Deref, DerefMut, Range};
use std::sync::Arc;

use bytes::Bytes;
use chronik_util::{buffers, clock};
use memmap2::{MmapMut, MmapRaw};
use parking_lot::Mutex;

use super::system;
use crate::file;

const PAGE: usize = file::PAGE as usize;
const HUGE_PAGE: usize = 2 << 20;
/// The pool grows and shrinks by this many bytes. A larger buffer is on the heap.
const ARENA_BYTES: usize = 4 * HUGE_PAGE;

/// Memory for a read. It may contain other clients' records, so only bytes that were read into it may be passed on.
pub struct Buffer(Memory);

enum Memory {
    Pooled(Lease),
    /// A part of the vector.
    Heap(Vec<u8>, Range<usize>),
}

impl Buffer {
    /// Makes it immutable. Its memory is reused when the last slice is dropped.
    pub(crate) fn share(self) -> Bytes {
        match self.0 {
            Memory::Pooled(lease) => Bytes::from_owner(lease),
            Memory::Heap(bytes, part) => buffers::share(bytes).slice(part),
        }
    }
}

impl From<Vec<u8>> for Buffer {
    fn from(bytes: Vec<u8>) -> Self {
        let all = 0..bytes.len();
        Self(Memory::Heap(bytes, all))
    }
}

impl Deref for Buffer {
    type Target = [u8];

    fn deref(&self) -> &[u8] {
        match &self.0 {
            Memory::Pooled(lease) => lease.as_ref(),
            Memory::Heap(bytes, part) => &bytes[part.clone()],
        }
    }
}

impl DerefMut for Buffer {
    fn deref_mut(&mut self) -> &mut [u8] {
        match &mut self.0 {
            Memory::Pooled(lease) => lease.as_mut(),
            Memory::Heap(bytes, part) => &mut bytes[part.clone()],
        }
    }
}

/// Lends buffers that begin at a page boundary.
pub struct BufferPool {
    max_arenas: usize,
    /// Locked while an arena is mapped, which may take long. Returning a buffer does not need this lock.
    arenas: Mutex<Vec<Arc<Arena>>>,
}

impl BufferPool {
    /// Returns a pool of up to `max_bytes`, which has no memory yet.
    pub fn new(max_bytes: u64) -> Self {
        Self { max_arenas: max_bytes as usize / ARENA_BYTES, arenas: Mutex::default() }
    }

    /// Returns a buffer of `len` bytes, from the heap if the pool has no space.
    pub fn take(&self, len: usize) -> Buffer {
        self.lend(len, usize::MAX).unwrap_or_else(|| {
            let bytes = buffers::for_overwriting(len + PAGE);
            let start = bytes.as_ptr().addr().wrapping_neg() % PAGE;
            Buffer(Memory::Heap(bytes, start..start + len))
        })
    }

    /// Returns a buffer of `len` bytes, if that leaves half of the pool free.
    pub fn take_spare(&self, len: usize) -> Option<Buffer> {
        self.lend(len, self.max_arenas * ARENA_BYTES / 2)
    }

    fn lend(&self, len: usize, max_lent: usize) -> Option<Buffer> {
        let mut arenas = self.arenas.lock();
        let lent: usize = arenas.iter().map(|arena| arena.leases.lock().bytes).sum();
        if !(1..=ARENA_BYTES).contains(&len) || lent + len > max_lent {
            return None;
        }
        // The first arenas are preferred, so that the others become idle.
        let mut lease = arenas.iter().find_map(|arena| arena.lend(len));
        if lease.is_none() && arenas.len() < self.max_arenas {
            let arena = Arc::new(Arena::map()?);
            lease = arena.lend(len);
            arenas.push(arena);
        }
        lease.map(|lease| Buffer(Memory::Pooled(lease)))
    }

    /// Unmaps the memory that has been idle since the last call. Does not wait for other threads.
    pub fn free_unused(&self) {
        let Some(mut arenas) = self.arenas.try_lock() else { return };
        arenas.retain(|arena| {
            let mut leases = arena.leases.lock();
            leases.bytes > 0 || !std::mem::replace(&mut leases.is_idle, true)
        });
    }

    /// The bytes that are mapped, and those that are lent.
    #[cfg(test)]
    pub fn usage(&self) -> (usize, usize) {
        let arenas = self.arenas.lock();
        (arenas.len() * ARENA_BYTES, arenas.iter().map(|arena| arena.leases.lock().bytes).sum())
    }
}

struct Arena {
    map: MmapRaw,
    leases: Mutex<Leases>,
}

struct Leases {
    /// The part of the map that is lent out.
    bounds: Range<usize>,
    /// The end of each lease, by its start. Both are at page boundaries, and no two leases overlap.
    ends: BTreeMap<usize, usize>,
    bytes: usize,
    /// Whether nothing was lent since [`BufferPool::free_unused`] found the arena empty.
    is_idle: bool,
}

impl Arena {
    fn map() -> Option<Self> {
        let mut map = MmapMut::map_anon(ARENA_BYTES + HUGE_PAGE).ok()?;
        let start = map.as_ptr().addr().wrapping_neg() % HUGE_PAGE;
        let bounds = start..start + ARENA_BYTES;
        if !clock::is_simulated() {
            // This fails on a kernel without huge pages.
            bounds
                .clone()
                .step_by(HUGE_PAGE)
                .for_each(|page| drop(system::allocate_huge_page(&mut map, page)));
        }
        let leases = Leases { bounds, ends: BTreeMap::new(), bytes: 0, is_idle: false };
        Some(Self { map: map.into(), leases: Mutex::new(leases) })
    }

    /// Lends the first gap that has `len` bytes, which must not be 0.
    fn lend(self: &Arc<Self>, len: usize) -> Option<Lease> {
        let (mut leases, size) = (self.leases.lock(), len.next_multiple_of(PAGE));
        let gap_starts = std::iter::once(&leases.bounds.start).chain(leases.ends.values());
        let gap_ends = leases.ends.keys().chain([&leases.bounds.end]);
        let (&start, _) = gap_starts.zip(gap_ends).find(|(start, end)| *end - *start >= size)?;
        leases.ends.insert(start, start + size);
        leases.bytes += size;
        leases.is_idle = false;
        Some(Lease { arena: self.clone(), start, len })
    }
}

/// The exclusive right to a part of an arena.
struct Lease {
    arena: Arc<Arena>,
    start: usize,
    len: usize,
}

#[expect(
    unsafe_code,
    reason = "no safe library divides a mapping among owners and unmaps it after the last one"
)]
impl AsRef<[u8]> for Lease {
    fn as_ref(&self) -> &[u8] {
        // SAFETY: The range lies in an anonymous mapping, which is initialised and which `arena` keeps alive. No other
        // lease overlaps it, and this one is not borrowed mutably.
        unsafe { std::slice::from_raw_parts(self.arena.map.as_ptr().add(self.start), self.len) }
    }
}

#[expect(unsafe_code, reason = "as for `AsRef`")]
impl AsMut<[u8]> for Lease {
    fn as_mut(&mut self) -> &mut [u8] {
        // SAFETY: As in `as_ref`, and this borrow of the lease is exclusive.
        unsafe { std::slice::from_raw_parts_mut(self.arena.map.as_mut_ptr().add(self.start), self.len) }
    }
}

impl Drop for Lease {
    fn drop(&mut self) {
        let mut leases = self.arena.leases.lock();
        leases.ends.remove(&self.start);
        leases.bytes -= self.len.next_multiple_of(PAGE);
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const LIMIT: usize = 2 * ARENA_BYTES;

    #[test]
    fn memory_is_reused_for_any_size_after_the_last_slice_and_unmapped_when_idle() {
        let pool = BufferPool::new(LIMIT as u64);
        let slice = pool.take(1 << 20).share().slice(10..20);
        let address = slice.as_ptr().addr() - 10;
        pool.free_unused();
        pool.free_unused();
        assert_ne!(pool.take(1).as_ptr().addr(), address);
        drop(slice);
        for len in [200_000, ARENA_BYTES, 1] {
            pool.free_unused();
            assert_eq!(pool.take(len).as_ptr().addr(), address);
        }
        pool.free_unused();
        assert_eq!(pool.usage(), (ARENA_BYTES, 0));
        pool.free_unused();
        assert_eq!(pool.usage(), (0, 0));
    }

    #[test]
    fn spare_buffers_take_half_of_the_pool_and_others_continue_on_the_heap() {
        let pool = BufferPool::new(LIMIT as u64);
        let _half = pool.take_spare(ARENA_BYTES).unwrap();
        assert!(pool.take_spare(1).is_none());
        let others = [ARENA_BYTES + 1, ARENA_BYTES, 1].map(|len| pool.take(len));
        assert_eq!(others.each_ref().map(|it| matches!(it.0, Memory::Pooled(_))), [false, true, false]);
        assert_eq!(pool.usage(), (LIMIT, LIMIT));
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(32))]

        #[test]
        fn buffers_are_aligned_and_never_overlap(
            steps in prop::collection::vec((prop_oneof![0..3 * PAGE, 0..3_usize << 20], 0..12_usize), 1..60),
        ) {
            let (pool, mut slots) = (BufferPool::new(LIMIT as u64), BTreeMap::new());
            for (len, slot) in steps {
                let buffer = pool.take(len);
                let new = buffer.as_ptr_range();
                prop_assert_eq!((buffer.len(), new.start.addr() % PAGE), (len, 0));
                let mut others = slots.values().map(|other: &Buffer| other.as_ptr_range());
                prop_assert!(others.all(|other| other.end <= new.start || new.end <= other.start));
                slots.insert(slot, buffer);
            }
            slots.clear();
            prop_assert!(matches!(pool.usage(), (..=LIMIT, 0)));
        }
    }
}
