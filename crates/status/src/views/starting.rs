//! The diagnosis of a node that does not serve yet.
//!
//! The advice depends only on the states of all nodes, and names nodes by id, so every node gives the same. A node
//! that has lost writes does not know the voters, so a recovery is advised under a condition, which its command checks.
//!
//! Must never: take a node that does not respond for lost.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use chronik_admin_types::v1::{Affected, FindingCode, HealthReport, Verdict};
use chronik_metadata::BrokerId;
use chronik_metadata::named_nodes;
use chronik_util::UPGRADE_REMEDY;

use super::health::Findings;

/// The step that a start has reached.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Stage {
    /// The node reads its disk.
    #[default]
    ReadingWal,
    /// It bootstraps or joins a cluster.
    Joining,
    /// It has lost acknowledged writes, and requests a new incarnation.
    Renewing,
    /// It registers with the metadata leader.
    Registering,
    /// It is registered, but the cluster's feature level is too low for it to serve.
    RaisingLevel,
    /// It is registered.
    OpeningReplicas,
}

impl Stage {
    /// The part of the diagnosis that needs no key.
    pub fn summary(self, node: BrokerId) -> String {
        format!("node {node} does not serve yet: it is {}", self.describe())
    }

    /// Describes the stage for the readiness probe.
    pub fn describe(self) -> &'static str {
        match self {
            Self::ReadingWal => "reading the WAL",
            Self::Joining => "waiting for the cluster to form or to admit it",
            Self::Renewing => "waiting for the cluster to rebuild it",
            Self::Registering => "waiting for the cluster",
            Self::RaisingLevel => "waiting for the cluster's feature level to rise",
            Self::OpeningReplicas => "opening its replicas",
        }
    }
}

/// The way in which a member is missing.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Absence {
    /// It runs with an empty data directory.
    Empty,
    /// Its address accepts no connection, or belongs to another node.
    Unreachable,
    /// Its address accepts connections, but requests fail.
    Unresponsive,
}

impl Absence {
    fn remedy(self, nodes: &[BrokerId]) -> String {
        let nodes = named_nodes(nodes);
        match self {
            Self::Empty => format!(
                "The data directory is empty on {nodes}: if a volume is not mounted, stop its node and mount it first"
            ),
            Self::Unreachable => format!("Start {nodes}, or correct the addresses and the network"),
            Self::Unresponsive => format!(
                "Connections to {nodes} open, but requests fail: check the logs there, the addresses and, with TLS, \
                 the certificates and clocks"
            ),
        }
    }
}

/// The state of a member of the cluster.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum NodeState {
    /// It does not respond as a member, for this reason.
    Missing(Absence, String),
    /// It is marked as a snapshot, and waits until all nodes are.
    Marked,
    /// It runs a version that this one rejects.
    TooOld,
    /// It responds.
    Running {
        /// The term and index of the last entry in its copy of the metadata.
        metadata: (u64, u64),
        /// Whether it does not vote, because it has lost acknowledged writes.
        has_lost_writes: bool,
    },
}

/// The evidence that a starting node has.
#[derive(Debug, Clone, Default)]
pub struct Start {
    /// Its stage.
    pub stage: Stage,
    /// The members, including this node. Empty before they were queried, and while the metadata has a leader.
    pub nodes: BTreeMap<BrokerId, NodeState>,
    /// Why the other nodes do not admit it.
    pub wait_reasons: BTreeSet<String>,
}

/// Returns the report of the node `me`. Its one finding has the cause and the remedy.
pub fn diagnose(me: BrokerId, start: &Start) -> HealthReport {
    let mut sentences = vec![start.stage.summary(me)];
    if !start.wait_reasons.is_empty() {
        let reasons: Vec<_> = start.wait_reasons.iter().map(String::as_str).collect();
        sentences.push(format!("Last attempt: {}", reasons.join("; ")));
    }
    sentences.extend(advice(&start.nodes));
    let missing = start.nodes.iter().filter_map(|(id, state)| match state {
        NodeState::Missing(_, reason) => Some(Affected::node(*id).with(reason)),
        NodeState::Marked | NodeState::TooOld | NodeState::Running { .. } => None,
    });
    let objects = [Affected::node(me)].into_iter().chain(missing).collect();
    let mut findings = Findings::default();
    findings.add(FindingCode::NodeNotServing, objects, |_| sentences.join(". "), "health --wait");
    HealthReport {
        verdict: Verdict::Critical,
        since_ms: None,
        node_id: me,
        findings: findings.0,
        scrubbed: None,
    }
}

