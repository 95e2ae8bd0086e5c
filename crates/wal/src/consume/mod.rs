//! Reads entries from the files for consumers, which continue where they have stopped.
//!
//! Long runs are read as [blocks](block), with direct I/O: filling the page cache costs more CPU time than the rest of
//! a fetch, and displaces other pages. Only while several consumers read the same records ([`history`]) do they pass
//! through the page cache. The blocks of the next fetch are loaded while the consumer receives the present one.
//!
//! Short runs always pass through the page cache ([`read`](crate::read)). Their pages also serve other groups, and the
//! disk needs many of their requests at once.
//!
//! A failure has no effect here. The caller repeats the read in the ordinary way, which finds moved entries and reports
//! damage.
//!
//! Must never: return an entry from another place than the index names now, or wait for the disk with the lock held.

mod block;
mod history;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Instant;

use parking_lot::Mutex;

use self::block::Block;
use self::history::{ACTIVE_TIME, History};
use crate::disk::BufferPool;
use crate::extent::Located;
use crate::read::{Planned, Reading, Run, read_runs, split};
use crate::segment::is_sealed;
use crate::{Entry, GroupId, GroupLog, Options, Wal};

/// The most threads that load blocks ahead. No request waits for them, so nothing else limits them.
const MAX_LOADS: usize = 8;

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
    pub(super) fn consume_planned(&self, mut planned: Vec<Planned>) -> Option<Vec<Entry>> {
        let (group, consumers, now) =
            (self.group.id, &self.shared.consumers, self.shared.options.clock.now());
        let (first, last) = (planned.first()?.header(), planned.last()?.header());
        let mut state = consumers.state.lock();
        let history = state.histories.entry(group).or_default();
        history.record(first.base..last.base + u64::from(last.count), now);
        let is_shared = history.is_shared(now);
        let ahead = state.blocks_ahead(group, &planned);
        for (block, _) in ahead.iter().filter(|(block, _)| block.indexes.end <= last.id.index + 1) {
            state.ahead.remove(&(group, block.indexes.end - 1));
        }
        drop(state);

        let mut entries = Vec::with_capacity(planned.len());
        let (runs, hot) = split(planned.split_off(ahead.iter().map(|(_, count)| count).sum()));
        let mut preloaded = planned.iter().map_while(Planned::located);
        for (block, count) in ahead {
            for located in preloaded.by_ref().take(count) {
                entries.push(block.entry(located)?);
            }
        }
        if self.are_long(&runs) {
            for run in runs {
                let (buffer, all) = (consumers.pool.take(Block::buffer_len(&run)), run.entries.clone());
                let block = Block::new(group, run, buffer, is_shared);
                all.iter().try_for_each(|located| block.entry(located).map(|entry| entries.push(entry)))?;
            }
        } else {
            let reading = Reading::Cached(&self.shared.read_ahead, Some(&consumers.pool));
            read_runs(group, &runs, reading, &mut entries).ok()?;
        }
        entries.extend(hot);
        Some(entries)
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
        if !self.are_long(&runs) {
            // After a block, a short run is usually the beginning of a long one.
            if loaded == 0 {
                self.shared.read_ahead.request(runs.iter().map(Run::place));
            }
            return;
        }
        let prepare = |run: Run| {
            let buffer = consumers.pool.take_spare(Block::buffer_len(&run))?;
            Some(Arc::new(Block::new(group, run, buffer, is_shared)))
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
            && runs.iter().all(|run| is_sealed(run.file.seq, tail) && run.bytes.end <= run.file.len())
    }
}

impl Wal {
    /// Frees the entries that were loaded for consumers that have not returned, and the buffers that have been idle
    /// since the last call. Call it every few seconds.
    pub fn free_idle_buffers(&self) {
        let (consumers, now) = (&self.inner.shared.consumers, self.inner.shared.options.clock.now());
        let mut state = consumers.state.lock();
        state.histories.retain(|_, history| history.expire(now));
        state.ahead.retain(|_, (_, expires)| now < *expires);
        drop(state);
        consumers.pool.free_unused();
    }
}
