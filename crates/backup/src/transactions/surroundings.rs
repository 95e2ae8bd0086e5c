//! Searches for commit markers outside of a partition's window, before a restore concludes that they are missing.
//!
//! The window and the creation of a topic are compared with a decision by time. That misleads if a clock was wrong.

use std::collections::BTreeMap;
use std::ops::Range;

use chronik_archive::search::{ArchivedLog, Copies, Search};
use chronik_archive::transactions::{Commits, Surroundings};
use chronik_archive::{PartitionKey, Store, StoreError};
use uuid::Uuid;

use super::window::{Window, read_facts};

/// How much of a log is searched. A decision that is further in the future aborts nothing.
const SPAN_MS: i64 = 3_600_000;

/// The surroundings of a window in which the transactions of these producers would be aborted. The `predecessors` are the
/// earlier topics of the same name, with a search for them.
pub(super) async fn surroundings(
    search: &Search,
    key: PartitionKey,
    window: &Window<Commits>,
    producers: &BTreeMap<i64, i64>,
    predecessors: Option<(&Search, &[Uuid])>,
) -> Result<Surroundings, StoreError> {
    let mut found = Surroundings { lacks_end: window.lacks_end(), ..Surroundings::default() };
    let start = window.runs.first().map_or(0, |(run, _)| run.offsets.start);
    if start > 0 && producers.keys().any(|id| window.facts().all(|it| it.producer != *id)) {
        let log = search.log(key.0, key.1, Copies::Only(None)).await?;
        let (first, earlier) = last_commits(&search.store, &log, 0..start).await?;
        (found.lacks_start, found.earlier) = (first > 0 && log.next(0) >= Some(first), earlier);
    }
    if let Some((search, topics)) = predecessors {
        let all = found.predecessors.insert(Vec::new());
        for topic in topics {
            let log = search.log(*topic, key.1, Copies::Only(None)).await?;
            all.extend(last_commits(&search.store, &log, 0..i64::MAX).await?.1);
        }
    }
    Ok(found)
}

/// The last commit markers within these offsets, and the offset from which they were searched.
async fn last_commits(
    store: &Store,
    log: &ArchivedLog,
    offsets: Range<i64>,
) -> Result<(i64, Vec<Commits>), StoreError> {
    let (end, mut all) = (offsets.end, Vec::new());
    let runs = log.recent(store, offsets, SPAN_MS).await?;
    let first = runs.first().map_or(end, |run| run.offsets.start);
    for run in runs {
        all.extend(match run.commits {
            Some(commits) => commits,
            None => read_facts(store, log, run.offsets).await?,
        });
    }
    Ok((first, all))
}
