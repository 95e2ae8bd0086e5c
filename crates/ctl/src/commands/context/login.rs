//! `context login` and `context logout`: a person's single sign-on for one context.
//!
//! Must never: take the provider from a node, which could then obtain tokens that are meant for another service; or store
//! a token that the cluster has not accepted.

use std::path::PathBuf;

use chronik_admin_types::ErrorCode::{LoginFile, NoToken, ProviderUnavailable, Usage};
use chronik_admin_types::v1::LIST_NODES;
use chronik_common::admin::command::{CommandError, CommonArgs, Report};
use chronik_common::admin::{AdminClient, AdminError};
use chronik_login::{Approval, LoginError, Logout, PendingLogin, Prompt, Provider};
use chronik_util::screen::visible;
use clap::Args;

use crate::support::INCOMPLETE;
use crate::support::call::{Call, help_end};
use crate::support::completion;
use crate::support::contexts::{
    CREDENTIAL_VARIABLES, Context, Contexts, File, InUse, choose, make_absolute, overlay, unknown,
};

/// The arguments of `context login`.
#[derive(Debug, Clone, Default, Args)]
#[command(after_help = help_end(&[
    "context login prod --issuer https://login.example.com --client-id chronikctl",
    "context login",
]))]
pub struct LoginArgs {
    /// Name of the context [default: the one in use]
    #[arg(add = completion::contexts())]
    pub name: Option<String>,

    /// URL of the provider; it and the following options are kept for the next login
    #[arg(long, value_name = "URL", requires = "client_id")]
    pub issuer: Option<String>,

    /// Id of the client that is registered for chronikctl
    #[arg(long, value_name = "ID")]
    pub client_id: Option<String>,

    /// File that holds the client's secret, for providers that need one
    #[arg(long, value_name = "FILE")]
    pub client_secret_file: Option<PathBuf>,

    /// Scopes to request, separated by commas, instead of openid and offline_access
    #[expect(clippy::doc_markdown, reason = "this is a help text")]
    #[arg(long, value_name = "SCOPES", value_delimiter = ',')]
    pub scope: Vec<String>,

    /// Audience to request, for providers that need this parameter
    #[arg(long)]
    pub audience: Option<String>,

    /// Resource indicator to request, for providers that need this parameter
    #[arg(long, value_name = "URI")]
    pub resource: Option<String>,

    /// CA certificates for the provider's certificate, instead of the system's
    #[arg(long, value_name = "FILE")]
    pub issuer_ca_file: Option<PathBuf>,
}

/// The arguments of `context logout`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&["context logout", "context logout prod"]))]
pub struct LogoutArgs {
    /// Name of the context [default: the one in use]
    #[arg(add = completion::contexts())]
    pub name: Option<String>,
}

impl LoginArgs {
    pub(super) async fn run(
        mut self,
        call: &Call<'_>,
        file: &File,
        contexts: &Contexts,
    ) -> Result<Report, CommandError> {
        let InUse { name, context, .. } = chosen(call, contexts, self.name.as_deref())?;
        for path in [&mut self.issuer_ca_file, &mut self.client_secret_file].into_iter().flatten() {
            make_absolute(path, call.session.environment.get("HOME"))?;
        }
        let nodes = context.urls()?.iter().map(ToString::to_string).collect();
        let provider = self.provider(context.login.clone())?;
        let client = client(call, &name, context, &provider)?;
        let pending = PendingLogin::begin(provider.clone()).await.map_err(failed)?;
        let login = file.login(&name);
        if let Logout::NotRevoked(error) = login.log_out().await.map_err(failed)? {
            call.note(&visible(&format!("The earlier token is deleted here, but not revoked: {error}")));
        }
        let Prompt { url, code } = pending.prompt();
        let console = call.session.console;
        console.note(&format!("To log in, open {} and confirm the code {}", visible(&url), visible(&code)));
        let approval = pending.approval(nodes).await.map_err(failed)?;

        let completion = async {
            // The settings are kept even if the cluster rejects the token, so that the next login can amend them.
            save_provider(file, &name, provider)?;
            check(client, &approval).await?;
            login.store(&approval).await.map_err(failed)
        };
        if let Err(error) = completion.await {
            // No copy of the token remains, so a failure to revoke it needs no report.
            let _ = approval.revoke().await;
            call.note(&format!("You are not logged in to context \"{}\".", visible(&name)));
            return Err(error);
        }
        Ok(Report::new(format!("Logged in to context \"{}\".\n", visible(&name))))
    }

