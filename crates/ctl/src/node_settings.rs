//! `config list`, `config set` and `config unset` for the settings of nodes.

use std::collections::BTreeMap;

use chronik_common::admin::command::{CommandError, CommonArgs, Report};
use chronik_common::admin::units;
use chronik_common::admin::v1::{
    AlterSettingsRequest, AlteredSettings, ChangedValue, LiveSettings, settings_scope,
};
use chronik_common::config::live;
use chronik_common::screen::{hanging, width};
use clap_complete::engine::{ArgValueCandidates, CompletionCandidate};

use crate::call::{Call, answer};
use crate::guard::{ChangeArgs, Risk};
use crate::table::{Column, prose, render, text};
use crate::undo;

/// Completes the names of the settings, each followed by `suffix`.
pub(crate) fn candidates(suffix: &'static str) -> ArgValueCandidates {
    ArgValueCandidates::new(move || {
        live::names()
            .into_iter()
            .map(|name| CompletionCandidate::new(format!("{name}{suffix}")))
            .collect::<Vec<_>>()
    })
}

pub(crate) async fn list(call: &Call<'_>, common: &CommonArgs) -> Result<Report, CommandError> {
    let live = call.client(common)?.live_settings().await?;
    let names = || live.settings.iter().map(|setting| setting.name.clone()).collect();
    answer(common, "LiveSettings", &live, |width| render_list(&live, width), names)
}

pub(crate) async fn alter(
    call: &Call<'_>,
    common: &CommonArgs,
    change: ChangeArgs,
    node_id: Option<i32>,
    settings: BTreeMap<String, Option<String>>,
) -> Result<Report, CommandError> {
    if let Some(name) = settings.keys().find(|name| chronik_metadata::built_in(name).is_some()) {
        return Err(CommandError::Usage(format!("{name} is a topic setting; name the topic with --topic")));
    }
    let client = call.client(common)?;
    let reason = change.intent.reason.clone();
    let mut request = AlterSettingsRequest { node_id, settings, dry_run: true, reason };
    if call.is_protected() && call.decides(&change) {
        call.session.console.note(&render_change(&client.alter_settings(&request).await?, width()));
    }
    call.pass(&change, &format!("change the settings of {}", settings_scope(node_id)), Risk::Harmless)?;
    request.dry_run = change.dry_run;
    let altered = client.alter_settings(&request).await?;
    let names = || altered.changes.iter().map(|value| value.name.clone()).collect();
    let report = answer(common, "AlteredSettings", &altered, |width| render_change(&altered, width), names)?;
    Ok(undo::with_hint(report, call, &client, common))
}

const LIST: [Column; 3] = [text("NAME", 0), text("SCOPE", 0), prose("VALUE", 0)];

fn render_list(live: &LiveSettings, width: Option<u16>) -> String {
    let rows: Vec<_> = live
        .settings
        .iter()
        .map(|set| vec![set.name.clone(), settings_scope(set.node_id), with_unit(&set.name, &set.value)])
        .collect();
    let mut out = if rows.is_empty() {
        "No node setting is set at run time.\n".to_owned()
    } else {
        render(&LIST, &rows, width)
    };
    out.push('\n');
    hanging(&mut out, "", &format!("\"config set\" can change: {}.", live.changeable.join(", ")), width);
    out
}

fn render_change(altered: &AlteredSettings, width: Option<u16>) -> String {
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
    for own in &altered.overridden_by {
        let (node, value) = (settings_scope(own.node_id), with_unit(&own.name, &own.value));
        hanging(&mut out, "Note: ", &format!("{node} keeps its own {}: {value}", own.name), width);
    }
    out
}

/// Adds the readable form of a rate or a duration: `1048576 (1.0 MiB/s)`.
fn with_unit(name: &str, value: &str) -> String {
    match (name.rsplit('_').next(), value.parse()) {
        (Some("rate"), Ok(0)) => "0 (no limit)".to_owned(),
        (Some("rate"), Ok(bytes)) => format!("{value} ({}/s)", units::bytes(bytes)),
        (Some("ms"), Ok(ms @ 1000..)) => format!("{value} ({})", units::duration(ms / 1000)),
        _ => value.to_owned(),
    }
}
