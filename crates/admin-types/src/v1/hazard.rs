//! The ways in which a change can be destructive.

use std::collections::BTreeSet;

use serde::de::IntoDeserializer;
use serde::de::value::Error;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// The response header that lists, separated by commas, the hazards of a destructive change or of its dry run.
pub const DESTRUCTIVE_HEADER: &str = "x-chronik-destructive";

/// The hazards of a change. A change is destructive if it has any.
pub type Hazards = BTreeSet<Hazard>;

/// A way in which a change can remove records or committed offsets, now or later, lower their redundancy, or expose them.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum Hazard {
    /// A topic is deleted.
    TopicDeletion,
    /// The log start offset of a partition is advanced.
    RecordDeletion,
    /// Retention keeps records for less time, or keeps fewer bytes.
    ShorterRetention,
    /// A topic becomes compacted.
    Compaction,
    /// A compacted topic keeps superseded records or tombstones for less time.
    EarlierCompaction,
    /// The records and offsets of an open transaction are discarded.
    TransactionAbort,
    /// A partition continues from a replica that may lack committed records.
    UncleanRecovery,
    /// Committed offsets are replaced.
    OffsetReset,
    /// Committed offsets are deleted.
    OffsetDeletion,
    /// A partition keeps fewer replicas.
    FewerReplicas,
    /// A lower `min.insync.replicas` lets a topic accept writes with fewer replicas in sync.
    LowerMinIsr,
    /// Clients get access that the cluster's policy has denied them.
    WeakerSecurity,
    /// The cluster stops archiving, and cannot read tiered records.
    NoArchive,
    /// A copy of a protected topic can be read by anonymous clients, or by all users.
    Exposure,
    /// A schema is deleted permanently, so that records with its id cannot be decoded.
    SchemaDeletion,
    /// A hazard that only a newer version knows.
    #[serde(other)]
    Other,
}

impl Hazard {
    /// Reads the value of [`DESTRUCTIVE_HEADER`].
    pub fn parse_list(list: &str) -> Hazards {
        let parse = |name: &str| Self::deserialize(IntoDeserializer::<Error>::into_deserializer(name)).ok();
        list.split(',').map(str::trim).filter(|name| !name.is_empty()).filter_map(parse).collect()
    }

    /// Writes the value of [`DESTRUCTIVE_HEADER`].
    pub fn list(hazards: &Hazards) -> String {
        hazards.iter().map(ToString::to_string).collect::<Vec<_>>().join(",")
    }
}

impl std::fmt::Display for Hazard {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.serialize(formatter)
    }
}
