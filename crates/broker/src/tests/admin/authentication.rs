//! How a request shows its key, and what a client gets without a valid one.

use serde_json::json;

use super::{ACLS, KEY, Served};

#[tokio::test]
async fn both_headers_carry_the_key() {
    let served = Served::start("").await;
    let (upper, lower) = (format!("Bearer {KEY}"), format!("bearer {KEY}"));
    for header in [("X-API-Key", KEY), ("Authorization", &upper), ("authorization", &lower)] {
        let response = served.request("GET", "/admin/status", &[header], "").await;
        assert_eq!((response.status, &response.json()["leader_id"]), (200, &json!(1)), "{header:?}");
    }
}

#[tokio::test]
async fn health_and_the_members_need_no_key() {
    let served = Served::start("").await;
    for headers in [&[][..], &[("X-API-Key", KEY)]] {
        let members = served.request("GET", "/admin/cluster/members", headers, "").await.json();
        assert_eq!(members["cluster_id"], served.node().image().cluster_id().unwrap());
        let health = served.request("GET", "/admin/health", headers, "").await;
        assert_eq!((health.status, &health.json()["healthy"]), (200, &json!(true)));
    }
}

#[tokio::test]
async fn without_the_right_key_nothing_is_revealed() {
    let (short, basic, bearer) = (&KEY[..KEY.len() - 1], format!("Basic {KEY}"), format!("Bearer {KEY}"));
    let (other, long) = (format!("{short}z"), format!("{KEY}!"));
    for path in ["/admin/status", "/admin/v1/operations", "/admin/v1/storage"] {
        // One node per case, because a client that fails too often is rate-limited.
        let served = Served::start("").await;
        for headers in [
            &[][..],
            &[("X-API-Key", "")],
            &[("X-API-Key", short)],
            &[("X-API-Key", &other)],
            &[("X-API-Key", &long)],
            &[("Authorization", "Bearer ")],
            &[("Authorization", &basic)],
            &[("Authorization", "é")],
            &[("X-API-Key", "wrong"), ("Authorization", &bearer)],
        ] {
            let response = served.request("GET", path, headers, "").await;
            assert_eq!(response.status, 401, "{headers:?}");
            response.assert_problem(401, "unauthorized");
            assert!(response.head.contains("www-authenticate: bearer"));
        }
    }
}

#[tokio::test]
async fn no_header_passes_for_a_forwarded_request() {
    let served = Served::start("").await;
    for header in ["forwarded", "x-forwarded", "x-chronik-served-by", "principal"] {
        let response = served.request("GET", "/admin/status", &[(header, "bootstrap")], "").await;
        assert_eq!(response.status, 401, "{header}");
    }
}

#[tokio::test]
async fn a_client_that_fails_too_often_has_to_wait_and_a_valid_key_never_does() {
    let served = Served::start("").await;
    let mut response = served.send_as("wrong-key", "GET", "/admin/status", "").await;
    for _ in 0..1_000 {
        if response.status == 401 {
            response = served.send_as("wrong-key", "GET", "/admin/status", "").await;
        }
    }
    response.assert_problem(429, "too_many_failures");
    assert_eq!(response.header("retry-after"), Some("1"));
    assert_eq!(served.get("/admin/status").await.status, 200);
}

#[tokio::test]
async fn the_metrics_are_open_and_with_acls_reject_a_wrong_key() {
    for (settings, with_wrong_key) in [("", 200), (ACLS, 401)] {
        let served = Served::start(settings).await;
        let response = served.request("GET", "/metrics", &[], "").await;
        assert_eq!(response.status, 200);
        assert!(response.head.contains("content-type: application/openmetrics-text; version=1.0.0"));
        let first = "# HELP chronik_cluster_nodes Registered nodes\n# TYPE chronik_cluster_nodes gauge\n\
                     chronik_cluster_nodes 1\n";
        assert!(
            response.body.starts_with(first) && response.body.ends_with("\n# EOF\n"),
            "{}",
            response.body
        );
        let wrong = served.request("GET", "/metrics", &[("Authorization", "Bearer wrong")], "").await;
        assert_eq!(wrong.status, with_wrong_key);
    }
}

#[tokio::test]
async fn protected_metrics_need_a_key_and_probes_do_not() {
    let served = Served::start("metrics_require_key = true").await;
    for method in ["GET", "HEAD"] {
        assert_eq!(served.request(method, "/metrics", &[], "").await.status, 401);
    }
    let bearer = format!("Bearer {}", served.key_for("read").await.secret);
    let response = served.request("GET", "/metrics", &[("Authorization", &bearer)], "").await;
    assert!(response.body.contains("chronik_cluster_nodes"), "{}", response.body);
    assert_eq!(served.request("GET", "/admin/live", &[], "").await.status, 200);
}
