//! Members that join, sync and leave, in every version of the protocol.

use super::*;

#[tokio::test]
async fn a_consumer_of_the_oldest_versions_joins_commits_and_leaves() {
    let (_, c) = single_node();
    let (joined, synced) = one_member(&c).await;
    assert_eq!(joined.leader, joined.member_id);
    assert_eq!(joined.members.len(), 1);
    assert!(joined.member_id.starts_with("client-"));
    assert_eq!(&synced.assignment[..], b"p0");
    assert_eq!(c.call(4, heartbeat(&joined)).await.error_code, 0);

    let request = commit(joined.generation_id, &joined.member_id, 0, 42);
    let response = c.call(2, request).await;
    assert_eq!(response.topics[0].partitions[0].error_code, 0);

    let wanted = OffsetFetchRequestTopic::default().with_name(topic("t")).with_partition_indexes(vec![0, 1]);
    let request = OffsetFetchRequest::default().with_group_id(group("g")).with_topics(Some(vec![wanted]));
    let response = c.call(1, request).await;
    encodes(&response, 1);
    let partitions = &response.topics[0].partitions;
    assert_eq!((partitions[0].committed_offset, partitions[0].metadata.as_deref()), (42, Some("note")));
    assert_eq!((partitions[1].committed_offset, partitions[1].error_code), (-1, 0));

    let leave =
        LeaveGroupRequest::default().with_group_id(group("g")).with_member_id(joined.member_id.clone());
    let response = c.call(0, leave.clone()).await;
    encodes(&response, 0);
    assert_eq!(response.error_code, 0);
    assert_eq!(c.call(0, leave).await.error_code, ResponseError::UnknownMemberId.code());
    assert_eq!(c.call(4, heartbeat(&joined)).await.error_code, ResponseError::UnknownMemberId.code());
}

/// Returns a join of another group, whose member has this many bytes of metadata.
async fn join_with_metadata(c: &Coordinator<Node>, name: &str, bytes: usize) -> JoinGroupResponse {
    let mut request = join(&StrBytes::new()).with_group_id(group(name));
    request.protocols[0].metadata = vec![0; bytes].into();
    c.call(0, request).await
}

#[tokio::test]
async fn member_metadata_is_bounded_for_a_group_and_for_the_node() {
    let node = Node::leading(&Arc::default(), 1);
    let config = CoordinatorConfig {
        initial_rebalance_delay: Duration::ZERO,
        group_max_bytes: 100_000,
        members_max_bytes: 200_000,
        ..CoordinatorConfig::default()
    };
    let c = Coordinator::new(node, config);
    let too_large = join_with_metadata(&c, "a", 100_000).await;
    assert_eq!(too_large.error_code, ResponseError::GroupMaxSizeReached.code());
    let large = join_with_metadata(&c, "a", 90_000).await;
    assert_eq!(large.error_code, 0);
    let rejected = join_with_metadata(&c, "b", 90_000).await;
    assert_eq!(rejected.error_code, ResponseError::CoordinatorNotAvailable.code());
    assert_eq!(join_with_metadata(&c, "b", 10_000).await.error_code, 0);
    let leave = LeaveGroupRequest::default().with_group_id(group("a")).with_member_id(large.member_id);
    assert_eq!(c.call(0, leave).await.error_code, 0);
    assert_eq!(join_with_metadata(&c, "c", 90_000).await.error_code, 0);
}

#[tokio::test]
async fn an_assignment_that_is_too_large_to_be_stored_is_an_error_and_not_kept() {
    let (node, _) = single_node();
    let config = CoordinatorConfig {
        initial_rebalance_delay: Duration::ZERO,
        group_max_bytes: 2_000,
        ..CoordinatorConfig::default()
    };
    let c = Coordinator::new(node, config);
    let joined = join_as(&c, 0, &StrBytes::new()).await;
    let mut request = sync(&joined, "");
    request.assignments[0].assignment = vec![0; 2_000].into();
    assert_eq!(c.call(0, request).await.error_code, ResponseError::UnknownServerError.code());
}

