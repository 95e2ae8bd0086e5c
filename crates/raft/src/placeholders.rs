//! Placeholders for old entries, which let a group wake without reading from disk.
//!
//! A new instance of openraft reads single entries only to learn their terms. As a leader it then searches
//! for the end of each follower's log by sending it entries from the middle of its own, again and again. But
//! the WAL has all terms in memory, and a follower of a group that was quiesced nearly always has every
//! entry.
//!
//! So openraft gets placeholders for the entries that had been applied when it started. A message with
//! placeholders goes out without entries, and asks whether the follower has the last of them (the consistency
//! check, section 5.3 of the Raft paper). Once a follower says that it does not, the search is made with real
//! entries. The search itself stays: it halves the distance with each round trip, so the first record after
//! quiescence waits for about 17 of them if the log has a million entries.
//!
//! Must never: let a placeholder reach a follower or a state machine.

use std::ops::Range;
use std::sync::atomic::{AtomicBool, Ordering};

use bytes::Bytes;
use openraft::raft::AppendEntriesRequest;

use super::codec::id_from_wal;
use super::types::{Command, Entry, EntryPayload, TypeConfig};
use chronik_wal::GroupLog;

/// The base offset by which a placeholder is known. No entry of a log has it.
const PLACEHOLDER_BASE: u64 = u64::MAX;

/// Says for which entries one instance gets placeholders.
#[derive(Debug, Default)]
pub(crate) struct Placeholders {
    /// The last entry that had been applied when the instance started.
    last: Option<u64>,
    is_one_behind: AtomicBool,
}

impl Placeholders {
    /// Stands in for the entries up to the index `last`, which must have been applied.
    pub(super) fn up_to(last: Option<u64>) -> Self {
        Self { last, is_one_behind: AtomicBool::new(false) }
    }

    /// The placeholder for the entry at `index`, if there is one.
    pub(super) fn at(&self, log: &GroupLog, index: u64) -> Option<Entry> {
        let id = log.id_at(index).ok()?.filter(|_| Some(index) <= self.last)?;
        let nothing = Command { count: 0, base: PLACEHOLDER_BASE, body: Bytes::new().into() };
        Some(Entry { log_id: id_from_wal(id), payload: EntryPayload::Normal(nothing) })
    }

    /// What a follower is sent in place of the first entries in `range`; `None` if it takes real ones.
    pub(super) fn for_follower(&self, log: &GroupLog, range: Range<u64>) -> Option<Vec<Entry>> {
        if Some(range.start) > self.last || self.is_one_behind.load(Ordering::Relaxed) {
            return None;
        }
        Some(range.map_while(|index| self.at(log, index)).collect())
            .filter(|entries: &Vec<_>| !entries.is_empty())
    }

    /// Notes that a follower lacks entries for which it was sent placeholders.
    pub(crate) fn note_behind(&self) {
        self.is_one_behind.store(true, Ordering::Relaxed);
    }
}

/// Turns a message with placeholders into a probe for the last of them. Returns whether it had any.
pub(crate) fn take_out(message: &mut AppendEntriesRequest<TypeConfig>) -> bool {
    let is_placeholder = |entry: &Entry| matches!(&entry.payload, EntryPayload::Normal(command) if command.base == PLACEHOLDER_BASE);
    let Some(last) = message.entries.iter().rposition(is_placeholder) else { return false };
    message.prev_log_id = message.entries.drain(..=last).next_back().map(|entry| entry.log_id);
    true
}
