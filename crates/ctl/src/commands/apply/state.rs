//! The state that a file describes or that a cluster has. Pure data.

use std::collections::{BTreeMap, BTreeSet};

use chronik_acl::Binding;
use chronik_admin_types::v1::{QuotaEntity, SchemaProposal};
use clap::ValueEnum;
use strum::VariantArray;

/// The `kind` of `export -o json`, whose output is a valid file too.
pub(super) const KIND: &str = "DesiredState";

/// For each type of quota entity: its name in the admin API, its key in a file, and the key for its default. The keys
/// are the flags of `quota set`.
pub(super) const ENTITY_KEYS: [(&str, &str, &str); 3] = [
    ("user", "user", "user_defaults"),
    ("client-id", "client", "client_defaults"),
    ("ip", "ip", "ip_defaults"),
];

/// A top-level key of a file.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum, strum::VariantArray, strum::IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub enum Section {
    Topics,
    Schemas,
    Users,
    Acls,
    Quotas,
    Groups,
}

impl Section {
    pub(super) fn key(self) -> &'static str {
        self.into()
    }
}

/// The limits of a quota, by Kafka's names.
pub(super) type Limits = BTreeMap<String, f64>;

/// The overrides of a group.
pub(super) type Settings = BTreeMap<String, String>;

/// A section that is `None` is not managed, whereas an empty one says that there should be nothing.
#[derive(Debug, Clone, Default, PartialEq)]
pub(super) struct State {
    pub cluster_id: Option<String>,
    pub topics: Option<BTreeMap<String, Topic>>,
    /// The versions of a subject are in their order, and all have the subject's own level.
    pub schemas: Option<Vec<SchemaProposal>>,
    pub users: Option<BTreeSet<String>>,
    pub acls: Option<BTreeSet<Binding>>,
    pub quotas: Option<BTreeMap<QuotaEntity, Limits>>,
    pub groups: Option<BTreeMap<String, Settings>>,
}

/// A count that is `None` is not compared, and a new topic gets the node's default.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct Topic {
    pub partitions: Option<i32>,
    pub replication_factor: Option<i16>,
    /// The topic's overrides.
    pub config: BTreeMap<String, String>,
}

impl State {
    /// Returns the managed sections.
    pub fn sections(&self) -> Vec<Section> {
        let is_managed = |section: &Section| match section {
            Section::Topics => self.topics.is_some(),
            Section::Schemas => self.schemas.is_some(),
            Section::Users => self.users.is_some(),
            Section::Acls => self.acls.is_some(),
            Section::Quotas => self.quotas.is_some(),
            Section::Groups => self.groups.is_some(),
        };
        Section::VARIANTS.iter().copied().filter(is_managed).collect()
    }

    /// Stops managing all other sections.
    pub fn keep_only(&mut self, sections: &[Section]) {
        self.topics.take_if(|_| !sections.contains(&Section::Topics));
        self.schemas.take_if(|_| !sections.contains(&Section::Schemas));
        self.users.take_if(|_| !sections.contains(&Section::Users));
        self.acls.take_if(|_| !sections.contains(&Section::Acls));
        self.quotas.take_if(|_| !sections.contains(&Section::Quotas));
        self.groups.take_if(|_| !sections.contains(&Section::Groups));
    }
}
