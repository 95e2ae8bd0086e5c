//! Share groups: their records in flight, and the records that they have discarded.

use std::collections::BTreeMap;

use chronik_acl::Operation;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::endpoint::{NAME, change_requests};
use super::{Access, AclRule, AuditAction, Endpoint, HttpMethod, Resource, Scope};

/// The records that a share group has discarded.
pub const DISCARDED_RECORDS: Endpoint<(), DiscardedRecords> = Endpoint::read(
    "/admin/v1/groups/{group}/discarded",
    Access::Read,
    &[Resource::Group(Scope::Path("group")), Resource::Topic(Scope::Any)],
)
.acl(AclRule::Group(Operation::Describe))
.describe("consumer groups", "List the offsets of the records that a share group has discarded.")
.query(&[
    NAME,
    ("topic", "only this topic"),
    ("partition", "only this partition of the topic"),
    ("first_offset", "only from this offset of the partition on"),
    ("last_offset", "only up to and including this offset of the partition"),
    ("cause", DISCARD_CAUSES),
    ("since_ms", "only records discarded at or after this time, in milliseconds since 1970"),
    ("limit", "the most ranges to return, up to 10000; 1000 by default"),
]);
/// Delivers discarded records to their share group again.
pub const REDELIVER: Endpoint<RedeliverRequest, RedeliveryResult> = Endpoint::change(
    HttpMethod::Post,
    "/admin/v1/groups/{group}/redeliver",
    Access::Operator,
    &[Resource::Group(Scope::Path("group")), Resource::Topic(Scope::Any)],
    AuditAction::new("group.redeliver")
        .phrase("records redelivered")
        .undo_alternative("use chronikctl group skip for the records that are still unfinished"),
    r#"{"filter": {"topic": "jobs", "cause": "delivery_limit"}, "dry_run": true}"#,
)
.slow()
.acl(AclRule::Group(Operation::Read))
.describe("consumer groups", "Deliver discarded records to their share group again.")
.query(&[NAME]);
/// Delivers single records to their share group again, such as those that its dead letters name.
pub const REDELIVER_OFFSETS: Endpoint<RedeliverOffsetsRequest, OffsetsRedelivered> = Endpoint::change(
    HttpMethod::Post,
    "/admin/v1/groups/{group}/redeliver-offsets",
    Access::Operator,
    &[Resource::Group(Scope::Path("group")), Resource::Topic(Scope::Body("topic"))],
    REDELIVER.action(),
    r#"{"topic": "jobs", "partition": 0, "offsets": [7, 12], "dry_run": true}"#,
)
.slow()
.acl(AclRule::Group(Operation::Read))
.describe(
    "consumer groups",
    "Deliver single records to their share group again, such as those that its dead letters name.",
)
.query(&[NAME]);

/// The names of the causes of a discard, for people.
pub const DISCARD_CAUSES: &str = "rejected, delivery_limit, skipped or retention";

pub(super) const ACTIONS: &[AuditAction] = &[REDELIVER.action()];

change_requests!(RedeliverRequest, RedeliverOffsetsRequest);

/// The settings and the delivery state of a share group.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ShareDetail {
    /// `share.delivery.count.limit`.
    pub delivery_count_limit: i16,
    /// `share.record.lock.duration.ms`.
    pub lock_duration_ms: u64,
    /// `share.partition.max.record.locks`: the size of each partition's window.
    pub max_record_locks: u32,
    /// `errors.deadletterqueue.topic.name`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub dead_letter_topic: Option<String>,
    /// The partitions whose leader responded, by topic and number.
    pub partitions: Vec<SharePartition>,
    /// The other partitions, such as `jobs-3`.
    #[serde(default)]
    pub unavailable: Vec<String>,
}

/// The delivery state of a share group in one partition.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct SharePartition {
    /// The topic.
    pub topic: String,
    /// The partition's number.
    pub partition: i32,
    /// Whether an operator has stopped its deliveries.
    pub paused: bool,
    /// Whether records cannot be delivered until the oldest unfinished one is finished.
    pub window_full: bool,
    /// The number of records that members hold.
    pub acquired: u64,
    /// The number of records whose dead letter is not written yet.
    pub archiving: u64,
    /// The unfinished records of the window, oldest first.
    pub in_flight: Vec<InFlightRecords>,
    /// The number of further ranges, which are not listed.
    pub in_flight_omitted: u64,
    /// The number of discarded records that can be listed.
    pub discarded: u64,
    /// When the last of them was discarded, in milliseconds since 1970.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub last_discarded_ms: Option<i64>,
    /// How many records were ever discarded, by cause.
    pub discarded_total: BTreeMap<String, u64>,
    /// Why its dead letters cannot be written, and the remedy.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub dead_letter_error: Option<String>,
}

/// Consecutive unfinished records in the same state.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct InFlightRecords {
    /// The offset of the first.
    pub first_offset: i64,
    /// The offset of the last.
    pub last_offset: i64,
    /// Their state.
    pub state: InFlightState,
    /// How often they have been delivered.
    pub delivery_count: i16,
    /// The member that holds them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub member_id: Option<String>,
    /// The time until their lock expires or, if they are available, until their retry delay ends, in milliseconds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lock_left_ms: Option<u64>,
}

impl InFlightRecords {
    /// Whether they wait for the end of a retry delay.
    pub fn is_delayed(&self) -> bool {
        self.state == InFlightState::Available && self.lock_left_ms.is_some()
    }

