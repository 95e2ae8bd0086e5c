//! The partitioners of Kafka's clients. Pure.
//!
//! A [`Partitioner`] maps a key to a partition. A [`Sample`] of a topic's records shows which one its producers use.
//! [`Strays`] explains the keys that this one has not placed.

mod hashes;
mod recognition;
mod strays;

pub use recognition::{EarlierCount, Evidence, Partitioning, Sample};
pub use strays::Strays;

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use strum::{Display, EnumString, IntoStaticStr, VariantArray};
use utoipa::ToSchema;

/// How a client maps a key to a partition.
#[derive(
    Debug,
    Clone,
    Copy,
    PartialEq,
    Eq,
    Serialize,
    Deserialize,
    ToSchema,
    Display,
    EnumString,
    IntoStaticStr,
    VariantArray,
)]
#[serde(rename_all = "kebab-case")]
#[strum(serialize_all = "kebab-case", ascii_case_insensitive)]
pub enum Partitioner {
    /// The default of the Java client, kafka-python and franz-go.
    Murmur2,
    /// The default of librdkafka.
    Crc32,
    /// The default of Sarama, and kafka-go's `Hash`.
    #[strum(serialize = "fnv1a")]
    Fnv1a,
    /// Sarama's `NewReferenceHashPartitioner` and kafka-go's `ReferenceHash`.
    #[strum(serialize = "fnv1a-reference")]
    Fnv1aReference,
    /// The `LegacyPartitioner` of `kafkajs`, its default before version 2.
    KafkajsLegacy,
}

impl Partitioner {
    /// Returns the partition of a key in a topic with `count` partitions.
    pub fn partition(self, key: &[u8], count: i32) -> i32 {
        modulo(self.hash(key), count)
    }

    /// Names the clients that use this partitioner.
    pub fn clients(self) -> &'static str {
        match self {
            Self::Murmur2 => "Java, kafka-python, franz-go, KafkaJS 2",
            Self::Crc32 => "librdkafka, with kcat and Confluent's clients",
            Self::Fnv1a => "Sarama, kafka-go's Hash",
            Self::Fnv1aReference => "the reference hash of Sarama and kafka-go",
            Self::KafkajsLegacy => "KafkaJS 1, and its LegacyPartitioner",
        }
    }

    /// Returns the number that the client divides by the partition count. Clients differ in how they remove its sign.
    fn hash(self, key: &[u8]) -> u32 {
        const WITHOUT_SIGN: u32 = 0x7fff_ffff;
        match self {
            Self::Murmur2 => hashes::murmur2(key) & WITHOUT_SIGN,
            Self::Crc32 => hashes::crc32(key),
            Self::Fnv1a => (hashes::fnv1a(key) as i32).unsigned_abs(),
            Self::Fnv1aReference => hashes::fnv1a(key) & WITHOUT_SIGN,
            Self::KafkajsLegacy => hashes::rounded_murmur2(key) & WITHOUT_SIGN,
        }
    }

    /// Whether the client chooses a random partition for this key, as librdkafka does for an empty one.
    fn is_random(self, key: &[u8]) -> bool {
        self == Self::Crc32 && key.is_empty()
    }
}

/// Returns the partitions that the known partitioners may choose for a key.
pub fn usual_partitions(key: &[u8], count: i32) -> BTreeSet<i32> {
    if Partitioner::VARIANTS.iter().any(|partitioner| partitioner.is_random(key)) {
        return (0..count).collect();
    }
    Partitioner::VARIANTS.iter().map(|partitioner| partitioner.partition(key, count)).collect()
}

fn modulo(hash: u32, count: i32) -> i32 {
    (hash % count.max(1) as u32) as i32
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The partitions were computed by Sarama 1.62, kafka-go 0.4 and `kafkajs` 2.2.
    #[test]
    fn keys_go_where_the_clients_put_them() {
        for (key, expected) in [
            ("", [998, 0, 457, 239, 1001]),
            ("a", [496, 137, 38, 658, 821]),
            ("ab", [419, 747, 403, 403, 616]),
            ("abc", [370, 34, 448, 448, 987]),
            ("abcd", [735, 308, 33, 663, 873]),
            ("order-17", [1000, 291, 901, 804, 469]),
            ("clé \u{10ffff}!", [60, 474, 957, 748, 92]),
        ] {
            let partitions: Vec<_> =
                Partitioner::VARIANTS.iter().map(|it| it.partition(key.as_bytes(), 1009)).collect();
            assert_eq!(partitions, expected, "{key:?}");
        }
    }

    #[test]
    fn names_keep_their_digits() {
        let names: Vec<_> = Partitioner::VARIANTS.iter().map(Partitioner::to_string).collect();
        assert_eq!(names, ["murmur2", "crc32", "fnv1a", "fnv1a-reference", "kafkajs-legacy"]);
    }
}
