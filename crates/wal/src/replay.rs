//! Replays one file at start-up: applies its checkpoint, then its frames, to the states of the groups.
//!
//! Each report of corruption names the groups that may have lost something: the group in the frame's header,
//! if the header is intact or has a single flipped bit; groups that the checkpoint lists and whose frame is
//! missing; groups whose state or number of cuts differs from what the next [`mark`](super::mark) says; and
//! all groups if no mark follows.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bytes::Bytes;

use super::checkpoint::{self, GroupCheckpoint};
use super::file::{PAGE, WalFile};
use super::frame::{FrameType, Header, frame_len};
use super::mark::{self, Marked, MarkedState};
use super::recover::{Corruption, EARLIER, Recovery, TornTail};
use super::scan::{Rest, ScanItem, Scanner, read_body};
use super::states::StateRef;
use super::{GroupId, WalError};

/// The replay of one file, frame by frame.
pub struct Replay<'a, 'b> {
    recovery: &'a mut Recovery<'b>,
    file: &'a Arc<WalFile>,
    /// Whether state begins with this file's checkpoint.
    is_start: bool,
    /// Groups that the checkpoint lists, and those whose frame was seen.
    listed: Option<BTreeSet<GroupId>>,
    seen: BTreeSet<GroupId>,
    in_head: bool,
    sealed: bool,
    /// Corruption whose groups are not known yet: its offset, and the index of its report.
    holes: Vec<(u64, usize)>,
    /// The offsets of the frames that have cut each group's log.
    cuts: BTreeMap<GroupId, Vec<u64>>,
}

impl<'a, 'b> Replay<'a, 'b> {
    /// Prepares the replay of `file` into the state that `recovery` has so far.
    pub fn new(recovery: &'a mut Recovery<'b>, file: &'a Arc<WalFile>, is_start: bool) -> Self {
        let (listed, seen, holes, cuts) = (None, BTreeSet::new(), Vec::new(), BTreeMap::new());
        Self { recovery, file, is_start, listed, seen, in_head: true, sealed: false, holes, cuts }
    }

    /// Replays the file. Returns where its frames end, unless it is sealed and cut.
    pub fn run(mut self) -> Result<Option<u64>, WalError> {
        let end = self.all()?;
        let unexplained = self.holes.iter().map(|(_, report)| *report);
        self.recovery.unexplained.extend(unexplained);
        Ok(end)
    }

    fn all(&mut self) -> Result<Option<u64>, WalError> {
        let mut scanner = Scanner::new(self.file);
        let io = |error| WalError::io("read", &self.file.path)(error);
        loop {
            match scanner.next().map_err(io)? {
                ScanItem::Frame { offset, header } => {
                    self.frame(offset, &header)?;
                    if header.frame == FrameType::Trailer {
                        return Ok(Some(offset + header.frame_len()).filter(|end| *end < self.file.len()));
                    }
                }
                ScanItem::Corruption { offset, header, end, next } => {
                    let next_header = scanner.peek(next).map_err(io)?;
                    self.attribute_corruption(offset, header, end, next_header);
                }
                ScanItem::End { offset, rest } => {
                    self.leave_head();
                    self.end(offset, rest);
                    return Ok(Some(offset));
                }
            }
        }
    }

    fn frame(&mut self, offset: u64, header: &Header) -> Result<(), WalError> {
        if self.in_head && !header.frame.is_checkpoint() {
            self.leave_head();
        }
        if header.frame.is_cut() {
            self.cuts.entry(header.group).or_default().push(offset);
        }
        let body = || read_body(self.file, offset, header).map_err(WalError::io("read", &self.file.path));
        match header.frame {
            FrameType::CheckpointHead | FrameType::CheckpointTail if self.in_head => {
                self.listed.get_or_insert_default().extend(checkpoint::decode_list(&body()?));
                if header.frame == FrameType::CheckpointTail {
                    self.leave_head();
                }
            }
            FrameType::CheckpointGroup if self.in_head => match GroupCheckpoint::decode(&body()?) {
                Some(checkpoint) => self.checkpoint(offset, header, checkpoint),
                None => self.quarantine(offset, "malformed checkpoint", header.group),
            },
            FrameType::AppState => {
                self.recovery
                    .group(header.group)
                    .set_app(body()?, StateRef::to(header, self.file.seq, offset));
            }
            FrameType::Tombstone => drop(self.recovery.image.groups.remove(&header.group)),
            FrameType::Footer => self.sealed = true,
            FrameType::Synced => self.mark(header, &body()?),
            _ => {
                let seq = self.file.seq;
                if header.frame.is_log() {
                    let group = self.recovery.group(header.group);
                    if !group.quarantined && !group.apply(header, seq, offset) {
                        self.quarantine(offset, "frames before this one are missing", header.group);
                    }
                }
            }
        }
        Ok(())
    }

    /// Sets a group to what the checkpoint says of it.
    fn checkpoint(&mut self, offset: u64, header: &Header, said: GroupCheckpoint) {
        let id = header.group;
        self.seen.insert(id);
        let group = self.recovery.group(id);
        group.index.truncate(said.state.next_index());
        group.index.purge(said.state.first_index());
        group.state = said.state;
        if let Some(state) = said.app {
            group.set_app(state, StateRef::to(header, self.file.seq, offset));
        } else if said.reference.is_some() {
            (group.app, group.app_ref) = (None, said.reference);
        }
        if said.lacks_entries {
            self.recovery.image.rechecked.insert(id);
        } else if said.quarantined {
            self.quarantine(offset, EARLIER, id);
        }
    }

