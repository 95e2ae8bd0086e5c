//! `acl`: manages what Kafka clients may do, in the words of `kafka-acls`.

mod check;
mod entries;
mod remaining;

use std::collections::BTreeMap;

use chronik_acl::{Operation, PatternType};
use chronik_admin_types::v1::{
    AclEntry, Acls, CREATE_ACLS, ChangedAcls, CreateAclsRequest, DELETE_ACLS, DeleteAclsRequest,
    DependantList, DependantsRequest,
};
use chronik_common::admin::command::{CommandError, Report};
use chronik_util::screen::line;
use chronik_util::units::grouped;
use clap::{Args, Subcommand, ValueEnum};
use entries::{EntryArgs, ResourceArgs, principal};
use serde::Serialize;

use crate::support::call::{Call, help_end};
use crate::support::confirm::{ChangeArgs, Risk};
use crate::support::dependants::{self, WithDependants};
use crate::support::enforcement::PrepareArgs;
use crate::support::own_access;
use crate::support::pattern::MatchArgs;
use crate::support::table::{Column, prose, render, text, word};
use crate::support::{acl_pages, rule_warnings, truncation, undo};

/// The subcommands for access control lists.
#[derive(Debug, Clone, Subcommand)]
pub enum AclCommand {
    /// List ACL entries, and show whether they are enforced
    List(ListArgs),
    /// Show whether a principal may do an operation, and by which rule; exits with 10 if it may not
    Check(check::CheckArgs),
    /// Create ACL entries that allow or deny operations; exits with 10 if ACLs are not enforced
    Create(CreateArgs),
    /// Delete the entries that "create" adds with the same arguments; fewer arguments match more entries
    Delete(DeleteArgs),
}

/// The arguments of `acl list`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&["acl list", "acl list --topic orders", "acl list --principal User:orders-service"]))]
#[command(mut_arg("patterns", |arg| arg.help("Only entries whose principal, user name or resource name matches; * stands for any text; may be repeated")))]
pub struct ListArgs {
    /// Only entries for this principal
    #[arg(long, value_name = "TYPE:NAME", value_parser = principal)]
    pub principal: Option<String>,

    /// Only entries about this resource.
    #[command(flatten)]
    pub resource: ResourceArgs,

    /// How to match resource names; by default, all entries that apply to the resource
    #[arg(long, value_enum, ignore_case = true, default_value = "match")]
    pub pattern_type: Compared,

    /// The patterns of principals or resources.
    #[command(flatten)]
    pub matching: MatchArgs,

    /// Sort by principal or by resource
    #[arg(long, value_enum, ignore_case = true)]
    pub sort: Option<Sort>,
}

/// The order of a list of entries.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum Sort {
    Principal,
    Resource,
}

/// The arguments of `acl create`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&[
    "acl create --principal User:orders-service --producer --topic orders",
    "acl create --principal User:billing --consumer --topic orders --group billing",
    "acl create --principal User:billing --operation read --topic orders. --pattern-type prefixed",
    "acl create --principal User:intern --deny --operation delete --topic '*'",
]))]
pub struct CreateArgs {
    /// What to create.
    #[command(flatten)]
    pub entries: EntryArgs,

    /// Whether the entries are only prepared.
    #[command(flatten)]
    pub prepare: PrepareArgs,

    /// Dry-run and confirmation options.
    #[command(flatten)]
    pub change: ChangeArgs,
}

/// The arguments of `acl delete`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&[
    "acl delete --principal User:orders-service --producer --topic orders",
    "acl delete --principal User:orders-service --dry-run",
]))]
pub struct DeleteArgs {
    /// What to delete.
    #[command(flatten)]
    pub entries: EntryArgs,

    /// Dry-run and confirmation options.
    #[command(flatten)]
    pub change: ChangeArgs,
}

const NO_ENTRIES: &str = "No matching entries. To allow a user to write to a topic";
const CREATE: &str = "acl create --principal User:NAME --producer --topic TOPIC";

