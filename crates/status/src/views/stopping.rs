//! Whether nodes can be stopped together without an interruption for clients, and the reasons if not.
//!
//! What would remain is judged by the ISRs and match indexes that the leaders report, and by which nodes are alive.
//!
//! Must never: say yes if something relevant is unknown.

use std::collections::BTreeSet;

use chronik_admin_types::v1::{Affected, CanStop, CanStopNodes, FaultTolerance, FindingCode, Object};
use chronik_config::policy::Setting;

use super::health::Findings;
use super::partitions::each;
use super::raft::METADATA_NAME;
use super::tolerance::{redundancy_remedy, required_replicas};
use crate::{ClusterSnapshot, FollowerReport};
use chronik_metadata::{
    BrokerId, CONSUMER_OFFSETS, GroupId, METADATA_GROUP, OperationKind, Partition, TRANSACTION_STATE, Topic,
    brokers_of,
};
use chronik_util::majority;

/// Returns whether the node can be stopped; `None` if it is not a member.
pub fn can_stop(snapshot: &ClusterSnapshot, node: BrokerId) -> Option<CanStop> {
    can_stop_nodes(snapshot, &[node].into()).ok()?.single()
}

/// Returns whether the nodes can be stopped together. The error is one of them that is not a member.
pub fn can_stop_nodes(
    snapshot: &ClusterSnapshot,
    nodes: &BTreeSet<BrokerId>,
) -> Result<CanStopNodes, BrokerId> {
    let brokers: Vec<_> =
        nodes.iter().map(|id| snapshot.image.broker(*id).ok_or(*id)).collect::<Result<_, _>>()?;
    let alive = !snapshot.alive.is_disjoint(nodes);
    let rest = Rest { snapshot, nodes };
    let mut findings = Findings::default();
    rest.about_metadata(&mut findings);
    if alive {
        rest.about_partitions(&mut findings);
        rest.about_moves(&mut findings);
        rest.about_others(&mut findings);
    }
    let is_for_good = alive && rest.is_missed_for_good();
    let mut reasons = findings.0;
    reasons.sort_by_key(|reason| std::cmp::Reverse(reason.severity));
    let can_stop = reasons.is_empty();
    let leader =
        brokers.iter().find(|b| !b.drained && snapshot.leaderships.values().any(|l| l.leader == b.id));
    Ok(CanStopNodes {
        node_ids: nodes.iter().copied().collect(),
        can_stop,
        is_for_good: is_for_good && !can_stop,
        alive,
        reasons,
        must_stay_up: rest.must_stay_up().into_iter().collect(),
        next: leader.filter(|_| can_stop).map(|broker| format!("node drain {}", broker.id)),
    })
}

/// The cluster without the nodes in question.
#[derive(Clone, Copy)]
struct Rest<'a> {
    snapshot: &'a ClusterSnapshot,
    nodes: &'a BTreeSet<BrokerId>,
}

/// The state of a partition without the node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Left {
    /// It keeps working.
    Enough,
    /// It has no leader, or no majority of its replicas is up.
    NoLeader,
    /// Too few replicas are in sync to acknowledge records.
    TooFewInSync,
    /// Too many of the remaining replicas have a nearly full disk.
    DiskFull,
}

