//! Translates between the topic ids in requests about offsets, and the names that ACLs and the coordinator use.
//!
//! Must never: let a later topic with the same name pass for the topic that the client named.

use std::collections::HashMap;

use kafka_protocol::messages::TopicName;
use uuid::Uuid;

use super::{
    super::{backend::Backend, schema::topic_id},
    text,
};

/// The ids in one request, by the name of their topic; `None` if its version has names.
pub(super) struct TopicIds(Option<HashMap<TopicName, Uuid>>);

impl TopicIds {
    pub(super) fn new(has_ids: bool) -> Self {
        Self(has_ids.then(HashMap::new))
    }

    /// Replaces an [id in a request](topic_id) by the topic's name. Returns `false` if no topic has the id.
    pub(super) fn resolve(&mut self, node: &impl Backend, name: &mut TopicName) -> bool {
        let Some(ids) = &mut self.0 else { return true };
        let topic = topic_id::from_name(name.as_bytes()).and_then(|id| node.topic_by_id(id));
        let Some(topic) = topic else { return false };
        *name = TopicName(text(&*topic.name));
        ids.insert(name.clone(), topic.id);
        true
    }

    /// Returns the id that was resolved to this name.
    pub(super) fn get(&self, name: &TopicName) -> Option<Uuid> {
        self.0.as_ref()?.get(name).copied()
    }

    /// Replaces a name in a response by the id. Returns `false` if the topic has been deleted meanwhile.
    pub(super) fn restore(&self, node: &impl Backend, name: &mut TopicName) -> bool {
        let Some(ids) = &self.0 else { return true };
        let current = node.topic(name).map(|topic| topic.id);
        let Some(id) = ids.get(name).copied().or(current) else { return false };
        *name = topic_id::to_name(id);
        current == Some(id)
    }
}
