//! The broker's header of every stored entry. The body stays the producer's bytes.
//!
//! `StoredHead` is the first part of an [`base::EntryData`]; the body is, for format `Pulsar`, the checksummed payload exactly as
//! the producer sent it (magic 0x0e01, CRC32C, metadata size, metadata, payload). The origin of a replicated entry is stored
//! here, in the same durable record as the entry.
//!
//! Layout, big-endian: u8 version = 1, u8 format, u64 broker timestamp, u64 index, u32 messages, u8 origin region (0 = published
//! here); with an origin, u64 ledger and i64 entry follow. 23 or 39 bytes.
//!
//! Version 2 appends a [`HeadExtension`]: a u64, and a producer's name up to the end. With a name, the number is the highest sequence
//! id of a [`DedupKey`]. That is written only if the message metadata disagrees with the SEND command, which no Pulsar client does.
//! Without a name, the number is an origin offset. A late message has the number 0, the byte `ff` and a [`LateOrigin`]. Binaries that know only version 1 reject the head by its version number.
//!
//! Versions 3 and 4 are versions 1 and 2 with the entry's transaction, as u64 coordinator and u64 sequence, before any
//! extension. They are never sent to another region.
//!
//! **Tests**  `tests/conformance.rs`, `tests/properties.rs`.

use base::{EntryId, LedgerId, Position, RegionId, TxnId};
use bytes::{Buf, BufMut, Bytes, BytesMut};

/// Which protocol's bytes the body holds.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum EntryFormat {
    #[default]
    Pulsar,
    /// Records of key and value (`entry::plain`).
    Plain,
    /// One Kafka record batch (`entry::kafka`).
    Kafka,
    /// A format of a later version. Its entries are kept, counted and backed up.
    Unknown(u8),
}

impl EntryFormat {
    /// Its number in heads and frames; numbers are never reused.
    pub const fn number(self) -> u8 {
        match self {
            Self::Pulsar => 1,
            Self::Plain => 2,
            Self::Kafka => 3,
            Self::Unknown(number) => number,
        }
    }

    pub fn from_number(number: u8) -> Self {
        match number {
            1 => Self::Pulsar,
            2 => Self::Plain,
            3 => Self::Kafka,
            other => Self::Unknown(other),
        }
    }

    /// The format that an encoded head names. An entry of a non-persistent topic has no head and is in Pulsar's format.
    #[inline]
    pub fn of_head(head: &[u8]) -> Self {
        match head {
            [VERSION..=VERSION_TXN_EXTENDED, number, ..] => Self::from_number(*number),
            _ => Self::Pulsar,
        }
    }
}

/// The region where a replicated entry was first published, and its position there.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Origin {
    pub region: RegionId,
    pub position: Position,
}

/// The broker's header of a stored entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct StoredHead {
    pub format: EntryFormat,
    /// When this region's broker accepted the entry, Unix milliseconds.
    pub broker_timestamp_ms: u64,
    /// 0-based number of the entry's last message among all messages of the topic in this region.
    pub index: u64,
    /// Messages in the entry: 1, or the batch's count.
    pub messages: u32,
    /// `None` for an entry published in this region.
    pub origin: Option<Origin>,
}

/// The deduplication identity from the SEND command, stored if the message metadata differs from it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DedupKey<'a> {
    /// Of the last message of a batch.
    pub highest_sequence_id: u64,
    /// The producer name that the broker registered; never empty.
    pub producer: &'a str,
}

/// Where a late message was first stored (ADR 0065).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LateOrigin {
    /// No position between this one and `position` has a message that could be published late.
    pub previous: Position,
    pub position: Position,
}

impl LateOrigin {
    pub fn write(self, out: &mut impl BufMut) {
        for position in [self.previous, self.position] {
            out.put_u64(position.ledger.0);
            out.put_i64(position.entry.0);
        }
    }

    pub fn read(bytes: &mut impl Buf) -> Option<Self> {
        let mut position = || Some(Position::new(LedgerId(bytes.try_get_u64().ok()?), bytes.try_get_i64().ok()?));
        Some(Self { previous: position()?, position: position()? })
    }
}

