//! What this node reports of the Raft groups that it leads, with a version for every change. A node that asks again
//! gets only the changes, and only groups in which something may have changed are examined.
//!
//! Must never: examine a group itself. The caller does that, and says whether the group is at rest: the report on
//! such a group stays true until something happens in it.

use std::collections::{BTreeMap, HashSet, VecDeque};

use super::messages::{NodeReport, NodeReportRequest, RaftGroupReport};
use chronik_metadata::GroupId;

/// Groups at rest are examined again one by one, all of them within this many rounds, in case a change was ever
/// missed.
const TURNS: usize = 32;
/// The number of groups that are remembered after this node ceased to lead them. A node whose last report is older
/// than the oldest of them gets everything.
const GONE: usize = 1024;

/// The last report on each group, by version.
#[derive(Debug)]
pub struct Ledger {
    life: u64,
    version: u64,
    groups: BTreeMap<GroupId, Line>,
    /// The groups that are not at rest.
    restless: HashSet<GroupId>,
    /// The groups that this node ceased to lead, with the version of that change.
    gone: VecDeque<(u64, GroupId)>,
    /// The version of the newest change that was dropped from `gone`.
    forgotten: u64,
    /// Where the next round of examining groups at rest begins.
    turn: GroupId,
}

#[derive(Debug)]
struct Line {
    version: u64,
    report: RaftGroupReport,
}

/// The result of examining a group.
#[derive(Debug)]
pub struct GroupObservation {
    /// The report on the group.
    pub report: RaftGroupReport,
    /// Whether the report stays true until something happens in the group.
    pub is_at_rest: bool,
}

impl Ledger {
    /// Creates an empty ledger. `life` distinguishes it from the ledgers of the node's earlier processes, and is not
    /// 0.
    pub fn new(life: u64) -> Self {
        Self {
            life,
            version: 1,
            groups: BTreeMap::new(),
            restless: HashSet::new(),
            gone: VecDeque::new(),
            forgotten: 0,
            turn: 0,
        }
    }

    /// Returns the groups to examine in this round. `dirty` are those in which something has happened.
    pub fn due(&mut self, dirty: Vec<GroupId>) -> HashSet<GroupId> {
        let mut due: HashSet<GroupId> = dirty.into_iter().collect();
        due.extend(&self.restless);
        let some = self.groups.len().div_ceil(TURNS);
        let turn: Vec<GroupId> = self.groups.range(self.turn..).take(some).map(|(group, _)| *group).collect();
        self.turn = if turn.len() < some { 0 } else { turn.last().map_or(0, |last| last + 1) };
        due.extend(turn);
        due
    }

    /// All groups that are reported.
    pub fn groups(&self) -> impl Iterator<Item = GroupId> {
        self.groups.keys().copied()
    }

    /// Takes the result of examining a group; `None` if this node does not lead it.
    pub fn note(&mut self, group: GroupId, seen: Option<GroupObservation>) {
        let Some(GroupObservation { report, is_at_rest }) = seen else { return self.let_go(group) };
        if is_at_rest {
            self.restless.remove(&group);
        } else {
            self.restless.insert(group);
        }
        if self.groups.get(&group).is_none_or(|line| line.report != report) {
            self.version += 1;
            self.groups.insert(group, Line { version: self.version, report });
        }
    }

    /// The group could not be examined. It is due again in the next round, whatever happens in it.
    pub fn look_again(&mut self, group: GroupId) {
        self.restless.insert(group);
    }

    fn let_go(&mut self, group: GroupId) {
        self.restless.remove(&group);
        if self.groups.remove(&group).is_none() {
            return;
        }
        self.version += 1;
        self.gone.push_back((self.version, group));
        if self.gone.len() > GONE
            && let Some((version, _)) = self.gone.pop_front()
        {
            self.forgotten = version;
        }
    }

