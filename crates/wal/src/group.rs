//! A group in memory: its log as callers see it, and its log as the disk has it.
//!
//! The two differ by the changes that wait in the queue. Callers change the first at once. Once the frames of a change
//! are durable, the writer replays them into the second, with the same code that recovery uses.

use std::borrow::Cow;
use std::collections::VecDeque;
use std::ops::Range;
use std::time::Instant;

use bytes::Bytes;
use chronik_util::invariant;
use parking_lot::{Mutex, MutexGuard};

use super::cache::release_spare;
use super::extent::{Extent, Located};
use super::frame::{FrameType, Header};
use super::index::LogIndex;
use super::states::{PurgeTime, StateRef};
use super::{Body, Entry, EntryHeader, GroupId, GroupState, LogId, Vote, WalError};

impl GroupState {
    fn append(&mut self, id: LogId, base: u64, count: u32) {
        self.last = Some(id);
        self.end = base + u64::from(count);
    }

    fn purge(&mut self, upto: LogId, base: u64) {
        if upto.index.saturating_add(1) >= self.next_index() {
            self.last = Some(upto);
            self.end = base;
        }
        self.purged = Some(upto);
        self.purged_base = base;
    }
}

/// A group as the disk has it.
#[derive(Clone, Debug, Default)]
pub struct Durable {
    /// State of its log.
    pub state: GroupState,
    /// Where its entries lie.
    pub index: LogIndex,
    /// Whether corruption has been found.
    pub quarantined: bool,
    /// Whether it is quarantined only for entries or a state that older files should have. Every start looks for them again.
    pub lacks_entries: bool,
    /// The application's state.
    pub app: Option<Bytes>,
    /// Where that state was stored. Without `app`, start-up has not found it there.
    pub app_ref: Option<StateRef>,
    /// The length of the entries that were written since.
    pub bytes_after_app: u64,
}

impl Durable {
    /// Notes that a frame with the application's state is durable.
    pub fn set_app(&mut self, state: Bytes, at: StateRef) {
        (self.app, self.app_ref, self.bytes_after_app) = (Some(state), Some(at), 0);
    }

    /// The length of the application's state.
    pub fn app_len(&self) -> u64 {
        self.app.as_ref().map_or(0, |state| state.len() as u64)
    }

    /// Where the application's state is, unless it is lost.
    pub fn app_place(&self) -> Option<StateRef> {
        self.app_ref.filter(|_| self.app.is_some())
    }

    /// Replays a frame that lies at `offset` of `file`. Returns false and changes nothing if the frame does not
    /// continue the log, because an earlier frame is missing. Frames that are not about one group's log change nothing.
    #[must_use]
    pub fn apply(&mut self, header: &Header, file: u64, offset: u64) -> bool {
        let id = LogId { term: header.term, leader: header.leader, index: header.index };
        match header.frame {
            FrameType::Entry => return self.append(header, id, file, offset),
            FrameType::Truncate => return self.truncate(header),
            FrameType::Purge => {
                self.state.purge(id, header.base);
                self.index.purge(self.state.first_index());
            }
            FrameType::Vote => {
                self.state.vote =
                    Some(Vote { term: header.term, leader: header.leader, committed: header.kind == 1 });
            }
            FrameType::Committed => self.state.committed = Some(id),
            FrameType::Tombstone => *self = Self::default(),
            FrameType::AppState
            | FrameType::CheckpointHead
            | FrameType::CheckpointGroup
            | FrameType::CheckpointTail
            | FrameType::Footer
            | FrameType::Trailer
            | FrameType::Synced => {}
        }
        true
    }

    fn append(&mut self, header: &Header, id: LogId, file: u64, offset: u64) -> bool {
        let fits = id.index == self.state.next_index() && header.base == self.state.end;
        let Some(entry) = located(header, file, offset).filter(|_| fits) else {
            return false;
        };
        self.index.push(&entry);
        self.bytes_after_app += header.frame_len();
        self.state.append(id, header.base, header.count);
        true
    }

    /// The last remaining id and the next base come from the frame, not from the index: the files that held
    /// the discarded entries may have been deleted already.
    fn truncate(&mut self, header: &Header) -> bool {
        let &Header { term, leader, index: from, base, .. } = header;
        if from < self.state.first_index() {
            return false;
        }
        if from < self.state.next_index() {
            self.index.truncate(from);
            // All remaining entries may be purged ones.
            self.index.purge(self.state.first_index());
            self.state.last = from.checked_sub(1).map(|index| LogId { term, leader, index });
            self.state.end = base;
        }
        true
    }

