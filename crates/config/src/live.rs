//! Settings that are changed while nodes run. The cluster's metadata stores their values as text; this module
//! validates such values and lays them over a node's configuration.
//!
//! Precedence, highest first: the value for one node, the value for all nodes, flag, variable, file, default.

use std::collections::BTreeMap;

use chronik_util::nearest;
use chronik_util::screen::shortened;

use super::declaration::{Declaration, DeclaredValues, Value, Values};
use super::layer::Located;
use super::{ConfigError, Environment, KafkaListener, Key, NodeConfig, maintenance, policy, settings};

/// The longest name or value that an error message quotes, in characters.
const MAX_QUOTED: usize = 100;
/// The tables whose settings a node shows only if it has the table.
const OPTIONAL_TABLES: [&str; 4] = ["admin_tls.", "node_tls.", "oauthbearer.", "object_store."];
/// The other settings that a node shows only if they are set.
const OPTIONAL_KEYS: [&str; 3] = ["cluster.seed_nodes", "listeners", "peers"];

/// The [cluster-wide settings](policy::Setting::is_live) that can be changed at run time. The policy applies their values.
const CLUSTER_WIDE: &[Declaration] = &[
    settings::OFFSETS_RETENTION_MINUTES.0,
    Declaration {
        name: "replication_factor",
        variable: "CHRONIK_REPLICATION_FACTOR",
        values: Values::Integer { min: 1, max: 255, default: policy::USUAL_REPLICATION_FACTOR as i64 },
        is_live: false,
        description: "",
    },
];

/// Why a value cannot be set at run time.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum LiveError {
    /// There is no such setting.
    #[error("there is no node setting {name:?}")]
    Unknown {
        /// The name, cut to a readable length.
        name: String,
        /// A setting with a similar name.
        similar: Option<String>,
    },
    /// Nodes read the setting only when they start.
    #[error("{0:?} cannot be changed while a node runs")]
    NeedsRestart(String),
    /// The setting does not accept the value.
    #[error("{name}: {problem}")]
    BadValue {
        /// The setting.
        name: &'static str,
        /// What is wrong.
        problem: String,
        /// What to do about it.
        remedy: String,
    },
}

/// Returns the sorted names of the settings that can be changed at run time.
pub fn names() -> Vec<&'static str> {
    let mut names: Vec<_> = declarations().chain(CLUSTER_WIDE).map(|setting| setting.name).collect();
    names.sort_unstable();
    names
}

fn declarations() -> impl Iterator<Item = &'static Declaration> {
    settings::ALL.iter().filter(|setting| setting.is_live)
}

/// Reads a value as the setting's environment variable is read, so that both accept the same units and ranges.
fn read(setting: &Declaration, text: &str) -> Result<Located<Value>, LiveError> {
    let invalid = |problem: &str, remedy| LiveError::BadValue {
        name: setting.name,
        problem: chronik_util::screen::visible(shortened(problem, 2 * MAX_QUOTED)).into_owned(),
        remedy,
    };
    match setting.read_variable(&Environment::default().or(setting.variable, text)) {
        Ok(Some(value)) => Ok(value),
        Ok(None) => Err(invalid("the value is empty", "give a value, or use chronikctl config unset".into())),
        Err(ConfigError { problem, remedy, .. }) => {
            // The remedy is cut too, because a value that contains a semicolon can end up in it.
            Err(invalid(&problem, shortened(&remedy, 2 * MAX_QUOTED).to_owned()))
        }
    }
}

impl NodeConfig {
    /// Validates a value that is to be set at run time, and returns its canonical form: `1048576` for `1MiB/s`.
    ///
    /// # Errors
    /// The setting does not exist, needs a restart, or does not accept the value.
    pub fn live_value(&self, name: &str, text: &str) -> Result<String, LiveError> {
        let setting = self.live_setting(name)?;
        let mut values = DeclaredValues::default();
        values.set(setting, read(setting, text)?);
        Ok(values.format(setting).unwrap_or_default())
    }

    /// Checks that a setting can be changed at run time.
    ///
    /// # Errors
    /// The setting does not exist, or needs a restart.
    pub fn check_live(&self, name: &str) -> Result<(), LiveError> {
        self.live_setting(name).map(drop)
    }

