//! Detects that a copy into a compacted topic would make an outdated record the last one of its key. Pure.
//!
//! A key is in two partitions of the source if partitions were added there. A copy that places keys anew joins its
//! records, in whatever order the partitions were read.

use std::collections::HashMap;

use twox_hash::XxHash3_64;

use crate::support::records::parsed::{Line, Origin};

/// The most keys that are remembered. They take about 50 MiB.
const MAX_KEYS: usize = 1_500_000;

/// The source partition and the timestamp of each key's last record, by the hash of the key.
#[derive(Default)]
pub(super) struct OrderCheck {
    last: HashMap<u64, (i32, i64)>,
}

impl OrderCheck {
    /// Describes the conflict if a line follows a newer record of its key from another partition.
    pub(super) fn conflict(&mut self, line: &Line) -> Option<String> {
        let Origin::Copied { partition, count: None | Some(2..) } = line.origin else { return None };
        let (hash, timestamp_ms) =
            (XxHash3_64::oneshot(line.record.key.as_deref()?), line.record.timestamp_ms?);
        if self.is_full() && !self.last.contains_key(&hash) {
            return None;
        }
        let (other, other_ms) = self.last.insert(hash, (partition, timestamp_ms))?;
        (other != partition && other_ms > timestamp_ms).then(|| {
            format!(
                "line {} from partition {partition} replaces a newer record of its key from partition {other}",
                line.number
            )
        })
    }

    /// Whether further keys are not checked.
    pub(super) fn is_full(&self) -> bool {
        self.last.len() >= MAX_KEYS
    }
}
