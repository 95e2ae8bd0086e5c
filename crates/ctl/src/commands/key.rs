//! `key`: manages the API keys of the cluster.

use std::collections::BTreeSet;

use chronik_common::admin::Proposal;
use chronik_common::admin::command::{CommandError, CommonArgs, Report};
use chronik_common::admin::v1::{
    CreateKeyWithRightsRequest, KeyWithRights, KeysWithRights, NewKeyWithRights, RevokeKeyRequest, Right,
    Role,
};
use clap::{Args, Subcommand, ValueEnum};
use serde::Serialize;

use crate::support::call::{Call, help_end, render_response};
use crate::support::confirm::{ChangeArgs, Risk};
use crate::support::preview::validate;
use crate::support::table::{Column, known, render, text, word};
use crate::support::time;

/// The subcommands for API keys.
#[derive(Debug, Clone, Subcommand)]
pub enum KeyCommand {
    /// List the keys, without their secrets
    List(ListArgs),
    /// Create a key, and print its secret once
    Create(CreateArgs),
    /// Revoke a key, with immediate effect
    Revoke(RevokeArgs),
}

/// The arguments of `key list`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&["key list"]))]
pub struct ListArgs {
    /// Connection and output options.
    #[command(flatten)]
    pub common: CommonArgs,
}

/// The arguments of `key create`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&[
    "key create grafana --role read",
    "key create ci --role operator -o name > ci.key",
    "key create support --role read --allow records:read",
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

    /// Dry-run and confirmation options.
    #[command(flatten)]
    pub change: ChangeArgs,

    /// Connection and output options.
    #[command(flatten)]
    pub common: CommonArgs,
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

    /// Connection and output options.
    #[command(flatten)]
    pub common: CommonArgs,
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
    /// Read and search the records of all topics except the internal ones
    #[value(name = "records:read")]
    ReadRecords,
    /// Write records to all topics except the internal ones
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
            Self::Create(args) => args.run(call).await,
            Self::Revoke(args) => args.run(call).await,
        }
    }
}

impl ListArgs {
    async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        let client = call.client(&self.common)?;
        let keys = client.keys_with_rights().await?;
        call.warn_if_stale(&client);
        let names = || keys.keys.iter().map(|listed| listed.key.id.clone()).collect();
        let table = |width| match &*keys.keys {
            [] => call.next("There are no keys. To create one", "key create NAME --role read", &self.common),
            _ => table(&keys, width),
        };
        render_response(&self.common, "Keys", &keys, table, names)
    }
}

impl CreateArgs {
    async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        let client = call.client(&self.common)?;
        let (role, allow) = (self.role.into(), self.allow.into_iter().map(Right::from).collect());
        let effect = format!("create a key of role {}", role_and_rights(role, &allow));
        call.pass(&self.change, &effect, Risk::Harmless)?;
        let request =
            CreateKeyWithRightsRequest { name: self.name, role, allow, reason: self.change.intent.reason };
        if self.change.dry_run {
            return validate(&client, &self.common, &effect, Proposal::CreateKey(&request)).await;
        }
        let key = client.create_key_with_rights(&request).await?;
        render_response(&self.common, "NewKey", &key, |_| created(&key), || vec![key.new.secret.clone()])
    }
}

/// The result of a revocation.
#[derive(Debug, Serialize)]
struct Revoked {
    id: String,
}

impl RevokeArgs {
    async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        let client = call.client(&self.common)?;
        let effect = format!("revoke key {}", self.id);
        call.pass(&self.change, &effect, Risk::Destructive)?;
        let request = RevokeKeyRequest { reason: self.change.intent.reason };
        if self.change.dry_run {
            return validate(&client, &self.common, &effect, Proposal::RevokeKey(&self.id, &request)).await;
        }
        client.revoke_key(&self.id, &request).await?;
        let revoked = Revoked { id: self.id };
        let text = format!("Key {} is revoked.\n", revoked.id);
        render_response(&self.common, "KeyRevoked", &revoked, |_| text, || vec![revoked.id.clone()])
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

fn created(NewKeyWithRights { new: key, allow }: &NewKeyWithRights) -> String {
    format!(
        "Key {} of role {} is created. Its secret is shown only once; keep it in a file that only you can read:\n{}\n",
        key.key.id,
        role_and_rights(key.key.role, allow),
        key.secret
    )
}

const TABLE: [Column; 6] = [
    text("ID", 0),
    text("ROLE", 0),
    text("NAME", 0),
    text("RIGHTS", 0),
    text("CREATED (UTC)", 1),
    text("BY", 1),
];

fn table(keys: &KeysWithRights, width: Option<u16>) -> String {
    let rows: Vec<_> = keys
        .keys
        .iter()
        .map(|KeyWithRights { key, allow }| {
            vec![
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
            ]
        })
        .collect();
    render(&TABLE, &rows, width)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::support::table::at_each_width;

    #[test]
    fn the_list_shows_no_secret_and_creation_shows_it_once() {
        let new: NewKeyWithRights = serde_json::from_value(serde_json::json!({
            "id": "3f9a", "name": "grafana", "role": "read", "created_at_ms": 0, "created_by": "bootstrap",
            "secret": "3f9a.c0ffee", "allow": ["records:read"]
        }))
        .unwrap();
        insta::assert_snapshot!(
            "key_list",
            at_each_width(|width| table(
                &KeysWithRights {
                    keys: vec![KeyWithRights { key: new.new.key.clone(), allow: new.allow.clone() }]
                },
                width
            ))
        );
        insta::assert_snapshot!("key_created", created(&new));
    }
}