    /// Ends the checkpoint. Groups that it does not list are removed; groups that it lists but whose frame is missing
    /// are quarantined.
    fn leave_head(&mut self) {
        if !std::mem::replace(&mut self.in_head, false) {
            return;
        }
        let Some(listed) = self.listed.take() else {
            if self.is_start {
                return self.quarantine_all(PAGE, "damaged checkpoint");
            }
            let unseen = self.recovery.image.groups.keys().filter(|id| !self.seen.contains(id));
            return self.lose(unseen.copied().collect());
        };
        self.recovery.image.groups.retain(|id, _| listed.contains(id));
        self.lose(listed.difference(&self.seen).copied().collect());
    }

    fn lose(&mut self, groups: Vec<GroupId>) {
        if !groups.is_empty() {
            for id in &groups {
                self.recovery.group(*id).quarantined = true;
            }
            self.corruption(PAGE, "groups lost from a damaged checkpoint", groups);
        }
    }

    fn quarantine_all(&mut self, offset: u64, what: &str) {
        self.recovery.unexplained.insert(self.recovery.image.corruptions.len());
        self.corruption(offset, what, vec![]);
    }

    /// Finds out which groups have lost frames in the corruption before the mark: those whose state is not as
    /// the mark says, and those that have had more cuts than were found.
    fn mark(&mut self, header: &Header, body: &Bytes) {
        let reports: Vec<usize> = self.holes.iter().map(|(_, report)| *report).collect();
        if reports.is_empty() {
            return;
        }
        self.holes.retain(|(offset, _)| !mark::covers(header, *offset));
        for Marked { group: id, state_at_mark, cuts } in mark::decode(body) {
            let found = self.cuts.get(&id).into_iter().flatten().filter(|offset| **offset >= header.index);
            let has_all_cuts = found.count() >= cuts as usize;
            if has_all_cuts && state_at_mark.is_that_of(self.recovery.image.groups.get(&id)) {
                continue;
            }
            if state_at_mark == MarkedState::Gone {
                self.recovery.image.groups.remove(&id);
                continue;
            }
            if !has_all_cuts {
                self.lose_cut(header.index);
            }
            self.recovery.group(id).quarantined = true;
            for report in &reports {
                self.recovery.image.corruptions[*report].groups.push(id);
            }
        }
    }

    /// A lost cut may have been a tombstone. The log that followed it is then missing altogether, and quarantining
    /// the one before it does not show that.
    fn lose_cut(&mut self, offset: u64) {
        self.recovery.lose_writes(
            self.file.seq,
            offset,
            "a log may have been replaced in the damaged frames",
        );
    }

    /// The bytes between `offset` and `end` are corrupt; `next_header` is the next frame, if that is intact.
    fn attribute_corruption(
        &mut self,
        offset: u64,
        header: Option<Header>,
        end: u64,
        next_header: Option<Header>,
    ) {
        let in_checkpoint = self.in_head
            && ([header, next_header].into_iter().flatten().any(|near| near.frame.is_checkpoint())
                || self.is_tail(end - offset));
        if in_checkpoint {
            // Which groups are missing is known at the end of the checkpoint.
            return self.corruption(offset, "damaged checkpoint", vec![]);
        }
        match header {
            Some(header) if header.frame.is_log() => {
                self.leave_head();
                if header.frame == FrameType::Tombstone {
                    self.lose_cut(offset);
                }
                self.quarantine(offset, "damaged frame", header.group);
            }
            Some(_) => {
                self.corruption(offset, "damaged frame without group data", vec![]);
            }
            None => {
                self.leave_head();
                self.holes.push((offset, self.recovery.image.corruptions.len()));
                self.corruption(offset, "damaged frames of unknown groups", vec![]);
            }
        }
    }

    /// Whether `len` corrupt bytes after all groups of the checkpoint are just its tail frame.
    fn is_tail(&self, len: u64) -> bool {
        self.listed.as_ref().is_some_and(|listed| *listed == self.seen && len == frame_len(8 * listed.len()))
    }

    fn end(&mut self, offset: u64, rest: Rest) {
        let is_newest =
            self.recovery.image.files.last_key_value().is_some_and(|(seq, _)| *seq == self.file.seq);
        if !is_newest && !self.sealed {
            // A newer file was begun: everything in this one was durable.
            self.quarantine_all(offset, "the end of the file is damaged or missing");
        } else if rest == Rest::Unreadable && is_newest {
            self.recovery.lose_writes(self.file.seq, offset, "the disk cannot read the end of the file");
        } else if rest == Rest::Torn && is_newest {
            self.recovery.image.torn = Some(TornTail { file: self.file.path.clone(), offset });
        }
    }

    fn quarantine(&mut self, offset: u64, what: &str, group: GroupId) {
        self.recovery.group(group).quarantined = true;
        self.corruption(offset, what, vec![group]);
    }

    fn corruption(&mut self, offset: u64, what: &str, groups: Vec<GroupId>) {
        let (file, what) = (self.file.path.clone(), what.to_owned());
        self.recovery.image.corruptions.push(Corruption { file, offset, what, groups });
    }
}
