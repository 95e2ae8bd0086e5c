//! What the fingerprint of a live replica includes.

use chronik_operations::placement::fingerprints::no_tombstones;

use crate::tests::test_node::TestNode;

#[tokio::test]
async fn the_removal_of_tombstones_is_read_from_the_entries() {
    let alone = TestNode::start(|_| {}).await;
    let topic = alone.topic("table", "-1").await;
    let (partition, groups) = (alone.partition(topic), alone.node().context.groups.clone());
    for _ in 0..3 {
        alone.append(topic, chronik_cluster::now_ms()).await;
    }
    for tombstones in [0, 2] {
        partition.propose_cleaning(2, tombstones, 0).await.unwrap();
        assert_eq!(no_tombstones(&groups, partition.id()), tombstones.try_into().ok());
    }
    alone.stop().await;
}
