//! The health of the cluster: each finding says what is wrong, where, and what to do next.

use std::borrow::Borrow;
use std::collections::HashSet;

use chronik_admin_types::v1::{
    Affected, Finding, FindingCode, HealthReport, NodeView, Object, PartitionState, PartitionView, Severity,
    Verdict,
};
use chronik_admin_types::{NodeState, OperationView};
use chronik_metadata::{GroupId, LOSS_REPORTED_MS, METADATA_GROUP};
use chronik_util::CommandLine;
use chronik_util::units::count;

use super::access::about_access;
use super::automation::about_automation;
use super::backup::about_the_archive;
use super::clients::about_clients;
use super::clocks::about_clocks;
use super::differences::about_differences;
use super::groups::about_groups;
use super::leader_racks::about_leader_racks;
use super::limits::about_limits;
use super::links::about_links;
use super::membership::about_membership;
use super::partitions::replication_state;
use super::policy::about_policy;
use super::progress::about_progress;
use super::raft::METADATA_NAME;
use super::read_replicas::about_read_replicas;
use super::tasks::about_tasks;
use super::tolerance::about_tolerance;
use super::transactions::about_transactions;
use super::volumes::{about_forecasts, about_free_space, about_rejected_records, about_volume_faults};
use crate::ClusterSnapshot;

/// Objects named in a finding.
const NAMED: usize = 20;
/// Certificates that expire sooner than this, in milliseconds, should be renewed.
const RENEW_WITHIN_MS: i64 = 14 * 24 * 60 * 60 * 1000;

/// Returns the findings about the cluster, worst first. `nodes` and `partitions` must be views of the same snapshot;
/// `running` is the running operation.
pub fn health(
    snapshot: &ClusterSnapshot,
    nodes: &[NodeView],
    partitions: &[impl Borrow<PartitionView>],
    running: Option<&OperationView>,
) -> HealthReport {
    let mut findings = Findings::default();
    about_metadata(&mut findings, snapshot);
    about_volume_faults(&mut findings, snapshot);
    about_tolerance(&mut findings, snapshot);
    about_progress(&mut findings, snapshot);
    about_partitions(&mut findings, snapshot, partitions);
    about_differences(&mut findings, snapshot, partitions);
    about_read_replicas(&mut findings, snapshot);
    about_leader_racks(&mut findings, snapshot);
    about_losses(&mut findings, snapshot, partitions);
    about_nodes(&mut findings, snapshot, nodes);
    about_automation(&mut findings, snapshot);
    about_missing_reports(&mut findings, snapshot);
    about_tasks(&mut findings, snapshot);
    about_access(&mut findings, snapshot);
    about_policy(&mut findings, snapshot);
    about_groups(&mut findings, snapshot);
    about_transactions(&mut findings, snapshot);
    about_clients(&mut findings, snapshot);
    about_limits(&mut findings, snapshot);
    about_links(&mut findings, snapshot);
    if let Some(operation) = running.filter(|op| !op.blocked_on.is_empty()) {
        let objects = operation.blocked_on.iter().map(|b| b.object.clone().into()).collect();
        let next =
            operation.operation_id.map_or("operation list".into(), |id| format!("operation show {id}"));
        findings.add(
            FindingCode::OperationBlocked,
            objects,
            |n| format!("the running operation waits for {n}"),
            &next,
        );
    }
    let mut findings = findings.0;
    name_cause(&mut findings, nodes, partitions);
    // A lost node comes before the findings that it explains.
    findings
        .sort_by_key(|finding| (std::cmp::Reverse(finding.severity), finding.code != FindingCode::NodeDown));
    let verdict = verdict(findings.first().map(|f| f.severity));
    HealthReport { verdict, since_ms: None, node_id: snapshot.me, findings, scrubbed: None }
}

/// Returns the verdict that follows from the worst finding.
pub(crate) fn verdict(worst: Option<Severity>) -> Verdict {
    match worst {
        Some(Severity::Critical) => Verdict::Critical,
        Some(Severity::Warning) => Verdict::Degraded,
        Some(Severity::Info) | None => Verdict::Healthy,
    }
}

