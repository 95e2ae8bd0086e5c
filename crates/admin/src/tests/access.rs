//! Keys, roles, the audit log, and what one node passes on to another.

use std::collections::BTreeMap;
use std::sync::OnceLock;

use bytes::Bytes;
use chronik_acl::{Operation, ResourceType, Who};
use chronik_admin_types::v1::{
    AclDecision, AclEntry, AclFilter, Acls, AuditPage, ChangedAcls, CreatedKey, DebugBundle, KeyList,
    KeyView, NewPassword, QuotaEntity, QuotaView, Quotas, UsageList, UserView, quota_entity_text,
};
use chronik_history::usage::UsageKind;
use futures::future::BoxFuture;

use super::changes::LOG;
use super::*;

/// Keys in memory, and one neighbour, node 2.
#[derive(Default)]
pub(super) struct FakeAccess {
    keys: Mutex<BTreeMap<String, StoredKey>>,
    /// Whether the first key was drawn, and not configured.
    drawn: AtomicBool,
    first_revoked: AtomicBool,
    neighbour: OnceLock<Api>,
    node_id: OnceLock<i32>,
    pub(super) binding_obstacle: Mutex<Option<BindingObstacle>>,
    pub(super) metrics_require_key: AtomicBool,
}

impl FakeAccess {
    pub(super) fn first_key(&self) -> FirstKey {
        let key = KEY.parse().unwrap();
        match (self.first_revoked.load(Ordering::SeqCst), self.drawn.load(Ordering::SeqCst)) {
            (true, _) => FirstKey::Revoked,
            (_, true) => FirstKey::Drawn(key),
            (_, false) => FirstKey::Configured(key),
        }
    }
}

impl KeyStore for FakeNode {
    fn key(&self, id: &str) -> Option<StoredKey> {
        self.access.keys.lock().unwrap().get(id).cloned()
    }

    fn keys(&self) -> Vec<KeyView> {
        self.access.keys.lock().unwrap().values().map(|key| key.view.clone()).collect()
    }

    fn create_key(&self, key: StoredKey) -> ResponseFuture<()> {
        self.access.keys.lock().unwrap().insert(key.view.id.clone(), key);
        Box::pin(std::future::ready(Ok(())))
    }

    fn revoke_key(&self, id: String) -> ResponseFuture<()> {
        self.access.keys.lock().unwrap().remove(&id);
        self.access.first_revoked.fetch_or(id == "bootstrap", Ordering::SeqCst);
        Box::pin(std::future::ready(Ok(())))
    }

    fn binding_obstacle(&self) -> Option<BindingObstacle> {
        *self.access.binding_obstacle.lock().unwrap()
    }

    fn metrics_require_key(&self) -> bool {
        self.access.metrics_require_key.load(Ordering::SeqCst)
    }
}

impl crate::UsageStore for FakeNode {
    fn note_key_use(&self, _id: &str, _host: &str) {}

    fn usage(&self, _kind: UsageKind, _name: Option<String>) -> ResponseFuture<UsageList> {
        Box::pin(std::future::ready(Ok(UsageList::default())))
    }
}

/// There is one user, and whatever is asked about users is noted, without passwords.
impl UserStore for FakeNode {
    fn known_users(&self) -> Vec<UserView> {
        let mechanisms = vec!["SCRAM-SHA-256".into()];
        vec![UserView { name: "alice".into(), mechanisms, old_password_until_ms: None }]
    }

    /// It is midnight in 1970.
    fn set_password(
        &self,
        name: String,
        password: String,
        keep_old: Duration,
    ) -> ResponseFuture<Option<i64>> {
        let until_ms = (!keep_old.is_zero()).then(|| i64::try_from(keep_old.as_millis()).unwrap());
        self.changes(format!("password of {name}: {} characters", password.len()), true, until_ms)
    }

    fn delete_user(&self, name: String) -> ResponseFuture<()> {
        self.changes(format!("delete {name}"), true, ())
    }
}

/// One client has a quota, and whatever is asked about quotas is noted.
impl QuotaStore for FakeNode {
    fn known_quotas(&self) -> Vec<QuotaView> {
        let (entity, limits) =
            ([("client-id".into(), Some("app".into()))], [("producer_byte_rate".into(), 1e6)]);
        vec![QuotaView { entity: entity.into(), limits: limits.into() }]
    }

