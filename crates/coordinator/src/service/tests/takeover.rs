//! A coordinator that loses its partition, and the one that takes over.

use super::*;

#[tokio::test]
async fn another_node_takes_over_groups_and_offsets() {
    let log = Arc::default();
    let (old, new) = (Node::leading(&log, 1), Node::leading(&log, 0));
    let (a, b) = (coordinator(&old), coordinator(&new));
    let (joined, _) = one_member(&a).await;
    assert_eq!(a.call(8, commit(1, &joined.member_id, 0, 42)).await.topics.len(), 1);
    let not_coordinator = ResponseError::NotCoordinator.code();
    assert_eq!(b.call(4, heartbeat(&joined)).await.error_code, not_coordinator);

    old.set_term(0);
    new.set_term(2);
    assert_eq!(a.call(4, heartbeat(&joined)).await.error_code, not_coordinator);
    assert_eq!(commit_simple(&a, 8, 0, 1).await, not_coordinator);
    assert_eq!(b.call(4, heartbeat(&joined)).await.error_code, 0);
    assert_eq!(committed(&b).await, [(0, 42)]);
    assert_eq!(&b.call(3, sync(&joined, "")).await.assignment[..], b"p0");
    let described = b.call(5, DescribeGroupsRequest::default().with_groups(vec![group("g")])).await;
    assert_eq!(described.groups[0].group_state.as_str(), "Stable");
    assert_eq!(described.groups[0].members[0].client_host.as_str(), "/10.0.0.1");
}

#[tokio::test]
async fn a_node_that_led_before_reads_what_others_wrote_since() {
    let log = Arc::default();
    let (one, two) = (Node::leading(&log, 1), Node::leading(&log, 0));
    let (a, b) = (coordinator(&one), coordinator(&two));
    assert_eq!(commit_simple(&a, 8, 0, 1).await, 0);
    one.set_term(0);
    two.set_term(2);
    assert_eq!(commit_simple(&b, 8, 0, 2).await, 0);
    two.set_term(0);
    one.set_term(3);
    assert_eq!(committed(&a).await, [(0, 2)]);
}

#[tokio::test]
async fn waiting_requests_fail_when_leadership_is_lost() {
    let (node, c) = single_node();
    let (_first, _) = one_member(&c).await;
    let joining = {
        let c = c.clone();
        tokio::spawn(async move { join_as(&c, 3, &StrBytes::new()).await })
    };
    let described = || DescribeGroupsRequest::default().with_groups(vec![group("g")]);
    while c.call(5, described()).await.groups[0].members.len() < 2 {
        tokio::task::yield_now().await;
    }
    node.set_term(0);
    let partition = c.partition_for("g").unwrap();
    c.leadership_changed(partition);
    assert_eq!(joining.await.unwrap().error_code, ResponseError::NotCoordinator.code());
}

#[tokio::test]
async fn waiting_requests_fail_even_if_the_coordinator_is_not_notified() {
    let node = Node::leading(&Arc::default(), 1);
    let config = CoordinatorConfig {
        initial_rebalance_delay: Duration::ZERO,
        append_timeout: Duration::from_hours(1),
        ..CoordinatorConfig::default()
    };
    let c = Arc::new(Coordinator::new(node.clone(), config));
    node.appends.forget_permits(usize::MAX);
    let joined = join_as(&c, 3, &StrBytes::new()).await;
    let syncing = {
        let (c, request) = (c.clone(), sync(&joined, "p0"));
        started(async move { c.call(3, request).await }).await
    };
    node.set_term(7);
    // The member's session of 10 s would also reveal it; the leadership check does so earlier.
    let response = tokio::time::timeout(Duration::from_secs(5), syncing).await.unwrap().unwrap();
    assert_eq!(response.error_code, ResponseError::NotCoordinator.code());
}

