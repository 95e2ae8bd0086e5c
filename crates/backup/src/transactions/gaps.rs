//! Finds the transactions that are open where the archive has lost records. The gap may have held their records
//! or their abort markers, so the partition aborts them, and the operator must learn which they are.

use std::collections::BTreeSet;

use chronik_archive::gaps::Gap;
use chronik_archive::search::ArchivedLog;
use chronik_archive::{Store, StoreError};
use chronik_log::BatchHeader;

use super::window::{Fact, read_facts};

/// How much of the log before a gap is read: the default limit of a transaction's timeout, within so many objects.
const MAX_AGE_MS: i64 = 15 * 60_000;
const MAX_OBJECTS: usize = 180;

/// A batch or a marker of a transaction.
struct Step {
    producer: i64,
    is_marker: bool,
}

impl Fact for Step {
    fn read(header: &BatchHeader, _: &[u8], facts: &mut Vec<Self>) {
        if header.is_transactional() {
            facts.push(Self { producer: header.producer_id, is_marker: header.is_control() });
        }
    }
}

/// The producers that have a transaction open at one of the `gaps` of a log that begins at `start`.
pub(crate) async fn open_at_gaps(
    store: &Store,
    log: &ArchivedLog,
    mut start: i64,
    gaps: &[Gap],
) -> Result<BTreeSet<i64>, StoreError> {
    let mut all = BTreeSet::new();
    for gap in gaps {
        let mut runs = log.recent(store, start..gap.offsets.start, MAX_AGE_MS).await?;
        let mut open = BTreeSet::new();
        for run in runs.split_off(runs.len().saturating_sub(MAX_OBJECTS)) {
            for Step { producer, is_marker } in read_facts(store, log, run.offsets).await? {
                if is_marker {
                    open.remove(&producer);
                } else {
                    open.insert(producer);
                }
            }
        }
        all.append(&mut open);
        if gap.object.is_some() {
            // Its intact batches may precede the corrupt ones.
            let steps: Vec<Step> = read_facts(store, log, gap.offsets.clone()).await?;
            all.extend(steps.iter().map(|step| step.producer));
        }
        start = gap.offsets.end;
    }
    Ok(all)
}
