use std::sync::Arc;

use futures::future::ready;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tokio::time::sleep;

use super::*;
use crate::calls::{Method, PeerError, ReplyCodec, json_call, write_json};

/// A node responds with those of the groups that it leads.
#[derive(Debug, Clone, Serialize, Deserialize)]
enum Request {
    Read(Vec<GroupId>),
    Write(Vec<GroupId>),
}

json_call!(Method::Groups, Request => Vec<GroupId>);

impl LeaderCall for Request {
    fn is_idempotent(&self) -> bool {
        !matches!(self, Self::Write(_))
    }

    fn is_retriable(&self, led: &Vec<GroupId>) -> bool {
        led.is_empty()
    }
}

#[derive(Default)]
struct Nodes {
    /// By group: the leader that the caller knows, and the true one.
    leaders: BTreeMap<GroupId, (BrokerId, BrokerId)>,
    failures: BTreeMap<BrokerId, CallError>,
    calls: Vec<(BrokerId, Vec<GroupId>)>,
}

#[derive(Clone, Default)]
struct Cluster(Arc<Mutex<Nodes>>);

impl Cluster {
    fn new(leaders: &[(GroupId, BrokerId)]) -> Self {
        let leaders = leaders.iter().map(|&(group, node)| (group, (node, node))).collect();
        Self(Arc::new(Mutex::new(Nodes { leaders, ..Nodes::default() })))
    }

    fn elect_soon(&self, group: GroupId, node: BrokerId) {
        let nodes = self.0.clone();
        tokio::spawn(async move {
            sleep(Duration::from_millis(10)).await;
            nodes.lock().leaders.insert(group, (node, node));
        });
    }

    /// Returns the node that responded for each group.
    async fn call_all(
        &self,
        groups: &[GroupId],
        request: fn(Vec<GroupId>) -> Request,
    ) -> Responses<GroupId, i32> {
        let groups = groups.iter().map(|group| (*group, *group)).collect();
        let outcomes = |node, _, led: Vec<GroupId>| led.into_iter().map(|group| (group, node)).collect();
        call_leaders(self, &groups, Timeouts::DEFAULT, request, outcomes).await
    }
}

impl Route for Cluster {
    fn leader_of(&self, group: GroupId) -> Option<BrokerId> {
        self.0.lock().leaders.get(&group).map(|(known, _)| *known)
    }

    fn deliver<C: Call>(
        &self,
        node: BrokerId,
        call: C,
        _: Duration,
    ) -> impl Future<Output = Result<C::Reply, CallError>> + Send {
        let mut nodes = self.0.lock();
        let (Request::Read(mut groups) | Request::Write(mut groups)) =
            Request::decode(call.encode().unwrap()).unwrap();
        nodes.calls.push((node, groups.clone()));
        groups.retain(|group| nodes.leaders[group].1 == node);
        let reply = C::ReplyCodec::decode(write_json(&groups).unwrap()).unwrap();
        ready(nodes.failures.get(&node).cloned().map_or(Ok(reply), Err))
    }
}

#[tokio::test(start_paused = true)]
async fn only_partitions_without_a_response_follow_their_new_leaders() {
    let cluster = Cluster::new(&[(1, 1), (2, 1), (3, 2)]);
    cluster.0.lock().leaders.insert(2, (1, 3));
    cluster.elect_soon(2, 3);
    cluster.elect_soon(4, 2);
    let responses = cluster.call_all(&[1, 2, 3, 4], Request::Read).await;
    assert_eq!(responses.complete(), Ok([(1, 1), (2, 3), (3, 2), (4, 2)].into()));
    assert_eq!(cluster.0.lock().calls, [(1, vec![1, 2]), (2, vec![3]), (2, vec![4]), (3, vec![2])]);
}

#[tokio::test(start_paused = true)]
async fn partitions_of_a_dead_node_or_without_a_leader_are_reported_at_the_deadline() {
    let (cluster, start) = (Cluster::new(&[(1, 1), (2, 2)]), Instant::now());
    cluster.0.lock().failures.insert(2, CallError::Unreachable(2));
    let results = Vec::from_iter(cluster.call_all(&[1, 2, 3], Request::Read).await);
    assert_eq!(results, [(1, Ok(1)), (2, Err(CallError::Unreachable(2))), (3, Err(CallError::NoLeader))]);
    assert_eq!(start.elapsed(), Timeouts::DEFAULT.retry);
    assert_eq!(cluster.call_all(&[1, 2, 3], Request::Read).await.split(), ([(1, 1)].into(), vec![2, 3]));
}

#[tokio::test(start_paused = true)]
async fn a_write_is_repeated_only_if_it_was_not_carried_out() {
    for (failure, is_repeated) in [
        (CallError::Unreachable(1), true),
        (CallError::Peer(1, PeerError::NotLeader), true),
        (CallError::Interrupted(1), false),
        (CallError::TimedOut(1), false),
        (CallError::Peer(1, "node 3 became unreachable before it responded".into()), false),
    ] {
        let cluster = Cluster::new(&[(1, 1), (2, 1), (3, 1)]);
        cluster.0.lock().failures.insert(1, failure.clone());
        (1..=3).for_each(|group| cluster.elect_soon(group, 2));
        let (write, read, writes) = tokio::join!(
            call_leader(&cluster, 1, Request::Write(vec![1]), Timeouts::DEFAULT),
            call_leader(&cluster, 2, Request::Read(vec![2]), Timeouts::DEFAULT),
            cluster.call_all(&[3], Request::Write),
        );
        assert_eq!(write, if is_repeated { Ok(vec![1]) } else { Err(failure) });
        assert_eq!((read, writes.complete().is_ok()), (Ok(vec![2]), is_repeated));
    }
}

#[tokio::test(start_paused = true)]
async fn a_deposed_leader_s_response_is_returned_only_when_no_attempt_is_left() {
    let cluster = Cluster::default();
    cluster.0.lock().leaders.insert(1, (1, 2));
    cluster.elect_soon(1, 2);
    assert_eq!(call_leader(&cluster, 1, Request::Read(vec![1]), Timeouts::ONCE).await, Ok(vec![]));
    assert_eq!(call_leader(&cluster, 1, Request::Read(vec![1]), Timeouts::DEFAULT).await, Ok(vec![1]));
}
