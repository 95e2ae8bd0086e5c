//! Reads records of a live partition for the archive, as consumers get them.
//!
//! Must never: copy the pieces that it has read.

use std::ops::Range;

use bytes::Bytes;

use chronik_archive::Run;
use chronik_cluster::now_ms;
use chronik_partition::{LivePartition, ReadError};

use crate::Archive;

/// Whole batches with what the archive says of them.
pub struct Gathered {
    /// Which records these are.
    pub run: Run,
    /// The bytes of their batches.
    pub pieces: Vec<Bytes>,
}

impl Archive {
    /// Reads batches of these offsets, until they are at least `enough` bytes. Records that can be undeleted are among them. `None`:
    /// there are none, or the first has just been deleted.
    pub async fn gather(
        &self,
        partition: &LivePartition,
        term: u64,
        Range { start: from, end: until }: Range<i64>,
        enough: usize,
    ) -> Result<Option<Gathered>, ReadError> {
        let log_start = partition.bounds().0;
        let (mut pieces, mut bytes, mut first, mut end) = (Vec::new(), 0, None, from);
        while end < until && bytes < enough {
            let slice = match partition.read_kept(end..until, enough - bytes).await {
                Ok(slice) if !slice.offsets.is_empty() => slice,
                Ok(_) | Err(ReadError::OutOfRange { .. }) => break,
                Err(error) => return Err(error),
            };
            first.get_or_insert(slice.offsets.start);
            end = slice.offsets.end;
            bytes += slice.size;
            pieces.extend(slice.pieces);
        }
        let Some(first) = first else { return Ok(None) };
        let known = self.moments.lock().get(&partition.id()).cloned().unwrap_or_default();
        let moments = known.of(first, end, now_ms());
        let (topic, partition) = (partition.topic(), partition.index());
        let run = Run { topic, partition, term, first, end, log_start, moments, ..Run::default() };
        Ok(Some(Gathered { run, pieces }))
    }
}
