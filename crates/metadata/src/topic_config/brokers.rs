//! Settings of brokers that are changed at run time (KIP-226), for one broker or for all of them. Those that have an effect are the
//! defaults of topic settings.
//!
//! Must never: let the replicas of a partition disagree on whether it is compacted, or on how many of them must be in sync.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::compaction::is_compacted;
use super::definitions::{
    CLEANUP_POLICY, DEFINITIONS, MIN_INSYNC_REPLICAS, ON_THROTTLING, REMOTE_STORAGE_ENABLE, definition,
};
use super::describe::ConfigSource;
use super::kinds::{Accepts, Definition};
use super::{ConfigError, readable, tidy};
use crate::broker::BrokerId;
use crate::error::MetadataError;
use crate::image::Topic;

/// Values by the names that brokers have for them.
type Values = BTreeMap<String, String>;

const COUNT: Accepts = Accepts::Number { min: 1, max: i32::MAX as i64 };
const MS: Accepts = Accepts::Number { min: 0, max: i64::MAX };
const ON_THREADS: &str = "Accepted and without effect: it sizes a thread pool that only Kafka brokers have.";

/// The rates that `kafka-reassign-partitions` sets on brokers, in bytes per second.
pub const THROTTLES: [&str; 3] = [
    "follower.replication.throttled.rate",
    "leader.replication.throttled.rate",
    "replica.alter.log.dirs.io.max.bytes.per.second",
];

/// Settings that are not topic defaults but that Kafka scripts change at run time. No record depends on them.
static IGNORED: [Definition; 10] = [
    throttle(THROTTLES[0]),
    throttle(THROTTLES[1]),
    throttle(THROTTLES[2]),
    ignored(Definition::int("background.threads", COUNT, "10"), ON_THREADS),
    ignored(Definition::int("log.cleaner.threads", COUNT, "1"), ON_THREADS),
    ignored(Definition::int("num.io.threads", COUNT, "8"), ON_THREADS),
    ignored(Definition::int("num.network.threads", COUNT, "3"), ON_THREADS),
    ignored(Definition::int("num.recovery.threads.per.data.dir", COUNT, "2"), ON_THREADS),
    ignored(Definition::int("num.replica.fetchers", COUNT, "1"), ON_THREADS),
    ignored(
        Definition::long("sasl.kerberos.min.time.before.relogin", MS, "60000"),
        "Accepted and without effect: Kerberos authentication is not supported.",
    ),
];

const fn throttle(name: &'static str) -> Definition {
    ignored(
        Definition::long(name, Accepts::Number { min: 0, max: i64::MAX }, "9223372036854775807"),
        ON_THROTTLING,
    )
}

const fn ignored(definition: Definition, documentation: &'static str) -> Definition {
    let name = definition.name;
    definition.of_brokers_if_set(name).without_effect(documentation)
}

/// Every setting that can be changed at run time.
pub(super) fn changeable() -> impl Iterator<Item = &'static Definition> {
    DEFINITIONS.iter().chain(&IGNORED).filter(|definition| definition.of_brokers.is_some())
}

/// What was set at run time in a cluster.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct BrokerSettings {
    of_all: Values,
    of_each: BTreeMap<BrokerId, Values>,
}

impl BrokerSettings {
    /// Whether nothing is set.
    pub fn is_empty(&self) -> bool {
        self.of_all.is_empty() && self.of_each.is_empty()
    }

    /// What is set for one broker; `None`: for all of them.
    pub fn of(&self, broker: Option<BrokerId>) -> &BTreeMap<String, String> {
        static NOTHING: Values = Values::new();
        broker.map_or(&self.of_all, |id| self.of_each.get(&id).unwrap_or(&NOTHING))
    }

    /// The topic's own settings, and those that it has from all brokers. With these it behaves alike in another cluster.
    pub fn with_inherited(&self, topic: &Topic) -> BTreeMap<String, String> {
        let inherited = DEFINITIONS.iter().filter(|_| !topic.internal).filter_map(|definition| {
            Some((definition.name.to_owned(), self.of_all.get(definition.of_brokers?)?.clone()))
        });
        inherited.chain(topic.config.clone()).collect()
    }