    fn live_setting(&self, name: &str) -> Result<&'static Declaration, LiveError> {
        if let Some(setting) = declarations().chain(CLUSTER_WIDE).find(|setting| setting.name == name) {
            return Ok(setting);
        }
        let (name, view) = (shortened(name, MAX_QUOTED).to_owned(), self.view());
        let known: Vec<_> =
            view.entries.iter().map(|entry| entry.name.as_str()).chain(OPTIONAL_KEYS).collect();
        if known.contains(&name.as_str()) || OPTIONAL_TABLES.iter().any(|table| name.starts_with(table)) {
            return Err(LiveError::NeedsRestart(name));
        }
        // Kafka's names have dots where these have underscores, and no table.
        let underscored = name.replace(['.', '-'], "_");
        let similar = known.iter().copied().find(|known| known.rsplit('.').next() == Some(&underscored));
        let similar = similar.or_else(|| nearest(&name, &known)).map(str::to_owned);
        Err(LiveError::Unknown { name, similar })
    }

    /// Switches `auto_repair` off unless the operator has set it, as in a cluster that is older than the setting.
    #[must_use]
    pub fn without_default_repair(self) -> Self {
        self.off_by_default(&settings::AUTO_REPAIR, "default of an upgraded cluster")
    }

    /// Switches the automatic creation of topics off if all listeners require a login, unless the operator has set it. Clusters
    /// that are older than this rule do not follow it.
    #[must_use]
    pub fn with_strict_defaults(self) -> Self {
        if !self.kafka_listeners().iter().all(KafkaListener::requires_login) {
            return self;
        }
        self.off_by_default(&settings::AUTO_CREATE_TOPICS, "default with a login")
    }

    fn off_by_default(mut self, key: &Key<bool>, origin: &str) -> Self {
        if self.origins.declared.origin(key).is_none()
            && let Ok(value) = read(&key.0, "false")
        {
            self.origins.declared.set(&key.0, value);
            self.origins.live.insert(key.0.name, origin.to_owned());
        }
        self
    }

    /// Returns this configuration with the values that are set for `all` nodes and for this node (`own`). A value
    /// that only another version accepts is skipped, and its error is returned.
    pub fn with_live_values(
        &self,
        all: &BTreeMap<String, String>,
        own: &BTreeMap<String, String>,
    ) -> (Self, Vec<LiveError>) {
        let (mut config, mut skipped) = (self.clone(), Vec::new());
        for (values, scope) in [(all, "all nodes".to_owned()), (own, format!("node {}", self.node_id))] {
            for (name, text) in values.iter().filter(|(name, _)| policy::Setting::named(name).is_none()) {
                match self.live_setting(name).and_then(|setting| Ok((setting, read(setting, text)?))) {
                    Ok((setting, value)) => {
                        config.origins.declared.set(setting, value);
                        config.origins.live.insert(setting.name, format!("config set, {scope}"));
                    }
                    Err(error) => skipped.push(error),
                }
            }
        }
        if config.origins.declared != self.origins.declared {
            config.upkeep = maintenance::resolve(&config.origins.declared);
        }
        (config, skipped)
    }
}

#[cfg(test)]
mod tests {
    use super::super::{Flags, Origins, load};
    use super::*;

    fn started_with(variables: &[(&str, &str)]) -> NodeConfig {
        load(&Flags::default(), &variables.iter().copied().collect()).unwrap()
    }

    fn values(pairs: &[(&str, &str)]) -> BTreeMap<String, String> {
        pairs.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect()
    }

    #[test]
    fn an_upgraded_cluster_repairs_only_if_the_operator_says_so() {
        let load = |environment| crate::load(&crate::Flags::default(), &environment).unwrap();
        let repairs = |config: NodeConfig| config.without_default_repair().get(&settings::AUTO_REPAIR);
        let default = load(Environment::default());
        assert!(default.get(&settings::AUTO_REPAIR) && !repairs(default.clone()));
        assert!(repairs(load(Environment::default().or("CHRONIK_AUTO_REPAIR", "true"))));
        let set = [("auto_repair".to_owned(), "true".to_owned())].into();
        assert!(repairs(default.with_live_values(&set, &BTreeMap::new()).0));
    }

