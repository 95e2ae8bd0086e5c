//! Reading a group's Raft log: for the state machine, and for the followers.
//!
//! An entry that cannot be read only stops the readers that need it. The state machine cannot continue without it, so there an
//! error ends the group's core (see [`Group::has_ended`]). A follower can wait. Meanwhile the leader serves the other followers
//! and takes writes, until it can read the entry again, or until another replica leads that has the entry.
//!
//! Must never: answer a read with an entry that failed its checksum, or block a runtime thread on the disk.
//!
//! [`Group::has_ended`]: crate::Group::has_ended

use std::fmt::Debug;
use std::io;
use std::ops::{Bound, Range, RangeBounds};
use std::sync::Arc;
use std::time::Duration;

use chronik_util::blocking;
use openraft::{OptionalSend, RaftLogReader};
use parking_lot::Mutex;
use tracing::warn;

use super::log::to_io;
use super::placeholders::Placeholders;
use crate::codec::{entry_from_wal, vote_of};
use crate::types::{Entry, TypeConfig, Vote};
use chronik_wal::{Activity, GroupLog, WalError};

/// The most bytes of entries that are read for a follower at a time. More would take memory and delay the other groups
/// on the stream.
pub(crate) const REPLICATION_READ_BYTES: usize = 1024 * 1024;
/// The most entries that are read for a follower at a time. Those of a compacted log may have almost no bytes.
pub(crate) const REPLICATION_READ_ENTRIES: u64 = 300;
/// The most bytes of entries that are read for the state machine at a time.
const APPLY_READ_BYTES: usize = 4 * 1024 * 1024;
/// The pause between two attempts to read entries for a follower.
const RETRY: Duration = Duration::from_millis(500);

/// Reads the log of one group.
#[derive(Clone)]
pub(crate) struct LogReader {
    pub(crate) log: GroupLog,
    /// The last vote saved. It names the leader of the entries of its term.
    pub(crate) vote: Arc<Mutex<Option<Vote>>>,
    placeholders: Arc<Placeholders>,
    /// Whether the last read for a follower has failed. Only the first of several failures is logged.
    fails: bool,
}

impl LogReader {
    pub(crate) fn new(log: GroupLog, placeholders: Arc<Placeholders>) -> Self {
        let vote = log.state().vote.map(|v| vote_of(v.term, v.leader, v.committed));
        Self { log, vote: Arc::new(Mutex::new(vote)), placeholders, fails: false }
    }

    async fn read(&self, range: Range<u64>, max_bytes: usize) -> Result<Vec<chronik_wal::Entry>, WalError> {
        if range.is_empty() {
            return Ok(Vec::new());
        }
        if self.log.is_hot(range.start) {
            return self.log.read(range, max_bytes);
        }
        let log = self.log.clone();
        let read = move || log.metered(Activity::Replication, |log| log.read(range, max_bytes));
        let (entries, cost) = blocking::run(read).await.ok_or(WalError::Closed)?;
        blocking::pause(cost.pause).await;
        entries
    }

    /// Reads the first entries of the range, as many as one message to a follower takes.
    pub(crate) async fn for_follower(&self, range: Range<u64>) -> io::Result<Vec<Entry>> {
        decoded(self.read_for_follower(range).await.map_err(to_io)?)
    }

    async fn read_for_follower(&self, range: Range<u64>) -> Result<Vec<chronik_wal::Entry>, WalError> {
        self.read(range.start..range.end.min(range.start + REPLICATION_READ_ENTRIES), REPLICATION_READ_BYTES)
            .await
    }

    fn bounds(&self, range: &impl RangeBounds<u64>) -> Range<u64> {
        let start = match range.start_bound() {
            Bound::Included(i) => *i,
            Bound::Excluded(i) => *i + 1,
            Bound::Unbounded => self.log.state().purged.map_or(0, |id| id.index + 1),
        };
        let end = match range.end_bound() {
            Bound::Included(i) => *i + 1,
            Bound::Excluded(i) => *i,
            Bound::Unbounded => self.log.state().last.map_or(0, |id| id.index + 1),
        };
        start..end
    }
}

fn decoded(entries: Vec<chronik_wal::Entry>) -> io::Result<Vec<Entry>> {
    entries.into_iter().map(entry_from_wal).collect()
}

