//! Tagged bodies: entries of other formats inside Pulsar's SEND and MESSAGE commands, and in backups.
//!
//! Layout, big-endian: [`MAGIC`], u8 format, u32 messages, the body. Pulsar's own bodies have no tag. Read as a Pulsar body, a
//! tagged one declares almost 4 GiB of metadata, so the two cannot be confused and older versions reject it.
//!
//! **Tests**  `tests.rs`.

use crate::error::EntryError;
use crate::view::EntryView;
use bytes::{Buf, Bytes};
use wire::stored::EntryFormat;

const MAGIC: [u8; 3] = [0xff, b'M', b'E'];
const TAG_BYTES: usize = 8;

/// Prefixes a body with its format and message count, unless it is in Pulsar's format.
pub fn tag(format: EntryFormat, messages: u32, body: &Bytes) -> Bytes {
    match format {
        EntryFormat::Pulsar => body.clone(),
        other => [&MAGIC[..], &[other.number()], &messages.to_be_bytes(), body].concat().into(),
    }
}

/// The format and the body of [`tag`]'s result.
#[inline]
pub fn untag(mut body: Bytes) -> (EntryFormat, Bytes) {
    let Some((format, _)) = read_tag(&body) else { return (EntryFormat::Pulsar, body) };
    body.advance(TAG_BYTES);
    (format, body)
}

/// The format and the message count, if the body is tagged.
#[inline]
pub fn read_tag(body: &[u8]) -> Option<(EntryFormat, u32)> {
    let mut rest = body.strip_prefix(&MAGIC)?;
    Some((EntryFormat::from_number(rest.try_get_u8().ok()?), rest.try_get_u32().ok()?))
}

/// The view of [`tag`]'s result.
///
/// # Errors
/// As [`EntryView::scan`].
pub fn view(body: &Bytes) -> Result<EntryView, EntryError> {
    let (format, body) = untag(body.clone());
    EntryView::scan(format, &body)
}
