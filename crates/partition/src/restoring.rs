//! Appends the records of another log at the offsets that they had there: a partition is restored from an archive.
//!
//! The batches go through Raft like those of producers. They are not validated again: their
//! producers were checked when they were first written.
//!
//! A gap may have held the abort marker of any open transaction, so each is aborted in the gap. If the gap has too few
//! offsets for that, the transactions are *undecided*: the gap gets [`NARROW_GAP`], and their next markers become aborts.
//!
//! Must never: commit a transaction that was open at a gap, or change the offset of a record. Nothing else may append meanwhile. The caller ensures that for
//! the term that it passes: another leader may have newer information.

use std::collections::BTreeSet;
use std::sync::Arc;

use bytes::Bytes;
use futures::future::join_all;
use tracing::warn;

use super::{AppendError, LivePartition, OpenTransaction};
use chronik_log::{Marker, Outcome, ProducerEpoch, batches, gap};

/// The most offsets without records in one batch.
const MAX_GAP: i64 = 1 << 30;
/// The marker of a producer id that is never allocated. Like any producer's, its offset is in the replicated state, where the
/// next leader finds it.
const NARROW_GAP: Marker = Marker {
    producer: ProducerEpoch { id: i64::MAX, epoch: 0 },
    outcome: Outcome::Abort,
    coordinator_epoch: 0,
    serial: 0,
};

impl LivePartition {
    /// Appends entries of whole batches, of which the first begins at `first`. If the log ends before that, the
    /// offsets between are left without records. Returns the end of the log once a quorum has it.
    ///
    /// Nothing is appended where the log has these offsets already.
    pub async fn restore(
        self: &Arc<Self>,
        term: u64,
        first: i64,
        entries: Vec<Vec<Bytes>>,
    ) -> Result<i64, AppendError> {
        self.skip_to(term, first).await?;
        let mut undecided = self.undecided().iter().map(|open| open.producer.id).collect();
        let counted = |records: Vec<Bytes>| {
            let headers = records.iter().flat_map(|batch| batches(batch)).flatten();
            let count = headers.filter_map(|(header, _)| header.offsets().ok()).sum::<u32>();
            (count > 0).then(|| (count, self.without_commits(records, &mut undecided)))
        };
        if self.bounds().1 == first {
            let entries = entries.into_iter().filter_map(counted).collect();
            self.propose_as_is(term, first, entries).await?;
        }
        Ok(self.bounds().1)
    }

    /// The open transactions that began before the last narrow gap.
    pub fn undecided(&self) -> Vec<OpenTransaction> {
        let gap = self.state.lock().transactions().of(NARROW_GAP.producer.id).last_batch;
        self.open_transactions().into_iter().filter(|open| open.first < gap).collect()
    }

    /// Makes the first marker of each undecided transaction an abort.
    fn without_commits(&self, records: Vec<Bytes>, undecided: &mut BTreeSet<i64>) -> Vec<Bytes> {
        if undecided.is_empty() {
            return records;
        }
        let each = records
            .iter()
            .flat_map(|chunk| batches(chunk).flatten().map(|(header, at)| (header, chunk.slice(at))));
        let replaced = each.map(|(header, batch)| {
            let marker = header.is_control().then(|| Marker::decode(&batch)).flatten();
            match marker.filter(|marker| undecided.remove(&marker.producer.id)) {
                Some(marker) if marker.outcome == Outcome::Commit => {
                    warn!(
                        group = self.id,
                        producer_id = marker.producer.id,
                        offset = header.base_offset,
                        "aborting a restored transaction: the archive may have lost an earlier abort marker of its producer"
                    );
                    Marker { outcome: Outcome::Abort, ..marker }.encode(header.max_timestamp)
                }
                _ => batch,
            }
        });
        replaced.collect()
    }

    /// Aborts the undecided transactions, so that no coordinator commits them once the partition accepts writes.
    pub async fn abort_undecided(self: &Arc<Self>, term: u64) -> Result<(), AppendError> {
        let open = self.undecided();
        for aborted in join_all(open.iter().map(|open| self.append_marker(open.abandon(), Some(term)))).await
        {
            aborted.unwrap_or(Err(AppendError::NotLeader))?;
        }
        Ok(())
    }

    /// Lets the log end at `offset`, if it ends before that.
    ///
    /// Open transactions are aborted in the gap. Their markers may be among what is missing: then they would stay open, or end with the next
    /// transaction of their producer.
    pub async fn skip_to(self: &Arc<Self>, term: u64, offset: i64) -> Result<i64, AppendError> {
        loop {
            self.ready().await?;
            let end = self.bounds().1;
            if end >= offset {
                return Ok(end);
            }
            let wide = (offset - end).min(MAX_GAP) as u32;
            let abort = |open: &OpenTransaction| {
                self.state.lock().transactions().of(open.producer.id).takes_marker(open.abandon())
            };
            let open = self.open_transactions();
            let is_narrow = open.len() > wide as usize && open.len() > self.undecided().len();
            let marker = if is_narrow { Some(NARROW_GAP) } else { open.first().and_then(abort) };
            let (count, batch) = marker.map_or_else(|| (wide, gap(wide)), |marker| (1, marker.encode(-1)));
            self.propose_as_is(term, end, vec![(count, vec![batch])]).await?;
        }
    }
}
