//! The cluster's policy: the settings that have one value on all nodes. Every other setting is local.
//!
//! A node [reports](Report) the values that its own file, variables and flags set. The metadata decides which values
//! are [in force](InForce), and each node lays those over its configuration.
//!
//! Must never: put a credential or an address into a report.

mod node;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use serde::{Deserialize, Serialize};
use strum::IntoEnumIterator;

/// The origin of a value that a node has from the cluster.
pub(super) const INHERITED: &str = "cluster policy";
const WEEK_MS: i64 = 7 * 24 * 60 * 60 * 1000;
/// The default replication factor of a cluster that has enough nodes.
pub const USUAL_REPLICATION_FACTOR: i16 = 3;

/// A cluster-wide setting.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, strum::EnumIter)]
#[serde(rename_all = "snake_case")]
pub enum Setting {
    /// Whether ACLs are enforced.
    AclEnabled,
    /// The principals that bypass ACLs.
    SuperUsers,
    /// Whether resources without an ACL are open.
    AllowEveryone,
    /// Which clients must log in. It follows from the listeners.
    RequiredLogins,
    /// Whether the members admit nodes without an invitation.
    AutoJoin,
    /// The default of `retention.ms`.
    RetentionMs,
    /// The default of `retention.bytes`.
    RetentionBytes,
    /// How long the offsets of an empty group are kept.
    OffsetsRetention,
    /// The default replication factor.
    ReplicationFactor,
    /// The default of `min.insync.replicas`.
    MinInsyncReplicas,
    /// The location of the archive.
    ObjectStore,
    /// How long the archive keeps deleted data.
    KeepDeleted,
    /// Whether the cluster has a schema registry.
    SchemaRegistry,
}

/// The value of a cluster-wide setting.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Value {
    /// On or off.
    Flag(bool),
    /// A count or a limit; -1 for no limit.
    Number(i64),
    /// Principals, each as `User:NAME`.
    Principals(BTreeSet<String>),
    /// The clients that must log in.
    Logins(Logins),
    /// An object store.
    Store(Store),
}

/// Values by their setting.
pub type Values = BTreeMap<Setting, Value>;

/// The Kafka clients that must log in, from the weakest to the strongest.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Logins {
    /// Any listener may be anonymous.
    #[default]
    None,
    /// Only listeners on a loopback address may be anonymous.
    Remote,
    /// No listener may be anonymous.
    All,
}

/// An object store without its address and its credentials.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Store {
    backend: String,
    bucket: String,
    prefix: Option<String>,
    region: String,
    /// What the members need to reach it.
    needs: StoreAccess,
}

/// The local settings by which a node reaches an object store.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct StoreAccess {
    pub(super) endpoint: bool,
    pub(super) keys: bool,
}

/// The harm that a change of a value can do.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Risk {
    /// Clients get access that they did not have.
    WeakerSecurity,
    /// Records, or their copies in the archive, are kept for less time.
    RecordDeletion,
    /// Committed offsets are kept for less time.
    OffsetDeletion,
    /// New records are not archived, and tiered records cannot be read.
    NoArchive,
}

/// The part of a node's own configuration that concerns the policy.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Report {
    /// The values that the node sets. The required logins are always among them.
    pub values: Values,
    /// Whether any listener requires a login.
    pub has_login: bool,
    /// The strongest requirement that all its listeners meet.
    pub meets: Logins,
    /// What it has for an object store that it inherits.
    pub store_access: StoreAccess,
    /// The protection of its admin port.
    #[serde(default)]
    pub admin_port: AdminPort,
}

/// The protection of a node's admin port.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum AdminPort {
    /// Other hosts reach it in plaintext.
    Open,
    /// It is on a loopback address, or in a network that `insecure` declares as trusted.
    #[default]
    Private,
    /// It requires TLS.
    Tls,
}

/// The policy that one node has to follow.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct InForce {
    /// The values. A setting without one has its default.
    pub values: Values,
    /// The settings whose value an operator has set at run time.
    pub set_at_run_time: BTreeSet<Setting>,
    /// Whether a login has made the enforcement of ACLs the default.
    pub acls_by_default: bool,
    /// The number of nodes in the cluster.
    pub nodes: usize,
}

