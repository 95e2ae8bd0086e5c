//! The search for loops among dead-letter topics.

use std::collections::BTreeSet;
use std::future::ready;

use chronik_node::base::errors::stopping;
use chronik_node::data::group_config::dead_letter_topic::is_loop;

use crate::tests::test_node::TestNode;

#[tokio::test(flavor = "multi_thread")]
async fn a_group_with_unknown_topics_does_not_rule_out_a_loop() {
    let running = TestNode::start(|_| {}).await;
    let changes = [("errors.deadletterqueue.topic.name".to_owned(), Some("dlq.a".to_owned()))];
    running.node().topics.store_group_config("other".into(), changes.into(), false).await.unwrap();
    let image = running.node().context.metadata.image();
    let only = |topic: &str| BTreeSet::from([topic.to_owned()]);
    for (topics, expected) in
        [(Ok(only("dlq.b")), Ok(true)), (Ok(only("jobs")), Ok(false)), (Err(stopping()), Err(stopping()))]
    {
        assert_eq!(is_loop(&image, only("dlq.a"), "dlq.b", |_| ready(topics.clone())).await, expected);
    }
    running.stop().await;
}
