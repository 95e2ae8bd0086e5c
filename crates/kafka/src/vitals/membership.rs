//! Counts how a client's members join and leave groups. A member that only takes part in another's rebalance keeps
//! its id, and so does not count.

use std::sync::Arc;

use chronik_util::now_ms;
use chronik_vitals::GroupActivity;
use kafka_protocol::{error::ResponseError, messages::GroupId};

use crate::ConnectionStats;

/// The purpose of a member's request.
#[derive(Clone, Copy)]
pub(crate) enum Intent {
    Join,
    Stay,
    Leave,
}

impl Intent {
    /// The purpose of a heartbeat in the consumer, share and Streams protocols. A static member returns without a rebalance.
    pub(crate) fn of_epoch(member_epoch: i32, is_static: bool) -> Self {
        match member_epoch {
            0 if !is_static => Self::Join,
            -1 => Self::Leave,
            _ => Self::Stay,
        }
    }

    /// Returns a function that counts the request, given the error code of its response.
    pub(crate) fn counter(self, stats: &Arc<ConnectionStats>, group: &GroupId) -> impl FnOnce(i16) + use<> {
        let (stats, group) = (Arc::clone(stats), group.clone());
        move |code| {
            let mut change = GroupActivity::default();
            match (self, ResponseError::try_from_code(code)) {
                (Self::Join, None | Some(ResponseError::MemberIdRequired)) => {
                    (change.joins, change.last_join_ms) = (1, Some(now_ms()));
                }
                (Self::Leave, None) => (change.leaves, change.first_leave_ms) = (1, Some(now_ms())),
                (Self::Stay, Some(ResponseError::UnknownMemberId | ResponseError::FencedMemberEpoch)) => {
                    change.evictions = 1;
                }
                _ => {}
            }
            stats.activity().count_group(&group, &change);
        }
    }
}
