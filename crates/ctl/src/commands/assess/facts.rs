//! What a Kafka cluster reported about itself. Nothing here judges.

use std::collections::BTreeMap;

use super::registry::Registry;
use super::request_log::LoggedRequests;

/// Settings by name.
pub type Settings = BTreeMap<String, String>;
/// A fact, or the reason why it is not known.
pub type Fact<T> = Result<T, String>;

/// What a Kafka cluster reported about itself.
#[derive(Debug, Clone)]
pub struct Facts {
    /// The address that was asked.
    pub bootstrap: String,
    pub cluster_id: Option<String>,
    pub brokers: usize,
    /// Brokers that could not be asked, and why: what only they know is missing.
    pub silent: Vec<String>,
    /// The oldest version of Fetch that the brokers serve, which tells how old their clients may be.
    pub oldest_fetch: i16,
    /// What its request logs contain; `None` if none was given.
    pub requests: Option<LoggedRequests>,
    /// All topics except Kafka's own.
    pub topics: Vec<Topic>,
    /// The settings of topics that have none of their own: those of the brokers, or Kafka's defaults.
    pub defaults: Settings,
    /// The size of all replicas of these topics, in bytes.
    pub bytes: Fact<u64>,
    pub groups: Fact<Vec<Group>>,
    pub transactional_ids: Fact<Vec<String>>,
    /// Whether transactions have ever been used.
    pub transaction_log: bool,
    pub acls: Fact<usize>,
    pub quotas: Fact<usize>,
    pub listeners: Fact<Vec<Listener>>,
    /// The settings of each broker that reported them. If one refused, `listeners` has the reason.
    pub broker_settings: Vec<Settings>,
    /// `None` if there is no topic `_schemas`.
    pub registry: Option<Fact<Registry>>,
}

/// A listener for clients.
#[derive(Debug, Clone)]
pub struct Listener {
    pub name: String,
    /// Its security protocol, such as `SASL_SSL`.
    pub protocol: String,
    /// Its SASL mechanisms.
    pub mechanisms: Vec<String>,
    /// Whether clients can log in with delegation tokens.
    pub accepts_tokens: bool,
}

/// A topic.
#[derive(Debug, Clone)]
pub struct Topic {
    pub name: String,
    pub partitions: usize,
    /// Number of replicas, over all partitions.
    pub replicas: usize,
    /// The settings that were made on the topic; `None` if the brokers did not report them.
    pub settings: Option<Settings>,
}

/// A group.
#[derive(Debug, Clone)]
pub struct Group {
    pub id: String,
    pub protocol: Protocol,
}

/// How the members of a group share partitions.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Protocol {
    Classic,
    /// KIP-848.
    Consumer,
    /// KIP-932.
    Share,
    /// KIP-1071.
    Streams,
}
