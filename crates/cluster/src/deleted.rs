//! The names of topics that were deleted in the last ten minutes. A client that still uses such a topic must not
//! create it again by accident, behind the operator's back and with other settings.
//!
//! Each node notes which topics disappear from its metadata, in memory only. A node that has just started knows of no
//! earlier deletion, so one of its clients may create such a topic again.
//!
//! Must never: block the explicit creation of a topic. Only missing topics are looked up here.

use std::collections::HashMap;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;

/// How long a name is remembered.
const RETENTION: Duration = Duration::from_mins(10);
/// The most names that are remembered.
const MAX_NAMES: usize = 10_000;

/// The names, and when each topic was deleted.
#[derive(Debug, Default)]
pub(super) struct RecentlyDeleted(Mutex<HashMap<String, Instant>>);

impl RecentlyDeleted {
    /// Notes that the topic of this name was deleted.
    pub(super) fn note(&self, topic: &str, now: Instant) {
        let mut deleted = self.0.lock();
        // Expired names go before the table grows.
        if deleted.len() >= deleted.capacity().min(MAX_NAMES) {
            deleted.retain(|_, at| is_recent(*at, now));
        }
        if deleted.len() < MAX_NAMES {
            deleted.insert(topic.to_owned(), now);
        }
    }

    /// Forgets all names. The deletions that a node reads from its log at the start may be weeks old.
    pub(super) fn forget(&self) {
        self.0.lock().clear();
    }

    /// Whether a topic of this name was deleted a short while ago.
    pub(super) fn has(&self, topic: &str, now: Instant) -> bool {
        self.0.lock().get(topic).is_some_and(|at| is_recent(*at, now))
    }
}

fn is_recent(at: Instant, now: Instant) -> bool {
    now.duration_since(at) < RETENTION
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_is_remembered_for_ten_minutes_after_it_went_last() {
        let (deleted, start) = (RecentlyDeleted::default(), Instant::now());
        deleted.note("orders", start);
        assert!(deleted.has("orders", start + RETENTION / 2) && !deleted.has("payments", start));
        assert!(!deleted.has("orders", start + RETENTION));
        deleted.note("orders", start + RETENTION);
        assert!(deleted.has("orders", start + RETENTION * 3 / 2));
    }

    #[test]
    fn expired_names_do_not_accumulate() {
        let (deleted, start) = (RecentlyDeleted::default(), Instant::now());
        for number in 0..1_000 {
            deleted.note(&number.to_string(), start + RETENTION * number);
        }
        assert!(deleted.0.lock().len() < 10);
    }

    #[test]
    fn whoever_deletes_thousands_of_topics_does_not_fill_the_memory() {
        let (deleted, start) = (RecentlyDeleted::default(), Instant::now());
        for number in 0..MAX_NAMES + 5 {
            deleted.note(&number.to_string(), start);
        }
        assert_eq!(deleted.0.lock().len(), MAX_NAMES);
        deleted.note("orders", start + RETENTION);
        assert_eq!(deleted.0.lock().len(), 1);
    }
}
