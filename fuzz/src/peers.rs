//! Input from other nodes: Raft messages, gossip, status reports, and responses to cluster discovery.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use chronik_cluster::calls::{Call, ReplyCodec};
use chronik_cluster::metadata_log::Proposal;
use chronik_cluster::reports::ReportRequest;
use chronik_raft::Runtimes;
use chronik_raft::liveness::Liveness;
use chronik_raft::transport::PeerEvents;
use chronik_raft::transport::hello::Joined;
use chronik_raft::transport::wire::{Frame, envelope::Body};
use chronik_status::samples::{NODES, cluster_snapshot};
use chronik_status::{Board, MergedReport, NodeReport, Rates, Since, views};
use prost::Message;

use crate::input::Input;
use crate::replica::{Replica, TIMING};
use crate::simulation::{BEGIN_MS, pass, run};

/// The first byte says what the rest is.
pub fn peers(input: &[u8]) {
    let mut input = Input::new(input);
    match input.byte() % 8 {
        0 => run(messages(input.rest())),
        1..=3 => run(gossip(&mut input)),
        4..=6 => reports(&mut input),
        _ => responses(input.rest()),
    }
}

/// Hands each message in a frame to a replica of its own. What several do that contradict each other is not looked at: Raft trusts
/// its members.
async fn messages(frame: &[u8]) {
    let Ok(frame) = Frame::decode(frame) else { return };
    for envelope in frame.envelopes {
        let message = match envelope.body {
            None | Some(Body::Gossip(_) | Body::Call(_)) => continue,
            Some(message) => message,
        };
        let replica = Replica::start(&[1, 2, 3]).await;
        let _ = tokio::time::timeout(Duration::from_secs(5), replica.group.handle(message)).await;
        let _ = (replica.group.voters(), replica.group.replication(), replica.partition.bounds());
        let _ = replica.partition.read(0, 1 << 20, true).await;
        replica.stop().await;
    }
}

/// Has two peers report their leaderships and the nodes that they hear.
async fn gossip(input: &mut Input<'_>) {
    let liveness = Liveness::new(1, TIMING, &Runtimes::current(1));
    liveness.session_started(2);
    while !input.is_empty() {
        let (who, decoded) = (i32::from(input.byte() % 4), Frame::decode(input.piece()));
        for envelope in decoded.unwrap_or_default().envelopes {
            if let Some(Body::Gossip(gossip)) = envelope.body {
                liveness.gossip(who, gossip);
            }
        }
        pass(Duration::from_millis(30)).await;
        let _ = (
            liveness.leaderships(),
            liveness.alive(),
            liveness.reachability_changes(),
            liveness.leader_heard(7),
        );
        let _ = (liveness.room(who), liveness.alive_for(who), liveness.is_reachable(who));
    }
}

/// Shows the cluster as it looks by the reports of its nodes.
fn reports(input: &mut Input<'_>) {
    let (mut cluster_snapshot, mut board, mut since) =
        (cluster_snapshot(), Board::default(), Since::default());
    while !input.is_empty() {
        let node = NODES[usize::from(input.byte()) % NODES.len()];
        let Ok(decoded) = NodeReport::decode(input.piece()) else { continue };
        let before = cluster_snapshot.reports.clone();
        let Some(known) = MergedReport::after(before.get(&node).map(|known| &**known), decoded, BEGIN_MS)
        else {
            continue;
        };
        cluster_snapshot.reports.insert(node, Arc::new(known));
        cluster_snapshot.rates = Arc::new(Rates::between(&before, &cluster_snapshot.reports));
        cluster_snapshot.taken_at_ms += 1000;
        let (nodes, partitions) = (views::nodes(&cluster_snapshot), views::partitions(&cluster_snapshot));
        let health = views::health(&cluster_snapshot, &nodes, &partitions, None);
        since.note(&health, &cluster_snapshot);
        let _ = (
            since.date(health),
            board.show(&cluster_snapshot),
            views::topics(&cluster_snapshot, &partitions),
        );
        let _ = (
            views::raft_groups(&cluster_snapshot),
            views::metadata_raft(&cluster_snapshot),
            views::can_stop(&cluster_snapshot, node),
        );
    }
}

fn responses(bytes: &[u8]) {
    use chronik_raft::transport::wire;
    if let Ok(joined) = wire::Joined::decode(bytes) {
        let _ = Joined::try_from(joined);
    }
    let reply = Bytes::copy_from_slice(bytes);
    decode_reply::<Proposal>(reply.clone());
    decode_reply::<ReportRequest>(reply);
}

fn decode_reply<C: Call>(reply: Bytes) {
    drop(C::ReplyCodec::decode(reply));
}
