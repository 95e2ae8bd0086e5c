//! `quota`: manages the quotas of clients.

use std::collections::BTreeMap;

use anyhow::{Context, Result};
use chronik_admin_types::v1::{
    ALTER_QUOTA, AlterQuotaRequest, DELETE_QUOTA, DeleteQuotaRequest, LIST_QUOTAS, QuotaEntity, QuotaView,
    Quotas, quota_entity_text,
};
use chronik_common::admin::command::{CommandError, Report};
use clap::{Args, Subcommand, ValueEnum};

use crate::support::call::{Call, help_end};
use crate::support::confirm::{ChangeArgs, Risk};
use crate::support::input::quota_limit;
use crate::support::own_access;
use crate::support::pattern::MatchArgs;
use crate::support::preview::validated;
use crate::support::table::{Column, number, render, text, word};
use crate::support::{rule_warnings, undo};

/// The subcommands for quotas.
#[derive(Debug, Clone, Subcommand)]
pub enum QuotaCommand {
    /// List the quotas
    List(ListArgs),
    /// Set limits for a user, a client id, both, or an address; other limits are unchanged
    Set(SetArgs),
    /// Delete limits; all of them if none is named
    Delete(DeleteArgs),
}

/// The arguments of `quota list`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&["quota list", "quota list --match 'orders-*' --sort producer-byte-rate"]))]
#[command(mut_arg("patterns", |arg| arg.help("Only quotas whose user, client id or address matches; * stands for any text; may be repeated")))]
pub struct ListArgs {
    /// The patterns of users, client ids or addresses.
    #[command(flatten)]
    pub matching: MatchArgs,

    /// Sort by name, or by a limit (highest first)
    #[arg(long, value_enum, ignore_case = true)]
    pub sort: Option<Sort>,
}

/// The order of a list of quotas.
#[derive(Debug, Clone, Copy, serde::Serialize, ValueEnum)]
#[serde(rename_all = "snake_case")]
pub enum Sort {
    Name,
    #[value(alias = "producer_byte_rate")]
    ProducerByteRate,
    #[value(alias = "consumer_byte_rate")]
    ConsumerByteRate,
    #[value(alias = "request_percentage")]
    RequestPercentage,
    #[value(alias = "controller_mutation_rate")]
    ControllerMutationRate,
    #[value(alias = "connection_creation_rate")]
    ConnectionCreationRate,
}

/// For whom a quota is. The flags are those of `kafka-configs`.
#[derive(Debug, Clone, Default, Args)]
#[group(id = "entity", required = true, multiple = true)]
pub struct EntityArgs {
    /// For this user, shared by all clients of the user
    #[arg(long, value_name = "NAME", conflicts_with = "user_defaults")]
    pub user: Option<String>,

    /// For each user without a quota of its own
    #[arg(long)]
    pub user_defaults: bool,

    /// For clients with this client.id; with --user only for those of that user
    #[arg(long = "client-id", value_name = "ID", conflicts_with = "client_defaults")]
    pub client: Option<String>,

    /// For each client.id without a quota of its own
    #[arg(long)]
    pub client_defaults: bool,

    /// For connections from this address
    #[arg(long, value_name = "ADDRESS", conflicts_with_all = ["ip_defaults", "user", "user_defaults", "client", "client_defaults"])]
    pub ip: Option<String>,

    /// For each address without a quota of its own
    #[arg(long, conflicts_with_all = ["user", "user_defaults", "client", "client_defaults"])]
    pub ip_defaults: bool,
}

/// The arguments of `quota set`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&[
    "quota set --user orders-service producer_byte_rate=10MB consumer_byte_rate=20MiB",
    "quota set --client-defaults producer_byte_rate=1048576",
]))]
pub struct SetArgs {
    /// The quota entity.
    #[command(flatten)]
    pub entity: EntityArgs,

    /// The limits, by Kafka's names.
    #[arg(
        required = true, value_name = "LIMIT=NUMBER", value_parser = limit,
        help = "Limits per second on each node: producer_byte_rate, consumer_byte_rate, request_percentage, \
                controller_mutation_rate, or for addresses connection_creation_rate"
    )]
    pub limits: Vec<(String, f64)>,

    /// Dry-run and confirmation options.
    #[command(flatten)]
    pub change: ChangeArgs,
}

/// The arguments of `quota delete`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&["quota delete --user orders-service", "quota delete --user orders-service producer_byte_rate"]))]
pub struct DeleteArgs {
    /// The quota entity.
    #[command(flatten)]
    pub entity: EntityArgs,

    /// Only these limits
    #[arg(value_name = "LIMIT")]
    pub limits: Vec<String>,

    /// Dry-run and confirmation options.
    #[command(flatten)]
    pub change: ChangeArgs,
}

impl QuotaCommand {
    pub(crate) async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        match self {
            Self::List(args) => args.run(call).await,
            Self::Set(args) => args.run(call).await,
            Self::Delete(args) => args.run(call).await,
        }
    }
}

