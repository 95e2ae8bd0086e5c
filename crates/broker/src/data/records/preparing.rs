//! Prepares batches that take much work: those that are compressed again, and those that are slow to decompress for validation.
//!
//! That work is done beside the threads that serve requests, on as many batches at a time as the node has
//! `threads`. The batches of a producer then proceed to their partition in the order in which they came,
//! whichever was ready first. They wait in the same line after one whose transaction is being registered.
//!
//! Must never: let a batch pass another one of the same line, or keep one that needs no such work waiting for other lines.

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use bytes::Bytes;
use futures::future::OptionFuture;
use parking_lot::Mutex;
use tokio::sync::{Semaphore, oneshot};

use super::Pipeline;
use chronik_common::blocking;
use chronik_log::{BatchError, BatchSummary, Rules, prepare};
use chronik_raft::GroupId;

/// A batch as it enters the log, or why it may not.
pub(super) type Prepared = Result<(Bytes, BatchSummary), BatchError>;

/// A partition and a producer id, which is -1 for all that are not idempotent.
pub(super) type Source = (GroupId, i64);

/// The batches that are being prepared, by source.
#[derive(Debug)]
pub(super) struct Preparing {
    lines: Mutex<HashMap<Source, Line>>,
    /// The bytes in all lines: most nodes never have any.
    total: AtomicUsize,
    /// The limit of `total`. A producer that does not wait for its answer has given back its share of the listener's budget.
    max_bytes: usize,
    workers: Semaphore,
}

#[derive(Debug)]
struct Line {
    waiting: usize,
    /// Ends when the last batch of the line has gone on.
    last: oneshot::Receiver<()>,
}

/// A place in a line. The next batch proceeds once this is dropped.
pub(super) struct Turn {
    preparing: Arc<Preparing>,
    source: Source,
    bytes: usize,
    before: Option<oneshot::Receiver<()>>,
    _gone_on: oneshot::Sender<()>,
}

impl Preparing {
    /// Creates the queue. At most `workers` batches are prepared at a time.
    pub(super) fn new(workers: usize, max_bytes: usize) -> Self {
        Self {
            lines: Mutex::default(),
            total: AtomicUsize::new(0),
            max_bytes,
            workers: Semaphore::new(workers),
        }
    }

    /// Whether batches of the source are being prepared, so that new ones have to queue behind them.
    pub(super) fn is_busy(&self, source: Source) -> bool {
        self.total.load(Ordering::Acquire) > 0 && self.lines.lock().contains_key(&source)
    }

    /// Takes the next place in the line of a source. Must be called in the order of the requests. `None`: too much waits already.
    pub(super) fn queue(self: &Arc<Self>, source: Source, batch_bytes: usize) -> Option<Turn> {
        /// About what the task of a batch takes.
        const TASK_BYTES: usize = 1024;
        let bytes = batch_bytes + TASK_BYTES;
        let more = |total: usize| Some(total + bytes).filter(|total| *total <= self.max_bytes);
        self.total.fetch_update(Ordering::AcqRel, Ordering::Acquire, more).ok()?;
        let (gone_on, last) = oneshot::channel();
        let mut lines = self.lines.lock();
        let waiting = lines.get(&source).map_or(0, |line| line.waiting);
        let before = lines.insert(source, Line { waiting: waiting + 1, last }).map(|line| line.last);
        drop(lines);
        Some(Turn { preparing: self.clone(), source, bytes, before, _gone_on: gone_on })
    }
}

impl Turn {
    /// Prepares a batch on a thread that serves no requests. `conn` is the connection that sent it, if it came to this node.
    pub(super) async fn prepare(
        &self,
        conn: Option<&Pipeline>,
        batch: Bytes,
        rules: Rules,
    ) -> Option<Prepared> {
        // One batch of each connection waits for a worker, so that connections take turns.
        let first_of_connection = OptionFuture::from(conn.map(|conn| conn.awaits_worker.lock())).await;
        // The semaphore is never closed.
        let _worker = self.preparing.workers.acquire().await.ok()?;
        drop(first_of_connection);
        blocking::run(move || prepare(batch, &rules)).await
    }

    /// Waits until the batches before this one have gone on.
    pub(super) async fn wait(&mut self) {
        if let Some(before) = self.before.take() {
            // An error says that it is gone, which is what this waits for.
            drop(before.await);
        }
    }
}

impl Drop for Turn {
    fn drop(&mut self) {
        let mut lines = self.preparing.lines.lock();
        if let Some(line) = lines.get_mut(&self.source) {
            line.waiting -= 1;
            if line.waiting == 0 {
                lines.remove(&self.source);
            }
        }
        drop(lines);
        self.preparing.total.fetch_sub(self.bytes, Ordering::AcqRel);
    }
}

#[cfg(test)]
mod tests {
    use chronik_log::{BatchBuilder, Codec, Compression};

    use super::*;

    const MAX_BYTES: usize = 4 << 20;

    fn batch(bytes: usize) -> Bytes {
        let mut builder = BatchBuilder::new();
        builder.push(1, Some(b"key"), Some(&vec![7; bytes]));
        builder.finish().unwrap()
    }

    #[test]
    fn only_so_many_bytes_wait() {
        let preparing = Arc::new(Preparing::new(2, MAX_BYTES));
        let first = preparing.queue((7, 1), MAX_BYTES / 2).unwrap();
        assert!(preparing.queue((8, 2), MAX_BYTES / 2).is_none());
        drop(first);
        assert!(preparing.queue((8, 2), MAX_BYTES / 2).is_some());
    }

    #[tokio::test]
    async fn a_small_batch_does_not_pass_the_large_one_before_it() {
        let preparing = Arc::new(Preparing::new(2, MAX_BYTES));
        let rules =
            || Rules { compression: Some(Compression { codec: Codec::Gzip, level: 9 }), ..Rules::default() };
        let (gone_on, order) = std::sync::mpsc::channel();
        let tasks = [(1, 1_000_000), (2, 10), (3, 500_000), (4, 10)].map(|(number, bytes)| {
            let (mut turn, gone_on) = (preparing.queue((7, -1), bytes).unwrap(), gone_on.clone());
            tokio::spawn(async move {
                let prepared = turn.prepare(None, batch(bytes), rules()).await.unwrap();
                turn.wait().await;
                gone_on.send((number, prepared.is_ok())).unwrap();
            })
        });
        assert!(preparing.is_busy((7, -1)) && !preparing.is_busy((8, -1)));
        for task in tasks {
            task.await.unwrap();
        }
        assert_eq!(order.try_iter().collect::<Vec<_>>(), [(1, true), (2, true), (3, true), (4, true)]);
        assert!(!preparing.is_busy((7, -1)) && preparing.lines.lock().is_empty());
    }
}
