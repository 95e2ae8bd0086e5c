//! Lists the clusters in a store, and checks that archived records, settings and indexes can be read back.
//!
//! Must never: change anything in the store.

use std::ops::Range;
use std::time::Duration;

use futures::{StreamExt, stream};
use tokio::time::Instant;

use crate::compare::{Comparison, LiveLog, compare};
use crate::search::ArchivedLog;
use crate::{Object, Store, StoreError, index, names, settings, timelines};

/// How long records are read for one answer. One object more at most.
const READS_FOR: Duration = Duration::from_secs(2);
/// How many settings or footers are read at the same time.
const AT_ONCE: usize = 8;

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

/// The result of reading back a part of a cluster's settings, indexes and footers of tails.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct MetadataReadBack {
    /// Whether the archive has no settings, so that nothing can be restored.
    pub lacks_settings: bool,
    /// The corrupt objects.
    pub damaged: Vec<String>,
    /// The number of settings objects that can be read, but have no checksum.
    pub without_checksum: u64,
    /// The name after which to continue; absent at the end.
    pub last: Option<String>,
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
                Err(cause) => (verified.comparison_error, live) = (Some(cause.to_string()), None),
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

/// Reads the indexes, the settings and the footers of the tails whose names sort `after` this one, until the time for one
/// response is over.
pub async fn read_back_metadata(
    store: &Store,
    cluster: &str,
    after: &str,
) -> Result<MetadataReadBack, StoreError> {
    let (folder, began) = (names::settings_folder(cluster), Instant::now());
    let mut objects = store.list(&folder).await?;
    objects.retain(|object| names::read_settings_time(&object.name).is_some());
    let mut verified = MetadataReadBack { lacks_settings: objects.is_empty(), ..MetadataReadBack::default() };
    objects.extend(index::list(store, cluster).await?.into_iter().map(|(_, object)| object));
    objects.extend(store.list(&names::tail_folder(cluster)).await?);
    objects.retain(|object| *object.name > *after);
    objects.sort_by(|a, b| a.name.cmp(&b.name));
    let check = async |object: Object| {
        let has_checksum = if object.name.starts_with(&folder) {
            settings::verify_object(store, &object.name).await
        } else {
            store.footer(&object).await.map(|_| true)
        };
        (object.name, has_checksum)
    };
    let mut checks = stream::iter(objects).map(check).buffered(AT_ONCE);
    while let Some((name, has_checksum)) = checks.next().await {
        match has_checksum {
            // The object may have expired after it was listed.
            Ok(true) | Err(StoreError::Missing(_)) => {}
            Ok(false) => verified.without_checksum += 1,
            Err(StoreError::Corrupt(_)) => verified.damaged.push(name.clone()),
            Err(error) => return Err(error),
        }
        if began.elapsed() >= READS_FOR {
            return Ok(MetadataReadBack { last: Some(name), ..verified });
        }
    }
    Ok(verified)
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use futures::future::BoxFuture;

    use super::*;
    use crate::names::Index;
    use crate::settings::Settings;
    use crate::{Link, ObjectBuilder};

    #[derive(Debug)]
    struct Slow;

    impl Link for Slow {
        fn carry(&self) -> BoxFuture<'static, Result<(), StoreError>> {
            Box::pin(async {
                tokio::time::sleep(READS_FOR).await;
                Ok(())
            })
        }
    }

    #[tokio::test(start_paused = true)]
    async fn each_corrupt_index_and_settings_object_is_named_once_over_several_responses() {
        let (store, mut corrupt) = (Store::in_memory(), Vec::new());
        assert!(read_back_metadata(&store, "c", "").await.unwrap().lacks_settings);
        for number in 1..=2 {
            let index = names::index("c", Index { number, first_ms: 1, last_ms: 2 }, 1);
            let settings = (names::settings("c", number, None), Settings::default().encode().unwrap());
            for (name, mut object) in [(index, ObjectBuilder::default().finish().0.concat()), settings] {
                if number == 1 {
                    object.pop();
                    corrupt.push(name.clone());
                }
                store.write(&name, vec![object.into()]).await.unwrap();
            }
        }
        let (store, mut next) = (store.through(Arc::new(Slow)), Some(String::new()));
        let mut responses = Vec::new();
        while let Some(after) = next {
            let verified = read_back_metadata(&store, "c", &after).await.unwrap();
            assert!(!verified.lacks_settings);
            responses.push(verified.damaged);
            next = verified.last;
        }
        assert_eq!((responses.concat(), responses.len()), (corrupt, 5));
    }

    #[tokio::test]
    async fn settings_without_a_checksum_are_counted() {
        let (store, settings) = (Store::in_memory(), Settings::default());
        for (ms, object) in [(1, serde_json::to_vec(&settings)), (2, settings.encode())] {
            store.write(&names::settings("c", ms, None), vec![object.unwrap().into()]).await.unwrap();
        }
        let verified = read_back_metadata(&store, "c", "").await.unwrap();
        assert_eq!((verified.without_checksum, verified.damaged.len()), (1, 0));
    }
}
