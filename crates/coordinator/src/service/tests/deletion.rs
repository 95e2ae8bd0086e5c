//! Groups and topics are deleted, and others of the same name created: which offsets a group gets, and what stays in the log.

use super::*;
use crate::records::Key;

impl Node {
    /// Deletes topic "t"; with a number other than 0, another topic of this name takes its place. This node hears of
    /// it.
    pub(super) fn replace_topic(&self, number: u128) {
        self.log.topics.lock().insert("t".into(), number);
        self.topics.lock().insert("t".into(), number);
    }
}

/// Returns the committed offsets that the next coordinator finds.
async fn committed_later(node: &Node) -> Vec<(i32, i64)> {
    committed(&coordinator(&Node::leading(&node.log, 9))).await
}

fn last_record(node: &Node) -> (Key, bool) {
    let records = node.log.records.lock();
    let (_, (key, value)) = records.last().unwrap();
    (Key::decode(key.clone()).unwrap(), value.is_some())
}

fn offset_of(partition: i32) -> Key {
    Key::Offset { group: text("g"), topic: text("t"), partition }
}

#[tokio::test]
async fn offsets_go_with_their_topic() {
    let (node, c) = single_node();
    assert_eq!(commit_simple(&c, 8, 0, 100).await, 0);
    node.replace_topic(0);
    c.forget_deleted_topics().await.unwrap();
    until(|| last_record(&node) == (offset_of(0), false)).await;
    let is_gone = async {
        while !c.call(5, ListGroupsRequest::default()).await.groups.is_empty() {
            tokio::task::yield_now().await;
        }
    };
    tokio::time::timeout(Duration::from_secs(10), is_gone)
        .await
        .expect("a group that holds nothing is forgotten");
    assert_eq!(committed_later(&node).await, []);
}

#[tokio::test]
async fn the_offsets_of_a_topic_that_can_be_brought_back_wait_for_it_while_another_has_its_name() {
    let (node, c) = single_node();
    assert_eq!(commit_simple(&c, 8, 0, 100).await, 0);
    node.log.kept_topics.lock().push(Uuid::from_u128(1));
    node.replace_topic(2);
    c.forget_deleted_topics().await.unwrap();
    assert_eq!((committed(&c).await, committed_later(&node).await), (vec![], vec![]));
    node.replace_topic(1);
    assert_eq!((committed(&c).await, committed_later(&node).await), (vec![(0, 100)], vec![(0, 100)]));
}

#[tokio::test]
async fn a_later_topic_of_the_name_begins_without_offsets_before_the_old_ones_are_forgotten() {
    let (node, c) = single_node();
    assert_eq!(commit_simple(&c, 8, 0, 100).await, 0);
    assert_eq!(commit_simple(&c, 8, 1, 100).await, 0);
    node.replace_topic(2);
    assert_eq!(committed(&c).await, []);
    let requested = OffsetFetchRequestTopic::default().with_name(topic("t")).with_partition_indexes(vec![0]);
    let request = OffsetFetchRequest::default().with_group_id(group("g")).with_topics(Some(vec![requested]));
    let response = c.call(5, request).await;
    assert_eq!(response.topics[0].partitions[0].committed_offset, -1);
    assert_eq!(c.report_one("g").await.unwrap().unwrap().offsets, []);

    assert_eq!(commit_simple(&c, 8, 0, 7).await, 0);
    assert_eq!(committed(&c).await, [(0, 7)]);
    c.forget_deleted_topics().await.unwrap();
    until(|| last_record(&node) == (offset_of(1), false)).await;
    assert_eq!(committed(&c).await, [(0, 7)], "what was committed for the new one stays");
    assert_eq!(committed_later(&node).await, [(0, 7)]);
}

