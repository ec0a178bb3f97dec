//! Varint encoding for frames and checkpoints.

use crate::cursors::FrameError;
use base::varint::VarintError;
use base::{LedgerId, Position};

pub(crate) use base::varint::put;

pub(crate) fn take(rest: &mut &[u8]) -> Result<u64, FrameError> {
    base::varint::take(rest).map_err(|error| match error {
        VarintError::Truncated => FrameError::Truncated,
        VarintError::Overflow => FrameError::OutOfRange,
    })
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