    /// Whether a topic with these settings is compacted only because all brokers say so.
    pub fn imposes_compaction(&self, config: &BTreeMap<String, String>) -> bool {
        let policies = definition(CLEANUP_POLICY).and_then(|policy| self.of_all.get(policy.of_brokers?));
        !config.contains_key(CLEANUP_POLICY) && policies.is_some_and(|policies| is_compacted(policies))
    }

    /// Rejects a topic that would be tiered by its own settings and compacted by those of the brokers.
    pub(crate) fn check_topic(&self, topic: &str, config: &Values) -> Result<(), ConfigError> {
        match config.get(REMOTE_STORAGE_ENABLE) {
            Some(value) if value == "true" && self.imposes_compaction(config) => Err(ConfigError::BadValue {
                name: REMOTE_STORAGE_ENABLE.to_owned(),
                value: value.clone(),
                remedy: format!(
                    "log.cleanup.policy of the brokers would compact topic '{topic}'; set cleanup.policy=delete on it, or \
                     remove compact from log.cleanup.policy"
                ),
            }),
            _ => Ok(()),
        }
    }

    /// Returns the settings after these changes. To take away what is not set is no error, as in Kafka.
    pub(crate) fn changed(
        &self,
        broker: Option<BrokerId>,
        changes: BTreeMap<String, Option<String>>,
    ) -> Result<Self, MetadataError> {
        let mut after = self.clone();
        let values = match broker {
            Some(id) => after.of_each.entry(id).or_default(),
            None => &mut after.of_all,
        };
        for (name, value) in changes {
            match value.map(|value| checked(&name, value, broker)).transpose()? {
                Some(value) => values.insert(name, value),
                None => values.remove(&name),
            };
        }
        after.of_each.retain(|_, values| !values.is_empty());
        Ok(after)
    }

    /// Forgets the settings of a broker that has left the cluster.
    pub(crate) fn forget(&mut self, broker: BrokerId) {
        self.of_each.remove(&broker);
    }
}

/// Returns the value as it is kept.
fn checked(name: &str, mut value: String, broker: Option<BrokerId>) -> Result<String, MetadataError> {
    let refused = |why: &str| MetadataError::InvalidRequest {
        reason: format!("broker setting '{}' {why}", readable(name)),
    };
    let definition = changeable().find(|definition| definition.of_brokers == Some(name)).ok_or_else(|| {
        refused(
            "cannot be changed at run time: only defaults of topic settings can, such as log.retention.ms; the other \
             settings of a node are in its configuration file",
        )
    })?;
    if broker.is_some() && [CLEANUP_POLICY, MIN_INSYNC_REPLICAS].contains(&definition.name) {
        return Err(refused("must be the same on all brokers: set it for all of them (--entity-default)"));
    }
    tidy(definition.name, &mut value);
    match definition.accepts.check(&value) {
        Ok(()) => Ok(value),
        Err(remedy) => Err(refused(&format!("cannot be '{}': {remedy}", readable(&value)))),
    }
}

/// What was set at run time, as it holds for one broker.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DynamicDefaults(Option<(Arc<BrokerSettings>, Option<BrokerId>)>);

impl DynamicDefaults {
    /// Nothing is set.
    pub const NOTHING: Self = Self(None);

    /// Called for each batch. It costs nothing if no setting is set, as in most clusters.
    pub(super) fn new(settings: &Arc<BrokerSettings>, broker: Option<BrokerId>) -> Self {
        Self((!settings.is_empty()).then(|| (settings.clone(), broker)))
    }

    /// The values of a setting of brokers, the first being in force.
    pub(super) fn values(&self, name: &'static str) -> impl Iterator<Item = (&str, ConfigSource)> {
        self.0.iter().flat_map(move |(settings, broker)| {
            let own = broker.map(|id| (Some(id), ConfigSource::DynamicBroker));
            let owners = own.into_iter().chain([(None, ConfigSource::DynamicDefaultBroker)]);
            owners.filter_map(move |(owner, source)| Some((settings.of(owner).get(name)?.as_str(), source)))
        })
    }

    /// The default of a setting of topics.
    pub(super) fn default_of(&self, name: &str) -> Option<&str> {
        self.0.as_ref()?;
        Some(self.values(definition(name)?.of_brokers?).next()?.0)
    }
}
