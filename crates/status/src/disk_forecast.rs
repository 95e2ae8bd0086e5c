//! The time until a disk is full, if topics and other files keep growing as in the last ten minutes.
//!
//! A topic grows only until its retention deletes as much as is written. Each rate is the lower one of two halves of the
//! period, so that a single copy or bulk load gives no forecast.
//!
//! Must never: extrapolate from a few minutes, or from a replica that is being moved.

use std::collections::{BTreeMap, HashMap, VecDeque};

use chronik_metadata::{
    GroupId, MetadataImage, Topic, TopicDefaults, compaction, is_tiered, local_retention_bytes,
    local_retention_ms, retention_bytes, retention_ms,
};
use uuid::Uuid;

use crate::rates::{LogExtent, flow};
use crate::{ForecastReport, GrowthReport};

/// The length of an interval, and the number of intervals in each half of the period.
const INTERVAL_MS: u64 = 60_000;
const HALF: usize = 5;
/// The most causes that are named. Each has at least a tenth of the largest one's share.
const MAX_CAUSES: usize = 3;
/// A disk that lasts longer has no forecast, in seconds.
const HORIZON: f64 = 365.0 * 86_400.0;

/// A replica on this node.
#[derive(Debug, Clone, Copy)]
pub struct Replica {
    /// Its Raft group.
    pub group: GroupId,
    /// The id of its topic.
    pub topic: Uuid,
    /// Its log.
    pub log: LogExtent,
    /// Whether this node leads it.
    pub is_led: bool,
    /// Whether it is copying older records, so that its growth will end.
    pub is_catching_up: bool,
}

/// A volume of this node.
#[derive(Debug, Clone, Copy)]
pub struct Volume {
    /// Its free bytes.
    pub free: u64,
    /// The bytes of the files on it that are not the node's.
    pub foreign: i64,
}

/// The change of a topic's replicas, in bytes.
#[derive(Debug, Clone, Copy, Default)]
struct Change {
    grown: i64,
    appended: u64,
    has_deleted: bool,
}

#[derive(Debug, Default)]
struct Interval {
    length_ms: u64,
    topics: HashMap<Uuid, Change>,
    /// The growth of the other files, by volume.
    foreign: BTreeMap<usize, i64>,
}

/// The readings of the last ten minutes.
#[derive(Debug, Default)]
pub struct DiskForecast {
    replicas: HashMap<GroupId, Replica>,
    /// The last one stores the topics.
    volumes: Vec<Option<Volume>>,
    read_at_ms: Option<u64>,
    open: Interval,
    closed: VecDeque<Interval>,
}

/// Data that grows at a rate, for a number of seconds.
struct Growth<'a> {
    topic: Option<&'a str>,
    rate: f64,
    seconds: f64,
}

impl DiskForecast {
    /// Takes a reading. Returns the bytes that were appended since the previous one to the logs that the node has led
    /// all that time, by topic.
    pub fn record(
        &mut self,
        uptime_ms: u64,
        replicas: &[Replica],
        volumes: Vec<Option<Volume>>,
    ) -> BTreeMap<Uuid, u64> {
        let before =
            std::mem::replace(&mut self.replicas, replicas.iter().map(|it| (it.group, *it)).collect());
        let mut led = BTreeMap::new();
        for (was, is) in replicas.iter().filter_map(|is| Some((before.get(&is.group)?, is))) {
            if was.is_catching_up || is.is_catching_up || was.log == is.log {
                continue;
            }
            let appended = flow(was.log, is.log, 1.0).bytes as u64;
            let change = self.open.topics.entry(is.topic).or_default();
            change.grown += is.log.bytes.cast_signed() - was.log.bytes.cast_signed();
            change.appended += appended;
            change.has_deleted |= is.log.log_start > was.log.log_start || is.log.bytes < was.log.bytes;
            if was.is_led && is.is_led && appended > 0 {
                *led.entry(is.topic).or_default() += appended;
            }
        }
        for (index, pair) in self.volumes.iter().zip(&volumes).enumerate() {
            if let (Some(was), Some(is)) = pair {
                *self.open.foreign.entry(index).or_default() += is.foreign - was.foreign;
            }
        }
        self.volumes = volumes;
        self.open.length_ms +=
            self.read_at_ms.replace(uptime_ms).map_or(0, |at| uptime_ms.saturating_sub(at));
        // The readings are not exactly ten seconds apart.
        if self.open.length_ms >= INTERVAL_MS - 1000 {
            self.closed.push_back(std::mem::take(&mut self.open));
            self.closed.drain(..self.closed.len().saturating_sub(2 * HALF));
        }
        led
    }

