//! Fetches from one broker of the source. Each fetch overlaps with the [appends](super::append) of the one before it, so at
//! most two responses are in memory.
//!
//! Must never: use a response for another cursor than the one that it was fetched for.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use chronik_cluster::now_ms;
use chronik_link::source::{FetchOptions, Fetched, Place, Position};
use futures::{StreamExt, stream};
use tokio::time::{Instant, sleep_until};

use super::append::Append;
use super::copier::{Copier, Led, Open};
use chronik_node::base::tasks::Task;

/// The most bytes in the responses that a node has asked one source for, and the least for each of its brokers.
const MAX_BYTES: usize = 16 << 20;
const MIN_BYTES: usize = 1 << 20;
/// How long the source holds a fetch that finds no records.
const WAIT: Duration = Duration::from_millis(500);
/// The least time between fetches that get less than [`MIN_BYTES`], and what each partition adds to it. Fewer and larger entries
/// cost both clusters less.
const LINGER: Duration = Duration::from_millis(20);
const LINGER_PER_PARTITION: Duration = Duration::from_micros(100);
/// How many partitions append at the same time.
const AT_ONCE: usize = 256;

/// A partition in a fetch, with the serial of its cursor.
type RequestedPartition = (Arc<Led>, u64);

/// Runs until no open cursor is at this broker.
pub(super) async fn run(copier: Arc<Copier>, broker: i32, task: Task) {
    let (mut appends, mut not_before) = (Vec::new(), Instant::now());
    loop {
        let (requested, positions, max_bytes) = copier.positions(broker);
        let appending = task.pass(copier.append_all(std::mem::take(&mut appends)));
        if requested.is_empty() {
            return appending.await;
        }
        let fetching = async {
            sleep_until(not_before).await;
            let options = FetchOptions { max_bytes, wait: WAIT, read_committed: false };
            (Instant::now(), task.long_pass(copier.remote.source.fetch(broker, &positions, options)).await)
        };
        let ((sent, response), ()) = tokio::join!(fetching, appending);
        let results = response.unwrap_or_else(|error| vec![Some(Err(error)); requested.len()]);
        let bytes: usize = results.iter().flatten().flatten().map(|fetched| fetched.records.len()).sum();
        copier.remote.fetched_bytes.fetch_add(bytes as u64, Ordering::Relaxed);
        not_before = copier.remote.throttle.lock().count(bytes, sent);
        if bytes < MIN_BYTES {
            not_before = not_before.max(sent + LINGER + LINGER_PER_PARTITION * requested.len() as u32);
        }
        for ((led, serial), result) in requested.into_iter().zip(results) {
            match result {
                Some(Ok(fetched)) => appends.extend(copier.advance(led, serial, fetched)),
                Some(Err(error)) => copier.fail(&led, error),
                None => {}
            }
        }
    }
}

impl Copier {
    async fn append_all(&self, appends: Vec<Append>) {
        stream::iter(appends).for_each_concurrent(AT_ONCE, |append| self.append(append)).await;
    }

    /// What to fetch from a broker, and the most bytes. Partitions that got records last come last, so that none is starved.
    fn positions(&self, broker: i32) -> (Vec<RequestedPartition>, Vec<(Place, Position)>, usize) {
        let state = self.state.lock();
        let open = state.slots.values().filter(|slot| !slot.awaits_upload);
        let open = open.filter_map(|slot| Some((&slot.led, slot.open.as_ref()?)));
        let mut open: Vec<_> = open.filter(|(_, open)| open.place.leader.broker == broker).collect();
        open.sort_by_key(|(_, open)| open.served);
        let max_bytes = self.remote.throttle.lock().limit((MAX_BYTES / state.brokers.max(1)).max(MIN_BYTES));
        let each = open.into_iter().map(|(led, open)| {
            let position = open.cursor.position();
            let position = Position { max_bytes: position.max_bytes.min(max_bytes), ..position };
            ((led.clone(), open.serial), (open.place.clone(), position))
        });
        let (requested, positions) = each.unzip();
        (requested, positions, max_bytes)
    }

    /// Moves a cursor past the fetched batches. Returns what there is to do in the log.
    fn advance(&self, led: Arc<Led>, serial: u64, fetched: Fetched) -> Option<Append> {
        let group = led.partition.id();
        let is_current = |open: &&mut Open| open.serial == serial;
        let (mut cursor, cleanup) = {
            let mut state = self.state.lock();
            let slot = state.slots.get_mut(&group)?;
            (slot.open.as_mut().filter(is_current)?.cursor.clone(), slot.cleanup)
        };
        let skips_to = cursor.skips().then(|| cursor.position().offset);
        let was_checked = cursor.is_checked();
        // This computes CRCs, so it runs without the lock.
        let advanced = cursor.advance(&fetched, cleanup.is_compacted);
        let entries = advanced.map_err(|rejected| self.reject(&led, cursor.end(), rejected)).ok()?;
        // Without a batch to compare, nothing speaks against a source that ends where the copy does.
        let is_good = was_checked || (fetched.records.is_empty() && fetched.high_watermark == cursor.end());
        {
            let mut state = self.state.lock();
            state.counter += 1;
            let turn = state.counter;
            let open = state.slots.get_mut(&group)?.open.as_mut().filter(is_current)?;
            open.cursor = cursor;
            if was_checked || (is_good && cleanup.is_compacted) {
                self.links.track(group, led.term, |progress| progress.confirm(open.place.leader.epoch));
            }
            if !fetched.records.is_empty() {
                open.served = turn;
            }
        }
        let Fetched { log_start_offset, high_watermark, last_stable_offset, .. } = fetched;
        self.links
            .track(group, led.term, |progress| progress.observe(high_watermark, Instant::now(), now_ms()));
        let log_start = log_start_offset.max(skips_to.unwrap_or(-1));
        is_good.then_some(Append {
            led,
            entries,
            skips: skips_to.is_some(),
            log_start,
            high_watermark,
            last_stable_offset,
            cleanup,
        })
    }
}
