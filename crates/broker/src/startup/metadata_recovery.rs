//! Recovery of the metadata after a majority of its voters was permanently lost: one node continues with its
//! copy.
//!
//! No node starts without metadata, so this runs while the node is stopped. It reads the WAL
//! and shows what this node's copy contains. Only if the operator accepts the loss, it bootstraps the
//! metadata group again, and removes the lost nodes from the cluster in the same step. Partitions are
//! recovered separately: once the node runs, `chronikctl recover` shows what is left of them.
//!
//! Nodes that have lost acknowledged writes do not count as voters, and stay in the cluster. If this node is one of them,
//! it gives up its replicas of partitions here. The others request their [renewal](super::renewal) once it runs.
//!
//! Must never: continue while a majority of the voters is left, without a node that still answers, or from an older copy than
//! another node has; or change a file in a preview, because the operator may still complete the directory.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use chronik_config::NodeConfig;
use chronik_node::base::resources::Resources;
use futures::future::LocalBoxFuture;
use tokio_util::sync::CancellationToken;
use uuid::Uuid;

use super::member::configured_peers;
use super::{StartError, founders, known_levels, open_node_tls, start_metadata, timing};
use chronik_cluster::identity::{DataDir, Identity, IdentityError};
use chronik_cluster::metadata_state::MetadataState;
use chronik_cluster::view::{raft_id, replica};
use chronik_cluster::{ProposalError, now_ms};
use chronik_metadata::{BrokerId, Command, MetadataError, MetadataImage, Outcome, Renewal, Replica, listed};
use chronik_raft::liveness::Liveness;
use chronik_raft::restored::{self, LogEnd};
use chronik_raft::transport::hello::{self, HelloError, InitialVoter, PeerStatus};
use chronik_raft::transport::{Dialer, Peers};
use chronik_raft::{Groups, METADATA_GROUP, Runtimes};
use chronik_wal::disk::LocalDisk;
use chronik_wal::{Options, WalError};

/// How long Raft may take to bootstrap the group again.
const TIMEOUT: Duration = Duration::from_secs(30);

