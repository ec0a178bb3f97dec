//! Checks the lengths in a response before `kafka-protocol` decodes it, because that crate allocates whatever they declare.
//!
//! A layout has one letter per field: a digit for that many bytes, `s` string, `b` bytes, `i` array of 32-bit numbers,
//! `[…]` array of structs, `t` tagged fields. A layout with `t` has compact lengths.

use bytes::Buf;

/// Most structs and tagged fields in a response.
pub(crate) const ITEMS_MAX: usize = 250_000;

struct Scanner<'a> {
    rest: &'a [u8],
    is_compact: bool,
    items_left: usize,
}

pub(crate) fn matches(layout: &str, response: &[u8]) -> bool {
    let mut scanner = Scanner { rest: response, is_compact: layout.contains('t'), items_left: ITEMS_MAX };
    scanner.fields(layout.as_bytes()).is_some()
}

impl Scanner<'_> {
    fn fields(&mut self, mut layout: &[u8]) -> Option<()> {
        while let Some(&field) = layout.split_off_first() {
            let bytes = match field {
                b's' | b'b' => self.length(field)?,
                b'i' => self.length(field)?.checked_mul(4)?,
                b'[' => {
                    let mut depth = 1;
                    let end = layout.iter().position(|letter| {
                        depth += i32::from(*letter == b'[') - i32::from(*letter == b']');
                        depth == 0
                    })?;
                    let item = layout.split_off(..end)?;
                    for _ in 0..self.length(field)? {
                        self.items_left = self.items_left.checked_sub(1)?;
                        self.fields(item)?;
                    }
                    0
                }
                b't' => {
                    for _ in 0..self.varint()? {
                        self.items_left = self.items_left.checked_sub(1)?;
                        let _tag = self.varint()?;
                        let bytes = self.varint()?;
                        self.rest.split_off(..bytes)?;
                    }
                    0
                }
                b']' => 0,
                digit => usize::from(digit - b'0'),
            };
            self.rest.split_off(..bytes)?;
        }
        Some(())
    }

    /// Null counts as empty.
    fn length(&mut self, field: u8) -> Option<usize> {
        if self.is_compact {
            return Some(self.varint()?.saturating_sub(1));
        }
        let length = if field == b's' { self.rest.try_get_i16().map(i32::from) } else { self.rest.try_get_i32() };
        usize::try_from(length.ok()?.max(0)).ok()
    }

    fn varint(&mut self) -> Option<usize> {
        let start = self.rest.len();
        let value = prost::decode_length_delimiter(&mut self.rest).ok()?;
        // The decoder of responses could read a longer one differently.
        (start - self.rest.len() <= 4).then_some(value)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_response_must_contain_what_it_declares() {
        let whole = b"\0\0\0\x01\0\x02ab\0\0\0\x02xyz";
        assert!(matches("[s[1]]1", whole));
        assert!((0..whole.len()).all(|end| !matches("[s[1]]1", &whole[..end])));
        assert!(["[1]", "i", "b"].iter().all(|layout| !matches(layout, b"\x7f\xff\xff\xffx")));
        assert!(matches("[st]", b"\x02\x02a\x01\x07\x01x") && !matches("[st]", b"\xff\xff\xff\xff\x0f"));
    }
}
