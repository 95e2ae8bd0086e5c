//! Placeholders for old entries, which let a group wake without reading from disk.
//!
//! A new instance of openraft reads single entries only to learn their terms. As a leader it then searches
//! for the end of each follower's log by sending it entries from the middle of its own, again and again. But
//! the WAL has all terms in memory, and a follower of a group that was quiesced nearly always has every
//! entry.
//!
//! So openraft gets placeholders for the entries that had been applied when it started. A message with
//! placeholders goes out without entries, and asks whether the follower has the last of them (the consistency
//! check, section 5.3 of the Raft paper). Once a follower says that it does not, the search reads real
//! entries. The search halves the distance with each round trip, so it takes about 12 of them if the log has a million
//! entries. A leader that resumes its term knows how far its followers are, and asks for that entry first.
//!
//! Must never: let a placeholder reach a follower or a state machine.

use std::ops::Range;
use std::sync::atomic::{AtomicBool, Ordering};

use bytes::Bytes;
use openraft::raft::AppendEntriesRequest;

use super::reader::REPLICATION_READ_ENTRIES;
use crate::codec::id_from_wal;
use crate::types::{Command, Entry, EntryPayload, TypeConfig};
use chronik_wal::GroupLog;

/// The base offset by which a placeholder is known. No entry of a log has it.
const PLACEHOLDER_BASE: u64 = u64::MAX;

/// Says for which entries one instance gets placeholders.
#[derive(Debug, Default)]
pub(crate) struct Placeholders {
    /// The last entry that had been applied when the instance started.
    last: Option<u64>,
    /// The last entry that the followers are expected to have.
    matched: Option<u64>,
    is_one_behind: AtomicBool,
}

impl Placeholders {
    /// Stands in for the entries up to the index `last`, which must have been applied. The followers are expected to
    /// have the log up to `matched`.
    pub(crate) fn up_to(last: Option<u64>, matched: Option<u64>) -> Self {
        Self { last, matched, is_one_behind: AtomicBool::new(false) }
    }

    /// The placeholder for the entry at `index`, if there is one.
    pub(crate) fn at(&self, log: &GroupLog, index: u64) -> Option<Entry> {
        let id = log.id_at(index).ok()?.filter(|_| Some(index) <= self.last)?;
        let nothing = Command { count: 0, base: PLACEHOLDER_BASE, body: Bytes::new().into() };
        Some(Entry { log_id: id_from_wal(id), payload: EntryPayload::Normal(nothing) })
    }

    /// What a follower is sent in place of the first entries in `range`; `None` if it takes real ones. These are only the
    /// first and the last of them, because openraft looks at no others, and [`take_out`] removes all.
    pub(crate) fn for_follower(&self, log: &GroupLog, range: Range<u64>) -> Option<Vec<Entry>> {
        if self.is_one_behind.load(Ordering::Relaxed) {
            return None;
        }
        let furthest = self.matched.unwrap_or(0).max(range.start + REPLICATION_READ_ENTRIES - 1);
        let last = furthest.min(self.last?).min(range.end.checked_sub(1)?);
        let first = self.at(log, range.start).filter(|_| range.start <= last)?;
        Some([first].into_iter().chain(self.at(log, last).filter(|_| last > range.start)).collect())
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

#[cfg(test)]
mod tests {
    use chronik_wal::{Options, Wal};

    use super::*;
    use crate::codec::entry_to_wal;
    use crate::types::log_id;

    #[test]
    fn a_probe_checks_for_the_entry_that_the_followers_are_expected_to_have() {
        let dir = tempfile::tempdir().unwrap();
        let (wal, _) = Wal::open(dir.path(), Options::with_file_size(1 << 20)).unwrap();
        let log = wal.group(1);
        let entry = |index| entry_to_wal(Entry { log_id: log_id(1, index), payload: EntryPayload::Blank }, 1);
        log.append((0..2000).map(entry).collect(), Box::new(drop)).unwrap();
        let indexes = |matched, range| {
            let placeholders = Placeholders::up_to(Some(1900), matched).for_follower(&log, range)?;
            Some(placeholders.iter().map(|entry| entry.log_id.index).collect::<Vec<_>>())
        };
        assert_eq!(indexes(Some(1800), 1000..2000), Some(vec![1000, 1800]));
        assert_eq!(indexes(None, 1000..2000), Some(vec![1000, 1299]));
        assert_eq!(indexes(Some(1950), 1000..2000), Some(vec![1000, 1900]), "later entries are not applied");
        assert_eq!(indexes(Some(1800), 1000..1001), Some(vec![1000]));
        assert_eq!(indexes(Some(1950), 1901..2000), None);
    }
}