impl Setting {
    /// Its name in messages and in `chronikctl config`.
    pub fn name(self) -> &'static str {
        match self {
            Self::RequiredLogins => "required_logins",
            Self::ObjectStore => "object_store",
            _ => self.keys()[0],
        }
    }

    /// The keys in the file that make it.
    pub fn keys(self) -> &'static [&'static str] {
        match self {
            Self::AclEnabled => &["acl.enabled"],
            Self::SuperUsers => &["acl.super_users"],
            Self::AllowEveryone => &["acl.allow_everyone_if_no_acl_found"],
            Self::RequiredLogins => &["listeners"],
            Self::AutoJoin => &["auto_join"],
            Self::RetentionMs => &["log_retention_ms"],
            Self::RetentionBytes => &["log_retention_bytes"],
            Self::OffsetsRetention => &["broker.offsets_retention_minutes"],
            Self::ReplicationFactor => &["replication_factor"],
            Self::MinInsyncReplicas => &["min_insync_replicas"],
            Self::ObjectStore => {
                &["object_store.backend", "object_store.bucket", "object_store.prefix", "object_store.region"]
            }
            Self::KeepDeleted => &["object_store.keep_deleted_ms"],
            Self::SchemaRegistry => &["schema_registry.enabled"],
        }
    }

    /// Finds a setting by its [name](Self::name).
    pub fn named(name: &str) -> Option<Self> {
        Self::iter().find(|setting| setting.name() == name)
    }

    /// Whether `chronikctl config set` can change it. Security is excluded, because the role `operator` may run that
    /// command. The defaults of topics have Kafka's dynamic broker settings instead.
    pub fn is_live(self) -> bool {
        matches!(self, Self::OffsetsRetention | Self::ReplicationFactor)
    }

    /// Its default, if that is the same in every cluster. The metadata log is replayed with these values, so a change
    /// needs a feature level.
    pub fn default(self) -> Option<Value> {
        Some(match self {
            Self::AclEnabled | Self::AllowEveryone | Self::SchemaRegistry => Value::Flag(false),
            Self::SuperUsers => Value::Principals(BTreeSet::new()),
            Self::RequiredLogins => Value::Logins(Logins::None),
            Self::RetentionMs | Self::KeepDeleted => Value::Number(WEEK_MS),
            Self::RetentionBytes => Value::Number(-1),
            Self::OffsetsRetention => Value::Number(WEEK_MS / 60_000),
            Self::AutoJoin | Self::ReplicationFactor | Self::MinInsyncReplicas | Self::ObjectStore => {
                return None;
            }
        })
    }

    /// The harm of replacing `old` by `new`, if there is any.
    pub fn risk(self, old: Option<&Value>, new: Option<&Value>) -> Option<Risk> {
        if self == Self::AutoJoin {
            // Without a value, only some clusters admit such nodes.
            let openness =
                |value: Option<&Value>| value.map_or(1, |it| 2 * u8::from(*it == Value::Flag(true)));
            return (openness(new) > openness(old)).then_some(Risk::WeakerSecurity);
        }
        let (is_harmful, risk) = match (self, old?, new) {
            (Self::ObjectStore, _, None) => (true, Risk::NoArchive),
            (Self::AclEnabled | Self::RequiredLogins, old, Some(new)) => (new < old, Risk::WeakerSecurity),
            (Self::AllowEveryone, old, Some(new)) => (new > old, Risk::WeakerSecurity),
            (_, Value::Principals(old), Some(Value::Principals(new))) => {
                (!new.is_subset(old), Risk::WeakerSecurity)
            }
            (Self::OffsetsRetention, old, Some(new)) => (new < old, Risk::OffsetDeletion),
            (
                Self::RetentionMs | Self::RetentionBytes | Self::KeepDeleted,
                Value::Number(old),
                Some(Value::Number(new)),
            ) => (*new >= 0 && (*old < 0 || new < old), Risk::RecordDeletion),
            _ => return None,
        };
        is_harmful.then_some(risk)
    }
}

