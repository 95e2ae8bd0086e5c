//! Appends the records of another log at the offsets that they had there: a partition is restored from an archive.
//!
//! The batches go through Raft like those of producers, each entry to the disks of a quorum before the next
//! one is proposed. They are not validated again: their producers were checked when they were first written.
//!
//! A gap may have held the abort marker of any open transaction, so each is aborted in the gap. If the gap has too few
//! offsets for that, the transactions are *undecided*: the gap gets [`NARROW_GAP`], and their next markers become aborts.
//!
//! Must never: commit a transaction that was open at a gap, or change the offset of a record. Nothing else may append meanwhile. The caller ensures that for
//! the term that it passes: another leader may have newer information.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use bytes::Bytes;
use futures::future::join_all;
use tracing::warn;

use super::accumulator::wait_for_disk;
use super::{AppendError, LivePartition, OpenTransaction};
use chronik_log::{Control, Marker, Outcome, ProducerEpoch, batches, gap};
use chronik_raft::{Command, ProposeError, Reply};
use chronik_wal::Body;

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
    /// Appends whole batches, of which the first begins at `first`. If the log ends before that, the offsets between are left without
    /// records. Returns the end of the log once a quorum has it.
    ///
    /// Nothing is appended where the log has these offsets already.
    pub async fn restore(
        self: &Arc<Self>,
        term: u64,
        first: i64,
        records: Vec<Bytes>,
    ) -> Result<i64, AppendError> {
        self.skip_to(term, first).await?;
        let headers = records.iter().flat_map(|batch| batches(batch)).flatten();
        let count = headers.filter_map(|(header, _)| header.offsets().ok()).sum::<u32>();
        if count == 0 || self.bounds().1 != first {
            return Ok(self.bounds().1);
        }
        let records = self.without_undecided_commits(records);
        self.propose_as_is(term, first, count, Body::Many(records.into())).await
    }

    /// The open transactions that began before the last narrow gap.
    fn undecided(&self) -> Vec<OpenTransaction> {
        let gap = self.state.lock().transactions().of(NARROW_GAP.producer.id).last_batch;
        self.open_transactions().into_iter().filter(|open| open.first < gap).collect()
    }

    /// Makes the first marker of each undecided transaction an abort.
    fn without_undecided_commits(&self, records: Vec<Bytes>) -> Vec<Bytes> {
        let mut undecided: BTreeSet<_> = self.undecided().iter().map(|open| open.producer.id).collect();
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
        self.abort_all(term, &self.undecided()).await
    }

    async fn abort_all(self: &Arc<Self>, term: u64, open: &[OpenTransaction]) -> Result<(), AppendError> {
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
            self.propose_as_is(term, end, count, Body::One(batch)).await?;
        }
    }

    /// Forgets the idempotent producers: those of the restored records wrote to another log. A producer that has the id of one of them
    /// begins here like any other. Their open transactions are aborted, since no coordinator will ever end them here.
    pub async fn forget_producers(self: &Arc<Self>, term: u64) -> Result<(), AppendError> {
        self.abort_all(term, &self.open_transactions()).await?;
        self.propose(term, Control::ForgetProducers).await
    }

    pub(super) async fn propose_as_is(
        self: &Arc<Self>,
        term: u64,
        first: i64,
        count: u32,
        body: Body,
    ) -> Result<i64, AppendError> {
        wait_for_disk(self).await;
        let (group, now) = self.ready().await?;
        if now != term {
            return Err(AppendError::NotLeader);
        }
        let proposer = group.clone();
        let command = Command { count, base: 0, body };
        let mut proposal = tokio::spawn(async move { proposer.propose(term, command).await });
        let result = tokio::select! {
            result = &mut proposal => result,
            () = group.steps_down(term) => {
                // As with the records of producers: the entry may still be committed, and nothing may be
                // appended until the outcome is known.
                self.unsettled.store(true, Ordering::Release);
                let partition = self.clone();
                tokio::spawn(async move {
                    drop(proposal.await);
                    partition.unsettled.store(false, Ordering::Release);
                });
                return Err(AppendError::NotLeader);
            }
        };
        match result.unwrap_or(Err(ProposeError::NotLeader { group: self.id, term })) {
            Ok(Reply::BaseOffset(base)) if base as i64 == first => Ok(self.bounds().1),
            Ok(_) => Err(AppendError::Unavailable),
            Err(_) if self.broken().is_some() => Err(AppendError::Unavailable),
            Err(ProposeError::NotLeader { .. } | ProposeError::Stopped { .. }) => Err(AppendError::NotLeader),
        }
    }
}
