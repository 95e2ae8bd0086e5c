//! Node reports: the size of each group on a node, the load of the groups that it leads, and the progress of
//! replicas that are being added. Reports are collected when a plan is made or an operation is queried.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::time::Duration;

use chronik_metadata::named_nodes;
use chronik_util::blocking;
use serde::{Deserialize, Serialize};

use super::calls::{Caller, Method, json_call};
use super::disk_usage::{self, DiskUsage};
use super::loads::Loads;
use chronik_metadata::{BrokerId, MetadataImage};
use chronik_raft::liveness::Liveness;
use chronik_raft::{Group, GroupId, Groups, Progress};

const TIMEOUT: Duration = Duration::from_secs(2);

/// Asks a node for its report.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct ReportRequest;

json_call!(Method::Report, ReportRequest => Report);

/// One node's report.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Report {
    groups: Vec<GroupReport>,
    /// The node's part of the groups' loads, in bytes per second. Idle groups are left out.
    #[serde(default)]
    loads: Vec<(GroupId, u64)>,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
struct GroupReport {
    group: GroupId,
    /// The bytes of the group's log on this node.
    bytes: u64,
    /// If this node leads the group and its partition moves: how many bytes each member still lacks, 0 once it votes.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    members: Vec<(BrokerId, u64)>,
}

/// The reports of all nodes that answered, put together.
#[derive(Debug, Clone, Default)]
pub struct Reports {
    /// The bytes of each group's log, as the node says that has most of it.
    pub bytes: HashMap<GroupId, u64>,
    /// For partitions that move: how many bytes each member still lacks. A broker that is missing has nothing yet.
    pub behind: HashMap<GroupId, Vec<(BrokerId, u64)>>,
    loads: HashMap<GroupId, u64>,
    /// The disks of the nodes that have measured them.
    pub(crate) disks: BTreeMap<BrokerId, DiskUsage>,
    /// Members that are down and were not asked.
    pub down: Vec<BrokerId>,
    /// Members that are alive and did not respond.
    pub silent: Vec<BrokerId>,
}

/// This node's own report; `None` if the node is stopping.
pub async fn local(groups: &Groups, image: &MetadataImage, loads: &Loads) -> Option<Report> {
    let moving: HashSet<GroupId> = image.moves().collect();
    let groups = groups.all();
    // The disk may have to be read to find out how much a follower lacks.
    let reports = move || groups.iter().map(|g| report(g, moving.contains(&g.id()))).collect();
    let groups = blocking::run(reports).await?;
    Some(Report { groups, loads: loads.all() })
}

fn report(group: &Group, moves: bool) -> GroupReport {
    let log = group.log();
    let state = log.state();
    let (first, next) = (state.first_index(), state.next_index());
    let lacks = |follower: &Progress| {
        let from = follower.matched.map_or(first, |m| (m + 1).max(first));
        if follower.votes { 0 } else { log.bytes(from..next) }
    };
    let mut members = Vec::new();
    if let Some(replication) = group.replication().filter(|_| moves && group.leads().is_some()) {
        members.push((group.me().broker(), 0));
        members.extend(replication.followers.iter().map(|f| (f.node.broker(), lacks(f))));
    }
    GroupReport { group: group.id(), bytes: log.bytes(first..next), members }
}

/// Asks all members that are alive. Those that do not respond in time are named in [`Reports::silent`].
pub async fn collect(
    groups: &Groups,
    loads: &Loads,
    caller: &Caller,
    image: &MetadataImage,
    liveness: &Liveness,
) -> Reports {
    let others = image.brokers().keys().copied().filter(|n| *n != caller.me());
    let (reachable, down): (Vec<_>, Vec<_>) = others.partition(|n| liveness.is_reachable(*n));
    let calls = caller.call_nodes(reachable, ReportRequest, TIMEOUT);
    let (own, responses, disks) =
        tokio::join!(local(groups, image, loads), calls, disk_usage::collect(caller, image, liveness));
    let (received, mut silent) = responses.split();
    if own.is_none() {
        silent.push(caller.me());
    }
    let mut reports = Reports { disks, down, silent, ..Reports::default() };
    for report in own.into_iter().chain(received.into_values()) {
        reports.add(report);
    }
    reports
}

