//! Reads entries from the files for consumers, which continue where they have stopped.
//!
//! Long runs are read as [blocks](block), with direct I/O: filling the page cache costs more CPU time than the rest of
//! a fetch, and displaces other pages. The blocks of the next fetch are loaded while the consumer receives the present one.
//!
//! Short runs pass through the page cache ([`read`](crate::read)). Their pages also serve other groups, and the disk needs
//! many of their requests at once. So do long runs while several consumers read the same records ([`history`]).
//!
//! Either way, a large fetch verifies only its first entry, and gets a [stream] of the others.
//!
//! A failure has no effect here. The caller repeats the read in the ordinary way, which finds moved entries and reports
//! damage.
//!
//! Must never: return an entry from another place than the index names now, or wait for the disk with the lock held.

mod block;
mod history;
mod stream;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::Mutex;

use self::block::{Block, Frame};
use self::history::{ACTIVE_TIME, History};
pub use self::stream::EntryStream;
use crate::disk::BufferPool;
use crate::extent::Located;
use crate::read::{Planned, Reading, Run, read_runs, split};
use crate::segment::is_sealed;
use crate::{Entry, GroupId, GroupLog, Options, Wal};

/// The most threads that load blocks ahead. No request waits for them, so nothing else limits them.
pub const MAX_LOADS: usize = 8;
/// How long a group's consumers get no stream after one has failed. Its client has lost its connection, and a complete read
/// gives it the entries before the fault, and then an error.
const STREAM_SUSPENSION: Duration = Duration::from_mins(1);

/// How a consumer takes entries.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Delivery {
    /// All are read at once.
    Complete,
    /// Those after the first may be a stream.
    Streamed,
}

/// The entries for a consumer.
#[derive(Debug, Default)]
pub struct Consumed {
    /// The first ones.
    pub entries: Vec<Entry>,
    /// The others.
    pub stream: Option<EntryStream>,
}

impl From<Vec<Entry>> for Consumed {
    fn from(entries: Vec<Entry>) -> Self {
        Self { entries, stream: None }
    }
}

/// What a WAL keeps between the reads of its consumers.
pub struct Consumers {
    /// The memory of the blocks that are loaded ahead, and as far as it suffices, of all other reads.
    pub pool: BufferPool,
    state: Mutex<State>,
}

impl Consumers {
    /// Has no memory yet.
    pub fn new(options: &Options) -> Self {
        Self { pool: BufferPool::new(options.read_buffer_bytes), state: Mutex::default() }
    }
}

#[derive(Default)]
struct State {
    histories: BTreeMap<GroupId, History>,
    /// The blocks that are loaded ahead, by their group and their last index, each with the time at which it expires.
    ahead: BTreeMap<(GroupId, u64), (Arc<Block>, Instant)>,
    /// The threads that are loading such blocks.
    loads: usize,
    /// The groups of which a stream has failed, each with the end of its suspension.
    suspended: BTreeMap<GroupId, Instant>,
}

impl State {
    /// Returns the blocks that have the first of these entries, each with the number of them that it has.
    fn blocks_ahead(&self, group: GroupId, mut planned: &[Planned]) -> Vec<(Arc<Block>, usize)> {
        let mut blocks = Vec::new();
        while let Some(first) = planned.first().and_then(Planned::located)
            && let Some((_, (block, _))) = self
                .ahead
                .range((group, first.header.id.index)..=(group, u64::MAX))
                .next()
                .filter(|(_, (block, _))| block.contains(first))
        {
            let count =
                planned.iter().map_while(Planned::located).take_while(|it| block.contains(it)).count();
            blocks.push((block.clone(), count));
            planned = &planned[count..];
        }
        blocks
    }
}

impl GroupLog {
    /// Reads the planned entries for a consumer. Returns `None` if that fails in any way.
    pub(super) fn consume_planned(&self, mut planned: Vec<Planned>, delivery: Delivery) -> Option<Consumed> {
        let (group, consumers, now) =
            (self.group.id, &self.shared.consumers, self.shared.options.clock.now());
        let (first, last) = (planned.first()?.header(), planned.last()?.header());
        let mut state = consumers.state.lock();
        let history = state.histories.entry(group).or_default();
        history.record(first.base..last.base + u64::from(last.count), now);
        let is_shared = history.is_shared(now);
        let may_stream = delivery == Delivery::Streamed && state.suspended.get(&group) <= Some(&now);
        let ahead = state.blocks_ahead(group, &planned);
        for (block, _) in ahead.iter().filter(|(block, _)| block.indexes.end <= last.id.index + 1) {
            state.ahead.remove(&(group, block.indexes.end - 1));
        }
        drop(state);

        let mut frames = Vec::new();
        let (mut runs, hot) = split(planned.split_off(ahead.iter().map(|(_, count)| count).sum()));
        let mut preloaded = planned.iter().map_while(Planned::located);
        for (block, count) in ahead {
            for place in preloaded.by_ref().take(count) {
                frames.push(block.frame(place)?);
            }
        }
        if !is_shared && self.are_long(&runs) {
            for run in std::mem::take(&mut runs) {
                let (buffer, places) = (consumers.pool.take(Block::buffer_len(&run)), run.entries.clone());
                let block = Block::new(run, buffer);
                places.iter().try_for_each(|place| block.frame(place).map(|frame| frames.push(frame)))?;
            }
        }
        if may_stream && hot.is_empty() && self.is_worth_streaming(&frames, &runs) {
            return self.stream(frames, &runs);
        }
        let mut entries = frames.iter().map(|frame| frame.verify(group)).collect::<Option<Vec<_>>>()?;
        read_runs(group, &runs, self.consumer_reading(), &mut entries).ok()?;
        entries.extend(hot);
        Some(entries.into())
    }

