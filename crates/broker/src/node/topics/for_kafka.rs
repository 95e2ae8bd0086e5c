//! Topics and their settings, in the terms of the Kafka protocol.

use std::sync::Arc;
use std::time::Duration;

use kafka_protocol::error::ResponseError;
use tokio::time::Instant;
use tracing::warn;
use uuid::Uuid;

use super::{METADATA_TIMEOUT, NewTopic, Topics};
use crate::node::refusals::failure;
use chronik_kafka::backend::{
    self, AlterConfig, ConfigEntry, ConfigKind, ConfigResource, ConfigSource, CreatedTopic, DeletedTopic,
    Failure, Identity, MorePartitions, TopicInfo, TopicRef,
};
use chronik_metadata::{Command, MetadataError, Topic};

impl Topics {
    pub(crate) fn all_topics(&self) -> Vec<Arc<TopicInfo>> {
        self.core.metadata.image().topics().map(|t| self.topic_info(t)).collect()
    }

    fn known(&self, topic: &str) -> Result<Arc<Topic>, Failure> {
        self.named(topic).map_err(|unknown| failure(unknown.into()))
    }

    pub(crate) async fn create_for_client(
        &self,
        new: backend::NewTopic,
        validate_only: bool,
        timeout: Duration,
    ) -> Result<CreatedTopic, Failure> {
        let backend::NewTopic { name, partitions, replication_factor, assignments, configs } = new;
        let config = configs.into_iter().filter_map(|(key, value)| Some((key, value?))).collect();
        let new = NewTopic { name, partitions, replication_factor, assignments, config };
        let topic = self.create(new, validate_only, timeout).await.map_err(failure)?;
        Ok(CreatedTopic {
            id: if validate_only { Uuid::nil() } else { topic.id },
            partitions: topic.partitions.len() as i32,
            replication_factor: topic.replication_factor(),
            configs: self.topic_configs(&topic),
        })
    }

    pub(crate) async fn delete_for_client(
        &self,
        topic: TopicRef,
        timeout: Duration,
    ) -> Result<DeletedTopic, Failure> {
        let found = match topic {
            TopicRef::Name(name) => self.known(&name)?,
            TopicRef::Id(id) => {
                let unknown = || failure(MetadataError::UnknownTopic { id }.into());
                self.core.metadata.image().topic_by_id(&id).cloned().ok_or_else(unknown)?
            }
        };
        self.delete(&found, false, timeout).await.map_err(failure)?;
        Ok(DeletedTopic { name: found.name.clone(), id: found.id })
    }

    pub(crate) async fn create_partitions(
        &self,
        more: MorePartitions,
        validate_only: bool,
        timeout: Duration,
    ) -> Result<(), Failure> {
        let command = Command::CreatePartitions {
            topic: self.known(&more.topic)?.id,
            total: more.count,
            replicas: more.assignments,
            unavailable: self.core.unavailable(),
        };
        self.change(command, validate_only, timeout).await.map(drop).map_err(failure)
    }

    /// Creates topics that a client has asked for and that do not exist. A topic that was deleted a short while ago is reported
    /// as unknown instead: a client that still uses it would undo what an operator has done.
    pub(crate) async fn auto_create_topics(
        &self,
        by: &Identity,
        names: Vec<String>,
    ) -> Vec<Result<(), ResponseError>> {
        let mut results = Vec::with_capacity(names.len());
        for name in names {
            if self.core.metadata.was_deleted_lately(&name) {
                self.tell_refused_creation(by, &name);
                results.push(Err(ResponseError::UnknownTopicOrPartition));
                continue;
            }
            let object = format!("topic {name}");
            let new = NewTopic { name, ..NewTopic::default() };
            let created = async { self.create(new, false, METADATA_TIMEOUT).await.map_err(failure) };
            let result = self.audit.audited(by, "topic.create", object, false, created).await;
            results.push(match result {
                Ok(_) => Ok(()),
                // Another request has created the topic first.
                Err(e) if e.error == ResponseError::TopicAlreadyExists => Ok(()),
                Err(e) => Err(e.error),
            });
        }
        results
    }

    fn tell_refused_creation(&self, by: &Identity, topic: &str) {
        let Some(held_back) = self.refused_creations.may_log(Instant::now()) else { return };
        let Identity { principal, host } = by;
        warn!(
            topic,
            %principal,
            %host,
            held_back,
            "a client asks for a topic that was deleted a short while ago: it is not created again by itself for ten minutes; \
             stop the client, or create the topic on purpose"
        );
    }

    pub(crate) fn describe_config(&self, resource: &ConfigResource) -> Result<Vec<ConfigEntry>, Failure> {
        match resource {
            ConfigResource::Topic(name) => Ok(self.topic_configs(&*self.known(name)?)),
            ConfigResource::Broker(None) => Ok(Vec::new()),
            ConfigResource::Broker(Some(id)) if *id == self.core.id() => Ok(self.broker_configs()),
            ConfigResource::Broker(Some(id)) => Err(Failure::new(
                ResponseError::InvalidRequest,
                format!("this is broker {}: ask broker {id} itself for its configuration", self.core.id()),
            )),
        }
    }

