//! Topics: they are created, altered, deleted and described by the same rules for all clients and operators. Also hands out
//! [`producer_ids`].
//!
//! - [`view`]: topics and brokers as clients see them;
//! - [`kafka`]: the requests of Kafka clients; [`configs`]: those about settings, also of brokers;
//! - [`internal`]: operations that are forbidden on internal topics;
//! - `operations/changes/topic_changes`: the requests of operators.

pub mod auto_created;
mod configs;
mod coordinators;
pub mod internal;
mod kafka;
pub mod producer_ids;
mod static_configs;
mod view;

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;
use std::sync::atomic::AtomicUsize;
use std::time::Duration;

use chronik_config::settings;
use parking_lot::RwLock;
use tokio::time::Instant;
use uuid::Uuid;

use crate::base::audit::Audit;
use crate::base::context::Context;
use crate::data::access::Access;
use chronik_cluster::calls::write_json;
use chronik_cluster::{ProposalError, now_ms};
use chronik_history::Consequences;
use chronik_kafka::LogRateLimiter;
use chronik_metadata::{
    Assignment, BrokerId, Command, ConfigError, MAX_PARTITIONS_PER_TOPIC, MetadataError, MetadataImage,
    Outcome, REMOTE_STORAGE_ENABLE, SCHEMAS, Topic, check_compaction_lags, is_internal, tidy,
};
use internal::{
    check_creation, check_deletion, check_growth, check_registry, check_settings, usual_partitions,
};
pub use view::reassignment;

/// The size from which a command about a topic is checked before it is proposed, in bytes.
const LARGE_COMMAND: usize = 16 << 10;
/// How long a change of the metadata may take if no client has set a timeout for it.
pub(crate) const METADATA_TIMEOUT: Duration = Duration::from_secs(10);

/// A topic that is to be created. Where a value is `None`, the configuration of the brokers decides.
#[derive(Debug, Clone, Default)]
pub struct NewTopic {
    /// The name, which no other topic may have.
    pub name: String,
    /// The number of partitions.
    pub partitions: Option<i32>,
    /// The number of replicas of each partition.
    pub replication_factor: Option<i16>,
    /// Partitions with their brokers; empty if the cluster is to place them.
    pub assignments: Vec<(i32, Vec<BrokerId>)>,
    /// The settings that override the defaults, by name.
    pub config: BTreeMap<String, String>,
}

impl NewTopic {
    /// Replaces the replicas of a production topic by one on this node.
    fn place_on(&mut self, node: BrokerId) {
        self.replication_factor = self.replication_factor.map(|factor| factor.min(1));
        for (_, brokers) in &mut self.assignments {
            *brokers = vec![node];
        }
    }

    fn assignment(&self, usual_partitions: i32, usual_factor: i16) -> Result<Assignment, MetadataError> {
        if self.assignments.is_empty() {
            return Ok(Assignment::Automatic {
                partitions: self.partitions.unwrap_or(usual_partitions),
                replication_factor: self.replication_factor.unwrap_or(usual_factor),
            });
        }
        let assigned: BTreeMap<i32, &Vec<BrokerId>> =
            self.assignments.iter().map(|(index, brokers)| (*index, brokers)).collect();
        if assigned.len() != self.assignments.len() || assigned.keys().copied().ne(0..assigned.len() as i32) {
            let reason = "partitions must be numbered from 0 without gaps".to_owned();
            return Err(MetadataError::InvalidReplicaAssignment { reason });
        }
        Ok(Assignment::Explicit(assigned.into_values().cloned().collect()))
    }
}

/// The error for an outcome that does not belong to the command. No metadata leader returns one.
fn another_outcome() -> ProposalError {
    MetadataError::InvalidRequest { reason: "unexpected outcome of the metadata command".to_owned() }.into()
}

