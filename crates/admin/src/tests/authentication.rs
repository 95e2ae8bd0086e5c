//! Bound keys, tokens, and protected metrics.

use axum::http::Method;
use axum::response::IntoResponse;
use chronik_admin_types::v1::{AuditPage, CreatedKey, KeyList, Role};
use chronik_config::{Denial, Person};
use chronik_history::Entry;
use futures::future::BoxFuture;

use super::*;
use crate::caller::{Caller, on_behalf};
use crate::forward::{self, Call};
use crate::tokens::identify_holder;

const BOUND_ADMIN: &str = r#"{"name": "a", "role": "admin", "principal": "User:team-a"}"#;

/// A token is `subject.kind.milliseconds`, and everyone has the same name.
impl TokenChecker for FakeNode {
    fn check_token(&self, token: String) -> BoxFuture<'static, Result<(Person, Duration), TokenError>> {
        let parts: Vec<_> = token.split('.').collect();
        let person = |role, principal: Option<&str>| Person {
            subject: parts[0].into(),
            name: "ann@example.com".into(),
            role,
            allow: [].into(),
            principal: principal.map(Into::into),
        };
        let person = match parts[1] {
            "read" => Ok(person(Role::Read, None)),
            "operator" => Ok(person(Role::Operator, None)),
            "bound" => Ok(person(Role::Read, Some("User:team-a"))),
            "denied" => Err(TokenError::Denied(Denial::KafkaAudience)),
            "rotated" => Err(TokenError::KeysUnavailable),
            _ => Err(TokenError::Invalid("it has expired")),
        };
        let left = Duration::from_millis(parts[2].parse().unwrap());
        Box::pin(std::future::ready(person.map(|person| (person, left))))
    }
}

impl Served {
    async fn with_token(&self, method: &str, path: &str, token: &str) -> HttpResponse {
        let headers = [("Authorization", &*format!("Bearer {token}")), ("Idempotency-Key", "same")];
        self.request(method, path, &headers).await
    }

    fn obstruct(&self, obstacle: Option<BindingObstacle>) {
        *self.node.access.binding_obstacle.lock().unwrap() = obstacle;
    }
}

#[tokio::test]
async fn a_binding_is_listed_and_needs_acls_and_new_nodes() {
    let served = served().await;
    let key: CreatedKey = served.post("/admin/v1/keys", BOUND_ADMIN).await.json();
    let listed: KeyList = served.get("/admin/v1/keys").await.json();
    let principals: Vec<_> = listed.keys.iter().map(|key| key.principal.as_deref()).collect();
    assert_eq!(
        (key.principal.as_deref(), principals),
        (Some("User:team-a"), vec![None, Some("User:team-a")])
    );

    for (obstacle, code, cause) in [
        (BindingObstacle::NoAcls, "acls_not_applied", "does not apply ACLs"),
        (BindingObstacle::OldNodes, "feature_level_too_low", "feature level 19"),
    ] {
        served.obstruct(Some(obstacle));
        assert_eq!(served.post("/admin/v1/keys", BOUND_ADMIN).await.problem().code.as_str(), code);
        let by_key = served.send("GET", "/admin/v1/nodes", &key.secret, "").await;
        for response in [by_key, served.with_token("GET", "/admin/v1/nodes", "s.bound.60000").await] {
            assert_eq!(response.status, 403);
            assert!(response.problem().detail.contains(cause), "{}", response.body);
        }
        assert_eq!(served.get("/admin/v1/nodes").await.status, 200);
    }
    served.obstruct(None);
    assert_eq!(served.send("GET", "/admin/v1/nodes", &key.secret, "").await.status, 200);
}

#[tokio::test]
async fn the_node_that_serves_a_forwarded_request_checks_the_binding_too() {
    let served = served().await;
    let head = r#"{"method": "GET", "path": "/admin/v1/nodes",
        "principal": {"key_id": "k1", "role": "read", "kafka_principal": "User:team-a"}}"#;
    served.obstruct(Some(BindingObstacle::NoAcls));
    let api = Api::new(served.node.clone(), served.node.observer.recorder.clone());
    let reply = api.handle_peer(head.into(), "".into()).await.unwrap();
    assert!(String::from_utf8_lossy(&reply).contains("does not apply ACLs"));
}

#[tokio::test]
async fn a_key_is_bound_to_one_user() {
    let served = served().await;
    for principal in ["team-a", "User:", "User:*", "", r"User:a\nb"] {
        let response = served.post("/admin/v1/keys", &BOUND_ADMIN.replace("User:team-a", principal)).await;
        assert_eq!(response.status, 422, "{principal}");
    }
}

