//! The APIs and versions that this node serves: one table for `ApiVersions`, the length checks and the
//! dispatcher.
//!
//! The table has only what works. The highest versions are those of Kafka 4.4. The lowest are those of Kafka 3.9,
//! except for Fetch. A line added here needs an arm in [`super::api::start`], and says who may use the API.

use std::ops::RangeInclusive;

use chronik_acl::Operation::{self, Alter, AlterConfigs, Describe, DescribeConfigs};
use kafka_protocol::messages::ApiKey;

use self::Access::{ByHandler, Cluster, Everybody};
use super::schema::{
    Schema, admin, cluster, data, groups, login, newer, quotas, responses, share, streams, telemetry,
    transactions,
};

/// One API and its versions.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Served {
    pub(crate) api: ApiKey,
    /// Lowest version that is served.
    pub(crate) min: i16,
    /// Lowest version that `kafka-protocol` has. Lower ones are [transcoded](Schema::transcode) to and from it.
    pub(crate) min_native: i16,
    /// The fields of its response, if they differ between `min` and `min_native`.
    pub(crate) old_response: Option<&'static Schema>,
    /// Highest version that is served.
    pub(crate) max: i16,
    /// Highest version whose fields the handlers and the client use. Higher ones are transcoded too.
    pub(crate) max_native: i16,
    /// The fields of its response, if they differ between `max_native` and `max`.
    pub(crate) new_response: Option<&'static Schema>,
    /// The fields of its request.
    pub(crate) schema: &'static Schema,
    /// Which clients may use it.
    pub(crate) access: Access,
}

/// Decides which clients may use an API while access control lists are applied.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Access {
    /// Every client may use the API.
    Everybody,
    /// Only clients that may do this operation on the cluster. [`super::api`] rejects the others before the
    /// handler sees their requests.
    Cluster(Operation),
    /// The handler checks each topic, group or other resource that a request names, and rejects only those
    /// that the client may not use.
    ByHandler,
}

pub(crate) const fn serve(
    api: ApiKey,
    min: i16,
    max: i16,
    schema: &'static Schema,
    access: Access,
) -> Served {
    Served {
        api,
        min,
        min_native: min,
        old_response: None,
        max,
        max_native: max,
        new_response: None,
        schema,
        access,
    }
}

