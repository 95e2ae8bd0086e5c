//! Deletions of records that another node has forwarded.

use chronik_node::data::records::deletion::ForwardedDeletion;
use kafka_protocol::error::ResponseError;

use crate::tests::test_node::{TEST_TIMEOUT, TestNode};

#[tokio::test]
async fn a_forwarded_deletion_returns_the_log_start_or_the_error() {
    let alone = TestNode::start(|config| config.upkeep.retention_check_interval = TEST_TIMEOUT * 360).await;
    let topic = alone.topic("orders", "-1").await;
    alone.append(topic, 1).await;
    let passed_on = async |group, offset| {
        let request = ForwardedDeletion { group, offset, timeout_ms: 10_000 };
        alone.node().records.clone().delete_forwarded(request).await.unwrap().map_err(|(code, _)| code)
    };
    let group = alone.partition(topic).id();
    assert_eq!(passed_on(group, 1).await, Ok(1));
    assert_eq!(passed_on(group, 2).await, Err(ResponseError::OffsetOutOfRange.code()));
    assert_eq!(passed_on(group + 1000, 1).await, Err(ResponseError::NotLeaderOrFollower.code()));
    alone.stop().await;
}
