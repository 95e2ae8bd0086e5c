//! The codes by which programs tell the errors of the admin API and of `chronikctl` apart.
//!
//! This is a crate of its own because the metadata and the admin API both need it, and neither depends on the other.

use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// The stable code of an error. Its text is the variant's name in snake case, so a variant is never renamed.
#[derive(Debug, Clone, PartialEq, Eq, strum::AsRefStr, strum::Display, strum::EnumString)]
#[strum(serialize_all = "snake_case")]
#[expect(missing_docs, reason = "a code is only a name: each error brings its own message and remedy")]
pub enum ErrorCode {
    // The metadata rejects a command. The services use some of these codes too.
    AddressTaken,
    BrokerInUse,
    ChangedSince,
    DirectoryNeeded,
    DirectoryRetired,
    FeatureLevelTooLow,
    FeatureLevelUnknown,
    InternalTopic,
    InvalidConfig,
    InvalidPartitions,
    InvalidReplicaAssignment,
    InvalidReplicationFactor,
    InvalidRequest,
    InvalidTopicName,
    KeyExists,
    LimitReached,
    MajorityLeft,
    NodeExists,
    NodeIdTaken,
    NodeNotBeingRemoved,
    NotInvited,
    OperationRunning,
    StaleMove,
    StalePassword,
    StaleRenewal,
    TooFewNodes,
    TopicExists,
    TopicIdTaken,
    UnknownNode,
    UnknownOperation,
    UnknownTopic,

    // A service or the admin API rejects a request.
    AclDenied,
    AclsNotApplied,
    AlreadyUndone,
    ArchiveIncomplete,
    ArchiveUnavailable,
    BootstrapKey,
    Busy,
    CheckFailed,
    ClassicGroup,
    CoordinatorUnavailable,
    DeadLetterLoop,
    DeadLetterRights,
    DeadLetterTopic,
    EpochMismatch,
    Exposure,
    Forbidden,
    GroupChanged,
    GroupNotEmpty,
    GroupPaused,
    GroupSubscribed,
    HistoryTruncated,
    HistoryUnavailable,
    IdempotencyKeyReused,
    IdempotencyKeyRunning,
    IdempotencyResponseWithheld,
    IncompatibleSchema,
    Internal,
    InvalidCheck,
    InvalidFilter,
    InvalidOffset,
    InvalidRecords,
    InvalidSchema,
    InvalidSequence,
    IsolationUnknown,
    KeyUnknown,
    LastAdminKey,
    Leaderless,
    LinkExists,
    LinkPaused,
    MethodNotAllowed,
    NoArchive,
    NoDeadLetterTopic,
    NoEarlierValues,
    NoLeader,
    NoNodes,
    NoToken,
    NodeAlive,
    NodeDemoted,
    NodeDown,
    NodeDrained,
    NodeRunning,
    NodeUnavailable,
    NodeUnreachable,
    NotAReplica,
    NotAShareGroup,
    NotAStandby,
    NotApplied,
    NotAtSource,
    NotEmpty,
    NotFound,
    NotInSync,
    NotLinked,
    NotPromoted,
    NotStuck,
    NotSubscribed,
    NotUndeleted,
    NotUndoable,
    NothingChanged,
    NothingCommitted,
    NothingDeleted,
    NothingToSkip,
    OffsetMoved,
    OffsetOutOfRange,
    PartitionUnavailable,
    PolicyDiffers,
    PolicyViolation,
    PrimaryActive,
    ProviderUnavailable,
    ProxyLimit,
    QuorumAtRisk,
    QuotaExceeded,
    RegistryDisabled,
    RegistryReadOnly,
    RegistryUnavailable,
    RestartRequired,
    RestoreRunning,
    Restoring,
    RoleRequired,
    ScanIncomplete,
    SchemaConflict,
    SchemaInUse,
    SecretShownOnce,
    SourceUnavailable,
    StaleMetadata,
    Standby,
    Starting,
    StreamsGroup,
    TimedOut,
    TimelineInUse,
    TokenKeysUnknown,
    TooManyFailures,
    TooManyStreams,
    TopicReadOnly,
    TopicReplaced,
    TransactionDecided,
    TransactionsUnchecked,
    TransferFailed,
    Unauthorized,
    Unavailable,
    UnboundKeyRequired,
    UnknownAuditEntry,
    UnknownCluster,
    UnknownGroup,
    UnknownKey,
    UnknownLink,
    UnknownPartition,
    UnknownQuota,
    UnknownRack,
    UnknownSchema,
    UnknownSetting,
    UnknownSubject,
    UnknownTransaction,
    UnknownUser,
    UnstableOffsets,
    UnsteerableClient,
    UserExists,
    VerificationFailed,
    VolumeImpaired,
    WrongNode,

    // A command fails without an error from a node.
    AnswerLost,
    BadAnswer,
    BadConfiguration,
    LoginFile,
    NoKey,
    NoMatch,
    NotConfirmed,
    Refused,
    TooManyAcls,
    Unreachable,
    Usage,

    /// A code of another version, as it was received.
    #[strum(default, transparent)]
    Other(String),
}

impl ErrorCode {
    /// The code as JSON and the audit log spell it.
    pub fn as_str(&self) -> &str {
        self.as_ref()
    }
}

impl Serialize for ErrorCode {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(self.as_str())
    }
}

impl<'de> Deserialize<'de> for ErrorCode {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        String::deserialize(deserializer).map(|code| code.as_str().into())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn known_and_unknown_codes_keep_their_spelling() {
        for (code, text) in [
            (ErrorCode::UnknownTopic, "unknown_topic"),
            (ErrorCode::NotAShareGroup, "not_a_share_group"),
            (ErrorCode::Other("of_the_future".into()), "of_the_future"),
        ] {
            assert_eq!(code.to_string(), text);
            assert_eq!(serde_json::to_value(&code).unwrap(), text);
            assert_eq!(serde_json::from_value::<ErrorCode>(text.into()).unwrap(), code);
        }
    }
}
