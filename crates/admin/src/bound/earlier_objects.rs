//! Finds the deleted topics and groups whose names have since passed to a bound caller.
//!
//! Must never: let the next owner of a name read the history of the earlier object.

use std::collections::{BTreeSet, HashMap};

use chronik_acl::Operation::{self, Describe, DescribeConfigs};
use chronik_acl::{Authorizer, Binding, ResourceType};
use chronik_admin_types::ErrorCode::HistoryUnavailable;
use chronik_admin_types::v1::{
    ALTER_GROUP, CREATE_TOPIC, ChangedValue, DELETE_GROUP, DELETE_TOPIC, Object, UNDELETE_TOPIC,
};
use chronik_history::entry::is_made;
use chronik_history::{Entry, ExactChange, Subject, UNSET, Wanted};
use chronik_metadata::MetadataImage;
use chronik_node::base::acl_view::{AclView, EarlierObjects};

use crate::api_error::ApiError;
use crate::call::Call;

/// How long after its deletion entries about a topic can be recorded, in milliseconds.
const MAX_DELAY_MS: i64 = 5 * 60 * 1000;

/// The operations that show an object's entries.
const READING: [Operation; 2] = [Describe, DescribeConfigs];

/// The caller's view for reading a period of the history. An unbound caller has none.
///
/// Fails if the history cannot be read: the request's own read might succeed, and nothing would be hidden.
pub(crate) async fn history_view(
    call: &Call,
    since_ms: Option<i64>,
    until_ms: Option<i64>,
) -> Result<Option<AclView>, ApiError> {
    let Some(view) = call.caller.view.clone() else { return Ok(None) };
    let mut search = Search::new(&view);
    // The entry of a group's deletion may wait on a node that is down, so any entry may be the last one of its group.
    let is_node_down =
        call.context.metadata.image().brokers().keys().any(|id| !call.context.liveness.is_alive(*id));
    // One search reads a limited part of the history, as the caller's own does from `until_ms` on.
    let (since_ms, mut next_until_ms) = (since_ms.map(|ms| ms.saturating_sub(MAX_DELAY_MS)), None);
    loop {
        let fits = Box::new(move |entry: &Entry| {
            changed_acl(entry).is_some() || last_of(entry, is_node_down).is_some() || created(entry).is_some()
        });
        let wanted = Wanted { since_ms, until_ms: next_until_ms, limit: usize::MAX, fits };
        let recalled = call.history.recall(wanted).await;
        if recalled.end.is_none() && call.history.has_topic() {
            return Err(unreadable());
        }
        recalled.entries.iter().rev().for_each(|entry| search.step_back(entry, is_node_down));
        let has_reached_period = next_until_ms.unwrap_or(i64::MAX) <= until_ms.unwrap_or(i64::MAX);
        match recalled.unread_until_ms.filter(|ms| next_until_ms.is_none_or(|last| *ms < last)) {
            Some(ms) if !has_reached_period => next_until_ms = Some(ms),
            _ => break,
        }
    }
    search.add_unrecorded(&call.context.metadata.image());
    let objects = search.objects;
    Ok(Some(view.with_earlier_objects(objects)))
}

fn unreadable() -> ApiError {
    let detail = "the cluster's history cannot be read now, so the node cannot determine which entries this key may see";
    ApiError::new(503, HistoryUnavailable, detail, "see chronikctl health, and try again")
}

/// Goes through the history from the newest entry to the oldest.
struct Search<'a> {
    view: &'a AclView,
    /// The rights that have existed without a break since the last entry.
    acls: Authorizer,
    /// When each name was given to a topic since the last entry.
    creations: HashMap<String, BTreeSet<i64>>,
    objects: EarlierObjects,
}

impl<'a> Search<'a> {
    fn new(view: &'a AclView) -> Self {
        Self {
            view,
            acls: view.authorizer().clone(),
            creations: HashMap::new(),
            objects: EarlierObjects::new(),
        }
    }

