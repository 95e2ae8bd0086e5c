//! Share partitions that deliver each record once, and note what members do.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use futures::{
    FutureExt,
    future::{OptionFuture, ready},
};
use kafka_protocol::error::ResponseError;
use uuid::Uuid;

use super::{ELSEWHERE, FakeWatch, Node, TOPIC_ID};
use crate::{ShareSessions, backend::*};

#[derive(Default)]
pub(crate) struct Shares {
    /// How long an acquisition takes.
    pub(crate) delay: Duration,
    /// A partition whose leadership no majority confirms.
    pub(crate) deposed: Option<i32>,
    /// The acknowledgements and releases, in order.
    pub(crate) calls: Vec<String>,
    /// The next offset of each partition.
    pub(crate) next: BTreeMap<(Uuid, i32), usize>,
}

impl ShareApi for Node {
    type ShareWatch = FakeWatch;

    fn start_share(
        &self,
        _: &ShareMember,
        _: &ShareSettings,
        _: &Arc<TopicInfo>,
        _: i32,
        _: impl Future<Output: Send> + Send + 'static,
    ) -> impl Future<Output = ()> + Send + 'static {
        self.confirmed(())
    }

    fn acquire(
        &self,
        _: &ShareMember,
        _: &ShareSettings,
        topic: &Arc<TopicInfo>,
        request: AcquireRequest,
    ) -> impl Future<Output = Result<(Acquisition, Option<Confirmation>), ShareFailure>> + Send + 'static
    {
        if request.partition == ELSEWHERE {
            let leader = Some(LeaderHint { leader: 2, leader_epoch: 5 });
            return ready(Err(ShareFailure { leader, ..ResponseError::NotLeaderOrFollower.into() }))
                .left_future();
        }
        let (state, mut shares) = (self.0.state.lock(), self.0.shares.lock());
        let (_, logs) = state.topics.iter().find(|(info, _)| info.id == topic.id).unwrap();
        let next = shares.next.entry((topic.id, request.partition)).or_default();
        let mut acquired = Acquisition::default();
        for (offset, batch) in
            logs[request.partition as usize].batches[*next..].iter().take(request.max_records as usize)
        {
            acquired.records.push(batch.clone());
            acquired.ranges.push(AcquiredRange {
                first_offset: *offset,
                last_offset: *offset,
                delivery_count: 1,
            });
            *next += 1;
        }
        let delay = (!shares.delay.is_zero()).then(|| tokio::time::sleep(shares.delay));
        let result = if shares.deposed == Some(request.partition) {
            Err(ResponseError::NotLeaderOrFollower.into())
        } else {
            Ok(())
        };
        let confirmation = (!acquired.ranges.is_empty()).then(|| self.confirmed(result).boxed());
        OptionFuture::from(delay).map(|_| Ok((acquired, confirmation))).right_future()
    }

    fn acknowledge(
        &self,
        _: &ShareMember,
        _: &ShareSettings,
        _: &Arc<TopicInfo>,
        _: i32,
        acknowledgements: Vec<Acknowledgement>,
    ) -> impl Future<Output = Result<(), ShareFailure>> + Send + 'static {
        self.0
            .shares
            .lock()
            .calls
            .extend(acknowledgements.iter().map(|run| format!("{:?} {}", run.kind, run.first_offset)));
        self.confirmed(Ok(()))
    }

    fn release(&self, member: &ShareMember, partitions: &[(Uuid, i32)]) {
        let indexes: Vec<_> = partitions.iter().map(|(_, index)| index).collect();
        self.0.shares.lock().calls.push(format!("release {} {indexes:?}", member.id));
    }

    fn watch_shares(&self, _: &ShareMember, partitions: &[(Uuid, i32)]) -> FakeWatch {
        self.watch(
            partitions
                .iter()
                .map(|&(topic_id, partition)| WatchPoint { topic_id, partition, seen: 0 })
                .collect(),
        )
    }
}

impl ShareGroupApi for Node {
    fn share_settings(&self, _: &str) -> ShareSettings {
        ShareSettings::default()
    }

    fn share_sessions(&self) -> &ShareSessions {
        &self.0.share_sessions
    }

    fn share_group_partitions(
        &self,
        _: String,
    ) -> impl Future<Output = Result<Vec<(Uuid, i32)>, ResponseError>> + Send {
        ready(Ok(vec![(TOPIC_ID, 0), (TOPIC_ID, ELSEWHERE)]))
    }

    fn share_positions(
        &self,
        _: String,
        partitions: Vec<(Uuid, i32)>,
        with_states: bool,
    ) -> impl Future<Output = Vec<Result<SharePosition, ResponseError>>> + Send {
        let position = |(_, index)| match index {
            ELSEWHERE => Err(ResponseError::LeaderNotAvailable),
            _ => Ok(SharePosition {
                start_offset: 42,
                leader_epoch: 5,
                lag: 7,
                state: with_states.then(|| "state".into()),
            }),
        };
        ready(partitions.into_iter().map(position).collect())
    }

    fn alter_share_offsets(
        &self,
        _: Identity,
        _: String,
        _: Vec<((Uuid, i32), i64)>,
    ) -> impl Future<Output = Result<(), ResponseError>> + Send {
        ready(Ok(()))
    }

    fn delete_share_offsets(
        &self,
        _: Identity,
        _: String,
        topics: BTreeSet<Uuid>,
    ) -> impl Future<Output = Result<BTreeSet<Uuid>, ResponseError>> + Send {
        ready(Ok(topics))
    }
}