    /// Fills in the changes that the requesting node does not know yet, or everything if its last report is too old.
    pub fn fill_report(&self, request: &NodeReportRequest, response: &mut NodeReport) {
        let knows_some =
            request.life == self.life && (self.forgotten..=self.version).contains(&request.version);
        let since = if knows_some { request.version } else { 0 };
        (response.life, response.version, response.since) = (self.life, self.version, since);
        response.groups = self
            .groups
            .values()
            .filter(|line| line.version > since)
            .map(|line| line.report.clone())
            .collect();
        let gone = self.gone.iter().filter(|(version, _)| knows_some && *version > since);
        // A group that is led again is in both lists.
        response.gone = gone.map(|(_, group)| *group).collect();
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::super::merged::MergedReport;
    use super::*;

    const LIFE: u64 = 5;

    fn seen(group: GroupId, last: u64, is_at_rest: bool) -> GroupObservation {
        GroupObservation { report: RaftGroupReport { group, last, ..RaftGroupReport::default() }, is_at_rest }
    }

    fn report_since(ledger: &Ledger, version: u64) -> NodeReport {
        let mut response = NodeReport::default();
        ledger.fill_report(
            &NodeReportRequest { life: LIFE, version, ..NodeReportRequest::default() },
            &mut response,
        );
        response
    }

    fn names(response: &NodeReport) -> Vec<GroupId> {
        response.groups.iter().map(|g| g.group).collect()
    }

    #[test]
    fn the_first_report_is_complete_and_later_ones_have_only_changes() {
        let mut ledger = Ledger::new(LIFE);
        for group in 1..=3 {
            ledger.note(group, Some(seen(group, 10, true)));
        }
        let first = report_since(&ledger, 0);
        assert_eq!((names(&first), first.since, first.life), (vec![1, 2, 3], 0, LIFE));
        ledger.note(1, Some(seen(1, 10, true)));
        ledger.note(2, Some(seen(2, 11, true)));
        ledger.note(3, None);
        let next = report_since(&ledger, first.version);
        assert_eq!((names(&next), &next.gone[..], next.since), (vec![2], &[3][..], first.version));
        let last = report_since(&ledger, next.version);
        assert_eq!((names(&last), last.gone.len(), last.version), (vec![], 0, next.version));
    }

    #[test]
    fn a_version_from_before_a_restart_or_too_long_ago_gets_a_complete_report() {
        let mut ledger = Ledger::new(LIFE);
        ledger.note(1, Some(seen(1, 10, true)));
        let known = report_since(&ledger, 0).version;
        let mut response = NodeReport::default();
        for (life, version) in [(LIFE + 1, known), (LIFE, known + 1)] {
            ledger.fill_report(
                &NodeReportRequest { life, version, ..NodeReportRequest::default() },
                &mut response,
            );
            assert_eq!((response.since, names(&response)), (0, vec![1]));
        }
        for group in 100..=100 + GONE as u64 {
            ledger.note(group, Some(seen(group, 1, true)));
            ledger.note(group, None);
        }
        assert_eq!(report_since(&ledger, known).since, 0, "one that has gone is not known by name any more");
    }

    #[test]
    fn groups_are_looked_at_while_they_are_restless_or_dirty_and_all_of_them_now_and_then() {
        let mut ledger = Ledger::new(LIFE);
        for group in 0..1000 {
            ledger.note(group, Some(seen(group, 1, group != 7)));
        }
        let mut looked = HashSet::new();
        for _ in 0..=TURNS {
            let due = ledger.due(vec![5, 5000]);
            assert!([5, 7, 5000].iter().all(|group| due.contains(group)));
            assert!(due.len() <= 3 + 1000_usize.div_ceil(TURNS));
            looked.extend(due);
        }
        assert!((0..1000).all(|group| looked.contains(&group)));
        ledger.note(7, Some(seen(7, 1, true)));
        ledger.look_again(5000);
        let due = ledger.due(vec![]);
        assert!(!due.contains(&7) && due.contains(&5000));
    }

    /// What is seen of some groups: `None` is not led.
    fn looks() -> impl Strategy<Value = Vec<Vec<(GroupId, Option<u64>)>>> {
        let look = prop::collection::vec((0..6_u64, prop::option::of(0..4_u64)), 0..5);
        prop::collection::vec(look, 1..20)
    }

    proptest! {
        /// However often it polls, a node that receives deltas ends up with the same state as one that
        /// receives full reports.
        #[test]
        fn changes_say_the_same_as_everything(looks in looks(), polls in prop::collection::vec(any::<bool>(), 20)) {
            let mut ledger = Ledger::new(LIFE);
            let mut known: Option<MergedReport> = None;
            for (look, polls) in looks.into_iter().zip(polls) {
                for (group, last) in look {
                    ledger.note(group, last.map(|last| seen(group, last, true)));
                }
                if polls {
                    let mut response = NodeReport::default();
                    ledger.fill_report(&MergedReport::request(known.as_ref()), &mut response);
                    known = MergedReport::after(known.as_ref(), response, 0);
                    let everything = MergedReport::after(None, report_since(&ledger, 0), 0).unwrap();
                    prop_assert_eq!(&known.as_ref().unwrap().groups, &everything.groups);
                }
            }
        }
    }
}