impl ListArgs {
    async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        let client = call.client()?;
        let mut quotas = match client.fetch(&LIST_QUOTAS, [], &[]).await {
            Ok(all) => all,
            Err(denial) => {
                let own = own_access::instead(&client, denial, None).await?;
                own_access::note(call, &own, "quotas");
                Quotas { quotas: own.quotas }
            }
        };
        let matches = |name: &Option<String>| self.matching.matches(name.as_deref().unwrap_or_default());
        quotas.quotas.retain(|quota| quota.entity.values().any(matches));
        if let Some(key) = self.sort.map(word) {
            quotas.quotas.sort_by_cached_key(|quota| quota_entity_text(&quota.entity));
            let limit = |quota: &QuotaView| quota.limits.get(&key).copied().unwrap_or_default();
            quotas.quotas.sort_by(|a, b| limit(b).total_cmp(&limit(a)));
        }
        rule_warnings::print(
            call,
            quotas.quotas.iter().flat_map(|quota| rule_warnings::of_quota(&quota.entity)),
        );
        call.warn_if_stale(&client);
        let names = || quotas.quotas.iter().map(|quota| quota_entity_text(&quota.entity)).collect();
        let table = |width| match &*quotas.quotas {
            [] if self.matching.is_given() => self.matching.no_match("quota"),
            [] => call.next(UNLIMITED, "quota set --user NAME producer_byte_rate=10485760"),
            _ => table(&quotas, width),
        };
        call.report("Quotas", &quotas, table, names)
    }
}

impl SetArgs {
    async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        let client = call.client()?;
        let entity = self.entity.into_entity();
        let effect = format!("set the quota for {}", quota_entity_text(&entity));
        call.pass(&self.change, &effect, Risk::Harmless)?;
        let limits = self.limits.into_iter().map(|(name, limit)| (name, Some(limit))).collect();
        let request =
            AlterQuotaRequest { entity, limits, dry_run: self.change.dry_run, reason: self.change.reason };
        let report = if self.change.dry_run {
            client.dry_run(&ALTER_QUOTA, [], &request).await?;
            validated(call, &effect, None)?
        } else {
            let quota = client.send(&ALTER_QUOTA, [], &request).await?;
            undo::with_hint(quota_report(call, &quota, "")?, call, &client)
        };
        rule_warnings::print(call, rule_warnings::of_quota(&request.entity));
        Ok(report)
    }
}

impl DeleteArgs {
    async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        let client = call.client()?;
        let entity = self.entity.into_entity();
        let effect = format!("delete the quota for {}", quota_entity_text(&entity));
        // Clients that the quota has held back are not limited any more.
        call.pass(&self.change, &effect, Risk::Destructive)?;
        let reason = self.change.reason;
        if self.limits.is_empty() {
            let request = DeleteQuotaRequest { entity, dry_run: self.change.dry_run, reason };
            if self.change.dry_run {
                client.dry_run(&DELETE_QUOTA, [], &request).await?;
                return validated(call, &effect, None);
            }
            let quota = client.send(&DELETE_QUOTA, [], &request).await?;
            return Ok(undo::with_hint(quota_report(call, &quota, "no longer ")?, call, &client));
        }
        let limits = self.limits.into_iter().map(|name| (name, None)).collect();
        let request = AlterQuotaRequest { entity, limits, dry_run: self.change.dry_run, reason };
        if self.change.dry_run {
            client.dry_run(&ALTER_QUOTA, [], &request).await?;
            return validated(call, &effect, None);
        }
        let quota = client.send(&ALTER_QUOTA, [], &request).await?;
        Ok(undo::with_hint(quota_report(call, &quota, "")?, call, &client))
    }
}

impl EntityArgs {
    fn into_entity(self) -> QuotaEntity {
        let parts = [
            ("user", self.user, self.user_defaults),
            ("client-id", self.client, self.client_defaults),
            ("ip", self.ip, self.ip_defaults),
        ];
        let given = parts.into_iter().filter(|(_, name, is_default)| name.is_some() || *is_default);
        given.map(|(kind, name, _)| (kind.to_owned(), name)).collect()
    }
}

/// Reads `NAME=NUMBER`.
fn limit(text: &str) -> Result<(String, f64)> {
    let (name, number) =
        text.split_once('=').context("write LIMIT=NUMBER, such as producer_byte_rate=1048576")?;
    Ok((name.to_owned(), quota_limit(name, number)?))
}

fn quota_report(call: &Call<'_>, quota: &QuotaView, no_longer: &str) -> Result<Report, CommandError> {
    let name = quota_entity_text(&quota.entity);
    let sentence = match &quota.limits {
        limits if limits.is_empty() => format!("There are no limits for {name}.\n"),
        limits => format!("On each node, {name} is {no_longer}limited to {}.\n", listed(limits)),
    };
    call.report("QuotaView", quota, |_| sentence, || vec![name.clone()])
}

fn listed(limits: &BTreeMap<String, f64>) -> String {
    limits.iter().map(|(name, limit)| format!("{name}={limit}")).collect::<Vec<_>>().join(", ")
}

const UNLIMITED: &str = "There are no quotas: clients are not limited. To set one, in bytes per second";

const TABLE: [Column; 3] = [text("FOR", 0), text("LIMIT", 0), number("ON EACH NODE", 0)];

fn table(quotas: &Quotas, width: Option<u16>) -> String {
    let limits = quotas.quotas.iter().flat_map(|quota| quota.limits.iter().map(move |limit| (quota, limit)));
    let rows = limits.map(|(quota, (name, limit))| {
        vec![quota_entity_text(&quota.entity), name.clone(), chronik_tui::texts::quota_limit(name, *limit)]
    });
    render(&TABLE, rows, width)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::support::table::at_each_width;

    #[test]
    fn the_list_shows_for_whom_and_how_much() {
        let quotas = r#"{"quotas": [
            {"entity": {"user": "orders-service"}, "limits": {"producer_byte_rate": 10485760, "controller_mutation_rate": 0.5}},
            {"entity": {"user": "orders-service", "client-id": null}, "limits": {"consumer_byte_rate": 1048576}},
            {"entity": {"ip": null}, "limits": {"connection_creation_rate": 20, "request_percentage": 200}}
        ]}"#;
        insta::assert_snapshot!(
            "quota_list",
            at_each_width(|width| table(&serde_json::from_str(quotas).unwrap(), width))
        );
    }
}
