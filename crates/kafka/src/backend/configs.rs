//! Reading and altering the configurations of topics, brokers and groups.

pub use chronik_config::{ConfigKind, ConfigSource};
use std::collections::BTreeMap;

use kafka_protocol::error::ResponseError;

use super::Failure;

/// The owner of a configuration.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ConfigResource {
    /// A topic.
    Topic(String),
    /// A broker. `None`: the defaults of all brokers.
    Broker(Option<i32>),
    /// A consumer group.
    Group(String),
    /// A subscription to client metrics.
    ClientMetrics(String),
}

/// A change of one configuration.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AlterConfig {
    /// The resource whose configuration changes.
    pub resource: ConfigResource,
    /// The change.
    pub change: ConfigChange,
}

/// How a configuration is altered.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ConfigChange {
    /// Operations on some keys, each key at most once; never empty. All other keys keep their values.
    Incremental(Vec<(String, ConfigOp)>),
    /// The new keys and values, each key at most once. All other keys go back to their defaults.
    Replace(Vec<(String, String)>),
}

/// An operation on one key (KIP-339).
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ConfigOp {
    /// Sets the key to this value.
    Set(String),
    /// Resets the key to its default.
    Delete,
    /// Adds those of these comma-separated values that the list does not have yet.
    Append(String),
    /// Removes these comma-separated values from the list.
    Subtract(String),
}

/// One configuration entry. Codes as in Kafka's `ConfigEntry.ConfigSource` and `ConfigType`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ConfigEntry {
    /// Key.
    pub name: String,
    /// Value; `None` if it is sensitive or unset.
    pub value: Option<String>,
    /// Whether the key cannot be altered at run time.
    pub read_only: bool,
    /// Whether the value is a secret, which clients never see.
    pub sensitive: bool,
    /// Where the value comes from.
    pub source: ConfigSource,
    /// Type of the value.
    pub kind: ConfigKind,
    /// What the key is for.
    pub documentation: Option<String>,
    /// Where the value can come from, in order of precedence: key, value, source.
    pub synonyms: Vec<(String, Option<String>, ConfigSource)>,
}

impl ConfigChange {
    /// Returns the new value of each key that this change affects; `None` resets the key to its default.
    /// `current` is the present configuration, defaults included. Neither values nor keys that `current`
    /// lacks are checked. `own` is the source of the values that are set on the resource itself.
    ///
    /// # Errors
    /// `INVALID_CONFIG` if something is appended to or subtracted from a key that is not a list.
    pub fn settings(
        self,
        current: &[ConfigEntry],
        own: ConfigSource,
    ) -> Result<BTreeMap<String, Option<String>>, Failure> {
        match self {
            Self::Incremental(operations) => {
                let settings = operations.into_iter().map(|(name, operation)| {
                    let value = operation.value(&name, current)?;
                    Ok((name, value))
                });
                settings.collect()
            }
            Self::Replace(entries) => {
                let set = current.iter().filter(|entry| entry.source == own);
                let reset = set.map(|entry| (entry.name.clone(), None));
                let entries = entries.into_iter().map(|(name, value)| (name, Some(value)));
                Ok(reset.chain(entries).collect())
            }
        }
    }
}

impl ConfigOp {
    fn value(self, name: &str, current: &[ConfigEntry]) -> Result<Option<String>, Failure> {
        match self {
            Self::Set(value) => Ok(Some(value)),
            Self::Delete => Ok(None),
            Self::Append(added) => {
                let mut list = list(name, current)?;
                for item in items(&added) {
                    if !list.contains(&item) {
                        list.push(item);
                    }
                }
                Ok(Some(list.join(",")))
            }
            Self::Subtract(removed) => {
                let mut list = list(name, current)?;
                list.retain(|item| !items(&removed).any(|removed| removed == *item));
                Ok(Some(list.join(",")))
            }
        }
    }
}

