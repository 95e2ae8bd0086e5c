//! Renders a snapshot as `OpenMetrics` text, in the order of the table.

use std::fmt;
use std::time::Duration;

use chronik_kafka::telemetry::Figure;
use chronik_util::Latency;
use chronik_vitals::ClientTotals;
use chronik_wal::{FSYNC_BUCKETS_US, Stats};
use prometheus_client::collector::Collector;
use prometheus_client::encoding::DescriptorEncoder;
use prometheus_client::registry::Registry;

use super::audience::Audience;
use super::definitions::{self as table, Family};
use super::sheet::{Histogram, Number, Sheet};
use chronik_node::base::metrics::{FollowerLag, GroupLag, LinkMetrics, MetricsSnapshot, PartitionMetrics};

/// Renders a snapshot as `OpenMetrics` text on a blocking thread, because thousands of partitions take milliseconds.
///
/// # Errors
/// Formatting failed, which writing to memory does not do.
pub async fn metrics_text(snapshot: MetricsSnapshot, audience: Audience) -> Result<String, fmt::Error> {
    chronik_util::blocking::run(move || render(Visible(snapshot, audience))).await.unwrap_or(Err(fmt::Error))
}

/// Renders a snapshot as `OpenMetrics` text.
///
/// # Errors
/// Formatting failed, which writing to memory does not do.
pub fn render_metrics(snapshot: MetricsSnapshot) -> Result<String, fmt::Error> {
    render(Visible(snapshot, Audience::Unlimited))
}

fn render(visible: Visible) -> Result<String, fmt::Error> {
    let mut registry = Registry::default();
    registry.register_collector(Box::new(visible));
    let mut text = String::new();
    prometheus_client::encoding::text::encode(&mut text, &registry)?;
    Ok(text)
}

/// A snapshot, and its reader.
#[derive(Debug)]
struct Visible(MetricsSnapshot, Audience);

impl Collector for Visible {
    fn encode(&self, encoder: DescriptorEncoder<'_>) -> fmt::Result {
        all(&self.0, Sheet(encoder, self.1.clone()))
    }
}

fn all(metrics: &MetricsSnapshot, mut sheet: Sheet<'_>) -> fmt::Result {
    raft(metrics, &mut sheet)?;
    cluster(metrics, &mut sheet)?;
    archive(metrics, &mut sheet)?;
    links(metrics, &mut sheet)?;
    wal(metrics, &mut sheet)?;
    machine(metrics, &mut sheet)?;
    rpc(metrics, &mut sheet)?;
    usage(metrics, &mut sheet)?;
    racks(metrics, &mut sheet)?;
    clients(metrics, &mut sheet)?;
    client_vitals(metrics, &mut sheet)?;
    pushed_by_clients(metrics, &mut sheet)?;
    groups(metrics, &mut sheet)?;
    partitions(metrics, &mut sheet)
}

fn raft(metrics: &MetricsSnapshot, sheet: &mut Sheet<'_>) -> fmt::Result {
    sheet.one(&table::CLUSTER_NODES, metrics.cluster_nodes)?;
    sheet.one(&table::LEADER_COUNT, metrics.leader_count)?;
    sheet.one(&table::FOLLOWER_COUNT, metrics.follower_count)?;
    sheet.one(&table::COMMITS, metrics.commits)?;
    sheet.one(&table::ELECTIONS, metrics.elections)?;
    sheet.histograms(&table::COMMIT_LATENCY, metrics.commit_latency.iter().map(|l| ([], l.into())))?;
    sheet.one(&table::SNAPSHOT_SIZE, metrics.snapshot_size_bytes)
}

fn cluster(metrics: &MetricsSnapshot, sheet: &mut Sheet<'_>) -> fmt::Result {
    let counts = metrics.partition_counts;
    sheet.one(&table::LEADERLESS, counts.map(|c| c.leaderless))?;
    sheet.one(&table::UNDER_REPLICATED, counts.map(|c| c.under_replicated))?;
    sheet.one(&table::UNDER_MIN_ISR, counts.map(|c| c.under_min_isr))?;
    sheet.one(&table::REPLICA_MOVES, metrics.replica_moves)?;
    sheet.one(&table::DAMAGED, metrics.damaged)?;
    sheet.one(&table::DIFFERING, metrics.differing)?;
    sheet.one(&table::SCRUB_READ, metrics.scrub_read_bytes)?;
    sheet.one(&table::TOLERATED_NODES, metrics.tolerated_nodes)?;
    sheet.one(&table::TOLERATED_RACKS, metrics.tolerated_racks)?;
    sheet.one(&table::HELD_BACK, metrics.held_back)?;
    sheet.one(&table::UNCOMPACTED, metrics.uncompacted_bytes)
}

