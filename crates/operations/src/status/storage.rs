//! What this node's WAL holds on disk, and what keeps it there.

use std::sync::Arc;

use chronik_admin_types::{PinnedBy, StorageFile, StorageFileKind, StorageReport};
use chronik_util::blocking;

use super::StatusService;
use chronik_kafka::backend::{HeldReplica, LogDir};
use chronik_metadata::MetadataImage;
use chronik_node::base::errors::{ServiceError, stopping};
use chronik_raft::{GroupId, METADATA_GROUP};
use chronik_wal::{FileKind, FileSpace};

/// The name of the metadata group where topics are listed, as in Kafka.
const METADATA_TOPIC: &str = "__cluster_metadata";

impl StatusService {
    /// Reports the size of this node's WAL files, and how much of them is live.
    pub async fn storage(&self) -> Result<StorageReport, ServiceError> {
        let wal = self.context.groups.wal().clone();
        let image = self.context.metadata.image();
        // This asks every group: it must not block a thread of the runtime.
        let space = blocking::run(move || wal.space()).await.ok_or_else(stopping)?;
        Ok(StorageReport {
            node_id: self.context.id(),
            disk_bytes: space.disk_bytes,
            live_bytes: space.live_bytes,
            unsorted_bytes: self.context.groups.wal().sort_backlog().map(|backlog| backlog.bytes),
            files: space.files.iter().map(|file| storage_file(&image, file)).collect(),
        })
    }

    /// The disk space that this node's replicas take.
    pub async fn log_dir(&self) -> LogDir {
        let path = self.context.config.data_dir.clone();
        let wal = self.context.groups.wal().clone();
        let space = blocking::run(move || wal.disk_space().ok()).await.flatten();
        let signed = |bytes: u64| i64::try_from(bytes).unwrap_or(i64::MAX);
        let (total_bytes, usable_bytes) =
            space.map_or((-1, -1), |space| (signed(space.total), signed(space.free)));
        let (image, partitions) = (self.context.metadata.image(), self.context.partitions.all());
        let held = move |p: &Arc<chronik_partition::LivePartition>| {
            let topic = image.topic_by_id(&p.topic())?;
            let group = p.group()?;
            let state = group.log().state();
            let size = group.log().bytes(state.first_index()..state.next_index());
            Some(HeldReplica {
                topic: topic.name.clone(),
                partition: p.index(),
                bytes: size as i64,
                // A follower knows the high watermark only up to the end of its own log, so it cannot tell its lag.
                lag: 0,
            })
        };
        // Sizes may have to be read from the disk.
        let replicas = blocking::run(move || partitions.iter().filter_map(held).collect());
        let mut replicas: Vec<HeldReplica> = replicas.await.unwrap_or_default();
        replicas.sort_by(|a, b| (&a.topic, a.partition).cmp(&(&b.topic, b.partition)));
        LogDir {
            path: std::path::absolute(&path).unwrap_or(path).display().to_string(),
            total_bytes,
            usable_bytes,
            replicas,
        }
    }
}

fn storage_file(image: &MetadataImage, file: &FileSpace) -> StorageFile {
    StorageFile {
        file: file.path.file_name().unwrap_or_default().to_string_lossy().into_owned(),
        kind: match file.kind {
            FileKind::Wal => StorageFileKind::Wal,
            FileKind::Segment => StorageFileKind::Segment,
        },
        bytes: file.bytes_on_disk,
        live_bytes: file.live_bytes,
        pinned_by: file.pinned_by.iter().map(|(group, bytes)| pinned_by(image, *group, *bytes)).collect(),
    }
}

fn pinned_by(image: &MetadataImage, group: GroupId, bytes: u64) -> PinnedBy {
    let (topic, partition) = match image.partition(group) {
        Some((topic, index, _)) => (topic.name.clone(), index),
        None if group == METADATA_GROUP => (METADATA_TOPIC.to_owned(), 0),
        None => (format!("(removed group {group})"), 0),
    };
    PinnedBy { topic, partition, bytes }
}
