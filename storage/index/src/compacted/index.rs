//! The sparse index: one row of 32 bytes per block, stored in pages after the last block.

use crate::codec::{put_position, take_position};
use crate::compacted::block::{Damaged, PAGE};
use base::{EntryData, Position};
use bytes::{Buf, BufMut, Bytes};

const ROW_BYTES: usize = 32;
/// A page of 512 KiB covers about 1 GiB of entries.
pub(crate) const PAGE_ROWS: usize = if cfg!(test) { 4 } else { 16 << 10 };

/// What the index knows about one block.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Row {
    pub last: Position,
    /// The highest broker timestamp up to the end of this block.
    pub last_ms: u64,
    /// The number of entries up to the end of this block.
    pub entries: u64,
}

pub(crate) fn encode_page(rows: &[Row]) -> EntryData {
    let mut body = Vec::with_capacity(rows.len() * ROW_BYTES);
    for row in rows {
        put_position(&mut body, row.last);
        body.put_u64(row.last_ms);
        body.put_u64(row.entries);
    }
    EntryData::new(Bytes::from_static(PAGE), body.into())
}

pub(crate) fn decode_page(page: &EntryData) -> Result<Vec<Row>, Damaged> {
    let row = |mut bytes: &[u8]| {
        let last = take_position(&mut bytes)?;
        Some(Row { last, last_ms: bytes.try_get_u64().ok()?, entries: bytes.try_get_u64().ok()? })
    };
    let rows: Option<Vec<Row>> = page.body.chunks(ROW_BYTES).map(row).collect();
    rows.filter(|rows| page.head == PAGE && !rows.is_empty()).ok_or(Damaged("index"))
}
