//! Detects that a copy into a compacted topic would make an outdated record the last one of its key. Pure.
//!
//! A key is in two partitions of the source if partitions were added there. A copy that places keys anew joins its
//! records, in whatever order the partitions were read. Timestamps show their order, and within a partition offsets do.

use std::collections::HashMap;

use twox_hash::XxHash3_64;

use super::report::Failure;
use crate::support::records::parsed::{Line, Origin};

/// The most keys that are remembered. They take about 100 MiB.
const MAX_KEYS: usize = 1_500_000;

/// The place of a record in the source.
#[derive(Clone, Copy)]
struct Position {
    partition: i32,
    offset: Option<i64>,
    timestamp_ms: Option<i64>,
}

/// The position of each key's last record, by the hash of the key and its partition in the target.
#[derive(Default)]
pub(super) struct OrderCheck {
    last: HashMap<u64, Position>,
    is_incomplete: bool,
}

impl OrderCheck {
    /// Rejects a line that follows a newer record of its key into the partition `target`.
    pub(super) fn check(&mut self, line: &Line, target: i32) -> Result<(), Failure> {
        let (Origin::Copied { partition, offset, .. }, Some(key)) = (line.origin, &line.record.key) else {
            return Ok(());
        };
        let (hash, timestamp_ms) =
            (XxHash3_64::oneshot_with_seed(target.unsigned_abs().into(), key), line.record.timestamp_ms);
        if self.last.len() >= MAX_KEYS && !self.last.contains_key(&hash) {
            self.is_incomplete |= partition != target;
            return Ok(());
        }
        let Some(last) = self.last.insert(hash, Position { partition, offset, timestamp_ms }) else {
            return Ok(());
        };
        let (own, other, remedy) = if last.partition == partition {
            (offset, last.offset, "keep the lines of a partition in the order of their offsets")
        } else {
            (timestamp_ms, last.timestamp_ms, "sort the lines by timestamp_ms")
        };
        if own.is_none() || own >= other {
            return Ok(());
        }
        Err(Failure::not_confirmed(format!(
            "line {} from partition {partition} would replace a newer record of its key from partition {}; {remedy} and \
             copy them again, or pass --any-order",
            line.number, last.partition
        )))
    }

    /// Whether a key that has changed its partition was not checked.
    pub(super) fn is_incomplete(&self) -> bool {
        self.is_incomplete
    }
}
