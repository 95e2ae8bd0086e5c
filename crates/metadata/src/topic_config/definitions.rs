//! The table of settings: names, types, values, defaults, documentation. They are those of Kafka 4.4, and one of Chronik's own.
//!
//! Must never: be out of name order, or reject a value that an older build accepted, because topics may have
//! it.

use super::kinds::{Accepts, Definition};

pub(super) const MIN_INSYNC_REPLICAS: &str = "min.insync.replicas";
pub(crate) const MAX_MESSAGE_BYTES: &str = "max.message.bytes";
pub(super) const MAX_RECORD_BYTES: &str = "max.decompressed.message.bytes";
/// The setting with which a topic accepts the dead letters of share groups.
pub const DEAD_LETTERS_ENABLE: &str = "errors.deadletterqueue.group.enable";
pub(crate) const MAX_TIMESTAMP_AHEAD: &str = "message.timestamp.after.max.ms";
pub(super) const MAX_TIMESTAMP_BEHIND: &str = "message.timestamp.before.max.ms";
pub(crate) const TIMESTAMP_TYPE: &str = "message.timestamp.type";
pub(crate) const COMPRESSION_TYPE: &str = "compression.type";
pub(super) const GZIP_LEVEL: &str = "compression.gzip.level";
pub(super) const ZSTD_LEVEL: &str = "compression.zstd.level";
pub(super) const RETENTION_MS: &str = "retention.ms";
pub(crate) const RETENTION_BYTES: &str = "retention.bytes";
/// Whether old records of a topic are in the object store alone (KIP-405).
pub const REMOTE_STORAGE_ENABLE: &str = "remote.storage.enable";
/// The racks in which the partitions of a topic have read replicas.
pub const READ_REPLICA_RACKS: &str = "read.replica.racks";
/// The racks that a topic prefers for its leaders.
pub const LEADER_RACKS: &str = "leader.preferred.racks";
pub(super) const REMOTE_COPY_DISABLE: &str = "remote.log.copy.disable";
pub(crate) const LOCAL_RETENTION_MS: &str = "local.retention.ms";
pub(crate) const LOCAL_RETENTION_BYTES: &str = "local.retention.bytes";
pub(crate) const CLEANUP_POLICY: &str = "cleanup.policy";
pub(super) const DELETE_RETENTION_MS: &str = "delete.retention.ms";
pub(super) const MAX_COMPACTION_LAG_MS: &str = "max.compaction.lag.ms";
pub(super) const MIN_CLEANABLE_DIRTY_RATIO: &str = "min.cleanable.dirty.ratio";
pub(super) const MIN_COMPACTION_LAG_MS: &str = "min.compaction.lag.ms";
pub(super) const SEGMENT_BYTES: &str = "segment.bytes";
pub(super) const SEGMENT_MS: &str = "segment.ms";

pub(super) const DELETE: &str = "delete";
/// The value of `compression.type` that leaves batches as they come.
pub(crate) const PRODUCER: &str = "producer";
/// The value of `message.timestamp.type` that leaves timestamps as they come.
pub(crate) const CREATE_TIME: &str = "CreateTime";
pub(super) const LOG_APPEND_TIME: &str = "LogAppendTime";

const I32_MAX: i64 = i32::MAX as i64;
const FROM_0: Accepts = Accepts::Number { min: 0, max: i64::MAX };
const FROM_1: Accepts = Accepts::Number { min: 1, max: i64::MAX };
const UNLIMITED_OR_MORE: Accepts = Accepts::Number { min: -1, max: i64::MAX };
const LOCAL_RETENTION_RANGE: Accepts = Accepts::Number { min: -2, max: i64::MAX };
const UNLIMITED: &str = "9223372036854775807";

const ON_FILES: &str =
    "Accepted and without effect: it tunes Kafka's segment files, which Chronik does not have.";
const ON_FLUSHING: &str =
    "Accepted and without effect: every record is on the disks of a quorum before it is acknowledged.";
pub(super) const ON_THROTTLING: &str =
    "Accepted and without effect: each node's replica_move_rate throttles replicas that catch up.";
const ON_COPYING: &str = "Accepted and without effect: records are copied to the object store within seconds, regardless of volume.";

