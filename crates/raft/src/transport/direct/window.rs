//! Limits the bytes of paced frames that are in flight, so that they fill the path to the peer but no queue on it.
//!
//! TCP alone keeps megabytes in socket buffers and routers. A small message would wait behind them, and so would
//! the control stream. As in BBR, the window is the highest recent delivery rate times the lowest round trip, plus
//! an allowance for a queue. Both are extremes, so the pauses of a busy peer do not shrink the window.
//!
//! Must never: do I/O, read a clock, or stay closed while nothing is in flight.

#![expect(clippy::cast_precision_loss, reason = "rates are estimates")]

use std::collections::VecDeque;
use std::time::Duration;

use chronik_util::invariant;
use tokio::time::Instant;

/// How long the queue on the path may be, besides an eighth of the round trip.
const QUEUE_TIME: Duration = Duration::from_millis(20);
/// The time that one piece takes at the delivery rate.
const PIECE_TIME: Duration = Duration::from_millis(4);
/// The shortest time over which a rate is measured. A traffic shaper lets a burst pass at any speed.
const MIN_SAMPLE_TIME: Duration = Duration::from_millis(10);
/// A rate is remembered for one or two periods, each of this length or of four round trips.
const MIN_PERIOD: Duration = Duration::from_millis(250);
/// For this many periods after a pause, the window can double with each round trip.
const START_PERIODS: u32 = 4;
/// Once in this many periods, the queue is drained to measure the round trip.
const PERIODS_PER_DRAIN: u32 = 16;
/// After a pause of this length, the round trip is measured again.
const IDLE_TIME: Duration = Duration::from_millis(250);
const MIN_PIECE_BYTES: usize = 8 << 10;
const MAX_PIECE_BYTES: usize = 2 << 20;
const MIN_BYTES: usize = 64 << 10;
const INITIAL_BYTES: usize = 256 << 10;
const MAX_BYTES: usize = 64 << 20;

struct Piece {
    bytes: usize,
    sent: Instant,
    /// The bytes in flight with this piece, and the time over which they were sent.
    flight: (usize, Duration),
    ends_drain: bool,
}

/// The measurements of one period.
#[derive(Default)]
struct Period {
    began: Option<Instant>,
    /// The highest delivery rate, in bytes per second.
    rate: f64,
    round_trip: Option<Duration>,
    /// Whether the window or the path has limited the rate. Otherwise a low rate proves nothing.
    was_limited: bool,
}

/// The window of one stream.
#[derive(Default)]
pub struct Window {
    pieces: VecDeque<Piece>,
    in_flight: usize,
    last_receipt: Option<Instant>,
    /// The round trip without a queue.
    round_trip: Option<Duration>,
    /// How much longer the last piece took.
    queue: Duration,
    period: Period,
    previous_rate: f64,
    /// The periods since the last pause.
    periods: u32,
    is_draining: bool,
}

impl Window {
    fn bytes_in(&self, time: Duration) -> usize {
        (self.period.rate.max(self.previous_rate) * time.as_secs_f64()) as usize
    }

    fn size(&self) -> usize {
        let Some(round_trip) = self.round_trip else { return INITIAL_BYTES };
        if self.is_draining {
            return self.bytes_in(round_trip / 2).max(1);
        }
        // Without a queue, the path may have more bandwidth than was measured.
        let is_starting = self.periods < START_PERIODS && self.queue < QUEUE_TIME / 2;
        let growth = if is_starting { round_trip } else { round_trip / 8 };
        self.bytes_in(round_trip + growth + QUEUE_TIME).clamp(MIN_BYTES, MAX_BYTES)
    }

    fn is_idle(&self, now: Instant) -> bool {
        self.pieces.is_empty() && self.last_receipt.is_none_or(|last| now >= last + IDLE_TIME)
    }

    pub fn is_open(&self) -> bool {
        self.in_flight < self.size()
    }

