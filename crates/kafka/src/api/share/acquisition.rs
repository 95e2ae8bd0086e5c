//! Acquires records in the partitions of a share session, and waits while there are none.
//!
//! Locks run from the acquisition on, so a fetch that has any records does not wait for `min_bytes`.
//!
//! The partitions are read one after the other, because they share the fetch's limits. Their round trips overlap.
//!
//! Must never: return records before their confirmation, hold records or response budget while it waits for records, or
//! acquire records for a client that has gone.

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use chronik_util::concurrently;
use futures::{FutureExt, future::join_all};
use kafka_protocol::error::ResponseError;
use tokio::{
    task::coop::consume_budget,
    time::{Instant, sleep_until},
};

use super::{access::TopicLookup, frame::Results};
use crate::{
    api::{
        fetch::{MAX_WAIT, REMOTE_FETCH_WAIT},
        millis,
    },
    backend::{
        AcknowledgeType, Acknowledgement, AcquireRequest, AcquiredRange, Acquisition, Backend, Failure,
        ShareFailure, ShareSettings, TopicInfo, Watch,
    },
    budget::Share,
    rights::Rights,
    session::Session,
    share_messages::ShareFetch,
    share_sessions::{PartitionId, ShareSession},
};

/// The most record bytes in a response. They are reserved while the leaders confirm their leadership, which many consumers
/// wait for at the same time.
const MAX_BYTES: usize = 4 << 20;
/// Clients fetch again at once, so a response with errors, but without records or another leader, takes at least this long.
const ERROR_DELAY: Duration = Duration::from_millis(50);
/// How long after its deadline a fetch without records tries further partitions. The first fetch in a partition commits the
/// start offset, so thousands of them would exceed the client's request timeout.
const MAX_OVERRUN: Duration = Duration::from_secs(5);

/// The limits of a fetch.
#[derive(Debug, Clone, Copy)]
pub(super) struct Limits {
    /// What all partitions together may return.
    pub(super) total: AcquireRequest,
    pub(super) max_wait: Duration,
}

impl Limits {
    pub(super) fn of(request: &ShareFetch, max_bytes: usize) -> Result<Self, Failure> {
        let ShareFetch { base, acquire_mode, is_renew_ack } = request;
        let invalid = |message| Err(Failure::new(ResponseError::InvalidRequest, message));
        if *is_renew_ack && [base.max_wait_ms, base.min_bytes, base.max_bytes, base.max_records] != [0; 4] {
            return invalid(
                "a request with IsRenewAck needs 0 as MaxWaitMs, MinBytes, MaxBytes and MaxRecords",
            );
        }
        if !matches!(acquire_mode, 0 | 1) {
            return invalid("ShareAcquireMode must be 0 or 1");
        }
        let (received, max_wait) = (Instant::now(), millis(base.max_wait_ms).min(MAX_WAIT));
        let total = AcquireRequest {
            partition: 0,
            max_records: u32::try_from(base.max_records).unwrap_or(0),
            is_record_limit: *acquire_mode == 1,
            batch_size: base.batch_size.max(1).unsigned_abs(),
            max_bytes: usize::try_from(base.max_bytes).unwrap_or(0).min(max_bytes).min(MAX_BYTES),
            at_least_one_batch: true,
            remote_deadline: received + max_wait.max(REMOTE_FETCH_WAIT),
            received,
        };
        Ok(Self { total, max_wait })
    }
}

/// The part of a `ShareFetch` that acquires records.
pub(super) struct Fetch<'a, B: Backend> {
    pub(super) connection: &'a Session<B>,
    pub(super) session: &'a Arc<ShareSession>,
    pub(super) settings: &'a ShareSettings,
    pub(super) limits: Limits,
    /// The partitions that the request names without acknowledgements, usually to add them to the session.
    pub(super) added: BTreeSet<PartitionId>,
}

