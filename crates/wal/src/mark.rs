//! Marks: frames that certify that everything before them is durable, and record the state of the groups that
//! have changed recently.
//!
//! If corruption before a mark has destroyed even the headers of frames, nothing in the corrupt bytes shows
//! which groups have lost something. The mark does: those groups whose recovered state differs from the state
//! in the mark, and those that have lost a *cut* (a truncation or a tombstone). The state alone does not show
//! a lost cut: if the entries that replaced the old ones are lost with it, the log ends as it should and has
//! the old entries in the middle.
//!
//! Each mark lists the groups that have changed since the last mark but one, so that it also makes up for the mark
//! before it. Pure.

use std::collections::BTreeMap;

use bytes::{BufMut, Bytes, BytesMut};

use super::checkpoint::GroupCheckpoint;
use super::codec::Cursor;
use super::frame::{FrameType, Header, body_crc, frame_len};
use super::group::Durable;
use super::{Body, GroupId, GroupState};

/// The groups that have changed since the last marks.
#[derive(Debug, Default)]
pub struct Changes {
    /// The offsets of the last mark and of the one before it.
    last: u64,
    before_last: u64,
    /// The groups that have changed since the last mark, and between the last two.
    since_last: BTreeMap<GroupId, Change>,
    earlier: BTreeMap<GroupId, Change>,
}

/// How a group has changed.
#[derive(Clone, Copy, Debug, Default)]
struct Change {
    /// Whether the application's state has changed.
    app: bool,
    /// The number of frames that have [cut](FrameType::is_cut) its log.
    cuts: u32,
}

/// The record of one group in a mark.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Marked {
    /// The group.
    pub group: GroupId,
    /// Its state at the mark.
    pub state_at_mark: MarkedState,
    /// How many frames have cut its log after the offset in the mark's `index`. Older versions wrote 0.
    pub cuts: u32,
}

/// The state of a group, as a mark has it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MarkedState {
    /// It was removed.
    Gone,
    /// The log and the vote, and with `app` also the application's state, have this checksum.
    Is {
        /// Whether the application's state is part of it.
        app: bool,
        /// CRC32C.
        crc: u32,
    },
}

const ALIVE: u64 = 1 << 32;
const WITH_APP: u64 = 1 << 33;
/// The number of cuts takes the 30 bits from this one on, which are enough to count all frames of the largest file.
const CUTS_SHIFT: u32 = 34;

impl Changes {
    /// Returns no changes, for a file whose checkpoint ends at `start`.
    pub fn begin(start: u64) -> Self {
        Self { last: start, before_last: start, ..Self::default() }
    }

    /// Notes that these frames of the group are durable.
    pub fn note(&mut self, group: GroupId, frames: impl Iterator<Item = FrameType>) {
        let change = self.since_last.entry(group).or_default();
        for frame in frames {
            change.app |= frame == FrameType::AppState;
            change.cuts += u32::from(frame.is_cut());
        }
    }

    /// The number of bytes since the last mark, if the file ends at `end`.
    pub fn unmarked(&self, end: u64) -> u64 {
        end - self.last
    }

    /// Length of the next mark's frame, at most.
    pub fn mark_len(&self) -> u64 {
        frame_len((self.earlier.len() + self.since_last.len()) * 16)
    }

    /// Returns the mark to be written at `offset`. `state_at_mark` returns the state of a group, including the
    /// application's state if its second argument is true.
    pub fn mark(
        &mut self,
        offset: u64,
        state_at_mark: impl Fn(GroupId, bool) -> MarkedState,
    ) -> (Header, Body) {
        let mut groups = std::mem::take(&mut self.earlier);
        for (group, later) in &self.since_last {
            let change = groups.entry(*group).or_default();
            change.app |= later.app;
            change.cuts += later.cuts;
        }
        let mut out = BytesMut::with_capacity(groups.len() * 16);
        for (group, change) in &groups {
            out.put_u64_le(*group);
            out.put_u64_le(state_at_mark(*group, change.app).encode() | u64::from(change.cuts) << CUTS_SHIFT);
        }
        let body = Body::from(out.freeze());
        let (len, count) = (body.len() as u32, groups.len() as u32);
        let blank = Header::new(FrameType::Synced, 0);
        let header = Header { len, body_crc: body_crc(&body), count, index: self.before_last, ..blank };
        self.earlier = std::mem::take(&mut self.since_last);
        (self.before_last, self.last) = (self.last, offset);
        (header, body)
    }
}

