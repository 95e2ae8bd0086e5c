//! Which keys may use which routes.

use chronik_admin_types::v1::{Access, AclRule};
use serde_json::json;

use super::documented::{Documented, documented};
use super::{ACLS, Served, texts};

/// The role or right of each method and path.
const RIGHTS: &str = include_str!("../../../../admin/src/tests/rights.txt");

fn pinned_right(Documented { method, template, .. }: &Documented) -> &'static str {
    let mut lines = RIGHTS.lines().map(|line| line.split_whitespace().collect::<Vec<_>>());
    lines.find(|words| words[1] == *method && words[2] == template).expect(template)[0]
}

/// The path of a request. An unknown parameter ends a stream at once, after authorization.
fn finite_path(operation: &Documented) -> String {
    format!("{}{}", operation.path, if operation.is_stream() { "?nonsense=1" } else { "" })
}

#[tokio::test]
async fn a_key_is_denied_exactly_the_routes_whose_right_it_lacks() {
    let served = Served::start_with_orders("").await;
    let operations = documented(&served).await;
    assert_eq!(operations.len(), RIGHTS.lines().count());
    let keys: [(&str, &[&str], &[&str]); 5] = [
        ("read", &[], &["operator", "admin", "records:read", "records:write"]),
        ("read", &["records:read"], &["operator", "admin", "records:write"]),
        ("read", &["records:write"], &["operator", "admin", "records:read"]),
        ("operator", &[], &["admin", "records:read", "records:write"]),
        ("admin", &[], &[]),
    ];
    for (role, allow, lacks) in keys {
        let key = served.create_key(json!({ "name": "n", "role": role, "allow": allow })).await.secret;
        for operation in &operations {
            let (method, path, right) = (operation.method, finite_path(operation), pinned_right(operation));
            let response = served.send_as(&key, method, &path, &operation.body).await;
            let context = format!("{role} {allow:?}: {method} {path} returns {}", response.status);
            assert_ne!(response.status, 401, "{context}");
            // The service reads the letters on behalf of the caller.
            let lacks_letters = path.ends_with("/redeliver-letters") && lacks.contains(&"records:read");
            assert_eq!(response.status == 403, lacks.contains(&right) || lacks_letters, "{context}");
            if lacks.contains(&right) {
                let detail = response.assert_problem(403, "forbidden").detail;
                let kind = if right.contains(':') { "right" } else { "role" };
                assert!(detail.starts_with(&format!("this request requires the {kind} ")), "{detail}");
            }
        }
    }
}

#[tokio::test]
async fn a_wrong_key_opens_no_route_that_needs_one() {
    let served = Served::start_with_orders("").await;
    for operation in documented(&served).await.iter().filter(|it| pinned_right(it) != "none") {
        let status =
            served.send_as("wrong", operation.method, &finite_path(operation), &operation.body).await.status;
        assert!([401, 429].contains(&status), "{} {} returns {status}", operation.method, operation.path);
    }
    assert_eq!(texts(&served.audit().await, "action"), ["topic.create"]);
}

#[tokio::test]
async fn an_unsupported_method_is_reported_only_to_a_key_that_could_use_it() {
    let served = Served::start("").await;
    let keys =
        [served.key_for("read").await, served.key_for("operator").await, served.key_for("admin").await];
    for (method, path, statuses) in [
        ("GET", "/admin/rebalance", [405, 405, 405]),
        ("PUT", "/admin/v1/links", [403, 405, 405]),
        ("GET", "/admin/v1/keys/k1", [403, 403, 405]),
        ("GET", "/admin/v1/topics/orders/records/read", [403, 403, 405]),
    ] {
        for (key, status) in keys.iter().zip(statuses) {
            assert_eq!(served.send_as(&key.secret, method, path, "").await.status, status, "{method} {path}");
        }
    }
}

#[tokio::test]
async fn records_need_a_right_and_internal_topics_the_role_admin() {
    const READ: &str = r#"{"partition": 0, "offset": 0}"#;
    const WRITE: &str = r#"{"partition": 0, "records": [{"value": "v"}]}"#;
    let served = Served::start_with_orders("").await;
    let cases: [(&str, &[&str], _, _, _); 6] = [
        ("read", &[], 403, 403, 403),
        ("operator", &[], 403, 403, 403),
        ("read", &["records:read"], 200, 403, 403),
        ("read", &["records:write"], 403, 200, 403),
        ("operator", &["records:read", "records:write"], 200, 200, 403),
        ("admin", &[], 200, 200, 200),
    ];
    for (role, allow, reads, writes, reads_internal) in cases {
        let key = served.create_key(json!({ "name": "n", "role": role, "allow": allow })).await.secret;
        for (path, body, expected) in [
            ("orders/records/offsets", "", reads),
            ("orders/records/read", READ, reads),
            ("orders/records/partitioning", "", writes),
            ("orders/records/producer", "", writes),
            ("orders/records/write", WRITE, writes),
            ("orders/records/batches", &format!(r#"{{"batches": [{WRITE}]}}"#), writes),
            ("__cluster_history/records/offsets", "", reads_internal),
            ("%5F_cluster_history/records/read", READ, reads_internal),
        ] {
            let response = served.send_as(&key, "POST", &format!("/admin/v1/topics/{path}"), body).await;
            assert_eq!(response.status, expected, "{role} {allow:?} {path}: {}", response.body);
        }
    }
    let listed = served.see("/admin/v1/keys").await;
    let keys = listed["keys"].as_array().unwrap().iter();
    let mut rights: Vec<_> = keys.map(|key| key["allow"].as_array().map_or(0, Vec::len)).collect();
    rights.sort_unstable();
    assert_eq!(rights, [0, 0, 1, 1, 2, 2, 2]);
}

/// The tests in `tests/cluster` cover what a bound caller sees of the other routes.
#[tokio::test]
async fn a_route_without_an_acl_rule_is_closed_to_a_bound_caller() {
    let served = Served::start_with_orders(ACLS).await;
    let (key, operations) = (served.bound_key().await.secret, documented(&served).await);
    let declarations = chronik_admin::declarations();
    for declared in
        declarations.iter().filter(|it| it.acl_rule == AclRule::Denied && it.access != Access::Open)
    {
        let is_declared = |it: &&Documented| {
            it.template == declared.path && it.method.eq_ignore_ascii_case(declared.method.name())
        };
        let Documented { method, path, body, .. } = operations.iter().find(is_declared).unwrap();
        let problem = served.send_as(&key, method, path, body).await.problem();
        assert_eq!(problem.code.as_str(), "unbound_key_required", "{method} {path}");
    }
    assert_eq!(texts(&served.audit().await, "action"), ["key.create", "topic.create"]);
}