fn list<'a>(name: &str, current: &'a [ConfigEntry]) -> Result<Vec<&'a str>, Failure> {
    let entry = current.iter().find(|entry| entry.name == name && entry.kind == ConfigKind::List);
    let entry = entry.ok_or_else(|| {
        let message = format!("'{name}' is not a list and does not support APPEND or SUBTRACT: use SET");
        Failure::new(ResponseError::InvalidConfig, message)
    })?;
    Ok(items(entry.value.as_deref().unwrap_or_default()).collect())
}

/// Splits the value of a list setting.
pub(crate) fn items(list: &str) -> impl Iterator<Item = &str> {
    list.split(',').map(str::trim).filter(|item| !item.is_empty())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn entry(name: &str, value: &str, kind: ConfigKind, source: ConfigSource) -> ConfigEntry {
        ConfigEntry {
            name: name.to_owned(),
            value: Some(value.to_owned()),
            read_only: false,
            sensitive: false,
            source,
            kind,
            documentation: None,
            synonyms: vec![],
        }
    }

    fn current() -> Vec<ConfigEntry> {
        vec![
            entry("cleanup.policy", "delete, compact", ConfigKind::List, ConfigSource::Default),
            entry("retention.ms", "1000", ConfigKind::Long, ConfigSource::Topic),
            entry("retention.bytes", "-1", ConfigKind::Long, ConfigSource::Default),
        ]
    }

    fn settings(change: ConfigChange) -> Result<Vec<(String, Option<String>)>, ResponseError> {
        change
            .settings(&current(), ConfigSource::Topic)
            .map(|settings| settings.into_iter().collect())
            .map_err(|f| f.error)
    }

    fn after(name: &str, operation: ConfigOp) -> Result<Option<String>, ResponseError> {
        let settings = settings(ConfigChange::Incremental(vec![(name.to_owned(), operation)]))?;
        Ok(settings[0].1.clone())
    }

    fn text(text: &str) -> String {
        text.to_owned()
    }

    #[test]
    fn lists_grow_and_shrink_by_what_is_named_and_begin_with_their_defaults() {
        let name = "cleanup.policy";
        assert_eq!(after(name, ConfigOp::Append(text("compact,x"))), Ok(Some(text("delete,compact,x"))));
        assert_eq!(after(name, ConfigOp::Subtract(text("delete, y"))), Ok(Some(text("compact"))));
        assert_eq!(after(name, ConfigOp::Subtract(text("compact,delete"))), Ok(Some(text(""))));
    }

    #[test]
    fn what_is_no_list_cannot_be_added_to() {
        for name in ["retention.ms", "unknown"] {
            assert_eq!(after(name, ConfigOp::Append(text("1"))), Err(ResponseError::InvalidConfig));
            assert_eq!(after(name, ConfigOp::Subtract(text("1"))), Err(ResponseError::InvalidConfig));
        }
    }

    #[test]
    fn keys_are_set_and_reset_one_by_one() {
        assert_eq!(after("retention.bytes", ConfigOp::Set(text("5"))), Ok(Some(text("5"))));
        assert_eq!(after("retention.ms", ConfigOp::Delete), Ok(None));
    }

    #[test]
    fn replacing_resets_what_is_set_and_not_named() {
        let replaced = |entries: &[(&str, &str)]| {
            settings(ConfigChange::Replace(entries.iter().map(|(k, v)| (text(k), text(v))).collect()))
        };
        let only_bytes = [(text("retention.bytes"), Some(text("5"))), (text("retention.ms"), None)];
        assert_eq!(replaced(&[("retention.bytes", "5")]), Ok(only_bytes.to_vec()));
        assert_eq!(replaced(&[("retention.ms", "7")]), Ok(vec![(text("retention.ms"), Some(text("7")))]));
        assert_eq!(replaced(&[]), Ok(vec![(text("retention.ms"), None)]));
    }
}
