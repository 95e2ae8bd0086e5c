//! An operator's changes to a running group.

use kafka_protocol::messages::ConsumerGroupHeartbeatRequest;

use super::*;
use crate::LiveOffset;

/// Joins the member `x`, and returns its epoch.
async fn join_consumer(c: &Coordinator<Node>) -> i32 {
    let request = ConsumerGroupHeartbeatRequest::default()
        .with_group_id(group("g"))
        .with_member_id(text("x"))
        .with_rebalance_timeout_ms(60_000)
        .with_subscribed_topic_names(Some(vec![topic("t")]))
        .with_topic_partitions(Some(Vec::new()));
    let client = Client { id: "client", host: "/10.0.0.1", api_version: 1 };
    c.consumer_heartbeat(client, request, Arc::new(|_| true)).await.member_epoch
}

async fn has_pause(c: &Coordinator<Node>) -> bool {
    let read = |shard: &mut Shard, id: &StrBytes| {
        Ok(!shard.group(id).unwrap().consumer.as_ref().unwrap().paused().is_empty())
    };
    c.in_group(&text("g"), read).await.unwrap()
}

#[tokio::test]
async fn a_commit_is_acknowledged_only_for_the_partitions_that_are_stored() {
    let (_node, c) = single_node();
    let epoch = join_consumer(&c).await;
    let offset = LiveOffset { topic: "t".into(), partition: 0, offset: 10, expected: Some(-1) };
    c.set_live_offsets("g".into(), vec![offset]).await.unwrap();
    let mut request = commit(epoch, &text("x"), 0, 90);
    request.topics.extend(commit(epoch, &text("x"), 1, 70).topics);
    let response = c.call(9, request).await;
    let codes: Vec<_> = response.topics.iter().map(|topic| topic.partitions[0].error_code).collect();
    assert_eq!(codes, [ResponseError::UnknownMemberId.code(), 0]);
    assert_eq!(committed(&c).await, [(0, 10), (1, 70)]);
}

#[tokio::test]
async fn a_pause_ends_when_its_topic_cannot_be_brought_back() {
    for fails_over in [false, true] {
        let (node, mut c) = single_node();
        join_consumer(&c).await;
        c.pause("g".into(), Some(vec![("t".into(), 0)]), true).await.unwrap();
        node.replace_topic(2);
        node.log.kept_topics.lock().push(Uuid::from_u128(1));
        c.forget_deleted_topics().await.unwrap();
        assert!(has_pause(&c).await);

        node.log.kept_topics.lock().clear();
        if fails_over {
            c = coordinator(&Node::leading(&node.log, 2));
        } else {
            c.forget_deleted_topics().await.unwrap();
        }
        assert!(!has_pause(&c).await);
    }
}
