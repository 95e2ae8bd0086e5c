//! The call between nodes that previews use. It is encoded as JSON, because it is rare.

use std::collections::BTreeMap;

use chronik_admin_types::v1::TopicClient;
use chronik_cluster::calls::{LeaderCall, Method, json_call};
use chronik_metadata::BrokerId;
use chronik_raft::GroupId;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

/// Broker settings by name; `None` removes one.
pub(crate) type BrokerChanges = BTreeMap<String, Option<String>>;

/// Which records of a topic are deleted.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub enum Removal {
    /// All of them.
    All,
    /// The records that the next retention check deletes if these are the topic's settings.
    Expired(BTreeMap<String, String>),
    /// The records before these offsets, by partition.
    Before(BTreeMap<i32, i64>),
    /// All records before the first one that lacks a usable timestamp and may have arrived after this time, in ms since the
    /// epoch. Nodes understand this from feature level 20 on.
    ArrivedBefore(i64),
}

/// What one node asks of another about the topic of this id.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub enum TopicQuery {
    /// Which records are deleted in the partitions that the node leads.
    Losses(Uuid, Removal),
    /// Which clients of the node have used the topic lately.
    Clients(Uuid),
    /// Which clients of the node have used any topic lately, and which are connected.
    AllClients,
    /// Which records of any topic are deleted after these changes of broker settings, and which of these
    /// partitions the response covers.
    LossesByDefaultsIn(Option<BrokerId>, BrokerChanges, Vec<GroupId>),
}

/// The answer to a [`TopicQuery`].
#[derive(Debug, Serialize, Deserialize)]
pub enum TopicReply {
    /// The records that would be deleted in the partitions that the node leads.
    Losses(Vec<Loss>),
    /// The losses by topic, and the partitions that the response covers.
    LossesIn(Vec<(String, Vec<Loss>)>, Vec<GroupId>),
    /// The node's clients of one topic.
    Clients {
        /// The clients that have used the topic lately.
        clients: Vec<TopicClient>,
        /// Whether the list may lack some clients.
        is_incomplete: bool,
    },
    /// The node's clients of all topics.
    AllClients {
        /// The clients that have used a topic lately, each with the topic's id.
        recent: Vec<(Uuid, TopicClient)>,
        /// The clients that are connected now.
        connected: Vec<TopicClient>,
        /// Whether the lists may lack some clients.
        is_incomplete: bool,
    },
}

json_call!(Method::Effect, TopicQuery => TopicReply);
impl LeaderCall for TopicQuery {}

/// The records of one partition that are deleted: those from the log start offset up to `until`, which is excluded.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Loss {
    pub(crate) partition: i32,
    pub(crate) log_start: i64,
    pub(crate) until: i64,
    pub(crate) bytes: u64,
    /// Records that can be undeleted now, and no longer after a deletion by a shorter retention.
    pub(crate) forfeited: i64,
}
