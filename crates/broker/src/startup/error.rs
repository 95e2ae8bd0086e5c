//! Why a node did not start.

use std::path::PathBuf;

use chronik_util::HostPort;

use chronik_cluster::identity::IdentityError;
use chronik_cluster::joining::JoinError;
use chronik_metadata::MetadataError;
use chronik_tls::TlsError;
use chronik_wal::WalError;

/// Why a node did not start.
#[derive(Debug, thiserror::Error)]
pub enum StartError {
    /// An address cannot be bound.
    #[error(
        "cannot listen on {address} for {purpose}: {source}; another process may use the port, see `ss -ltnp`"
    )]
    Bind {
        /// The address.
        address: HostPort,
        /// What the port is for.
        purpose: &'static str,
        /// The cause.
        source: std::io::Error,
    },
    /// The data directory cannot be used.
    #[error("{path}: {source}")]
    DataDir {
        /// The directory.
        path: PathBuf,
        /// The cause.
        source: std::io::Error,
    },
    /// The data directory is not this node's.
    #[error(transparent)]
    Identity(#[from] IdentityError),
    /// The WAL cannot be opened.
    #[error(transparent)]
    Wal(#[from] WalError),
    /// The metadata group cannot run.
    #[error("the metadata group cannot start: {0}")]
    Metadata(std::io::Error),
    /// A peer has shown that this node has lost acknowledged writes. Its next start requests a renewal.
    #[error("this node has lost acknowledged writes: {0}")]
    LostWrites(String),
    /// This node's WAL has lost something, perhaps a vote, and the cluster has not given it a new incarnation.
    #[error(
        "the WAL in {wal} is damaged or has lost acknowledged writes (see the errors above), and this node cannot be rebuilt in place: {reason}. If the directory is an incomplete copy, complete it. If other nodes have its data, set {wal} and {data_dir} aside and start with empty directories, so that it joins again; delete the old ones when all partitions are served again. If not, run `chronik-server recover-metadata`"
    )]
    NotRenewed {
        /// Why not.
        reason: String,
        /// The WAL's directory.
        wal: PathBuf,
        /// The data directory.
        data_dir: PathBuf,
    },
    /// The metadata group has stopped.
    #[error("the metadata group has stopped: {0}")]
    MetadataStopped(String),
    /// The metadata contains something that this version does not know.
    #[error("{0}")]
    MetadataLost(String),
    /// The node has found no cluster, or was not admitted.
    #[error(transparent)]
    Join(#[from] JoinError),
    /// A port cannot speak TLS with the files of the configuration.
    #[error("{port}: {source}")]
    Tls {
        /// What is served there.
        port: String,
        /// The cause.
        source: TlsError,
    },
    /// The node was removed from the cluster, or replaced: its data directory is not accepted any more.
    #[error("{0}")]
    Retired(String),
    /// Another process is running as this node.
    #[error("{0}")]
    Duplicate(String),
    /// A rollback cannot repeat a change that the archive records.
    #[error(
        "a revocation or erasure from the archive cannot be repeated: {0}; to continue without them, repeat `chronik-server mark-restored` with --ignore-archive"
    )]
    Revocation(MetadataError),
    /// The cluster rejects this node.
    #[error("the cluster rejected this node: {0}")]
    Refused(MetadataError),
}
