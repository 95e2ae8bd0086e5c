//! openraft's connections over the real transport.

use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt;
use openraft::errors::RPCError;
use openraft::network::{RPCOption, RaftNetworkV2};
use openraft::raft::AppendEntriesRequest;

use super::{ME, PEER, lone_node};
use crate::replica::network::{self, throttle::Throttle};
use crate::transport::Class;
use crate::types::Vote;
use crate::{RaftNodeId, Runtimes};

#[tokio::test]
async fn a_node_that_is_not_known_is_tried_no_faster_than_openraft_asks_for() {
    let (peers, liveness) = lone_node(&Runtimes::current(1));
    let factory = network::Factory {
        group: 7,
        peers,
        learners: Arc::default(),
        throttle: Arc::new(Throttle::new(0)),
        liveness: Arc::new(liveness),
        placeholders: Arc::default(),
    };
    let mut to_peer = factory.network(RaftNodeId::new(PEER, 1).raw(), Class::Bulk);
    let (messages, input) = futures::channel::mpsc::unbounded();
    let option = RPCOption::new(Duration::from_millis(100));
    let mut answers = to_peer.stream_append(input, option).await.unwrap();
    // openraft pauses before it gives out the next message. Until then it must hear of no error, or it would try again at once.
    assert!(futures::poll!(answers.next()).is_pending());
    let (vote, prev_log_id, entries, leader_commit) = (Vote::new(1, ME as u64), None, Vec::new(), None);
    messages.unbounded_send(AppendEntriesRequest { vote, prev_log_id, entries, leader_commit }).unwrap();
    assert!(matches!(answers.next().await, Some(Err(RPCError::Unreachable(_)))));
    assert!(answers.next().await.is_none());
}
