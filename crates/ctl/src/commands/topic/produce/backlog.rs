//! Joins portions of the input until their partitions have large batches. Pure.

use chronik_admin_types::v1::{NewRecord, RecordHeader};

use crate::support::records::writer::{Chunk, encoded_size};

/// No portion is added once the records take about this much memory.
const MAX_BYTES: usize = 32 << 20;

/// The records that have their partitions, and wait to be written.
#[derive(Default)]
pub(super) struct Backlog {
    pub chunk: Chunk,
    /// The lines whose records have expired.
    pub expired: Vec<u64>,
    portions: usize,
    bytes: usize,
}

impl Backlog {
    pub(super) fn add(&mut self, portion: Chunk, expired: Vec<u64>) {
        for (partition, (lines, records)) in portion {
            self.bytes += records.iter().map(memory).sum::<usize>();
            let (all_lines, all_records) = self.chunk.entry(partition).or_default();
            all_lines.extend(lines);
            all_records.extend(records);
        }
        self.expired.extend(expired);
        self.portions += 1;
    }

    /// Whether the average partition has a whole portion, or the memory is used up. So a portion that goes to a single
    /// partition is written alone.
    pub(super) fn is_full(&self) -> bool {
        self.portions >= self.chunk.len() || self.bytes >= MAX_BYTES
    }
}

fn memory(record: &NewRecord) -> usize {
    size_of::<(u64, NewRecord)>() + record.headers.len() * size_of::<RecordHeader>() + encoded_size(record)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_backlog_takes_a_portion_for_each_partition_within_its_memory() {
        for (partitions, value_bytes, expected) in [(1, 10, 1), (20, 10, 20), (64, 16 << 10, 32)] {
            let record = NewRecord { value: Some(vec![0; value_bytes][..].into()), ..NewRecord::default() };
            let (mut backlog, mut line) = (Backlog::default(), 0);
            while line == 0 || !backlog.is_full() {
                line += 1;
                backlog.add(
                    (0..partitions).map(|it| (it, (vec![line], vec![record.clone()]))).collect(),
                    Vec::new(),
                );
            }
            assert_eq!(backlog.chunk[&0].0, (1..=expected).collect::<Vec<_>>());
        }
    }
}
