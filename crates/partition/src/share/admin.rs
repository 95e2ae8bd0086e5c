//! Reads and changes share state for coordinators, operators and copies. Changes need the leader, and return
//! when a quorum has them.

use std::ops::Range;
use std::sync::Arc;

use chronik_log::share::{
    OffsetOutcomes, OffsetRedelivery, Refusal, ShareLeader, SharePartition, SharePolicy, ShareState,
    ShareView,
};

use super::ShareError;
use super::leader::now;
use crate::LivePartition;

impl LivePartition {
    /// The share groups that have committed state, and its revision.
    pub fn share_groups(&self) -> Vec<(String, u64)> {
        self.state.lock().shares().all().map(|(group, state)| (group.clone(), state.revision())).collect()
    }

    /// The committed state of a share group.
    pub fn share_state(&self, group: &str) -> Option<ShareState> {
        self.state.lock().shares().get(group).cloned()
    }

    /// Describes a share group. A leader includes its locks, and the changes that it is committing.
    pub fn share_view(self: &Arc<Self>, group: &str, max_record_locks: u32) -> Option<ShareView> {
        let mut share = match self.share_leader_in_use() {
            Some(leader) => leader.inner.lock().core.group(group).ok()?.clone(),
            None => SharePartition::new(self.share_state(group)?),
        };
        share.policy.max_record_locks = max_record_locks;
        let (log_start, end) = self.bounds();
        Some(share.into_view(log_start..end, now()))
    }

    /// The first offset that a member could acquire now. Unlike a view, this copies nothing.
    pub fn first_available(self: &Arc<Self>, group: &str, policy: SharePolicy) -> Option<i64> {
        let (log_start, readable) = (self.bounds().0, self.readable_with(&policy));
        let (start_offset, is_paused) =
            self.state.lock().shares().get(group).map(|state| (state.start_offset(), state.is_paused()))?;
        let Some(leader) = self.share_leader_in_use().filter(|_| start_offset.is_some()) else {
            return Some(log_start.max(start_offset.unwrap_or(0)))
                .filter(|first| *first < readable && !is_paused);
        };
        leader.update(self, |inner| {
            let share = inner.core.group(group).ok()?;
            share.set_policy(policy, now());
            Some(share.next_read(readable, 1)?.start)
        })
    }

    /// See [`ShareLeader::initialize`].
    pub async fn initialize_share(self: &Arc<Self>, group: &str) -> Result<(), ShareError> {
        self.change_shares(|shares| shares.initialize(group).map(drop)).await
    }

    /// See [`ShareLeader::reset`]. The offset of a deleted record stands for the log start offset.
    pub async fn reset_share(
        self: &Arc<Self>,
        group: &str,
        start_offset: i64,
        if_revision: Option<u64>,
    ) -> Result<(), ShareError> {
        let offset = || if start_offset < 0 { start_offset } else { start_offset.max(self.bounds().0) };
        self.change_shares(|shares| shares.reset(group, offset(), if_revision)).await
    }

    /// See [`ShareLeader::delete`].
    pub async fn delete_share(
        self: &Arc<Self>,
        group: &str,
        if_revision: Option<u64>,
    ) -> Result<(), ShareError> {
        self.change_shares(|shares| shares.delete(group, if_revision)).await
    }

    /// See [`ShareLeader::import`].
    pub async fn import_share(
        self: &Arc<Self>,
        group: &str,
        state: Option<ShareState>,
    ) -> Result<bool, ShareError> {
        self.change_shares(|shares| shares.import(group, state)).await
    }

    /// See [`SharePartition::pause`].
    pub async fn pause_share(self: &Arc<Self>, group: &str, is_paused: bool) -> Result<(), ShareError> {
        self.change_share(group, |share| share.pause(is_paused)).await
    }

    /// See [`SharePartition::skip`]. Offsets from the high watermark on are ignored, and the `gaps` are not listed.
    pub async fn skip_share(
        self: &Arc<Self>,
        group: &str,
        ranges: &[Range<i64>],
        gaps: &[Range<i64>],
    ) -> Result<Vec<Range<i64>>, ShareError> {
        self.change_share(group, |share| {
            let (log_start, end) = self.bounds();
            share.follow_log_start(log_start, now());
            share.finish_gaps(gaps);
            ranges.iter().flat_map(|offsets| share.skip(offsets.start..offsets.end.min(end), now())).collect()
        })
        .await
    }

    /// See [`SharePartition::redeliver`].
    pub async fn redeliver_share(
        self: &Arc<Self>,
        group: &str,
        offsets: &[Range<i64>],
    ) -> Result<Vec<Range<i64>>, ShareError> {
        self.change_share(group, |share| {
            let (log_start, end) = self.bounds();
            share.redeliver(offsets, &(log_start..end))
        })
        .await
    }

    /// See [`SharePartition::redeliver_offsets`].
    pub async fn redeliver_share_offsets(
        self: &Arc<Self>,
        group: &str,
        request: &OffsetRedelivery,
        has_record: impl Fn(i64) -> bool,
    ) -> Result<OffsetOutcomes, ShareError> {
        self.change_share(group, |share| {
            share.follow_log_start(self.bounds().0, now());
            share.redeliver_offsets(request, has_record)
        })
        .await
    }

    /// See [`SharePartition::finish_archiving`].
    pub async fn finish_archiving(
        self: &Arc<Self>,
        group: &str,
        offsets: &[Range<i64>],
    ) -> Result<(), ShareError> {
        self.change_share(group, |share| share.finish_archiving(offsets, now())).await
    }

    /// Changes the state of one group, under its current settings.
    pub(super) async fn change_share<T>(
        self: &Arc<Self>,
        group: &str,
        change: impl FnOnce(&mut SharePartition) -> T,
    ) -> Result<T, ShareError> {
        self.change_shares(|shares| {
            let share = shares.group(group)?;
            share.set_policy(self.share_policy(group).unwrap_or(share.policy), now());
            Ok(change(share))
        })
        .await
    }

    /// A refusal waits for the round too: it may rest on uncommitted changes, or come from a deposed leader.
    pub(super) async fn change_shares<T>(
        self: &Arc<Self>,
        change: impl FnOnce(&mut ShareLeader) -> Result<T, Refusal>,
    ) -> Result<T, ShareError> {
        let leader = self.lead_shares_when_ready().await?;
        let (result, round) = leader.update(self, |inner| (change(&mut inner.core), inner.commit()));
        round.wait().await?;
        Ok(result?)
    }
}
