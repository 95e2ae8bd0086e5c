//! The present values of an object in words, so that the history can show them before and after a change.
//!
//! Must never: show a secret.

use std::cell::LazyCell;
use std::collections::BTreeMap;
use std::sync::Arc;

use chronik_admin_types::v1::{ChangedValue, Object, quota_entity_text};
use chronik_metadata::{MetadataImage, Topic, TopicDefaults, describe, describe_defaults};

/// The values that are set for an object, by name. An object that does not exist has none.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Values {
    set: BTreeMap<String, String>,
    defaults: Defaults,
}

/// The source of the defaults for values that are not set. Few changes show one, and listing them is costly.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
enum Defaults {
    #[default]
    None,
    /// The object exists even without a value.
    Unset,
    OfTopic(Arc<Topic>, TopicDefaults),
    OfAllNodes(TopicDefaults),
}

impl Values {
    pub(crate) fn of<const N: usize>(set: [(&str, String); N]) -> Self {
        let set = set.into_iter().map(|(name, value)| (name.to_owned(), value)).collect();
        Self { set, defaults: Defaults::None }
    }

    /// Returns a function from a name to its value in words, which is `None` only if the object does not exist.
    fn lookup(&self) -> impl Fn(&str) -> Option<String> {
        let defaults = LazyCell::new(move || match &self.defaults {
            Defaults::None | Defaults::Unset => Vec::new(),
            Defaults::OfTopic(topic, defaults) => describe(topic, defaults),
            Defaults::OfAllNodes(defaults) => describe_defaults(defaults),
        });
        move |name: &str| {
            let default = || {
                let entry = defaults.iter().find(|entry| entry.name == name)?;
                Some(format!("{} (default)", entry.value))
            };
            let unset = || {
                (!self.set.is_empty() || matches!(self.defaults, Defaults::Unset)).then(|| "unset".to_owned())
            };
            self.set.get(name).cloned().or_else(default).or_else(unset)
        }
    }

    /// Returns the values that differ from those in `after`.
    pub fn changed_to(&self, after: &Self) -> Vec<ChangedValue> {
        let names: std::collections::BTreeSet<&String> = self.set.keys().chain(after.set.keys()).collect();
        let changed = names.into_iter().filter(|name| self.set.get(*name) != after.set.get(*name));
        let (old, new) = (self.lookup(), after.lookup());
        changed.map(|name| ChangedValue { name: name.clone(), old: old(name), new: new(name) }).collect()
    }
}

/// Returns the values of an object.
pub fn values_of(image: &MetadataImage, defaults: &TopicDefaults, object: &Object) -> Values {
    let values = match object {
        Object::Topic(name) => image.topic(name).map(|topic| values_of_topic(topic.clone(), defaults)),
        Object::Group(name) => Some(Values {
            set: image.group_configs().get(name).cloned().unwrap_or_default(),
            defaults: Defaults::Unset,
        }),
        Object::Subscription(name) => {
            image.client_metrics().get(name).map(|set| Values { set: set.clone(), ..Values::default() })
        }
        Object::Partition(topic, index) => partition(image, topic, *index),
        Object::Node(id) => node(image, *id),
        Object::AllNodes => Some(all_nodes(image, defaults)),
        Object::User(name) => image.users().get(name).map(|credentials| {
            let mechanisms = credentials.keys().map(ToString::to_string).collect::<Vec<_>>();
            Values::of([("logs in by", mechanisms.join(" "))])
        }),
        Object::Key(id) => image.keys().get(id).map(|key| {
            let mut values =
                Values::of([("name", key.name.clone()), ("role", format!("{:?}", key.role).to_lowercase())]);
            if !key.allow.is_empty() {
                let rights: Vec<_> = key.allow.iter().map(ToString::to_string).collect();
                values.set.insert("allow".into(), rights.join(" "));
            }
            values.set.extend(key.expires_at_ms.map(|at_ms| ("expires_at_ms".into(), at_ms.to_string())));
            values
        }),
        _ => None,
    };
    let mut values = values.unwrap_or_default();
    // An object such as `user alice` may have a quota of the same name.
    if matches!(object, Object::User(_) | Object::Quota(_)) {
        values.set.extend(quota(image, &object.to_string()));
    }
    values
}

/// Returns the values of a topic.
pub fn values_of_topic(topic: Arc<Topic>, defaults: &TopicDefaults) -> Values {
    let mut values = Values::of([
        ("partitions", topic.partitions.len().to_string()),
        ("replicas", topic.replication_factor().to_string()),
    ]);
    values.set.extend(topic.config.clone());
    values.defaults = Defaults::OfTopic(topic, defaults.clone());
    values
}

