//! Decides when this node accepts that the cluster has retired its data directory and stops permanently.
//!
//! A member reports this by rejecting this node's streams and naming the directory. A member's metadata is
//! committed by a majority, and a retired directory never serves again, so one report would suffice if it
//! certainly came from a member. But an address may be wrong, or a copy of a node may respond there. This
//! node therefore ignores peers that are only invited, and all peers while a majority of the metadata voters
//! accepts its streams. A node that was removed while down finds few of the nodes that it knew, and none
//! accepts its streams; then one member's report is enough.
//!
//! Must never: stop a serving node because of a report from a single address.

use std::time::Duration;

use tokio::sync::watch;
use tokio::time::Instant;
use tracing::warn;

use super::MetadataLog;
use chronik_metadata::{BrokerId, MetadataImage};
use chronik_raft::liveness::Liveness;

/// Nodes hear of a removal one after the other. If only one of them still reports it after this time, that one is
/// wrong.
const CONFIRMATION_TIMEOUT: Duration = Duration::from_secs(5);

/// Waits until the cluster has removed this node's data directory, and returns the reason.
pub async fn retirement(metadata: &MetadataLog, liveness: &Liveness) -> String {
    let is_credible = |peer| !is_only_invited(&metadata.image(), peer) && !metadata.is_accepted_by_majority();
    first_credible(liveness.retirements(), is_credible).await
}

/// Whether the peer was invited and has not joined. It then has no metadata that could tell it of a removal.
fn is_only_invited(image: &MetadataImage, peer: BrokerId) -> bool {
    image.invited().contains_key(&peer) && !image.registered(peer)
}

/// Returns the first reason reported by a peer that is credible at that moment. Reports from before the call
/// are ignored; they are repeated as long as they hold.
async fn first_credible(
    mut said: watch::Receiver<Option<(BrokerId, String)>>,
    is_credible: impl Fn(BrokerId) -> bool,
) -> String {
    let mut unconfirmed_since = None;
    let mut has_warned = false;
    while said.changed().await.is_ok() {
        let Some((peer, reason)) = said.borrow_and_update().clone() else { continue };
        if is_credible(peer) {
            return reason;
        }
        let since: &mut Instant = unconfirmed_since.get_or_insert_with(Instant::now);
        if !has_warned && since.elapsed() >= CONFIRMATION_TIMEOUT {
            has_warned = true;
            warn!(
                peer,
                "peer reports: {reason}. The cluster does not confirm it, so this node keeps running: check that the address of node {peer} is correct"
            );
        }
    }
    std::future::pending().await
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use chronik_util::HostPort;
    use futures::FutureExt;
    use uuid::Uuid;

    use super::*;
    use chronik_metadata::{Command, Endpoints, LEVELS, Standing};

    fn endpoints(id: BrokerId) -> Endpoints {
        let address = |port: u16| HostPort::new(format!("host{id}"), port);
        Endpoints { kafka: address(1), wal: address(2), raft: address(3), admin: address(4) }
    }

    #[test]
    fn who_was_only_invited_is_not_believed() {
        let mut image = MetadataImage::new();
        image.apply(Command::InviteBroker { id: 4, endpoints: endpoints(4) }).unwrap();
        assert!(is_only_invited(&image, 4));
        assert!(!is_only_invited(&image, 3), "this node may not have heard of it yet");
        let joins = Command::RegisterBroker {
            id: 4,
            directory_id: Uuid::from_u128(4),
            endpoints: endpoints(4),
            rack: None,
            version: "v".into(),
            levels: LEVELS,
            standing: Standing::Member,
        };
        image.apply(joins).unwrap();
        assert!(!is_only_invited(&image, 4));
    }

    #[tokio::test]
    async fn a_node_goes_on_until_it_is_notified_by_a_peer_that_the_others_do_not_contradict() {
        let says = |peer, reason: &str| Some((peer, reason.to_owned()));
        let said = watch::Sender::new(says(2, "said before anybody listened"));
        let accepted = Cell::new(true);
        let notice = first_credible(said.subscribe(), |peer| peer != 4 && !accepted.get());
        tokio::pin!(notice);
        assert_eq!((&mut notice).now_or_never(), None);

        said.send_replace(says(2, "removed"));
        assert_eq!((&mut notice).now_or_never(), None, "the others take it for a member");
        accepted.set(false);
        assert_eq!((&mut notice).now_or_never(), None, "it is not said any more");
        said.send_replace(says(4, "removed"));
        assert_eq!((&mut notice).now_or_never(), None, "node 4 cannot know");
        said.send_replace(says(2, "removed"));
        assert_eq!((&mut notice).now_or_never(), Some("removed".to_owned()));
    }
}
