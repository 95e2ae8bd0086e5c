//! The consumers that have lost their group's partitions and have not returned. A coordinator recognises them by their
//! connections, which the next coordinator does not have.
//!
//! Must never: grow without bound.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::{MetadataImage, Outcome};

/// For how long an eviction counts without its connection, in milliseconds.
const MAX_AGE_MS: i64 = 24 * 60 * 60 * 1000;
const MAX_EVICTIONS: usize = 1_000;

/// A consumer that was still running after it had missed a deadline. Times are in milliseconds since 1970.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ConsumerEviction {
    /// Its client id.
    pub client_id: String,
    /// Its principal, if it has authenticated.
    pub principal: Option<String>,
    /// The time of its last request to the group.
    pub last_request_ms: i64,
    /// The `max.poll.interval.ms` that it has exceeded; `None` if its session has timed out.
    pub poll_interval_ms: Option<i64>,
    /// When the coordinator recognised it.
    pub recorded_ms: i64,
}

impl ConsumerEviction {
    /// Whether it still counts.
    pub fn is_recent(&self, now_ms: i64) -> bool {
        now_ms.saturating_sub(self.recorded_ms) < MAX_AGE_MS
    }
}

impl MetadataImage {
    /// The evictions, by group.
    pub fn evictions(&self) -> &BTreeMap<String, ConsumerEviction> {
        &self.evictions
    }

    pub(super) fn record_evictions(
        &mut self,
        changes: BTreeMap<String, Option<ConsumerEviction>>,
    ) -> Outcome {
        let all = Arc::make_mut(&mut self.evictions);
        if let Some(now_ms) = changes.values().flatten().map(|it| it.recorded_ms).max() {
            all.retain(|_, it| it.is_recent(now_ms));
        }
        for (group, eviction) in changes {
            all.remove(&group);
            if let Some(eviction) = eviction.filter(|_| all.len() < MAX_EVICTIONS) {
                all.insert(group, eviction);
            }
        }
        Outcome::EvictionsRecorded
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn evictions_are_bounded_and_old_ones_give_way() {
        let at = |recorded_ms| {
            let (client_id, principal, poll_interval_ms) = ("app".into(), None, None);
            Some(ConsumerEviction { client_id, principal, last_request_ms: 0, poll_interval_ms, recorded_ms })
        };
        let mut image = MetadataImage::new();
        image.record_evictions((0..=MAX_EVICTIONS).map(|group| (group.to_string(), at(0))).collect());
        assert_eq!(image.evictions().len(), MAX_EVICTIONS);
        image.record_evictions([("0".into(), None)].into());
        assert!(!image.evictions().contains_key("0"));
        image.record_evictions([("new".into(), at(MAX_AGE_MS))].into());
        assert!(image.evictions().keys().eq(["new"]));
    }
}
