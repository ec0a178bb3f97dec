//! Bodies with their stored head, for consumers that need offsets and origin positions, which Pulsar's MESSAGE command lacks.
//!
//! Layout: [`MAGIC`], u8 size of the head, u8 size of the origin region's name, the head without a producer's deduplication key,
//! the name, the body. Like a tagged body, it cannot be read as one of Pulsar's.

use base::TxnId;
use bytes::{Bytes, BytesMut};
use wire::stored::{EntryFormat, HeadExtension, StoredHead};

/// The key of a consumer's metadata that requests this form.
pub const CONSUMER_KEY: &str = "meridian.entry-head";
/// Requests it only for Kafka batches, which have no publish time of their own.
pub const KAFKA_CONSUMER_KEY: &str = "meridian.kafka-entry-head";
const MAGIC: [u8; 3] = [0xff, b'M', b'H'];

/// The entries that a consumer gets in this form.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Heads {
    #[default]
    None,
    OfKafkaBatches,
    All,
}

impl Heads {
    /// `has_key` says whether the consumer's metadata has a key.
    pub fn requested_by(has_key: impl Fn(&str) -> bool) -> Self {
        if has_key(CONSUMER_KEY) {
            Self::All
        } else if has_key(KAFKA_CONSUMER_KEY) {
            Self::OfKafkaBatches
        } else {
            Self::None
        }
    }

    pub fn includes(self, head: &[u8]) -> bool {
        match self {
            Self::None => false,
            Self::OfKafkaBatches => EntryFormat::of_head(head) == EntryFormat::Kafka,
            Self::All => true,
        }
    }
}

/// `None` if the entry has no readable head. `origin` is empty for an entry that was published here.
pub fn join(head: &[u8], origin: &str, body: &[u8]) -> Option<Bytes> {
    let mut plain = BytesMut::new();
    let (decoded, extension) = StoredHead::decode_extended(head).ok()?;
    let origin_offset = extension.filter(|extension| matches!(extension, HeadExtension::OriginOffset(_)));
    decoded.encode_with(StoredHead::txn_of(head), origin_offset, &mut plain);
    let sizes = [u8::try_from(plain.len()).ok()?, u8::try_from(origin.len()).ok()?];
    Some([&MAGIC[..], &sizes, &plain, origin.as_bytes(), body].concat().into())
}

/// The parts of [`join`]'s result; `None` for any other body.
pub fn split(joined: &Bytes) -> Option<(StoredHead, &str, Bytes)> {
    let (&[head_bytes, origin_bytes], rest) = joined.strip_prefix(&MAGIC)?.split_first_chunk()?;
    let (head, rest) = rest.split_at_checked(head_bytes.into())?;
    let (origin, body) = rest.split_at_checked(origin_bytes.into())?;
    Some((StoredHead::decode(head).ok()?, str::from_utf8(origin).ok()?, joined.slice_ref(body)))
}

/// The transaction of the entry in [`join`]'s result.
pub fn txn_of(joined: &[u8]) -> Option<TxnId> {
    StoredHead::txn_of(head_of(joined)?)
}

/// The encoded head in [`join`]'s result.
pub fn head_of(joined: &[u8]) -> Option<&[u8]> {
    let (&[head_bytes, _], rest) = joined.strip_prefix(&MAGIC)?.split_first_chunk()?;
    rest.get(..head_bytes.into())
}
