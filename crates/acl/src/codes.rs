//! The numbers and names that Kafka gives to resource types, pattern types, operations and permissions.
//!
//! Must never: hold `ANY`, `MATCH` or `UNKNOWN`. The first two have a meaning only in a
//! [`Filter`](crate::Filter), and the third is an error.

use std::{fmt, str::FromStr};

use serde::{Deserialize, Serialize};

/// A text names no resource type, pattern type, operation or permission.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{name:?} is not a valid Kafka {what}: use one of {expected}")]
pub struct UnknownName {
    what: &'static str,
    name: String,
    expected: String,
}

macro_rules! codes {
    (
        $(#[$docs:meta])*
        $type:ident, $what:literal, {
            $($(#[$variant_docs:meta])* $variant:ident = $code:literal, $name:literal;)+
        }
    ) => {
        $(#[$docs])*
        #[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
        #[serde(rename_all = "snake_case")]
        #[repr(i8)]
        pub enum $type {
            $($(#[$variant_docs])* $variant = $code,)+
        }

        impl $type {
            /// Each of them, in the order of their numbers.
            pub const VALUES: &[Self] = &[$(Self::$variant),+];

            /// Its number in Kafka's protocol.
            pub const fn code(self) -> i8 {
                self as i8
            }

            /// The one with this number in Kafka's protocol. There is none for `UNKNOWN`, `ANY` and `MATCH`,
            /// and for numbers that later versions of Kafka may use.
            pub fn from_code(code: i8) -> Option<Self> {
                Self::VALUES.iter().copied().find(|value| value.code() == code)
            }

            /// Its name, as Kafka's tools print it.
            pub const fn name(self) -> &'static str {
                match self {
                    $(Self::$variant => $name,)+
                }
            }
        }

        impl fmt::Display for $type {
            fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
                formatter.pad(self.name())
            }
        }

        impl FromStr for $type {
            type Err = UnknownName;

            /// Reads a name, in capital or small letters.
            fn from_str(name: &str) -> Result<Self, UnknownName> {
                let has_name = |value: &Self| value.name().eq_ignore_ascii_case(name);
                Self::VALUES.iter().copied().find(has_name).ok_or_else(|| UnknownName {
                    what: $what,
                    name: name.to_owned(),
                    expected: Self::VALUES.iter().map(|value| value.name()).collect::<Vec<_>>().join(", "),
                })
            }
        }
    };
}

codes! {
    /// The type of a resource. `org.apache.kafka.common.resource.ResourceType`.
    ResourceType, "resource type", {
        /// A topic.
        Topic = 2, "TOPIC";
        /// A group of consumers, of share consumers, or of Kafka Streams.
        Group = 3, "GROUP";
        /// The cluster itself. Its name is [`CLUSTER_NAME`](crate::CLUSTER_NAME).
        Cluster = 4, "CLUSTER";
        /// The id under which a producer writes transactions.
        TransactionalId = 5, "TRANSACTIONAL_ID";
        /// A delegation token, by its id.
        DelegationToken = 6, "DELEGATION_TOKEN";
        /// A user, by the text of the principal, such as `User:alice`.
        User = 7, "USER";
    }
}

codes! {
    /// How a pattern's name is compared with a resource's name. `org.apache.kafka.common.resource.PatternType`.
    PatternType, "pattern type", {
        /// The resource has this name. The name `*` stands for all resources of the type.
        Literal = 3, "LITERAL";
        /// The name of the resource begins with this name.
        Prefixed = 4, "PREFIXED";
    }
}

codes! {
    /// An operation on a resource. `org.apache.kafka.common.acl.AclOperation`.
    Operation, "operation", {
        /// All operations.
        All = 2, "ALL";
        /// Fetch records, or take part in a group.
        Read = 3, "READ";
        /// Write records, or transactions.
        Write = 4, "WRITE";
        /// Create topics.
        Create = 5, "CREATE";
        /// Delete topics, records, groups or offsets.
        Delete = 6, "DELETE";
        /// Change topics or the cluster.
        Alter = 7, "ALTER";
        /// See that the resource exists, and its state.
        Describe = 8, "DESCRIBE";
        /// Requests between brokers.
        ClusterAction = 9, "CLUSTER_ACTION";
        /// See configurations.
        DescribeConfigs = 10, "DESCRIBE_CONFIGS";
        /// Change configurations.
        AlterConfigs = 11, "ALTER_CONFIGS";
        /// Write idempotently to any topic.
        IdempotentWrite = 12, "IDEMPOTENT_WRITE";
        /// Create delegation tokens for another user.
        CreateTokens = 13, "CREATE_TOKENS";
        /// See the delegation tokens of another user.
        DescribeTokens = 14, "DESCRIBE_TOKENS";
        /// Take part in a two-phase commit with a transactional id (KIP-939).
        TwoPhaseCommit = 15, "TWO_PHASE_COMMIT";
    }
}

codes! {
    /// Whether a binding denies or allows. `org.apache.kafka.common.acl.AclPermissionType`.
    Permission, "permission type", {
        /// It denies, whatever other bindings allow.
        Deny = 2, "DENY";
        /// It allows.
        Allow = 3, "ALLOW";
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_are_those_of_kafka_s_protocol() {
        let codes = |range: std::ops::RangeInclusive<i8>| range.collect::<Vec<_>>();
        assert_eq!(ResourceType::VALUES.iter().map(|v| v.code()).collect::<Vec<_>>(), codes(2..=7));
        assert_eq!(PatternType::VALUES.iter().map(|v| v.code()).collect::<Vec<_>>(), codes(3..=4));
        assert_eq!(Operation::VALUES.iter().map(|v| v.code()).collect::<Vec<_>>(), codes(2..=15));
        assert_eq!(Permission::VALUES.iter().map(|v| v.code()).collect::<Vec<_>>(), codes(2..=3));
        assert_eq!(Operation::from_code(10), Some(Operation::DescribeConfigs));
    }

    #[test]
    fn numbers_for_unknown_any_and_match_give_nothing() {
        for code in [i8::MIN, -1, 0, 1, 16, i8::MAX] {
            assert_eq!(Operation::from_code(code), None, "{code}");
        }
        assert_eq!(PatternType::from_code(2), None);
    }

    #[test]
    fn a_name_is_read_as_it_is_printed_and_in_small_letters() {
        for operation in Operation::VALUES {
            assert_eq!(operation.to_string().parse(), Ok(*operation));
            assert_eq!(operation.name().to_lowercase().parse(), Ok(*operation));
        }
        assert_eq!(ResourceType::TransactionalId.to_string(), "TRANSACTIONAL_ID");
    }

    #[test]
    fn an_unknown_name_is_rejected_with_the_valid_names() {
        let error = "ANY".parse::<PatternType>().unwrap_err();
        assert_eq!(
            error.to_string(),
            r#""ANY" is not a valid Kafka pattern type: use one of LITERAL, PREFIXED"#
        );
    }

    #[test]
    fn names_are_stored_in_snake_case() {
        assert_eq!(serde_json::to_string(&Operation::AlterConfigs).unwrap(), r#""alter_configs""#);
        for resource_type in ResourceType::VALUES {
            let stored = format!("\"{}\"", resource_type.name().to_lowercase());
            assert_eq!(serde_json::from_str::<ResourceType>(&stored).unwrap(), *resource_type);
        }
    }
}
