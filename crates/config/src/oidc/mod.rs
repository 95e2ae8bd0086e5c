//! `[oidc]`: the provider whose tokens the admin API accepts, and the rights that their claims grant.

mod grants;
#[cfg(test)]
mod tests;

use chronik_sasl::oauthbearer::TokenRules;

pub use grants::{Denial, Person, check_bindable};

use self::grants::Grant;
use super::error::{ConfigError, ConfigErrorKind as Kind};
use super::layer::{Located, Origin, Setting};
use super::oauthbearer::{SUBJECT, keys_url};
use super::section::Section;
use super::shown::at;
use super::{AclConfig, NodeConfig, OAuthBearerConfig};

/// Which tokens the admin API accepts, and what they allow.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OidcConfig {
    /// The provider's keys, issuer and audience. The holder of a token is its subject.
    pub tokens: OAuthBearerConfig,
    /// The claim that names a person in the audit log.
    name_claim: String,
    /// The first that matches applies.
    grants: Vec<Grant>,
    kafka_audiences: Vec<String>,
    pub(super) super_users: Vec<String>,
}

/// The `[oidc]` settings, before they are compared with the other tables.
#[derive(Debug, Clone)]
pub(super) struct OidcSettings {
    issuer: Located<String>,
    audience: Located<String>,
    keys: Located<url::Url>,
    name_claim: Setting<String>,
    grants: Setting<Vec<Grant>>,
}

impl OidcSettings {
    /// Reads the `[oidc]` table.
    pub(super) fn from_section(mut section: Section<'_>) -> Result<Self, ConfigError> {
        let (issuer, audience) = (section.text("issuer")?, section.text("audience")?);
        let (issuer, audience) =
            (section.required("issuer", issuer)?, section.required("audience", audience)?);
        let keys = keys_url(&mut section)?;
        let name_claim = section.text("name_claim")?;
        let grants = match section.tables("grants")? {
            Some(Located { value, origin }) => Some(Located::new(
                value.into_iter().map(Grant::from_section).collect::<Result<_, _>>()?,
                origin,
            )),
            None => None,
        };
        section.finish()?;
        Ok(Self { issuer, audience, keys, name_claim, grants })
    }

    /// Returns the source of each setting, by its name in the file.
    pub(super) fn origins(&self) -> [(&'static str, Option<&Origin>); 5] {
        [
            ("oidc.issuer", Some(&self.issuer.origin)),
            ("oidc.audience", Some(&self.audience.origin)),
            ("oidc.jwks_endpoint_url", Some(&self.keys.origin)),
            ("oidc.name_claim", at(&self.name_claim)),
            ("oidc.grants", at(&self.grants)),
        ]
    }

    pub(super) fn resolve(
        self,
        kafka: Option<&OAuthBearerConfig>,
        acl: &AclConfig,
    ) -> Result<OidcConfig, ConfigError> {
        let kafka_audiences = kafka.map_or_default(|kafka| kafka.rules.audiences.clone());
        if kafka_audiences.contains(&self.audience.value) {
            let problem =
                "it is also in oauthbearer.expected_audience, so Kafka clients would have admin tokens";
            let remedy = "register an audience of its own for the admin API at the provider";
            return Err(ConfigError::new(Kind::Contradiction, &self.audience.origin, problem, remedy));
        }
        let rules = TokenRules {
            issuer: Some(self.issuer.value),
            audiences: vec![self.audience.value],
            name_claim: SUBJECT.into(),
        };
        Ok(OidcConfig {
            tokens: OAuthBearerConfig { keys: self.keys.value, rules },
            name_claim: self.name_claim.map_or_else(|| SUBJECT.into(), |name| name.value),
            grants: self.grants.map_or_default(|grants| grants.value),
            kafka_audiences,
            super_users: acl.super_users.clone(),
        })
    }
}

impl OidcConfig {
    /// Returns every setting with its value, by its name in the file.
    pub(super) fn values(&self) -> [(&'static str, Option<String>); 5] {
        let grants: Vec<_> = self.grants.iter().map(ToString::to_string).collect();
        [
            ("oidc.issuer", self.tokens.rules.issuer.clone()),
            ("oidc.audience", self.tokens.rules.audiences.first().cloned()),
            ("oidc.jwks_endpoint_url", Some(self.tokens.keys.to_string())),
            ("oidc.name_claim", Some(self.name_claim.clone())),
            ("oidc.grants", (!grants.is_empty()).then(|| grants.join("; "))),
        ]
    }

    /// Returns the `[oidc]` table of a node; `None` if its admin API accepts no tokens.
    pub fn of(config: &NodeConfig) -> Option<&Self> {
        config.origins.oidc.as_ref()
    }
}