fn archive(metrics: &MetricsSnapshot, sheet: &mut Sheet<'_>) -> fmt::Result {
    let Some(archive) = &metrics.archive else { return Ok(()) };
    sheet.one(&table::ARCHIVE_LAG, Some(archive.lag_seconds))?;
    sheet.one(&table::ARCHIVE_FAILING, Some(u64::from(archive.is_failing)))?;
    sheet.one(&table::ARCHIVE_LOST, Some(archive.lost_records))?;
    sheet.each(
        &table::STORE_REQUESTS,
        archive.requests.map(|(operation, count)| ([operation.to_owned()], count)),
    )?;
    sheet.one(&table::STORE_FAILURES, Some(archive.failed_requests))?;
    sheet.one(&table::STORE_UPLOADED, Some(archive.uploaded_bytes))?;
    sheet.one(&table::STANDBY_LAG, archive.standby_lag_seconds)?;
    sheet.one(&table::STANDBY_FAILING, archive.is_standby_failing.map(u64::from))
}

fn links(metrics: &MetricsSnapshot, sheet: &mut Sheet<'_>) -> fmt::Result {
    let mut write = |family, value: fn(&LinkMetrics) -> Option<u64>| {
        sheet.each(family, metrics.links.iter().filter_map(|link| Some(([link.link.clone()], value(link)?))))
    };
    write(&table::LINK_LAG, |link| link.lag_records)?;
    write(&table::LINK_LAG_SECONDS, |link| link.lag_seconds)?;
    write(&table::LINK_FAILING, |link| Some(link.failing_partitions))?;
    write(&table::LINK_WRITTEN, |link| Some(link.written_partitions))?;
    write(&table::LINK_FETCHED, |link| Some(link.fetched_bytes))
}

fn wal(metrics: &MetricsSnapshot, sheet: &mut Sheet<'_>) -> fmt::Result {
    let wal = metrics.wal;
    sheet.one(&table::WAL_FLUSHES, wal.map(|wal| wal.flushes))?;
    sheet.one(&table::WAL_FRAMES, wal.map(|wal| wal.frames))?;
    sheet.one(&table::WAL_WRITTEN, wal.map(|wal| wal.bytes))?;
    sheet.one(&table::WAL_DISK, wal.map(|wal| wal.disk_bytes + wal.segment_bytes))?;
    sheet.one(&table::WAL_UNSORTED, metrics.wal_unsorted_bytes)?;
    sheet.one(&table::WAL_RELOCATED, wal.map(|wal| wal.relocated_bytes))?;
    sheet.one(&table::WAL_CACHE, wal.map(|wal| wal.cache_bytes))?;
    sheet.histograms(&table::WAL_FSYNC, wal.iter().map(|wal| ([], fsync_times(wal))))
}

fn machine(metrics: &MetricsSnapshot, sheet: &mut Sheet<'_>) -> fmt::Result {
    let process = metrics.process;
    sheet.one(&table::DISK_FREE, metrics.disk_free_bytes)?;
    let activities =
        || metrics.disk_activities.iter().map(|(activity, it)| ([activity.name().to_owned()], it));
    sheet.each(&table::DISK_BYTES, activities().map(|(name, it)| (name, it.traffic.bytes)))?;
    sheet.each(&table::DISK_REQUESTS, activities().map(|(name, it)| (name, it.traffic.requests)))?;
    sheet.each(&table::DISK_PAUSE, activities().map(|(name, it)| (name, it.pause.as_millis() as u64)))?;
    sheet.one(&table::RECORDS_REFUSED, metrics.records_refused.map(u64::from))?;
    sheet.one(&table::DISK_TOTAL, metrics.disk_total_bytes)?;
    let volumes = || metrics.volumes.iter().map(|it| ([it.name.to_owned()], it));
    sheet.each(&table::VOLUME_FREE, volumes().filter_map(|(name, it)| Some((name, it.free_bytes?))))?;
    sheet.each(&table::VOLUME_TOTAL, volumes().filter_map(|(name, it)| Some((name, it.total_bytes?))))?;
    sheet.each(&table::VOLUME_LEVEL, volumes().map(|(name, it)| (name, it.space_level)))?;
    sheet.each(&table::VOLUME_STATE, volumes().map(|([name], it)| ([name, it.state.to_owned()], 1_u64)))?;
    let expires = metrics.certificate_expires.and_then(|at| u64::try_from(at).ok());
    sheet.one(&table::CERTIFICATE_EXPIRES, expires)?;
    let refused = metrics.admin_refused.iter().map(|(status, count)| ([status.to_string()], *count));
    sheet.each(&table::ADMIN_REFUSED, refused)?;
    sheet.one(&table::CPU, process.map(|p| p.cpu.as_secs_f64()))?;
    sheet.one(&table::RESIDENT, process.map(|p| p.resident_bytes))?;
    sheet.one(&table::OPEN_FDS, process.and_then(|p| p.open_fds))?;
    sheet.one(&table::CORES, process.and_then(|p| p.cores).map(u64::from))?;
    sheet.one(&table::MEMORY_TOTAL, process.and_then(|p| p.memory_total_bytes))
}