/// Which entries a name selects.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, ValueEnum)]
#[serde(rename_all = "snake_case")]
pub enum Compared {
    /// All entries that apply to the named resource, including prefixes and *
    Match,
    /// Literal and prefixed entries with exactly this name
    Any,
    /// Literal entries with this name
    Literal,
    /// Prefixed entries with this prefix
    Prefixed,
}

impl AclCommand {
    pub(crate) async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        match self {
            Self::List(args) => args.run(call).await,
            Self::Check(args) => args.run(call).await,
            Self::Create(args) => args.run(call).await,
            Self::Delete(args) => args.run(call).await,
        }
    }
}

impl ListArgs {
    async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        let resources = self.resource.named();
        if resources.len() > 1 {
            return Err(CommandError::Usage("specify one resource, or none to list all".into()));
        }
        let mut query: Vec<_> =
            self.principal.iter().map(|principal| ("principal", principal.clone())).collect();
        let selects_resource = !resources.is_empty();
        for (kind, name) in resources {
            query.extend([
                ("resource_type", word(kind)),
                ("name", name),
                ("pattern_type", word(self.pattern_type)),
            ]);
        }
        let client = call.client()?;
        let mut acls = match acl_pages::read(&client, &query).await {
            Err(denial) if !selects_resource => {
                let mut own = own_access::instead(&client, denial, self.principal.as_deref()).await?;
                own_access::note(call, &own, "entries");
                own.acls.retain(|entry| self.principal.as_ref().is_none_or(|it| *it == entry.principal));
                let count = own.acls.len() as u64;
                Acls {
                    applied: true,
                    allow_everyone_if_no_acl_found: own.allow_everyone_if_no_acl_found,
                    super_users: Vec::new(),
                    acls: own.acls,
                    count,
                    next_cursor: None,
                }
            }
            all => all?,
        };
        let received = acls.acls.len();
        acls.acls.retain(|AclEntry { principal, name, .. }| {
            [name, principal, principal.trim_start_matches("User:")]
                .iter()
                .any(|it| self.matching.matches(it))
        });
        // The entries that the node omitted may match, so they still count.
        acls.count = acls.count.saturating_sub((received - acls.acls.len()) as u64);
        // The node sorts by resource.
        if self.sort == Some(Sort::Principal) {
            acls.acls.sort_by(|a, b| a.principal.cmp(&b.principal));
        }
        let exit_code = truncation::check_names(call, acls.acls.len(), acls.count);
        rule_warnings::print(
            call,
            acls.acls.iter().flat_map(|entry| rule_warnings::of_acl(&entry.clone().into())),
        );
        call.warn_if_stale(&client);
        let table = |width| match &*acls.acls {
            [] if client.is_bound() => {
                listed(&acls, self.sort, width) + "No matching entries. An administrator can create them.\n"
            }
            [] => listed(&acls, self.sort, width) + &call.next(NO_ENTRIES, CREATE),
            _ => listed(&acls, self.sort, width),
        };
        Ok(call.report("Acls", &acls, table, || names(&acls.acls))?.with_exit_code(exit_code))
    }
}

