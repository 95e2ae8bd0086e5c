//! What the checker found.

use std::collections::BTreeMap;
use std::fmt;

use crate::history::{Action, Operation, Outcome};

/// How many violations of one kind are described. One fault can show in every record.
const DESCRIBED: usize = 10;

/// What can be wrong. Each kind is the breach of one promise.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Kind {
    /// An acknowledged record is missing although it was not deleted.
    Lost,
    /// A record that was read is missing although it was not deleted.
    RolledBack,
    /// A record is at more offsets than it was sent. An idempotent producer is promised one, however often it sends.
    Duplicated,
    /// Two records were seen at one offset.
    Replaced,
    /// A record is in the log although it was rejected.
    RefusedButThere,
    /// A record is in a partition to which no client sent it.
    NeverSent,
    /// A record is at a different offset than was acknowledged.
    Misplaced,
    /// The records of an idempotent producer are not in the order in which it sent them.
    Reordered,
    /// A record comes before one that was acknowledged before it was sent.
    OutOfTime,
    /// A fetch left out a record between those that it returned.
    Skipped,
    /// A fetch returned records that it cannot have had, by its own position, high watermark or log start offset.
    ImpossibleFetch,
    /// A partition ends before an offset that it is known to have had.
    EndWentBack,
    /// The log start offset moved although no client requested it.
    DeletedUnasked,
    /// The log start offset moved back: deleted records can be read again.
    DeletedAndBack,
    /// The replicas of a partition differ.
    ReplicasDiffer,
    /// The committed offset of a group was not what was committed last.
    CommittedOffset,
    /// Two members of a group owned a partition in the same generation.
    TwoOwners,
    /// A member of an older generation was still served after a newer one had begun.
    OldGeneration,
    /// A topic was there, or not there, against what had been done last.
    Topic,
    /// A setting was not what had been set last.
    Setting,
}

/// One broken promise.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Violation {
    /// Which promise.
    pub kind: Kind,
    /// What happened to which object.
    pub what: String,
    /// The operations that show it, as positions in the history.
    pub operations: Vec<usize>,
}

/// How much was checked.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Figures {
    /// Operations in the history.
    pub operations: usize,
    /// Operations with an unknown outcome.
    pub unknown: usize,
    /// Records that were acknowledged.
    pub acknowledged: usize,
    /// Records that were read during the run, each time that they were.
    pub read: usize,
    /// Partitions that were written to or read.
    pub partitions: usize,
    /// Partitions that were read from start to end after the run. Record loss cannot be detected in the
    /// others.
    pub read_to_the_end: usize,
    /// Partitions of which more than one replica was compared.
    pub compared: usize,
}

/// The judgement of a history.
#[derive(Debug, Clone, Default)]
pub struct Report {
    /// What was found; of each kind the first ones only.
    pub violations: Vec<Violation>,
    /// How many violations of each kind there are.
    pub found: BTreeMap<Kind, usize>,
    /// How much was checked.
    pub figures: Figures,
}

impl Report {
    pub(crate) fn new(history: &[Operation]) -> Self {
        let mut figures = Figures { operations: history.len(), ..Figures::default() };
        for operation in history {
            match (&operation.action, operation.outcome) {
                (_, Outcome::Unknown) => figures.unknown += 1,
                (Action::Produce { values, .. }, Outcome::Done) => figures.acknowledged += values.len(),
                (Action::Fetch { records, .. }, Outcome::Done) => figures.read += records.len(),
                _ => (),
            }
        }
        Self { figures, ..Self::default() }
    }

    pub(crate) fn add(
        &mut self,
        kind: Kind,
        operations: impl IntoIterator<Item = usize>,
        what: impl FnOnce() -> String,
    ) {
        let found = self.found.entry(kind).or_default();
        *found += 1;
        if *found <= DESCRIBED {
            let mut operations: Vec<usize> = operations.into_iter().collect();
            operations.sort_unstable();
            operations.dedup();
            self.violations.push(Violation { kind, what: what(), operations });
        }
    }

    /// Returns whether no promise was broken.
    pub fn is_clean(&self) -> bool {
        self.violations.is_empty()
    }

    /// Renders the violations with the operations that show them, and how much was checked.
    pub fn display<'a>(&'a self, history: &'a [Operation]) -> impl fmt::Display + 'a {
        fmt::from_fn(move |f| {
            for violation in &self.violations {
                writeln!(f, "{}", violation.what)?;
                for &index in &violation.operations {
                    writeln!(f, "    {}", history[index])?;
                }
            }
            for (kind, &found) in self.found.iter().filter(|(_, found)| **found > DESCRIBED) {
                writeln!(f, "{kind:?}: {found} violations; the first {DESCRIBED} are shown above.")?;
            }
            write!(f, "{}", self.figures)
        })
    }
}

impl fmt::Display for Figures {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { operations, unknown, acknowledged, read, partitions, read_to_the_end, compared } = self;
        writeln!(f, "Operations: {operations}, of which {unknown} had an unknown outcome.")?;
        writeln!(f, "Records: {acknowledged} acknowledged, {read} read.")?;
        writeln!(
            f,
            "Partitions: {partitions}, of which {read_to_the_end} were read from start to end after the run, and {compared} on more than one replica."
        )?;
        if read_to_the_end < partitions {
            writeln!(f, "Record loss cannot be ruled out in partitions that were not read to the end.")?;
        }
        Ok(())
    }
}