fn usage(metrics: &MetricsSnapshot, sheet: &mut Sheet<'_>) -> fmt::Result {
    let [topic_in, topic_out] = &metrics.rack_traffic.topic_usage;
    let [principal_in, principal_out] = &metrics.rack_traffic.principal_usage;
    let families = [
        (&table::TOPIC_IN, topic_in),
        (&table::TOPIC_OUT, topic_out),
        (&table::TOPIC_STORED, &metrics.topic_stored_bytes),
        (&table::PRINCIPAL_IN, principal_in),
        (&table::PRINCIPAL_OUT, principal_out),
        (&table::PRINCIPAL_STORED, &metrics.principal_stored_bytes),
    ];
    families.into_iter().try_for_each(|(family, values)| sheet.each(family, values.iter().cloned()))
}

fn racks(metrics: &MetricsSnapshot, sheet: &mut Sheet<'_>) -> fmt::Result {
    sheet.each(&table::RACK_TRAFFIC, metrics.rack_traffic.pairs.iter().cloned())?;
    sheet.each(&table::CROSS_RACK_TOPIC, metrics.rack_traffic.topics.iter().cloned())?;
    sheet.each(&table::CROSS_RACK_CLIENT, metrics.rack_traffic.clients.iter().cloned())
}

fn rpc(metrics: &MetricsSnapshot, sheet: &mut Sheet<'_>) -> fmt::Result {
    let latencies =
        metrics.rpc.iter().filter_map(|rpc| Some(([rpc.peer.to_string()], rpc.latency.as_ref()?.into())));
    sheet.histograms(&table::RPC_LATENCY, latencies)?;
    sheet.each(
        &table::RPC_ERRORS,
        metrics.rpc.iter().filter_map(|rpc| Some(([rpc.peer.to_string()], rpc.errors?))),
    )?;
    sheet.each(
        &table::CORRUPT_MESSAGES,
        metrics.rpc.iter().map(|rpc| ([rpc.peer.to_string()], rpc.corrupt_messages)),
    )
}

fn clients(metrics: &MetricsSnapshot, sheet: &mut Sheet<'_>) -> fmt::Result {
    let kafka = metrics.kafka.as_ref();
    sheet.one(&table::CONNECTIONS, kafka.map(|k| k.connections))?;
    sheet.one(&table::RECEIVED, kafka.map(|k| k.received_bytes))?;
    sheet.one(&table::SENT, kafka.map(|k| k.sent_bytes))?;
    sheet.one(&table::APPENDED, metrics.appended_bytes)?;
    sheet.one(&table::CONSUMED, kafka.map(|k| k.records_bytes))?;
    sheet.one(&table::IMPAIRED, metrics.is_impaired.map(u64::from))?;
    let findings =
        metrics.findings.iter().map(|(code, severity)| ([code.clone(), (*severity).to_owned()], 1_u64));
    sheet.each(&table::FINDING, findings)?;
    sheet.each(&table::LIMIT_USED, metrics.limits.iter().map(|it| ([it.limit.name.to_owned()], it.used)))?;
    sheet.each(&table::LIMIT_MAX, metrics.limits.iter().map(|it| ([it.limit.name.to_owned()], it.max)))?;
    let ages = metrics.tasks.iter().filter_map(|it| Some(([it.name.clone()], it.success_age?.as_secs())));
    sheet.each(&table::TASK_SUCCESS_AGE, ages)?;
    sheet.each(&table::TASK_FAILURES, metrics.tasks.iter().map(|it| ([it.name.clone()], it.failures)))?;
    sheet.one(&table::PANICS, metrics.panics)?;
    sheet.one(&table::OVERDUE, metrics.overdue_batches)?;
    sheet.one(&table::THROTTLED, kafka.map(|k| k.throttled_ms))?;
    let unsupported = kafka.into_iter().flat_map(|k| &k.unsupported).map(|counted| {
        let request = &counted.request;
        ([request.api(), request.version.to_string(), request.client_id.clone()], counted.count)
    });
    sheet.each(&table::UNSUPPORTED, unsupported)?;
    let requests = kafka.into_iter().flat_map(|k| &k.requests);
    sheet.histograms(&table::REQUEST_LATENCY, requests.map(|(api, taken)| ([api.clone()], taken.into())))
}

