//! The metadata of a cluster whose disks were all restored from snapshots, in a rollback or as a clone.
//!
//! Every replica may have forgotten votes and acknowledgements, so every broker is [renewed](crate::Renewal), and
//! every partition awaits a [`Command::Recover`](crate::Command::Recover). The change is no command: its result
//! replaces the metadata log, so that no node of a clone ever applies an entry with the original's addresses.

use std::collections::BTreeMap;
use std::sync::Arc;

use chronik_util::VersionRange;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::level::TIMELINE_LEVEL;
use crate::link::Link;
use crate::timelines::Fork;
use crate::{BrokerId, Command, Endpoints, MetadataError, MetadataImage, Partition, Renewal, Replica};

/// The most producer ids that are skipped at random, so that two rollbacks to the same snapshots use different ones.
const MAX_RANDOM_SKIP: u64 = 1 << 42;

/// A broker whose data directory the operator has marked as restored.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RestoredBroker {
    /// Its id.
    pub id: BrokerId,
    /// Its data directory.
    pub directory_id: Uuid,
    /// The random id of the mark.
    pub mark: Uuid,
    /// Its present addresses.
    pub endpoints: Endpoints,
    /// The feature levels that its present software knows.
    pub levels: VersionRange,
    /// Whether its mark declines the revocations and erasures that the archive records.
    #[serde(default)]
    pub ignores_archive: bool,
}

/// The latest recovery from snapshots.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SnapshotRecovery {
    /// Replicas with a lower incarnation are from before the recovery.
    first_incarnation: u32,
    /// The incarnations that the brokers got, by their marks.
    incarnations: BTreeMap<Uuid, u32>,
}

impl SnapshotRecovery {
    /// The incarnation of the broker that took part with this mark.
    pub fn incarnation(&self, mark: &Uuid) -> Option<u32> {
        self.incarnations.get(mark).copied()
    }

    /// Whether the replica's log is from a snapshot.
    pub(super) fn includes(&self, replica: crate::Replica) -> bool {
        replica.incarnation < self.first_incarnation
    }
}

impl MetadataImage {
    /// The latest recovery from snapshots, if there was one.
    pub fn snapshot_recovery(&self) -> Option<&SnapshotRecovery> {
        self.snapshot_recovery.as_deref()
    }

    /// Whether the partition's logs were restored from snapshots, and none of them has been chosen yet.
    pub fn awaits_snapshot_recovery(&self, partition: &Partition) -> bool {
        self.snapshot_recovery().is_some() && partition.founders.iter().all(|it| self.is_from_snapshot(it))
    }

    /// Whether the partition awaits its recovery from snapshots, or its other replicas after that.
    pub fn is_recovering_from_snapshots(&self, partition: &Partition) -> bool {
        let recovery = partition.recovery.as_ref().filter(|recovery| !recovery.is_over);
        self.awaits_snapshot_recovery(partition) || recovery.is_some_and(|it| self.is_from_snapshot(&it.copy))
    }

    /// Whether the replica is from before the latest recovery from snapshots.
    pub fn is_from_snapshot(&self, replica: &Replica) -> bool {
        self.snapshot_recovery().is_some_and(|recovery| recovery.includes(*replica))
    }

    /// Like [`Self::following`], but `None` while the clone of a standby is paused. It resumes with its archiving.
    pub fn actively_following(&self) -> Option<&str> {
        self.following().filter(|_| self.timelines.fork() != Some(Fork::Clone))
    }

    /// Returns the metadata with which the `restored` brokers continue; all others are removed. This image is the copy
    /// on `source`, which is one of them. A clone gets `clone_id` as its cluster id.
    ///
    /// # Errors
    /// One of the brokers is not registered, or runs software that is too old.
    pub fn recover_snapshots(
        &self,
        source: &RestoredBroker,
        restored: &[RestoredBroker],
        clone_id: Option<String>,
        now_ms: i64,
    ) -> Result<Self, MetadataError> {
        let mut image = self.clone();
        let directories = self.brokers.values().map(|broker| broker.directory_id);
        let lost = directories.filter(|id| restored.iter().all(|it| it.directory_id != *id)).collect();
        for RestoredBroker { id, endpoints, levels, .. } in restored {
            if let Some(broker) = Arc::make_mut(&mut image.brokers).get_mut(id) {
                (broker.endpoints, broker.levels) = (endpoints.clone(), *levels);
                // Each broker announces them again.
                broker.listeners.clear();
            }
        }
        image.apply(Command::Recover {
            lost,
            partitions: Vec::new(),
            metadata_from: Some(source.id),
            now_ms,
        })?;
        image.apply(Command::RaiseLevel { level: TIMELINE_LEVEL })?;
        match clone_id {
            Some(cluster_id) => image.become_clone(cluster_id),
            None => image.timelines.note_rollback(),
        }
        let skipped = source.mark.as_u64_pair().1 % MAX_RANDOM_SKIP;
        image.next_producer_id = image.next_producer_id.saturating_add_unsigned(skipped);

        let (first_incarnation, mut incarnations) = (image.next_incarnation, BTreeMap::new());
        for &RestoredBroker { id, directory_id, mark, .. } in restored {
            let replaces = image.broker(id).map_or(0, |broker| broker.metadata_replica().incarnation);
            image.apply(Command::RenewBroker { id, directory_id, replaces, renewal: Renewal::All })?;
            // The renewal does this only from a later feature level on.
            image.reopen_erasures(id);
            incarnations.extend(image.broker(id).map(|broker| (mark, broker.incarnation)));
        }
        image.snapshot_recovery = Some(Arc::new(SnapshotRecovery { first_incarnation, incarnations }));
        Ok(image)
    }

    fn become_clone(&mut self, cluster_id: String) {
        if let Some(original) = self.cluster_id.replace(cluster_id) {
            self.timelines.note_clone(original);
        }
        // Nodes connect to the invited ones, which are the original's.
        self.invited = Arc::default();
        // The nodes draw a new first key when they register.
        (self.admin_key, self.keys) = (None, Arc::default());
        for link in Arc::make_mut(&mut self.links).by_id.values_mut() {
            let Link { is_paused, connection, .. } = Arc::make_mut(link);
            *is_paused = true;
            (connection.identity, connection.login, connection.credentials) = (None, None, None);
        }
    }
}
