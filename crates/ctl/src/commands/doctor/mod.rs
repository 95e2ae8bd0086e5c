//! `doctor`: checks for the most common problems from this machine, and reports the result, cause and remedy
//! of each check.
//!
//! The verdicts are pure functions of what was found. Nothing is changed.

mod benchmark;
mod outcome;

use std::collections::BTreeMap;
use std::time::Duration;

use chronik_admin_types::v1::{
    Finding, FindingCode, HealthReport, LIST_NODES, NodeBenchmark, NodeInfo, NodeView, RACK_TRAFFIC,
    RackTraffic, Severity,
};
use chronik_common::admin::AdminClient;
use chronik_common::admin::command::{CommandError, Report};
use chronik_util::now_ms;
use chronik_util::screen::hanging;
use chronik_util::units::bytes;
use clap::Args;
use futures::future::join_all;
use serde::Serialize;
use tokio::net::TcpStream;
use tokio::time::timeout;

use self::outcome::{Check, Outcome, check};
use crate::commands::traffic::{NAME_RACKS, describe, total};
use crate::support::call::{Call, help_end};
use crate::support::table::ids;

/// The exit code when something fails.
const FAILED: u8 = 10;
/// How long a port has to accept a connection.
const PORT_TIMEOUT: Duration = Duration::from_secs(2);
/// Codes of the findings that have a check of their own below. The last check reports the other findings.
const CHECKED_SEPARATELY: [FindingCode; 8] = [
    FindingCode::NodeDown,
    FindingCode::VersionMismatch,
    FindingCode::ClockSkew,
    FindingCode::RecordsRefused,
    FindingCode::DiskFull,
    FindingCode::DiskLow,
    FindingCode::CertificateExpired,
    FindingCode::CertificateExpiring,
];
const DAY_MS: i64 = 24 * 60 * 60 * 1000;
/// Traffic is worth a warning from this rate on, in bytes per second: about 250 GiB a month.
const NOTABLE_RATE: u64 = 100 << 10;
/// The most savings that are named.
const SAVINGS: usize = 5;

/// The results of all checks.
#[derive(Debug, Serialize)]
struct Results {
    worst: Outcome,
    checks: Vec<Check>,
    /// The figures of `--benchmark`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    benchmarks: Vec<NodeBenchmark>,
}

/// The arguments of `doctor`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&["doctor", "doctor -o json", "doctor --benchmark"]))]
pub struct DoctorArgs {
    /// Also measure the flush latency, disk throughput and network of each node in turn, for up to 15 s and with up to 256 MiB of its disk
    #[arg(long)]
    benchmark: bool,

    /// Run the benchmark without confirmation, although the cluster has clients
    #[arg(short, long, requires = "benchmark")]
    yes: bool,

    /// Describe the benchmark without running it
    #[arg(long, requires = "benchmark")]
    dry_run: bool,
}

pub(crate) async fn run(call: &Call<'_>, args: DoctorArgs) -> Result<Report, CommandError> {
    let (mut checks, mut benchmarks) = (examine(call).await, Vec::new());
    if args.benchmark && checks.iter().any(|it| it.check == "admin API" && it.outcome == Outcome::Ok) {
        benchmarks = benchmark::run(call, args.yes, args.dry_run).await?;
        checks.extend(benchmark::checks(&benchmarks));
    }
    let worst = checks.iter().map(|check| check.outcome).max().unwrap_or(Outcome::Ok);
    let checks = Results { worst, checks, benchmarks };
    let names = || checks.checks.iter().map(|check| check.check.to_owned()).collect();
    let report = call.report("Doctor", &checks, |width| render(&checks.checks, width), names)?;
    Ok(report.with_exit_code(if worst == Outcome::Fail { FAILED } else { 0 }))
}