fn client_vitals(metrics: &MetricsSnapshot, sheet: &mut Sheet<'_>) -> fmt::Result {
    let clients = || metrics.client_totals.0.iter();
    let mut write = |family, value: fn(&ClientTotals) -> u64| {
        sheet.each(family, clients().map(|(id, totals)| ([id.clone()], value(totals))))
    };
    write(&table::CLIENT_REQUESTS, |it| it.counters.requests)?;
    write(&table::CLIENT_CONNECTIONS, |it| it.counters.connections)?;
    write(&table::CLIENT_PRODUCES, |it| it.counters.produces)?;
    write(&table::CLIENT_BATCHES, |it| it.counters.batches)?;
    write(&table::CLIENT_RECORDS, |it| it.counters.records)?;
    write(&table::CLIENT_PRODUCED, |it| it.counters.produced_bytes)?;
    write(&table::CLIENT_FETCHED, |it| it.counters.fetched_bytes)?;
    write(&table::CLIENT_THROTTLED, |it| it.throttled_us / 1000)?;
    write(&table::CLIENT_FAILED_LOGINS, |it| it.counters.failed_logins)?;
    write(&table::CLIENT_DENIED, |it| it.counters.denials)?;
    let errors = clients()
        .flat_map(|(id, it)| it.errors.iter().map(|(error, count)| ([id.clone(), error.clone()], *count)));
    sheet.each(&table::CLIENT_ERRORS, errors)?;
    let waits = clients().filter(|(_, it)| it.counters.produces > 0).flat_map(
        |(id, ClientTotals { counters, .. })| {
            [("queue", counters.queue_us), ("flush", counters.flush_us), ("follower", counters.follower_us)]
                .map(|(stage, us)| ([id.clone(), stage.to_owned()], us / 1000))
        },
    );
    sheet.each(&table::CLIENT_PRODUCE_WAIT, waits)
}

fn pushed_by_clients(metrics: &MetricsSnapshot, sheet: &mut Sheet<'_>) -> fmt::Result {
    let Some(pushed) = &metrics.client_figures else { return Ok(()) };
    sheet.one(&table::CLIENTS_OMITTED, Some(pushed.omitted))?;
    for (family, figure) in [
        (&table::CLIENT_PRODUCE_LATENCY, Figure::ProduceLatency),
        (&table::CLIENT_QUEUE_TIME, Figure::QueueTime),
        (&table::CLIENT_RECORD_ERROR_RATE, Figure::RecordErrorRate),
        (&table::CLIENT_RECORD_RETRY_RATE, Figure::RecordRetryRate),
        (&table::CLIENT_FETCH_LATENCY, Figure::FetchLatency),
        (&table::CLIENT_COMMIT_LATENCY, Figure::CommitLatency),
        (&table::CLIENT_REBALANCE_LATENCY, Figure::RebalanceLatency),
        (&table::CLIENT_POLL_IDLE_RATIO, Figure::PollIdleRatio),
        (&table::CLIENT_THROTTLE_TIME, Figure::ThrottleTime),
    ] {
        let clients = pushed.clients.iter();
        sheet.each(family, clients.filter_map(|(id, figures)| Some(([id.clone()], figures.get(figure)?))))?;
    }
    Ok(())
}

fn groups(metrics: &MetricsSnapshot, sheet: &mut Sheet<'_>) -> fmt::Result {
    sheet.one(&table::GROUPS_OMITTED, metrics.consumer_groups_omitted)?;
    let members = metrics.consumer_groups.iter().map(|g| ([g.group.clone()], g.members));
    sheet.each(&table::GROUP_MEMBERS, members)?;
    let committed = metrics.consumer_groups.iter().flat_map(|g| {
        g.committed.iter().filter_map(|(topic, partition, offset)| {
            let label = [g.group.clone(), topic.clone(), partition.to_string()];
            Some((label, u64::try_from(*offset).ok()?))
        })
    });
    sheet.each(&table::GROUP_OFFSET, committed)?;
    per_group_and_topic(metrics, sheet, &table::GROUP_LAG, |lag| lag.records)?;
    per_group_and_topic(metrics, sheet, &table::GROUP_LAG_SECONDS, |lag| Some(lag.age?.as_secs_f64()))?;
    per_group_and_topic(metrics, sheet, &table::GROUP_EXPIRING, |lag| lag.expiring)?;
    share_groups(metrics, sheet)
}

