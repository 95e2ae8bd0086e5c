//! Lists the clusters in a store, and checks that archived records can be read back.
//!
//! Must never: change anything in the store.

use std::ops::Range;
use std::time::Duration;

use tokio::time::Instant;

use crate::compare::{Comparison, LiveLog, compare};
use crate::search::ArchivedLog;
use crate::{Store, StoreError, names, settings, timelines};

/// How long records are read for one answer. One object more at most.
const READS_FOR: Duration = Duration::from_secs(2);

/// A cluster that has objects in the store.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct ClusterSummary {
    /// Its id, with a suffix in a later timeline.
    pub cluster: String,
    /// Whether it is the responding cluster.
    pub own: bool,
    /// Its latest number of topics.
    pub topics: u64,
    /// When archiving began, in ms since 1970; absent if unknown.
    pub first_ms: Option<i64>,
    /// When something was archived last, in ms since 1970.
    pub last_ms: Option<i64>,
}

/// The result of reading back a part of a partition's archive.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct ReadBack {
    /// The number of intact records.
    pub records: i64,
    /// The size of their batches in bytes.
    pub bytes: u64,
    /// How many records are missing, although they had not been deleted. Those in differing objects count too.
    pub missing: i64,
    /// The corrupt objects.
    pub damaged: Vec<String>,
    /// The offset to continue from; absent at the end.
    pub next_offset: Option<i64>,
    /// How many of the intact records were found equal to the live log. Tiered and compacted ones cannot be compared.
    pub compared: i64,
    /// The objects that have other records than the live log.
    pub differing: Vec<String>,
    /// Why the live log could not be read; absent if it could.
    pub comparison_error: Option<String>,
}

/// Describes the clusters in the store. `own` is the caller's timeline.
pub async fn clusters(store: &Store, own: Option<&str>) -> Result<Vec<ClusterSummary>, StoreError> {
    let times = async |folder: String| {
        let found = store.list(&folder).await?;
        let time = |name: &str| names::read_settings_time(name).or_else(|| names::read_time(name));
        let mut times = found.iter().filter_map(|object| time(&object.name));
        Ok::<_, StoreError>((times.next(), times.next_back()))
    };
    let mut clusters = Vec::new();
    for cluster in timelines::restorable(store, own).await? {
        let (first_ms, changed_ms) = times(names::settings_folder(&cluster)).await?;
        let (first_tail_ms, last_tail_ms) = times(names::tail_folder(&cluster)).await?;
        let topics = settings::read(store, &cluster, None).await?.unwrap_or_default().topics;
        clusters.push(ClusterSummary {
            own: own == Some(&cluster),
            topics: topics.iter().filter(|topic| !topic.internal).count() as u64,
            first_ms,
            last_ms: [first_ms, changed_ms, first_tail_ms, last_tail_ms].into_iter().flatten().max(),
            cluster,
        });
    }
    Ok(clusters)
}

/// Reads objects with these offsets and compares them with the `live` log, until the time for one response is over.
pub async fn read_back(
    store: &Store,
    log: &ArchivedLog,
    offsets: Range<i64>,
    mut live: Option<&dyn LiveLog>,
) -> Result<ReadBack, StoreError> {
    let (mut verified, began, mut at) = (ReadBack::default(), Instant::now(), offsets.start);
    while at < offsets.end {
        let mut found = match log.read(store, at).await {
            Ok(Some(found)) if found.offsets.start < offsets.end => found,
            Ok(_) => break,
            // A tail was deleted after it was listed. The next request lists the objects again.
            Err(StoreError::Missing(_)) if at > offsets.start => {
                return Ok(ReadBack { next_offset: Some(at), ..verified });
            }
            Err(error) => return Err(error),
        };
        found.offsets.end = found.offsets.end.min(offsets.end);
        let Range { start: first, end } = found.offsets;
        verified.missing += first - at;
        let mut comparison = Comparison::Equal(0);
        if let Some(leader) = live.filter(|_| found.is_intact) {
            match compare(&found, leader).await {
                Ok(result) => comparison = result,
                Err(cause) => (verified.comparison_error, live) = (Some(cause), None),
            }
        }
        match comparison {
            _ if !found.is_intact => verified.damaged.push(found.name),
            Comparison::Equal(compared) => {
                verified.records += end - first;
                verified.compared += compared;
                verified.bytes += found.records.len() as u64;
            }
            Comparison::Different => {
                verified.missing += end - first;
                verified.differing.push(found.name);
            }
        }
        at = end;
        if at < offsets.end && began.elapsed() >= READS_FOR {
            return Ok(ReadBack { next_offset: Some(at), ..verified });
        }
    }
    verified.missing += (offsets.end - at).max(0);
    Ok(verified)
}
