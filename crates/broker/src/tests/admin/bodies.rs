//! Requests that are malformed or too large. The audit log shows that none of them is run.

use serde_json::json;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::timeout;

use super::{Served, TIMEOUT};

/// The largest body of a change, in bytes.
const MAX_BODY: usize = 64 << 10;

#[tokio::test]
async fn a_body_that_is_not_understood_is_explained() {
    let served = Served::start("").await;
    for (path, body, status, cause) in [
        ("/admin/remove-node", "", 422, "missing field `node_id`"),
        ("/admin/remove-node", "{", 400, "EOF while parsing"),
        ("/admin/remove-node", "node_id=4", 400, "expected ident"),
        ("/admin/remove-node", "\u{0}", 400, "expected value"),
        ("/admin/remove-node", r#"{"node_id": "4"}"#, 422, "node_id: expected an integer, got a string"),
        ("/admin/remove-node", r#"{"node_id": 4294967296}"#, 422, "node_id: 4294967296 is out of range"),
        ("/admin/remove-node", r#"{"node_id": 4, "dry-run": true}"#, 422, "unknown field `dry-run`"),
        ("/admin/remove-node", r#"{"node_id": 4} {}"#, 400, "trailing characters"),
        ("/admin/remove-node", r#"{"node_id": 4, "node_id": 5}"#, 422, "duplicate field"),
        ("/admin/add-node", r#"{"node_id": 4, "kafka_addr": "host4"}"#, 422, "the port is missing"),
        ("/admin/rebalance", r#"{"topics": "orders"}"#, 422, "topics: expected a list, got a string"),
        ("/admin/v1/operations/7/cancel", r#"{"force": true}"#, 422, "unknown field `force`"),
    ] {
        let problem = served.post(path, body).await.assert_problem(status, "invalid_request");
        assert!(problem.detail.contains(cause), "{body}: {}", problem.detail);
        assert!(problem.hint.starts_with("send JSON such as {"), "{}", problem.hint);
    }
    assert_eq!(served.audit().await, json!([]));
}

#[tokio::test]
async fn a_malformed_request_is_not_run() {
    let served = Served::start("").await;
    for (method, path, body, status) in [
        ("POST", "topics", "", 422),
        ("POST", "topics", r#"{"topic": "orders", "dry-run": true}"#, 422),
        ("PATCH", "topics/orders", r#"{"partitions": "6"}"#, 422),
        ("POST", "partitions/orders/x/leader", "", 400),
        ("POST", "partitions/orders/-1/leader", "", 400),
        ("POST", "nodes/two/drain", "", 400),
        ("POST", "operations/x/cancel", "", 400),
        ("POST", "groups/billing/reset-offsets", r#"{"to": "somewhere"}"#, 422),
        ("POST", "groups/billing/reset-offsets", r#"{"to": {"offset": 5.5}}"#, 422),
        ("POST", "transactions/abort", "", 422),
        ("POST", "transactions/abort", r#"{"transactional_id": "a", "dry-run": true}"#, 422),
    ] {
        let problem = served.send(method, &format!("/admin/v1/{path}"), body).await.problem();
        assert_eq!((problem.status, problem.code.as_str()), (status, "invalid_request"), "{path} {body}");
    }
    assert_eq!(served.audit().await, json!([]));
}

#[tokio::test]
async fn a_body_is_read_up_to_its_limit_and_no_further() {
    let served = Served::start("").await;
    let body = r#"{"topic": "orders"}"#;
    let padded = |size: usize| body.to_owned() + &" ".repeat(size - body.len());
    served.post("/admin/v1/topics", &padded(MAX_BODY + 1)).await.assert_problem(413, "invalid_request");
    assert_eq!(served.post("/admin/v1/topics", &padded(MAX_BODY)).await.status, 201);
}

#[tokio::test]
async fn an_unexpected_body_is_not_waited_for() {
    let served = Served::start("").await;
    let (mut stream, mut response) = (served.connect().await, String::new());
    let head = b"GET /admin/health HTTP/1.1\r\nhost: x\r\ncontent-length: 99999999999\r\n\r\n";
    stream.write_all(head).await.unwrap();
    timeout(TIMEOUT, stream.read_to_string(&mut response)).await.unwrap().unwrap();
    assert!(response.starts_with("HTTP/1.1 200 "), "{response}");
}
