//! Keeps track of the topics that meet a condition, so that a watcher of the metadata visits only the changed ones.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use uuid::Uuid;

use crate::broker::{Broker, BrokerId};
use crate::change_log::ChangeLog;
use crate::image::{MetadataImage, Topic};

/// The topics that met a condition in the last image. It keeps none of that image's topics in memory.
#[derive(Debug, Default)]
pub struct TopicSelection {
    brokers: Arc<BTreeMap<BrokerId, Broker>>,
    change_log: ChangeLog<Uuid>,
    selected: BTreeSet<Uuid>,
}

impl TopicSelection {
    /// Returns the topics that match, in order of id. `matches` must be the same in every call, and may depend only on
    /// the topic and the brokers.
    pub fn update<'a>(
        &mut self,
        image: &'a MetadataImage,
        matches: impl Fn(&Topic) -> bool,
    ) -> Vec<&'a Topic> {
        let changed = image.change_log.since(&self.change_log).filter(|_| self.brokers == image.brokers);
        let changed = changed.unwrap_or_else(|| {
            self.selected.clear();
            image.topics().map(|topic| topic.id).collect()
        });
        for id in changed {
            if image.topic_by_id(&id).is_some_and(|topic| matches(topic)) {
                self.selected.insert(id);
            } else {
                self.selected.remove(&id);
            }
        }
        (self.brokers, self.change_log) = (image.brokers.clone(), image.change_log.clone());
        self.selected.iter().filter_map(|id| image.topic_by_id(id)).map(AsRef::as_ref).collect()
    }
}
