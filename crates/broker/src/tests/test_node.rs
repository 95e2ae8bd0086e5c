//! A node that runs alone in a test, on free ports, with a data directory of its own.

use std::num::NonZeroUsize;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use chronik_config::{Environment, Flags, NodeConfig, load};
use tempfile::TempDir;
use uuid::Uuid;

use crate::{Host, HostName, Node, Running, start};
use chronik_log::{BatchBuilder, Limits, validate_produce};
use chronik_node::base::last_lines::LastLines;
use chronik_node::data::topics::NewTopic;
use chronik_partition::{LivePartition, NewBatch};

/// More than any step of a test takes.
pub(super) const TEST_TIMEOUT: Duration = Duration::from_secs(10);

/// The node and its data directory. Call [`TestNode::stop`] at the end of a test.
pub(super) struct TestNode {
    running: Running,
    config: NodeConfig,
    dir: TempDir,
}

impl TestNode {
    /// Starts a node with the default configuration as changed by `change`.
    pub(super) async fn start(change: impl FnOnce(&mut NodeConfig)) -> Self {
        Self::start_in(Host::real(NonZeroUsize::MIN).unwrap(), change).await
    }

    /// Like `start`, on the given host.
    pub(super) async fn start_in(host: Host, change: impl FnOnce(&mut NodeConfig)) -> Self {
        let dir = tempfile::tempdir().unwrap();
        let flags = Flags { data_dir: Some(dir.path().to_owned()), ..Flags::default() };
        let mut config = load(&flags, &Environment::default()).unwrap();
        let bind = &mut config.bind;
        for address in [&mut bind.kafka, &mut bind.wal, &mut bind.raft].into_iter().chain(&mut bind.admin) {
            address.port = 0;
        }
        config.wal_file_size = 4 << 20;
        config.offsets_topic_partitions = 1;
        change(&mut config);
        Self { running: start(config.clone(), host, LastLines::default()).await.unwrap(), config, dir }
    }

    /// Stops the node, and starts it again on the same data.
    pub(super) async fn restart(self) -> Self {
        self.restart_on(HostName::of_this_host()).await
    }

    /// Like `restart`, on a host of this name.
    pub(super) async fn restart_on(self, name: HostName) -> Self {
        let Self { running, config, dir } = self;
        running.stop().await;
        // Tasks of the stopped node may still hold its closed WAL, and so the lock.
        std::fs::remove_file(config.wal_dir.join("LOCK")).unwrap();
        let host = Host { name, ..Host::real(NonZeroUsize::MIN).unwrap() };
        Self { running: start(config.clone(), host, LastLines::default()).await.unwrap(), config, dir }
    }

    /// Stops a node that runs on this disk, marks the disk as restored, and starts the node again.
    pub(super) async fn roll_back(self, disk: &chronik_wal::disk::MemoryDisk) -> Self {
        let Self { running, config, dir } = self;
        running.stop().await;
        let (disk, purpose) = (disk.kill(), crate::SnapshotUse::Rollback);
        let host = Host::simulated(disk.clone(), 2);
        crate::mark_snapshot(&config, &host, purpose, &[], false, crate::MarkAction::Mark).unwrap();
        let host = Host::simulated(disk.kill(), 3);
        Self { running: start(config.clone(), host, LastLines::default()).await.unwrap(), config, dir }
    }

    pub(super) async fn stop(self) {
        self.running.stop().await;
    }

    pub(super) fn node(&self) -> &Node {
        &self.running.node
    }

    /// Creates a topic of one partition and waits until this node serves it.
    pub(super) async fn topic(&self, name: &str, retention_ms: &str) -> Uuid {
        self.topic_with(name, &[("retention.ms", retention_ms)]).await
    }

    /// Like `topic`, with these settings.
    pub(super) async fn topic_with(&self, name: &str, config: &[(&str, &str)]) -> Uuid {
        let config = config.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect();
        let (name, partitions, replication_factor) = (name.to_owned(), Some(1), Some(1));
        let new = NewTopic { name, partitions, replication_factor, config, ..NewTopic::default() };
        let topic = self.node().topics.create(new, false, TEST_TIMEOUT).await.unwrap().id;
        // The partition has a leader a moment before it is among the node's partitions.
        let found = async {
            while self.find(topic).is_none() {
                tokio::time::sleep(Duration::from_millis(1)).await;
            }
        };
        tokio::time::timeout(TEST_TIMEOUT, found).await.unwrap();
        topic
    }

    pub(super) fn partition(&self, topic: Uuid) -> Arc<LivePartition> {
        self.find(topic).unwrap()
    }

    pub(super) fn find(&self, topic: Uuid) -> Option<Arc<LivePartition>> {
        let image = self.node().context.metadata.image();
        self.node().context.partitions.get(image.topic_by_id(&topic)?.partitions[0].group)
    }

    /// Appends one record.
    pub(super) async fn append(&self, topic: Uuid, timestamp: i64) {
        let bytes = one_record(timestamp);
        let summary = validate_produce(&bytes, &Limits::default()).unwrap();
        let batch = NewBatch { bytes, summary, only_in_term: None, insists: false };
        self.partition(topic).append(batch).await.unwrap().unwrap();
    }
}

/// A batch of one record, large enough to be deleted by itself.
pub(super) fn one_record(timestamp: i64) -> Bytes {
    let mut builder = BatchBuilder::new();
    builder.push(timestamp, None, Some(&vec![b'x'; 64 << 10]));
    builder.finish().unwrap()
}
