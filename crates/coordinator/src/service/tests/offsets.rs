//! Committed offsets: who may commit, what is stored, and when it is acknowledged.

use super::*;

#[tokio::test]
async fn a_simple_consumer_commits_without_a_group_and_null_topics_fetch_everything() {
    let (_, c) = single_node();
    for version in 2..=9 {
        assert_eq!(commit_simple(&c, version, i32::from(version), 100).await, 0);
    }
    assert_eq!(commit_simple(&c, 2, 2, 7).await, 0);
    let everything = committed(&c).await;
    assert_eq!(everything.len(), 8);
    assert_eq!(everything[0], (2, 7));

    let all = OffsetFetchRequestGroup::default().with_group_id(group("g")).with_topics(None);
    let some = OffsetFetchRequestGroup::default().with_group_id(group("other")).with_topics(Some(vec![
        OffsetFetchRequestTopics::default().with_name(topic("t")).with_partition_indexes(vec![2]),
    ]));
    for version in 8..=9 {
        let request = OffsetFetchRequest::default().with_groups(vec![all.clone(), some.clone()]);
        let response = c.call(version, request).await;
        encodes(&response, version);
        assert_eq!(response.groups[0].topics[0].partitions.len(), 8);
        assert_eq!(response.groups[1].topics[0].partitions[0].committed_offset, -1);
    }
}

#[tokio::test]
async fn a_commit_by_id_is_not_stored_for_another_topic_of_that_name() {
    let (_, c) = single_node();
    assert_eq!(commit_simple(&c, 9, 0, 5).await, 0);
    let mut request = commit(-1, &StrBytes::new(), 0, 6);
    request.topics[0].topic_id = uuid::Uuid::max();
    let response = c.call(10, request).await;
    assert_eq!(response.topics[0].partitions[0].error_code, ResponseError::UnknownTopicOrPartition.code());
    assert_eq!(committed(&c).await, [(0, 5)]);
}

#[tokio::test]
async fn what_cannot_be_committed_is_rejected_partition_by_partition() {
    let (node, c) = single_node();
    let mut request = commit(-1, &StrBytes::new(), 0, 5);
    let long = request.topics[0].partitions[0]
        .clone()
        .with_partition_index(1)
        .with_committed_metadata(Some(text(&"x".repeat(4097))));
    let unknown = request.topics[0].partitions[0].clone().with_partition_index(TOPIC_PARTITIONS);
    request.topics[0].partitions.extend([long, unknown]);
    let response = c.call(8, request).await;
    let codes: Vec<_> = response.topics[0].partitions.iter().map(|p| p.error_code).collect();
    let expected =
        [0, ResponseError::OffsetMetadataTooLarge.code(), ResponseError::UnknownTopicOrPartition.code()];
    assert_eq!(codes, expected);
    assert_eq!(committed(&c).await, [(0, 5)]);

    *node.append_error.lock() = Some(ResponseError::NotEnoughReplicas);
    assert_eq!(commit_simple(&c, 8, 0, 6).await, ResponseError::CoordinatorNotAvailable.code());
    assert_eq!(committed(&c).await, [(0, 5)], "what is not stored is not seen");
}

#[tokio::test]
async fn commits_of_members_are_fenced_by_generation() {
    let (_, c) = single_node();
    let commit_at = async |version: i16, generation: i32, member: &StrBytes| {
        let response = c.call(version, commit(generation, member, 0, 1)).await;
        response.topics[0].partitions[0].error_code
    };
    let unknown = text("nobody");
    assert_eq!(commit_at(8, 3, &unknown).await, ResponseError::IllegalGeneration.code());
    assert_eq!(commit_at(9, 3, &unknown).await, ResponseError::GroupIdNotFound.code());
    let (joined, _) = one_member(&c).await;
    assert_eq!(commit_at(8, 1, &unknown).await, ResponseError::UnknownMemberId.code());
    assert_eq!(commit_at(8, 0, &joined.member_id).await, ResponseError::IllegalGeneration.code());
    assert_eq!(commit_at(8, -1, &StrBytes::new()).await, ResponseError::UnknownMemberId.code());
    assert_eq!(commit_at(8, 1, &joined.member_id).await, 0);
}

