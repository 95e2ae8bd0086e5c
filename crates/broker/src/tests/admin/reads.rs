//! Routes that show the cluster and its history.

use std::io::Write;

use chronik_admin_types::v1::CreatedKey;
use chronik_cluster::now_ms;
use serde_json::{Value, json};

use super::{KEY, Served, texts, until};

fn numbers(page: &Value) -> Vec<i64> {
    page["partitions"].as_array().unwrap().iter().map(|it| it["partition"].as_i64().unwrap()).collect()
}

#[tokio::test]
async fn every_kind_of_object_is_listed_and_shown_alone() {
    let served = Served::start_with_orders("").await;
    for (path, field, expected) in [
        ("nodes", "/nodes/0/node_id", json!(1)),
        ("nodes/1", "/node_id", json!(1)),
        ("nodes/1/can-stop", "/can_stop", json!(false)),
        ("topics", "/topics/0/topic", json!("orders")),
        ("topics/orders", "/partition_views/2/partition", json!(2)),
        ("partitions?topic=orders", "/total", json!(3)),
        ("partitions/orders/1", "/leader", json!(1)),
        ("raft?topic=orders", "/total", json!(3)),
        ("raft/__metadata", "/leader", json!(1)),
        ("health", "/node_id", json!(1)),
        ("storage", "/files/0/kind", json!("wal")),
    ] {
        let shown = served.see(&format!("/admin/v1/{path}")).await;
        assert_eq!(shown.pointer(field), Some(&expected), "{path}: {shown}");
    }
    let storage = served.see("/admin/v1/storage").await;
    assert!(storage["disk_bytes"].is_u64() && storage["files"][0]["bytes"].is_u64(), "{storage}");
}

#[tokio::test]
async fn the_hint_about_a_missing_object_names_those_that_exist() {
    let served = Served::start_with_orders("").await;
    for (path, code, hint) in [
        ("nodes/9", "unknown_node", "the nodes are 1"),
        ("nodes/x", "unknown_node", "the nodes are 1"),
        ("can-stop?nodes=1,9", "unknown_node", "the nodes are 1"),
        ("nodes/9/can-stop", "unknown_node", "the nodes are 1"),
        ("topics/order", "unknown_topic", "did you mean orders?"),
        ("partitions?topic=order", "unknown_topic", "did you mean orders?"),
        ("partitions/orders/9", "unknown_partition", "its partitions are 0 to 2"),
        ("raft/orders-22", "unknown_group", "did you mean orders-2? "),
    ] {
        let problem = served.get(&format!("/admin/v1/{path}")).await.assert_problem(404, code);
        assert!(problem.hint.starts_with(hint), "{path}: {}", problem.hint);
    }
}