    /// Whether the index has every entry that belongs to the log according to the state. `base_at` returns
    /// the base of an entry in an extent, or the base after its last entry.
    pub fn is_complete<E>(
        &self,
        mut base_at: impl FnMut(&Extent, u64) -> Result<Option<u64>, E>,
    ) -> Result<bool, E> {
        let entries = self.state.first_index()..self.state.next_index();
        if entries.is_empty() {
            return Ok(entries.start == entries.end && self.state.last == self.state.purged);
        }
        let (first, last) = (self.index.at(entries.start), self.index.at(entries.end - 1));
        let (Some(first), Some(last)) = (first, last) else { return Ok(false) };
        Ok(last.id(entries.end - 1) == self.state.last
            && base_at(&first, entries.start)? == Some(self.state.purged_base)
            && base_at(&last, entries.end)? == Some(self.state.end)
            && self.index.covers(entries))
    }
}

/// The index's view of an entry's frame. `None` if its numbers would overflow.
pub fn located(header: &Header, file: u64, offset: u64) -> Option<Located> {
    let &Header { term, leader, index, base, count, kind, len, is_short, .. } = header;
    base.checked_add(u64::from(count))?;
    let id = LogId { term, leader, index };
    let header = EntryHeader { id, kind, base, count, body_len: len };
    (index < u64::MAX).then_some(Located { file, offset, header, is_short })
}

/// A group in memory.
#[derive(Debug)]
pub struct Group {
    /// Its number.
    pub id: GroupId,
    log: Mutex<Log>,
}

/// What is behind the group's lock.
#[derive(Debug)]
pub struct Log {
    /// The log as callers see it.
    pub state: GroupState,
    /// The log as the disk has it.
    pub durable: Durable,
    /// The newest entries of the log, which are in memory.
    hot: VecDeque<Entry>,
    /// Hot entries below this index are on disk and in `durable.index`.
    flushed_next: u64,
    /// Hot entries below this index are in the [lag cache](super::cache).
    lag_cache_next: u64,
    /// When a consumer last read entries that the lag cache had, or could have had.
    pub lagged_at: Option<Instant>,
    /// When this node last proposed an entry as the leader.
    pub led_at: Option<Instant>,
    /// When this process last purged the log.
    pub last_purge: Option<PurgeTime>,
    /// Whether the entries stay in memory regardless of readers and of their age.
    pub is_pinned: bool,
    /// The number of truncations. Entries that were written for an older version may have been truncated
    /// since.
    pub version: u64,
    /// Whether the group has been removed.
    pub removed: bool,
}

/// An index or a base, looked up in memory.
#[derive(Debug)]
pub enum Lookup<'a> {
    /// The number.
    Is(u64),
    /// Only the disk has it, in the slots of this extent.
    In(Cow<'a, Extent>),
}

impl Group {
    /// A group as recovery found it.
    pub fn new(id: GroupId, durable: Durable) -> Self {
        let log = Log {
            state: durable.state,
            flushed_next: durable.state.next_index(),
            durable,
            hot: VecDeque::new(),
            lag_cache_next: 0,
            lagged_at: None,
            led_at: None,
            last_purge: None,
            is_pinned: false,
            version: 0,
            removed: false,
        };
        Self { id, log: Mutex::new(log) }
    }

    /// Takes the group's lock.
    pub fn lock(&self) -> MutexGuard<'_, Log> {
        self.log.lock()
    }

    /// Takes the group's lock if the group may be used.
    pub fn lock_usable(&self) -> Result<MutexGuard<'_, Log>, WalError> {
        let log = self.lock();
        if log.removed {
            return Err(WalError::Removed { group: self.id });
        }
        if log.durable.quarantined {
            return Err(WalError::Quarantined { group: self.id });
        }
        Ok(log)
    }
}

impl Log {
    /// Index of the first entry in memory.
    pub fn hot_first(&self) -> u64 {
        self.state.next_index() - self.hot.len() as u64
    }

    /// The entry at `index`, if it is in memory.
    pub fn hot_at(&self, index: u64) -> Option<&Entry> {
        self.hot.get(usize::try_from(index.checked_sub(self.hot_first())?).ok()?)
    }

