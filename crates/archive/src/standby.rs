//! Compares the topics of a standby with the archived settings of the cluster that it follows.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;

use uuid::Uuid;

use crate::settings::TopicSettings;
use chronik_metadata::link::LinkChange;
use chronik_metadata::{Command, MetadataImage, Topic};

/// The topics that follow, by the id that they have in the cluster that is followed.
pub fn followed<'i>(image: &'i MetadataImage, cluster: &str) -> HashMap<Uuid, &'i Topic> {
    let follows = |topic: &'i Arc<Topic>| {
        let from = topic.partitions.first()?.restoring.as_ref()?;
        (from.follows && from.cluster == cluster).then_some((from.topic, &**topic))
    };
    image.topics().filter_map(follows).collect()
}

/// What makes a topic like the one that it follows; `None` if it is.
pub fn alteration(own: &Topic, theirs: &TopicSettings) -> Option<Command> {
    let gone = own.config.keys().filter(|name| !theirs.config.contains_key(*name));
    let other = theirs.config.iter().filter(|(name, value)| own.config.get(*name) != Some(*value));
    let changes = gone
        .map(|name| (name.clone(), None))
        .chain(other.map(|(name, value)| (name.clone(), Some(value.clone()))));
    let (changes, total) = (changes.collect::<BTreeMap<_, _>>(), theirs.partitions);
    let is_same = changes.is_empty() && total as usize <= own.partitions.len();
    let total = total.max(own.partitions.len() as i32);
    (!is_same).then(|| Command::AlterTopic { topic: own.id, total, changes, unavailable: BTreeSet::new() })
}

/// What gives a linked topic the origin of the one that it follows; `None` if it has that, or is not linked.
pub fn origin_change(image: &MetadataImage, own: &Topic, theirs: &TopicSettings) -> Option<Command> {
    (image.linked(&own.id)?.origin() != theirs.origin)
        .then(|| LinkChange::FollowOrigin(own.id, theirs.origin.clone()).into())
}
