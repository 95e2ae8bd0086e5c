//! The members of the cluster: the metadata of each broker.
//!
//! Must never: know whether a broker is alive. Liveness is observed, not agreed on.

use std::collections::{BTreeMap, BTreeSet};

use chronik_config::DEFAULT_LISTENER;
use chronik_config::policy::Setting;
use chronik_util::{HostPort, VersionRange};
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::level::first_level_only;
use super::partition::Replica;

/// A broker's configured `node_id`.
pub type BrokerId = i32;

/// The incarnation of an initial voter. Later ones are allocated from the image's counter.
pub const FIRST_INCARNATION: u32 = 1;

/// Where a broker is reached. These are the advertised addresses.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Endpoints {
    /// Kafka clients.
    pub kafka: HostPort,
    /// Bulk traffic of other brokers.
    pub wal: HostPort,
    /// Control traffic of other brokers.
    pub raft: HostPort,
    /// The admin API.
    pub admin: HostPort,
}

impl Endpoints {
    /// All four.
    pub fn all(&self) -> [&HostPort; 4] {
        [&self.kafka, &self.wal, &self.raft, &self.admin]
    }

    /// Returns an address that both brokers claim. Two listeners can never share an address, whatever they are for.
    pub fn shared_with(&self, other: &Self) -> Option<&HostPort> {
        self.all().into_iter().find(|address| other.all().contains(address))
    }
}

/// A registered broker.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Broker {
    /// Its configured `node_id`.
    pub id: BrokerId,
    /// Together with `id`, this is the Raft node id. A new data directory under the same id gets a new incarnation,
    /// so that a Raft node id never stands for two different logs.
    pub incarnation: u32,
    /// The incarnation of its metadata replica, if a [renewal](Renewal) has made that another one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub metadata_incarnation: Option<u32>,
    /// The data directory that registered.
    pub directory_id: Uuid,
    /// Where it is reached.
    pub endpoints: Endpoints,
    /// Further addresses for Kafka clients, by the name of the listener. A client learns the addresses of the
    /// listener that it is connected to; the listener at `endpoints.kafka` is [`DEFAULT_LISTENER`].
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub listeners: BTreeMap<String, HostPort>,
    /// Its failure domain.
    pub rack: Option<String>,
    /// The version of its software.
    pub version: String,
    /// The feature levels that it knows.
    #[serde(default = "first_level_only")]
    pub levels: VersionRange,
    /// The broker is being decommissioned and gets no new replicas. Unrelated to `drained`.
    #[serde(default)]
    pub draining: bool,
    /// Leaderships are kept away from the broker, so that it can be stopped; its replicas stay. This holds until an
    /// operator takes it back, even if the broker restarts in between.
    #[serde(default)]
    pub drained: bool,
    /// The cluster-wide settings that it cannot follow.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub unmet_policy: BTreeSet<Setting>,
}

impl Broker {
    /// Whether leaderships are kept away from it: it is drained, or cannot follow the cluster's policy.
    pub fn avoids_leadership(&self) -> bool {
        self.drained || !self.unmet_policy.is_empty()
    }

    /// Its replica of the metadata.
    pub fn metadata_replica(&self) -> Replica {
        Replica { broker: self.id, incarnation: self.metadata_incarnation.unwrap_or(self.incarnation) }
    }

    /// Returns the address at which Kafka clients of a listener reach the broker; `None` if it has no such listener.
    pub fn kafka(&self, listener: &str) -> Option<&HostPort> {
        if listener == DEFAULT_LISTENER { Some(&self.endpoints.kafka) } else { self.listeners.get(listener) }
    }

    /// Whether one of the broker's listeners has this address.
    pub(super) fn is_at(&self, address: &HostPort) -> bool {
        self.endpoints.all().into_iter().chain(self.listeners.values()).any(|own| own == address)
    }
}

/// The replicas that a broker gives up, because they may have forgotten a vote or an acknowledgement. They count as
/// lost, as if the broker had returned with an empty disk.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Renewal {
    /// Its replica of the metadata.
    Metadata,
    /// Its replicas of partitions.
    Partitions,
    /// Both.
    All,
}

impl Renewal {
    /// Returns a broker's [`incarnation`](Broker::incarnation) and
    /// [`metadata_incarnation`](Broker::metadata_incarnation) after a renewal that has allocated `new`.
    pub fn incarnations(self, (own, of_metadata): (u32, Option<u32>), new: u32) -> (u32, Option<u32>) {
        match self {
            Self::Metadata => (own, Some(new)),
            Self::Partitions => (new, of_metadata.or(Some(own))),
            Self::All => (new, None),
        }
    }
}

/// What entitles a broker to register.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Standing {
    /// An initial voter: it is named in the configuration of the cluster's first start. Its disk cannot be
    /// replaced under its id.
    #[default]
    #[serde(rename = "founder")]
    InitialVoter,
    /// It was a member, or has been invited.
    Member,
    /// Its configuration lets it join without an invitation.
    SelfInvited,
    /// A member with its registered data directory, which has verified that it responds at its Raft address. Another
    /// broker that is registered with that address cannot be running there, so the member may use its addresses. The
    /// other broker's registration stays as it is, because it decides which process may return under that id.
    Relocated,
}
