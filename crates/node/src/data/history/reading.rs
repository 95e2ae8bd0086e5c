//! The history of the cluster, as any node reads it: from the topic's leader, from its own replica, or from another node that has
//! one.
//!
//! Must never: read more than [`MOST_READ`] entries for one request, or keep more than [`MOST_BYTES`] of
//! them, or pass off what this node alone knows as everything.

use std::collections::HashSet;
use std::ops::ControlFlow;
use std::sync::Arc;
use std::time::Duration;

use bytes::{Buf, BufMut, Bytes, BytesMut};
use serde::{Deserialize, Serialize};
use tokio::time::{Instant, sleep, timeout};

use super::History;
use chronik_cluster::calls::{CALL_TIMEOUT, CodecError, Method, PeerError, ReplyCodec, json_call};
use chronik_cluster::now_ms;
use chronik_history::entry::{self, Stored};
use chronik_history::{Entry, Page, Recalled, Wanted};
use chronik_metadata::BrokerId;
use chronik_partition::{Waiter, Waiting};
use chronik_raft::GroupId;
use chronik_util::majority;
use chronik_util::retry::Backoff;

/// How many bytes are read at a time.
const READ_BYTES: usize = 1 << 20;
/// How long a reader that follows the history waits for new entries.
const FOR_NEWS: Duration = Duration::from_secs(2);
/// How long a request waits for the topic's leader.
const ELECTION_TIMEOUT: Duration = Duration::from_secs(3);
/// How many entries back a reader continues after a gap.
const PAST: i64 = 2000;
/// The most offsets that are searched for one request.
const MOST_READ: i64 = 500_000;
/// The search for one request ends once it has found this many bytes of JSON.
const MOST_BYTES: usize = 32 << 20;
/// In a topic that is too long to search, an entry is found by its time if it was written within so many milliseconds.
const MAX_WRITE_DELAY_MS: i64 = 60 * 60 * 1000;
/// An entry that has waited for less than this, in milliseconds, is about to be recorded.
const ABOUT_TO_BE_RECORDED_MS: i64 = 2000;

/// Asks a node for a part of the topic.
#[derive(Debug, Serialize, Deserialize)]
pub struct PartRequest {
    group: GroupId,
    from: i64,
    wait_ms: u64,
}

/// A part of the topic, with the offsets at which the whole topic begins and ends.
pub struct Part {
    start: i64,
    end: i64,
    /// Whether the partition's leader has answered: only then is it certain that the topic has no entries after `end`.
    is_leaders: bool,
    stored: Bytes,
}

/// The wanted entries in a range of offsets.
#[derive(Default)]
struct Range {
    found: Vec<Entry>,
    /// The length of the entries' JSON.
    bytes: usize,
    /// Whether the whole range was written before the time from which entries are wanted.
    is_past: bool,
    /// When the first entry of the range was written.
    first_written_ms: Option<i64>,
    /// Whether the leader has returned every part. A follower's log may end within the range.
    is_leaders: bool,
}

json_call!(Method::History, PartRequest => Part, Part);

impl ReplyCodec<Self> for Part {
    fn encode(part: Self) -> Result<Bytes, CodecError> {
        let mut bytes = BytesMut::with_capacity(17 + part.stored.len());
        bytes.put_i64(part.start);
        bytes.put_i64(part.end);
        bytes.put_u8(part.is_leaders.into());
        bytes.put(part.stored);
        Ok(bytes.freeze())
    }

    fn decode(mut reply: Bytes) -> Result<Self, CodecError> {
        let (start, end) = (reply.try_get_i64()?, reply.try_get_i64()?);
        Ok(Self { start, end, is_leaders: reply.try_get_u8()? == 1, stored: reply })
    }
}

impl History {
    /// Whether events can be recorded now: the metadata and the topic both have a leader.
    pub(crate) fn is_recorded_by_somebody(&self) -> bool {
        let has_leader = |group| self.context.leadership(group).is_some();
        self.context.metadata.leader().is_some() && self.history_group().is_some_and(has_leader)
    }

    /// Whether the topic exists. Until then, each node has only its own entries.
    pub fn has_topic(&self) -> bool {
        self.history_group().is_some()
    }

    /// The entries that this node knows and that are not in the topic, oldest first.
    fn unrecorded(&self) -> Vec<Entry> {
        let mut entries = self.recorder.waiting(usize::MAX);
        if !self.is_recorded_by_somebody() {
            entries.extend(self.observations.lock().events.iter().cloned().map(Entry::Event));
        }
        entries
    }