/// All APIs that are served.
pub(crate) const SERVED: &[Served] = &[
    serve(ApiKey::Produce, 3, 13, &data::PRODUCE, ByHandler).and_older(Some(&responses::PRODUCE)),
    serve(ApiKey::Fetch, 4, 18, &data::FETCH, ByHandler),
    serve(ApiKey::ListOffsets, 1, 10, &data::LIST_OFFSETS, ByHandler)
        .and_older(Some(&responses::LIST_OFFSETS))
        .and_newer(11, None),
    serve(ApiKey::Metadata, 0, 13, &data::METADATA, ByHandler),
    serve(ApiKey::OffsetCommit, 2, 9, &groups::OFFSET_COMMIT, ByHandler)
        .and_older(None)
        .and_newer(10, Some(&newer::OFFSET_COMMIT)),
    serve(ApiKey::OffsetFetch, 1, 9, &groups::OFFSET_FETCH, ByHandler)
        .and_older(None)
        .and_newer(10, Some(&newer::OFFSET_FETCH)),
    serve(ApiKey::FindCoordinator, 0, 6, &groups::FIND_COORDINATOR, ByHandler),
    serve(ApiKey::JoinGroup, 0, 9, &groups::JOIN_GROUP, ByHandler),
    serve(ApiKey::Heartbeat, 0, 4, &groups::HEARTBEAT, ByHandler),
    serve(ApiKey::LeaveGroup, 0, 5, &groups::LEAVE_GROUP, ByHandler),
    serve(ApiKey::SyncGroup, 0, 5, &groups::SYNC_GROUP, ByHandler),
    serve(ApiKey::DescribeGroups, 0, 6, &groups::DESCRIBE_GROUPS, ByHandler),
    serve(ApiKey::ListGroups, 0, 5, &groups::LIST_GROUPS, ByHandler),
    serve(ApiKey::SaslHandshake, 0, 1, &login::SASL_HANDSHAKE, Everybody),
    serve(ApiKey::ApiVersions, 0, 4, &data::API_VERSIONS, Everybody).and_newer(5, None),
    serve(ApiKey::CreateTopics, 2, 7, &admin::CREATE_TOPICS, ByHandler)
        .and_older(Some(&responses::CREATE_TOPICS)),
    serve(ApiKey::DeleteTopics, 1, 6, &admin::DELETE_TOPICS, ByHandler)
        .and_older(Some(&responses::DELETE_TOPICS)),
    serve(ApiKey::DeleteRecords, 0, 2, &admin::DELETE_RECORDS, ByHandler),
    serve(ApiKey::InitProducerId, 0, 5, &data::INIT_PRODUCER_ID, ByHandler),
    serve(ApiKey::OffsetForLeaderEpoch, 2, 4, &data::OFFSET_FOR_LEADER_EPOCH, ByHandler)
        .and_older(Some(&responses::OFFSET_FOR_LEADER_EPOCH)),
    serve(ApiKey::AddPartitionsToTxn, 0, 3, &transactions::ADD_PARTITIONS_TO_TXN, ByHandler),
    serve(ApiKey::AddOffsetsToTxn, 0, 4, &transactions::ADD_OFFSETS_TO_TXN, ByHandler),
    serve(ApiKey::EndTxn, 0, 5, &transactions::END_TXN, ByHandler),
    serve(ApiKey::WriteTxnMarkers, 1, 1, &transactions::WRITE_TXN_MARKERS, ByHandler)
        .and_older(Some(&responses::WRITE_TXN_MARKERS))
        .and_newer(2, None),
    serve(ApiKey::TxnOffsetCommit, 0, 5, &transactions::TXN_OFFSET_COMMIT, ByHandler)
        .and_newer(6, Some(&newer::TXN_OFFSET_COMMIT)),
    serve(ApiKey::DescribeAcls, 1, 3, &admin::DESCRIBE_ACLS, Cluster(Describe))
        .and_older(Some(&responses::DESCRIBE_ACLS)),
    serve(ApiKey::CreateAcls, 1, 3, &admin::CREATE_ACLS, Cluster(Alter)).and_older(None),
    serve(ApiKey::DeleteAcls, 1, 3, &admin::DELETE_ACLS, Cluster(Alter))
        .and_older(Some(&responses::DELETE_ACLS)),
    serve(ApiKey::DescribeConfigs, 1, 4, &admin::DESCRIBE_CONFIGS, ByHandler)
        .and_older(Some(&responses::DESCRIBE_CONFIGS)),
    serve(ApiKey::AlterConfigs, 0, 2, &admin::ALTER_CONFIGS, ByHandler),
    serve(ApiKey::AlterReplicaLogDirs, 1, 2, &admin::ALTER_REPLICA_LOG_DIRS, Cluster(Alter)).and_older(None),
    serve(ApiKey::DescribeLogDirs, 1, 4, &admin::DESCRIBE_LOG_DIRS, Cluster(Describe))
        .and_older(None)
        .and_newer(5, Some(&newer::DESCRIBE_LOG_DIRS)),
    serve(ApiKey::SaslAuthenticate, 0, 2, &login::SASL_AUTHENTICATE, Everybody),
    serve(ApiKey::CreatePartitions, 0, 3, &admin::CREATE_PARTITIONS, ByHandler),
    serve(ApiKey::CreateDelegationToken, 1, 3, &cluster::CREATE_DELEGATION_TOKEN, Everybody).and_older(None),
    serve(ApiKey::RenewDelegationToken, 1, 2, &cluster::CHANGE_DELEGATION_TOKEN, Everybody).and_older(None),
    serve(ApiKey::ExpireDelegationToken, 1, 2, &cluster::CHANGE_DELEGATION_TOKEN, Everybody).and_older(None),
    serve(ApiKey::DescribeDelegationToken, 1, 3, &cluster::DESCRIBE_DELEGATION_TOKEN, Everybody)
        .and_older(None),
    serve(ApiKey::DeleteGroups, 0, 2, &groups::DELETE_GROUPS, ByHandler)
        .and_newer(3, Some(&newer::DELETE_GROUPS)),
    serve(ApiKey::ElectLeaders, 0, 2, &admin::ELECT_LEADERS, Cluster(Alter)),
    serve(ApiKey::IncrementalAlterConfigs, 0, 1, &admin::INCREMENTAL_ALTER_CONFIGS, ByHandler),
    serve(ApiKey::AlterPartitionReassignments, 0, 1, &admin::ALTER_PARTITION_REASSIGNMENTS, Cluster(Alter)),
    serve(ApiKey::ListPartitionReassignments, 0, 0, &admin::LIST_PARTITION_REASSIGNMENTS, Cluster(Describe)),
    serve(ApiKey::OffsetDelete, 0, 0, &groups::OFFSET_DELETE, ByHandler),
    serve(ApiKey::DescribeClientQuotas, 0, 1, &quotas::DESCRIBE_CLIENT_QUOTAS, Cluster(DescribeConfigs)),
    serve(ApiKey::AlterClientQuotas, 0, 1, &quotas::ALTER_CLIENT_QUOTAS, Cluster(AlterConfigs)),
    serve(
        ApiKey::DescribeUserScramCredentials,
        0,
        0,
        &login::DESCRIBE_USER_SCRAM_CREDENTIALS,
        Cluster(Describe),
    ),
    serve(ApiKey::AlterUserScramCredentials, 0, 0, &login::ALTER_USER_SCRAM_CREDENTIALS, Cluster(Alter)),
    serve(ApiKey::DescribeQuorum, 0, 2, &cluster::DESCRIBE_QUORUM, Cluster(Describe)),
    serve(ApiKey::UpdateFeatures, 0, 2, &cluster::UPDATE_FEATURES, Cluster(Alter)),
    serve(ApiKey::DescribeCluster, 0, 2, &admin::DESCRIBE_CLUSTER, ByHandler),
    serve(ApiKey::DescribeProducers, 0, 0, &transactions::DESCRIBE_PRODUCERS, ByHandler),
    serve(ApiKey::UnregisterBroker, 0, 0, &cluster::UNREGISTER_BROKER, Cluster(Alter)),
    serve(ApiKey::DescribeTransactions, 0, 0, &transactions::DESCRIBE_TRANSACTIONS, ByHandler),
    serve(ApiKey::ListTransactions, 0, 2, &transactions::LIST_TRANSACTIONS, ByHandler),
    serve(ApiKey::ConsumerGroupHeartbeat, 0, 1, &groups::CONSUMER_GROUP_HEARTBEAT, ByHandler),
    serve(ApiKey::ConsumerGroupDescribe, 0, 1, &groups::CONSUMER_GROUP_DESCRIBE, ByHandler),
    serve(ApiKey::GetTelemetrySubscriptions, 0, 0, &telemetry::GET_TELEMETRY_SUBSCRIPTIONS, Everybody),
    serve(ApiKey::PushTelemetry, 0, 0, &telemetry::PUSH_TELEMETRY, Everybody),
    serve(ApiKey::ListConfigResources, 0, 1, &cluster::LIST_CONFIG_RESOURCES, Cluster(DescribeConfigs)),
    serve(ApiKey::DescribeTopicPartitions, 0, 0, &admin::DESCRIBE_TOPIC_PARTITIONS, ByHandler),
    serve(ApiKey::ShareGroupHeartbeat, 1, 1, &share::HEARTBEAT, ByHandler),
    serve(ApiKey::ShareGroupDescribe, 1, 1, &share::DESCRIBE, ByHandler),
    serve(ApiKey::ShareFetch, 1, 1, &share::FETCH, ByHandler).and_newer(2, None),
    serve(ApiKey::ShareAcknowledge, 1, 1, &share::ACKNOWLEDGE, ByHandler).and_newer(2, None),
    serve(ApiKey::AddRaftVoter, 0, 0, &cluster::ADD_RAFT_VOTER, Cluster(Alter)).and_newer(1, None),
    serve(ApiKey::RemoveRaftVoter, 0, 0, &cluster::REMOVE_RAFT_VOTER, Cluster(Alter)),
    serve(ApiKey::StreamsGroupHeartbeat, 0, 1, &streams::HEARTBEAT, ByHandler),
    serve(ApiKey::StreamsGroupDescribe, 0, 1, &streams::DESCRIBE, ByHandler),
    serve(ApiKey::DescribeShareGroupOffsets, 0, 0, &share::DESCRIBE_OFFSETS, ByHandler).and_newer(1, None),
    serve(ApiKey::AlterShareGroupOffsets, 0, 0, &share::ALTER_OFFSETS, ByHandler),
    serve(ApiKey::DeleteShareGroupOffsets, 0, 0, &share::DELETE_OFFSETS, ByHandler),
];