/// Whether the command requests more partitions than a topic can have.
fn exceeds_topic_limit(command: &Command) -> bool {
    let (Command::CreateTopic { assignment: Assignment::Automatic { partitions: total, .. }, .. }
    | Command::CreatePartitions { total, .. }
    | Command::AlterTopic { total, .. }) = command
    else {
        return false;
    };
    usize::try_from(*total).is_ok_and(|total| total > MAX_PARTITIONS_PER_TOPIC)
}

/// The service that knows and changes topics, and hands out producer ids.
pub struct Topics {
    context: Arc<Context>,
    audit: Audit,
    /// Decides which topics a principal may use for dead letters.
    pub access: Arc<Access>,
    /// Topics as clients see them.
    infos: RwLock<HashMap<Uuid, view::Cached>>,
    /// Limits how often the log says that a client has asked for a topic that was deleted a short while ago.
    rejected_creations: LogRateLimiter,
    producer_ids: producer_ids::ProducerIds,
    /// Counts the coordinator look-ups, so that an isolated node names each replica in turn.
    coordinator_lookups: AtomicUsize,
}

impl Topics {
    /// Creates the service. The topics themselves are in the context's metadata.
    pub fn new(context: Arc<Context>, audit: Audit, access: Arc<Access>) -> Self {
        Self {
            context,
            audit,
            access,
            infos: RwLock::default(),
            rejected_creations: LogRateLimiter::one_in(Duration::from_mins(1)),
            producer_ids: producer_ids::ProducerIds::default(),
            coordinator_lookups: AtomicUsize::new(0),
        }
    }

    /// Creates a topic, and waits until it can be used. With `validate_only`, only returns what the topic would be.
    pub async fn create(
        &self,
        new: NewTopic,
        validate_only: bool,
        timeout: Duration,
    ) -> Result<Topic, ProposalError> {
        self.create_with_id(|| (self.context.new_id)(), new, validate_only, timeout).await
    }

    /// Creates the topic of the schema registry, with as many of the default replicas as there are nodes.
    pub async fn create_for_registry(&self) -> Result<Topic, ProposalError> {
        let nodes = self.context.metadata.image().brokers().values().filter(|it| !it.draining).count();
        let factor = self.context.live_config.get().replication_factor;
        let new = NewTopic {
            name: SCHEMAS.to_owned(),
            partitions: Some(1),
            replication_factor: Some(factor.min(i16::try_from(nodes).unwrap_or(factor))),
            config: [("cleanup.policy".to_owned(), "compact".to_owned())].into(),
            ..NewTopic::default()
        };
        self.create_unreserved(|| (self.context.new_id)(), new, false, METADATA_TIMEOUT).await
    }

    async fn create_with_id(
        &self,
        id: impl FnOnce() -> Uuid,
        new: NewTopic,
        validate_only: bool,
        timeout: Duration,
    ) -> Result<Topic, ProposalError> {
        let image = self.context.metadata.image();
        // Tools that create their topics at every start expect to be told that it exists.
        if image.topic(&new.name).is_none() {
            check_registry(&image, &new.name, "created by clients")?;
        }
        drop(image);
        self.create_unreserved(id, new, validate_only, timeout).await
    }

    async fn create_unreserved(
        &self,
        id: impl FnOnce() -> Uuid,
        mut new: NewTopic,
        validate_only: bool,
        timeout: Duration,
    ) -> Result<Topic, ProposalError> {
        new.config.iter_mut().for_each(|(name, value)| tidy(name, value));
        let node = self.context.live_config.get();
        let usual =
            usual_partitions(&new.name, node.get(&settings::NUM_PARTITIONS), node.offsets_topic_partitions);
        if node.is_development() {
            new.place_on(node.node_id);
        }
        check_creation(&new, usual)?;
        self.check_remote_storage(new.config.get(REMOTE_STORAGE_ENABLE))?;
        if let Some(followed) = self.context.metadata.image().following().filter(|_| !is_internal(&new.name))
        {
            let reason = format!("this cluster is the standby of {followed}: create the topic there");
            return Err(MetadataError::InvalidRequest { reason }.into());
        }
        let command = Command::CreateTopic {
            id: internal::prescribe(&mut new).unwrap_or_else(id),
            assignment: new.assignment(usual, node.replication_factor)?,
            name: new.name,
            config: new.config,
            unavailable: self.context.unavailable(),
        };
        let Outcome::TopicCreated(topic) = self.carry_out(command, validate_only, timeout).await? else {
            return Err(another_outcome());
        };
        if !validate_only {
            self.wait_until_served(&topic, timeout).await;
        }
        Ok(topic)
    }

