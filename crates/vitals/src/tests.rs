use std::time::Duration;

use kafka_protocol::messages::ApiKey;
use uuid::Uuid;

use super::*;

const TOPIC: Uuid = Uuid::from_u128(1);

fn key(client_id: &str) -> ClientKey {
    ClientKey { client_id: client_id.to_owned(), principal: Some("User:alice".to_owned()) }
}

fn written(client_id: &str, partitions: impl IntoIterator<Item = (i32, u64)>) -> ClientTable {
    let (mut table, mut activity) = (ClientTable::default(), Activity::default());
    for (index, bytes) in partitions {
        activity.count_batch((TOPIC, index), bytes, 1);
    }
    table.add(key(client_id), activity);
    table
}

fn named(name: &str, window_ms: u64) -> Selection {
    Selection { name: Some(name.to_owned()), window_ms, ..Selection::default() }
}

#[test]
fn a_steady_rate_is_the_same_in_every_window_and_old_activity_expires() {
    let mut history = History::default();
    for second in 1..=3600 {
        history.record(second * 1000, written("shop", [(0, 1000)]));
    }
    for (window_ms, slack_ms) in [(1, 5000), (60_000, 5000), (300_000, 60_000), (u64::MAX, 60_000)] {
        let report = history.report(&named("alice", window_ms), 0);
        assert!(report.window_ms - window_ms.min(RETENTION_MS) <= slack_ms, "{}", report.window_ms);
        assert_eq!([report.clients[0].bytes.produced, report.clients[0].span_ms], [report.window_ms; 2]);
    }
    assert!(history.bytes() < 100_000, "old intervals are merged");
    assert!(history.report(&named("sho", 60_000), 0).clients.is_empty());
}

#[test]
fn a_hundred_thousand_client_ids_neither_fill_the_memory_nor_displace_a_client() {
    let (mut history, mut totals) = (History::default(), Totals::default());
    for round in 1..=10 {
        let mut table = written("shop", [(0, 7)]);
        for number in 0..10_000 {
            table.append(written(&format!("{round}{number:0240}"), [(0, 1)]));
        }
        totals.record(round * 1000, &table);
        history.record(round * 1000, table);
        assert!(history.bytes() <= history::MAX_HISTORY_BYTES);
    }
    assert_eq!(totals.0.len(), totals::MAX_CLIENT_IDS + 1);
    let report = history.report(&named("shop", 60_000), 0);
    assert!(report.has_overflowed && report.window_ms < 10_000);
    assert_eq!(report.clients[0].bytes.produced, 7 * report.window_ms / 1000);
    let all = history.report(&named("alice", 60_000), 0).clients;
    assert!(all.len() < 3000 && all[0].key == key("shop"));
    totals.record(10_000 + RETENTION_MS, &written("new", [(0, 1)]));
    assert_eq!(totals.0.keys().collect::<Vec<_>>(), ["new"]);
}

#[test]
fn the_hot_partition_of_a_client_with_many_is_kept() {
    let mut history = History::default();
    history.record(1000, written("shop", (0..500).map(|index| (index, if index == 321 { 900 } else { 1 }))));
    let hot = Selection { topic: Some((TOPIC, "orders".into())), partition: Some(321), ..named("shop", 1) };
    let client = &history.report(&hot, 0).clients[0];
    assert_eq!((client.bytes.produced, client.activity.counters.produced_bytes), (900, 1399));
}

#[test]
fn errors_keep_their_count_and_last_message_and_a_new_kind_always_gets_an_entry() {
    let mut errors = Errors::default();
    for number in 0..1000 {
        errors.count(Some(ApiKey::Produce), 10, &format!("t{number}"), &format!("m{number}"), number);
    }
    let entries = errors.entries().iter().map(|it| (&*it.resource, it.count, &*it.message));
    assert_eq!(
        entries.collect::<Vec<_>>(),
        [("t0", 1, "m0"), ("t1", 1, "m1"), ("t2", 1, "m2"), ("", 997, "m999")]
    );
    assert_eq!(errors.entries()[0].name(), "MESSAGE_TOO_LARGE");
    let long = "é".repeat(9000);
    for code in 11..100 {
        errors.count(None, code, &long, &long, 1000 + i64::from(code));
    }
    assert!(errors.bytes() < 10_000 && errors.entries().iter().any(|error| error.code == 99));
}

#[test]
fn the_parts_of_a_latency_add_up_to_its_total() {
    let ms = Duration::from_millis;
    for (total, expected) in [(10, [3, 2, 5]), (4, [0, 2, 2]), (1, [0, 1, 0])] {
        let mut activity = Activity::default();
        activity.count_produce(ms(total), CommitWait { flush: ms(2), follower: Some((3, ms(5))) });
        let Counters { queue_us, flush_us, follower_us, .. } = activity.counters;
        assert_eq!([queue_us, flush_us, follower_us], expected.map(|ms| ms * 1000));
    }
}
