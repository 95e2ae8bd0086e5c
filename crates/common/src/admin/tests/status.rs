//! `status`: whom it asks, with which key, and with which exit code it ends.

use super::*;

/// `status` of the nodes at these addresses.
async fn status(urls: &[String]) -> Result<Report, CommandError> {
    run(&format!("status{}", admin(urls)), &FakeConsole::log()).await
}

/// A node that responds to a few runs of `status`, and has no route for the fault tolerance.
async fn healthy_node() -> FakeNode {
    let health = serde_json::json!({ "verdict": "healthy", "node_id": 1, "findings": [] });
    let run = |_| [Reply::ok(&healthy()), Reply::problem(404, "not_found"), Reply::ok(&health)];
    FakeNode::with((0..5).flat_map(run).collect()).await
}

async fn status_with(arguments: &str, environment: &Environment) -> Result<Report, CommandError> {
    run_with(&format!("status {arguments}"), environment, &FakeConsole::log()).await
}

#[tokio::test]
async fn the_next_node_is_tried_when_one_is_gone_or_not_ready() {
    let starting = FakeNode::refusing(503, "starting").await;
    let loss = serde_json::json!({ "count": 1, "limited_by_metadata": true, "limiting_topics": [], "limiting_topics_total": 0 });
    let tolerance = Reply::ok(&serde_json::json!({ "nodes": loss }));
    let health = Reply::ok(&serde_json::json!({ "verdict": "healthy", "node_id": 1, "findings": [] }));
    let good = FakeNode::with(vec![Reply::ok(&healthy()), tolerance, health]).await;
    let report = status(&[closed_address().await, starting.url(), good.url()]).await.unwrap();
    let text = render_status(&healthy(), &[], None) + "\nFault Tolerance: 1 node, limited by the metadata\n";
    assert_eq!(report, Report { text, exit_code: 0 });
    assert_eq!((starting.request_count(), good.request_count()), (1, 3));
    assert!(good.last_request().contains("x-api-key: correct-horse\r\n"));
}

#[tokio::test]
async fn an_unhealthy_cluster_is_shown_and_exits_with_10() {
    let finding = serde_json::json!({
        "code": "wal_volume_failed", "severity": "critical", "message": "", "count": 1, "objects": ["node 3"]
    });
    let health =
        Reply::ok(&serde_json::json!({ "verdict": "critical", "node_id": 1, "findings": [finding] }));
    let absent = || Reply::problem(404, "not_found");
    let node = FakeNode::with(vec![Reply::ok(&wounded()), absent(), absent(), health]).await;
    let report = status(&[node.url()]).await.unwrap();
    let fault = "\nWarning: health reports wal_volume_failed for node 3.\n";
    let next = format!("{fault}\nFor causes and remedies:\n  chronikctl health --admin {}\n", node.url());
    assert_eq!(report, Report { text: render_status(&wounded(), &[], None) + &next, exit_code: 10 });
}

#[tokio::test]
async fn a_failed_or_unknown_volume_exits_with_10_also_in_json() {
    let finding = serde_json::json!({
        "code": "volume_failed", "severity": "critical", "message": "", "count": 1, "objects": ["node 3"]
    });
    let failed =
        Reply::ok(&serde_json::json!({ "verdict": "critical", "node_id": 1, "findings": [finding] }));
    let absent = || Reply::problem(404, "not_found");
    for (health, field) in [(failed, "node_faults"), (absent(), "node_faults_error")] {
        let node = FakeNode::with(vec![Reply::ok(&healthy()), absent(), health]).await;
        let report = status_with(&format!("-o json --admin {}", node.url()), &environment()).await.unwrap();
        assert!(report.exit_code == 10 && report.text.contains(&format!("\"{field}\":")), "{report:?}");
    }
}

#[tokio::test]
async fn replicas_that_are_behind_are_reported_with_how_much_they_lack() {
    let behind = serde_json::json!({ "total": 2, "partitions": [{
        "topic": "my-topic", "partition": 1, "state": "under_replicated", "leader": 2, "replicas": [2, 3, 1], "isr": [2, 1],
        "min_isr": 2, "max_lag_ms": 12_345,
        "raft": {
            "name": "my-topic-1", "group": "7", "term": "3", "leader": 2, "first_index": "1", "last_index": "2000",
            "applied_index": "2000",
            "followers": [
                { "node_id": 1, "votes": true, "trails_by": "0", "trails_by_bytes": "0" },
                { "node_id": 3, "votes": true, "match_index": "766", "trails_by": "1234", "trails_by_bytes": "2097152" },
            ],
        },
    }, {
        "topic": "my-topic", "partition": 2, "state": "leaderless", "leader": null, "replicas": [3], "isr": [], "min_isr": 1,
    }]});
    let node = FakeNode::with(vec![Reply::ok(&wounded()), Reply::ok(&behind)]).await;
    let report = status(&[node.url()]).await.unwrap();
    let lag = "\nReplication Lag:\n  my-topic-1: node 3 is behind by 1,234 entries, 2.0 MiB, for 12 s\n\n\
               Fault Tolerance: unknown\n\nProblems:\n";
    assert!(report.text.contains(lag), "{}", report.text);
}

