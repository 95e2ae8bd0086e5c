//! Every API responds in every version that is served, and a client can read the response.

use bytes::BytesMut;
use kafka_protocol::protocol::{Encodable, Request};

use super::{
    client::{Connection, Running},
    samples::*,
};
use crate::{
    response::Response,
    schema::check_response,
    testing::{Conversation, fake::Fake},
    versions::served,
};

async fn in_every_version<R: Request>(connection: &mut Connection, make: fn(i16) -> R, asked: &mut usize) {
    let served = served(R::KEY).unwrap();
    for version in served.min_native..=served.max_native {
        let mut body = BytesMut::new();
        connection.call(version, &make(version)).await.encode(&mut body, version).unwrap();
        let body = body.freeze();
        assert_eq!(check_response(R::KEY, version, body.clone()), Ok(body), "API {} v{version}", R::KEY);
    }
    *asked += 1;
}

#[test]
fn a_response_that_announces_more_than_it_has_is_not_decoded() {
    let billions_of_brokers = [0x7f, 0xff, 0xff, 0xff];
    let metadata = kafka_protocol::messages::ApiKey::Metadata as i16;
    assert!(check_response(metadata, 1, billions_of_brokers.to_vec().into()).is_err());
}

#[tokio::test]
async fn every_api_answers_in_every_version() {
    let running = Running::new().await;
    ask_everything(&running).await;
}

#[tokio::test]
async fn every_api_responds_in_every_version_to_a_client_without_permissions() {
    let running = Running::new().await;
    running.node.acls().allow("");
    ask_everything(&running).await;
    assert!(running.node.produced().is_empty());
}

/// `kafka-protocol` cannot read these responses. The comparison with Kafka in `tests/differential` checks their content.
#[tokio::test]
async fn every_version_that_is_transcoded_gets_a_response() {
    let transcoded: Vec<_> = SAMPLES.iter().filter(|sample| !sample.is_native()).collect();
    assert_eq!(transcoded.len(), 35);
    for sample in transcoded {
        let answer = Conversation::with(Fake::new()).answer(sample.frame(&sample.body).freeze()).await;
        assert!(matches!(answer, Ok(Response::Frame { .. })), "{:?} v{}", sample.served.api, sample.version);
    }
}

async fn ask_everything(running: &Running) {
    let mut c = running.connect().await;
    let mut asked = 0;
    in_every_version(&mut c, produce, &mut asked).await;
    in_every_version(&mut c, fetch, &mut asked).await;
    in_every_version(&mut c, list_offsets, &mut asked).await;
    in_every_version(&mut c, metadata, &mut asked).await;
    in_every_version(&mut c, offset_commit, &mut asked).await;
    in_every_version(&mut c, offset_fetch, &mut asked).await;
    in_every_version(&mut c, find_coordinator, &mut asked).await;
    in_every_version(&mut c, join_group, &mut asked).await;
    in_every_version(&mut c, heartbeat, &mut asked).await;
    in_every_version(&mut c, leave_group, &mut asked).await;
    in_every_version(&mut c, sync_group, &mut asked).await;
    in_every_version(&mut c, describe_groups, &mut asked).await;
    in_every_version(&mut c, list_groups, &mut asked).await;
    in_every_version(&mut c, consumer_group_heartbeat, &mut asked).await;
    in_every_version(&mut c, consumer_group_describe, &mut asked).await;
    in_every_version(&mut c, api_versions, &mut asked).await;
    in_every_version(&mut c, create_topics, &mut asked).await;
    in_every_version(&mut c, delete_topics, &mut asked).await;
    in_every_version(&mut c, delete_records, &mut asked).await;
    in_every_version(&mut c, init_producer_id, &mut asked).await;
    in_every_version(&mut c, offset_for_leader_epoch, &mut asked).await;
    in_every_version(&mut c, describe_configs, &mut asked).await;
    in_every_version(&mut c, alter_configs, &mut asked).await;
    in_every_version(&mut c, alter_replica_log_dirs, &mut asked).await;
    in_every_version(&mut c, describe_log_dirs, &mut asked).await;
    in_every_version(&mut c, create_partitions, &mut asked).await;
    in_every_version(&mut c, delete_groups, &mut asked).await;
    in_every_version(&mut c, elect_leaders, &mut asked).await;
    in_every_version(&mut c, incremental_alter_configs, &mut asked).await;
    in_every_version(&mut c, alter_partition_reassignments, &mut asked).await;
    in_every_version(&mut c, list_partition_reassignments, &mut asked).await;
    in_every_version(&mut c, offset_delete, &mut asked).await;
    in_every_version(&mut c, describe_cluster, &mut asked).await;
    in_every_version(&mut c, describe_topic_partitions, &mut asked).await;
    in_every_version(&mut c, sasl_handshake, &mut asked).await;
    in_every_version(&mut c, sasl_authenticate, &mut asked).await;
    in_every_version(&mut c, describe_client_quotas, &mut asked).await;
    in_every_version(&mut c, alter_client_quotas, &mut asked).await;
    in_every_version(&mut c, describe_user_scram_credentials, &mut asked).await;
    in_every_version(&mut c, alter_user_scram_credentials, &mut asked).await;
    in_every_version(&mut c, describe_acls, &mut asked).await;
    in_every_version(&mut c, create_acls, &mut asked).await;
    in_every_version(&mut c, delete_acls, &mut asked).await;
    in_every_version(&mut c, add_partitions_to_txn, &mut asked).await;
    in_every_version(&mut c, add_offsets_to_txn, &mut asked).await;
    in_every_version(&mut c, end_txn, &mut asked).await;
    in_every_version(&mut c, write_txn_markers, &mut asked).await;
    in_every_version(&mut c, txn_offset_commit, &mut asked).await;
    in_every_version(&mut c, describe_producers, &mut asked).await;
    in_every_version(&mut c, describe_transactions, &mut asked).await;
    in_every_version(&mut c, list_transactions, &mut asked).await;
    in_every_version(&mut c, add_raft_voter, &mut asked).await;
    in_every_version(&mut c, remove_raft_voter, &mut asked).await;
    in_every_version(&mut c, describe_quorum, &mut asked).await;
    in_every_version(&mut c, update_features, &mut asked).await;
    in_every_version(&mut c, unregister_broker, &mut asked).await;
    in_every_version(&mut c, get_telemetry_subscriptions, &mut asked).await;
    in_every_version(&mut c, push_telemetry, &mut asked).await;
    in_every_version(&mut c, list_config_resources, &mut asked).await;
    in_every_version(&mut c, create_delegation_token, &mut asked).await;
    in_every_version(&mut c, renew_delegation_token, &mut asked).await;
    in_every_version(&mut c, expire_delegation_token, &mut asked).await;
    in_every_version(&mut c, describe_delegation_token, &mut asked).await;
    in_every_version(&mut c, share_group_heartbeat, &mut asked).await;
    in_every_version(&mut c, share_group_describe, &mut asked).await;
    in_every_version(&mut c, share_fetch, &mut asked).await;
    in_every_version(&mut c, share_acknowledge, &mut asked).await;
    in_every_version(&mut c, describe_share_group_offsets, &mut asked).await;
    in_every_version(&mut c, alter_share_group_offsets, &mut asked).await;
    in_every_version(&mut c, delete_share_group_offsets, &mut asked).await;
    assert_eq!(asked, crate::versions::SERVED.len());
}
