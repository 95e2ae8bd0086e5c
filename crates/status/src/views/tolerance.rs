//! How many nodes and racks the cluster can lose, and the findings if its layout allows more.
//!
//! The figure counts only replicas that work now. The findings judge the placement alone, because nodes that are down
//! and replicas that lag have findings of their own.
//!
//! Must never: report a figure without a metadata leader.

use std::collections::{BTreeSet, HashMap};

use chronik_admin_types::v1::{Affected, FaultTolerance, FindingCode, ToleranceBuilder};
use chronik_metadata::{
    BrokerId, GroupId, METADATA_GROUP, MetadataImage, Partition, Topic, brokers_of, min_insync_among,
};
use chronik_planner::Tolerance;
use chronik_planner::{MAX_METADATA_VOTERS, Move};
use chronik_raft::liveness::Condition;
use chronik_util::{CommandLine, majority};

use super::health::Findings;
use super::raft::METADATA_NAME;
use crate::{ClusterSnapshot, FollowerReport};

/// The fewest replicas, nodes or racks that keep a majority without one of them.
const MIN_REDUNDANCY: usize = 3;

/// Returns the present fault tolerance.
pub fn fault_tolerance(snapshot: &ClusterSnapshot) -> FaultTolerance {
    let voters: Vec<BrokerId> = snapshot.metadata_voters.iter().copied().collect();
    measure(snapshot, &snapshot.image, &voters, |partition| {
        // The voters change before the metadata records the end of the move.
        let has_moved = partition.target().iter().all(|r| is_in_sync(snapshot, partition.group, r.broker));
        (brokers_of(if has_moved { partition.target() } else { &partition.replicas }), Vec::new())
    })
}

/// Returns the fault tolerance of `image` with these metadata voters, once its moves and the planned ones have ended.
pub fn projected_tolerance(
    snapshot: &ClusterSnapshot,
    image: &MetadataImage,
    voters: &[BrokerId],
    moves: &[Move],
) -> FaultTolerance {
    let moves: HashMap<GroupId, &Move> = moves.iter().map(|planned| (planned.group, planned)).collect();
    measure(snapshot, image, voters, |partition| {
        let planned = moves.get(&partition.group);
        let replicas = planned.map_or_else(|| brokers_of(partition.target()), |planned| planned.to.clone());
        let exists = |id: &BrokerId| partition.replicas.iter().any(|r| r.broker == *id && !image.is_lost(r));
        let copied = replicas.iter().copied().filter(|id| !exists(id)).collect();
        (replicas, copied)
    })
}

/// `replicas` returns the voters of a partition, and those of them that will be in sync because they are copied.
fn measure(
    snapshot: &ClusterSnapshot,
    image: &MetadataImage,
    voters: &[BrokerId],
    replicas: impl Fn(&Partition) -> (Vec<BrokerId>, Vec<BrokerId>),
) -> FaultTolerance {
    if snapshot.leader.is_none() {
        return FaultTolerance::default();
    }
    let mut nodes = snapshot.alive.clone();
    nodes.retain(|id| {
        image.registered(*id) && !snapshot.conditions.get(id).is_some_and(Condition::is_stalled)
    });
    let votes =
        |id: &BrokerId| !snapshot.metadata_voters.contains(id) || keeps_up(snapshot, METADATA_GROUP, *id);
    let working: Vec<BrokerId> =
        voters.iter().copied().filter(|id| nodes.contains(id) && votes(id)).collect();
    let racks = image.brokers().values().map(|broker| (broker.id, broker.rack.as_deref())).collect();
    let mut builder = ToleranceBuilder::new(racks, voters.len(), &working);
    nodes.retain(|id| !snapshot.full_disks.contains(id));
    nodes.retain(|id| snapshot.conditions.get(id).is_none_or(|it| it.segments().state.is_readable()));
    for topic in image.topics() {
        for partition in &topic.partitions {
            let (mut working, copied) = replicas(partition);
            let voters = working.len();
            working.retain(|id| {
                nodes.contains(id) && (copied.contains(id) || keeps_up(snapshot, partition.group, *id))
            });
            builder.add_partition(
                &topic.name,
                voters,
                min_insync_among(topic, voters, &snapshot.defaults),
                &working,
            );
        }
    }
    builder.build()
}

fn is_in_sync(snapshot: &ClusterSnapshot, group: GroupId, node: BrokerId) -> bool {
    snapshot.leaderships.get(&group).is_some_and(|led| led.isr.contains(&node))
}

/// Whether a replica is in the ISR, and its leader does not report a lag.
fn keeps_up(snapshot: &ClusterSnapshot, group: GroupId, node: BrokerId) -> bool {
    let lags =
        |it: &FollowerReport| it.node == node && it.votes && it.lacks_bytes > FaultTolerance::MAX_LAG_BYTES;
    is_in_sync(snapshot, group, node)
        && !snapshot.led_group(group).is_some_and(|led| led.group.followers.iter().any(lags))
}

