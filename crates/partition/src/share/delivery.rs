//! Acquires and acknowledges records for the members of share groups.
//!
//! Must never: deliver records unless the leadership was confirmed after the request arrived, because a later
//! leader may have accepted them; or respond to a fetch before the group's start offset is committed, because
//! the next leader would choose a later one.

use std::future::ready;
use std::ops::Range;
use std::sync::Arc;

use bytes::Bytes;
use chronik_log::share::{AcquiredRecords, Action, Demand, Refusal, SharePolicy, ShareState};
use tokio::time::Instant;

use super::ShareError;
use super::leader::{Leader, Outcome, now};
use super::reader::ReadLimits;
use super::turns::Candidate;
use crate::{LivePartition, Slice, Waiter};

/// The most reads in one turn. A fetch reads again if it has found only gaps.
const MAX_READS: usize = 16;

/// Where a group without a start offset begins.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AutoOffset {
    /// At the log start offset.
    Earliest,
    /// At the high watermark.
    Latest,
    /// At the first record that is not older than this time, in ms since the epoch.
    Timestamp(i64),
}

/// A member's request for records.
#[derive(Debug, Clone)]
pub struct ShareFetch {
    /// Group id.
    pub group: Arc<str>,
    /// Member id.
    pub member: Arc<str>,
    /// The group's settings.
    pub policy: SharePolicy,
    /// Where the group begins if it has no start offset.
    pub auto_offset: AutoOffset,
    /// How many records to acquire.
    pub demand: Demand,
    /// The most bytes to read.
    pub max_bytes: usize,
    /// Whether the first batch may be larger than that.
    pub at_least_one_batch: bool,
    /// When the request arrived.
    pub received: Instant,
    /// How long to wait for records from the object store, and for the disk budget.
    pub remote_deadline: Instant,
}

/// The records that a member has acquired.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Delivery {
    /// Their offsets, in ascending order.
    pub acquired: Vec<AcquiredRecords>,
    /// The batches that contain them: see [`Slice::pieces`].
    pub pieces: Vec<Bytes>,
}

impl Delivery {
    /// Keeps those of the batches that have acquired records.
    fn new(acquired: Vec<AcquiredRecords>, mut slice: Slice) -> Self {
        slice.retain(|header| {
            let end = header.base_offset + header.offsets().map_or(0, i64::from);
            let next = acquired.partition_point(|records| records.offsets.end <= header.base_offset);
            acquired.get(next).is_some_and(|records| records.offsets.start < end)
        });
        Self { acquired, pieces: slice.pieces }
    }
}

/// The proof of leadership that a [`Delivery`] needs. It proceeds without being awaited, so those of many partitions overlap.
#[must_use = "the records must not be sent before the leadership is confirmed"]
pub struct Confirmation {
    partition: Arc<LivePartition>,
    leader: Arc<Leader>,
    round: Option<Outcome>,
    group: Arc<str>,
    member: Arc<str>,
    acquired: Vec<AcquiredRecords>,
    bytes: usize,
}

impl Confirmation {
    /// Resolves when the records may be sent. After an error they are available again, and their delivery is not counted.
    pub async fn wait(self) -> Result<(), ShareError> {
        let Self { partition, leader, round, group, member, acquired, bytes } = self;
        if let Some(round) = round {
            round.wait().await.inspect_err(|_| {
                // This leader may resume its term, with its locks.
                leader.update(&partition, |inner| {
                    if let Ok(share) = inner.core.group(&group) {
                        for records in acquired {
                            share.withdraw(&member, records.offsets, records.delivery_count);
                        }
                    }
                });
            })?;
        }
        partition.count_traffic(bytes);
        Ok(())
    }
}

/// A fetch's place among those that wait for a share partition; ends when dropped.
pub struct ShareWaiting {
    partition: Arc<LivePartition>,
    leader: Arc<Leader>,
    group: Arc<str>,
    waiter: Arc<Waiter>,
}

impl Drop for ShareWaiting {
    fn drop(&mut self) {
        self.leader.update(&self.partition, |inner| inner.turns(&self.group).leave(&self.waiter));
    }
}

/// A fetch's turn to read and acquire; ends when dropped.
struct Turn<'a> {
    partition: &'a Arc<LivePartition>,
    leader: &'a Arc<Leader>,
    fetch: &'a ShareFetch,
    /// Whether another turn would be of no use to the fetch.
    is_served: bool,
}

impl Drop for Turn<'_> {
    fn drop(&mut self) {
        let served = self.is_served.then_some(&*self.fetch.member);
        self.leader.update(self.partition, |inner| inner.turns(&self.fetch.group).end(served));
    }
}

impl Turn<'_> {
    async fn acquire(mut self) -> Result<Delivery, ShareError> {
        let ShareFetch { group, member, demand, policy, .. } = self.fetch;
        let ShareFetch { max_bytes, at_least_one_batch, remote_deadline, .. } = *self.fetch;
        let limits = ReadLimits { max_bytes, at_least_one_batch, remote_deadline };
        for _ in 0..MAX_READS {
            let Some(offsets) = self.next_read() else { break };
            self.is_served = true;
            let read = Box::pin(self.partition.read_shared(offsets, policy.read_committed, limits));
            if let Some((batches, slice)) = read.await? {
                // The locks begin after the read, however long it took.
                let mut inner = self.leader.inner.lock();
                let is_suspended = inner.is_suspended(group);
                let Some(share) = inner.core.group(group).ok().filter(|_| !is_suspended) else {
                    self.is_served = !is_suspended;
                    break;
                };
                let now = now();
                share.set_policy(*policy, now);
                let acquired = share.acquire(member, &batches, *demand, now);
                drop(inner);
                if batches.is_empty() || !acquired.is_empty() {
                    return Ok(Delivery::new(acquired, slice));
                }
            }
            self.is_served = false;
            tokio::task::yield_now().await;
        }
        Ok(Delivery::default())
    }

    fn next_read(&self) -> Option<Range<i64>> {
        let mut inner = self.leader.inner.lock();
        if inner.is_suspended(&self.fetch.group) {
            return None;
        }
        let share = inner.core.group(&self.fetch.group).ok()?;
        let now = now();
        share.set_policy(self.fetch.policy, now);
        share.follow_log_start(self.partition.bounds().0, now);
        if self.fetch.demand.has_records && share.is_last_attempt_next() {
            return None;
        }
        share.next_read(self.partition.readable_with(&share.policy), self.fetch.demand.max_records)
    }
}

