//! Appends the records of another log at the offsets that they had there: a partition is restored from an archive.
//!
//! The batches go through Raft like those of producers, each entry to the disks of a quorum before the next
//! one is proposed. They are not validated again: their producers were checked when they were first written.
//!
//! Must never: change the offset of a record. Nothing else may append meanwhile. The caller ensures that for
//! the term that it passes: another leader may have newer information.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use bytes::Bytes;
use futures::future::join_all;

use super::accumulator::wait_for_disk;
use super::{AppendError, LivePartition, OpenTransaction};
use chronik_log::{Control, batches, gap};
use chronik_raft::{Command, ProposeError, Reply};
use chronik_wal::Body;

/// The most offsets without records in one batch.
const MAX_GAP: i64 = 1 << 30;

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
        self.propose_as_is(term, first, count, Body::Many(records.into())).await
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
            let marker = self.open_transactions().first().and_then(abort);
            let (count, batch) = marker.map_or_else(|| (wide, gap(wide)), |marker| (1, marker.encode(-1)));
            self.propose_as_is(term, end, count, Body::One(batch)).await?;
        }
    }

    /// Forgets the idempotent producers: those of the restored records wrote to another log. A producer that has the id of one of them
    /// begins here like any other. Their open transactions are aborted, since no coordinator will ever end them here.
    pub async fn forget_producers(self: &Arc<Self>, term: u64) -> Result<(), AppendError> {
        let abort = |open: &OpenTransaction| self.append_marker(open.abandon(), Some(term));
        for aborted in join_all(self.open_transactions().iter().map(abort)).await {
            aborted.unwrap_or(Err(AppendError::NotLeader))?;
        }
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
