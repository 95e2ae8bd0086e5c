//! The identity of a data directory.
//!
//! `directory.json` holds the directory's own id, generated once, before the node talks to any other.
//! `identity.json` names the cluster, the node id, the incarnation and the initial voters. A directory
//! without `identity.json` is fresh, and [`super::joining`] finds out where it belongs.
//! `peers.json` has the [positions](chronik_raft::transport::positions) of the other nodes.
//! `clock.json` has the [lower bound of time](super::time_bound). `copy.json` marks a directory that was started while
//! its original was running.
//!
//! All files end with a checksum: a flipped bit in an id would make this node another one. Files of older builds have none.
//!
//! Must never: let a data directory serve a cluster or a node id other than its own.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::checksummed;
use super::snapshots::SnapshotMark;
use super::time_bound::TimeBound;
use chronik_metadata::{FIRST_INCARNATION, FIRST_LEVEL, Level, Renewal, Replica};
use chronik_raft::transport::hello::{Cluster, InitialVoter};
use chronik_raft::transport::positions::PeerPosition;
use chronik_wal::disk::Disk;

/// The content of `identity.json`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Identity {
    /// The cluster that this directory belongs to.
    pub cluster_id: String,
    /// The broker id that it belongs to.
    pub node_id: i32,
    /// The broker's incarnation.
    pub incarnation: u32,
    /// The incarnation of its metadata replica, if a renewal has made that another one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub metadata_incarnation: Option<u32>,
    /// The directory's own id, generated when the directory was first used.
    pub directory_id: Uuid,
    /// Whether the cluster has committed this node's registration. From then on, the node's WAL cannot be empty.
    #[serde(default)]
    pub registered: bool,
    /// The first voters of the metadata group. Empty if written by a build that knew no other nodes than
    /// initial voters.
    #[serde(default)]
    pub founders: Vec<InitialVoter>,
    /// The feature level that the initial voters agreed on. From then on the metadata says which one is in
    /// force.
    #[serde(default = "first_level")]
    pub founding_level: Level,
    /// Present from the operator's command until the node continues from its snapshot.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub snapshot_mark: Option<SnapshotMark>,
}

fn first_level() -> Level {
    FIRST_LEVEL
}

impl Identity {
    /// This node's replica of the metadata.
    pub fn metadata_replica(&self) -> Replica {
        Replica { broker: self.node_id, incarnation: self.metadata_incarnation.unwrap_or(self.incarnation) }
    }

    /// The identity after a renewal that has allocated the incarnation `new`.
    #[must_use]
    pub fn renewed(&self, renewal: Renewal, new: u32) -> Self {
        let (incarnation, metadata_incarnation) =
            renewal.incarnations((self.incarnation, self.metadata_incarnation), new);
        // A new replica of the metadata begins with an empty log.
        let registered = self.registered && renewal == Renewal::Partitions;
        Self { incarnation, metadata_incarnation, registered, ..self.clone() }
    }

    /// Whether this directory is one of the first voters of the metadata group, which initialise the group. Any other
    /// node comes to the group with an empty log, and is added by the group's leader.
    pub fn is_initial_voter(&self) -> bool {
        let me = InitialVoter { id: self.node_id, directory_id: self.directory_id };
        self.metadata_replica().incarnation == FIRST_INCARNATION
            && (self.founders.is_empty() || self.founders.contains(&me))
    }

    /// Returns the cluster as this node describes it to others.
    pub fn cluster(&self) -> Cluster {
        let formed = self.registered || !self.is_initial_voter();
        let (id, founders, founding_level) =
            (self.cluster_id.clone(), self.founders.clone(), self.founding_level);
        Cluster { id, founders, formed, founding_level }
    }
}

/// The content of `directory.json`.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Directory {
    directory_id: Uuid,
}

/// The content of `peers.json`.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct PeerPositions {
    positions: BTreeMap<i32, PeerPosition>,
}

