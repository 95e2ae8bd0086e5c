//! `[oidc]`, or one `[[oidc]]` for each of several issuers: the providers whose tokens the admin API accepts, and the
//! rights that their claims grant.
//!
//! Must never: let two issuers have the same name, because only the name distinguishes their subjects.

mod grants;
#[cfg(test)]
mod tests;

use chronik_sasl::SaslError;
use chronik_sasl::oauthbearer::{TokenRules, find_issuer};

pub use grants::{Denial, Person, check_bindable};

use self::grants::Grant;
use super::error::{ConfigError, ConfigErrorKind as Kind};
use super::layer::{Located, Origin, Setting};
use super::oauthbearer::{SUBJECT, keys_url};
use super::section::Section;
use super::shown::at;
use super::{AclConfig, NodeConfig, OAuthBearerConfig};

/// The longest name of an issuer.
const MAX_NAME_BYTES: usize = 32;

/// Which tokens the admin API accepts, and what they allow.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OidcConfig {
    /// There is at least one.
    pub issuers: Vec<Issuer>,
    kafka_audiences: Vec<String>,
    pub(super) super_users: Vec<String>,
}

/// One provider, and the rules for its tokens.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Issuer {
    /// The name that precedes the names of its subjects. At most one issuer has none.
    pub name: Option<String>,
    /// The provider's keys, issuer and audience. The holder of a token is its subject.
    pub tokens: OAuthBearerConfig,
    /// The claim that names a person in the audit log.
    name_claim: String,
    /// The first that matches applies.
    grants: Vec<Grant>,
}

/// The settings of all issuers, before they are compared with the other tables.
#[derive(Debug, Clone)]
pub(super) struct OidcSettings(Vec<IssuerSettings>);

#[derive(Debug, Clone)]
struct IssuerSettings {
    name: Setting<String>,
    issuer: Located<String>,
    audience: Located<String>,
    keys: Located<url::Url>,
    ca_file: Setting<String>,
    name_claim: Setting<String>,
    grants: Setting<Vec<Grant>>,
}

impl OidcSettings {
    /// Reads the tables; `None` if there are none.
    pub(super) fn from_sections(sections: Vec<Section<'_>>) -> Result<Option<Self>, ConfigError> {
        let mut issuers: Vec<IssuerSettings> = Vec::new();
        for section in sections {
            let issuer = IssuerSettings::from_section(section)?;
            issuers.iter().try_for_each(|earlier| issuer.check_distinct(earlier))?;
            issuers.push(issuer);
        }
        Ok((!issuers.is_empty()).then_some(Self(issuers)))
    }

    /// Returns the source of each setting, by its name in the file: the first table that has it.
    pub(super) fn origins(&self) -> [(&'static str, Option<&Origin>); 7] {
        let first = |origin: fn(&IssuerSettings) -> Option<&Origin>| self.0.iter().find_map(origin);
        [
            ("oidc.name", first(|it| at(&it.name))),
            ("oidc.issuer", first(|it| Some(&it.issuer.origin))),
            ("oidc.audience", first(|it| Some(&it.audience.origin))),
            ("oidc.jwks_endpoint_url", first(|it| Some(&it.keys.origin))),
            ("oidc.ca_file", first(|it| at(&it.ca_file))),
            ("oidc.name_claim", first(|it| at(&it.name_claim))),
            ("oidc.grants", first(|it| at(&it.grants))),
        ]
    }

    pub(super) fn resolve(
        self,
        kafka: Option<&OAuthBearerConfig>,
        acl: &AclConfig,
    ) -> Result<OidcConfig, ConfigError> {
        let kafka_audiences = kafka.map_or_default(|kafka| kafka.rules.audiences.clone());
        if let Some(shared) = self.0.iter().find(|it| kafka_audiences.contains(&it.audience.value)) {
            let problem =
                "it is also in oauthbearer.expected_audience, so Kafka clients would have admin tokens";
            let remedy = "register an audience of its own for the admin API at the provider";
            return Err(ConfigError::new(Kind::Contradiction, &shared.audience.origin, problem, remedy));
        }
        let issuers = self.0.into_iter().map(IssuerSettings::resolve).collect();
        Ok(OidcConfig { issuers, kafka_audiences, super_users: acl.super_users.clone() })
    }
}

impl IssuerSettings {
    fn from_section(mut section: Section<'_>) -> Result<Self, ConfigError> {
        let (issuer, audience) = (section.text("issuer")?, section.text("audience")?);
        let (issuer, audience) =
            (section.required("issuer", issuer)?, section.required("audience", audience)?);
        let keys = keys_url(&mut section)?;
        let (ca_file, name_claim) = (section.text("ca_file")?, section.text("name_claim")?);
        let name = section.text("name")?;
        name.iter().try_for_each(check_name)?;
        let grants = match section.tables("grants")? {
            Some(Located { value, origin }) => Some(Located::new(
                value.into_iter().map(Grant::from_section).collect::<Result<_, _>>()?,
                origin,
            )),
            None => None,
        };
        section.finish()?;
        Ok(Self { name, issuer, audience, keys, ca_file, name_claim, grants })
    }

