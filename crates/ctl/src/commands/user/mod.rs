//! `user`: manages the users who may log in at the Kafka listeners.

mod client_config;

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::Duration;

use chronik_acl::Permission;
use chronik_admin_types::ErrorCode::UnknownUser;
use chronik_admin_types::v1::{
    CREATE_USER, CreateUserRequest, DELETE_USER, DeleteUserRequest, DependantsRequest, LIST_ACLS, LIST_USERS,
    NewPassword, SET_PASSWORD, SetPasswordRequest, USER_USAGE, UserDeletion, UserView,
};
use chronik_common::admin::command::{CommandError, Report};
use chronik_common::admin::{AdminClient, AdminError};
use chronik_util::CommandLine;
use chronik_util::screen::{visible, width};
use clap::{Args, Subcommand, ValueEnum};
use serde::Serialize;

use self::client_config::{ClientConfig, ClientConfigArgs};
use crate::support::call::{Call, help_end};
use crate::support::confirm::{ChangeArgs, Risk};
use crate::support::dependants;
use crate::support::input::password_file;
use crate::support::pattern::MatchArgs;
use crate::support::preview::{validated, validated_with};
use crate::support::table::{Column, facts, known, prose, render, text};
use crate::support::time;
use crate::support::usage::{ANY_USE, LastUses, OLD_PASSWORD};
use crate::support::user_rules::{UserRules, effects_of_deletion, render_effects};
use crate::support::{own_access, undo};

/// The subcommands for users.
#[derive(Debug, Clone, Subcommand)]
pub enum UserCommand {
    /// List the users, without their passwords
    List(ListArgs),
    /// Show one user, its last clients, and which of them use an old password
    Describe(DescribeArgs),
    /// Create a user, and print the generated password
    Create(CreateArgs),
    /// Change the password of a user; connections with the old one end, unless --keep-old keeps it
    Password(PasswordArgs),
    /// Delete a user, its bound keys and its allowing ACLs, and end its connections
    Delete(DeleteArgs),
}

/// The arguments of `user list`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&["user list", "user list --match '*-service' --sort last-use"]))]
pub struct ListArgs {
    /// The patterns of names.
    #[command(flatten)]
    pub matching: MatchArgs,

    /// Order of the list, with the longest unused first [default: name]
    #[arg(long, value_enum, ignore_case = true)]
    pub sort: Option<Sort>,
}

/// The orders of users.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum Sort {
    Name,
    LastUse,
}

/// The arguments of `user describe`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&["user describe orders-service"]))]
pub struct DescribeArgs {
    /// Name of the user
    pub name: String,
}

/// The arguments of `user create`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&["user create orders-service", "user create orders-service --client-config java > client.properties"]))]
pub struct CreateArgs {
    /// The user and the password source.
    #[command(flatten)]
    pub given: GivenArgs,

    /// Dry-run and confirmation options.
    #[command(flatten)]
    pub change: ChangeArgs,
}

/// The user and the password source.
#[derive(Debug, Clone, Args)]
pub struct GivenArgs {
    /// Name of the user
    pub name: String,

    /// Read the password from this file, without the trailing newline, instead of generating one
    #[arg(long, value_name = "FILE")]
    pub password_file: Option<PathBuf>,

    /// The settings to print.
    #[command(flatten)]
    pub client_config: ClientConfigArgs,
}

/// The arguments of `user password`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&[
    "user password orders-service --keep-old 24h",
    "user password orders-service --password-file new.txt",
]))]
pub struct PasswordArgs {
    /// The user and the password source.
    #[command(flatten)]
    pub given: GivenArgs,

    /// How long the current password remains valid, such as 24h; any older password expires immediately
    #[arg(long, value_name = "TIME", value_parser = chronik_util::input::duration)]
    pub keep_old: Option<Duration>,

    /// Dry-run and confirmation options.
    #[command(flatten)]
    pub change: ChangeArgs,
}

/// The arguments of `user delete`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&["user delete orders-service"]))]
pub struct DeleteArgs {
    /// Name of the user
    pub name: String,

    /// Dry-run and confirmation options.
    #[command(flatten)]
    pub change: ChangeArgs,
}

impl UserCommand {
    pub(crate) async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        match self {
            Self::List(args) => args.run(call).await,
            Self::Describe(args) => args.run(call).await,
            Self::Create(args) => args.run(call).await,
            Self::Password(args) => args.run(call).await,
            Self::Delete(args) => args.run(call).await,
        }
    }
}