/// Makes the checks. What cannot be checked because an earlier check failed is left out.
async fn examine(call: &Call<'_>) -> Vec<Check> {
    let client = match call.client() {
        Ok(client) => client,
        Err(error) => {
            let remedy = "correct the flag, variable, context or file named in the error";
            return vec![check("configuration", Outcome::Fail, error.to_string(), remedy)];
        }
    };
    let mut checks = vec![check("configuration", Outcome::Ok, "nodes and key are known", "")];
    match client.fetch(&LIST_NODES, [], &[]).await {
        Err(error) => {
            let remedy = if error.is_starting() {
                "see \"chronikctl health\""
            } else {
                "start a node, or specify another one"
            };
            checks.push(check("admin API", Outcome::Fail, error.to_string(), remedy));
        }
        Ok(list) => {
            let (build, settings) = (build(&list.nodes), settings(&list.nodes));
            let ports = ports(&list.nodes).await;
            let nodes: Vec<_> = list.nodes.into_iter().map(|info| info.node).collect();
            checks.push(check("admin API", Outcome::Ok, "a node responds and accepts the key", ""));
            checks.extend(quorum(&client));
            checks.extend(peers(&nodes));
            checks.extend(ports);
            checks.push(versions(&nodes));
            checks.extend(build);
            checks.extend(settings);
            match client.health_report().await {
                Ok(report) => checks.extend(judged(&nodes, &report, now_ms())),
                Err(error) => {
                    checks.push(check(
                        "health",
                        Outcome::Fail,
                        error.to_string(),
                        "retry, or try another node",
                    ));
                }
            }
            if nodes.iter().any(|node| node.rack != nodes[0].rack) {
                match client.fetch_current(&RACK_TRAFFIC, [], &[("limit", SAVINGS.to_string())]).await {
                    Ok(report) => checks.extend(traffic(&report)),
                    Err(error) => {
                        let remedy = "retry, or try another node";
                        checks.push(check("traffic", Outcome::Warn, format!("unknown: {error}"), remedy));
                    }
                }
            }
        }
    }
    checks
}

fn quorum(client: &AdminClient) -> Option<Check> {
    let remedy = "start nodes until a majority of the voters is running";
    client
        .was_stale()
        .then(|| check("quorum", Outcome::Fail, "no node has a quorum: the following may be stale", remedy))
}

fn peers(nodes: &[NodeView]) -> Vec<Check> {
    let remedy = "check that it is running and that the other nodes can reach its raft port";
    let down = nodes.iter().filter(|node| !node.alive).map(|node| {
        check("peers", Outcome::Fail, format!("lost contact with node {}", node.node_id), remedy)
    });
    let down: Vec<_> = down.collect();
    if down.is_empty() {
        return vec![check("peers", Outcome::Ok, format!("in contact with all {} nodes", nodes.len()), "")];
    }
    down
}

/// Checks all Kafka listeners and the admin ports, because clients use them and this machine is a client. The other ports are for
/// nodes, and the check `peers` has the nodes' word on them.
async fn ports(nodes: &[NodeInfo]) -> Vec<Check> {
    let mut ports = Vec::new();
    for NodeInfo { node, listeners, .. } in nodes.iter().filter(|info| info.node.alive) {
        let own = [("the Kafka port", Some(&node.kafka)), ("the admin port", node.admin.as_ref())];
        let own = own.into_iter().filter_map(|(port, address)| Some((port.to_owned(), address?.to_string())));
        let further =
            listeners.iter().map(|(name, address)| (format!("the listener {name}"), address.clone()));
        ports.extend(own.chain(further).map(|(port, address)| port_failure(port, node.node_id, address)));
    }
    let down: Vec<_> = nodes.iter().filter(|info| !info.node.alive).map(|info| info.node.node_id).collect();
    let mut checks: Vec<_> = join_all(ports).await.into_iter().flatten().collect();
    if checks.is_empty() {
        let whose = if down.is_empty() { "" } else { " of the running nodes" };
        checks.push(check(
            "ports",
            Outcome::Ok,
            format!("Kafka and admin ports{whose} accept connections from here"),
            "",
        ));
    }
    let unknown = |node| {
        check("ports", Outcome::Warn, format!("unknown for node {node}, which is down"), "start the node")
    };
    checks.extend(down.into_iter().map(unknown));
    checks
}

async fn port_failure(port: String, node: i32, address: String) -> Option<Check> {
    let cause = match timeout(PORT_TIMEOUT, TcpStream::connect(&address)).await {
        Ok(Ok(_)) => return None,
        Ok(Err(error)) => error.to_string(),
        Err(_) => "no response".to_owned(),
    };
    let remedy = "open the port to this machine, or correct the advertised address";
    Some(check("ports", Outcome::Warn, format!("{port} of node {node}, {address}: {cause}"), remedy))
}

fn versions(nodes: &[NodeView]) -> Check {
    let mut versions: Vec<_> =
        nodes.iter().filter(|n| !n.version.is_empty()).map(|n| n.version.as_str()).collect();
    versions.sort_unstable();
    versions.dedup();
    let outcome = if versions.len() > 1 { Outcome::Warn } else { Outcome::Ok };
    check("versions", outcome, versions.join(", "), "finish the upgrade")
}