impl<B: Backend> Fetch<'_, B> {
    /// Returns the partitions that the response must contain, and the budget of their records.
    pub(super) async fn run(&self, rights: &Rights) -> (Results<Acquisition>, Share) {
        let (node, mut results) = (&*self.connection.node, Results::new());
        if self.limits.total.max_records == 0 {
            return (results, Share::default());
        }
        let (mut lookup, mut topics) = (TopicLookup::default(), Vec::new());
        let mut ids = self.session.next_fetch();
        ids.retain(|id| {
            let topic = lookup.readable(node, rights, *id);
            results
                .insert(*id, topic.as_ref().map(|_| Acquisition::default()).map_err(|error| (*error).into()));
            topic.map(|topic| topics.push(topic)).is_ok()
        });
        self.start_added(&ids, &topics).await;
        let share = self.acquire_or_wait(&ids, &topics, &mut results).await;
        results.retain(|id, result| {
            let has_records = result.as_ref().is_ok_and(|acquired| !acquired.ranges.is_empty());
            if let Some(acquired) = result.as_ref().ok().filter(|_| has_records) {
                self.session.note_delivered(acquired.count().into());
            }
            self.session.note_result(*id, has_records, result.is_err())
        });
        if self.session.ended.is_cancelled() {
            // The release at the session's end may have come before the acquisition.
            node.share_sessions().close(node, self.session);
            results.clear();
        }
        let is_useful = |result: &Result<Acquisition, ShareFailure>| {
            result
                .as_ref()
                .map_or_else(|error| error.leader.is_some(), |acquired| !acquired.ranges.is_empty())
        };
        if results.values().any(Result::is_err) && !results.values().any(is_useful) {
            sleep_until(self.limits.total.received + self.limits.max_wait.min(ERROR_DELAY)).await;
        }
        (results, share.unwrap_or_default())
    }

    /// Extends the new locks by the time for which a quota keeps the node from reading their acknowledgements.
    pub(super) fn extend_locks(&self, acquired: &Results<Acquisition>, throttle_time: Duration) {
        if throttle_time.is_zero() {
            return;
        }
        let (node, lock_duration) = (&self.connection.node, self.settings.lock_duration + throttle_time);
        let settings = ShareSettings { lock_duration, ..self.settings.clone() };
        for ((topic, index), result) in acquired {
            let renew = |&AcquiredRange { first_offset, last_offset, .. }| Acknowledgement {
                first_offset,
                last_offset,
                kind: AcknowledgeType::Renew,
            };
            let renewals: Vec<_> = result.iter().flat_map(|it| &it.ranges).map(renew).collect();
            if let Some(topic) = node.topic_by_id(*topic).filter(|_| !renewals.is_empty()) {
                // The call renews the locks, and a renewal has nothing to commit.
                drop(node.acknowledge(&self.session.member, &settings, &topic, *index, renewals));
            }
        }
    }

    /// Commits the start offsets that the added partitions lack, all at once.
    async fn start_added(&self, ids: &[PartitionId], topics: &[Arc<TopicInfo>]) {
        if self.added.is_empty() {
            return;
        }
        let Session { node, account, shutdown, .. } = self.connection;
        let added: Vec<usize> = (0..ids.len()).filter(|index| self.added.contains(&ids[*index])).collect();
        let start = |index: usize| {
            let account = Arc::clone(account);
            let permit = async move { account.search().await };
            node.start_share(&self.session.member, self.settings, &topics[index], ids[index].1, permit)
                .boxed()
        };
        tokio::select! {
            biased;
            () = shutdown.cancelled() => {}
            () = self.session.ended.cancelled() => {}
            _ = concurrently(added, start) => {}
            () = sleep_until(self.limits.total.remote_deadline + MAX_OVERRUN) => {}
        }
    }

    async fn acquire_or_wait(
        &self,
        ids: &[PartitionId],
        topics: &[Arc<TopicInfo>],
        results: &mut Results<Acquisition>,
    ) -> Option<Share> {
        let deadline = self.limits.total.received + self.session.limit_wait(self.limits.max_wait);
        let (mut due, mut watch): (Vec<_>, Option<B::ShareWatch>) = ((0..ids.len()).collect(), None);
        loop {
            let share = self.acquire(ids, topics, &due, results).await;
            if share.is_some() || ids.is_empty() || Instant::now() >= deadline {
                return share;
            }
            let Some(registered) = &mut watch else {
                watch = Some(self.connection.node.watch_shares(&self.session.member, ids));
                continue;
            };
            due = tokio::select! {
                biased;
                () = self.connection.shutdown.cancelled() => return None,
                () = self.session.ended.cancelled() => return None,
                changed = registered.changed() => changed,
                () = sleep_until(deadline) => return None,
            };
            due.sort_unstable();
            due.dedup();
        }
    }

    /// Acquires in the partitions with the indexes `due`. Returns `None` if none had records or an error.
    async fn acquire(
        &self,
        ids: &[PartitionId],
        topics: &[Arc<TopicInfo>],
        due: &[usize],
        results: &mut Results<Acquisition>,
    ) -> Option<Share> {
        let Session { node, account, shutdown, .. } = self.connection;
        let mut share = account.partial_response(self.limits.total.max_bytes);
        let mut left = AcquireRequest { max_bytes: share.amount(), ..self.limits.total };
        let (mut bytes, mut has_result, mut confirmations) = (0, false, Vec::new());
        for index in due {
            let (Some(id), Some(topic)) = (ids.get(*index), topics.get(*index)) else { continue };
            let is_full = left.max_records == 0 || (bytes > 0 && left.max_bytes == 0);
            let is_late =
                Instant::now() >= left.remote_deadline + if bytes > 0 { Duration::ZERO } else { MAX_OVERRUN };
            if is_full || is_late || shutdown.is_cancelled() || self.session.ended.is_cancelled() {
                break;
            }
            let request = AcquireRequest { partition: id.1, at_least_one_batch: bytes == 0, ..left };
            let result = node.acquire(&self.session.member, self.settings, topic, request).await;
            let result = result.map(|(acquired, confirmation)| {
                let id = *id;
                confirmations.extend(confirmation.map(|it| it.map(move |result| (id, result)).boxed()));
                acquired
            });
            if let Ok(acquired) = &result {
                bytes += acquired.size();
                left.max_bytes = share.amount().saturating_sub(bytes);
                left.max_records = if acquired.is_last_attempt {
                    0
                } else {
                    left.max_records.saturating_sub(acquired.count())
                };
            }
            has_result |= !result.as_ref().is_ok_and(|acquired| acquired.ranges.is_empty());
            results.insert(*id, result);
            // There may be many partitions, and this thread serves other clients too.
            consume_budget().await;
        }
        share.keep(bytes);
        for (id, confirmed) in join_all(confirmations).await {
            if let Err(failure) = confirmed {
                results.insert(id, Err(failure));
            }
        }
        has_result.then_some(share)
    }
}
