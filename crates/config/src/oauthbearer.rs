//! `[oauthbearer]`: who signs the tokens with which Kafka clients log in, and which tokens are accepted. The keys are
//! those of Kafka's `sasl.oauthbearer.` settings.

use std::path::PathBuf;

use chronik_sasl::oauthbearer::TokenRules;
use chronik_util::is_local_host;
use url::Url;

use super::error::{ConfigError, ConfigErrorKind as Kind};
use super::layer::{Located, Origin, Setting};
use super::section::{Section, parse};
use super::shown::at;

/// The claim that holds the user's name, unless the file names another one.
pub(super) const SUBJECT: &str = "sub";

/// How OAUTHBEARER tokens are checked.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OAuthBearerConfig {
    /// The address of the issuer's public keys, with the scheme `file` or `https`, or `http` on this machine.
    pub keys: Url,
    /// The CAs that sign the certificate of that address, instead of the system's.
    pub ca_file: Option<PathBuf>,
    /// Which tokens are accepted.
    pub rules: TokenRules,
}

/// The `[oauthbearer]` settings, before defaults are applied.
#[derive(Debug, Clone, Default)]
pub(super) struct OAuthBearerSettings {
    jwks_endpoint_url: Setting<Url>,
    ca_file: Setting<String>,
    expected_issuer: Setting<String>,
    expected_audience: Vec<Located<String>>,
    sub_claim_name: Setting<String>,
}

impl OAuthBearerSettings {
    /// Reads the `[oauthbearer]` table.
    pub(super) fn from_section(mut section: Section<'_>) -> Result<Self, ConfigError> {
        let keys = keys_url(&mut section)?;
        let origin = keys.origin.clone();
        let settings = Self {
            jwks_endpoint_url: Some(keys),
            ca_file: section.text("ca_file")?,
            expected_issuer: section.text("expected_issuer")?,
            expected_audience: section.texts("expected_audience")?,
            sub_claim_name: section.text("sub_claim_name")?,
        };
        section.finish()?;
        if settings.expected_issuer.is_none() {
            let problem =
                "no issuer is set, and a provider may sign the tokens of all its tenants with these keys";
            let remedy = "set oauthbearer.expected_issuer to the claim iss of your tokens";
            return Err(ConfigError::new(Kind::Missing, &origin, problem, remedy));
        }
        Ok(settings)
    }

    pub(super) fn is_set(&self) -> bool {
        self.jwks_endpoint_url.is_some()
    }

    /// Returns the source of each setting, by its name in the file.
    pub(super) fn origins(&self) -> [(&'static str, Option<&Origin>); 5] {
        [
            ("oauthbearer.jwks_endpoint_url", at(&self.jwks_endpoint_url)),
            ("oauthbearer.ca_file", at(&self.ca_file)),
            ("oauthbearer.expected_issuer", at(&self.expected_issuer)),
            ("oauthbearer.expected_audience", self.expected_audience.first().map(|name| &name.origin)),
            ("oauthbearer.sub_claim_name", at(&self.sub_claim_name)),
        ]
    }

    pub(super) fn resolve(self) -> Option<OAuthBearerConfig> {
        Some(OAuthBearerConfig {
            keys: self.jwks_endpoint_url?.value,
            ca_file: self.ca_file.map(|path| path.value.into()),
            rules: TokenRules {
                issuer: self.expected_issuer.map(|issuer| issuer.value),
                audiences: self.expected_audience.into_iter().map(|name| name.value).collect(),
                name_claim: self.sub_claim_name.map_or_else(|| SUBJECT.into(), |name| name.value),
            },
        })
    }
}

/// Takes the address of an issuer's public keys, which a table must have.
pub(super) fn keys_url(section: &mut Section<'_>) -> Result<Located<Url>, ConfigError> {
    const REMEDY: &str = "write it as \"https://HOST/PATH\" or \"file:///PATH\"";
    let keys = section.text("jwks_endpoint_url")?;
    let keys = section.required("jwks_endpoint_url", keys)?;
    let keys: Located<Url> = parse(keys, REMEDY)?;
    if !matches!(keys.value.scheme(), "https" | "http" | "file") {
        let problem = format!("keys cannot be fetched over {}", keys.value.scheme());
        return Err(ConfigError::new(Kind::BadValue, &keys.origin, problem, REMEDY));
    }
    if !keys.value.username().is_empty() || keys.value.password().is_some() {
        // The address is logged, and shown wherever the configuration is.
        let problem =
            "this URL contains a user name or password, and the setting is not kept secret".to_owned();
        return Err(ConfigError::new(Kind::BadValue, &keys.origin, problem, REMEDY));
    }
    if keys.value.scheme() == "http" && !keys.value.host_str().is_some_and(is_local_host) {
        let problem = "anyone on the network path could replace these keys, and forge tokens";
        return Err(ConfigError::new(Kind::BadValue, &keys.origin, problem, "use https:// or file://"));
    }
    Ok(keys)
}

impl OAuthBearerConfig {
    /// Returns every setting with its value, by its name in the file.
    pub(super) fn values(&self) -> [(&'static str, Option<String>); 5] {
        let TokenRules { issuer, audiences, name_claim } = &self.rules;
        [
            ("oauthbearer.jwks_endpoint_url", Some(self.keys.to_string())),
            ("oauthbearer.ca_file", self.ca_file.as_ref().map(|path| path.display().to_string())),
            ("oauthbearer.expected_issuer", issuer.clone()),
            ("oauthbearer.expected_audience", (!audiences.is_empty()).then(|| audiences.join(", "))),
            ("oauthbearer.sub_claim_name", Some(name_claim.clone())),
        ]
    }
}

#[cfg(test)]
mod tests {
    use super::super::section::SourceFile;
    use super::super::{file, resolve};
    use super::*;