/// How many of a partition's replicas must work for it to accept writes.
pub(super) fn required_replicas(snapshot: &ClusterSnapshot, topic: &Topic, partition: &Partition) -> usize {
    let replicas = partition.replicas.len();
    majority(replicas).max(min_insync_among(topic, replicas, &snapshot.defaults) as usize)
}

/// The command that helps a partition that needs all of its replicas.
pub(super) fn redundancy_remedy(
    snapshot: &ClusterSnapshot,
    topic: &Topic,
    partition: &Partition,
) -> Option<String> {
    let replicas = partition.replicas.len();
    let command = match () {
        () if required_replicas(snapshot, topic, partition) < replicas => return None,
        () if snapshot.image.brokers().len() < MIN_REDUNDANCY => CommandLine::new("add-node --help"),
        () if replicas < MIN_REDUNDANCY => CommandLine::new("rebalance")
            .option("--topic", &topic.name)
            .option("--replication-factor", MIN_REDUNDANCY),
        () => CommandLine::new("topic alter")
            .operand(&topic.name)
            .option("--set", format!("min.insync.replicas={}", replicas - 1)),
    };
    Some(command.to_string())
}

pub(super) fn about_tolerance(findings: &mut Findings, snapshot: &ClusterSnapshot) {
    if snapshot.image.brokers().len() < MIN_REDUNDANCY {
        return;
    }
    about_racks(findings, snapshot);
    // A partition that is being recovered gets its other replicas without the operator.
    let all = super::each(snapshot).filter(|(topic, _, p)| !p.is_recovering() && findings.sees(&topic.name));
    let fragile: Vec<_> =
        all.filter(|(topic, _, p)| required_replicas(snapshot, topic, p) == p.replicas.len()).collect();
    let next = fragile.first().and_then(|(topic, _, p)| redundancy_remedy(snapshot, topic, p));
    findings.add(
        FindingCode::NoFaultTolerance,
        fragile.iter().map(|(topic, index, _)| Affected::partition(&topic.name, *index)).collect(),
        |n| format!("{n} would stop with one node: writes need a majority of the replicas, and min.insync.replicas"),
        &next.unwrap_or_default(),
    );
}

fn about_racks(findings: &mut Findings, snapshot: &ClusterSnapshot) {
    let (image, layout) = (&snapshot.image, snapshot.image.rack_layout());
    if layout.rack_count() < MIN_REDUNDANCY {
        let affected =
            (layout.rack_count() > 1).then(|| Affected::other(METADATA_NAME)).into_iter().collect();
        let message =
            |_: &str| "the nodes are in two racks; it takes three to survive the loss of any one".into();
        return findings.add(FindingCode::TooFewRacks, affected, message, "add-node --help");
    }
    let (mut metadata, mut partitions, mut unavoidable) = <(Exposure, Exposure, Exposure)>::default();
    let voters: Vec<_> = snapshot.metadata_voters.iter().map(|id| image.rack_of(*id)).collect();
    let best = (1..=MAX_METADATA_VOTERS).map(|count| layout.best(count, majority(count)).racks).max();
    metadata.check(&voters, majority(voters.len()), best.unwrap_or(0), || Affected::other(METADATA_NAME));
    for topic in image.topics() {
        let layout = layout.for_topic(topic);
        for (index, partition) in (0..).zip(&topic.partitions) {
            let racks: Vec<_> =
                partition.replicas.iter().map(|replica| image.rack_of(replica.broker)).collect();
            let required = required_replicas(snapshot, topic, partition);
            match layout.best(racks.len(), required).racks {
                0 if required == racks.len() => {}
                0 => unavoidable.check(&racks, required, 1, || Affected::partition(&topic.name, index)),
                best => partitions.check(&racks, required, best, || Affected::partition(&topic.name, index)),
            }
        }
    }
    let avoidable = "although the layout allows a safer placement";
    metadata.report(findings, FindingCode::RackToleranceReduced, avoidable, "node list -o wide");
    partitions.report(findings, FindingCode::RackToleranceReduced, avoidable, "rebalance");
    let cause =
        "because the racks are too few or too small for the replication factor and min.insync.replicas";
    unavoidable.report(findings, FindingCode::TooFewRacks, cause, "node list -o wide");
}

/// The Raft groups that survive the loss of too few racks, and the racks that they use most.
#[derive(Default)]
struct Exposure<'a> {
    groups: Vec<Affected>,
    racks: BTreeSet<Option<&'a str>>,
}

impl<'a> Exposure<'a> {
    fn check(
        &mut self,
        racks: &[Option<&'a str>],
        required: usize,
        wanted: usize,
        name: impl Fn() -> Affected,
    ) {
        if Tolerance::of(racks, required).racks < wanted {
            self.groups.push(name());
            self.racks.extend(racks.iter().max_by_key(|rack| racks.iter().filter(|it| it == rack).count()));
        }
    }

    fn report(self, findings: &mut Findings, code: FindingCode, cause: &str, next: &str) {
        let describe =
            |rack: Option<&str>| rack.map_or("the nodes without a rack".into(), |it| format!("rack {it:?}"));
        let racks = self.racks.into_iter().map(describe).collect::<Vec<_>>().join(" or ");
        let message = |n: &str| format!("{n} with too many voters in {racks}, {cause}");
        findings.add(code, self.groups, message, next);
    }
}

#[cfg(test)]
pub(super) mod tests {
    use std::collections::BTreeMap;
    use std::sync::Arc;

