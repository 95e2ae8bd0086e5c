//! `[[oidc.grants]]`: maps the claims of an accepted token to a role and a Kafka principal.
//!
//! Must never: grant anything without a matching rule, combine the rights of two rules, or let a claim's value become a
//! super user.

use std::collections::BTreeSet;
use std::fmt;

use chronik_acl::{Right, Role};
use chronik_sasl::is_user_name;
use chronik_sasl::oauthbearer::Claims;
use strum::IntoEnumIterator;

use super::OidcConfig;
use crate::acl::USER;
use crate::error::{ConfigError, ConfigErrorKind as Kind};
use crate::layer::Located;
use crate::section::Section;

/// The principal of Kafka clients that have not authenticated.
const ANONYMOUS: &str = "User:ANONYMOUS";

/// The holder of a token, and the rights that it was granted.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Person {
    /// The provider's permanent id of the person (`sub`).
    pub subject: String,
    /// The name for the audit log.
    pub name: String,
    /// The granted role.
    pub role: Role,
    /// The rights that were granted in addition.
    pub allow: BTreeSet<Right>,
    /// The Kafka principal whose ACLs limit the role.
    pub principal: Option<String>,
}

/// Why a valid token grants nothing.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Denial {
    /// Its audiences include one of the Kafka port.
    #[error("the token is also for the audience of the Kafka port")]
    KafkaAudience,
    /// No rule matches.
    #[error("no grant matches the claims of {0:?}")]
    NoGrant(String),
    /// The matching rule takes the principal from this claim, which is unusable.
    #[error("the token's claim {0:?} is missing or is not a user name")]
    NoPrincipal(String),
    /// The claim names this principal, which only a rule may name.
    #[error("a claim of the token names the privileged principal {0:?}")]
    Privileged(String),
}

impl Denial {
    /// Returns the remedy.
    pub fn remedy(&self) -> &'static str {
        match self {
            Self::KafkaAudience => "request a token for the audience of the admin API alone (oidc.audience)",
            Self::NoGrant(_) => {
                "an admin can add a rule under [[oidc.grants]], or add you to a group that has one"
            }
            Self::NoPrincipal(_) => {
                "have the provider put that claim into access tokens, or change principal_claim"
            }
            Self::Privileged(_) => {
                "an admin can name it as the principal of an earlier rule under [[oidc.grants]]"
            }
        }
    }
}

/// Checks that a key or a token can be bound to a principal.
///
/// # Errors
/// The text is not the principal of one user; the error says why.
pub fn check_bindable(principal: &str) -> Result<(), &'static str> {
    match principal.strip_prefix(USER) {
        None => Err("a principal must begin with \"User:\""),
        Some("*") => Err("\"User:*\" is a wildcard only in access control lists"),
        Some(name) if !is_user_name(name) || name.contains(char::is_control) => {
            Err("the principal's name is empty, too long, or has control characters")
        }
        Some(_) => Ok(()),
    }
}

/// One rule: the rights of tokens whose claim has a value.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Grant {
    claim: String,
    value: String,
    role: Role,
    allow: BTreeSet<Right>,
    binding: Binding,
}

#[derive(Debug, Clone, PartialEq, Eq)]
enum Binding {
    Unbound,
    Principal(String),
    /// The user's name is the value of this claim.
    Claim(String),
}

impl Grant {
    pub(super) fn from_section(mut section: Section<'_>) -> Result<Self, ConfigError> {
        let (claim, value, role) = (section.text("claim")?, section.text("value")?, section.text("role")?);
        let (claim, value) =
            (section.required("claim", claim)?.value, section.required("value", value)?.value);
        let role = one_of(&section.required("role", role)?)?;
        let allow = section.texts("allow")?.iter().map(one_of).collect::<Result<_, _>>()?;
        let binding = match (section.text("principal")?, section.text("principal_claim")?) {
            (Some(_), Some(claim)) => {
                let (problem, remedy) = ("principal is also set", "keep one of the two");
                return Err(ConfigError::new(Kind::Contradiction, &claim.origin, problem, remedy));
            }
            (Some(Located { value, origin }), None) => {
                check_bindable(&value).map_err(|why| {
                    ConfigError::new(Kind::BadValue, &origin, why, "write it as \"User:NAME\"")
                })?;
                Binding::Principal(value)
            }
            (None, Some(claim)) => Binding::Claim(claim.value),
            (None, None) => Binding::Unbound,
        };
        section.finish()?;
        Ok(Self { claim, value, role, allow, binding })
    }
}

fn one_of<T: IntoEnumIterator + fmt::Display>(text: &Located<String>) -> Result<T, ConfigError> {
    T::iter().find(|known| known.to_string() == text.value).ok_or_else(|| {
        let names: Vec<_> = T::iter().map(|known| known.to_string()).collect();
        let problem = format!("{:?} is not known", text.value);
        ConfigError::new(Kind::BadValue, &text.origin, problem, format!("use one of {}", names.join(", ")))
    })
}

impl fmt::Display for Grant {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}={}: {}", self.claim, self.value, self.role)?;
        self.allow.iter().try_for_each(|right| write!(f, ", {right}"))?;
        match &self.binding {
            Binding::Unbound => Ok(()),
            Binding::Principal(principal) => write!(f, " as {principal}"),
            Binding::Claim(claim) => write!(f, " as the user in {claim}"),
        }
    }
}

impl OidcConfig {
    /// Returns the rights that the first matching rule grants to the subject of an accepted token.
    ///
    /// # Errors
    /// The token grants nothing; the error says why.
    pub fn person(&self, subject: String, claims: &Claims) -> Result<Person, Denial> {
        if self.kafka_audiences.iter().any(|audience| claims.contains("aud", audience)) {
            return Err(Denial::KafkaAudience);
        }
        let name =
            claims.text(&self.name_claim).filter(|name| is_user_name(name)).unwrap_or(&subject).to_owned();
        let Some(grant) = self.grants.iter().find(|grant| claims.contains(&grant.claim, &grant.value)) else {
            return Err(Denial::NoGrant(name));
        };
        let principal = match &grant.binding {
            Binding::Unbound => None,
            Binding::Principal(principal) => Some(principal.clone()),
            Binding::Claim(claim) => Some(self.principal_in(claim, claims)?),
        };
        Ok(Person { subject, name, role: grant.role, allow: grant.allow.clone(), principal })
    }

    fn principal_in(&self, claim: &str, claims: &Claims) -> Result<String, Denial> {
        let principal = claims.text(claim).map(|name| format!("{USER}{name}"));
        match principal.filter(|principal| check_bindable(principal).is_ok()) {
            None => Err(Denial::NoPrincipal(claim.to_owned())),
            Some(principal) if principal == ANONYMOUS || self.super_users.contains(&principal) => {
                Err(Denial::Privileged(principal))
            }
            Some(principal) => Ok(principal),
        }
    }
}
