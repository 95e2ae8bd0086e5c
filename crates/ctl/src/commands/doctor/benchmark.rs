//! `doctor --benchmark`: has each node measure its disk and its network, and derives the limits of producers.

use chronik_admin_types::v1::{
    BENCHMARK_BYTES, BENCHMARK_NODE, BENCHMARK_SECONDS, BenchmarkRequest, DiskSpeed, LIST_CONNECTIONS,
    LIST_NODES, NodeBenchmark, PeerSpeed,
};
use chronik_common::admin::AdminError;
use chronik_common::admin::command::CommandError;
use chronik_util::units::{bytes, count};

use super::outcome::{Check, Outcome, check};
use crate::support::call::Call;
use crate::support::confirm::Risk;

/// A median flush or round trip beyond this time is a warning, in microseconds. So is a 99th percentile beyond ten times
/// as much.
const SLOW_US: u64 = 10_000;
/// No disk flushes faster than this.
const VOLATILE_US: u64 = 5;
/// A disk or a connection below this rate is a warning.
const SLOW_RATE: u64 = 50 << 20;
/// The usual number of replicas.
const REPLICAS: u64 = 3;

/// Measures one node at a time, because nodes may share a disk or a network.
pub(super) async fn run(
    call: &Call<'_>,
    yes: bool,
    dry_run: bool,
) -> Result<Vec<NodeBenchmark>, CommandError> {
    let client = call.client()?;
    let nodes: Vec<_> =
        client.fetch(&LIST_NODES, [], &[]).await?.into_views().filter(|it| it.role.is_some()).collect();
    let connections = client.fetch(&LIST_CONNECTIONS, [], &[("limit", "1".to_owned())]).await?;
    let (clients, risk) = match (connections.total, connections.missing_nodes.is_empty()) {
        (0, true) => (String::new(), Risk::Harmless),
        (0, false) => {
            (", which delays any clients of the nodes that did not respond".to_owned(), Risk::Destructive)
        }
        (total, _) => {
            (format!(", which delays the clients of {}", count(total, "connection")), Risk::Destructive)
        }
    };
    let effect = format!(
        "load the disk and the network of each node for up to {BENCHMARK_SECONDS} s, with a temporary file of up to {}{clients}",
        bytes(BENCHMARK_BYTES)
    );
    if dry_run {
        call.note(&format!("The benchmark would {effect}."));
        return Ok(Vec::new());
    }
    call.pass_with(&effect, risk, yes, false)?;
    let mut results = Vec::new();
    for node_id in nodes.iter().map(|node| node.node_id) {
        if call.common.output.is_for_people() {
            call.note(&format!("Measuring node {node_id}."));
        }
        results.push(
            match client.send(&BENCHMARK_NODE, [&node_id.to_string()], &BenchmarkRequest::default()).await {
                Ok(result) => result,
                Err(denial @ AdminError::Unauthorized { .. }) => return Err(denial.into()),
                Err(error) => NodeBenchmark {
                    node_id,
                    disk: None,
                    peers: Vec::new(),
                    problems: vec![error.to_string()],
                },
            },
        );
    }
    Ok(results)
}

pub(super) fn checks(nodes: &[NodeBenchmark]) -> Vec<Check> {
    let disks = nodes.iter().filter_map(|node| Some(disk(node.node_id, node.disk?)));
    let networks = nodes.iter().flat_map(|node| node.peers.iter().map(|peer| network(node.node_id, peer)));
    let unknown = nodes.iter().flat_map(|node| {
        let remedy = "correct that, and repeat the command";
        node.problems.iter().map(|problem| {
            check("benchmark", Outcome::Fail, format!("node {}: {problem}", node.node_id), remedy)
        })
    });
    let producers = producers(nodes).filter(|_| nodes.iter().all(|node| node.problems.is_empty()));
    disks.chain(networks).chain(unknown).chain(producers).collect()
}

fn milliseconds(microseconds: u64) -> String {
    format!(
        "{:.*} ms",
        if microseconds < 1000 { 3 } else { 1 },
        std::time::Duration::from_micros(microseconds).as_secs_f64() * 1000.0
    )
}

