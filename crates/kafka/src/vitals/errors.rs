//! Finds the error codes in responses. A response cannot be encoded unless the table here has its type.

use chronik_util::now_ms;
use chronik_vitals::Errors;
use kafka_protocol::{
    error::ResponseError,
    messages::{self, ApiKey, TopicName},
    protocol::StrBytes,
};

use crate::backend::Failure;

/// The codes with which the protocols of groups and transactions work normally.
const ORDINARY: [i16; 3] = [
    ResponseError::MemberIdRequired.code(),
    ResponseError::RebalanceInProgress.code(),
    ResponseError::ConcurrentTransactions.code(),
];

/// Collects the errors of one response.
pub(crate) struct ErrorCollector {
    api: ApiKey,
    now_ms: Option<i64>,
    pub(crate) errors: Errors,
}

impl ErrorCollector {
    pub(crate) fn new(api: ApiKey) -> Self {
        Self { api, now_ms: None, errors: Errors::default() }
    }

    pub(crate) fn code(&mut self, code: i16, resource: &str, message: Option<&str>) {
        if code != 0 && !ORDINARY.contains(&code) {
            let now_ms = *self.now_ms.get_or_insert_with(now_ms);
            self.errors.count(Some(self.api), code, resource, message.unwrap_or_default(), now_ms);
        }
    }

    pub(crate) fn failure(&mut self, failure: &Failure, resource: &str) {
        self.code(failure.error.code(), resource, failure.message.as_deref());
    }
}

/// A response whose errors can be counted.
pub(crate) trait ErrorCodes {
    fn collect_errors(&self, _into: &mut ErrorCollector) {}
}

trait ResourceName {
    fn text(&self) -> &str;
}

impl ResourceName for StrBytes {
    fn text(&self) -> &str {
        self
    }
}

impl ResourceName for Option<TopicName> {
    fn text(&self) -> &str {
        self.as_ref().map_or("", |name| name)
    }
}

/// `code` and `message` stand for the error fields of a structure, and `list(name)[…]` for an array of structures
/// whose field `name` is the resource.
macro_rules! collect {
    ($into:ident $it:ident $resource:ident) => {};
    ($into:ident $it:ident $resource:ident code $($rest:tt)*) => {
        $into.code($it.error_code, $resource, None);
        collect!($into $it $resource $($rest)*);
    };
    ($into:ident $it:ident $resource:ident message $($rest:tt)*) => {
        $into.code($it.error_code, $resource, $it.error_message.as_deref());
        collect!($into $it $resource $($rest)*);
    };
    ($into:ident $it:ident $resource:ident partition_code) => {
        $into.code($it.partition_error_code, $resource, None);
    };
    ($into:ident $it:ident $resource:ident $list:ident $(($name:ident))? [$($inner:tt)*] $($rest:tt)*) => {
        for item in &$it.$list {
            let [.., innermost] = [$resource $(, item.$name.text())?];
            collect!($into item innermost $($inner)*);
        }
        collect!($into $it $resource $($rest)*);
    };
}

macro_rules! error_codes {
    ($($response:ident { $($fields:tt)* })*) => {$(
        impl ErrorCodes for messages::$response {
            fn collect_errors(&self, into: &mut ErrorCollector) {
                let resource = "";
                collect!(into self resource $($fields)*);
            }
        }
    )*};
}

/// Its handler counts the errors, because it also knows them if there is no response.
impl ErrorCodes for messages::ProduceResponse {}
/// Its error is a step of the negotiation of versions.
impl ErrorCodes for messages::ApiVersionsResponse {}

// The messages about settings and credentials are not kept, because they may quote a value.
error_codes! {
    AddOffsetsToTxnResponse { code }
    AddPartitionsToTxnResponse { results_by_topic_v3_and_below(name)[results_by_partition[partition_code]] }
    AddRaftVoterResponse { message }
    AlterClientQuotasResponse { entries[message] }
    AlterConfigsResponse { responses(resource_name)[code] }
    AlterPartitionReassignmentsResponse { message responses(name)[partitions[message]] }
    AlterReplicaLogDirsResponse { results(topic_name)[partitions[code]] }
    AlterShareGroupOffsetsResponse { message responses(topic_name)[partitions[message]] }
    AlterUserScramCredentialsResponse { results[code] }
    ConsumerGroupDescribeResponse { groups(group_id)[message] }
    ConsumerGroupHeartbeatResponse { message }
    CreateAclsResponse { results[message] }
    CreateDelegationTokenResponse { code }
    CreatePartitionsResponse { results(name)[message] }
    CreateTopicsResponse { topics(name)[message] }
    DeleteAclsResponse { filter_results[message] }
    DeleteGroupsResponse { results(group_id)[code] }
    DeleteRecordsResponse { topics(name)[partitions[code]] }
    DeleteShareGroupOffsetsResponse { message responses(topic_name)[message] }
    DeleteTopicsResponse { responses(name)[message] }
    DescribeAclsResponse { message }
    DescribeClientQuotasResponse { message }
    DescribeClusterResponse { message }
    DescribeConfigsResponse { results(resource_name)[message] }
    DescribeDelegationTokenResponse { code }
    DescribeGroupsResponse { groups(group_id)[message] }
    DescribeLogDirsResponse { code results[code] }
    DescribeProducersResponse { topics(name)[partitions[message]] }
    DescribeQuorumResponse { message topics(topic_name)[partitions[message]] }
    DescribeShareGroupOffsetsResponse { groups(group_id)[message topics(topic_name)[partitions[message]]] }
    DescribeTopicPartitionsResponse { topics(name)[code partitions[code]] }
    DescribeTransactionsResponse { transaction_states(transactional_id)[code] }
    DescribeUserScramCredentialsResponse { code results[code] }
    ElectLeadersResponse { code replica_election_results(topic)[partition_result[message]] }
    EndTxnResponse { code }
    ExpireDelegationTokenResponse { code }
    FindCoordinatorResponse { message coordinators(key)[message] }
    GetTelemetrySubscriptionsResponse { code }
    HeartbeatResponse { code }
    IncrementalAlterConfigsResponse { responses(resource_name)[code] }
    InitProducerIdResponse { code }
    JoinGroupResponse { code }
    LeaveGroupResponse { code members[code] }
    ListConfigResourcesResponse { code }
    ListGroupsResponse { code }
    ListOffsetsResponse { topics(name)[partitions[code]] }
    ListPartitionReassignmentsResponse { message }
    ListTransactionsResponse { code }
    MetadataResponse { code topics(name)[code partitions[code]] }
    OffsetCommitResponse { topics(name)[partitions[code]] }
    OffsetDeleteResponse { code topics(name)[partitions[code]] }
    OffsetFetchResponse { code topics(name)[partitions[code]] groups(group_id)[code topics(name)[partitions[code]]] }
    OffsetForLeaderEpochResponse { topics(topic)[partitions[code]] }
    PushTelemetryResponse { code }
    RemoveRaftVoterResponse { message }
    RenewDelegationTokenResponse { code }
    SaslAuthenticateResponse { message }
    SaslHandshakeResponse { code }
    ShareGroupDescribeResponse { groups(group_id)[message] }
    ShareGroupHeartbeatResponse { message }
    StreamsGroupDescribeResponse { groups(group_id)[message] }
    StreamsGroupHeartbeatResponse { message }
    SyncGroupResponse { code }
    TxnOffsetCommitResponse { topics(name)[partitions[code]] }
    UnregisterBrokerResponse { message }
    UpdateFeaturesResponse { message results[message] }
    WriteTxnMarkersResponse { markers[topics(name)[partitions[code]]] }
}
