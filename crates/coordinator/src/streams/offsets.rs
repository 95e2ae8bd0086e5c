//! Which members may commit and fetch offsets.

use std::collections::BTreeSet;

use kafka_protocol::ResponseError;
use kafka_protocol::protocol::StrBytes;

use super::{Role, StreamsGroup, Task};
use crate::consumer::Committer;
use crate::offsets::TopicPartition;

impl StreamsGroup {
    /// Returns the topics that the members read.
    pub fn subscribed_topics(&self) -> BTreeSet<StrBytes> {
        if self.is_empty() { BTreeSet::new() } else { self.topology.input_topics() }
    }

    /// Whether the sender may commit offsets for these partitions. An earlier member epoch suffices for the partitions of
    /// active tasks that the member has held since then.
    ///
    /// # Errors
    /// As in Kafka.
    pub fn validate_commit<'a>(
        &self,
        by: Committer<'_>,
        mut partitions: impl Iterator<Item = &'a TopicPartition>,
    ) -> Result<(), ResponseError> {
        if by.epoch < 0 && (self.is_empty() || (by.in_transaction && by.member_id.is_empty())) {
            return Ok(());
        }
        let member = self.members.get(by.member_id).ok_or(ResponseError::UnknownMemberId)?;
        if !by.knows_epochs && !by.in_transaction {
            return Err(ResponseError::UnsupportedVersion);
        }
        let has_held = |(topic, partition): &TopicPartition| {
            let task =
                self.topology.reader(topic).map(|at| Task { role: Role::Active, id: (at, *partition) });
            task.is_some_and(|task| member.has_held(&task, by.epoch))
        };
        if by.epoch == member.epoch || (by.epoch < member.epoch && partitions.all(has_held)) {
            Ok(())
        } else if by.knows_epochs {
            Err(ResponseError::StaleMemberEpoch)
        } else {
            Err(ResponseError::IllegalGeneration)
        }
    }

    /// Whether a member with this epoch may fetch offsets. Clients that name no member always may.
    ///
    /// # Errors
    /// As in Kafka.
    pub fn validate_fetch(&self, member_id: Option<&StrBytes>, epoch: i32) -> Result<(), ResponseError> {
        match member_id.filter(|id| !id.is_empty()).map(|id| self.members.get(id)) {
            None if epoch < 0 => Ok(()),
            Some(Some(member)) if member.epoch == epoch => Ok(()),
            Some(Some(_)) => Err(ResponseError::StaleMemberEpoch),
            _ => Err(ResponseError::UnknownMemberId),
        }
    }
}