impl CreateArgs {
    async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        let acls = self.entries.to_create()?;
        let warnings: Vec<_> =
            acls.iter().flat_map(|entry| rule_warnings::of_new_acl(entry.clone().into())).collect();
        let client = call.client()?;
        let affected = dependants::find(
            &client,
            &DependantsRequest { create_acls: acls.clone(), ..DependantsRequest::default() },
        )
        .await;
        let request =
            CreateAclsRequest { acls, dry_run: self.change.dry_run, reason: self.change.reason.clone() };
        if !affected.unknown_because.is_empty() && !self.change.dry_run && !self.change.yes {
            // The cause of a failed lookup, such as a wrong key, may fail the change too. `--yes` is then no remedy.
            client.dry_run(&CREATE_ACLS, [], &request).await?;
        }
        dependants::confirm(call, &self.change, "create access control entries", Risk::Harmless, &affected)?;
        if self.change.dry_run {
            client.dry_run(&CREATE_ACLS, [], &request).await?;
            rule_warnings::print(call, warnings);
            let acls = ChangedAcls { acls: request.acls };
            let report = planned(call, "AclsPlanned", &acls, "To be created", Some(&affected), &[])?;
            return Ok(report.with_exit_code(self.prepare.exit_code(call, &client).await));
        }
        let created = client.send(&CREATE_ACLS, [], &request).await?;
        rule_warnings::print(call, warnings);
        dependants::warn(call, &self.change, &affected);
        let report = changed(call, "AclsCreated", &created, "Created")?;
        let report = undo::with_hint(report, call, &client);
        Ok(report.with_exit_code(self.prepare.exit_code(call, &client).await))
    }
}

impl DeleteArgs {
    async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        let filters = self.entries.to_delete()?;
        let client = call.client()?;
        let ChangeArgs { dry_run, reason, .. } = &self.change;
        let mut request = DeleteAclsRequest { filters, dry_run: true, reason: reason.clone() };
        let selected = client.send(&DELETE_ACLS, [], &request).await?;
        let remaining = remaining::warnings(&client, &request.filters, &selected.acls).await;
        if selected.acls.is_empty() {
            rule_warnings::print(call, remaining);
            return changed(call, "AclsSelected", &selected, "To be deleted");
        }
        let affected = dependants::find(
            &client,
            &DependantsRequest { delete_acls: selected.acls.clone(), ..DependantsRequest::default() },
        )
        .await;
        let opened = remaining::opened(&client, &selected.acls).await;
        let remaining = [&*opened, &remaining].concat();
        if *dry_run {
            rule_warnings::print(call, remaining.clone());
            return planned(call, "AclsSelected", &selected, "To be deleted", Some(&affected), &remaining);
        }
        let effect = match &*selected.acls {
            [entry] => format!("delete \"{entry}\""),
            entries => format!("delete {} access control entries", entries.len()),
        };
        if call.decides(&self.change) {
            rule_warnings::print(call, opened);
        }
        dependants::confirm(call, &self.change, &effect, Risk::Destructive, &affected)?;
        request.dry_run = false;
        let deleted = client.send(&DELETE_ACLS, [], &request).await?;
        rule_warnings::print(call, remaining.clone());
        dependants::warn(call, &self.change, &affected);
        Ok(undo::with_hint(
            planned(call, "AclsDeleted", &deleted, "Deleted", None, &remaining)?,
            call,
            &client,
        ))
    }
}

fn names(acls: &[AclEntry]) -> Vec<String> {
    acls.iter().map(ToString::to_string).collect()
}

fn changed(call: &Call<'_>, kind: &str, acls: &ChangedAcls, done: &str) -> Result<Report, CommandError> {
    planned(call, kind, acls, done, None, &[])
}

/// Renders entries, and for a dry run the dependants that their change would affect.
fn planned(
    call: &Call<'_>,
    kind: &str,
    acls: &ChangedAcls,
    done: &str,
    dependants: Option<&DependantList>,
    warnings: &[String],
) -> Result<Report, CommandError> {
    #[derive(Serialize)]
    struct WithWarnings<'a> {
        #[serde(flatten)]
        acls: WithDependants<'a, ChangedAcls>,
        #[serde(skip_serializing_if = "<[_]>::is_empty")]
        warnings: &'a [String],
    }
    let describe = |width| {
        if acls.acls.is_empty() {
            return "No matching entries.\n".to_owned();
        }
        let verdict = dependants.map_or_default(|it| dependants::render_verdict(it, width));
        format!("{done}:\n{}{verdict}", table(&acls.acls, None, width))
    };
    let result = WithWarnings { acls: WithDependants { result: acls, dependants }, warnings };
    call.report(kind, &result, describe, || names(&acls.acls))
}

