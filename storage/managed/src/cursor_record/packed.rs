//! Packed encoding of acknowledgements, for snapshots of large cursors: about 2 bytes per range instead of 15.
//!
//! One operation holds ascending items of one ledger: tag, cursor id, ledger, then the items as a byte string. An item is its
//! distance from the end of the previous item, and a number `n`. An even `n` is a range of `n / 2 + 1` entries; an odd one is a
//! partly acknowledged batch, followed by `n / 2` words. Decoding yields plain `Ack` and `Partial` operations.
//!
//! Versions up to 8d82549 cannot read it, so it is written only for cursors that they cannot hold
//! (`ManagedOptions::cursor_plain_max`).

use super::{CursorOp, PACKED, RecordError, bitmap, put_bytes, put_head, put_op, take_bytes, take_varint};
use crate::{AckSet, Cursor};
use base::{LedgerId, Position, varint};

/// An operation ends when its items reach this size, so that a snapshot can be cut into records.
const ITEMS_BYTES: usize = 16 << 10;

/// Encodes the ranges and partly acknowledged batches of a cursor, and passes each finished operation to `emit`.
pub(crate) fn pack(id: u64, cursor: &Cursor, uses_bitmaps: bool, emit: impl FnMut(&[u8])) {
    let mut packer = Packer { id, ledger: LedgerId(0), last: 0, items: Vec::new(), emit };
    for (ledger, set) in cursor.acked_sets() {
        let Some((first, words)) = set.words().filter(|_| uses_bitmaps) else {
            set.iter_from(0).for_each(|(start, end)| packer.push(ledger, start, end, end.abs_diff(start) << 1));
            continue;
        };
        for op in bitmap::split(id, ledger, first, &words.collect::<Vec<_>>()) {
            let mut encoded = Vec::new();
            put_op(&mut encoded, &op);
            (packer.emit)(&encoded);
        }
    }
    packer.flush();
    for (Position { ledger, entry }, left) in cursor.batch_acks() {
        packer.push(ledger, entry.0, entry.0, (left.words().len() as u64) << 1 | 1);
        left.words().iter().for_each(|word| varint::put(&mut packer.items, *word));
    }
    packer.flush();
}

struct Packer<E> {
    id: u64,
    ledger: LedgerId,
    /// The last entry of the item before; 0 before the first.
    last: i64,
    items: Vec<u8>,
    emit: E,
}

impl<E: FnMut(&[u8])> Packer<E> {
    fn push(&mut self, ledger: LedgerId, start: i64, end: i64, kind: u64) {
        if ledger != self.ledger || self.items.len() >= ITEMS_BYTES {
            self.flush();
        }
        varint::put(&mut self.items, start.abs_diff(self.last));
        varint::put(&mut self.items, kind);
        self.ledger = ledger;
        self.last = end;
    }

    fn flush(&mut self) {
        if self.items.is_empty() {
            return;
        }
        let mut op = Vec::new();
        put_head(&mut op, PACKED, self.id);
        varint::put(&mut op, self.ledger.0);
        put_bytes(&mut op, &self.items);
        (self.emit)(&op);
        self.items.clear();
        self.last = 0;
    }
}

/// Decodes one operation whose tag was taken already.
pub(super) fn unpack(rest: &mut &[u8], ops: &mut Vec<CursorOp>) -> Result<(), RecordError> {
    let id = take_varint(rest)?;
    let ledger = LedgerId(take_varint(rest)?);
    let add = |entry: i64, distance| entry.checked_add_unsigned(distance).ok_or(RecordError::Field("packed range"));
    let mut items = take_bytes(rest)?;
    let mut last = 0;
    while !items.is_empty() {
        let start = add(last, take_varint(&mut items)?)?;
        let kind = take_varint(&mut items)?;
        if kind & 1 == 0 {
            last = add(start, kind >> 1)?;
            ops.push(CursorOp::Ack { id, ledger, start, end: last });
        } else {
            let words = (0..kind >> 1).map(|_| take_varint(&mut items)).collect::<Result<_, _>>()?;
            ops.push(CursorOp::Partial { id, position: Position::new(ledger, start), left: AckSet::from_words(words) });
            last = start;
        }
    }
    Ok(())
}
