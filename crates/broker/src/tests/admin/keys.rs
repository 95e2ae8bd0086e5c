//! Creating, binding and revoking API keys.

use chronik_admin_types::v1::CreatedKey;
use chronik_metadata::Command;
use serde_json::json;

use super::{ACLS, KEY, Served, TIMEOUT, texts, until};

const FIRST: &str = "/admin/v1/keys/bootstrap";

#[tokio::test]
async fn a_revoked_key_is_refused_and_so_is_a_key_with_another_secret() {
    let served = Served::start("").await;
    let CreatedKey { id, secret, .. } = served.key_for("read").await;
    let other = served.key_for("read").await;
    let mixed = format!("{id}.{}", other.secret.split_once('.').unwrap().1);
    let status = async |key: &str| served.send_as(key, "GET", "/admin/status", "").await.status;
    for wrong in [&id, &format!("{id}."), &mixed, &secret[..secret.len() - 1], "unknown.0"] {
        assert_eq!(status(wrong).await, 401, "{wrong}");
    }
    assert_eq!(status(&secret).await, 200);
    let path = format!("/admin/v1/keys/{id}");
    assert_eq!(served.send("DELETE", &path, r#"{"reason": "leaked"}"#).await.status, 200);
    assert_eq!(status(&secret).await, 401);
    served.send("DELETE", &path, "").await.assert_problem(404, "unknown_key");
    served.send("DELETE", FIRST, "").await.assert_problem(409, "bootstrap_key");
}

#[tokio::test]
async fn the_generated_key_can_be_revoked_once_there_is_another_of_its_role() {
    let served = Served::start_without_key("").await;
    served.key_for("operator").await;
    served.send("DELETE", FIRST, "").await.assert_problem(409, "last_admin_key");
    let CreatedKey { id, secret, .. } = served.key_for("admin").await;
    assert_eq!(served.send("DELETE", FIRST, "").await.json()["id"], "bootstrap");
    assert_eq!(served.get("/admin/status").await.status, 401);
    let left = served.send_as(&secret, "GET", "/admin/v1/keys", "").await.json();
    assert_eq!(texts(&left["keys"], "id").len(), 2);
    served.send_as(&secret, "DELETE", FIRST, "").await.assert_problem(404, "unknown_key");
    let last = format!("/admin/v1/keys/{id}");
    served.send_as(&secret, "DELETE", &last, "").await.assert_problem(409, "last_admin_key");
}

#[tokio::test]
async fn a_secret_is_shown_once_and_only_its_hash_is_kept() {
    let served = Served::start("").await;
    let CreatedKey { id, secret, .. } = served.key_for("operator").await;
    let secret = secret.split_once('.').unwrap().1;
    assert_eq!(secret.len(), 64);
    let listed = served.get("/admin/v1/keys").await;
    assert!(!listed.body.contains(secret) && !listed.body.contains(KEY));
    assert_eq!(texts(&listed.json()["keys"], "id"), ["bootstrap", id.as_str()]);
    let stored = served.node().image().keys()[&id].clone();
    assert_eq!((stored.created_by.as_str(), stored.hash.len()), ("bootstrap", 64));
    assert_ne!(stored.hash, secret);
}

#[tokio::test]
async fn a_binding_is_listed_and_needs_acls() {
    let (served, open) = (Served::start(ACLS).await, Served::start("").await);
    let bound = served.bound_key().await;
    assert_eq!(bound.principal.as_deref(), Some("User:a"));
    assert_eq!(texts(&served.see("/admin/v1/keys").await["keys"], "principal"), ["", "User:a"]);
    assert_eq!(served.send_as(&bound.secret, "GET", "/admin/v1/nodes", "").await.status, 200);

    let request = r#"{"name": "a", "role": "admin", "principal": "User:a"}"#;
    open.post("/admin/v1/keys", request).await.assert_problem(409, "acls_not_applied");
    // As if the node had applied ACLs when the key was created.
    let key = served.node().image().keys()[&bound.id].clone();
    open.node().context.metadata.propose(Command::CreateKey { key }, TIMEOUT).await.unwrap();
    until("the node knows the key", async || open.node().image().keys().contains_key(&bound.id)).await;
    let problem =
        open.send_as(&bound.secret, "GET", "/admin/v1/nodes", "").await.assert_problem(403, "forbidden");
    assert!(problem.detail.contains("does not apply ACLs"), "{}", problem.detail);
    assert_eq!(open.get("/admin/v1/nodes").await.status, 200);
}

#[tokio::test]
async fn a_key_is_bound_to_one_user() {
    let served = Served::start(ACLS).await;
    for principal in ["team-a", "User:", "User:*", "", "User:a\nb"] {
        let request = json!({ "name": "a", "role": "admin", "principal": principal });
        assert_eq!(served.post("/admin/v1/keys", &request.to_string()).await.status, 422, "{principal}");
    }
}

#[tokio::test]
async fn a_bound_key_neither_opens_the_kafka_port_nor_replaces_the_last_admin_key() {
    let served = Served::start_without_key(ACLS).await;
    let (bound, full) = (served.bound_key().await, served.key_for("admin").await);
    for (key, logs_in) in [(&bound, false), (&full, true)] {
        let (id, secret) = key.secret.split_once('.').unwrap();
        assert_eq!(chronik_kafka::backend::Users::key_login(served.node(), id, secret).is_some(), logs_in);
    }
    assert_eq!(served.send("DELETE", FIRST, "").await.status, 200);
    let last = format!("/admin/v1/keys/{}", full.id);
    served.send_as(&full.secret, "DELETE", &last, "").await.assert_problem(409, "last_admin_key");
}
