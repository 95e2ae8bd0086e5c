//! Finds entries that damage to an older WAL file may have brought back to life. Pure.
//!
//! The live entry at an index is the last one written there. If that one is lost, an entry that it had replaced takes
//! its place: the log has no gap, it ends as it should, and it is wrong in the middle. Raft's Log Matching Property
//! (section 5.3 of the paper) gives two ways to rule that out across a place that is lost:
//!
//! - The checkpoint behind the place names the last entry of each log. If the index has that entry, it has the right
//!   ones before it.
//! - If one leader has written the entries on both sides of the place in one term, they belong to one log.
//!
//! Where neither holds, the entries before the place are *doubted*. The files that start-up replays need none of this:
//! their [marks](super::mark) count the truncations.
//!
//! Two cases escape this module, and are left to the comparison of the replicas. In one, the checkpoint behind the
//! place is damaged as well. In the other, the replaced entries had been moved to a segment before they were committed,
//! and what is lost is another segment or the oldest WAL file. The oldest checkpoint must not be compared with
//! segments: they lack the entries that were truncated after it, and nothing is wrong with that.

use std::collections::{BTreeMap, BTreeSet};

use super::contents::Hole;
use super::group::Durable;
use super::index::LogIndex;
use super::segment::is_segment;
use super::stretch::Stretch;
use super::{GroupId, GroupState};

/// The doubts about all groups.
#[derive(Debug, Default)]
pub struct Doubts(Vec<Doubt>);

/// The entries of `group` below the index `next` may be void, if they were written before the WAL file `file`.
#[derive(Debug)]
struct Doubt {
    group: GroupId,
    next: u64,
    file: u64,
}

impl Doubts {
    /// Doubts the log unless `index`, which has the entries in the files before `file`, has the last entry of `state`,
    /// which is from the checkpoint of `file`.
    pub fn compare_end(&mut self, group: GroupId, index: Option<&LogIndex>, state: &GroupState, file: u64) {
        let Some(last) = state.last.filter(|_| state.last != state.purged) else { return };
        if index.and_then(|index| index.at(last.index)?.id(last.index)) != Some(last) {
            self.0.push(Doubt { group, next: state.next_index(), file });
        }
    }

    /// Doubts the entries before each change of the leader that spans one of the `holes` in the file of `stretch`.
    /// `index` has the entries that were written before the stretch.
    pub fn compare_leaders(&mut self, group: GroupId, index: &LogIndex, stretch: &Stretch, holes: &[Hole]) {
        if holes.is_empty() {
            return;
        }
        for run in stretch.runs() {
            let Some(before) = run.first.checked_sub(1) else { continue };
            let Some(holder) = (if before < stretch.first { index.at(before) } else { Some(stretch) }) else {
                continue;
            };
            let is_same_leader =
                holder.id(before).is_some_and(|id| (id.term, id.leader) == (run.term, run.leader));
            let from = holder.get(before).filter(|_| holder.file == stretch.file).map_or(0, |at| at.offset);
            let to = stretch.get(run.first).map_or(u64::MAX, |at| at.offset);
            let is_between =
                |hole: &Hole| (from..to).contains(&hole.offset) && hole.group.is_none_or(|hit| hit == group);
            if !is_same_leader && holes.iter().any(is_between) {
                self.0.push(Doubt { group, next: run.first, file: stretch.file + 1 });
            }
        }
    }

    /// The groups that still hold doubted entries when everything has been replayed. Others have purged them since, or
    /// have been removed and made again.
    pub fn remaining(&self, groups: &BTreeMap<GroupId, Durable>) -> BTreeSet<GroupId> {
        let remains = |doubt: &&Doubt| {
            groups.get(&doubt.group).is_some_and(|group| {
                let first = group.state.first_index();
                let is_older = |stretch: &Stretch| stretch.file < doubt.file || is_segment(stretch.file);
                first < doubt.next.min(group.state.next_index())
                    && group.index.at(first).is_some_and(is_older)
            })
        };
        self.0.iter().filter(remains).map(|doubt| doubt.group).collect()
    }
}
