//! Finds the deleted topics, and the groups, whose names have passed to a bound caller.
//!
//! A group can end without an entry, for example when its offsets expire. A caller therefore sees no entry of a group up to the
//! last one at whose time it lacked the right.
//!
//! Must never: let the next owner of a name read the history of the earlier object.

use std::collections::{BTreeSet, HashMap};

use chronik_acl::Authorizer;
use chronik_acl::Operation::{self, Describe, DescribeConfigs};
use chronik_acl::ResourceType::{self, Group, Topic};
use chronik_admin_types::ErrorCode::HistoryUnavailable;
use chronik_admin_types::v1::{CREATE_TOPIC, DELETE_TOPIC, Object, UNDELETE_TOPIC};
use chronik_history::acl_entries::{AclChange, changed_acl};
use chronik_history::entry::is_made;
use chronik_history::{Entry, Wanted};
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
    let (mut search, image) = (Search::new(&view), call.context.metadata.image());
    // A change without an entry may have been made at any time.
    for (binding, exists) in call.history.unrecorded_acl_changes(image.unaudited_acls()).await {
        search.revert(&AclChange { binding: &binding, exists, at_ms: None });
    }
    // One search reads a limited part of the history, as the caller's own does from `until_ms` on.
    let (since_ms, mut next_until_ms) = (since_ms.map(|ms| ms.saturating_sub(MAX_DELAY_MS)), None);
    loop {
        let fits = Box::new(|entry: &Entry| {
            changed_acl(entry).is_some()
                || deleted(entry).is_some()
                || created(entry).is_some()
                || matches!(entry.object(), Object::Group(_))
        });
        let wanted = Wanted { since_ms, until_ms: next_until_ms, limit: usize::MAX, fits };
        let recalled = call.history.recall(wanted).await;
        if recalled.end.is_none() && call.history.has_topic() {
            return Err(unreadable());
        }
        recalled.entries.iter().rev().for_each(|entry| search.step_back(entry));
        let has_reached_period = next_until_ms.unwrap_or(i64::MAX) <= until_ms.unwrap_or(i64::MAX);
        match recalled.unread_until_ms.filter(|ms| next_until_ms.is_none_or(|last| *ms < last)) {
            Some(ms) if !has_reached_period => next_until_ms = Some(ms),
            _ => break,
        }
    }
    search.add_unrecorded(&image);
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
    unbroken_acls: Authorizer,
    /// The rights at the time of the last entry.
    acls: Authorizer,
    /// When each name was given to a topic since the last entry.
    creations: HashMap<String, BTreeSet<i64>>,
    objects: EarlierObjects,
}

impl<'a> Search<'a> {
    fn new(view: &'a AclView) -> Self {
        Self {
            view,
            unbroken_acls: view.authorizer().clone(),
            acls: view.authorizer().clone(),
            creations: HashMap::new(),
            objects: EarlierObjects::new(),
        }
    }

    /// Goes back before a change. If its time is unknown, a right counts only if it existed both before and afterwards.
    fn revert(&mut self, change: &AclChange<'_>) {
        self.unbroken_acls.withdraw(change.binding);
        match change.at_ms {
            Some(_) => self.acls.set(change.binding, !change.exists),
            None => self.acls.withdraw(change.binding),
        }
    }

    fn step_back(&mut self, entry: &Entry) {
        if let Some(change) = changed_acl(entry) {
            self.revert(&change);
        } else if let Some(topic) = created(entry) {
            self.creations.entry(topic.to_owned()).or_default().insert(entry.at_ms());
        } else if let Some(topic) = deleted(entry) {
            if READING.iter().any(|it| self.has_gained(&self.unbroken_acls, *it, Topic, topic)) {
                self.hide_topic(topic, entry.at_ms());
            }
        } else if let Object::Group(group) = entry.object() {
            for operation in READING {
                if self.has_gained(&self.acls, operation, Group, group) {
                    let hidden = self.objects.entry((Group, operation)).or_default();
                    hidden.entry(group.clone()).or_insert(entry.at_ms());
                }
            }
        }
    }

    /// Adds the topics that can be undeleted. The entry of a deletion may still wait on a node that is down.
    fn add_unrecorded(&mut self, image: &MetadataImage) {
        for deleted in image.deleted_topics().values() {
            let name = &deleted.topic.name;
            if READING.iter().any(|it| self.view.may(*it, Topic, name)) {
                let unbroken_acls = image.acls_since_deletion(deleted, self.view.authorizer());
                if READING.iter().any(|it| self.has_gained(&unbroken_acls, *it, Topic, name)) {
                    self.hide_topic(name, deleted.at_ms);
                }
            }
        }
    }

    /// Whether the caller may do an operation that the `earlier` ACLs do not allow.
    fn has_gained(&self, earlier: &Authorizer, operation: Operation, kind: ResourceType, name: &str) -> bool {
        self.view.may(operation, kind, name) && !earlier.may(&self.view.who(), operation, kind, name)
    }

    fn hide_topic(&mut self, name: &str, deleted_ms: i64) {
        let next_ms = self.creations.get(name).and_then(|all| all.range(deleted_ms..).next());
        let last_ms = (deleted_ms + MAX_DELAY_MS).min(next_ms.map_or(i64::MAX, |ms| ms - 1)).max(deleted_ms);
        for operation in READING {
            let hidden = self.objects.entry((Topic, operation)).or_default();
            let hidden_ms = hidden.entry(name.to_owned()).or_insert(last_ms);
            if *hidden_ms < deleted_ms {
                *hidden_ms = last_ms;
            }
        }
    }
}

fn created(entry: &Entry) -> Option<&str> {
    let Entry::Change(change) = entry else { return None };
    let Object::Topic(name) = &change.object else { return None };
    (is_made(change) && change.has_action(&[CREATE_TOPIC.action(), UNDELETE_TOPIC.action()])).then_some(name)
}

fn deleted(entry: &Entry) -> Option<&str> {
    let Entry::Change(change) = entry else { return None };
    let Object::Topic(name) = &change.object else { return None };
    (is_made(change) && change.has_action(&[DELETE_TOPIC.action()])).then_some(name)
}
