//! Tracks changes of the topics' retention, so that a leader can tell whether it was shortened.
//!
//! The *baseline* of a partition is the longest retention that it has had since retention last deleted from
//! it. The leader stores the baseline in the partition's log. This module covers the time until then.
//!
//! Must never: guess the baseline of records that were written before this node started.

use std::collections::HashMap;
use std::sync::Arc;

use uuid::Uuid;

use chronik_log::Retention;
use chronik_metadata::{MetadataImage, TopicDefaults};
use chronik_node::base::context::Context;
use chronik_node::base::expiry::ExpiryRule;
use chronik_raft::GroupId;

/// What this node has seen of the retention settings.
#[derive(Default)]
pub struct Baselines {
    /// The metadata and the defaults that were seen last.
    seen: Option<(Arc<MetadataImage>, TopicDefaults)>,
    /// The retention and the number of partitions of each topic.
    topics: HashMap<Uuid, (Retention, usize)>,
    /// The baselines that count for partitions whose log has none.
    pub(super) unstored: HashMap<GroupId, Retention>,
    /// The partitions whose retention has changed since they were checked, with its longest new value.
    pub(super) changed: HashMap<GroupId, Retention>,
}

impl Baselines {
    /// Begins with the topics that exist at the start, whose earlier retention is unknown.
    pub(crate) fn new(context: &Context) -> Self {
        let mut baselines = Self::default();
        baselines.observe(context);
        baselines
    }

    /// Catches up with the metadata. It runs after every change, so it visits only the affected topics.
    pub fn observe(&mut self, context: &Context) {
        let (image, defaults) = (context.metadata.image(), context.topic_defaults());
        let seen = self.seen.replace((image.clone(), defaults.clone()));
        let with_same_defaults = seen.as_ref().filter(|(_, earlier)| *earlier == defaults);
        let affected: Vec<_> =
            match with_same_defaults.and_then(|(earlier, _)| image.topics_changed_since(earlier)) {
                Some(changed) => changed.iter().filter_map(|id| image.topic_by_id(id)).collect(),
                None => image.topics().collect(),
            };
        for topic in affected {
            let retention = ExpiryRule::of(topic, &defaults).retention;
            let before = self.topics.insert(topic.id, (retention, topic.partitions.len()));
            let (earlier, count) = before.unwrap_or((retention, 0));
            let groups = topic.partitions.iter().map(|partition| partition.group);
            if earlier != retention {
                for group in groups.clone().take(count) {
                    let baseline = self.unstored.entry(group).or_insert(earlier);
                    *baseline = baseline.longest(retention);
                    let longest = self.changed.entry(group).or_insert(retention);
                    *longest = longest.longest(retention);
                }
            }
            for group in groups.skip(count) {
                if seen.is_some()
                    && context.partitions.get(group).is_none_or(|partition| partition.bounds().1 == 0)
                {
                    self.unstored.insert(group, retention);
                }
            }
        }
    }

    /// Forgets deleted topics.
    pub(super) fn prune(&mut self, context: &Context) {
        let image = context.metadata.image();
        self.topics.retain(|topic, _| image.topic_by_id(topic).is_some());
        self.unstored.retain(|group, _| image.partition(*group).is_some());
    }
}
