//! Decides how long background work pauses, so that the flushes get the disk first. Pure.
//!
//! Traffic is converted to *disk time* at the configured [`DiskSpeed`], and a *load* is disk time per second. Flushes
//! count only by their bytes, and half of the requests are reserved for them: under group commit, their number follows
//! the disk's latency and says nothing about demand.
//!
//! - *Deferrable* work gets what flushes and required work leave of [`USABLE`].
//! - *Required* work runs freely until it delays the flushes, since the disk may be faster than configured. Its limit
//!   is then halved, and rises slowly. It always gets the spare load, and as much as the flushes have: otherwise a
//!   consumer or a new replica could never catch up, and the disk could fill faster than it is reclaimed.

use std::time::{Duration, Instant};

use crate::disk::Traffic;

/// The load up to which the disk still serves flushes promptly.
const USABLE: f64 = 0.75;
/// With less spare load, no deferrable work begins. Work that has begun gets this much.
const LEAST_SPARE: f64 = 0.1;
/// Loads and flush times are measured over windows of this length.
const WINDOW: Duration = Duration::from_millis(250);
/// The time constant of the averages, in seconds.
const SMOOTHING: f64 = 5.0;
/// Flushes are delayed if they take twice their usual time and this many seconds.
const DELAY_MARGIN: f64 = 0.001;
/// The limit of required work rises by this fraction per second while it is reached and does no harm.
const GROWTH: f64 = 0.03;
/// Required work has no limit after this time without a flush.
const IDLE: Duration = Duration::from_secs(1);
/// Work may catch up on this much unused time, so that sleeping too long costs no throughput.
const BURST: Duration = Duration::from_millis(20);
/// The longest pause, which stays below the timeouts of fetches and of calls between nodes.
const MAX_PAUSE: Duration = Duration::from_secs(1);

/// What a disk sustains.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DiskSpeed {
    /// Bytes per second, read and written together.
    pub bytes: u64,
    /// Requests per second.
    pub requests: u64,
}

impl DiskSpeed {
    /// A disk that takes no time.
    pub const UNLIMITED: Self = Self { bytes: u64::MAX, requests: u64::MAX };

    /// The disk time of this traffic, in seconds.
    fn time_for(self, Traffic { requests, bytes }: Traffic) -> f64 {
        ratio(bytes, self.bytes).max(2.0 * ratio(requests, self.requests))
    }
}

#[expect(clippy::cast_precision_loss, reason = "the result is an estimate")]
fn ratio(part: u64, whole: u64) -> f64 {
    part as f64 / whole.max(1) as f64
}

/// Whether work can wait for a quieter time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Priority {
    /// It can.
    Deferrable,
    /// A client or the node depends on it.
    Required,
}

/// What has happened in a window. Times are in seconds.
#[derive(Debug, Default)]
struct Window {
    flushes: u32,
    /// How long the flushes took.
    flush_duration: f64,
    /// The disk time of the flushes and of the two kinds of work.
    flush: f64,
    required: f64,
    deferrable: f64,
}

/// The state of the budget.
#[derive(Debug)]
pub struct Ledger {
    /// The configured speed.
    pub speed: DiskSpeed,
    window: Window,
    window_began: Instant,
    flushed: Instant,
    /// The load of the flushes on average, and in the last window.
    average_flush_load: f64,
    flush_load: f64,
    required_load: f64,
    required_limit: f64,
    /// The average duration of a flush while the other work stays within the budget, in seconds.
    usual_flush_duration: Option<f64>,
    /// When the work of each priority will have paused for all its traffic.
    paid_at: [Instant; 2],
}

impl Ledger {
    /// The ledger of an idle disk.
    pub fn new(speed: DiskSpeed, now: Instant) -> Self {
        Self {
            speed,
            window: Window::default(),
            window_began: now,
            flushed: now,
            average_flush_load: 0.0,
            flush_load: 0.0,
            required_load: 0.0,
            required_limit: f64::INFINITY,
            usual_flush_duration: None,
            paid_at: [now; 2],
        }
    }

    /// Notes a flush that has just ended.
    pub fn note_flush(&mut self, bytes: u64, duration: Duration, now: Instant) {
        self.window.flushes += 1;
        self.window.flush_duration += duration.as_secs_f64();
        self.window.flush += ratio(bytes, self.speed.bytes);
        self.flushed = now;
        self.advance(now);
    }

    /// Notes the traffic of background work, and returns how long that work must pause.
    pub fn charge(&mut self, priority: Priority, traffic: Traffic, now: Instant) -> Duration {
        self.advance(now);
        let time = self.speed.time_for(traffic);
        let allowed_load = match priority {
            Priority::Deferrable => {
                self.window.deferrable += time;
                (self.spare_load() - self.required_load).max(LEAST_SPARE)
            }
            Priority::Required => {
                self.window.required += time;
                let is_idle = now.duration_since(self.flushed) >= IDLE;
                if is_idle { f64::INFINITY } else { self.required_limit.max(self.guaranteed_load()) }
            }
        };
        let pause =
            Duration::try_from_secs_f64(time / allowed_load).map_or(MAX_PAUSE, |it| it.min(MAX_PAUSE));
        let paid_at = &mut self.paid_at[priority as usize];
        *paid_at = ((*paid_at).max(now.checked_sub(BURST).unwrap_or(now)) + pause).min(now + MAX_PAUSE);
        paid_at.saturating_duration_since(now)
    }

    /// Whether required work has to pause now.
    pub fn is_overdrawn(&self, now: Instant) -> bool {
        self.paid_at[Priority::Required as usize] > now
    }

    /// Whether the flushes leave enough for deferrable work.
    pub fn has_spare_load(&mut self, now: Instant) -> bool {
        self.advance(now);
        USABLE - self.average_flush_load >= LEAST_SPARE
    }

