//! Unusual requests whose response decides what a client does next. `tests/differential` compares them with Kafka.

use super::{acls::errors, client::Running, samples::*};

#[tokio::test]
async fn an_invalid_topic_name_is_not_reported_as_unknown() {
    let running = Running::new().await;
    let mut connection = running.connect().await;
    let (mut describe, mut alter, mut producers) =
        (describe_configs(4), incremental_alter_configs(1), describe_producers(0));
    describe.resources[0].resource_name = s("a b");
    alter.resources[0].resource_name = s("a b");
    producers.topics[0].name = topic_name("a b");
    assert_eq!(errors(&connection.call(4, &describe).await)[0], 17);
    assert_eq!(errors(&connection.call(1, &alter).await)[0], 17);
    assert_eq!(errors(&connection.call(0, &producers).await)[0], 17);
}

#[tokio::test]
async fn a_cursor_outside_the_requested_topics_is_not_the_last_page() {
    let running = Running::new().await;
    let mut request = describe_topic_partitions(0);
    request.cursor.as_mut().unwrap().topic_name = topic_name("z");
    assert_eq!(errors(&running.connect().await.call(0, &request).await), [42, 42]);
}

#[tokio::test]
async fn a_stopped_broker_is_listed_as_fenced_on_request() {
    let running = Running::new().await;
    for (include, expected) in [(false, &[false, false][..]), (true, &[false, false, true])] {
        let request = describe_cluster(2).with_include_fenced_brokers(include);
        let brokers = running.connect().await.call(2, &request).await.brokers;
        assert_eq!(brokers.iter().map(|broker| broker.is_fenced).collect::<Vec<_>>(), expected);
    }
}
