use std::time::Duration;

use chronik_admin_types::v1::TrafficKind::{self, Fetch, Produce, Replication, ShareFetch};
use chronik_metadata::{Command, LEADER_RACKS, LEVELS, Standing};
use uuid::Uuid;

use super::meters::{MAX_COUNTERS, MAX_FLOWS, RETENTION};
use super::*;
use crate::samples;

const RATE: u64 = 1 << 20;
const SECOND: Duration = Duration::from_secs(1);

/// The sample cluster in the racks `a`, `b` and `c`, and an empty node in `d`.
fn image() -> MetadataImage {
    let mut image = samples::image();
    for (id, rack) in (1..).zip(["a", "b", "c", "d"]) {
        let command = Command::RegisterBroker {
            id,
            directory_id: Uuid::from_u128(id as u128),
            endpoints: samples::endpoints(id),
            rack: Some(rack.into()),
            version: String::new(),
            levels: LEVELS,
            standing: Standing::InitialVoter,
        };
        image.apply(command).unwrap();
    }
    image.apply(Command::RaiseLevel { level: LEVELS.newest }).unwrap();
    image
}

fn path(kind: TrafficKind, from: &str, to: &str, client: &str) -> TrafficPath {
    let [from_rack, to_rack, topic, client_id] =
        [from, to, "orders", client].map(|name| (!name.is_empty()).then(|| name.to_owned()));
    TrafficPath { kind, from_rack, to_rack, topic, client_id, has_client_rack: client == "aware" }
}

/// Each client, with its kind and rack, uses all three leaders at `RATE`.
fn flows(clients: &[(TrafficKind, &str, &str)]) -> Vec<TrafficFlow> {
    let paths = clients.iter().flat_map(|&(kind, rack, id)| {
        ["a", "b", "c"]
            .map(|node| if kind == Produce { path(kind, rack, node, id) } else { path(kind, node, rack, id) })
    });
    paths.map(|path| TrafficFlow { path, bytes: 1, bytes_per_second: RATE }).collect()
}

fn savings(image: &MetadataImage, clients: &[(TrafficKind, &str, &str)]) -> String {
    let savings = report(image, flows(clients), &TrafficFilter::default()).savings;
    savings
        .iter()
        .map(|it| format!("{} {}", it.bytes_per_second / RATE, it.setting))
        .collect::<Vec<_>>()
        .join("; ")
}

#[test]
fn each_cause_gets_the_setting_that_removes_it() {
    let check = |clients: &[_], expected| assert_eq!(savings(&image(), clients), expected);
    check(
        &[(Produce, "b", "p"), (Fetch, "a", "x"), (Fetch, "a", "y")],
        "4 client.rack=a; 2 leader.preferred.racks=b",
    );
    check(&[(ShareFetch, "c", "x")], "2 leader.preferred.racks=c");
    check(&[(Produce, "a", "p"), (Produce, "b", "q")], "4 partitioner.rack.aware=true");
    check(&[(Produce, "", "p"), (Fetch, "d", "aware"), (Fetch, "d", "x")], "3 read.replica.racks=d");
}

#[test]
fn nothing_is_suggested_that_would_not_help() {
    let mut image = image();
    assert_eq!(savings(&image, &[(Replication, "a", ""), (Fetch, "a", "aware"), (Fetch, "", "x")]), "");
    assert_eq!(savings(&image, &[(Produce, "", "p"), (Fetch, "d", "x")]), "", "a replica would cost as much");
    assert_eq!(
        savings(&image, &[(Produce, "office", "p"), (Fetch, "office", "x"), (Fetch, "office", "y")]),
        ""
    );
    let changes = [(LEADER_RACKS.to_owned(), Some("b".to_owned()))].into();
    image.apply(Command::AlterTopicConfig { topic: Uuid::from_u128(100), changes }).unwrap();
    assert_eq!(savings(&image, &[(Produce, "b", "p")]), "", "it is set, and the old rate is decaying");
}

#[test]
fn a_report_adds_up_the_nodes_and_lists_only_flows_between_racks() {
    let all = flows(&[(Fetch, "a", "shop"), (Fetch, "a", "shop"), (Fetch, "", "shop-2"), (Fetch, "b", "x")]);
    let filter = TrafficFilter { client_id: Some("sho".into()), limit: Some(1), ..TrafficFilter::default() };
    let report = report(&image(), all, &filter);
    let largest = TrafficFlow { path: path(Fetch, "b", "a", "shop"), bytes: 2, bytes_per_second: 2 * RATE };
    assert_eq!(
        (report.flows, report.total, report.pairs.len(), report.savings.len()),
        (vec![largest], 2, 6, 0)
    );
}

#[test]
fn a_rate_does_not_depend_on_how_often_it_is_read() {
    for step in [1, 20] {
        let mut meters = Meters::default();
        for _ in 0..60 / step {
            meters.record(SECOND * step, [(path(Fetch, "a", "b", "x"), u64::from(step) * 1000)]);
            meters.record(Duration::ZERO, []);
        }
        assert_eq!(meters.flows(Some("orders"))[0].bytes_per_second, 500);
        assert_eq!(meters.flows(Some("other")), []);
    }
}

#[test]
fn invented_client_ids_fill_no_table_and_their_bytes_are_counted() {
    let (mut meters, clients) = (Meters::default(), 2 * MAX_FLOWS as u64);
    meters.record(SECOND, (0..clients).map(|id| (path(Produce, "a", "b", &id.to_string()), 1)));
    let (flows, counters) = (meters.flows(None), meters.counters());
    assert_eq!((flows.len(), flows.iter().map(|flow| flow.bytes).sum()), (MAX_FLOWS + 1, clients));
    assert_eq!(
        (counters.clients.len(), counters.clients.iter().map(|it| it.1).sum()),
        (MAX_COUNTERS + 1, clients)
    );
    meters.record(RETENTION, []);
    assert_eq!(meters.counters(), Counters { pairs: counters.pairs, ..Counters::default() });
    assert_eq!(meters.flows(None), []);
}
