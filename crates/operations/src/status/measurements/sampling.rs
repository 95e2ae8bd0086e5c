//! Measures this node, its topics and its groups at the end of each step. While clients have traffic, it also records
//! their bytes every second, so that a crash loses no more than that.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::Arc;
use std::time::Duration;

use chronik_admin_types::v1::{CLUSTER_PRINCIPAL, OTHER_NAME};
use chronik_metadata::{BrokerId, MetadataImage};
use chronik_node::base::machine;
use chronik_node::base::tasks::Task;
use chronik_node::coordinators::groups::{TopicLag, TopicLags, USABLE};
use chronik_partition::LivePartition;
use chronik_status::disk_forecast::{DiskForecast, Replica};
use chronik_status::measurements::{EncodedBlock, Measure, STEP_MS, Sample, SeriesKey, WHOLE_TOPIC};
use chronik_status::rates::LogExtent;
use chronik_status::{Latencies, Reading};
use chronik_util::{Latency, now_ms};
use chronik_wal::FSYNC_BUCKETS_US;
use tokio::time::{Instant, sleep};
use tracing::warn;
use uuid::Uuid;

use super::State;
use crate::status::StatusService;

/// The shortest time between two samples of the traffic.
const TRAFFIC_INTERVAL: Duration = Duration::from_secs(1);
/// The pause after such a sample is at least this multiple of its CPU time.
const PAUSE_FACTOR: u32 = 400;
/// A lag is used again for this long for each committed offset of the coordinator, and at most for [`USABLE`].
const LAG_AGE_PER_OFFSET: Duration = Duration::from_millis(20);
/// How long a step waits for new lags.
const LAGS_TIMEOUT: Duration = Duration::from_millis(500);
/// How long a stopping node waits for its disk.
const SAVE_TIMEOUT: Duration = Duration::from_secs(2);
/// The most topics whose size is a metric. The help text of the metric names this number too.
const MAX_SIZE_METRICS: usize = 2000;

/// The state between two steps.
#[derive(Default)]
pub(super) struct Sampler {
    forecast: DiskForecast,
    /// The other nodes that were alive at the end of the previous step.
    alive: BTreeSet<BrokerId>,
}

pub(in crate::status) async fn record(status: Arc<StatusService>, task: Task) {
    let begin = |status: &StatusService, state: &mut State| {
        status.past.load.lock().record(status.read_counters());
        Ok(state.recorder.step_end_ms())
    };
    let mut step_end_ms = status.with_measurements(begin).await.map_or(0, |(end_ms, _)| end_ms);
    let mut pause = TRAFFIC_INTERVAL;
    loop {
        let remaining_ms = step_end_ms - now_ms();
        let is_step = !status.measurements.has_files
            || remaining_ms <= pause.as_millis() as i64
            || remaining_ms > 2 * STEP_MS;
        sleep(if is_step {
            Duration::from_millis(remaining_ms.clamp(1, STEP_MS).unsigned_abs())
        } else {
            pause
        })
        .await;
        let lags = if is_step { status.lags_for_history().await } else { None };
        let work = move |status: &StatusService, state: &mut State| {
            let blocks =
                if is_step { status.finish_step(state, lags)? } else { status.record_traffic(state)? };
            for block in &blocks {
                state.store.insert(block.clone());
            }
            Ok((blocks, state.recorder.step_end_ms(), state.store.save(false)))
        };
        match task.pass(status.with_measurements(work)).await {
            Ok(((blocks, end_ms, saved), cpu_time)) => {
                step_end_ms = end_ms;
                pause = if is_step {
                    pause.min(TRAFFIC_INTERVAL * 5)
                } else {
                    TRAFFIC_INTERVAL.max(cpu_time * PAUSE_FACTOR)
                };
                task.record(saved);
                tokio::spawn(status.offer(blocks));
            }
            Err(error) => {
                task.record(Err(error));
                step_end_ms = now_ms() + STEP_MS;
            }
        }
    }
}

