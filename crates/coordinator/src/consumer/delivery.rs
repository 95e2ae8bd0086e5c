//! What a member is known to have received.
//!
//! Any response can be lost. The Java client then sends all fields again, but librdkafka repeats its request as it was,
//! so the coordinator cannot tell. It therefore repeats an assignment until the member reports exactly these partitions.
//! Nothing here is stored: a new coordinator assumes that every response was lost.

use std::collections::BTreeSet;

use kafka_protocol::ResponseError;

use super::{Environment, Member, MemberState, Rejection};

/// How far a member's view may differ from the coordinator's.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Delivery {
    /// The member has reported its present assignment.
    is_acknowledged: bool,
    /// Its last report had partitions that are not assigned to it.
    owns_more: bool,
    /// It may have missed a revocation. If it never reported a partition, a report without that one proves nothing.
    is_uncertain: bool,
    /// When a member whose revocation is uncertain is made to report, on the monotonic clock.
    report_deadline: Option<u64>,
}

impl Delivery {
    /// The state of a member that was loaded from the log.
    pub(crate) fn unknown() -> Self {
        Self { is_uncertain: true, ..Self::default() }
    }

    /// Notes that partitions were added to the assignment.
    pub(super) fn assigned(&mut self) {
        self.is_acknowledged = false;
    }

    /// Notes that partitions were removed from the assignment.
    pub(super) fn revoked(&mut self) {
        self.is_uncertain |= !self.is_acknowledged;
        self.is_acknowledged = false;
    }

    /// Whether the next response must contain the assignment.
    pub(crate) fn is_pending(&self) -> bool {
        !self.is_acknowledged || self.is_uncertain
    }

    /// Whether the member has dropped its position in every partition that is not assigned to it.
    pub(super) fn has_dropped_positions(&self) -> bool {
        !self.is_uncertain && !self.owns_more
    }
}

impl<T: Ord, P> Member<T, P> {
    /// Notes what a heartbeat proves, before the member's next step.
    pub(crate) fn note_heartbeat(&mut self, epoch: i32, owned: Option<&[T]>) {
        if epoch != self.epoch {
            self.delivery.is_uncertain = true;
        } else if self.state != MemberState::Revoking {
            // The epoch after an uncertain revocation is only ever sent with the assignment.
            self.delivery.is_uncertain = false;
        }
        if let Some(owned) = owned {
            self.note_report(owned);
        }
    }

    /// Compares the partitions that the member reports with its assignment.
    pub(super) fn note_report(&mut self, owned: &[T]) {
        let owns_more = owned.iter().any(|partition| !self.assigned.contains_key(partition));
        let is_acknowledged = !owns_more && BTreeSet::from_iter(owned).len() == self.assigned.len();
        self.delivery = Delivery { is_acknowledged, owns_more, report_deadline: None, ..self.delivery };
    }

    /// Returns the error that makes the member report its partitions, if that is due. One that never received a
    /// partition sees no change when it is revoked, and would block it until its rebalance timeout.
    pub(crate) fn demand_report(
        &mut self,
        env: &Environment<'_>,
        rebalance_timeout_ms: u64,
    ) -> Option<Rejection> {
        if self.state != MemberState::Revoking || !self.delivery.is_uncertain {
            return None;
        }
        let patience_ms = (env.settings.session_timeout_ms / 3).min(rebalance_timeout_ms / 2);
        let is_due = self.delivery.report_deadline.take_if(|at| *at <= env.now.monotonic_ms).is_some();
        self.delivery.report_deadline.get_or_insert(env.now.after(patience_ms));
        let message = "The coordinator needs a full heartbeat to learn which partitions the member holds.";
        is_due.then(|| Rejection::new(ResponseError::CoordinatorNotAvailable, message))
    }
}
