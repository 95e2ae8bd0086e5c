//! The revocations and erasures that a cluster made after a snapshot, which a rollback to that snapshot repeats.
//!
//! Must never: apply settings that are older than the snapshot, or contain the secret of an API key.

use std::collections::{BTreeMap, BTreeSet};

use chronik_metadata::timelines::owner_of;
use chronik_metadata::{AdminKey, Command, FIRST_KEY, MetadataImage};
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::access::{self, Way};
use crate::settings::{self, Settings};
use crate::{Object, Store, StoreError};

/// The part of the archived settings that only a rollback reads.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Revocations {
    /// The term and index of the last entry of the metadata log that the settings reflect.
    position: (u64, u64),
    /// The ids of the API keys that are not revoked.
    valid_keys: BTreeSet<String>,
    /// The names of the purged topics, by id.
    erased_topics: BTreeMap<Uuid, String>,
}

impl Revocations {
    /// Those of the metadata at this position of its log.
    pub fn of(image: &MetadataImage, position: (u64, u64)) -> Self {
        let erased = image.tombstones().iter().filter(|topic| topic.erasure.is_some());
        let erased_topics = erased.map(|topic| (topic.id, topic.name.clone())).collect();
        Self { position, valid_keys: valid_keys(image), erased_topics }
    }
}

fn valid_keys(image: &MetadataImage) -> BTreeSet<String> {
    let first = (!image.admin_key().is_some_and(AdminKey::is_revoked)).then(|| FIRST_KEY.to_owned());
    image.keys().keys().cloned().chain(first).collect()
}

/// The last settings of the timelines in which the cluster has continued after `timeline`, oldest first. Other rollbacks
/// have begun them, so the positions in their logs cannot be compared with that of a snapshot.
pub async fn of_later_timelines(store: &Store, timeline: &str) -> Result<Vec<Settings>, StoreError> {
    let own_ms = settings::newest(store, timeline, None).await?.map(|object| object.written_ms);
    let mut later: Vec<Object> = Vec::new();
    for name in store.folders("").await? {
        if name != timeline && owner_of(&name) == owner_of(timeline) {
            let newest = settings::newest(store, &name, None).await?;
            later.extend(newest.filter(|object| Some(object.written_ms) > own_ms));
        }
    }
    later.sort_by_key(|object| object.written_ms);
    let mut all = Vec::new();
    for object in later {
        all.push(settings::read_object(store, object.name).await?);
    }
    Ok(all)
}

/// The commands that repeat the changes of the `archived` history on the metadata of a snapshot, whose log ends at
/// `position`. `None` if the settings do not record them.
pub fn to_repeat(image: &MetadataImage, position: (u64, u64), archived: &Settings) -> Option<Vec<Command>> {
    let later = archived.revocations.as_ref()?;
    if later.position <= position {
        return Some(Vec::new());
    }
    // An ACL or a password is often revoked by replacing it, so the new ones are taken too.
    let mut commands = access::changes(image, archived, Way::Mirror);
    commands.retain(|command| !matches!(command, Command::AlterQuotas { .. }));
    commands.extend((&valid_keys(image) - &later.valid_keys).into_iter().map(|id| Command::RevokeKey { id }));
    let (mut topics, erased) = (later.erased_topics.clone(), image.erased_topics());
    topics.retain(|id, _| !erased.contains(id));
    commands.extend(
        topics.keys().filter(|id| image.topic_by_id(id).is_some()).map(|&id| Command::DeleteTopic { id }),
    );
    commands.extend((!topics.is_empty()).then_some(Command::EraseTopics { topics }));
    Some(commands)
}

#[cfg(test)]
mod tests {
    use chronik_acl::Role;
    use chronik_metadata::{AccessKey, MIN_SERVING_LEVEL};

    use super::*;

    fn create_key(id: &str) -> Command {
        let key = AccessKey {
            id: id.into(),
            name: id.into(),
            role: Role::Read,
            allow: BTreeSet::new(),
            hash: "a".repeat(64),
            created_at_ms: 0,
            created_by: FIRST_KEY.into(),
            expires_at_ms: None,
            principal: None,
        };
        Command::CreateKey { key }
    }

    fn after(image: &MetadataImage, commands: impl IntoIterator<Item = Command>) -> MetadataImage {
        let mut image = image.clone();
        for command in commands {
            image.apply(command).unwrap();
        }
        image
    }

    #[tokio::test]
    async fn the_timelines_of_later_rollbacks_count_but_not_those_of_clones() {
        let store = Store::in_memory();
        for (position, timeline) in (0..).zip(["c.early", "c", "c.second", "c.clone-1", "other", "c.last"]) {
            let revocations = Some(Revocations::of(&MetadataImage::new(), (position, 0)));
            let object = Settings { revocations, ..Settings::default() }.encode().unwrap();
            store.write(&crate::names::settings(timeline, 1, None), vec![object.into()]).await.unwrap();
            // The store dates its objects in milliseconds.
            std::thread::sleep(std::time::Duration::from_millis(2));
        }
        let later = of_later_timelines(&store, "c").await.unwrap().into_iter();
        assert_eq!(later.map(|it| it.revocations.unwrap().position.0).collect::<Vec<_>>(), [2, 5]);
    }

    #[test]
    fn only_settings_from_after_the_snapshot_revoke_and_erase() {
        let begin = Command::SetClusterId { cluster_id: "c".into(), level: MIN_SERVING_LEVEL };
        let snapshot = after(&MetadataImage::new(), [begin, create_key("kept"), create_key("leaked")]);
        let (topic, revoke) = (Uuid::from_u128(1), |id: &str| Command::RevokeKey { id: id.into() });
        let erase = Command::EraseTopics { topics: [(topic, "people".into())].into() };
        let later = after(&snapshot, [revoke("leaked"), revoke(FIRST_KEY), create_key("new"), erase]);
        let archived =
            Settings { revocations: Some(Revocations::of(&later, (2, 10))), ..Settings::of(&later) };

        let rolled_back = after(&snapshot, to_repeat(&snapshot, (2, 9), &archived).unwrap());
        assert_eq!(valid_keys(&rolled_back), ["kept".to_owned()].into());
        assert_eq!(rolled_back.erased_topics(), [topic].into());
        assert!(to_repeat(&snapshot, (2, 10), &archived).unwrap().is_empty(), "the archive lags");
        assert!(to_repeat(&snapshot, (2, 9), &Settings::of(&later)).is_none());
    }
}
