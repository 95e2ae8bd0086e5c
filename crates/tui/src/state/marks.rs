//! The marks of the partitions in the map, and the node beside which each of them stands.

use std::collections::BTreeMap;
use std::sync::Arc;

use chronik_admin_types::NodeState;
use chronik_admin_types::v1::{NodeView, PartitionState, PartitionView};

use super::model::is_internal;
use super::past::BEHIND_BYTES;

/// The scale of the shades ends at the highest write rate, or at this multiple of the average. An even load is therefore
/// light, and only a partition that stands out is dark.
const EVEN_FACTOR: f64 = 4.0;
/// The parts of the scale at which the next shade begins.
const SHADE_LIMITS: [f64; 3] = [0.05, 0.35, 0.5];

/// The worst that is true of a partition or, if nothing is wrong, how much is written to it. The order goes from best
/// to worst.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Mark {
    /// Nothing is wrong. The number, from 0 to 3, grows with its write rate relative to the other partitions.
    Load(u8),
    /// The replicas are being moved.
    Moving,
    /// All replicas are in sync, but one is behind. Step 1 begins at 64 KiB, and each further one, up to 6, at eight
    /// times as much.
    Behind(u8),
    /// A replica is out of sync.
    UnderReplicated,
    /// Too few replicas are in sync for `acks=all`.
    UnderMinIsr,
    /// It has no leader.
    Leaderless,
}

impl Mark {
    /// Returns the mark of a partition in a map.
    fn of(view: &PartitionView, map: &Map) -> Self {
        match view.state {
            PartitionState::Leaderless => Self::Leaderless,
            PartitionState::UnderMinIsr => Self::UnderMinIsr,
            PartitionState::UnderReplicated => Self::UnderReplicated,
            state => match behind(view.max_lag_bytes.unwrap_or(0)) {
                0 if state == PartitionState::Moving => Self::Moving,
                0 => Self::Load(map.shade(view)),
                behind => Self::Behind(behind.min(6)),
            },
        }
    }

    /// Whether nothing is wrong with the partition.
    pub fn is_load(self) -> bool {
        matches!(self, Self::Load(_))
    }

    /// Returns the rank by which lanes are sorted. Conditions that come and go every second do not count.
    fn rank(self) -> u8 {
        match self {
            Self::Leaderless => 0,
            Self::UnderMinIsr => 1,
            Self::UnderReplicated => 2,
            _ => 3,
        }
    }
}

/// Whether the map leaves a partition out. It shows those of internal topics only while they are unhealthy.
pub fn is_hidden(view: &PartitionView) -> bool {
    view.state <= PartitionState::Moving && is_internal(&view.topic)
}

/// Returns the step for a follower's lag in bytes: 0 below 64 KiB, and one more for each factor of eight.
pub fn behind(bytes: u64) -> u8 {
    steps(bytes, BEHIND_BYTES)
}

/// Returns 0 below the first limit, 1 from there on, 2 from eight times as much on, and so on.
fn steps(value: u64, first: u64) -> u8 {
    match value / first {
        0 => 0,
        times => (times.ilog2() / 3 + 1) as u8,
    }
}

/// The partitions beside a node in the map: those that it leads, and those without a leader that it should lead.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Lane {
    /// The node.
    pub node: i32,
    /// The indexes of the partitions, the worst first, then by name.
    pub partitions: Vec<u32>,
}

/// The marks of all partitions, and the lanes of all nodes that have joined, by id.
#[derive(Debug, Clone, Default)]
pub struct Map {
    /// By the partitions' indexes.
    pub marks: Vec<Mark>,
    /// By node.
    pub lanes: Vec<Lane>,
    /// How many partitions the map leaves out.
    pub hidden: usize,
    /// The write rate to which the shades refer; `None` if no rate is known.
    pub scale: Option<f64>,
}

impl Map {
    /// Computes the map of a cluster.
    pub fn of(nodes: &[NodeView], partitions: &[Arc<PartitionView>]) -> Self {
        let shown = partitions.iter().filter(|view| !is_hidden(view));
        let rates: Vec<f64> = shown.filter_map(|view| view.bytes_per_second).collect();
        let average = rates.iter().sum::<f64>() / rates.len() as f64;
        let scale = rates.into_iter().reduce(f64::max).map(|highest| highest.max(EVEN_FACTOR * average));
        let map = Self { scale, ..Self::default() };
        let marks: Vec<Mark> = partitions.iter().map(|view| Mark::of(view, &map)).collect();
        let members = nodes.iter().filter(|node| node.state != NodeState::Invited);
        let mut lanes: BTreeMap<i32, Vec<u32>> = members.map(|node| (node.node_id, Vec::new())).collect();
        let mut hidden = 0;
        for rank in 0..=3 {
            // In most clusters nearly all are well: the worse ones cost one look each.
            for (index, view) in
                partitions.iter().enumerate().filter(|(index, _)| marks[*index].rank() == rank)
            {
                if is_hidden(view) {
                    hidden += 1;
                } else if let Some(node) = view.leader.or(view.replicas.first().copied()) {
                    lanes.entry(node).or_default().push(index as u32);
                }
            }
        }
        let lanes = lanes.into_iter().map(|(node, partitions)| Lane { node, partitions }).collect();
        Self { marks, lanes, hidden, scale }
    }

    /// Returns the shade for a partition's write rate.
    pub fn shade(&self, view: &PartitionView) -> u8 {
        let share = view.bytes_per_second.zip(self.scale).map_or(0.0, |(rate, scale)| rate / scale);
        SHADE_LIMITS.iter().filter(|limit| share >= **limit).count() as u8
    }

    /// Returns the mark of a cell that stands for several partitions: the worst one, or else the darkest shade.
    pub fn joined(&self, indexes: &[u32]) -> Option<Mark> {
        indexes.iter().map(|index| self.marks[*index as usize]).max()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn steps_have_fixed_limits() {
        assert_eq!([0, 1 << 16, 1 << 19, 1 << 22, 1 << 60].map(behind), [0, 1, 2, 3, 15]);
        assert!(Mark::Leaderless > Mark::UnderMinIsr && Mark::UnderReplicated > Mark::Behind(6));
    }
}
