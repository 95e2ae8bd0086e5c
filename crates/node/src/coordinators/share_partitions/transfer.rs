//! The calls that let locks outlast a leadership transfer. Clients acknowledge a record only at the node that has
//! delivered it, so the old leader forwards to the new one. Older nodes know neither call, and then the locks end.
//!
//! Must never: confirm a forwarded acknowledgement before the leader has committed it.

use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use chronik_cluster::calls::{LeaderCall, Method, PeerError, Timeouts, json_call};
use chronik_log::share::Action;
use chronik_partition::{LockTransfer, ShareError};
use chronik_raft::GroupId;
use futures::FutureExt;
use futures::future::{Ready, ready};
use serde::{Deserialize, Serialize};

use super::SharePartitions;

/// How long a transfer waits for the candidates to receive the locks.
const SEND_TIMEOUT: Duration = Duration::from_secs(1);

/// Gives a candidate for the leadership the present locks.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct LocksCall(LockTransfer);

json_call!(Method::ShareLocks, LocksCall => ());

/// A member's acknowledgements in one partition.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct ForwardedAcknowledgements {
    /// The Raft group of the partition.
    pub partition: GroupId,
    /// The id of the share group.
    pub group: String,
    /// The id of the member that has acquired the records.
    pub member: String,
    /// Ranges of offsets, each with its type of acknowledgement.
    pub actions: Vec<(Range<i64>, Action)>,
}

/// What became of [`ForwardedAcknowledgements`].
#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ForwardOutcome {
    /// The leader has committed the acknowledgements.
    Committed,
    /// The node that was called does not lead the partition.
    NotLeader,
    /// The leader has failed to apply them for another reason.
    Rejected,
}

json_call!(Method::ShareAcknowledge, ForwardedAcknowledgements => ForwardOutcome);

impl LeaderCall for ForwardedAcknowledgements {
    /// A repetition finds no inherited lock, or renews it again.
    fn is_idempotent(&self) -> bool {
        true
    }

    fn is_retriable(&self, reply: &ForwardOutcome) -> bool {
        *reply == ForwardOutcome::NotLeader
    }
}

impl SharePartitions {
    /// Lets this node's partitions send their locks.
    pub fn enable_lock_transfers(&self) {
        let context = Arc::downgrade(&self.context);
        self.context.partitions.shared.set_lock_sender(Box::new(move |brokers, locks| {
            let context = context.upgrade();
            async move {
                if let Some(context) = context {
                    drop(context.caller.call_nodes(brokers, LocksCall(locks), SEND_TIMEOUT).await);
                }
            }
            .boxed()
        }));
    }

    /// Hands the previous leader's locks to this node's replica. Without a replica, they are dropped.
    pub fn receive_locks(self, LocksCall(locks): LocksCall) -> Ready<Result<(), PeerError>> {
        if let Some(partition) = self.context.partitions.get(locks.partition) {
            partition.receive_locks(locks);
        }
        ready(Ok(()))
    }

    /// Sends acknowledgements to the leader, if it may have their locks. Returns whether they are committed.
    pub async fn forward(&self, call: ForwardedAcknowledgements) -> bool {
        // A replica that has moved away may have sent locks before.
        self.context.partitions.get(call.partition).is_none_or(|partition| partition.has_sent_locks())
            && matches!(
                self.context.caller.call_leader(call.partition, call, Timeouts::DEFAULT).await,
                Ok(ForwardOutcome::Committed)
            )
    }

    /// Applies acknowledgements that another node has received for a partition that this node leads.
    pub async fn acknowledge_forwarded(
        self,
        ForwardedAcknowledgements { partition, group, member, actions }: ForwardedAcknowledgements,
    ) -> Result<ForwardOutcome, PeerError> {
        let Some(partition) = self.context.partitions.get(partition) else {
            return Ok(ForwardOutcome::NotLeader);
        };
        Ok(match partition.acknowledge_forwarded(&group, &member.into(), &actions).await {
            Ok(()) => ForwardOutcome::Committed,
            Err(ShareError::NotLeader) => ForwardOutcome::NotLeader,
            Err(_) => ForwardOutcome::Rejected,
        })
    }
}
