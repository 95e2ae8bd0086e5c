//! The settings of topics, brokers, groups and client metrics, as Kafka's clients read and change them.
//!
//! Must never: show a value that is not in force.

use std::collections::{BTreeMap, BTreeSet};

use chronik_cluster::ProposalError;
use kafka_protocol::error::ResponseError;

use super::static_configs::static_configs;
use super::{METADATA_TIMEOUT, Topics, another_outcome};
use crate::base::errors::failure;
use crate::data::group_config::{self, dead_letter_rights};
use chronik_history::Consequences;
use chronik_kafka::backend::{
    AlterConfig, ConfigChange, ConfigEntry, ConfigResource, ConfigSource, Failure, Identity,
};
use chronik_kafka::telemetry::{changed_subscription, describe_subscription};
use chronik_metadata::{BrokerId, Command, MetadataImage, Outcome, THROTTLES, Topic, describe_defaults};

impl Topics {
    /// Returns a resource's entries for `DescribeConfigs`. Fails for the id of another broker.
    pub fn describe_config(&self, resource: &ConfigResource) -> Result<Vec<ConfigEntry>, Failure> {
        match resource {
            ConfigResource::Topic(name) => Ok(self.topic_configs(&*self.known(name)?)),
            ConfigResource::Group(id) => {
                group_config::describe(&self.context.config, &self.context.metadata.image(), id)
            }
            ConfigResource::ClientMetrics(name) => {
                describe_subscription(name, self.context.metadata.image().client_metrics().get(name))
            }
            ConfigResource::Broker(None) => Ok(self.set_for_all_brokers()),
            ConfigResource::Broker(Some(id)) if *id == self.context.id() => Ok(self.broker_configs()),
            ConfigResource::Broker(Some(id)) => Err(Failure::new(
                ResponseError::InvalidRequest,
                format!(
                    "this is broker {}: send the request to broker {id} to get its configuration",
                    self.context.id()
                ),
            )),
        }
    }

    /// Sets and resets settings of a topic, a group or brokers. `sources` are the topics that a share group reads.
    pub async fn alter_config(
        &self,
        by: &Identity,
        change: AlterConfig,
        sources: &BTreeSet<String>,
        validate_only: bool,
        consequences: &Consequences,
    ) -> Result<(), Failure> {
        let name = match change.resource {
            ConfigResource::Topic(name) => name,
            ConfigResource::ClientMetrics(name) => {
                return self.alter_subscription(name, change.change, validate_only).await;
            }
            ConfigResource::Group(id) => {
                return self.alter_group(by, id, change.change, sources, validate_only).await;
            }
            ConfigResource::Broker(id) => {
                return self.alter_brokers(id, change.change, validate_only, consequences).await;
            }
        };
        let topic = self.known(&name)?;
        let changes = change.change.settings(&self.topic_configs(&topic), ConfigSource::Topic)?;
        // Kafka's reassignment tool removes throttles that were never set, for each topic.
        if changes.iter().all(|(name, value)| value.is_none() && !topic.config.contains_key(name)) {
            return Ok(());
        }
        let command = Command::AlterTopicConfig { topic: topic.id, changes };
        self.change(command, validate_only, METADATA_TIMEOUT, consequences).await.map(drop).map_err(failure)
    }

    async fn alter_group(
        &self,
        by: &Identity,
        group: String,
        change: ConfigChange,
        sources: &BTreeSet<String>,
        validate_only: bool,
    ) -> Result<(), Failure> {
        let (config, image) = (&self.context.config, self.context.metadata.image());
        let changes =
            change.settings(&group_config::describe(config, &image, &group)?, ConfigSource::DynamicGroup)?;
        let mut changes = group_config::validated(config, &image, &group, changes)?;
        let authorizer = self.access.acl_authorizer();
        dead_letter_rights::Rules::new(config, &image, authorizer.as_deref()).authorize(
            by,
            &group,
            sources,
            &mut changes,
        )?;
        // The items of a request would each keep another version of all settings.
        drop(image);
        self.store_group_config(group, changes, validate_only).await.map(drop).map_err(failure)
    }

    /// Stores validated changes of a group's settings, waits until this node knows of them, and returns all its values.
    pub async fn store_group_config(
        &self,
        group: String,
        changes: BTreeMap<String, Option<String>>,
        validate_only: bool,
    ) -> Result<BTreeMap<String, String>, ProposalError> {
        let command = Command::AlterGroupConfig { group: group.clone(), changes };
        let outcome = self.carry_out(command, validate_only, METADATA_TIMEOUT).await?;
        let Outcome::GroupConfigAltered { values } = outcome else { return Err(another_outcome()) };
        if !validate_only {
            let expected = Some(&values).filter(|values| !values.is_empty());
            let is_applied = |image: &MetadataImage| image.group_configs().get(&group) == expected;
            self.context.wait_until_applied(METADATA_TIMEOUT, is_applied).await;
        }
        Ok(values)
    }

