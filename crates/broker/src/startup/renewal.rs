//! The step of a start in which a node that has lost acknowledged writes gives up its Raft ids.
//!
//! | Step | What is on whose disk |
//! |---|---|
//! | 1. The WAL finds the loss, or a peer proves it ([`positions`](super::positions)) | A peer's proof, in this node's WAL. Otherwise nothing changes, so a missing file can be put back |
//! | 2. The node starts no group, and requests a new incarnation | The incarnation, on the metadata's quorum |
//! | 3. It stores the incarnation, removes its metadata log and clears the loss | The same, here |
//! | 4. It keeps the logs of its partitions until [`repair`](chronik_maintenance) has verified their leaders' | |
//!
//! A node that crashes before step 3 is complete begins again with step 2.
//!
//! Must never: start a group under a Raft id that may have voted or acknowledged more than its log shows.

use std::collections::BTreeSet;
use std::io;
use std::sync::Arc;

use chronik_cluster::identity::Identity;
use chronik_cluster::joining::{Entry, JoiningNode};
use chronik_config::{NodeConfig, settings};
use chronik_metadata::{MetadataImage, Renewal};
use chronik_raft::transport::hello::Announced;
use chronik_raft::{METADATA_GROUP, decode_checkpoint, wire};
use chronik_status::views::starting::Stage;
use chronik_wal::{GroupLog, WalError};
use tracing::{error, info};

use super::StartError;
use super::progress::Progress;
use super::storage::Storage;

/// How many bytes of the metadata log are verified at once.
const PIECE: usize = 4 << 20;

impl Storage {
    /// Returns the replicas that this node must give up before it starts any.
    pub(super) fn needed_renewal(&self, identity: &Identity) -> Option<Renewal> {
        let (log, checkpoint) = (self.wal.group(METADATA_GROUP), self.metadata_checkpoint());
        let owner = checkpoint.as_ref().map_or(0, |checkpoint| checkpoint.replica >> 32);
        // If the log has a later owner, the identity is an old copy.
        if self.has_lost_writes || owner > u64::from(identity.metadata_replica().incarnation) {
            return Some(Renewal::All);
        }
        let applied = checkpoint.and_then(|checkpoint| checkpoint.last);
        (log.is_quarantined() || is_corrupt_from(&log, applied.map_or(0, |last| last.index + 1)))
            .then_some(Renewal::Metadata)
    }

    fn metadata_checkpoint(&self) -> Option<wire::Snapshot> {
        decode_checkpoint(self.checkpoints.get(&METADATA_GROUP)?).ok()
    }

    /// Steps 2 and 3. Waits for a metadata leader as long as it takes. `addresses` are those of the configured peers.
    pub(super) async fn renew(
        &mut self,
        config: &NodeConfig,
        (node, identity): (&JoiningNode, &Identity),
        renewal: Renewal,
        mut addresses: BTreeSet<String>,
        announced: &Announced,
        progress: &Progress,
    ) -> Result<Entry, StartError> {
        let failure = |reason| StartError::NotRenewed {
            reason,
            wal: config.wal_dir.clone(),
            data_dir: config.data_dir.clone(),
        };
        let image =
            self.metadata_checkpoint().and_then(|it| serde_json::from_slice::<MetadataImage>(&it.state).ok());
        let others = image.iter().flat_map(|image| image.brokers().values()).filter(|it| it.id != node.id);
        addresses.extend(others.map(|broker| broker.endpoints.raft.to_string()));
        if addresses.is_empty() && node.discovery.is_none() {
            return Err(failure("it knows no other node".to_owned()));
        }
        error!(
            "this node has lost acknowledged writes, and votes again only after the other nodes have rebuilt its \
             replicas. If it keeps waiting, `chronikctl health` on this node names the remedy; see disasters.md"
        );
        progress.set_stored_image(image.map(Arc::new));
        progress.begin(Stage::Renewing);
        let log = self.wal.group(METADATA_GROUP);
        let last = log.state().last.filter(|_| renewal == Renewal::All && !log.is_quarantined());
        announced.set_outdated_metadata(Some(last.map_or((0, 0), |last| (last.term, last.index))));
        let mut node = node.clone();
        if config.get(&settings::REBUILD_AT_NEW_ADDRESS) {
            // The peers check only an address that the request states.
            node.dialer = node.dialer.without_sender();
        }
        let entry = node.renew(identity, renewal, &addresses).await.map_err(|e| failure(e.to_string()))?;
        self.wal.begin()?;
        self.data_dir.store(&entry.identity)?;
        self.checkpoints.remove(&METADATA_GROUP);
        remove(&log).await.map_err(StartError::Metadata)?;
        self.wal.clear_lost_writes()?;
        announced.set_outdated_metadata(None);
        announced.belongs_to(entry.identity.cluster());
        info!(
            incarnation = entry.identity.metadata_replica().incarnation,
            "the cluster has renewed this node"
        );
        Ok(entry)
    }
}

/// Whether an entry from this index on is corrupt.
fn is_corrupt_from(log: &GroupLog, index: u64) -> bool {
    let mut next = index.max(log.state().first_index());
    loop {
        match log.examine(next..u64::MAX, PIECE) {
            Ok(entries) if !entries.is_empty() => next += entries.len() as u64,
            end => return matches!(end, Err(WalError::Corrupt { .. })),
        }
    }
}

pub(super) async fn remove(log: &GroupLog) -> io::Result<()> {
    let (done, removed) = tokio::sync::oneshot::channel();
    log.remove(Box::new(|result| drop(done.send(result))))?;
    removed.await.map_err(io::Error::other)?
}