    /// Like [`Self::carry_out_tracked`], for a command that has no hazards and no values to undo.
    async fn carry_out(
        &self,
        command: Command,
        validate_only: bool,
        timeout: Duration,
    ) -> Result<Outcome, ProposalError> {
        debug_assert!(command.subjects().is_none(), "the consequences of this command would be lost");
        self.carry_out_tracked(command, validate_only, timeout, &Consequences::default()).await
    }

    /// Proposes the command. With `validate_only`, applies it to a copy of the metadata instead.
    async fn carry_out_tracked(
        &self,
        command: Command,
        validate_only: bool,
        timeout: Duration,
        consequences: &Consequences,
    ) -> Result<Outcome, ProposalError> {
        self.check_compaction_lags(&command)?;
        if validate_only {
            self.context.classify(&command, consequences);
            return Ok((*self.context.metadata.image()).clone().apply(command)?);
        }
        // A command is written to the metadata log before it is applied. A large or excessive one is tried here first,
        // so that clients cannot fill the log with commands that are rejected.
        if exceeds_topic_limit(&command) || write_json(&command).is_ok_and(|json| json.len() > LARGE_COMMAND)
        {
            (*self.context.metadata.image()).clone().apply(command.clone())?;
        }
        self.context.propose_tracked(command, timeout, consequences).await
    }

    /// Rejects a command that sets one of the two compaction lags so that they contradict each other.
    fn check_compaction_lags(&self, command: &Command) -> Result<(), MetadataError> {
        let is_lag = |name: &String| name.ends_with(".compaction.lag.ms");
        let sets_lag = match command {
            Command::CreateTopic { config, .. } => config.keys().any(is_lag),
            Command::AlterTopicConfig { changes, .. } | Command::AlterTopic { changes, .. } => {
                changes.keys().any(is_lag)
            }
            _ => false,
        };
        match sets_lag.then(|| (*self.context.metadata.image()).clone().apply(command.clone())) {
            Some(Ok(
                Outcome::TopicCreated(topic)
                | Outcome::TopicConfigAltered(topic)
                | Outcome::TopicAltered(topic),
            )) => Ok(check_compaction_lags(&topic, &self.context.topic_defaults())?),
            _ => Ok(()),
        }
    }

    /// Waits until this node knows the topic and every partition has a leader, so that a client can use the topic at once. The
    /// topic exists even if this takes too long, or if this node is cut off meanwhile.
    async fn wait_until_served(&self, topic: &Topic, timeout: Duration) {
        let deadline = Instant::now() + timeout.min(METADATA_TIMEOUT);
        let metadata = &self.context.metadata;
        if !metadata.wait_for(deadline, |image| image.topic_by_id(&topic.id).is_some()).await {
            return;
        }
        let elected = async {
            for partition in &topic.partitions {
                self.context.wait_for_leadership(partition.group, deadline, |_| true).await;
            }
        };
        tokio::select! {
            biased;
            () = elected => {}
            // This also ends when the node is cut off.
            _ = metadata.wait_for(deadline, |image| image.topic_by_id(&topic.id).is_none()) => {}
        }
    }

