//! The segments of a WAL, with the sums and changes that would otherwise take a scan of all of them. Pure.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Deref;
use std::sync::Arc;

use super::segment::Segment;

/// The segments by their numbers.
#[derive(Debug, Default)]
pub struct Segments {
    by_number: BTreeMap<u64, Arc<Segment>>,
    bytes: u64,
    bytes_by_origin: BTreeMap<u64, u64>,
    changed: BTreeSet<u64>,
}

impl Segments {
    /// Adds a segment with a new number.
    pub fn insert(&mut self, segment: Arc<Segment>) {
        self.bytes += segment.file.len();
        *self.bytes_by_origin.entry(segment.origin).or_default() += segment.file.len();
        self.changed.insert(segment.name.number);
        self.by_number.insert(segment.name.number, segment);
    }

    /// Removes a segment.
    pub fn remove(&mut self, number: u64) {
        let Some(segment) = self.by_number.remove(&number) else { return };
        self.bytes -= segment.file.len();
        let of_origin = self.bytes_by_origin.remove(&segment.origin).unwrap_or(0) - segment.file.len();
        self.bytes_by_origin.extend((of_origin > 0).then_some((segment.origin, of_origin)));
        self.changed.insert(number);
    }

    /// The length of all segments.
    pub fn bytes(&self) -> u64 {
        self.bytes
    }

    /// The length of the segments with entries from this WAL file or a later one.
    pub fn bytes_since(&self, file: u64) -> u64 {
        self.bytes_by_origin.range(file..).map(|(_, bytes)| bytes).sum()
    }

    /// The numbers of the segments that were added or removed since the last call.
    pub fn take_changed(&mut self) -> BTreeSet<u64> {
        std::mem::take(&mut self.changed)
    }
}

impl Deref for Segments {
    type Target = BTreeMap<u64, Arc<Segment>>;

    fn deref(&self) -> &Self::Target {
        &self.by_number
    }
}

impl FromIterator<Arc<Segment>> for Segments {
    fn from_iter<I: IntoIterator<Item = Arc<Segment>>>(all: I) -> Self {
        let mut segments = Self::default();
        all.into_iter().for_each(|segment| segments.insert(segment));
        segments
    }
}
