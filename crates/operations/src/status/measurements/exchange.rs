//! Copies blocks between nodes. A node sends each new revision to the next two nodes, so that it outlives a crash. It
//! fetches the blocks that it lacks from one peer every minute, and from all peers before a query.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use chronik_cluster::calls::{
    self, CALL_TIMEOUT, Call, CodecError, Method, PeerError, Raw, ReplyCodec, json_call,
};
use chronik_metadata::BrokerId;
use chronik_node::base::tasks::Task;
use chronik_status::measurements::{EncodedBlock, Version};
use futures::future::join_all;
use prost::Message;
use serde::{Deserialize, Serialize};
use tokio::time::sleep;

use crate::status::StatusService;

/// The peers that get each new revision.
const COPIES: usize = 2;
/// The time between two fetches. It begins at the first value after a start, and doubles.
const FIRST_INTERVAL: Duration = Duration::from_secs(4);
const INTERVAL: Duration = Duration::from_mins(1);
/// A response takes no further block once it has this many bytes.
const RESPONSE_BYTES: usize = 4 << 20;
/// The pause before the next part of a long history.
const CATCH_UP_PAUSE: Duration = Duration::from_millis(500);
/// How long a query waits for the blocks of a peer.
const QUERY_TIMEOUT: Duration = Duration::from_secs(1);

/// Requests the blocks that the caller lacks.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct FetchMeasurements {
    known: Vec<Version>,
    floor_ms: i64,
    /// Whether the node first records what it has counted until now.
    is_for_query: bool,
}

/// Blocks in their stored form.
#[derive(Clone, Message)]
pub struct Blocks {
    #[prost(bytes = "bytes", repeated, tag = "1")]
    blocks: Vec<Bytes>,
    /// Whether the sender has further blocks that the receiver lacks.
    #[prost(bool, tag = "2")]
    has_more: bool,
}

impl ReplyCodec<Self> for Blocks {
    fn encode(reply: Self) -> Result<Bytes, CodecError> {
        Ok(reply.encode_to_vec().into())
    }

    fn decode(reply: Bytes) -> Result<Self, CodecError> {
        <Self as Message>::decode(reply)
            .map_err(|_| CodecError::Invalid("the blocks of measurements are malformed"))
    }
}

json_call!(Method::FetchMeasurements, FetchMeasurements => Blocks, Blocks);

impl Call for Blocks {
    const METHOD: Method = Method::StoreMeasurements;
    type Reply = ();
    type ReplyCodec = Raw;

    fn encode(self) -> Result<calls::Message, CodecError> {
        Ok(calls::Message { header: Bytes::new(), body: vec![self.encode_to_vec().into()] })
    }

    fn decode(message: calls::Message) -> Result<Self, CodecError> {
        <Self as ReplyCodec<Self>>::decode(message.body.concat().into())
    }
}

pub(in crate::status) async fn copy_from_peers(status: Arc<StatusService>, task: Task) {
    let (mut interval, mut turn) = (FIRST_INTERVAL, 0);
    let mut pause = interval;
    loop {
        sleep(pause).await;
        let peers = status.next_peers();
        let has_more = match peers.get(turn % peers.len().max(1)) {
            Some(peer) => status.fetch_from(*peer, false, CALL_TIMEOUT).await == Some(true),
            None => false,
        };
        if has_more {
            pause = CATCH_UP_PAUSE;
        } else {
            (interval, turn) = (INTERVAL.min(interval * 2), turn + 1);
            pause = interval;
        }
        let finish = status.with_measurements(|status, state| {
            status.read(state, None, &[], |reader| {
                if let Some(peer) = reader.health_of_peer() {
                    status.past.since.lock().backdate(&peer, state.recorder.started_ms());
                }
            });
            state.store.save(true)
        });
        task.record(task.pass(finish).await.map(drop));
    }
}

