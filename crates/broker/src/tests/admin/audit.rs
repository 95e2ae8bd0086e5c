//! What changes and rejected requests leave in the audit log and in the node's log.

use std::io;
use std::sync::LazyLock;

use chronik_admin_types::v1::CreatedKey;
use parking_lot::Mutex;
use serde_json::json;
use tokio::time::timeout;

use super::served::reserve_ports;
use super::{KEY, Served, TIMEOUT, texts, until};

/// What this process logs. It has the lines of all tests, so each test searches for its own.
static TEXT: Mutex<String> = Mutex::new(String::new());

/// A subscriber for one thread would miss lines: the first thread that reaches a line decides for all of them whether
/// it is of interest.
static LOG: LazyLock<Log> = LazyLock::new(|| {
    let lines = tracing_subscriber::fmt().without_time().with_target(false).with_ansi(false);
    tracing::subscriber::set_global_default(lines.with_writer(|| Log(&TEXT)).finish()).unwrap();
    Log(&TEXT)
});

struct Log(&'static Mutex<String>);

impl io::Write for Log {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.lock().push_str(&String::from_utf8_lossy(bytes));
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl Log {
    /// The lines in which a text occurs.
    fn lines(&self, text: &str) -> Vec<String> {
        self.0.lock().lines().filter(|line| line.contains(text)).map(str::to_owned).collect()
    }
}

#[tokio::test]
async fn the_audit_log_records_who_did_what() {
    let served = Served::start("").await;
    let operator = served.key_for("operator").await;
    for body in [r#"{"node_id": 9, "reason": "its disk is full"}"#, r#"{"node_id": 9, "dry_run": true}"#] {
        served.send_as(&operator.secret, "POST", "/admin/remove-node", body).await;
    }
    let operation = served.post("/admin/rebalance", "").await.json()["operation_id"].as_u64().unwrap();
    let page = served.see("/admin/v1/audit?limit=2").await;
    let entries = &page["entries"];
    assert_eq!(texts(entries, "key_id"), ["bootstrap", operator.id.as_str()]);
    assert_eq!(texts(entries, "action"), ["rebalance", "remove-node"]);
    assert_eq!(texts(entries, "result"), ["ok", "unknown_node"]);
    assert_eq!(texts(entries, "reason"), ["", "its disk is full"]);
    assert_eq!([0, 1].map(|index| entries[index]["operation_id"].as_u64()), [Some(operation), None]);
    assert_eq!((&entries[1]["dry_run"], &page["missing_nodes"]), (&json!(false), &json!([])));

    assert_eq!(texts(&served.see("/admin/v1/audit?object=node%209").await["entries"], "object"), ["node 9"]);
    assert_eq!(served.see("/admin/v1/audit?since_ms=99999999999999").await["entries"], json!([]));
    served.get("/admin/v1/audit?limt=2").await.assert_problem(400, "invalid_request");
}

#[tokio::test]
async fn the_audit_entry_of_a_node_setting_has_its_scope_and_values() {
    const NAME: &str = "replica_move_rate";
    let served = Served::start("").await;
    for (node, value, action, object, changed) in [
        (None, Some("2000000"), "config.set", "all nodes", json!({ "name": NAME, "new": "2000000" })),
        (Some(1), Some("1000000"), "config.set", "node 1", json!({ "name": NAME, "new": "1000000" })),
        (Some(1), None, "config.unset", "node 1", json!({ "name": NAME, "old": "1000000" })),
    ] {
        let request = json!({ "node_id": node, "settings": { NAME: value } });
        assert_eq!(served.send("PATCH", "/admin/v1/settings", &request.to_string()).await.status, 200);
        let entry = served.audit().await[0].take();
        assert_eq!(
            json!([entry["action"], entry["object"], entry["values"]]),
            json!([action, object, [changed]])
        );
    }
}

#[tokio::test]
async fn every_change_is_logged_with_its_reason_and_result() {
    let log = &*LOG;
    let served = Served::start("").await;
    for topic in ["log-a", "log-b"] {
        served.post("/admin/v1/topics", &json!({ "topic": topic }).to_string()).await;
    }
    let address = served.closed_address();
    let add = json!({ "node_id": 174, "kafka_addr": address, "wal_addr": address, "raft_addr": address });
    for (path, body, line) in [
        (
            "/admin/remove-node",
            r#"{"node_id": 9, "force": true, "reason": "its disk\nis full"}"#,
            r#"action="remove-node" object="node 9 by force" dry_run=false reason="its disk\nis full" result="unknown_node""#,
        ),
        (
            "/admin/rebalance",
            r#"{"topics": ["log-a", "log-b"], "dry_run": true}"#,
            r#"action="rebalance" object="topics log-a, log-b" dry_run=true reason="" result="ok""#,
        ),
        (
            "/admin/v1/operations/771/cancel",
            "",
            r#"action="cancel" object="operation 771" dry_run=false reason="" result="unknown_operation""#,
        ),
        (
            "/admin/add-node",
            &add.to_string(),
            r#"action="add-node" object="node 174" dry_run=false reason="" result="ok""#,
        ),
    ] {
        served.post(path, body).await;
        assert_eq!(log.lines(line), [format!(r#" INFO audit {line} key="bootstrap" host="127.0.0.1""#)]);
    }
}

#[tokio::test]
async fn a_change_whose_caller_went_away_leaves_its_line_too() {
    let log = &*LOG;
    let served = Served::start("").await;
    // The creation of a link waits for its source, which never responds.
    let [source] = reserve_ports().map(|socket| socket.listen(8).unwrap());
    let connection = json!({ "bootstrap": [source.local_addr().unwrap().to_string()] });
    let request = json!({ "name": "silent", "connection": connection, "topics": ["orders"] }).to_string();
    let caller = served.begin("POST", "/admin/v1/links", &[("x-api-key", KEY)], &request).await;
    let _waiting = timeout(TIMEOUT, source.accept()).await.unwrap().unwrap();
    drop(caller);
    let line = r#"object="link silent" dry_run=false reason="" result="abandoned""#;
    until("the change is logged", async || !log.lines(line).is_empty()).await;
}

#[tokio::test]
async fn a_rejected_request_is_counted_and_leaves_a_line_without_the_secret() {
    let log = &*LOG;
    let served = Served::start("").await;
    let CreatedKey { id, secret, .. } = served.key_for("read").await;
    let guessed = format!("{id}.guessed");
    for (key, path) in [
        (secret.as_str(), "/admin/v1/keys?why=1"),
        (&guessed, "/admin/status"),
        ("hunter2.hunter2", "/admin/v1/topics/refused%0A"),
    ] {
        served.send_as(key, "GET", path, "").await;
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
    let metrics = served.request("GET", "/metrics", &[], "").await.body;
    for (status, count) in [(401, 2), (403, 1), (429, 0)] {
        let line = format!("chronik_admin_requests_refused_total{{status=\"{status}\"}} {count}\n");
        assert!(metrics.contains(&line), "{metrics}");
    }
}
