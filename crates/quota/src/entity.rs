//! The entities that quotas are for.

use std::{collections::BTreeMap, fmt, net::IpAddr};

use serde::{Deserialize, Serialize};

/// The longest name of a user or client, in bytes.
pub const MAX_NAME: usize = 1_000;

/// The type of a part of an entity.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize)]
#[serde(rename_all = "kebab-case")]
#[derive(strum::EnumString, strum::IntoStaticStr)]
#[strum(serialize_all = "kebab-case")]
pub enum EntityType {
    /// The name of the authenticated principal.
    User,
    /// The `client.id` that a client gives itself.
    ClientId,
    /// The address that a client connects from.
    Ip,
}

impl EntityType {
    /// Its name in Kafka's protocol.
    pub fn name(self) -> &'static str {
        self.into()
    }
}

/// The entity that a quota is for: a user, a client id, both together, or an address. The name `None` stands for the
/// default, which applies to each client without a quota of its own.
///
/// As JSON: `{"user":"alice","client-id":null}`.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(try_from = "BTreeMap<String, Option<String>>")]
pub struct Entity(BTreeMap<EntityType, Option<String>>);

/// Why there can be no quota for an entity.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum InvalidEntity {
    /// The type is none of Kafka's.
    #[error("{0:?} cannot have a quota: use user, client-id or ip")]
    UnknownType(String),
    /// A type appears more than once.
    #[error("{} is specified more than once", .0.name())]
    Repeated(EntityType),
    /// A name is empty.
    #[error("the name of {} is empty; omit the name to set the default quota", .0.name())]
    EmptyName(EntityType),
    /// A name is longer than [`MAX_NAME`].
    #[error("the name of {} is longer than {MAX_NAME} bytes", .0.name())]
    LongName(EntityType),
    /// The name is not an IP address. Host names are not resolved, because each broker might find another address.
    #[error("{0:?} is not an IP address")]
    NoAddress(String),
    /// The parts are empty, or combine an address with something else.
    #[error("a quota is for a user, a client-id, both together, or an ip alone")]
    Combination,
}

impl Entity {
    /// Creates an entity from types and names.
    ///
    /// # Errors
    /// There can be no quota for it.
    pub fn new(parts: impl IntoIterator<Item = (String, Option<String>)>) -> Result<Self, InvalidEntity> {
        let mut entity = BTreeMap::new();
        for (kind, name) in parts {
            let kind: EntityType = kind.parse().map_err(|_| InvalidEntity::UnknownType(kind))?;
            let name = name.map(|name| checked(kind, name)).transpose()?;
            if entity.insert(kind, name).is_some() {
                return Err(InvalidEntity::Repeated(kind));
            }
        }
        if entity.is_empty() || (entity.len() > 1 && entity.contains_key(&EntityType::Ip)) {
            return Err(InvalidEntity::Combination);
        }
        Ok(Self(entity))
    }

    pub(crate) fn of(parts: impl IntoIterator<Item = (EntityType, Option<String>)>) -> Self {
        Self(parts.into_iter().collect())
    }

    /// Returns the types, each with its name, or with `None` for the default.
    pub fn parts(&self) -> impl ExactSizeIterator<Item = (EntityType, Option<&str>)> {
        self.0.iter().map(|(kind, name)| (*kind, name.as_deref()))
    }

    /// Whether the entity has this type, with any name.
    pub(crate) fn has(&self, kind: EntityType) -> bool {
        self.0.contains_key(&kind)
    }

    /// Whether the entity has this type with this name, or with `None` for the default.
    pub(crate) fn is_called(&self, kind: EntityType, name: Option<&str>) -> bool {
        self.0.get(&kind).is_some_and(|known| known.as_deref() == name)
    }
}

fn checked(kind: EntityType, name: String) -> Result<String, InvalidEntity> {
    match name.len() {
        0 => Err(InvalidEntity::EmptyName(kind)),
        length if length > MAX_NAME => Err(InvalidEntity::LongName(kind)),
        _ if kind == EntityType::Ip => address(&name).ok_or(InvalidEntity::NoAddress(name)),
        _ => Ok(name),
    }
}

/// Returns an address in the canonical form that entities have.
pub(crate) fn address(text: &str) -> Option<String> {
    text.parse::<IpAddr>().ok().map(|address| address.to_canonical().to_string())
}

impl TryFrom<BTreeMap<String, Option<String>>> for Entity {
    type Error = InvalidEntity;

    fn try_from(parts: BTreeMap<String, Option<String>>) -> Result<Self, InvalidEntity> {
        Self::new(parts)
    }
}

impl fmt::Display for Entity {
    /// Such as `user alice, default client-id`.
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (place, (kind, name)) in self.parts().enumerate() {
            let separator = if place == 0 { "" } else { ", " };
            match name {
                Some(name) => write!(formatter, "{separator}{} {name}", kind.name())?,
                None => write!(formatter, "{separator}default {}", kind.name())?,
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn entity(parts: &[(&str, Option<&str>)]) -> Result<Entity, InvalidEntity> {
        Entity::new(parts.iter().map(|(kind, name)| ((*kind).to_owned(), name.map(str::to_owned))))
    }

    #[test]
    fn a_quota_is_for_a_user_a_client_both_or_an_address() {
        for (parts, shown) in [
            (&[("user", Some("alice"))][..], "user alice"),
            (&[("client-id", None)], "default client-id"),
            (&[("client-id", None), ("user", Some("alice"))], "user alice, default client-id"),
            (&[("ip", Some("10.0.0.1"))], "ip 10.0.0.1"),
        ] {
            assert_eq!(entity(parts).unwrap().to_string(), shown);
        }
    }

    #[test]
    fn whatever_else_is_refused_with_what_is_wrong() {
        let long = "x".repeat(MAX_NAME + 1);
        for (parts, error) in [
            (&[][..], InvalidEntity::Combination),
            (&[("user", None), ("ip", None)], InvalidEntity::Combination),
            (&[("group", Some("a"))], InvalidEntity::UnknownType("group".into())),
            (&[("user", None), ("user", Some("a"))], InvalidEntity::Repeated(EntityType::User)),
            (&[("user", Some(""))], InvalidEntity::EmptyName(EntityType::User)),
            (&[("client-id", Some(&long))], InvalidEntity::LongName(EntityType::ClientId)),
            (&[("ip", Some("localhost"))], InvalidEntity::NoAddress("localhost".into())),
        ] {
            assert_eq!(entity(parts).unwrap_err(), error);
        }
    }

    #[test]
    fn one_address_is_one_entity_however_it_is_written() {
        let address = |text| entity(&[("ip", Some(text))]).unwrap();
        assert_eq!(address("::ffff:10.0.0.1"), address("10.0.0.1"));
        assert_eq!(address("0:0:0:0:0:0:0:1"), address("::1"));
    }

    #[test]
    fn what_is_stored_is_readable_and_checked_again() {
        let known = entity(&[("user", Some("alice")), ("client-id", None)]).unwrap();
        let json = serde_json::to_string(&known).unwrap();
        assert_eq!(json, r#"{"user":"alice","client-id":null}"#);
        assert_eq!(serde_json::from_str::<Entity>(&json).unwrap(), known);
        assert!(serde_json::from_str::<Entity>("{}").is_err());
    }
}