    fn consumer_reading(&self) -> Reading<'_> {
        Reading::Cached(&self.shared.read_ahead, Some(&self.shared.consumers.pool))
    }

    /// Whether the entries after the first need more than one read of a stream. A log with a known fault is not streamed.
    /// Nor are entries whose stream would hold over twice the size of their records, which is all that a response counts.
    fn is_worth_streaming(&self, frames: &[Frame], runs: &[Run]) -> bool {
        let (mut bytes, mut records, mut overhead) = (0, 0, size_of_val(frames));
        for place in places_of(frames, runs).skip(1) {
            bytes += place.end() - place.offset;
            records += if place.header.count > 0 { u64::from(place.header.body_len) } else { 0 };
            overhead += size_of::<Located>();
        }
        bytes > self.shared.options.stream_read_bytes
            && bytes + overhead as u64 <= 2 * records
            && self.damaged_entry().is_none()
    }

    /// Requests the pages of the runs, which follow the frames. Returns the first entry of all, and a stream of the others.
    fn stream(&self, frames: Vec<Frame>, runs: &[Run]) -> Option<Consumed> {
        let mut requested = 0;
        while requested < runs.len() {
            requested += self.shared.read_ahead.request(runs[requested..].iter().map(Run::place));
        }
        let mut entries = Vec::new();
        if let Some(frame) = frames.first() {
            entries.push(frame.verify(self.group.id)?);
        } else {
            let first = runs.first().map(|run| Run::new(run.file.clone(), run.entries[0]));
            read_runs(self.group.id, first.as_slice(), self.consumer_reading(), &mut entries).ok()?;
        }
        let places = places_of(&frames, runs).collect();
        Some(Consumed {
            entries,
            stream: Some(EntryStream::after_first(self.clone(), places, frames.into())),
        })
    }

    /// Loads the planned entries for the consumer that has read those before them. Waits for long runs.
    pub(super) fn consume_planned_ahead(&self, mut planned: Vec<Planned>) {
        let (group, consumers, now) =
            (self.group.id, &self.shared.consumers, self.shared.options.clock.now());
        let Some(&Located { header: first, .. }) = planned.first().and_then(Planned::located) else { return };
        let is_expected =
            |state: &State| state.histories.get(&group).is_some_and(|it| it.expects(first.base));
        let state = consumers.state.lock();
        let loaded = state.blocks_ahead(group, &planned).iter().map(|(_, count)| count).sum();
        let is_shared = state.histories.get(&group).is_some_and(|history| history.is_shared(now));
        let was_expected = is_expected(&state);
        drop(state);

        let (runs, _) = split(planned.split_off(loaded));
        if is_shared || !self.are_long(&runs) {
            // After a block, a short run is usually the beginning of a long one.
            if loaded == 0 {
                self.shared.read_ahead.request(runs.iter().map(Run::place));
            }
            return;
        }
        let prepare = |run: Run| {
            let buffer = consumers.pool.take_spare(Block::buffer_len(&run))?;
            Some(Arc::new(Block::new(run, buffer)))
        };
        let blocks: Vec<_> = runs.into_iter().take_while(|_| was_expected).map_while(prepare).collect();
        let mut state = consumers.state.lock();
        // The consumer may have returned already, and then reads these entries itself.
        if blocks.is_empty() || !is_expected(&state) || state.loads >= MAX_LOADS {
            return;
        }
        state.loads += 1;
        for block in &blocks {
            state.ahead.insert((group, block.indexes.end - 1), (block.clone(), now + ACTIVE_TIME));
        }
        drop(state);
        for block in blocks {
            block.load();
        }
        consumers.state.lock().loads -= 1;
    }

    /// Whether these runs are read as blocks. The newest file is not, because direct reads would contend with the writer.
    fn are_long(&self, runs: &[Run]) -> bool {
        let (bytes, gaps) =
            runs.iter().fold((0, 0), |(bytes, gaps), run| (bytes + run.len() as u64, gaps + run.gaps));
        let tail = self.shared.tail_file();
        bytes >= self.shared.options.long_run_bytes * runs.len() as u64
            && gaps <= bytes / 8
            && runs.iter().all(|run| !run.file.rejects_direct_reads())
            && runs.iter().all(|run| is_sealed(run.file.seq, tail) && run.bytes.end <= run.file.len())
    }
}

fn places_of(frames: &[Frame], runs: &[Run]) -> impl Iterator<Item = Located> {
    frames.iter().map(|frame| frame.place).chain(runs.iter().flat_map(|run| run.entries.iter().copied()))
}

impl Wal {
    /// Frees the entries that were loaded for consumers that have not returned, and the buffers that have been idle
    /// since the last call. Call it every few seconds.
    pub fn free_idle_buffers(&self) {
        let (consumers, now) = (&self.inner.shared.consumers, self.inner.shared.options.clock.now());
        let mut state = consumers.state.lock();
        state.histories.retain(|_, history| history.expire(now));
        state.suspended.retain(|_, until| now < *until);
        state.ahead.retain(|_, (_, expires)| now < *expires);
        drop(state);
        consumers.pool.free_unused();
    }
}
