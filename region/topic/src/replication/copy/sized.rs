//! Parts of a frame that follow their length, in LEB128.

use base::varint;
use bytes::Bytes;

pub(super) fn put_sized(out: &mut Vec<u8>, part: &[u8]) {
    varint::put(out, part.len() as u64);
    out.extend_from_slice(part);
}

pub(super) fn take_sized(message: &mut Bytes) -> Option<Bytes> {
    let mut rest = &message[..];
    let length = usize::try_from(varint::take(&mut rest).ok()?).ok()?;
    let (part, left) = rest.split_at_checked(length)?;
    let part = message.slice_ref(part);
    *message = message.slice_ref(left);
    Some(part)
}
