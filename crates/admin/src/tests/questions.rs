//! Read-only routes, and the limits on unauthenticated clients.

use std::io::Read;

use super::*;

#[tokio::test]
async fn health_is_open_and_says_why_not() {
    let served = served().await;
    let response = served.request("GET", "/admin/health", &[]).await;
    assert_eq!((response.status, response.json::<Health>().healthy), (200, true));
    served.node.unhealthy.store(true, Ordering::SeqCst);
    let response = served.request("GET", "/admin/health", &[]).await;
    assert_eq!(response.status, 503);
    assert_eq!(response.json::<Health>().reasons[0].code, "no_metadata_leader");
}

#[tokio::test]
async fn both_headers_carry_the_key() {
    let served = served().await;
    for header in [
        ("X-API-Key", KEY),
        ("Authorization", "Bearer correct-horse"),
        ("authorization", "bearer correct-horse"),
    ] {
        let response = served.request("GET", "/admin/status", &[header]).await;
        assert_eq!((response.status, response.json::<Status>().leader_id), (200, Some(2)), "{header:?}");
    }
}

#[tokio::test]
async fn the_members_need_no_key() {
    let served = served().await;
    for headers in [&[][..], &[("X-API-Key", KEY)]] {
        let response = served.request("GET", "/admin/cluster/members", headers).await;
        assert_eq!(response.json::<Members>().cluster_id.as_deref(), Some("c"));
    }
}

#[tokio::test]
async fn without_the_right_key_nothing_is_revealed() {
    for path in ["/admin/status", "/admin/v1/operations", "/admin/v1/storage"] {
        // One node per case, because a client that fails too often is rate-limited.
        let served = served().await;
        for headers in [
            &[][..],
            &[("X-API-Key", "")],
            &[("X-API-Key", "correct-hors")],
            &[("X-API-Key", "correct-horsf")],
            &[("X-API-Key", "correct-horse!")],
            &[("Authorization", "Bearer ")],
            &[("Authorization", "Basic correct-horse")],
            &[("Authorization", "é")],
            &[("X-API-Key", "wrong"), ("Authorization", "Bearer correct-horse")],
        ] {
            let response = served.request("GET", path, headers).await;
            assert_eq!(
                (response.status, response.problem().code.as_str()),
                (401, "unauthorized"),
                "{headers:?}"
            );
            assert!(response.head.contains("www-authenticate: bearer"));
        }
    }
}

#[tokio::test]
async fn as_long_as_the_key_is_unknown_no_client_gets_in() {
    let served = served().await;
    served.node.forgot_key.store(true, Ordering::SeqCst);
    for headers in [&[][..], &[("X-API-Key", "")], &[("X-API-Key", KEY)]] {
        let response = served.request("GET", "/admin/status", headers).await;
        assert_eq!((response.status, response.problem().code.as_str()), (503, "key_unknown"));
    }
    assert_eq!(served.request("GET", "/admin/health", &[]).await.status, 200);
}

#[tokio::test]
async fn an_unknown_path_gets_the_nearest_route() {
    let served = served().await;
    let response = served.request("GET", "/admin/stauts", &[]).await;
    assert_eq!(response.status, 404);
    let hint = response.problem().hint;
    assert!(hint.starts_with("did you mean /admin/status? the routes are /admin/health, "), "{hint}");
    let response = served.request("GET", "/favicon.ico", &[]).await;
    assert!(response.problem().hint.starts_with("the routes are "));
}

#[tokio::test]
async fn a_wrong_method_gets_the_right_one() {
    let served = served().await;
    for path in ["/admin/health", "/admin/status", "/admin/v1/operations/7"] {
        let response = served.request("POST", path, &[("X-API-Key", KEY), ("content-length", "0")]).await;
        assert_eq!(
            (response.status, response.problem().code.as_str()),
            (405, "method_not_allowed"),
            "{path}"
        );
        assert!(response.head.contains("allow: get, head\r\n"), "{}", response.head);
    }
    for path in ["/admin/add-node", "/admin/remove-node", "/admin/rebalance", "/admin/v1/operations/7/cancel"]
    {
        let response = served.get(path).await;
        assert_eq!((response.status, response.problem().hint.as_str()), (405, "use POST"), "{path}");
        assert!(response.head.contains("allow: post\r\n"), "{}", response.head);
    }
    let response = served.request("HEAD", "/admin/health", &[]).await;
    assert_eq!((response.status, response.body.as_str()), (200, ""));
}

#[tokio::test]
async fn an_endless_head_is_refused() {
    let served = served().await;
    let request = format!("GET /admin/health HTTP/1.1\r\nhost: x\r\nx: {}\r\n\r\n", "a".repeat(100_000));
    assert!([0, 431].contains(&served.raw(request.as_bytes()).await.status));
    assert_eq!(served.raw(b"\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03 TLS \r\n\r\n").await.status, 400);
    assert_eq!(served.request("GET", "/admin/health", &[]).await.status, 200);
}

#[tokio::test]
async fn an_unexpected_body_is_not_waited_for() {
    let served = served().await;
    let response = served.request("GET", "/admin/health", &[("content-length", "99999999999")]).await;
    assert_eq!(response.status, 200);
}

