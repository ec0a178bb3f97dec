//! The origin of a restored Kafka batch, which compaction needs and its new head lacks. It takes the place of the base offset,
//! which no checksum covers and no reader sees.

use base::RegionId;
use bytes::Bytes;
use wire::stored::{HeadExtension, StoredHead};

/// A negative offset.
const MAGIC: [u8; 5] = *b"\xffMORG";

/// What compaction knew about a batch in the original log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RestoredOrigin {
    /// How many restores ago that was; 0 for the copy of a late batch (`late::copy`).
    pub age: u8,
    pub region: RegionId,
    /// It superseded all earlier records of its keys.
    pub is_in_order: bool,
}

impl RestoredOrigin {
    pub fn of(batch: &[u8]) -> Option<Self> {
        let &[age, region, flag, ..] = batch.strip_prefix(&MAGIC)? else { return None };
        Some(Self { age, region: RegionId(region), is_in_order: flag == 1 })
    }

    /// A copy of a batch with this origin.
    pub fn stamp(self, batch: &[u8]) -> Bytes {
        let rest = batch.get(size_of::<u64>()..).unwrap_or_default();
        [&MAGIC[..], &[self.age, self.region.0, self.is_in_order.into()], rest].concat().into()
    }
}

/// Whether an entry has the same offset here as in its origin.
pub fn has_origin_offset(head: &[u8]) -> bool {
    let Ok((head, extension)) = StoredHead::decode_extended(head) else { return false };
    head.origin.is_none() || extension == Some(HeadExtension::OriginOffset(head.first_index()))
}