    /// Sets and resets settings of a topic.
    pub(crate) async fn alter_config(&self, change: AlterConfig, validate_only: bool) -> Result<(), Failure> {
        let name = match change.resource {
            ConfigResource::Topic(name) => name,
            ConfigResource::Broker(_) => {
                let what =
                    "settings of brokers are in their configuration files: change them there and restart";
                return Err(Failure::new(ResponseError::InvalidConfig, what));
            }
        };
        let topic = self.known(&name)?;
        let changes = change.change.settings(&self.topic_configs(&topic))?;
        // Kafka's reassignment tool takes away throttles that nobody has set, for each topic.
        if changes.iter().all(|(name, value)| value.is_none() && !topic.config.contains_key(name)) {
            return Ok(());
        }
        let command = Command::AlterTopicConfig { topic: topic.id, changes };
        self.change(command, validate_only, METADATA_TIMEOUT).await.map(drop).map_err(failure)
    }

    fn topic_configs(&self, topic: &Topic) -> Vec<ConfigEntry> {
        chronik_metadata::describe(topic, self.core.topic_defaults()).into_iter().map(topic_config).collect()
    }

    fn broker_configs(&self) -> Vec<ConfigEntry> {
        let config = &self.core.config;
        let entries = [
            ("broker.id", self.core.id().to_string(), ConfigKind::Int),
            ("node.id", self.core.id().to_string(), ConfigKind::Int),
            ("auto.create.topics.enable", config.auto_create_topics.to_string(), ConfigKind::Boolean),
            (
                "auto.leader.rebalance.enable",
                config.upkeep.auto_leader_rebalance.to_string(),
                ConfigKind::Boolean,
            ),
            (
                "connections.max.reauth.ms",
                config.connections_max_reauth.unwrap_or_default().as_millis().to_string(),
                ConfigKind::Long,
            ),
            ("default.replication.factor", config.replication_factor.to_string(), ConfigKind::Int),
            ("log.dirs", config.data_dir.display().to_string(), ConfigKind::String),
            (
                "log.retention.check.interval.ms",
                config.upkeep.retention_check_interval.as_millis().to_string(),
                ConfigKind::Long,
            ),
            ("num.partitions", config.num_partitions.to_string(), ConfigKind::Int),
            (
                "offsets.retention.minutes",
                (config.offsets_retention.as_secs() / 60).to_string(),
                ConfigKind::Int,
            ),
            ("offsets.topic.num.partitions", config.offsets_topic_partitions.to_string(), ConfigKind::Int),
            (
                "replica.lag.time.max.ms",
                config.replica_lag_time_max.as_millis().to_string(),
                ConfigKind::Long,
            ),
        ];
        let of_topics = chronik_metadata::describe_defaults(self.core.topic_defaults());
        let of_topics =
            of_topics.into_iter().map(|entry| ConfigEntry { read_only: true, ..topic_config(entry) });
        // Tools offer to delete topics only where this is shown.
        let deletion =
            plain("delete.topic.enable", true.to_string(), ConfigKind::Boolean, ConfigSource::Default);
        entries
            .into_iter()
            .map(|(name, value, kind)| plain(name, value, kind, ConfigSource::StaticBroker))
            .chain([deletion])
            .chain(of_topics)
            .collect()
    }
}

fn plain(name: &str, value: String, kind: ConfigKind, source: ConfigSource) -> ConfigEntry {
    ConfigEntry {
        name: name.to_owned(),
        value: Some(value.clone()),
        read_only: true,
        sensitive: false,
        source,
        kind,
        documentation: None,
        synonyms: vec![(name.to_owned(), Some(value), source)],
    }
}

fn topic_config(entry: chronik_metadata::ConfigEntry) -> ConfigEntry {
    let source = |source| match source {
        chronik_metadata::ConfigSource::Topic => ConfigSource::Topic,
        chronik_metadata::ConfigSource::Broker => ConfigSource::StaticBroker,
        chronik_metadata::ConfigSource::Default => ConfigSource::Default,
    };
    let kind = match entry.kind {
        chronik_metadata::ConfigType::Boolean => ConfigKind::Boolean,
        chronik_metadata::ConfigType::String => ConfigKind::String,
        chronik_metadata::ConfigType::Int => ConfigKind::Int,
        chronik_metadata::ConfigType::Long => ConfigKind::Long,
        chronik_metadata::ConfigType::Double => ConfigKind::Double,
        chronik_metadata::ConfigType::List => ConfigKind::List,
    };
    let synonyms = entry.synonyms.into_iter();
    ConfigEntry {
        name: entry.name.to_owned(),
        value: Some(entry.value),
        read_only: false,
        sensitive: false,
        source: source(entry.source),
        kind,
        documentation: Some(entry.documentation.to_owned()),
        synonyms: synonyms.map(|(name, value, of)| (name.to_owned(), Some(value), source(of))).collect(),
    }
}
