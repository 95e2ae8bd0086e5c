//! What the role and the rights of an API key allow at the Kafka port: the same as at the admin API.
//!
//! Must never: allow an operation that is not listed here to a key without the role `admin`.

use std::collections::BTreeSet;

use chronik_acl::{Operation, ResourceType};
use chronik_acl::{Right, Role};
use kafka_protocol::messages::ApiKey;

/// The role and the rights of an API key. They never change.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct KeyRights {
    role: Role,
    reads_records: bool,
    writes_records: bool,
}

impl KeyRights {
    /// `granted` are the key's rights in addition to those of its role.
    pub fn new(role: Role, granted: &BTreeSet<Right>) -> Self {
        let rights = Right::in_effect(role, granted);
        Self {
            role,
            reads_records: rights.contains(&Right::ReadRecords),
            writes_records: rights.contains(&Right::WriteRecords),
        }
    }

    pub(crate) fn has_record_rights(self) -> bool {
        self.reads_records && self.writes_records
    }

    /// Whether the key may do an operation in a request that has no rule of its own, such as a fetch.
    pub fn allows_in_general(self, operation: Operation, kind: ResourceType, is_internal: bool) -> bool {
        self.allows(ApiKey::Fetch, operation, kind, is_internal)
    }

    /// Whether the key may do an operation for which a request of `api` checks the ACLs. `is_internal` is
    /// whether the resource is a topic that the brokers write.
    pub(crate) fn allows(
        self,
        api: ApiKey,
        operation: Operation,
        kind: ResourceType,
        is_internal: bool,
    ) -> bool {
        if self.role == Role::Admin {
            return true;
        }
        let is_operator = self.role == Role::Operator;
        match (api, operation, kind) {
            (
                ApiKey::DescribeAcls
                | ApiKey::CreateAcls
                | ApiKey::DeleteAcls
                | ApiKey::DescribeUserScramCredentials
                | ApiKey::AlterUserScramCredentials,
                ..,
            ) => false,
            (_, Operation::Describe | Operation::DescribeConfigs, _) | (ApiKey::DescribeProducers, Operation::Read, _) => true,
            // These need the ACL to read a topic, but return no records.
            (
                ApiKey::OffsetCommit
                | ApiKey::TxnOffsetCommit
                | ApiKey::OffsetDelete
                | ApiKey::AlterShareGroupOffsets
                | ApiKey::DeleteShareGroupOffsets,
                Operation::Read,
                _,
            )
            // A member takes partitions or records away from the others, and moves the group's offsets.
            | (_, Operation::Read, ResourceType::Group)
            | (_, Operation::Create | Operation::Delete | Operation::Alter | Operation::AlterConfigs, _) => is_operator,
            (_, Operation::Read, ResourceType::Topic) => self.reads_records && !is_internal,
            (_, Operation::Write, ResourceType::Topic) | (_, Operation::IdempotentWrite, _) => {
                self.writes_records && !is_internal
            }
            // Taking over a transactional id aborts the transaction of its previous producer.
            (_, Operation::Write, ResourceType::TransactionalId) => is_operator && self.writes_records,
            _ => false,
        }
    }
}
