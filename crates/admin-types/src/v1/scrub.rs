//! Scrubbing: the replicas of each partition are periodically read in full and compared.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::partition::PartitionView;
use crate::units::{duration, grouped, seconds_between};

/// The cluster's scrub progress.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Scrubbed {
    /// How many partitions there are.
    pub partitions: u64,
    /// The number of partitions whose replicas were all read and found identical.
    pub scrubbed: u64,
    /// The oldest of their last scrub times, in milliseconds since 1970.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub since_ms: Option<i64>,
}

impl Scrubbed {
    /// Sums up what the leaders tell of these partitions.
    pub fn of<'a>(partitions: impl IntoIterator<Item = &'a PartitionView>) -> Self {
        let mut all = Self::default();
        for partition in partitions {
            all.partitions += 1;
            if let Some(at_ms) = partition.scrubbed_at_ms {
                all.scrubbed += 1;
                all.since_ms = Some(all.since_ms.map_or(at_ms, |since_ms| since_ms.min(at_ms)));
            }
        }
        all
    }

    /// Says how many partitions were scrubbed, and how long ago: `12 of 14 partitions within the last 3 d`.
    pub fn in_words(&self, now_ms: i64) -> String {
        let Self { partitions, scrubbed, since_ms } = *self;
        let within = |since_ms| format!(" within the last {}", duration(seconds_between(since_ms, now_ms)));
        let count = format!("{} of {} partitions", grouped(scrubbed), grouped(partitions));
        count + &since_ms.map_or_default(within)
    }
}

/// Replicas of a partition that differ although all their checksums are valid.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Difference {
    /// The first offset of the first log entry that differs.
    pub from_offset: i64,
    /// Where that entry ends. Later ones may differ, too.
    pub end_offset: i64,
    /// The nodes, grouped by identical copy, the largest group first.
    pub copies: Vec<Vec<i32>>,
    /// Whether a majority of the replicas has the first copy. If so, the others are treated as corrupt.
    /// Otherwise all are kept until an operator chooses one.
    pub is_decided: bool,
}

impl Difference {
    /// Says whose copies differ: `node 3 differs from nodes 1 and 2`.
    pub fn in_words(&self) -> String {
        let nodes = |ids: &Vec<i32>| {
            let names: Vec<String> = ids.iter().map(ToString::to_string).collect();
            format!("node{} {}", if ids.len() == 1 { "" } else { "s" }, names.join(" and "))
        };
        match &*self.copies {
            [most, few] => {
                format!("{} differ{} from {}", nodes(few), if few.len() == 1 { "s" } else { "" }, nodes(most))
            }
            copies => format!("{} all differ", copies.iter().map(nodes).collect::<Vec<_>>().join(", ")),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_copies_that_differ_are_distinguished() {
        let describe = |copies: &[&[i32]]| {
            let copies = copies.iter().map(|ids| ids.to_vec()).collect();
            Difference { from_offset: 0, end_offset: 1, copies, is_decided: false }.in_words()
        };
        assert_eq!(describe(&[&[1, 2], &[3]]), "node 3 differs from nodes 1 and 2");
        assert_eq!(describe(&[&[1, 2, 3], &[4, 5]]), "nodes 4 and 5 differ from nodes 1 and 2 and 3");
        assert_eq!(describe(&[&[1], &[2], &[3]]), "node 1, node 2, node 3 all differ");
    }

    #[test]
    fn unscrubbed_partitions_are_reported() {
        let describe =
            |scrubbed, since_ms| Scrubbed { partitions: 1200, scrubbed, since_ms }.in_words(7_200_000);
        assert_eq!(describe(0, None), "0 of 1,200 partitions");
        assert_eq!(describe(1199, Some(0)), "1,199 of 1,200 partitions within the last 2 h");
    }
}