    /// Deletes a topic, and waits until this node does not know it any more. For a while it can be brought
    /// back, unless it is permanently deleted.
    pub async fn delete(
        &self,
        topic: &Topic,
        for_good: bool,
        timeout: Duration,
    ) -> Result<(), ProposalError> {
        check_deletion(&self.context.metadata.image(), topic)?;
        let (id, now_ms) = (topic.id, now_ms());
        let is_kept = !for_good && self.context.config.upkeep.undelete_within.is_some();
        let command =
            if is_kept { Command::SetTopicAside { id, now_ms } } else { Command::DeleteTopic { id } };
        self.context.metadata.propose(command, timeout).await?;
        self.context.wait_until_applied(timeout, |image| image.topic_by_id(&topic.id).is_none()).await;
        Ok(())
    }

    /// Brings a deleted topic back under a name, and waits until it can be used.
    pub async fn undelete(
        &self,
        id: Uuid,
        name: String,
        validate_only: bool,
        timeout: Duration,
    ) -> Result<Topic, ProposalError> {
        let image = self.context.metadata.image();
        if image.deleted_topics().get(&id).is_some_and(|deleted| deleted.topic.name != name) {
            check_registry(&image, &name, "replaced by another topic")?;
        }
        let command = Command::UndeleteTopic { id, name };
        let Outcome::TopicUndeleted(topic) = self.carry_out(command, validate_only, timeout).await? else {
            return Err(another_outcome());
        };
        if !validate_only {
            self.wait_until_served(&topic, timeout).await;
        }
        Ok(topic)
    }

    /// Carries out a command that changes a topic. Then waits until this node knows the changed topic and new partitions have a
    /// leader. The topic is changed even if this takes too long.
    pub async fn change(
        &self,
        mut command: Command,
        validate_only: bool,
        timeout: Duration,
        consequences: &Consequences,
    ) -> Result<Topic, ProposalError> {
        let image = self.context.metadata.image();
        if let Command::AlterTopicConfig { changes, .. } | Command::AlterTopic { changes, .. } = &mut command
        {
            let values = changes.iter_mut().filter_map(|(name, value)| Some((name, value.as_mut()?)));
            values.for_each(|(name, value)| tidy(name, value));
        }
        check_growth(&image, &command)?;
        check_settings(&image, &command)?;
        if let Command::AlterTopicConfig { changes, .. } | Command::AlterTopic { changes, .. } = &command {
            self.check_remote_storage(changes.get(REMOTE_STORAGE_ENABLE).and_then(Option::as_ref))?;
        }
        let changed = self.carry_out_tracked(command, validate_only, timeout, consequences).await?;
        let (Outcome::TopicAltered(topic)
        | Outcome::PartitionsCreated(topic)
        | Outcome::TopicConfigAltered(topic)) = changed
        else {
            return Err(another_outcome());
        };
        if !validate_only {
            let count = topic.partitions.len();
            let known = |image: &MetadataImage| {
                let found = image.topic_by_id(&topic.id);
                found.is_none_or(|t| t.partitions.len() >= count && t.config == topic.config)
            };
            self.context.wait_until_applied(timeout.min(METADATA_TIMEOUT), known).await;
            if image.topic_by_id(&topic.id).is_none_or(|before| before.partitions.len() < count) {
                self.wait_until_served(&topic, timeout).await;
            }
        }
        Ok(topic)
    }

    /// Rejects tiered storage if there is no object store, as Kafka does. A development node keeps all records instead.
    fn check_remote_storage(&self, wanted: Option<&String>) -> Result<(), MetadataError> {
        match wanted.filter(|_| !self.context.config.is_development()) {
            Some(value) if value == "true" && self.context.config.object_store.is_none() => {
                let remedy =
                    "no object store is configured: set OBJECT_STORE_BACKEND and S3_BUCKET on all nodes";
                let (name, remedy) = (REMOTE_STORAGE_ENABLE.to_owned(), remedy.to_owned());
                Err(ConfigError::BadValue { name, value: value.clone(), remedy }.into())
            }
            _ => Ok(()),
        }
    }
}
