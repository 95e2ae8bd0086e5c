//! Each fetch by itself: it returns all records from its position on, up to some offset below the high watermark.

use super::Log;
use super::places::Place;
use crate::history::Action;
use crate::{Kind, Report};

/// Checks all fetches against the known contents of the log.
pub(super) fn judge(log: &Log, places: &[Place], report: &mut Report) {
    let mut offsets: Vec<u64> = places.iter().map(|place| place.offset).collect();
    offsets.dedup();
    for (by, operation) in log.done() {
        let Action::Fetch { position, records, high_watermark, log_start, .. } = &operation.action else {
            continue;
        };
        let (Some(&(first, _)), Some(&(last, _))) = (records.first(), records.last()) else { continue };
        let start = log_start.unwrap_or(0).max(*position);
        let ascending = records.is_sorted_by(|one, next| one.0 < next.0);
        if first < start || high_watermark.is_some_and(|end| last >= end) || !ascending {
            report.add(Kind::ImpossibleFetch, [by], || {
                format!("A fetch of {log} returned records that contradict its own bounds or order.")
            });
            continue;
        }
        let known = &offsets[rank(&offsets, start)..rank(&offsets, last + 1)];
        if known.len() > records.len() {
            let missing =
                known.iter().find(|&&offset| records.binary_search_by_key(&offset, |r| r.0).is_err());
            let seen =
                places.iter().filter(|place| Some(&place.offset) == missing).flat_map(Place::witnesses);
            report.add(Kind::Skipped, seen.chain([by]), || {
                format!("A fetch of {log} left out offset {}.", missing.copied().unwrap_or(last))
            });
        }
    }
}

/// Returns how many offsets are smaller. Offsets are hardly ever sparse, so the first guess is nearly always right.
fn rank(offsets: &[u64], offset: u64) -> usize {
    let guess = offset.saturating_sub(offsets.first().copied().unwrap_or(0)) as usize;
    if offsets.get(guess) == Some(&offset) { guess } else { offsets.partition_point(|&o| o < offset) }
}
