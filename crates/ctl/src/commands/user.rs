//! `user`: manages the users who may log in at the Kafka listeners.

use std::path::PathBuf;
use std::time::Duration;

use chronik_common::admin::Proposal;
use chronik_common::admin::command::{CommandError, CommonArgs, Report};
use chronik_common::admin::v1::{
    CreateUserRequest, DeleteUserRequest, NewPassword, SetPasswordRequest, Users,
};
use clap::{Args, Subcommand};
use serde::Serialize;

use crate::support::call::{Call, help_end, render_response};
use crate::support::confirm::{ChangeArgs, Risk};
use crate::support::input::password_file;
use crate::support::preview::validate;
use crate::support::table::{Column, known, prose, render, text};
use crate::support::time;

/// The subcommands for users.
#[derive(Debug, Clone, Subcommand)]
pub enum UserCommand {
    /// List the users, without their passwords
    List(ListArgs),
    /// Create a user, and print the generated password
    Create(CreateArgs),
    /// Change the password of a user; open connections stay
    Password(PasswordArgs),
    /// Delete a user; open connections stay
    Delete(DeleteArgs),
}

/// The arguments of `user list`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&["user list"]))]
pub struct ListArgs {
    /// Connection and output options.
    #[command(flatten)]
    pub common: CommonArgs,
}

/// The arguments of `user create`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&["user create orders-service"]))]
pub struct CreateArgs {
    /// The user and the password source.
    #[command(flatten)]
    pub given: GivenArgs,

    /// Dry-run and confirmation options.
    #[command(flatten)]
    pub change: ChangeArgs,

    /// Connection and output options.
    #[command(flatten)]
    pub common: CommonArgs,
}

/// The user and the password source.
#[derive(Debug, Clone, Args)]
pub struct GivenArgs {
    /// Name of the user
    pub name: String,

    /// Read the password from this file, without the trailing newline, instead of generating one
    #[arg(long, value_name = "FILE")]
    pub password_file: Option<PathBuf>,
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

    /// Connection and output options.
    #[command(flatten)]
    pub common: CommonArgs,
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

    /// Connection and output options.
    #[command(flatten)]
    pub common: CommonArgs,
}

impl UserCommand {
    pub(crate) async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        match self {
            Self::List(args) => args.run(call).await,
            Self::Create(args) => args.run(call).await,
            Self::Password(args) => args.run(call).await,
            Self::Delete(args) => args.run(call).await,
        }
    }
}

impl ListArgs {
    async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        let client = call.client(&self.common)?;
        let users = client.users().await?;
        call.warn_if_stale(&client);
        let names = || users.users.iter().map(|user| user.name.clone()).collect();
        let table = |width| match &*users.users {
            [] => call.next("There are no users. To create one", "user create NAME", &self.common),
            _ => table(&users, width),
        };
        render_response(&self.common, "Users", &users, table, names)
    }
}

impl CreateArgs {
    async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        let client = call.client(&self.common)?;
        let effect = format!("create user {}", self.given.name);
        call.pass(&self.change, &effect, Risk::Harmless)?;
        let password = self.given.password()?;
        let request =
            CreateUserRequest { name: self.given.name, password, reason: self.change.intent.reason };
        if self.change.dry_run {
            return validate(&client, &self.common, &effect, Proposal::CreateUser(&request)).await;
        }
        shown(&self.common, &client.create_user(&request).await?, "is created")
    }
}

impl PasswordArgs {
    async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        let client = call.client(&self.common)?;
        let effect = format!("change the password of {}", self.given.name);
        call.pass(&self.change, &effect, Risk::Destructive)?;
        let password = self.given.password()?;
        let keep_old_ms = self.keep_old.map(|time| u64::try_from(time.as_millis()).unwrap_or(u64::MAX));
        let request = SetPasswordRequest { password, keep_old_ms, reason: self.change.intent.reason };
        if self.change.dry_run {
            return validate(
                &client,
                &self.common,
                &effect,
                Proposal::SetPassword(&self.given.name, &request),
            )
            .await;
        }
        shown(&self.common, &client.set_password(&self.given.name, &request).await?, "has a new password")
    }
}

impl GivenArgs {
    fn password(&self) -> Result<Option<String>, CommandError> {
        self.password_file.as_deref().map(password_file).transpose().map_err(CommandError::Usage)
    }
}

fn shown(common: &CommonArgs, new: &NewPassword, done: &str) -> Result<Report, CommandError> {
    render_response(
        common,
        "NewPassword",
        new,
        |_| render_password(new, done),
        || new.password.clone().into_iter().collect(),
    )
}

/// The result of a deletion.
#[derive(Debug, Serialize)]
struct Deleted {
    name: String,
}

impl DeleteArgs {
    async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        let client = call.client(&self.common)?;
        let effect = format!("delete user {}", self.name);
        call.pass(&self.change, &effect, Risk::Destructive)?;
        let request = DeleteUserRequest { reason: self.change.intent.reason };
        if self.change.dry_run {
            return validate(&client, &self.common, &effect, Proposal::DeleteUser(&self.name, &request))
                .await;
        }
        client.delete_user(&self.name, &request).await?;
        let deleted = Deleted { name: self.name };
        let text = format!(
            "User {} is deleted. Open connections stay.\n",
            chronik_common::screen::visible(&deleted.name)
        );
        render_response(&self.common, "UserDeleted", &deleted, |_| text, || vec![deleted.name.clone()])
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
    format!("User {} {done}.{old}{generated}\n", chronik_common::screen::visible(&new.name))
}

const TABLE: [Column; 3] = [text("NAME", 0), prose("MECHANISMS", 1), text("OLD PASSWORD UNTIL (UTC)", 0)];

fn table(users: &Users, width: Option<u16>) -> String {
    let rows: Vec<_> = users
        .users
        .iter()
        .map(|user| {
            let mechanisms = user.mechanisms.iter().map(String::as_str).chain(["PLAIN"]);
            vec![
                user.name.clone(),
                mechanisms.collect::<Vec<_>>().join(", "),
                known(user.old_password_until_ms, time::moment),
            ]
        })
        .collect();
    render(&TABLE, &rows, width)
}

#[cfg(test)]
mod tests {
    use chronik_common::admin::v1::UserView;

    use super::*;
    use crate::support::table::at_each_width;

    #[test]
    fn the_list_shows_no_password_but_until_when_an_old_one_works() {
        let user = |name: &str, old_password_until_ms| {
            let mechanisms = vec!["SCRAM-SHA-256".to_owned(), "SCRAM-SHA-512".to_owned()];
            UserView { name: name.into(), mechanisms, old_password_until_ms }
        };
        let users = Users { users: vec![user("billing", None), user("orders-service", Some(1_000))] };
        insta::assert_snapshot!("user_list", at_each_width(|width| table(&users, width)));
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