impl StatusService {
    /// Records the last bytes before the node stops, and passes them to its peers.
    pub async fn save_measurements(self: &Arc<Self>) {
        let save = self.with_measurements(|status, state| {
            let block = status.record_present(state)?;
            state.store.save(true).map(|()| block)
        });
        match tokio::time::timeout(SAVE_TIMEOUT, save).await.unwrap_or_else(|timeout| Err(timeout.into())) {
            Ok((block, _)) => self.offer(vec![block]).await,
            Err(error) => warn!("the latest measurements are lost: {error}"),
        }
    }

    /// Brings this node's open block in the store up to date.
    pub(super) fn record_present(&self, state: &mut State) -> io::Result<EncodedBlock> {
        let image = self.context.metadata.image();
        let mut values = self.take_usage();
        values.extend(sizes(&image, &self.replicas(&image)));
        state.recorder.record(
            now_ms(),
            Sample { values, has_sizes: true, health: self.past.since.lock().take_changes() },
        );
        let block = state.recorder.open_block()?;
        state.store.insert(block.clone());
        Ok(block)
    }

    fn record_traffic(&self, state: &mut State) -> io::Result<Vec<EncodedBlock>> {
        let (values, health) = (self.take_usage(), self.past.since.lock().take_changes());
        if values.is_empty() && health.is_empty() {
            return Ok(Vec::new());
        }
        state.recorder.record(now_ms(), Sample { values, has_sizes: false, health });
        Ok(vec![state.recorder.open_block()?])
    }

    fn finish_step(&self, state: &mut State, lags: Option<TopicLags>) -> io::Result<Vec<EncodedBlock>> {
        drop(self.ports.traffic.update_vitals());
        let (image, sampler) = (self.context.metadata.image(), &mut state.sampler);
        let replicas = self.replicas(&image);
        let appended =
            sampler.forecast.record(self.uptime_ms(Instant::now()), &replicas, self.volume_readings());
        *self.past.forecast.lock() = sampler.forecast.report(&image, &self.context.topic_defaults());
        let restoring: BTreeSet<Uuid> =
            image.restores().filter_map(|it| Some(image.partition(it)?.0.id)).collect();
        for (topic, bytes) in appended.iter().filter_map(|(id, bytes)| Some((image.topic_by_id(id)?, *bytes)))
        {
            if topic.internal || image.linked(&topic.id).is_some() || restoring.contains(&topic.id) {
                self.count_usage(
                    Measure::BytesIn,
                    SeriesKey::new(CLUSTER_PRINCIPAL, &topic.name, topic.id),
                    bytes,
                );
            }
        }
        let mut values = self.take_usage();
        values.extend(sizes(&image, &replicas));
        values.extend(lags.iter().flat_map(|lags| group_lags(&image, lags)));
        let load = self.past.load.lock().record(self.read_counters());
        values.extend(load.into_iter().map(|(measure, value)| (measure, SeriesKey::default(), value)));
        let peers = image.brokers().keys().copied().filter(|node| *node != self.context.id());
        let before = std::mem::replace(
            &mut sampler.alive,
            peers.filter(|it| self.context.liveness.is_alive(*it)).collect(),
        );
        values.extend(before.intersection(&sampler.alive).map(|node| {
            (
                Measure::PeerUptime,
                SeriesKey { owner: node.to_string(), ..SeriesKey::default() },
                STEP_MS.unsigned_abs(),
            )
        }));
        let (now_ms, health) = (now_ms(), self.past.since.lock().take_changes());
        // The timer may fire a moment before the clock shows the end of the step.
        let is_on_time = now_ms.abs_diff(state.recorder.step_end_ms()) < 1000;
        state
            .recorder
            .record(if is_on_time { i64::MAX } else { now_ms }, Sample { values, has_sizes: true, health });
        state.store.prune(now_ms);
        state.recorder.next_step(now_ms)
    }

    /// A coordinator of many offsets refreshes its lags less often than each step.
    async fn lags_for_history(&self) -> Option<TopicLags> {
        let offsets = self.consumer_groups.last_lags(USABLE).map_or(0, |last| last.offsets);
        match self.consumer_groups.last_lags(USABLE.min(LAG_AGE_PER_OFFSET * offsets as u32)) {
            None if self.measurements.has_files => {
                // After a timeout, an old lag would be recorded as the present one.
                drop(self.consumer_groups.topic_lags(LAGS_TIMEOUT).await);
                self.consumer_groups.last_lags(Duration::from_millis(2 * STEP_MS.unsigned_abs()))
            }
            known => known,
        }
    }