    /// Whether the log holds an entry at `index`.
    fn holds(&self, index: u64) -> bool {
        (self.state.first_index()..self.state.next_index()).contains(&index)
    }

    /// Index after the last entry that is on disk.
    pub fn durable_end(&self) -> u64 {
        self.state.next_index().min(self.flushed_next)
    }

    /// The extent with the entry at `index`, if the log holds it and it is durable.
    pub fn on_disk(&self, index: u64) -> Option<Cow<'_, Extent>> {
        let on_disk = self.state.first_index()..self.durable_end();
        on_disk.contains(&index).then(|| self.durable.index.at(index))?
    }

    /// The indexes from the first to the last live entry in a file; `None` if it has none.
    pub fn entries_in(&self, file: u64) -> Option<Range<u64>> {
        let mut extents = self.durable.index.extents().filter(|extent| extent.file == file);
        let first = extents.next()?;
        let end = extents.last().map_or(first.next(), |last| last.next());
        Some(first.first.max(self.state.first_index())..end).filter(|entries| !entries.is_empty())
    }

    /// Returns the sum of the body lengths of the entries in `range` that the log holds; the part of the
    /// range that is on disk; and the extents that the sum leaves out, because only the disk knows how much
    /// of them is in the range.
    pub fn bytes(&self, range: Range<u64>) -> (u64, Range<u64>, Vec<Extent>) {
        let start = range.start.max(self.state.first_index());
        let end = range.end.min(self.state.next_index());
        let durable = start..end.min(self.flushed_next);
        let (size, unknown) = self.durable.index.size_of(&durable);
        let waiting = start.max(self.flushed_next)..end;
        let lengths = waiting.filter_map(|index| Some(self.hot_at(index)?.body.len() as u64));
        (size.bodies + lengths.sum::<u64>(), durable, unknown)
    }

    /// The id of the entry at `index`, if the log holds it.
    pub fn held_id(&self, index: u64) -> Option<LogId> {
        match self.hot_at(index) {
            Some(entry) => Some(entry.id),
            None => self.durable.index.at(index).filter(|_| self.holds(index))?.id(index),
        }
    }

    /// The id of the entry at `index`, which may also be the last purged one.
    pub fn id_at(&self, index: u64) -> Option<LogId> {
        self.state.purged.filter(|purged| purged.index == index).or_else(|| self.held_id(index))
    }

    /// The base of the entry at `index`; for the index after the last entry, the base of the entry to come.
    pub fn base_at(&self, index: u64) -> Option<Lookup<'_>> {
        if index == self.state.next_index() {
            return Some(Lookup::Is(self.state.end));
        }
        if !self.holds(index) {
            return None;
        }
        if let Some(entry) = self.hot_at(index) {
            return Some(Lookup::Is(entry.base));
        }
        let extent = self.durable.index.at(index)?;
        Some(extent.base_at(index).map_or(Lookup::In(extent), Lookup::Is))
    }

    /// The index of the entry that holds the record at `offset`.
    pub fn locate(&self, offset: u64) -> Option<Lookup<'_>> {
        if offset < self.state.purged_base || offset >= self.state.end {
            return None;
        }
        let in_memory = self.hot.partition_point(|entry| entry.base <= offset);
        if let Some(at) = in_memory.checked_sub(1) {
            return Some(Lookup::Is(self.hot_first() + at as u64));
        }
        let extent = self.durable.index.with_offset(offset)?;
        Some(extent.locate(offset).map_or(Lookup::In(extent), Lookup::Is))
    }

    /// Checks that `entries` continue the log; sets their bases.
    pub fn admit(&self, group: GroupId, entries: &mut [Entry]) -> Result<(), WalError> {
        let (mut expected, mut base) = (self.state.next_index(), self.state.end);
        for entry in entries {
            let got = entry.id.index;
            if got != expected || got == u64::MAX {
                return Err(WalError::NotContiguous { group, expected, got });
            }
            entry.base = base;
            let overflow = || WalError::invalid(group, "record offsets would exceed 64 bits");
            base = base.checked_add(u64::from(entry.count)).ok_or_else(overflow)?;
            expected += 1;
        }
        Ok(())
    }

    /// Adds admitted entries.
    pub fn append(&mut self, entries: impl Iterator<Item = Entry>) {
        for entry in entries {
            let (index, base) = (self.state.next_index(), self.state.end);
            invariant!(
                (entry.id.index, entry.base) == (index, base),
                "entry {} at offset {} is appended where entry {index} at offset {base} belongs",
                entry.id.index,
                entry.base
            );
            self.state.append(entry.id, entry.base, entry.count);
            self.hot.push_back(entry);
        }
    }

    /// Discards the entries from index `from` on. `base` is the base of the first of them. Returns the frame
    /// to be written, or `None` if there are no such entries.
    pub fn truncate(
        &mut self,
        group: GroupId,
        from: u64,
        base: Option<u64>,
    ) -> Result<Option<Header>, WalError> {
        if from < self.state.first_index() {
            return Err(WalError::invalid(group, format!("cannot truncate from {from}, which is purged")));
        }
        let Some(base) = base.filter(|_| self.holds(from)) else {
            return Ok(None);
        };
        let last = from.checked_sub(1).and_then(|index| self.id_at(index));
        let hot_kept = from.saturating_sub(self.hot_first()) as usize;
        self.hot.truncate(hot_kept);
        self.state.last = last;
        self.state.end = base;
        self.flushed_next = self.flushed_next.min(from);
        self.lag_cache_next = self.lag_cache_next.min(from);
        self.version += 1;
        let (term, leader) = last.map_or((0, 0), |last| (last.term, last.leader));
        let frame = Header::new(FrameType::Truncate, group);
        Ok(Some(Header { term, leader, index: from, base, ..frame }))
    }

    /// Purges the entries up to and including `upto`. Returns false if they were purged before. `known` is the base
    /// after `upto` according to the log, if it holds that entry; it must equal `base_after`.
    pub fn purge(
        &mut self,
        group: GroupId,
        upto: LogId,
        base_after: u64,
        known: Option<u64>,
    ) -> Result<bool, WalError> {
        if upto.index == u64::MAX {
            return Err(WalError::invalid(group, "cannot purge the largest possible index"));
        }
        if upto.index < self.state.first_index() {
            return Ok(false);
        }
        if let Some(held) = self.held_id(upto.index)
            && (held, known) != (upto, Some(base_after))
        {
            let what = format!(
                "purge up to {upto:?} with base {base_after}, but the log has {held:?} with base {known:?} after it"
            );
            return Err(WalError::invalid(group, what));
        }
        self.state.purge(upto, base_after);
        let kept = self.state.next_index() - self.state.first_index();
        while self.hot.len() as u64 > kept {
            self.hot.pop_front();
        }
        Ok(true)
    }

    /// Empties the log as callers see it, because the group is removed.
    pub fn clear_front(&mut self) {
        self.hot.clear();
        self.state = GroupState::default();
        self.flushed_next = 0;
        self.version += 1;
    }

    /// Must be called after the frames of a request, made at `version`, have been replayed into `durable`.
    pub fn flushed(&mut self, version: u64) {
        if version == self.version {
            self.flushed_next = self.durable.state.next_index();
        }
    }

    /// Drops entries up to `upto` from memory, if they are on disk.
    pub fn evict(&mut self, upto: u64) {
        while self.hot_first() <= upto && self.hot_first() < self.flushed_next {
            if self.hot.pop_front().is_none() {
                break;
            }
        }
        release_spare(&mut self.hot);
    }

    /// Index of the first entry in the [window](super::cache).
    pub fn window_first(&self) -> u64 {
        self.hot_first().max(self.lag_cache_next)
    }

    /// Ends the time in the window for the durable entries up to `upto`. `keep` may move each body to other memory.
    pub fn move_to_lag_cache(&mut self, upto: u64, mut keep: impl FnMut(&mut Body)) {
        let hot_first = self.hot_first();
        for index in self.window_first()..self.durable_end().min(upto + 1) {
            keep(&mut self.hot[(index - hot_first) as usize].body);
            self.lag_cache_next = index + 1;
        }
    }

    /// Cuts `range` at the end of the log. The error is [`WalError::Purged`] if the range begins before the log does.
    pub fn clamp(&self, group: GroupId, range: Range<u64>) -> Result<Range<u64>, WalError> {
        let first = self.state.first_index();
        if range.start < first && !range.is_empty() {
            return Err(WalError::Purged { group, index: range.start, first });
        }
        Ok(range.start..range.end.min(self.state.next_index()))
    }
}