/// Why the metadata was not recovered from this node's copy.
#[derive(Debug, thiserror::Error)]
pub enum RecoveryError {
    /// The data directory is not that of a node with metadata.
    #[error("{0} has no metadata: specify the configuration or data directory of a cluster node")]
    NoMetadata(PathBuf),
    /// The WAL cannot be opened.
    #[error(transparent)]
    Wal(#[from] WalError),
    /// The data directory is not this node's.
    #[error(transparent)]
    Identity(#[from] IdentityError),
    /// The metadata cannot be read.
    #[error(transparent)]
    Start(#[from] StartError),
    /// The recovery would give up data that is not lost, or cannot run as this user.
    #[error("{0}")]
    Refused(String),
    /// The metadata rejects the command that removes the lost nodes.
    #[error(transparent)]
    Metadata(#[from] MetadataError),
    /// The metadata group was bootstrapped again but does not answer. The recovery can be run again.
    #[error("the metadata group is not responding: {0}; run this again")]
    Silent(ProposalError),
}

/// Describes this node's copy of the metadata. If `accept_loss` is set, the cluster continues with this copy and without the
/// `lost` nodes. Returns the text to show to the operator.
///
/// The future is boxed for the same reason as that of [`start`](super::start()).
///
/// # Errors
/// Nothing was changed, unless the error says so.
pub fn recover_metadata<'a>(
    config: &'a NodeConfig,
    lost: &'a [BrokerId],
    accept_loss: bool,
) -> LocalBoxFuture<'a, Result<String, RecoveryError>> {
    Box::pin(recover(config, lost, accept_loss))
}

async fn recover(config: &NodeConfig, lost: &[BrokerId], accept_loss: bool) -> Result<String, RecoveryError> {
    let no_metadata = || RecoveryError::NoMetadata(config.data_dir.clone());
    let data_dir = DataDir::new(Arc::new(LocalDisk), &config.data_dir);
    let identity = data_dir.identity(config.node_id)?.ok_or_else(no_metadata)?;
    check_user(&config.data_dir.join("identity.json"))?;
    if let Some(mark) = &identity.snapshot_mark {
        let command = mark.purpose.command();
        return Err(RecoveryError::Refused(format!(
            "the data directory is marked: start the node, or run `{command} --cancel`"
        )));
    }
    let dialer = Dialer::new(open_node_tls(config)?);
    let (wal, recovered) = super::storage::read_wal(config, Options::default())?;
    let (log, state) = (wal.group(METADATA_GROUP), Arc::new(MetadataState::new(known_levels(config))));
    if log.is_quarantined() {
        return Err(RecoveryError::Refused(
            "this node's metadata log is corrupt: add any missing files, or run this on another node"
                .to_owned(),
        ));
    }
    log.state().last.ok_or_else(no_metadata)?;
    let end = restored::replay(&log, recovered.app_states.get(&METADATA_GROUP), state.clone())
        .map_err(StartError::Metadata)?;
    let runtimes = Runtimes::start(config.thread_count(), Resources::blocking_threads())
        .map_err(StartError::Metadata)?;
    let timing = timing(config);
    let liveness = Liveness::new(identity.node_id, timing, &runtimes);
    let (cluster, directory, events) =
        (identity.cluster_id.clone(), identity.directory_id, Arc::new(liveness.clone()));
    let peers = Peers::new(identity.node_id, cluster, directory, dialer, events, &runtimes);
    let (checkpoints, has_lost_writes) = (recovered.app_states, recovered.has_lost_writes);
    let groups = Groups::new(wal.clone(), peers.clone(), liveness.clone(), timing, &runtimes, checkpoints)
        .map_err(StartError::Metadata)?;
    let copy = Copy { config, data_dir, identity, end, has_lost_writes, liveness, peers, groups, runtimes };
    let warning = super::storage::damage_warning(&recovered.corruptions);
    let summary = copy.recover(state.image(), lost, accept_loss).await.map(|summary| warning + &summary);
    copy.groups.stop(METADATA_GROUP).await;
    let closed = wal.close();
    let summary = summary?;
    closed?;
    Ok(summary)
}

/// This node's copy of the metadata.
struct Copy<'c> {
    config: &'c NodeConfig,
    data_dir: DataDir,
    identity: Identity,
    end: LogEnd,
    /// Whether this node's WAL has lost acknowledged writes.
    has_lost_writes: bool,
    liveness: Liveness,
    peers: Peers,
    groups: Groups,
    runtimes: Runtimes,
}

impl Copy<'_> {
    async fn recover(
        &self,
        image: Arc<MetadataImage>,
        lost: &[BrokerId],
        accept_loss: bool,
    ) -> Result<String, RecoveryError> {
        let (me, (term, index)) = (self.identity.node_id, self.end.last);
        let voter_sets: Vec<Vec<Replica>> =
            self.end.voter_sets.iter().map(|set| set.iter().copied().map(replica).collect()).collect();
        let voters: BTreeSet<BrokerId> = voter_sets.iter().flatten().map(|r| r.broker).collect();
        let mut summary = format!(
            "Cluster: {}, in {}\n\
             Node {me} has the metadata up to entry {index} of term {term}: {} nodes, {} topics, {} partitions.\n\
             Voters: {}.\n",
            self.identity.cluster_id,
            self.config.data_dir.display(),
            image.brokers().len(),
            image.topic_count(),
            image.partition_count(),
            listed(&Vec::from_iter(voters))
        );
        let mut outdated = Vec::from_iter(self.has_lost_writes.then_some(me));
        let peers_agree = self.check_peers(&image, lost, &mut outdated).await;
        if !outdated.is_empty() {
            let _ = writeln!(summary, "Nodes that have lost acknowledged writes: {}.", listed(&outdated));
        } else if lost.is_empty() {
            summary += "Start them. If the disks of most of them are permanently lost, specify those nodes with --lost.\n";
            return Ok(summary);
        }
        let directories: BTreeSet<Uuid> =
            lost.iter().filter_map(|id| image.broker(*id)).map(|broker| broker.directory_id).collect();
        let (partitions, metadata_from) = (Vec::new(), Some(me));
        let order = Command::Recover { lost: directories, partitions, metadata_from, now_ms: now_ms() };
        let mut without = MetadataImage::clone(&image);
        without.apply(order.clone())?;
        let renewal = self.renewal(&without);
        let may_go_on = check(me, &voter_sets, (lost, &outdated), &without).and(peers_agree).and_then(|()| {
            renewal
                .iter()
                .try_for_each(|command| without.apply(command.clone()).map(drop))
                .map_err(|e| e.to_string())
        });
        match may_go_on {
            Err(reason) if accept_loss => return Err(RecoveryError::Refused(reason)),
            Err(reason) => {
                let _ = writeln!(summary, "Cannot recover: {reason}.");
                return Ok(summary);
            }
            Ok(()) => {}
        }
        if !accept_loss {
            summary += "Nothing was changed. To continue with this copy and without the lost nodes, add --accept-loss.\n";
            return Ok(summary);
        }
        self.go_on(order, renewal).await?;
        summary += "The metadata was recovered from this copy.";
        if !lost.is_empty() {
            let lost = listed(lost);
            let _ = write!(
                summary,
                " Nodes {lost} were removed from the cluster: never start them with their old data."
            );
        }
        summary += "\nStart this node. Then check the partitions: chronikctl recover\n";
        Ok(summary)
    }