/// Why a node may not start on its data directory.
#[derive(Debug, thiserror::Error)]
pub enum IdentityError {
    /// The file cannot be read or written.
    #[error("{path}: {source}")]
    Io {
        /// The file.
        path: PathBuf,
        /// Why.
        source: io::Error,
    },
    /// The file is damaged.
    #[error(
        "{path} is damaged: {reason}; restore it from a copy. Otherwise set the data directory aside, start with an empty one, and keep the old one until all partitions are available"
    )]
    Damaged {
        /// The file.
        path: PathBuf,
        /// What is wrong with it.
        reason: String,
    },
    /// The directory belongs to another node.
    #[error(
        "{path} belongs to node {found}, but this is node {configured}: set data_dir to this node's own directory"
    )]
    OtherNode {
        /// The file.
        path: PathBuf,
        /// The node that the directory belongs to.
        found: i32,
        /// The configured id.
        configured: i32,
    },
    /// An earlier start has shown that the directory is a copy.
    #[error(
        "this data directory is a copy: at an earlier start, its node was running at another address. For a clone of the cluster, run `chronik-server mark-cloned`. To move the node, stop the original, copy its directory again, and delete {path}"
    )]
    Copy {
        /// The file that marks it.
        path: PathBuf,
    },
    /// The WAL that belongs to this identity is gone.
    #[error(
        "{path} says that node {node} is a member of its cluster, but the WAL in {wal} is empty: mount its volume, or restore the WAL. Only if it is permanently lost, set the data directory aside and start with an empty one, so that the node rejoins and copies its data from the other nodes"
    )]
    WalLost {
        /// The identity file.
        path: PathBuf,
        /// This node.
        node: i32,
        /// The WAL's directory.
        wal: PathBuf,
    },
    /// The identity that belongs to the WAL is gone.
    #[error(
        "the WAL in {wal} belongs to a member of a cluster, but {path} is missing: mount its volume, or restore it from a copy. Only if it is permanently lost and other nodes have the data, set the WAL's directory aside, so that the node rejoins and copies its data from them. Keep the WAL until all partitions are available"
    )]
    IdentityLost {
        /// The identity file.
        path: PathBuf,
        /// The WAL's directory.
        wal: PathBuf,
    },
}

const FILE: &str = "identity.json";
const DIRECTORY_FILE: &str = "directory.json";
const PEERS_FILE: &str = "peers.json";
const CLOCK_FILE: &str = "clock.json";
const COPY_FILE: &str = "copy.json";

/// The data directory of a node, on the disk that the node runs on.
#[derive(Clone, Debug)]
pub struct DataDir {
    disk: Arc<dyn Disk>,
    path: PathBuf,
}

impl DataDir {
    /// The directory at `path` on that disk.
    pub fn new(disk: Arc<dyn Disk>, path: &Path) -> Self {
        Self { disk, path: path.to_owned() }
    }

    /// Reads the directory's identity; `None` for a fresh directory.
    pub fn identity(&self, node_id: i32) -> Result<Option<Identity>, IdentityError> {
        match self.read::<Identity>(FILE)? {
            Some(Identity { node_id: found, .. }) if found != node_id => {
                Err(IdentityError::OtherNode { path: self.path.join(FILE), found, configured: node_id })
            }
            identity => Ok(identity),
        }
    }

    /// Stores the identity durably.
    pub fn store(&self, identity: &Identity) -> Result<(), IdentityError> {
        self.write(FILE, identity)
    }

    /// Reads the stored positions of the other nodes.
    pub fn peer_positions(&self) -> Result<BTreeMap<i32, PeerPosition>, IdentityError> {
        Ok(self.read::<PeerPositions>(PEERS_FILE)?.map_or_default(|stored| stored.positions))
    }

    /// Stores the positions of the other nodes durably.
    pub fn store_peer_positions(&self, positions: BTreeMap<i32, PeerPosition>) -> Result<(), IdentityError> {
        self.write(PEERS_FILE, &PeerPositions { positions })
    }

    /// Reads the stored lower bound of time.
    pub fn time_bound(&self) -> Result<TimeBound, IdentityError> {
        Ok(self.read(CLOCK_FILE)?.unwrap_or_default())
    }

    /// Stores the lower bound of time durably.
    pub fn store_time_bound(&self, bound: TimeBound) -> Result<(), IdentityError> {
        self.write(CLOCK_FILE, &bound)
    }

