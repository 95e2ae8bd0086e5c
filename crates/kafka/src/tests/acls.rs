//! The response of each API, depending on the client's permissions.

use std::{collections::BTreeSet, fmt::Debug};

use kafka_protocol::{
    messages::{
        ApiKey, BrokerId, InitProducerIdRequest, MetadataRequest, ProduceRequest, TransactionalId,
        fetch_request::ReplicaState, metadata_request::MetadataRequestTopic,
    },
    protocol::Request,
};

use super::{
    client::{Connection, Running},
    samples::*,
};
use crate::versions::SERVED;

const UNKNOWN_TOPIC: i16 = 3;
const COORDINATOR_NOT_AVAILABLE: i16 = 15;
const UNKNOWN_MEMBER: i16 = 25;
const REBALANCE_IN_PROGRESS: i16 = 27;
const TOPIC: i16 = 29;
const GROUP: i16 = 30;
const CLUSTER: i16 = 31;
const UNSUPPORTED_VERSION: i16 = 35;
const INVALID_CONFIG: i16 = 40;
const INVALID_REQUEST: i16 = 42;
const TRANSACTIONAL_ID: i16 = 53;
const UNKNOWN_ID: i16 = 100;
const REPLICA_NOT_AVAILABLE: i16 = 9;
const LOG_DIR_NOT_FOUND: i16 = 57;
const ELECTION_NOT_NEEDED: i16 = 84;
const ILLEGAL_SASL_STATE: i16 = 34;
const RESOURCE_NOT_FOUND: i16 = 91;
const UNKNOWN_SUBSCRIPTION_ID: i16 = 117;

struct Specification {
    running: Running,
    connection: Connection,
    specified: BTreeSet<i16>,
}

impl Specification {
    async fn new() -> Self {
        let running = Running::new().await;
        let connection = running.connect().await;
        Self { running, connection, specified: BTreeSet::new() }
    }

    /// Checks a request's errors for each case: the client's rights, and the error codes that it then gets,
    /// in the order of the response.
    async fn expect_errors<R>(&mut self, version: i16, request: R, cases: &[(&str, &[i16])])
    where
        R: Request<Response: Debug>,
    {
        self.specified.insert(R::KEY);
        for (allowed, expected) in cases {
            self.running.node.acls().allow(allowed);
            let response = self.connection.call(version, &request).await;
            let api = ApiKey::try_from(R::KEY).unwrap();
            assert_eq!(
                errors(&response),
                *expected,
                "{api:?} v{version} of who may {allowed:?}: {response:?}"
            );
            let is_rejected =
                expected.iter().any(|code| [TOPIC, GROUP, CLUSTER, TRANSACTIONAL_ID].contains(code));
            let noted = self.running.node.audit_counter.take().by_event;
            assert_eq!(is_rejected, !noted.is_empty(), "{api:?} of who may {allowed:?}: noted is {noted:?}");
        }
    }
}

/// Every error code in a response that is not 0.
pub(super) fn errors(response: &impl Debug) -> Vec<i16> {
    let printed = format!("{response:?}");
    let codes = printed.split("error_code: ").skip(1);
    let codes = codes.map(|rest| rest.split([',', ' ']).next().unwrap().parse().unwrap());
    codes.filter(|code| *code != 0).collect()
}

fn transactional(version: i16) -> ProduceRequest {
    produce(version).with_transactional_id(Some(TransactionalId(s("tx"))))
}

/// Asks for a topic, and to create it.
fn creating(name: &str) -> MetadataRequest {
    let topic = MetadataRequestTopic::default().with_name(Some(topic_name(name)));
    metadata(13).with_topics(Some(vec![topic])).with_allow_auto_topic_creation(true)
}