    /// The commands by which this node gives up its replicas of partitions, if it has lost writes.
    fn renewal(&self, image: &MetadataImage) -> Vec<Command> {
        let Identity { node_id: id, directory_id, .. } = self.identity;
        let replaces = self.identity.metadata_replica().incarnation;
        let renew = Command::RenewBroker { id, directory_id, replaces, renewal: Renewal::Partitions };
        // Old levels have no renewal.
        image
            .commands_for_serving_level()
            .into_iter()
            .chain([renew])
            .filter(|_| self.has_lost_writes)
            .collect()
    }

    /// Queries the state of all other nodes. The lost nodes must not respond. All others must, and none may have a newer
    /// copy, because its log would contradict the recovered metadata. Adds all that await a renewal to `outdated`, even
    /// if it fails.
    async fn check_peers(
        &self,
        image: &MetadataImage,
        lost: &[BrokerId],
        outdated: &mut Vec<BrokerId>,
    ) -> Result<(), String> {
        let me = InitialVoter { id: self.identity.node_id, directory_id: self.identity.directory_id };
        let configured = configured_peers(self.config);
        let (mut obstacle, mut copies) = (None, BTreeMap::from([(me.id, self.end.last)]));
        // The commit index is stored lazily, so the image may lack a node that has just registered.
        for (id, peer) in configured.iter().filter(|(id, _)| lost.contains(id) && !image.registered(**id)) {
            let response = hello::query(self.peers.dialer(), &peer.raft, me)
                .await
                .ok()
                .filter(|response| response.node_id == *id);
            if response
                .and_then(|response| response.cluster)
                .is_some_and(|cluster| cluster.id == self.identity.cluster_id)
            {
                obstacle.get_or_insert_with(|| not_lost(*id, &peer.raft));
            }
        }
        for broker in image.brokers().values().filter(|broker| broker.id != me.id) {
            let (id, mut address) = (broker.id, broker.endpoints.raft.to_string());
            let is_it = |response: &Result<PeerStatus, _>| {
                response.as_ref().is_ok_and(|response| response.directory_id == broker.directory_id)
            };
            let mut response = hello::query(self.peers.dialer(), &address, me).await;
            // Without a quorum, a node that has moved cannot have registered its address.
            if let Some(moved) = configured.get(&id).filter(|peer| peer.raft != address && !is_it(&response))
            {
                let there = hello::query(self.peers.dialer(), &moved.raft, me).await;
                if is_it(&there) {
                    (address, response) = (moved.raft.clone(), there);
                }
            }
            // With TLS, a node may be alive and accept connections, but fail to answer because its certificate has expired.
            if let Err(HelloError::NoResponse(what)) = &response
                && self.config.node_tls.is_some()
                && lost.contains(&id)
            {
                obstacle.get_or_insert_with(|| {
                    format!("something answers at {address}, so node {id} may not be lost: {what}")
                });
            }
            let response = response.ok().filter(|response| response.directory_id == broker.directory_id);
            outdated.extend(response.as_ref().filter(|response| response.awaits_renewal).map(|_| id));
            match (response, lost.contains(&id)) {
                (Some(_), true) => obstacle = obstacle.or(Some(not_lost(id, &address))),
                (None, false) => {
                    obstacle = obstacle.or(Some(format!(
                        "node {id} does not answer at {address}, and may have a newer copy: start it, or declare it lost as well"
                    )));
                }
                (Some(response), false) => copies.extend([(id, response.metadata)]),
                (None, true) => {}
            }
        }
        let voters = self.end.voter_sets.iter().flatten().map(|voter| voter.broker()).collect();
        obstacle.map_or_else(|| check_copies(me.id, &copies, outdated, &voters), Err)
    }

