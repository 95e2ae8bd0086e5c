//! Finds the transactions that are open where the archive has lost records. The gap may have held their records
//! or their abort markers, so the partition aborts them, and the operator must learn which they are.

use std::collections::BTreeSet;

use chronik_archive::search::{Copies, Search};
use chronik_archive::{PartitionKey, StoreError};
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

/// The producers that have a transaction open at a gap of the partition; `None` if it has no gap.
pub(super) async fn open_at_gaps(
    search: &Search,
    key: PartitionKey,
) -> Result<Option<BTreeSet<i64>>, StoreError> {
    let (store, log) = (&search.store, search.log(key.0, key.1, Copies::Best).await?);
    let Some(extent) = log.extent(store).await?.filter(|extent| extent.missing > 0) else { return Ok(None) };
    let (mut all, mut at) = (BTreeSet::new(), extent.start);
    while let Some(first) = log.next(at).filter(|first| log.reaches(*first) < extent.end) {
        at = log.reaches(first);
        let (mut open, mut runs) = (BTreeSet::new(), log.recent(store, first..at, MAX_AGE_MS).await?);
        for run in runs.split_off(runs.len().saturating_sub(MAX_OBJECTS)) {
            for Step { producer, is_marker } in read_facts(store, &log, run.offsets).await? {
                if is_marker {
                    open.remove(&producer);
                } else {
                    open.insert(producer);
                }
            }
        }
        all.append(&mut open);
    }
    Ok(Some(all))
}
