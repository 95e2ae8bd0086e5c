//! What a scan has read, and what it has not.

use std::collections::{BTreeMap, BTreeSet};

use chronik_admin_types::v1::ranges;
use chronik_util::units::{bytes, count};
use serde::Serialize;

use super::fields::Uncompared;

/// The codes of [`NotRead`] that chronikctl assigns. Nodes assign those of the offsets that they skip.
pub(super) const OTHER_PARTITION: &str = "other_partition";
pub(super) const UNLIKELY: &str = "unlikely";
pub(super) const OPEN_TRANSACTION: &str = "open_transaction";
pub(super) const UNAVAILABLE: &str = "unavailable";
pub(super) const LIMIT: &str = "limit";
pub(super) const INTERRUPTED: &str = "interrupted";

/// The most ranges of offsets that are listed for one reason. Beyond that, only their size and their partitions are.
const MAX_LISTED: usize = 3;

#[derive(Debug, Default, Serialize)]
pub(super) struct Summary {
    pub topic: String,
    /// The partitions that were selected.
    pub partitions: BTreeSet<i32>,
    /// The records that were printed.
    pub records: u64,
    pub scanned_records: u64,
    pub scanned_bytes: u64,
    pub elapsed_ms: u64,
    pub not_read: Vec<NotRead>,
    /// The records of which it is unknown whether they meet the conditions on fields.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub not_compared: Vec<Uncompared>,
}

/// Offsets of a partition that were not read; without offsets, the whole partition.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(super) struct NotRead {
    pub partition: i32,
    pub offset: Option<i64>,
    pub end_offset: Option<i64>,
    pub code: String,
    pub reason: String,
}

impl NotRead {
    pub(super) fn new(partition: i32, offsets: Option<(i64, i64)>, code: &str, reason: &str) -> Self {
        let (offset, end_offset) = offsets.unzip();
        Self { partition, offset, end_offset, code: code.into(), reason: reason.into() }
    }

    fn length(&self) -> u64 {
        self.offset.zip(self.end_offset).map_or(0, |(offset, end_offset)| end_offset.abs_diff(offset))
    }
}

impl Summary {
    /// Adds offsets that were not read. They extend the previous entry if they continue it.
    pub(super) fn add(&mut self, new: NotRead) {
        match self.not_read.last_mut() {
            Some(last)
                if (last.partition, &last.reason) == (new.partition, &new.reason)
                    && last.end_offset == new.offset =>
            {
                last.end_offset = new.end_offset;
            }
            _ => self.not_read.push(new),
        }
    }

    /// Describes the result of a search in one line.
    pub(super) fn search_line(&self) -> String {
        format!(
            "Found {} among {} ({}) in {}, in {}.{} s.",
            count(self.records, "record"),
            count(self.scanned_records, "record"),
            bytes(self.scanned_bytes),
            partitions(&self.partitions),
            self.elapsed_ms / 1000,
            self.elapsed_ms % 1000 / 100,
        )
    }
}

/// Returns one line for each reason.
pub(super) fn not_read_lines(not_read: &[NotRead]) -> Vec<String> {
    let mut by_reason: BTreeMap<&str, Vec<&NotRead>> = BTreeMap::new();
    for entry in not_read {
        by_reason.entry(&entry.reason).or_default().push(entry);
    }
    let line = |(reason, entries): (&str, Vec<&NotRead>)| {
        let offsets = |entry: &&NotRead| {
            let (first, last) = (entry.offset?, entry.end_offset? - 1);
            let range =
                if first == last { format!("offset {first}") } else { format!("offsets {first}-{last}") };
            Some(format!("{range} of partition {}", entry.partition))
        };
        let all = partitions(&entries.iter().map(|entry| entry.partition).collect());
        let what = match entries.iter().map(offsets).collect::<Option<Vec<_>>>() {
            Some(listed) if listed.len() <= MAX_LISTED => listed.join(", "),
            Some(_) => format!(
                "{} of {all}",
                count(entries.iter().map(|entry| entry.length()).sum::<u64>(), "offset")
            ),
            None => all,
        };
        format!("Not read: {what}: {reason}.")
    };
    by_reason.into_iter().map(line).collect()
}

pub(super) fn partitions(numbers: &BTreeSet<i32>) -> String {
    format!("partition{} {}", if numbers.len() == 1 { "" } else { "s" }, ranges(numbers))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_was_not_read_is_grouped_by_reason() {
        let mut summary = Summary::default();
        summary.add(NotRead::new(0, Some((0, 5)), "deleted", "deleted"));
        summary.add(NotRead::new(0, Some((5, 9)), "deleted", "deleted"));
        for partition in 1..5 {
            summary.add(NotRead::new(partition, Some((3, 4)), LIMIT, "limit"));
            summary.add(NotRead::new(partition * 10, None, UNAVAILABLE, "no leader"));
        }
        let expected = [
            "Not read: offsets 0-8 of partition 0: deleted.",
            "Not read: 4 offsets of partitions 1-4: limit.",
            "Not read: partitions 10,20,30,40: no leader.",
        ];
        assert_eq!(not_read_lines(&summary.not_read), expected);
    }
}