/// Warns of nodes that run an unoptimised program.
fn build(nodes: &[NodeInfo]) -> Option<Check> {
    let slow: Vec<_> =
        nodes.iter().filter(|it| it.optimised == Some(false)).map(|it| it.node.node_id).collect();
    let noun = if slow.len() == 1 { "node" } else { "nodes" };
    let found = format!("unoptimised, and therefore slow, on {noun} {}", ids(&slow));
    let remedy = "before you measure or deploy, run \"cargo build --release\" and restart the nodes";
    (!slow.is_empty()).then(|| check("build", Outcome::Warn, found, remedy))
}

/// Warns once of each variable or setting that nodes ignore.
fn settings(nodes: &[NodeInfo]) -> Vec<Check> {
    let mut by_warning: BTreeMap<&str, Vec<i32>> = BTreeMap::new();
    for info in nodes {
        for warning in &info.configuration_warnings {
            by_warning.entry(warning.as_str()).or_default().push(info.node.node_id);
        }
    }
    let warn = |(warning, affected): (&str, Vec<i32>)| {
        let noun = if affected.len() == 1 { "node" } else { "nodes" };
        let remedy = "correct the environment or the configuration file, and restart the nodes one at a time";
        check("settings", Outcome::Warn, format!("{noun} {}: {warning}", ids(&affected)), remedy)
    };
    by_warning.into_iter().map(warn).collect()
}

/// Makes the checks whose verdict comes from the cluster itself, by the limits that it is configured with.
fn judged(nodes: &[NodeView], report: &HealthReport, now_ms: i64) -> Vec<Check> {
    let checks = [clocks(nodes, report), disks(nodes, report), certificates(nodes, report, now_ms)];
    checks
        .into_iter()
        .chain(development(report))
        .chain(dead_letters(report))
        .chain(fault_tolerance(report))
        .chain([health(report)])
        .collect()
}

fn development(report: &HealthReport) -> Option<Check> {
    let finding = report.findings.iter().find(|finding| finding.code == FindingCode::DevelopmentNode)?;
    Some(check(
        "development",
        Outcome::Warn,
        &finding.message,
        "for production, see \"chronikctl config create --help\"",
    ))
}

/// Warns of each failure that the cluster would not survive.
fn fault_tolerance(report: &HealthReport) -> impl Iterator<Item = Check> {
    let findings = report.findings.iter().filter(|finding| finding.code.is_about_tolerance());
    findings.map(|finding| check("redundancy", Outcome::Warn, &finding.message, "see \"chronikctl health\""))
}

/// Lists the share groups whose dead letters no principal's rights cover.
fn dead_letters(report: &HealthReport) -> Option<Check> {
    let finding = report.findings.iter().find(|finding| finding.code == FindingCode::DeadLettersUncovered)?;
    let unnamed = finding.count.saturating_sub(finding.objects.len() as u64);
    let groups: Vec<_> = finding
        .object_texts()
        .into_iter()
        .chain((unnamed > 0).then(|| format!("and {unnamed} more")))
        .collect();
    let remedy = "set errors.deadletterqueue.topic.name again as a principal that may write that topic and read the \
        group's topics, or delete the setting";
    Some(check("dead letters", Outcome::Warn, groups.join("; "), remedy))
}

fn clocks(nodes: &[NodeView], report: &HealthReport) -> Check {
    let reported = nodes.iter().filter_map(|n| Some((n.node_id, n.clock_offset_ms?)));
    let found = match reported.max_by_key(|(_, offset)| offset.unsigned_abs()) {
        Some((node, offset)) => {
            format!("furthest from node {}'s: node {node}, {offset:+} ms", report.node_id)
        }
        None => "no other node reported its clock".into(),
    };
    let remedy = "synchronise the clocks, for example with chrony";
    check("clocks", outcome(report, &[FindingCode::ClockSkew, FindingCode::ClocksBehind]), found, remedy)
}