    fn alter_quota(
        &self,
        entity: QuotaEntity,
        limits: BTreeMap<String, Option<f64>>,
    ) -> ResponseFuture<QuotaView> {
        if limits.is_empty() {
            let known = self.known_quotas().into_iter().find(|quota| quota.entity == entity);
            let quota = known.unwrap_or(QuotaView { entity, limits: BTreeMap::new() });
            return Box::pin(std::future::ready(Ok(quota)));
        }
        let call = format!("{}: {limits:?}", quota_entity_text(&entity));
        let left = limits.into_iter().filter_map(|(name, limit)| Some((name, limit?))).collect();
        self.changes(call, true, QuotaView { entity, limits: left })
    }
}

/// There is one entry, and whatever is asked about others is noted.
impl AclStore for FakeNode {
    fn known_acls(&self, filter: AclFilter) -> Acls {
        let acls = if filter.principal.is_none_or(|principal| principal == "User:alice") {
            vec![entry()]
        } else {
            vec![]
        };
        Acls { applied: true, super_users: vec![], count: acls.len() as u64, acls }
    }

    fn check_acls(&self, _: &Who<'_>, _: Operation, _: ResourceType, _: &str) -> AclDecision {
        AclDecision::default()
    }

    fn acl_authorizer(&self) -> Option<Arc<chronik_acl::Authorizer>> {
        Some(crate::bound::testing::authorizer())
    }

    fn create_acls(&self, acls: Vec<AclEntry>) -> ResponseFuture<()> {
        self.changes(format!("create {} entries", acls.len()), true, ())
    }

    fn select_acls(&self, filters: Vec<AclFilter>) -> ResponseFuture<Vec<AclEntry>> {
        self.changes(format!("select by {} filters", filters.len()), true, vec![entry()])
    }

    fn delete_acls(&self, acls: Vec<AclEntry>) -> ResponseFuture<()> {
        self.changes(format!("delete {} entries", acls.len()), true, ())
    }
}

fn entry() -> AclEntry {
    let entry = r#"{"principal": "User:alice", "host": "*", "permission": "allow", "operation": "read",
        "resource_type": "topic", "name": "orders", "pattern_type": "prefixed"}"#;
    serde_json::from_str(entry).unwrap()
}

impl Neighbours for FakeNode {
    fn node_id(&self) -> i32 {
        *self.access.node_id.get_or_init(|| 1)
    }

    fn members_alive(&self) -> Vec<(i32, bool)> {
        vec![(1, true), (2, self.access.neighbour.get().is_some())]
    }

    fn pass_on(&self, node: i32, head: Bytes, body: Bytes) -> BoxFuture<'static, Result<Bytes, String>> {
        match self.access.neighbour.get().cloned() {
            Some(api) if node == 2 => Box::pin(api.handle_peer(head, body)),
            _ => Box::pin(std::future::ready(Err(format!("node {node} is not connected")))),
        }
    }
}

impl Served {
    /// Starts node 2 beside this one.
    pub(super) fn with_neighbour(&self) -> Arc<FakeNode> {
        let neighbour = Arc::new(FakeNode::default());
        neighbour.access.node_id.set(2).unwrap();
        let recorder = neighbour.observer.recorder.clone();
        assert!(self.node.access.neighbour.set(Api::new(neighbour.clone(), recorder)).is_ok());
        neighbour
    }

    pub(super) async fn send(&self, method: &str, path: &str, key: &str, body: &str) -> HttpResponse {
        let length = body.len();
        let head = format!(
            "{method} {path} HTTP/1.1\r\nhost: x\r\nx-api-key: {key}\r\ncontent-length: {length}\r\n\r\n"
        );
        self.raw((head + body).as_bytes()).await
    }