/// Adds to the finding about lost nodes how many partitions they affect, and raises its severity to that of the worst
/// affected partition.
fn name_cause(findings: &mut [Finding], nodes: &[NodeView], partitions: &[impl Borrow<PartitionView>]) {
    let lost: Vec<i32> = nodes.iter().filter(|node| !node.alive).map(|node| node.node_id).collect();
    let is_explained = |p: &&PartitionView| {
        let lacks = |node: &i32| p.replicas.contains(node) && !p.isr.contains(node);
        replication_state(p) != PartitionState::Healthy && lost.iter().any(lacks)
    };
    let explained = partitions.iter().map(Borrow::borrow).filter(is_explained).count();
    let of_partitions = [
        FindingCode::LeaderlessPartitions,
        FindingCode::UnderMinIsrPartitions,
        FindingCode::UnderReplicatedPartitions,
    ];
    let worst = findings.iter().filter(|f| of_partitions.contains(&f.code)).map(|f| f.severity).max();
    if let Some(cause) = findings.iter_mut().find(|f| f.code == FindingCode::NodeDown && explained > 0) {
        let plural = if explained == 1 { "" } else { "s" };
        cause.message = format!("{} ({explained} partition{plural} affected)", cause.message);
        cause.severity = cause.severity.max(worst.unwrap_or(cause.severity));
    }
}

/// The code and the severity of a finding.
pub(super) struct Grade(FindingCode, Severity);

impl From<FindingCode> for Grade {
    fn from(code: FindingCode) -> Self {
        let severity = code.severity();
        Self(code, severity)
    }
}

impl From<(FindingCode, Severity)> for Grade {
    fn from((code, severity): (FindingCode, Severity)) -> Self {
        Self(code, severity)
    }
}

/// The findings so far, and the only topics that they may name if they are for a bound caller.
#[derive(Default)]
pub(super) struct Findings(pub(super) Vec<Finding>, Option<HashSet<String>>);

impl Findings {
    pub(super) fn restricted_to(topics: HashSet<String>) -> Self {
        Self(Vec::new(), Some(topics))
    }

    pub(super) fn is_restricted(&self) -> bool {
        self.1.is_some()
    }

    /// Whether a finding may name the topic.
    pub(super) fn sees(&self, topic: &str) -> bool {
        self.1.as_ref().is_none_or(|topics| topics.contains(topic))
    }

    /// Adds a finding, unless `objects` is empty. `message` gets the affected objects in words, such as `node 3` or
    /// `3 partitions`. `grade` is a code, or a code and a severity other than its usual one.
    pub(super) fn add(
        &mut self,
        grade: impl Into<Grade>,
        mut objects: Vec<Affected>,
        message: impl FnOnce(&str) -> String,
        next: &str,
    ) {
        let (Grade(code, severity), count) = (grade.into(), objects.len());
        let affected = match &*objects {
            [] => return,
            [one] => one.object.to_string(),
            [Affected { object: Object::Node(_), .. }, ..] => format!("{count} nodes"),
            [Affected { object: Object::Group(_), .. }, ..] => format!("{count} groups"),
            _ => format!("{count} partitions"),
        };
        objects.truncate(NAMED);
        self.0.push(Finding {
            code,
            severity,
            message: message(&affected),
            objects,
            count: count as u64,
            since_ms: None,
            next: Some(next.to_owned()),
        });
    }

    /// Like [`Self::add`]. `list` is the command that lists the affected objects; if there is only one, the next
    /// command describes that object instead.
    pub(super) fn add_listed(
        &mut self,
        grade: impl Into<Grade>,
        objects: Vec<Affected>,
        message: impl FnOnce(&str) -> String,
        list: &str,
    ) {
        let next = if let [one] = &*objects { describe(one) } else { list.to_owned() };
        self.add(grade, objects, message, &next);
    }
}