#[tokio::test]
async fn the_snapshot_for_one_topic_has_no_other_partition() {
    let served = Served::start_with_orders("").await;
    let created = served.post("/admin/v1/topics", r#"{"topic": "carts", "partitions": 20}"#).await;
    assert_eq!(created.status, 201, "{}", created.body);
    let status = &served.node().status;
    until("all have leaders", async || status.cluster_snapshot().await.leaderships.len() >= 23).await;
    assert_eq!(status.topic_snapshot("orders").await.unwrap().leaderships.len(), 3);
}

#[tokio::test]
async fn partitions_are_filtered_sorted_and_paged() {
    let served = Served::start_with_orders("").await;
    let list = async |query: &str| served.see(&format!("/admin/v1/partitions?topic=orders&{query}")).await;
    let first = list("sort=-name&limit=2").await;
    assert_eq!((numbers(&first), &first["total"]), (vec![2, 1], &json!(3)));
    let rest = list(&format!("sort=-name&limit=2&cursor={}", first["next_cursor"].as_str().unwrap())).await;
    assert_eq!((numbers(&rest), rest["next_cursor"].as_str()), (vec![0], None));
    for (query, count) in [
        ("sort=lag", 3),
        ("state=leaderless,healthy", 3),
        ("state=leaderless,under_min_isr", 0),
        ("leader=1", 3),
        ("leader=2", 0),
    ] {
        assert_eq!(numbers(&list(query).await).len(), count, "{query}");
    }
}

#[tokio::test]
async fn an_unchanged_list_is_not_sent_twice() {
    const PATH: &str = "/admin/v1/partitions?topic=orders";
    let served = Served::start_with_orders("").await;
    let get = async |tag: &str| {
        served.request("GET", PATH, &[("x-api-key", KEY), ("if-none-match", tag)], "").await
    };
    let tag = async || served.get(PATH).await.header("etag").unwrap().to_owned();
    // The reports about a new topic may still change.
    until("the list is unchanged", async || {
        let again = get(&tag().await).await;
        again.status == 304 && again.body.is_empty()
    })
    .await;
    let before = tag().await;
    assert_eq!(served.send("PATCH", "/admin/v1/topics/orders", r#"{"partitions": 4}"#).await.status, 200);
    assert_eq!(get(&before).await.status, 200);
}

#[tokio::test]
async fn a_query_that_is_not_understood_is_refused() {
    let served = Served::start("").await;
    for path in [
        "partitions?stat=leaderless",
        "partitions?state=bad",
        "partitions?sort=colour",
        "partitions?limit=0",
        "partitions?limit=10001",
        "partitions?cursor=x",
        "partitions?node=one",
        "nodes?consistency=strong",
        "journal?kind=party",
        "events?since=1",
    ] {
        let problem = served.get(&format!("/admin/v1/{path}")).await.problem();
        assert_eq!((problem.status, problem.code.as_str()), (400, "invalid_request"), "{path}");
        assert!(!problem.hint.is_empty(), "{path}");
    }
    for id in ["x", "-1", "18446744073709551616", "%20"] {
        let response = served.get(&format!("/admin/v1/operations/{id}")).await;
        assert_eq!(response.assert_problem(400, "invalid_request").hint, "see chronikctl operation list");
    }
}

#[tokio::test]
async fn the_journal_and_the_timeline_select_events() {
    let served = Served::start("").await;
    let all = ["shop.orders-0", "shop.orders-1", "shop.payments-0"];
    for partition in all {
        served.record_event(partition);
    }
    for (query, expected) in [
        ("shop&limit=2", &all[1..]),
        ("shop.orders", &all[..2]),
        (&format!("shop&since_ms={}", now_ms() + 1), &[]),
        ("shop&kind=leader_changed", &all),
        ("shop&kind=topic_created", &[]),
    ] {
        let page = served.see(&format!("/admin/v1/journal?object={query}")).await;
        assert_eq!(texts(&page["events"], "object"), expected, "{query}");
    }
    let timeline = served.see("/admin/v1/why/shop.orders-1?since_ms=0").await;
    assert_eq!(texts(&timeline["moments"], "message"), ["shop.orders-1: leader node 1 → node 2"]);
}

#[tokio::test]
async fn a_debug_bundle_holds_what_helps_and_no_secret() {
    let served = Served::start("").await;
    served.node().last_lines.clone().write_all(b"INFO serving\n").unwrap();
    let CreatedKey { id, secret, .. } = served.key_for("admin").await;
    let response = served.send_as(&secret, "GET", "/admin/v1/debug/bundle", "").await;
    let bundle = response.json();
    assert_eq!(
        json!([bundle["node_id"], bundle["problems"], bundle["log"]]),
        json!([1, [], ["INFO serving"]])
    );
    assert_eq!(texts(&bundle["audit"], "action"), ["key.create"]);
    assert!(bundle["metrics"].as_str().unwrap().contains("chronik_cluster_nodes 1"));
    assert!(bundle["storage"].is_object() && bundle["operations"].is_object());
    let hash = served.node().image().keys()[&id].hash.clone();
    for secret in [KEY, secret.split_once('.').unwrap().1, &hash] {
        assert!(!response.body.contains(secret));
    }
}

#[tokio::test]
async fn a_debug_bundle_reports_that_it_omits_older_events() {
    let served = Served::start("").await;
    for partition in 0..=200 {
        served.record_event(&format!("orders-{partition}"));
    }
    let bundle = served.see("/admin/v1/debug/bundle").await;
    assert_eq!(texts(&bundle["events"], "id").len(), 200);
    assert_eq!(texts(&bundle["problems"], "code"), ["history_truncated"]);
}