/// No UTF-8 name begins with it.
const LATE_MARKER: u8 = 0xff;

/// The optional last part of a head.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum HeadExtension<'a> {
    /// For an entry that was published here.
    DedupKey(DedupKey<'a>),
    /// For a replicated entry: the offset of its first message in its origin region.
    OriginOffset(u64),
    Late(LateOrigin),
}

impl<'a> HeadExtension<'a> {
    fn write(self, out: &mut BytesMut) {
        match self {
            Self::DedupKey(key) => {
                out.put_u64(key.highest_sequence_id);
                out.put_slice(key.producer.as_bytes());
            }
            Self::OriginOffset(offset) => out.put_u64(offset),
            Self::Late(origin) => {
                out.put_u64(0);
                out.put_u8(LATE_MARKER);
                origin.write(out);
            }
        }
    }

    fn read(mut bytes: &'a [u8]) -> Result<Self, StoredError> {
        let number = bytes.try_get_u64().map_err(|_| StoredError::Truncated)?;
        if bytes.is_empty() {
            return Ok(Self::OriginOffset(number));
        }
        if let [LATE_MARKER, origin @ ..] = bytes
            && let Some(origin) = LateOrigin::read(&mut &*origin)
        {
            return Ok(Self::Late(origin));
        }
        let producer = std::str::from_utf8(bytes).map_err(|_| StoredError::InvalidProducerName)?;
        Ok(Self::DedupKey(DedupKey { highest_sequence_id: number, producer }))
    }
}

/// The version of a plain head.
const VERSION: u8 = 1;
/// The version of a head with a [`HeadExtension`].
const VERSION_EXTENDED: u8 = 2;
/// The same two with a transaction.
const VERSION_TXN: u8 = 3;
const VERSION_TXN_EXTENDED: u8 = 4;
/// Number that stands for "published in this region".
const NO_ORIGIN: u8 = 0;

/// Why bytes are not a stored head. They come from our own log, behind its checksum: the log is damaged or newer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum StoredError {
    #[error("the stored head ends too early")]
    Truncated,
    #[error("stored head version {0} is unknown to this build")]
    UnknownVersion(u8),
    #[error("{0} bytes follow the stored head")]
    TrailingBytes(usize),
    #[error("the stored head has a producer name that is not UTF-8")]
    InvalidProducerName,
}

impl StoredHead {
    /// The index of the entry's first message.
    pub fn first_index(&self) -> u64 {
        self.index.saturating_sub(u64::from(self.messages.saturating_sub(1)))
    }

    /// Appends the head's bytes.
    ///
    /// # Panics
    /// When the origin has region number 0, which is never assigned.
    pub fn encode(&self, out: &mut BytesMut) {
        self.write(VERSION, out);
    }

    /// Appends the bytes of a head with its optional parts.
    ///
    /// # Panics
    /// As [`StoredHead::encode`].
    pub fn encode_with(&self, txn: Option<TxnId>, extension: Option<HeadExtension<'_>>, out: &mut BytesMut) {
        let version = match (txn, extension) {
            (None, None) => VERSION,
            (None, Some(_)) => VERSION_EXTENDED,
            (Some(_), None) => VERSION_TXN,
            (Some(_), Some(_)) => VERSION_TXN_EXTENDED,
        };
        self.write(version, out);
        if let Some(txn) = txn {
            out.put_u64(txn.coordinator);
            out.put_u64(txn.sequence);
        }
        if let Some(extension) = extension {
            extension.write(out);
        }
    }

    /// Like [`Self::encode_with`], into a small allocation of its own, because a head lives as long as its entry.
    ///
    /// # Panics
    /// As [`StoredHead::encode`].
    pub fn encoded(&self, txn: Option<TxnId>, extension: Option<HeadExtension<'_>>) -> Bytes {
        /// Without a transaction or an extension.
        const PLAIN_BYTES_MAX: usize = 40;
        if txn.is_some() || extension.is_some() {
            let mut out = BytesMut::with_capacity(PLAIN_BYTES_MAX);
            self.encode_with(txn, extension, &mut out);
            return out.freeze();
        }
        let mut array = [0_u8; PLAIN_BYTES_MAX];
        let mut rest = &mut array[..];
        self.write(VERSION, &mut rest);
        let len = PLAIN_BYTES_MAX - rest.len();
        // Unlike a vector, an array shares its allocation with the reference count.
        let mut head = Bytes::from_owner(array);
        head.truncate(len);
        head
    }

