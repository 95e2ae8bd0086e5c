//! Requests about the metadata quorum, features, broker registration and delegation tokens.

use bytes::Bytes;
use kafka_protocol::messages::{
    AddRaftVoterRequest, BrokerId, CreateDelegationTokenRequest, DescribeDelegationTokenRequest,
    DescribeQuorumRequest, ExpireDelegationTokenRequest, ListConfigResourcesRequest, RemoveRaftVoterRequest,
    RenewDelegationTokenRequest, UnregisterBrokerRequest, UpdateFeaturesRequest, add_raft_voter_request,
    create_delegation_token_request, describe_delegation_token_request, describe_quorum_request,
    update_features_request,
};

use super::{s, topic_name, when};

pub(crate) fn add_raft_voter(_version: i16) -> AddRaftVoterRequest {
    let listener =
        add_raft_voter_request::Listener::default().with_name(s("CONTROLLER")).with_host(s("localhost"));
    AddRaftVoterRequest::default()
        .with_cluster_id(Some(s("cluster")))
        .with_voter_id(4)
        .with_listeners(vec![listener])
}

pub(crate) fn remove_raft_voter(_version: i16) -> RemoveRaftVoterRequest {
    RemoveRaftVoterRequest::default().with_cluster_id(Some(s("cluster"))).with_voter_id(2)
}

pub(crate) fn describe_quorum(_version: i16) -> DescribeQuorumRequest {
    let topic = describe_quorum_request::TopicData::default()
        .with_topic_name(topic_name("__cluster_metadata"))
        .with_partitions(vec![describe_quorum_request::PartitionData::default()]);
    DescribeQuorumRequest::default().with_topics(vec![topic])
}

pub(crate) fn update_features(version: i16) -> UpdateFeaturesRequest {
    let update = update_features_request::FeatureUpdateKey::default()
        .with_feature(s("transaction.version"))
        .with_max_version_level(2);
    UpdateFeaturesRequest::default().with_feature_updates(vec![update]).with_validate_only(version >= 1)
}

pub(crate) fn unregister_broker(_version: i16) -> UnregisterBrokerRequest {
    UnregisterBrokerRequest::default().with_broker_id(BrokerId(2))
}

pub(crate) fn list_config_resources(version: i16) -> ListConfigResourcesRequest {
    ListConfigResourcesRequest::default().with_resource_types(when(version >= 1, vec![2, 4]))
}

pub(crate) fn create_delegation_token(_version: i16) -> CreateDelegationTokenRequest {
    let renewer = create_delegation_token_request::CreatableRenewers::default()
        .with_principal_type(s("User"))
        .with_principal_name(s("bob"));
    CreateDelegationTokenRequest::default().with_renewers(vec![renewer]).with_max_lifetime_ms(-1)
}

pub(crate) fn renew_delegation_token(_version: i16) -> RenewDelegationTokenRequest {
    RenewDelegationTokenRequest::default().with_hmac(Bytes::from_static(b"hmac")).with_renew_period_ms(1)
}

pub(crate) fn expire_delegation_token(_version: i16) -> ExpireDelegationTokenRequest {
    ExpireDelegationTokenRequest::default().with_hmac(Bytes::from_static(b"hmac"))
}

pub(crate) fn describe_delegation_token(_version: i16) -> DescribeDelegationTokenRequest {
    let owner = describe_delegation_token_request::DescribeDelegationTokenOwner::default()
        .with_principal_type(s("User"))
        .with_principal_name(s("bob"));
    DescribeDelegationTokenRequest::default().with_owners(Some(vec![owner]))
}
