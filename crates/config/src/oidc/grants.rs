//! `[[oidc.grants]]`: maps the claims of an accepted token to a role and a Kafka principal.
//!
//! Must never: grant anything without a matching rule of the token's issuer, combine the rights of two rules, or let a
//! claim's value become a super user or the principal of another issuer's subject.

use std::collections::BTreeSet;
use std::fmt;

use chronik_acl::{Right, Role};
use chronik_sasl::is_user_name;
use chronik_sasl::oauthbearer::Claims;
use strum::IntoEnumIterator;

use super::{Issuer, OidcConfig};
use crate::acl::USER;
use crate::error::{ConfigError, ConfigErrorKind as Kind};
use crate::layer::Located;
use crate::section::Section;

/// The principal of Kafka clients that have not authenticated.
const ANONYMOUS: &str = "User:ANONYMOUS";
/// The values of the claim `typ` with which Keycloak marks tokens that are not access tokens. Their headers do not differ.
const OTHER_TYPES: [&str; 2] = ["ID", "Logout"];

/// The holder of a token, and the rights that it was granted.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Person {
    /// The provider's permanent id of the person (`sub`).
    pub subject: String,
    /// The name for the audit log, after the name of the issuer if that has one.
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
    /// Its claim `typ` has this value.
    #[error("the token is not an access token (typ is {0:?}, expected \"Bearer\")")]
    OtherType(&'static str),
    /// No rule matches.
    #[error("no grant matches the claims of {name:?} ({claims})")]
    NoGrant {
        /// The name of the holder.
        name: String,
        /// The token's values of the claims that the rules use. The rules' values are not for everyone who has a token.
        claims: String,
    },
    /// No rule matches, and the provider has left out this claim, which a rule uses.
    #[error(
        "the provider has left the claim {0:?} out of the token, probably because it has too many values"
    )]
    OmittedClaim(String),
    /// The matching rule takes the principal from a claim that is unusable.
    #[error("the token has no principal ({claim} is {value}, expected a user name)")]
    NoPrincipal {
        /// The claim's name.
        claim: String,
        /// A description of its value.
        value: String,
    },
    /// The claim names this principal, which begins with the name of another issuer.
    #[error("a claim of the token names the principal {0:?}, which belongs to another issuer")]
    ForeignPrincipal(String),
    /// The claim names this principal, which only a rule may name.
    #[error("a claim of the token names the privileged principal {0:?}")]
    Privileged(String),
}

impl Denial {
    /// Returns the remedy.
    pub fn remedy(&self) -> &'static str {
        match self {
            Self::KafkaAudience => "request a token for the audience of the admin API alone (oidc.audience)",
            Self::OtherType(_) => "send the access token of the provider's response",
            Self::OmittedClaim(_) => {
                "have the provider include only the groups that are assigned to the application, or grant by app roles"
            }
            Self::NoGrant { .. } => {
                "an admin can add a rule under [[oidc.grants]], or add you to a group that has one"
            }
            Self::NoPrincipal { .. } => {
                "have the provider put that claim into access tokens, or change principal_claim"
            }
            Self::Privileged(_) | Self::ForeignPrincipal(_) => {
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
    /// Returns the rights that the first matching rule of an issuer grants to the subject of a token that it has signed.
    ///
    /// # Errors
    /// The token grants nothing; the error says why.
    pub fn person(&self, issuer: &Issuer, subject: String, claims: &Claims) -> Result<Person, Denial> {
        if self.kafka_audiences.iter().any(|audience| claims.contains("aud", audience)) {
            return Err(Denial::KafkaAudience);
        }
        if let Some(other) = OTHER_TYPES.into_iter().find(|other| claims.contains("typ", other)) {
            return Err(Denial::OtherType(other));
        }
        let name = claims.text(&issuer.name_claim).filter(|name| is_user_name(name)).unwrap_or(&subject);
        let name = issuer.qualify(name);
        let Some(grant) = issuer.grants.iter().find(|grant| claims.contains(&grant.claim, &grant.value))
        else {
            return Err(issuer.no_grant(name, claims));
        };
        let principal = match &grant.binding {
            Binding::Unbound => None,
            Binding::Principal(principal) => Some(principal.clone()),
            Binding::Claim(claim) => Some(self.principal_in(issuer, claim, claims)?),
        };
        Ok(Person { subject, name, role: grant.role, allow: grant.allow.clone(), principal })
    }

    /// Whether a rule names this principal, or can take it from a claim.
    pub fn can_grant_principal(&self, principal: &str) -> bool {
        self.issuers.iter().any(|issuer| {
            issuer.grants.iter().any(|grant| match &grant.binding {
                Binding::Unbound => false,
                Binding::Principal(named) => named == principal,
                Binding::Claim(_) => principal.starts_with(&format!("{USER}{}", issuer.qualify(""))),
            })
        })
    }

    fn principal_in(&self, issuer: &Issuer, claim: &str, claims: &Claims) -> Result<String, Denial> {
        let name = claims.text(claim).filter(|name| !name.is_empty()).map(|name| issuer.qualify(name));
        let Some(name) = name.filter(|name| check_bindable(&format!("{USER}{name}")).is_ok()) else {
            return Err(Denial::NoPrincipal { claim: claim.to_owned(), value: claims.describe(claim) });
        };
        let is_foreign = name.split_once(':').is_some_and(|(prefix, _)| {
            issuer.name.is_none() && self.issuers.iter().any(|other| other.name.as_deref() == Some(prefix))
        });
        let principal = format!("{USER}{name}");
        if principal == ANONYMOUS || self.super_users.contains(&principal) {
            return Err(Denial::Privileged(principal));
        }
        if is_foreign { Err(Denial::ForeignPrincipal(principal)) } else { Ok(principal) }
    }
}

impl Issuer {
    /// Puts the issuer's name before a name from one of its tokens.
    fn qualify(&self, name: &str) -> String {
        self.name.as_ref().map_or_else(|| name.to_owned(), |issuer| format!("{issuer}:{name}"))
    }

    fn no_grant(&self, name: String, claims: &Claims) -> Denial {
        let used: BTreeSet<_> = self.grants.iter().map(|grant| grant.claim.as_str()).collect();
        if let Some(omitted) = used.iter().find(|claim| claims.is_elsewhere(claim)) {
            return Denial::OmittedClaim((*omitted).to_owned());
        }
        let values: Vec<_> =
            used.iter().map(|claim| format!("{claim} is {}", claims.describe(claim))).collect();
        let claims = if values.is_empty() { "its issuer has no grants".into() } else { values.join(", ") };
        Denial::NoGrant { name, claims }
    }
}
