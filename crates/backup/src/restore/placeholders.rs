//! Removes *placeholders*: topics that a client created automatically before the restore, and that never had
//! a record.
//!
//! All replicas are fenced before the deletion, because any of them may become the leader.
//!
//! Must never: delete a topic permanently, because a restart ends a node's fences.

use std::collections::BTreeMap;
use std::future::{Ready, ready};
use std::sync::Arc;
use std::time::Duration;

use chronik_admin_types::v1::{AuditEntry, DELETE_TOPIC, Object};
use futures::future::join_all;
use serde::{Deserialize, Serialize};
use tokio::time::Instant;

use super::TIMEOUT;
use crate::Archive;
use chronik_cluster::calls::{Method, PeerError, Timeouts, json_call};
use chronik_cluster::now_ms;
use chronik_metadata::{BrokerId, Command, Topic};
use chronik_node::base::caller::Caller;
use chronik_node::base::errors::{ServiceError, failure};
use chronik_node::data::topics::auto_created::is_auto_created;
use chronik_raft::GroupId;
use chronik_util::retry::{Backoff, Retriable, retry};

/// How long a fence lasts: longer than the fencing and the deletion may take.
const FENCED_FOR: Duration = Duration::from_mins(1);

/// Fences a node's replicas of these partitions, or ends that.
#[derive(Debug, Serialize, Deserialize)]
pub enum FenceRequest {
    /// Fence each replica for a limited time, if it is empty.
    Begin(Vec<GroupId>),
    /// Lift the fences.
    End(Vec<GroupId>),
}

/// The response to a [`FenceRequest`]. The greatest one of all replicas counts.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum FenceOutcome {
    /// All replicas on the node are fenced, or released, as requested.
    Done,
    /// A replica cannot be reached.
    Unavailable,
    /// A replica is not empty, so it was not fenced.
    NotEmpty,
}

json_call!(Method::Fence, FenceRequest => FenceOutcome);

impl Retriable for FenceOutcome {
    fn is_retriable(&self) -> bool {
        *self == Self::Unavailable
    }
}

fn replicas_by_node(topic: &Topic) -> BTreeMap<BrokerId, Vec<GroupId>> {
    let mut all: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for partition in &topic.partitions {
        for replica in partition.members() {
            all.entry(replica.broker).or_default().push(partition.group);
        }
    }
    all
}

impl Archive {
    /// Fences or releases this node's replicas, and returns the worst outcome.
    pub fn fence_here(self: Arc<Self>, request: FenceRequest) -> Ready<Result<FenceOutcome, PeerError>> {
        let replica = |group| self.context.partitions.get(group);
        let fence = |group| match replica(group) {
            Some(partition) if partition.fence_if_empty(FENCED_FOR) => FenceOutcome::Done,
            Some(_) => FenceOutcome::NotEmpty,
            None => FenceOutcome::Unavailable,
        };
        ready(Ok(match request {
            FenceRequest::Begin(groups) => groups.into_iter().map(fence).fold(FenceOutcome::Done, Ord::max),
            FenceRequest::End(groups) => {
                groups.into_iter().filter_map(replica).for_each(|partition| partition.unfence());
                FenceOutcome::Done
            }
        }))
    }

    async fn call_replicas(
        &self,
        topic: &Topic,
        request: fn(Vec<GroupId>) -> FenceRequest,
    ) -> Result<(), FenceOutcome> {
        let call = |(node, groups)| self.context.caller.call_node(node, request(groups), TIMEOUT);
        let replies = join_all(replicas_by_node(topic).into_iter().map(call)).await;
        let worst = replies.into_iter().map(|reply| reply.unwrap_or(FenceOutcome::Unavailable)).max();
        worst.filter(|outcome| *outcome != FenceOutcome::Done).map_or(Ok(()), Err)
    }

    /// Returns whether no replica has acknowledged a record, and none will until the fence expires.
    async fn fence(&self, topic: &Topic) -> bool {
        let begin = || self.call_replicas(topic, FenceRequest::Begin);
        let fenced = retry(Instant::now() + TIMEOUT, Backoff::POLL, begin).await;
        if fenced == Err(FenceOutcome::NotEmpty) {
            // A fence that this does not end expires.
            let _ = self.call_replicas(topic, FenceRequest::End).await;
        }
        fenced.is_ok()
    }

    /// Whether the topic is a placeholder. It is not while a replica is down or a leader does not respond.
    pub(super) async fn is_placeholder(&self, topic: &Topic) -> bool {
        if topic.internal || !is_auto_created(topic.id) || !topic.config.is_empty() {
            return false;
        }
        if !replicas_by_node(topic).into_keys().all(|node| self.context.liveness.is_alive(node)) {
            return false;
        }
        let groups: Vec<_> = topic.partitions.iter().map(|partition| partition.group).collect();
        let timeouts = Timeouts { retry: TIMEOUT, ..Timeouts::DEFAULT };
        let bounds = self.consumer_groups.confirmed_bounds(&groups, timeouts).await.complete();
        bounds.is_ok_and(|all| all.values().all(|bounds| bounds.high_watermark == 0))
    }

    /// Deletes the topic of this name if it is a placeholder, and returns whether it is one. Clients cannot
    /// create a topic automatically that was just deleted.
    pub(super) async fn remove_placeholder(
        &self,
        name: &str,
        caller: &Caller,
        dry_run: bool,
    ) -> Result<bool, ServiceError> {
        let Some(topic) = self.context.metadata.image().topic(name).cloned() else { return Ok(false) };
        let is_placeholder = self.is_placeholder(&topic).await && (dry_run || self.fence(&topic).await);
        if is_placeholder && !dry_run {
            let note = self.audit.note_entry(AuditEntry {
                key_id: caller.key_id.clone(),
                key_name: caller.key_name.clone(),
                action: DELETE_TOPIC.action().name.to_owned(),
                object: Object::Topic(name.to_owned()),
                reason: "a restore replaces this empty, automatically created topic".to_owned(),
                ..AuditEntry::default()
            });
            let command = Command::SetTopicAside { id: topic.id, now_ms: now_ms() };
            let done = self.context.metadata.propose(command, TIMEOUT).await.map(drop);
            self.audit.end_all(vec![note], &done.clone().map_err(failure));
            done?;
        }
        Ok(is_placeholder)
    }
}