    /// The growth that both halves of the period have had, per second.
    fn steady_rate(&self, bytes: impl Fn(&Interval) -> i64) -> f64 {
        let [first, second] = [0, HALF].map(|start| {
            let half = || self.closed.range(start..start + HALF);
            half().map(&bytes).sum::<i64>() as f64 * 1000.0
                / half().map(|it| it.length_ms).sum::<u64>() as f64
        });
        first.min(second).max(first.max(second).min(0.0))
    }

    /// The forecast of the volume that will be full first; `None` until the period is complete.
    pub fn report(&self, image: &MetadataImage, defaults: &TopicDefaults) -> Option<ForecastReport> {
        if self.closed.len() < 2 * HALF {
            return None;
        }
        let mut sizes = BTreeMap::<Uuid, (u64, u64)>::new();
        for replica in self.replicas.values() {
            let (bytes, count) = sizes.entry(replica.topic).or_default();
            (*bytes, *count) = (*bytes + replica.log.bytes, *count + 1);
        }
        let of_topic =
            |(id, size): (&Uuid, &(u64, u64))| self.topic_growth(image.topic_by_id(id)?, *size, defaults);
        let of_volume = |(index, volume): (usize, &Option<Volume>)| {
            let rate = self.steady_rate(|it| it.foreign.get(&index).copied().unwrap_or(0));
            let topics = sizes.iter().filter(|_| index + 1 == self.volumes.len()).filter_map(of_topic);
            let all = topics.chain([Growth { topic: None, rate, seconds: HORIZON }]).collect();
            Some(forecast((*volume)?.free, all))
        };
        let all = self.volumes.iter().enumerate().filter_map(of_volume);
        all.min_by_key(|it| (it.full_in_seconds.unwrap_or(u64::MAX), -it.growth))
    }

    fn topic_growth<'a>(
        &self,
        topic: &'a Topic,
        (size, replicas): (u64, u64),
        defaults: &TopicDefaults,
    ) -> Option<Growth<'a>> {
        let change = |it: &Interval| it.topics.get(&topic.id).copied().unwrap_or_default();
        let rate = Some(self.steady_rate(|it| change(it).grown)).filter(|rate| rate.abs() >= 1.0)?;
        let write_rate = self.steady_rate(|it| change(it).appended.cast_signed()).max(rate);
        let (ms, bytes) = if is_tiered(topic) {
            (local_retention_ms(topic, defaults), local_retention_bytes(topic, defaults))
        } else {
            (retention_ms(topic, defaults), retention_bytes(topic, defaults))
        };
        let size = size as f64;
        let limits = [
            ms.map(|ms| write_rate * ms as f64 / 1000.0),
            bytes.map(|bytes| bytes as f64 * replicas as f64),
            // Compaction begins when half of the log is new.
            compaction(topic, defaults).map(|_| 2.0 * size),
        ];
        let seconds = match limits.into_iter().flatten().reduce(f64::min) {
            Some(limit) if size < limit => (limit - size) / rate,
            Some(_) if self.closed.iter().any(|it| change(it).has_deleted) => 0.0,
            // The topic has no limit, or its retention waits for the archive or for older records.
            _ => HORIZON,
        };
        Some(Growth { topic: Some(&topic.name), rate, seconds })
    }
}

