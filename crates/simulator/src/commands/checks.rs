//! The longer checks of the [table](super::table). They call the services directly, with previews and queries.

use std::collections::{BTreeMap, BTreeSet};

use chronik_admin_types::ErrorCode::NothingDeleted;
use chronik_admin_types::OperationView;
use chronik_admin_types::v1::{
    AlterSubjectRequest, DiscardCause, DiscardFilter, ErasureState, GroupPause, LeadershipMove, OffsetChange,
    OffsetsReport, PromoteLinkedRequest, PromotionReport, QuotaEntity, RedeliverLettersRequest,
    RedeliverOffsetsRequest, RedeliverRequest, ResetOffsetsRequest, Role, SubjectSummary, TopicErasures,
    UndeleteTopicRequest, UpdateLinkRequest,
};
use chronik_broker::Node;
use chronik_kafka::Backend;
use chronik_metadata::MetadataImage;
use chronik_metadata::link::Link;
use chronik_node::base::caller::Caller;
use chronik_node::base::errors::ServiceError;

use super::{Queries, Verdict};

fn admin() -> Caller {
    Caller::unbound(Role::Admin)
}

/// A list may be stored in another order, and an empty one not at all.
pub fn has_settings(stored: &BTreeMap<String, String>, changes: &BTreeMap<String, Option<String>>) -> bool {
    fn items(value: Option<&String>) -> BTreeSet<&str> {
        value.into_iter().flat_map(|list| list.split(',')).filter(|item| !item.is_empty()).collect()
    }
    changes.iter().all(|(name, value)| items(stored.get(name)) == items(value.as_ref()))
}

pub fn has_quota(node: &Node, entity: &QuotaEntity, limits: &BTreeMap<String, Option<f64>>) -> bool {
    let stored = node.access.list_quotas().into_iter().find(|it| it.entity == *entity);
    let stored = stored.map_or_default(|it| it.limits);
    limits.iter().all(|(name, limit)| stored.get(name) == limit.as_ref())
}

/// Whether a topic has no further records to undelete.
pub async fn has_all_records(node: &Node, topic: &str) -> Verdict {
    let preview = UndeleteTopicRequest { records: true, dry_run: true, ..UndeleteTopicRequest::default() };
    match node.topic_changes.undelete_topic(topic.to_owned(), preview, &admin()).await {
        Ok(_) => Some(false),
        Err(problem) => (problem.code == NothingDeleted).then_some(true),
    }
}

/// Whether the cluster has recorded each erasure, and has finished those that the response calls finished.
pub fn erases(image: &MetadataImage, response: &TopicErasures) -> bool {
    response.topics.iter().all(|topic| {
        let tombstone = image.tombstones().iter().find(|it| topic.topic_id.parse() == Ok(it.id));
        let erasure = tombstone.and_then(|it| it.erasure.as_ref());
        erasure.is_some_and(|it| it.is_finished || topic.state != ErasureState::Erased)
    })
}

/// A subject of the schema registry, even if it is soft-deleted.
pub async fn subject(node: &Node, name: &str) -> Result<Option<SubjectSummary>, ServiceError> {
    let filter = serde_json::from_value(serde_json::json!({"prefix": name, "deleted": true}));
    let list = node.registry.list_subjects(filter.expect("the filter is valid"), &admin()).await?;
    Ok(list.subjects.into_iter().find(|it| it.subject == name))
}

/// Whether a subject has the level and the mode of a request. A deletion removes both.
pub async fn has_subject_settings(node: &Node, request: &AlterSubjectRequest) -> Verdict {
    let found = subject(node, request.subject.as_ref()?).await.ok()?.filter(|it| !it.deleted)?;
    let has = |wanted: &Option<String>, value| wanted.as_ref().is_none_or(|wanted| *wanted == value);
    Some(has(&request.compatibility, found.compatibility) && has(&request.mode, found.mode))
}