impl ListArgs {
    async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        let client = call.client()?;
        let mut users = client.fetch(&LIST_USERS, [], &[]).await?.users;
        call.warn_if_stale(&client);
        users.retain(|user| self.matching.matches(&user.name));
        let uses = if users.is_empty() {
            LastUses::default()
        } else {
            LastUses::fetch(&client, &USER_USAGE, None).await
        };
        if self.sort == Some(Sort::LastUse) {
            users.sort_by_key(|user| uses.idle_order(&user.name, ANY_USE));
        }
        let names = || users.iter().map(|user| user.name.clone()).collect();
        let table = |width| match &*users {
            [] if self.matching.is_given() => self.matching.no_match("user"),
            [] => call.next("There are no users. To create one", "user create NAME"),
            _ => table(&users, &uses, width),
        };
        let listed: Vec<_> = users.iter().map(|user| uses.attach(&user.name, user)).collect();
        call.report("Users", &BTreeMap::from([("users", listed)]), table, names)
    }
}

impl DescribeArgs {
    async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        let (client, name) = (call.client()?, &self.name);
        let users = match client.fetch(&LIST_USERS, [], &[]).await {
            Ok(all) => all.users,
            Err(denial) => Vec::from_iter(
                own_access::instead(&client, denial, Some(&format!("User:{name}"))).await?.user,
            ),
        };
        call.warn_if_stale(&client);
        let Some(user) = users.iter().find(|user| user.name == *name) else {
            let text = format!("there is no user {}; see {}", visible(name), call.command("user list"));
            return Err(CommandError::Foreign { text, code: UnknownUser, exit_code: 1 });
        };
        let uses = LastUses::fetch(&client, &USER_USAGE, Some(name)).await;
        let mut head = vec![
            ("User", name.clone()),
            ("Mechanisms", mechanisms(user)),
            ("Last use", uses.fact(name, ANY_USE)),
        ];
        if has_old_password(user, &uses) {
            let valid = |ms| format!("valid until {} UTC", time::moment(ms));
            head.push((
                "Old password",
                user.old_password_until_ms.map_or_else(|| "rejected at new logins".into(), valid),
            ));
            head.push(("Its last use", uses.fact(name, OLD_PASSWORD)));
        }
        let table = |width| facts(&head) + &uses.clients(name, width);
        call.report("User", &uses.attach(name, user), table, || vec![name.clone()])
    }
}

impl CreateArgs {
    async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        let client = call.client()?;
        let effect = format!("create user {}", self.given.name);
        call.pass(&self.change, &effect, Risk::Harmless)?;
        let password = self.given.password()?;
        let config =
            self.given.client_config.fetch(call, &client, &self.given.name, password.as_deref()).await?;
        let request = CreateUserRequest {
            name: self.given.name,
            password,
            dry_run: self.change.dry_run,
            reason: self.change.reason,
        };
        if self.change.dry_run {
            client.dry_run(&CREATE_USER, [], &request).await?;
            let report = validated(call, &effect, None)?;
            warn_of_spaces(call, request.password.as_deref());
            return Ok(report);
        }
        let new = client.send(&CREATE_USER, [], &request).await?;
        warn_of_spaces(call, request.password.as_deref());
        warn_of_keys(call, &client, &new.name).await;
        warn_of_denials(call, &client, &new.name).await;
        shown(call, &new, "is created", config.as_ref(), request.password.as_deref())
    }
}

impl PasswordArgs {
    async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        let client = call.client()?;
        let effect = format!("change the password of {}", self.given.name);
        let keeps_current = self.keep_old.is_some_and(|time| !time.is_zero());
        let set_passwords = BTreeMap::from([(self.given.name.clone(), keeps_current)]);
        let affected =
            dependants::find(&client, &DependantsRequest { set_passwords, ..DependantsRequest::default() })
                .await;
        dependants::confirm(call, &self.change, &effect, Risk::Destructive, &affected)?;
        let password = self.given.password()?;
        let config =
            self.given.client_config.fetch(call, &client, &self.given.name, password.as_deref()).await?;
        let keep_old_ms = self.keep_old.map(|time| u64::try_from(time.as_millis()).unwrap_or(u64::MAX));
        let request = SetPasswordRequest {
            password,
            keep_old_ms,
            dry_run: self.change.dry_run,
            reason: self.change.reason.clone(),
        };
        if self.change.dry_run {
            client.dry_run(&SET_PASSWORD, [&self.given.name], &request).await?;
            let report = validated(call, &effect, Some(&affected))?;
            dependants::warn(call, &self.change, &affected);
            warn_of_spaces(call, request.password.as_deref());
            return Ok(report);
        }
        let new = client.send(&SET_PASSWORD, [&self.given.name], &request).await?;
        dependants::warn(call, &self.change, &affected);
        warn_of_spaces(call, request.password.as_deref());
        // Standard output ends with the password, which scripts may rely on.
        if new.old_password_until_ms.is_some() && call.session.console.is_attended() {
            let describe = CommandLine::new("user describe").operand(&new.name).to_string();
            call.note(&call.next("To see who still uses the old password", &describe));
        }
        shown(call, &new, "has a new password", config.as_ref(), request.password.as_deref())
    }
}