impl MarkedState {
    /// Returns the state of a group, where `None` is a group that does not exist.
    pub fn of(group: Option<&Durable>, app: bool) -> Self {
        let Some(group) = group else { return Self::Gone };
        // A crash may lose the commit point, so it does not count.
        let state = GroupState { committed: None, ..group.state };
        let app_state = group.app.clone().filter(|_| app);
        let said = GroupCheckpoint { state, app: app_state, ..GroupCheckpoint::default() };
        Self::Is { app, crc: body_crc(&said.encode()) }
    }

    /// Whether the group is in this state.
    pub fn is_that_of(self, group: Option<&Durable>) -> bool {
        self == Self::of(group, matches!(self, Self::Is { app: true, .. }))
    }

    fn encode(self) -> u64 {
        match self {
            Self::Gone => 0,
            Self::Is { app, crc } => ALIVE | if app { WITH_APP } else { 0 } | u64::from(crc),
        }
    }

    fn decode(encoded: u64) -> Self {
        if encoded & ALIVE == 0 {
            return Self::Gone;
        }
        Self::Is { app: encoded & WITH_APP != 0, crc: encoded as u32 }
    }
}

/// Whether the mark lists all groups that corruption at `offset` can have hit. Marks that older versions
/// wrote list none; their `index` is 0.
pub fn covers(mark: &Header, offset: u64) -> bool {
    mark.index != 0 && mark.index <= offset
}

/// Reads the body of a mark.
pub fn decode(body: &Bytes) -> Vec<Marked> {
    let mut cursor = Cursor::new(body);
    let mut next = || {
        let (group, encoded) = (cursor.u64()?, cursor.u64()?);
        Some(Marked {
            group,
            state_at_mark: MarkedState::decode(encoded),
            cuts: (encoded >> CUTS_SHIFT) as u32,
        })
    };
    std::iter::from_fn(&mut next).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn group(end: u64, app: &'static str) -> Durable {
        let state = GroupState { end, ..GroupState::default() };
        Durable { state, app: Some(Bytes::from_static(app.as_bytes())), ..Durable::default() }
    }

    #[test]
    fn a_mark_names_the_groups_changed_since_the_last_but_one() {
        let mut changes = Changes::begin(4096);
        let mut mark = |groups: &[GroupId], offset| {
            for group in groups {
                changes.note(*group, [FrameType::Entry].into_iter());
            }
            let (header, body) = changes.mark(offset, |_, _| MarkedState::Gone);
            let named: Vec<_> = decode(&body.to_bytes()).iter().map(|marked| marked.group).collect();
            assert_eq!(header.count as usize, named.len());
            (header.index, named)
        };
        assert_eq!(mark(&[3, 1], 5000), (4096, vec![1, 3]));
        assert_eq!(mark(&[2, 1], 6000), (4096, vec![1, 2, 3]));
        assert_eq!(mark(&[5], 7000), (5000, vec![1, 2, 5]));
        assert_eq!(mark(&[], 8000), (6000, vec![5]));
        assert_eq!(mark(&[], 9000), (7000, vec![]));
    }

    #[test]
    fn a_mark_counts_the_cuts_since_the_last_but_one() {
        use FrameType::{Entry, Purge, Tombstone, Truncate};
        let state_at_mark = MarkedState::Is { app: true, crc: u32::MAX };
        let mut changes = Changes::begin(4096);
        let mut cuts = |frames: &[FrameType], offset| {
            changes.note(1, frames.iter().copied());
            let [marked] = decode(&changes.mark(offset, |_, _| state_at_mark).1.to_bytes())[..] else {
                panic!()
            };
            assert_eq!(marked.state_at_mark, state_at_mark);
            marked.cuts
        };
        assert_eq!(cuts(&[Truncate, Entry, Tombstone], 5000), 2);
        assert_eq!(cuts(&[Truncate, Purge], 6000), 3);
        assert_eq!(cuts(&[Entry], 7000), 1);
        assert_eq!(cuts(&[Entry], 8000), 0);
    }

    #[test]
    fn a_standing_distinguishes_groups_and_commit_points_do_not_count() {
        let state_at_mark = MarkedState::of(Some(&group(1, "a")), true);
        assert_eq!(MarkedState::decode(state_at_mark.encode()), state_at_mark);
        assert_eq!(MarkedState::decode(MarkedState::Gone.encode()), MarkedState::Gone);
        let mut same = group(1, "a");
        same.state.committed = Some(crate::LogId { term: 1, leader: 1, index: 1 });
        assert!(state_at_mark.is_that_of(Some(&same)));
        assert!(
            !state_at_mark.is_that_of(Some(&group(1, "b")))
                && !state_at_mark.is_that_of(Some(&group(2, "a")))
        );
        assert!(MarkedState::of(Some(&group(1, "a")), false).is_that_of(Some(&group(1, "b"))));
        assert!(!state_at_mark.is_that_of(None) && MarkedState::Gone.is_that_of(None));
    }
}