fn disks(nodes: &[NodeView], report: &HealthReport) -> Check {
    let faults = [
        FindingCode::WalVolumeFailed,
        FindingCode::VolumeFailed,
        FindingCode::VolumeUnmounted,
        FindingCode::VolumeStalled,
        FindingCode::VolumeReadOnly,
        FindingCode::DiskStalled,
    ];
    if let Some(fault) = report.findings.iter().find(|finding| faults.contains(&finding.code)) {
        let found = format!("{}: {}", fault.code, fault.object_texts().join("; "));
        let outcome =
            outcome(report, &[&faults[..], &[FindingCode::RecordsRefused, FindingCode::DiskFull]].concat());
        return check(
            "disks",
            outcome,
            found,
            "check the mount, the disk and the kernel log; delete nothing",
        );
    }
    let reported = nodes.iter().filter_map(|n| {
        let (free, total) = n.disk_free_bytes.zip(n.disk_total_bytes)?;
        Some((u128::from(free) * 100 / u128::from(total.max(1)), n.node_id, free, total))
    });
    let found = match reported.min() {
        Some((percent, node, free, total)) => {
            format!("least free: node {node}, {} of {} ({percent} %)", bytes(free), bytes(total))
        }
        None => "no node reported its disk usage".into(),
    };
    let remedy = "shorten the retention, delete topics, add nodes and rebalance, or enlarge the disk";
    check(
        "disks",
        outcome(report, &[FindingCode::RecordsRefused, FindingCode::DiskFull, FindingCode::DiskLow]),
        found,
        remedy,
    )
}

fn certificates(nodes: &[NodeView], report: &HealthReport, now_ms: i64) -> Check {
    let reported = nodes.iter().filter_map(|n| Some((n.certificate_expires_ms?, n.node_id)));
    let found = match reported.min() {
        Some((at, node)) if at < now_ms => format!("the certificate of node {node} has expired"),
        Some((at, node)) => format!("first to expire: node {node}'s, in {} days", (at - now_ms) / DAY_MS),
        None => "none: no port uses TLS".into(),
    };
    let remedy = "replace the configured certificate and key files; the node reloads them without a restart";
    check(
        "certificates",
        outcome(report, &[FindingCode::CertificateExpired, FindingCode::CertificateExpiring]),
        found,
        remedy,
    )
}

fn health(report: &HealthReport) -> Check {
    let others = report.findings.iter().filter(|f| !CHECKED_SEPARATELY.contains(&f.code));
    let reasons: Vec<_> =
        others.filter(|f| f.severity != Severity::Info).map(|f| (severity(f), f.message.as_str())).collect();
    let worst = reasons.iter().map(|(outcome, _)| *outcome).max().unwrap_or(Outcome::Ok);
    let found = match &*reasons {
        [] => "no other findings".to_owned(),
        reasons => reasons.iter().map(|(_, message)| *message).collect::<Vec<_>>().join("; "),
    };
    check("health", worst, found, "see \"chronikctl health\"")
}

/// Names the largest avoidable traffic between racks, and the traffic that cannot be judged.
fn traffic(report: &RackTraffic) -> Vec<Check> {
    let warn = |found: String, remedy| check("traffic", Outcome::Warn, found, remedy);
    let notable = report.savings.iter().filter(|saving| saving.bytes_per_second >= NOTABLE_RATE);
    let mut checks: Vec<_> = notable.map(|saving| warn(describe(saving), saving.remedy.as_str())).collect();
    let unknown = total(report, None);
    if unknown >= NOTABLE_RATE {
        checks.push(warn(format!("{}/s comes from or goes to an unknown rack", bytes(unknown)), NAME_RACKS));
    }
    if !report.missing_nodes.is_empty() {
        let found = format!("unknown for these nodes: {}", ids(&report.missing_nodes));
        checks.push(warn(found, "start or upgrade them"));
    }
    if checks.is_empty() {
        let (between, notable) = (bytes(total(report, Some(true))), bytes(NOTABLE_RATE));
        let found = format!("{between}/s between racks; no setting would save {notable}/s");
        checks.push(check("traffic", Outcome::Ok, found, ""));
    }
    checks
}

/// Returns the worst outcome of the findings with these codes.
fn outcome(report: &HealthReport, codes: &[FindingCode]) -> Outcome {
    let about = report.findings.iter().filter(|f| codes.contains(&f.code));
    about.map(severity).max().unwrap_or(Outcome::Ok)
}

fn severity(finding: &Finding) -> Outcome {
    match finding.severity {
        Severity::Info => Outcome::Ok,
        Severity::Warning => Outcome::Warn,
        Severity::Critical => Outcome::Fail,
    }
}

fn render(checks: &[Check], width: Option<u16>) -> String {
    let mut out = String::new();
    for Check { check, outcome, found, remedy } in checks {
        let outcome = match outcome {
            Outcome::Ok => "ok",
            Outcome::Warn => "WARN",
            Outcome::Fail => "FAIL",
        };
        hanging(&mut out, &format!("{outcome:4}  {check:13}  "), found, width);
        if !remedy.is_empty() {
            hanging(&mut out, &format!("{:21}to do: ", ""), remedy, width);
        }
    }
    out
}

#[cfg(test)]
mod tests {
    use chronik_admin_types::v1::Verdict;

    use super::*;
    use crate::support::table::at_each_width;

