//! The step of a start in which a node whose data directory has a [`mark`] continues from its snapshot.
//!
//! | Step | What is on whose disk |
//! |---|---|
//! | 1. The marked nodes [find the newest metadata](chronik_cluster::snapshots) | The mark, on each node |
//! | 2. Its node repeats the later [`revocations`], renews all brokers, and re-bootstraps the group from the result | The new metadata, on that node |
//! | 3. Each node replaces its mark by its new incarnation and cluster id | The identity, on each node |
//! | 4. The metadata leader [recovers](chronik_operations::placement) the partitions from the logs that the nodes have kept | The choice, on the metadata's quorum |
//!
//! A node that crashes before step 3 is complete begins again with step 1.
//!
//! Must never: start a Raft group while the mark is there.

pub(super) mod mark;
mod revocations;

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;

use bytes::Bytes;
use chronik_cluster::identity::Identity;
use chronik_cluster::joining::{Entry, JoiningNode, RecoveryRole};
use chronik_cluster::metadata_state::MetadataState;
use chronik_cluster::now_ms;
use chronik_cluster::snapshots::{MetadataCopy, ReportInbox, SnapshotMark, SnapshotUse};
use chronik_cluster::view::raft_id;
use chronik_config::NodeConfig;
use chronik_metadata::{LEVELS, MetadataImage, Renewal};
use chronik_raft::transport::hello::{Announced, Joined};
use chronik_raft::{METADATA_GROUP, restored};
use chronik_status::views::starting::Stage;
use chronik_wal::Wal;
use tracing::warn;

use super::member::configured_peers;
use super::progress::Progress;
use super::renewal::remove;
use super::storage::Storage;
use super::{Host, StartError};

impl Storage {
    /// Steps 1 to 3.
    pub(super) async fn continue_from_snapshot(
        &mut self,
        (node, identity): (&JoiningNode, &Identity),
        mark: &SnapshotMark,
        (config, host): (&NodeConfig, &Host),
        (inbox, announced): (&ReportInbox, &Announced),
        progress: &Progress,
    ) -> Result<Entry, StartError> {
        // The diagnosis dials no node in this stage, so a clone does not contact its original.
        progress.begin(Stage::Joining);
        let copy = read_metadata(&self.wal, self.checkpoints.get(&METADATA_GROUP), identity);
        let usable = copy.as_ref().inspect_err(|e| warn!("this snapshot's metadata is not used: {e}")).ok();
        progress.set_stored_image(usable.map(|copy| copy.image.clone()));
        let addresses = configured_peers(config).into_values().map(|it| it.raft).collect();
        let role = node.exchange_reports((identity, mark), usable, &addresses, inbox).await;
        self.wal.begin()?;
        let is_follower = matches!(role, RecoveryRole::Follower(_));
        let joined = match role {
            RecoveryRole::Follower(joined) => joined,
            RecoveryRole::Source(members) => {
                let clone_id =
                    (mark.purpose == SnapshotUse::Clone).then(|| node.new_cluster.simple().to_string());
                let mut copy = copy.map_err(StartError::Metadata)?;
                let uses_archive =
                    mark.purpose == SnapshotUse::Rollback && !members.iter().any(|it| it.ignores_archive);
                if !(uses_archive && revocations::repeat(config, host, &mut copy, progress).await?) {
                    warn!("later revocations and erasures are undone: repeat them");
                }
                let image =
                    copy.image.recover_snapshots(&node.as_restored(mark), &members, clone_id, now_ms());
                let image = image.map_err(StartError::Refused)?;
                self.replace_metadata(identity, &image).await.map_err(StartError::Metadata)?
            }
        };
        let Joined { cluster_id, incarnation, members, .. } = joined;
        let identity =
            Identity { cluster_id, snapshot_mark: None, ..identity.renewed(Renewal::All, incarnation) };
        self.wal.clear_lost_writes()?;
        self.data_dir.store(&identity)?;
        if is_follower {
            self.checkpoints.remove(&METADATA_GROUP);
            remove(&self.wal.group(METADATA_GROUP)).await.map_err(StartError::Metadata)?;
        }
        announced.belongs_to(identity.cluster());
        warn!(cluster = %identity.cluster_id, "continuing from a snapshot");
        Ok(Entry { identity, members })
    }

    async fn replace_metadata(&mut self, identity: &Identity, image: &MetadataImage) -> io::Result<Joined> {
        let me = image.broker(identity.node_id).ok_or_else(not_a_member)?.metadata_replica();
        let (log, state) = (self.wal.group(METADATA_GROUP), serde_json::to_vec(image)?);
        self.checkpoints
            .insert(METADATA_GROUP, restored::replace_log(&log, raft_id(me), state.into()).await?);
        Ok(Joined {
            cluster_id: image.cluster_id().unwrap_or(&identity.cluster_id).to_owned(),
            incarnation: me.incarnation,
            founders: identity.founders.clone(),
            members: BTreeMap::new(),
        })
    }
}

/// Reads the copy of the metadata of a node that does not run. The error says why the cluster cannot continue with it.
fn read_metadata(wal: &Wal, checkpoint: Option<&Bytes>, identity: &Identity) -> io::Result<MetadataCopy> {
    let (log, state) = (wal.group(METADATA_GROUP), Arc::new(MetadataState::new(LEVELS)));
    if log.is_quarantined() {
        return Err(io::Error::other("its log is corrupt"));
    }
    let (last, image) = (restored::replay(&log, checkpoint, state.clone())?.last, state.image());
    image
        .broker(identity.node_id)
        .filter(|me| me.directory_id == identity.directory_id)
        .ok_or_else(not_a_member)?;
    Ok(MetadataCopy { last, image })
}

fn not_a_member() -> io::Error {
    io::Error::other("it does not list this node as a member")
}
