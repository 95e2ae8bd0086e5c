//! Lists and changes the run-time values of node settings. [`chronik_cluster::live_config`] applies them.
//!
//! The same requests reach the topic defaults, which are Kafka's dynamic broker settings ([`chronik_node::data::topics`]).

use std::collections::BTreeMap;

use chronik_admin_types::ErrorCode::{Internal, InvalidConfig, RestartRequired, UnknownSetting};
use chronik_admin_types::v1::{
    AlterSettingsRequest, ChangedValue, LiveSetting, LiveSettings, SettingsReport,
};
use chronik_config::live::{self, LiveError};
use chronik_config::policy::Setting;
use chronik_metadata::{
    Command, MetadataImage, Outcome, THROTTLES, default_names, defaulted_by, describe_defaults,
};
use chronik_util::nearest;

use chronik_history::Consequences;
use chronik_node::base::context::Context;
use chronik_node::base::errors::{ErrorKind, ServiceError, TIMEOUT, invalid};

use super::policy;
use super::topic_changes::TopicChanges;

type Values = BTreeMap<String, String>;
/// New values by name; `None` removes one.
type Changes = BTreeMap<String, Option<String>>;

/// The node settings that a topic default overrides at run time, and its name.
const TOPIC_DEFAULTS: [(&str, &str); 4] = [
    ("log_retention_ms", "log.retention.ms"),
    ("log_retention_bytes", "log.retention.bytes"),
    ("broker.message_max_bytes", "message.max.bytes"),
    ("min_insync_replicas", "min.insync.replicas"),
];

/// Lists the run-time values for single nodes and for all, and the names of the settings that can change.
pub fn list(context: &Context) -> LiveSettings {
    let image = context.metadata.image();
    let of_scope = |node_id| {
        let defaults =
            image.broker_settings().of(node_id).iter().filter(|(name, _)| defaulted_by(name).is_some());
        let values = image.node_settings().of(node_id).iter().chain(defaults);
        values.map(move |(name, value)| LiveSetting { name: name.clone(), node_id, value: value.clone() })
    };
    let mut settings: Vec<_> =
        image.brokers().keys().copied().map(Some).chain([None]).flat_map(of_scope).collect();
    settings.sort();
    let changeable = live::names().into_iter().chain(default_names().map(|(_, name)| name));
    LiveSettings { settings, changeable: changeable.map(str::to_owned).collect() }
}

/// Translates changes into those of Kafka's dynamic broker settings that have the same effect on topics.
fn topic_defaults_of(context: &Context, changes: &[ChangedValue]) -> Changes {
    let image = context.metadata.image();
    let translate = |ChangedValue { name, new, .. }: &ChangedValue| {
        let Some((_, kafka)) = TOPIC_DEFAULTS.iter().find(|(ours, _)| ours == name) else {
            return defaulted_by(name).map(|_| (name.clone(), new.clone()));
        };
        let is_overridden = image.broker_settings().of(None).contains_key(*kafka);
        (!is_overridden).then(|| ((*kafka).to_owned(), new.clone()))
    };
    changes.iter().filter_map(translate).collect()
}

/// Like [`alter`]; a dry run also reports the effect on the topics.
pub async fn alter_with_effect(
    context: &Context,
    topics: &TopicChanges,
    request: AlterSettingsRequest,
    consequences: &Consequences,
) -> Result<SettingsReport, ServiceError> {
    let mut report = alter(context, request, consequences).await?;
    if report.dry_run {
        report.effect =
            topics.effect_of_defaults(report.node_id, topic_defaults_of(context, &report.changes)).await;
    }
    Ok(report)
}

/// Changes values, and waits until this node has applied them.
pub async fn alter(
    context: &Context,
    request: AlterSettingsRequest,
    consequences: &Consequences,
) -> Result<SettingsReport, ServiceError> {
    let AlterSettingsRequest { node_id, settings, dry_run, reason: _ } = request;
    let mut confirmed = BTreeMap::new();
    let (previous, values) = if settings.keys().any(|name| defaulted_by(name).is_some()) {
        alter_topic_defaults(context, node_id, settings, dry_run, consequences).await?
    } else {
        alter_node_settings(context, node_id, settings, dry_run, &mut confirmed, consequences).await?
    };
    let mut overridden_by = list(context).settings;
    overridden_by.retain(|own| node_id.is_none() && own.node_id.is_some() && values.contains_key(&own.name));
    let changes = values.into_iter().map(|(name, new)| {
        confirmed.remove(&name).unwrap_or_else(|| ChangedValue {
            old: previous.get(&name).cloned(),
            name,
            new,
        })
    });
    let changes = changes.filter(|value| value.old != value.new).collect();
    Ok(SettingsReport { node_id, dry_run, changes, overridden_by, ..SettingsReport::default() })
}