#[tokio::test]
async fn a_bound_key_neither_opens_the_kafka_port_nor_replaces_the_last_admin_key() {
    let served = served().await;
    let bound: CreatedKey = served.post("/admin/v1/keys", BOUND_ADMIN).await.json();
    let full = served.key_for("admin").await;
    for (key, logs_in) in [(&bound, false), (&full, true)] {
        let (id, secret) = key.secret.split_once('.').unwrap();
        assert_eq!(key_with_secret(&*served.node, id, secret).is_some(), logs_in);
    }
    served.node.revoke_key("bootstrap".into()).await.unwrap();
    let response = served.send("DELETE", &format!("/admin/v1/keys/{}", full.id), &full.secret, "").await;
    assert_eq!(response.problem().code.as_str(), "last_admin_key");
}

#[tokio::test]
async fn a_token_opens_what_it_was_granted_and_a_rejection_names_its_cause() {
    let served = served().await;
    assert_eq!(served.with_token("GET", "/admin/status", "s.read.60000").await.status, 200);
    for (token, status, cause) in [
        ("s.read.60000", 403, "the token of \"ann@example.com\" has the role read"),
        ("s.denied.60000", 403, "audience of the Kafka port"),
        ("s.rotated.60000", 503, "provider's key"),
        ("s.old.60000", 401, "it has expired"),
    ] {
        let problem = served.with_token("POST", "/admin/rebalance", token).await.problem();
        assert_eq!(problem.status, status);
        assert!(problem.detail.contains(cause), "{}", problem.detail);
    }
    assert_eq!(served.send("GET", "/admin/status", "s.read.60000", "").await.status, 401, "it is no API key");
}

#[tokio::test]
async fn people_with_one_name_have_their_own_audit_entries_and_idempotency_keys() {
    let served = served().await;
    for token in ["s1.operator.60000", "s1.operator.70000", "s2.operator.60000"] {
        assert_eq!(served.with_token("POST", "/admin/rebalance", token).await.status, 202);
    }
    assert_eq!(served.node.calls.lock().unwrap().len(), 2, "a refreshed token is the same caller");
    let page: AuditPage = served.get("/admin/v1/audit").await.json();
    let page = serde_json::json!(page);
    let mut callers: Vec<_> = page["entries"]
        .as_array()
        .unwrap()
        .iter()
        .map(|it| format!("{} {}", it["key_id"], it["key_name"]))
        .collect();
    callers.sort();
    assert_eq!(callers, [r#""oidc:s1" "ann@example.com""#, r#""oidc:s2" "ann@example.com""#]);
}

#[tokio::test]
async fn the_node_that_makes_a_forwarded_change_names_the_person() {
    let served = served().await;
    let neighbour = served.with_neighbour();
    let principal = identify_holder(&*served.node, "s.operator.60000").await.unwrap();
    let recorder = served.node.observer.recorder.clone();
    let caller = Caller { principal, host: String::new(), forwarded: false, recorder };
    let call = Call::new(&Method::POST, &"/admin/rebalance".parse().unwrap());
    let response =
        on_behalf(caller, async { forward::to(&*served.node, 2, call).await.into_response() }).await;
    assert_eq!(response.status(), 202);
    let entries = neighbour.observer.recorder.waiting(usize::MAX);
    let [Entry::Change(change)] = &entries[..] else { panic!("{entries:?}") };
    assert_eq!((change.person(), &*change.key_id), (Some("ann@example.com"), "oidc:s"));
}

#[tokio::test]
async fn a_stream_ends_when_its_token_expires() {
    let served = served().await;
    let response = timeout(PATIENCE, served.with_token("GET", "/admin/v1/watch", "s.read.1500")).await;
    assert_eq!(response.unwrap().status, 200);
}

#[tokio::test]
async fn with_acls_the_metrics_reject_a_wrong_key_and_need_none() {
    let served = served().await;
    assert_eq!(served.request("GET", "/metrics", &[]).await.status, 200);
    assert_eq!(served.request("GET", "/metrics", &[("Authorization", "Bearer wrong")]).await.status, 401);
}

#[tokio::test]
async fn protected_metrics_need_a_key_and_probes_do_not() {
    let node = Arc::new(FakeNode::default());
    node.access.metrics_require_key.store(true, Ordering::SeqCst);
    let served = serving(node, Limits { connections: 128, head: PATIENCE, connection: PATIENCE }).await;
    for method in ["GET", "HEAD"] {
        assert_eq!(served.request(method, "/metrics", &[]).await.status, 401);
    }
    let bearer = format!("Bearer {}", served.key_for("read").await.secret);
    let response = served.request("GET", "/metrics", &[("Authorization", &bearer)]).await;
    assert!(response.body.contains("chronik_cluster_nodes"), "{}", response.body);
    assert_eq!(served.request("GET", "/admin/live", &[]).await.status, 200);
}