impl LivePartition {
    /// Acquires the records that are available now. Returns none while it is the turn of another member. Records come
    /// with the confirmation that they need.
    pub async fn acquire_shared(
        self: &Arc<Self>,
        fetch: &ShareFetch,
    ) -> Result<(Delivery, Option<Confirmation>), ShareError> {
        let leader = &self.lead_shares_when_ready().await?;
        if !self.has_share_begun(&fetch.group) {
            Box::pin(self.start_share(&fetch.group, fetch.auto_offset, ready(()))).await?;
        }
        if !leader.inner.lock().turns(&fetch.group).begin(&fetch.member) {
            return Ok((Delivery::default(), None));
        }
        let delivery = Turn { partition: self, leader, fetch, is_served: false }.acquire().await?;
        let confirmation = (!delivery.acquired.is_empty()).then(|| Confirmation {
            partition: self.clone(),
            leader: leader.clone(),
            round: leader.update(self, |inner| inner.confirm(fetch.received)),
            group: fetch.group.clone(),
            member: fetch.member.clone(),
            acquired: delivery.acquired.clone(),
            bytes: delivery.pieces.iter().map(Bytes::len).sum(),
        });
        Ok((delivery, confirmation))
    }

    /// The offset at which a group would begin now.
    pub async fn auto_offset(self: &Arc<Self>, position: AutoOffset) -> Result<i64, ShareError> {
        let (log_start, end) = self.bounds();
        Ok(match position {
            AutoOffset::Earliest => log_start,
            AutoOffset::Latest => end,
            AutoOffset::Timestamp(ms) => self.first_not_before(ms).await?.map_or(end, |record| record.offset),
        })
    }

    /// Commits the start offset of a group, unless it has one. Holds `permit` while it searches by timestamp.
    pub async fn start_share(
        self: &Arc<Self>,
        group: &str,
        position: AutoOffset,
        permit: impl Future,
    ) -> Result<(), ShareError> {
        self.lead_shares_when_ready().await?;
        if self.has_share_begun(group) {
            return Ok(());
        }
        let offset = {
            let _permit = if let AutoOffset::Timestamp(_) = position { Some(permit.await) } else { None };
            self.auto_offset(position).await?
        };
        self.change_shares(|shares| shares.start(group, offset)).await
    }

    fn has_share_begun(&self, group: &str) -> bool {
        let has_begun = |state: &ShareState| state.start_offset().is_some() && !state.is_imported();
        self.state.lock().shares().get(group).is_some_and(has_begun)
    }

    /// Applies all acknowledgements or none, during the call. Resolves when a quorum has them.
    pub fn acknowledge_shared(
        self: &Arc<Self>,
        group: &str,
        member: &Arc<str>,
        policy: SharePolicy,
        acknowledgements: &[(Range<i64>, Action)],
    ) -> impl Future<Output = Result<(), ShareError>> + use<> {
        let round = self.lead_shares().and_then(|leader| {
            leader.update(self, |inner| {
                let share = inner.core.group(group).map_err(|_| Refusal::NotHeld)?;
                let now = now();
                share.set_policy(policy, now);
                share.acknowledge(member, acknowledgements, now)?;
                Ok(inner.commit())
            })
        });
        async { round?.wait().await }
    }

    /// Applies acknowledgements that an earlier leader has received for the locks that it has passed on.
    pub async fn acknowledge_forwarded(
        self: &Arc<Self>,
        group: &str,
        member: &Arc<str>,
        acknowledgements: &[(Range<i64>, Action)],
    ) -> Result<(), ShareError> {
        self.change_share(group, |share| share.acknowledge_forwarded(member, acknowledgements, now()))
            .await?
            .map_err(ShareError::from)
    }

    /// Releases the records that a member holds.
    pub fn release_shared(self: &Arc<Self>, group: &str, member: &str) {
        let Some(leader) = self.share_leader.lock().clone() else { return };
        leader.update(self, |inner| {
            if let Ok(share) = inner.core.group(group) {
                share.set_policy(self.share_policy(group).unwrap_or(share.policy), now());
                share.release_member(member, now());
            }
        });
    }

    /// Registers a fetch under the number `point`. It is woken when it is the member's turn to acquire, until it
    /// has records, and when this node stops leading. Returns `None` if this node does not lead.
    pub fn wait_shared(
        self: Arc<Self>,
        group: &Arc<str>,
        member: &Arc<str>,
        waiter: &Arc<Waiter>,
        point: usize,
    ) -> Option<ShareWaiting> {
        let leader = self.lead_shares().ok()?;
        let candidate = Candidate { member: member.clone(), waiter: waiter.clone(), point };
        leader.update(&self, |inner| inner.turns(group).join(candidate));
        Some(ShareWaiting { partition: self, leader, group: group.clone(), waiter: waiter.clone() })
    }
}