impl Rest<'_> {
    fn about_metadata(self, findings: &mut Findings) {
        let ClusterSnapshot { leader, metadata_voters, leaderships, .. } = self.snapshot;
        let voters: Vec<BrokerId> = metadata_voters.iter().copied().collect();
        let in_sync = |b: &BrokerId| {
            !leaderships.contains_key(&METADATA_GROUP) || self.has_caught_up(METADATA_GROUP, *b)
        };
        let left = self.up(&voters).filter(in_sync).count();
        let what = vec![Affected::other(METADATA_NAME)];
        if leader.is_none() {
            let message = "no metadata leader: this node's state may be stale";
            findings.add(FindingCode::NoMetadataLeader, what, |_| message.into(), "node list");
        } else if voters.iter().any(|b| self.stops(*b)) && left < majority(voters.len()) {
            let message = format!(
                "the metadata would have no leader: {left} of its {} voters would be up and in sync",
                voters.len()
            );
            findings.add(FindingCode::NoMetadataLeader, what, |_| message, "node list");
        }
    }

    fn about_partitions(self, findings: &mut Findings) {
        let held = each(self.snapshot).filter(|(_, _, p)| p.replicas.iter().any(|r| self.stops(r.broker)));
        let judged: Vec<_> = held
            .map(|(topic, index, p)| (self.left(topic, p), topic, Affected::partition(&topic.name, index), p))
            .collect();
        let mut add = |what: Left, code: FindingCode, message: &str| {
            let hit: Vec<_> = judged.iter().filter(|(left, ..)| *left == what).collect();
            // If waiting does not help for a partition, the command that does is suggested first.
            let remedy = hit.iter().find_map(|(_, topic, _, p)| self.remedy(topic, p));
            let next = remedy.unwrap_or_else(|| self.wait());
            let objects = hit.iter().map(|(_, _, name, _)| name.clone()).collect();
            findings.add(code, objects, |n| format!("{n} would {message}"), &next);
        };
        add(Left::NoLeader, FindingCode::LeaderlessPartitions, "have no leader and be unavailable");
        add(
            Left::TooFewInSync,
            FindingCode::UnderMinIsrPartitions,
            "have too few in-sync replicas: acks=all would be rejected",
        );
        add(
            Left::DiskFull,
            FindingCode::RecordsRefused,
            "reject records: the disks of the other replicas are nearly full",
        );
        for (name, clients) in [(CONSUMER_OFFSETS, "groups"), (TRANSACTION_STATE, "transactions")] {
            let hit: Vec<_> = judged
                .iter()
                .filter(|(left, topic, ..)| *left != Left::Enough && topic.name == name)
                .collect();
            let next =
                hit.iter().find_map(|(_, topic, _, p)| self.remedy(topic, p)).unwrap_or_else(|| self.wait());
            let objects = hit.iter().map(|(_, _, name, _)| name.clone()).collect();
            let message = |n: &str| format!("the {clients} in {n} would have no working coordinator");
            findings.add(FindingCode::CoordinatorsUnavailable, objects, message, &next);
        }
    }

    fn left(self, topic: &Topic, partition: &Partition) -> Left {
        let replicas = brokers_of(&partition.replicas);
        let needed = majority(replicas.len());
        if !self.snapshot.leaderships.contains_key(&partition.group) {
            return Left::NoLeader;
        }
        let rejects =
            |b: &BrokerId| self.snapshot.reports.get(b).is_some_and(|known| known.node.refuses_records);
        match () {
            () if self.up(&replicas).count() < needed => Left::NoLeader,
            () if self.up(&replicas).filter(|b| self.has_caught_up(partition.group, *b)).count()
                < required_replicas(self.snapshot, topic, partition) =>
            {
                Left::TooFewInSync
            }
            () if self.up(&replicas).filter(|b| !rejects(b)).count() < needed => Left::DiskFull,
            () => Left::Enough,
        }
    }

    /// Whether a replica has caught up with the leader. ISR membership does not prove that: a new leader
    /// counts every live replica as in sync until the allowed lag time has passed.
    fn has_caught_up(self, group: GroupId, broker: BrokerId) -> bool {
        let Some(led) = self.snapshot.leaderships.get(&group) else { return false };
        let is_near = |follower: &FollowerReport| {
            follower.node == broker
                && follower.matched.is_some()
                && follower.lacks_bytes <= FaultTolerance::MAX_LAG_BYTES
        };
        // A leader that does not answer is a finding of its own.
        let is_silent = !self.snapshot.reports.contains_key(&led.leader);
        let leader_report = self.snapshot.led_group(group);
        let has_all =
            || leader_report.is_some_and(|leader_report| leader_report.group.followers.iter().any(is_near));
        led.isr.contains(&broker) && (led.leader == broker || is_silent || has_all())
    }

    /// Whether a partition or the metadata group cannot do without the nodes even when everything is well.
    fn is_missed_for_good(self) -> bool {
        let voters: Vec<BrokerId> = self.snapshot.metadata_voters.iter().copied().collect();
        self.others(&voters).count() < majority(voters.len())
            || each(self.snapshot).any(|(topic, _, p)| self.remedy(topic, p).is_some())
    }

    /// The command that helps a partition that cannot do without the nodes even when all replicas are in sync.
    fn remedy(self, topic: &Topic, partition: &Partition) -> Option<String> {
        let (snapshot, replicas) = (self.snapshot, brokers_of(&partition.replicas));
        let required = required_replicas(snapshot, topic, partition);
        if partition.is_recovering() || self.others(&replicas).count() >= required {
            return None;
        }
        redundancy_remedy(snapshot, topic, partition).or_else(|| {
            let racks: BTreeSet<_> = self.nodes.iter().map(|id| snapshot.image.rack_of(*id)).collect();
            let best = snapshot.image.rack_layout().for_topic(topic).best(replicas.len(), required);
            let one_at_a_time = format!("node can-stop {}", self.nodes.first()?);
            Some(if racks.len() <= best.racks { "rebalance".to_owned() } else { one_at_a_time })
        })
    }

    fn about_moves(self, findings: &mut Findings) {
        let uses = |p: &Partition| p.replicas.iter().chain(p.target()).any(|r| self.stops(r.broker));
        let moving = each(self.snapshot).filter(|(_, _, p)| p.moving.is_some() && uses(p));
        findings.add(
            FindingCode::MovingPartitions,
            moving.map(|(topic, index, _)| Affected::partition(&topic.name, index)).collect(),
            |n| format!("{n} being moved to or from the node"),
            &self.wait(),
        );
        // A single move needs only the nodes that it names; other operations may need any node next.
        let running = self.snapshot.image.running_operation();
        let running = running.filter(|o| !matches!(o.kind, OperationKind::MoveReplicas { .. }));
        if let Some(operation) = running {
            findings.add(
                FindingCode::OperationRunning,
                vec![Object::Operation(operation.id).into()],
                |_| format!("{} is in progress and may need the node", operation.kind),
                &format!("operation watch {}", operation.id),
            );
        }
    }

    fn about_others(self, findings: &mut Findings) {
        let others = || self.snapshot.image.brokers().keys().filter(|b| !self.nodes.contains(b));
        let named = |nodes: Vec<&BrokerId>| nodes.into_iter().map(|b| Affected::node(*b)).collect();
        let (up, down): (Vec<_>, Vec<_>) = others().partition(|b| self.snapshot.alive.contains(b));
        findings.add(
            FindingCode::NodeDown,
            named(down),
            |n| format!("{n} down already: restart, or remove if permanently lost"),
            "node list",
        );
        let is_impaired = |b: &&BrokerId| {
            self.snapshot.conditions.get(b).is_some_and(|condition| {
                let mut cuts = condition.bulk_cuts.iter().chain(&condition.control_cuts);
                condition.is_stalled() || cuts.any(|peer| !self.nodes.contains(peer))
            })
        };
        findings.add(
            FindingCode::NodeImpaired,
            named(others().filter(is_impaired).collect()),
            |n| format!("{n} stalled, or cut off from a remaining node"),
            "health",
        );
        let is_closed = |b: &&BrokerId| {
            self.snapshot
                .image
                .broker(**b)
                .is_some_and(|it| it.unmet_policy.contains(&Setting::RequiredLogins))
        };
        // A node whose own listener is closed needs a restart to open it.
        if !self.nodes.iter().all(|b| is_closed(&b)) {
            findings.add(
                FindingCode::NodeImpaired,
                named(others().filter(is_closed).collect()),
                |n| format!("{n} with a listener that stays closed, because it lacks the cluster's login"),
                "health",
            );
        }
        let lacks_volume =
            |b: &&BrokerId| self.snapshot.conditions.get(b).is_some_and(|it| !it.segments().accepts_data());
        findings.add(
            FindingCode::VolumeImpaired,
            named(others().filter(lacks_volume).collect()),
            |n| format!("{n} with a segment volume that is full or does not work"),
            "health",
        );
        let is_starting =
            |b: &BrokerId| self.snapshot.reports.get(b).is_some_and(|known| known.node.is_starting);
        let silent = up.into_iter().filter(|b| self.snapshot.missing.contains(b) || is_starting(b));
        findings.add(
            FindingCode::NodeSilent,
            named(silent.collect()),
            |n| {
                format!(
                    "{n} not responding or still starting: cannot determine whether this node is safe to stop"
                )
            },
            &self.wait(),
        );
    }

    /// The nodes that must stay up while these are stopped, because otherwise the metadata group or a partition
    /// would have no leader.
    fn must_stay_up(self) -> BTreeSet<BrokerId> {
        let metadata = self.snapshot.metadata_voters.iter().copied().collect();
        let partitions = each(self.snapshot).map(|(_, _, partition)| brokers_of(&partition.replicas));
        let mut needed = BTreeSet::new();
        for members in std::iter::once(metadata).chain(partitions) {
            if self.up(&members).count() <= majority(members.len()) {
                needed.extend(self.up(&members));
            }
        }
        needed
    }

    /// The members that would still be up.
    fn up(self, members: &[BrokerId]) -> impl Iterator<Item = BrokerId> {
        self.others(members).filter(move |b| self.snapshot.alive.contains(b))
    }

    fn others(self, members: &[BrokerId]) -> impl Iterator<Item = BrokerId> {
        members.iter().copied().filter(move |b| !self.nodes.contains(b))
    }

    /// Whether the node is up now, and would not be.
    fn stops(self, node: BrokerId) -> bool {
        self.nodes.contains(&node) && self.snapshot.alive.contains(&node)
    }

    fn wait(self) -> String {
        let ids: Vec<String> = self.nodes.iter().map(ToString::to_string).collect();
        format!("node can-stop {} --wait", ids.join(" "))
    }
}

