//! What a dry run predicts, compared with the change itself.

use std::collections::BTreeMap;

use chronik_admin_types::v1::{AlterTopicRequest, DeleteTopicRequest, Hazard};
use chronik_cluster::now_ms;
use chronik_history::{Consequences, ExactChange};
use chronik_node::base::caller::Caller;

use crate::tests::test_node::{TEST_TIMEOUT, TestNode};

#[tokio::test]
async fn a_dry_run_reports_what_retention_deletes() {
    let alone = TestNode::start(|config| config.upkeep.retention_check_interval = TEST_TIMEOUT * 360).await;
    let topic = alone.topic("orders", "-1").await;
    for timestamp in [1_000, 2_000, now_ms()] {
        alone.append(topic, timestamp).await;
    }
    let before = alone.partition(topic).log_bytes();
    let alter = async |dry_run| {
        let config = BTreeMap::from([("retention.ms".to_owned(), Some("60000".to_owned()))]);
        let request = AlterTopicRequest { config, dry_run, ..AlterTopicRequest::default() };
        alone
            .node()
            .topic_changes
            .alter_topic("orders".into(), request, &Caller::node(), &Consequences::default())
            .await
            .unwrap()
    };
    let effect = alter(true).await.effect.unwrap();
    alone.node().maintenance.enforce_retention().await.unwrap();
    assert_eq!(alone.partition(topic).bounds(), (0, 3), "a dry run changes nothing");
    alter(false).await;
    alone.node().maintenance.enforce_retention().await.unwrap();
    assert_eq!((effect.records, alone.partition(topic).bounds()), (2, (2, 3)));
    assert_eq!(effect.bytes, before - alone.partition(topic).log_bytes());
    let deleted = alone
        .node()
        .topic_changes
        .delete_topic("orders".into(), DeleteTopicRequest::default(), &Caller::node())
        .await
        .unwrap();
    assert_eq!(deleted.message, "topic orders deleted: 1 record in 1 partition");
    alone.stop().await;
}

#[tokio::test]
async fn a_change_in_a_spawned_task_reports_its_consequences() {
    let alone = TestNode::start(|_| {}).await;
    alone.topic("orders", "-1").await;
    let consequences = Consequences::default();
    let (changes, shared) = (alone.node().topic_changes.clone(), consequences.clone());
    let config = BTreeMap::from([("retention.ms".to_owned(), Some("60000".to_owned()))]);
    let request = AlterTopicRequest { config, ..AlterTopicRequest::default() };
    let change = async move { changes.alter_topic("orders".into(), request, &Caller::node(), &shared).await };
    tokio::spawn(change).await.unwrap().unwrap();
    assert_eq!(consequences.take_hazards(), [Hazard::ShorterRetention].into());
    let undo_actions: Vec<_> = consequences.take_exact().iter().map(ExactChange::undo_action).collect();
    assert_eq!(undo_actions, [Some(chronik_admin_types::v1::ALTER_TOPIC.action())]);
    alone.stop().await;
}

#[tokio::test]
async fn the_preview_of_more_partitions_warns_that_the_keys_of_a_compacted_topic_move() {
    let alone = TestNode::start(|_| {}).await;
    alone.topic_with("users", &[("cleanup.policy", "compact")]).await;
    alone.topic("orders", "-1").await;
    for (topic, partitions, warns) in
        [("users", Some(2), true), ("users", None, false), ("orders", Some(2), false)]
    {
        let config = BTreeMap::from([("segment.ms".to_owned(), Some("3600000".to_owned()))]);
        let request = AlterTopicRequest { partitions, config, dry_run: true, ..AlterTopicRequest::default() };
        let (changes, consequences) = (&alone.node().topic_changes, Consequences::default());
        let preview =
            changes.alter_topic(topic.into(), request, &Caller::node(), &consequences).await.unwrap();
        assert_eq!(preview.message.contains("keys move to other partitions"), warns, "{}", preview.message);
    }
    alone.stop().await;
}
