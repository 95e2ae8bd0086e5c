//! Erases the records of deleted topics on request: deletes their segments, and overwrites their runs in tails.
//!
//! Must never: move or lose a record of another topic, or touch what another cluster has written.

use std::collections::BTreeSet;

use futures::{StreamExt, TryStreamExt, stream};
use uuid::Uuid;

use crate::{Object, Store, StoreError, names, object, settings};

/// How many footers or settings are read at the same time.
const READ_AT_ONCE: usize = 16;
/// How many tails are rewritten at the same time. Each is in memory meanwhile.
const REWRITTEN_AT_ONCE: usize = 2;

/// Erases the records of these topics. Returns the names of the corrupt tails, whose contents are unknown.
pub async fn erase(store: &Store, cluster: &str, topics: &BTreeSet<Uuid>) -> Result<Vec<String>, StoreError> {
    let affected = tails_with(store, cluster, topics).await?;
    let rewrite = async |name: String| match store.read_all(&name).await {
        Ok(tail) => match object::without_topics(tail.into(), topics) {
            Ok(rest) => store.write(&name, vec![rest]).await.map(|()| None),
            Err(_) => Ok(Some(name)),
        },
        Err(StoreError::Missing(_)) => Ok(None),
        Err(error) => Err(error),
    };
    let corrupt: Vec<_> =
        stream::iter(affected).map(rewrite).buffered(REWRITTEN_AT_ONCE).try_collect().await?;
    for topic in &with_segments(store, cluster).await? & topics {
        let segments = store.list(&format!("{}/{topic}", names::log_folder(cluster))).await?;
        store.delete(segments.into_iter().map(|segment| segment.name).collect()).await?;
    }
    Ok(corrupt.into_iter().flatten().collect())
}

/// Whether a timeline may have records of these topics.
pub async fn has_records(store: &Store, timeline: &str, topics: &BTreeSet<Uuid>) -> Result<bool, StoreError> {
    // A directory keeps its empty folders.
    for topic in &with_segments(store, timeline).await? & topics {
        if !store.list(&format!("{}/{topic}", names::log_folder(timeline))).await?.is_empty() {
            return Ok(true);
        }
    }
    Ok(!tails_with(store, timeline, topics).await?.is_empty())
}

/// The names of the tails that have runs of these topics, or are corrupt.
async fn tails_with(
    store: &Store,
    cluster: &str,
    topics: &BTreeSet<Uuid>,
) -> Result<Vec<String>, StoreError> {
    let mut tails = store.list(&names::tail_folder(cluster)).await?;
    tails.retain(|tail| names::read_time(&tail.name).is_some());
    let inspect = async |tail: Object| match store.footer(&tail).await {
        Ok(footer) => Ok(footer.runs.iter().any(|run| topics.contains(&run.topic)).then_some(tail.name)),
        Err(StoreError::Missing(_)) => Ok(None),
        Err(StoreError::Corrupt(_)) => Ok(Some(tail.name)),
        Err(error) => Err(error),
    };
    let affected: Vec<_> = stream::iter(tails).map(inspect).buffered(READ_AT_ONCE).try_collect().await?;
    Ok(affected.into_iter().flatten().collect())
}

/// The ids of the topics that have a folder of segments.
pub async fn with_segments(store: &Store, cluster: &str) -> Result<BTreeSet<Uuid>, StoreError> {
    let folders = store.folders(&names::log_folder(cluster)).await?;
    Ok(folders.iter().filter_map(|folder| folder.parse().ok()).collect())
}

/// The ids of all topics that have this name in any archived settings.
pub async fn topics_named(store: &Store, cluster: &str, name: &str) -> Result<BTreeSet<Uuid>, StoreError> {
    let mut all = store.list(&names::settings_folder(cluster)).await?;
    all.retain(|object| names::read_settings_time(&object.name).is_some());
    let find = async |object: Object| match settings::read_object(store, object.name).await {
        Ok(settings) => Ok(settings.topics.iter().find(|topic| topic.name == name).map(|topic| topic.id)),
        Err(StoreError::Missing(_)) => Ok(None),
        Err(error) => Err(error),
    };
    let found: Vec<_> = stream::iter(all).map(find).buffered(READ_AT_ONCE).try_collect().await?;
    Ok(found.into_iter().flatten().collect())
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use bytes::Bytes;
    use chronik_metadata::{Command, MIN_SERVING_LEVEL, MetadataImage};

    use super::*;
    use crate::gc::tails::sweep;
    use crate::schedule::Schedule;
    use crate::{Moment, ObjectBuilder, Run};

    const ERASED: Uuid = Uuid::from_u128(1);
    const OTHER: Uuid = Uuid::from_u128(2);

    fn run(topic: Uuid) -> Run {
        Run {
            topic,
            partition: 0,
            term: 1,
            first: 0,
            end: 1,
            log_start: 0,
            moments: vec![Moment(1, 1)],
            at: 0,
            bytes: 0,
            crc: 0,
        }
    }

    /// A store with a tail of both topics, that tail, and the run of the other topic in it.
    async fn with_tail() -> (Store, Object, Run) {
        let (store, mut tail) = (Store::in_memory(), ObjectBuilder::default());
        tail.push(run(ERASED), vec!["secret".into()]);
        tail.push(run(OTHER), vec!["public".into()]);
        let (pieces, mut runs) = tail.finish();
        store.write(&names::tail("c", 1, 1, 0), pieces).await.unwrap();
        let listed = store.list("c").await.unwrap().remove(0);
        (store, listed, runs.remove(1))
    }

    async fn copies(store: &Store, folder: &str, text: &str) -> usize {
        let mut count = 0;
        for object in store.list(folder).await.unwrap() {
            count +=
                String::from_utf8_lossy(&store.read_all(&object.name).await.unwrap()).matches(text).count();
        }
        count
    }

    #[tokio::test]
    async fn the_records_leave_segments_and_tails_and_readers_of_other_topics_notice_nothing() {
        let (store, tail, other) = with_tail().await;
        for (cluster, topic, text) in
            [("c", ERASED, "secret"), ("c", OTHER, "public"), ("d", ERASED, "secret")]
        {
            store.write_segment(cluster, run(topic), vec![text.into()]).await.unwrap();
        }
        let corrupt = names::tail("c", 2, 1, 0);
        store.write(&corrupt, vec![Bytes::from("no footer")]).await.unwrap();

        assert_eq!(erase(&store, "c", &[ERASED].into()).await.unwrap(), [corrupt]);
        assert_eq!(copies(&store, "c", "secret").await, 0);
        assert_eq!((copies(&store, "c", "public").await, copies(&store, "d", "secret").await), (2, 1));
        assert!(other.is_intact(&store.read(&tail.name, other.range()).await.unwrap()));
        assert_eq!(store.footer(&tail).await.unwrap().runs, [other]);
    }

    #[tokio::test]
    async fn a_sweep_makes_no_segment_of_an_erased_topic() {
        let ((store, ..), mut image) = (with_tail().await, MetadataImage::new());
        image.apply(Command::SetClusterId { cluster_id: "c".into(), level: MIN_SERVING_LEVEL }).unwrap();
        image.apply(Command::EraseTopics { topics: [(ERASED, "a".into())].into() }).unwrap();
        assert_eq!(sweep(&store, "c", 1, &image, Schedule::of(Duration::ZERO), 10).await, Ok(1));
        assert_eq!((copies(&store, "c", "secret").await, copies(&store, "c", "public").await), (0, 1));
    }
}
