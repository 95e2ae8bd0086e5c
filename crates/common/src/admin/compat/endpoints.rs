//! Endpoints with superseded types.

use chronik_admin_types::v1::{
    self, CopyOffsetsRequest, Endpoint, RecoveryRequest, RedeliverRequest, ResetOffsetsRequest, UndoRequest,
};

use super::{
    AuditExcerpt, ClientList, CopiedOffsets, CreateKeyWithExpiryRequest, EventsExcerpt, GroupDescription,
    GroupListing, GroupWithTasks, KeysWithExpiry, NewKeyWithExpiry, NodesWithForecast, OffsetsAnswer,
    RecoveryAnswer, Redelivery, RedeliveryReport, SkipRequest, TimelineExcerpt, TypedGroupListing,
    UndoReport, UnfinishedTransactions, UsageReport, VerifiedLog,
};

/// Reads back what the archive has of a partition, from an offset on, for a few seconds.
#[deprecated(note = "use `admin::endpoints::VERIFY_BACKUP`")]
pub const VERIFY_BACKUP: Endpoint<(), VerifiedLog, 3> = v1::VERIFY_BACKUP.with_types();
/// Lists the newest events of a period.
#[deprecated(note = "use `admin::endpoints::LIST_EVENTS`")]
pub const LIST_EVENTS: Endpoint<(), EventsExcerpt, 0> = v1::LIST_EVENTS.with_types();
/// Lists the newest audit entries of a period.
#[deprecated(note = "use `admin::endpoints::LIST_AUDIT`")]
pub const LIST_AUDIT: Endpoint<(), AuditExcerpt, 0> = v1::LIST_AUDIT.with_types();
/// Returns the timeline of an object.
#[deprecated(note = "use `admin::endpoints::TIMELINE`")]
pub const TIMELINE: Endpoint<(), TimelineExcerpt> = v1::TIMELINE.with_types();
/// Lists the API keys, including expired ones.
#[deprecated(note = "use `admin::endpoints::LIST_KEYS`")]
pub const LIST_KEYS: Endpoint<(), KeysWithExpiry, 0> = v1::LIST_KEYS.with_types();
/// Creates an API key.
#[deprecated(note = "use `admin::endpoints::CREATE_KEY`")]
pub const CREATE_KEY: Endpoint<CreateKeyWithExpiryRequest, NewKeyWithExpiry, 0> = v1::CREATE_KEY.with_types();
/// Lists the recent clients of all nodes.
#[deprecated(note = "use `admin::endpoints::LIST_CLIENTS`")]
pub const LIST_CLIENTS: Endpoint<(), ClientList, 0> = v1::LIST_CLIENTS.with_types();
/// The transactions that have not ended.
#[deprecated(note = "use `admin::endpoints::LIST_TRANSACTIONS`")]
pub const LIST_TRANSACTIONS: Endpoint<(), UnfinishedTransactions, 0> = v1::LIST_TRANSACTIONS.with_types();
/// Lists the nodes.
#[deprecated(note = "use `admin::endpoints::LIST_NODES`")]
pub const LIST_NODES: Endpoint<(), NodesWithForecast, 0> = v1::LIST_NODES.with_types();
/// Sets the committed offsets of a group without members.
#[deprecated(note = "use `admin::endpoints::RESET_OFFSETS`")]
pub const RESET_OFFSETS: Endpoint<ResetOffsetsRequest, OffsetsAnswer> = v1::RESET_OFFSETS.with_types();
/// Copies the committed offsets of another group to this one.
#[deprecated(note = "use `admin::endpoints::COPY_OFFSETS`")]
pub const COPY_OFFSETS: Endpoint<CopyOffsetsRequest, OffsetsAnswer> = v1::COPY_OFFSETS.with_types();
/// Like [`COPY_OFFSETS`], with the number of records that the target gets although the source has finished them.
#[deprecated(note = "use `admin::endpoints::COPY_OFFSETS`")]
pub const COPY_OFFSETS_WITH_REPORT: Endpoint<CopyOffsetsRequest, CopiedOffsets> =
    v1::COPY_OFFSETS.with_types();
/// [`RECOVER_PARTITIONS`] without the warnings.
#[deprecated(note = "use `admin::endpoints::RECOVER_PARTITIONS`")]
pub const RECOVER: Endpoint<RecoveryRequest, RecoveryAnswer, 0> = v1::RECOVER_PARTITIONS.with_types();
/// Lists consumer groups and share groups.
#[deprecated(note = "use `admin::endpoints::LIST_GROUPS`")]
pub const LIST_GROUPS: Endpoint<(), GroupListing, 0> = v1::LIST_GROUPS.with_types();
/// Describes a consumer group or a share group.
#[deprecated(note = "use `admin::endpoints::DESCRIBE_GROUP`")]
pub const DESCRIBE_GROUP: Endpoint<(), GroupDescription> = v1::DESCRIBE_GROUP.with_types();
/// Delivers discarded records to their share group again.
#[deprecated(note = "use `admin::endpoints::REDELIVER`")]
pub const REDELIVER: Endpoint<RedeliverRequest, Redelivery> = v1::REDELIVER.with_types();
/// Like [`REDELIVER`], with the number of records that may be missing.
#[deprecated(note = "use `admin::endpoints::REDELIVER`")]
pub const REDELIVER_WITH_REPORT: Endpoint<RedeliverRequest, RedeliveryReport> = v1::REDELIVER.with_types();
/// Moves a group past a record.
#[deprecated(note = "use `admin::endpoints::SKIP_RECORDS`")]
pub const SKIP_RECORDS: Endpoint<SkipRequest, OffsetsAnswer> = v1::SKIP_RECORDS.with_types();
/// Sets the offsets of a group that may have members.
#[deprecated(note = "use `admin::endpoints::RESET_LIVE_OFFSETS`")]
pub const RESET_LIVE_OFFSETS: Endpoint<ResetOffsetsRequest, OffsetsAnswer> =
    v1::RESET_LIVE_OFFSETS.with_types();
/// Like [`LIST_GROUPS`], with the names of the Streams groups.
#[deprecated(note = "use `admin::endpoints::LIST_GROUPS`")]
pub const LIST_GROUPS_WITH_TYPES: Endpoint<(), TypedGroupListing, 0> = v1::LIST_GROUPS.with_types();
/// Like [`DESCRIBE_GROUP`], with the tasks of a Streams group.
#[deprecated(note = "use `admin::endpoints::DESCRIBE_GROUP`")]
pub const DESCRIBE_GROUP_WITH_TASKS: Endpoint<(), GroupWithTasks> = v1::DESCRIBE_GROUP.with_types();
/// Undoes the change of an audit entry.
#[deprecated(note = "use `admin::endpoints::UNDO`")]
pub const UNDO: Endpoint<UndoRequest, UndoReport> = v1::UNDO.with_types();
/// Returns the last write and the last read of topics.
#[deprecated(note = "use `admin::endpoints::TOPIC_USAGE`")]
pub const TOPIC_USAGE: Endpoint<(), UsageReport, 0> = v1::TOPIC_USAGE.with_types();
/// Returns the last use of users.
#[deprecated(note = "use `admin::endpoints::USER_USAGE`")]
pub const USER_USAGE: Endpoint<(), UsageReport, 0> = v1::USER_USAGE.with_types();
/// Returns the last use of API keys.
#[deprecated(note = "use `admin::endpoints::KEY_USAGE`")]
pub const KEY_USAGE: Endpoint<(), UsageReport, 0> = v1::KEY_USAGE.with_types();