    /// Counts a piece of at most `available` bytes as sent, and returns its size.
    pub fn send(&mut self, available: usize, now: Instant) -> usize {
        let mut limit = self.bytes_in(PIECE_TIME).clamp(MIN_PIECE_BYTES, MAX_PIECE_BYTES);
        if self.is_idle(now) {
            (self.last_receipt, self.periods, self.is_draining, self.period.began) = (None, 0, false, None);
            limit = MIN_PIECE_BYTES;
        }
        let bytes = available.min(limit);
        self.in_flight += bytes;
        let flight = (self.in_flight, self.pieces.front().map_or(Duration::ZERO, |first| now - first.sent));
        self.pieces.push_back(Piece { bytes, sent: now, flight, ends_drain: self.is_draining });
        self.period.was_limited |= !self.is_open();
        bytes
    }

    /// Notes that the peer has received the oldest piece. Returns false if there is none.
    pub fn acknowledge(&mut self, now: Instant) -> bool {
        let Some(Piece { bytes, sent, flight, ends_drain }) = self.pieces.pop_front() else { return false };
        let elapsed = now - sent;
        let lowest = |known: Option<Duration>| known.map_or(elapsed, |known| known.min(elapsed));
        let round_trip = lowest(self.last_receipt.replace(now).and(self.round_trip));
        (self.round_trip, self.queue) = (Some(round_trip), elapsed.saturating_sub(round_trip));
        self.in_flight -= bytes;
        invariant!(
            !self.pieces.is_empty() || self.in_flight == 0,
            "a window counts {} bytes in flight, but has no piece",
            self.in_flight
        );
        self.is_draining &= !ends_drain;

        let period = &mut self.period;
        period.rate =
            period.rate.max(flight.0 as f64 / elapsed.max(flight.1).max(MIN_SAMPLE_TIME).as_secs_f64());
        period.round_trip = Some(lowest(period.round_trip));
        period.was_limited |= self.queue > QUEUE_TIME;
        if now >= *period.began.get_or_insert(now) + MIN_PERIOD.max(round_trip * 4) && period.was_limited {
            self.end_period();
        }
        true
    }

    fn end_period(&mut self) {
        let ended = std::mem::take(&mut self.period);
        if self.size() == MIN_BYTES {
            // So few bytes cause no queue: the route has changed, or other traffic causes the delay.
            (self.round_trip, self.periods) = (ended.round_trip, 0);
        }
        self.previous_rate = ended.rate;
        self.periods += 1;
        self.is_draining = self.periods % PERIODS_PER_DRAIN == START_PERIODS;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MS: Duration = Duration::from_millis(1);

    /// A sender that always has data, and a path with an unlimited queue.
    struct Path {
        window: Window,
        now: Instant,
        free_at: Instant,
        receipts: VecDeque<Instant>,
    }

    impl Path {
        /// Sends for ten seconds. Returns the share of the bandwidth that was used, and the longest queue.
        fn run(&mut self, rate: f64, round_trip: Duration) -> (f64, Duration) {
            let (end, mut sent, mut queue) = (self.now + 10_000 * MS, 0, Duration::ZERO);
            while self.now < end {
                while self.window.is_open() {
                    let bytes = self.window.send(usize::MAX, self.now);
                    self.free_at = self.free_at.max(self.now) + Duration::from_secs_f64(bytes as f64 / rate);
                    self.receipts.push_back(self.free_at + round_trip);
                    (sent, queue) = (sent + bytes, queue.max(self.free_at - self.now));
                }
                self.now = self.now.max(self.receipts.pop_front().unwrap());
                assert!(self.window.acknowledge(self.now));
            }
            (sent as f64 / rate / 10.0, queue)
        }
    }

    #[test]
    fn the_path_is_full_and_its_queue_short_also_after_it_has_changed() {
        let now = Instant::now();
        let mut path = Path { window: Window::default(), now, free_at: now, receipts: VecDeque::new() };
        for (rate, millis) in [(12.5e6, 2), (12.5e6, 150), (12.5e6, 30), (125e6, 1), (12.5e6, 2)] {
            path.run(rate, millis * MS);
            path.run(rate, millis * MS);
            let (share, queue) = path.run(rate, millis * MS);
            assert!(share > 0.9 && queue < (millis + 50) * MS, "{rate} and {millis} ms: {share}, {queue:?}");
        }
    }
}
