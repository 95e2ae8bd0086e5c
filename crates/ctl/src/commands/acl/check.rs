//! `acl check`: whether a principal may do an operation, and by which rule.
//!
//! The node decides, never the command.

use std::net::IpAddr;

use chronik_acl::{
    CLUSTER_NAME, EVERY_PRINCIPAL, Operation, PatternType, Permission, ResourceType, WILDCARD, operations_on,
};
use chronik_admin_types::v1::{AclDecision, AclEntry, AclReason, CHECK_ACLS};
use chronik_common::admin::command::{CommandError, Report, Suggestions};
use chronik_util::CommandLine;
use chronik_util::screen::{hanging, line, paragraph};
use clap::{ArgGroup, Args};
use serde::Serialize;

use super::entries::{EntryArgs, ResourceArgs, operation, principal};
use crate::support::call::{Call, help_end};
use crate::support::completion;
use crate::support::table::word;

/// The exit code if an operation is denied.
const DENIED: u8 = 10;

/// The arguments of `acl check`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&[
    "acl check --principal User:billing --operation read --topic orders",
    "acl check --principal User:billing --consumer --topic orders --group billing --ip 10.0.0.7",
    "acl check --principal User:deploy --operation all --cluster -o json",
]))]
#[command(mut_arg("topic", |arg| arg.help("A topic; may be repeated")))]
#[command(mut_arg("group", |arg| arg.help("A consumer group; may be repeated")))]
#[command(mut_arg("transactional_id", |arg| arg.help("A transactional.id; may be repeated")))]
#[command(group = ArgGroup::new("operations").required(true).multiple(true))]
pub struct CheckArgs {
    /// Principal, such as User:alice
    #[arg(long, value_name = "TYPE:NAME", value_parser = principal)]
    pub principal: String,

    /// The client's address; by default, one that no ACL names
    #[arg(long = "ip", value_name = "ADDRESS")]
    pub host: Option<IpAddr>,

    /// Operation, such as read or write; all checks every operation on the resource; may be repeated
    #[arg(long, group = "operations", value_parser = operation, add = completion::acl_operations())]
    #[arg(conflicts_with_all = ["producer", "consumer"])]
    pub operation: Vec<Operation>,

    /// What a producer needs: write and describe on the topic, and on the transactional.id
    #[arg(long, group = "operations")]
    pub producer: bool,

    /// What a consumer needs: read and describe on the topic, and read on the group
    #[arg(long, group = "operations")]
    pub consumer: bool,

    /// The resources.
    #[command(flatten)]
    pub resource: ResourceArgs,
}

/// The result of the command.
#[derive(Serialize)]
struct Outcome {
    /// Whether every operation is allowed.
    allowed: bool,
    principal: String,
    host: Option<IpAddr>,
    checks: Vec<Check>,
    /// The commands that allow the denied operations.
    commands: Vec<String>,
}

/// The decision about one operation on one resource.
#[derive(Serialize)]
struct Check {
    operation: Operation,
    resource_type: ResourceType,
    name: String,
    /// Whether the decision is that for the same operation on the cluster, which includes all topics.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    is_by_cluster: bool,
    #[serde(flatten)]
    decision: AclDecision,
}

