//! Schemas of the requests about the metadata quorum, features, broker registration and delegation tokens.
//!
//! They follow Kafka's message definitions (`common/message/*.json` in kafka-clients).

use super::{BOOL, BYTES, INT8, INT16, INT32, INT64, Kind, STRING, Schema, TRUE, UUID, array, between, field, schema, since, structs};

/// `DescribeQuorumRequest.json`, versions 0 to 2.
pub(crate) const DESCRIBE_QUORUM: Schema = schema(0, &[
    field("topics", structs(&[
        field("topic_name", STRING),
        field("partitions", structs(&[
            field("partition_index", INT32),
        ])),
    ])),
]);

/// `AddRaftVoterRequest.json`, versions 0 and 1.
pub(crate) const ADD_RAFT_VOTER: Schema = schema(0, &[
    field("cluster_id", STRING),
    field("timeout_ms", INT32),
    field("voter_id", INT32),
    field("voter_directory_id", UUID),
    field("listeners", structs(&[
        field("name", STRING),
        field("host", STRING),
        field("port", INT16),
    ])),
    since(1, "ack_when_committed", BOOL).or(TRUE),
]);

/// `RemoveRaftVoterRequest.json`, version 0.
pub(crate) const REMOVE_RAFT_VOTER: Schema = schema(0, &[
    field("cluster_id", STRING),
    field("voter_id", INT32),
    field("voter_directory_id", UUID),
]);

/// `UpdateFeaturesRequest.json`, versions 0 to 2.
pub(crate) const UPDATE_FEATURES: Schema = schema(0, &[
    field("timeout_ms", INT32),
    field("feature_updates", structs(&[
        field("feature", STRING),
        field("max_version_level", INT16),
        between(0, 0, "allow_downgrade", BOOL),
        since(1, "upgrade_type", INT8),
    ])),
    since(1, "validate_only", BOOL),
]);

/// `UnregisterBrokerRequest.json`, version 0.
pub(crate) const UNREGISTER_BROKER: Schema = schema(0, &[
    field("broker_id", INT32),
]);

/// `ListConfigResourcesRequest.json`, versions 0 and 1.
pub(crate) const LIST_CONFIG_RESOURCES: Schema = schema(0, &[
    since(1, "resource_types", array(&INT8)),
]);

const PRINCIPALS: Kind = structs(&[
    field("principal_type", STRING),
    field("principal_name", STRING),
]);

/// `CreateDelegationTokenRequest.json`, versions 0 to 3.
pub(crate) const CREATE_DELEGATION_TOKEN: Schema = schema(2, &[
    since(3, "owner_principal_type", STRING),
    since(3, "owner_principal_name", STRING),
    field("renewers", PRINCIPALS),
    field("max_lifetime_ms", INT64),
]);

/// `RenewDelegationTokenRequest.json` and `ExpireDelegationTokenRequest.json`, versions 0 to 2.
pub(crate) const CHANGE_DELEGATION_TOKEN: Schema = schema(2, &[
    field("hmac", BYTES),
    field("period_ms", INT64),
]);

/// `DescribeDelegationTokenRequest.json`, versions 0 to 3.
pub(crate) const DESCRIBE_DELEGATION_TOKEN: Schema = schema(2, &[
    field("owners", PRINCIPALS),
]);
