//! Routes the peers' Raft messages to this node's replicas.
//!
//! Must never: give a replica a message that is meant for another one.

use std::sync::Arc;

use chronik_wal::Wal;

use super::Groups;
use crate::transport::server::{BoxFuture, Replicas};
use crate::transport::{Positions, RpcMeter};
use crate::types::{GroupId, RaftNodeId};
use crate::wire::envelope::Body;

impl Replicas for Groups {
    fn deliver(&self, id: GroupId, to: RaftNodeId, message: Body) -> BoxFuture<Result<Body, String>> {
        let rejection = match self.get(id) {
            Some(group) if group.me() == to => {
                return Box::pin(async move { group.handle(message).await.map_err(|e| e.to_string()) });
            }
            // Votes and acknowledgements count for one replica. Its successor on this node must not give them.
            Some(group) => format!("the replica of group {id} here is {}, not {to}", group.me()),
            None => format!("group {id} is not on this node"),
        };
        Box::pin(std::future::ready(Err(rejection)))
    }

    fn wal(&self) -> &Wal {
        self.wal()
    }

    fn meter(&self, peer: i32) -> Arc<RpcMeter> {
        self.peers().meter(peer)
    }

    fn positions(&self) -> Option<&Positions> {
        self.peers().dialer().positions.as_ref()
    }
}
