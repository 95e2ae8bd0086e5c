//! Decides whether the [batching tick](super::tick) lingers, so that a light load needs fewer flushes. Pure.
//!
//! The tick lingers only for a few bytes, all from clients that send requests without waiting for the earlier
//! responses. Such a client may wait all the same: its threads each wait for one record, or it has reached its limit of
//! requests in flight. Then nothing arrives late in the wait, and lingering is suspended.
//!
//! Must never: delay an urgent item, or the first one after a pause.

use std::time::Duration;

use tokio::time::Instant;

/// The time between ticks that linger.
pub(super) const INTERVAL: Duration = Duration::from_millis(4);
/// The bytes that are worth a flush.
const ENOUGH: usize = 32 << 10;
/// Lingering is suspended when this many more waits were futile than useful.
const MAX_FUTILE: u32 = 4;
const SUSPENSION: Duration = Duration::from_secs(1);

/// Whether the sender of an item waits for it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Urgency {
    /// It may be waiting.
    Urgent,
    /// It sends further items meanwhile. The item may wait some milliseconds for them.
    Pipelined,
}

#[derive(Default)]
pub(super) struct Linger {
    /// The bytes that have arrived since the last tick. An urgent item counts as [`ENOUGH`].
    bytes: usize,
    last_arrival: Option<Instant>,
    /// Until when the next tick may linger.
    deadline: Option<Instant>,
    futile: u32,
    suspended_until: Option<Instant>,
}

impl Linger {
    /// Counts an item. Returns whether it ends a wait.
    pub(super) fn arrive(&mut self, bytes: usize, urgency: Urgency, now: Instant) -> bool {
        let was_light = self.bytes < ENOUGH;
        self.bytes = self.bytes.saturating_add(if urgency == Urgency::Urgent { ENOUGH } else { bytes });
        self.last_arrival = Some(now);
        was_light && self.bytes >= ENOUGH
    }

    /// Until when the tick is to wait, if at all.
    pub(super) fn deadline(&self, now: Instant) -> Option<Instant> {
        self.deadline.filter(|deadline| now < *deadline && (1..ENOUGH).contains(&self.bytes))
    }

    /// Records a tick, and since when it has lingered.
    pub(super) fn tick(&mut self, lingered_since: Option<Instant>, now: Instant) {
        if let Some(since) = lingered_since {
            let was_useful = self.last_arrival >= Some(since + (now - since) / 2);
            self.futile = if was_useful { self.futile.saturating_sub(1) } else { self.futile + 1 };
        }
        if self.futile == MAX_FUTILE {
            (self.futile, self.suspended_until) = (0, Some(now + SUSPENSION));
        }
        // The partition of an urgent item may have missed this tick, so the next one does not linger either.
        let is_light = std::mem::take(&mut self.bytes) < ENOUGH;
        self.deadline = (is_light && self.suspended_until <= Some(now)).then_some(now + INTERVAL);
    }
}