    /// Applies the flags to the saved settings. `--issuer` discards them, because they belong to their issuer.
    fn provider(self, saved: Option<Provider>) -> Result<Provider, CommandError> {
        let new = self.issuer.map(|issuer| Provider { issuer, ..Provider::default() });
        let base = new.or(saved).ok_or_else(|| {
            CommandError::Usage("the context has no provider yet; pass --issuer and --client-id".into())
        })?;
        Ok(Provider {
            issuer: base.issuer,
            client_id: self.client_id.unwrap_or(base.client_id),
            client_secret_file: self.client_secret_file.or(base.client_secret_file),
            scopes: if self.scope.is_empty() { base.scopes } else { self.scope },
            audience: self.audience.or(base.audience),
            resource: self.resource.or(base.resource),
            ca_file: self.issuer_ca_file.or(base.ca_file),
        })
    }
}

/// Returns a client for the nodes of a context, without any key or token that the context or a variable has.
fn client(
    call: &Call<'_>,
    name: &str,
    context: Context,
    provider: &Provider,
) -> Result<AdminClient, CommandError> {
    let environment =
        CREDENTIAL_VARIABLES.iter().fold(call.session.environment.clone(), |all, name| all.without(name));
    let context = Context { api_key_file: None, login: Some(provider.clone()), ..context };
    let in_use = InUse { name: name.to_owned(), context, named_by_flag: true };
    CommonArgs::default().client(&overlay(environment, &in_use)?)
}

/// Reads the contexts again, because another command may have changed them during the approval.
fn save_provider(file: &File, name: &str, provider: Provider) -> Result<(), CommandError> {
    let mut contexts = file.read()?;
    let Some(context) = contexts.contexts.get_mut(name) else { return Err(unknown(name, &contexts)) };
    context.login = Some(provider);
    file.write(&contexts)
}

/// Fails unless a node accepts the new token.
async fn check(client: AdminClient, approval: &Approval) -> Result<(), AdminError> {
    client.with_provider_token(approval.access_token())?.fetch(&LIST_NODES, [], &[]).await.map(drop)
}

impl LogoutArgs {
    pub(super) async fn run(
        self,
        call: &Call<'_>,
        file: &File,
        contexts: &Contexts,
    ) -> Result<Report, CommandError> {
        let name = chosen(call, contexts, self.name.as_deref())?.name;
        let mut report = end_login(call, file, &name, Report::empty(0)).await?;
        if report.text.is_empty() {
            report.text = format!("Context \"{}\" is not logged in.\n", visible(&name));
        }
        Ok(report)
    }
}

/// Ends the login of a context, if it has one, and adds that to a report.
pub(super) async fn end_login(
    call: &Call<'_>,
    file: &File,
    name: &str,
    mut report: Report,
) -> Result<Report, CommandError> {
    match file.login(name).log_out().await.map_err(failed)? {
        Logout::NotLoggedIn => return Ok(report),
        Logout::Complete => {}
        Logout::NotRevoked(error) => {
            let text = format!(
                "The token is deleted here, but not revoked: {error}; end the session at the provider"
            );
            call.note(&visible(&text));
            report.exit_code = INCOMPLETE;
        }
    }
    Ok(Report { text: format!("{}Logged out of context \"{}\".\n", report.text, visible(name)), ..report })
}

fn chosen(call: &Call<'_>, contexts: &Contexts, name: Option<&str>) -> Result<InUse, CommandError> {
    choose(contexts, name, call.session.environment.get("CHRONIK_CONTEXT"), false)?.ok_or_else(|| {
        CommandError::Usage("there is no current context; name one, or add one with \"context add\"".into())
    })
}

fn failed(error: LoginError) -> CommandError {
    let (code, exit_code) = match error {
        LoginError::Settings(_) | LoginError::SecretFile { .. } => (Usage, 2),
        LoginError::Unavailable { .. } => (ProviderUnavailable, 1),
        LoginError::Busy | LoginError::File { .. } => (LoginFile, 1),
        _ => (NoToken, 4),
    };
    CommandError::Foreign { text: format!("{error}; {}", error.remedy()), code, exit_code }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn flags_amend_the_saved_provider_and_an_issuer_replaces_it() {
        let saved = Provider {
            issuer: "a".into(),
            client_id: "c".into(),
            audience: Some("x".into()),
            ..Provider::default()
        };
        let args = LoginArgs { client_id: Some("d".into()), ..LoginArgs::default() };
        assert_eq!(args.clone().provider(None).unwrap_err().exit_code(), 2);
        let amended = args.clone().provider(Some(saved.clone())).unwrap();
        assert_eq!(amended, Provider { client_id: "d".into(), ..saved.clone() });
        let replaced = LoginArgs { issuer: Some("b".into()), ..args }.provider(Some(saved)).unwrap();
        assert_eq!(replaced, Provider { issuer: "b".into(), client_id: "d".into(), ..Provider::default() });
    }
}