    /// A new key of a role, with its secret.
    pub(super) async fn key_for(&self, role: &str) -> CreatedKey {
        let response = self.post("/admin/v1/keys", &format!(r#"{{"name": "n", "role": "{role}"}}"#)).await;
        assert_eq!(response.status, 201);
        response.json()
    }
}

#[tokio::test]
async fn a_key_opens_what_its_role_allows_and_nothing_more() {
    let served = served().await;
    for (role, statuses) in
        [("read", [200, 403, 403, 403]), ("operator", [200, 202, 403, 403]), ("admin", [200, 202, 200, 200])]
    {
        let CreatedKey { secret, .. } = served.key_for(role).await;
        for ((method, path), status) in [
            ("GET", "/admin/status"),
            ("POST", "/admin/rebalance"),
            ("GET", "/admin/v1/keys"),
            ("GET", "/admin/v1/audit"),
        ]
        .into_iter()
        .zip(statuses)
        {
            let response = served.send(method, path, &secret, "").await;
            assert_eq!(response.status, status, "{role}: {method} {path}");
            if status == 403 {
                assert_eq!(response.problem().code.as_str(), "forbidden");
                assert!(response.problem().detail.starts_with("this request requires the role "));
            }
        }
    }
}

#[tokio::test]
async fn a_revoked_key_is_refused_and_so_is_a_key_with_another_secret() {
    let served = served().await;
    let CreatedKey { id, secret, .. } = served.key_for("read").await;
    let other = served.key_for("read").await;
    let mixed = format!("{id}.{}", other.secret.split_once('.').unwrap().1);
    for wrong in [&id, &format!("{id}."), &mixed, &secret[..secret.len() - 1], "unknown.0"] {
        assert_eq!(served.send("GET", "/admin/status", wrong, "").await.status, 401, "{wrong}");
    }
    assert_eq!(served.send("GET", "/admin/status", &secret, "").await.status, 200);
    let path = format!("/admin/v1/keys/{id}");
    assert_eq!(served.send("DELETE", &path, KEY, r#"{"reason": "leaked"}"#).await.status, 200);
    assert_eq!(served.send("GET", "/admin/status", &secret, "").await.status, 401);
    assert_eq!(served.send("DELETE", &path, KEY, "").await.problem().code.as_str(), "unknown_key");
    assert_eq!(
        served.send("DELETE", "/admin/v1/keys/bootstrap", KEY, "").await.problem().code.as_str(),
        "bootstrap_key"
    );
}

#[tokio::test]
async fn the_drawn_key_can_be_revoked_once_there_is_another_of_its_role() {
    let served = served().await;
    served.node.access.drawn.store(true, Ordering::SeqCst);
    let path = "/admin/v1/keys/bootstrap";
    served.key_for("operator").await;
    assert_eq!(served.send("DELETE", path, KEY, "").await.problem().code.as_str(), "last_admin_key");
    let CreatedKey { id, secret, .. } = served.key_for("admin").await;
    assert_eq!(served.send("DELETE", path, KEY, "").await.json::<KeyView>().id, "bootstrap");
    assert_eq!(served.get("/admin/status").await.status, 401);
    let left = served.send("GET", "/admin/v1/keys", &secret, "").await;
    assert_eq!((left.status, left.json::<KeyList>().keys.len()), (200, 2));
    assert_eq!(served.send("DELETE", path, &secret, "").await.problem().code.as_str(), "unknown_key");
    let last = format!("/admin/v1/keys/{id}");
    assert_eq!(served.send("DELETE", &last, &secret, "").await.problem().code.as_str(), "last_admin_key");
}

#[tokio::test]
async fn a_secret_is_shown_once_and_only_its_hash_is_kept() {
    let served = served().await;
    let CreatedKey { id, secret, .. } = served.key_for("operator").await;
    let secret = secret.split_once('.').unwrap().1;
    assert_eq!(secret.len(), 64);
    let listed = served.get("/admin/v1/keys").await;
    assert!(!listed.body.contains(secret) && !listed.body.contains(KEY));
    let ids: Vec<_> = listed.json::<KeyList>().keys.into_iter().map(|it| it.id).collect();
    assert_eq!(ids, ["bootstrap", id.as_str()]);
    let stored = served.node.key(&id).unwrap();
    assert_eq!((stored.view.created_by.as_deref(), stored.hash.len()), (Some("bootstrap"), 64));
    assert_ne!(stored.hash, secret);
}

#[tokio::test]
async fn who_fails_too_often_has_to_wait_and_a_valid_key_never_does() {
    let served = served().await;
    let mut response = served.send("GET", "/admin/status", "wrong-key", "").await;
    while response.status == 401 {
        response = served.send("GET", "/admin/status", "wrong-key", "").await;
    }
    assert_eq!((response.status, response.problem().code.as_str()), (429, "too_many_failures"));
    assert!(response.head.contains("retry-after: 1"), "{}", response.head);
    assert_eq!(served.get("/admin/status").await.status, 200);
}

#[tokio::test]
async fn who_is_refused_is_counted_and_leaves_a_line_without_the_secret() {
    let log = &*LOG;
    let served = served().await;
    let CreatedKey { id, secret, .. } = served.key_for("read").await;
    let guessed = format!("{id}.guessed");
    for (key, path) in [
        (secret.as_str(), "/admin/v1/keys?why=1"),
        (&guessed, "/admin/status"),
        ("hunter2.hunter2", "/admin/v1/topics/refused%0A"),
    ] {
        served.send("GET", path, key, "").await;
    }
    let line = |status, path, key| {
        let head = " WARN the admin API refused a request";
        format!(r#"{head} status={status} peer=127.0.0.1 method="GET" path="{path}" key="{key}" held_back=0"#)
    };
    let id = id.as_str();
    let of_this_key = log.lines(&format!("key=\"{id}\" held_back"));
    assert_eq!(of_this_key, [line(403, "/admin/v1/keys", id), line(401, "/admin/status", id)]);
    assert_eq!(log.lines("refused%0A"), [line(401, "/admin/v1/topics/refused%0A", "")]);
    for secret in [secret.split_once('.').unwrap().1, "guessed", "hunter2"] {
        assert_eq!(log.lines(secret), [""; 0]);
    }
    let metrics = served.request("GET", "/metrics", &[]).await.body;
    for (status, count) in [(401, 2), (403, 1), (429, 0)] {
        let line = format!("chronik_admin_requests_refused_total{{status=\"{status}\"}} {count}\n");
        assert!(metrics.contains(&line), "{metrics}");
    }
}

#[tokio::test]
async fn the_audit_log_records_who_did_what() {
    let served = served().await;
    let operator = served.key_for("operator").await;
    for body in [r#"{"node_id": 9, "reason": "its disk is full"}"#, r#"{"node_id": 9, "dry_run": true}"#] {
        served.send("POST", "/admin/remove-node", &operator.secret, body).await;
    }
    served.send("POST", "/admin/rebalance", KEY, "").await;
    let log: AuditPage = served.get("/admin/v1/audit?limit=2").await.json();
    let entries: Vec<_> = log
        .entries
        .iter()
        .map(|it| &it.entry)
        .map(|e| (e.key_id.as_str(), e.action.as_str(), e.result.as_str()))
        .collect();
    assert_eq!(entries, [("bootstrap", "rebalance", "ok"), (&*operator.id, "remove-node", "unknown")]);
    assert_eq!((log.entries[0].entry.operation_id, log.entries[1].entry.operation_id), (Some(7), None));
    assert_eq!(
        (log.entries[1].entry.dry_run, log.entries[1].entry.reason.as_str()),
        (false, "its disk is full")
    );
    assert_eq!(log.missing_nodes, [0; 0], "what node 2 was asked for is in the cluster's memory");

    let _neighbour = served.with_neighbour();
    let found: AuditPage = served.get("/admin/v1/audit?object=node%209").await.json();
    assert_eq!((found.entries.len(), found.missing_nodes.len()), (1, 0));
    let future: AuditPage = served.get("/admin/v1/audit?since_ms=99999999999999").await.json();
    assert_eq!(future.entries, []);
    assert_eq!(served.get("/admin/v1/audit?limt=2").await.problem().code.as_str(), "invalid_request");
}

/// What node 1 answers if node `to` must.
async fn passed_on(served: &Served, to: i32, forwarded: bool, path: &str, body: &str) -> (u16, String) {
    use super::super::caller::{Caller, Principal, on_behalf};
    use super::super::forward::{self, Call};
    use axum::http::Method;
    use axum::response::IntoResponse;
    let principal = Principal {
        key_id: "k1".into(),
        key_name: "one".into(),
        role: chronik_admin_types::v1::Role::Operator,
        ..Principal::bootstrap()
    };
    let recorder = served.node.observer.recorder.clone();
    let caller = Caller { principal, host: String::new(), forwarded, recorder };
    let call = Call::new(&Method::POST, &path.parse().unwrap());
    let body: serde_json::Value = serde_json::from_str(body).unwrap();
    let call = if body.is_null() { call } else { call.json(&body) };
    let node = served.node.clone();
    let reply = async move { forward::to(&*node, to, call).await.into_response() };
    let response = on_behalf(caller, reply).await;
    if let Some(node) = response.headers().get("x-chronik-served-by") {
        return (response.status().as_u16(), format!("by {}", node.to_str().unwrap()));
    }
    let body = axum::body::to_bytes(response.into_body(), 10_000).await.unwrap();
    let problem: Problem = serde_json::from_slice(&body).unwrap();
    (problem.status, problem.code.to_string())
}

#[tokio::test]
async fn a_request_is_handled_by_the_node_that_must_act() {
    let served = served().await;
    let rebalance = "/admin/rebalance";
    let unreachable = passed_on(&served, 2, false, rebalance, "null").await;
    assert_eq!(unreachable, (503, "node_unreachable".into()));
    let neighbour = served.with_neighbour();
    let response = passed_on(&served, 2, false, rebalance, r#"{"topics": ["orders"]}"#).await;
    assert_eq!(response, (202, "by 2".into()));
    assert!(neighbour.calls.lock().unwrap()[0].contains(r#"topics: Some(["orders"])"#));
    assert!(served.node.calls.lock().unwrap().is_empty());
    // The peer's own problems come back as they are; the caller's role counts there too.
    assert_eq!(passed_on(&served, 2, false, "/admin/v1/operations/9/cancel", "null").await.0, 404);
    assert_eq!(passed_on(&served, 2, false, "/admin/v1/keys", "null").await.0, 403);
    assert_eq!(passed_on(&served, 2, true, rebalance, "null").await, (503, "wrong_node".into()));
}

#[tokio::test]
async fn the_configuration_is_that_of_the_node_in_the_path() {
    let served = served().await;
    let _neighbour = served.with_neighbour();
    for (id, served_by) in [(1, "x-chronik-served-by: 1"), (2, "x-chronik-served-by: 2")] {
        let response = served.get(&format!("/admin/v1/nodes/{id}/config")).await;
        assert_eq!((response.status, response.json::<ConfigView>().node_id), (200, id));
        assert!(response.head.contains(served_by), "{}", response.head);
    }
    let unknown = served.get("/admin/v1/nodes/9/config").await.problem();
    assert_eq!((unknown.status, unknown.code.as_str()), (404, "unknown_node"));
    assert_eq!(served.get("/admin/v1/nodes/x/config").await.problem().code.as_str(), "invalid_request");
}

#[tokio::test]
async fn a_debug_bundle_holds_what_helps_and_no_secret() {
    let served = served().await;
    let CreatedKey { id, secret, .. } = served.key_for("admin").await;
    let hash = served.node.key(&id).unwrap().hash;
    let response = served.send("GET", "/admin/v1/debug/bundle", &secret, "").await;
    assert_eq!(response.status, 200);
    let bundle: DebugBundle = response.json();
    assert_eq!((bundle.node_id, bundle.audit.len(), bundle.problems.len()), (1, 1, 0));
    assert!(bundle.metrics.contains("chronik_cluster_nodes 3"));
    assert!(bundle.storage.is_some() && bundle.operations.is_some());
    assert_eq!(bundle.log, ["INFO serving"]);
    for secret in [KEY, secret.split_once('.').unwrap().1, &hash] {
        assert!(!response.body.contains(secret));
    }
}

#[tokio::test]
async fn the_debug_bundle_of_another_node_is_had_through_this_one_by_an_admin() {
    let served = served().await;
    let down = served.get("/admin/v1/debug/bundle/2").await;
    assert_eq!((down.status, down.problem().code.as_str()), (503, "node_unreachable"));
    served.with_neighbour();
    for node in [1, 2] {
        let response = served.get(&format!("/admin/v1/debug/bundle/{node}")).await;
        assert_eq!((response.status, response.json::<DebugBundle>().node_id), (200, node));
    }
    assert_eq!(served.get("/admin/v1/debug/bundle/9").await.problem().code.as_str(), "unknown_node");
    let CreatedKey { secret, .. } = served.key_for("operator").await;
    assert_eq!(served.send("GET", "/admin/v1/debug/bundle/2", &secret, "").await.status, 403);
}

#[tokio::test]
async fn a_write_that_is_repeated_under_its_key_is_done_once() {
    let served = served().await;
    let send = async |idempotency_key: &str, body: &str| {
        let length = body.len();
        let head = format!(
            "POST /admin/rebalance HTTP/1.1\r\nhost: x\r\nx-api-key: {KEY}\r\n\
             idempotency-key: {idempotency_key}\r\ncontent-length: {length}\r\n\r\n"
        );
        served.raw((head + body).as_bytes()).await
    };
    let first = send("a", "{}").await;
    let again = send("a", "{}").await;
    assert_eq!((first.status, &first.body), (202, &again.body));
    assert_eq!((again.status, served.node.calls.lock().unwrap().len()), (202, 1));
    assert!(again.head.contains("content-type: application/json"), "{}", again.head);
    let reused = send("a", r#"{"dry_run": true}"#).await;
    assert_eq!((reused.status, reused.problem().code.as_str()), (422, "idempotency_key_reused"));
    assert_eq!(send("b", "{}").await.status, 202);
    assert_eq!(send(&"k".repeat(201), "{}").await.status, 400);
    assert_eq!(served.node.calls.lock().unwrap().len(), 2);
}

#[tokio::test]
async fn a_new_secret_is_not_remembered_for_who_repeats_the_request() {
    let served = served().await;
    let body = r#"{"name": "n", "role": "read"}"#;
    let length = body.len().to_string();
    let headers = [("x-api-key", KEY), ("idempotency-key", "a"), ("content-length", &length)];
    let create = async || served.request_with("POST", "/admin/v1/keys", &headers, body).await;
    let first = create().await;
    assert_eq!(first.status, 201);
    let CreatedKey { id, secret, .. } = first.json();
    let again = create().await;
    assert_eq!((again.status, again.problem().code.as_str()), (409, "secret_shown_once"));
    assert!(again.problem().detail.contains(&id) && !again.body.contains(&secret), "{}", again.body);
    assert_eq!(served.node.keys().len(), 1);
    assert_eq!(served.send("GET", "/admin/status", &secret, "").await.status, 200);
}

#[tokio::test]
async fn nothing_from_the_network_passes_for_a_forwarded_request() {
    let served = served().await;
    for header in ["forwarded", "x-forwarded", "x-chronik-served-by", "principal"] {
        let response = served.request("GET", "/admin/status", &[(header, "bootstrap")]).await;
        assert_eq!(response.status, 401, "{header}");
    }
}

#[tokio::test]
async fn a_user_gets_a_password_that_is_drawn_and_shown_once_or_the_one_that_is_sent() {
    let served = served().await;
    let drawn: NewPassword = served.post("/admin/v1/users", r#"{"name": "bob"}"#).await.json();
    assert_eq!((drawn.name.as_str(), drawn.password.unwrap().len()), ("bob", 64));
    let sent = served.post("/admin/v1/users", r#"{"name": "carol", "password": "wonderland"}"#).await;
    assert_eq!((sent.status, sent.json::<NewPassword>().password), (201, None));
    let known = served.post("/admin/v1/users", r#"{"name": "alice"}"#).await;
    assert_eq!(known.problem().code.as_str(), "user_exists");
    let changed = served.send("PUT", "/admin/v1/users/alice/password", KEY, "").await;
    assert_eq!((changed.status, changed.json::<NewPassword>().old_password_until_ms), (200, None));
    let keeping = r#"{"keep_old_ms": 86400000}"#;
    let changed = served.send("PUT", "/admin/v1/users/alice/password", KEY, keeping).await;
    assert_eq!(changed.json::<NewPassword>().old_password_until_ms, Some(86_400_000));
    let unknown = served.send("PUT", "/admin/v1/users/nobody/password", KEY, "").await;
    assert_eq!(unknown.problem().code.as_str(), "unknown_user");
    assert_eq!(served.send("DELETE", "/admin/v1/users/alice", KEY, "").await.status, 200);
    let calls = ["bob: 64", "carol: 10", "alice: 64"].map(|who| format!("\"password of {who} characters\""));
    assert_eq!(served.node.calls.lock().unwrap()[..3], calls);
    let audit: AuditPage = served.get("/admin/v1/audit").await.json();
    assert!(!served.get("/admin/v1/audit").await.body.contains("wonderland"));
    assert!(
        audit
            .entries
            .iter()
            .map(|it| &it.entry)
            .any(|entry| entry.action == "user.password" && entry.object == "user alice")
    );
}

#[tokio::test]
async fn quotas_are_set_and_deleted_by_operators_and_audited() {
    let served = served().await;
    let reader = served.key_for("read").await.secret;
    let known: Quotas = served.send("GET", "/admin/v1/quotas", &reader, "").await.json();
    assert_eq!(known.quotas, served.node.known_quotas());
    let operator = served.key_for("operator").await.secret;
    let set =
        r#"{"entity": {"user": null}, "limits": {"consumer_byte_rate": 5.0, "producer_byte_rate": null}}"#;
    assert_eq!(served.send("PATCH", "/admin/v1/quotas", &reader, set).await.status, 403);
    let left: QuotaView = served.send("PATCH", "/admin/v1/quotas", &operator, set).await.json();
    assert_eq!(left.limits, BTreeMap::from([("consumer_byte_rate".to_owned(), 5.0)]));
    let gone = r#"{"entity": {"client-id": "app"}}"#;
    let deleted: QuotaView = served.send("DELETE", "/admin/v1/quotas", &operator, gone).await.json();
    assert_eq!(vec![deleted], known.quotas);
    let unknown = served.send("DELETE", "/admin/v1/quotas", &operator, r#"{"entity": {"user": "x"}}"#).await;
    assert_eq!(unknown.problem().code.as_str(), "unknown_quota");
    let audit: AuditPage = served.get("/admin/v1/audit").await.json();
    let expected_entry = |action: &str, object: &str| {
        audit.entries.iter().map(|it| &it.entry).any(|entry| entry.action == action && entry.object == object)
    };
    assert!(
        expected_entry("quota.set", "default user") && expected_entry("quota.delete", "client-id app"),
        "{audit:?}"
    );
}

#[tokio::test]
async fn what_clients_may_do_is_for_admins_and_each_change_is_in_the_audit_log() {
    let served = served().await;
    let known: Acls = served.get("/admin/v1/acls?principal=User:alice&pattern_type=match").await.json();
    assert_eq!((known.applied, known.acls), (true, vec![entry()]));
    assert!(served.get("/admin/v1/acls?principal=User:bob").await.json::<Acls>().acls.is_empty());
    assert_eq!(served.get("/admin/v1/acls?topic=orders").await.status, 400);
    let CreatedKey { secret, .. } = served.key_for("operator").await;
    assert_eq!(served.send("GET", "/admin/v1/acls", &secret, "").await.status, 403);

    let body = serde_json::json!({ "acls": [entry()] }).to_string();
    assert_eq!(served.post("/admin/v1/acls", &body).await.status, 201);
    let body = r#"{"filters": [{"principal": "User:alice"}], "reason": "she has left"}"#;
    let deleted = served.send("DELETE", "/admin/v1/acls", KEY, body).await;
    assert_eq!(deleted.json::<ChangedAcls>().acls, [entry()]);
    let calls = ["create 1 entries", "select by 1 filters", "delete 1 entries"].map(|it| format!("\"{it}\""));
    assert_eq!(*served.node.calls.lock().unwrap(), calls);
    let audit: AuditPage = served.get("/admin/v1/audit").await.json();
    let about: Vec<_> =
        audit.entries.iter().map(|it| &it.entry).filter(|entry| entry.action.starts_with("acl.")).collect();
    assert_eq!(about.len(), 2);
    assert!(
        about.iter().all(|line| line.object == "topic orders (prefixed): allow User:alice read"),
        "{about:?}"
    );
}