    fn node(id: i32, free: u64, offset: i64, version: &str) -> NodeView {
        serde_json::from_value(serde_json::json!({
            "node_id": id, "state": "active", "alive": id != 3, "kafka": "h:1", "wal": "h:2", "raft": "h:3",
            "version": version, "leaders": 0, "replicas": 0, "preferred": 0, "out_of_sync": 0,
            "disk_free_bytes": free.to_string(), "disk_total_bytes": "1000", "clock_offset_ms": offset
        }))
        .unwrap()
    }

    #[test]
    fn a_faulty_volume_fails_the_check_of_the_disks_whatever_is_free() {
        let check = disks(&[node(1, 900, 0, "1")], &report(&[("volume_failed", Severity::Critical)]));
        assert!(matches!(check.outcome, Outcome::Fail));
        let check = disks(&[node(1, 900, 0, "1")], &report(&[("wal_volume_failed", Severity::Warning)]));
        assert!(matches!(check.outcome, Outcome::Warn));
    }

    #[tokio::test]
    async fn a_further_listener_with_a_wrong_address_is_named() {
        let open = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = open.local_addr().unwrap().to_string();
        let mut info = NodeInfo::new(node(1, 900, 0, "1"));
        info.node.kafka = address.parse().unwrap();
        info.listeners = [("inside".into(), address), ("outside".into(), "127.0.0.1:0".into())].into();
        let checks = ports(&[info]).await;
        assert_eq!(checks.len(), 1);
        assert!(checks[0].found.starts_with("the listener outside of node 1, 127.0.0.1:0: "), "{checks:?}");
    }

    #[test]
    fn each_ignored_variable_is_one_warning_with_its_nodes() {
        let info = |id, warnings: &[&str]| {
            let mut info = NodeInfo::new(node(id, 900, 0, "1"));
            info.configuration_warnings = warnings.iter().map(|warning| (*warning).to_owned()).collect();
            info
        };
        let checks = settings(&[info(1, &["a", "b"]), info(2, &[]), info(3, &["a"])]);
        let found: Vec<_> = checks.iter().map(|check| (check.outcome, check.found.as_str())).collect();
        assert_eq!(found, [(Outcome::Warn, "nodes 1,3: a"), (Outcome::Warn, "node 1: b")]);
        assert!(settings(&[info(1, &[])]).is_empty());
    }

    fn report(findings: &[(&str, Severity)]) -> HealthReport {
        let finding = |(code, severity): &(&str, Severity)| Finding {
            code: (*code).into(),
            severity: *severity,
            message: format!("this is {code}"),
            objects: vec![],
            count: 1,
            since_ms: None,
            next: None,
        };
        let findings = findings.iter().map(finding).collect();
        HealthReport { verdict: Verdict::Healthy, since_ms: None, node_id: 1, findings, scrubbed: None }
    }

    #[test]
    fn each_check_says_why_and_what_to_do() {
        let mut nodes = [node(1, 500, 0, "3.0.0"), node(2, 150, -3_000, "3.0.0"), node(3, 10, 3, "2.9.0")];
        nodes[1].certificate_expires_ms = Some(9 * DAY_MS);
        let mut checks = peers(&nodes);
        checks.push(versions(&nodes));
        let report = report(&[
            ("disk_full", Severity::Critical),
            ("leaderless_partitions", Severity::Critical),
            ("clock_skew", Severity::Warning),
            ("certificate_expiring", Severity::Warning),
            ("under_replicated_partitions", Severity::Warning),
            ("node_drained", Severity::Info),
        ]);
        checks.extend(judged(&nodes, &report, 0));
        insta::assert_snapshot!("doctor", at_each_width(|width| render(&checks, width)));
    }

    #[test]
    fn traffic_is_well_only_if_it_is_known_and_little_is_avoidable() {
        let mut report = crate::commands::traffic::tests::sample();
        let mut checks = traffic(&report);
        report.savings[0].bytes_per_second = NOTABLE_RATE - 1;
        report.pairs.pop();
        report.missing_nodes.clear();
        checks.extend(traffic(&report));
        insta::assert_snapshot!("doctor_traffic", render(&checks, Some(80)));
    }

    #[test]
    fn what_the_cluster_finds_well_is_well() {
        let nodes = [node(1, 1, 0, ""), node(2, 1, -9_000, "")];
        let report = report(&[("node_drained", Severity::Info), ("node_down", Severity::Warning)]);
        insta::assert_snapshot!("doctor_well", render(&judged(&nodes, &report, 0), Some(80)));
    }
}
