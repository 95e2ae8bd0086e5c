//! The start and end offsets of each partition over time. Objects with records cannot provide these: the log
//! start also moves in a partition that receives no records, and an object may be lost.
//!
//! Leaders write these facts into shared objects (`tail/`). When those are deleted, the facts move to an
//! *index* object, which also repeats the last facts of the previous index.

use std::collections::VecDeque;

use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::object::Run;

/// The maximum number of starts of a partition that wait to be archived. Beyond that, every second one is
/// dropped.
const MAX_STARTS: usize = 256;

/// A topic id and a partition number.
pub type PartitionKey = (Uuid, i32);

/// The log start offset from some time on. Starts are ordered by their place in the Raft log, because clocks may be wrong.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Start {
    /// The term of the last applied entry.
    pub term: u64,
    /// Its index.
    pub index: u64,
    /// The time, in milliseconds since 1970.
    pub ms: i64,
    /// The log start offset.
    pub offset: i64,
    /// The first offset that exists or can be undeleted.
    pub kept: i64,
    /// The end of the log. The start is archived only after the records up to there, because they may replace the deleted ones.
    pub end: i64,
}

/// An offset below which the records of some time were archived.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct End {
    /// The term of the leader that archived them. A later term can have a lower offset, after a recovery with losses.
    pub term: u64,
    /// The offset.
    pub offset: i64,
    /// The time, in milliseconds since 1970.
    pub ms: i64,
}

/// Facts about one partition.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct History {
    /// The id of the topic.
    pub topic: Uuid,
    /// The partition.
    pub partition: i32,
    /// Where the log began.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub starts: Vec<Start>,
    /// Where it ended.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub ends: Vec<End>,
}

impl History {
    /// A history without facts.
    pub fn new((topic, partition): PartitionKey) -> Self {
        Self { topic, partition, ..Self::default() }
    }

    /// The end offsets that a run records. The notes of the first archive format have no time, and count from
    /// `written_ms`.
    pub fn of_run(run: &Run, written_ms: i64) -> Self {
        let end = |ms, offset| End { term: run.term, offset, ms };
        let mut ends: Vec<End> = run.moments.iter().map(|moment| end(moment.0, moment.1)).collect();
        if ends.is_empty() {
            ends.push(end(written_ms, run.end));
        }
        Self { ends, ..Self::new(run.key()) }
    }

    /// The partition.
    pub fn key(&self) -> PartitionKey {
        (self.topic, self.partition)
    }

    /// The times of all facts.
    pub fn times(&self) -> impl Iterator<Item = i64> {
        self.starts.iter().map(|start| start.ms).chain(self.ends.iter().map(|end| end.ms))
    }
}

/// What is known of a partition at one time.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Bounds {
    /// The last start.
    pub start: Option<Start>,
    /// The end in the latest term.
    pub end: Option<End>,
    /// The greatest end in any term.
    pub greatest_end: i64,
}

impl Bounds {
    /// Adds the facts up to `at_ms`, or all of them.
    pub fn add(&mut self, history: &History, at_ms: Option<i64>) {
        let counts = |ms| at_ms.is_none_or(|at| ms <= at);
        self.start = self.start.max(history.starts.iter().copied().filter(|start| counts(start.ms)).max());
        for end in history.ends.iter().filter(|end| counts(end.ms)) {
            // Of two equal ends, the earlier one tells when the records were there.
            if self
                .end
                .is_none_or(|known| (end.term, end.offset, known.ms) > (known.term, known.offset, end.ms))
            {
                self.end = Some(*end);
            }
            self.greatest_end = self.greatest_end.max(end.offset);
        }
    }

    /// The latest term in which a leader archived anything; 0 if none did.
    pub fn term(&self) -> u64 {
        self.start.map(|start| start.term).max(self.end.map(|end| end.term)).unwrap_or(0)
    }

    /// The last start, unless a later leader has archived records without one: it runs an older version.
    pub fn current_start(&self) -> Option<Start> {
        self.start.filter(|start| self.end.is_none_or(|end| end.term <= start.term))
    }
}

/// Of two equal ends, the earlier one gives the time at which the records were written.
#[derive(Debug, Clone, Default)]
pub struct Starts(VecDeque<Start>);

impl Starts {
    /// Adds a start, unless it is that of the last one in the same term.
    pub fn note(&mut self, start: Start) {
        if self
            .0
            .back()
            .is_some_and(|last| (last.term, last.offset, last.kept) == (start.term, start.offset, start.kept))
        {
            return;
        }
        // If the clock was set back, the earlier starts had already taken effect.
        for earlier in &mut self.0 {
            earlier.ms = earlier.ms.min(start.ms);
        }
        if self.0.len() >= MAX_STARTS {
            self.0 = self.0.iter().copied().step_by(2).collect();
        }
        self.0.push_back(start);
    }

    /// The starts after this one in the Raft log; all if it is `None`.
    pub fn after(&self, known: Option<Start>) -> Vec<Start> {
        let is_new =
            |start: &&Start| known.is_none_or(|known| (start.term, start.index) > (known.term, known.index));
        self.0.iter().filter(is_new).copied().collect()
    }

    /// Forgets the starts that were replaced before `ms`. The one that held then counts from `ms` on.
    pub fn forget_before(&mut self, ms: i64) {
        while self.0.get(1).is_some_and(|next| next.ms < ms) {
            self.0.pop_front();
        }
        if let Some(first) = self.0.front_mut() {
            first.ms = first.ms.max(ms);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn start(index: u64, ms: i64, offset: i64) -> Start {
        Start { term: 1, index, ms, offset, kept: 0, end: offset }
    }

    #[test]
    fn the_raft_log_orders_starts_whatever_the_clocks_say() {
        let (first, deletion, undeletion) = (start(1, 10, 0), start(2, 9_000, 900), start(3, 30, 0));
        let history = History { starts: vec![undeletion, deletion, first], ..History::default() };
        let at = |ms| {
            let mut bounds = Bounds::default();
            bounds.add(&history, ms);
            bounds.start
        };
        assert_eq!([at(Some(9)), at(Some(20)), at(None)], [None, Some(first), Some(undeletion)]);
    }

    #[test]
    fn a_replica_keeps_a_bounded_number_of_starts_with_the_newest_among_them() {
        let mut starts = Starts::default();
        for number in 0..10_000 {
            starts.note(start(number, number as i64, number as i64 / 2));
        }
        assert!(starts.after(None).len() <= MAX_STARTS);
        assert_eq!(starts.after(Some(start(9_996, 0, 0))), [start(9_998, 9_998, 4_999)]);
        starts.forget_before(i64::MAX);
        assert_eq!(starts.after(None).len(), 1);
    }
}