#[tokio::test]
async fn a_new_coordinator_forgets_what_the_last_one_did_not() {
    let log = Arc::default();
    let (old, new) = (Node::leading(&log, 1), Node::leading(&log, 0));
    let (a, b) = (coordinator(&old), coordinator(&new));
    assert_eq!(commit_simple(&a, 8, 0, 100).await, 0);
    new.replace_topic(2);
    assert_eq!(commit_simple(&a, 8, 0, 101).await, 0, "the old one has not heard of it");
    old.set_term(0);
    new.set_term(2);
    assert_eq!(committed(&b).await, []);
    until(|| last_record(&new) == (offset_of(0), false)).await;
}

#[tokio::test]
async fn a_node_that_is_behind_forgets_nothing_that_is_newer_than_what_it_knows() {
    let log = Arc::default();
    let (old, new) = (Node::leading(&log, 1), Node::leading(&log, 0));
    let (a, b) = (coordinator(&old), coordinator(&new));
    old.replace_topic(2);
    assert_eq!(commit_simple(&a, 8, 0, 42).await, 0);
    old.set_term(0);
    new.is_cut_off.store(true, Ordering::SeqCst);
    new.set_term(2);
    let request = OffsetFetchRequest::default().with_group_id(group("g")).with_topics(None);
    let rejected = b.call(5, request).await;
    assert_eq!(rejected.error_code, ResponseError::CoordinatorNotAvailable.code(), "the client asks again");
    new.is_cut_off.store(false, Ordering::SeqCst);
    assert_eq!(committed(&b).await, [(0, 42)]);
    assert_eq!(last_record(&new), (offset_of(0), true));
}

#[tokio::test]
async fn what_is_being_stored_when_the_topic_goes_is_forgotten_too() {
    let (node, c) = single_node();
    node.appends.forget_permits(usize::MAX);
    let committing = {
        let c = c.clone();
        started(async move { commit_simple(&c, 8, 0, 100).await }).await
    };
    committed(&c).await;
    node.replace_topic(2);
    c.forget_deleted_topics().await.unwrap();
    node.appends.add_permits(10);
    assert_eq!(committing.await.unwrap(), 0);
    until(|| last_record(&node) == (offset_of(0), false)).await;
}

/// Records of earlier versions do not contain a topic id: they belong to the topic that has the name when they are
/// read.
#[tokio::test]
async fn offsets_without_a_topic_id_are_kept_until_their_topic_is_deleted() {
    let (node, c) = single_node();
    let (offset, epoch, time) = (100i64.to_be_bytes(), 1i32.to_be_bytes(), 5i64.to_be_bytes());
    let parts: [&[u8]; 5] = [&[0, 3], &offset, &epoch, &[0, 0], &time];
    let record = (offset_of(0).encode().unwrap(), Some(Bytes::from(parts.concat())));
    node.log.records.lock().push((c.partition_for("g").unwrap(), record));
    assert_eq!(committed(&c).await, [(0, 100)]);
    node.replace_topic(2);
    assert_eq!(committed(&c).await, []);
    c.forget_deleted_topics().await.unwrap();
    until(|| last_record(&node) == (offset_of(0), false)).await;
    assert_eq!(committed_later(&node).await, []);
}

#[tokio::test]
async fn groups_are_listed_described_and_deleted() {
    let (node, c) = single_node();
    let (joined, _) = one_member(&c).await;
    let other = commit(-1, &StrBytes::new(), 0, 1).with_group_id(group("simple"));
    c.call(8, other).await;

    for version in 0..=5 {
        let listed = c.call(5, ListGroupsRequest::default()).await;
        encodes(&listed, version);
        assert_eq!(listed.groups.len(), 2);
    }
    let stable = c.call(5, ListGroupsRequest::default().with_states_filter(vec![text("stable")])).await;
    assert_eq!((stable.groups.len(), stable.groups[0].group_id.as_str()), (1, "g"));
    let none = c.call(5, ListGroupsRequest::default().with_types_filter(vec![text("consumer")])).await;
    assert_eq!(none.groups.len(), 0);

    for version in 0..=6 {
        let request =
            DescribeGroupsRequest::default().with_groups(vec![group("g"), group("simple"), group("no")]);
        let described = c.call(version, request).await;
        encodes(&described, version);
        let states: Vec<_> = described.groups.iter().map(|g| g.group_state.as_str()).collect();
        assert_eq!(states, ["Stable", "Empty", "Dead"]);
        assert_eq!(described.groups[0].members[0].member_id, joined.member_id);
        let missing = if version >= 6 { ResponseError::GroupIdNotFound.code() } else { 0 };
        assert_eq!(described.groups[2].error_code, missing);
    }

    assert_eq!(c.delete_group_named("g".into()).await, Err(ResponseError::NonEmptyGroup));
    assert_eq!(c.delete_group_named("simple".into()).await, Ok(()));
    assert_eq!(c.delete_group_named("no".into()).await, Err(ResponseError::GroupIdNotFound));
    let after = coordinator(&Node::leading(&node.log, 2));
    assert_eq!(after.call(5, ListGroupsRequest::default()).await.groups.len(), 1, "a tombstone is stored");
}