/// The topic settings of Kafka, in the order of their names.
pub(super) const DEFINITIONS: [Definition; 37] = [
    Definition::list(CLEANUP_POLICY, Accepts::Policies, DELETE)
        .of_brokers("log.cleanup.policy")
        .doc("The retention policy: delete removes the oldest records, compact removes records whose key has a newer \
               record. Both may be set. If empty, no records are removed."),
    Definition::int(GZIP_LEVEL, Accepts::Level { min: 1, max: 9 }, "-1")
        .of_brokers(GZIP_LEVEL)
        .doc("With compression.type=gzip: the compression level, 1 to 9; -1 selects the default, 6."),
    Definition::int("compression.lz4.level", Accepts::Number { min: 1, max: 17 }, "9")
        .of_brokers("compression.lz4.level")
        .without_effect("Accepted and without effect: lz4 always uses its fastest level."),
    Definition::string(COMPRESSION_TYPE, Accepts::OneOf(&["uncompressed", "zstd", "lz4", "snappy", "gzip", PRODUCER]), PRODUCER)
        .of_brokers(COMPRESSION_TYPE)
        .doc("How batches are stored: as the producer compressed them (producer), or recompressed by the leader \
               if the producer used another codec."),
    Definition::int(ZSTD_LEVEL, Accepts::Number { min: -131_072, max: 22 }, "3")
        .of_brokers(ZSTD_LEVEL)
        .doc("With compression.type=zstd: the compression level."),
    Definition::long(DELETE_RETENTION_MS, FROM_0, "86400000")
        .of_brokers("log.cleaner.delete.retention.ms")
        .on_compacted("On compacted topics: how long a tombstone is retained after it is first compacted, in ms."),
    Definition::boolean(DEAD_LETTERS_ENABLE)
        .doc("Whether share groups may write their dead letters to the topic."),
    Definition::long("file.delete.delay.ms", FROM_0, "60000")
        .of_brokers("log.segment.delete.delay.ms")
        .without_effect(ON_FILES),
    Definition::long("flush.messages", FROM_1, UNLIMITED)
        .of_brokers("log.flush.interval.messages")
        .without_effect(ON_FLUSHING),
    Definition::long("flush.ms", FROM_0, UNLIMITED)
        .of_brokers_if_set("log.flush.interval.ms")
        .without_effect(ON_FLUSHING),
    Definition::list("follower.replication.throttled.replicas", Accepts::Replicas, "").without_effect(ON_THROTTLING),
    Definition::int("index.interval.bytes", Accepts::Number { min: 0, max: I32_MAX }, "4096")
        .of_brokers("log.index.interval.bytes")
        .without_effect(ON_FILES),
    Definition::list("leader.replication.throttled.replicas", Accepts::Replicas, "").without_effect(ON_THROTTLING),
    Definition::long(LOCAL_RETENTION_BYTES, LOCAL_RETENTION_RANGE, "-2")
        .of_brokers("log.local.retention.bytes")
        .doc("With remote.storage.enable: the bytes per partition kept on local disk; -1: no size limit; \
               -2: same as retention.bytes."),
    Definition::long(LOCAL_RETENTION_MS, LOCAL_RETENTION_RANGE, "-2")
        .of_brokers("log.local.retention.ms")
        .doc("With remote.storage.enable: how long records are kept on local disk, in ms; -1: no time limit; \
               -2: same as retention.ms."),
    Definition::long(MAX_COMPACTION_LAG_MS, FROM_1, UNLIMITED)
        .of_brokers("log.cleaner.max.compaction.lag.ms")
        .on_compacted("On compacted topics: the maximum time in ms before a superseded record is removed."),
    Definition::int(MAX_RECORD_BYTES, Accepts::Number { min: 1, max: 2_147_483_639 }, "2147483639")
        .of_brokers(MAX_RECORD_BYTES)
        .doc("The largest record in a compressed batch, in bytes after decompression."),
    Definition::int(MAX_MESSAGE_BYTES, Accepts::Number { min: 0, max: I32_MAX }, "1048588")
        .of_brokers("message.max.bytes")
        .doc("The largest record batch that is accepted, in bytes, after compression. A value above 64 MiB acts as 64 MiB."),
    Definition::long(MAX_TIMESTAMP_AHEAD, FROM_0, "3600000")
        .of_brokers("log.message.timestamp.after.max.ms")
        .doc("How far a record's timestamp may be ahead of the leader's clock, in ms. Time-based retention \
               cannot delete past a record with a future timestamp."),
    Definition::long(MAX_TIMESTAMP_BEHIND, FROM_0, UNLIMITED)
        .of_brokers("log.message.timestamp.before.max.ms")
        .doc("How far a record's timestamp may be behind the leader's clock, in ms."),
    Definition::string(TIMESTAMP_TYPE, Accepts::OneOf(&[CREATE_TIME, LOG_APPEND_TIME]), CREATE_TIME)
        .of_brokers("log.message.timestamp.type")
        .doc("Whether record timestamps are set by the producer (CreateTime) or by the leader (LogAppendTime)."),
    Definition::double(MIN_CLEANABLE_DIRTY_RATIO, Accepts::Ratio, "0.5")
        .of_brokers("log.cleaner.min.cleanable.ratio")
        .on_compacted("On compacted topics: the minimum uncompacted fraction of a partition that triggers compaction."),
    Definition::long(MIN_COMPACTION_LAG_MS, FROM_0, "0")
        .of_brokers("log.cleaner.min.compaction.lag.ms")
        .on_compacted("On compacted topics: the minimum time in ms that a record stays uncompacted."),
    Definition::int(MIN_INSYNC_REPLICAS, Accepts::Number { min: 1, max: I32_MAX }, "1")
        .of_brokers(MIN_INSYNC_REPLICAS)
        .doc("How many replicas must be in sync for a produce with acks=all to be accepted. More than the replication \
               factor counts as the replication factor."),
    Definition::boolean("preallocate").of_brokers("log.preallocate").without_effect(ON_FILES),
    Definition::long("remote.copy.lag.bytes", UNLIMITED_OR_MORE, "-1")
        .of_brokers("log.remote.copy.lag.bytes")
        .without_effect(ON_COPYING),
    Definition::long("remote.copy.lag.ms", UNLIMITED_OR_MORE, "0")
        .of_brokers("log.remote.copy.lag.ms")
        .without_effect(ON_COPYING),
    Definition::boolean(REMOTE_COPY_DISABLE)
        .doc("With remote.storage.enable: records leave the brokers' disks only by retention.ms and retention.bytes. \
               They are still archived."),
    Definition::boolean("remote.log.delete.on.disable")
        .without_effect("Accepted and without effect: remote-only records stay readable until retention.ms or \
                         retention.bytes deletes them, even after remote.storage.enable is turned off."),
    Definition::boolean(REMOTE_STORAGE_ENABLE)
        .doc("Enables tiered storage: old records are kept only in the object store and stay readable. \
               local.retention.ms and local.retention.bytes limit what stays on local disk."),
    Definition::long(RETENTION_BYTES, Accepts::Number { min: i64::MIN, max: i64::MAX }, "-1")
        .of_brokers("log.retention.bytes")
        .doc("The size in bytes above which a partition's oldest records are deleted; -1: no size limit. \
               Records are deleted in steps of 64 KiB or about a thousandth of the partition, whichever is more."),
    Definition::long(RETENTION_MS, UNLIMITED_OR_MORE, "604800000")
        .of_brokers("log.retention.ms")
        .doc("The age in ms, by the records' timestamps, at which records are deleted; -1: no time limit. \
               Records may stay longer by segment.ms or a tenth of this time, whichever is less."),
    // Kafka takes no less than 1 MiB today. Older versions did, and so do we.
    Definition::int(SEGMENT_BYTES, Accepts::Number { min: 14, max: I32_MAX }, "1073741824")
        .of_brokers("log.segment.bytes")
        .on_compacted("On compacted topics: the newest records are compacted once they reach this many bytes. Without \
                       effect on others: there are no segment files."),
    Definition::int("segment.index.bytes", Accepts::Number { min: 4, max: I32_MAX }, "10485760")
        .of_brokers("log.index.size.max.bytes")
        .without_effect(ON_FILES),
    Definition::long("segment.jitter.ms", FROM_0, "0").of_brokers_if_set("log.roll.jitter.ms").without_effect(ON_FILES),
    Definition::long(SEGMENT_MS, FROM_1, "604800000")
        .of_brokers_if_set("log.roll.ms")
        .doc("The longest time in ms that records wait for newer ones before they can be compacted, archived in a \
               segment, or deleted after their expiry."),
    Definition::boolean("unclean.leader.election.enable")
        .of_brokers("unclean.leader.election.enable")
        .only_false("a replica that lacks acknowledged records is never elected; use 'false'")
        .doc("Whether a replica that lacks acknowledged records may lead: never."),
];

/// The settings that Kafka lacks. They are described only where they are set, because tools copy settings to Kafka.
pub(super) const EXTENSIONS: [Definition; 2] = [
    Definition::list(LEADER_RACKS, Accepts::Racks, "")
        .doc("The racks in which the partitions are led while a replica there can lead. All are equally preferred."),
    Definition::list(READ_REPLICA_RACKS, Accepts::Racks, "")
        .doc("The racks in which each partition gets a read replica, which serves consumers there and neither votes nor leads."),
];

/// Returns the definition of a setting; `None` if there is no such setting.
pub(super) fn definition(name: &str) -> Option<&'static Definition> {
    let found = DEFINITIONS.binary_search_by_key(&name, |definition| definition.name);
    found.map_or_else(|_| EXTENSIONS.iter().find(|own| own.name == name), |index| DEFINITIONS.get(index))
}