    fn check_distinct(&self, earlier: &Self) -> Result<(), ConfigError> {
        let (origin, problem, remedy) = match (&self.name, &earlier.name) {
            _ if self.issuer.value == earlier.issuer.value => {
                (&self.issuer.origin, "an earlier table has this issuer", "put all its grants into one table")
            }
            (Some(name), Some(other)) if name.value == other.value => {
                (&name.origin, "an earlier issuer has this name", "choose another")
            }
            (None, None) => (
                &self.issuer.origin,
                "an earlier issuer has no name either, so their subjects could not be distinguished",
                "give the new one a name, such as name = \"ci\"",
            ),
            _ => return Ok(()),
        };
        Err(ConfigError::new(Kind::Contradiction, origin, problem, remedy))
    }

    fn resolve(self) -> Issuer {
        let rules = TokenRules {
            issuer: Some(self.issuer.value),
            audiences: vec![self.audience.value],
            name_claim: SUBJECT.into(),
        };
        let ca_file = self.ca_file.map(|path| path.value.into());
        Issuer {
            name: self.name.map(|name| name.value),
            tokens: OAuthBearerConfig { keys: self.keys.value, ca_file, rules },
            name_claim: self.name_claim.map_or_else(|| SUBJECT.into(), |name| name.value),
            grants: self.grants.map_or_default(|grants| grants.value),
        }
    }
}

/// A name has no colon, because one separates it from a subject.
fn check_name(name: &Located<String>) -> Result<(), ConfigError> {
    let is_allowed = |byte: u8| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'-' | b'_');
    if name.value.len() <= MAX_NAME_BYTES && name.value.bytes().all(is_allowed) {
        return Ok(());
    }
    let remedy = format!("use at most {MAX_NAME_BYTES} lowercase letters, digits, hyphens and underscores");
    Err(ConfigError::new(Kind::BadValue, &name.origin, "it is not a valid name", remedy))
}

impl OidcConfig {
    /// Returns the issuer that a token names. Its keys and rules must then check the token.
    ///
    /// # Errors
    /// The token names no configured issuer.
    pub fn issuer_of(&self, token: &str) -> Result<&Issuer, SaslError> {
        let urls: Vec<_> =
            self.issuers.iter().map(|it| it.tokens.rules.issuer.as_deref().unwrap_or_default()).collect();
        Ok(&self.issuers[find_issuer(token, &urls)?])
    }

    /// Returns every setting with its value, by its name in the file. The values of several issuers are listed in
    /// their order.
    pub(super) fn values(&self) -> [(&'static str, Option<String>); 7] {
        let listed = |value: fn(&Issuer) -> Option<String>| {
            let values: Vec<_> = self.issuers.iter().map(value).collect();
            let texts: Vec<_> = values.iter().map(|value| value.as_deref().unwrap_or("-")).collect();
            values.iter().any(Option::is_some).then(|| texts.join(" | "))
        };
        let grants = |issuer: &Issuer| {
            let grants: Vec<_> = issuer.grants.iter().map(ToString::to_string).collect();
            (!grants.is_empty()).then(|| grants.join("; "))
        };
        [
            ("oidc.name", listed(|it| it.name.clone())),
            ("oidc.issuer", listed(|it| it.tokens.rules.issuer.clone())),
            ("oidc.audience", listed(|it| it.tokens.rules.audiences.first().cloned())),
            ("oidc.jwks_endpoint_url", listed(|it| Some(it.tokens.keys.to_string()))),
            ("oidc.ca_file", listed(|it| Some(it.tokens.ca_file.as_ref()?.display().to_string()))),
            ("oidc.name_claim", listed(|it| Some(it.name_claim.clone()))),
            ("oidc.grants", listed(grants)),
        ]
    }

    /// Returns the `[oidc]` tables of a node; `None` if its admin API accepts no tokens.
    pub fn of(config: &NodeConfig) -> Option<&Self> {
        config.origins.oidc.as_ref()
    }
}
