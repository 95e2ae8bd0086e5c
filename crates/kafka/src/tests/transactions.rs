//! What the handlers of transactions decide by themselves.

use kafka_protocol::error::ResponseError;

use super::{client::Running, samples::*};

#[tokio::test]
async fn each_version_of_end_txn_hears_what_it_understands() {
    let running = Running::new().await;
    let mut connection = running.connect().await;
    assert_eq!(connection.call(5, &end_txn(5)).await.producer_epoch, 1);
    for (version, error) in [(1, ResponseError::InvalidProducerEpoch), (2, ResponseError::ProducerFenced)] {
        assert_eq!(
            connection.call(version, &end_txn(version).with_producer_epoch(9)).await.error_code,
            error.code()
        );
    }
}

#[tokio::test]
async fn no_partition_is_added_if_one_does_not_exist() {
    let running = Running::new().await;
    let mut request = add_partitions_to_txn(3);
    request.v3_and_below_topics[0].partitions.push(99);
    let response = running.connect().await.call(3, &request).await;
    let results = &response.results_by_topic_v3_and_below[0].results_by_partition;
    let codes: Vec<_> = results.iter().map(|result| result.partition_error_code).collect();
    assert_eq!(
        codes,
        [ResponseError::OperationNotAttempted.code(), ResponseError::UnknownTopicOrPartition.code()]
    );
}

#[tokio::test]
async fn no_client_commits_by_a_marker() {
    let running = Running::new().await;
    let mut request = write_txn_markers(1);
    request.markers[0].transaction_result = true;
    let response = running.connect().await.call(1, &request).await;
    assert_eq!(response.markers[0].topics[0].partitions[0].error_code, ResponseError::InvalidRequest.code());
}

#[tokio::test]
async fn a_list_has_what_matches_as_a_whole_and_may_be_seen() {
    let running = Running::new().await;
    let mut connection = running.connect().await;
    let mut list = async |pattern| {
        connection.call(2, &list_transactions(2).with_transactional_id_pattern(Some(s(pattern)))).await
    };
    let listed = list("t.").await;
    assert_eq!((listed.transaction_states.len(), listed.unknown_state_filters), (1, vec![s("Pondering")]));
    assert_eq!(list("t").await.transaction_states, []);
    assert_eq!(list("(").await.error_code, ResponseError::InvalidRegularExpression.code());
    running.node.acls().allow("DESCRIBE TRANSACTIONAL_ID other");
    assert_eq!(list("t.").await.transaction_states, []);
}

#[tokio::test]
async fn an_internal_topic_is_not_added() {
    let running = Running::new().await;
    running.node.add_topic("__history");
    let mut request = add_partitions_to_txn(3);
    request.v3_and_below_topics[0].name = topic_name("__history");
    let response = running.connect().await.call(3, &request).await;
    let result = &response.results_by_topic_v3_and_below[0].results_by_partition[0];
    assert_eq!(result.partition_error_code, ResponseError::TopicAuthorizationFailed.code());
}