pub fn leads(node: &Node, change: &LeadershipMove) -> Verdict {
    Some(node.topic(&change.topic)?.partition(change.partition)?.leader? == change.to)
}

/// Whether the cluster has the operation that a response names, if it names one.
pub fn is_recorded(image: &MetadataImage, response: &OperationView) -> Option<bool> {
    response.operation_id.map(|id| image.operation(id).is_some())
}

/// Whether a reset has covered every partition that it names. The members move the offsets on at once.
pub fn resets_all(request: &ResetOffsetsRequest, response: &OffsetsReport) -> bool {
    request.topics.iter().flatten().all(|topic| {
        let changes = response.changes.iter().filter(|it| it.topic == *topic);
        let reset: BTreeSet<_> = changes.map(|it| it.partition).collect();
        !reset.is_empty() && request.partitions.iter().flatten().all(|index| reset.contains(index))
    })
}

pub async fn has_pause(node: &Node, response: &GroupPause) -> Verdict {
    let stored = node.consumer_groups.paused(&response.group, &admin()).await.ok()?;
    Some((stored.all, &stored.partitions) == (response.all, &response.partitions))
}

/// Whether the list of discarded records has as many skipped ones as the response reports.
pub async fn lists_skipped(node: &Node, response: &OffsetsReport) -> Verdict {
    let filter = DiscardFilter { cause: Some(DiscardCause::Skipped), ..DiscardFilter::default() };
    let list = node.discarded_records(response.group.clone(), filter, usize::MAX).await.ok()?;
    let is_listed = |change: &OffsetChange| {
        let ranges =
            list.ranges.iter().filter(|it| it.topic == change.topic && it.partition == change.partition);
        ranges.map(|it| it.last_offset + 1 - it.first_offset).sum::<i64>() >= change.skipped
    };
    (list.unavailable.is_empty() && list.unlisted == 0).then(|| response.changes.iter().all(is_listed))
}

/// Whether the same redelivery would find no further record. The group must have no members.
pub async fn has_redelivered(node: &Node, group: &str, request: &RedeliverRequest) -> Verdict {
    let mut preview = request.clone();
    preview.dry_run = true;
    Some(
        node.consumer_groups
            .redeliver(group.to_owned(), preview, &admin())
            .await
            .ok()?
            .partitions
            .iter()
            .all(|it| it.records == 0),
    )
}

/// The same for a list of offsets.
pub async fn has_redelivered_offsets(node: &Node, group: &str, request: &RedeliverOffsetsRequest) -> Verdict {
    let mut preview = request.clone();
    preview.dry_run = true;
    Some(node.consumer_groups.redeliver_offsets(group.to_owned(), preview, &admin()).await.ok()?.records == 0)
}

/// The same for the dead letters before `end`.
pub async fn has_redelivered_letters(
    node: &Node,
    group: &str,
    request: &RedeliverLettersRequest,
    by: &Caller,
    end: i64,
) -> Verdict {
    let mut preview = request.clone();
    (preview.dry_run, preview.end_offset) = (true, Some(end));
    Some(
        node.consumer_groups
            .redeliver_letters(&node.record_access, group, &preview, by)
            .await
            .ok()?
            .letters
            .redelivered
            == 0,
    )
}

pub fn has_bootstrap(link: &Link, request: &UpdateLinkRequest) -> bool {
    let mut requested = request.connection.iter().flat_map(|it| &it.bootstrap);
    requested.all(|address| link.connection.bootstrap.iter().any(|it| it.to_string() == *address))
}

/// Whether `link promote` exits with 0 after a change.
pub fn is_ready(request: &PromoteLinkedRequest, response: &PromotionReport) -> bool {
    !request.dry_run && (response.blockers.is_empty() || request.force) && response.waiting.is_empty()
}

pub fn are_promoted(image: &MetadataImage, response: &PromotionReport) -> bool {
    response.topics.iter().all(|name| image.topic(name).is_some_and(|it| image.linked(&it.id).is_none()))
}
