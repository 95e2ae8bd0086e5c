//! The remote log: records that the replicas no longer keep on disk because they are in the archive
//! (KIP-405). Consumers read them like any other records, with higher latency.
//!
//! Must never: return a record that has been deleted.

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

/// The source of records that are no longer on the local disks.
pub trait RemoteLogReader: Send + Sync {
    /// Reads whole batches of a partition: the one that has the record at `offset`, and those after it, until
    /// they are about `max_bytes`. A caller that stops waiting may retry, and nothing is fetched twice.
    ///
    /// # Errors
    /// The reason why the records cannot be read now.
    fn read(
        &self,
        topic: Uuid,
        partition: i32,
        offset: i64,
        max_bytes: usize,
    ) -> BoxFuture<'_, anyhow::Result<Bytes>>;

    /// The timestamp of the first batch of the remote segment that has `offset`, if it is available without a
    /// download of the segment. No checksum covers it.
    fn segment_timestamp(&self, topic: Uuid, partition: i32, offset: i64) -> BoxFuture<'_, Option<i64>>;
}

impl LivePartition {
    /// Offset of the first record that this replica has on its disk. Those before it are only in the archive.
    pub fn local_log_start_offset(&self) -> i64 {
        self.state.lock().local_log_start_offset()
    }

    /// The records below this offset are durably archived, as far as the leader knows; `None`: it does not
    /// know yet.
    pub fn archived_below(&self) -> Option<i64> {
        Some(self.archived_below.load(Ordering::Relaxed)).filter(|offset| *offset >= 0)
    }

    /// Notes that the records below this offset are durably archived.
    pub fn note_archived(&self, offset: i64) {
        self.archived_below.store(offset, Ordering::Relaxed);
    }

    /// Reads the records from the archive that have these offsets: about `max_bytes` of them, from the first on.
    pub(super) async fn read_remote(
        &self,
        offsets: Range<i64>,
        max_bytes: usize,
    ) -> Result<Vec<Piece>, ReadError> {
        let Some(remote_log) = self.node.remote_log.get().cloned() else {
            return Err(ReadError::Remote("no object store is configured".to_owned()));
        };
        let read = remote_log.read(self.topic, self.index, offsets.start, max_bytes).await;
        let records = read.map_err(|error| ReadError::Remote(error.to_string()))?;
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

/// The remote log of a node's partitions: set once, before any partition needs it.
pub(super) type RemoteLogCell = std::sync::OnceLock<Arc<dyn RemoteLogReader>>;
