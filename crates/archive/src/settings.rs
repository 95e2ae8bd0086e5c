//! The cluster's settings in the archive: what is needed to restore its topics, and their access rules.
//!
//! An object is JSON. From version 2.6 on, its first field is `crc32c`: the checksum of all bytes after that field's comma,
//! in eight hexadecimal digits. Earlier versions ignore the field.
//!
//! Must never: contain a password or an API key. It has what passwords are checked by, as the nodes do.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::group_settings::GroupSettings;
use crate::revocations::Revocations;
use crate::{Object, Store, StoreError, names};
use chronik_acl::{Binding, Protection};
use chronik_metadata::link::Origin;
use chronik_metadata::{CONSUMER_OFFSETS, MetadataImage};
use chronik_quota::Quotas;
use chronik_sasl::Credentials;

/// The beginning of an object that has a checksum.
const CHECKSUM_FIELD: &str = r#"{"crc32c":"#;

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
    /// What a rollback needs beyond the users and ACLs; `None` if the cluster's version did not archive it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub revocations: Option<Revocations>,
    /// The enforcement of logins and ACLs; `None` if the cluster's version did not archive it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub protection: Option<Protection>,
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
            revocations: None,
            protection: None,
        }
    }

    /// The cluster's protection. If it is not archived, users are taken to mean required logins, and ACLs to be enforced.
    pub fn protection(&self) -> Protection {
        self.protection.unwrap_or(Protection {
            requires_login: !self.users.is_empty(),
            enforces_acls: !self.acls.is_empty(),
            ..Protection::default()
        })
    }

    /// The contents of an object with these settings.
    pub fn encode(&self) -> serde_json::Result<Vec<u8>> {
        let json = serde_json::to_vec(self)?;
        let fields = json.strip_prefix(b"{").unwrap_or_default();
        Ok([checksum_field(fields).as_bytes(), fields].concat())
    }

    /// `None` if the object is corrupt.
    fn decode(object: &[u8]) -> Option<Self> {
        if has_checksum(object) {
            let (checksum, fields) = object.split_at(object.iter().position(|byte| *byte == b',')? + 1);
            if checksum != checksum_field(fields).as_bytes() {
                return None;
            }
        }
        serde_json::from_slice(object).ok()
    }
}

fn has_checksum(object: &[u8]) -> bool {
    object.starts_with(CHECKSUM_FIELD.as_bytes())
}

/// The bytes of an object that precede its other `fields`.
fn checksum_field(fields: &[u8]) -> String {
    format!(r#"{CHECKSUM_FIELD}"{:08x}","#, crc32c::crc32c(fields))
}

/// The current value of [`TopicSettings::inherits_from`].
pub fn inherits_from(image: &MetadataImage, topic: Uuid) -> Option<String> {
    let source = |id| Some(image.timelines().source_of_topic(id)?.name.clone());
    source(topic).or_else(|| source(image.topic(CONSUMER_OFFSETS)?.id))
}

/// The object with the settings that a cluster had at `at_ms`, or with its last ones.
pub async fn newest(store: &Store, cluster: &str, at_ms: Option<i64>) -> Result<Option<Object>, StoreError> {
    let is_early = |object: &Object| {
        names::read_settings_time(&object.name).is_some_and(|time| at_ms.is_none_or(|at| time <= at))
    };
    Ok(store.list(&names::settings_folder(cluster)).await?.into_iter().rfind(is_early))
}

/// Reads the settings that a cluster had at `at_ms`, or its last ones. `None`: it was not archived then.
pub async fn read(store: &Store, cluster: &str, at_ms: Option<i64>) -> Result<Option<Settings>, StoreError> {
    let Some(object) = newest(store, cluster, at_ms).await? else { return Ok(None) };
    read_object(store, object.name).await.map(Some)
}

/// Reads the settings in an object.
pub async fn read_object(store: &Store, name: String) -> Result<Settings, StoreError> {
    Settings::decode(&store.read_all(&name).await?).ok_or(StoreError::Corrupt(name))
}

/// Fails if an object is corrupt. Returns whether a checksum proves that it is not.
pub(crate) async fn verify_object(store: &Store, name: &str) -> Result<bool, StoreError> {
    let object = store.read_all(name).await?;
    Settings::decode(&object)
        .map(|_| has_checksum(&object))
        .ok_or_else(|| StoreError::Corrupt(name.to_owned()))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn settings() -> Settings {
        let topic = TopicSettings {
            name: "orders".into(),
            id: Uuid::from_u128(7),
            internal: false,
            partitions: 3,
            replication_factor: 1,
            config: BTreeMap::new(),
            origin: None,
            inherits_from: None,
        };
        Settings { topics: vec![topic], ..Settings::default() }
    }

    #[test]
    fn no_flipped_bit_and_no_truncation_yields_other_settings() {
        let object = settings().encode().unwrap();
        assert_eq!(Settings::decode(&object).unwrap().topics, settings().topics);
        for at in 0..object.len() {
            assert!(Settings::decode(&object[..at]).is_none());
            for bit in 0..8 {
                let mut changed = object.clone();
                changed[at] ^= 1 << bit;
                assert!(Settings::decode(&changed).is_none_or(|read| read.encode().unwrap() == object));
            }
        }
    }

    #[test]
    fn objects_with_and_without_a_checksum_are_read_by_both_versions() {
        let (old, new) = (serde_json::to_vec(&settings()).unwrap(), settings().encode().unwrap());
        assert_eq!(Settings::decode(&old).unwrap().topics, settings().topics);
        assert_eq!(serde_json::from_slice::<Settings>(&new).unwrap().topics, settings().topics);
    }

    #[test]
    fn users_imply_protection_only_where_it_is_not_archived() {
        let old = Settings { users: [("alice".to_owned(), Credentials::default())].into(), ..settings() };
        assert_eq!(old.protection(), Protection { requires_login: true, ..Protection::default() });
        let new = Settings { protection: Some(Protection::default()), ..old };
        assert_eq!(Settings::decode(&new.encode().unwrap()).unwrap().protection(), Protection::default());
    }
}
