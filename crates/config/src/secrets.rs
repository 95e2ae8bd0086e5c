//! Rejects the start of a node that would expose secrets: in its configuration file, or on the network.
//!
//! Other commands read the same file without these checks, because they lack the node's variables and serve nobody.

use std::path::Path;

use chronik_sasl::Mechanism;
use chronik_util::{is_local_host, text_file};

use super::NodeConfig;
use super::addresses::is_everywhere;
use super::error::{ConfigError, ConfigErrorKind as Kind};
use super::layer::{Layer, Origin};

/// Returns the error for a secret among the settings of this file, if other users can read it.
pub(super) fn exposed_in(path: &Path, settings: &Layer) -> Option<ConfigError> {
    let origin = settings.object_store.secret_origin()?;
    // `CHRONIK_CONFIG_TOML` replaces a default file.
    let is_in_file = matches!(origin, Origin::File { file, .. } if *file == path.display().to_string());
    (is_in_file && text_file::is_public(path)).then_some(())?;
    let remedy = format!(
        "run chmod o-r {} and let the node's user or group own the file, or move the secret to S3_SECRET_KEY or \
         S3_SECRET_KEY_FILE",
        path.display()
    );
    Some(ConfigError::new(Kind::BadValue, origin, "all users of this machine can read this secret", remedy))
}

impl NodeConfig {
    /// Checks that a node with this configuration exposes no secret.
    ///
    /// # Errors
    /// Other users can read a secret in the file, or other hosts would send passwords or tokens without TLS.
    pub fn check_secrets(&self) -> Result<(), ConfigError> {
        if let Some(error) = &self.origins.exposed_secret {
            return Err(error.clone());
        }
        for listener in self.kafka_listeners() {
            let is_local = is_local_host(&listener.bind.host) && !is_everywhere(&listener.bind.host);
            let mut mechanisms = listener.sasl.iter();
            if let Some(mechanism) =
                mechanisms.find(|it| matches!(it, Mechanism::Plain | Mechanism::OAuthBearer))
                && listener.tls.is_none()
                && !is_local
                && !self.insecure
            {
                let problem = format!(
                    "the listener {} accepts {} without TLS at {}, so anyone on the network path can read the credentials",
                    listener.name,
                    mechanism.name(),
                    listener.bind
                );
                let remedy = "add tls to it, use SCRAM, or set insecure = true if the network is trusted";
                return Err(ConfigError::new(Kind::Contradiction, &Origin::Nowhere, problem, remedy));
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use std::fs::{self, Permissions};
    use std::os::unix::fs::PermissionsExt;

    use crate::{Environment, Flags, load};

    fn check(text: &str, mode: u32, environment: &Environment) -> Result<(), String> {
        let file = tempfile::NamedTempFile::new().unwrap();
        fs::write(&file, text).unwrap();
        fs::set_permissions(&file, Permissions::from_mode(mode)).unwrap();
        let config = load(&Flags { config: Some(file.path().into()), ..Flags::default() }, environment);
        config.unwrap().check_secrets().map_err(|error| error.to_string())
    }

    #[test]
    fn a_secret_may_not_be_in_a_file_that_all_users_can_read() {
        let store = "[object_store]\nbackend = 's3'\nbucket = 'b'\naccess_key = 'a'\n";
        let (with_secret, none) = (format!("{store}secret_key = 'hunter2'"), Environment::default());
        let variable = Environment::default().or("S3_SECRET_KEY", "other");
        for environment in [&none, &variable] {
            let error = check(&with_secret, 0o644, environment).unwrap_err();
            assert!(
                error.contains("line 5, object_store.secret_key") && error.contains("chmod o-r"),
                "{error}"
            );
            assert!(!error.contains("hunter2"));
        }
        assert_eq!(check(&with_secret, 0o640, &none), Ok(()));
        assert_eq!(check(store, 0o644, &variable), Ok(()));
    }

    #[test]
    fn other_hosts_send_passwords_and_tokens_only_with_tls_unless_that_is_waived() {
        let tokens = "oauthbearer = { jwks_endpoint_url = 'file:///keys', expected_issuer = 'us' }";
        let tls = "tls = { cert_file = 'a', key_file = 'a' }";
        for (top, host, mechanism, more, is_accepted) in [
            ("", "0.0.0.0", "PLAIN", "", false),
            ("", "10.0.0.1", "PLAIN", "", false),
            (tokens, "0.0.0.0", "OAUTHBEARER", "", false),
            ("", "127.0.0.1", "PLAIN", "", true),
            ("", "0.0.0.0", "SCRAM-SHA-512", "", true),
            ("", "0.0.0.0", "PLAIN", tls, true),
            ("insecure = true", "0.0.0.0", "PLAIN", "", true),
        ] {
            let text = format!(
                "{top}\n[[listeners]]\nname = 'a'\nbind = '{host}:1'\nsasl = ['{mechanism}']\n{more}"
            );
            assert_eq!(check(&text, 0o644, &Environment::default()).is_ok(), is_accepted, "{text}");
        }
    }
}
