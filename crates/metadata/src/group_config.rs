//! The settings that clients have set for single consumer groups. A group need not exist, and keeps its settings when it
//! is deleted, as in Kafka.
//!
//! Names and values are opaque here; the proposer validates them.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::command::Outcome;
use super::error::MetadataError;
use super::image::MetadataImage;

/// The most groups that can have settings.
pub(crate) const MAX_GROUPS: usize = 10_000;

/// Values by group id and by the name of the setting. No group is without values.
pub type GroupConfigs = BTreeMap<String, BTreeMap<String, String>>;

/// The names of the values that identify the owner of a group's dead letters begin with this.
const OWNER_PREFIX: &str = "errors.deadletterqueue.owner.";

/// The values of a group that clients can read and set.
pub fn group_overrides(values: &BTreeMap<String, String>) -> BTreeMap<String, String> {
    let mut overrides = values.clone();
    overrides.retain(|name, _| !name.starts_with(OWNER_PREFIX));
    overrides
}

impl MetadataImage {
    /// The settings of all groups that have any.
    pub fn group_configs(&self) -> &GroupConfigs {
        &self.group_configs
    }

    /// The [`group_overrides`] of all groups that have any.
    pub fn all_group_overrides(&self) -> GroupConfigs {
        let all = self.group_configs.iter().map(|(group, values)| (group.clone(), group_overrides(values)));
        all.filter(|(_, values)| !values.is_empty()).collect()
    }

    pub(super) fn alter_group_config(
        &mut self,
        group: String,
        changes: BTreeMap<String, Option<String>>,
    ) -> Result<Outcome, MetadataError> {
        let mut values = self.group_configs.get(&group).cloned().unwrap_or_default();
        for (name, value) in changes {
            match value {
                Some(value) => values.insert(name, value),
                None => values.remove(&name),
            };
        }
        if values.is_empty() {
            Arc::make_mut(&mut self.group_configs).remove(&group);
        } else if self.group_configs.len() < MAX_GROUPS || self.group_configs.contains_key(&group) {
            Arc::make_mut(&mut self.group_configs).insert(group, values.clone());
        } else {
            let reason = format!("{MAX_GROUPS} groups have settings already; delete those of unused groups");
            return Err(MetadataError::LimitReached { reason });
        }
        Ok(Outcome::GroupConfigAltered { values })
    }
}
