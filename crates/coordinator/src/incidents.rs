//! Evictions and expired offsets, which wait here until the node records them as events.
//!
//! Must never: grow without bound, or report an expiry that was not stored.

use kafka_protocol::ResponseError;
use kafka_protocol::protocol::StrBytes;
use parking_lot::Mutex;
use tokio::sync::{Notify, oneshot};

/// The most incidents that wait. Further ones are only in the node's log.
const MAX_WAITING: usize = 20_000;

/// Something that a group has lost without a request of an operator.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Incident {
    /// A member.
    Evicted(Eviction),
    /// Committed offsets: topic, partition, offset.
    OffsetsExpired(Vec<(StrBytes, i32, i64)>),
}

/// A member that was removed after a timeout.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Eviction {
    /// Its `client.id`.
    pub client_id: StrBytes,
    /// Its address, as Kafka prints it.
    pub host: StrBytes,
    /// The timeout.
    pub cause: EvictionCause,
}

/// The timeout that has ended a membership.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum EvictionCause {
    /// The member sent no heartbeat.
    Session,
    /// It has sent no request since the coordinator loaded the group, so it may have left while there was none.
    Absent,
    /// It did not rejoin, or did not give up its partitions.
    Rebalance,
    /// It left, and gave `max.poll.interval.ms` as its reason.
    Poll,
}

/// The result of the append that makes an incident true.
pub(crate) type Stored = oneshot::Receiver<Result<(), ResponseError>>;

/// The incidents of all groups of a node.
#[derive(Debug, Default)]
pub(crate) struct Incidents {
    waiting: Mutex<Vec<(StrBytes, Incident, Option<Stored>)>>,
    added: Notify,
}

impl Incidents {
    pub(crate) fn note(&self, group: &StrBytes, incident: Incident, stored: Option<Stored>) {
        let mut waiting = self.waiting.lock();
        if waiting.len() < MAX_WAITING {
            waiting.push((group.clone(), incident, stored));
            self.added.notify_one();
        }
    }

    pub(crate) fn note_evictions(&self, group: &StrBytes, evictions: Vec<Eviction>) {
        for eviction in evictions {
            self.note(group, Incident::Evicted(eviction), None);
        }
    }

    /// Waits for incidents, and returns each with its group.
    pub(crate) async fn next(&self) -> Vec<(StrBytes, Incident)> {
        self.added.notified().await;
        let waiting = std::mem::take(&mut *self.waiting.lock());
        let mut incidents = Vec::new();
        for (group, incident, stored) in waiting {
            let is_true = match stored {
                Some(stored) => matches!(stored.await, Ok(Ok(()))),
                None => true,
            };
            incidents.extend(is_true.then_some((group, incident)));
        }
        incidents
    }
}
