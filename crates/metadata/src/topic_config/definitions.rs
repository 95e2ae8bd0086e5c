//! The table of settings: names, types, values, defaults, documentation. They are those of Kafka 4.4.
//!
//! Must never: be ordered otherwise than by name, or refuse a value that an older build has accepted. Topics have it.

use super::kinds::{Accepts, Definition};

pub(super) const MIN_INSYNC_REPLICAS: &str = "min.insync.replicas";
pub(crate) const MAX_MESSAGE_BYTES: &str = "max.message.bytes";
pub(super) const MAX_RECORD_BYTES: &str = "max.decompressed.message.bytes";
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
const AS_A_WHOLE_OR_MORE: Accepts = Accepts::Number { min: -2, max: i64::MAX };
const WITHOUT_END: &str = "9223372036854775807";

const ON_FILES: &str =
    "Accepted and without effect: it tunes the segment files of a Kafka broker, and this one has none.";
const ON_FLUSHING: &str =
    "Accepted and without effect: every record is on the disks of a quorum before it is acknowledged.";
pub(super) const ON_THROTTLING: &str = "Accepted and without effect: replicas that catch up are sent no more than replica_move_rate of each node.";
const ON_COPYING: &str = "Accepted and without effect: records are copied to the object store within seconds, whatever their number.";

