//! The last minutes of an archived log, reduced to the facts about transactions. A standby extends a window in
//! each round, and reads only the new runs.

use std::ops::Range;

use chronik_archive::search::{ArchivedLog, Copies, RecentRun, Search};
use chronik_archive::transactions::{Commits, MAX_LAG_MS};
use chronik_archive::{PartitionKey, Store, StoreError};
use chronik_log::BatchHeader;

/// How much of a log is examined. It exceeds the age of all transactions that can be aborted.
const WINDOW_MS: i64 = 2 * MAX_LAG_MS;

/// A fact that a window keeps.
pub(super) trait Fact: Sized {
    /// Adds the facts in a batch.
    fn read(header: &BatchHeader, batch: &[u8], facts: &mut Vec<Self>);

    /// Takes the facts of a run from its footer, if that has them.
    fn summary(_run: &mut RecentRun) -> Option<Vec<Self>> {
        None
    }
}

impl Fact for Commits {
    fn read(header: &BatchHeader, batch: &[u8], facts: &mut Vec<Self>) {
        facts.extend(Self::of_batch(header, batch));
    }

    fn summary(run: &mut RecentRun) -> Option<Vec<Self>> {
        run.commits.take()
    }
}

/// The last runs of a log, each with its facts.
pub(super) struct Window<F> {
    pub(super) runs: Vec<(RecentRun, Vec<F>)>,
    /// Where the log ended.
    pub(super) end: i64,
    /// The term in which its end was archived; `None` before the first update.
    term: Option<u64>,
    /// The offset below which records were deleted or compacted, and when.
    removed: (i64, i64),
}

impl<F> Default for Window<F> {
    fn default() -> Self {
        Self { runs: Vec::new(), end: 0, term: None, removed: (0, 0) }
    }
}

impl<F: Fact> Window<F> {
    /// Adds the new runs. Those that ended before `since_ms` are not read.
    pub(super) async fn update(
        &mut self,
        search: &Search,
        key: PartitionKey,
        since_ms: i64,
    ) -> Result<(), StoreError> {
        let (bounds, noted) = (search.bounds(key.0, key.1), search.noted(key.0, key.1));
        let term = Some(bounds.end.map_or(0, |end| end.term));
        // A recovery may have replaced records, and a missing object may have arrived.
        if self.term != term || self.after_gaps().any(|run| run.offsets.start > self.removed.0) {
            *self = Self::default();
        }
        self.removed = self.removed.max(bounds.start.map_or((0, 0), |start| (start.offset, start.ms)));
        let from = self.read_end();
        if self.term.is_some() && from.max(self.removed.0) >= noted {
            return Ok(());
        }
        let (mut log, mut end) = (search.tail(key.0, key.1), noted);
        if self.term.is_none() || log.reaches(from) < noted {
            log = search.log(key.0, key.1, Copies::Best).await?;
            end = log.extent(&search.store).await?.unwrap_or_default().end;
            if let Some(copy) = log.copy {
                self.removed = self.removed.max((copy.end, copy.ms));
                // The segments outlive the copy's creation and have its markers. Its time proves less: clocks can go back.
                log = search.log(key.0, key.1, Copies::Only(None)).await?;
            }
        }
        for mut run in log.recent(&search.store, from..end, WINDOW_MS).await? {
            let facts = match F::summary(&mut run) {
                Some(facts) => facts,
                None if run.last_ms < since_ms => Vec::new(),
                None => read_facts(&search.store, &log, run.offsets.clone()).await?,
            };
            self.runs.push((run, facts));
        }
        let oldest_ms = self.runs.last().map_or(0, |(run, _)| run.last_ms.saturating_sub(WINDOW_MS));
        self.runs.drain(..self.runs.iter().rposition(|(run, _)| run.last_ms < oldest_ms).unwrap_or(0));
        (self.term, self.end) = (term, end);
        Ok(())
    }

    pub(super) fn facts(&self) -> impl Iterator<Item = &F> {
        self.runs.iter().flat_map(|(_, facts)| facts)
    }

    /// The runs that do not continue the previous one.
    pub(super) fn after_gaps(&self) -> impl Iterator<Item = &RecentRun> {
        let pairs = self.runs.iter().zip(self.runs.iter().skip(1));
        pairs.filter(|(before, next)| before.0.offsets.end < next.0.offsets.start).map(|(_, next)| &next.0)
    }

    /// The time up to which the log had records that are not in the window.
    pub(super) fn unread_until_ms(&self) -> i64 {
        let first = self.runs.first().map(|(run, _)| run).filter(|run| run.offsets.start > 0);
        let removed_ms = self.lacks_end().then_some(self.removed.1);
        self.after_gaps().chain(first).map(|run| run.first_ms).chain(removed_ms).max().unwrap_or(0)
    }

    /// Whether records after the window were deleted or compacted.
    pub(super) fn lacks_end(&self) -> bool {
        self.removed.0 > self.read_end()
    }

    fn read_end(&self) -> i64 {
        self.runs.last().map_or(0, |(run, _)| run.offsets.end)
    }
}

/// Reads the facts in the records with these offsets.
pub(super) async fn read_facts<F: Fact>(
    store: &Store,
    log: &ArchivedLog,
    Range { start: mut at, end }: Range<i64>,
) -> Result<Vec<F>, StoreError> {
    let mut facts = Vec::new();
    while at < end {
        let Some(range) = log.read(store, at).await? else { break };
        for (header, batch) in range.batches().iter().filter(|(header, _)| header.base_offset < end) {
            F::read(header, batch, &mut facts);
        }
        at = range.offsets.end;
    }
    Ok(facts)
}
