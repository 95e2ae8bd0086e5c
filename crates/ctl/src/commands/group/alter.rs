//! `group alter`: changes the settings of a group.

use anyhow::{Result, anyhow};
use chronik_admin_types::v1::{ALTER_GROUP, AlterGroupRequest, AlteredGroup, ChangedValue};
use chronik_common::admin::command::{CommandError, Report};
use chronik_util::screen::{hanging, line};
use clap::{ArgGroup, Args};

use crate::support::call::{Call, help_end};
use crate::support::completion;
use crate::support::confirm::{ChangeArgs, Risk};
use crate::support::input::group_setting;

/// The arguments of `group alter`.
#[derive(Debug, Clone, Args)]
#[command(group = ArgGroup::new("settings").required(true).multiple(true), after_help = help_end(&[
    "group alter workers --set share.auto.offset.reset=earliest --set share.retry.backoff.ms=10s",
    "group alter workers --unset errors.deadletterqueue.topic.name",
]))]
pub struct AlterArgs {
    /// Name of the group; it need not exist yet
    #[arg(add = completion::groups())]
    pub group: String,

    /// A setting to change; may be repeated
    #[arg(long = "set", value_name = "NAME=VALUE", value_parser = setting, group = "settings")]
    pub set: Vec<(String, String)>,

    /// A setting to reset to its default; may be repeated
    #[arg(long, value_name = "NAME", group = "settings")]
    pub unset: Vec<String>,

    /// Dry-run and confirmation options.
    #[command(flatten)]
    pub change: ChangeArgs,
}

fn setting(text: &str) -> Result<(String, String)> {
    match text.split_once('=') {
        Some((name, value)) if !name.is_empty() => Ok((name.to_owned(), group_setting(name, value)?)),
        _ => Err(anyhow!("\"{text}\" is not a setting; use NAME=VALUE, such as share.retry.backoff.ms=10s")),
    }
}

impl AlterArgs {
    pub(crate) async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        let client = call.client()?;
        call.pass(&self.change, &format!("change the settings of group {}", self.group), Risk::Harmless)?;
        let set = self.set.into_iter().map(|(name, value)| (name, Some(value)));
        let config = set.chain(self.unset.into_iter().map(|name| (name, None))).collect();
        let request = AlterGroupRequest { config, dry_run: self.change.dry_run, reason: self.change.reason };
        let altered = client.send(&ALTER_GROUP, [&self.group], &request).await?;
        let text = |width| describe(&altered, request.dry_run, width);
        call.report("GroupAltered", &altered, text, || vec![self.group.clone()])
    }
}

fn describe(
    AlteredGroup { group, changes, warnings }: &AlteredGroup,
    dry_run: bool,
    width: Option<u16>,
) -> String {
    let mut out = String::new();
    let state = match (changes.is_empty(), dry_run) {
        (true, _) => "already has these settings.",
        (false, true) => "would change:",
        (false, false) => "has changed:",
    };
    line(&mut out, format_args!("Group {group} {state}"));
    for ChangedValue { name, old, new } in changes {
        let [old, new] = [old, new].map(|value| value.as_deref().unwrap_or("(default)"));
        line(&mut out, format_args!("  {name}: {old} -> {new}"));
    }
    for warning in warnings {
        hanging(&mut out, "Warning: ", warning, width);
    }
    out
}