#[tokio::test]
async fn a_consumer_of_the_newest_versions_joins_in_two_steps() {
    let (_, c) = single_node();
    let first = join_as(&c, 9, &StrBytes::new()).await;
    assert_eq!(first.error_code, ResponseError::MemberIdRequired.code());
    let joined = join_as(&c, 9, &first.member_id).await;
    assert_eq!((joined.error_code, joined.generation_id), (0, 1));
    assert_eq!(joined.protocol_type.as_deref(), Some("consumer"));

    let unnamed = c.call(5, sync(&joined, "p0")).await;
    assert_eq!(unnamed.error_code, ResponseError::InconsistentGroupProtocol.code());
    let named = sync(&joined, "p0")
        .with_protocol_type(Some(text("consumer")))
        .with_protocol_name(Some(text("range")));
    let synced = c.call(5, named).await;
    encodes(&synced, 5);
    assert_eq!((synced.error_code, &synced.assignment[..]), (0, &b"p0"[..]));

    let leave = LeaveGroupRequest::default().with_group_id(group("g")).with_members(vec![
        MemberIdentity::default().with_member_id(joined.member_id.clone()),
        MemberIdentity::default().with_member_id(text("stranger")),
    ]);
    let left = c.call(5, leave).await;
    encodes(&left, 5);
    let codes: Vec<_> = left.members.iter().map(|m| m.error_code).collect();
    assert_eq!(codes, [0, ResponseError::UnknownMemberId.code()]);
}

#[tokio::test]
async fn a_second_member_makes_the_first_join_again() {
    let (_, c) = single_node();
    let (first, _) = one_member(&c).await;
    let newcomer = {
        let c = c.clone();
        started(async move { join_as(&c, 3, &StrBytes::new()).await }).await
    };
    tokio::time::timeout(Duration::from_secs(10), async {
        while c.call(4, heartbeat(&first)).await.error_code != ResponseError::RebalanceInProgress.code() {
            tokio::task::yield_now().await;
        }
    })
    .await
    .expect("the heartbeat reports the rebalance");
    let first = join_as(&c, 3, &first.member_id).await;
    let second = newcomer.await.unwrap();
    assert_eq!((first.generation_id, second.generation_id), (2, 2));
    assert_eq!((first.members.len(), second.members.len()), (2, 0));
    assert_eq!(second.leader, first.member_id);

    let leader_syncs = sync(&first, "p0");
    let (a, b) = tokio::join!(c.call(3, leader_syncs), c.call(3, sync(&second, "ignored")));
    assert_eq!((&a.assignment[..], b.error_code, b.assignment.len()), (&b"p0"[..], 0, 0));
}

#[tokio::test]
async fn requests_that_no_group_can_serve_are_rejected() {
    let (_, c) = single_node();
    let no_member = StrBytes::new();
    let code_of = async |request: JoinGroupRequest| c.call(5, request).await.error_code;
    assert_eq!(
        code_of(join(&no_member).with_group_id(group(""))).await,
        ResponseError::InvalidGroupId.code()
    );
    let enormous = "g".repeat(40_000);
    assert_eq!(
        code_of(join(&no_member).with_group_id(group(&enormous))).await,
        ResponseError::InvalidGroupId.code()
    );
    for timeout in [-1, 5_999, 1_800_001] {
        let request = join(&no_member).with_session_timeout_ms(timeout);
        assert_eq!(code_of(request).await, ResponseError::InvalidSessionTimeout.code());
    }
    let invalid = ResponseError::InvalidGroupId.code();
    assert_eq!(c.call(3, SyncGroupRequest::default()).await.error_code, invalid);
    assert_eq!(c.call(4, HeartbeatRequest::default()).await.error_code, invalid);
    assert_eq!(c.call(3, LeaveGroupRequest::default()).await.error_code, invalid);
    assert_eq!(c.offset_delete(OffsetDeleteRequest::default()).await.error_code, invalid);
    let unknown = ResponseError::UnknownMemberId.code();
    assert_eq!(join_as(&c, 5, &text("stranger")).await.error_code, unknown);
    let joined = JoinGroupResponse::default().with_member_id(text("stranger"));
    assert_eq!(c.call(3, sync(&joined, "")).await.error_code, unknown);
    assert_eq!(c.call(4, heartbeat(&joined)).await.error_code, unknown);
}

#[tokio::test]
async fn a_client_that_disconnects_while_it_waits_affects_no_other() {
    let (_, c) = single_node();
    let (first, _) = one_member(&c).await;
    let no_member = StrBytes::new();
    let impatient = tokio::time::timeout(Duration::from_millis(20), join_as(&c, 3, &no_member));
    assert!(impatient.await.is_err());
    let first = join_as(&c, 3, &first.member_id).await;
    assert_eq!((first.error_code, first.members.len()), (0, 2));
}

#[tokio::test]
async fn a_missing_group_and_a_classic_one_are_distinguished() {
    let (_node, c) = single_node();
    one_member(&c).await;
    let request = ConsumerGroupDescribeRequest::default().with_group_ids(vec![group("g"), group("h")]);
    let groups = c.call(1, request).await.groups;
    assert!(groups.iter().all(|group| group.error_code == ResponseError::GroupIdNotFound.code()));
    let messages: Vec<_> = groups.iter().filter_map(|group| group.error_message.as_deref()).collect();
    assert_eq!(messages, ["Group g is not a consumer group.", "Group h not found."]);
}
