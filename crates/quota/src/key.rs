//! The kinds of limits.

use serde::{Deserialize, Serialize};

use crate::entity::{Entity, EntityType};

/// The kind of a limit. The names are Kafka's.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[derive(strum::Display, strum::EnumString, strum::EnumIter, strum::IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub enum Key {
    /// Bytes of Produce requests a second.
    ProducerByteRate,
    /// Fetch response bytes per second.
    ConsumerByteRate,
    /// Percent of the time of one CPU.
    RequestPercentage,
    /// Partitions created and deleted a second.
    ControllerMutationRate,
    /// New connections a second, from one address.
    ConnectionCreationRate,
}

impl Key {
    /// Its name in Kafka's protocol.
    pub fn name(self) -> &'static str {
        self.into()
    }

    /// Returns the limit of this name in Kafka's protocol.
    pub fn from_name(name: &str) -> Option<Self> {
        name.parse().ok()
    }

    /// Whether the entity can have a limit of this kind.
    pub fn is_for(self, entity: &Entity) -> bool {
        let is_address = entity.has(EntityType::Ip);
        is_address == (self == Self::ConnectionCreationRate)
    }

    /// Whether Kafka accepts only whole numbers for this kind.
    pub(crate) fn is_whole(self) -> bool {
        !matches!(self, Self::RequestPercentage | Self::ControllerMutationRate)
    }
}

#[cfg(test)]
mod tests {
    use strum::IntoEnumIterator;

    use super::*;

    #[test]
    fn names_are_read_as_they_are_shown_and_stored() {
        for key in Key::iter() {
            assert_eq!(Key::from_name(key.name()), Some(key));
            assert_eq!(serde_json::to_string(&key).unwrap(), format!("{:?}", key.name()));
        }
    }
}
