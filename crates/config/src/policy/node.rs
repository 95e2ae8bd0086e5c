//! Translates between a node's configuration and the values of the policy.

use std::time::Duration;

use strum::IntoEnumIterator;

use super::{AdminPort, INHERITED, InForce, Logins, Report, Setting, Store, StoreAccess, Value};
use crate::declaration;
use crate::layer::{Located, Origin};
use crate::{Formation, KafkaListener, NodeConfig, ObjectStoreConfig, TlsFiles, settings};

impl KafkaListener {
    /// Whether every client has to authenticate, by SASL or with a certificate.
    pub fn requires_login(&self) -> bool {
        let requires_certificate = |tls: &TlsFiles| tls.client_ca_file.is_some() && !tls.client_cert_optional;
        !self.sasl.is_empty() || self.tls.as_ref().is_some_and(requires_certificate)
    }

    /// The strongest requirement that this listener meets.
    pub fn meets(&self) -> Logins {
        if self.requires_login() {
            Logins::All
        } else if crate::addresses::is_loopback(&self.bind.host) {
            Logins::Remote
        } else {
            Logins::None
        }
    }
}

impl NodeConfig {
    /// Returns what this configuration contributes to the policy. Call it before anything is laid over it.
    pub fn policy_report(&self) -> Report {
        let own = |setting: Setting| {
            let value = self.policy_value(setting)?;
            let default = match setting {
                Setting::ReplicationFactor => {
                    Some(Value::Number(self.origins.usual_replication_factor.into()))
                }
                Setting::MinInsyncReplicas => Some(Value::Number((self.replication_factor / 2 + 1).into())),
                // Listeners cannot be inherited, so each node has a say.
                Setting::RequiredLogins => None,
                _ => setting.default(),
            };
            (self.is_set(setting.keys()[0]) || default.as_ref() != Some(&value)).then_some((setting, value))
        };
        let listeners = self.kafka_listeners();
        Report {
            values: Setting::iter().filter_map(own).collect(),
            has_login: listeners.iter().any(KafkaListener::requires_login),
            meets: listeners.iter().map(KafkaListener::meets).min().unwrap_or_default(),
            store_access: self.origins.store_settings.access(),
            admin_port: self.admin_port_protection(),
        }
    }

    fn admin_port_protection(&self) -> AdminPort {
        if self.admin_tls.is_some() {
            AdminPort::Tls
        } else if self.get(&settings::INSECURE)
            || self.bind.admin.iter().all(|at| crate::addresses::is_loopback(&at.host))
        {
            AdminPort::Private
        } else {
            AdminPort::Open
        }
    }

    /// The value that this configuration has for a cluster-wide setting.
    pub fn policy_value(&self, setting: Setting) -> Option<Value> {
        let limit = |limit: Option<u64>| Value::Number(limit.and_then(|n| n.try_into().ok()).unwrap_or(-1));
        Some(match setting {
            Setting::AclEnabled => Value::Flag(self.acl.enabled),
            Setting::SuperUsers => Value::Principals(self.acl.super_users.iter().cloned().collect()),
            Setting::AllowEveryone => Value::Flag(self.acl.allow_everyone_if_no_acl_found),
            Setting::RequiredLogins => {
                // A node without any login requires none, even if only its own host can reach it.
                let listeners = self.kafka_listeners();
                let weakest = listeners.iter().map(KafkaListener::meets).min();
                let has_login = listeners.iter().any(KafkaListener::requires_login);
                Value::Logins(weakest.filter(|_| has_login).unwrap_or_default())
            }
            Setting::AutoJoin if !self.is_explicit(&settings::AUTO_JOIN) => return None,
            Setting::AutoJoin => Value::Flag(self.get(&settings::AUTO_JOIN)),
            Setting::SchemaRegistry => Value::Flag(self.get(&settings::SCHEMA_REGISTRY_ENABLED)),
            Setting::RetentionMs => limit(self.upkeep.log_retention_ms),
            Setting::RetentionBytes => limit(self.upkeep.log_retention_bytes),
            Setting::OffsetsRetention => limit(Some(self.offsets_retention.as_secs() / 60)),
            Setting::ReplicationFactor => Value::Number(self.replication_factor.into()),
            Setting::MinInsyncReplicas => Value::Number(self.min_insync_replicas.into()),
            Setting::ObjectStore => Value::Store(Store::of(self.object_store.as_ref()?)),
            Setting::KeepDeleted => {
                limit(self.object_store.as_ref()?.keep_deleted.as_millis().try_into().ok())
            }
        })
    }

    /// Returns this configuration with the cluster's object store, if it has none and can reach that one. A node opens
    /// its store only at the start. A store of its own stays: the archive's marker shows whether it is the same.
    #[must_use]
    pub fn with_inherited_store(mut self, policy: &InForce) -> Self {
        let settings = &self.origins.store_settings;
        if let Some(store) = policy.store().filter(|store| store.lacking(settings.access()).is_none())
            && let (None, Ok(backend)) = (&self.object_store, store.backend.parse())
        {
            self.object_store = settings.at(backend, &store.bucket, store.prefix.as_deref(), &store.region);
            for key in Setting::ObjectStore.keys() {
                self.origins.live.insert(key, INHERITED.to_owned());
            }
        }
        self
    }

