//! Decides which values of the [cluster-wide settings](chronik_config::policy) are in force.
//!
//! Each broker reports the values that its own configuration sets. A value changes when all brokers that set it agree.
//! A change that can do harm must be set on every broker. It needs an operator's confirmation if it comes from the
//! removal of a setting or from a weaker listener.
//!
//! In an upgraded cluster the policy begins once every broker has reported. Where their values differ then, each broker
//! keeps its own until they agree.
//!
//! Must never: change a broker's values by beginning.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use chronik_config::policy::{InForce, Logins, Report, Setting, Value, Values};
use serde::{Deserialize, Serialize};
use strum::IntoEnumIterator;

use super::broker::{BrokerId, FIRST_INCARNATION};
use super::command::Outcome;
use super::error::MetadataError;
use super::image::MetadataImage;
use super::timelines::Fork;

/// The brokers' reports, and the values that follow from them.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Policy {
    reports: BTreeMap<BrokerId, Report>,
    has_begun: bool,
    values: Values,
    acls_by_default: bool,
    /// The settings that differed at an upgrade, with the value that each broker had; `None` for the default.
    kept: BTreeMap<Setting, BTreeMap<BrokerId, Option<Value>>>,
}

/// A setting whose value in force is not that of the brokers' configurations.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Divergence {
    /// These brokers have other values; `None` for the default.
    Brokers(BTreeMap<BrokerId, Option<Value>>),
    /// No broker sets it any more, and its default waits for a confirmation.
    Removed,
}

impl Policy {
    pub(super) fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// The last report of a broker.
    pub fn report(&self, broker: BrokerId) -> Option<&Report> {
        self.reports.get(&broker)
    }

    fn in_force(&self) -> InForce {
        let (values, acls_by_default) = (self.values.clone(), self.acls_by_default);
        InForce { values, acls_by_default, nodes: self.reports.len(), ..InForce::default() }
    }

    fn own(&self, broker: BrokerId, setting: Setting) -> Option<&Value> {
        self.reports.get(&broker)?.values.get(&setting)
    }

    /// The different values that brokers set.
    fn proposals(&self, setting: Setting) -> BTreeSet<Value> {
        self.reports.values().filter_map(|report| report.values.get(&setting)).cloned().collect()
    }

    fn adopt(&mut self, setting: Setting, value: Option<Value>) {
        self.kept.remove(&setting);
        match value {
            Some(value) => self.values.insert(setting, value),
            None => self.values.remove(&setting),
        };
    }

    /// Adopts the value on which the brokers agree. One that can do harm must be set on all of them, unless `one_suffices`.
    fn decide(&mut self, setting: Setting, one_suffices: bool) {
        let (in_force, mut proposals) = (self.in_force(), self.proposals(setting));
        let (agreed, default) = (proposals.pop_first(), in_force.default_of(setting));
        let new = agreed.clone().or(default.clone());
        // A broker that has kept the default at an upgrade has not agreed to anything else.
        let mut keeping = self.kept.get(&setting).into_iter().flatten();
        let keeps_default =
            keeping.any(|(broker, kept)| kept.is_none() && self.own(*broker, setting).is_none());
        if !proposals.is_empty() || (keeps_default && new != default) {
            return;
        }
        let is_set_on_all = self.reports.values().all(|report| report.values.contains_key(&setting));
        let is_intended =
            agreed.is_some() && (one_suffices || is_set_on_all) && setting != Setting::RequiredLogins;
        let old = in_force.value(setting);
        let counts_replicas = matches!(setting, Setting::ReplicationFactor | Setting::MinInsyncReplicas);
        let is_less_redundant = counts_replicas && agreed.is_some() && new < old;
        if is_intended || (!is_less_redundant && setting.risk(old.as_ref(), new.as_ref()).is_none()) {
            self.adopt(setting, agreed);
        }
    }

