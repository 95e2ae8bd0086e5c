//! Topics of a node that runs alone.

use std::sync::Arc;
use std::time::Duration;

use kafka_protocol::error::ResponseError;

use crate::Host;
use crate::tests::test_node::{TEST_TIMEOUT, TestNode};
use chronik_kafka::backend::{Identity, TopicRef};
use chronik_metadata::Command;
use chronik_wal::disk::MemoryDisk;

#[tokio::test]
async fn a_deleted_topic_comes_back_on_purpose_and_not_by_itself() {
    let alone = TestNode::start(|_| {}).await;
    let node = alone.node();
    let by = Identity { principal: "User:shop".into(), host: "10.0.0.9".into() };
    let auto_create = async |topic: &str| node.topics.auto_create_topics(&by, vec![topic.to_owned()]).await;
    assert_eq!(auto_create("orders").await, [Ok(())]);
    node.topics.delete_for_client(TopicRef::Name("orders".into()), TEST_TIMEOUT).await.unwrap();
    assert_eq!(auto_create("orders").await, [Err(ResponseError::UnknownTopicOrPartition)]);
    assert_eq!(auto_create("payments").await, [Ok(())], "nobody has deleted it");
    alone.topic("orders", "-1").await;
    assert!(node.context.metadata.image().topic("orders").is_some());
    alone.stop().await;
}

#[tokio::test(start_paused = true)]
async fn a_deleted_topic_comes_back_by_itself_after_ten_minutes() {
    let alone = TestNode::start_in(Host::simulated(MemoryDisk::default(), 1), |_| {}).await;
    let topics = &alone.node().topics;
    let by = Identity { principal: "User:shop".into(), host: "10.0.0.9".into() };
    let auto_create = async || topics.auto_create_topics(&by, vec!["orders".to_owned()]).await;
    assert_eq!(auto_create().await, [Ok(())]);
    topics.delete_for_client(TopicRef::Name("orders".into()), TEST_TIMEOUT).await.unwrap();
    tokio::time::sleep(Duration::from_mins(9)).await;
    assert_eq!(auto_create().await, [Err(ResponseError::UnknownTopicOrPartition)]);
    tokio::time::sleep(Duration::from_mins(1)).await;
    assert_eq!(auto_create().await, [Ok(())]);
    alone.stop().await;
}

#[tokio::test(start_paused = true)]
async fn the_view_of_a_topic_outlasts_the_changes_of_others_but_not_its_own() {
    let alone = TestNode::start_in(Host::simulated(MemoryDisk::default(), 1), |_| {}).await;
    let (topics, metadata) = (&alone.node().topics, &alone.node().context.metadata);
    let (orders, other) = (alone.topic("orders", "-1").await, alone.topic("other", "-1").await);
    // The elections of all topics end meanwhile.
    tokio::time::sleep(Duration::from_secs(20)).await;
    let view = || topics.topic_info(metadata.image().topic("orders").unwrap());
    let before = view();
    let changes = [("retention.ms".to_owned(), Some("1000".to_owned()))].into();
    metadata.propose(Command::AlterTopicConfig { topic: other, changes }, TEST_TIMEOUT).await.unwrap();
    assert!(Arc::ptr_eq(&before, &view()));
    let grow = Command::CreatePartitions { topic: orders, total: 2, replicas: None, unavailable: [].into() };
    metadata.propose(grow, TEST_TIMEOUT).await.unwrap();
    assert_eq!(view().partitions.len(), 2);
    alone.stop().await;
}
