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

async fn in_every_version<R: Request>(connection: &mut Connection, make: fn(i16) -> R, requests: &mut usize) {
    let served = served(R::KEY).unwrap();
    for version in served.min_native..=served.max_native {
        let mut body = BytesMut::new();
        connection.call(version, &make(version)).await.encode(&mut body, version).unwrap();
        let body = body.freeze();
        assert_eq!(check_response(R::KEY, version, body.clone()), Ok(body), "API {} v{version}", R::KEY);
    }
    *requests += 1;
}

#[test]
fn a_response_that_announces_more_than_it_has_is_not_decoded() {
    let billions_of_brokers = [0x7f, 0xff, 0xff, 0xff];
    let metadata = kafka_protocol::messages::ApiKey::Metadata as i16;
    assert!(check_response(metadata, 1, billions_of_brokers.to_vec().into()).is_err());
}

#[tokio::test]
async fn every_api_responds_in_every_version() {
    let running = Running::new().await;
    call_every_api(&running).await;
}

#[tokio::test]
async fn every_api_responds_in_every_version_to_a_client_without_permissions() {
    let running = Running::new().await;
    running.node.acls().allow("");
    call_every_api(&running).await;
    assert!(running.node.produced().is_empty());
}

/// `kafka-protocol` cannot read these responses. The comparison with Kafka in `tests/differential` checks their content.
#[tokio::test]
async fn every_version_that_is_transcoded_gets_a_response() {
    let transcoded: Vec<_> = SAMPLES.iter().filter(|sample| !sample.is_native()).collect();
    assert_eq!(transcoded.len(), 35);
    for sample in transcoded {
        let response = Conversation::with(Fake::new()).respond(sample.frame(&sample.body).freeze()).await;
        assert!(
            matches!(response, Ok(Response::Frame { .. })),
            "{:?} v{}",
            sample.served.api,
            sample.version
        );
    }
}

async fn call_every_api(running: &Running) {
    let mut c = running.connect().await;
    let mut requests = 0;
    in_every_version(&mut c, produce, &mut requests).await;
    in_every_version(&mut c, fetch, &mut requests).await;
    in_every_version(&mut c, list_offsets, &mut requests).await;
    in_every_version(&mut c, metadata, &mut requests).await;
    in_every_version(&mut c, offset_commit, &mut requests).await;
    in_every_version(&mut c, offset_fetch, &mut requests).await;
    in_every_version(&mut c, find_coordinator, &mut requests).await;
    in_every_version(&mut c, join_group, &mut requests).await;
    in_every_version(&mut c, heartbeat, &mut requests).await;
    in_every_version(&mut c, leave_group, &mut requests).await;
    in_every_version(&mut c, sync_group, &mut requests).await;
    in_every_version(&mut c, describe_groups, &mut requests).await;
    in_every_version(&mut c, list_groups, &mut requests).await;
    in_every_version(&mut c, consumer_group_heartbeat, &mut requests).await;
    in_every_version(&mut c, consumer_group_describe, &mut requests).await;
    in_every_version(&mut c, api_versions, &mut requests).await;
    in_every_version(&mut c, create_topics, &mut requests).await;
    in_every_version(&mut c, delete_topics, &mut requests).await;
    in_every_version(&mut c, delete_records, &mut requests).await;
    in_every_version(&mut c, init_producer_id, &mut requests).await;
    in_every_version(&mut c, offset_for_leader_epoch, &mut requests).await;
    in_every_version(&mut c, describe_configs, &mut requests).await;
    in_every_version(&mut c, alter_configs, &mut requests).await;
    in_every_version(&mut c, alter_replica_log_dirs, &mut requests).await;
    in_every_version(&mut c, describe_log_dirs, &mut requests).await;
    in_every_version(&mut c, create_partitions, &mut requests).await;
    in_every_version(&mut c, delete_groups, &mut requests).await;
    in_every_version(&mut c, elect_leaders, &mut requests).await;
    in_every_version(&mut c, incremental_alter_configs, &mut requests).await;
    in_every_version(&mut c, alter_partition_reassignments, &mut requests).await;
    in_every_version(&mut c, list_partition_reassignments, &mut requests).await;
    in_every_version(&mut c, offset_delete, &mut requests).await;
    in_every_version(&mut c, describe_cluster, &mut requests).await;
    in_every_version(&mut c, describe_topic_partitions, &mut requests).await;
    in_every_version(&mut c, sasl_handshake, &mut requests).await;
    in_every_version(&mut c, sasl_authenticate, &mut requests).await;
    in_every_version(&mut c, describe_client_quotas, &mut requests).await;
    in_every_version(&mut c, alter_client_quotas, &mut requests).await;
    in_every_version(&mut c, describe_user_scram_credentials, &mut requests).await;
    in_every_version(&mut c, alter_user_scram_credentials, &mut requests).await;
    in_every_version(&mut c, describe_acls, &mut requests).await;
    in_every_version(&mut c, create_acls, &mut requests).await;
    in_every_version(&mut c, delete_acls, &mut requests).await;
    in_every_version(&mut c, add_partitions_to_txn, &mut requests).await;
    in_every_version(&mut c, add_offsets_to_txn, &mut requests).await;
    in_every_version(&mut c, end_txn, &mut requests).await;
    in_every_version(&mut c, write_txn_markers, &mut requests).await;
    in_every_version(&mut c, txn_offset_commit, &mut requests).await;
    in_every_version(&mut c, describe_producers, &mut requests).await;
    in_every_version(&mut c, describe_transactions, &mut requests).await;
    in_every_version(&mut c, list_transactions, &mut requests).await;
    in_every_version(&mut c, add_raft_voter, &mut requests).await;
    in_every_version(&mut c, remove_raft_voter, &mut requests).await;
    in_every_version(&mut c, describe_quorum, &mut requests).await;
    in_every_version(&mut c, update_features, &mut requests).await;
    in_every_version(&mut c, unregister_broker, &mut requests).await;
    in_every_version(&mut c, get_telemetry_subscriptions, &mut requests).await;
    in_every_version(&mut c, push_telemetry, &mut requests).await;
    in_every_version(&mut c, list_config_resources, &mut requests).await;
    in_every_version(&mut c, create_delegation_token, &mut requests).await;
    in_every_version(&mut c, renew_delegation_token, &mut requests).await;
    in_every_version(&mut c, expire_delegation_token, &mut requests).await;
    in_every_version(&mut c, describe_delegation_token, &mut requests).await;
    in_every_version(&mut c, share_group_heartbeat, &mut requests).await;
    in_every_version(&mut c, share_group_describe, &mut requests).await;
    in_every_version(&mut c, streams_group_heartbeat, &mut requests).await;
    in_every_version(&mut c, streams_group_describe, &mut requests).await;
    in_every_version(&mut c, share_fetch, &mut requests).await;
    in_every_version(&mut c, share_acknowledge, &mut requests).await;
    in_every_version(&mut c, describe_share_group_offsets, &mut requests).await;
    in_every_version(&mut c, alter_share_group_offsets, &mut requests).await;
    in_every_version(&mut c, delete_share_group_offsets, &mut requests).await;
    assert_eq!(requests, crate::versions::SERVED.len());
}
