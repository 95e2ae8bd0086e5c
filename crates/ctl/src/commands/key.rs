//! `key`: manages the API keys of the cluster.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use chronik_admin_types::ErrorCode::UnknownKey;
use chronik_admin_types::v1::{
    CREATE_KEY, CreatedKey, KEY_USAGE, KeyInfo, LIST_ACLS, LIST_KEYS, LIST_USERS, NewKeyRequest, REVOKE_KEY,
    RevokeKeyRequest, Right, Role,
};
use chronik_common::admin::AdminClient;
use chronik_common::admin::command::{CommandError, Report};
use chronik_util::now_ms;
use chronik_util::screen::{visible, width};
use chronik_util::units::{duration, seconds_between};
use clap::{Args, Subcommand, ValueEnum};
use serde::Serialize;

use crate::support::call::{Call, help_end};
use crate::support::confirm::{ChangeArgs, Risk};
use crate::support::pattern::MatchArgs;
use crate::support::preview::validated;
use crate::support::table::{facts, known, render, text, word};
use crate::support::usage::{ANY_USE, LastUses, largest_unit};
use crate::support::{rule_warnings, time};

/// The subcommands for API keys.
#[derive(Debug, Clone, Subcommand)]
pub enum KeyCommand {
    /// List the keys, without their secrets
    List(ListArgs),
    /// Show one key, its expiry, and the clients that last used it
    Describe(DescribeArgs),
    /// Create a key, and print its secret once
    Create(CreateArgs),
    /// Revoke a key at once, and end its connections and streams
    Revoke(RevokeArgs),
}

/// The arguments of `key list`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&["key list", "key list --match 'ci-*' --sort last-use"]))]
pub struct ListArgs {
    /// The patterns of names.
    #[command(flatten)]
    pub matching: MatchArgs,

    /// Order of the list, with the earliest time or the highest role first [default: id]
    #[arg(long, value_enum, ignore_case = true)]
    pub sort: Option<Sort>,
}

/// The orders of keys.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum Sort {
    Id,
    Name,
    Role,
    Created,
    Expires,
    LastUse,
}

/// The arguments of `key describe`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&["key describe 3f9a"]))]
pub struct DescribeArgs {
    /// Id of the key
    pub id: String,
}

/// The arguments of `key create`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&[
    "key create grafana --role read",
    "key create ci --role operator -o name > ci.key",
    "key create support --role read --allow records:read --expires-in 30d",
    "key create team-a --role operator --principal User:team-a",
]))]
pub struct CreateArgs {
    /// Name that describes the key's purpose
    pub name: String,

    /// Role of the key
    #[arg(long, value_enum, ignore_case = true)]
    pub role: RoleArg,

    /// Rights in addition to the role, separated by commas; the role admin includes them
    #[arg(long, value_enum, value_name = "RIGHT", value_delimiter = ',', ignore_case = true)]
    pub allow: Vec<RightArg>,

    /// Lifetime of the key, such as 90d [default: it never expires]
    #[arg(long, value_name = "TIME", value_parser = chronik_util::input::duration)]
    pub expires_in: Option<Duration>,

    /// Kafka principal whose ACLs also limit the key, such as User:team-a
    #[arg(long)]
    pub principal: Option<String>,

    /// Dry-run and confirmation options.
    #[command(flatten)]
    pub change: ChangeArgs,
}

/// The arguments of `key revoke`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&["key revoke 3f9a"]))]
pub struct RevokeArgs {
    /// Id of the key
    pub id: String,

    /// Dry-run and confirmation options.
    #[command(flatten)]
    pub change: ChangeArgs,
}

/// What a key allows.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum RoleArg {
    /// Read only
    Read,
    /// Read, and change nodes, topics, partitions, groups and operations
    Operator,
    /// Full access, including keys and records
    Admin,
}

impl From<RoleArg> for Role {
    fn from(role: RoleArg) -> Self {
        match role {
            RoleArg::Read => Self::Read,
            RoleArg::Operator => Self::Operator,
            RoleArg::Admin => Self::Admin,
        }
    }
}

/// A right that a key can have in addition to its role.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum RightArg {
    /// Read and search records, except in internal topics; with --principal, only where its ACLs allow read
    #[value(name = "records:read")]
    ReadRecords,
    /// Write records, except to internal topics; with --principal, only where its ACLs allow write
    #[value(name = "records:write")]
    WriteRecords,
}

impl From<RightArg> for Right {
    fn from(right: RightArg) -> Self {
        match right {
            RightArg::ReadRecords => Self::ReadRecords,
            RightArg::WriteRecords => Self::WriteRecords,
        }
    }
}

impl KeyCommand {
    pub(crate) async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        match self {
            Self::List(args) => args.run(call).await,
            Self::Describe(args) => args.run(call).await,
            Self::Create(args) => args.run(call).await,
            Self::Revoke(args) => args.run(call).await,
        }
    }
}

