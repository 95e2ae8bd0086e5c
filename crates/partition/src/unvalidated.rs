//! Checks the age of records in batches that no leader has validated.
//!
//! Brokers before feature level 11 stored the greatest timestamp that the producer put into the batch header, and some clients put
//! a wrong one there. The time index of such batches can make records look older than they are. Restored batches may be of this
//! kind too. A control entry marks the offset from which the index is reliable; below it, the records themselves are read.

use std::ops::Range;
use std::sync::Arc;

use tokio::time::Instant;

use super::reader::{Piece, ReadError};
use super::{AppendError, LivePartition};
use chronik_log::{Control, batches, greatest_timestamp};
use chronik_util::blocking;

/// The bytes of the log that are read in one step.
const STEP: usize = 1024 * 1024;

/// The result of [`LivePartition::check_age`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Checked {
    /// No record in the range is newer than the time index says.
    AllOlder,
    /// The batch at this offset is the first that has a record that is too new.
    NewerAt(i64),
    /// The records below this offset are old enough. The others were not read.
    Below(i64),
}

impl LivePartition {
    /// Whether the log has a mark from which on batch headers are reliable.
    pub fn has_validation_mark(&self) -> bool {
        self.state.lock().validated_from().is_some()
    }

    /// Writes that mark. Every node that can lead the partition must validate batches, and no restore may be in progress.
    pub async fn propose_validation_mark(&self) -> Result<(), AppendError> {
        let (_, term) = self.ready().await?;
        self.propose(term, Control::Validated).await
    }

    /// Looks for a record with a timestamp of at least `oldest_kept` among the unvalidated batches in `offsets`. No step begins
    /// after the deadline.
    pub async fn check_age(
        &self,
        offsets: Range<i64>,
        oldest_kept: i64,
        deadline: Instant,
    ) -> Result<Checked, ReadError> {
        let end = self.state.lock().validated_from().map_or(offsets.end, |from| from.min(offsets.end));
        let mut at = offsets.start;
        while at < end {
            if Instant::now() >= deadline {
                return Ok(Checked::Below(at));
            }
            let pieces = self.pieces(at..end, STEP).await?;
            let next = pieces.last().map_or(at, |last| last.end);
            let permit = Arc::clone(&self.node.expanding).acquire_owned().await;
            let search = move || {
                let _permit = permit;
                pieces.iter().find_map(|piece| first_newer(piece, &(at..end), oldest_kept))
            };
            match blocking::compute(search).await {
                Some((Some(offset), _)) => return Ok(Checked::NewerAt(offset.max(at))),
                Some((None, _)) if next > at => at = next,
                _ => return Ok(Checked::Below(at)),
            }
        }
        Ok(Checked::AllOlder)
    }
}

/// Returns the base offset of the first batch that overlaps `offsets` and has a timestamp of at least `oldest_kept`.
fn first_newer(piece: &Piece, offsets: &Range<i64>, oldest_kept: i64) -> Option<i64> {
    let mut base = piece.first;
    for chunk in piece.body.chunks() {
        for (header, range) in batches(chunk).flatten() {
            let next = base + header.offsets().map_or(0, i64::from);
            let overlaps = base < offsets.end && next > offsets.start;
            // A batch without any timestamp has no age of its own.
            if overlaps && greatest_timestamp(&header, &chunk[range]) >= oldest_kept.max(0) {
                return Some(base);
            }
            base = next;
        }
    }
    None
}
