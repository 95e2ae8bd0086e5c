//! `context login` and `context logout`: a person's single sign-on for one context.
//!
//! Must never: take the provider from a node, which could then obtain tokens that are meant for another service.

use std::path::PathBuf;

use chronik_admin_types::ErrorCode::{LoginFile, NoToken, ProviderUnavailable, Usage};
use chronik_admin_types::v1::LIST_NODES;
use chronik_common::admin::AdminError;
use chronik_common::admin::command::{CommandError, CommonArgs, Report};
use chronik_login::{LoginError, Logout, Prompt, Provider};
use chronik_util::screen::visible;
use clap::Args;

use crate::support::INCOMPLETE;
use crate::support::call::{Call, help_end};
use crate::support::completion;
use crate::support::contexts::{Contexts, File, InUse, choose, make_absolute, overlay, unknown};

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

    /// Id of the public client that is registered for chronikctl
    #[arg(long, value_name = "ID")]
    pub client_id: Option<String>,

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
        if let Some(path) = &mut self.issuer_ca_file {
            make_absolute(path, call.session.environment.get("HOME"))?;
        }
        let nodes = context.urls()?.iter().map(ToString::to_string).collect();
        let provider = self.provider(context.login)?;
        let console = call.session.console;
        let show = |Prompt { url, code }| {
            console.note(&format!(
                "To log in, open {} and confirm the code {}",
                visible(&url),
                visible(&code)
            ));
        };
        file.login(&name).log_in(provider.clone(), nodes, &show).await.map_err(failed)?;

        // The approval can take minutes, in which another command may have changed the contexts.
        let mut contexts = file.read()?;
        let Some(context) = contexts.contexts.get_mut(&name) else { return Err(unknown(&name, &contexts)) };
        context.login = Some(provider);
        let in_use = InUse { name, context: context.clone(), named_by_flag: true };
        file.write(&contexts)?;
        check(call, &in_use).await?;
        Ok(Report::new(format!("Logged in to context \"{}\".\n", visible(&in_use.name))))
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
            scopes: if self.scope.is_empty() { base.scopes } else { self.scope },
            audience: self.audience.or(base.audience),
            resource: self.resource.or(base.resource),
            ca_file: self.issuer_ca_file.or(base.ca_file),
        })
    }
}

/// Fails if the cluster rejects the new token. A cluster that does not respond does not undo the login.
async fn check(call: &Call<'_>, in_use: &InUse) -> Result<(), CommandError> {
    let client = CommonArgs::default().client(&overlay(call.session.environment.clone(), in_use)?)?;
    match client.fetch(&LIST_NODES, [], &[]).await {
        Ok(_) => {}
        Err(error @ AdminError::Unauthorized { .. }) => return Err(error.into()),
        Err(error) => {
            let warning = format!("Warning: the cluster has not confirmed the login: {error}");
            call.note(&visible(&warning));
        }
    }
    Ok(())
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
        LoginError::Settings(_) => (Usage, 2),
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
