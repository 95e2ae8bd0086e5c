//! The APIs and versions that this node serves: one table for `ApiVersions`, the length checks and the
//! dispatcher.
//!
//! The table has only what works. The highest versions are those of Kafka 4.3 or, where lower, the highest
//! that `kafka-protocol` can decode. A line added here needs an arm in [`super::api::start`], and says who
//! may use the API.

use std::ops::RangeInclusive;

use chronik_acl::Operation::{self, Alter, AlterConfigs, Describe, DescribeConfigs};
use kafka_protocol::messages::ApiKey;

use self::Access::{ByHandler, Cluster, Everybody};
use super::shape::{Schema, admin, data, groups, login, quotas, transactions};

/// One API and its versions.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Served {
    pub(crate) api: ApiKey,
    /// Lowest version that is served.
    pub(crate) min: i16,
    /// Highest version that is served.
    pub(crate) max: i16,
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
    /// Only clients that may do this operation on the cluster. [`super::api`] refuses the others before the
    /// handler sees their requests.
    Cluster(Operation),
    /// The handler checks each topic, group or other resource that a request names, and refuses only those
    /// that the client may not use.
    ByHandler,
}

const fn serve(api: ApiKey, min: i16, max: i16, schema: &'static Schema, access: Access) -> Served {
    Served { api, min, max, schema, access }
}

/// All APIs that are served.
pub(crate) const SERVED: &[Served] = &[
    serve(ApiKey::Produce, 3, 13, &data::PRODUCE, ByHandler),
    serve(ApiKey::Fetch, 4, 18, &data::FETCH, ByHandler),
    serve(ApiKey::ListOffsets, 1, 10, &data::LIST_OFFSETS, ByHandler),
    serve(ApiKey::Metadata, 0, 13, &data::METADATA, ByHandler),
    serve(ApiKey::OffsetCommit, 2, 9, &groups::OFFSET_COMMIT, ByHandler),
    serve(ApiKey::OffsetFetch, 1, 9, &groups::OFFSET_FETCH, ByHandler),
    serve(ApiKey::FindCoordinator, 0, 6, &groups::FIND_COORDINATOR, ByHandler),
    serve(ApiKey::JoinGroup, 0, 9, &groups::JOIN_GROUP, ByHandler),
    serve(ApiKey::Heartbeat, 0, 4, &groups::HEARTBEAT, ByHandler),
    serve(ApiKey::LeaveGroup, 0, 5, &groups::LEAVE_GROUP, ByHandler),
    serve(ApiKey::SyncGroup, 0, 5, &groups::SYNC_GROUP, ByHandler),
    serve(ApiKey::DescribeGroups, 0, 6, &groups::DESCRIBE_GROUPS, ByHandler),
    serve(ApiKey::ListGroups, 0, 5, &groups::LIST_GROUPS, ByHandler),
    serve(ApiKey::SaslHandshake, 0, 1, &login::SASL_HANDSHAKE, Everybody),
    serve(ApiKey::ApiVersions, 0, 4, &data::API_VERSIONS, Everybody),
    serve(ApiKey::CreateTopics, 2, 7, &admin::CREATE_TOPICS, ByHandler),
    serve(ApiKey::DeleteTopics, 1, 6, &admin::DELETE_TOPICS, ByHandler),
    serve(ApiKey::DeleteRecords, 0, 2, &admin::DELETE_RECORDS, ByHandler),
    serve(ApiKey::InitProducerId, 0, 5, &data::INIT_PRODUCER_ID, ByHandler),
    serve(ApiKey::OffsetForLeaderEpoch, 2, 4, &data::OFFSET_FOR_LEADER_EPOCH, ByHandler),
    serve(ApiKey::AddPartitionsToTxn, 0, 3, &transactions::ADD_PARTITIONS_TO_TXN, ByHandler),
    serve(ApiKey::AddOffsetsToTxn, 0, 4, &transactions::ADD_OFFSETS_TO_TXN, ByHandler),
    serve(ApiKey::EndTxn, 0, 5, &transactions::END_TXN, ByHandler),
    serve(ApiKey::WriteTxnMarkers, 1, 1, &transactions::WRITE_TXN_MARKERS, ByHandler),
    serve(ApiKey::TxnOffsetCommit, 0, 5, &transactions::TXN_OFFSET_COMMIT, ByHandler),
    serve(ApiKey::DescribeAcls, 1, 3, &admin::DESCRIBE_ACLS, Cluster(Describe)),
    serve(ApiKey::CreateAcls, 1, 3, &admin::CREATE_ACLS, Cluster(Alter)),
    serve(ApiKey::DeleteAcls, 1, 3, &admin::DELETE_ACLS, Cluster(Alter)),
    serve(ApiKey::DescribeConfigs, 1, 4, &admin::DESCRIBE_CONFIGS, ByHandler),
    serve(ApiKey::AlterConfigs, 0, 2, &admin::ALTER_CONFIGS, ByHandler),
    serve(ApiKey::AlterReplicaLogDirs, 1, 2, &admin::ALTER_REPLICA_LOG_DIRS, Cluster(Alter)),
    serve(ApiKey::DescribeLogDirs, 1, 4, &admin::DESCRIBE_LOG_DIRS, Cluster(Describe)),
    serve(ApiKey::SaslAuthenticate, 0, 2, &login::SASL_AUTHENTICATE, Everybody),
    serve(ApiKey::CreatePartitions, 0, 3, &admin::CREATE_PARTITIONS, ByHandler),
    serve(ApiKey::DeleteGroups, 0, 2, &groups::DELETE_GROUPS, ByHandler),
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
    serve(ApiKey::DescribeCluster, 0, 2, &admin::DESCRIBE_CLUSTER, ByHandler),
    serve(ApiKey::DescribeProducers, 0, 0, &transactions::DESCRIBE_PRODUCERS, ByHandler),
    serve(ApiKey::DescribeTransactions, 0, 0, &transactions::DESCRIBE_TRANSACTIONS, ByHandler),
    serve(ApiKey::ListTransactions, 0, 2, &transactions::LIST_TRANSACTIONS, ByHandler),
    serve(ApiKey::DescribeTopicPartitions, 0, 0, &admin::DESCRIBE_TOPIC_PARTITIONS, ByHandler),
];

impl Served {
    /// The lowest version that `ApiVersions` reports. For Produce that is 0, although only versions from 3 on
    /// are served, as in Kafka 4: librdkafka before 2.8 concludes from a higher minimum that the broker does
    /// not support compression (KAFKA-18659).
    pub(crate) fn advertised_min(&self) -> i16 {
        if matches!(self.api, ApiKey::Produce) { 0 } else { self.min }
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

/// Returns the table's entry for an API key from the wire.
pub(crate) fn served(api_key: i16) -> Option<&'static Served> {
    SERVED.iter().find(|served| served.api as i16 == api_key)
}
