//! Findings about nodes that are alive but cannot do their work, and about the partitions that wait for them.

use std::collections::BTreeMap;

use chronik_admin_types::v1::{Affected, FindingCode};
use chronik_metadata::{BrokerId, Partition};
use chronik_raft::liveness::{Condition, Impairment};

use super::health::Findings;
use super::partitions::each;
use super::volumes::with_volumes;
use crate::ClusterSnapshot;

pub(super) fn about_progress(findings: &mut Findings, snapshot: &ClusterSnapshot) {
    let mut add = |code: FindingCode, objects: Vec<Affected>, what: &str| {
        findings.add_listed(code, objects, |n| format!("{n} {what}"), "node list");
    };
    let nodes = |is_affected: &dyn Fn(&Condition) -> bool| {
        let affected = snapshot.conditions.iter().filter(|(_, condition)| is_affected(condition));
        affected.map(|(node, _)| Affected::node(*node)).collect()
    };
    let impaired = |impairment| {
        let affected = snapshot.conditions.iter().filter(|(_, it)| it.impairment == Some(impairment));
        let is_of_disk = impairment != Impairment::ThreadBlocked;
        affected.map(|(node, _)| with_volumes(snapshot, *node, |it| is_of_disk && it.has_wal)).collect()
    };
    add(
        FindingCode::DiskStalled,
        impaired(Impairment::DiskStalled),
        "with a stalled disk: flushes do not complete; check the disk",
    );
    add(
        FindingCode::DiskSlow,
        impaired(Impairment::DiskSlow),
        "with a disk that is much slower than the others: check the disk",
    );
    add(
        FindingCode::CommitsSlow,
        nodes(&|condition| condition.performance.has_slow_commits),
        "much slower to commit and to reach than the others: check the network and the CPU",
    );
    add(
        FindingCode::ThreadBlocked,
        impaired(Impairment::ThreadBlocked),
        "with a blocked thread: check the CPU, memory and disk, or restart",
    );
    add(
        FindingCode::CommitsStuck,
        nodes(&|condition| condition.has_stuck_groups),
        "gave up leaderships that stopped committing for an unknown cause: see the node's log",
    );
    add(
        FindingCode::WalPortUnreachable,
        cuts(snapshot, |condition| &condition.bulk_cuts),
        "cut off from other nodes on the wal port: check the firewall and the network",
    );
    add(
        FindingCode::RaftPortUnreachable,
        cuts(snapshot, |condition| &condition.control_cuts),
        "running, but cut off from other nodes on the raft port: check the firewall and the network",
    );
    if snapshot.conditions.values().any(Condition::obstructs_replication) {
        let blocked = each(snapshot)
            .filter(|(topic, _, partition)| findings.sees(&topic.name) && is_blocked(snapshot, partition));
        let blocked = blocked.map(|(topic, index, _)| Affected::partition(&topic.name, index)).collect();
        findings.add_listed(
            FindingCode::BlockedPartitions,
            blocked,
            |n| format!("{n} unable to commit: too many replicas are stalled or cut off from the leader"),
            "node list",
        );
    }
}

/// Lists each cut connection under that one of its two nodes which has more of them.
fn cuts(snapshot: &ClusterSnapshot, peers: fn(&Condition) -> &[BrokerId]) -> Vec<Affected> {
    let all = || snapshot.conditions.iter().flat_map(|(from, c)| peers(c).iter().map(|to| (*from, *to)));
    let mut counts = BTreeMap::<BrokerId, usize>::new();
    for node in all().flat_map(<[BrokerId; 2]>::from) {
        *counts.entry(node).or_default() += 1;
    }
    let mut by_node = BTreeMap::<BrokerId, Vec<String>>::new();
    for (from, to) in all() {
        let (node, peer) = if counts[&from] > counts[&to] {
            (from, format!("to node {to}"))
        } else {
            (to, format!("from node {from}"))
        };
        by_node.entry(node).or_default().push(peer);
    }
    by_node.iter().map(|(node, peers)| Affected::node(*node).with(peers.join(", "))).collect()
}

/// Whether the partition has a leader whose entries reach the disks of no majority.
fn is_blocked(snapshot: &ClusterSnapshot, partition: &Partition) -> bool {
    let Some(leadership) = snapshot.leaderships.get(&partition.group) else { return false };
    let cuts = snapshot.conditions.get(&leadership.leader).map_or_default(|c| &*c.bulk_cuts);
    let stores = |node: &BrokerId| {
        snapshot.alive.contains(node)
            && !cuts.contains(node)
            && !snapshot.conditions.get(node).is_some_and(Condition::is_stalled)
    };
    2 * partition.replicas.iter().filter(|replica| stores(&replica.broker)).count()
        <= partition.replicas.len()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::samples::cluster_snapshot;
    use crate::views::can_stop;

    fn snapshot<const N: usize>(conditions: [(BrokerId, Condition); N]) -> ClusterSnapshot {
        ClusterSnapshot { conditions: conditions.into(), ..cluster_snapshot() }
    }

    fn found(snapshot: ClusterSnapshot) -> Vec<String> {
        let mut findings = Findings::default();
        about_progress(&mut findings, &snapshot);
        findings
            .0
            .iter()
            .map(|finding| format!("{}: {}", finding.code, finding.object_texts().join("; ")))
            .collect()
    }

    fn stalled() -> Condition {
        Condition { impairment: Some(Impairment::DiskStalled), ..Condition::default() }
    }

    fn cut(peers: &[BrokerId]) -> Condition {
        Condition { bulk_cuts: peers.to_vec(), ..Condition::default() }
    }

    #[test]
    fn partitions_are_blocked_only_without_a_working_majority() {
        assert_eq!(found(snapshot([(2, stalled())])), ["disk_stalled: node 2"]);
        assert_eq!(
            found(snapshot([(2, stalled()), (3, stalled())])),
            ["disk_stalled: node 2; node 3", "blocked_partitions: orders-0; orders-1; orders-2"]
        );
    }

    #[test]
    fn a_cut_port_is_attributed_to_the_node_that_its_connections_share() {
        let inbound = found(snapshot([(1, cut(&[3])), (2, cut(&[3]))]));
        assert_eq!(inbound, ["wal_port_unreachable: node 3: from node 1, from node 2"]);
        assert_eq!(
            found(snapshot([(3, cut(&[1, 2]))]))[0],
            "wal_port_unreachable: node 3: to node 1, to node 2"
        );
    }

    #[test]
    fn only_the_faulty_node_can_be_stopped() {
        for faulty in [snapshot([(3, stalled())]), snapshot([(3, cut(&[1, 2]))])] {
            assert_eq!([1, 2, 3].map(|node| can_stop(&faulty, node).unwrap().can_stop), [false, false, true]);
        }
    }
}
