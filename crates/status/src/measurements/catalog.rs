//! The blocks that a node has, and those that it no longer needs.

use std::collections::BTreeMap;
use std::ops::Range;

use serde::{Deserialize, Serialize};

use super::block::Resolution;
use super::{BlockId, FINE_RETENTION_MS, RETENTION_MS};

/// The most blocks. Each run of a node has at least one.
const MAX_BLOCKS: usize = 20_000;

/// A block and its revision.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Version(pub BlockId, pub u64);

#[derive(Debug, Clone, Copy)]
struct Entry {
    revision: u64,
    bytes: u64,
}

/// The blocks of all nodes, oldest first.
#[derive(Debug, Default)]
pub struct Catalog {
    blocks: BTreeMap<BlockId, Entry>,
    /// Blocks that began before this time were removed for lack of space, and are not fetched again.
    floor_ms: i64,
}

impl Catalog {
    /// Adds a block, unless it has this revision or a later one. Returns whether it has added it.
    pub fn insert(&mut self, Version(id, revision): Version, bytes: u64) -> bool {
        let is_new = id.start_ms >= self.floor_ms && self.revision(id) < Some(revision);
        if is_new {
            self.blocks.insert(id, Entry { revision, bytes });
        }
        is_new
    }

    /// Removes a block.
    pub fn remove(&mut self, id: BlockId) {
        self.blocks.remove(&id);
    }

    /// The size of all blocks.
    pub fn bytes(&self) -> u64 {
        self.blocks.values().map(|entry| entry.bytes).sum()
    }

    /// The start of the oldest block that it would accept.
    pub fn floor_ms(&self) -> i64 {
        self.floor_ms
    }

    /// All blocks.
    pub fn versions(&self) -> Vec<Version> {
        self.blocks.iter().map(|(id, entry)| Version(*id, entry.revision)).collect()
    }

    /// The blocks that another node lacks, newest first.
    pub fn newer_than(&self, known: &[Version], floor_ms: i64) -> Vec<BlockId> {
        let known: BTreeMap<_, _> = known.iter().map(|Version(id, revision)| (id, revision)).collect();
        let newer = self.blocks.iter().rev().filter(|(id, it)| known.get(id).copied() < Some(&it.revision));
        newer.map(|(id, _)| *id).filter(|id| id.start_ms >= floor_ms).collect()
    }

    /// Removes the expired blocks, and then the oldest ones while they take more than `max_bytes`. Returns all of them.
    ///
    /// The last fine block of a run is in no coarse one, and so stays for the week.
    pub fn prune(&mut self, now_ms: i64, max_bytes: u64) -> Vec<BlockId> {
        let is_expired = |(id, entry): &(&BlockId, &Entry)| {
            let age_ms = now_ms.saturating_sub(id.period().end);
            let coarse = || self.revision(id.at(Resolution::Coarse, id.start_ms));
            age_ms > RETENTION_MS
                || (!id.is_coarse() && age_ms > FINE_RETENTION_MS && coarse() >= Some(entry.revision))
        };
        let mut removed: Vec<BlockId> = self.blocks.iter().filter(is_expired).map(|(id, _)| *id).collect();
        for id in &removed {
            self.remove(*id);
        }
        let mut bytes = self.bytes();
        while (bytes > max_bytes || self.blocks.len() > MAX_BLOCKS)
            && let Some((id, entry)) = self.blocks.pop_first()
        {
            bytes -= entry.bytes;
            // The blocks of the present time must still be accepted.
            self.floor_ms = self.floor_ms.max((id.start_ms + 1).min(now_ms - Resolution::Coarse.block_ms()));
            removed.push(id);
        }
        removed
    }

    fn revision(&self, id: BlockId) -> Option<u64> {
        self.blocks.get(&id).map(|entry| entry.revision)
    }

    /// The blocks that overlap a period. Each comes with a bit for each of its steps that begins in the period, and is
    /// in no fine block.
    pub(super) fn select(&self, period: &Range<i64>) -> impl Iterator<Item = (BlockId, u64)> {
        let overlapping =
            self.blocks.keys().filter(|id| id.start_ms < period.end && id.period().end > period.start);
        let with_steps = overlapping.map(|id| {
            let starts = id.period().step_by(id.resolution.step_ms() as usize).enumerate();
            let has_fine =
                |at_ms| id.is_coarse() && self.blocks.contains_key(&id.at(Resolution::Fine, at_ms));
            let selected = starts.filter(|(_, at_ms)| period.contains(at_ms) && !has_fine(*at_ms));
            (*id, selected.fold(0, |steps, (step, _)| steps | (1 << step)))
        });
        with_steps.filter(|(_, steps)| *steps != 0)
    }
}
