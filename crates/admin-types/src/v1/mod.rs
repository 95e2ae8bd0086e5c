//! The admin API under `/admin/v1`: its requests and responses.
//!
//! The server, the client, the dashboard and the `OpenAPI` document share these definitions. Fields are only
//! ever added. Versions before 2.3 wrote integers that may exceed 2^53 as strings, which are still read.
//! Requests reject unknown fields: a misspelt `dry_run` must not become a real run.
//!
//! Must never: hold anything but data.

mod access;
mod acl;
mod backup;
mod connection;
mod consumer;
mod debug;
mod effect;
mod erasure;
mod event;
mod hazard;
mod health;
mod link;
mod link_check;
mod link_extras;
mod node;
mod offsets;
mod partition;
mod past;
mod quota;
mod reattach;
mod record;
mod record_bytes;
mod recovery;
mod replacement;
mod right;
mod scrub;
mod settings;
mod share;
mod steering;
mod stopping;
mod topic;
mod traffic;
mod transaction;
mod trim;
mod undo;
mod user;
mod watch;

pub use access::{
    AuditEntry, AuditLog, ChangedValue, CreateKeyRequest, KeyView, Keys, NewKey, RevokeKeyRequest, Role,
};
pub use acl::{AclEntry, AclFilter, AclPattern, Acls, ChangedAcls, CreateAclsRequest, DeleteAclsRequest};
pub use backup::{
    ArchivedCluster, ArchivedClusters, BackupStatus, Following, NodeBackup, PromoteRequest, Promoted,
    RestoreAnswer, RestoreProgress, RestoreReport, RestoreRequest, RestoredTopic, VerifiedLog,
};
pub use connection::{
    ClientConnection, ClientConnections, ClientMetrics, ConnectionWithMetrics, ConnectionsWithMetrics,
};
pub use consumer::{
    DeleteGroupRequest, ExpiringRecords, GroupAnswer, GroupDetail, GroupMember, GroupPartition, GroupSummary,
    Groups, OffsetChange, ResetOffsetsAnswer, ResetOffsetsRequest, ResetTo,
};
pub use debug::DebugBundle;
pub use effect::{Effect, GroupLoss, TopicClient, TopicClients};
pub use erasure::{EraseTopicRequest, ErasureState, TopicErasure, TopicErasures};
pub use event::{
    Event, EventKind, Events, Moment, PartitionChange, Timeline, numbers, partition_named, ranges,
};
pub use hazard::{AuditEntryWithHazards, AuditLogWithHazards, DESTRUCTIVE_HEADER, Hazard, Hazards};
pub use health::{Finding, HealthReport, Severity, Verdict};
pub use link::{
    AlterLinkRequest, ChangeLinkRequest, CreateLinkRequest, DifferingRange, LinkAnswer, LinkConnection,
    LinkDetail, LinkPromotion, LinkSasl, LinkTls, LinkVerification, LinkView, LinkedPartition,
    LinkedTopicState, LinkedTopicView, Links, NotCopied, PromoteLinkedRequest, VerifyLinkRequest,
};
pub use link_check::{
    CompareLinkRequest, LinkComparison, LinkProgress, LinkPromotionWithProgress, LinkVerdict,
};
pub use link_extras::{LinkDescription, LinkExtras, WithLinkExtras};
pub use node::{ConfigEntry, ConfigView, DrainAnswer, DrainRequest, NodeView, Nodes};
pub use offsets::{CopyOffsetsRequest, OffsetsAnswer};
pub use partition::{
    Follower, LeadershipMove, MoveReplicasAnswer, MoveReplicasRequest, PartitionState, PartitionView,
    Partitions, RaftGroups, RaftView, Recovered, TransferLeaderAnswer, TransferLeaderRequest,
};
pub use past::{NodePast, Past, VerdictFrom};
pub use quota::{AlterQuotaRequest, DeleteQuotaRequest, QuotaEntity, QuotaView, Quotas, quota_entity_text};
pub use reattach::{ReattachRequest, ReattachedTopic, Reattachment};
pub use record::{
    IsolationLevel, JsonField, MAX_WRITE_BODY, NewRecord, PartitionOffsets, ProducerInfo, ProducerRequest,
    ProducerSequence, ReadRecordsRequest, RecordHeader, RecordOffsets, RecordOffsetsRequest, RecordPage,
    RecordView, SearchFilter, SkippedOffsets, UnavailablePartition, WriteRecordsRequest, WrittenRecords,
};
pub use record_bytes::RecordBytes;
pub use recovery::{LogCondition, PartitionRecovery, RecoveryAnswer, RecoveryRequest, ReplicaLog};
pub use replacement::{NodeReplacement, ReplaceNodeRequest, ReplacementState};
pub use right::{CreateKeyWithRightsRequest, KeyWithRights, KeysWithRights, NewKeyWithRights, Right};
pub use scrub::{Difference, Scrubbed};
pub use settings::{
    AlterSettingsRequest, AlteredSettings, AlteredSettingsWithEffect, LiveSetting, LiveSettings,
    settings_scope,
};
pub use share::{
    DiscardCause, DiscardFilter, DiscardedRange, DiscardedRecords, GroupDescription, GroupListing,
    InFlightRecords, InFlightState, PartitionRedelivery, RedeliverRequest, Redelivery, ShareDetail,
    SharePartition,
};
pub use steering::{GroupPause, PARTLY_PAUSED, PAUSED, PauseGroupRequest, SkipRequest};
pub use stopping::CanStop;
pub use topic::{
    AlterTopicRequest, CreateTopicRequest, DeleteTopicRequest, DeletedTopicView, DeletedTopics, TopicAnswer,
    TopicConfigEntry, TopicConfigs, TopicDefinition, TopicDetail, TopicView, Topics, UndeleteTopicRequest,
};
pub use traffic::{RackTraffic, TrafficFilter, TrafficFlow, TrafficKind, TrafficPath, TrafficSaving};
pub use transaction::{
    AbortTransactionRequest, AbortedTransaction, TransactionPartition, TransactionState, TransactionView,
    UnfinishedTransactions,
};
pub use trim::{TrimTopicAnswer, TrimTopicRequest, TrimmedPartition};
pub use undo::{UNDO_HEADER, UndoAnswer, UndoOutcome, UndoReport, UndoRequest, UndoneRecords};
pub use user::{CreateUserRequest, DeleteUserRequest, NewPassword, SetPasswordRequest, UserView, Users};
pub use watch::{Delta, Snapshot};