impl RaftLogReader<TypeConfig> for LogReader {
    async fn try_get_log_entries<RB: RangeBounds<u64> + Clone + Debug + OptionalSend>(
        &mut self,
        range: RB,
    ) -> io::Result<Vec<Entry>> {
        let Range { mut start, end } = self.bounds(&range);
        // openraft asks for a single entry that is applied already only to learn its term.
        if let Some(placeholder) = self.placeholders.at(&self.log, start).filter(|_| end == start + 1) {
            return Ok(vec![placeholder]);
        }
        let mut entries = Vec::new();
        while start < end {
            let more = match self.read(start..end, APPLY_READ_BYTES).await {
                // openraft allows entries at the beginning to be missing.
                Err(WalError::Purged { first, .. }) => {
                    (start, entries) = (first, Vec::new());
                    continue;
                }
                read => decoded(read.map_err(to_io)?)?,
            };
            if more.is_empty() {
                break;
            }
            start += more.len() as u64;
            entries.extend(more);
        }
        Ok(entries)
    }

    async fn entries_stream<RB>(
        &mut self,
        range: RB,
    ) -> impl futures::Stream<Item = io::Result<Entry>> + OptionalSend
    where
        RB: RangeBounds<u64> + Clone + Debug + OptionalSend,
    {
        let Range { start, end } = self.bounds(&range);
        let pieces = futures::stream::try_unfold((self.clone(), start), move |(reader, next)| async move {
            if next >= end {
                return Ok(None);
            }
            let entries = decoded(reader.read(next..end, APPLY_READ_BYTES).await.map_err(to_io)?)?;
            if entries.is_empty() {
                return Err(io::Error::other(format!("log entries {next}..{end} are not there")));
            }
            let next = next + entries.len() as u64;
            Ok(Some((futures::stream::iter(entries.into_iter().map(Ok)), (reader, next))))
        });
        Box::pin(futures::TryStreamExt::try_flatten(pieces))
    }

    /// Reads entries for a follower, or returns none if they cannot be read. openraft takes an empty result for a
    /// heartbeat and asks again, whereas an error would end the group's core.
    async fn limited_get_log_entries(&mut self, start: u64, end: u64) -> io::Result<Vec<Entry>> {
        if let Some(placeholders) = self.placeholders.for_follower(&self.log, start..end) {
            return Ok(placeholders);
        }
        let read = self.read_for_follower(start..end).await;
        let failed = matches!(read, Err(WalError::Corrupt { .. } | WalError::Io { .. }));
        let failed_before = std::mem::replace(&mut self.fails, failed);
        match read {
            Err(e) if failed => {
                if !failed_before {
                    warn!(
                        group = self.log.id(),
                        entry = start,
                        "cannot read entries that a follower needs: {e}"
                    );
                }
                tokio::time::sleep(RETRY).await;
                Ok(Vec::new())
            }
            // The log was purged after openraft had planned this read. The follower gets a snapshot instead.
            Err(WalError::Purged { .. }) => Ok(Vec::new()),
            read => decoded(read.map_err(to_io)?),
        }
    }

    async fn read_vote(&mut self) -> io::Result<Option<Vote>> {
        Ok(*self.vote.lock())
    }
}

#[cfg(test)]
mod tests {
    use chronik_wal::{Options, Wal};
    use openraft::EntryPayload;

    use super::*;
    use crate::codec::{entry_to_wal, id_from_wal};

    #[tokio::test]
    async fn a_read_of_entries_that_were_just_purged_is_no_error() {
        let dir = tempfile::tempdir().unwrap();
        let (wal, _) = Wal::open(dir.path(), Options::with_file_size(1 << 20)).unwrap();
        let log = wal.group(1);
        let id = |index| chronik_wal::LogId { term: 1, leader: 1, index };
        let entry =
            |index| entry_to_wal(Entry { log_id: id_from_wal(id(index)), payload: EntryPayload::Blank }, 1);
        log.append((0..5).map(entry).collect(), Box::new(drop)).unwrap();
        log.purge(id(2), 0, Box::new(drop)).unwrap();

        let mut reader = LogReader::new(log, Arc::default());
        assert!(reader.limited_get_log_entries(1, 5).await.unwrap().is_empty());
        let rest = reader.try_get_log_entries(1..5).await.unwrap();
        assert_eq!(rest.iter().map(|entry| entry.log_id.index).collect::<Vec<_>>(), [3, 4]);
    }
}
