//! The fields of rows. Numbers are big-endian, and a text follows its length as a u32.

use bytes::{Buf, BufMut};

pub(crate) fn put_count(out: &mut Vec<u8>, count: usize) {
    out.put_u32(u32::try_from(count).unwrap_or(u32::MAX));
}

pub(crate) fn put(out: &mut Vec<u8>, field: impl AsRef<[u8]>) {
    put_count(out, field.as_ref().len());
    out.put_slice(field.as_ref());
}

pub(crate) fn take<'a>(input: &mut &'a [u8]) -> Option<&'a [u8]> {
    let length = input.try_get_u32().ok()?;
    input.split_off(..length as usize)
}

pub(crate) fn take_text(input: &mut &[u8]) -> Option<String> {
    str::from_utf8(take(input)?).ok().map(str::to_owned)
}

/// The key of a group's row of this kind, or the prefix of its keys.
pub(crate) fn key(kind: &[u8], group: &str) -> Vec<u8> {
    let mut key = kind.to_vec();
    put(&mut key, group);
    key
}
