//! The requests about groups that one node makes of another, each with the type of its reply.
//!
//! They share one method: on the wire, a request is a variant of [`GroupQuery`], and its reply a variant of
//! [`GroupReply`]. Both are JSON, because these calls are rare.

use chronik_cluster::calls::{LeaderCall, Method, json_call};
use chronik_coordinator::{GroupReport, GroupSelection, Position, Reader, SteeringError};
use chronik_history::exact::OffsetsRevision;
use chronik_raft::GroupId;
use chronik_status::consumers::Assessment;
use chronik_vitals::{ConsumerConnection, ConsumerSelection};
use kafka_protocol::error::ResponseError;
use serde::{Deserialize, Serialize};

use super::backlog;
use super::revisions::{ChangedOffset, Offset, OffsetsCall, OffsetsReply};
use super::share_ops::{ShareReply, ShareTask};
use super::steering::SteeringCall;
use crate::base::errors::from_code;

/// A request that travels as a [`GroupQuery`].
pub(super) trait Request {
    type Reply;

    fn into_query(self) -> GroupQuery;

    /// Returns the content of a reply, if it is of this request's kind.
    fn unwrap_reply(reply: GroupReply) -> Option<Self::Reply>;

    /// Returns the content of a reply, or the error with which the node has rejected the request.
    fn outcome(reply: GroupReply) -> Result<Self::Reply, ResponseError> {
        match reply {
            GroupReply::Refused(code) => Err(from_code(code)),
            reply => Self::unwrap_reply(reply).ok_or(ResponseError::UnknownServerError),
        }
    }
}

