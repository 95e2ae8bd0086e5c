//! The producer ids of a cluster. A producer keeps its id when it moves to a restored or promoted cluster, so
//! each cluster uses a range of its own. The ids stay below 2^53, which JSON readers can represent.

use std::ops::Range;

/// How far the next id is advanced if the metadata has lost the end of its log.
pub(crate) const PRODUCER_IDS_SKIPPED: i64 = 1 << 40;
/// More ids than a cluster allocates between two such losses, and more losses than it has.
const MAX_ALLOCATED: i64 = 1 << 30;
const MAX_SKIPS: i64 = 16;

/// The producer ids that one cluster allocates.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ProducerIdRange(i64);

impl ProducerIdRange {
    /// The range of the cluster with this id.
    pub fn of(cluster: &str) -> Self {
        // FNV-1a. Every node must compute the same number, in every version.
        let step = |hash: u64, byte: u8| (hash ^ u64::from(byte)).wrapping_mul(0x0100_0000_01b3);
        Self((1 << 40) + (cluster.bytes().fold(0xcbf2_9ce4_8422_2325, step) >> 12) as i64)
    }

    /// The first id.
    pub fn lowest(self) -> i64 {
        self.0
    }

    /// Whether the cluster may have allocated this id.
    pub fn contains(self, id: i64) -> bool {
        let distance = id.saturating_sub(self.0);
        (0..MAX_SKIPS * PRODUCER_IDS_SKIPPED).contains(&distance)
            && distance % PRODUCER_IDS_SKIPPED < MAX_ALLOCATED
    }

    /// The ids that are so near to this one that they come from the same cluster.
    pub fn around(id: i64) -> Range<i64> {
        id.saturating_sub(MAX_ALLOCATED)..id.saturating_add(MAX_ALLOCATED)
    }
}
