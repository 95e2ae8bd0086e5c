//! Admits members, whichever protocol they use.

use std::collections::HashSet;

use kafka_protocol::ResponseError;
use kafka_protocol::protocol::StrBytes;

use super::{ConsumerGroup, Environment, Member, MemberState, Profile, Rejection};

impl ConsumerGroup {
    /// Checks that the group can hold a member with this profile in place of the member `replaced`, if that exists.
    /// `admits` says whether the node has memory for so many more bytes.
    pub(super) fn check_capacity(
        &self,
        replaced: &StrBytes,
        bytes: usize,
        admits: &dyn Fn(usize) -> bool,
    ) -> Result<(), Rejection> {
        let before = self.members.get(replaced).map(|member| self.bytes_of(&member.id, &member.profile));
        if before.is_none() && self.members.len() >= self.limits.consumer_max_size {
            let message =
                format!("The group has reached its limit of {} members.", self.limits.consumer_max_size);
            return Err(Rejection::new(ResponseError::GroupMaxSizeReached, message));
        }
        let more = bytes.saturating_sub(before.unwrap_or(0));
        if more > 0 && self.profile_bytes + self.regex_bytes + more > self.limits.max_bytes {
            let message = format!("The group's subscriptions would exceed {} bytes.", self.limits.max_bytes);
            return Err(Rejection::new(ResponseError::GroupMaxSizeReached, message));
        }
        if !admits(more) {
            let message = "The coordinator has no memory for further members.";
            return Err(Rejection::new(ResponseError::CoordinatorNotAvailable, message));
        }
        Ok(())
    }

    /// Adds the member `id`, or gives it a new profile. It takes over the partitions of `replaced`, which is the member
    /// itself or the previous holder of its instance id.
    pub(super) fn admit(
        &mut self,
        id: &StrBytes,
        replaced: &StrBytes,
        profile: Profile,
        env: &Environment<'_>,
    ) {
        if id != replaced {
            self.remove_member(id, env.now);
        }
        let before = self.take(replaced);
        let changes_assignment = before.as_ref().is_none_or(|before| {
            (&before.profile.subscription, before.profile.assignor)
                != (&profile.subscription, profile.assignor)
        });
        let mut member = Member { id: id.clone(), profile, ..before.unwrap_or_default() };
        if id != replaced {
            member.restart();
        }
        if changes_assignment {
            self.increment_epoch();
            // The next target assignment may be some time away. Topics that the member has left go at once.
            let names = self.names(&member.profile.subscription);
            let subscribed: HashSet<_> = names.filter_map(|name| Some(env.catalog.topic(name)?.id)).collect();
            let before = member.target.len();
            member.target.retain(|(topic, _)| subscribed.contains(topic));
            if member.target.len() < before && member.state == MemberState::Stable {
                member.state = MemberState::Waiting;
            }
        }
        self.insert(member);
    }
}
