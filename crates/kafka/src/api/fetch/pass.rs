//! One pass over some partitions of a Fetch, which either counts their records or reads them.
//!
//! Reads that wait for the disk or the object store overlap, as long as the response certainly has space for all of them.
//! So it has the same records as if they were read one after the other.
//!
//! Must never: read more than the space of the response, except for its first batch.

use std::sync::Arc;

use futures::{
    FutureExt, StreamExt,
    future::{BoxFuture, join_all, ready},
    stream::FuturesUnordered,
};
use kafka_protocol::error::ResponseError;
use tokio::{task::coop::consume_budget, time::Instant};

use super::{
    nearest::{self, Route},
    selection::{Partition, Selection},
};
use crate::backend::{Backend, ReadOutcome, ReadRequest};

/// The most reads of one Fetch that wait at a time. Each may take a thread, and overdraw the disk budget once.
const MAX_CONCURRENT_READS: usize = 8;

pub(super) struct Pass<'a, B> {
    pub(super) node: &'a B,
    /// The brokers that can serve the client in its rack, if it is a consumer with a rack.
    pub(super) near: Option<&'a [i32]>,
    pub(super) read_committed: bool,
    pub(super) remote_deadline: Instant,
    pub(super) selection: &'a mut Selection,
    /// The reads that need other nodes. They share their round trip at the end of the pass.
    pub(super) unconfirmed: Vec<BoxFuture<'static, (usize, ReadOutcome)>>,
}

/// The result of [`Backend::try_read`] for a partition.
struct Attempt {
    index: usize,
    /// The bytes of the response that were reserved for it.
    reserved: usize,
    request: ReadRequest,
    outcome: Option<ReadOutcome>,
}

/// The space of a response, in bytes.
struct Space {
    free: usize,
    used: usize,
}

impl Space {
    /// Whether a partition's part is the same, however the reads in progress end.
    fn is_certain(&self, limit: usize) -> bool {
        self.used > 0 && limit <= self.free
    }

    fn reserve(&mut self, limit: usize) -> usize {
        let reserved = limit.min(self.free);
        self.free -= reserved;
        reserved
    }

    /// Replaces the reservation of a partition with the size of its records.
    fn settle(&mut self, reserved: usize, Partition { read, outcome, .. }: &Partition) {
        let size = outcome.size();
        self.used += size;
        // If a response is mostly full and cuts a partition short, its rest is not worth a look-up in every other one.
        let is_full = outcome.has_more && reserved < read.max_bytes.min(self.used);
        self.free = if is_full { 0 } else { (self.free + reserved).saturating_sub(size) };
    }
}

impl<'a, B: Backend> Pass<'a, B> {
    /// Updates the offsets and errors of these partitions, and counts their new records. Returns how many of the
    /// `missing` bytes are still missing: none, if the client must act on an outcome.
    pub(super) async fn count(mut self, indexes: Vec<usize>, mut missing: usize) -> usize {
        for index in indexes {
            self.selection.make_due(index);
            let Some(partition) = self.selection.partitions.get_mut(index) else { continue };
            if missing == 0 {
                partition.note_backlog();
                continue;
            }
            let attempt = self.begin(index, 0, false).await;
            if self.finish(attempt) {
                missing = self.count_partition(index, missing);
            }
            // There may be many partitions, and this thread serves other clients too.
            consume_budget().await;
        }
        let confirmed = self.confirm().await;
        confirmed.into_iter().fold(missing, |missing, index| self.count_partition(index, missing))
    }

    /// As in Kafka, a partition counts up to its limit, and older records end the wait.
    fn count_partition(&mut self, index: usize, missing: usize) -> usize {
        let partition = &mut self.selection.partitions[index];
        let (read, end) = (partition.read, partition.readable(self.read_committed));
        let (Ok(topic), false) = (&self.selection.topics[partition.topic].found, partition.needs_action())
        else {
            partition.backlog = None;
            return 0;
        };
        if end <= read.offset {
            return missing;
        }
        let backlog = partition.note_backlog();
        let enough = read.max_bytes.max(1).saturating_sub(backlog.bytes).min(missing);
        if enough == 0 || end <= backlog.end {
            return missing;
        }
        let count = || self.node.recent_bytes(topic, read.partition, backlog.end..end, enough);
        let bytes = if missing == 1 { 1 } else { count().unwrap_or(missing) };
        (backlog.end, backlog.bytes) = (end, backlog.bytes + bytes);
        missing.saturating_sub(bytes)
    }