    /// Records that another directory is in use under this identity.
    pub fn mark_as_copy(&self, identity: &Identity) -> Result<(), IdentityError> {
        self.write(COPY_FILE, identity)
    }

    /// Rejects a directory that was [marked](Self::mark_as_copy), unless its identity has changed since. A supervisor
    /// restarts a copy again and again, so that it would otherwise run as soon as the original stops.
    pub fn check_not_copy(&self, identity: Option<&Identity>) -> Result<(), IdentityError> {
        match self.read::<Identity>(COPY_FILE)? {
            Some(marked) if Some(&marked) == identity => {
                Err(IdentityError::Copy { path: self.path.join(COPY_FILE) })
            }
            _ => Ok(()),
        }
    }

    /// Returns the id of the directory: from its identity if it has one, else from `directory.json`. If there is
    /// neither, `generate` gives a new id, which is stored durably, so that a node that dies while it looks for its cluster
    /// does not come back as another one.
    pub fn id(
        &self,
        identity: Option<&Identity>,
        generate: impl FnOnce() -> Uuid,
    ) -> Result<Uuid, IdentityError> {
        if let Some(identity) = identity {
            return Ok(identity.directory_id);
        }
        if let Some(Directory { directory_id }) = self.read(DIRECTORY_FILE)? {
            return Ok(directory_id);
        }
        let directory_id = generate();
        self.write(DIRECTORY_FILE, &Directory { directory_id })?;
        Ok(directory_id)
    }

    /// Rejects a directory that has lost its WAL (the votes and acknowledgements in it must not be given
    /// twice), or a WAL that has lost its identity (its log must not continue under another Raft id).
    pub fn check_wal(
        &self,
        wal: &Path,
        identity: Option<&Identity>,
        wal_is_empty: bool,
    ) -> Result<(), IdentityError> {
        let (path, wal) = (self.path.join(FILE), wal.to_owned());
        match identity {
            Some(Identity { registered: true, node_id, .. }) if wal_is_empty => {
                Err(IdentityError::WalLost { path, node: *node_id, wal })
            }
            None if !wal_is_empty => Err(IdentityError::IdentityLost { path, wal }),
            _ => Ok(()),
        }
    }

    fn read<T: DeserializeOwned>(&self, name: &str) -> Result<Option<T>, IdentityError> {
        let path = self.path.join(name);
        let content = self.disk.read_file(&path);
        let Some(text) = content.map_err(|source| IdentityError::Io { path: path.clone(), source })? else {
            return Ok(None);
        };
        checksummed::decode(&text).map(Some).map_err(|e| damaged(&path, e))
    }

    fn write(&self, name: &str, content: &impl Serialize) -> Result<(), IdentityError> {
        let path = self.path.join(name);
        let text = checksummed::encode(content).map_err(|e| damaged(&path, e))?;
        self.disk.replace_file(&path, &text).map_err(|source| IdentityError::Io { path, source })
    }
}

fn damaged(path: &Path, reason: impl ToString) -> IdentityError {
    IdentityError::Damaged { path: path.to_owned(), reason: reason.to_string() }
}

#[cfg(test)]
mod tests {
    use chronik_wal::disk::MemoryDisk;

    use super::*;

    fn data_dir() -> DataDir {
        let (disk, path) = (MemoryDisk::default(), Path::new("/data"));
        disk.create_dir(path).unwrap();
        DataDir::new(Arc::new(disk), path)
    }

    fn identity() -> Identity {
        Identity {
            cluster_id: "c".into(),
            node_id: 2,
            incarnation: FIRST_INCARNATION,
            metadata_incarnation: None,
            snapshot_mark: None,
            directory_id: Uuid::from_u128(2),
            registered: true,
            founders: [1, 2, 3].map(founder).into(),
            founding_level: FIRST_LEVEL,
        }
    }

    fn founder(id: i32) -> InitialVoter {
        InitialVoter { id, directory_id: Uuid::from_u128(id as u128) }
    }

    #[test]
    fn an_identity_survives_a_restart() {
        let dir = data_dir();
        assert_eq!(dir.identity(2).unwrap(), None);
        dir.store(&identity()).unwrap();
        assert_eq!(dir.identity(2).unwrap(), Some(identity()));
    }

