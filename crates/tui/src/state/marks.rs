//! The marks of the partitions in the map, and the node beside which each of them stands.

use std::collections::BTreeMap;
use std::sync::Arc;

use chronik_admin_types::NodeState;
use chronik_admin_types::v1::{NodeView, PartitionState, PartitionView};

use super::model::is_internal;
use super::past::BEHIND_BYTES;

/// The worst that is true of a partition or, if nothing is wrong, how much is written to it. The order goes from best
/// to worst.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Mark {
    /// Nothing is wrong. The number grows with what is written to the partition: less than 64 KiB/s, 512 KiB/s, 4
    /// MiB/s, or more. The limits are fixed, so that a shade means the same tomorrow.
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
    /// Returns the mark of a partition.
    pub fn of(view: &PartitionView) -> Self {
        match view.state {
            PartitionState::Leaderless => Self::Leaderless,
            PartitionState::UnderMinIsr => Self::UnderMinIsr,
            PartitionState::UnderReplicated => Self::UnderReplicated,
            state => match behind(view.max_lag_bytes.unwrap_or(0)) {
                0 if state == PartitionState::Moving => Self::Moving,
                0 => Self::Load(load(view.bytes_per_second.unwrap_or(0.0))),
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

/// Returns the shade for a write rate.
pub fn load(bytes_per_second: f64) -> u8 {
    steps(bytes_per_second.max(0.0) as u64, 64 << 10).min(3)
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
}

impl Map {
    /// Computes the map of a cluster.
    pub fn of(nodes: &[NodeView], partitions: &[Arc<PartitionView>]) -> Self {
        let marks: Vec<Mark> = partitions.iter().map(|view| Mark::of(view)).collect();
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
        Self { marks, lanes, hidden }
    }

    /// Returns the mark of a cell that stands for several partitions: their worst mark or, if nothing is wrong, the
    /// shade for their average write rate.
    pub fn joined(&self, partitions: &[Arc<PartitionView>], indexes: &[u32]) -> Option<Mark> {
        let worst = indexes.iter().map(|index| self.marks[*index as usize]).max()?;
        if !worst.is_load() || indexes.len() == 1 {
            return Some(worst);
        }
        let rates = indexes.iter().filter_map(|index| partitions[*index as usize].bytes_per_second);
        Some(Mark::Load(load(rates.sum::<f64>() / indexes.len() as f64)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shades_and_steps_have_fixed_limits() {
        let kib = 1024.0;
        assert_eq!(
            [0.0, 63.9, 64.0, 511.0, 512.0, 4095.0, 4096.0, 1e9].map(|rate| load(rate * kib)),
            [0, 0, 1, 1, 2, 2, 3, 3]
        );
        assert_eq!([0, 1 << 16, 1 << 19, 1 << 22, 1 << 60].map(behind), [0, 1, 2, 3, 15]);
        assert!(Mark::Leaderless > Mark::UnderMinIsr && Mark::UnderReplicated > Mark::Behind(6));
    }
}
