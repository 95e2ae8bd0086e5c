//! Purges of the metadata log.

use std::collections::HashMap;
use std::time::Duration;

use bytes::Bytes;
use chronik_maintenance::purge::{Due, conclude};
use chronik_raft::METADATA_GROUP;

use crate::tests::test_node::{TEST_TIMEOUT, TestNode};

#[tokio::test]
async fn a_corrupt_metadata_entry_is_purged_although_nothing_is_written() {
    let node = TestNode::start(|_| {}).await;
    let context = &node.node().context;
    let log = context.groups.wal().group(METADATA_GROUP);
    assert!(log.distrust(2) && !context.partitions.unsound().is_empty());
    let repaired = async {
        while !context.partitions.unsound().is_empty() {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    };
    tokio::time::timeout(TEST_TIMEOUT * 6, repaired).await.unwrap();
    node.stop().await;
}

#[tokio::test]
async fn a_purge_that_fails_is_the_error_of_its_pass_and_is_repeated() {
    let node = TestNode::start(|_| {}).await;
    let group = node.node().context.groups.get(METADATA_GROUP).unwrap();
    let unreadable = Ok(Bytes::from_static(b"no state"));
    let failure = Due { group, log_start: None }.purge_up_to(unreadable).await.unwrap_err();
    let (cause, mut tried) = (failure.1.clone(), HashMap::from([(METADATA_GROUP, 4), (7, 4)]));
    assert!(conclude(&[failure], &mut tried).unwrap_err().to_string().ends_with(&cause));
    assert_eq!(tried, [(7, 4)].into());
    conclude(&[], &mut tried).unwrap();
    node.stop().await;
}
