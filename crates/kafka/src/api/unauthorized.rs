//! Error responses for requests that lack a required permission on the cluster.
//!
//! As in Kafka, these responses repeat what the request named, each with the error, so that clients find what
//! they look for.

use std::collections::BTreeSet;

use chronik_acl::{Operation, ResourceType};
use kafka_protocol::{
    messages::{
        AddRaftVoterResponse, AlterClientQuotasRequest, AlterClientQuotasResponse,
        AlterPartitionReassignmentsRequest, AlterPartitionReassignmentsResponse, AlterReplicaLogDirsRequest,
        AlterReplicaLogDirsResponse, AlterUserScramCredentialsRequest, AlterUserScramCredentialsResponse,
        ApiKey, CreateAclsRequest, CreateAclsResponse, DeleteAclsRequest, DeleteAclsResponse,
        DescribeAclsResponse, DescribeClientQuotasResponse, DescribeLogDirsResponse, DescribeQuorumResponse,
        DescribeUserScramCredentialsRequest, DescribeUserScramCredentialsResponse, ElectLeadersRequest,
        ElectLeadersResponse, ListConfigResourcesResponse, ListPartitionReassignmentsRequest,
        ListPartitionReassignmentsResponse, RemoveRaftVoterResponse, UnregisterBrokerResponse,
        UpdateFeaturesResponse, alter_client_quotas_response,
        alter_partition_reassignments_response::{ReassignablePartitionResponse, ReassignableTopicResponse},
        alter_replica_log_dirs_response::{AlterReplicaLogDirPartitionResult, AlterReplicaLogDirTopicResult},
        alter_user_scram_credentials_response::AlterUserScramCredentialsResult,
        create_acls_response::AclCreationResult,
        delete_acls_response::DeleteAclsFilterResult,
        describe_user_scram_credentials_response::DescribeUserScramCredentialsResult,
        elect_leaders_response::{PartitionResult, ReplicaElectionResult},
        list_partition_reassignments_response::{OngoingPartitionReassignment, OngoingTopicReassignment},
    },
    protocol::StrBytes,
};

use super::{
    super::{backend::Backend, rights::rejection, schema::Malformed},
    Call, Pending, client_quotas, not_served, text,
};

/// Returns the response for a client that may not do `operation` on the cluster.
///
/// # Errors
/// If the body is not valid for its message, or this function has no error response for the API. The
/// connection then ends.
pub(super) fn handle<B: Backend>(call: &Call<B>, operation: Operation) -> Result<Pending, Malformed> {
    let code = rejection(ResourceType::Cluster).error.code();
    let message = Some(text(format!("The request needs {operation} permission.")));
    Ok(match call.envelope().api() {
        ApiKey::AlterReplicaLogDirs => call.respond(&log_dirs(call.decode()?, code)),
        ApiKey::DescribeLogDirs => call.respond(&DescribeLogDirsResponse::default().with_error_code(code)),
        ApiKey::ElectLeaders => {
            let response = elections(call.decode()?, code, message.as_ref());
            // Version 0 has errors only for partitions.
            let code = if call.version() >= 1 { code } else { 0 };
            call.respond(&response.with_error_code(code))
        }
        ApiKey::AlterPartitionReassignments => call.respond(&changes(call.decode()?, code, message)),
        ApiKey::ListPartitionReassignments => call.respond(&reassignments(call.decode()?, code, message)),
        ApiKey::DescribeAcls => {
            let response = DescribeAclsResponse::default().with_error_code(code).with_error_message(message);
            call.respond(&response)
        }
        ApiKey::CreateAcls => {
            let decoded: CreateAclsRequest = call.decode()?;
            let result = AclCreationResult::default().with_error_code(code).with_error_message(message);
            let results = vec![result; decoded.creations.len()];
            call.respond(&CreateAclsResponse::default().with_results(results))
        }
        ApiKey::DeleteAcls => {
            let decoded: DeleteAclsRequest = call.decode()?;
            let result = DeleteAclsFilterResult::default().with_error_code(code).with_error_message(message);
            let results = vec![result; decoded.filters.len()];
            call.respond(&DeleteAclsResponse::default().with_filter_results(results))
        }
        ApiKey::DescribeClientQuotas => {
            let response = DescribeClientQuotasResponse::default().with_error_code(code).with_entries(None);
            call.respond(&response)
        }
        ApiKey::AlterClientQuotas => call.respond(&quotas(call.decode()?, code, message.as_ref())),
        ApiKey::DescribeUserScramCredentials => {
            let decoded: DescribeUserScramCredentialsRequest = call.decode()?;
            let result = DescribeUserScramCredentialsResult::default().with_error_code(code);
            let results = vec![result; decoded.users.unwrap_or_default().len()];
            let response = DescribeUserScramCredentialsResponse::default().with_error_code(code);
            call.respond(&response.with_results(results))
        }
        ApiKey::AlterUserScramCredentials => call.respond(&passwords(call.decode()?, code, message.as_ref())),
        ApiKey::DescribeQuorum => call.respond(&DescribeQuorumResponse::default().with_error_code(code)),
        ApiKey::ListConfigResources => {
            call.respond(&ListConfigResourcesResponse::default().with_error_code(code))
        }
        ApiKey::UpdateFeatures => {
            call.respond(&UpdateFeaturesResponse::default().with_error_code(code).with_error_message(message))
        }
        ApiKey::AddRaftVoter => {
            call.respond(&AddRaftVoterResponse::default().with_error_code(code).with_error_message(message))
        }
        ApiKey::RemoveRaftVoter => call
            .respond(&RemoveRaftVoterResponse::default().with_error_code(code).with_error_message(message)),
        ApiKey::UnregisterBroker => call
            .respond(&UnregisterBrokerResponse::default().with_error_code(code).with_error_message(message)),
        _ => return Err(not_served(&call.request)),
    })
}