#[tokio::test]
async fn json_comes_in_an_envelope() {
    let node = FakeNode::serving(&healthy()).await;
    let report = status_with(&format!("-o json --admin {}", node.url()), &environment()).await.unwrap();
    let envelope: Envelope<Status> = serde_json::from_str(&report.text).unwrap();
    assert_eq!((envelope.kind.as_str(), envelope.version, envelope.body), ("ClusterStatus", 2, healthy()));
}

#[tokio::test]
async fn a_wrong_key_is_not_tried_on_the_other_nodes() {
    let (strict, other) =
        (FakeNode::refusing(401, "unauthorized").await, FakeNode::serving(&healthy()).await);
    let error = status(&[strict.url(), other.url()]).await.unwrap_err();
    assert_eq!(error.exit_code(), 4);
    assert_eq!(
        error.to_string(),
        format!("{} does not accept the admin API key: the detail; the hint", strict.url())
    );
    assert_eq!(other.request_count(), 0);
}

#[tokio::test]
async fn an_unreachable_cluster_exits_with_3_and_names_every_node_tried() {
    let (one, two) = (closed_address().await, closed_address().await);
    let error = status(&[one.clone(), two.clone()]).await.unwrap_err();
    assert_eq!(error.exit_code(), 3);
    assert!(error.to_string().contains(&one) && error.to_string().contains(&two), "{error}");
    assert!(error.to_string().contains("Connection refused"), "{error}");
}

#[tokio::test]
async fn something_else_on_the_port_is_reported_as_such() {
    let node = FakeNode::responding(200, "<html>").await;
    let error = status(&[node.url()]).await.unwrap_err();
    assert_eq!(error.exit_code(), 1);
    assert!(error.to_string().contains("invalid response"), "{error}");
}

#[tokio::test]
async fn without_a_key_no_request_is_sent() {
    let node = FakeNode::serving(&healthy()).await;
    let error = status_with(&format!("--admin {}", node.url()), &Environment::default()).await.unwrap_err();
    assert_eq!(error.exit_code(), 4);
    assert_eq!(
        error.to_string(),
        "there is no admin API key; set CHRONIK_ADMIN_API_KEY or pass --api-key-file"
    );
    assert_eq!(node.request_count(), 0);
}

#[tokio::test]
async fn the_key_and_the_nodes_are_found_through_the_configuration() {
    let node = healthy_node().await;
    let dir = tempfile::tempdir().unwrap();
    let config = dir.path().join("node.toml");
    let text = format!("data_dir = {:?}\n[advertise]\nadmin = \"{}\"\n", dir.path(), node.address());
    std::fs::write(&config, text).unwrap();
    let arguments = format!("--config {}", config.display());

    let error = status_with(&arguments, &Environment::default()).await.unwrap_err();
    assert_eq!(error.exit_code(), 4, "{error}");
    assert!(error.to_string().contains("admin.key"), "{error}");

    std::fs::write(dir.path().join(ADMIN_KEY_FILE), "from-the-data-directory\n").unwrap();
    assert_eq!(status_with(&arguments, &Environment::default()).await.unwrap().exit_code, 0);
    assert!(node.last_request().contains("x-api-key: from-the-data-directory\r\n"));
}

#[tokio::test]
async fn a_node_that_is_named_gets_the_key_of_the_configuration_that_is_named() {
    let node = healthy_node().await;
    let dir = tempfile::tempdir().unwrap();
    let config = dir.path().join("node.toml").display().to_string();
    std::fs::write(&config, format!("data_dir = {:?}\n", dir.path())).unwrap();
    std::fs::write(dir.path().join(ADMIN_KEY_FILE), "from-the-data-directory\n").unwrap();

    let admin = format!("--admin {}", node.url());
    let variable = [("CHRONIK_CONFIG", config.as_str())].into_iter().collect();
    for (arguments, environment) in
        [(format!("{admin} --config {config}"), Environment::default()), (admin.clone(), variable)]
    {
        assert_eq!(status_with(&arguments, &environment).await.unwrap().exit_code, 0, "{arguments}");
        assert!(node.last_request().contains("x-api-key: from-the-data-directory\r\n"), "{arguments}");
    }
}

#[tokio::test]
async fn a_key_file_is_a_flag_and_beats_the_environment() {
    let node = healthy_node().await;
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(file.path(), "from-the-file\n").unwrap();
    let arguments = format!("--admin {} --api-key-file {}", node.url(), file.path().display());
    status_with(&arguments, &environment()).await.unwrap();
    assert!(node.last_request().contains("x-api-key: from-the-file\r\n"));
}

#[tokio::test]
async fn usage_mistakes_exit_with_2() {
    assert_eq!(status_with("--config /nowhere", &environment()).await.unwrap_err().exit_code(), 2);
    assert_eq!(status(&["ftp://a:1".into()]).await.unwrap_err().exit_code(), 2);
}

#[tokio::test]
async fn the_variable_may_name_several_nodes() {
    let node = healthy_node().await;
    let urls = format!("{}, {}", closed_address().await, node.url());
    let variables = [("CHRONIK_ADMIN_URL", urls.as_str()), ("CHRONIK_ADMIN_API_KEY", "correct-horse")];
    let console = FakeConsole::log();
    let report = run_with("status", &variables.into_iter().collect(), &console).await.unwrap();
    assert_eq!(report.exit_code, 0);
}