impl Served {
    /// Also serves the versions from 0 on, which Kafka 4 removed.
    const fn and_older(self, old_response: Option<&'static Schema>) -> Self {
        Self { min: 0, old_response, ..self }
    }

    /// Also serves the versions up to `max`, with the handler of the highest native one.
    const fn and_newer(self, max: i16, new_response: Option<&'static Schema>) -> Self {
        Self { max, new_response, ..self }
    }

    /// Returns the nearest version that needs no transcoding.
    pub(crate) fn native(&self, version: i16) -> i16 {
        version.clamp(self.min_native, self.max_native)
    }

    /// Whether this version is served.
    pub(crate) fn has(&self, version: i16) -> bool {
        (self.min..=self.max).contains(&version)
    }
}

/// Returns the versions of an API that a node serves, by API key; `None` if it does not serve the API.
pub fn served_versions(api_key: i16) -> Option<RangeInclusive<i16>> {
    served(api_key).map(|served| served.min..=served.max)
}

/// Returns the newest version of an API that a node or `chronikctl` may send. [`check_response`](crate::schema::check_response)
/// knows no later one.
pub fn newest_sent_version(api_key: i16) -> i16 {
    // A link needs the lag of version 1.
    if api_key == ApiKey::DescribeShareGroupOffsets as i16 {
        return 1;
    }
    served(api_key).map_or(i16::MAX, |served| served.max_native)
}

/// Returns the table's entry for an API key from the wire.
pub(crate) fn served(api_key: i16) -> Option<&'static Served> {
    SERVED.iter().find(|served| served.api as i16 == api_key)
}