impl Reports {
    /// Returns the bytes per second that the leader of the group receives and sends. If a node did not
    /// respond, this is 0 for all groups: otherwise what that node leads would be taken for idle, and it
    /// would be given more.
    pub fn load(&self, group: GroupId) -> u64 {
        if self.silent.is_empty() { self.loads.get(&group).copied().unwrap_or(0) } else { 0 }
    }

    /// Returns the members that reported nothing, ordered by id.
    pub fn missing(&self) -> Vec<BrokerId> {
        let mut missing = [&*self.down, &*self.silent].concat();
        missing.sort_unstable();
        missing
    }

    /// Describes which loads are unknown, and what follows from that. Empty if all are known.
    pub fn describe_unknown_loads(&self) -> Vec<String> {
        let describe = |nodes: &[BrokerId], one: &str, several: &str| match nodes {
            [] => None,
            [node] => Some(format!("node {node} {one}")),
            nodes => Some(format!("{} {several}", named_nodes(nodes))),
        };
        let silent = describe(
            &self.silent,
            "did not report its load: leaders are balanced by count only",
            "did not report their load: leaders are balanced by count only",
        );
        let down = describe(
            &self.down,
            "is down: the load that it measured as leader is not counted",
            "are down: the load that they measured as leaders is not counted",
        );
        [silent, down].into_iter().flatten().collect()
    }

    fn add(&mut self, report: Report) {
        for GroupReport { group, bytes, members } in report.groups {
            let known = self.bytes.entry(group).or_default();
            *known = bytes.max(*known);
            if !members.is_empty() {
                self.behind.insert(group, members);
            }
        }
        for (group, load) in report.loads {
            let known = self.loads.entry(group).or_default();
            *known = known.saturating_add(load);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn report(loads: &[(GroupId, u64)]) -> Report {
        Report { groups: Vec::new(), loads: loads.to_vec() }
    }

    #[test]
    fn the_load_of_a_group_is_what_all_nodes_measured_together() {
        let mut reports = Reports::default();
        reports.add(report(&[(7, 300), (8, 50)]));
        reports.add(report(&[(7, 100)]));
        assert_eq!([7, 8, 9].map(|group| reports.load(group)), [400, 50, 0]);
    }

    #[test]
    fn while_a_node_is_silent_no_load_is_known() {
        let mut reports = Reports { silent: vec![2], ..Reports::default() };
        reports.add(report(&[(7, 300)]));
        assert_eq!(reports.load(7), 0);
        assert_eq!(
            reports.describe_unknown_loads(),
            ["node 2 did not report its load: leaders are balanced by count only"]
        );
    }

    #[test]
    fn while_a_node_is_down_the_loads_are_what_the_others_measured() {
        let mut reports = Reports { down: vec![2], ..Reports::default() };
        reports.add(report(&[(7, 300)]));
        assert_eq!(reports.load(7), 300);
        assert_eq!(
            reports.describe_unknown_loads(),
            ["node 2 is down: the load that it measured as leader is not counted"]
        );
    }

    #[test]
    fn all_that_say_nothing_are_named() {
        assert_eq!(Reports::default().describe_unknown_loads(), Vec::<String>::new());
        let reports = Reports { down: vec![2, 5], silent: vec![1, 4], ..Reports::default() };
        assert_eq!(reports.missing(), [1, 2, 4, 5]);
        assert_eq!(
            reports.describe_unknown_loads(),
            [
                "nodes 1, 4 did not report their load: leaders are balanced by count only",
                "nodes 2, 5 are down: the load that they measured as leaders is not counted",
            ]
        );
    }

    #[test]
    fn a_report_survives_the_way_and_one_without_loads_is_understood() {
        let sent = serde_json::to_vec(&report(&[(7, 300)])).unwrap();
        assert_eq!(serde_json::from_slice::<Report>(&sent).unwrap().loads, [(7, 300)]);
        assert_eq!(serde_json::from_str::<Report>(r#"{"groups":[]}"#).unwrap().loads, []);
    }
}