    #[test]
    fn topics_are_created_automatically_only_for_anonymous_clients_or_on_request() {
        let creates = |text: &str| {
            started_with(&[("CHRONIK_CONFIG_TOML", text)])
                .with_strict_defaults()
                .get(&settings::AUTO_CREATE_TOPICS)
        };
        let login = "[[listeners]]\nname = 'default'\nsasl = ['SCRAM-SHA-512']\n";
        let certificates = "[[listeners]]\nname = 'default'\n[listeners.tls]\ncert_file = 'a'\nkey_file = 'a'\nclient_ca_file = 'a'\n";
        assert!(!creates(login) && !creates(certificates));
        assert!(creates("threads = 1") && creates(&format!("{certificates}client_auth = 'requested'")));
        assert!(creates(&format!("{login}[[listeners]]\nname = 'open'\nbind = 'localhost:1'")));
        assert!(creates(&format!("{login}[broker]\nauto_create_topics_enable = true")));
    }

    #[test]
    fn a_live_value_of_the_node_precedes_that_of_all_nodes_and_the_variable() {
        let config = started_with(&[("CHRONIK_REPLICA_MOVE_RATE", "1")]);
        let rate = |value| values(&[("replica_move_rate", value)]);
        for (all, own, expected, origin) in [
            (values(&[]), values(&[]), 1, "CHRONIK_REPLICA_MOVE_RATE"),
            (rate("2"), values(&[]), 2, "config set, all nodes"),
            (rate("2"), rate("3"), 3, "config set, node 1"),
            (rate("2"), rate("fast"), 2, "config set, all nodes"),
        ] {
            let (config, _) = config.with_live_values(&all, &own);
            assert_eq!(config.upkeep.replica_move_rate, Some(expected));
            let entry = config.view().entries.into_iter().find(|e| e.name == "replica_move_rate").unwrap();
            assert_eq!((entry.value, entry.origin.as_str()), (Some(expected.to_string()), origin));
        }
    }

    #[test]
    fn every_live_value_gives_the_configuration_that_its_variable_gives() {
        for setting in declarations() {
            let text = match setting.values {
                Values::Integer { default, .. } => (default + 1).to_string(),
                Values::Boolean(default) => (!default).to_string(),
                Values::ClientRacks => "10.0.0.0/8=a".to_owned(),
                _ => "debug".to_owned(),
            };
            let (live, skipped) =
                started_with(&[]).with_live_values(&values(&[(setting.name, &text)]), &values(&[]));
            let started = started_with(&[(setting.variable, &text)]);
            assert_eq!((&live.origins.declared, skipped), (&started.origins.declared, vec![]));
            let fields = |config| NodeConfig { origins: Origins::default(), ..config };
            assert_eq!(fields(live), fields(started), "{}", setting.name);
        }
    }

    #[test]
    fn live_values_take_units() {
        let config = started_with(&[]);
        for (name, typed, canonical) in [
            ("replica_move_rate", "1 MiB/s", "1048576"),
            ("disk_bytes_per_second", "1MiB", "1048576"),
            ("scrub_interval_ms", "1d", "86400000"),
            ("auto_rebalance", "OFF", "false"),
            ("log_level", "raft=DEBUG", "info,raft=debug"),
        ] {
            assert_eq!(config.live_value(name, typed).as_deref(), Ok(canonical));
        }
    }

    #[test]
    fn a_rejected_live_value_has_its_reason() {
        let error = |name, value| started_with(&[]).live_value(name, value).unwrap_err();
        for name in ["threads", "data_dir", "peers", "object_store.bucket", "admin_api_key"] {
            assert_eq!(error(name, "1"), LiveError::NeedsRestart(name.into()));
        }
        for (name, similar) in
            [("replica_move_rat", "replica_move_rate"), ("num.partitions", "broker.num_partitions")]
        {
            assert_eq!(
                error(name, "1"),
                LiveError::Unknown { name: name.into(), similar: Some(similar.into()) }
            );
        }
        let long = "9".repeat(60_000);
        for value in ["", "0", "1025", "\x1b[2J", &long] {
            let error = error("max_concurrent_moves", value);
            let text = error.to_string();
            assert!(
                matches!(error, LiveError::BadValue { .. }) && text.len() < 300 && !text.contains('\x1b')
            );
        }
    }
}
