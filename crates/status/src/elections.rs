//! Distinguishes elections from outages. A Raft group has no leader for a moment when it is created and when
//! its leadership moves. Clients retry through that.
//!
//! Must never: excuse a group that has no quorum, or excuse any group indefinitely.

use std::collections::{HashMap, HashSet};
use std::time::Duration;

use chronik_metadata::{BrokerId, GroupId, METADATA_GROUP, brokers_of};
use chronik_raft::liveness::Condition;

use crate::ClusterSnapshot;

/// How long an election may take.
const GRACE: Duration = Duration::from_secs(5);
/// The extra time for each concurrent election.
const GRACE_PER_GROUP: Duration = Duration::from_millis(10);
const MAX_GRACE: Duration = Duration::from_mins(1);

/// The groups that had no leader in the last snapshot.
#[derive(Debug, Default)]
pub struct Elections {
    /// The uptime by which each should have one.
    deadlines: HashMap<GroupId, Duration>,
}

impl Elections {
    /// Takes a snapshot and the node's uptime. Returns the groups for [`ClusterSnapshot::electing`].
    pub fn observe(&mut self, snapshot: &ClusterSnapshot, uptime: Duration) -> HashSet<GroupId> {
        let partitions = snapshot.image.topics().flat_map(|topic| &topic.partitions);
        let mut leaderless: Vec<(GroupId, Vec<BrokerId>)> = partitions
            .filter(|partition| !snapshot.leaderships.contains_key(&partition.group))
            .map(|partition| (partition.group, brokers_of(&partition.replicas)))
            .collect();
        if snapshot.leader.is_none() {
            leaderless.push((METADATA_GROUP, snapshot.metadata_voters.iter().copied().collect()));
        }
        let grace = (GRACE + GRACE_PER_GROUP * leaderless.len() as u32).min(MAX_GRACE);
        let deadlines = leaderless.iter().map(|(group, voters)| {
            let deadline = self.deadlines.get(group).copied().unwrap_or(uptime + grace);
            (*group, if has_quorum(snapshot, voters) { deadline } else { Duration::ZERO })
        });
        self.deadlines = deadlines.collect();
        self.deadlines.iter().filter(|(_, deadline)| uptime < **deadline).map(|(group, _)| *group).collect()
    }

    /// Whether a group had no leader, so that the passing of time alone can change the verdict.
    pub fn is_pending(&self) -> bool {
        !self.deadlines.is_empty()
    }
}

fn has_quorum(snapshot: &ClusterSnapshot, voters: &[BrokerId]) -> bool {
    let can_vote = |node: &&BrokerId| {
        snapshot.alive.contains(node) && !snapshot.conditions.get(node).is_some_and(Condition::is_stalled)
    };
    2 * voters.iter().filter(can_vote).count() > voters.len()
}

#[cfg(test)]
mod tests {
    use chronik_admin_types::v1::Verdict::{self, Critical, Degraded, Healthy};

    use super::*;
    use crate::samples::{cluster_snapshot, without_node_3};
    use crate::views;

    /// The verdicts on snapshots that are taken after so many seconds.
    fn verdicts<const N: usize>(snapshots: [(u64, &ClusterSnapshot); N]) -> [Verdict; N] {
        let mut elections = Elections::default();
        snapshots.map(|(seconds, snapshot)| {
            let electing = elections.observe(snapshot, Duration::from_secs(seconds));
            let snapshot = ClusterSnapshot { electing, ..snapshot.clone() };
            views::health(&snapshot, &views::nodes(&snapshot), &views::partitions(&snapshot), None).verdict
        })
    }

    fn new_topic() -> ClusterSnapshot {
        ClusterSnapshot { leaderships: HashMap::new(), ..cluster_snapshot() }
    }

    #[test]
    fn an_election_is_critical_only_when_it_is_overdue() {
        let metadata = ClusterSnapshot { leader: None, ..cluster_snapshot() };
        for electing in &[new_topic(), without_node_3(), metadata] {
            assert_eq!(
                verdicts([
                    (10, electing),
                    (14, electing),
                    (16, electing),
                    (17, &cluster_snapshot()),
                    (18, electing)
                ]),
                [Degraded, Degraded, Critical, Healthy, Degraded]
            );
        }
    }

    #[test]
    fn a_lost_quorum_is_critical_at_once_and_until_there_is_a_leader() {
        let alone = ClusterSnapshot { alive: [1].into(), ..new_topic() };
        assert_eq!(verdicts([(10, &alone), (11, &new_topic())]), [Critical, Critical]);
    }

    #[test]
    fn new_elections_do_not_excuse_an_overdue_one() {
        assert_eq!(verdicts([(10, &without_node_3()), (16, &new_topic())]), [Degraded, Critical]);
    }
}
