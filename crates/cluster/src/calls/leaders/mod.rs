//! Calls the leaders of partitions, on this node or others, and follows changes of leader.
//!
//! Must never: repeat a request that may have been carried out, unless it is idempotent; or drop a partition
//! from the result.

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::time::Duration;

use chronik_util::retry::Backoff;
use futures::future::join_all;
use tokio::time::Instant;

use super::{CALL_TIMEOUT, Call, CallError, Caller, Responses};
use chronik_metadata::BrokerId;
use chronik_raft::GroupId;

/// A call that goes to the leader of a partition.
pub trait LeaderCall: Call + Clone + Sync {
    /// Whether the request may be repeated after an unknown outcome.
    fn is_idempotent(&self) -> bool {
        Self::METHOD.is_idempotent()
    }

    /// Whether this response means that [`Caller::call_leader`] can safely send the request again, and may
    /// then succeed.
    fn is_retriable(&self, _reply: &Self::Reply) -> bool {
        false
    }
}

/// How long a call to leaders may take: at most the sum of both times.
#[derive(Debug, Clone, Copy)]
pub struct Timeouts {
    /// How long a leader may take to respond.
    pub response: Duration,
    /// For how long further attempts begin.
    pub retry: Duration,
}

impl Timeouts {
    /// For an operator's request. It outlasts a usual election, and ends in time to tell `chronikctl` what is
    /// missing.
    pub const DEFAULT: Self = Self { response: CALL_TIMEOUT, retry: Duration::from_millis(1_500) };
    /// A single attempt, for callers that poll.
    pub const ONCE: Self = Self::once(CALL_TIMEOUT);

    /// A single attempt with this timeout.
    pub const fn once(response: Duration) -> Self {
        Self { response, retry: Duration::ZERO }
    }
}

impl Caller {
    /// Calls the leader of a partition, which may be this node. Returns the result of the last attempt.
    pub async fn call_leader<C: LeaderCall>(
        &self,
        group: GroupId,
        call: C,
        timeouts: Timeouts,
    ) -> Result<C::Reply, CallError> {
        call_leader(self, group, call, timeouts).await
    }

    /// Calls the leaders of many partitions concurrently, with one call per node and attempt. The caller
    /// identifies each partition by a key of its choice.
    ///
    /// `request` builds the call for the keys that one node leads. `outcomes` gets that node, those keys and
    /// the reply, and returns the keys' responses. Only keys without a response are tried again.
    pub async fn call_leaders<K: Ord + Clone, C: LeaderCall, T>(
        &self,
        partitions: &BTreeMap<K, GroupId>,
        timeouts: Timeouts,
        request: impl Fn(Vec<K>) -> C,
        outcomes: impl Fn(BrokerId, Vec<K>, C::Reply) -> Vec<(K, T)>,
    ) -> Responses<K, T> {
        call_leaders(self, partitions, timeouts, request, outcomes).await
    }
}

/// The leaders and the way to them. Tests replace both.
trait Route {
    fn leader_of(&self, group: GroupId) -> Option<BrokerId>;

    fn deliver<C: Call>(
        &self,
        node: BrokerId,
        call: C,
        timeout: Duration,
    ) -> impl Future<Output = Result<C::Reply, CallError>> + Send;
}

impl Route for Caller {
    fn leader_of(&self, group: GroupId) -> Option<BrokerId> {
        self.liveness.leadership(group).map(|known| known.leader)
    }

    fn deliver<C: Call>(
        &self,
        node: BrokerId,
        call: C,
        timeout: Duration,
    ) -> impl Future<Output = Result<C::Reply, CallError>> + Send {
        self.call_node(node, call, timeout)
    }
}

async fn call_leader<C: LeaderCall>(
    route: &impl Route,
    group: GroupId,
    call: C,
    timeouts: Timeouts,
) -> Result<C::Reply, CallError> {
    let (deadline, mut backoff) = (Instant::now() + timeouts.retry, Backoff::POLL);
    loop {
        let result = match route.leader_of(group) {
            Some(leader) => route.deliver(leader, call.clone(), timeouts.response).await,
            None => Err(CallError::NoLeader),
        };
        let is_retriable = match &result {
            Ok(reply) => call.is_retriable(reply),
            Err(error) => error.allows_retry(call.is_idempotent()),
        };
        if !is_retriable || !backoff.pause_before(deadline).await {
            return result;
        }
    }
}

async fn call_leaders<K: Ord + Clone, C: LeaderCall, T>(
    route: &impl Route,
    partitions: &BTreeMap<K, GroupId>,
    timeouts: Timeouts,
    request: impl Fn(Vec<K>) -> C,
    outcomes: impl Fn(BrokerId, Vec<K>, C::Reply) -> Vec<(K, T)>,
) -> Responses<K, T> {
    let (deadline, mut backoff) = (Instant::now() + timeouts.retry, Backoff::GROWING);
    let mut results = BTreeMap::new();
    let mut open: Vec<K> = partitions.keys().cloned().collect();
    loop {
        let mut by_leader: BTreeMap<BrokerId, Vec<K>> = BTreeMap::new();
        for key in std::mem::take(&mut open) {
            if let Some(leader) = route.leader_of(partitions[&key]) {
                by_leader.entry(leader).or_default().push(key);
            } else {
                // An earlier error stays, because it names the node that failed.
                results.entry(key.clone()).or_insert(Err(CallError::NoLeader));
                open.push(key);
            }
        }
        let mut calls = Vec::new();
        for (leader, keys) in by_leader {
            let call = request(keys.clone());
            let is_idempotent = call.is_idempotent();
            let reply = route.deliver(leader, call, timeouts.response);
            calls.push(async move { (leader, keys, is_idempotent, reply.await) });
        }
        for (leader, keys, is_idempotent, reply) in join_all(calls).await {
            let (mut received, error) = match reply {
                Ok(reply) => {
                    (BTreeMap::from_iter(outcomes(leader, keys.clone(), reply)), CallError::Omitted(leader))
                }
                Err(error) => (BTreeMap::new(), error),
            };
            for key in keys {
                let result = received.remove(&key).ok_or_else(|| error.clone());
                if result.is_err() && error.allows_retry(is_idempotent) {
                    open.push(key.clone());
                }
                results.insert(key, result);
            }
        }
        if open.is_empty() || !backoff.pause_before(deadline).await {
            return Responses(results);
        }
    }
}