#[cfg(test)]
mod tests {
    use std::collections::{BTreeMap, BTreeSet};
    use std::sync::Arc;

    use chronik_metadata::{Assignment, Command, MetadataImage};
    use uuid::Uuid;

    use super::*;
    use crate::samples::{change_known, cluster_snapshot, groups, without_node_3};

    fn verdict_on(snapshot: &ClusterSnapshot, node: BrokerId) -> CanStop {
        can_stop(snapshot, node).unwrap()
    }

    /// Why node 1 cannot be stopped: code, what is affected, and the next command.
    fn reasons(change: impl FnOnce(&mut ClusterSnapshot)) -> Vec<(String, String, String)> {
        let mut snapshot = cluster_snapshot();
        change(&mut snapshot);
        let verdict = verdict_on(&snapshot, 1);
        assert_eq!(verdict.can_stop, verdict.reasons.is_empty());
        let reasons = verdict.reasons.into_iter();
        reasons
            .map(|r| (r.code.to_string(), r.object_texts().join(", "), r.next.unwrap_or_default()))
            .collect()
    }

    fn reason(code: &str, objects: &str, next: &str) -> (String, String, String) {
        (code.into(), objects.into(), next.into())
    }

    fn command(snapshot: &mut ClusterSnapshot, command: Command) {
        let mut image = MetadataImage::clone(&snapshot.image);
        image.apply(command).unwrap();
        snapshot.image = Arc::new(image);
    }

