//! What nodes remember of each other's WALs, by which a node recognises that its disk has gone back in time.
//!
//! A data directory that was restored from a snapshot is consistent in itself, so only the peers can tell. Each frame
//! carries its sender's position, which lies after everything that the frame acknowledges. When a stream opens, each
//! side states the newest position that it has from the other. A node whose WAL lacks that position has lost writes.
//!
//! Must never: let a stream carry a message before both sides have made that check, or report a loss without evidence.

use std::collections::BTreeMap;
use std::sync::Arc;

use chronik_wal::{Position, Wal};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tokio::sync::watch;
use tonic::metadata::MetadataMap;
use uuid::Uuid;

use super::handshake;
use super::wire::{Frame, WalPosition};

/// The position of one node, as another one stores it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct PeerPosition {
    incarnation: u32,
    directory: u32,
    file: u64,
    seed: u32,
    end: u64,
}

impl PeerPosition {
    /// The sequence number of the WAL file.
    pub fn file(&self) -> u64 {
        self.file
    }
}

/// The positions of this node and its peers. Cheap to clone.
#[derive(Clone)]
pub struct Positions(Arc<Inner>);

struct Inner {
    wal: Wal,
    incarnation: u32,
    directory: u32,
    peers: Mutex<BTreeMap<i32, PeerPosition>>,
    /// The evidence that this node has lost writes.
    loss: watch::Sender<Option<String>>,
}

impl Positions {
    /// `incarnation` is that of the broker, which gets a new one after a loss. `peers` come from [`Self::peers`].
    pub fn new(wal: Wal, incarnation: u32, directory: Uuid, peers: BTreeMap<i32, PeerPosition>) -> Self {
        let (directory, loss) = (directory.as_fields().0, watch::Sender::new(None));
        Self(Arc::new(Inner { wal, incarnation, directory, peers: Mutex::new(peers), loss }))
    }

    /// The newest position of each peer.
    pub fn peers(&self) -> BTreeMap<i32, PeerPosition> {
        self.0.peers.lock().clone()
    }

    /// Whether this node is known to have lost writes. It then takes no further message from a peer.
    pub fn has_loss(&self) -> bool {
        self.0.loss.borrow().is_some()
    }

    /// Waits until this node is known to have lost writes, and returns the evidence.
    pub async fn loss(&self) -> String {
        let mut loss = self.0.loss.subscribe();
        loss.wait_for(Option::is_some).await.ok().and_then(|loss| loss.clone()).unwrap_or_default()
    }

    /// Reports that this node has lost writes.
    pub fn report_loss(&self, evidence: String) {
        self.0.loss.send_modify(|loss| *loss = loss.take().or(Some(evidence)));
    }

    /// Adds this node's position to a frame that is complete.
    pub(super) fn stamp(&self, frame: &mut Frame) {
        let (Position { file, seed, end }, Inner { incarnation, directory, .. }) =
            (self.0.wal.position(), &*self.0);
        if let Some(first) = frame.envelopes.first_mut() {
            first.position =
                Some(WalPosition { incarnation: *incarnation, directory: *directory, file, seed, end });
        }
    }

    /// Remembers the position in a peer's frame. Must be called before its messages take effect.
    pub(super) fn note(&self, peer: i32, frame: &Frame) {
        let Some(position) = frame.envelopes.first().and_then(|first| first.position) else { return };
        let WalPosition { incarnation, directory, file, seed, end } = position;
        let mut peers = self.0.peers.lock();
        if peers
            .get(&peer)
            .is_none_or(|known| (known.incarnation, known.file, known.end) < (incarnation, file, end))
        {
            peers.insert(peer, PeerPosition { incarnation, directory, file, seed, end });
        }
    }