#[tokio::test]
async fn while_a_partition_loads_requests_get_a_retriable_error() {
    let node = Node::leading(&Arc::default(), 1);
    let config = CoordinatorConfig { load_grace: Duration::from_millis(10), ..CoordinatorConfig::default() };
    let c = Coordinator::new(node.clone(), config);
    node.replays.forget_permits(usize::MAX);
    let loading = ResponseError::CoordinatorLoadInProgress.code();
    assert_eq!(commit_simple(&c, 8, 0, 1).await, loading);
    assert_eq!(join_as(&c, 3, &StrBytes::new()).await.error_code, loading);
    let request = HeartbeatRequest::default().with_group_id(group("g")).with_member_id(text("m"));
    assert_eq!(c.call(4, request).await.error_code, 0, "the member may be there");
    node.replays.add_permits(10);
    let loaded = async {
        while commit_simple(&c, 8, 0, 1).await == loading {
            tokio::task::yield_now().await;
        }
    };
    tokio::time::timeout(Duration::from_secs(10), loaded).await.expect("it loads");
}

#[tokio::test]
async fn a_new_coordinator_reads_little_however_much_was_committed() {
    let node = Node::leading(&Arc::default(), 1);
    let config = CoordinatorConfig {
        initial_rebalance_delay: Duration::ZERO,
        superseded_records: 10,
        ..CoordinatorConfig::default()
    };
    let c = Coordinator::new(node.clone(), config);
    let (joined, _) = one_member(&c).await;
    for offset in 0..500 {
        let request = commit(1, &joined.member_id, 0, offset);
        assert_eq!(c.call(8, request).await.topics[0].partitions[0].error_code, 0);
    }
    let partition = c.partition_for("g").unwrap();
    until(|| node.log.starts.lock().get(&partition).is_some_and(|start| *start > 450)).await;
    let after = coordinator(&Node::leading(&node.log, 2));
    assert_eq!(committed(&after).await, [(0, 499)]);
    assert_eq!(after.call(4, heartbeat(&joined)).await.error_code, 0, "the group is there, too");
}

/// Consumers commit through whichever node leads while leadership moves back and forth.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn no_acknowledged_offset_is_lost_while_leadership_moves() {
    let log = Arc::default();
    let nodes = [Node::leading(&log, 1), Node::leading(&log, 0)];
    let coordinators = [coordinator(&nodes[0]), coordinator(&nodes[1])];
    let done = Arc::new(AtomicBool::new(false));
    let consumers: Vec<_> = (0..6)
        .map(|consumer| {
            let (coordinators, done) = (coordinators.clone(), done.clone());
            tokio::spawn(async move {
                let (mut acknowledged, mut offset, mut node) = (-1, 0, 0);
                while !done.load(Ordering::SeqCst) {
                    offset += 1;
                    if commit_simple(&coordinators[node], 8, consumer, offset).await == 0 {
                        acknowledged = offset;
                    } else {
                        node = 1 - node;
                        tokio::task::yield_now().await;
                    }
                }
                (consumer, acknowledged)
            })
        })
        .collect();
    for term in 2..40 {
        let before = log.batches.load(Ordering::SeqCst);
        until(|| log.batches.load(Ordering::SeqCst) > before + 3).await;
        nodes[term as usize % 2].set_term(0);
        nodes[(term as usize + 1) % 2].set_term(term);
    }
    done.store(true, Ordering::SeqCst);
    let stored = {
        let mut acknowledged = Vec::new();
        for consumer in consumers {
            acknowledged.push(consumer.await.unwrap());
        }
        let leader = Node::leading(&log, 100);
        (acknowledged, committed(&coordinator(&leader)).await)
    };
    for (consumer, acknowledged) in stored.0 {
        assert!(acknowledged > 0, "consumer {consumer} never got through");
        let found = stored.1.iter().find(|(p, _)| *p == consumer).map_or(-1, |(_, offset)| *offset);
        assert!(found >= acknowledged, "consumer {consumer}: {acknowledged} acknowledged, {found} stored");
    }
}

#[tokio::test(start_paused = true)]
async fn commits_wait_in_order_for_an_elected_leader_to_be_ready() {
    let node = Node::leading(&Arc::default(), 0);
    let c = coordinator(&node);
    node.elected_term.store(1, Ordering::SeqCst);
    assert_eq!(commit_simple(&c, 8, 0, 1).await, ResponseError::NotCoordinator.code(), "the wait is bounded");
    let ready = async {
        tokio::time::sleep(Duration::from_secs(1)).await;
        node.set_term(1);
        commit_simple(&c, 8, 0, 3).await
    };
    assert_eq!(tokio::join!(commit_simple(&c, 8, 0, 2), ready), (0, 0));
    assert_eq!(committed(&c).await, [(0, 3)]);
}
