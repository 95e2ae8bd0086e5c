//! The step of a start that opens the data directory, with the identity of its node, and the WAL.

use std::collections::HashMap;
use std::fmt::Write as _;

use bytes::Bytes;
use chronik_config::{NodeConfig, settings};
use tokio_util::task::AbortOnDropHandle;
use tracing::{error, warn};
use uuid::Uuid;

use super::{Host, StartError};
use chronik_cluster::identity::{DataDir, Identity};
use chronik_raft::{GroupId, METADATA_GROUP};
use chronik_wal::{Corruption, Options, Recovered, Wal, WalError};

/// How many damaged places a command lists.
const MAX_LISTED: usize = 20;

/// What is on this node's disk.
pub(super) struct Storage {
    pub(super) wal: Wal,
    /// The state of each group's application at the newest checkpoint.
    pub(super) checkpoints: HashMap<GroupId, Bytes>,
    /// See [`Recovered::has_lost_writes`](chronik_wal::Recovered::has_lost_writes).
    pub(super) has_lost_writes: bool,
    /// The identity of this node; `None` if it has not been in a cluster yet.
    pub(super) identity: Option<Identity>,
    pub(super) data_dir: DataDir,
    pub(super) directory_id: Uuid,
}

impl Storage {
    /// Opens the data directory and the WAL, and creates their directories if needed. Logs what the WAL has lost.
    ///
    /// The WAL of a member is only read. It [begins](Wal::begin) once the node may continue with it.
    pub(super) fn open(config: &NodeConfig, host: &Host) -> Result<Self, StartError> {
        let disk = &host.wal.disk;
        for path in [&config.data_dir, &config.wal_dir] {
            disk.create_dir(path).map_err(|source| StartError::DataDir { path: path.clone(), source })?;
        }
        let data_dir = DataDir::new(disk.clone(), &config.data_dir);
        let known = data_dir.identity(config.node_id)?;
        data_dir.check_not_copy(known.as_ref())?;
        let (wal, recovered) = read_wal(config, host.wal.clone())?;
        for damage in &recovered.corruptions {
            let consequence = if damage.groups.is_empty() {
                ""
            } else {
                "; this node does not serve the affected groups. If the directory is an incomplete copy, stop the node and add the missing files"
            };
            error!("WAL corruption: {damage:?}{consequence}");
        }
        if let Some(torn) = &recovered.torn_tail {
            warn!(
                file = %torn.file.display(),
                offset = torn.offset,
                "WAL: an unfinished write was cut off the end of the newest file; there is no sign that it had been acknowledged"
            );
        }

        let log = wal.group(METADATA_GROUP);
        let wal_is_empty = log.state().last.is_none() && !log.is_quarantined();
        // A node without an identity would delete the logs of partitions too.
        let wal_is_empty = wal_is_empty && (known.is_some() || wal.groups() == [METADATA_GROUP]);
        let has_lost_writes = recovered.has_lost_writes && known.is_some();
        if !has_lost_writes {
            data_dir.check_wal(&config.wal_dir, known.as_ref(), wal_is_empty)?;
        }
        if known.is_none() {
            wal.begin()?;
            // A node that has not joined has acknowledged nothing.
            wal.clear_lost_writes()?;
        }
        let directory_id = data_dir.id(known.as_ref(), &*host.new_id)?;
        Ok(Self {
            wal,
            checkpoints: recovered.app_states,
            has_lost_writes,
            identity: known,
            data_dir,
            directory_id,
        })
    }
}

/// [Reads](Wal::read) the configured WAL. `options` has what the configuration does not decide.
pub(super) fn read_wal(config: &NodeConfig, options: Options) -> Result<(Wal, Recovered), WalError> {
    let timing = super::member::timing(config);
    let options = Options {
        file_size: config.wal_file_size,
        leader_cache_bytes: config.get(&settings::LEADER_CACHE_BYTES),
        segment_dir: config.get(&settings::SEGMENT_DIR).map(Into::into),
        stall_timeout: timing.progress_timeout(),
        fault_report_delay: timing.fault_report_delay(),
        ..options
    };
    Wal::read(&config.wal_dir, options)
}

/// The warning of a command that continues from a damaged WAL; empty if the WAL is intact.
pub(super) fn damage_warning(corruptions: &[Corruption]) -> String {
    if corruptions.is_empty() {
        return String::new();
    }
    let mut text = "Warning: the WAL is incomplete or damaged.\n".to_owned();
    for Corruption { file, what, .. } in corruptions.iter().take(MAX_LISTED) {
        let _ = writeln!(text, "  {}: {what}", file.display());
    }
    if corruptions.len() > MAX_LISTED {
        let _ = writeln!(text, "  and {} more", corruptions.len() - MAX_LISTED);
    }
    text + "If this is an incomplete copy, complete it before the recovery. Afterwards the records that only\n\
            these files have may be lost permanently.\n"
}

/// Does the work of a WAL without threads of its own on the current runtime, until the handle is dropped. After its work it rests
/// for as long as the host says.
pub(super) fn work(wal: Wal, host: &Host) -> AbortOnDropHandle<()> {
    let (rest, is_disk_ready) = (host.rest.clone(), host.is_disk_ready.clone());
    AbortOnDropHandle::new(tokio::spawn(async move {
        loop {
            while is_disk_ready(&wal) && wal.step() {}
            tokio::time::sleep(rest()).await;
        }
    }))
}