    fn spare_load(&self) -> f64 {
        USABLE - self.average_flush_load.max(self.flush_load)
    }

    fn guaranteed_load(&self) -> f64 {
        self.spare_load().max(self.average_flush_load).max(self.flush_load)
    }

    /// Ends the window if it is over.
    fn advance(&mut self, now: Instant) {
        let length = now.saturating_duration_since(self.window_began);
        if length < WINDOW {
            return;
        }
        self.window_began = now;
        let (window, seconds) = (std::mem::take(&mut self.window), length.as_secs_f64());
        let smooth = |average: f64, value: f64| average + (value - average) * (seconds / SMOOTHING).min(1.0);
        (self.flush_load, self.required_load) = (window.flush / seconds, window.required / seconds);
        self.average_flush_load = smooth(self.average_flush_load, self.flush_load);
        if window.flushes == 0 {
            return;
        }
        let duration = window.flush_duration / f64::from(window.flushes);
        let usual = *self.usual_flush_duration.get_or_insert(duration);
        let is_within_budget =
            (window.required + window.deferrable) / seconds <= 1.1 * self.guaranteed_load();
        let limit = self.required_limit.max(self.guaranteed_load());
        if !is_within_budget && duration > 2.0 * usual + DELAY_MARGIN {
            self.required_limit = limit.min(self.required_load) / 2.0;
        } else if self.required_load > limit / 2.0 {
            self.required_limit = limit * (1.0 + GROWTH * seconds);
        }
        if is_within_budget {
            self.usual_flush_duration = Some(smooth(usual, duration));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const CLOUD: DiskSpeed = DiskSpeed { bytes: 125_000_000, requests: 3000 };
    const MB: u64 = 1_000_000;

    /// A disk that serves requests in the order of their arrival, with a flush every 10 ms and background work that
    /// keeps four requests of 1 MB in flight.
    struct Model {
        ledger: Ledger,
        now: Instant,
        real_speed: u64,
        disk_free_at: Instant,
    }

    impl Model {
        fn new(real_speed: u64) -> Self {
            let now = Instant::now();
            let mut model = Self { ledger: Ledger::new(CLOUD, now), now, real_speed, disk_free_at: now };
            model.run(20, 10 * MB, None);
            model
        }

        /// Returns when a request is complete.
        fn submit(&mut self, bytes: u64) -> Instant {
            let transfer = Duration::from_secs_f64(ratio(bytes, self.real_speed));
            self.disk_free_at = self.disk_free_at.max(self.now) + transfer;
            self.disk_free_at + Duration::from_millis(1)
        }

        /// Returns the background work's MB per second, and the share of the flushes that took over 15 ms.
        fn run(&mut self, seconds: u64, flush_rate: u64, work: Option<Priority>) -> (u64, f64) {
            let (mut workers, mut megabytes, mut slow) = ([(self.now, false); 4], 0, 0);
            for tick in 0..seconds * 10_000 {
                self.now += Duration::from_micros(100);
                if tick % 100 == 0 && flush_rate > 0 {
                    let duration = self.submit(flush_rate / 100) - self.now;
                    slow += u64::from(duration > Duration::from_millis(15));
                    self.ledger.note_flush(flush_rate / 100, duration, self.now);
                }
                for (ready_at, has_read) in &mut workers {
                    let Some(priority) = work.filter(|_| *ready_at <= self.now) else { continue };
                    *ready_at = if *has_read {
                        megabytes += 1;
                        self.now + self.ledger.charge(priority, Traffic::in_pieces(MB, 1), self.now)
                    } else {
                        self.submit(MB)
                    };
                    *has_read = !*has_read;
                }
            }
            (megabytes / seconds, ratio(slow, seconds * 100))
        }
    }

    #[test]
    fn deferrable_work_gets_what_the_flushes_leave_even_on_a_faster_disk() {
        let mut model = Model::new(2000 * MB);
        assert!((80..=85).contains(&model.run(20, 10 * MB, Some(Priority::Deferrable)).0));
        assert!((30..=36).contains(&model.run(20, 60 * MB, Some(Priority::Deferrable)).0));
        assert!(model.ledger.has_spare_load(model.now));
        assert!((10..=14).contains(&model.run(20, 100 * MB, Some(Priority::Deferrable)).0));
        assert!(!model.ledger.has_spare_load(model.now));
        assert!(model.ledger.has_spare_load(model.now + Duration::from_secs(10)));
    }

    #[test]
    fn required_work_is_not_limited_while_it_delays_no_flush() {
        assert!(Model::new(2000 * MB).run(20, 10 * MB, Some(Priority::Required)).0 > 1000);
        assert!(Model::new(125 * MB).run(20, 0, Some(Priority::Required)).0 > 120);
    }

    #[test]
    fn required_work_yields_when_it_delays_the_flushes() {
        let (rate, slow) = Model::new(125 * MB).run(300, 10 * MB, Some(Priority::Required));
        assert!((80..110).contains(&rate) && slow < 0.01, "{rate} MB/s, {slow}");
    }

    #[test]
    fn required_work_gets_at_least_as_much_as_the_flushes() {
        let (rate, _) = Model::new(125 * MB).run(60, 55 * MB, Some(Priority::Required));
        assert!(rate >= 54, "{rate} MB/s");
    }

    #[test]
    fn small_requests_count_by_their_number_and_no_pause_is_endless() {
        let now = Instant::now();
        let mut ledger = Ledger::new(CLOUD, now);
        let mut pause =
            |requests| ledger.charge(Priority::Deferrable, Traffic { requests, bytes: 4096 }, now);
        assert_eq!(pause(450).as_millis(), 400);
        assert_eq!(pause(u64::MAX), MAX_PAUSE);
    }
}
