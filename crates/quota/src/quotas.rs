//! The configured limits, and the choice of the one that applies to a client.

use std::{collections::BTreeMap, net::IpAddr};

use serde::{Deserialize, Serialize};

use crate::{
    change::QuotaChange,
    entity::{Entity, EntityType, MAX_NAME},
    key::Key,
    limit::Limit,
};

/// The limits of one entity, at least one.
pub type Limits = BTreeMap<Key, Limit>;

/// All limits, by entity.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "Vec<Quota>", into = "Vec<Quota>")]
pub struct Quotas(BTreeMap<Entity, Limits>);

/// The stored form of an entity's limits.
#[derive(Clone, Serialize, Deserialize)]
struct Quota {
    entity: Entity,
    limits: Limits,
}

/// A client whose limit is needed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Client<'a> {
    /// A client that sends requests.
    Named {
        /// The name of its authenticated principal.
        user: &'a str,
        /// Its `client.id`. An empty one is treated like any other.
        id: &'a str,
    },
    /// A client that connects from this address.
    At(IpAddr),
}

impl Quotas {
    /// The number of entities with limits.
    pub fn len(&self) -> usize {
        self.0.len()
    }

    /// Whether there are no limits.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// All limits, sorted by entity.
    pub fn iter(&self) -> impl Iterator<Item = (&Entity, &Limits)> {
        self.0.iter()
    }

    /// Applies a change.
    pub fn make(&mut self, change: QuotaChange) {
        let QuotaChange { entity, key, limit } = change;
        if let Some(limit) = limit {
            self.0.entry(entity).or_default().insert(key, limit);
        } else if let Some(limits) = self.0.get_mut(&entity) {
            limits.remove(&key);
            if limits.is_empty() {
                self.0.remove(&entity);
            }
        }
    }

    /// Whether the change has been applied already.
    pub fn has(&self, change: &QuotaChange) -> bool {
        self.limit(&change.entity, change.key) == change.limit
    }

    /// Returns the limit that the entity itself has.
    pub fn limit(&self, entity: &Entity, key: Key) -> Option<Limit> {
        self.0.get(entity)?.get(&key).copied()
    }

    /// Returns the limit that applies to a client: that of the most specific entity that has one, in Kafka's order.
    /// Also returns the entity that shares it: a default is a separate limit for each client without one of its own,
    /// not a common one.
    pub fn governing(&self, key: Key, client: Client<'_>) -> Option<(Limit, Entity)> {
        client.levels().iter().find_map(|level| {
            let named =
                |(kind, by): &(EntityType, By)| (*kind, (*by == By::Name).then(|| client.name(*kind)));
            let limit = self.limit(&Entity::of(level.iter().map(named)), key)?;
            let shared_by = level.iter().map(|(kind, _)| (*kind, Some(client.name(*kind))));
            Some((limit, Entity::of(shared_by)))
        })
    }
}

/// Whether an entity names the client or is the default.
#[derive(Clone, Copy, PartialEq)]
enum By {
    Name,
    Default,
}

impl Client<'_> {
    /// The entities that can apply to the client, the most specific first.
    fn levels(&self) -> &'static [&'static [(EntityType, By)]] {
        use By::{Default, Name};
        use EntityType::{ClientId, Ip, User};
        match self {
            Self::Named { .. } => &[
                &[(User, Name), (ClientId, Name)],
                &[(User, Name), (ClientId, Default)],
                &[(User, Name)],
                &[(User, Default), (ClientId, Name)],
                &[(User, Default), (ClientId, Default)],
                &[(User, Default)],
                &[(ClientId, Name)],
                &[(ClientId, Default)],
            ],
            Self::At(_) => &[&[(Ip, Name)], &[(Ip, Default)]],
        }
    }

    /// Returns the client's name, cut to the length of the longest name that can have a quota, because the meter
    /// keeps it in memory.
    fn name(&self, kind: EntityType) -> String {
        let cut = |name: &str| name[..name.floor_char_boundary(MAX_NAME)].to_owned();
        match self {
            Self::Named { user, .. } if kind == EntityType::User => cut(user),
            Self::Named { id, .. } => cut(id),
            Self::At(address) => address.to_canonical().to_string(),
        }
    }
}

impl From<Vec<Quota>> for Quotas {
    fn from(quotas: Vec<Quota>) -> Self {
        Self(quotas.into_iter().map(|quota| (quota.entity, quota.limits)).collect())
    }
}

