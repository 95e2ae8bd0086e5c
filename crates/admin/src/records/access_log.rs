//! The audit of reads, searches and writes of records.
//!
//! One command makes many requests. The first gets an audit entry at once. Those that follow with the same key, host,
//! action, topic, reason and result share one entry per minute, which names the offsets that they covered.
//!
//! Must never: record anything but names and offsets, or lose an access because its client disconnected.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use chronik_admin_types::v1::{AuditEntry, ChangedValue, Object, ranges};
use chronik_history::{Note, Recorder};
use parking_lot::Mutex;

use crate::principal::Principal;

/// How long repeated requests are merged into one entry.
const MERGE_INTERVAL: Duration = Duration::from_mins(1);
/// The most kinds of requests that are merged at a time. Beyond that, each request gets an entry.
const MAX_MERGED: usize = 1_000;
/// The most characters of a topic's name or a reason that are recorded.
const MAX_TEXT: usize = 300;
/// The most partitions whose offsets an entry lists.
const MAX_LISTED: usize = 20;

/// What requests must have in common to share an entry.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
struct Subject {
    key_id: String,
    key_name: String,
    host: String,
    action: &'static str,
    topic: String,
    reason: String,
    result: String,
}

/// Requests that have no entry yet.
#[derive(Default)]
struct Merged {
    requests: u64,
    /// For each partition, the smallest range that contains all offsets that were accessed.
    offsets: BTreeMap<i32, Range<i64>>,
}

impl Merged {
    fn add(&mut self, accessed: Option<(i32, Range<i64>)>) {
        self.requests += 1;
        if let Some((partition, new)) = accessed.filter(|(_, offsets)| !offsets.is_empty()) {
            let known = self.offsets.entry(partition).or_insert(new.clone());
            *known = known.start.min(new.start)..known.end.max(new.end);
        }
    }

    fn values(&self) -> Vec<ChangedValue> {
        let value = |name: String, text: String| ChangedValue { name, old: None, new: Some(text) };
        let listed = self.offsets.iter().take(MAX_LISTED).map(|(partition, offsets)| {
            value(format!("partition {partition}"), format!("offsets {}-{}", offsets.start, offsets.end - 1))
        });
        let others: BTreeSet<i32> = self.offsets.keys().skip(MAX_LISTED).copied().collect();
        let others = (!others.is_empty()).then(|| value("further partitions".into(), ranges(&others)));
        listed.chain(others).collect()
    }
}

/// Records accesses in the audit log. Cheap to clone.
#[derive(Clone)]
pub(crate) struct AccessLog {
    recorder: Arc<Recorder>,
    merged: Arc<Mutex<HashMap<Subject, Merged>>>,
}

/// One request. It is recorded when it is dropped, as `abandoned` if it has no result.
pub(crate) struct Access {
    log: AccessLog,
    subject: Subject,
    accessed: Option<(i32, Range<i64>)>,
}

impl Access {
    pub(crate) fn succeed(mut self, partition: i32, offsets: Range<i64>) {
        (self.subject.result, self.accessed) = ("ok".into(), Some((partition, offsets)));
    }

    pub(crate) fn fail(mut self, code: &str) {
        self.subject.result = code.into();
    }
}

impl Drop for Access {
    fn drop(&mut self) {
        self.log.record(&self.subject, self.accessed.take());
    }
}

impl AccessLog {
    pub(crate) fn new(recorder: Arc<Recorder>) -> Self {
        Self { recorder, merged: Arc::default() }
    }

    /// Begins an access.
    pub(crate) fn begin(
        &self,
        principal: &Principal,
        host: String,
        action: &'static str,
        topic: &str,
        reason: Option<&str>,
    ) -> Access {
        let shortened = |text: &str| text.chars().take(MAX_TEXT).collect();
        let (key_id, key_name) = (principal.key_id.clone(), principal.key_name.clone());
        let (topic, reason) = (shortened(topic), shortened(reason.unwrap_or_default()));
        let subject = Subject { key_id, key_name, host, action, topic, reason, result: "abandoned".into() };
        Access { log: self.clone(), subject, accessed: None }
    }

    fn record(&self, subject: &Subject, accessed: Option<(i32, Range<i64>)>) {
        let mut all = self.merged.lock();
        if let Some(merged) = all.get_mut(subject) {
            return merged.add(accessed);
        }
        let runtime = tokio::runtime::Handle::try_current().ok().filter(|_| all.len() < MAX_MERGED);
        if runtime.is_some() {
            all.insert(subject.clone(), Merged::default());
        }
        drop(all);
        let mut first = Merged::default();
        first.add(accessed);
        self.write(subject, &first, None);
        if let Some(runtime) = runtime {
            runtime.spawn(Flusher { log: self.clone(), subject: subject.clone() }.run());
        }
    }

    fn write(&self, subject: &Subject, merged: &Merged, times: Option<u64>) {
        let Subject { key_id, key_name, host, action, topic, reason, result } = subject.clone();
        let (action, object, values) = (action.to_owned(), Object::Topic(topic.clone()), merged.values());
        let entry = AuditEntry {
            key_id,
            key_name,
            host,
            action,
            object,
            reason,
            times,
            values,
            ..AuditEntry::default()
        };
        let mut note = Note::begin(Some(self.recorder.clone()), entry);
        // An access changes none of the topic's settings, whatever else does at the same time.
        note.sets(Vec::new());
        note.end(result);
    }
}

/// Writes the merged requests of one subject: every minute, and when it is dropped because the node stops.
struct Flusher {
    log: AccessLog,
    subject: Subject,
}

impl Flusher {
    async fn run(self) {
        loop {
            tokio::time::sleep(MERGE_INTERVAL).await;
            let merged = self.log.merged.lock().get_mut(&self.subject).map(std::mem::take);
            let Some(merged) = merged.filter(|merged| merged.requests > 0) else { return };
            self.log.write(&self.subject, &merged, Some(merged.requests));
        }
    }
}

impl Drop for Flusher {
    fn drop(&mut self) {
        let merged = self.log.merged.lock().remove(&self.subject);
        if let Some(merged) = merged.filter(|merged| merged.requests > 0) {
            self.log.write(&self.subject, &merged, Some(merged.requests));
        }
    }
}

#[cfg(test)]
mod tests {
    use chronik_history::entry::READ_RECORDS;
    use chronik_history::{Entry, Values};

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn the_first_request_is_recorded_at_once_and_the_others_once_a_minute() {
        let recorder = Arc::new(Recorder::open(1, 1, None, |_| Values::default()));
        let log = AccessLog::new(recorder.clone());
        let entries = || -> Vec<_> {
            let changes = recorder.waiting(usize::MAX).into_iter().filter_map(Entry::into_change);
            changes.map(|entry| (entry.values_text(), entry.times, entry.result)).collect()
        };
        let begin = || log.begin(&Principal::bootstrap(), String::new(), READ_RECORDS, "orders", None);
        for page in 0..1_000 {
            begin().succeed(page % 2, i64::from(page)..i64::from(page) + 1);
        }
        drop(begin());
        let first = ("partition 0 offsets 0-0".into(), None, "ok".into());
        assert_eq!(entries(), [first, (String::new(), None, "abandoned".into())]);

        tokio::time::sleep(3 * MERGE_INTERVAL).await;
        let rest = ("partition 0 offsets 2-998, partition 1 offsets 1-999".into(), Some(999), "ok".into());
        assert_eq!(entries()[2..], [rest]);
        assert!(log.merged.lock().is_empty());
    }
}
