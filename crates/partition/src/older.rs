//! Records that the replicas no longer keep on their disks, because they are in the archive (KIP-405). Whoever reads the partition
//! gets them like any others, only later.
//!
//! Must never: give out a record that has been deleted.

use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use bytes::Bytes;
use futures::future::BoxFuture;
use uuid::Uuid;

use super::LivePartition;
use super::reader::{Piece, ReadError};
use chronik_log::{BatchHeader, batches};
use chronik_wal::Body;

/// Where the records are that the disks no longer have.
pub trait OlderRecords: Send + Sync {
    /// Reads whole batches of a partition: the one that has the record at `offset`, and those behind it, until they are about
    /// `max_bytes`. Whoever stops waiting may ask again, and nothing is fetched twice.
    ///
    /// # Errors
    /// Why the records cannot be had now.
    fn read(
        &self,
        topic: Uuid,
        partition: i32,
        offset: i64,
        max_bytes: usize,
    ) -> BoxFuture<'_, Result<Bytes, String>>;
}

impl LivePartition {
    /// Offset of the first record that this replica has on its disk. Those before it are in the archive alone.
    pub fn local_log_start_offset(&self) -> i64 {
        self.state.lock().local_log_start_offset()
    }

    /// The records below this offset are in the archive for good, as far as the leader knows; `None`: it does not know yet.
    pub fn archived_below(&self) -> Option<i64> {
        Some(self.archived_below.load(Ordering::Relaxed)).filter(|offset| *offset >= 0)
    }

    /// Notes that the records below this offset are in the archive for good.
    pub fn note_archived(&self, offset: i64) {
        self.archived_below.store(offset, Ordering::Relaxed);
    }

    /// Reads the records from the archive that have these offsets: about `max_bytes` of them, from the first on.
    pub(super) async fn older(&self, offsets: Range<i64>, max_bytes: usize) -> Result<Vec<Piece>, ReadError> {
        let Some(older) = self.node.older.get().cloned() else {
            return Err(ReadError::Older("no object store is configured".to_owned()));
        };
        let read = older.read(self.topic, self.index, offsets.start, max_bytes).await;
        let records = read.map_err(ReadError::Older)?;
        let wanted = batches(&records).flatten().take_while(|(header, _)| header.base_offset < offsets.end);
        let piece = |(header, range): (BatchHeader, Range<usize>)| Piece {
            first: header.base_offset,
            end: header.base_offset + header.offsets().map_or(0, i64::from),
            leader_epoch: header.leader_epoch,
            body: Body::One(records.slice(range)),
        };
        Ok(wanted.map(piece).collect())
    }
}

/// Where a node's partitions find their older records: set once, before any partition needs it.
pub(super) type Older = std::sync::OnceLock<Arc<dyn OlderRecords>>;