/// Keys outlive a user whose credentials a Kafka client has deleted.
async fn warn_of_keys(call: &Call<'_>, client: &AdminClient, user: &str) {
    let Ok(effects) = effects_of_deletion(client, user).await else { return };
    for key in effects.revoked_keys {
        let revoke = call.command(&CommandLine::new("key revoke").operand(&key.id).to_string());
        let name = visible(&key.name);
        call.note(&format!(
            "Warning: the key {name} is already bound to this user. If it is an earlier owner's: {revoke}"
        ));
    }
}

/// Denials outlive a user, and `user delete` can create some.
async fn warn_of_denials(call: &Call<'_>, client: &AdminClient, user: &str) {
    let principal = format!("User:{user}");
    let Ok(listed) = client.fetch(&LIST_ACLS, [], &[("principal", principal.clone())]).await else { return };
    if listed.acls.iter().any(|it| it.permission == Permission::Deny && it.principal == principal) {
        let list = call.command(&CommandLine::new("acl list").option("--principal", &principal).to_string());
        call.note(&format!("Warning: denials already name this user, and no grant overrides them: {list}"));
    }
}

fn warn_of_spaces(call: &Call<'_>, password: Option<&str>) {
    if password.is_some_and(|password| password.trim() != password) {
        call.note("Warning: the password begins or ends with white space, which clients must send too.");
    }
}

impl GivenArgs {
    fn password(&self) -> Result<Option<String>, CommandError> {
        self.password_file.as_deref().map(password_file).transpose().map_err(CommandError::usage)
    }
}

/// A new password, and the settings that contain it.
#[derive(Serialize)]
struct Credentials<'a> {
    #[serde(flatten)]
    new: &'a NewPassword,
    #[serde(skip_serializing_if = "Option::is_none")]
    client_config: Option<&'a str>,
}

/// With settings, these are the whole standard output, so that it can be redirected to a file.
fn shown(
    call: &Call<'_>,
    new: &NewPassword,
    done: &str,
    config: Option<&ClientConfig>,
    given_password: Option<&str>,
) -> Result<Report, CommandError> {
    let settings = config
        .zip(new.password.as_deref().or(given_password))
        .map(|(it, password)| it.render(&new.name, password));
    if settings.is_some() && call.common.output.is_for_people() {
        let summary = render_password(&NewPassword { password: None, ..new.clone() }, done);
        call.note(&format!(
            "{} Its settings contain the password, so keep them in a private file.",
            summary.trim_end()
        ));
    }
    let table = |_| settings.clone().unwrap_or_else(|| render_password(new, done));
    let credentials = Credentials { new, client_config: settings.as_deref() };
    call.report("NewPassword", &credentials, table, || new.password.clone().into_iter().collect())
}

/// The result of a deletion.
#[derive(Serialize)]
struct Deleted<'a> {
    name: &'a str,
    #[serde(flatten)]
    effects: &'a UserDeletion,
    /// `None` if the rules could not be listed.
    remaining: Option<&'a UserRules>,
}

