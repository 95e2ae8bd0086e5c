//! The rule that chooses the broker of a replica, for creation, repair, rebalancing and removal alike.
//!
//! A replica goes to a rack that its partition uses least, and there to the least loaded broker that has space.
//!
//! Must never: change its result without a feature level. The metadata log places new partitions with it on replay.

/// What a rack costs a partition for one more voter. Less is better.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct RackCost {
    /// Whether the rack is for the partition's read replicas.
    pub is_avoided: bool,
    /// How many of its other voters are in the rack.
    pub voters: usize,
}

impl RackCost {
    /// Whether a voter can move here from a rack of the cost `before` without making the placement worse in any way.
    pub fn is_no_worse_than(self, before: Self) -> bool {
        self.voters <= before.voters && (before.is_avoided || !self.is_avoided)
    }
}

/// A working broker that has no replica of the partition.
#[derive(Debug, Clone, Copy)]
pub struct Destination<B, L> {
    /// The broker.
    pub broker: B,
    /// The cost of its rack.
    pub rack: RackCost,
    /// Whether the replica fits on its disk.
    pub has_space: bool,
    /// Whether it is in a rack that the topic prefers for its leaders, and no other voter is.
    pub adds_leader_rack: bool,
    /// Its load. Among equals, the first broker is chosen.
    pub load: L,
}

/// Why a replica has no destination. Later variants are closer to one.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Shortage {
    /// There is no candidate.
    Brokers,
    /// No candidate is in an acceptable rack.
    Racks,
    /// No candidate in an acceptable rack has space.
    DiskSpace,
}

/// Returns the best of the candidates whose rack is acceptable.
pub fn choose<B, L: Ord>(
    candidates: impl IntoIterator<Item = Destination<B, L>>,
    is_acceptable: impl Fn(RackCost) -> bool,
) -> Result<B, Shortage> {
    let (mut best, mut shortage) = (None, Shortage::Brokers);
    for Destination { broker, rack, has_space, adds_leader_rack, load } in candidates {
        let rank = (rack, !adds_leader_rack, load);
        if !is_acceptable(rack) {
            shortage = shortage.max(Shortage::Racks);
        } else if !has_space {
            shortage = Shortage::DiskSpace;
        } else if best.as_ref().is_none_or(|(lowest, _)| rank < *lowest) {
            best = Some((rank, broker));
        }
    }
    best.map(|(_, broker)| broker).ok_or(shortage)
}