    /// The topic `logs` of one partition on these nodes, all of them in sync.
    fn add_logs(snapshot: &mut ClusterSnapshot, replicas: &[BrokerId], min_isr: &str) {
        let create = Command::CreateTopic {
            name: "logs".into(),
            id: Uuid::from_u128(101),
            assignment: Assignment::Explicit(vec![replicas.to_vec()]),
            config: BTreeMap::from([("min.insync.replicas".to_owned(), min_isr.to_owned())]),
            unavailable: BTreeSet::new(),
        };
        command(snapshot, create);
        let group = snapshot.image.topic("logs").unwrap().partitions[0].group;
        let led = snapshot.leaderships[&METADATA_GROUP].clone();
        snapshot.leaderships.insert(group, led);
    }

    const WAIT: &str = "node can-stop 1 --wait";

    #[test]
    fn one_node_of_three_that_are_well_can_be_stopped_and_the_others_must_stay_up() {
        let found = verdict_on(&cluster_snapshot(), 2);
        assert_eq!((found.can_stop, found.alive, found.must_stay_up), (true, true, vec![1, 3]));
        assert_eq!(found.next.as_deref(), Some("node drain 2"));
        assert_eq!(can_stop(&cluster_snapshot(), 9), None);
    }

    #[test]
    fn several_nodes_are_judged_together_with_coordinators_and_metadata() {
        let snapshot =
            super::super::tolerance::tests::cluster("abcabc", &[1, 2, 3], CONSUMER_OFFSETS, &[1, 4, 5]);
        let codes = |nodes: [BrokerId; 2]| {
            let found = can_stop_nodes(&snapshot, &nodes.into()).unwrap();
            assert_eq!(found.is_for_good, !found.can_stop);
            found.reasons.into_iter().map(|r| format!("{}: {}", r.code, r.next.unwrap())).collect::<Vec<_>>()
        };
        assert_eq!(codes([2, 5]), [""; 0]);
        assert_eq!(codes([2, 3]), ["no_metadata_leader: node list"]);
        assert_eq!(
            codes([1, 4]),
            ["leaderless_partitions: rebalance", "coordinators_unavailable: rebalance"]
        );
        assert_eq!(codes([4, 5])[0], "leaderless_partitions: node can-stop 4");
        assert_eq!(can_stop_nodes(&snapshot, &[1, 9].into()), Err(9));
    }

    #[test]
    fn a_drained_node_is_stopped_as_it_is() {
        let mut snapshot = cluster_snapshot();
        command(&mut snapshot, Command::SetDrained { id: 2, drained: true });
        assert_eq!(verdict_on(&snapshot, 2).next, None);
    }

