//! Estimates what the same topics would need on Chronik, from the measurements in docs/setup/capacity.md, "Capacity".

use serde::Serialize;

use super::facts::Facts;

/// Memory of a node without topics, in bytes.
const NODE: u64 = 40_000_000;
/// Memory of a replica, in bytes: while quiesced, and in an election. Steady replication takes less than an election.
const REPLICA: [u64; 2] = [9_000, 90_000];
/// Bytes on the disk for each hundred bytes of records, in each replica.
const DISK_PERCENT: [u64; 2] = [101, 123];

/// The least and the most.
pub type Range = [u64; 2];

/// What the same topics would need with the same number of replicas, on all nodes together.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub struct Needs {
    /// Memory on as many nodes as there are brokers: idle, and while every partition gets records. Buffers are not
    /// included.
    pub memory_bytes: Range,
    /// Disk space for the records of today; `None` if their size was not reported.
    pub disk_bytes: Option<Range>,
}

pub fn needs(facts: &Facts) -> Needs {
    let count = |number: usize| u64::try_from(number).unwrap_or(u64::MAX);
    let replicas = count(facts.topics.iter().map(|topic| topic.replicas).sum());
    let nodes = count(facts.brokers).saturating_mul(NODE);
    let disk = facts.bytes.as_ref().ok();
    Needs {
        memory_bytes: REPLICA.map(|replica| nodes.saturating_add(replicas.saturating_mul(replica))),
        disk_bytes: disk.map(|bytes| DISK_PERCENT.map(|percent| percent_of(*bytes, percent))),
    }
}

fn percent_of(bytes: u64, percent: u64) -> u64 {
    u64::try_from(u128::from(bytes) * u128::from(percent) / 100).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_figures_are_those_of_the_guide() {
        let guide = include_str!("../../../../../docs/setup/capacity.md");
        for figure in [
            format!("| memory of a node without topics | {} MB |", NODE / 1_000_000),
            format!("| {} kB while quiesced, as a planning figure;", REPLICA[0] / 1000),
            format!("; {} kB in an election", REPLICA[1] / 1000),
            format!("| 1.{:02} to ", DISK_PERCENT[0] - 100),
            format!("; 1.{:02} with records of 100 bytes", DISK_PERCENT[1] - 100),
        ] {
            assert!(guide.contains(&figure), "docs/setup/capacity.md says something else than \"{figure}\"");
        }
    }
}
