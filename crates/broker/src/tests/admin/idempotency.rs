//! Requests that are repeated under one `Idempotency-Key`.

use super::served::Response;
use super::{KEY, Served, texts};

async fn post(served: &Served, idempotency_key: &str, path: &str, body: &str) -> Response {
    served.request("POST", path, &[("x-api-key", KEY), ("idempotency-key", idempotency_key)], body).await
}

#[tokio::test]
async fn a_change_that_is_repeated_under_its_key_is_made_once() {
    let served = Served::start("").await;
    let create = async |key: &str, body: &str| post(&served, key, "/admin/v1/topics", body).await;
    let orders = r#"{"topic": "orders"}"#;
    let (first, again) = (create("a", orders).await, create("a", orders).await);
    assert_eq!((first.status, again.status, &first.body), (201, 201, &again.body));
    assert_eq!(again.header("content-type"), Some("application/json"));
    create("a", r#"{"topic": "carts"}"#).await.assert_problem(422, "idempotency_key_reused");
    create("b", orders).await.assert_problem(409, "topic_exists");
    assert_eq!(create(&"k".repeat(201), orders).await.status, 400);
    assert_eq!(texts(&served.audit().await, "result"), ["topic_exists", "ok"]);
}

#[tokio::test]
async fn a_new_secret_is_not_kept_for_a_repeated_request() {
    let served = Served::start("").await;
    let create = async || post(&served, "a", "/admin/v1/keys", r#"{"name": "n", "role": "read"}"#).await;
    let first = create().await.json();
    let [id, secret] = ["id", "secret"].map(|field| first[field].as_str().unwrap());
    let again = create().await;
    assert!(again.assert_problem(409, "secret_shown_once").detail.contains(id), "{}", again.body);
    assert!(!again.body.contains(secret));
    assert_eq!(served.node().image().keys().len(), 1);
    assert_eq!(served.send_as(secret, "GET", "/admin/status", "").await.status, 200);
}

#[tokio::test]
async fn the_key_applies_to_writes_of_records_and_keeps_no_page() {
    let served = Served::start_with_orders("").await;
    let (read, write) =
        (r#"{"partition": 0, "offset": 0}"#, r#"{"partition": 0, "records": [{"value": "v"}]}"#);
    for (key, records) in [("a", 1), ("a", 1), ("b", 2)] {
        assert_eq!(post(&served, key, "/admin/v1/topics/orders/records/write", write).await.status, 200);
        let page = post(&served, "page", "/admin/v1/topics/orders/records/read", read).await.json();
        assert_eq!(texts(&page["records"], "value"), vec!["v"; records]);
    }
}