#[tokio::test]
async fn a_commit_is_acknowledged_and_visible_only_when_it_is_stored() {
    let (node, c) = single_node();
    assert_eq!(commit_simple(&c, 8, 0, 1).await, 0);
    node.appends.forget_permits(usize::MAX);
    let waiting = {
        let c = c.clone();
        started(async move { commit_simple(&c, 8, 0, 2).await }).await
    };
    assert_eq!(committed(&c).await, [(0, 1)]);
    assert!(!waiting.is_finished());
    node.appends.add_permits(1);
    assert_eq!(waiting.await.unwrap(), 0);
    assert_eq!(committed(&c).await, [(0, 2)]);
}

#[tokio::test]
async fn commits_that_arrive_during_an_append_share_the_next_one() {
    let (node, c) = single_node();
    assert_eq!(commit_simple(&c, 8, 0, 1).await, 0);
    node.appends.forget_permits(usize::MAX);
    let before = node.log.batches.load(Ordering::SeqCst);
    let waiting: Vec<_> = (0..50)
        .map(|partition| {
            let c = c.clone();
            tokio::spawn(async move { commit_simple(&c, 8, partition, 9).await })
        })
        .collect();
    // Each asks once the ones before are queued, so this returns when all of them are.
    for _ in 0..50 {
        tokio::task::yield_now().await;
    }
    committed(&c).await;
    node.appends.add_permits(100);
    for commit in waiting {
        assert_eq!(commit.await.unwrap(), 0);
    }
    assert_eq!(node.log.batches.load(Ordering::SeqCst) - before, 2);
    assert_eq!(committed(&c).await.len(), 50);
}

#[tokio::test]
async fn an_append_that_takes_too_long_fails_its_commits() {
    let node = Node::leading(&Arc::default(), 1);
    let config =
        CoordinatorConfig { append_timeout: Duration::from_millis(20), ..CoordinatorConfig::default() };
    let c = Coordinator::new(node.clone(), config);
    node.appends.forget_permits(usize::MAX);
    let (a, b) = tokio::join!(commit_simple(&c, 8, 0, 1), commit_simple(&c, 8, 1, 1));
    let unavailable = ResponseError::CoordinatorNotAvailable.code();
    assert_eq!((a, b), (unavailable, unavailable));
    node.appends.add_permits(10);
    assert_eq!(commit_simple(&c, 8, 0, 3).await, 0);
}

#[tokio::test]
async fn offsets_of_subscribed_topics_stay_and_others_can_be_deleted() {
    let (_, c) = single_node();
    let (joined, _) = one_member(&c).await;
    for name in ["t", "u"] {
        let mut request = commit(1, &joined.member_id, 0, 5);
        request.topics[0].name = topic(name);
        c.call(8, request).await;
    }
    let delete = |name: &str| {
        OffsetDeleteRequestTopic::default()
            .with_name(topic(name))
            .with_partitions(vec![OffsetDeleteRequestPartition::default().with_partition_index(0)])
    };
    let request =
        OffsetDeleteRequest::default().with_group_id(group("g")).with_topics(vec![delete("t"), delete("u")]);
    let response = c.offset_delete(request.clone()).await;
    encodes(&response, 0);
    let codes: Vec<_> = response.topics.iter().map(|t| t.partitions[0].error_code).collect();
    assert_eq!(codes, [ResponseError::GroupSubscribedToTopic.code(), 0]);
    assert_eq!(committed(&c).await, [(0, 5)]);
    let unknown = c.offset_delete(request.with_group_id(group("no"))).await;
    assert_eq!(unknown.error_code, ResponseError::GroupIdNotFound.code());
}