#[tokio::test]
async fn a_deletion_returns_the_offsets_without_confirming_the_leadership() {
    let (node, c) = single_node();
    assert_eq!(commit_simple(&c, 8, 1, 7).await, 0);
    node.confirmations.store(0, Ordering::SeqCst);
    let GroupDeletion::Offsets(Ok(topics)) = c.delete_group(&text("g")).await else { panic!() };
    let [(topic, partitions)] = &topics[..] else { panic!("{topics:?}") };
    let [(1, Ok(Some(at)))] = &partitions[..] else { panic!("{partitions:?}") };
    assert_eq!((topic.as_str(), at.offset, at.metadata.as_str()), ("t", 7, "note"));
    assert_eq!(node.confirmations.load(Ordering::SeqCst), 0);
}

#[tokio::test]
async fn deleting_a_group_deletes_the_offsets_that_are_still_being_stored() {
    let (node, c) = single_node();
    assert_eq!(commit_simple(&c, 8, 0, 1).await, 0);
    node.appends.forget_permits(usize::MAX);
    let committing = {
        let c = c.clone();
        started(async move { commit_simple(&c, 8, 1, 1).await }).await
    };
    committed(&c).await;
    let deleting = {
        let c = c.clone();
        started(async move { c.delete_group_named("g".into()).await }).await
    };
    committed(&c).await;
    node.appends.add_permits(10);
    assert_eq!(committing.await.unwrap(), 0);
    assert_eq!(deleting.await.unwrap(), Ok(()));
    assert_eq!(committed(&c).await, []);
    let after = coordinator(&Node::leading(&node.log, 2));
    assert_eq!(committed(&after).await, []);
}

#[tokio::test]
async fn a_deletion_that_timed_out_never_deletes_what_came_after_it() {
    let node = Node::leading(&Arc::default(), 1);
    let config =
        CoordinatorConfig { append_timeout: Duration::from_millis(20), ..CoordinatorConfig::default() };
    let c = Coordinator::new(node.clone(), config);
    for partition in 0..2 {
        assert_eq!(commit_simple(&c, 8, partition, 1).await, 0);
    }
    node.appends.forget_permits(usize::MAX);
    let delete = async || code(c.delete_group_named("g".into()).await);
    let unavailable = ResponseError::CoordinatorNotAvailable.code();
    assert_eq!(delete().await, unavailable);
    assert_eq!(delete().await, unavailable, "it is neither there nor gone");
    assert_eq!(commit_simple(&c, 8, 0, 2).await, unavailable);
    node.appends.add_permits(1_000);
    let committed_again = async {
        while commit_simple(&c, 8, 0, 2).await != 0 {
            tokio::task::yield_now().await;
        }
    };
    tokio::time::timeout(Duration::from_secs(10), committed_again).await.expect("it is decided");
    assert_eq!(committed(&c).await, [(0, 2)]);
    let after = coordinator(&Node::leading(&node.log, 2));
    assert_eq!(committed(&after).await, [(0, 2)], "whoever leads next sees the same");
}
