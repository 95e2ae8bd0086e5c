//! The schema registry that a command uses, from flags, variables and the context, in this order. A context that
//! `--context` names comes before the variables.
//!
//! Must never: send a context's credentials to a registry other than the context's; store or print a password.

use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Result, anyhow, bail};
use chronik_config::Environment;
use chronik_schema::{Credentials, RegistryConfig, check_url};
use chronik_util::input::duration;
use clap::{Args, ValueHint};
use serde::{Deserialize, Serialize};

use super::input::password_file;

const DEFAULT_TIMEOUT: Duration = Duration::from_secs(5);
const HEADING: &str = "Schema registry";
const PASSWORD: &str = "CHRONIK_SCHEMA_REGISTRY_PASSWORD";

/// How to reach a schema registry. A context stores these in its table `schema_registry`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Args, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct RegistrySettings {
    /// Confluent-compatible registry of the records' Avro, Protobuf and JSON schemas; several URLs are tried in order [default: the cluster's own]
    #[arg(id = "schema_registry", long = "schema-registry", value_name = "URLS", help_heading = HEADING)]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub url: Option<String>,

    /// User name for basic authentication
    #[arg(id = "schema_registry_user", long = "schema-registry-user", value_name = "NAME", help_heading = HEADING)]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub user: Option<String>,

    /// File that holds the user's password
    #[arg(id = "schema_registry_password_file", long = "schema-registry-password-file", value_name = "FILE")]
    #[arg(value_hint = ValueHint::FilePath, help_heading = HEADING)]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub password_file: Option<PathBuf>,

    /// CA certificates for the registry's certificate [default: the system's]
    #[arg(id = "schema_registry_ca_file", long = "schema-registry-ca-file", value_name = "FILE")]
    #[arg(value_hint = ValueHint::FilePath, help_heading = HEADING)]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ca_file: Option<PathBuf>,

    /// How long to wait for one response of the registry [default: 5s]
    #[arg(id = "schema_registry_timeout", long = "schema-registry-timeout", value_name = "TIME")]
    #[arg(help_heading = HEADING)]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub timeout: Option<String>,

    /// Decode all bytes that start like a schema id, even if the subjects suggest a plain number
    #[arg(id = "schema_registry_trust_ids", long = "schema-registry-trust-ids", help_heading = HEADING)]
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub trust_ids: bool,
}

impl RegistrySettings {
    pub(crate) fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// Checks what can be checked without reading a file.
    pub(crate) fn check(&self) -> Result<()> {
        match &self.url {
            Some(url) => check_url(url)?,
            None if self.is_empty() => {}
            None => bail!("the schema registry has no URL; pass --schema-registry"),
        }
        self.timeout().map(drop)
    }

    /// Removes the variables that these settings of a context override: all of them if they name another registry.
    pub(crate) fn without_overridden(&self, environment: Environment) -> Environment {
        let exported = Self::of_variables(&environment).url;
        let is_other = self.url.is_some() && exported.is_some() && exported != self.url;
        let variables = [
            ("URL", self.url.is_some()),
            ("USER", self.user.is_some()),
            ("PASSWORD", self.password_file.is_some()),
            ("PASSWORD_FILE", self.password_file.is_some()),
            ("CA_FILE", self.ca_file.is_some()),
            ("TIMEOUT", self.timeout.is_some()),
        ];
        let overridden = variables.into_iter().filter(|(_, is_defined)| is_other || *is_defined);
        overridden
            .fold(environment, |rest, (name, _)| rest.without(&format!("CHRONIK_SCHEMA_REGISTRY_{name}")))
    }

    /// Joins these flags with the variables and the context. `None`: they name no registry.
    pub(crate) fn config(
        &self,
        environment: &Environment,
        context: Option<&Self>,
    ) -> Result<Option<RegistryConfig>> {
        let mut settings = self.clone().or(Self::of_variables(environment));
        if let Some(context) = context.filter(|context| settings.url.is_none() || settings.url == context.url)
        {
            settings = settings.or(context.clone());
        }
        let Some(urls) = settings.url.clone() else {
            // The cluster's own registry has a use for that flag.
            return Self { trust_ids: false, ..self.clone() }.check().map(|()| None);
        };
        let password = match (environment.get(PASSWORD), &settings.password_file) {
            (Some(password), _) if self.password_file.is_none() => Some(password.to_owned()),
            (_, Some(file)) => Some(
                password_file(file).map_err(|why| anyhow!("the schema registry's password file {why}"))?,
            ),
            (_, None) => None,
        };
        let credentials = match (settings.user.clone(), password) {
            (Some(user), Some(password)) => Some(Credentials { user, password }),
            (None, None) => None,
            (Some(_), None) => {
                bail!(
                    "the schema registry's user has no password; pass --schema-registry-password-file or set {PASSWORD}"
                );
            }
            (None, Some(_)) => {
                bail!("the schema registry's password has no user; pass --schema-registry-user");
            }
        };
        Ok(Some(RegistryConfig {
            urls,
            credentials,
            timeout: settings.timeout()?,
            ca_file: settings.ca_file,
            trusts_ids: settings.trust_ids,
        }))
    }

    fn of_variables(environment: &Environment) -> Self {
        let get =
            |suffix: &str| environment.get(&format!("CHRONIK_SCHEMA_REGISTRY_{suffix}")).map(str::to_owned);
        Self {
            url: get("URL"),
            user: get("USER"),
            password_file: get("PASSWORD_FILE").map(PathBuf::from),
            ca_file: get("CA_FILE").map(PathBuf::from),
            timeout: get("TIMEOUT"),
            trust_ids: false,
        }
    }

    fn or(self, other: Self) -> Self {
        Self {
            url: self.url.or(other.url),
            user: self.user.or(other.user),
            password_file: self.password_file.or(other.password_file),
            ca_file: self.ca_file.or(other.ca_file),
            timeout: self.timeout.or(other.timeout),
            trust_ids: self.trust_ids || other.trust_ids,
        }
    }

    fn timeout(&self) -> Result<Duration> {
        match self.timeout.as_deref().map_or(Ok(DEFAULT_TIMEOUT), duration) {
            Ok(Duration::ZERO) => Err(anyhow!("--schema-registry-timeout must be above 0, such as 5s")),
            parsed => parsed.map_err(|why| anyhow!("--schema-registry-timeout: {why}")),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_named_context_gets_no_credentials_that_were_exported_for_another_registry() {
        let context = RegistrySettings { url: Some("http://own:1".into()), ..RegistrySettings::default() };
        for (exported, has_credentials) in [("http://other:1", false), ("http://own:1", true), ("", true)] {
            let environment = context.without_overridden(Environment::from_iter([
                ("CHRONIK_SCHEMA_REGISTRY_URL", exported),
                ("CHRONIK_SCHEMA_REGISTRY_USER", "alice"),
                (PASSWORD, "secret"),
            ]));
            let config = RegistrySettings::default().config(&environment, Some(&context)).unwrap().unwrap();
            assert_eq!((&*config.urls, config.credentials.is_some()), ("http://own:1", has_credentials));
        }
    }
}
