//! The statuses and results of changes to topics, partitions, nodes, groups and transactions.

use serde_json::{Value, json};

use super::{Served, until};

/// Sends each request, and compares its status.
async fn assert_statuses(served: &Served, requests: &[(&str, &str, &str, u16)]) {
    for (method, path, body, status) in requests {
        let response = served.send(method, &format!("/admin/v1/{path}"), body).await;
        assert_eq!(response.status, *status, "{method} {path} {body}: {}", response.body);
    }
}

/// Resets the offset of the group `billing` in `orders-0`, and returns the change.
async fn reset(served: &Served, to: Value) -> Value {
    let request = json!({ "to": to, "topics": ["orders"], "partitions": [0] }).to_string();
    let response = served.post("/admin/v1/groups/billing/reset-offsets", &request).await;
    assert_eq!(response.status, 200, "{request}: {}", response.body);
    response.json()["changes"][0].take()
}

#[tokio::test]
async fn each_change_returns_the_status_of_its_outcome() {
    let served = Served::start_with_orders("").await;
    reset(&served, json!("latest")).await;
    let requests = [
        ("POST", "topics", r#"{"topic": "carts", "dry_run": true}"#, 200),
        ("POST", "topics", r#"{"topic": "carts"}"#, 201),
        ("PATCH", "topics/carts", r#"{"partitions": 12}"#, 200),
        ("DELETE", "topics/carts", "", 200),
        ("GET", "deleted-topics", "", 200),
        ("POST", "topics/carts/undelete", "", 200),
        ("GET", "topics/orders/clients", "", 200),
        ("POST", "partitions/orders/2/leader", "", 200),
        ("POST", "partitions/orders/2/leader", r#"{"to": 1}"#, 200),
        ("POST", "partitions/orders/2/replicas", r#"{"replicas": [1], "dry_run": true}"#, 200),
        ("POST", "partitions/orders/2/replicas", r#"{"replicas": [1]}"#, 202),
        ("POST", "recovery", r#"{"dry_run": true}"#, 200),
        ("GET", "groups", "", 200),
        ("GET", "groups/billing", "", 200),
        ("POST", "groups/billing/reset-offsets", r#"{"to": "earliest"}"#, 200),
        ("DELETE", "groups/billing", "", 200),
        ("GET", "transactions", "", 200),
        ("POST", "transactions/abort", r#"{"transactional_id": "../ ?\n", "serial": 7}"#, 409),
        ("POST", "transactions/acknowledge", r#"{"until_ms": 7}"#, 200),
    ];
    assert_statuses(&served, &requests).await;
}

#[tokio::test]
async fn missing_objects_are_reported() {
    let served = Served::start_with_orders("").await;
    for (method, path, body, code) in [
        ("PATCH", "v1/topics/9", "{}", "unknown_topic"),
        ("DELETE", "v1/topics/9", "", "unknown_topic"),
        ("POST", "v1/topics/9/undelete", "", "unknown_topic"),
        ("GET", "v1/topics/9/clients", "", "unknown_topic"),
        ("POST", "v1/partitions/orders/9/leader", "", "unknown_partition"),
        ("POST", "v1/partitions/orders/9/replicas", r#"{"replicas": [1]}"#, "unknown_partition"),
        ("POST", "v1/recovery", r#"{"lost": [9]}"#, "unknown_node"),
        ("POST", "v1/nodes/9/drain", "", "unknown_node"),
        ("POST", "remove-node", r#"{"node_id": 9}"#, "unknown_node"),
        ("GET", "v1/operations/9", "", "unknown_operation"),
        ("POST", "v1/operations/9/cancel", "", "unknown_operation"),
        ("GET", "v1/groups/9", "", "unknown_group"),
        ("POST", "v1/groups/9/reset-offsets", r#"{"to": "latest"}"#, "unknown_group"),
        ("DELETE", "v1/groups/9", "", "unknown_group"),
        ("POST", "v1/transactions/abort", r#"{"transactional_id": "9"}"#, "unknown_transaction"),
    ] {
        let problem = served.send(method, &format!("/admin/{path}"), body).await.problem();
        assert_eq!((problem.status, problem.code.as_str()), (404, code), "{method} {path}");
    }
}

#[tokio::test]
async fn a_node_is_invited_and_removed_again() {
    let served = Served::start("").await;
    let address = served.closed_address();
    let request = json!({ "node_id": 4, "kafka_addr": address, "wal_addr": address, "raft_addr": address });
    let mut invited = served.post("/admin/add-node", &request.to_string()).await.json();
    assert!(invited["next"].take().as_str().unwrap().contains("chronik-server start"));
    let message = "node 4 may join the cluster";
    assert_eq!(invited, json!({ "node_id": 4, "state": "invited", "message": message, "next": null }));
    let is_invited = async || served.node().image().invited().contains_key(&4);
    until("the node knows the invitation", is_invited).await;
    for (body, status) in
        [(r#"{"node_id": 4, "dry_run": true}"#, 200), (r#"{"node_id": 4, "force": false}"#, 202)]
    {
        let response = served.post("/admin/remove-node", body).await;
        assert_eq!((response.status, &response.json()["kind"]), (status, &json!("remove_node")), "{body}");
    }
    until("the invitation is gone", async || !is_invited().await).await;
}

#[tokio::test]
async fn an_operation_is_accepted_and_a_dry_run_returns_its_plan() {
    let served = Served::start_with_orders("").await;
    let plan = served.post("/admin/rebalance", r#"{"topics": ["orders"], "dry_run": true}"#).await;
    assert_eq!((plan.status, plan.json().get("operation_id")), (200, None));
    for (body, cancellation) in [("", ""), ("{}", r#"{"reason": "too slow"}"#)] {
        let started = served.post("/admin/rebalance", body).await;
        assert_eq!(started.status, 202, "{}", started.body);
        let id = started.json()["operation_id"].as_u64().unwrap();
        let shown = served.see(&format!("/admin/v1/operations/{id}")).await;
        assert_eq!((&shown["kind"], &shown["bytes_total"]), (&json!("rebalance"), &json!(0)));
        assert_eq!(served.see("/admin/v1/operations").await["operations"][0]["operation_id"], id);
        assert_eq!(served.post(&format!("/admin/v1/operations/{id}/cancel"), cancellation).await.status, 200);
    }
}

#[tokio::test]
async fn a_move_may_be_bound_to_the_leader_epoch_that_it_was_decided_by() {
    let served = Served::start_with_orders("").await;
    let epoch = served.see("/admin/v1/partitions/orders/2").await["leader_epoch"].as_i64().unwrap();
    for (tag, status) in [
        (format!("\"{epoch}\""), 200),
        (epoch.to_string(), 200),
        (format!("\"{}\"", epoch + 1), 412),
        ((epoch + 1).to_string(), 412),
        ("\"five\"".to_owned(), 400),
    ] {
        let headers = [("x-api-key", served.key.as_str()), ("if-match", &tag)];
        let body = r#"{"replicas": [1], "dry_run": true}"#;
        let response = served.request("POST", "/admin/v1/partitions/orders/2/replicas", &headers, body).await;
        assert_eq!(response.status, status, "{tag}: {}", response.body);
    }
}

#[tokio::test]
async fn drain_and_undrain_are_two_routes_of_one_change() {
    let served = Served::start("").await;
    for body in [r#"{"dry_run": true}"#, ""] {
        for (path, drained) in [("/admin/v1/nodes/1/drain", true), ("/admin/v1/nodes/1/undrain", false)] {
            let response = served.post(path, body).await.json();
            assert_eq!(
                (&response["node_id"], &response["drained"]),
                (&json!(1), &json!(drained)),
                "{response}"
            );
        }
        assert_eq!(served.audit().await.as_array().unwrap().len(), if body.is_empty() { 2 } else { 0 });
    }
}

#[tokio::test]
async fn offsets_are_reset_to_a_place_whose_number_may_be_text() {
    let served = Served::start_with_orders("").await;
    let record = r#"{"partition": 0, "records": [{"value": "v"}]}"#;
    assert_eq!(served.post("/admin/v1/topics/orders/records/write", record).await.status, 200);
    let shift = r#"{"topics": ["orders"], "to": {"shift_by": -1}}"#;
    let unknown = served.post("/admin/v1/groups/misspelt/reset-offsets", shift).await;
    assert!(unknown.status == 409 && unknown.body.contains("no committed offset"), "{}", unknown.body);
    for (to, offset, out_of_range) in [
        (json!("latest"), 1, None),
        (json!({ "offset": "1152921504606846976" }), 1, Some(1_i64 << 60)),
        (json!({ "shift_by": -5 }), 0, Some(-4)),
        (json!({ "timestamp_ms": "1700000000000" }), 0, None),
    ] {
        let change = reset(&served, to).await;
        assert_eq!((change["to"].as_i64(), change["out_of_range"].as_i64()), (Some(offset), out_of_range));
    }
    until("the group has a lag", async || served.see("/admin/v1/groups").await["groups"][0]["lag"] == 1)
        .await;
}
