//! The hash functions of the partitioners. The clients' variants of Murmur2 are in no crate, and FNV-1a is one line.

const MURMUR_SEED: u32 = 0x9747_b28c;
const MURMUR_FACTOR: u32 = 0x5bd1_e995;

/// The 32-bit `MurmurHash2` with Kafka's seed.
pub(crate) fn murmur2(key: &[u8]) -> u32 {
    murmur2_with(key, key.as_chunks::<4>().0.iter().copied().map(u32::from_le_bytes), |factor| {
        factor.wrapping_mul(MURMUR_FACTOR)
    })
}

/// Murmur2 as `kafkajs` 1 computes it. JavaScript rounds each product to a double, and the last bytes of a key also count
/// as a whole word.
pub(crate) fn rounded_murmur2(key: &[u8]) -> u32 {
    murmur2_with(key, key.chunks(4).map(word), |factor| {
        (f64::from(factor as i32) * f64::from(MURMUR_FACTOR)) as i64 as u32
    })
}

fn murmur2_with(key: &[u8], words: impl Iterator<Item = u32>, multiply: impl Fn(u32) -> u32) -> u32 {
    let mut hash = MURMUR_SEED ^ key.len() as u32;
    for mixed in words.map(&multiply) {
        hash = multiply(hash) ^ multiply(mixed ^ (mixed >> 24));
    }
    let tail = key.as_chunks::<4>().1;
    if !tail.is_empty() {
        hash = multiply(hash ^ word(tail));
    }
    hash = multiply(hash ^ (hash >> 13));
    hash ^ (hash >> 15)
}

/// Reads up to four bytes in little-endian order.
fn word(bytes: &[u8]) -> u32 {
    bytes.iter().rev().fold(0, |word, byte| (word << 8) | u32::from(*byte))
}

/// The CRC-32 of zlib.
pub(crate) fn crc32(key: &[u8]) -> u32 {
    let mut crc = flate2::Crc::new();
    crc.update(key);
    crc.sum()
}

/// The 32-bit FNV-1a.
pub(crate) fn fnv1a(key: &[u8]) -> u32 {
    key.iter().fold(0x811c_9dc5, |hash, byte| (hash ^ u32::from(*byte)).wrapping_mul(0x0100_0193))
}
