//! Diagnoses clients whose requests succeed, but slowly or wastefully.

use chronik_admin_types::units::{bytes, count, duration};
use chronik_admin_types::v1::{Diagnosis, ProduceLatency};
use chronik_quota::{EntityType, Key};
use chronik_vitals::{Activity, Counters};

use super::{Client, Evidence, per_second};
use crate::advice::{LINGER, Suggestion, cluster_fault, diagnosis};

/// Produce requests are slow if they take this long on average, apart from quotas.
const SLOW_PRODUCE_MS: f64 = 100.0;
/// The first requests to a new partition also wait for its election.
const MIN_SLOW_REQUESTS: u64 = 5;
const MIN_THROTTLED_PERCENT: u64 = 5;
/// Requests of one connection that are more frequent than this could be combined at the cost of a few milliseconds.
const FREQUENT_PER_SEC: f64 = 30.0;
const MIN_FREQUENT_REQUESTS: u64 = 200;
const TINY_REQUEST_BYTES: u64 = 1024;
const MIN_SHORT_CONNECTIONS: u64 = 30;
/// The least rate of producers that each send one record. Other short connections count from one per second.
const MIN_PRODUCERS_PER_SEC: f64 = 0.2;

pub(super) fn diagnose(client: &Client, evidence: &Evidence<'_>) -> Vec<Diagnosis> {
    let counters = &client.activity.counters;
    let quotas =
        client.activity.throttled_us.iter().map(|(key, us)| throttled(client, *key, us / 1000, evidence));
    let others = [slow(client), tiny_batches(counters), frequent_commits(counters)];
    quotas.chain(others).flatten().collect()
}

pub(super) fn latency(activity: &Activity) -> Option<ProduceLatency> {
    let Counters { produces, queue_us, flush_us, follower_us, .. } = activity.counters;
    let quotas = [Key::ProducerByteRate, Key::RequestPercentage];
    let quota_us = quotas.iter().filter_map(|key| activity.throttled_us.get(key)).sum();
    let parts = [quota_us, queue_us, flush_us, follower_us].map(|us| us as f64 / 1000.0 / produces as f64);
    let [quota_ms, queue_ms, flush_ms, follower_ms] = parts;
    let follower = activity.follower_us.iter().max_by_key(|(_, waited)| **waited).map(|(node, _)| *node);
    let total_ms = parts.iter().sum();
    (produces > 0).then_some(ProduceLatency { total_ms, quota_ms, queue_ms, flush_ms, follower_ms, follower })
}

fn throttled(client: &Client, key: Key, delay_ms: u64, evidence: &Evidence<'_>) -> Option<Diagnosis> {
    if delay_ms < (client.span_ms * MIN_THROTTLED_PERCENT / 100).max(1000) {
        return None;
    }
    let named = chronik_quota::Client::Named { user: client.key.user()?, id: &client.key.client_id };
    let (limit, entity) = evidence.snapshot.image.quotas().governing(key, named)?;
    let (name, limit, delay) = (key.name(), limit.a_second(), duration(delay_ms / 1000));
    let part =
        |wanted| entity.parts().find(|(kind, _)| *kind == wanted).map(|(_, name)| name.unwrap_or_default());
    let raise = Suggestion::RaiseQuota(part(EntityType::User), part(EntityType::ClientId), key, 2.0 * limit);
    let cause = format!("The quota {name}, now {limit} per node, has throttled its connections for {delay}.");
    let remedy = "Reduce its load, or raise the quota, for example to twice as much.";
    Some(diagnosis("throttled", cause, remedy, Some(raise)))
}

fn slow(client: &Client) -> Option<Diagnosis> {
    let ProduceLatency { queue_ms, flush_ms, follower_ms, follower, .. } = latency(&client.activity)?;
    let total_ms = queue_ms + flush_ms + follower_ms;
    if total_ms < SLOW_PRODUCE_MS || client.activity.counters.produces < MIN_SLOW_REQUESTS {
        return None;
    }
    let [(_, flushing), (_, queueing)] = client.slowest;
    let (code, part_ms, place, node, remedy) = match follower {
        Some(node) if follower_ms >= flush_ms.max(queue_ms) => (
            "slow_follower",
            follower_ms,
            "for a follower",
            node,
            "Check that node's disk and network link, or move replicas so that a majority is on fast, nearby nodes.",
        ),
        _ if flush_ms >= queue_ms => (
            "slow_flush",
            flush_ms,
            "for the leader's flush",
            flushing,
            "Check that node's disk, or move partitions off it.",
        ),
        _ => (
            "slow_node",
            queue_ms,
            "in queues or for a change of leader or replicas",
            queueing,
            "Check that node's CPU and disk, and its recent events.",
        ),
    };
    let cause = format!(
        "Its Produce requests take {total_ms:.0} ms, and wait {part_ms:.0} ms {place}, mostly on node {node}."
    );
    Some(cluster_fault(code, cause, remedy, Suggestion::DescribeNode(node)))
}

/// The requests per second and connection, if they are frequent.
fn frequent(requests: u64, connection_ms: u64) -> Option<f64> {
    Some(per_second(requests, connection_ms))
        .filter(|rate| *rate >= FREQUENT_PER_SEC && requests >= MIN_FREQUENT_REQUESTS)
}

fn tiny_batches(counters: &Counters) -> Option<Diagnosis> {
    let rate = frequent(counters.produces, counters.producing_ms)?;
    let size = counters.produced_bytes / counters.produces;
    (size < TINY_REQUEST_BYTES && counters.records < 2 * counters.batches).then(|| {
        let cause = format!("It sends {rate:.0} requests of {} per second and connection, mostly with one record per batch.", bytes(size));
        let remedy = format!("If throughput matters more than latency, set {LINGER} to 100, and do not flush or wait after each record.");
        diagnosis("tiny_batches", cause, remedy, None)
    })
}

fn frequent_commits(counters: &Counters) -> Option<Diagnosis> {
    let rate = frequent(counters.commits, counters.committing_ms)?;
    let cause = format!("It commits offsets {rate:.0} times per second, and each commit waits for a quorum.");
    Some(diagnosis("frequent_commits", cause, "Commit about once a second, not after each record.", None))
}

/// Many clients close their first connection once they know the brokers, and then open lasting ones.
pub(super) fn has_mostly_short_connections(client: &Client) -> bool {
    4 * client.activity.counters.short_connections > 3 * client.activity.counters.connections
}

/// Takes the sum of an application, because each new Java producer has another client id.
pub(super) fn short_connections(application: &Client) -> Option<Diagnosis> {
    let Counters { short_connections: short, records, .. } = application.activity.counters;
    let is_habit = has_mostly_short_connections(application);
    let is_closed_by_node = application.errors().iter().any(|error| error.api.is_none());
    let is_per_record = (1..=short + short / 4).contains(&records);
    let (opened, min_rate) = if is_per_record { (records, MIN_PRODUCERS_PER_SEC) } else { (short, 1.0) };
    let is_frequent = opened >= MIN_SHORT_CONNECTIONS && per_second(opened, application.span_ms) >= min_rate;
    (is_habit && is_frequent && !is_closed_by_node).then(|| {
        let opened = format!("It has opened {} that ended within seconds", count(short, "connection"));
        let (cause, remedy) = if is_per_record {
            let cause =
                format!("{opened}, for {}. It creates a producer for each record.", count(records, "record"));
            (cause, "Create one producer, and reuse it.")
        } else {
            (format!("{opened}."), "Create one producer or consumer, and reuse it.")
        };
        diagnosis("short_connections", cause, remedy, None)
    })
}