    /// Adds the peer's newest position to the headers that open a stream.
    pub(super) fn remind(&self, peer: i32, headers: &mut MetadataMap) {
        if let Some(&PeerPosition { incarnation, directory, file, seed, end }) =
            self.0.peers.lock().get(&peer)
            && let Ok(value) = format!("{incarnation} {directory} {file} {seed} {end}").parse()
        {
            headers.insert(handshake::POSITION, value);
        }
    }

    /// Compares this node's WAL with the position in a peer's headers. The error says why the stream must not open.
    pub(super) fn check(&self, peer: i32, headers: &MetadataMap) -> Result<(), String> {
        if let Some(PeerPosition { incarnation, directory, file, seed, end }) = parse(headers)
            && directory == self.0.directory
            && (incarnation > self.0.incarnation
                || (incarnation == self.0.incarnation && self.0.wal.lacks(Position { file, seed, end })))
        {
            self.report_loss(format!(
                "node {peer} has seen this node's WAL up to byte {end} of file {file}, which is not on this disk; it may \
                 have been restored from a snapshot or a copy"
            ));
        }
        if self.has_loss() {
            Err("the node has lost acknowledged writes, and is restarting".to_owned())
        } else {
            Ok(())
        }
    }
}

fn parse(headers: &MetadataMap) -> Option<PeerPosition> {
    let mut words = handshake::value(headers, handshake::POSITION).split(' ');
    Some(PeerPosition {
        incarnation: words.next()?.parse().ok()?,
        directory: words.next()?.parse().ok()?,
        file: words.next()?.parse().ok()?,
        seed: words.next()?.parse().ok()?,
        end: words.next()?.parse().ok()?,
    })
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use chronik_wal::disk::MemoryDisk;
    use chronik_wal::{Options, Threads, Vote};

    use super::*;
    use crate::wire::Envelope;

    const DIRECTORY: Uuid = Uuid::max();

    fn node(disk: MemoryDisk, incarnation: u32, directory: Uuid) -> Positions {
        let options = Options { disk: Arc::new(disk), threads: Threads::None, ..Options::with_file_size(0) };
        Positions::new(
            Wal::open(Path::new("/wal"), options).unwrap().0,
            incarnation,
            directory,
            BTreeMap::new(),
        )
    }

    /// The node makes a vote durable, and sends a frame to the peer.
    fn vote(node: &Positions, peer: &Positions) {
        node.0.wal.group(1).save_vote(Vote { term: 1, leader: 1, committed: false }, Box::new(drop)).unwrap();
        while node.0.wal.step() {}
        let mut frame = Frame { envelopes: vec![Envelope::default()] };
        node.stamp(&mut frame);
        peer.note(1, &frame);
    }

    fn connects(node: &Positions, peer: &Positions) -> bool {
        let mut headers = MetadataMap::new();
        peer.remind(1, &mut headers);
        node.check(2, &headers).is_ok()
    }

    #[test]
    fn a_node_on_an_older_copy_of_its_disk_opens_no_stream_until_it_has_a_new_incarnation() {
        let disk = MemoryDisk::default();
        let (original, peer) =
            (node(disk.clone(), 1, DIRECTORY), node(MemoryDisk::default(), 1, Uuid::nil()));
        assert!(connects(&original, &peer), "the peer knows nothing yet");
        let snapshot = disk.kill();
        vote(&original, &peer);
        assert!(connects(&node(disk.crash(|| false), 1, DIRECTORY), &peer), "a power failure loses nothing");

        let restored = node(snapshot.kill(), 1, DIRECTORY);
        assert!(!connects(&restored, &peer) && restored.has_loss());
        assert!(restored.check(3, &MetadataMap::new()).is_err(), "nor with a peer that knows nothing");
        assert!(connects(&node(snapshot.kill(), 1, Uuid::nil()), &peer), "it is another directory");

        let renewed = node(snapshot.kill(), 2, DIRECTORY);
        assert!(connects(&renewed, &peer));
        vote(&renewed, &peer);
        assert!(connects(&renewed, &peer));
        assert!(!connects(&original, &peer), "its incarnation is outdated now");
    }
}
