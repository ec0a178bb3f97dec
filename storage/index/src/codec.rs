//! The encoding of a position in compacted logs and the delay index: ledger ID and entry ID, 8 big-endian bytes each.

use base::{LedgerId, Position};
use bytes::{Buf, BufMut};

pub(crate) fn put_position(out: &mut Vec<u8>, position: Position) {
    out.put_u64(position.ledger.0);
    out.put_i64(position.entry.0);
}

pub(crate) fn take_position(bytes: &mut &[u8]) -> Option<Position> {
    Some(Position::new(LedgerId(bytes.try_get_u64().ok()?), bytes.try_get_i64().ok()?))
}