fn share_groups(metrics: &MetricsSnapshot, sheet: &mut Sheet<'_>) -> fmt::Result {
    per_group_and_topic(metrics, sheet, &table::SHARE_ACQUIRED, |lag| Some(lag.share.as_ref()?.acquired))?;
    per_group_and_topic(metrics, sheet, &table::SHARE_ARCHIVING, |lag| Some(lag.share.as_ref()?.archiving))?;
    per_group_and_topic(metrics, sheet, &table::SHARE_FULL_WINDOWS, |lag| {
        Some(lag.share.as_ref()?.full_windows)
    })?;
    let discarded = metrics.group_lags.iter().flat_map(|lag| {
        let causes = lag.share.iter().flat_map(|share| &share.discarded);
        causes.map(|(cause, records)| ([lag.group.clone(), lag.topic.clone(), cause.clone()], *records))
    });
    sheet.each(&table::SHARE_DISCARDED, discarded)
}

fn per_group_and_topic<N: Into<Number>>(
    metrics: &MetricsSnapshot,
    sheet: &mut Sheet<'_>,
    family: &Family,
    value: impl Fn(&GroupLag) -> Option<N>,
) -> fmt::Result {
    let label = |lag: &GroupLag| [lag.group.clone(), lag.topic.clone()];
    sheet.each(family, metrics.group_lags.iter().filter_map(|lag| Some((label(lag), value(lag)?))))
}

fn partitions(metrics: &MetricsSnapshot, sheet: &mut Sheet<'_>) -> fmt::Result {
    sheet.one(&table::PARTITIONS_OMITTED, metrics.partitions_omitted)?;
    sheet.one(&table::TERM_CHANGES, metrics.term_changes)?;
    per_partition(metrics, sheet, &table::TERM, |p| p.term)?;
    per_partition(metrics, sheet, &table::HIGH_WATERMARK, |p| p.high_watermark?.try_into().ok())?;
    per_partition(metrics, sheet, &table::LOG_START, |p| p.log_start_offset?.try_into().ok())?;
    per_partition(metrics, sheet, &table::ISR_SIZE, |p| p.isr_size)?;
    per_follower(metrics, sheet, &table::LAG_ENTRIES, |lag| lag.entries)?;
    per_follower(metrics, sheet, &table::LAG_MS, |lag| lag.ms)
}

fn per_partition(
    metrics: &MetricsSnapshot,
    sheet: &mut Sheet<'_>,
    family: &Family,
    value: impl Fn(&PartitionMetrics) -> Option<u64>,
) -> fmt::Result {
    let label = |p: &PartitionMetrics| [p.topic.to_string(), p.partition.to_string()];
    sheet.each(family, metrics.partitions.iter().filter_map(|p| Some((label(p), value(p)?))))
}

fn per_follower(
    metrics: &MetricsSnapshot,
    sheet: &mut Sheet<'_>,
    family: &Family,
    value: impl Fn(&FollowerLag) -> Option<u64>,
) -> fmt::Result {
    let pairs = metrics.partitions.iter().flat_map(|p| p.followers.iter().map(move |lag| (p, lag)));
    let label = |p: &PartitionMetrics, lag: &FollowerLag| {
        [p.topic.to_string(), p.partition.to_string(), lag.node_id.to_string()]
    };
    sheet.each(family, pairs.filter_map(|(p, lag)| Some((label(p, lag), value(lag)?))))
}

impl From<&Latency> for Histogram {
    fn from(latency: &Latency) -> Self {
        Self { sum: latency.sum_ms, count: latency.count, buckets: latency.buckets.clone() }
    }
}

fn fsync_times(wal: &Stats) -> Histogram {
    let seconds = |micros: &u64| Duration::from_micros(*micros).as_secs_f64();
    let bounds = FSYNC_BUCKETS_US.iter().map(seconds).chain([f64::INFINITY]);
    let buckets = bounds.zip(wal.fsync_buckets).collect();
    Histogram { sum: wal.fsync_total.as_secs_f64(), count: wal.fsync_buckets.iter().sum(), buckets }
}