impl CheckArgs {
    pub(crate) async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        let wanted = self.wanted()?;
        let client = call.client()?;
        let (mut checks, mut commands) = (Vec::new(), Vec::new());
        for entry in wanted {
            let decide = async |kind: ResourceType, name: &str| {
                let query = [
                    ("principal", entry.principal.clone()),
                    ("host", entry.host.clone()),
                    ("operation", word(entry.operation)),
                    ("resource_type", word(kind)),
                    ("name", name.to_owned()),
                ];
                client.fetch(&CHECK_ACLS, [], &query).await
            };
            let (mut decision, mut is_by_cluster) = (decide(entry.resource_type, &entry.name).await?, false);
            if (entry.operation, entry.resource_type) == (Operation::Delete, ResourceType::Topic)
                && matches!(decision.reason, AclReason::NoAllowAcl | AclReason::DenyAcl)
            {
                let mut on_cluster = decide(ResourceType::Cluster, CLUSTER_NAME).await?;
                if on_cluster.allowed {
                    (decision, is_by_cluster) = (on_cluster, true);
                } else {
                    on_cluster.other_hosts.retain(|host| !decision.other_hosts.contains(host));
                    decision.other_hosts.extend(on_cluster.other_hosts);
                }
            }
            for remedy in remedies(&entry, &decision) {
                let command = call.command(&remedy.to_string());
                if !commands.contains(&command) {
                    commands.push(command);
                }
            }
            let AclEntry { operation, resource_type, name, .. } = entry;
            checks.push(Check { operation, resource_type, name, is_by_cluster, decision });
        }
        call.warn_if_stale(&client);
        let allowed = checks.iter().all(|check| check.decision.allowed);
        let all = Outcome { allowed, principal: self.principal, host: self.host, checks, commands };
        let denied =
            || all.checks.iter().filter(|check| !check.decision.allowed).map(Check::subject).collect();
        let report =
            call.report("AclCheck", &all, |width| describe(&all, client.is_bound(), width), denied)?;
        Ok(report.with_exit_code(if allowed { 0 } else { DENIED }))
    }

    /// Returns each operation to check, as the entry that would allow it.
    fn wanted(&self) -> Result<Vec<AclEntry>, CommandError> {
        let entries = EntryArgs {
            principal: vec![self.principal.clone()],
            host: self.host.map(chronik_acl::host_text).into_iter().collect(),
            operation: self.operation.clone(),
            producer: self.producer,
            consumer: self.consumer,
            deny: false,
            resource: self.resource.clone(),
            pattern_type: PatternType::Literal,
        };
        let mut wanted = Vec::new();
        for entry in entries.to_create()? {
            if entry.name == WILDCARD
                || entry.name.is_empty()
                || entry.principal.split(':').nth(1) == Some(WILDCARD)
            {
                let text = "a check is about one user and named resources: replace * or the empty name, or use acl list";
                return Err(CommandError::Usage(text.into()));
            }
            match entry.operation {
                Operation::All => {
                    let each = operations_on(entry.resource_type).iter();
                    wanted.extend(each.map(|operation| AclEntry { operation: *operation, ..entry.clone() }));
                }
                // `acl create --producer` allows this too, but writing to a topic does not need it.
                Operation::Create if self.producer => {}
                _ => wanted.push(entry),
            }
        }
        Ok(wanted)
    }
}

/// Returns the commands after which the operation is allowed. A denial wins, so its entry has to be deleted.
fn remedies(wanted: &AclEntry, decision: &AclDecision) -> Vec<CommandLine> {
    if decision.allowed
        || decision.reason == AclReason::KeyRole
        || !operations_on(wanted.resource_type).contains(&wanted.operation)
    {
        return Vec::new();
    }
    let deletions = decision.denying.iter().map(|entry| CommandLine::new("acl delete").then(flags(entry)));
    let creation = decision.allowing.is_empty().then(|| CommandLine::new("acl create").then(flags(wanted)));
    deletions.chain(creation).collect()
}

/// What a right on the cluster gives a team beyond its own resources.
fn cluster_caveat(operation: Operation) -> Option<&'static str> {
    match operation {
        Operation::Describe | Operation::DescribeConfigs => {
            Some("This right reveals the names and settings of other teams.")
        }
        Operation::IdempotentWrite => None,
        _ => Some("This right also allows changes to the resources of other teams."),
    }
}

/// Returns the flags that select exactly this entry.
fn flags(entry: &AclEntry) -> CommandLine {
    let mut flags = CommandLine::default().option("--principal", &entry.principal);
    let is_denial = entry.permission == Permission::Deny;
    if is_denial {
        flags = flags.words("--deny");
    }
    // Without `--ip`, a deletion would include the entries for single addresses.
    if is_denial || entry.host != WILDCARD {
        flags = flags.option("--ip", &entry.host);
    }
    flags = flags.option("--operation", word(entry.operation));
    flags = match entry.resource_type {
        ResourceType::Cluster => flags.words("--cluster"),
        ResourceType::Group => flags.option("--group", &entry.name),
        ResourceType::TransactionalId => flags.option("--transactional-id", &entry.name),
        _ => flags.option("--topic", &entry.name),
    };
    if entry.pattern_type == PatternType::Prefixed { flags.words("--pattern-type prefixed") } else { flags }
}

