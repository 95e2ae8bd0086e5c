//! The finding about partitions whose preferred leader cannot be in a rack that their topic prefers.

use chronik_admin_types::v1::{Affected, FindingCode};
use chronik_metadata::{LEADER_RACKS, leader_racks};

use super::health::Findings;
use crate::ClusterSnapshot;

pub(super) fn about_leader_racks(findings: &mut Findings, snapshot: &ClusterSnapshot) {
    let (mut misplaced, mut has_empty_racks) = (Vec::new(), false);
    for topic in snapshot
        .image
        .topics()
        .filter(|topic| !leader_racks(&topic.config).is_empty() && findings.sees(&topic.name))
    {
        let candidates = snapshot.image.leader_candidates(&topic.config);
        has_empty_racks |= candidates.is_empty();
        for (index, partition) in (0..).zip(&topic.partitions) {
            // The controller reorders the replicas of the others.
            let eligible = if partition.has_pinned_leader() { 1 } else { usize::MAX };
            if !partition.target().iter().take(eligible).any(|replica| candidates.contains(&replica.broker)) {
                misplaced.push(Affected::partition(&topic.name, index));
            }
        }
    }
    let (cause, next) = if has_empty_racks {
        ("no node is in those racks, or they are for read replicas", "node list")
    } else {
        ("no replica is there, or an operator chose the leader", "rebalance")
    };
    let message = |n: &str| format!("{n} led outside {LEADER_RACKS}: {cause}");
    findings.add(FindingCode::LeaderRacksUnmet, misplaced, message, next);
}
