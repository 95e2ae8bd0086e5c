//! The codes of findings, each with its severity, its source, and its visibility to bound callers.
//!
//! The two paragraphs of a code's comment are its meaning and its action in `docs/diagnosis/troubleshooting.md`.
//! `UPDATE=1 cargo test -p chronik-admin-types finding_code` writes that table.

use serde::{Deserialize, Serialize};

use super::{FindingSource, FindingVisibility, Severity};

macro_rules! finding_codes {
    ($($(#[doc = $doc:literal])+ $code:ident: $severity:ident, $source:ident, $visibility:ident;)+) => {
        /// The stable code of a finding.
        #[derive(Debug, Clone, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize, strum::IntoStaticStr)]
        #[serde(rename_all = "snake_case")]
        #[strum(serialize_all = "snake_case")]
        pub enum FindingCode {
            $($(#[doc = $doc])+ $code,)+
            /// A code of another version.
            #[serde(untagged)]
            Unknown(String),
        }

        impl FindingCode {
            /// Every known code, with its comment.
            #[cfg(test)]
            pub(super) const DESCRIBED: &[(Self, &str)] = &[$((Self::$code, concat!($($doc, "\n"),+))),+];

            pub(super) fn row(&self) -> (Severity, FindingSource, FindingVisibility) {
                match self {
                    $(Self::$code => (Severity::$severity, FindingSource::$source, FindingVisibility::$visibility),)+
                    Self::Unknown(_) => (Severity::Warning, FindingSource::NodeReports, FindingVisibility::CodeOnly),
                }
            }
        }
    };
}

finding_codes! {
    /// No metadata quorum; nothing can be created or moved.
    ///
    /// Start nodes, check port 5001, or [recover](disasters.md#a-lost-majority).
    NoMetadataLeader: Critical, Local, Whole;
    /// The responding node [has not started](#a-node-that-does-not-start), and knows nothing else about the
    /// cluster's health.
    ///
    /// Follow the message.
    NodeNotServing: Critical, Local, CodeOnly;
    /// No replica quorum; reads and writes fail.
    ///
    /// Start the nodes in `chronikctl partition list --state leaderless`. If they are lost, run `chronikctl
    /// recover`.
    LeaderlessPartitions: Critical, Local, OwnPartitions;
    /// Below `min.insync.replicas`; acks=all is rejected.
    ///
    /// Start the nodes in `chronikctl partition list --state under-min-isr`.
    UnderMinIsrPartitions: Critical, Local, OwnPartitions;
    /// A partition has a leader, but a majority of its replicas is stalled or cut off from it. Writes wait.
    ///
    /// Repair the nodes that the other findings name.
    BlockedPartitions: Critical, Local, OwnPartitions;
    /// A replica is corrupt, has [lost writes](disasters.md#a-node-that-has-lost-writes) or stopped after an
    /// error.
    ///
    /// Check the disk and log. Repair is automatic if two other replicas are in sync. If the partition has only
    /// two replicas, move the corrupt replica to another node. If it has only one, add replicas with
    /// `chronikctl partition move` before the node restarts, because the node may still have the damaged records in
    /// memory. `chronikctl recover` lists the partitions that have no majority left.
    DamagedReplicas: Critical, NodeReports, Whole;
    /// Replicas hold different records despite valid checksums. This is only a warning if a majority agrees.
    ///
    /// Check disk and memory. If a majority agrees, repair is automatic; otherwise [choose a
    /// copy](disasters.md#replicas-that-differ).
    ReplicasDiffer: Critical, RaftReports, OwnPartitions;
    /// Clients or peers reject a node's certificate.
    ///
    /// [Renew it](../setup/security.md#certificates); no restart needed.
    CertificateExpired: Critical, NodeReports, Whole;
    /// A node has never read the keys for tokens, so every OAUTHBEARER login there fails.
    ///
    /// Check the JWKS URL and the issuer; the finding has the cause. The node retries every 10 s.
    TokenKeysMissing: Critical, NodeReports, CodeOnly;
    /// A restore has reached missing or corrupt records; the partition waits there.
    ///
    /// `chronikctl backup status` names them. [Repair the archive, or accept the
    /// loss](../data/backup.md#if-the-archive-is-incomplete).
    RestoreStopped: Critical, NodeReports, OwnPartitions;
    /// Tiered records are missing from both the object store and the disks; consumers stop at the gap.
    ///
    /// Restore the objects from bucket versions or a copy. For records of the last 30 minutes, try `chronikctl
    /// restore TOPIC --as NAME` at once: a shared object can still have them. Otherwise delete records up to
    /// the gap. `chronikctl backup verify` counts the missing records.
    ArchiveIncomplete: Critical, NodeReports, OwnPartitions;
    /// A node's object store is not [the cluster's archive](../data/backup.md#the-identity-of-the-store).
    /// Backup and retention are paused there.
    ///
    /// Mount the directory, or correct `object_store` and restart. If the wrong store has objects under `log/`,
    /// first copy them into the archive.
    ArchiveSplit: Critical, NodeReports, CodeOnly;
    /// The cluster runs on [other hosts or directories](snapshots.md#other-hosts-or-directories), or
    /// the archive has [another history](snapshots.md#timelines) of it. Backup, tiering and retention wait.
    ///
    /// Run `chronikctl backup resume` as the message names it. In a marked clone, which can stay paused, this
    /// is only information.
    ArchivePaused: Warning, NodeReports, CodeOnly;
    /// The cluster has begun a new timeline in the last week, and keeps the earlier one.
    ///
    /// If no cluster needs it, [abandon it](snapshots.md#delete-an-earlier-timeline).
    ArchiveForked: Info, Local, CodeOnly;
    /// The bucket keeps deleted objects as noncurrent versions.
    ///
    /// Add the [lifecycle rule](../data/backup.md#versioned-buckets). The finding stays, because nodes do not
    /// read the rules.
    ArchiveVersioned: Info, NodeReports, CodeOnly;
    /// A promoted topic has grown at the source of its [link](../setup/migration.md#faults). These records are
    /// not copied.
    ///
    /// Stop the producer. `chronikctl link describe LINK` shows the offsets; send these records again here.
    LinkSourceWritten: Critical, NodeReports, CodeOnly;
    /// Reads of a node's [segment volume](../setup/storage.md#when-a-volume-fails) fail. The node transfers its
    /// leaderships.
    ///
    /// Check the disk and the kernel log. Stop the node before you repair the file system, or [replace the
    /// disk](#a-disk-has-failed).
    VolumeFailed: Critical, Local, CodeOnly;
    /// `segment_dir` is missing, or lacks the node's `WAL_ID`. The node transfers its leaderships.
    ///
    /// Mount the volume again, and delete nothing.
    VolumeUnmounted: Critical, Local, CodeOnly;
    /// Reads of the segment volume have made no progress for 2 s. The node transfers its leaderships.
    ///
    /// Check the disk and the kernel log. The node resumes by itself.
    VolumeStalled: Critical, Local, CodeOnly;
    /// A node with a full disk rejects records. Producers get `KAFKA_STORAGE_ERROR` unless another replica can
    /// lead.
    ///
    /// As for `disk_full`; writes resume automatically.
    RecordsRefused: Critical, NodeReports, Whole;
    /// Free space is below `health.disk_full_percent` (5%).
    ///
    /// Lower retention, delete data, or add capacity.
    DiskFull: Critical, NodeReports, Whole;
    /// A replica is out of sync; normal after restarts.
    ///
    /// If it persists, check `chronikctl partition list --sort lag`, disk and network.
    UnderReplicatedPartitions: Warning, Local, OwnPartitions;
    /// Writes to the segment volume fail or hang, so the WAL volume fills up.
    ///
    /// Check the mount, the permissions and the kernel log.
    VolumeReadOnly: Warning, Local, CodeOnly;
    /// A node has completed no flush for 2 s. It [gives up its
    /// leaderships](../applications/guarantees.md#availability) and leaves the ISRs.
    ///
    /// Check the disk and the kernel log. The node resumes by itself; otherwise [replace the
    /// disk](#a-disk-has-failed).
    DiskStalled: Warning, Local, CodeOnly;
    /// All recent flushes of a node took at least 20 ms, and ten times as long as on most other nodes. It is
    /// [demoted](../nodes/self-repair.md#slow-nodes).
    ///
    /// Check the disk, its IOPS limit and its other users.
    DiskSlow: Warning, Local, CodeOnly;
    /// The commits of a node, and its round trips to all others, are much slower than elsewhere. It is
    /// [demoted](../nodes/self-repair.md#slow-nodes).
    ///
    /// Check its network and its CPU.
    CommitsSlow: Warning, Local, CodeOnly;
    /// A thread of a node has run no task for 10 s. The node gives up its leaderships.
    ///
    /// Check CPU, swap and disk. Save a debug bundle, then restart the node.
    ThreadBlocked: Warning, Local, CodeOnly;
    /// Nodes exchange heartbeats, but a connection to the WAL port gets no response.
    ///
    /// Check the firewall and `advertise.wal` for the connections that the finding lists.
    WalPortUnreachable: Warning, Local, CodeOnly;
    /// Two running nodes exchange no heartbeats. The cut may be in either direction.
    ///
    /// Check the firewall and `advertise.raft`.
    RaftPortUnreachable: Warning, Local, CodeOnly;
    /// A leader stepped down in the last 10 s because it committed nothing, although the disks and connections
    /// work.
    ///
    /// If it recurs, save a debug bundle and drain the node.
    CommitsStuck: Warning, Local, CodeOnly;
    /// Produced batches have waited more than 2 s for a quorum. The node reads no further requests from a
    /// connection with 64 in flight, so producers' buffers fill.
    ///
    /// Compare CPU, commit and fsync latency in `chronikctl node describe ID`, also on the followers, and check
    /// the network between the `wal` ports. Set [quotas](../setup/security.md#quotas) or add nodes.
    NodeOverloaded: Warning, NodeReports, CodeOnly;
    /// A [read replica](../applications/read-replicas.md#read-replicas) is down or catching up. Its consumers
    /// read from the leader.
    ///
    /// Start its node. If the lag grows, raise `replica_move_rate`.
    ReadReplicasBehind: Warning, Local, OwnPartitions;
    /// Backup lag exceeds a minute; retention is paused.
    ///
    /// Check the [object store and its settings](../data/backup.md).
    ArchiveBehind: Warning, NodeReports, CodeOnly;
    /// A link cannot reach or read its source, and keeps trying.
    ///
    /// `chronikctl link describe LINK` shows the cause. Replace credentials with `chronikctl link alter`.
    LinkFailing: Warning, NodeReports, CodeOnly;
    /// The source's log no longer continues the copy, or a restored copy may lack abort markers, so a partition
    /// is [stopped](../setup/migration.md#faults). Or its topic is
    /// [protected only at the source](../data/backup.md#protected-topics).
    ///
    /// Delete the topic here to copy it again, or promote it with `--force`. For a protected topic, secure this cluster or
    /// accept the exposure.
    LinkStopped: Warning, Local, CodeOnly;
    /// The source deleted records before they were copied. The link continues at the source's log start.
    ///
    /// Raise the rate or the source's retention. `chronikctl link resume LINK` clears the finding.
    LinkOvertaken: Warning, Local, CodeOnly;
    /// A linked partition was restored from a backup, which may lack records.
    ///
    /// Run `chronikctl link verify LINK`, which clears the finding if the records are equal.
    LinkRestored: Warning, Local, CodeOnly;
    /// The source may have compacted tombstones or markers before they were copied.
    ///
    /// Run `chronikctl link verify LINK`, which clears the finding if the records are equal.
    LinkUnverified: Warning, Local, CodeOnly;
    /// A link exists; the message has its lag, and what blocks its
    /// [promotion](../setup/migration.md#promotion).
    ///
    /// Delete the link after the migration.
    Link: Info, Local, CodeOnly;
    /// Topics of a deleted link are read-only.
    ///
    /// Promote or delete them.
    LinkDeleted: Info, Local, CodeOnly;
    /// A standby of this cluster was promoted, so this cluster [rejects
    /// producers](../data/backup.md#the-primary-is-fenced).
    ///
    /// Send the clients to the promoted cluster. If this one is to continue instead, run `chronikctl backup
    /// unfence`.
    Fenced: Critical, NodeReports, CodeOnly;
    /// This cluster is a [standby](../data/backup.md#a-standby-in-another-region) and rejects producers.
    ///
    /// Run `chronikctl promote` if the primary is lost. If an error has stopped the standby, this is a warning
    /// that names it.
    Standby: Info, NodeReports, OwnPartitions;
    /// Clients wait while partitions are restored.
    ///
    /// Watch `chronikctl backup status`.
    Restoring: Info, Local, OwnPartitions;
    /// An initial voter of the metadata has never registered. Only info while it runs.
    ///
    /// Start it, or remove it with `chronikctl remove-node`.
    VoterUnregistered: Warning, Local, Whole;
    /// A node has exited because its [WAL volume](../setup/storage.md#when-a-volume-fails) is dead, read-only
    /// or unmounted.
    ///
    /// Delete nothing. Repair the volume, and mount it again or restart the machine. Then start the node. If
    /// the volume is beyond repair, [replace the disk](#a-disk-has-failed).
    WalVolumeFailed: Warning, Local, CodeOnly;
    /// A node is unreachable. If it stays so, [self-repair](../nodes/self-repair.md) rebuilds its replicas.
    ///
    /// Start the node, [replace its disk](#a-disk-has-failed), or [replace the
    /// node](../nodes/removing-nodes.md#replace-a-dead-node).
    NodeDown: Warning, Local, Whole;
    /// A node has joined, but does not serve clients yet.
    ///
    /// If it persists, check the node's log.
    NodeStarting: Warning, NodeReports, CodeOnly;
    /// A live node sent no report within 1 s, so its disks, certificates and groups are unchecked.
    ///
    /// If it persists, check the node's CPU and network.
    NodeNotReporting: Warning, NodeReports, Whole;
    /// A background task, such as the controller or retention, has failed at least three times in a row, for
    /// more than a minute. The node keeps retrying it.
    ///
    /// The finding names the task and its last error. Remove that cause.
    TaskFailing: Warning, NodeReports, CodeOnly;
    /// A background task, such as retention, archiving or repair, has waited 15 minutes for one step of its
    /// work. Or a task that should be quick has not finished within an hour.
    ///
    /// Check the node's disks and the object store. If they respond, run `chronikctl debug bundle`, restart the
    /// node, and report the bug.
    TaskHung: Warning, NodeReports, CodeOnly;
    /// An internal check has failed on a node in the last hour. The node continues, and its log has the
    /// details.
    ///
    /// Report it, with the output of `chronikctl debug bundle`.
    InvariantViolated: Warning, NodeReports, Whole;
    /// A node has met a bug in the last hour. The affected request failed, or the affected task was restarted.
    ///
    /// Report it, with the output of `chronikctl debug bundle`.
    NodePanicked: Warning, NodeReports, Whole;
    /// The named nodes set a [cluster-wide setting](../reference/configuration.md#cluster-wide-settings) to
    /// another value than the one in force, have weaker listeners, or still apply their value from before an
    /// upgrade.
    ///
    /// Finish the rolling restart, or set the same value on every node.
    PolicyDiffers: Warning, Local, CodeOnly;
    /// No node sets a cluster-wide setting any more. Its default would delete data, end backups or weaken
    /// security, so the previous value stays.
    ///
    /// Set it again, or confirm with `chronikctl config unset NAME`.
    PolicyUnconfirmed: Warning, Local, CodeOnly;
    /// A node has a listener without the required login, which stays closed. It is only a warning if the node
    /// cannot use the cluster's object store. It gets no leaderships.
    ///
    /// Correct its configuration and restart it. To allow anonymous clients, run `chronikctl config unset
    /// required_logins`.
    PolicyUnmet: Critical, Local, CodeOnly;
    /// A node lacks a listener that another has. That listener's clients cannot use its leaders and
    /// coordinators.
    ///
    /// Configure the listener on every node, and restart.
    ListenerMissing: Warning, Local, CodeOnly;
    /// The last refresh of the keys for tokens failed. The known keys stay in use.
    ///
    /// As for `token_keys_missing`.
    TokenKeysStale: Warning, NodeReports, CodeOnly;
    /// A served certificate is not valid yet, or renewed files were rejected and the old certificate stays in
    /// use.
    ///
    /// Check the clock, or [convert the file](../reference/security.md#certificate-and-key-formats).
    CertificateUnusable: Warning, NodeReports, CodeOnly;
    /// A group has had unread records for a minute without advancing, and its consumer [hangs, is evicted,
    /// crashes or has stopped committing](clients.md#consumers-that-do-not-advance). Paused partitions are not
    /// reported.
    ///
    /// `chronikctl why group GROUP` names the consumer and the cause.
    StuckGroups: Warning, GroupLags, OwnGroups;
    /// Unread records have waited for a minute in a partition that no member is assigned, as after a batch job
    /// or with manual assignment. Each node reports up to 100 stuck and inactive groups.
    ///
    /// Start the consumers, or delete the group.
    InactiveGroups: Info, GroupLags, OwnGroups;
    /// A [share group](../applications/share-groups.md) gets no new records from a partition, because its
    /// window of deliverable offsets is full. The oldest record in that window has been unfinished for a
    /// minute.
    ///
    /// `chronikctl group describe GROUP` names the record's holder. Repair it, or run `chronikctl group skip`.
    ShareWindowBlocked: Warning, GroupLags, OwnGroups;
    /// A share group's [dead letters](../applications/share-groups.md#dead-letters) cannot be written. Their
    /// records stay unfinished.
    ///
    /// Follow the remedy in the finding; usually the topic is missing or has not opted in.
    DeadLettersFailing: Warning, GroupLags, OwnGroups;
    /// A share group's [dead-letter topic](../applications/share-groups.md#dead-letters) is missing or
    /// compacted, has not opted in, lacks the prefix, or has a `max.message.bytes` below 1,024.
    ///
    /// Apply the remedy in the finding before the first letter is due.
    DeadLetterTopicUnusable: Info, GroupLags, OwnGroups;
    /// No principal's [rights](../applications/share-groups.md#rights-and-quotas) cover a share group's dead
    /// letters. `chronikctl doctor` lists the groups.
    ///
    /// Set the group's `errors.deadletterqueue.topic.name` again as a principal that has the rights, or delete
    /// it.
    DeadLettersUncovered: Info, GroupLags, OwnGroups;
    /// A share group has discarded records within the last day.
    ///
    /// Run `chronikctl group discarded GROUP`, and `chronikctl group redeliver GROUP` once they can be
    /// processed.
    ShareRecordsDiscarded: Info, GroupLags, OwnGroups;
    /// A transaction has blocked `read_committed` consumers for over 5 minutes under the current leader.
    ///
    /// Run `chronikctl transaction list --topic TOPIC`. If the transaction is `open`, check its producer, wait
    /// for the timeout or run `chronikctl transaction abort ID`. Otherwise it is waiting for a leader or
    /// coordinator: see the other findings.
    LongTransactions: Warning, NodeReports, OwnPartitions;
    /// Retention will soon delete records that a group has not read.
    ///
    /// Check `chronikctl group describe GROUP`. Start the group's consumers, raise `retention.ms` or delete the
    /// group.
    UnreadRecordsExpire: Warning, GroupLags, OwnGroups;
    /// An [unsupported request](../applications/compatibility.md#what-is-not-served) closed a connection in the
    /// last five minutes.
    ///
    /// Upgrade the client or raise its configured Kafka version.
    UnsupportedRequests: Warning, NodeReports, CodeOnly;
    /// A new offset was rejected at the [memory limit](../reference/limits.md) in the last five minutes.
    /// Existing offsets can still be committed.
    ///
    /// Delete unused groups or add memory.
    OffsetMemoryFull: Warning, NodeReports, Whole;
    /// A [capacity](../reference/limits.md#capacities) is used up, or has rejected or delayed a client in the
    /// last 20 s.
    ///
    /// Apply the remedy in the message.
    LimitReached: Warning, NodeReports, CodeOnly;
    /// At least 70% of a capacity is used.
    ///
    /// Apply the remedy in the message before clients are affected.
    LimitNear: Info, NodeReports, CodeOnly;
    /// An operation is waiting.
    ///
    /// `chronikctl operation show ID`
    OperationBlocked: Warning, NodeReports, CodeOnly;
    /// A certificate expires within 14 days.
    ///
    /// [Renew it](../setup/security.md#certificates).
    CertificateExpiring: Warning, NodeReports, Whole;
    /// Free space is below `health.disk_low_percent` (15%).
    ///
    /// As for `disk_full`.
    DiskLow: Warning, NodeReports, Whole;
    /// A disk [will be full](#the-forecast-of-a-full-disk) within six hours, allowing for retention. The finding
    /// names the topics that grow most, or says that other files do.
    ///
    /// Shorten the retention of these topics, limit their producers, remove the other files, or add capacity.
    DiskFilling: Warning, NodeReports, CodeOnly;
    /// Most clocks are over a day behind a time that the cluster has reached.
    ///
    /// Correct the clocks, or [confirm the date](../data/retention.md#clocks-that-go-far-back).
    ClocksBehind: Warning, NodeReports, Whole;
    /// A node's clock differs by over 2 s from most others. If some clocks are far behind (`clocks_behind`),
    /// the comparison is with the remaining ones. Retention and log timestamps follow [the
    /// majority](../data/retention.md#wrong-clocks).
    ///
    /// Synchronise the clock.
    ClockSkew: Warning, NodeReports, Whole;
    /// Metadata was recovered from one node this past week; changes may be lost.
    ///
    /// Verify topics, settings and keys.
    RecoveredMetadata: Info, Local, Whole;
    /// Partitions were recovered without a majority this past week; records may be lost.
    ///
    /// `chronikctl partition describe` shows the source and offset.
    RecoveredPartitions: Info, Local, OwnPartitions;
    /// Recovered partitions are not yet compared with the transaction coordinators' logs.
    ///
    /// Keep transactional applications stopped. If it persists, recover or delete the partitions without a
    /// leader.
    TransactionsUnchecked: Warning, Local, OwnPartitions;
    /// A recovery or rollback may have split transactions of these producers. Their transactional ids are held.
    ///
    /// [Compare their output with their input](../applications/transactions.md#incomplete-transactions), and
    /// run `chronikctl transaction acknowledge`.
    IncompleteTransactions: Warning, Local, OwnPartitions;
    /// The markers are deleted that would show whether a recovery has split transactions of these producers.
    ///
    /// The same. Their ids are not held.
    TransactionsUnverified: Warning, Local, OwnPartitions;
    /// The transactions in `incomplete_transactions` have advanced group offsets, so lost output is not
    /// produced again.
    ///
    /// Stop the applications, and [run the listed
    /// commands](../applications/transactions.md#incomplete-transactions) once.
    OffsetsAheadOfOutput: Warning, Local, OwnPartitions;
    /// A partition is led outside its topic's
    /// [`leader.preferred.racks`](../nodes/rack-traffic.md#preferred-leader-racks).
    ///
    /// Run `chronikctl rebalance`, or correct the setting.
    LeaderRacksUnmet: Info, Local, OwnPartitions;
    /// A topic's `read.replica.racks` names a rack without nodes.
    ///
    /// Correct the setting, or add a node with that `broker.rack`.
    ReadRackEmpty: Info, Local, OwnPartitions;
    /// A partition or the metadata has more voters in one [rack](../setup/racks.md) than necessary.
    ///
    /// Start the nodes of the other racks, and run `chronikctl rebalance`.
    RackToleranceReduced: Info, Local, CodeOnly;
    /// No placement survives the loss of any rack.
    ///
    /// Choose another [layout](../setup/racks.md#choosing-a-layout).
    TooFewRacks: Info, Local, CodeOnly;
    /// A partition becomes unavailable if any one of its replicas fails.
    ///
    /// Use three replicas, and a lower `min.insync.replicas`.
    NoFaultTolerance: Info, Local, OwnPartitions;
    /// An [automatic repair](../nodes/self-repair.md) starts when its countdown ends.
    ///
    /// Nothing. To prevent it, run `chronikctl config set auto_repair=false`.
    RepairScheduled: Info, NodeReports, Whole;
    /// An automatic repair is in progress.
    ///
    /// Nothing. Raise `replica_move_rate` to speed up its moves.
    RepairRunning: Info, NodeReports, Whole;
    /// An automatic repair is off, unsafe or impossible. A warning once it is overdue.
    ///
    /// Remove the [cause](../nodes/self-repair.md#a-missing-node) that the message names.
    RepairWaiting: Info, NodeReports, Whole;
    /// Nodes run different versions.
    ///
    /// [Finish the upgrade](../nodes/upgrade.md).
    VersionMismatch: Info, Local, Whole;
    /// Another service or node responds at a node's address, or the node hangs.
    ///
    /// For a joining node, run `chronikctl remove-node ID`, then add it with the correct address.
    WrongAnswer: Info, Local, CodeOnly;
    /// In the last ten minutes, the members [rejected a
    /// node](../reference/security.md#joining-and-changing-addresses), or let it
    /// [wait](disasters.md#a-node-with-an-empty-data-directory).
    ///
    /// Run the command that the finding names, or stop that node.
    JoinRejected: Info, NodeReports, CodeOnly;
    /// A node has bootstrapped a cluster of its own, although another cluster counts it as a member.
    ///
    /// See [a first node with a new disk](disasters.md#a-first-node-with-a-new-disk).
    SecondCluster: Critical, NodeReports, CodeOnly;
    /// Ports are exposed without TLS or authentication.
    ///
    /// [Secure them](../setup/security.md#securing-a-cluster) or set `insecure = true`.
    OpenPorts: Info, NodeReports, CodeOnly;
    /// The node was started with `--dev`, so it keeps one copy of each record, perhaps in a temporary directory.
    ///
    /// [Create a cluster](../setup/deployment.md) for data that matters.
    DevelopmentNode: Info, NodeReports, Whole;
    /// A node is excluded from leadership.
    ///
    /// Run `chronikctl node undrain ID` after maintenance.
    NodeDrained: Info, Local, Whole;
    /// Records have waited for more than 30 minutes to be [sorted](../setup/storage.md#sorting), so replays of
    /// them are slow. Producers are unaffected.
    ///
    /// After an upgrade, wait. Raise `disk_bytes_per_second` if the disk is faster than that. Otherwise add
    /// disk speed, free space or nodes, or set `sort_after_ms=0`.
    SortingLags: Info, NodeReports, Whole;
    /// Groups or transactions would have no working coordinator.
    CoordinatorsUnavailable: Critical, CanStop, CodeOnly;
    /// Replicas are being moved to or from the node.
    MovingPartitions: Warning, CanStop, CodeOnly;
    /// A running operation may need the node.
    OperationRunning: Warning, CanStop, CodeOnly;
    /// Another node is stalled or cut off, or has a closed listener.
    NodeImpaired: Warning, CanStop, CodeOnly;
    /// The segment volume of another node is full or does not work.
    VolumeImpaired: Warning, CanStop, CodeOnly;
    /// Another node does not respond, or is starting.
    NodeSilent: Warning, CanStop, CodeOnly;
}
