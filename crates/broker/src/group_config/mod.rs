//! The settings of groups that use the consumer protocol: their names, ranges and defaults.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use chronik_common::config::{NodeConfig, settings};
use chronik_coordinator::GroupSettings;
use chronik_kafka::backend::{ConfigEntry, ConfigKind, ConfigSource, Failure};
use chronik_metadata::MetadataImage;
use kafka_protocol::error::ResponseError;

use crate::errors::shortened;

/// The longest id of a group that can have settings, in bytes.
const MAX_ID_BYTES: usize = 1_000;

struct Setting {
    name: &'static str,
    range: RangeInclusive<u64>,
    field: fn(&mut GroupSettings) -> &mut u64,
    documentation: &'static str,
}

const SETTINGS: [Setting; 3] = [
    Setting {
        name: "consumer.assignment.interval.ms",
        range: 0..=15_000,
        field: |settings| &mut settings.assignment_interval_ms,
        documentation: "The least time between two assignments of the group's partitions.",
    },
    Setting {
        name: "consumer.heartbeat.interval.ms",
        range: 100..=600_000,
        field: |settings| &mut settings.heartbeat_interval_ms,
        documentation: "The time between two heartbeats of a member.",
    },
    Setting {
        name: "consumer.session.timeout.ms",
        range: 1_000..=1_800_000,
        field: |settings| &mut settings.session_timeout_ms,
        documentation: "The time after which a member that sends no heartbeats is removed.",
    },
];

/// Returns what holds on this node for groups without settings.
pub(crate) fn defaults(config: &NodeConfig) -> GroupSettings {
    GroupSettings {
        session_timeout_ms: config.get(&settings::GROUP_CONSUMER_SESSION_TIMEOUT_MS),
        heartbeat_interval_ms: config.get(&settings::GROUP_CONSUMER_HEARTBEAT_INTERVAL_MS),
        assignment_interval_ms: config.get(&settings::GROUP_CONSUMER_ASSIGNMENT_INTERVAL_MS),
    }
}

fn with_values(mut settings: GroupSettings, values: Option<&BTreeMap<String, String>>) -> GroupSettings {
    for setting in &SETTINGS {
        if let Some(value) = values.and_then(|values| values.get(setting.name)?.parse().ok()) {
            *(setting.field)(&mut settings) = value;
        }
    }
    settings
}

/// Returns what holds for a group. Its own settings and the node's may not fit together, so the heartbeat interval is
/// limited to half the session timeout.
pub(crate) fn effective(defaults: GroupSettings, image: &MetadataImage, group: &str) -> GroupSettings {
    let settings = with_values(defaults, image.group_configs().get(group));
    GroupSettings {
        heartbeat_interval_ms: settings.heartbeat_interval_ms.min(settings.session_timeout_ms / 2),
        ..settings
    }
}

/// Describes the settings of a group.
pub(crate) fn describe(
    mut defaults: GroupSettings,
    image: &MetadataImage,
    group: &str,
) -> Result<Vec<ConfigEntry>, Failure> {
    check_id(group)?;
    let entry = |setting: &Setting| {
        let default = *(setting.field)(&mut defaults);
        let built_in = *(setting.field)(&mut GroupSettings::default());
        let of_broker =
            |value: u64, source| (format!("group.{}", setting.name), Some(value.to_string()), source);
        let configured = (default != built_in).then(|| of_broker(default, ConfigSource::StaticBroker));
        let own = image.group_configs().get(group).and_then(|values| values.get(setting.name));
        let own = own.map(|value| (setting.name.to_owned(), Some(value.clone()), ConfigSource::DynamicGroup));
        let synonyms: Vec<_> =
            own.into_iter().chain(configured).chain([of_broker(built_in, ConfigSource::Default)]).collect();
        let (_, value, source) = synonyms[0].clone();
        ConfigEntry {
            name: setting.name.to_owned(),
            value,
            read_only: false,
            sensitive: false,
            source,
            kind: ConfigKind::Int,
            documentation: Some(setting.documentation.to_owned()),
            synonyms,
        }
    };
    Ok(SETTINGS.iter().map(entry).collect())
}

fn check_id(group: &str) -> Result<(), Failure> {
    if (1..=MAX_ID_BYTES).contains(&group.len()) {
        return Ok(());
    }
    Err(Failure::new(
        ResponseError::InvalidRequest,
        format!("only groups whose id has 1 to {MAX_ID_BYTES} bytes have settings"),
    ))
}

/// Checks changes of a group's settings, and returns them as they are stored.
pub(crate) fn validated(
    defaults: GroupSettings,
    image: &MetadataImage,
    group: &str,
    mut changes: BTreeMap<String, Option<String>>,
) -> Result<BTreeMap<String, Option<String>>, Failure> {
    let invalid = |message: String| Failure::new(ResponseError::InvalidConfig, message);
    let is_known = |name: &str| SETTINGS.iter().any(|setting| setting.name == name);
    changes.retain(|name, value| value.is_some() || is_known(name));
    let mut values = image.group_configs().get(group).cloned().unwrap_or_default();
    for (name, value) in &mut changes {
        let Some(setting) = SETTINGS.iter().find(|setting| setting.name == name) else {
            let known = SETTINGS.map(|setting| setting.name).join(", ");
            return Err(invalid(format!(
                "unknown group setting '{}'; the settings are {known}",
                shortened(name)
            )));
        };
        values.remove(name);
        let Some(value) = value else { continue };
        let number = value.trim().parse().ok().filter(|number| setting.range.contains(number));
        let (least, most) = (setting.range.start(), setting.range.end());
        let number: u64 =
            number.ok_or_else(|| invalid(format!("{name} must be an integer from {least} to {most}")))?;
        *value = number.to_string();
        values.insert(name.clone(), value.clone());
    }
    let settings = with_values(defaults, Some(&values));
    if !values.is_empty() && settings.session_timeout_ms <= settings.heartbeat_interval_ms {
        let interval = settings.heartbeat_interval_ms;
        return Err(invalid(format!(
            "consumer.session.timeout.ms must be greater than consumer.heartbeat.interval.ms, which is {interval}"
        )));
    }
    Ok(changes)
}