/// Every setting of a topic, in the order of their names.
pub(super) const DEFINITIONS: [Definition; 37] = [
    Definition::list(CLEANUP_POLICY, Accepts::Policies, DELETE)
        .of_brokers("log.cleanup.policy")
        .says("How old records go: the oldest first (delete), those whose key has a newer record (compact), or both. \
               Empty: none go."),
    Definition::int(GZIP_LEVEL, Accepts::Level { min: 1, max: 9 }, "-1")
        .of_brokers(GZIP_LEVEL)
        .says("With compression.type=gzip: how hard to compress, from 1 to 9; -1: as usual, which is 6."),
    Definition::int("compression.lz4.level", Accepts::Number { min: 1, max: 17 }, "9")
        .of_brokers("compression.lz4.level")
        .without_effect("Accepted and without effect: lz4 always compresses at its fastest."),
    Definition::string(COMPRESSION_TYPE, Accepts::OneOf(&["uncompressed", "zstd", "lz4", "snappy", "gzip", PRODUCER]), PRODUCER)
        .of_brokers(COMPRESSION_TYPE)
        .says("How batches are stored: as the producer compressed them (producer), or compressed anew by the leader \
               if the producer has chosen another way."),
    Definition::int(ZSTD_LEVEL, Accepts::Number { min: -131_072, max: 22 }, "3")
        .of_brokers(ZSTD_LEVEL)
        .says("With compression.type=zstd: how hard to compress."),
    Definition::long(DELETE_RETENTION_MS, FROM_0, "86400000")
        .of_brokers("log.cleaner.delete.retention.ms")
        .on_compacted("On compacted topics: how long a deletion stays visible after it was first cleaned, in ms."),
    Definition::boolean("errors.deadletterqueue.group.enable")
        .without_effect("Accepted and without effect: there are no share groups, whose undeliverable records it is about."),
    Definition::long("file.delete.delay.ms", FROM_0, "60000")
        .of_brokers("log.segment.delete.delay.ms")
        .without_effect(ON_FILES),
    Definition::long("flush.messages", FROM_1, WITHOUT_END)
        .of_brokers("log.flush.interval.messages")
        .without_effect(ON_FLUSHING),
    Definition::long("flush.ms", FROM_0, WITHOUT_END)
        .of_brokers_if_set("log.flush.interval.ms")
        .without_effect(ON_FLUSHING),
    Definition::list("follower.replication.throttled.replicas", Accepts::Replicas, "").without_effect(ON_THROTTLING),
    Definition::int("index.interval.bytes", Accepts::Number { min: 0, max: I32_MAX }, "4096")
        .of_brokers("log.index.interval.bytes")
        .without_effect(ON_FILES),
    Definition::list("leader.replication.throttled.replicas", Accepts::Replicas, "").without_effect(ON_THROTTLING),
    Definition::long(LOCAL_RETENTION_BYTES, AS_A_WHOLE_OR_MORE, "-2")
        .of_brokers("log.local.retention.bytes")
        .says("With remote.storage.enable: the bytes of a partition that stay on the brokers' disks; -1: size sends \
               nothing away; -2: as retention.bytes."),
    Definition::long(LOCAL_RETENTION_MS, AS_A_WHOLE_OR_MORE, "-2")
        .of_brokers("log.local.retention.ms")
        .says("With remote.storage.enable: the age in ms from which on records need not be on the brokers' disks; \
               -1: age sends nothing away; -2: as retention.ms."),
    Definition::long(MAX_COMPACTION_LAG_MS, FROM_1, WITHOUT_END)
        .of_brokers("log.cleaner.max.compaction.lag.ms")
        .on_compacted("On compacted topics: a record that a newer one replaces is gone after this time, in ms."),
    Definition::int(MAX_RECORD_BYTES, Accepts::Number { min: 1, max: 2_147_483_639 }, "2147483639")
        .of_brokers(MAX_RECORD_BYTES)
        .says("The largest record in a compressed batch, in bytes after decompression."),
    Definition::int(MAX_MESSAGE_BYTES, Accepts::Number { min: 0, max: I32_MAX }, "1048588")
        .of_brokers("message.max.bytes")
        .says("The largest record batch that is accepted, in bytes, after compression. A value above 64 MiB acts as 64 MiB."),
    Definition::long(MAX_TIMESTAMP_AHEAD, FROM_0, "3600000")
        .of_brokers("log.message.timestamp.after.max.ms")
        .says("How far a record's timestamp may be ahead of the leader's clock, in ms. Age deletes nothing that is \
               behind a record of the future."),
    Definition::long(MAX_TIMESTAMP_BEHIND, FROM_0, WITHOUT_END)
        .of_brokers("log.message.timestamp.before.max.ms")
        .says("How far a record's timestamp may be behind the leader's clock, in ms."),
    Definition::string(TIMESTAMP_TYPE, Accepts::OneOf(&[CREATE_TIME, LOG_APPEND_TIME]), CREATE_TIME)
        .of_brokers("log.message.timestamp.type")
        .says("Whose clock stamps the records: the producer's (CreateTime) or the leader's (LogAppendTime)."),
    Definition::double(MIN_CLEANABLE_DIRTY_RATIO, Accepts::Ratio, "0.5")
        .of_brokers("log.cleaner.min.cleanable.ratio")
        .on_compacted("On compacted topics: the part of a partition that must be new since it was last cleaned."),
    Definition::long(MIN_COMPACTION_LAG_MS, FROM_0, "0")
        .of_brokers("log.cleaner.min.compaction.lag.ms")
        .on_compacted("On compacted topics: how long every record stays, in ms."),
    Definition::int(MIN_INSYNC_REPLICAS, Accepts::Number { min: 1, max: I32_MAX }, "1")
        .of_brokers(MIN_INSYNC_REPLICAS)
        .says("How many replicas must be in sync for a produce with acks=all to be accepted. More than the replication \
               factor counts as the replication factor."),
    Definition::boolean("preallocate").of_brokers("log.preallocate").without_effect(ON_FILES),
    Definition::long("remote.copy.lag.bytes", UNLIMITED_OR_MORE, "-1")
        .of_brokers("log.remote.copy.lag.bytes")
        .without_effect(ON_COPYING),
    Definition::long("remote.copy.lag.ms", UNLIMITED_OR_MORE, "0")
        .of_brokers("log.remote.copy.lag.ms")
        .without_effect(ON_COPYING),
    Definition::boolean(REMOTE_COPY_DISABLE)
        .says("With remote.storage.enable: records leave the brokers' disks only by retention.ms and retention.bytes. \
               The archive gets them all the same."),
    Definition::boolean("remote.log.delete.on.disable")
        .without_effect("Accepted and without effect: what is in the object store alone stays readable until \
                         retention.ms or retention.bytes delete it, also without remote.storage.enable."),
    Definition::boolean(REMOTE_STORAGE_ENABLE)
        .says("Whether old records are in the object store alone, from which consumers get them as before. What stays \
               on the brokers' disks, local.retention.ms and local.retention.bytes say."),
    Definition::long(RETENTION_BYTES, Accepts::Number { min: i64::MIN, max: i64::MAX }, "-1")
        .of_brokers("log.retention.bytes")
        .says("The bytes of a partition that are kept where its oldest records are deleted; -1: size deletes nothing. \
               Records go in steps of 64 KiB or about a thousandth of the partition, whichever is more."),
    Definition::long(RETENTION_MS, UNLIMITED_OR_MORE, "604800000")
        .of_brokers("log.retention.ms")
        .says("The age in ms, by the records' timestamps, at which records are deleted; -1: age deletes nothing. \
               Records go in steps of 64 KiB or about a thousandth of the partition, whichever is more, once the newest \
               of the step is that old."),
    // Kafka takes no less than 1 MiB today. Older versions did, and so do we.
    Definition::int(SEGMENT_BYTES, Accepts::Number { min: 14, max: I32_MAX }, "1073741824")
        .of_brokers("log.segment.bytes")
        .on_compacted("On compacted topics: the newest records are cleaned once they are this many bytes. Without \
                       effect on others: there are no segment files."),
    Definition::int("segment.index.bytes", Accepts::Number { min: 4, max: I32_MAX }, "10485760")
        .of_brokers("log.index.size.max.bytes")
        .without_effect(ON_FILES),
    Definition::long("segment.jitter.ms", FROM_0, "0").of_brokers_if_set("log.roll.jitter.ms").without_effect(ON_FILES),
    Definition::long(SEGMENT_MS, FROM_1, "604800000")
        .of_brokers_if_set("log.roll.ms")
        .on_compacted("On compacted topics: the newest records are cleaned once they are this old, in ms. Without \
                       effect on others: there are no segment files."),
    Definition::boolean("unclean.leader.election.enable")
        .of_brokers("unclean.leader.election.enable")
        .only_false("a replica that lacks acknowledged records is never elected; use 'false'")
        .says("Whether a replica that lacks acknowledged records may lead: never."),
];

/// Returns the definition of a setting; `None` if there is no such setting.
pub(super) fn definition(name: &str) -> Option<&'static Definition> {
    let found = DEFINITIONS.binary_search_by_key(&name, |definition| definition.name);
    DEFINITIONS.get(found.ok()?)
}
