//! What the role and the rights of an API key allow, in every API.

use std::{collections::BTreeSet, sync::Arc};

use chronik_acl::{
    Right::{self, ReadRecords, WriteRecords},
    Role::{self, Admin, Operator, Read},
};
use kafka_protocol::{
    error::ResponseError,
    messages::{ApiKey, BrokerId},
};

use super::{
    acls::errors,
    client::{Connection, Running},
    fake::Fake,
    samples::*,
};
use crate::{KeyRights, Limits, testing::Conversation, versions::SERVED};

const EVERYTHING: &str = "ALL TOPIC *, ALL GROUP *, ALL TRANSACTIONAL_ID *, ALL CLUSTER";
const TOPIC_DENIED: i16 = ResponseError::TopicAuthorizationFailed.code();
const GROUP_DENIED: i16 = ResponseError::GroupAuthorizationFailed.code();

/// The role and the rights that the sample request of an API needs.
fn needed(api: ApiKey) -> (Role, &'static [Right]) {
    use ApiKey::*;
    match api {
        Fetch => (Read, &[ReadRecords]),
        Produce | InitProducerId => (Read, &[WriteRecords]),
        ShareFetch | ShareAcknowledge => (Operator, &[ReadRecords]),
        AddPartitionsToTxn | AddOffsetsToTxn | EndTxn | TxnOffsetCommit => (Operator, &[WriteRecords]),
        DescribeAcls | CreateAcls | DeleteAcls | DescribeUserScramCredentials | AlterUserScramCredentials => {
            (Admin, &[])
        }
        OffsetCommit
        | JoinGroup
        | Heartbeat
        | LeaveGroup
        | SyncGroup
        | ConsumerGroupHeartbeat
        | ShareGroupHeartbeat
        | StreamsGroupHeartbeat
        | DeleteGroups
        | OffsetDelete
        | AlterShareGroupOffsets
        | DeleteShareGroupOffsets
        | CreateTopics
        | DeleteTopics
        | DeleteRecords
        | CreatePartitions
        | WriteTxnMarkers
        | AlterConfigs
        | IncrementalAlterConfigs
        | AlterReplicaLogDirs
        | ElectLeaders
        | AlterPartitionReassignments
        | AlterClientQuotas
        | UpdateFeatures
        | UnregisterBroker
        | AddRaftVoter
        | RemoveRaftVoter => (Operator, &[]),
        ApiVersions
        | SaslHandshake
        | SaslAuthenticate
        | Metadata
        | ListOffsets
        | OffsetFetch
        | FindCoordinator
        | OffsetForLeaderEpoch
        | DescribeGroups
        | ListGroups
        | DescribeConfigs
        | DescribeLogDirs
        | ListPartitionReassignments
        | DescribeClientQuotas
        | DescribeQuorum
        | DescribeCluster
        | DescribeProducers
        | DescribeTransactions
        | ListTransactions
        | ConsumerGroupDescribe
        | GetTelemetrySubscriptions
        | PushTelemetry
        | ListConfigResources
        | DescribeTopicPartitions
        | ShareGroupDescribe
        | StreamsGroupDescribe
        | DescribeShareGroupOffsets
        | CreateDelegationToken
        | RenewDelegationToken
        | ExpireDelegationToken
        | DescribeDelegationToken => (Read, &[]),
        other => panic!("state the role that {other:?} needs"),
    }
}

/// Sends the sample of an API's newest native version, and returns whether anything in it was denied.
async fn is_denied(api: ApiKey, key: KeyRights, acls: Option<&str>) -> bool {
    let node = Fake::new();
    if let Some(acls) = acls {
        node.acls().allow(acls);
    }
    let mut conversation = Conversation::with_key(Arc::clone(&node), Some(key));
    // An acknowledgement needs the share session that a fetch opens.
    let opening = (api == ApiKey::ShareAcknowledge).then_some(ApiKey::ShareFetch);
    for api in opening.into_iter().chain([api]) {
        let sample = SAMPLES.iter().rfind(|it| it.served.api == api && it.is_native()).unwrap();
        node.audit_counter.take();
        conversation.respond(sample.frame(&sample.body).freeze()).await.unwrap();
    }
    !node.audit_counter.take().by_event.is_empty()
}

