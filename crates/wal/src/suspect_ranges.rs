//! Finds suspect ranges: overwritten entries that corruption of an older WAL file may have made live again.
//! Pure.
//!
//! The live entry at an index is the last one written there. If that one is lost, an entry that it had
//! replaced takes its place: the log has no gap, it ends as it should, and it is wrong in the middle. Raft's
//! Log Matching Property (section 5.3 of the paper) gives two ways to rule that out across a lost region:
//!
//! - The checkpoint after the region names the last entry of each log. If the index has that entry, it has
//!   the right ones before it.
//! - If one leader has written the entries on both sides of the region in one term, they belong to one log.
//!
//! Where neither holds, the entries before the region are *suspect*. The files that start-up replays need
//! none of this: their [marks](super::mark) count the truncations.
//!
//! Two cases escape this module, and are left to the comparison of the replicas. In one, the checkpoint after
//! the region is corrupt as well. In the other, the replaced entries had been moved to a segment before they
//! were committed, and what is lost is another segment or the oldest WAL file. The oldest checkpoint must not
//! be compared with segments: they lack the entries that were truncated after it, and nothing is wrong with
//! that.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use super::contents::Hole;
use super::extent::Extent;
use super::group::Durable;
use super::index::LogIndex;
use super::segment::is_segment;
use super::{GroupId, GroupState};

/// The suspect ranges of all groups.
#[derive(Debug, Default)]
pub struct SuspectRanges(Vec<SuspectRange>);

/// The entries of `group` below the index `next` may be stale, if they were written before the WAL file
/// `file`.
#[derive(Debug)]
struct SuspectRange {
    group: GroupId,
    next: u64,
    file: u64,
}

impl SuspectRanges {
    /// Marks the log as suspect unless `index`, which has the entries in the files before `file`, has the
    /// last entry of `state`, which is from the checkpoint of `file`.
    pub fn compare_end(&mut self, group: GroupId, index: Option<&LogIndex>, state: &GroupState, file: u64) {
        let Some(last) = state.last.filter(|_| state.last != state.purged) else { return };
        if index.and_then(|index| index.at(last.index)?.id(last.index)) != Some(last) {
            self.0.push(SuspectRange { group, next: state.next_index(), file });
        }
    }

    /// Marks as suspect the entries before each change of the leader that spans one of the `holes` in the
    /// file of `extent`. `index` has the entries that were written before the extent.
    pub fn compare_leaders(&mut self, group: GroupId, index: &LogIndex, extent: &Extent, holes: &[Hole]) {
        if holes.is_empty() {
            return;
        }
        for run in extent.runs() {
            let Some(before) = run.first.checked_sub(1) else { continue };
            let Some(holder) =
                (if before < extent.first { index.at(before) } else { Some(Cow::Borrowed(extent)) })
            else {
                continue;
            };
            let is_same_leader =
                holder.id(before).is_some_and(|id| (id.term, id.leader) == (run.term, run.leader));
            let from = holder.get(before).filter(|_| holder.file == extent.file).map_or(0, |at| at.offset);
            let to = extent.get(run.first).map_or(u64::MAX, |at| at.offset);
            let is_between =
                |hole: &Hole| (from..to).contains(&hole.offset) && hole.group.is_none_or(|hit| hit == group);
            if !is_same_leader && holes.iter().any(is_between) {
                self.0.push(SuspectRange { group, next: run.first, file: extent.file + 1 });
            }
        }
    }

    /// The groups that still hold suspect entries when everything has been replayed. Others have purged them
    /// since, or have been removed and recreated.
    pub fn remaining(&self, groups: &BTreeMap<GroupId, Durable>) -> BTreeSet<GroupId> {
        let remains = |suspect: &&SuspectRange| {
            groups.get(&suspect.group).is_some_and(|group| {
                let first = group.state.first_index();
                let is_older =
                    |extent: Cow<'_, Extent>| extent.file < suspect.file || is_segment(extent.file);
                first < suspect.next.min(group.state.next_index())
                    && group.index.at(first).is_some_and(is_older)
            })
        };
        self.0.iter().filter(remains).map(|suspect| suspect.group).collect()
    }
}
