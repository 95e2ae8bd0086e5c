//! Decides how long background work pauses, so that the flushes get the disk first. Pure.
//!
//! Traffic is converted to *disk time* at the configured [`DiskSpeed`], and a *load* is disk time per second. Flushes
//! count only by their bytes, and half of the requests are reserved for them: under group commit, their number follows
//! the disk's latency and says nothing about demand.
//!
//! - *Required* work runs freely until it delays the flushes, and then has a [`Limit`]. Whatever that is, each activity
//!   gets a multiple of the flushes' bytes: otherwise a consumer or a new replica could never catch up, and the disk
//!   could fill faster than it is reclaimed.
//! - *Deferrable* work gets what flushes and required work leave of [`USABLE`]. Unless the speed is explicit, it has a
//!   limit that rises beyond this while the flushes stay prompt.

use std::time::{Duration, Instant};

use strum::EnumCount;

use super::Activity;
use super::limit::{Limit, Observation};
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
/// A disk whose flushes take longer than this many seconds is saturated, or no faster than the default speed.
const PROMPT_FLUSH: f64 = 0.01;
/// In how many seconds the limits undo a decrease. On a saturated disk, each recovery ends with a delay.
const REQUIRED_RECOVERY: f64 = 12.0;
const DEFERRABLE_RECOVERY: f64 = 60.0;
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
    /// Whether the operator has set it. Otherwise it is a guess, which sorting exceeds if the disk allows.
    pub is_explicit: bool,
}

impl DiskSpeed {
    /// A disk that takes no time.
    pub const UNLIMITED: Self = Self { bytes: u64::MAX, requests: u64::MAX, is_explicit: true };

    /// The disk time of this traffic, in seconds.
    fn time_for(self, Traffic { requests, bytes }: Traffic) -> f64 {
        ratio(bytes, self.bytes).max(2.0 * ratio(requests, self.requests))
    }
}

#[expect(clippy::cast_precision_loss, reason = "the result is an estimate")]
fn ratio(part: u64, whole: u64) -> f64 {
    part as f64 / whole.max(1) as f64
}

/// The bytes that required work always gets, per byte of the flushes; `None` for deferrable work.
fn guarantee_of(activity: Activity) -> Option<f64> {
    match activity {
        // A read covers whole pages, which adds a quarter to a batch of 16 KB.
        Activity::Replay | Activity::Replication | Activity::Internal => Some(1.6),
        // Offloading reads and writes each byte.
        Activity::Reclaim => Some(2.2),
        Activity::Compaction => Some(1.0),
        Activity::Sorting | Activity::Scrub => None,
    }
}

/// When some work will have paused for all its traffic.
#[derive(Clone, Copy, Debug)]
struct Schedule(Instant);

impl Schedule {
    /// Adds so many seconds, of which unused time up to `burst` is deducted. Returns the pause.
    fn add(&mut self, seconds: f64, burst: Duration, now: Instant) -> Duration {
        let time =
            Duration::try_from_secs_f64(seconds).map_or(MAX_PAUSE + burst, |it| it.min(MAX_PAUSE + burst));
        self.0 = (self.0.max(now.checked_sub(burst).unwrap_or(now)) + time).min(now + MAX_PAUSE);
        self.0.saturating_duration_since(now)
    }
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
    required_limit: Limit,
    /// The limit of required and deferrable work together, as far as deferrable work is concerned.
    deferrable_limit: Limit,
    /// The average duration of a flush, in seconds.
    flush_duration: f64,
    /// The same while the other work stays within the configured speed.
    usual_flush_duration: Option<f64>,
    required: Schedule,
    deferrable: Schedule,
    /// The schedule of each activity at its guaranteed rate.
    guaranteed: [Schedule; Activity::COUNT],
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
            required_limit: Limit::new(f64::INFINITY, REQUIRED_RECOVERY),
            deferrable_limit: Limit::new(0.0, DEFERRABLE_RECOVERY),
            flush_duration: 0.0,
            usual_flush_duration: None,
            required: Schedule(now),
            deferrable: Schedule(now),
            guaranteed: [Schedule(now); Activity::COUNT],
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
    pub fn charge(&mut self, activity: Activity, traffic: Traffic, now: Instant) -> Duration {
        self.advance(now);
        let time = self.speed.time_for(traffic);
        let Some(guarantee) = guarantee_of(activity) else {
            self.window.deferrable += time;
            let limit = if self.may_be_faster() { self.deferrable_limit.load } else { 0.0 };
            let allowed = (limit.max(self.spare_load()) - self.required_load).max(LEAST_SPARE);
            return self.deferrable.add(time / allowed, BURST, now);
        };
        self.window.required += time;
        let limit =
            if self.is_idle(now) { f64::INFINITY } else { self.required_limit.load.max(self.spare_load()) };
        let guaranteed_time = ratio(traffic.bytes, self.speed.bytes) / (guarantee * self.flush_load());
        // The time that a reader spends on its reads and on the network must not lower its guarantee.
        let guaranteed = self.guaranteed[activity as usize].add(guaranteed_time, WINDOW, now);
        self.required.add(time / limit, BURST, now).min(guaranteed)
    }

