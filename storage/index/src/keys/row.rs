//! The rows of the key index, and the hash that identifies a key.
//!
//! A row is `[hash, hash, info, ledger, entry, time]`. The info word of a message has its kind in bits 0–1, its batch index plus
//! one in bits 2–15 and its origin region in bits 16–23. A tombstone has bit 24 set if it is a Kafka record, and the time of its
//! first compaction in bits 25–61, in Unix seconds. Bit 62 marks a message that is in order (`resolve`). The info word of a chunk has bit 63 set, so the chunks of a key follow its
//! messages; bit 0 marks a last chunk, and bits 24–62 identify the chunked message.

use base::{LedgerId, Position, RegionId};
use sha2::{Digest, Sha256};

/// The entry word has the entry in its low bits, then the origin's tag, and then the part of a batch index that the info word has
/// no room for.
const ENTRY_BITS: u32 = 32;
const TAG_BITS: u32 = 24;
const INDEX_SHIFT: u32 = ENTRY_BITS + TAG_BITS;

pub(crate) const WORDS: usize = 6;
pub(crate) type Row = crate::runs::Row<WORDS>;
pub(crate) const ROW_BYTES: usize = size_of::<Row>();
pub(crate) type KeyHash = [u64; 2];

const CHUNK: u64 = 1 << 63;
const IN_ORDER: u64 = 1 << 62;
const KAFKA_TOMBSTONE: u64 = 1 << 24;
const COMPACTED_SHIFT: u32 = 25;

/// The random seed of a topic's hash function. Tenants choose keys, so they must not be able to predict hashes.
pub type Seed = [u64; 2];

/// What a hash is computed from. Hashes of different domains are unrelated.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Domain {
    Key,
    ChunkedMessage,
    Position,
}

pub(crate) fn hash(seed: Seed, domain: Domain, bytes: &[u8]) -> KeyHash {
    let seeded = Sha256::new().chain_update(seed[0].to_le_bytes()).chain_update(seed[1].to_le_bytes());
    let digest = seeded.chain_update([domain as u8]).chain_update(bytes).finalize();
    let (words, _) = digest[..].as_chunks::<8>();
    [u64::from_le_bytes(words[0]), u64::from_le_bytes(words[1])]
}

/// What a message row stands for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Kind {
    Value,
    Tombstone,
    /// A value whose last chunk is at the row's position.
    Chunked,
    /// An entry whose keys cannot be read. Its hash is that of its position, so nothing supersedes it.
    Opaque,
}

/// A decoded view of a row.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct KeyRow(pub Row);

impl KeyRow {
    /// `index` is below `BATCH_MESSAGES_MAX`.
    pub(crate) fn message(hash: KeyHash, kind: Kind, index: Option<u32>, entry: EntryInfo) -> Self {
        let number = index.map_or(0, |index| u64::from(index) + 1);
        let mut row = Self::new(hash, (number & 0x3fff) << 2 | kind as u64, entry);
        row.0[4] |= number >> 14 << INDEX_SHIFT;
        row
    }

    pub(crate) fn chunk(hash: KeyHash, message: u64, is_last: bool, entry: EntryInfo) -> Self {
        Self::new(hash, CHUNK | message << 24 | u64::from(is_last), entry)
    }

    fn new([high, low]: KeyHash, info: u64, EntryInfo { position, origin, time_ms }: EntryInfo) -> Self {
        let info = info | u64::from(origin.region.0) << 16;
        let entry = position.entry.0.cast_unsigned() | u64::from(origin.tag) << ENTRY_BITS;
        Self([high, low, info, position.ledger.0, entry, time_ms])
    }

    pub(crate) fn hash(self) -> KeyHash {
        [self.0[0], self.0[1]]
    }

    /// `None` for a chunk.
    pub(crate) fn kind(self) -> Option<Kind> {
        let kinds = [Kind::Value, Kind::Tombstone, Kind::Chunked, Kind::Opaque];
        (self.0[2] & CHUNK == 0).then(|| kinds[(self.0[2] & 3) as usize])
    }

    /// The batch index; `None` for a whole entry.
    pub(crate) fn index(self) -> Option<u32> {
        self.kind()?;
        ((self.0[2] >> 2 & 0x3fff | self.0[4] >> INDEX_SHIFT << 14) as u32).checked_sub(1)
    }

    pub(crate) fn origin(self) -> Origin {
        let tag = (self.0[4] >> ENTRY_BITS) as u32 & ((1 << TAG_BITS) - 1);
        Origin { region: RegionId((self.0[2] >> 16) as u8), tag }
    }