    use chronik_metadata::{Assignment, Command, Endpoints, LEVELS, Standing};
    use chronik_raft::liveness::Leadership;
    use chronik_util::HostPort;
    use uuid::Uuid;

    use super::*;

    /// One letter for the rack of each node, and a topic of one partition. All replicas are in sync.
    pub fn cluster(racks: &str, voters: &[BrokerId], topic: &str, replicas: &[BrokerId]) -> ClusterSnapshot {
        let mut image = MetadataImage::new();
        for (id, rack) in (1..).zip(racks.chars()) {
            let at = |port| HostPort::new(format!("host{id}"), port);
            let endpoints = Endpoints { kafka: at(1), wal: at(2), raft: at(3), admin: at(4) };
            let (directory_id, rack, version) =
                (Uuid::from_u128(id as u128), Some(rack.into()), String::new());
            let (levels, standing) = (LEVELS, Standing::InitialVoter);
            image
                .apply(Command::RegisterBroker {
                    id,
                    directory_id,
                    endpoints,
                    rack,
                    version,
                    levels,
                    standing,
                })
                .unwrap();
        }
        let (id, assignment) = (Uuid::from_u128(99), Assignment::Explicit(vec![replicas.to_vec()]));
        let (config, unavailable) = Default::default();
        image
            .apply(Command::CreateTopic { name: topic.into(), id, assignment, config, unavailable })
            .unwrap();
        let led = |isr: &[BrokerId]| Leadership {
            leader: isr[0],
            term: 1,
            isr: isr.to_vec(),
            read_isr: Vec::new(),
        };
        ClusterSnapshot {
            metadata_voters: voters.iter().copied().collect(),
            alive: image.brokers().keys().copied().collect(),
            leaderships: [(METADATA_GROUP, led(voters)), (1, led(replicas))].into(),
            reports: BTreeMap::new(),
            image: Arc::new(image),
            ..crate::samples::cluster_snapshot()
        }
    }

    #[test]
    fn the_weakest_group_is_the_figure_and_a_finding_names_it() {
        let check = |racks, voters: &[BrokerId], replicas: &[BrokerId], figure: &str, finding: &str| {
            let (snapshot, mut findings) = (cluster(racks, voters, "t", replicas), Findings::default());
            about_tolerance(&mut findings, &snapshot);
            assert_eq!(fault_tolerance(&snapshot).with_cause(), figure);
            assert_eq!(findings.0.iter().map(|it| it.code.as_str()).collect::<String>(), finding);
        };
        let (three, four, reduced) = (&[1, 2, 3], &[1, 2, 3, 4], "rack_tolerance_reduced");
        check("aaa", three, three, "1 node, limited by the metadata and topic t", "");
        check("abca", three, three, "1 node or 1 rack, limited by the metadata and topic t", "");
        check("abca", four, three, "1 node but no rack, limited by the metadata", reduced);
        check("abca", three, &[1, 2, 4], "1 node but no rack, limited by topic t", reduced);
        check("abca", three, four, "1 node but no rack, limited by topic t", "too_few_racks");
        check(
            "aba",
            three,
            three,
            "1 node but no rack, limited by the metadata and topic t",
            "too_few_racks",
        );
        check("abc", three, &[1, 2], "0 nodes, limited by topic t", "no_fault_tolerance");
    }

    #[test]
    fn only_working_replicas_count() {
        let after = |change: fn(&mut ClusterSnapshot)| {
            let mut snapshot = cluster("abc", &[1, 2, 3], "t", &[1, 2, 3]);
            change(&mut snapshot);
            fault_tolerance(&snapshot).in_words()
        };
        assert_eq!(after(|it| it.alive = [1, 2].into()), "0 nodes");
        assert_eq!(after(|it| it.full_disks = [3].into()), "0 nodes");
        assert_eq!(after(|it| it.leaderships.get_mut(&1).unwrap().isr = vec![1, 2]), "0 nodes");
        assert_eq!(after(|it| it.defaults.min_insync_replicas = 3), "0 nodes");
        assert_eq!(after(|it| it.leader = None), "unknown");
    }

    #[test]
    fn a_replica_that_lags_does_not_count_although_it_is_in_the_isr() {
        let with_lag = |bytes| {
            let mut snapshot = crate::samples::cluster_snapshot();
            let group = crate::samples::groups(&snapshot.image)[0];
            crate::samples::change_known(&mut snapshot, 1, |report| {
                Arc::make_mut(report.groups.get_mut(&group).unwrap()).followers[0].lacks_bytes = bytes;
            });
            fault_tolerance(&snapshot).in_words()
        };
        assert_eq!(with_lag(FaultTolerance::MAX_LAG_BYTES), with_lag(0));
        assert_ne!(with_lag(0), "0 nodes");
        assert_eq!(with_lag(FaultTolerance::MAX_LAG_BYTES + 1), "0 nodes");
    }
}
