//! Node settings that operators have changed at run time, by their names in a node's configuration file.
//!
//! Names and values are opaque here. The proposer validates them, so that a version can make more settings
//! changeable without a new feature level.

use std::collections::BTreeMap;
use std::sync::Arc;

use chronik_config::policy::Setting;
use serde::{Deserialize, Serialize};

use super::broker::BrokerId;
use super::command::Outcome;
use super::error::MetadataError;
use super::image::MetadataImage;

/// The most bytes of names and values for one node, or for all nodes.
const MAX_BYTES: usize = 16 << 10;

type Values = BTreeMap<String, String>;

/// The node settings that are set at run time in a cluster.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeSettings {
    all: Values,
    by_node: BTreeMap<BrokerId, Values>,
}

impl NodeSettings {
    /// Whether nothing is set.
    pub fn is_empty(&self) -> bool {
        self.all.is_empty() && self.by_node.is_empty()
    }

    /// The values that are set for one node; `None`: for all nodes.
    pub fn of(&self, node: Option<BrokerId>) -> &BTreeMap<String, String> {
        static EMPTY: Values = Values::new();
        node.map_or(&self.all, |id| self.by_node.get(&id).unwrap_or(&EMPTY))
    }

    /// The nodes that have values of their own.
    pub fn nodes(&self) -> impl Iterator<Item = BrokerId> {
        self.by_node.keys().copied()
    }

    pub(super) fn replace(&mut self, node: Option<BrokerId>, values: Values) {
        match node {
            None => self.all = values,
            Some(id) if values.is_empty() => drop(self.by_node.remove(&id)),
            Some(id) => drop(self.by_node.insert(id, values)),
        }
    }
}

impl MetadataImage {
    /// The node settings that are set at run time.
    pub fn node_settings(&self) -> &Arc<NodeSettings> {
        &self.node_settings
    }

    pub(super) fn alter_node_settings(
        &mut self,
        node: Option<BrokerId>,
        changes: BTreeMap<String, Option<String>>,
    ) -> Result<Outcome, MetadataError> {
        if let Some(id) = node.filter(|id| !self.registered(*id)) {
            return Err(MetadataError::UnknownBroker { id, known: self.brokers.keys().copied().collect() });
        }
        let previous = self.node_settings.of(node).clone();
        let mut values = previous.clone();
        let without_value =
            changes.iter().filter(|(name, value)| value.is_none() && !previous.contains_key(*name));
        let confirmed: Vec<_> = without_value.filter_map(|(name, _)| Setting::named(name)).collect();
        for (name, value) in changes {
            match value {
                Some(value) => values.insert(name, value),
                None => values.remove(&name),
            };
        }
        if values.iter().map(|(name, value)| name.len() + value.len()).sum::<usize>() > MAX_BYTES {
            let reason = format!("the settings of a node would exceed {MAX_BYTES} bytes");
            return Err(MetadataError::LimitReached { reason });
        }
        Arc::make_mut(&mut self.node_settings).replace(node, values);
        for setting in confirmed.into_iter().filter(|_| node.is_none()) {
            Arc::make_mut(&mut self.policy).confirm(setting);
        }
        Ok(Outcome::NodeSettingsAltered { previous })
    }
}
