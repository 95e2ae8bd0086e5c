//! Replication to a replica whose disk is full.
//!
//! Such a replica rejects entries with records but accepts all others: the first entries of new leaders,
//! membership changes, and changes of the log start offset. It responds with a partial success, from which
//! Raft can continue. The group therefore keeps working, and the replica receives the missing entries once it
//! has space. Until then the leader, which learns of the full disk from gossip, holds back the entries that
//! the replica would reject.
//!
//! If the leader has already purged entries that the replica lacks, it sends its snapshot. The replica then drops its
//! whole log, which frees space.
//!
//! Must never: let a later entry pass one that is held back.

use std::time::Duration;

use chronik_util::retry::Backoff;
use tokio::time::Instant;

use super::node::Cluster;
use crate::types::{Entry, EntryPayload};
use chronik_wal::DiskSpaceLevel;

/// How long a message with records waits for space on the peer's disk. After that, openraft is informed that
/// the entries were not accepted, because it may have a snapshot to send instead.
const TIMEOUT: Duration = Duration::from_secs(5);
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// Removes the first entry with records from a message, and all entries after it. Returns whether there was one.
pub(crate) fn hold_back_records(entries: &mut Vec<Entry>) -> bool {
    let first = entries.iter().position(holds_records);
    entries.truncate(first.unwrap_or(entries.len()));
    first.is_some()
}

fn holds_records(entry: &Entry) -> bool {
    matches!(&entry.payload, EntryPayload::Normal(command) if command.count > 0)
}

/// Removes entries with records from a message if the peer's disk is full. If the message begins with such an
/// entry, this function first waits up to `TIMEOUT` for space. Returns whether entries were removed.
pub(crate) async fn wait_for_disk_space(entries: &mut Vec<Entry>, peer: i32, liveness: &dyn Cluster) -> bool {
    let is_full = || liveness.room(peer) == DiskSpaceLevel::Full;
    if !is_full() || !entries.iter().any(holds_records) {
        return false;
    }
    let begun = Instant::now();
    if entries.first().is_some_and(holds_records) {
        Backoff::fixed(POLL_INTERVAL).until(|| !is_full() || begun.elapsed() >= TIMEOUT).await;
    }
    is_full() && hold_back_records(entries)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::types::{Command, log_id};
    use chronik_wal::Body;

    /// Entries with the given numbers of records.
    fn entries(counts: &[u32]) -> Vec<Entry> {
        let entry = |(index, count): (u64, &u32)| {
            let command = Command { count: *count, base: 0, body: Body::empty() };
            Entry { log_id: log_id(1, index), payload: EntryPayload::Normal(command) }
        };
        (0..).zip(counts).map(entry).collect()
    }

    #[test]
    fn what_lies_before_the_first_records_is_taken_and_nothing_after_them() {
        for (counts, taken) in [(&[0, 0, 5, 0][..], 2), (&[5, 0], 0), (&[0, 0], 2), (&[], 0)] {
            let mut some = entries(counts);
            assert_eq!(hold_back_records(&mut some), taken < counts.len(), "{counts:?}");
            assert_eq!(some.len(), taken, "{counts:?}");
        }
    }
}