    /// Changes a subscription to client metrics, and waits until this node knows of it.
    async fn alter_subscription(
        &self,
        name: String,
        change: ConfigChange,
        validate_only: bool,
    ) -> Result<(), Failure> {
        let metadata = &self.context.metadata;
        let changes = changed_subscription(&name, metadata.image().client_metrics().get(&name), change)?;
        let command = Command::AlterClientMetrics { name, changes };
        self.carry_out(command, validate_only, METADATA_TIMEOUT).await.map_err(failure)?;
        if !validate_only {
            // The change is made even if this node is slow to apply it.
            drop(metadata.catch_up(METADATA_TIMEOUT).await);
        }
        Ok(())
    }

    /// Changes the settings of one broker, or of all, and waits until this node knows of it.
    async fn alter_brokers(
        &self,
        broker: Option<BrokerId>,
        change: ConfigChange,
        validate_only: bool,
        consequences: &Consequences,
    ) -> Result<(), Failure> {
        let own = broker.map_or(ConfigSource::DynamicDefaultBroker, |_| ConfigSource::DynamicBroker);
        let mut changes = change.settings(&self.changeable(broker), own)?;
        // Kafka's reassignment tool removes the throttles whether or not they are set, which must work at every feature level.
        let (image, requested) = (self.context.metadata.image(), changes.len());
        let is_set = |name: &String| image.broker_settings().of(broker).contains_key(name);
        changes.retain(|name, value| value.is_some() || is_set(name) || !THROTTLES.contains(&name.as_str()));
        if changes.is_empty() && requested > 0 {
            return Ok(());
        }
        let command = Command::AlterBrokerConfig { broker, changes };
        let outcome = self
            .carry_out_tracked(command, validate_only, METADATA_TIMEOUT, consequences)
            .await
            .map_err(failure)?;
        let Outcome::BrokerConfigAltered { values } = outcome else { return Err(failure(another_outcome())) };
        if !validate_only {
            let is_applied = |image: &MetadataImage| *image.broker_settings().of(broker) == values;
            self.context.wait_until_applied(METADATA_TIMEOUT, is_applied).await;
        }
        Ok(())
    }

    /// The settings of one broker, or of all, that can be changed at run time.
    fn changeable(&self, broker: Option<BrokerId>) -> Vec<ConfigEntry> {
        let defaults = self.context.topic_defaults().at(&self.context.metadata.image(), broker);
        describe_defaults(&defaults).into_iter().map(topic_config).collect()
    }

    /// As in Kafka, this has nothing of what would hold otherwise: that may differ from broker to broker.
    fn set_for_all_brokers(&self) -> Vec<ConfigEntry> {
        let mut entries = self.changeable(None);
        entries.retain(|entry| entry.source == ConfigSource::DynamicDefaultBroker);
        for entry in &mut entries {
            entry.synonyms.truncate(1);
        }
        entries
    }

    pub(super) fn topic_configs(&self, topic: &Topic) -> Vec<ConfigEntry> {
        chronik_metadata::describe(topic, &self.context.topic_defaults())
            .into_iter()
            .map(topic_config)
            .collect()
    }

    fn broker_configs(&self) -> Vec<ConfigEntry> {
        let (id, changeable) = (self.context.id(), self.changeable(Some(self.context.id())));
        let retention = changeable.iter().find(|entry| entry.name == "log.retention.ms");
        let retention_ms = retention.and_then(|entry| entry.value.as_ref()?.parse().ok());
        let mut entries =
            static_configs(id, &self.context.live_config.get(), &self.context.metadata.image(), retention_ms);
        entries.extend(changeable);
        entries
    }
}

fn topic_config(entry: chronik_metadata::ConfigEntry) -> ConfigEntry {
    let synonyms = entry.synonyms.into_iter();
    ConfigEntry {
        name: entry.name.to_owned(),
        value: Some(entry.value),
        read_only: false,
        sensitive: false,
        source: entry.source,
        kind: entry.kind,
        documentation: Some(entry.documentation.to_owned()),
        synonyms: synonyms.map(|(name, value, of)| (name.to_owned(), Some(value), of)).collect(),
    }
}
