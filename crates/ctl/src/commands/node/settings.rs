//! `config list`, `config set` and `config unset` for the settings of nodes and the defaults of topics.

use std::collections::BTreeMap;

use chronik_admin_types::v1::{
    ALTER_SETTINGS, AlterSettingsRequest, ChangedValue, LIST_SETTINGS, LiveSettings, SettingsReport,
    settings_scope,
};
use chronik_common::admin::AdminClient;
use chronik_common::admin::command::{CommandError, Report};
use chronik_config::{live, policy};
use chronik_metadata::{built_in, default_names, defaulted_by};
use chronik_util::screen::{hanging, width};
use chronik_util::units;
use clap_complete::engine::{ArgValueCandidates, CompletionCandidate};

use crate::support::call::Call;
use crate::support::confirm::{ChangeArgs, Risk};
use crate::support::preview::{self, Preview};
use crate::support::table::{Column, prose, render, text};
use crate::support::{completion, effect, undo};

/// Completes the names of the settings, each followed by `suffix`.
pub(crate) fn candidates(suffix: &'static str) -> ArgValueCandidates {
    ArgValueCandidates::new(move || {
        if completion::has_flag("--topic") {
            return completion::topic_setting_names(suffix);
        }
        live::names()
            .into_iter()
            .chain(default_names().map(|(_, name)| name))
            .map(|name| CompletionCandidate::new(format!("{name}{suffix}")))
            .collect::<Vec<_>>()
    })
}

pub(crate) async fn list(call: &Call<'_>) -> Result<Report, CommandError> {
    let live = call.client()?.fetch_current(&LIST_SETTINGS, [], &[]).await?;
    let names = || live.settings.iter().map(|setting| setting.name.clone()).collect();
    call.report("LiveSettings", &live, |width| render_list(&live, width), names)
}

pub(crate) async fn alter(
    call: &Call<'_>,
    change: ChangeArgs,
    node_id: Option<i32>,
    settings: BTreeMap<String, Option<String>>,
) -> Result<Report, CommandError> {
    if let Some(name) = settings.keys().find(|name| built_in(name).is_some() && defaulted_by(name).is_none())
    {
        let default = default_names().find(|(of_topics, _)| of_topics == name);
        let default = default.map(|(_, default)| format!(", or use {default} for the default of all topics"));
        return Err(CommandError::Usage(format!(
            "{name} is a topic setting; name the topic with --topic{}",
            default.unwrap_or_default()
        )));
    }
    let has_defaults = settings.keys().any(|name| defaulted_by(name).is_some());
    let has_policy = settings.keys().any(|name| policy::Setting::named(name).is_some());
    let client = call.client()?;
    let reason = change.reason.clone();
    let mut request = AlterSettingsRequest { node_id, settings, dry_run: true, reason };
    let what = format!("change the settings of {}", settings_scope(node_id));
    let dry_run = async |client: &AdminClient| {
        let plan = client.send(&ALTER_SETTINGS, [], &request).await?;
        let deletes_records = plan
            .effect
            .as_ref()
            .is_some_and(|effect| effect.records > 0 || !effect.unknown_partitions.is_empty())
            || effect::starts_compaction(&plan.changes);
        Ok(Preview { text: render_change(&plan, width()), deletes_records, needs_consent: false })
    };
    if has_defaults || has_policy || call.is_protected() {
        preview::review(call, &client, &change, &what, dry_run).await?;
    } else {
        call.pass(&change, &what, Risk::Harmless)?;
    }
    request.dry_run = change.dry_run;
    let done = client.send(&ALTER_SETTINGS, [], &request).await?;
    let names = || done.changes.iter().map(|value| value.name.clone()).collect();
    let losses = if has_policy && done.effect.is_none() {
        preview::later_losses(&client.hazards())
    } else {
        String::new()
    };
    let report =
        call.report("AlteredSettings", &done, |width| render_change(&done, width) + &losses, names)?;
    Ok(undo::with_hint(report, call, &client))
}

const LIST: [Column; 3] = [text("NAME", 0), text("SCOPE", 0), prose("VALUE", 0)];

fn render_list(live: &LiveSettings, width: Option<u16>) -> String {
    let rows = live
        .settings
        .iter()
        .map(|set| vec![set.name.clone(), settings_scope(set.node_id), with_unit(&set.name, &set.value)]);
    let mut out = if live.settings.is_empty() {
        "No node setting is set at run time.\n".to_owned()
    } else {
        render(&LIST, rows, width)
    };
    out.push('\n');
    let (defaults, own): (Vec<_>, Vec<_>) =
        live.changeable.iter().map(String::as_str).partition(|name| defaulted_by(name).is_some());
    hanging(&mut out, "", &format!("\"config set\" can change: {}.", own.join(", ")), width);
    if !defaults.is_empty() {
        hanging(
            &mut out,
            "",
            "It also sets topic defaults, such as log.retention.ms; -o json lists them.",
            width,
        );
    }
    out
}

fn render_change(altered: &SettingsReport, width: Option<u16>) -> String {
    let scope = settings_scope(altered.node_id);
    let mut out = match (altered.changes.is_empty(), altered.dry_run) {
        (true, _) => format!("Nothing to change for {scope}.\n"),
        (false, true) => format!("Dry run: would change the settings of {scope}:\n"),
        (false, false) => format!("Changed the settings of {scope}:\n"),
    };
    for ChangedValue { name, old, new } in &altered.changes {
        let [old, new] =
            [old, new].map(|value| value.as_ref().map_or("not set".into(), |v| with_unit(name, v)));
        hanging(&mut out, "  ", &format!("{name}: {old} → {new}"), width);
    }
    if altered.changes.iter().any(|value| defaulted_by(&value.name).is_some()) {
        hanging(
            &mut out,
            "",
            "A default applies to all existing and new topics without a value of their own.",
            width,
        );
    }
    for own in &altered.overridden_by {
        let (node, value) = (settings_scope(own.node_id), with_unit(&own.name, &own.value));
        hanging(&mut out, "Note: ", &format!("{node} keeps its own {}: {value}", own.name), width);
    }
    if let Some(effect) = &altered.effect {
        hanging(&mut out, "", &effect::next_retention_check(effect), width);
        out += &effect::details(None, effect, width);
    }
    if altered.dry_run && effect::starts_compaction(&altered.changes) {
        out += effect::COMPACTION;
    }
    out
}

/// Adds the readable form of a rate or a duration: `1048576 (1.0 MiB/s)`.
fn with_unit(name: &str, value: &str) -> String {
    match (name.rsplit(['_', '.']).next(), value.parse()) {
        (Some("rate"), Ok(0)) => "0 (no limit)".to_owned(),
        (Some("rate"), Ok(bytes)) => format!("{value} ({}/s)", units::bytes(bytes)),
        (Some("ms"), Ok(ms @ 1000..)) => format!("{value} ({})", units::duration(ms / 1000)),
        _ => value.to_owned(),
    }
}