    #[test]
    fn while_one_of_three_is_down_the_others_are_needed_and_it_is_not() {
        let snapshot = without_node_3();
        let codes: Vec<_> =
            verdict_on(&snapshot, 1).reasons.into_iter().map(|r| (r.code.to_string(), r.count)).collect();
        let expected = [("no_metadata_leader", 1), ("leaderless_partitions", 3), ("node_down", 1)];
        assert_eq!(codes, expected.map(|(code, count)| (code.to_owned(), count)));
        let down = verdict_on(&snapshot, 3);
        assert_eq!((down.can_stop, down.alive, down.next), (true, false, None));
    }

    #[test]
    fn a_replica_that_is_not_in_sync_does_not_count() {
        let behind = |p: &mut ClusterSnapshot| {
            let group = groups(&p.image)[1];
            p.leaderships.get_mut(&group).unwrap().isr = vec![2, 1];
        };
        assert_eq!(reasons(behind), [reason("under_min_isr_partitions", "orders-1", WAIT)]);
        // Nor may records have to wait for it where one in sync is enough for acks=all.
        let patient = |p: &mut ClusterSnapshot| {
            behind(p);
            p.defaults.min_insync_replicas = 1;
        };
        assert_eq!(reasons(patient), [reason("under_min_isr_partitions", "orders-1", WAIT)]);
        let without_leader = |p: &mut ClusterSnapshot| {
            let group = groups(&p.image)[1];
            p.leaderships.remove(&group);
        };
        assert_eq!(reasons(without_leader), [reason("leaderless_partitions", "orders-1", WAIT)]);
    }

    #[test]
    fn a_voter_of_the_metadata_that_is_not_in_sync_does_not_count() {
        let behind =
            |p: &mut ClusterSnapshot| p.leaderships.get_mut(&METADATA_GROUP).unwrap().isr = vec![1, 2];
        assert_eq!(reasons(behind), [reason("no_metadata_leader", "__metadata", "node list")]);
        assert_eq!(
            reasons(|p| p.leader = None),
            [reason("no_metadata_leader", "__metadata", "node list")],
            "nothing is known for sure"
        );
    }

    #[test]
    fn what_waiting_does_not_help_has_a_remedy() {
        let more = "rebalance --topic logs --replication-factor 3";
        assert_eq!(reasons(|p| add_logs(p, &[1], "1")), [reason("leaderless_partitions", "logs-0", more)]);
        assert_eq!(reasons(|p| add_logs(p, &[2, 1], "1")), [reason("leaderless_partitions", "logs-0", more)]);
        let fewer = "topic alter logs --set min.insync.replicas=2";
        assert_eq!(
            reasons(|p| add_logs(p, &[1, 2, 3], "3")),
            [reason("under_min_isr_partitions", "logs-0", fewer)]
        );
        assert_eq!(reasons(|p| add_logs(p, &[2], "1")), [], "it is not on this node");
    }

    #[test]
    fn replicas_on_full_disks_take_no_records() {
        let full = |p: &mut ClusterSnapshot| change_known(p, 2, |known| known.node.refuses_records = true);
        assert_eq!(reasons(full), [reason("records_refused", "orders-0, orders-1, orders-2", WAIT)]);
    }

    #[test]
    fn a_move_needs_the_nodes_that_it_names_and_a_rebalance_may_need_any() {
        let operation = |kind| Command::StartOperation { kind, now_ms: 1, partitions: 1, by_operator: true };
        let rebalance = OperationKind::Rebalance {
            topics: None,
            replication_factor: None,
            leaders_only: false,
            reason: String::new(),
        };
        assert_eq!(
            reasons(|p| command(p, operation(rebalance))),
            [reason("operation_running", "operation 1", "operation watch 1")]
        );
        let to = |replicas: &[BrokerId]| {
            let replicas = replicas.to_vec();
            move |p: &mut ClusterSnapshot| {
                add_logs(p, &[2], "1");
                let group = p.image.topic("logs").unwrap().partitions[0].group;
                let partition = "logs-0".into();
                command(p, operation(OperationKind::MoveReplicas { group, partition, replicas }));
            }
        };
        assert_eq!(reasons(to(&[1])), [reason("moving_partitions", "logs-0", WAIT)]);
        assert_eq!(reasons(to(&[3])), []);
    }

    #[test]
    fn what_a_node_did_not_say_is_not_taken_for_good() {
        let silent = |p: &mut ClusterSnapshot| {
            p.reports.remove(&3);
            p.missing = vec![3];
        };
        assert_eq!(reasons(silent), [reason("node_silent", "node 3", WAIT)]);
        let itself = |p: &mut ClusterSnapshot| {
            p.reports.remove(&1);
            p.missing = vec![1];
        };
        assert_eq!(reasons(itself), [], "one that hangs is not missed");
    }
}
