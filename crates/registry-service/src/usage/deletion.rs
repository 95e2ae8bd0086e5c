//! Keeps a permanent deletion from making retained records unreadable.

use std::collections::BTreeSet;
use std::sync::Arc;

use chronik_acl::Operation;
use chronik_node::base::errors::listed;
use chronik_registry::{Registration, Resource, Revision, State, topic_of};
use chronik_util::units::count;

use super::{SCAN_TIME, topics_of, user_topics};
use crate::{Failure, Registry, Rights};

impl Registry {
    /// Fails if retained records need the versions that a change removes, or if the topics that are expected to have
    /// them were not scanned completely. Returns a warning if other topics were not.
    pub(crate) async fn check_unused(
        &self,
        state: &State,
        after: &State,
        revision: &Revision,
        rights: &Rights,
    ) -> Result<Vec<String>, Failure> {
        let removed: Vec<_> = revision.removed().filter_map(|location| state.at(&location)).collect();
        let image =
            self.context.current_image().await.map_err(|error| Failure::Unavailable(error.message))?;
        let (mut topics, mut expected) = (user_topics(&image).collect::<Vec<_>>(), BTreeSet::new());
        for subject in dependent_subjects(state, &removed) {
            if expected.len() < topics.len() {
                expected.extend(topics_of(&image, subject).into_iter().map(|topic| &topic.name));
            }
        }
        topics.sort_by_key(|topic| !expected.contains(&topic.name));
        let ids = self.ids_in_use(state, &topics, SCAN_TIME).await;

        for Registration { id, location, .. } in removed.into_iter().map(Arc::as_ref) {
            // Another subject can keep the id, but a topic's consumers may be allowed to read only the topic's own.
            let keeps = |topic: &str| after.with_id(*id).any(|it| topic_of(&it.location.subject) == topic);
            let is_gone = after.with_id(*id).next().is_none();
            let loses = |topic: &&String| is_gone || expected.contains(topic) && !keeps(topic);
            let topics: Vec<_> = ids.needed.get(id).into_iter().flatten().filter(loses).collect();
            if !topics.is_empty() {
                let topics = named(topics.into_iter(), rights);
                return Err(Failure::InUse(format!(
                    "retained records of {topics} need schema {id} ({location})"
                )));
            }
        }
        let (blocking, others): (Vec<_>, Vec<_>) =
            ids.incomplete.iter().partition(|it| expected.contains(it));
        if !blocking.is_empty() {
            let topics = named(blocking.into_iter(), rights);
            let cause =
                format!("it is unknown whether records need the schema: the scan of {topics} is incomplete");
            return Err(Failure::ScanIncomplete(cause));
        }
        let warning = || {
            let topics = named(others.iter().copied(), rights);
            format!("The subject's own topics do not need the schema. The scan of {topics} is incomplete.")
        };
        Ok(Vec::from_iter((!others.is_empty()).then(warning)))
    }
}

/// The subjects of these versions, and of those that refer to them directly or indirectly.
fn dependent_subjects<'a>(state: &'a State, versions: &[&'a Arc<Registration>]) -> BTreeSet<&'a str> {
    let mut pending = versions.to_vec();
    let mut locations = BTreeSet::new();
    while let Some(next) = pending.pop() {
        if locations.insert(&next.location) {
            pending.extend(state.referrers(&next.location));
        }
    }
    locations.into_iter().map(|location| &*location.subject).collect()
}

/// Names the topics that the caller may describe.
fn named<'a>(topics: impl Iterator<Item = &'a String>, rights: &Rights) -> String {
    // The subject `TOPIC-value` has the ACLs of the topic.
    let is_visible =
        |topic: &&String| rights(Operation::Describe, Resource::Subject(&format!("{topic}-value")));
    let (visible, hidden): (Vec<_>, Vec<_>) = topics.partition(is_visible);
    let visible = match visible.len() {
        number @ 6.. => Some(count(number as u64, "topic")),
        number => listed(visible.into_iter().cloned())
            .map(|all| format!("topic{} {all}", if number > 1 { "s" } else { "" })),
    };
    let hidden = (!hidden.is_empty()).then(|| "topics that you may not describe".to_owned());
    visible.into_iter().chain(hidden).collect::<Vec<_>>().join(" and ")
}
