//! Reads messages and their fields. Every length is checked before it is used.

use crate::error::{Error, sql_state};
use crate::request::Binding;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;

pub const MESSAGE_BYTES_MAX: usize = 512 << 10;
/// The tag and the length.
pub(crate) const HEADER_BYTES: usize = 5;

/// The size of the first message with its header, once it is complete.
pub(crate) fn message_size(input: &[u8], bytes_max: usize) -> Result<Option<usize>, Error> {
    let Some([_, length @ ..]) = input.first_chunk::<HEADER_BYTES>() else { return Ok(None) };
    let size = 1 + u32::from_be_bytes(*length) as usize;
    if !(HEADER_BYTES..=bytes_max).contains(&size) {
        let limit = bytes_max >> 10;
        return Err(Error::protocol(format!("a message has 5 bytes to {limit} KiB, not {size} bytes; shorten it")));
    }
    Ok((size <= input.len()).then_some(size))
}

/// The unread rest of a message.
pub(crate) struct Fields<'a>(pub &'a [u8]);

fn truncated() -> Error {
    Error::protocol("a message ends in the middle of a field")
}

impl<'a> Fields<'a> {
    pub(crate) fn bytes(&mut self, count: usize) -> Result<&'a [u8], Error> {
        self.0.split_off(..count).ok_or_else(truncated)
    }

    pub(crate) fn array<const N: usize>(&mut self) -> Result<[u8; N], Error> {
        self.bytes(N)?.try_into().map_err(|_| truncated())
    }

    fn u16(&mut self) -> Result<u16, Error> {
        self.array().map(u16::from_be_bytes)
    }

    pub(crate) fn u32(&mut self) -> Result<u32, Error> {
        self.array().map(u32::from_be_bytes)
    }

    pub(crate) fn text(&mut self) -> Result<&'a str, Error> {
        let length = self.0.iter().position(|byte| *byte == 0).ok_or_else(truncated)?;
        str::from_utf8(&self.bytes(length + 1)?[..length])
            .map_err(|_| Error::new(sql_state::DATA_EXCEPTION, "the client's text is not UTF-8; convert it to UTF-8"))
    }

    pub(crate) fn list<T>(&mut self, item: impl Fn(&mut Self) -> Result<T, Error>) -> Result<Vec<T>, Error> {
        (0..self.u16()?).map(|_| item(self)).collect()
    }

    /// The part of a Bind message after the names.
    pub(crate) fn binding(&mut self) -> Result<Binding, Error> {
        let value_formats = self.list(Self::u16)?;
        let values = self.list(|fields| match fields.u32()? {
            u32::MAX => Ok(None),
            length => Ok(Some(STANDARD.encode(fields.bytes(length as usize)?))),
        })?;
        Ok(Binding { value_formats, values: Some(values), result_formats: self.list(Self::u16)?, ..Binding::default() })
    }
}
