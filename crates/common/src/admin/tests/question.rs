//! Whom the client asks, and what it makes of the answers.

use chronik_admin_types::v1::{MEMBERS, NODE_HEALTH, STATUS, STORAGE};

use super::*;

#[test]
fn only_plain_addresses_are_admin_urls() {
    assert_eq!("host:1".parse::<AdminUrl>().unwrap().to_string(), "http://host:1");
    assert_eq!("http://[::1]:10001/".parse::<AdminUrl>().unwrap().to_string(), "http://[::1]:10001");
    assert_eq!("https://host:1".parse::<AdminUrl>().unwrap().to_string(), "https://host:1");
    for bad in
        ["ftp://host", "http://host:1/admin", "https://host:1/admin", "http://host:1/?x", "http://", ""]
    {
        assert!(bad.parse::<AdminUrl>().is_err(), "{bad}");
    }
}

fn client(urls: &[String]) -> AdminClient {
    AdminClient::new(urls.iter().map(|url| url.parse().unwrap()).collect(), None).unwrap()
}

#[tokio::test]
async fn an_unhealthy_nodes_health_is_a_valid_response() {
    let reasons = vec![Reason { code: "no_metadata_leader".into(), message: "x".into() }];
    let health = Health { healthy: false, node_id: 2, reasons };
    let node = FakeNode::responding(503, serde_json::to_string(&health).unwrap()).await;
    assert_eq!(client(&[node.url()]).fetch_current(&NODE_HEALTH, [], &[]).await.unwrap(), health);
}

#[tokio::test]
async fn the_node_that_responded_last_is_tried_first() {
    let (down, up) = (FakeNode::refusing(503, "starting").await, FakeNode::serving(&healthy()).await);
    let client = client(&[closed_address().await, down.url(), up.url()]);
    client.fetch_current(&STATUS, [], &[]).await.unwrap();
    client.fetch_current(&STATUS, [], &[]).await.unwrap();
    assert_eq!((down.request_count(), up.request_count()), (1, 2));
}

#[tokio::test]
async fn after_the_last_node_the_first_is_tried() {
    let first = FakeNode::with(vec![Reply::problem(503, "starting"), Reply::ok(&healthy())]).await;
    let second = FakeNode::with(vec![Reply::ok(&healthy()), Reply::HangUp]).await;
    let client = client(&[first.url(), second.url()]);
    client.fetch_current(&STATUS, [], &[]).await.unwrap();
    client.fetch_current(&STATUS, [], &[]).await.unwrap();
    assert_eq!((first.request_count(), second.request_count()), (2, 2));
}

/// The key would be sent along, to wherever the answer points.
#[tokio::test]
async fn a_redirect_is_not_followed() {
    let elsewhere = FakeNode::serving(&healthy()).await;
    let node = FakeNode::with(vec![Reply::Redirect(format!("{}/admin/status", elsewhere.url()))]).await;
    client(&[node.url()]).fetch_current(&STATUS, [], &[]).await.unwrap_err();
    assert_eq!((node.request_count(), elsewhere.request_count()), (1, 0));
}

#[tokio::test]
async fn each_question_has_its_route() {
    let report = StorageReport {
        unsorted_bytes: None,
        node_id: 2,
        disk_bytes: u64::MAX,
        live_bytes: 9,
        files: vec![StorageFile {
            file: "1.wal".into(),
            kind: StorageFileKind::Segment,
            bytes: 64,
            live_bytes: 9,
            pinned_by: vec![PinnedBy { topic: "my-topic".into(), partition: 3, bytes: 9 }],
        }],
    };
    let node = FakeNode::serving(&report).await;
    assert_eq!(client(&[node.url()]).fetch_current(&STORAGE, [], &[]).await.unwrap(), report);
    assert_eq!(node.requests(), ["GET /admin/v1/storage"]);
    let members = Members { cluster_id: None, leader_id: None, members: vec![] };
    let node = FakeNode::serving(&members).await;
    assert_eq!(client(&[node.url()]).fetch_current(&MEMBERS, [], &[]).await.unwrap(), members);
    assert_eq!(node.requests(), ["GET /admin/cluster/members"]);
}

#[tokio::test]
async fn a_starting_node_counts_as_unreachable_and_hides_no_other_error() {
    let starting = FakeNode::refusing(503, "starting").await;
    let error = client(&[starting.url()]).fetch_current(&STATUS, [], &[]).await.unwrap_err();
    assert_eq!((error.is_starting(), error.exit_code()), (true, 3));
    let serving = FakeNode::refusing(503, "no_leader").await;
    for urls in [[starting.url(), serving.url()], [serving.url(), starting.url()]] {
        assert_eq!(client(&urls).fetch_current(&STATUS, [], &[]).await.unwrap_err().exit_code(), 1);
    }
}
