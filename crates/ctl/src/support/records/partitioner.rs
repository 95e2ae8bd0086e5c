//! The partition of a key, as the default partitioners of Kafka's clients compute it. Pure.

use std::collections::BTreeSet;

/// Returns the partitions that the usual clients choose for a key.
pub(crate) fn candidates(key: &[u8], partitions: i32) -> BTreeSet<i32> {
    // librdkafka treats an empty key like none, and chooses any partition.
    if key.is_empty() {
        return (0..partitions).collect();
    }
    [java(key, partitions), modulo(crc32(key), partitions), modulo(fnv1a(key), partitions)].into()
}

/// The partition that the Java client, kafka-python and franz-go choose.
pub(crate) fn java(key: &[u8], partitions: i32) -> i32 {
    modulo(murmur2(key) & 0x7fff_ffff, partitions)
}

fn modulo(hash: u32, partitions: i32) -> i32 {
    (hash % partitions.max(1) as u32) as i32
}

/// The 32-bit `MurmurHash2` with Kafka's seed.
fn murmur2(key: &[u8]) -> u32 {
    const SEED: u32 = 0x9747_b28c;
    const MULTIPLIER: u32 = 0x5bd1_e995;
    let (words, tail) = key.as_chunks::<4>();
    let mut hash = SEED ^ key.len() as u32;
    for word in words {
        let mixed = u32::from_le_bytes(*word).wrapping_mul(MULTIPLIER);
        hash = hash.wrapping_mul(MULTIPLIER) ^ (mixed ^ (mixed >> 24)).wrapping_mul(MULTIPLIER);
    }
    if !tail.is_empty() {
        let word = tail.iter().rev().fold(0, |word, byte| (word << 8) | u32::from(*byte));
        hash = (hash ^ word).wrapping_mul(MULTIPLIER);
    }
    hash = (hash ^ (hash >> 13)).wrapping_mul(MULTIPLIER);
    hash ^ (hash >> 15)
}

/// The hash of librdkafka.
fn crc32(key: &[u8]) -> u32 {
    let mut crc = flate2::Crc::new();
    crc.update(key);
    crc.sum()
}

/// The hash of sarama: the magnitude of FNV-1a as a signed number.
fn fnv1a(key: &[u8]) -> u32 {
    let hash =
        key.iter().fold(0x811c_9dc5_u32, |hash, byte| (hash ^ u32::from(*byte)).wrapping_mul(0x0100_0193));
    (hash as i32).unsigned_abs()
}