impl Report {
    /// Encodes the report for a join request.
    pub fn encode(&self) -> Vec<u8> {
        serde_json::to_vec(self).unwrap_or_default()
    }

    /// Reads the report of a join request. A request without a valid one counts as that of a node without security.
    pub fn decode(bytes: &[u8]) -> Self {
        serde_json::from_slice(bytes).unwrap_or_default()
    }
}

impl InForce {
    /// The value of a setting, with defaults filled in; `None` if it has neither.
    pub fn value(&self, setting: Setting) -> Option<Value> {
        self.values.get(&setting).cloned().or_else(|| self.default_of(setting))
    }

    /// The default of a setting in this cluster.
    pub fn default_of(&self, setting: Setting) -> Option<Value> {
        match setting {
            Setting::AclEnabled => Some(Value::Flag(self.acls_by_default)),
            Setting::ReplicationFactor => {
                let nodes = i64::try_from(self.nodes).unwrap_or(i64::MAX);
                Some(Value::Number(nodes.clamp(1, USUAL_REPLICATION_FACTOR.into())))
            }
            Setting::MinInsyncReplicas => match self.value(Setting::ReplicationFactor)? {
                Value::Number(factor) => Some(Value::Number(factor / 2 + 1)),
                _ => None,
            },
            _ => setting.default(),
        }
    }

    /// The clients that must log in.
    pub fn logins(&self) -> Logins {
        match self.values.get(&Setting::RequiredLogins) {
            Some(Value::Logins(logins)) => *logins,
            _ => Logins::None,
        }
    }

    /// The store of the cluster's archive.
    pub fn store(&self) -> Option<&Store> {
        match self.values.get(&Setting::ObjectStore)? {
            Value::Store(store) => Some(store),
            _ => None,
        }
    }

    /// Checks that a new node is as secure as the cluster, and can use its object store.
    ///
    /// # Errors
    /// The cause and the remedy, for the node's operator.
    pub fn admit(&self, report: &Report) -> Result<(), String> {
        if report.meets < self.logins() {
            let scope = if self.logins() == Logins::All { "" } else { " that other hosts can reach" };
            return Err(format!(
                "the cluster requires a login on every Kafka listener{scope}, and this node has one without: copy \
                 the [[listeners]] of a member into its configuration"
            ));
        }
        if self.value(Setting::AclEnabled) == Some(Value::Flag(true)) {
            for (setting, own) in &report.values {
                let is_weaker =
                    setting.risk(self.value(*setting).as_ref(), Some(own)) == Some(Risk::WeakerSecurity);
                if is_weaker && !matches!(setting, Setting::RequiredLogins | Setting::AutoJoin) {
                    return Err(format!(
                        "its {} is weaker than the cluster's: remove [acl] from its configuration, so that it \
                         inherits the cluster's, or change the members first",
                        setting.name()
                    ));
                }
            }
        }
        let inherited = self.store().filter(|_| !report.values.contains_key(&Setting::ObjectStore));
        match inherited.and_then(|store| store.lacking(report.store_access)) {
            Some(lacking) => Err(format!(
                "the cluster has an object store, and this node lacks {lacking}: copy [object_store] or the S3_ \
                 variables of a member"
            )),
            None => Ok(()),
        }
    }
}

impl Store {
    /// Describes the local setting without which a node cannot reach this store.
    fn lacking(&self, own: StoreAccess) -> Option<&'static str> {
        let endpoint = (self.needs.endpoint && !own.endpoint).then_some("its endpoint");
        endpoint.or((self.needs.keys && !own.keys).then_some("its credentials"))
    }
}

impl fmt::Display for Value {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Flag(flag) => flag.fmt(f),
            Self::Number(number) => number.fmt(f),
            Self::Principals(names) => {
                write!(f, "[{}]", names.iter().cloned().collect::<Vec<_>>().join(", "))
            }
            Self::Logins(Logins::None) => f.write_str("none"),
            Self::Logins(Logins::Remote) => f.write_str("remote"),
            Self::Logins(Logins::All) => f.write_str("all"),
            Self::Store(store) => write!(f, "{} {}", store.backend, store.bucket),
        }
    }
}
