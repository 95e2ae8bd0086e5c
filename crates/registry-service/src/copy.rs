//! This node's copy of the registry's state, which follows the topic's leader.
//!
//! Must never: publish a state before it has reached the end of the topic, or continue one that has missed tombstones.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use chronik_cluster::calls::{CALL_TIMEOUT, Timeouts};
use chronik_log::{RecordSet, batches};
use chronik_metadata::SCHEMAS;
use chronik_node::base::tasks::Task;
use chronik_registry::State;
use chronik_util::blocking;
use parking_lot::Mutex;
use tokio::time::{sleep, timeout};

use crate::topic::{LogId, MAX_WAIT, Part, ReadRequest};
use crate::{Failure, Registry};

/// Long enough for an election.
pub(crate) const TIMEOUTS: Timeouts =
    Timeouts { response: Duration::from_secs(3), retry: Duration::from_secs(3) };
/// How long a request waits for an update if the last one has failed.
const WAIT_AFTER_FAILURE: Duration = Duration::from_millis(500);
const RETRY_PAUSE: Duration = Duration::from_secs(1);
/// Larger parts are applied on a thread that serves no requests.
const INLINE_BYTES: usize = 16 << 10;
/// The most bytes of a batch after decompression.
const MAX_EXPANDED: usize = 65 << 20;

/// The state after a prefix of a log.
#[derive(Debug, Clone, Default)]
pub(crate) struct Snapshot {
    pub state: State,
    /// `None` if the topic does not exist.
    pub log: Option<LogId>,
    /// The offset of the next record.
    pub end: i64,
    /// The tombstones before this offset concern no record that the state has applied.
    horizon: i64,
}

type Update = Result<Arc<Snapshot>, Failure>;

#[derive(Default)]
pub(crate) struct LocalCopy {
    snapshot: Mutex<Option<Arc<Snapshot>>>,
    /// Why the last update has failed.
    failure: Mutex<Option<Failure>>,
    /// The number of updates that have begun.
    begun: AtomicU64,
    /// The number and the result of the last update. It is locked during an update.
    last: tokio::sync::Mutex<Option<(u64, Update)>>,
}

impl LocalCopy {
    /// The newest state that this node has; `None` before it has read the topic.
    pub(crate) fn snapshot(&self) -> Option<Arc<Snapshot>> {
        self.snapshot.lock().clone()
    }
}

impl Snapshot {
    /// Whether the state can continue with this part.
    fn continues_with(&self, part: &Part) -> bool {
        self.end == 0
            || ((part.start..=part.end).contains(&self.end) && part.horizon <= self.end.max(self.horizon))
    }

    fn apply(mut self, part: &Part) -> Result<Self, String> {
        if self.end == 0 {
            self.horizon = part.horizon;
        }
        for batch in batches(&part.batches) {
            let (header, range) = batch.map_err(|error| error.to_string())?;
            if header.is_control() {
                continue;
            }
            let records =
                RecordSet::open(&part.batches[range], MAX_EXPANDED).map_err(|error| error.to_string())?;
            for record in &records {
                let record = record.map_err(|error| error.to_string())?;
                let offset = header.base_offset + i64::from(record.offset_delta);
                if offset >= self.end {
                    self.state.apply(offset, record.key, record.value);
                }
            }
        }
        self.end = part.next.max(self.end);
        Ok(self)
    }
}

impl Registry {
    /// Returns a state with every change that was committed before the call.
    pub(crate) async fn current(&self) -> Update {
        self.check_enabled()?;
        let failure = self.copy.failure.lock().clone();
        match failure {
            Some(failure) => timeout(WAIT_AFTER_FAILURE, self.update()).await.unwrap_or(Err(failure)),
            None => self.update().await,
        }
    }

    /// Concurrent callers share an update.
    async fn update(&self) -> Update {
        let arrived = self.copy.begun.load(Ordering::Acquire);
        let mut last = self.copy.last.lock().await;
        if let Some((_, result)) = last.as_ref().filter(|(number, _)| *number > arrived) {
            return result.clone();
        }
        let number = self.copy.begun.fetch_add(1, Ordering::AcqRel) + 1;
        let result = Box::pin(self.read_to_end()).await.map_err(Failure::Unavailable);
        if let Ok(snapshot) = &result {
            *self.copy.snapshot.lock() = Some(snapshot.clone());
        }
        *self.copy.failure.lock() = result.as_ref().err().cloned();
        *last = Some((number, result.clone()));
        result
    }

