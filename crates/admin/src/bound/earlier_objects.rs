//! Finds the deleted topics and groups whose names have since passed to a bound caller.
//!
//! Must never: let the next owner of a name read the history of the earlier object.

use chronik_acl::Operation::{Describe, DescribeConfigs};
use chronik_acl::{Authorizer, Binding, ResourceType};
use chronik_admin_types::v1::{DELETE_GROUP, DELETE_TOPIC, Object};
use chronik_history::entry::is_made;
use chronik_history::{Entry, ExactChange, Subject, Wanted};
use chronik_node::base::acl_view::{AclView, EarlierObjects};

use crate::call::Call;

/// The caller's view for reading a period of the history. An unbound caller has none.
pub(crate) async fn history_view(
    call: &Call,
    since_ms: Option<i64>,
    until_ms: Option<i64>,
) -> Option<AclView> {
    let view = call.caller.view.clone()?;
    let mut search = Search::new(&view);
    // One search reads a limited part of the history, as the caller's own does from `until_ms` on.
    let mut next_until_ms = None;
    loop {
        let fits = Box::new(|entry: &Entry| changed_acl(entry).is_some() || deleted(entry).is_some());
        let wanted = Wanted { since_ms, until_ms: next_until_ms, limit: usize::MAX, fits };
        let recalled = call.history.recall(wanted).await;
        recalled.entries.iter().rev().for_each(|entry| search.step_back(entry));
        let has_reached_period = next_until_ms.unwrap_or(i64::MAX) <= until_ms.unwrap_or(i64::MAX);
        match recalled.unread_until_ms.filter(|ms| next_until_ms.is_none_or(|last| *ms < last)) {
            Some(ms) if !has_reached_period => next_until_ms = Some(ms),
            _ => break,
        }
    }
    let objects = search.objects;
    Some(view.with_earlier_objects(objects))
}

/// Goes through the history from the newest entry to the oldest.
struct Search<'a> {
    view: &'a AclView,
    /// The rights that have existed without a break since the last entry.
    acls: Authorizer,
    objects: EarlierObjects,
}

impl<'a> Search<'a> {
    fn new(view: &'a AclView) -> Self {
        Self { view, acls: view.authorizer().clone(), objects: EarlierObjects::new() }
    }

    fn step_back(&mut self, entry: &Entry) {
        if let Some(binding) = changed_acl(entry) {
            self.acls.withdraw(binding);
        } else if let Some((kind, name)) = deleted(entry) {
            let is_later =
                |it| self.view.may(it, kind, name) && !self.acls.may(&self.view.who(), it, kind, name);
            if [Describe, DescribeConfigs].into_iter().any(is_later) {
                self.objects.entry(kind).or_default().entry(name.to_owned()).or_insert(entry.at_ms());
            }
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

fn deleted(entry: &Entry) -> Option<(ResourceType, &str)> {
    let Entry::Change(change) = entry else { return None };
    match &change.object {
        _ if !is_made(change) || !change.has_action(&[DELETE_TOPIC.action(), DELETE_GROUP.action()]) => None,
        Object::Topic(name) => Some((ResourceType::Topic, name)),
        Object::Group(name) => Some((ResourceType::Group, name)),
        _ => None,
    }
}
