//! Sending the dead letters of a share group back.

use chronik_acl::Operation;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::endpoint::{NAME, change_requests};
use super::{Access, AclRule, DiscardFilter, Endpoint, HttpMethod, Resource, Scope};

/// Delivers the records of one page of dead letters to their share group again. The key also needs `records:read`, and
/// `records:write` to republish.
pub const REDELIVER_LETTERS: Endpoint<RedeliverLettersRequest, LettersRedelivered> = Endpoint::change(
    HttpMethod::Post,
    "/admin/v1/groups/{group}/redeliver-letters",
    Access::Operator,
    &[Resource::Group(Scope::Path("group")), Resource::Topic(Scope::Any)],
    super::REDELIVER.action(),
    r#"{"partition": 0, "offset": 0, "filter": {"topic": "jobs"}, "dry_run": true}"#,
)
.slow()
.acl(AclRule::Group(Operation::Read))
.describe(
    "consumer groups",
    "Send one page of a share group's dead letters back. Also needs records:read, and records:write to \
     republish.",
)
.query(&[NAME]);

change_requests!(RedeliverLettersRequest);

/// `POST /admin/v1/groups/{group}/redeliver-letters`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
#[expect(clippy::struct_excessive_bools, reason = "they are independent options")]
pub struct RedeliverLettersRequest {
    /// The partition of the group's dead-letter topic.
    pub partition: i32,
    /// The first offset to read there.
    pub offset: i64,
    /// Stop before this offset.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub end_offset: Option<i64>,
    /// The request fails with `topic_replaced` unless the dead-letter topic has this id.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub topic_id: Option<String>,
    /// Selects letters by their records, and by their own time.
    pub filter: DiscardFilter,
    /// Also send back the letters whose records are not listed as discarded. They may have been sent back before.
    pub include_unlisted: bool,
    /// Write the copies of deleted records to their partition again, unless its topic is compacted.
    pub republish: bool,
    /// Also republish the letters that are not known to be a broker's.
    pub include_unverified: bool,
    /// Only report what would be done.
    pub dry_run: bool,
    /// Reason to record in the audit log.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
}

/// The response to a [`RedeliverLettersRequest`]. A node limits one request, so continue at `next_offset`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct LettersRedelivered {
    /// The offset of the dead-letter partition to continue at.
    pub next_offset: i64,
    /// Whether some letters before that offset could not be read.
    pub has_unreadable: bool,
    /// The outcomes of the selected letters.
    pub letters: LetterCounts,
    /// The partitions in which records were redelivered or republished.
    pub partitions: Vec<LettersOfPartition>,
    /// The partitions whose letters are not all counted, each with the cause and the remedy. A change there may have
    /// taken effect.
    pub errors: Vec<String>,
}

/// The effect of a [`RedeliverLettersRequest`] in one partition.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct LettersOfPartition {
    /// The topic.
    pub topic: String,
    /// The partition's number.
    pub partition: i32,
    /// The first ten ranges of the redelivered records, such as `7, 12-15`.
    pub redelivered: String,
    /// Likewise for the deleted records whose copies were written.
    pub republished: String,
}

/// The number of dead letters with each outcome. Equal letters of one page count once.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct LetterCounts {
    /// Their records are available to the group again.
    pub redelivered: u64,
    /// Their copies are written to the partition.
    pub republished: u64,
    /// Their records wait for the group already.
    pub unfinished: u64,
    /// The list of discarded records proves that they were sent back before.
    pub sent_back: u64,
    /// Their records are not listed, and the list does not show whether they were sent back.
    pub unknown: u64,
    /// Their records are no longer in the log, and no copy is republished.
    pub deleted: u64,
    /// The partition has another record at their offset, or does not reach that offset.
    pub replaced: u64,
    /// Their copies are not republished, because that could overwrite a newer value of a compacted topic.
    pub compacted: u64,
    /// Their copies are not republished, because a client may have written them.
    pub unverified: u64,
    /// Their records cannot be delivered yet, but can by a later request.
    pub deferred: u64,
    /// Their partition is gone, or the group does not read it.
    pub orphaned: u64,
    /// A broker's letter for the same offset counts in their place.
    pub ignored: u64,
}

impl LetterCounts {
    /// Adds other counts to these.
    pub fn add(&mut self, other: &Self) {
        self.redelivered += other.redelivered;
        self.republished += other.republished;
        self.unfinished += other.unfinished;
        self.sent_back += other.sent_back;
        self.unknown += other.unknown;
        self.deleted += other.deleted;
        self.replaced += other.replaced;
        self.compacted += other.compacted;
        self.unverified += other.unverified;
        self.deferred += other.deferred;
        self.orphaned += other.orphaned;
        self.ignored += other.ignored;
    }

    /// The number of letters whose records the group may never have got again.
    pub fn left_out(&self) -> u64 {
        self.unknown
            + self.deleted
            + self.replaced
            + self.compacted
            + self.unverified
            + self.deferred
            + self.orphaned
    }
}
