//! Detects that a copy into a compacted topic would make an outdated record the last one of its key. Pure.
//!
//! A key is in two partitions of the source if partitions were added there. A copy that places keys anew joins its
//! records, in whatever order the partitions were read.

use std::collections::HashMap;

use twox_hash::XxHash3_64;

use super::report::Failure;
use crate::support::records::parsed::{Line, Origin};

/// The most keys that are remembered. They take about 50 MiB.
const MAX_KEYS: usize = 1_500_000;

/// The source partition and the timestamp of each key's last record, by the hash of the key.
#[derive(Default)]
pub(super) struct OrderCheck {
    last: HashMap<u64, (i32, i64)>,
}

impl OrderCheck {
    /// Rejects a line that follows a newer record of its key from another partition.
    pub(super) fn check(&mut self, key: &[u8], line: &Line) -> Result<(), Failure> {
        let (Origin::Copied { partition, .. }, Some(timestamp_ms)) = (line.origin, line.record.timestamp_ms)
        else {
            return Ok(());
        };
        let hash = XxHash3_64::oneshot(key);
        if self.is_full() && !self.last.contains_key(&hash) {
            return Ok(());
        }
        match self.last.insert(hash, (partition, timestamp_ms)) {
            Some((other, newer_ms)) if other != partition && newer_ms > timestamp_ms => {
                Err(Failure::not_confirmed(format!(
                    "line {} from partition {partition} would replace a newer record of its key from partition {other}; \
                     sort the lines by timestamp_ms and copy them again, or pass --yes",
                    line.number
                )))
            }
            _ => Ok(()),
        }
    }

    /// Whether further keys are not checked.
    pub(super) fn is_full(&self) -> bool {
        self.last.len() >= MAX_KEYS
    }
}