    fn step_back(&mut self, entry: &Entry, is_node_down: bool) {
        if let Some(binding) = changed_acl(entry) {
            self.acls.withdraw(binding);
        } else if let Some(topic) = created(entry) {
            self.creations.entry(topic.to_owned()).or_default().insert(entry.at_ms());
        } else if let Some((kind, name)) = last_of(entry, is_node_down)
            && self.has_passed(&self.acls, kind, name)
        {
            self.hide(kind, name, entry.at_ms());
        }
    }

    /// Adds the topics that can be undeleted. The entry of a deletion may still wait on a node that is down.
    fn add_unrecorded(&mut self, image: &MetadataImage) {
        for deleted in image.deleted_topics().values() {
            let (kind, name) = (ResourceType::Topic, &deleted.topic.name);
            if READING.iter().any(|it| self.view.may(*it, kind, name))
                && self.has_passed(&image.acls_since_deletion(deleted, self.view.authorizer()), kind, name)
            {
                self.hide(kind, name, deleted.at_ms);
            }
        }
    }

    /// Whether the caller has a right on a name that it has not had since the object's deletion.
    fn has_passed(&self, unbroken: &Authorizer, kind: ResourceType, name: &str) -> bool {
        READING
            .iter()
            .any(|it| self.view.may(*it, kind, name) && !unbroken.may(&self.view.who(), *it, kind, name))
    }

    fn hide(&mut self, kind: ResourceType, name: &str, deleted_ms: i64) {
        let next_ms = self.creations.get(name).and_then(|all| all.range(deleted_ms..).next());
        let delay_ms = if kind == ResourceType::Topic { MAX_DELAY_MS } else { 0 };
        let last_ms = (deleted_ms + delay_ms).min(next_ms.map_or(i64::MAX, |ms| ms - 1)).max(deleted_ms);
        let hidden_ms = self.objects.entry(kind).or_default().entry(name.to_owned()).or_insert(last_ms);
        if *hidden_ms < deleted_ms {
            *hidden_ms = last_ms;
        }
    }
}

fn changed_acl(entry: &Entry) -> Option<&Binding> {
    let Entry::Change(change) = entry else { return None };
    let ExactChange::Metadata(revision) = change.exact.as_deref()? else { return None };
    match &revision.subject {
        Subject::Acl { binding } if !revision.values.is_empty() && !change.dry_run => Some(binding),
        _ => None,
    }
}

fn created(entry: &Entry) -> Option<&str> {
    let Entry::Change(change) = entry else { return None };
    let Object::Topic(name) = &change.object else { return None };
    (is_made(change) && change.has_action(&[CREATE_TOPIC.action(), UNDELETE_TOPIC.action()])).then_some(name)
}

/// The object that may have ended with an entry.
fn last_of(entry: &Entry, is_node_down: bool) -> Option<(ResourceType, &str)> {
    match entry.object() {
        Object::Group(name) if is_node_down || removes_settings(entry) => Some((ResourceType::Group, name)),
        _ => deleted(entry),
    }
}

/// A group that has only settings cannot be deleted. It ends with the last of them.
fn removes_settings(entry: &Entry) -> bool {
    let Entry::Change(change) = entry else { return false };
    let is_removed = |value: &ChangedValue| value.new.as_deref().is_none_or(|it| it == UNSET);
    is_made(change) && change.has_action(&[ALTER_GROUP.action()]) && change.values.iter().all(is_removed)
}

fn deleted(entry: &Entry) -> Option<(ResourceType, &str)> {
    let Entry::Change(change) = entry else { return None };
    match &change.object {
        _ if !is_made(change) || !change.has_action(&[DELETE_TOPIC.action(), DELETE_GROUP.action()]) => None,
        Object::Topic(name) => Some((ResourceType::Topic, name)),
        Object::Group(name) => Some((ResourceType::Group, name)),
        _ => None,
    }
}