    /// The name of their state, or `delayed`.
    pub fn state_name(&self) -> &'static str {
        if self.is_delayed() { "delayed" } else { self.state.name() }
    }
}

/// The state of an unfinished record.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema, strum::IntoStaticStr)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum InFlightState {
    /// It waits for a member.
    Available,
    /// A member holds it.
    Acquired,
    /// Its dead letter is being written.
    Archiving,
}

impl InFlightState {
    /// Its name in JSON.
    pub fn name(self) -> &'static str {
        self.into()
    }
}

/// Why a share group has finished a record that no member accepted.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema, strum::EnumIter, strum::IntoStaticStr,
)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum DiscardCause {
    /// A member rejected it.
    Rejected,
    /// It reached `share.delivery.count.limit`.
    DeliveryLimit,
    /// An operator skipped it.
    Skipped,
    /// It was deleted from the log.
    Retention,
}

impl DiscardCause {
    /// Its name in JSON.
    pub fn name(self) -> &'static str {
        self.into()
    }
}

/// Selects discarded records. A record must meet all conditions.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct DiscardFilter {
    /// Only this topic.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub topic: Option<String>,
    /// Only this partition; needs `topic`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub partition: Option<i32>,
    /// Only from this offset on; needs `partition`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub first_offset: Option<i64>,
    /// Only up to and including this offset; needs `partition`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub last_offset: Option<i64>,
    /// Only this cause.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cause: Option<DiscardCause>,
    /// Only records discarded at or after this time, in milliseconds since 1970.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub since_ms: Option<i64>,
}

/// `GET /admin/v1/groups/{group}/discarded`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct DiscardedRecords {
    /// The group.
    pub group: String,
    /// The selected ranges up to the limit, most recently discarded first.
    pub ranges: Vec<DiscardedRange>,
    /// The number of selected ranges.
    pub total: u64,
    /// Records of the selected partitions that were discarded too long ago to be listed.
    pub unlisted: u64,
    /// The selected partitions whose leader did not respond, such as `jobs-3`.
    pub unavailable: Vec<String>,
}

/// Consecutive records that were discarded for the same cause.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct DiscardedRange {
    /// The topic.
    pub topic: String,
    /// The partition's number.
    pub partition: i32,
    /// The offset of the first.
    pub first_offset: i64,
    /// The offset of the last.
    pub last_offset: i64,
    /// The cause.
    pub cause: DiscardCause,
    /// How often they had been delivered.
    pub delivery_count: i16,
    /// When they were discarded, in milliseconds since 1970.
    pub at_ms: i64,
    /// Whether they are below the log start offset, and so can be neither read nor redelivered.
    pub deleted: bool,
}

/// `POST /admin/v1/groups/{group}/redeliver`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct RedeliverRequest {
    /// The discarded records to deliver again; absent: all.
    pub filter: DiscardFilter,
    /// Only report what would be done.
    pub dry_run: bool,
    /// Reason to record in the audit log.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
}

/// The response to a [`RedeliverRequest`].
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct RedeliveryResult {
    /// The group.
    pub group: String,
    /// The partitions that have selected records.
    pub partitions: Vec<PartitionRedelivery>,
    /// The partitions whose leader did not confirm the request, such as `jobs-3`. It may have taken effect.
    pub unconfirmed: Vec<String>,
    /// The discarded records that newer ones have displaced from the lists, and that the filter may select.
    #[serde(default)]
    pub unlisted: u64,
}

/// What a redelivery does in one partition.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct PartitionRedelivery {
    /// The topic.
    pub topic: String,
    /// The partition's number.
    pub partition: i32,
    /// The number of records that are available to the group again.
    pub records: u64,
    /// The first ten of their ranges, such as `7, 12-15`.
    pub offsets: String,
    /// The number of selected records that are no longer in the log.
    pub deleted: u64,
    /// The number of selected records that stay discarded because too many others wait for redelivery.
    pub deferred: u64,
}

/// `POST /admin/v1/groups/{group}/redeliver-offsets`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct RedeliverOffsetsRequest {
    /// The topic.
    pub topic: String,
    /// The partition's number.
    pub partition: i32,
    /// The offsets of the records.
    pub offsets: Vec<i64>,
    /// Also deliver finished records that are not listed as discarded. They may have been accepted.
    #[serde(default)]
    pub include_unlisted: bool,
    /// Remove the records that are no longer in the log from the list, because they have been written again.
    #[serde(default)]
    pub forget_deleted: bool,
    /// Only report what would be done.
    #[serde(default)]
    pub dry_run: bool,
    /// Reason to record in the audit log.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
}

/// The response to a [`RedeliverOffsetsRequest`]. Each distinct offset counts in one field.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct OffsetsRedelivered {
    /// The number of records that are available to the group again.
    pub records: u64,
    /// The first ten of their ranges, such as `7, 12-15`.
    pub offsets: String,
    /// The offsets whose records are no longer in the log.
    pub deleted: Vec<i64>,
    /// The number of records that stay discarded because too many others wait for redelivery.
    pub deferred: u64,
    /// The number of records that the group has not finished.
    pub unfinished: u64,
    /// The number of finished records that are not listed: they were redelivered before, or the list has dropped them.
    pub unlisted: u64,
}