    /// Returns the newest entries that match.
    pub async fn recall(&self, wanted: Wanted) -> Recalled {
        // These come first: an entry that is written to the topic meanwhile is then found twice, and not missed.
        let unrecorded = self.unrecorded();
        self.wait_for_leader().await;
        let Recalled { mut entries, end, unread_until_ms, is_current } = self.recall_recorded(&wanted).await;
        entries.extend(unrecorded.into_iter().filter(|entry| wanted.includes(entry)));
        let mut known = HashSet::new();
        entries.retain(|entry| known.insert(entry.id().to_owned()));
        entries.sort_by_key(Entry::at_ms);
        entries.drain(..entries.len().saturating_sub(wanted.limit));
        Recalled { entries, end, unread_until_ms, is_current }
    }

    /// Waits for the end of an election. Until then a replica may not have applied the newest entries, above all
    /// after its restart. Without a majority, an operator gets what the replicas have at once.
    async fn wait_for_leader(&self) {
        let Some(topic) = self.history_topic() else { return };
        let replicas = || topic.partitions.iter().flat_map(|partition| &partition.replicas);
        let reachable = || replicas().filter(|it| self.context.liveness.is_reachable(it.broker)).count();
        let (deadline, mut backoff) = (Instant::now() + ELECTION_TIMEOUT, Backoff::POLL);
        while reachable() >= majority(replicas().count())
            && !self.is_history_led().await
            && backoff.pause_before(deadline).await
        {}
    }

    /// The newest wanted entries of the topic, which is read backwards, in steps that grow.
    pub(crate) async fn recall_recorded(&self, wanted: &Wanted) -> Recalled {
        self.search(wanted).await.unwrap_or_default()
    }

    async fn search(&self, wanted: &Wanted) -> Option<Recalled> {
        let group = self.history_group()?;
        let Part { start, end, is_leaders: mut is_current, .. } =
            self.read_history(group, i64::MAX, Duration::ZERO).await?;
        let mut before = match wanted.until_ms.filter(|_| end - start > MOST_READ) {
            Some(until_ms) => {
                self.offset_after(group, start, end, until_ms.saturating_add(MAX_WRITE_DELAY_MS)).await?
            }
            None => end,
        };
        let (mut entries, mut bytes, mut step, lowest) = (Vec::new(), 0, 500, before - MOST_READ);
        let (mut read_since_ms, mut unread_until_ms) = (now_ms(), None);
        while before > start {
            if before <= lowest || bytes >= MOST_BYTES {
                unread_until_ms = Some(read_since_ms.min(wanted.until_ms.unwrap_or(i64::MAX)));
                break;
            }
            let from = (before - step).max(start);
            let mut range = self.read_range(group, from, before, wanted).await?;
            range.found.append(&mut entries);
            entries = range.found;
            bytes += range.bytes;
            is_current &= range.is_leaders;
            read_since_ms = range.first_written_ms.unwrap_or(read_since_ms);
            // An entry that was written late may be older than unread ones, so it does not count.
            let newest = entries.iter().filter(|entry| entry.at_ms() >= read_since_ms);
            if range.is_past || newest.count() >= wanted.limit {
                break;
            }
            (before, step) = (from, (step * 2).min(10_000));
        }
        Some(Recalled { entries, end: Some(end), unread_until_ms, is_current })
    }

    /// Finds by bisection the first offset from `low` to `high` that was written after a time.
    async fn offset_after(&self, group: GroupId, mut low: i64, mut high: i64, time_ms: i64) -> Option<i64> {
        while low < high {
            let (middle, mut is_after) = (low.midpoint(high), false);
            // The entries of a batch share their time of writing.
            entry::read(&self.read_history(group, middle, Duration::ZERO).await?.stored, |first| {
                is_after = first.written_ms > time_ms;
                ControlFlow::Break(())
            });
            (low, high) = if is_after { (low, middle) } else { (middle + 1, high) };
        }
        Some(high)
    }

    /// The wanted entries from the offset `from` up to `before`, which is excluded; `None` if the topic cannot be read.
    async fn read_range(&self, group: GroupId, from: i64, before: i64, wanted: &Wanted) -> Option<Range> {
        let mut range = Range { is_past: true, is_leaders: true, ..Range::default() };
        let mut at = from;
        while at < before {
            let part = self.read_history(group, at, Duration::ZERO).await?;
            range.is_leaders &= part.is_leaders;
            let next = entry::read(&part.stored, |Stored { offset, written_ms, bytes, entry }| {
                if offset >= before {
                    return ControlFlow::Break(());
                }
                if offset >= at {
                    range.first_written_ms.get_or_insert(written_ms);
                    // An entry is written after the event that it describes.
                    range.is_past &= wanted.since_ms.is_some_and(|since| written_ms < since);
                    if wanted.includes(&entry) {
                        range.bytes += bytes;
                        range.found.push(entry);
                    }
                }
                ControlFlow::Continue(())
            });
            match next {
                Some(next) if next > at => at = next,
                _ => break,
            }
        }
        Some(range)
    }

