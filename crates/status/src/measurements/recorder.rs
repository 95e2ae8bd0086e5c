//! Writes the samples of one run of a node into its blocks.
//!
//! Must never: open a block again that it has closed.

use std::io;

use chronik_metadata::BrokerId;

use super::block::{Block, Resolution};
use super::{BlockId, EncodedBlock, HealthState, Measure, STEP_MS, SeriesKey, round_down};

/// A node that finishes a step later than this was paused, and knows nothing of that time.
const MAX_DELAY_MS: i64 = STEP_MS / 2;

/// What a node has measured since its previous sample.
#[derive(Debug, Default)]
pub struct Sample {
    /// The values.
    pub values: Vec<(Measure, SeriesKey, u64)>,
    /// Whether they include the sizes of all topics of which the node leads a partition.
    pub has_sizes: bool,
    /// The changes of the cluster's health, oldest first.
    pub health: Vec<HealthState>,
}

/// The open blocks of a run.
#[derive(Debug)]
pub struct Recorder {
    fine: Block,
    coarse: Block,
    /// The end of the step that takes the samples.
    step_end_ms: i64,
    /// The end of the previous sample.
    until_ms: i64,
}

impl Recorder {
    /// Begins a run. `run` distinguishes it from the node's other runs.
    pub fn new(node: BrokerId, run: u64, now_ms: i64) -> Self {
        let id = BlockId { start_ms: 0, resolution: Resolution::Fine, node, run };
        let block = |resolution| Block::new(id.at(resolution, now_ms), now_ms);
        Self {
            fine: block(Resolution::Fine),
            coarse: block(Resolution::Coarse),
            step_end_ms: round_down(now_ms, STEP_MS) + STEP_MS,
            until_ms: now_ms,
        }
    }

    /// The time at which the present step should be finished.
    pub fn step_end_ms(&self) -> i64 {
        self.step_end_ms
    }

    /// When the run began.
    pub fn started_ms(&self) -> i64 {
        self.fine.started_ms
    }

    /// Adds a sample to the present step.
    pub fn record(&mut self, now_ms: i64, sample: Sample) {
        let step = self.fine.step_of(self.step_end_ms - 1);
        let until_ms = now_ms.clamp(self.until_ms, self.step_end_ms);
        let elapsed_ms = until_ms.abs_diff(std::mem::replace(&mut self.until_ms, until_ms));
        self.fine.add(step, Measure::Uptime, &SeriesKey::default(), elapsed_ms);
        if sample.has_sizes {
            self.fine.begin_sizes(step);
        }
        for (measure, key, value) in &sample.values {
            self.fine.add(step, *measure, key, *value);
        }
        sample.health.into_iter().for_each(|state| self.fine.add_health(state));
        self.fine.until_ms = until_ms;
        self.fine.revision += 1;
    }

    /// Encodes the block of the present step.
    pub fn open_block(&self) -> io::Result<EncodedBlock> {
        self.fine.encode()
    }

    /// Finishes the present step, and begins the one that contains `now_ms`. Returns the blocks that have changed.
    pub fn next_step(&mut self, now_ms: i64) -> io::Result<Vec<EncodedBlock>> {
        let (id, mut changed) = (self.fine.id, vec![self.fine.encode()?]);
        let mut health = self.fine.health.last().cloned();
        if !(self.step_end_ms - STEP_MS..self.step_end_ms + MAX_DELAY_MS).contains(&now_ms) {
            // If the clock was set back, a new run records that time again. If the node was paused, no run covers the pause.
            *self = Self::new(id.node, id.run.wrapping_add(1), now_ms);
            self.fine.health.extend(health.map(|state| HealthState { at_ms: now_ms, ..state }));
            return Ok(changed);
        }
        self.until_ms = round_down(now_ms, STEP_MS).max(self.step_end_ms);
        self.step_end_ms = self.until_ms + STEP_MS;
        if !id.period().contains(&self.until_ms) {
            self.coarse.append(&self.fine);
            changed.push(self.coarse.encode()?);
            let block = |resolution| Block::new(id.at(resolution, self.until_ms), self.started_ms());
            let (mut fine, coarse) = (block(Resolution::Fine), block(Resolution::Coarse));
            fine.revision = self.fine.revision;
            fine.health.extend(health.take());
            self.fine = fine;
            if coarse.id != self.coarse.id {
                self.coarse = coarse;
            }
        }
        Ok(changed)
    }
}
