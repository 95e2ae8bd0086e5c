//! Checks the changes of cluster-wide settings that operators make at run time, and finds their hazards.

use std::collections::BTreeMap;

use chronik_admin_types::ErrorCode::{InvalidConfig, PolicyDiffers, RestartRequired};
use chronik_admin_types::v1::{ChangedValue, Hazard};
use chronik_config::policy::{Risk, Setting, Value};
use chronik_metadata::{BrokerId, Command, Divergence, MetadataImage};
use strum::IntoEnumIterator;

use chronik_node::base::errors::{ServiceError, conflict, invalid};

/// Rejects a change of a cluster-wide setting that could not take effect. `None` removes a value or confirms a change.
pub(super) fn check(
    image: &MetadataImage,
    node: Option<BrokerId>,
    setting: Setting,
    value: Option<&str>,
) -> Result<(), ServiceError> {
    let name = setting.name();
    if node.is_some() {
        let message = format!("{name} has one value for the whole cluster");
        return Err(invalid(InvalidConfig, message, "name no node"));
    }
    if image.policy_of(None).is_none() {
        let message = format!("{name} cannot be changed at run time before the upgrade is complete");
        return Err(invalid(RestartRequired, message, "see chronikctl status for the feature level"));
    }
    let nodes = image.brokers().len();
    if setting == Setting::ReplicationFactor && value.and_then(|it| it.parse::<usize>().ok()) > Some(nodes) {
        let message = format!("{name} exceeds the number of nodes");
        return Err(invalid(InvalidConfig, message, format!("set it to {nodes} or less, or add nodes")));
    }
    let is_disputed = |(it, divergence): &(Setting, Divergence)| {
        *it == setting && setting != Setting::RequiredLogins && matches!(divergence, Divergence::Brokers(_))
    };
    if value.is_none() && image.policy_divergences().iter().any(is_disputed) {
        let message = format!("{name} is still set in the configuration of some nodes");
        let remedy =
            "remove it, or set the same value on every node, and restart them: see chronikctl health";
        return Err(invalid(RestartRequired, message, remedy));
    }
    Ok(())
}

/// Rejects the removal of a node whose own value alone keeps a harmful value of the other nodes from taking effect.
pub(crate) fn check_removal(image: &MetadataImage, node: BrokerId) -> Result<(), ServiceError> {
    let lost = image.broker(node).map(|broker| broker.directory_id).into_iter().collect();
    let mut after = image.clone();
    // The removal itself reports why a node cannot leave.
    if after.apply(Command::Recover { lost, partitions: Vec::new(), metadata_from: None, now_ms: 0 }).is_err()
    {
        return Ok(());
    }
    let mut changes = differences(image, &after, None).into_iter();
    let Some((setting, _, Some(new))) =
        changes.find(|(it, old, new)| it.risk(old.as_ref(), new.as_ref()).is_some())
    else {
        return Ok(());
    };
    let message = format!(
        "without node {node}, the other nodes' {} of {new} would take effect, which can delete data or weaken security",
        setting.name()
    );
    let remedy = "first give all nodes the same value, and restart them: see chronikctl health";
    Err(conflict(PolicyDiffers, message, remedy))
}

/// The values in force on a broker before and after a change, where they differ.
fn differences(
    before: &MetadataImage,
    after: &MetadataImage,
    broker: Option<BrokerId>,
) -> Vec<(Setting, Option<Value>, Option<Value>)> {
    let Some((old, new)) = before.policy_of(broker).zip(after.policy_of(broker)) else { return Vec::new() };
    let values = Setting::iter().map(|setting| (setting, old.value(setting), new.value(setting)));
    values.filter(|(_, old, new)| old != new).collect()
}

/// The hazards of the changes to the policy between two images.
pub(crate) fn hazards(before: &MetadataImage, after: &MetadataImage) -> Vec<Hazard> {
    let changes = before.brokers().keys().flat_map(|broker| differences(before, after, Some(*broker)));
    let hazard = |(setting, old, new): (Setting, Option<Value>, Option<Value>)| {
        Some(match setting.risk(old.as_ref(), new.as_ref()) {
            Some(Risk::WeakerSecurity) => Hazard::WeakerSecurity,
            Some(Risk::RecordDeletion) => Hazard::ShorterRetention,
            Some(Risk::OffsetDeletion) => Hazard::OffsetDeletion,
            Some(Risk::NoArchive) => Hazard::NoArchive,
            None if setting == Setting::MinInsyncReplicas && new < old => Hazard::LowerMinIsr,
            None => return None,
        })
    };
    changes.filter_map(hazard).collect()
}

/// The changes that were waiting for a confirmation, by name. They replace no value that was set at run time.
pub(super) fn confirmed(before: &MetadataImage, after: &MetadataImage) -> BTreeMap<String, ChangedValue> {
    let is_confirmed = |(setting, ..): &(Setting, _, _)| {
        [before, after].iter().all(|image| !image.node_settings().of(None).contains_key(setting.name()))
    };
    let change = |(setting, old, new): (Setting, Option<Value>, Option<Value>)| {
        let [old, new] = [old, new].map(|value| value.as_ref().map(Value::to_string));
        (setting.name().to_owned(), ChangedValue { name: setting.name().to_owned(), old, new })
    };
    differences(before, after, None).into_iter().filter(is_confirmed).map(change).collect()
}
