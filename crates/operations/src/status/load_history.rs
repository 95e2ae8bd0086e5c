//! Measures this node's load and latencies every ten seconds, and keeps the last day for dashboards opened
//! after an alert.
//!
//! Must never: keep a request waiting if the file system does not answer.

use std::sync::Arc;
use std::time::Duration;

use chronik_util::{Latency, blocking};
use tokio::time::{Instant, MissedTickBehavior, interval};

use super::StatusService;
use chronik_cluster::now_ms;
use chronik_node::base::machine;
use chronik_node::base::tasks::Task;
use chronik_status::hour::STEP_MS;
use chronik_status::{Latencies, Reading};
use chronik_wal::FSYNC_BUCKETS_US;

pub(super) async fn measure(status: Arc<StatusService>, task: Task) {
    let mut tick = interval(Duration::from_millis(STEP_MS));
    tick.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        tick.tick().await;
        let measured = status.clone();
        let read = move || {
            measured.update_traffic();
            drop(measured.ports.traffic.update_vitals());
            measured.read_counters()
        };
        if let Some((reading, _)) = blocking::compute(read).await {
            status.past.hour.lock().note(reading);
            task.succeed();
        }
    }
}

impl StatusService {
    fn read_counters(&self) -> Reading {
        let usage = machine::usage();
        let disk = self.context.groups.wal().disk_space().ok();
        if let Some(disk) = disk {
            self.past.fullest.lock().note(disk.volume);
        }
        Reading {
            uptime_ms: self.uptime_ms(Instant::now()),
            now_ms: now_ms(),
            cpu_us: usage.map(|usage| usage.cpu_us),
            memory: usage.map(|usage| usage.memory),
            disk_free: disk.map(|disk| disk.free),
            bytes_in: self.context.partitions.appended_bytes(),
            bytes_out: self.ports.traffic.records_bytes(),
            latencies: self.latencies(),
        }
    }

    pub(super) fn latencies(&self) -> Latencies {
        let wal = self.context.groups.wal().stats();
        Latencies {
            produce: self.ports.traffic.produce_latency(),
            commit: self.context.partitions.shared.commits.snapshot(),
            fsync: Latency::counted(&FSYNC_BUCKETS_US, &wal.fsync_buckets, wal.fsync_total),
        }
    }
}