impl ListArgs {
    async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        let client = call.client()?;
        let mut keys = client.fetch(&LIST_KEYS, [], &[]).await?.keys;
        call.warn_if_stale(&client);
        keys.retain(|it| self.matching.matches(&it.name) || self.matching.matches(id(it)));
        let uses = if keys.is_empty() {
            LastUses::default()
        } else {
            LastUses::fetch(&client, &KEY_USAGE, None).await
        };
        let sort = self.sort.unwrap_or(Sort::Id);
        keys.sort_by(|a, b| match sort {
            Sort::Id => id(a).cmp(id(b)),
            Sort::Name => a.name.cmp(&b.name),
            Sort::Role => b.role.cmp(&a.role),
            Sort::Created => a.created_at_ms.cmp(&b.created_at_ms),
            Sort::Expires => a.expires_at_ms.unwrap_or(i64::MAX).cmp(&b.expires_at_ms.unwrap_or(i64::MAX)),
            Sort::LastUse => uses.idle_order(id(a), ANY_USE).cmp(&uses.idle_order(id(b), ANY_USE)),
        });
        let names = || keys.iter().map(|key| id(key).to_owned()).collect();
        let table = |width| match &*keys {
            [] if self.matching.is_given() => self.matching.no_match("key"),
            [] => call.next("There are no keys. To create one", "key create NAME --role read"),
            _ => table(&keys, &uses, sort, width),
        };
        let listed: Vec<_> = keys.iter().map(|key| uses.attach(id(key), key)).collect();
        call.report("Keys", &BTreeMap::from([("keys", listed)]), table, names)
    }
}

impl DescribeArgs {
    async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        let client = call.client()?;
        let keys = client.fetch(&LIST_KEYS, [], &[]).await?.keys;
        call.warn_if_stale(&client);
        let Some(key) = keys.iter().find(|key| id(key) == self.id) else {
            // The argument is not repeated, because it may be a whole key with its secret.
            let text = format!("no key has this id; see {}", call.command("key list"));
            return Err(CommandError::Foreign { text, code: UnknownKey, exit_code: 1 });
        };
        let uses = LastUses::fetch(&client, &KEY_USAGE, Some(&self.id)).await;
        let expires = |at_ms| format!("{} UTC ({})", time::moment(at_ms), expiry(at_ms));
        let mut head = vec![
            ("Key", key.id.clone()),
            ("Name", key.name.clone()),
            ("Role", role_and_rights(key.role, &key.allow)),
            ("Created", known(key.created_at_ms, |at_ms| time::moment(at_ms) + " UTC")),
            ("Created by", known(key.created_by.as_ref(), Clone::clone)),
            ("Expires", key.expires_at_ms.map_or_else(|| "never".into(), expires)),
            ("Last use", uses.fact(&key.id, ANY_USE)),
        ];
        if let Some(principal) = &key.principal {
            head.insert(3, ("Principal", principal.clone()));
        }
        let table = |width| facts(&head) + &uses.clients(&key.id, width);
        call.report("Key", &uses.attach(&key.id, key), table, || vec![key.id.clone()])
    }
}

impl CreateArgs {
    async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        let client = call.client()?;
        let (role, allow) = (self.role.into(), self.allow.into_iter().map(Right::from).collect());
        let bound = binding(self.principal.as_deref());
        let effect = format!("create a key of role {}{bound}", role_and_rights(role, &allow));
        call.pass(&self.change, &effect, Risk::Harmless)?;
        let expires_in_ms = self.expires_in.map(|time| u64::try_from(time.as_millis()).unwrap_or(u64::MAX));
        let request = NewKeyRequest {
            allow,
            expires_in_ms,
            principal: self.principal,
            reason: self.change.reason,
            name: self.name,
            role,
            dry_run: self.change.dry_run,
        };
        let warning = unknown_principal(&client, request.principal.as_deref()).await;
        let report = if self.change.dry_run {
            client.dry_run(&CREATE_KEY, [], &request).await?;
            validated(call, &effect, None)?
        } else {
            let key = client.send(&CREATE_KEY, [], &request).await?;
            call.report("NewKey", &key, |_| created(&key), || vec![key.secret.clone()])?
        };
        rule_warnings::print(call, warning);
        Ok(report)
    }
}

/// Returns a warning if no user and no ACL has this principal. A failed lookup is no reason for one.
async fn unknown_principal(client: &AdminClient, principal: Option<&str>) -> Option<String> {
    let principal = principal?;
    let name = principal.strip_prefix("User:")?;
    let is_named = client.fetch(&LIST_ACLS, [], &[("principal", principal.to_owned())]).await.ok()?.count > 0
        || client.fetch(&LIST_USERS, [], &[]).await.ok()?.users.iter().any(|user| user.name == name);
    (!is_named).then(|| format!("no user or ACL names {principal}; check its spelling, or create its ACLs"))
}