    /// Bootstraps the metadata group again, and removes the lost nodes from the cluster.
    async fn go_on(&self, order: Command, renewal: Vec<Command>) -> Result<(), RecoveryError> {
        let Self { config, identity, liveness, peers, groups, .. } = self;
        groups.wal().begin()?;
        let (founders, me) = (founders(config, identity), Some(raft_id(identity.metadata_replica())));
        let (metadata, _) =
            start_metadata(groups, liveness, peers, &founders, identity, known_levels(config), me).await?;
        let stop = CancellationToken::new();
        let elects = self.liveness.clone().run(self.peers.clone(), stop.clone().cancelled_owned());
        let driver = self.runtimes.control().spawn(elects);
        let mut outcome = metadata.propose(order, TIMEOUT).await;
        for command in renewal {
            if outcome.is_ok() {
                outcome = metadata.propose(command, TIMEOUT).await;
            }
        }
        stop.cancel();
        drop(driver.await);
        match outcome {
            Ok(Outcome::BrokerRegistered { incarnation }) => {
                self.data_dir.store(&self.identity.renewed(Renewal::Partitions, incarnation))?;
                Ok(self.groups.wal().clear_lost_writes()?)
            }
            Ok(_) => Ok(()),
            Err(ProposalError::Refused(e)) => Err(e.into()),
            Err(e) => Err(RecoveryError::Silent(e)),
        }
    }
}

fn not_lost(id: BrokerId, address: &str) -> String {
    format!("node {id} answers at {address}, so it is not lost: start the other nodes")
}

/// Checks that the other nodes can follow this node's copy. `copies` has the term and index of each node's last entry.
fn check_copies(
    me: BrokerId,
    copies: &BTreeMap<BrokerId, (u64, u64)>,
    outdated: &[BrokerId],
    voters: &BTreeSet<BrokerId>,
) -> Result<(), String> {
    let is_intact = |id: &BrokerId| !outdated.contains(id);
    let newest = copies.iter().max_by_key(|(id, last)| (**last, is_intact(id), Reverse(**id)));
    let Some((id, last)) = newest else { return Ok(()) };
    // Such a majority may have committed other entries than an intact node, which keeps its log in a recovery.
    let may_have_forked = 2 * voters.iter().filter(|id| !is_intact(id)).count() > voters.len();
    if may_have_forked && !is_intact(id) && copies.keys().any(is_intact) {
        return Err(format!(
            "node {id} has the newest copy but has lost writes, so the nodes may have different histories. Stop all \
             nodes, run `chronik-server mark-restored --accept-loss` on each, and start them; see snapshots.md"
        ));
    }
    if Some(last) > copies.get(&me) {
        return Err(format!(
            "node {id} has a newer copy. If it is serving, start this node. Otherwise start this node, stop node {id}, and run this there"
        ));
    }
    Ok(())
}

/// Checks whether the metadata may continue without the lost nodes and the votes of the outdated ones. `without` is the
/// metadata after the removal of the lost ones.
fn check(
    me: BrokerId,
    voter_sets: &[Vec<Replica>],
    (lost, outdated): (&[BrokerId], &[BrokerId]),
    without: &MetadataImage,
) -> Result<(), String> {
    if lost.contains(&me) {
        return Err(format!("node {me} is this node, so it is not lost"));
    }
    // If this node is the only voter, an earlier recovery bootstrapped the group again and was interrupted.
    let is_alone = voter_sets.iter().flatten().all(|r| r.broker == me);
    let is_left = |r: &&Replica| !without.is_lost_metadata_replica(r) && !outdated.contains(&r.broker);
    if is_alone || voter_sets.iter().any(|set| 2 * set.iter().filter(is_left).count() <= set.len()) {
        return Ok(());
    }
    let left = voter_sets.iter().flatten().filter(is_left);
    let left: BTreeSet<BrokerId> = left.map(|r| r.broker).collect();
    Err(format!("a majority of the metadata voters is left: start nodes {}", listed(&Vec::from_iter(left))))
}

