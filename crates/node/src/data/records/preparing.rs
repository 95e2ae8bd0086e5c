//! Prepares batches that take much work: those that are compressed again, and those that are slow to decompress for validation.
//!
//! That work is done beside the threads that serve requests, on as many requests at a time as the node has
//! `threads`. The batches of a producer then proceed to their partition in the order in which they came,
//! whichever was ready first. They wait in the same line after one whose transaction is being registered.
//!
//! Must never: let a batch pass another one of the same line, or keep a request that needs no such work waiting for other lines.

use std::collections::{HashMap, VecDeque};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use bytes::Bytes;
use futures::future::OptionFuture;
use parking_lot::Mutex;
use tokio::sync::{Semaphore, oneshot};
use tokio::time::Instant;

use super::Pipeline;
use chronik_log::{BatchError, BatchSummary, Rules, prepare};
use chronik_raft::GroupId;
use chronik_util::blocking;

/// A job ends after this CPU time, so that a long request does not keep a worker from other connections.
const MAX_JOB_TIME: Duration = Duration::from_millis(10);
/// A job also ends after this much output. No budget counts what recompression adds until the batch is queued.
const MAX_JOB_BYTES: usize = 4 << 20;

/// A batch as it enters the log, or why it may not.
pub(super) type Prepared = Result<(Bytes, BatchSummary), BatchError>;

/// The bytes of a batch that waits in a line.
pub(super) enum Content {
    Raw(Bytes, Rules),
    Prepared(Prepared),
}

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
    /// Creates the queue. At most `workers` jobs run at a time.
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
        /// About what a waiting batch takes beside its bytes.
        const OVERHEAD_BYTES: usize = 1024;
        let bytes = batch_bytes + OVERHEAD_BYTES;
        let more = |total: usize| Some(total + bytes).filter(|total| *total <= self.max_bytes);
        self.total.try_update(Ordering::AcqRel, Ordering::Acquire, more).ok()?;
        let (gone_on, last) = oneshot::channel();
        let mut lines = self.lines.lock();
        let waiting = lines.get(&source).map_or(0, |line| line.waiting);
        let before = lines.insert(source, Line { waiting: waiting + 1, last }).map(|line| line.last);
        drop(lines);
        Some(Turn { preparing: self.clone(), source, bytes, before, _gone_on: gone_on })
    }

    /// Removes as many of a request's first batches as one job prepares, at least one. A result is `None` if the job
    /// has failed. `conn` is the connection that sent them, if they came to this node.
    pub(super) async fn prepare(
        &self,
        conn: Option<&Pipeline>,
        batches: &mut VecDeque<Content>,
    ) -> Vec<Option<Prepared>> {
        if batches.iter().all(|batch| matches!(batch, Content::Prepared(_))) {
            return run_job(batches, Duration::default);
        }
        // One request of each connection waits for a worker, so that connections take turns.
        let first_of_connection = OptionFuture::from(conn.map(|conn| conn.awaits_worker.lock())).await;
        // The semaphore is never closed.
        let _worker = self.workers.acquire().await;
        drop(first_of_connection);
        let (count, mut rest) = (batches.len(), std::mem::take(batches));
        let job = move || (run_job(&mut rest, blocking::processor_time), rest);
        let Some((prepared, rest)) = blocking::run(job).await else {
            return vec![None; count];
        };
        *batches = rest;
        prepared
    }
}

/// Reading `processor_time` is a system call, so it is repeated only when the job may have used up its time.
fn run_job(batches: &mut VecDeque<Content>, processor_time: impl Fn() -> Duration) -> Vec<Option<Prepared>> {
    let (mut results, mut bytes) = (Vec::new(), 0);
    let (begun, deadline) = (Instant::now(), processor_time() + MAX_JOB_TIME);
    while let Some(batch) = batches.pop_front() {
        let prepared = match batch {
            Content::Raw(batch, rules) => prepare(batch, &rules),
            Content::Prepared(prepared) => prepared,
        };
        bytes += prepared.as_ref().map_or(0, |(batch, _)| batch.len());
        results.push(Some(prepared));
        if bytes >= MAX_JOB_BYTES || (begun.elapsed() >= MAX_JOB_TIME && processor_time() >= deadline) {
            break;
        }
    }
    results
}

impl Turn {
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
    async fn one_job_prepares_a_whole_request_unless_its_output_is_large() {
        // No CPU time passes in a simulation.
        chronik_util::clock::simulate(0);
        let preparing = Preparing::new(1, MAX_BYTES);
        let to = |codec| Rules { compression: Some(Compression { codec, level: 1 }), ..Rules::default() };
        let (compressed, _) = prepare(batch(1_000_000), &to(Codec::Zstd)).unwrap();
        for (codec, first_job) in [(Codec::Zstd, 8), (Codec::None, 5)] {
            let mut request = (0..8).map(|_| Content::Raw(compressed.clone(), to(codec))).collect();
            let prepared = preparing.prepare(None, &mut request).await;
            assert!(prepared.iter().all(|batch| matches!(batch, Some(Ok(_)))));
            assert_eq!((prepared.len(), request.len()), (first_job, 8 - first_job));
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_short_job_reads_its_cpu_time_once() {
        let mut request = (0..30).map(|_| Content::Raw(batch(10), Rules::default())).collect();
        let readings = std::cell::Cell::new(0);
        let prepared = run_job(&mut request, || Duration::from_micros(readings.replace(readings.get() + 1)));
        assert_eq!((prepared.len(), readings.get()), (30, 1));
    }

    #[test]
    fn a_job_ends_when_it_has_used_its_cpu_time() {
        let mut request = (0..30).map(|_| Content::Raw(batch(10), Rules::default())).collect();
        let used = std::cell::Cell::new(Duration::ZERO);
        let processor_time = || {
            std::thread::sleep(MAX_JOB_TIME);
            used.replace(used.get() + MAX_JOB_TIME / 2)
        };
        assert_eq!(run_job(&mut request, processor_time).len(), 2);
    }

    #[tokio::test]
    async fn a_small_batch_does_not_pass_the_large_one_before_it() {
        let preparing = Arc::new(Preparing::new(2, MAX_BYTES));
        let rules =
            || Rules { compression: Some(Compression { codec: Codec::Gzip, level: 9 }), ..Rules::default() };
        let (gone_on, order) = std::sync::mpsc::channel();
        let tasks = [(1, 1_000_000), (2, 10), (3, 500_000), (4, 10)].map(|(number, bytes)| {
            let (mut turn, gone_on) = (preparing.queue((7, -1), bytes).unwrap(), gone_on.clone());
            let (preparing, mut request) = (preparing.clone(), [Content::Raw(batch(bytes), rules())].into());
            tokio::spawn(async move {
                let prepared = preparing.prepare(None, &mut request).await.remove(0).unwrap();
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
