//! Permanently deleted topics, and the erasure of their bytes from the brokers' disks and the archive.
//!
//! The progress is in the metadata, so a broker that is down erases its disk when it returns. A disk can go back
//! in time, so a finished erasure is repeated when a broker is renewed, and when an operator requests it again.
//!
//! Must never: erase a topic that exists, or forget an erasure that is not finished.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::broker::BrokerId;
use super::command::Outcome;
use super::error::MetadataError;
use super::image::MetadataImage;
use super::level::{EXPIRY_LEVEL, SAFEGUARD_LEVEL};

/// How many permanently deleted topics are remembered, and how many erasures can be unfinished.
pub(super) const MAX_TOMBSTONES: usize = 1_000;

/// A permanently deleted topic.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct TopicTombstone {
    /// Its id.
    pub id: Uuid,
    /// The name that it had.
    pub name: String,
    /// Present once an operator has requested its erasure.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub erasure: Option<Erasure>,
}

/// The progress of a topic's erasure.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Erasure {
    /// The brokers that have not confirmed it. All are included at first, because replicas may have moved.
    pub brokers: BTreeSet<BrokerId>,
    /// Whether the archive is erased too. It comes last, when no broker can upload the topic's records any more.
    pub is_finished: bool,
    /// The places that could not be erased, in words.
    pub unverified: BTreeSet<String>,
}

impl TopicTombstone {
    fn unfinished(&self) -> Option<&Erasure> {
        self.erasure.as_ref().filter(|erasure| !erasure.is_finished)
    }
}

impl MetadataImage {
    /// The topics that were deleted permanently most recently, oldest first.
    pub fn tombstones(&self) -> &[TopicTombstone] {
        &self.tombstones
    }

    /// The ids of the topics whose erasure was requested, whether or not it is finished.
    pub fn erased_topics(&self) -> BTreeSet<Uuid> {
        self.tombstones.iter().filter(|topic| topic.erasure.is_some()).map(|topic| topic.id).collect()
    }

    /// The erasures that are not finished, with the ids of their topics.
    pub fn unfinished_erasures(&self) -> impl Iterator<Item = (Uuid, &Erasure)> {
        self.tombstones.iter().filter_map(|topic| Some((topic.id, topic.unfinished()?)))
    }

    /// Remembers a topic that has just been deleted permanently.
    pub(super) fn add_tombstone(&mut self, id: Uuid, name: String, erasure: Option<Erasure>) {
        if self.level < EXPIRY_LEVEL {
            return;
        }
        let all = Arc::make_mut(&mut self.tombstones);
        all.retain(|topic| topic.id != id);
        all.push(TopicTombstone { id, name, erasure });
        if all.len() > MAX_TOMBSTONES
            && let Some(oldest) = all.iter().position(|topic| topic.unfinished().is_none())
        {
            all.remove(oldest);
        }
    }

    pub(super) fn erase_topics(
        &mut self,
        mut topics: BTreeMap<Uuid, String>,
    ) -> Result<Outcome, MetadataError> {
        topics.keys().try_for_each(|id| self.check_erasable(*id))?;
        for topic in self.tombstones.iter() {
            let is_ignored = |erasure: &Erasure| {
                !erasure.is_finished || (self.level < SAFEGUARD_LEVEL && erasure.unverified.is_empty())
            };
            if topic.erasure.as_ref().is_some_and(is_ignored) {
                topics.remove(&topic.id);
            }
        }
        if self.unfinished_erasures().count() + topics.len() > MAX_TOMBSTONES {
            let reason = format!(
                "at most {MAX_TOMBSTONES} topics can wait for their erasure; start or remove the nodes that are down"
            );
            return Err(MetadataError::LimitReached { reason });
        }
        for (id, name) in topics {
            self.take_deleted(&id);
            let erasure = Erasure { brokers: self.brokers.keys().copied().collect(), ..Erasure::default() };
            self.add_tombstone(id, name, Some(erasure));
        }
        Ok(Outcome::ErasureChanged)
    }

    /// Discards the confirmations of a broker whose disk may have returned to a time before them.
    pub(super) fn reopen_erasures(&mut self, broker: BrokerId) {
        for erasure in Arc::make_mut(&mut self.tombstones).iter_mut().filter_map(|it| it.erasure.as_mut()) {
            erasure.brokers.insert(broker);
            erasure.is_finished = false;
        }
    }

    fn check_erasable(&self, id: Uuid) -> Result<(), MetadataError> {
        let mut restores = self.restores().filter_map(|group| self.partition(group));
        let reason = if let Some(topic) = self.topic_by_id(&id) {
            format!("topic '{}' exists; delete it first", topic.name)
        } else if let Some((copy, ..)) =
            restores.find(|(.., partition)| partition.restoring.as_ref().is_some_and(|from| from.topic == id))
        {
            format!("topic '{}' is being restored from these records; wait for that, or delete it", copy.name)
        } else {
            return Ok(());
        };
        Err(MetadataError::InvalidRequest { reason })
    }

    pub(super) fn confirm_erasure(
        &mut self,
        topics: &BTreeSet<Uuid>,
        broker: Option<BrokerId>,
        unverified: Option<&str>,
    ) -> Outcome {
        let named = Arc::make_mut(&mut self.tombstones).iter_mut().filter(|topic| topics.contains(&topic.id));
        for erasure in named.filter_map(|topic| topic.erasure.as_mut()).filter(|erasure| !erasure.is_finished)
        {
            if let Some(broker) = broker {
                erasure.brokers.remove(&broker);
            } else if erasure.brokers.iter().all(|broker| !self.brokers.contains_key(broker)) {
                erasure.is_finished = true;
                let removed = std::mem::take(&mut erasure.brokers).into_iter();
                erasure.unverified.extend(
                    removed.map(|id| format!("node {id} left the cluster before it erased its disk")),
                );
            }
            erasure.unverified.extend(unverified.map(str::to_owned));
        }
        Outcome::ErasureChanged
    }
}