fn quotas(
    request: AlterClientQuotasRequest,
    code: i16,
    message: Option<&StrBytes>,
) -> AlterClientQuotasResponse {
    let entries = request.entries.into_iter().map(|entry| {
        alter_client_quotas_response::EntryData::default()
            .with_entity(client_quotas::echo(entry.entity))
            .with_error_code(code)
            .with_error_message(message.cloned())
    });
    AlterClientQuotasResponse::default().with_entries(entries.collect())
}

/// The response has each user once.
fn passwords(
    request: AlterUserScramCredentialsRequest,
    code: i16,
    message: Option<&StrBytes>,
) -> AlterUserScramCredentialsResponse {
    let deleted = request.deletions.into_iter().map(|deletion| deletion.name);
    let users: BTreeSet<_> = deleted.chain(request.upsertions.into_iter().map(|set| set.name)).collect();
    let result = |user| {
        AlterUserScramCredentialsResult::default()
            .with_user(user)
            .with_error_code(code)
            .with_error_message(message.cloned())
    };
    AlterUserScramCredentialsResponse::default().with_results(users.into_iter().map(result).collect())
}

fn log_dirs(request: AlterReplicaLogDirsRequest, code: i16) -> AlterReplicaLogDirsResponse {
    let results = request.dirs.into_iter().flat_map(|dir| dir.topics).map(|topic| {
        let partition = |index: i32| {
            AlterReplicaLogDirPartitionResult::default().with_partition_index(index).with_error_code(code)
        };
        AlterReplicaLogDirTopicResult::default()
            .with_topic_name(topic.name)
            .with_partitions(topic.partitions.into_iter().map(partition).collect())
    });
    AlterReplicaLogDirsResponse::default().with_results(results.collect())
}

fn elections(request: ElectLeadersRequest, code: i16, message: Option<&StrBytes>) -> ElectLeadersResponse {
    let results = request.topic_partitions.unwrap_or_default().into_iter().map(|topic| {
        let partition = |index: i32| {
            PartitionResult::default()
                .with_partition_id(index)
                .with_error_code(code)
                .with_error_message(message.cloned())
        };
        ReplicaElectionResult::default()
            .with_topic(topic.topic)
            .with_partition_result(topic.partitions.into_iter().map(partition).collect())
    });
    ElectLeadersResponse::default().with_replica_election_results(results.collect())
}

fn changes(
    request: AlterPartitionReassignmentsRequest,
    code: i16,
    message: Option<StrBytes>,
) -> AlterPartitionReassignmentsResponse {
    let may_change_factor = request.allow_replication_factor_change;
    let topics = request.topics.into_iter().map(|topic| {
        let partitions = topic.partitions.into_iter().map(|partition| {
            ReassignablePartitionResponse::default()
                .with_partition_index(partition.partition_index)
                .with_error_code(code)
                .with_error_message(message.clone())
        });
        ReassignableTopicResponse::default().with_name(topic.name).with_partitions(partitions.collect())
    });
    let topics = topics.collect();
    AlterPartitionReassignmentsResponse::default()
        .with_allow_replication_factor_change(may_change_factor)
        .with_error_code(code)
        .with_error_message(message)
        .with_responses(topics)
}

fn reassignments(
    request: ListPartitionReassignmentsRequest,
    code: i16,
    message: Option<StrBytes>,
) -> ListPartitionReassignmentsResponse {
    let topics = request.topics.unwrap_or_default().into_iter().map(|topic| {
        let partition = |index: i32| OngoingPartitionReassignment::default().with_partition_index(index);
        OngoingTopicReassignment::default()
            .with_name(topic.name)
            .with_partitions(topic.partition_indexes.into_iter().map(partition).collect())
    });
    ListPartitionReassignmentsResponse::default()
        .with_error_code(code)
        .with_error_message(message)
        .with_topics(topics.collect())
}
