//! Offsets that expire, and the groups that go with them.

use super::*;

fn forgetful(node: &Arc<Node>, offsets_retention: Duration) -> Coordinator<Node> {
    let config = CoordinatorConfig {
        initial_rebalance_delay: Duration::ZERO,
        offsets_retention,
        retention_check_interval: Duration::from_millis(1),
        ..CoordinatorConfig::default()
    };
    Coordinator::new(node.clone(), config)
}

#[tokio::test]
async fn an_unused_group_expires_with_its_offsets() {
    let node = Node::leading(&Arc::default(), 1);
    let c = forgetful(&node, Duration::ZERO);
    assert_eq!(commit_simple(&c, 8, 0, 100).await, 0);
    until(|| node.log.records.lock().last().is_some_and(|(_, (_, value))| value.is_none())).await;
    until_gone(&c).await;
    let expired = crate::Incident::OffsetsExpired(vec![(topic("t").0, 0, 100)]);
    assert_eq!(c.next_incidents().await, [(StrBytes::from_static_str("g"), expired)]);
    let after = coordinator(&Node::leading(&node.log, 2));
    assert_eq!(after.call(5, ListGroupsRequest::default()).await.groups.len(), 0);
    assert_eq!(committed(&after).await, []);
}

#[tokio::test(start_paused = true)]
async fn changes_of_the_leader_do_not_postpone_the_expiry() {
    let node = Node::leading(&Arc::default(), 1);
    let config = CoordinatorConfig { offsets_retention: Duration::ZERO, ..CoordinatorConfig::default() };
    let term_length = config.retention_check_interval * 2 / 5;
    let c = Coordinator::new(node.clone(), config);
    assert_eq!(commit_simple(&c, 8, 0, 100).await, 0);
    for term in 2..5 {
        assert_eq!(committed(&c).await, [(0, 100)], "nothing expires in the node's first interval");
        node.term.store(term, Ordering::SeqCst);
        c.leadership_changed(c.partition_for("g").unwrap());
        tokio::time::sleep(term_length).await;
    }
    assert_eq!(committed(&c).await, []);
}

async fn until_gone(c: &Coordinator<Node>) {
    let gone = async {
        while !c.call(5, ListGroupsRequest::default()).await.groups.is_empty() {
            tokio::task::yield_now().await;
        }
    };
    tokio::time::timeout(Duration::from_secs(10), gone).await.expect("the group goes");
}

#[tokio::test]
async fn what_is_in_use_stays() {
    let node = Node::leading(&Arc::default(), 1);
    let c = forgetful(&node, Duration::ZERO);
    let (joined, _) = one_member(&c).await;
    c.call(8, commit(1, &joined.member_id, 0, 42)).await;
    let mut other = commit(1, &joined.member_id, 0, 7);
    other.topics[0].name = topic("u");
    c.call(8, other).await;
    // No member is subscribed to the other topic: once that offset is gone, the one that is in use was looked
    // at too.
    until(|| node.log.records.lock().last().is_some_and(|(_, (_, value))| value.is_none())).await;
    assert_eq!(committed(&c).await, [(0, 42)]);
    assert_eq!(c.call(4, heartbeat(&joined)).await.error_code, 0);
}
