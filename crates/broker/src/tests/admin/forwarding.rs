//! Requests that one node passes on to another, and what a node does without the others.

use chronik_admin::Api;
use serde_json::{Value, json};

use super::{ACLS, Served, texts, until};

/// Sends a request as another node does after it has authenticated the caller. Returns the status and the body.
async fn forwarded(served: &Served, principal: &Value, method: &str, path: &str, body: &str) -> (u64, Value) {
    let head = json!({ "method": method, "path": path, "principal": principal }).to_string();
    let reply = Api::new(served.node().0.clone()).handle_peer(head.into(), body.to_owned().into()).await;
    let reply: Value = serde_json::from_slice(&reply.unwrap()).unwrap();
    (reply["status"].as_u64().unwrap(), serde_json::from_str(reply["body"].as_str().unwrap()).unwrap())
}

fn person() -> Value {
    json!({ "key_id": "oidc:s", "key_name": "ann@example.com", "role": "operator" })
}

#[tokio::test]
async fn a_forwarded_request_has_the_role_and_the_name_of_its_caller() {
    let served = Served::start("").await;
    let post = async |path: &str, body: &str| forwarded(&served, &person(), "POST", path, body).await.0;
    assert_eq!(post("/admin/v1/topics", r#"{"topic": "orders"}"#).await, 201);
    assert_eq!(post("/admin/v1/operations/9/cancel", "").await, 404);
    assert_eq!(post("/admin/v1/keys", "").await, 403);
    let audit = served.audit().await;
    assert_eq!(texts(&audit, "key_id"), ["oidc:s"; 2]);
    assert_eq!(texts(&audit, "key_name"), ["ann@example.com"; 2]);
}

#[tokio::test]
async fn the_node_that_serves_a_forwarded_request_checks_the_binding_too() {
    let served = Served::start("").await;
    let principal = json!({ "key_id": "k1", "role": "read", "kafka_principal": "User:team-a" });
    let (status, problem) = forwarded(&served, &principal, "GET", "/admin/v1/nodes", "").await;
    assert_eq!(status, 403);
    assert!(problem["detail"].as_str().unwrap().contains("does not apply ACLs"), "{problem}");
}

#[tokio::test]
async fn a_request_about_a_node_is_served_by_that_node() {
    let [first, _second, third] = Served::start_cluster("").await;
    let paths = |id: &str| [format!("/admin/v1/nodes/{id}/config"), format!("/admin/v1/debug/bundle/{id}")];
    for id in ["1", "2"] {
        for path in paths(id) {
            let response = first.get(&path).await;
            assert_eq!((response.status, response.header("x-chronik-served-by")), (200, Some(id)), "{path}");
            assert_eq!(response.json()["node_id"].to_string(), id);
        }
    }
    for (unknown, invalid) in paths("9").iter().zip(&paths("x")) {
        first.get(unknown).await.assert_problem(404, "unknown_node");
        first.get(invalid).await.assert_problem(400, "invalid_request");
    }
    let (status, problem) = forwarded(&first, &person(), "GET", "/admin/v1/nodes/2/config", "").await;
    assert_eq!((status, &problem["code"]), (503, &json!("wrong_node")), "it is not forwarded twice");

    third.kill().await;
    for path in paths("3") {
        first.get(&path).await.assert_problem(503, "node_unreachable");
    }
    until("the history has a leader", async || first.see("/admin/v1/audit").await["unavailable"] != true)
        .await;
    assert_eq!(first.see("/admin/v1/audit").await["missing_nodes"], json!([]), "the cluster has its entries");
    let is_missing = async || first.see("/admin/v1/partitions").await["missing_nodes"] == json!([3]);
    until("the node is reported as missing", is_missing).await;
}

#[tokio::test]
async fn every_node_filters_its_part_of_a_response_for_a_bound_caller() {
    let [first, second, _third] = Served::start_cluster(ACLS).await;
    let key = first.bound_key().await.secret;
    let kafka = second.node().context.config.bind.kafka.to_string();
    let _client = tokio::net::TcpStream::connect(kafka).await.unwrap();
    until("the connection is listed", async || first.see("/admin/v1/connections").await["total"] == 1).await;
    until("all nodes respond", async || {
        let gathered = first.send_as(&key, "GET", "/admin/v1/connections", "").await.json();
        assert_eq!(gathered["total"], 0, "{gathered}");
        gathered["missing_nodes"] == json!([])
    })
    .await;
}

#[tokio::test]
async fn without_a_quorum_stale_data_is_returned_only_on_request() {
    let [served, second, third] = Served::start_cluster("").await;
    third.kill().await;
    second.kill().await;
    let context = &served.node().context;
    let is_alone = async || context.metadata.leader().is_none() && context.read_index.is_cut_off();
    until("the node has no leader", is_alone).await;

    let health = served.request("GET", "/admin/health", &[], "").await;
    assert_eq!((health.status, texts(&health.json()["reasons"], "code")[0]), (503, "no_metadata_leader"));
    for path in ["nodes", "topics", "partitions", "raft", "nodes/1", "topics/orders"] {
        served.get(&format!("/admin/v1/{path}")).await.assert_problem(503, "no_leader");
        assert_eq!(served.get(&format!("/admin/v1/{path}?consistency=stale")).await.status, 200, "{path}");
    }
    assert_eq!(served.get("/admin/v1/health").await.json()["verdict"], "critical");
    assert_eq!(served.get("/admin/v1/journal").await.status, 200);

    // Only current metadata shows that an object does not exist.
    for path in ["topics/missing/clients", "operations/9", "links/missing"] {
        served.get(&format!("/admin/v1/{path}")).await.assert_problem(503, "stale_metadata");
    }
    served.get("/admin/v1/topics/missing?consistency=stale").await.assert_problem(404, "unknown_topic");
    assert_eq!(served.get("/admin/v1/topics/orders/clients").await.status, 200);
}
