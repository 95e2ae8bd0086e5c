//! Counts how a client's members join and leave groups. A member that only takes part in another's rebalance keeps
//! its id, and so does not count.

use std::sync::Arc;

use chronik_util::now_ms;
use chronik_vitals::{GroupActivity, LeaveReason};
use kafka_protocol::{error::ResponseError, messages::GroupId};

use crate::ConnectionStats;

/// The purpose of a member's request.
#[derive(Clone, Copy)]
enum Intent {
    Join,
    Stay,
    Leave(LeaveReason),
}

/// A member's request to its coordinator.
#[derive(Clone, Copy)]
pub(crate) struct MemberRequest {
    intent: Intent,
    rebalance_timeout_ms: i32,
}

impl MemberRequest {
    /// A heartbeat in the classic protocol.
    pub(crate) const HEARTBEAT: Self = Self { intent: Intent::Stay, rebalance_timeout_ms: -1 };

    /// A `JoinGroup` request. A static member returns without a rebalance, and so is not new.
    pub(crate) fn join(is_new: bool, rebalance_timeout_ms: i32) -> Self {
        Self { intent: if is_new { Intent::Join } else { Intent::Stay }, rebalance_timeout_ms }
    }

    /// A `LeaveGroup` request.
    pub(crate) fn leave(reason: Option<&str>) -> Self {
        Self { intent: Intent::Leave(LeaveReason::parse(reason)), ..Self::HEARTBEAT }
    }

    /// A heartbeat in the consumer, share and Streams protocols.
    pub(crate) fn of_epoch(member_epoch: i32, is_static: bool, rebalance_timeout_ms: i32) -> Self {
        match member_epoch {
            -1 => Self::leave(None),
            epoch => Self::join(epoch == 0 && !is_static, rebalance_timeout_ms),
        }
    }

    /// Returns a function that counts the request, given the error code of its response.
    pub(crate) fn counter(self, stats: &Arc<ConnectionStats>, group: &GroupId) -> impl FnOnce(i16) + use<> {
        let (stats, group) = (Arc::clone(stats), group.clone());
        move |code| {
            let change = self.record(&stats, &group, ResponseError::try_from_code(code));
            stats.activity().count_group(&group, &change);
        }
    }

    fn record(self, stats: &ConnectionStats, group: &str, error: Option<ResponseError>) -> GroupActivity {
        use ResponseError::{FencedMemberEpoch, MemberIdRequired, RebalanceInProgress, UnknownMemberId};
        let (mut change, mut consumption, now_ms) = (GroupActivity::default(), stats.consumption(), now_ms());
        match (self.intent, error) {
            (Intent::Join | Intent::Stay, None | Some(MemberIdRequired | RebalanceInProgress)) => {
                let timeout_ms = Some(i64::from(self.rebalance_timeout_ms)).filter(|ms| *ms > 0);
                if matches!(self.intent, Intent::Join) {
                    (change.joins, change.last_join_ms) = (1, Some(now_ms));
                    // A member that has not left joins as a new one only after its removal.
                    consumption.note_departure(group, LeaveReason::Removed, now_ms);
                }
                change.overdue_rejoins = consumption.note_member(group, timeout_ms, now_ms).into();
            }
            (Intent::Leave(reason), None) => {
                consumption.note_departure(group, reason, now_ms);
                (change.leaves, change.first_leave_ms) = (1, Some(now_ms));
                change.poll_timeouts = (reason == LeaveReason::PollTimeout).into();
            }
            (Intent::Stay, Some(UnknownMemberId | FencedMemberEpoch)) => {
                // On a new connection, the cause may be an outage of the cluster.
                change.evictions = consumption.is_member(group).into();
                consumption.note_departure(group, LeaveReason::Removed, now_ms);
            }
            (_, Some(ResponseError::NotCoordinator)) => consumption.forget(group),
            _ => {}
        }
        change
    }
}
