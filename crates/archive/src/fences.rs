//! The fences with which a promoted standby stops its primary, and the evidence that the primary still runs.
//!
//! Must never: count a fence as a write of the primary.

use std::collections::BTreeSet;

use chronik_metadata::timelines::{Fence, owner_of};

use crate::timelines::{claims, last_write_ms, newest_claim};
use crate::{Object, Store, StoreError, names};

/// Lists the fences of a timeline.
pub async fn list(store: &Store, timeline: &str) -> Result<BTreeSet<Fence>, StoreError> {
    Ok(claims(store, timeline, u64::MAX).await?.1)
}

/// A primary, as the store shows it to its standby.
#[derive(Debug)]
pub struct Primary {
    /// All its timelines. It may have left the one that the standby follows, and a rollback may bring it back to any.
    timelines: Vec<String>,
    newest_claim: Option<Object>,
    /// When it last showed that it runs, by the store's clock; 0 if it never did.
    pub last_write_ms: i64,
}

/// Why a primary may never read a fence that is in the store.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum UnreadFence {
    /// Its last claim names no store.
    #[error("the primary runs a version that reads no fences")]
    OldVersion,
    /// The standby may follow a replica of the primary's bucket.
    #[error("the primary reads {0}, which has the fence only if it is this store or is replicated from it")]
    OtherStore(String),
}

impl Primary {
    /// Looks up the cluster that has written the `followed` timeline.
    pub async fn find(store: &Store, followed: &str) -> Result<Self, StoreError> {
        let mut timelines = store.folders("").await?;
        timelines.retain(|name| owner_of(name) == owner_of(followed));
        let mut all = Vec::new();
        for timeline in &timelines {
            all.extend(newest_claim(store, timeline).await?);
        }
        let newest_claim = all.into_iter().max_by_key(|claim| claim.written_ms);
        let last_write_ms = match &newest_claim {
            Some(claim) => claim.written_ms,
            None => last_write_ms(store, followed).await?,
        };
        Ok(Self { timelines, newest_claim, last_write_ms })
    }

    /// Leaves the fence in all its timelines. Returns why the primary may not read it.
    pub async fn fence(&self, store: &Store, fence: &Fence) -> Result<Option<UnreadFence>, StoreError> {
        if self.timelines.is_empty() {
            return Err(StoreError::Missing("the primary's timeline".to_owned()));
        }
        for timeline in &self.timelines {
            store.write(&names::fence(timeline, fence), Vec::new()).await?;
        }
        self.unread_fence(store).await
    }

    /// Why the primary may not read a fence in this store.
    pub async fn unread_fence(&self, store: &Store) -> Result<Option<UnreadFence>, StoreError> {
        let Some(claim) = self.newest_claim.as_ref().filter(|claim| claim.size > 0) else {
            return Ok(Some(UnreadFence::OldVersion));
        };
        let theirs = String::from_utf8_lossy(&store.read_all(&claim.name).await?).into_owned();
        Ok((theirs != store.name()).then_some(UnreadFence::OtherStore(theirs)))
    }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use chronik_metadata::timelines::Claim;

    use super::*;

    #[tokio::test]
    async fn a_fence_is_left_in_every_timeline_of_the_primary_and_in_none_of_its_clone() {
        let (store, fence) = (Store::in_memory(), Fence { standby: "s-1".into(), id: 7 });
        assert!(Primary::find(&store, "c").await.unwrap().fence(&store, &fence).await.is_err());
        let claim = |timeline| names::claim(timeline, Claim { number: 1, node: 1, process: 1 });
        for timeline in ["c.1", "c.clone-2"] {
            store.write(&names::marker(timeline, "m"), Vec::new()).await.unwrap();
        }
        for (content, expected) in [
            ("", Some(UnreadFence::OldVersion)),
            ("s3 far", Some(UnreadFence::OtherStore("s3 far".into()))),
            (store.name(), None),
        ] {
            store.write(&claim("c"), vec![Bytes::from(content.to_owned())]).await.unwrap();
            assert_eq!(Primary::find(&store, "c").await.unwrap().fence(&store, &fence).await, Ok(expected));
        }
        for (timeline, count) in [("c", 1), ("c.1", 1), ("c.clone-2", 0)] {
            assert_eq!(
                list(&store, timeline).await.unwrap().iter().filter(|it| **it == fence).count(),
                count
            );
        }
        assert_eq!(last_write_ms(&store, "c.1").await, Ok(0));
    }
}