    /// Begins the policy from the reports so far. Of values that differ, later brokers inherit the safest.
    fn begin(&mut self) {
        self.has_begun = true;
        for setting in Setting::iter() {
            let default = self.in_force().default_of(setting);
            let effective = |own: &Option<Value>| own.clone().or(default.clone());
            let own: BTreeMap<_, _> =
                self.reports.keys().map(|broker| (*broker, self.own(*broker, setting).cloned())).collect();
            let safest = own.values().cloned().reduce(|safest, next| {
                let (old, new) = (effective(&safest), effective(&next));
                let is_safer = setting.risk(new.as_ref(), old.as_ref()).is_some();
                if is_safer || (safest.is_none() && setting.risk(old.as_ref(), new.as_ref()).is_none()) {
                    next
                } else {
                    safest
                }
            });
            self.adopt(setting, safest.flatten());
            if own.values().map(effective).collect::<BTreeSet<_>>().len() > 1 {
                self.kept.insert(setting, own);
            }
        }
    }

    /// Adopts the value that waits for a confirmation. Weaker listeners can be confirmed as soon as one broker has them,
    /// because a rolling restart would otherwise close one listener after the other.
    pub(super) fn confirm(&mut self, setting: Setting) {
        let mut proposals = self.proposals(setting);
        let weakest = proposals.pop_first();
        if self.has_begun && (proposals.is_empty() || setting == Setting::RequiredLogins) {
            self.adopt(setting, weakest);
        }
    }

    fn divergence(&self, setting: Setting) -> Option<Divergence> {
        let in_force = self.in_force();
        let (value, default) = (in_force.value(setting), in_force.default_of(setting));
        if self.proposals(setting).is_empty() {
            return (value != default).then_some(Divergence::Removed);
        }
        let is_kept =
            |broker: BrokerId| self.kept.get(&setting).is_some_and(|kept| kept.contains_key(&broker));
        let strongest = self.proposals(setting).pop_last().max(value.clone());
        let differs = |(broker, own): &(&BrokerId, Option<Value>)| match own {
            // The weaker listeners are the ones to correct, also after they were confirmed.
            Some(_) if setting == Setting::RequiredLogins => *own != strongest,
            // Brokers may reach one store under different names. Its marker shows whether it is the same.
            Some(_) => setting != Setting::ObjectStore && *own != value,
            None => is_kept(**broker) && default != value,
        };
        let own = self.reports.keys().map(|broker| (broker, self.own(*broker, setting).cloned()));
        let brokers: BTreeMap<_, _> = own.filter(differs).map(|(broker, own)| (*broker, own)).collect();
        (!brokers.is_empty()).then_some(Divergence::Brokers(brokers))
    }
}

impl MetadataImage {
    /// The state of the cluster-wide settings.
    pub fn policy(&self) -> &Arc<Policy> {
        &self.policy
    }

    /// Whether the cluster's schema registry is enabled.
    pub fn has_schema_registry(&self) -> bool {
        self.policy.values.get(&Setting::SchemaRegistry) == Some(&Value::Flag(true))
    }

    /// Whether only the schema registry may write, trim or delete the topic of this name.
    pub fn is_registry_topic(&self, name: &str) -> bool {
        name == crate::SCHEMAS && self.has_schema_registry()
    }

    /// The policy that a broker has to follow, or a new one for `None`. Until the policy begins there is none, and each
    /// broker follows its own configuration.
    pub fn policy_of(&self, broker: Option<BrokerId>) -> Option<InForce> {
        if !self.policy.has_begun {
            return None;
        }
        let mut in_force = InForce { nodes: self.brokers.len(), ..self.policy.in_force() };
        for (setting, kept) in &self.policy.kept {
            match broker.and_then(|broker| kept.get(&broker)) {
                Some(Some(own)) => in_force.values.insert(*setting, own.clone()),
                Some(None) => in_force.values.remove(setting),
                None => None,
            };
        }
        for setting in Setting::iter() {
            if let Some(value) = self.value_at_run_time(setting) {
                in_force.values.insert(setting, value);
                in_force.set_at_run_time.insert(setting);
            }
        }
        if !self.has_own_archive() {
            in_force.values.remove(&Setting::ObjectStore);
        }
        Some(in_force)
    }

    /// The settings whose value in force is not that of the brokers' configurations, unless it was set at run time.
    pub fn policy_divergences(&self) -> Vec<(Setting, Divergence)> {
        let is_decided = |setting: &Setting| {
            let is_used = *setting != Setting::ObjectStore || self.has_own_archive();
            self.policy.has_begun && is_used && self.value_at_run_time(*setting).is_none()
        };
        let decided = Setting::iter().filter(is_decided);
        decided.filter_map(|setting| Some((setting, self.policy.divergence(setting)?))).collect()
    }