/// The command that describes an affected node or partition.
pub(super) fn describe(affected: &Affected) -> String {
    match &affected.object {
        Object::Node(id) => format!("node describe {id}"),
        partition => CommandLine::new("partition describe").operand(partition.name()).to_string(),
    }
}

fn about_metadata(findings: &mut Findings, snapshot: &ClusterSnapshot) {
    for node in snapshot.metadata_voters.iter().filter(|id| snapshot.image.has_never_registered(**id)) {
        let (severity, state) = if snapshot.alive.contains(node) {
            (Severity::Info, "has not registered yet: see its log")
        } else {
            (Severity::Warning, "is down and has never registered: start it, or remove it")
        };
        let message = |n: &str| format!("{n} is a metadata voter, but {state}");
        findings.add(
            (FindingCode::VoterUnregistered, severity),
            vec![Affected::node(*node)],
            message,
            &format!("remove-node {node} --force"),
        );
    }
    if snapshot.leader.is_some() {
        return;
    }
    let (severity, state) = if snapshot.electing.contains(&METADATA_GROUP) {
        (Severity::Warning, "an election is in progress")
    } else {
        (Severity::Critical, "a majority of the nodes must be up and reach each other")
    };
    let message = |_: &str| format!("no metadata leader: {state}");
    findings.add(
        (FindingCode::NoMetadataLeader, severity),
        vec![Affected::other(METADATA_NAME)],
        message,
        "node list",
    );
}

/// Without a node's report there is no evidence that it is healthy.
fn about_missing_reports(findings: &mut Findings, snapshot: &ClusterSnapshot) {
    let was_polled = !snapshot.reports.is_empty();
    let silent = snapshot.missing.iter().filter(|node| was_polled && snapshot.alive.contains(node));
    findings.add_listed(
        FindingCode::NodeNotReporting,
        silent.map(|node| Affected::node(*node)).collect(),
        |n| {
            format!(
                "{n} alive but not reporting: the state of disks, certificates and groups there is unknown"
            )
        },
        "node list",
    );
}

pub(super) fn about_partitions(
    findings: &mut Findings,
    snapshot: &ClusterSnapshot,
    partitions: &[impl Borrow<PartitionView>],
) {
    let with_state = |state: PartitionState| {
        partitions.iter().map(Borrow::borrow).filter(move |p: &&PartitionView| replication_state(p) == state)
    };
    let in_state =
        |state| with_state(state).map(|p| Affected::partition(&p.topic, p.partition)).collect::<Vec<_>>();
    let are_catching_up = |state| with_state(state).all(|p| is_catching_up(snapshot, p));
    let leaderless = in_state(PartitionState::Leaderless);
    let (led, unled): (Vec<GroupId>, Vec<GroupId>) = (snapshot.electing.iter())
        .filter(|group| **group != METADATA_GROUP)
        .partition(|group| snapshot.leaderships.contains_key(*group));
    let (severity, state) = if are_catching_up(PartitionState::Leaderless) {
        (Severity::Warning, "starting from snapshots: clients wait and retry")
    } else if leaderless.len() == unled.len() {
        (Severity::Warning, "electing a leader: clients wait and retry")
    } else if with_state(PartitionState::Leaderless).all(|p| is_on_damaged_node(snapshot, p)) {
        (
            Severity::Critical,
            "without a leader, although no node with a replica is down: see damaged_replicas",
        )
    } else {
        (Severity::Critical, "without a leader: unavailable until a majority of the replicas is up")
    };
    findings.add_listed(
        (FindingCode::LeaderlessPartitions, severity),
        leaderless,
        |n| format!("{n} {state}"),
        "partition list --state leaderless",
    );
    let under_min_isr = in_state(PartitionState::UnderMinIsr);
    let (severity, until) = if are_catching_up(PartitionState::UnderMinIsr) {
        (Severity::Warning, " until the replicas have caught up with the newest snapshot")
    } else if under_min_isr.len() == led.len() {
        (Severity::Warning, "")
    } else {
        (Severity::Critical, "")
    };
    findings.add_listed(
        (FindingCode::UnderMinIsrPartitions, severity),
        under_min_isr,
        |n| format!("{n} below min.insync.replicas: writes with acks=all are rejected{until}"),
        "partition list --state under_min_isr",
    );
    findings.add_listed(
        FindingCode::UnderReplicatedPartitions,
        in_state(PartitionState::UnderReplicated),
        |n| format!("{n} with an out-of-sync replica"),
        "partition list --state under_replicated",
    );
}

