//! Topics, in the terms of the Kafka protocol.

use std::sync::Arc;
use std::time::Duration;

use kafka_protocol::error::ResponseError;
use tokio::time::Instant;
use tracing::warn;
use uuid::Uuid;

use super::{METADATA_TIMEOUT, NewTopic, Topics, auto_created};
use crate::base::errors::{failure, shortened};
use chronik_admin_types::v1::{CREATE_TOPIC, Object};
use chronik_config::settings;
use chronik_history::Consequences;
use chronik_kafka::backend::{
    self, CreatedTopic, DeletedTopic, Failure, Identity, MorePartitions, TopicInfo, TopicRef,
};
use chronik_metadata::{Command, MAX_PARTITIONS_PER_TOPIC, MetadataError, MetadataImage, Topic};

impl Topics {
    /// Returns every topic in this node's metadata, including the internal ones.
    pub fn all_topics(&self) -> Vec<Arc<TopicInfo>> {
        self.context.metadata.image().topics().map(|t| self.topic_info(t)).collect()
    }

    pub(super) fn known(&self, topic: &str) -> Result<Arc<Topic>, Failure> {
        let unknown = || failure(MetadataError::UnknownTopicName { name: shortened(topic) }.into());
        self.context.metadata.image().topic(topic).cloned().ok_or_else(unknown)
    }

    /// Rejects a `CreateTopics` request whose new topics together have more partitions than the cluster can add.
    pub async fn check_new_topics(&self, topics: &[backend::NewTopic]) -> Result<(), Failure> {
        let usual = self.context.live_config.get().get(&settings::NUM_PARTITIONS);
        self.check_capacity(|image| {
            let added = |topic: &backend::NewTopic| match topic.assignments.len() {
                _ if image.topic(&topic.name).is_some() => 0,
                0 => possible(topic.partitions.unwrap_or(usual)),
                assigned => possible(assigned),
            };
            topics.iter().map(added).sum()
        })
        .await
    }

    /// The same for a `CreatePartitions` request.
    pub async fn check_new_partitions(&self, topics: &[MorePartitions]) -> Result<(), Failure> {
        self.check_capacity(|image| {
            let added = |more: &MorePartitions| {
                Some(possible(more.count).saturating_sub(image.topic(&more.topic)?.partitions.len()))
            };
            topics.iter().filter_map(added).sum()
        })
        .await
    }

    /// Rejects a request before any of the partitions that it `adds` is placed.
    async fn check_capacity(&self, adds: impl Fn(&MetadataImage) -> usize) -> Result<(), Failure> {
        let check = || {
            let image = self.context.metadata.image();
            image.check_partition_capacity(adds(&image)).map_err(|error| failure(error.into()))
        };
        if check().is_ok() {
            return Ok(());
        }
        // The client may just have deleted topics through another node.
        self.context.read_index.clone().confirm().await;
        check()
    }

    /// Creates one topic of a `CreateTopics` request. After a mere validation, its id is nil.
    pub async fn create_for_client(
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

    /// Deletes one topic of a `DeleteTopics` request, by name or by id.
    pub async fn delete_for_client(
        &self,
        topic: TopicRef,
        timeout: Duration,
    ) -> Result<DeletedTopic, Failure> {
        let found = match topic {
            TopicRef::Name(name) => self.known(&name)?,
            TopicRef::Id(id) => {
                let unknown = || failure(MetadataError::UnknownTopic { id }.into());
                self.context.metadata.image().topic_by_id(&id).cloned().ok_or_else(unknown)?
            }
        };
        self.delete(&found, false, timeout).await.map_err(failure)?;
        Ok(DeletedTopic { name: found.name.clone(), id: found.id })
    }

    /// Raises a topic's number of partitions to the total that a `CreatePartitions` request gives.
    pub async fn create_partitions(
        &self,
        mut more: MorePartitions,
        validate_only: bool,
        timeout: Duration,
        consequences: &Consequences,
    ) -> Result<(), Failure> {
        if self.context.config.is_development()
            && let Some(assigned) = &mut more.assignments
        {
            assigned.fill(vec![self.context.id()]);
        }
        let command = Command::CreatePartitions {
            topic: self.known(&more.topic)?.id,
            total: more.count,
            replicas: more.assignments,
            unavailable: self.context.unavailable(),
        };
        self.change(command, validate_only, timeout, consequences).await.map(drop).map_err(failure)
    }

    /// Creates topics that a client has asked for and that do not exist. A topic that was deleted a short while ago is reported
    /// as unknown instead: a client that still uses it would undo what an operator has done.
    pub async fn auto_create_topics(
        &self,
        by: &Identity,
        names: Vec<String>,
    ) -> Vec<Result<(), ResponseError>> {
        let usual = possible(self.context.live_config.get().get(&settings::NUM_PARTITIONS));
        let adds =
            |image: &MetadataImage| usual * names.iter().filter(|name| image.topic(name).is_none()).count();
        let within_limit = &self.check_capacity(adds).await;
        let create = |name: String| async move {
            if self.context.blocks_auto_creation(&name) {
                self.log_rejected_creation(by, &name);
                return Err(ResponseError::UnknownTopicOrPartition);
            }
            let object = Object::Topic(name.clone());
            let new = NewTopic { name, ..NewTopic::default() };
            let id = || auto_created::marked((self.context.new_id)());
            let created = async {
                within_limit.clone()?;
                self.create_with_id(id, new, false, METADATA_TIMEOUT).await.map_err(failure)
            };
            let result = self.audit.audited(by, CREATE_TOPIC.action(), object, false, created).await;
            match result {
                Ok(_) => Ok(()),
                // Another request has created the topic first.
                Err(e) if e.error == ResponseError::TopicAlreadyExists => Ok(()),
                Err(e) => Err(e.error),
            }
        };
        chronik_util::concurrently(names, create).await
    }

    fn log_rejected_creation(&self, by: &Identity, topic: &str) {
        let Some(held_back) = self.rejected_creations.may_log(Instant::now()) else { return };
        let Identity { principal, host } = by;
        warn!(
            topic,
            %principal,
            %host,
            held_back,
            "a client requested a recently deleted topic: it is not auto-created for ten minutes; stop the client, or create the topic explicitly"
        );
    }
}

/// Returns a number of partitions that a topic can have, and 0 for any other: such a topic gets an error of its own.
fn possible(partitions: impl TryInto<usize>) -> usize {
    partitions.try_into().ok().filter(|count| *count <= MAX_PARTITIONS_PER_TOPIC).unwrap_or(0)
}
