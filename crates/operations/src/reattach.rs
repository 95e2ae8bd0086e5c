//! Attaches promoted topics to their link again: deletes them here, and lets the link forget their promotion.
//! Its next round then copies them like new topics. An interrupted request can be repeated.
//!
//! Must never: delete a topic unless the link can copy it again.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use chronik_admin_types::ErrorCode::{InvalidRequest, Leaderless, LinkPaused, NotAtSource, NotPromoted};
use chronik_admin_types::v1::{DeleteTopicRequest, ReattachRequest, ReattachedTopic, Reattachment};
use chronik_link::source::{Source, Topology, Which};
use chronik_link::{selection, shown};
use chronik_metadata::link::{Link, LinkChange};
use chronik_metadata::{Command, MetadataImage};
use futures::{StreamExt, TryStreamExt, stream};
use tracing::info;

use crate::changes::topic_changes::{Removal, TopicChanges};
use chronik_links::Links;
use chronik_links::manage::link_named;
use chronik_node::base::caller::Caller;
use chronik_node::base::errors::{ServiceError, conflict, invalid, shortened, unavailable};

/// How many topics are previewed, or deleted, at the same time.
const AT_ONCE: usize = 8;

/// The offsets that the source has, by topic and partition.
type SourceOffsets = BTreeMap<(String, i32), Range<i64>>;

/// Attaches the topics of the request again, or previews that.
pub async fn reattach(
    links: &Links,
    changes: &TopicChanges,
    link: &str,
    request: ReattachRequest,
    caller: &Caller,
) -> Result<Reattachment, ServiceError> {
    let image = links.current_image().await?;
    let link = link_named(&image, link)?;
    let (names, dry_run) = (select(&image, &link, &request)?, request.dry_run);
    let (source, topology) = links.probe(&link).await?;
    check_copied_again(&image, &link, &topology, &names)?;
    let offsets = source_offsets(&link, &source, &topology, &names).await?;
    let previews = stream::iter(names.clone())
        .map(|name| preview(changes, &image, &link, &offsets, name, dry_run, caller));
    let topics: Vec<ReattachedTopic> = previews.buffered(AT_ONCE).try_collect().await?;
    if !dry_run {
        // The source may have been slow, and a name may belong to another topic by now.
        let image = links.current_image().await?;
        select(&image, &link, &request)?;
        let existing: Vec<_> = names.iter().filter(|name| image.topic(name).is_some()).cloned().collect();
        let deletions = stream::iter(existing)
            .map(|name| changes.delete_topic(name, DeleteTopicRequest::default(), caller));
        deletions.buffered(AT_ONCE).try_collect::<Vec<_>>().await?;
        links.propose(LinkChange::ForgetPromoted(link.id, names)).await?;
        info!(link = link.name, topics = topics.len(), "promoted topics were deleted, and are copied again");
        drop(links.current_image().await);
    }
    Ok(Reattachment { topics, dry_run })
}

/// The names of the request's topics. Each was promoted by the link, and may have been deleted since.
fn select(
    image: &MetadataImage,
    link: &Link,
    request: &ReattachRequest,
) -> Result<Vec<String>, ServiceError> {
    let names: BTreeSet<_> =
        request.topics.iter().chain(link.promoted.keys().filter(|_| request.all)).collect();
    if names.is_empty() {
        let remedy = "name topics that the link has promoted; chronikctl link describe lists them";
        return Err(invalid(InvalidRequest, "there is no topic to reattach", remedy));
    }
    for name in &names {
        let promoted = link.promoted.get(*name);
        if promoted.is_none_or(|promoted| image.topic(name).is_some_and(|own| own.id != promoted.id)) {
            let message = format!("topic '{}' was not promoted from link '{}'", shortened(name), link.name);
            return Err(conflict(NotPromoted, message, "see chronikctl link describe"));
        }
    }
    if link.is_paused {
        let message = format!("link '{}' is paused, so it would not copy the topics again", link.name);
        return Err(conflict(LinkPaused, message, "run chronikctl link resume first"));
    }
    Ok(names.into_iter().cloned().collect())
}