/// Checks that a file of the node belongs to the current user: the node must be able to read the files that the
/// recovery creates. The directory itself may belong to root, as a Kubernetes volume does.
pub(super) fn check_user(file: &Path) -> Result<(), RecoveryError> {
    let owner = std::fs::metadata(file).map(|found| found.uid());
    let is_mine = owner.is_ok_and(|owner| owner == rustix::process::geteuid().as_raw());
    if is_mine {
        return Ok(());
    }
    let reason =
        format!("run this as the user that the node runs as: {} belongs to another user", file.display());
    Err(RecoveryError::Refused(reason))
}

#[cfg(test)]
mod tests {
    use chronik_status::samples::image;

    use super::*;

    fn voters(ids: &[BrokerId]) -> Vec<Replica> {
        ids.iter().map(|id| Replica { broker: *id, incarnation: 1 }).collect()
    }

    /// Whether node 1 may continue without these nodes, of three.
    fn without(sets: &[&[BrokerId]], lost: &[BrokerId]) -> Result<(), String> {
        let mut image = image();
        let directories = lost.iter().map(|id| image.broker(*id).unwrap().directory_id).collect();
        let (partitions, metadata_from) = (Vec::new(), Some(1));
        image.apply(Command::Recover { lost: directories, partitions, metadata_from, now_ms: 0 }).unwrap();
        check(1, &sets.iter().map(|set| voters(set)).collect::<Vec<_>>(), (lost, &[]), &image)
    }

    #[test]
    fn the_metadata_goes_on_without_a_majority_only_if_that_is_lost() {
        assert_eq!(without(&[&[1, 2, 3]], &[2, 3]), Ok(()));
        assert_eq!(without(&[&[1, 2]], &[2]), Ok(()));
        assert!(without(&[&[1, 2, 3]], &[3]).unwrap_err().contains("start nodes 1, 2"));
        assert!(without(&[&[1, 2, 3]], &[1]).unwrap_err().contains("node 1 is this node"));
    }

    #[test]
    fn nodes_that_have_lost_writes_do_not_count_towards_the_majority() {
        let with = |outdated| check(1, &[voters(&[1, 2, 3])], (&[], outdated), &image());
        assert!(with(&[1]).unwrap_err().contains("start nodes 2, 3"));
        assert_eq!((with(&[1, 2]), with(&[2, 3])), (Ok(()), Ok(())));
    }

    #[test]
    fn the_advice_names_the_newest_copy_unless_the_histories_may_have_forked() {
        let advice = |me, indexes: [u64; 3], outdated: &[BrokerId]| {
            let copies = (1..).zip(indexes.map(|index| (1, index))).collect();
            check_copies(me, &copies, outdated, &[1, 2, 3].into()).err()
        };
        assert!(advice(3, [6, 7, 5], &[1]).unwrap().contains("stop node 2,"));
        assert!(advice(3, [6, 7, 5], &[1, 2, 3]).unwrap().contains("stop node 2,"));
        assert_eq!([advice(3, [5, 5, 5], &[1, 2]), advice(2, [6, 7, 5], &[1, 2, 3])], [None, None]);
        for me in 1..=3 {
            assert!(advice(me, [6, 7, 5], &[1, 2]).unwrap().contains("mark-restored"));
        }
    }

    #[test]
    fn while_members_change_a_majority_of_both_sets_decides() {
        assert_eq!(without(&[&[2, 3], &[1, 2, 3]], &[3]), Ok(()), "one of two elects nobody");
        assert!(without(&[&[1, 2], &[1, 2, 3]], &[3]).is_err());
    }

    #[test]
    fn what_was_interrupted_can_be_done_again() {
        assert_eq!(without(&[&[1]], &[2, 3]), Ok(()));
    }
}