    /// Equal for the chunks of one message.
    pub(crate) fn chunked_message(self) -> u64 {
        self.0[2] >> 1
    }

    pub(crate) fn is_last_chunk(self) -> bool {
        self.0[2] & (CHUNK | 1) == CHUNK | 1
    }

    fn entry(self) -> u64 {
        self.0[4] & ((1 << ENTRY_BITS) - 1)
    }

    pub(crate) fn position(self) -> Position {
        Position::new(LedgerId(self.0[3]), self.entry().cast_signed())
    }

    /// Of a message: the highest publish time of its key and origin so far. Of a chunk: when the broker stored it.
    pub(crate) fn time_ms(self) -> u64 {
        self.0[5]
    }

    pub(crate) fn with_time(mut self, time_ms: u64) -> Self {
        self.0[5] = time_ms;
        self
    }

    pub(crate) fn with_in_order(mut self, is_in_order: bool) -> Self {
        self.0[2] |= if is_in_order { IN_ORDER } else { 0 };
        self
    }

    /// For a message: whether it supersedes all earlier ones in the log, whatever their origins and times.
    pub(crate) fn is_in_order(self) -> bool {
        self.0[2] & IN_ORDER != 0
    }

    pub(crate) fn into_kafka_tombstone(mut self) -> Self {
        self.0[2] |= KAFKA_TOMBSTONE;
        self
    }

    /// For a tombstone.
    pub(crate) fn is_kafka_tombstone(self) -> bool {
        self.0[2] & KAFKA_TOMBSTONE != 0
    }

    /// When a tombstone was first compacted, rounded up to a second.
    pub(crate) fn compacted_ms(self) -> Option<u64> {
        Some(((self.0[2] & !IN_ORDER) >> COMPACTED_SHIFT) * 1_000).filter(|time_ms| *time_ms > 0)
    }

    pub(crate) fn with_compacted_ms(mut self, time_ms: u64) -> Self {
        let other_bits = self.0[2] & (IN_ORDER | ((1 << COMPACTED_SHIFT) - 1));
        self.0[2] = other_bits | (time_ms.div_ceil(1_000) << COMPACTED_SHIFT & !(CHUNK | IN_ORDER));
        self
    }

    /// Ledger, entry and batch index plus one: sorts in log order.
    pub(crate) fn location(self) -> Location {
        [self.0[3], self.entry(), self.index().map_or(0, |index| u64::from(index) + 1)]
    }
}

pub(crate) type Location = crate::runs::Row<3>;

/// Where a message was first published.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Origin {
    pub region: RegionId,
    /// 0 if the entry's head has the region. Up to 255, the age of a restored Kafka record; above that, the hash of a name.
    pub tag: u32,
}

impl Origin {
    /// The region that a message itself names, as a restored or migrated one does. Its number differs from `publisher`, the region to
    /// which the message was published again. It has no seed, because all regions must order origins alike.
    pub(crate) fn named(name: &str, publisher: RegionId) -> Self {
        let number = name.bytes().fold(0_u8, |number, byte| number.wrapping_mul(31).wrapping_add(byte));
        let [word, _] = hash([0; 2], Domain::Key, name.as_bytes());
        let tag = (word as u32 >> (u32::BITS - TAG_BITS)).max(1 << u8::BITS);
        Self { region: RegionId(number.wrapping_add(u8::from(number == publisher.0))), tag }
    }

    /// [`entry::kafka::RestoredOrigin::age`], or 0.
    pub(crate) fn age(self) -> u8 {
        u8::try_from(self.tag).unwrap_or(0)
    }
}

/// The fields that all rows of an entry share.
#[derive(Clone, Copy, Debug)]
pub(crate) struct EntryInfo {
    pub position: Position,
    pub origin: Origin,
    pub time_ms: u64,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_row_keeps_every_batch_index() {
        let entry = EntryInfo {
            position: Position::new(LedgerId(3), 9),
            origin: Origin::named("west", RegionId(2)),
            time_ms: 1,
        };
        for index in [0, 16_382, 16_383, wire::payload::BATCH_MESSAGES_MAX - 1] {
            let row = KeyRow::message([1, 2], Kind::Value, Some(index), entry);
            assert_eq!((row.index(), row.position(), row.origin()), (Some(index), entry.position, entry.origin));
            assert_eq!(row.location(), [3, 9, u64::from(index) + 1]);
        }
    }
}