    /// Reads these partitions into `free` bytes, of which the earlier ones take their part first. The response gets one
    /// batch even beyond the limits, so that every consumer makes progress. Returns the size of the records.
    pub(super) async fn read(mut self, indexes: Vec<usize>, free: usize) -> usize {
        let (mut space, mut reads) = (Space { free, used: 0 }, FuturesUnordered::new());
        for index in indexes {
            let limit = self.selection.partitions[index].read.max_bytes;
            while (reads.len() >= MAX_CONCURRENT_READS || !space.is_certain(limit))
                && let Some(attempt) = reads.next().await
            {
                self.settle(attempt, &mut space);
            }
            let reserved = space.reserve(limit);
            reads.push(self.begin(index, reserved, space.used == 0));
            while let Some(Some(attempt)) = reads.next().now_or_never() {
                self.settle(attempt, &mut space);
            }
            consume_budget().await;
        }
        while let Some(attempt) = reads.next().await {
            self.settle(attempt, &mut space);
        }
        self.confirm().await;
        space.used
    }

    fn settle(&mut self, attempt: Attempt, space: &mut Space) {
        let Attempt { index, reserved, .. } = attempt;
        self.finish(attempt);
        space.settle(reserved, &self.selection.partitions[index]);
    }

    fn begin(
        &mut self,
        index: usize,
        reserved: usize,
        is_first: bool,
    ) -> impl Future<Output = Attempt> + use<'a, B> {
        let (node, partition) = (self.node, &mut self.selection.partitions[index]);
        let found = &self.selection.topics[partition.topic].found;
        let route = self.near.and_then(|near| {
            let known = found.as_ref().ok()?.partition(partition.read.partition)?;
            Some(nearest::route(near, node.broker_id(), known))
        });
        partition.preferred_replica = if let Some(Route::Follower(id)) = route { Some(id) } else { None };
        // A client that is sent elsewhere gets no records, but still the errors of its offset and epoch.
        let stays = partition.preferred_replica.is_none();
        let request = ReadRequest {
            max_bytes: if stays { reserved } else { 0 },
            at_least_one_batch: is_first && stays,
            read_committed: self.read_committed,
            older_until: self.remote_deadline,
            ..partition.read
        };
        let read = match (found, route) {
            (Err(error), _) => ready(Some(ReadOutcome::failed(*error))).left_future(),
            (_, Some(Route::Leader(leader))) => {
                let redirect = ReadOutcome::failed(ResponseError::NotLeaderOrFollower);
                ready(Some(ReadOutcome { leader: Some(leader), ..redirect })).left_future()
            }
            (Ok(topic), _) => node.try_read(Arc::clone(topic), request).right_future(),
        };
        read.map(move |outcome| Attempt { index, reserved, request, outcome })
    }

    /// Stores the outcome. Returns false if it is yet to be [confirmed](Self::confirm).
    fn finish(&mut self, Attempt { index, request, outcome, .. }: Attempt) -> bool {
        let (partition, is_final) = (&mut self.selection.partitions[index], outcome.is_some());
        if let (None, Ok(topic)) = (&outcome, &self.selection.topics[partition.topic].found) {
            let request = ReadRequest { max_bytes: 0, at_least_one_batch: false, ..request };
            let read = self.node.read(Arc::clone(topic), request);
            self.unconfirmed.push(read.map(move |outcome| (index, outcome)).boxed());
        }
        partition.outcome =
            outcome.unwrap_or_else(|| ReadOutcome::failed(ResponseError::NotLeaderOrFollower));
        if partition.outcome.error.is_some() || partition.outcome.diverging.is_some() {
            partition.preferred_replica = None;
        }
        is_final
    }

    /// Completes the reads that need other nodes, and returns the indexes of their partitions.
    async fn confirm(&mut self) -> Vec<usize> {
        let mut indexes = Vec::new();
        for (index, outcome) in join_all(std::mem::take(&mut self.unconfirmed)).await {
            self.selection.partitions[index].outcome = outcome;
            indexes.push(index);
        }
        indexes
    }
}