#[tokio::test]
async fn an_operator_changes_offsets_of_a_running_group_only_in_other_topics() {
    let (_, c) = single_node();
    one_member(&c).await;
    let change = async |topics: &[&str], offset: Option<i64>, dry_run| {
        let each = |name: &&str| (((*name).to_owned(), 0), offset.map(|offset| (offset, String::new())));
        let result = c.change_unsubscribed("g", &topics.iter().map(each).collect(), dry_run).await;
        (result, c.report_one("g").await.unwrap().unwrap().offsets)
    };
    let (subscribed, stored) = (Err(ResponseError::GroupSubscribedToTopic), vec![("u".to_owned(), 0, 5)]);
    assert_eq!(change(&["u"], Some(5), false).await, (Ok(()), stored.clone()));
    assert_eq!(change(&["t", "u"], Some(6), false).await, (subscribed, stored.clone()));
    assert_eq!(change(&["t"], None, true).await, (subscribed, stored.clone()));
    assert_eq!(change(&["u"], None, true).await, (Ok(()), stored));
    assert_eq!(change(&["u"], None, false).await, (Ok(()), vec![]));
}

#[tokio::test]
async fn records_that_cannot_be_read_do_not_hide_the_others() {
    let (node, c) = single_node();
    assert_eq!(commit_simple(&c, 8, 0, 1).await, 0);
    let partition = c.partition_for("g").unwrap();
    for key in [&b""[..], b"\0\x63new", b"\0\x01\0\x7f"] {
        let record = (Bytes::from_static(key), Some(Bytes::from_static(b"\0\x03")));
        node.log.records.lock().push((partition, record));
    }
    assert_eq!(commit_simple(&c, 8, 1, 2).await, 0);
    let after = coordinator(&Node::leading(&node.log, 2));
    assert_eq!(committed(&after).await, [(0, 1), (1, 2)]);
}

#[tokio::test]
async fn commits_are_rejected_while_the_queue_of_a_partition_is_full() {
    let node = Node::leading(&Arc::default(), 1);
    let c = Arc::new(Coordinator::new(
        node.clone(),
        CoordinatorConfig { max_queued_bytes: 100, ..CoordinatorConfig::default() },
    ));
    node.appends.forget_permits(usize::MAX);
    let waiting: Vec<_> = (0..10)
        .map(|partition| {
            let c = c.clone();
            tokio::spawn(async move { commit_simple(&c, 8, partition, 9).await })
        })
        .collect();
    until(|| waiting.iter().any(tokio::task::JoinHandle::is_finished)).await;
    node.appends.add_permits(100);
    let mut codes = Vec::new();
    for commit in waiting {
        codes.push(commit.await.unwrap());
    }
    let accepted = codes.iter().filter(|code| **code == 0).count();
    let rejected =
        codes.iter().filter(|code| **code == ResponseError::CoordinatorNotAvailable.code()).count();
    assert!((2..8).contains(&accepted) && accepted + rejected == 10, "{codes:?}");
    assert_eq!(committed(&c).await.len(), accepted);
    assert_eq!(commit_simple(&c, 8, 0, 10).await, 0);
}

const TOO_LARGE: i16 = ResponseError::InvalidCommitOffsetSize.code();

async fn commit_for(c: &Coordinator<Node>, id: &str, partition: i32) -> i16 {
    let request = commit(-1, &StrBytes::new(), partition, 1).with_group_id(group(id));
    c.call(8, request).await.topics[0].partitions[0].error_code
}

#[tokio::test]
async fn new_offsets_are_rejected_when_their_memory_is_full_and_existing_ones_go_on() {
    let log = Arc::default();
    let config = CoordinatorConfig {
        offsets_max_bytes: 100_000,
        initial_rebalance_delay: Duration::ZERO,
        ..CoordinatorConfig::default()
    };
    let c = Coordinator::new(Node::leading(&log, 1), config.clone());
    let mut accepted = 0;
    while commit_for(&c, &format!("g{accepted}"), 0).await == 0 {
        assert!(c.offsets_rejected_ago().is_none());
        accepted += 1;
        assert!(accepted < 100);
    }
    assert!(accepted > 20 && c.offsets_rejected_ago().is_some(), "{accepted}");
    assert_eq!(commit_for(&c, "g0", 0).await, 0, "an existing offset moves");
    let (joined, _) = one_member(&c).await;
    let of_member = c.call(8, commit(joined.generation_id, &joined.member_id, 0, 1)).await;
    assert_eq!(of_member.topics[0].partitions[0].error_code, 0, "a group with members has the reserve");
    assert_eq!(c.set_offsets("restored".into(), vec![("t".into(), 0, 5, String::new())]).await, Ok(()));

    let next = Coordinator::new(Node::leading(&log, 2), config);
    next.call(0, kafka_protocol::messages::ListGroupsRequest::default()).await;
    assert_eq!(commit_for(&next, "new", 0).await, TOO_LARGE, "what was loaded counts");
    for number in 0..5 {
        next.delete_group_named(format!("g{number}")).await.unwrap();
    }
    assert_eq!(commit_for(&next, "new", 0).await, 0);
}

