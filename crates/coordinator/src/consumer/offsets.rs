//! Which members may commit and fetch offsets.

use kafka_protocol::ResponseError;
use kafka_protocol::protocol::StrBytes;

use super::{ConsumerGroup, Member, Partition};

/// The sender of a commit.
#[derive(Debug, Clone, Copy)]
pub struct Committer<'a> {
    /// The member; empty for an administrator or a consumer without a group.
    pub member_id: &'a StrBytes,
    /// The epoch that it believes to have; negative without a member.
    pub epoch: i32,
    /// Whether the commit is part of a transaction.
    pub in_transaction: bool,
    /// Whether the version of the request knows member epochs.
    pub knows_epochs: bool,
}

impl ConsumerGroup {
    /// Whether the sender may commit offsets for these partitions. An earlier member epoch suffices for partitions that
    /// the member has held since then (KIP-1251).
    ///
    /// # Errors
    /// As in Kafka.
    pub fn validate_commit(
        &self,
        by: Committer<'_>,
        mut partitions: impl Iterator<Item = Partition>,
    ) -> Result<(), ResponseError> {
        // Before KIP-447 a producer could not name a member.
        if by.epoch < 0 && (self.is_empty() || (by.in_transaction && by.member_id.is_empty())) {
            return Ok(());
        }
        let member = self.member(by.member_id, None)?;
        if !(by.knows_epochs || by.in_transaction || member.is_classic()) {
            return Err(ResponseError::UnsupportedVersion);
        }
        let has_held = |partition: Partition| member.has_held(&partition, by.epoch);
        if by.epoch == member.epoch
            || (!member.is_classic() && by.epoch < member.epoch && partitions.all(has_held))
        {
            Ok(())
        } else if by.in_transaction && !by.knows_epochs {
            Err(ResponseError::IllegalGeneration)
        } else {
            Err(wrong_epoch(member))
        }
    }

    /// Returns the error of a commit for a [fenced](Self::is_fenced) partition. Clients report each of these as a failed
    /// commit, and keep their other partitions. After `STALE_MEMBER_EPOCH` they would retry an automatic commit, and
    /// not give up the partition meanwhile.
    pub fn fence_error(&self, by: Committer<'_>) -> ResponseError {
        if by.in_transaction {
            ResponseError::IllegalGeneration
        } else if self.members.get(by.member_id).is_some_and(Member::is_classic) {
            ResponseError::RebalanceInProgress
        } else {
            ResponseError::UnknownMemberId
        }
    }

    /// Whether a member with this epoch may fetch offsets. Clients that name no member always may.
    ///
    /// # Errors
    /// As in Kafka.
    pub fn validate_fetch(&self, member_id: Option<&StrBytes>, epoch: i32) -> Result<(), ResponseError> {
        if member_id.is_none_or(|id| id.is_empty()) && epoch < 0 {
            return Ok(());
        }
        let member = member_id.and_then(|id| self.members.get(id)).ok_or(ResponseError::UnknownMemberId)?;
        if member.epoch == epoch { Ok(()) } else { Err(wrong_epoch(member)) }
    }
}

fn wrong_epoch(member: &Member) -> ResponseError {
    if member.is_classic() { ResponseError::IllegalGeneration } else { ResponseError::StaleMemberEpoch }
}