/// Makes the change on a copy of the metadata, and checks that the link then selects every topic.
fn check_copied_again(
    image: &MetadataImage,
    link: &Link,
    topology: &Topology,
    names: &[String],
) -> Result<(), ServiceError> {
    let mut after = image.clone();
    for topic in names.iter().filter_map(|name| image.topic(name)) {
        after.apply(Command::DeleteTopic { id: topic.id })?;
    }
    after.apply(LinkChange::ForgetPromoted(link.id, names.to_vec()).into())?;
    let (new, _) = selection::new_topics(&after, &*link_named(&after, &link.name)?, topology);
    let new = BTreeSet::from_iter(new);
    names.iter().find(|name| !new.contains(*name)).map_or(Ok(()), |name| {
        let message = format!("the source does not list topic '{name}', or the link no longer selects it");
        Err(conflict(NotAtSource, message, "check the source and the link's patterns; nothing was deleted"))
    })
}

async fn source_offsets(
    link: &Link,
    source: &Source,
    topology: &Topology,
    names: &[String],
) -> Result<SourceOffsets, ServiceError> {
    let unreadable = |name: &str, partition: i32, error: String| {
        let message = shown(format_args!("{name}-{partition} cannot be copied again: {error}"));
        conflict(NotAtSource, message, "check the source; nothing was deleted")
    };
    let mut places = Vec::new();
    for (name, promoted) in names.iter().filter_map(|name| link.promoted.get_key_value(name)) {
        for partition in 0..promoted.ends.len() as i32 {
            let place = topology.place(name, promoted.source_id, partition);
            places.push(place.map_err(|error| unreadable(name, partition, error.to_string()))?);
        }
    }
    let starts = source.offsets(&places, Which::Start).await;
    let ends = source.offsets(&places, Which::End).await;
    let mut offsets = SourceOffsets::new();
    for (place, (start, end)) in places.iter().zip(starts.into_iter().zip(ends)) {
        let range = start.and_then(|start| Ok(start..end?));
        let range = range.map_err(|error| unreadable(&place.topic, place.partition, error.message))?;
        offsets.insert((place.topic.to_string(), place.partition), range);
    }
    Ok(offsets)
}

async fn preview(
    changes: &TopicChanges,
    image: &MetadataImage,
    link: &Link,
    offsets: &SourceOffsets,
    name: String,
    has_effect: bool,
    caller: &Caller,
) -> Result<ReattachedTopic, ServiceError> {
    let mut preview = ReattachedTopic { topic: name.clone(), ..ReattachedTopic::default() };
    let Some((topic, promoted)) = image.topic(&name).zip(link.promoted.get(&name)) else {
        return Ok(preview);
    };
    let losses = changes.losses(topic, Removal::All).await;
    if let Some(partition) = losses.unknown.first() {
        let message = format!("the leader of {name}-{partition} did not report what would be discarded");
        return Err(unavailable(Leaderless, message, "see chronikctl health"));
    }
    for loss in losses.known {
        let copied_end = promoted.ends.get(loss.partition as usize).copied().unwrap_or(0);
        let at_source = offsets.get(&(name.clone(), loss.partition)).cloned().unwrap_or_default();
        let (written, deleted) = discarded(loss.log_start..loss.until, copied_end, at_source);
        preview.written_here += written;
        preview.deleted_at_source += deleted;
    }
    if has_effect {
        preview.effect = Some(changes.effect(topic, Some(Removal::All), caller).await);
    }
    Ok(preview)
}

/// How many offsets of a log were written here, and how many of the copied ones the source no longer has.
fn discarded(log: Range<i64>, copied_end: i64, source: Range<i64>) -> (i64, i64) {
    let in_log = |start: i64, end: i64| end.min(log.end).saturating_sub(start.max(log.start)).max(0);
    (in_log(copied_end, log.end), in_log(0, copied_end) - in_log(source.start, source.end.min(copied_end)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn records_are_discarded_if_they_were_written_here_or_the_source_has_lost_them() {
        assert_eq!(discarded(0..130, 100, 0..500), (30, 0));
        assert_eq!(discarded(10..100, 100, 40..90), (0, 40));
        assert_eq!(discarded(120..130, 100, 400..500), (10, 0));
        assert_eq!(discarded(0..7, 0, 0..0), (7, 0), "a partition that was added here");
    }
}
