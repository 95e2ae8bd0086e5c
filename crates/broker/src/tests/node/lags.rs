//! What the leader of a partition reports about unread records.

use chronik_admin_types::v1::ExpiringRecords;
use chronik_cluster::now_ms;

use crate::tests::test_node::{TEST_TIMEOUT, TestNode};

#[tokio::test]
async fn the_leader_says_how_old_the_first_unread_record_is_and_when_it_goes() {
    let alone = TestNode::start(|config| config.upkeep.retention_check_interval = TEST_TIMEOUT * 100).await;
    let hour = 3_600_000;
    let (kept, limited) = (alone.topic("kept", "-1").await, alone.topic("limited", "3600000").await);
    let old = now_ms() - hour * 9 / 10;
    for topic in [kept, limited] {
        alone.append(topic, old).await;
        alone.append(topic, now_ms()).await;
    }
    let groups = [kept, limited].map(|topic| alone.partition(topic).id());
    let reports = alone
        .node()
        .consumer_groups
        .unread_here(&[(groups[0], 0), (groups[1], 0), (groups[1], 1), (99, 0)])
        .await;
    let said: Vec<_> = reports
        .iter()
        .map(|u| (u.group, u.offset, u.backlog(None).written_ms == Some(old), u.backlog(None).expiring))
        .collect();
    let soon = Some(ExpiringRecords { records: 1, at_ms: old + hour + 1 });
    assert_eq!(
        said,
        [(groups[0], 0, true, None), (groups[1], 0, true, soon), (groups[1], 1, false, None)],
        "what this node does not lead it knows nothing of"
    );
    alone.stop().await;
}
