//! Creates the topics of a restore or a standby, each partition with the records that it is to get.

use chronik_admin_types::ErrorCode::TooFewNodes;
use chronik_admin_types::units::count;
use chronik_archive::StoreError;
use chronik_archive::search::{Copies, Extent, Search};
use chronik_archive::settings::{Settings, TopicSettings};
use chronik_cluster::ProposalError;
use chronik_metadata::{Command, MetadataError, Restoring};
use futures::{StreamExt, TryStreamExt};
use twox_hash::XxHash3_64;
use uuid::{Builder, Uuid};

use super::{AT_ONCE, TIMEOUT};
use crate::Archive;
use crate::transactions::{Plan, has_transactions, settled_end};
use chronik_node::base::errors::{ServiceError, unavailable};

/// The settings that let a topic's records expire.
const RETENTION: [&str; 2] = ["retention.ms", "retention.bytes"];

/// What a new topic does with an archived one.
#[derive(Clone, Copy)]
pub(crate) enum Goal<'a> {
    /// It gets the records once.
    Restore(&'a Plan),
    /// It follows the cluster that has these settings.
    Follow(&'a Settings),
}

impl Archive {
    /// The id of a restored topic. Its first half follows from the request, so that a topic is recognized that the same request has
    /// created before an interruption. The second half is random, so that no later topic shares its folder in the archive.
    pub(crate) fn new_id(&self, cluster: &str, from: &TopicSettings, name: &str, at_ms: Option<i64>) -> Uuid {
        let request = XxHash3_64::oneshot(format!("{cluster} {} {name} {at_ms:?}", from.id).as_bytes());
        let random = (self.context.new_id)().as_u64_pair().1;
        let new = Builder::from_random_bytes(Uuid::from_u64_pair(request, random).into_bytes()).into_uuid();
        let existing = self.context.metadata.image().topic(name).map(|topic| topic.id);
        existing.filter(|id| id.as_u64_pair().0 == new.as_u64_pair().0).unwrap_or(new)
    }

    /// What each partition of the topic gets. One that follows gets what is there without a gap, since the rest may only be late,
    /// and also the records that can be undeleted.
    pub(crate) async fn extents(
        &self,
        search: &Search,
        cluster: &str,
        topic: &TopicSettings,
        goal: Goal<'_>,
    ) -> Result<Vec<Restoring>, StoreError> {
        let follows = matches!(goal, Goal::Follow(_));
        let extent = async |partition| {
            let log = search.log(topic.id, partition, Copies::Best).await?;
            let Extent { mut start, mut end, .. } = log.extent(&search.store).await?.unwrap_or_default();
            let mut aborted = Vec::new();
            match goal {
                Goal::Restore(plan) => {
                    end = end.min(plan.end((topic.id, partition))).max(start);
                    aborted = plan.aborted((topic.id, partition));
                }
                Goal::Follow(settings) => {
                    let kept = search.bounds(topic.id, partition).current_start().map(|start| start.kept);
                    start = kept.filter(|kept| log.reaches(*kept) >= start).unwrap_or(start);
                    end = log.reaches(start);
                    if has_transactions(settings) {
                        end = settled_end(&search.store, &log, end).await?.max(start);
                    }
                }
            }
            let missing = log.lacks(&(start..end));
            let (cluster, topic, copy_ms) = (cluster.to_owned(), topic.id, log.copy.map(|copy| copy.ms));
            let at_ms = search.at_ms;
            Ok(Restoring {
                cluster,
                topic,
                partition,
                start,
                end,
                missing,
                follows,
                copy_ms,
                at_ms,
                aborted,
                ..Restoring::default()
            })
        };
        futures::stream::iter(0..topic.partitions).map(extent).buffered(AT_ONCE).try_collect().await
    }

    /// The replication factor of a restored topic. A smaller cluster lowers it, but not below its own default: the
    /// other nodes may only be late.
    pub fn replication_factor(&self, from: &TopicSettings) -> Result<i16, ServiceError> {
        let nodes = self.context.metadata.image().brokers().len() as i16;
        let needed = from.replication_factor.min(self.context.live_config.get().replication_factor);
        if nodes < needed {
            let detail = format!(
                "topic {} needs {needed} replicas, and the cluster has {}",
                from.name,
                count(nodes as u64, "node")
            );
            let hint = "start the other nodes, or lower the setting replication_factor";
            return Err(unavailable(TooFewNodes, detail, hint));
        }
        Ok(from.replication_factor.min(nodes))
    }

    /// Creates a topic that is to get records. Returns why it was not created.
    pub async fn create(
        &self,
        name: &str,
        id: Uuid,
        from: &TopicSettings,
        partitions: Vec<Restoring>,
        keeps_all: bool,
        dry_run: bool,
    ) -> Result<Option<String>, ServiceError> {
        if self.context.metadata.image().erased_topics().contains(&from.id) {
            return Ok(Some("its records were erased by chronikctl topic purge".to_owned()));
        }
        if let Some(source) = &from.inherits_from {
            return Ok(Some(format!(
                "its records were not yet copied to this timeline at that time; restore a later time, or one before \
                 the fork with --cluster-id {source} --at TIME"
            )));
        }
        let replication_factor = self.replication_factor(from)?;
        let mut config = from.config.clone();
        // An operator who compacted all topics by mistake wants their earlier records back.
        if self.context.metadata.image().broker_settings().imposes_compaction(&config) {
            config.insert("cleanup.policy".to_owned(), "delete".to_owned());
        }
        if keeps_all {
            config.extend(RETENTION.map(|name| (name.to_owned(), "-1".to_owned())));
        }
        // Under another name it is an ordinary topic, which no link could continue.
        let stays_linked = name == from.name;
        let command = Command::RestoreTopic {
            name: name.to_owned(),
            id,
            replication_factor,
            config,
            partitions,
            origin: from.origin.clone().filter(|_| stays_linked).map(Box::new),
            unavailable: self.context.unavailable(),
        };
        let result = if dry_run {
            (*self.context.metadata.image()).clone().apply(command).map(drop).map_err(ProposalError::Refused)
        } else {
            self.context.metadata.propose(command, TIMEOUT).await.map(drop)
        };
        match result {
            Ok(()) => Ok(None),
            Err(ProposalError::Refused(e @ MetadataError::TopicExists { .. })) => Ok(Some(e.to_string())),
            Err(e) => Err(e.into()),
        }
    }
}
