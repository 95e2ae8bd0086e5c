//! The cluster's settings in the archive: what is needed to restore its topics, and their access rules.
//!
//! Must never: contain a password or an API key. It has what passwords are checked by, as the nodes do.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::group_settings::GroupSettings;
use crate::{Store, StoreError, names};
use chronik_acl::Binding;
use chronik_metadata::link::Origin;
use chronik_metadata::{CONSUMER_OFFSETS, MetadataImage};
use chronik_quota::Quotas;
use chronik_sasl::Credentials;

/// The settings of a cluster at some time.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Settings {
    /// All topics, including internal ones.
    pub topics: Vec<TopicSettings>,
    /// The SCRAM credentials, by user name.
    pub users: BTreeMap<String, Credentials>,
    /// The ACLs.
    pub acls: Vec<Binding>,
    /// The client quotas.
    pub quotas: Quotas,
    /// The settings of groups; `None` if the cluster's version did not archive them.
    #[serde(default)]
    pub groups: Option<GroupSettings>,
}

/// The settings of a topic.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct TopicSettings {
    /// The topic's name.
    pub name: String,
    /// The topic's id, which names its folder in the archive.
    pub id: Uuid,
    /// Whether it is one of the brokers' own topics.
    pub internal: bool,
    /// The partition count.
    pub partitions: i32,
    /// The number of replicas of each partition.
    pub replication_factor: i16,
    /// With what the topic has from all brokers: another cluster must not delete records that this one keeps.
    pub config: BTreeMap<String, String>,
    /// Where it is copied from, if it is a linked topic.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub origin: Option<Origin>,
    /// An earlier timeline, while segments of the topic or of the group offsets are only there.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub inherits_from: Option<String>,
}

impl Settings {
    /// The settings in this metadata.
    pub fn of(image: &MetadataImage) -> Self {
        let topics = image.topics().map(|topic| TopicSettings {
            name: topic.name.clone(),
            id: topic.id,
            internal: topic.internal,
            partitions: topic.partitions.len() as i32,
            replication_factor: topic.replication_factor(),
            config: image.broker_settings().with_inherited(topic),
            origin: image.linked(&topic.id).and_then(|linked| linked.origin()),
            inherits_from: inherits_from(image, topic.id),
        });
        Self {
            topics: topics.collect(),
            users: image.users().clone(),
            acls: image.acls().iter().cloned().collect(),
            quotas: Quotas::clone(image.quotas()),
            groups: Some(image.group_configs().clone()),
        }
    }
}

/// The current value of [`TopicSettings::inherits_from`].
pub fn inherits_from(image: &MetadataImage, topic: Uuid) -> Option<String> {
    let source = |id| Some(image.timelines().source_of_topic(id)?.name.clone());
    source(topic).or_else(|| source(image.topic(CONSUMER_OFFSETS)?.id))
}

/// The name of the settings that a cluster had at `at_ms`, or of its last ones.
pub async fn newest(store: &Store, cluster: &str, at_ms: Option<i64>) -> Result<Option<String>, StoreError> {
    let is_early =
        |name: &String| names::read_settings_time(name).is_some_and(|time| at_ms.is_none_or(|at| time <= at));
    let all = store.list(&names::settings_folder(cluster)).await?;
    Ok(all.into_iter().map(|object| object.name).rfind(is_early))
}

/// Reads the settings that a cluster had at `at_ms`, or its last ones. `None`: it was not archived then.
pub async fn read(store: &Store, cluster: &str, at_ms: Option<i64>) -> Result<Option<Settings>, StoreError> {
    let Some(name) = newest(store, cluster, at_ms).await? else { return Ok(None) };
    read_object(store, name).await.map(Some)
}

/// Reads the settings in an object.
pub async fn read_object(store: &Store, name: String) -> Result<Settings, StoreError> {
    serde_json::from_slice(&store.read_all(&name).await?).map_err(|_| StoreError::Corrupt(name))
}