    /// Returns this configuration with the values of the policy, apart from the object store's location.
    #[must_use]
    pub fn with_policy(mut self, policy: &InForce) -> Self {
        // The first of the seed nodes is alone for a while, and must not create topics with a single replica then.
        let is_growing = matches!(self.formation, Formation::Seeds(_));
        let policy = InForce { nodes: if is_growing { usize::MAX } else { policy.nodes }, ..policy.clone() };
        self.origins.required_logins = policy.logins();
        for setting in Setting::iter() {
            if matches!(setting, Setting::RequiredLogins | Setting::ObjectStore) {
                continue;
            }
            let (value, own) = (policy.value(setting), self.policy_value(setting));
            let is_own = own == value && self.is_set(setting.name());
            let origin = match setting {
                _ if policy.set_at_run_time.contains(&setting) => Some("config set, all nodes"),
                _ if is_own => None,
                _ if policy.values.contains_key(&setting) => Some(INHERITED),
                Setting::AclEnabled if policy.acls_by_default => Some("default with a login"),
                _ => Some("default"),
            };
            let is_overridden =
                own != value && self.is_set(setting.name()) && !policy.set_at_run_time.contains(&setting);
            let origin = origin.map(|origin| match own.as_ref().filter(|_| is_overridden) {
                Some(own) => {
                    format!("{origin}; not in force: {own} from {}", self.own_origin(setting.name()))
                }
                None => origin.to_owned(),
            });
            self.origins.live.extend(origin.map(|origin| (setting.name(), origin)));
            match value {
                Some(value) if own.as_ref() != Some(&value) => self.set_policy_value(setting, value),
                Some(_) => {}
                None => self.origins.declared.remove(setting.name()),
            }
        }
        self
    }

    /// The clients that must log in under the policy. A listener that does not meet this must stay closed.
    pub fn required_logins(&self) -> Logins {
        self.origins.required_logins
    }

    fn set_policy_value(&mut self, setting: Setting, value: Value) {
        match (setting, value) {
            (Setting::AutoJoin | Setting::SchemaRegistry, Value::Flag(flag)) => {
                self.declare(setting, declaration::Value::Boolean(flag));
            }
            (Setting::AclEnabled, Value::Flag(flag)) => self.acl.enabled = flag,
            (Setting::AllowEveryone, Value::Flag(flag)) => self.acl.allow_everyone_if_no_acl_found = flag,
            (Setting::SuperUsers, Value::Principals(names)) => {
                self.acl.super_users = names.into_iter().collect();
                if let Some(oidc) = &mut self.origins.oidc {
                    oidc.super_users.clone_from(&self.acl.super_users);
                }
            }
            (_, Value::Number(number)) => self.set_policy_number(setting, number),
            _ => {}
        }
    }

    /// Sets the value for [`Self::get`], if the setting has a declaration.
    fn declare(&mut self, setting: Setting, value: declaration::Value) {
        if let Some(declared) = settings::ALL.iter().find(|declared| declared.name == setting.name()) {
            self.origins.declared.set(declared, Located::new(value, Origin::Nowhere));
        }
    }

    fn set_policy_number(&mut self, setting: Setting, number: i64) {
        self.declare(setting, declaration::Value::Integer(number));
        let limit = u64::try_from(number).ok();
        match (setting, &mut self.object_store) {
            (Setting::RetentionMs, _) => self.upkeep.log_retention_ms = limit,
            (Setting::RetentionBytes, _) => self.upkeep.log_retention_bytes = limit,
            (Setting::OffsetsRetention, _) => {
                self.offsets_retention = Duration::from_secs(limit.unwrap_or(u64::MAX).saturating_mul(60));
            }
            (Setting::ReplicationFactor, _) => {
                self.replication_factor = number.try_into().unwrap_or(i16::MAX);
            }
            (Setting::MinInsyncReplicas, _) => {
                self.min_insync_replicas = number.try_into().unwrap_or(i32::MAX);
            }
            (Setting::KeepDeleted, Some(store)) => {
                store.keep_deleted = Duration::from_millis(limit.unwrap_or(u64::MAX));
            }
            _ => {}
        }
    }
}

impl Store {
    fn of(config: &ObjectStoreConfig) -> Self {
        let is_remote = config.backend != crate::StoreKind::Local;
        Self {
            backend: config.backend.to_string(),
            bucket: config.bucket.clone(),
            prefix: config.prefix.clone(),
            region: config.region.clone(),
            needs: StoreAccess {
                endpoint: is_remote && config.endpoint.is_some(),
                keys: is_remote && config.access_key.is_some(),
            },
        }
    }
}
