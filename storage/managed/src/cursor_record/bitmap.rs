//! Bitmap encoding of acknowledgements, for snapshots of cursors with millions of holes: one bit per entry.
//!
//! One operation holds consecutive words of one ledger: tag, cursor id, ledger, index of the first word, then the words as a byte
//! string. Versions before data format 6 cannot read it.

use super::{BITMAP, CursorOp, RecordError, put_head, take_bytes, take_varint};
use base::{LedgerId, varint};

/// Maximum words of one operation, so that a snapshot can be cut into records.
const WORDS_MAX: usize = 2 << 10;

/// The operations that rebuild the bitmap of one ledger.
pub(super) fn split(id: u64, ledger: LedgerId, first: usize, words: &[u64]) -> impl Iterator<Item = CursorOp> {
    let chunks = words.chunks(WORDS_MAX).zip((first..).step_by(WORDS_MAX));
    chunks.map(move |(words, first)| CursorOp::Bitmap { id, ledger, first, words: words.to_vec() })
}

pub(super) fn put(out: &mut Vec<u8>, id: u64, ledger: LedgerId, first: usize, words: &[u64]) {
    put_head(out, BITMAP, id);
    varint::put(out, ledger.0);
    varint::put(out, first as u64);
    varint::put(out, 8 * words.len() as u64);
    words.iter().for_each(|word| out.extend_from_slice(&word.to_le_bytes()));
}

/// Decodes the fields after the cursor id.
pub(super) fn take(id: u64, rest: &mut &[u8]) -> Result<CursorOp, RecordError> {
    let ledger = LedgerId(take_varint(rest)?);
    let first = usize::try_from(take_varint(rest)?).map_err(|_| RecordError::Field("bitmap"))?;
    let (words, []) = take_bytes(rest)?.as_chunks() else { return Err(RecordError::Field("bitmap")) };
    Ok(CursorOp::Bitmap { id, ledger, first, words: words.iter().copied().map(u64::from_le_bytes).collect() })
}