fn disk(node: i32, speed: DiskSpeed) -> Check {
    let DiskSpeed { flush_p50_us, flush_p99_us, bytes_per_second } = speed;
    let [median, p99] = [flush_p50_us, flush_p99_us].map(milliseconds);
    let found =
        format!("node {node} flushes in {median} (p99 {p99}), and writes {}/s", bytes(bytes_per_second));
    let remedy = if flush_p50_us < VOLATILE_US {
        "no disk is that fast: check that the WAL is not on tmpfs, and that its volume does not ignore flushes"
    } else if flush_p50_us > SLOW_US || flush_p99_us > 10 * SLOW_US {
        "every acknowledgement waits for a flush: put the WAL on an SSD of its own"
    } else if bytes_per_second < SLOW_RATE {
        "give the WAL a faster disk, or provision more throughput for its volume"
    } else {
        ""
    };
    check("disk speed", if remedy.is_empty() { Outcome::Ok } else { Outcome::Warn }, found, remedy)
}

fn network(node: i32, peer: &PeerSpeed) -> Check {
    let PeerSpeed { node_id, round_trip_us, bytes_per_second } = *peer;
    let found = format!(
        "node {node} sends {}/s to node {node_id}, with a round trip of {}",
        bytes(bytes_per_second),
        milliseconds(round_trip_us)
    );
    let outcome =
        if round_trip_us > SLOW_US || bytes_per_second < SLOW_RATE { Outcome::Warn } else { Outcome::Ok };
    check(
        "network",
        outcome,
        found,
        "every acknowledgement waits for a follower: keep the nodes in one region, on a faster network",
    )
}

/// A leader flushes while its faster follower receives and flushes the record. Every replica writes every byte, and its
/// leader sends it to the others.
fn producers(nodes: &[NodeBenchmark]) -> Option<Check> {
    let flush_us = |id| Some(nodes.iter().find(|node| node.node_id == id)?.disk?.flush_p50_us);
    let commit_us = |leader: &NodeBenchmark| {
        let follower =
            leader.peers.iter().filter_map(|peer| Some(peer.round_trip_us + flush_us(peer.node_id)?)).min();
        flush_us(leader.node_id).max(follower)
    };
    let latency = milliseconds(nodes.iter().filter_map(commit_us).max()?);
    let (size, replicas) = (nodes.len() as u64, REPLICAS.min(nodes.len() as u64));
    let slowest_disk = nodes.iter().filter_map(|node| Some(node.disk?.bytes_per_second)).min()?;
    let slowest_link = nodes.iter().flat_map(|node| &node.peers).map(|peer| peer.bytes_per_second).min();
    let of_network = slowest_link.and_then(|rate| (rate * size).checked_div(replicas - 1));
    let of_disks = slowest_disk * size / replicas;
    let (rate, limit) = of_network
        .filter(|rate| *rate < of_disks)
        .map_or((of_disks, "the slowest disk"), |rate| (rate, "the network"));
    let found = format!(
        "with acks=all, a request takes at least {latency}; with {}, {limit} limits all producers to about {}/s",
        count(replicas, "replica"),
        bytes(rate)
    );
    Some(check("producers", Outcome::Ok, found, ""))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn cluster(flushes_us: [u64; 3], link_rate: u64) -> Vec<NodeBenchmark> {
        let node = |(node_id, flush_p50_us)| NodeBenchmark {
            node_id,
            disk: Some(DiskSpeed { flush_p50_us, flush_p99_us: flush_p50_us, bytes_per_second: 200 << 20 }),
            peers: (1..=3)
                .filter(|peer| *peer != node_id)
                .map(|node_id| PeerSpeed { node_id, round_trip_us: 500, bytes_per_second: link_rate })
                .collect(),
            problems: Vec::new(),
        };
        (1..).zip(flushes_us).map(node).collect()
    }

    #[test]
    fn the_slowest_leader_and_the_scarcer_resource_limit_producers() {
        let found = |nodes: Vec<_>| checks(&nodes).pop().unwrap().found;
        assert_eq!(
            found(cluster([1000; 3], 1 << 30)),
            "with acks=all, a request takes at least 1.5 ms; with 3 replicas, the slowest disk limits all producers to about 200.0 MiB/s"
        );
        assert_eq!(
            found(cluster([1000, 1000, 30_000], 100 << 20)),
            "with acks=all, a request takes at least 30.0 ms; with 3 replicas, the network limits all producers to about 150.0 MiB/s"
        );
    }

    #[test]
    fn a_slow_or_volatile_disk_is_a_warning_and_a_missing_figure_gives_no_estimate() {
        let mut nodes = cluster([1, 1000, 30_000], 1 << 30);
        let outcomes: Vec<_> = checks(&nodes).iter().take(3).map(|it| it.outcome).collect();
        assert_eq!(outcomes, [Outcome::Warn, Outcome::Ok, Outcome::Warn]);
        nodes[1].problems.push("its disk was not measured".into());
        assert_eq!(checks(&nodes).pop().map(|it| (it.check, it.outcome)), Some(("benchmark", Outcome::Fail)));
    }
}