/// The result of a revocation.
#[derive(Debug, Serialize)]
struct Revoked {
    id: String,
}

impl RevokeArgs {
    async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        let client = call.client()?;
        if call.decides(&self.change) {
            let clients =
                LastUses::fetch(&client, &KEY_USAGE, Some(&self.id)).await.clients(&self.id, width());
            if !clients.is_empty() {
                call.note(clients.trim_start());
            }
        }
        let effect = format!("revoke key {} and end its sessions", self.id);
        call.pass(&self.change, &effect, Risk::Destructive)?;
        let request = RevokeKeyRequest { dry_run: self.change.dry_run, reason: self.change.reason };
        if self.change.dry_run {
            client.dry_run(&REVOKE_KEY, [&self.id], &request).await?;
            return validated(call, &effect, None);
        }
        client.send(&REVOKE_KEY, [&self.id], &request).await?;
        let revoked = Revoked { id: self.id };
        let text = format!("Key {} is revoked.\n", revoked.id);
        call.report("KeyRevoked", &revoked, |_| text, || vec![revoked.id.clone()])
    }
}

fn rights(allow: &BTreeSet<Right>) -> String {
    allow.iter().map(ToString::to_string).collect::<Vec<_>>().join(",")
}

fn role_and_rights(role: Role, allow: &BTreeSet<Right>) -> String {
    if allow.is_empty() || role == Role::Admin {
        word(role)
    } else {
        format!("{} with {}", word(role), rights(allow))
    }
}

fn binding(principal: Option<&str>) -> String {
    principal.map_or_default(|principal| format!(" for {}", visible(principal)))
}

fn created(key: &CreatedKey) -> String {
    let until =
        key.expires_at_ms.map_or_default(|at_ms| format!(", and expires at {} UTC", time::moment(at_ms)));
    format!(
        "Key {} of role {}{} is created{until}. Its secret is shown only once; keep it in a file that only you can read:\n{}\n",
        key.id,
        role_and_rights(key.role, &key.allow),
        binding(key.principal.as_deref()),
        key.secret
    )
}

fn id(key: &KeyInfo) -> &str {
    &key.id
}

fn expiry(at_ms: i64) -> String {
    match now_ms() {
        now_ms if now_ms < at_ms => format!("in {}", largest_unit(&duration(seconds_between(now_ms, at_ms)))),
        _ => "expired".into(),
    }
}

fn table(keys: &[KeyInfo], uses: &LastUses, sort: Sort, width: Option<u16>) -> String {
    let rank = |column, usual| if sort == column { 0 } else { usual };
    let has_expiry = keys.iter().any(|key| key.expires_at_ms.is_some());
    let has_principal = keys.iter().any(|key| key.principal.is_some());
    let mut columns = vec![
        text("ID", 0),
        text("ROLE", 0),
        text("NAME", 0),
        text("RIGHTS", 1),
        text("CREATED (UTC)", rank(Sort::Created, 3)),
        text("BY", 3),
        text("LAST USE", rank(Sort::LastUse, 2)),
        text("EXPIRES", rank(Sort::Expires, if has_expiry { 0 } else { 4 })),
    ];
    if has_principal {
        columns.insert(3, text("PRINCIPAL", 0));
    }
    let rows = keys.iter().map(|key @ KeyInfo { allow, expires_at_ms, .. }| {
        let mut row = vec![
            key.id.clone(),
            word(key.role),
            key.name.clone(),
            match key.role {
                Role::Admin => "all".into(),
                _ if allow.is_empty() => "-".into(),
                _ => rights(allow),
            },
            known(key.created_at_ms, time::moment),
            known(key.created_by.as_ref(), ToString::to_string),
            uses.cell(&key.id, ANY_USE),
            expires_at_ms.map_or_else(|| "never".into(), expiry),
        ];
        if has_principal {
            row.insert(3, known(key.principal.as_ref(), Clone::clone));
        }
        row
    });
    render(&columns, rows, width) + &uses.caveat(width)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::support::table::at_each_width;

    #[test]
    fn the_list_shows_no_secret_and_creation_shows_it_once() {
        let new: CreatedKey = serde_json::from_value(serde_json::json!({
            "id": "3f9a", "name": "grafana", "role": "read", "created_at_ms": 0, "created_by": "bootstrap",
            "secret": "3f9a.c0ffee", "allow": ["records:read"]
        }))
        .unwrap();
        let listed = serde_json::from_value(serde_json::json!(new)).unwrap();
        let keys = [KeyInfo { expires_at_ms: Some(1_000), ..listed }];
        insta::assert_snapshot!(
            "key_list",
            at_each_width(|width| table(&keys, &LastUses::default(), Sort::Id, width))
        );
        insta::assert_snapshot!("key_created", created(&new));
    }
}
