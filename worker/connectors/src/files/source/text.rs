//! Splits bytes into lines before decoding them, so that positions are byte offsets in every encoding.

use encoding_rs::{Encoding, UTF_8, UTF_16BE, UTF_16LE};
use std::borrow::Cow;

/// gzip, ZIP, Zstandard, xz, old Excel, Parquet and UTF-32.
const OTHER_FORMATS: [&[u8]; 8] = [
    b"\x1f\x8b",
    b"PK\x03\x04",
    b"\x28\xb5\x2f\xfd",
    b"\xfd7zXZ",
    b"\xd0\xcf\x11\xe0",
    b"PAR1\x15",
    b"\xff\xfe\0\0",
    b"\0\0\xfe\xff",
];

#[derive(Clone, Copy)]
pub(super) struct Lines<'a> {
    pub(super) rest: &'a [u8],
    pub(super) encoding: &'static Encoding,
    /// The end of the bytes ends a line.
    pub(super) is_final: bool,
}

pub(super) struct Line<'a> {
    /// With its CR or LF. The LF of a CRLF is a line of its own.
    pub(super) text: Cow<'a, str>,
    pub(super) is_invalid: bool,
}

impl Line<'_> {
    pub(super) fn is_blank(&self) -> bool {
        self.text.trim_ascii().is_empty()
    }
}

impl<'a> Lines<'a> {
    /// Takes the start of a file, and skips its byte-order mark.
    pub(super) fn detect(head: &'a [u8], default: &'static Encoding, is_final: bool) -> Result<Self, String> {
        if OTHER_FORMATS.iter().any(|magic| head.starts_with(magic)) {
            return Err(
                "it is compressed, binary or UTF-32; convert it to UTF-8 text, or exclude it with fileFilter".into()
            );
        }
        let (encoding, mark) = Encoding::for_bom(head).unwrap_or(match head {
            [1..=127, 0, ..] if default == UTF_8 => (UTF_16LE, 0),
            [0, 1..=127, ..] if default == UTF_8 => (UTF_16BE, 0),
            _ => (default, 0),
        });
        Ok(Self { rest: &head[mark..], encoding, is_final })
    }

    pub(super) fn next_line(&mut self) -> Option<Line<'a>> {
        let is_end = |byte: u8| byte == b'\n' || byte == b'\r';
        let length = if self.encoding.is_ascii_compatible() {
            self.rest.iter().position(|byte| is_end(*byte)).map(|at| at + 1)
        } else {
            let low = usize::from(self.encoding == UTF_16BE);
            self.rest
                .as_chunks::<2>()
                .0
                .iter()
                .position(|unit| is_end(unit[low]) && unit[1 - low] == 0)
                .map(|at| 2 * at + 2)
        };
        let length = length.or_else(|| (self.is_final && !self.rest.is_empty()).then_some(self.rest.len()))?;
        let (text, is_invalid) = self.encoding.decode_without_bom_handling(self.rest.split_off(..length)?);
        Some(Line { text, is_invalid })
    }

    /// The next code unit. Only ASCII characters are decoded correctly.
    pub(super) fn next_unit(&mut self) -> Option<char> {
        let unit = match *self.rest.split_off(..if self.encoding.is_ascii_compatible() { 1 } else { 2 })? {
            [byte] => byte,
            [low, 0] if self.encoding == UTF_16LE => low,
            [0, low] if self.encoding == UTF_16BE => low,
            _ => u8::MAX,
        };
        Some(unit.into())
    }

    pub(super) fn next_filled(&mut self) -> Option<Line<'a>> {
        std::iter::from_fn(|| self.next_line()).find(|line| !line.is_blank())
    }

    pub(super) fn invalid(&self) -> String {
        format!("the text is not valid {}; set encoding, for example to windows-1252", self.encoding.name())
    }
}