/// Declares each request as a type and as a variant of [`GroupQuery`], and pairs it with a variant of [`GroupReply`].
macro_rules! requests {
    ($($(#[$doc:meta])* $name:ident($($field:ty),+) -> $variant:ident $(($($part:ident: $kind:ty),+))?;)+) => {
        /// A request on the wire.
        #[derive(Debug, Clone, Serialize, Deserialize)]
        pub enum GroupQuery {
            $($(#[$doc])* $name($name),)+
        }

        $(
            $(#[$doc])*
            #[derive(Debug, Clone, Serialize, Deserialize)]
            pub struct $name($(pub(super) $field),+);

            #[allow(unused_parens, reason = "the parts of a reply form a tuple only if there are several")]
            impl Request for $name {
                type Reply = ($($($kind),+)?);

                fn into_query(self) -> GroupQuery {
                    GroupQuery::$name(self)
                }

                fn unwrap_reply(reply: GroupReply) -> Option<Self::Reply> {
                    let GroupReply::$variant $(($($part),+))? = reply else { return None };
                    Some(($($($part),+)?))
                }
            }

            #[allow(unused_parens, reason = "as above")]
            impl $name {
                /// Puts the reply to this request into its form on the wire.
                pub(super) fn reply(($($($part),+)?): <Self as Request>::Reply) -> GroupReply {
                    GroupReply::$variant $(($($part),+))?
                }
            }
        )+
    };
}

requests! {
    /// All groups that the node coordinates, and which of these partitions of `__consumer_offsets` the list covers.
    ListIn(Vec<GroupId>) -> GroupsIn(reports: Vec<GroupReport>, led: Vec<GroupId>);
    /// Like `ListIn`, with only the selected groups. Version 2.6 does not know it.
    ListSelected(Vec<GroupId>, GroupSelection) -> GroupsIn(reports: Vec<GroupReport>, led: Vec<GroupId>);
    /// One group that the node coordinates.
    Describe(String) -> Groups(reports: Vec<GroupReport>);
    /// Set offsets of a group: topic, partition, offset. Only version 2.6 sends it.
    SetOffsets(String, Vec<(String, i32, i64)>) -> Changed;
    /// Set offsets of a group: topic, partition, offset, metadata.
    RestoreOffsets(String, Vec<Offset>) -> Changed;
    /// Read or change the offsets of a group.
    Offsets(String, OffsetsCall) -> Offsets(reply: OffsetsReply);
    /// Change a group that uses the consumer protocol.
    Steer(String, SteeringCall) -> Steered(result: Result<(), SteeringError>);
    /// Store the offsets that a link has read, and whether it has read them for a promotion.
    CopyOffsets(String, Vec<Offset>, bool) -> Changed;
    /// List these partitions as those of a share group.
    RegisterShares(String, Vec<(uuid::Uuid, i32)>) -> Changed;
    /// Delete a group.
    Delete(String) -> Changed;
    /// The log start offset and the high watermark of these partitions, as far as the node leads them.
    Bounds(Vec<GroupId>) -> Bounds(bounds: Vec<(GroupId, i64, i64)>);
    /// Like `Bounds`, as far as the node can confirm that it leads.
    ConfirmedBounds(Vec<GroupId>) -> Bounds(bounds: Vec<(GroupId, i64, i64)>);
    /// What there is to read from these offsets on, in these partitions, as far as the node leads them.
    Unread(Vec<(GroupId, i64)>) -> Unread(unread: Vec<backlog::Unread>);
    /// The groups that these positions select, and which of these partitions of `__consumer_offsets` the response covers.
    Readers(Vec<GroupId>, Vec<Position>) -> Readers(readers: Vec<Reader>, led: Vec<GroupId>);
    /// Read or change share groups in the partitions that the node leads.
    Share(Vec<ShareTask>) -> Share(replies: Vec<(usize, ShareReply)>);
    /// Set the start offsets of a share group: topic, partition, offset.
    SetStartOffsets(String, Vec<(String, i32, i64)>) -> Changed;
    /// The node's connections of consumers, and its time.
    Consumers(ConsumerSelection) -> Consumers(connections: Vec<ConsumerConnection>, now_ms: i64);
    /// The assessments of one group that the node coordinates, or of all.
    Assessments(Option<String>) -> Assessments(assessments: Vec<Assessment>);
}

/// All committed offsets of a group.
pub(super) struct FetchOffsets(pub(super) String);

impl Request for FetchOffsets {
    type Reply = Vec<Offset>;

    fn into_query(self) -> GroupQuery {
        Offsets(self.0, OffsetsCall::Fetch).into_query()
    }

    fn unwrap_reply(reply: GroupReply) -> Option<Self::Reply> {
        let GroupReply::Offsets(OffsetsReply::Fetched(offsets)) = reply else { return None };
        Some(offsets)
    }
}

/// Delete a group's offsets in one topic.
pub(super) struct DeleteTopicOffsets {
    pub(super) group: String,
    pub(super) topic: String,
    pub(super) dry_run: bool,
}

impl Request for DeleteTopicOffsets {
    /// `None` if a member is subscribed to the topic.
    type Reply = Option<OffsetsRevision>;

    fn into_query(self) -> GroupQuery {
        Offsets(self.group, OffsetsCall::DeleteTopic { topic: self.topic, dry_run: self.dry_run })
            .into_query()
    }

    fn unwrap_reply(reply: GroupReply) -> Option<Self::Reply> {
        match Offsets::unwrap_reply(reply)? {
            OffsetsReply::Revised(revision) => Some(Some(revision)),
            OffsetsReply::Subscribed => Some(None),
            _ => None,
        }
    }
}

/// Restore the offsets from before a revision, unless one has changed since.
pub(super) struct RevertOffsets {
    pub(super) revision: OffsetsRevision,
    pub(super) dry_run: bool,
}

impl Request for RevertOffsets {
    type Reply = Result<OffsetsRevision, ChangedOffset>;

    fn into_query(self) -> GroupQuery {
        let Self { revision, dry_run } = self;
        Offsets(revision.group.clone(), OffsetsCall::Revert { revision, dry_run }).into_query()
    }

    fn unwrap_reply(reply: GroupReply) -> Option<Self::Reply> {
        match Offsets::unwrap_reply(reply)? {
            OffsetsReply::Revised(revision) => Some(Ok(revision)),
            OffsetsReply::ChangedSince(changed) => Some(Err(changed)),
            _ => None,
        }
    }
}

/// A reply on the wire.
#[derive(Debug, Serialize, Deserialize)]
pub enum GroupReply {
    /// The groups that match a request for one group: none, if it is unknown.
    Groups(Vec<GroupReport>),
    /// The node's groups, and the partitions of `__consumer_offsets` that the list covers.
    GroupsIn(Vec<GroupReport>, Vec<GroupId>),
    /// The change is stored.
    Changed,
    /// Whether the coordinator has accepted a [`SteeringCall`].
    Steered(Result<(), SteeringError>),
    /// The result of an [`OffsetsCall`].
    Offsets(OffsetsReply),
    /// The log start offset and the high watermark of each partition that the node leads.
    Bounds(Vec<(GroupId, i64, i64)>),
    /// The records that remain to be read from each requested offset.
    Unread(Vec<backlog::Unread>),
    /// The selected groups, and the partitions of `__consumer_offsets` that the list covers.
    Readers(Vec<Reader>, Vec<GroupId>),
    /// The result of each [`ShareTask`], with the task's index.
    Share(Vec<(usize, ShareReply)>),
    /// The node's connections of consumers, and its time in ms since the epoch.
    Consumers(Vec<ConsumerConnection>, i64),
    /// The coordinator's assessments of the requested groups.
    Assessments(Vec<Assessment>),
    /// An error code of the Kafka protocol.
    Refused(i16),
}

json_call!(Method::Groups, GroupQuery => GroupReply);

impl LeaderCall for GroupQuery {
    fn is_idempotent(&self) -> bool {
        match self {
            Self::ListIn(_)
            | Self::ListSelected(_)
            | Self::Describe(_)
            | Self::Offsets(Offsets(_, OffsetsCall::Fetch))
            | Self::Bounds(_)
            | Self::ConfirmedBounds(_)
            | Self::Unread(_)
            | Self::Consumers(_)
            | Self::Assessments(_)
            | Self::Readers(_)
            | Self::CopyOffsets(_)
            | Self::RegisterShares(_) => true,
            Self::Share(Share(tasks)) => tasks.iter().all(ShareTask::is_read),
            _ => false,
        }
    }

    fn is_retriable(&self, reply: &GroupReply) -> bool {
        match reply {
            GroupReply::Refused(code) => self.is_idempotent() && from_code(*code).is_retriable(),
            reply => matches!(reply, GroupReply::Steered(Err(SteeringError::OpenTransaction(..)))),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn requests_are_written_as_in_version_2_6() {
        let group = || "g".to_owned();
        for (query, json) in [
            (Describe(group()).into_query(), r#"{"Describe":"g"}"#),
            (ListIn(vec![3, 4]).into_query(), r#"{"ListIn":[3,4]}"#),
            (Assessments(None).into_query(), r#"{"Assessments":null}"#),
            (
                SetOffsets(group(), vec![("t".into(), 0, 7)]).into_query(),
                r#"{"SetOffsets":["g",[["t",0,7]]]}"#,
            ),
            (CopyOffsets(group(), Vec::new(), true).into_query(), r#"{"CopyOffsets":["g",[],true]}"#),
            (FetchOffsets(group()).into_query(), r#"{"Offsets":["g","Fetch"]}"#),
        ] {
            assert_eq!(serde_json::to_string(&query).unwrap(), json);
            assert_eq!(
                format!("{:?}", serde_json::from_str::<GroupQuery>(json).unwrap()),
                format!("{query:?}")
            );
        }
    }

    #[test]
    fn replies_of_version_2_6_are_read_and_one_of_another_kind_is_an_error() {
        let reply = |json: &str| {
            let reply: GroupReply = serde_json::from_str(json).unwrap();
            assert_eq!(serde_json::to_string(&reply).unwrap(), json);
            reply
        };
        assert_eq!(Delete::outcome(reply(r#""Changed""#)), Ok(()));
        assert_eq!(Delete::outcome(reply(r#"{"Refused":68}"#)), Err(ResponseError::NonEmptyGroup));
        assert_eq!(Delete::outcome(reply(r#"{"Groups":[]}"#)), Err(ResponseError::UnknownServerError));
        assert_eq!(ListIn::outcome(reply(r#"{"GroupsIn":[[],[3]]}"#)).unwrap().1, [3]);
        assert!(DeleteTopicOffsets::outcome(reply(r#"{"Offsets":"Subscribed"}"#)).unwrap().is_none());
        let changed = r#"{"Offsets":{"ChangedSince":{"partition":"t-0","expected":[1,""],"found":null}}}"#;
        assert_eq!(RevertOffsets::outcome(reply(changed)).unwrap().unwrap_err().partition, "t-0");
    }
}