fn advice(nodes: &BTreeMap<BrokerId, NodeState>) -> Vec<String> {
    let mut missing: BTreeMap<Absence, Vec<BrokerId>> = BTreeMap::new();
    let (mut marked, mut too_old, mut outdated, mut newest) = (Vec::new(), Vec::new(), Vec::new(), None);
    for (&id, state) in nodes {
        match *state {
            NodeState::Missing(absence, _) => missing.entry(absence).or_default().push(id),
            NodeState::Marked => marked.push(id),
            NodeState::TooOld => too_old.push(id),
            NodeState::Running { metadata, has_lost_writes } => {
                outdated.extend(has_lost_writes.then_some(id));
                newest = newest.max(Some((metadata, !has_lost_writes, Reverse(id))));
            }
        }
    }
    if !too_old.is_empty() {
        return vec![format!(
            "A version before 2.6 runs on {}: {UPGRADE_REMEDY}; see upgrade.md",
            named_nodes(&too_old)
        )];
    }
    if !marked.is_empty() {
        return vec![format!(
            "The data directory is marked as a snapshot on {}. If all nodes were restored, stop each unmarked one, run \
             `chronik-server mark-restored` on it (`mark-cloned` in a clone), and start it. Otherwise remove the marks \
             with --cancel; see snapshots.md",
            named_nodes(&marked)
        )];
    }
    let Some((_, _, Reverse(newest))) = newest else { return Vec::new() };
    let mut advice: Vec<_> = missing.iter().map(|(absence, nodes)| absence.remedy(nodes)).collect();
    if !outdated.is_empty() {
        advice.push(format!(
            "Acknowledged writes were lost on {}, which only a majority of intact metadata voters can rebuild. If all \
             nodes were restored from snapshots, stop each, run `chronik-server mark-restored` on it (`mark-cloned` \
             in a clone), and start it; see snapshots.md",
            named_nodes(&outdated)
        ));
    }
    if !advice.is_empty() {
        let lost = if missing.is_empty() { "" } else { " --lost IDS" };
        advice.push(format!(
            "If no majority of intact voters can return, stop node {newest}, whose metadata is the newest of the \
             responding nodes, and run `chronik-server recover-metadata{lost}` there; see disasters.md"
        ));
    }
    advice
}

#[cfg(test)]
mod tests {
    use chronik_admin_types::v1::Finding;

    use super::*;

    fn running(index: u64, has_lost_writes: bool) -> NodeState {
        NodeState::Running { metadata: (1, index), has_lost_writes }
    }

    fn finding(me: BrokerId, nodes: [NodeState; 3]) -> Finding {
        let start =
            Start { stage: Stage::Registering, nodes: (1..).zip(nodes).collect(), ..Start::default() };
        diagnose(me, &start).findings.remove(0)
    }

    #[test]
    fn every_node_names_the_same_copy_of_the_metadata() {
        for me in 1..=3 {
            let message = finding(me, [running(7, true), running(9, true), running(9, false)]).message;
            for part in ["lost on nodes 1, 2,", "mark-restored", "stop node 3,", "recover-metadata`"] {
                assert!(message.contains(part), "{message}");
            }
        }
    }

    #[test]
    fn missing_nodes_are_to_be_started_and_are_not_declared_lost() {
        let down = || NodeState::Missing(Absence::Unreachable, "refused".into());
        let Finding { message, objects, .. } = finding(2, [down(), running(7, false), down()]);
        assert!(message.contains("Start nodes 1, 3,") && message.contains("--lost IDS"), "{message}");
        assert!(!message.contains("snapshots"), "{message}");
        assert_eq!(objects, ["node 2", "node 1: refused", "node 3: refused"]);
    }

    #[test]
    fn intact_nodes_that_respond_need_no_recovery() {
        let message = finding(1, [7, 8, 9].map(|index| running(index, false))).message;
        assert_eq!(message, "node 1 does not serve yet: it is waiting for the cluster");
    }
}
