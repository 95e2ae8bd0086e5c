//! Decides which records retention deletes. Retention, its previews and undeletion all use this decision.
//!
//! Must never: change a partition.

use std::ops::Range;
use std::time::Duration;

use tokio::time::{Instant, timeout_at};

use crate::base::context::Context;
use chronik_log::Retention;
use chronik_metadata::{Topic, TopicDefaults, retention_bytes, retention_ms, segment_ms};
use chronik_partition::{Checked, Expired, LivePartition, ReadError};

/// How long a preview reads one partition. After that it reports the most that retention may delete.
const PREVIEW_TIME: Duration = Duration::from_secs(2);
/// A record outlives its retention time by at most that time divided by this, or by `segment.ms`.
const DELAY_DIVISOR: u64 = 10;
/// A link has lost its source if it has had no response since an earlier retention check, and for this long.
const SOURCE_TIMEOUT: Duration = Duration::from_secs(10);

/// The settings that decide which records have expired.
#[derive(Debug, Clone, Copy)]
pub struct ExpiryRule {
    /// The limits on the age and the size of a partition's records.
    pub retention: Retention,
    segment_ms: u64,
}

impl ExpiryRule {
    /// Reads the rule from the topic's settings, and from `defaults` where it has none.
    pub fn of(topic: &Topic, defaults: &TopicDefaults) -> Self {
        let retention =
            Retention { ms: retention_ms(topic, defaults), bytes: retention_bytes(topic, defaults) };
        Self { retention, segment_ms: segment_ms(topic, defaults) }
    }

    /// How long an expired record may wait for the others in its index interval, in ms.
    pub fn delay_ms(self) -> u64 {
        self.segment_ms.min(self.retention.ms.unwrap_or(0) / DELAY_DIVISOR)
    }
}

impl Context {
    /// The retention that applies to the partitions of this topic that this node leads.
    pub fn retention(&self, topic: &Topic) -> Retention {
        ExpiryRule::of(topic, &self.topic_defaults()).retention
    }

    /// The rule for one partition of `topic`.
    pub fn expiry_rule(
        &self,
        partition: &LivePartition,
        topic: &Topic,
        defaults: &TopicDefaults,
    ) -> ExpiryRule {
        let mut rule = ExpiryRule::of(topic, defaults);
        if self.metadata.image().is_linked(partition.id()) {
            // A link leaves a limit unset if the default here equals the source's. That default may have been
            // lowered since the link last copied the settings.
            let longest = rule.retention.longest(partition.baseline().unwrap_or_default());
            if !topic.config.contains_key("retention.ms") {
                rule.retention.ms = longest.ms;
            }
            if !topic.config.contains_key("retention.bytes") {
                rule.retention.bytes = longest.bytes;
            }
        }
        rule
    }

    /// The log start offset that retention sets at `now_ms` under the settings of `topic`.
    pub async fn expired(&self, partition: &LivePartition, topic: &Topic, now_ms: i64) -> i64 {
        let defaults = &self.topic_defaults();
        let (rule, start) = (self.expiry_rule(partition, topic, defaults), partition.bounds().0);
        if self.follows_source(partition, topic, defaults) {
            return start;
        }
        self.find_expired(partition, start..i64::MAX, rule, now_ms, PREVIEW_TIME).await.at_most
    }

    /// The first offset that retention would keep if the deleted records were undeleted.
    pub async fn first_unexpired(
        &self,
        partition: &LivePartition,
        topic: &Topic,
        defaults: &TopicDefaults,
        now_ms: i64,
    ) -> i64 {
        let rule = self.expiry_rule(partition, topic, defaults);
        self.find_expired(partition, partition.first_kept()..i64::MAX, rule, now_ms, PREVIEW_TIME).await.below
    }

    /// Whether the source of a link decides alone which records are deleted. It does as long as it responds,
    /// unless the copy has been given a shorter retention.
    pub fn follows_source(&self, partition: &LivePartition, topic: &Topic, defaults: &TopicDefaults) -> bool {
        let image = self.metadata.image();
        let Some(linked) = image.linked(&topic.id) else { return false };
        let (name, partitions, config) = (topic.name.clone(), Vec::new(), linked.settings.clone());
        let at_source = ExpiryRule::of(&Topic { name, partitions, config, ..*topic }, defaults).retention;
        partition.source_silence() < SOURCE_TIMEOUT
            && !ExpiryRule::of(topic, defaults).retention.is_shorter_than(&at_source)
    }

    /// Finds the records in `offsets` that have expired at `now_ms`. Reads the log for at most about `time`.
    pub async fn find_expired(
        &self,
        partition: &LivePartition,
        offsets: Range<i64>,
        rule: ExpiryRule,
        now_ms: i64,
        time: Duration,
    ) -> Expired {
        let by_index = |retention| {
            partition.expired_from(offsets.start, retention, now_ms).min(offsets.end).max(offsets.start)
        };
        let deadline = Instant::now() + time / 2;
        let found =
            partition.find_expired(offsets.clone(), rule.retention, rule.delay_ms(), now_ms, deadline).await;
        let Some(oldest_kept) = rule.retention.oldest_kept(now_ms) else { return found };
        // Batch headers that no leader has validated may understate the newest timestamp.
        let surplus = by_index(Retention { ms: None, ..rule.retention }).min(found.below);
        let deadline = Instant::now() + time / 2;
        let checked = partition.check_age(surplus..found.below, oldest_kept, deadline);
        let timed_out = |_| Err(ReadError::Unavailable("the read timed out".to_owned()));
        match timeout_at(deadline + time / 2, checked).await.unwrap_or_else(timed_out) {
            Ok(Checked::AllOlder) => found,
            Ok(Checked::NewerAt(below)) => Expired { below, error: None, at_most: below },
            Ok(Checked::Below(below)) => Expired { below, ..found },
            Err(error) => Expired { below: surplus, error: Some(error), ..found },
        }
    }
}
