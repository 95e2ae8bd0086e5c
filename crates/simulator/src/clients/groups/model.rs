//! The rules for the positions and readers of one group.
//!
//! Every reset has an offset of its own below [`STRIDE`], and members advance in steps of that size. So each position
//! shows which reset it descends from.

use std::collections::BTreeMap;

use chronik_checker::history::{Name, Outcome};

use super::{PARTITIONS, STRIDE};

/// The writes to one value. Times are microseconds of the run.
#[derive(Debug)]
pub struct Register {
    writes: Vec<Write>,
}

#[derive(Debug)]
struct Write {
    value: i64,
    began: u64,
    ended: u64,
    outcome: Outcome,
}

impl Default for Register {
    fn default() -> Self {
        Self { writes: vec![Write { value: 0, began: 0, ended: 0, outcome: Outcome::Done }] }
    }
}

impl Register {
    /// Returns the index of a new write, whose outcome is unknown.
    pub fn begin(&mut self, value: i64, now: u64) -> usize {
        self.writes.push(Write { value, began: now, ended: now, outcome: Outcome::Unknown });
        self.writes.len() - 1
    }

    pub fn end(&mut self, index: usize, outcome: Outcome, now: u64) {
        (self.writes[index].outcome, self.writes[index].ended) = (outcome, now);
    }

    /// Whether the register can have had this value at any time from `since` on.
    pub fn allows(&self, value: i64, since: u64) -> bool {
        let last = self.writes.iter().rfind(|write| write.outcome == Outcome::Done && write.ended < since);
        self.writes.iter().rev().filter(|write| write.value == value).any(|write| match write.outcome {
            Outcome::Done => last.is_none_or(|last| write.ended >= last.began),
            outcome => outcome == Outcome::Unknown,
        })
    }
}

/// Whether the operator has paused a partition.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Pause {
    #[default]
    Off,
    On,
    Unknown,
}

#[derive(Debug, Default)]
pub struct Partition {
    /// The commits and the resets.
    pub offset: Register,
    /// The resets alone.
    pub reset: Register,
    pub pause: Pause,
    /// The members that are assigned the partition in their own view.
    pub readers: BTreeMap<Name, Reader>,
}

#[derive(Debug, Default)]
pub struct Reader {
    /// When the member took the partition.
    pub since: u64,
    /// `None` until the offset is fetched.
    pub position: Option<i64>,
    /// When its last acknowledged commit was sent.
    pub committed_at: u64,
}

/// What the clients of a group and the run share.
#[derive(Debug, Default)]
pub struct Model {
    pub partitions: [Partition; PARTITIONS as usize],
    pub phase: Phase,
    pub resets: u64,
    pub rejected_commits: u64,
    /// The first broken promise.
    pub finding: Option<String>,
}

#[derive(Debug, Clone, Copy, Default)]
pub struct Phase {
    /// Members restart, take long over batches and lose responses, and the operator acts.
    pub has_changes: bool,
    /// Nodes and members may have failed for longer than a session in this round.
    pub has_failures: bool,
}

impl Model {
    pub fn partition(&mut self, index: i32) -> &mut Partition {
        &mut self.partitions[index as usize]
    }

    /// Checks an offset that was requested at `sent`.
    pub fn check_fetch(&mut self, index: i32, offset: i64, sent: u64) {
        if !self.partition(index).offset.allows(offset, sent) {
            self.finding.get_or_insert(format!(
                "partition {index} had offset {offset} at {sent}, which was rejected or had been replaced"
            ));
        }
    }

    /// Checks an acknowledged commit. One from before a reset has either undone that reset or was not stored.
    pub fn check_commit(&mut self, index: i32, offset: i64, sent: u64) {
        if !self.partition(index).reset.allows(offset % STRIDE, sent) {
            self.finding.get_or_insert(format!("the commit of {offset} for partition {index} at {sent} was acknowledged despite a later reset"));
        }
    }

    /// Describes a partition that lacks its one reader: a member that follows the last reset and has committed after
    /// `since`. A paused partition must have no reader.
    pub fn unsettled(&self, since: u64, now: u64) -> Option<String> {
        let is_settled = |partition: &Partition| {
            let works = |reader: &Reader| {
                reader.committed_at > since
                    && reader.position.is_some_and(|at| partition.reset.allows(at % STRIDE, now))
            };
            match partition.readers.len() {
                0 => partition.pause != Pause::Off,
                1 => partition.pause != Pause::On && partition.readers.values().all(works),
                _ => false,
            }
        };
        let (index, partition) =
            self.partitions.iter().enumerate().find(|(_, partition)| !is_settled(partition))?;
        Some(format!(
            "partition {index} (pause: {:?}) has the readers {:?}",
            partition.pause, partition.readers
        ))
    }
}
