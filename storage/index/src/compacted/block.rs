//! Blocks: consecutive live entries, stored as one ledger entry.
//!
//! The head of the ledger entry is one byte that names the codec. The body is a list of records, compressed with LZ4 if that
//! makes it smaller, which removes most of the cost of heads, metadata and the placeholders of removed batch messages.
//!
//! A record is five varints (ledger and entry id as differences, the words of the live set, the lengths of head and body), then
//! the live set, the head and the body.

use base::{EntryData, LedgerId, Position, varint};
use bytes::{Buf, BufMut, Bytes};
use entry::EntryView;
use managed::AckSet;
use wire::stored::StoredHead;

/// A block ends before the entry that would make it larger than this.
const BLOCK_BYTES: usize = 64 << 10;
/// Larger blocks are not compressed, because readers decompress on the node's thread.
const COMPRESSED_BYTES_MAX: usize = 1 << 20;
const RAW: u8 = 1;
const LZ4: u8 = 2;

/// An entry of the compacted log, with its original position and head.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LiveEntry {
    pub position: Position,
    pub data: EntryData,
    /// The batch indexes that compaction has kept; `None` for the whole entry.
    pub live: Option<AckSet>,
}

impl LiveEntry {
    /// The number of live messages.
    pub fn messages(&self) -> u32 {
        let all = || StoredHead::decode(&self.data.head).map_or(1, |head| head.messages);
        self.live.as_ref().map_or_else(all, AckSet::unacked)
    }

    /// The batch index of the last live message; −1 if the entry is not a batch.
    fn last_index(&self) -> i32 {
        let Some(view) = EntryView::of(&self.data).ok().filter(|view| view.is_batch) else { return -1 };
        let is_live = |index: &u32| self.live.as_ref().is_none_or(|live| live.is_unacked(*index));
        (0..view.num_messages).rev().find(is_live).map_or(-1, u32::cast_signed)
    }
}

/// The head of a page of the index, which no block has.
pub(super) const PAGE: &[u8] = &[0x80];

/// Stored bytes that cannot be decoded.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the {0} of the compacted log is damaged or was written by a newer version")]
pub struct Damaged(pub &'static str);

/// An encoded block, with what the index and the summary need to know about it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Block {
    pub(crate) data: EntryData,
    pub(crate) first: Position,
    /// The position and batch index of the last live message.
    pub(crate) last: (Position, i32),
    /// The broker timestamp of the last entry.
    pub(crate) last_ms: u64,
    pub(crate) entries: u64,
    pub(crate) messages: u64,
}

/// Encodes entries as blocks.
///
/// # Panics
/// If their positions do not ascend.
pub fn pack(mut entries: &[LiveEntry]) -> Vec<Block> {
    assert!(entries.is_sorted_by(|one, next| one.position < next.position), "compacted entries ascend");
    let mut blocks = Vec::new();
    while !entries.is_empty() {
        let mut bytes = 0;
        let fits = |entry: &&LiveEntry| {
            bytes += entry.data.head.len() + entry.data.body.len();
            bytes <= BLOCK_BYTES
        };
        let (block, rest) = entries.split_at(entries.iter().take_while(fits).count().max(1));
        blocks.push(encode(block));
        entries = rest;
    }
    blocks
}

fn encode(entries: &[LiveEntry]) -> Block {
    let mut records = Vec::new();
    let mut before = Position::new(LedgerId(0), 0);
    for LiveEntry { position, data, live } in entries {
        let words = live.as_ref().map(AckSet::to_wire).unwrap_or_default();
        let entry_base = if position.ledger == before.ledger { before.entry.0 } else { 0 };
        varint::put(&mut records, position.ledger.0 - before.ledger.0);
        varint::put(&mut records, position.entry.0.abs_diff(entry_base));
        for length in [words.len(), data.head.len(), data.body.len()] {
            varint::put(&mut records, length as u64);
        }
        words.into_iter().for_each(|word| records.put_i64(word));
        records.put_slice(&data.head);
        records.put_slice(&data.body);
        before = *position;
    }
    let compressed = (records.len() <= COMPRESSED_BYTES_MAX).then(|| lz4_flex::block::compress_prepend_size(&records));
    let (codec, body): (&[u8], _) = match compressed.filter(|compressed| compressed.len() < records.len()) {
        Some(compressed) => (&[LZ4], compressed),
        None => (&[RAW], records),
    };
    let last = &entries[entries.len() - 1];
    Block {
        data: EntryData::new(Bytes::from_static(codec), body.into_boxed_slice().into()),
        first: entries[0].position,
        last: (last.position, last.last_index()),
        last_ms: StoredHead::decode(&last.data.head).map_or(0, |head| head.broker_timestamp_ms),
        entries: entries.len() as u64,
        messages: entries.iter().map(|entry| u64::from(entry.messages())).sum(),
    }
}

/// A stored block with placeholders for some of its entries. The index stays valid, and its pages are returned as they are.
///
/// # Errors
/// If the block cannot be decoded.
pub fn with_placeholders(stored: EntryData, is_replaced: impl Fn(&LiveEntry) -> bool) -> Result<EntryData, Damaged> {
    if stored.head == PAGE {
        return Ok(stored);
    }
    let mut entries = decode(&stored)?;
    let mut has_changed = false;
    for live in entries.iter_mut().filter(|live| is_replaced(live)) {
        *live = LiveEntry { position: live.position, data: entry::placeholder::of(&live.data), live: None };
        has_changed = true;
    }
    Ok(if has_changed { encode(&entries).data } else { stored })
}

/// The entries of a stored block: at least one.
pub(crate) fn decode(block: &EntryData) -> Result<Vec<LiveEntry>, Damaged> {
    let records = match block.head[..] {
        [RAW] => Some(block.body.clone()),
        [LZ4] => decompress(&block.body),
        _ => None,
    };
    let mut records = records.filter(|records| !records.is_empty()).ok_or(Damaged("block"))?;
    let mut entries: Vec<LiveEntry> = Vec::new();
    while !records.is_empty() {
        let before = entries.last().map_or_else(|| Position::new(LedgerId(0), 0), |entry| entry.position);
        entries.push(take_record(&mut records, before).ok_or(Damaged("block"))?);
    }
    Ok(entries)
}

fn decompress(body: &[u8]) -> Option<Bytes> {
    let (size, compressed) = lz4_flex::block::uncompressed_size(body).ok()?;
    (size <= COMPRESSED_BYTES_MAX).then(|| lz4_flex::block::decompress(compressed, size))?.ok().map(Bytes::from)
}

fn take_record(records: &mut Bytes, before: Position) -> Option<LiveEntry> {
    let ledger = LedgerId(before.ledger.0.checked_add(varint::take(records).ok()?)?);
    let entry_base = if ledger == before.ledger { before.entry.0 } else { 0 };
    let position = Position::new(ledger, entry_base.checked_add_unsigned(varint::take(records).ok()?)?);
    let words = varint::take(records).ok()?;
    let head = varint::take(records).ok()?;
    let body = varint::take(records).ok()?;
    let words = (0..words).map(|_| records.try_get_i64().ok()).collect::<Option<Vec<_>>>()?;
    let mut take = |length| usize::try_from(length).ok().filter(|n| *n <= records.len()).map(|n| records.split_to(n));
    let data = EntryData::new(take(head)?, take(body)?);
    Some(LiveEntry { position, data, live: (!words.is_empty()).then(|| AckSet::from_wire(&words)) })
}
