//! Decides when the writer stores each group's state.
//!
//! | When | States |
//! |---|---|
//! | The first checkpoint after a start | All, or none if they would leave the disk low |
//! | A later checkpoint in which all states fit | All |
//! | Any other checkpoint | The essential ones, and those of the busiest groups, as far as they fit |
//! | A flush | The oldest ones, in proportion to the bytes written, and those that are evicted |
//! | The last flush before a close | Those of the groups with later entries |
//!
//! States are taken from their source only by the writer, or while it waits for a checkpoint. It writes them before the
//! requests that it has yet to write, so no state replaces a newer one that a caller has saved.

use std::cmp::Reverse;
use std::collections::{HashMap, VecDeque};
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;

use bytes::Bytes;

use crate::disk_pressure::free;
use crate::file::WalFile;
use crate::frame::frame_len;
use crate::group::Group;
use crate::{GroupId, Shared};

/// The WAL writes this many bytes for each byte of the states that it stores in turn.
const BYTES_PER_STATE_BYTE: u64 = 32;
/// The ratio is lower if the volume would not hold this many cycles.
const CYCLES_PER_VOLUME: u64 = 8;
/// The bytes of evicted states that one flush takes.
const EVICTED_BYTES_PER_FLUSH: u64 = 1 << 20;

/// The present state of a group, or else its last stored one.
pub fn present_state(shared: &Shared, group: &Group) -> Option<Bytes> {
    // The source must be called without a lock.
    let source = shared.source.read().clone();
    source.and_then(|source| source.app_state(group.id)).or_else(|| group.lock().durable.app.clone())
}

/// The states that a checkpoint contains. It refers to the others.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Contained {
    All,
    /// The essential ones, and others as far as they fit.
    Selected,
    None,
}

impl Contained {
    /// For a checkpoint that follows a full file.
    pub fn at_rotation(file: &WalFile) -> Self {
        if file.allows_references() { Self::Selected } else { Self::All }
    }

    /// For the first checkpoint of a process. Earlier copies of the states can be freed only with all older files, so
    /// each start would otherwise take their size from the reserve.
    pub fn at_start(shared: &Shared, file: &WalFile) -> Self {
        let bytes: u64 = shared.live_groups().iter().map(|group| group.lock().durable.app_len()).sum();
        let free = free(&*shared.options.disk, &shared.dir).unwrap_or(u64::MAX).saturating_add(file.len());
        if file.allows_references() && free < shared.gauge.reserve() + bytes { Self::None } else { Self::All }
    }
}

/// Returns the states that a new checkpoint contains.
pub fn for_checkpoint(
    shared: &Shared,
    groups: &[Arc<Group>],
    contained: Contained,
) -> HashMap<GroupId, Bytes> {
    let (mut states, mut optional) = (HashMap::new(), Vec::new());
    if contained == Contained::None {
        return states;
    }
    for group in groups {
        if contained == Contained::All || is_essential(shared, group) {
            states.extend(present_state(shared, group).map(|state| (group.id, state)));
        } else {
            let durable = &group.lock().durable;
            optional.push((group, durable.app_len(), durable.bytes_after_app));
        }
    }
    let mut budget = shared.options.checkpoint_state_limit();
    if optional.iter().map(|(_, len, _)| len).sum::<u64>() > budget {
        optional.retain(|(_, len, later)| *later >= len * BYTES_PER_STATE_BYTE);
    }
    optional.sort_by_key(|(_, len, later)| Reverse(later / (len + 1)));
    for (group, ..) in optional {
        if budget > 0
            && let Some(state) = present_state(shared, group)
        {
            budget = budget.saturating_sub(state.len() as u64);
            states.insert(group.id, state);
        }
    }
    states
}

fn is_essential(shared: &Shared, group: &Group) -> bool {
    shared.source.read().as_ref().is_some_and(|source| source.is_essential(group.id))
}

/// The states that wait for their turn.
#[derive(Debug, Default)]
pub struct Schedule {
    /// The groups whose state was not in the newest checkpoint, each after the file that had it, oldest first.
    waiting: VecDeque<(u64, GroupId)>,
    ratio: u64,
    /// The next state is due when the WAL has written more than this many bytes.
    due_at: u64,
}

impl Schedule {
    /// Must be called when the checkpoint of `file` is durable.
    pub fn begin(&mut self, shared: &Shared, file: u64, contained: Contained) {
        if self.waiting.is_empty() {
            self.due_at = shared.counters.bytes.load(Relaxed);
        }
        let (mut waiting, mut bytes) = (Vec::new(), 0);
        for group in shared.live_groups().iter().filter(|group| !is_essential(shared, group)) {
            let durable = &group.lock().durable;
            bytes += durable.app_len();
            if contained != Contained::All && durable.app_place().is_none_or(|at| at.file < file) {
                waiting.push((durable.app_place(), group.id));
            }
        }
        waiting.sort_unstable();
        self.waiting = waiting.into_iter().map(|(at, id)| (at.map_or(0, |at| at.file), id)).collect();
        let is_cyclic =
            shared.states.allows_references.load(Relaxed) && bytes > shared.options.checkpoint_state_limit();
        let volume = is_cyclic.then(|| shared.options.disk.space(&shared.dir).ok()).flatten();
        let fitting = volume.map_or(u64::MAX, |volume| volume.total / CYCLES_PER_VOLUME / bytes);
        self.ratio = fitting.clamp(2, BYTES_PER_STATE_BYTE);
        shared.states.cycle_bytes.store(if is_cyclic { bytes * self.ratio } else { 0 }, Relaxed);
        if contained == Contained::None {
            // Otherwise the first flush of every start would store a state.
            self.due_at += shared.options.clamped_file_size();
        }
    }

    /// Whether a state that is to be evicted may still be waiting.
    pub fn is_evicting(&self, shared: &Shared) -> bool {
        let evicted = shared.states.evicted_file.load(Relaxed);
        self.waiting.iter().find(|(file, _)| *file > 0).is_some_and(|(file, _)| *file <= evicted)
    }

    /// Returns the states with which the next flush begins.
    pub fn take_due(&mut self, shared: &Shared) -> Vec<(Arc<Group>, Bytes)> {
        let (written, mut due, mut bytes) = (shared.counters.bytes.load(Relaxed), Vec::new(), 0);
        while (self.due_at < written || bytes < EVICTED_BYTES_PER_FLUSH && self.is_evicting(shared))
            && let Some((file, id)) = self.waiting.pop_front()
        {
            let group = shared.live.read().get(&id).cloned();
            let is_waiting =
                |group: &Arc<Group>| group.lock().durable.app_place().is_none_or(|at| at.file == file);
            let Some(group) = group.filter(is_waiting) else { continue };
            let Some(state) = present_state(shared, &group) else { continue };
            bytes += frame_len(state.len());
            if self.due_at < written {
                self.due_at += frame_len(state.len()) * self.ratio;
            }
            due.push((group, state));
        }
        due
    }

    /// Returns the groups that a start would have to catch up with entries of earlier files.
    pub fn take_outdated(&mut self, shared: &Shared) -> Vec<Arc<Group>> {
        let groups = self.waiting.drain(..).filter_map(|(_, id)| shared.live.read().get(&id).cloned());
        groups.filter(|group| group.lock().durable.bytes_after_app > 0).collect()
    }
}