/// Whether all nodes of the partition are up, and one of them reports damaged replicas.
fn is_on_damaged_node(snapshot: &ClusterSnapshot, view: &PartitionView) -> bool {
    let has_damage = |node| snapshot.reports.get(node).is_some_and(|known| known.node.damaged > 0);
    view.replicas.iter().all(|node| snapshot.alive.contains(node)) && view.replicas.iter().any(has_damage)
}

/// Whether the partition recovers from snapshots, and all nodes that it needs for that are up.
fn is_catching_up(snapshot: &ClusterSnapshot, view: &PartitionView) -> bool {
    let image = &snapshot.image;
    let partition = image.topic(&view.topic).and_then(|topic| topic.partitions.get(view.partition as usize));
    partition.filter(|it| image.is_recovering_from_snapshots(it)).is_some_and(|partition| {
        // Any node may have the newest log.
        let is_needed = |id| image.awaits_snapshot_recovery(partition) || partition.involves(id);
        partition.members().any(|replica| image.registered(replica.broker))
            && image.brokers().keys().all(|id| snapshot.alive.contains(id) || !is_needed(*id))
    })
}

pub(super) fn about_losses(
    findings: &mut Findings,
    snapshot: &ClusterSnapshot,
    partitions: &[impl Borrow<PartitionView>],
) {
    let is_recent = |at_ms: i64| snapshot.taken_at_ms - at_ms < LOSS_REPORTED_MS;
    let cause = match snapshot.image.snapshot_recovery() {
        Some(_) => "a restore of snapshots or a loss of quorum",
        None => "a loss of quorum",
    };
    let metadata = snapshot.image.recovered_from().filter(|(_, at_ms)| is_recent(*at_ms));
    findings.add(
        FindingCode::RecoveredMetadata,
        metadata.iter().map(|(node, _)| Affected::node(*node)).collect(),
        |_| format!("the metadata was recovered from one node after {cause}: recent changes may be missing"),
        "topic list",
    );
    let is_reported = |p: &&PartitionView| p.recovered.as_ref().is_some_and(|r| is_recent(r.at_ms));
    let recovered: Vec<&PartitionView> = partitions.iter().map(Borrow::borrow).filter(is_reported).collect();
    let next = recovered.first().map(|p| describe(&Affected::partition(&p.topic, p.partition)));
    findings.add(
        FindingCode::RecoveredPartitions,
        recovered.iter().map(|p| Affected::partition(&p.topic, p.partition)).collect(),
        |n| format!("{n} recovered from one replica after {cause}: acknowledged records may be missing"),
        &next.unwrap_or_default(),
    );
}

