//! The frames between the coordinators of two regions: a kind, a batch number, and the items of a batch.

use crate::rows::{put, take};
use bytes::{Buf, BufMut};

const BATCH: u8 = 1;
const CONFIRM: u8 = 2;
const TAKEOVER_REQUEST: u8 = 3;
const TAKEOVER_RESPONSE: u8 = 4;

/// A row of the table.
#[derive(Debug)]
pub(super) struct Item {
    pub key: Vec<u8>,
    /// Empty if the row is deleted.
    pub value: Vec<u8>,
    /// When an offset was deleted, or else when its group was last in use.
    pub time_ms: u64,
}

pub(super) enum Frame {
    Batch(u64, Vec<Item>),
    /// With the digest of the sender's topics, in an item that older versions neither send nor read.
    Confirm(u64, Option<u64>),
    /// A new primary asks a standby whether it has sent all its offsets. Older versions ignore it.
    TakeoverRequest,
    /// The standby has, and they are confirmed.
    TakeoverResponse,
}

impl Frame {
    pub(super) fn encode(&self) -> Vec<u8> {
        let digest;
        let (kind, batch, items) = match self {
            Self::Batch(batch, items) => (BATCH, batch, &items[..]),
            Self::Confirm(batch, topics) => {
                digest = topics.map(|time_ms| Item { key: Vec::new(), value: Vec::new(), time_ms });
                (CONFIRM, batch, digest.as_slice())
            }
            Self::TakeoverRequest => (TAKEOVER_REQUEST, &0, &[][..]),
            Self::TakeoverResponse => (TAKEOVER_RESPONSE, &0, &[][..]),
        };
        let mut out = vec![kind];
        out.put_u64(*batch);
        for item in items {
            put(&mut out, &item.key);
            put(&mut out, &item.value);
            out.put_u64(item.time_ms);
        }
        out
    }

    /// `None` if it is truncated or of an unknown kind.
    pub(super) fn decode(mut input: &[u8]) -> Option<Self> {
        let kind = input.try_get_u8().ok()?;
        let batch = input.try_get_u64().ok()?;
        let mut items = Vec::new();
        while !input.is_empty() {
            let key = take(&mut input)?.to_vec();
            let value = take(&mut input)?.to_vec();
            items.push(Item { key, value, time_ms: input.try_get_u64().ok()? });
        }
        match kind {
            BATCH => Some(Self::Batch(batch, items)),
            CONFIRM => Some(Self::Confirm(batch, items.first().map(|item| item.time_ms))),
            TAKEOVER_REQUEST => Some(Self::TakeoverRequest),
            TAKEOVER_RESPONSE => Some(Self::TakeoverResponse),
            _ => None,
        }
    }
}
