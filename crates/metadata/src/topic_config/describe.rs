//! How the settings of a topic are shown: the value in force, where it comes from, and what would hold without it.

use super::TopicDefaults;
use super::brokers::changeable;
use super::definitions::{
    DEFINITIONS, EXTENSIONS, MAX_MESSAGE_BYTES, MIN_INSYNC_REPLICAS, RETENTION_BYTES, RETENTION_MS,
};
use super::in_force::is_compacted_topic;
use super::kinds::{Definition, Effect};
use crate::image::Topic;
use chronik_config::ConfigKind;
pub use chronik_config::ConfigSource;

/// The name of a setting, its value, and where it has that.
pub type Synonym = (&'static str, String, ConfigSource);

/// One setting of a topic as `DescribeConfigs` shows it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ConfigEntry {
    /// Kafka's name of the setting.
    pub name: &'static str,
    /// The value in force.
    pub value: String,
    /// Where it comes from.
    pub source: ConfigSource,
    /// Where it can come from, the first being in force.
    pub synonyms: Vec<Synonym>,
    /// Its type.
    pub kind: ConfigKind,
    /// What it does.
    pub documentation: &'static str,
    /// Whether it matters for this topic.
    pub has_effect: bool,
}

impl ConfigEntry {
    /// Whether the topic has no override.
    pub fn is_default(&self) -> bool {
        self.source != ConfigSource::Topic
    }
}

/// Returns all settings of a topic, in the order of their names.
pub fn describe(topic: &Topic, defaults: &TopicDefaults) -> Vec<ConfigEntry> {
    let extensions = EXTENSIONS.iter().filter(|definition| topic.config.contains_key(definition.name));
    let mut entries: Vec<_> =
        DEFINITIONS.iter().chain(extensions).map(|definition| entry(definition, topic, defaults)).collect();
    entries.sort_by_key(|entry| entry.name);
    entries
}

/// Returns the settings of brokers that can be changed at run time, as far as they have a value.
pub fn describe_defaults(defaults: &TopicDefaults) -> Vec<ConfigEntry> {
    let entry = |definition: &Definition| {
        let &Definition { kind, documentation, .. } = definition;
        let synonyms = of_brokers(definition, defaults);
        let (name, value, source) = synonyms.first()?.clone();
        let has_effect = definition.effect != Effect::None;
        Some(ConfigEntry { name, value, source, synonyms, kind, documentation, has_effect })
    };
    changeable().filter_map(entry).collect()
}

fn entry(definition: &Definition, topic: &Topic, defaults: &TopicDefaults) -> ConfigEntry {
    let &Definition { name, kind, default, effect, documentation, .. } = definition;
    let on_topic = topic.config.get(name).map(|value| (name, value.clone(), ConfigSource::Topic));
    let mut synonyms: Vec<_> = on_topic.into_iter().chain(of_brokers(definition, defaults)).collect();
    if topic.internal {
        synonyms.retain(|(.., source)| {
            !matches!(source, ConfigSource::DynamicBroker | ConfigSource::DynamicDefaultBroker)
        });
    }
    let in_force = synonyms.first().map(|(_, value, source)| (value.clone(), *source));
    let (value, source) = in_force.unwrap_or_else(|| (default.to_owned(), ConfigSource::Default));
    let has_effect = match effect {
        Effect::Changes | Effect::Describes => true,
        Effect::ChangesCompacted => is_compacted_topic(topic, defaults),
        Effect::None => false,
    };
    ConfigEntry { name, value, source, synonyms, kind, documentation, has_effect }
}

/// What holds for topics that do not set this: by what was set at run time, by the node's configuration, and without either.
fn of_brokers(definition: &Definition, defaults: &TopicDefaults) -> Vec<Synonym> {
    let Some(name) = definition.of_brokers else { return Vec::new() };
    // A configured value that equals the built-in default counts as not configured.
    let on_node = of_node(definition.name, defaults).filter(|value| value != definition.default);
    let on_node = on_node.map(|value| (name, value, ConfigSource::StaticBroker));
    let set = defaults.at_run_time.values(name).map(|(value, source)| (name, value.to_owned(), source));
    let built_in = || (name, definition.default.to_owned(), ConfigSource::Default);
    set.chain(on_node).chain(definition.brokers_have_default.then(built_in)).collect()
}

/// The value that the node's configuration has for topics that do not set this one.
fn of_node(name: &str, defaults: &TopicDefaults) -> Option<String> {
    let unlimited_if_none =
        |limit: Option<u64>| limit.map_or_else(|| "-1".to_owned(), |limit| limit.to_string());
    match name {
        MAX_MESSAGE_BYTES => Some(defaults.max_message_bytes.to_string()),
        MIN_INSYNC_REPLICAS => Some(defaults.min_insync_replicas.to_string()),
        RETENTION_BYTES => Some(unlimited_if_none(defaults.retention_bytes)),
        RETENTION_MS => Some(unlimited_if_none(defaults.retention_ms)),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::EXTENSIONS;

    /// Tools copy the overrides that are described, and Kafka rejects a topic with an unknown one.
    #[test]
    fn the_manual_excludes_every_extension_from_a_copy_to_kafka() {
        let page = include_str!("../../../../docs/applications/programs.md");
        let (_, list) = page.lines().find_map(|line| line.split_once("config.properties.exclude=")).unwrap();
        for extension in &EXTENSIONS {
            assert!(list.split(',').any(|excluded| excluded == extension.name), "{}", extension.name);
        }
    }
}