    pub(crate) fn check_enabled(&self) -> Result<(), Failure> {
        if self.context.metadata.image().has_schema_registry() { Ok(()) } else { Err(Failure::Disabled) }
    }

    async fn read_to_end(&self) -> Result<Arc<Snapshot>, String> {
        let mut image = self.context.metadata.image();
        if image.topic(SCHEMAS).is_none() {
            // Another node may have created it a moment ago.
            image = self.context.current_image().await.map_err(|error| error.message)?;
        }
        let Some(log) = LogId::of_registry(&image) else { return Ok(Arc::default()) };
        drop(image);
        let empty = Snapshot { log: Some(log), ..Snapshot::default() };
        let known = self.copy.snapshot().filter(|known| known.log == Some(log));
        let mut snapshot = known.map_or_else(|| empty.clone(), Arc::unwrap_or_clone);
        loop {
            let request = ReadRequest { log, from: snapshot.end, waits: false };
            let part = self.context.caller.call_leader(log.group, request, TIMEOUTS).await;
            let part = part.map_err(|error| format!("cannot read the topic {SCHEMAS}: {error}"))?;
            if !snapshot.continues_with(&part) {
                snapshot = empty.clone();
                continue;
            }
            let (before, end) = (snapshot.end, part.end);
            let applied = if part.batches.len() <= INLINE_BYTES {
                snapshot.apply(&part)
            } else {
                blocking::run(move || snapshot.apply(&part)).await.ok_or("the node is stopping")?
            };
            snapshot =
                applied.map_err(|error| format!("cannot decode {SCHEMAS} after offset {before}: {error}"))?;
            if snapshot.end >= end {
                return Ok(Arc::new(snapshot));
            }
            if snapshot.end == before {
                return Err(format!("the topic {SCHEMAS} has no batch at offset {before}"));
            }
        }
    }

    /// Updates the copy, unless the leader reports within its wait that nothing has changed.
    async fn await_changes(&self, log: LogId) -> Result<(), Failure> {
        let has_failed = self.copy.failure.lock().is_some();
        if let Some(known) = self.copy.snapshot().filter(|known| known.log == Some(log) && !has_failed) {
            let request = ReadRequest { log, from: known.end, waits: true };
            let part =
                self.context.caller.call_leader(log.group, request, Timeouts::once(MAX_WAIT + CALL_TIMEOUT));
            if part.await.is_ok_and(|part| part.end == known.end) {
                return Ok(());
            }
        }
        self.update().await.map(drop)
    }
}

/// Keeps the copy current, so that known ids stay readable when the topic loses its quorum.
pub(crate) async fn follow(registry: Arc<Registry>, task: Task) {
    let mut changes = registry.context.metadata.changes();
    loop {
        changes.mark_unchanged();
        let log = Some(registry.context.metadata.image()).filter(|image| image.has_schema_registry());
        if let Some(log) = log.and_then(|image| LogId::of_registry(&image)) {
            let result = task.long_pass(registry.await_changes(log)).await;
            // Health reports a partition that has no leader, or is being restored.
            task.record_reported(result.as_ref().copied());
            if result.is_err() {
                sleep(RETRY_PAUSE).await;
            }
        } else {
            registry.copy.failure.lock().take();
            task.succeed();
            if changes.changed().await.is_err() {
                return;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_copy_starts_again_if_it_may_have_missed_a_tombstone_or_the_log_has_changed() {
        let part =
            |start, end, horizon| Part { start, end, horizon, next: end, batches: bytes::Bytes::new() };
        let loading = Snapshot::default().apply(&Part { next: 10, ..part(0, 90, 50) }).unwrap();
        assert!(loading.continues_with(&part(0, 90, 50)), "it has not seen the deleted records");
        assert!(!loading.continues_with(&part(0, 90, 51)));
        let loaded = loading.apply(&part(0, 90, 50)).unwrap();
        assert!(loaded.continues_with(&part(90, 99, 90)));
        for changed in [part(0, 99, 91), part(91, 99, 0), part(0, 89, 0)] {
            assert!(!loaded.continues_with(&changed));
        }
    }
}