impl StatusService {
    /// The reachable peers, beginning after this node.
    fn next_peers(&self) -> Vec<BrokerId> {
        let (mut peers, me) = (self.context.members(), self.context.id());
        peers.retain(|node| *node != me && self.context.liveness.is_reachable(*node));
        peers.sort_by_key(|node| (*node < me, *node));
        peers
    }

    /// Sends new revisions. A peer that misses one fetches it later.
    pub(super) fn offer(&self, blocks: Vec<EncodedBlock>) -> impl Future<Output = ()> + use<> {
        let copies = if self.measurements.has_files && !blocks.is_empty() { COPIES } else { 0 };
        let blocks =
            Blocks { blocks: blocks.into_iter().map(|block| block.bytes).collect(), has_more: false };
        let peers = self.next_peers().into_iter().take(copies);
        let calls: Vec<_> =
            peers.map(|node| self.context.caller.call_node(node, blocks.clone(), QUERY_TIMEOUT)).collect();
        async move { drop(join_all(calls).await) }
    }

    /// Fetches the newest blocks of all peers. Returns those that may be serving clients, and have not responded.
    pub(super) async fn fetch_for_query(self: &Arc<Self>) -> Vec<BrokerId> {
        let peers = self.next_peers();
        let results = join_all(peers.iter().map(|node| self.fetch_from(*node, true, QUERY_TIMEOUT))).await;
        let mut silent = self.context.members();
        silent.retain(|node| {
            let has_responded =
                peers.iter().zip(&results).any(|(peer, result)| peer == node && result.is_some());
            // Without a metadata leader, this node may be the one that is cut off.
            let may_serve = self.context.liveness.is_alive(*node) || self.context.metadata.leader().is_none();
            *node != self.context.id() && !has_responded && may_serve
        });
        silent
    }

    /// Returns whether the peer has further blocks; `None` if the fetch has failed.
    async fn fetch_from(
        self: &Arc<Self>,
        peer: BrokerId,
        is_for_query: bool,
        timeout: Duration,
    ) -> Option<bool> {
        let list = self.with_measurements(move |_, state| {
            let catalog = state.store.catalog();
            Ok(FetchMeasurements { known: catalog.versions(), floor_ms: catalog.floor_ms(), is_for_query })
        });
        let (request, _) = list.await.ok()?;
        let response = self.context.caller.call_node(peer, request, timeout).await.ok()?;
        let has_more = response.has_more;
        self.clone().store_measurements(response).await.ok()?;
        Some(has_more)
    }

    /// Returns the blocks that a peer lacks, newest first.
    pub async fn report_measurements(
        self: Arc<Self>,
        request: FetchMeasurements,
    ) -> Result<Blocks, PeerError> {
        let select = self.with_measurements(move |status, state| {
            if request.is_for_query {
                status.record_present(state)?;
            }
            let (mut response, mut bytes) = (Blocks::default(), 0);
            for id in state.store.catalog().newer_than(&request.known, request.floor_ms) {
                response.has_more = bytes >= RESPONSE_BYTES;
                if response.has_more {
                    break;
                }
                if let Some(block) = state.store.read(id) {
                    bytes += block.bytes.len();
                    response.blocks.push(block.bytes);
                }
            }
            Ok(response)
        });
        select.await.map(|(response, _)| response).map_err(|error| anyhow::Error::from(error).into())
    }

    /// Keeps the blocks of a peer.
    pub async fn store_measurements(self: Arc<Self>, Blocks { blocks, .. }: Blocks) -> Result<(), PeerError> {
        let store = self.with_measurements(move |_, state| {
            for bytes in blocks {
                // The copy frees the buffer of the whole message.
                let block =
                    EncodedBlock::verify(Bytes::copy_from_slice(&bytes)).map_err(std::io::Error::other)?;
                state.store.insert(block);
            }
            Ok(())
        });
        let stored =
            tokio::time::timeout(CALL_TIMEOUT, store).await.unwrap_or_else(|timeout| Err(timeout.into()));
        stored.map(drop).map_err(|error| anyhow::Error::from(error).into())
    }
}