#[tokio::test]
async fn who_sends_nothing_is_cut_off_and_lets_others_in() {
    let head = Duration::from_millis(500);
    let served = served_within(Limits { connections: 2, head, connection: PATIENCE }).await;
    let mut silent = [
        TcpStream::connect(served.address).await.unwrap(),
        TcpStream::connect(served.address).await.unwrap(),
    ];
    // Both places are taken.
    let response = timeout(PATIENCE, served.request("GET", "/admin/health", &[])).await.unwrap();
    assert_eq!(response.status, 200);
    for stream in &mut silent {
        timeout(PATIENCE, stream.read_to_end(&mut Vec::new())).await.unwrap().unwrap();
    }
}

#[tokio::test]
async fn a_connection_that_takes_too_long_is_dropped() {
    let served =
        served_within(Limits { connections: 2, head: PATIENCE, connection: Duration::from_millis(50) }).await;
    let mut slow = TcpStream::connect(served.address).await.unwrap();
    slow.write_all(b"GET /admin/hea").await.unwrap();
    assert_eq!(timeout(PATIENCE, slow.read_to_end(&mut Vec::new())).await.unwrap().unwrap(), 0);
}

/// No connection times out here: only a new connection causes an eviction.
#[tokio::test]
async fn idle_connections_make_room_however_often_somebody_connects() {
    let served = served_within(Limits { connections: 4, head: PATIENCE, connection: PATIENCE }).await;
    let mut idle = Vec::new();
    for _ in 0..5 {
        for _ in 0..8 {
            idle.push(TcpStream::connect(served.address).await.unwrap());
        }
        let response = timeout(PATIENCE, served.get("/admin/status")).await.unwrap();
        assert_eq!(response.status, 200);
    }
}

#[tokio::test]
async fn a_connection_with_a_valid_key_is_never_evicted() {
    let served = served_within(Limits { connections: 2, head: PATIENCE, connection: PATIENCE }).await;
    served.node.hangs.store(true, Ordering::SeqCst);
    let mut operator = TcpStream::connect(served.address).await.unwrap();
    let request =
        format!("POST /admin/rebalance HTTP/1.1\r\nhost: x\r\nx-api-key: {KEY}\r\ncontent-length: 0\r\n\r\n");
    operator.write_all(request.as_bytes()).await.unwrap();
    until(|| !served.node.calls.lock().unwrap().is_empty()).await;
    for _ in 0..8 {
        assert_eq!(served.request("GET", "/admin/health", &[]).await.status, 200);
    }
    let still_waits = operator.into_std().unwrap().read(&mut [0]).unwrap_err();
    assert_eq!(still_waits.kind(), std::io::ErrorKind::WouldBlock);
}

#[tokio::test]
async fn after_the_stop_the_port_is_closed() {
    let served = served().await;
    assert_eq!(served.request("GET", "/admin/health", &[]).await.status, 200);
    served.stop.cancel();
    let gone = async {
        while TcpStream::connect(served.address).await.is_ok() {
            tokio::task::yield_now().await;
        }
    };
    timeout(PATIENCE, gone).await.unwrap();
}

#[tokio::test]
async fn metrics_are_open_and_in_openmetrics_text() {
    let response = served().await.request("GET", "/metrics", &[]).await;
    assert_eq!(response.status, 200);
    assert!(response.head.contains("content-type: application/openmetrics-text; version=1.0.0"));
    let first = "# HELP chronik_cluster_nodes Registered nodes\n# TYPE chronik_cluster_nodes gauge\n\
                 chronik_cluster_nodes 3\n";
    assert!(response.body.starts_with(first) && response.body.ends_with("\n# EOF\n"), "{}", response.body);
}

#[tokio::test]
async fn operations_and_storage_have_numbers_as_numbers() {
    let served = served().await;
    let list = served.get("/admin/v1/operations").await;
    assert_eq!(list.json::<Operations>().operations, [operation(OperationKind::Rebalance)]);
    let json: serde_json::Value = served.get("/admin/v1/operations/7").await.json();
    assert_eq!((&json["operation_id"], &json["kind"]), (&7.into(), &"rebalance".into()));
    assert_eq!((&json["state"], &json["bytes_total"]), (&"planning".into(), &(1_u64 << 60).into()));
    let json: serde_json::Value = served.get("/admin/v1/storage").await.json();
    assert_eq!(json["disk_bytes"], 1_u64 << 60);
    assert_eq!((&json["files"][0]["kind"], &json["files"][0]["bytes"]), (&"wal".into(), &64.into()));
}

#[tokio::test]
async fn an_operation_that_is_not_there_is_not_found_and_no_number_is_invalid() {
    let served = served().await;
    assert_eq!(served.get("/admin/v1/operations/9").await.status, 404);
    for id in ["x", "-1", "18446744073709551616", "%20"] {
        let response = served.get(&format!("/admin/v1/operations/{id}")).await;
        assert_eq!((response.status, response.problem().code.as_str()), (400, "invalid_request"), "{id}");
        assert_eq!(response.problem().hint, "see chronikctl operation list");
    }
}
