//! Decides how long durable entries stay in memory, where readers get them without a copy.
//!
//! Every entry first stays in the *window*, in the buffers in which it arrived. If a consumer of its group has
//! lately lagged behind the window, the entry then moves to the *lag cache*. It is copied for that, unless it fills
//! most of its buffer. A part of the space that lagging consumers leave holds entries of the groups that this
//! node leads, for consumers that are yet to come. These also stay in a buffer that they share with a few others.
//! A follower without consumers takes no memory there.
//! Entries of *pinned* groups move to a third queue, and stay there at any age. Each queue counts a buffer once and in full.
//!
//! Must never: admit an entry that was read from the disk. A replay of old entries would displace the new ones.

use std::collections::{HashMap, VecDeque};
use std::sync::Arc;
use std::time::{Duration, Instant};

use chronik_util::buffers::{self, Allocation};
use chronik_util::invariant;
use smallvec::SmallVec;

use super::group::Group;
use super::{Body, Options};

/// How long a group's entries move to the lag cache after a lagging read, and how long they stay there at most.
pub const MAX_LAG: Duration = Duration::from_mins(1);
/// The approximate memory for an entry beside its body, in bytes.
pub const ENTRY_OVERHEAD: u64 = 256;
/// The share of its buffer that an entry must fill to stay there, if the rest may be of no use.
const MIN_PERCENT_ALONE: usize = 80;
/// The same if the rest of the request is cached for as long. A slow client's response keeps the whole buffer alive,
/// although only the entry counts towards its budget.
const MIN_PERCENT_LED: usize = 12;

/// The durable entries that are in memory. The groups hold the entries; this has their order and size.
#[derive(Default)]
pub struct Cache {
    window: Fifo,
    lag: Fifo,
    /// The entries that are in the lag cache only because this node leads their groups.
    led: Fifo,
    pinned: Fifo,
    /// The buffer of the last entry of the present flush, which probably has the next one too.
    last_buffer: Option<Allocation>,
}

#[derive(Default)]
struct Fifo {
    appends: VecDeque<Append>,
    /// The buffers that the appends share, each with the number of its uses.
    shared: HashMap<Allocation, usize>,
    bytes: u64,
}

/// Entries of one group, up to and including an index.
struct Append {
    group: Arc<Group>,
    upto: u64,
    memory: Memory,
    added: Instant,
}

/// The memory that entries keep alive.
#[derive(Default)]
struct Memory {
    own_bytes: u64,
    shared: SmallVec<Allocation, 1>,
}

impl Memory {
    /// Adds a body that leaves the window. It is copied, unless each of its chunks fills `min_percent` of its buffer.
    fn retain(&mut self, body: &mut Body, min_percent: usize) {
        self.own_bytes += ENTRY_OVERHEAD;
        let filled = body.chunks().iter().map(|chunk| {
            buffers::around(chunk).filter(|buffer| 100 * chunk.len() >= min_percent * buffer.capacity)
        });
        if let Some(filled) = filled.collect::<Option<SmallVec<Allocation, 1>>>() {
            return self.shared.extend(filled);
        }
        let (copy, capacity) = buffers::gather(body.chunks());
        self.own_bytes += capacity as u64;
        *body = copy.into();
    }
}

impl Cache {
    /// Adds the entries of a flush up to `upto`, which have become durable. The rest of their buffers counts too: it may
    /// have batches that were rejected, forwarded or rewritten.
    pub fn add<'a>(
        &mut self,
        group: Arc<Group>,
        upto: u64,
        bodies: impl Iterator<Item = &'a Body>,
        now: Instant,
    ) {
        let mut memory = Memory::default();
        for body in bodies {
            memory.own_bytes += ENTRY_OVERHEAD;
            for chunk in body.chunks() {
                self.last_buffer =
                    self.last_buffer.filter(|last| last.contains(chunk)).or_else(|| buffers::around(chunk));
                match self.last_buffer {
                    Some(buffer) if memory.shared.last() == Some(&buffer) => {}
                    Some(buffer) => memory.shared.push(buffer),
                    None => memory.own_bytes += chunk.len() as u64,
                }
            }
        }
        self.window.push(Append { group, upto, memory, added: now });
    }

    /// The size that the limits apply to. It includes entries that their groups have dropped before their turn.
    pub fn bytes(&self) -> u64 {
        self.window.bytes + self.lag.bytes + self.led.bytes + self.pinned.bytes
    }

    /// Ends a flush. Drops the oldest entries from memory until the others are within the limits.
    pub fn evict(&mut self, options: &Options, now: Instant) {
        self.last_buffer = None;
        let is_recent = |time: Instant| now.duration_since(time) < MAX_LAG;
        while self.window.bytes > options.cache_bytes
            && let Some(oldest) = self.window.pop()
        {
            let mut log = oldest.group.lock();
            let lags = log.lagged_at.is_some_and(is_recent);
            let is_pinned = log.is_pinned;
            if is_pinned || lags || (log.led_at.is_some_and(is_recent) && options.leader_cache_bytes > 0) {
                let min_percent = if is_pinned || lags { MIN_PERCENT_ALONE } else { MIN_PERCENT_LED };
                let mut memory = Memory::default();
                log.move_to_lag_cache(oldest.upto, |body| memory.retain(body, min_percent));
                drop(log);
                memory.own_bytes = memory.own_bytes.max(ENTRY_OVERHEAD);
                let fifo = match () {
                    () if is_pinned => &mut self.pinned,
                    () if lags => &mut self.lag,
                    () => &mut self.led,
                };
                fifo.push(Append { memory, added: now, ..oldest });
            } else {
                log.evict(oldest.upto);
            }
        }
        invariant!(
            self.window.bytes <= options.cache_bytes,
            "the WAL's cache counts {} bytes after an eviction to {}",
            self.window.bytes,
            options.cache_bytes
        );
        self.pinned.evict(options.cache_bytes, |_| true);
        self.lag.evict(options.lag_cache_bytes, is_recent);
        self.led.evict(options.leader_cache_bytes.min(options.lag_cache_bytes - self.lag.bytes), is_recent);
    }
}

impl Fifo {
    fn evict(&mut self, limit: u64, may_stay: impl Fn(Instant) -> bool) {
        while let Some(added) = self.appends.front().map(|oldest| oldest.added)
            && (self.bytes > limit || !may_stay(added))
            && let Some(oldest) = self.pop()
        {
            oldest.group.lock().evict(oldest.upto);
        }
    }

    fn push(&mut self, append: Append) {
        self.bytes += append.memory.own_bytes;
        for buffer in &append.memory.shared {
            let uses = self.shared.entry(*buffer).or_default();
            self.bytes += if *uses == 0 { buffer.capacity as u64 } else { 0 };
            *uses += 1;
        }
        self.appends.push_back(append);
    }

    fn pop(&mut self) -> Option<Append> {
        release_spare(&mut self.appends);
        let oldest = self.appends.pop_front()?;
        self.bytes -= oldest.memory.own_bytes;
        for buffer in &oldest.memory.shared {
            if let Some(uses) = self.shared.get_mut(buffer).filter(|uses| **uses > 1) {
                *uses -= 1;
            } else {
                self.shared.remove(buffer);
                self.bytes -= buffer.capacity as u64;
            }
        }
        if self.appends.is_empty() {
            self.shared.shrink_to_fit();
        }
        Some(oldest)
    }
}

/// Frees the memory of a queue that was much longer before.
pub fn release_spare<T>(queue: &mut VecDeque<T>) {
    if queue.capacity() > 4 * queue.len().max(4) {
        queue.shrink_to(2 * queue.len());
    }
}