    fn replicas(&self, image: &MetadataImage) -> Vec<Replica> {
        let replica = |partition: &Arc<LivePartition>| {
            let (_, _, placed) = image.partition(partition.id())?;
            let ((log_start, high_watermark), is_led) =
                (partition.bounds(), partition.ready_term().is_some());
            let is_in_sync = || {
                self.context.leadership(partition.id()).is_some_and(|it| {
                    it.isr.contains(&self.context.id()) || it.read_isr.contains(&self.context.id())
                })
            };
            Some(Replica {
                group: partition.id(),
                topic: partition.topic(),
                log: LogExtent { log_start, high_watermark, bytes: partition.log_bytes() },
                is_led,
                is_catching_up: !is_led && (placed.is_reassigning() || !is_in_sync()),
            })
        };
        self.context.partitions.all().iter().filter_map(replica).collect()
    }

    /// The size of the partitions that this node leads, for the largest topics and for the others together.
    pub(in crate::status) fn stored_by_topic(&self, image: &MetadataImage) -> Vec<([String; 1], u64)> {
        let all = sizes(image, &self.replicas(image))
            .into_iter()
            .filter(|(measure, ..)| *measure == Measure::LedBytes);
        let mut all: Vec<_> = all.map(|(_, key, bytes)| ([key.topic], bytes)).collect();
        if all.len() > MAX_SIZE_METRICS {
            all.sort_by_key(|(_, bytes)| std::cmp::Reverse(*bytes));
            let others = all.drain(MAX_SIZE_METRICS..).map(|(_, bytes)| bytes).sum();
            all.push(([OTHER_NAME.to_owned()], others));
        }
        all
    }

    fn read_counters(&self) -> Reading {
        let usage = machine::usage();
        Reading {
            uptime_ms: self.uptime_ms(Instant::now()),
            cpu_us: usage.map(|usage| usage.cpu_us),
            memory: usage.map(|usage| usage.memory),
            disk_free: self.context.groups.wal().disk_space().ok().map(|disk| disk.free),
            bytes_in: self.context.partitions.appended_bytes(),
            bytes_out: self.ports.traffic.records_bytes(),
            latencies: self.latencies(),
        }
    }

    pub(in crate::status) fn latencies(&self) -> Latencies {
        let wal = self.context.groups.wal().stats();
        Latencies {
            produce: self.ports.traffic.produce_latency(),
            commit: self.context.partitions.shared.commits.snapshot(),
            fsync: Latency::counted(&FSYNC_BUCKETS_US, &wal.fsync_buckets, wal.fsync_total),
        }
    }
}

fn sizes(image: &MetadataImage, replicas: &[Replica]) -> Vec<(Measure, SeriesKey, u64)> {
    let mut led = BTreeMap::<Uuid, (u64, u64)>::new();
    for replica in replicas.iter().filter(|it| it.is_led) {
        let (bytes, count) = led.entry(replica.topic).or_default();
        (*bytes, *count) = (*bytes + replica.log.bytes, *count + 1);
    }
    let of_topic = |(id, (bytes, count))| {
        let topic = image.topic_by_id(&id)?;
        let (key, share) =
            (SeriesKey::new("", &topic.name, id), WHOLE_TOPIC * count / topic.partitions.len().max(1) as u64);
        Some([(Measure::LedBytes, key.clone(), bytes), (Measure::LedShare, key, share)])
    };
    led.into_iter().filter_map(of_topic).flatten().collect()
}

/// The lags of the groups whose lag is known in all their topics.
fn group_lags(image: &MetadataImage, lags: &[TopicLag]) -> Vec<(Measure, SeriesKey, u64)> {
    let of_group = |topics: &[TopicLag]| {
        let existing = topics.iter().filter_map(|lag| Some((lag, image.topic(&lag.topic)?.id)));
        let value = |(lag, id): (&TopicLag, _)| {
            Some((Measure::Lag, SeriesKey::new(&lag.group, &lag.topic, id), lag.records()?))
        };
        existing.map(value).collect::<Option<Vec<_>>>()
    };
    lags.chunk_by(|one, next| one.group == next.group).filter_map(of_group).flatten().collect()
}