impl Check {
    /// Returns the operation and the resource, such as `read on topic orders`.
    fn subject(&self) -> String {
        format!("{} on {} {}", word(self.operation), word(self.resource_type), self.name)
    }

    /// Returns the rule that decides, and the exceptions to it.
    fn reasons(&self, principal: &str) -> Vec<String> {
        let AclDecision { allowed, reason, allowing, denying, other_hosts, .. } = &self.decision;
        let mut lines: Vec<String> = match reason {
            AclReason::NotApplied => vec!["ACLs are not applied, because acl.enabled is false.".into()],
            AclReason::SuperUser => vec![format!("{principal} is in acl.super_users, so no ACL applies.")],
            AclReason::NoAclFound => {
                let resource = if self.is_by_cluster { "cluster" } else { "resource" };
                vec![format!("No ACL covers the {resource}, and acl.allow_everyone_if_no_acl_found is true.")]
            }
            AclReason::AllowAcl => allowing.iter().map(|entry| self.rule("By", entry)).collect(),
            AclReason::DenyAcl => {
                let overridden = allowing.iter().map(|entry| self.rule("This overrides", entry));
                denying.iter().map(|entry| self.rule("By", entry)).chain(overridden).collect()
            }
            AclReason::NoAllowAcl if self.decision.allow_everyone_if_no_acl_found => vec![
                "No ACL allows it. Other ACLs cover the resource, so acl.allow_everyone_if_no_acl_found does not apply."
                    .into(),
            ],
            AclReason::NoAllowAcl => vec!["No ACL allows it.".into()],
            AclReason::GuardedTopic => {
                vec!["No ACL with this topic's literal name allows it; prefixes and * give no access to it.".into()]
            }
            AclReason::KeyRole => vec![
                "The role and the rights of this API key do not allow it, and no ACL can. Records need records:read or \
                 records:write; groups and changes need the role operator. Use a user, or another key."
                    .into(),
            ],
            AclReason::Other => vec!["The node names a reason that this version does not know.".into()],
        };
        if !other_hosts.is_empty() {
            let opposite = if *allowed { "denied" } else { "allowed" };
            lines.push(format!("It is {opposite} from {}.", other_hosts.join(", ")));
        }
        if self.is_by_cluster
            || (self.operation, self.resource_type) == (Operation::Delete, ResourceType::Cluster)
        {
            lines.push(
                "Delete on the cluster allows deleting any topic, whatever the topic's ACLs say.".into(),
            );
        } else if !allowed && !operations_on(self.resource_type).contains(&self.operation) {
            lines.push(format!("No request needs this operation on a {}.", word(self.resource_type)));
        } else if !allowed && self.resource_type == ResourceType::Cluster {
            lines.extend(cluster_caveat(self.operation).map(str::to_owned));
        }
        let alternative = match (self.operation, self.resource_type) {
            (Operation::Create, ResourceType::Topic) => Some("create on the cluster"),
            (Operation::IdempotentWrite, ResourceType::Cluster) => Some("write on any topic"),
            _ => None,
        };
        let alternative = alternative.filter(|_| !allowed);
        lines.extend(
            alternative.map(|other| format!("Requests also succeed with {other}, which was not checked.")),
        );
        lines
    }

    /// Names an entry, and says why it applies if it does not name the request literally.
    fn rule(&self, lead: &str, entry: &AclEntry) -> String {
        let mut notes = Vec::new();
        if entry.principal == EVERY_PRINCIPAL {
            notes.push(format!("{EVERY_PRINCIPAL} is every user"));
        }
        if entry.name == WILDCARD && entry.pattern_type == PatternType::Literal {
            notes.push(format!("* is every {}", word(entry.resource_type)));
        }
        if entry.operation != self.operation {
            notes.push(format!("{} implies {}", word(entry.operation), word(self.operation)));
        }
        let notes = if notes.is_empty() { String::new() } else { format!(" ({})", notes.join("; ")) };
        format!("{lead} the ACL \"{entry}\"{notes}.")
    }
}