fn listed(acls: &Acls, sort: Option<Sort>, width: Option<u16>) -> String {
    let mut out = String::new();
    if acls.applied {
        line(&mut out, format_args!("Clients may only do what is listed."));
        if acls.allow_everyone_if_no_acl_found {
            line(&mut out, format_args!("The exception: a resource that no entry covers is open to all."));
        }
        if !acls.super_users.is_empty() {
            line(
                &mut out,
                format_args!("Super users, who may do everything: {}.", acls.super_users.join(", ")),
            );
        }
    } else {
        line(&mut out, format_args!("NOT APPLIED: every client may do everything until acl.enabled = true."));
    }
    if !acls.acls.is_empty() {
        out += &table(&acls.acls, sort, width);
    }
    let shown = u64::try_from(acls.acls.len()).unwrap_or(u64::MAX);
    if shown < acls.count {
        line(
            &mut out,
            format_args!("{} more; filter by principal or resource.", grouped(acls.count - shown)),
        );
    }
    out
}

const RESOURCE_COLUMN: usize = 3;
const TABLE: [Column; 5] = [
    text("PRINCIPAL", 0),
    text("HOST", 0),
    text("PERMISSION", 0),
    text("RESOURCE", 0),
    prose("OPERATIONS", 0),
];

/// Renders the entries. Everything that a principal may do with one resource is one line.
fn table(acls: &[AclEntry], sort: Option<Sort>, width: Option<u16>) -> String {
    let mut lines: BTreeMap<[String; 4], Vec<Operation>> = BTreeMap::new();
    for entry in acls {
        let prefixed = if entry.pattern_type == PatternType::Prefixed { " PREFIXED" } else { "" };
        let about = [
            entry.principal.clone(),
            entry.host.clone(),
            entry.permission.to_string(),
            format!("{} {}{prefixed}", entry.resource_type, entry.name),
        ];
        lines.entry(about).or_default().push(entry.operation);
    }
    let mut rows: Vec<Vec<String>> = lines
        .into_iter()
        .map(|(about, mut operations)| {
            operations.sort_unstable();
            operations.dedup();
            let operations: Vec<_> = operations.iter().map(|operation| operation.name()).collect();
            about.into_iter().chain([operations.join(", ")]).collect()
        })
        .collect();
    if sort == Some(Sort::Resource) {
        rows.sort_by(|a, b| a[RESOURCE_COLUMN].cmp(&b[RESOURCE_COLUMN]));
    }
    render(&TABLE, rows, width)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::support::table::at_each_width;

    fn entry(principal: &str, operation: Operation, name: &str) -> AclEntry {
        AclEntry {
            principal: principal.into(),
            host: "*".into(),
            permission: chronik_acl::Permission::Allow,
            operation,
            resource_type: chronik_acl::ResourceType::Topic,
            name: name.into(),
            pattern_type: if name.ends_with('.') { PatternType::Prefixed } else { PatternType::Literal },
        }
    }

    #[test]
    fn the_list_says_whether_it_is_applied_and_has_a_line_for_each_resource() {
        let entries = [
            entry("User:orders-service", Operation::Write, "orders"),
            entry("User:billing", Operation::Read, "orders."),
            entry("User:orders-service", Operation::Describe, "orders"),
        ];
        let mut acls = Acls {
            applied: true,
            allow_everyone_if_no_acl_found: false,
            super_users: vec!["User:admin".into()],
            acls: entries.to_vec(),
            count: 12_000,
            next_cursor: None,
        };
        insta::assert_snapshot!("acl_list", at_each_width(|width| listed(&acls, None, width)));
        acls = Acls { applied: false, acls: vec![], count: 0, ..acls };
        insta::assert_snapshot!("acl_list_not_applied", listed(&acls, None, Some(100)));
    }
}