fn partition(image: &MetadataImage, topic: &str, index: i32) -> Option<Values> {
    let partition = image.topic(topic)?.partitions.get(usize::try_from(index).ok()?)?;
    let nodes: Vec<String> = partition.target().iter().map(|replica| replica.broker.to_string()).collect();
    Some(Values::of([("nodes", nodes.join(" "))]))
}

fn node(image: &MetadataImage, id: i32) -> Option<Values> {
    let broker = image.broker(id)?;
    let mut values = Values::of([("drained", broker.drained.to_string())]);
    values.set.extend(image.broker_settings().of(Some(broker.id)).clone());
    Some(values)
}

fn all_nodes(image: &MetadataImage, defaults: &TopicDefaults) -> Values {
    Values { set: image.broker_settings().of(None).clone(), defaults: Defaults::OfAllNodes(defaults.clone()) }
}

fn quota(image: &MetadataImage, object: &str) -> BTreeMap<String, String> {
    let is_it = |entity: &chronik_quota::Entity| {
        let parts = entity.parts().map(|(kind, name)| (kind.name().to_owned(), name.map(str::to_owned)));
        entity.parts().all(|(_, name)| name.is_none_or(|name| object.contains(name)))
            && quota_entity_text(&parts.collect()) == object
    };
    let found = image.quotas().iter().find(|(entity, _)| is_it(entity));
    let limits = found.into_iter().flat_map(|(_, limits)| limits);
    limits.map(|(key, limit)| (key.name().to_owned(), limit.a_second().to_string())).collect()
}

#[cfg(test)]
pub(crate) mod tests {
    use std::collections::BTreeSet;

    use chronik_metadata::{Assignment, Command, Endpoints, LEVELS, Standing};
    use chronik_util::HostPort;
    use uuid::Uuid;

    use super::*;

    pub(crate) fn image() -> MetadataImage {
        let mut image = MetadataImage::new();
        let at = |port| HostPort::new("host", port);
        let register = Command::RegisterBroker {
            id: 1,
            directory_id: Uuid::from_u128(1),
            endpoints: Endpoints { kafka: at(1), wal: at(2), raft: at(3), admin: at(4) },
            rack: None,
            version: "3".into(),
            levels: LEVELS,
            standing: Standing::InitialVoter,
        };
        let create = Command::CreateTopic {
            name: "orders".into(),
            id: Uuid::from_u128(2),
            assignment: Assignment::Automatic { partitions: 12, replication_factor: 1 },
            config: BTreeMap::new(),
            unavailable: BTreeSet::new(),
        };
        image.apply(register).unwrap();
        image.apply(create).unwrap();
        image
    }

    const DEFAULTS: &TopicDefaults = &TopicDefaults {
        min_insync_replicas: 1,
        max_message_bytes: 1 << 20,
        retention_ms: Some(604_800_000),
        retention_bytes: None,
        at_run_time: chronik_metadata::DynamicDefaults::NOTHING,
    };

    fn changed_values(before: &MetadataImage, after: &MetadataImage, object: &str) -> Vec<String> {
        let values = |image| values_of(image, DEFAULTS, &object.into());
        values(before).changed_to(&values(after)).iter().map(ToString::to_string).collect()
    }

    #[test]
    fn a_change_is_described_by_its_values_before_and_after() {
        let before = image();
        let mut after = before.clone();
        let changes = BTreeMap::from([("retention.ms".to_owned(), Some("3600000".to_owned()))]);
        let id = Uuid::from_u128(2);
        after
            .apply(Command::AlterTopic { topic: id, total: 24, changes, unavailable: BTreeSet::new() })
            .unwrap();
        after.apply(Command::SetDrained { id: 1, drained: true }).unwrap();
        let orders = ["partitions 12 → 24", "retention.ms 604800000 (default) → 3600000"];
        assert_eq!(changed_values(&before, &after, "topic orders"), orders);
        assert_eq!(changed_values(&before, &after, "node 1"), ["drained false → true"]);
        assert!(
            changed_values(&before, &after, "node 2").is_empty()
                && changed_values(&before, &after, "all topics").is_empty()
        );
    }

    #[test]
    fn the_removal_of_a_groups_last_setting_differs_from_its_first_setting() {
        let unset = values_of(&MetadataImage::new(), DEFAULTS, &Object::Group("billing".into()));
        let set = Values { set: [("a".into(), "1".into())].into(), ..unset.clone() };
        let texts = [set.changed_to(&unset), unset.changed_to(&set)].map(|changes| changes[0].to_string());
        assert_eq!(texts, ["a 1 → unset", "a unset → 1"]);
    }

    #[test]
    fn what_is_created_or_deleted_has_one_side_only() {
        let (nothing, image) = (MetadataImage::new(), image());
        assert_eq!(changed_values(&nothing, &image, "topic orders"), ["partitions 12", "replicas 1"]);
        assert_eq!(changed_values(&image, &nothing, "topic orders"), ["partitions 12", "replicas 1"]);
    }
}
