//! Keeps the topics of a standby, and their access rules, as they are in the cluster that it follows.
//!
//! Must never: touch topics that do not follow.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::{Instant, MissedTickBehavior};
use tracing::{info, warn};

use crate::Archive;
use crate::restore::Goal;
use crate::upload::UPLOAD_INTERVAL;
use chronik_admin_types::v1::AuditEntry;
use chronik_archive::access::{self, Way};
use chronik_archive::search::Search;
use chronik_archive::settings::{self, Settings, TopicSettings};
use chronik_archive::standby::{alteration, followed, origin_change};
use chronik_archive::{Store, StoreError, group_settings};
use chronik_cluster::now_ms;
use chronik_metadata::Command;
use chronik_node::base::tasks::Task;
use chronik_node::data::exposure::protection;

/// How often everything is compared although nothing seems to have changed there, and the offsets of groups are taken over.
const COMPARED: Duration = Duration::from_mins(5);
/// The key of errors with topics.
const TOPICS: &str = "topics";

pub(crate) async fn run(archive: Arc<Archive>, task: Task) {
    let mut tick = tokio::time::interval(UPLOAD_INTERVAL);
    tick.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let (mut seen, mut compared, mut topics) = (None, None, 0);
    let mut own_protection = protection(&archive.context);
    loop {
        task.record_reported(archive.standby_errors.lock().get(TOPICS).map_or(Ok(()), Err));
        tick.tick().await;
        let image = archive.context.metadata.image();
        let leads = archive.context.leads_metadata();
        let Some(cluster) = image.actively_following().filter(|cluster| leads && archive.may_copy(cluster))
        else {
            (seen, compared) = (None, None);
            *archive.has_exposure.lock() = false;
            archive.standby_errors.lock().remove(TOPICS);
            continue;
        };
        let is_due = compared.is_none_or(|at: Instant| at.elapsed() >= COMPARED);
        if is_due {
            (seen, compared) = (None, Some(Instant::now()));
        }
        // A topic that an operator has deleted here is copied again.
        if std::mem::replace(&mut topics, image.topic_count()) > image.topic_count() {
            seen = None;
        }
        // A change of this cluster's protection can expose topics.
        let current = protection(&archive.context);
        if std::mem::replace(&mut own_protection, current) != current {
            seen = None;
        }
        let follow = async {
            let known = seen.clone();
            let obstacles = archive.follow_topics(cluster, &mut seen).await?;
            if is_due {
                // Only the promotion reports groups that have members here, and offsets that the archive has lost.
                archive.follow_offsets(cluster, false, &mut Vec::new()).await?;
            }
            Ok::<_, StoreError>((known != seen || seen.is_none()).then_some(obstacles))
        };
        let error = match task.long_pass(follow).await {
            // What was in the way is still there if nothing was compared.
            Ok(None) => continue,
            Ok(Some(obstacles)) => obstacles.join("; "),
            Err(e) => e.to_string(),
        };
        if error.is_empty() {
            archive.standby_errors.lock().remove(TOPICS);
        } else if archive.standby_errors.lock().insert(TOPICS, error.clone()).as_ref() != Some(&error) {
            warn!(cluster, "the standby cannot copy all topics and settings; retrying: {error}");
        }
    }
}

impl Archive {
    /// Takes over what has changed in the settings of the cluster that is followed. `seen` is the object that was read last. Returns what
    /// cannot follow.
    pub(super) async fn follow_topics(
        &self,
        cluster: &str,
        seen: &mut Option<String>,
    ) -> Result<Vec<String>, StoreError> {
        let _alone = self.following.lock().await;
        let store = self.store().await?;
        let newest = settings::newest(&store, cluster, None).await?.map(|object| object.name);
        // Without any, the archive is being deleted.
        let Some(name) = newest.clone().filter(|_| newest > *seen) else { return Ok(Vec::new()) };
        let theirs = settings::read_object(&store, name).await?;
        let image = self.context.metadata.image();
        let followed = followed(&image, cluster);
        let (withheld, exposure) = self.withheld_by_standby(&theirs);
        *self.has_exposure.lock() = exposure.is_some();
        let new: Vec<_> = theirs
            .topics
            .iter()
            .filter(|topic| !topic.internal && !followed.contains_key(&topic.id))
            .filter(|topic| !withheld.contains(topic.name.as_str()))
            .collect();
        // First those that go: a new one may have the name.
        let mut commands = access::changes(&image, &theirs, Way::Mirror);
        if let Some(groups) = &theirs.groups {
            // Consumer groups that read only here keep their settings.
            let mut own = image.group_configs().clone();
            own.retain(|group, values| {
                groups.contains_key(group) || values.keys().any(|name| !name.starts_with("consumer."))
            });
            commands.extend(group_settings::changes(&own, groups, Way::Mirror));
        }
        for (id, topic) in followed {
            let theirs = theirs.topics.iter().find(|theirs| theirs.id == id);
            commands.extend(theirs.and_then(|theirs| origin_change(&image, topic, theirs)));
            commands.extend(match theirs {
                Some(theirs) => alteration(topic, theirs),
                None => Some(Command::SetTopicAside { id: topic.id, now_ms: now_ms() }),
            });
        }
        let mut obstacles = Vec::from_iter(exposure);
        obstacles.extend(self.mark_exposed(cluster, &theirs, &withheld).await.err().map(|e| e.message));
        let reason = format!("this cluster is the standby of {cluster}");
        let entry = AuditEntry { principal: "standby".to_owned(), reason, ..AuditEntry::default() };
        for command in commands {
            if !self.follows(cluster) {
                return Ok(obstacles);
            }
            let done = self.propose_audited(command, &entry).await;
            obstacles.extend(done.err().map(|e| e.to_string()));
        }
        obstacles.extend(self.create_followed(store, cluster, &theirs, new).await?);
        // What has failed is tried again in the next round.
        *seen = newest.filter(|_| obstacles.is_empty());
        Ok(obstacles)
    }

    /// Whether this cluster is the standby of that one.
    pub(super) fn follows(&self, cluster: &str) -> bool {
        self.context.metadata.image().following() == Some(cluster)
    }

    /// Creates topics that follow. Returns what is in the way.
    async fn create_followed(
        &self,
        store: Store,
        cluster: &str,
        settings: &Settings,
        new: Vec<&TopicSettings>,
    ) -> Result<Vec<String>, StoreError> {
        let mut obstacles = Vec::new();
        if new.is_empty() {
            return Ok(obstacles);
        }
        let ids = new.iter().map(|topic| topic.id).collect();
        let search = Search::begin(store, cluster, &ids, None).await?;
        for from in new {
            let partitions = self.extents(&search, cluster, from, Goal::Follow(settings)).await?;
            let id = self.new_id(cluster, from, &from.name, None);
            let created = self.create(&from.name, id, from, partitions, false, false).await;
            match created {
                Ok(None) => info!(cluster, topic = from.name, "the standby now follows this topic"),
                Ok(Some(obstacle)) => obstacles.push(obstacle),
                Err(e) => obstacles.push(format!("topic {}: {}", from.name, e.message)),
            }
        }
        Ok(obstacles)
    }
}
