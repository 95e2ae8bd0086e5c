//! Users, quotas and ACLs.

use chronik_cluster::now_ms;
use serde_json::json;

use super::{ACLS, Served, texts};

#[tokio::test]
async fn a_user_gets_a_password_that_is_generated_and_shown_once_or_the_one_that_is_sent() {
    const DAY_MS: i64 = 86_400_000;
    let served = Served::start("").await;
    let generated = served.post("/admin/v1/users", r#"{"name": "bob"}"#).await.json();
    assert_eq!((&generated["name"], generated["password"].as_str().unwrap().len()), (&json!("bob"), 64));
    let sent = served.post("/admin/v1/users", r#"{"name": "carol", "password": "wonderland"}"#).await;
    assert_eq!((sent.status, sent.json()), (201, json!({ "name": "carol" })));
    served.post("/admin/v1/users", r#"{"name": "bob"}"#).await.assert_problem(409, "user_exists");

    let path = "/admin/v1/users/bob/password";
    let changed = served.send("PUT", path, "").await;
    assert_eq!((changed.status, changed.json().get("old_password_until_ms")), (200, None));
    assert_ne!(changed.json()["password"], generated["password"]);
    let before = now_ms();
    let changed = served.send("PUT", path, &json!({ "keep_old_ms": DAY_MS }).to_string()).await.json();
    assert!((before..=now_ms()).contains(&(changed["old_password_until_ms"].as_i64().unwrap() - DAY_MS)));
    served.send("PUT", "/admin/v1/users/dave/password", "").await.assert_problem(404, "unknown_user");
    assert_eq!(served.send("DELETE", "/admin/v1/users/bob", "").await.status, 200);
    assert_eq!(texts(&served.see("/admin/v1/users").await["users"], "name"), ["carol"]);

    let audit = served.audit().await;
    assert!(!audit.to_string().contains("wonderland"));
    let mut entries = audit.as_array().unwrap().iter();
    assert!(entries.any(|entry| entry["action"] == "user.password" && entry["object"] == "user bob"));
}

#[tokio::test]
async fn quotas_are_set_and_deleted_by_operators_and_audited() {
    const QUOTAS: &str = "/admin/v1/quotas";
    let served = Served::start("").await;
    let (reader, operator) = (served.key_for("read").await.secret, served.key_for("operator").await.secret);
    let set =
        r#"{"entity": {"user": null}, "limits": {"consumer_byte_rate": 5.0, "producer_byte_rate": null}}"#;
    assert_eq!(served.send_as(&reader, "PATCH", QUOTAS, set).await.status, 403);
    let default = served.send_as(&operator, "PATCH", QUOTAS, set).await.json();
    assert_eq!(default["limits"], json!({ "consumer_byte_rate": 5.0 }));
    let app = json!({ "entity": { "client-id": "app" }, "limits": { "producer_byte_rate": 1e6 } });
    assert_eq!(served.send_as(&operator, "PATCH", QUOTAS, &app.to_string()).await.json(), app);
    assert_eq!(served.send_as(&reader, "GET", QUOTAS, "").await.json()["quotas"], json!([default, app]));

    let deleted = served.send_as(&operator, "DELETE", QUOTAS, r#"{"entity": {"client-id": "app"}}"#).await;
    assert_eq!(deleted.json(), app);
    let audit = served.audit().await;
    assert_eq!(texts(&audit, "action")[..3], ["quota.delete", "quota.set", "quota.set"]);
    assert_eq!(texts(&audit, "object")[..3], ["client-id app", "client-id app", "default user"]);
    let unknown = served.send_as(&operator, "DELETE", QUOTAS, r#"{"entity": {"user": "x"}}"#).await;
    unknown.assert_problem(404, "unknown_quota");
}

#[tokio::test]
async fn acls_are_created_filtered_and_deleted_and_each_change_is_audited() {
    let served = Served::start(ACLS).await;
    let acls = json!([{
        "principal": "User:alice", "host": "*", "permission": "allow", "operation": "read",
        "resource_type": "topic", "name": "orders", "pattern_type": "prefixed",
    }]);
    assert_eq!(served.post("/admin/v1/acls", &json!({ "acls": acls }).to_string()).await.status, 201);
    let known = served.see("/admin/v1/acls?principal=User:alice&pattern_type=match").await;
    assert_eq!((&known["applied"], &known["acls"]), (&json!(true), &acls));
    assert_eq!(served.see("/admin/v1/acls?principal=User:bob").await["acls"], json!([]));
    assert_eq!(served.get("/admin/v1/acls?topic=orders").await.status, 400);

    let body = r#"{"filters": [{"principal": "User:alice"}], "reason": "she has left"}"#;
    assert_eq!(served.send("DELETE", "/admin/v1/acls", body).await.json()["acls"], acls);
    assert_eq!(served.see("/admin/v1/acls").await["acls"], json!([]));
    let audit = served.audit().await;
    assert_eq!(texts(&audit, "action"), ["acl.delete", "acl.create"]);
    assert_eq!(texts(&audit, "object"), ["topic orders (prefixed): allow User:alice read"; 2]);
}
