//! Notes the consumers that get `OFFSET_OUT_OF_RANGE`, and the offsets at which they continue. Their commits cannot
//! show that, because a consumer that skips records commits the same offsets as one that reads them.
//!
//! Must never: grow without bound, or allocate for a connection whose offsets are in range.

use std::{collections::HashMap, net::SocketAddr, time::Duration};

use kafka_protocol::error::ResponseError;
use parking_lot::Mutex;
use tokio::{sync::Notify, time::Instant};
use uuid::Uuid;

use super::connection_stats::ConnectionStats;

/// The most resets that wait for the node, and the most unfinished ones of a connection.
const MAX_RESETS: usize = 20_000;
/// An error for another offset begins a new reset once the unfinished one is this old.
const MAX_AGE: Duration = Duration::from_mins(1);

/// The beginning or the end of a reset.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OffsetReset {
    /// The connection's client id.
    pub client_id: String,
    /// The address of the connection.
    pub peer: SocketAddr,
    /// The topic's id and the partition.
    pub partition: (Uuid, i32),
    /// The offset that was out of range.
    pub from: i64,
    /// The offset of the next successful fetch; `None` at the beginning.
    pub to: Option<i64>,
}

/// The resets of all connections that the node has not taken yet.
#[derive(Debug, Default)]
pub struct OffsetResets {
    waiting: Mutex<Vec<OffsetReset>>,
    added: Notify,
}

impl OffsetResets {
    /// Waits for resets, and returns them in their order.
    pub async fn next(&self) -> Vec<OffsetReset> {
        self.added.notified().await;
        std::mem::take(&mut self.waiting.lock())
    }
}

/// The partitions in which one connection has not continued yet, each with the offset and the time of its error.
#[derive(Debug, Default)]
pub(crate) struct UnfinishedResets(Mutex<HashMap<(Uuid, i32), (i64, Instant)>>);

impl UnfinishedResets {
    /// Notes the outcomes of one Fetch: partition, requested offset and error.
    pub(crate) fn note(
        &self,
        outcomes: impl Iterator<Item = ((Uuid, i32), i64, Option<ResponseError>)>,
        connection: &ConnectionStats,
        resets: &OffsetResets,
    ) {
        let (mut unfinished, mut steps) = (self.0.lock(), Vec::new());
        for (partition, offset, error) in outcomes {
            match error {
                None if !unfinished.is_empty() => {
                    steps.extend(
                        unfinished.remove(&partition).map(|(from, _)| (partition, from, Some(offset))),
                    );
                }
                Some(ResponseError::OffsetOutOfRange) if unfinished.len() < MAX_RESETS => {
                    let is_stale = |(from, at): &(i64, Instant)| *from != offset && at.elapsed() >= MAX_AGE;
                    if unfinished.get(&partition).is_none_or(is_stale) {
                        unfinished.insert(partition, (offset, Instant::now()));
                        steps.push((partition, offset, None));
                    }
                }
                _ => {}
            }
        }
        if steps.is_empty() {
            return;
        }
        let (client_id, peer) = (connection.client_id().unwrap_or_default(), connection.peer());
        let reset = |(partition, from, to)| OffsetReset {
            client_id: client_id.to_owned(),
            peer,
            partition,
            from,
            to,
        };
        let mut waiting = resets.waiting.lock();
        let space = MAX_RESETS.saturating_sub(waiting.len());
        waiting.extend(steps.into_iter().take(space).map(reset));
        resets.added.notify_one();
    }
}