fn about_nodes(findings: &mut Findings, snapshot: &ClusterSnapshot, nodes: &[NodeView]) {
    let members = || nodes.iter().filter(|n| n.state != NodeState::Invited);
    let down = named(members().filter(|n| !n.alive).collect());
    let are_stopped = members().all(|n| n.alive || snapshot.stopped.contains(&n.node_id));
    let mut rejected = snapshot.reports.values().flat_map(|known| &known.node.rejected_nodes);
    let is_waiting = rejected.any(|it| members().any(|n| !n.alive && n.node_id == it.id));
    let message = |n: &str| {
        if is_waiting {
            format!(
                "{n} down, and an empty data directory waits to join: see join_rejected before you remove a node"
            )
        } else if are_stopped {
            format!("{n} stopped: restart, or remove if no longer needed")
        } else {
            format!("lost contact with {n}: restart, or remove if permanently lost")
        }
    };
    findings.add_listed(FindingCode::NodeDown, down, message, "node list");
    let damaged: Vec<_> = snapshot
        .reports
        .iter()
        .filter(|(_, known)| known.node.damaged > 0)
        .map(|(node, known)| Affected::node(*node).with(count(known.node.damaged, "replica")))
        .collect();
    findings.add_listed(
        FindingCode::DamagedReplicas,
        damaged,
        |n| {
            let remedy = if members().count() == 1 {
                "No other node has their records, so restore a missing or damaged file that the log names, and restart the node"
            } else {
                "Other replicas rebuild them. If a partition has no others, add some with `partition move` before its node restarts. `recover` lists the partitions without a majority"
            };
            format!("{n} with replicas that are corrupt or have stopped after an error; see `events` and the node's log. {remedy}")
        },
        "node list",
    );
    about_rejected_records(findings, snapshot);
    about_the_archive(findings, snapshot);
    about_free_space(findings, snapshot, &members().collect::<Vec<_>>());
    about_forecasts(findings, snapshot);
    about_clocks(findings, snapshot);
    about_membership(findings, snapshot);
    let expires_within =
        |n: &NodeView, ms: i64| n.certificate_expires_ms.is_some_and(|at| at < snapshot.taken_at_ms + ms);
    findings.add(
        FindingCode::CertificateExpired,
        named(members().filter(|n| expires_within(n, 0)).collect()),
        |n| format!("{n} with an expired certificate: clients and nodes that check it refuse to connect"),
        "doctor",
    );
    findings.add(
        FindingCode::CertificateExpiring,
        named(members().filter(|n| expires_within(n, RENEW_WITHIN_MS) && !expires_within(n, 0)).collect()),
        |n| format!("{n} with a certificate that expires within {} days", RENEW_WITHIN_MS / 86_400_000),
        "doctor",
    );
    let newest =
        members().map(|n| n.version.as_str()).max_by_key(|v| numbers(v)).unwrap_or_default().to_owned();
    findings.add_listed(
        FindingCode::VersionMismatch,
        named(members().filter(|n| n.version != newest).collect()),
        |n| format!("{n} not running the newest version, {newest}"),
        "node list",
    );
    // This need not be a member: the address may only be in the configuration, for a node that has not joined.
    findings.add(
        FindingCode::WrongAnswer,
        snapshot.wrong_responses.iter().map(|(node, what)| Affected::node(*node).with(what)).collect(),
        |n| format!("{n} without a valid response: the node hangs, or another process uses its address"),
        "node list",
    );
    let open = snapshot.reports.iter().filter(|(_, known)| !known.node.open_ports.is_empty());
    findings.add(
        FindingCode::OpenPorts,
        open.map(|(node, known)| Affected::node(*node).with(known.node.open_ports.join(", "))).collect(),
        |n| format!("{n} with ports open to other hosts without TLS or authentication; if intended, set insecure = true"),
        "cert create",
    );
    let development = snapshot.reports.iter().filter(|(_, known)| known.node.is_development);
    findings.add(
        FindingCode::DevelopmentNode,
        development.map(|(node, _)| Affected::node(*node)).collect(),
        |_| "this is a development node (--dev): do not use it for data that matters".to_owned(),
        "config create --help",
    );
    let drained: Vec<&NodeView> = members().filter(|n| n.drained).collect();
    let next = drained.first().map_or_default(|n| format!("node undrain {}", n.node_id));
    let message = |n: &str| format!("{n} drained: no partition leaders are placed there");
    findings.add(FindingCode::NodeDrained, named(drained), message, &next);
}

fn named(nodes: Vec<&NodeView>) -> Vec<Affected> {
    nodes.iter().map(|n| Affected::node(n.node_id)).collect()
}

/// The parts of a version, to compare them as numbers.
fn numbers(version: &str) -> Vec<u64> {
    version.split(|c: char| !c.is_ascii_digit()).filter_map(|part| part.parse().ok()).collect()
}
