//! Starts the erasure of the deleted topics that an operator names, and reports its progress.

use std::collections::BTreeMap;
use std::time::Duration;

use chronik_admin_types::ErrorCode::{ArchiveUnavailable, TopicExists, UnknownTopic};
use chronik_admin_types::v1::{ErasureState, TopicErasure, TopicErasures};
use chronik_util::{CommandLine, nearest};
use uuid::Uuid;

use chronik_backup::Archive;
use chronik_metadata::{Command, MetadataImage, TopicTombstone};
use chronik_node::base::context::Context;
use chronik_node::base::errors::{ServiceError, TIMEOUT, conflict, shortened, unavailable, unknown};
use chronik_wal::DiskSpaceLevel;

/// How long the archive is searched for topics that the metadata no longer knows.
const SEARCH_TIMEOUT: Duration = Duration::from_secs(10);

/// Erases all deleted topics that had this name, or the one with this id.
pub async fn erase(
    context: &Context,
    archive: &Archive,
    wanted: &str,
    dry_run: bool,
) -> Result<TopicErasures, ServiceError> {
    let image = context.current_image().await?;
    let named = deleted(&image).filter(|(id, name)| is_named(*id, name, wanted));
    let mut topics: BTreeMap<Uuid, String> = named.map(|(id, name)| (id, name.to_owned())).collect();
    let search = archive.forgotten_topics(&image, wanted, topics.is_empty());
    let found = match tokio::time::timeout(SEARCH_TIMEOUT, search).await {
        Ok(found) => found.map_err(|error| error.to_string()),
        Err(_) => Err(format!("the search took more than {} s", SEARCH_TIMEOUT.as_secs())),
    };
    topics.extend(found.iter().flatten().map(|id| (*id, wanted.to_owned())));
    // A store that fails must not keep the operator from freeing a disk.
    let warning =
        found.err().map(|cause| format!("the archive may have earlier topics of this name: {cause}"));
    if topics.is_empty() {
        return Err(match warning {
            Some(message) => unavailable(ArchiveUnavailable, message, "see chronikctl backup status"),
            None => not_deleted(&image, wanted),
        });
    }
    let command = Command::EraseTopics { topics };
    let mut after = MetadataImage::clone(&image);
    after.apply(command.clone())?;
    if !dry_run {
        context.metadata.propose(command, TIMEOUT).await?;
    }
    Ok(TopicErasures { dry_run, warning, ..view(context, &after, wanted) })
}

/// The erasures of the topics that had this name, or of the one with this id.
pub async fn progress(context: &Context, wanted: &str) -> Result<TopicErasures, ServiceError> {
    let erasures = view(context, &*context.current_image().await?, wanted);
    if erasures.topics.is_empty() {
        let message = format!("no erasure of topic '{}' is known", shortened(wanted));
        return Err(unknown(UnknownTopic, message, None, "chronikctl topic purge --help"));
    }
    Ok(erasures)
}

/// The ids and names of all deleted topics that the metadata knows.
fn deleted(image: &MetadataImage) -> impl Iterator<Item = (Uuid, &str)> {
    let kept = image.deleted_topics().values().map(|deleted| (deleted.topic.id, deleted.topic.name.as_str()));
    let permanent = image.tombstones().iter().map(|topic| (topic.id, topic.name.as_str()));
    kept.chain(permanent).filter(|(id, _)| image.topic_by_id(id).is_none())
}

fn is_named(id: Uuid, name: &str, wanted: &str) -> bool {
    name == wanted || wanted.parse() == Ok(id)
}

fn not_deleted(image: &MetadataImage, wanted: &str) -> ServiceError {
    if image.topic(wanted).is_some() {
        let remedy =
            format!("delete it first: chronikctl {}", CommandLine::new("topic delete").operand(wanted));
        return conflict(TopicExists, format!("topic '{wanted}' is not deleted"), remedy);
    }
    let names: Vec<&str> = deleted(image).map(|(_, name)| name).collect();
    let message = format!("there is no deleted topic '{}' to erase", shortened(wanted));
    unknown(UnknownTopic, message, nearest(wanted, &names), "chronikctl topic list --deleted")
}

fn view(context: &Context, image: &MetadataImage, wanted: &str) -> TopicErasures {
    let of_topic = |topic: &TopicTombstone| {
        let erasure = topic.erasure.as_ref().filter(|_| is_named(topic.id, &topic.name, wanted))?;
        let state = match (erasure.is_finished, erasure.unverified.is_empty()) {
            (false, _) => ErasureState::Erasing,
            (true, false) => ErasureState::Unverified,
            (true, true) => ErasureState::Erased,
        };
        Some(TopicErasure {
            topic: topic.name.clone(),
            topic_id: topic.id.to_string(),
            state,
            pending_nodes: erasure.brokers.iter().copied().filter(|id| image.registered(*id)).collect(),
            unverified: erasure.unverified.iter().cloned().collect(),
        })
    };
    TopicErasures {
        topics: image.tombstones().iter().filter_map(of_topic).collect(),
        has_archive: context.config.object_store.is_some(),
        name_in_use: image.topic(wanted).is_some(),
        down_nodes: image.brokers().keys().copied().filter(|id| !context.liveness.is_alive(*id)).collect(),
        full_nodes: image
            .brokers()
            .keys()
            .copied()
            .filter(|id| context.liveness.room(*id) == DiskSpaceLevel::Full)
            .collect(),
        ..TopicErasures::default()
    }
}
