//! Distinguishes elections from outages. A Raft group has no leader for a moment when it is created and when
//! its leadership moves, and a new leader may have to wait for its ISR. Clients retry through that.
//!
//! Must never: excuse a group that has no quorum, or excuse any group indefinitely.

use std::collections::{HashMap, HashSet};
use std::time::Duration;

use chronik_metadata::{BrokerId, GroupId, METADATA_GROUP, Partition, brokers_of, min_insync_replicas};
use chronik_raft::liveness::Condition;

use crate::ClusterSnapshot;

/// How long an election may take.
const GRACE: Duration = Duration::from_secs(5);
/// The extra time for each concurrent election.
const GRACE_PER_GROUP: Duration = Duration::from_millis(10);
const MAX_GRACE: Duration = Duration::from_mins(1);

/// The groups that had no leader or too small an ISR in the last snapshot.
#[derive(Debug, Default)]
pub struct Elections {
    /// The uptime by which each should be available.
    deadlines: HashMap<GroupId, Duration>,
}

impl Elections {
    /// Takes a snapshot and the node's uptime. Returns the groups for [`ClusterSnapshot::electing`].
    pub fn observe(&mut self, snapshot: &ClusterSnapshot, uptime: Duration) -> HashSet<GroupId> {
        // Each unavailable group, and whether enough of its replicas work for it to become available.
        let mut unavailable: Vec<(GroupId, bool)> = Vec::new();
        for topic in snapshot.image.topics() {
            for partition @ Partition { group, replicas, .. } in &topic.partitions {
                let min_isr = min_insync_replicas(topic, partition, &snapshot.defaults) as usize;
                let in_sync =
                    |isr: &[BrokerId]| replicas.iter().filter(|it| isr.contains(&it.broker)).count();
                if snapshot.leaderships.get(group).is_none_or(|led| in_sync(&led.isr) < min_isr) {
                    unavailable.push((*group, can_serve(snapshot, &brokers_of(replicas), min_isr)));
                }
            }
        }
        if snapshot.leader.is_none() {
            let voters: Vec<BrokerId> = snapshot.metadata_voters.iter().copied().collect();
            unavailable.push((METADATA_GROUP, can_serve(snapshot, &voters, 0)));
        }
        let grace = (GRACE + GRACE_PER_GROUP * unavailable.len() as u32).min(MAX_GRACE);
        let deadlines = unavailable.into_iter().map(|(group, can_serve)| {
            let deadline = self.deadlines.get(&group).copied().unwrap_or(uptime + grace);
            (group, if can_serve { deadline } else { Duration::ZERO })
        });
        self.deadlines = deadlines.collect();
        self.deadlines.iter().filter(|(_, deadline)| uptime < **deadline).map(|(group, _)| *group).collect()
    }

    /// Whether a group was unavailable, so that the passing of time alone can change the verdict.
    pub fn is_pending(&self) -> bool {
        !self.deadlines.is_empty()
    }
}

fn can_serve(snapshot: &ClusterSnapshot, voters: &[BrokerId], min_isr: usize) -> bool {
    let can_vote = |node: &&BrokerId| {
        snapshot.alive.contains(node) && !snapshot.conditions.get(node).is_some_and(Condition::is_stalled)
    };
    voters.iter().filter(can_vote).count() >= min_isr.max(voters.len() / 2 + 1)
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
        let mut without_followers = cluster_snapshot();
        for leadership in without_followers.leaderships.values_mut() {
            leadership.isr = vec![leadership.leader];
        }
        for electing in &[new_topic(), without_followers, without_node_3(), metadata] {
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
    fn too_few_live_replicas_for_the_min_isr_are_critical_at_once() {
        let mut strict = without_node_3();
        strict.defaults.min_insync_replicas = 3;
        assert_eq!(verdicts([(10, &strict)]), [Critical]);
    }

    #[test]
    fn new_elections_do_not_excuse_an_overdue_one() {
        assert_eq!(verdicts([(10, &without_node_3()), (16, &new_topic())]), [Degraded, Critical]);
    }
}
