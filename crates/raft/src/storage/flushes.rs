//! Hands the appends of all groups of one thread to the WAL's writer together, and takes them back together.
//!
//! One frame from a leader has entries for many groups. If the first of them woke the writer, it would get a
//! flush of its own and the others would wait for a second one. So the writer is woken when the thread is
//! otherwise idle. Likewise, the writer wakes the thread once per batch ([`FlushBatch`]), not once per group.
//!
//! Durability: on return, an append is in the WAL's queue and readable. It is reported as flushed
//! after the `fdatasync` that covers the last append of its batch, which is never earlier than its own.
//!
//! Must never: report an append as flushed before the WAL has, or leave one in the queue without waking the writer.

use std::io;
use std::sync::Arc;

use openraft::storage::IOFlushed;
use parking_lot::Mutex;
use tokio::runtime::Handle;
use tokio::sync::oneshot;

use crate::types::TypeConfig;
use chronik_wal::{Entry, GroupLog, WalError};

/// Counts a leader's own appends towards its quorum.
pub(crate) trait FlushListener: Send + Sync {
    /// Handles the end of the flush that has the log up to `index`.
    fn on_flush(&self, index: u64, result: &io::Result<()>);
}

/// The receiver of the result of a flush.
pub(crate) enum Flushed {
    /// An instance of openraft.
    Instance(IOFlushed<TypeConfig>),
    /// A leader in the steady state, with the index of the appended entry.
    Leader(Arc<dyn FlushListener>, u64),
    /// The response of a follower in the steady state.
    Follower(oneshot::Sender<io::Result<()>>),
}

impl Flushed {
    fn notify(self, result: io::Result<()>) {
        match self {
            Self::Instance(flushed) => flushed.io_completed(result),
            Self::Leader(listener, index) => listener.on_flush(index, &result),
            Self::Follower(sender) => drop(sender.send(result)),
        }
    }
}

/// The appends of the groups of one runtime.
pub(crate) struct Flushes {
    runtime: Handle,
    /// The batch for which the writer has not been woken yet.
    open: Mutex<Option<Arc<FlushBatch>>>,
}

/// Appends that go to the writer together. Each holds the batch until the writer has done with it.
struct FlushBatch {
    runtime: Handle,
    done: Mutex<Vec<(Flushed, io::Result<()>)>>,
}

impl Flushes {
    pub(crate) fn new(runtime: Handle) -> Self {
        Self { runtime, open: Mutex::default() }
    }

    /// The runtime of the groups.
    pub(crate) fn runtime(&self) -> &Handle {
        &self.runtime
    }

    /// Appends entries to the log, and tells `flushed` when they are durable.
    pub(crate) fn append(
        self: &Arc<Self>,
        log: &GroupLog,
        entries: impl IntoIterator<Item = Entry>,
        flushed: Flushed,
    ) -> Result<(), WalError> {
        let open_batch = || {
            self.runtime.spawn(self.clone().close(log.clone()));
            Arc::new(FlushBatch { runtime: self.runtime.clone(), done: Mutex::default() })
        };
        // The lock is not held during the append, which computes the checksums.
        let batch = self.open.lock().get_or_insert_with(open_batch).clone();
        let queued =
            log.append_quietly(entries, Box::new(move |result| batch.done.lock().push((flushed, result))));
        // Another thread may have closed the batch meanwhile. Any batch that is open now wakes the writer later.
        if self.open.lock().is_none() {
            log.wake_writer();
        }
        queued
    }

    async fn close(self: Arc<Self>, log: GroupLog) {
        // tokio continues here when no other task is ready, or after some dozens have run.
        tokio::task::yield_now().await;
        drop(self.open.lock().take());
        log.wake_writer();
    }
}

impl Drop for FlushBatch {
    fn drop(&mut self) {
        let done = std::mem::take(self.done.get_mut());
        self.runtime.spawn(async move {
            let _essential = chronik_util::panics::Essential("flush notifications");
            for (flushed, result) in done {
                flushed.notify(result);
            }
        });
    }
}