    /// The transaction that an encoded head names.
    pub fn txn_of(head: &[u8]) -> Option<TxnId> {
        let [VERSION_TXN | VERSION_TXN_EXTENDED, rest @ ..] = head else { return None };
        let mut rest = rest;
        Self::read(&mut rest).ok()?;
        read_txn(&mut rest).ok()
    }

    /// The origin that the encoded head of a late message names.
    pub fn late_origin_of(head: &[u8]) -> Option<LateOrigin> {
        let [VERSION_EXTENDED, ..] = head else { return None };
        let Ok((_, Some(HeadExtension::Late(origin)))) = Self::decode_extended(head) else { return None };
        Some(origin)
    }

    fn write(&self, version: u8, out: &mut impl BufMut) {
        out.put_u8(version);
        out.put_u8(self.format.number());
        out.put_u64(self.broker_timestamp_ms);
        out.put_u64(self.index);
        out.put_u32(self.messages);
        match self.origin {
            None => out.put_u8(NO_ORIGIN),
            Some(origin) => {
                assert!(origin.region.0 != NO_ORIGIN, "StoredHead: an origin has a region number");
                out.put_u8(origin.region.0);
                out.put_u64(origin.position.ledger.0);
                out.put_i64(origin.position.entry.0);
            }
        }
    }

    /// Reads a head that fills `bytes` exactly.
    ///
    /// # Errors
    /// [`StoredError`] for bytes of another version, truncated or followed by more.
    pub fn decode(bytes: &[u8]) -> Result<Self, StoredError> {
        Ok(Self::decode_extended(bytes)?.0)
    }

    /// Like `decode`, and also returns the extension if the head has one.
    ///
    /// # Errors
    /// As [`StoredHead::decode`].
    pub fn decode_extended(mut bytes: &[u8]) -> Result<(Self, Option<HeadExtension<'_>>), StoredError> {
        let truncated = |_| StoredError::Truncated;
        let version = bytes.try_get_u8().map_err(truncated)?;
        if !(VERSION..=VERSION_TXN_EXTENDED).contains(&version) {
            return Err(StoredError::UnknownVersion(version));
        }
        let head = Self::read(&mut bytes)?;
        if version >= VERSION_TXN {
            read_txn(&mut bytes)?;
        }
        if matches!(version, VERSION_EXTENDED | VERSION_TXN_EXTENDED) {
            let extension = HeadExtension::read(bytes)?;
            return Ok((head, Some(extension)));
        }
        if bytes.is_empty() { Ok((head, None)) } else { Err(StoredError::TrailingBytes(bytes.len())) }
    }

    /// Reads what follows the version.
    fn read(bytes: &mut &[u8]) -> Result<Self, StoredError> {
        let truncated = |_| StoredError::Truncated;
        let format = EntryFormat::from_number(bytes.try_get_u8().map_err(truncated)?);
        let broker_timestamp_ms = bytes.try_get_u64().map_err(truncated)?;
        let index = bytes.try_get_u64().map_err(truncated)?;
        let messages = bytes.try_get_u32().map_err(truncated)?;
        let origin = match bytes.try_get_u8().map_err(truncated)? {
            NO_ORIGIN => None,
            region => {
                let ledger = LedgerId(bytes.try_get_u64().map_err(truncated)?);
                let entry = EntryId(bytes.try_get_i64().map_err(truncated)?);
                Some(Origin { region: RegionId(region), position: Position { ledger, entry } })
            }
        };
        Ok(Self { format, broker_timestamp_ms, index, messages, origin })
    }
}

fn read_txn(bytes: &mut &[u8]) -> Result<TxnId, StoredError> {
    let mut number = || bytes.try_get_u64().map_err(|_| StoredError::Truncated);
    Ok(TxnId { coordinator: number()?, sequence: number()? })
}
