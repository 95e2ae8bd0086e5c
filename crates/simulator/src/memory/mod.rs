//! A run that counts the nodes' live heap over days of [churn](crate::clients::churn), without faults.
//!
//! Each of `--minutes` stands for a day, and there are at least 14. One minute of a day is simulated: 25 s of work,
//! and 35 s in which the nodes remove what has expired. Between the two, all dates and monotonic clocks skip 23 hours
//! and 59 minutes. Then the [`allocator`] counts the requested bytes, and the [`census`] subtracts the disks and the
//! object store.
//!
//! Ten tenants a day each create, write, read and delete a plain, compacted or tiered topic. They have idempotent
//! and transactional producers, a group of each of the four types, and client ids and addresses that never repeat.
//! An operator creates and deletes users, ACLs, quotas and keys, reads reports, and transfers leaderships.
//!
//! The WAL's caches are small, most retentions are an hour, and that of the audit log is a week. After a warm-up of
//! eight days, the median growth of a node's heap must be at most 40,000 bytes a day. A failed run lists the block
//! sizes that have grown, and the trace has each day's count.
//!
//! The run has no restarts, replica moves, links, restores, TLS, logins or state files, and does not see the
//! allocator's fragmentation. Work that is periodic runs for a minute a day, so a leak in it appears 1,440 times smaller.

mod allocator;
mod census;

use std::time::Duration;

use chronik_config::{Environment, Flags, load};

use crate::clients::Clients;
use crate::clients::churn::{self, Servers};
use crate::cluster::{Cluster, STEP};
use crate::run::{Plan, wait_for};
use crate::store::SharedStore;
use crate::system;
use crate::trace::Trace;
pub use allocator::CountingAllocator;
use allocator::Heap;

const DAY: Duration = Duration::from_hours(24);
/// The part of each day that is simulated.
const SIMULATED_PER_DAY: Duration = Duration::from_mins(1);
/// The part of that time which follows the skipped hours. In it the nodes remove what has expired, and quiesce.
const SETTLING_TIME: Duration = Duration::from_secs(35);
/// Longer than the retention of the audit log.
const WARM_UP_DAYS: usize = 8;
const MIN_JUDGED_DAYS: usize = 6;
/// In bytes per node. `docs/reference/performance.md` has the measured growth, which is not zero.
const MAX_DAILY_GROWTH: i64 = 40_000;

/// Retentions that end within the skipped hours, in place of a week.
const SETTINGS: [(&str, &str); 6] = [
    ("CHRONIK_TRANSACTIONAL_ID_EXPIRATION_MS", "3600000"),
    ("CHRONIK_PRODUCER_ID_EXPIRATION_MS", "3600000"),
    ("CHRONIK_ERASE_WITHIN_MS", "3600000"),
    ("CHRONIK_SORT_AFTER_MS", "5000"),
    ("CHRONIK_LEADER_CACHE_BYTES", "0"),
    ("CHRONIK_AUTO_REPAIR", "false"),
];

/// Runs the cluster. Returns a summary in one line, and what was wrong, in whole sentences.
pub fn run(plan: Plan, trace: &Trace) -> (String, Vec<String>) {
    let days = (plan.time.as_secs() / SIMULATED_PER_DAY.as_secs()) as usize;
    let days = days.max(WARM_UP_DAYS + MIN_JUDGED_DAYS);
    let (mut samples, mut clients) = (Vec::with_capacity(days), Clients::new());
    let baseline = Heap::live();
    let store = SharedStore::new(plan.seed);
    let mut cluster = Cluster::new(plan.nodes, plan.seed, trace.clone(), Some(store.clone()));
    configure(&mut cluster);
    let preparation = churn::prepare(clients.session_in(&mut cluster, "operator".into()), plan.nodes);
    let outcome = wait_for(clients.spawn(preparation), &mut clients, &mut cluster).map(|servers| {
        for day in 0..days {
            if let Err(why) = pass_day(day, &servers, &mut clients, &mut cluster) {
                cluster.trace.line(cluster.now, format_args!("{why}"));
                cluster.findings.push(format!("The workload has failed on day {day}: {why}."));
            }
            let heap = census::heap_of_nodes(&cluster, &store.objects) - &baseline;
            trace.line(cluster.now, format_args!("after day {day}, the nodes have {} bytes", heap.bytes()));
            samples.push(heap);
        }
    });
    let mut findings = std::mem::take(&mut cluster.findings);
    let summary = match outcome {
        Ok(()) => judge(&samples[WARM_UP_DAYS..], plan.nodes.into(), &mut findings),
        Err(why) => {
            findings.push(format!("The workload has failed: {why}."));
            "no result".to_owned()
        }
    };
    let line = format!(
        "seed {}: {}, {summary}, in {days} days of which {days} minutes were simulated, trace {:08x}",
        plan.seed,
        if findings.is_empty() { "good" } else { "BAD" },
        trace.checksum()
    );
    (line, findings)
}