#[tokio::test]
async fn a_selection_reports_only_the_groups_of_a_topic_and_the_named_ones() {
    let (_, c) = single_node();
    for (id, topic) in [("reader", "t"), ("named", "u"), ("other", "u")] {
        c.set_offsets(id.into(), vec![(topic.into(), 0, 5, String::new())]).await.unwrap();
    }
    // This member's assignment names no topic.
    one_member(&c).await;
    assert_eq!(c.report().await.unwrap().len(), 4);
    for (topic, expected) in [(Some("t".to_owned()), &["named", "reader"][..]), (None, &["named"][..])] {
        let selection = crate::GroupSelection { topic, groups: ["named".into(), "absent".into()].into() };
        let reports = c.report_selected(selection).await.unwrap();
        let mut ids: Vec<_> = reports.iter().map(|report| report.group.as_str()).collect();
        ids.sort_unstable();
        assert_eq!(ids, expected);
    }
}

#[tokio::test]
async fn a_partition_that_is_named_twice_is_stored_and_fetched_once() {
    let (node, c) = single_node();
    let mut request = commit(-1, &StrBytes::new(), 0, 1);
    let again = request.topics[0].partitions[0].clone().with_committed_offset(2);
    request.topics[0].partitions.push(again);
    assert_eq!(c.call(8, request).await.topics[0].partitions.len(), 2);
    assert_eq!((committed(&c).await, node.log.records.lock().len()), (vec![(0, 2)], 1));

    let requested = kafka_protocol::messages::offset_fetch_request::OffsetFetchRequestTopic::default();
    let topics = vec![requested.with_name(topic("t")).with_partition_indexes(vec![0, 0, 1])];
    let fetched =
        c.call(7, OffsetFetchRequest::default().with_group_id(group("g")).with_topics(Some(topics))).await;
    assert_eq!(fetched.topics[0].partitions.len(), 2);
}

#[tokio::test]
async fn a_group_with_a_very_long_id_has_few_offsets() {
    let (_, c) = single_node();
    let id = "g".repeat(32_000);
    for partition in 0..66 {
        assert_eq!(commit_for(&c, &id, partition).await, 0);
    }
    assert_eq!((commit_for(&c, &id, 66).await, commit_for(&c, &id, 0).await), (TOO_LARGE, 0));
}

#[tokio::test]
async fn an_offset_among_the_records_that_a_recovery_lost_skips_no_new_ones() {
    let log = Arc::<Log>::default();
    let c = Coordinator::new(Node::leading(&log, 1), CoordinatorConfig::default());
    assert_eq!([commit_simple(&c, 8, 0, 30).await, commit_simple(&c, 8, 1, 90).await], [0, 0]);
    for (first_ms, second_ms, expected) in [(i64::MAX, i64::MAX, 50), (-1, i64::MAX, 70), (-1, -1, 90)] {
        let recovery = |reused_from, at_ms| crate::LogRecovery { reused_from, at_ms };
        *log.recoveries.lock() = vec![recovery(50, first_ms), recovery(70, second_ms)];
        assert_eq!(committed(&c).await, [(0, 30), (1, expected)]);
        assert_eq!(c.report_one("g").await.unwrap().unwrap().offsets[1].2, expected);
    }
}