    fn configured(text: &str) -> Result<Option<OAuthBearerConfig>, String> {
        let file = SourceFile { name: "node.toml".into(), text: text.into() };
        let config = file::parse_file(&file).and_then(resolve::resolve);
        config.map(|config| config.oauthbearer).map_err(|error| error.to_string())
    }

    #[test]
    fn tokens_are_checked_by_the_keys_of_a_file_or_of_an_address() {
        assert_eq!(configured(""), Ok(None));
        let least = configured(
            "[oauthbearer]\njwks_endpoint_url = \"file:///etc/chronik/jwks.json\"\nexpected_issuer = \"us\"",
        );
        let least = least.unwrap().unwrap();
        assert_eq!(least.keys.path(), "/etc/chronik/jwks.json");
        assert_eq!(least.rules.name_claim, "sub");
        let all = configured(
            "[oauthbearer]\njwks_endpoint_url = \"https://login.example.com/keys\"\nexpected_issuer = \"https://login.example.com\"\n\
             expected_audience = [\"kafka\"]\nsub_claim_name = \"azp\"",
        );
        let expected = TokenRules {
            issuer: Some("https://login.example.com".into()),
            audiences: vec!["kafka".into()],
            name_claim: "azp".into(),
        };
        assert_eq!(all.unwrap().unwrap().rules, expected);
    }

    #[test]
    fn tokens_need_an_issuer_and_keys_that_cannot_be_replaced() {
        let with = |url: &str, more: &str| {
            configured(&format!("[oauthbearer]\njwks_endpoint_url = \"{url}\"\n{more}"))
        };
        let issuer = "expected_issuer = \"us\"";
        assert!(with("https://login.test/keys", "").unwrap_err().contains("set oauthbearer.expected_issuer"));
        assert!(with("http://login.test/keys", issuer).unwrap_err().contains("use https://"));
        assert!(with("http://127.0.0.1:8000/keys", issuer).is_ok());
    }

    #[test]
    fn a_listener_for_tokens_needs_the_keys_and_they_an_address() {
        for (text, expected) in [
            (
                "[[listeners]]\nname = \"default\"\nsasl = [\"OAUTHBEARER\"]",
                "node.toml, line 2, listeners.name: OAUTHBEARER is enabled but no token signing keys are configured; \
                 set oauthbearer.jwks_endpoint_url, or remove OAUTHBEARER",
            ),
            (
                "[oauthbearer]\nexpected_issuer = \"us\"",
                "node.toml, line 2, oauthbearer: jwks_endpoint_url is missing; add jwks_endpoint_url = …",
            ),
            (
                "[oauthbearer]\njwks_endpoint_url = \"ftp://us/keys\"",
                "node.toml, line 2, oauthbearer.jwks_endpoint_url: keys cannot be fetched over ftp; \
                 write it as \"https://HOST/PATH\" or \"file:///PATH\"",
            ),
        ] {
            assert_eq!(configured(text).unwrap_err(), expected);
        }
    }
}
