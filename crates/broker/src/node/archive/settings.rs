//! The cluster's settings in the archive: what is needed to restore its topics, and who may do what with them.
//!
//! Must never: contain a password or an API key. It has what passwords are checked by, as the nodes do.

use std::collections::BTreeMap;

use bytes::Bytes;
use serde::{Deserialize, Serialize};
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

/// How long settings count in the store, in milliseconds, before they are written again though they are the same: older ones are
/// deleted one day.
const COUNT_MS: i64 = 24 * 60 * 60 * 1000;

/// The settings that were archived last, and when, in milliseconds since 1970.
pub(super) struct Written(i64, Vec<u8>);

impl Archive {
    /// Archives the settings if this node leads the metadata, and they have changed since it last did or a day has passed.
    pub(super) async fn archive_settings(
        &self,
        store: &Store,
        cluster: &str,
        last: &mut Option<Written>,
    ) -> Result<(), StoreError> {
        if self.core.metadata.leader() != Some(self.core.id()) {
            *last = None;
            return Ok(());
        }
        let settings = Settings::of(&self.core.metadata.image());
        let settings = serde_json::to_vec(&settings).map_err(|e| StoreError::Refused(e.to_string()))?;
        let now_ms = now_ms();
        if last.as_ref().is_none_or(|last| last.1 != settings || now_ms - last.0 >= COUNT_MS) {
            store.write(&names::settings(cluster, now_ms), vec![Bytes::from(settings.clone())]).await?;
            *last = Some(Written(now_ms, settings));
        }
        Ok(())
    }
}

/// Reads the settings that a cluster had at `at_ms`, or its last ones. `None`: it was not archived then.
pub(super) async fn read(
    store: &Store,
    cluster: &str,
    at_ms: Option<i64>,
) -> Result<Option<Settings>, StoreError> {
    let is_early = |name: &str| at_ms.is_none_or(|at| names::read_time(name).is_some_and(|time| time <= at));
    let all = store.list(&names::settings_folder(cluster)).await?;
    let Some(found) = all.into_iter().rfind(|object| is_early(&object.name)) else { return Ok(None) };
    let settings = store.read_all(&found.name).await?;
    serde_json::from_slice(&settings).map(Some).map_err(|_| StoreError::Damaged(found.name))
}
