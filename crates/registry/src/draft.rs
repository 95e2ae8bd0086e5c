//! Collects several changes in one batch, and keeps their new ids apart from those of histories that are lost.
//!
//! Ids begin at the number of seconds since 2026, and the counter records how far they have come ahead of it. A process
//! raises the counter to the sum of both before its first change. So a cluster that restarts from older disks skips one
//! id for each second that it has lost, even if nothing marks the rollback.

use crate::record::Counter;
use crate::{Authorizer, Change, Error, Record, Response, SchemaId, State};

/// 2026-01-01, in seconds since 1970.
const EPOCH_SECONDS: i64 = 1_767_225_600;
/// A wrong clock must not use up the ids.
const MAX_SECONDS: i64 = 1 << 30;
const MAX_REACHED: i32 = 3 << 29;
/// The ids that are skipped after a known loss, for those that were assigned faster than one per second.
const MARGIN: i32 = 100_000;

/// The facts from which a node concludes whether ids may have been lost.
#[derive(Debug, Clone, Copy)]
pub struct History {
    /// A hash that differs after a rollback, a restore, a recovery or a promotion, and in a clone.
    pub lineage: u64,
    /// Whether the cluster has been through one of those, or has deleted the topic, so that even an empty topic may have had records.
    pub was_recovered: bool,
    /// Whether this process has not made a change yet.
    pub is_first_change: bool,
    /// The agreed time, in milliseconds since 1970.
    pub now_ms: i64,
}

impl History {
    fn counter(&self, state: &State) -> Counter {
        let seconds = (self.now_ms / 1000 - EPOCH_SECONDS).clamp(0, MAX_SECONDS) as i32;
        let (stored, last, lineage) = (state.counter(), state.last_id().0, Some(self.lineage));
        let is_new = stored.lineage.is_none() && last == 0 && !self.was_recovered;
        let reached = seconds.saturating_add(stored.lead).min(MAX_REACHED);
        if stored.lineage == lineage || is_new {
            let last = if self.is_first_change || is_new { last.max(reached) } else { last };
            return Counter {
                last: SchemaId(last),
                lineage,
                lead: stored.lead.max(last - seconds),
                ..stored
            };
        }
        // The time makes the floors of repeated rollbacks differ, also above ids that were imported.
        let floor = if last <= reached + MARGIN / 2 {
            reached + MARGIN
        } else {
            last.saturating_add(MARGIN + seconds % MARGIN)
        };
        Counter { last: SchemaId(floor), floor: SchemaId(floor), lineage, lead: floor - seconds }
    }
}

/// Changes that are not appended yet, and the state after them. A preview is a draft that is never appended.
#[derive(Debug, Clone)]
pub struct Draft {
    state: State,
    next_offset: i64,
    max_bytes: usize,
    records: Vec<Record>,
    has_effect: bool,
}

impl Draft {
    /// Begins a batch for the offset `end`, up to which `state` has applied the topic. `max_bytes` limits the state.
    pub fn new(state: &State, end: i64, history: &History, max_bytes: usize) -> Self {
        let mut draft = Self {
            state: state.clone(),
            next_offset: end,
            max_bytes,
            records: Vec::new(),
            has_effect: false,
        };
        draft.extend(state.set_counter(history.counter(state)));
        draft
    }

    /// Authorizes a change, and adds it.
    pub fn apply(&mut self, change: &Change, authorizer: Authorizer<'_>) -> Result<Response, Error> {
        let plan = self.state.plan(change, authorizer, self.max_bytes)?;
        self.has_effect |= !plan.records.is_empty();
        self.extend(plan.records);
        Ok(plan.response)
    }

    fn extend(&mut self, records: Vec<Record>) {
        for record in records {
            self.state.apply(self.next_offset, Some(&record.key), record.value.as_deref());
            self.next_offset += 1;
            self.records.push(record);
        }
    }

    /// The state after the changes.
    pub fn state(&self) -> &State {
        &self.state
    }

    /// The batch. It is empty if the changes have no effect.
    pub fn records(&self) -> &[Record] {
        if self.has_effect { &self.records } else { &[] }
    }
}
