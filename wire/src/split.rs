//! Length-prefixed framing over a growing buffer.
//!
//! Shared by all streams: read the u32 length, reject it or wait for the bytes, and reserve memory in steps that follow the bytes
//! received (wire I2).

use bytes::{Buf, Bytes, BytesMut};

/// Bytes of the length field.
pub(crate) const LENGTH_BYTES: usize = 4;
/// The largest reservation while less than this has arrived, in bytes. Large enough that a typical batch fits at once and is not
/// moved while it grows.
const RESERVE_STEP: usize = 256 * 1024;

/// The length of the frame that starts at `buf`, without its length field; `None` until four bytes have arrived.
pub(crate) fn peek_length(buf: &BytesMut) -> Option<u32> {
    buf.first_chunk::<LENGTH_BYTES>().map(|bytes| u32::from_be_bytes(*bytes))
}

/// Takes the frame of `length` bytes (length field not counted, and dropped) once it is complete. Until then it reserves more: at
/// most the bytes received, or one step. A frame of up to one step thus gets an allocation of exactly its size, so holding it
/// pins no other memory.
pub(crate) fn take_frame(buf: &mut BytesMut, length: u32) -> Option<Bytes> {
    let whole = LENGTH_BYTES.saturating_add(usize::try_from(length).unwrap_or(usize::MAX));
    if buf.len() < whole {
        let missing = whole.saturating_sub(buf.len());
        let room = missing.min(buf.len().max(RESERVE_STEP));
        if buf.capacity() - buf.len() < room {
            let mut own = BytesMut::with_capacity(buf.len() + room);
            own.extend_from_slice(buf);
            *buf = own;
        }
        return None;
    }
    let mut frame = buf.split_to(whole);
    frame.advance(LENGTH_BYTES);
    Some(frame.freeze())
}
