//! Appends the batches of a linked cluster at the offsets that they have there, and ends that at the promotion.
//!
//! The entries of a fetch are [proposed together](super::verbatim). Unlike in a [restore](super::restoring), a gap
//! aborts no transaction: the source has compacted these offsets, and the marker follows. The batches keep the source's
//! leader epoch on disk; consumers get this cluster's.
//!
//! Must never: change the offset of a record, or append a copied batch after [`LivePartition::seal`].

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use bytes::Bytes;
use chronik_util::retry::Backoff;
use futures::future::join_all;

use super::{AppendError, LivePartition, ReadError};
use chronik_log::epochs::leader_epoch;
use chronik_log::{BatchHeader, Control, batches};

/// How long an election for a higher leader epoch is waited for.
const ELECTED_WITHIN: Duration = Duration::from_secs(1);
const ELECTION_POLL: Duration = Duration::from_millis(5);

/// Whether these batches come from another log, where compaction may have left gaps in their sequence numbers.
/// Producers send the base offset 0.
pub(super) fn is_copied(chunks: &[Bytes]) -> bool {
    chunks.iter().flat_map(|chunk| batches(chunk)).flatten().any(|(header, _)| header.base_offset > 0)
}

impl LivePartition {
    /// Appends entries, each with its number of offsets and its batches. Returns once a quorum has them all.
    ///
    /// Nothing is appended unless this node leads in `term`, the log ends at `first`, and it is not sealed.
    pub async fn copy(
        self: &Arc<Self>,
        term: u64,
        first: i64,
        entries: Vec<(u32, Vec<Bytes>)>,
    ) -> Result<(), AppendError> {
        let partition = self.clone();
        // A task of its own holds the lock until the outcome is known, even if the caller stops waiting.
        let append = tokio::spawn(async move {
            let is_sealed = partition.is_sealed.lock().await;
            if *is_sealed || partition.ready().await?.1 != term || partition.bounds().1 != first {
                return Err(AppendError::NotLeader);
            }
            let bytes: usize = entries.iter().flat_map(|(_, batches)| batches).map(Bytes::len).sum();
            partition.propose_as_is(term, first, entries).await?;
            partition.node.appended.fetch_add(bytes as u64, Ordering::Relaxed);
            partition.count_traffic(bytes);
            Ok(())
        });
        append.await.unwrap_or(Err(AppendError::Unavailable))
    }

    /// Whether this replica leads, and no other lags by too many terms for [`Self::raise_leader_epoch`].
    pub fn can_raise_leader_epoch(&self) -> bool {
        self.group().is_some_and(|group| group.skippable_term().is_some())
    }

    /// Holds elections until the leader epoch is at least `epoch`. Stops early if one takes long, or a replica
    /// does not follow.
    pub async fn raise_leader_epoch(&self, epoch: u64) {
        while let Some(skipped) = self.group().and_then(|group| group.skip_to_term(epoch)) {
            let elected = Backoff::fixed(ELECTION_POLL).until(|| {
                self.applied_term() > skipped && (skipped >= epoch || self.can_raise_leader_epoch())
            });
            if tokio::time::timeout(ELECTED_WITHIN, elected).await.is_err() {
                return;
            }
        }
    }

    /// Like [`Self::end_offset_for`], for a consumer whose epoch may be one of the copied log. Every epoch
    /// reaches at least to the end of the copied records, so the consumer keeps a position among them.
    pub fn end_offset_for_consumer(&self, epoch: i32, is_copy: bool) -> Option<(i32, i64)> {
        let own = self.end_offset_for(epoch);
        let state = self.state.lock();
        let copied_end = if is_copy { Some(state.high_watermark()) } else { state.copied_end() };
        let Some(copied_end) = copied_end.filter(|_| epoch >= 0) else { return own };
        let (epoch, end) = own.unwrap_or((leader_epoch(state.applied().term), copied_end));
        Some((epoch, end.max(copied_end)))
    }

    /// How long the source has not responded, counted from the first call after its last response.
    pub fn source_silence(&self) -> Duration {
        self.silent_since.lock().get_or_insert_with(tokio::time::Instant::now).elapsed()
    }

    /// Records that the source has responded, or that this node is not the one that fetches from it.
    pub fn reset_source_silence(&self) {
        *self.silent_since.lock() = None;
    }

    /// Returns the end of the log once no copy is in flight, and the header of the last batch as the source has
    /// it. There is no header if that batch is deleted permanently. Its leader epoch is −1 if it is unknown.
    pub async fn last_copied(&self) -> Result<(i64, Option<BatchHeader>), ReadError> {
        let _no_copy = self.is_sealed.lock().await;
        let end = self.bounds().1;
        if self.first_kept() >= end {
            return Ok((end, None));
        }
        let last = self.pieces(end - 1..end, 1).await?.into_iter().find(|piece| piece.end == end);
        let last = last.and_then(|piece| Some(batches(piece.body.chunks().last()?).flatten().last()?.0));
        // The archive and the compacted prefix have this cluster's epochs.
        let state = self.state.lock();
        let is_rewritten = state.local_log_start_offset().max(state.prefix().end()) >= end;
        Ok((end, last.map(|last| if is_rewritten { BatchHeader { leader_epoch: -1, ..last } } else { last })))
    }

    /// Deletes all records, and forgets their open transactions. The source has deleted what follows, and perhaps the markers.
    pub async fn discard_copied(&self, term: u64) -> Result<(), AppendError> {
        let is_sealed = self.is_sealed.lock().await;
        if *is_sealed {
            return Err(AppendError::NotLeader);
        }
        let end = self.bounds().1;
        if self.deleted().is_some() {
            self.propose(term, Control::ForgetDeleted).await?;
        }
        self.propose(term, Control::LogStart(end)).await?;
        self.propose(term, Control::ForgetCopied(end)).await
    }

    /// Ends the copying: aborts the open transactions, and forgets the source's producers. On return a quorum has that.
    ///
    /// `is_read_only` says whether this node still rejects producers. If it does not, an earlier leader has done the work.
    pub async fn seal(
        self: &Arc<Self>,
        term: u64,
        is_read_only: impl Fn() -> bool,
    ) -> Result<(), AppendError> {
        *self.is_sealed.lock().await = true;
        if self.ready().await?.1 != term {
            return Err(AppendError::NotLeader);
        }
        // Each look at the log comes before the question, so that it sees nothing that a producer has written.
        let open = self.open_transactions();
        if is_read_only() {
            let aborts = open.iter().map(|open| self.append_marker(open.abandon(), Some(term)));
            for aborted in join_all(aborts).await {
                aborted.unwrap_or(Err(AppendError::NotLeader))?;
            }
        }
        if is_read_only() { self.propose(term, Control::Seal(self.bounds().1)).await } else { Ok(()) }
    }
}