    #[test]
    fn a_directory_generates_its_id_once() {
        let dir = data_dir();
        let drawn = dir.id(None, Uuid::new_v4).unwrap();
        assert_eq!(dir.id(None, Uuid::new_v4).unwrap(), drawn);
        assert_ne!(data_dir().id(None, Uuid::new_v4).unwrap(), drawn);
        assert_eq!(dir.id(Some(&identity()), Uuid::new_v4).unwrap(), identity().directory_id);
    }

    #[test]
    fn the_identity_of_the_first_build_is_an_initial_voters() {
        let dir = data_dir();
        let text = r#"{"cluster_id": "c", "node_id": 2, "incarnation": 1, "registered": true,
            "directory_id": "00000000-0000-0000-0000-000000000002"}"#;
        dir.disk.replace_file(&dir.path.join(FILE), text.as_bytes()).unwrap();
        let old = dir.identity(2).unwrap().unwrap();
        assert_eq!(old, Identity { founders: Vec::new(), ..identity() });
        assert!(old.is_initial_voter() && old.cluster().formed);
    }

    #[test]
    fn an_initial_voter_is_known_by_its_directory_and_a_joined_node_by_its_incarnation() {
        assert!(identity().is_initial_voter());
        let other_directory = Identity { directory_id: Uuid::from_u128(7), ..identity() };
        assert!(!other_directory.is_initial_voter());
        let joined_a_cluster_of_the_first_build =
            Identity { incarnation: 2, founders: Vec::new(), ..identity() };
        assert!(!joined_a_cluster_of_the_first_build.is_initial_voter());
    }

    #[test]
    fn a_cluster_is_formed_for_an_initial_voter_that_is_registered_and_for_all_that_joined() {
        let formed = |identity: Identity| identity.cluster().formed;
        assert!(formed(identity()));
        assert!(!formed(Identity { registered: false, ..identity() }));
        assert!(formed(Identity { registered: false, incarnation: 2, ..identity() }));
    }

    #[test]
    fn a_wal_and_an_identity_are_lost_together_or_not_at_all() {
        let check = |identity: Option<Identity>, wal_is_empty| {
            data_dir().check_wal(Path::new("w"), identity.as_ref(), wal_is_empty)
        };
        let unregistered = Identity { registered: false, ..identity() };
        assert!(matches!(check(Some(identity()), true), Err(IdentityError::WalLost { node: 2, .. })));
        assert!(matches!(check(None, false), Err(IdentityError::IdentityLost { .. })));
        check(Some(identity()), false).unwrap();
        check(None, true).unwrap();
        // It died on its first start, before it had taken part in anything.
        check(Some(unregistered), true).unwrap();
    }

    #[test]
    fn a_directory_serves_only_its_own_node() {
        let dir = data_dir();
        dir.store(&identity()).unwrap();
        assert!(matches!(dir.identity(3), Err(IdentityError::OtherNode { found: 2, configured: 3, .. })));
    }

    #[test]
    fn no_flipped_bit_makes_a_node_another_one() {
        let dir = data_dir();
        dir.store(&identity()).unwrap();
        let (path, id) = (dir.path.join(FILE), identity().node_id);
        let sound = dir.disk.read_file(&path).unwrap().unwrap();
        for bit in 0..sound.len() * 8 {
            let mut text = sound.clone();
            text[bit / 8] ^= 1 << (bit % 8);
            dir.disk.replace_file(&path, &text).unwrap();
            let read = dir.identity(id);
            assert!(matches!(read, Err(IdentityError::Damaged { .. })), "{}", String::from_utf8_lossy(&text));
        }
    }

    #[test]
    fn a_damaged_identity_is_named_and_not_replaced() {
        let dir = data_dir();
        for file in [FILE, DIRECTORY_FILE] {
            dir.disk.replace_file(&dir.path.join(file), b"{\"cluster_id\":").unwrap();
        }
        let named = |file: &str, e| matches!(e, IdentityError::Damaged { path, .. } if path.ends_with(file));
        assert!(named(FILE, dir.identity(2).unwrap_err()));
        assert!(named(DIRECTORY_FILE, dir.id(None, Uuid::new_v4).unwrap_err()));
    }
}