    /// Returns the entries from the position `from` on, or only the current position.
    pub async fn follow(&self, from: Option<i64>) -> Page {
        let waits = |entry: &Entry| entry.at_ms() < now_ms() - ABOUT_TO_BE_RECORDED_MS;
        let waiting = || self.unrecorded().into_iter().filter(waits).collect();
        let part = match self.history_group() {
            Some(group) => self.read_history(group, from.unwrap_or(i64::MAX), FOR_NEWS).await,
            None => None,
        };
        let Some(part) = part else {
            sleep(FOR_NEWS / 2).await;
            return Page { next: from.unwrap_or(0), waiting: waiting(), ..Page::default() };
        };
        let Some(from) = from else { return Page { next: part.end, ..Page::default() } };
        if from < part.start || (from > part.end && part.is_leaders) {
            let next = part.start.max(part.end - PAST);
            return Page { next, is_gap: true, ..Page::default() };
        }
        let mut page = Page { next: from, waiting: waiting(), ..Page::default() };
        let next = entry::read(&part.stored, |Stored { offset, entry, .. }| {
            if offset >= from {
                page.entries.push((offset, entry));
            }
            ControlFlow::Continue(())
        });
        page.next = next.unwrap_or(from).max(from);
        page
    }

    /// Whether the topic's leader answers: only then can everything that was recorded be read.
    pub(crate) async fn is_history_led(&self) -> bool {
        let Some(group) = self.history_group() else { return false };
        self.read_history(group, i64::MAX, Duration::ZERO).await.is_some_and(|part| part.is_leaders)
    }

    /// Reads a part of the topic from the offset `from` on. If there is nothing at `from` yet, waits up to `wait` for new
    /// entries. `i64::MAX` reads at the end of the topic and never waits.
    async fn read_history(&self, group: GroupId, from: i64, wait: Duration) -> Option<Part> {
        for holder in self.history_holders(group) {
            let request = PartRequest { group, from, wait_ms: wait.as_millis() as u64 };
            if let Ok(part) = self.context.caller.call_node(holder, request, wait + CALL_TIMEOUT).await {
                return Some(part);
            }
        }
        None
    }

    /// The nodes that have the topic and can be asked: the leader, then this node, then the others.
    fn history_holders(&self, group: GroupId) -> Vec<BrokerId> {
        let image = self.context.metadata.image();
        let replicas = image.partition(group).map_or_default(|(_, _, partition)| partition.replicas.clone());
        let leader = self.context.leadership(group).map(|led| led.leader);
        let mut holders: Vec<BrokerId> =
            replicas.iter().map(|replica| replica.broker).chain(leader).collect();
        holders.retain(|node| *node == self.context.id() || self.context.liveness.is_reachable(*node));
        holders.sort_by_key(|node| (Some(*node) != leader, *node != self.context.id(), *node));
        holders.dedup();
        holders
    }

    async fn read_own_history(&self, group: GroupId, from: i64, wait: Duration) -> Option<Part> {
        let partition = self.context.partitions.get(group)?;
        if partition.bounds().1 <= from && from != i64::MAX && !wait.is_zero() {
            let waiter = Arc::new(Waiter::default());
            let _waiting = Waiting::new(partition.clone(), &waiter, 0, from);
            drop(timeout(wait, waiter.hits()).await);
        }
        let (start, end) = partition.bounds();
        let slice = partition.read(from.clamp(start, end), READ_BYTES, true).await.ok()?;
        let is_leaders = partition.ready_term().is_some();
        let stored = slice.pieces.concat().into();
        Some(Part { start: slice.log_start_offset, end: slice.high_watermark, is_leaders, stored })
    }

    /// Reads this node's replica.
    pub async fn read_here(self: Arc<Self>, request: PartRequest) -> Result<Part, PeerError> {
        let PartRequest { group, from, wait_ms } = request;
        if self.history_group() != Some(group) {
            return Err("not the cluster history topic".into());
        }
        let wait = Duration::from_millis(wait_ms).min(FOR_NEWS);
        let part = self.read_own_history(group, from, wait).await;
        part.ok_or_else(|| "this node cannot read it".into())
    }
}