impl From<Quotas> for Vec<Quota> {
    fn from(quotas: Quotas) -> Self {
        quotas.0.into_iter().map(|(entity, limits)| Quota { entity, limits }).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const KEY: Key = Key::ProducerByteRate;

    fn entity(json: &str) -> Entity {
        serde_json::from_str(json).unwrap()
    }

    fn change(entity_json: &str, a_second: Option<f64>) -> QuotaChange {
        QuotaChange::new(entity(entity_json), KEY.name(), a_second).unwrap()
    }

    /// The limit of alice's program "app", and who shares it.
    fn of_alice(quotas: &Quotas) -> Option<(f64, String)> {
        let found = quotas.governing(KEY, Client::Named { user: "alice", id: "app" });
        found.map(|(limit, shared_by)| (limit.a_second(), shared_by.to_string()))
    }

    #[test]
    fn the_most_particular_quota_governs_as_in_kafka() {
        let from_general_to_particular = [
            (r#"{"client-id":null}"#, "client-id app"),
            (r#"{"client-id":"app"}"#, "client-id app"),
            (r#"{"user":null}"#, "user alice"),
            (r#"{"user":null,"client-id":null}"#, "user alice, client-id app"),
            (r#"{"user":null,"client-id":"app"}"#, "user alice, client-id app"),
            (r#"{"user":"alice"}"#, "user alice"),
            (r#"{"user":"alice","client-id":null}"#, "user alice, client-id app"),
            (r#"{"user":"alice","client-id":"app"}"#, "user alice, client-id app"),
        ];
        let mut quotas = Quotas::default();
        assert_eq!(of_alice(&quotas), None);
        for (limit, (entity, shared_by)) in (1..).zip(from_general_to_particular) {
            quotas.make(change(entity, Some(f64::from(limit))));
            assert_eq!(of_alice(&quotas), Some((f64::from(limit), shared_by.to_owned())), "{entity}");
        }
        assert_eq!(quotas.len(), 8);
    }

    #[test]
    fn an_entity_without_a_limit_of_the_kind_leaves_it_to_the_next() {
        let mut quotas = Quotas::default();
        quotas.make(change(r#"{"client-id":null}"#, Some(5.0)));
        let other = QuotaChange::new(entity(r#"{"user":"alice"}"#), "consumer_byte_rate", Some(1.0));
        quotas.make(other.unwrap());
        assert_eq!(of_alice(&quotas), Some((5.0, "client-id app".to_owned())));
    }

    #[test]
    fn addresses_have_limits_of_their_own() {
        let mut quotas = Quotas::default();
        let limit = |quotas: &Quotas, address: &str| {
            let found = quotas.governing(Key::ConnectionCreationRate, Client::At(address.parse().unwrap()));
            found.map(|(limit, shared_by)| (limit.a_second(), shared_by.to_string()))
        };
        for (json, a_second) in [(r#"{"ip":null}"#, 2.0), (r#"{"ip":"10.0.0.1"}"#, 9.0)] {
            let change = QuotaChange::new(entity(json), "connection_creation_rate", Some(a_second));
            quotas.make(change.unwrap());
        }
        assert_eq!(limit(&quotas, "::ffff:10.0.0.1"), Some((9.0, "ip 10.0.0.1".to_owned())));
        assert_eq!(limit(&quotas, "10.0.0.2"), Some((2.0, "ip 10.0.0.2".to_owned())));
        assert_eq!(of_alice(&quotas), None);
    }

    #[test]
    fn a_change_can_be_made_twice_and_an_entity_without_limits_is_gone() {
        let mut quotas = Quotas::default();
        for change in [change(r#"{"user":"alice"}"#, Some(5.0)), change(r#"{"user":"alice"}"#, None)] {
            for _ in 0..2 {
                quotas.make(change.clone());
                assert!(quotas.has(&change));
                assert_eq!(quotas.is_empty(), change.limit.is_none());
            }
        }
    }

    #[test]
    fn what_is_stored_is_read_back() {
        let mut quotas = Quotas::default();
        quotas.make(change(r#"{"user":"alice"}"#, Some(1_048_576.0)));
        let json = serde_json::to_string(&quotas).unwrap();
        assert_eq!(json, r#"[{"entity":{"user":"alice"},"limits":{"producer_byte_rate":"1048576"}}]"#);
        assert_eq!(serde_json::from_str::<Quotas>(&json).unwrap(), quotas);
    }
}
