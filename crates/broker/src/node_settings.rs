//! Lists and changes the run-time values of node settings. [`chronik_cluster::live_config`] applies them.
//!
//! Kafka's dynamic broker settings are separate ([`crate::topics`]): no setting can be changed in both ways.

use std::collections::BTreeMap;

use chronik_common::admin::v1::{
    AlterSettingsRequest, AlteredSettings, ChangedValue, LiveSetting, LiveSettings,
};
use chronik_common::config::live::{self, LiveError};
use chronik_metadata::{Command, MetadataImage, Outcome, THROTTLES, describe_defaults};
use tokio::time::Instant;

use crate::context::Context;
use crate::errors::{ErrorKind, ServiceError, TIMEOUT, invalid};

/// The settings whose effect Kafka's tools can change at run time, and Kafka's names for them.
const TOPIC_DEFAULTS: [(&str, &str); 4] = [
    ("log_retention_ms", "log.retention.ms"),
    ("log_retention_bytes", "log.retention.bytes"),
    ("broker.message_max_bytes", "message.max.bytes"),
    ("min_insync_replicas", "min.insync.replicas"),
];

pub(crate) fn list(context: &Context) -> LiveSettings {
    let image = context.metadata.image();
    let stored = image.node_settings();
    let of_scope = |node_id| {
        let values = stored.of(node_id).clone().into_iter();
        values.map(move |(name, value)| LiveSetting { name, node_id, value })
    };
    let mut settings: Vec<_> = stored.nodes().map(Some).chain([None]).flat_map(of_scope).collect();
    settings.sort();
    LiveSettings { settings, changeable: live::names().into_iter().map(str::to_owned).collect() }
}

/// Changes values, and waits until this node has applied them.
pub(crate) async fn alter(
    context: &Context,
    request: AlterSettingsRequest,
) -> Result<AlteredSettings, ServiceError> {
    let AlterSettingsRequest { node_id, settings, dry_run, reason: _ } = request;
    let values = validate(context, node_id, settings)?;
    let command = Command::AlterNodeSettings { node: node_id, changes: values.clone() };
    let metadata = &context.metadata;
    let outcome = if dry_run {
        (*metadata.image()).clone().apply(command)?
    } else {
        context.propose_tracked(command, TIMEOUT).await?
    };
    let Outcome::NodeSettingsAltered { previous } = outcome else {
        let message = "the metadata returned the outcome of another command";
        return Err(ServiceError::new(
            ErrorKind::Internal,
            "internal",
            message,
            "report this as a bug in Chronik",
        ));
    };
    if !dry_run {
        let is_applied = |image: &MetadataImage| {
            values.iter().all(|(name, value)| image.node_settings().of(node_id).get(name) == value.as_ref())
        };
        metadata.wait_for(Instant::now() + TIMEOUT, is_applied).await;
        context.live_config.refresh();
    }
    let mut overridden_by = list(context).settings;
    overridden_by.retain(|own| node_id.is_none() && own.node_id.is_some() && values.contains_key(&own.name));
    let changes =
        values.into_iter().map(|(name, new)| ChangedValue { old: previous.get(&name).cloned(), name, new });
    let changes = changes.filter(|value| value.old != value.new).collect();
    Ok(AlteredSettings { node_id, dry_run, changes, overridden_by })
}

/// Returns the values in their canonical form.
fn validate(
    context: &Context,
    node: Option<i32>,
    mut settings: BTreeMap<String, Option<String>>,
) -> Result<BTreeMap<String, Option<String>>, ServiceError> {
    if settings.is_empty() {
        return Err(invalid("invalid_config", "no setting is named", changeable()));
    }
    let image = context.metadata.image();
    for (name, value) in &mut settings {
        let checked = match value {
            Some(text) => context.config.live_value(name, text).map(|canonical| *text = canonical),
            // A value that another version has set can always be removed.
            None if image.node_settings().of(node).contains_key(name) => Ok(()),
            None => context.config.check_live(name),
        };
        checked.map_err(|error| rejection(context, &error))?;
    }
    Ok(settings)
}

fn rejection(context: &Context, error: &LiveError) -> ServiceError {
    const RESTART: &str =
        "change it in each node's configuration and restart the nodes: see chronikctl restart-plan";
    let is_kafka_setting =
        |name: &str| describe_defaults(&context.topic_defaults()).iter().any(|entry| entry.name == name);
    let (code, remedy) = match error {
        LiveError::BadValue { remedy, .. } => ("invalid_config", remedy.clone()),
        LiveError::NeedsRestart(name) => match TOPIC_DEFAULTS.iter().find(|(ours, _)| ours == name) {
            Some((_, kafka)) => {
                ("restart_required", format!("set {kafka} with kafka-configs instead, or {RESTART}"))
            }
            None => ("restart_required", RESTART.to_owned()),
        },
        LiveError::Unknown { name, .. } if THROTTLES.contains(&name.as_str()) => (
            "unknown_setting",
            "Kafka's replication throttles have no effect: set replica_move_rate".to_owned(),
        ),
        LiveError::Unknown { name, .. } if is_kafka_setting(name) => {
            ("unknown_setting", "it is a Kafka broker setting: change it with kafka-configs".to_owned())
        }
        LiveError::Unknown { similar: Some(similar), .. } => {
            ("unknown_setting", format!("did you mean {similar}?"))
        }
        _ => ("unknown_setting", changeable()),
    };
    invalid(code, error.to_string(), remedy)
}

fn changeable() -> String {
    format!("these can be changed at run time: {}", live::names().join(", "))
}
