//! The filter of a `DescribeClientQuotas` request.

use std::collections::BTreeMap;

use crate::entity::{Entity, EntityType, address};

/// Selects entities by their types and names.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Filter {
    wanted: BTreeMap<EntityType, NameMatch>,
    /// Whether entities with other types are excluded.
    strict: bool,
}

#[derive(Debug, Clone, PartialEq, Eq)]
enum NameMatch {
    /// This name, or the default.
    Exactly(Option<String>),
    /// Any name, or the default.
    Any,
}

/// A component of a filter in a request.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct WireComponent {
    /// The name of the type.
    pub entity_type: String,
    /// 0: the name, 1: the default, 2: any name or the default.
    pub match_type: i8,
    /// The name; only with match type 0.
    pub name: Option<String>,
}

/// Why a filter is not valid.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum InvalidFilter {
    /// Kafka responds with `UNSUPPORTED_VERSION`: later versions may know the type.
    #[error("Unsupported entity type {0}")]
    UnknownType(String),
    /// Kafka responds with `INVALID_REQUEST`.
    #[error("Entity type {} cannot appear more than once in the filter.", .0.name())]
    Repeated(EntityType),
    /// Kafka responds with `INVALID_REQUEST`.
    #[error("A name is needed for match type 0, and only for that; there is no match type above 2.")]
    MatchType,
    /// Kafka responds with `INVALID_REQUEST`.
    #[error("The entity type ip should not be used together with user or client-id.")]
    Combination,
}

impl Filter {
    /// Creates the filter of a request.
    ///
    /// # Errors
    /// The filter contradicts itself, or has an unknown type.
    pub fn new(
        components: impl IntoIterator<Item = WireComponent>,
        strict: bool,
    ) -> Result<Self, InvalidFilter> {
        let mut wanted = BTreeMap::new();
        for WireComponent { entity_type, match_type, name } in components {
            let kind: EntityType =
                entity_type.parse().map_err(|_| InvalidFilter::UnknownType(entity_type))?;
            let component = match (match_type, name) {
                (0, Some(name)) if kind == EntityType::Ip => {
                    NameMatch::Exactly(Some(address(&name).unwrap_or(name)))
                }
                (0, Some(name)) => NameMatch::Exactly(Some(name)),
                (1, None) => NameMatch::Exactly(None),
                (2, None) => NameMatch::Any,
                _ => return Err(InvalidFilter::MatchType),
            };
            if wanted.insert(kind, component).is_some() {
                return Err(InvalidFilter::Repeated(kind));
            }
        }
        if wanted.len() > 1 && wanted.contains_key(&EntityType::Ip) {
            return Err(InvalidFilter::Combination);
        }
        Ok(Self { wanted, strict })
    }

    /// Whether the filter selects this entity.
    pub fn matches(&self, entity: &Entity) -> bool {
        let is_wanted = |(kind, wanted): (&EntityType, &NameMatch)| match wanted {
            NameMatch::Any => entity.has(*kind),
            NameMatch::Exactly(name) => entity.is_called(*kind, name.as_deref()),
        };
        (!self.strict || entity.parts().len() == self.wanted.len()) && self.wanted.iter().all(is_wanted)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn component(entity_type: &str, match_type: i8, name: Option<&str>) -> WireComponent {
        WireComponent { entity_type: entity_type.into(), match_type, name: name.map(str::to_owned) }
    }

    /// Which of these the filter selects.
    fn selected(components: &[WireComponent], strict: bool) -> Vec<String> {
        let entities = [
            r#"{"user":"alice"}"#,
            r#"{"user":null}"#,
            r#"{"user":"alice","client-id":"app"}"#,
            r#"{"user":"alice","client-id":null}"#,
            r#"{"client-id":"app"}"#,
            r#"{"ip":"10.0.0.1"}"#,
        ];
        let filter = Filter::new(components.to_vec(), strict).unwrap();
        let entities = entities.iter().map(|json| serde_json::from_str::<Entity>(json).unwrap());
        entities.filter(|entity| filter.matches(entity)).map(|entity| entity.to_string()).collect()
    }

    #[test]
    fn a_filter_selects_by_name_by_default_and_by_type() {
        let alice = component("user", 0, Some("alice"));
        let of_alice = ["user alice", "user alice, client-id app", "user alice, default client-id"];
        assert_eq!(selected(std::slice::from_ref(&alice), false), of_alice);
        assert_eq!(selected(&[component("user", 1, None)], false), ["default user"]);
        let any_client = component("client-id", 2, None);
        assert_eq!(selected(&[alice, any_client], false), of_alice[1..]);
        assert_eq!(selected(&[component("ip", 0, Some("::ffff:10.0.0.1"))], false), ["ip 10.0.0.1"]);
        assert_eq!(selected(&[], false).len(), 6);
    }

    #[test]
    fn a_strict_filter_selects_entities_of_its_types_alone() {
        assert_eq!(selected(&[component("user", 0, Some("alice"))], true), ["user alice"]);
        assert_eq!(selected(&[component("user", 2, None)], true), ["user alice", "default user"]);
        assert!(selected(&[], true).is_empty());
    }

    #[test]
    fn a_filter_that_contradicts_itself_is_refused() {
        let user = component("user", 2, None);
        for (components, error) in [
            (vec![component("group", 2, None)], InvalidFilter::UnknownType("group".into())),
            (vec![user.clone(), user.clone()], InvalidFilter::Repeated(EntityType::User)),
            (vec![component("user", 0, None)], InvalidFilter::MatchType),
            (vec![component("user", 1, Some("alice"))], InvalidFilter::MatchType),
            (vec![component("user", 3, None)], InvalidFilter::MatchType),
            (vec![user, component("ip", 2, None)], InvalidFilter::Combination),
        ] {
            assert_eq!(Filter::new(components, false).unwrap_err(), error);
        }
    }
}
