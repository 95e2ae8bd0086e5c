//! Changes of quotas.

use serde::{Deserialize, Serialize};
use strum::IntoEnumIterator;

use crate::{
    entity::Entity,
    key::Key,
    limit::{InvalidLimit, Limit},
};

/// Sets one limit of an entity, or removes it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct QuotaChange {
    /// The entity that the limit is for.
    pub entity: Entity,
    /// The limit to change.
    pub key: Key,
    /// The new limit; `None` removes it.
    pub limit: Option<Limit>,
}

/// Why a change is not valid.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum InvalidChange {
    /// There is no limit of this name.
    #[error("{name:?} is not a supported quota: use one of {}", names(.entity))]
    UnknownKey {
        /// The name in the request.
        name: String,
        /// The entity that the limit was meant for.
        entity: Entity,
    },
    /// Limits for addresses apply to addresses only, and other limits to everything but addresses.
    #[error("{entity} cannot have {key}: use one of {}", names(.entity))]
    NotForEntity {
        /// Which limit.
        key: Key,
        /// The entity that the limit was meant for.
        entity: Entity,
    },
    /// The limit has a fraction.
    #[error("{0} must be a whole number")]
    Fraction(Key),
    /// The limit is not a number above 0.
    #[error("{key}: {error}")]
    Limit {
        /// Which limit.
        key: Key,
        /// What is wrong with it.
        error: InvalidLimit,
    },
}

/// Lists the limits that the entity can have.
fn names(entity: &Entity) -> String {
    let keys = Key::iter().filter(|key| key.is_for(entity));
    keys.map(Key::name).collect::<Vec<_>>().join(", ")
}

impl QuotaChange {
    /// Creates a change that sets the limit of this name to `a_second`, or removes it.
    ///
    /// # Errors
    /// The name or the limit is not valid, or [`QuotaChange::check`] fails.
    pub fn new(entity: Entity, name: &str, a_second: Option<f64>) -> Result<Self, InvalidChange> {
        let Some(key) = Key::from_name(name) else {
            return Err(InvalidChange::UnknownKey { name: name.to_owned(), entity });
        };
        let limit = a_second.map(Limit::new).transpose();
        let limit = limit.map_err(|error| InvalidChange::Limit { key, error })?;
        let change = Self { entity, key, limit };
        change.check().map(|()| change)
    }

    /// Checks that the entity can have this limit.
    ///
    /// # Errors
    /// The entity cannot have it, or the limit must be a whole number.
    pub fn check(&self) -> Result<(), InvalidChange> {
        let Self { entity, key, limit } = self;
        if !key.is_for(entity) {
            return Err(InvalidChange::NotForEntity { key: *key, entity: entity.clone() });
        }
        // With the same tolerance as Kafka, which calculates with doubles too.
        let is_whole = |limit: Limit| (limit.a_second() - limit.a_second().round()).abs() < 1e-6;
        if key.is_whole() && !limit.is_none_or(is_whole) {
            return Err(InvalidChange::Fraction(*key));
        }
        Ok(())
    }
}
