//! What this node knows about each other node. A first report is complete; later reports contain only changes.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

use super::messages::{NodeReport, NodeReportRequest, RaftGroupReport};
use chronik_metadata::{BrokerId, GroupId};

/// The latest reports of the nodes that responded.
pub type NodeReports = BTreeMap<BrokerId, Arc<MergedReport>>;

/// The combined reports of one node.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct MergedReport {
    /// The node's own part of its last report. Its list of groups is empty, because `groups` has them.
    pub node: NodeReport,
    /// The groups that the node leads. A group without changes keeps its `Arc`.
    pub groups: HashMap<GroupId, Arc<RaftGroupReport>>,
    /// Its clock minus this node's, in milliseconds.
    pub clock_offset_ms: i64,
}

impl MergedReport {
    /// Combines `report` with what was known `before`. `here_ms` is this node's clock when the report
    /// arrived. `None` if the report contains changes relative to something other than `before`.
    pub fn after(before: Option<&Self>, mut report: NodeReport, here_ms: i64) -> Option<Self> {
        let mut groups = match (report.since, before) {
            (0, _) => HashMap::with_capacity(report.groups.len()),
            (since, Some(known)) if (known.node.life, known.node.version) == (report.life, since) => {
                known.groups.clone()
            }
            _ => return None,
        };
        for group in std::mem::take(&mut report.gone) {
            groups.remove(&group);
        }
        for changed in std::mem::take(&mut report.groups) {
            groups.insert(changed.group, Arc::new(changed));
        }
        Some(Self { clock_offset_ms: report.now_ms - here_ms, node: report, groups })
    }

    /// Whether the node was asked for its Raft groups. Only such a report names the node's run.
    pub(crate) fn has_groups(&self) -> bool {
        self.node.life != 0
    }

    /// Returns the next request to the node.
    pub fn request(known: Option<&Self>) -> NodeReportRequest {
        known.map_or_else(NodeReportRequest::default, |known| NodeReportRequest {
            life: known.node.life,
            version: known.node.version,
            without_groups: false,
        })
    }

    /// How long ago something happened, in milliseconds. `at_ms` is the node's uptime at that moment.
    pub fn ago(&self, at_ms: u64) -> u64 {
        self.node.uptime_ms.saturating_sub(at_ms)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn group(group: GroupId, last: u64) -> RaftGroupReport {
        RaftGroupReport { group, last, ..RaftGroupReport::default() }
    }

    fn node_report(since: u64, version: u64, groups: Vec<RaftGroupReport>, gone: Vec<GroupId>) -> NodeReport {
        NodeReport { life: 5, since, version, groups, gone, now_ms: 1_000, ..NodeReport::default() }
    }

    fn lasts(known: &MergedReport) -> BTreeMap<GroupId, u64> {
        known.groups.iter().map(|(id, report)| (*id, report.last)).collect()
    }

    #[test]
    fn changes_are_merged_into_the_previous_report() {
        assert_eq!(MergedReport::request(None), NodeReportRequest::default());
        let first = node_report(0, 7, vec![group(1, 10), group(2, 20), group(3, 30)], vec![]);
        let known = MergedReport::after(None, first, 900).unwrap();
        assert_eq!((known.clock_offset_ms, known.node.groups.len()), (100, 0));
        assert_eq!(
            MergedReport::request(Some(&known)),
            NodeReportRequest { life: 5, version: 7, without_groups: false }
        );
        let changes = node_report(7, 9, vec![group(2, 21), group(4, 40)], vec![3]);
        let next = MergedReport::after(Some(&known), changes, 1_000).unwrap();
        assert_eq!(lasts(&next), BTreeMap::from([(1, 10), (2, 21), (4, 40)]));
        assert!(Arc::ptr_eq(&known.groups[&1], &next.groups[&1]), "nothing new was reported of it");
    }

    #[test]
    fn a_complete_report_replaces_what_was_known() {
        let known = MergedReport::after(None, node_report(0, 7, vec![group(1, 10)], vec![]), 0).unwrap();
        let next =
            MergedReport::after(Some(&known), node_report(0, 2, vec![group(2, 20)], vec![]), 0).unwrap();
        assert_eq!(lasts(&next), BTreeMap::from([(2, 20)]));
    }

    #[test]
    fn changes_of_something_else_are_worth_nothing() {
        let known = MergedReport::after(None, node_report(0, 7, vec![group(1, 10)], vec![]), 0).unwrap();
        assert_eq!(MergedReport::after(None, node_report(7, 8, vec![], vec![]), 0), None);
        assert_eq!(MergedReport::after(Some(&known), node_report(6, 8, vec![], vec![]), 0), None);
        let other_life = NodeReport { life: 6, ..node_report(7, 8, vec![], vec![]) };
        assert_eq!(MergedReport::after(Some(&known), other_life, 0), None);
    }
}
