//! What the checker found out about transactions.

use std::collections::BTreeMap;
use std::fmt;

/// How many findings of one kind are described. One fault can show in every transaction.
const DESCRIBED: usize = 10;

/// What can be wrong. Each kind but the last is the breach of one promise.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Kind {
    /// A record or an offset of an aborted transaction was seen.
    AbortedRead,
    /// Some of the records and offsets of a transaction are there in the end, and others are not.
    Partial,
    /// Nothing is there in the end of a transaction that was committed, or of which something had been seen.
    Lost,
    /// A record is in the log more than once.
    Doubled,
    /// A record or an offset was seen where no client sent it.
    NeverSent,
    /// A reader went past a committed record.
    Skipped,
    /// A reader got a record that the final log does not have at that offset, or got records out of their order.
    Disagrees,
    /// The records of one producer are not in the order in which it sent them.
    Reordered,
    /// Transactions depend on each other in a circle, by what they read and by the order of each producer.
    Cycle,
    /// The history breaks its own rules, so it proves nothing.
    BadHistory,
}

/// How much was checked.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Figures {
    /// Transactions that were committed.
    pub committed: usize,
    /// Transactions that were aborted.
    pub aborted: usize,
    /// Transactions whose producer does not know the outcome.
    pub unknown: usize,
    /// Those of them that turned out to be committed.
    pub unknown_committed: usize,
    /// Records that were read during the run, each time that they were.
    pub read: usize,
    /// Committed offsets that were seen during the run.
    pub offsets_seen: usize,
}

/// The result of checking a history. `Display` prints the findings and how much was checked.
#[derive(Debug, Clone, Default)]
pub struct Report {
    /// What was found; of each kind the first ones only.
    pub findings: Vec<(Kind, String)>,
    /// How many findings of each kind there are.
    pub found: BTreeMap<Kind, usize>,
    /// How much was checked.
    pub figures: Figures,
}

impl Report {
    pub(super) fn add(&mut self, kind: Kind, what: fmt::Arguments<'_>) {
        let found = self.found.entry(kind).or_default();
        *found += 1;
        if *found <= DESCRIBED {
            self.findings.push((kind, what.to_string()));
        }
    }

    /// Returns whether no promise was broken.
    pub fn is_clean(&self) -> bool {
        self.findings.is_empty()
    }
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (kind, what) in &self.findings {
            writeln!(f, "{kind:?}: {what}.")?;
        }
        for (kind, &found) in self.found.iter().filter(|(_, found)| **found > DESCRIBED) {
            writeln!(f, "{kind:?}: {found} violations; the first {DESCRIBED} are shown above.")?;
        }
        let Figures { committed, aborted, unknown, unknown_committed, read, offsets_seen } = self.figures;
        writeln!(
            f,
            "Transactions: {committed} committed, {aborted} aborted, {unknown} with an unknown outcome, of which {unknown_committed} took effect."
        )?;
        writeln!(f, "Seen during the run: {read} records, {offsets_seen} committed offsets.")
    }
}