    /// Describes each change of the settings on access since an earlier image: `acl.enabled true → false`.
    pub fn access_changes_since(&self, earlier: &Self) -> Vec<String> {
        use Setting::{AclEnabled, AllowEveryone, RequiredLogins, SuperUsers};
        self.policy_changes_since(earlier, &[AclEnabled, SuperUsers, AllowEveryone, RequiredLogins])
    }

    /// Describes each change of the default retention and replication since an earlier image.
    pub fn default_changes_since(&self, earlier: &Self) -> Vec<String> {
        use Setting::{MinInsyncReplicas, OffsetsRetention, ReplicationFactor, RetentionBytes, RetentionMs};
        let settings = [RetentionMs, RetentionBytes, OffsetsRetention, ReplicationFactor, MinInsyncReplicas];
        self.policy_changes_since(earlier, &settings)
    }

    fn policy_changes_since(&self, earlier: &Self, settings: &[Setting]) -> Vec<String> {
        if Arc::ptr_eq(&self.policy, &earlier.policy) || !earlier.policy.has_begun {
            return Vec::new();
        }
        let (before, after) = (earlier.policy.in_force(), self.policy.in_force());
        let change = |setting: Setting| {
            let (old, new) = (before.value(setting)?, after.value(setting)?);
            (old != new).then(|| format!("{} {old} → {new}", setting.name()))
        };
        settings.iter().copied().filter_map(change).collect()
    }

    /// Whether a majority has shared the store. A clone must not be led to the store of its original.
    fn has_own_archive(&self) -> bool {
        self.archive_id.is_some() && self.timelines.fork() != Some(Fork::Clone)
    }

    fn value_at_run_time(&self, setting: Setting) -> Option<Value> {
        let text = self.node_settings.of(None).get(setting.name()).filter(|_| setting.is_live())?;
        text.parse().ok().map(Value::Number)
    }

    pub(super) fn report_policy(
        &mut self,
        id: BrokerId,
        report: Report,
        unmet: BTreeSet<Setting>,
    ) -> Result<Outcome, MetadataError> {
        let known = self.broker(id).ok_or_else(|| self.unknown_broker(id))?;
        let is_forming = known.incarnation == FIRST_INCARNATION && self.policy.report(id).is_none();
        if known.unmet_policy != unmet
            && let Some(broker) = Arc::make_mut(&mut self.brokers).get_mut(&id)
        {
            broker.unmet_policy = unmet;
        }
        if self.policy.report(id) != Some(&report) {
            self.replace_report(id, Some(report), is_forming);
        }
        Ok(Outcome::PolicyReported)
    }

    /// Replaces or removes a broker's report, and decides the settings whose values it changes. `is_forming` marks the
    /// first report of an initial voter, which counts the same in whatever order they arrive.
    pub(super) fn replace_report(&mut self, id: BrokerId, report: Option<Report>, is_forming: bool) {
        let policy = Arc::make_mut(&mut self.policy);
        let has_login = report.as_ref().is_some_and(|report| report.has_login);
        let previous = policy.reports.remove(&id);
        if let Some(report) = report {
            policy.reports.insert(id, report);
        } else {
            for kept in policy.kept.values_mut() {
                kept.remove(&id);
            }
        }
        if policy.has_begun {
            let had_acls = policy.in_force().value(Setting::AclEnabled) == Some(Value::Flag(true));
            let has_left = !policy.reports.contains_key(&id);
            for setting in Setting::iter() {
                let before = previous.as_ref().and_then(|report| report.values.get(&setting));
                // The first broker that turns ACLs on must bring their exceptions along, or clients are locked out.
                let is_exception = matches!(setting, Setting::SuperUsers | Setting::AllowEveryone);
                if has_left || before != policy.own(id, setting) {
                    policy.decide(setting, is_forming || (is_exception && !had_acls));
                }
            }
        } else if !policy.reports.is_empty()
            && (self.has_strict_defaults || self.brokers.keys().all(|id| policy.reports.contains_key(id)))
        {
            policy.acls_by_default = self.has_strict_defaults && has_login;
            policy.begin();
        }
        // A login that is added later leaves anonymous clients alone, for as long as they have a listener.
        if self.has_strict_defaults && policy.in_force().logins() == Logins::All {
            policy.acls_by_default = true;
        }
    }
}
