//! The hashes by which producers choose the partition of a key. All producers of a topic must use the same one.

use super::{decode_key, murmur3_32};

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Partitioner {
    /// The default of Pulsar's Java client.
    #[default]
    JavaString,
    Murmur3,
    /// The default of Kafka's Java client.
    Murmur2,
}

impl Partitioner {
    /// Kafka's partitioner for a topic that a Kafka client has created, and this one for any other.
    #[must_use]
    pub fn unless_kafka(self, is_kafka_topic: bool) -> Self {
        if is_kafka_topic { Self::Murmur2 } else { self }
    }

    pub fn partition(self, key: &str, partitions: usize) -> usize {
        let hash = match self {
            Self::JavaString => java_string_hash(key),
            Self::Murmur3 => murmur3_32(key.as_bytes()) & 0x7fff_ffff,
            Self::Murmur2 => murmur2(key.as_bytes()),
        };
        hash as usize % partitions.max(1)
    }

    /// For a binary key. Kafka's clients hash its bytes, and Pulsar's its text.
    pub fn partition_of_base64(self, key: &str, partitions: usize) -> usize {
        match self {
            Self::Murmur2 => murmur2(&decode_key(key.as_bytes(), true)) as usize % partitions.max(1),
            Self::JavaString | Self::Murmur3 => self.partition(key, partitions),
        }
    }
}

/// `String.hashCode()` without its sign.
pub fn java_string_hash(text: &str) -> u32 {
    text.encode_utf16().fold(0u32, |hash, unit| hash.wrapping_mul(31).wrapping_add(u32::from(unit))) & 0x7fff_ffff
}

/// MurmurHash2 with Kafka's seed, without its sign.
pub fn murmur2(key: &[u8]) -> u32 {
    const FACTOR: u32 = 0x5bd1_e995;
    let (words, tail) = key.as_chunks::<4>();
    let mut hash = 0x9747_b28c ^ u32::try_from(key.len()).unwrap_or(u32::MAX);
    for word in words {
        let word = u32::from_le_bytes(*word).wrapping_mul(FACTOR);
        hash = hash.wrapping_mul(FACTOR) ^ (word ^ (word >> 24)).wrapping_mul(FACTOR);
    }
    if !tail.is_empty() {
        hash = (hash ^ tail.iter().rev().fold(0, |word, byte| (word << 8) | u32::from(*byte))).wrapping_mul(FACTOR);
    }
    hash = (hash ^ (hash >> 13)).wrapping_mul(FACTOR);
    (hash ^ (hash >> 15)) & 0x7fff_ffff
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_hash_as_in_the_java_clients() {
        assert_eq!(java_string_hash("hello"), 99_162_322);
        assert_eq!(java_string_hash("polygenelubricants"), 0, "Integer.MIN_VALUE");
        assert_eq!(java_string_hash("😀"), 0xd83d * 31 + 0xde00, "two UTF-16 units");
        for (key, hash) in [("21", -973_932_308_i32), ("abc", 479_470_107), ("foobar", -790_332_482)] {
            assert_eq!(murmur2(key.as_bytes()), hash.cast_unsigned() & 0x7fff_ffff, "{key}");
        }
        assert_eq!(Partitioner::Murmur2.partition_of_base64("YWJj", 1_000), 107);
    }
}