#[tokio::test]
async fn every_api_needs_its_role_and_rights_with_and_without_acls() {
    let grants: [&[Right]; 4] = [&[], &[ReadRecords], &[WriteRecords], &[ReadRecords, WriteRecords]];
    let mut wrong = Vec::new();
    for api in SERVED.iter().map(|served| served.api) {
        let (needed_role, needed_rights) = needed(api);
        for role in [Read, Operator, Admin] {
            for granted in grants {
                let has_rights = role == Admin || needed_rights.iter().all(|it| granted.contains(it));
                let key = KeyRights::new(role, &granted.iter().copied().collect());
                for acls in [None, Some(EVERYTHING)] {
                    if is_denied(api, key, acls).await == (role >= needed_role && has_rights) {
                        wrong.push(format!("{api:?}: {role:?} with {granted:?}, ACLs: {}", acls.is_some()));
                    }
                }
            }
        }
    }
    assert_eq!(wrong, [""; 0]);
}

#[tokio::test]
async fn acls_also_limit_an_admin_key() {
    assert!(is_denied(ApiKey::DeleteTopics, KeyRights::new(Admin, &BTreeSet::new()), Some("")).await);
}

async fn logged_in(role: Role, rights: &[Right]) -> (Running, Connection) {
    let node = Fake::new();
    node.set_key(Some(KeyRights::new(role, &rights.iter().copied().collect())));
    let running = Running::guarded(vec![chronik_sasl::Mechanism::Plain], node, Limits::default()).await;
    let mut connection = running.connect().await;
    connection.call(1, &shake_hands_for("PLAIN")).await;
    assert_eq!(connection.call(2, &authenticate("\0k1\0secret")).await.error_code, 0);
    (running, connection)
}

#[tokio::test]
async fn a_read_key_creates_no_topic_by_naming_it_and_learns_its_operations() {
    const DESCRIBE_AND_DESCRIBE_CONFIGS: i32 = 1 << 8 | 1 << 10;
    let (_running, mut connection) = logged_in(Read, &[]).await;
    let response = connection.call(10, &metadata(10)).await;
    assert_eq!(response.topics[0].topic_authorized_operations, DESCRIBE_AND_DESCRIBE_CONFIGS);
    let mut creating = metadata(12).with_allow_auto_topic_creation(true);
    creating.topics.as_mut().unwrap()[0].name = Some(topic_name("new"));
    assert_eq!(connection.call(12, &creating).await.topics[0].error_code, TOPIC_DENIED);
}

#[tokio::test]
async fn only_an_admin_key_reads_internal_topics_or_fetches_as_a_follower() {
    for (role, expected) in [(Operator, &[TOPIC_DENIED][..]), (Admin, &[])] {
        let (running, mut connection) = logged_in(role, &[ReadRecords]).await;
        running.node.add_topic("__cluster_history");
        let mut internal = fetch(12);
        internal.topics[0].topic = topic_name("__cluster_history");
        assert_eq!(errors(&connection.call(12, &internal).await), expected);
        assert_eq!(errors(&connection.call(12, &fetch(12).with_replica_id(BrokerId(2))).await), expected);
    }
}

#[tokio::test]
async fn with_acls_a_key_needs_the_rights_to_records_to_configure_dead_letters() {
    let mut request = replace_configs("group", &[("errors.deadletterqueue.topic.name", Some("letters"))]);
    request.resources[0].resource_type = 32;
    for (rights, is_denied) in [(&[ReadRecords][..], true), (&[ReadRecords, WriteRecords], false)] {
        let (running, mut connection) = logged_in(Operator, rights).await;
        running.node.acls().allow(EVERYTHING);
        assert_eq!(errors(&connection.call(2, &request).await).contains(&GROUP_DENIED), is_denied);
    }
}
