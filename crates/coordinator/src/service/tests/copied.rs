//! Offsets that a cluster link copies.

use super::*;

async fn copy(c: &Coordinator<Node>, offset: i64, is_last: bool) -> Result<(), ResponseError> {
    c.copy_offsets("g".into(), vec![("t".into(), 0, offset, String::new())], is_last).await
}

#[tokio::test]
async fn a_copied_offset_has_no_leader_epoch_and_a_late_copy_does_not_undo_the_last_one() {
    let (_, c) = single_node();
    for (offset, is_last, expected) in
        [(5, false, 5), (3, false, 3), (9, true, 9), (7, false, 9), (11, false, 9)]
    {
        assert_eq!(copy(&c, offset, is_last).await, Ok(()));
        let request = OffsetFetchRequest::default().with_group_id(group("g")).with_topics(None);
        let response = c.call(5, request).await;
        let found = &response.topics[0].partitions[0];
        assert_eq!((found.committed_offset, found.committed_leader_epoch), (expected, -1));
    }
}

#[tokio::test]
async fn a_group_with_a_member_gets_no_copy() {
    let (_, c) = single_node();
    one_member(&c).await;
    assert_eq!(copy(&c, 5, true).await, Err(ResponseError::NonEmptyGroup));
    assert_eq!(committed(&c).await, []);
}

#[tokio::test]
async fn the_next_coordinator_distinguishes_copies_from_a_groups_own_offsets() {
    let log = Arc::default();
    let nodes = [1, 0, 0].map(|term| Node::leading(&log, term));
    let [first, second, third] = nodes.each_ref().map(coordinator);
    assert_eq!(copy(&first, 5, false).await, Ok(()));
    nodes[0].set_term(0);
    nodes[1].set_term(2);
    assert_eq!(copy(&second, 6, false).await, Ok(()));
    assert_eq!(commit_simple(&second, 8, 1, 2).await, 0);
    nodes[1].set_term(0);
    nodes[2].set_term(3);
    assert_eq!(copy(&third, 7, true).await, Err(ResponseError::NonEmptyGroup));
    assert_eq!(committed(&third).await, [(0, 6), (1, 2)]);
}
