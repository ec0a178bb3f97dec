//! Varint encoding for frames and checkpoints.

use crate::cursors::FrameError;
use base::{LedgerId, Position};

/// Appends 7 bits a byte, lowest first; the highest bit says that more follow.
pub(crate) fn put(out: &mut Vec<u8>, mut value: u64) {
    while value >= 0x80 {
        out.push(u8::try_from(value & 0x7f).unwrap_or(0) | 0x80);
        value >>= 7;
    }
    out.push(u8::try_from(value).unwrap_or(0));
}

pub(crate) fn take(rest: &mut &[u8]) -> Result<u64, FrameError> {
    let mut value = 0_u64;
    for shift in (0..64).step_by(7) {
        let (byte, tail) = rest.split_first().ok_or(FrameError::Truncated)?;
        *rest = tail;
        let bits = u64::from(byte & 0x7f);
        if bits << shift >> shift != bits {
            return Err(FrameError::OutOfRange);
        }
        value |= bits << shift;
        if byte & 0x80 == 0 {
            return Ok(value);
        }
    }
    Err(FrameError::OutOfRange)
}

/// Reads an item count and checks it against the remaining input, at `bytes` or more per item.
pub(crate) fn take_count(rest: &mut &[u8], bytes: usize) -> Result<usize, FrameError> {
    let count = usize::try_from(take(rest)?).map_err(|_| FrameError::Truncated)?;
    if count > rest.len() / bytes { Err(FrameError::Truncated) } else { Ok(count) }
}

/// Appends an entry id, which is at least −1.
pub(crate) fn put_entry(out: &mut Vec<u8>, entry: i64) {
    put(out, u64::try_from(entry.saturating_add(1)).unwrap_or(0));
}

pub(crate) fn take_entry(rest: &mut &[u8]) -> Result<i64, FrameError> {
    i64::try_from(take(rest)?).map(|entry| entry - 1).map_err(|_| FrameError::OutOfRange)
}

pub(crate) fn put_position(out: &mut Vec<u8>, position: Position) {
    put(out, position.ledger.0);
    put_entry(out, position.entry.0);
}

pub(crate) fn take_position(rest: &mut &[u8]) -> Result<Position, FrameError> {
    let ledger = LedgerId(take(rest)?);
    Ok(Position::new(ledger, take_entry(rest)?))
}