fn describe(all: &Outcome, is_bound: bool, width: Option<u16>) -> String {
    let mut out = String::new();
    match all.host {
        Some(host) => line(&mut out, format_args!("{} from {host}:", all.principal)),
        None if all.checks.iter().all(|check| check.decision.other_hosts.is_empty()) => {
            line(&mut out, format_args!("{} from any address:", all.principal));
        }
        None => line(&mut out, format_args!("{} from an address that no ACL names:", all.principal)),
    }
    for check in &all.checks {
        hanging(
            &mut out,
            if check.decision.allowed { "ALLOWED  " } else { "DENIED   " },
            &check.subject(),
            width,
        );
        for reason in check.reasons(&all.principal) {
            hanging(&mut out, "         ", &reason, width);
        }
    }
    if !all.commands.is_empty() {
        paragraph(&mut out, format_args!("To allow this:"));
    }
    for command in &all.commands {
        let command = if is_bound { &Suggestions::for_administrator(command) } else { command };
        line(&mut out, format_args!("  {command}"));
    }
    if all.checks.iter().any(|check| check.decision.reason == AclReason::DenyAcl) {
        hanging(
            &mut out,
            "",
            "Deleting a denial affects every user, resource and operation that it covers.",
            width,
        );
    }
    out
}

#[cfg(test)]
mod tests {
    use clap::Parser;

    use super::*;

    #[derive(Debug, Parser)]
    struct Line {
        #[command(flatten)]
        check: CheckArgs,
    }

    fn wanted(line: &str) -> Result<Vec<AclEntry>, CommandError> {
        Line::parse_from(["check"].into_iter().chain(line.split(' '))).check.wanted()
    }

    #[test]
    fn roles_and_all_stand_for_single_operations() {
        for (line, expected) in [
            ("--producer --topic t", "write describe"),
            ("--consumer --topic t --group g", "read describe read"),
            ("--operation all --transactional-id x", "write describe"),
            ("--operation create --topic t", "create"),
        ] {
            let entries = wanted(&format!("--principal a {line}")).unwrap();
            assert_eq!(
                entries.iter().map(|entry| word(entry.operation)).collect::<Vec<_>>().join(" "),
                expected
            );
        }
        for line in [
            "--principal a --producer --topic *",
            "--principal * --producer --topic t",
            "--principal a --producer",
        ] {
            assert!(wanted(line).is_err(), "{line}");
        }
    }

    #[test]
    fn every_reason_is_explained_and_a_denial_has_its_remedy() {
        let request = wanted("--principal alice --operation describe --topic orders").unwrap().remove(0);
        let prefixed = AclEntry {
            name: "ord".into(),
            pattern_type: PatternType::Prefixed,
            operation: Operation::Read,
            ..request.clone()
        };
        let denial = AclEntry {
            principal: EVERY_PRINCIPAL.into(),
            name: WILDCARD.into(),
            permission: Permission::Deny,
            operation: Operation::All,
            ..request.clone()
        };
        let decisions = [
            AclDecision { allowed: true, reason: AclReason::NotApplied, ..AclDecision::default() },
            AclDecision {
                allowed: true,
                reason: AclReason::SuperUser,
                denying: vec![denial.clone()],
                ..AclDecision::default()
            },
            AclDecision { allowed: true, reason: AclReason::NoAclFound, ..AclDecision::default() },
            AclDecision {
                allowed: true,
                reason: AclReason::AllowAcl,
                allowing: vec![prefixed.clone()],
                ..AclDecision::default()
            },
            AclDecision {
                reason: AclReason::DenyAcl,
                allowing: vec![prefixed],
                denying: vec![denial],
                ..AclDecision::default()
            },
            AclDecision {
                reason: AclReason::NoAllowAcl,
                other_hosts: vec!["10.0.0.7".into()],
                ..AclDecision::default()
            },
            AclDecision {
                reason: AclReason::NoAllowAcl,
                allow_everyone_if_no_acl_found: true,
                ..AclDecision::default()
            },
            AclDecision { reason: AclReason::GuardedTopic, ..AclDecision::default() },
        ];
        let screens = decisions.map(|decision| {
            let commands = remedies(&request, &decision).iter().map(ToString::to_string).collect();
            let (allowed, principal, name) =
                (decision.allowed, request.principal.clone(), request.name.clone());
            let check = Check {
                operation: request.operation,
                resource_type: request.resource_type,
                name,
                is_by_cluster: false,
                decision,
            };
            describe(
                &Outcome { allowed, principal, host: None, checks: vec![check], commands },
                false,
                Some(80),
            )
        });
        insta::assert_snapshot!("acl_check", screens.join("---\n"));
    }
}
