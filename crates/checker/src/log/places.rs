//! Where each record was seen.

use std::iter;

use super::Log;
use crate::history::Action;

/// A record at an offset, as fetched by or acknowledged to one or more clients.
#[derive(Debug, Clone, Copy)]
pub(super) struct Place {
    pub offset: u64,
    pub value: u64,
    /// The operation that acknowledged this offset to the producer.
    pub acknowledged: Option<usize>,
    /// The operation that read it, during the run or after it.
    pub read: Option<usize>,
    /// Whether it is there after the run.
    pub last: bool,
}

impl Place {
    /// The operations that show it.
    pub fn witnesses(&self) -> impl Iterator<Item = usize> {
        self.acknowledged.into_iter().chain(self.read)
    }
}

/// Returns each record at each offset, ordered by offset.
pub(super) fn of(log: &Log) -> Vec<Place> {
    let mut seen = Vec::new();
    for (by, operation) in log.done() {
        match &operation.action {
            Action::Produce { values, offset: Some(base), .. } => {
                let acknowledged =
                    Place { offset: 0, value: 0, acknowledged: Some(by), read: None, last: false };
                seen.extend(iter::zip(*base.., values).map(|(offset, &value)| Place {
                    offset,
                    value,
                    ..acknowledged
                }));
            }
            Action::Fetch { records, .. } | Action::ReadLog { records, .. } => {
                let last = matches!(operation.action, Action::ReadLog { .. });
                let read = Place { offset: 0, value: 0, acknowledged: None, read: Some(by), last };
                seen.extend(records.iter().map(|&(offset, value)| Place { offset, value, ..read }));
            }
            _ => (),
        }
    }
    // A stable sort is quick here: what each operation saw is in order already.
    seen.sort_by_key(|place| (place.offset, place.value));
    seen.dedup_by(|more, place| {
        let same = (more.offset, more.value) == (place.offset, place.value);
        if same {
            place.acknowledged = place.acknowledged.or(more.acknowledged);
            place.read = place.read.or(more.read);
            place.last |= more.last;
        }
        same
    });
    seen
}
