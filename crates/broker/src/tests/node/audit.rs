//! The audit entries of Kafka requests.

use std::time::Duration;

use chronik_history::{Entry, Wanted};
use chronik_kafka::backend::{Backend, Identity, TopicRef};

use crate::tests::test_node::TestNode;

fn alice() -> Identity {
    Identity { principal: "User:alice".into(), host: "10.0.0.1".into() }
}

#[tokio::test]
async fn changes_are_noted_one_by_one_and_what_came_to_nothing_is_counted() {
    let alone = TestNode::start(|_| {}).await;
    let node = alone.node();
    alone.topic("orders", "-1").await;
    let topics = ["orders", "payments", "payments"].map(|name| TopicRef::Name(name.to_owned()));
    node.delete_topics(alice(), topics.to_vec(), Duration::from_secs(10)).await;
    node.audit.note_counted();

    let fits =
        Box::new(|entry: &Entry| matches!(entry, Entry::Change(change) if change.action == "topic.delete"));
    let recalled = node.history.recall(Wanted { since_ms: None, until_ms: None, limit: 10, fits }).await;
    let mut changes: Vec<_> = recalled.entries.into_iter().filter_map(Entry::into_change).collect();
    changes.sort_by(|a, b| a.object.cmp(&b.object));
    let [orders, payments] = &changes[..] else { panic!("{changes:?}") };
    for entry in [orders, payments] {
        let by = (&*entry.principal, &*entry.host, &*entry.key_id, &*entry.action);
        assert_eq!(by, ("User:alice", "10.0.0.1", "", "topic.delete"));
    }
    assert_eq!((&*orders.object.to_string(), &*orders.result, orders.times), ("topic orders", "ok", None));
    assert_eq!(payments.object, "topic payments");
    assert_eq!((&*payments.result, payments.times), ("unknown_topic_or_partition", Some(2)));
    alone.stop().await;
}
