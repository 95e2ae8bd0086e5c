//! The cluster's settings in the archive: what is needed to restore its topics, and their access rules.
//!
//! Must never: contain a password or an API key. It has what passwords are checked by, as the nodes do.

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use tokio::time::Instant;
use uuid::Uuid;

use super::Archive;
use chronik_acl::Binding;
use chronik_archive::{Store, StoreError, names};
use chronik_cluster::now_ms;
use chronik_metadata::MetadataImage;
use chronik_quota::Quotas;
use chronik_sasl::Credentials;

/// The settings of a cluster at some time.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(super) struct Settings {
    pub(super) topics: Vec<TopicSettings>,
    pub(super) users: BTreeMap<String, Credentials>,
    pub(super) acls: Vec<Binding>,
    pub(super) quotas: Quotas,
}

/// The settings of a topic.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct TopicSettings {
    pub(super) name: String,
    pub(super) id: Uuid,
    pub(super) internal: bool,
    pub(super) partitions: i32,
    pub(super) replication_factor: i16,
    /// With what the topic has from all brokers: another cluster must not delete records that this one keeps.
    pub(super) config: BTreeMap<String, String>,
}

impl Settings {
    pub(super) fn of(image: &MetadataImage) -> Self {
        let topics = image.topics().map(|topic| TopicSettings {
            name: topic.name.clone(),
            id: topic.id,
            internal: topic.internal,
            partitions: topic.partitions.len() as i32,
            replication_factor: topic.replication_factor(),
            config: image.broker_settings().with_inherited(topic),
        });
        Self {
            topics: topics.collect(),
            users: image.users().clone(),
            acls: image.acls().iter().cloned().collect(),
            quotas: Quotas::clone(image.quotas()),
        }
    }
}

/// How often the leader checks that its settings are the newest in the store. A deposed leader may have written after it, and the
/// object may be lost.
const CHECKED: Duration = Duration::from_secs(30);
/// How long the leader waits for the confirmation that its metadata is current.
const TIMEOUT: Duration = Duration::from_secs(2);

/// The settings that this node has archived last.
pub(super) struct ArchivedSettings {
    name: String,
    json: Vec<u8>,
    checked: Instant,
}

impl Archive {
    /// Archives the settings if this node leads the metadata, unless the newest ones in the store are those that it wrote last.
    pub(super) async fn archive_settings(
        &self,
        store: &Store,
        cluster: &str,
        last: &mut Option<ArchivedSettings>,
    ) -> Result<(), StoreError> {
        if self.context.metadata.leader() != Some(self.context.id()) {
            *last = None;
            return Ok(());
        }
        let current = || {
            serde_json::to_vec(&Settings::of(&self.context.metadata.image()))
                .map_err(|e| StoreError::Refused(e.to_string()))
        };
        let json = current()?;
        let same = last.as_mut().filter(|last| last.json == json);
        if same.as_ref().is_some_and(|same| same.checked.elapsed() < CHECKED) {
            return Ok(());
        }
        let newest = newest(store, cluster, None).await?;
        if let Some(same) = same.filter(|same| newest.as_ref() == Some(&same.name)) {
            same.checked = Instant::now();
        } else if self.context.metadata.catch_up(TIMEOUT).await.is_ok() {
            let (json, name) = (current()?, names::settings(cluster, now_ms(), newest.as_deref()));
            // If the upload fails, the object may be there all the same.
            *last = None;
            store.write(&name, vec![Bytes::from(json.clone())]).await?;
            *last = Some(ArchivedSettings { name, json, checked: Instant::now() });
        }
        Ok(())
    }
}

/// The name of the settings that a cluster had at `at_ms`, or of its last ones.
pub(super) async fn newest(
    store: &Store,
    cluster: &str,
    at_ms: Option<i64>,
) -> Result<Option<String>, StoreError> {
    let is_early =
        |name: &String| names::read_settings_time(name).is_some_and(|time| at_ms.is_none_or(|at| time <= at));
    let all = store.list(&names::settings_folder(cluster)).await?;
    Ok(all.into_iter().map(|object| object.name).rfind(is_early))
}

/// Reads the settings that a cluster had at `at_ms`, or its last ones. `None`: it was not archived then.
pub(super) async fn read(
    store: &Store,
    cluster: &str,
    at_ms: Option<i64>,
) -> Result<Option<Settings>, StoreError> {
    let Some(name) = newest(store, cluster, at_ms).await? else { return Ok(None) };
    read_object(store, name).await.map(Some)
}

/// Reads the settings in an object.
pub(super) async fn read_object(store: &Store, name: String) -> Result<Settings, StoreError> {
    serde_json::from_slice(&store.read_all(&name).await?).map_err(|_| StoreError::Damaged(name))
}