    /// Whether a replay has to pause now.
    pub fn is_overdrawn(&self, now: Instant) -> bool {
        self.required.0.min(self.guaranteed[Activity::Replay as usize].0) > now
    }

    /// Whether the flushes leave enough for deferrable work.
    pub fn has_spare_load(&mut self, now: Instant) -> bool {
        self.advance(now);
        USABLE - self.average_flush_load >= LEAST_SPARE || self.may_be_faster()
    }

    /// Whether deferrable work may exceed the configured speed.
    fn may_be_faster(&self) -> bool {
        !self.speed.is_explicit && self.flush_duration < PROMPT_FLUSH
    }

    fn is_idle(&self, now: Instant) -> bool {
        now.duration_since(self.flushed) >= IDLE
    }

    fn flush_load(&self) -> f64 {
        self.average_flush_load.max(self.flush_load)
    }

    fn spare_load(&self) -> f64 {
        (USABLE - self.flush_load()).max(LEAST_SPARE)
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
        let (floor, load) = (self.spare_load(), self.required_load + window.deferrable / seconds);
        let duration = window.flush_duration / f64::from(window.flushes.max(1));
        let is_delayed = if window.flushes > 0 {
            let usual = self.usual_flush_duration.unwrap_or(duration);
            self.usual_flush_duration =
                Some(if load <= 1.1 * floor { smooth(usual, duration) } else { usual });
            let is_delayed = duration > 2.0 * usual + DELAY_MARGIN;
            // Deferrable work beyond its least share gives way first.
            if !is_delayed || load - self.required_load < 2.0 * LEAST_SPARE {
                self.required_limit.observe(Observation {
                    seconds,
                    load: self.required_load,
                    floor,
                    is_delayed,
                });
            }
            is_delayed
        } else if self.is_idle(now) {
            // Without flushes, nothing would show that deferrable work slows required work.
            self.required_load > LEAST_SPARE
        } else {
            return;
        };
        self.flush_duration = smooth(self.flush_duration, duration);
        self.deferrable_limit.observe(Observation { seconds, load, floor, is_delayed });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const CLOUD: DiskSpeed = DiskSpeed { bytes: 125_000_000, requests: 3000, is_explicit: true };
    const MB: u64 = 1_000_000;

    /// A disk that serves requests in the order of their arrival, with a flush every 10 ms and background work that
    /// keeps four requests of 1 MB in flight.
    struct Model {
        ledger: Ledger,
        now: Instant,
        real_speed: u64,
        disk_free_at: Instant,
        /// The number of pieces in a request of the background work.
        pieces: u64,
        /// Whether another program occupies the disk for 150 ms in every two seconds.
        is_noisy: bool,
    }

    impl Model {
        fn new(real_speed: u64) -> Self {
            let now = Instant::now();
            let mut model = Self {
                ledger: Ledger::new(CLOUD, now),
                now,
                real_speed,
                disk_free_at: now,
                pieces: 1,
                is_noisy: false,
            };
            model.run(20, 10 * MB, None);
            model
        }

        fn with_default_speed(real_speed: u64) -> Self {
            let mut model = Self::new(real_speed);
            model.ledger.speed.is_explicit = false;
            model
        }

        /// Returns when a request is complete.
        fn submit(&mut self, bytes: u64) -> Instant {
            let transfer = Duration::from_secs_f64(ratio(bytes, self.real_speed));
            self.disk_free_at = self.disk_free_at.max(self.now) + transfer;
            self.disk_free_at + Duration::from_millis(1)
        }

        /// Returns the background work's MB per second, and the share of the flushes that took over 15 ms.
        fn run(&mut self, seconds: u64, flush_rate: u64, work: Option<Activity>) -> (u64, f64) {
            let (mut workers, mut megabytes, mut slow) = ([(self.now, false); 4], 0, 0);
            for tick in 0..seconds * 10_000 {
                self.now += Duration::from_micros(100);
                if self.is_noisy && tick % 20_000 == 5000 {
                    self.submit(self.real_speed * 15 / 100);
                }
                if tick % 100 == 0 && flush_rate > 0 {
                    let duration = self.submit(flush_rate / 100) - self.now;
                    slow += u64::from(duration > Duration::from_millis(15));
                    self.ledger.note_flush(flush_rate / 100, duration, self.now);
                }
                for (ready_at, has_read) in &mut workers {
                    let Some(activity) = work.filter(|_| *ready_at <= self.now) else { continue };
                    *ready_at = if *has_read {
                        megabytes += 1;
                        self.now + self.ledger.charge(activity, Traffic::in_pieces(MB, self.pieces), self.now)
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
    fn deferrable_work_gets_what_the_flushes_leave_of_an_explicit_speed() {
        let mut model = Model::new(2000 * MB);
        assert!((80..=85).contains(&model.run(20, 10 * MB, Some(Activity::Sorting)).0));
        assert!((30..=36).contains(&model.run(20, 60 * MB, Some(Activity::Sorting)).0));
        assert!(model.ledger.has_spare_load(model.now));
        assert!((10..=14).contains(&model.run(20, 100 * MB, Some(Activity::Sorting)).0));
        assert!(!model.ledger.has_spare_load(model.now));
        assert!(model.ledger.has_spare_load(model.now + Duration::from_secs(10)));
    }

    #[test]
    fn required_work_is_not_limited_while_it_delays_no_flush() {
        assert!(Model::new(2000 * MB).run(20, 10 * MB, Some(Activity::Replay)).0 > 1000);
        assert!(Model::new(125 * MB).run(20, 0, Some(Activity::Replay)).0 > 120);
    }

    #[test]
    fn required_work_yields_when_it_delays_the_flushes() {
        let (rate, slow) = Model::new(125 * MB).run(300, 10 * MB, Some(Activity::Replay));
        assert!((80..110).contains(&rate) && slow < 0.01, "{rate} MB/s, {slow}");
    }

    #[test]
    fn required_work_gets_at_least_as_much_as_the_flushes() {
        let (rate, _) = Model::new(125 * MB).run(60, 55 * MB, Some(Activity::Replay));
        assert!(rate >= 54, "{rate} MB/s");
    }

    #[test]
    fn a_reader_of_small_pieces_outpaces_the_flushes_although_it_delays_them() {
        let mut model = Model { pieces: 50, ..Model::new(61 * MB) };
        let (rate, _) = model.run(60, 25 * MB, Some(Activity::Replay));
        assert!(rate >= 35, "{rate} MB/s");
    }

    #[test]
    fn the_delays_that_another_program_causes_do_not_keep_the_limits_down() {
        for activity in [Activity::Replay, Activity::Sorting] {
            let mut model = Model { is_noisy: true, ..Model::with_default_speed(2000 * MB) };
            model.run(90, 10 * MB, Some(activity));
            let (rate, _) = model.run(20, 10 * MB, Some(activity));
            assert!(rate > 1000, "{activity:?}: {rate} MB/s");
        }
    }

    #[test]
    fn without_a_setting_sorting_finds_the_speed_of_a_fast_disk() {
        for flush_rate in [0, 10 * MB, 200 * MB] {
            let mut model = Model::with_default_speed(2000 * MB);
            model.run(30, flush_rate, Some(Activity::Sorting));
            let (rate, _) = model.run(20, flush_rate, Some(Activity::Sorting));
            assert!(rate > 1000 && model.ledger.has_spare_load(model.now), "{flush_rate}: {rate} MB/s");
        }
    }

    #[test]
    fn without_a_setting_sorting_spares_the_flushes_of_a_slow_disk() {
        let mut model = Model::with_default_speed(125 * MB);
        let (rate, slow) = model.run(300, 10 * MB, Some(Activity::Sorting));
        assert!((80..110).contains(&rate) && slow < 0.01, "{rate} MB/s, {slow}");
        model.run(30, 124 * MB, None);
        assert!(!model.ledger.has_spare_load(model.now));
    }

    #[test]
    fn small_requests_count_by_their_number_and_no_pause_is_endless() {
        let now = Instant::now();
        let mut ledger = Ledger::new(CLOUD, now);
        let mut pause = |requests| ledger.charge(Activity::Sorting, Traffic { requests, bytes: 4096 }, now);
        assert_eq!(pause(450).as_millis(), 400);
        assert_eq!(pause(u64::MAX), MAX_PAUSE);
    }
}
