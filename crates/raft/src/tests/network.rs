//! openraft's connections over the real transport.

use std::sync::Arc;
use std::time::Duration;

use futures::{FutureExt, StreamExt};
use openraft::errors::RPCError;
use openraft::network::{RPCOption, RaftNetworkV2};
use openraft::raft::AppendEntriesRequest;

use super::{ME, PEER, lone_node};
use crate::replica::network::{self, throttle::Throttle};
use crate::transport::Class;
use crate::types::Vote;
use crate::{GroupId, METADATA_GROUP, RaftNodeId, Runtimes};

fn factory(group: GroupId, rate: u64) -> network::Factory {
    let (peers, liveness) = lone_node(&Runtimes::current(1));
    network::Factory {
        group,
        peers,
        learners: Arc::default(),
        throttle: Arc::new(Throttle::new(rate)),
        sent_bytes: Arc::default(),
        liveness: Arc::new(liveness),
        placeholders: Arc::default(),
        vote_requests: std::sync::Weak::new(),
    }
}

#[tokio::test]
async fn only_the_learners_of_partitions_wait_for_the_throttle() {
    let peer = RaftNodeId::new(PEER, 1);
    for (group, is_learner, waits) in [(7, true, true), (7, false, false), (METADATA_GROUP, true, false)] {
        let factory = factory(group, 1);
        factory.learners.write().extend(is_learner.then_some(peer.raw()));
        factory.throttle.admit(1 << 20).await;
        assert_eq!(
            factory.admit(peer, 1).now_or_never().is_none(),
            waits,
            "group {group}, learner: {is_learner}"
        );
    }
}

#[tokio::test]
async fn an_unknown_node_is_tried_no_faster_than_openraft_requests() {
    let mut to_peer = factory(7, 0).network(RaftNodeId::new(PEER, 1).raw(), Class::Bulk);
    let (messages, input) = futures::channel::mpsc::unbounded();
    let option = RPCOption::new(Duration::from_millis(100));
    let mut responses = to_peer.stream_append(input, option).await.unwrap();
    // openraft pauses before it gives out the next message. Until then it must hear of no error, or it would try again at once.
    assert!(futures::poll!(responses.next()).is_pending());
    let (vote, prev_log_id, entries, leader_commit) = (Vote::new(1, ME as u64), None, Vec::new(), None);
    messages.unbounded_send(AppendEntriesRequest { vote, prev_log_id, entries, leader_commit }).unwrap();
    assert!(matches!(responses.next().await, Some(Err(RPCError::Unreachable(_)))));
    assert!(responses.next().await.is_none());
}
