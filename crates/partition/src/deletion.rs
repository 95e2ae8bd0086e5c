//! Deletes the oldest records by moving the log start offset, through the Raft log.
//!
//! The log start offset is replicated state. The leader proposes a new one in a control entry, and every replica adopts
//! it when it applies that entry. The disk space is freed later, when a node finds files without any live entry.
//!
//! A control entry does not pass through the [`accumulator`](super::accumulator), and may be proposed while
//! an entry with records is in flight. This is safe, because it changes nothing that that entry relies on. It
//! counts no records, so that entry begins at the expected offset, whichever of the two comes first. It
//! changes no producer's state, so the sequence numbers that were checked for it remain valid. And it is
//! proposed in the same term or rejected.
//!
//! Must never: propose an offset beyond the high watermark: what is not committed may still vanish.

use super::{AppendError, LivePartition};
use chronik_log::{Control, Retention};
use chronik_raft::{Command, ProposeError};
use chronik_wal::Body;

/// Why records were not deleted, as far as this node knows.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum DeleteError {
    /// This node does not lead the partition (any more). The next leader may still delete the records.
    #[error("this node does not lead the partition")]
    NotLeader,
    /// This replica is corrupt or stopping.
    #[error("the partition is not served on this node")]
    Unavailable,
    /// There are no such records.
    #[error("offset {offset} is not in {log_start_offset}..={high_watermark}")]
    OutOfRange {
        /// The offset.
        offset: i64,
        /// Log start offset.
        log_start_offset: i64,
        /// High watermark.
        high_watermark: i64,
    },
}

/// Records that retention will delete soon.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Expiring {
    /// The number of these records.
    pub records: i64,
    /// When the first of them expires, in ms since the epoch. If that time has passed, the next run of retention deletes it.
    pub at_ms: i64,
}

impl From<AppendError> for DeleteError {
    fn from(e: AppendError) -> Self {
        match e {
            AppendError::NotLeader => Self::NotLeader,
            _ => Self::Unavailable,
        }
    }
}

impl LivePartition {
    /// The end of the index intervals from `offset` on that have expired at `now_ms` (ms since the epoch); `offset`
    /// if there are none. [`Self::find_expired`] is more precise.
    pub fn expired_from(&self, offset: i64, retention: Retention, now_ms: i64) -> i64 {
        let state = self.state.lock();
        let (mut times, end) = (state.all_times().clone(), state.high_watermark());
        times.truncate_prefix(offset, end);
        retention.log_start(&times, offset..end, now_ms).unwrap_or(offset)
    }

    /// The size in bytes of the batches from `offset` on, as far as this replica knows.
    pub fn bytes_from(&self, offset: i64) -> u64 {
        let state = self.state.lock();
        state.all_times().bytes_from(offset, state.high_watermark())
    }

    /// The records from `offset` on that will have exceeded the retention time by `until_ms` (ms since the epoch);
    /// `None` if there are none. Retention by size is left out.
    pub fn expiring(&self, offset: i64, retention: Retention, until_ms: i64) -> Option<Expiring> {
        let state = self.state.lock();
        let log = state.log_start_offset()..state.high_watermark();
        let by_age = Retention { bytes: None, ..retention };
        let (times, offset, end) = (state.times(), offset.max(log.start), log.end);
        let records = by_age.log_start(&times, log, until_ms)? - offset;
        let at_ms = by_age.expires(&times, end, offset)?;
        (records > 0).then_some(Expiring { records, at_ms })
    }

    /// Like [`Self::expiring`], if the record at `offset` has the timestamp `written_ms`. It can expire long before
    /// the rest of its index interval; the count then assumes that the interval was written at an even rate.
    pub fn expiring_since(
        &self,
        offset: i64,
        written_ms: Option<i64>,
        retention: Retention,
        until_ms: i64,
    ) -> Option<Expiring> {
        self.expiring(offset, retention, until_ms).or_else(|| {
            let oldest_kept = retention.oldest_kept(until_ms)?;
            let written_ms = written_ms.filter(|ms| *ms < oldest_kept)?;
            let state = self.state.lock();
            let times = state.times();
            let mut spans = times.spans(state.high_watermark());
            let span =
                spans.find(|span| span.newest >= Some(oldest_kept)).filter(|span| span.end > offset)?;
            let later = i128::from(span.end - offset - 1) * i128::from(oldest_kept - 1 - written_ms)
                / i128::from(span.newest? - written_ms);
            let at_ms = written_ms.saturating_add_unsigned(retention.ms?).saturating_add(1);
            Some(Expiring { records: 1 + i64::try_from(later).ok()?, at_ms })
        })
    }

    /// Deletes the records below `offset`, where −1 stands for the high watermark. Returns the log start offset once a
    /// quorum has it. An offset below the log start deletes nothing and is no error, as in Kafka.
    pub async fn propose_log_start(&self, offset: i64) -> Result<i64, DeleteError> {
        self.delete(offset, Control::LogStart).await
    }

    /// Deletes the records below `offset` by the control entry that `control` builds from it.
    pub(super) async fn delete(
        &self,
        offset: i64,
        control: impl FnOnce(i64) -> Control,
    ) -> Result<i64, DeleteError> {
        let (_, term) = self.ready().await?;
        let read = || {
            let (log_start_offset, high_watermark) = self.bounds();
            (log_start_offset, if offset == -1 { high_watermark } else { offset }, high_watermark)
        };
        let (mut log_start_offset, mut wanted, mut high_watermark) = read();
        if wanted <= log_start_offset || wanted > high_watermark {
            // No commit would show that these offsets are current.
            self.confirm_leadership().await.ok_or(DeleteError::NotLeader)?;
            (log_start_offset, wanted, high_watermark) = read();
        }
        if !(0..=high_watermark).contains(&wanted) {
            return Err(DeleteError::OutOfRange { offset, log_start_offset, high_watermark });
        }
        if wanted <= log_start_offset {
            return Ok(log_start_offset);
        }
        self.propose(term, control(wanted)).await?;
        Ok(self.bounds().0)
    }

    /// Lets the replicas drop the records below `offset` from their disks. All of them must be durably
    /// archived. Returns the local log start offset once a quorum has it.
    pub async fn propose_local_log_start(&self, offset: i64) -> Result<i64, DeleteError> {
        let (_, term) = self.ready().await?;
        self.propose(term, Control::LocalLogStart(offset.min(self.bounds().1))).await?;
        Ok(self.local_log_start_offset())
    }

    /// Sends a control entry to all replicas. On return, a quorum has it, and this one has applied it; after
    /// an error it may still be committed.
    pub(super) async fn propose(&self, term: u64, control: Control) -> Result<(), AppendError> {
        self.propose_body(term, control.encode().into()).await
    }

    /// Like [`Self::propose`], for an encoded control entry.
    pub(super) async fn propose_body(&self, term: u64, body: Body) -> Result<(), AppendError> {
        let group = self.group().ok_or(AppendError::NotLeader)?;
        let command = Command { count: 0, base: 0, body };
        let result = tokio::select! {
            result = group.propose(term, command) => result,
            () = group.steps_down(term) => return Err(AppendError::NotLeader),
        };
        match result {
            _ if self.broken().is_some() => Err(AppendError::Unavailable),
            Ok(_) => Ok(()),
            Err(ProposeError::NotLeader { .. } | ProposeError::Stopped { .. }) => Err(AppendError::NotLeader),
        }
    }
}
