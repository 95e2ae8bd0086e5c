//! The [timelines](chronik_metadata::timelines) in a store: their claims, which of them are related, and which are in use.

use std::collections::BTreeSet;
use std::time::Duration;

use chronik_metadata::MetadataImage;
use chronik_metadata::timelines::{Claim, EarlierTimeline, Fence, owner_of};

use crate::{Object, Store, StoreError, identity, names, settings};

/// How often the metadata leader makes a claim while it has nothing to upload.
pub const HEARTBEAT_INTERVAL: Duration = Duration::from_secs(15);
/// For how long after its last object a timeline counts as in use, in milliseconds.
pub const IN_USE_MS: i64 = 3 * HEARTBEAT_INTERVAL.as_millis() as i64;

/// Lists the claims of a timeline from the number `first` on, in their order, and all its fences.
pub async fn claims(
    store: &Store,
    timeline: &str,
    first: u64,
) -> Result<(Vec<Claim>, BTreeSet<Fence>), StoreError> {
    let listed =
        store.list_after(&names::claim_folder(timeline), &names::before_claim(timeline, first)).await?;
    let all = || listed.iter().map(|object| object.name.as_str());
    Ok((all().filter_map(names::read_claim).collect(), all().filter_map(names::read_fence).collect()))
}

/// The object of the claim that was written last.
pub(crate) async fn newest_claim(store: &Store, timeline: &str) -> Result<Option<Object>, StoreError> {
    let listed = store.list(&names::claim_folder(timeline)).await?.into_iter();
    Ok(listed.filter(|it| names::read_claim(&it.name).is_some()).max_by_key(|it| it.written_ms))
}

/// Deletes the claims before the number `kept`. A copy that lacks one of them also lacks all later ones.
pub async fn delete_claims(store: &Store, timeline: &str, kept: u64) -> Result<(), StoreError> {
    let old = claims(store, timeline, 0).await?.0.into_iter().filter(|claim| claim.number < kept);
    store.delete(old.map(|claim| names::claim(timeline, claim)).collect()).await
}

/// The timelines of all clusters from which something can be restored, and `own`.
pub async fn restorable(store: &Store, own: Option<&str>) -> Result<Vec<String>, StoreError> {
    let mut timelines = Vec::new();
    for name in store.folders("").await? {
        if own == Some(&name) || settings::newest(store, &name, None).await?.is_some() {
            timelines.push(name);
        }
    }
    Ok(timelines)
}

/// The timelines of a cluster, of its original and of their clones, which all have the same marker.
pub async fn related(store: &Store, image: &MetadataImage) -> Result<Vec<String>, StoreError> {
    let mut timelines = Vec::new();
    for name in store.folders("").await? {
        if image.shares_id_with(&name)
            || identity::markers(store, &name).await?.iter().any(|id| image.archive_id() == Some(id))
        {
            timelines.push(name);
        }
    }
    Ok(timelines)
}

/// When a cluster last wrote to the timeline, by the store's clock; 0 if none did. Older versions write no claims.
pub async fn last_write_ms(store: &Store, timeline: &str) -> Result<i64, StoreError> {
    let newest = async |folder: String, time: fn(&Object) -> i64| {
        Ok::<_, StoreError>(store.list(&folder).await?.iter().map(time).max().unwrap_or(0))
    };
    let claim = newest_claim(store, timeline).await?.map_or(0, |claim| claim.written_ms);
    let settings = newest(names::settings_folder(timeline), |object| object.written_ms).await?;
    // An erasure rewrites tails under their names.
    let first_written = |tail: &Object| names::read_time(&tail.name).unwrap_or(0).min(tail.written_ms);
    Ok(claim.max(settings).max(newest(names::tail_folder(timeline), first_written).await?))
}

/// Whether a timeline is abandoned, and no cluster has used it since. `now_ms` is the store's time.
pub async fn is_deletable(store: &Store, earlier: &EarlierTimeline, now_ms: i64) -> Result<bool, StoreError> {
    match earlier.ended_ms {
        Some(ended) if ended + IN_USE_MS <= now_ms => Ok(last_write_ms(store, &earlier.name).await? <= ended),
        _ => Ok(false),
    }
}

/// Deletes a timeline. Its marker and its last claim stay, so that a cluster from an old snapshot does not reuse it.
pub async fn delete(store: &Store, timeline: &str) -> Result<(), StoreError> {
    // The settings go first: without them, no restore begins.
    let folders = [names::settings_folder, names::tail_folder, names::index_folder, names::starts_folder];
    let log = names::log_folder(timeline);
    let mut folders = folders.map(|folder| folder(timeline)).to_vec();
    folders.extend(store.folders(&log).await?.iter().map(|topic| format!("{log}/{topic}")));
    for folder in folders {
        store.delete(store.list(&folder).await?.into_iter().map(|object| object.name).collect()).await?;
    }
    let last = claims(store, timeline, 0).await?.0.last().map_or(0, |claim| claim.number);
    delete_claims(store, timeline, last).await
}

/// A warning if the timeline has ended, and its cluster has written to another one since.
pub async fn successor_warning(store: &Store, timeline: &str) -> Result<Option<String>, StoreError> {
    let mut newest = None;
    for name in store.folders("").await? {
        if name != timeline && owner_of(&name) == owner_of(timeline) {
            newest = newest.max(Some((last_write_ms(store, &name).await?, name)));
        }
    }
    let Some((written_ms, name)) = newest else { return Ok(None) };
    Ok((last_write_ms(store, timeline).await? + IN_USE_MS <= written_ms).then(|| {
        format!(
            "timeline {timeline} has ended, and its cluster has continued in {name}; to restore or follow that \
             one, use --cluster-id {name}"
        )
    }))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn only_an_unused_timeline_is_deleted_and_its_last_claim_stays() {
        let (store, mut earlier) = (Store::in_memory(), EarlierTimeline::default());
        let made = [9, 10].map(|number| Claim { number, node: 1, process: u64::MAX });
        let others = [names::settings("c", 1, None), "c/log/t/0/x".into(), names::settings("c.1", 2, None)];
        for name in made.map(|claim| names::claim("c", claim)).into_iter().chain(others) {
            store.write(&name, Vec::new()).await.unwrap();
        }
        assert_eq!(claims(&store, "c", 10).await.unwrap().0, made[1..]);

        earlier.name = "c".into();
        let last = last_write_ms(&store, "c").await.unwrap();
        let later = last + IN_USE_MS;
        for (ended_ms, now_ms, expected) in [
            (None, later, false),
            (Some(last - 1), later, false),
            (Some(last), last, false),
            (Some(last), later, true),
        ] {
            earlier.ended_ms = ended_ms;
            assert_eq!(is_deletable(&store, &earlier, now_ms).await, Ok(expected));
        }

        delete(&store, "c").await.unwrap();
        let left: Vec<_> = store.list("c").await.unwrap().into_iter().map(|object| object.name).collect();
        assert_eq!(left, [names::claim("c", made[1])]);
        assert_eq!(restorable(&store, None).await.unwrap(), ["c.1"]);
    }
}
