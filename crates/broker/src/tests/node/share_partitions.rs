//! The start offsets of share groups.

use chronik_node::coordinators::share_partitions::{Progress, SharePartitions};

use crate::tests::test_node::TestNode;

#[tokio::test]
async fn an_initialization_at_the_start_never_rewinds_a_group() {
    let alone = TestNode::start(|_| {}).await;
    let topic = alone.topic("jobs", "-1").await;
    for timestamp in 0..3 {
        alone.append(topic, timestamp).await;
    }
    let leaders = SharePartitions::new(alone.node().context.clone());
    assert_eq!(leaders.import("imported", &[((topic, 0), Progress::StartOffset(2))]).await, [Ok(true)]);
    for (group, start_offset) in [("new", 0), ("imported", 2)] {
        assert_eq!(leaders.initialize_at_start(group, &[(topic, 0)]).await, [Ok(())]);
        let offsets = leaders.describe(group, &[(topic, 0)]).await[0].unwrap();
        assert_eq!((offsets.start_offset, offsets.lag), (start_offset, 3 - start_offset));
    }
    alone.stop().await;
}