/// Changes the settings before the nodes have run, because a node that has run is never freed.
fn configure(cluster: &mut Cluster) {
    let set = |environment: Environment, (name, value): (&'static str, &str)| environment.or(name, value);
    let environment = SETTINGS.into_iter().fold(Environment::default(), set);
    let origins = load(&Flags::default(), &environment).expect("the settings are consistent").origins;
    for machine in cluster.machines.values_mut() {
        machine.kill();
        machine.has_small_buffers = true;
        let config = machine.config_mut();
        config.origins = origins.clone();
        config.offsets_retention = Duration::from_hours(1);
        config.upkeep.retention_check_interval = Duration::from_secs(5);
        config.upkeep.leader_rebalance_after = Duration::from_secs(5);
        machine.start();
    }
}

fn pass_day(
    day: usize,
    servers: &Servers,
    clients: &mut Clients,
    cluster: &mut Cluster,
) -> Result<(), String> {
    let began = cluster.now;
    let work = churn::run(clients.session_in(cluster, "operator".into()), servers.clone(), day);
    let outcome = wait_for(clients.spawn(work), clients, cluster);
    let is_in_time = cluster.now <= began + SIMULATED_PER_DAY;
    pass_until(began + SIMULATED_PER_DAY.saturating_sub(SETTLING_TIME), clients, cluster);
    skip(DAY.saturating_sub(SIMULATED_PER_DAY), clients, cluster);
    pass_until(began + DAY, clients, cluster);
    outcome.and_then(|()| is_in_time.then_some(()).ok_or_else(|| "it has taken over a minute".to_owned()))
}

fn pass_until(end: Duration, clients: &mut Clients, cluster: &mut Cluster) {
    while cluster.now < end {
        clients.run(STEP);
        cluster.step();
    }
}

/// Advances the dates and the monotonic clocks, as if all machines had been suspended.
fn skip(time: Duration, clients: &mut Clients, cluster: &mut Cluster) {
    let began = cluster.now;
    cluster.now += time;
    system::set_time(cluster.now);
    clients.run(time);
    for machine in cluster.machines.values_mut() {
        machine.freeze(began);
        machine.thaw(cluster.now);
    }
}

/// Returns the heap of a node and its growth in words, and adds a finding if that exceeds the bound.
fn judge(samples: &[Heap], nodes: i64, findings: &mut Vec<String>) -> String {
    let bytes: Vec<i64> = samples.iter().map(|heap| heap.bytes() / nodes).collect();
    let (growth, last) = (median_slope(&bytes), samples.len() - 1);
    if growth > MAX_DAILY_GROWTH {
        let sizes = (samples[last].clone() - &samples[0]).by_size().into_iter().take(8);
        let sizes: Vec<_> =
            sizes.map(|(size, bytes)| format!("{} in blocks of {size}", bytes / nodes)).collect();
        findings.push(format!(
            "A node's heap grows by {growth} bytes a day, and the bound is {MAX_DAILY_GROWTH}. After the warm-up \
             it had {bytes:?} bytes. It has gained {}.",
            sizes.join(", ")
        ));
    }
    format!("a node has {} bytes and gains {growth} a day", bytes[last])
}

/// The median of the slopes between all pairs of samples (Theil-Sen), which single outliers do not move.
fn median_slope(samples: &[i64]) -> i64 {
    let pairs = (0..samples.len()).flat_map(|later| (0..later).map(move |earlier| (earlier, later)));
    let slope =
        |(earlier, later): (usize, usize)| (samples[later] - samples[earlier]) / (later - earlier) as i64;
    let mut slopes: Vec<i64> = pairs.map(slope).collect();
    slopes.sort_unstable();
    slopes[slopes.len() / 2]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_outlier_neither_causes_nor_hides_growth() {
        assert_eq!(median_slope(&[50, 50, 50, 50, 50, 900]), 0);
        assert_eq!(median_slope(&[900, 10, 20, 30, 40, 50]), 10);
    }
}