impl DeleteArgs {
    async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        let (client, name) = (call.client()?, &self.name);
        let effect = format!("delete user {name}");
        let remaining = |rules: Option<&UserRules>, width| match rules {
            Some(rules) => rules.render(name, call, width),
            None => "\nIts denials and quotas stay, but the node did not list them.\n".to_owned(),
        };
        let preview = async || {
            let effects = effects_of_deletion(&client, name).await?;
            let rules = UserRules::fetch(&client, name, &effects).await.ok();
            Ok::<_, AdminError>((
                render_effects(&effects, width()) + &remaining(rules.as_ref(), width()),
                effects,
            ))
        };
        let affected = dependants::find(
            &client,
            &DependantsRequest { delete_users: vec![name.clone()], ..DependantsRequest::default() },
        )
        .await;
        let request = DeleteUserRequest { dry_run: self.change.dry_run, reason: self.change.reason.clone() };
        if self.change.dry_run {
            client.dry_run(&DELETE_USER, [name], &request).await?;
            let (text, effects) = preview().await?;
            let mut report = validated_with(call, &effect, Some(&affected), &effects)?;
            if call.common.output.is_for_people() {
                report.text += &dependants::render_verdict(&affected, width());
                report.text += &text;
            }
            return Ok(report);
        }
        if call.decides(&self.change)
            && let (text, _) = preview().await?
            && !text.is_empty()
        {
            call.note(text.trim_start());
        }
        dependants::confirm(call, &self.change, &effect, Risk::Destructive, &affected)?;
        let effects = client.send(&DELETE_USER, [name], &request).await?.effects;
        dependants::warn(call, &self.change, &affected);
        let rules = UserRules::fetch(&client, name, &UserDeletion::default()).await.ok();
        let text = |width| {
            format!(
                "User {} is deleted, and its connections end.\n{}{}",
                visible(name),
                render_effects(&effects, width),
                remaining(rules.as_ref(), width)
            )
        };
        let deleted = Deleted { name, effects: &effects, remaining: rules.as_ref() };
        let report = call.report("UserDeleted", &deleted, text, || vec![name.clone()])?;
        Ok(undo::with_hint_for("To restore only its ACL entries:", report, call, &client))
    }
}

fn render_password(new: &NewPassword, done: &str) -> String {
    let (old, which) = match new.old_password_until_ms {
        None => (String::new(), "The password"),
        Some(ms) => {
            (format!(" The old password remains valid until {} UTC.", time::moment(ms)), "The new one")
        }
    };
    let generated = new.password.as_ref().map_or_else(String::new, |password| {
        format!(" {which} is shown only once; keep it in a file that only you can read:\n{password}")
    });
    format!("User {} {done}.{old}{generated}\n", visible(&new.name))
}

fn mechanisms(user: &UserView) -> String {
    user.mechanisms.iter().map(String::as_str).chain(["PLAIN"]).collect::<Vec<_>>().join(", ")
}

fn has_old_password(user: &UserView, uses: &LastUses) -> bool {
    user.old_password_until_ms.or(uses.last_ms(&user.name, OLD_PASSWORD)).is_some()
}

const TABLE: [Column; 5] = [
    text("NAME", 0),
    prose("MECHANISMS", 2),
    text("OLD PASSWORD UNTIL (UTC)", 0),
    text("OLD PASSWORD USED", 1),
    text("LAST USE", 0),
];

fn table(users: &[UserView], uses: &LastUses, width: Option<u16>) -> String {
    let row = |user: &UserView| {
        vec![
            user.name.clone(),
            mechanisms(user),
            known(user.old_password_until_ms, time::moment),
            if has_old_password(user, uses) { uses.cell(&user.name, OLD_PASSWORD) } else { "-".into() },
            uses.cell(&user.name, ANY_USE),
        ]
    };
    render(&TABLE, users.iter().map(row), width) + &uses.caveat(width)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::support::table::at_each_width;

    #[test]
    fn the_list_shows_no_password_but_until_when_an_old_one_works() {
        let user = |name: &str, old_password_until_ms| {
            let mechanisms = vec!["SCRAM-SHA-256".to_owned(), "SCRAM-SHA-512".to_owned()];
            UserView { name: name.into(), mechanisms, old_password_until_ms }
        };
        let users = [user("billing", None), user("orders-service", Some(1_000))];
        insta::assert_snapshot!(
            "user_list",
            at_each_width(|width| table(&users, &LastUses::default(), width))
        );
    }

    #[test]
    fn a_password_that_the_cluster_has_drawn_is_shown_once() {
        let name = "orders-service".to_owned();
        let mut new = NewPassword { name, password: Some("c0ffee".into()), old_password_until_ms: None };
        insta::assert_snapshot!("user_created", render_password(&new, "is created"));
        new.old_password_until_ms = Some(1_000);
        insta::assert_snapshot!("user_password_kept", render_password(&new, "has a new password"));
        new = NewPassword { password: None, old_password_until_ms: None, ..new };
        assert_eq!(render_password(&new, "has a new password"), "User orders-service has a new password.\n");
    }
}