fn forecast(free: u64, mut all: Vec<Growth<'_>>) -> ForecastReport {
    let growth = all.iter().map(|it| it.rate).sum::<f64>() as i64;
    all.retain(|it| it.rate > 0.0 && it.seconds > 0.0);
    all.sort_by(|a, b| a.seconds.total_cmp(&b.seconds));
    let (mut rate, mut free, mut elapsed) = (all.iter().map(|it| it.rate).sum::<f64>(), free as f64, 0.0);
    let full_in = all.iter().find_map(|ending| {
        let seconds = ending.seconds.min(HORIZON) - elapsed;
        if rate * seconds >= free {
            return Some(elapsed + free / rate);
        }
        (free, elapsed, rate) = (free - rate * seconds, elapsed + seconds, rate - ending.rate);
        None
    });
    let share = |it: &Growth<'_>| it.rate * it.seconds.min(full_in.unwrap_or(0.0));
    all.sort_by(|a, b| share(b).total_cmp(&share(a)));
    let least = all.first().map_or(0.0, share) / 10.0;
    let causes = all.iter().take(MAX_CAUSES).filter(|it| full_in.is_some() && share(it) >= least);
    ForecastReport {
        growth,
        full_in_seconds: full_in.map(|seconds| seconds as u64),
        causes: causes
            .map(|it| GrowthReport { topic: it.topic.map(str::to_owned), rate: it.rate as u64 })
            .collect(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::samples::cluster_snapshot;

    /// The forecast after some minutes for `orders`, whose retention is an hour. `reading` gives the log's start and
    /// size, and the size of the other files, after so many seconds.
    fn after(minutes: u64, free: u64, reading: impl Fn(u64) -> (u64, u64, u64)) -> Option<ForecastReport> {
        let (mut forecast, snapshot) = (DiskForecast::default(), cluster_snapshot());
        for seconds in (0..=minutes * 60).step_by(10) {
            let (start, bytes, foreign) = reading(seconds);
            let log = LogExtent { log_start: start as i64, high_watermark: (start + bytes) as i64, bytes };
            let replica =
                Replica { group: 1, topic: Uuid::from_u128(100), log, is_led: true, is_catching_up: false };
            forecast.record(seconds * 1000, &[replica], vec![Some(Volume { free, foreign: foreign as i64 })]);
        }
        forecast.report(&snapshot.image, &snapshot.defaults)
    }

    fn outline(report: Option<ForecastReport>) -> (Option<u64>, Vec<(Option<String>, u64)>) {
        let report = report.unwrap();
        (report.full_in_seconds, report.causes.into_iter().map(|it| (it.topic, it.rate)).collect())
    }

    #[test]
    fn a_topic_fills_the_disk_only_if_its_retention_comes_too_late() {
        let growing = |seconds| (0, 1000 * seconds, 0);
        assert_eq!(after(9, 1_000_000, growing), None);
        assert_eq!(outline(after(10, 1_000_000, growing)), (Some(1000), vec![(Some("orders".into()), 1000)]));
        assert_eq!(outline(after(10, 3_000_001, growing)), (None, vec![]));
    }

    #[test]
    fn other_files_keep_growing_after_the_topic() {
        let (full_in, causes) = outline(after(10, 13_000_000, |seconds| (0, 1000 * seconds, 500 * seconds)));
        assert_eq!((full_in, causes), (Some(20_000), vec![(None, 500), (Some("orders".into()), 1000)]));
    }

    #[test]
    fn a_single_copy_and_a_topic_at_its_retention_give_no_forecast() {
        let copied = |seconds| (0, 0, if seconds > 400 { 1 << 30 } else { 0 });
        assert_eq!(outline(after(10, 1000, copied)), (None, vec![]));
        let expiring = |seconds: u64| (seconds / 420 * 420_000, 3_600_000 + seconds % 420 * 1000, 0);
        assert!((10..30).all(|minutes| outline(after(minutes, 1000, expiring)).0.is_none()));
    }

    #[test]
    fn a_topic_whose_retention_is_held_up_keeps_growing() {
        assert_eq!(outline(after(10, 9_000_000, |seconds| (0, 4_000_000 + 1000 * seconds, 0))).0, Some(9000));
    }
}