#[tokio::test]
async fn each_api_responds_according_to_the_clients_rights() {
    let mut spec = Specification::new().await;

    // Records.
    spec.expect_errors(12, produce(12), &[("", &[TOPIC]), ("WRITE TOPIC topic", &[])]).await;
    spec.expect_errors(13, produce(13), &[("READ TOPIC topic", &[TOPIC]), ("WRITE TOPIC topic", &[])]).await;
    let transactions: &[(&str, &[i16])] = &[
        ("WRITE TOPIC topic", &[TRANSACTIONAL_ID]),
        ("WRITE TRANSACTIONAL_ID tx", &[TOPIC]),
        ("WRITE TRANSACTIONAL_ID tx, WRITE TOPIC topic", &[]),
    ];
    spec.expect_errors(12, transactional(12), transactions).await;
    spec.expect_errors(12, fetch(12), &[("DESCRIBE TOPIC topic", &[TOPIC]), ("READ TOPIC topic", &[])]).await;
    spec.expect_errors(18, fetch(18), &[("", &[TOPIC]), ("READ TOPIC topic", &[])]).await;
    let follower = fetch(12).with_replica_id(BrokerId(2));
    spec.expect_errors(12, follower, &[("READ TOPIC topic", &[TOPIC]), ("CLUSTER_ACTION CLUSTER", &[])])
        .await;
    let mut unknown = fetch(18).with_replica_state(ReplicaState::default().with_replica_id(BrokerId(2)));
    unknown.topics[0].topic_id = uuid::Uuid::from_u128(1);
    spec.expect_errors(18, unknown, &[("", &[TOPIC]), ("CLUSTER_ACTION CLUSTER", &[UNKNOWN_ID])]).await;
    spec.expect_errors(10, list_offsets(10), &[("", &[TOPIC]), ("DESCRIBE TOPIC topic", &[])]).await;
    let epochs: &[(&str, &[i16])] =
        &[("", &[TOPIC]), ("DESCRIBE TOPIC topic", &[]), ("CLUSTER_ACTION CLUSTER", &[])];
    spec.expect_errors(4, offset_for_leader_epoch(4), epochs).await;
    let deletion = delete_records_of("topic", &[(0, -1)]);
    spec.expect_errors(2, deletion, &[("READ TOPIC topic", &[TOPIC]), ("DELETE TOPIC topic", &[])]).await;

    // Metadata.
    spec.expect_errors(4, api_versions(4), &[("", &[])]).await;
    spec.expect_errors(2, describe_cluster(2), &[("", &[])]).await;
    spec.expect_errors(13, metadata(13), &[("", &[TOPIC]), ("DESCRIBE TOPIC topic", &[])]).await;
    let creation: &[(&str, &[i16])] = &[
        ("CREATE TOPIC a", &[TOPIC]),
        ("DESCRIBE TOPIC a", &[TOPIC]),
        ("DESCRIBE TOPIC a, CREATE TOPIC a", &[]),
    ];
    spec.expect_errors(13, creating("a"), creation).await;
    spec.expect_errors(13, creating("b"), &[("DESCRIBE TOPIC b, CREATE CLUSTER", &[])]).await;
    let pages: &[(&str, &[i16])] =
        &[("", &[TOPIC, TOPIC]), ("DESCRIBE TOPIC topic", &[TOPIC]), ("DESCRIBE TOPIC *", &[UNKNOWN_TOPIC])];
    spec.expect_errors(0, describe_topic_partitions(0), pages).await;

    // Groups.
    let coordinators: &[(&str, &[i16])] = &[
        ("", &[GROUP, GROUP]),
        ("DESCRIBE GROUP group", &[GROUP]),
        ("DESCRIBE GROUP *", &[COORDINATOR_NOT_AVAILABLE]),
    ];
    spec.expect_errors(6, find_coordinator(6), coordinators).await;
    let of_transactions: &[(&str, &[i16])] = &[
        ("DESCRIBE GROUP *", &[TRANSACTIONAL_ID, TRANSACTIONAL_ID]),
        ("DESCRIBE TRANSACTIONAL_ID *", &[COORDINATOR_NOT_AVAILABLE]),
    ];
    spec.expect_errors(6, find_coordinator(6).with_key_type(1), of_transactions).await;
    spec.expect_errors(6, find_coordinator(6).with_key_type(2), &[("DESCRIBE GROUP *", &[CLUSTER, CLUSTER])])
        .await;
    let old_client: &[(&str, &[i16])] = &[("", &[GROUP]), ("DESCRIBE GROUP group", &[])];
    spec.expect_errors(3, find_coordinator(3), old_client).await;
    spec.expect_errors(9, join_group(9), &[("DESCRIBE GROUP group", &[GROUP]), ("READ GROUP group", &[])])
        .await;
    spec.expect_errors(5, sync_group(5), &[("", &[GROUP]), ("READ GROUP group", &[])]).await;
    let member: &[(&str, &[i16])] = &[
        ("DESCRIBE TOPIC topic", &[GROUP]),
        ("READ GROUP group", &[TOPIC]),
        ("READ GROUP group, DESCRIBE TOPIC topic", &[]),
    ];
    spec.expect_errors(1, consumer_group_heartbeat(1), member).await;
    let observer: &[(&str, &[i16])] = &[
        ("", &[GROUP, GROUP]),
        ("DESCRIBE GROUP group", &[GROUP, TOPIC]),
        ("DESCRIBE GROUP group, DESCRIBE TOPIC topic", &[GROUP]),
    ];
    spec.expect_errors(1, consumer_group_describe(1), observer).await;
    spec.expect_errors(1, streams_group_heartbeat(1), member).await;
    let of_one_group: &[(&str, &[i16])] = &[
        ("", &[GROUP]),
        ("DESCRIBE GROUP group", &[TOPIC]),
        ("DESCRIBE GROUP group, DESCRIBE TOPIC topic", &[]),
    ];
    spec.expect_errors(1, streams_group_describe(1), of_one_group).await;
    spec.expect_errors(4, heartbeat(4), &[("", &[GROUP]), ("READ GROUP group", &[REBALANCE_IN_PROGRESS])])
        .await;
    spec.expect_errors(5, leave_group(5), &[("", &[GROUP]), ("READ GROUP group", &[UNKNOWN_MEMBER])]).await;
    let commits: &[(&str, &[i16])] = &[
        ("READ TOPIC topic", &[GROUP]),
        ("READ GROUP group", &[TOPIC]),
        ("READ GROUP group, READ TOPIC topic", &[]),
    ];
    spec.expect_errors(9, offset_commit(9), commits).await;
    let fetches: &[(&str, &[i16])] = &[
        ("DESCRIBE TOPIC topic", &[GROUP]),
        ("DESCRIBE GROUP group", &[TOPIC, TOPIC]),
        ("DESCRIBE GROUP group, DESCRIBE TOPIC topic", &[]),
    ];
    spec.expect_errors(9, offset_fetch(9), fetches).await;
    spec.expect_errors(7, offset_fetch(7), fetches).await;
    let deletions: &[(&str, &[i16])] = &[
        ("READ GROUP group, READ TOPIC topic", &[GROUP]),
        ("DELETE GROUP group", &[TOPIC]),
        ("DELETE GROUP group, READ TOPIC topic", &[]),
    ];
    spec.expect_errors(0, offset_delete(0), deletions).await;
    let mut unknown = offset_delete(0);
    unknown.topics[0].partitions[0].partition_index = 99;
    let deletions: &[(&str, &[i16])] =
        &[("DELETE GROUP group", &[TOPIC]), ("DELETE GROUP group, READ TOPIC topic", &[UNKNOWN_TOPIC])];
    spec.expect_errors(0, unknown, deletions).await;
    spec.expect_errors(6, describe_groups(6), &[("", &[GROUP, GROUP]), ("DESCRIBE GROUP group", &[GROUP])])
        .await;
    spec.expect_errors(5, list_groups(5), &[("", &[])]).await;
    spec.expect_errors(2, delete_groups(2), &[("", &[GROUP, GROUP]), ("DELETE GROUP group", &[GROUP])]).await;

    // Producers.
    let producers: &[(&str, &[i16])] =
        &[("READ TOPIC *", &[CLUSTER]), ("IDEMPOTENT_WRITE CLUSTER", &[]), ("WRITE TOPIC some-topic", &[])];
    spec.expect_errors(5, init_producer_id(5), producers).await;
    let transactional: InitProducerIdRequest =
        init_producer_id(5).with_transactional_id(Some(TransactionalId(s("tx"))));
    let ids: &[(&str, &[i16])] =
        &[("IDEMPOTENT_WRITE CLUSTER", &[TRANSACTIONAL_ID]), ("WRITE TRANSACTIONAL_ID tx", &[])];
    spec.expect_errors(5, transactional, ids).await;

    // Transactions.
    spec.expect_errors(3, add_partitions_to_txn(3), transactions).await;
    let offsets: &[(&str, &[i16])] = &[
        ("READ GROUP group, READ TOPIC topic", &[TRANSACTIONAL_ID]),
        ("WRITE TRANSACTIONAL_ID tx, READ TOPIC topic", &[GROUP]),
        ("WRITE TRANSACTIONAL_ID tx, READ GROUP group, READ TOPIC topic", &[]),
    ];
    spec.expect_errors(4, add_offsets_to_txn(4), offsets).await;
    spec.expect_errors(5, txn_offset_commit(5), offsets).await;
    spec.expect_errors(5, txn_offset_commit(5), &[("WRITE TRANSACTIONAL_ID tx, READ GROUP group", &[TOPIC])])
        .await;
    spec.expect_errors(5, end_txn(5), ids).await;
    spec.expect_errors(0, describe_transactions(0), ids).await;
    spec.expect_errors(2, list_transactions(2), &[("", &[])]).await;
    spec.expect_errors(
        0,
        describe_producers(0),
        &[("WRITE TOPIC topic", &[TOPIC]), ("READ TOPIC topic", &[])],
    )
    .await;
    spec.expect_errors(1, write_txn_markers(1), &[("WRITE TOPIC topic", &[CLUSTER]), ("ALTER CLUSTER", &[])])
        .await;

    // Topics. The second error of the second case is that of the created topic's configuration.
    let creations: &[(&str, &[i16])] = &[
        ("", &[TOPIC, TOPIC]),
        ("CREATE TOPIC placed", &[TOPIC, TOPIC]),
        ("CREATE TOPIC placed, DESCRIBE_CONFIGS TOPIC placed", &[TOPIC]),
        ("CREATE CLUSTER, DESCRIBE_CONFIGS TOPIC *", &[]),
    ];
    spec.expect_errors(7, create_topics(7), creations).await;
    let growths: &[(&str, &[i16])] =
        &[("", &[TOPIC, TOPIC]), ("ALTER TOPIC topic", &[TOPIC]), ("ALTER TOPIC *", &[UNKNOWN_TOPIC])];
    spec.expect_errors(3, create_partitions(3), growths).await;
    let deletions: &[(&str, &[i16])] = &[
        ("", &[TOPIC, TOPIC]),
        ("DESCRIBE TOPIC *", &[TOPIC, UNKNOWN_TOPIC]),
        ("DELETE TOPIC topic", &[TOPIC]),
        ("DELETE CLUSTER", &[UNKNOWN_TOPIC]),
    ];
    spec.expect_errors(5, delete_topics(5), deletions).await;

    // Configurations: of a topic, of a broker, and of what does not exist.
    let descriptions: &[(&str, &[i16])] = &[
        ("", &[TOPIC, CLUSTER, INVALID_REQUEST]),
        ("DESCRIBE_CONFIGS TOPIC topic", &[CLUSTER, INVALID_REQUEST]),
        ("DESCRIBE_CONFIGS CLUSTER", &[TOPIC, INVALID_REQUEST]),
    ];
    spec.expect_errors(4, describe_configs(4), descriptions).await;
    let changes: &[(&str, &[i16])] = &[
        ("", &[TOPIC, CLUSTER, INVALID_REQUEST]),
        ("ALTER_CONFIGS TOPIC topic", &[CLUSTER, INVALID_REQUEST]),
        ("ALTER_CONFIGS CLUSTER", &[TOPIC, INVALID_CONFIG, INVALID_REQUEST]),
    ];
    spec.expect_errors(1, incremental_alter_configs(1), changes).await;
    let replacements: &[(&str, &[i16])] =
        &[("DESCRIBE_CONFIGS TOPIC topic", &[TOPIC]), ("ALTER_CONFIGS TOPIC topic", &[])];
    spec.expect_errors(2, replace_configs("topic", &[]), replacements).await;

    // The cluster.
    let log_dirs: &[(&str, &[i16])] = &[
        ("DESCRIBE CLUSTER", &[CLUSTER; 4]),
        ("ALTER CLUSTER", &[REPLICA_NOT_AVAILABLE, LOG_DIR_NOT_FOUND, LOG_DIR_NOT_FOUND]),
    ];
    spec.expect_errors(2, alter_replica_log_dirs(2), log_dirs).await;
    spec.expect_errors(4, describe_log_dirs(4), &[("", &[CLUSTER]), ("DESCRIBE CLUSTER", &[])]).await;
    let elections: &[(&str, &[i16])] =
        &[("", &[CLUSTER; 4]), ("ALTER CLUSTER", &[ELECTION_NOT_NEEDED, UNKNOWN_TOPIC])];
    spec.expect_errors(2, elect_leaders(2), elections).await;
    let moves = reassign(1, "topic", &[(0, Some(&[2, 1]))]);
    spec.expect_errors(1, moves, &[("", &[CLUSTER, CLUSTER]), ("ALTER CLUSTER", &[])]).await;
    spec.expect_errors(0, list_partition_reassignments(0), &[("", &[CLUSTER]), ("DESCRIBE CLUSTER", &[])])
        .await;

    let voters: &[(&str, &[i16])] = &[("", &[CLUSTER]), ("ALTER CLUSTER", &[UNSUPPORTED_VERSION])];
    spec.expect_errors(0, add_raft_voter(0), voters).await;
    spec.expect_errors(0, remove_raft_voter(0), voters).await;
    spec.expect_errors(2, describe_quorum(2), &[("", &[CLUSTER]), ("DESCRIBE CLUSTER", &[])]).await;
    spec.expect_errors(2, update_features(2), &[("DESCRIBE CLUSTER", &[CLUSTER]), ("ALTER CLUSTER", &[])])
        .await;
    spec.expect_errors(0, unregister_broker(0), &[("", &[CLUSTER]), ("ALTER CLUSTER", &[INVALID_REQUEST])])
        .await;
    spec.expect_errors(1, list_config_resources(1), &[("", &[CLUSTER]), ("DESCRIBE_CONFIGS CLUSTER", &[])])
        .await;

    // Client metrics: every client may push its own.
    spec.expect_errors(0, get_telemetry_subscriptions(0), &[("", &[])]).await;
    spec.expect_errors(0, push_telemetry(0), &[("", &[UNKNOWN_SUBSCRIPTION_ID])]).await;

    // Delegation tokens: an anonymous client may not request them.
    let not_allowed: &[(&str, &[i16])] = &[("ALTER CLUSTER", &[64])];
    spec.expect_errors(3, create_delegation_token(3), not_allowed).await;
    spec.expect_errors(2, renew_delegation_token(2), not_allowed).await;
    spec.expect_errors(2, expire_delegation_token(2), not_allowed).await;
    spec.expect_errors(3, describe_delegation_token(3), not_allowed).await;

    // Access control lists: one entry or filter that is sound, and one that is not.
    spec.expect_errors(3, describe_acls(3), &[("", &[CLUSTER]), ("DESCRIBE CLUSTER", &[])]).await;
    let changes: &[(&str, &[i16])] =
        &[("DESCRIBE CLUSTER", &[CLUSTER, CLUSTER]), ("ALTER CLUSTER", &[INVALID_REQUEST])];
    spec.expect_errors(3, create_acls(3), changes).await;
    spec.expect_errors(3, delete_acls(3), changes).await;

    // Who may log in.
    spec.expect_errors(1, sasl_handshake(1), &[("", &[ILLEGAL_SASL_STATE])]).await;
    spec.expect_errors(2, sasl_authenticate(2), &[("", &[ILLEGAL_SASL_STATE])]).await;
    spec.expect_errors(1, describe_client_quotas(1), &[("", &[CLUSTER]), ("DESCRIBE_CONFIGS CLUSTER", &[])])
        .await;
    let quotas: &[(&str, &[i16])] = &[("", &[CLUSTER]), ("ALTER_CONFIGS CLUSTER", &[])];
    spec.expect_errors(1, alter_client_quotas(1), quotas).await;
    let descriptions: &[(&str, &[i16])] =
        &[("", &[CLUSTER; 3]), ("DESCRIBE CLUSTER", &[RESOURCE_NOT_FOUND, RESOURCE_NOT_FOUND])];
    spec.expect_errors(0, describe_user_scram_credentials(0), descriptions).await;
    let passwords: &[(&str, &[i16])] =
        &[("DESCRIBE CLUSTER", &[CLUSTER, CLUSTER]), ("ALTER CLUSTER", &[RESOURCE_NOT_FOUND])];
    spec.expect_errors(0, alter_user_scram_credentials(0), passwords).await;

    // Share groups.
    let joining: &[(&str, &[i16])] = &[
        ("DESCRIBE GROUP group", &[GROUP]),
        ("READ GROUP group", &[TOPIC]),
        ("READ GROUP group, DESCRIBE TOPIC topic", &[]),
    ];
    spec.expect_errors(1, share_group_heartbeat(1), joining).await;
    let describing: &[(&str, &[i16])] = &[
        ("", &[GROUP]),
        ("DESCRIBE GROUP group", &[TOPIC]),
        ("DESCRIBE GROUP group, DESCRIBE TOPIC topic", &[]),
    ];
    spec.expect_errors(1, share_group_describe(1), describing).await;
    spec.expect_errors(0, describe_share_group_offsets(0), describing).await;
    let reading: &[(&str, &[i16])] = &[
        ("DESCRIBE GROUP group, READ TOPIC topic", &[GROUP]),
        ("READ GROUP group, DESCRIBE TOPIC topic", &[TOPIC]),
        ("READ GROUP group, READ TOPIC topic", &[]),
    ];
    spec.expect_errors(1, share_fetch(1), reading).await;
    spec.expect_errors(1, share_acknowledge(1), &reading[..2]).await;
    spec.expect_errors(1, share_acknowledge(1).with_share_session_epoch(2), &reading[2..]).await;
    spec.expect_errors(0, alter_share_group_offsets(0), reading).await;
    let deleting: &[(&str, &[i16])] = &[
        ("READ GROUP group, READ TOPIC topic", &[GROUP]),
        ("DELETE GROUP group, DESCRIBE TOPIC topic", &[TOPIC]),
        ("DELETE GROUP group, READ TOPIC topic", &[]),
    ];
    spec.expect_errors(0, delete_share_group_offsets(0), deleting).await;

    let served: BTreeSet<i16> = SERVED.iter().map(|served| served.api as i16).collect();
    assert_eq!(spec.specified, served, "say here what each API that is served answers");
}
