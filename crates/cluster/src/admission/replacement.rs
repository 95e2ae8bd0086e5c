//! Decides whether an empty data directory may replace that of a member.
//!
//! An empty directory may be a mount point whose volume is missing, and a replaced directory is retired permanently. So
//! the node waits until the cluster evidently works without its previous directory. An operator accepts a loss by
//! removing the member with `chronikctl recover`; the directory then joins as a new node.
//!
//! Must never: rely on a replica that is down or not in sync. Its log may be lost too.

use chronik_metadata::{BrokerId, MetadataImage, listed};
use chronik_util::majority;

use super::Registry;

/// Why an empty data directory cannot replace that of a member now.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub(super) enum Obstacle {
    #[error(
        "{}, and there is no metadata leader without it. If the disk is permanently lost, start the other nodes; if \
         they are no majority, see disasters.md",
        empty_directory(*node)
    )]
    Metadata { node: BrokerId },
    #[error(
        "{}, and {} no majority without it. If the disk is permanently lost, preview the loss with `chronikctl recover \
         --lost {node}`; see disasters.md",
        empty_directory(*node),
        subject(example, *count)
    )]
    NoMajority { node: BrokerId, example: String, count: usize },
    #[error(
        "{}, and {} no majority in sync without it. If the disk is permanently lost, {}",
        empty_directory(*node),
        subject(example, *count),
        remedy(down)
    )]
    Unavailable { node: BrokerId, example: String, count: usize, down: Vec<BrokerId> },
}

fn empty_directory(node: BrokerId) -> String {
    format!(
        "the data directory of node {node} is empty: if its volume is not mounted, stop the node and mount it. The \
         previous directory stays valid"
    )
}

fn subject(example: &str, count: usize) -> String {
    match count {
        1 => format!("partition {example} has"),
        _ => format!("{count} partitions, such as {example}, have"),
    }
}

fn remedy(down: &[BrokerId]) -> String {
    match down {
        [] => "wait for the other replicas, or see `chronikctl health`".to_owned(),
        _ => format!("start the nodes that are down ({}), or see `chronikctl recover`", listed(down)),
    }
}

/// Checks that the metadata has a leader without `node`, which is not running, and each of its partitions a majority in
/// sync.
pub(super) fn check(image: &MetadataImage, node: BrokerId, registry: &dyn Registry) -> Result<(), Obstacle> {
    if !registry.has_leader() {
        return Err(Obstacle::Metadata { node });
    }
    let mut dependent = image.dependent_groups(node);
    if let Some(group) = dependent.next() {
        return Err(Obstacle::NoMajority {
            node,
            example: image.name_of(group),
            count: 1 + dependent.count(),
        });
    }
    let mut down: Vec<BrokerId> =
        image.brokers().keys().copied().filter(|id| !registry.is_alive(*id)).collect();
    let works = |group| {
        let in_sync = registry.isr(group).iter().filter(|id| !down.contains(id)).count();
        image.partition(group).is_some_and(|(_, _, it)| {
            image.has_majority(it, &down) && in_sync >= majority(it.replicas.len().min(it.target().len()))
        })
    };
    let unavailable: Vec<_> = image.replicas_on(node).filter(|group| !works(*group)).collect();
    let Some(&group) = unavailable.first() else { return Ok(()) };
    down.retain(|id| *id != node);
    Err(Obstacle::Unavailable { node, example: image.name_of(group), count: unavailable.len(), down })
}