/// Returns the previous values of the scope, and the changes in their canonical form. `confirmed` gets the changes of
/// the policy that have waited for this request.
async fn alter_node_settings(
    context: &Context,
    node_id: Option<i32>,
    settings: Changes,
    dry_run: bool,
    confirmed: &mut BTreeMap<String, ChangedValue>,
    consequences: &Consequences,
) -> Result<(Values, Changes), ServiceError> {
    let has_policy = settings.keys().any(|name| Setting::named(name).is_some());
    let before = if has_policy { context.current_image().await? } else { context.metadata.image() };
    let values = validate(context, node_id, settings)?;
    let command = Command::AlterNodeSettings { node: node_id, changes: values.clone() };
    let mut after = (*before).clone();
    let planned = after.apply(command.clone());
    consequences.add_hazards(policy::hazards(&before, &after));
    *confirmed = policy::confirmed(&before, &after);
    let outcome =
        if dry_run { planned? } else { context.propose_tracked(command, TIMEOUT, consequences).await? };
    let Outcome::NodeSettingsAltered { previous } = outcome else {
        let message = "the metadata returned the outcome of another command";
        return Err(ServiceError::new(
            ErrorKind::Internal,
            Internal,
            message,
            "report this as a bug in Chronik",
        ));
    };
    if !dry_run {
        let is_applied = |image: &MetadataImage| has_all(image.node_settings().of(node_id), &values);
        context.wait_until_applied(TIMEOUT, is_applied).await;
        if has_policy {
            // A confirmation leaves no value to wait for.
            drop(context.current_image().await);
        }
        context.live_config.refresh();
    }
    Ok((previous, values))
}

/// Like [`alter_node_settings`], for Kafka's dynamic broker settings.
async fn alter_topic_defaults(
    context: &Context,
    broker: Option<i32>,
    mut changes: Changes,
    dry_run: bool,
    consequences: &Consequences,
) -> Result<(Values, Changes), ServiceError> {
    if let Some(other) = changes.keys().find(|name| defaulted_by(name).is_none()) {
        context.config.check_live(other).map_err(|error| rejection(context, &error))?;
        let message = format!("the node setting {other} cannot be changed atomically with topic defaults");
        return Err(invalid(InvalidConfig, message, "change it in a separate request"));
    }
    let before = context.current_image().await?;
    let (mut after, command) =
        ((*before).clone(), Command::AlterBrokerConfig { broker, changes: changes.clone() });
    after.apply(command.clone())?;
    for (name, value) in &mut changes {
        *value = after.broker_settings().of(broker).get(name).cloned();
    }
    if dry_run {
        context.classify(&command, consequences);
    } else {
        context.propose_tracked(command, TIMEOUT, consequences).await?;
        let is_applied = |image: &MetadataImage| has_all(image.broker_settings().of(broker), &changes);
        context.wait_until_applied(TIMEOUT, is_applied).await;
    }
    Ok((before.broker_settings().of(broker).clone(), changes))
}

fn has_all(values: &Values, changes: &Changes) -> bool {
    changes.iter().all(|(name, value)| values.get(name) == value.as_ref())
}

/// Returns the values in their canonical form.
fn validate(context: &Context, node: Option<i32>, mut settings: Changes) -> Result<Changes, ServiceError> {
    if settings.is_empty() {
        return Err(invalid(InvalidConfig, "no setting is named", changeable()));
    }
    let image = context.metadata.image();
    for (name, value) in &mut settings {
        let of_cluster = Setting::named(name);
        let checked = match value {
            Some(text) => context.config.live_value(name, text).map(|canonical| *text = canonical),
            // A value that another version has set can always be removed.
            None if image.node_settings().of(node).contains_key(name) => Ok(()),
            None if of_cluster.is_some() => Ok(()),
            None => context.config.check_live(name),
        };
        checked.map_err(|error| rejection(context, &error))?;
        if let Some(setting) = of_cluster {
            policy::check(&image, node, setting, value.as_deref())?;
        }
    }
    Ok(settings)
}

fn rejection(context: &Context, error: &LiveError) -> ServiceError {
    const RESTART: &str =
        "change it in each node's configuration and restart the nodes: see chronikctl restart-plan";
    let is_kafka_setting =
        |name: &str| describe_defaults(&context.topic_defaults()).iter().any(|entry| entry.name == name);
    let (code, remedy) = match error {
        LiveError::BadValue { remedy, .. } => (InvalidConfig, remedy.clone()),
        LiveError::NeedsRestart(name) => match TOPIC_DEFAULTS.iter().find(|(ours, _)| ours == name) {
            Some((_, kafka)) => (RestartRequired, format!("set {kafka} instead, or {RESTART}")),
            None => (RestartRequired, RESTART.to_owned()),
        },
        LiveError::Unknown { name, .. } if THROTTLES.contains(&name.as_str()) => {
            (UnknownSetting, "Kafka's replication throttles have no effect: set replica_move_rate".to_owned())
        }
        LiveError::Unknown { name, .. } if is_kafka_setting(name) => {
            (UnknownSetting, "it is a Kafka broker setting that has no effect".to_owned())
        }
        LiveError::Unknown { name, .. } if let Some(similar) = similar_default(name) => {
            (UnknownSetting, format!("did you mean {similar}?"))
        }
        LiveError::Unknown { similar: Some(similar), .. } => {
            (UnknownSetting, format!("did you mean {similar}?"))
        }
        LiveError::Unknown { .. } => (UnknownSetting, changeable()),
    };
    invalid(code, error.to_string(), remedy)
}

/// As in Kafka, the variants in hours and minutes cannot be changed at run time.
fn similar_default(name: &str) -> Option<String> {
    let in_ms = name.replace(".hours", ".ms").replace(".minutes", ".ms");
    let names: Vec<_> = default_names().map(|(_, name)| name).collect();
    nearest(&in_ms, &names).filter(|_| name.contains('.')).map(str::to_owned)
}

fn changeable() -> String {
    format!("these can be changed at run time: {}", live::names().join(", "))
}
