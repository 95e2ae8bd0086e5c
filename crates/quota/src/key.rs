//! The kinds of limits.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::entity::{Entity, EntityType};

/// The kind of a limit. The names are Kafka's.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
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
    /// Each of them.
    pub const ALL: [Self; 5] = [
        Self::ProducerByteRate,
        Self::ConsumerByteRate,
        Self::RequestPercentage,
        Self::ControllerMutationRate,
        Self::ConnectionCreationRate,
    ];

    /// Its name in Kafka's protocol.
    pub const fn name(self) -> &'static str {
        match self {
            Self::ProducerByteRate => "producer_byte_rate",
            Self::ConsumerByteRate => "consumer_byte_rate",
            Self::RequestPercentage => "request_percentage",
            Self::ControllerMutationRate => "controller_mutation_rate",
            Self::ConnectionCreationRate => "connection_creation_rate",
        }
    }

    /// Returns the limit of this name in Kafka's protocol.
    pub fn from_name(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|key| key.name() == name)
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

impl fmt::Display for Key {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.pad(self.name())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_read_as_they_are_shown_and_stored() {
        for key in Key::ALL {
            assert_eq!(Key::from_name(key.name()), Some(key));
            assert_eq!(serde_json::to_string(&key).unwrap(), format!("{:?}", key.name()));
        }
    }
}
